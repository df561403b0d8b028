//! The random profiles. They share one generator, and differ in the odds of its features.
//!
//! Each run draws its own subset of features and faults, so that some runs have one and others all.

use campana_sim_world::SimRng;

use super::{Bounds, FaultKind, default_settings};
use crate::schedule::{Config, Layout, Role, Schedule, Span, Webhook};

/// The choices of a profile, and the probabilities that a run has each feature.
pub(super) struct Odds {
    /// Keeps the runs of one seed in different profiles unrelated.
    stream: u64,
    members: &'static [usize],
    group_intervals: &'static [f64],
    /// The maximum time in which alerts and faults begin, in group intervals.
    intervals_max: f64,
    /// For each flag, of another value than the default.
    flag: f64,
    /// For each of: inhibition, silences, a maintenance window. Halved for a time interval.
    pub(super) muting: f64,
    /// For each of: escalations, acknowledgements. Halved for a heartbeat.
    pub(super) on_call: f64,
    fallback: f64,
    reloads: f64,
    limit: f64,
    /// For each alert, that a script sends it.
    pub(super) script: f64,
    pub(super) storm: f64,
    /// For each kind of fault.
    pub(super) fault: fn(FaultKind) -> f64,
}

pub(super) const MIXED: Odds = Odds {
    stream: 30,
    members: &[1, 1, 1, 2, 2, 2, 3, 3, 4],
    group_intervals: &[5.0, 10.0, 30.0, 30.0, 60.0, 60.0, 300.0],
    intervals_max: 60.0,
    flag: 0.2,
    muting: 0.4,
    on_call: 0.5,
    fallback: 0.25,
    reloads: 0.3,
    limit: 0.15,
    script: 0.3,
    storm: 0.02,
    fault: |kind| match kind {
        FaultKind::Crashes => 0.6,
        FaultKind::Receivers | FaultKind::Prometheus => 0.4,
        _ => 0.2,
    },
};

pub(super) const SWARM: Odds = Odds {
    stream: 31,
    members: &[1, 2, 2, 3, 3, 4, 5, 6],
    group_intervals: &[1.0, 5.0, 10.0, 30.0, 60.0, 300.0],
    intervals_max: 5.0,
    flag: 0.5,
    on_call: 0.0,
    fallback: 0.0,
    reloads: 0.0,
    limit: 0.0,
    script: 0.0,
    fault: |_| 0.5,
    ..MIXED
};

pub(super) const DELIVERY: Odds = Odds {
    stream: 32,
    members: &[1, 1, 1, 1, 2, 2, 3],
    intervals_max: 10.0,
    muting: 0.2,
    on_call: 0.0,
    script: 0.6,
    storm: 0.12,
    fault: |kind| match kind {
        FaultKind::Crashes => 0.6,
        FaultKind::Receivers => 0.9,
        _ => 0.0,
    },
    ..MIXED
};

pub(super) const ON_CALL: Odds = Odds {
    stream: 33,
    members: &[1, 2, 3, 3],
    group_intervals: &[20.0, 60.0],
    flag: 0.0,
    on_call: 1.0,
    storm: 0.0,
    fault: |kind| match kind {
        FaultKind::Network | FaultKind::Clocks | FaultKind::Disks => 0.0,
        _ => (MIXED.fault)(kind),
    },
    ..MIXED
};

pub(super) const LISTS: Odds =
    Odds { stream: 34, fallback: 0.0, limit: 0.0, script: 0.0, ..ON_CALL };

/// A schedule in the making.
pub(super) struct Generator<'a> {
    pub(super) odds: &'a Odds,
    pub(super) rng: SimRng,
    pub(super) schedule: Schedule,
    /// The kinds of faults that this run has.
    pub(super) faults: Vec<FaultKind>,
    /// Faults and episodes begin before this time.
    pub(super) active: f64,
}

pub(super) fn generate(odds: &Odds, seed: u64, bounds: &Bounds) -> Schedule {
    let mut rng = SimRng::new(seed, odds.stream);
    let schedule = super::empty(seed, bounds.members.unwrap_or(*rng.pick(odds.members)));
    let mut faults = FaultKind::ALL.map(|(_, kind)| kind).to_vec();
    faults.retain(|kind| rng.happens((odds.fault)(*kind)) && bounds.faults.contains(kind));
    let mut it = Generator { odds, rng, schedule, faults, active: bounds.duration };
    it.settings(if bounds.has_default_flags { 0.0 } else { odds.flag });
    it.receivers();
    let rules = it.alerts();
    it.configs();
    it.user_actions();
    it.inject_faults();
    if bounds.faults.contains(&FaultKind::Receivers) {
        it.receiver_outages();
    }
    // The last alerts need up to five minutes to expire.
    it.schedule.end = super::end(&it.schedule, it.active + 300.0);
    it.posts(rules);
    it.schedule.settings.limit = limit(seed, odds);
    it.schedule
}

/// Draws from a stream of its own, so that the rest of a schedule does not depend on it.
fn limit(seed: u64, odds: &Odds) -> Option<(usize, f64)> {
    let mut rng = SimRng::new(seed, odds.stream + 100);
    rng.happens(odds.limit).then(|| (*rng.pick(&[1, 1, 2, 5]), *rng.pick(&[30.0, 120.0, 900.0])))
}

