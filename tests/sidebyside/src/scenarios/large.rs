//! An installation with many teams, regular expressions and silences.

use std::{ops::Range, time::Duration};

use serde_json::{Value, json};

use super::{ALERTS, MIB, Part, Row, SILENCES, Scenario, Schedule, Values, teams};
use crate::{Subject, load};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "large",
    title: "Large installation",
    about: "1,000 teams each have a route with a regular expression, and email, Opsgenie, \
            PagerDuty, Slack and a webhook. Slack's\ntemplates use functions. There are 50 \
            inhibit rules, 5,000 alerts whose text changes with every post, and 2,000 silences.\n\
            60% of these have a regular expression, and 5% a list of 40 hosts. A poll lists the \
            groups and the silences, and each of\nthree reloads adds a team. No group flushes \
            meanwhile.",
    rounds: 3,
    schedule: Schedule::InTurn,
    parts: &[Part {
        rows: &[
            Row::new("1,000 teams: CPU time per round of posts", "ms"),
            Row::new("1,000 teams: CPU time per poll", "ms"),
            Row::new("1,000 teams: CPU time per reload", "ms"),
            Row::new("1,000 teams: memory", "MiB"),
        ],
        measure,
    }],
};

/// How often each operation is measured.
const TIMES: usize = 3;

fn measure(subject: &Subject) -> Values {
    let [teams, count, silences] = [1000, 5000, 2000].map(|it| subject.size(it));
    let server = subject.start(&config(teams), &[])?;
    server.post_all(SILENCES, &Vec::from_iter((0..silences).map(silence)), 4)?;
    let starts = load::before_now(Duration::from_secs(60));
    let post =
        |round| server.post_all(ALERTS, &alerts(0..count, teams, &starts, round), 4).map(drop);
    let poll = |_| {
        let mut client = server.connect()?;
        client.request_ok("GET", "/api/v2/alerts/groups", b"")?;
        client.request_ok("GET", SILENCES, b"").map(drop)
    };
    let millis_each = |work: &dyn Fn(usize) -> Result<(), String>| {
        let (seconds, ()) = server.cpu_of(|| (1..=TIMES).try_for_each(work))?;
        Ok::<_, String>(seconds * 1000.0 / TIMES as f64)
    };
    // Both servers remember which silences match an alert, so the first poll is not typical.
    post(0).and_then(|()| poll(0))?;
    let muted: Vec<Value> = server.json("/api/v2/alerts?active=false&inhibited=false")?;
    if muted.is_empty() {
        return Err("no alert is silenced".into());
    }
    let (posts, polls) = (millis_each(&post)?, millis_each(&poll)?);
    let reloads = millis_each(&|added| server.reload(&config(teams + added)))?;
    Ok(vec![posts, polls, reloads, server.resident()? / MIB])
}

fn config(teams: usize) -> String {
    let rule = |n| {
        let (source, target) = (format!("alertname=Down{n}"), "severity=~\"warning|info\"");
        json!({"source_matchers": [source], "target_matchers": [target], "equal": ["instance"]})
    };
    let mut config = teams::config(teams, teams::integrations);
    config["inhibit_rules"] = (0..50).map(rule).collect();
    config.to_string()
}

/// Returns the POST bodies of one round. Every twentieth alert inhibits the one before it.
fn alerts(numbers: Range<usize>, teams: usize, starts: &str, round: usize) -> Vec<Vec<u8>> {
    let ends = load::from_now(Duration::from_secs(3600));
    let alert = |&n: &usize| {
        let (name, severity, host) = match n % 20 {
            19 => (format!("Down{}", n / 20 % 50), "critical", n - 1),
            _ => (format!("Rule{}", n / teams % 2), "warning", n),
        };
        let labels = json!({
            "alertname": name,
            "env": "prod",
            "instance": format!("host-{host:05}.dc1.example.com:9100"),
            "namespace": format!("prod-team-{}", n % teams),
            "pod": format!("app-{n:05}-7f9c8d6b5"),
            "severity": severity,
        });
        let annotations = json!({
            "summary": format!("Pod {n} is at {round}.{} %", n % 97),
            "description": "Check the dashboard, then the logs of the pod. ".repeat(10),
        });
        json!({"labels": labels, "annotations": annotations, "startsAt": starts, "endsAt": ends})
            .to_string()
    };
    Vec::from_iter(numbers).chunks(load::BATCH).map(|it| load::body(it.iter().map(alert))).collect()
}

/// Returns the POST body of a silence for every seventh host, most of which have no alert.
fn silence(n: usize) -> Vec<u8> {
    let host = n * 7;
    let (name, value) = match n % 5 {
        0 | 1 => ("instance", format!("host-{host:05}.dc1.example.com:9100")),
        2 => ("instance", format!("host-{host:05}.*")),
        3 => ("pod", format!(".*-{host:05}-.*")),
        _ if n % 20 == 4 => ("instance", teams::host_list(host, 101)),
        _ => ("instance", format!("(host|node)-{host:05}.dc[0-9].*")),
    };
    teams::silence(&json!([
        {"name": "env", "value": "prod", "isRegex": false},
        {"name": name, "value": value, "isRegex": n % 5 > 1},
    ]))
}
