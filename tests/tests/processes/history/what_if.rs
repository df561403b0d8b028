//! What-if names every loss, and passes no check that it could not make.

use std::{
    fs,
    path::Path,
    thread,
    time::{Duration, Instant},
};

use campana_config::{join_extensions, settings::Settings};
use campana_core::{
    engine::load_config,
    simulation::what_if::{Candidate, Job, Period},
    time::{Timestamp, rfc3339::utc_millis},
};
use campana_tests::drivers::Launcher;
use serde_json::{Value, json};

use super::{ANSWERS, Output, ctl, json_of, recording::Recording};

campana_tests::on_both! {
    a_job_that_exceeds_its_budget_fails: "needs much CPU time",
}

const CONFIG: &str = "
route:
  receiver: chat
  group_by: [alertname]
  routes: [{matchers: [severity=page], receiver: pager, continue: true}, {receiver: chat}]
receivers:
  - {name: chat, log_configs: [{}]}
  - {name: pager, webhook_configs: [{url: 'http://h/a'}, {url: 'http://h/b'}]}
";

const PAGE: [(&str, &str); 2] = [("alertname", "A"), ("severity", "page")];

/// Records an hour with one page that lasts for ten minutes.
fn one_page() -> Recording {
    let mut recording = Recording::begin(CONFIG, 3600);
    recording.at(60).fire(&PAGE).at(660).resolve(&PAGE).at(3600);
    recording
}

/// Compares a recording with [`CONFIG`] after one replacement.
fn what_if(directory: &Path, [from, to]: [&str; 2], args: &[&str]) -> Output {
    assert!(CONFIG.contains(from));
    let new = directory.join("new.yml");
    fs::write(&new, CONFIG.replacen(from, to, 1)).expect("a file");
    let history = format!("--history={}", directory.display());
    ctl(directory, &[&["what-if", &*new.to_string_lossy(), &history], args].concat())
}

#[test]
fn a_message_template_that_always_fails_is_noted() {
    let directory = one_page().stop();
    for (text, is_noted) in [("{{ .Status }}", false), ("{{ nope . }}", true)] {
        let slack =
            format!("slack_configs: [{{api_url: 'http://h/', text: '{text}'}}], log_configs");
        let Output { code, out, err } = what_if(directory.path(), ["log_configs", &slack], &[]);
        assert_eq!((code, out.contains("always fail")), (0, is_noted), "{out}{err}");
        assert!(!out.contains("differ from history"), "{out}");
    }
}

#[test]
fn after_a_trial_the_first_line_says_what_would_be_sent() {
    let trial = "route: {receiver: log}\nreceivers: [{name: log, log_configs: [{}]}]";
    let record = |config: &str| {
        let mut recording = Recording::begin(config, 3600);
        recording.at(60).fire(&PAGE).at(3600);
        recording.stop()
    };
    let directory = record(trial);
    let Output { code, out, err } = what_if(directory.path(), ["", ""], &["--fail-if=dropped"]);
    let sent = "The new configuration would send 3 notifications (pager 2, chat 1) for 1 alert.";
    assert_eq!((code, out.lines().next()), (1, Some(sent)), "{out}{err}");
    let Output { out, .. } = what_if(directory.path(), ["", ""], &["-ojson"]);
    assert_eq!(json_of(out.as_bytes())["summary"], "1 alert: log WOULD LOSE 1.");
    assert!(!out.contains("only logs"), "{out}");
    let mixed = record(&trial.replace("[{}]", "[{}], webhook_configs: [{url: 'http://h/'}]"));
    let Output { out, .. } = what_if(mixed.path(), ["", ""], &[]);
    assert!(out.starts_with("1 alert: log WOULD LOSE 1."), "{out}");
}

