//! Alerts that changed since they were last written to the journal.
//!
//! Only their IDs are kept, and their state is read when it is written. So many posts of one alert
//! cost one record, and noting another change costs no allocation. If annotations changed, the
//! written ones are kept too, as the base of a delta.

use alloc::{
    collections::{BTreeMap, VecDeque},
    vec::Vec,
};

use campana_base::id::AlertId;
use campana_labels::Labels;
use campana_model::alert::Change;

/// The alerts to write.
#[derive(Clone, Debug, Default)]
pub(super) struct Changes {
    /// Indexed by alert ID.
    states: Vec<State>,
    /// The alerts that need a full record.
    whole: Vec<AlertId>,
    /// The alerts for which a compact record suffices, unless they are also in `whole`.
    compact: Vec<AlertId>,
    /// The alerts with a full record in an in-flight append, each with that append's number,
    /// ascending.
    in_flight: VecDeque<(u64, AlertId)>,
    /// The written annotations of the alerts that have other ones now. Their level is `End`.
    bases: BTreeMap<AlertId, Labels>,
}

#[derive(Clone, Copy, Debug)]
struct State {
    /// The largest change since the alert was last put into an append.
    level: Change,
    /// The number of in-flight appends that hold a full record of the alert: at most two.
    appends: u8,
}

impl Changes {
    /// Notes that an alert changed. Returns whether the change is larger than the one noted before.
    #[inline(always)]
    pub(super) fn note(&mut self, id: AlertId, change: Change) -> bool {
        let index = id.0 as usize;
        if self.states.len() <= index {
            self.states.resize(index + 1, State { level: Change::Nothing, appends: 0 });
        }
        let level = &mut self.states[index].level;
        if *level >= change {
            return false;
        }
        let had_compact = core::mem::replace(level, change) == Change::End;
        match change {
            Change::Nothing => {}
            Change::End => self.compact.push(id),
            Change::Life => self.whole.push(id),
        }
        if had_compact {
            self.forget_base(id);
        }
        true
    }

    #[cold]
    #[inline(never)]
    fn forget_base(&mut self, id: AlertId) {
        self.bases.remove(&id);
    }

    /// Notes the annotations that an alert had before the change that was just noted.
    pub(super) fn note_base(&mut self, id: AlertId, annotations: &Labels) {
        if self.states[id.0 as usize].level == Change::End {
            self.bases.entry(id).or_insert_with(|| annotations.clone());
        }
    }

    /// Takes the alerts whose annotations changed, each with the written ones.
    pub(super) fn take_bases(&mut self) -> BTreeMap<AlertId, Labels> {
        self.bases.keys().for_each(|id| self.states[id.0 as usize].level = Change::Nothing);
        core::mem::take(&mut self.bases)
    }

    /// Takes the alerts that need a full record, for append number `append`.
    pub(super) fn take_whole(&mut self, append: u64, mut write: impl FnMut(AlertId)) {
        for id in self.whole.drain(..) {
            let state = &mut self.states[id.0 as usize];
            state.level = Change::Nothing;
            state.appends += 1;
            self.in_flight.push_back((append, id));
            write(id);
        }
    }

    /// Takes the alerts for which a compact record suffices. Call [`take_whole`](Self::take_whole)
    /// and [`take_bases`](Self::take_bases) first, so that each alert is written once.
    pub(super) fn take_compact(&mut self, mut write: impl FnMut(AlertId)) {
        debug_assert!(self.bases.is_empty(), "a renewal alone would lose the new annotations");
        for id in self.compact.drain(..) {
            let level = &mut self.states[id.0 as usize].level;
            if core::mem::replace(level, Change::Nothing) == Change::End {
                write(id);
            }
        }
    }

    /// Notes that the appends up to a number are written.
    pub(super) fn on_written(&mut self, append: u64) {
        while let Some((_, id)) = self.in_flight.pop_front_if(|(number, _)| *number <= append) {
            self.states[id.0 as usize].appends -= 1;
        }
    }

    /// Returns whether a crash would lose more of an alert than a renewal.
    pub(super) fn is_unwritten(&self, id: AlertId) -> bool {
        let state = self.states.get(id.0 as usize);
        state.is_some_and(|state| state.level == Change::Life || state.appends > 0)
    }

    /// Forgets all changes.
    pub(super) fn clear(&mut self) {
        *self = Self::default();
    }

    /// Returns whether any alert needs a full record.
    pub(super) fn has_whole(&self) -> bool {
        !self.whole.is_empty()
    }

    /// Returns an upper bound on the number of compact records to write.
    pub(super) fn compact_len(&self) -> usize {
        self.compact.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_alert_is_written_once_and_in_full_if_needed() {
        let mut changes = Changes::default();
        assert!(changes.note(AlertId(3), Change::End));
        assert!(!changes.note(AlertId(3), Change::End));
        assert!(changes.note(AlertId(3), Change::Life));
        assert!(!changes.note(AlertId(3), Change::End));
        assert!(changes.note(AlertId(1), Change::End));
        assert!(!changes.note(AlertId(0), Change::Nothing));
        let mut whole = Vec::new();
        let mut compact = Vec::new();
        changes.take_whole(1, |id| whole.push(id.0));
        changes.take_compact(|id| compact.push(id.0));
        assert_eq!((whole, compact), (alloc::vec![3], alloc::vec![1]));
        assert_eq!((changes.has_whole(), changes.compact_len()), (false, 0));
        assert!(changes.note(AlertId(3), Change::End));
    }

    #[test]
    fn an_alert_is_unwritten_until_the_last_append_that_holds_it_is_written() {
        let mut changes = Changes::default();
        let unwritten = |changes: &Changes| [0, 1, 2].map(|id| changes.is_unwritten(AlertId(id)));
        changes.note(AlertId(0), Change::Life);
        changes.note(AlertId(1), Change::Life);
        changes.note(AlertId(2), Change::End);
        assert_eq!(unwritten(&changes), [true, true, false]);
        changes.take_whole(1, |_| {});
        changes.note(AlertId(1), Change::Life);
        changes.take_whole(2, |_| {});
        assert_eq!(unwritten(&changes), [true, true, false]);
        changes.on_written(1);
        assert_eq!(unwritten(&changes), [false, true, false]);
        changes.on_written(2);
        assert_eq!(unwritten(&changes), [false; 3]);
    }
}
