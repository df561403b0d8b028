//! The decision whether a notification is sent now, later or never.

use alloc::{boxed::Box, collections::BTreeMap, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use super::{
    Abandoned, Notifier, Open, Report,
    draft::{self, Draft, OWED_GRACE, Rules},
    lease::Start,
    limit::Admission,
    lost::Backlog,
    news,
    on_call::withdraw_obsolete,
    pacing::Pacing,
    peer_log::PeerLog,
    recipients::{self, Audience},
    throttle::{Target, Urgency},
    wait::Wait,
};
use crate::{
    alert::{Mark, firing},
    delivery::{Basis, Plan},
    engine::{
        context::Context,
        dispatcher,
        notification_log::{Cause, integration_data},
        on_call,
        submission::hashes,
    },
    id::{DeliveryId, GroupId},
    nflog::{
        self, Decision, Notified, Reason, SkipReason,
        hashes::{has, sorted},
    },
    notify::{Notification, NotificationAlert},
    time::Instant,
};

/// The decision about a notification.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Send(Reason),
    /// Send it in the attempt that this summary is about to make.
    Join(Reason, DeliveryId),
    /// Decide again at that time; without one, when the wait is over.
    Wait(Wait, Option<Instant>),
    Skip(SkipReason),
}

impl Notifier {
    /// Decides whether a notification is sent now, later or never. `is_warming` says that alerts
    /// were left out for the warm-up.
    fn verdict(
        &mut self,
        cx: &Context<'_>,
        open: &Open,
        dedup_result: Decision,
        is_warming: bool,
    ) -> Verdict {
        let now = cx.state.now;
        if let Some((wait, until)) = self.cluster_wait(cx, open.since) {
            return Verdict::Wait(wait, until);
        }
        let reason = match dedup_result {
            Decision::Skip(_) if is_warming => return Verdict::Wait(Wait::WarmUp, None),
            Decision::Skip(reason) => return Verdict::Skip(reason),
            Decision::Notify(reason) => reason,
        };
        if open.admission == Admission::Summarized {
            // It has had its turn, and the throttles apply to its summary.
            return Verdict::Send(reason);
        }
        let plan = self.deliveries.plan(open.id).expect("open deliveries have a plan");
        if !self.throttles.is_empty() && !self.limits.is_excess(cx, open, plan, reason) {
            let urgency = Urgency::of(plan, open.since);
            let target = Target::of(&self.deliveries.job_for(plan), now.wall);
            if let Some((wait, until)) =
                self.throttles.hold(now.instant, open.id, &target, urgency, open.failed_at)
            {
                return Verdict::Wait(wait, until);
            }
        }
        if Pacing::applies_to(&plan.log_key)
            && let Some(until) = self.pacing.hold(cx, &self.deliveries, open.id)
        {
            return Verdict::Wait(Wait::RateLimit, Some(until));
        }
        // A call asks for its phone every second, and for its lease again once the phone is free.
        if open.wait == Some(Wait::Call) {
            return Verdict::Send(reason);
        }
        let lease = self.await_lease(cx, open.id, open.wait == Some(Wait::PeerPosition));
        match lease.map(|(wait, until)| (wait, until, self.yields_until(cx, open))) {
            Some((Wait::PeerLease, _, Some(limit))) if limit <= now.instant => {
                Verdict::Send(reason)
            }
            Some((Wait::PeerLease, until, Some(limit))) => {
                Verdict::Wait(Wait::PeerLease, Some(until.min(limit)))
            }
            Some((wait, until, _)) => Verdict::Wait(wait, Some(until)),
            None => Verdict::Send(reason),
        }
    }

