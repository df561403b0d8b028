//! The JSON Schemas under an independent validator: Python's `jsonschema`.

use std::{
    fs::{self, File},
    path::Path,
    time::Duration,
};

use campana_client::schema::Any;
use campana_config::{LoadOptions, Origin};
use campana_core::label::Mode;
use campana_sim_world::scenario::notation;
use campana_tests::drivers::{Output, ctl, python};
use serde_json::{Value, json};

use super::{config_schema, root};

/// A configuration with sections at many depths.
const CONFIG: &str = "
global: {resolve_timeout: 5m, http_config: {tls_config: {server_name: a}}}
route: {receiver: a, group_wait: 10s, routes: [{routes: [{continue: true}]}]}
inhibit_rules: [{equal: [a]}]
time_intervals: [{name: a, time_intervals: [{times: [{start_time: '09:00', end_time: '17:00'}]}]}]
receivers:
  - name: b
  - name: a
    on_failure: {receiver: b, after: 1m}
    webhook_configs:
      - url: http://a.example/
        max_alerts: 3
        http_config: {oauth2: {client_id: a, token_url: b, tls_config: {min_version: TLS13}}}
    slack_configs:
      - api_url: http://a.example/
        actions: [{type: a, text: b, name: c, confirm: {text: d, ok_text: e}}]
    jira_configs:
      - {api_url: 'http://a.example/', project: a, issue_type: b, summary: {enable_update: false}}
";

/// A test file with every key, in its short and long forms.
const TESTS: &str = "
config: {route: {receiver: a, group_wait: 1s}, receivers: [{name: a, log_configs: [{}]}]}
extensions: {acknowledgements: {duration: 1h}, heartbeats: [{name: job, timeout: 1h}]}
templates: '*.tmpl'
flags: [--log.level=info]
timezone: UTC
routes: {team=db: a, team=web: [a]}
tests:
  - name: events
    begins: 2026-01-31T18:00:00+01:00
    members: 2
    heartbeats: job
    flags: --log.format=json
    timezone: Europe/Berlin
    events:
      - {at: 0, post: [A, {alertname: B}, {labels: {alertname: C}, annotations: {a: b}, for: 1h}]}
      - {at: 1m, resolve: A}
      - silence: {name: s, matchers: [a=b], starts: 2m, until: 3m}
      - silence: {matchers: a=b, for: 1h}
      - silence: a=b
      - expire: s
      - ack: {name: mine, matchers: [alertname=B], for: 1h}
      - ack: alertname=C
      - beat: job
      - beat: {name: job, labels: {}}
      - reload: {extensions: {escalations: [{receiver: a, steps: [{after: 1m, receiver: a}]}]}}
      - fails: a
      - works: a
      - reload: {route: {receiver: a}, receivers: [{name: a}]}
      - restart:
      - restart: kill
      - lose: 2
      - return: 2
    expect:
      - {receiver: a, firing: [A, B], between: [0s, 1m], group: {}, times: [1, 2]}
      - {receiver: a, resolved: A, at: 5m, reason: some alerts resolved, times: 1}
    others: allowed
    until: 1h
  - config: {route: {receiver: b}, receivers: [{name: b}]}
    alerts: [{labels: {a: b}, annotations: {}, expected_receivers: b, expected_inhibited: no}]
";

/// Test files with single values in place of lists, and with the keys that may be empty.
const SHORT_TESTS: [&str; 6] = [
    "routes: {team=db: log}",
    "{flags: , routes: , templates: , tests: {name: , events: {post: A}, expect: }}",
    "tests: {events: {post: A}, expect: {receiver: log, firing: A, resolved: }}",
    "tests: {alerts: {labels: {alertname: A}, expected_inhibited: false}, events: }",
    "tests: {events: [{post: {labels: {a: 1}, annotations: }}, {restart: true}], expect: []}",
    "tests: {events: [{silence: [a=b, c=d]}, {post: 404}], expect: [], until: 0}",
];

/// A YAML document, and where it comes from.
struct Sample {
    name: String,
    text: String,
}

impl Sample {
    fn new(name: &str, text: &str) -> Self {
        Self { name: name.to_owned(), text: text.to_owned() }
    }

    fn is_valid_config(&self) -> bool {
        let origin = Origin { file: &self.name, directory: "" };
        [Mode::Fallback, Mode::Classic, Mode::Utf8].into_iter().any(|mode| {
            let rules = LoadOptions { mode, retention: Duration::from_secs(120 * 3600) };
            campana_config::load(self.text.as_bytes(), &origin, &rules).is_ok()
        })
    }

