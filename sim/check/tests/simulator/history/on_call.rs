//! The same checks for runs with acknowledgements, escalations, heartbeats and windows.

use campana_config::settings::Settings;
use campana_core::{
    simulation::{
        compare::{Difference, REPLAY_TOLERANCE, verify},
        excerpt::excerpt,
        past::{load_routing, repeat},
        what_if::{Candidate, Job, Period, Report},
    },
    time::Timestamp,
};
use campana_sim::workload::{Faults, Workload};
use campana_sim_world::{Fleet, HostSpec, SimRng};
use campana_storage::history::{
    HistoryFilter, PageChange, RecordedHistory, bundle, on_call::ESCALATION_REASON,
};
use serde_json::{Value, json};

use super::{ALL, check_history, check_what_if, history_of};
use crate::seeds::for_each_seed;

fn everything() -> HistoryFilter {
    HistoryFilter { limit: usize::MAX, ..HistoryFilter::default() }
}

/// Counts the escalation steps, acknowledgements, expiries and missing heartbeats of a history.
fn features(history: &RecordedHistory) -> [usize; 4] {
    let events = history.acknowledgement_events(&everything());
    let expiries = events.iter().filter(|it| it.is_expiry).count();
    [
        history
            .notifications()
            .map(|(_, sent)| sent)
            .filter(|it| history.reason_text(it) == ESCALATION_REASON)
            .count(),
        events.len() - expiries,
        expiries,
        history.label_sets().filter(|labels| labels.get("heartbeat").is_some()).count(),
    ]
}

