//! The file format: varints, records and blocks.

use alloc::vec::Vec;
use core::time::Duration;

const MAGIC: &[u8; 8] = b"camphist";
/// An upper bound on the rounding error of times in history.
pub const TICK: Duration = Duration::from_micros(4);

/// The format version. It is incremented whenever an older version could not read the records.
pub const VERSION: u32 = 1;
/// The size of the file header, which precedes the first block.
pub const HEADER: usize = 8 + 4 + 8;
/// The size of the block header, which precedes the records.
pub(super) const BLOCK: usize = 8;

/// The first byte of each kind of record.
pub(super) mod tag {
    pub(in crate::history) const PAIR: u8 = 1;
    pub(in crate::history) const SET: u8 = 2;
    pub(in crate::history) const TEXT: u8 = 3;
    pub(in crate::history) const ALERT: u8 = 4;
    pub(in crate::history) const TIME: u8 = 5;
    pub(in crate::history) const FIRES: u8 = 6;
    pub(in crate::history) const ENDS: u8 = 7;
    pub(in crate::history) const NOTIFICATION: u8 = 8;
    pub(in crate::history) const SILENCE: u8 = 9;
    pub(in crate::history) const CONFIG: u8 = 10;
    pub(in crate::history) const MEMBER: u8 = 11;
    pub(in crate::history) const RUN: u8 = 12;
    pub(in crate::history) const GROUP: u8 = 13;
    pub(in crate::history) const LOG: u8 = 14;
    pub(in crate::history) const WHOLE: u8 = 15;
    pub(in crate::history) const LATE: u8 = 16;
    pub(in crate::history) const CLOCK: u8 = 17;
    /// Records with this tag or a higher one state their length, so earlier versions can skip them.
    pub(in crate::history) const OTHERS: u8 = 32;
    pub(in crate::history) const DETAIL: u8 = OTHERS;
    /// A detail that queries skip.
    pub(in crate::history) const REPLAY_DETAIL: u8 = 33;
    /// The number of a base and a delta, which replace the next string or set. That one only
    /// reserves a number, and its content is ignored.
    pub(in crate::history) const TEXT_DELTA: u8 = 34;
    pub(in crate::history) const SET_DELTA: u8 = 35;
}

/// A lifecycle event of the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lifecycle {
    /// The process stops.
    Stops = 0,
    /// The process starts.
    Starts = 1,
    /// The process keeps running and begins a new file.
    GoesOn = 2,
}

impl Lifecycle {
    /// Decodes the stored byte.
    pub(super) const fn of(byte: u8) -> Self {
        match byte {
            0 => Self::Stops,
            2 => Self::GoesOn,
            _ => Self::Starts,
        }
    }
}

/// How an alert was resolved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resolution {
    /// It expired because its sender stopped posting it.
    Silent = 0,
    /// Its sender posted it as resolved.
    Said = 1,
    /// Its sender posted it as resolved again while a resolved notification was still pending.
    Again = 2,
}

impl Resolution {
    /// Decodes the stored byte.
    pub(super) const fn of(byte: u8) -> Self {
        match byte {
            0 => Self::Silent,
            2 => Self::Again,
            _ => Self::Said,
        }
    }
}

/// Why a silence is recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// It was created or changed; this version replaces earlier ones.
    Set,
    /// It already existed when the file began.
    Known,
}

/// Returns the header of a file.
pub fn header(began_us: i64) -> Vec<u8> {
    let mut file = Vec::with_capacity(HEADER);
    file.extend_from_slice(MAGIC);
    file.extend_from_slice(&VERSION.to_le_bytes());
    file.extend_from_slice(&began_us.to_le_bytes());
    file
}

/// Returns the start time from a file's header.
///
/// # Errors
/// The file is truncated, is not a history file, or has an unsupported version.
pub(super) fn began(file: &[u8]) -> Result<i64, &'static str> {
    let Some(header) = file.get(..HEADER) else { return Err("the file is truncated") };
    if !header.starts_with(MAGIC) {
        return Err("the file is not a campana history file");
    }
    let version = u32::from_le_bytes([header[8], header[9], header[10], header[11]]);
    if version != VERSION {
        return Err("a newer version of campana wrote the file; use that version");
    }
    let mut began = [0; 8];
    began.copy_from_slice(&header[12..]);
    Ok(i64::from_le_bytes(began))
}

