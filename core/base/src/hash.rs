//! Externally visible hashes: fingerprints, notification log hashes and group key digests.
//!
//! All of them must equal Alertmanager's byte for byte, since peers, links and receivers see them.

use alloc::string::String;
use core::fmt;

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
#[doc(hidden)]
pub use xxhash_rust::xxh64::Xxh64;

/// An alert's identity: FNV-1a 64 over its sorted labels, each `name 0xFF value 0xFF`.
///
/// Prints as 16 lower-case hex digits, as in the API.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Fingerprint(pub u64);

impl Fingerprint {
    /// Returns the hex digits.
    pub fn digits(self) -> [u8; 16] {
        let mut digits = [0; 16];
        for (pair, byte) in digits.as_chunks_mut::<2>().0.iter_mut().zip(self.0.to_be_bytes()) {
            *pair = HEX[usize::from(byte)];
        }
        digits
    }
}

/// The two digits of each byte.
const HEX: [[u8; 2]; 256] = {
    let mut pairs = [[0; 2]; 256];
    let mut byte = 0;
    while byte < 256 {
        pairs[byte] = [b"0123456789abcdef"[byte >> 4], b"0123456789abcdef"[byte & 15]];
        byte += 1;
    }
    pairs
};

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(str::from_utf8(&self.digits()).expect("digits are ASCII"))
    }
}

/// The offset basis (initial state) of 64-bit FNV-1a.
pub const FNV_OFFSET: u64 = 0xcbf2_9ce4_8422_2325;
const FNV_PRIME: u64 = 0x0000_0100_0000_01b3;

/// Hashes bytes with FNV-1a, 64 bits (offset 14695981039346656037, prime 1099511628211).
#[inline]
pub fn fnv1a(bytes: &[u8]) -> u64 {
    fnv1a_continue(FNV_OFFSET, bytes)
}

/// Continues an FNV-1a hash with more bytes.
#[inline]
pub fn fnv1a_continue(hash: u64, bytes: &[u8]) -> u64 {
    bytes.iter().fold(hash, |hash, &byte| (hash ^ u64::from(byte)).wrapping_mul(FNV_PRIME))
}

/// Hashes several byte strings with FNV-1a, interleaved.
///
/// Each step depends on the previous multiplication, and the CPU can run independent ones in the
/// meantime: four strings of equal length take hardly longer than one.
pub fn fnv1a_each<const N: usize>(texts: [&[u8]; N]) -> [u64; N] {
    let common = texts.iter().map(|text| text.len()).min().unwrap_or(0);
    let mut hashes = [FNV_OFFSET; N];
    // Slicing to a common length lets the compiler omit bounds checks.
    let starts = texts.map(|text| &text[..common]);
    for at in 0..common {
        for (hash, text) in hashes.iter_mut().zip(&starts) {
            *hash = (*hash ^ u64::from(text[at])).wrapping_mul(FNV_PRIME);
        }
    }
    for (hash, text) in hashes.iter_mut().zip(&texts) {
        *hash = fnv1a_continue(*hash, &text[common..]);
    }
    hashes
}

/// Hashes bytes with XXH64, seed 0: the notification log's hash of an alert.
#[inline]
pub fn xxh64(bytes: &[u8]) -> u64 {
    xxhash_rust::xxh64::xxh64(bytes, 0)
}

/// Returns the seeded XXH64 of bytes, so that equal bytes at another position get another checksum.
#[inline]
pub fn xxh64_seeded(bytes: &[u8], seed: u64) -> u64 {
    xxhash_rust::xxh64::xxh64(bytes, seed)
}

/// Encodes bytes as lower-case hexadecimal.
pub fn hex(bytes: &[u8]) -> String {
    let mut hex = String::with_capacity(bytes.len() * 2);
    hex.extend(bytes.iter().flat_map(|byte| HEX[usize::from(*byte)]).map(char::from));
    hex
}

/// Returns the SHA-256 of a string in lower-case hex, which integrations use as a group's public
/// id.
#[inline]
pub fn sha256_hex(text: &str) -> String {
    hex(&Sha256::digest(text.as_bytes()))
}

/// Returns the number that `alertmanager_config_hash` shows: the first six bytes of the MD5 of the
/// configuration's text, read as a little-endian integer.
pub fn config_hash(text: &[u8]) -> u64 {
    let digest = md5::Md5::digest(text);
    let mut first = [0; 8];
    first[..6].copy_from_slice(&digest[..6]);
    u64::from_le_bytes(first)
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString as _;

    use super::*;

    #[test]
    fn hashes_equal_alertmanagers() {
        assert_eq!(fnv1a(b""), 0xcbf2_9ce4_8422_2325);
        assert_eq!(Fingerprint(fnv1a(b"a\xff1\xff")).to_string(), "d3b971819376d835");
        assert_eq!(&Fingerprint(0x00ff_a1b2_c3d4_e509).digits(), b"00ffa1b2c3d4e509");
        let l: &[u8] = b"alertname\xffL\xffi\xff1\xff";
        assert_eq!(fnv1a_each([l, b"", &l[..9], &l[..12]]), [l, b"", &l[..9], &l[..12]].map(fnv1a));
        assert_eq!(fnv1a(l), 12_382_447_100_720_005_698);
        assert_eq!(xxh64(l), 8_558_182_191_084_489_666);
        assert_eq!(
            sha256_hex("{}:{}"),
            "cc9772a1ec901d26ef71dae861793e4d08979fa5030a3f0a5f3ba549f1f2d0b6"
        );
    }
}
