//! The result of rendering a page.

use alloc::string::String;

/// A rendered page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rendered {
    /// The HTTP status.
    pub status: u16,
    /// The media type of the body.
    pub content_type: &'static str,
    /// The body.
    pub body: String,
}

impl Rendered {
    pub(super) fn html(status: u16, body: maud::Html) -> Self {
        Self { status, content_type: "text/html; charset=utf-8", body: body.into_string() }
    }
}