    /// Returns until when a first attempt waits for a peer that has notified its group without the
    /// pending alerts. If the group keeps changing, that peer takes one lease after the other.
    fn yields_until(&self, cx: &Context<'_>, open: &Open) -> Option<Instant> {
        let plan = self.deliveries.plan(open.id)?;
        let (now, key) = (cx.state.now, &plan.log_key);
        let since =
            cx.log.pending(key).filter(|it| !it.owed.is_empty() && open.failures == 0)?.since;
        cx.log.get(key)?.notified_at().filter(|at| *at > since + firing::POST_SPREAD)?;
        // The warm-up has probably held them at that peer too.
        let held = plan.notification.alerts.iter().filter_map(|it| cx.state.held_until(&it.alert));
        let since = held
            .filter(|at| *at <= now.instant)
            .fold(now.instant.before(now.wall.since(since)), Ord::max);
        Some(self.position_due_at(cx, since)? + self.peer_timeout)
    }

    /// Takes the lease for a delivery, or returns its wait. One that `was_behind` has waited for
    /// the members before this one.
    #[inline]
    pub(super) fn await_lease(
        &mut self,
        cx: &Context<'_>,
        id: DeliveryId,
        was_behind: bool,
    ) -> Option<(Wait, Instant)> {
        let cluster = cx.cluster.filter(|it| it.member_count() > 1)?;
        let plan = self.deliveries.plan(id).expect("open deliveries have a plan");
        match self.leases.acquire(
            cx.state.now.instant,
            id,
            &plan.log_key,
            self.deliveries.has_slot(id),
            was_behind,
            cluster,
        ) {
            Start::Now => None,
            Start::AfterPeer(until) => Some((Wait::PeerLease, until)),
            Start::AfterClaim(until) => Some((Wait::OwnLease, until)),
        }
    }

    /// Returns when this member's position in the cluster lets it send a notification that has been
    /// pending `since` then.
    pub(super) fn position_due_at(&self, cx: &Context<'_>, since: Instant) -> Option<Instant> {
        let position = cx.cluster.map_or(0, |it| u32::try_from(it.position()).unwrap_or(u32::MAX));
        Some(since.max(self.ready_at?) + self.peer_timeout.saturating_mul(position))
    }

    fn cluster_wait(&self, cx: &Context<'_>, since: Instant) -> Option<(Wait, Option<Instant>)> {
        let now = cx.state.now.instant;
        match self.position_due_at(cx, since) {
            None => Some((Wait::ClusterSync, None)),
            // The next process may not have this disk, and the peers may not have the alerts.
            Some(_) if self.is_stopping => None,
            Some(at) if at > now => Some((Wait::PeerPosition, Some(at))),
            Some(_) if self.catches_up_until > now => {
                Some((Wait::ClusterSync, Some(self.catches_up_until)))
            }
            Some(_) => None,
        }
    }

    /// Brings a delivery's notification up to date, decides about it, and acts on the verdict.
    pub(super) fn decide(&mut self, cx: &mut Context<'_>, id: DeliveryId) {
        let now = cx.state.now.wall;
        let plan = self.deliveries.plan(id).filter(|_| self.deliveries.is_undecided(id));
        let Some(mut plan) = plan.cloned() else { return };
        let Some(mut open) = self.open.get(&plan.log_key).copied() else { return };
        cx.log.mark_refired(now, |key| *key == plan.log_key);
        let is_fresh = core::mem::take(&mut open.is_fresh);
        let mut draft = self.redraft(cx, &mut open, &mut plan, is_fresh);
        let entry = cx.log.get(&plan.log_key);
        let (need, basis) = (
            need(cx, &plan, entry, draft.as_ref()),
            Basis { wall: now, entry: entry.map(|it| it.timestamp) },
        );
        let (verdict, need) = self.pass_gates(cx, &mut open, (&plan, draft.as_ref()), need);
        if is_fresh && !open.is_redial && matches!(need, Decision::Notify(_)) {
            self.limits.redials.allow(cx, &plan);
        }
        self.report(&mut open, basis.entry.is_some(), need, verdict);
        let stored = self.prepare(cx, &open, (&plan, draft.as_ref()), verdict);
        let warms_until = draft.as_ref().and_then(|it| it.warms_until);
        if let Some(Draft { owed, audience, .. }) = draft.take() {
            let cause = match verdict {
                // A follow-up changes nothing for the integration as a whole.
                _ if matches!(audience, Some(Audience::Only(..))) => Cause::Decided(owed),
                Verdict::Send(_) => Cause::Attempted(owed, id, &plan),
                Verdict::Join(_, summary) => Cause::Attempted(owed, summary, &plan),
                Verdict::Wait(..) | Verdict::Skip(_) => Cause::Decided(owed),
            };
            cx.log.apply(now, &plan.log_key, cause);
        }
        if !is_fresh || open.resolution_follows {
            cx.log.apply(now, &plan.log_key, Cause::Followed(open.follow_up()));
        }
        self.open.get_mut(&plan.log_key).into_iter().for_each(|it| *it = open);
        self.act(cx, (&open, &plan), (verdict, basis), warms_until, stored);
    }

