//! Summaries, which make the attempts for the notifications above a limit.
//!
//! Before each attempt, a summary's members are decided again. Those that are still due are
//! attached to it, and end as it does. It has no log entry of its own.

mod content;

use alloc::{
    boxed::Box,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};
use core::{mem::take, time::Duration};

use campana_base::{
    id::DeliveryId,
    time::{Instant, Now, Timestamp},
};
use campana_integrations::News;
use campana_labels::Severity;
use campana_model::nflog::{IntegrationSlot, Key, KeyKind, Reason};

use self::content::{Merged, Part};
use crate::{
    context::Context,
    delivery::{Deliveries, End, FailureScope, Finished, Plan, RETRY_WAIT_MAX, Role},
    notifier::facts::{
        audience::Audience,
        limit_marks::{GATHER_TIME, SUMMARY_INTERVAL, Summarized},
        urgency::{Priority, Urgency},
    },
    submission::{NO_FLUSH, hashes},
};

/// The open summaries, and the pauses between them.
#[derive(Debug, Default)]
pub(crate) struct Summaries {
    /// By their own delivery.
    open: BTreeMap<DeliveryId, Summary>,
    by_scope: BTreeMap<Scope, DeliveryId>,
    /// The earliest time of each scope's next summary.
    quiet_until: BTreeMap<Scope, Instant>,
    /// The same by the summaries of peers.
    peers_quiet_until: BTreeMap<Scope, Instant>,
}

/// The properties that the notifications of one summary share.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Scope {
    slot: IntegrationSlot,
    /// The hash of the rendered channel, mailbox or topic.
    destination: u64,
    audience: Option<Audience>,
}

#[derive(Debug)]
struct Summary {
    scope: Scope,
    /// That of its most urgent member.
    urgency: Urgency,
    /// The members that wait for the next attempt.
    waiting: BTreeSet<DeliveryId>,
    /// The members in the current or last attempt.
    attached: Vec<Member>,
    /// Whether the members are being decided for an attempt.
    is_collecting: bool,
    /// Whether its last attempt was rate limited.
    is_rate_limited: bool,
}

/// The delivery of a group in a summary.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Member {
    pub(crate) id: DeliveryId,
    pub(crate) reason: Reason,
}

/// The content of a summary's next attempt.
pub(crate) enum Composed {
    /// No member is due any more.
    Empty,
    /// The labels that the members share would address somebody else than each of them does.
    Misaddressed,
    Ready {
        plan: Box<Plan>,
        news: Box<News>,
        reason: Reason,
        audience: Option<Audience>,
    },
}

/// A summary that has ended.
pub(crate) struct Ended {
    pub(crate) destination: u64,
    /// The members in its last attempt.
    pub(crate) attached: Vec<Member>,
    /// The members that joined after that.
    pub(crate) waiting: BTreeSet<DeliveryId>,
}

impl Scope {
    /// Returns the scope of the summary that a notification to an audience would join.
    pub(crate) fn of(
        deliveries: &Deliveries,
        now: Timestamp,
        plan: &Plan,
        audience: Option<&Audience>,
    ) -> Self {
        // Only the recipients matter, so that the follow-ups of all groups share a summary.
        let audience = match audience {
            Some(Audience::AllBut(skipped)) if skipped.is_empty() => None,
            Some(Audience::FollowUp { recipients, .. }) => {
                Some(Audience::FollowUp { recipients: recipients.clone(), revived: Vec::new() })
            }
            other => other.cloned(),
        };
        let destination = deliveries.job_for(plan).destination(now);
        Self { slot: IntegrationSlot::of(&plan.log_key), destination, audience }
    }
}

impl Summaries {
    /// Returns whether a key is that of a summary which is open, or has just ended.
    pub(crate) fn has_key(&self, key: &Key) -> bool {
        let mut scopes = self.by_scope.keys().chain(self.quiet_until.keys());
        key.kind() == KeyKind::Summary && scopes.any(|scope| scope.slot == IntegrationSlot::of(key))
    }

    /// Returns the severity of a scope's summary, if members wait for its next attempt.
    pub(crate) fn waiting(&self, scope: &Scope) -> Option<Severity> {
        let summary = &self.open[self.by_scope.get(scope)?];
        (!summary.waiting.is_empty()).then_some(summary.urgency.severity)
    }

