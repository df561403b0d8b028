//! Pages by hand and single posts in history, the report, replays, bundles and forecasts.

use std::{fs, path::Path, time::Duration};

use campana_config::join_extensions;
use campana_core::{engine::Request, label::Labels};
use campana_model::{on_call::PageDraft, page_label::PAGE_LABEL};
use campana_storage::history::{HistoryFilter, PageChange, detail::Detail};
use serde_json::{Value, json};

use super::{ctl, json_of, recording::Recording};

const HOUR: u64 = 3600;

const CONFIG: &str = "
route:
  {receiver: chat, group_by: [alertname], group_wait: 10s, group_interval: 1m, repeat_interval: 25m,
   routes: [{matchers: [team=db], receiver: db}]}
receivers:
- {name: chat, webhook_configs: [{url: 'http://h/'}]}
- {name: db}
- {name: network, webhook_configs: [{url: 'http://h/'}]}
- {name: phone, webhook_configs: [{url: 'http://h/'}]}
- {name: bob-sms, webhook_configs: [{url: 'http://h/'}]}";

const EXTENSIONS: &str = "
people: [{name: bob, via: {sms: bob-sms}}]
schedules:
- {name: s, location: UTC, fallback: chat, rotations: [{from: 2020-01-01, every: 1w, people: [bob]}]}
receivers: [{name: db, on_call: {schedule: s, via: sms}}]
escalations:
- {receiver: db, steps: [{after: 10m, receiver: phone}]}
- {receiver: chat, matchers: [alertname=Job], steps: [{after: 10m, receiver: phone}], repeat: 20m}";

const A: [(&str, &str); 2] = [("alertname", "Disk"), ("host", "https://a.example/s3cret")];
const B: [(&str, &str); 2] = [("alertname", "Disk"), ("host", "b")];
const JOB: [(&str, &str); 1] = [("alertname", "Job")];

const TEXT: &str = "<b>slow</b>, see https://wiki.example/s3cret";

fn begin(age: u64) -> Recording {
    let config = join_extensions(CONFIG.as_bytes(), "more.yml", EXTENSIONS.as_bytes());
    Recording::begin(str::from_utf8(&config).expect("UTF-8"), age)
}

fn matchers(name: &str, value: &str) -> Value {
    json!([{"name": name, "value": value, "isRegex": false}])
}

impl Recording {
    /// Pages a receiver with a text, and returns the page's ID.
    fn page(&mut self, receiver: &str) -> String {
        let draft = PageDraft::new(receiver.into(), TEXT.into(), "ann".into());
        self.request(Request::CreatePage(Box::new(draft))).newest_page()
    }

    /// Pages a receiver with copies of the alerts `Disk`, and returns the page's ID.
    fn escalate_to(&mut self, receiver: &str) -> String {
        let body = json!({
            "matchers": matchers("alertname", "Disk"),
            "receiver": receiver, "createdBy": "ann", "comment": TEXT,
        });
        self.post_json("/api/v2/escalations", &body).newest_page()
    }

    fn newest_page(&self) -> String {
        let view = self.view();
        let newest = view.hand_pages().iter().max_by_key(|page| page.created_at);
        newest.expect("a page").id.to_string()
    }

    /// Acknowledges a page for 20 minutes.
    fn answer(&mut self, id: &str) -> &mut Self {
        let body =
            json!({"matchers": matchers(PAGE_LABEL, id), "createdBy": "bob", "duration": "20m"});
        self.post_json("/api/v2/acknowledgements", &body)
    }

    /// Returns the reason of each notification that an alert's forecast has if nothing changes.
    fn forecast(&mut self, labels: &Labels) -> Vec<String> {
        let path = format!("/api/v2/alerts/{}/explain", labels.fingerprint());
        let explained = json_of(self.get(&path, "").as_bytes());
        let all = explained["forecast"]["ifNothingChanges"].as_array().expect("a list").iter();
        all.map(|sent| sent["reason"].as_str().expect("a string").to_owned()).collect()
    }
}

