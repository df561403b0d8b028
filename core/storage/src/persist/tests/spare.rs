//! The repair of a damaged checkpoint from its spare.

use super::*;

const THIRD: &str = "campana.journal.00000003";
const SPARE: Spare = Spare { first: 1, end: 3, complete_until: None };

fn checkpoint(journal: u64, numbers: &[i64]) -> Vec<u8> {
    let logged = |n: &i64| {
        let Record::Log(key, logged) = entry(*n) else { panic!("an entry") };
        (key.into_owned(), logged.into_owned())
    };
    encode(&Saved { journal, nflog: numbers.iter().map(logged).collect(), ..Saved::default() })
}

/// Returns a directory in which the spare has entry 1, its journal 2 and 3, and the current
/// journal 4.
fn directory(spare: Spare, is_damaged: bool) -> Vec<DataFile> {
    let mut current = checkpoint(3, &[1, 2, 3]);
    *current.last_mut().expect("bytes") ^= u8::from(is_damaged);
    vec![
        found(CHECKPOINT_FILE, &current),
        found(&spare.file(), &checkpoint(1, &[1])),
        found(FIRST, &journal(1, 0, &[(&[entry(2)], true)])),
        found(SECOND, &journal(2, 1, &[(&[entry(3)], true)])),
        found(THIRD, &journal(3, 2, &[(&[entry(4)], true)])),
    ]
}

fn without(mut files: Vec<DataFile>, names: &[&str]) -> Vec<DataFile> {
    files.retain(|file| !names.contains(&&*file.name));
    files
}

fn after_steps(mut files: Vec<DataFile>, steps: &[Step]) -> Vec<DataFile> {
    for step in steps {
        match step {
            Step::Copy { .. } => {}
            Step::Write(file) => {
                files = [without(files, &[&file.name]), vec![file.clone()]].concat()
            }
            Step::Remove(name) => files = without(files, &[name]),
        }
    }
    files
}

#[test]
fn the_names_of_spares_are_read() {
    let until = Some(Timestamp::from_parts(1_799_414_400, 0));
    for (name, complete_until) in [
        ("campana.spare.00000001-00000003", None),
        ("campana.spare.00000001-00000003.until-1799414400", until),
    ] {
        assert_eq!(Spare::of_file(name), Some(Spare { complete_until, ..SPARE }));
        assert_eq!(Spare::of_file(&format!("{name}.damaged-0")), None);
    }
    assert_eq!(Spare::of_file("campana.spare.00000003-00000003"), None);
}

#[test]
fn an_ordinary_start_keeps_the_spare_and_does_not_read_it() {
    let mut files = directory(SPARE, false);
    files[1..4].iter_mut().for_each(|file| file.bytes.fill(7));
    let recovery = recover(files, false).expect("intact");
    assert_eq!((entries(&recovery), recovery.saved.spare), (vec![1, 2, 3, 4], Some(SPARE)));
    assert_eq!((recovery.steps, recovery.events), (vec![], vec![]));
}

#[test]
fn a_repair_restores_a_damaged_or_missing_checkpoint_at_every_step() {
    for files in [directory(SPARE, true), without(directory(SPARE, false), &[CHECKPOINT_FILE])] {
        let error = recover(files.clone(), false).expect_err("damaged");
        assert!(error.contains(&format!("the previous checkpoint, {}", SPARE.file())), "{error}");
        let recovery = recover(files.clone(), true).expect("repaired");
        assert_eq!(recovery.events.last(), Some(&Event::SpareRestored { file: SPARE.file() }));
        for done in 0..=recovery.steps.len() {
            let again = recover(after_steps(files.clone(), &recovery.steps[..done]), true);
            assert_eq!(entries(&again.expect("repaired")), [1, 2, 3, 4], "after {done} steps");
        }
        let left = after_steps(files, &recovery.steps);
        assert_eq!(Vec::from_iter(left.iter().map(|file| &*file.name)), [CHECKPOINT_FILE]);
    }
}

#[test]
fn a_repair_restores_a_checkpoint_with_any_bad_bit() {
    let intact = directory(SPARE, false);
    for bit in 0..intact[0].bytes.len() * 8 {
        let mut files = intact.clone();
        files[0].bytes[bit / 8] ^= 1 << (bit % 8);
        let error = recover(files.clone(), false).expect_err("damaged");
        assert!(error.contains("from the previous checkpoint"), "bit {bit}: {error}");
        assert_eq!(entries(&recover(files, true).expect("repaired")), [1, 2, 3, 4], "bit {bit}");
    }
}

#[test]
fn a_spare_with_a_gap_is_not_used() {
    // The second case is what a version without spares leaves.
    for (gone, expected) in [(&[SECOND][..], &[2, 4][..]), (&[FIRST, SECOND, THIRD], &[])] {
        let files = without(directory(SPARE, true), gone);
        let error = recover(files.clone(), false).expect_err("damaged");
        assert!(error.contains("There is no usable previous checkpoint"), "{error}");
        let recovery = recover(files, true).expect("repaired");
        assert_eq!(entries(&recovery), expected);
        assert!(recovery.events.contains(&Event::CheckpointLost {}));
    }
    let recovery = recover(without(directory(SPARE, false), &[FIRST, SECOND]), false);
    assert_eq!(recovery.expect("intact").steps, [Step::Remove(SPARE.file())]);
}

#[test]
fn a_repair_says_until_when_a_bypassed_journal_is_complete() {
    let until = Timestamp::from_parts(50, 0);
    let spare = Spare { complete_until: Some(until), ..SPARE };
    let recovery = recover(without(directory(spare, true), &[SECOND]), true).expect("repaired");
    assert_eq!(entries(&recovery), [1, 2, 4]);
    assert!(recovery.events.contains(&Event::SpareIncomplete { file: spare.file(), until }));
}

#[test]
fn a_crash_before_the_rename_leaves_the_older_spare_usable() {
    let next = Spare { first: 3, end: 4, complete_until: None };
    for is_damaged in [false, true] {
        // Both names are those of one file.
        let mut files = directory(SPARE, is_damaged);
        files.push(found(&next.file(), &files[0].bytes));
        let recovery = recover(files, is_damaged).expect("recovered");
        assert_eq!(entries(&recovery), [1, 2, 3, 4]);
        assert_eq!(recovery.saved.spare, (!is_damaged).then_some(SPARE));
        assert!(recovery.steps.contains(&Step::Remove(next.file())));
    }
}
