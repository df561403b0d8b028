//! Arbitrary gossip streams, which must give the same result whole and in chunks.
#![no_main]

use campana_gossip::memberlist::{StreamMessage, StreamReader};
use campana_model::mesh;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let whole = StreamReader::new(b"").push(bytes);
    let mut reader = StreamReader::new(b"");
    let pieces = bytes.chunks(7).find_map(|piece| reader.push(piece));
    assert_eq!(format!("{whole:?}"), format!("{pieces:?}"));
    let state = match whole {
        Some(Ok(StreamMessage::PushPull(state))) => state.user_state,
        Some(Ok(StreamMessage::User(bytes))) => bytes,
        _ => bytes.to_vec(),
    };
    mesh::nflog_records(&state).for_each(drop);
    mesh::silence_records(&state).for_each(drop);
});
