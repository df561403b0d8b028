//! The state that each member must have and may have at each time, derived from the schedule and
//! the manual. The invariants compare the attempts of a run with it.
//!
//! A notification is required only on the strength of `must`, and forbidden only outside of `may`.

mod acknowledged;
mod cluster;
mod duty;
mod firing;
mod heartbeat;
mod muted;
mod pages;
mod replacement;
mod single_post;

use std::collections::BTreeMap;

pub(crate) use self::{
    cluster::Cluster,
    duty::Duty,
    firing::{Firing, Update},
    pages::PageAlert,
};
use crate::{
    rules,
    run::{ContactAttempt, Run},
    schedule::{
        Alert, Attempt, Form, Layout, Medium, Response, Role, Schedule, Settings, Span, Times,
    },
};

/// The time that a node may need between a decision and its request, including a journal write.
pub(crate) const PROCESSING: f64 = 0.25;
/// The time between two events that a schedule has at the same moment.
const INSTANT: f64 = 1e-6;
pub(crate) const NEVER: f64 = f64::INFINITY;

/// When a condition certainly holds, and when it possibly does.
#[derive(Clone, Debug, Default)]
pub(crate) struct Bounds {
    pub(crate) must: Times,
    pub(crate) may: Times,
}

/// One alert at one member.
#[derive(Debug)]
pub(crate) struct State {
    pub(crate) firing: Firing,
    pub(crate) muted: Bounds,
    pub(crate) acknowledged: Bounds,
    /// When the warm-up holds the alert because an inhibit rule could mute it.
    pub(crate) warming: Bounds,
    /// When a flush finds the alert valid and not muted, so that it can start a notification.
    pub(crate) notifiable: Bounds,
}

/// A run with everything that follows from it.
pub(crate) struct Facts<'a> {
    pub(crate) run: &'a Run<'a>,
    pub(crate) schedule: &'a Schedule,
    pub(crate) settings: Settings,
    pub(crate) cluster: Cluster<'a>,
    /// By alert and member.
    pub(crate) states: Vec<Vec<State>>,
    /// When each alert may take over the timer of another.
    takeovers: Vec<Times>,
    /// By alert: each of those periods, and since when the timer may have run.
    pub(crate) inherited_timers: Vec<Vec<(Span, f64)>>,
    /// When each person is selected at each level, by member.
    shifts: Vec<Vec<[Bounds; 2]>>,
    /// The times of the flushes by member and group key.
    flushes: BTreeMap<(usize, &'a str), Vec<f64>>,
    /// The attempts by webhook and group. A fallback receiver has one group for all alerts.
    by_group: BTreeMap<(usize, Option<usize>), Vec<&'a Attempt>>,
}

impl<'a> Facts<'a> {
    /// Derives the facts, assuming that no clock is wrong by more than `skew`.
    pub(crate) fn new(run: &'a Run<'a>, skew: f64) -> Self {
        let schedule = run.schedule;
        let (cluster, settings) = (Cluster::new(schedule, skew), schedule.settings);
        let mut facts = Self {
            run,
            schedule,
            settings,
            cluster,
            states: Vec::new(),
            takeovers: Vec::new(),
            inherited_timers: Vec::new(),
            shifts: Vec::new(),
            flushes: BTreeMap::new(),
            by_group: BTreeMap::new(),
        };
        for it in &run.attempts {
            facts.by_group.entry(facts.key(it.webhook, it.group)).or_default().push(it);
        }
        for it in &run.flushes {
            facts.flushes.entry((it.member, &it.key)).or_default().push(it.at);
        }
        facts.shifts = duty::shifts(&facts);
        let mut firing = firing::of_all(&facts.cluster);
        facts.takeovers = replacement::takeovers(&facts.cluster, &firing);
        for (alert, firings) in firing.iter_mut().enumerate() {
            single_post::hold(&facts.cluster, alert, &facts.takeovers[alert], firings);
        }
        if let Some(alert) = schedule.alerts.iter().position(|it| it.group == Alert::HEARTBEAT) {
            firing[alert] = heartbeat::missing(&facts.cluster);
        }
        let silences = muted::silences(&facts);
        for alert in 0..firing.len() {
            let acknowledged = acknowledged::of(&facts, alert, &firing[alert]);
            let states = acknowledged.into_iter().enumerate().map(|(member, acknowledged)| {
                let inhibited = muted::inhibited(&facts.cluster, &firing, alert, member);
                let muted = muted::of(&facts.cluster, &silences, &inhibited, alert, member);
                let firing = firing[alert][member].clone();
                let warming = muted::warming(&facts.cluster, &firing, alert, member);
                let notifiable =
                    muted::notifiable(&facts.cluster, &firing, (&muted, &inhibited), member);
                State { firing, muted, acknowledged, warming, notifiable }
            });
            let states = states.collect();
            facts.states.push(states);
        }
        facts.inherited_timers =
            (0..firing.len()).map(|alert| facts.find_inherited_timers(alert)).collect();
        facts
    }

