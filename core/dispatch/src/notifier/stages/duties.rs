//! Finds the [`Duty`] of a receiver for each alert: how acknowledgements, escalation steps and
//! shifts affect its notification.

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};

use campana_base::id::GroupId;
use campana_integrations::NotificationAlert;
use campana_model::{
    alert::{self, Watch, firing},
    nflog::{Key, Notified, Pending, SkipReason, hashes::has},
    on_call::escalation::{DueStep, is_delivered},
};

use crate::{
    context::Context,
    delivery::Plan,
    notification_log::keys_of,
    notifier::facts::{due, messages::is_acknowledged, missed, page::Duty},
    on_call::{contact_lists::has_begun, counts, hand_pages::copies},
};

/// The effect of acknowledgements, steps and shifts on a notification.
#[derive(Debug, Default)]
pub(crate) struct Duties {
    /// Whether the receiver gets the group's alerts only as steps.
    pub(crate) is_step_receiver: bool,
    /// The duties other than [`Duty::Open`] for the firing alerts, by ascending hash.
    by_alert: Vec<(u64, Duty)>,
    /// The alerts whose overdue step the destination has got under a former key.
    inherited_steps: BTreeSet<u64>,
    /// Whether an overdue step comes from an escalation.
    pub(crate) is_escalation: bool,
    /// Whether a step is overdue, but waits for the peers' state or for a post of its alert.
    pub(crate) is_postponed: bool,
    /// Whether the receiver is the channel of a person who is no longer on call.
    pub(crate) is_off_duty: bool,
}

impl Duties {
    /// Returns the duties of a receiver of a group. A page is due if it is for any route with the
    /// group's key, since those share the log entry.
    pub(crate) fn of_group(cx: &Context<'_>, id: GroupId, plan: &Plan) -> Self {
        let key = &plan.log_key;
        let group = cx.state.groups.get(id).expect("the caller has found the group");
        let route = cx.state.config.tree.route(group.route);
        let twins = cx.twins(id);
        let routes = || twins.iter().copied().chain([route]);
        let steps = Steps {
            cx,
            key,
            source: &route.receiver,
            entry: cx.log.get(key),
            pending: cx.log.pending(key),
        };
        let schedule = cx.schedule();
        let notified_at = steps.entry.map(Notified::first_sent_at);
        let recipient_of = |source| schedule.recipient(Some(source), &key.receiver, notified_at);
        let own = recipient_of(&route.receiver);
        let of_twins =
            Vec::from_iter(twins.iter().map(|twin| (&twin.receiver, recipient_of(&twin.receiver))));

        let recipients = cx.state.config.recipients(routes());
        let is_notified = || recipients.notifies(&key.receiver, cx.now());
        let mut duties = Self {
            is_step_receiver: routes().all(|route| route.receiver != key.receiver),
            is_off_duty: own.duties.is_empty() && !is_notified(),
            ..Self::default()
        };
        for copy in plan.notification.alerts.iter().filter(|copy| !copy.resolved) {
            let is_lingering = copy.alert.timeout
                && steps.stored(copy).is_some_and(|alert| alert.watch == Watch::Lingering);
            let recipients = of_twins.iter().map(|(source, recipient)| (*source, recipient));
            let due = recipients
                .chain([(&route.receiver, &own)])
                .filter_map(|(source, recipient)| {
                    cx.last_due(source, recipient, copy.hash, &copy.alert)
                })
                .max_by_key(|(due_at, _)| *due_at)
                .filter(|(_, step)| !steps.is_obsolete(copy, step))
                .filter(|_| !copies::has_resolved_original(cx, copy.hash))
                .filter(|(_, step)| !(is_lingering && steps.has_reached_somebody(copy, step)));
            let overdue = due
                .as_ref()
                .filter(|(due_at, _)| !is_delivered(steps.entry, copy.hash, *due_at))
                .map(|(_, step)| step);
            let inherited_at = steps.entry.and_then(|entry| entry.inherited_at(copy.hash));
            if due.as_ref().is_some_and(|(due_at, _)| inherited_at >= Some(*due_at)) {
                duties.inherited_steps.insert(copy.hash);
            }
            let is_postponed = overdue.is_some_and(|step| steps.must_postpone(copy, step));
            let duty = if duties.is_off_duty {
                Duty::Elsewhere
            } else if overdue.is_some() && !is_postponed {
                Duty::Step
            } else if is_lingering && !steps.is_pending(copy) {
                Duty::Lingering
            } else if !duties.is_step_receiver {
                if steps.is_unanswered_again(copy) { Duty::Step } else { Duty::Open }
            } else if is_postponed || (due.is_none() && !steps.outlasts_count(copy)) {
                Duty::Waiting
            } else {
                Duty::Open
            };
            duties.is_escalation |=
                duty == Duty::Step && overdue.is_some_and(DueStep::is_escalation);
            duties.is_postponed |= is_postponed;
            duties.add(cx, key, copy.hash, duty);
        }
        duties.by_alert.sort_unstable_by_key(|(hash, _)| *hash);
        duties
    }

