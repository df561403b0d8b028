//! Silences that somebody has expired or edited at a peer whose clock is ahead of this member's.
//!
//! An expiry ends a silence at the writer's time. Here it would go on muting until this clock gets
//! there, so this member stores a *provisional* version that ends at its own time. That version is
//! a nanosecond older than the original: it replaces the original nowhere, since the wrong clock
//! may be this one.
//!
//! An edit expires a silence and starts a successor at the writer's time. If the silence was muting
//! here, the successor gets a provisional start. No other start is moved, because that could mute
//! outside of the intended period.

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::time::Timestamp;

use super::{Id, Silence, State};

/// How far ahead an expiry is stored as it is. Every network has small differences.
const AHEAD_MAX: Duration = Duration::from_secs(30);

/// How far apart the two halves of an edit are written. Alertmanager reads its clock for each.
const EDIT_DURATION_MAX: Duration = Duration::from_millis(100);

/// The halves of edits at faster clocks, which arrive in any order. Each is listed under its update
/// time, until this clock gets there.
#[derive(Clone, Debug, Default)]
pub(super) struct Edits {
    /// The expiries that have ended a mute here.
    expiries: BTreeSet<Timestamp>,
    /// The silences that were active at their writers, and are pending here.
    pending: BTreeSet<(Timestamp, Id)>,
}

impl Edits {
    /// Returns the version to merge for a peer's `original`, unless the `stored` one stands for it.
    pub(super) fn version_to_store(
        &mut self,
        now: Timestamp,
        stored: Option<&Arc<Silence>>,
        original: Silence,
    ) -> Option<Silence> {
        let Silence { starts_at, ends_at, updated_at, .. } = original;
        if updated_at <= now {
            return Some(original);
        }
        self.sweep(now);
        // This includes the provisional version of a third member, whose clock may be ahead too.
        if ends_at <= updated_at {
            let was_muting = stored.map_or(&original, |stored| stored).state(now) == State::Active;
            let version = ended(now, stored, original)?;
            if was_muting && version.ends_at < updated_at {
                self.expiries.insert(updated_at);
            }
            return Some(version);
        }
        if starts_at <= now || updated_at < starts_at {
            return Some(original);
        }
        if let Some(active) = stored.filter(|stored| stored.state(now) == State::Active) {
            return Some(started(active.starts_at, original));
        }
        let edit = updated_at - EDIT_DURATION_MAX..=updated_at + EDIT_DURATION_MAX;
        if self.expiries.range(edit).next().is_some() {
            return Some(started(now, original));
        }
        self.pending.insert((updated_at, original.id.clone()));
        Some(original)
    }

    /// Takes the pending silences that are the successors of an expiry with this update time.
    pub(super) fn take_successors(&mut self, updated_at: Timestamp) -> Vec<Id> {
        if !self.expiries.contains(&updated_at) {
            return Vec::new();
        }
        let bound = |at| (at, Id::from(""));
        let edit = bound(updated_at - EDIT_DURATION_MAX)..bound(updated_at + EDIT_DURATION_MAX);
        self.pending.extract_if(edit, |_| true).map(|(_, id)| id).collect()
    }

    /// Forgets the edits whose time this clock has reached.
    pub(super) fn sweep(&mut self, now: Timestamp) {
        self.expiries.extract_if(..now, |_| true).for_each(drop);
        self.pending.extract_if(..(now, Id::from("")), |_| true).for_each(drop);
    }
}

/// Returns the provisional version of a silence that starts at an earlier time.
pub(super) fn started(starts_at: Timestamp, original: Silence) -> Silence {
    Silence { starts_at, updated_at: original.updated_at - Duration::from_nanos(1), ..original }
}

/// Returns the version to merge for an expiry, unless the `stored` one stands for it.
fn ended(now: Timestamp, stored: Option<&Arc<Silence>>, original: Silence) -> Option<Silence> {
    if original.ends_at <= now {
        return Some(original);
    }
    let provisional =
        Silence { ends_at: now, ..started(original.starts_at.min(now), original.clone()) };
    let is_stored = stored.is_some_and(|stored| {
        stored.updated_at >= provisional.updated_at && stored.state(now) == State::Expired
    });
    if is_stored {
        return None;
    }
    Some(if original.ends_at > now + AHEAD_MAX { provisional } else { original })
}
