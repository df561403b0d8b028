use alloc::{format, string::String, vec, vec::Vec};

use proptest::prelude::*;

use super::{head::RESPONSE_HEAD_BYTES_MAX, *};

/// A response as a strict library reads it from the output.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Parsed {
    status: u16,
    headers: Vec<String>,
    body: Vec<u8>,
    is_complete: bool,
}

/// Parses the output, and panics at anything that is not strictly valid.
fn parse(output: &[u8]) -> Option<Parsed> {
    if output.is_empty() {
        return None;
    }
    let end = memchr::memmem::find(output, b"\r\n\r\n").expect("a head is written whole");
    assert!(end < 64 << 10, "ureq takes no longer head");
    let (head, mut rest) = (String::from_utf8_lossy(&output[..end]), &output[end + 4..]);
    let mut lines = head.split("\r\n");
    let status = lines.next().and_then(|line| line.strip_prefix("HTTP/1.1 ")).expect("a version");
    let mut parsed = Parsed { status: status.trim().parse().expect("a code"), ..Parsed::default() };
    let framing = lines.next().expect("the framing");
    for line in lines.filter(|line| *line != "connection: close") {
        let (name, value) = line.split_once(": ").expect("a header");
        assert!(crate::header::is_valid(name, value), "{line:?}");
        parsed.headers.push(line.into());
    }
    assert!(parsed.headers.len() <= 98, "hyper takes 100 headers");
    if let Some(length) = framing.strip_prefix("content-length: ") {
        let length: usize = length.parse().expect("a length");
        assert!(rest.len() <= length, "nothing follows a response");
        return Some(Parsed { body: rest.into(), is_complete: rest.len() == length, ..parsed });
    }
    assert_eq!(framing, "transfer-encoding: chunked");
    while !rest.is_empty() {
        assert!(!parsed.is_complete, "nothing follows a response");
        let end = memchr::memmem::find(rest, b"\r\n").expect("a chunk is written whole");
        let size = usize::from_str_radix(&String::from_utf8_lossy(&rest[..end]), 16);
        let (content, after) = rest[end + 2..].split_at(size.expect("a size"));
        parsed.body.extend(content);
        parsed.is_complete = content.is_empty();
        rest = after.strip_prefix(b"\r\n").expect("a line end");
    }
    Some(parsed)
}

fn awaiting() -> Normalizer {
    let mut normalizer = Normalizer::default();
    normalizer.on_request(b"POST / HTTP/1.1\r\n");
    normalizer
}

/// What became of a response and of its connection.
#[derive(Debug, PartialEq, Eq)]
struct Outcome {
    response: Option<Parsed>,
    is_reusable: bool,
}

/// Passes the reads and then the end of the stream, and takes some output after each.
fn play<'a>(reads: impl IntoIterator<Item = &'a [u8]>) -> Outcome {
    let mut normalizer = awaiting();
    let mut output = Vec::new();
    for read in reads {
        normalizer.on_input(read);
        let count = normalizer.output().len() * 2 / 3;
        output.extend(&normalizer.output()[..count]);
        normalizer.consume(count);
    }
    let is_reusable = normalizer.is_idle();
    normalizer.on_close();
    output.extend(normalizer.output());
    Outcome { response: parse(&output), is_reusable }
}

fn whole(input: &str) -> Outcome {
    play([input.as_bytes()])
}

fn complete(status: u16, headers: &[&str], body: &str) -> Option<Parsed> {
    let headers = headers.iter().map(|line| String::from(*line)).collect();
    Some(Parsed { status, headers, body: body.into(), is_complete: true })
}

const OK: &str = "HTTP/1.1 200 OK\r\n";
const LENGTH: &str = "Content-Length: 2\r\n\r\nok";
const CHUNKED: &str = "Transfer-Encoding: chunked\r\n\r\n";

#[test]
fn a_regular_response_keeps_its_connection() {
    for input in [
        format!("{OK}{LENGTH}"),
        format!("HTTP/1.1 200\r\n{LENGTH}"),
        format!("HTTP/1.0 200 OK\r\nConnection: Keep-Alive\r\n{LENGTH}"),
        format!("HTTP/1.1 103 Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 100 Go\r\n\r\n{OK}{LENGTH}"),
        format!("{OK}{CHUNKED}1;sum={}\r\no\r\n01 \r\nk\r\n0\r\nX-Sum: 1\r\n\r\n", "a".repeat(99)),
    ] {
        let expected = Outcome { response: complete(200, &[], "ok"), is_reusable: true };
        assert_eq!(whole(&input), expected, "{input:?}");
    }
}

