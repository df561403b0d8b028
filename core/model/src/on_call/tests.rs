//! Tests of the records and rules, without a node.

use alloc::{format, string::ToString as _, sync::Arc, vec};
use core::time::Duration;

use campana_base::time::Timestamp;
use campana_labels::{Labels, Matcher, Matchers, Op};
use proptest::prelude::*;

use super::{
    acknowledgement::ACKNOWLEDGED_ALERTS_MAX,
    escalation::Count,
    record::{Content, Id, Record},
    *,
};
use crate::{
    alert::{
        self, AlertBatch, Store,
        firing::{Cause, End, Evidence, Status},
    },
    mesh,
    nflog::{self, Value},
};

const HOUR: Duration = Duration::from_secs(3600);

fn at(seconds: i64) -> Timestamp {
    Timestamp::from_parts(1_800_000_000 + seconds, 0)
}

/// Returns a store with firing alerts named `A`.
fn store(count: usize) -> Store {
    let (mut store, mut batch) = (Store::new(0), AlertBatch::new());
    for instance in 0..count {
        let labels = Labels::from_pairs([("alertname", "A"), ("instance", &instance.to_string())]);
        batch.push_labels(&labels, &Labels::empty(), "", (None, None));
    }
    for posted in batch.iter() {
        let times = alert::AlertTimes::new(None, None, HOUR, at(0)).expect("valid");
        store.post(None, &posted, times, at(0)).expect("there is no limit");
    }
    store
}

fn draft() -> AcknowledgementDraft {
    let matcher = Matcher::new("alertname", Op::Equal, "A").expect("valid");
    AcknowledgementDraft::new(vec![Matchers::new(vec![matcher])], "on-call".into(), "".into(), None)
}

fn accept(
    draft: &AcknowledgementDraft,
    store: &Store,
) -> Result<Acknowledgement, AcknowledgementError> {
    let alerts = store.iter().map(|(_, entry)| entry);
    draft.accept(at(10), &AcknowledgementSettings::default(), alerts, "id".into())
}

fn encode(acknowledgement: &Acknowledgement) -> (nflog::Key, nflog::Entry) {
    let record =
        Record::new(at(10), at(20), Content::Acknowledgement(Arc::new(acknowledgement.clone())));
    (Id::Acknowledgement(acknowledgement.id.clone()).encode(), record.encode())
}

fn read_sample(sample: &str) -> OnCallStore {
    let bytes = mesh::from_hex(&sample.replace('\n', ""));
    let entries = mesh::nflog_records(&bytes)
        .map(|record| nflog::wire::from_wire(record.expect("a record")).expect("valid"));
    OnCallStore::extract(&mut entries.collect(), Duration::ZERO)
}

#[test]
fn overrides_group_counts_and_failed_jobs_in_format_1_are_read_and_expire() {
    let mut records = read_sample(include_str!("../../testdata/on_call/schedules-format-1.hex"));
    let replacement = records.overrides().get("id").expect("an override");
    assert_eq!(
        [&*replacement.schedule, &replacement.person, &replacement.created_by],
        ["db", "bob", "ann"]
    );
    assert_eq!(
        [replacement.created_at, replacement.starts_at, replacement.ends_at],
        [0, 10, 20].map(at)
    );
    let count = records.count("chat", 7).expect("a count");
    assert_eq!([5, 6].map(|own| count.start(Per::Group, at(own))), [2, 6].map(at));
    let job = records.get(&Id::Heartbeat("job".into(), None)).map(|record| &record.content);
    assert_eq!(
        job,
        Some(&Content::Heartbeat(heartbeat::Sign::Failed {
            at: at(7),
            since: at(7),
            beat: Some(at(3)),
            configured: None,
            failure: job_result::FailureReason::Reported("".into()).into(),
        }))
    );
    records.sweep(at(432_000), None, 10);
    assert_eq!(records.overrides().iter().count(), 0);
}

#[test]
fn records_in_format_1_are_read() {
    let records = read_sample(include_str!("../../testdata/on_call/format-1.hex"));
    let (store, index) = (store(2), records.acknowledgements());
    let [first, second] =
        [0, 1].map(|id| store.get(campana_base::id::AlertId(id)).expect("stored"));
    let found = index.active(first.nflog_hash, at(30)).expect("acknowledged");
    assert_eq!(**found, accept(&draft(), &store).expect("valid"));
    assert_eq!(index.active(second.nflog_hash, at(30)), None, "it has resolved");
    let count = records.count("chat", first.nflog_hash);
    assert_eq!(count, Some(Count { not_before: at(0), since: Some(at(5)), ..Count::default() }));
}

