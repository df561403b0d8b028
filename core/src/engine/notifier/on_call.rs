//! How acknowledgements and escalation steps affect notifications.

use alloc::{collections::BTreeMap, vec::Vec};

use super::{
    Notifier, Report,
    draft::{self, Draft},
    due::{self, routes},
    follow::{is_acknowledged, receipts},
    page::Duty,
};
use crate::{
    alert::{self, firing},
    decision_log::Note,
    delivery::Plan,
    engine::{
        context::Context,
        notification_log::{Cause, group_key},
        on_call::{self, counts},
    },
    id::GroupId,
    nflog::{
        Key, Notified,
        hashes::{has, sorted},
    },
    notify::NotificationAlert,
    on_call::escalation::is_delivered,
};

/// The effect of acknowledgements, steps and shifts on a notification.
#[derive(Debug, Default)]
pub(super) struct OnCall {
    /// Whether the receiver gets the group's alerts only as steps.
    pub(super) is_step_receiver: bool,
    /// The duties other than [`Duty::Open`] for the firing alerts, by ascending hash.
    duties: Vec<(u64, Duty)>,
    /// Whether an overdue step is more than the first notification of a person.
    pub(super) is_escalation: bool,
    /// Whether a step is overdue, but waits for the peers' state or for a post of its alert.
    pub(super) is_postponed: bool,
    /// Whether the receiver is the channel of a person who is no longer on call.
    pub(super) is_off_duty: bool,
}

impl OnCall {
    #[inline]
    pub(super) fn duty(&self, hash: u64) -> Duty {
        let index = self.duties.binary_search_by_key(&hash, |it| it.0);
        index.map_or(Duty::Open, |it| self.duties[it].1)
    }

    /// Adds an alert with the duty that it would have without an acknowledgement.
    fn add(&mut self, cx: &Context<'_>, key: &Key, hash: u64, duty: Duty) {
        let duty = match duty {
            _ if !is_acknowledged(cx, hash) => duty,
            _ if duty.pages() && !yields(cx, key, hash) => Duty::Acknowledged,
            _ => Duty::Withdrawn,
        };
        self.duties.extend((duty != Duty::Open).then_some((hash, duty)));
    }

    /// Returns the alerts whose duty has a property, ascending.
    pub(super) fn alerts(&self, has: impl Fn(Duty) -> bool) -> impl Iterator<Item = u64> {
        self.duties.iter().filter(move |it| has(it.1)).map(|it| it.0)
    }

    /// Returns why none of the firing alerts causes a repeat, if that is so.
    #[inline]
    pub(super) fn no_repeat(&self, plan: &Plan) -> Option<Note> {
        let mut firing = plan.notification.alerts.iter().filter(|it| !it.resolved);
        if self.duties.is_empty() || firing.any(|it| self.duty(it.hash).repeats()) {
            return None;
        }
        let mut unacknowledged = self.alerts(|it| matches!(it, Duty::Waiting | Duty::Elsewhere));
        Some(if unacknowledged.next().is_some() { Note::StepNotDue } else { Note::Acknowledged })
    }
}

