//! Turns the plain text of an error into a page, for a browser.

use alloc::string::String;

use super::{Head, Response, Site};
use crate::ui::error_page;

impl Site {
    /// Returns a response as it is, unless it is an error for a browser that is loading a page.
    pub fn with_error_page(&self, head: &Head<'_>, mut response: Response) -> Response {
        if response.status < 400 || !head.wants_page() || is_for_clients(head.raw_path()) {
            return response;
        }
        let is_text = |(name, value): &(&str, _)| {
            *name == "Content-Type" && <str>::starts_with(AsRef::as_ref(value), "text/plain")
        };
        let Some(content_type) = response.headers.iter().position(is_text) else { return response };
        let reason = String::from_utf8_lossy(&response.body);
        let page = error_page::render(&self.mount.link_prefix(head), response.status, &reason);
        response.headers[content_type].1 = page.content_type.into();
        if response.headers.iter().all(|(name, _)| *name != "Content-Security-Policy") {
            response = response.header("Content-Security-Policy", error_page::content_policy());
        }
        response.header("Cache-Control", "no-store").body(page.body)
    }
}

/// Returns whether a path is an endpoint for programs, some of which accept HTML by default.
fn is_for_clients(path: &str) -> bool {
    path.contains("/api/") || path.contains("/-/") || path.ends_with("/metrics")
}
