//! Configurations and annotations that history stores as deltas.

use campana_storage::{
    history::{Step, StoredHistory, Writer, header, replay_input},
    persist::LazyFile,
};

use super::*;
use crate::simulation::{excerpt::excerpt, past::repeat};

fn config_of(teams: &[u32]) -> String {
    let route = |it| format!("  - {{receiver: team-{it}, matchers: [team={it}]}}\n");
    let receiver = |it| format!("- {{name: team-{it}, webhook_configs: [{{url: 'http://h/'}}]}}\n");
    let routes: String = teams.iter().map(route).collect();
    let receivers: String = teams.iter().map(receiver).collect();
    format!("route:\n  receiver: a\n  routes:\n{routes}receivers:\n- name: a\n{receivers}")
}

fn size(rig: &Rig) -> usize {
    rig.world.records.values().map(Vec::len).sum()
}

fn reload(rig: &mut Rig, teams: &[u32]) -> String {
    rig.world.config = config_of(teams);
    rig.input(Input::request(CallId(9), Request::Reload { dry_run: false }));
    rig.until(rig.now_ms() + 5000);
    String::from(&*rig.engine.state.config().joined_original())
}

fn start(config: &str) -> Rig {
    let mut rig = Rig::with(config, Saved { history: Some(Vec::new()), ..Saved::default() }, 0);
    rig.until(5000);
    rig
}

fn configs(history: &RecordedHistory) -> Vec<String> {
    let text = |event: &campana_storage::history::Event| match event.kind {
        EventKind::Config(_, text) => Some(history.text(text).into_owned()),
        _ => None,
    };
    history.events().iter().filter_map(text).collect()
}

/// Reads history as a server's query does, which keeps only the strings that are in use.
fn queried(rig: &Rig) -> RecordedHistory {
    let files = rig.world.records.clone().into_iter().map(LazyFile::in_memory).collect();
    StoredHistory::new(files, false).read(&HistoryFilter::default())
}

#[test]
fn a_reload_adds_about_what_it_changed() {
    let mut teams: Vec<u32> = (0..200).collect();
    let mut rig = start(&config_of(&teams));
    let mut expected = vec![reload(&mut rig, &teams)];
    let team_bytes = expected[0].len() / teams.len();
    let changes: [fn(&mut Vec<u32>); 6] = [
        |it| it.push(1000),
        |it| it.insert(0, 1001),
        |it| it.insert(100, 1002),
        |_| {},
        |it| _ = it.remove(50),
        |it| it.rotate_left(70),
    ];
    for (index, change) in changes.into_iter().enumerate() {
        let before = size(&rig);
        change(&mut teams);
        expected.push(reload(&mut rig, &teams));
        let added = size(&rig) - before;
        assert!(added < team_bytes + 300, "change {index} adds {added} bytes");
    }
    let history = history(&rig);
    assert!(configs(&history).ends_with(&expected) && configs(&queried(&rig)).ends_with(&expected));
    let steps = replay_input(&history, Timestamp::ZERO, rig.now.wall).expect("recorded").steps;
    let applied = steps.into_iter().filter_map(|it| match it.step {
        Step::Config(text) => Some(text),
        _ => None,
    });
    expected.dedup();
    assert!(applied.eq(expected.into_iter().skip(1)));

    let bundle = excerpt(&history, at(17_000).wall).expect("valid");
    let bytes = bundle[0].1.len();
    let shared = configs(&RecordedHistory::read(bundle));
    assert!(shared.len() == 5 && bytes < 2 * shared[0].len(), "{bytes} bytes");
    assert!(shared[0].contains("team-1001") && shared[4].contains("team-1002"));
}

#[test]
fn a_replay_applies_each_reload_and_a_file_needs_no_earlier_one() {
    let mut teams: Vec<u32> = (0..50).collect();
    let mut rig = start(&config_of(&teams));
    for team in 50..54 {
        if team == 52 {
            rig.until(25 * 3_600_000);
        }
        teams.push(team);
        reload(&mut rig, &teams);
    }
    rig.post(&[("team", "53")], None);
    rig.until(rig.now_ms() + 60_000);
    rig.world.records.pop_first();
    let history = history(&rig);
    assert_eq!((configs(&history).len(), history.read_errors()), (3, &[][..]));
    let past = repeat(&history, (Timestamp::EPOCH, Timestamp::MAX), |_| {}).expect("valid").past;
    let receivers: Vec<_> =
        past.notifications().map(|(_, sent)| sent).map(|it| past.text(it.receiver)).collect();
    assert_eq!(receivers, ["team-53"]);
}

