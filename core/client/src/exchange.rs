//! An outbound HTTP request, and its response or transport error.

use alloc::{boxed::Box, format, string::String, sync::Arc, vec::Vec};
use core::{fmt, time::Duration};

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};

use crate::{HttpConfig, Secret, proxy::Proxies};

/// One HTTP request to deliver. Everything that may hold a credential is a [`Secret`].
///
/// Sending its fields as they are **skips the egress rules**. Use `campana_host::client::Client`,
/// or do as it does:
///
/// 1. Complete the body with [`signed`](Self::signed) and [`packed`](Self::packed).
/// 2. Let [`Redirects`](crate::Redirects) choose each request.
/// 3. Pass each request's [`connection_plan`](Self::connection_plan) to
///    [`Egress::check_target`](crate::egress::Egress::check_target).
/// 4. Connect only to addresses that pass [`Egress::check`](crate::egress::Egress::check).
#[derive(Clone, Debug, PartialEq)]
pub struct Exchange {
    /// The request method.
    pub method: &'static str,
    /// The absolute `http` or `https` URL.
    pub url: Secret,
    /// The headers in order, without `Host` and `Content-Length`, which the client adds.
    pub headers: Vec<(Arc<str>, Secret)>,
    /// The body.
    pub body: Arc<[u8]>,
    /// The integration's timeout for one attempt. The delivery deadline also applies.
    pub timeout: Option<Duration>,
    /// TLS and redirect settings.
    pub http: Arc<HttpConfig>,
    /// The proxy selection rules.
    pub proxies: Arc<Proxies>,
    /// Whether the body of a 2xx response is needed; otherwise the status alone decides.
    pub reads_answer: bool,
    /// The JWT assertion to sign before sending. The body is built from it.
    pub signing: Option<Box<Signing>>,
    /// Whether to compress the body before sending.
    pub gzip: bool,
}

impl Exchange {
    /// Compresses the body with `gzip`, if compression is requested.
    #[must_use]
    pub fn packed(mut self, gzip: impl FnOnce(&[u8]) -> Vec<u8>) -> Self {
        if core::mem::take(&mut self.gzip) {
            self.body = gzip(&self.body).into();
            self.headers.push((Arc::from("Content-Encoding"), Secret::new("gzip")));
        }
        self
    }

    /// Signs the pending assertion, if any, with `sign`, and builds the body from it.
    ///
    /// # Errors
    /// The error of `sign`, whose message must not contain the key.
    pub fn signed(
        mut self,
        sign: impl FnOnce(&Signing) -> Result<Vec<u8>, String>,
    ) -> Result<Self, SendError> {
        let Some(signing) = self.signing.take() else { return Ok(self) };
        let signature = sign(&signing).map_err(|why| SendError {
            kind: SendErrorKind::Connection,
            message: format!("oauth2: cannot sign the assertion: {why}"),
        })?;
        let Signing { input, before, after, .. } = *signing;
        let signature = URL_SAFE_NO_PAD.encode(signature);
        self.body = format!("{before}{input}.{signature}{after}").into_bytes().into();
        Ok(self)
    }
}

/// A JWT assertion awaiting its signature. The request body is `before`, `input`, a dot, the
/// signature in base64url, and `after`. Runtimes sign, because the core cannot use RSA keys.
#[derive(Clone, PartialEq, Eq)]
pub struct Signing {
    /// `RS256`, `RS384` or `RS512`.
    pub algorithm: Arc<str>,
    /// The RSA key, in PEM.
    pub key: Secret,
    /// The signing input.
    pub input: String,
    pub(super) before: String,
    pub(super) after: String,
}

impl fmt::Debug for Signing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Signing").field("algorithm", &self.algorithm).finish_non_exhaustive()
    }
}

/// An HTTP response with any status. `Debug` omits the headers and the body, which may contain
/// tokens.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct HttpResponse {
    /// The status code.
    pub status: u16,
    /// The headers, with names in lower case.
    pub headers: Vec<(String, String)>,
    /// The body, truncated to `RESPONSE_BYTES_MAX`.
    pub body: Vec<u8>,
}

impl fmt::Debug for HttpResponse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Answer")
            .field("status", &self.status)
            .field("bytes", &self.body.len())
            .finish_non_exhaustive()
    }
}

impl HttpResponse {
    /// Returns the first value of a header; `name` in lower case.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(n, _)| n == name).map(|(_, value)| value.as_str())
    }
}

/// A transport error: no response was received.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SendError {
    /// The kind, which decides the `reason` label of metrics.
    pub kind: SendErrorKind,
    /// The error message. It never contains the URL or a credential.
    pub message: String,
}

/// The kinds of [`SendError`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SendErrorKind {
    /// The core canceled the request.
    Canceled,
    /// The connection could not be made or broke.
    Connection,
    /// The request is invalid, for example because of a malformed URL. A retry cannot succeed.
    Invalid,
    /// The deadline or the attempt's own timeout passed.
    Timeout,
}

impl fmt::Display for SendError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl core::error::Error for SendError {}
