//! The faults of the random profiles.

use super::{alerts::GROUPS, random::Generator};
use crate::schedule::{
    ClockError, Cut, Fault, Outage, OutageKind, Partition, RateLimit, Response, Span,
};

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultKind {
    /// Packets are late, lost or repeated, and streams break.
    Network,
    /// Traffic between members is dropped or held back, in one direction or both.
    Partitions,
    /// Members are stopped, killed or paused, or lose power or their disks.
    Crashes,
    /// Wall clocks are wrong, drift and step; monotonic ones drift.
    Clocks,
    /// Webhooks are slow, fail, hang or limit the rate.
    Receivers,
    /// Disks are slow or full.
    Disks,
    /// Prometheus servers miss scrapes and restart.
    Prometheus,
    /// Posts are lost.
    Posts,
}

impl FaultKind {
    /// All kinds, with their names on the command line.
    pub const ALL: [(&str, Self); 8] = [
        ("network", Self::Network),
        ("partitions", Self::Partitions),
        ("crashes", Self::Crashes),
        ("clocks", Self::Clocks),
        ("receivers", Self::Receivers),
        ("disks", Self::Disks),
        ("prometheus", Self::Prometheus),
        ("posts", Self::Posts),
    ];
}

impl Generator<'_> {
    /// Adds all faults but those of senders.
    pub(super) fn inject_faults(&mut self) {
        for kind in self.faults.clone() {
            let times = 0..=self.below(3);
            match kind {
                FaultKind::Network => self.lossy_links(),
                FaultKind::Partitions => times.for_each(|_| self.partition()),
                FaultKind::Crashes => times.for_each(|_| self.outages()),
                FaultKind::Clocks => self.clocks(),
                FaultKind::Receivers => {
                    (0..self.schedule.webhooks.len()).for_each(|it| self.webhook_faults(it))
                }
                FaultKind::Disks => {
                    self.schedule.disk_delay = *self.rng.pick(&[0.0, 0.01, 0.05, 5.0]);
                    self.schedule.full_disks =
                        times.skip(1).map(|_| (self.member(), self.period(&[600.0]))).collect();
                }
                FaultKind::Prometheus | FaultKind::Posts => {}
            }
        }
    }

    /// Lets all integrations of each receiver with a fallback fail at the same time.
    pub(super) fn receiver_outages(&mut self) {
        let roles = self.schedule.webhooks.iter().filter_map(|it| it.role.replaces());
        for role in Vec::from_iter(roles) {
            let response = *self.rng.pick(&[Response::Refused, Response::status(401)]);
            let fault = Fault::new(self.critical_period(&[600.0]), response);
            let own = self.schedule.webhooks.iter_mut().filter(|it| it.role == role);
            own.for_each(|it| it.faults.push(fault.clone()));
        }
    }

    fn lossy_links(&mut self) {
        let (link, rng) = (&mut self.schedule.link, &mut self.rng);
        link.jitter = 0.4 * rng.unit();
        link.loss = *rng.pick(&[0.0, 0.01, 0.05, 0.15]);
        link.repeat = *rng.pick(&[0.0, 0.01, 0.2]);
        link.breaks = *rng.pick(&[0.0, 0.01, 0.1]);
        link.lossy_until = if link.loss + link.breaks > 0.0 { self.active } else { 0.0 };
    }

    fn partition(&mut self) {
        let inside = (0..(self.schedule.members / 2).min(2)).map(|_| self.member()).collect();
        let cut = *self.rng.pick(&[Cut::Both, Cut::Both, Cut::Outbound, Cut::Clog]);
        let partition = Partition { inside, span: self.period(&[300.0]), cut };
        self.schedule.partitions.extend((self.schedule.members > 1).then_some(partition));
    }

    /// Adds an outage of one member, of all at once, or of one after the other.
    fn outages(&mut self) {
        use OutageKind::*;
        let kind = *self.rng.pick(&[Stop, Stop, Kill, Kill, PowerCut, NewDisk, Replace, Pause]);
        let (mut span, one) =
            (self.critical_period(&[4.0, 30.0, 120.0, 600.0, 600.0]), self.member());
        let is_rolling = span.length() < 60.0 && self.rng.happens(0.7);
        for member in if self.rng.happens(0.4) { 0..self.schedule.members } else { one..one + 1 } {
            self.schedule.add_outage(Outage::new(member, span, kind));
            let shift = self.between(0.0, if is_rolling { span.length() + 40.0 } else { 2.0 });
            span = span.widened(-shift, shift);
        }
    }

    fn clocks(&mut self) {
        let error_max = *self.rng.pick(&[0.5, 20.0]);
        for _ in 0..self.schedule.members {
            let [drift, timer_drift] =
                [200.0, 2000.0].map(|it| self.between(-it, it).round() / 1e6);
            let offset = self.between(-error_max, error_max);
            self.schedule.clocks.push(ClockError { offset, drift, timer_drift });
        }
        for _ in 0..self.below(3) {
            let step = (self.between(1.0, self.active), self.member(), self.between(-10.0, 10.0));
            self.schedule.clock_steps.push(step);
        }
    }

    fn webhook_faults(&mut self, webhook: usize) {
        let mut faults = Vec::new();
        if self.rng.happens(0.15) {
            let response =
                *self.rng.pick(&[Response::Refused, Response::Hang, Response::status(503)]);
            let member = (webhook == 0 || self.rng.happens(0.5)).then(|| self.member());
            faults.push(Fault { member, ..Fault::new(Span::ALWAYS, response) });
        }
        if self.rng.happens(0.25) {
            // The webhook rejects one or two ordinary groups, or those of a storm.
            let first = self.below(GROUPS);
            let groups = [first..first + 1, first..first + 2, GROUPS..usize::MAX];
            let span = if self.rng.happens(0.5) { Span::ALWAYS } else { self.period(&[400.0]) };
            let fault = Fault::new(span, Response::status(*self.rng.pick(&[400, 404, 500])));
            faults.push(Fault { groups: Some(self.rng.pick(&groups).clone()), ..fault });
        }
        for _ in 0..self.below(3) {
            let (retry_after, slow) =
                (Some(*self.rng.pick(&[2, 30, 300])), self.between(1.0, 12.0));
            let response = *self.rng.pick(&[
                Response::Refused,
                Response::Hang,
                Response::status(500),
                Response::status(503),
                Response::status(429),
                Response::Status { code: 503, retry_after, after: 0.0 },
                Response::Status { code: 429, retry_after, after: 0.0 },
                Response::Status { code: 200, retry_after: None, after: slow },
            ]);
            faults.push(Fault::new(self.period(&[20.0, 120.0, 300.0]), response));
        }
        self.schedule.webhooks[webhook].faults = faults;
        self.schedule.webhooks[webhook].rate_limit = self.rng.happens(0.2).then(|| RateLimit {
            span: self.period(&[300.0]),
            requests: *self.rng.pick(&[1, 3, 20]),
            window: *self.rng.pick(&[1.0, 10.0, 60.0]),
            retry_after: *self.rng.pick(&[None, Some(1), Some(30), Some(3600)]),
        });
    }
}
