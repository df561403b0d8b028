//! The delivery of a summary, which makes the attempts for the notifications above a limit.
//!
//! Before each attempt, its members are decided again. Those that are still due are attached to it,
//! and end as it does. It has no log entry of its own.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::{mem::take, time::Duration};

use campana_integrations::nflog::DEFERRED;

use super::{Admission, Limits, Scope, calls::Priority, content, peers};
use crate::{
    delivery::{Basis, End, Failure, Finished, Plan, RETRY_WAIT_MAX},
    engine::{
        context::Context,
        notification_log::integration_data,
        notifier::{
            Notifier,
            pacing::Pacing,
            throttle::{Target, Urgency},
            wait::Wait,
        },
        submission::{NO_FLUSH, hashes},
    },
    id::DeliveryId,
    label::Severity,
    nflog::{Decision, Key, Reason, SkipReason, Value},
    notify::News,
    time::Instant,
};

/// How long a summary waits for the other groups of a burst, which are flushed in batches.
pub(super) const GATHER_TIME: Duration = Duration::from_secs(1);

/// The minimum time between two summaries to one destination.
pub(super) const SUMMARY_INTERVAL: Duration = Duration::from_secs(60);

type Store = BTreeMap<String, Value>;

#[derive(Debug)]
pub(super) struct Summary {
    scope: Scope,
    /// That of its most urgent member.
    urgency: Urgency,
    /// The members that wait for the next attempt.
    waiting: BTreeSet<DeliveryId>,
    /// The members in the current or last attempt.
    attached: Vec<(DeliveryId, Reason)>,
    /// Whether the members are being decided for an attempt.
    is_collecting: bool,
}

impl Limits {
    /// Returns the severity of a scope's summary, if members wait for its next attempt.
    pub(super) fn waiting(&self, scope: &Scope) -> Option<Severity> {
        let summary = self.summaries.get(self.by_scope.get(scope)?)?;
        (!summary.waiting.is_empty()).then_some(summary.urgency.severity)
    }
}

impl Notifier {
    /// Adds a delivery to the summary of a scope; a new one gathers `from` a time on. Returns the
    /// summary if its attempt begins now.
    pub(super) fn join_summary(
        &mut self,
        (now, from): (Instant, Instant),
        scope: Scope,
        (member, urgency): (DeliveryId, Urgency),
        (plan, reason): (&Plan, Reason),
    ) -> Option<DeliveryId> {
        let id = *self.limits.by_scope.entry(scope.clone()).or_insert_with(|| {
            let quiet_until = self.limits.quiet_until.get(&scope).copied().unwrap_or_default();
            let due = if self.is_stopping { now } else { quiet_until.max(from + GATHER_TIME) };
            let (deadline, log_key) = (due + plan.deadline.since(plan.due), scope.key.clone());
            let mut own =
                Plan { flight: NO_FLUSH, since: due, due, deadline, log_key, ..plan.clone() };
            Arc::make_mut(&mut own.notification).group_key = scope.key.group_key.clone();
            let id = self.deliveries.open(now, own);
            self.deliveries.wait(id, (due > now).then_some(now));
            id
        });
        let summary = self.limits.summaries.entry(id).or_insert(Summary {
            scope,
            urgency,
            waiting: BTreeSet::new(),
            attached: Vec::new(),
            is_collecting: false,
        });
        summary.urgency = summary.urgency.min(urgency);
        if summary.is_collecting {
            summary.attached.push((member, reason));
        } else {
            summary.waiting.insert(member);
        }
        summary.is_collecting.then_some(id)
    }

