//! Random configurations, alerts and faults for servers that record history. The notifications that
//! their receivers get are the ground truth for checks of history, replay and what-if.
//!
//! Tests pin seeds of this profile, so the order of its random draws must not change.

mod setup;

use campana_sim_world::{Clock, Fleet, Notification, SimRng};

use self::setup::Extensions;
pub use self::setup::Setup;
use crate::{
    play::play_on_fleet,
    schedule::{
        Acknowledgement, Alert, Beat, Config, Fault, Outage, OutageKind, Post, Response, Schedule,
        Selector, Settings, Silence, Span, Timestamps, Webhook,
    },
};

/// The webhooks of every [`Setup`]: receiver, integration and host name.
pub const HOOKS: [(&str, &str, &str); 3] =
    [("a", "webhook[0]", "a0"), ("b", "webhook[0]", "b0"), ("a", "webhook[1]", "a1")];

/// The webhook that has outages.
const UNRELIABLE: &str = "http://a1/";

/// Seconds without alerts at the end, in which every notification is sent.
const QUIET: f64 = 700.0;

/// The kinds of faults that a workload includes.
#[derive(Clone, Copy, Debug, Default)]
pub struct Faults {
    /// Flags other than the defaults, and sometimes clustering without peers.
    pub flags: bool,
    /// Reloads, and other configurations after restarts.
    pub reloads: bool,
    /// Clean restarts.
    pub restarts: bool,
    /// Kills and pauses.
    pub crashes: bool,
    /// Failures of the second webhook of receiver `a`.
    pub outages: bool,
}

/// The configuration and the events of one seed.
#[derive(Clone, Debug)]
pub struct Workload {
    /// The first configuration.
    pub setup: Setup,
    reloads: Vec<(f64, Setup)>,
    /// The schedule for one server, without its configurations.
    events: Schedule,
}

/// A notification that a webhook accepted.
#[derive(Clone, Debug, PartialEq)]
pub struct Accepted {
    /// The webhook's host name.
    pub hook: &'static str,
    /// When, in microseconds since 1970.
    pub at: i64,
    /// The notification.
    pub notification: Notification,
}

impl Faults {
    /// Every kind.
    pub const ALL: Self =
        Self { flags: true, reloads: true, restarts: true, crashes: true, outages: true };
}

impl Workload {
    /// Generates the workload of a seed.
    pub fn new(seed: u64, faults: Faults) -> Self {
        let rng = &mut SimRng::new(seed, 0);
        let setup = Setup::new(rng);
        let flags = [
            "--no-dispatch.flush-on-unmute",
            "--dispatch.warm-up=50s",
            "--dispatch.start-delay=40s",
            "--data.retention=4m",
            "--data.maintenance-interval=1m",
            "--alerts.gc-interval=45s",
            "--alerts.per-alertname-limit=2",
        ];
        let flags = flags.into_iter().filter(|_| faults.flags && rng.happens(0.25));
        let flags: Vec<String> = flags.map(String::from).collect();
        let settings = super::default_settings(faults.flags && rng.happens(0.15));
        let settings = Settings { keeps_history: true, ..settings };
        let webhooks = vec![Webhook { url: Some(UNRELIABLE), ..Webhook::default() }];
        let mut events =
            Schedule { settings, flags, webhooks, latency: 0.0, ..super::empty(seed, 1) };
        for number in 0..9 {
            let team = ("team", *rng.pick(&["db", "web"]));
            let labels = vec![team, ("severity", *rng.pick(&["high", "low", "low", "other"]))];
            events.alerts.push(Alert { labels, ..Alert::new(number / 3, number % 3, Vec::new()) });
        }
        let mut it = Self { setup, reloads: Vec::new(), events };
        it.add_events(rng, faults);
        if it.events.flags.iter().any(|flag| flag.starts_with("--data.retention")) {
            // A host would report a silence that was collected before a restart as lost data.
            it.events.silences.clear();
        }
        it
    }

