//! Silences that somebody has expired at a peer whose clock is ahead of this member's.
//!
//! An expiry ends a silence at the writer's time. Here it would go on muting until this clock gets
//! there, so this member stores a *provisional* version that ends at its own time. That version is
//! a nanosecond older than the original: it replaces the original nowhere, since the wrong clock
//! may be this one.
//!
//! A start is never moved, because that could mute outside of the intended period. So after an
//! edit, which expires a silence and starts another, the alerts of both can page in between.

use alloc::sync::Arc;
use core::time::Duration;

use super::{Silence, State};
use crate::time::Timestamp;

/// How far ahead an expiry is stored as it is. Every network has small differences.
const AHEAD_MAX: Duration = Duration::from_secs(30);

/// Returns the version to merge for a peer's `original`, unless the `stored` one stands for it.
pub(super) fn version_to_store(
    now: Timestamp,
    stored: Option<&Arc<Silence>>,
    original: Silence,
) -> Option<Silence> {
    let Silence { starts_at, ends_at, updated_at, .. } = original;
    // This includes the provisional version of a third member, whose clock may be ahead too.
    let is_expiry = ends_at <= updated_at;
    if ends_at <= now || !is_expiry {
        return Some(original);
    }
    let provisional = Silence {
        starts_at: starts_at.min(now),
        ends_at: now,
        updated_at: updated_at - Duration::from_nanos(1),
        ..original.clone()
    };
    let is_stored = stored.is_some_and(|stored| {
        stored.updated_at >= provisional.updated_at && stored.state(now) == State::Expired
    });
    if is_stored {
        return None;
    }
    Some(if ends_at > now + AHEAD_MAX { provisional } else { original })
}
