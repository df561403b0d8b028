//! Samples of records in format 1.

use alloc::vec::Vec;
use core::assert_matches;

use super::*;

/// Reads a sample, and asserts that it is written back unchanged.
#[track_caller]
fn read(kind: &str, hash: &str, times: &[(&str, i64)], texts: &[(&str, &str)]) -> Content {
    let key =
        Key { group_key: kind.into(), receiver: "x".into(), integration: hash.into(), index: 0 };
    let mut entry = Entry::of_nothing(Timestamp::EPOCH, Timestamp::MAX);
    let numbers = times.iter().chain(&[("format", 1)]);
    entry.receiver_data.extend(numbers.map(|&(name, number)| (name.into(), Value::Int(number))));
    entry
        .receiver_data
        .extend(texts.iter().map(|&(name, text)| (name.into(), Value::Str(text.into()))));
    let id = Id::decode(&key).expect("a known key");
    let record = Record::decode(&id, &entry);
    assert_eq!((id.encode(), record.encode()), (key, entry));
    record.content
}

#[test]
fn a_handoff_is_read_and_written() {
    let content = read("campana/handoff", "-", &[("since", 7)], &[("person", "ann")]);
    assert_eq!(content, Content::Handoff("ann".into(), Timestamp::from_nanos(7)));
}

#[test]
fn the_start_of_a_contact_list_is_read_and_written() {
    let content = read("campana/contact-list", "00000000000000ff", &[("start", 7)], &[]);
    assert_eq!(content, Content::ListStart(Timestamp::from_nanos(7)));
}

#[test]
fn a_shortened_silence_is_read_and_written() {
    let content = read("campana/shortened-silence", "-", &[("updated", 1), ("end", 2)], &[]);
    let [updated_at, ends_at] = [1, 2].map(Timestamp::from_nanos);
    assert_eq!(content, Content::ShortenedSilence(Shortening { updated_at, ends_at }));
}

#[test]
fn a_manual_escalation_is_read_and_written_with_and_without_positions() {
    let texts = [
        ("matchers", "{team=\"db\"}"),
        ("author", "ann"),
        ("comment", "help"),
        ("alerts", "0000000000000001000000000000000a"),
        ("leads", "00000000000000200000000000000010"),
        ("moved-from", "00000000000000020000000000000003"),
        ("moved-to", "00000000000000040000000000000005"),
    ];
    for (count, [first, second]) in [(5, [[32, 0, 0], [16, 0, 0]]), (7, [[32, 2, 4], [16, 3, 5]])] {
        let content = read("campana/manual-escalation", "-", &[("at", 7)], &texts[..count]);
        let Content::ManualEscalation(request) = &content else { panic!("{content:?}") };
        assert_eq!(
            (&*request.created_by, &*request.comment, request.at.as_nanos()),
            ("ann", "help", 7)
        );
        let nanos =
            |moved: Move| [moved.lead, moved.from, moved.to].map(|duration| duration.as_nanos());
        let moves = Vec::from_iter(request.moves.iter().map(|&(hash, moved)| (hash, nanos(moved))));
        assert_eq!(moves, [(1, first), (10, second)]);
    }
}

#[test]
fn a_manual_escalation_to_a_receiver_is_read_and_written() {
    let texts = [
        ("matchers", "{team=\"db\"}"),
        ("author", "ann"),
        ("comment", "help"),
        ("receiver", "network-duty"),
        ("alerts", "000000000000000a"),
        ("leads", "0000000000000000"),
    ];
    let content = read("campana/manual-escalation", "-", &[("at", 7)], &texts);
    let Content::ManualEscalation(escalation) = &content else { panic!("{content:?}") };
    assert_eq!(escalation.receiver.as_deref(), Some("network-duty"));
    assert_eq!(escalation.moves, [(10, Move::default())]);
}

#[test]
fn a_responder_is_read_and_written_before_and_after_its_end() {
    let (kind, hash) = ("campana/responder", "000000000000000a");
    let [added_at, at, seen_at] = [1, 2, 3].map(Timestamp::from_nanos);
    let active = read(kind, hash, &[("added", 1)], &[]);
    assert_eq!(active, Content::Responder(Responder { added_at, end: None }));

    let times = [("added", 1), ("ended", 2), ("seen", 3)];
    let ended = read(kind, hash, &times, &[("cause", "resolved"), ("status", "unsent")]);
    let end = Some(End::new(at, seen_at, Cause::Resolved));
    assert_eq!(ended, Content::Responder(Responder { added_at, end }));
}

#[test]
fn an_inherited_escalation_is_read_and_written() {
    let times = [("not-before", 0), ("group-since", 2), ("group-for", 3), ("group-moved-to", 1)];
    let hash = "000000000000000a";
    let content = read("campana/escalation", hash, &times, &[("group-moved-for", hash)]);
    let [to, since, own] = [1, 2, 3].map(Timestamp::from_nanos);
    let group = GroupStart { since, own, moved: Some(MovedStart { to, alert: 10 }) };
    assert_matches!(content, Content::Count(count) if count.group == Some(group));
}

#[test]
fn a_count_from_another_route_is_read_and_written() {
    let times = [("not-before", 0), ("since", 1), ("passed", 2)];
    let [not_before, since, passed_at] = [0, 1, 2].map(Timestamp::from_nanos);
    let expected =
        Count { not_before, since: Some(since), passed_at: Some(passed_at), ..Count::default() };
    assert_eq!(
        read("campana/escalation", "000000000000000a", &times, &[]),
        Content::Count(expected)
    );
}

