//! The mutes that history records: those that no silence explains. A reader could not derive them
//! after a reload.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};

use campana_base::{
    hash::xxh64_seeded,
    id::{AlertId, RouteId},
    map::Map,
};
use campana_dispatch::pipeline::Flush;
use campana_model::{
    alert::{Entry, Mark},
    inhibit,
};
use campana_snapshot::metrics::Suppressed;
use campana_storage::history::detail::MuteCause;
use campana_template::subject_of;

use crate::engine::observation::ObserverContext;

/// A way in which an alert can be muted. Several can hold at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Kind {
    Inhibition,
    Windows,
    /// The time intervals of one route.
    Intervals(RouteId),
}

/// The last recorded mute of each alert and kind, so that a flush records only what has changed.
///
/// It is not stored, and each history file starts with an empty one. That bounds its size, and
/// makes the next flush record a lasting mute in the new file.
#[derive(Debug, Default)]
pub(super) struct RecordedMutes {
    /// A hash of the cause, by the alert's hash and the kind.
    causes: Map<(u64, Kind), u64>,
}

impl RecordedMutes {
    /// Returns the causes that are new at a flush, each with the hashes of its alerts.
    pub(super) fn update(
        &mut self,
        cx: &ObserverContext<'_>,
        flush: &Flush<'_>,
    ) -> BTreeMap<MuteCause, Vec<u64>> {
        let mut new = BTreeMap::new();
        if flush.muted.is_empty() && self.causes.is_empty() {
            return new;
        }
        let entry_of = |id: &AlertId| cx.alerts.get(*id);
        let intervals = Kind::Intervals(flush.route.id);
        let suppressed = flush.marks.iter().filter(|(_, mark)| *mark == Mark::Suppressed);
        let suppressed = Vec::from_iter(suppressed.filter_map(|(id, _)| entry_of(id)));
        let outside_hours = Vec::from_iter(flush.outside_hours.iter().filter_map(entry_of));

        for entry in flush.alerts.iter().filter_map(entry_of) {
            for kind in [Kind::Inhibition, Kind::Windows, intervals] {
                self.lift(entry, kind);
            }
        }
        for entry in &suppressed {
            self.lift(entry, intervals);
        }
        for entry in &outside_hours {
            self.lift(entry, Kind::Inhibition);
        }
        self.add_inhibitions(cx, &suppressed, &mut new);
        self.add_windows(cx, &suppressed, &mut new);
        self.add_windows(cx, &outside_hours, &mut new);
        self.add_intervals(flush, &outside_hours, &mut new);
        new
    }

    /// Forgets the mutes of an alert that begins to fire. Its start time would not tell firings
    /// apart, because it moves with each post of a sender that gives only an end.
    pub(super) fn begin_firing(&mut self, entry: &Entry) {
        if self.causes.is_empty() {
            return;
        }
        self.lift(entry, Kind::Inhibition);
        self.lift(entry, Kind::Windows);
        for route in entry.routes.iter() {
            self.lift(entry, Kind::Intervals(*route));
        }
    }

    fn add_inhibitions(
        &mut self,
        cx: &ObserverContext<'_>,
        entries: &[&Entry],
        new: &mut BTreeMap<MuteCause, Vec<u64>>,
    ) {
        let index = cx.inhibitor.index();
        let mut scratch = inhibit::Scratch::default();
        let is_live =
            |id| cx.alerts.get(id).is_some_and(|source| !source.alert.is_resolved(cx.now.wall));
        let mut query = index.query(is_live, &mut scratch);
        // The subject of a source is computed once, although it may inhibit thousands of alerts.
        let mut by_source = BTreeMap::<u64, (&Entry, Vec<u64>)>::new();
        for entry in entries {
            let inhibition = query.inhibited_by(&entry.alert.labels);
            let Some(source) = inhibition.and_then(|found| cx.alerts.get(found.source)) else {
                self.lift(entry, Kind::Inhibition);
                continue;
            };
            if self.is_new(entry, Kind::Inhibition, source.fingerprint.0) {
                let (_, hashes) =
                    by_source.entry(source.fingerprint.0).or_insert((source, Vec::new()));
                hashes.push(entry.nflog_hash);
            }
        }
        for (fingerprint, (source, hashes)) in by_source {
            let subject = subject_of(&source.alert.labels);
            new.insert(MuteCause::Inhibition(fingerprint, subject), hashes);
        }
    }

    fn add_windows(
        &mut self,
        cx: &ObserverContext<'_>,
        entries: &[&Entry],
        new: &mut BTreeMap<MuteCause, Vec<u64>>,
    ) {
        for entry in entries {
            let windows = cx.config.muting_windows(&entry.alert.labels, cx.now.wall);
            let names = Vec::from_iter(windows.map(|window| window.name.clone()));
            if names.is_empty() {
                self.lift(entry, Kind::Windows);
            } else if self.is_new(entry, Kind::Windows, hash_of(&names)) {
                for name in names {
                    new.entry(MuteCause::Window(name)).or_default().push(entry.nflog_hash);
                }
            }
        }
    }

    fn add_intervals(
        &mut self,
        flush: &Flush<'_>,
        entries: &[&Entry],
        new: &mut BTreeMap<MuteCause, Vec<u64>>,
    ) {
        let names = flush.muted_by.as_deref().unwrap_or_default();
        let receiver = &flush.route.receiver;
        let is_outside =
            flush.muted.iter().any(|(reason, _)| *reason == Suppressed::ActiveTimeInterval);
        let cause = xxh64_seeded(receiver.as_bytes(), hash_of(names) ^ u64::from(is_outside));
        let kind = Kind::Intervals(flush.route.id);
        let changed = entries.iter().filter(|entry| self.is_new(entry, kind, cause));
        let hashes = Vec::from_iter(changed.map(|entry| entry.nflog_hash));
        if !hashes.is_empty() {
            let receiver = receiver.clone();
            let names = names.to_vec();
            new.insert(MuteCause::Intervals { receiver, names, is_outside }, hashes);
        }
    }

    /// Remembers the hash of a cause. Returns whether the cause has changed.
    fn is_new(&mut self, entry: &Entry, kind: Kind, cause: u64) -> bool {
        self.causes.insert((entry.nflog_hash, kind), cause) != Some(cause)
    }

    /// Forgets a mute, so that it is recorded if it returns.
    fn lift(&mut self, entry: &Entry, kind: Kind) {
        self.causes.remove(&(entry.nflog_hash, kind));
    }
}

fn hash_of(names: &[Arc<str>]) -> u64 {
    names.iter().fold(0, |hash, name| xxh64_seeded(name.as_bytes(), hash))
}
