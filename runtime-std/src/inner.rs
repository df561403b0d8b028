//! The in-process connections from the front end to tiny_http.
//!
//! They are Unix sockets in a private directory that is removed before the first client arrives, so
//! nobody else can connect and tiny_http never accepts again. Neither side closes them: the front
//! end rejects everything that could make tiny_http do so, such as a malformed head.

use std::{
    env, fs,
    io::{self, Read, Write as _},
    os::unix::{
        fs::DirBuilderExt as _,
        net::{UnixListener, UnixStream},
    },
    path::{Path, PathBuf},
    sync::{
        Arc, Condvar, Mutex, PoisonError,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use campana_host::{
    clock,
    listen::{HEADER_BYTES_MAX, LARGE_BODY_BYTES},
};
use campana_web::api::frame::{Frame, TICKET};
use tiny_http::{Response, Server};

use crate::{line::ClientStream, streaming::StreamingResponse};

/// Maximum total bytes that the threaded runtime allocates for large bodies. Further large
/// requests get status 503, and further responses are streamed.
const BODIES_BYTES_MAX: usize = 64 << 20;

/// The number of requests served concurrently; further ones wait. This is enough to keep the cores
/// of a small host busy while some requests wait for the node.
pub(crate) const INNER_MAX: usize = 8;

/// How long a request waits for an inner connection.
const POOL_WAIT: Duration = Duration::from_secs(30);

/// How long a streamed response may occupy an inner connection.
const STREAM_WAIT: Duration = Duration::from_secs(60);

/// The pool of idle inner connections.
pub(crate) struct Inner {
    free: Mutex<Vec<UnixStream>>,
    back: Condvar,
}

impl Inner {
    /// Starts a tiny_http server and connects to it, through a directory below one of `places`.
    pub(crate) fn start(places: &[&Path]) -> io::Result<(Self, Server)> {
        let directory = private_directory(places)?;
        let path = directory.join("s");
        let made = connect(&path);
        // Best effort: a leftover empty directory with mode 0700 is harmless.
        fs::remove_file(&path).ok();
        fs::remove_dir(&directory).ok();
        let (free, server) = made?;
        Ok((Self { free: Mutex::new(free), back: Condvar::new() }, server))
    }

    /// Returns how many connections are free.
    #[cfg(test)]
    pub(crate) fn free_len(&self) -> usize {
        self.free.lock().unwrap_or_else(PoisonError::into_inner).len()
    }

    /// Takes an idle connection. Returns `None` if none becomes available in time.
    pub(crate) fn take(&self) -> Option<InnerConnection<'_>> {
        let free = self.free.lock().unwrap_or_else(PoisonError::into_inner);
        let waited = self.back.wait_timeout_while(free, POOL_WAIT, |free| free.is_empty());
        let stream = waited.unwrap_or_else(PoisonError::into_inner).0.pop()?;
        Some(InnerConnection { inner: self, stream: Some(stream) })
    }
}

fn private_directory(places: &[&Path]) -> io::Result<PathBuf> {
    let temporary = env::temp_dir();
    let mut last = io::Error::other("no writable location for a temporary directory");
    // An unpredictable name keeps other users from creating the directory first.
    let [a, b, c, d, ..] = clock::seed()?;
    let name = format!(".campana-{a:02x}{b:02x}{c:02x}{d:02x}");
    for place in places.iter().copied().chain([&*temporary]) {
        let directory = place.join(&name);
        match fs::DirBuilder::new().mode(0o700).create(&directory) {
            // Longer paths do not fit into a socket's address.
            Ok(()) if directory.as_os_str().len() < 100 => return Ok(directory),
            Ok(()) => drop(fs::remove_dir(&directory)),
            Err(e) => last = e,
        }
    }
    Err(last)
}

/// Starts the server and opens the connections one at a time. tiny_http may queue simultaneous
/// connections behind one thread, which then serves only the first of them.
fn connect(path: &Path) -> io::Result<(Vec<UnixStream>, Server)> {
    let listener = UnixListener::bind(path)?;
    let server = Server::from_listener(listener, None).map_err(io::Error::other)?;
    let free: io::Result<_> = (0..INNER_MAX)
        .map(|_| {
            let mut stream = UnixStream::connect(path)?;
            probe(&mut stream, &server)?;
            Ok(stream)
        })
        .collect();
    Ok((free?, server))
}

/// Sends a request over a connection, to make sure that tiny_http has accepted it before clients
/// can exhaust the file descriptors.
fn probe(stream: &mut UnixStream, server: &Server) -> io::Result<()> {
    stream.write_all(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n")?;
    let late =
        || io::Error::other("the HTTP server did not start; check the open file limit (ulimit -n)");
    let request = server.recv_timeout(Duration::from_secs(5))?.ok_or_else(late)?;
    request.respond(Response::empty(204))?;
    read_head(stream)?;
    Ok(())
}

/// An inner connection in use. It returns to the pool once its response has been read completely.
pub(crate) struct InnerConnection<'a> {
    inner: &'a Inner,
    stream: Option<UnixStream>,
}

impl InnerConnection<'_> {
    /// Forwards a request without a body from the client connection `id`.
    pub(crate) fn send(&mut self, frame: &Frame, id: u64) -> io::Result<()> {
        let mut head = frame.head.clone();
        head.extend_from_slice(format!("{TICKET}: {id}\r\n\r\n").as_bytes());
        self.stream.as_mut().expect("held until the response was read").write_all(&head)
    }

    /// Relays the response to the client. A response that fits into the budget is buffered and the
    /// connection released first, so that a slow reader blocks nobody. `streaming` is called once
    /// the response has arrived. Its result, the rest of a streamed response, is returned for the
    /// caller to send.
    pub(crate) fn relay(
        mut self,
        client: &mut ClientStream<'_>,
        frame: &mut Frame,
        mut held: Share,
        streaming: impl FnOnce() -> Option<StreamingResponse>,
    ) -> io::Result<Option<StreamingResponse>> {
        let mut stream = self.stream.take().expect("held until the response was read");
        let (head, mut part) = read_head(&mut stream)?;
        let streaming = streaming().filter(|_| !frame.is_head);
        frame.close |= streaming.is_some() && frame.is_old;
        let (mut out, length) = rewrite(&head, frame, streaming.is_some());
        let rest = length.saturating_sub(part.len());
        out.append(&mut part);
        client.set_due(Instant::now() + STREAM_WAIT);
        if held.grow(rest) {
            out.reserve_exact(rest);
            (&mut stream).take(rest as u64).read_to_end(&mut out)?;
            self.give_back(stream);
            client.write_all(&out)?;
            return client.flush().map(|()| streaming);
        }
        let mut result = client.write_all(&out);
        let mut source = stream.take(rest as u64);
        if result.is_ok() {
            result = io::copy(&mut source, client).and_then(|_| client.flush());
        }
        // Discard the unsent rest, so that it does not reach the next client.
        io::copy(&mut source, &mut io::sink())?;
        self.give_back(source.into_inner());
        result.map(|()| streaming)
    }

    /// Relays the response that `respond` generates, like [`relay`](Self::relay). The connection
    /// carries no data here: holding it only enforces the limit on concurrent requests.
    pub(crate) fn hold(
        mut self,
        client: &mut ClientStream<'_>,
        frame: &mut Frame,
        respond: impl FnOnce(&Frame) -> (Vec<u8>, Option<StreamingResponse>),
    ) -> io::Result<Option<StreamingResponse>> {
        let response = respond(frame);
        let stream = self.stream.take().expect("held until the response was generated");
        self.give_back(stream);
        send_response(client, frame, response)
    }

    fn give_back(&self, stream: UnixStream) {
        self.inner.free.lock().unwrap_or_else(PoisonError::into_inner).push(stream);
        self.inner.back.notify_one();
    }
}

