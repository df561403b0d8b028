//! Reads the state of the last run from the data directory.

use std::{
    fs::{self, File},
    io,
    path::Path,
};

use campana_core::{
    cli::Settings,
    event::{Event, Part},
    persist::{self, LazyFile, Recovery},
};

use crate::lazy_files;

/// Recovers the state. The error names the file and the remedy.
pub(crate) fn recover(settings: &Settings) -> Result<Recovery, String> {
    let directory = settings.storage_path().trim_end_matches('/');
    let files = list(Path::new(directory))?;
    persist::recover_lazily(
        &files,
        *settings.storage_repair(),
        Some(*settings.alerts_gc_interval()),
    )
    .map_err(|text| format!("{directory}/{text}"))
}

/// Reports the files that Alertmanager may have written since campana last used a data directory.
/// Only the first start imports them.
pub(crate) fn skipped_imports(directory: &Path) -> Vec<Event> {
    const FILES: [(&str, Part); 2] = [("silences", Part::Silences), ("nflog", Part::Nflog)];
    let modified = |name: &str| {
        fs::metadata(directory.join(name)).ok().filter(|it| it.len() > 0)?.modified().ok()
    };
    let entries = fs::read_dir(directory).into_iter().flatten();
    let names = entries.filter_map(|it| it.ok()?.file_name().into_string().ok());
    let own = names.filter(|name| persist::is_state(name) && FILES.iter().all(|it| it.0 != name));
    let Some(last_used) = own.filter_map(|it| modified(&it)).max() else { return Vec::new() };
    let report = |(name, part): (&str, Part)| Event::ImportSkipped {
        part,
        file: directory.join(name).display().to_string(),
        hint: "its modification time is later, which is harmless after a copy or an export; if \
               Alertmanager has run here since campana, see \"second migration\" in MIGRATING.md"
            .into(),
    };
    FILES.into_iter().filter(|it| modified(it.0) > Some(last_used)).map(report).collect()
}

/// Copies a file within a directory, atomically and durably, without holding it in memory.
pub(crate) fn copy(directory: &Path, from: &str, to: &str) -> Result<(), String> {
    let temporary = directory.join(format!("{to}.tmp"));
    let copy = || {
        fs::copy(directory.join(from), &temporary)?;
        File::open(&temporary)?.sync_all()?;
        fs::rename(&temporary, directory.join(to))?;
        File::open(directory)?.sync_all()
    };
    copy().map_err(|e| {
        fs::remove_file(&temporary).ok();
        format!("copy {from} to {}: {e}", directory.join(to).display())
    })
}

fn list(directory: &Path) -> Result<Vec<LazyFile>, String> {
    let failed = |path: &Path, e: io::Error| format!("{}: {e}", path.display());
    let mut found = Vec::new();
    for entry in fs::read_dir(directory).map_err(|e| failed(directory, e))? {
        let entry = entry.map_err(|e| failed(directory, e))?;
        if let Ok(name) = entry.file_name().into_string()
            && persist::is_state(&name)
        {
            let path = entry.path();
            found.push((name, fs::metadata(&path).map_err(|e| failed(&path, e))?.len()));
        }
    }
    lazy_files::open(directory, found).map_err(|e| failed(directory, e))
}
