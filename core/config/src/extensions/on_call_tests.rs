//! Bad input in `escalations`, `heartbeats` and `maintenance_windows`.

use alloc::{format, string::ToString as _, vec::Vec};
use core::time::Duration;

use campana_labels::Mode;

use crate::{Config, ConfigError, LoadOptions, Origin, join_extensions, load};

const MAIN: &str = "
route: {receiver: chat}
receivers: [{name: chat}]
time_intervals: [{name: night, time_intervals: [{weekdays: [monday]}]}]
mute_time_intervals: [{name: old, time_intervals: [{weekdays: [friday]}]}]
";

fn load_with(extensions: &str) -> Result<Config, ConfigError> {
    let text = join_extensions(MAIN.as_bytes(), "more.yml", extensions.as_bytes());
    let options = LoadOptions { mode: Mode::Utf8, retention: Duration::MAX };
    load(&text, &Origin { file: "main.yml", directory: "" }, &options)
}

/// Checks that each entry, after a valid one, is refused with its line and a fix.
fn assert_refused(section: &str, valid: &str, cases: &[(&str, &str)]) {
    load_with(&format!("{section}:\n- {valid}")).expect("it is valid");
    for (entry, fix) in cases {
        let result = load_with(&format!("{section}:\n- {valid}\n- {entry}"));
        let error = result.map(drop).expect_err(entry).to_string();
        assert!(error.starts_with("more.yml:3:") && error.contains(fix), "{entry}: {error}");
    }
}

