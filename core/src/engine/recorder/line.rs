//! An encoded event and its type.

use alloc::{string::String, sync::Arc, vec::Vec};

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
    /// The event without its fragment.
    pub(super) text: String,
    /// A fragment, and the offset in `text` at which it belongs.
    pub(super) insert: Option<(usize, Arc<Fragment>)>,
}

/// A part that several events share: members of an object, each followed by a comma.
#[derive(Debug)]
pub(super) struct Fragment {
    pub(super) id: u64,
    pub(super) text: Arc<str>,
}

impl Line {
    /// Returns the length of the event as it is written.
    pub(super) fn len(&self) -> usize {
        self.parts().iter().map(|part| part.len()).sum()
    }

    /// Appends the event.
    pub(super) fn write(&self, out: &mut Vec<u8>) {
        for part in self.parts() {
            out.extend_from_slice(part.as_bytes());
        }
    }

    fn parts(&self) -> [&str; 3] {
        match &self.insert {
            None => [&self.text, "", ""],
            Some((at, fragment)) => [&self.text[..*at], &fragment.text, &self.text[*at..]],
        }
    }
}