    /// Returns the duties of a fallback receiver, which end with those of the receivers that it has
    /// `replaced`. Without that, the plan is one whose group or digest a reload has removed.
    pub(crate) fn of_digest(
        cx: &Context<'_>,
        plan: &Plan,
        replaced: Option<&[Arc<str>]>,
        is_off_duty: bool,
    ) -> Self {
        let now = cx.state.now.wall;
        let mut duties = Self::default();
        for copy in plan.notification.alerts.iter().filter(|copy| !copy.resolved) {
            let has_ended = is_off_duty
                || replaced.zip(cx.state.find(copy)).is_some_and(|(replaced, id)| {
                    due::last_page(cx, cx.state.alert(id), replaced, &(now..now)).is_none()
                });
            let duty = if has_ended { Duty::Elsewhere } else { Duty::Open };
            duties.add(cx, &plan.log_key, copy.hash, duty);
        }
        duties.by_alert.sort_unstable_by_key(|(hash, _)| *hash);
        duties
    }

    /// Returns the duty for one alert.
    #[inline]
    pub(crate) fn of(&self, hash: u64) -> Duty {
        let Ok(index) = self.by_alert.binary_search_by_key(&hash, |(hash, _)| *hash) else {
            return Duty::Open;
        };
        let (_, duty) = self.by_alert[index];
        duty
    }

    /// Returns the alerts whose duty is not [`Duty::Open`] and `matches`, ascending.
    pub(crate) fn alerts(&self, matches: impl Fn(Duty) -> bool) -> impl Iterator<Item = u64> {
        self.by_alert.iter().filter(move |(_, duty)| matches(*duty)).map(|(hash, _)| *hash)
    }

    /// Returns the alerts with an overdue step that the destination has not got, ascending. A
    /// renamed receiver gets its steps again, but must not open further incidents for them.
    pub(crate) fn new_steps(&self) -> impl Iterator<Item = u64> {
        self.alerts(|duty| duty == Duty::Step).filter(|hash| !self.inherited_steps.contains(hash))
    }

    /// Returns why none of the firing alerts causes a repeat, if that is so.
    #[inline]
    pub(crate) fn no_repeat(&self, plan: &Plan) -> Option<SkipReason> {
        let mut firing = plan.notification.alerts.iter().filter(|copy| !copy.resolved);
        if self.by_alert.is_empty() || firing.any(|copy| self.of(copy.hash).repeats()) {
            return None;
        }
        let has = |wanted| self.by_alert.iter().any(|(_, duty)| *duty == wanted);
        Some(if has(Duty::Waiting) || has(Duty::Lingering) {
            SkipReason::StepNotDue
        } else if has(Duty::Once) {
            SkipReason::PageNotRepeated
        } else if has(Duty::Elsewhere) {
            SkipReason::OffDuty
        } else {
            SkipReason::Acknowledged
        })
    }

    /// Adds an alert with the duty that it would have without an acknowledgement.
    fn add(&mut self, cx: &Context<'_>, key: &Key, hash: u64, duty: Duty) {
        let is_unrepeated = || {
            cx.records.hand_pages().is_timed(hash)
                || copies::has_resolved_original(cx, hash)
                || copies::is_muted(cx, hash)
        };
        let duty = if !is_acknowledged(cx, hash) {
            if duty == Duty::Open && is_unrepeated() { Duty::Once } else { duty }
        } else if duty.pages() && !yields_to_acknowledgement(cx, key, hash) {
            Duty::Acknowledged
        } else {
            Duty::Withdrawn
        };
        if duty != Duty::Open {
            self.by_alert.push((hash, duty));
        }
    }
}

/// Returns whether even a first notification gives way to an acknowledgement: a page by hand, a
/// call that takes turns, and the retry after a failed receipt.
pub(crate) fn yields_to_acknowledgement(cx: &Context<'_>, key: &Key, hash: u64) -> bool {
    cx.records.hand_pages().of_alert(hash).is_some()
        || cx.state.config.queues_calls(key)
        || missed::failed_at(cx, key, hash).is_some()
}

/// The evidence about the steps of one group at one integration.
struct Steps<'a> {
    cx: &'a Context<'a>,
    key: &'a Key,
    /// The receiver of the group's route, whose escalation the steps belong to.
    source: &'a Arc<str>,
    entry: Option<&'a Notified>,
    pending: Option<&'a Pending>,
}

