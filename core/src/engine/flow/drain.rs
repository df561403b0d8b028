//! Passes on what the components have queued: to each other, the journal, the peers and the
//! runtime.

use campana_base::time::Now;
use campana_dispatch::{
    delivery::Effect, dispatcher::retries::Subject, notification_log, notifier, notifier::Report,
    on_call::evidence,
};
use campana_gossip::Cluster;
use campana_model::{
    nflog,
    on_call::{record, store::Changed},
};
use campana_snapshot::request::Response;

use crate::engine::{
    Engine, Output,
    observation::Observation,
    parts::Parts,
    phase::{Phase, Scope},
};

impl Engine {
    /// Passes on what the components have queued for each other, until nothing is left. It runs
    /// after every input and timer stage; call it only where a step depends on the one before it.
    #[inline]
    pub(in crate::engine) fn drain(&mut self, now: Now, scope: Scope) {
        if scope == Scope::Deliveries || self.has_changes() || self.replication.is_enabled() {
            self.drain_loop(now, scope);
        }
    }

    #[inline]
    pub(super) fn has_changes(&self) -> bool {
        self.nflog.has_changes() || self.records.unpublished() > 0
    }

    /// Each report of the notifier is handled after the changes that were queued with it, so that
    /// an intent is journaled before its notification is sent.
    fn drain_loop(&mut self, now: Now, scope: Scope) {
        let polls_notifier = scope == Scope::Deliveries && self.phase() != Phase::Regrouping;
        loop {
            let report = if polls_notifier {
                let Parts { mut cx, notifier, ids, .. } = self.parts(now);
                notifier.poll(&mut cx, ids)
            } else {
                None
            };
            while self.has_changes() || self.replication.is_enabled() {
                if let Some(notice) =
                    self.replication.poll(self.observers.metrics_mut(), &mut self.effects)
                {
                    self.on_notice(now, notice);
                } else if let Some((key, change)) = self.nflog.poll() {
                    self.publish_entry(now, key, change);
                } else if let Some(changed) = self.records.poll() {
                    self.publish_record(now, &changed);
                } else {
                    break;
                }
            }
            let Some(report) = report else { return };
            self.on_report(now, report);
        }
    }

    #[inline(always)]
    fn on_report(&mut self, now: Now, report: Report) {
        match report {
            Report::Effect(effect) => self.carry_out(now, effect),
            Report::LookedUp(is_known) => self.report(now, &Observation::LookedUp { is_known }),
            Report::Decided(id, decision) => self.report(now, &Observation::Decided(id, decision)),
            Report::Delayed(id, wait) => self.report(now, &Observation::Delayed(id, wait)),
            Report::Settled(key) => self.report(now, &Observation::Settled(&key)),
            Report::Refused(key, pages) => self.report(now, &Observation::Refused(&key, &pages)),
            Report::NewError(error, cause) => {
                self.report(now, &Observation::NewError(&error, cause))
            }
            Report::Abandoned(alerts) => self.report(now, &Observation::Abandoned(&alerts)),
            Report::Escalated(key) => self.report(now, &Observation::Escalated(&key)),
            Report::Redial(key) => {
                self.notifier.hasten_digest(now.instant, &key);
                self.dispatcher.retries.add(now.instant, Subject::Redial(key));
            }
            Report::RetryStep(key, at) => self.dispatcher.retries.add(at, Subject::Step(key)),
            Report::TestFinished(finished) => self.retry_refused(now, &finished),
            Report::Checked(check) => self.report(now, &Observation::Checked(&check)),
            Report::Undelivered(message) => self.report(now, &Observation::Undelivered(&message)),
            Report::Audited(record) => self.report(now, &Observation::Audited(&record)),
            Report::ReplyAccepted(reply) => self.report(now, &Observation::ReplyAccepted(&reply)),
            Report::ReplyIgnored(reply) => self.report(now, &Observation::ReplyIgnored(&reply)),
            Report::GossipLease(lease) => self.replication.broadcast_lease(now.instant, &lease),
            Report::Reconnect => self.with_cluster(now, Cluster::reconnect),
            Report::Tested(id, receiver, mut results) => {
                self.observers.on_tested(now, &receiver, &results);
                self.auditor.on_tested(id, &mut results, self.state.config());
                self.report_audit(now);
                self.effects.push(Output::Response(id, Ok(Response::ReceiverTested(results))))
            }
        }
    }

