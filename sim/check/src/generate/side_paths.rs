//! The features and faults that any profile can draw on top of its own: an on-call schedule with
//! its phones, answers and fallbacks, flaps, crash loops and long outages.
//!
//! Each draws from a stream of its own, so that the rest of a schedule does not depend on it.

mod setups;
mod timers;

use campana_sim_world::SimRng;

use super::{Bounds, FaultKind};
use crate::{
    rules,
    schedule::{
        Acknowledgement, Alert, Answer, Escalation, Fault, Form, Layout, Medium, Outage,
        OutageKind, Response, Role, Rota, Schedule, Selector, Sender, Span, Webhook,
    },
};

type Draw = fn(&mut Drawing<'_>);

struct Drawing<'a> {
    schedule: &'a mut Schedule,
    rng: SimRng,
    /// Faults and episodes begin before this time.
    active: f64,
}

/// Adds the side paths. `rota` is the probability of an on-call schedule, and `hours` that of an
/// outage of hours.
pub(super) fn add(mut schedule: Schedule, bounds: &Bounds, rota: f64, hours: f64) -> Schedule {
    let may_fail = |kind| f64::from(u8::from(bounds.faults.contains(&kind)));
    let draws: [(f64, Draw); 18] = [
        (rota, |it| it.rota()),
        (0.5, |it| it.chained_fallback()),
        (0.15, |it| it.flaps()),
        (0.7 * may_fail(FaultKind::Receivers), |it| it.channel_outages()),
        (0.04 * may_fail(FaultKind::Receivers), |it| it.long_outage()),
        (0.1 * may_fail(FaultKind::Crashes), |it| it.crash_loop()),
        (0.6, |it| it.answers()),
        (0.3, |it| it.escalations()),
        (0.08, |it| it.routed_phone()),
        (0.6, |it| it.slow_calls()),
        (0.3, |it| it.call_for_help()),
        (0.35, |it| it.more_integrations()),
        (0.2, |it| it.reordering()),
        (0.2, |it| it.missing_step()),
        (0.3, |it| it.switch()),
        (0.1, |drawing| drawing.new_destination()),
        (0.2 * may_fail(FaultKind::Crashes), |drawing| drawing.changed_restart()),
        (0.25, |drawing| drawing.per_alert()),
    ];
    let active = bounds.duration.min(0.6 * schedule.end);
    for ((odds, draw), stream) in draws.into_iter().zip(4822..) {
        let mut rng = SimRng::new(schedule.seed, stream);
        if rng.happens(odds) {
            draw(&mut Drawing { schedule: &mut schedule, rng, active });
        }
    }
    // It lengthens the run, and the others place their events relative to its end.
    let mut rng = SimRng::new(schedule.seed, 4821);
    if rng.happens(hours * may_fail(FaultKind::Receivers)) {
        Drawing { schedule: &mut schedule, rng, active }.outage_of_hours();
    }
    let mut rng = SimRng::new(schedule.seed, 4820);
    if rng.happens(0.4) {
        Drawing { schedule: &mut schedule, rng, active }.absences();
    }
    schedule
}

/// Adds replacements and single posts, which other schedules have only by chance.
pub(super) fn add_timers(mut schedule: Schedule, bounds: &Bounds) -> Schedule {
    let draws: [Draw; 2] = [|drawing| drawing.replacements(), |drawing| drawing.single_posts()];
    let active = bounds.duration.min(0.6 * schedule.end);
    for (draw, stream) in draws.into_iter().zip(4900..) {
        let mut rng = SimRng::new(schedule.seed, stream);
        if rng.happens(0.25) {
            draw(&mut Drawing { schedule: &mut schedule, rng, active });
        }
    }
    schedule
}

