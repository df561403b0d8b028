//! Decoding of request bodies: posted alerts, silences, acknowledgements, pages and overrides.
//!
//! The checks run in Alertmanager's order, because the client only sees the first failure. A body
//! that violates the schema is still read to its end, because a later JSON syntax error takes
//! precedence.

mod acknowledgement;
pub(crate) mod alerts;
mod hand_page;
mod overrides;
pub(crate) mod silence;
#[cfg(test)]
mod tests;

use alloc::{borrow::Cow, format, string::String, sync::Arc};

pub(super) use self::{
    acknowledgement::{acknowledgement, escalation, limit_to_seen},
    alerts::alerts,
    hand_page::hand_page,
    overrides::schedule_override,
    silence::{forecast, silence, silences},
};

use campana_base::time::{Stamp, rfc3339::parse_api};
use campana_labels::quote::quote;

use super::{
    json::{ParseError, Parser},
    response::Response,
    unknown::is_refused,
};

/// The reason why a request body is rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Refusal {
    /// The body has more items than one request may contain.
    TooMany(String),
    /// The body is not valid JSON, or a value has the wrong type.
    Malformed(String),
    /// A field violates the schema. Holds the validation code and the message.
    Invalid(u16, String),
    /// A field is not a valid URL. The URL may hold credentials, so only the message is logged.
    InvalidUrl { message: String, quoted_url: String },
    /// The body is well formed but semantically invalid.
    Refused(String),
}

impl Refusal {
    /// Returns the error message, for a response that reports errors per item.
    fn into_text(self) -> String {
        match self {
            Self::TooMany(text)
            | Self::Malformed(text)
            | Self::Invalid(_, text)
            | Self::Refused(text) => text,
            Self::InvalidUrl { message, quoted_url } => format!("{message}: {quoted_url}"),
        }
    }
}

/// The validation code for a missing required field.
const REQUIRED: u16 = 602;
/// The validation code for a wrong type or format.
const TYPE: u16 = 601;
/// The validation code for a list with too few elements.
const MIN_ITEMS: u16 = 612;

fn required(field: &str) -> Refusal {
    Refusal::Invalid(REQUIRED, format!("{field} in body is required"))
}

fn malformed(body: &str, error: &ParseError) -> Refusal {
    Refusal::Malformed(format!("parsing {body} body from \"\" failed, because {}", error.0))
}

/// Skips the value of an unknown field in one of campana's own bodies, unless the field is
/// [refused](is_refused). `known` lists the valid fields. Alertmanager's bodies may have any.
pub(super) fn skip_field(
    parser: &mut Parser<'_>,
    key: &str,
    known: &str,
) -> Result<(), ParseError> {
    if !is_refused(key, known.split(", ")) {
        return parser.skip();
    }
    Err(ParseError(format!("the field {} is unknown; valid fields: {known}", quote(key))))
}

/// Rejects text after the JSON value of one of campana's own bodies.
pub(super) fn expect_end(parser: &mut Parser<'_>) -> Result<(), ParseError> {
    let error = || ParseError("text follows the JSON value; send one value per request".into());
    parser.is_blank().ok_or_else(error)
}

/// Reads a timestamp; `None` for `null`.
fn time(parser: &mut Parser<'_>) -> Result<Option<Stamp>, ParseError> {
    match parser.text("value of type string")? {
        Some(text) => stamp(&text).map(Some),
        None => Ok(None),
    }
}

fn stamp(text: &str) -> Result<Stamp, ParseError> {
    parse_api(text).map_err(|e| ParseError(format!("{e}")))
}

/// Reads a string; it is empty for `null`.
fn text_or_empty(parser: &mut Parser<'_>) -> Result<Arc<str>, ParseError> {
    Ok(parser.text(silence::TEXT)?.unwrap_or_default().into())
}

/// Reads a string into `field`; `null` leaves the field unchanged.
fn text_or_keep<'a>(
    parser: &mut Parser<'a>,
    target: &str,
    field: &mut Cow<'a, str>,
) -> Result<(), ParseError> {
    if let Some(text) = parser.text(target)? {
        *field = text;
    }
    Ok(())
}

/// Returns the response for a body that was refused.
pub(super) fn refuse(refusal: Refusal) -> Response {
    match refusal {
        Refusal::TooMany(text) => Response::error(413, 413, &text),
        Refusal::Malformed(text) => Response::error(400, 400, &text),
        Refusal::Invalid(code, text) => Response::error(422, code, &text),
        Refusal::InvalidUrl { ref message, .. } => Response {
            loggable_error: Some(message.clone()),
            ..Response::error(422, TYPE, &refusal.into_text())
        },
        Refusal::Refused(text) => Response::message(400, &text),
    }
}
