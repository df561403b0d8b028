//! Compares campana's results with recorded results of Alertmanager, and tabulates how many agree.
//!
//! Each line of `tests/golden/*.jsonl` has a request and Alertmanager's response. campana's
//! response must be equal, or the difference must be listed with its reason in [`ACCEPTED`]. Error
//! messages are not compared, because campana's are more detailed. With `UPDATE_GOLDEN=1` the table
//! is written to `docs/development/CONFORMANCE.md`.
#![allow(clippy::disallowed_methods, reason = "tests read and write golden files")]

use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    fmt::Write as _,
    fs,
    path::{Path, PathBuf},
};

use campana_tests::probe;
use serde_json::{Map, Value as Json, json};

/// An intended difference.
struct Accepted {
    /// The op.
    op: &'static str,
    /// A suffix of the JSON path of the difference, such as `.error`.
    place: &'static str,
    /// A substring of the request's JSON.
    question: &'static str,
    /// A substring of the JSON of the recorded value or of campana's.
    value: &'static str,
    /// The reason why campana's result is correct.
    reason: &'static str,
}

/// All intended differences. The first match applies.
const ACCEPTED: &[Accepted] = &[
    Accepted { op: "retry", place: "", question: r#""sns""#, value: "retry", reason: SNS },
    Accepted {
        op: "retry",
        place: "",
        question: r#""rocketchat""#,
        value: "retry",
        reason: SERVICES,
    },
    Accepted {
        op: "retry",
        place: "",
        question: r#""status":"429""#,
        value: "retry",
        reason: RATE_LIMIT,
    },
    Accepted { op: "notify", place: ".url", question: "", value: "wait=true", reason: SERVICES },
    Accepted { op: "notify", place: ".url", question: "", value: "&tags=", reason: SERVICES },
    Accepted { op: "notify", place: ".store", question: "", value: "rings", reason: SERVICES },
    Accepted {
        op: "notify",
        place: ".Accept-Encoding",
        question: "sns",
        value: "gzip",
        reason: GZIP,
    },
    Accepted { op: "notify", place: ".retry", question: ":503", value: "", reason: SERVICES },
    Accepted { op: "config", place: "", question: r#"\n%YAML 1.2"#, value: "", reason: YAML },
    Accepted { op: "config", place: "", question: "\u{2028} x", value: "", reason: YAML },
    Accepted { op: "config", place: "", question: "\u{feff}\u{feff}", value: "", reason: YAML },
    Accepted {
        op: "template",
        place: ".output",
        question: "",
        value: ":9093 false}",
        reason: DATA,
    },
    Accepted { op: "config", place: "", question: "name: ?a}", value: "", reason: YAML },
    Accepted { op: "config", place: "", question: "match_re: {a: ''}", value: "", reason: DUMP },
    Accepted { op: "config", place: ".yaml", question: "http://", value: "xxxxx@", reason: URL },
    Accepted { op: "config", place: ".yaml", question: "?", value: "?xxxxx", reason: URL },
    Accepted { op: "config", place: ".yaml", question: "#", value: "#xxxxx", reason: URL },
];

/// The reason for differences in SNS retries.
const SNS: &str = "SNS: a non-XML response is classified by its status alone, and 429 is retried; \
     Alertmanager retries a non-XML 403 and does not retry 429";

/// The reason for a missing header in SNS requests.
const GZIP: &str = "SNS requests do not offer gzip, because responses are not decompressed";

/// The reason for differences after status 429.
const RATE_LIMIT: &str = "Every integration retries after status 429; in Alertmanager some do not";

/// The reason for differences that follow a service's documentation.
const SERVICES: &str = "As the services document, Discord requests use `wait=true`, Pushover emergency messages \
     carry a cancellation tag, a 503 from WeChat's token endpoint is retried, and Rocket.Chat \
     is retried after 429";

/// The reason for differences in printed template data.
const DATA: &str =
    "Printing the whole template data omits Alertmanager's private field `routeLabelsRendered`";

/// The errors of Alertmanager for files that campana still loads, and the reason.
const LOADS_DESPITE: [(&str, &str); 4] = [
    ("is not a valid month: out of range", RELEASED),
    ("output requires a name", RELEASED),
    ("is before start month", UNRELEASED),
    (r#"invalid template syntax: template: :1: function "toUpper""#, UNRELEASED),
];
const UNRELEASED: &str = "Month ranges that wrap, and Alertmanager's functions in a webhook's URL, \
     load as on its main branch";
const RELEASED: &str = "Months outside 1 to 12 and unnamed outputs of the event recorder load, as in \
     Alertmanager 0.33";

/// The reason for differences in printed URLs.
const URL: &str = "The credentials, query and fragment of a URL are masked";

/// The reason for differences in YAML parsing.
const YAML: &str = "YAML edge cases: a directive after the document, U+2028 in a comment, two byte-order \
     marks, and `?a` as a scalar in a flow collection";

/// The reason for differences in the printed configuration.
const DUMP: &str =
    "An empty regular expression is printed as a string, so that the output can be loaded again";

/// The parts that are removed from both sides before the comparison, as listed on the page.
const NORMALISED: &[&str] = &[
    "The order of members in Slack's JSON, and `retry` after a success",
    "The MIME encoding of an email, the order of its headers, its date and its ID",
    "The wording of errors, and a failed template's partial output",
    "The printed defaults of Slack's `post_updates_to_thread` and Telegram's `timeout`, which \
     campana omits because older loaders reject them",
];

fn directory(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(name)
}

/// Removes the parts of a response that are expected to differ.
fn normalize(mut response: Json) -> Json {
    let Some(map) = response.as_object_mut() else { return response };
    map.remove("id");
    map.remove("warnings");
    // An error that is not valid UTF-8 was recorded in base64.
    if let Some(error) = map.remove("error").or_else(|| map.remove("error_b64")) {
        map.insert("error".into(), error.as_str().is_some_and(|text| !text.is_empty()).into());
        map.remove("output");
    }
    for notification in
        map.get_mut("notifications").and_then(Json::as_array_mut).into_iter().flatten()
    {
        let Some(notification) = notification.as_object_mut() else { continue };
        if let Some(error) = notification.get_mut("error") {
            *error = true.into();
        } else {
            notification.remove("retry");
        }
        let is_slack =
            notification["integration"].as_str().is_some_and(|it| it.starts_with("slack"));
        for request in
            notification.get_mut("requests").and_then(Json::as_array_mut).into_iter().flatten()
        {
            normalize_request(request, is_slack);
        }
    }
    response
}

fn normalize_request(request: &mut Json, is_unordered: bool) {
    let Some(body) = request["body"].as_str().map(str::to_owned) else { return };
    if let Some(length) = request.get_mut("headers").and_then(|h| h.get_mut("Content-Length")) {
        // Compare only whether the length is correct; the bodies are compared separately.
        *length = (length.as_str() == Some(&body.len().to_string())).into();
    }
    if request["method"] == "SMTP" {
        request["body"] = campana_tests::mail::decode(&body).into();
    }
    if is_unordered {
        request["body"] = serde_json::from_str(&body).expect("a JSON body");
    }
}

/// Removes the defaults of keys that are new in 0.35 from a recorded configuration.
fn without_new_defaults(yaml: &str) -> String {
    let mut section = "";
    let lines = yaml.split_inclusive('\n').filter(|line| {
        if line.ends_with("_configs:\n") {
            section = line.trim();
        }
        !matches!(
            (section, line.trim()),
            ("slack_configs:", "post_updates_to_thread: false")
                | ("telegram_configs:", "timeout: 0s")
        )
    });
    lines.collect()
}

/// Lists the JSON paths at which two values differ, with both values.
fn differences(place: &str, theirs: &Json, ours: &Json, out: &mut Vec<(String, Json, Json)>) {
    match (theirs, ours) {
        (Json::Object(a), Json::Object(b)) => {
            let keys: BTreeSet<&String> = a.keys().chain(b.keys()).collect();
            for key in keys {
                let a = a.get(key).unwrap_or(&Json::Null);
                let b = b.get(key).unwrap_or(&Json::Null);
                differences(&format!("{place}.{key}"), a, b, out);
            }
        }
        (Json::Array(a), Json::Array(b)) if a.len() == b.len() => {
            for (i, (a, b)) in a.iter().zip(b).enumerate() {
                differences(&format!("{place}[{i}]"), a, b, out);
            }
        }
        (Json::Number(a), Json::Number(b)) if a.as_f64() == b.as_f64() => {}
        _ if theirs == ours => {}
        _ => out.push((place.to_owned(), theirs.clone(), ours.clone())),
    }
}

/// The result of one test case.
enum Verdict {
    Equal,
    Intended(&'static str),
    Wrong(String),
}

fn compare_case(op: &str, question: &Json, theirs: &Json, ours: &Json) -> Verdict {
    let mut found = Vec::new();
    differences("", theirs, ours, &mut found);
    let request_text = question.to_string();
    let mut reason = None;
    for (place, theirs, ours) in &found {
        let a = theirs.to_string();
        let b = ours.to_string();
        let accepted = ACCEPTED.iter().find(|accepted| {
            accepted.op == op
                && place.ends_with(accepted.place)
                && request_text.contains(accepted.question)
                && (a.contains(accepted.value) || b.contains(accepted.value))
        });
        match accepted {
            Some(accepted) => reason = Some(accepted.reason),
            None => {
                let cut = |text: &str| text.chars().take(1500).collect::<String>();
                return Verdict::Wrong(format!(
                    "{op} {}\n  at {place}\n  recorded {}\n  ours     {}",
                    cut(&request_text),
                    cut(&a),
                    cut(&b)
                ));
            }
        }
    }
    reason.map_or(Verdict::Equal, Verdict::Intended)
}

/// The results for one op.
#[derive(Default)]
struct Tally {
    total: usize,
    equal: usize,
    /// The number of intended differences, by reason.
    intended: BTreeMap<&'static str, usize>,
    wrong: Vec<String>,
}

impl Tally {
    fn add(&mut self, verdict: Verdict) {
        self.total += 1;
        match verdict {
            Verdict::Equal => self.equal += 1,
            Verdict::Intended(reason) => *self.intended.entry(reason).or_default() += 1,
            Verdict::Wrong(text) => self.wrong.push(text),
        }
    }
}

/// Splits a `notify` response into its common fields and one part per integration.
fn parts(mut response: Json) -> (Json, Vec<Json>) {
    let list = response.as_object_mut().and_then(|map| map.remove("notifications"));
    let list = list.and_then(|list| list.as_array().cloned()).unwrap_or_default();
    (response, list)
}

pub(crate) fn evaluate(question: &Json) -> Json {
    let response = probe::respond(question.to_string().as_bytes());
    serde_json::from_str(&response).expect("the response is JSON")
}

/// Compares the outcome of a notification for each recorded response status and body.
fn retries() -> Tally {
    let text = fs::read_to_string(directory("golden/retries.json")).expect("readable");
    let table: Json = serde_json::from_str(&text).expect("recorded results");
    let map = |value: &Json| value.as_object().expect("a map").clone();
    let mut tally = Tally::default();
    for (kind, verdicts) in map(&table["answers"]) {
        for (verdict, cases) in map(&verdicts) {
            for case in cases.as_array().expect("a list") {
                let (status, body) = case.as_str().and_then(|c| c.split_once(' ')).expect("a pair");
                let ours = outcome_after(&table, &kind, status.parse().expect("a status"), body);
                let request = json!({"kind": kind, "status": status, "body": body});
                tally.add(compare_case("retry", &request, &verdict.clone().into(), &ours.into()));
            }
        }
    }
    tally
}

/// Returns the outcome of a notification that gets this response.
fn outcome_after(table: &Json, kind: &str, status: u16, body: &str) -> &'static str {
    let settings = table["settings"][kind].as_str().expect("settings");
    let body = &table["bodies"][body];
    // This status has no body.
    let text = if status == 204 { &json!("") } else { &body[1] };
    let response = json!({
        "status": status, "body": text, "headers": {"Content-Type": body[0]},
    });
    let mut responses = vec![response];
    if kind == "wechat" {
        // The first request asks for a token.
        responses.insert(0, json!({"status": 200, "body": "{\"access_token\":\"T\"}"}));
    }
    let response = evaluate(&json!({
        "op": "notify",
        "yaml": format!("route: {{receiver: x}}\nreceivers:\n- name: x\n  {settings}\n"),
        "receiver": "x",
        "alerts": [{"labels": {"alertname": "A"}, "startsAt": "2024-01-01T00:00:00Z"}],
        "group_labels": {"alertname": "A"},
        "responses": responses,
    }));
    let outcome = &response["notifications"][0];
    match (outcome["error"].is_string(), outcome["retry"].as_bool()) {
        (false, _) => "delivered",
        (true, Some(false)) => "final",
        (true, Some(true)) => "retry",
        _ => panic!("unexpected result: {response}"),
    }
}

fn replay() -> BTreeMap<String, Tally> {
    let mut tallies: BTreeMap<String, Tally> = BTreeMap::new();
    tallies.insert("retry".into(), retries());
    let mut files: Vec<PathBuf> = fs::read_dir(directory("golden"))
        .expect("the recordings are there")
        .map(|entry| entry.expect("readable").path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "jsonl"))
        .collect();
    files.sort();
    for path in files {
        for line in fs::read_to_string(&path).expect("readable").lines() {
            let pair: Map<String, Json> = serde_json::from_str(line).expect("a recorded pair");
            let question = &pair["request"];
            let ours = evaluate(question);
            let op = question["op"].as_str().expect("an op");
            let error = pair["response"]["error"].as_str().unwrap_or_default();
            if ours["ok"] == true
                && let Some((_, reason)) =
                    LOADS_DESPITE.iter().find(|(part, _)| error.contains(part))
            {
                tallies.entry(op.to_owned()).or_default().add(Verdict::Intended(reason));
                continue;
            }
            let (mut theirs, their_parts) = parts(normalize(pair["response"].clone()));
            if let Some(Json::String(yaml)) = theirs.get_mut("yaml") {
                *yaml = without_new_defaults(yaml);
            }
            let (mut ours, our_parts) = parts(normalize(ours));
            for key in ["integrations", "stage"] {
                // Cases that were recorded from a running Alertmanager lack these fields.
                if theirs.get(key).is_none()
                    && let Some(map) = ours.as_object_mut()
                {
                    map.remove(key);
                }
            }
            tallies
                .entry(op.to_owned())
                .or_default()
                .add(compare_case(op, question, &theirs, &ours));
            let one = format!("{op}, each integration");
            for theirs in &their_parts {
                let ours = our_parts.iter().find(|o| o["integration"] == theirs["integration"]);
                let verdict = compare_case(op, question, theirs, ours.unwrap_or(&Json::Null));
                tallies.entry(one.clone()).or_default().add(verdict);
            }
        }
    }
    tallies
}

#[test]
fn results_match_alertmanager_recordings() {
    let tallies = replay();
    let table = table(&tallies);
    println!("{table}");
    let wrong: Vec<&str> =
        tallies.values().flat_map(|tally| &tally.wrong).map(String::as_str).collect();
    let shown = wrong.iter().take(20).copied().collect::<Vec<_>>().join("\n\n");
    assert!(wrong.is_empty(), "{} results differ without a reason:\n\n{shown}", wrong.len());
    if env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(directory("../docs/development/CONFORMANCE.md"), table).expect("written");
    }
}

fn table(tallies: &BTreeMap<String, Tally>) -> String {
    let mut out = String::from(HEAD);
    let mut row = |name: &str, tally: &Tally| {
        let intended: usize = tally.intended.values().sum();
        writeln!(out, "| {name} | {} | {} | {intended} |", tally.total, tally.equal)
            .expect("writing to a string cannot fail");
    };
    let mut all = Tally::default();
    for (op, tally) in tallies {
        row(op, tally);
        if !op.contains(',') {
            all.total += tally.total;
            all.equal += tally.equal;
            for (reason, count) in &tally.intended {
                *all.intended.entry(reason).or_default() += count;
            }
        }
    }
    row("**Total**, without the breakdown by integration", &all);
    let files = |kind: &str| {
        let directory = directory("../core/testdata/config").join(kind);
        let entries = fs::read_dir(directory).expect("the files are there").flatten();
        entries.filter(|entry| entry.path().extension().is_some_and(|e| e == "yml")).count()
    };
    let good = files("good");
    let bad = files("bad");
    writeln!(
        out,
        "\n`core/testdata/config` also has {good} valid and {bad} invalid configurations with their \
         expected output."
    )
    .expect("writing to a string cannot fail");
    out.push_str("\n## Intended differences\n\n");
    let reasons: BTreeSet<_> = tallies.values().flat_map(|it| it.intended.keys()).collect();
    for reason in reasons {
        writeln!(out, "- {reason}").expect("writing to a string cannot fail");
    }
    out.push_str(TAIL);
    out.push_str("\n## Not compared\n\n");
    for text in NORMALISED {
        writeln!(out, "- {text}").expect("writing to a string cannot fail");
    }
    out
}

/// The beginning of the generated page.
const HEAD: &str = "\
# Conformance

Each test case compares one decision of campana's core with the recorded result of Alertmanager 0.35.1.
`cargo test --workspace --test processes conformance -- --nocapture` runs all cases and prints this page.
With `UPDATE_GOLDEN=1` it rewrites this file.

| Area | Test cases | Equal | Intended differences |
|---|--:|--:|--:|
";

/// The fixed section after the generated results.
const TAIL: &str = "
[Differences from Alertmanager](../DIFFERENCES.md) also has those that randomized tests found.
";
