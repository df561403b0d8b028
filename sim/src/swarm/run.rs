//! One swarm run: the faults act, everything heals, and the checkers run.

use std::time::Duration;

use campana_core::time::Instant;

use super::{
    check,
    findings::Findings,
    member::{Member, Update},
    mix::{Kind, Mix},
    prometheus::Post,
    record::Recording,
    runner::{Action, Plan, Runner, ns},
    truth::{EVALUATION, Silence, Span, Truth},
};
use crate::{
    fleet::{self, Fleet, PAGER},
    heap::Heap,
    host::{HostId, HostSpec},
    network::Link,
    rng::SimRng,
    rules, timing,
};

/// How long healed hosts may take to agree.
const HEAL_TIMEOUT: Duration = Duration::from_secs(600);
/// How long a post takes at most.
const POST_DELAY_MAX: Duration = Duration::from_millis(500);

/// The maximum clock drift during a run.
const CLOCK_DRIFT_MAX: Duration = Duration::from_secs(3);

/// The first group's alerts mute those of the second.
const INHIBITION: &str = "
inhibit_rules:
- source_matchers: [alertname=Group0]
  target_matchers: [alertname=Group1]
  equal: [instance]
";

/// The result of a run.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The plan.
    pub plan: Plan,
    /// The random parameters.
    pub mix: Mix,
    /// The digest of the trace.
    pub digest: u64,
    /// The results of the checkers.
    pub findings: Findings,
    /// The events as readable lines, in order.
    pub timeline: Vec<String>,
    /// The total simulated time.
    pub virtual_time: Duration,
    /// The time from the end of the faults until membership and state have converged.
    pub agreed_after: Option<Duration>,
    /// Bytes of gossip per host and second.
    pub bytes_per_second: f64,
}

/// Runs a plan.
///
/// # Errors
/// The cluster does not start.
pub fn run(plan: Plan) -> Result<Outcome, String> {
    let mut runner = Runner::new(plan)?;
    let safe_until = runner.fleet.world.now() + plan.duration;
    runner.draw(safe_until);
    runner.run_until(safe_until);
    let agreed_after = runner.heal();
    let live_until = runner.fleet.world.now() + runner.drain_time();
    runner.run_until(live_until);
    runner.compare_at_last();
    let findings = check::check(&runner);
    if !findings.problems.is_empty() {
        // The pending work helps to locate the cause.
        for id in runner.fleet.hosts().to_vec() {
            let pending = runner.fleet.world.pending(id);
            runner.note(format!("pending at {id:?}: {pending}"));
        }
    }
    Ok(runner.outcome(findings, agreed_after))
}

impl Runner {
    fn new(plan: Plan) -> Result<Self, String> {
        let mut rng = SimRng::new(plan.seed, 2);
        let mut mix = Mix::draw(&mut rng, plan.faults, plan.nodes);
        if plan.draws_settings {
            mix.draw_settings(&mut SimRng::new(plan.seed, 3), plan.nodes);
        }
        let mut config = mix.settings.config();
        if mix.inhibits {
            config += INHIBITION;
        }
        let has_clocks = mix.kinds.has(Kind::Clocks);
        let mut clock = || {
            let mut clock = crate::Clock::default();
            if has_clocks {
                clock.offset_ns = rng.below(40_000_000_000) as i64 - 20_000_000_000;
                clock.drift_ppm = rng.below(400) as i64 - 200;
                clock.monotonic_ppm = rng.below(4000) as i64 - 2000;
            }
            clock
        };
        let clocks: Vec<crate::Clock> = (0..mix.nodes).map(|_| clock()).collect();
        let mut fleet = Fleet::unsettled(plan.seed, mix.nodes, |number| {
            let mut spec = HostSpec::new(config.as_str());
            spec.clock = clocks[number as usize];
            spec.batch_size = [None, Some(1), Some(3)][plan.seed as usize % 3];
            spec.flags.clone_from(&mix.settings.flags);
            if plan.traces {
                spec.flags.push("--log.level=debug".into());
            }
            spec
        })?;
        if plan.traces {
            fleet.world.keep_trace_lines();
        }
        fleet.world.network.link = mix.link;
        for host in fleet.hosts().to_vec() {
            fleet.world.disk_mut(host).delay = Duration::from_millis(plan.seed % 16);
        }
        fleet.world.network.delay = mix.to_receiver;
        for id in fleet.hosts().to_vec() {
            fleet.world.disk_mut(id).delay = mix.disk_delay;
        }
        for integration in &mix.settings.integrations {
            let receivers = fleet.world.receivers_mut();
            match &integration.fault {
                Some((behaviour, None)) => {
                    receivers.set_behaviour(&integration.server, behaviour.clone());
                }
                Some((behaviour, Some(member))) => {
                    receivers.set_behaviour(&integration.server, integration.usual());
                    let server = &integration.server;
                    let host_behaviour = behaviour.clone();
                    receivers.set_behaviour_for_host(HostId(*member), server, Some(host_behaviour));
                }
                None => receivers.set_behaviour(&integration.server, integration.usual()),
            }
        }
        let now = fleet.world.now();
        let count = mix.nodes as usize;
        Ok(Self {
            plan,
            mix,
            fleet,
            truth: Truth::default(),
            agenda: Heap::default(),
            rng,
            problems: Vec::new(),
            timeline: Vec::new(),
            servers: Default::default(),
            put: Vec::new(),
            drops_posts: vec![false; count],
            members: vec![Member::new(now); count],
            clock_errors: clocks.iter().map(|it| ns(it.offset_ns)).collect(),
            healed_at: now,
            recording: Recording::new(&clocks),
        })
    }

