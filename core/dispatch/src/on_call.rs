//! On-call: [acknowledgements](acknowledge), escalations, pages by hand and heartbeats. All of them
//! keep their records in the [`OnCallStore`], which the engine publishes after each call.

pub mod acknowledge;
pub(super) mod contact_lists;
pub(super) mod counts;
pub mod escalate;
mod escalator;
pub mod evidence;
pub mod false_alarms;
pub mod hand_pages;
pub mod heartbeat_failures;
mod heartbeats;
pub mod hold;
mod replacements;
pub mod submissions;
mod time_intervals;
mod unattended;

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};
use core::time::Duration;

pub use self::{
    escalator::{Selection, escalates, select},
    heartbeats::run_rules,
};

use campana_base::{
    id::{AlertId, GroupId},
    time::{Deadline, Instant, Now, Reason, Timestamp, earliest, earliest_of},
};
use campana_config::Config;
use campana_model::{
    alert::AlertBatch,
    on_call::{
        Acknowledgement, HeartbeatStatus, OnCallStore,
        escalation::Count,
        heartbeat::Judgement,
        record::{Content, Id, Record},
        store::Changed,
    },
    silence::Silence,
};
use campana_storage::history::detail::Detail;

use self::{
    escalator::{Escalator, Occasion},
    hand_pages::{copies, monitor::PageMonitor, responders},
    heartbeat_failures::OpenFailure,
    heartbeats::{BeatSource, HeartbeatMonitor},
};
use crate::{context::Context, pipeline::Flush, state::StateRef};

/// How often pages check whether this member has the state of its peers.
const PAGE_RECHECK: Duration = Duration::from_secs(1);

/// The timers of acknowledgements, escalations, pages and heartbeats.
#[derive(Debug, Default)]
pub struct OnCall {
    escalator: Escalator,
    heartbeats: HeartbeatMonitor,
    pages: PageMonitor,
    /// When the responders that 0.7.0 has stored are next made into pages.
    responders_at: Option<Instant>,
    /// Until when the checks of pages wait for the state of the peers.
    pages_wait_until: Instant,
    /// Whether a simulation posts the alerts of pages itself.
    are_pages_replayed: bool,
    /// The alerts of heartbeats whose pages are to be withdrawn once they have resolved.
    false_alarms: Vec<u64>,
    /// When acknowledgements run out, with their IDs.
    expiries: BTreeSet<(Timestamp, Arc<str>)>,
    /// The alerts that were just acknowledged, whose pages are to be withdrawn.
    acknowledged: Vec<u64>,
    /// Whether steps wait for the state of the peers.
    awaits_sync: bool,
}

/// Returns whether an acknowledgement or an escalation can affect any notification.
#[inline]
pub(super) fn is_in_use(records: &OnCallStore, config: &Config) -> bool {
    !records.acknowledgements().is_empty()
        || !records.hand_pages().is_empty()
        || has_steps(records, config)
}

/// Returns whether any alert can have a step.
#[inline]
pub(super) fn has_steps(records: &OnCallStore, config: &Config) -> bool {
    config.step_schedule(records, Timestamp::EPOCH).has_steps()
}

/// Returns whether the start of a count has moved, or is back because its end was revoked.
fn has_start_moved(old: &Count, new: &Count) -> bool {
    let has_new_start = new.since.is_some() && new.since != old.since;
    has_new_start && (old.since.is_some() || old.end != new.end)
}

/// Returns whether an end of the firing has stopped a running count.
fn has_ended(old: &Count, new: &Count) -> bool {
    old.since.is_some() && new.since.is_none() && old.end != new.end
}

