//! How acknowledgements and escalation steps affect notifications.

use alloc::{collections::BTreeMap, vec::Vec};

use super::{
    Notifier, Report,
    draft::{self, Draft},
    follow::{is_acknowledged, receipts},
    page::Duty,
};
use crate::{
    alert,
    decision_log::Note,
    delivery::Plan,
    engine::{
        context::Context,
        notification_log::{Cause, alert_keys, group_key},
        on_call,
    },
    id::GroupId,
    nflog::{
        Key,
        hashes::{has, sorted},
    },
    on_call::escalation,
    route::Route,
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

    /// Returns the alerts whose duty has a property, ascending.
    pub(super) fn alerts(&self, has: impl Fn(Duty) -> bool) -> impl Iterator<Item = u64> {
        self.duties.iter().filter(move |it| has(it.1)).map(|it| it.0)
    }

    /// Returns why none of the firing alerts causes a repeat, if that is so.
    #[inline]
    pub(super) fn no_repeat(&self, plan: &Plan) -> Option<Note> {
        let firing = || plan.notification.alerts.iter().filter(|it| !it.resolved).count();
        if self.duties.is_empty() || self.alerts(|it| !it.repeats()).count() < firing() {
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
        &self,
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
        let mut duties = schedule.on_call_receivers(&config.tree.route(group.route).receiver);
        duties.retain(|it| roster.selected(it, pending.since).any(|it| *it == key.receiver));
        let successors = duties.iter().flat_map(|it| roster.selected(it, now.wall));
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
        draft::change(plan, &moved, &[]);
        draft.has_revived = false;
        cx.state.groups.schedule_flush(id, now.instant);
    }

    #[inline]
    pub(super) fn on_call(&self, cx: &Context<'_>, group: Option<GroupId>, plan: &Plan) -> OnCall {
        if on_call::is_in_use(cx.records, cx.state.config) {
            self.find_on_call(cx, group, plan)
        } else {
            OnCall::default()
        }
    }

    fn find_on_call(&self, cx: &Context<'_>, group: Option<GroupId>, plan: &Plan) -> OnCall {
        let (now, config, key) = (cx.state.now.wall, cx.state.config, &plan.log_key);
        let group =
            group.filter(|id| cx.has_group(*id, key)).and_then(|id| cx.state.groups.get(id));
        let source = group.map(|it| &config.tree.route(it.route).receiver);
        let (schedule, entry, owed) = (cx.schedule(), cx.log.get(key), cx.log.owed(key));
        let is_step_receiver = source.is_some_and(|it| *it != key.receiver);
        let mut found = OnCall { is_step_receiver, ..OnCall::default() };
        let recipient = schedule.recipient(source, &key.receiver, entry);
        let is_off_duty = !schedule.schedules.is_empty()
            && match source {
                Some(source) => {
                    recipient.duties.is_empty()
                        && !config
                            .extensions()
                            .split_step_receivers(source)
                            .0
                            .contains(&key.receiver)
                }
                None => self.fallbacks.is_off_duty(cx, key),
            };
        found.is_off_duty = is_off_duty;
        for copy in plan.notification.alerts.iter().filter(|it| !it.resolved) {
            let (hash, stored) = (copy.hash, || cx.state.find(copy).map(|id| cx.state.alert(id)));
            let is_acknowledged = is_acknowledged(cx, hash);
            let steps = source.map(|it| schedule.steps(it, hash, &copy.alert)).unwrap_or_default();
            let (due_at, step) = schedule.last_due(&steps, &recipient).unzip();
            let first = step.filter(|it| it.is_first());
            let is_overdue = due_at.is_some_and(|at| {
                !escalation::is_delivered(entry, hash, at)
                    || has(owed, hash)
                        && entry.and_then(|it| it.kept(hash)).is_some_and(|it| it < at)
            });
            let is_in_doubt = || match first {
                // A first notification waits only if the peers may have ended its count.
                Some(first) => !cx.is_synced && first.since < cx.state.downtime.resumed_at(),
                None => !cx.is_synced || stored().is_some_and(|it| it.is_stale(now)),
            };
            let is_postponed = is_overdue && !has(owed, hash) && is_in_doubt();
            found.is_escalation |= is_overdue && !is_postponed && first.is_none();
            found.is_postponed |= is_postponed;
            let waits = if is_step_receiver {
                // A pending step survives a new firing, but not an end that the peers have handled.
                let stays = || {
                    let resolution =
                        entry.and_then(|it| it.resolution(hash)).filter(|it| it.was_delivered);
                    has(owed, hash)
                        && !is_acknowledged
                        && resolution.map(|it| it.at) < cx.log.pending(key).map(|it| it.since)
                        && stored().is_some_and(|it| !it.restored.is_unconfirmed)
                };
                is_postponed || is_off_duty || due_at.is_none() && !stays()
            } else if is_off_duty && source.is_none() {
                true
            } else if is_acknowledged && receipts::has_failed(cx, key, hash) {
                // A phone that did not answer is not called again.
                true
            } else {
                let failed = self.replaced_receiver(key).filter(|_| is_acknowledged);
                failed.is_some_and(|it| stored().is_some_and(|alert| !lacks_first(cx, alert, it)))
            };
            let duty = match (waits, is_acknowledged) {
                (true, true) => Duty::Withdrawn,
                (true, false) if is_off_duty => Duty::Elsewhere,
                (true, false) => Duty::Waiting,
                (false, true) => Duty::Acknowledged,
                (false, false) if is_overdue && !is_postponed => Duty::Step,
                (false, false) => continue,
            };
            found.duties.push((hash, duty));
        }
        found.duties.sort_unstable_by_key(|it| it.0);
        found
    }

    /// Withdraws the pages of alerts that were acknowledged, from every integration, deferred
    /// recipient and fallback receiver: steps, and retries after a failed receipt. Poll afterwards.
    pub(in crate::engine) fn withdraw_acknowledged(
        &mut self,
        cx: &mut Context<'_>,
        hashes: Vec<u64>,
    ) {
        let (config, hashes) = (cx.state.config, sorted(hashes));
        let has_steps = config.extensions().has_steps();
        if !has_steps && cx.records.messages().is_empty() {
            return;
        }
        let mut pages: BTreeMap<Key, Vec<u64>> = BTreeMap::new();
        for (_, alert) in cx.state.alerts.iter().filter(|(_, it)| has(&hashes, it.nflog_hash)) {
            let hash = alert.nflog_hash;
            let is_step = |key: &Key| {
                let is_first = routes(cx, alert)
                    .any(|it| it.receiver == key.receiver && group_key(it, alert) == key.group_key);
                !is_first
                    || has(cx.log.owed(key), hash)
                        && cx.log.get(key).is_some_and(|it| it.fires(hash))
            };
            let own = alert_keys(config, alert).map(|key| (is_step(&key), key));
            let digests = self.fallbacks.keys(config);
            let digests = digests.map(|(failed, key)| (!lacks_first(cx, alert, failed), key));
            for (is_step, key) in own.chain(digests).filter(|it| cx.log.is_pending(&it.1, hash)) {
                let is_retry = || is_acknowledged(cx, hash) && receipts::has_failed(cx, &key, hash);
                if has_steps && is_step || is_retry() {
                    pages.entry(key).or_default().push(hash);
                }
            }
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
        self.reports.extend(is_settled.then_some(Report::Settled(key)));
    }
}

fn routes<'a>(cx: &'a Context<'_>, alert: &'a alert::Entry) -> impl Iterator<Item = &'a Route> {
    alert.routes.iter().map(|it| cx.state.config.tree.route(*it))
}

/// Returns whether an alert's first notification is undelivered at `failed`, or at a receiver that
/// falls back to it.
fn lacks_first(cx: &Context<'_>, alert: &alert::Entry, failed: &str) -> bool {
    let config = cx.state.config;
    routes(cx, alert).any(|route| {
        let first = config.receiver(&route.receiver);
        let chain =
            core::iter::successors(first, |it| config.receiver(&it.on_failure.as_ref()?.receiver));
        let mut keys = first.into_iter().flat_map(|it| it.log_keys(group_key(route, alert)));
        config.extensions().schedules.target(&route.receiver).is_none()
            && chain.take(config.receivers.len()).any(|it| *it.name == *failed)
            && !keys.any(|key| cx.log.get(&key).is_some_and(|it| it.fires(alert.nflog_hash)))
    })
}
