//! Compares recorded events with those that Alertmanager 0.33.1 recorded for the same scenario.

use alloc::string::ToString as _;

use campana_config::{join_extensions, settings::Capability};

use super::*;

const REAL: &str = include_str!("../../../testdata/events.jsonl");

const SCENARIO: &str = include_str!("../../../testdata/events.yml");

const FILE: &str = "  file_outputs: [{path: /e.jsonl}]\n";

fn rig(outputs: &str) -> Rig {
    let mut settings = Settings { config_file: Some("c.yml".into()), ..Settings::default() };
    settings.features.event_recorder = true;
    Rig::with_options(settings, &format!("{SCENARIO}{outputs}"), Saved::default(), 0)
}

/// Masks the strings that differ between runs: times, UUIDs and build information.
fn normal(line: &str) -> String {
    let mut out = Vec::new();
    let mut key = "";
    for (i, part) in line.split('"').enumerate() {
        let is_time = part.starts_with("20") && part.ends_with('Z');
        let is_uuid = part.len() == 36 && part.split('-').count() == 5;
        let is_built = ["version", "buildContext", "instance"].contains(&key);
        out.push(if i % 2 == 1 && (is_time || is_uuid || (is_built && part != key)) {
            "*"
        } else {
            part
        });
        if i % 2 == 1 {
            key = if key == part { "" } else { part };
        }
    }
    out.join("\"")
}

fn normals(lines: &str) -> Vec<String> {
    let mut lines: Vec<String> = lines.lines().map(normal).collect();
    lines.sort();
    lines
}

fn recorded(rig: &Rig) -> String {
    String::from_utf8(rig.world.recorded.clone()).expect("text")
}

fn metrics(rig: &Rig) -> String {
    let mut page = campana_snapshot::metrics::Page::new();
    rig.engine.view().metrics.collect(&mut page);
    let mut text = String::new();
    page.write_text(&[], &mut text);
    text
}

type Pairs<'a> = &'a [(&'a str, &'a str)];

fn post(rig: &mut Rig, alerts: &[(Pairs<'_>, Pairs<'_>, Option<u64>, Option<u64>)]) {
    let mut batch = AlertBatch::new();
    for (labels, annotations, start, end) in alerts {
        let labels = Labels::from_pairs(labels.iter().copied());
        let annotations = Labels::from_pairs(annotations.iter().copied());
        let stamp = |ms: &u64| Stamp::utc(at(*ms).wall);
        let times = (start.as_ref().map(stamp), end.as_ref().map(stamp));
        batch.push_labels(&labels, &annotations, "", times);
    }
    rig.input(Input::request(CallId(1), Request::PostAlerts(batch)));
}

fn silence(rig: &mut Rig, id: Option<Arc<str>>, by: &str, comment: &str, since: Timestamp) {
    let matcher = |name, op, value| Matcher::new(name, op, value).expect("valid");
    let set = vec![matcher("alertname", Op::Equal, "Sil"), matcher("x", Op::NotRegex, "y.*")];
    let draft = Draft {
        id,
        matcher_sets: vec![Matchers::sorted(set)],
        starts_at: since,
        ends_at: at(3_600_000).wall,
        created_by: by.into(),
        comment: comment.into(),
        annotations: Default::default(),
    };
    rig.input(Input::request(CallId(2), Request::PutSilence(draft.into())));
}

fn last_silence(rig: &Rig) -> Arc<str> {
    match rig.world.replies.iter().rev().find(|reply| {
        matches!(reply, Ok(Response::SilenceStored(_)) | Err(RequestError::Silence(_)))
    }) {
        Some(Ok(Response::SilenceStored(id))) => id.0.clone(),
        other => panic!("{other:?}"),
    }
}