impl OnCall {
    /// Starts the timers after the state was restored.
    pub fn start(&mut self, state: &StateRef<'_>, records: &mut OnCallStore) {
        let stopped_at = state.downtime.period().start;
        for acknowledgement in records.acknowledgements().iter() {
            if acknowledgement.ends_at > stopped_at {
                self.expiries.insert((acknowledgement.ends_at, acknowledgement.id.clone()));
            }
        }
        self.recheck(state.now.instant, records, state.config);
        self.heartbeats.start(state, records);
        for page in records.hand_pages().iter() {
            self.pages.set(&page.id, Timestamp::EPOCH);
        }
        self.responders_at = records.responders().next().map(|_| state.now.instant);
    }

    /// Applies the active configuration after a reload.
    pub fn configure(&mut self, state: &StateRef<'_>, records: &mut OnCallStore) {
        self.recheck(state.now.instant, records, state.config);
        self.heartbeats.configure(state, records);
    }

    /// Writes the records that were delayed, before a shutdown.
    pub fn stop(&mut self, now: Now, records: &mut OnCallStore) {
        self.heartbeats.write_all(now, records);
    }

    /// Returns when the next escalation, page or heartbeat timer is due, or an acknowledgement
    /// expires.
    pub fn deadline(&self, now: Now) -> Option<Deadline> {
        let expiry = self.expiries.first().map(|(at, _)| now.instant + at.since(now.wall));
        let expiry = expiry.map(|at| Deadline { at, reason: Reason::Group });
        let pages = self.pages_due_at(now).map(|at| at.max(self.pages_wait_until));
        let pages = pages.map(|at| Deadline { at, reason: Reason::Group });
        earliest_of([self.escalator.deadline(), self.heartbeats.deadline(now), expiry, pages])
    }

    /// Records whether this member has the state of its peers. Its overdue steps wait for that.
    #[inline]
    pub fn set_synced(
        &mut self,
        now: Instant,
        is_synced: bool,
        records: &OnCallStore,
        config: &Config,
    ) {
        let was_waiting = core::mem::replace(&mut self.awaits_sync, !is_synced);
        if was_waiting && is_synced {
            self.recheck(now, records, config);
        }
    }

    /// Checks the steps of all groups at the next timeout.
    fn recheck(&mut self, now: Instant, records: &OnCallStore, config: &Config) {
        if has_steps(records, config) {
            self.escalator.recheck(now);
        }
    }

    /// Shows a peer's record to the timers of heartbeats, and then merges it into the store.
    /// Returns whether it was stored, and so is to be relayed.
    pub fn merge(
        &mut self,
        state: &StateRef<'_>,
        records: &mut OnCallStore,
        id: &Id,
        record: Record,
    ) -> bool {
        let now = state.now;
        match id {
            Id::Heartbeat(..) => {
                let wins = records.is_later(now.wall, id, &record);
                self.heartbeats.on_peer_record(state, id, &record, wins);
            }
            Id::Expectation(name, hash) => {
                let heartbeat = Id::Heartbeat(name.clone(), *hash);
                self.heartbeats.on_peer_expectation(state, &heartbeat, &record);
            }
            Id::Sender(name, _) => {
                let cleared = match (records.get(id).map(|own| &own.content), &record.content) {
                    (Some(Content::Sender(Some(failed))), Content::SenderCleared) => {
                        records.is_later(now.wall, id, &record).then_some(&failed.sender)
                    }
                    _ => None,
                };
                self.heartbeats.on_peer_sender(state, name, cleared);
            }
            _ => {}
        }
        records.merge(now.wall, id, record, &state.downtime.period())
    }