    /// Adds an extensions file, which reloads may change, acknowledgements and beats.
    #[must_use]
    pub fn with_on_call(mut self) -> Self {
        let rng = &mut SimRng::new(self.events.seed, 2);
        let mut extensions = Extensions::new(rng);
        self.setup.extensions = Some(extensions.clone());
        let it = &mut self.events;
        let posts = it.posts.iter().map(|post| (post.at, Ok(post.alerts[0].0 % 3)));
        let mut events: Vec<_> =
            posts.chain(self.reloads.iter_mut().map(|it| (it.0, Err(&mut it.1)))).collect();
        events.sort_by(|a, b| a.0.total_cmp(&b.0));
        let beat = |at| Beat { at, member: 0, is_alert: false, fails: false };
        for (at, instance_or_setup) in events {
            let at = at + 0.007;
            match instance_or_setup.map(|it| (Selector::Instance(it), rng.below(10))) {
                Ok((selector, 0..=2)) => {
                    let span = Span::new(at, at + (20 + rng.below(400)) as f64);
                    it.acknowledgements.push(Acknowledgement { member: 0, selector, span });
                }
                Ok((_, 3)) => it.withdrawals.push(at),
                Ok(_) => it.beats.push(beat(at)),
                Err(setup) => {
                    if rng.happens(0.5) {
                        extensions = Extensions::new(rng);
                    }
                    setup.extensions = Some(extensions.clone());
                }
            }
        }
        // No heartbeat goes missing at the end.
        it.beats.extend((0..20).rev().map(|left| beat(it.end - f64::from(left) * QUIET / 20.0)));
        it.alerts.push(Alert::new(Alert::HEARTBEAT, 0, Vec::new()));
        it.end += 5.0;
        self
    }

    /// Plays the workload on one server. With `instead`, that configuration is active all the time.
    ///
    /// # Errors
    /// The server refuses a configuration or a request, or does not stop.
    pub fn play(&self, instead: Option<&Setup>) -> Result<Fleet, String> {
        Ok(play_on_fleet(&self.schedule(instead), false)?.1)
    }

    /// Plays the workload on a cluster. Its first member is the one that stops and pauses.
    ///
    /// # Errors
    /// As [`play`](Self::play).
    pub fn play_in_cluster(&self, members: u32) -> Result<Fleet, String> {
        let mut it = Schedule { members: members as usize, latency: 0.002, ..self.schedule(None) };
        it.settings = Settings { keeps_history: true, ..super::default_settings(true) };
        let copies =
            |post: Post| (0..it.members).map(move |member| Post { member, ..post.clone() });
        it.posts = it.posts.into_iter().flat_map(copies).collect();
        Ok(play_on_fleet(&it, false)?.1)
    }

    pub(super) fn schedule(&self, instead: Option<&Setup>) -> Schedule {
        let config = |setup: &Setup| Config { text: Some(setup.text()), ..Config::default() };
        let reloads = self.reloads.iter().filter(|_| instead.is_none());
        let reloads = reloads.map(|(at, setup)| (*at, config(setup))).collect();
        Schedule { config: config(instead.unwrap_or(&self.setup)), reloads, ..self.events.clone() }
    }

