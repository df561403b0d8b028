//! Notification limits (`limit`): which notifications are sent alone, and which join a summary.
//!
//! A notification above the limit stays an open delivery of its group, so it is pending, muted,
//! journaled and deduplicated like any other. Only its attempt is shared; see [`summary`].

mod content;
mod summary;

use alloc::collections::{BTreeMap, VecDeque};

use self::summary::Summary;
use super::{
    Notifier, Open, decision::Verdict, follow::receipts, recipients::Audience, wait::Wait,
};
use crate::{
    config::Limit,
    delivery::Plan,
    engine::{context::Context, digest::SUMMARY_KEY},
    id::DeliveryId,
    nflog::{Key, Notified, Reason, SkipReason},
    time::Instant,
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

    /// Removes the counts and pauses that no longer have an effect.
    pub(super) fn sweep(&mut self, cx: &Context<'_>) {
        let now = cx.state.now.instant;
        self.quiet_until.retain(|_, until| *until > now);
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
            && self.is_full(cx.state.now.instant, &summary_key(plan), limit)
    }

    fn is_full(&self, now: Instant, key: &Key, limit: Limit) -> bool {
        let oldest = self
            .windows
            .get(key)
            .and_then(|it| it.iter().nth_back(limit.notifications as usize - 1));
        oldest.is_some_and(|at| now.since(*at) < limit.per)
    }

    /// Counts a notification, unless the window is full.
    fn admit(&mut self, now: Instant, key: &Key, limit: Limit) -> bool {
        let has_room = !self.is_full(now, key, limit);
        let times = self.windows.entry(key.clone()).or_default();
        times.drain(..times.partition_point(|at| now.since(*at) >= limit.per));
        times.extend(has_room.then_some(now));
        has_room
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
        let (now, alone) = (cx.state.now, Verdict::Send(reason));
        let is_silent = plan.integration.sent_alerts(&plan.notification).next().is_none();
        // A fallback digest is a summary already.
        if open.admission == Admission::Alone || is_silent || open.group.is_none() {
            return alone;
        }
        let key = summary_key(plan);
        let entry = cx.log.get(&plan.log_key);
        let is_retry =
            matches!(audience, Some(Audience::Only(..))) || follows_failed_receipt(cx, plan);
        if is_resolution(reason) || is_retry {
            if !entry.is_some_and(is_summarized) && open.admission == Admission::Undecided {
                return alone;
            }
        } else if open.admission == Admission::Undecided
            && self.limits.admit(now.instant, &key, limit)
        {
            open.admission = Admission::Alone;
            return alone;
        }
        if reason == Reason::RepeatIntervalElapsed
            && let Some(due_at) = entry.map(|it| it.timestamp + limit.per)
            && due_at > now.wall
        {
            cx.log.keep_alive(now.wall, plan);
            return Verdict::Skip(SkipReason::RepeatNotDue { due_at });
        }
        open.admission = Admission::Summarized;
        self.throttles.remove(now.instant, open.id);
        let audience = audience.and_then(|it| match it {
            Audience::AllBut(skipped) => (!skipped.is_empty()).then(|| it.clone()),
            Audience::Only(to, _) => Some(Audience::Only(to.clone(), [].into())),
        });
        let destination = self.deliveries.job_for(plan).destination(now.wall);
        let scope = Scope { key, destination, audience };
        match self.join_summary(now.instant, scope, open.id, (plan, reason)) {
            None => Verdict::Wait(Wait::Limit, None),
            Some(summary) => Verdict::Join(reason, summary),
        }
    }
}

/// Returns whether a group has been in a summary since its incident began.
pub(super) fn is_summarized(entry: &Notified) -> bool {
    entry.data.contains_key(SUMMARIZED)
}

/// Returns whether all new alerts of a notification were in a message that did not arrive.
fn follows_failed_receipt(cx: &Context<'_>, plan: &Plan) -> bool {
    let Some(entry) = cx.log.get(&plan.log_key) else { return false };
    let mut new = plan.hashes.firing.iter().filter(|it| !entry.fires(**it)).peekable();
    new.peek().is_some() && new.all(|it| receipts::has_failed(cx, &plan.log_key, *it))
}

fn summary_key(plan: &Plan) -> Key {
    Key { group_key: SUMMARY_KEY.into(), ..plan.log_key.clone() }
}

const fn is_resolution(reason: Reason) -> bool {
    matches!(reason, Reason::AllAlertsResolved | Reason::SomeAlertsResolved)
}
