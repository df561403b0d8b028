//! Short schedules whose events fall just before, during or after a flush, a delivery, or the end
//! of a member's peer wait.
//!
//! Tests pin seeds of this profile, so the order of its random draws must not change.

use campana_sim_world::SimRng;

use crate::schedule::{
    Alert, Config, Cut, Ending, Fault, Layout, Outage, OutageKind, Partition, Response, Role,
    Schedule, Selector, Sender, Silence, Span, Webhook,
};

/// The time of the first event. Clusters have settled by then.
pub(super) const BEGINNING: f64 = 20.0;
/// The offsets of events from a critical moment, in milliseconds.
const OFFSETS: [i32; 14] = [-1500, -300, -20, -1, 0, 1, 3, 5, 20, 50, 150, 600, 1100, 2500];
const DOWNTIMES: [f64; 8] = [0.001, 0.5, 2.0, 10.0, 20.0, 70.0, 245.0, 310.0];

struct Generator {
    rng: SimRng,
    schedule: Schedule,
    /// The mute time interval of the configurations that have one.
    quiet: Span,
    /// The critical moments: flushes, responses and the ends of peer waits.
    moments: Vec<f64>,
}

pub(super) fn generate(seed: u64) -> Schedule {
    let mut it = Generator::new(seed);
    let senders = it.senders();
    let first = it.first();
    it.set_moments(first);
    for alert in 0..senders.len() {
        let from = if alert == 0 { first } else { it.moment() };
        it.schedule.alerts[alert].episodes = it.episodes(from);
    }
    (0..=it.rng.below(3)).for_each(|_| it.disturb());
    let Generator { mut schedule, mut rng, moments, .. } = it;
    schedule.reloads.sort_by(|a, b| a.0.total_cmp(&b.0));
    schedule.end = super::end(&schedule, moments.into_iter().fold(0.0, f64::max));
    schedule.end += if rng.happens(0.2) { 300.0 } else { 0.0 };
    for (alert, sender) in senders.iter().enumerate() {
        sender.post(&mut schedule, alert..alert + 1, || 0.0);
    }
    schedule
}

impl Generator {
    fn new(seed: u64) -> Self {
        let mut rng = SimRng::new(seed, 20);
        let group_interval = *rng.pick(&[1.0, 5.0, 10.0, 30.0, 60.0]);
        let quiet = *rng.pick(&[Config::minutes(1, 2), Config::minutes(2, 3)]);
        let mut schedule = super::empty(seed, *rng.pick(&[1, 1, 1, 2, 2, 3]));
        let it = &mut schedule.settings;
        it.batch_size = [None, Some(1), Some(3)][seed as usize % 3];
        it.peer_timeout = *rng.pick(&[0.2, 0.5, 1.0, 3.0, 15.0, 15.0]);
        it.start_delay = *rng.pick(&[0.0, 0.0, 0.0, 5.0, 30.0]);
        it.warm_up = *rng.pick(&[0.0, 15.0, it.warm_up]);
        schedule.flags.extend((!rng.happens(0.8)).then(|| "--no-dispatch.flush-on-unmute".into()));
        (it.group_wait, it.group_interval) = (*rng.pick(&[0.0, 1.0, 5.0, 30.0]), group_interval);
        it.repeat_interval = if rng.happens(0.1) { 180.0 } else { it.repeat_interval };
        let send_resolved = rng.happens(0.85);
        it.resolve_muted = rng.happens(0.3);
        let count = 1 + usize::from(rng.happens(0.3));
        schedule.webhooks = vec![Webhook::new(Role::Primary, send_resolved); count];
        schedule.webhooks.push(Webhook::new(Role::Other, send_resolved));
        match rng.below(8) {
            0 | 1 => schedule.config.inhibits = true,
            2 => schedule.config.quiet = Some(quiet),
            _ => {}
        }
        Self { rng, schedule, quiet, moments: Vec::new() }
    }

    /// Adds the alerts, and returns the sender of each.
    fn senders(&mut self) -> Vec<Sender> {
        let (rng, Schedule { alerts, members, config, .. }) = (&mut self.rng, &mut self.schedule);
        alerts.push(Alert::new(1, 0, Vec::new()));
        alerts.extend(rng.happens(0.5).then(|| Alert::new(1, 1, Vec::new())));
        alerts.extend((config.inhibits || rng.happens(0.1)).then(|| Alert::new(0, 0, Vec::new())));
        let sender = |_| {
            let (is_to_one, one) = (rng.happens(0.15), rng.below(*members as u64) as usize);
            let it = Sender::prometheus(if is_to_one { one..one + 1 } else { 0..*members });
            if rng.happens(0.6) {
                it
            } else {
                Sender { resend: 21_600.0, ending: Ending::ResolvesOnce, ..it }
            }
        };
        alerts.iter().map(sender).collect()
    }