#[test]
fn the_first_line_names_the_worst_change() {
    let directory = one_page().stop();
    let wait = "group_by: [alertname]";
    for (change, dropped, first) in [
        (["=page", "=pgae"], true, "pager WOULD LOSE 1."),
        ([", {url: 'http://h/b'}", ""], true, "pager webhook[1] WOULD LOSE 1."),
        (["h/a", "h/{{ template \"gone\" . }}"], true, "pager webhook[0] WOULD LOSE 1."),
        ([wait, "group_wait: 1h"], true, "chat WOULD LOSE 1, pager 1, and 1 OF THEM WOULD"),
        ([wait, "group_wait: 90s"], false, "but notifications for 1 would be sent up to 1m later."),
        (["[{}]", "[{send_resolved: false}]"], false, "chat would get fewer notifications"),
        (["[{}]", "[{}, {}]"], false, "and chat log[1] would gain 1."),
        ([wait, "repeat_interval: 1m"], false, "pager would get more notifications"),
        ([wait, "group_interval: 4h"], false, "would be sent up to 3h50m later."),
        ([wait, "group_wait: 0s"], false, "earlier."),
        ([wait, wait], false, "and no notification would be added or rescheduled."),
    ] {
        let args = ["--fail-if=dropped", "--since=100m"];
        let Output { code, out, err } = what_if(directory.path(), change, &args);
        assert!(out.lines().next().is_some_and(|it| it.contains(first)), "{change:?}\n{out}{err}");
        assert_eq!(code, i32::from(dropped), "{change:?}\n{out}{err}");
    }
    let args = ["--fail-if=lost", "--since=100m", "-o", "json"];
    let Output { code, out, err } = what_if(directory.path(), ["=page", "=pgae"], &args);
    assert_eq!(code, 0, "the chat still gets it: {err}");
    assert_eq!(json_of(out.as_bytes())["losses"], json!([{"name": "pager", "alerts": 1}]));
}

#[test]
fn changed_settings_are_listed_by_path() {
    let directory = one_page().stop();
    for (change, note) in [
        (["route:", "global: {resolve_timeout: 1s}\nroute:"], "EVALUATED: global.resolve_timeout"),
        (["/b'", "/b', timeout: 1s"], "EVALUATED: receivers[pager].webhook_configs[1].timeout"),
        (["routes: [", "routes: [{matchers: [a=b]}, "], "recorded alerts: route.routes[0]"),
        (["h/b", "h/c"], ", receivers[pager].webhook_configs[1].url"),
    ] {
        let out =
            what_if(directory.path(), change, &["--fail-if=dropped", "--since=100m"]).success();
        assert!(out.lines().any(|line| line.trim_end().ends_with(note)), "{note}: {out}");
    }
    let out = what_if(directory.path(), ["", ""], &[]).success();
    assert!(!out.contains("changed settings") && !out.contains("secrets"), "{out}");
    fs::write(directory.path().join("more.yml"), "access: {anonymous: [read]}").expect("a file");
    let args = ["--config.extensions-file=more.yml", "--fail-if=dropped"];
    let Output { code, err, .. } = what_if(directory.path(), ["", ""], &args);
    assert!(code == 1 && err.contains("refuse all alerts"), "{err}");
}

#[test]
fn a_loss_names_the_inhibit_rule_that_may_cause_it() {
    let mut recording = Recording::begin(CONFIG, 3600);
    recording.fire(&[("alertname", "Down")]).at(60).fire(&PAGE).at(3600);
    let rules = "inhibit_rules:
  - {source_matchers: [alertname=Down], target_matchers: [alertname=Other]}
  - {source_matchers: [alertname=Down], target_matchers: [severity=page]}
receivers:";
    let Output { out, .. } = what_if(recording.stop().path(), ["receivers:", rules], &[]);
    assert!(out.contains("inhibited by {alertname=\"Down\"} (inhibit_rules[1])"), "{out}");
}

