//! The interface of protocol state machines that a runtime drives on a dedicated connection: SMTP
//! submissions and gRPC calls.

use alloc::vec::Vec;
use core::{fmt, time::Duration};

use crate::{HttpResponse, SendError, http::TlsConfig};

/// The next I/O operation that a [`StreamProtocol`] needs.
pub enum IoRequest {
    /// Finished. Close the connection.
    Done(Result<HttpResponse, SendError>),
    /// Compress these bytes with gzip, and [`feed`](StreamProtocol::feed) the result.
    Pack(Vec<u8>),
    /// Read at least one byte within this timeout, and [`feed`](StreamProtocol::feed) the data.
    Read(Duration),
    /// Perform a TLS handshake with the settings from [`StreamProtocol::tls`].
    StartTls,
    /// Write all of these bytes.
    Write(Vec<u8>),
}

impl fmt::Debug for IoRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Done(result) => f.debug_tuple("Done").field(result).finish(),
            Self::Pack(bytes) => f.debug_tuple("Pack").field(&bytes.len()).finish(),
            Self::Read(within) => f.debug_tuple("Read").field(within).finish(),
            Self::StartTls => f.write_str("StartTls"),
            Self::Write(bytes) => f.debug_tuple("Write").field(&bytes.len()).finish(),
        }
    }
}

/// A client protocol state machine. The runtime connects to [`place`](Self::place), and then
/// performs each operation that [`next`](Self::next) returns, until [`IoRequest::Done`]. It reports
/// I/O errors with [`broken`](Self::broken).
pub trait StreamProtocol: Send {
    /// Returns the server's name or address, and its port.
    fn place(&self) -> (&str, u16);

    /// Returns the TLS settings. The server name is always set.
    fn tls(&self) -> TlsConfig;

    /// Returns the ALPN protocol that the server must support, if any.
    fn protocol(&self) -> Option<&'static [u8]>;

    /// Returns the next operation, once the previous one has completed. The first call signals that
    /// the connection is established.
    fn next(&mut self) -> IoRequest;

    /// Handles bytes from the server. An empty slice means that the server closed the connection.
    fn feed(&mut self, bytes: &[u8]);

    /// Reports that the last operation failed. The error message must not contain a credential.
    fn broken(&mut self, error: &SendError);

    /// Returns the result, once the protocol has finished or failed.
    ///
    /// # Errors
    /// The reason why it failed, or why its outcome is unknown.
    fn result(&self) -> Result<HttpResponse, SendError>;
}