    /// Adjusts the timers to a record that was written.
    pub fn on_changed(
        &mut self,
        now: Now,
        config: &Config,
        records: &OnCallStore,
        changed: &Changed,
        new: &Content,
    ) {
        match (&changed.id, &changed.old, new) {
            (_, old, Content::Acknowledgement(new)) => {
                if let Some(Content::Acknowledgement(old)) = old {
                    self.expiries.remove(&(old.ends_at, old.id.clone()));
                } else {
                    if now.wall < new.ends_at {
                        self.expiries.insert((new.ends_at, new.id.clone()));
                    }
                    self.acknowledged.extend(&*new.alerts);
                }
                if has_steps(records, config) {
                    self.escalator.recheck_alerts(now.instant, &new.alerts);
                }
                self.recheck_pages(records, &new.alerts);
            }
            (_, _, Content::ManualEscalation(new)) => {
                let hashes = Vec::from_iter(new.moves.iter().map(|(hash, _)| *hash));
                self.escalator.recheck_alerts(now.instant, &hashes);
            }
            (_, _, Content::Override(_)) => self.recheck(now.instant, records, config),
            (_, _, Content::HandPage(new)) => self.pages.set(&new.id, Timestamp::EPOCH),
            (Id::AcknowledgedFiring(hash, _), ..) => {
                self.escalator.recheck_soon(now.instant, *hash);
                self.recheck_pages(records, &[*hash]);
            }
            (Id::Count(hash, _), Some(Content::Count(old)), Content::Count(new))
                if has_start_moved(old, new) =>
            {
                self.escalator.recheck_soon(now.instant, *hash);
            }
            // A manual escalation has started the count, so a step is due before the next flush.
            (Id::Count(hash, _), _, Content::Count(Count { since: Some(since), .. }))
                if records.manual_escalations().since(*hash, *since).next().is_some() =>
            {
                self.escalator.recheck_alerts(now.instant, &[*hash]);
            }
            _ => {}
        }
    }

    /// Checks an alert whose count has ended. If the end comes from a peer, the alert may already
    /// be firing again here.
    pub fn on_changed_in_cluster(&mut self, now: Now, changed: &Changed, new: &Content) {
        if let (Id::Count(hash, _), Some(Content::Count(old)), Content::Count(new)) =
            (&changed.id, &changed.old, new)
            && has_ended(old, new)
        {
            self.escalator.recheck_soon(now.instant, *hash);
        }
    }

    /// Takes the alerts that were acknowledged since the last call.
    #[inline]
    pub fn take_acknowledged(&mut self) -> Option<Vec<u64>> {
        (!self.acknowledged.is_empty()).then(|| core::mem::take(&mut self.acknowledged))
    }

    /// Takes the next acknowledgement whose duration has run out.
    pub fn pop_expired(
        &mut self,
        now: Timestamp,
        records: &OnCallStore,
    ) -> Option<Arc<Acknowledgement>> {
        let (ends_at, _) = self.expiries.first()?;
        if *ends_at > now {
            return None;
        }
        let (_, id) = self.expiries.pop_first()?;
        records.acknowledgements().get(&id).cloned()
    }
}

