//! Bundles and generated tests hold no secret and nothing from before `--since`.

use std::{fs, path::Path};

use campana_config::settings::Settings;
use campana_core::engine::load_config;
use campana_integrations::integration::LISTS;
use serde_json::{Value, json};

use super::{DOWN, Output, afternoon, ctl, recording::Recording};

const MARKER: &str = "s3cret";

/// The settings that an integration needs to load.
fn required(list: &str) -> Value {
    let url = format!("http://{MARKER}.example/{MARKER}?token={MARKER}");
    match list.trim_end_matches("_configs") {
        "dingtalk" | "discord" | "feishu" | "mattermost" | "msteams" | "msteamsv2" => {
            json!({"webhook_url": url})
        }
        "email" => json!({"to": "a@b.example", "from": "a@b.example", "smarthost": "h:25"}),
        "incidentio" => json!({"url": url, "alert_source_token": MARKER}),
        "jira" => json!({"api_url": url, "project": MARKER, "issue_type": MARKER}),
        "log" => json!({}),
        "matrix" => {
            json!({"api_url": url, "access_token": MARKER, "room_id": format!("!{MARKER}")})
        }
        "ntfy" => json!({"api_url": url, "topic": MARKER}),
        "opsgenie" => json!({"api_key": MARKER}),
        "pagerduty" => json!({"routing_key": MARKER}),
        "pushover" => json!({"user_key": MARKER, "token": MARKER}),
        "rocketchat" => json!({"token": MARKER, "token_id": MARKER}),
        "slack" => json!({"api_url": url}),
        "sns" => {
            json!({"topic_arn": MARKER, "sigv4": {"access_key": MARKER, "secret_key": MARKER}})
        }
        "telegram" => json!({"bot_token": MARKER, "chat_id": 1}),
        "twilio" => json!({
            "api_url": url, "account_sid": MARKER, "auth_token": MARKER, "from": MARKER, "to": ["+10"],
        }),
        "victorops" => json!({"api_key": MARKER, "routing_key": MARKER}),
        "webex" => json!({"room_id": MARKER, "http_config": {"bearer_token": MARKER}}),
        "webhook" => json!({"url": url}),
        "wechat" => json!({"api_secret": MARKER, "corp_id": MARKER}),
        _ => panic!("add the settings of {list}"),
    }
}

/// Puts the marker into every key of the map at `pointer` that accepts it, and into the maps below.
/// The loader names the keys when it refuses an unknown one, so a new field is covered too.
fn mark(config: &mut Value, pointer: &str) {
    let error = |config: &Value| {
        load_config(config.to_string().as_bytes(), &Settings::default())
            .err()
            .map(|it| it.to_string())
    };
    let with = |config: &Value, key: &str, value: Value| {
        let mut config = config.clone();
        config.pointer_mut(pointer).expect("it is there")[key] = value;
        config
    };
    let keys_at = |config: &Value| {
        let error = error(config)?;
        let keys = error.split_once("valid keys: ")?.1.lines().next()?;
        Some(keys.split(", ").map(str::to_owned).collect::<Vec<_>>())
    };
    let unknown = "unknown-to-the-schema";
    for key in keys_at(&with(config, unknown, json!(1))).unwrap_or_default() {
        let url = format!("http://{MARKER}:{MARKER}@h/{MARKER}?token={MARKER}");
        let oauth2 = json!({"client_id": MARKER, "client_secret": MARKER, "token_url": url});
        let header = json!({"X-Key": {"values": [MARKER], "secrets": [MARKER]}});
        let values =
            [json!(url), json!([MARKER]), header, json!({"key": MARKER}), oauth2, json!({})];
        if config.pointer(pointer).is_some_and(|map| map.get(&key).is_none()) {
            let mut candidates = values.into_iter().map(|value| with(config, &key, value));
            let Some(marked) = candidates.find(|it| error(it).is_none()) else { continue };
            *config = marked;
        }
        let below = format!("{pointer}/{key}");
        if config.pointer(&below).is_some_and(Value::is_object) {
            mark(config, &below);
        }
    }
}

/// Returns a configuration with every kind of integration, and the marker wherever it fits.
fn marked_config() -> String {
    let route = json!({"receiver": "all", "labels": {"link": MARKER}});
    let mut receiver = json!({"name": "all", "labels": {"link": MARKER}});
    // The loader renders the templates of receivers in use only, which takes long.
    let with = |receiver: Value| json!({"route": {"receiver": "none"}, "receivers": [receiver, {"name": "none"}]});
    for list in LISTS {
        let mut config = with(json!({"name": "all", *list: [required(list)]}));
        mark(&mut config, &format!("/receivers/0/{list}/0"));
        receiver[*list] = config["receivers"][0][*list].take();
    }
    let mut config = with(receiver);
    let mut rest = with(json!({"name": "all"}));
    (rest["global"], rest["tracing"]) = (json!({}), json!({"endpoint": "h:1"}));
    mark(&mut rest, "/global");
    mark(&mut rest, "/tracing");
    (config["tracing"], config["route"]) = (rest["tracing"].take(), route);
    // The others would contradict settings of the integrations.
    let global = rest["global"].as_object().expect("a map").iter();
    config["global"] = global
        .filter(|(key, _)| !key.starts_with("slack_"))
        .map(|(k, v)| (k.clone(), v.clone()))
        .collect();
    config.to_string()
}