fn text_labels(id: &str) -> Labels {
    Labels::from_pairs([("alertname", "Page"), ("severity", "critical"), (PAGE_LABEL, id)])
}

/// Runs a command on the history in a directory or bundle, and returns its output.
#[track_caller]
fn run(source: &Path, words: &[&str]) -> String {
    let (home, flag) = (campana_tests::tempdir(), format!("--history={}", source.display()));
    let output = ctl(home.path(), &[words, &[&flag]].concat());
    assert_eq!(output.code, 0, "{words:?}: {}{}", output.out, output.err);
    output.out
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part:?} in {text}");
    }
}

#[test]
fn history_says_who_paged_whom_and_how_each_page_ended() {
    let mut recording = begin(26 * HOUR);
    let unanswered = recording.at(60).page("network");
    let answered = recording.at(120).page("db");
    let resolved = recording.at(180).answer(&answered).page("phone");
    recording.at(240).request(Request::ResolvePage(resolved.as_str().into())).fire(&A).fire(&B);
    let copies = recording.at(300).escalate_to("network");
    let original = format!("/alerts/{}", Labels::from_pairs(B).fingerprint());
    let own = format!("/alerts/{}", text_labels(&unanswered).fingerprint());
    let escalated = "Escalated to network by ann: “&lt;b&gt;slow";
    assert_has(&recording.at(360).read(&original), &[escalated]);
    assert_has(&recording.read(&own), &["ann paged network: “&lt;b&gt;slow"]);
    let firing = |path: &str, recording: &Recording| {
        format!("{path}/{}", recording.now().as_micros() / 1000)
    };
    let (original, own) = (firing(&original, &recording), firing(&own, &recording));
    recording.at(400).resolve(&A).at(600).resolve(&B).at(25 * HOUR);

    assert_has(&recording.read(&original), &[escalated]);
    let nobody = "ended: nobody answered within 24 hours";
    assert_has(&recording.read(&own), &["ann paged network", nobody]);
    let lanes = ["ann paged network at", "escalated to network by ann at", "nobody answered"];
    assert_has(&recording.read("/history?range=week"), &lanes);
    let mut events = |query: &str| {
        let response = recording.get(&format!("/api/v2/history?since=2d&{query}"), "");
        json_of(response.as_bytes())["events"].as_array().expect("a list").clone()
    };
    let changes = events("kind=page-change");
    let fields = |event: &Value| json!([event["id"], event["reason"], event["open"]]);
    let expected = json!([
        [resolved, "resolved", false],
        [copies, "original-resolved", true],
        [copies, "original-resolved", false],
        [answered, "timeout", false],
        [unanswered, "unanswered", false],
    ]);
    assert_eq!(Value::from_iter(changes.iter().map(fields)), expected);
    assert_eq!(events("kind=page").len(), 4);
    assert_eq!(events("kind=page&receiver=network").len(), 2);

    let directory = recording.stop();
    let shown = run(directory.path(), &["history", "--since=2d"]);
    assert_has(
        &shown,
        &[
            &format!("created: to network by ann: {TEXT} (page {unanswered})"),
            &format!("{nobody} (page {unanswered} to network, created by ann)"),
            "ended: its acknowledgement ran out",
        ],
    );
    let exported = run(directory.path(), &["history", "export", "host=b", "--since=2d"]);
    let mut exported = exported.lines().map(|line| json_of(line.as_bytes()));
    let page = exported.find(|event| event["kind"] == "page").expect("it has the page");
    let fields = json!([page["id"], page["receiver"], page["createdBy"], page["summary"]]);
    assert_eq!(fields, json!([copies, "network", "ann", TEXT]));
    assert_eq!(page["originals"][0]["labels"], json!({"alertname": "Disk", "host": "b"}));
}