#[test]
fn a_removed_person_loses_pages_only_until_their_rotation_ends() {
    const MAIN: &str = "route: {receiver: duty}\nreceivers: [{name: duty}]";
    const FAY: &str = "- {name: fay, addresses: {push: fay}}\n";
    const ROTATION: &str = "  - {from: 2020-01-06, every: 1d, people: [fay]}\n";
    const DUTY: &str = "on_call: {schedule: web, via: push}";
    let now = Recording::begin(CONFIG, 0).now();
    let hour = Duration::from_secs(3600);
    let (ended, running) = (now - hour, now + hour);
    let successor = |handoff| {
        format!("  - {{from: '{}', every: 1d, people: [gus]}}\n", &utc_millis(handoff)[..16])
    };
    let current = successor(ended);
    for (handoff, removed, losers) in [
        (ended, &[FAY][..], &[][..]),
        (ended, &[FAY, ROTATION], &[]),
        (ended, &[FAY, DUTY], &["all"]),
        (ended, &[FAY, ROTATION, &current], &["fay/push"]),
        (running, &[FAY], &["fay/push"]),
        (running, &[FAY, ROTATION], &["fay/push"]),
    ] {
        let extensions = format!(
            "channels: [{{name: push, ntfy_configs: [{{api_url: 'http://h/'}}]}}]
people:
{FAY}- {{name: gus, addresses: {{push: gus}}}}
schedules:
- name: web
  location: UTC
  fallback: all
  rotations:
{ROTATION}{}  - {{from: 2199-01-06, every: 1d, people: [gus]}}
receivers:
- {{name: all, webhook_configs: [{{url: 'http://h/'}}]}}
- {{name: duty, {DUTY}}}",
            successor(handoff)
        );
        let config = join_extensions(MAIN.as_bytes(), "more.yml", extensions.as_bytes());
        let mut recording = Recording::begin(&String::from_utf8(config).expect("UTF-8"), 3 * 3600);
        recording.at(60).fire(&PAGE).at(660).resolve(&PAGE).at(3 * 3600);
        let directory = recording.stop();
        let new = removed.iter().fold(extensions, |text, part| text.replace(part, ""));
        fs::write(directory.path().join("new.yml"), MAIN).expect("a file");
        fs::write(directory.path().join("more.yml"), new).expect("a file");
        let files = ["what-if", "new.yml", "--config.extensions-file=more.yml", "--history=."];
        let args = [&files[..], &["--since=4h", "--fail-if=dropped", "-ojson"]].concat();
        let Output { code, out, err } = ctl(directory.path(), &args);
        let losses = losers.iter().map(|name| json!({"name": name, "alerts": 1}));
        assert_eq!(json_of(out.as_bytes())["losses"], Value::from_iter(losses), "{out}{err}");
        assert_eq!(code, i32::from(!losers.is_empty()), "{out}{err}");
        assert_eq!(out.contains("rotations have ended: fay"), losers != ["fay/push"], "{out}");
    }
}

#[test]
fn the_wait_of_a_call_for_its_phone_is_no_outage() {
    let call = json!({"api_url": ANSWERS, "account_sid": "AC1", "auth_token": "test-token",
        "from": "+15555550100", "to": ["+15555550101"], "mode": "call"});
    let limit = json!({"notifications": 5, "per": "15m"});
    let receivers = json!([{"name": "phone", "limit": limit, "twilio_configs": [call]}]);
    let config = json!({"route": {"receiver": "phone"}, "receivers": receivers}).to_string();
    let mut recording = Recording::begin_with(&config, 600, |config| config);
    recording.at(60).fire(&PAGE).at(600);
    let directory = recording.stop();
    fs::write(directory.path().join("new.yml"), config).expect("a file");
    let run = |args: &[&str]| ctl(directory.path(), &[args, &["--history=."]].concat()).success();
    let out = run(&["what-if", "new.yml"]);
    assert!(out.lines().any(|line| line.split_whitespace().take(3).eq(["phone", "1", "1"])));
    assert!(!out.contains("outage"), "{out}");
    let test = run(&["history", "test", "A"]);
    assert!(test.contains("phone") && !test.contains("fails:"), "{test}");
}

/// A server checks the budget and the time limit between two steps.
#[test]
fn a_step_is_short_even_with_a_mistyped_interval() {
    let mut recording = Recording::begin(CONFIG, 600);
    for number in 0..500 {
        recording.fire(&[("alertname", "A"), ("number", &number.to_string())]);
    }
    recording.at(10);
    let route = json!({
        "receiver": "a", "group_wait": "0s", "group_interval": "1ms", "repeat_interval": "1ms",
    });
    let receivers = json!([{"name": "a", "log_configs": vec![json!({}); 4]}]);
    let config = json!({"route": route, "receivers": receivers}).to_string();
    let config = load_config(config.as_bytes(), &Settings::default()).expect("valid");
    let period = Period { since: Timestamp::EPOCH, until: Timestamp::MAX };
    let candidate = Candidate { config, lacks_templates: false };
    let mut job = Job::new(&recording.history(), candidate, period).expect("there is history");
    // The first half is the run with the recorded configuration.
    for _ in 0..10 {
        if job.progress() <= 0.5 {
            assert!(job.step().expect("a valid configuration").is_none());
        }
    }
    // There is a flush of 2,000 alerts every 2 ms.
    let millis = (job.progress() - 0.5) * 2.0 * 10_000.0;
    assert!((2.0..100.0).contains(&millis), "one step replayed {millis} ms");
}

