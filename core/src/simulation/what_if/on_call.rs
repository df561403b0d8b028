//! The notes of a what-if about acknowledgements, escalations and maintenance windows.

use alloc::{collections::BTreeSet, format, string::String, vec::Vec};
use core::time::Duration;

use campana_base::time::duration::format_prometheus;
use campana_config::Config;
use campana_model::on_call::record::Id;
use campana_storage::history::script::{Action, Script};

use super::listed;
use crate::simulation::tally::Tally;

/// Returns a note if people acknowledged alerts, since they might have reacted differently.
pub(super) fn acknowledgements(script: &Script) -> Option<String> {
    let is_reaction = |key| !matches!(Id::decode(key), Some(Id::Override(_) | Id::HandPage(_)));
    let has_any = script
        .steps
        .iter()
        .any(|it| matches!(&it.action, Action::Record(it) if is_reaction(&it.0)))
        || script
            .first
            .saved
            .nflog
            .iter()
            .any(|(key, _)| matches!(Id::decode(key), Some(Id::Acknowledgement(_))));
    let text = "both runs have the recorded acknowledgements, with their times and durations; \
                with other notifications, people might have acknowledged later or not at all";
    has_any.then(|| text.into())
}

/// Returns a note if escalations repeat during the `tail` after the last record.
pub(super) fn projected_rounds(config: &Config, tail: Duration) -> Option<String> {
    let mut periods = config.extensions().escalations.iter().filter_map(|it| it.repeat);
    periods.any(|it| it < tail).then(|| {
        let tail = format_prometheus(Duration::from_secs(tail.as_secs()));
        format!("the counts include {tail} after the last record, in which escalations repeat")
    })
}

/// Returns a note on the escalation steps whose receivers got none of their alerts in a run.
pub(super) fn untested_steps(config: &Config, tally: &Tally) -> Option<String> {
    let mut names = BTreeSet::new();
    for escalation in &config.extensions().escalations {
        let episodes =
            tally.episodes().filter(|(labels, _)| escalation.matchers.matches(&labels.0));
        let slots: BTreeSet<usize> =
            episodes.flat_map(|(_, it)| &it.received).map(|(slot, _)| *slot).collect();
        for step in &escalation.steps {
            if !slots.iter().any(|slot| {
                config.extensions().schedules.leads_to(&step.receiver, &tally.slots[*slot].0.0)
            }) {
                names.insert(format!("{} to {}", escalation.receiver, step.receiver));
            }
        }
    }
    listed("escalation steps that delivered no alert are not tested", Vec::from_iter(names))
}

/// Returns a note on the maintenance windows that match no recorded alert.
pub(super) fn untested_windows(config: &Config, script: &Script) -> Option<String> {
    let windows = &config.extensions().maintenance_windows;
    let matching = script.firing_alerts().flat_map(|it| windows.matching(&it.labels));
    let tested: BTreeSet<&str> = matching.map(|it| &*it.name).collect();
    let names = windows.iter().filter(|it| !tested.contains(&*it.name)).map(|it| (*it.name).into());
    listed("maintenance windows that match no alert are not tested", names.collect())
}
