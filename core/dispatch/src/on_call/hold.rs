//! Decides for how long an alert that was posted once keeps firing: until somebody has reacted, or
//! for an hour after the last step of the first round.

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{id::AlertId, time::Timestamp};
use campana_model::{
    alert::{
        Entry,
        firing::{Cause, SAME_POST_WITHIN},
    },
    on_call::{
        DueStep,
        escalation::{Count, ListEntry},
    },
    route::Route,
};

use super::{contact_lists::has_begun, counts::has_ended_at_peer};
use crate::{
    context::Context,
    notification_log::group_key,
    state::single_posts::{CHECK_LEAD, Check, SinglePost, Stage},
};

/// How long an alert keeps firing after its last step. Its resolution closes the incident that the
/// step has opened, and the person needs time to see that.
const LINGER_TIME: Duration = Duration::from_secs(3600);

/// How often an alert checks whether this member has the state of its peers, and may send steps.
const READINESS_RECHECK: Duration = Duration::from_secs(1);

/// The longest time between two checks. A pause is noticed only by an end within the next hour.
const CHECK_INTERVAL_MAX: Duration = Duration::from_secs(50 * 60);

/// Returns the next check of a single post, or `None` if it is to expire like any alert.
pub fn next_check(
    cx: &mut Context<'_>,
    id: AlertId,
    post: &SinglePost,
    is_regrouping: bool,
) -> Option<Check> {
    let now = cx.state.now.wall;
    if is_regrouping {
        // The routes of the alert may be those of another configuration.
        return Some(Check { at: now + READINESS_RECHECK, ..post.check });
    }
    let config = cx.state.config;
    let entry = cx.state.alert(id);
    let routes = entry.routes.iter().map(|route| config.tree.route(*route));
    let mut routes = Vec::from_iter(routes.filter(|route| has_steps(cx, route, entry)));
    let stage = post.check.stage;
    if routes.is_empty() {
        return None;
    }
    let first_check = entry.valid_until() - CHECK_LEAD;
    if stage == Stage::New && was_notified_before(cx, &routes, entry, post) {
        // A peer at which the earlier post lingers takes this one for a new firing, and will say
        // so.
        return (cx.has_peers() && now < first_check).then_some(Check { at: first_check, stage });
    }
    if stage == Stage::New && !cx.is_synced {
        return Some(Check { at: now + READINESS_RECHECK, stage });
    }
    if matches!(stage, Stage::New | Stage::Valid) && now < first_check {
        return Some(Check { at: first_check, stage: Stage::Valid });
    }

    if cx.records.acknowledgements().covers(entry.nflog_hash, now) {
        return None;
    }
    let count_on =
        |route: &Route| cx.records.count(&route.receiver, entry.nflog_hash).unwrap_or_default();
    let interruption = routes.iter().filter_map(|route| interruption(count_on(route), post)).max();
    routes.retain(|route| {
        let count = count_on(route);
        count.since.is_some()
            || interruption == Some(Interruption::RepostedAtPeer)
            || !has_ended_at_peer(entry, count)
    });
    routes
        .retain(|route| !cx.state.mute(route, now, Vec::from([id]), Vec::new()).alerts.is_empty());
    let entry = cx.state.alert(id);
    let last_step = routes.iter().filter_map(|route| last_step(cx, route, entry, stage)).max()?;
    // The count has begun again after the last step, and would send all steps a second time.
    if stage == Stage::Lingering && now < last_step && interruption == Some(Interruption::Stopped) {
        return None;
    }
    let may_send_steps = cx.is_synced
        && cx.state.hold(entry).is_none()
        && cx.state.groups.start_at() <= cx.state.now.instant;
    let downtime = cx.state.downtime.period();
    // A step that fell due during a downtime is sent after it.
    let sent_at = if last_step < downtime.start { last_step } else { last_step.max(downtime.end) };
    let own_end = entry.alert.updated_at + config.resolve_timeout;
    let lingers_until = sent_at + LINGER_TIME;
    let (at, stage) = if now < last_step {
        (last_step, Stage::Held)
    } else if !may_send_steps && stage != Stage::Lingering && last_step >= downtime.start {
        (now + READINESS_RECHECK, Stage::Held)
    } else if stage != Stage::Lingering && now < own_end {
        // While its last post is valid, it repeats, inhibits and pages like any alert.
        (own_end.min(lingers_until), Stage::Held)
    } else {
        (lingers_until, Stage::Lingering)
    };
    let at = at.min(now + CHECK_INTERVAL_MAX);
    (now < at).then_some(Check { at, stage })
}