/// Sends a response that tiny_http has serialized, and returns its streamed rest.
pub(crate) fn send_response(
    client: &mut ClientStream<'_>,
    frame: &mut Frame,
    (response, streaming): (Vec<u8>, Option<StreamingResponse>),
) -> io::Result<Option<StreamingResponse>> {
    let streaming = streaming.filter(|_| !frame.is_head);
    frame.close |= streaming.is_some() && frame.is_old;
    let end = response.windows(4).position(|w| w == b"\r\n\r\n");
    let end = end.ok_or(io::ErrorKind::UnexpectedEof)?;
    let (mut out, _) = rewrite(&response[..end + 2], frame, streaming.is_some());
    out.extend_from_slice(&response[end + 4..]);
    client.set_due(Instant::now() + STREAM_WAIT);
    client.write_all(&out)?;
    client.flush().map(|()| streaming)
}

/// Reads a response head. Also returns the body bytes that were read with it.
fn read_head(stream: &mut UnixStream) -> io::Result<(Vec<u8>, Vec<u8>)> {
    let mut bytes = vec![0; 4096];
    let mut used = 0;
    loop {
        let n = stream.read(&mut bytes[used..])?;
        let from = used.saturating_sub(3);
        used += n;
        if let Some(at) = bytes[from..used].windows(4).position(|w| w == b"\r\n\r\n") {
            let part = bytes[from + at + 4..used].to_vec();
            bytes.truncate(from + at + 2);
            return Ok((bytes, part));
        }
        if n == 0 || used > HEADER_BYTES_MAX {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        bytes.resize(used + 4096, 0);
    }
}

/// Rewrites tiny_http's response head for the client, and returns it with the body length. For a
/// streamed response that body is the first chunk, and its chunk-size line is appended.
fn rewrite(head: &[u8], frame: &Frame, has_more: bool) -> (Vec<u8>, usize) {
    let mut out = Vec::with_capacity(head.len() + 64);
    let mut length = 0;
    let mut lines = head.split_inclusive(|&b| b == b'\n');
    let status = lines.next().unwrap_or_default();
    out.extend_from_slice(status);
    let is_empty = [b" 204 ", b" 304 "].iter().any(|code| status.get(8..13) == Some(&code[..]));
    for line in lines {
        let lower = line.to_ascii_lowercase();
        if let Some(value) = lower.strip_prefix(b"content-length:") {
            length = str::from_utf8(value).ok().and_then(|v| v.trim().parse().ok()).unwrap_or(0);
            if is_empty || has_more {
                continue;
            }
        }
        if !lower.starts_with(b"server:") {
            out.extend_from_slice(line);
        }
    }
    let is_chunked = has_more && !frame.is_old;
    out.extend_from_slice(if is_chunked { b"Transfer-Encoding: chunked\r\n" } else { b"" });
    out.extend_from_slice(match (frame.close, frame.is_old) {
        (true, _) => b"Connection: close\r\n\r\n",
        (false, true) => b"Connection: keep-alive\r\n\r\n",
        (false, false) => b"\r\n",
    });
    if is_chunked {
        out.extend_from_slice(format!("{length:x}\r\n").as_bytes());
    }
    (out, if is_empty || frame.is_head { 0 } else { length })
}

/// The total bytes of request and response bodies buffered in the front end.
#[derive(Debug, Default)]
pub(crate) struct Budget(AtomicUsize);

/// One request's part of the budget.
#[derive(Debug)]
pub(crate) struct Share {
    budget: Arc<Budget>,
    bytes: usize,
}

impl Share {
    /// Creates an empty share.
    pub(crate) fn new(budget: Arc<Budget>) -> Self {
        Self { budget, bytes: 0 }
    }

    /// Reserves more bytes. Returns `false` if the budget has too few left.
    pub(crate) fn grow(&mut self, bytes: usize) -> bool {
        let more = charge(self.bytes + bytes) - charge(self.bytes);
        let fits = |used: usize| Some(used + more).filter(|sum| *sum <= BODIES_BYTES_MAX);
        let has = self.budget.0.try_update(Relaxed, Relaxed, fits).is_ok();
        self.bytes += if has { bytes } else { 0 };
        has
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.budget.0.fetch_sub(charge(self.bytes), Relaxed);
    }
}

/// Returns how much of a body counts towards the budget. Its start is free, so that large requests
/// never keep an ordinary post out. The connection limit bounds that memory.
const fn charge(bytes: usize) -> usize {
    bytes.saturating_sub(LARGE_BODY_BYTES)
}
