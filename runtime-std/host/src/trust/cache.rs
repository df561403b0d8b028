//! Values that are built from files, rebuilt when the files change, and kept when a change breaks
//! them.

use std::sync::{Arc, Mutex, PoisonError};

use campana_base::event::Event;

use super::report::Report;

/// Entries of one cache: more than a configuration has in practice. The least recently used one is
/// evicted.
const ENTRIES_MAX: usize = 512;

/// The latest good value for each key, with the input that it was built from.
pub(super) struct Cache<K, I, V>(Mutex<Vec<Entry<K, I, V>>>);

struct Entry<K, I, V> {
    key: K,
    input: I,
    value: Arc<V>,
    /// The error that was reported last, until the input is usable again.
    failure: Option<String>,
}

impl<K: PartialEq, I: PartialEq, V> Cache<K, I, V> {
    pub(super) const fn new() -> Self {
        Self(Mutex::new(Vec::new()))
    }

    /// Returns the value for an input, as the same `Arc` while the input stays the same. If the
    /// input is unusable, reports that once and returns the previous value; fails without one.
    pub(super) fn current(
        &self,
        key: K,
        input: Result<I, String>,
        build: impl FnOnce(&I) -> Result<V, String>,
        report: Report<'_>,
    ) -> Result<Arc<V>, String> {
        let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let old = entries.iter().rposition(|entry| entry.key == key).map(|at| entries.remove(at));
        let entry = match (old, input) {
            (Some(old), Ok(input)) if old.input == input => Entry { failure: None, ..old },
            (old, input) => match input.and_then(|input| Ok((build(&input)?, input))) {
                Ok((value, input)) => Entry { key, input, value: Arc::new(value), failure: None },
                Err(err) => {
                    let Some(old) = old else { return Err(err) };
                    if old.failure.as_ref() != Some(&err) {
                        report(&Event::TlsReloadFailed { err: err.clone() });
                    }
                    Entry { failure: Some(err), ..old }
                }
            },
        };
        if entries.len() == ENTRIES_MAX {
            entries.remove(0);
        }
        let value = entry.value.clone();
        entries.push(entry);
        Ok(value)
    }
}
