//! The volume of the data directory: its free space, and the way out when the journal has filled
//! it. These functions block.

use std::{
    fs::{self, OpenOptions},
    io,
    os::unix::fs::{FileExt as _, OpenOptionsExt as _},
    path::{Path, PathBuf},
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use campana_base::event::Event;
use campana_storage::persist::{self, CHECKPOINT_FILE, Spare, Volume};

use crate::{files, log::Log, modes};

/// After a write, the volume is measured if this much time has passed, or if the writes since the
/// last measurement have taken this fraction of the free space.
const MEASURE_INTERVAL: Duration = Duration::from_secs(5);
const MEASURE_PARTS: u64 = 16;

/// The room that a new file needs besides its content, for whole blocks and metadata.
const FILE_OVERHEAD: u64 = 64 << 10;

/// Measures the volume on the threads that write to it, for the event loop.
#[derive(Debug)]
pub(crate) struct Monitor {
    directory: PathBuf,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    unreported: Option<Volume>,
    measured_at: Instant,
    /// The bytes that may be written before the next measurement.
    allowance: u64,
}

impl Monitor {
    pub(crate) fn new(directory: &str) -> Self {
        let state = State { unreported: None, measured_at: Instant::now(), allowance: 0 };
        let monitor = Self { directory: directory.into(), state: Mutex::new(state) };
        monitor.measure();
        monitor
    }

    pub(crate) fn directory(&self) -> &Path {
        &self.directory
    }

    /// Takes the measurement since the last call, if there is one. Does not block.
    pub(crate) fn take(&self) -> Option<Volume> {
        self.state().unreported.take()
    }

    /// Counts a write, and measures the volume if that is due.
    pub(crate) fn on_written(&self, bytes: usize, is_ok: bool) {
        let mut state = self.state();
        state.allowance = state.allowance.saturating_sub(bytes as u64);
        if !is_ok || state.allowance == 0 || state.measured_at.elapsed() >= MEASURE_INTERVAL {
            drop(state);
            self.measure();
        }
    }

    /// Measures the volume. Some file systems report no size.
    pub(crate) fn measure(&self) -> Option<Volume> {
        let stat = rustix::fs::statvfs(&self.directory).ok().filter(|it| it.f_blocks > 0);
        let volume = stat.map(|it| {
            let [size, free] = [it.f_blocks, it.f_bavail].map(|n| n.saturating_mul(it.f_frsize));
            let (journal, spare) = self.sizes();
            Volume::new(size, free, journal, spare)
        });
        let allowance = volume.map_or(u64::MAX, |it| it.free / MEASURE_PARTS);
        *self.state() = State { unreported: volume, measured_at: Instant::now(), allowance };
        volume
    }

    /// Replaces a file of the data directory. If a checkpoint does not fit because the journal has
    /// filled the volume, it takes its room from a journal file before number `replaceable`. The
    /// checkpoint that it replaces becomes the `spare`.
    pub(crate) fn save(
        &self,
        name: &str,
        bytes: &[u8],
        spare: Option<Spare>,
        replaceable: Option<u64>,
        log: Log,
    ) -> Result<(), String> {
        let directory = self.directory.to_string_lossy();
        let keep_spare = || {
            // Some file systems have no hard links, and the checkpoint matters more.
            if let Some(Err(e)) = spare.map(|spare| self.keep(spare)) {
                log.write(&Event::SpareNotKept { err: e.to_string() });
            }
            Ok(())
        };
        let (result, volume) =
            (files::save_after(&directory, name, bytes, keep_spare), self.measure());
        let needed = bytes.len() as u64 + FILE_OVERHEAD;
        if result.is_err()
            && name == CHECKPOINT_FILE
            && let Some(volume) = volume.filter(|it| it.free < needed)
            && volume.is_filled_by_journal(bytes.len() as u64)
            && let Some((size, path)) = replaceable.and_then(|it| self.journals(it).max())
            && size > needed
        {
            log.write(&Event::JournalTruncated { file: path.display().to_string(), bytes: needed });
            return without_tail(&path, needed, || files::save(&directory, name, bytes))
                .map_err(|e| format!("{}: {e}", path.display()))?;
        }
        result
    }

    /// Gives the checkpoint the name of a spare too. An empty file stands for the empty state.
    fn keep(&self, spare: Spare) -> io::Result<()> {
        let create = |name: &str| {
            let mut options = OpenOptions::new();
            options.append(true).create(true).mode(modes::FILE).open(self.directory.join(name))
        };
        create(&spare.first_journal())?;
        let name = spare.file();
        match fs::hard_link(self.directory.join(CHECKPOINT_FILE), self.directory.join(&name)) {
            Err(e) if e.kind() == io::ErrorKind::NotFound => create(&name).map(drop),
            result => result,
        }
    }

    /// Returns the size of the journal since the checkpoint, and that of the spare with its own.
    fn sizes(&self) -> (u64, u64) {
        let spares = Vec::from_iter(self.entries().filter_map(|entry| {
            Some((Spare::of_file(entry.file_name().to_str()?)?, entry.metadata().ok()?.len()))
        }));
        let journals = |before| self.journals(before).map(|(size, _)| size).sum::<u64>();
        let of_spares = spares.iter().map(|(spare, _)| spare.end).max().map_or(0, journals);
        let checkpoints: u64 = spares.iter().map(|(_, size)| size).sum();
        (journals(u64::MAX).saturating_sub(of_spares), checkpoints + of_spares)
    }

    fn entries(&self) -> impl Iterator<Item = fs::DirEntry> {
        fs::read_dir(&self.directory).into_iter().flatten().flatten()
    }

    /// Returns the sizes and paths of the journal files before a number.
    fn journals(&self, before: u64) -> impl Iterator<Item = (u64, PathBuf)> {
        self.entries().filter_map(move |entry| {
            persist::generation_of(entry.file_name().to_str()?).filter(|it| *it < before)?;
            Some((entry.metadata().ok()?.len(), entry.path()))
        })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Cuts off the end of a file, and puts it back if `save` fails.
fn without_tail(
    path: &Path,
    bytes: u64,
    save: impl FnOnce() -> Result<(), String>,
) -> io::Result<Result<(), String>> {
    let file = OpenOptions::new().read(true).write(true).open(path)?;
    let kept = file.metadata()?.len().saturating_sub(bytes);
    let mut tail = vec![0; bytes as usize];
    file.read_exact_at(&mut tail, kept)?;
    file.set_len(kept)?;
    // Some file systems reuse the blocks only after a sync.
    let result = file.sync_all().map_err(|e| e.to_string()).and_then(|()| save());
    if result.is_err() {
        file.write_all_at(&tail, kept)?;
        file.sync_all()?;
    }
    Ok(result)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tail_is_restored_if_the_checkpoint_fails() {
        let path = std::env::temp_dir().join(format!("campana-tail-{}", std::process::id()));
        fs::write(&path, "head, tail").expect("written");
        let content = || fs::read_to_string(&path).expect("readable");
        assert_eq!(
            without_tail(&path, 6, || Err(content())).expect("restored"),
            Err("head".into())
        );
        assert_eq!(content(), "head, tail");
        fs::remove_file(&path).expect("removed");
    }
}
