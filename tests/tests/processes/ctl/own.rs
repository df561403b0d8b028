//! Features that amtool lacks: help generated from the command table, route diagrams, timelines and
//! lint warnings. Also covers the files with default flags.

use std::{env, fs, path::Path};

use campana_tests::drivers::built_program;

use super::Workdir;

/// Compares with a file of `tests/golden`, or writes it when `CAMPANA_GOLDEN=write`.
#[track_caller]
fn golden(name: &str, text: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("golden").join(name);
    if env::var("CAMPANA_GOLDEN").is_ok_and(|value| value == "write") {
        fs::write(&path, text).expect("the directory exists");
    }
    let kept = fs::read_to_string(&path).unwrap_or_default();
    assert!(
        kept == text,
        "{name} differs; look at it, then set CAMPANA_GOLDEN=write. Now:\n{text}"
    );
}

#[test]
fn help_manual_and_completions_match_golden_files() {
    let workdir = Workdir::new();
    let ours = built_program("campanactl");
    let print = |args: &[&str]| {
        let result = workdir.run(&ours, args, "");
        assert!(result.code == 0 && result.err.is_empty(), "{args:?}: {result:?}");
        result.out
    };
    golden("campanactl-help.txt", &print(&["--help-long"]));
    golden("campanactl-help-silence-add.txt", &print(&["silence", "add", "--help"]));
    golden("campanactl.1", &print(&["manual"]));
    for shell in ["bash", "zsh", "fish"] {
        golden(&format!("campanactl.{shell}"), &print(&["completion", shell]));
    }
    assert_eq!(print(&["help", "silence", "add"]), print(&["silence", "add", "-h"]));
    // Help is printed even if the rest of the command line is invalid.
    assert_eq!(print(&["silence", "add", "-h", "--bogus"]), print(&["silence", "add", "-h"]));
    assert!(workdir.ours(&["--help"]).out.starts_with("usage: amtool "));
    assert!(workdir.ours(&["--version"]).out.starts_with("amtool, version 0."));
    assert!(print(&["--version"]).starts_with("campanactl, version "));
    assert!(workdir.ours(&["nope"]).err.starts_with("amtool: error: "));
}

#[test]
fn routes_are_drawn() {
    let workdir = Workdir::new();
    let draw = |form: &str| {
        let result =
            workdir.ours(&["config", "routes", "--config.file=tree.yml", "--format", form]);
        assert!(result.code == 0 && result.err.is_empty(), "{result:?}");
        result.out
    };
    golden("routes.mmd", &draw("mermaid"));
    golden("routes.dot", &draw("dot"));
    assert_eq!(workdir.ours(&["config", "routes", "--format=png"]).code, 1);
}

#[test]
fn a_timeline_shows_times_and_reasons() {
    let workdir = Workdir::new();
    fs::write(
        workdir.directory.path().join("times.yml"),
        "
route:
  receiver: hook
  group_wait: 10s
  routes:
  - {receiver: quiet, matchers: [team=db], group_interval: 15m, repeat_interval: 20m, continue: true}
  - {receiver: hook, matchers: [team=db], mute_time_intervals: [evening]}
time_intervals:
- {name: evening, time_intervals: [{times: [{start_time: '20:00', end_time: '24:00'}]}]}
receivers:
- {name: hook, webhook_configs: [{url: 'http://127.0.0.1:9/'}, {url: 'http://127.0.0.1:9/b'}]}
- {name: quiet, webhook_configs: [{url: 'http://127.0.0.1:9/', send_resolved: false}]}
",
    )
    .expect("the directory is writable");
    let run = |more: &[&str]| {
        let args = ["timeline", "--config.file=times.yml", "--from=2026-01-31T19:50:00Z"];
        let result = workdir.ours(&[&args[..], more].concat());
        assert!(result.code == 0 && result.err.is_empty(), "{result:?}");
        result.out
    };
    golden("timeline.txt", &run(&["alertname=X", "team=db"]));
    golden("timeline-resolved.txt", &run(&["alertname=X", "team=db", "--resolve-after=3m"]));
    let json: serde_json::Value =
        serde_json::from_str(&run(&["alertname=X", "--for=1m", "-o", "json"])).expect("JSON");
    assert_eq!(json[0]["afterSeconds"], 10.0);
    assert_eq!(json[0]["notifications"][1]["integration"], "webhook[1]");
    for bad in [&["--for=x"][..], &["--resend=0s"], &["team"], &["--config.file=bad.yml"]] {
        assert_eq!(workdir.ours(&[&["timeline"], bad].concat()).code, 1, "{bad:?}");
    }
}

