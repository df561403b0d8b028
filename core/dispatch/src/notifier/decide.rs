//! The decision about the notification of a group or a digest, which is made before every attempt.
//! [`Notifier::run_stages`] has the order of the stages.

use alloc::{boxed::Box, collections::BTreeMap, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::id::{DeliveryId, GroupId};
use campana_integrations::Integration;
use campana_model::{
    group::KeepResolved,
    nflog::{
        Decision, Key, Notified, Reason, SkipReason,
        hashes::{has, sorted},
        notified::Deferred,
    },
};

use super::{
    Decided, Notifier,
    facts::{
        audience::{self, Audience, IntegrationData},
        inheritance::HeldPage,
        open::Admission,
        peer_log::PeerLog,
        reached::Firing,
        report::Report,
        retention::page_life,
        verdict::{Delay, Verdict, Wait},
    },
    stages::{
        dedup::{self, Candidate},
        draft::{self, Draft, Rules},
        duties::Duties,
        incidents, mute, news,
        recipients::{self, Selection},
        withdraw,
    },
};
use crate::{
    context::Context,
    delivery::{Basis, Plan},
    notification_log::{Backlog, Cause, Inheritance, integration_data},
    on_call,
};

// The decision.
impl Notifier {
    /// Brings a delivery's notification up to date, decides about it, and acts on the verdict.
    pub(super) fn decide(&mut self, cx: &mut Context<'_>, id: DeliveryId) {
        if !self.deliveries.is_undecided(id) {
            return;
        }
        let now = cx.state.now.wall;
        let mut plan = self.deliveries.plan(id).expect("an undecided delivery has a plan").clone();
        cx.log.mark_refired(now, |key| *key == plan.log_key);
        let open = &mut self.open[id];
        let is_fresh = core::mem::take(&mut open.is_fresh);
        let is_redial = open.is_redial;

        let draft = self.redraft(cx, id, &mut plan, is_fresh);
        let draft = draft.as_ref();
        let entry = cx.log.get(&plan.log_key);
        let basis = Basis { wall: now, entry: entry.map(|entry| entry.timestamp) };
        let candidate = match draft {
            Some(draft) => Candidate::drafted(&plan, draft),
            None => Candidate::plain(&plan, cx.log.pending_alerts(&plan.log_key)),
        };
        // The observers need this result even if an earlier stage delays the notification.
        let mut dedup = dedup::decide(cx, candidate, entry);
        let verdict = self.run_stages(cx, id, &plan, draft, dedup).unwrap_or_else(Verdict::Wait);
        // A limit can postpone a repeat that deduplication has found due.
        if let Verdict::Skip(reason) = verdict {
            dedup = Decision::Skip(reason);
        }

        if is_fresh && !is_redial && matches!(dedup, Decision::Notify(_)) {
            self.phones.allow_redial(cx, &plan);
        }
        self.report_verdict(id, basis, dedup, verdict);
        let data = self.prepare_attempt(cx, id, &plan, draft, verdict);
        if let Some(draft) = draft {
            record_pending(cx, id, &plan, draft, verdict);
        }
        let open = &self.open[id];
        open.debug_assert_valid();
        if !is_fresh || open.resolution_follows {
            cx.log.apply(now, &plan.log_key, Cause::Followed(open.follow_up()));
        }
        let is_retry = open.failed_at.is_some();
        if let Some(decision) = self.act(cx, id, verdict, basis) {
            self.deliveries.set_retry(id, is_retry);
            self.decided = Some(Decided { id, basis, decision, data });
        }
    }

    /// Passes a notification through the stages and gates, until one delays or ends it.
    ///
    /// The muting stages have run before, at the flush or in [`redraft`](Self::redraft). Retry and
    /// set-notifies follow the attempt, in `results.rs`.
    #[inline]
    fn run_stages(
        &mut self,
        cx: &mut Context<'_>,
        id: DeliveryId,
        plan: &Plan,
        draft: Option<&Draft>,
        dedup: Decision,
    ) -> Result<Verdict, Delay> {
        self.leave_gates(cx, id, plan);
        self.settle.after_start()?;
        self.wait_gate(cx, id)?;
        let reason = match dedup {
            Decision::Notify(reason) => reason,
            Decision::Skip(_) if draft.is_some_and(|draft| draft.warms_until.is_some()) => {
                return Err(Wait::WarmUp.until_woken());
            }
            Decision::Skip(reason) => return Ok(Verdict::Skip(reason)),
        };
        self.outage_gate(cx, id, plan)?;
        // A member of a summary has passed these four, which now apply to the summary.
        if self.open[id].admission != Admission::Summarized {
            // The throttle comes first, so that a group which both would hold keeps its rank by
            // urgency in the throttle's queue. `summary_gates` has the opposite order.
            self.throttle_gate(cx, id, plan, reason)?;
            self.pacing_gate(cx, id, plan)?;
            self.reconnect_gate(cx, id, plan)?;
            self.lease_gate(cx, id, plan)?;
        }
        let Some(limit) = cx.state.config.limit(&plan.log_key.receiver) else {
            return Ok(Verdict::Send(reason));
        };
        let audience = draft.and_then(|draft| draft.audience.as_ref());
        self.limit_and_phone_gate(cx, limit, id, plan, reason, audience)
    }

    /// Reports a decision once per delivery, and each new reason for a wait.
    fn report_verdict(&mut self, id: DeliveryId, basis: Basis, dedup: Decision, verdict: Verdict) {
        let wait = if let Verdict::Wait(delay) = verdict { Some(delay.wait) } else { None };
        // While the cluster or the warm-up delays a notification, nothing is decided yet.
        if wait.is_none_or(Wait::is_receiver) {
            let is_first = self.deliveries.take_new(id);
            if is_first {
                self.reports.push_back(Report::LookedUp(basis.entry.is_some()));
            }
            if is_first || matches!(dedup, Decision::Skip(_)) {
                self.reports.push_back(Report::Decided(id, dedup));
            }
        }
        // A wait with nothing to send delays nobody.
        let is_due = matches!(dedup, Decision::Notify(_)) || wait == Some(Wait::WarmUp);
        let wait = if is_due { wait } else { None };
        let previous = core::mem::replace(&mut self.open[id].wait, wait);
        if let Some(wait) = wait
            && previous != Some(wait)
        {
            self.reports.push_back(Report::Delayed(id, wait));
        }
    }

    /// Gives a delivery the changes and the recipients of its next attempt. Returns the data for
    /// the integration.
    #[inline]
    fn prepare_attempt(
        &mut self,
        cx: &Context<'_>,
        id: DeliveryId,
        plan: &Plan,
        draft: Option<&Draft>,
        verdict: Verdict,
    ) -> IntegrationData {
        let mut data = IntegrationData::new();
        if let Verdict::Send(reason) | Verdict::Join(reason, _) = verdict {
            let entry = cx.log.get(&plan.log_key);
            data = integration_data(entry, reason);
            if let Some(draft) = draft.filter(|_| plan.integration.kind.pages_once_per_key())
                && let Some(open) =
                    incidents::after(cx, plan, draft, || self.deliveries.job_for(plan))
            {
                open.write(&mut data);
            }
            let mut news = news::collect(cx, &self.open[id], plan, entry, draft);
            if cx.state.config.takes_replies(&plan.log_key.receiver) {
                news.reply_code = self.reply_code(cx, plan);
            }
            self.deliveries.set_news(id, news);
        }
        if let Verdict::Send(_) = verdict {
            self.count_for_pacing(cx, id, plan);
        }
        let audience = draft.and_then(|draft| draft.audience.as_ref());
        if let Some(audience) = audience {
            audience.write(&mut data);
        }
        self.open[id].audience = audience.cloned().map(Box::new);
        data
    }

    /// Lets a delivery wait or join its summary, or returns the decision with which it goes on.
    #[inline]
    fn act(
        &mut self,
        cx: &Context<'_>,
        id: DeliveryId,
        verdict: Verdict,
        basis: Basis,
    ) -> Option<Decision> {
        let now = cx.state.now;
        let delay = match verdict {
            Verdict::Send(reason) => return Some(Decision::Notify(reason)),
            Verdict::Skip(reason) => return Some(Decision::Skip(reason)),
            Verdict::Join(..) => {
                self.deliveries.attach(id, basis);
                return None;
            }
            Verdict::Wait(delay) => delay,
        };
        match delay.wait {
            // The delivery ends, so that it does not delay other alerts. The group flushes again.
            Wait::WarmUp => return Some(Decision::Skip(SkipReason::WarmUp)),
            // A shutdown sends the summary at once, and waits for the short pause after a claim.
            Wait::Limit | Wait::OwnLease => self.wait(cx, id, delay),
            _ if !self.is_stopping => self.wait(cx, id, delay),
            Wait::RateLimit | Wait::EndpointDown | Wait::Call => {
                self.deliveries.cancel(now.instant, id);
            }
            // The next start returns the resolved alerts that a receiver lacks to their groups.
            Wait::ClusterSync | Wait::PeerPosition | Wait::PeerLease => {
                return Some(Decision::Skip(SkipReason::ClaimedByPeer));
            }
        }
        None
    }
}

// The content.
impl Notifier {
    /// Gives a plan the alerts and recipients that are due now, or returns `None` to keep it.
    #[inline]
    fn redraft(
        &mut self,
        cx: &mut Context<'_>,
        id: DeliveryId,
        plan: &mut Plan,
        is_fresh: bool,
    ) -> Option<Draft> {
        let mut old = None;
        if !is_fresh {
            if !self.may_refresh(cx, id, plan) {
                return None;
            }
            old = Some(plan.hashes.clone());
            self.mute_again(cx, id, plan);
        }
        let group = self.open[id].group;
        let mut draft = self.draft(cx, id, group, plan, &[]);
        if !cx.log.deferred(&plan.log_key).is_empty() {
            draft.audience = self.choose_audience(cx, id, plan, &draft);
        }
        let key = &plan.log_key;
        if group.is_some_and(|group| !cx.has_group(group, key))
            && cx.state.groups.has_key(&key.group_key)
        {
            // Its group is gone, and the pending alerts are those of a later one with the same key.
            draft.pending = cx.log.pending_alerts(key).into();
        }
        let new = &plan.hashes;
        if old.is_some_and(|old| old.firing != new.firing || old.resolved != new.resolved) {
            // Services deduplicate retries by the tick, so other content needs another one.
            Arc::make_mut(&mut plan.notification).tick = cx.state.now.wall;
        }
        let open = &mut self.open[id];
        open.is_belated = draft.is_belated();
        open.is_step = draft.is_escalation;
        open.resolution_follows = draft.has_revived && (is_fresh || open.resolution_follows);
        self.deliveries.renew(id, plan.notification.clone(), plan.hashes.clone(), plan.as_of);
        Some(draft)
    }

    /// Returns whether a notification that has waited may take the alerts that its group has now.
    /// If a peer has delivered what the flush found, newer alerts are for the next flush: the first
    /// member may be sending them right now.
    fn may_refresh(&self, cx: &Context<'_>, id: DeliveryId, plan: &Plan) -> bool {
        if !cx.has_peers() {
            return true;
        }
        let has_turn = self.settle.after_start().is_ok() && self.wait_gate(cx, id).is_ok();
        has_turn && dedup::has_news(cx, plan, cx.log.pending_alerts(&plan.log_key))
    }

    /// Gives a plan the alerts that its group or digest has now, and that are not muted now.
    fn mute_again(&self, cx: &mut Context<'_>, id: DeliveryId, plan: &mut Plan) {
        let open = &self.open[id];
        let alerts = match open.group {
            Some(group) => mute::unmuted_alerts(cx, group, open.is_withdrawn, plan),
            None => self.fallbacks.alerts(cx, &plan.log_key),
        };
        mute::refresh(cx, plan, alerts);
    }

    /// Applies the rules for pages to a plan that has the current alerts of a group, under the key
    /// of the open delivery `id`. `resolving` are the alerts which that delivery sends as resolved,
    /// if the plan is that of a later flush.
    pub(super) fn draft(
        &mut self,
        cx: &mut Context<'_>,
        id: DeliveryId,
        group: Option<GroupId>,
        plan: &mut Plan,
        resolving: &[u64],
    ) -> Draft {
        let now = cx.state.now;
        let open = &self.open[id];
        let duties = self.duties(cx, group, plan);
        // A page that has been attempted stays pending.
        let may_be_obsolete = duties.is_step_receiver && open.failures == 0 && cx.has_peers();
        if may_be_obsolete && let Some(group) = group {
            withdraw::delivered_to_predecessor(cx, group, plan);
        }
        // Without `send_resolved`, Alertmanager takes a second outage for delivered until the whole
        // group has ended. The integrations that it lacks do not copy that. Steps have their own
        // rule for new firings.
        let Integration { send_resolved, kind, .. } = &*plan.integration;
        let is_first_receiver = group.is_some() && !duties.is_step_receiver;
        if !send_resolved && kind.notifies_every_firing() && is_first_receiver {
            cx.log.reopen_new_firings(now.wall, plan, cx.state.downtime.period());
        }

        let key = &plan.log_key;
        let mut entry = cx.log.get(key);
        let mut elsewhere = Vec::new();
        let places = &*plan.integration.destination.places;
        if entry.and_then(Notified::reach).is_some_and(|reach| reach.places != places) {
            cx.log.include_new_recipients(now.wall, plan);
            elsewhere = cx.log.sent_elsewhere(key);
            entry = cx.log.get(key);
        }
        let pending = cx.log.pending_alerts(key);
        let is_contested = !pending.is_empty() && cx.log.is_contested(key);
        let has_lapsed_lease = |entry: &_| self.leases.has_lapsed(now.instant, key, entry);
        let rules = Rules {
            cx,
            group,
            pending,
            entry,
            peers: PeerLog::of(cx, entry, plan, self.log_known_until, has_lapsed_lease),
            contested: if is_contested { pending } else { &[] },
            for_other_destination: &elsewhere,
            resolving,
            page_life: if pending.is_empty() { Duration::ZERO } else { self.page_life(cx, plan) },
            duties: &duties,
            is_redial: open.is_redial,
        };
        let mut draft = rules.apply(plan);

        let has_deferred = entry.is_some_and(|entry| !entry.notes().deferred.is_empty());
        if draft.pending.iter().any(|hash| !has(pending, *hash)) {
            // The next attempt is the first for the new alerts.
            self.open[id].failed_at = None;
        }
        if has_deferred {
            recipients::revise(cx, plan, &duties, &mut draft);
        }
        draft::keep_entry_alive(cx, plan, &duties, &draft);
        if let Some(reason) = draft.keeps_resolved {
            cx.state.groups.keep_resolved(plan.flight, reason);
        }
        if draft.has_revived {
            self.hand_over(cx, group, &duties, plan, &mut draft);
        }
        self.schedule_held_back(cx, group, plan, &draft);
        if !draft.aged.is_empty() {
            self.on_aged(cx, plan, core::mem::take(&mut draft.aged), &[]);
        }
        draft
    }

    #[inline]
    fn duties(&self, cx: &Context<'_>, group: Option<GroupId>, plan: &Plan) -> Duties {
        if !on_call::is_in_use(cx.records, cx.state.config) {
            return Duties::default();
        }
        let key = &plan.log_key;
        match group {
            Some(group) if cx.has_group(group, key) => Duties::of_group(cx, group, plan),
            _ => {
                let replaced = self.fallbacks.replaced_receivers(key);
                Duties::of_digest(cx, plan, replaced, self.fallbacks.is_off_duty(cx, key))
            }
        }
    }

    /// Arranges for the alerts that a draft has left out to be decided again.
    #[inline]
    fn schedule_held_back(
        &mut self,
        cx: &mut Context<'_>,
        group: Option<GroupId>,
        plan: &Plan,
        draft: &Draft,
    ) {
        for &id in &draft.disputed {
            // A peer has it as firing. If it is posted as resolved again, it is resolved after all.
            cx.state.alerts.get_mut(id).expect("the draft has just found it").rejoins_when_posted =
                true;
        }
        match (group, draft.warms_until) {
            (Some(group), warms_until) if draft.awaits_post || warms_until.is_some() => {
                self.withheld.add(&mut cx.state, group, warms_until);
            }
            (None, Some(warms_until)) => self.fallbacks.hasten(warms_until, &plan.log_key),
            _ => {}
        }
    }

    /// Moves the undelivered alerts that have resolved from a person whose shift has ended to the
    /// successor. Firing alerts get there as steps.
    #[cold]
    fn hand_over(
        &mut self,
        cx: &mut Context<'_>,
        group: Option<GroupId>,
        duties: &Duties,
        plan: &mut Plan,
        draft: &mut Draft,
    ) {
        let key = &plan.log_key;
        let Some(since) = cx.log.pending(key).map(|pending| pending.since) else { return };
        let route = match group.and_then(|group| cx.state.groups.get(group)) {
            Some(group) if duties.is_off_duty => Some(cx.state.config.tree.route(group.route)),
            None if self.fallbacks.is_off_duty(cx, key) => None,
            Some(_) | None => return,
        };
        let mut inherited = BTreeMap::<Key, Vec<u64>>::new();
        for copy in plan.notification.alerts.iter().filter(|copy| has(&draft.pending, copy.hash)) {
            let firing = &Firing::of_copy(cx, copy);
            let page = HeldPage { key, firing, is_over: true };
            let heirs = match route {
                Some(route) => page.heirs_by_handoff(cx, route, since),
                None => self.fallbacks.heirs(cx, key),
            };
            match page.bequeath(cx, heirs, &[]) {
                Inheritance::Moves(keys) => {
                    keys.into_iter()
                        .for_each(|to| inherited.entry(to).or_default().push(copy.hash));
                }
                Inheritance::Delivered => {}
                // Nobody has taken over. That holds for every alert, so all pages stay.
                Inheritance::Stays | Inheritance::Abandoned(_) => return,
            }
        }
        let now = cx.state.now.wall;
        for (to, hashes) in inherited {
            cx.log.apply(now, &to, Cause::Due(&sorted(hashes), now));
        }
        let moved = core::mem::take(&mut draft.pending);
        // The fallbacks of that person need not get them either.
        let mut digests = self.fallbacks.used_keys(cx);
        digests.retain(|digest| cx.leads_to_any(&plan.log_key.receiver, digest.replaced));
        for key in Vec::from_iter(digests.into_iter().map(|digest| digest.key)) {
            self.withdraw_pages(cx, key, &moved);
        }
        draft::change(plan, &moved, &[]);
        draft.has_revived = false;
        match group {
            Some(group) => cx.state.groups.schedule_flush(group, cx.state.now.instant),
            None => self.fallbacks.hasten(cx.state.now.instant, &plan.log_key),
        }
    }

    /// Selects the recipients of the next attempt if some are deferred, and adapts the plan to
    /// them.
    #[cold]
    fn choose_audience(
        &mut self,
        cx: &mut Context<'_>,
        id: DeliveryId,
        plan: &mut Plan,
        draft: &Draft,
    ) -> Option<Audience> {
        for (recipient, alerts) in recipients::take_aged(cx, plan, self.page_life(cx, plan)) {
            self.on_aged(cx, plan, alerts, &[recipient]);
        }

        let open = &self.open[id];
        let entry = cx.log.get(&plan.log_key)?;
        let has_news = match dedup::decide(cx, Candidate::drafted(plan, draft), Some(entry)) {
            // A repeat that a limit postpones must not take the place of the follow-ups.
            Decision::Notify(Reason::RepeatIntervalElapsed) => {
                !self.limits.postpones_repeat(cx, open, plan)
            }
            decision => matches!(decision, Decision::Notify(_)),
        };
        let selection = Selection::new(cx, plan, entry, draft, has_news);
        let backlog = Backlog { common: &draft.pending, deferred: &entry.notes().deferred };
        let is_due = |deferred: &&Deferred| {
            !audience::is_left_to_peers(cx, plan, &deferred.recipient)
                && (has_news || !self.phones.awaits_other_numbers(cx, plan, deferred))
        };
        let attempts = selection.attempts(plan, backlog.deferred.iter().filter(is_due));
        let attempts = self.phones.without_missed(id, attempts, backlog);
        let audience = selection.choose(plan, attempts, open.failures)?;
        cx.state.groups.keep_resolved(plan.flight, KeepResolved::RecipientsAreBehind);
        Some(audience)
    }

    pub(super) fn page_life(&self, cx: &Context<'_>, plan: &Plan) -> Duration {
        page_life(cx.state.config, plan, self.lead(cx))
    }
}

/// Enters the pending alerts of a draft into the ledger, with the intent to send them if an attempt
/// follows.
#[inline]
fn record_pending(
    cx: &mut Context<'_>,
    id: DeliveryId,
    plan: &Plan,
    draft: &Draft,
    verdict: Verdict,
) {
    let pending = draft.pending.clone();
    let cause = match verdict {
        // A follow-up changes nothing for the integration as a whole.
        _ if draft.audience.as_ref().is_some_and(Audience::is_follow_up) => Cause::Decided(pending),
        Verdict::Send(_) => Cause::Attempted(pending, id, plan),
        Verdict::Join(_, summary) => Cause::Attempted(pending, summary, plan),
        Verdict::Wait(_) | Verdict::Skip(_) => Cause::Decided(pending),
    };
    cx.log.apply(cx.state.now.wall, &plan.log_key, cause);
}
