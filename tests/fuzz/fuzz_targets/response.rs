//! Arbitrary HTTP/1 responses in arbitrary reads. The output must be a response that a second pass
//! leaves unchanged, and its head must not depend on the reads.
#![no_main]

use campana_client::http1::Normalizer;
use libfuzzer_sys::fuzz_target;

/// Returns the output for these reads, which the end of the stream follows.
fn normalize<'a>(reads: impl IntoIterator<Item = &'a [u8]>) -> Vec<u8> {
    let mut normalizer = Normalizer::default();
    normalizer.on_request(b"POST / HTTP/1.1\r\n");
    let mut output = Vec::new();
    for read in reads {
        normalizer.on_input(read);
        output.extend(normalizer.output());
        normalizer.consume(normalizer.output().len());
    }
    normalizer.on_close();
    assert!(normalizer.ending().is_some());
    output.extend(normalizer.output());
    output
}

/// Returns the lines of the head, apart from the one that ends the connection.
fn head(output: &[u8]) -> Vec<&[u8]> {
    let lines = output.split_inclusive(|byte| *byte == b'\n').take_while(|line| *line != b"\r\n");
    lines.filter(|line| *line != b"connection: close\r\n").collect()
}

fuzz_target!(|input: &[u8]| {
    let Some((&read_bytes, response)) = input.split_first() else { return };
    let whole = normalize([response]);
    let split = normalize(response.chunks(usize::from(read_bytes % 32) + 1));
    assert_eq!(head(&split), head(&whole));
    assert!(head(&whole).len() < 100 && head(&whole).concat().len() < 64 << 10);
    let again = normalize([&*whole]);
    assert_eq!(head(&again), head(&whole));
});
