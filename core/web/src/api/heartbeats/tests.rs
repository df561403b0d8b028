//! What the requests of each sender report.

use alloc::{format, string::String};
use core::time::Duration;

use campana_labels::Matchers;
use campana_model::on_call::{
    Heartbeat, Heartbeats,
    heartbeat::Judgement,
    job_result::{FailureReason, Outcome, REPORT_BODY_MAX, ResultTexts},
};

use self::Verdict::{Beat, Failure, Nothing, Unreadable};
use super::*;
use crate::api::{OTHER_BODY_MAX, ReportBody};

const TIMEOUT: Period = Period::Timeout(Duration::from_secs(60));

/// An [`Outcome`] without its text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    Beat,
    Failure,
    Nothing,
    Unreadable,
}

impl Verdict {
    const fn of(outcome: &Outcome) -> Self {
        match outcome {
            Outcome::Beat => Beat,
            Outcome::Failure(failure) => match failure.reason {
                FailureReason::Reported(_) => Failure,
                FailureReason::Unreadable(_) => Unreadable,
            },
            Outcome::Nothing => Nothing,
        }
    }
}

fn heartbeat(period: Period) -> Heartbeat {
    Heartbeat {
        name: "job".into(),
        matchers: Matchers::default(),
        expect: Labels::empty(),
        period,
        alert_labels: Labels::empty(),
        annotations: Labels::empty(),
        texts: ResultTexts::default(),
        includes_output: false,
    }
}

fn indexed(all: impl IntoIterator<Item = Heartbeat>) -> Heartbeats {
    Heartbeats::new(all.into_iter().map(|heartbeat| (heartbeat, Matchers::default())).collect())
}

/// Returns a switch with these label sets under `expect`.
fn expecting<'a>(sets: impl IntoIterator<Item = &'a [(&'a str, &'a str)]>) -> Heartbeats {
    indexed(sets.into_iter().map(|set| Heartbeat {
        expect: Labels::from_pairs(set.iter().copied()),
        ..heartbeat(Period::Switch)
    }))
}

fn judgement(all: &Heartbeats, target: &str, body: &[u8]) -> Judgement {
    let target = &format!("job{target}");
    let path = target.split('?').next().unwrap_or_default();
    let report = report(&Head { method: "POST", target, headers: &[] }, path, body);
    all.judge(&report).expect("the name is known")
}

/// Returns the selected heartbeats and the verdict.
fn judge(all: &Heartbeats, target: &str, body: &[u8]) -> (Vec<usize>, Verdict) {
    let Judgement { selected, outcome, .. } = judgement(all, target, body);
    (selected, Verdict::of(&outcome))
}

fn outcome(heartbeat: Heartbeat, target: &str, body: &[u8]) -> Verdict {
    let (_, verdict) = judge(&indexed([heartbeat]), target, body);
    verdict
}

/// Returns the outcome for a switch, and that for a heartbeat with a timeout.
fn outcomes(target: &str, body: &[u8]) -> [Verdict; 2] {
    [Period::Switch, TIMEOUT].map(|period| outcome(heartbeat(period), target, body))
}

/// Asserts the verdict of each of the targets, which are separated by spaces.
#[track_caller]
fn assert_targets(verdict: Verdict, targets: &str) {
    for target in targets.split(' ') {
        assert_eq!(outcomes(target, b""), [verdict; 2], "{target}");
    }
}

