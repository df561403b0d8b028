//! Decodes a checkpoint while it is read, through a buffer that stays in the CPU's cache.
//!
//! Allocating and freeing memory for a whole file costs several times as much as reading it. Equal
//! values are shared right away, because freeing them later would leave holes all over the heap.

use alloc::{sync::Arc, vec::Vec};

use campana_labels::{Labels, share};
use campana_model::{alert::Alert, nflog};
use serde::de::DeserializeOwned;

use super::{HEADER, Saved, header, lazy_file::READ_BYTES};

/// Decodes a checkpoint file of `size` bytes. `read` fills its argument with the file's next bytes,
/// and returns whether it could.
///
/// Returns `None` unless the file is an intact checkpoint in the current format. Pass any other
/// file to [`decode`](super::decode), which reads older formats and explains corruption.
pub fn decode_stream(size: usize, read: &mut dyn FnMut(&mut [u8]) -> bool) -> Option<Saved> {
    let length = size.checked_sub(HEADER)?;
    let mut found = [0; HEADER];
    // Everything but the checksum can be compared at once.
    if !read(&mut found) || found[..HEADER - 4] != header(length, 0)[..HEADER - 4] {
        return None;
    }
    let checksum = crc32fast::Hasher::new();
    let mut body = Body { read, unread: length, buffer: Vec::new(), at: 0, checksum };
    let saved = body.saved()?;
    (found == header(length, body.checksum.finalize())).then_some(saved)
}

/// The body of a checkpoint that is being read.
struct Body<'a> {
    read: &'a mut dyn FnMut(&mut [u8]) -> bool,
    /// The number of bytes that have not been in the buffer yet.
    unread: usize,
    buffer: Vec<u8>,
    /// The offset of the next value in the buffer.
    at: usize,
    checksum: crc32fast::Hasher,
}

impl Body<'_> {
    /// Decodes the whole body.
    fn saved(&mut self) -> Option<Saved> {
        let (mut url, mut annotations) = (Arc::default(), Labels::empty());
        let alerts = self.list(|alert: &mut Alert| {
            share(&mut alert.generator_url, &mut url);
            share(&mut alert.annotations, &mut annotations);
        })?;
        let silences = self.list(|_| {})?;
        let (mut receiver, mut integration, mut resolved) = Default::default();
        let nflog = self.list(|(key, entry): &mut (nflog::Key, nflog::Entry)| {
            share(&mut key.receiver, &mut receiver);
            share(&mut key.integration, &mut integration);
            share(&mut entry.resolved, &mut resolved);
        })?;
        let groups = self.list(|_| {})?;
        let journal = self.value()?;
        while self.unread > 0 {
            self.fill()?;
        }
        // A later version may write more or different data there.
        let health = postcard::from_bytes(&self.buffer[self.at..]).unwrap_or_default();
        Some(Saved { alerts, silences, nflog, groups, journal, health, ..Saved::default() })
    }

    /// Decodes a list, and passes each new item to `adjust`.
    fn list<T: DeserializeOwned>(&mut self, mut adjust: impl FnMut(&mut T)) -> Option<Vec<T>> {
        let count: usize = self.value()?;
        // The count may be corrupt: the checksum is known only at the end.
        let mut items = Vec::with_capacity(count.min(self.unread / size_of::<T>()));
        for _ in 0..count {
            let mut item = self.value()?;
            adjust(&mut item);
            items.push(item);
        }
        Some(items)
    }

    /// Decodes the next value. A value counts as incomplete until the whole file has been read.
    fn value<T: DeserializeOwned>(&mut self) -> Option<T> {
        loop {
            if let Ok((value, rest)) = postcard::take_from_bytes(&self.buffer[self.at..]) {
                self.at = self.buffer.len() - rest.len();
                return Some(value);
            }
            self.fill()?;
        }
    }

    /// Replaces the decoded bytes in the buffer with the file's next bytes, if there are any.
    fn fill(&mut self) -> Option<()> {
        let kept = self.buffer.len() - self.at;
        self.buffer.copy_within(self.at.., 0);
        self.at = 0;
        // Doubling keeps the cost of a large value linear.
        let count = READ_BYTES.max(kept).min(self.unread);
        self.buffer.resize(kept + count, 0);
        let new = &mut self.buffer[kept..];
        if count == 0 || !(self.read)(new) {
            return None;
        }
        self.checksum.update(new);
        self.unread -= count;
        Some(())
    }
}
