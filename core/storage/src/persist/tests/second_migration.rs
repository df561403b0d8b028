//! The merge of Alertmanager's files, and whether Alertmanager has run.

use core::time::Duration;

use super::*;

const RETENTION: Duration = Duration::from_secs(1000);

const fn at(seconds: i64) -> Timestamp {
    Timestamp::from_parts(seconds, 0)
}

fn state(logged_at: &[i64], has_rollback_record: bool) -> Saved {
    let logged = |n: &i64| {
        let Record::Log(key, logged) = entry(*n) else { panic!("an entry") };
        (key.into_owned(), logged.into_owned())
    };
    let mut groups = vec![LastRun { resumed_at: at(1), until: at(5000) }.encode()];
    groups.extend(Rollbacks::default().encode().filter(|_| has_rollback_record));
    Saved { nflog: logged_at.iter().map(logged).collect(), groups, ..Saved::default() }
}

/// Merges the files at the second 5500. Returns the state, and whether Alertmanager has run.
fn merge(saved: Saved, silences: &[u8], nflog: &[u8], nflog_modified: i64) -> (Saved, bool) {
    let files = AlertmanagerFiles {
        silences: Some(silences.into()),
        nflog: Some(nflog.into()),
        is_maintained: true,
        nflog_modified: at(nflog_modified),
        state_modified: at(5000),
    };
    let (mut recovery, mut has_run) = (Recovery { saved, ..Recovery::default() }, false);
    recovery.merge(&files, at(5500), RETENTION, |_, migration| has_run = !migration.is_overlap);
    (recovery.saved, has_run)
}

#[test]
fn the_content_of_the_log_shows_whether_alertmanager_has_run() {
    let [_, (.., sealed)] = export(&state(&[10], true), RETENTION);
    let [own, empty, newer] = [&[10][..], &[], &[5100]].map(|logged_at| {
        let (_, unsealed) = import::export_entries(&state(logged_at, true));
        unsealed
    });
    let torn = &sealed[..sealed.len() - 1];
    for (case, nflog, modified, [expected, expected_for_0_7]) in [
        ("campana's file", &*sealed, 9000, [false, false]),
        ("a damaged file", torn, 9000, [false, false]),
        ("the same entries", &own, 9000, [true, false]),
        ("a later empty file", &empty, 5400, [true, true]),
        ("an empty file with an old time", &empty, 5001, [true, false]),
        ("a newer entry", &newer, 0, [true, true]),
    ] {
        let has_run = [true, false].map(|is_current| {
            let (_, has_run) = merge(state(&[10], is_current), b"", nflog, modified);
            has_run
        });
        assert_eq!(has_run, [expected, expected_for_0_7], "{case}");
    }
    let (saved, _) = merge(state(&[10], false), b"", &newer, 0);
    assert_eq!(saved.earlier_runs().rollbacks.expect("stored").periods(), [at(5000)..at(5500)]);
}

#[test]
fn a_file_that_was_written_beside_a_run_that_has_crashed_shows_no_rollback() {
    for (resumed_at, is_replayed, [logged_at, modified], expected) in [
        (4990, true, [5020, 5020], false),
        (4990, true, [5020, 5021], true),
        (4990, true, [5021, 0], true),
        (4990, false, [5020, 5020], true),
        (1, true, [10, 5000], false),
        (1, true, [10, 5001], true),
    ] {
        let (_, newer) = import::export_entries(&state(&[logged_at], true));
        let mut saved = Saved { is_replayed, ..state(&[10], true) };
        saved.groups[0] = LastRun { resumed_at: at(resumed_at), until: at(5000) }.encode();
        let (_, has_run) = merge(saved, b"", &newer, modified);
        assert_eq!(has_run, expected, "{resumed_at} {logged_at} {modified}");
    }
}

#[test]
fn the_last_eight_rollbacks_are_kept() {
    let (all, mut rollbacks) =
        (Vec::from_iter((1..=9).map(|n| at(n)..at(n + 1))), Rollbacks::default());
    all.iter().for_each(|period| rollbacks.add(period.clone()));
    let stored = EarlierRuns::decode(&Vec::from_iter(rollbacks.encode()));
    assert_eq!(stored.rollbacks.expect("stored").periods(), &all[1..]);
}

#[test]
fn the_stored_rollback_and_the_seal_are_read() {
    let stored = (GroupMark(33), GroupState { next_flush: at(9), flushes: 7_000_000_000 });
    let rollbacks = EarlierRuns::decode(&[stored]).rollbacks.expect("stored");
    assert_eq!(rollbacks.periods(), [at(7)..at(9)]);
    assert_eq!(Vec::from_iter(rollbacks.encode()), [stored]);
    let seal = b"\x20\x0a\x1a\x0a\x0ccampana/seal\x12\x06\x0a\x01-\x12\x01-\x2a\x02\x08\x01\x12\x02\x08\x01";
    assert!(import::is_sealed(seal));
    assert_eq!(recover(vec![found(NFLOG, seal)], false).expect("imported").saved.nflog, []);
}

#[test]
fn the_newest_version_of_a_silence_wins_and_an_old_unknown_one_is_refused() {
    let version = |(id, updated): (&str, i64)| silence::Silence {
        id: id.into(),
        updated_at: at(updated),
        ends_at: at(9000),
        ..silence()
    };
    let own = [("edited", 10), ("stale", 30)].map(version);
    let theirs = [("edited", 20), ("forgotten", 4499), ("late", 4500), ("stale", 20)].map(version);
    let file = export_silences(&theirs, RETENTION);
    let (saved, _) = merge(Saved { silences: own.to_vec(), ..state(&[], true) }, &file, b"", 0);
    assert_eq!(saved.silences, [("edited", 20), ("late", 4500), ("stale", 30)].map(version));

    let mut news = News::default();
    news.add(SILENCES, [&export_silences(&own, RETENTION), &file], at(5500), RETENTION);
    assert_eq!(news.silences, [("edited", 20), ("late", 4500)].map(version));
}