    /// Gives a plan the alerts and recipients that are due now, or returns `None` to keep it.
    #[inline]
    fn redraft(
        &mut self,
        cx: &mut Context<'_>,
        open: &mut Open,
        plan: &mut Plan,
        is_fresh: bool,
    ) -> Option<Draft> {
        // If a peer delivered what the flush found, newer alerts are for the next flush: the first
        // member may be sending them right now.
        let is_current = is_fresh
            || !cx.has_peers()
            || self.cluster_wait(cx, open.since).is_none()
                && has_news(cx, plan, cx.log.owed(&plan.log_key));
        if !is_current {
            return None;
        }
        let old = (!is_fresh).then(|| plan.hashes.clone());
        if !is_fresh {
            self.refresh(cx, open, plan);
        }
        let mut draft = self.apply_rules(cx, open, plan, &[]);
        if !cx.log.deferred(&plan.log_key).is_empty() {
            draft.audience = self.choose_audience(cx, open, plan, &draft);
        }
        let key = &plan.log_key;
        if open.group.is_some_and(|it| !cx.has_group(it, key))
            && cx.state.groups.has_key(&key.group_key)
        {
            // Its group is gone, and the pending alerts are those of a later one with the same key.
            draft.owed = cx.log.owed(key).into();
        }
        let new = &plan.hashes;
        if old.is_some_and(|old| old.firing != new.firing || old.resolved != new.resolved) {
            // Services deduplicate retries by the tick, so other content needs another one.
            Arc::make_mut(&mut plan.notification).tick = cx.state.now.wall;
        }
        open.resolution_follows = draft.has_revived && (is_fresh || open.resolution_follows);
        self.deliveries.renew(open.id, plan.notification.clone(), plan.hashes.clone(), plan.as_of);
        Some(draft)
    }

    /// Passes a notification through the cluster's waits, the throttles and the limit, which can
    /// also change the `need` for it.
    #[inline]
    fn pass_gates(
        &mut self,
        cx: &mut Context<'_>,
        open: &mut Open,
        (plan, draft): (&Plan, Option<&Draft>),
        mut need: Decision,
    ) -> (Verdict, Decision) {
        self.throttles.leave_queue(open.id);
        let limit = cx.state.config.limit(&plan.log_key.receiver);
        if limit.is_none() {
            open.admission = Admission::Undecided;
        }
        let is_warming = draft.is_some_and(|it| it.warms_until.is_some());
        let mut verdict = self.verdict(cx, open, need, is_warming);
        if let (Some(limit), Verdict::Send(reason)) = (limit, verdict) {
            let audience = draft.and_then(|it| it.audience.as_ref());
            verdict = self.apply_limit(cx, limit, open, (plan, reason), audience);
            if let Verdict::Skip(reason) = verdict {
                need = Decision::Skip(reason);
            }
        }
        (verdict, need)
    }