    /// Returns the maximum time from healing until all notifications are delivered.
    fn drain_time(&self) -> Duration {
        let Mix { settings, resend, groups, nodes, .. } = &self.mix;
        let response_times =
            settings.integrations.iter().map(|integration| integration.response_time);
        let placement = timing::Placement {
            position: nodes.checked_sub(2).map(|before| before + 1),
            groups: *groups,
            response_time: response_times.max().unwrap_or_default() + self.mix.to_receiver * 2,
        };
        // An alert that is no longer posted expires after its validity period.
        let ends = *resend * 4 + EVALUATION;
        let start = settings.timing.start_max();
        let retry = rules::RETRY_INTERVAL_MAX;
        start
            + ends
            + settings.timing.bound(&placement)
            + retry
            + timing::SLACK * 2
            + self.truth.skew
    }

    /// Generates all events up to `until`.
    fn draw(&mut self, until: Instant) {
        let from = self.fleet.world.now();
        self.truth = Truth::draw(&mut self.rng, &self.mix, from, until);
        for server in 0..2 {
            let phase = self.rng.between(Duration::from_secs(2), Duration::from_secs(13));
            self.agenda.push(from + phase, Action::Evaluate(server));
        }
        self.draw_faults(from, until);
        let drift = if self.mix.kinds.has(Kind::Clocks) { CLOCK_DRIFT_MAX } else { Duration::ZERO };
        for (member, error) in self.members.iter_mut().zip(&self.clock_errors) {
            member.ahead = *error + drift;
            self.truth.skew = self.truth.skew.max(member.ahead);
        }
        for _ in 0..self.rng.below(4) {
            let at = from + self.rng.between(Duration::ZERO, until.since(from));
            let host = self.rng.below(u64::from(self.mix.nodes)) as usize;
            let group = self.rng.below(self.mix.groups);
            let seconds = 60 + self.rng.below(1200);
            self.agenda.push(at, Action::Silence { host, group, seconds });
        }
    }

    /// Executes the agenda up to `until`.
    fn run_until(&mut self, until: Instant) {
        while let Some(at) = self.agenda.next_at().filter(|&at| at <= until) {
            self.fleet.world.run_until(at);
            let now = self.fleet.world.now();
            while let Some(action) = self.agenda.pop_due(now) {
                self.act(action);
            }
        }
        self.fleet.world.run_until(until);
    }

