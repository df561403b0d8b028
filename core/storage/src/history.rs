//! History: alerts that fired and resolved, silences, configurations, cluster members and
//! notifications. It is stored in small files, for queries and for replays.
//!
//! A file holds its records in chronological order, in appended blocks. Strings are stored once, or
//! a few times if there are many, and are referred to by number, so a week of 35,000 alerts takes a
//! few megabytes. Each file begins with the state at that time and can be read alone. A crash can
//! tear only the last block; a file that is damaged elsewhere is read up to the damage.
//!
//! A changed configuration or long annotation is a delta against an earlier one in the same file.
//!
//! ```text
//! file   "camphist" | version u32 | began i64 (µs) | blocks
//! block  length u32 | crc-32 u32 | records
//! ```

pub mod audit;
mod audit_trail;
pub mod bundle;
mod chain;
mod coverage;
pub mod detail;
mod filter;
mod format;
pub mod merge;
mod mutes;
pub mod on_call;
mod page_update;
pub mod periods;
mod print;
mod query;
mod read;
mod recent;
mod replay_input;
mod rosters;
pub mod script;
mod search;
mod silence_changes;
mod silences;
mod stored;
mod timeline;
mod write;

use alloc::{format, string::String};

use crate::persist::HistoryFile;

pub use self::{
    coverage::{FileSpan, Gap, GapCause, gaps},
    detail::HISTORY_WAIT,
    format::{Change, HEADER, Lifecycle, Resolution, TICK, VERSION, header},
    print::{episode_json, event_json, gaps_json, time_json},
    query::HistoryFilter,
    read::{
        AlertIndex, Event, EventKind, NotificationIndex, NotificationReason, NotificationRecord,
        PerAlert, Record, RecordedHistory, SilenceIndex, Text,
    },
    replay_input::{
        Delivery, KEEPS_MUTED_RESOLUTIONS, Outage, ReplayInput, Step, TimedStep, local_zone,
    },
    script::replay_input,
    search::{Episode, KINDS},
    silence_changes::{SilenceChange, SilenceEvent, SilenceVersions},
    stored::{StoredHistory, WHAT_IF_MEMORY_BYTES, files_until},
    timeline::{AuditAccess, TimelineEntry, TimelineEvent},
    write::{NotificationFields, Writer},
};
#[doc(hidden)]
pub use self::{
    detail::MuteCause,
    mutes::{Mute, MuteSource},
    page_update::{PageChange, PageMember, PageUpdate},
};

const NAME: &str = "campana.history.";

/// Returns the name of a history file.
pub fn file_name(number: u64) -> String {
    format!("{NAME}{number:08}")
}

/// Returns the number of a history file; `None` if the name belongs to another kind of file.
pub fn number_of(name: &str) -> Option<u64> {
    let digits = name.strip_prefix(NAME)?;
    digits.parse().ok().filter(|number| file_name(*number) == name)
}

/// Identifies a history file by its name, its length and its first [`HEADER`] bytes. Returns `None`
/// if it is not a history file that this version supports.
pub fn identify_file(name: &str, bytes: u64, head: &[u8]) -> Option<HistoryFile> {
    let began = format::began(head).ok()?;
    Some(HistoryFile { number: number_of(name)?, bytes, began })
}