    /// Gives a delivery the changes and the recipients of its next attempt. Returns the data for
    /// the integration.
    #[inline]
    fn prepare(
        &mut self,
        cx: &Context<'_>,
        open: &Open,
        (plan, draft): (&Plan, Option<&Draft>),
        verdict: Verdict,
    ) -> BTreeMap<String, nflog::Value> {
        let (mut stored, audience) = (BTreeMap::new(), draft.and_then(|it| it.audience.as_ref()));
        if let Verdict::Send(reason) | Verdict::Join(reason, _) = verdict {
            let entry = cx.log.get(&plan.log_key);
            stored = integration_data(entry, reason);
            let mut news = news::collect(cx, open, plan, entry, draft.map(|it| &it.owed), audience);
            if cx.state.config.takes_replies(&plan.log_key.receiver) {
                news.reply_code = self.reply_code(cx, plan);
            }
            self.deliveries.set_news(open.id, news);
            if Pacing::applies_to(&plan.log_key) && verdict == Verdict::Send(reason) {
                self.pacing.on_send(cx, &self.deliveries, open.id);
            }
        }
        if let Some(audience) = audience {
            audience.write(&mut stored);
            self.audiences.insert(open.id, audience.clone());
        } else if !self.audiences.is_empty() {
            self.audiences.remove(&open.id);
        }
        stored
    }

    /// Lets a delivery make its attempt, wait or end.
    #[inline]
    fn act(
        &mut self,
        cx: &mut Context<'_>,
        (open, plan): (&Open, &Plan),
        (verdict, basis): (Verdict, Basis),
        warms_until: Option<Instant>,
        stored: BTreeMap<String, nflog::Value>,
    ) {
        let (now, id) = (cx.state.now, open.id);
        let decision = match verdict {
            Verdict::Join(..) => return self.deliveries.attach(id, basis),
            Verdict::Wait(Wait::Limit, until) => return self.wait(cx, id, Wait::Limit, until),
            Verdict::Send(reason) => Decision::Notify(reason),
            Verdict::Skip(reason) => Decision::Skip(reason),
            // The delivery ends, so that it does not delay other alerts. The group flushes again.
            Verdict::Wait(Wait::WarmUp, _) => {
                let due_at = now.wall + warms_until.unwrap_or_default().since(now.instant);
                Decision::Skip(SkipReason::RepeatNotDue { due_at })
            }
            Verdict::Wait(wait, _) if self.is_stopping && wait.is_receiver() => {
                return self.deliveries.cancel(now.instant, id);
            }
            Verdict::Wait(wait, _) if self.is_stopping && wait != Wait::OwnLease => {
                cx.state.groups.hold(plan.flight);
                Decision::Skip(SkipReason::ClaimedByPeer)
            }
            Verdict::Wait(wait, until) => return self.wait(cx, id, wait, until),
        };
        self.deliveries.set_retry(id, open.failed_at.is_some());
        self.decided = Some((id, basis, decision, stored));
    }

    /// Lets a delivery wait, and announces or withdraws its lease.
    pub(super) fn wait(
        &mut self,
        cx: &Context<'_>,
        id: DeliveryId,
        wait: Wait,
        until: Option<Instant>,
    ) {
        let lease = match wait {
            Wait::OwnLease => self.announce(cx, id),
            // The peers would meet the same limit.
            Wait::RateLimit | Wait::EndpointDown => None,
            _ => {
                let key = self.deliveries.plan(id).map(|it| &it.log_key);
                key.filter(|it| self.leases.release(id, it)).and_then(|it| self.withdrawal(cx, it))
            }
        };
        self.reports.extend(lease.map(|lease| Report::GossipLease(Box::new(lease))));
        self.deliveries.wait(id, until);
    }

