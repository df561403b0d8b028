//! Generates scenarios from seeds. Events fall just before, during or after a flush, a delivery, or
//! the end of a member's peer wait.

use std::time::Duration;

use super::scenario::{Alert, CAUSE, FaultScenario, File, Setup, Step, WEBHOOKS};
use crate::{receivers::Behaviour, rng::SimRng};

const HOURS: Duration = Duration::from_secs(4 * 3600);
/// A short `repeat_interval`. Log entries last twice as long, which exceeds every downtime.
const MINUTES: Duration = Duration::from_secs(180);
/// The offsets of events from a critical moment, in milliseconds.
const OFFSETS: [i64; 14] = [-1500, -300, -20, -1, 0, 1, 3, 5, 20, 50, 150, 600, 1100, 2500];
/// The downtimes of a member, in milliseconds.
const DOWNTIMES: [u64; 8] = [1, 500, 2_000, 10_000, 20_000, 70_000, 245_000, 310_000];

/// Generates the scenario of a seed.
pub fn draw(seed: u64) -> FaultScenario {
    let mut rng = SimRng::new(seed, 20);
    let setup = setup(&mut rng);
    let mut draw = Draw { steps: Vec::new(), moments: Vec::new(), setup, rng };
    let file = match draw.rng.below(8) {
        0 | 1 => File::Inhibits,
        2 => File::Quiet,
        _ => File::Plain,
    };
    let alerts = draw.alerts(file);
    let fires_at = draw.first(file);
    draw.set_moments(fires_at);
    draw.steps.push((fires_at, Step::Fire(0)));
    draw.live(0, fires_at);
    for alert in 1..alerts.len() {
        let at = draw.moment();
        draw.steps.push((at, Step::Fire(alert)));
        draw.live(alert, at);
    }
    for _ in 0..=draw.rng.below(3) {
        draw.disturb(file);
    }
    let mut steps = draw.steps;
    steps.sort_by_key(|(at, _)| *at);
    let watch = Duration::from_secs(if draw.rng.happens(0.2) { 330 } else { 40 });
    let name = format!("courses --seed {seed}");
    FaultScenario { name, seed, setup: draw.setup, file, alerts, steps, watch }
}

fn setup(rng: &mut SimRng) -> Setup {
    let millis = |&millis: &u64| Duration::from_millis(millis);
    let group_interval = millis(rng.pick(&[1000, 5000, 10_000, 30_000, 60_000]));
    let quiet = 1 + rng.below(2) as u32;
    Setup {
        members: *rng.pick(&[1, 1, 1, 2, 2, 3]),
        peer_timeout: millis(rng.pick(&[200, 500, 1000, 3000, 15_000, 15_000])),
        start_delay: millis(rng.pick(&[0, 0, 0, 5000, 30_000])),
        warm_up: millis(rng.pick(&[0, 15_000, 15_000])),
        flushes_on_unmute: rng.happens(0.8),
        group_wait: millis(rng.pick(&[0, 1000, 5000, 30_000])),
        group_interval,
        repeat_interval: if rng.happens(0.1) { MINUTES } else { HOURS },
        sends_resolved: rng.happens(0.85),
        resolves_muted: rng.happens(0.3),
        webhooks: 1 + usize::from(rng.happens(0.3)),
        quiet: (quiet, quiet + 1),
    }
}

struct Draw {
    rng: SimRng,
    setup: Setup,
    steps: Vec<(Duration, Step)>,
    /// The critical moments: flushes, responses and the ends of peer waits.
    moments: Vec<Duration>,
}

impl Draw {
    fn alerts(&mut self, file: File) -> Vec<Alert> {
        let mut names = vec![("Down", "a")];
        if self.rng.happens(0.5) {
            names.push(("Down", "b"));
        }
        if file == File::Inhibits || self.rng.happens(0.1) {
            names.push((CAUSE, "a"));
        }
        let members = self.setup.members as usize;
        let all = (0..members).collect::<Vec<_>>();
        let alert = |(name, instance)| {
            let is_known_to_one = self.rng.happens(0.15);
            let one = self.rng.below(members as u64) as usize;
            let to = if is_known_to_one { vec![one] } else { all.clone() };
            Alert { name, instance, to, repeats: self.rng.happens(0.6) }
        };
        names.into_iter().map(alert).collect()
    }

