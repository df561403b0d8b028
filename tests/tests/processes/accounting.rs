//! Who was on call, and for how long: past shifts, and the report of a cluster.

use std::{fs, path::Path};

use campana_core::time::{Timestamp, rfc3339::parse_rfc3339};
use campana_tests::{
    cluster::{CONFIG, Member, SETTLE_TIMEOUT, Setup, free_address, wait},
    drivers::{Ctl, ctl},
};
use serde_json::Value;
use tempfile::TempDir;

campana_tests::on_both! {
    shifts_and_hours_survive_restarts_and_a_departure,
}

/// Writes a team of ann and one more person, who has the route's receiver as their channel.
fn write_team(directory: &TempDir, other: &str, away: &str) {
    let text = format!(
        "people: [{{name: ann, via: {{push: log}}, away: [{away}]}}, \
         {{name: {other}, via: {{push: team}}}}]
schedules: [{{name: db, location: UTC, fallback: log, rotations: [
  {{from: 2020-01-06T09:00, every: 1w, people: [ann]}}]}}]
receivers: [{{name: log, log_configs: [{{}}]}}]"
    );
    fs::write(directory.path().join("team.yml"), text).expect("it is writable");
}

fn time(value: &Value) -> Timestamp {
    parse_rfc3339(value.as_str().expect("a time")).expect("it is valid").at
}

fn shifts_and_hours_survive_restarts_and_a_departure(executable: &Path) {
    let directory = campana_tests::tempdir();
    write_team(&directory, "bob", "");
    let file = format!("--config.extensions-file={}/team.yml", directory.path().display());
    let start = |name, peers: &[&Member]| {
        let setup = Setup { executable, name, gossip: free_address(), config: CONFIG, log: "info" };
        Member::start_as(setup, peers, &[&file])
    };
    let mut first = start("a", &[]);
    let mut second = start("b", &[&first]);
    let run = |member: &Member, line: &str| {
        let client = Ctl::new(&directory).server(&member.program.url());
        client.run(&Vec::from_iter(line.split(' '))).success()
    };
    let recorded = |member: &Member, kind: &str| {
        let events = || member.json(&format!("/api/v2/history?kind={kind}"))["events"].take();
        wait(kind, &[member], SETTLE_TIMEOUT, || events()[0].is_object());
    };

    let id = run(&first, "schedule override db bob --duration=1h");
    let since = first.json("/api/v2/overrides")[0]["startsAt"].take();
    for member in [&first, &second] {
        recorded(member, "override");
        member.post("Down", None);
    }
    for member in [&first, &second] {
        recorded(member, "notification");
    }
    first.replace(executable);
    // Its new file begins with the override, which no later record repeats.
    let at = format!("--at={}", since.as_str().expect("a time"));
    let shifts = |member: &Member| {
        let text = run(member, &format!("schedule show db {at} -ojson"));
        let shifts = text.parse::<Value>().expect("JSON")[0]["shifts"].take();
        let mut all = shifts.as_array().expect("a list").clone();
        // The printed start of the override is rounded down.
        all.retain(|shift| time(&shift["endsAt"]).since(time(&since)).as_millis() > 1);
        all
    };
    wait("the gap has ended", &[&first], SETTLE_TIMEOUT, || {
        shifts(&first).windows(2).any(|pair| {
            let is_stop = pair[0]["unknown"].as_str().is_some_and(|why| why.contains("stopped"));
            is_stop && pair[0]["person"].is_null() && pair[1]["overrideID"] == id.trim()
        })
    });

    write_team(&directory, "cem", "{from: 2020-01-01, until: 2199-01-01}");
    second.replace(executable);
    run(&first, "reload");
    for member in [&first, &second] {
        assert_eq!(shifts(member)[0]["person"], "bob", "{}", member.name);
    }
    let page = second.program.request("GET", "/on-call", b"").expect("a response").text();
    assert!(page.contains("<bdi>ann</bdi> is away") && page.contains("Absences"), "{page}");

    let since = format!("--since={}", since.as_str().expect("a time"));
    let report = |members: &[&Member]| {
        let urls = Vec::from_iter(members.iter().map(|member| member.program.url()));
        let words = ["report", "-ojson", &since].into_iter().chain(urls.iter().map(String::as_str));
        ctl(&directory, &Vec::from_iter(words)).success().parse::<Value>().expect("JSON")
    };
    let has_stop = |report: &Value| report["gaps"].to_string().contains("stopped");
    assert!(has_stop(&report(&[&first])) && has_stop(&report(&[&second])));
    // A restart may repeat a notification, which then takes a moment to reach history.
    wait("each page counts once", &[&first, &second], SETTLE_TIMEOUT, || {
        let sent = first.notifications().len() + second.notifications().len();
        let people = report(&[&second, &first])["people"].take();
        people[0]["person"] == "bob" && people[0]["pages"] == sent
    });
    let together = report(&[&second, &first]);
    assert!(!has_stop(&together), "{together}");
    let mut hours = together["onCall"].as_array().expect("a list").iter();
    assert!(hours.any(|row| row["person"] == "bob" && row["schedule"] == "db"), "{together}");
}
