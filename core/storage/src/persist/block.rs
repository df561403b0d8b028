//! The format of a journal file: a header, then one block for each append.
//!
//! ```text
//! header  "campjrnl" | version u32 | generation u64 | follows u64 | checksum u64
//! block   checksum u64 | length u32 | synced u64 | records
//! ```
//!
//! Numbers are little-endian. A block's checksum is the XXH64 of the rest of the block,
//! seeded with generation and offset, so that a block at another offset or from another file is
//! invalid. `synced` is how much of this file was known to be on disk when the block was written.
//! It distinguishes corruption from a torn tail: after a power loss, unsynced data may be torn,
//! even with holes before valid blocks, but data that a later block reports as synced may not.

use alloc::vec::Vec;

use campana_base::hash::xxh64_seeded;

use super::{
    lazy_file::{FileReader, ReadError},
    record::AnyRecord,
};

/// Maximum bytes read while searching for a valid block after a corrupt one, as a multiple of the
/// file length.
pub(crate) const JOURNAL_SCAN_FACTOR: usize = 64;

const MAGIC: &[u8; 8] = b"campjrnl";
/// Bytes of the header.
pub(super) const HEADER: usize = 8 + 4 + 8 + 8 + 8;
/// Bytes of a block before its records.
pub(super) const BLOCK: usize = 8 + 4 + 8;

/// The format version of a journal file. Format 1 is the same without deltas of annotations.
const VERSION: u32 = 2;

/// The header of a journal file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Header {
    /// The file's number.
    pub generation: u64,
    /// The number of the file before it; 0 when it is the first.
    pub follows: u64,
}

/// Why a header cannot be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum HeaderError {
    /// The file is shorter than a header.
    Short,
    /// The checksum is wrong, or it is another kind of file.
    Damaged,
    /// A newer version of campana wrote the file.
    Version(u32),
}

/// A block with a valid checksum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Block {
    /// The offset of its records.
    records: usize,
    /// How much of the file was on disk when it was written.
    pub synced: u64,
    /// The offset of its end.
    pub end: usize,
}

impl Header {
    /// Appends the header.
    pub(super) fn encode(self, out: &mut Vec<u8>) {
        let start = out.len();
        out.extend_from_slice(MAGIC);
        out.extend_from_slice(&VERSION.to_le_bytes());
        out.extend_from_slice(&self.generation.to_le_bytes());
        out.extend_from_slice(&self.follows.to_le_bytes());
        let checksum = xxh64_seeded(&out[start..], 0);
        out.extend_from_slice(&checksum.to_le_bytes());
    }

    /// Reads the header of a file.
    ///
    /// # Errors
    /// The file is too short, corrupt or from a newer version.
    pub(super) fn decode(file: &[u8]) -> Result<Self, HeaderError> {
        let header = file.get(..HEADER).ok_or(HeaderError::Short)?;
        let checksum = number(header, HEADER - 8, 8);
        if !header.starts_with(MAGIC) || xxh64_seeded(&header[..HEADER - 8], 0) != checksum {
            return Err(HeaderError::Damaged);
        }
        let version = number(header, 8, 4) as u32;
        if !(1..=VERSION).contains(&version) {
            return Err(HeaderError::Version(version));
        }
        Ok(Self { generation: number(header, 12, 8), follows: number(header, 20, 8) })
    }
}

/// Appends a block of records that will be written at `offset` of a file.
pub(super) fn encode(
    out: &mut Vec<u8>,
    records: &[u8],
    (generation, offset): (u64, u64),
    synced: u64,
) {
    let start = out.len();
    let length = u32::try_from(records.len()).expect("the journal keeps blocks below 4 GiB");
    out.extend_from_slice(&[0; 8]);
    out.extend_from_slice(&length.to_le_bytes());
    out.extend_from_slice(&synced.to_le_bytes());
    out.extend_from_slice(records);
    let checksum = xxh64_seeded(&out[start + 8..], seed(generation, offset));
    out[start..start + 8].copy_from_slice(&checksum.to_le_bytes());
}

/// Reads the block at an offset, if there is a valid one.
pub(super) fn read(
    file: &mut FileReader<'_>,
    generation: u64,
    at: usize,
) -> Result<Option<Block>, ReadError> {
    let Some((block, checksum)) = plausible(file, at)? else { return Ok(None) };
    Ok((file.hash(at + 8..block.end, seed(generation, at as u64))? == checksum).then_some(block))
}

/// Searches for the first valid block at `from` or later. The inner `Err` means that the search was
/// abandoned because too many candidates failed their checksum.
pub(super) fn search(
    file: &mut FileReader<'_>,
    generation: u64,
    from: usize,
) -> Result<Result<Option<usize>, ()>, ReadError> {
    let mut budget = file.file.size.saturating_mul(JOURNAL_SCAN_FACTOR);
    for at in from..file.file.size.saturating_sub(BLOCK) {
        // Only data before a block can be synced. Without this test, the records of a large torn
        // block have enough plausible lengths to exhaust the budget.
        let candidate = plausible(file, at)?.filter(|(block, _)| block.synced <= at as u64);
        let Some((block, _)) = candidate else { continue };
        let Some(left) = budget.checked_sub(block.end - block.records) else { return Ok(Err(())) };
        budget = left;
        if read(file, generation, at)?.is_some() {
            return Ok(Ok(Some(at)));
        }
    }
    Ok(Ok(None))
}

/// Passes each record of a block to `take`, with its size. Returns whether all of them could be
/// decoded.
pub(super) fn decode(
    file: &mut FileReader<'_>,
    block: Block,
    take: &mut dyn FnMut(AnyRecord, usize),
) -> Result<bool, ReadError> {
    let (mut at, mut wanted) = (block.records, 1);
    while at < block.end {
        let bytes = file.peek(at..block.end, wanted)?;
        match AnyRecord::take(bytes) {
            Some((record, rest)) => {
                let size = bytes.len() - rest.len();
                take(record, size);
                (at, wanted) = (at + size, 1);
            }
            // A truncated record looks like a malformed one. Doubling keeps the cost linear.
            None if at + bytes.len() < block.end => {
                wanted = 2 * bytes.len();
            }
            None => return Ok(false),
        }
    }
    Ok(true)
}

/// Returns the unverified block at an offset with its checksum, if it fits into the file.
fn plausible(file: &mut FileReader<'_>, at: usize) -> Result<Option<(Block, u64)>, ReadError> {
    let records = at + BLOCK;
    let Some(rest) = file.file.size.checked_sub(records) else { return Ok(None) };
    let head = file.peek(at..records, BLOCK)?;
    let length = number(head, 8, 4) as usize;
    let block = || Block { records, synced: number(head, 12, 8), end: records + length };
    Ok((1..=rest).contains(&length).then(|| (block(), number(head, 0, 8))))
}

fn seed(generation: u64, offset: u64) -> u64 {
    generation.rotate_left(40) ^ offset
}

/// Reads a little-endian number of `size` bytes. The caller has checked the length.
fn number(bytes: &[u8], at: usize, size: usize) -> u64 {
    bytes[at..at + size].iter().rev().fold(0, |number, &byte| (number << 8) | u64::from(byte))
}