#[test]
fn a_record_in_another_format_acknowledges_nothing() {
    let acknowledgement = accept(&draft(), &store(1)).expect("valid");
    let (key, mut entry) = encode(&acknowledgement);
    entry.receiver_data.insert("format".into(), Value::Int(2));
    assert_eq!(Acknowledgement::from_entry(&key, &entry), None);
}

#[test]
fn an_invalid_acknowledgement_is_rejected_with_its_cause() {
    let long = |bytes| Arc::from("x".repeat(bytes));
    let other = Matchers::new(vec![Matcher::new("alertname", Op::Equal, "B").expect("valid")]);
    let cases = [
        (AcknowledgementDraft { matcher_sets: vec![], ..draft() }, "at least one matcher"),
        (AcknowledgementDraft { matcher_sets: vec![other], ..draft() }, "no firing alert matches"),
        (AcknowledgementDraft { created_by: " ".into(), ..draft() }, "needs an author"),
        (AcknowledgementDraft { created_by: long(257), ..draft() }, "257 bytes; the limit is 256"),
        (AcknowledgementDraft { comment: long(16_385), ..draft() }, "the comment is too long"),
        (AcknowledgementDraft { duration: Some(Duration::ZERO), ..draft() }, "greater than zero"),
        (AcknowledgementDraft { duration: Some(HOUR * 97), ..draft() }, "at most 4d"),
    ];
    for (draft, expected) in cases {
        let error = accept(&draft, &store(1)).expect_err(expected).to_string();
        assert!(error.contains(expected), "{error}");
    }
    let count = ACKNOWLEDGED_ALERTS_MAX + 1;
    assert_eq!(accept(&draft(), &store(count)), Err(AcknowledgementError::TooManyAlerts(count)));
}

fn count() -> impl Strategy<Value = Count> {
    (0..4_i64, proptest::option::of(0..4_i64)).prop_map(|(not_before, since)| Count {
        not_before: at(not_before),
        since: since.map(|since| at(not_before + since)),
        ..Count::default()
    })
}

#[test]
fn the_end_of_a_firing_is_read_and_written_with_the_fields_of_later_versions() {
    let times =
        [("ended", 1), ("seen", 2)].map(|(name, second)| (name, Value::Int(at(second).as_nanos())));
    let texts = [("cause", "expired"), ("status", "revoked"), ("later", "kept")];
    let fields = texts.map(|(name, text)| (name, Value::Str(text.into()))).into_iter().chain(times);
    let fields =
        fields.chain([("format", Value::Int(1))]).map(|(name, value)| (name.into(), value));
    let sample = nflog::Entry::new(at(2), at(9), vec![], vec![], fields.collect());
    let record = Record::decode(&Id::AcknowledgedFiring(1, "id".into()), &sample);
    let end = End { at: at(1), seen_at: at(2), cause: Cause::Expired, status: Status::Revoked };
    assert_eq!((record.encode(), record.content), (sample, Content::AcknowledgedFiring(end)));
}

/// Lets members see different events, with gossip in between. Returns their stores.
fn diverge(events: &[(usize, u8, i64)]) -> [OnCallStore; 3] {
    let acknowledgement = accept(&draft(), &store(1)).expect("valid");
    let (hash, chat) = (acknowledgement.alerts[0], Arc::from("chat"));
    let mut members: [OnCallStore; 3] = Default::default();
    members
        .iter_mut()
        .for_each(|member| member.write_acknowledgement(at(10), &acknowledgement, Duration::ZERO));
    for (second, &(member, kind, age)) in (11..).zip(events) {
        let (now, then, own) = (at(second), at(second - age), &mut members[member]);
        let count = own.count(&chat, hash).unwrap_or_default();
        let ended = Evidence::Ended(End::new(then, now, Cause::Resolved));
        match kind {
            0..3 => {
                let evidence = [ended, Evidence::FiresSince(then), Evidence::ResolutionSent(now)]
                    [usize::from(kind)];
                own.update_acknowledgements(now, hash, evidence, &(now..now));
                own.update_counts(now, hash, evidence, |_, _, _| true);
            }
            3 => own.write_count(now, &chat, hash, count.muted(now)),
            4 | 5 if count.since.is_none() => own.write_count(now, &chat, hash, count.started(now)),
            _ => _ = gossip(&mut members, member, now),
        }
    }
    members
}

/// Sends all records of one member to all. Returns whether that changed any.
fn gossip(members: &mut [OnCallStore; 3], from: usize, now: Timestamp) -> bool {
    let changes = |members: &[OnCallStore; 3]| members.each_ref().map(OnCallStore::unpublished);
    let before = changes(members);
    for (key, entry) in members[from].snapshot().encode() {
        let id = Id::decode(&key).expect("reserved");
        for (down_at, member) in [0, 15, 20].into_iter().zip(&mut *members) {
            member.merge(now, &id, Record::decode(&id, &entry), &(at(down_at)..at(down_at + 5)));
        }
    }
    changes(members) != before
}