    /// Selects the recipients of the next attempt if some are deferred, and adapts the plan to
    /// them.
    #[cold]
    fn choose_audience(
        &mut self,
        cx: &mut Context<'_>,
        open: &Open,
        plan: &mut Plan,
        draft: &Draft,
    ) -> Option<Audience> {
        let (now, limit) = (cx.state.now.wall, self.gives_up_after(cx, plan));
        let mut deferred = cx.log.deferred(&plan.log_key).to_vec();
        let expired = plan
            .notification
            .alerts
            .iter()
            .filter(|it| it.resolved && now > it.alert.ends_at.at + limit);
        let lost =
            expired.clone().filter(|copy| deferred.iter().any(|it| has(&it.pending, copy.hash)));
        self.abandon(plan, lost.cloned().collect());
        let expired = sorted(expired.map(|it| it.hash).collect());
        deferred.retain_mut(|it| it.retain(|hash| !has(&expired, hash)));
        cx.log.apply(now, &plan.log_key, Cause::Deferred(deferred));

        let entry = cx.log.get(&plan.log_key)?;
        let has_news = match dedup_draft(cx, plan, Some(entry), draft) {
            // A repeat that a limit postpones must not take the place of the follow-ups.
            Decision::Notify(Reason::RepeatIntervalElapsed) => {
                self.limits.repeat_due_at(cx, open, plan).is_none()
            }
            decision => matches!(decision, Decision::Notify(_)),
        };
        let held = recipients::held(cx, plan, entry).map(|it| it.hash);
        let (held, deferred) = (sorted(held.collect()), &entry.notes().deferred);
        let due = deferred.iter().filter(|it| has_news || !self.awaits_other_numbers(cx, plan, it));
        let due = Vec::from_iter(due.cloned());
        let mut all = recipients::audiences(plan, (&due, &held), has_news, draft.may_repeat);
        if let Some(lost) = self.lost.get(&open.id) {
            all = lost.postpone(all, Backlog { common: &draft.owed, deferred });
        }
        // They take turns, so that one which keeps failing delays no other.
        let audience = all[usize::from(open.failures).checked_rem(all.len())?].clone();
        if let Audience::Only(_, revived) = &audience {
            draft::change(plan, &held, revived);
        }
        cx.state.groups.hold(plan.flight);
        Some(audience)
    }

    /// Returns how long after its end an alert stays owed.
    fn gives_up_after(&self, cx: &Context<'_>, plan: &Plan) -> Duration {
        plan.deadline.since(plan.due).min(super::flush_time_max(cx.state.config))
            + self.lead(cx)
            + OWED_GRACE
    }

    fn abandon(&mut self, plan: &Plan, alerts: Vec<NotificationAlert>) {
        if !alerts.is_empty() {
            let reason = "resolved, and still undelivered 15 minutes after its last flush";
            let abandoned = Abandoned { key: plan.log_key.clone(), alerts: alerts.into(), reason };
            self.reports.push_back(Report::Abandoned(Box::new(abandoned)));
        }
    }

    fn report(
        &mut self,
        open: &mut Open,
        has_entry: bool,
        dedup_result: Decision,
        verdict: Verdict,
    ) {
        let wait = if let Verdict::Wait(wait, _) = verdict { Some(wait) } else { None };
        if wait.is_none_or(Wait::is_receiver) {
            let is_first = self.deliveries.take_new(open.id);
            if is_first {
                self.reports.push_back(Report::LookedUp(has_entry));
            }
            if is_first || matches!(dedup_result, Decision::Skip(_)) {
                self.reports.push_back(Report::Decided(open.id, dedup_result));
            }
        }
        let wait = wait
            .filter(|wait| *wait == Wait::WarmUp || matches!(dedup_result, Decision::Notify(_)));
        let has_changed = core::mem::replace(&mut open.wait, wait) != wait;
        self.reports
            .extend(wait.filter(|_| has_changed).map(|wait| Report::Delayed(open.id, wait)));
    }

