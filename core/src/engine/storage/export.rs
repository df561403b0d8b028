//! Keeps Alertmanager's files ready for a rollback. A file that another process has written is
//! merged before it is replaced.

use alloc::{boxed::Box, vec::Vec};
use core::time::Duration;

use campana_base::time::{Deadline, Instant, Reason, Timestamp, earliest};
use campana_storage::persist::{self, NFLOG, News, OVERLAP_MAX, SILENCES};

use crate::engine::{Records, checkpoint::Checkpoint};

/// How long a change of silences waits for further ones. Each update writes the whole file, and
/// this leaves it as long again to stay within 10 s.
const SILENCES_DELAY: Duration = Duration::from_secs(5);

/// How long after a failed update of `nflog` the next one follows. It encodes the whole log.
const LOG_RETRY_DELAY: Duration = Duration::from_secs(60);

/// Maximum merges in a row during a shutdown, which another process could otherwise delay forever.
/// At the limit the files stay that process's, and the next start merges them.
const LAST_MERGES_MAX: u8 = 3;

/// The state from which the runtime updates Alertmanager's files, if the data directory has them.
#[derive(Debug)]
pub struct Export {
    state: Checkpoint,
    has_log: bool,
}

impl Export {
    /// Returns the time of the state, and how long expired silences are kept.
    pub const fn times(&self) -> (Timestamp, Duration) {
        (self.state.now.wall, self.state.retention)
    }

    /// Returns the names and contents of the files to update.
    pub fn encode(self) -> Vec<(&'static str, Vec<u8>)> {
        let Self { mut state, has_log } = self;
        let retention = state.retention;
        if !has_log {
            let silences = state.image.silences.iter().map(|silence| &**silence);
            return [(SILENCES, persist::export_silences(silences, retention))].into();
        }
        // These are most of the state, and Alertmanager has no file for them.
        (state.image.alerts, state.groups) = Default::default();
        let saved = persist::decode(&state.encode()).expect("it has just been encoded");
        persist::export(&saved, retention).map(|(_, name, _, bytes)| (name, bytes)).into()
    }
}

/// Decides when the files are updated. At most one update is in progress.
#[derive(Debug, Default)]
pub(in crate::engine) struct Exporter {
    stage: Stage,
    due: Option<Instant>,
    /// Whether the next update includes the notification log.
    is_log_due: bool,
    /// How many more merges a shutdown waits for; `None` before it.
    last_merges: Option<u8>,
    /// When an update of both files is due: [`OVERLAP_MAX`] after the start, or as a retry.
    both_due: Option<Instant>,
}

#[derive(Debug, Default)]
enum Stage {
    /// The runtime has no such files, or the last update is done.
    #[default]
    Off,
    Idle,
    Writing,
    /// These records of another process remain to be merged, since this time.
    Merging(Box<Records>, Instant),
}

impl Exporter {
    pub(in crate::engine) fn enable(&mut self, now: Instant) {
        (self.stage, self.both_due) = (Stage::Idle, Some(now + OVERLAP_MAX));
    }

    pub(super) fn on_silence_changed(&mut self, now: Instant) {
        if self.last_merges.is_none() {
            self.due.get_or_insert(now + SILENCES_DELAY);
        }
    }

    pub(super) const fn on_checkpoint_ended(&mut self, now: Instant) {
        self.hasten(now);
    }

    /// Makes an update of both files due at once.
    const fn hasten(&mut self, now: Instant) {
        (self.due, self.is_log_due) = (Some(now), true);
    }

    /// Returns whether an update can begin, and is due.
    pub(in crate::engine) fn is_due(&self, now: Instant) -> bool {
        matches!(self.stage, Stage::Idle) && self.next_at().is_some_and(|at| at <= now)
    }

    fn next_at(&self) -> Option<Instant> {
        earliest(self.due, self.both_due)
    }

    pub(in crate::engine) fn begin(&mut self, state: Checkpoint) -> Export {
        (self.stage, self.due) = (Stage::Writing, None);
        self.is_log_due |= self.both_due.take_if(|at| *at <= state.now.instant).is_some();
        Export { state, has_log: core::mem::take(&mut self.is_log_due) }
    }

    /// Handles the result of an update, and returns whether one was in progress. The runtime has
    /// not replaced a file with `news`.
    pub(in crate::engine) fn on_exported(&mut self, now: Instant, news: News) -> bool {
        if !matches!(self.stage, Stage::Writing) {
            return false;
        }
        self.stage = Stage::Idle;
        if news.failed.contains(&SILENCES) {
            self.on_silence_changed(now);
        }
        if news.failed.contains(&NFLOG) {
            self.both_due.get_or_insert(now + LOG_RETRY_DELAY);
        }
        if !news.is_empty() {
            let (silences, nflog) = (news.silences.into(), news.nflog.into());
            self.continue_merge(now, Records { silences, nflog, ..Records::default() });
            self.last_merges = self.last_merges.map(|left| left.saturating_sub(1));
            if self.last_merges != Some(0) {
                self.hasten(now);
            }
        }
        true
    }

    /// Takes the records that remain to be merged.
    pub(in crate::engine) fn take_records(&mut self) -> Option<Records> {
        match core::mem::replace(&mut self.stage, Stage::Idle) {
            Stage::Merging(records, _) => Some(*records),
            stage => {
                self.stage = stage;
                None
            }
        }
    }

    pub(in crate::engine) fn continue_merge(&mut self, now: Instant, records: Records) {
        self.stage = Stage::Merging(Box::new(records), now);
    }

    /// Begins or continues the update of a shutdown, and returns whether it is done. It precedes
    /// the last checkpoint, which then has what it merges.
    pub(in crate::engine) fn finish(&mut self, now: Instant) -> bool {
        if self.last_merges.is_none() {
            self.last_merges = Some(LAST_MERGES_MAX);
            self.hasten(now);
        }
        if matches!(self.stage, Stage::Idle) && self.due.is_none() {
            self.stage = Stage::Off;
        }
        matches!(self.stage, Stage::Off)
    }

    pub(super) fn deadline(&self) -> Option<Deadline> {
        match self.stage {
            Stage::Off | Stage::Writing => None,
            Stage::Idle => Some(Deadline { at: self.next_at()?, reason: Reason::Maintenance }),
            Stage::Merging(_, at) => Some(Deadline { at, reason: Reason::Backlog }),
        }
    }
}