    /// Chooses when the first alert fires. With a mute interval, a flush falls near its start.
    fn first(&mut self) -> f64 {
        let (early, settings) = (BEGINNING + 0.1 + 2.9 * self.rng.unit(), self.schedule.settings);
        let Some(quiet) = self.schedule.config.quiet else { return early };
        let ticks = settings.group_interval * self.rng.below(3) as f64;
        self.near((quiet.from - settings.group_wait - ticks).max(BEGINNING)).max(early)
    }

    fn set_moments(&mut self, fires_at: f64) {
        let (slow, settings) =
            (*self.rng.pick(&[0.05, 3.0, 0.0, 0.0, 0.0, 0.0]), self.schedule.settings);
        self.schedule.webhooks[0].response_time = slow;
        for flush in 0..4 {
            let tick = fires_at + settings.group_wait + settings.group_interval * f64::from(flush);
            let turns = (1..self.schedule.members).map(|it| settings.peer_timeout * it as f64);
            self.moments.extend([0.0, slow].into_iter().chain(turns).map(|it| tick + it));
        }
    }

    fn near(&mut self, at: f64) -> f64 {
        (at + f64::from(*self.rng.pick(&OFFSETS)) / 1000.0).max(BEGINNING)
    }

    fn moment(&mut self) -> f64 {
        let at = *self.rng.pick(&self.moments);
        self.near(at)
    }

    fn episodes(&mut self, mut at: f64) -> Vec<Span> {
        let mut changes = vec![at];
        while self.rng.happens(0.6) {
            // The next change comes at another moment, or right after this one.
            let next = if self.rng.happens(0.7) { self.moment() } else { self.near(at) };
            if next < at + 0.0005 {
                break;
            }
            at = next;
            changes.push(at);
        }
        changes.chunks(2).map(|it| Span::new(it[0], *it.get(1).unwrap_or(&f64::INFINITY))).collect()
    }

    /// Adds a random fault, reload or silence.
    fn disturb(&mut self) {
        let (at, member) = (self.moment(), self.rng.below(self.schedule.members as u64) as usize);
        let span = Span::new(at, at.max(self.moment()) + 0.001);
        let Self { rng, schedule, .. } = self;
        match rng.below(10) {
            0..=2 => {
                let span = Span::new(at, at + rng.pick(&DOWNTIMES));
                let kind = if rng.happens(0.6) { OutageKind::Kill } else { OutageKind::Stop };
                add_outage(schedule, Outage::new(member, span, kind));
            }
            3 | 4 => {
                use Layout::*;
                let mut other = Config::default();
                match rng.below(9) as usize {
                    0 => other = schedule.config.clone(),
                    1 => {}
                    2 => other.quiet = Some(self.quiet),
                    3 => other.inhibits = true,
                    it => {
                        other.layout = [Moved, Renamed, Regrouped, Elsewhere, WrongAddress][it - 4]
                    }
                }
                schedule.reloads.push((at, other));
                schedule
                    .reloads
                    .extend(rng.happens(0.7).then(|| (span.until, schedule.config.clone())));
            }
            5 => schedule.silences.push(Silence::new(member, Selector::Instance(0), span)),
            6 | 7 => {
                let webhook = rng.below(schedule.webhooks.len() as u64 - 1) as usize;
                let member = rng.happens(0.6).then_some(member);
                let [rejects, fails] = [400, 503].map(Response::status);
                let response = *rng.pick(&[Response::Refused, Response::Hang, rejects, fails]);
                let from = if rng.happens(0.3) { BEGINNING } else { at };
                let until = if rng.happens(0.7) { span.until } else { f64::INFINITY };
                let fault = Fault { member, ..Fault::new(Span::new(from, until), response) };
                schedule.webhooks[webhook].faults.push(fault);
            }
            8 => schedule.clock_steps.push((at, member, rng.below(121) as f64 - 60.0)),
            _ if schedule.members > 1 && rng.happens(0.5) => {
                schedule.partitions.push(Partition { inside: vec![member], span, cut: Cut::Both });
            }
            // The member joins late.
            _ => add_outage(
                schedule,
                Outage::new(member, Span::new(BEGINNING, at), OutageKind::Kill),
            ),
        }
    }
}

/// Adds an outage. Of two that overlap, the first stop and the first start take effect.
fn add_outage(schedule: &mut Schedule, new: Outage) {
    let mut own = schedule.outages.iter().filter(|it| it.member == new.member);
    let old = *own.find(|it| it.span.overlaps(new.span)).unwrap_or(&new);
    schedule.outages.retain(|it| (it.member, it.span) != (old.member, old.span));
    let mut first = if old.span.from <= new.span.from { old } else { new };
    first.span.until = old.span.until.min(new.span.until);
    schedule.add_outage(first);
}