/// Runs the recorded scenario.
fn play(rig: &mut Rig) {
    rig.until(60_000);
    silence(rig, None, "me", "c", Timestamp::ZERO);
    rig.until(61_200);
    let firing: &[(&str, &str)] = &[("alertname", "A"), ("severity", "critical"), ("i", "1")];
    post(
        rig,
        &[
            // The alert that makes the group is a new one, so that the group waits.
            (&[("alertname", "A"), ("severity", "warning"), ("i", "2")], &[], None, None),
            (firing, &[("summary", "s")], Some(1000), None),
            (&[("alertname", "Sil")], &[], None, None),
            (&[("alertname", "T"), ("team", "x"), ("sev", "a")], &[], None, None),
        ],
    );
    rig.until(63_700);
    post(rig, &[(firing, &[], Some(1000), Some(62_700))]);
    let id = last_silence(rig);
    silence(rig, Some(id), "me2", "c2", at(58_700).wall);
    rig.until(68_700);
    rig.input(Input::Shutdown);
    assert!(rig.world.stopped);
}

#[test]
fn events_match_those_of_alertmanager() {
    let mut rig = rig(FILE);
    play(&mut rig);
    let found = normals(&recorded(&rig));
    let expected = normals(REAL);
    for (lines, others, what) in [(&found, &expected, "more"), (&expected, &found, "less")] {
        let mut others = others.clone();
        for line in lines {
            let index = others.iter().position(|other| other == line);
            others.remove(index.unwrap_or_else(|| panic!("{what}: {line}")));
        }
    }
}

#[test]
fn without_the_feature_nothing_is_recorded_and_with_it_kafka_is_refused() {
    let settings = Settings::default();
    let text = format!("{SCENARIO}{FILE}  kafka_outputs: [{{brokers: [b:1], topic: t}}]\n");
    let config = load_config(text.as_bytes(), &settings).expect("valid without the feature");
    assert!(config.event_recorder.is_none());
    let mut rig = Rig::new(&format!("{SCENARIO}{FILE}"));
    play(&mut rig);
    assert!(rig.world.recorded.is_empty());

    let mut settings = settings;
    settings.features.event_recorder = true;
    let error = load_config(text.as_bytes(), &settings).expect_err("no Kafka").to_string();
    assert!(error.contains("kafka_outputs are not available"), "{error}");
}

#[test]
fn a_silence_changed_in_place_is_recorded_as_an_update() {
    let mut rig = rig(FILE);
    silence(&mut rig, None, "me", "c", Timestamp::ZERO);
    let id = last_silence(&rig);
    silence(&mut rig, Some(id.clone()), "me2", "<\"é\u{1}\u{2028}", Timestamp::ZERO);
    let events = recorded(&rig);
    let update = events.lines().find(|line| line.contains("silenceUpdated")).expect("an update");
    let head = format!(
        "{{\"@timestamp\":\"2023-11-14T22:13:20Z\",\"instance\":\"am\",\"data\":{{\
         \"silenceUpdated\":{{\"silence\":{{\"id\":\"{id}\",\"matchers\":[{{\"type\":\"TYPE_EQUAL\","
    );
    assert!(update.starts_with(&head), "{update}");
    assert!(update.contains("\"comment\":\"<\\\"é\\u0001\u{2028}\""), "{update}");
    rig.input(Input::request(CallId(3), Request::ExpireSilence(campana_model::silence::Id(id))));
    assert_eq!(recorded(&rig), events, "an expiry is not an update");
}

#[test]
fn a_failed_post_is_retried_and_then_dropped() {
    let mut rig = rig("  webhook_outputs: [{url: 'http://u:p@h:1/e?k=1#f', workers: 1}]\n");
    assert_eq!(rig.world.exchanges.len(), 1, "the start");
    rig.world.status = 500;
    silence(&mut rig, None, "me", "c", Timestamp::ZERO);
    let post = |rig: &Rig| rig.world.exchanges.last().expect("a post").clone();
    rig.until(1000);
    assert_eq!(rig.world.exchanges.len(), 3);
    assert_eq!(post(&rig).url.expose(), "http://h:1/e?k=1");
    let has_user = |(name, value): &(Arc<str>, campana_client::Secret)| {
        (&**name, value.expose()) == ("Authorization", "Basic dTpw")
    };
    assert!(post(&rig).headers.iter().any(has_user));
    rig.until(2000);
    assert_eq!(rig.world.exchanges.len(), 4);
    let is_end = |event: &&Event| matches!(event, Event::EventPostGivenUp { .. });
    assert_eq!(rig.world.events.iter().filter(is_end).count(), 1);
    rig.until(60_000);
    assert_eq!(rig.world.exchanges.len(), 4, "it is given up");

    rig.world.status = 200;
    silence(&mut rig, None, "me", "c", Timestamp::ZERO);
    assert!(post(&rig).body.starts_with(b"{\"@timestamp\":"));
    let text = metrics(&rig);
    let count = "alertmanager_events_recorded_total{event_type=\"silence_created\",\
                 output=\"webhook:http://h:1/e\",result=\"success\"} 2\n";
    assert!(text.contains(count), "{text}");
    assert!(text.contains("alertmanager_event_recorder_queue_length 0\n"), "{text}");
}