#[test]
fn a_result_that_is_appended_to_a_query_counts_unless_the_whole_value_is_expected() {
    let values = ["db1", "/var", "/var/log", "eth0/1", "eth0/2", "a?status=down"];
    let sets = values.map(|value| [("of", value)]);
    let all = expecting(sets.iter().map(|set| &set[..]));
    for (query, value, outcome) in [
        ("of=db1/fail", "db1", Failure),
        ("of=db1/FAIL", "db1", Failure),
        ("of=db1/2", "db1", Failure),
        ("of=db1/0", "db1", Beat),
        ("of=db1/start", "db1", Nothing),
        ("of=db1/log", "db1", Nothing),
        ("of=db1?status=down&msg=a/0", "db1", Failure),
        ("of=db1?status=up&msg=5/5", "db1", Beat),
        ("of=db1/fail?create=1", "db1", Failure),
        ("of=db1&status=up&msg=OK/fail", "db1", Failure),
        ("of=db1&status=down&msg=/var/log", "db1", Failure),
        ("of=db1&day=2027/01/13", "db1", Unreadable),
        ("of=db1&run=ci/812345", "db1", Beat),
        ("of=db1&dir=/srv/resources", "db1", Beat),
        ("of=db1&host=10.0.0.1/1", "db1", Unreadable),
        ("of=db1/run", "db1", Nothing),
        ("of=db1/finished", "db1", Beat),
        ("of=/var/1", "/var", Failure),
        ("of=/var/start", "/var", Nothing),
        ("of=db1&rc=1&dir=a/success", "db1", Failure),
        ("of=db1&url=a?b=c?status=down", "db1", Failure),
        ("state=up&of=db1/1", "db1", Failure),
        ("of=db1/oom-kill", "db1", Failure),
        ("of=db1/fail&rid=1", "db1", Failure),
        ("of=db1/fail/", "db1", Failure),
        ("of=a?status=down&b=c/fail", "a?status=down", Failure),
        ("of=/var/log", "/var/log", Beat),
        ("of=/var/log/fail", "/var/log", Failure),
        ("of=eth0/1", "eth0/1", Beat),
        ("of=eth0/1/1", "eth0/1", Failure),
        ("of=eth0/1?status=down", "eth0/1", Failure),
        ("of=eth0%2F2", "eth0/2", Beat),
        ("of=a?status=down", "a?status=down", Beat),
        ("of=a?status=down/fail", "a?status=down", Failure),
        ("of=a?status=down/0", "a?status=down", Beat),
        ("of=a?status=down?status=down", "a?status=down", Failure),
        ("of=db1&rc=1&link=https://h/?of=db2", "db1", Failure),
        ("rc=0&of=db1/start", "db1", Nothing),
    ] {
        let (selected, found) = judge(&all, &format!("?{query}"), b"");
        let selected = Vec::from_iter(selected.iter().map(|index| values[*index]));
        assert_eq!((&*selected, found), (&[value][..], outcome), "{query}");
    }
}

#[test]
fn the_end_of_a_query_is_a_result_a_value_or_ambiguous() {
    assert_targets(
        Beat,
        "?dir=/srv/data ?net=10.0.0.0%2F8 ?dir=%2Fvar%2Flog ?dir=/var/log/ ?run=ci/256 ?a=b/0 \
         ?net=10.0.0.0/8&instance=db1 ?status=ok&dir=/var/run ?repo=/srv/1?status=up /0?dir=/run \
         /0?disk=sda/1 ?dir=/srv/resources ?instance=db1/0 ?host=db1%2Ffail",
    );
    assert_targets(
        Failure,
        "?instance=10.0.0.1/1 ?instance=/a/b/2 ?host=/1 ?/1 ?dir=/var/log/fail ?shard=2/4/error \
         ?net=10.0.0.0/8/fail?create=1 ?status=ok&instance=db1/1 ?rc=1&host=db1/1 ?a=b;c/down",
    );
    assert_targets(Nothing, "?instance=10.0.0.1/run ?instance=db1/log ?/start ?state=run&a=b/1");
    assert_targets(
        Unreadable,
        "?net=10.20.0.0/24 ?dir=/var/log ?shard=2/4 ?dir=/var/run ?repo=/srv/borg/1 ?a=b/255 \
         ?link=https://ci/job/42 ?host=db1/starting ?net=10.0.0.0/8?create=1 ?rc=0/1 \
         ?repo=%2Fsrv%2F1/1 ?status=odd&host=db1/1",
    );
}

