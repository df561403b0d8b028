//! The IDs of silences that were expired or shortened long before their original ends.
//!
//! A silence is deleted once the retention has passed since its end. A member that returns with an
//! older disk would then bring back a version that still mutes. So a record keeps the ID until the
//! original end, and is stored and gossiped like those of on-call state.

use core::time::Duration;

use campana_base::time::Timestamp;

use super::{
    OnCallStore,
    record::{Content, Id, Record},
};
use crate::silence::{self, Silence};

/// Maximum records, about 300 bytes each. Beyond that, no further silence gets one.
const SHORTENED_SILENCES_MAX: usize = 10_000;

/// How long a record lasts at most, even if the original end is later.
const SHORTENED_LIFE_MAX: Duration = Duration::from_secs(366 * 24 * 3600);

/// The version of a silence that has moved its end forward.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shortening {
    pub(crate) updated_at: Timestamp,
    pub ends_at: Timestamp,
}

impl OnCallStore {
    /// Records that an `old` version of a silence would outlast the `new` one, which is deleted
    /// `retention` after its end. Every member derives the same record.
    pub fn note_silence(
        &mut self,
        (old, new): (&Silence, &Silence),
        retention: Duration,
        is_shared: bool,
    ) {
        if old.ends_at <= new.ends_at + retention {
            return;
        }
        let id = Id::ShortenedSilence(new.id.0.clone());
        let known_until = self.get(&id).map(|record| record.expires_at);
        if known_until.is_none() && self.shortened_silences() >= SHORTENED_SILENCES_MAX {
            return;
        }
        let until = old.ends_at.min(new.ends_at + SHORTENED_LIFE_MAX);
        let until = known_until.map_or(until, |known| known.max(until));
        let shortening = Shortening { updated_at: new.updated_at, ends_at: new.ends_at };
        let record = Record::new(new.updated_at, until, Content::ShortenedSilence(shortening));
        self.put(id, record, is_shared);
    }

    /// Returns the later version that has shortened a silence, if there is one.
    pub fn shortening_after(&self, silence: &Silence) -> Option<Shortening> {
        let silence::Id(id) = &silence.id;
        match self.get(&Id::ShortenedSilence(id.clone()))?.content {
            Content::ShortenedSilence(later) if silence.updated_at < later.updated_at => {
                Some(later)
            }
            _ => None,
        }
    }
}
