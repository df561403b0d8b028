//! Alertmanager's files in the data directory. campana keeps them current, so that a rollback needs
//! no export, and merges the changes of other processes. These functions block.

use std::{
    collections::BTreeMap,
    fs, io,
    os::unix::fs::{MetadataExt as _, lchown},
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
    time::UNIX_EPOCH,
};

use campana_base::{
    event::{Event, Part},
    hash::xxh64,
};
use campana_config::{Config, settings::Settings};
use campana_core::{
    engine::{Abandoned, Export, forget_alerts},
    time::Timestamp,
};
use campana_storage::persist::{AlertmanagerFiles, LazyFile, NFLOG, News, Recovery, SILENCES};

use crate::{clock, files, log::Log};

/// The ending of the copy of a file as campana first found it.
const ORIGINAL: &str = ".original";

/// Maximum tries of one update, if another process keeps replacing a file while it is written.
/// After that the update fails, and the next one tries again.
const TRIES_MAX: usize = 3;

/// Merges Alertmanager's changes into the state that was recovered from `files`. With the `config`
/// of a server, a second migration also forgets alerts, whose abandoned pages are returned.
pub(crate) fn merge(
    recovery: &mut Recovery,
    files: &[LazyFile],
    settings: &Settings,
    config: Option<&Config>,
) -> Vec<Abandoned> {
    let directory = Path::new(settings.storage_path());
    let modified = |name: &str| {
        let time = fs::metadata(directory.join(name)).ok()?.modified().ok()?;
        Some(Timestamp::EPOCH + time.duration_since(UNIX_EPOCH).unwrap_or_default())
    };
    let own = files.iter().filter(|file| ![SILENCES, NFLOG].contains(&&*file.name));
    // Without a state of campana, the files were imported whole.
    let Some(state_modified) = own.filter_map(|file| modified(&file.name)).max() else {
        return Vec::new();
    };
    let mut read = |part, name| {
        read_if_present(&directory.join(name)).unwrap_or_else(|err| {
            recovery.events.push(Event::ImportIncomplete { part, err });
            None
        })
    };
    let (silences, nflog) = (read(Part::Silences, SILENCES), read(Part::Nflog, NFLOG));
    if silences.is_none() && nflog.is_none() {
        return Vec::new();
    }
    let files = AlertmanagerFiles {
        silences,
        nflog,
        is_maintained: directory.join(format!("{SILENCES}{ORIGINAL}")).exists(),
        nflog_modified: modified(NFLOG).unwrap_or_default(),
        state_modified,
    };
    let (now, retention, mut abandoned) = (clock::wall(), *settings.data_retention(), Vec::new());
    recovery.merge(&files, now, retention, |recovery, migration| {
        if let Some(config) = config {
            abandoned = forget_alerts(recovery, migration, config, now, settings);
        }
    });
    abandoned
}

/// Keeps Alertmanager's files current while a server runs.
#[derive(Debug)]
pub(crate) struct Updater {
    directory: PathBuf,
    /// The hash of the last content of each file that the server has written or merged.
    known: Mutex<BTreeMap<&'static str, u64>>,
    /// The error of each file's last update, which its retries do not log again.
    errors: Mutex<BTreeMap<&'static str, Option<String>>>,
}

impl Updater {
    pub(crate) fn new(directory: &str) -> Self {
        Self { directory: directory.into(), known: Mutex::default(), errors: Mutex::default() }
    }

    /// Updates the files, if the directory has one of them. A file with records that the server
    /// lacks stays as it is, and those records are returned.
    pub(crate) fn update(&self, export: Export, log: Log) -> News {
        let mut news = News::default();
        if ![SILENCES, NFLOG].iter().any(|name| self.directory.join(name).exists()) {
            return news;
        }
        let (now, retention) = export.times();
        for (name, bytes) in export.encode() {
            let mut has_news = |theirs: &[u8]| {
                let before = news.len();
                let events = news.add(name, [&bytes, theirs], now, retention);
                events.iter().for_each(|event| log.write(event));
                news.len() > before
            };
            let error = self.replace(name, &bytes, &mut has_news).err();
            news.failed.extend(error.is_some().then_some(name));
            let mut errors = self.errors.lock().unwrap_or_else(PoisonError::into_inner);
            let last = errors.insert(name, error.clone()).flatten();
            if let Some(err) = error.filter(|err| last.as_ref() != Some(err)) {
                log.write(&Event::AlertmanagerFilesStale { err });
            }
        }
        news
    }

    /// Replaces a file, unless it is unreadable, or another process has written it and it
    /// `has_news`.
    fn replace(
        &self,
        name: &'static str,
        bytes: &[u8],
        has_news: &mut dyn FnMut(&[u8]) -> bool,
    ) -> Result<(), String> {
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let path = self.directory.join(name);
        let version = || fs::metadata(&path).ok().map(|file| (file.ino(), file.modified().ok()));
        for _ in 0..TRIES_MAX {
            let (read_version, current) = (version(), read_if_present(&path)?);
            let original = format!("{name}{ORIGINAL}");
            if !self.directory.join(&original).exists() {
                let content = current.as_deref().unwrap_or_default();
                save(&self.directory, &original, content, || Ok(()))?;
            }
            if let Some(current) = &current {
                let hash = xxh64(current);
                let is_foreign = known.insert(name, hash) != Some(hash);
                if current == bytes || (is_foreign && has_news(current)) {
                    return Ok(());
                }
            }
            // Writing takes long enough for Alertmanager to end its shutdown.
            let mut is_overtaken = false;
            let result = save(&self.directory, name, bytes, || {
                is_overtaken = version() != read_version;
                if is_overtaken { Err(io::ErrorKind::Interrupted.into()) } else { Ok(()) }
            });
            if !is_overtaken {
                return result.map(|()| _ = known.insert(name, xxh64(bytes)));
            }
        }
        Err(format!(
            "another process keeps replacing {}; give each running server its own --storage.path",
            path.display()
        ))
    }
}

/// Replaces a file, and gives it to the user and group as whom Alertmanager runs, because others
/// cannot read it. Those own its files, or else the directory.
fn save(
    directory: &Path,
    name: &str,
    bytes: &[u8],
    last_step: impl FnOnce() -> io::Result<()>,
) -> Result<(), String> {
    let paths = [directory.join(SILENCES), directory.join(NFLOG), directory.into()];
    let owners = Vec::from_iter(paths.iter().filter_map(|path| fs::metadata(path).ok()));
    files::save_after(&directory.to_string_lossy(), name, bytes, last_step)?;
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
