//! Whole-file reads and atomic replacement. These functions block; call them from threads that may.

use std::{
    borrow::Cow,
    collections::BTreeMap,
    fs::{self, File, OpenOptions},
    io::{self, Read as _, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use campana_base::text;
use campana_config::{CONFIG_BYTES_MAX, TemplateFile, glob};
use campana_storage::persist::TOKENS_FILE;

use crate::modes;

/// Maximum bytes of a file that a receiver or the configuration references; a larger file is an
/// error. Fits the largest configuration.
const FILE_BYTES_MAX: usize = CONFIG_BYTES_MAX;

/// How long a file read may block, as on an unreachable file server, before further reads of that
/// file fail immediately. Each blocked read holds a thread, and one per flush would exhaust the
/// pool.
const FILE_READ_TIMEOUT: Duration = Duration::from_secs(10);

/// Reads a whole file of at most `FILE_BYTES_MAX` bytes. Fails immediately while an earlier read
/// of the same file hangs.
pub fn read(path: &str) -> Result<Vec<u8>, String> {
    let guard = ActiveRead::begin(path, Instant::now())?;
    let content = read_at_most(path.as_ref(), FILE_BYTES_MAX as u64);
    drop(guard);
    content.map_err(|e| format!("open {path}: {e}"))
}

/// Reads a file of arguments for the command line.
pub fn read_text(path: &str) -> Result<String, String> {
    let bytes = fs::read(path).map_err(|e| e.to_string())?;
    let text = text::decode(&bytes).map(Cow::into_owned);
    text.map_err(|_| "the file is not valid UTF-8".to_owned())
}

/// Reads a key or certificate file and normalizes its text encoding, since PEM parsers do not
/// accept every encoding.
pub fn read_pem(path: &str) -> Result<Vec<u8>, String> {
    let bytes = read(path)?;
    Ok(match text::decode(&bytes) {
        Ok(text) => text.into_owned().into_bytes(),
        Err(_) => bytes,
    })
}

/// The reads in progress: their start times by path.
static ACTIVE_READS: Mutex<BTreeMap<String, Vec<Instant>>> = Mutex::new(BTreeMap::new());

/// A guard that registers one read of a file while it is in progress.
struct ActiveRead<'a> {
    path: &'a str,
    since: Instant,
}

impl<'a> ActiveRead<'a> {
    fn begin(path: &'a str, now: Instant) -> Result<Self, String> {
        let mut active_reads = active_reads();
        let of_file = active_reads.entry(path.to_owned()).or_default();
        let longest = of_file.iter().map(|since| now.saturating_duration_since(*since)).max();
        if let Some(elapsed) = longest.filter(|elapsed| *elapsed > FILE_READ_TIMEOUT) {
            let seconds = elapsed.as_secs();
            return Err(format!(
                "open {path}: an earlier read has been blocked for {seconds} s; check that the \
                 file system is responding"
            ));
        }
        of_file.push(now);
        Ok(Self { path, since: now })
    }
}

impl Drop for ActiveRead<'_> {
    fn drop(&mut self) {
        let mut active_reads = active_reads();
        let Some(of_file) = active_reads.get_mut(self.path) else { return };
        if let Some(index) = of_file.iter().position(|since| *since == self.since) {
            of_file.swap_remove(index);
        }
        if of_file.is_empty() {
            active_reads.remove(self.path);
        }
    }
}

fn active_reads() -> MutexGuard<'static, BTreeMap<String, Vec<Instant>>> {
    ACTIVE_READS.lock().unwrap_or_else(PoisonError::into_inner)
}