    fn act(&mut self, action: Action) {
        if !matches!(action, Action::Evaluate(_) | Action::Post { .. }) {
            self.note(format!("{action:?}"));
        }
        let hosts = self.fleet.hosts().to_vec();
        self.note_run(&action);
        let world = &mut self.fleet.world;
        match action {
            Action::Evaluate(server) => self.evaluate(server),
            Action::Post { host, posts } => self.post(host, &posts),
            Action::Put { number, faults } => {
                let put = faults.into_iter().map(|fault| world.network.inject(fault)).collect();
                self.put.push((number, put));
            }
            Action::Lift(number) => {
                for (_, ids) in self.put.iter().filter(|(put, _)| *put == number) {
                    ids.iter().for_each(|id| world.network.remove(*id));
                }
            }
            // Depending on the time, a kill is either a process crash or a power loss.
            Action::Kill(host) if world.now().as_nanos().is_multiple_of(2) => {
                world.kill(hosts[host])
            }
            Action::Kill(host) => world.cut_power(hosts[host]),
            Action::CutPower(host) => world.cut_power(hosts[host]),
            Action::Stop(host) => world.begin_shutdown(hosts[host]),
            Action::Start(host) => self.start(host),
            Action::SetBehaviour(behaviour) => {
                self.recording.set_behaviour(world.now(), behaviour.as_ref());
                let usual = || self.mix.settings.integrations[0].usual();
                world.receivers_mut().set_behaviour(PAGER, behaviour.unwrap_or_else(usual));
            }
            Action::Step(host, ns) => world.clock_mut(hosts[host]).offset_ns += ns,
            Action::Disk(host, fails) => {
                let error = fails.then(|| "no space left on device".to_owned());
                world.disk_mut(hosts[host]).save_error = error;
            }
            Action::PrometheusDown(server) => self.servers[server].is_down = true,
            Action::PrometheusUp(server) => self.servers[server].restart(),
            Action::DropPosts(host, is_dropped) => self.drops_posts[host] = is_dropped,
            Action::Silence { host, group, seconds } => self.silence(host, group, seconds),
        }
    }

    /// Records the effect of an action on a member's process and disk.
    fn note_run(&mut self, action: &Action) {
        let now = self.fleet.world.now();
        // A power loss discards unsynced writes, and the disk may be slow.
        let unsynced = Duration::from_secs(2) + self.mix.disk_delay * 2;
        match *action {
            Action::Kill(host) | Action::CutPower(host) => self.members[host].ends(now, unsynced),
            Action::Stop(host) => self.members[host].ends(now, Duration::ZERO),
            Action::Disk(host, fails) => self.members[host].disk(now, fails),
            _ => {}
        }
    }

    fn evaluate(&mut self, server: usize) {
        let now = self.fleet.world.now();
        self.agenda.push(now + EVALUATION, Action::Evaluate(server));
        if self.servers[server].is_down {
            return;
        }
        let posts = self.servers[server].evaluate(now, &self.truth, self.mix.resend);
        if posts.is_empty() {
            return;
        }
        for host in 0..self.mix.nodes as usize {
            if self.rng.happens(self.mix.post_loss) {
                continue;
            }
            let at = now + self.rng.between(Duration::from_millis(1), POST_DELAY_MAX);
            self.agenda.push(at, Action::Post { host, posts: posts.clone() });
        }
    }

    fn post(&mut self, host: usize, posts: &[Post]) {
        let id = self.fleet.host(host);
        if self.drops_posts[host] || self.fleet.world.node(id).is_none() {
            return;
        }
        let times = posts
            .iter()
            .map(|post| (self.fleet.stamp(post.start, 0.0), self.fleet.stamp(post.end, 0.0)));
        let times: Vec<(String, String)> = times.collect();
        let alerts = posts.iter().zip(&times).map(|(post, (start, end))| {
            let alert = &self.truth.alerts[post.alert];
            (&*alert.name, &*alert.instance, Some(&**start), Some(&**end))
        });
        let body = fleet::body(&alerts.collect::<Vec<_>>());
        let now = self.fleet.world.now();
        let wall = self.fleet.world.wall(id);
        let response = self.fleet.world.request(id, "POST", "/api/v2/alerts", body.as_bytes());
        match response {
            Ok(response) if fleet::has_taken_alerts(&response) => {
                self.recording.post(now, host, wall, posts);
                for post in posts {
                    let update = Update { at: now, end: post.end, fires: post.fires };
                    self.members[host].receive(post.alert, update);
                }
            }
            // Only a member that is shutting down may turn alerts away (rule 8).
            Ok(response) if response.status == 503 && !self.members[host].is_running(now) => {}
            Ok(response) => self.problems.push(format!("a post was answered {}", response.status)),
            Err(error) if error == "connection refused" => {}
            Err(error) => self.problems.push(format!("a post was not answered: {error}")),
        }
    }