    /// Returns the summaries that wait to retry an attempt which was rate limited.
    pub(crate) fn rate_limited(&self) -> impl Iterator<Item = DeliveryId> {
        self.open.iter().filter(|(_, summary)| summary.is_rate_limited).map(|(id, _)| *id)
    }

    pub(crate) fn priority(&self, id: DeliveryId) -> Priority {
        let summary = &self.open[&id];
        Priority::new(summary.urgency, summary.scope.audience.as_ref())
    }

    /// Returns the members in the current or last attempt of a summary that have not ended.
    pub(crate) fn attached(
        &self,
        id: DeliveryId,
        deliveries: &Deliveries,
    ) -> impl Iterator<Item = DeliveryId> {
        let members = self.open[&id].attached.iter().map(|member| member.id);
        members.filter(|member| deliveries.plan(*member).is_some())
    }

    /// Returns whether a summary has made no attempt, and all of its members have ended.
    pub(crate) fn is_deserted(&self, id: DeliveryId, deliveries: &Deliveries) -> bool {
        let summary = &self.open[&id];
        summary.attached.is_empty()
            && summary.waiting.iter().all(|member| deliveries.plan(*member).is_none())
    }

    /// Returns when a new summary of a scope is due that gathers its members `from` a time on.
    pub(crate) fn due_at(&self, scope: &Scope, from: Instant) -> Instant {
        self.quiet_until.get(scope).copied().unwrap_or_default().max(from + GATHER_TIME)
    }

    /// Returns the summary of a scope. If there is none, it opens one that is `due` at a time, from
    /// the plan and the urgency of its first member.
    pub(crate) fn find_or_open(
        &mut self,
        deliveries: &mut Deliveries,
        now: Instant,
        due: Instant,
        scope: Scope,
        plan: &Plan,
        urgency: Urgency,
    ) -> DeliveryId {
        if let Some(&id) = self.by_scope.get(&scope) {
            return id;
        }
        let deadline = due + plan.deadline.since(plan.due);
        let log_key = scope.slot.summary_key();
        let role = Role::Summary { is_fallback: plan.role.is_fallback() };
        let mut own =
            Plan { flight: NO_FLUSH, role, since: due, due, deadline, log_key, ..plan.clone() };
        Arc::make_mut(&mut own.notification).group_key = own.log_key.group_key.clone();
        let id = deliveries.open(now, own);
        // It is decided before it is due, so that a call can take its place in the line.
        deliveries.wait(id, (due > now).then_some(now));
        self.by_scope.insert(scope.clone(), id);
        let summary = Summary {
            scope,
            urgency,
            waiting: BTreeSet::new(),
            attached: Vec::new(),
            is_collecting: false,
            is_rate_limited: false,
        };
        self.open.insert(id, summary);
        id
    }

    /// Adds a member to a summary. Returns whether the summary's attempt begins now.
    pub(crate) fn join(&mut self, id: DeliveryId, member: Member, urgency: Urgency) -> bool {
        let summary = self.get_mut(id);
        summary.urgency = summary.urgency.min(urgency);
        if summary.is_collecting {
            summary.attached.push(member);
        } else {
            summary.waiting.insert(member.id);
        }
        summary.is_collecting
    }

    /// Has the members of a due summary decided again, and then the summary itself.
    pub(crate) fn begin_collecting(&mut self, id: DeliveryId, deliveries: &mut Deliveries) {
        let summary = self.get_mut(id);
        summary.is_collecting = true;
        for member in take(&mut summary.attached) {
            deliveries.detach(member.id, id);
        }
        for member in take(&mut summary.waiting) {
            deliveries.decide_now(member);
        }
        deliveries.decide_now(id);
    }

    /// Returns whether a summary was collecting its members, which have all been decided by now.
    pub(crate) fn end_collecting(&mut self, id: DeliveryId) -> bool {
        take(&mut self.get_mut(id).is_collecting)
    }

