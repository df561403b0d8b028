//! The people whom a new configuration lacks, and whose rotations have ended.
//!
//! Their removal changes no future page. A replay of the past would give their turns to others, so
//! a comparison removes them from the recorded configurations too.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};
use core::ops::Range;

use campana_base::time::Timestamp;
use campana_config::Config;
use campana_model::on_call::Schedules;
use campana_snapshot::past_rosters::visit_rosters;
use campana_storage::history::RecordedHistory;

/// The people who have left, and the configuration that lacks them.
#[derive(Debug)]
pub(super) struct Leavers {
    pub(super) names: BTreeSet<Arc<str>>,
    candidate: Arc<Config>,
}

impl Leavers {
    /// Finds the people of a recorded period who have no rotation or override left `now`, either in
    /// the candidate or in the last recorded configuration that names them. Somebody whose
    /// schedule has no rotation left either has not handed over, and so is no leaver.
    pub(super) fn find(
        history: &RecordedHistory,
        period: Range<Timestamp>,
        candidate: &Arc<Config>,
        now: Timestamp,
    ) -> Option<Self> {
        let new = &candidate.extensions().schedules;
        if new.is_empty() {
            return None;
        }
        // For each removed person, the end of the last part that names them, and its result.
        let mut removed = BTreeMap::<Arc<str>, (Timestamp, bool)>::new();
        visit_rosters(&[history], period, None, |part, recorded, overrides| {
            let old = &recorded.extensions().schedules;
            let named = old.people.keys().chain(old.iter().flat_map(|own| own.members()));
            for name in named.filter(|name| new.person(name).is_none()) {
                let mut overrides = overrides.into_iter().flat_map(|all| all.iter());
                let has_left = !overrides.any(|own| own.person == *name && now < own.ends_at)
                    && !has_rotation(old, name, now)
                    && has_successors(old, new, name, now);
                let last = removed.entry(name.clone()).or_insert((part.end, has_left));
                *last = (*last).max((part.end, has_left));
            }
        });
        removed.retain(|name, (_, has_left)| *has_left && !has_rotation(new, name, now));
        let names = BTreeSet::from_iter(removed.into_keys());
        (!names.is_empty()).then(|| Self { names, candidate: candidate.clone() })
    }

    /// Removes the people from a recorded configuration, together with those of their rotations
    /// that the candidate lacks.
    pub(super) fn remove_from(&self, config: &mut Config) {
        let (old, new) = (config.schedules_mut(), &self.candidate.extensions().schedules);
        for (name, schedule) in &mut old.schedules {
            let kept = new.get(name).map_or(&[][..], |schedule| &schedule.rotations);
            schedule.rotations.retain(|rotation| {
                rotation.people.iter().all(|person| !self.names.contains(person))
                    || kept.iter().any(|other| other.handoff(0) == rotation.handoff(0))
            });
        }
        old.remove_people(&self.names);
    }
}

/// Returns whether a rotation that has not ended `now` names a person.
fn has_rotation(schedules: &Schedules, person: &Arc<str>, now: Timestamp) -> bool {
    schedules.iter().any(|schedule| {
        schedule.rotations.iter().enumerate().any(|(index, rotation)| {
            rotation.people.contains(person)
                && schedule.end_of_rotation(index).is_none_or(|end| now < end)
        })
    })
}

/// Returns whether each of a person's `old` schedules has a `new` rotation that applies `now`,
/// unless the schedule is gone.
fn has_successors(old: &Schedules, new: &Schedules, person: &Arc<str>, now: Timestamp) -> bool {
    let own = old.schedules.iter().filter(|(_, own)| own.members().contains(person));
    own.filter_map(|(name, _)| new.get(name)).all(|schedule| {
        schedule.rotations.iter().enumerate().any(|(index, rotation)| {
            rotation.handoff(0) <= now
                && schedule.end_of_rotation(index).is_none_or(|end| now < end)
        })
    })
}
