//! An alert's pages, `/explain` and what-if give the true reasons and times.

use std::{fs, time::Duration};

use campana_config::join_extensions;
use campana_core::{
    label::Labels,
    time::{Timestamp, rfc3339::utc_millis},
};
use serde_json::json;

use super::{DOWN, RECOVERS, ctl, json_of, recording::Recording};

const A: [(&str, &str); 2] = [("alertname", "Disk"), ("host", "a")];
const B: [(&str, &str); 2] = [("alertname", "Disk"), ("host", "b")];

fn page_of(labels: [(&str, &str); 2]) -> String {
    format!("/alerts/{}", Labels::from_pairs(labels).fingerprint())
}

/// Starts a node whose receiver has two webhooks, of which the second has this URL.
fn begin(url: &str, group_interval: &str) -> Recording {
    let config = format!(
        "route: {{receiver: team, group_by: [alertname], group_wait: 10s, group_interval: {group_interval}}}
receivers: [{{name: team, webhook_configs: [{{url: 'http://h/'}}, {{url: '{url}'}}]}}]"
    );
    Recording::begin_with(&config, 3600, |config| config)
}

/// Returns the time of day of a time in UTC.
fn clock(at: Timestamp) -> String {
    utc_millis(at)[11..16].to_owned()
}

fn between<'a>(text: &'a str, before: &str, after: &str) -> &'a str {
    let found = text.split_once(before).and_then(|(_, rest)| rest.split_once(after));
    let (part, _) = found.unwrap_or_else(|| panic!("no {before:?} ... {after:?} in {text}"));
    part
}

/// Returns the word and the details of each decision about an alert.
fn decisions(recording: &mut Recording, labels: [(&str, &str); 2]) -> Vec<String> {
    let path = format!("/api/v2{}/explain", page_of(labels));
    let explained = json_of(recording.get(&path, "").as_bytes());
    let all = explained["decisions"].as_array().expect("a list").iter();
    all.map(|decision| format!("{} {}", decision["what"], decision["detail"]).replace('"', ""))
        .collect()
}

#[test]
fn an_outage_has_its_period_its_integration_and_all_attempts() {
    // It lasts for many flushes, or for a part of one.
    for group_interval in ["20s", "10m"] {
        let mut recording = begin(RECOVERS, group_interval);
        let start = recording.now();
        let exact = |seconds| {
            utc_millis(start + Duration::from_secs(seconds))[..19].replace('T', " ") + " UTC"
        };
        recording.fire(&A).at(400);
        let metrics = recording.get("/metrics", "");
        let name = "alertmanager_notification_requests_failed_total{integration=\"webhook\"} ";
        let failed: usize = between(&metrics, name, "\n").parse().expect("a number");
        let firing = format!("{}/{}", page_of(A), recording.now().as_micros() / 1000);
        let text = recording.read(&firing);
        let (_, markdown) = text.split_once("### Timeline").expect("it has a timeline");
        let markdown = markdown.replace('\\', "");
        assert_eq!(markdown.matches("failed**").count(), 1, "{markdown}");
        let failure = format!("- {0}: **Delivery to team failed** from {0} until ", exact(10));
        let until = between(&markdown, &failure, ": webhook[1], ");
        assert!((&*exact(140)..=&*exact(260)).contains(&until), "{markdown}");
        assert!(
            markdown.contains(&format!("webhook[1], {failed} attempts")),
            "{failed}: {markdown}"
        );
        assert!(markdown.contains(&format!("after {} attempts", failed + 1)), "{markdown}");
    }
}

#[test]
fn an_alert_is_silenced_until_its_last_silence_ends() {
    // The IDs are random, so the longest silence gets each of them once.
    for longest in 0..3 {
        let mut recording = begin("http://h/", "5m");
        let end = clock(recording.now() + Duration::from_secs(9 * 3600));
        for position in 0..3 {
            let (hours, author) =
                if position == longest { (9, "ann") } else { (1 + position, "bob") };
            recording.silence_for(hours, "host=a", author, "");
        }
        recording.fire(&A).at(60);
        let page = recording.read(&page_of(A));
        let until = between(&page, "Silenced by ann until ", ", and by 2 other silences, so no");
        assert!(until.ends_with(&end), "{page}");
        let list = recording.read("/?state=all");
        assert!(list.contains(&format!("by annuntil {until}")), "{list}");
    }
}