#[test]
fn the_renewal_of_a_page_is_no_event_and_a_file_begins_without_its_texts() {
    let mut recording = begin(100 * HOUR);
    let id = recording.at(60).page("network");
    for day in 0..4 {
        let body =
            json!({"matchers": matchers(PAGE_LABEL, &id), "createdBy": "bob", "duration": "24h"});
        recording.at(120 + day * 23 * HOUR).post_json("/api/v2/acknowledgements", &body);
    }
    let page = recording.at(80 * HOUR).view().hand_pages().get(&id).expect("it is stored").clone();
    let mut records = recording.view().records.snapshot().encode().collect::<Vec<_>>();
    records.retain(|(key, _)| *key.receiver == *id);
    let [(_, record)] = &records[..] else { panic!("{records:?}") };
    assert!(page.is_open() && record.timestamp > page.created_at + Duration::from_secs(HOUR));

    let history = recording.history();
    let (mut changes, mut states) = (Vec::new(), String::new());
    for (_, detail) in history.details() {
        match detail {
            Detail::Page(update) => changes.push(update.change),
            Detail::State(state) => states += &format!("{:?}", state.nflog),
            _ => {}
        }
    }
    assert_eq!(changes, [PageChange::Created]);
    assert!(states.contains("campana/page-by-hand") && !states.contains("slow"), "{states}");
    assert_eq!(history.page_events(&HistoryFilter::default()).len(), 1);
}

#[test]
fn the_report_counts_a_page_once_for_whom_it_woke_and_not_for_a_rule_or_route() {
    let mut recording = begin(HOUR);
    let id = recording.at(60).fire(&A).fire(&B).at(120).escalate_to("db");
    recording.at(180).answer(&id).resolve(&A).resolve(&B).at(900);
    let directory = recording.stop();
    let report = json_of(run(directory.path(), &["report", "--since=2h", "-ojson"]).as_bytes());
    let rows = report["alerts"].as_array().unwrap_or_else(|| panic!("{report}")).iter();
    let fields = ["receiver", "alertname", "notifications", "fired", "shortLived"];
    let rows = Value::from_iter(rows.map(|row| json!(fields.map(|name| &row[name]))));
    assert_eq!(rows, json!([["chat", "Disk", 2, 2, 2], ["bob-sms", "Page", 2, 1, 0]]));
    let person = &report["people"][0];
    assert_eq!(json!([person["pages"], person["acknowledged"]]), json!([1, 1]), "{report}");
    assert_eq!(report["unusedRoutes"].as_array().map(Vec::len), Some(1), "{report}");
}

/// Records a page with a text that reaches its step, and one with copies. Both are answered. Also
/// returns the flag for a period that begins while they are open.
fn two_pages() -> (tempfile::TempDir, String) {
    let mut recording = begin(2 * HOUR);
    let text = recording.at(60).fire(&A).fire(&B).at(100).page("db");
    let copies = recording.at(200).escalate_to("network");
    let since = recording.at(300).since_now();
    recording.at(400).answer(&copies).at(800).answer(&text);
    recording.at(3000).resolve(&A).resolve(&B).at(HOUR);
    (recording.stop(), since)
}

#[test]
fn a_replay_and_a_bundle_repeat_pages_without_their_urls() {
    let (directory, since) = two_pages();
    let bundle = directory.path().join("bundle");
    for since in ["--since=3h", &since] {
        assert_has(&run(directory.path(), &["replay", since]), &["identical in the replay"]);
        run(directory.path(), &["bundle", bundle.to_str().expect("UTF-8"), since]);
        let bytes = fs::read(&bundle).expect("it was written");
        assert!(!String::from_utf8_lossy(&bytes).contains("s3cret"), "{since}");
        run(&bundle, &["replay", "--since=3h"]);
        let shown = run(&bundle, &["history", "Disk", "--since=3h"]);
        assert_has(&shown, &["to network for Disk", "https://a.example/<secret-"]);
    }
}

