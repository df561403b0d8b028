//! A TCP transport for ureq with few system calls.
//!
//! ureq's own transport writes a request's head and body separately, resets its timeouts for each,
//! and needs three calls to check whether a pooled connection is open. This one buffers output
//! until a response is awaited, keeps timeouts unless they are too long, and checks with one call.

use std::{
    io::{self, Read as _, Write as _},
    net::TcpStream,
    time::{Duration, Instant},
};

use rustix::net::{RecvFlags, recv};
use ureq::{
    Error,
    config::Config,
    unversioned::transport::{Buffers, LazyBuffers, NextTimeout, Transport},
};

use super::leases::Lease;
use crate::dial::is_closed_by_peer;

/// Buffered output is flushed early when it reaches this many bytes.
const PENDING_BYTES_MAX: usize = 16 << 10;

/// A connected socket.
#[derive(Debug)]
pub(super) struct Socket {
    stream: TcpStream,
    lease: Lease,
    buffers: LazyBuffers,
    pending: Vec<u8>,
    /// The read and write timeouts that are set on the socket.
    read: Option<Duration>,
    write: Option<Duration>,
}

impl Socket {
    /// Wraps a connected, blocking socket.
    pub(super) fn new(stream: TcpStream, lease: Lease, config: &Config) -> Self {
        let buffers = LazyBuffers::new(config.input_buffer_size(), config.output_buffer_size());
        Self { stream, lease, buffers, pending: Vec::new(), read: None, write: None }
    }

    /// Writes the buffered output.
    fn flush(&mut self, timeout: NextTimeout) -> Result<(), Error> {
        let wanted = to_duration(timeout);
        let began = Instant::now();
        let mut done = 0;
        while done < self.pending.len() {
            let remaining = remaining(wanted, began).ok_or(Error::Timeout(timeout.reason))?;
            ensure_timeout(&mut self.write, remaining, |timeout| {
                self.stream.set_write_timeout(timeout)
            })?;
            match self.stream.write(&self.pending[done..]) {
                Ok(0) => return Err(io::Error::from(io::ErrorKind::WriteZero).into()),
                Ok(n) => done += n,
                Err(e) if is_retryable(&e) => {}
                // The receiver may have responded before it closed. Reading finds that out.
                Err(e) if is_closed_by_peer(&e) => break,
                Err(e) => return Err(e.into()),
            }
        }
        self.pending.clear();
        Ok(())
    }
}

/// Converts a timeout to a duration; `None` means unlimited.
pub(super) fn to_duration(timeout: NextTimeout) -> Option<Duration> {
    timeout.not_zero().map(|duration| *duration)
}

/// Returns the remainder of a timeout; the outer `None` means that it has expired.
fn remaining(wanted: Option<Duration>, began: Instant) -> Option<Option<Duration>> {
    let Some(wanted) = wanted else { return Some(None) };
    wanted.checked_sub(began.elapsed()).filter(|remaining| !remaining.is_zero()).map(Some)
}

/// Sets a socket timeout for `wanted`, unless the current one is suitable.
fn ensure_timeout(
    known: &mut Option<Duration>,
    wanted: Option<Duration>,
    set: impl FnOnce(Option<Duration>) -> io::Result<()>,
) -> io::Result<()> {
    if !is_suitable(*known, wanted) {
        let timeout = shorter(wanted);
        set(timeout)?;
        *known = timeout;
    }
    Ok(())
}

/// Returns whether the current socket timeout suits `wanted`. It must not be longer. It may be
/// somewhat shorter, since the caller checks the clock and retries.
fn is_suitable(set: Option<Duration>, wanted: Option<Duration>) -> bool {
    match (set, wanted) {
        (None, None) => true,
        (Some(set), Some(wanted)) => set <= wanted && wanted / 2 <= set,
        _ => false,
    }
}

/// Returns a reduced timeout that also suits later, somewhat shorter waits.
fn shorter(wanted: Option<Duration>) -> Option<Duration> {
    wanted.map(|wanted| (wanted / 4 * 3).max(Duration::from_millis(1)))
}

/// Returns whether a call was interrupted or timed out, and can be retried.
fn is_retryable(e: &io::Error) -> bool {
    use io::ErrorKind::{Interrupted, WouldBlock};
    matches!(e.kind(), Interrupted | WouldBlock)
}

impl Transport for Socket {
    fn buffers(&mut self) -> &mut dyn Buffers {
        &mut self.buffers
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), Error> {
        self.pending.extend_from_slice(&self.buffers.output()[..amount]);
        if self.pending.len() < PENDING_BYTES_MAX { Ok(()) } else { self.flush(timeout) }
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, Error> {
        self.flush(timeout)?;
        let wanted = to_duration(timeout);
        let began = Instant::now();
        loop {
            let remaining = remaining(wanted, began).ok_or(Error::Timeout(timeout.reason))?;
            ensure_timeout(&mut self.read, remaining, |timeout| {
                self.stream.set_read_timeout(timeout)
            })?;
            match self.stream.read(self.buffers.input_append_buf()) {
                Ok(amount) => {
                    self.buffers.input_appended(amount);
                    return Ok(amount > 0);
                }
                Err(e) if is_retryable(&e) => {}
                Err(e) => return Err(e.into()),
            }
        }
    }

    fn is_open(&mut self) -> bool {
        // An idle connection must have neither data nor EOF pending.
        let peeked = recv(&self.stream, &mut [0; 1], RecvFlags::PEEK | RecvFlags::DONTWAIT);
        matches!(peeked, Err(rustix::io::Errno::AGAIN)) && !self.lease.is_revoked()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn socket_timeouts_are_reused_unless_too_long_or_too_short() {
        let seconds = |n| Some(Duration::from_secs(n));
        assert!(
            is_suitable(None, None)
                && is_suitable(seconds(8), seconds(10))
                && is_suitable(seconds(5), seconds(10))
        );
        assert!(!is_suitable(None, seconds(1)) && !is_suitable(seconds(1), None));
        assert!(!is_suitable(seconds(10), seconds(8)) && !is_suitable(seconds(2), seconds(10)));
        assert!(
            is_suitable(shorter(seconds(10)), seconds(10))
                && is_suitable(shorter(seconds(10)), seconds(9))
        );
        assert!(!is_suitable(Some(Duration::MAX), seconds(10)));
    }
}
