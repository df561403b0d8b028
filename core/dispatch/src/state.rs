//! The configuration, alerts, groups and silences of an engine, and muting over them.

pub mod downtime;
mod expiries;
pub mod group_timer;
mod grouping;
pub mod lapses;
mod old_ends;
mod posts;
mod replay;
mod restored;
mod runs;
pub mod single_posts;
mod timers;

use alloc::{string::ToString as _, sync::Arc, vec::Vec};
use core::ops::Range;

pub(crate) use self::restored::Hold;
pub use self::{
    downtime::{Downtime, NewStart, WakeUp},
    grouping::{GroupChanges, MovedGroup},
    restored::RestoredAlerts,
};

use campana_base::{
    id::{AlertId, GroupId, RouteId},
    rng::{Rng, Seed, Stream},
    time::{Now, Timestamp},
};
use campana_config::{Config, settings::Settings};
use campana_integrations::NotificationAlert;
use campana_model::{
    alert::{AlertBatch, AtStop, Entry, Mark, RouteLists, Store, Watch},
    group::{Group, Groups},
    inhibit::Inhibitor,
    nflog::hashes::has,
    route::Route,
    silence::{self, Draft, SetError, Silence, Silences},
};
use campana_snapshot::View;

use self::{lapses::Lapses, old_ends::OldEnds, single_posts::SinglePosts};
use crate::pipeline::{self, Flush, Sources};

/// The configuration and the tables that are derived from alerts and silences.
#[derive(Debug)]
pub struct State {
    config: Arc<Config>,
    alerts: Store,
    route_lists: RouteLists,
    groups: Groups,
    /// No other table depends on the silences.
    silences: Silences,
    silence_ids: Rng,
    inhibitor: Inhibitor,
    downtime: Downtime,
    single_posts: SinglePosts,
    old_ends: OldEnds,
    lapses: Lapses,
    /// Whether an alert may be that of a page by hand.
    has_had_pages: bool,
    scratch: Scratch,
}

/// Buffers that are reused from call to call.
#[derive(Debug, Default)]
struct Scratch {
    routes: Vec<RouteId>,
    known: Vec<Option<AlertId>>,
    muting: pipeline::Scratch,
}

impl State {
    /// Creates a state without alerts or silences. `seed` determines the IDs of new silences.
    pub fn new(now: Now, settings: &Settings, config: Arc<Config>, seed: Seed) -> Self {
        let limit = |value| usize::try_from(value).unwrap_or(usize::MAX);
        let limits = silence::Limits {
            count_max: limit(settings.silences_max),
            bytes_max: limit(settings.silence_size_max),
        };
        Self {
            alerts: Store::new(limit(settings.alerts_per_alertname_limit)),
            route_lists: RouteLists::default(),
            groups: Groups::new(now.instant + settings.dispatch_start_delay),
            silences: Silences::new(settings.data_retention, limits, settings.label_mode()),
            silence_ids: Rng::new(seed, Stream::Silence),
            inhibitor: Inhibitor::new(config.inhibit_rules.clone()),
            downtime: Downtime::new(now, settings.dispatch_warm_up),
            single_posts: SinglePosts::default(),
            old_ends: OldEnds::default(),
            lapses: Lapses::default(),
            has_had_pages: false,
            scratch: Scratch::default(),
            config,
        }
    }

    /// Continues from a view. `groups` is an empty table that carries the start delay.
    pub fn continue_from(&mut self, view: &View, groups: Groups) {
        self.alerts = Store::from_snapshot(&view.alerts);
        self.has_had_pages = true;
        self.groups = groups.filled(&view.groups, view.at.instant);
        self.downtime.continue_warm_up(view.at, view.warm_up_ends);
        self.silences.set_table(view.silences.clone());
        self.inhibitor = Inhibitor::from_index(view.inhibitor.clone());
        for id in view.routed..self.alerts.end() {
            self.reroute_alert(AlertId(id));
        }
    }

    /// Returns the active configuration.
    pub const fn config(&self) -> &Arc<Config> {
        &self.config
    }

    /// Returns the stored alerts, including resolved ones that have not been swept yet.
    pub const fn alerts(&self) -> &Store {
        &self.alerts
    }

    /// Returns the aggregation groups, with their flush timers.
    pub const fn groups(&self) -> &Groups {
        &self.groups
    }

    /// Returns the silences, including expired ones that have not been swept yet.
    pub const fn silences(&self) -> &Silences {
        &self.silences
    }

    /// Returns the inhibition rules, with the index of their source alerts.
    pub const fn inhibitor(&self) -> &Inhibitor {
        &self.inhibitor
    }

    /// Returns the tracker of this process's start, pauses and warm-up.
    pub const fn downtime(&self) -> &Downtime {
        &self.downtime
    }