    /// A configuration that is not inline is unknown here, and so are its receivers.
    fn is_valid_test_file(&self) -> bool {
        let default = campana_config::default_text();
        let config = (!self.text.contains("config:")).then_some(default);
        let read = notation::read(&self.text, config, &mut |_| Ok(default.to_owned()));
        read.err().iter().flatten().all(|problem| problem.text.starts_with("unknown receiver"))
    }

    fn to_json(&self) -> Value {
        let text = self.text.trim_start_matches('\u{feff}');
        let node = campana_yaml::load(text).expect("it is YAML").expect("it is not empty");
        let mut value = Any::of(&node);
        make_finite(&mut value);
        value.to_json().unwrap_or_else(|error| panic!("{}: {error}", self.name))
    }
}

/// Replaces `.inf` and `.nan`, which JSON lacks, with another number.
fn make_finite(value: &mut Any) {
    match value {
        Any::Float(number) if !number.is_finite() => *number = 0.5,
        Any::List(items) => items.iter_mut().for_each(make_finite),
        Any::Map(entries) => entries.iter_mut().for_each(|(_, value)| make_finite(value)),
        _ => {}
    }
}

/// Returns the validator's error messages for each sample.
fn validate(kind: &str, samples: &[Sample]) -> Vec<Vec<String>> {
    let schema: Value = config_schema(&[kind]).expect("it prints").parse().expect("it is JSON");
    let documents: Vec<Value> = samples.iter().map(Sample::to_json).collect();
    let input = tempfile::NamedTempFile::new().expect("a file");
    fs::write(&input, json!([schema, documents]).to_string()).expect("it is writable");
    let mut command = python("jsonschema", "processes/reference/validate.py");
    let output = Output::of(command.stdin(File::open(&input).expect("it exists"))).success();
    let errors: Vec<Vec<String>> = serde_json::from_str(&output).expect("lists of errors");
    assert_eq!(errors.len(), samples.len());
    errors
}

fn assert_accepted(kind: &str, samples: &[Sample]) {
    let results = samples.iter().zip(validate(kind, samples));
    let rejected = results.filter(|(_, errors)| !errors.is_empty());
    let rejected: Vec<_> =
        rejected.map(|(it, errors)| format!("{}: {errors:?}", it.name)).collect();
    assert!(rejected.is_empty(), "the schema rejects valid files:\n{}", rejected.join("\n"));
}

/// Applies each replacement to a valid file, and expects both the loader and the schema to object.
fn assert_rejected(kind: &str, valid: &str, is_valid: fn(&Sample) -> bool, edits: &[(&str, &str)]) {
    let original = Sample::new("the unchanged file", valid);
    assert!(is_valid(&original));
    assert_accepted(kind, &[original]);
    let edited = edits.iter().map(|(from, to)| Sample::new(to, &valid.replacen(from, to, 1)));
    let samples: Vec<Sample> = edited.collect();
    for (sample, errors) in samples.iter().zip(validate(kind, &samples)) {
        assert!(!is_valid(sample), "the loader accepts {:?}", sample.name);
        assert!(!errors.is_empty(), "the schema accepts {:?}", sample.name);
    }
}

/// Returns the YAML documents of the repository: in YAML files, in the `yaml` blocks of Markdown
/// files, in recorded outcomes, and in the string literals of tests.
fn repository_samples() -> Vec<Sample> {
    let mut samples = Vec::new();
    for directory in ["core", "docs", "runtime-smol", "runtime-std", "sim", "tests"] {
        collect(&root().join(directory), &mut samples);
    }
    samples
}