    /// Has the members of a due summary decided again. The next call sends it.
    #[cold]
    pub(in crate::engine::notifier) fn decide_summary(
        &mut self,
        cx: &mut Context<'_>,
        id: DeliveryId,
    ) {
        let now = cx.state.now;
        let plan = self.deliveries.plan(id).filter(|_| self.deliveries.is_undecided(id));
        let Some((plan, summary)) = plan.zip(self.limits.summaries.get_mut(&id)) else { return };
        // A call without members must not keep a place in the line.
        let is_empty = cx.state.config.queues_calls(&plan.log_key)
            && summary.attached.is_empty()
            && summary.waiting.iter().all(|it| self.deliveries.plan(*it).is_none());
        if take(&mut summary.is_collecting) || is_empty {
            return self.send_summary(cx, id);
        }
        let (due, own) =
            (plan.due, Priority::new(summary.urgency, summary.scope.audience.as_ref()));
        if now.instant < due && !self.is_stopping {
            // A call takes its place in the line while it gathers its members.
            let in_line = (due <= now.instant + GATHER_TIME).then(|| self.await_phone(cx, id, own));
            let until = in_line.map_or(due.before(GATHER_TIME), |_| due);
            return self.deliveries.wait(id, Some(until));
        }
        let target = Target::of(&self.deliveries.job_for(plan), now.wall);
        let urgency = Urgency { severity: Severity::Critical, since: plan.since };
        self.throttles.leave_queue(id);
        let paced = Pacing::applies_to(&plan.log_key)
            .then(|| self.pacing.hold(cx, &self.deliveries, id))
            .filter(Option::is_some);
        let held = paced
            .or_else(|| Some(self.throttles.hold(now.instant, id, &target, urgency, None)?.1))
            .map(|until| (Wait::RateLimit, until))
            .or_else(|| Some((Wait::Call, Some(self.await_phone(cx, id, own)?))));
        match held {
            Some(_) if self.is_stopping => return self.deliveries.cancel(now.instant, id),
            Some((wait, until)) => return self.wait(cx, id, wait, until),
            None => {}
        }
        if !self.is_stopping
            && let Some((wait, until)) = self.await_lease(cx, id, false)
        {
            return self.wait(cx, id, wait, Some(until));
        }
        let summary = self.limits.summaries.get_mut(&id).expect("just seen");
        summary.is_collecting = true;
        take(&mut summary.attached).iter().for_each(|it| self.deliveries.detach(it.0, id));
        take(&mut summary.waiting).into_iter().for_each(|it| self.deliveries.decide_now(it));
        self.deliveries.decide_now(id);
    }

    fn send_summary(&mut self, cx: &Context<'_>, id: DeliveryId) {
        let (now, summary) = (cx.state.now, &self.limits.summaries[&id]);
        let all_new = News::default();
        let members = summary.attached.iter().filter_map(|(id, reason)| {
            Some((
                self.deliveries.plan(*id)?,
                self.deliveries.news(*id).unwrap_or(&all_new),
                *reason,
            ))
        });
        let (mut decision, mut stored) = (Decision::Skip(SkipReason::NothingFiring), Store::new());
        if let Some((mut notification, mut news, reason)) = content::merge(members) {
            let old = self.deliveries.plan(id).expect("it is undecided");
            let new = hashes(&notification.alerts);
            // Services deduplicate retries by the tick, so other content needs another one.
            let is_same = old.hashes.firing == new.firing && old.hashes.resolved == new.resolved;
            notification.tick = if is_same { old.notification.tick } else { now.wall };
            let plan = Plan { notification: Arc::new(notification), ..old.clone() };
            if self.deliveries.job_for(&plan).destination(now.wall) == summary.scope.destination {
                summary.scope.audience.iter().for_each(|it| it.write(&mut stored));
                news.reply_code = self.reply_code(cx, &plan);
                self.deliveries.renew(id, plan.notification, new, now.wall);
                self.deliveries.set_news(id, news);
                if Pacing::applies_to(&plan.log_key) {
                    self.pacing.on_send(cx, &self.deliveries, id);
                }
                decision = Decision::Notify(reason);
            } else {
                // The labels that the members share would address somebody else.
                for plan in summary.attached.iter().filter_map(|it| self.deliveries.plan(it.0)) {
                    if let Some(open) = self.open.get_mut(&plan.log_key) {
                        open.admission = Admission::Alone;
                    }
                }
            }
        }
        self.decided = Some((id, Basis { wall: now.wall, entry: None }, decision, stored));
    }

