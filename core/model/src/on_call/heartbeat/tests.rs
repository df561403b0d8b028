//! The records of heartbeats, and the times of schedules.

use alloc::string::ToString as _;

use campana_base::time::rfc3339::utc_millis;

use super::*;
use crate::{
    interval::parse_location,
    nflog::{Entry, Value},
    on_call::{job_result::FailureReason, record::Record},
};

const AT: Timestamp = Timestamp::from_parts(1_800_000_000, 5);

pub(super) fn heartbeat(expect: Labels) -> Heartbeat {
    Heartbeat {
        name: "job".into(),
        matchers: Matchers::default(),
        expect,
        period: Period::Switch,
        alert_labels: Labels::empty(),
        annotations: Labels::empty(),
        texts: ResultTexts::default(),
        includes_output: false,
    }
}

#[test]
fn the_samples_of_format_1_are_written_and_read() {
    let key = heartbeat(Labels::empty()).id().encode();
    assert_eq!(
        [&*key.group_key, &key.receiver, &key.integration],
        ["campana/heartbeat", "job", "-"]
    );
    assert_eq!(
        &*heartbeat(Labels::from_pairs([("a", "b")])).id().encode().integration,
        "608891b6a4fd3588"
    );
    let failure = FailureReason::Reported("".into()).into();
    for (sign, field, timestamp) in [
        (Sign::Beat(AT), "beat", AT),
        (Sign::Failed { at: AT, since: AT, beat: None, configured: None, failure }, "failed", AT),
        (Sign::Configured(AT), "configured", Timestamp::from_micros(15_379_869_184)),
    ] {
        let fields = [("format", 1), (field, 1_800_000_000_000_000_005)];
        let mut sample = Entry {
            receiver_data: fields.map(|(name, value)| (name.into(), Value::Int(value))).into(),
            ..Entry::of_nothing(timestamp, Timestamp::from_parts(1_800_432_000, 5))
        };
        let id = Id::decode(&key).expect("reserved");
        assert_eq!(sign.to_record(AT, None).encode(), sample);
        assert_eq!(Sign::of(&Record::decode(&id, &sample)), Some(&sign));
        sample.receiver_data.insert("format".into(), Value::Int(2));
        assert_eq!(Sign::of(&Record::decode(&id, &sample)), None);
    }
}

#[test]
fn the_next_times_of_a_schedule_are_those_of_cron() {
    // 2027-03-28 and 2027-10-31 at 00:00 UTC. The clocks of Berlin change an hour later.
    let (spring, autumn) = (1_806_192_000, 1_824_940_800);
    for (expression, after, expected) in [
        ("30 2 * * *", spring, ["03-29T00:30", "03-30T00:30", "03-31T00:30"]),
        ("10,40 2,3 * * *", spring, ["03-28T01:10", "03-28T01:40", "03-29T00:10"]),
        ("0 2,3 * * *", spring, ["03-28T01:00", "03-29T00:00", "03-29T01:00"]),
        ("30 2 * * *", autumn, ["10-31T00:30", "11-01T01:30", "11-02T01:30"]),
        ("*/30 * * * *", autumn, ["10-31T00:30", "10-31T01:00", "10-31T01:30"]),
        ("15 */2 * * *", spring, ["03-28T02:15", "03-28T04:15", "03-28T06:15"]),
        ("@hourly", autumn, ["10-31T01:00", "10-31T02:00", "10-31T03:00"]),
        ("0/30 1-3 * * *", autumn, ["10-31T00:30", "10-31T02:00", "10-31T02:30"]),
        ("@daily", spring, ["03-28T22:00", "03-29T22:00", "03-30T22:00"]),
        ("@midnight", spring, ["03-28T22:00", "03-29T22:00", "03-30T22:00"]),
        ("@weekly", spring, ["04-03T22:00", "04-10T22:00", "04-17T22:00"]),
        ("@monthly", spring, ["03-31T22:00", "04-30T22:00", "05-31T22:00"]),
        ("@yearly", spring, ["12-31T23:00"; 3]),
        ("@annually", spring, ["12-31T23:00"; 3]),
        ("5/20 12 * * *", spring, ["03-28T10:05", "03-28T10:25", "03-28T10:45"]),
        ("0 12 ? April Monday-tuesday", spring, ["04-05T10:00", "04-06T10:00", "04-12T10:00"]),
        ("30 2 * * *", autumn + 4000, ["11-01T01:30", "11-02T01:30", "11-03T01:30"]),
        ("0 12 * * fri-sun", spring, ["03-28T10:00", "04-02T10:00", "04-03T10:00"]),
        ("0 12 * * 7", spring, ["03-28T10:00", "04-04T10:00", "04-11T10:00"]),
        // Either field selects a day, unless one begins with a star.
        ("0 12 1 * 1", spring, ["03-29T10:00", "04-01T10:00", "04-05T10:00"]),
        ("0 12 */2 * 1", spring, ["03-29T10:00", "04-05T10:00", "04-19T10:00"]),
        ("0 12 31 * *", spring, ["03-31T10:00", "05-31T10:00", "07-31T10:00"]),
    ] {
        let berlin = parse_location("Europe/Berlin").expect("a zone");
        let schedule = JobSchedule::new(expression, berlin, Duration::ZERO).expect(expression);
        let mut at = Timestamp::from_parts(after, 0);
        let found = [(); 3].map(|()| {
            at = schedule.next_after(at);
            utc_millis(at)["2027-".len().."2027-01-01T00:00".len()].to_string()
        });
        assert_eq!(found, expected, "{expression}");
    }
}
