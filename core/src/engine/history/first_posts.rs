//! The posts without an end that history records: those that can decide whether an alert is a
//! single post. How long that fires depends on the configuration, so a what-if needs the posts.

use alloc::collections::BTreeMap;
use core::time::Duration;

use campana_base::time::Timestamp;
use campana_model::alert::firing::{SAME_POST_WITHIN, Transition, Update};

/// The maximum number of first posts. Of further alerts, a what-if has only the recorded ends.
const FIRST_POSTS_MAX: usize = 20_000;

/// The times of the first posts that no renewal has followed, by the hashes of their alerts.
#[derive(Debug, Default)]
pub(super) struct FirstPosts(BTreeMap<u64, Timestamp>);

impl FirstPosts {
    /// Takes a post of a firing alert. If that is to be recorded, returns whether the next one is
    /// too.
    pub(super) fn on_post(
        &mut self,
        now: Timestamp,
        (hash, update): (u64, &Update),
        has_end: bool,
        resolve_timeout: Duration,
    ) -> Option<bool> {
        let first_at = self.0.remove(&hash);
        let is_first =
            update.transition != Transition::Renewed || now > update.before.at + resolve_timeout;
        let is_retry = |at: &Timestamp| now.since(*at) <= SAME_POST_WITHIN;
        let kept = if is_first { Some(now) } else { first_at.filter(is_retry) };
        match kept.filter(|_| !has_end && self.0.len() < FIRST_POSTS_MAX) {
            Some(at) => {
                self.0.insert(hash, at);
                Some(true)
            }
            None => (first_at.is_some() || update.before.is_restored).then_some(false),
        }
    }

    pub(super) fn on_resolved(&mut self, hash: u64) {
        self.0.remove(&hash);
    }
}