// Escalations.
impl OnCall {
    /// Updates the escalations of a group at its flush, and records the ends of its `resolved`
    /// alerts. Returns the alerts for the receivers of all its steps.
    #[inline]
    pub fn on_flush<'c>(
        &mut self,
        cx: &mut Context<'_>,
        config: &'c Config,
        group: GroupId,
        flush: &Flush<'_>,
        resolved: &[(AlertId, Timestamp)],
    ) -> Vec<Selection<'c>> {
        if !cx.records.is_empty() {
            let state = &cx.state;
            self.heartbeats.on_flush(state, group, flush);
            // A time interval that mutes the whole flush keeps the closing alerts in their group,
            // but their firings have ended all the same.
            let kept: &[AlertId] = if flush.alerts.is_empty() { &flush.closing } else { &[] };
            let ended = resolved.iter().map(|(id, _)| id).chain(kept);
            let ended = ended.copied().filter(|id| !state.is_kept_by_peer(*id));
            for id in ended.clone() {
                evidence::on_resolved(cx.records, state.now.wall, state.alert(id), state.downtime);
            }
            if !cx.records.hand_pages().is_empty() {
                copies::on_resolved(state, cx.records, ended);
            }
        }
        if !escalates(&cx.state, group) {
            return Vec::new();
        }
        self.escalator.evaluate(cx, config, group, flush, Occasion::Flush)
    }

    /// Checks the steps of an alert that fires again. If the last evaluation of its group found the
    /// alert resolved, no timer is set for them. The same holds for the steps of its copies.
    pub fn on_refired(&mut self, state: &mut StateRef<'_>, records: &OnCallStore, id: AlertId) {
        self.escalator.check_groups(state, id);
        for page in records.hand_pages().with_copy_of(state.alert(id).nflog_hash) {
            let hashes = Vec::from_iter(page.open_alerts().map(|copy| copy.hash));
            self.escalator.recheck_alerts(state.now.instant, &hashes);
        }
    }

    /// Checks the steps of a new alert whose count is running, as it is after a lost disk.
    pub fn on_new(&mut self, state: &mut StateRef<'_>, records: &OnCallStore, id: AlertId) {
        let hash = state.alert(id).nflog_hash;
        if records.counts(hash).any(|(_, count, _)| count.since.is_some()) {
            self.escalator.check_groups(state, id);
        }
    }

    /// Returns whether any group may have a step due.
    pub fn has_due_steps(&self, now: Instant) -> bool {
        self.escalator.deadline().is_some_and(|deadline| deadline.at <= now)
    }

    /// Takes the next group that may have a step due.
    pub fn pop_due(&mut self, state: &mut StateRef<'_>) -> Option<GroupId> {
        self.escalator.pop_due(state)
    }

    /// Returns the alerts for the receivers of a group's overdue steps, between two flushes.
    pub fn overdue_steps<'c>(
        &mut self,
        cx: &mut Context<'_>,
        config: &'c Config,
        group: GroupId,
        preview: &Flush<'_>,
    ) -> Vec<Selection<'c>> {
        self.escalator.evaluate(cx, config, group, preview, Occasion::Timer)
    }

    /// Restarts the escalations of an alert that these silences muted until they `ended`.
    pub fn on_unmuted<'a>(
        &mut self,
        state: &mut StateRef<'_>,
        records: &mut OnCallStore,
        id: AlertId,
        ended: impl Iterator<Item = &'a Silence>,
    ) {
        // A silence that was expired before its start has muted nothing.
        let ends = ended
            .filter(|silence| silence.starts_at < silence.ends_at)
            .map(|silence| silence.ends_at);
        if let Some(at) = ends.max() {
            self.escalator.on_unmuted(state, records, id, at);
        }
    }
}

// Pages by hand.
impl OnCall {
    /// Returns whether the record or the alerts of a page may have to change.
    #[inline]
    pub fn has_due_pages(&self, now: Now) -> bool {
        self.pages_due_at(now).is_some_and(|at| at <= now.instant)
    }

    #[inline]
    fn pages_due_at(&self, now: Now) -> Option<Instant> {
        let check = self.pages.next_at().map(|at| now.instant + at.since(now.wall));
        earliest(check, self.responders_at).filter(|_| !self.are_pages_replayed)
    }

    fn recheck_pages(&mut self, records: &OnCallStore, hashes: &[u64]) {
        for page in hashes.iter().filter_map(|hash| records.hand_pages().of_alert(*hash)) {
            self.pages.set(&page.id, Timestamp::EPOCH);
        }
    }

    /// Checks the pages that are due, up to about `count` alerts, and returns the alerts to post.
    /// That waits until this member `has_peers_state`, which may show that a page is over.
    pub fn check_pages(
        &mut self,
        cx: &mut Context<'_>,
        has_peers_state: bool,
        count: usize,
    ) -> AlertBatch {
        let now = cx.state.now.instant;
        let mut posts = AlertBatch::new();
        if !has_peers_state {
            self.pages_wait_until = now + PAGE_RECHECK;
            return posts;
        }
        self.pages_wait_until = now;
        if self.responders_at.take_if(|at| *at <= now).is_some() {
            responders::convert(cx);
            // After a lost disk, the senders post their alerts during the warm-up.
            self.responders_at =
                Some(cx.state.downtime.awaits_posts_until()).filter(|at| now < *at);
        }
        self.pages.check_due(&cx.state, cx.records, count, &mut posts);
        posts
    }

