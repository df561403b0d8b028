//! A response that is generated while it is sent.

use std::time::Instant;

use campana_host::response::Rest;
use campana_web::api::Response;

/// A streamed response. The front end writes it at the client's pace and bypasses tiny_http, which
/// would copy it four times.
pub(crate) struct StreamingResponse {
    /// The part that is not generated yet.
    pub(crate) rest: Rest,
    pub(crate) response: Response,
    pub(crate) method: String,
    pub(crate) begun: Instant,
}
