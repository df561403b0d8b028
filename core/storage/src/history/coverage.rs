//! The periods of which history has no record, and why.

use alloc::{format, string::String, vec::Vec};
use core::time::Duration;

use campana_base::time::{Timestamp, rfc3339::utc_millis};

use super::format::Lifecycle;

/// A shorter pause of the process is not a gap, although a replay repeats it.
const PAUSE_MIN: Duration = Duration::from_secs(2);

/// A period of which history has no record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Gap {
    /// Its start.
    pub from: Timestamp,
    /// Its end.
    pub until: Timestamp,
    /// Why there is no record.
    pub cause: GapCause,
}

/// Why history has a gap.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GapCause {
    /// It is before the first record of a new server, or of a bundle.
    BeforeFirst,
    /// The server was shut down.
    Stopped,
    /// The server started without a recorded shutdown.
    Crashed,
    /// The process was frozen.
    Paused,
    /// Writing history failed.
    Unwritten,
    /// A file is damaged or missing.
    Damaged,
    /// It is after the last record.
    AfterLast,
    /// The records exist, but exceed the memory budget of a query on the server.
    NotLoaded,
    /// It is before the first record that is left, and earlier files were deleted.
    Deleted,
}

/// The period of one file.
#[derive(Clone, Debug)]
pub struct FileSpan {
    pub(super) number: Option<u64>,
    /// When the file began recording.
    pub began: Timestamp,
    /// The time up to which it is known to be complete.
    pub last: Timestamp,
    /// Set for the first file if the records before this time were not loaded.
    pub loaded_since: Option<Timestamp>,
    pub(super) life: Lifecycle,
    pub(super) is_after_gap: bool,
    pub(super) has_stopped: bool,
    pub(super) is_damaged: bool,
    pub(super) is_live: bool,
    /// The start and end of each period in which the process did not run although work was due.
    pub pauses: Vec<(Timestamp, Timestamp)>,
}

impl GapCause {
    /// Returns the value for JSON and CSV.
    pub const fn name(self) -> &'static str {
        match self {
            Self::BeforeFirst | Self::Deleted => "before-first",
            Self::Stopped => "stopped",
            Self::Crashed => "crashed",
            Self::Paused => "paused",
            Self::Unwritten => "unwritten",
            Self::Damaged => "damaged",
            Self::AfterLast => "after-last",
            Self::NotLoaded => "not-loaded",
        }
    }

    /// Returns a human-readable description of the cause.
    pub const fn describe(self) -> &'static str {
        match self {
            Self::BeforeFirst => "history begins after this period",
            Self::Deleted => "older records were deleted",
            Self::Stopped => "the server was stopped, or ran without history",
            Self::Crashed => "the server crashed or was killed",
            Self::Paused => "the process was paused",
            Self::Unwritten => "history could not be written",
            Self::Damaged => "a history file is damaged or missing",
            Self::AfterLast => "the records end here",
            Self::NotLoaded => "the records exceed the server's memory budget for a query",
        }
    }
}

impl Gap {
    /// Returns a sentence about the gap, with times in UTC.
    pub fn describe(&self) -> String {
        let (from, until) = (utc_millis(self.from), utc_millis(self.until));
        format!("no history from {from} to {until}: {}", self.cause.describe())
    }

    /// Returns the length of a period minus its `gaps`.
    pub fn covered(gaps: &[Self], since: Timestamp, until: Timestamp) -> Duration {
        let missing = gaps.iter().map(|gap| gap.until.since(gap.from)).sum();
        until.since(since).saturating_sub(missing)
    }
}

impl FileSpan {
    pub(super) const fn new(number: Option<u64>, began: Timestamp) -> Self {
        Self {
            number,
            began,
            last: began,
            loaded_since: None,
            life: Lifecycle::GoesOn,
            is_after_gap: false,
            has_stopped: false,
            is_damaged: false,
            is_live: false,
            pauses: Vec::new(),
        }
    }

    /// Returns why `next` does not continue where this file ends, if it does not.
    pub(super) fn break_to(&self, next: &Self) -> Option<GapCause> {
        let is_missing = self.number.zip(next.number).is_some_and(|(it, next)| it + 1 < next);
        if next.is_after_gap {
            Some(GapCause::Unwritten)
        } else if self.is_damaged || is_missing {
            Some(GapCause::Damaged)
        } else if self.has_stopped {
            Some(GapCause::Stopped)
        } else {
            (next.life == Lifecycle::Starts).then_some(GapCause::Crashed)
        }
    }
}

/// Returns the gaps of a period, oldest first, given the files in their order.
pub fn gaps(files: &[FileSpan], since: Timestamp, until: Timestamp) -> Vec<Gap> {
    let gap = |from, until, cause| Gap { from, until, cause };
    let first = files.first().map_or(until, |file| file.began);
    // Files are numbered from 1, and a number is never used again.
    let has_predecessor = files.first().and_then(|file| file.number).is_some_and(|n| n > 1);
    let cause = if has_predecessor { GapCause::Deleted } else { GapCause::BeforeFirst };
    let mut all = Vec::from([gap(since, first, cause)]);
    for (index, file) in files.iter().enumerate() {
        let pauses = file.pauses.iter().filter(|(from, to)| to.since(*from) > PAUSE_MIN);
        all.extend(pauses.map(|(from, to)| gap(*from, *to, GapCause::Paused)));
        all.extend(match files.get(index + 1) {
            Some(next) => file.break_to(next).map(|cause| gap(file.last, next.began, cause)),
            None if file.is_damaged => Some(gap(file.last, until, GapCause::Damaged)),
            None if file.is_live => None,
            None if file.has_stopped => Some(gap(file.last, until, GapCause::Stopped)),
            None => Some(gap(file.last, until, GapCause::AfterLast)),
        });
    }
    let loaded = files.first().and_then(|file| file.loaded_since).map_or(since, |at| at.max(since));
    let clipped = all.into_iter().map(|it| gap(it.from.max(loaded), it.until.min(until), it.cause));
    let not_loaded = gap(since, loaded.min(until), GapCause::NotLoaded);
    [not_loaded].into_iter().chain(clipped).filter(|gap| gap.from < gap.until).collect()
}
