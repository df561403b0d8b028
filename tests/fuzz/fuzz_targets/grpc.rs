//! Arbitrary HTTP/2 responses to a gRPC call in arbitrary chunks, and arbitrary HPACK blocks. The
//! call must end after a bounded number of reads, and write only complete, valid frames.
#![no_main]

use campana_client::{
    grpc::{Call, Settings},
    http2::{self, Frame, PREFACE, hpack::Decoder, kind},
    stream_protocol::{IoRequest, StreamProtocol as _},
};
use libfuzzer_sys::fuzz_target;

/// The size limit of a decoded header block; small, so that short inputs reach it.
const FIELDS_BYTES_MAX: usize = 1024;

// The first byte selects the mode and the chunk size; the rest is what the server sends.
fuzz_target!(|input: &[u8]| {
    let Some((&mode, bytes)) = input.split_first() else { return };
    let chunks = bytes.chunks(match mode >> 3 {
        0 => usize::MAX,
        size => size.into(),
    });
    if mode & 1 == 1 {
        return decode_blocks(chunks);
    }
    // The first frame must be SETTINGS, which random bytes rarely are.
    let mut settings = Vec::new();
    http2::write(&mut settings, kind::SETTINGS, 0, 0, &[]);
    let first = (mode & 2 == 0).then_some(&*settings);
    // The larger message exceeds the initial flow-control window.
    call(if mode & 4 == 0 { 10 } else { 70_000 }, first.into_iter().chain(chunks));
});

/// Decodes the blocks of one connection, which share the dynamic table.
fn decode_blocks<'a>(blocks: impl Iterator<Item = &'a [u8]>) {
    let mut decoder = Decoder::default();
    for block in blocks {
        let Some(fields) = decoder.decode(block, FIELDS_BYTES_MAX) else { return };
        let size: usize = fields.iter().map(|(name, value)| name.len() + value.len()).sum();
        assert!(size <= FIELDS_BYTES_MAX);
    }
}

fn call<'a>(message_bytes: usize, mut chunks: impl Iterator<Item = &'a [u8]>) {
    let settings = Settings {
        host: "127.0.0.1".into(),
        port: 4317,
        authority: "127.0.0.1:4317".into(),
        tls: None,
        path: "/a.B/C",
        gzip: false,
        headers: Vec::new(),
    };
    let mut call = Call::new(settings, vec![0; message_bytes]);
    let mut is_closed = false;
    for _ in 0..10_000_000 {
        match call.next() {
            IoRequest::Done(_) => return,
            IoRequest::Read(_) => {
                assert!(!is_closed, "the call reads from a closed connection");
                // Running out of chunks closes the connection.
                let chunk = chunks.next().unwrap_or_default();
                is_closed = chunk.is_empty();
                call.feed(chunk);
            }
            IoRequest::Write(bytes) => {
                let mut frames = bytes.trim_prefix(PREFACE).to_vec();
                while Frame::take(&mut frames).expect("frames within the size limit").is_some() {}
                assert!(frames.is_empty(), "the call writes an incomplete frame");
            }
            IoRequest::Pack(_) | IoRequest::StartTls => {
                unreachable!("neither gzip nor TLS is configured")
            }
        }
    }
    panic!("the call does not end");
}
