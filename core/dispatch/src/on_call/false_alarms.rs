//! Finds the heartbeats that were missing only because this member was cut off from its peers.

use campana_model::{
    alert::{Entry, firing::POST_SPREAD},
    on_call::{
        heartbeat::Sign,
        record::{Id, Record},
    },
};

use super::heartbeats::run_rules;
use crate::context::Context;

/// Returns the alert that a record from a peer's full state refutes: the peer has got a beat during
/// the gap, which lasts to the end of the gap. If that peer had a gap too, it has its own page.
pub fn refuted<'a>(cx: &'a Context<'_>, id: &Id, theirs: &Record) -> Option<&'a Entry> {
    let (Id::Heartbeat(name, _), Some(&Sign::Beat(beat))) = (id, Sign::of(theirs)) else {
        return None;
    };
    let has_failed = cx.records.get(id).and_then(Sign::of).is_some_and(Sign::is_failure);
    if has_failed || cx.cluster?.last_loss().is_none() || cx.log.all_pending().next().is_none() {
        return None;
    }
    let all = cx.state.config.extensions().heartbeats.as_slice();
    let named = &all[all.partition_point(|heartbeat| heartbeat.name < *name)..];
    let mut named = named.iter().take_while(|heartbeat| heartbeat.name == *name);
    let heartbeat = named.find(|heartbeat| heartbeat.id() == *id)?;
    let labels = &heartbeat.alert_labels;
    let entry = cx.state.alert(cx.state.alerts.find(labels.fingerprint(), labels.as_bytes())?);

    let now = cx.state.now.wall;
    // A job's later beat has replaced the record that would show a reported failure.
    let may_have_failed = entry.alert.is_resolved(now) && heartbeat.matchers.is_empty();
    let gap_end = entry.alert.ends_at.at.min(now);
    let covers_gap = beat + POST_SPREAD < gap_end
        && gap_end < run_rules(cx.state.config, heartbeat).deadline_after(beat);
    (covers_gap && !may_have_failed).then_some(entry)
}