impl Notifier {
    /// Moves the undelivered alerts that have resolved from a person whose shift has ended to the
    /// successor. Firing alerts get there as steps.
    #[cold]
    pub(super) fn hand_over(
        &mut self,
        cx: &mut Context<'_>,
        id: GroupId,
        plan: &mut Plan,
        draft: &mut Draft,
    ) {
        let (now, config, key) = (cx.state.now, cx.state.config, &plan.log_key);
        let Some((group, pending)) = cx.state.groups.get(id).zip(cx.log.pending(key)) else {
            return;
        };
        let (schedule, roster) = (cx.schedule(), cx.schedule().roster());
        let duties = schedule.on_call_receivers(&config.tree.route(group.route).receiver).iter();
        let duties =
            duties.filter(|it| roster.selected(it, pending.since).any(|it| *it == key.receiver));
        let successors = duties.flat_map(|it| roster.selected(it, now.wall));
        let successors = successors.filter_map(|it| config.receiver(it));
        let keys = Vec::from_iter(successors.flat_map(|it| it.log_keys(key.group_key.clone())));
        if keys.is_empty() {
            return;
        }
        let (since, moved) = (pending.since, core::mem::take(&mut draft.owed));
        for key in keys {
            let entry = cx.log.get(&key).filter(|it| it.timestamp >= since);
            let lacks =
                |hash: &u64| entry.is_none_or(|it| !it.fires(*hash) && !has(&it.resolved, *hash));
            let lacking = Vec::from_iter(moved.iter().copied().filter(lacks));
            cx.log.apply(now.wall, &key, Cause::Due(&lacking, now.wall));
        }
        let fallbacks = self
            .digest_keys(cx)
            .into_iter()
            .filter(|it| due::leads_to(cx, &plan.log_key.receiver, it.0));
        for key in Vec::from_iter(fallbacks.map(|it| it.1)) {
            self.withdraw_pages(cx, key, &moved);
        }
        draft::change(plan, &moved, &[]);
        draft.has_revived = false;
        cx.state.groups.schedule_flush(id, now.instant);
    }

    #[inline]
    pub(super) fn on_call(&self, cx: &Context<'_>, group: Option<GroupId>, plan: &Plan) -> OnCall {
        if !on_call::is_in_use(cx.records, cx.state.config) {
            return OnCall::default();
        }
        let mut found = match group.filter(|id| cx.has_group(*id, &plan.log_key)) {
            Some(id) => of_group(cx, id, plan),
            None => self.of_digest(cx, plan),
        };
        found.duties.sort_unstable_by_key(|it| it.0);
        found
    }

    /// Returns the duties of a fallback receiver, which end with those of the receiver it replaces.
    fn of_digest(&self, cx: &Context<'_>, plan: &Plan) -> OnCall {
        let (now, key, mut found) = (cx.state.now.wall, &plan.log_key, OnCall::default());
        let (failed, is_off_duty) =
            (self.replaced_receiver(key), self.fallbacks.is_off_duty(cx, key));
        for copy in plan.notification.alerts.iter().filter(|it| !it.resolved) {
            let has_ended = is_off_duty
                || failed.zip(cx.state.find(copy)).is_some_and(|(failed, id)| {
                    due::last_page(cx, cx.state.alert(id), failed, &(now..now)).is_none()
                });
            let duty = if has_ended { Duty::Elsewhere } else { Duty::Open };
            found.add(cx, key, copy.hash, duty);
        }
        found
    }

    /// Withdraws the pages of alerts that were acknowledged, from every integration, deferred
    /// recipient and fallback receiver: steps, and whatever [`yields`]. Poll afterwards.
    pub(in crate::engine) fn withdraw_acknowledged(
        &mut self,
        cx: &mut Context<'_>,
        hashes: Vec<u64>,
    ) {
        let (now, config, hashes) = (cx.state.now.wall, cx.state.config, sorted(hashes));
        let has_steps = config.extensions().has_steps();
        if !has_steps && cx.records.messages().is_empty() && config.limits.is_empty() {
            return;
        }
        let mut pages: BTreeMap<Key, Vec<u64>> = BTreeMap::new();
        let mut withdraw = |key: &Key,
                            alerts: &[&alert::Entry],
                            is_step: &dyn Fn(&alert::Entry) -> bool| {
            if cx.log.pending(key).is_none() && cx.log.deferred(key).is_empty() {
                return;
            }
            for alert in alerts.iter().filter(|it| cx.log.is_pending(key, it.nflog_hash)) {
                let hash = alert.nflog_hash;
                if has_steps && is_step(alert) || is_acknowledged(cx, hash) && yields(cx, key, hash)
                {
                    pages.entry(key.clone()).or_default().push(hash);
                }
            }
        };
        for (group, alerts) in cx.state.groups_with(&hashes) {
            for key in cx.log.used_keys(config, config.tree.route(group.route), group.key.clone()) {
                withdraw(&key, &alerts, &|alert| is_step(cx, &key, alert));
            }
        }
        let digests = self.digest_keys(cx);
        let all = cx.state.alerts.iter().map(|it| it.1).take_while(|_| !digests.is_empty());
        let alerts = Vec::from_iter(all.filter(|it| has(&hashes, it.nflog_hash)));
        for (failed, key) in digests {
            withdraw(&key, &alerts, &|it| due::last_page(cx, it, failed, &(now..now)).is_none());
        }
        pages.into_iter().for_each(|(key, hashes)| self.withdraw_pages(cx, key, &sorted(hashes)));
    }

