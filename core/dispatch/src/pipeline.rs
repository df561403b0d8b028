//! The muting stages that a flush goes through before any notification is sent.
//!
//! The order is Alertmanager's: inhibition, active time, mute time, silence. The alerts of
//! heartbeats then have a grace period. Waiting for the cluster, deduplication,
//! retries and the notification log follow per integration, in [`crate::delivery`] and
//! [`crate::notifier`]. Each stage returns a decision with its reason. The remaining stages are
//! skipped once no alert is left.

mod heartbeat_grace;

use alloc::{sync::Arc, vec::Vec};

use campana_base::{id::AlertId, time::Timestamp};
use campana_config::Config;
use campana_model::{
    alert::{Entry, Mark, Store},
    inhibit,
    route::Route,
    silence,
};
use campana_snapshot::metrics::Suppressed;

/// A flush on its way through the stages.
#[derive(Debug)]
pub struct Flush<'a> {
    /// The route of the flushed group.
    pub route: &'a Route,
    /// The wall clock time at which the tick was due. Time intervals are evaluated at this time.
    pub(super) tick: Timestamp,
    /// The current wall clock time. Silences and alerts are evaluated at this time.
    pub(super) now: Timestamp,
    /// The alerts, ascending, that are sent as resolved even while they are muted.
    pub(super) closing: Vec<AlertId>,
    /// The alerts that no stage has muted so far.
    pub alerts: Vec<AlertId>,
    /// The resulting state of each alert that was muted or passed.
    pub marks: Vec<(AlertId, Mark)>,
    /// The intervals that mute the group; `None` until a stage has checked them.
    pub muted_by: Option<Vec<Arc<str>>>,
    /// How many alerts each reason muted.
    pub muted: Vec<(Suppressed, usize)>,
    /// The alerts that the intervals mute.
    pub outside_hours: Vec<AlertId>,
    /// When the first of the grace periods ends that mute alerts of heartbeats.
    pub(super) grace_ends: Option<Timestamp>,
}

impl<'a> Flush<'a> {
    pub(super) const fn new(
        route: &'a Route,
        tick: Timestamp,
        now: Timestamp,
        alerts: Vec<AlertId>,
        closing: Vec<AlertId>,
    ) -> Self {
        Self {
            route,
            tick,
            now,
            closing,
            alerts,
            marks: Vec::new(),
            muted_by: None,
            muted: Vec::new(),
            outside_hours: Vec::new(),
            grace_ends: None,
        }
    }

    /// Mutes some of the alerts, which are ascending.
    fn suppress(&mut self, reason: Suppressed, muted: Vec<AlertId>) {
        self.muted.push((reason, muted.len()));
        self.alerts.retain(|id| muted.binary_search(id).is_err());
        self.marks.extend(muted.into_iter().map(|id| (id, Mark::Suppressed)));
    }
}

/// The state that the stages read.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sources<'a> {
    pub(super) config: &'a Config,
    pub(super) alerts: &'a Store,
    pub(super) inhibitor: &'a inhibit::Index,
    pub(super) silences: &'a silence::Table,
    /// The end of the warm-up for restored alerts.
    pub(super) warm_up_ends: Timestamp,
}

/// Buffers that are reused from flush to flush.
#[derive(Debug, Default)]
pub(super) struct Scratch {
    pub(super) silences: silence::Scratch,
    pub(super) inhibit: inhibit::Scratch,
}

/// The decision of a muting stage about a flush.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// Nothing is muted.
    Pass,
    /// These alerts, ascending, are muted.
    Mute(Suppressed, Vec<AlertId>),
    /// The whole group is muted, by these intervals.
    MuteGroup(Suppressed, Vec<Arc<str>>),
    /// The group is in none of its mute intervals; clears the result of an earlier flush.
    Unmute,
}

/// One stage: its name in explanations, and its rule.
#[derive(Clone, Copy)]
pub struct Stage {
    /// The stage's name.
    pub name: &'static str,
    decide: fn(&Flush<'_>, Sources<'_>, &mut Scratch) -> Decision,
}

