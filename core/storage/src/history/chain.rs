//! A recorded configuration, as a complete text and the deltas of later reloads.
//!
//! The text is put together on demand, so many reloads take no more memory than their deltas.

use alloc::{boxed::Box, string::String, sync::Arc, vec::Vec};

use crate::persist::delta;

/// The maximum number of deltas after a complete text. Applying them all takes about as long as
/// parsing the result.
pub(super) const CHAIN_DELTAS_MAX: usize = 512;

/// One version of a text. Clones and later versions share its memory.
#[derive(Clone, Debug)]
pub struct Chain(Arc<Link>);

#[derive(Debug)]
struct Link {
    /// The version to which `bytes` apply as a delta; `None` if they are the complete text.
    base: Option<Chain>,
    bytes: Box<[u8]>,
    text_len: usize,
    deltas: usize,
}

impl Chain {
    pub(super) fn new(text: &[u8]) -> Self {
        Self(Arc::new(Link { base: None, bytes: text.into(), text_len: text.len(), deltas: 0 }))
    }

    /// Returns the next version; `None` if the delta is invalid or the chain would be too long.
    pub(super) fn then(&self, delta: &[u8]) -> Option<Self> {
        let text_len = delta::target_len(self.0.text_len, delta)?;
        let (base, deltas) = (Some(self.clone()), self.0.deltas + 1);
        (deltas <= CHAIN_DELTAS_MAX)
            .then(|| Self(Arc::new(Link { base, bytes: delta.into(), text_len, deltas })))
    }

    /// Returns whether two versions have the same text.
    pub(super) fn has_text_of(&self, other: &Self) -> bool {
        self.0.text_len == other.0.text_len && self.text() == other.text()
    }

    pub fn text(&self) -> String {
        let links = core::iter::successors(Some(&*self.0), |it| it.base.as_ref().map(|it| &*it.0));
        let mut links: Vec<&Link> = links.collect();
        let first = links.pop().expect("a chain begins with a complete text").bytes.to_vec();
        let text = links.iter().rev().fold(first, |text, link| {
            delta::apply(&text, &link.bytes).expect("checked when it was added")
        });
        String::from_utf8(text).unwrap_or_else(|it| String::from_utf8_lossy(it.as_bytes()).into())
    }
}
