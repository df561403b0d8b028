//! The flushes of groups and digests: they open deliveries, add to open ones, or withdraw pages.

use alloc::{sync::Arc, vec::Vec};

use campana_base::{
    id::{AlertId, DeliveryId, GroupId},
    time::{Instant, Now},
};
use campana_integrations::Integration;
use campana_model::{
    group::{FlushInProgress, FlushResult, KeepResolved},
    nflog::{
        Key,
        hashes::{has, sorted},
    },
};

use super::{
    Notifier,
    facts::{
        open::{Admission, Open},
        report::Report,
        retention::{is_past_retention, is_unneeded},
        verdict::Wait,
    },
    stages::{dedup, unreached, withdraw},
};
use crate::{
    context::Context,
    delivery::{Basis, Plan, Role, state::FLUSH_TIME_MIN},
    notification_log::{Cause, is_same_integration},
    submission::Submission,
};

// Submissions.
impl Notifier {
    /// Takes a flush's notification for one integration. Returns whether a delivery began; if not,
    /// an earlier one is still open, and the new alerts are pending. Poll afterwards.
    pub fn submit(
        &mut self,
        cx: &mut Context<'_>,
        flush: &Submission,
        integration: &Arc<Integration>,
    ) -> bool {
        let now = cx.state.now;
        let key = key_of(flush, integration);
        let open = match self.open.take_failed(&key) {
            Some(failed) => Open::continuing(&failed, flush.group),
            None => {
                let pending_for = cx.log.pending(&key).map(|pending| now.wall.since(pending.since));
                Open::new(flush.group, now.instant.before(pending_for.unwrap_or_default()))
            }
        };
        let plan = plan_of(now, flush, integration, key.clone(), open.since);
        if let Some(id) = self.open.delivery(&key) {
            self.add_to_open(cx, id, flush.group, plan);
            return false;
        }
        let id = self.deliveries.open(now.instant, plan);
        self.open.insert(key, id, open);
        true
    }

    /// Like [`submit`](Self::submit), for a redial. An open delivery has its pages already.
    pub fn submit_redial(
        &mut self,
        cx: &mut Context<'_>,
        key: &Key,
        flush: &Submission,
        integration: &Arc<Integration>,
    ) {
        if !self.open.is_open(key) {
            self.submit(cx, flush, integration);
            let id = self.open.delivery(key).expect("the key was just submitted");
            self.open[id].is_redial = true;
        }
    }

    /// Like [`submit`](Self::submit), for a fork that continues the retries of an earlier flush.
    pub fn resubmit(
        &mut self,
        cx: &mut Context<'_>,
        flush: &Submission,
        integration: &Arc<Integration>,
    ) {
        self.submit(cx, flush, integration);
        let key = key_of(flush, integration);
        let follow_up = cx.log.pending(&key).map(|pending| pending.follow_up).unwrap_or_default();
        let id = self.open.delivery(&key).expect("the key was just submitted");
        let open = &mut self.open[id];
        open.is_fresh = false;
        open.resolution_follows = follow_up.resolution;
        open.flush_again = if follow_up.news { flush.group } else { None };
    }