#[test]
fn both_runs_continue_until_pending_notifications_are_sent() {
    let mut recording = Recording::begin(CONFIG, 3600);
    recording.at(3599).fire(&PAGE);
    let directory = recording.stop();
    let Output { out, .. } = what_if(directory.path(), ["=page", "=pgae"], &[]);
    assert!(out.starts_with("1 alert: pager WOULD LOSE 1."), "{out}");
    let Output { out, .. } =
        what_if(directory.path(), ["group_by: [alertname]", "group_wait: 9h"], &[]);
    assert!(out.contains("up to 8h59m30s later"), "{out}");
    assert!(out.lines().any(|it| it.split_whitespace().take(3).eq(["all", "3", "3"])), "{out}");
}

#[test]
fn an_alert_that_was_delivered_before_the_period_can_be_lost() {
    let mut recording = Recording::begin(CONFIG, 26 * 3600);
    // The second alert comes after a day, and so begins a new file.
    recording.at(23 * 3600).fire(&PAGE).at(24 * 3600 + 60).fire(&[("alertname", "B")]);
    recording.at(26 * 3600);
    let Output { out, .. } = what_if(recording.stop().path(), ["=page", "=pgae"], &["--since=1h"]);
    assert!(out.starts_with("2 alerts: pager WOULD LOSE 1."), "{out}");
}

#[test]
fn a_route_without_alerts_is_named_as_untested() {
    let mut recording = Recording::begin(CONFIG, 3600);
    recording.fire(&[("alertname", "B")]).at(3600);
    let Output { out, .. } = what_if(recording.stop().path(), ["=page", "=pgae"], &[]);
    assert!(out.contains("are not tested: {}/{severity=\"pgae\"} to pager\n"), "{out}");
    let Output { out, .. } = what_if(one_page().stop().path(), ["", ""], &[]);
    assert!(!out.contains("not tested"), "{out}");
}

#[test]
fn commands_say_what_they_could_not_check() {
    let mut recording = Recording::begin(CONFIG, 3600);
    // The notifications follow after 30 s, just before the last record.
    recording.at(3560).fire(&PAGE).at(3592);
    let directory = recording.stop();
    let (home, history) = (directory.path(), format!("--history={}", directory.path().display()));
    let Output { code, err, .. } = ctl(home, &["replay", &history]);
    assert!(code == 1 && err.contains("nothing was compared"), "{err}");
    assert!(err.contains("in the first and last 5s were not compared: 3"), "{err}");
    let Output { out, .. } = ctl(home, &["history", "--receiver=pagr", &history]);
    assert!(out.ends_with("receivers with notifications: chat, pager\n"), "{out}");

    let config = home.join("empty.yml");
    fs::write(&config, "route: {receiver: a}\nreceivers: [{name: a}]").expect("a file");
    let config = format!("--config.file={}", config.display());
    let Output { code, err, .. } = ctl(home, &["receiver", "test", "--all", &config]);
    assert!(code == 1 && err.contains("nothing was tested"), "{err}");
}

#[test]
fn a_check_fails_if_it_could_not_check() {
    let same = ["", ""];
    let check = |directory: &Path, change, args: &[&str], failure: &str| {
        let Output { code, out, err } =
            what_if(directory, change, &[&["--fail-if=lost"], args].concat());
        assert_eq!(code, i32::from(!failure.is_empty()), "{args:?}\n{out}{err}");
        assert!(err.contains(failure), "{args:?}\n{err}");
        out
    };
    let directory = one_page().stop();
    let directory = directory.path();
    check(directory, same, &["--since=100m"], "");
    check(directory, same, &["--since=3h"], "less than half of --since");
    let out = check(directory, same, &[], "less than half of --since");
    assert!(out.contains("history covers 1h of the 1w asked for"), "{out}");
    check(directory, same, &["--since=3h", "--allow-partial-history"], "");
    let out = check(directory, same, &["--since=10m", "--allow-partial-history"], "no alert");
    assert!(out.contains("NOTHING WAS COMPARED"), "{out}");
    let elsewhere = ["h/b'}]}", "h/{{ template \"path\" . }}'}]}\ntemplates: ['*.tmpl']"];
    check(
        directory,
        elsewhere,
        &["--since=100m"],
        "template files for pager webhook[1] are missing",
    );
    fs::write(directory.join("a.tmpl"), "{{ define \"path\" }}x{{ end }}").expect("a file");
    check(directory, elsewhere, &["--since=100m"], "");

    let mut recording = Recording::begin(CONFIG, 3600);
    recording.fire(&PAGE).at(600).restart(2400).at(3600);
    let out = check(recording.stop().path(), same, &["--since=1h"], "less than half");
    assert!(out.contains("with 1 gap"), "{out}");
}