    /// Checks a page that a request has just changed, and returns the alerts to post.
    pub fn check_page(&mut self, cx: &mut Context<'_>, id: &Arc<str>) -> AlertBatch {
        let mut posts = AlertBatch::new();
        self.pages.check(&cx.state, cx.records, id, &mut posts);
        posts
    }

    /// Stops raising and resolving the alerts of pages for good.
    pub const fn disable_pages(&mut self) {
        self.are_pages_replayed = true;
    }
}

// Heartbeats.
impl OnCall {
    /// Records the beats in a post of alerts. Returns the resolutions to post.
    pub fn on_posted(
        &mut self,
        state: &StateRef<'_>,
        records: &mut OnCallStore,
        batch: &AlertBatch,
    ) -> AlertBatch {
        let heartbeats = &state.config.extensions().heartbeats;
        let mut posts = AlertBatch::new();
        for index in HeartbeatMonitor::beats_in(heartbeats, batch, state) {
            self.heartbeats.on_beat(state, records, index, &BeatSource::Alert, &mut posts);
        }
        posts
    }

    /// Applies a report, and adds the changes of alerts to `posts`. Returns whether it has cleared
    /// the failure of an unlisted sender.
    pub fn on_report(
        &mut self,
        state: &StateRef<'_>,
        records: &mut OnCallStore,
        judgement: &Judgement,
        posts: &mut AlertBatch,
    ) -> bool {
        self.heartbeats.on_report(state, records, judgement, posts)
    }

    /// Clears `failures` of the heartbeat with a name, without a beat. Returns the alerts to post.
    pub fn clear_failures(
        &mut self,
        state: &StateRef<'_>,
        records: &mut OnCallStore,
        name: &str,
        failures: &[OpenFailure],
    ) -> AlertBatch {
        let mut posts = AlertBatch::new();
        self.heartbeats.clear_failures(state, records, name, failures, &mut posts);
        posts
    }

    /// Handles up to `count` timers of heartbeats. Returns the alerts to post, or `None` if no
    /// timer is due. A new alert waits until the cluster `is_settled`.
    pub fn check_heartbeats(
        &mut self,
        state: &StateRef<'_>,
        records: &mut OnCallStore,
        is_settled: bool,
        count: usize,
    ) -> Option<AlertBatch> {
        self.has_due_heartbeats(state.now)
            .then(|| self.heartbeats.due(state, records, is_settled, count))
    }

    /// Notes the alert of a heartbeat that a peer's beat is about to resolve, as a false alarm.
    pub fn add_false_alarm(&mut self, hash: u64) {
        self.false_alarms.push(hash);
    }

    /// Takes the false alarms, unless timers of heartbeats have yet to resolve them.
    pub fn take_false_alarms(&mut self, now: Now) -> Vec<u64> {
        if self.has_due_heartbeats(now) {
            Vec::new()
        } else {
            core::mem::take(&mut self.false_alarms)
        }
    }

    #[inline]
    fn has_due_heartbeats(&self, now: Now) -> bool {
        self.heartbeats.deadline(now).is_some_and(|deadline| deadline.at <= now.instant)
    }

    /// Returns the status of each configured heartbeat, shared with the caller rather than copied.
    pub fn heartbeat_statuses(&self) -> Arc<Vec<HeartbeatStatus>> {
        self.heartbeats.statuses()
    }

    /// Takes the long gaps between beats, for history.
    pub fn take_beat_gaps(&mut self) -> Vec<Detail> {
        self.heartbeats.take_gaps()
    }

    /// Stops monitoring heartbeats for good: beats are ignored, and no alert is raised or resolved.
    pub fn disable_heartbeats(&mut self) {
        self.heartbeats.disable();
    }
}