    fn add_events(&mut self, rng: &mut SimRng, faults: Faults) {
        let (it, mut setup, mut now) = (&mut self.events, self.setup.clone(), 0.0);
        for _ in 0..10 + rng.below(50) {
            now += 0.01 + rng.unit() * *rng.pick(&[2.0, 20.0, 90.0]);
            let alert = rng.below(9) as usize;
            let downtime = Span::new(now, now + 0.5 + rng.unit() * *rng.pick(&[20.0, 400.0]));
            let mut outage = None;
            match rng.below(26) {
                0 if faults.restarts => outage = Some(OutageKind::Stop),
                1 | 2 if faults.crashes => outage = Some(OutageKind::Kill),
                3 if faults.crashes => outage = Some(OutageKind::Pause),
                4 | 5 if faults.reloads => self.reloads.push((now, setup.change(rng))),
                6 | 7 if faults.outages => respond(it, now, *rng.pick(&[200, 200, 400, 503])),
                8 | 9 => {
                    let selector =
                        *rng.pick(&[Selector::Group(alert / 3), Selector::Instance(alert % 3)]);
                    let span = Span::new(now, now + 20.0 + rng.unit() * 600.0);
                    it.silences.push(Silence::new(0, selector, span));
                }
                10 => {
                    // History treats events with the same timestamp as one turn.
                    let open = it.silences.iter_mut().filter(|it| it.expired_at.is_none());
                    for (silence, number) in open.zip(0..) {
                        silence.expired_at = Some(now + 0.001 * f64::from(number));
                    }
                }
                11..=14 => post(it, alert, now, 0.0, 0.0),
                _ => {
                    let validity = *rng.pick(&[60.0, 240.0, 240.0, 1e5]);
                    post(it, alert, now, validity, *rng.pick(&[0.0, 0.0, 100.0]));
                }
            }
            if let Some(kind) = outage {
                it.add_outage(Outage::new(0, downtime, kind));
                now = downtime.until;
                if kind != OutageKind::Pause && faults.reloads && rng.happens(0.3) {
                    self.reloads.push((now, setup.change(rng)));
                }
            }
        }
        now += 100.0 + rng.unit() * 300.0;
        respond(it, now, 200);
        for alert in 0..it.alerts.len() {
            if open_since(it, alert).is_some() {
                now += 0.3;
                post(it, alert, now, 0.0, 0.0);
            }
        }
        it.end = now + QUIET;
    }
}

/// Lets the unreliable webhook respond with a status from now on.
fn respond(schedule: &mut Schedule, now: f64, status: u16) {
    let fault = Fault::new(Span::new(now, f64::INFINITY), Response::status(status));
    schedule.webhooks[0].faults.insert(0, fault);
}

/// Returns the start of an alert whose last post was not a resolution.
fn open_since(schedule: &Schedule, alert: usize) -> Option<f64> {
    let last = schedule.posts.iter().rfind(|it| it.alerts[0].0 == alert)?;
    Some(last.alerts[0].1).filter(|it| it.until > last.at).map(|it| it.from)
}

/// Posts an alert that is valid for so many seconds; 0 resolves it.
fn post(schedule: &mut Schedule, alert: usize, at: f64, validity: f64, age: f64) {
    let mut times = Span::new(at - age, at + validity).in_millis();
    times.from = open_since(schedule, alert).unwrap_or(times.from);
    // Scripts leave out the start or the end; Prometheus gives both.
    let timestamps = match alert {
        0 => Timestamps::End,
        1 if validity > 0.0 => Timestamps::None,
        _ => Timestamps::Both,
    };
    schedule.posts.push(Post { at, member: 0, alerts: vec![(alert, times)], timestamps });
}

/// Returns the notifications that the webhooks accepted, in order of time.
pub fn accepted(fleet: &Fleet) -> Vec<Accepted> {
    let of_hook = |(_, _, hook): (_, _, &'static str)| {
        fleet.notifications(hook).into_iter().map(move |notification| {
            let at = Clock::default().now(notification.at).wall.as_micros();
            Accepted { hook, at, notification }
        })
    };
    let mut all: Vec<Accepted> = HOOKS.into_iter().flat_map(of_hook).collect();
    all.sort_by_key(|it| it.at);
    all
}

/// Returns the history files of a server, as `campanactl` downloads them.
///
/// # Errors
/// The server does not run, or keeps no history.
pub fn history(fleet: &mut Fleet, number: usize) -> Result<Vec<(String, Vec<u8>)>, String> {
    let host = fleet.host(number);
    let response = fleet.world.request(host, "GET", "/api/v2/history/files?since=7d", b"")?;
    Ok(campana_storage::history::bundle::unpack(&response.body)?)
}
