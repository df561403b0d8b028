//! Decides which incident a notification to an incident system belongs to.
//!
//! Such a service pages only when an incident opens. A step therefore opens one of its own if the
//! current incident has its alert already, or if another receiver of the group uses the same key.
//! So does a new alert or firing while only single posts keep the incident open, and a new
//! alert at the fallback of schedules, whose digest has the alerts of unrelated teams.

use campana_integrations::{Incidents, Job, NotificationAlert};
use campana_model::{
    alert::{Watch, firing::Cause},
    digest_key::is_of_schedules,
    nflog::{Key, Notified, hashes::has},
};

use super::draft::Draft;
use crate::{context::Context, delivery::Plan};

/// Returns the incidents that are open once a plan is delivered, or `None` if it is an ordinary
/// notification under the group's key. `job` returns the job of the plan.
#[cold]
pub(crate) fn after(
    cx: &Context<'_>,
    plan: &Plan,
    draft: &Draft,
    job: impl FnOnce() -> Job,
) -> Option<Incidents> {
    let is_open = |entry: &&Notified| entry.open().next().is_some();
    let entry = cx.log.get(&plan.log_key).filter(is_open);
    // A new destination can be the same service, as when its key has moved to a file. So it keeps
    // the incidents of steps. Another service ignores their resolutions.
    let stored = entry
        .and_then(|entry| Incidents::read(&entry.data))
        .filter(|incidents| incidents.has_numbered() || !draft.has_new_destination);
    let mut due = plan.notification.alerts.iter().filter(|copy| has(&draft.pending, copy.hash));
    let needs_own_incident = |entry: &Notified| {
        let takes_no_more = is_kept_open_by_single_posts(cx, plan, entry)
            || (is_of_schedules(&plan.log_key.group_key) && !entry.firing.is_empty());
        due.any(|copy| (takes_no_more && !entry.fires(copy.hash)) || is_reposted(cx, entry, copy))
    };
    if entry.is_some_and(needs_own_incident) {
        return Some(stored.unwrap_or(Incidents::GROUP_KEY).and_another());
    }
    let has_incident = |entry: &&Notified| {
        stored.is_some() || (!entry.firing.is_empty() && !draft.has_new_destination)
    };
    let Some(entry) = entry.filter(has_incident) else {
        return draft.is_step_receiver.then(|| {
            if is_key_in_use(cx, plan, job()) {
                Incidents::default().and_another()
            } else {
                Incidents::GROUP_KEY
            }
        });
    };
    let pages_again = |hash: &u64| entry.is_open(*hash) && has(&plan.hashes.firing, *hash);
    if draft.steps.iter().any(pages_again) {
        Some(stored.unwrap_or(Incidents::GROUP_KEY).and_another())
    } else {
        stored
    }
}

/// Returns whether an incident has alerts that fire, and all are single posts after their last
/// step.
fn is_kept_open_by_single_posts(cx: &Context<'_>, plan: &Plan, entry: &Notified) -> bool {
    let alerts = plan.notification.alerts.iter();
    let mut firing = alerts.filter(|copy| !copy.resolved && entry.fires(copy.hash)).peekable();
    firing.peek().is_some()
        && firing.all(|copy| {
            cx.state.find(copy).is_some_and(|id| cx.state.alert(id).watch == Watch::Lingering)
        })
}

/// Returns whether a single post has begun a new firing while `entry` has the earlier one. After a
/// flap, in contrast, the open incident is still about the same problem.
fn is_reposted(cx: &Context<'_>, entry: &Notified, copy: &NotificationAlert) -> bool {
    let has_earlier = entry.is_unconfirmed(copy.hash) && entry.was_delivered(copy.hash);
    has_earlier
        && cx.state.find(copy).map(|id| cx.state.alert(id)).is_some_and(|stored| {
            let routes = stored.routes.iter().map(|id| cx.state.config.tree.route(*id));
            let mut ends =
                routes.filter_map(|route| cx.records.count(&route.receiver, copy.hash)?.end);
            stored.watch == Watch::SinglePost && ends.any(|end| end.cause == Cause::Restarted)
        })
}

/// Returns whether another receiver has notified the same account of the group, or is about to.
fn is_key_in_use(cx: &Context<'_>, plan: &Plan, job: Job) -> bool {
    let own = &plan.log_key;
    let config = cx.state.config;
    let now = cx.state.now.wall;
    let others = cx.log.receivers_among(&own.group_key, |name| {
        config.receiver(name).map(|receiver| &receiver.name).filter(|name| **name != own.receiver)
    });
    let has_incident = |key: &Key| {
        cx.log.get(key).is_some_and(|entry| entry.open().next().is_some())
            || !cx.log.pending_alerts(key).is_empty()
    };
    let account = job.rate_limit_scope(now);
    others.into_iter().filter_map(|name| config.receiver(name)).any(|receiver| {
        let mut integrations = receiver.integrations.iter();
        integrations.any(|other| {
            other.name == plan.integration.name
                && has_incident(&other.log_key(&own.group_key, &receiver.name))
                && Job { integration: other.clone(), ..job.clone() }.rate_limit_scope(now)
                    == account
        })
    })
}