    /// Lends the state to a component for one call.
    #[inline]
    pub fn lend(&mut self, now: Now) -> StateRef<'_> {
        StateRef {
            now,
            config: &self.config,
            alerts: &mut self.alerts,
            groups: &mut self.groups,
            silences: &self.silences,
            inhibitor: &self.inhibitor,
            downtime: &self.downtime,
            lapses: &self.lapses,
            scratch: &mut self.scratch.muting,
        }
    }

    /// Finds the stored alerts of a batch. [`recycle`](Self::recycle) takes the buffer back.
    pub fn find_posted(&mut self, batch: &AlertBatch) -> Vec<Option<AlertId>> {
        let mut known = core::mem::take(&mut self.scratch.known);
        self.alerts.find_all(batch, &mut known);
        known
    }

    /// Takes back the buffer from [`find_posted`](Self::find_posted), for the next batch.
    pub fn recycle(&mut self, known: Vec<Option<AlertId>>) {
        self.scratch.known = known;
    }

    /// Removes the resolved alerts at these indexes that are in no group and not otherwise used.
    pub fn sweep_alerts(
        &mut self,
        now: Timestamp,
        indexes: Range<u32>,
        is_used: impl Fn(&Entry) -> bool,
    ) {
        let is_used = |entry: &Entry| {
            matches!(entry.watch, Watch::SinglePost | Watch::Lingering | Watch::AwaitsRepeat)
                || is_used(entry)
        };
        self.alerts.sweep_unused(now, indexes, is_used, |id, entry| {
            self.inhibitor.on_removed(id, &entry.alert.labels);
            if entry.watch == Watch::OldEnds {
                self.old_ends.remove(id);
            }
            self.lapses.remove(id);
        });
    }

    /// Creates or updates a silence.
    pub fn set_silence(&mut self, now: Timestamp, draft: Draft) -> Result<silence::Set, SetError> {
        self.silences.set(now, draft, || self.silence_ids.next_uuid())
    }

    /// Returns a new UUID, from the same sequence as those of silences.
    pub fn next_id(&mut self) -> Arc<str> {
        self.silence_ids.next_uuid().to_string().into()
    }

    /// Expires a silence. Returns whether it changed.
    pub fn expire_silence(
        &mut self,
        now: Timestamp,
        id: &silence::Id,
    ) -> Result<bool, silence::NotFound> {
        self.silences.expire(now, &id.0)
    }

    /// Marks a silence that has ended by itself as explicitly expired, for the peers whose clocks
    /// have not reached its end. Returns whether the silence changed.
    pub fn confirm_silence_end(&mut self, now: Timestamp, id: &silence::Id) -> bool {
        self.silences.confirm_end(now, &id.0)
    }

    /// Starts the silences that arrived before the other half of their edit, which was just merged
    /// and has the update time `of`. Returns their IDs.
    pub fn start_successors(&mut self, now: Timestamp, of: Timestamp) -> Vec<silence::Id> {
        self.silences.start_successors(now, of)
    }

    /// Removes a silence at once, regardless of the retention, given a version that has `ended`.
    pub fn remove_silence(&mut self, now: Timestamp, ended: Silence) {
        self.silences.remove(now, ended);
    }

    /// As [`merge_silence`](Self::merge_silence), but an expiry or an edit from a peer with a
    /// faster clock applies at once.
    pub fn merge_peer_silence(&mut self, now: Timestamp, silence: Silence) -> bool {
        self.silences.merge_from_peer(now, silence)
    }

    /// Takes a silence that has reached its end out of the index.
    pub fn on_silence_ended(&mut self, now: Timestamp, id: &silence::Id) {
        self.silences.on_ended(now, id);
    }

    /// Stores a version of a silence if it wins over the stored one. Returns whether it did.
    pub fn merge_silence(&mut self, now: Timestamp, silence: Silence) -> bool {
        self.silences.merge(now, silence)
    }

    /// Loads the silences of the last run.
    pub fn restore_silences(&mut self, now: Timestamp, saved: Vec<Silence>) {
        self.silences.restore(saved, now);
    }

    /// Removes the silences in these slots that are past their retention. Returns their number.
    pub fn sweep_silences(&mut self, now: Timestamp, slots: Range<u32>) -> usize {
        self.silences.sweep_some(now, slots)
    }
}

/// The engine's state, borrowed for one call.
pub struct StateRef<'a> {
    /// The time of the call, by the wall clock and the monotonic clock.
    pub now: Now,
    /// The active configuration.
    pub config: &'a Config,
    /// The stored alerts, including resolved ones that have not been swept yet.
    pub alerts: &'a mut Store,
    /// The aggregation groups, with their flush timers.
    pub groups: &'a mut Groups,
    pub(super) silences: &'a Silences,
    pub(super) inhibitor: &'a Inhibitor,
    /// The tracker of this process's start, pauses and warm-up.
    pub downtime: &'a Downtime,
    lapses: &'a Lapses,
    pub(super) scratch: &'a mut pipeline::Scratch,
}

