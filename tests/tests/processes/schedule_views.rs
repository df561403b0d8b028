//! Schedules and overrides in the API, campanactl, calendars, reloads and reports.

use std::{fs, path::Path, process::Command, thread, time::Duration};

use campana_core::time::rfc3339::utc_millis;
use campana_tests::{
    cluster::{SETTLE_TIMEOUT, wait},
    drivers::{Ctl, Output, ctl},
    host::Host,
    scenario::alert,
};
use serde_json::{Value, json};
use tempfile::TempDir;

campana_tests::on_both! {
    an_override_survives_a_kill_and_can_be_ended,
    bad_overrides_are_refused_with_the_fix,
    what_if_a_dry_run_and_a_reload_list_the_shifts_that_change_hands,
    the_report_counts_the_pages_of_each_person,
    a_receiver_test_pages_the_person_on_call,
    an_override_of_an_absent_person_causes_warnings,
    bundles_and_generated_tests_have_schedules_and_overrides,
    an_independent_parser_reads_the_calendar: "needs the Python module icalendar",
}

const MAIN: &str = "
route: {receiver: duty, group_by: [alertname], group_wait: 0s}
receivers: [{name: duty}, {name: all, log_configs: [{}]}, {name: a, log_configs: [{}]},
  {name: b, log_configs: [{}]}, {name: c, log_configs: [{}]}]
";

const ODD_NAME: &str = r"<b>x</b>; y, \z 当番当番当番当番当番当番当番当番当番当番当番当番";
const ALWAYS_ANN: &str = "{from: 2020-01-06T09:00, every: 1w, people: [ann]}";

fn write_extensions(directory: &TempDir, zone: &str, rotations: &str) {
    let text = format!(
        "people: [{{name: ann, via: {{push: a}}}}, {{name: bob, via: {{push: b}}}}, \
         {{name: '{ODD_NAME}', via: {{push: c}}}}]\n\
         schedules: [{{name: db, location: {zone}, fallback: all, rotations: [{rotations}]}}]\n\
         receivers: [{{name: duty, on_call: {{schedule: db, via: push}}}}]\n"
    );
    fs::write(directory.path().join("extensions.yml"), text).expect("it is writable");
    fs::write(directory.path().join("main.yml"), MAIN).expect("it is writable");
}

struct Team {
    host: Host,
    directory: TempDir,
}

impl Team {
    fn start(executable: &Path) -> Self {
        let directory = campana_tests::tempdir();
        write_extensions(&directory, "Asia/Tokyo", ALWAYS_ANN);
        let file =
            format!("--config.extensions-file={}/extensions.yml", directory.path().display());
        let flags = [file, "--dispatch.warm-up=0s".into()];
        Self { host: Host::start(executable, MAIN, &flags).expect("it starts"), directory }
    }

    fn ctl(&self, line: &str) -> Output {
        let words: Vec<&str> = line.split(' ').collect();
        Ctl::new(&self.directory).server(&self.host.program().url()).run(&words)
    }

    fn json(&self, line: &str) -> Value {
        self.ctl(&format!("{line} -ojson")).success().parse().expect("JSON")
    }

    #[track_caller]
    fn call(&self, method: &str, path: &str, body: &str, status: u16) -> String {
        let response = self.host.program().request(method, path, body.as_bytes());
        let response = response.expect("a response");
        assert_eq!(response.status, status, "{}", response.text());
        response.text()
    }

    fn date_in(&self, days: u64) -> String {
        utc_millis(self.host.wall() + Duration::from_secs(days * 86_400))[..10].to_owned()
    }
}

#[test]
fn files_are_shown_offline_across_a_clock_change() {
    let directory = campana_tests::tempdir();
    let rotation = "{from: 2027-03-22T09:00, every: 2w, people: [ann, bob]}";
    write_extensions(&directory, "Europe/Berlin", rotation);
    let files = ["--config.file=main.yml", "--config.extensions-file=extensions.yml"];
    let shown = ctl(&directory, &["schedule", "show", "--at=2027-03-22 08:59", files[0], files[1]]);
    let expected = "Schedule db (Europe/Berlin)
On call: all (fallback)
Next: all (fallback)

Starts At                    Ends At                      Person
Mon 2027-03-22 08:59 +01:00  Mon 2027-03-22 09:00 +01:00  all (fallback)
Mon 2027-03-22 09:00 +01:00  Mon 2027-04-05 09:00 +02:00  ann
Mon 2027-04-05 09:00 +02:00  Mon 2027-04-19 09:00 +02:00  bob
Mon 2027-04-19 09:00 +02:00  Mon 2027-05-03 09:00 +02:00  ann
";
    assert_eq!(shown.success(), expected);
}