    /// Chooses when the first alert fires. With a mute interval, a flush falls near its start.
    fn first(&mut self, file: File) -> Duration {
        let early = self.rng.between(Duration::from_millis(100), Duration::from_secs(3));
        if file != File::Quiet {
            return early;
        }
        let edge = Duration::from_secs(60) * self.setup.quiet.0;
        let ticks = self.setup.group_interval * self.rng.below(3) as u32;
        let at = edge.saturating_sub(self.setup.group_wait + ticks);
        self.near(at).max(early)
    }

    /// Computes the critical moments from the flushes of the first alert's group.
    fn set_moments(&mut self, fires_at: Duration) {
        let slow = match self.rng.below(6) {
            0 => Duration::from_millis(50),
            1 => Duration::from_secs(3),
            _ => Duration::ZERO,
        };
        if !slow.is_zero() {
            let behaviour = Behaviour::Responds { status: 200, headers: Vec::new(), after: slow };
            self.steps.push((Duration::ZERO, Step::SetBehaviour(None, WEBHOOKS[0], behaviour)));
        }
        for flush in 0..4 {
            let tick = fires_at + self.setup.group_wait + self.setup.group_interval * flush;
            self.moments.push(tick);
            self.moments.push(tick + slow);
            for member in 1..self.setup.members {
                self.moments.push(tick + self.setup.peer_timeout * member);
            }
        }
    }

    fn near(&mut self, at: Duration) -> Duration {
        let offset = *self.rng.pick(&OFFSETS);
        let span = Duration::from_millis(offset.unsigned_abs());
        if offset < 0 { at.saturating_sub(span) } else { at + span }
    }

    fn moment(&mut self) -> Duration {
        let at = *self.rng.pick(&self.moments);
        self.near(at)
    }

    /// Adds random resolutions and new episodes for a firing alert.
    fn live(&mut self, alert: usize, from: Duration) {
        let mut at = from;
        let mut fires = true;
        while self.rng.happens(0.6) {
            // The next change comes at another moment, or right after this one.
            let next = if self.rng.happens(0.7) { self.moment() } else { self.near(at) };
            if next <= at {
                return;
            }
            at = next;
            self.steps.push((at, if fires { Step::End(alert) } else { Step::Fire(alert) }));
            fires = !fires;
        }
    }

    /// Adds a random fault, reload or silence, and possibly its end.
    fn disturb(&mut self, file: File) {
        let at = self.moment();
        let host = self.rng.below(u64::from(self.setup.members)) as usize;
        let later = at.max(self.moment()) + Duration::from_millis(1);
        match self.rng.below(10) {
            0..=2 => {
                let downtime = Duration::from_millis(*self.rng.pick(&DOWNTIMES));
                let is_killed = self.rng.happens(0.6);
                self.steps.push((at, if is_killed { Step::Kill(host) } else { Step::Stop(host) }));
                self.steps.push((at + downtime, Step::Start(host)));
            }
            3 | 4 => {
                let other = *self.rng.pick(&[
                    file,
                    File::Plain,
                    File::Quiet,
                    File::Inhibits,
                    File::Moved,
                    File::Renamed,
                    File::Regrouped,
                    File::Elsewhere,
                    File::Wrong,
                ]);
                self.steps.push((at, Step::Load(other)));
                if self.rng.happens(0.7) {
                    self.steps.push((later, Step::Load(file)));
                }
            }
            5 => {
                let seconds = (later - at).as_secs_f64();
                self.steps.push((at, Step::Silence(host, "a", seconds)));
            }
            6 | 7 => {
                let webhook = WEBHOOKS[self.rng.below(self.setup.webhooks as u64) as usize];
                let from = self.rng.happens(0.6).then_some(host);
                let behaviour = match self.rng.below(4) {
                    0 => Behaviour::Refuses,
                    1 => Behaviour::Hangs,
                    2 => Behaviour::responds(400),
                    _ => Behaviour::responds(503),
                };
                let at = if self.rng.happens(0.3) { Duration::ZERO } else { at };
                self.steps.push((at, Step::SetBehaviour(from, webhook, behaviour)));
                if self.rng.happens(0.7) {
                    self.steps
                        .push((later, Step::SetBehaviour(from, webhook, Behaviour::responds(200))));
                }
            }
            8 => {
                let seconds = self.rng.below(121) as i64 - 60;
                self.steps.push((at, Step::Clock(host, seconds)));
            }
            _ if self.setup.members > 1 && self.rng.happens(0.5) => {
                self.steps.push((at, Step::Cut(host)));
                self.steps.push((later, Step::Heal));
            }
            // The member joins late.
            _ => {
                self.steps.push((Duration::ZERO, Step::Kill(host)));
                self.steps.push((at, Step::Start(host)));
            }
        }
    }
}
