//! Gossip packets as a real Alertmanager wrote them, in hexadecimal.

use alloc::vec::Vec;

/// A packet with a silence.
pub(crate) const S05: &str = include_str!("../../gossip/testdata/silence-packet.hex").trim_ascii();

/// A packet with an entry of the notification log.
pub(crate) const S06: &str = include_str!("../../gossip/testdata/nflog-packet.hex").trim_ascii();

pub(crate) fn hex(text: &str) -> Vec<u8> {
    let byte = |at| u8::from_str_radix(&text[at..at + 2], 16).expect("hexadecimal digits");
    (0..text.len()).step_by(2).map(byte).collect()
}