impl Generator<'_> {
    pub(super) fn between(&mut self, from: f64, until: f64) -> f64 {
        from + (until - from) * self.rng.unit()
    }

    pub(super) fn below(&mut self, end: usize) -> usize {
        self.rng.below(end as u64) as usize
    }

    pub(super) fn member(&mut self) -> usize {
        self.below(self.schedule.members)
    }

    /// Returns a period that begins while faults act, and lasts up to one of some maximums.
    pub(super) fn period(&mut self, maximums: &[f64]) -> Span {
        let (from, longest) = (self.between(1.0, self.active), *self.rng.pick(maximums));
        Span::new(from, from + self.between(1.0, longest))
    }

    /// As [`Self::period`], but half of the periods begin soon after an alert does.
    pub(super) fn critical_period(&mut self, maximums: &[f64]) -> Span {
        let (span, at) = (self.period(maximums), self.selection().1);
        if self.rng.happens(0.5) { span } else { Span::new(at, at + span.length()) }
    }

    fn settings(&mut self, flag_odds: f64) {
        let Self { rng, schedule, odds, .. } = self;
        let mut it = default_settings(schedule.members > 1 || rng.happens(0.3));
        let flags: [(&mut f64, &[f64]); 9] = [
            (&mut it.start_delay, &[10.0, 60.0]),
            (&mut it.warm_up, &[0.0, 15.0, 120.0]),
            (&mut it.peer_timeout, &[0.2, 0.5, 1.0, 3.0, 5.0, 30.0]),
            (&mut it.settle_timeout, &[0.0, 5.0, 120.0]),
            (&mut it.gossip_interval, &[0.02, 0.1, 1.0]),
            (&mut it.tcp_timeout, &[2.0, 30.0]),
            (&mut it.pushpull_interval, &[5.0, 300.0]),
            (&mut it.probe_interval, &[0.2, 3.0]),
            (&mut it.reconnect_interval, &[1.0, 60.0]),
        ];
        for (flag, values) in flags.into_iter().take(if it.is_clustered { 9 } else { 2 }) {
            if rng.happens(flag_odds) {
                *flag = *rng.pick(values);
            }
        }
        let more = [
            format!("--cluster.probe-timeout={}", rng.pick(&["150ms", "1s"])),
            format!("--data.maintenance-interval={}", rng.pick(&["5s", "1m", "1h"])),
            "--no-dispatch.flush-on-unmute".to_owned(),
        ];
        schedule.flags.extend(more.into_iter().filter(|_| rng.happens(flag_odds)));
        it.group_wait = *rng.pick(&[0.0, 1.0, 1.0, 5.0, 10.0, 30.0, 30.0, 180.0]);
        it.group_interval = *rng.pick(odds.group_intervals);
        it.repeat_interval = *rng.pick(&[60.0, 600.0, 600.0, 3600.0, 14_400.0, 14_400.0]);
        it.resolve_muted = rng.happens(0.3);
        it.batch_size = *rng.pick(&[None, Some(1), Some(3)]);
        let first = (40 + rng.below(250)) as f64;
        it.steps = [first, first + rng.below(300) as f64];
        it.fallback_after = *rng.pick(&[20.0, 60.0]);
        schedule.settings = it;
        schedule.latency = *rng.pick(&[0.002, 0.05, 0.2]);
        schedule.link.delay = *rng.pick(&[0.0002, 0.005, 0.04]);
        self.active = self.active.min(it.group_interval.max(10.0) * odds.intervals_max).max(2.0);
    }

    fn receivers(&mut self) {
        let Self { rng, schedule, odds, .. } = self;
        let mut roles = vec![Role::Primary; *rng.pick(&[1, 1, 2, 3])];
        roles.extend(rng.happens(odds.fallback).then_some(Role::Fallback));
        if rng.happens(odds.on_call) {
            roles.extend(vec![Role::Step(0); *rng.pick(&[1, 1, 2])]);
            roles.extend(rng.happens(0.5).then_some(Role::Step(1)));
            roles.extend(rng.happens(odds.fallback).then_some(Role::StepFallback));
        }
        schedule.webhooks.extend(roles.into_iter().map(|role| Webhook {
            response_time: *rng.pick(&[0.0, 0.0, 0.0, 0.0, 0.3, 2.0, 8.0]),
            ..Webhook::new(role, rng.happens(0.7))
        }));
    }

    fn configs(&mut self) {
        self.schedule.config = self.config();
        if !self.rng.happens(self.odds.reloads) {
            return;
        }
        self.schedule.webhooks.push(Webhook::new(Role::Other, true));
        for _ in 0..=self.below(3) {
            use Layout::*;
            let (span, first) =
                (self.critical_period(&[20.0, 300.0]), self.schedule.config.clone());
            let layouts = [
                Plain,
                NewToken,
                NewToken,
                Moved,
                Moved,
                WrongAddress,
                Renamed,
                Regrouped,
                Elsewhere,
            ];
            let other = Config { layout: *self.rng.pick(&layouts), ..first.clone() };
            let other = if self.rng.happens(0.2) { self.config() } else { other };
            self.schedule.reloads.push((span.from, other));
            self.schedule.reloads.extend(self.rng.happens(0.7).then_some((span.until, first)));
        }
        self.schedule.reloads.sort_by(|a, b| a.0.total_cmp(&b.0));
    }

    fn config(&mut self) -> Config {
        let selector = self.selection().0;
        let (rng, odds) = (&mut self.rng, self.odds.muting);
        let [quiet, window] = [odds / 2.0, odds].map(|odds| {
            // A time interval ends before midnight.
            let from = rng.below((self.active as u64 / 60).min(800));
            rng.happens(odds).then(|| Config::minutes(from, from + 1 + rng.below(6)))
        });
        let window = window.map(|span| (selector, span));
        Config { inhibits: rng.happens(odds), quiet, window, ..Config::default() }
    }
}
