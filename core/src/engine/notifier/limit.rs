//! Notification limits (`limit`): which notifications are sent alone, and which join a summary.
//!
//! A notification above the limit stays an open delivery of its group, so it is pending, muted,
//! journaled and deduplicated like any other. Only its attempt is shared; see [`summary`].

mod calls;
mod content;
pub(super) mod peers;
mod summary;
mod unanswered;

use alloc::collections::{BTreeMap, VecDeque};

use self::{
    calls::{Calls, Priority},
    summary::{SUMMARY_INTERVAL, Summary},
    unanswered::Redials,
};
use super::{
    Notifier, Open, decision::Verdict, follow::receipts, recipients::Audience, throttle::Urgency,
    wait::Wait,
};
use crate::{
    alert::firing::POST_SPREAD,
    config::Limit,
    delivery::{Deliveries, Plan},
    digest_key::SUMMARY_KEY,
    engine::context::Context,
    id::DeliveryId,
    nflog::{Key, Notified, Reason, SkipReason},
    time::{Instant, Timestamp},
};

/// The key in a log entry's data that marks a group as summarized, until its next incident.
const SUMMARIZED: &str = "campana/summarized";

/// The counts and summaries of all integrations with a limit.
#[derive(Debug, Default)]
pub(super) struct Limits {
    /// The times of the counted notifications, by the integration's summary key.
    windows: BTreeMap<Key, VecDeque<Instant>>,
    /// The open summaries, by their own delivery.
    summaries: BTreeMap<DeliveryId, Summary>,
    by_scope: BTreeMap<Scope, DeliveryId>,
    /// The earliest time of each scope's next summary.
    quiet_until: BTreeMap<Scope, Instant>,
    /// The same by the summaries of peers.
    peers_quiet_until: BTreeMap<Scope, Instant>,
    pub(super) calls: Calls,
    pub(super) redials: Redials,
}

/// The properties that the notifications of one summary share.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Scope {
    key: Key,
    /// The hash of the rendered channel, mailbox or topic.
    destination: u64,
    audience: Option<Audience>,
}

/// How the limit has treated a delivery.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Admission {
    #[default]
    Undecided,
    /// It is sent alone, and its retries are free.
    Alone,
    Summarized,
}

impl Limits {
    #[inline]
    pub(super) fn is_summary(&self, id: DeliveryId) -> bool {
        !self.summaries.is_empty() && self.summaries.contains_key(&id)
    }

    /// Returns whether a key is that of a summary which is open, or has just ended.
    pub(super) fn has_summary(&self, key: &Key) -> bool {
        *key.group_key == *SUMMARY_KEY
            && self.by_scope.keys().chain(self.quiet_until.keys()).any(|it| it.key == *key)
    }

    /// Removes the counts and pauses that no longer have an effect.
    pub(super) fn sweep(&mut self, cx: &Context<'_>, deliveries: &Deliveries) {
        let now = cx.state.now.instant;
        self.calls.sweep(now, deliveries);
        self.redials.sweep(cx.state.now.wall);
        for pauses in [&mut self.quiet_until, &mut self.peers_quiet_until] {
            // Later members count their lead from the end.
            pauses.retain(|_, until| *until + SUMMARY_INTERVAL > now);
        }
        self.windows.retain(|key, times| {
            let limit = cx.state.config.limit(&key.receiver);
            limit.zip(times.back()).is_some_and(|(limit, last)| now.since(*last) < limit.per)
        });
    }

    /// Returns whether a notification is certain to be above its limit. It makes no request, and
    /// would only miss its summary in the queue of a throttle.
    pub(super) fn is_excess(
        &self,
        cx: &Context<'_>,
        open: &Open,
        plan: &Plan,
        reason: Reason,
    ) -> bool {
        let Some(limit) = cx.state.config.limit(&plan.log_key.receiver) else { return false };
        open.admission == Admission::Undecided
            && open.group.is_some()
            && !is_resolution(reason)
            && cx.log.deferred(&plan.log_key).is_empty()
            && self.is_full(cx.state.now.instant, plan, limit)
    }

    /// Returns when a repeat is due, if it is above the limit and that is later: once per window.
    pub(super) fn repeat_due_at(
        &self,
        cx: &Context<'_>,
        open: &Open,
        plan: &Plan,
    ) -> Option<Timestamp> {
        let (now, limit) = (cx.state.now, cx.state.config.limit(&plan.log_key.receiver)?);
        let is_excess = open.admission != Admission::Alone
            && open.group.is_some()
            && self.is_full(now.instant, plan, limit);
        Some(cx.log.get(&plan.log_key)?.timestamp + limit.per)
            .filter(|at| is_excess && *at > now.wall)
    }

    /// Returns whether a window has no room for a delivery.
    fn is_full(&self, now: Instant, plan: &Plan, limit: Limit) -> bool {
        let times = self.windows.get(&summary_key(&plan.log_key));
        let counted =
            times.map_or(0, |it| it.len() - it.partition_point(|at| now.since(*at) >= limit.per));
        counted >= limit.notifications as usize
    }