    pub(crate) fn role(&self, webhook: usize) -> Role {
        self.schedule.webhooks[webhook].role
    }

    /// Returns the other phone numbers of a webhook's integration.
    pub(crate) fn other_numbers(&self, webhook: usize) -> impl Iterator<Item = usize> {
        let is_sms = self.schedule.webhooks[webhook].medium == Medium::Sms;
        let all = is_sms.then(|| self.schedule.webhooks_of(self.role(webhook)));
        all.into_iter().flatten().filter(move |it| *it != webhook)
    }

    /// Returns the alerts with the same name as one, including itself.
    pub(crate) fn siblings(&self, alert: usize) -> impl Iterator<Item = usize> + Clone {
        let alerts = &self.schedule.alerts;
        (0..alerts.len()).filter(move |it| alerts[*it].group == alerts[alert].group)
    }

    /// Returns the union of a set over all members.
    pub(crate) fn anywhere(&self, alert: usize, set: impl Fn(&State) -> &Times) -> Times {
        self.states[alert].iter().flat_map(|it| set(it).iter()).collect()
    }

    /// Returns the attempts at a webhook for the group of an alert.
    pub(crate) fn attempts(
        &self,
        webhook: usize,
        alert: usize,
    ) -> impl DoubleEndedIterator<Item = &'a Attempt> + Clone {
        let key = self.key(webhook, self.schedule.alerts[alert].group);
        self.by_group.get(&key).into_iter().flatten().copied()
    }

    /// Returns the periods of a member's logged flushes of the group that leads an alert to a
    /// webhook. Twin routes share a key, so both count.
    pub(crate) fn flushes(&self, webhook: usize, alert: usize, member: usize) -> Vec<Span> {
        let (label, rota) = (self.schedule.alerts[alert].label(), self.role(webhook).is_in_rota());
        let (name, instance) = label.split_once('/').expect("a label has two parts");
        let endings = [format!("=\"{name}\"}}"), format!("=\"{name}\", instance=\"{instance}\"}}")];
        let is_own =
            |key: &str| key.contains("=~") == rota && endings.iter().any(|it| key.ends_with(it));
        let own = self.flushes.iter().filter(|it| it.0.0 == member && is_own(it.0.1));
        let times = own.flat_map(|it| it.1).map(|at| Span::new(*at, *at));
        let skew = self.cluster.skew;
        times.map(|it| it.widened(skew + PROCESSING, skew + INSTANT)).collect()
    }

    /// Returns the flushes, and the turns in the cluster at which their notifications take the
    /// group's current alerts.
    pub(crate) fn inspections(&self, webhook: usize, alert: usize, member: usize) -> Vec<Span> {
        let turns = |flush: Span| {
            let leads = (1..=member).map(|position| position as f64 * self.settings.peer_timeout);
            leads.map(move |lead| flush.widened(-lead, lead + rules::LEASE_PAUSE)).chain([flush])
        };
        self.flushes(webhook, alert, member).into_iter().flat_map(turns).collect()
    }

    /// Returns the notifications with an alert that a webhook accepted.
    pub(crate) fn deliveries(
        &self,
        webhook: usize,
        alert: usize,
    ) -> impl DoubleEndedIterator<Item = &'a Attempt> + Clone {
        let accepted = self.attempts(webhook, alert).filter(|it| it.response.is_success());
        accepted.filter(move |it| it.alerts().any(|it| it == alert))
    }

    /// Returns whether an accepted message is a lost SMS, or a call that nobody has answered.
    pub(crate) fn has_failed_receipt(&self, message: &Attempt) -> bool {
        let is_call = self.schedule.webhooks[message.webhook].medium == Medium::Call;
        message.is_lost || is_call && message.rings_until.is_none()
    }

    /// Returns the [deliveries](Self::deliveries) that have reached their recipient.
    pub(crate) fn arrivals(
        &self,
        webhook: usize,
        alert: usize,
    ) -> impl DoubleEndedIterator<Item = &'a Attempt> + Clone {
        self.deliveries(webhook, alert).filter(|it| !self.has_failed_receipt(it))
    }

    /// Returns when an alert next reaches the recipient of a webhook as firing.
    pub(crate) fn next_arrival(&self, webhook: usize, alert: usize, from: f64) -> f64 {
        let mut all = self.arrivals(webhook, alert);
        all.find(|it| it.at >= from && it.fires(alert)).map_or(NEVER, |it| it.at)
    }

    /// Returns the last notification with an alert before an attempt at the same webhook.
    pub(crate) fn previous(&self, attempt: &Attempt, alert: usize) -> Option<&'a Attempt> {
        // Attempts are stored in order, and two can arrive at the same time.
        self.deliveries(attempt.webhook, alert).rfind(|it| std::ptr::from_ref(*it) < attempt)
    }

    /// Returns the last notification with an alert before a time, if it had the alert as firing.
    pub(crate) fn shown(&self, webhook: usize, alert: usize, at: f64) -> Option<&'a Attempt> {
        self.deliveries(webhook, alert).rfind(|it| it.at < at).filter(|it| it.fires(alert))
    }

    /// Returns when a webhook next accepts an alert as firing.
    pub(crate) fn next_firing(&self, webhook: usize, alert: usize, from: f64) -> f64 {
        let mut all = self.deliveries(webhook, alert);
        all.find(|it| it.at >= from && it.fires(alert)).map_or(NEVER, |it| it.at)
    }

    /// Returns the period in which the content of an attempt was decided.
    pub(crate) fn decided(&self, attempt: &Attempt) -> Span {
        let sent = attempt.at - self.schedule.latency;
        // One decision serves the numbers of an integration, which get their requests in turn.
        let mut before = self.other_numbers(attempt.webhook).filter(|it| *it < attempt.webhook);
        let first = before.find_map(|webhook| {
            let mut all = self.by_group.get(&self.key(webhook, attempt.group))?.iter();
            let last = all.rfind(|it| it.member == attempt.member && it.at <= attempt.at)?;
            (self.finished(last) + PROCESSING > sent).then_some(last)
        });
        if let Some(first) = first {
            return Span { until: sent + 0.002, ..self.decided(first) };
        }
        // A resolution follows the request that stops the ringing.
        let cancels = self.schedule.webhooks[attempt.webhook].medium == Medium::Push
            && attempt.firing.is_empty();
        let began = if cancels { sent - 2.0 * self.schedule.latency } else { sent };
        Span::new(self.decision_start(attempt.member, began), sent + 0.002)
    }

    /// As [`decided`](Self::decided), for an entry of a contact list.
    pub(crate) fn decided_for_contact(&self, attempt: &ContactAttempt) -> Span {
        let sent = attempt.at - self.schedule.latency;
        Span::new(self.decision_start(attempt.member, sent), sent)
    }

    /// Returns the earliest time at which a member has decided on a request that it has `sent`.
    fn decision_start(&self, member: usize, sent: f64) -> f64 {
        let pause = self.cluster.paused[member].around(sent - PROCESSING);
        pause.map_or(sent, |pause| pause.from) - PROCESSING
    }

    /// Returns when the sender of an attempt has its result. A hang lasts to the end of the flush.
    pub(crate) fn finished(&self, attempt: &Attempt) -> f64 {
        let wait = match attempt.response {
            Response::Status { after, .. } => after,
            Response::Refused => 0.0,
            Response::Hang if self.role(attempt.webhook).is_fallback() => rules::FALLBACK_TIMEOUT,
            Response::Hang => {
                self.flush_timeout() + attempt.member as f64 * self.settings.peer_timeout
            }
        };
        // A chat message is followed by its copy in the thread.
        let trips = if attempt.thread.is_some() { 3.0 } else { 1.0 };
        let at = attempt.at + wait + trips * self.schedule.latency;
        self.cluster.paused[attempt.member].around(at).map_or(at, |it| it.until)
    }

    /// Returns whether the sender of an attempt saw its success. After a pause, it may first see
    /// that the flush deadline has passed.
    pub(crate) fn is_confirmed(&self, attempt: &Attempt) -> bool {
        let flight = Span::new(attempt.at, self.finished(attempt));
        attempt.response.is_success()
            && attempt.is_answered
            && !self.cluster.paused[attempt.member].overlaps(flight)
    }

    /// Returns when a member must know that an attempt has succeeded.
    pub(crate) fn known(&self, attempt: &Attempt, member: usize) -> Times {
        if !self.is_confirmed(attempt) {
            return Times::default();
        }
        self.cluster.spread(attempt.member, self.finished(attempt)).swap_remove(member)
    }

    /// Returns when a member's configuration has a webhook.
    pub(crate) fn configured(&self, webhook: usize, member: usize) -> Bounds {
        self.cluster.with_config(member, |it| match it.layout {
            Layout::WrongAddress if webhook == 0 => false,
            _ if it.lacks_step && self.role(webhook) == Role::Step(1) => false,
            _ if self.role(webhook).is_in_rota() => true,
            layout => (layout == Layout::Elsewhere) == (self.role(webhook) == Role::Other),
        })
    }

    /// Returns when a reload gives a webhook's alerts other groups or receivers.
    pub(crate) fn regrouping(&self, webhook: usize) -> Times {
        let is_affected = !self.role(webhook).is_in_rota();
        if is_affected { self.cluster.regrouping.clone() } else { Times::default() }
    }

    /// Returns whether all members, their links and the polls work throughout a period.
    pub(crate) fn is_calm(&self, span: Span) -> bool {
        let (schedule, cluster) = (self.schedule, &self.cluster);
        let (members, around) = (0..schedule.members, span.widened(3.0 * rules::POLL_ROUND, 0.0));
        let works = |member: usize| {
            cluster.ready[member].covers(span)
                && members.clone().all(|peer| cluster.is_connected(member, peer, around))
        };
        let gossip_max = rules::POLL_ROUND.min(self.settings.peer_timeout);
        // The wait after refused polls doubles, so it is about as long as they have lasted.
        let mut faults = schedule.poll_faults.iter().map(|it| it.widened(0.0, it.length()));
        members.clone().all(works)
            && (schedule.members == 1 || cluster.gossip_time(span.from) < gossip_max)
            && !faults.any(|it| it.overlaps(around))
            && !schedule.clock_steps.iter().any(|it| around.contains(it.0))
    }

    /// Returns the messages in which a person saw an alert and that they have answered by a time,
    /// to acknowledge it.
    pub(crate) fn answered(&self, role: Role, alert: usize, by: f64) -> Vec<&'a Attempt> {
        let own = self.run.attempts.iter().filter(|it| self.role(it.webhook) == role);
        // A thread's first notification has no copy there, so its mark is on the edited message.
        let starts_thread = |it: &Attempt| {
            let mut thread = own.clone().filter(|other| other.thread == it.thread);
            it.thread.is_some() && thread.next().is_some_and(|first| std::ptr::eq(first, it))
        };
        let is_answered = |it: &&Attempt| {
            own.clone().any(|other| {
                other.answers.iter().filter(|it| it.0 <= by).any(|(at, form)| {
                    if *form == Form::OnFirst || starts_thread(other) {
                        it.thread == other.thread && it.at <= *at
                    } else {
                        form.is_deliberate() && std::ptr::eq(*it, other)
                    }
                })
            })
        };
        own.clone().filter(|it| it.fires(alert)).filter(is_answered).collect()
    }

    pub(crate) fn flush_timeout(&self) -> f64 {
        self.settings.group_interval.max(rules::FLUSH_TIMEOUT_MIN)
    }

    /// Returns the longest time until a group's next flush, with the drift of timers.
    pub(crate) fn tick(&self) -> f64 {
        self.settings.group_wait.max(self.settings.group_interval) * 1.002 + PROCESSING
    }

    /// Returns how late any notification may be.
    pub(crate) fn lateness(&self) -> f64 {
        rules::LATENESS_MAX + self.schedule.members as f64 * self.settings.peer_timeout
    }

    fn key(&self, webhook: usize, group: usize) -> (usize, Option<usize>) {
        (webhook, (!self.role(webhook).is_fallback()).then_some(group))
    }
}
