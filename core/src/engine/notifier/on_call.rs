//! How acknowledgements and escalation steps affect notifications.

use alloc::{collections::BTreeMap, vec::Vec};

use super::{
    Notifier, Report,
    draft::{self, Draft},
    follow::receipts,
};
use crate::{
    alert,
    decision_log::Note,
    delivery::Plan,
    engine::{
        context::Context,
        notification_log::{alert_keys, group_key},
        on_call,
    },
    id::GroupId,
    nflog::{
        Key,
        hashes::{has, sorted, without},
    },
    on_call::escalation,
    route::Route,
};

/// The firing alerts of a notification that are treated specially. The hashes are ascending.
#[derive(Debug, Default)]
pub(super) struct OnCall {
    /// Whether the receiver gets the group's alerts only as steps.
    pub(super) is_step_receiver: bool,
    /// The alerts with a step that is due and not delivered. They are sent even if the receiver has
    /// had them before.
    pub(super) escalated: Vec<u64>,
    /// Whether one of these steps is more than the first notification of a person.
    pub(super) is_escalation: bool,
    /// The alerts that cause no repeat: they are acknowledged, or wait for a step to this receiver.
    pub(super) quiet: Vec<u64>,
    /// Those among them that wait for a step. Only an integration that has them gets them.
    pub(super) waiting: Vec<u64>,
    /// Whether a step is overdue, but waits for the peers' state or for a post of its alert.
    pub(super) is_postponed: bool,
    /// Whether the receiver is the channel of a person who is no longer on call.
    pub(super) is_off_duty: bool,
    /// Whether one of the quiet alerts is not acknowledged.
    has_unacknowledged: bool,
}

impl OnCall {
    /// Returns why none of the firing alerts causes a repeat, if that is so.
    #[inline]
    pub(super) fn no_repeat(&self, plan: &Plan) -> Option<Note> {
        let firing = || plan.notification.alerts.iter().filter(|it| !it.resolved).count();
        let note = if self.has_unacknowledged { Note::StepNotDue } else { Note::Acknowledged };
        (!self.quiet.is_empty() && self.quiet.len() == firing()).then_some(note)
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
            cx.log.add_owed(now.wall, &key, &lacking);
            self.fallbacks.on_owed(now.instant, config, &key.receiver);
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
            let is_acknowledged =
                cx.records.acknowledgements().all_active(hash, now).next().is_some();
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
            found.escalated.extend((is_overdue && !is_postponed).then_some(hash));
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
            if waits || is_acknowledged {
                found.has_unacknowledged |= !is_acknowledged;
                found.quiet.push(hash);
                found.waiting.extend(waits.then_some(hash));
            }
        }
        found.escalated.sort_unstable();
        found.quiet.sort_unstable();
        found.waiting.sort_unstable();
        found
    }

    /// Withdraws the pending steps of alerts that were acknowledged: for every integration, every
    /// deferred recipient and every fallback receiver. Poll afterwards.
    pub(in crate::engine) fn withdraw_steps(&mut self, cx: &mut Context<'_>, hashes: Vec<u64>) {
        let (now, config, hashes) = (cx.state.now.wall, cx.state.config, sorted(hashes));
        let mut steps: BTreeMap<Key, Vec<u64>> = BTreeMap::new();
        for (_, alert) in cx.state.alerts.iter().filter(|(_, it)| has(&hashes, it.nflog_hash)) {
            let hash = alert.nflog_hash;
            let is_step = |key: &Key| {
                let is_first = routes(cx, alert)
                    .any(|it| it.receiver == key.receiver && group_key(it, alert) == key.group_key);
                !is_first
                    || has(cx.log.owed(key), hash)
                        && cx.log.get(key).is_some_and(|it| it.fires(hash))
            };
            let digests = self.fallbacks.keys(config).filter(|it| !lacks_first(cx, alert, it.0));
            for key in alert_keys(config, alert).filter(is_step).chain(digests.map(|it| it.1)) {
                steps.entry(key).or_default().push(hash);
            }
        }
        for (key, hashes) in steps {
            let hashes = sorted(hashes);
            let mut deferred =
                cx.log.get(&key).map(|it| it.notes().deferred.clone()).unwrap_or_default();
            deferred.iter_mut().for_each(|it| it.pending.retain(|hash| !has(&hashes, *hash)));
            cx.log.set_deferred(now, &key, deferred);
            let Some(pending) = cx.log.pending(&key) else { continue };
            let owed = without(&pending.owed, &hashes);
            if owed.len() == pending.owed.len() {
                continue;
            }
            // A queued notification has its content already.
            self.deliveries.invalidate_decisions();
            let is_settled = owed.is_empty() && self.failed.remove(&key).is_some();
            cx.log.set_owed(now, &key, owed, None);
            self.reports.extend(is_settled.then_some(Report::Settled(key)));
        }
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
