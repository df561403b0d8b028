//! What the requests of each sender report.

use alloc::{format, string::String};
use core::time::Duration;

use super::*;
use crate::{
    api::{BodyEnds, OTHER_BODY_MAX},
    label::Matchers,
    on_call::{
        BeatError, Heartbeat, Heartbeats,
        job_result::{
            Outcome::{self, *},
            ResultTexts,
        },
    },
};

fn heartbeat(timeout: Duration) -> Heartbeat {
    Heartbeat {
        name: "job".into(),
        matchers: Matchers::default(),
        expect: Labels::empty(),
        timeout,
        alert_labels: Labels::empty(),
        texts: ResultTexts::default(),
    }
}

fn indexed(all: impl IntoIterator<Item = Heartbeat>) -> Heartbeats {
    Heartbeats::new(all.into_iter().map(|heartbeat| (heartbeat, Matchers::default())).collect())
}

/// Returns a switch with these label sets under `expect`.
fn expecting<'a>(sets: impl IntoIterator<Item = &'a [(&'a str, &'a str)]>) -> Heartbeats {
    indexed(sets.into_iter().map(|set| Heartbeat {
        expect: Labels::from_pairs(set.iter().copied()),
        ..heartbeat(Duration::MAX)
    }))
}

fn judge(all: &Heartbeats, target: &str, body: &[u8]) -> Result<(Vec<usize>, Outcome), BeatError> {
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    all.judge(&read_report(&format!("job{path}"), query, body).expect(target))
}

fn outcome(heartbeat: Heartbeat, target: &str, body: &[u8]) -> Outcome {
    let (_, outcome) = judge(&indexed([heartbeat]), target, body).expect(target);
    outcome
}

/// Returns the outcome for a switch, and that for a heartbeat with a timeout.
fn outcomes(target: &str, body: &[u8]) -> [Outcome; 2] {
    [Duration::MAX, Duration::from_secs(60)]
        .map(|timeout| outcome(heartbeat(timeout), target, body))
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
        ("of=db1&day=2027/01/13", "db1", Beat),
        ("of=db1&run=ci/812345", "db1", Beat),
        ("of=db1&dir=/srv/resources", "db1", Beat),
        ("of=db1&host=10.0.0.1/1", "db1", Beat),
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
        let (selected, found) = judge(&all, &format!("?{query}"), b"").expect(query);
        let selected = Vec::from_iter(selected.iter().map(|index| values[*index]));
        assert_eq!((&*selected, found), (&[value][..], outcome), "{query}");
    }
}

