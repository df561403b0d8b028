//! The report of a cluster, from the histories of several members.

use alloc::vec::Vec;

use campana_base::time::Timestamp;
use campana_config::Config;
use campana_storage::history::{
    Gap, RecordedHistory,
    merge::{merge, shared_gaps},
};

use super::{Clock, Report, needed_since};

impl Report {
    /// As [`new`](Self::new), for several members. Each event counts once, and a gap remains only
    /// if all have it.
    pub fn of_members(
        members: &[RecordedHistory],
        (since, until): (Timestamp, Timestamp),
        clock: &Clock,
        config: Option<&Config>,
    ) -> Self {
        if let [only] = members {
            return Self::new(only, (since, until), clock, config);
        }
        let merged = merge(members, until);
        let report = Self::of_alerts(&merged, (since, until), clock, config);
        let (gaps, before) = (shared_gaps(members, since, until), needed_since(since, until));
        let covered = [
            Gap::covered(&gaps, since, until),
            Gap::covered(&shared_gaps(members, before, since), before, since),
        ];
        Self { gaps, covered, is_merged: true, ..report }.with_people_and_hours(
            &merged,
            &Vec::from_iter(members),
            config,
        )
    }
}
