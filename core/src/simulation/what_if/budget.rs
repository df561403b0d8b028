//! The resource limits of a what-if on a server. The node enforces the limits on history size and
//! time.

use alloc::{collections::BTreeSet, string::String, vec::Vec};

use campana_config::Config;
use campana_storage::history::{RecordedHistory, WHAT_IF_MEMORY_BYTES, script::Script};

use crate::simulation::{ReplayError, past::Replay};

/// Maximum estimated bytes of the groups under the what-if configuration. More fails the job.
const WHAT_IF_STATE_BYTES_MAX: usize = 64 << 20;

/// A replay may write this much history, plus [`WHAT_IF_OUTPUT_FACTOR`] times what was read. More
/// fails the job: an interval is probably mistyped.
const WHAT_IF_OUTPUT_BYTES: u64 = 2 << 20;

/// Bytes of history that a replay may write per byte read, on top of [`WHAT_IF_OUTPUT_BYTES`].
const WHAT_IF_OUTPUT_FACTOR: u64 = 8;

/// Estimated bytes of a group, and of its log entry and delivery for each integration.
const GROUP_BYTES: [usize; 2] = [512, 512];
/// Estimated bytes of an alert in a group, and of its records for each integration.
const MEMBER_BYTES: [usize; 2] = [256, 32];

#[derive(Debug)]
pub(super) struct Budget {
    output_bytes_max: u64,
}

impl Budget {
    pub(super) const fn new(history_bytes: u64) -> Self {
        Self { output_bytes_max: WHAT_IF_OUTPUT_BYTES + WHAT_IF_OUTPUT_FACTOR * history_bytes }
    }

    /// Decodes the history, if it fits together with the script and the tallies made from it.
    pub(super) fn read(files: Vec<(String, Vec<u8>)>) -> Result<RecordedHistory, ReplayError> {
        RecordedHistory::read_within(files, WHAT_IF_MEMORY_BYTES)
            .ok_or(ReplayError::HistoryBudget(WHAT_IF_MEMORY_BYTES))
    }

    /// Estimates the groups of a replay before it begins, since one turn can create all of them.
    pub(super) fn check_state(script: &Script, config: &Config) -> Result<(), ReplayError> {
        let integrations = |name: &str| config.receiver(name).map_or(0, |it| it.integrations.len());
        let count = |route: &campana_model::route::Route| {
            let extensions = config.extensions();
            let named = extensions.steps.named(&route.receiver).iter().chain([&route.receiver]);
            // A schedule notifies one of its people at a time.
            let person = |name| {
                let via = &extensions.schedules.target(name)?.via;
                let lists = extensions.schedules.people().filter_map(|person| person.via.get(via));
                let fallback = &extensions.schedules.schedule_of(name)?.fallback_list[..];
                let lists = lists.map(|list| &**list).chain([fallback]);
                lists.map(|list| list.iter().map(|own| integrations(&own.receiver)).sum()).max()
            };
            named.map(|it| integrations(it) + person(it).unwrap_or(0)).sum()
        };
        let counts: Vec<usize> = config.tree.all().iter().map(count).collect();
        let (mut groups, mut routes, mut bytes) = (BTreeSet::new(), Vec::new(), 0);
        for alert in script.firing_alerts() {
            routes.clear();
            config.tree.matches(&alert.labels, &mut routes);
            for id in &routes {
                let cost = |[own, each]: [usize; 2]| own + each * counts[id.0 as usize];
                let labels = config.tree.route(*id).group_labels(&alert.labels);
                if groups.insert((id.0, labels.fingerprint().0)) {
                    bytes += cost(GROUP_BYTES) + 2 * labels.as_bytes().len();
                }
                bytes += cost(MEMBER_BYTES);
            }
            if bytes > WHAT_IF_STATE_BYTES_MAX {
                return Err(ReplayError::StateBudget(WHAT_IF_STATE_BYTES_MAX));
            }
        }
        Ok(())
    }

    /// Checks how much a replay has sent so far.
    pub(super) fn check_output(&self, replay: &Replay) -> Result<(), ReplayError> {
        if replay.written() <= self.output_bytes_max {
            return Ok(());
        }
        Err(ReplayError::OutputBudget(self.output_bytes_max))
    }
}