/// The stages, in their order.
pub(super) const STAGES: [Stage; 4] = [
    Stage { name: "inhibit", decide: inhibit },
    Stage { name: "active time", decide: active_time },
    Stage { name: "mute time", decide: mute_time },
    Stage { name: "silence", decide: silence },
];

/// Runs the stages.
pub(super) fn run(flush: &mut Flush<'_>, sources: Sources<'_>, scratch: &mut Scratch) {
    for stage in &STAGES {
        if flush.alerts.is_empty() {
            return;
        }
        match (stage.decide)(flush, sources, scratch) {
            Decision::Pass => {}
            Decision::Unmute => flush.muted_by = Some(Vec::new()),
            Decision::Mute(reason, muted) => flush.suppress(reason, muted),
            Decision::MuteGroup(reason, names) => {
                flush.muted.push((reason, flush.alerts.len()));
                flush.outside_hours = core::mem::take(&mut flush.alerts);
                // As in Alertmanager, a time interval does not make an alert suppressed.
                let is_new = |id: &AlertId| entry_of(sources.alerts, *id).mark == Mark::Unprocessed;
                let new = flush.outside_hours.iter().copied().filter(is_new);
                flush.marks.extend(new.map(|id| (id, Mark::Active)));
                flush.muted_by = Some(names);
            }
        }
    }
    heartbeat_grace::apply(flush, sources, scratch);
    flush.marks.extend(flush.alerts.iter().map(|&id| (id, Mark::Active)));
}

fn inhibit(flush: &Flush<'_>, sources: Sources<'_>, scratch: &mut Scratch) -> Decision {
    if sources.inhibitor.rules().is_empty() {
        return Decision::Pass;
    }
    let is_live = |id: AlertId| {
        sources
            .alerts
            .get(id)
            .is_some_and(|entry| entry.can_inhibit(flush.now, sources.warm_up_ends))
    };
    let mut query = sources.inhibitor.query(is_live, &mut scratch.inhibit);
    mute(flush, Suppressed::Inhibition, |id| {
        query.inhibited_by(&entry_of(sources.alerts, id).alert.labels).is_some()
    })
}

fn active_time(flush: &Flush<'_>, sources: Sources<'_>, _: &mut Scratch) -> Decision {
    let names = &flush.route.active_time_intervals;
    if names.is_empty() || !sources.config.intervals.holding(names, flush.tick).is_empty() {
        return Decision::Pass;
    }
    Decision::MuteGroup(Suppressed::ActiveTimeInterval, names.clone())
}

fn mute_time(flush: &Flush<'_>, sources: Sources<'_>, _: &mut Scratch) -> Decision {
    let holding = sources.config.intervals.holding(&flush.route.mute_time_intervals, flush.tick);
    if holding.is_empty() {
        return Decision::Unmute;
    }
    Decision::MuteGroup(Suppressed::MuteTimeInterval, holding)
}

/// Mutes the alerts of silences and of maintenance windows.
fn silence(flush: &Flush<'_>, sources: Sources<'_>, scratch: &mut Scratch) -> Decision {
    if sources.silences.is_empty() && sources.config.extensions().maintenance_windows.is_empty() {
        return Decision::Pass;
    }
    mute(flush, Suppressed::Silence, |id| {
        let entry = entry_of(sources.alerts, id);
        sources.silences.silences_alert(entry, flush.now, &mut scratch.silences)
            || sources.config.is_in_maintenance(&entry.alert.labels, flush.now)
    })
}

fn mute(
    flush: &Flush<'_>,
    reason: Suppressed,
    mut is_muted: impl FnMut(AlertId) -> bool,
) -> Decision {
    let can_be_muted = |id: &AlertId| flush.closing.binary_search(id).is_err();
    let candidates = flush.alerts.iter().copied().filter(can_be_muted);
    let muted: Vec<AlertId> = candidates.filter(|&id| is_muted(id)).collect();
    if muted.is_empty() { Decision::Pass } else { Decision::Mute(reason, muted) }
}

fn entry_of(alerts: &Store, id: AlertId) -> &Entry {
    alerts.get(id).expect("members of groups are in the store")
}
