//! Runs stream protocols such as SMTP, each on a dedicated connection: connects to the server and
//! performs the I/O that the [`StreamProtocol`] requests.

use std::{
    future::Future,
    time::{Duration, Instant},
};

use async_io::Timer;
use campana_core::client::{
    HttpResponse, SendError,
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

/// Runs stream protocols, each on a dedicated connection.
pub(crate) struct Mailer {
    dialer: &'static Dialer,
}

impl Mailer {
    /// Makes a mailer.
    pub(crate) fn new(dialer: &'static Dialer) -> Self {
        Self { dialer }
    }

    /// Runs a session until it completes or the deadline `at` passes (`None`: no deadline).
    pub(crate) async fn deliver(
        &'static self,
        mut session: Box<dyn StreamProtocol>,
        at: Option<Instant>,
    ) -> Result<HttpResponse, SendError> {
        let over = async {
            match at {
                Some(at) => Timer::at(at).await,
                None => future::pending().await,
            };
            send_error::deadline_exceeded()
        };
        let broken = future::or(self.run_session(&mut *session), async { Err(over.await) }).await;
        if let Err(broken) = broken {
            let (host, port) = session.place();
            session.broken(&send_error::at(host, port, broken));
        }
        session.result()
    }

    /// Performs the session's I/O until it is done or an operation fails.
    async fn run_session(&'static self, session: &mut dyn StreamProtocol) -> Result<(), SendError> {
        let (host, port) = session.place();
        let mut stream: Box<dyn Stream> = Box::new(self.dialer.connect(host, port).await?);
        let mut buffer = [0; READ_BYTES];
        loop {
            match session.next() {
                IoRequest::Done(_) => return Ok(()),
                IoRequest::Pack(bytes) => session.feed(&compress::gzip(&bytes)),
                IoRequest::Read(within) => {
                    let read = stream.read(&mut buffer);
                    let count =
                        with_timeout(read, within).await.map_err(|e| connection(io_message(&e)))?;
                    session.feed(&buffer[..count]);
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
        &'static self,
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

async fn with_timeout<T>(
    work: impl Future<Output = io::Result<T>>,
    within: Duration,
) -> io::Result<T> {
    future::or(work, async {
        Timer::after(within).await;
        Err(io::Error::new(io::ErrorKind::TimedOut, "i/o timeout"))
    })
    .await
}
