//! Runs stream protocols such as SMTP: connects to the server and performs the I/O that the
//! [`StreamProtocol`] requests.

use std::time::Instant;

use async_io::Timer;
use campana_client::{
    SendError,
    http::TlsConfig,
    stream_protocol::{IoRequest, StreamProtocol},
};
use campana_host::{
    compress,
    send_error::{self, connection, io_message},
};
use smol::{
    future,
    io::{self, AsyncReadExt as _, AsyncWriteExt as _},
};

use crate::dialer::{self, Dialer, Stream};

/// The read buffer size; most server replies are shorter.
const READ_BYTES: usize = 2048;

/// Runs stream protocols, each with a connection to itself.
pub(crate) struct Driver {
    dialer: &'static Dialer,
}

impl Driver {
    /// Makes a driver.
    pub(crate) fn new(dialer: &'static Dialer) -> Self {
        Self { dialer }
    }

    /// Runs a session until it has its result or the deadline `at` passes (`None`: no deadline).
    pub(crate) async fn run(&self, session: &mut dyn StreamProtocol, at: Option<Instant>) {
        let over = async {
            at.map_or_else(Timer::never, Timer::at).await;
            Err(send_error::deadline_exceeded())
        };
        if let Err(broken) = future::or(self.perform_io(session), over).await {
            let (host, port) = session.place();
            session.broken(&send_error::at(host, port, broken));
        }
    }

    /// Performs the session's I/O until it is done or an operation fails.
    async fn perform_io(&self, session: &mut dyn StreamProtocol) -> Result<(), SendError> {
        let (host, port) = session.place();
        let socket = self.dialer.connect(host, port).await?;
        let mut stream: Box<dyn Stream> = Box::new(socket);
        let mut buffer = [0; READ_BYTES];
        let mut timeout = ReadTimeout { timer: Timer::never(), fires_at: None };
        loop {
            match session.next() {
                IoRequest::Done(_) => return Ok(()),
                IoRequest::Pack(bytes) => session.feed(&compress::gzip(&bytes)),
                IoRequest::Read(within) => {
                    let late = timeout.expire(Instant::now() + within);
                    let read = future::or(stream.read(&mut buffer), late).await;
                    session.feed(&buffer[..read.map_err(|e| connection(io_message(&e)))?]);
                }
                IoRequest::StartTls => {
                    let secured = self.secure(session.tls(), session.protocol(), stream);
                    stream = Box::new(secured.await?);
                }
                IoRequest::Write(bytes) => {
                    let write = async {
                        stream.write_all(&bytes).await?;
                        stream.flush().await
                    };
                    write.await.map_err(|e| connection(io_message(&e)))?;
                }
            }
        }
    }

    async fn secure(
        &self,
        wanted: TlsConfig,
        protocol: Option<&'static [u8]>,
        stream: Box<dyn Stream>,
    ) -> Result<impl Stream + use<>, SendError> {
        let name = wanted.server_name.clone().unwrap_or_default();
        let config = self.dialer.tls_config(wanted, protocol.into_iter().collect()).await;
        let config = config.map_err(|e| connection(format!("tls: {e}")))?;
        dialer::encrypt(stream, config, &name).await.map_err(connection)
    }
}

/// The timeouts of a session's reads. Setting a timer wakes the reactor, so they share one that is
/// set again only if it would fire too late, or has fired too early.
struct ReadTimeout {
    timer: Timer,
    fires_at: Option<Instant>,
}

impl ReadTimeout {
    /// Fails at the time `due`.
    async fn expire(&mut self, due: Instant) -> io::Result<usize> {
        while Instant::now() < due {
            if self.fires_at.is_none_or(|at| at > due) {
                self.timer = Timer::at(due);
                self.fires_at = Some(due);
            }
            (&mut self.timer).await;
            self.fires_at = None;
        }
        Err(io::Error::new(io::ErrorKind::TimedOut, "i/o timeout"))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn each_read_has_its_own_timeout() {
        let mut timeout = ReadTimeout { timer: Timer::never(), fires_at: None };
        let after = |millis| Instant::now() + Duration::from_millis(millis);
        for earlier_read in [10, 60_000] {
            future::block_on(future::poll_once(timeout.expire(after(earlier_read))));
            let due = after(50);
            future::block_on(timeout.expire(due)).expect_err("it only fails");
            assert!((due..due + Duration::from_secs(30)).contains(&Instant::now()));
        }
    }
}