    fn start(&mut self, host: usize) {
        let id = self.fleet.host(host);
        if self.fleet.world.node(id).is_some() {
            let is_stopping = self.fleet.world.pending(id).ends_with("stopping: true");
            if is_stopping {
                let at = self.fleet.world.now() + Duration::from_secs(1);
                self.agenda.push(at, Action::Start(host));
            }
            return;
        }
        if let Err(error) = self.fleet.world.start(id) {
            self.problems.push(format!("{id:?} does not start: {error}"));
        }
        self.members[host].starts(self.fleet.world.now());
    }

    fn silence(&mut self, host: usize, group: u64, seconds: u64) {
        let name = format!("Group{group}");
        let by = self.fleet.host(host);
        let requested_at = self.fleet.world.now();
        let result = self.fleet.silence(host, &name, seconds as f64);
        let acknowledged_at = match &result {
            Err(error) if error == "connection refused" => return,
            // The silence may be active, but it was not acknowledged.
            Err(_) => None,
            Ok(_) => Some(self.fleet.world.now()),
        };
        let span = Span { from: requested_at, until: requested_at + Duration::from_secs(seconds) };
        self.truth.silences.push(Silence { name, by, acknowledged_at, span });
        self.note(match result {
            Ok(id) => format!("{by:?} has made {id}"),
            Err(error) => format!("{by:?} did not promise a silence: {error}"),
        });
    }

    /// Ends every fault and waits until the hosts agree.
    fn heal(&mut self) -> Option<Duration> {
        self.note("everything heals".to_owned());
        let link = Link { delay: Duration::from_millis(1), ..Link::default() };
        let world = &mut self.fleet.world;
        world.network.heal();
        world.network.link = link;
        let usual = self.mix.settings.integrations[0].usual();
        world.receivers_mut().set_behaviour(PAGER, usual);
        self.recording.heal(world.now());
        self.mix.post_loss = 0.0;
        self.drops_posts.fill(false);
        for host in 0..self.mix.nodes as usize {
            self.act(Action::Disk(host, false));
            self.start(host);
        }
        self.servers.iter_mut().for_each(|server| server.is_down = false);
        let began = self.fleet.world.now();
        let count = self.mix.nodes as usize;
        while self.fleet.world.now().since(began) < HEAL_TIMEOUT {
            let sees_all = |(_, members, ready): (_, usize, bool)| members == count && ready;
            let are_there = self.fleet.views().count() == count;
            if are_there && self.fleet.views().all(sees_all) && self.fleet.compare().is_ok() {
                self.healed_at = self.fleet.world.now();
                return Some(self.fleet.world.now().since(began));
            }
            self.run_until(self.fleet.world.now() + Duration::from_secs(1));
        }
        let views: Vec<_> = self.fleet.views().collect();
        let pending = self.fleet.hosts().iter().map(|&id| self.fleet.world.pending(id));
        let pending: Vec<String> = pending.collect();
        self.problems.push(format!(
            "not healed after {HEAL_TIMEOUT:?}: {views:?}; {:?}; {pending:?}",
            self.fleet.compare()
        ));
        None
    }

    /// Checks that the hosts agree. Gossip may be in transit at any moment, so it tries repeatedly.
    fn compare_at_last(&mut self) {
        let mut result = Ok(());
        for _ in 0..60 {
            result = self.fleet.compare();
            if result.is_ok() {
                return;
            }
            self.run_until(self.fleet.world.now() + Duration::from_millis(900));
        }
        if let Err(error) = result {
            self.problems.push(format!("no agreement at the end: {error}"));
        }
    }

    fn outcome(self, findings: Findings, agreed_after: Option<Duration>) -> Outcome {
        let notified = if self.plan.timeline { check::timeline_lines(&self) } else { Vec::new() };
        let Self { plan, mix, fleet, mut timeline, .. } = self;
        timeline.extend(notified);
        timeline.extend(fleet.world.trace().lines().iter().cloned());
        timeline.sort_by_key(|(at, _)| *at);
        let line = |(at, text): &(Instant, String)| {
            format!("{:10.3} {text}", fleet.world.age_at(*at).as_secs_f64())
        };
        let virtual_time = fleet.world.age();
        let bytes: u64 = fleet.hosts().iter().map(|&id| fleet.world.gossip_sent(id).0).sum();
        let host_seconds = f64::from(mix.nodes) * virtual_time.as_secs_f64();
        Outcome {
            plan,
            mix,
            digest: fleet.world.trace().digest(),
            findings,
            timeline: timeline.iter().map(line).collect(),
            virtual_time,
            agreed_after,
            bytes_per_second: bytes as f64 / host_seconds,
        }
    }
}