#[test]
fn an_irregular_response_is_read_and_ends_its_connection() {
    let chunks = "2\r\nok\r\n0\r\n\r\n";
    for (input, headers) in [
        (format!("{OK}A: b;\r\n\t c\r\n{LENGTH}"), &["A: b; c"][..]),
        (format!("{OK}A : b\r\n{LENGTH}"), &["A: b"]),
        (format!("{OK}A: b\0c\r\n{LENGTH}"), &["A: b c"]),
        (format!("{OK}no colon\r\n: no name\r\ngrün: 1\r\n{LENGTH}"), &[]),
        (format!("{OK}A: {}\r\n{LENGTH}", "a".repeat(600_000)), &[]),
        (format!("{OK}Content-Length: 2\r\n{LENGTH}"), &[]),
        (format!("{OK}Content-Length: 3\r\n{LENGTH}"), &[]),
        (format!("{OK}Content-Length: -1\r\n\r\nok"), &[]),
        (format!("{OK}Content-Length: 9\r\n{CHUNKED}{chunks}"), &[]),
        (format!("{OK}Connection: Upgrade, Close\r\n{LENGTH}"), &[]),
        (format!("{OK}{LENGTH}, thanks"), &[]),
        (format!("{OK}\r\nok"), &[]),
        (format!("{OK}{CHUNKED}2\nok\n0\n\n"), &[]),
        (format!("{OK}{CHUNKED}2\r\nok\r\n0\r\n"), &[]),
        (format!("\r\n{OK}{LENGTH}"), &[]),
        (format!("{OK}{LENGTH}").replace("\r\n", "\n"), &[]),
        (format!("{OK}{LENGTH}").replace("\r\n", "\r\r\n"), &[]),
        (format!("HTTP/1.1  200 OK\r\n{LENGTH}"), &[]),
        (format!("HTTP/2.0 200 OK\r\n{LENGTH}"), &[]),
        (format!("HTTP/1.0 200 OK\r\n{LENGTH}"), &[]),
        (format!("HTTP/1.0 200 OK\r\n{CHUNKED}{chunks}"), &[]),
        (format!("HTTP/1.0 200 OK\r\n{CHUNKED}ok"), &[]),
    ] {
        let expected = Outcome { response: complete(200, headers, "ok"), is_reusable: false };
        assert_eq!(whole(&input), expected, "{input:.200}");
    }
    let announced_body = whole("HTTP/1.1 204 No Content\r\nContent-Length: 2\r\n\r\n");
    assert_eq!(announced_body, Outcome { response: complete(204, &[], ""), is_reusable: false });
}

#[test]
fn a_control_character_in_a_value_counts_as_a_space() {
    let outcome = whole(&format!("{OK}A: \x07 1\x072 \x07\r\nB: \x07\r\n{LENGTH}"));
    let response = complete(200, &["A: 1 2", "B: "], "ok");
    assert_eq!(outcome, Outcome { response, is_reusable: false });
}

#[test]
fn a_complete_head_is_passed_on_whatever_follows_it() {
    for (input, body) in [
        (format!("{OK}Content-Length: 9\r\n\r\nok"), "ok"),
        (format!("{OK}{CHUNKED}2\r\nok\r\n"), "ok"),
        (format!("{OK}{CHUNKED}2\r\nokay\r\n0\r\n\r\n"), "ok"),
        (format!("{OK}{CHUNKED}accepted"), "accepted"),
        (format!("{OK}{CHUNKED}0\r\n{}\r\n\r\n", "a".repeat(RESPONSE_HEAD_BYTES_MAX)), ""),
    ] {
        let response = whole(&input).response.expect("a status");
        let found = (response.status, &*response.body, response.is_complete);
        assert_eq!(found, (200, body.as_bytes(), false), "{input:.200}");
    }
}

#[test]
fn no_status_is_invented() {
    for input in ["", "ok", "200 OK\r\n\r\n", "HTTP/1.1 20", "HTTP/1.1 2000\r\n\r\n"] {
        assert_eq!(whole(input).response, None, "{input:?}");
    }
    assert_eq!(whole("HTTP/1.1 100 Continue\r\n\r\n").response, None);
    let mut normalizer = awaiting();
    normalizer.on_input(b"\x15\x03\x03");
    assert_eq!(normalizer.ending(), Some(Ending::Malformed("malformed HTTP response")));
}

#[test]
fn a_failure_does_not_complete_a_body() {
    let mut normalizer = awaiting();
    normalizer.on_input(b"HTTP/1.1 200 OK\r\n\r\no");
    normalizer.on_failure();
    assert_eq!(parse(normalizer.output()).map(|response| response.is_complete), Some(false));
}

#[test]
fn an_incomplete_head_is_an_error() {
    for (input, error) in [
        (String::from(OK), "before the end of the response's headers"),
        (format!("{OK}Content-Length: 0\r\n"), "before the end of the response's headers"),
        (format!("{OK}Server: sh"), "before the end of the response's headers"),
        (format!("{OK}Date: x\r\nHTTP/1.0 500 Failed: no gateway\r\n{LENGTH}"), "second status"),
        (format!("{OK}{OK}{LENGTH}"), "second status"),
        (format!("{OK}{}", "A: b\r\n".repeat(RESPONSE_HEAD_BYTES_MAX / 6 + 1)), "exceed 10 MiB"),
    ] {
        let mut normalizer = awaiting();
        normalizer.on_input(input.as_bytes());
        normalizer.on_close();
        let Some(Ending::Malformed(why)) = normalizer.ending() else { panic!("{input:.200}") };
        assert!(why.contains(error) && normalizer.output().is_empty(), "{input:.200}: {why}");
    }
}

