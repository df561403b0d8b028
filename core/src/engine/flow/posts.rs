//! Posted alerts: from a post to the store and to their groups.

use alloc::{
    collections::BTreeMap,
    string::{String, ToString as _},
    vec::Vec,
};
use core::ops::Range;

use campana_base::{
    event::Event,
    id::AlertId,
    time::{Now, Timestamp},
};
use campana_dispatch::{notification_log::is_outside, on_call::evidence, state::NewStart};
use campana_gossip::Cluster;
use campana_labels::Labels;
use campana_model::{
    alert,
    alert::{
        AlertBatch, AlertTimes, Change, Rejected, Watch, firing,
        firing::{Evidence, Transition, Update},
    },
};
use campana_snapshot::request::Response;

use crate::engine::{
    Engine, Handled,
    observation::Observation,
    parts::Parts,
    phase::{Phase, Scope},
    recorder::Recorder,
};

/// The result of storing a batch of alerts.
pub(super) struct Stored {
    /// The errors of the invalid alerts.
    errors: Vec<String>,
    /// The number of alerts that were posted as firing.
    firing: u64,
    /// Whether a response must wait for the journal.
    awaits_journal: bool,
}

/// An alert that had resolved and fires again.
struct RefiredAlert {
    id: AlertId,
    /// The start of the new firing according to the post.
    start: Option<Timestamp>,
}

impl Engine {
    /// Stores the valid alerts of a batch and replies with the errors of the others.
    pub(in crate::engine) fn post_alerts(&mut self, now: Now, batch: &AlertBatch) -> Handled {
        let Stored { errors, firing, awaits_journal } = self.store_alerts(now, batch);
        if self.state.config().extensions().heartbeats.has_matchers() {
            let posts = self.on_call.on_posted(&self.state.lend(now), &mut self.records, batch);
            self.publish_heartbeats(now, &posts);
        }
        let ended = batch.len() as u64 - firing;
        self.report(now, &Observation::Posted { firing, ended, errors: &errors });
        let response = Response::AlertsPosted(errors);
        if awaits_journal {
            Handled::Journaled(Ok(response), "the alerts were accepted")
        } else {
            Handled::Done(response)
        }
    }

    /// Stores the valid alerts of a batch, and adds them to their groups.
    pub(super) fn store_alerts(&mut self, now: Now, batch: &AlertBatch) -> Stored {
        let mut errors = Vec::new();
        let resolve_timeout = self.state.config().resolve_timeout;
        let is_recorded = self.observers.recorder().is_some_and(Recorder::is_open);
        let mut firing = 0;
        let mut awaits_journal = false;
        let known = self.state.find_posted(batch);
        let mut repeated_resolutions = Vec::new();
        let mut refired = Vec::new();
        let rollback = self.state.downtime().rollbacks().last().cloned();
        let mut began_anew = Vec::new();
        let mut fire_after_end = 0;
        let has_peers = self.replication.has_peers();
        for (posted, &known) in batch.iter().zip(&known) {
            let ends_at = posted.ends_at.filter(|end| !end.at.is_zero());
            if ends_at.is_none_or(|end| end.at > now.wall) {
                firing += 1;
            }
            let times =
                AlertTimes::new(posted.starts_at, posted.ends_at, resolve_timeout, now.wall);
            let times = match (times, posted.invalid) {
                (Ok(times), None) => times,
                (Err(error), _) | (_, Some(error)) => {
                    errors.push(error.to_string());
                    continue;
                }
            };
            let update = match self.state.upsert(now, known, &posted, times, has_peers) {
                Ok(update) => update,
                Err(Rejected::NameLimit { max }) => {
                    self.reject(now, &posted, max);
                    continue;
                }
            };
            let Update { id, transition, change, before, .. } = update;
            let fires = update.ends_at > now.wall;
            let start = firing::posted_start(&posted).map(|start| start.at);
            self.storage.note_post(now, &update);
            awaits_journal |= transition == Transition::New || self.storage.holds_up(id);
            if fires && transition != Transition::Renewed {
                fire_after_end += u64::from(times.ends_at.at < now.wall);
                for resolved_id in repeated_resolutions.drain(..) {
                    self.rejoin(now, resolved_id);
                }
            }
            let has_revoked = fires
                && !self.records.is_empty()
                && evidence::on_posted(&mut self.parts(now).cx, &update, start);
            if transition == Transition::Resolved(None) && !self.records.is_empty() {
                evidence::on_resolution_posted(&mut self.parts(now).cx, id);
            }
            if change == Change::Life
                || has_revoked
                || before.at < self.state.downtime().resumed_at()
            {
                self.report(
                    now,
                    &Observation::Updated { update: &update, posted: &posted, has_revoked },
                );
            }
            if (times.end_is_timeout || before.watch != Watch::None)
                && fires
                && self.state.config().extensions().has_later_steps()
            {
                self.report_posted_hold(now, &update);
                self.report(now, &Observation::PostedOpen { update: &update, posted: &posted });
            }
            match transition {
                Transition::New => self.add_new(now, id, is_recorded),
                _ if self.phase() == Phase::Regrouping => {
                    self.reloader.complete_later(id, &mut self.state)
                }
                Transition::Renewed if !before.is_restored => self.complete(now, id),
                Transition::Renewed | Transition::Refired(_) => {
                    self.add_returned(now, &update, times.starts_at.at)
                }
                Transition::Resolved(earlier_end) => {
                    self.complete(now, id);
                    if earlier_end.is_none() {
                        self.state.flush_resolved_page(now, id);
                    }
                    // Alertmanager creates a group for a repeated resolution and flushes it at
                    // once. That affects only a new alert later in the same post.
                    if self.state.alerts().get(id).is_some_and(|entry| entry.groups == 0) {
                        repeated_resolutions.push(id);
                    }
                }
            }
            if matches!(transition, Transition::Refired(_))
                && !update.was_kept_by_peer
                && (has_peers || !self.state.config().limits.is_empty())
            {
                refired.push(RefiredAlert { id, start });
            }
            let starts_at = times.starts_at.at;
            if transition == Transition::New
                && fires
                && rollback.as_ref().is_some_and(|rollback| starts_at > rollback.start)
            {
                began_anew.push((id, starts_at));
            }
            if is_recorded {
                self.report(now, &Observation::Grouped(id));
            }
        }
        self.state.recycle(known);
        // The log still has the firing that a second migration has forgotten as delivered.
        if let Some(rollback) = rollback.filter(|_| !began_anew.is_empty()) {
            self.mark_new_firings(now, began_anew.into_iter(), rollback.end);
        }
        if let Some(starts) = self.state.take_reposted() {
            self.begin_new_firings(now, starts);
        }
        if !refired.is_empty() {
            self.check_refired(now, &refired);
        }
        if fire_after_end > 0 {
            self.effects.log(Event::AlertsFireAfterEnd { count: fire_after_end });
        }
        Stored { errors, firing, awaits_journal }
    }

