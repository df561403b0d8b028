//! Alerts that changed since they were last written to the journal.
//!
//! Only their ids are kept: what is written is the state they have then, so that many posts of one
//! alert cost one record, and noting one more costs no allocation.

use alloc::{collections::VecDeque, vec::Vec};

use crate::{alert::Change, id::AlertId};

/// The alerts to write.
#[derive(Clone, Debug, Default)]
pub(super) struct Changes {
    /// By id.
    states: Vec<State>,
    /// Those to be written whole.
    whole: Vec<AlertId>,
    /// Those of which a compact record will do, unless they also came to be in `whole`.
    compact: Vec<AlertId>,
    /// Those that appends under way hold whole, each with the number of its append, ascending.
    under_way: VecDeque<(u64, AlertId)>,
}

#[derive(Clone, Copy, Debug)]
struct State {
    /// The most that has changed since the alert was last put into an append.
    level: Change,
    /// How many appends under way hold it whole: two at most.
    appends: u8,
}

impl Changes {
    /// Notes that an alert changed. Returns whether that asks for more than was noted before.
    pub(super) fn note(&mut self, id: AlertId, change: Change) -> bool {
        let index = id.0 as usize;
        if self.states.len() <= index {
            self.states.resize(index + 1, State { level: Change::Nothing, appends: 0 });
        }
        let level = &mut self.states[index].level;
        if *level >= change {
            return false;
        }
        *level = change;
        match change {
            Change::Nothing => {}
            Change::End => self.compact.push(id),
            Change::Life => self.whole.push(id),
        }
        true
    }

    /// Takes the alerts to be written whole, for the append of a number.
    pub(super) fn take_whole(&mut self, append: u64, mut write: impl FnMut(AlertId)) {
        for id in self.whole.drain(..) {
            let state = &mut self.states[id.0 as usize];
            state.level = Change::Nothing;
            state.appends += 1;
            self.under_way.push_back((append, id));
            write(id);
        }
    }

    /// Takes the alerts of which a compact record will do. Call [`take_whole`](Self::take_whole)
    /// before: an alert is written once.
    pub(super) fn take_compact(&mut self, mut write: impl FnMut(AlertId)) {
        for id in self.compact.drain(..) {
            let level = &mut self.states[id.0 as usize].level;
            if core::mem::replace(level, Change::Nothing) == Change::End {
                write(id);
            }
        }
    }

    /// Notes that the appends up to a number are written.
    pub(super) fn on_written(&mut self, append: u64) {
        while let Some((_, id)) = self.under_way.pop_front_if(|(number, _)| *number <= append) {
            self.states[id.0 as usize].appends -= 1;
        }
    }

    /// Tells whether the end of the process would lose more of an alert than a repetition.
    pub(super) fn is_unwritten(&self, id: AlertId) -> bool {
        let state = self.states.get(id.0 as usize);
        state.is_some_and(|state| state.level == Change::Life || state.appends > 0)
    }

    /// Forgets all changes.
    pub(super) fn clear(&mut self) {
        *self = Self::default();
    }

    /// Tells whether there are alerts to be written whole.
    pub(super) fn has_whole(&self) -> bool {
        !self.whole.is_empty()
    }

    /// Returns of how many alerts a compact record is to be written at most.
    pub(super) fn compact_len(&self) -> usize {
        self.compact.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_alert_is_written_once_and_whole_where_that_was_asked_for() {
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
