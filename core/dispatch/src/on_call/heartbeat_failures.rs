//! Selects the reported failures that a request clears.

use alloc::{sync::Arc, vec::Vec};

use campana_labels::Labels;
use campana_model::on_call::{
    Heartbeats, OnCallStore,
    heartbeat::{Sign, sender::bounded},
    record::Id,
};

/// A failure that no success has followed.
#[derive(Clone, Debug)]
pub struct OpenFailure {
    /// Its record: that of an unlisted sender, or of a heartbeat.
    pub(super) id: Id,
    /// The labels of its alert.
    pub alert_labels: Labels,
}

/// Returns the failures of a heartbeat: those of a `sender`, or all if that is empty. Returns
/// `None` if no heartbeat has the name.
pub fn select(
    heartbeats: &Heartbeats,
    records: &OnCallStore,
    name: &Arc<str>,
    sender: &Labels,
) -> Option<Vec<OpenFailure>> {
    let (first, all) = (heartbeats.first_of(name)?, heartbeats.as_slice());
    let listed = match sender.is_empty() {
        true => (first..all.len()).take_while(|index| all[*index].name == *name).collect(),
        false => heartbeats.listing(first, sender),
    };
    let mut selected = Vec::new();
    // A request may have a long value as the sender has reported it, or as its alert has it.
    let as_stored = bounded(sender.iter());
    for failed in records.senders(name).flatten() {
        // A reload may have listed the sender since its failure.
        let listed_as = heartbeats.listing(first, &failed.sender);
        let listed_as = listed_as.into_iter().find(|index| listed.contains(index));
        if sender.is_empty()
            || [sender, &as_stored].contains(&&failed.sender)
            || listed_as.is_some()
        {
            let alert_labels = match listed_as {
                Some(index) => all[index].alert_labels.clone(),
                None => all[first].sender_alert_labels(&failed.sender),
            };
            let id = Id::Sender(name.clone(), failed.sender.nflog_hash());
            selected.push(OpenFailure { id, alert_labels });
        }
    }
    for heartbeat in listed.into_iter().map(|index| &all[index]) {
        let id = heartbeat.id();
        if records.get(&id).and_then(Sign::of).is_some_and(Sign::is_failure) {
            selected.push(OpenFailure { id, alert_labels: heartbeat.alert_labels.clone() });
        }
    }
    Some(selected)
}
