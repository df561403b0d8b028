//! An encoded event and its type.

use alloc::string::String;

/// The size up to which a queue may grow beyond its number of events. One post or flush produces
/// all its events before any output can take one, and this holds about 80,000 of them.
pub(super) const BURST_BYTES_MAX: usize = 64 << 20;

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