fn collect(path: &Path, samples: &mut Vec<Sample>) {
    if path.ends_with("node_modules") || path.ends_with("target") {
        return;
    }
    if let Ok(entries) = fs::read_dir(path) {
        return entries.for_each(|entry| collect(&entry.expect("an entry").path(), samples));
    }
    let Ok(text) = fs::read_to_string(path) else { return };
    let documents: Vec<String> = match path.extension().and_then(|it| it.to_str()) {
        Some("yml" | "yaml") => text.split("\n---\n").map(str::to_owned).collect(),
        Some("md") => {
            let blocks = text.split("```").filter_map(|block| block.strip_prefix("yaml\n"));
            blocks.map(str::to_owned).collect()
        }
        Some("jsonl") => {
            let cases = text.lines().filter_map(|line| line.parse::<Value>().ok());
            let yaml = |case: Value| {
                let text = case["yaml"].as_str().or(case["request"]["yaml"].as_str());
                text.map(str::to_owned)
            };
            cases.filter_map(yaml).collect()
        }
        Some("rs") => {
            let is_document = |text: &str| text.contains("receivers:") || text.contains("tests:");
            let literals = text.split('"').filter(|literal| is_document(literal));
            literals.map(|literal| literal.replace("\\n", "\n")).collect()
        }
        _ => return,
    };
    let name = |index: usize| format!("{} #{index}", path.display());
    let documents = documents.into_iter().enumerate();
    samples.extend(documents.map(|(index, text)| Sample { name: name(index), text }));
}

#[test]
#[ignore = "needs the Python module jsonschema"]
fn every_valid_configuration_of_the_repository_is_accepted() {
    let mut samples = repository_samples();
    samples.retain(|sample| sample.text.contains("route") && sample.is_valid_config());
    assert!(samples.len() > 1100, "only {} samples were found", samples.len());
    assert_accepted("config", &samples);
}

#[test]
#[ignore = "needs the Python module jsonschema"]
fn every_test_file_of_the_repository_is_accepted() {
    let mut samples = repository_samples();
    samples.retain(|sample| sample.text.contains("tests:") || sample.text.contains("\nroutes:"));
    samples.retain(Sample::is_valid_test_file);
    assert!(samples.len() > 5, "only {} samples were found", samples.len());
    assert!(samples.iter().any(|sample| sample.name.contains("alerts.test.yml")));
    for text in SHORT_TESTS {
        let sample = Sample::new(text, text);
        assert!(sample.is_valid_test_file(), "the loader rejects {text:?}");
        samples.push(sample);
    }
    // The forms that `history test` writes.
    let data = root().join("tests/data/afternoon");
    for flags in [vec![], vec!["--anonymise"], vec!["--config.file=changed.yml"]] {
        let args = ["history", "test", "team=db", "severity=page", "--since=2000-01-01T00:00:00Z"];
        let text = ctl(&data, &[&args[..], &["--history=campana"], &flags].concat()).success();
        let name = format!("history test {flags:?}");
        samples.push(Sample::new(&name, &text));
    }
    assert_accepted("test", &samples);
}

#[test]
#[ignore = "needs the Python module jsonschema"]
fn mistakes_in_a_configuration_are_rejected() {
    let edits = [
        ("inhibit_rules", "inhibit_rule"),
        ("resolve_timeout", "resolve_timout"),
        ("server_name", "servername"),
        ("group_wait", "groupwait"),
        ("continue", "contine"),
        ("equal", "equals"),
        ("{times", "{time"),
        ("webhook_configs", "webhook_config"),
        ("after", "afer"),
        ("max_alerts", "max_alert"),
        ("min_version", "min_verison"),
        ("ok_text", "oktext"),
        ("enable_update", "enable_updates"),
        ("group_wait: 10s", "group_wait: 10"),
        ("group_wait: 10s", "group_wait: 10 seconds"),
        ("continue: true", "continue: maybe"),
        ("max_alerts: 3", "max_alerts: -3"),
        ("equal: [a]", "equal: a"),
        ("TLS13", "TLS14"),
        ("project: a, ", ""),
    ];
    assert_rejected("config", CONFIG, Sample::is_valid_config, &edits);
}

#[test]
#[ignore = "needs the Python module jsonschema"]
fn mistakes_in_a_test_file_are_rejected() {
    let edits = [
        ("templates", "template"),
        ("group_wait", "groupwait"),
        ("members", "member"),
        ("resolve: A", "resolves: A"),
        ("for: 1h}]", "four: 1h}]"),
        ("starts", "start"),
        ("between", "betwen"),
        ("expected_receivers", "expected_receiver"),
        ("others: allowed", "others: fine"),
        ("lose: 2", "lose: two"),
    ];
    assert_rejected("test", TESTS, Sample::is_valid_test_file, &edits);
}

#[test]
fn the_default_kind_is_config_and_an_unknown_one_is_an_error() {
    assert_eq!(config_schema(&[]), Ok(config_schema(&["config"]).expect("it prints")));
    let error = config_schema(&["tests"]).expect_err("there is no such kind");
    assert!(
        error.ends_with("unknown kind of file \"tests\"; use config, extensions or test\n"),
        "{error}"
    );
}
