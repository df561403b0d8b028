//! Recovery of journals that are much larger than the state.

use core::time::Duration;

use campana_model::nflog::{Pending, codec};

use super::*;

const fn at(seconds: i64) -> Timestamp {
    Timestamp::from_parts(seconds, 0)
}

/// Returns an alert that is posted at second `n` and expires a second later.
fn alert(n: i64) -> Alert {
    Alert {
        labels: Labels::from_pairs([("pod", format!("{n:01000}"))]),
        ends_at: Stamp::utc(at(n + 1)),
        updated_at: at(n),
        ..saved().alerts.remove(0)
    }
}

fn logged(n: i64, logged: nflog::Entry) -> Record<'static> {
    let Record::Log(key, _) = entry(n) else { panic!("an entry") };
    Record::Log(key, Cow::Owned(logged))
}

/// Returns 5 MB of short-lived alerts, timers and log entries.
fn churn() -> Vec<Record<'static>> {
    let records = |n| {
        let timer = GroupState { next_flush: at(n), flushes: 1 };
        let closed = logged(n, nflog::Entry::of_nothing(at(n), at(n + 1)));
        [Record::Alert(Cow::Owned(alert(n))), Record::Group(GroupMark(n as u64), timer), closed]
    };
    (0..5000).flat_map(records).collect()
}

/// Recovers a journal that cannot be read in large pieces, nor beyond `readable` bytes.
fn in_pieces(bytes: Vec<u8>, readable: usize) -> Result<Recovery, String> {
    let file = LazyFile::new(FIRST.into(), bytes.len(), move |at, buffer| {
        assert!(buffer.len() <= READ_BYTES, "a read of {} bytes", buffer.len());
        buffer.copy_from_slice(&bytes[at..at + buffer.len()]);
        if at > readable { Err("I/O error".into()) } else { Ok(()) }
    });
    recover_lazily(&[file], false, Some(Duration::from_secs(500)))
}

#[test]
fn collected_state_is_dropped_unless_a_later_record_needs_it() {
    let hash = |n| alert(n).labels.nflog_hash();
    let open = nflog::Entry::new(at(1), at(2), vec![hash(1)], vec![], Default::default());
    let (alerts, sent): (Arc<[u64]>, _) = ([hash(2)].into(), [hash(3)].into());
    let pending = Pending { sent, ..Pending::new(at(2), alerts) };
    let pending = codec::encode_stored(None, Some(&pending), Duration::ZERO);
    let (ends_at, updated_at) = (Stamp::utc(at(9000)), at(5000));
    let renewal =
        Refreshed { alert: (alert(4).labels.fingerprint(), hash(4)), ends_at, updated_at };
    let file = journal(
        1,
        0,
        &[
            (&[logged(-1, open)], true),
            (&churn(), true),
            (&[logged(-2, pending), Record::Refreshed(renewal)], true),
        ],
    );
    let saved = in_pieces(file, usize::MAX).expect("readable").saved;
    let counts = [saved.alerts.len(), saved.groups.len(), saved.nflog.len()];
    assert!(counts.iter().all(|count| (500..1600).contains(count)), "{counts:?}");
    let renewed = Alert { ends_at, updated_at, ..alert(4) };
    assert!(saved.alerts[..4] == [alert(1), alert(2), alert(3), renewed]);
    assert!(saved.earlier_runs().last.is_some());
}

#[test]
fn a_large_torn_block_is_a_torn_tail() {
    let mut file = journal(1, 0, &[(&[entry(1)], true), (&churn(), true)]);
    file.pop();
    let recovery = in_pieces(file, usize::MAX).expect("a torn tail");
    assert_eq!(entries(&recovery), [1]);
}

#[test]
fn a_read_error_is_not_a_torn_tail() {
    let error = in_pieces(journal(1, 0, &[(&churn(), true)]), 1 << 20).expect_err("unreadable");
    assert_eq!(error, format!("{FIRST}: I/O error"));
}

#[test]
fn a_record_may_be_larger_than_the_buffer() {
    let silence = silence::Silence { comment: "x".repeat(5 * READ_BYTES).into(), ..silence() };
    let file = journal(1, 0, &[(&[entry(1), Record::Silence(Cow::Borrowed(&silence))], true)]);
    assert!(recover(vec![found(FIRST, &file)], false).expect("read").saved.silences == [silence]);
}

#[test]
fn a_repair_skips_the_whole_of_an_undecodable_block() {
    let (mut file, mut records) = (journal(1, 0, &[]), Vec::new());
    entry(1).encode(&mut records);
    records.push(99);
    block::encode(&mut file, &records, (1, block::HEADER as u64), 0);
    let error = recover(vec![found(FIRST, &file)], false).expect_err("damaged");
    assert!(error.contains("cannot decode records"), "{error}");
    assert!(recover(vec![found(FIRST, &file)], true).expect("repaired").saved.nflog.is_empty());
}

#[test]
fn the_buffer_may_end_at_any_byte_of_a_record() {
    let annotations = Labels::from_pairs([("a", "ü"), ("b", "c")]);
    let alert = Alert { annotations, ..saved().alerts.remove(0) };
    for missing in 0..400 {
        let comment = "x".repeat(READ_BYTES - missing).into();
        let padding = silence::Silence { id: "0".into(), comment, ..silence() };
        let [padding, last] = [padding, silence()].map(|it| Record::Silence(Cow::Owned(it)));
        let records = [padding, Record::Alert(Cow::Borrowed(&alert)), entry(1), last];
        let file = found(FIRST, &journal(1, 0, &[(&records, true)]));
        let saved = recover(vec![file], false).expect("readable").saved;
        assert_eq!(
            (&saved.alerts[0], &saved.silences[1], saved.nflog.len()),
            (&alert, &silence(), 1)
        );
    }
}