    /// Adds an alert that was not known to its groups.
    fn add_new(&mut self, now: Now, id: AlertId, is_recorded: bool) {
        if is_recorded {
            self.report(now, &Observation::Created(id));
        }
        self.state.index_alert(id);
        if !self.reloader.place_later(id) {
            self.place(now, id);
            if !self.records.is_empty() {
                self.on_call.on_new(&mut self.state.lend(now), &self.records, id);
            }
            if !self.notifier.withheld_mut().is_empty() {
                self.notifier.withheld_mut().on_new(&mut self.state.lend(now), id);
            }
        }
    }

    /// Adjusts the groups of an alert that fires again, or is posted for the first time since it
    /// was restored.
    fn add_returned(&mut self, now: Now, update: &Update, starts_at: Timestamp) {
        let id = update.id;
        let refires = update.transition != Transition::Renewed;
        self.complete(now, id);
        self.state.align_groups(now, id, starts_at, refires);
        let state = &mut self.state.lend(now);
        if refires {
            self.on_call.on_refired(state, &self.records, id);
            self.notifier.withheld_mut().on_new(state, id);
            // Only those pages have kept the alert in its group, so it is flushed as a new one.
            let Parts { mut cx, notifier, .. } = self.parts(now);
            if notifier.withdraw_outdated(&mut cx, id) {
                self.state.flush_new_firing(now, id);
            }
        } else if !self.notifier.withheld_mut().is_empty() {
            self.notifier.withheld_mut().on_confirmed(state, id);
        }
    }

    /// Adds an alert to each of its groups that does not contain it yet.
    pub(in crate::engine) fn place(&mut self, now: Now, id: AlertId) {
        self.state.place(now, id, &mut self.effects.logger(), |group, tree| {
            self.storage.note_group(now, group, tree)
        });
    }

    /// Brings the resolved alerts at these indexes back into their groups if a receiver may
    /// consider them firing.
    pub(in crate::engine) fn rejoin_resolved(&mut self, now: Now, indexes: Range<u32>) {
        for id in indexes.map(AlertId) {
            let Some(entry) = self.state.alerts().get(id) else { continue };
            if is_outside(now.wall, entry)
                && self.nflog.is_open_anywhere(self.state.config(), entry)
            {
                self.place(now, id);
            }
        }
    }

    /// Returns a posted alert to the groups that it left, if that is necessary.
    #[inline(always)]
    pub(in crate::engine) fn complete(&mut self, now: Now, id: AlertId) {
        // Alertmanager keeps a resolved alert in its groups for as long as it is posted, and
        // notifies again after every entry that lacks it.
        let is_mixed = || self.replication.cluster().is_some_and(Cluster::is_mixed);
        if self.state.is_incomplete(id) && (is_mixed() || self.must_rejoin(now, id)) {
            self.rejoin(now, id);
        }
    }

