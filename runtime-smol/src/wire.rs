//! Adapts a stream for hyper, without zeroing hyper's buffer, which can be large, before each read.

use std::{
    cell::RefCell,
    io::{self, IoSlice},
    pin::Pin,
    task::{Context, Poll, ready},
};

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