#[test]
fn events_are_batched_if_configured() {
    let mut rig =
        rig("  webhook_outputs: [{url: 'http://h:1/', batch: true, batch_max_events: 3, \
         batch_flush_interval: 1s}]\n");
    silence(&mut rig, None, "a", "c", Timestamp::ZERO);
    assert!(rig.world.exchanges.is_empty(), "two wait for a third");
    silence(&mut rig, None, "b", "c", Timestamp::ZERO);
    silence(&mut rig, None, "c", "c", Timestamp::ZERO);
    rig.until(2000);
    let counts = rig.world.exchanges.iter().map(|exchange| {
        let body = String::from_utf8_lossy(&exchange.body).into_owned();
        assert!(body.starts_with("[{") && body.ends_with("}]"), "{body}");
        body.matches("@timestamp").count()
    });
    assert_eq!(counts.collect::<Vec<_>>(), [3, 1]);
    rig.input(Input::Shutdown);
    assert!(rig.world.stopped, "the last event waits for no others");
    assert_eq!(rig.world.exchanges.len(), 3);
}

#[test]
fn a_failing_file_is_logged_once_and_recording_continues() {
    let mut rig = rig(FILE);
    rig.world.disk_error = Some("full".into());
    silence(&mut rig, None, "a", "c", Timestamp::ZERO);
    silence(&mut rig, None, "b", "c", Timestamp::ZERO);
    let is_failure = |event: &&Event| matches!(event, Event::EventsNotWritten { .. });
    assert_eq!(rig.world.events.iter().filter(is_failure).count(), 1);
    rig.world.disk_error = None;
    rig.world.recorded.clear();
    silence(&mut rig, None, "c", "c", Timestamp::ZERO);
    assert_eq!(recorded(&rig).lines().count(), 1);
}

#[test]
fn outputs_follow_the_configuration() {
    let mut rig = rig(FILE);
    rig.world.config = format!("{SCENARIO}  stdout_outputs: [{{}}]\n");
    rig.input(Input::Hangup);
    silence(&mut rig, None, "a", "c", Timestamp::ZERO);
    let files = &rig.engine.observers.recorder().expect("it is on");
    assert_eq!(files.labels(), ["stdout"]);
}

#[test]
fn named_outputs_get_the_format_of_the_newest_alertmanager() {
    let mut rig = rig("  file_outputs: [{name: all, path: /e.jsonl}]\n");
    assert_eq!(rig.engine.observers.recorder().expect("it is on").labels(), ["file:all"]);
    play(&mut rig);
    let recorded = recorded(&rig);
    let events: Vec<serde_json::Value> =
        recorded.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    let data = |key: &str| {
        events
            .iter()
            .map(|event| &event["data"][key])
            .find(|data| !data.is_null())
            .expect("an event")
    };
    assert_eq!(data("alertCreated")["alert"]["labels"]["alertname"], "A");
    assert!(recorded.contains("\"annotations\":{\"summary\":\"s\"}"));
    let grouped = data("alertGrouped");
    assert_eq!(grouped["groupInfo"]["groupLabels"]["alertname"], "A");
    assert!(grouped["alert"]["fingerprint"].is_string() && grouped["alert"]["hash"].is_null());
    assert!(data("silenceMutedAlert")["mutedAlert"]["labels"]["alertname"].is_string());
    assert!(!recorded.contains("\"annotations\":{}"), "empty fields are omitted");
}

