//! Arbitrary HTTP request heads, as framed by `campana-std`. The head that reaches its server must
//! be plain ASCII and contain no second request.
#![no_main]

use campana_web::api::frame;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let _ = frame::chunk_length(bytes);
    let Ok(Some(end)) = frame::head_end(bytes, 0) else { return };
    let Ok(frame) = frame::parse(&bytes[..end]) else { return };
    assert!(frame.head.is_ascii() && !frame.head.contains(&0));
    assert!(!frame.head.windows(4).any(|four| four == b"\r\n\r\n"));
    frame.with_head(|head| assert!(!head.method.is_empty() && !head.target.is_empty()));
});