impl Steps<'_> {
    /// Returns whether a step belongs to a count that this run began for a restored alert, before
    /// it learned that the peers had resolved the alert. The next flush ends that count.
    fn is_obsolete(&self, copy: &NotificationAlert, step: &DueStep) -> bool {
        step.since >= self.cx.state.downtime.resumed_at()
            && self.stored(copy).is_some_and(|alert| self.is_resolved_by_peers(alert))
    }

    /// Returns whether a step of a single post has had its effect: somebody has got it in the first
    /// round, and it is not pending here. Any further round or handoff would page for an alert that
    /// only keeps its incident open.
    fn has_reached_somebody(&self, copy: &NotificationAlert, step: &DueStep) -> bool {
        let Self { cx, key, source, .. } = *self;
        if let Some(run) = &step.entry {
            // A list that has begun runs to its end.
            return self.has_reached_somebody(copy, &run.step)
                && !has_begun(cx, &key.group_key, copy.hash, run);
        }
        let config = cx.state.config;
        let schedules = &config.extensions().schedules;
        let channels = cx.log.used_channels(config, source, &key.group_key).into_iter();
        let selectable = channels.filter(|name| schedules.leads_to(&step.receiver, name));
        let names = selectable.chain([&step.receiver]);
        let mut keys = names.flat_map(|name| keys_of(config.receiver(name), key.group_key.clone()));
        let is_next_round = step.is_repeat && step.receiver == *source;
        !self.is_pending(copy)
            && (is_next_round
                || keys.any(|key| is_delivered(cx.log.get(&key), copy.hash, step.first_due_at())))
    }

    /// Returns whether an overdue step waits for the state of the peers, or for a post.
    fn must_postpone(&self, copy: &NotificationAlert, step: &DueStep) -> bool {
        let cx = self.cx;
        let now = cx.state.now.wall;
        let is_deferred =
            |entry: &Notified| entry.is_unconfirmed(copy.hash) && entry.defers(copy.hash);
        // A page that somebody lacks already does not wait.
        if self.is_pending(copy) || (cx.is_synced && self.entry.is_some_and(is_deferred)) {
            return false;
        }
        if !step.is_first() {
            return !cx.is_synced || self.stored(copy).is_some_and(|alert| alert.is_stale(now));
        }
        // A first notification waits only if the peers may have ended its count.
        if !cx.is_synced && step.since < cx.state.downtime.resumed_at() {
            return true;
        }
        // A stale alert pages once, and not again at a handoff.
        self.stored(copy).is_some_and(|alert| {
            alert.is_stale(now)
                && self.first_entries().iter().any(|entry| has_reached(alert, entry))
        })
    }

    /// Returns whether a pending step stays due although its count has ended. It survives a new
    /// firing, but not an end that the peers have handled.
    fn outlasts_count(&self, copy: &NotificationAlert) -> bool {
        let cx = self.cx;
        if !self.is_pending(copy) || is_acknowledged(cx, copy.hash) {
            return false;
        }
        let resolution = self.entry.and_then(|entry| entry.resolution(copy.hash));
        let delivered_end = resolution.filter(|end| end.was_delivered).map(|end| end.at);
        let may_have_ended = |alert: &alert::Entry| {
            self.is_resolved_by_peers(alert)
                || (cx.has_peers() && alert.is_stale(cx.state.now.wall))
        };
        delivered_end < self.pending.map(|pending| pending.since)
            && self.stored(copy).is_some_and(|alert| !may_have_ended(alert))
    }

    /// Returns whether a copy has not been sent since its acknowledgement ran out, and is due.
    fn is_unanswered_again(&self, copy: &NotificationAlert) -> bool {
        let Self { cx, entry, .. } = *self;
        copies::unanswered_again_at(cx, copy.hash)
            .is_some_and(|at| !is_delivered(entry, copy.hash, at))
            && cx.is_synced
            && !copies::is_muted(cx, copy.hash)
            && !copies::has_resolved_original(cx, copy.hash)
    }

    fn is_resolved_by_peers(&self, alert: &alert::Entry) -> bool {
        self.cx.has_peers()
            && alert.restored.is_unconfirmed
            && counts::resolved_at(self.cx.state.now.wall, alert, &self.first_entries()).is_some()
    }

    fn is_pending(&self, copy: &NotificationAlert) -> bool {
        self.pending.is_some_and(|pending| has(&pending.alerts, copy.hash))
    }

    fn stored(&self, copy: &NotificationAlert) -> Option<&alert::Entry> {
        self.cx.state.find(copy).map(|id| self.cx.state.alert(id))
    }

    /// Returns the log entries of the receivers and people that the group notifies first.
    fn first_entries(&self) -> Vec<&Notified> {
        counts::first_entries(self.cx.log, self.cx.state.config, self.source, &self.key.group_key)
    }
}

/// Returns whether the receiver of a log entry has got the current firing of an alert.
fn has_reached(alert: &alert::Entry, entry: &Notified) -> bool {
    let hash = alert.nflog_hash;
    let was_resolved = entry.resolves_delivered(hash) && entry.timestamp > alert.alert.updated_at;
    was_resolved || (entry.fires(hash) && firing::started_by(alert, entry.timestamp))
}
