//! The result of matching an alert against the silences, kept with the alert.
//!
//! Readers on any thread and the event loop share it, so it is one atomic word. It only saves work:
//! a lost update is computed again, and no output depends on it.

use core::{
    fmt,
    sync::atomic::{AtomicU64, Ordering::Relaxed},
};

/// The low bits of the word hold [`Matches`], and the others a version.
const MATCHES_BITS: u32 = 24;

/// The bit that marks [`Matches::Several`]. The bits below it are the filter.
const FILTER_BITS: u32 = MATCHES_BITS - 1;

/// The slots of the silences that match an alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Matches {
    None,
    One(u32),
    /// A filter with the bit of each slot set. Other slots can have the same bits.
    Several(u32),
}

impl Matches {
    pub(crate) fn of(slots: &[u32]) -> Self {
        match *slots {
            [] => Self::None,
            [slot] if slot < (1 << FILTER_BITS) - 1 => Self::One(slot),
            _ => Self::Several(slots.iter().fold(0, |filter, slot| filter | bit(*slot))),
        }
    }

    /// Returns whether the silence in a slot matches, if that is known.
    pub(crate) const fn contains(self, slot: u32) -> Option<bool> {
        match self {
            Self::None => Some(false),
            Self::One(own) => Some(own == slot),
            Self::Several(filter) if filter & bit(slot) == 0 => Some(false),
            Self::Several(_) => None,
        }
    }
}

const fn bit(slot: u32) -> u32 {
    1 << (slot % FILTER_BITS)
}

/// The [`Matches`] of an alert in one version of the silence table. Version 0 is the empty table.
#[derive(Default)]
pub(crate) struct SilenceMemo(AtomicU64);

impl SilenceMemo {
    #[inline]
    pub(crate) fn get(&self) -> (u64, Matches) {
        let word = self.0.load(Relaxed);
        let matches = match word as u32 % (1 << MATCHES_BITS) {
            0 => Matches::None,
            low if low >> FILTER_BITS == 0 => Matches::One(low - 1),
            low => Matches::Several(low % (1 << FILTER_BITS)),
        };
        (word >> MATCHES_BITS, matches)
    }

    /// Stores a result. After 2^40 changes of silences, it keeps the last one that fits.
    pub(crate) fn set(&self, version: u64, matches: Matches) {
        let low = match matches {
            Matches::None => 0,
            Matches::One(slot) => slot + 1,
            Matches::Several(filter) => 1 << FILTER_BITS | filter,
        };
        if let Some(high) = version.checked_mul(1 << MATCHES_BITS) {
            self.0.store(high | u64::from(low), Relaxed);
        }
    }
}

impl Clone for SilenceMemo {
    #[inline]
    fn clone(&self) -> Self {
        Self(AtomicU64::new(self.0.load(Relaxed)))
    }
}

/// Omits the content, which depends on the readers.
impl fmt::Debug for SilenceMemo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SilenceMemo")
    }
}