#[test]
fn what_if_finds_a_page_whose_receiver_is_gone() {
    let (directory, _) = two_pages();
    let file = directory.path().join("new.yml");
    let what_if = |config: &str, flags: &[&str]| {
        fs::write(&file, config).expect("the directory is ours");
        let words = ["what-if", file.to_str().expect("UTF-8"), "--since=3h"];
        run(directory.path(), &[&words[..], flags].concat())
    };
    what_if(CONFIG, &["--fail-if=dropped,more>0%", "--allow-partial-history"]);
    let renamed = what_if(&CONFIG.replace("network", "net"), &[]);
    assert_has(&renamed, &["it is a page by hand that goes to chat"]);
}

#[test]
fn what_if_finds_no_change_in_the_same_file_while_single_posts_fire() {
    let mut recording = begin(HOUR);
    recording.at(HOUR - 60).post_once(&JOB).post_once(&B).at(HOUR);
    let directory = recording.stop();
    let file = directory.path().join("same.yml");
    fs::write(&file, CONFIG).expect("the directory is ours");
    let report = run(directory.path(), &["what-if", file.to_str().expect("UTF-8"), "--since=3h"]);
    assert_has(&report, &["no notification would be added or rescheduled"]);
}

#[test]
fn a_generated_test_repeats_the_requests_for_pages() {
    let (directory, _) = two_pages();
    for flags in [&[][..], &["--anonymise"]] {
        let test = run(directory.path(), &[&["history", "test", "--since=3h"], flags].concat());
        assert_has(&test, &["summary: page 1", "escalate:", "receiver: bob-sms"]);
        assert_eq!(test.matches("escalate:").count(), 1, "{test}");
        for absent in ["campana_page:", "slow", "ann\n", "Not covered", "can explain a difference"]
        {
            assert!(!test.contains(absent), "{absent:?} in {test}");
        }
        assert_eq!(test.contains("a.example"), flags.is_empty(), "{test}");
        fs::write(directory.path().join("test.yml"), test).expect("the directory is ours");
        ctl(directory.path(), &["test", "test.yml"]).success();
    }
}

#[test]
fn a_replay_repeats_a_single_post_that_is_posted_again() {
    // It is posted again during its hold, while it lingers, or not at all.
    for again in [Some(450), Some(1500), None] {
        let mut recording = begin(3 * HOUR);
        recording.at(60).post_once(&JOB);
        if let Some(second) = again {
            recording.at(second).post_once(&JOB);
        }
        let since = recording.at(2400).since_now();
        recording.at(2 * HOUR);
        let directory = recording.stop();
        run(directory.path(), &["replay", "--since=4h"]);
        let bundle = directory.path().join("bundle");
        run(directory.path(), &["bundle", bundle.to_str().expect("UTF-8"), &since]);
        run(&bundle, &["replay", "--since=4h"]);
        let report = json_of(run(directory.path(), &["report", "--since=4h", "-ojson"]).as_bytes());
        let (row, firings) = (&report["alerts"][0], if again == Some(1500) { 2 } else { 1 });
        assert_eq!(json!([row["fired"], row["shortLived"]]), json!([firings, 0]), "{report}");
    }
}

#[test]
fn a_replay_does_not_take_a_renewed_alert_for_a_single_post() {
    let mut recording = begin(27 * HOUR);
    let mut since = String::new();
    // The second file begins after a day, with the alert firing.
    for second in (23 * HOUR..26 * HOUR).step_by(120) {
        recording.at(second).post_once(&JOB);
        if second == 24 * HOUR + 1800 {
            since = recording.since_now();
        }
    }
    run(recording.stop().path(), &["replay", &since]);
}

#[test]
fn a_forecast_ends_with_the_answer_to_a_page_and_with_the_last_step_of_a_single_post() {
    let mut recording = begin(2 * HOUR);
    let id = recording.at(60).post_once(&JOB).page("db");
    assert!(recording.at(120).forecast(&text_labels(&id)).contains(&"escalation step".into()));
    assert_eq!(recording.answer(&id).at(180).forecast(&text_labels(&id)), ["all alerts resolved"]);
    assert_eq!(recording.at(900).forecast(&Labels::from_pairs(JOB)), [""; 0]);
}