    /// Takes a flush's `plan` for a key whose delivery is still open.
    pub(super) fn add_to_open(
        &mut self,
        cx: &mut Context<'_>,
        group: Option<GroupId>,
        mut plan: Plan,
    ) {
        let Some(mut open) = self.open.get(&plan.log_key).copied() else { return };
        self.lost.remove(&open.id);
        open.is_redial = false;
        let had_failed = open.failed_at.is_some();
        let was_settled = cx.log.owed(&plan.log_key).is_empty();
        let mut flush = Open { group, ..open };
        // A digest would keep the alerts pending, although a delivery that waits is revised.
        let may_resolve = group.is_some() || self.deliveries.is_in_attempt(open.id);
        let resolving = self
            .deliveries
            .plan(open.id)
            .filter(|_| may_resolve)
            .map(|it| it.hashes.resolved.clone());
        let draft = self.apply_rules(cx, &mut flush, &mut plan, &resolving.unwrap_or_default());
        if has_news(cx, &plan, &draft.owed) {
            cx.state.groups.hold(plan.flight);
            // After a backward step of the clock, an alert fires again without a post. The earlier
            // flush has found it resolved, and would remove it from the group.
            if let Some(earlier) = self.deliveries.plan(open.id).filter(|it| it.as_of > plan.as_of)
            {
                cx.state.groups.hold(earlier.flight);
            }
            open.flush_again = group;
            open.resolution_follows |= draft.has_revived;
        }
        cx.log.apply(cx.state.now.wall, &plan.log_key, Cause::Decided(draft.owed));
        cx.log.apply(cx.state.now.wall, &plan.log_key, Cause::Followed(open.follow_up()));
        (open.failed_at, open.is_withdrawn) = (flush.failed_at, false);
        // A resolution that waits for a summary must not delay an alert within the limit.
        let has_first_alert =
            was_settled && open.wait == Some(Wait::Limit) && !cx.log.owed(&plan.log_key).is_empty();
        if has_first_alert {
            open.admission = Admission::Undecided;
        }
        if has_first_alert || had_failed && open.failed_at.is_none() {
            self.deliveries.decide_now(open.id);
        }
        self.open.insert(plan.log_key, open);
    }

    /// Gives a plan the alerts that its group has now and that are not muted now.
    fn refresh(&mut self, cx: &mut Context<'_>, open: &Open, plan: &mut Plan) {
        let (now, old) = (cx.state.now, &plan.notification);
        let alerts = match open.group {
            None => self.fallbacks.alerts(cx, &plan.log_key.group_key, &plan.log_key.receiver),
            Some(group) if cx.has_group(group, &plan.log_key) => {
                let config = cx.state.config;
                let route = cx.state.groups.get(group).map(|it| config.tree.route(it.route));
                let step = config.receiver(&plan.log_key.receiver);
                let alerts = match step.filter(|it| route.is_some_and(|r| r.receiver != it.name)) {
                    Some(step) => on_call::select(cx, group, step, now.wall),
                    None => dispatcher::select_for_retry(&mut cx.state, cx.log, group),
                };
                cx.state.copy(&alerts)
            }
            // The group ended with a flush that found all alerts muted.
            Some(_) if open.is_withdrawn => Arc::default(),
            // A reload took the receiver away from a group that still fires (rule 9).
            Some(_)
                if cx.state.groups.has_key(&plan.log_key.group_key)
                    && !plan.hashes.firing.is_empty() =>
            {
                Arc::default()
            }
            // A reload removed the group. Its firing and owed alerts are in other groups now.
            Some(_) => {
                let (config, mut left) = (cx.state.config, old.alerts.to_vec());
                left.retain(|copy| {
                    let Some(id) = cx.state.find(copy) else { return copy.resolved };
                    let (entry, key) = (cx.state.alert(id), &plan.log_key);
                    let is_resolved = copy.resolved && entry.alert.is_resolved(now.wall);
                    let Some(route) = entry.routes.first().map(|it| config.tree.route(*it)) else {
                        return is_resolved;
                    };
                    let to = (&key.group_key, config.receiver(&key.receiver));
                    let flush =
                        dispatcher::mute(&mut cx.state, cx.log, to, route, now.wall, [id].into());
                    is_resolved && !flush.alerts.is_empty()
                });
                left.into()
            }
        };
        let new = hashes(&alerts);
        // A resolution that is muted by now must not leave the group unsent.
        if plan.hashes.resolved.iter().any(|hash| !has(&new.resolved, *hash)) {
            cx.state.groups.hold(plan.flight);
        }
        plan.notification = Arc::new(Notification { alerts, ..(**old).clone() });
        (plan.hashes, plan.as_of) = (new, now.wall);
    }