#[test]
fn names_of_outputs_are_checked() {
    let mut settings = Settings::default();
    settings.features.event_recorder = true;
    for (outputs, part) in [
        ("file_outputs: [{name: a, path: /a}, {path: /b}]", "file output requires a name"),
        ("stdout_outputs: [{name: a}, {name: a}]", "name \"a\" is duplicated for type stdout"),
    ] {
        let text = format!("{SCENARIO}  {outputs}\n");
        let error = load_config(text.as_bytes(), &settings).expect_err(outputs).to_string();
        assert!(error.contains(part), "{error}");
    }
    let name = "a b/ü".repeat(30);
    let text = format!(
        "{SCENARIO}  file_outputs: [{{name: {name}, path: /a}}]\n  \
         stdout_outputs: [{{name: {name}}}]\n"
    );
    load_config(text.as_bytes(), &settings).expect("names are scoped by output type");
}

#[test]
fn only_a_stalled_output_loses_events_of_a_burst() {
    let numbers = Vec::from_iter((0..10_000).map(|it| it.to_string()));
    let labels = Vec::from_iter(numbers.iter().map(|it| [("alertname", "Sil"), ("i", &**it)]));
    let alerts = Vec::from_iter(labels.iter().map(|it| (&it[..], &[][..], None, None)));
    let burst = |status, comment: &str| {
        let mut rig = rig(&format!("{FILE}  webhook_outputs: [{{url: 'http://h/', batch: true}}]"));
        rig.world.status = status;
        silence(&mut rig, None, "me", comment, Timestamp::ZERO);
        rig.until(6000);
        post(&mut rig, &alerts);
        rig.until(7500);
        assert_eq!(recorded(&rig).matches("silenceMutedAlert").count(), alerts.len());
        rig
    };
    // Written out, these events exceed a queue's bytes.
    let healthy = burst(200, &"c".repeat(14_000));
    let sent = healthy.world.sent.iter().map(|(_, it)| it.matches("silenceMutedAlert").count());
    assert_eq!(sent.sum::<usize>(), alerts.len());
    // The queue has 1,024 events and three more requests have 300, two for each alert.
    let text = metrics(&burst(HANGS, "c"));
    let accepted = r#""alert_created",output="webhook:http://h/",result="success"} 662"#;
    assert!(text.contains(accepted), "{text}");
}

/// Posts an alert to `r`, which escalates to `s` between the first two flushes.
fn escalating() -> Rig {
    let mut settings = Settings { config_file: Some("c.yml".into()), ..Settings::default() }
        .with(Capability::FailureDetails);
    settings.features.event_recorder = true;
    let steps = b"escalations: [{receiver: r, steps: [{after: 1s, receiver: s}]}]";
    let text = join_extensions(format!("{SCENARIO}{FILE}").as_bytes(), "e.yml", steps);
    let mut rig = Rig::with_options(settings, &String::from_utf8_lossy(&text), Saved::default(), 0);
    rig.until(100_000);
    post(&mut rig, &[(&[("alertname", "A")], &[], None, None)]);
    rig.until(101_500);
    rig
}

#[test]
fn a_notification_between_two_flushes_is_recorded() {
    let mut rig = escalating();
    rig.until(102_500);
    assert_eq!(rig.sent_at(), [101_000, 102_000]);
    assert_eq!(recorded(&rig).matches("\"firingAlerts\"").count(), 2);
}

#[test]
fn the_error_of_a_flush_names_the_step_that_has_failed() {
    let mut rig = escalating();
    rig.world.status = 400;
    rig.until(104_000);
    let receivers = rig.world.events.iter().filter_map(|event| match event {
        Event::GroupFailed { receiver, .. } => Some(&**receiver),
        _ => None,
    });
    assert_eq!(Vec::from_iter(receivers), ["s", "s"]);
}
