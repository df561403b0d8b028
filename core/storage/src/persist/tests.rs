//! Files as they are written, damaged and read.

mod second_migration;
mod spare;
mod streaming;

use alloc::{borrow::Cow, vec};

use campana_base::{
    event::Event,
    time::{Instant, Stamp, Timestamp},
};
use campana_labels::Labels;
use campana_model::alert::Store;
use proptest::prelude::*;

use super::{
    journal::{JOURNAL_APPEND_BYTES, JOURNAL_SYNC_INTERVAL},
    lazy_file::{FileReader, READ_BYTES},
    stream::decode_stream,
    *,
};

fn saved() -> Saved {
    let alert = |name: &str| Alert {
        labels: Labels::from_pairs([("alertname", name)]),
        annotations: Labels::empty(),
        generator_url: "http://p/g".into(),
        starts_at: Stamp::utc(Timestamp::from_parts(1000, 5)),
        ends_at: Stamp::ZERO,
        updated_at: Timestamp::from_parts(1001, 0),
        timeout: true,
    };
    Saved { alerts: vec![alert("a"), alert("ü")], ..Saved::default() }
}

#[test]
fn checkpoints_round_trip() {
    assert_eq!(decode(&encode(&saved())), Ok(saved()));
    assert_eq!(decode(&encode(&Saved::default())), Ok(Saved::default()));
}

#[test]
fn kinds_of_corruption_are_distinguished() {
    let file = encode(&saved());
    let text = |file: &[u8]| decode(file).expect_err("damaged");
    assert!(text(b"").contains("truncated"));
    assert!(text(&file[..file.len() - 1]).contains("truncated"));
    assert!(text(b"nflog and silences of another").contains("not a campana checkpoint"));
    let mut newer = file;
    newer[8] = 9;
    assert!(text(&newer).contains("version 9"));
}

proptest! {
    #[test]
    fn every_flipped_bit_is_found(at in 0usize..200, bit in 0u8..8) {
        let mut file = encode(&saved());
        let at = at % file.len();
        file[at] ^= 1 << bit;
        prop_assert!(decode(&file).is_err());
    }
}

fn streamed(mut file: &[u8]) -> Option<Saved> {
    decode_stream(file.len(), &mut |buffer| {
        file.split_off(..buffer.len()).map(|bytes| buffer.copy_from_slice(bytes)).is_some()
    })
}

/// Returns a state with `count` items in each of its lists.
fn state_of(count: i64) -> Saved {
    let mut state = Saved { journal: 7, ..Saved::default() };
    for n in 0..count {
        let (name, at) = (format!("a{n}"), Timestamp::from_parts(n, 0));
        state.alerts.push(Alert {
            labels: Labels::from_pairs([("alertname", &name)]),
            annotations: Labels::from_pairs([("summary", format!("{}", n / 3))]),
            generator_url: format!("http://p/{}", n / 2).into(),
            ..saved().alerts.remove(0)
        });
        state.silences.push(silence::Silence { id: (*name).into(), ..silence() });
        let Record::Log(key, logged) = entry(n) else { panic!("an entry") };
        let resolved = [n as u64 / 2].into();
        state.nflog.push((key.into_owned(), nflog::Entry { resolved, ..logged.into_owned() }));
        state.groups.push((GroupMark(n as u64), GroupState { next_flush: at, flushes: 1 }));
    }
    state
}

#[test]
fn a_checkpoint_is_decoded_while_it_is_read() {
    for count in [0, 1, 3000] {
        assert!(streamed(&encode(&state_of(count))) == Some(state_of(count)), "{count} items");
    }
    let mut state = state_of(3);
    state.silences[1].comment = "x".repeat(5 * READ_BYTES).into();
    let receiver = "r".repeat(9 * READ_BYTES);
    let health = (receiver, "webhook[0]", 0u8, None::<Timestamp>, 5i64, vec![1u32]);
    let health = postcard::to_vec(&health).expect("encodes");
    state.health = vec![postcard::from_bytes(&health).expect("the fields of a health record")];
    assert!(streamed(&encode(&state)) == Some(state), "records larger than the buffer");
}

#[test]
fn a_damaged_or_unreadable_checkpoint_is_not_decoded_while_it_is_read() {
    let good = encode(&state_of(2));
    for at in 0..good.len() {
        assert_eq!(streamed(&good[..at]), None, "cut at {at}");
        for bit in 0..8 {
            let mut file = good.clone();
            file[at] ^= 1 << bit;
            assert_eq!(streamed(&file), None, "bit {bit} of byte {at}");
        }
    }
    assert_eq!(streamed(&[&good[..], &[0]].concat()), None);
    assert_eq!(decode_stream(good.len(), &mut |_| false), None);
}

