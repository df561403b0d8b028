//! Reads the state of the last run from the data directory.

use std::{
    fs::{self, File},
    io,
    path::Path,
};

use campana_config::{Config, settings::Settings};
use campana_core::engine::Abandoned;
use campana_storage::persist::{self, LazyFile, Recovery};

use crate::{lazy_files, rollback};

/// Recovers the state, and changes no file. With the `config` of a server, it also returns the
/// pages that a second migration abandons. The error names the file and the remedy.
pub(crate) fn recover(
    settings: &Settings,
    config: Option<&Config>,
) -> Result<(Recovery, Vec<Abandoned>), String> {
    let directory = settings.storage_path().trim_end_matches('/');
    let files = list(Path::new(directory))?;
    let mut recovery = persist::recover_lazily(
        &files,
        *settings.storage_repair(),
        Some(*settings.alerts_gc_interval()),
    )
    .map_err(|text| format!("{directory}/{text}"))?;
    let abandoned = rollback::merge(&mut recovery, &files, settings, config);
    Ok((recovery, abandoned))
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
