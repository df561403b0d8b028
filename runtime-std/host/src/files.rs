//! Files: whole ones in, and replaced ones out. Blocking; meant for threads that may wait.

use std::{
    borrow::Cow,
    collections::BTreeMap,
    fs::{self, File, OpenOptions},
    io::{self, Read as _, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Instant,
};

use campana_core::{
    config::{TemplateFile, glob},
    limits::{FILE_BYTES_MAX, FILE_PATIENCE},
    persist::TOKENS_FILE,
    wire::text,
};

/// Reads a whole file of at most [`FILE_BYTES_MAX`] bytes. While an earlier reading of it hangs,
/// that is an error at once.
pub fn read(path: &str) -> Result<Vec<u8>, String> {
    let reading = Reading::begin(path, Instant::now())?;
    let content = read_at_most(path.as_ref(), FILE_BYTES_MAX as u64);
    drop(reading);
    content.map_err(|e| format!("open {path}: {e}"))
}

/// Reads a file of arguments for the command line.
pub fn read_text(path: &str) -> Result<String, String> {
    let bytes = fs::read(path).map_err(|e| e.to_string())?;
    let text = text::decode(&bytes).map(Cow::into_owned);
    text.map_err(|_| "the file is not valid UTF-8".to_owned())
}

/// Reads a file with a key or certificates, whose tools do not know every way to save a text.
pub fn read_pem(path: &str) -> Result<Vec<u8>, String> {
    let bytes = read(path)?;
    Ok(match text::decode(&bytes) {
        Ok(text) => text.into_owned().into_bytes(),
        Err(_) => bytes,
    })
}

/// The files that are being read, and since when each reading lasts.
static READINGS: Mutex<BTreeMap<String, Vec<Instant>>> = Mutex::new(BTreeMap::new());

/// One reading of a file, noted while it lasts.
struct Reading<'a> {
    path: &'a str,
    since: Instant,
}

impl<'a> Reading<'a> {
    fn begin(path: &'a str, now: Instant) -> Result<Self, String> {
        let mut readings = readings();
        let of_file = readings.entry(path.to_owned()).or_default();
        let longest = of_file.iter().map(|since| now.saturating_duration_since(*since)).max();
        if let Some(lasts) = longest.filter(|lasts| *lasts > FILE_PATIENCE) {
            let seconds = lasts.as_secs();
            return Err(format!(
                "open {path}: an earlier read has been blocked for {seconds} s; check that the \
                 file system is responding"
            ));
        }
        of_file.push(now);
        Ok(Self { path, since: now })
    }
}

impl Drop for Reading<'_> {
    fn drop(&mut self) {
        let mut readings = readings();
        let Some(of_file) = readings.get_mut(self.path) else { return };
        if let Some(place) = of_file.iter().position(|since| *since == self.since) {
            of_file.swap_remove(place);
        }
        if of_file.is_empty() {
            readings.remove(self.path);
        }
    }
}

fn readings() -> MutexGuard<'static, BTreeMap<String, Vec<Instant>>> {
    READINGS.lock().unwrap_or_else(PoisonError::into_inner)
}