#[test]
fn a_value_in_a_long_annotation_adds_little_to_a_notification() {
    // The alerts share their text, or have nothing in common.
    for is_shared in [true, false] {
        let annotations = |pod: u64, value: u64| {
            let seed = if is_shared { 0 } else { pod };
            let word =
                |n: u64| format!("{:x} ", campana_base::hash::xxh64_seeded(&n.to_le_bytes(), seed));
            let [a, b] = [0..60, 60..120].map(|it| it.map(word).collect::<String>());
            let description = format!("{a}{} at pod {pod} {b}", value.pow(3));
            Labels::from_pairs([("description", description), ("summary", format!("{value}"))])
        };
        let (mut rig, mut before) = (start(CONFIG), 0);
        for value in 0..12 {
            let mut batch = AlertBatch::new();
            for pod in 0..10 {
                let labels = Labels::from_pairs([("alertname", "A"), ("pod", &format!("{pod}"))]);
                batch.push_labels(&labels, &annotations(pod, value), "", (None, None));
            }
            rig.input(Input::request(CallId(1), Request::PostAlerts(batch)));
            rig.until(rig.now_ms() + 15_000);
            if value == 1 {
                before = size(&rig);
            }
        }
        assert_eq!(rig.sent_at().len(), 12);
        let added = (size(&rig) - before) / 100;
        assert!(added < 100, "{added} bytes for each notified alert");
        for history in [history(&rig), queried(&rig)] {
            let (fourth, _) = history.alerts().nth(3).expect("four alerts");
            let recorded = history.events().iter().filter_map(|event| match event.kind {
                EventKind::Fires { alert, annotations, .. } if alert == fourth => {
                    Some(history.annotation_set(annotations))
                }
                _ => None,
            });
            assert!(recorded.eq((0..12).map(|value| annotations(3, value))));
        }
    }
}

#[test]
fn a_long_chain_of_reloads_begins_again_with_a_complete_text() {
    let version = |n: u32| config_of(&Vec::from_iter(n..n + 50));
    let mut writer = Writer::default();
    (0..1100).for_each(|n| writer.config(at(0).wall, 0, &version(n)));
    let file = [header(0), writer.take()].concat();
    assert!(file.len() < 1100 * 250, "{} bytes", file.len());
    let history = RecordedHistory::read(vec![(file_name(1), file)]);
    assert!(
        history.read_errors().is_empty()
            && configs(&history).into_iter().eq((0..1100).map(version))
    );
}

/// A server wrote the sample. It had 20, 21 and 22 teams, and notified an alert with four values.
#[test]
fn a_stored_sample_is_read_and_replayed() {
    let file = include_bytes!("../../../../testdata/history/deltas.history");
    let history = RecordedHistory::read(vec![(file_name(1), file.into())]);
    let teams = configs(&history).into_iter().map(|it| it.matches("webhook_configs").count());
    assert_eq!((Vec::from_iter(teams), history.read_errors()), (vec![20, 21, 22], &[][..]));
    let recorded = history.events().iter().filter_map(|event| match event.kind {
        EventKind::Fires { annotations, .. } => Some(history.annotation_set(annotations)),
        _ => None,
    });
    let steps = Vec::from_iter((0..40).map(|n| format!("Step {n}."))).join(" ");
    let annotations = |value| {
        Labels::from_pairs([("description", format!("{steps} The value is {value}. {steps}"))])
    };
    assert!(recorded.eq([1, 22, 333, 4444].map(annotations)));
    let past = repeat(&history, (Timestamp::EPOCH, Timestamp::MAX), |_| {}).expect("valid").past;
    let (_, first) = past.notifications().next().expect("a notification");
    assert_eq!(past.text(first.receiver), "team-21");
}
