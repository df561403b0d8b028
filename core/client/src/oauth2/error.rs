//! The errors of OAuth 2 token requests and responses.

use alloc::{format, string::String, sync::Arc, vec::Vec};

use crate::{proxy::ProxyError, schema::NotFinite};

/// Why a token request cannot be built.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RequestError {
    #[error("oauth2 token_url: {0}")]
    Url(&'static str),
    #[error("oauth2: cannot overwrite parameter {0:?}")]
    ReservedParameter(Arc<str>),
    #[error(transparent)]
    Proxy(#[from] ProxyError),
    #[error(transparent)]
    Claims(#[from] NotFinite),
}

/// Why a response has no usable token. The server may have echoed a secret in it.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ResponseError {
    /// An error response, with `error_description` and `error_uri` as details if it has them.
    #[error("oauth2: {code:?}{}", quoted(.details))]
    Refused { code: String, details: Vec<String> },
    #[error("oauth2: cannot fetch token: {status}\nResponse: {body}")]
    Status { status: u16, body: String },
    #[error("oauth2: cannot parse json: the response is not a JSON object")]
    NotAnObject,
    #[error("oauth2: server response missing access_token")]
    MissingToken,
    #[error("oauth2: the access_token contains control characters")]
    InvalidToken,
    #[error("oauth2: the token_type is not valid in an HTTP header")]
    InvalidTokenType,
}

fn quoted(details: &[String]) -> String {
    details.iter().map(|text| format!(" {text:?}")).collect()
}