#[test]
fn bad_heartbeats_are_refused_with_file_line_and_fix() {
    let long = format!("{{name: {}, timeout: 1m}}", "x".repeat(129));
    let sets: Vec<_> = (0..10_000).map(|n| format!("{{n: '{n}'}}")).collect();
    let many = format!("{{name: b, timeout: 1m, expect: [{}]}}", sets.join(", "));
    let cases = [
        ("{name: a, timeout: 1m}", "is not unique; rename"),
        ("{name: b, timeout: 0s}", "must not be zero; write"),
        ("{name: b, timeout: soon}", "such as 30s"),
        ("{name: b, matchers: [a=b]}", "add for example timeout"),
        ("{name: b, timeout: }", "is empty; write"),
        ("{timeout: 1m}", "add name: NAME"),
        ("", "add name: NAME"),
        ("{name: a/b, timeout: 1m}", "use up to 128 letters"),
        ("{name: .., timeout: 1m}", "starting with a letter"),
        (&long, "use up to 128 letters"),
        ("{name: b, timeout: 1m, label: {}}", "did you mean labels?"),
        ("{name: b, timeout: 1m, matchers: ['a=~(']}", "write for example"),
        ("{name: b, timeout: 1m, labels: {alertname: x}}", "use another label"),
        ("{name: b, timeout: 1m, labels: {team: ''}}", "give it one"),
        ("{name: b, timeout: 1m, labels: {'': x}}", "invalid label name"),
        ("{name: b, timeout: 1m, expect: [{heartbeat: x}]}", "use another label"),
        ("{name: b, timeout: 1m, expect: [{}]}", "write for example {cluster: eu}"),
        ("{name: b, timeout: 1m, expect: [{a: b}, {a: b}]}", "remove one"),
        ("{name: b, timeout: 1m, expect: [{a: b}], labels: {a: c}}", "remove it from labels"),
        ("{name: b, timeout: 1m, expect: [{a: b}], matchers: [a=c]}", "change one of them"),
        ("{name: b, success_text: [ok, '']}", "empty string in success_text"),
        ("{name: b, failure_text: [~]}", "empty string in failure_text"),
        ("{name: b, failure_text: }", "write a list of strings"),
        ("{name: b, failure_text: {a: b}}", "[a, b]"),
        ("{name: b, schedule: '0 0 * *'}", "needs 5 fields, not 4"),
        ("{name: b, schedule: }", "needs 5 fields, not 0"),
        (
            "{name: b, schedule: '0 24 * * *'}",
            "hour \"24\" is not valid; write *, or numbers from 0 to 23",
        ),
        ("{name: b, schedule: '*/0 * * * *'}", "the minute \"*/0\""),
        ("{name: b, schedule: '0 0 0 * *'}", "the day \"0\""),
        ("{name: b, schedule: '0 0 * Mai *'}", "1 to 12 or names such as february"),
        ("{name: b, schedule: '0 0 * * Mondays'}", "the weekday \"Mondays\""),
        ("{name: b, schedule: '0 12,22-6 * * *'}", "so write 22-23,0-6 instead of 22-6"),
        ("{name: b, schedule: '0 21-6/2 * * *'}", "so write 21,23,1,3,5 instead of 21-6/2"),
        ("{name: b, schedule: '0 0 * * 7-1'}", "so write 0,1 instead of 7-1"),
        ("{name: b, schedule: '0 25-6 * * *'}", "numbers from 0 to 23"),
        ("{name: b, schedule: '0 0 * * Friday-Monday'}", "so write 5-6,0-1 instead of fri-mon"),
        ("{name: b, schedule: '0 0 * * * backup.sh'}", "without seconds, year or command"),
        ("{name: b, schedule: '@reboot'}", "remove schedule"),
        ("{name: b, schedule: '@every 1h'}", "replace schedule with timeout"),
        ("{name: b, schedule: '@nightly'}", "@hourly, @daily"),
        ("{name: b, schedule: 'CRON_TZ=UTC 0 0 * * *'}", "move that to the key location"),
        ("{name: b, schedule: @daily}", "begins with @ needs quotes"),
        ("{name: b, schedule: */5 * * * *}", "begins with * needs quotes"),
        ("{name: b, schedule: * * * * *}", "begins with * needs quotes"),
        ("{name: b, schedule: 0,30 * * * *}", "needs quotes"),
        ("{name: b, include_output: true, annotations: {output: x}}", "another name"),
        ("{name: b, schedule: '0 0 30 2 *'}", "no date has this day, month and weekday"),
        ("{name: b, schedule: '0 0 * * *', timeout: 1h}", "both schedule and timeout"),
        ("{name: b, schedule: '0 0 * * *', grace: 0s}", "must not be zero"),
        ("{name: b, schedule: '0 0 * * *', location: Berlin}", "IANA name"),
        ("{name: b, timeout: 1h, grace: 1h}", "need a schedule"),
        ("{name: b, location: UTC}", "need a schedule"),
        ("{name: b, annotations: {'': x}}", "invalid annotation name"),
        (&many, "the limit is 10000"),
    ];
    assert_refused("heartbeats", "{name: a, timeout: 5m}", &cases);
}

#[test]
fn bad_maintenance_windows_are_refused_with_file_line_and_fix() {
    let cases = [
        ("{name: a, matchers: [a=b]}", "is not unique; rename"),
        ("{matchers: [a=b]}", "add name: NAME"),
        ("{name: b}", "add for example matchers"),
        ("{name: b, matchers: ['a=~.*', 'b=\"\"']}", "add for example matchers"),
        ("{name: b, matchers: [a=b], during: [nights]}", "\"nights\"; define it under"),
        ("{name: b, matchers: [a=b], during: []}", "remove it to mute always"),
        ("{name: b, matchers: [a=b], during: }", "remove it to mute always"),
        ("{name: b, matchers: [a=b], until: 2027-06-31}", "2027-06-30T00:00:00Z"),
        ("{name: b, matchers: [a=b], until: }", "2027-06-30T00:00:00Z"),
    ];
    let valid = "{name: a, matchers: [a=b], during: [night, old], until: 2027-06-30T00:00:00Z}";
    assert_refused("maintenance_windows", valid, &cases);
    let many: Vec<_> = (0..1001).map(|n| format!("{{name: w{n}, matchers: [a=b]}}")).collect();
    let error = load_with(&format!("maintenance_windows: [{}]", many.join(", "))).map(drop);
    assert!(error.expect_err("too many").to_string().contains("the limit is 1000"));
}
