//! Sends pipelined requests through the real hyper, in reads of any size.

use std::{
    cell::RefCell,
    io,
    pin::Pin,
    task::{Context, Poll},
};

use http_body_util::BodyExt as _;
use hyper::{
    Request, Response,
    body::{Body as _, Incoming},
    server::conn::http1,
    service::service_fn,
};
use proptest::{collection::vec, prelude::*, sample::select};
use smol::{
    future,
    io::{AsyncRead, AsyncWrite},
};

use super::RequestLines;
use crate::wire::Wire;

/// A client that has sent all its requests, and never closes the connection.
struct Client {
    input: io::Cursor<Vec<u8>>,
    /// The sizes of the reads, in a cycle. With 0, the data has not arrived yet.
    reads: Vec<usize>,
    output: Vec<u8>,
}

impl AsyncRead for Client {
    fn poll_read(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
        buffer: &mut [u8],
    ) -> Poll<io::Result<usize>> {
        self.reads.rotate_left(1);
        let size = self.reads[0].min(buffer.len());
        match io::Read::read(&mut self.input, &mut buffer[..size])? {
            0 => Poll::Pending,
            count => Poll::Ready(Ok(count)),
        }
    }
}

impl AsyncWrite for Client {
    fn poll_write(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Poll::Ready(io::Write::write(&mut self.output, bytes))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_close(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Framing {
    NoBody,
    Length,
    Chunked,
    /// Both headers, of which `Transfer-Encoding` wins.
    Conflicting,
}

#[derive(Clone, Debug)]
struct Sent {
    query: String,
    body: String,
    framing: Framing,
    line_break: &'static str,
    empty_lines: usize,
}

impl Sent {
    fn encode(&self) -> String {
        let Self { query, body, .. } = self;
        let chunks = body.split_inclusive('"').map(|it| format!("{:x}\r\n{it}\r\n", it.len()));
        let chunks = String::from_iter(chunks) + "0\r\n\r\n";
        let (headers, body) = match self.framing {
            Framing::NoBody => ("X-Content-Length: 9".into(), body),
            Framing::Length => (format!("content-LENGTH: {}", body.len()), body),
            Framing::Chunked => ("Transfer-Encoding: chunked".into(), &chunks),
            Framing::Conflicting => {
                ("Content-Length: 3\nTransfer-Encoding: chunked".into(), &chunks)
            }
        };
        let start = "\n".repeat(self.empty_lines);
        let head = format!("{start}POST /?{query} HTTP/1.1\nEtag: \"<>\"\n{headers}\n\n");
        head.replace('\n', self.line_break) + body
    }

    /// Returns the target and the body that the service must see.
    fn expected(&self) -> (String, Vec<u8>) {
        let escapes = [('"', "%22"), ('#', "%23"), ('<', "%3C"), ('>', "%3E"), ('ü', "%C3%BC")];
        let query = escapes.iter().fold(self.query.clone(), |it, (raw, to)| it.replace(*raw, to));
        (format!("/?{query}"), self.body.clone().into_bytes())
    }
}

fn request() -> impl Strategy<Value = Sent> {
    use Framing::*;
    // Some of both exceed hyper's first buffer.
    let text = |parts: &'static [&str]| {
        let repeats = prop_oneof![30 => Just(1), 1 => Just(600)];
        (vec(select(parts), 0..6), repeats).prop_map(|(it, repeats)| it.concat().repeat(repeats))
    };
    let query = text(&["a=", "\"", "#", "<", ">", "ü"]);
    let body = text(&["GET /?\"<>\" HTTP/1.1\r\n", "\r\n", "\n", "0\r\n\r\n", "\"", "ü"]);
    let framing = select(&[NoBody, NoBody, Length, Length, Length, Length, Chunked, Conflicting]);
    (query, body, framing, select(&["\r\n", "\n"]), 0..3_usize).prop_map(
        |(query, body, framing, line_break, empty_lines)| {
            let body = if framing == NoBody { String::new() } else { body };
            Sent { query, body, framing, line_break, empty_lines }
        },
    )
}

/// Serves a client, and returns the target and the body of each request.
fn serve(client: &mut Client) -> Vec<(String, Vec<u8>)> {
    let (lines, seen) = (RequestLines::default(), &RefCell::new(Vec::new()));
    let polls = client.input.get_ref().len() * client.reads.len();
    let service = service_fn(|request: Request<Incoming>| {
        lines.serve(request.body().size_hint().exact(), move || async move {
            assert_eq!(request.headers()["etag"], "\"<>\"");
            let target = request.uri().to_string();
            let body = request.collect().await?.to_bytes();
            seen.borrow_mut().push((target, body.into()));
            // Meanwhile, hyper reads ahead.
            future::yield_now().await;
            Ok::<_, hyper::Error>(Response::new(String::new()))
        })
    });
    let wire = Wire::new(client).with_target_escaping(lines.clone());
    let mut connection = http1::Builder::new().serve_connection(wire, service);
    let end = (0..polls).find_map(|_| future::block_on(future::poll_once(&mut connection)));
    end.transpose().expect("all requests are valid");
    seen.take()
}

proptest! {
    #[test]
    fn every_target_is_escaped_and_no_body_is_changed(
        requests in vec(request(), 1..6),
        reads in vec(prop_oneof![0..4_usize, 0..200_usize, Just(1 << 20)], 0..5),
        last_read in 1..300_usize,
    ) {
        let input = io::Cursor::new(String::from_iter(requests.iter().map(Sent::encode)).into());
        let reads = [reads, vec![last_read]].concat();
        let mut client = Client { input, reads, output: Vec::new() };
        // Only a chunked request ends the connection.
        let is_chunked = |it: &Sent| matches!(it.framing, Framing::Chunked | Framing::Conflicting);
        let last = requests.iter().position(is_chunked);
        let served = &requests[..last.map_or(requests.len(), |it| it + 1)];
        prop_assert_eq!(serve(&mut client), Vec::from_iter(served.iter().map(Sent::expected)));
        let output = String::from_utf8_lossy(&client.output);
        prop_assert_eq!(output.matches("200 OK").count(), served.len());
        prop_assert_eq!(output.contains("connection: close"), last.is_some());
    }
}
