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
use core::time::Duration;

use campana_base::event::{Event, Part};

use super::{
    CHECKPOINT_FILE, Saved,
    block::{self, HEADER, Header, HeaderError},
    decode,
    directory::{DataFile, Recovery, Step},
    encode,
    error::{Corruption, RecoveryError},
    garbage::Collection,
    import,
    journal::{file_name, generation_of},
    lazy_file::{FileReader, LazyFile},
    newer_version,
    replay::Replay,
    stream::decode_stream,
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
    let files = found.into_iter().map(|file| LazyFile::in_memory((file.name, file.bytes)));
    recover_lazily(&files.collect::<Vec<_>>(), repair, None)
}

/// As [`recover`], in memory that does not depend on the size of the journal. With `gc_interval`,
/// it may omit unneeded state that ended longer than that before the last post.
///
/// # Errors
/// As [`recover`], or a file cannot be read.
pub fn recover_lazily(
    files: &[LazyFile],
    repair: bool,
    gc_interval: Option<Duration>,
) -> Result<Recovery, String> {
    let collection = Collection { interval: gc_interval, needed: None };
    recover_files(files, repair, collection).map_err(|error| error.to_string())
}

fn recover_files(
    files: &[LazyFile],
    repair: bool,
    collection: Collection,
) -> Result<Recovery, RecoveryError> {
    let checkpoint = files.iter().find(|file| file.name == CHECKPOINT_FILE);
    let mut journals: BTreeMap<u64, &LazyFile> =
        files.iter().filter_map(|file| Some((generation_of(&file.name)?, file))).collect();
    if checkpoint.is_none() && journals.is_empty() {
        let mut found = Vec::new();
        for file in files.iter().filter(|file| import::is_alertmanager_file(&file.name)) {
            found.push(DataFile { name: file.name.clone(), bytes: file.read_all()? });
        }
        return import::import(&found, repair);
    }
    let mut recoverer = Recoverer { repair, ..Recoverer::default() };
    let mut saved = checkpoint.map(|it| recoverer.checkpoint(it)).transpose()?.unwrap_or_default();
    let first = saved.journal;
    let wanted = journals.split_off(&first);
    recoverer.stale.extend(journals.into_values().map(|file| Step::Remove(file.name.clone())));
    if !wanted.is_empty() {
        let interval = collection.interval;
        let (mut replay, mut before) = (Replay::new(saved, collection), None);
        for (&generation, file) in &wanted {
            recoverer.journal(&mut replay, (first, generation), before, file)?;
            before = Some(generation);
        }
        if let needed @ Some(_) = replay.needs_second_pass() {
            drop(replay);
            return recover_files(files, repair, Collection { interval, needed });
        }
        saved = replay.finish();
    }
    Ok(recoverer.finish(saved, first, &wanted))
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
    fn checkpoint(&mut self, file: &LazyFile) -> Result<Saved, RecoveryError> {
        let mut at = 0;
        let mut read =
            |buffer: &mut [u8]| file.read_at(at, buffer).map(|()| at += buffer.len()).is_ok();
        if let Some(saved) = decode_stream(file.size, &mut read) {
            return Ok(saved);
        }
        let bytes = file.read_all()?;
        if let Some(version) = newer_version(&bytes) {
            return Err(RecoveryError::NewerFormat { file: file.name.clone(), version });
        }
        match decode(&bytes) {
            Ok(saved) => Ok(saved),
            Err(error) => {
                self.refuse(file, &file.name, Corruption::Checkpoint(error))?;
                self.lost_checkpoint = true;
                Ok(Saved::default())
            }
        }
    }

    /// Completes the state that was read from the `wanted` journal files.
    fn finish(self, mut saved: Saved, first: u64, wanted: &BTreeMap<u64, &LazyFile>) -> Recovery {
        let (oldest, last) = match (wanted.keys().next(), wanted.keys().next_back()) {
            (Some(&oldest), Some(&last)) => (oldest, last),
            _ => (first, first.saturating_sub(1)),
        };
        saved.journal = last + 1;
        saved.follows = last;
        saved.oldest = oldest;
        saved.is_replayed = !wanted.is_empty();
        let mut steps = self.kept;
        if !steps.is_empty() {
            // Save the recovered state before any of its source files is removed.
            let bytes = encode(&saved);
            steps.push(Step::Write(DataFile { name: CHECKPOINT_FILE.into(), bytes }));
            steps.extend((oldest..=last).map(|it| Step::Remove(file_name(it))));
            saved.oldest = saved.journal;
        }
        steps.extend(self.stale);
        Recovery { saved, events: self.events, steps }
    }

    /// Replays one file. `first` is the first that the checkpoint does not cover.
    fn journal(
        &mut self,
        replay: &mut Replay,
        (first, generation): (u64, u64),
        before: Option<u64>,
        file: &LazyFile,
    ) -> Result<(), RecoveryError> {
        let name = &file.name;
        let reader = &mut FileReader::new(file);
        let mut at = match Header::decode(reader.peek(0..file.size, HEADER)?) {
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
        while at < file.size {
            let good = if at == 0 { None } else { block::read(reader, generation, at)? };
            let Some(block) = good else {
                let Some(next) = self.gap(file, generation, at)? else { break };
                at = next;
                continue;
            };
            // A repair skips the whole block, so it must find an error before it applies a record.
            let may_apply = !self.repair || block::decode(reader, block, &mut |_, _| {})?;
            let is_applied = may_apply
                && block::decode(reader, block, &mut |record, bytes| replay.apply(record, bytes))?;
            if !is_applied {
                self.refuse(file, name, Corruption::Records { offset: at })?;
            }
            at = block.end;
        }
        Ok(())
    }

    /// Classifies bytes that are not a valid block as a torn tail or as corruption. Returns the
    /// offset to resume at if the corruption may be skipped.
    fn gap(
        &mut self,
        file: &LazyFile,
        generation: u64,
        at: usize,
    ) -> Result<Option<usize>, RecoveryError> {
        let name = &file.name;
        let reader = &mut FileReader::new(file);
        let next = block::search(reader, generation, at.max(HEADER))?;
        // The last valid block after the invalid bytes has the latest synced offset.
        let mut is_damage = next.is_err();
        let mut cursor = next.unwrap_or(None);
        while let Some(offset) = cursor
            && let Some(block) = block::read(reader, generation, offset)?
        {
            is_damage |= block.synced > at as u64;
            cursor = Some(block.end).filter(|end| *end < file.size);
        }
        if is_damage {
            let corruption =
                if at == 0 { Corruption::Header } else { Corruption::Checksum { offset: at } };
            self.refuse(file, name, corruption)?;
            return Ok(next.unwrap_or(None));
        }
        let bytes = (file.size - at) as u64;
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
        file: &LazyFile,
        named: &str,
        corruption: Corruption,
    ) -> Result<(), RecoveryError> {
        if !self.repair {
            return Err(RecoveryError::Corrupt { file: named.into(), corruption });
        }
        let hash = FileReader::new(file).hash(0..file.size, 0)?;
        let to = format!("{}.damaged-{hash:016x}", file.name);
        let step = Step::Copy { from: file.name.clone(), to: to.clone() };
        if !self.kept.contains(&step) {
            self.kept.push(step);
        }
        let err = format!("{named}: {corruption}");
        self.events.push(Event::FileSetAside { file: file.name.clone(), kept_as: to, err });
        Ok(())
    }
}