#[test]
#[ignore = "needs an optimized build"]
fn history_and_its_replay_have_what_the_receivers_got() {
    let counts =
        for_each_seed(20, &[91, 399, 430, 772, 913, 977, 1159, 1507, 1908, 1972], |seed| {
            let workload = Workload::new(seed, Faults { outages: false, ..ALL }).with_on_call();
            let mut fleet = workload.play(None).expect("it runs");
            check_history(seed, &mut fleet);
            features(&history_of(&mut fleet, 0).0)
        });
    for feature in 0..4 {
        assert!(counts.iter().map(|it| it[feature]).sum::<usize>() > 5, "{counts:?}");
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn what_if_is_what_a_second_run_sends() {
    let compared = for_each_seed(12, &[144, 1750, 1861], |seed| {
        let faults = Faults { crashes: false, outages: false, ..ALL };
        let workload = Workload::new(seed, faults).with_on_call();
        let other = workload.setup.with_other_extensions(&mut SimRng::new(seed, 1));
        check_what_if(seed, &workload, &other)
    });
    assert!(compared.into_iter().sum::<usize>() > 100);
}

const CONFIG: &str = "
route: {receiver: chat, group_by: [alertname], group_wait: 10s}
receivers:
- {name: chat, webhook_configs: [{url: 'http://chat/'}]}
- {name: phone, webhook_configs: [{url: 'http://phone/'}]}
--- # campana extensions file: more.yml
escalations: [{receiver: chat, matchers: [alertname=A], steps: [{after: 2m, receiver: phone}]}]
heartbeats: [{name: job, timeout: 10m}]
";

fn request(fleet: &mut Fleet, number: usize, method: &str, path: &str, body: &str) -> String {
    let response = fleet.world.request(fleet.host(number), method, path, body.as_bytes());
    let response = response.expect("it runs");
    let text = String::from_utf8(response.body).expect("UTF-8");
    assert_eq!(response.status, 200, "{path}: {text}");
    text
}

/// An alert escalates, and is acknowledged for a minute on the last member. The gaps between the
/// beats are 8 and 15 minutes.
fn incident(members: u32) -> Fleet {
    let spec = HostSpec { keeps_history: true, ..HostSpec::new(CONFIG) };
    let fleet = match members {
        1 => Fleet::standalone(1, spec),
        _ => Fleet::unsettled(1, members, |_| spec.clone()),
    };
    let (mut fleet, last) = (fleet.expect("it starts"), members as usize - 1);
    fleet.run(60.0);
    let alert = json!([{"labels": {"alertname": "A"}, "endsAt": "2100-01-01T00:00:00Z"}]);
    (0..=last)
        .for_each(|it| _ = request(&mut fleet, it, "POST", "/api/v2/alerts", &alert.to_string()));
    request(&mut fleet, last, "POST", "/api/v2/heartbeats/job", "");
    fleet.run(180.0);
    let body = json!({
        "matchers": [{"name": "alertname", "value": "A", "isRegex": false}],
        "createdBy": "<b>on-call",
        "comment": "see https://wiki.example/s3cret",
    });
    let id = request(&mut fleet, last, "POST", "/api/v2/acknowledgements", &body.to_string());
    let id: Value = serde_json::from_str(&id).expect("JSON");
    let path =
        format!("/api/v2/acknowledgements/{}", id["acknowledgementID"].as_str().expect("an ID"));
    fleet.run(60.0);
    request(&mut fleet, last, "DELETE", &path, "");
    for seconds in [240.0, 900.0, 240.0] {
        fleet.run(seconds);
        request(&mut fleet, last, "POST", "/api/v2/heartbeats/job", "");
    }
    fleet.run(120.0);
    fleet
}

#[test]
fn the_api_and_the_page_show_steps_and_the_acknowledgements_of_peers() {
    let mut fleet = incident(2);
    let mut events = |query: &str| -> Vec<Value> {
        let text = request(&mut fleet, 0, "GET", &format!("/api/v2/history?{query}"), "");
        let mut response: Value = serde_json::from_str(&text).expect("JSON");
        serde_json::from_value(response["events"].take()).expect("a list")
    };
    let own = events("kind=acknowledgement");
    let fields = |it: &Value| json!([it["createdBy"], it["expired"], it["alerts"][0]["labels"]]);
    let expected = [false, true].map(|it| json!(["<b>on-call", it, {"alertname": "A"}]));
    assert_eq!(Vec::from_iter(own.iter().map(fields)), expected);
    assert_eq!(events("kind=acknowledgement&skip=1&limit=1"), own[..1]);
    assert!(events("kind=acknowledgement&filter=alertname%3DB").is_empty());
    let all = events("filter=alertname%3DA");
    let kinds = all.iter().map(|it| it["reason"].as_str().or(it["kind"].as_str()).expect("a kind"));
    let (step, other) = (ESCALATION_REASON, "acknowledgement");
    assert_eq!(Vec::from_iter(kinds), ["firing", "first notification", step, other, other, step]);
    let page = request(&mut fleet, 0, "GET", "/history", "");
    for text in ["acknowledged by &lt;b&gt;on-call at", "escalated to phone at"] {
        assert!(page.contains(text), "{text}");
    }
}

#[test]
fn a_member_records_the_pages_of_peers_but_no_old_ones_after_a_lost_disk() {
    let spec = HostSpec { keeps_history: true, ..HostSpec::new(CONFIG) };
    let mut fleet = Fleet::unsettled(1, 2, |_| spec.clone()).expect("it starts");
    fleet.run(60.0);
    let post = |fleet: &mut Fleet, name: &str, end: &str| {
        let alert = json!([{"labels": {"alertname": name}, "endsAt": end}]).to_string();
        (0..2).for_each(|member| _ = request(fleet, member, "POST", "/api/v2/alerts", &alert));
        fleet.run(30.0);
    };
    for name in ["B", "C"] {
        post(&mut fleet, name, "2100-01-01T00:00:00Z");
        let matchers = json!([{"name": "alertname", "value": name, "isRegex": false}]);
        let body = json!({"matchers": matchers, "createdBy": "ann", "receiver": "phone"});
        request(&mut fleet, 0, "POST", "/api/v2/escalations", &body.to_string());
    }
    let resolve = |fleet: &mut Fleet, name: &str| {
        fleet.run(10.0);
        let end = fleet.stamp(fleet.world.now(), 0.0);
        post(fleet, name, &end);
        fleet.run(400.0);
    };
    let changes = |fleet: &mut Fleet| {
        let (history, _) = history_of(fleet, 1);
        Vec::from_iter(history.page_events(&everything()).iter().map(|event| event.update.change))
    };
    resolve(&mut fleet, "B");
    let (created, ended) = (PageChange::Created, PageChange::OriginalResolved);
    assert_eq!(changes(&mut fleet), [created, created, ended]);

    let host = fleet.host(1);
    fleet.world.stop(host).expect("it stops");
    fleet.world.replace_disk(host);
    fleet.world.start(host).expect("it starts");
    fleet.run(120.0);
    assert_eq!(changes(&mut fleet), []);
    resolve(&mut fleet, "C");
    assert_eq!(changes(&mut fleet), [ended]);
}

#[test]
fn a_replay_repeats_manual_escalations() {
    // The first request comes before the first flush.
    for (seed, wait) in [(1, 3.0), (2, 30.0)] {
        let spec = HostSpec { keeps_history: true, ..HostSpec::new(CONFIG) };
        let mut fleet = Fleet::standalone(seed, spec).expect("it starts");
        fleet.run(60.0);
        let alert = json!([{"labels": {"alertname": "A"}, "endsAt": "2100-01-01T00:00:00Z"}]);
        request(&mut fleet, 0, "POST", "/api/v2/alerts", &alert.to_string());
        fleet.run(wait);
        let matchers = json!([{"name": "alertname", "value": "A", "isRegex": false}]);
        let body = json!({"matchers": matchers, "createdBy": "ann"}).to_string();
        request(&mut fleet, 0, "POST", "/api/v2/escalations", &body);
        fleet.run(60.0);
        assert_eq!(fleet.world.receivers().received("phone").len(), 1);
        fleet.run(300.0);
        let (history, period) = history_of(&mut fleet, 0);
        let replayed = repeat(&history, period, |_| {}).expect("valid").past;
        let verdict = verify(&history, &replayed, period, REPLAY_TOLERANCE);
        assert_eq!((verdict.told, verdict.same), (2, 2), "{verdict:?}");
    }
}

fn what_if(history: &RecordedHistory, until: Timestamp, change: (&str, &str)) -> Report {
    what_if_of(CONFIG, history, until, change)
}

fn what_if_of(
    recorded: &str,
    history: &RecordedHistory,
    until: Timestamp,
    (old, new): (&str, &str),
) -> Report {
    assert!(recorded.contains(old), "{old}");
    let config = load_routing(recorded.replace(old, new).as_bytes(), &Settings::default());
    let candidate = Candidate { config: config.expect("valid"), lacks_templates: false };
    let period = Period { since: Timestamp::EPOCH, until };
    let mut job = Job::new(history, candidate, period).expect("it has history");
    let mut steps = std::iter::repeat_with(|| job.step().expect("valid")).take(10_000);
    steps.find_map(|report| report).expect("it ends")
}

#[test]
fn what_if_names_each_difference_and_what_it_cannot_know() {
    let (history, (_, until)) = history_of(&mut incident(1), 0);
    let minutes = |count: u64| std::time::Duration::from_secs(60 * count);
    let window = "maintenance_windows: [{name: w, matchers: [alertname=A]}]\nheartbeats:";
    for (change, expected) in [
        (("after: 2m", "after: 1m"), vec![(Difference::Earlier(minutes(1)), "phone after 1m")]),
        (("[alertname=A]", "[alertname=B]"), vec![(Difference::Elsewhere, "notifies chat")]),
        (("heartbeats:", window), vec![(Difference::Lost, "maintenance window w")]),
        (("10m", "12m"), vec![(Difference::Later(minutes(2)), "the timeout 12m")]),
        (("10m", "20m"), vec![(Difference::Lost, "the timeout 20m")]),
        (("10m", "6m"), vec![(Difference::New, "6m"), (Difference::Earlier(minutes(4)), "6m")]),
        (("[{name: job, timeout: 10m}]", "[]"), vec![(Difference::Lost, "no heartbeat raises")]),
    ] {
        let report = what_if(&history, until, change);
        let changed = &report.comparison.changed;
        let is =
            |(it, (difference, why)): (&campana_core::simulation::compare::Changed, &(_, &str))| {
                it.difference == *difference && it.why.contains(why)
            };
        assert!(
            changed.len() == expected.len() && changed.iter().zip(&expected).all(is),
            "{change:?}: {changed:#?}"
        );
        assert!(report.unknown_heartbeats.is_empty(), "{change:?}");
    }
    for (change, note) in [
        (("10m", "4m"), "heartbeat job: history has only gaps of more than 5m"),
        (("name: job", "name: other"), "heartbeat other: it is new"),
        (("10m", "10m, matchers: [a=b]"), "its earlier matchers"),
        (("[alertname=A]", "[alertname=B]"), "are not tested: chat to phone"),
        (("heartbeats:", &*window.replace("=A", "=B")), "match no alert are not tested: w"),
        (("10m", "10m"), "people might have acknowledged later"),
    ] {
        let notes = what_if(&history, until, change).comparison.notes;
        assert!(notes.iter().any(|it| it.contains(note)), "{change:?}: {notes:#?}");
    }
}

#[test]
fn what_if_knows_schedules() {
    let scheduled = "schedule: '0 * * * *', grace: 10m";
    let config = CONFIG.replace("timeout: 10m", scheduled);
    let spec = HostSpec { keeps_history: true, ..HostSpec::new(config.as_str()) };
    let mut fleet = Fleet::standalone(1, spec).expect("it starts");
    // It is 09:16:40. The run at 10:00 takes 8 minutes, and the one at 11:00 never ends.
    fleet.run(51.0 * 60.0 + 20.0);
    request(&mut fleet, 0, "POST", "/api/v2/heartbeats/job", "");
    fleet.run(100.0 * 60.0);
    let (history, (_, until)) = history_of(&mut fleet, 0);
    let minutes = |count: u64| std::time::Duration::from_secs(60 * count);
    // The window ends between the run at 11:00 and the end of its grace, so it mutes nothing.
    let paused = &*format!(
        "maintenance_windows: [{{name: w, matchers: [heartbeat=job], until: {}}}]\nheartbeats:",
        fleet.stamp(fleet.world.now(), -45.0 * 60.0)
    );
    for (change, expected) in [
        (("grace: 10m", "grace: 30m"), vec![Difference::Later(minutes(20))]),
        (("grace: 10m", "grace: 6m"), vec![Difference::New, Difference::Earlier(minutes(4))]),
        (("'0 * * * *'", "'0 10 * * *'"), vec![Difference::Lost]),
        (("heartbeats:", paused), vec![Difference::Lost]),
        ((scheduled, "timeout: 70m"), vec![Difference::Later(minutes(8))]),
    ] {
        let report = what_if_of(&config, &history, until, change);
        let found = report.comparison.changed.iter().map(|changed| changed.difference.clone());
        assert_eq!(Vec::from_iter(found), expected, "{change:?}");
        assert!(report.unknown_heartbeats.is_empty(), "{change:?}");
    }
}

#[test]
fn a_bundle_has_no_url_of_a_comment() {
    let (history, _) = history_of(&mut incident(1), 0);
    let created = history.acknowledgement_events(&everything())[0].at;
    // The acknowledgement is an event of the first bundle, and initial state of the second.
    for since in [Timestamp::EPOCH, created + std::time::Duration::from_secs(30)] {
        let bytes = bundle::pack(&excerpt(&history, since).expect("valid"));
        let text = String::from_utf8_lossy(&bytes);
        assert!(text.contains("see https://wiki.example/") && !text.contains("s3cret"));
    }
}

/// The records of acknowledgements and of gaps between beats. The sample is that of `incident`.
#[test]
fn a_stored_sample_is_read_and_replayed() {
    let path =
        concat!(env!("CARGO_MANIFEST_DIR"), "/tests/simulator/history/on-call-sample.campana");
    let files = bundle::unpack(&std::fs::read(path).expect("it is there")).expect("a bundle");
    let mut history = RecordedHistory::read(files);
    history.end_at_last_record();
    assert_eq!(features(&history), [2, 1, 1, 1]);
    let replayed = repeat(&history, (Timestamp::EPOCH, Timestamp::MAX), |_| {}).expect("valid");
    let verdict = verify(&history, &replayed.past, replayed.span, REPLAY_TOLERANCE);
    assert!(verdict.same >= 4 && verdict.differences.is_empty(), "{verdict:?}");
    let changed = what_if(&history, replayed.span.1, ("10m", "6m")).comparison.changed;
    assert_eq!(changed[0].difference, Difference::New);
}

#[test]
fn a_replay_follows_overrides() {
    let config = "route: {receiver: chat, group_by: [alertname], group_wait: 10s}
receivers: [{name: chat}]
--- # campana extensions file: more.yml
people: [{name: a, via: {x: a}}, {name: b, via: {x: b}}]
schedules: [{name: s, location: UTC, fallback: a,
             rotations: [{from: 2020-01-01, every: 1w, people: [a]}]}]
receivers:
- {name: chat, on_call: {schedule: s, via: x}}
- {name: a, webhook_configs: [{url: 'http://a0/'}]}
- {name: b, webhook_configs: [{url: 'http://b0/'}]}";
    let spec = HostSpec { keeps_history: true, ..HostSpec::new(config.to_owned()) };
    let mut fleet = Fleet::standalone(1, spec).expect("it starts");
    request(
        &mut fleet,
        0,
        "POST",
        "/api/v2/alerts",
        r#"[{"labels": {"alertname": "B", "instance": "i"}}]"#,
    );
    fleet.run(30.0);
    let body = r#"{"schedule": "s", "person": "b", "createdBy": "b", "duration": "1m"}"#;
    request(&mut fleet, 0, "POST", "/api/v2/overrides", body);
    fleet.run(400.0);
    assert_eq!(["a0", "b0"].map(|it| fleet.notifications(it).len()), [3, 2]);
    assert_eq!(check_history(1, &mut fleet), 5);
}
