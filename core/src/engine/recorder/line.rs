//! An encoded event and its type.

use alloc::string::String;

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
