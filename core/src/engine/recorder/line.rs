//! An encoded event and its type.

use alloc::string::String;

/// Maximum events in a queue, unless they take less than 64 MiB. Further ones are dropped and
/// counted. One post or flush produces all its events before any output can take one.
pub const EVENTS_WAITING_MAX: usize = 16_384;

/// This holds about 80,000 ordinary events.
const BURST_BYTES_MAX: usize = 64 << 20;

/// Returns whether a queue with this many events and bytes has no room for a burst.
pub(super) const fn is_full(events: usize, bytes: usize) -> bool {
    events >= EVENTS_WAITING_MAX && bytes >= BURST_BYTES_MAX
}

/// An event type: its metric label and its JSON key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Kind {
    pub(super) label: &'static str,
    pub(super) key: &'static str,
}

pub(super) const fn kind(label: &'static str, key: &'static str) -> Kind {
    Kind { label, key }
}

/// One encoded event.
#[derive(Debug)]
pub(super) struct Line {
    pub(super) kind: Kind,
    pub(super) text: String,
}