/// What has happened to the count of a single post since it was posted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Interruption {
    /// A mute, or an end at a peer, has stopped it.
    Stopped,
    /// A post that this member has missed has begun a new firing. The alert is held for that one.
    RepostedAtPeer,
}

fn interruption(count: Count, post: &SinglePost) -> Option<Interruption> {
    let is_later = |at: Timestamp| at > post.posted_at + SAME_POST_WITHIN;
    match count.end.filter(|end| is_later(end.seen_at)) {
        Some(end) if end.cause == Cause::Restarted => Some(Interruption::RepostedAtPeer),
        Some(_) => Some(Interruption::Stopped),
        None => is_later(count.not_before).then_some(Interruption::Stopped),
    }
}

/// Returns whether an escalation or a contact list follows the first notification on a route.
fn has_steps(cx: &Context<'_>, route: &Route, entry: &Entry) -> bool {
    first_round(cx, route, entry).is_some() || !first_list(cx, route).is_zero()
}

/// Returns the duration of the contact list of the person whom a route notifies first.
fn first_list(cx: &Context<'_>, route: &Route) -> Duration {
    let contacts = cx.schedule().roster().contacts(&route.receiver, cx.state.now.wall);
    contacts.map(|(delay, _)| delay).max().unwrap_or_default()
}

/// Returns the `after` of the last step in the first round of an alert's escalations on a route.
fn first_round(cx: &Context<'_>, route: &Route, entry: &Entry) -> Option<Duration> {
    let steps = &cx.state.config.extensions().steps;
    let afters = steps.matching(&route.receiver, &entry.alert.labels).flat_map(|escalation| {
        // The step at the end of the period begins the second round.
        let afters = escalation.steps.iter().map(|step| step.after);
        afters.filter(|after| escalation.repeat.is_none_or(|period| *after < period))
    });
    afters.max()
}

/// Returns when the last step of the first round is or was due. Before the count has started, that
/// is an estimate.
fn last_step(cx: &Context<'_>, route: &Route, entry: &Entry, stage: Stage) -> Option<Timestamp> {
    let now = cx.state.now.wall;
    let steps = cx.schedule().steps(&route.receiver, entry.nflog_hash, &entry.alert);
    let last_after = first_round(cx, route, entry).unwrap_or_default();
    if steps.is_empty() {
        return Some(now + last_after.max(first_list(cx, route)).max(READINESS_RECHECK));
    }
    // A handoff after the last step starts no list.
    let is_started = |run: &Arc<ListEntry>| {
        stage != Stage::Lingering
            || run.start <= run.step.first_due_at().max(run.step.since)
            || has_begun(cx, &group_key(route, entry), entry.nflog_hash, run)
    };
    let own = steps.iter().filter(|step| step.after <= last_after);
    let own = own.filter(|step| step.entry.as_ref().is_none_or(is_started));
    own.map(DueStep::first_due_at).max()
}

/// Returns whether the log shows that an alert fired before this post, which is then one of many.
fn was_notified_before(
    cx: &Context<'_>,
    routes: &[&Route],
    entry: &Entry,
    post: &SinglePost,
) -> bool {
    let hash = entry.nflog_hash;
    let is_earlier = |at: Timestamp| at + SAME_POST_WITHIN < post.posted_at;
    let mut counts = routes.iter().filter_map(|route| cx.records.count(&route.receiver, hash));
    if counts.any(|count| count.since.is_some_and(is_earlier)) {
        return true;
    }
    // One integration that has got a resolution proves that the notified firing is over.
    let keys = cx.log.alert_keys(cx.state.config, entry);
    let keys = keys.filter(|key| routes.iter().any(|route| route.receiver == key.receiver));
    let mut logged = keys.filter_map(|key| Some((cx.log.get(&key)?, key))).peekable();
    logged.peek().is_some()
        && logged.all(|(logged, key)| {
            logged.fires(hash)
                && is_earlier(logged.sent_at(hash))
                && !cx.log.has_departed(&key, hash)
        })
}
