//! A server after a storm in which a tenth of the alerts were silenced one by one, and the ways to
//! read its history and its state.

use std::{collections::BTreeMap, hint::black_box, sync::Arc, time::Duration};

use campana_base::rng::Seed;
use campana_config::settings::Settings;
use campana_core::{
    engine::{Input, Output, Request, Start, load_config},
    id::CallId,
    label::{Matcher, Matchers, Op},
    simulation::run::{Run, World, successful_result},
    time::{Instant, Now, Timestamp},
};
use campana_model::silence::Draft;
use campana_snapshot::View;
use campana_storage::{
    history::{HistoryFilter, RecordedHistory},
    persist::Saved,
};

use crate::{
    load::{self, START},
    operations::Reader,
};

const CONFIG: &str = "
route: {receiver: hook, group_by: [alertname], group_wait: 10s, group_interval: 1h}
receivers: [{name: hook, webhook_configs: [{url: 'http://127.0.0.1:1/', max_alerts: 1}]}]";

/// The number of groups. Their size grows with the storm. The first has the silenced alerts. The
/// pages are read in the second, since a forecast flushes a group for each of its silences.
const GROUPS: usize = 10;

/// A way to read the state or the history.
pub type Read = fn(&Storm);

/// The reads with their names. Those of `campanactl` are without its printing.
pub const READS: [(&str, Read); 9] = [
    ("history-page", |storm| storm.get("/history")),
    ("history-firings", |storm| storm.get("/history?view=firings")),
    ("report", |storm| storm.get("/api/v2/history/report")),
    ("history-api", |storm| storm.get("/api/v2/history?filter=instance%3D~.%2B&kind=silence")),
    ("campanactl-history", |storm| storm.select(Vec::new())),
    ("campanactl-history-matcher", |storm| {
        storm.select(vec![Matcher::new("instance", Op::Regex, ".+").expect("valid")]);
    }),
    ("alert-page", |storm| storm.get(&format!("/alerts/{}", load::labels(1, 1).fingerprint()))),
    ("firing-page", |storm| {
        let at = storm.now.as_micros() / 1000;
        storm.get(&format!("/alerts/{}/{at}", load::labels(1, 1).fingerprint()));
    }),
    ("groups", |storm| storm.get("/api/v2/alerts/groups")),
];

/// The state and the history files of the server.
#[derive(Debug)]
pub struct Storm {
    view: Arc<View>,
    files: Vec<(String, Vec<u8>)>,
    now: Timestamp,
    reader: Reader,
}

/// A disk that keeps the history files, and receivers that accept everything.
#[derive(Default)]
struct Disk(BTreeMap<String, Vec<u8>>);

impl World for Disk {
    fn carry_out(&mut self, _: Now, output: Output) -> Option<Input> {
        if let Output::Record(_, Some(path), bytes) = &output {
            self.0.entry(path.to_string()).or_default().extend_from_slice(bytes);
        }
        successful_result(output)
    }
}

impl Storm {
    /// Records a storm with this many alerts.
    pub fn new(alerts: usize) -> Self {
        let flags = ["--config.file=c.yml", "--dispatch.warm-up=0s"];
        let settings = Settings::from_flags(&flags).expect("valid");
        let config = load_config(CONFIG.as_bytes(), &settings).expect("valid");
        let start = Start::new(Arc::new(settings), Arc::new(config), Seed::from_number(1))
            .with_saved(Saved { history: Some(Vec::new()), ..Saved::default() });
        let begin = Instant::from_nanos(0);
        let mut run = Run::begin(Now { instant: begin, wall: START }, start, Disk::default());
        let numbers = Vec::from_iter((0..alerts).map(|n| (n % GROUPS, n)));
        for (count, &(group, instance)) in (1..).zip(numbers.iter().step_by(10)) {
            let labels = load::labels(group, instance);
            let host = labels.get("instance").expect("every alert has one");
            let matcher = Matcher::new("instance", Op::Equal, host).expect("valid");
            let draft = Draft {
                matcher_sets: vec![Matchers::new(vec![matcher])],
                ends_at: START + Duration::from_secs(3600 + count),
                ..load::foreign_silence(instance, START)
            };
            run.input(Input::request(CallId(1), Request::PutSilence(Box::new(draft))));
        }
        for post in numbers.chunks(64) {
            let batch = load::batch(post.iter().copied());
            run.input(Input::request(CallId(1), Request::PostAlerts(batch)));
        }
        run.play_until(begin + Duration::from_secs(60));
        let (view, files) = (run.engine.snapshot().view(), Vec::from_iter(run.world.0));
        let history = RecordedHistory::read(files.clone());
        assert_eq!((history.alerts().len(), history.silences().len()), (alerts, alerts / 10));
        Self { view, files, now: run.now.wall, reader: Reader::new() }
    }

    fn get(&self, target: &str) {
        let response =
            self.reader.get_with_history(target, &self.view, self.now, self.files.clone());
        assert_eq!(black_box(response).status, 200, "{target}");
    }

    fn select(&self, matchers: Vec<Matcher>) {
        let history = RecordedHistory::read(self.files.clone());
        let query = HistoryFilter { matchers, limit: usize::MAX, ..HistoryFilter::default() };
        black_box(history.select_any(&query));
        assert_eq!(history.select_mutes(&query).len(), history.silences().len());
    }
}