fn a_job_that_exceeds_its_budget_fails(executable: &Path) {
    let mut recording = Recording::begin(CONFIG, 600);
    // History stores this value once, but a replay that groups by it writes it for each group. A
    // few hundred notifications then exceed the budget, which otherwise takes a million alerts.
    let long = "x".repeat(6000);
    for number in 0..500 {
        recording.fire(&[("alertname", "A"), ("long", &long), ("number", &number.to_string())]);
    }
    recording.fire(&[("alertname", "B")]).at(590);
    let directory = recording.stop();
    let server = Launcher::new(executable, &directory)
        .config("route: {receiver: a}\nreceivers: [{name: a}]")
        .flags(["--storage.path=."])
        .start();
    let failure = |route: Value, integrations: usize| {
        let receivers = json!([{"name": "a", "log_configs": vec![json!({}); integrations]}]);
        let config = json!({"route": route, "receivers": receivers}).to_string();
        let body = json!({"config": config}).to_string();
        let response = server.request("POST", "/api/v2/what-if", body.as_bytes());
        let mut state = json_of(&response.expect("a response").body);
        let until = Instant::now() + Duration::from_secs(300);
        while state["state"] == "running" && Instant::now() < until {
            thread::sleep(Duration::from_millis(100));
            let path = format!("/api/v2/what-if/{}", state["id"].as_str().expect("an id"));
            state = json_of(&server.request("GET", &path, b"").expect("a response").body);
        }
        state.to_string()
    };
    let routes = vec![json!({"continue": true}); 300];
    let error = failure(json!({"receiver": "a", "group_by": ["..."], "routes": routes}), 1);
    assert!(error.contains("replay's groups would exceed the budget"), "{error}");
    let error = failure(json!({"receiver": "a", "group_by": ["..."]}), 1);
    assert!(error.contains("replay's notifications exceed the budget"), "{error}");
    // 350 such groups stay just within the budget, so a mistyped interval soon exceeds it.
    let with_interval = |interval: &str| {
        let routes = json!([
            {"matchers": ["number=~[0-2]?[0-9]?[0-9]|3[0-4][0-9]"], "group_by": ["..."]},
            {"matchers": ["alertname=B"], "group_interval": interval, "repeat_interval": interval},
        ]);
        failure(json!({"receiver": "a", "routes": routes}), 1)
    };
    let (state, error) = (with_interval("1h"), with_interval("1ms"));
    assert!(state.contains("\"state\":\"done\""), "{state}");
    assert!(error.contains("replay's notifications exceed the budget"), "{error}");
}

#[test]
fn an_inhibited_alert_is_listed_with_its_source() {
    let alert = |name, node| [("alertname", name), ("node", node)];
    let mut recording = Recording::begin(CONFIG, 3600);
    recording.at(60).fire(&alert("Down", "a")).fire(&alert("Down", "b"));
    recording.at(300).resolve(&alert("Down", "b"));
    recording.at(600).fire(&alert("Slow", "a")).fire(&alert("Slow", "b"));
    // The longer `group_wait` loses this one, whose source has resolved.
    recording.at(660).resolve(&alert("Slow", "b")).at(3600);
    let new = "inhibit_rules:
- {source_matchers: [alertname=Down], target_matchers: [alertname=Slow], equal: [node]}
route:
  group_wait: 2m";
    let Output { code, out, err } =
        what_if(recording.stop().path(), ["route:", new], &["--fail-if=lost"]);
    assert_eq!(code, 1, "{out}{err}");
    for part in [
        "Note: inhibition rules mute 1 of the 2 that would reach nobody",
        "it is inhibited by {alertname=\"Down\", node=\"a\"} (inhibit_rules[0])",
        "it is muted (inhibit_rules[0] targets it), or resolves before",
    ] {
        assert_eq!(out.matches(part).count(), 1, "{part}: {out}");
    }
}
