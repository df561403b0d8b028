//! The history files in a directory.

use std::{
    fs::{self, File},
    io::{self, Read as _},
    path::Path,
};

use campana_core::time::Timestamp;
use campana_storage::{
    history::{HEADER, file_name, files_until, identify_file, number_of},
    persist::{HistoryFile, LazyFile},
};

use crate::lazy_files;

/// Lists the files, in the order of their numbers.
pub fn list(directory: &Path) -> io::Result<Vec<HistoryFile>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let Ok(name) = entry.file_name().into_string() else { continue };
        if number_of(&name).is_none() {
            continue;
        }
        let mut head = Vec::new();
        let file = match File::open(entry.path()) {
            // Retention has just removed it.
            Err(e) if e.kind() == io::ErrorKind::NotFound => continue,
            file => file?,
        };
        (&file).take(HEADER as u64).read_to_end(&mut head)?;
        found.extend(identify_file(&name, file.metadata()?.len(), &head));
    }
    found.sort_unstable_by_key(|file| file.number);
    Ok(found)
}

/// Reads the files of a period. A file that is removed meanwhile is skipped.
pub fn read(
    directory: &Path,
    since: Timestamp,
    until: Option<Timestamp>,
) -> io::Result<Vec<(String, Vec<u8>)>> {
    let mut read = Vec::new();
    for LazyFile { name, .. } in files_until(&open(directory, since)?, until) {
        match fs::read(directory.join(name)) {
            Ok(bytes) => read.push((name.clone(), bytes)),
            Err(e) if e.kind() == io::ErrorKind::NotFound => {}
            Err(e) => return Err(e),
        }
    }
    Ok(read)
}

/// Returns the files with events from `since` on, without reading them.
pub(crate) fn open(directory: &Path, since: Timestamp) -> io::Result<Vec<LazyFile>> {
    let files = list(directory)?;
    let since = since.as_micros();
    let is_past = |index: usize| files.get(index + 1).is_some_and(|next| next.began <= since);
    let wanted = files.iter().enumerate().filter(|(index, _)| !is_past(*index));
    lazy_files::open(directory, wanted.map(|(_, file)| (file_name(file.number), file.bytes)))
}
