//! Recovery of the last run's state from the files of the data directory.
//!
//! The checkpoint is read first, then the journal files it does not cover, in order. The remains of
//! a crash are repaired automatically: a torn tail, and files that a newer checkpoint covers.
//! Anything that a crash cannot cause is corruption, and is refused until the operator passes
//! `--storage.repair`. Then the corrupt file is kept under another name, and the node starts with
//! all readable records. A [`Spare`] takes the place of a corrupt checkpoint.

use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use campana_base::event::{Event, Part};

use super::{
    CHECKPOINT_FILE, Saved, Spare,
    block::{self, HEADER, Header, HeaderError},
    decode,
    directory::{DataFile, Recovery, Step},
    error::{Corruption, RecoveryError, Remedy},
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
    name == CHECKPOINT_FILE
        || import::is_alertmanager_file(name)
        || generation_of(name).is_some()
        || Spare::of_file(name).is_some()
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
    let mut journals: Journals<'_> =
        files.iter().filter_map(|file| Some((generation_of(&file.name)?, file))).collect();
    let spares: Spares<'_> =
        files.iter().filter_map(|file| Some((Spare::of_file(&file.name)?, file))).collect();
    if checkpoint.is_none() && journals.is_empty() {
        let mut found = Vec::new();
        for file in files.iter().filter(|file| import::is_alertmanager_file(&file.name)) {
            found.push(DataFile { name: file.name.clone(), bytes: file.read_all()? });
        }
        let mut recovery = import::import(&found, repair)?;
        // The journal's numbers begin again, and would seem to continue these.
        recovery.steps.splice(..0, spares.keys().map(|spare| Step::Remove(spare.file())));
        return Ok(recovery);
    }
    let mut recoverer = Recoverer { repair, ..Recoverer::default() };
    let mut saved = recoverer.checkpoint(checkpoint, &spares, &journals)?;
    let first = saved.journal;
    let wanted = journals.split_off(&first);
    let is_current = |spare: &Spare| spare.end == first && journals.contains_key(&spare.first);
    let spare = spares.keys().copied().rfind(is_current);
    journals.retain(|generation, _| spare.is_none_or(|spare| *generation < spare.first));
    let other_spares = spares.iter().filter(|(other, _)| Some(**other) != spare);
    let stale = journals.values().chain(other_spares.map(|(_, file)| file));
    recoverer.stale.extend(stale.map(|file| Step::Remove(file.name.clone())));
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
    Ok(recoverer.finish(Saved { spare, ..saved }, first, &wanted))
}

/// The journal files, by their numbers.
type Journals<'a> = BTreeMap<u64, &'a LazyFile>;

/// The files of previous checkpoints. A crash during a checkpoint can leave two.
type Spares<'a> = BTreeMap<Spare, &'a LazyFile>;

/// Reads a checkpoint. The inner error is damage.
fn read_checkpoint(file: &LazyFile) -> Result<Result<Saved, Corruption>, RecoveryError> {
    let mut at = 0;
    let mut read =
        |buffer: &mut [u8]| file.read_at(at, buffer).map(|()| at += buffer.len()).is_ok();
    if let Some(saved) = decode_stream(file.size, &mut read) {
        return Ok(Ok(saved));
    }
    let bytes = file.read_all()?;
    if let Some(version) = newer_version(&bytes) {
        return Err(RecoveryError::NewerFormat { file: file.name.clone(), version });
    }
    Ok(decode(&bytes).map_err(Corruption::Checkpoint))
}

/// Reads the newest spare that is intact, and whose journal has no gap.
fn read_spare(spares: &Spares<'_>, journals: &Journals<'_>) -> Option<(Spare, Saved)> {
    let mut continued = spares.iter().rev().filter(|(spare, _)| is_continued(**spare, journals));
    continued.find_map(|(&spare, file)| {
        // The first checkpoint of a directory follows the empty state.
        let is_empty_state = file.size == 0 && spare.first == 1;
        let saved =
            if is_empty_state { Saved::default() } else { read_checkpoint(file).ok()?.ok()? };
        Some((spare, saved))
    })
}

