//! Byte searches that process eight bytes at a time (SWAR).
//!
//! Most bytes of most strings need no special handling. A search for the others loads eight bytes
//! as one `u64` and marks each match by its highest bit. A borrow in a subtraction may falsely mark
//! bytes above the first match; the first mark is always correct, and so is the absence of marks.

/// The value 1 in every byte.
const ONES: u64 = 0x0101_0101_0101_0101;

/// The highest bit of every byte, which serves as its mark.
const HIGH: u64 = ONES << 7;

/// Marks the bytes below `n`, which is at most 0x80.
#[inline]
pub const fn below(word: u64, n: u8) -> u64 {
    // The subtraction sets the highest bit of a byte below n, in which that bit was clear.
    word.wrapping_sub(ONES * n as u64) & !word & HIGH
}

/// Marks the bytes that are `byte`.
#[inline]
pub const fn equal(word: u64, byte: u8) -> u64 {
    below(word ^ (ONES * byte as u64), 1)
}

/// Marks the bytes that are `byte` when the bits of `mask` are set.
#[inline]
pub(crate) const fn equal_with(word: u64, mask: u8, byte: u8) -> u64 {
    equal(word | (ONES * mask as u64), byte)
}

/// Marks the bytes that are not ASCII, and no others.
#[inline]
pub const fn beyond_ascii(word: u64) -> u64 {
    word & HIGH
}

/// Marks the bytes that are 0xFF, and no others.
#[inline]
pub(crate) const fn full(word: u64) -> u64 {
    // The addition carries into the highest bit only if all lower bits of the byte are set.
    ((word & !HIGH) + ONES) & word & HIGH
}

/// Returns the index of the first marked byte, or 8 if there is none.
#[inline]
pub const fn first(marks: u64) -> usize {
    marks.trailing_zeros() as usize / 8
}

/// Returns how many bytes come before the first that `marks` marks.
#[inline]
pub fn run(bytes: &[u8], marks: impl Fn(u64) -> u64) -> usize {
    let mut rest = bytes;
    while let Some((block, after)) = rest.split_first_chunk::<8>() {
        let found = marks(u64::from_le_bytes(*block));
        if found != 0 {
            return bytes.len() - rest.len() + first(found);
        }
        rest = after;
    }
    // The padding zeros may be marked, so the result is clamped to the input length.
    let last = rest.iter().rev().fold(0, |word, &byte| word << 8 | u64::from(byte));
    bytes.len() - rest.len() + first(marks(last)).min(rest.len())
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use proptest::prelude::*;

    use super::*;

    /// Returns the indexes of all marked bytes.
    fn indexes(marks: u64) -> Vec<usize> {
        assert_eq!(marks & !HIGH, 0);
        (0..8).filter(|index| marks >> (8 * index) & 0x80 != 0).collect()
    }

    fn wanted(bytes: [u8; 8], is_wanted: impl Fn(u8) -> bool) -> Vec<usize> {
        (0..8).filter(|&index| is_wanted(bytes[index])).collect()
    }

    proptest! {
        #[test]
        fn the_first_mark_is_right(
            bytes in proptest::array::uniform8(prop_oneof![any::<u8>(), 0x1fu8..0x24]),
            n in 0u8..0x81,
            byte in any::<u8>(),
            mask in 0u8..8,
        ) {
            let word = u64::from_le_bytes(bytes);
            let first_of = |marks| indexes(marks).first().copied();
            type Is<'a> = &'a dyn Fn(u8) -> bool;
            let first_wanted = |is_wanted: Is<'_>| wanted(bytes, is_wanted).first().copied();
            prop_assert_eq!(first_of(below(word, n)), first_wanted(&|b| b < n));
            prop_assert_eq!(first_of(equal(word, byte)), first_wanted(&|b| b == byte));
            let masked = equal_with(word, mask, byte | mask);
            prop_assert_eq!(first_of(masked), first_wanted(&|b| b | mask == byte | mask));
            prop_assert_eq!(indexes(beyond_ascii(word)), wanted(bytes, |b| b >= 0x80));
            prop_assert_eq!(indexes(full(word)), wanted(bytes, |b| b == 0xff));
            prop_assert_eq!(first(masked), first_of(masked).unwrap_or(8));
        }

        #[test]
        fn a_run_ends_before_the_first_mark(
            bytes in proptest::collection::vec(prop_oneof![Just(b'a'), Just(0xff), Just(0)], 0..20),
        ) {
            let run_to = |end: u8| bytes.iter().position(|&b| b == end).unwrap_or(bytes.len());
            prop_assert_eq!(run(&bytes, full), run_to(0xff));
            prop_assert_eq!(run(&bytes, |word| below(word, 1)), run_to(0));
            prop_assert_eq!(run(&bytes, |word| equal(word, b'a')), run_to(b'a'));
        }
    }
}
