//! Hours on call, and reports of several members, from written histories.

use alloc::{format, string::String, vec::Vec};
use core::time::Duration;

use campana_base::time::{Stamp, Timestamp};
use campana_labels::Labels;
use campana_model::{
    alert::Alert,
    on_call::{OnCallStore, Override},
};
use campana_storage::history::{
    Lifecycle, NotificationFields, RecordedHistory, Writer, detail::Detail, file_name, header,
};
use serde_json::{Value, json};

use super::{Clock, Report};

/// It is noon in Tokyo when the records begin, at 03:00 UTC.
const FILES: &str = "route: {receiver: all}
receivers: [{name: all}, {name: ann-push}, {name: bob-push}]
--- # campana extensions file: more.yml
people: [{name: ann, via: {push: ann-push}, location: Asia/Tokyo},
  {name: bob, via: {push: bob-push}}]
schedules:
- {name: db, location: UTC, fallback: all, rotations: [{from: 2027-01-04, every: 1w, people: [ann]}]}
";

/// The detail with the overrides of a file, as version 0.7.0 writes [`overrides_at`].
const OVERRIDES_SAMPLE: &str = "\
    19011063616d70616e612f6f76657272696465026964012d0080809f9bacedb8f7318080819b93ca80f93100000706\
    617574686f720003616e6e07637265617465640180809f9bacedb8f73103656e64018080a9b2b890bcf73106666f72\
    6d6174010206706572736f6e0003626f62087363686564756c6500026462057374617274018080e4a6f2bebaf731";

fn at(minutes: u64) -> Timestamp {
    Timestamp::from_parts(1_799_031_600, 0) + Duration::from_secs(minutes * 60)
}

/// Returns the detail with bob's override for the second hour, unless that has ended.
fn overrides_at(minutes: u64) -> Detail {
    let (id, schedule, person, created_by) = ("id".into(), "db".into(), "bob".into(), "ann".into());
    let (starts_at, ends_at, created_at) = (at(60), at(120), at(0));
    let mut store = OnCallStore::default();
    store.write_override(
        at(0),
        Override { id, schedule, person, starts_at, ends_at, created_by, created_at },
    );
    Detail::Overrides(store.snapshot().encode_overrides(at(minutes)).collect())
}

