//! What the web UI's plain forms share: the ID of a submission, and the way back to a form that
//! was refused.
//!
//! The result of a request comes without its body. So a browser is asked to send a refused form
//! again, with status 307 and the reason in the query, and that request only renders the page.

use alloc::{
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use sha2::{Digest as _, Sha256};

use super::{Head, Response, Site, head::parse_query, route::Endpoint};
use crate::ui::{self, About, RefusedForm};

/// The fields of a submitted form.
pub(super) type Fields = [(String, String)];

/// Returns the ID of the record that a form creates, if the form has the field `formId`. That field
/// differs for each page load, so the result is the same only for a form that is sent again.
pub(super) fn record_id(fields: &Fields) -> Option<Arc<str>> {
    fields.iter().find(|(name, _)| name == "formId")?;
    let mut hasher = Sha256::new();
    for text in fields.iter().flat_map(|(name, value)| [name, value]) {
        hasher.update((text.len() as u64).to_le_bytes());
        hasher.update(text.as_bytes());
    }
    let digest: [u8; 32] = hasher.finalize().into();
    let bytes = *digest.first_chunk().expect("a UUID is shorter than the digest");
    Some(uuid::Builder::from_random_bytes(bytes).into_uuid().to_string().into())
}

impl Site {
    /// Responds to a form whose request has failed.
    pub(super) fn refuse_form(
        &self,
        head: &Head<'_>,
        endpoint: Endpoint,
        reason: &str,
    ) -> Response {
        if !head.wants_page() {
            return as_text(reason);
        }
        let prefix = &self.mount.link_prefix(head);
        let about = About { prefix, mode: self.mode, build: &self.build };
        let query = parse_query(head.raw_query().unwrap_or_default());
        let query = Vec::from_iter(query.iter().map(|(name, value)| (&**name, &**value)));
        Response::redirect(307, RefusedForm::link(about, path_of(endpoint), &query, reason), false)
    }
}

/// Returns the path of a form and its page.
pub(super) const fn path_of(form: Endpoint) -> &'static str {
    match form {
        Endpoint::AcknowledgeForm => ui::ACKNOWLEDGE_PATH,
        Endpoint::HandPageForm => ui::HAND_PAGE_PATH,
        Endpoint::OverrideForm => ui::ON_CALL_PATH,
        _ => "/what-if",
    }
}

/// Returns a refusal for a client that is not a browser.
pub(super) fn as_text(reason: &str) -> Response {
    Response::text(400, format!("{reason}\n"))
}