#[test]
fn the_sender_is_the_set_or_the_instance_or_named_by_the_format() {
    let webhook = r#"{"status": "firing", "groupKey": "{}:{job=\"a\"}"}"#;
    let kuma = r#"{"heartbeat": {"status": 0}, "monitor": {"id": 7, "name": "shop"}}"#;
    let (plain, sites) = (indexed([heartbeat(TIMEOUT)]), expecting([&[("site", "eu")][..]]));
    for (all, target, body, sender, is_unlisted) in [
        (&plain, "/1?rid=5&instance=", "", &[][..], false),
        (&plain, "?instance=db1/1?rid=5", "", &[("instance", "db1")], true),
        (&plain, "/0?instance=db1", webhook, &[("instance", "db1")], true),
        (&plain, "/0", webhook, &[("group_key", "{}:{job=\"a\"}")], true),
        (&plain, "", kuma, &[("monitor_id", "7")], true),
        (&sites, "/1?site=eu", "", &[("site", "eu")], false),
        (&sites, "/1?site=us&rid=5", "", &[("site", "us")], true),
        (&sites, "?site=us/fail", "", &[("site", "us")], true),
    ] {
        let found = judgement(all, target, body.as_bytes());
        let expected = Labels::from_pairs(sender.iter().copied());
        assert_eq!((found.sender, found.is_unlisted), (expected, is_unlisted), "{target} {body}");
    }
    let long = |end| judgement(&plain, &format!("?instance={}{end}", "é".repeat(999)), b"").sender;
    assert!(long(1) != long(2) && long(1).as_bytes().len() < 300);
}

