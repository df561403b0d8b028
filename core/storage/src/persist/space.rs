//! Disk use: when the journal's size triggers a checkpoint, and how much room that needs.

use super::RECORD_BYTES;

/// The journal may reach this size, or twice that of the state, before a checkpoint replaces it.
/// Checkpoints then add at most half to the bytes written.
const JOURNAL_BYTES: u64 = 4 << 20;

/// On a small volume, the journal's minimum and one history file take this fraction of it each.
const VOLUME_PARTS: u64 = 16;

/// The volume of the data directory, as the runtime has measured it. All sizes are in bytes.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Volume {
    pub size: u64,
    /// The space that this process can still use.
    pub free: u64,
    /// The size of the journal files since the checkpoint.
    pub journal: u64,
    /// The size of the spare, with its journal files.
    pub spare: u64,
}

impl Volume {
    pub const fn new(size: u64, free: u64, journal: u64, spare: u64) -> Self {
        // A file system without a limit reports made-up sizes, whose sums must not overflow.
        const fn capped(bytes: u64) -> u64 {
            if bytes < 1 << 60 { bytes } else { 1 << 60 }
        }
        Self {
            size: capped(size),
            free: capped(free),
            journal: capped(journal),
            spare: capped(spare),
        }
    }

    /// Returns the size up to which a file that is removed as a whole may grow.
    pub const fn file_bytes(self) -> u64 {
        self.size / VOLUME_PARTS
    }

    /// Returns whether the volume is full because of the journal, and not because of other files.
    pub const fn is_filled_by_journal(self, checkpoint: u64) -> bool {
        let is_oversized = self.journal > 2 * JOURNAL_BYTES && self.journal > 4 * checkpoint;
        is_oversized || self.journal > self.size / 2
    }
}

/// The sizes that decide about early checkpoints and the room for history.
#[derive(Debug)]
pub struct Space {
    journal_min: u64,
    /// The size of the last checkpoint, and the number of alerts then.
    checkpoint: (u64, usize),
    volume: Option<Volume>,
}

impl Default for Space {
    /// Returns the sizes before the first checkpoint and the first measurement of the volume.
    fn default() -> Self {
        Self { journal_min: JOURNAL_BYTES, checkpoint: (0, 0), volume: None }
    }
}

impl Space {
    /// Multiplies the journal's minimum by the square of a fraction, for simulations.
    pub const fn scale(&mut self, numerator: usize, denominator: usize) {
        let unit = JOURNAL_BYTES / (denominator as u64).pow(2);
        self.journal_min = unit.saturating_mul((numerator as u64).saturating_pow(2));
    }

    /// Records the size of a checkpoint that was just encoded, and its number of alerts.
    pub const fn on_encoded(&mut self, bytes: usize, alerts: usize) {
        self.checkpoint = (bytes as u64, alerts);
    }

    /// Records the runtime's latest measurement of the volume.
    pub const fn on_measured(&mut self, volume: Volume) {
        self.volume = Some(volume);
    }

    /// Estimates the size of a checkpoint with this many alerts. A storm of new alerts needs no
    /// early one, because it would be no smaller than the journal.
    const fn state(&self, alerts: usize) -> u64 {
        self.checkpoint.0 + alerts.saturating_sub(self.checkpoint.1) as u64 * RECORD_BYTES as u64
    }

    /// Returns the size of the journal that triggers a checkpoint if there is enough room.
    pub fn journal_limit(&self, alerts: usize) -> u64 {
        let on_volume = self.volume.map_or(u64::MAX, Volume::file_bytes);
        self.journal_min.min(on_volume).max(2 * self.state(alerts))
    }

    /// Returns the space that should stay free: for the next checkpoint, and for the changes
    /// while it is written.
    pub fn reserve(&self, alerts: usize) -> u64 {
        self.state(alerts) + self.journal_limit(alerts)
    }

    /// Returns by how much the free space is below the reserve.
    pub fn shortage(&self, alerts: usize) -> u64 {
        self.volume.map_or(0, |it| self.reserve(alerts).saturating_sub(it.free))
    }

    /// Returns whether the last checkpoint did not fit, and the journal has the room that it needs.
    pub fn is_blocked_by_journal(&self) -> bool {
        let bytes = self.checkpoint.0;
        self.volume.is_some_and(|it| {
            it.free < bytes && it.journal > 2 * bytes && it.is_filled_by_journal(bytes)
        })
    }

    /// Returns whether a checkpoint should replace a journal of this size now: at the limit, or
    /// once it has taken half of the room that a checkpoint leaves.
    pub fn needs_checkpoint(&self, journal: u64, alerts: usize) -> bool {
        let state = self.state(alerts);
        let room = self.volume.and_then(|it| (it.free + it.journal + it.spare).checked_sub(state));
        journal > self.journal_limit(alerts) || room.is_some_and(|it| 2 * journal > it.max(state))
    }
}