fn read_at_most(path: &Path, max: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    // One byte more shows that there is more; a pipe or a device has no length to ask for.
    File::open(path)?.take(max + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > max {
        return Err(io::Error::other(format!("larger than {max} bytes")));
    }
    Ok(bytes)
}

/// Reads all files that patterns match: in the order of the patterns, by name within each. What no
/// file matches is no error.
pub fn glob(patterns: &[String]) -> Result<Vec<TemplateFile>, String> {
    let mut files = Vec::new();
    for pattern in patterns {
        for path in paths(pattern).map_err(|e| format!("templates: {pattern}: {e}"))? {
            let text = read(&path)?;
            files.push(TemplateFile { path, text });
        }
    }
    Ok(files)
}

/// Returns the paths that a pattern matches. Folders that cannot be read hold nothing.
fn paths(pattern: &str) -> Result<Vec<String>, glob::BadPattern> {
    if !glob::is_pattern(pattern) {
        let is_there = fs::symlink_metadata(pattern).is_ok();
        return Ok(is_there.then(|| pattern.to_owned()).into_iter().collect());
    }
    let (folder, last) = pattern.rsplit_once('/').unwrap_or(("", pattern));
    glob::matches(last, "")?;
    let folders = match folder {
        "" => vec![if pattern.starts_with('/') { "/".to_owned() } else { String::new() }],
        folder => paths(folder)?,
    };
    let mut found = Vec::new();
    for folder in folders {
        let start = if folder.is_empty() { "." } else { &folder };
        let Ok(entries) = fs::read_dir(start) else { continue };
        let names = entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
        let mut names: Vec<String> =
            names.filter(|name| glob::matches(last, name) == Ok(true)).collect();
        names.sort();
        found.extend(names.into_iter().map(|name| match &*folder {
            "" => name,
            "/" => format!("/{name}"),
            folder => format!("{folder}/{name}"),
        }));
    }
    Ok(found)
}

/// How much of a file is written before the disk is asked to have it. Whoever waits for the disk
/// meanwhile, as the journal does all the time, may have to wait for everything that was written to
/// the file system and is not there yet.
const PIECE: usize = 2 << 20;

/// Appends to a file, which is made if it is not there, or to the standard output. What could be
/// written of it only in part is taken back.
pub fn record(path: Option<&str>, bytes: &[u8]) -> Result<(), String> {
    let Some(path) = path else {
        let mut out = io::stdout().lock();
        return out.write_all(bytes).and_then(|()| out.flush()).map_err(|e| format!("write: {e}"));
    };
    let mut options = OpenOptions::new();
    let mut file = options
        .append(true)
        .create(true)
        .mode(0o644)
        .open(path)
        .map_err(|e| format!("open {path}: {e}"))?;
    let length = file.metadata().map(|it| it.len());
    let begun = length.as_ref().map_or(0, |length| length % PIECE as u64);
    file.write_all(bytes).map_err(|e| {
        length.and_then(|length| file.set_len(length)).ok();
        format!("write {path}: {e}")
    })?;
    if begun + bytes.len() as u64 >= PIECE as u64 {
        // Nobody was promised that it is on disk, and a pipe has none.
        file.sync_data().ok();
    }
    Ok(())
}

/// Replaces a file so that after a crash either the old or the new content is there, whole.
pub fn save(directory: &str, name: &str, bytes: &[u8]) -> Result<(), String> {
    let directory = Path::new(directory);
    let temporary = directory.join(format!("{name}.tmp"));
    let result = replace(directory, &temporary, &directory.join(name), bytes);
    if result.is_err() {
        // Nothing more can be done about a file that cannot even be removed.
        fs::remove_file(&temporary).ok();
    }
    result.map_err(|e| format!("write {}: {e}", directory.join(name).display()))
}

fn replace(directory: &Path, temporary: &Path, name: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = if name.ends_with(TOKENS_FILE) {
        // A leftover would keep its mode, and may be open elsewhere.
        fs::remove_file(temporary).ok();
        OpenOptions::new().write(true).create_new(true).mode(0o600).open(temporary)?
    } else {
        File::create(temporary)?
    };
    for (number, piece) in bytes.chunks(PIECE).enumerate() {
        if number > 0 {
            file.sync_data()?;
        }
        file.write_all(piece)?;
    }
    file.sync_all()?;
    drop(file);
    fs::rename(temporary, name)?;
    File::open(directory)?.sync_all()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn patterns_find_files_in_order() {
        let folder = tempfile_folder("glob");
        for name in ["b.tmpl", "a.tmpl", "c.txt", "sub/z.tmpl"] {
            fs::create_dir_all(folder.join("sub")).expect("a directory");
            fs::write(folder.join(name), name).expect("written");
        }
        let root = folder.to_str().expect("a plain path");
        let names = |patterns: &[&str]| -> Result<Vec<String>, String> {
            let patterns: Vec<String> = patterns.iter().map(|p| format!("{root}/{p}")).collect();
            let files = glob(&patterns)?;
            Ok(files.iter().map(|file| String::from_utf8_lossy(&file.text).into_owned()).collect())
        };
        assert_eq!(names(&["*.tmpl"]), Ok(vec!["a.tmpl".into(), "b.tmpl".into()]));
        assert_eq!(names(&["s*/*.tmpl", "c.txt"]), Ok(vec!["sub/z.tmpl".into(), "c.txt".into()]));
        assert_eq!(names(&["none*", "none"]), Ok(vec![]));
        assert!(names(&["["]).expect_err("malformed").contains("syntax error in pattern"));
        fs::remove_dir_all(folder).expect("removed");
    }

    fn tempfile_folder(name: &str) -> std::path::PathBuf {
        let folder = std::env::temp_dir().join(format!("campana-{name}-{}", std::process::id()));
        fs::create_dir_all(&folder).expect("a directory");
        folder
    }

    #[test]
    fn a_file_whose_reading_hangs_is_not_read_again() {
        let start = Instant::now();
        let begin = |after: Duration| Reading::begin("hangs", start + after);
        let first = begin(Duration::ZERO).expect("nobody reads it");
        let second = begin(FILE_PATIENCE).expect("the first may still end");
        let later = FILE_PATIENCE + Duration::from_secs(1);
        let error = begin(later).err().expect("the first hangs");
        assert!(error.contains("open hangs: an earlier read has been blocked for 11 s"), "{error}");
        assert!(Reading::begin("other", start + later).is_ok());
        drop(first);
        drop(begin(later).expect("the second is young"));
        drop(second);
        assert!(!readings().contains_key("hangs"));
    }

    #[test]
    fn a_file_is_replaced_or_left() {
        let directory = tempfile_folder("files");
        let text = directory.to_str().expect("a plain path");
        save(text, "a", b"one").expect("written");
        save(text, "a", b"two").expect("written");
        let path = directory.join("a");
        assert_eq!(read(path.to_str().expect("plain")).expect("there"), b"two");
        assert!(read_at_most(&path, 2).is_err() && read_at_most(&path, 3).is_ok());
        let large: Vec<u8> = (0..2 * PIECE + 5).map(|at| (at / 1000) as u8).collect();
        save(text, "a", &large).expect("written");
        assert!(fs::read(&path).expect("there") == large, "all pieces are there, in their order");
        fs::create_dir(directory.join("b")).expect("a directory");
        assert!(save(text, "b", b"x").is_err(), "a directory is in the way");
        assert!(!directory.join("b.tmp").exists());
        fs::remove_dir_all(&directory).expect("removed");
    }
}