#[test]
fn lint_warnings_are_printed_and_are_not_errors() {
    let workdir = Workdir::new();
    let text = "
route:
  receiver: a
  group_interval: 15m
  repeat_interval: 20m
  routes:
  - {receiver: a, matchers: [team=~db|web]}
  - {receiver: a, matchers: [team=db]}
  - {receiver: a, matchers: [team=x, team=y]}
receivers: [{name: a}, {name: b}]
inhibit_rules:
- {source_matchers: [s=p], target_matchers: [s=w], equal: [s]}
";
    let result = workdir.run(&workdir.ours, &["check-config"], text);
    assert_eq!(result.code, 0, "{result:?}");
    assert!(result.out.contains("SUCCESS"), "{result:?}");
    for (place, hint) in [
        ("2:1: route: ", "notifications repeat every 30m"),
        ("8:5: route.routes[1]: ", "never reached"),
        ("9:5: route.routes[2]: ", "no alert can match"),
        ("10:24: receivers[1]: ", "not used"),
        ("12:3: inhibit_rules[0]: ", "never inhibits"),
    ] {
        let found = result.err.lines().any(|line| {
            line.starts_with(&format!("Warning: /dev/stdin:{place}")) && line.contains(hint)
        });
        assert!(found, "{place}{hint}\n{}", result.err);
    }
    assert_eq!(result.err.lines().count(), 5, "{}", result.err);
}

#[test]
fn strict_fails_if_a_receiver_would_not_be_notified() {
    let workdir = Workdir::new();
    let write = |name: &str, text: &str| {
        fs::write(workdir.directory.path().join(name), text).expect("the directory is writable");
    };
    let with_title = |title: &str| {
        format!(
            "
route: {{receiver: a, group_interval: 15m, repeat_interval: 20m}}
templates: ['t.*', 'elsewhere/*.tmpl']
receivers:
- name: a
  slack_configs:
  - api_url: http://127.0.0.1:1/
    channel: c
    title: '{title}'
"
        )
    };
    write("t.tmpl", r#"{{ define "b" }}{{ template "c" . }}{{ end }}"#);
    write("c.yml", &with_title("{{ .Status }}"));
    let fine = workdir.ours(&["check-config", "--strict", "c.yml"]);
    assert_eq!(fine.code, 0, "{fine:?}");
    assert!(fine.err.contains("repeat every 30m"), "other lint warnings do not fail: {fine:?}");

    write("c.yml", &with_title(r#"{{ if .CommonLabels.x }}{{ template "b" . }}{{ end }}"#));
    let lax = workdir.ours(&["check-config", "c.yml"]);
    let strict = workdir.ours(&["check-config", "--strict", "c.yml"]);
    assert_eq!((lax.code, strict.code), (0, 1), "{lax:?} {strict:?}");
    for text in [
        "c.yml:9:12: receivers[0].slack_configs[0].title: receiver \"a\": ",
        "t.tmpl:1:28: ",
        "template \"c\" not defined",
        "no file on this host matches elsewhere/*.tmpl",
    ] {
        assert!(lax.err.contains(text) && !lax.out.contains(text), "{text}: {lax:?}");
        assert!(strict.out.contains(text) && !strict.err.contains(text), "{text}: {strict:?}");
    }
    assert!(strict.out.contains("  FAILED: "), "{strict:?}");

    write("c.yml", "route: {receiver: a}\nreceivers: [{name: a}, {name: b}]\n");
    let strict = workdir.ours(&["check-config", "--strict", "c.yml"]);
    assert!(strict.code == 1 && strict.out.contains("receivers[1]: "), "{strict:?}");
}

#[test]
fn defaults_come_from_files() {
    let workdir = Workdir::new();
    let home = workdir.directory.path();
    let write = |path: &str, text: &str| {
        let path = home.join(path);
        fs::create_dir_all(path.parent().expect("it has one")).expect("the directory is writable");
        fs::write(path, text).expect("the directory is writable");
    };
    write(".config/prometheus/amtool.yml", "alertmanager.url: http://127.0.0.1:2\noutput: json\n");
    assert!(workdir.ours(&["alert"]).err.contains("127.0.0.1:2"));
    write(
        ".config/amtool/config.yml",
        "alertmanager.url: http://127.0.0.1:1\ncomment_required: false\n",
    );
    let result = workdir.ours(&["silence", "add", "a=b"]);
    assert!(result.err.contains("127.0.0.1:1"), "{result:?}");
    assert!(workdir.ours(&["--alertmanager.url=http://127.0.0.1:3", "alert"]).err.contains(":3/"));
    write(".config/amtool/config.yml", "output: [1]\n");
    let result = workdir.ours(&["alert"]);
    assert!(result.code == 1 && result.err.contains("could not load config file"), "{result:?}");
    write(".config/amtool/config.yml", "output: yaml\n");
    assert!(workdir.ours(&["alert"]).err.contains("enum value must be one of"));
}
