//! The label that marks the alerts of a [page by hand](crate::on_call::hand_page).
//!
//! Routing, muting and history see only an alert's labels. So the label's value, the page's ID,
//! holds the two facts that they need: a hash of the receiver's name, and whether it has steps.

use alloc::{format, string::String, sync::Arc};

use campana_base::hash::xxh64;
use campana_labels::{Labels, Matchers};

/// The name of the label. Its value is the page's ID.
pub const PAGE_LABEL: &str = "campana_page";

/// The prefix that a post's label of that name gets.
const POSTED_PREFIX: &str = "exported_";

/// The beginning of the ID of a page that was a responder of 0.7.0.
const FORMER_RESPONDER: &str = "responder-";

/// Returns the ID of the page that an alert belongs to, if any.
#[inline]
pub fn page_id(labels: &Labels) -> Option<&str> {
    labels.get(PAGE_LABEL)
}

/// Returns whether an alert belongs to a page.
#[inline]
pub fn is_page(labels: &Labels) -> bool {
    labels.get_bytes(PAGE_LABEL.as_bytes()).is_some()
}

/// Returns whether matchers name the label, and so match nothing but pages.
pub fn names_page(set: &Matchers) -> bool {
    set.iter().any(|matcher| matcher.name() == PAGE_LABEL && !matcher.matches(&Labels::empty()))
}

/// Returns the ID of a new page for a receiver, given a UUID.
pub fn new_id(uuid: &str, receiver: &str) -> Arc<str> {
    format!("{:016x}-{}", xxh64(uuid.as_bytes()), receiver_hash(receiver)).into()
}

/// Returns the ID of the page that replaces the responders of one request.
pub fn former_responder_id(request: u64, receiver: &str) -> Arc<str> {
    format!("{FORMER_RESPONDER}{request:016x}-{}", receiver_hash(receiver)).into()
}

/// Returns whether the page with this ID follows the escalations of its receiver.
pub(crate) fn has_steps(id: &str) -> bool {
    !id.starts_with(FORMER_RESPONDER)
}

/// Returns the end of the IDs of a receiver's pages.
pub(crate) fn receiver_hash(receiver: &str) -> String {
    format!("{:016x}", xxh64(receiver.as_bytes()))
}

/// Returns the [`receiver_hash`] in an ID.
pub(crate) fn receiver_hash_in(id: &str) -> &str {
    id.rsplit('-').next().unwrap_or_default()
}

/// Returns the labels of a post with the label renamed, so that it neither imitates nor ends a
/// page. As in Prometheus, the prefix is repeated until the name is free.
pub fn exported(labels: &Labels) -> Labels {
    let mut free = format!("{POSTED_PREFIX}{PAGE_LABEL}");
    while labels.get(&free).is_some() {
        free.insert_str(0, POSTED_PREFIX);
    }
    Labels::from_pairs(
        labels.iter().map(|(name, value)| (if name == PAGE_LABEL { &*free } else { name }, value)),
    )
}
