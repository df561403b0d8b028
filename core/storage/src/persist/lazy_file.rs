//! Files that are read piece by piece, so that memory use does not follow their size.

use alloc::{string::String, sync::Arc, vec, vec::Vec};
use core::{fmt, ops::Range};

use campana_base::hash::Xxh64;
use thiserror::Error;

/// Bytes that are read at a time, few enough for the CPU's cache. A larger record is read whole.
pub(super) const READ_BYTES: usize = 64 << 10;

type Read = dyn Fn(usize, &mut [u8]) -> Result<(), String> + Send + Sync;

/// A file of the data directory, which the runtime reads on demand.
#[doc(hidden)]
#[derive(Clone)]
pub struct LazyFile {
    /// Its name, without the directory.
    pub name: String,
    /// Its size in bytes.
    pub size: usize,
    read: Arc<Read>,
}

/// A failed read, with the name of the file and the cause.
#[doc(hidden)]
#[derive(Debug, Error)]
#[error("{0}: {1}")]
pub struct ReadError(String, String);

impl ReadError {
    pub(crate) fn cause(self) -> String {
        self.1
    }
}

impl LazyFile {
    /// Creates a file. `read` fills a buffer with the bytes at an offset.
    pub fn new(
        name: String,
        size: usize,
        read: impl Fn(usize, &mut [u8]) -> Result<(), String> + Send + Sync + 'static,
    ) -> Self {
        Self { name, size, read: Arc::new(read) }
    }

    /// Wraps the name and content of a file that is in memory.
    pub fn in_memory((name, bytes): (String, Vec<u8>)) -> Self {
        Self::new(name, bytes.len(), move |at, buffer| {
            buffer.copy_from_slice(bytes.get(at..at + buffer.len()).ok_or("unexpected end")?);
            Ok(())
        })
    }

    /// Fills a buffer with the bytes at an offset.
    ///
    /// # Errors
    /// The file is unreadable or too short.
    pub fn read_at(&self, at: usize, buffer: &mut [u8]) -> Result<(), ReadError> {
        (self.read)(at, buffer).map_err(|cause| ReadError(self.name.clone(), cause))
    }

    pub fn read_all(&self) -> Result<Vec<u8>, ReadError> {
        let mut bytes = vec![0; self.size];
        self.read_at(0, &mut bytes).map(|()| bytes)
    }
}

impl fmt::Debug for LazyFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({} bytes)", self.name, self.size)
    }
}

/// Buffered random access to a file.
pub(crate) struct FileReader<'a> {
    pub(super) file: &'a LazyFile,
    /// The offset of the buffer in the file.
    start: usize,
    buffer: Vec<u8>,
}

impl<'a> FileReader<'a> {
    pub(crate) const fn new(file: &'a LazyFile) -> Self {
        Self { file, start: 0, buffer: Vec::new() }
    }

    /// Returns the first bytes of a range within the file: at least `count`, or all of them.
    pub(crate) fn peek(&mut self, range: Range<usize>, count: usize) -> Result<&[u8], ReadError> {
        let (at, count) = (range.start, count.min(range.len()));
        if at < self.start || at + count > self.start + self.buffer.len() {
            self.start = at;
            self.buffer.resize(count.max(READ_BYTES).min(self.file.size - at), 0);
            self.file.read_at(at, &mut self.buffer).inspect_err(|_| self.buffer.clear())?;
        }
        Ok(&self.buffer[at - self.start..self.buffer.len().min(range.end - self.start)])
    }

    /// Returns the XXH64 of a range within the file.
    pub(super) fn hash(&mut self, mut range: Range<usize>, seed: u64) -> Result<u64, ReadError> {
        let mut hasher = Xxh64::new(seed);
        while !range.is_empty() {
            let bytes = self.peek(range.clone(), 1)?;
            hasher.update(bytes);
            range.start += bytes.len();
        }
        Ok(hasher.digest())
    }
}