    /// Takes a flush's `plan` for a key whose delivery `id` is still open. Its new alerts become
    /// pending, and the group flushes again when that delivery ends.
    fn add_to_open(
        &mut self,
        cx: &mut Context<'_>,
        id: DeliveryId,
        group: Option<GroupId>,
        mut plan: Plan,
    ) {
        let now = cx.state.now.wall;
        self.phones.forget_missed(id);
        self.open[id].is_redial = false;
        let had_failed = self.open[id].failed_at.is_some();
        let had_pages = !cx.log.pending_alerts(&plan.log_key).is_empty();
        // An alert that the open delivery resolves and that fires again needs a new page. For a
        // digest, that holds only during an attempt: the page would stay pending even if the
        // delivery were revised and never sent the resolution.
        let may_resolve = group.is_some() || self.deliveries.is_in_attempt(id);
        let resolving = match self.deliveries.plan(id) {
            Some(earlier) if may_resolve => earlier.hashes.resolved.clone(),
            _ => Arc::default(),
        };
        let draft = self.draft(cx, id, group, &mut plan, &resolving);

        let open = &mut self.open[id];
        if dedup::has_news(cx, &plan, &draft.pending) {
            cx.state.groups.keep_resolved(plan.flight, KeepResolved::EarlierDeliveryIsOpen);
            // The earlier flush has found an alert resolved that fires by the corrected clock.
            if let Some(earlier) = self.deliveries.plan(id)
                && earlier.as_of > plan.as_of
            {
                cx.state.groups.keep_resolved(earlier.flight, KeepResolved::ClockWentBack);
            }
            open.flush_again = group;
            open.resolution_follows |= draft.has_revived;
        }
        cx.log.apply(now, &plan.log_key, Cause::Decided(draft.pending));
        cx.log.apply(now, &plan.log_key, Cause::Followed(open.follow_up()));
        open.is_withdrawn = false;

        // A resolution that waits for a summary must not delay an alert within the limit.
        let has_first_page = !had_pages && !cx.log.pending_alerts(&plan.log_key).is_empty();
        let leaves_summary = has_first_page && open.wait == Some(Wait::Limit);
        if leaves_summary {
            open.admission = Admission::Undecided;
        }
        // New alerts do not wait for the backoff of the earlier ones.
        let ends_backoff = had_failed && open.failed_at.is_none();
        if leaves_summary || ends_backoff {
            self.deliveries.decide_now(id);
        }
    }

    /// Ends the backoff of the delivery of a key, or of all to its integration. Poll afterwards.
    pub fn retry_now(&mut self, key: &Key, all_groups: bool) {
        let is_to_integration = |id: &DeliveryId| {
            self.deliveries.plan(*id).is_some_and(|plan| is_same_integration(&plan.log_key, key))
        };
        let ids = if all_groups {
            Vec::from_iter(self.deliveries.ids().filter(is_to_integration))
        } else {
            Vec::from_iter(self.open.delivery(key))
        };
        for id in ids {
            self.deliveries.decide_now(id);
        }
    }

    /// Flushes the digest of a key at once, if it is one.
    pub fn hasten_digest(&mut self, now: Instant, key: &Key) {
        self.fallbacks.hasten(now, key);
    }

    /// Flushes the next digests that are due. Poll afterwards.
    pub fn flush_digests(&mut self, cx: &mut Context<'_>) {
        for digest in self.fallbacks.take_due(cx.state.now.instant) {
            let pending = self.phones.pending_or_redialed(cx, |key| self.fallbacks.has_digest(key));
            for receiver in self.fallbacks.flush(cx, digest, self.position(cx), pending) {
                let flush = self.fallbacks.submission(cx, digest, receiver, &self.external_url);
                for integration in &receiver.integrations {
                    if flush.notification.alerts.is_empty() {
                        self.withdraw(cx, None, key_of(&flush, integration));
                    } else {
                        self.submit(cx, &flush, integration);
                    }
                }
            }
        }
    }
}

// Withdrawals.
impl Notifier {
    /// Records that a flush has nothing to send under a key: all alerts are muted or gone.
    pub fn withdraw(&mut self, cx: &mut Context<'_>, group: Option<GroupId>, key: Key) {
        // Two routes can have the same key, and only one of them may be muted. A reload can also
        // give the same group another ID.
        let owner = self.open.get(&key).or(self.open.failed(&key)).and_then(|open| open.group);
        if owner != group && owner.is_some_and(|owner| cx.has_group(owner, &key)) {
            return;
        }
        withdraw::muted(cx, group, &key);
        if let Some(id) = self.open.delivery(&key) {
            self.open[id].is_withdrawn = true;
            self.deliveries.decide_now(id);
        } else {
            self.forget_failure(key);
        }
    }

    /// Withdraws the pages that give way to the acknowledgement of some alerts. Poll afterwards.
    pub fn withdraw_acknowledged(&mut self, cx: &mut Context<'_>, hashes: Vec<u64>) {
        let config = cx.state.config;
        // Only steps, the retries after receipts, and calls under a limit give way.
        let may_yield = cx.schedule().has_steps()
            || !cx.records.messages().is_empty()
            || !config.limits.is_empty();
        if !may_yield {
            return;
        }
        let pages = withdraw::acknowledged(cx, &sorted(hashes), &self.fallbacks.used_keys(cx));
        for (key, alerts) in pages {
            self.withdraw_pages(cx, key, &sorted(alerts));
        }
    }

