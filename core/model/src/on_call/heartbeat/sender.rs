//! The failure of a sender that `expect` does not list.

use alloc::{format, string::String, vec::Vec};

use campana_base::{hash::fnv1a, time::Timestamp};
use campana_labels::Labels;

use crate::on_call::job_result::Failure;

/// Maximum bytes of a value that names a sender. A hash replaces the rest of a longer one.
const SENDER_VALUE_BYTES_MAX: usize = 256;

/// The content of an unlisted sender's record, from its failure until its success.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SenderFailure {
    /// The labels that name the sender; empty if the report named none.
    pub sender: Labels,
    /// The first report.
    pub since: Timestamp,
    /// The last report.
    pub at: Timestamp,
    /// What the last report said.
    pub failure: Failure,
}

/// Returns the labels that stand for all senders beyond the limit of a heartbeat.
pub fn other_senders() -> Labels {
    Labels::from_pairs([("senders", "others")])
}

/// Returns the labels of a sender, of a bounded size.
pub fn bounded<'a>(pairs: impl Iterator<Item = (&'a str, &'a str)>) -> Labels {
    let bounded = |value: &str| -> String {
        if value.len() <= SENDER_VALUE_BYTES_MAX {
            return value.into();
        }
        let kept = &value[..value.floor_char_boundary(SENDER_VALUE_BYTES_MAX)];
        format!("{kept}...{:016x}", fnv1a(value.as_bytes()))
    };
    let pairs = pairs.filter(|(_, value)| !value.is_empty());
    Labels::from_pairs(Vec::from_iter(pairs.map(|(name, value)| (name, bounded(value)))))
}