    /// Handles an attempt of a summary that will be retried.
    #[cold]
    pub(in crate::engine::notifier) fn on_summary_failure(
        &mut self,
        cx: &mut Context<'_>,
        id: DeliveryId,
        failure: &Failure,
    ) {
        let (now, summary) = (cx.state.now, &self.limits.summaries[&id]);
        let Some(plan) = self.deliveries.plan(id) else { return };
        let target = Target::of(&self.deliveries.job_for(plan), now.wall);
        self.throttles.on_failure(now.instant, id, &target, failure);
        if let Some((_, store)) = &failure.partial {
            // The members record the deferred recipients, who get a summary of their own.
            let end = End::Delivered(Reason::FirstNotification);
            return self.deliveries.conclude(now.instant, id, end, Some(store.clone()), false);
        }
        self.limits.quiet_until.insert(summary.scope.clone(), now.instant + RETRY_WAIT_MAX);
        for plan in summary.attached.iter().filter_map(|it| self.deliveries.plan(it.0)) {
            if let Some(open) = self.open.get_mut(&plan.log_key) {
                open.failures = open.failures.wrapping_add(1);
            }
        }
        if self.is_stopping {
            self.deliveries.cancel(now.instant, id);
        }
    }

    /// Passes the result of a summary to its members.
    #[cold]
    pub(in crate::engine::notifier) fn finish_summary(
        &mut self,
        cx: &mut Context<'_>,
        it: &Finished,
    ) {
        let now = cx.state.now.instant;
        let Some(summary) = self.limits.summaries.remove(&it.id) else { return };
        self.limits.by_scope.remove(&summary.scope);
        let deferred = it.store.as_ref().and_then(|it| it.get(DEFERRED));
        for (id, reason) in summary.attached {
            let Some(plan) = self.deliveries.plan(id) else { continue };
            let mut store = member_store(cx, &plan.log_key, reason, deferred);
            peers::mark_summarized(&mut store, cx.state.now.wall, summary.scope.destination);
            match &it.end {
                End::Delivered(_) if deferred.is_some() => {
                    if let Some(open) = self.open.get(&plan.log_key) {
                        self.record_delivery(cx, open, (plan, reason), Some(store));
                    }
                    self.deliveries.detach(id, it.id);
                }
                End::Delivered(_) => {
                    self.deliveries.conclude(now, id, End::Delivered(reason), Some(store), false);
                }
                // One that has joined late goes on in the next summary, until its own deadline.
                // After a permanent error or a request that was cut off, it fails with the others.
                End::Failed { is_final: false, .. }
                    if now + RETRY_WAIT_MAX < plan.deadline
                        && !it.is_unsure
                        && !self.is_stopping =>
                {
                    self.deliveries.detach(id, it.id)
                }
                End::Failed { .. } => {
                    self.deliveries.conclude(now, id, it.end.clone(), None, it.is_unsure);
                }
                End::Skipped(_) => self.deliveries.detach(id, it.id),
            }
        }
        let pause = match it.end {
            End::Delivered(_) => Some(SUMMARY_INTERVAL),
            End::Failed { .. } => Some(RETRY_WAIT_MAX),
            End::Skipped(_) => None,
        };
        self.limits.quiet_until.extend(pause.map(|pause| (summary.scope, now + pause)));
        for id in summary.waiting {
            if self.is_stopping && matches!(it.end, End::Failed { .. }) {
                self.deliveries.cancel(now, id);
            } else {
                self.deliveries.decide_now(id);
            }
        }
    }
}

/// Returns the data for a member's log entry. The summary's own message ID is left out, so that no
/// group edits that message.
fn member_store(cx: &Context<'_>, key: &Key, reason: Reason, deferred: Option<&Value>) -> Store {
    let mut store = integration_data(cx.log.get(key), reason);
    store.extend(deferred.map(|it| (DEFERRED.into(), it.clone())));
    store
}
