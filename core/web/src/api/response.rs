//! Responses in the shapes that clients of Alertmanager know.

use alloc::{borrow::Cow, format, string::String, vec, vec::Vec};

use campana_base::json::{Escape, Json};

/// An HTTP response. The runtime adds `Content-Length` and `Date`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Response {
    /// The HTTP status.
    pub status: u16,
    /// The headers, in the order to be sent.
    pub headers: Vec<(&'static str, Cow<'static, str>)>,
    /// The body, or its first chunk if a [`ResponseStream`](super::ResponseStream) follows. Must
    /// not be sent in response to HEAD.
    pub body: Vec<u8>,
    /// Whether the body may be compressed if the client accepts that.
    pub compressible: bool,
    /// The `handler` label for the request metrics, or empty if the request is not counted. It
    /// comes from a fixed set, whatever path the client requests.
    pub handler: Cow<'static, str>,
    /// The error for the log, if the one in the body quotes a value that may hold credentials.
    pub loggable_error: Option<String>,
}

/// The response to plain HTTP on a TLS listener, sent before the connection is closed. Go's servers
/// send the same.
pub const PLAIN_ON_TLS: &[u8] =
    b"HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n";

impl Response {
    /// A status without a body.
    pub(super) fn empty(status: u16) -> Self {
        Self { status, ..Self::default() }
    }

    /// Plain text.
    pub(super) fn text(status: u16, body: impl Into<String>) -> Self {
        Self::empty(status)
            .header("Content-Type", "text/plain; charset=utf-8")
            .header("X-Content-Type-Options", "nosniff")
            .body(body.into())
    }

    /// A JSON document, with a trailing newline added.
    pub(super) fn json(status: u16, mut body: String) -> Self {
        body.push('\n');
        Self::json_bytes(status, body.into_bytes())
    }

    /// A complete JSON document, or its first chunk.
    pub(super) fn json_bytes(status: u16, body: Vec<u8>) -> Self {
        Self { body, ..Self::empty(status).header("Content-Type", "application/json") }
    }

    /// Returns a handler error, whose body is a bare JSON string.
    pub fn message(status: u16, text: &str) -> Self {
        let mut json = Json::new(Escape::Separators);
        json.string(text);
        Self::json(status, json.text)
    }

    /// An error in the format of Alertmanager's framework: an object with a code and a message,
    /// without a trailing newline.
    pub(super) fn error(status: u16, code: u16, message: &str) -> Self {
        let mut json = Json::default();
        json.object(|json| {
            json.number("code", code);
            json.text("message", message);
        });
        Self::empty(status).header("Content-Type", "application/json").body(json.text)
    }

    /// A redirect. With `show`, the body has an HTML link to the target.
    pub(super) fn redirect(status: u16, location: String, show: bool) -> Self {
        let reason = match status {
            302 => "Found",
            303 => "See Other",
            _ => "Temporary Redirect",
        };
        let response = Self::empty(status);
        let response = if show {
            let href = location.replace('&', "&amp;");
            response
                .header("Content-Type", "text/html; charset=utf-8")
                .body(format!("<a href=\"{href}\">{reason}</a>.\n\n"))
        } else {
            response
        };
        response.header("Location", location)
    }

    pub(super) fn header(
        mut self,
        name: &'static str,
        value: impl Into<Cow<'static, str>>,
    ) -> Self {
        self.headers.push((name, value.into()));
        self
    }

    pub(super) fn body(mut self, body: String) -> Self {
        self.body = body.into_bytes();
        self
    }

    pub(super) fn handler(mut self, handler: &'static str) -> Self {
        self.handler = Cow::Borrowed(handler);
        self
    }
}

/// Formats the methods of a path for the `Allow` header.
pub(super) fn allow(methods: &[&str]) -> String {
    let mut all = vec!["OPTIONS"];
    all.extend(methods);
    all.sort_unstable();
    all.join(", ")
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString as _;

    use super::*;

    #[test]
    fn shapes_of_errors() {
        let text = |response: Response| String::from_utf8(response.body).expect("UTF-8");
        assert_eq!(text(Response::message(400, "a<b>\"&<>\n")), "\"a<b>\\\"&<>\\n\"\n");
        assert_eq!(text(Response::message(400, "")), "\"\"\n");
        assert_eq!(
            text(Response::error(422, 601, "x \"<\"")),
            r#"{"code":601,"message":"x \"\u003c\""}"#
        );
        let redirect = Response::redirect(302, "/am".to_string(), true);
        assert_eq!(text(redirect), "<a href=\"/am\">Found</a>.\n\n");
    }
}
