//! Recovery of the last run's state from the files of the data directory.
//!
//! The checkpoint is read first, then the journal files it does not cover, in order. The remains of
//! a crash are repaired automatically: a torn tail, and files that a newer checkpoint covers.
//! Anything that a crash cannot cause is corruption, and is refused until the operator passes
//! `--storage.repair`. Then the corrupt file is kept under another name, and the node starts with
//! all readable records.

use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use super::{
    CHECKPOINT_FILE, Saved,
    block::{self, HEADER, Header, HeaderError},
    decode,
    directory::{DataFile, Recovery, Step},
    encode,
    error::{Corruption, RecoveryError},
    import,
    journal::{file_name, generation_of},
    newer_version,
    record::Record,
    replay::Replay,
};
use crate::{
    event::{Event, Part},
    hash::xxh64,
};

/// Returns whether [`recover`] needs a file of the data directory.
pub fn is_state(name: &str) -> bool {
    name == CHECKPOINT_FILE || import::is_alertmanager_file(name) || generation_of(name).is_some()
}

/// Reads the state.
///
/// # Errors
/// A message that describes the corruption, with the file, the offset and the remedy.
pub fn recover(found: Vec<DataFile>, repair: bool) -> Result<Recovery, String> {
    recover_after(None, found, repair)
}

/// As [`recover`], with the checkpoint's state if it is `decoded` already and not among the files.
///
/// # Errors
/// As [`recover`].
#[doc(hidden)]
pub fn recover_after(
    decoded: Option<Saved>,
    found: Vec<DataFile>,
    repair: bool,
) -> Result<Recovery, String> {
    recover_files(decoded, found, repair).map_err(|error| error.to_string())
}

fn recover_files(
    decoded: Option<Saved>,
    found: Vec<DataFile>,
    repair: bool,
) -> Result<Recovery, RecoveryError> {
    let mut recoverer = Recoverer { repair, ..Recoverer::default() };
    let mut checkpoint = None;
    let mut journals = BTreeMap::new();
    let mut alertmanager_files = Vec::new();
    for file in found {
        if file.name == CHECKPOINT_FILE {
            checkpoint = Some(file);
        } else if let Some(generation) = generation_of(&file.name) {
            journals.insert(generation, file);
        } else if import::is_alertmanager_file(&file.name) {
            alertmanager_files.push(file);
        }
    }
    if decoded.is_none() && checkpoint.is_none() && journals.is_empty() {
        return import::import(&alertmanager_files, repair);
    }
    let saved = match checkpoint {
        Some(file) => recoverer.checkpoint(file)?,
        None => decoded.unwrap_or_default(),
    };
    recoverer.journals(saved, journals)
}

#[derive(Default)]
struct Recoverer {
    repair: bool,
    events: Vec<Event>,
    /// Copies of damaged files.
    kept: Vec<Step>,
    stale: Vec<Step>,
    /// Whether a corrupt checkpoint was skipped, so that the first journal file is unknown.
    lost_checkpoint: bool,
}

impl Recoverer {
    fn checkpoint(&mut self, file: DataFile) -> Result<Saved, RecoveryError> {
        if let Some(version) = newer_version(&file.bytes) {
            return Err(RecoveryError::NewerFormat { file: file.name, version });
        }
        match decode(&file.bytes) {
            Ok(saved) => Ok(saved),
            Err(error) => {
                self.refuse(&file, &file.name, Corruption::Checkpoint(error))?;
                self.lost_checkpoint = true;
                Ok(Saved::default())
            }
        }
    }

    fn journals(
        mut self,
        saved: Saved,
        mut journals: BTreeMap<u64, DataFile>,
    ) -> Result<Recovery, RecoveryError> {
        let first = saved.journal;
        let wanted = journals.split_off(&first);
        self.stale.extend(journals.into_values().map(|file| Step::Remove(file.name)));
        let (oldest, last) = match (wanted.keys().next(), wanted.keys().next_back()) {
            (Some(&oldest), Some(&last)) => (oldest, last),
            _ => (first, first.saturating_sub(1)),
        };
        let is_journal = !wanted.is_empty();
        let mut saved = if is_journal { self.replay(saved, first, wanted)? } else { saved };
        saved.journal = last + 1;
        saved.follows = last;
        saved.oldest = oldest;
        saved.is_replayed = is_journal;
        let mut steps = self.kept;
        if !steps.is_empty() {
            // Save the recovered state before any of its source files is removed.
            let bytes = encode(&saved);
            steps.push(Step::Write(DataFile { name: CHECKPOINT_FILE.into(), bytes }));
            steps.extend((oldest..=last).map(|it| Step::Remove(file_name(it))));
            saved.oldest = saved.journal;
        }
        steps.extend(self.stale);
        Ok(Recovery { saved, events: self.events, steps })
    }

