//! Who is on call under a file, and bad input.

use alloc::{
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::time::{Timestamp, rfc3339::parse_rfc3339};
use campana_labels::Mode;
use campana_model::on_call::{OverrideDraft, OverrideError, Overrides};

use crate::{Config, ConfigError, LoadOptions, Origin, load};

const FILES: &str = "route: {receiver: duty}
receivers: [{name: duty}, {name: log, log_configs: [{}]}]
time_intervals: [{name: work, time_intervals: [{weekdays: ['monday:friday'], location: UTC}]}]
--- # campana extensions file: more.yml
people: [{name: ann, via: {push: log}}, {name: bob, via: {push: log}},
  {name: cem, via: {push: log}}, {name: dee, via: {push: log}}]
schedules:
- {name: db, location: Europe/Berlin, fallback: log, rotations: [
  {from: 2027-01-04T09:00, every: 1w, people: [ann, bob, cem]},
  {from: 2027-02-08 09:00, every: 7d, people: [cem, dee, ann, bob]}]}
receivers: [{name: duty, on_call: {schedule: db, via: push}}]
escalations: [{receiver: duty, steps: [{after: 10m, receiver: log}], repeat: 20m}]
";

fn edited(edits: &[(&str, &str)]) -> Result<Config, ConfigError> {
    let text = edits.iter().fold(String::from(FILES), |text, it| text.replace(it.0, it.1));
    let options = LoadOptions { mode: Mode::Utf8, retention: Duration::MAX };
    load(text.as_bytes(), &Origin { file: "main.yml", directory: "" }, &options)
}

fn time(text: &str) -> Timestamp {
    parse_rfc3339(text).unwrap().at
}

fn winter(text: &str) -> Timestamp {
    time(&format!("2027-{text}:00+01:00"))
}

/// Returns the person on call and the next one.
fn people(config: &Config, overrides: &Overrides, at: Timestamp) -> String {
    let (roster, db) = (config.roster(overrides), config.extensions.schedules.get("db").unwrap());
    [roster.on_call(db, at), roster.next(db, at)].map(|it| it.map_or("-", |it| it)).join(" ")
}

#[test]
fn handoffs_follow_the_local_clock() {
    for case in [
        "America/Chicago 1w 2024-10-29T09:00 10-29T14:00 11-05T15:00",
        "America/Chicago 1w 2025-03-04T09:00 03-04T15:00 03-11T14:00",
        "Europe/London 1d 2023-10-27T08:30 10-27T07:30 10-28T07:30 10-29T08:30 10-30T08:30",
        "Europe/Berlin 1d 2027-03-27T02:30 03-27T01:30 03-28T01:00 03-29T00:30",
        "Europe/Berlin 1d 2027-10-30T02:30 10-30T00:30 10-31T00:30 11-01T01:30",
        "Europe/Berlin 12h 2027-03-27T20:00 03-27T19:00 03-28T06:00 03-28T18:00",
        "Australia/Lord_Howe 1d 2027-04-03T09:00 04-02T22:00 04-03T22:30",
        "Europe/Berlin 1w 2027-01-04 01-03T23:00 01-10T23:00",
        "America/Havana 1w 2027-01-04T09:00 01-04T13:00 01-11T13:00",
    ] {
        let words: Vec<_> = case.split(' ').collect();
        let edits = [
            ("Europe/Berlin", words[0]),
            ("1w", words[1]),
            ("2027-01-04T09:00", words[2]),
            ("2027-02-08", "2100-01-01"),
        ];
        let (config, none) = (edited(&edits).unwrap(), Overrides::default());
        let times: Vec<_> =
            words[3..].iter().map(|it| time(&format!("{}{it}:00Z", &words[2][..5]))).collect();
        let (second, db) = (Duration::from_secs(1), config.extensions.schedules.get("db").unwrap());
        let shifts =
            config.roster(&none).shifts(db, times[0] + second..times[times.len() - 1] + second);
        assert_eq!(Vec::from_iter(shifts.iter().map(|it| it.starts_at)), times, "{case}");
        for (shift, names) in shifts.iter().zip(["ann bob", "bob cem", "cem ann"]) {
            for at in [shift.starts_at, shift.starts_at + 2700 * second, shift.ends_at - second] {
                assert_eq!(people(&config, &none, at), names, "{case}");
            }
        }
    }
}

#[test]
fn the_last_active_rotation_wins() {
    let (same, weekdays) = (("", ""), ("1w", "1d, during: [work]"));
    for (edit, at, names) in [
        (same, "01-04T08:59", "- -"),
        (same, "01-11T08:59", "ann bob"),
        (same, "01-11T09:00", "bob cem"),
        (same, "02-03T12:00", "bob cem"),
        (same, "02-08T09:00", "cem dee"),
        (same, "02-15T09:00", "dee ann"),
        (("bob, cem]", "bob, cem, dee]"), "02-03T12:00", "ann bob"),
        (("7d", "7d, until: 2027-02-16"), "02-16T00:00", "ann bob"),
        (("ann, bob, cem", "ann"), "01-11T09:00", "ann -"),
        (weekdays, "01-08T12:00", "bob cem"),
        (weekdays, "01-09T12:00", "- -"),
        (weekdays, "01-11T12:00", "bob cem"),
    ] {
        assert_eq!(
            people(&edited(&[edit]).unwrap(), &Overrides::default(), winter(at)),
            names,
            "{at}"
        );
    }
}

#[test]
fn the_following_person_takes_the_turns_of_one_who_is_away() {
    let away =
        |name: &str| format!("name: {name}, away: [{{from: 2027-01-06, until: 2027-01-13T12:00}}]");
    let (none, [ann, bob, cem]) = (Overrides::default(), ["ann", "bob", "cem"].map(away));
    let edits = [("name: bob", &*bob), ("name: cem", &*cem), ("name: ann", &*ann)];
    let [one, two, all] = [1, 2, 3].map(|count| edited(&edits[..count]).unwrap());
    for (config, at, names) in [
        (&one, "01-05T23:59", "ann bob"),
        (&one, "01-06T00:00", "ann cem"),
        (&one, "01-11T09:00", "cem ann"),
        (&one, "01-13T12:00", "bob cem"),
        (&one, "01-18T09:00", "cem ann"),
        (&two, "01-11T09:00", "ann -"),
        (&all, "01-11T09:00", "- -"),
    ] {
        assert_eq!(people(config, &none, winter(at)), names, "{at}");
    }

    let (now, db) = (winter("01-11T10:00"), one.extensions.schedules.get("db").unwrap());
    let shifts = one.roster(&none).shifts(db, now..winter("01-14T00:00"));
    let shifts = shifts.iter().map(|shift| (shift.ends_at, shift.away.as_deref()));
    let expected = [(winter("01-13T12:00"), Some("bob")), (winter("01-18T09:00"), None)];
    assert_eq!(Vec::from_iter(shifts), expected);
    let calendar = one.roster(&none).calendar(db, None, now);
    assert!(calendar.contains("SUMMARY:cem on call for db (bob is away)"), "{calendar}");
    assert_eq!(
        edited(&[]).unwrap().roster(&none).describe_changes(one.roster(&none), now),
        ["schedule \"db\": \"cem\" replaces \"bob\" from 2027-01-11T09:00:00Z until \
          2027-01-13T11:00:00Z"]
    );
    let warning = &all.roster(&none).warnings(winter("01-04T09:00"))[0];
    assert!(warning.contains("from 2027-01-05T23:00:00Z") && warning.contains("is away"));

    let mut draft = OverrideDraft::new("db".into(), "bob".into(), "bob".into());
    draft.ends_at = Some(winter("01-12T00:00"));
    let mut overrides = Overrides::default();
    overrides
        .insert(draft.accept(now, &all.extensions.schedules, &none, "id".into()).unwrap().into());
    assert_eq!(people(&all, &overrides, now), "bob -");
}

#[test]
fn a_rotation_that_has_ended_may_name_a_person_who_has_left() {
    let (config, none) = (edited(&[("bob, cem]", "eve, cem]")]).unwrap(), Overrides::default());
    assert_eq!(config.roster(&none).warnings(winter("02-08T09:00")), [""; 0]);
    let errors = config.roster(&none).unfilled_turns(winter("02-08T08:59"));
    assert!(errors[0].contains("rotations[0]") && errors[0].contains("\"eve\""), "{errors:?}");
    assert_eq!(people(&config, &none, winter("01-11T09:00")), "cem ann");
    // These successors leave some time to the first rotation.
    for successor in ["7d, until: 2027-03-01", "7d, during: [work]"] {
        assert!(edited(&[("bob, cem]", "eve, cem]"), ("7d", successor)]).is_err(), "{successor}");
    }
}

#[test]
fn overrides_know_which_others_cover_them() {
    let (config, mut all, now) =
        (edited(&[]).unwrap(), Overrides::default(), winter("01-05T12:00"));
    let mut add = |person: &str, start: &str, end: &str| {
        let mut draft = OverrideDraft::new("db".into(), person.into(), person.into());
        (draft.starts_at, draft.ends_at) = (Some(winter(start)), Some(winter(end)));
        let new = draft.accept(now, &config.extensions.schedules, &all, person.into());
        all.insert(new.unwrap().into());
        let overlaps = config.roster(&all).overlaps(now);
        [person, "ann"].map(|id| overlaps[id].describe_overrides().unwrap_or_default())
    };
    assert_eq!(add("ann", "01-10T00:00", "01-12T00:00"), ["", ""]);
    assert_eq!(add("bob", "01-12T00:00", "01-13T00:00"), ["", ""]);
    assert_eq!(
        add("cem", "01-11T00:00", "01-14T00:00"),
        ["covers the overrides of ann, bob", "partly covered by the override of cem"]
    );
    assert_eq!(
        add("dee", "01-09T00:00", "01-11T00:00"),
        ["covers the override of ann", "covered by the overrides of dee, cem"]
    );
}

#[test]
fn rotations_and_people_without_a_shift_are_reported() {
    let rotation = |from: &str, rest: &str| format!("{{from: 2027-{from}T09:00, {rest}}}");
    let [old, new] = ["01-04", "03-01"].map(|it| rotation(it, "every: 1w, people: [ann, bob]"));
    let work = |rest: &str| rotation("01-04", &format!("during: [work], {rest}"));
    let (cem, ended) =
        (work("every: 1w, people: [cem]"), work("every: 1w, people: [cem], until: 2027-03-01"));
    let seven = work("every: 1d, people: [ann, ann, ann, ann, bob, dee, ann]");
    let dee = rotation("03-01", "every: 1w, people: [dee], during: [work]");
    let short = rotation("02-01", "every: 1w, people: [dee], until: 2027-02-08");
    for (rotations, expected) in [
        (&[&old, &new, &cem][..], ""),
        (&[&old, &short], ""),
        (&[&old, &ended, &new], ""),
        (&[&old, &cem, &new, &dee], ""),
        (&[&new, &old], "rotations[0]: this rotation never applies"),
        (&[&cem, &old], "rotations[0]: this rotation never applies"),
        (&[&old, &cem, &cem], "rotations[1]: this rotation never applies"),
        (&[&old, &cem, &new], "rotations[1]: this rotation no longer applies from 2027-03-01T08"),
        (&[&old, &seven], "people[5]: \"dee\" never gets a shift"),
    ] {
        let list = Vec::from_iter(rotations.iter().map(|it| &***it)).join(", ");
        let start = FILES.find("{from").unwrap();
        let config =
            edited(&[(&FILES[start..FILES.find("]}\nreceivers").unwrap()], &list)]).unwrap();
        let all = config.warnings.iter().map(|it| config.warning_text("main.yml", it));
        let found = Vec::from_iter(all.filter(|it| it.contains("rotations")));
        assert_eq!(found.len(), usize::from(!expected.is_empty()), "{list}: {found:?}");
        assert!(found.iter().all(|it| it.contains(expected)), "{list}: {found:?}");
        assert_eq!(config.untold.len(), usize::from(expected.contains("never applies")), "{list}");
    }
}

#[test]
fn printed_times_are_read() {
    let parse = |text| campana_model::on_call::parse_shift_time(text, "Asia/Tokyo").ok();
    for text in
        ["Mon 2027-01-04 09:00 +01:00", "2027-01-04 08:00:00 UTC", "2027-01-04 09:00:00 +0100"]
    {
        assert_eq!(parse(text), Some(winter("01-04T09:00")), "{text}");
    }
    assert_eq!(parse("Tue 2027-01-04 09:00 +01:00"), None);
}

#[test]
fn the_newest_override_wins_and_needs_an_end() {
    let (config, mut all, now) =
        (edited(&[]).unwrap(), Overrides::default(), winter("01-05T12:00"));
    let schedules = &config.extensions.schedules;
    let mut draft = OverrideDraft::new("db".into(), "bob".into(), "bob".into());
    assert_eq!(draft.accept(now, schedules, &all, "b".into()), Err(OverrideError::NoEnd));
    let (start, end) = (winter("01-05T21:00"), winter("01-06T01:00"));
    (draft.starts_at, draft.ends_at) = (Some(start), Some(end));
    all.insert(Arc::new(draft.accept(now, schedules, &all, "b".into()).unwrap()));
    assert_eq!(
        [now, start, end].map(|at| people(&config, &all, at)),
        ["ann bob", "bob cem", "ann bob"]
    );
    let shifts =
        config.roster(&all).shifts(schedules.get("db").unwrap(), now..winter("01-07T00:00"));
    assert_eq!(
        Vec::from_iter(shifts.iter().map(|it| it.starts_at)),
        [winter("01-04T09:00"), start, end]
    );
    draft.person = "dee".into();
    for id in 1..1000 {
        all.insert(Arc::new(draft.accept(now, schedules, &all, id.to_string().into()).unwrap()));
    }
    assert_eq!(people(&config, &all, start), "dee bob");
    assert_eq!(draft.accept(now, schedules, &all, "c".into()), Err(OverrideError::TooMany));
}

#[test]
fn future_gaps_and_intervals_without_a_zone_cause_warnings() {
    let (config, none) = (edited(&[]).unwrap(), Overrides::default());
    assert_eq!((&config.warnings, &config.untold), (&Vec::new(), &Vec::new()));
    assert_eq!(config.roster(&none).warnings(winter("01-04T09:00")), [""; 0]);
    let config = edited(&[("1w", "1w, during: [work]"), (", location: UTC", "")]).unwrap();
    assert!(config.warnings[0].0.text.contains("has no location"));
    assert!(
        config.roster(&none).warnings(winter("01-04T09:00"))[0]
            .contains("gap from 2027-01-09T00:00:00Z")
    );
}

#[test]
fn bad_input_is_refused_with_file_line_and_fix() {
    for (old, new, line, fix) in [
        ("ann, bob]", "eve]", 6, "unknown person \"eve\"; define"),
        ("name: dee", "name: dee, away: [{from: 2027-01-04}]", 2, "needs from and until"),
        ("name: dee", "name: dee, away: [{from: 2027-01-04, until: 2027-01-04}]", 2, "is back"),
        ("name: dee", "name: dee, away: [{from: monday, until: friday}]", 2, "valid local time"),
        ("name: dee", "name: dee, location: Berlin", 2, "write an IANA name"),
        ("dee, via: {push", "dee, via: {sms", 6, "has no channel \"push\""),
        ("via: push", "via: fax", 7, "unknown channel \"fax\"; add"),
        ("schedule: db", "schedule: x", 7, "unknown schedule \"x\"; define"),
        ("push: log}}]", "push: x}}]", 2, "undefined receiver \"x\"; define"),
        ("name: dee", "name: ann", 2, "not unique; rename"),
        ("fallback: log", "fallback: x", 4, "undefined receiver"),
        ("fallback: log,", "", 4, "add fallback"),
        ("fallback: log", "fallback: duty", 7, "leads back to itself"),
        ("push: log}}]", "push: duty}}]", 7, "leads back to itself"),
        ("name: log,", "name: log, on_failure: {receiver: duty},", 7, "leads back to itself"),
        ("Europe/Berlin", "Berlin", 4, "write an IANA name"),
        ("Europe/Berlin", "Local", 4, "write an IANA name"),
        ("[ann, bob, cem]", "[]", 5, "add people"),
        ("1w", "90m", 5, "write whole hours"),
        ("1w", "0h", 5, "write whole hours"),
        ("1w", "1w, until: 2020-01-01", 5, "until is not after from"),
        ("1w", "1w, during: [x]", 5, "undefined time interval"),
        ("T09:00", "T09:00:00Z", 5, "without an offset"),
        ("02-08", "02-30", 6, "not a valid local time"),
        ("20m", "10m", 8, "repeat must be longer than 10m"),
        ("20m", "20m, per: pod", 8, "write alert or group"),
    ] {
        let error = edited(&[(old, new)]).map(drop).expect_err(new).to_string();
        assert!(error.starts_with(&format!("more.yml:{line}:")) && error.contains(fix), "{error}");
    }
}