/// Runs a command on the history in a directory, which must succeed.
fn run(directory: &Path, history: &Path, args: &[&str]) -> String {
    let history = format!("--history={}", history.display());
    let Output { code, out, err } = ctl(directory, &[args, &[&history]].concat());
    assert_eq!(code, 0, "{args:?}\n{out}{err}");
    out
}

/// Returns a bundle, and a generated test that is checked to pass.
fn shared_files(directory: &Path, since: &str, test_args: &[&str]) -> [String; 2] {
    let (bundle, file) = (directory.join("bundle"), directory.join("test.yml"));
    run(directory, directory, &["bundle", &bundle.to_string_lossy(), since]);
    run(directory, &bundle, &["replay"]);
    let test = run(directory, directory, &[&["history", "test", since], test_args].concat());
    fs::write(&file, &test).expect("a file");
    let Output { code, out, .. } = ctl(directory, &["test", &file.to_string_lossy()]);
    assert_eq!(code, 0, "{out}\n{test}");
    [String::from_utf8_lossy(&fs::read(bundle).expect("a bundle")).into_owned(), test]
}

#[test]
fn no_setting_of_the_schema_reaches_a_shared_file() {
    let config = marked_config();
    for key in ["X-Key", "client_secret", "proxy_url", "payload", "external_id", "smtp_auth_secret"]
    {
        assert!(config.contains(key), "{key} has no marker:\n{config}");
    }
    let mut recording = Recording::begin(&config, 600);
    let comment = format!("See https://tickets.example/1?token={MARKER}");
    recording.at(10).silence("a=b", "ops", &comment).fire(&[("alertname", "A")]);
    recording.at(320).fire(&[("alertname", "B")]).at(600);
    let directory = recording.stop();
    // With the first event, and with the state of a later time.
    for since in ["--since=1h", "--since=5m"] {
        for file in shared_files(directory.path(), since, &[]) {
            assert!(!file.contains(MARKER), "{file}");
            assert!(LISTS.iter().all(|list| file.contains(list)), "{file}");
        }
    }
    let bundle = directory.path().join("bundle");
    run(directory.path(), directory.path(), &["bundle", &bundle.to_string_lossy()]);
    let replayed = run(directory.path(), &bundle, &["replay"]);
    assert!(replayed.starts_with("48 notifications in history, 48 identical"), "{replayed}");
}

const CONFIG: &str = "
route: {receiver: a, group_by: [alertname], routes: [{matchers: [team=db]}]}
inhibit_rules: [{source_matchers: [alertname=Down], target_matchers: [alertname=Slow]}]
receivers: [{name: a, log_configs: [{}]}]
";

#[test]
fn nothing_that_ended_before_since_is_shared() {
    let mut recording = Recording::begin(CONFIG, 3 * 3600);
    let (early, lasting) = ([("alertname", "early")], [("alertname", "Lasting")]);
    recording.silence("alertname=early-silence", "early-author", "early-comment");
    recording.fire(&early).fire(&lasting).at(600).resolve(&early);
    // At the cut, one group is in its group_wait and another has a resolution to send.
    let (ending, waiting) = ([("alertname", "Ending")], [("alertname", "Waiting")]);
    recording.at(7000).fire(&ending).at(7150).resolve(&ending).at(7195).fire(&waiting);
    let since = recording.at(7200).since_now();
    recording.at(9000).resolve(&lasting).at(3 * 3600);
    let directory = recording.stop();
    for file in shared_files(directory.path(), &since, &[]) {
        assert!(file.contains("Lasting") && !file.contains("early"), "{file}");
    }
    let replayed = run(directory.path(), &directory.path().join("bundle"), &["replay"]);
    assert!(replayed.starts_with("3 notifications in history, 3 identical"), "{replayed}");
}