    /// Applies the rules for owed alerts, the warm-up and peers' facts to a plan that has the
    /// current alerts of its group.
    fn apply_rules(
        &mut self,
        cx: &mut Context<'_>,
        open: &mut Open,
        plan: &mut Plan,
        resolving: &[u64],
    ) -> Draft {
        let now = cx.state.now;
        let on_call = self.on_call(cx, open.group, plan);
        open.is_step = on_call.is_escalation;
        open.no_repeat = on_call.no_repeat(plan);
        // A page that has been attempted stays pending.
        if on_call.is_step_receiver
            && open.failures == 0
            && cx.has_peers()
            && let Some(group) = open.group
        {
            withdraw_obsolete(cx, group, plan);
        }

        let (owed, entry) = (cx.log.owed(&plan.log_key), cx.log.get(&plan.log_key));
        let is_contested = !owed.is_empty() && cx.log.is_contested(&plan.log_key);
        let rules = Rules {
            cx,
            group: open.group,
            owed,
            entry,
            peers: PeerLog::of(cx, entry, plan, self.log_known_until, &self.leases),
            contested: if is_contested { owed } else { &[] },
            resolving,
            gives_up_after: if owed.is_empty() {
                Duration::ZERO
            } else {
                self.gives_up_after(cx, plan)
            },
            on_call: &on_call,
            is_redial: open.is_redial,
        };
        let mut draft = rules.apply(plan);
        let is_behind = entry.is_some_and(|it| !it.notes().deferred.is_empty());
        if draft.owed.iter().any(|hash| !has(owed, *hash)) {
            // The next attempt is the first for these alerts.
            open.failed_at = None;
            if draft.exhausted > 0 && draft.exhausted == owed.len() {
                // They must not inherit the wait of pages that have ended.
                cx.log.apply(now.wall, &plan.log_key, Cause::Decided(Arc::default()));
            }
        }
        if is_behind {
            recipients::revise(cx, plan, &on_call, &mut draft);
        }
        let quiet = Vec::from_iter(on_call.alerts(|it| !it.repeats()));
        if !draft.may_repeat && plan.hashes.firing.len() > draft.owed.len() || !quiet.is_empty() {
            // No repeat renews the entry, and a new member would notify again without it.
            cx.log.keep_alive(now.wall, plan);
            cx.log.keep_carried(now.wall, plan, &quiet);
        }
        if draft.keeps_resolved {
            cx.state.groups.hold(plan.flight);
            if let Some(group) = open.group.filter(|_| on_call.is_off_duty && draft.has_revived) {
                self.hand_over(cx, group, plan, &mut draft);
            }
        }
        for &id in &draft.disputed {
            // If it is posted as resolved again, it is resolved after all.
            cx.state.alerts.get_mut(id).expect("just found").is_unheard = true;
        }
        if let Some(group) = open.group.filter(|_| draft.awaits_post || draft.warms_until.is_some())
        {
            self.withheld.add(&mut cx.state, group, &draft);
        }
        if let Some(at) = draft.warms_until.filter(|_| open.group.is_none()) {
            self.fallbacks.hasten(at, &plan.log_key);
        }
        if !draft.expired.is_empty() {
            self.abandon(plan, core::mem::take(&mut draft.expired));
        }
        draft
    }
}