#[test]
fn an_absence_is_shown_even_if_it_moves_no_shift() {
    let directory = campana_tests::tempdir();
    write_extensions(&directory, "UTC", "{from: 2027-03-22T09:00, every: 4w, people: [ann, bob]}");
    let file = directory.path().join("extensions.yml");
    let away = "{name: bob, away: [{from: 2027-03-24, until: 2027-03-26}],";
    let text = fs::read_to_string(&file).expect("it exists").replace("{name: bob,", away);
    fs::write(&file, text).expect("it is writable");
    let files = ["--config.file=main.yml", "--config.extensions-file=extensions.yml"];
    let shown = ctl(&directory, &["schedule", "show", "--at=2027-03-22 09:00", files[0], files[1]]);
    let expected = "
Away From                    Until                        Person
Wed 2027-03-24 00:00 +00:00  Fri 2027-03-26 00:00 +00:00  bob
";
    assert!(shown.out.ends_with(expected), "{}", shown.out);
}

fn an_override_survives_a_kill_and_can_be_ended(executable: &Path) {
    let mut team = Team::start(executable);
    let id = team.ctl("schedule override db bob --duration=1h --author=cem").success();
    team.host.kill();
    team.host.start_again().expect("it starts");
    let shown = team.json("schedule show db")[0].take();
    assert_eq!([&shown["onCall"], &shown["next"]], ["bob", "ann"]);
    assert_eq!(shown["shifts"][0]["overrideID"], id.trim());
    let listed = team.json("schedule overrides")[0].take();
    assert_eq!([&listed["createdBy"], &listed["state"]], ["cem", "active"]);
    team.ctl(&format!("schedule end {}", id.trim())).success();
    assert_eq!(team.json("schedule show")[0]["onCall"], "ann");
    assert_eq!(team.ctl("schedule overrides -q").success(), "");
    assert_eq!(team.ctl("schedule overrides -q --expired").success(), id);

    let day = team.date_in(3);
    team.ctl(&format!("schedule override db bob --start={day}T21:00 --end={day}T14:00:00Z"))
        .success();
    let shift = team.json(&format!("schedule show --at={day}T22:00"))[0]["shifts"][0].take();
    assert_eq!(shift["startsAt"], format!("{day}T12:00:00.000Z"));
    assert_eq!(shift["endsAt"], format!("{day}T14:00:00.000Z"));
}

