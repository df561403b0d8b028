//! Socket adapters that minimize system calls and buffer clearing.
//!
//! hyper polls a socket several times per request. A [`Socket`] remembers that it was drained, and
//! reads again only after the reactor reports it as readable. A [`Wire`] copies data to hyper
//! without zeroing hyper's buffer, which can be large, before each read.

use std::{
    cell::RefCell,
    io::{self, IoSlice},
    net::TcpStream,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    task::{Context, Poll, ready},
};

use async_io::Async;
use hyper::{
    body::Bytes,
    rt::{Read, ReadBufCursor, Write},
};
use smol::io::{AsyncRead, AsyncWrite};

use crate::target::RequestLines;

/// The size of the per-thread read buffer: as much as one read of a large post returns.
const BUFFER_BYTES: usize = 64 << 10;

thread_local! {
    static BUFFER: RefCell<Vec<u8>> = RefCell::new(vec![0; BUFFER_BYTES]);
}

/// Reads once into the thread's buffer, and passes the bytes to `take`; none at the end of the
/// stream.
pub(crate) fn read_with(
    stream: &mut (impl AsyncRead + Unpin),
    cx: &mut Context<'_>,
    take: impl FnOnce(&[u8]),
) -> Poll<io::Result<()>> {
    BUFFER.with_borrow_mut(|buffer| {
        Pin::new(stream).poll_read(cx, buffer).map_ok(|count| take(&buffer[..count]))
    })
}

/// A TCP socket that remembers whether it was drained.
#[derive(Debug)]
pub(crate) struct Socket {
    stream: Async<TcpStream>,
    /// Whether the last read drained the socket.
    is_empty: bool,
    force_read: ForceRead,
}

/// A handle that forces a socket's next read to make the system call, even if it was drained.
#[derive(Clone, Debug, Default)]
pub(crate) struct ForceRead(Arc<AtomicBool>);

impl ForceRead {
    /// Forces the next read.
    pub(crate) fn arm(&self) {
        self.0.store(true, Relaxed);
    }
}

impl Socket {
    /// Wraps a socket.
    pub(crate) fn new(stream: Async<TcpStream>) -> Self {
        Self { stream, is_empty: false, force_read: ForceRead::default() }
    }

    /// Returns the handle that forces a read.
    pub(crate) fn force_read(&self) -> ForceRead {
        self.force_read.clone()
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut [u8],
    ) -> Poll<io::Result<usize>> {
        if self.force_read.0.load(Relaxed) {
            self.force_read.0.store(false, Relaxed);
            self.is_empty = false;
        }
        loop {
            if self.is_empty {
                ready!(self.stream.poll_readable(cx))?;
            }
            match io::Read::read(&mut self.stream.get_ref(), buf) {
                // Retry when the socket becomes readable.
                Err(e) if e.kind() == io::ErrorKind::WouldBlock => self.is_empty = true,
                Ok(n) => {
                    // EOF must be returned again, and after a full buffer more data may be waiting.
                    self.is_empty = 0 < n && n < buf.len();
                    return Poll::Ready(Ok(n));
                }
                Err(e) => {
                    self.is_empty = false;
                    return Poll::Ready(Err(e));
                }
            }
        }
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bufs)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_close(cx)
    }
}

/// A stream for hyper.
#[derive(Debug)]
pub(crate) struct Wire<S> {
    stream: S,
    /// Whether vectored writes are efficient. If not, hyper copies its output into one buffer.
    is_vectored: bool,
    /// Tracks request boundaries on a server connection.
    lines: Option<RequestLines>,
    /// Input that was read, and not yet passed to hyper.
    rest: Bytes,
}

impl<S> Wire<S> {
    /// Wraps a stream with efficient vectored writes, so that large bodies are not copied.
    pub(crate) fn vectored(stream: S) -> Self {
        Self { stream, is_vectored: true, lines: None, rest: Bytes::new() }
    }

    /// Wraps any stream.
    pub(crate) fn new(stream: S) -> Self {
        Self { stream, is_vectored: false, lines: None, rest: Bytes::new() }
    }

    /// Enables the escaping of request targets.
    pub(crate) fn with_target_escaping(self, lines: RequestLines) -> Self {
        Self { lines: Some(lines), ..self }
    }
}

impl<S: AsyncRead + Unpin> Read for Wire<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        mut to: ReadBufCursor<'_>,
    ) -> Poll<io::Result<()>> {
        if let Some(lines) = self.lines.as_ref().filter(|_| !self.rest.is_empty()) {
            let used = lines.pass(&self.rest, &mut to);
            self.rest = if used < self.rest.len() { self.rest.slice(used..) } else { Bytes::new() };
            return Poll::Ready(Ok(()));
        }
        BUFFER.with_borrow_mut(|buffer| {
            let room = to.remaining().min(buffer.len());
            let n = ready!(Pin::new(&mut self.stream).poll_read(cx, &mut buffer[..room]))?;
            match &self.lines {
                None => to.put_slice(&buffer[..n]),
                Some(lines) => {
                    let used = lines.pass(&buffer[..n], &mut to);
                    self.rest = Bytes::copy_from_slice(&buffer[used..n]);
                }
            }
            Poll::Ready(Ok(()))
        })
    }
}

impl<S: AsyncWrite + Unpin> Write for Wire<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.is_vectored
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_close(cx)
    }
}

#[cfg(test)]
mod tests {
    use std::{future::poll_fn, io::Write as _, net::TcpListener};

    use smol::io::AsyncReadExt as _;

    use super::*;

    #[test]
    fn data_and_eof_are_read_after_a_short_read() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let mut other = TcpStream::connect(listener.local_addr().expect("bound")).expect("open");
        let (stream, _) = listener.accept().expect("it connected");
        let mut socket = Socket::new(Async::new(stream).expect("a socket"));
        let mut buffer = [0; 16];
        smol::block_on(async {
            for word in ["one", "two"] {
                other.write_all(word.as_bytes()).expect("written");
                let n = socket.read(&mut buffer).await.expect("read");
                assert_eq!(&buffer[..n], word.as_bytes());
                assert!(socket.is_empty);
            }
            drop(other);
            assert_eq!(socket.read(&mut buffer).await.expect("read"), 0);
            assert_eq!(socket.read(&mut buffer).await.expect("read"), 0);
        });
    }

    #[test]
    fn a_forced_read_detects_a_closed_connection() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let other = TcpStream::connect(listener.local_addr().expect("bound")).expect("open");
        let (stream, _) = listener.accept().expect("it connected");
        let mut socket = Socket::new(Async::new(stream).expect("a socket"));
        socket.is_empty = true;
        drop(other);
        socket.force_read().arm();
        let mut buffer = [0; 16];
        let read = smol::block_on(poll_fn(|cx| {
            Poll::Ready(Pin::new(&mut socket).poll_read(cx, &mut buffer).map(Result::ok))
        }));
        assert_eq!(read, Poll::Ready(Some(0)));
    }
}