/// Returns whether a plan has anything that its recipients lack. `draft` is its last revision.
#[inline]
fn need(
    cx: &Context<'_>,
    plan: &Plan,
    entry: Option<&Notified>,
    draft: Option<&Draft>,
) -> Decision {
    match draft {
        Some(Draft { audience: Some(Audience::Only(to, _)), .. }) => {
            Decision::Notify(recipients::reason(plan, cx.log.deferred(&plan.log_key), to))
        }
        Some(draft) => dedup_draft(cx, plan, entry, draft),
        None => dedup(cx, plan, entry, cx.log.owed(&plan.log_key)),
    }
}

fn has_news(cx: &Context<'_>, plan: &Plan, owed: &[u64]) -> bool {
    let entry = cx.log.get(&plan.log_key);
    matches!(dedup(cx, plan, entry, owed), Decision::Notify(_))
        || entry.is_some_and(|it| recipients::are_behind(plan, it))
}

/// As [`dedup`], for a plan to which the rules were just applied.
#[inline]
fn dedup_draft(cx: &Context<'_>, plan: &Plan, entry: Option<&Notified>, draft: &Draft) -> Decision {
    match dedup(cx, plan, entry, &draft.owed) {
        _ if draft.is_recovery => Decision::Notify(Reason::SomeAlertsResolved),
        Decision::Notify(Reason::RepeatIntervalElapsed) if !draft.may_repeat => {
            Decision::Skip(SkipReason::RepeatNotDue { due_at: cx.state.now.wall })
        }
        decision => decision,
    }
}

/// Compares a notification with the last one that was delivered.
fn dedup(cx: &Context<'_>, plan: &Plan, entry: Option<&Notified>, owed: &[u64]) -> Decision {
    match compare(plan, entry) {
        // The log may list an owed alert as firing for an earlier episode.
        Decision::Skip(_) | Decision::Notify(Reason::RepeatIntervalElapsed)
            if owed.iter().any(|hash| has(&plan.hashes.firing, *hash)) =>
        {
            Decision::Notify(Reason::NewAlertsAdded)
        }
        Decision::Skip(_) | Decision::Notify(Reason::RepeatIntervalElapsed)
            if entry.is_some_and(|it| has_unreported(cx, plan, it)) =>
        {
            Decision::Notify(Reason::SomeAlertsResolved)
        }
        decision => decision,
    }
}

fn compare(plan: &Plan, entry: Option<&Notified>) -> Decision {
    if plan.notification.alerts.is_empty() {
        return Decision::Skip(SkipReason::NothingFiring);
    }
    let (hashes, tick) = (&plan.hashes, plan.notification.tick);
    let send_resolved = plan.integration.send_resolved;
    nflog::dedup::compare(
        entry,
        &hashes.firing,
        &hashes.resolved,
        send_resolved,
        tick,
        plan.repeat_interval,
    )
}

/// Returns whether a firing group has an alert that fired and ended since its last notification.
#[inline]
fn has_unreported(cx: &Context<'_>, plan: &Plan, entry: &Notified) -> bool {
    if !plan.integration.send_resolved
        || plan.hashes.firing.is_empty()
        || plan.hashes.resolved.is_empty()
    {
        return false;
    }
    // Alertmanager would send any resolved alert that the entry lacks, however old.
    let is_mixed = cx.is_mixed();
    let is_news = |copy: &NotificationAlert| {
        copy.alert.ends_at.at > entry.timestamp
            && entry.resolution(copy.hash).is_none_or(|it| it.at < firing::start(&copy.alert))
            && cx.state.find(copy).is_some_and(|id| cx.state.alert(id).mark != Mark::Suppressed)
    };
    let mut resolved = plan.notification.alerts.iter().filter(|it| it.resolved);
    resolved.any(|it| !has(&entry.resolved, it.hash) && (is_mixed || is_news(it)))
}
