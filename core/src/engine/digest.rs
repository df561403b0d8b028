//! The group keys of the digests that fallback receivers get, and of summaries.

/// The group key of the summaries of notifications above a limit. No route has such a key.
pub(super) const SUMMARY_KEY: &str = "{}/limit:{}";

/// The prefix of the group keys of digests. No route has such a key.
pub(super) const PREFIX: &str = "{}/on_failure:";

/// Returns whether a group key is that of a digest.
pub(crate) fn is_digest(group_key: &str) -> bool {
    group_key.starts_with(PREFIX)
}
