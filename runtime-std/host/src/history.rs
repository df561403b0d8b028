//! The history files in a directory.

use std::{
    fs::{self, File},
    io::{self, Read as _},
    path::Path,
    sync::Mutex,
};

use campana_core::{
    history::{HEADER, file_name, identify_file, number_of},
    persist::HistoryFile,
    time::Timestamp,
};

/// Held while history is read, so that concurrent requests do not multiply memory use.
static READING: Mutex<()> = Mutex::new(());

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
        File::open(entry.path())?.take(HEADER as u64).read_to_end(&mut head)?;
        found.extend(identify_file(&name, entry.metadata()?.len(), &head));
    }
    found.sort_unstable_by_key(|file| file.number);
    Ok(found)
}

/// Reads the files with events from `since` on. A file that is removed meanwhile is skipped.
pub fn read(directory: &Path, since: Timestamp) -> io::Result<Vec<(String, Vec<u8>)>> {
    let _guard = READING.lock();
    let files = list(directory)?;
    let since = since.as_micros();
    let is_past = |index: usize| files.get(index + 1).is_some_and(|next| next.began <= since);
    let mut read = Vec::new();
    for (_, file) in files.iter().enumerate().filter(|(index, _)| !is_past(*index)) {
        let name = file_name(file.number);
        match fs::read(directory.join(&name)) {
            Ok(bytes) => read.push((name, bytes)),
            Err(e) if e.kind() == io::ErrorKind::NotFound => {}
            Err(e) => return Err(e),
        }
    }
    Ok(read)
}
