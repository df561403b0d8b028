//! Connects the dispatcher, the notifier and the notification log with each other, the journal, the
//! peers and the observers.

use alloc::{
    borrow::Cow,
    string::{String, ToString as _},
    vec::Vec,
};

use super::{
    Node, Output,
    dispatcher::{self, Dispatcher},
    notification_log::Change,
    notifier::{Abandoned, Context, LEASES, LeaseMessage, NO_FLUSH, Notifier, Report},
    observation::Observation,
    state::State,
};
use crate::{
    delivery::{Effect, End, Errand, Finished, Ids},
    event::Event,
    group::Landed,
    id::{FlightId, GroupId},
    limits::FLUSHES_PER_CALL_MAX,
    metrics::Suppressed,
    persist::{Record, Urgency},
    time::{Instant, Now},
};

/// The components of the delivery path, and the state that they borrow.
pub(super) struct Parts<'a> {
    pub(super) cx: Context<'a>,
    pub(super) dispatcher: &'a mut Dispatcher,
    pub(super) notifier: &'a mut Notifier,
    ids: &'a mut Ids,
}

impl Node {
    #[inline]
    pub(super) fn parts(&mut self, now: Now) -> Parts<'_> {
        let state = State {
            now,
            config: &self.config,
            alerts: &mut self.alerts,
            groups: &mut self.groups,
            silences: &self.silences,
            inhibitor: &self.inhibitor,
            scratch: &mut self.scratch.muting,
        };
        let (log, health, cluster) =
            (&mut self.nflog, &self.observers.health, self.cluster.as_ref());
        let cx = Context { state, log, health, cluster };
        Parts {
            cx,
            dispatcher: &mut self.dispatcher,
            notifier: &mut self.notifier,
            ids: &mut self.ids,
        }
    }

    /// Flushes a batch of the groups that are due; the rest is a backlog.
    pub(super) fn flush_due(&mut self, now: Now) {
        for _ in 0..FLUSHES_PER_CALL_MAX {
            let Some((id, tick)) = self.groups.pop_tick(now.instant, &self.config.tree) else {
                break;
            };
            self.flush(now, id, tick);
        }
        // All of them are queued before the first one takes a slot.
        self.pump(now);
        self.has_backlog |= self.groups.next_at().is_some_and(|at| at <= now.instant);
    }

    fn flush(&mut self, now: Now, id: GroupId, tick: Instant) {
        let config = self.config.clone();
        let Parts { mut cx, dispatcher, notifier, .. } = self.parts(now);
        // Handling a tick late does not change its nominal time.
        let tick = now.wall - now.instant.since(tick);
        let state = &mut cx.state;
        let flush = dispatcher::select(state, cx.log, &config, id, tick);
        let flight = Dispatcher::flush_record(state, cx.log, id, &flush);
        // An alert that expired during the downtime stops inhibiting when the warm-up ends.
        if now.instant < notifier.warm_up_ends()
            && flush.muted.iter().any(|(by, _)| *by == Suppressed::Inhibition)
        {
            state.groups.look_after(id, notifier.warm_up_ends());
        }
        let receiver = &flush.route.receiver;
        let integrations = config.receiver(receiver).map_or(&[][..], |it| &it.integrations);
        let mut events = Vec::new();
        let is_empty = flush.alerts.is_empty() || integrations.is_empty();
        let submission =
            (!is_empty).then(|| dispatcher.notification(state, id, &flush, &mut events));
        let group = state.groups.get(id).expect("it was due");
        // A flush that is still in progress stays in charge of removing resolved alerts.
        let (group_key, alerts, is_busy) =
            (group.key.clone(), group.members.len(), group.flight.is_some());
        if !flight.resolved.is_empty() {
            self.record_resolutions(now, &flight.resolved);
            self.note_running(now);
        }
        self.report(now, &Observation::Muted { flush: &flush });
        let left = flush.alerts.len();
        self.report(now, &Observation::Flushed { group_key: &group_key, receiver, alerts, left });
        events.into_iter().for_each(|event| self.log(event));

        let Some(mut submission) = submission else {
            let Parts { mut cx, notifier, .. } = self.parts(now);
            if notifier.has_pending() || cx.log.all_pending().next().is_some() {
                for integration in integrations {
                    notifier.withdraw(&mut cx, Some(id), integration.log_key(&group_key, receiver));
                }
            }
            if !is_busy {
                let landed = self.groups.settle(now.instant, flight, &self.alerts);
                self.on_flush_ended(now, None, &landed);
            }
            return;
        };
        if !is_busy {
            let (flight, notification) = (self.groups.take_off(flight), &submission.notification);
            self.report(now, &Observation::FlushStarted { flight, flush: &flush, notification });
            submission.flight = flight;
        }
        for integration in integrations {
            let Parts { mut cx, notifier, .. } = self.parts(now);
            if !notifier.submit(&mut cx, &submission, integration) {
                self.end_delivery(now, submission.flight, None);
            }
        }
    }

    /// Polls the notifier and executes its reports until none is left.
    pub(super) fn pump(&mut self, now: Now) {
        while self.regrouping.is_none() {
            let Parts { mut cx, notifier, ids, .. } = self.parts(now);
            let report = notifier.poll(&mut cx, ids);
            self.publish_log(now);
            match report {
                None => return,
                Some(Report::Effect(effect)) => self.carry_out(now, effect),
                Some(Report::LookedUp(is_known)) => {
                    self.report(now, &Observation::LookedUp { is_known })
                }
                Some(Report::Decided(id, decision)) => {
                    self.report(now, &Observation::Decided(id, decision))
                }
                Some(Report::Delayed(id, wait)) => {
                    self.report(now, &Observation::Delayed(id, wait));
                    if wait.is_receiver() {
                        self.record_throttled(now, id);
                    }
                }
                Some(Report::Settled(key)) => self.report(now, &Observation::Settled(&key)),
                Some(Report::Abandoned(abandoned)) => self.abandon(now, &abandoned),
                Some(Report::GossipLease(lease)) => self.gossip_lease(now, &lease),
            }
        }
    }

    /// Hands the changes of the notification log to the journal and to the peers.
    pub(super) fn publish_log(&mut self, now: Now) {
        while let Some((key, change)) = self.nflog.poll() {
            let record = self.nflog.record(&key);
            if let Change::Pending(Some(delivery)) = change {
                if let Some(write) = self.storage.note_intent(now.instant, &key, &record) {
                    self.notifier.deliveries_mut().set_intent_write(delivery, write);
                }
                continue;
            }
            let urgency =
                if change == Change::Pending(None) { Urgency::Soon } else { Urgency::Promised };
            self.storage.note(now.instant, &Record::Log(Cow::Borrowed(&key), record), urgency);
            if change == Change::Shared {
                self.gossip_log(now, &key);
            }
        }
    }

    pub(super) fn abandon(&mut self, now: Now, abandoned: &Abandoned) {
        self.report(now, &Observation::Abandoned(abandoned));
        self.record_abandoned(now, abandoned);
    }

    /// Announces a batch of the leases that are due.
    pub(super) fn announce_leases(&mut self, now: Now) {
        for _ in 0..self.tasks.timers() {
            let Parts { cx, notifier, .. } = self.parts(now);
            let Some(lease) = notifier.next_announcement(&cx) else { break };
            lease.inspect(|lease| self.gossip_lease(now, lease));
        }
    }

    fn gossip_lease(&mut self, now: Now, lease: &LeaseMessage) {
        let bytes = postcard::to_allocvec(lease).expect("plain data encodes");
        let name = lease.key().to_string();
        self.with_cluster(now, |cluster, at| cluster.broadcast(at, LEASES, name.as_bytes(), bytes));
    }

    fn carry_out(&mut self, now: Now, effect: Effect) {
        match effect {
            Effect::Attempted(attempted) => {
                self.report(now, &Observation::Attempted(&attempted));
                self.record_attempt(now, &attempted);
            }
            Effect::Cancel(id) => {
                self.report(now, &Observation::Canceled(id));
                self.outputs.push_back(Output::Cancel(id));
            }
            Effect::Decide(id) => self.decide_receiver_test(now, id),
            Effect::Finished(finished) if self.receiver_tests.has(finished.id) => {
                self.end_test(now, &finished)
            }
            Effect::Finished(finished) => self.on_finished(now, &finished),
            Effect::Mail(id, session, deadline) => {
                self.outputs.push_back(Output::Mail(id, session, deadline))
            }
            Effect::Print(event) => self.log(event),
            Effect::Read(id, path) => self.outputs.push_back(Output::Read(id, path)),
            Effect::Send(id, exchange, deadline) => self.send_traced(now, id, exchange, deadline),
            Effect::Work(id, work) => self.run_step(now, id, work),
        }
    }

    fn on_finished(&mut self, now: Now, finished: &Finished) {
        let (plan, notification) = (&finished.plan, &finished.plan.notification);
        let alerts = notification.alerts.len() as u64;
        if matches!(finished.end, End::Delivered(_)) && finished.attempts > 0 {
            if plan.errand == Errand::StandIn {
                let replaced = self.notifier.replaced_receiver(&plan.log_key).cloned();
                let instead = notification.receiver.clone();
                replaced.into_iter().for_each(|receiver| {
                    self.log(Event::ReceiverReplaced { receiver, instead: instead.clone(), alerts })
                });
            } else if self.groups.flight(plan.flight).is_none() {
                // A reload may have removed the group that would resolve these alerts.
                for copy in notification.alerts.iter().filter(|it| !it.resolved) {
                    let id = self.alerts.find(copy.fingerprint, copy.alert.labels.as_bytes());
                    id.into_iter().for_each(|id| self.place(now, id));
                }
            }
        }
        self.report(now, &Observation::Finished(finished));
        self.record_notification(now, finished);
        match finished.failure() {
            Some(err) if plan.flight == NO_FLUSH => {
                self.log(Event::NotifyFailed {
                    group_key: notification.group_key.clone(),
                    num_alerts: alerts,
                    err,
                });
            }
            error => self.end_delivery(now, plan.flight, error),
        }
    }

    /// Records that one integration is done with a flush, which ends after the last one.
    fn end_delivery(&mut self, now: Now, flight: FlightId, error: Option<String>) {
        if let Some(landed) = self.groups.delivered(now.instant, flight, error, &self.alerts) {
            self.on_flush_ended(now, Some(flight), &landed);
        }
    }

    fn on_flush_ended(&mut self, now: Now, flight: Option<FlightId>, landed: &Landed) {
        self.report(now, &Observation::FlushEnded(flight, landed));
        self.record_retained(now, landed);
        for &id in &landed.left {
            if let Some(entry) = self.alerts.get_mut(id) {
                entry.groups -= 1;
            }
        }
        if landed.gone.is_none() {
            self.note_group(now, landed.flight.group);
        }
    }
}
