//! gzip compression.

use std::io::Write as _;

use flate2::{Compression, write::GzEncoder};

/// Compresses bytes with gzip at the fastest level.
pub fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    let compressed = encoder.write_all(bytes).and_then(|()| encoder.finish());
    compressed.expect("a Vec takes every write")
}
