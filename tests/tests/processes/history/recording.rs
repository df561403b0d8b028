//! Writes the history of a node that runs on virtual time.

mod web;

use std::{
    fs,
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use campana_base::rng::Seed;
use campana_config::{Config, join_extensions, settings::Settings};
use campana_core::{
    engine::{Input, Request, Start, load_config},
    id::CallId,
    label::{Labels, Matchers, Mode, parse},
    simulation::{run::Run, with_logging_integrations},
    time::{Instant, Now, Stamp, Timestamp, rfc3339::parse_rfc3339},
};
use campana_model::{alert::AlertBatch, silence::Draft};
use campana_snapshot::View;
use campana_storage::{
    history::{RecordedHistory, file_name, identify_file},
    persist::Saved,
};
use tempfile::TempDir;

use super::{Files, Received};

const FIRST: Instant = Instant::from_nanos(0);

/// The generator URL of every alert, which is in an annotation too.
const LINK: &str = "http://s3cret:s3cret@graphs.example/s3cret?token=s3cret";

pub(super) struct Recording {
    run: Run<Files>,
    config: Arc<Config>,
}

impl Recording {
    /// Starts a node `age` seconds in the past.
    pub(super) fn begin(config: &str, age: u64) -> Self {
        Self::begin_with(config, age, with_logging_integrations)
    }

    /// As [`begin`](Self::begin); `adapt` decides which integrations send requests.
    pub(super) fn begin_with(config: &str, age: u64, adapt: fn(Config) -> Config) -> Self {
        let config = load_config(config.as_bytes(), &Settings::default()).expect("valid");
        let config = Arc::new(adapt(config));
        // A build between the recording and a command would shift periods such as `--since=1h`.
        campana_tests::drivers::built_program("campanactl");
        let present = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970").as_secs();
        let wall = Timestamp::EPOCH + Duration::from_secs(present - age);
        Self { run: start(&config, Now { instant: FIRST, wall }, Files::default()), config }
    }

    /// Starts a node with both files, on a Monday at 06:00 UTC. Its integrations stay as they are.
    pub(super) fn on_monday(main: &str, extensions: &str) -> Self {
        let text = join_extensions(main.as_bytes(), "more.yml", extensions.as_bytes());
        let config = load_config(&text, &Settings::default());
        let config =
            Arc::new(config.unwrap_or_else(|error| panic!("{error}\n{main}\n{extensions}")));
        let wall = parse_rfc3339("2026-01-05T06:00:00Z").expect("valid").at;
        Self { run: start(&config, Now { instant: FIRST, wall }, Files::default()), config }
    }

    /// Returns what the receivers with `log_configs` have got.
    pub(super) fn received(&self) -> &[Received] {
        &self.run.world.received
    }

    /// Returns the path of an alert's page.
    pub(super) fn page_of(labels: &[(&str, &str)]) -> String {
        format!("/alerts/{}", Labels::from_pairs(labels.iter().copied()).fingerprint())
    }

    /// Returns the path of the page of the firing that is in progress.
    pub(super) fn firing_of(&self, labels: &[(&str, &str)]) -> String {
        format!("{}/{}", Self::page_of(labels), self.now().as_micros() / 1000)
    }

    /// Runs until `seconds` after the first start.
    pub(super) fn at(&mut self, seconds: u64) -> &mut Self {
        self.run.play_until(FIRST + Duration::from_secs(seconds));
        self
    }

    pub(super) fn fire(&mut self, labels: &[(&str, &str)]) -> &mut Self {
        self.fire_for(labels, 30 * 86_400)
    }

    /// Posts an alert that expires after `seconds`.
    pub(super) fn fire_for(&mut self, labels: &[(&str, &str)], seconds: u64) -> &mut Self {
        self.post(labels, Duration::from_secs(seconds), "more")
    }

    /// Posts a firing alert with another word in its annotation.
    pub(super) fn annotate(&mut self, labels: &[(&str, &str)], word: &str) -> &mut Self {
        self.post(labels, Duration::from_secs(30 * 86_400), word)
    }

    /// Returns the flag for a period that begins at the current time of the recording.
    pub(super) fn since_now(&self) -> String {
        format!("--since={}", campana_core::time::rfc3339::utc_millis(self.run.now.wall))
    }

    pub(super) const fn now(&self) -> Timestamp {
        self.run.now.wall
    }

    /// Returns the hour in UTC.
    pub(super) fn hour_of_day(&self) -> i64 {
        self.run.now.wall.parts().0 / 3600 % 24
    }

    pub(super) fn resolve(&mut self, labels: &[(&str, &str)]) -> &mut Self {
        self.post(labels, Duration::ZERO, "more")
    }

    fn post(&mut self, labels: &[(&str, &str)], lasts: Duration, word: &str) -> &mut Self {
        let mut batch = AlertBatch::new();
        let times = (None, Some(Stamp::utc(self.run.now.wall + lasts)));
        let annotations = Labels::from_pairs([("graph", format!("See {LINK} for {word}."))]);
        batch.push_labels(&Labels::from_pairs(labels.iter().copied()), &annotations, LINK, times);
        self.run.input(Input::request(CallId(1), Request::PostAlerts(batch)));
        self
    }

    /// Posts an alert without an end.
    pub(super) fn post_once(&mut self, labels: &[(&str, &str)]) -> &mut Self {
        let (mut batch, labels) = (AlertBatch::new(), Labels::from_pairs(labels.iter().copied()));
        batch.push_labels(&labels, &Labels::empty(), "", (None, None));
        self.request(Request::PostAlerts(batch))
    }

    pub(super) fn request(&mut self, request: Request) -> &mut Self {
        self.run.input(Input::request(CallId(1), request));
        self
    }

    pub(super) fn view(&self) -> Arc<View> {
        self.run.engine.view()
    }

    /// Creates a silence for an hour.
    pub(super) fn silence(&mut self, matchers: &str, author: &str, comment: &str) -> &mut Self {
        self.silence_for(1, matchers, author, comment)
    }

    pub(super) fn silence_for(
        &mut self,
        hours: u64,
        matchers: &str,
        author: &str,
        comment: &str,
    ) -> &mut Self {
        let matchers = parse::matchers(Mode::default(), matchers).expect("valid").matchers;
        let draft = Draft {
            matcher_sets: vec![Matchers::sorted(matchers)],
            starts_at: self.run.now.wall,
            ends_at: self.run.now.wall + Duration::from_secs(hours * 3600),
            created_by: author.into(),
            comment: comment.into(),
            id: None,
            annotations: Default::default(),
        };
        self.run.input(Input::request(CallId(1), Request::PutSilence(Box::new(draft))));
        self
    }

    /// Changes the last byte of a history file.
    pub(super) fn damage(&mut self, number: u64) {
        let file = self.run.world.by_name.get_mut(&file_name(number)).expect("it was recorded");
        *file.last_mut().expect("it has a header") ^= 1;
    }

    /// Stops the node, and starts one without its alerts after `downtime` seconds.
    pub(super) fn restart(&mut self, downtime: u64) -> &mut Self {
        self.run.input(Input::Shutdown);
        self.crash(downtime)
    }

    /// As [`restart`](Self::restart), without a shutdown.
    pub(super) fn crash(&mut self, downtime: u64) -> &mut Self {
        self.run.set(self.run.now.instant + Duration::from_secs(downtime));
        self.run = start(&self.config, self.run.now, std::mem::take(&mut self.run.world));
        self
    }

    /// Stops the node and returns its history.
    pub(super) fn history(mut self) -> RecordedHistory {
        self.run.input(Input::Shutdown);
        RecordedHistory::read(self.run.world.by_name.into_iter().collect())
    }

    /// Stops the node and returns a directory with its history.
    pub(super) fn stop(mut self) -> TempDir {
        self.run.input(Input::Shutdown);
        let directory = campana_tests::tempdir();
        for (name, bytes) in &self.run.world.by_name {
            fs::write(directory.path().join(name), bytes).expect("a file");
        }
        directory
    }
}

fn start(config: &Arc<Config>, now: Now, files: Files) -> Run<Files> {
    let found = files
        .by_name
        .iter()
        .filter_map(|(name, bytes)| identify_file(name, bytes.len() as u64, bytes));
    let start = Start::new(Arc::new(Settings::default()), config.clone(), Seed::from_number(1))
        .with_saved(Saved { history: Some(found.collect()), ..Saved::default() });
    Run::begin(now, start, files)
}