#[test]
fn a_bundle_has_no_url_of_a_label_and_replays() {
    let config = "
route:
  receiver: a
  group_by: [instance]
  routes:
  - {matchers: ['instance=~\".*/cart.*\"'], receiver: b, group_by: ['...'], repeat_interval: 20m}
  - {match: {instance: 'https://shop.example/pay?key=s3cret'}, receiver: b}
inhibit_rules:
- {source_match_re: {instance: '.*/down.*'}, target_matchers: [alertname=Slow]}
receivers: [{name: a, log_configs: [{}]}, {name: b, log_configs: [{}]}]";
    let urls =
        ["s3cret@shop.example/cart", "shop.example/pay?key=s3cret", "shop.example/?a=s3cret"]
            .into_iter()
            .chain([
                "shop.example/?b=s3cret",
                "shop.example/quiet/s3cret",
                "shop.example/down/s3cret",
            ])
            .chain(["shop.example/exact/s3cret", "shop.example/cart/early"]);
    let urls = Vec::from_iter(urls.map(|url| format!("https://{url}")));
    let labels = |index: usize| [("alertname", "Probe"), ("instance", &*urls[index])];
    let mut recording = Recording::begin(config, 3 * 3600);
    recording.fire(&labels(7)).at(60).resolve(&labels(7)).at(7000);
    recording.silence("instance=~\".*quiet.*\"", "ops", "work");
    recording.silence(&format!("instance=\"{}\"", urls[6]), "ops", "work");
    (0..7).for_each(|index| _ = recording.fire(&labels(index)));
    recording.fire(&[("alertname", "Slow")]);
    let since = recording.at(7200).since_now();
    recording.at(7400).resolve(&labels(2)).at(8000).resolve(&labels(5)).at(3 * 3600);
    let directory = recording.stop();
    let (directory, bundle) = (directory.path(), directory.path().join("bundle"));
    for (since, has_early) in [("--since=4h", true), (&since, false)] {
        run(directory, directory, &["bundle", &bundle.to_string_lossy(), since]);
        let text = String::from_utf8_lossy(&fs::read(&bundle).expect("a bundle")).into_owned();
        assert!(text.contains("https://shop.example/<secret-") && !text.contains(MARKER), "{text}");
        assert_eq!(text.contains("<secret-1>"), has_early, "{text}");
        let replay = |history: &Path| run(directory, history, &["replay", since]);
        assert_eq!(replay(&bundle), replay(directory));
    }
}

#[test]
fn a_bundle_that_begins_inside_a_real_recording_replays() {
    let directory = campana_tests::tempdir();
    let (directory, recorded) = (directory.path(), afternoon("campana"));
    let export =
        |history: &Path, since: &str| run(directory, history, &["history", "export", since]);
    let all = export(&recorded, "--since=2000-01-01T00:00:00Z");
    let late = all.lines().nth(all.lines().count() * 9 / 10).expect("there are events");
    let late: Value = serde_json::from_str(late).expect("JSON");
    let since = format!("--since={}", late["at"].as_str().expect("a time"));
    let bundle = directory.join("bundle");
    run(directory, &recorded, &["bundle", &bundle.to_string_lossy(), &since]);
    let replay = |history: &Path| run(directory, history, &["replay", &since]);
    assert_eq!(replay(&bundle), replay(&recorded));
}

#[test]
fn anonymise_covers_silences_and_changes_no_notification() {
    let mut recording = Recording::begin(CONFIG, 600);
    for matchers in [
        "alertname=real-A, customer!=real-other",
        "customer=~\"real-[bc].*|real-unused\"",
        "alertname=real-D, customer!~\"real-x.*\", region=\"\"",
    ] {
        recording.silence(matchers, "real-author", "real-comment");
    }
    for (name, customer) in [("A", "a"), ("B", "b"), ("C", "c"), ("D", "d"), ("D", "x"), ("E", "e")]
    {
        let (name, customer) = (format!("real-{name}"), format!("real-{customer}"));
        recording.fire(&[("alertname", &name), ("customer", &customer), ("team", "db")]);
    }
    recording.at(600);
    let [_, test] = shared_files(recording.stop().path(), "--since=1h", &["--anonymise"]);
    assert!(!test.contains("real-") && test.contains("matches on them: team=db"), "{test}");
    assert!(
        test.contains("Notifications about these alerts: 2 in history, 2 in this test."),
        "{test}"
    );
}

#[test]
fn a_generated_test_has_the_alerts_that_inhibited() {
    let mut recording = Recording::begin(CONFIG, 600);
    recording.fire(&[("alertname", "Down")]).fire(&[("alertname", "Slow")]).at(600);
    let [_, test] = shared_files(recording.stop().path(), "--since=1h", &["Slow"]);
    let (_, expected) = test.split_once("expect:").expect("it expects something");
    assert!(expected.contains("Down") && !expected.contains("Slow"), "{test}");
}

#[test]
fn a_generated_test_does_not_end_an_outage_that_history_does_not_end() {
    let config = format!(
        "route: {{receiver: a}}\nreceivers: [{{name: a, webhook_configs: [{{url: '{DOWN}'}}]}}]"
    );
    let mut recording = Recording::begin_with(&config, 900, |config| config);
    recording.at(10).fire(&[("alertname", "A")]).at(900);
    let directory = recording.stop();
    let test = run(directory.path(), directory.path(), &["history", "test"]);
    assert!(test.contains("fails: a") && !test.contains("works:"), "{test}");
    assert!(test.contains("about these alerts: 0 in history, 0 in this test."), "{test}");

    // The test's configuration need not have the receiver that failed.
    let other = directory.path().join("other.yml");
    fs::write(&other, "route: {receiver: b}\nreceivers: [{name: b, log_configs: [{}]}]")
        .expect("a file");
    let other = format!("--config.file={}", other.display());
    let test = run(directory.path(), directory.path(), &["history", "test", &other]);
    assert!(test.contains("receiver: b") && !test.contains("fails:"), "{test}");
}