/// Returns whether the journal files lead from a spare to its successor's journal.
fn is_continued(spare: Spare, journals: &Journals<'_>) -> bool {
    let lacks_predecessor = |file: &LazyFile| {
        let mut bytes = [0; HEADER];
        let header = file.read_at(0, &mut bytes).ok().and_then(|()| Header::decode(&bytes).ok());
        header.is_some_and(|Header { follows, .. }| {
            (spare.first..spare.end).contains(&follows) && !journals.contains_key(&follows)
        })
    };
    // A journal that has failed may not even have created its file.
    let has_gap = spare.complete_until.is_none()
        && journals.range(spare.first..).any(|(_, file)| lacks_predecessor(file));
    journals.contains_key(&spare.first) && !has_gap
}

#[derive(Default)]
struct Recoverer {
    repair: bool,
    events: Vec<Event>,
    /// Copies of damaged files.
    kept: Vec<Step>,
    stale: Vec<Step>,
    /// Whether the checkpoint is corrupt or missing, so that the state has to be rewritten, and a
    /// missing journal file is no further damage.
    lost_checkpoint: bool,
}

impl Recoverer {
    /// Returns the state that the journal continues.
    fn checkpoint(
        &mut self,
        file: Option<&LazyFile>,
        spares: &Spares<'_>,
        journals: &Journals<'_>,
    ) -> Result<Saved, RecoveryError> {
        let (corruption, spare) = match file.map(read_checkpoint) {
            Some(Ok(Ok(saved))) => return Ok(saved),
            Some(Ok(Err(corruption))) => (corruption, read_spare(spares, journals)),
            // No checksum covers the version. With a readable spare, a repair loses nothing even
            // if a newer release has written the file.
            Some(Err(RecoveryError::NewerFormat { version, .. }))
                if let spare @ Some(_) = read_spare(spares, journals) =>
            {
                (Corruption::Version(version), spare)
            }
            Some(Err(error)) => return Err(error),
            None => match read_spare(spares, journals) {
                Some((spare, saved)) if saved.journal > 0 => {
                    (Corruption::Missing { dependent: spare.file() }, Some((spare, saved)))
                }
                _ => return Ok(Saved::default()),
            },
        };
        if !self.repair {
            let remedy =
                spare.map_or(Remedy::LaterChanges, |(spare, _)| Remedy::Spare(spare.file()));
            return Err(RecoveryError::Corrupt {
                file: CHECKPOINT_FILE.into(),
                corruption,
                remedy,
            });
        }
        if let Some(file) = file {
            self.refuse(file, &file.name, corruption)?;
        }
        self.lost_checkpoint = true;
        let Some((spare, saved)) = spare else {
            self.events.push(Event::CheckpointLost {});
            return Ok(Saved::default());
        };
        self.events.push(match spare.complete_until {
            Some(until) => Event::SpareIncomplete { file: spare.file(), until },
            None => Event::SpareRestored { file: spare.file() },
        });
        Ok(saved)
    }

    /// Completes the state that was read from the `wanted` journal files.
    fn finish(self, mut saved: Saved, first: u64, wanted: &Journals<'_>) -> Recovery {
        let (oldest, last) = match (wanted.keys().next(), wanted.keys().next_back()) {
            (Some(&oldest), Some(&last)) => (oldest, last),
            _ => (first, first.saturating_sub(1)),
        };
        saved.journal = last + 1;
        saved.follows = last;
        saved.oldest = oldest;
        saved.is_replayed = !wanted.is_empty();
        let is_repaired = self.lost_checkpoint || !self.kept.is_empty();
        let mut recovery = Recovery { saved, events: self.events, steps: self.kept };
        if is_repaired {
            recovery.rewrite();
        }
        recovery.steps.extend(self.stale);
        recovery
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
            let remedy = Remedy::ReadableRecords;
            return Err(RecoveryError::Corrupt { file: named.into(), corruption, remedy });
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