#[test]
fn a_failure_names_its_result_or_its_fix_but_no_output() {
    let output = format!("status={}", "secret ".repeat(20));
    for (target, body, parts) in [
        ("/3", "secret", &["exit status 3"][..]),
        ("/oom-kill", "", &["oom-kill"]),
        ("?instance=a/7", "", &["exit status 7"]),
        ("?status=down&msg=secret", "", &["status=\"down\""]),
        ("?status=offline", "", &["offline", "job/0", "failure_text"]),
        ("?repo=/secret/1", "", &["/1 at the end of \"repo\"", "%2F"]),
        ("", r#"{"log": "secret"}"#, &["JSON", "job/0"]),
        ("", &output, &["status=(a text of 139 bytes)"]),
        ("", r#"{"status": "disk is full"}"#, &["status=\"disk is full\""]),
        ("", r#"{"status": "it is a secret"}"#, &["status=(a text of 14 bytes)"]),
        ("", r#"{"status": "secretsecretsecretsecretsecretxyz"}"#, &["(a text of 33 bytes)"]),
        ("", r#"{"status": "app:secret@db"}"#, &["(a text of 13 bytes)"]),
        ("", r#"{"result": {"token": "secret"}}"#, &["result=(a text of 19 bytes)"]),
        ("", r#"{"status": "500 secret"}"#, &["status=\"500\""]),
        ("", r#"{"status": 4111111111111111}"#, &["(a text of 16 bytes)"]),
        ("", "EXIT_STATUS=RTMIN-secret", &["(a text of 12 bytes)"]),
        ("", "A=1\nEXIT_STATUS=RTMIN+3", &["\"RTMIN+3\""]),
        ("", "SERVICE_RESULT=start-limit-hit", &["\"start-limit-hit\""]),
        ("", r#"{"heartbeat": {"status": 0}, "monitor": {"name": "Shop"}}"#, &["\"Shop\" is down"]),
        ("", r#"{"heartbeat": {"status": 0}, "monitor": {"name": "a:secret@b"}}"#, &["is down"]),
    ] {
        let outcome = judgement(&indexed([heartbeat(TIMEOUT)]), target, body.as_bytes()).outcome;
        let Outcome::Failure(failure) = outcome else { panic!("{target} {body}: {outcome:?}") };
        assert_eq!(&*failure.output, "");
        let (FailureReason::Reported(text) | FailureReason::Unreadable(text)) = failure.reason;
        assert!(parts.iter().all(|part| text.contains(part)) && !text.contains("secret"), "{text}");
    }
}

#[test]
fn a_beat_selects_every_set_that_is_among_its_labels() {
    let all = expecting([
        &[("site", "eu"), ("host", "a")][..],
        &[("site", "eu"), ("host", "b")],
        &[("site", "eu")],
        &[("state", "1")],
    ]);
    assert_eq!(judge(&all, "?host=b&site=eu&other=x", b""), ([1, 2].into(), Beat));
    assert_eq!(judge(&all, "?host=&site=eu", b""), ([2].into(), Beat));
    assert_eq!(judge(&all, "?state=1", b""), ([3].into(), Beat));
    let only = expecting([&[("host", "a")][..]]);
    for (all, target, count) in
        [(&all, "?host=a", 0), (&all, "", 0), (&only, "", 1), (&only, "?host=b", 0)]
    {
        assert_eq!(judgement(all, target, b"").selected.len(), count, "{target}");
    }
}

fn with_texts(success: &[&str], failure: &[&str]) -> Heartbeat {
    let owned = |texts: &[&str]| texts.iter().map(|text| String::from(*text)).collect();
    let texts = ResultTexts { success: owned(success), failure: owned(failure) };
    Heartbeat { texts, ..heartbeat(TIMEOUT) }
}

#[test]
fn the_configured_texts_decide() {
    let all = [
        with_texts(&["all GOOD"], &["BAD"]),
        with_texts(&["all GOOD"], &[]),
        with_texts(&[], &["BAD"]),
    ];
    // The outcomes with both keys, with only `success_text`, and with only `failure_text`.
    for (target, body, expected) in [
        ("", "it is all GOOD", [Beat; 3]),
        ("?msg=all+GOOD;x", "", [Beat; 3]),
        ("?msg=100%&all%20%47OOD", "", [Beat; 3]),
        ("", "all good", [Nothing, Nothing, Beat]),
        ("/0?status=ok", "", [Nothing, Nothing, Beat]),
        ("", "all GOOD, one BAD", [Failure, Beat, Failure]),
        ("/success?x=BAD", "", [Failure, Nothing, Failure]),
        ("/log", "BAD", [Failure, Nothing, Failure]),
        ("/log", "all GOOD", [Nothing; 3]),
        ("/fail", "all GOOD", [Failure; 3]),
        ("?instance=a/1", "all GOOD", [Failure; 3]),
        ("?host=a/1", "all GOOD", [Unreadable; 3]),
        ("?host=a/1", "BAD", [Failure, Unreadable, Failure]),
        ("/0?status=start", "BAD", [Failure, Nothing, Failure]),
        ("", r#"{"log": "other"}"#, [Nothing, Nothing, Beat]),
        ("?service_result=odd&rc=1", "all GOOD", [Unreadable; 3]),
        ("", r#"{"status": "failed", "log": "all GOOD"}"#, [Failure; 3]),
        ("?result=17", "all GOOD", [Failure; 3]),
        ("/start", "all GOOD, one BAD", [Nothing; 3]),
        ("?instance=a/start", "all GOOD, one BAD", [Nothing; 3]),
        ("?state=run", "all GOOD", [Nothing; 3]),
        ("?instance=a/log", "all GOOD, one BAD", [Failure, Nothing, Failure]),
        ("?status=Error:+none+of+it", "all GOOD", [Beat; 3]),
        ("?status=Error:+x&instance=a/1", "", [Failure; 3]),
        ("?status=Completed+0+failed", "", [Nothing, Nothing, Beat]),
        ("", r#"{"receiver": "all GOOD", "status": "resolved"}"#, [Beat, Beat, Nothing]),
    ] {
        let found = all.clone().map(|heartbeat| outcome(heartbeat, target, body.as_bytes()));
        assert_eq!(found, expected, "{target} {body}");
    }
}

#[test]
fn a_beat_without_a_request_needs_no_success_text() {
    let all = indexed([with_texts(&["GOOD"], &["BAD"])]);
    for (note, outcome) in [("none", Beat), ("BAD", Failure)] {
        let report = JobReport::of_labels("job".into(), &Labels::from_pairs([("note", note)]));
        assert_eq!(Verdict::of(&all.judge(&report).expect("known").outcome), outcome);
    }
}

fn part(name: &str, value: &str) -> String {
    format!("--b\r\nContent-Disposition: form-data; name={name}\r\n\r\n{value}\r\n")
}

fn multipart(log: &str, status: &str) -> String {
    part("\"log\"; filename=\"status\"", log) + &part("\"status\"", status) + "--b--\r\n"
}

#[test]
fn a_result_in_the_path_decides_alone() {
    for (verdict, paths) in [
        (Beat, "/0 /success /RESOLVED /up /complete /completed /finished /warning"),
        (Failure, "/fail /1 /-1 /200 /000 /KILL /TERM /RTMIN+3 /killed /oom-kill /terminated"),
        (Nothing, "/start /starting /run /in_progress /log /exec-condition"),
        (Unreadable, "/finish /exited /$EXIT_STATUS /1.5"),
    ] {
        for (query, body) in [
            ("", ""),
            ("?status=down", "RC=4\nFILES=12\n"),
            ("?service_result=success", r#"{"status": "ok"}"#),
            ("?state=run&a=b/fail", r#"{"files": 3}"#),
            ("?status=odd&a=b/1", r#"{"heartbeat": {"status": 0}}"#),
        ] {
            for path in paths.split(' ') {
                let target = format!("{path}{query}");
                assert_eq!(outcomes(&target, body.as_bytes()), [verdict; 2], "{target} {body}");
            }
        }
    }
}

#[test]
fn the_fields_of_a_query() {
    assert_targets(
        Beat,
        "?status=RESOLVED ?status=204 ?status_code=299 ?rc=0 ?success=1 ?status=up&msg=OK&ping= \
         ?msg=done ?exit_code=exited&exit_status=0 ?SERVICE_RESULT=success&EXIT_STATUS=24 \
         ?status=200+OK ?status=WARNING ?state=completed ?state=ohio&rc=0 \
         ?service_result=success&status=down&state=run ?status=up&msg=it+will+expire+in+2+days",
    );
    assert_targets(
        Failure,
        "?status=TRIGGERED ?status=down&status=up ?state=2 ?status=503 ?status=199 ?status=300 \
         ?http_code=000 ?exit_code=200 ?rc=203 ?success=0 ?exit_status= ?exit_status=SEGV \
         ?exit_status=RTMIN+3 ?exit_code=exited&exit_status=1 ?result=timeout&exit_status=0 \
         ?MONITOR_SERVICE_RESULT=start-limit-hit&rc=0 ?result=success&exit_status=TERM \
         ?http_code=0 ?http_code= ?status=500+Internal+Server+Error ?status=SIGKILL ?result=1 \
         ?success=no ?exitCode=1 ?exit-code=1 ?statusCode=500 ?ok=false ?status=PartiallyFailed \
         ?result=Timed+out ?state=run&rc=1 ?status=ok&result=17 ?state=terminated&rc=0",
    );
    assert_targets(
        Nothing,
        "?service_result=exec-condition&exit_status=1 ?status=in_progress ?state=run \
         ?status=START ?state=starting&status_code=0",
    );
    assert_targets(
        Unreadable,
        "?status=running ?state=ohio ?status= ?status=Error:+disk+full ?status=No+errors \
         ?status=failed;again ?status=100% ?service_result=odd&rc=0 ?status=odd&msg=a+Testing",
    );
}

#[test]
fn a_failure_is_found_in_a_report_but_not_in_output() {
    for (body, outcome) in [
        (r#"{"success": false}"#, Failure),
        (r#"{"status": "FAILED"}"#, Failure),
        (r#"{"exit_code": 1.0}"#, Failure),
        (r#"{"Data": {"ParsedResult": "Fatal"}}"#, Failure),
        (r#"{"Data": {"ParsedResult": "Success"}}"#, Beat),
        ("message=Report%0AFailed%3A%20full%0ADetails%3A%20IOException", Failure),
        ("message=Report%0AFailed%3A%200x80070005%0ADetails%3A%20denied", Failure),
        ("message=Report%0AFailed%3A%200%0ADetails%3A%20none", Beat),
        ("message=Backup%20report%0AParsedResult%3A%20Error%0A", Failure),
        (r#"{"status": "failed", "log": "unescaped "quotes""}"#, Failure),
        ("status=down&msg=disk full", Failure),
        ("UNIT=a b\nSERVICE_RESULT=exit-code\nEXIT_STATUS=1\n", Failure),
        ("SERVICE_RESULT=success\nEXIT_STATUS=0\n", Beat),
        (&multipart("ok", "down"), Failure),
        (&multipart("down", "up"), Beat),
        (r#"{"heartbeat": {"status": 1}, "state": "ohio", "status": 200.0}"#, Beat),
        (r#"{"status": 201, "exit_code": null}"#, Beat),
        (r#"{"result": {"errors": []}, "status": ["failed"]}"#, Unreadable),
        (r#"{"result": "[error] disk full"}"#, Unreadable),
        (r#"{"steps": [{"status": "error"}]}"#, Unreadable),
        (r#"[{"status": "ok"}]"#, Unreadable),
        (r#"{"log": "broken "quotes"", "status": "failed"}"#, Unreadable),
        ("\u{feff}{\"status\": \"failed\"}", Failure),
        (r#"{"Data": {"ParsedResult": "Warning"}}"#, Beat),
        ("{ }", Beat),
        ("[]", Beat),
        ("[1] done", Beat),
        ("[INFO] done", Beat),
        ("{\"status\": \"error\"}\n{\"status\": \"ok\"}", Beat),
        ("GET /?a&status=down&b returned 200", Beat),
        ("status=error msg=retrying\nstatus=ok", Unreadable),
    ] {
        assert_eq!(outcomes("", body.as_bytes()), [outcome; 2], "{body}");
    }
}

#[test]
fn every_field_with_an_exit_status_has_the_same_outcome() {
    let (beat, failure) = ([Beat; 2], [Failure; 2]);
    // Another field, and the outcomes with it of 0, of a stop signal and of any other status.
    for (name, value, [zero, stopped, other]) in [
        ("log", "done", [beat, failure, failure]),
        ("result", "17", [failure; 3]),
        ("http_code", "", [failure; 3]),
        ("msg", "the key will expire in 9 days", [beat, failure, failure]),
        ("status", "ok", [beat, failure, failure]),
        ("status", "odd", [beat, failure, failure]),
        ("status", "down", [failure; 3]),
        ("status", "firing", [[Failure, Beat], failure, failure]),
        ("result", "success", [beat, failure, failure]),
        ("service_result", "success", [beat; 3]),
        ("service_result", "timeout", [failure; 3]),
    ] {
        let others = ["1", "-1", "203", "000", "KILL", "dumped"].map(|it| (it, other));
        for (status, expected) in [("0", zero), ("TERM", stopped)].into_iter().chain(others) {
            let bodies = |key: &str| {
                [
                    format!("{name}={value}&{key}={status}"),
                    format!(r#"{{"{name}": "{value}", "{key}": "{status}"}}"#),
                    format!("{}={value}\n{key}={status}\n", name.to_uppercase()),
                    part(name, value) + &part(key, status) + "--b--\r\n",
                ]
            };
            let (appended, query) = (format!("?instance=a/{status}"), format!("?rc={status}"));
            for (target, key) in [(&*appended, "OTHER"), (&query, "OTHER"), ("", "EXIT_STATUS")] {
                for body in bodies(key) {
                    assert_eq!(outcomes(target, body.as_bytes()), expected, "{target} {body}");
                }
            }
        }
    }
    assert_eq!(outcomes("", b"result=17"), failure, "a bare name is not the exit status 0");
    assert_eq!(outcomes("?rc=1", b"receiver=a&status=resolved"), failure);
}

#[test]
fn an_exit_status_is_found_among_any_variables() {
    for body in [
        "no_proxy=localhost\nEXIT_STATUS=?\n",
        "LOG=two\nlines\n\nEXIT_STATUS=?\n",
        "exit_code=?\r\nhost=db1\r\n",
        "UNIT='a'\nEXIT_STATUS=\"?\"\n",
        "rc=?&log=retrying after\nrc=1\n",
    ] {
        for (status, outcome) in [("0", Beat), ("1", Failure)] {
            assert_eq!(outcomes("", body.replace('?', status).as_bytes()), [outcome; 2], "{body}");
        }
    }
}

#[test]
fn each_form_of_uptime_kumas_webhook() {
    let up = r#"{"monitorID":1,"status":1,"response":"{\"status\":\"down\"}"}"#;
    for (beat, text, outcome) in [
        (r#"{"monitorID":1,"status":0}"#, "it will expire in 2 days", Failure),
        (up, "[shop] [Up] 200 - OK", Beat),
        (r#"{"monitorID":1,"status":3}"#, "maintenance", Nothing),
        ("null", "campana Testing", Nothing),
        ("null", "Domain name example.org will expire in 7 days", Nothing),
    ] {
        let json = format!(r#"{{"heartbeat":{beat},"monitor":{{"id":1}},"msg":"{text}"}}"#);
        let form = part("\"data\"", &json) + "--b--\r\n";
        let mut query = format!("?msg={text}");
        if beat != "null" {
            query += &format!("&heartbeat={beat}&monitor={{}}");
        }
        for (target, body) in [("", &*json), ("", &form), (&query, "")] {
            assert_eq!(outcomes(target, body.as_bytes()), [outcome; 2], "{target} {body}");
        }
    }
}

#[test]
fn a_firing_alert_fails_a_switch_and_feeds_a_watchdog() {
    for (status, state, expected) in [
        ("firing", "", [Failure, Beat]),
        ("firing", "alerting", [Failure, Beat]),
        ("resolved", "", [Beat, Nothing]),
        ("resolved", "ok", [Beat, Nothing]),
    ] {
        let alerts = r#"[{"status": "error"}]"#;
        let body = format!(
            r#"{{"receiver":"a","status":"{status}","alerts":{alerts},"state":"{state}"}}"#
        );
        assert_eq!(outcomes("", body.as_bytes()), expected, "{body}");
    }
}

#[test]
fn a_failure_is_found_wherever_a_long_output_is_cut() {
    let line = r#"é \"a\" \\\u00e9\n"#;
    for shift in 0..line.len() {
        let log = format!("{0}{1}{0}", "x".repeat(shift), line.repeat(10_000));
        let kuma = format!(r#"{{"heartbeat":{{"status":0,"response":"{log}"}},"monitor":{{}}}}"#);
        for body in [
            format!(r#"{{"log": "{log}", "status": "down"}}"#),
            format!(r#"{{"status": "down", "log": "{log}"}}"#),
            format!("log={log}&status=down"),
            multipart(&log, "down"),
            part("\"data\"", &kuma) + "--b--\r\n",
            kuma,
        ] {
            let mut report = ReportBody::default();
            body.as_bytes()
                .chunks(500 + shift * 5000)
                .for_each(|part| report.push(part, |_| false));
            let kept = report.finish(true);
            assert!(kept.len() < OTHER_BODY_MAX + 10);
            assert_eq!(outcomes("", &kept), [Failure; 2], "{shift}");
        }
    }
}

#[test]
fn the_texts_need_the_whole_body() {
    let collect = |middle: &str, length: usize, is_complete| {
        let mut body = alloc::vec![b' '; length];
        body[length / 2..][..middle.len()].copy_from_slice(middle.as_bytes());
        let mut report = ReportBody::default();
        body.chunks(1 << 20).for_each(|part| report.push(part, |_| true));
        report.finish(is_complete)
    };
    for (middle, length, is_complete, verdict) in [
        ("BAD", REPORT_BODY_MAX, true, Failure),
        ("fine", 100_000, true, Beat),
        ("fine", REPORT_BODY_MAX + 1, true, Unreadable),
        ("fine", 100, false, Unreadable),
    ] {
        let body = collect(middle, length, is_complete);
        assert_eq!(outcome(with_texts(&[], &["BAD"]), "/0", &body), verdict, "{length}");
        if verdict == Unreadable {
            assert_eq!(outcome(heartbeat(TIMEOUT), "", &body), Beat, "{length}");
        }
    }
}
