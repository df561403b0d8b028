//! The group keys of the digests that fallback receivers get, and of summaries.

use alloc::{format, string::String};

use campana_labels::{Labels, nflog::DIGEST_PREFIX};

use crate::nflog::Key;

/// The prefix of the group keys under which old pages, their texts and the destinations that their
/// alerts have reached are stored.
pub const OLD_PAGE_RECORD_PREFIX: &str = "campana/old-page/";

/// Returns the group key that receivers see in one summary of old pages and in its resolution.
pub fn old_summary_key(id: u64) -> String {
    format!("{{}}/old_pages:{{id=\"{id:016x}\"}}")
}

/// Stands for the failed receivers in the digest of a schedule's fallback, which has them all.
pub const PERSON_ON_CALL: &str = "the person on call";

/// Returns the group labels of the digest for a failed receiver.
pub fn digest_labels(failed: &str) -> Labels {
    Labels::from_pairs([("undelivered", format!("{failed} was not reached"))])
}

/// Returns the group key of the digest for a failed receiver.
pub fn digest_key(failed: &str) -> String {
    format!("{DIGEST_PREFIX}{}", digest_labels(failed))
}

/// Returns the group key of the digest that all schedules with this fallback share.
pub fn schedules_digest_key(fallback: &str) -> String {
    let labels = digest_labels(PERSON_ON_CALL);
    format!("{DIGEST_PREFIX}{}", Labels::from_pairs(labels.iter().chain([("fallback", fallback)])))
}

/// Returns whether a group key is a [`schedules_digest_key`].
pub fn is_of_schedules(group_key: &str) -> bool {
    group_key.strip_prefix(DIGEST_PREFIX).is_some_and(|labels| labels.starts_with("{fallback="))
}

/// Returns the failed receiver of a digest's group key, with special characters still escaped.
pub fn failed_receiver(group_key: &str) -> Option<&str> {
    let labels = group_key.strip_prefix(DIGEST_PREFIX)?;
    if is_of_schedules(group_key) {
        return Some(PERSON_ON_CALL);
    }
    labels.strip_circumfix("{undelivered=\"", " was not reached\"}")
}

/// Returns the least key of a digest. Keys are sorted by group key, so the others follow it without
/// a gap.
pub fn first_key() -> Key {
    let none = Default::default;
    Key { group_key: DIGEST_PREFIX.into(), receiver: none(), integration: none(), index: 0 }
}