    /// Merges the attached members of a summary into a successor of its `old` plan.
    pub(crate) fn compose(
        &self,
        id: DeliveryId,
        old: &Plan,
        deliveries: &Deliveries,
        now: Timestamp,
    ) -> Composed {
        let Summary { scope, attached, .. } = &self.open[&id];
        let all_new = News::default();
        let parts = attached.iter().filter_map(|&Member { id, reason }| {
            let news = deliveries.news(id).unwrap_or(&all_new);
            Some(Part { plan: deliveries.plan(id)?, news, reason })
        });
        let Some(Merged { mut notification, news, reason }) = content::merge(parts) else {
            return Composed::Empty;
        };
        let hashes = hashes(&notification.alerts);
        // Services deduplicate retries by the tick, so other content needs another one.
        let is_same = old.hashes.firing == hashes.firing && old.hashes.resolved == hashes.resolved;
        notification.tick = if is_same { old.notification.tick } else { now };
        let plan = Plan { notification: Arc::new(notification), hashes, ..old.clone() };
        if deliveries.job_for(&plan).destination(now) != scope.destination {
            return Composed::Misaddressed;
        }
        let audience = scope.audience.clone();
        Composed::Ready { plan: Box::new(plan), news: Box::new(news), reason, audience }
    }

    /// Notes an attempt that has reached nobody and will be retried.
    pub(crate) fn on_failed_attempt(&mut self, id: DeliveryId, now: Instant, scope: FailureScope) {
        self.get_mut(id).is_rate_limited = scope == FailureScope::RateLimit;
        self.quiet_until.insert(self.open[&id].scope.clone(), now + RETRY_WAIT_MAX);
    }

    /// Removes a summary that has ended, and begins the pause before the next one.
    pub(crate) fn on_finished(&mut self, now: Instant, finished: &Finished) -> Ended {
        let Summary { scope, attached, waiting, .. } =
            self.open.remove(&finished.id).expect("a summary is open until its delivery has ended");
        self.by_scope.remove(&scope);
        let destination = scope.destination;
        let pause = match finished.end {
            End::Delivered(_) => Some(SUMMARY_INTERVAL),
            End::Failed { .. } => Some(RETRY_WAIT_MAX),
            End::Skipped(_) => None,
        };
        if let Some(pause) = pause {
            self.quiet_until.insert(scope, now + pause);
        }
        Ended { destination, attached, waiting }
    }

    /// Notes that a peer's summary has had the group of a key.
    pub(crate) fn on_peer_summary(&mut self, now: Now, key: &Key, summary: &Summarized) {
        let age = now.wall.since(summary.at);
        if age < SUMMARY_INTERVAL {
            let destination = summary.destination;
            let scope = Scope { slot: IntegrationSlot::of(key), destination, audience: None };
            let until = self.peers_quiet_until.entry(scope).or_default();
            *until = (now.instant + (SUMMARY_INTERVAL - age)).max(*until);
        }
    }

    /// Returns until when a notification that is pending `since` a time is left to the next summary
    /// of a peer. Each of its alerts waits for about one interval and this member's `lead`.
    pub(crate) fn left_to_peers(
        &self,
        cx: &Context<'_>,
        scope: &Scope,
        key: &Key,
        since: Instant,
        lead: Duration,
    ) -> Option<Instant> {
        let now = cx.state.now;
        // If a peer has delivered a part of the notification, the rest has been pending since then.
        let pending_since = cx.log.pending(key).map(|pending| pending.since);
        let rest_since = pending_since.or(cx.log.get(key).map(|entry| entry.timestamp));
        let rest_since = rest_since.map_or(since, |at| now.instant.before(now.wall.since(at)));
        let since = rest_since.clamp(since, since + SUMMARY_INTERVAL);
        // After a summary of a later member, the first one takes over again.
        let own = if lead.is_zero() { None } else { self.quiet_until.get(scope) };
        let quiet_until = *own.max(self.peers_quiet_until.get(scope))?;
        let until = (quiet_until.min(since + SUMMARY_INTERVAL) + lead).before(GATHER_TIME);
        (until > now.instant).then_some(until)
    }

    /// Removes the pauses that no longer have an effect.
    pub(crate) fn sweep(&mut self, now: Instant) {
        for pauses in [&mut self.quiet_until, &mut self.peers_quiet_until] {
            // Later members count their lead from the end of a pause, so it is kept beyond that.
            pauses.retain(|_, until| *until + SUMMARY_INTERVAL > now);
        }
    }

    fn get_mut(&mut self, id: DeliveryId) -> &mut Summary {
        self.open.get_mut(&id).expect("a summary is open until its delivery has ended")
    }
}
