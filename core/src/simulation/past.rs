//! Replays recorded history through a configuration, in virtual time and with receivers that
//! respond as recorded.

mod single_posts;
mod world;

use alloc::{
    collections::{BTreeSet, VecDeque},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

pub(super) use self::world::Slot;
#[doc(inline)]
pub use campana_config::load_routing;

use campana_base::{
    event::Level,
    rng::Seed,
    time::{Instant, Now, Stamp, Timestamp},
};
use campana_config::{
    Config, Warnings, load_without_files, recorded::without_event_recorder, settings::Settings,
};
use campana_model::alert::Alert;
use campana_snapshot::View;
use campana_storage::{
    history::{
        HistoryFilter, KEEPS_MUTED_RESOLUTIONS, RecordedHistory, Step, TICK,
        detail::State,
        script::{Action, Purpose, Restart, Script},
    },
    persist::Saved,
};

use self::{
    single_posts::SinglePosts,
    world::{Findings, ReplayWorld},
};
use super::{ReplayError, leavers::Leavers, run::Run, simulation_settings};
use crate::engine::{Capability, Engine, Input, Start, history::HISTORY_FILE_PERIOD};

/// Replay steps per batch: a few tenths of a second, so that notifications that wait for the same
/// CPU core can run in between.
#[doc(hidden)]
pub const REPLAY_STOPS: usize = 4096;

/// The monotonic time at which a replay starts: late enough for all earlier times in its state.
const FIRST: Instant = Instant::from_nanos(1 << 58);

/// Reads a recorded configuration under the recorded flags.
///
/// # Errors
/// The configuration is invalid.
pub fn read_recorded_config(text: &str, flags: &str) -> Result<Config, ReplayError> {
    let settings =
        Settings { config_file: Some("recorded.yml".into()), ..Settings::of_recorded(flags) };
    let text = without_event_recorder(text);
    let mut config = load_without_files(text.as_bytes(), &settings, Warnings::Skip)
        .map_err(ReplayError::RecordedConfig)?;
    if flags.split_whitespace().any(|word| word == KEEPS_MUTED_RESOLUTIONS) {
        for receiver in &mut config.receivers {
            receiver.resolve_muted &= receiver.sets_resolve_muted;
        }
    }
    Ok(config)
}

/// Returns the settings of a recorded process for its replay.
fn options_of(restart: &Restart) -> Settings {
    let recorded = Settings::of_recorded(&restart.flags);
    let mut settings = simulation_settings(&recorded);
    settings.maintenance_interval = recorded.maintenance_interval;
    let age = match &restart.running {
        Some(running) => restart.wall.since(running.process.started_at),
        None if restart.is_start => Duration::ZERO,
        None => Duration::MAX,
    };
    settings.dispatch_warm_up = recorded.dispatch_warm_up.saturating_sub(age);
    settings.dispatch_start_delay = recorded.dispatch_start_delay.saturating_sub(age);
    // History has only the alerts that were accepted.
    settings.alerts_per_alertname_limit = 0;
    settings.log_level = Level::Error;
    settings.history_retention = HISTORY_FILE_PERIOD * 3650;
    settings.history_size_max = u64::MAX;
    settings
}

/// A replay in progress, through one configuration or through the recorded ones.
#[derive(Debug)]
pub struct Replay {
    run: Run<ReplayWorld>,
    script: Arc<Script>,
    /// The index of the next step.
    next: usize,
    /// The configuration that replaces the recorded ones.
    fixed: Option<Config>,
    /// Empty unless the script is for a comparison, whose sides must treat them alike.
    single_posts: SinglePosts,
    /// The recorded flags of the current process.
    flags: String,
    /// Whether the process is stopped or paused.
    is_down: bool,
    is_over: bool,
}

/// Makes the node of a recorded process.
fn start_node(
    now: Now,
    (restart, saved): (&Restart, Saved),
    fixed: Option<&Config>,
    world: &ReplayWorld,
) -> Result<Engine, ReplayError> {
    let settings = options_of(restart);
    let config = match fixed {
        Some(config) => config.clone().in_zone(&settings.local_zone),
        None => read_recorded_config(&restart.config, &restart.flags)?,
    };
    let start = Start::new(Arc::new(settings), Arc::new(world.adapt(config)), Seed::from_number(0))
        .with_saved(Saved { history: Some(Vec::new()), ..saved });
    let mut node = Engine::new(now, start);
    // History has `HeartbeatMissing` like any other alert.
    node.disable_heartbeats();
    node.enable(Capability::AccessControl);
    node.replay_start(now, restart);
    Ok(node)
}

impl Replay {
    /// Begins a script with a configuration whose notifications fail if they could not be rendered
    /// or addressed.
    pub(super) fn checked(
        script: Arc<Script>,
        config: Arc<Config>,
        lacks_templates: bool,
    ) -> Result<Self, ReplayError> {
        let mut replay = Self::of(script, Some((*config).clone()))?;
        (replay.run.world.real, replay.run.world.lacks_templates) = (Some(config), lacks_templates);
        Ok(replay)
    }

    /// Starts a script. The node's first turn runs when the replay is played.
    pub(crate) fn of(script: Arc<Script>, fixed: Option<Config>) -> Result<Self, ReplayError> {
        Self::in_world(ReplayWorld::new(&script), script, fixed)
    }

    /// Starts a script with the recorded configurations, less the people who have left.
    pub(super) fn without(
        script: Arc<Script>,
        leavers: Option<Arc<Leavers>>,
    ) -> Result<Self, ReplayError> {
        let mut world = ReplayWorld::new(&script);
        world.leavers = leavers;
        Self::in_world(world, script, None)
    }

    fn in_world(
        world: ReplayWorld,
        script: Arc<Script>,
        fixed: Option<Config>,
    ) -> Result<Self, ReplayError> {
        let first = &script.first;
        let now = Now { instant: FIRST, wall: first.wall };
        let node = start_node(now, (first, first.saved.clone()), fixed.as_ref(), &world)?;
        let run = Run { engine: node, world, now, inputs: VecDeque::from([Input::Timeout]) };
        let flags = first.flags.clone();
        let single_posts = SinglePosts::default();
        Ok(Self {
            run,
            script,
            next: 0,
            fixed,
            single_posts,
            flags,
            is_down: false,
            is_over: false,
        })
    }

    /// Continues for at most `stops` stops. Returns whether the end was reached.
    ///
    /// # Errors
    /// A recorded configuration is invalid.
    pub fn advance(&mut self, stops: usize) -> Result<bool, ReplayError> {
        let is_reached = self.play(Duration::ZERO, stops)?;
        if is_reached {
            self.stop();
        }
        Ok(is_reached)
    }

    /// Runs for at most `stops` stops, until `tail` after the end of the script. The node runs
    /// during the tail even if the recorded server did not. Returns whether that time was reached.
    pub(super) fn play(&mut self, tail: Duration, mut stops: usize) -> Result<bool, ReplayError> {
        let script = self.script.clone();
        if !self.run.inputs.is_empty() {
            self.run.settle();
        }
        while let Some(first) = script.steps.get(self.next) {
            // Steps with the same time were processed in one turn.
            let rest = &script.steps[self.next..];
            let turn = &rest[..rest.iter().take_while(|it| it.at == first.at).count()];
            let late = turn.iter().map(|it| it.late).max().unwrap_or_default();
            let at = FIRST + first.at.since(script.replay_input.begins);
            let before = if late.is_zero() { at } else { at.before(late + TICK) };
            // The new destinations of the first start precede its first flushes.
            let is_start =
                at == FIRST && turn.iter().any(|step| matches!(step.action, Action::Redirected(_)));
            if !self.is_down && !is_start && !self.run.play_for(before, &mut stops) {
                return Ok(false);
            }
            self.run.set(at);
            self.single_posts.begin_turn(turn);
            turn.iter().try_for_each(|step| self.take(&step.action))?;
            self.next += turn.len();
            if !self.is_down {
                self.run.settle();
            }
            let Some(left) = stops.checked_sub(1) else { return Ok(false) };
            stops = left;
        }
        let end = FIRST + script.replay_input.lasts;
        if core::mem::take(&mut self.is_down) {
            self.run.set(end);
            self.is_down = tail.is_zero();
        }
        Ok(self.is_down || self.run.play_for(end + tail, &mut stops))
    }

    /// Ends the replay, so that its history is complete.
    pub(super) fn stop(&mut self) {
        if !core::mem::replace(&mut self.is_over, true) && !self.is_down {
            self.halt();
        }
    }

    /// Lets the node finish the work that is due and write its history, then gives it no more
    /// turns.
    fn halt(&mut self) {
        self.run.settle();
        self.run.engine.flush_history(self.run.now);
        self.run.settle();
        self.is_down = true;
    }

    /// Returns the state of the node at the time that the replay has reached.
    pub(super) fn view(&self) -> View {
        View { at: self.run.now, ..(*self.run.engine.view()).clone() }
    }

    pub(super) fn alert_count(&self) -> usize {
        self.run.engine.alert_count()
    }

    /// Returns the state with which a history file would begin at that time.
    pub(super) fn state(&mut self) -> Option<State> {
        self.run.engine.history_state(self.run.now)
    }

    /// Removes and returns the oldest history file that is complete.
    pub(super) fn take_file(&mut self) -> Option<RecordedHistory> {
        let files = &mut self.run.world.files;
        let is_complete = self.is_over || files.len() > 1;
        let file = is_complete.then(|| files.pop_first())??;
        Some(RecordedHistory::read(Vec::from([file])))
    }

    /// Returns how many bytes of history the replay has written.
    pub(super) const fn written(&self) -> u64 {
        self.run.world.written
    }

    /// Returns how many alerts the replay has rendered into notifications.
    pub(super) const fn alerts_rendered(&self) -> usize {
        self.run.world.alerts_rendered
    }

    pub(super) const fn findings(&self) -> &Findings {
        &self.run.world.findings
    }

    fn take(&mut self, action: &Action) -> Result<(), ReplayError> {
        let Run { engine: node, world, now, .. } = &mut self.run;
        let is_comparison = self.script.purpose == Purpose::Compare;
        if is_comparison && !self.single_posts.admits(now.wall, action) {
            return Ok(());
        }
        let post = |engine: &mut Engine, now, alert: &Alert| {
            engine.replay_post(now, alert, Some(alert.starts_at), Some(alert.ends_at));
        };
        match action {
            Action::Step(Step::Alert(alert)) => post(node, *now, alert),
            Action::Step(Step::Silence(silence)) => node.take_silence(*now, silence.clone()),
            Action::Config(_) | Action::Reapply | Action::Reloaded(..) | Action::Redirected(_)
                if self.fixed.is_some() => {}
            Action::Redirected(integrations) => node.replay_redirection(*now, integrations),
            Action::Reapply => node.replay_same_config(*now),
            Action::Config(chain) => {
                let config = read_recorded_config(&chain.text(), &self.flags)?;
                node.apply(*now, Arc::new(world.adapt(config)));
            }
            Action::Step(Step::Config(_)) => unreachable!("a script has it as `Action::Config`"),
            Action::Reloaded(receivers, is_masked) => {
                node.replay_reload(*now, receivers, *is_masked)
            }
            Action::Step(Step::Clock(by)) => {
                now.wall = Timestamp::from_nanos(now.wall.as_nanos() + by.saturating_mul(1000));
            }
            Action::Step(Step::Stop) | Action::Pause if self.is_down => {}
            Action::Step(Step::Stop) | Action::Pause => self.halt(),
            Action::Step(Step::Start) | Action::Resume => self.is_down = false,
            Action::Expire(alert) => node.replay_expiry(*now, alert),
            Action::Rejoin(alert) => {
                post(node, *now, alert);
                // Under another configuration the post may have no effect.
                if self.fixed.is_none() {
                    node.replay_rejoin(*now, alert);
                }
            }
            Action::NewStart(alert, posted_at) => node.replay_new_start(*now, alert, *posted_at),
            Action::Annotate(alert) => node.replay_annotations(alert),
            Action::Repost(repost) => {
                let (alert, (start, end)) = (&repost.0, repost.1.times);
                node.replay_post(*now, alert, start.map(Stamp::utc), end.map(Stamp::utc));
            }
            Action::Extend(alerts, has_changed) => {
                let mut alerts = alerts.clone();
                alerts.retain(|alert| !self.single_posts.hashes.contains(&alert.hash));
                node.replay_extension(*now, &alerts);
                if *has_changed {
                    node.save_extension(*now);
                }
            }
            // The server knew it, so it would not have made a group for it.
            Action::Repeat(alert) if !node.has_alert(alert) && self.fixed.is_none() => {}
            Action::Repeat(alert) => post(node, *now, alert),
            Action::Record(record) => {
                let (key, entry) = &**record;
                node.replay_record(*now, key, entry);
            }
            Action::Page(page) => node.replay_page(*now, page),
            Action::Hold(held) => {
                let (alert, hold) = &**held;
                node.replay_hold(*now, alert, *hold);
            }
            Action::OpenPost { alert, post, is_followed } if is_comparison => {
                node.replay_open_post(*now, alert, post, *is_followed);
            }
            Action::BeatGap(_) | Action::OpenPost { .. } => {}
            Action::Recover(_) if self.is_down => {}
            Action::Recover(failure) => node.replay_recovery(*now, failure),
            Action::Settled => node.replay_settled(*now),
            // A comparison continues after the last record.
            Action::Stopping if is_comparison => {}
            Action::Stopping => node.handle(*now, Input::Shutdown),
            Action::Restart(restart) => return self.restart(restart),
        }
        Ok(())
    }

    fn restart(&mut self, restart: &Restart) -> Result<(), ReplayError> {
        let Run { engine: node, world, now, inputs } = &mut self.run;
        let saved = if restart.is_complete && self.script.purpose == Purpose::Repeat {
            restart.saved.clone()
        } else {
            node.replay_restart(*now, restart, &self.single_posts.hashes)
        };
        now.wall = restart.wall;
        world.end_process();
        inputs.clear();
        *node = start_node(*now, (restart, saved), self.fixed.as_ref(), world)?;
        self.flags.clone_from(&restart.flags);
        self.is_down = false;
        Ok(())
    }

    /// Returns the progress, from 0 to 1.
    pub fn done(&self) -> f64 {
        let whole = self.script.replay_input.lasts.as_secs_f64().max(1.0);
        (self.run.now.instant.since(FIRST).as_secs_f64() / whole).min(1.0)
    }

    /// Returns the history of the replay so far.
    pub fn end(self) -> RecordedHistory {
        RecordedHistory::read(self.run.world.files.into_iter().collect())
    }

    pub(crate) fn finish(
        mut self,
        mut watch: impl FnMut(f64),
    ) -> Result<RecordedHistory, ReplayError> {
        while !self.advance(REPLAY_STOPS)? {
            watch(self.done());
        }
        Ok(self.end())
    }
}

/// The result of [`repeat`].
#[derive(Debug)]
#[non_exhaustive]
pub struct Repeated {
    /// The history of the replay.
    pub past: RecordedHistory,
    /// The part of the period that was replayed.
    pub span: (Timestamp, Timestamp),
    /// The recorded circumstances that a replay cannot reproduce exactly.
    pub caveats: Vec<String>,
}

/// Replays a period of history with the recorded configurations, flags and restarts. `watch`
/// receives the progress, from 0 to 1.
///
/// # Errors
/// History has no record of the period, or a recorded configuration is invalid.
pub fn repeat(
    history: &RecordedHistory,
    (since, until): (Timestamp, Timestamp),
    watch: impl FnMut(f64),
) -> Result<Repeated, ReplayError> {
    let script = Script::new(history, (since, until), Purpose::Repeat);
    let script =
        script.filter(|it| it.replay_input.begins <= until && since <= it.replay_input.ends);
    let script = script.ok_or(ReplayError::NoRecord)?;
    let span = (script.replay_input.begins.max(since), script.replay_input.ends);
    let mut caveats = Vec::new();
    if script.replay_input.had_peers {
        caveats.push("the server was in a cluster, and the replay runs without its peers".into());
    }
    let restarts = script.steps.iter().filter_map(|step| match &step.action {
        Action::Restart(restart) => Some(&**restart),
        _ => None,
    });
    if !restarts.chain([&script.first]).all(|restart| restart.is_complete) {
        caveats.push(
            "history lacks a part of the server's state, because an earlier version recorded it or \
             the state was very large"
                .into(),
        );
    }
    let period = HistoryFilter { until: Some(until), ..HistoryFilter::default() };
    if history.escalation_events(&period).iter().any(|event| event.escalation.receiver.is_some()) {
        caveats.push(
            "an earlier version has escalated alerts to a named receiver, and the replay does not \
             notify that receiver"
                .into(),
        );
    }
    let failures = script.failures.iter().filter(|it| !it.is_final && it.until >= since);
    let failing: BTreeSet<_> = failures.map(|it| (&it.receiver, &it.integration)).collect();
    caveats.extend(failing.into_iter().map(|(receiver, integration)| {
        format!(
            "{receiver} {integration} failed at times; backoff is random, so notifications to \
             {receiver} may differ"
        )
    }));
    let history = Replay::of(Arc::new(script), None)?.finish(watch)?;
    Ok(Repeated { past: history, span, caveats })
}

#[cfg(test)]
mod tests {
    use campana_base::id::CallId;
    use campana_client::HttpResponse;
    use campana_labels::Labels;
    use campana_model::alert::AlertBatch;
    use campana_snapshot::request::Request;

    use super::*;
    use crate::{
        engine::Output,
        simulation::{compare::verify, run::World},
    };

    /// Receivers that respond with a delay, and a disk.
    #[derive(Default)]
    struct SlowReceivers(ReplayWorld, u64);

    impl World for SlowReceivers {
        fn carry_out(&mut self, now: Now, output: Output) -> Option<Input> {
            let Output::Send(id, ..) = output else { return self.0.carry_out(now, output) };
            self.0.requests += 1;
            // From 3 to 400 ms.
            self.1 = self.1.wrapping_mul(0x5851_F42D_4C95_7F2D).wrapping_add(0x1405_7B7E_F767_814F);
            let took = Duration::from_millis([3, 20, 90, 400][(self.1 >> 62) as usize]);
            let response =
                Input::Sent(id, Ok(HttpResponse { status: 200, ..HttpResponse::default() }));
            self.0.responses.insert((now.instant + took, self.0.requests), response);
            None
        }

        fn next(&self) -> Option<Instant> {
            World::next(&self.0)
        }

        fn answer(&mut self, now: Instant) -> Option<Input> {
            World::answer(&mut self.0, now)
        }
    }

    const START: Timestamp = Timestamp::from_parts(1_800_000_000, 0);

    fn settings() -> Settings {
        Settings { config_file: Some("c.yml".into()), ..Settings::default() }
    }

    /// Starts a node that records history, with two webhooks and the timers of a route.
    fn begin(timers: &str) -> Run<SlowReceivers> {
        let text = format!(
            "route: {{receiver: a, group_by: [alertname], group_wait: 1s, {timers}}}
receivers: [{{name: a, webhook_configs: [{{url: 'http://h/'}}, {{url: 'http://h/2'}}]}}]"
        );
        let config = load_routing(text.as_bytes(), &settings()).expect("valid");
        let start = Start::new(Arc::new(settings()), Arc::new(config), Seed::from_number(1))
            .with_saved(Saved { history: Some(Vec::new()), ..Saved::default() });
        Run::begin(Now { instant: FIRST, wall: START }, start, SlowReceivers::default())
    }

    fn post(run: &mut Run<SlowReceivers>, labels: &Labels, ends: Timestamp) {
        let mut batch = AlertBatch::new();
        batch.push_raised(labels, &Labels::empty(), "", (None, Some(Stamp::utc(ends))));
        run.input(Input::request(CallId(1), Request::PostAlerts(batch)));
    }

    /// Stops a node after another minute. Returns its history and the time.
    fn end(mut run: Run<SlowReceivers>) -> (RecordedHistory, Timestamp) {
        run.play_until(run.now.instant + Duration::from_secs(60));
        run.input(Input::Shutdown);
        (RecordedHistory::read(run.world.0.files.into_iter().collect()), run.now.wall)
    }

    /// No alert changes, but a flush that finds a request in flight moves the next repeat.
    #[test]
    fn flushes_during_a_short_request_are_replayed_exactly() {
        let mut run = begin("group_interval: 150ms, repeat_interval: 300ms");
        let labels = Labels::from_pairs([("alertname", "A")]);
        post(&mut run, &labels, START + Duration::from_secs(3600));
        let (history, until) = end(run);
        let Repeated { past, span, caveats } =
            repeat(&history, (START, until), |_| {}).expect("it is valid");
        let verdict = verify(&history, &past, span, Duration::from_millis(1));
        assert!(verdict.told > 100 && caveats.is_empty(), "{verdict:?} {caveats:?}");
        let first: Vec<&String> = verdict.differences.iter().take(8).collect();
        assert!(first.is_empty(), "{first:#?}");
    }

    /// Alerts fire and resolve while notifications for their groups are in flight.
    #[test]
    fn posts_during_a_notification_are_replayed_exactly() {
        let mut run = begin("group_interval: 2s");
        let mut rng_state: u64 = 7;
        let mut random = |below: u64| {
            rng_state =
                rng_state.wrapping_mul(0x5851_F42D_4C95_7F2D).wrapping_add(0x1405_7B7E_F767_814F);
            (rng_state >> 33) % below
        };
        for _ in 0..4000 {
            let until = run.now.instant + Duration::from_millis(1 + random(300));
            run.play_until(until);
            let name = format!("A{}", random(4));
            let labels =
                Labels::from_pairs([("alertname", &*name), ("n", ["1", "2"][random(2) as usize])]);
            let ends = if random(2) == 0 {
                run.now.wall
            } else {
                run.now.wall + Duration::from_secs(3600)
            };
            post(&mut run, &labels, ends);
        }
        let (history, until) = end(run);
        let script = Script::new(&history, (START, until), Purpose::Compare).expect("it began");
        let replay_input = script.replay_input.clone();
        assert!(!replay_input.deliveries.is_empty());
        let replayed = Replay::of(Arc::new(script), None)
            .and_then(|replay| replay.finish(|_| {}))
            .expect("it is valid");
        let verdict = verify(
            &history,
            &replayed,
            (replay_input.begins, replay_input.ends),
            Duration::from_millis(450),
        );
        assert!(verdict.told > 1000, "{verdict:?}");
        let first: Vec<&String> = verdict.differences.iter().take(8).collect();
        assert!(first.is_empty(), "{first:#?}");
    }

    /// A server refuses such a file today, but an earlier release has recorded it.
    #[test]
    fn a_recorded_extensions_file_may_be_empty() {
        let main = "route: {receiver: team}\nreceivers: [{name: team}]\n";
        for text in ["", "\n", "# later\n", "---\n", "~", "escalations:\nreceivers:\n"] {
            let recorded = format!("{main}\n--- # campana extensions file: more.yml\n{text}");
            read_recorded_config(&recorded, "").expect(text);
        }
    }
}
