//! The errors that end a stream.

use alloc::string::String;

use campana_base::protobuf::ProtobufError;

use crate::{memberlist::StreamError, payload::FrameError};

/// Why an exchange on a stream failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum ExchangeError {
    /// The runtime's error for the connection.
    #[error("{0}")]
    Transport(String),
    /// The error that the peer responded with.
    #[error("{0}")]
    Remote(String),
    #[error("timeout")]
    Timeout,
    #[error("connection closed before the exchange completed")]
    Closed,
    #[error("buffer limit for incomplete streams exceeded")]
    BufferLimit,
    #[error("too many concurrent state exchanges")]
    ConcurrencyLimit,
    #[error("ping addressed to another member name")]
    MisdirectedPing,
    #[error("unexpected message")]
    UnexpectedMessage,
    #[error("a member uses an incompatible gossip protocol version")]
    IncompatibleVersion,
    #[error(transparent)]
    Frame(#[from] FrameError),
    #[error(transparent)]
    Message(#[from] StreamError),
    #[error(transparent)]
    State(#[from] ProtobufError),
}
