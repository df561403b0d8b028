//! The body of a response from history, which is sent in chunks at the client's pace.

use std::{
    collections::VecDeque,
    io::{self, BufRead, BufReader, Read},
};

use campana_storage::persist::LazyFile;
use flate2::{Compression, read::GzEncoder};

use crate::quota::Reservation;

/// A body that holds its share of the readers' memory until it is sent or abandoned.
pub struct Download {
    source: Box<dyn BufRead + Send>,
    _memory: Reservation,
}

impl Download {
    /// Creates the body that consists of `parts`.
    pub(crate) fn new(parts: Vec<LazyFile>, gzips: bool, memory: Reservation) -> Self {
        let parts = Parts { files: parts.into(), at: 0 };
        let source: Box<dyn BufRead + Send> = match gzips {
            true => Box::new(BufReader::new(GzEncoder::new(parts, Compression::fast()))),
            false => Box::new(BufReader::new(parts)),
        };
        Self { source, _memory: memory }
    }

    /// Fills `out` up to `bytes` bytes, and returns whether more remains.
    pub(crate) fn write(&mut self, out: &mut Vec<u8>, bytes: usize) -> io::Result<bool> {
        self.source.by_ref().take(bytes.saturating_sub(out.len()) as u64).read_to_end(out)?;
        Ok(!self.source.fill_buf()?.is_empty())
    }
}

struct Parts {
    files: VecDeque<LazyFile>,
    /// The offset in the first file.
    at: usize,
}

impl Read for Parts {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.files.pop_front_if(|file| file.size == self.at).is_some() {
            self.at = 0;
        }
        let Some(file) = self.files.front() else { return Ok(0) };
        let count = buffer.len().min(file.size - self.at);
        file.read_at(self.at, &mut buffer[..count]).map_err(io::Error::other)?;
        self.at += count;
        Ok(count)
    }
}
