//! Tests of the records and rules, without a node.

use alloc::{format, string::ToString as _, sync::Arc, vec};
use core::time::Duration;

use proptest::prelude::*;

use super::{
    acknowledgement::ACKNOWLEDGED_ALERTS_MAX,
    escalation::Count,
    record::{Content, Id, Record},
    *,
};
use crate::{
    alert::{self, AlertBatch, Store},
    label::{Labels, Matcher, Matchers, Op},
    nflog::{self, Value},
    time::Timestamp,
    wire::mesh,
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
        let times = alert::times(None, None, HOUR, at(0)).expect("valid");
        store.upsert_found(None, &posted, times, at(0)).expect("there is no limit");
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
    let alerts = store.iter().map(|(_, it)| it);
    draft.accept(at(10), &AcknowledgementSettings::default(), alerts, "id".into())
}

fn encode(it: &Acknowledgement) -> (nflog::Key, nflog::Entry) {
    let record = Record::new(at(10), at(20), Content::Acknowledgement(Arc::new(it.clone())));
    (Id::Acknowledgement(it.id.clone()).encode(), record.encode())
}

#[test]
fn records_in_format_1_are_read() {
    let mut entries = vec![];
    let sample = include_str!("../../testdata/on_call/format-1.hex");
    let bytes = mesh::from_hex(&sample.replace('\n', ""));
    for record in mesh::nflog_records(&bytes) {
        let (key, entry) = nflog::wire::from_wire(record.expect("a record")).expect("valid");
        entries.push((key, entry));
    }
    let records = OnCallStore::extract(&mut entries);
    let (store, index) = (store(2), records.acknowledgements());
    let [first, second] = [0, 1].map(|id| store.get(crate::id::AlertId(id)).expect("stored"));
    let found = index.active(first.nflog_hash, &first.alert, at(30)).expect("acknowledged");
    assert_eq!(**found, accept(&draft(), &store).expect("valid"));
    assert_eq!(index.active(second.nflog_hash, &second.alert, at(30)), None, "it has resolved");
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

proptest! {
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