    /// Replays the journal files on top of the checkpoint.
    fn replay(
        &mut self,
        saved: Saved,
        first: u64,
        files: BTreeMap<u64, DataFile>,
    ) -> Result<Saved, RecoveryError> {
        let mut replay = Replay::new(saved);
        let mut before = None;
        for (generation, file) in files {
            self.journal(&mut replay, (first, generation), before, &file)?;
            before = Some(generation);
        }
        Ok(replay.finish())
    }

    /// Replays one file. `first` is the first that the checkpoint does not cover.
    fn journal(
        &mut self,
        replay: &mut Replay,
        (first, generation): (u64, u64),
        before: Option<u64>,
        file: &DataFile,
    ) -> Result<(), RecoveryError> {
        let name = &file.name;
        let mut at = match Header::decode(&file.bytes) {
            Ok(header) if header.generation != generation => {
                self.refuse(file, name, Corruption::JournalNumber(header.generation))?;
                return Ok(());
            }
            Ok(header) => {
                let missing = header.follows >= first.max(1) && before != Some(header.follows);
                if missing && !self.lost_checkpoint {
                    let lost = file_name(header.follows);
                    self.refuse(file, &lost, Corruption::Missing { dependent: name.clone() })?;
                }
                HEADER
            }
            Err(HeaderError::Version(version)) => {
                return Err(RecoveryError::NewerFormat { file: name.clone(), version });
            }
            Err(HeaderError::Short | HeaderError::Damaged) => 0,
        };
        while at < file.bytes.len() {
            let good = if at == 0 { None } else { block::read(&file.bytes, generation, at) };
            let Some(block) = good else {
                let Some(next) = self.gap(file, generation, at)? else { break };
                at = next;
                continue;
            };
            match Record::decode_all(block.records) {
                Ok(records) => records.into_iter().for_each(|record| replay.apply(record)),
                Err(error) => {
                    self.refuse(file, name, Corruption::Records { offset: at, error })?;
                }
            }
            at = block.end;
        }
        Ok(())
    }

    /// Classifies bytes that are not a valid block as a torn tail or as corruption. Returns the
    /// offset to resume at if the corruption may be skipped.
    fn gap(
        &mut self,
        file: &DataFile,
        generation: u64,
        at: usize,
    ) -> Result<Option<usize>, RecoveryError> {
        let name = &file.name;
        let next = block::search(&file.bytes, generation, at.max(HEADER));
        // The last valid block after the invalid bytes has the latest synced offset.
        let mut is_damage = next.is_err();
        let mut cursor = next.unwrap_or(None);
        while let Some(block) = cursor.and_then(|at| block::read(&file.bytes, generation, at)) {
            is_damage |= block.synced > at as u64;
            cursor = Some(block.end).filter(|end| *end < file.bytes.len());
        }
        if is_damage {
            let corruption =
                if at == 0 { Corruption::Header } else { Corruption::Checksum { offset: at } };
            self.refuse(file, name, corruption)?;
            return Ok(next.unwrap_or(None));
        }
        let bytes = (file.bytes.len() - at) as u64;
        self.events.push(Event::TailDropped {
            part: Part::Journal,
            file: name.clone(),
            offset: at as u64,
            bytes,
        });
        Ok(None)
    }

    /// Refuses a corrupt file or, with `--storage.repair`, keeps it under another name. The
    /// `corruption` is that of the file `named`, which is `file` or a missing one that it needs.
    fn refuse(
        &mut self,
        file: &DataFile,
        named: &str,
        corruption: Corruption,
    ) -> Result<(), RecoveryError> {
        if !self.repair {
            return Err(RecoveryError::Corrupt { file: named.into(), corruption });
        }
        let to = format!("{}.damaged-{:016x}", file.name, xxh64(&file.bytes));
        let step = Step::Copy { from: file.name.clone(), to: to.clone() };
        if !self.kept.contains(&step) {
            self.kept.push(step);
        }
        let err = format!("{named}: {corruption}");
        self.events.push(Event::FileSetAside { file: file.name.clone(), kept_as: to, err });
        Ok(())
    }
}
