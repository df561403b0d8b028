//! The past once more: what happened to a server runs through a configuration, on virtual time and
//! with receivers that answer as they did.

use alloc::{
    boxed::Box,
    collections::{BTreeMap, BTreeSet, VecDeque},
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use super::{Run, World, doing, print_of, smoothly, undisturbed, unsendable};
use crate::{
    alert::AlertBatch,
    api::Call,
    cli::{self, Invocation, Options},
    client::{Answer, Exchange, Secret, secret::TemplateUrl},
    config::{Config, is_undefined_template},
    event::Level,
    history::{Course, Delivery, Outage, Past, Step},
    id::CallId,
    limits::{HISTORY_FILE_LASTS, REPLAY_STOPS},
    node::{Done, Input, Node, Output, Start, Work, load_config},
    notify::{Kind, WebhookConfig},
    rng::Seed,
    template,
    time::{Instant, Now, Timestamp},
    trail::Who,
    view::View,
    wire::json::write_string,
};

/// An integration whose answers matter: its receiver, and itself, such as `webhook[0]`.
pub(super) type Slot = (String, String);

/// Receivers that answer as they did, and a disk that keeps history only.
#[derive(Debug, Default)]
struct Then {
    files: BTreeMap<String, Vec<u8>>,
    slots: Vec<Slot>,
    outages: Vec<Outage>,
    /// The deliveries whose length matters, by the places of their slots, in the order of time.
    deliveries: BTreeMap<usize, Vec<Delivery>>,
    /// What is answered later: when, and in which order it was asked.
    answers: BTreeMap<(Instant, u64), Input>,
    asked: u64,
    /// How many bytes of history were written.
    written: u64,
    /// The configuration whose real integrations must be able to send each notification.
    real: Option<Arc<Config>>,
    /// Whether template files of `real` are missing.
    lacks_templates: bool,
    findings: Findings,
}

/// The first error of each integration that could not render or address a notification.
#[derive(Debug, Default)]
pub(super) struct Findings {
    /// The notification failed.
    pub(super) unsendable: BTreeMap<Slot, String>,
    /// It counts as sent, since a missing template file may explain the error.
    pub(super) unchecked: BTreeMap<Slot, String>,
}

/// More than times are rounded by in history.
const TICK: Duration = Duration::from_micros(4);

/// More than passes between the time of a turn and the beginning of what it sends.
const MOMENT: Duration = Duration::from_millis(5);

/// What stands in the place of the addresses of integrations whose answers matter.
const HOST: &str = "http://then.invalid/";

/// Returns the integrations of a course whose answers matter.
fn slots(course: &Course) -> Vec<Slot> {
    let failed = course.outages.iter().map(|it| (&it.receiver, &it.integration));
    let lasted = course.deliveries.iter().map(|it| (&it.receiver, &it.integration));
    let slots: BTreeSet<Slot> =
        failed.chain(lasted).map(|(receiver, it)| (receiver.clone(), it.clone())).collect();
    slots.into_iter().collect()
}

impl Then {
    fn new(course: &Course) -> Self {
        let slots = slots(course);
        let mut deliveries: BTreeMap<usize, Vec<Delivery>> = BTreeMap::new();
        for delivery in &course.deliveries {
            let is_its = |(receiver, integration): &Slot| {
                *receiver == delivery.receiver && *integration == delivery.integration
            };
            if let Some(slot) = slots.iter().position(is_its) {
                deliveries.entry(slot).or_default().push(delivery.clone());
            }
        }
        let outages = course.outages.clone();
        Self { slots, outages, deliveries, ..Self::default() }
    }

    /// Answers a notification: with which status, and when.
    fn answer_to(&self, now: Timestamp, exchange: &Exchange) -> (u16, Timestamp) {
        let place = exchange.url.expose().strip_prefix(HOST);
        let place = place.and_then(|place| place.parse::<usize>().ok());
        let Some(place) = place.filter(|place| *place < self.slots.len()) else {
            return (200, now);
        };
        let (receiver, integration) = &self.slots[place];
        let fails = self.outages.iter().any(|it| {
            it.receiver == *receiver
                && it.integration == *integration
                && (it.from..it.until).contains(&now)
        });
        if fails {
            return (503, now);
        }
        let all = self.deliveries.get(&place).map_or(&[][..], |all| &**all);
        let first = all.partition_point(|it| it.until <= now);
        let mut then = all[first..].iter().filter(|it| it.from <= now + MOMENT);
        let is_it = |it: &&Delivery| {
            let mut key = String::from("\"groupKey\":");
            write_string(&mut key, &it.group_key);
            exchange.body.windows(key.len()).any(|part| part == key.as_bytes())
        };
        (200, then.find(is_it).map_or(now, |it| it.until))
    }
}

impl World for Then {
    fn carry_out(&mut self, now: Now, output: Output) -> Option<Input> {
        match output {
            Output::Record(id, path, bytes) => {
                let path = String::from(path.as_deref().unwrap_or_default());
                self.written += bytes.len() as u64;
                self.files.entry(path).or_default().extend_from_slice(&bytes);
                Some(Input::Recorded(id, Ok(())))
            }
            Output::Send(id, exchange, _) => {
                let (status, at) = self.answer_to(now.wall, &exchange);
                let answer = Input::Sent(id, Ok(Answer { status, ..Answer::default() }));
                if at <= now.wall {
                    return Some(answer);
                }
                self.asked += 1;
                self.answers.insert((now.instant + at.since(now.wall), self.asked), answer);
                None
            }
            Output::Work(id, work) => Some(Input::Worked(id, self.work(work))),
            Output::Log(_) => None,
            output => smoothly(output),
        }
    }

    fn work(&mut self, work: Work) -> Done {
        let Work::Step(step) = work else { return work.run() };
        if let Some(error) = self.real.as_ref().and_then(|real| unsendable::error(real, &step)) {
            let who = Who { name: step.job.integration.name, index: step.job.integration.index };
            let slot = (step.job.notification.receiver.to_string(), who.to_string());
            if !(self.lacks_templates && is_undefined_template(&error)) {
                self.findings.unsendable.entry(slot).or_insert_with(|| error.clone());
                return unsendable::refuse(*step, error);
            }
            self.findings.unchecked.entry(slot).or_insert(error);
        }
        Work::Step(step).run()
    }

    fn next(&self) -> Option<Instant> {
        self.answers.first_key_value().map(|((at, _), _)| *at)
    }

    fn answer(&mut self, now: Instant) -> Option<Input> {
        let first = self.answers.first_entry().filter(|first| first.key().0 <= now)?;
        Some(first.remove())
    }
}

/// Reads a configuration of which only matters who is told what: files that it names are elsewhere.
///
/// # Errors
/// What is wrong with it.
pub fn read_config(text: &[u8], options: &Options) -> Result<Config, String> {
    let mut config = load_config(text, options).map_err(|e| e.to_string())?;
    if config.templates.is_none() {
        config.templates = Some(template::Set::with_defaults().in_zone(&options.local_zone()));
    }
    Ok(config)
}

/// Takes over the flags of then.
fn go_by(options: &mut Options, flags: &str) {
    let flags = flags.split_whitespace().filter(|word| word.starts_with("--")).map(String::from);
    let argv: Vec<String> = [String::from("campana")].into_iter().chain(flags).collect();
    let mut no_file = |_: &str| Err(String::from("flags of history name no files"));
    // Flags that a later version knows change nothing here.
    if let Ok(Invocation::Run(then)) = cli::parse(&argv, &mut no_file) {
        options.dispatch_flush_on_unmute = then.dispatch_flush_on_unmute;
        options.alerts_per_alertname_limit = then.alerts_per_alertname_limit;
    }
}

/// Lets integrations take what they are told, but those whose answers matter.
fn as_then(config: Config, slots: &[Slot]) -> Config {
    doing(config, |receiver, integration| {
        let who = Who { name: integration.name, index: integration.index }.to_string();
        let Some(place) = slots.iter().position(|it| it.0 == *receiver && it.1 == who) else {
            return print_of(integration);
        };
        let send_resolved = integration.send_resolved;
        let url = TemplateUrl(Secret::new(format!("{HOST}{place}")));
        // Nobody reads what it says of alerts.
        let max_alerts = 1;
        let webhook = WebhookConfig { send_resolved, url, max_alerts, ..WebhookConfig::default() };
        Kind::Webhook(Box::new(webhook))
    })
}

/// A course on its way through a configuration, or through those that were in force.
#[derive(Debug)]
pub struct Replay {
    run: Run<Then>,
    course: Arc<Course>,
    /// The first step that has not happened.
    next: usize,
    config: Arc<Config>,
    options: Arc<Options>,
    /// Whether one configuration is in force all the time.
    is_fixed: bool,
    is_down: bool,
    is_over: bool,
}

/// When a replay begins, by the clock that nobody sets.
const FIRST: Instant = Instant::from_nanos(0);

impl Replay {
    /// Begins a course.
    ///
    /// # Errors
    /// What is wrong with the configuration of then.
    pub fn begin(
        course: Course,
        config: Option<Config>,
        options: &Options,
    ) -> Result<Self, String> {
        Self::begin_shared(Arc::new(course), config, options)
    }

    /// Begins a course with a configuration whose notifications fail if they could not be rendered
    /// or addressed.
    pub(super) fn begin_checked(
        course: Arc<Course>,
        config: Arc<Config>,
        lacks_templates: bool,
        options: &Options,
    ) -> Result<Self, String> {
        let mut replay = Self::prepare(course, Some((*config).clone()), options)?;
        (replay.run.world.real, replay.run.world.lacks_templates) = (Some(config), lacks_templates);
        replay.run.settle();
        Ok(replay)
    }

    /// As [`begin`](Self::begin), with a course that several replays share.
    pub(super) fn begin_shared(
        course: Arc<Course>,
        config: Option<Config>,
        options: &Options,
    ) -> Result<Self, String> {
        let mut replay = Self::prepare(course, config, options)?;
        replay.run.settle();
        Ok(replay)
    }

    /// Makes a replay whose node has not had a turn yet.
    fn prepare(
        course: Arc<Course>,
        config: Option<Config>,
        options: &Options,
    ) -> Result<Self, String> {
        let warm_up = options.dispatch_warm_up;
        let mut options = undisturbed(options);
        go_by(&mut options, &course.flags);
        let zone = course.local_zone();
        options.set_local_zone(&zone);
        if course.warms_up {
            options.dispatch_warm_up = warm_up;
        }
        options.log_level = Level::Error;
        options.history_retention = HISTORY_FILE_LASTS * 3650;
        options.history_size_max = u64::MAX;
        let options = Arc::new(options);
        let is_fixed = config.is_some();
        let config = match config {
            Some(config) => config.in_zone(&zone),
            None => read_config(course.config.as_bytes(), &options)?,
        };
        let world = Then::new(&course);
        let config = Arc::new(as_then(config, &world.slots));
        let mut saved = course.saved.clone();
        saved.history = Some(Vec::new());
        let start = Start {
            options: options.clone(),
            config: config.clone(),
            external_url: Arc::default(),
            hostname: Arc::default(),
            gossip: None,
            saved,
            seed: Seed::from_number(0),
        };
        let now = Now { instant: FIRST, wall: course.begins };
        let mut node = Node::new(now, start);
        if !course.warms_up {
            node.continue_groups(now, &course.saved.groups);
        }
        let run = Run { node, world, now, inputs: VecDeque::new() };
        let (is_down, is_over) = (false, false);
        Ok(Self { run, course, next: 0, config, options, is_fixed, is_down, is_over })
    }

    /// Goes on for so many stops. Tells whether the end is reached.
    ///
    /// # Errors
    /// What is wrong with a configuration of then.
    pub fn go_on(&mut self, stops: usize) -> Result<bool, String> {
        let is_reached = self.play(Duration::ZERO, stops)?;
        if is_reached {
            self.stop();
        }
        Ok(is_reached)
    }

    /// Plays for at most so many stops, until `tail` after the end of the course. Returns whether
    /// that time is reached.
    pub(super) fn play(&mut self, tail: Duration, mut stops: usize) -> Result<bool, String> {
        while let Some(first) = self.course.steps.get(self.next) {
            let (now, begins) = (first.at, self.course.begins);
            // What has one time was taken in one turn.
            let turn = self.course.steps[self.next..].iter().take_while(|it| it.at == now);
            let (count, late) = turn.fold((0, Duration::ZERO), |(count, late), timed| {
                (count + 1, late.max(timed.late))
            });
            let at = FIRST + now.since(begins);
            let before = if late.is_zero() { at } else { at.before(late + TICK) };
            if !self.is_down && !self.run.play_for(before, &mut stops) {
                return Ok(false);
            }
            self.run.set(at);
            for place in self.next..self.next + count {
                self.take(place)?;
            }
            self.next += count;
            if !self.is_down {
                self.run.settle();
            }
            let Some(left) = stops.checked_sub(1) else { return Ok(false) };
            stops = left;
        }
        if !self.run.inputs.is_empty() {
            // They came in the turn in which the server stopped.
            self.run.settle();
        }
        Ok(self.run.play_for(FIRST + self.course.lasts + tail, &mut stops))
    }

    /// Shuts the node down, so that its history is complete.
    pub(super) fn stop(&mut self) {
        if !self.is_over {
            self.is_over = true;
            self.run.input(Input::Shutdown);
        }
    }

    /// Returns the state of the node at the time that the replay has reached.
    pub(super) fn view(&self) -> View {
        View { at: self.run.now, ..(*self.run.node.view()).clone() }
    }

    /// Removes and returns the oldest history file that is complete.
    pub(super) fn take_file(&mut self) -> Option<Past> {
        let files = &mut self.run.world.files;
        let is_complete = self.is_over || files.len() > 1;
        let file = is_complete.then(|| files.pop_first())??;
        Some(Past::read(Vec::from([file])))
    }

    /// Returns how many bytes of history the replay has written.
    pub(super) const fn written(&self) -> u64 {
        self.run.world.written
    }

    pub(super) const fn findings(&self) -> &Findings {
        &self.run.world.findings
    }

    fn take(&mut self, place: usize) -> Result<(), String> {
        let Self { run, course, .. } = self;
        match &course.steps[place].step {
            Step::Alert(alert) => {
                let mut batch = AlertBatch::new();
                let times = (Some(alert.starts_at), Some(alert.ends_at));
                let generator_url = &alert.generator_url;
                batch.push_labels(&alert.labels, &alert.annotations, generator_url, times);
                run.inputs.push_back(Input::Call(CallId(1), Call::PostAlerts(batch)));
            }
            Step::Silence(silence) => run.node.take_silence(run.now, silence.clone()),
            Step::Config(text) if !self.is_fixed => {
                let config = read_config(text.as_bytes(), &self.options)?;
                self.config = Arc::new(as_then(config, &run.world.slots));
                run.node.apply(run.now, self.config.clone());
            }
            Step::Config(_) => {}
            Step::Clock(by) => {
                let wall = run.now.wall.as_nanos() + by.saturating_mul(1000);
                run.now.wall = Timestamp::from_nanos(wall);
            }
            Step::Stop => self.is_down = true,
            Step::Start => self.is_down = false,
        }
        Ok(())
    }

    /// Returns how much is done, from 0 to 1.
    pub fn done(&self) -> f64 {
        let whole = self.course.lasts.as_secs_f64().max(1.0);
        (self.run.now.instant.since(FIRST).as_secs_f64() / whole).min(1.0)
    }

    /// Returns what was told so far, as history has it.
    pub fn end(self) -> Past {
        Past::read(self.run.world.files.into_iter().collect())
    }
}

/// Runs a whole course. `watch` hears how much is done, from 0 to 1.
///
/// # Errors
/// What is wrong with a configuration of then.
pub fn replay(
    course: &Course,
    config: Option<Config>,
    options: &Options,
    mut watch: impl FnMut(f64),
) -> Result<Past, String> {
    let mut replay = Replay::begin(course.clone(), config, options)?;
    while !replay.go_on(REPLAY_STOPS)? {
        watch(replay.done());
    }
    Ok(replay.end())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        foresee::compare::verify, history::course, label::Labels, persist::Saved, time::Stamp,
    };

    /// Receivers that take their time, and a disk.
    #[derive(Default)]
    struct Slow(Then, u64);

    impl World for Slow {
        fn carry_out(&mut self, now: Now, output: Output) -> Option<Input> {
            let Output::Send(id, ..) = output else { return self.0.carry_out(now, output) };
            self.0.asked += 1;
            // From 3 to 400 ms.
            self.1 = self.1.wrapping_mul(0x5851_F42D_4C95_7F2D).wrapping_add(0x1405_7B7E_F767_814F);
            let took = Duration::from_millis([3, 20, 90, 400][(self.1 >> 62) as usize]);
            let answer = Input::Sent(id, Ok(Answer { status: 200, ..Answer::default() }));
            self.0.answers.insert((now.instant + took, self.0.asked), answer);
            None
        }

        fn next(&self) -> Option<Instant> {
            World::next(&self.0)
        }

        fn answer(&mut self, now: Instant) -> Option<Input> {
            World::answer(&mut self.0, now)
        }
    }

    /// Alerts that come and go while their groups are being told.
    #[test]
    fn what_came_while_a_group_was_told_is_replayed_as_it_was() {
        let text = b"
route: {receiver: a, group_by: [alertname], group_wait: 1s, group_interval: 2s}
receivers: [{name: a, webhook_configs: [{url: 'http://h/'}, {url: 'http://h/2'}]}]
";
        let options = Options { config_file: Some("c.yml".into()), ..Options::default() };
        let config = load_config(text, &options).expect("valid");
        let wall = Timestamp::from_parts(1_800_000_000, 0);
        let start = Start {
            options: Arc::new(options.clone()),
            config: Arc::new(config),
            external_url: Arc::default(),
            hostname: Arc::default(),
            gossip: None,
            saved: Saved { history: Some(Vec::new()), ..Saved::default() },
            seed: Seed::from_number(1),
        };
        let mut run = Run::begin(Now { instant: FIRST, wall }, start, Slow::default());
        let mut drawn: u64 = 7;
        let mut draw = |below: u64| {
            drawn = drawn.wrapping_mul(0x5851_F42D_4C95_7F2D).wrapping_add(0x1405_7B7E_F767_814F);
            (drawn >> 33) % below
        };
        for _ in 0..4000 {
            let until = run.now.instant + Duration::from_millis(1 + draw(300));
            run.play_until(until);
            let name = format!("A{}", draw(4));
            let labels =
                Labels::from_pairs([("alertname", &*name), ("n", ["1", "2"][draw(2) as usize])]);
            let ends =
                if draw(2) == 0 { run.now.wall } else { run.now.wall + Duration::from_secs(3600) };
            let mut batch = AlertBatch::new();
            batch.push_labels(&labels, &Labels::empty(), "", (None, Some(Stamp::utc(ends))));
            run.input(Input::Call(CallId(1), Call::PostAlerts(batch)));
        }
        run.play_until(run.now.instant + Duration::from_secs(60));
        run.input(Input::Shutdown);
        let past = Past::read(run.world.0.files.into_iter().collect());
        let course = course(&past, wall, run.now.wall).expect("it began");
        assert!(!course.deliveries.is_empty());
        let replayed = replay(&course, None, &options, |_| {}).expect("it is valid");
        let verdict =
            verify(&past, &replayed, (course.begins, course.ends), Duration::from_millis(450));
        assert!(verdict.told > 1000, "{verdict:?}");
        let first: Vec<&String> = verdict.differences.iter().take(8).collect();
        assert!(first.is_empty(), "{first:#?}");
    }
}
