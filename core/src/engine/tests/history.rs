//! The history that a run records.

mod deltas;

use campana_storage::{
    history::{
        EventKind, HistoryFilter, RecordedHistory, file_name,
        script::{Purpose, Script},
    },
    persist::HistoryFile,
};

use super::*;
use crate::engine::history::HISTORY_FILE_BYTES;

fn with_history(files: Vec<HistoryFile>, now_ms: u64) -> Rig {
    Rig::with(CONFIG, Saved { history: Some(files), ..Saved::default() }, now_ms)
}

fn history(rig: &Rig) -> RecordedHistory {
    let files = rig.world.records.iter();
    RecordedHistory::read(files.map(|(path, bytes)| (path.clone(), bytes.clone())).collect())
}

fn kinds(history: &RecordedHistory) -> Vec<&'static str> {
    let history_filter = HistoryFilter { limit: 100, ..HistoryFilter::default() };
    history.select(&history_filter).into_iter().map(|event| event.kind.name()).collect()
}

#[test]
fn an_alerts_lifecycle_is_recorded() {
    let mut rig = with_history(Vec::new(), 0);
    rig.post(&[("alertname", "A"), ("team", "db")], None);
    rig.until(3000);
    // Refreshes are not recorded.
    for _ in 0..5 {
        rig.post(&[("alertname", "A"), ("team", "db")], None);
    }
    rig.until(4000);
    rig.post(&[("alertname", "A"), ("team", "db")], Some(4000));
    rig.until(20_000);
    let history = history(&rig);
    assert_eq!(history.read_errors(), [""; 0]);
    let notified = ["start", "configuration", "firing", "notification", "resolved", "notification"];
    assert_eq!(kinds(&history), notified);
    let problems = history.episodes(&HistoryFilter { limit: 9, ..HistoryFilter::default() });
    let [problem] = &problems[..] else { panic!("{problems:?}") };
    let labels = history.labels(problem.alert);
    assert_eq!(labels.get("team"), Some("db"));
    assert_eq!(problem.ended_at, Some(at(4000).wall));
    assert_eq!(problem.delivered.len(), 2, "the firing and the resolved notification");
}

#[test]
fn a_new_file_starts_with_the_current_state_and_old_files_are_removed() {
    let old = HistoryFile { number: 7, bytes: 100, began: 0 };
    let mut rig = with_history(vec![old], 0);
    rig.post(&[("alertname", "A")], Some(100 * 3_600_000));
    rig.until(25 * 3_600_000);
    let names: Vec<&String> = rig.world.records.keys().collect();
    assert_eq!(names, [&format!("data/{}", file_name(8)), &format!("data/{}", file_name(9))]);
    let (_, last) = rig.world.records.last_key_value().expect("just seen");
    let history = RecordedHistory::read(vec![("x".into(), last.clone())]);
    let is_known = |event: &&campana_storage::history::Event| {
        matches!(event.kind, EventKind::Fires { is_known: true, .. })
    };
    assert_eq!(history.events().iter().filter(is_known).count(), 1);
    assert_eq!((history.begun(0).nflog.len(), history.begun(0).groups.len()), (1, 1));
}

#[test]
fn a_file_with_a_large_initial_state_is_not_rotated_at_once() {
    let silences = (0..10u64).map(|n| {
        let matcher = Matcher::new("alertname", Op::Equal, "Quiet").expect("valid");
        campana_model::silence::Silence {
            id: format!("00000000-0000-4000-8000-{n:012}").as_str().into(),
            matcher_sets: vec![Matchers::new(vec![matcher])],
            starts_at: at(0).wall,
            ends_at: at(1_000_000_000).wall,
            updated_at: at(0).wall,
            created_by: "me".into(),
            comment: "x".repeat(HISTORY_FILE_BYTES as usize / 8).into(),
            annotations: Default::default(),
        }
    });
    let saved =
        Saved { silences: silences.collect(), history: Some(Vec::new()), ..Saved::default() };
    let mut rig = Rig::with(CONFIG, saved, 0);
    for n in 1..10 {
        rig.post(&[("alertname", &format!("A{n}"))], None);
        rig.until(n * 5000);
    }
    assert_eq!(rig.world.records.len(), 1, "files");
    assert!(kinds(&history(&rig)).len() > 10);
}

#[test]
fn a_new_file_starts_some_time_after_an_encoding_job_panicked() {
    let mut rig = with_history(Vec::new(), 0);
    let post = |rig: &mut Rig, name: &str| {
        for n in 0..20 {
            rig.post(&[("alertname", name), ("n", &format!("{n}"))], Some(3_600_000));
        }
    };
    post(&mut rig, "A");
    rig.until(5000);
    post(&mut rig, "Lost");
    rig.world.packing_panics = true;
    rig.until(7100);
    rig.world.packing_panics = false;
    rig.until(620_000);
    post(&mut rig, "B");
    rig.until(630_000);
    let (_, last) = rig.world.records.last_key_value().expect("there are files");
    assert_eq!(rig.world.records.len(), 2, "files");
    let last = RecordedHistory::read(vec![("x".into(), last.clone())]);
    assert_eq!(last.read_errors(), [""; 0]);
    assert_eq!(last.alerts().len(), 60, "the file has the initial state and later alerts");
    let gaps = history(&rig).gaps(at(0).wall, at(620_000).wall);
    let [gap] = gaps[..] else { panic!("{gaps:?}") };
    assert_eq!(gap.cause, campana_storage::history::GapCause::Unwritten);
    assert!(gap.from <= at(5000).wall && gap.until > at(600_000).wall, "{gap:?}");
}