#[test]
fn a_repeated_failure_is_read_and_written() {
    let times = [("failed", 1), ("failed-again", 2)];
    let [since, at] = [1, 2].map(Timestamp::from_nanos);
    for (texts, failure) in [
        (&[][..], FailureReason::Reported("".into()).into()),
        (&[("result", "exit status 3")], FailureReason::Reported("exit status 3".into()).into()),
        (
            &[("output", "full")],
            Failure { reason: FailureReason::Reported("".into()), output: "full".into() },
        ),
        (&[("unreadable", "why")], FailureReason::Unreadable("why".into()).into()),
    ] {
        let expected =
            Content::Heartbeat(Sign::Failed { at, since, beat: None, configured: None, failure });
        assert_eq!(read("campana/heartbeat", "-", &times, texts), expected);
    }
}

#[test]
fn an_expectation_is_read_and_written() {
    let [since, after, at] = [1, 2, 3].map(Timestamp::from_nanos);
    for (times, texts, awaited) in [
        (&[][..], &[][..], Awaited::Nothing),
        (&[], &[("timeout", "0000000000000010")], Awaited::Timeout(Duration::from_nanos(16))),
        (&[("after", 2), ("run", 3)], &[], Awaited::Run { after, at }),
        (&[("after", 2), ("overdue", 3)], &[], Awaited::Overdue { after, since: at }),
    ] {
        let times = [times, &[("since", 1), ("previous-since", 0)]].concat();
        let texts = [texts, &[("rules", "000000000000000a")]].concat();
        let content = read("campana/heartbeat-expectation", "-", &times, &texts);
        let previous_since = Some(Timestamp::EPOCH);
        let expected = Expectation { rules: 10, since, previous_since, awaited };
        assert_eq!(content, Content::Expectation(expected));
    }
}

#[test]
fn the_failure_and_the_success_of_a_sender_are_read_and_written() {
    let (kind, hash) = ("campana/heartbeat-sender", "000000000000000a");
    let texts = [("sender", r#"{"instance":"db1"}"#), ("result", "exit status 3")];
    let expected = SenderFailure {
        sender: Labels::from_pairs([("instance", "db1")]),
        since: Timestamp::from_nanos(1),
        at: Timestamp::from_nanos(2),
        failure: FailureReason::Reported("exit status 3".into()).into(),
    };
    let content = read(kind, hash, &[("failed", 1), ("failed-again", 2)], &texts);
    assert_eq!(content, Content::Sender(Some(expected.into())));
    assert_eq!(read(kind, hash, &[], &[]), Content::Sender(None));
    assert_eq!(read(kind, hash, &[("cleared", 1)], &[]), Content::SenderCleared);
}

#[test]
fn the_timer_of_a_replaced_alert_is_read_and_written() {
    let times = [("not-before", 0), ("replaced-since", 2), ("replaced-for", 3)];
    let [since, own] = [2, 3].map(Timestamp::from_nanos);
    let content = read("campana/escalation", "000000000000000a", &times, &[]);
    let replaced = Some(GroupStart { since, own, moved: None });
    assert_eq!(
        content,
        Content::Count(Count { not_before: Timestamp::EPOCH, replaced, ..Count::default() })
    );
}

#[test]
fn a_page_by_hand_is_read_and_written_with_each_kind_of_end() {
    use crate::on_call::hand_page::PageEndCause::*;
    for (stored, cause) in [
        (r#"{"resolved-by":"kim"}"#, ResolvedBy("kim".into())),
        (r#""acknowledgement-ran-out""#, AcknowledgementRanOut),
        (r#""unanswered""#, Unanswered),
        (r#""original-resolved""#, OriginalResolved),
        (r#""original-expired""#, OriginalExpired),
    ] {
        let alerts = format!(
            r#"[{{"labels":{{"alertname":"A","campana_page":"x"}},"annotations":{{"comment":"help"}},"url":"http://p/","original":[10,11,2],"end":{{"at":3,"cause":{stored}}}}}]"#
        );
        let texts = [
            ("receiver", "db"),
            ("author", "ann"),
            ("text", "help"),
            ("selection", "0000000000000007"),
            ("alerts", &alerts),
        ];
        let Content::HandPage(page) = read("campana/page-by-hand", "-", &[("created", 1)], &texts)
        else {
            panic!("it is unreadable");
        };
        assert_eq!((&*page.receiver, &*page.created_by, &*page.text), ("db", "ann", "help"));
        assert_eq!(page.alerts[0].original.map(|original| original.hash), Some(10));
        assert_eq!(page.end().map(|end| &end.cause), Some(&cause));
        assert!(!page.alerts[0].follows_original);

        let hash = format!("{:016x}", page.alerts[0].hash);
        let texts = [&texts[..], &[("following", &*hash)]].concat();
        let following = read("campana/page-by-hand", "-", &[("created", 1)], &texts);
        let Content::HandPage(following) = following else { panic!("it is unreadable") };
        assert!(following.alerts[0].follows_original);
        assert_eq!(
            [page.merge(&following), following.merge(&page)],
            [(*following).clone(), (*following).clone()]
        );
    }
}
