//! Generates a schedule from a seed.

use std::ops::Range;

use super::{
    sender::{Ending, Sender},
    test_case::TestCase,
};
use crate::{
    rng::SimRng,
    rules,
    schedule::{
        Alert, Fault, Outage, OutageKind, RateLimit, Response, Schedule, Settings, Span, Webhook,
    },
};

/// The groups that ordinary alerts fall into. A storm has groups of its own after them.
const GROUPS: usize = 5;

struct Generator {
    random: SimRng,
    schedule: Schedule,
    /// Faults and episodes begin before this time.
    active: f64,
}

/// Generates the schedule of a seed. Faults begin within `duration` seconds.
pub(super) fn generate(seed: u64, duration: f64) -> TestCase {
    let mut random = SimRng::new(seed, 12);
    let members = *random.pick(&[1, 1, 1, 1, 2, 2, 3]);
    let settings = settings(&mut random, members);
    // A run of 300 s has five flushes at most with the default interval, and 30 with a short one.
    let active = duration.min(settings.group_interval * duration / 10.0);
    let latency = *random.pick(&[0.002, 0.05]);
    let schedule = Schedule { settings, members, latency, ..Schedule::default() };
    let mut generator = Generator { random, schedule, active };
    generator.webhooks();
    generator.outages();
    let senders = generator.alerts();
    let fallback_after =
        generator.random.happens(0.25).then(|| *generator.random.pick(&[20.0, 60.0]));
    generator.schedule.end = generator.end(&senders);
    let Generator { mut random, mut schedule, .. } = generator;
    for (sender, alerts) in senders {
        sender.post(&mut schedule, alerts, || 0.001 + 0.2 * random.unit());
    }
    TestCase { schedule, fallback_after }
}

fn settings(random: &mut SimRng, members: usize) -> Settings {
    let group_interval: f64 = *random.pick(&[4.0, 10.0, 10.0, 30.0, 30.0, 60.0, 60.0, 300.0]);
    Settings {
        group_wait: group_interval.min(*random.pick(&[0.0, 1.0, 5.0, 30.0])),
        group_interval,
        repeat_interval: *random.pick(&[600.0, 14400.0]),
        peer_timeout: if members > 1 { *random.pick(&[3.0, 15.0]) } else { 1.0 },
        settle_timeout: if members > 1 { *random.pick(&[2.0, 60.0]) } else { 0.0 },
        gossip_interval: 0.2,
        tcp_timeout: 10.0,
        start_delay: 0.0,
        warm_up: *random.pick(&[15.0, 15.0, 60.0]),
    }
}

impl Generator {
    fn between(&mut self, from: f64, until: f64) -> f64 {
        from + (until - from) * self.random.unit()
    }

    fn below(&mut self, end: usize) -> usize {
        self.random.below(end as u64) as usize
    }

    /// Returns a period that begins while faults act and lasts up to `longest`.
    fn period(&mut self, longest: f64) -> Span {
        let from = self.between(5.0, self.active.max(6.0));
        Span::new(from, from + self.between(1.0, longest))
    }

    fn webhooks(&mut self) {
        for _ in 0..*self.random.pick(&[1, 1, 2]) {
            let mut webhook = Webhook {
                send_resolved: self.random.happens(0.85),
                response_time: *self.random.pick(&[0.0, 0.0, 0.0, 0.3, 2.0, 8.0]),
                ..Webhook::default()
            };
            if self.schedule.members > 1 && self.random.happens(0.1) {
                let response = *self.random.pick(&[Response::Refused, Response::Hang]);
                let member = Some(self.below(self.schedule.members));
                webhook.faults.push(Fault { member, ..Fault::new(Span::ALWAYS, response) });
            }
            if self.random.happens(0.25) {
                webhook.faults.push(self.refusal());
            }
            for _ in 0..*self.random.pick(&[0, 0, 1, 1, 2]) {
                webhook.faults.push(self.webhook_outage());
            }
            if self.random.happens(0.2) {
                webhook.rate_limit = Some(RateLimit {
                    span: self.period(self.active),
                    requests: *self.random.pick(&[1, 3, 20]),
                    window: *self.random.pick(&[1.0, 10.0, 60.0]),
                    retry_after: *self.random.pick(&[None, Some(1), Some(30), Some(3600)]),
                });
            }
            self.schedule.webhooks.push(webhook);
        }
    }

    /// Returns a fault that affects only some groups: one or two ordinary ones, or a storm's.
    fn refusal(&mut self) -> Fault {
        let first = self.below(GROUPS);
        let groups = match self.below(3) {
            0 => GROUPS..usize::MAX,
            more => first..first + more,
        };
        let span = if self.random.happens(0.5) { Span::ALWAYS } else { self.period(self.active) };
        let response = Response::status(*self.random.pick(&[400, 404, 500, 500]));
        Fault { groups: Some(groups), ..Fault::new(span, response) }
    }

    fn webhook_outage(&mut self) -> Fault {
        let retry_after = Some(*self.random.pick(&[2, 30, 300]));
        let slow = self.between(1.0, 9.0);
        let response = *self.random.pick(&[
            Response::Refused,
            Response::Hang,
            Response::status(500),
            Response::status(503),
            Response::status(429),
            Response::Status { code: 503, retry_after, after: 0.0 },
            Response::Status { code: 429, retry_after, after: 0.0 },
            Response::Status { code: 200, retry_after: None, after: slow },
        ]);
        let longest = *self.random.pick(&[20.0, 120.0]);
        Fault::new(self.period(longest), response)
    }

