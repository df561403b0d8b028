//! Decides which previous checkpoint is kept as the spare, and when it is removed.

use alloc::{string::String, vec::Vec};
use core::ops::Range;

use campana_base::{event::Event, time::Timestamp};
use campana_config::settings::Settings;
use campana_storage::persist::{Saved, Spare};

use crate::engine::{Output, effects::Effects};

/// The spare on the disk, and the one that the checkpoint in progress leaves.
#[derive(Debug)]
pub(in crate::engine) struct Spares {
    is_enabled: bool,
    has_journal: bool,
    current: Option<Spare>,
    next: Option<Spare>,
    /// If changes since the last checkpoint have bypassed the journal, the time before the first.
    complete_until: Option<Timestamp>,
    /// The same for the changes since the checkpoint in progress began.
    next_complete_until: Option<Timestamp>,
}

impl Spares {
    pub(super) const fn new(settings: &Settings, saved: &Saved) -> Self {
        Self {
            is_enabled: false,
            has_journal: settings.storage_journal,
            current: saved.spare,
            next: None,
            complete_until: None,
            next_complete_until: None,
        }
    }

    /// Keeps a spare from now on. Call it at the start.
    pub(in crate::engine) fn enable(&mut self, now: Timestamp) {
        self.is_enabled = true;
        if !self.has_journal {
            self.on_journal_bypassed(now);
        }
    }

    /// Returns whether the next checkpoint must leave a spare even if the journal has no change.
    /// Otherwise the current one also leads to that checkpoint, and a quiet server keeps it.
    pub(super) const fn needs_new(&self) -> bool {
        self.is_enabled && (self.current.is_none() || self.complete_until.is_some())
    }

    pub(in crate::engine) fn on_journal_bypassed(&mut self, now: Timestamp) {
        self.complete_until.get_or_insert(now);
        self.next_complete_until.get_or_insert(now);
    }

    pub(super) fn on_checkpoint_begun(&mut self, now: Timestamp) {
        self.next_complete_until = (!self.has_journal).then_some(now);
    }

    /// Returns the spare that the checkpoint of these journal files leaves, if it `has_room`.
    pub(super) fn plan(&mut self, covered: Range<u64>, has_room: bool) -> Option<Spare> {
        let complete_until = self.complete_until;
        let spare = Spare { first: covered.start, end: covered.end, complete_until };
        self.next = (self.is_enabled && has_room && !covered.is_empty()).then_some(spare);
        self.next
    }

    /// Returns the files to remove after a checkpoint, given the journal files that it covers.
    pub(super) fn on_checkpoint_ended(&mut self, ok: bool, covered: Vec<String>) -> Vec<String> {
        let next = self.next.take();
        if !ok {
            return Vec::from_iter(next.map(Spare::file));
        }
        self.complete_until = self.next_complete_until;
        if covered.is_empty() {
            return Vec::new();
        }
        let former = core::mem::replace(&mut self.current, next);
        let unneeded = if next.is_some() { Vec::new() } else { covered };
        former.into_iter().flat_map(Spare::files).chain(unneeded).collect()
    }

    /// Removes the spare to make room. Returns whether there was one.
    pub(in crate::engine) fn remove(&mut self, fx: &mut Effects) -> bool {
        let Some(spare) = self.current.take() else { return false };
        fx.log(Event::SpareDeleted { file: spare.file() });
        fx.extend(spare.files().map(Output::Remove));
        true
    }
}