fn bad_overrides_are_refused_with_the_fix(executable: &Path) {
    let team = Team::start(executable);
    for (line, fix) in [
        ("override db bob", "either --duration or --end"),
        ("override db eve -d 1h", "define them under people"),
        ("override web bob -d 1h", "define it under schedules"),
        ("override db bob --end=monday", "--end: \"monday\" is not a valid time"),
        ("end 7", "see `schedule overrides`"),
    ] {
        let error = team.ctl(&format!("schedule {line}")).failure();
        assert!(error.contains(fix), "{error}");
    }
    for (body, fix) in [
        (r#"{"schedule": "db", "person": "bob", "createdBy": "bob"}"#, "needs an end"),
        (r#"{"end": "2027-01-01"}"#, "valid fields: createdBy"),
        (r#"{"endsAt": "2027-01-12 10:00"}"#, "with an offset, such as"),
        (
            r#"{"schedule": "db", "person": "bob", "createdBy": "bob",
                "endsAt": "2020-01-12 10:00:00Z"}"#,
            "in the future",
        ),
    ] {
        assert!(team.call("POST", "/api/v2/overrides", body, 400).contains(fix));
    }
    team.call("GET", "/api/v2/schedules?at=9999-01-01T00:00:00Z", "", 422);
    team.call("GET", "/api/v2/schedules/web/calendar.ics", "", 404);
    team.call("GET", "/api/v2/schedules/db/calendar.ics?person=eve", "", 404);
    assert_eq!(team.json("schedule overrides --expired"), json!([]));
}

fn what_if_a_dry_run_and_a_reload_list_the_shifts_that_change_hands(executable: &Path) {
    let team = Team::start(executable);
    team.host.post(&[alert("Down")]);
    wait("history has it", &[], SETTLE_TIMEOUT, || team.ctl("history").out.contains("Down"));
    let [from, until, late] = [3, 6, 32].map(|days| team.date_in(days));
    let rotations = format!(
        "{ALWAYS_ANN}, {{from: {from}T09:00, until: {until}T09:00, every: 1d, people: [bob]}}, \
         {{from: {late}T09:00, every: 1w, people: [bob]}}"
    );
    write_extensions(&team.directory, "Asia/Tokyo", &rotations);
    let line = format!(
        r#"schedule "db": "bob" replaces "ann" from {from}T00:00:00Z until {until}T00:00:00Z"#
    );
    let text = team.ctl("what-if main.yml --config.extensions-file=extensions.yml").text();
    assert!(text.contains(&line), "{text}");
    let report: Value = team.call("POST", "/-/reload?dry_run=true", "", 200).parse().expect("JSON");
    let change = json!({
        "schedule": "db", "before": "ann", "after": "bob",
        "startsAt": format!("{from}T00:00:00.000Z"), "endsAt": format!("{until}T00:00:00.000Z"),
    });
    assert_eq!(report["shifts"], json!([change]));
    let reload = || team.call("POST", "/-/reload", "", 200);
    assert_eq!(reload(), format!("The new configuration is active. Warnings:\n{line}\n"));
    assert!(team.host.program().wait_log(" replaces ", SETTLE_TIMEOUT));
    assert_eq!(reload(), "");
}

fn the_report_counts_the_pages_of_each_person(executable: &Path) {
    let team = Team::start(executable);
    let hour = team.host.wall().parts().0 / 3600 % 24;
    // The zones in which it is 03:00 and 15:00.
    let [night, day] = [21, 9].map(|shift| (hour + shift) % 24);
    let people = |zone: i64| {
        let path = format!("/api/v2/history/report?timezone=ZZZ{zone}");
        team.call("GET", &path, "", 200).parse::<Value>().expect("JSON")["people"].take()
    };
    team.host.post(&[alert("Own"), alert("Other")]);
    wait("ann is paged", &[], SETTLE_TIMEOUT, || people(day)[0]["pages"] == 2);
    thread::sleep(Duration::from_secs(2));
    team.ctl("ack add Other -a bob -c mine").success();
    team.ctl("ack add Own -a ann -c mine").success();
    wait("ann has answered", &[], SETTLE_TIMEOUT, || people(day)[0]["acknowledged"] == 1);
    let seconds = people(day)[0]["secondsToAcknowledge"].as_u64().expect("a number");
    assert!((2..=team.host.started().elapsed().as_secs()).contains(&seconds), "{seconds}");
    for (zone, at_night) in [(night, 2), (day, 0)] {
        let row = json!({
            "person": "ann", "pages": 2, "atNight": at_night, "acknowledged": 1,
            "secondsToAcknowledge": seconds,
        });
        assert_eq!(team.json(&format!("report --timezone=ZZZ{zone}"))["people"], json!([row]));
    }
    assert!(team.call("GET", "/history?range=day", "", 200).contains("Pages per person"));
}

fn a_receiver_test_pages_the_person_on_call(executable: &Path) {
    let team = Team::start(executable);
    team.ctl("schedule override db bob -d 1h").success();
    let files = " --config.file=main.yml --config.extensions-file=extensions.yml";
    for (flags, channel) in [("", "b"), (files, "a")] {
        let results = team.json(&format!("receiver test duty{flags}"));
        assert_eq!(results.as_object().map(|it| it.len()), Some(1), "{results}");
        assert_eq!(results[channel][0]["firing"]["delivered"], true, "{results}");
    }
}

fn an_override_of_an_absent_person_causes_warnings(executable: &Path) {
    let team = Team::start(executable);
    let [start, from, until, end] = [3, 4, 6, 8].map(|days| team.date_in(days));
    let take =
        |start, end| team.ctl(&format!("schedule override db bob --start={start} --end={end}"));
    let taken = take(&start, &until);
    assert_eq!((taken.code, &*taken.err), (0, ""));

    // Bob is in no rotation.
    let file = team.directory.path().join("extensions.yml");
    let away = format!("{{name: bob, away: [{{from: {from}T09:00, until: {until}T09:00}}],");
    let text = fs::read_to_string(&file).expect("it exists").replace("{name: bob,", &away);
    fs::write(&file, text).expect("it is writable");
    let warning = format!("pages bob, who is away from {from}T00:00:00Z until {until}T00:00:00Z");
    let reloaded = team.call("POST", "/-/reload", "", 200);
    assert!(
        reloaded.contains(&format!("{} of schedule \"db\" {warning}", taken.out.trim())),
        "{reloaded}"
    );
    assert_eq!(team.json("schedule overrides")[0]["warning"], warning);
    assert!(team.call("GET", "/on-call", "", 200).contains("pages bob, who is away from "));

    let warned = take(&until, &end).err;
    assert!(
        warned.contains("bob is away from ") && warned.contains(&format!("{until} 09:00")),
        "{warned}"
    );
    assert_eq!(take(&end, &team.date_in(9)).err, "", "he is back by then");
}

fn bundles_and_generated_tests_have_schedules_and_overrides(executable: &Path) {
    let team = Team::start(executable);
    team.ctl("schedule override db bob -d 1h").success();
    team.host.post(&[alert("Down")]);
    wait("bob is paged", &[], SETTLE_TIMEOUT, || team.ctl("history").out.contains("b log[0]"));
    let test = team.ctl("history test").success();
    assert!(test.contains("receiver: b\n") && !test.contains("receiver: a\n"), "{test}");

    team.ctl("bundle shared").success();
    let file = team.directory.path().join("extensions.yml");
    let text = fs::read_to_string(&file).expect("it exists");
    let more = "escalations: [{receiver: duty, steps: [{after: 30s, receiver: c}], repeat: 40s}]";
    fs::write(&file, text + more).expect("it is writable");
    let text = team
        .ctl("what-if main.yml --config.extensions-file=extensions.yml --history=shared")
        .text();
    assert!(text.contains("after the last record, in which escalations repeat"), "{text}");
    assert!(!text.contains("routes that delivered no alert"), "{text}");
}

fn an_independent_parser_reads_the_calendar(executable: &Path) {
    const PARSE: &str = "
import icalendar, json, sys
events = icalendar.Calendar.from_ical(sys.argv[1]).walk('VEVENT')
assert not any(it.errors for it in events) and len({it['uid'] for it in events}) == len(events)
times = lambda it: [it.decoded(key).isoformat() for key in ('dtstart', 'dtend')]
print(json.dumps([[it['summary'], *times(it), it['uid']] for it in events]))
";
    let team = Team::start(executable);
    let events = |query: &str| -> Vec<[String; 4]> {
        let text = team.call("GET", &format!("/api/v2/schedules/db/calendar.ics{query}"), "", 200);
        assert!(text.split("\r\n").all(|line| line.len() <= 75 && !line.contains('\n')), "{text}");
        assert!(text.contains("\r\nREFRESH-INTERVAL;VALUE=DURATION:PT1H\r\n"), "{text}");
        let parsed = Output::of(Command::new("/usr/bin/python3").args(["-c", PARSE, &text]));
        serde_json::from_str(&parsed.success()).expect("JSON")
    };
    let (before, day) = (events(""), team.date_in(20));
    let [start, end] = [12, 14].map(|hour| format!("{day}T{hour}:00:00+00:00"));
    let body = json!({
        "schedule": "db", "person": ODD_NAME, "createdBy": "ann", "startsAt": start, "endsAt": end,
    });
    team.call("POST", "/api/v2/overrides", &body.to_string(), 200);
    let (all, of_ann) = (events(""), events("?person=ann"));
    assert!(all.windows(2).all(|pair| pair[0][2] == pair[1][1]), "no gaps: {all:?}");
    assert!(before.contains(&all[0]) && all[0][1].ends_with("T00:00:00+00:00"), "{all:?}");
    let others: Vec<_> = all.iter().filter(|it| !of_ann.contains(it)).map(|it| &it[..3]).collect();
    assert_eq!(others, [[format!("{ODD_NAME} on call for db"), start, end]]);
}