impl StateRef<'_> {
    /// Returns the groups with any of some alerts, each with those alerts. `hashes` are ascending.
    pub(super) fn groups_with(
        &self,
        hashes: &[u64],
    ) -> impl Iterator<Item = (&Group, Vec<&Entry>)> {
        self.groups.iter().filter_map(move |(_, group)| {
            let members = group.members.iter().map(|id| self.alert(*id));
            let own = Vec::from_iter(members.filter(|entry| has(hashes, entry.nflog_hash)));
            (!own.is_empty()).then_some((group, own))
        })
    }

    /// Runs alerts, ascending, through the muting stages. Time intervals are evaluated at `tick`.
    /// The alerts in `closing` pass even if they are muted.
    #[inline]
    pub(super) fn mute<'r>(
        &mut self,
        route: &'r Route,
        tick: Timestamp,
        alerts: Vec<AlertId>,
        closing: Vec<AlertId>,
    ) -> Flush<'r> {
        let mut flush = Flush::new(route, tick, self.now.wall, alerts, closing);
        let mut scratch = core::mem::take(self.scratch);
        self.run_stages(&mut flush, &mut scratch);
        *self.scratch = scratch;
        flush
    }

    /// Returns whether an alert is muted now on all of its routes.
    #[cold]
    pub(super) fn is_muted_everywhere(&self, id: AlertId) -> bool {
        let now = self.now.wall;
        self.alert(id).routes.iter().all(|route| {
            let route = self.config.tree.route(*route);
            let mut flush = Flush::new(route, now, now, Vec::from([id]), Vec::new());
            self.run_stages(&mut flush, &mut pipeline::Scratch::default());
            flush.alerts.is_empty()
        })
    }

    #[inline]
    fn run_stages(&self, flush: &mut Flush<'_>, scratch: &mut pipeline::Scratch) {
        let inhibitor = self.inhibitor.index();
        let silences = self.silences.table();
        let sources = Sources {
            config: self.config,
            alerts: self.alerts,
            inhibitor: &inhibitor,
            silences: &silences,
            warm_up_ends: self.downtime.inhibits_until(self.now),
        };
        pipeline::run(flush, sources, scratch);
    }

    /// Stores which alerts are muted, for readers and for the extra flush after a mute has ended.
    #[inline]
    pub(super) fn store_marks(&mut self, flush: &Flush<'_>) {
        for &(id, mark) in &flush.marks {
            // An alert that was muted for as long as it is known to have fired keeps that mark.
            let stays = |entry: &Entry| {
                entry.mark == Mark::Suppressed
                    && (entry.alert.is_resolved(self.now.wall)
                        || matches!(self.hold(entry), Some(Hold::Muted | Hold::Stale)))
            };
            // Writing only what changed keeps readers' snapshots shared.
            if self.alerts.get(id).is_some_and(|entry| entry.mark != mark && !stays(entry)) {
                let entry = self.alerts.get_mut(id).expect("just seen");
                entry.mark = mark;
                // Nothing is due for a restored alert that is muted, so `hold` may keep it back
                // once it is stale. A mute from before the stop holds for longer, and is kept.
                if entry.restored.is_unconfirmed
                    && mark == Mark::Suppressed
                    && !entry.restored.at_stop.was_muted()
                {
                    entry.restored.at_stop = AtStop::MutedLater;
                }
            }
        }
        // A time interval leaves no mark, but mutes an alert if all its routes are muted. Only an
        // undelivered alert needs that noted, since `hold` already covers a delivered one.
        for &id in &flush.outside_hours {
            let Entry { restored, routes, .. } = self.alert(id);
            if restored.is_unconfirmed
                && restored.at_stop == AtStop::Undelivered
                && routes.iter().all(|route| {
                    !self.config.muted_by(self.config.tree.route(*route), flush.tick).is_empty()
                })
            {
                self.alerts.get_mut(id).expect("just seen").restored.at_stop = AtStop::MutedLater;
            }
        }
    }

    /// Returns a group's alerts, ascending; none if it is gone.
    pub fn members(&self, group: GroupId) -> &[AlertId] {
        self.groups.get(group).map_or(&[], |group| &group.members)
    }

    /// Returns an alert that a group holds.
    pub fn alert(&self, id: AlertId) -> &Entry {
        self.alerts.get(id).expect("members are stored")
    }

    /// Finds the stored alert of which a notification has a copy. It compares hashes and not
    /// labels, because a digest adds a label to its copies.
    pub(super) fn find(&self, copy: &NotificationAlert) -> Option<AlertId> {
        self.alerts.find_hashed(copy.fingerprint, copy.hash)
    }

    /// Copies alerts for a notification.
    pub(super) fn copy(&self, alerts: &[AlertId]) -> Arc<[NotificationAlert]> {
        let copy = |&id: &AlertId| {
            let entry = self.alert(id);
            NotificationAlert::new(
                entry.alert.clone(),
                entry.fingerprint,
                entry.nflog_hash,
                self.now.wall,
            )
        };
        alerts.iter().map(copy).collect()
    }
}