    /// Ends the pages of an alert that fires again, at the broken channels of people whom its last
    /// firing has reached otherwise. Returns whether it had any. Poll afterwards.
    pub fn withdraw_outdated(&mut self, cx: &mut Context<'_>, id: AlertId) -> bool {
        let entry = cx.state.alert(id);
        let (hash, keys) = (entry.nflog_hash, unreached::outdated_pages(cx, entry));
        let has_any = !keys.is_empty();
        for key in keys {
            self.withdraw_pages(cx, key, &[hash]);
        }
        has_any
    }

    /// Ends the pages of some alerts under a key, between two decisions. Poll afterwards.
    pub(super) fn withdraw_pages(&mut self, cx: &mut Context<'_>, key: Key, alerts: &[u64]) {
        cx.log.apply(cx.state.now.wall, &key, Cause::Withdrawn(alerts));
        // A queued notification has its content already.
        self.deliveries.invalidate_decisions();
        if cx.log.backlog(&key).is_empty() {
            self.forget_failure(key);
        }
    }

    /// Forgets that the last delivery under a key has failed, since nothing is left to retry.
    fn forget_failure(&mut self, key: Key) {
        if self.open.take_failed(&key).is_none() {
            return;
        }
        // Its failures must not decide who sends the next notification.
        if !self.open.is_open(&key) {
            self.leases.forget(&key);
        }
        self.reports.push_back(Report::Settled(key));
    }

    /// Removes the alerts that are unneeded or past their retention from the group of a flush that
    /// has failed, or has found a failing delivery still open. Poll afterwards.
    #[cold]
    pub fn expire_resolved(&mut self, cx: &mut Context<'_>, result: &mut FlushResult) {
        let now = cx.state.now;
        let config = cx.state.config;
        let id = result.flight.group;
        let Some(group) = cx.state.groups.get(id) else { return };
        let keys: Vec<Key> =
            cx.log.used_keys(config, config.tree.route(group.route), group.key.clone()).collect();
        let is_failing =
            |key: &Key| self.open.is_open(key) && cx.health.failure(&key.receiver).is_some();
        if result.flight.errors.is_empty() && !keys.iter().any(is_failing) {
            return;
        }
        let interval = config.tree.route(group.route).group_interval;
        let mut resolved = result.flight.resolved.clone();
        resolved.retain(|(alert, _)| {
            cx.state.alerts.get(*alert).is_some_and(|entry| {
                is_past_retention(cx, &keys, entry) || is_unneeded(cx, &keys, entry, interval)
            })
        });
        if resolved.is_empty() {
            return;
        }
        // The flush ends a second time, as if it had delivered just these resolutions.
        let flush = FlushInProgress { errors: Vec::new(), held: false, resolved, ..result.flight };
        FlushResult { left: result.left, gone: result.gone, .. } =
            cx.state.groups.settle(flush, cx.state.alerts);
        let hashes_of =
            |ids: &[AlertId]| sorted(ids.iter().map(|id| cx.state.alert(*id).nflog_hash).collect());
        let left = hashes_of(&result.left);
        let members = hashes_of(cx.state.members(id));
        for key in keys {
            cx.log.forget(now.wall, &key, &left, |hash| has(&members, hash));
            if result.gone.is_some() {
                self.withdraw(cx, Some(id), key);
            }
        }
    }
}

#[inline]
fn key_of(flush: &Submission, integration: &Integration) -> Key {
    integration.log_key(&flush.notification.group_key, &flush.notification.receiver)
}

/// Returns the plan of a flush's notification, which has been pending `since` a time.
#[inline]
fn plan_of(
    now: Now,
    flush: &Submission,
    integration: &Arc<Integration>,
    log_key: Key,
    since: Instant,
) -> Plan {
    let is_group = flush.group.is_some();
    Plan {
        flight: flush.flush_id,
        notification: flush.notification.clone(),
        integration: integration.clone(),
        as_of: now.wall,
        since,
        due: now.instant,
        deadline: now.instant + flush.group_interval.max(FLUSH_TIME_MIN),
        role: if is_group { Role::Group } else { Role::Digest },
        basis: Basis { wall: now.wall, entry: None },
        repeat_interval: flush.repeat_interval,
        log_key,
        hashes: flush.hashes.clone(),
    }
}
