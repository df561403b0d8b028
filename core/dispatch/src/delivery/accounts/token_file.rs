//! The format of `campana.tokens`: a JSON object with a format number and the refresh tokens.

use alloc::{string::String, vec::Vec};
use core::fmt;

use campana_base::time::Timestamp;
use campana_client::{Secret, secret_cache::Entry};
use serde::{Deserialize, Serialize};

/// The format that this version reads and writes. Each format has a sample in `testdata/tokens`.
const FORMAT: u64 = 1;

/// Why the file cannot be used. The message never quotes the file's content.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TokenFileError {
    /// The file is not valid JSON, or lacks a field.
    Damaged {
        /// The line at which parsing failed, from 1.
        line: usize,
        /// The column at which parsing failed, in bytes.
        column: usize,
    },
    /// Another version wrote the file, in the format with this number.
    UnknownFormat(u64),
}

/// The part of the file that all formats share.
#[derive(Deserialize)]
struct Header {
    format: u64,
}

#[derive(Serialize, Deserialize)]
struct File {
    format: u64,
    tokens: Vec<Token>,
}

#[derive(Serialize, Deserialize)]
struct Token {
    /// The name of the account's entry, which contains a hash of the account.
    name: String,
    token: String,
    expires_at_unix_nanos: i64,
}

/// Encodes tokens with the names of their entries.
pub(super) fn encode<'a>(entries: impl Iterator<Item = (&'a String, &'a Entry)>) -> Vec<u8> {
    let tokens = entries.map(|(name, (token, until))| Token {
        name: name.clone(),
        token: token.expose().into(),
        expires_at_unix_nanos: until.as_nanos(),
    });
    let file = File { format: FORMAT, tokens: tokens.collect() };
    serde_json::to_vec(&file).expect("strings and integers are valid JSON")
}

/// Decodes the tokens with the names of their entries.
pub(super) fn decode(
    bytes: &[u8],
) -> Result<impl Iterator<Item = (String, Entry)>, TokenFileError> {
    let damaged = |error: serde_json::Error| TokenFileError::Damaged {
        line: error.line(),
        column: error.column(),
    };
    let Header { format } = serde_json::from_slice(bytes).map_err(damaged)?;
    if format != FORMAT {
        return Err(TokenFileError::UnknownFormat(format));
    }
    let file: File = serde_json::from_slice(bytes).map_err(damaged)?;
    Ok(file.tokens.into_iter().map(|it| {
        (it.name, (Secret::new(it.token), Timestamp::from_nanos(it.expires_at_unix_nanos)))
    }))
}

impl fmt::Display for TokenFileError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Damaged { line, column } => write!(f, "invalid at line {line}, column {column}"),
            Self::UnknownFormat(format) => write!(
                f,
                "the file has format {format}, but this version supports only format {FORMAT} and \
                 leaves it unchanged; start the version that wrote it, or delete it and restart"
            ),
        }
    }
}
