//! Files of a directory that the core reads piece by piece.

use std::{
    fs::File,
    io,
    os::unix::fs::FileExt as _,
    path::Path,
    sync::{Arc, Mutex, PoisonError},
};

use campana_storage::persist::LazyFile;

/// Returns the files with these names and sizes. Only the one that was read last is kept open.
pub(crate) fn open(
    directory: &Path,
    files: impl IntoIterator<Item = (String, u64)>,
) -> io::Result<Vec<LazyFile>> {
    let last = Arc::new(Mutex::new(None));
    let lazy = |(index, (name, size)): (usize, (String, u64))| {
        let (path, last) = (directory.join(&name), last.clone());
        let size = usize::try_from(size).map_err(|_| io::ErrorKind::FileTooLarge)?;
        Ok(LazyFile::new(name, size, move |at, buffer| {
            let mut last = last.lock().unwrap_or_else(PoisonError::into_inner);
            let open = last.take().filter(|(open, _)| *open == index);
            let file = open.map_or_else(|| File::open(&path), |(_, file)| Ok(file));
            file.and_then(|file| last.insert((index, file)).1.read_exact_at(buffer, at as u64))
                .map_err(|e| e.to_string())
        }))
    };
    files.into_iter().enumerate().map(lazy).collect()
}
