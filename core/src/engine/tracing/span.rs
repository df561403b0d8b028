//! Spans and their OTLP encoding.

use alloc::{collections::BTreeMap, string::String, vec::Vec};

use campana_base::{
    protobuf::{write_bytes, write_message, write_number, write_set_fixed},
    time::Timestamp,
};
use campana_config::build::Build;

/// The span context that child spans need.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Parent {
    pub(super) trace: [u8; 16],
    pub(super) id: [u8; 8],
    pub(super) is_sampled: bool,
}

impl Parent {
    /// Parses a `traceparent` header. Returns `None` if it is invalid.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let mut parts = text.trim().split('-');
        let version = parts.next()?;
        let trace = parts.next()?;
        let id = parts.next()?;
        let [version] = bytes(version)?;
        let [flags] = bytes(parts.next()?)?;
        let trace = bytes(trace)?;
        let id = bytes(id)?;
        let is_whole = parts.next().is_none() || version > 0;
        let is_usable = version < 255 && is_whole && trace != [0; 16] && id != [0; 8];
        is_usable.then_some(Self { trace, id, is_sampled: flags & 1 == 1 })
    }
}

/// Parses lowercase hexadecimal digits.
fn bytes<const N: usize>(text: &str) -> Option<[u8; N]> {
    let (pairs, []) = text.as_bytes().as_chunks::<2>() else { return None };
    let mut out = [0; N];
    if pairs.len() != N {
        return None;
    }
    for (byte, pair) in out.iter_mut().zip(pairs) {
        let digit = |c: u8| match c {
            b'0'..=b'9' => Some(c - b'0'),
            b'a'..=b'f' => Some(c - b'a' + 10),
            _ => None,
        };
        *byte = digit(pair[0])? << 4 | digit(pair[1])?;
    }
    Some(out)
}

/// The span kinds, with their OTLP numbers.
#[derive(Clone, Copy, Debug)]
pub(super) enum Kind {
    Internal = 1,
    Server = 2,
    Client = 3,
}

/// The data of one span.
#[derive(Debug)]
pub(super) struct Span {
    pub(super) own: Parent,
    pub(super) parent: Option<[u8; 8]>,
    pub(super) kind: Kind,
    pub(super) name: String,
    pub(super) began: Timestamp,
    pub(super) ended: Timestamp,
    pub(super) attributes: Vec<(&'static str, Attribute)>,
    /// The error message of a failed span; may be empty.
    pub(super) error: Option<String>,
}

/// An attribute value.
#[derive(Debug)]
pub(super) enum Attribute {
    Text(String),
    Int(u64),
}

impl Attribute {
    pub(super) fn text(text: impl Into<String>) -> Self {
        Self::Text(text.into())
    }
}

impl Span {
    /// Records the status code of the response. A status of `error_from` or above is an error.
    pub(super) fn set_status(&mut self, status: u16, error_from: u16) {
        let status_code = Attribute::Int(u64::from(status));
        self.attributes.push(("http.response.status_code", status_code));
        self.error = (status >= error_from).then(String::new);
    }
}

/// Returns the host and port of a URL, the only parts that cannot contain a secret.
pub(super) fn host(url: &str) -> &str {
    campana_base::url::authority(url)
}

/// Writes an `ExportTraceServiceRequest`.
pub(super) fn encode(spans: &[Span], resource: &BTreeMap<String, String>) -> Vec<u8> {
    let mut out = Vec::new();
    write_message(&mut out, 1, |out| {
        write_message(out, 1, |out| {
            for (name, value) in resource {
                attribute(out, 1, name, &Attribute::text(&**value));
            }
            attribute(out, 1, "service.version", &Attribute::text(Build::this().version));
        });
        write_message(out, 2, |out| {
            write_message(out, 1, |out| write_bytes(out, 1, b"campana"));
            for span in spans {
                write_message(out, 2, |out| write_span(out, span));
            }
        });
    });
    out
}

fn write_span(out: &mut Vec<u8>, span: &Span) {
    /// The OTLP status code for an error.
    const ERROR: u64 = 2;
    let nanos = |at: Timestamp| u64::try_from(at.as_nanos()).unwrap_or_default();
    write_bytes(out, 1, &span.own.trace);
    write_bytes(out, 2, &span.own.id);
    if let Some(parent) = &span.parent {
        write_bytes(out, 4, parent);
    }
    write_bytes(out, 5, span.name.as_bytes());
    write_number(out, 6, span.kind as u64);
    write_set_fixed(out, 7, nanos(span.began));
    write_set_fixed(out, 8, nanos(span.ended));
    for (key, value) in &span.attributes {
        attribute(out, 9, key, value);
    }
    if let Some(error) = &span.error {
        write_message(out, 15, |out| {
            write_bytes(out, 2, error.as_bytes());
            write_number(out, 3, ERROR);
        });
    }
}

fn attribute(out: &mut Vec<u8>, field: u32, key: &str, value: &Attribute) {
    write_message(out, field, |out| {
        write_bytes(out, 1, key.as_bytes());
        write_message(out, 2, |out| match value {
            Attribute::Text(text) => write_bytes(out, 1, text.as_bytes()),
            Attribute::Int(number) => write_number(out, 3, *number),
        });
    });
}
