//! The limits that this crate enforces, with the reason for each value.

use core::time::Duration;

/// Maximum bytes of a receiver's response that are kept for error messages and classification. The
/// rest is read and discarded, so that the connection can be reused.
pub const RESPONSE_BYTES_MAX: usize = 64 * 1024;

/// Maximum bytes of a receiver's response in an error message; the rest is replaced by an ellipsis.
/// Responses usually state the cause first, and the message is stored per delivery and logged.
pub const ERROR_DETAIL_BYTES_MAX: usize = 1024;

/// The largest `Retry-After` that is read from a response. Deliveries wait for a minute at most.
pub const RETRY_AFTER_MAX: Duration = Duration::from_secs(600);

/// Maximum redirects followed for one request; one more is an error.
pub const REDIRECTS_MAX: usize = 10;

/// How long the GET that follows a 303 may take. It only looks for a login page, so the request
/// counts as delivered after this time.
pub(crate) const SEE_OTHER_WAIT: Duration = Duration::from_secs(5);

/// Maximum bytes of a proxy's response to `CONNECT`, of which only the status line matters. A
/// longer one counts as a refusal.
pub const PROXY_HEAD_BYTES_MAX: usize = 16 * 1024;

/// Maximum bytes of a receiver's response that the event loop processes inline.
pub const LIGHT_RESPONSE_BYTES_MAX: usize = 16 << 10;

/// How long an attempt waits for another one that tests the login of the same mail account or
/// fetches its access token. Then it proceeds, so that a hanging connection does not block it.
#[doc(hidden)]
pub const ACCOUNT_WAIT_MAX: Duration = Duration::from_secs(5);

/// As [`ACCOUNT_WAIT_MAX`], for a request with a refresh token. It is longer, since a server may
/// revoke a refresh token that is used twice.
pub(crate) const REFRESH_WAIT_MAX: Duration = Duration::from_secs(30);

/// How long a rotated refresh token is kept without another rotation. It outlives its receiver, so
/// that a configuration can be rolled back.
pub(crate) const REFRESH_TOKEN_RETENTION: Duration = Duration::from_secs(5 * 365 * 24 * 3600);

/// Maximum bytes of one SMTP reply, including all its lines; a longer one ends the session. The
/// longest legitimate replies, lists of extensions, have a few hundred bytes.
pub const SMTP_REPLY_BYTES_MAX: usize = 32 << 10;

/// Timeout for the reply to an SMTP command: the minimum that RFC 5321 recommends. The
/// notification's own deadline usually expires first.
pub const SMTP_REPLY_WAIT: Duration = Duration::from_secs(300);

/// Timeout for a mail server to accept a message: the minimum that RFC 5321 recommends.
pub const SMTP_ACCEPT_WAIT: Duration = Duration::from_secs(600);

/// Timeout for the reply to `QUIT` after a message was accepted; the result does not depend on it.
pub const SMTP_QUIT_WAIT: Duration = Duration::from_secs(2);

/// How long an SMTP connection waits for another email before it is closed. The emails of a burst
/// follow each other within milliseconds, and mail servers limit the connections per client.
#[doc(hidden)]
pub const SMTP_IDLE_AGE: Duration = Duration::from_millis(250);

/// Maximum emails on one SMTP connection; the next one opens a new connection. Changed
/// certificates and DNS records therefore take effect in a long burst too.
pub(crate) const SMTP_MAILS_PER_CONNECTION_MAX: usize = 100;

/// Maximum recipients for which SMTP commands are pipelined. The commands and their replies then
/// fit into the socket buffers, so that client and server cannot both block in a write.
pub(crate) const SMTP_PIPELINED_RECIPIENTS_MAX: usize = 10;

/// Timeout for the first reply on a reused SMTP connection, which may have been dropped silently.
/// The email is then sent on a new connection.
pub(crate) const SMTP_REUSE_WAIT: Duration = Duration::from_secs(2);

/// Maximum bytes received during one gRPC call, whose response is empty on success; more aborts the
/// call.
pub const GRPC_RESPONSE_MAX: usize = 1 << 20;

/// Maximum header bytes of a gRPC response; more aborts the call.
pub const GRPC_HEADERS_MAX: usize = 32 << 10;

/// Read timeout of a gRPC call. The call's own deadline is shorter.
pub const GRPC_WAIT: Duration = Duration::from_secs(120);

// Released names, which new code does not use.
#[deprecated(note = "renamed")]
#[doc(hidden)]
pub use self::{
    GRPC_RESPONSE_MAX as GRPC_ANSWER_MAX, LIGHT_RESPONSE_BYTES_MAX as LIGHT_ANSWER_BYTES_MAX,
    RESPONSE_BYTES_MAX as ANSWER_BYTES_MAX, SMTP_QUIT_WAIT as SMTP_FAREWELL_WAIT,
};