    /// Returns whether a posted alert must return to the groups that it left: it fires again, or a
    /// receiver was not notified of its resolution.
    fn must_rejoin(&self, now: Now, id: AlertId) -> bool {
        let entry = self.state.alerts().get(id).expect("it was just posted");
        entry.rejoins_when_posted
            || !entry.alert.is_resolved(now.wall)
            || self.nflog.is_open_anywhere(self.state.config(), entry)
    }

    pub(in crate::engine) fn rejoin(&mut self, now: Now, id: AlertId) {
        self.state.begin_rejoin(id);
        self.report(now, &Observation::Rejoined(id));
        self.place(now, id);
    }

    /// Forces a notification for alerts that fire again while the log lists them as firing, if an
    /// unreachable peer may have sent their resolution, or if only a limit has held that back.
    fn check_refired(&mut self, now: Now, refired: &[RefiredAlert]) {
        let config = self.state.config();
        let mut records = Vec::new();
        let alerts = refired
            .iter()
            .filter_map(|alert| Some((self.state.alerts().get(alert.id)?, alert.start)));
        if self.replication.has_peers()
            && let Some(cluster) = self.replication.cluster()
        {
            let was_peer_unreachable = |_: &_, logged_at| {
                !cluster.have_stayed(now.instant.before(now.wall.since(logged_at)))
            };
            let alerts = alerts.clone().filter_map(|(alert, start)| Some((alert, start?)));
            records = self.nflog.mark_earlier_firings(now, config, alerts, was_peer_unreachable);
        }
        if !config.limits.is_empty() {
            let is_held = |key: &_, _| self.notifier.is_summarized(key);
            let alerts = alerts.map(|(alert, start)| (alert, start.unwrap_or(Timestamp::MAX)));
            records.extend(self.nflog.mark_earlier_firings(now, config, alerts, is_held));
        }
        for (key, entry) in &records {
            self.storage.note_record(now.instant, key, entry);
        }
    }

    /// Makes news of alerts, each with its start, whose earlier firing is in a log entry from
    /// `before` a time.
    fn mark_new_firings(
        &mut self,
        now: Now,
        starts: impl Iterator<Item = (AlertId, Timestamp)>,
        before: Timestamp,
    ) {
        let alerts = starts.filter_map(|(id, at)| Some((self.state.alerts().get(id)?, at)));
        let config = self.state.config();
        for (key, entry) in
            self.nflog.mark_earlier_firings(now, config, alerts, |_, at| at < before)
        {
            self.storage.note_record(now.instant, &key, &entry);
        }
    }

    /// Writes all alerts that were collected because they fire again into their log entries.
    pub(in crate::engine) fn mark_refired(&mut self, now: Now) {
        self.nflog.mark_refired(now.wall, |_| true);
        self.drain(now, Scope::Changes);
    }

    /// Continues the work that waited for the state of the peers, if that has arrived.
    #[inline]
    pub(in crate::engine) fn check_sync(&mut self, now: Now) {
        let is_synced = self.is_synced();
        self.on_call.set_synced(now.instant, is_synced, &self.records, self.state.config());
        if is_synced
            && self.phase() != Phase::Regrouping
            && let Some(mut starts) = self.state.take_new_starts()
        {
            if let Some(cluster) =
                self.replication.cluster().filter(|cluster| cluster.has_company())
            {
                // If some member has been running ever since the alert's last post, the firing was
                // not interrupted.
                starts
                    .retain(|_, start| cluster.uptime(now.instant) < now.wall.since(start.end.at));
            }
            self.begin_new_firings(now, starts);
        }
    }

    /// Returns whether this member has the state of its peers, or has stopped waiting for it.
    #[inline]
    pub(super) fn is_synced(&self) -> bool {
        self.notifier.is_settled() && !self.replication.cluster().is_some_and(Cluster::is_behind)
    }

    /// Begins new firings of alerts that started again without an end: after a time in which no
    /// member ran, or while a single post lingered.
    #[cold]
    pub(in crate::engine) fn begin_new_firings(
        &mut self,
        now: Now,
        mut starts: BTreeMap<AlertId, NewStart>,
    ) {
        starts.retain(|id, new| self.state.apply_new_start(now.wall, *id, new));
        for (&id, new) in &starts {
            let hash = self.state.alerts().get(id).expect("just seen").nflog_hash;
            evidence::apply(&mut self.records, now.wall, hash, Evidence::Ended(new.end));
            self.storage.note_alert(now.instant, id, Change::Life);
            self.report(now, &Observation::Restarted(id, new.end));
            self.state.flush_new_firing(now, id);
        }
        let starts = starts.iter().map(|(id, new)| (*id, new.starts_at.at));
        self.mark_new_firings(now, starts, Timestamp::MAX);
    }

    fn reject(&mut self, now: Now, posted: &alert::PostedRef<'_>, max: usize) {
        let labels = Labels::from_packed(posted.labels);
        let alertname = labels.get("alertname").unwrap_or_default();
        self.report(now, &Observation::Limited { alertname, max });
    }
}
