//! One damaged file loses no silence, whichever it is and whenever the server has stopped.

use campana_storage::persist::{CHECKPOINT_FILE, Spare};
use campana_tests::shim::Shim;

use super::*;
use crate::operations::wait;

campana_tests::on_both! {
    each_file_is_damaged_in_turn,
    a_kill_while_the_spare_is_replaced_leaves_a_usable_one,
    a_quiet_server_keeps_its_spare,
    a_repair_without_a_journal_says_what_it_has_restored,
}

const SILENCE: &[u8] = br#"{"matchers":[{"name":"a","value":"b","isRegex":false}],
    "startsAt":"2020-01-01T00:00:00Z","endsAt":"2120-01-01T00:00:00Z",
    "createdBy":"me","comment":"to be kept"}"#;

fn launcher(executable: &Path, directory: &TempDir) -> Launcher {
    Launcher::new(executable, directory).config("{route: {receiver: r}, receivers: [{name: r}]}")
}

fn add_silences(server: &Program, count: usize) {
    for _ in 0..count {
        let response = server.request("POST", "/api/v2/silences", SILENCE).expect("a response");
        assert_eq!(response.status, 200);
    }
}

fn count_silences(server: &Program) -> usize {
    let response = server.request("GET", "/api/v2/silences", b"").expect("a response");
    serde_json::from_slice::<Vec<serde_json::Value>>(&response.body).expect("JSON").len()
}

fn names(data: &Path) -> Vec<String> {
    let entries = fs::read_dir(data).expect("it is there").flatten();
    entries.filter_map(|entry| entry.file_name().into_string().ok()).collect()
}

fn spares(data: &Path) -> usize {
    names(data).iter().filter_map(|name| Spare::of_file(name)).count()
}

/// Flips a bit in the middle of a file, and so in every file that is linked to it.
fn damage(path: &Path) {
    let mut bytes = fs::read(path).expect("it is there");
    let middle = bytes.len() / 2;
    bytes.get_mut(middle).into_iter().for_each(|byte| *byte ^= 1);
    fs::write(path, bytes).expect("writable");
}

fn each_file_is_damaged_in_turn(executable: &Path) {
    // After the first run, the spare is the empty state.
    for (runs, has_alertmanager_files) in [(1, false), (3, false), (2, true)] {
        let directory = campana_tests::tempdir();
        let (launcher, data) = (launcher(executable, &directory), directory.path().join("data"));
        if has_alertmanager_files {
            fs::create_dir(&data).expect("it is new");
            fs::write(data.join("silences"), "").expect("writable");
        }
        for _ in 0..runs {
            let mut server = launcher.start();
            add_silences(&server, 5);
            assert_eq!(server.stop(), Ok(0));
        }
        assert_eq!(spares(&data), 1);
        for damaged in names(&data) {
            let copy = tempfile::tempdir_in(&directory).expect("a directory");
            for name in names(&data) {
                fs::copy(data.join(&name), copy.path().join(&name)).expect("there is room");
            }
            damage(&copy.path().join(&damaged));
            let mut launcher = launcher.clone().path("--storage.path", copy.path());
            if damaged == CHECKPOINT_FILE {
                let error = launcher.try_start().expect_err("it is damaged");
                assert!(error.contains("--storage.repair to restore the state from the previous"));
                launcher = launcher.flags(["--storage.repair"]);
            }
            let server = launcher.start();
            // Alertmanager's file has no checksum, so a damaged ID adds a silence.
            let counts = 5 * runs..=5 * runs + usize::from(damaged == "silences");
            assert!(counts.contains(&count_silences(&server)), "{damaged}: {:#?}", server.log());
        }
    }
}

fn a_kill_while_the_spare_is_replaced_leaves_a_usable_one(executable: &Path) {
    let directory = campana_tests::tempdir();
    let (data, shim) = (directory.path().join("data"), Shim::new().expect("a directory"));
    let launcher = launcher(executable, &directory).flags(["--data.maintenance-interval=100ms"]);
    let launcher = shim.apply(launcher, directory.path()).flags(["--storage.repair"]);
    let mut confirmed = 0;
    for round in 0..4 {
        let mut server = launcher.start();
        assert_eq!(count_silences(&server), confirmed, "{:#?}", server.log());
        wait("there is a spare", || spares(&data) == 1);
        shim.slow_down(Duration::from_millis(200));
        // There are two spares from the link until the directory is synced.
        let is_replacing = || match round % 2 {
            0 => spares(&data) == 2,
            _ => data.join("campana.checkpoint.tmp").exists(),
        };
        let is_caught = (0..20).any(|_| {
            // Only a checkpoint after a change replaces the spare.
            add_silences(&server, 1);
            confirmed += 1;
            (0..300).any(|_| {
                thread::sleep(Duration::from_millis(10));
                is_replacing()
            })
        });
        server.kill();
        assert!(is_caught, "{:#?}", server.log());
        shim.slow_down(Duration::ZERO);
        damage(&data.join(CHECKPOINT_FILE));
    }
    assert_eq!(count_silences(&launcher.start()), confirmed);
}

fn a_quiet_server_keeps_its_spare(executable: &Path) {
    let directory = campana_tests::tempdir();
    let data = directory.path().join("data");
    let launcher = launcher(executable, &directory).flags(["--data.maintenance-interval=100ms"]);
    let mut server = launcher.start();
    add_silences(&server, 1);
    let checkpoint = || fs::read(data.join(CHECKPOINT_FILE)).unwrap_or_default();
    let spare_after_checkpoints = || {
        for _ in 0..3 {
            let last = checkpoint();
            wait("a checkpoint has a later time", || checkpoint() != last);
        }
        Vec::from_iter(names(&data).iter().filter_map(|name| Spare::of_file(name)))
    };
    assert_eq!(spare_after_checkpoints(), spare_after_checkpoints());
    server.kill();
    damage(&data.join(CHECKPOINT_FILE));
    assert_eq!(count_silences(&launcher.flags(["--storage.repair"]).start()), 1);
}

fn a_repair_without_a_journal_says_what_it_has_restored(executable: &Path) {
    let directory = campana_tests::tempdir();
    let launcher = launcher(executable, &directory).flags(["--no-storage.journal"]);
    for count in [2, 1] {
        let mut server = launcher.start();
        add_silences(&server, count);
        assert_eq!(server.stop(), Ok(0));
    }
    damage(&directory.path().join("data").join(CHECKPOINT_FILE));
    let server = launcher.flags(["--storage.repair"]).start();
    assert_eq!(count_silences(&server), 2);
    server.wait_lines(&["level=WARN", "later changes bypassed the journal", " until=2"]);
}