#[test]
fn only_a_kept_connection_without_a_length_has_an_open_end() {
    for (head, expected) in [
        (format!("{OK}\r\n"), ResponseEnd::Open),
        (format!("{OK}Connection: close\r\n\r\n"), ResponseEnd::Announced),
        (format!("{OK}{CHUNKED}"), ResponseEnd::Announced),
        (String::from("HTTP/1.0 200 OK\r\n\r\n"), ResponseEnd::Announced),
    ] {
        let mut normalizer = awaiting();
        normalizer.on_input(head.as_bytes());
        assert_eq!(normalizer.response_end(), expected, "{head:?}");
    }
}

#[test]
fn decisive_headers_survive_any_number_of_others() {
    let cookies = format!("Set-Cookie: {}\r\n", "a".repeat(200)).repeat(500);
    let location = format!("Location: /{}", "a".repeat(30_000));
    let outcome = whole(&format!("{OK}{cookies}{location}\r\nRetry-After: 3\r\n{LENGTH}"));
    let headers = outcome.response.expect("a response").headers;
    assert_eq!(headers[headers.len() - 2..], [location, "Retry-After: 3".into()]);
}

#[test]
fn the_response_to_head_has_no_body() {
    let mut normalizer = Normalizer::default();
    normalizer.on_request(b"HEAD / HTTP/1.1\r\n");
    normalizer.on_input(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n");
    assert_eq!(parse(normalizer.output()), complete(200, &[], ""));
}

/// Cuts the input into reads whose lengths repeat `sizes`.
fn split<'a>(mut input: &'a [u8], sizes: &[usize]) -> Vec<&'a [u8]> {
    let mut reads = Vec::new();
    for size in sizes.iter().cycle() {
        if input.is_empty() {
            break;
        }
        let (read, rest) = input.split_at(input.len().min(*size));
        reads.push(read);
        input = rest;
    }
    reads
}

fn sizes() -> impl Strategy<Value = Vec<usize>> {
    prop::collection::vec(1..24_usize, 1..8)
}

/// Parts of responses, which are joined in any order after a status line.
fn fragment() -> impl Strategy<Value = &'static str> {
    prop::sample::select(vec![
        OK,
        "HTTP/1.0 200 OK\n",
        "HTTP/1.1 100 Continue\r\n",
        "HTTP/1.1 204",
        "Content-Length: 2\r\n",
        "Content-Length : x\n",
        "Transfer-Encoding: chunked\r\n",
        CHUNKED,
        "Connection: close\r\n",
        "Location:",
        "\r\n",
        "\r\n",
        "\n",
        "\r",
        " ",
        "\0",
        "2",
        "0",
        ";",
        "ok",
        "2\r\nok\r\n",
        "0\r\n\r\n",
    ])
}

proptest! {
    #[test]
    fn the_result_does_not_depend_on_the_reads(
        first in prop::sample::select(vec![OK, "HTTP/1.0 200 OK\r\n", ""]),
        fragments in prop::collection::vec(fragment(), 0..12),
        sizes in sizes(),
    ) {
        let input = format!("{first}{}", fragments.concat());
        let outcome = play(split(input.as_bytes(), &sizes));
        prop_assert_eq!(&outcome, &whole(&input));
        let has_empty_line = input.replace('\r', "").contains("\n\n");
        prop_assert!(has_empty_line || outcome.response.is_none());
    }

    #[test]
    fn a_body_arrives_unchanged_in_every_framing(
        chunks in prop::collection::vec(prop::collection::vec(any::<u8>(), 1..40), 0..5),
        framing in 0..3,
        line_end in prop::sample::select(vec!["\r\n", "\n"]),
        sizes in sizes(),
    ) {
        let body = chunks.concat();
        let line = |text: &str| format!("{text}{line_end}").into_bytes();
        let mut input = vec![line("HTTP/1.1 202 Accepted")];
        match framing {
            0 => {
                let length = format!("Content-Length: {}", body.len());
                input.extend([line(&length), line(""), body.clone()]);
            }
            1 => input.extend([line(""), body.clone()]),
            _ => {
                input.extend([line("Transfer-Encoding: chunked"), line("")]);
                for chunk in chunks {
                    input.extend([line(&format!("{:X}", chunk.len())), chunk, line("")]);
                }
                input.extend([line("0"), line("")]);
            }
        }
        let response = Some(Parsed { status: 202, headers: Vec::new(), body, is_complete: true });
        let is_reusable = line_end == "\r\n" && framing != 1;
        prop_assert_eq!(play(split(&input.concat(), &sizes)), Outcome { response, is_reusable });
    }
}