#[test]
fn a_silenced_alert_has_no_part_in_the_failures_of_its_group() {
    let mut recording = begin(DOWN, "1m");
    recording.silence("host=a", "ann", "").fire(&A).fire(&B).at(300);
    assert!(recording.read(&page_of(B)).contains("but webhook[1] is failing for 4m"));
    let page = recording.read(&page_of(A));
    let own = between(&page, "Notifications", "Labels");
    assert!(own.contains("not notified while the alert is suppressed"), "{own}");
    assert!(!own.contains("failing") && !own.contains("webhook["), "{own}");
    let decisions = decisions(&mut recording, A);
    assert!(
        decisions.iter().all(|line| line == "flushed 2 alerts, 1 of them muted"),
        "{decisions:#?}"
    );
    assert!(!decisions.is_empty());
}

const LIMITED: &str = "
route: {receiver: team, group_wait: 10s, group_interval: 1m, repeat_interval: 5m}
receivers: [{name: team, limit: {notifications: 1, per: 1h}, log_configs: [{}]}]";

const POSTPONED: &str = "a repeat is due, but the receiver's limit postpones it";

#[test]
fn a_limit_is_named_if_it_postpones_a_repeat() {
    let mut recording = Recording::begin(LIMITED, 3600);
    recording.fire(&A).at(100);
    let not_due = "skipped nothing changed and repeat_interval has not elapsed";
    assert!(decisions(&mut recording, A)[..2].contains(&not_due.to_owned()));
    recording.at(600);
    let latest = decisions(&mut recording, A);
    assert!(latest[..2].contains(&format!("skipped {POSTPONED}")), "{latest:#?}");
    assert!(recording.read(&page_of(A)).contains(POSTPONED));
}

#[test]
fn a_simulated_timeline_names_the_limit_too() {
    let directory = campana_tests::tempdir();
    let file = directory.path().join("limited.yml");
    fs::write(&file, LIMITED).expect("a file");
    let config = format!("--config.file={}", file.display());
    let output = ctl(directory.path(), &["timeline", &config, "a=b"]);
    assert!(output.out.contains(POSTPONED), "{}{}", output.out, output.err);
}

#[test]
fn an_alert_that_is_posted_with_only_an_end_has_its_real_start() {
    let mut recording = begin("http://h/", "5m");
    let start = recording.at(60).now();
    recording.fire(&A).at(660).fire(&A).at(3600);
    let page = recording.read(&page_of(A));
    let since = between(&page, "firing for 59 minutes, since ", ".");
    assert!(since.ends_with(&clock(start)), "{page}");
}

#[test]
fn what_if_has_the_real_start_of_an_alert_that_is_posted_with_only_an_end() {
    let mut recording = begin("http://h/", "5m");
    let start = recording.at(60).now();
    recording.fire(&A).at(3600);
    let directory = recording.stop();
    let (history, new) = (directory.path(), directory.path().join("new.yml"));
    fs::write(&new, "route: {receiver: nobody}\nreceivers: [{name: nobody}]").expect("a file");
    let flag = format!("--history={}", history.display());
    let out = ctl(history, &["what-if", &new.to_string_lossy(), &flag]).out;
    assert!(out.contains(&format!("{}  {{alertname=", utc_millis(start))), "{out}");
}

#[test]
fn a_manual_escalation_keeps_its_author_when_the_count_starts_again() {
    let main = "route: {receiver: chat, group_wait: 10s, group_interval: 1m}
receivers: [{name: chat, log_configs: [{}]}, {name: phone, log_configs: [{}]}]";
    let extensions = "escalations: [{receiver: chat, steps: [{after: 10m, receiver: phone}]}]";
    let config = join_extensions(main.as_bytes(), "extensions.yml", extensions.as_bytes());
    let mut recording = Recording::begin(&String::from_utf8_lossy(&config), 7200);
    let matchers = json!([{"name": "host", "value": "a", "isRegex": false}]);
    let acknowledgement = json!({"matchers": matchers, "createdBy": "eli", "duration": "10m"});
    let expect = |recording: &mut Recording, reason: &str| {
        let page = recording.read(&page_of(A));
        assert!(
            between(&page, "phonenotified at", "Timeline").ends_with(reason),
            "{reason}: {page}"
        );
    };
    recording.fire(&A).at(60);
    recording.post_json("/api/v2/escalations", &json!({"matchers": matchers, "createdBy": "ann"}));
    expect(recording.at(120), "escalated by ann");
    expect(recording.at(900), "escalated by ann");
    recording.post_json("/api/v2/acknowledgements", &acknowledgement);
    expect(recording.at(960), "escalated by ann");
    expect(recording.at(1800), "escalated by ann");
    // Ten minutes after the acknowledgement has ended, the step is due by itself.
    expect(recording.at(2200), "escalation step after 10m");
    recording.post_json("/api/v2/acknowledgements", &acknowledgement);
    expect(recording.at(2300), "escalation step after 10m");
}
