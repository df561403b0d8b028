//! Alertmanager's files in the data directory. campana keeps them current, so that a rollback needs
//! no export, and merges Alertmanager's changes at the next start. These functions block.

use std::{
    collections::BTreeMap,
    fs, io,
    os::unix::fs::{MetadataExt as _, lchown},
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
    time::{Duration, UNIX_EPOCH},
};

use campana_base::{
    event::{Event, Part},
    hash::xxh64,
};
use campana_config::settings::Settings;
use campana_core::time::Timestamp;
use campana_storage::persist::{self, AlertmanagerFiles, LazyFile, NFLOG, Recovery, SILENCES};

use crate::files;

/// The ending of the copy of a file as campana first found it.
const ORIGINAL: &str = ".original";

/// Merges Alertmanager's changes into the state that was recovered from `files`.
pub(crate) fn merge(recovery: &mut Recovery, files: &[LazyFile], settings: &Settings) {
    let directory = Path::new(settings.storage_path());
    let modified = |name: &str| {
        let time = fs::metadata(directory.join(name)).ok()?.modified().ok()?;
        Some(Timestamp::EPOCH + time.duration_since(UNIX_EPOCH).unwrap_or_default())
    };
    let own = files.iter().filter(|file| ![SILENCES, NFLOG].contains(&&*file.name));
    // Without a state of campana, the files were imported whole.
    let Some(state_modified) = own.filter_map(|file| modified(&file.name)).max() else { return };
    let mut read = |part, name| {
        read_if_present(&directory.join(name)).unwrap_or_else(|err| {
            recovery.events.push(Event::ImportIncomplete { part, err });
            None
        })
    };
    let (silences, nflog) = (read(Part::Silences, SILENCES), read(Part::Nflog, NFLOG));
    if silences.is_none() && nflog.is_none() {
        return;
    }
    let is_maintained =
        silences.is_some() && directory.join(format!("{SILENCES}{ORIGINAL}")).exists();
    let files = AlertmanagerFiles {
        silences: silences.unwrap_or_default(),
        nflog: nflog.unwrap_or_default(),
        maintained_silences_modified: modified(SILENCES).filter(|_| is_maintained),
        state_modified,
    };
    recovery.merge(&files, *settings.data_retention());
}

/// Keeps Alertmanager's files current while a server runs.
#[derive(Debug)]
pub(crate) struct Updater {
    directory: PathBuf,
    /// The hash of each file as the server found it at its start, or has last written it.
    known: Mutex<BTreeMap<&'static str, u64>>,
}

impl Updater {
    pub(crate) fn new(directory: &str) -> Self {
        let directory = PathBuf::from(directory);
        let hash = |name| Some((name, xxh64(&fs::read(directory.join(name)).ok()?)));
        let known = Mutex::new([SILENCES, NFLOG].into_iter().filter_map(hash).collect());
        Self { directory, known }
    }

    /// Writes the state of a checkpoint to the files, if the directory has one of them.
    pub(crate) fn update(&self, checkpoint: &[u8], retention: Duration) -> Result<(), String> {
        if ![SILENCES, NFLOG].iter().any(|name| self.directory.join(name).exists()) {
            return Ok(());
        }
        let mut files = persist::export_checkpoint(checkpoint, retention).into_iter();
        files.try_for_each(|(_, name, _, bytes)| self.replace(name, &bytes))
    }

    /// Replaces a file, unless it is unreadable or has changes that have not been merged.
    fn replace(&self, name: &'static str, bytes: &[u8]) -> Result<(), String> {
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let path = self.directory.join(name);
        let current = read_if_present(&path)?;
        // A new file is an export that prepares a rollback, and is kept as the original.
        let is_foreign = |current: &[u8]| known.get(name).is_some_and(|own| *own != xxh64(current));
        if current.as_deref().is_some_and(is_foreign) {
            return Err(format!(
                "another process has written {}, so campana no longer updates it; give each \
                 running server its own --storage.path, and export to another directory",
                path.display()
            ));
        }
        let original = format!("{name}{ORIGINAL}");
        if !self.directory.join(&original).exists() {
            save(&self.directory, &original, current.as_deref().unwrap_or_default())?;
        }
        let is_current = current.as_deref() == Some(bytes);
        let result = if is_current { Ok(()) } else { save(&self.directory, name, bytes) };
        // The sync of the directory can fail after the file was replaced.
        if result.is_ok() || fs::read(&path).is_ok_and(|written| written == bytes) {
            known.insert(name, xxh64(bytes));
        }
        result
    }
}

/// Replaces a file, and gives it to the user and group as whom Alertmanager runs, because others
/// cannot read it. Those own its files, or else the directory.
fn save(directory: &Path, name: &str, bytes: &[u8]) -> Result<(), String> {
    let paths = [directory.join(SILENCES), directory.join(NFLOG), directory.into()];
    let owners = Vec::from_iter(paths.iter().filter_map(|path| fs::metadata(path).ok()));
    files::save(&directory.to_string_lossy(), name, bytes)?;
    // Root's files are copies, or those of an Alertmanager that can read any.
    if let Some(owner) = owners.iter().find(|owner| owner.uid() != 0).or(owners.last()) {
        let user = rustix::process::geteuid().is_root().then(|| owner.uid());
        // Only a member may give a file to a group, and some file systems have fixed owners.
        lchown(directory.join(name), user, Some(owner.gid())).ok();
    }
    Ok(())
}

fn read_if_present(path: &Path) -> Result<Option<Vec<u8>>, String> {
    match fs::read(path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(e) => Err(format!("read {}: {e}", path.display())),
    }
}