/// Makes a block of records.
pub(super) fn block(records: &[u8]) -> Vec<u8> {
    let mut block = Vec::with_capacity(BLOCK + records.len());
    let length = u32::try_from(records.len()).expect("blocks are written long before 4 GiB");
    block.extend_from_slice(&length.to_le_bytes());
    block.extend_from_slice(&crc32fast::hash(records).to_le_bytes());
    block.extend_from_slice(records);
    block
}

/// Splits off the next block; `None` if the rest does not begin with a valid block.
pub(super) fn next_block<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let (head, after) = rest.split_at_checked(BLOCK)?;
    let length = u32::from_le_bytes([head[0], head[1], head[2], head[3]]) as usize;
    let sum = u32::from_le_bytes([head[4], head[5], head[6], head[7]]);
    let (records, after) = after.split_at_checked(length)?;
    if crc32fast::hash(records) != sum {
        return None;
    }
    *rest = after;
    Some(records)
}

/// Returns whether the rest of a file after its last valid block is an incomplete block, which is
/// what a crash leaves, or nothing.
pub(super) fn is_torn(rest: &[u8]) -> bool {
    let length = rest.first_chunk::<4>().map_or(0, |it| u32::from_le_bytes(*it) as usize);
    rest.len() < BLOCK + length
}

/// Appends a varint: seven bits per byte, least significant first.
pub(super) fn put(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

/// Appends a signed number as a zigzag varint.
pub(super) fn put_signed(out: &mut Vec<u8>, number: i64) {
    put(out, ((number << 1) ^ (number >> 63)).cast_unsigned());
}

/// Appends bytes with their length.
pub(super) fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    put(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

/// Reads records. Missing data reads as zero and sets [`is_broken`](Self::is_broken).
pub(super) struct Reader<'a> {
    rest: &'a [u8],
    is_broken: bool,
}

impl<'a> Reader<'a> {
    pub(super) const fn new(bytes: &'a [u8]) -> Self {
        Self { rest: bytes, is_broken: false }
    }

    pub(super) const fn is_broken(&self) -> bool {
        self.is_broken
    }

    pub(super) const fn remaining(&self) -> usize {
        self.rest.len()
    }

    pub(super) const fn is_done(&self) -> bool {
        self.rest.is_empty() || self.is_broken
    }

    #[inline]
    pub(super) fn byte(&mut self) -> u8 {
        match self.rest.split_first() {
            Some((byte, rest)) => {
                self.rest = rest;
                *byte
            }
            None => {
                self.is_broken = true;
                0
            }
        }
    }

    #[inline]
    pub(super) fn number(&mut self) -> u64 {
        // Most numbers fit in one byte.
        if let Some((byte @ 0..0x80, rest)) = self.rest.split_first() {
            self.rest = rest;
            return u64::from(*byte);
        }
        let mut number = 0;
        for shift in (0..64).step_by(7) {
            let byte = self.byte();
            number |= u64::from(byte & 0x7F) << shift;
            if byte < 0x80 {
                return number;
            }
        }
        self.is_broken = true;
        0
    }

    #[inline]
    pub(super) fn index(&mut self) -> u32 {
        u32::try_from(self.number()).unwrap_or_else(|_| {
            self.is_broken = true;
            0
        })
    }

    #[inline]
    pub(super) fn signed(&mut self) -> i64 {
        let number = self.number();
        (number >> 1).cast_signed() ^ -((number & 1).cast_signed())
    }

    pub(super) fn bytes(&mut self) -> &'a [u8] {
        let length = usize::try_from(self.number()).unwrap_or(usize::MAX);
        self.take(length)
    }

    pub(super) fn fixed(&mut self) -> u64 {
        let bytes = self.take(8);
        bytes.iter().rev().fold(0, |number, byte| (number << 8) | u64::from(*byte))
    }

    /// Marks the reader as broken after an unknown or invalid record.
    pub(super) fn bytes_of_unknown(&mut self) {
        self.is_broken = true;
    }

    fn take(&mut self, length: usize) -> &'a [u8] {
        match self.rest.split_at_checked(length) {
            Some((taken, rest)) => {
                self.rest = rest;
                taken
            }
            None => {
                self.is_broken = true;
                &[]
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn numbers_are_read_as_written(numbers in proptest::collection::vec(any::<i64>(), 0..20)) {
            let mut out = Vec::new();
            for number in &numbers {
                put_signed(&mut out, *number);
                put(&mut out, number.cast_unsigned());
            }
            let mut reader = Reader::new(&out);
            for number in numbers {
                prop_assert_eq!(reader.signed(), number);
                prop_assert_eq!(reader.number(), number.cast_unsigned());
            }
            prop_assert!(reader.is_done() && !reader.is_broken());
        }
    }
}