    /// Adds outages of one member or, one after the other, of all; and reloads.
    fn outages(&mut self) {
        let members = self.schedule.members;
        for _ in 0..*self.random.pick(&[0, 0, 1, 1, 2]) {
            let kinds =
                [OutageKind::Stop, OutageKind::Kill, OutageKind::NewDisk, OutageKind::Pause];
            let kind = *self.random.pick(&kinds);
            let longest = *self.random.pick(&[4.0, 30.0, 120.0]);
            let mut span = self.period(longest);
            let first = self.below(members);
            for member in if self.random.happens(0.5) { 0..members } else { first..first + 1 } {
                let around = Span::new(span.from - 1.0, span.until + 1.0);
                if !self.schedule.outages_of(member).any(|it| it.span.overlaps(around)) {
                    self.schedule.outages.push(Outage::new(member, span, kind));
                }
                let from = span.from + self.between(0.0, span.length() + 10.0);
                span = Span::new(from, from + self.between(1.0, 4.0));
            }
        }
        self.schedule.outages.sort_by(|a, b| a.span.from.total_cmp(&b.span.from));
        if self.random.happens(0.15) {
            let at = self.period(1.0).from;
            self.schedule.reloads.push(at);
        }
    }

    /// Adds the alerts and silences, and returns each sender with its alerts.
    fn alerts(&mut self) -> Vec<(Sender, Range<usize>)> {
        let mut senders = Vec::new();
        for _ in 0..2 + self.below(7) {
            let group = self.below(GROUPS);
            let instance = self.schedule.alerts.iter().filter(|it| it.group == group).count();
            senders.push(self.sender([(group, instance)].into_iter(), 4));
        }
        if self.random.happens(0.12) {
            let groups = *self.random.pick(&[20, 20, 70, 200]);
            senders.push(self.sender((GROUPS..GROUPS + groups).map(|group| (group, 0)), 1));
        }
        if self.random.happens(0.3) {
            let alerts = self.schedule.alerts.clone();
            for target in self.schedule.alerts.iter_mut().filter(|it| it.group == 1) {
                let inhibits = |it: &Alert| it.group == 0 && it.instance == target.instance;
                target.source = alerts.iter().position(inhibits);
            }
        }
        if self.random.happens(0.15) {
            let silence = (self.below(GROUPS), self.period(self.active));
            if (0..self.schedule.members).all(|it| self.schedule.is_running(it, silence.1.from)) {
                self.schedule.silences.push(silence);
            }
        }
        senders
    }

    /// Adds alerts, given by group and instance, that fire together for up to `count` episodes.
    fn sender(
        &mut self,
        labels: impl Iterator<Item = (usize, usize)>,
        count: usize,
    ) -> (Sender, Range<usize>) {
        let Schedule { members, settings, .. } = self.schedule;
        let one = self.below(members);
        let sender = Sender {
            members: if self.random.happens(0.2) { one..one + 1 } else { 0..members },
            resend: if settings.group_interval > 30.0 {
                60.0
            } else {
                *self.random.pick(&[5.0, 15.0])
            },
            ending: *self.random.pick(&[
                Ending::Resolves,
                Ending::Resolves,
                Ending::Resolves,
                Ending::Expires,
                Ending::PostsOnce,
            ]),
        };
        let mut episodes = Vec::new();
        let mut from = self.period(1.0).from;
        while episodes.len() < count && (episodes.is_empty() || from < self.active) {
            let longest = settings.group_interval * *self.random.pick(&[0.5, 1.0, 3.0]);
            let length =
                if self.random.happens(0.2) { f64::INFINITY } else { self.between(1.0, longest) };
            episodes.push(Span::new(from, from + length));
            let expiry = if sender.ending == Ending::Expires { 4.0 * sender.resend } else { 0.0 };
            from += length + expiry + self.between(1.0, 4.0 * settings.group_interval);
        }
        let first = self.schedule.alerts.len();
        for (group, instance) in labels {
            let episodes = episodes.clone();
            self.schedule.alerts.push(Alert { group, instance, source: None, episodes });
        }
        (sender, first..self.schedule.alerts.len())
    }

    /// Returns a time by which every fault and episode is over and every notification was due.
    fn end(&self, senders: &[(Sender, Range<usize>)]) -> f64 {
        let schedule = &self.schedule;
        let settings = schedule.settings;
        let mut ends = vec![self.active];
        let returned = schedule.outages.iter().map(|it| it.span.until).fold(0.0, f64::max);
        ends.push(returned + settings.warm_up.max(settings.settle_timeout));
        for (sender, alerts) in senders {
            for episode in &schedule.alerts[alerts.start].episodes {
                let (validity, expiry) = match sender.ending {
                    Ending::PostsOnce => (episode.length(), 0.0),
                    _ => (4.0 * sender.resend, 4.0 * sender.resend),
                };
                ends.extend([episode.from, episode.until + expiry, returned + validity]);
            }
        }
        ends.extend(schedule.silences.iter().map(|(_, span)| span.until));
        for webhook in &schedule.webhooks {
            ends.extend(webhook.faults.iter().map(|fault| fault.span.until));
            ends.extend(webhook.rate_limit.map(|limit| limit.span.until));
        }
        let last = ends.into_iter().filter(|end| end.is_finite()).fold(0.0, f64::max);
        let slowest = schedule.webhooks.iter().map(|it| it.response_time).fold(0.0, f64::max);
        let rounds = 2 * schedule.alerts.len().div_ceil(rules::SLOTS);
        let lateness = rules::LATENESS_MAX.as_secs_f64()
            + schedule.members as f64 * settings.peer_timeout
            + rounds as f64 * slowest;
        last + 2.0 * (settings.group_interval + lateness) + rules::RETRY_INTERVAL_MAX.as_secs_f64()
    }
}