#[derive(Clone, Copy)]
enum Step {
    Fires(&'static str),
    Ends(&'static str),
    /// A notification about an alert, to a receiver.
    Sends(&'static str, &'static str),
    PeerSends(&'static str, &'static str),
    /// A failed receipt with this error, and the age in seconds of a message that reached nobody.
    Misses(&'static str, Option<u64>),
    /// Three members call, five seconds apart, and nobody answers. This one has that position.
    MissesInTurn(u64),
    /// An alert has been firing since this minute.
    Restates(&'static str, u64),
    /// A reload without bob.
    BobLeaves,
}

/// The start, the end and the steps of a process, by their minutes.
type Run<'a> = (u64, u64, &'a [(u64, Step)]);

fn member(runs: &[Run<'_>]) -> RecordedHistory {
    let files = (1..).zip(runs).map(|(number, (start, end, steps))| {
        let mut writer = Writer::default();
        writer.run(at(*start), "", "", Lifecycle::Starts);
        writer.config(at(*start), 0, FILES);
        writer.detail(at(*start), &overrides_at(*start));
        steps.iter().for_each(|(minute, step)| write(&mut writer, at(*minute), *step));
        writer.run(at(*end), "", "", Lifecycle::Stops);
        (file_name(number), [header(at(*start).as_micros()), writer.take()].concat())
    });
    RecordedHistory::read(files.collect())
}

fn write(writer: &mut Writer, now: Timestamp, step: Step) {
    let alert = |name: &str, starts_at| Alert {
        labels: Labels::from_pairs([("alertname", name)]),
        annotations: Labels::empty(),
        generator_url: "".into(),
        starts_at: Stamp::utc(starts_at),
        ends_at: Stamp::ZERO,
        updated_at: now,
        timeout: false,
    };
    let hash = |name| alert(name, now).labels.nflog_hash();
    match step {
        Step::Fires(name) => writer.fires(now, &alert(name, now), hash(name), false),
        Step::Restates(name, start) => writer.fires(now, &alert(name, at(start)), hash(name), true),
        Step::Ends(name) => writer.ends(now, hash(name), now, true),
        Step::Sends(name, receiver) | Step::PeerSends(name, receiver) => {
            let is_own = matches!(step, Step::Sends(..));
            let (integration, group_key, reason, error) = ("webhook[0]", name, "", "");
            let (attempts, took_us) = (u32::from(is_own), 0);
            let fields = NotificationFields {
                receiver,
                integration,
                group_key,
                reason,
                error,
                attempts,
                took_us,
            };
            let now = now + Duration::from_secs(if is_own { 2 } else { 1 });
            writer.notified(now, &fields, [(hash(name), false)].into_iter());
        }
        Step::Misses(error, age) => {
            let fields = NotificationFields {
                receiver: "ann-push",
                integration: "webhook[0]",
                group_key: "A",
                reason: "",
                error,
                attempts: 0,
                took_us: age.unwrap_or(0) * 1_000_000,
            };
            writer.notified(now, &fields, [(hash("A"), false)].into_iter());
        }
        Step::MissesInTurn(position) => {
            let start = |turn: u64| now + Duration::from_secs(5 * turn);
            for turn in 0..3 {
                let call = if turn == position { Step::Sends } else { Step::PeerSends };
                write(writer, start(turn), call("A", "ann-push"));
            }
            for turn in 0..3 {
                write(writer, start(turn + 4), Step::Misses("1: busy", Some(20)));
            }
        }
        Step::BobLeaves => writer.config(now, 0, &FILES.replace("name: bob,", "name: cem,")),
    }
}

fn report(members: &[RecordedHistory]) -> Report {
    Report::of_members(members, (at(0), at(180)), &Clock::Offset(0), None)
}

/// Returns some fields of each row of a list.
fn rows(report: &Report, list: &str, fields: &[&str]) -> Value {
    let all: Value = report.json().parse().unwrap();
    let row = |row: &Value| Value::from_iter(fields.iter().map(|field| row[field].clone()));
    all[list].as_array().unwrap().iter().map(row).collect()
}

#[test]
fn hours_and_pages_follow_the_settings_of_their_time() {
    let steps = [
        (10, Step::Fires("A")),
        (11, Step::Sends("A", "ann-push")),
        (61, Step::Sends("A", "bob-push")),
        (90, Step::BobLeaves),
    ];
    let report = report(&[member(&[(0, 150, &steps)])]);
    assert_eq!(rows(&report, "onCall", &["person", "hours"]), json!([["ann", 2.0], ["bob", 0.5]]));
    let people = rows(&report, "people", &["person", "pages", "atNight"]);
    assert_eq!(people, json!([["ann", 1, 0], ["bob", 1, 1]]));
    let csv = report.csv();
    for line in
        ["person,bob,,1,1,,,,,,,0,,,\r\n", "on-call,bob,,,,,,,,,,,,db,0.50\r\n", "leave out 30m"]
    {
        assert!(csv.contains(line), "{line}: {csv}");
    }
}

#[test]
fn members_fill_each_others_gaps_and_count_each_event_once() {
    use Step::*;
    // The first member is down while B resolves and fires again, and while C fires. A third one,
    // whose history is missing, sends D.
    let first = || {
        let before = [
            (10, Fires("A")),
            (11, Sends("A", "ann-push")),
            (20, Fires("B")),
            (30, Fires("D")),
            (31, PeerSends("D", "all")),
        ];
        let after =
            [(70, Restates("A", 10)), (70, Restates("B", 20)), (110, Ends("A")), (120, Ends("B"))];
        member(&[(0, 40, &before), (70, 180, &after)])
    };
    let second = || {
        let steps = [
            (10, Fires("A")),
            (11, PeerSends("A", "ann-push")),
            (20, Fires("B")),
            (30, Fires("D")),
            (31, PeerSends("D", "all")),
            (45, Ends("B")),
            (50, Fires("B")),
            (50, Fires("C")),
            (51, Sends("C", "ann-push")),
            (52, Ends("C")),
            (80, Ends("B")),
        ];
        member(&[(0, 100, &steps)])
    };
    for members in [Vec::from([first(), second()]), Vec::from([second(), first(), second()])] {
        let report = report(&members);
        assert_eq!(rows(&report, "gaps", &[]), json!([]));
        assert_eq!(
            rows(&report, "onCall", &["person", "hours"]),
            json!([["ann", 2.0], ["bob", 1.0]])
        );
        assert_eq!(rows(&report, "people", &["person", "pages"]), json!([["ann", 2]]));
        assert_eq!(
            rows(&report, "alerts", &["alertname", "notifications", "fired", "shortLived"]),
            json!([["D", 1, 1, 0], ["A", 1, 1, 0], ["C", 1, 1, 1], ["B", 0, 2, 0]])
        );
    }
    let twice = report(&[first(), first()]);
    assert_eq!(rows(&twice, "gaps", &["cause"]), json!([["stopped"]]));
    assert_eq!(rows(&twice, "onCall", &["seconds"]), json!([[6000], [3000]]));
}

#[test]
fn members_count_each_missed_call_once() {
    use Step::*;
    // Nobody answers the first two calls, and the peer learns of the first late. One of two numbers
    // answers the third.
    let sender = [
        (10, Fires("A")),
        (11, Sends("A", "ann-push")),
        (12, Misses("1: busy", Some(60))),
        (13, Sends("A", "ann-push")),
        (14, Misses("1: busy", Some(60))),
        (15, Sends("A", "ann-push")),
        (16, Misses("2: busy", None)),
    ];
    let peer = [
        (10, Fires("A")),
        (11, PeerSends("A", "ann-push")),
        (13, PeerSends("A", "ann-push")),
        (14, Misses("1: busy", Some(180))),
        (14, Misses("1: busy", Some(60))),
        (15, PeerSends("A", "ann-push")),
        (17, Misses("2: busy", None)),
    ];
    for steps in [&[&sender][..], &[&sender, &peer], &[&peer, &sender, &peer]] {
        let report = report(&Vec::from_iter(steps.iter().map(|own| member(&[(0, 180, *own)]))));
        assert_eq!(rows(&report, "alerts", &["notifications", "failed"]), json!([[1, 3]]));
        assert_eq!(rows(&report, "people", &["person", "pages"]), json!([["ann", 1]]));
    }
}

#[test]
fn the_missed_call_of_an_absent_member_is_not_taken_for_the_next_one() {
    use Step::*;
    let history = |position| member(&[(0, 180, &[(10, Fires("A")), (11, MissesInTurn(position))])]);
    for senders in [[0, 1], [1, 0], [0, 2], [2, 0], [1, 2], [2, 1]] {
        let report = report(&senders.map(history));
        assert_eq!(rows(&report, "alerts", &["notifications", "failed"]), json!([[0, 3]]));
    }
}

#[test]
fn the_overrides_of_a_file_keep_their_format() {
    let bytes = postcard::to_vec(&overrides_at(0)).unwrap();
    assert_eq!(bytes[0], 25, "the number of the detail");
    assert_eq!(String::from_iter(bytes.iter().map(|byte| format!("{byte:02x}"))), OVERRIDES_SAMPLE);
}
