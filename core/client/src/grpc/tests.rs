use alloc::vec;

use proptest::prelude::*;

use super::*;

fn settings(gzip: bool) -> Settings {
    Settings {
        host: "c".into(),
        port: 4317,
        authority: "c:4317".into(),
        tls: None,
        path: "/a.B/C",
        gzip,
        headers: vec![(Arc::from("x-key"), Secret::new("v"))],
    }
}

/// Returns the next bytes that the call writes.
fn written(call: &mut Call) -> Vec<u8> {
    match call.next() {
        IoRequest::Write(bytes) => bytes,
        other => panic!("{other:?}"),
    }
}

fn frames(mut bytes: Vec<u8>) -> Vec<Frame> {
    let mut frames = Vec::new();
    while let Some(frame) = Frame::take(&mut bytes).expect("valid frames") {
        frames.push(frame);
    }
    assert!(bytes.is_empty());
    frames
}

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    http2::write(&mut out, kind, flags, stream, payload);
    out
}

fn block(lines: &[(&str, &str)]) -> Vec<u8> {
    let mut out = Vec::new();
    lines.iter().for_each(|(name, value)| hpack::encode(&mut out, name, value));
    out
}

/// Begins a call and returns the data that it sends at once.
fn started(message: Vec<u8>) -> (Call, Vec<u8>) {
    let mut call = Call::new(settings(false), message);
    let first = written(&mut call);
    let rest = first.strip_prefix(http2::PREFACE).expect("the preface").to_vec();
    let data = frames(rest).into_iter().filter(|it| it.kind == kind::DATA);
    let data = data.flat_map(|it| it.payload).collect();
    call.feed(&frame(kind::SETTINGS, 0, 0, &[]));
    (call, data)
}

fn respond(call: &mut Call, trailers: &[(&str, &str)]) {
    call.feed(&frame(kind::HEADERS, flag::END_HEADERS, 1, &block(&[(":status", "200")])));
    call.feed(&frame(kind::DATA, 0, 1, &[0; 5]));
    let flags = flag::END_HEADERS | flag::END_STREAM;
    call.feed(&frame(kind::HEADERS, flags, 1, &block(trailers)));
}

fn error(call: &Call) -> String {
    call.result().expect_err("it fails").message
}

#[test]
fn a_unary_call_succeeds() {
    let mut call = Call::new(settings(false), b"hello".to_vec());
    let first = written(&mut call);
    let first = frames(first.strip_prefix(http2::PREFACE).expect("the preface").to_vec());
    let kinds: Vec<u8> = first.iter().map(|frame| frame.kind).collect();
    assert_eq!(kinds, [kind::SETTINGS, kind::HEADERS, kind::DATA]);
    let fields = hpack::Decoder::default().decode(&first[1].payload, 4096).expect("a block");
    let find = |name: &str| {
        let found = fields.iter().find(|(known, _)| known == name.as_bytes());
        String::from_utf8_lossy(&found.expect("it is there").1).into_owned()
    };
    assert_eq!([find(":path"), find(":scheme"), find("te")], ["/a.B/C", "http", "trailers"]);
    assert_eq!([find(":authority"), find("x-key")], ["c:4317", "v"]);
    assert_eq!(first[2].payload, b"\0\0\0\0\x05hello");
    assert!(first[2].has(flag::END_STREAM));
    assert!(matches!(call.next(), IoRequest::Read(_)));
    call.feed(&frame(kind::SETTINGS, 0, 0, &[]));
    assert_eq!(written(&mut call), frame(kind::SETTINGS, flag::ACK, 0, &[]));
    call.feed(&frame(kind::PING, 0, 0, b"12345678"));
    assert_eq!(written(&mut call), frame(kind::PING, flag::ACK, 0, b"12345678"));
    respond(&mut call, &[("grpc-status", "0")]);
    assert!(matches!(call.next(), IoRequest::Done(Ok(HttpResponse { status: 200, .. }))));
}

#[test]
fn a_message_is_compressed_if_configured() {
    let mut call = Call::new(settings(true), b"hello".to_vec());
    assert!(matches!(call.next(), IoRequest::Pack(bytes) if bytes == b"hello"));
    call.feed(b"p");
    let first = written(&mut call);
    let first = frames(first.strip_prefix(http2::PREFACE).expect("the preface").to_vec());
    assert_eq!(first[2].payload, b"\x01\0\0\0\x01p");
    let fields = hpack::Decoder::default().decode(&first[1].payload, 4096).expect("a block");
    assert!(fields.contains(&(b"grpc-encoding".to_vec(), b"gzip".to_vec())));
}

#[test]
fn a_long_message_waits_for_windows() {
    let (mut call, mut data) = started(vec![7; 200_000]);
    assert_eq!(data.len(), 65_535);
    written(&mut call);
    for (stream, more) in [(0, 200_000_u32), (1, 100_000), (1, 100_000)] {
        call.feed(&frame(kind::WINDOW_UPDATE, 0, stream, &more.to_be_bytes()));
        if let IoRequest::Write(bytes) = call.next() {
            for frame in frames(bytes) {
                assert!(frame.payload.len() <= PAYLOAD_MAX);
                data.extend(frame.payload);
            }
        }
    }
    assert_eq!(data.len(), 200_005);
    // A server may shrink the stream window, even below zero.
    let (mut call, data) = started(vec![7; 100_000]);
    assert_eq!(data.len(), 65_535);
    call.feed(&frame(kind::SETTINGS, 0, 0, &[0, 4, 0, 0, 0, 0]));
    written(&mut call);
    call.feed(&frame(kind::WINDOW_UPDATE, 0, 0, &1000_u32.to_be_bytes()));
    call.feed(&frame(kind::WINDOW_UPDATE, 0, 1, &1000_u32.to_be_bytes()));
    assert!(matches!(call.next(), IoRequest::Read(_)), "the stream window is still negative");
    call.feed(&frame(kind::WINDOW_UPDATE, 0, 1, &65_535_u32.to_be_bytes()));
    assert_eq!(frames(written(&mut call))[0].payload.len(), 1000);
}