/// Writes a journal file as a node does: block by block, synced up to where `synced` says.
fn journal(generation: u64, follows: u64, blocks: &[(&[Record<'_>], bool)]) -> Vec<u8> {
    let mut file = Vec::new();
    block::Header { generation, follows }.encode(&mut file);
    let mut synced = 0;
    for (records, sync) in blocks {
        let mut payload = Vec::new();
        records.iter().for_each(|record| record.encode(&mut payload));
        let offset = file.len() as u64;
        block::encode(&mut file, &payload, (generation, offset), synced);
        if *sync {
            synced = file.len() as u64;
        }
    }
    file
}

fn entry(n: i64) -> Record<'static> {
    let key = nflog::Key {
        group_key: "g".into(),
        receiver: alloc::format!("r{n}").into(),
        integration: "webhook".into(),
        index: 0,
    };
    let at = |secs| Timestamp::from_parts(secs, 0);
    let entry = nflog::Entry::new(at(n), at(n + 100), vec![1], vec![], Default::default());
    Record::Log(Cow::Owned(key), Cow::Owned(entry))
}

fn found(name: &str, bytes: &[u8]) -> DataFile {
    DataFile { name: name.into(), bytes: bytes.to_vec() }
}

/// Returns which entries a recovery found.
fn entries(recovery: &Recovery) -> Vec<i64> {
    let mut seen: Vec<i64> =
        recovery.saved.nflog.iter().map(|(_, entry)| entry.timestamp.parts().0).collect();
    seen.sort_unstable();
    seen
}

fn three_blocks(sync: bool) -> (Vec<u8>, [usize; 4]) {
    let records = [[entry(1)], [entry(2)], [entry(3)]];
    let file = journal(1, 0, &[(&records[0], sync), (&records[1], sync), (&records[2], sync)]);
    let mut ends = [block::HEADER; 4];
    let lazy = LazyFile::in_memory((FIRST.into(), file.clone()));
    for n in 0..3 {
        let block = block::read(&mut FileReader::new(&lazy), 1, ends[n]).expect("readable");
        ends[n + 1] = block.expect("a block").end;
    }
    (file, ends)
}

const FIRST: &str = "campana.journal.00000001";
const SECOND: &str = "campana.journal.00000002";

#[test]
fn a_large_backlog_is_written_early() {
    let now = Instant::from_nanos(0);
    let mut journal = Journal::new(Some(Sync::Mixed), &Saved::default());
    let alerts = Store::new(0);
    journal.note(now, &entry(0), Urgency::Later);
    assert!(journal.next_append(now, &alerts).is_none(), "it waits for the next sync");
    for n in 0..20_000 {
        journal.note(now, &entry(n), Urgency::Later);
    }
    let append = journal.next_append(now, &alerts).expect("the backlog is large");
    assert!(append.bytes.len() > JOURNAL_APPEND_BYTES && !append.sync);
    assert_eq!(journal.on_appended(append.id, Ok(())), Some(Ok(())));
    assert!(journal.next_append(now, &alerts).is_none());
    let then = now + JOURNAL_SYNC_INTERVAL;
    assert!(journal.next_append(then, &alerts).is_some_and(|append| append.sync));
}

#[test]
fn no_delayed_record_follows_the_last_checkpoint() {
    let (now, alerts) = (Instant::from_nanos(0), Store::new(0));
    for is_last in [false, true] {
        let mut journal = Journal::new(Some(Sync::Mixed), &Saved::default());
        journal.note(now, &entry(0), Urgency::Later);
        journal.begin_checkpoint_of(&alerts, is_last);
        assert_eq!(journal.next_append(now + JOURNAL_SYNC_INTERVAL, &alerts).is_none(), is_last);
    }
}

#[test]
fn a_checkpoint_from_before_the_journal_is_read() {
    let old: SavedV1 = (saved().alerts, vec![], vec![]);
    let body = postcard::to_vec(&old).expect("encodes");
    let mut file = MAGIC.to_vec();
    file.extend_from_slice(&1u32.to_le_bytes());
    file.extend_from_slice(&(body.len() as u64).to_le_bytes());
    file.extend_from_slice(&crc32fast::hash(&body).to_le_bytes());
    file.extend_from_slice(&body);
    assert_eq!(decode(&file), Ok(saved()));
    assert_eq!(streamed(&file), None);
}

#[test]
fn the_newest_log_entry_of_each_key_is_recovered() {
    let logged = |(n, secs, hash): (i64, i64, u64)| {
        let Record::Log(key, logged) = entry(n) else { panic!("an entry") };
        let (timestamp, firing) = (Timestamp::from_parts(secs, 0), [hash].into());
        (key.into_owned(), nflog::Entry { timestamp, firing, ..logged.into_owned() })
    };
    let changes = [(4, 5, 1), (2, 4, 1), (3, 5, 1), (3, 4, 2), (1, 5, 1), (1, 5, 2)].map(logged);
    let records = changes.map(|(key, entry)| Record::Log(Cow::Owned(key), Cow::Owned(entry)));
    let file = journal(1, 0, &[(&records, true)]);
    for keys in [[2, 4, 6], [6, 4, 2]] {
        let nflog = keys.map(|n| logged((n, 5, 0))).into();
        let checkpoint = Saved { nflog, journal: 1, ..Saved::default() };
        let recovery =
            recover(vec![found(CHECKPOINT_FILE, &encode(&checkpoint)), found(FIRST, &file)], false);
        let expected = [(1, 5, 2), (2, 5, 0), (3, 5, 1), (4, 5, 1), (6, 5, 0)].map(logged);
        assert_eq!(recovery.expect("readable").saved.nflog, expected);
    }
}

#[test]
fn records_add_to_the_checkpoint_in_their_order() {
    let mut later = saved().alerts[0].clone();
    later.generator_url = "http://p/h".into();
    let hash = (later.labels.fingerprint(), campana_base::hash::xxh64(later.labels.as_bytes()));
    let ends_at = Stamp::utc(Timestamp::from_parts(5000, 0));
    let refreshed = Refreshed { alert: hash, ends_at, updated_at: Timestamp::from_parts(1002, 0) };
    let stranger = Refreshed { alert: (hash.0, 1), ..refreshed };
    let records = [
        Record::Alert(Cow::Borrowed(&later)),
        Record::Refreshed(refreshed),
        Record::Refreshed(stranger),
        Record::Group(GroupMark(7), GroupState { next_flush: Timestamp::EPOCH, flushes: 1 }),
        Record::Group(GroupMark(7), GroupState { next_flush: Timestamp::EPOCH, flushes: 2 }),
    ];
    let first = journal(4, 3, &[(&records[..1], true)]);
    let second = journal(5, 4, &[(&records[1..], true)]);
    let stale = journal(3, 0, &[(&[entry(9)], true)]);
    let checkpoint = encode(&Saved { journal: 4, ..saved() });
    let recovery = recover(
        vec![
            found("campana.journal.00000005", &second),
            found("campana.journal.00000003", &stale),
            found(CHECKPOINT_FILE, &checkpoint),
            found("campana.journal.00000004", &first),
        ],
        false,
    )
    .expect("readable");
    let expected = Alert { ends_at, updated_at: Timestamp::from_parts(1002, 0), ..later };
    let got = recovery.saved;
    assert_eq!(got.alerts, [expected, saved().alerts[1].clone()]);
    assert_eq!((got.groups.len(), got.groups[0].1.flushes), (1, 2));
    assert_eq!((got.journal, got.follows, got.oldest, got.is_replayed), (6, 5, 4, true));
    assert!(got.nflog.is_empty(), "the checkpoint covers what came before");
    assert_eq!(recovery.steps, [Step::Remove("campana.journal.00000003".into())]);
}

#[test]
fn a_torn_tail_is_dropped_and_logged() {
    let (file, ends) = three_blocks(true);
    let recovery = recover(vec![found(FIRST, &file[..ends[3] - 1])], false).expect("readable");
    assert_eq!(entries(&recovery), [1, 2]);
    let [Event::TailDropped { file: name, offset, bytes, .. }] = &*recovery.events else {
        panic!("{:?}", recovery.events)
    };
    assert_eq!((&**name, *offset), (FIRST, ends[2] as u64));
    assert_eq!(*bytes, (ends[3] - 1 - ends[2]) as u64);
    // Nothing was ever synced: a power loss may leave a hole before a good block.
    let (mut file, ends) = three_blocks(false);
    file[ends[1]..ends[2]].fill(0);
    let recovery = recover(vec![found(FIRST, &file)], false).expect("readable");
    assert_eq!(entries(&recovery), [1]);
    assert_eq!(recovery.events.len(), 1);
    // A file that was created but hardly written.
    let recovery = recover(vec![found(FIRST, &file[..10])], false).expect("readable");
    assert_eq!((entries(&recovery), recovery.saved.journal), (vec![], 2));
}

#[test]
fn damage_is_refused_and_repaired_when_asked_for() {
    let (good, ends) = three_blocks(true);
    for at in [ends[1] + 3, ends[1] + 9, ends[1] + 30, 3] {
        let mut file = good.clone();
        file[at] ^= 4;
        let error = recover(vec![found(FIRST, &file)], false).expect_err("damaged");
        let offset = if at == 3 { 0 } else { ends[1] };
        assert!(error.starts_with(&alloc::format!("{FIRST}: offset {offset}: ")), "{error}");
        assert!(error.contains("--storage.repair"), "{error}");
        let recovery = recover(vec![found(FIRST, &file)], true).expect("repaired");
        assert_eq!(entries(&recovery), if at == 3 { vec![1, 2, 3] } else { vec![1, 3] });
        let [Step::Copy { from, to }, Step::Write(written), Step::Remove(gone)] = &*recovery.steps
        else {
            panic!("{:?}", recovery.steps)
        };
        assert_eq!((&**from, &**gone), (FIRST, FIRST));
        assert!(to.starts_with(FIRST) && !is_state(to), "{to}");
        // After the steps the directory recovers without repair.
        let after = recover(vec![written.clone()], false).expect("written");
        assert_eq!(after.saved.nflog, recovery.saved.nflog);
        assert_eq!(after.saved.journal, recovery.saved.journal);
    }
}

#[test]
fn a_newer_format_is_not_treated_as_corruption() {
    let mut checkpoint = encode(&saved());
    checkpoint[MAGIC.len()] = 3;
    let (mut file, _) = three_blocks(true);
    for repair in [false, true] {
        let error = recover(vec![found(CHECKPOINT_FILE, &checkpoint)], repair).expect_err("newer");
        assert!(error.starts_with("campana.checkpoint: written by a newer version"), "{error}");
        assert!(error.contains("in format 3") && !error.contains("--storage.repair"), "{error}");
    }
    file[8] = 3;
    let checksum = campana_base::hash::xxh64(&file[..block::HEADER - 8]);
    file[block::HEADER - 8..block::HEADER].copy_from_slice(&checksum.to_le_bytes());
    let error = recover(vec![found(FIRST, &file)], true).expect_err("newer");
    assert!(error.starts_with("campana.journal.00000001: written by a newer version"), "{error}");
}

#[test]
fn a_damaged_checkpoint_and_a_missing_journal_are_refused() {
    let mut checkpoint = encode(&Saved { journal: 1, ..saved() });
    *checkpoint.last_mut().expect("bytes") ^= 1;
    let (file, _) = three_blocks(true);
    let all = || vec![found(CHECKPOINT_FILE, &checkpoint), found(FIRST, &file)];
    let error = recover(all(), false).expect_err("damaged");
    assert!(error.starts_with("campana.checkpoint: checksum mismatch"), "{error}");
    let recovery = recover(all(), true).expect("repaired");
    assert_eq!(entries(&recovery), [1, 2, 3]);
    assert!(matches!(&recovery.events[..], [Event::FileSetAside { .. }, Event::CheckpointLost {}]));

    let second = journal(2, 1, &[(&[entry(9)], true)]);
    let error = recover(vec![found(SECOND, &second)], false).expect_err("the first is missing");
    assert!(error.starts_with("campana.journal.00000001: the file is missing"), "{error}");
    let renamed = recover(vec![found(FIRST, &second)], false).expect_err("renamed");
    assert!(renamed.contains("number 2 does not match the file name"), "{renamed}");
}

#[test]
fn alertmanagers_files_are_exported_and_imported_once() {
    let (Record::Log(key, logged), silence) = (entry(5), silence()) else { panic!("an entry") };
    let state = Saved {
        silences: vec![silence],
        nflog: vec![(key.into_owned(), logged.into_owned())],
        ..Saved::default()
    };
    let files = export(&state, core::time::Duration::from_secs(3600));
    let all: Vec<DataFile> = files.iter().map(|(_, name, _, bytes)| found(name, bytes)).collect();
    let recovery = recover(all.clone(), false).expect("imported");
    assert_eq!((&recovery.saved.silences, &recovery.saved.nflog), (&state.silences, &state.nflog));
    assert_eq!(recovery.events.len(), 2);
    let [Step::Write(checkpoint)] = &recovery.steps[..] else { panic!("{:?}", recovery.steps) };
    // Once a checkpoint exists, they are ignored.
    let mut later = all;
    later[0].bytes.clear();
    later.push(checkpoint.clone());
    let again = recover(later, false).expect("read");
    assert_eq!(again.saved.silences, state.silences);
    assert!(again.events.is_empty());
    let broken = vec![found("nflog", b"\x05ab")];
    assert!(recover(broken.clone(), false).expect_err("broken").contains("--storage.repair"));
    assert!(recover(broken, true).expect("repaired").saved.nflog.is_empty());
}

fn silence() -> silence::Silence {
    let matcher = campana_labels::Matcher::new("a", campana_labels::Op::Equal, "b").expect("valid");
    silence::Silence {
        id: "7c2b".into(),
        matcher_sets: vec![campana_labels::Matchers::new(vec![matcher])],
        starts_at: Timestamp::from_parts(10, 0),
        ends_at: Timestamp::from_parts(20, 0),
        updated_at: Timestamp::from_parts(10, 0),
        created_by: "me".into(),
        comment: "".into(),
        annotations: Default::default(),
    }
}

proptest! {
    #[test]
    fn reading_never_panics(
        bytes in proptest::collection::vec(any::<u8>(), 0..300), repair: bool, with_head: bool,
    ) {
        let mut file = if with_head { journal(1, 0, &[]) } else { Vec::new() };
        file.extend_from_slice(&bytes);
        recover(vec![found(FIRST, &file)], repair).ok();
        recover(vec![found(CHECKPOINT_FILE, &bytes)], repair).ok();
        recover(vec![found("nflog", &bytes), found("silences", &bytes)], repair).ok();
        record::AnyRecord::take(&bytes);
    }

    #[test]
    fn any_cut_leaves_a_prefix(cut in 0usize..1000, sync: bool) {
        let (file, ends) = three_blocks(sync);
        let cut = cut % (file.len() + 1);
        let recovery = recover(vec![found(FIRST, &file[..cut])], false);
        let whole = ends.iter().skip(1).filter(|end| **end <= cut).count() as i64;
        prop_assert_eq!(entries(&recovery.expect("a torn tail")), (1..=whole).collect::<Vec<_>>());
    }

    #[test]
    fn any_flipped_bit_is_refused_or_leaves_a_prefix(
        at in 0usize..1000, bit in 0u8..8, sync: bool,
    ) {
        let (mut file, _) = three_blocks(sync);
        let at = at % file.len();
        file[at] ^= 1 << bit;
        if let Ok(recovery) = recover(vec![found(FIRST, &file)], false) {
            let seen = entries(&recovery);
            prop_assert!(seen.len() < 3, "a flip passed");
            prop_assert_eq!(&seen, &(1..=seen.len() as i64).collect::<Vec<_>>());
        }
        let repaired = recover(vec![found(FIRST, &file)], true).expect("repaired");
        prop_assert!(entries(&repaired).iter().all(|n| (1..=3).contains(n)));
    }
}

#[test]
fn the_stored_length_of_a_run_is_read() {
    let stored = GroupState { next_flush: Timestamp::from_nanos(7), flushes: 0x21_0000_07d0 };
    let run = RunLength { number: 33, started_at: Timestamp::from_nanos(7), millis: 2000 };
    assert_eq!(EarlierRuns::decode(&[(GroupMark(2), stored)]).lengths, [run]);
    assert_eq!(run.encode(), (GroupMark(2), stored));
    assert_eq!(EarlierRuns::decode(&[(GroupMark(3), stored)]).lengths, []);
}

/// A server wrote the sample. One alert was posted with four values, and the server was killed.
#[test]
fn a_stored_journal_with_deltas_is_read() {
    let file = include_bytes!("../../testdata/journal/format-2.journal");
    let steps = Vec::from_iter((0..40).map(|n| format!("Step {n}."))).join(" ");
    let text = |value| Some(format!("{steps} The value is {value}. {steps}"));
    let recovered = |file: &[u8], repair| {
        let alert = recover(vec![found(FIRST, file)], repair).expect("readable").saved.alerts.pop();
        Some(String::from(alert?.annotations.get("description")?))
    };
    assert_eq!((file[8], recovered(file, false)), (2, text(4444)));
    let mut torn: Vec<_> = (0..=file.len()).map(|end| recovered(&file[..end], false)).collect();
    torn.dedup();
    assert_eq!(torn, [None, text(1), text(22), text(333), text(4444)]);
    // A repair that skips a delta leaves an earlier text, and never a mixture of two.
    for at in 0..file.len() {
        let mut damaged = file.to_vec();
        damaged[at] ^= 1;
        assert!(torn.contains(&recovered(&damaged, true)), "byte {at}");
    }
}
