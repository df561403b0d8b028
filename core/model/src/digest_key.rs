//! The group keys of the digests that fallback receivers get, and of summaries.

use alloc::{format, string::String};

use campana_labels::Labels;

use crate::nflog::Key;

/// The group key of the summaries of notifications above a limit. No route has such a key.
pub const SUMMARY_KEY: &str = "{}/limit:{}";

/// The group key under which an integration logs its summaries of old pages.
pub const OLD_PAGES_KEY: &str = "{}/old_pages:{}";

/// The prefix of the group keys under which old pages, their texts and the destinations that their
/// alerts have reached are stored.
pub const OLD_PAGE_RECORD_PREFIX: &str = "campana/old-page/";

/// The prefix of the group keys of digests. No route has such a key.
pub(crate) const PREFIX: &str = "{}/on_failure:";

/// Returns the group key that receivers see in one summary of old pages and in its resolution.
pub fn old_summary_key(id: u64) -> String {
    format!("{{}}/old_pages:{{id=\"{id:016x}\"}}")
}

/// Returns whether a group key is that of a digest.
pub fn is_digest(group_key: &str) -> bool {
    group_key.starts_with(PREFIX)
}

/// Returns the group labels of the digest for a failed receiver.
pub fn digest_labels(failed: &str) -> Labels {
    Labels::from_pairs([("undelivered", format!("{failed} was not reached"))])
}

/// Returns the group key of the digest for a failed receiver.
pub fn digest_key(failed: &str) -> String {
    format!("{PREFIX}{}", digest_labels(failed))
}

/// Returns the failed receiver of a digest's group key, with special characters still escaped.
pub fn failed_receiver(group_key: &str) -> Option<&str> {
    let labels = group_key.strip_prefix(PREFIX)?;
    labels.strip_circumfix("{undelivered=\"", " was not reached\"}")
}

/// Returns the least key of a digest. Keys are sorted by group key, so the others follow it without
/// a gap.
pub fn first_key() -> Key {
    let none = Default::default;
    Key { group_key: PREFIX.into(), receiver: none(), integration: none(), index: 0 }
}