#[test]
fn server_errors_are_reported() {
    let (mut call, _) = started(Vec::new());
    respond(&mut call, &[("grpc-status", "14"), ("grpc-message", "try%20later %C3%A9 100%")]);
    assert_eq!(error(&call), "rpc error: code = Unavailable desc = try later é 100%");

    let (mut call, _) = started(Vec::new());
    let flags = flag::END_HEADERS | flag::END_STREAM;
    let lines = block(&[(":status", "200"), ("grpc-status", "77")]);
    let (first, second) = lines.split_at(9);
    call.feed(&frame(kind::HEADERS, flag::END_STREAM, 1, first));
    call.feed(&frame(kind::CONTINUATION, flags & flag::END_HEADERS, 1, second));
    assert_eq!(error(&call), "rpc error: code = 77 desc = ", "trailers only, in two frames");

    let (mut call, _) = started(Vec::new());
    let lines = block(&[(":status", "503")]);
    call.feed(&frame(kind::HEADERS, flags, 1, &lines));
    assert_eq!(error(&call), "unexpected status code 503");

    let (mut call, _) = started(Vec::new());
    respond(&mut call, &[("x", "y")]);
    assert_eq!(error(&call), "the response has no grpc-status");
}

#[test]
fn only_a_temporary_status_allows_a_retry() {
    let is_retried = |trailers: &[(&str, &str)]| {
        let (mut call, _) = started(Vec::new());
        respond(&mut call, trailers);
        call.result().expect_err("it fails").kind != SendErrorKind::Invalid
    };
    let retried = (1..=17).filter(|code| is_retried(&[("grpc-status", &code.to_string())]));
    assert_eq!(Vec::from_iter(retried), [1, 4, 10, 11, 14, 15]);
    let details = STANDARD_NO_PAD.encode("\x1a\x2a\n\x28type.googleapis.com/google.rpc.RetryInfo");
    assert!(is_retried(&[("grpc-status", "8"), ("grpc-status-details-bin", &details)]));
}

#[test]
fn connection_and_protocol_errors_end_the_call() {
    let ends = |bytes: &[u8], text: &str| {
        let (mut call, _) = started(Vec::new());
        call.feed(bytes);
        assert_eq!(error(&call), text, "{bytes:?}");
        assert!(matches!(call.next(), IoRequest::Done(Err(_))));
    };
    ends(&[], "EOF: the server closed the connection");
    ends(&frame(kind::RST_STREAM, 0, 1, &[0, 0, 0, 2]), "the server reset the stream (error 2)");
    ends(&frame(kind::GOAWAY, 0, 0, &[0; 8]), "the server sent GOAWAY");
    ends(&frame(kind::PUSH_PROMISE, 0, 1, &[0; 4]), "http2: unexpected frame");
    ends(&frame(kind::DATA, 0, 1, &[0; 4]), "http2: DATA frame before HEADERS");
    ends(&frame(kind::HEADERS, 12, 1, &[200, 0]), "http2: too much padding");
    ends(&frame(kind::HEADERS, 4, 1, &[0xff]), "http2: malformed header block");
    ends(&frame(kind::WINDOW_UPDATE, 0, 0, &[0; 4]), "http2: invalid WINDOW_UPDATE");
    ends(&frame(kind::SETTINGS, 0, 0, &[0; 5]), "http2: invalid SETTINGS frame length");
    ends(&[255; 9], "http2: a frame is too long");
    let mut cut = frame(kind::HEADERS, 0, 1, &[]);
    cut.extend(frame(kind::PING, 0, 0, &[0; 8]));
    ends(&cut, "http2: incomplete header block");

    let mut call = Call::new(settings(false), Vec::new());
    written(&mut call);
    call.feed(b"HTTP/1.1 400 Bad Request\r\n\r\n");
    assert_eq!(error(&call), "the server does not support HTTP/2");
    let (mut call, _) = started(Vec::new());
    for _ in 0..1000 {
        call.feed(&frame(99, 0, 0, &[0; 10_000]));
    }
    assert_eq!(error(&call), "the response is too large");
}

proptest! {
    #[test]
    fn arbitrary_input_never_panics(
        chunks in proptest::collection::vec(any::<Vec<u8>>(), 0..8),
        frames in proptest::collection::vec(
            (0_u8..11, any::<u8>(), 0_u32..3, proptest::collection::vec(any::<u8>(), 0..40)),
            0..20,
        ),
    ) {
        let (mut call, _) = started(vec![1; 70_000]);
        for (kind, flags, stream, payload) in frames {
            call.feed(&frame(kind, flags, stream, &payload));
            call.next();
        }
        let (mut other, _) = started(Vec::new());
        for chunk in chunks {
            call.feed(&chunk);
            other.feed(&chunk);
            other.next();
        }
    }
}
