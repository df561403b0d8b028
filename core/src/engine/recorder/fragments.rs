//! The encoded silences and inhibit rules that queued events share.
//!
//! The event of each muted alert repeats what has muted it, and a silence can list thousands of
//! hosts. A fragment lives only as long as an event uses it.

use alloc::{
    collections::BTreeMap,
    string::String,
    sync::{Arc, Weak},
};

use campana_base::{id::Counter, time::Timestamp};

use super::line::Fragment;

/// Fewer entries are not worth a sweep.
const SWEEP_MIN: usize = 64;

/// What has muted an alert.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Muter {
    /// The inhibit rule with this index.
    Rule(usize),
    Silence {
        id: Arc<str>,
        updated_at: Timestamp,
    },
}

#[derive(Debug, Default)]
pub(super) struct Fragments {
    known: BTreeMap<Muter, Weak<Fragment>>,
    /// The number of entries at which the unused ones are removed.
    sweep_at: usize,
    ids: Counter,
}

impl Fragments {
    /// Returns the fragment of a muter, which is encoded unless an event still uses it.
    pub(super) fn of(&mut self, muter: Muter, encode: impl FnOnce() -> String) -> Arc<Fragment> {
        // Removes the entries of expired silences, at a constant cost per call.
        if self.known.len() >= self.sweep_at {
            self.known.retain(|_, fragment| fragment.strong_count() > 0);
            self.sweep_at = SWEEP_MIN.max(2 * self.known.len());
        }
        let known = self.known.entry(muter).or_default();
        known.upgrade().unwrap_or_else(|| {
            let fragment = Arc::new(Fragment { id: self.ids.next(), text: encode().into() });
            *known = Arc::downgrade(&fragment);
            fragment
        })
    }

    /// Makes later events encode their fragments again.
    pub(super) fn clear(&mut self) {
        self.known.clear();
    }
}