    /// Counts a notification that was sent `at` a time.
    fn count(&mut self, at: Instant, key: Key, limit: Limit) {
        let times = self.windows.entry(key).or_default();
        times.drain(..times.partition_point(|it| at.since(*it) >= limit.per));
        times.insert(times.partition_point(|it| *it <= at), at);
    }
}

impl Notifier {
    /// Returns whether the next notification under a key is part of a summary.
    pub(in crate::engine) fn is_summarized(&self, key: &Key) -> bool {
        self.open.get(key).is_some_and(|it| it.admission == Admission::Summarized)
    }

    /// Applies a limit to a notification that is ready to be sent.
    #[cold]
    pub(super) fn apply_limit(
        &mut self,
        cx: &mut Context<'_>,
        limit: Limit,
        open: &mut Open,
        (plan, reason): (&Plan, Reason),
        audience: Option<&Audience>,
    ) -> Verdict {
        let (now, key, entry) =
            (cx.state.now, summary_key(&plan.log_key), cx.log.get(&plan.log_key));
        if plan.integration.sent_alerts(&plan.notification).next().is_none() {
            return Verdict::Send(reason);
        }
        let is_retry =
            matches!(audience, Some(Audience::Only(..))) || follows_failed_receipt(cx, plan);
        let (is_alone, is_counted) = match open.admission {
            // A fallback digest is a summary already.
            _ if open.group.is_none() => (true, false),
            Admission::Alone => (true, false),
            Admission::Summarized => (false, false),
            _ if is_resolution(reason) || is_retry => (!entry.is_some_and(is_summarized), false),
            Admission::Undecided => (!self.limits.is_full(now.instant, plan, limit), true),
        };
        let urgency = Urgency::of(plan, open.since);
        let priority = Priority::new(urgency, audience);
        let scope = || Scope {
            key: key.clone(),
            destination: self.deliveries.job_for(plan).destination(now.wall),
            audience: audience.and_then(|it| match it {
                Audience::AllBut(skipped) => (!skipped.is_empty()).then(|| it.clone()),
                Audience::Only(to, _) => Some(Audience::Only(to.clone(), [].into())),
            }),
        };
        let joins = || {
            let scope = scope();
            let summary = self.limits.waiting(&scope);
            self.limits.calls.joins(now.instant, open.id, plan, priority, summary)
                || self.has_unanswered_groups(cx, &key)
                // An earlier member may have it in its next summary.
                || !self.lead(cx).is_zero()
                    && self.left_to_peers(cx, &scope, &plan.log_key, open.since).is_some()
        };
        if is_alone && !(open.group.is_some() && cx.state.config.queues_calls(&key) && joins()) {
            if let Some(until) = self.await_phone(cx, open.id, priority) {
                return Verdict::Wait(Wait::Call, Some(until));
            }
            if open.wait == Some(Wait::Call)
                && let Some((wait, until)) = self.await_lease(cx, open.id, false)
            {
                return Verdict::Wait(wait, Some(until));
            }
            if is_counted {
                self.limits.count(now.instant, key, limit);
                open.admission = Admission::Alone;
            }
            return Verdict::Send(reason);
        }
        if reason == Reason::RepeatIntervalElapsed
            && let Some(due_at) = self.limits.repeat_due_at(cx, open, plan)
        {
            cx.log.keep_alive(now.wall, plan);
            return Verdict::Skip(SkipReason::RepeatNotDue { due_at });
        }
        open.admission = Admission::Summarized;
        self.throttles.remove(now.instant, open.id);
        self.limits.calls.leave(open.id);
        let scope = scope();
        let left_until = self.left_to_peers(cx, &scope, &plan.log_key, open.since);
        // The first member's calls wait in its own summary, or later ones would pass them.
        if left_until.is_some() && !(self.lead(cx).is_zero() && cx.state.config.queues_calls(&key))
        {
            return Verdict::Wait(Wait::Limit, left_until);
        }
        let times = (now.instant, left_until.unwrap_or(now.instant));
        match self.join_summary(times, scope, (open.id, urgency), (plan, reason)) {
            None => Verdict::Wait(Wait::Limit, None),
            Some(summary) => Verdict::Join(reason, summary),
        }
    }
}

/// Returns whether a group has been in a summary since its incident began.
pub(super) fn is_summarized(entry: &Notified) -> bool {
    entry.data.contains_key(SUMMARIZED)
}

/// Returns whether all new alerts of a notification were in the last message, which did not arrive.
fn follows_failed_receipt(cx: &Context<'_>, plan: &Plan) -> bool {
    let Some(entry) = cx.log.get(&plan.log_key) else { return false };
    let mut new = plan.hashes.firing.iter().filter(|it| !entry.fires(**it)).peekable();
    let is_last = |at: Timestamp| at + POST_SPREAD >= entry.timestamp;
    new.peek().is_some()
        && new.all(|it| receipts::failed_at(cx, &plan.log_key, *it).is_some_and(is_last))
}

fn summary_key(key: &Key) -> Key {
    Key { group_key: SUMMARY_KEY.into(), ..key.clone() }
}

const fn is_resolution(reason: Reason) -> bool {
    matches!(reason, Reason::AllAlertsResolved | Reason::SomeAlertsResolved)
}
