//! The history files of a server, and the choice of the part that fits into a query's memory.

use alloc::{format, string::String, vec::Vec};

use campana_base::time::{Timestamp, rfc3339::utc_millis};

use super::{
    FileSpan, HistoryFilter, RecordedHistory,
    detail::live_block,
    format::{BLOCK, HEADER, began},
    read::Window,
};
use crate::persist::{LazyFile, ReadError, lazy_file::FileReader};

/// Estimated memory for decoded history on a server, which runs one query at a time. A query that
/// needs more gets the newest part that fits, and its result says so.
const MEMORY_BYTES: usize = 60 << 20;

/// The part of that memory which a running what-if job takes from queries.
pub const WHAT_IF_MEMORY_BYTES: usize = 48 << 20;

/// The bytes of files to try if the whole period does not fit, and the least that are worth a try.
const WINDOW_BYTES: (usize, usize) = (16 << 20, 16 << 10);

/// History files in the order of their numbers, with the memory for reading them.
#[derive(Clone, Debug)]
pub struct StoredHistory {
    /// The files, oldest first.
    pub files: Vec<LazyFile>,
    /// The memory budget for reading the files, in bytes.
    pub bytes_max: usize,
}

impl StoredHistory {
    /// Takes the files, with a memory budget that leaves room for a what-if run if there is one.
    pub const fn new(files: Vec<LazyFile>, is_what_if_running: bool) -> Self {
        let taken = if is_what_if_running { WHAT_IF_MEMORY_BYTES } else { 0 };
        Self { files, bytes_max: MEMORY_BYTES - taken }
    }

    /// Marks the last file as still being written at `now`. A query reports an unreadable one.
    pub fn mark_live(&mut self, now: Timestamp) {
        let Some(last) = self.files.last_mut().filter(|it| it.size >= HEADER) else { return };
        let Ok(end) = complete_bytes(last) else { return };
        let (file, mark) = (last.clone(), live_block(now));
        *last = LazyFile::new(file.name.clone(), end + mark.len(), move |at, buffer| {
            let (stored, added) = buffer.split_at_mut(end.saturating_sub(at).min(buffer.len()));
            added.copy_from_slice(&mark[at.saturating_sub(end)..][..added.len()]);
            file.read_at(at.min(end), stored).map_err(ReadError::cause)
        });
    }

    /// Reads the newest records of a query that fit. If that is not all, the last of the result's
    /// `problems` says so.
    pub fn read(&self, query: &HistoryFilter) -> RecordedHistory {
        self.read_last(self.files.len(), query)
    }

    /// As [`read`](Self::read), without the files that ended before a time.
    pub fn read_since(&self, since: Timestamp, query: &HistoryFilter) -> RecordedHistory {
        let first = last_of_period(&self.files, Some(since)).unwrap_or(0);
        self.read_last(self.files.len() - first, query)
    }

    /// As [`read`](Self::read), from the last `count` files.
    pub fn read_last(&self, count: usize, query: &HistoryFilter) -> RecordedHistory {
        let files = files_until(&self.files[self.files.len().saturating_sub(count)..], query.until);
        let (mut history, _) = self.read_before(files, usize::MAX, query);
        history.read_errors.extend(history.loaded_since().map(Self::describe_cut));
        history
    }

    /// Reads the newest records that fit, of those before the position `end` in the concatenated
    /// `files`. Also returns the position at which they begin, or `None` if nothing fits.
    pub fn read_before(
        &self,
        files: &[LazyFile],
        mut end: usize,
        query: &HistoryFilter,
    ) -> (RecordedHistory, Option<usize>) {
        let load = |range| {
            let mut window = Window::new(range, query.span(), self.bytes_max);
            let history = RecordedHistory::default().load(files.to_vec(), query, &mut window);
            (history, window.reached)
        };
        let size = |files: &[LazyFile]| files.iter().map(|file| file.size).sum::<usize>();
        let mut start = 0;
        loop {
            let reached = match load(start..end) {
                (Some(history), _) => return (history, Some(start)),
                (None, reached) => reached,
            };
            if end == usize::MAX {
                // An empty window finds the end of the period, which may be anywhere in its file.
                let last = size(&files[..last_of_period(files, query.until).unwrap_or(0)]) + 1;
                let (Some(_), reached) = load(last..last) else { break };
                end = reached;
            }
            // Later records may be smaller than those that did not fit, so try half at least.
            let fitted = reached.min(end).saturating_sub(start);
            let length = (fitted / 4 * 3).max(((end - start) / 2).min(WINDOW_BYTES.0));
            if length < WINDOW_BYTES.1 {
                break;
            }
            start = end - length;
        }
        let (mut history, loaded_since) = (RecordedHistory::default(), Some(Timestamp::MAX));
        history.spans.push(FileSpan { loaded_since, ..FileSpan::new(None, query.since) });
        (history, None)
    }

    /// Returns the warning for a result without the records before a time.
    pub fn describe_cut(at: Timestamp) -> String {
        let before = if at == Timestamp::MAX {
            String::new()
        } else {
            format!(" before {}", utc_millis(at))
        };
        format!(
            "the result is incomplete: history{before} exceeds the server's memory budget for a \
             query; choose a shorter period, add a matcher, or use campanactl"
        )
    }
}

impl RecordedHistory {
    /// Removes the warning of [`StoredHistory::read_last`] about the records that did not fit, for
    /// a result that does not need them.
    pub fn forget_cut(&mut self) {
        let cut = self.loaded_since().map(StoredHistory::describe_cut);
        self.read_errors.pop_if(|last| Some(&*last) == cut.as_ref());
    }
}

/// Returns the files of a period that ends at `until`, and the next one, which shows whether there
/// is a gap before it.
pub fn files_until(files: &[LazyFile], until: Option<Timestamp>) -> &[LazyFile] {
    &files[..files.len().min(last_of_period(files, until).map_or(1, |last| last + 2))]
}

/// Returns the index of the last file that began by the end of a period.
fn last_of_period(files: &[LazyFile], until: Option<Timestamp>) -> Option<usize> {
    let until = until.map_or(i64::MAX, Timestamp::as_micros);
    files.iter().rposition(|file| {
        let mut head = [0; HEADER];
        file.read_at(0, &mut head).is_err() || !began(&head).is_ok_and(|at| at > until)
    })
}

/// Returns the size of a file without a last block whose write is in progress.
fn complete_bytes(file: &LazyFile) -> Result<usize, ReadError> {
    let (mut reader, mut end) = (FileReader::new(file), HEADER);
    while let Some(length) = reader.peek(end..file.size, BLOCK)?.first_chunk() {
        let next = (end + BLOCK).saturating_add(u32::from_le_bytes(*length) as usize);
        if next > file.size {
            break;
        }
        end = next;
    }
    Ok(end)
}