#[test]
fn a_torn_write_loses_only_the_last_block() {
    let mut rig = with_history(Vec::new(), 0);
    rig.post(&[("alertname", "A")], None);
    rig.until(5000);
    rig.post(&[("alertname", "B")], None);
    rig.until(10_000);
    let (name, bytes) = rig.world.records.first_key_value().expect("written");
    let whole = kinds(&history(&rig)).len();
    let cut = RecordedHistory::read(vec![(name.clone(), bytes[..bytes.len() - 3].to_vec())]);
    assert_eq!(cut.read_errors(), [""; 0]);
    assert!((1..whole).contains(&kinds(&cut).len()));
    let mut bad = bytes.clone();
    bad[40] ^= 1;
    let bad = RecordedHistory::read(vec![(name.clone(), bad)]);
    assert_eq!(bad.read_errors().len(), 1, "{:?}", bad.read_errors());
}

#[test]
fn an_episode_lists_its_silences() {
    let mut rig = with_history(Vec::new(), 0);
    rig.post(&[("alertname", "A")], None);
    rig.post(&[("alertname", "B")], None);
    let id = muting::silence(&mut rig, "A", 60_000);
    rig.until(5000);
    let history = history(&rig);
    let problems = history.episodes(&HistoryFilter { limit: 9, ..HistoryFilter::default() });
    let named: Vec<(&str, Vec<&str>)> = problems
        .iter()
        .map(|problem| {
            let labels = history.labels(problem.alert);
            let silences = problem.silences.iter().map(|it| &*history.silence(*it).id.0);
            (labels.get("alertname").unwrap_or_default(), silences.collect())
        })
        .collect();
    assert_eq!(named, [("A", vec![&*id.0]), ("B", vec![])]);
}

#[test]
fn arbitrary_label_values_and_clock_jumps_can_be_replayed() {
    let mut rig = with_history(Vec::new(), 0);
    let odd = "\"\\\n\u{1}\u{7f} =~, {{x}} \u{1f525}";
    // These stay valid over the jumps: history does not record when an alert would expire.
    let valid = Some(86_400_000);
    rig.post(&[("alertname", odd), ("a b", "")], valid);
    rig.until(10_000);
    rig.jump(-3_600_000);
    rig.post(&[("alertname", "Back")], valid);
    rig.until(20_000);
    rig.jump(7_200_000);
    rig.post(&[("alertname", "Forth")], valid);
    rig.until(30_000);
    let history = history(&rig);
    assert_eq!(history.label_sets().next().and_then(|labels| labels.get("alertname")), Some(odd));
    let ends = rig.now.wall;
    let script = Script::new(&history, (Timestamp::ZERO, ends), Purpose::Compare)
        .expect("the history has a start");

    let again = crate::simulation::past::Replay::of(Arc::new(script), None)
        .and_then(|replay| replay.finish(|_| {}))
        .expect("valid");
    let notified = |history: &RecordedHistory| {
        let history_filter = HistoryFilter {
            kinds: vec!["notification".into()],
            limit: 99,
            ..HistoryFilter::default()
        };
        history.select(&history_filter).len()
    };
    assert_eq!(notified(&again), notified(&history));
}

#[test]
fn files_of_newer_versions_are_reported() {
    let mut file = campana_storage::history::header(0);
    file[8] = 2;
    let history = RecordedHistory::read(vec![("campana.history.00000001".into(), file)]);
    assert_eq!(
        history.read_errors(),
        ["campana.history.00000001: a newer version of campana wrote the file; use that version"]
    );
}

#[test]
fn the_page_counts_alerts_and_notifications_once_each() {
    let config = "route: {receiver: a, group_by: [alertname], group_wait: 1s, group_interval: 5s}
receivers: [{name: a, log_configs: [{send_resolved: true}]}]";
    let mut rig = Rig::with(config, Saved { history: Some(Vec::new()), ..Saved::default() }, 0);
    let post = |rig: &mut Rig, name: &str, hosts: usize, ends: Option<u64>| {
        (0..hosts).for_each(|n| rig.post(&[("alertname", name), ("n", &format!("{n}"))], ends));
    };
    post(&mut rig, "Six", 6, None);
    for round in 0..3 {
        post(&mut rig, "Flap", 1, None);
        rig.until(round * 40_000 + 20_000);
        post(&mut rig, "Flap", 1, Some(round * 40_000 + 20_000));
        rig.until(round * 40_000 + 40_000);
    }
    let sent = kinds(&history(&rig)).iter().filter(|kind| **kind == "notification").count();
    assert_eq!(sent, 7);
    let files = rig.world.records.clone().into_iter().map(persist::LazyFile::in_memory);
    let stored = campana_storage::history::StoredHistory::new(files.collect(), false);
    let inputs = campana_web::ui::RenderInputs { remembers: true, ..Default::default() };
    let build = campana_config::build::Build::this();
    let about = campana_web::ui::About { prefix: "", mode: Default::default(), build: &build };
    let page = campana_web::ui::Page::find("/history", &[]).expect("a page");
    let page = page
        .render_for(Default::default(), about, &rig.engine.view(), rig.now.wall, inputs, &stored)
        .body;
    for part in [
        "<dt>Notifications</dt><dd>7</dd>",
        "<dt>Alerts</dt><dd>7</dd>",
        "6 alerts, since ",
        "fired 3 times, typically for 20",
        "History begins at ",
    ] {
        assert!(page.contains(part), "{part} is not in {page}");
    }
}