impl Drawing<'_> {
    fn time(&mut self) -> f64 {
        (self.rng.unit() * self.active).floor()
    }

    /// Returns a period that lasts whole seconds, and half of the time begins near an alert.
    fn period(&mut self, lengths: &[f64]) -> Span {
        let episodes = Vec::from_iter(self.schedule.alerts.iter().flat_map(|it| &it.episodes));
        let from = if !episodes.is_empty() && self.rng.happens(0.5) {
            (self.rng.pick(&episodes).from + 40.0 * self.rng.unit() - 20.0).max(1.0).floor()
        } else {
            self.time()
        };
        Span::new(from + 0.5, from + 0.5 + self.rng.pick(lengths))
    }

    fn below(&mut self, end: usize) -> usize {
        self.rng.below(end as u64) as usize
    }

    /// Returns whether the text of a call has room for the names of all alerts.
    fn fits_in_a_call(&self) -> bool {
        self.schedule.alerts.len() <= 150
    }

    fn add_webhook(&mut self, role: Role) {
        self.schedule.webhooks.push(Webhook::new(role, self.rng.happens(0.7)));
    }

    fn rota(&mut self) {
        let mut rotations: Vec<f64> = (0..=self.below(3)).map(|_| self.time()).collect();
        rotations.extend(self.rng.happens(0.8).then(|| self.time() - 3600.0));
        rotations.sort_by(f64::total_cmp);
        let substitute =
            (self.below(self.schedule.members), self.below(3), self.period(&[20.0, 100.0, 900.0]));
        self.schedule.rota = Some(Rota {
            rotations,
            has_twin: self.rng.happens(0.3),
            repeat: *self.rng.pick(&[None, None, Some(100.0), Some(240.0)]),
            is_per_group: self.rng.happens(0.3),
            substitute: self.rng.happens(0.5).then_some(substitute),
            absences: Vec::new(),
        });
        let settings = &mut self.schedule.settings;
        settings.fallback_after = settings.fallback_after.max(20.0);
        for person in 0..=Rota::EVERYONE {
            use Medium::*;
            let medium = *self.rng.pick(&[Webhook, Webhook, Webhook, Push, Sms, Call]);
            let mut channel = self::Webhook::new(Role::Person(person), self.rng.happens(0.7));
            channel.medium = medium;
            let numbers = if medium == Sms { 2 } else { 1 };
            self.schedule.webhooks.extend(vec![channel; numbers]);
            if self.rng.happens(0.25) {
                self.add_webhook(Role::PersonFallback(person));
            }
        }
        for level in 0..Rota::LEVELS.len() {
            if self.rng.happens(0.5) {
                self.add_webhook(Role::LevelFallback(level));
            }
        }
        for _ in 0..self.below(3) {
            let (member, group) = (self.below(self.schedule.members), self.below(3));
            let span = self.period(&[60.0, 200.0]).widened(-100.0, 100.0);
            let selector = Selector::Group(group);
            self.schedule.acknowledgements.push(Acknowledgement { member, selector, span });
        }
    }

    /// Lets some people be away, at times all of them.
    fn absences(&mut self) {
        for _ in 0..=self.below(4) {
            let (person, span) = (self.below(3), self.period(&[20.0, 100.0, 900.0, 3600.0]));
            let span = Span::new(span.from.floor(), span.until.floor());
            self.schedule.rota.iter_mut().for_each(|rota| rota.absences.push((person, span)));
        }
    }

    /// Lets the people answer, loses some SMS, and lets polls fail.
    fn answers(&mut self) {
        for index in 0..self.schedule.webhooks.len() {
            let mut it = self.schedule.webhooks[index].clone();
            let forms: &[Form] = match it.medium {
                _ if !matches!(it.role, Role::Person(_)) => continue,
                Medium::Call => continue,
                Medium::Push => &[Form::Plain],
                Medium::Sms => {
                    &[Form::Plain, Form::Plain, Form::Like, Form::Dislike, Form::Stranger]
                }
                Medium::Webhook if self.rng.happens(0.5) => continue,
                Medium::Webhook | Medium::Chat => {
                    it.medium = Medium::Chat;
                    &[Form::Plain, Form::OnFirst, Form::OnFirst]
                }
            };
            for _ in 0..self.below(6) {
                let (message, form) =
                    (*self.rng.pick(&[0, 0, 1, 1, 2, 3, 5, 8]), *self.rng.pick(forms));
                let after = *self.rng.pick(&[2.0, 8.0, 30.0, 100.0, 260.0]);
                it.answers.push(Answer { message, after, form });
            }
            if it.medium == Medium::Sms && self.rng.happens(0.4) {
                it.losses.push(self.period(&[40.0, 150.0, 600.0]));
            }
            self.schedule.webhooks[index] = it;
        }
        for _ in 0..self.below(3) * usize::from(self.schedule.rota.is_some()) {
            let span = self.period(&[7.0, 30.0, 120.0]);
            self.schedule.poll_faults.push(span);
        }
    }

    /// Escalates some alerts by hand: soon after their start, or while they are acknowledged.
    fn escalations(&mut self) {
        for _ in 0..1 + self.below(5) {
            let member = self.below(self.schedule.members);
            let all = &self.schedule.acknowledgements;
            let (selector, at) = if !all.is_empty() && self.rng.happens(0.4) {
                let it = self.rng.pick(all);
                (it.selector, it.span.from + 30.0 * self.rng.unit())
            } else {
                let from = self.period(&[1.0]).from;
                (Selector::Group(self.below(3)), from + 60.0 * self.rng.unit())
            };
            self.schedule.escalations.push(Escalation { at, member, selector });
        }
    }

    /// Lets the receiver of the first step acknowledge an alert, and then escalate it.
    fn call_for_help(&mut self) {
        let alerts = self.schedule.alerts.iter().filter(|it| it.group < Rota::GROUPS);
        let firings = alerts.flat_map(|it| it.episodes.iter().map(|span| (it.group, *span)));
        let longest = firings.max_by(|a, b| a.1.length().total_cmp(&b.1.length()));
        let Some(((group, firing), _)) =
            longest.zip(self.schedule.webhooks_of(Role::Step(1)).next())
        else {
            return;
        };
        let ([first, second], selector) = (self.schedule.settings.steps, Selector::Group(group));
        let reached = firing.from + self.schedule.settings.group_wait + first;
        let from = (reached + (second - first) * self.rng.unit()).ceil();
        let (member, span) = (self.below(self.schedule.members), Span::new(from, from + 60.0));
        self.schedule.acknowledgements.push(Acknowledgement { member, selector, span });
        let (member, at) = (self.below(self.schedule.members), from + 80.0 * self.rng.unit());
        self.schedule.escalations.push(Escalation { at, member, selector });
    }

    /// Makes the primary receiver a phone. Its calls have no URL to change, and no group labels.
    fn routed_phone(&mut self) {
        let fits = self.fits_in_a_call();
        let Schedule { config, reloads, webhooks, .. } = &mut *self.schedule;
        let mut layouts = reloads.iter().map(|it| it.1.layout).chain([config.layout]);
        if webhooks.iter().filter(|it| it.role == Role::Primary).count() == 1
            && fits
            && webhooks[0].faults.iter().all(|it| it.groups.is_none())
            && !layouts.any(|it| matches!(it, Layout::WrongAddress | Layout::Regrouped))
        {
            webhooks[0].medium = Medium::Call;
        }
    }

    /// Lets calls go unanswered, or last longer than a call without a receipt is taken to.
    fn slow_calls(&mut self) {
        for index in 0..self.schedule.webhooks.len() {
            if self.schedule.webhooks[index].medium == Medium::Call {
                let asleep = self.period(&[40.0, 150.0, 360.0]);
                let phone = &mut self.schedule.webhooks[index];
                phone.losses.extend(self.rng.happens(0.6).then_some(asleep));
                phone.call_length = *self.rng.pick(&[None, Some(5.0), Some(130.0)]);
            }
        }
    }

    /// Gives the primary receiver's fallback one of its own, and lets it fail with the primary.
    fn chained_fallback(&mut self) {
        let Some(fallback) = self.schedule.webhooks_of(Role::Fallback).next() else { return };
        let last = self.schedule.webhooks[0].faults.last().filter(|it| it.span.until.is_finite());
        let outage = last.map(|it| Fault::new(it.span, Response::status(500)));
        self.schedule.webhooks[fallback].faults.extend(outage);
        self.add_webhook(Role::LastResort);
    }

    /// Adds an alert that resolves and fires again between flushes, and acknowledges some firings.
    fn flaps(&mut self) {
        let (interval, group) = (self.schedule.settings.group_interval, self.below(3));
        let (mut episodes, mut from) = (Vec::new(), 1.0 + self.time());
        for _ in 0..3 + self.below(8) {
            let until = from + 1.0 + interval * self.rng.unit() * self.rng.pick(&[0.3, 2.0]);
            episodes.push(Span::new(from, until));
            from = until + 0.5 + 0.3 * interval * self.rng.unit();
        }
        episodes.retain(|it| it.until < self.schedule.end);
        let (instance, index) = (self.schedule.alerts.len(), self.schedule.alerts.len());
        for it in &episodes {
            let (member, at) = (self.below(self.schedule.members), it.from + 0.7 * it.length());
            let (selector, span) = (Selector::Instance(instance), Span::new(at, at + 28_800.0));
            let acknowledgement = Acknowledgement { member, selector, span };
            self.schedule.acknowledgements.extend(self.rng.happens(0.4).then_some(acknowledgement));
        }
        self.schedule.alerts.push(Alert::new(group, instance, episodes));
        let sender = Sender::prometheus(0..self.schedule.members);
        sender.post(self.schedule, index..index + 1, || 0.001 + 0.1 * self.rng.unit());
    }

    /// Lets the channels of some people fail: all of their numbers, or the first one.
    fn channel_outages(&mut self) {
        for person in 0..=Rota::EVERYONE {
            let span = self.period(&[20.0, 100.0, 400.0, 900.0]);
            let response = *self.rng.pick(&[Response::Refused, Response::status(500)]);
            let failing = *self.rng.pick(&[0, 0, 1, 2]);
            let own =
                self.schedule.webhooks.iter_mut().filter(|it| it.role == Role::Person(person));
            own.take(failing).for_each(|it| it.faults.push(Fault::new(span, response)));
        }
    }

    /// Lets the first webhook fail until the pages of resolved alerts are old.
    fn long_outage(&mut self) {
        let interval = self.schedule.settings.group_interval;
        let span = self.period(&[rules::PENDING_GRACE + interval + 300.0]);
        self.schedule.webhooks[0].faults.push(Fault::new(span, Response::status(500)));
        self.schedule.end = self.schedule.end.max(span.until + interval + 200.0);
    }

    /// Lets all integrations of a receiver fail for hours, and leaves time for their summaries.
    fn outage_of_hours(&mut self) {
        let span = self.period(&[3600.0, 7200.0, 10_800.0]);
        let any = self.below(self.schedule.webhooks.len());
        let role = self.schedule.webhooks[if self.rng.happens(0.5) { 0 } else { any }].role;
        let responses = [Response::Refused, Response::status(401), Response::status(500)];
        let fault = Fault::new(span, *self.rng.pick(&responses));
        let own = self.schedule.webhooks.iter_mut().filter(|webhook| webhook.role == role);
        own.for_each(|webhook| webhook.faults.push(fault.clone()));
        let interval = self.schedule.settings.group_interval;
        let summaries = rules::OLD_SUMMARY_WAIT_MAX + 2.0 * interval + 900.0;
        self.schedule.end = self.schedule.end.max(span.until + summaries);
    }

    /// Restarts a member again and again, mostly before its warm-up is over.
    fn crash_loop(&mut self) {
        let (member, mut at) = (self.below(self.schedule.members), self.period(&[1.0]).from);
        let (runs, kind) = (*self.rng.pick(&[14.0, 60.0, 60.0]), self.rng.happens(0.7));
        let kind = if kind { OutageKind::Kill } else { OutageKind::Stop };
        for _ in 0..4 + self.below(8) {
            let span = Span::new(at, at + 1.0 + 8.0 * self.rng.unit());
            if span.until < 0.8 * self.schedule.end {
                self.schedule.add_outage(Outage::new(member, span, kind));
            }
            at = span.until + runs * (0.8 + 0.2 * self.rng.unit());
        }
    }
}
