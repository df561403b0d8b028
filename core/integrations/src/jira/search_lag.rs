//! Remembers the issue that a group wrote last. Jira Cloud's search shows a write only after a
//! while, unless the request names the issue in `reconcileIssues`.

use alloc::string::ToString as _;
use core::time::Duration;

use campana_base::time::Timestamp;
use campana_client::Secret;
use campana_labels::nflog::Value;

use crate::service::{AttemptContext, SavedState};

/// How long after a write searches name the issue. The lag is seconds to minutes.
const LAG_MAX: Duration = Duration::from_secs(15 * 60);
/// The notification log keys for the issue's ID, and for the end of the lag in Unix nanoseconds.
const ID: &str = "issueId";
const UNTIL: &str = "issueLagsUntil";
/// The cache entry for the issue. With Jira, each group has a cache of its own.
const CACHED: &str = "issue";

/// Returns the ID of the group's issue, if the search may not show its last write yet.
pub(super) fn recent_issue(context: &AttemptContext<'_>) -> Option<i64> {
    if let (Some(Value::Int(id)), Some(Value::Int(until))) =
        (context.stored(ID), context.stored(UNTIL))
    {
        return (context.now < Timestamp::from_nanos(*until)).then_some(*id);
    }
    context.memory.recall(CACHED, context.now)?.expose().parse().ok()
}

/// Returns the state to save after a write to the group's issue.
pub(super) fn remember(context: &AttemptContext<'_>, id: i64) -> SavedState {
    let until = context.now + LAG_MAX;
    let store = [(ID.into(), Value::Int(id)), (UNTIL.into(), Value::Int(until.as_nanos()))];
    // The log survives restarts and reaches peers, but a group that fires again starts without its
    // data. The cache covers that case.
    let memory = context.memory.with(CACHED, Secret::new(id.to_string()), until);
    SavedState { store: Some(store.into()), memory: Some(memory) }
}

#[cfg(test)]
mod tests {
    use alloc::sync::Arc;

    use campana_client::{HttpConfig, HttpResponse, SessionInput, schema::Url};

    use super::*;
    use crate::{
        Attempt, Job, Kind, Step,
        fixture::{attempt, firing, job, resolved},
        jira::JiraConfig,
    };

    fn reconciles(mut attempt: Attempt, job: &Job) -> bool {
        let Step::Send(search) = attempt.step(job, SessionInput::Start) else { panic!("a search") };
        search.body.ends_with(b"\"reconcileIssues\":[10001]}\n")
    }

    #[test]
    fn the_log_or_the_cache_names_a_new_issue_until_the_lag_is_over() {
        let config = JiraConfig {
            api_url: Url::new("https://example.atlassian.net/rest/api/2"),
            project: "P".into(),
            ..JiraConfig::default()
        };
        let job_of =
            |alert| job([alert].into(), Kind::Jira(config.clone().into()), HttpConfig::default());
        let first = job_of(firing("A"));
        let mut creation = attempt();
        creation.step(&first, SessionInput::Start);
        for body in [r#"{"issues":[]}"#, r#"{"id":"10001","key":"P-1"}"#] {
            let response = HttpResponse { status: 200, headers: [].into(), body: body.into() };
            creation.step(&first, SessionInput::Sent(Ok(response)));
        }
        let SavedState { store: Some(stored), memory: Some(memory) } = creation.kept().clone()
        else {
            panic!("the issue is remembered")
        };
        let resolution = Job { stored, ..job_of(resolved("A")) };
        let memory = Arc::new(memory);
        for (delay, is_lagging) in [(Duration::ZERO, true), (LAG_MAX, false)] {
            let now = creation.now() + delay;
            let after_restart = Attempt::new(now, 8, Arc::default());
            assert_eq!(reconciles(after_restart, &resolution), is_lagging);
            let next_firing = Attempt::new(now, 9, memory.clone());
            assert_eq!(reconciles(next_firing, &first), is_lagging);
        }
    }
}