#[test]
fn a_slash_in_a_value_is_no_result() {
    let beats = "?net=10.20.0.0/24 ?dir=/var/log ?shard=2/4 ?dir=/var/run ?repo=/srv/borg/1 \
        ?link=https://ci/job/42 ?dir=/srv/start ?net=10.0.0.0/8?create=1 ?instance=1/0/24 \
        ?net=10.0.0.0/8&instance=db1 ?dir=/var/log/ ?status=ok&dir=/run /0?dir=/run";
    let failures = "?host=db1/1 ?instance=10.0.0.1/1 ?instance=/a/b/2 ?host=/1 ?/1 \
        ?dir=/var/log/fail ?shard=2/4/error ?net=10.0.0.0/8/fail?create=1 ?repo=%2Fsrv%2F1/1 \
        ?dir=/srv&host=db1/1";
    let others = "?host=db1/start ?host=db1/starting ?instance=10.0.0.1/run ?host=db1/log ?/start";
    for (targets, outcome) in [(beats, Beat), (failures, Failure), (others, Nothing)] {
        for target in targets.split(' ') {
            assert_eq!(outcomes(target, b""), [outcome; 2], "{target}");
        }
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
    let selected = |target| judge(&all, target, b"").ok();
    assert_eq!(selected("?host=b&site=eu&other=x"), Some(([1, 2].into(), Beat)));
    assert_eq!(selected("?host=&site=eu"), Some(([2].into(), Beat)));
    assert_eq!(selected("?state=1"), Some(([3].into(), Beat)));
    assert_eq!([selected("?host=a"), selected("")], [None, None]);
    let only = expecting([&[("host", "a")][..]]);
    assert_eq!(
        [judge(&only, "", b"").is_ok(), judge(&only, "?host=b", b"").is_ok()],
        [true, false]
    );
}

fn with_texts(success: &[&str], failure: &[&str]) -> Heartbeat {
    let owned = |texts: &[&str]| texts.iter().map(|text| String::from(*text)).collect();
    let texts = ResultTexts { success: owned(success), failure: owned(failure) };
    Heartbeat { texts, ..heartbeat(Duration::from_secs(60)) }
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
        ("?host=a/1", "all GOOD", [Failure; 3]),
        ("", r#"{"status": "failed", "log": "all GOOD"}"#, [Failure; 3]),
        ("?result=17", "all GOOD", [Beat, Beat, Failure]),
        ("/start", "all GOOD, one BAD", [Nothing; 3]),
        ("?host=a/start", "all GOOD, one BAD", [Nothing; 3]),
        ("?state=run", "all GOOD", [Nothing; 3]),
        ("?dir=/run", "all GOOD, one BAD", [Failure, Beat, Failure]),
        ("?status=Error:+none+of+it", "all GOOD", [Beat; 3]),
        ("?status=Error:+x&host=a/1", "", [Failure; 3]),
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
        assert_eq!(all.judge(&report), Ok(([0].into(), outcome)));
    }
}

fn part(name: &str, value: &str) -> String {
    format!("--b\r\nContent-Disposition: form-data; name={name}\r\n\r\n{value}\r\n")
}

fn multipart(log: &str, status: &str) -> String {
    part("\"log\"; filename=\"status\"", log) + &part("\"status\"", status) + "--b--\r\n"
}

#[test]
fn paths_and_queries() {
    let beats = "/0 /success /RESOLVED /up ?status=RESOLVED ?status=204 ?status_code=299 ?rc=0 \
        ?success=1 ?status=running /complete /finished ?state=ohio ?status=up&msg=OK&ping= ?msg=done \
        ?exit_code=exited&exit_status=0 ?result=success&exit_code=killed&exit_status=TERM \
        ?SERVICE_RESULT=success&EXIT_STATUS=24 /success?exit_status=24 \
        ?status=200+OK ?status=ok&result=17 ?result=failed:+0,+passed:+12 ?state=terminated&rc=0 \
        ?status=Failed:+0+Passed:+12 ?status=Error+count+0 ?status=no_errors ?status=OK,+1+error \
        /0?dir=/var/log/error /0?link=https://h/?status=failed ?rc=0&dir=/var/log \
        ?status=No+critical+errors ?status=0+files+failed ?status=Critical+errors:+0 \
        ?status=Completed,+nothing+failed ?status=Finished,+non-fatal+warnings \
        ?status=Completed:+0+errors ?status=Found+0+errors ?status=Tests:+0+failed,+12+passed \
        ?status=Errors:+none+found ?status=Error-free+run ?status=failed:+0%2F12 \
        ?status=Errors:+0+Time:+1.5s /0?result=Deleted+3+failed+jobs ?rc=0&result=error.log \
        ?status=Backup:+error+free ?status=Error+code:+0 ?status=Error:+nil \
        ?status=Done:+0+errors+2+warnings ?status=Tests:+0+failed+12+passed \
        ?status=Files:+12+Errors:+0+Done ?status=0+of+120+failed ?status=No+errors+2027-01-03";
    let failures = "/fail /1 /-1 /200 /203 /KILL /RTMIN+3 /killed /dumped /oom-kill /timeout \
        /exit-code /TRIGGERED ?status=TRIGGERED ?status=down&status=up /0?status=down ?state=2 \
        ?status=503 ?status=199 ?status=300 ?http_code=000 ?exit_code=200 ?rc=203 ?success=0 \
        ?exit_status= ?exit_status=SEGV ?exit_status=RTMIN+3 ?exit_code=exited&exit_status=1 \
        ?result=timeout&exit_status=0 ?MONITOR_SERVICE_RESULT=start-limit-hit /KILL?status=ok \
        ?result=success&exit_code=1 /success?status=down /000 ?http_code=0 ?http_code= \
        ?status=500+Internal+Server+Error ?status=SIGKILL ?result=ABORTED ?result=1 ?success=no \
        ?exitCode=1 ?exit-code=1 ?statusCode=500 ?ok=false ?status=Fatal /FAIL \
        ?status=PartiallyFailed ?result=Timed+out ?status=Error:+rc=2 ?status=FAILED! \
        ?status=Backup+failed. ?status=FAILED_WITH_ERRORS ?status=Finished+with+errors \
        ?status=Failed:+no+space ?status=Aborted+by+user ?result=Passed:+9,+failed:+3 \
        /0?status=Error:+x ?status=Error:+0+bytes+written ?status=Error:+0.0.0.0:80+refused \
        ?status=Failed:+free+space+too+low ?result=Passed:+0+Failed:+3 \
        ?status=Disk+0+failed ?status=Error+code:+2 /0?status=Backup+failed. /0?status=FAILED! \
        ?status=Errors:+0+Failed:+3 ?status=0+passed+3+failed ?status=Disk+0+failed+3+times \
        ?status=Passed:+0+Failed:+3+tests ?status=Failed:+0+files+0+bytes \
        ?status=Fatal+error:+free+space+is+low ?status=Backup+FAILED+(00:12:45) \
        ?state=run&rc=1 /fail?status=start ?state=complete&status_code=1 \
        ?state=run&result=2 ?rc=&job=a/run ?status=finished&result=job+failed \
        ?status=finished&host=db1/1 ?state=run&host=db1/1";
    let others = "/start /log?status=down /exec-condition ?result=exec-condition&exit_status=1 \
        /starting /run /in_progress /run?rc=1 ?status=in_progress ?state=run ?status=START \
        ?state=starting&status_code=0";
    for (targets, outcome) in [(beats, Beat), (failures, Failure), (others, Nothing)] {
        for target in targets.split(' ') {
            assert_eq!(outcomes(target, b""), [outcome; 2], "{target}");
        }
    }
    for status in ["finish", "exited", "$EXIT_STATUS", "1.5"] {
        assert!(read_report(&format!("job/{status}"), "", b"").is_none(), "{status}");
    }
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
        (r#"{"result": {"errors": []}, "status": ["failed"]}"#, Beat),
        (r#"{"result": "[error] disk full"}"#, Failure),
        (r#"{"steps": [{"status": "error"}]}"#, Beat),
        ("{\"status\": \"error\"}\n{\"status\": \"ok\"}", Beat),
        ("GET /?a&status=down&b returned 200", Beat),
        ("status=error msg=retrying\nstatus=ok", Beat),
    ] {
        assert_eq!(outcomes("", body.as_bytes()), [outcome; 2], "{body}");
    }
}

#[test]
fn every_way_to_report_an_exit_status_has_the_same_outcome() {
    let (beat, failure) = ([Beat; 2], [Failure; 2]);
    // Another field, and the outcomes with it of 0, of a stop signal and of any other status.
    for (name, value, [zero, stopped, other]) in [
        ("log", "done", [beat, failure, failure]),
        ("result", "17", [beat, failure, failure]),
        ("http_code", "", [beat, failure, failure]),
        ("msg", "the key will expire in 9 days", [beat, failure, failure]),
        ("status", "ok", [beat, failure, failure]),
        ("status", "down", [failure; 3]),
        ("status", "firing", [[Failure, Beat], failure, failure]),
        ("result", "success", [beat, beat, failure]),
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
            let (path, query) = (format!("/{status}"), format!("?rc={status}"));
            for (target, key) in [(&*path, "OTHER"), (&query, "OTHER"), ("", "EXIT_STATUS")] {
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
            let mut ends = BodyEnds::default();
            body.as_bytes().chunks(1 + shift * 5000).for_each(|it| ends.push(it));
            let kept = ends.finish();
            assert!(kept.len() <= OTHER_BODY_MAX);
            assert_eq!(outcomes("", &kept), [Failure; 2], "{shift}");
        }
    }
}