    /// Ends the pages of some alerts under a key, between two decisions. Poll afterwards.
    fn withdraw_pages(&mut self, cx: &mut Context<'_>, key: Key, alerts: &[u64]) {
        cx.log.apply(cx.state.now.wall, &key, Cause::Withdrawn(alerts));
        // A queued notification has its content already.
        self.deliveries.invalidate_decisions();
        let is_settled = cx.log.owed(&key).is_empty()
            && cx.log.deferred(&key).is_empty()
            && self.failed.remove(&key).is_some();
        if is_settled && !self.open.contains(&key) {
            self.leases.forget(&key);
        }
        self.reports.extend(is_settled.then_some(Report::Settled(key)));
    }
}

/// Returns whether even a first notification gives way to an acknowledgement: a call that takes
/// turns, and the retry after a failed receipt.
fn yields(cx: &Context<'_>, key: &Key, hash: u64) -> bool {
    cx.state.config.queues_calls(key) || receipts::failed_at(cx, key, hash).is_some()
}

/// Returns whether the pending page of an alert under a key is a step, and not its first.
fn is_step(cx: &Context<'_>, key: &Key, alert: &alert::Entry) -> bool {
    let is_first = routes(cx, alert)
        .any(|it| it.receiver == key.receiver && group_key(it, alert) == key.group_key);
    let own = cx.state.config.extensions().steps.escalations(&key.receiver);
    !is_first
        || own.iter().flat_map(|it| &it.steps).any(|it| it.receiver == key.receiver)
            && has(cx.log.owed(key), alert.nflog_hash)
            && cx.log.get(key).is_some_and(|it| it.fires(alert.nflog_hash))
}

/// Returns whether the receiver of a log entry has got the current firing of an alert.
fn has_reached(alert: &alert::Entry, entry: &Notified) -> bool {
    let hash = alert.nflog_hash;
    let was_resolved = entry.resolves_delivered(hash) && entry.timestamp > alert.alert.updated_at;
    was_resolved || entry.fires(hash) && firing::started_by(alert, entry.timestamp)
}

/// Ends the pages that the flush at a start has made due to whoever is on call by then, for alerts
/// whose whole firing the peers had sent to a predecessor.
#[cold]
pub(super) fn withdraw_obsolete(cx: &mut Context<'_>, id: GroupId, plan: &Plan) {
    let (key, resumed_at) = (&plan.log_key, cx.state.downtime.resumed_at());
    let start = resumed_at..resumed_at + firing::POST_SPREAD;
    let pending = cx.log.pending(key).filter(|it| start.contains(&it.since));
    let Some((pending, group)) = pending.zip(cx.state.groups.get(id)) else { return };
    let source = &cx.state.config.tree.route(group.route).receiver;
    let entries = counts::first_entries(cx.log, cx.state.config, source, &key.group_key);
    let is_over = |copy: &&NotificationAlert| {
        let firing = firing::earliest_start(&copy.alert)..pending.since;
        let mut ends = entries.iter().filter_map(|it| it.resolution(copy.hash));
        copy.resolved
            && has(&pending.owed, copy.hash)
            && ends.any(|it| it.was_delivered && firing.contains(&it.at))
    };
    let over = sorted(plan.notification.alerts.iter().filter(is_over).map(|it| it.hash).collect());
    if !over.is_empty() {
        cx.log.apply(cx.state.now.wall, key, Cause::Withdrawn(&over));
    }
}