fn read_at_most(path: &Path, max: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    // Read one extra byte to detect an oversized file; pipes and devices report no length.
    File::open(path)?.take(max + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > max {
        return Err(io::Error::other(format!("larger than {max} bytes")));
    }
    Ok(bytes)
}

/// Reads all files that match the patterns, in pattern order and by name within each. A pattern
/// without matches is not an error.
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

/// Returns the paths that match a pattern. Unreadable directories count as empty.
fn paths(pattern: &str) -> Result<Vec<String>, glob::BadPattern> {
    if !glob::is_pattern(pattern) {
        let is_there = fs::symlink_metadata(pattern).is_ok();
        return Ok(is_there.then(|| pattern.to_owned()).into_iter().collect());
    }
    let (directory, last) = pattern.rsplit_once('/').unwrap_or(("", pattern));
    glob::matches(last, "")?;
    let directories = match directory {
        "" => vec![if pattern.starts_with('/') { "/".to_owned() } else { String::new() }],
        directory => paths(directory)?,
    };
    let mut found = Vec::new();
    for directory in directories {
        let start = if directory.is_empty() { "." } else { &directory };
        let Ok(entries) = fs::read_dir(start) else { continue };
        let names = entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
        let mut names: Vec<String> =
            names.filter(|name| glob::matches(last, name) == Ok(true)).collect();
        names.sort();
        found.extend(names.into_iter().map(|name| match &*directory {
            "" => name,
            "/" => format!("/{name}"),
            directory => format!("{directory}/{name}"),
        }));
    }
    Ok(found)
}

/// Bytes written to a file between syncs. A concurrent fsync, which the journal issues constantly,
/// may have to wait for all dirty data of the file system.
const SYNC_BYTES: usize = 2 << 20;

/// Appends to a file, creating it if necessary, or to standard output. A partial write to a file is
/// rolled back. A new file in `data_directory` gives others no access.
pub fn record(path: Option<&str>, bytes: &[u8], data_directory: &Path) -> Result<(), String> {
    let Some(path) = path else {
        let mut out = io::stdout().lock();
        return out.write_all(bytes).and_then(|()| out.flush()).map_err(|e| format!("write: {e}"));
    };
    let is_data = Path::new(path).starts_with(data_directory);
    let mut options = OpenOptions::new();
    let mut file = options
        .append(true)
        .create(true)
        .mode(if is_data { modes::FILE } else { modes::SHARED_FILE })
        .open(path)
        .map_err(|e| format!("open {path}: {e}"))?;
    let length = file.metadata().map(|it| it.len());
    let begun = length.as_ref().map_or(0, |length| length % SYNC_BYTES as u64);
    file.write_all(bytes).map_err(|e| {
        length.and_then(|length| file.set_len(length)).ok();
        format!("write {path}: {e}")
    })?;
    if begun + bytes.len() as u64 >= SYNC_BYTES as u64 {
        // Ignore errors: durability is not guaranteed here, and a pipe cannot be synced.
        file.sync_data().ok();
    }
    Ok(())
}

/// Replaces a file atomically: after a crash it has either the old or the new content in full.
pub fn save(directory: &str, name: &str, bytes: &[u8]) -> Result<(), String> {
    save_after(directory, name, bytes, || Ok(()))
}

/// As [`save`]. `last_step` runs when the new content is on disk, and before it has the name.
pub(crate) fn save_after(
    directory: &str,
    name: &str,
    bytes: &[u8],
    last_step: impl FnOnce() -> io::Result<()>,
) -> Result<(), String> {
    let directory = Path::new(directory);
    let temporary = directory.join(format!("{name}.tmp"));
    let result = replace(directory, &temporary, &directory.join(name), bytes, last_step);
    if result.is_err() {
        // Nothing more can be done about a file that cannot even be removed.
        fs::remove_file(&temporary).ok();
    }
    result.map_err(|e| format!("write {}: {e}", directory.join(name).display()))
}

fn replace(
    directory: &Path,
    temporary: &Path,
    name: &Path,
    bytes: &[u8],
    last_step: impl FnOnce() -> io::Result<()>,
) -> io::Result<()> {
    let mode = if name.ends_with(TOKENS_FILE) { 0o600 } else { modes::FILE };
    // A leftover would keep its mode, and may be open elsewhere.
    fs::remove_file(temporary).ok();
    let mut file = OpenOptions::new().write(true).create_new(true).mode(mode).open(temporary)?;
    for (number, chunk) in bytes.chunks(SYNC_BYTES).enumerate() {
        if number > 0 {
            file.sync_data()?;
        }
        file.write_all(chunk)?;
    }
    file.sync_all()?;
    drop(file);
    last_step()?;
    fs::rename(temporary, name)?;
    File::open(directory)?.sync_all()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn patterns_find_files_in_order() {
        let directory = temp_directory("glob");
        for name in ["b.tmpl", "a.tmpl", "c.txt", "sub/z.tmpl"] {
            fs::create_dir_all(directory.join("sub")).expect("a directory");
            fs::write(directory.join(name), name).expect("written");
        }
        let root = directory.to_str().expect("a plain path");
        let names = |patterns: &[&str]| -> Result<Vec<String>, String> {
            let patterns: Vec<String> = patterns.iter().map(|p| format!("{root}/{p}")).collect();
            let files = glob(&patterns)?;
            Ok(files.iter().map(|file| String::from_utf8_lossy(&file.text).into_owned()).collect())
        };
        assert_eq!(names(&["*.tmpl"]), Ok(vec!["a.tmpl".into(), "b.tmpl".into()]));
        assert_eq!(names(&["s*/*.tmpl", "c.txt"]), Ok(vec!["sub/z.tmpl".into(), "c.txt".into()]));
        assert_eq!(names(&["none*", "none"]), Ok(vec![]));
        assert!(names(&["["]).expect_err("malformed").contains("syntax error in pattern"));
        fs::remove_dir_all(directory).expect("removed");
    }

    fn temp_directory(name: &str) -> std::path::PathBuf {
        let directory = std::env::temp_dir().join(format!("campana-{name}-{}", std::process::id()));
        fs::create_dir_all(&directory).expect("a directory");
        directory
    }

    #[test]
    fn a_file_with_a_hung_read_is_not_read_again() {
        let start = Instant::now();
        let begin = |after: Duration| ActiveRead::begin("hangs", start + after);
        let first = begin(Duration::ZERO).expect("no read is in progress");
        let second = begin(FILE_READ_TIMEOUT).expect("the first read has not timed out");
        let later = FILE_READ_TIMEOUT + Duration::from_secs(1);
        let error = begin(later).err().expect("the first hangs");
        assert!(error.contains("open hangs: an earlier read has been blocked for 11 s"), "{error}");
        assert!(ActiveRead::begin("other", start + later).is_ok());
        drop(first);
        drop(begin(later).expect("the second read is recent"));
        drop(second);
        assert!(!active_reads().contains_key("hangs"));
    }

    #[test]
    fn a_file_is_replaced_atomically() {
        let directory = temp_directory("files");
        let text = directory.to_str().expect("a plain path");
        save(text, "a", b"one").expect("written");
        save(text, "a", b"two").expect("written");
        let path = directory.join("a");
        assert_eq!(read(path.to_str().expect("plain")).expect("there"), b"two");
        assert!(read_at_most(&path, 2).is_err() && read_at_most(&path, 3).is_ok());
        let large: Vec<u8> = (0..2 * SYNC_BYTES + 5).map(|at| (at / 1000) as u8).collect();
        save(text, "a", &large).expect("written");
        assert!(fs::read(&path).expect("there") == large, "all chunks are written in order");
        fs::create_dir(directory.join("b")).expect("a directory");
        assert!(save(text, "b", b"x").is_err(), "a directory is in the way");
        assert!(!directory.join("b.tmp").exists());
        fs::remove_dir_all(&directory).expect("removed");
    }
}