    /// Journals the configuration that the keys of the log refer to, unless the disk has it.
    #[inline]
    pub(in crate::engine) fn store_known_config(&mut self, now: Now) {
        if let Some(config) = self.nflog.take_unstored_config() {
            let (key, record) = &*config;
            self.storage.note_record(now.instant, key, record);
        }
    }

    /// Hands a change of the log to the journal, the on-call records and the peers.
    fn publish_entry(&mut self, now: Now, key: nflog::Key, change: notification_log::Change) {
        self.store_known_config(now);
        if let Some((delivery, write)) =
            self.storage.note_log(now.instant, &self.nflog, &key, change)
        {
            self.notifier.deliveries_mut().set_intent_write(delivery, write);
        }
        let is_shared = change == notification_log::Change::Shared && self.replication.is_enabled();
        let is_entry = !matches!(change, notification_log::Change::Pending(_));
        if is_entry && !self.nflog.reached().is_empty() {
            notifier::note_deliveries(&mut self.parts(now).cx, &key);
        }
        let is_evidence = is_entry && !self.records.is_empty();
        if !is_shared && !is_evidence {
            return;
        }
        let Some(entry) = self.nflog.get(&key) else { return };
        if is_evidence {
            evidence::on_entry(&mut self.records, now.wall, self.state.config(), &key, entry);
        }
        if is_shared {
            self.broadcast_entry(now, &key, &entry.encode());
        }
    }

    fn publish_record(&mut self, now: Now, changed: &Changed) {
        let Some(record) = self.records.get(&changed.id) else { return };
        let key = changed.id.encode();
        let entry = record.encode();
        self.on_call.on_changed(now, self.state.config(), &self.records, changed, &record.content);
        if self.replication.has_peers() {
            self.on_call.on_changed_in_cluster(now, changed, &record.content);
        }
        self.storage.note_record(now.instant, &key, &entry);
        if matches!(
            changed.id,
            record::Id::Message(_) | record::Id::Override(_) | record::Id::Acknowledgement(_)
        ) {
            let Parts { cx, notifier, .. } = self.parts(now);
            notifier.on_record(&cx, changed);
        }
        if changed.old.is_some() || matches!(changed.id, record::Id::AcknowledgedFiring(..)) {
            self.resume_calls(now, &changed.id);
        }
        self.report(now, &Observation::RecordChanged { changed, key: &key, entry: &entry });
        if changed.is_shared {
            self.broadcast_entry(now, &key, &entry);
        }
    }

    fn broadcast_entry(&mut self, now: Now, key: &nflog::Key, entry: &nflog::Entry) {
        self.replication.broadcast_entry(now.instant, key, entry, self.observers.metrics_mut());
    }

    /// Announces a batch of the leases that are due.
    pub(in crate::engine) fn announce_leases(&mut self, now: Now) {
        for _ in 0..self.scheduler.batch_size().timers() {
            let Parts { cx, notifier, .. } = self.parts(now);
            let Some(announcement) = notifier.next_announcement(&cx) else { break };
            if let Some(lease) = &announcement {
                self.replication.broadcast_lease(now.instant, lease);
            }
        }
    }

    fn carry_out(&mut self, now: Now, effect: Effect) {
        match effect {
            Effect::Attempted(attempted) => {
                self.report(now, &Observation::Attempted(&attempted));
            }
            Effect::Cancel(id) => {
                self.report(now, &Observation::Canceled(id));
                self.effects.push(Output::Cancel(id));
            }
            Effect::Decide(_) => unreachable!("the notifier decides about every delivery"),
            Effect::Finished(finished) => self.on_finished(now, &finished),
            Effect::Mail(id, session, deadline) => {
                self.effects.push(Output::Mail(id, session, deadline))
            }
            Effect::Print(event) => self.effects.log(event),
            Effect::Read(id, path) => self.effects.push(Output::Read(id, path)),
            Effect::Send(id, mut exchange, deadline) => {
                self.observers.trace_request(now, id, &mut exchange, self.notifier.deliveries());
                self.effects.push(Output::Send(id, exchange, deadline));
            }
            Effect::Work(id, work) => {
                let write = self.notifier.deliveries_mut().take_intent_write(id);
                self.storage.run_step(now.instant, write, id, work, &mut self.effects);
            }
        }
    }
}
