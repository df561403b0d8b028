//! Disk use follows the state: a server neither fills its volume nor stays stuck on a full one.

use std::borrow::Cow;

use campana_core::{
    label::Labels,
    time::{self, Stamp},
};
use campana_host::clock;
use campana_model::alert::{Alert, Store};
use campana_storage::{
    history,
    persist::{self, Journal, Record, Saved, Spare, Sync, Urgency},
};

use super::*;

campana_tests::on_both! {
    busy_state_does_not_fill_a_small_volume: "needs user namespaces",
    a_volume_full_of_journal_recovers: "needs user namespaces",
    a_volume_with_room_for_appends_only_recovers: "needs user namespaces",
    old_history_makes_room_before_a_write_is_refused: "needs user namespaces",
    the_spare_makes_room_before_history: "needs user namespaces",
    a_kill_during_a_size_triggered_checkpoint_loses_nothing,
}

const VOLUME: usize = 8 << 20;

impl Test {
    /// Gives an alert a new annotation of 60 kB, and returns the status. Its start moves too,
    /// because changed text alone is journaled late and as a small delta.
    fn update(&self, value: usize) -> u16 {
        let starts_at = format!("2020-01-01T00:00:00.{:06}Z", 999_999 - value);
        let body = json!([{"labels": {"alertname": "Busy"}, "startsAt": starts_at,
            "annotations": {"value": format!("{value:60000}")}}]);
        let response =
            self.program.request_once("POST", "/api/v2/alerts", body.to_string().as_bytes());
        response.expect("a response").status
    }

    fn alerts(&self) -> Vec<Value> {
        let response = self.program.request("GET", "/api/v2/alerts", b"").expect("a response");
        serde_json::from_slice(&response.body).expect("JSON")
    }
}

fn busy_state_does_not_fill_a_small_volume(executable: &Path) {
    let test = Test::on_volume(executable, VOLUME, |_| {});
    for value in 0..400 {
        assert_eq!(test.update(value), 200, "update {value}: {:#?}", test.program.log());
    }
    assert_eq!(test.metric("campana_journal_size_limit_bytes"), (VOLUME / 16) as f64);
    test.wait("the metrics show the free space", |test| {
        (VOLUME / 2..VOLUME).contains(&(test.metric("campana_storage_free_bytes") as usize))
    });
}

fn a_volume_full_of_journal_recovers(executable: &Path) {
    assert_recovery_from_journal(executable, VOLUME);
}

fn a_volume_with_room_for_appends_only_recovers(executable: &Path) {
    assert_recovery_from_journal(executable, VOLUME - 100_000);
}

fn assert_recovery_from_journal(executable: &Path, size: usize) {
    // Released versions kept appending until the disk was full.
    let fill = |directory: &Path| {
        let mut journal = Journal::new(Some(Sync::Never), &Saved::default());
        let (now, wall, mut bytes) = (time::Instant::default(), clock::wall(), Vec::new());
        for value in 0..VOLUME / 10_000 + 1 {
            let alert = Alert {
                labels: Labels::from_pairs([("alertname", &*format!("Old{}", value % 20))]),
                annotations: Labels::from_pairs([("value", &*format!("{value:10000}"))]),
                generator_url: "".into(),
                starts_at: Stamp::utc(wall),
                ends_at: Stamp::utc(wall + Duration::from_secs(86_400)),
                updated_at: wall,
                timeout: false,
            };
            journal.note(now, &Record::Alert(Cow::Owned(alert)), Urgency::Soon);
            let append = journal.next_append(now, &Store::new(0)).expect("it is urgent");
            journal.on_appended(append.id, Ok(()));
            bytes.extend(append.bytes);
        }
        bytes.truncate(size);
        fs::write(directory.join("campana.journal.00000001"), bytes).expect("written");
    };
    let mut test = Test::on_volume(executable, VOLUME, fill);
    let values = |test: &Test| -> Vec<Value> {
        test.alerts().iter().map(|it| it["annotations"].clone()).collect()
    };
    let before = values(&test);
    assert!(
        test.program.wait_log("Journal writes recovered", TIMEOUT),
        "{:#?}",
        test.program.log()
    );
    test.assert_recovers();
    test.program.signal(Signal::STOP);
    let copy = test.directory.path().join("copy");
    copy_all(&test.volume(), &copy);
    test.restart(&copy);
    test.assert_all_silences_exist();
    assert!(before.len() == 20 && values(&test) == before, "the newest values are kept");
}

fn old_history_makes_room_before_a_write_is_refused(executable: &Path) {
    let fill = |directory: &Path| {
        for number in 1..=14 {
            let mut bytes = history::header(clock::wall().as_micros());
            bytes.resize(VOLUME / 16, 0);
            fs::write(directory.join(history::file_name(number)), bytes).expect("written");
        }
    };
    let mut test = Test::on_volume(executable, VOLUME, fill);
    for value in 0..60 {
        assert_eq!(
            (test.update(value), test.silence("S")),
            (200, 200),
            "{:#?}",
            test.program.log()
        );
    }
    assert!(test.program.wait_log("Deleted the oldest history", TIMEOUT));
    assert_eq!(
        [1, 14].map(|it| test.volume().join(history::file_name(it)).exists()),
        [false, true]
    );
}

fn the_spare_makes_room_before_history(executable: &Path) {
    let spare = Spare { first: 1, end: 2, complete_until: None };
    let fill = |directory: &Path| {
        let checkpoint = persist::encode(&Saved { journal: 2, ..Saved::default() });
        fs::write(directory.join(persist::CHECKPOINT_FILE), checkpoint).expect("written");
        // The free space is below the reserve, and an ordinary start does not read the spare.
        for name in spare.files() {
            fs::write(directory.join(name), vec![0; VOLUME / 2 - 150_000]).expect("written");
        }
        let bytes = history::header(clock::wall().as_micros());
        fs::write(directory.join(history::file_name(1)), bytes).expect("written");
    };
    let mut test = Test::on_volume(executable, VOLUME, fill);
    test.program.wait_lines(&["Deleted the previous checkpoint"]);
    test.wait("its files are gone", |test| {
        spare.files().all(|name| !test.volume().join(name).exists())
    });
    assert_eq!(test.silence("S"), 200);
    assert!(test.volume().join(history::file_name(1)).exists(), "{:#?}", test.program.log());
}

fn a_kill_during_a_size_triggered_checkpoint_loses_nothing(executable: &Path) {
    let mut test = Test::with_shim(executable);
    let (data, mut values) = (test.data(), 0..2000);
    let temporary = data.join("campana.checkpoint.tmp");
    for round in 0..4 {
        // The checkpoint that follows a recovery is not the one to interrupt.
        test.wait("the journal is compacted", |test| {
            test.metric("campana_journal_size_bytes") < 1e6
        });
        test.shim().slow_down(Duration::from_millis(10));
        let (first, mut last) = (values.start, 0);
        while values.start < first + 60 || !temporary.exists() {
            let value = values.next().expect("a checkpoint begins");
            last = if test.update(value) == 200 { value } else { last };
            thread::sleep(Duration::from_millis(2));
        }
        (0..round).for_each(|_| assert_eq!(test.silence("During"), 200));
        test.restart(&data);
        test.assert_all_silences_exist();
        let stored =
            test.alerts()[0]["annotations"]["value"].as_str().and_then(|it| it.trim().parse().ok());
        assert!(stored >= Some(last), "{stored:?} after {last}");
    }
}