proptest! {
    #[test]
    fn members_agree_on_an_acknowledgement_and_stop_correcting_each_other(
        events in proptest::collection::vec((0..3_usize, 0..7_u8, 0..8_i64), 0..30),
    ) {
        let mut members = diverge(&events);
        let mut round = || [0, 1, 2].map(|from| gossip(&mut members, from, at(100)));
        prop_assert!((0..10).any(|_| round() == [false; 3]));
        let all = members.each_ref().map(|member| member.acknowledgements());
        let is_active = all.map(|all| all.iter().all(|one| all.is_active(one, at(100))));
        prop_assert_eq!(is_active, [is_active[0]; 3]);
    }

    #[test]
    fn any_text_survives_the_record(
        name in "\\PC{1,4}",
        value in "(?s).{0,8}",
        text in "(?s).{0,8}",
    ) {
        let mut draft = AcknowledgementDraft { comment: text.as_str().into(), ..draft() };
        draft.created_by = format!("a{text}").into();
        let odd = Matcher::new(&name, Op::NotEqual, &value).expect("no regular expression");
        draft.matcher_sets.push(Matchers::new(vec![odd]));
        let acknowledgement = accept(&draft, &store(1)).expect("valid");
        let (key, entry) = encode(&acknowledgement);
        let read = Acknowledgement::from_entry(&key, &entry);
        prop_assert_eq!(read, Some(acknowledgement));
    }

    #[test]
    fn a_peer_never_delays_a_count_and_two_members_never_swap(own in count(), other in count()) {
        if own.adopts(other) {
            prop_assert!(other.since.is_some());
            prop_assert!(own.since.is_none() || other.since < own.since);
            prop_assert!(!other.adopts(own));
        }
    }
}

#[test]
fn only_what_has_ended_follows_the_data_retention() {
    let mut records = OnCallStore::extract(&mut vec![], Duration::from_secs(5));
    let (acknowledgement, chat) = (accept(&draft(), &store(1)).expect("valid"), Arc::from("chat"));
    records.write_acknowledgement(at(10), &acknowledgement, Duration::from_secs(60));
    (1..=2).for_each(|hash| {
        records.write_count(at(10), &chat, hash, Count::default().started(at(10)))
    });
    let ended = Evidence::Ended(End::new(at(20), at(20), Cause::Resolved));
    records.update_counts(at(20), 1, ended, |_, _, _| true);
    let after_end = |seconds| acknowledgement.ends_at + Duration::from_secs(seconds);
    let left = [at(24), at(25), after_end(59), after_end(60)].map(|now| {
        records.sweep(now, None, usize::MAX);
        records.len()
    });
    assert_eq!(left, [3, 2, 2, 1]);
    assert_eq!(records.count(&chat, 2).and_then(|count| count.since), Some(at(10)));
}

#[test]
fn concurrent_counts_converge_without_further_broadcasts() {
    let (mut members, chat): ([OnCallStore; 3], _) = (Default::default(), Arc::from("chat"));
    for (millis, member) in (0..).zip(&mut members) {
        let now = at(10) + Duration::from_millis(millis);
        member.write_count(now, &chat, 1, Count::default().started(now));
        member.poll();
    }
    (0..3).rev().for_each(|from| _ = gossip(&mut members, from, at(11)));
    for mut member in members {
        assert_eq!(member.count(&chat, 1).and_then(|count| count.since), Some(at(10)));
        assert!(core::iter::from_fn(|| member.poll()).all(|change| !change.is_shared));
    }
}

#[test]
fn the_later_reading_of_a_reply_wins_unless_the_earlier_one_was_ended() {
    let first = accept(&draft(), &store(1)).expect("valid");
    let id = Id::Acknowledgement(first.id.clone());
    let record = |written, starts, ends| {
        let read = Acknowledgement { starts_at: at(starts), ends_at: at(ends), ..first.clone() };
        Record::new(at(written), at(9000), Content::Acknowledgement(Arc::new(read)))
    };
    for (own, ends_at) in [(record(10, 10, 110), 113), (record(12, 10, 12), 12)] {
        let mut records = OnCallStore::default();
        for version in [own, record(13, 13, 113)] {
            records.merge(at(14), &id, version, &(at(0)..at(0)));
        }
        let merged = records.acknowledgements().get(&first.id).expect("stored");
        assert_eq!(merged.ends_at, at(ends_at));
    }
}
