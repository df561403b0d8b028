//! How much of a period history covers, and what kind of server recorded it.

use alloc::{format, string::String, vec::Vec};
use core::time::Duration;

use campana_base::time::{Timestamp, duration::format_prometheus, rfc3339::utc_millis};
use campana_config::Config;
use campana_storage::history::{
    Gap, RecordedHistory, ReplayInput,
    script::{Action, Script},
};

use crate::simulation::past::read_recorded_config;

/// The maximum number of gaps that are listed.
const LISTED_MAX: usize = 10;

/// The period to compare.
#[derive(Clone, Copy, Debug)]
pub struct Period {
    /// Its start.
    pub since: Timestamp,
    /// Its end. History ends at its last record unless the server was still recording.
    pub until: Timestamp,
}

/// Returns whether `first` and every later configuration of a script have no integration but `log`.
pub(super) fn only_logs(script: &Script, first: &Config) -> bool {
    let logs = |config: &Config| {
        let mut integrations = config.receivers.iter().flat_map(|receiver| &receiver.integrations);
        integrations.all(|integration| integration.name == "log")
    };
    let text_logs =
        |text: &str, flags: &str| read_recorded_config(text, flags).is_ok_and(|read| logs(&read));
    let mut flags = &script.replay_input.flags;
    // A server without any integration has logged nothing.
    first.receivers.iter().any(|receiver| !receiver.integrations.is_empty())
        && logs(first)
        && script.steps.iter().all(|step| match &step.action {
            Action::Config(chain) => text_logs(&chain.text(), flags),
            Action::Restart(restart) => {
                flags = &restart.flags;
                text_logs(&restart.config, flags)
            }
            _ => true,
        })
}

/// Returns for how much of the period the server was recording, and notes that describe it.
pub(super) fn measure(
    history: &RecordedHistory,
    replay_input: &ReplayInput,
    period: Period,
) -> (Duration, Vec<String>) {
    let (mut since, until) = (period.since.max(replay_input.begins), replay_input.ends);
    let mut gaps = history.gaps(since, until);
    if gaps.first().is_some_and(|gap| gap.from == period.since) {
        since = gaps.remove(0).until;
    }
    if since > until || since == until && since > replay_input.begins {
        return (Duration::ZERO, Vec::from(["history has no record of this period".into()]));
    }
    let recorded = Gap::covered(&gaps, since, until);
    let text = |it: Duration| format_prometheus(Duration::from_secs(it.as_secs()));
    let mut summary = format!(
        "history covers {} of the {} asked for, from {} to {}",
        text(recorded),
        text(period.until.since(period.since)),
        utc_millis(since),
        utc_millis(until),
    );
    match gaps.len() {
        0 => {}
        1 => summary += ", with 1 gap",
        count => summary += &format!(", with {count} gaps"),
    }
    let notes = [summary].into_iter().chain(gaps.iter().take(LISTED_MAX).map(Gap::describe));
    // A recording of one instant is not empty.
    (recorded.max(Duration::from_micros(1)), notes.collect())
}
