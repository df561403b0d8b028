//! Alertmanager's files in the data directory. campana keeps them current, so that a rollback needs
//! no export, and merges Alertmanager's changes at the next start. These functions block.

use std::{
    fs, io,
    os::unix::fs::{MetadataExt as _, lchown},
    path::Path,
    time::{Duration, UNIX_EPOCH},
};

use campana_base::event::{Event, Part};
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

/// Writes the state of a checkpoint to Alertmanager's files, if the directory has one of them.
pub(crate) fn update(
    directory: &Path,
    checkpoint: &[u8],
    retention: Duration,
) -> Result<(), String> {
    if ![SILENCES, NFLOG].iter().any(|name| directory.join(name).exists()) {
        return Ok(());
    }
    for (_, name, _, bytes) in persist::export_checkpoint(checkpoint, retention) {
        // An unreadable file is not replaced, because its changes have not been merged.
        let current = read_if_present(&directory.join(name))?;
        let original = format!("{name}{ORIGINAL}");
        if !directory.join(&original).exists() {
            save(directory, &original, current.as_deref().unwrap_or_default())?;
        }
        if current.as_ref() != Some(&bytes) {
            save(directory, name, &bytes)?;
        }
    }
    Ok(())
}

/// Returns whether a file of the data directory is Alertmanager's, or a copy of one.
pub(crate) fn is_alertmanager_file(name: &str) -> bool {
    let stem = name.split_once('.').map_or(name, |(stem, _)| stem);
    [SILENCES, NFLOG].contains(&stem)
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
