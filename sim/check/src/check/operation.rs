//! Operation: the members agree after a run, and log no error without a fault that explains it.

use super::Findings;
use crate::{facts::Facts, run::LoggedError, schedule::Span};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    let Facts { run, schedule, cluster, .. } = facts;
    let text = || run.disagreement.clone().unwrap_or_default();
    found.case("operation: the members agree", schedule.end, run.disagreement.is_none(), text);
    for (at, member, error) in &run.errors {
        let past = Span::new(0.0, at + cluster.skew + schedule.latency + 0.01);
        let is_explained = match error {
            LoggedError::Notification | LoggedError::Abandoned => {
                !cluster.running[*member].minus(&cluster.reloading[*member]).covers(past)
                    || run
                        .attempts
                        .iter()
                        .chain(&run.old_summaries)
                        .any(|it| past.contains(it.at) && !facts.is_confirmed(it))
                    || run.contact_attempts.iter().any(|sent| {
                        past.contains(sent.at) && !(sent.response.is_success() && sent.is_answered)
                    })
                    || run.page_attempts.iter().any(|sent| {
                        past.contains(sent.at) && !(sent.response.is_success() && sent.is_answered)
                    })
            }
            // A write that a pause interrupts looks like a disk that hangs.
            LoggedError::Disk
                if cluster.paused[*member].overlaps(past) && schedule.disk_delay > 0.0 =>
            {
                true
            }
            LoggedError::Disk => {
                schedule.full_disks.iter().any(|it| it.0 == *member && it.1.overlaps(past))
            }
            LoggedError::Other(_) => false,
        };
        found.case("operation: an error has a cause", *at, is_explained, || {
            format!("m{member}: {error:?}")
        });
    }
}