/// Returns the duties of a receiver of a group. A page is due if it is for any route with the
/// group's key, since those share the log entry.
fn of_group(cx: &Context<'_>, id: GroupId, plan: &Plan) -> OnCall {
    let (now, key, schedule) = (cx.state.now.wall, &plan.log_key, cx.schedule());
    let route = cx.state.config.tree.route(cx.state.groups.get(id).expect("it has the key").route);
    let (entry, pending, twins) = (cx.log.get(key), cx.log.pending(key), cx.twins(id));
    let routes = || twins.iter().copied().chain([route]);
    let notified = entry.map(Notified::first_sent_at);
    let recipient = |it| (it, schedule.recipient(Some(it), &key.receiver, notified));
    let entries =
        || counts::first_entries(cx.log, cx.state.config, &route.receiver, &key.group_key);
    let has_reached_anybody = |alert| entries().iter().any(|it| has_reached(alert, it));
    let has_ended = |alert: &alert::Entry| {
        cx.has_peers()
            && alert.restored.is_unconfirmed
            && counts::resolved_at(now, alert, &entries()).is_some()
    };
    let (own, others) = (
        recipient(&route.receiver),
        Vec::from_iter(twins.iter().map(|it| recipient(&it.receiver))),
    );
    let mut found = OnCall {
        is_step_receiver: routes().all(|it| it.receiver != key.receiver),
        is_off_duty: own.1.duties.is_empty() && !routes().any(|it| cx.notifies(it, &key.receiver)),
        ..OnCall::default()
    };
    for copy in plan.notification.alerts.iter().filter(|it| !it.resolved) {
        let (hash, stored) = (copy.hash, || cx.state.find(copy).map(|id| cx.state.alert(id)));
        let is_owed = pending.is_some_and(|it| has(&it.owed, hash));
        let all = others.iter().chain([&own]);
        let due = all.filter_map(|(source, to)| cx.last_due((source, to), hash, &copy.alert));
        // A count that began before the peers' state arrived ends with the next flush.
        let due = due.max_by_key(|it| it.0).filter(|it| {
            it.1.since < cx.state.downtime.resumed_at() || !stored().is_some_and(has_ended)
        });
        let overdue = due.as_ref().filter(|(at, _)| !is_delivered(entry, hash, *at));
        let is_postponed = !is_owed
            && !entry.is_some_and(|it| it.is_unconfirmed(hash) && it.defers(hash) && cx.is_synced)
            && overdue.is_some_and(|(_, step)| match step.is_first() {
                // A first notification waits only if the peers may have ended its count.
                true if !cx.is_synced && step.since < cx.state.downtime.resumed_at() => true,
                // A stale alert pages once, and not again at a handoff.
                true => stored().is_some_and(|it| it.is_stale(now) && has_reached_anybody(it)),
                false => !cx.is_synced || stored().is_some_and(|it| it.is_stale(now)),
            });
        // A pending step survives a new firing, but not an end that the peers have handled.
        let stays = || {
            let resolution = entry.and_then(|it| it.resolution(hash)).filter(|it| it.was_delivered);
            is_owed
                && !is_acknowledged(cx, hash)
                && resolution.map(|it| it.at) < pending.map(|it| it.since)
                && stored().is_some_and(|it| !(has_ended(it) || cx.has_peers() && it.is_stale(now)))
        };
        let duty = match overdue {
            _ if found.is_off_duty => Duty::Elsewhere,
            Some(_) if !is_postponed => Duty::Step,
            _ if !found.is_step_receiver => Duty::Open,
            _ if is_postponed || due.is_none() && !stays() => Duty::Waiting,
            _ => Duty::Open,
        };
        found.is_escalation |= duty == Duty::Step && overdue.is_some_and(|it| !it.1.is_first());
        found.is_postponed |= is_postponed;
        found.add(cx, key, hash, duty);
    }
    found
}
