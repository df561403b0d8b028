//! The submission of the forms that create and resolve a page by hand. They need no JavaScript.

use alloc::{boxed::Box, format, string::String};

use campana_model::on_call::{PageDraft, hand_page::PageAlert};
use campana_snapshot::request::{self, Request, RequestError, RequestResult};

use super::{
    Head, Response, Site,
    form::{Fields, record_id},
    head::parse_query,
    route::Endpoint,
};
use crate::ui::{self, About};

/// Parses a submitted form.
pub(super) fn read(fields: &Fields) -> Result<Request, String> {
    let last = |name: &str| fields.iter().rfind(|(key, _)| key == name).map(|(_, text)| &**text);
    if let Some(id) = last("resolve") {
        return Ok(Request::ResolvePage(id.into()));
    }
    let receiver = last("receiver").ok_or_else(|| nobody_paged("choose a receiver"))?;
    // A browser counts a line break as one character, but sends two.
    let summary = last("summary").unwrap_or_default().trim().replace("\r\n", "\n");
    let author = last("author").unwrap_or_default().trim();
    let mut draft = PageDraft::new(receiver.into(), summary.into(), author.into());
    draft.form_id = record_id(fields);
    Ok(Request::CreatePage(Box::new(draft)))
}

/// Responds to a submitted form, usually by leading to the page by hand. Returns `None` for the
/// errors that any request can get.
pub(super) fn respond(site: &Site, head: &Head<'_>, result: &RequestResult) -> Option<Response> {
    let prefix = &site.mount.link_prefix(head);
    let location = match result {
        Ok(request::Response::Paged(page)) => {
            format!("{prefix}/alerts/{}", PageAlert::of_text(&page.id, "").labels.fingerprint())
        }
        // The page of the form says how the page by hand has ended, or that it is unknown.
        Ok(_) | Err(RequestError::NotFound) => {
            let about = About { prefix, mode: site.mode, build: &site.build };
            let query = parse_query(head.raw_query().unwrap_or_default());
            let id = query.iter().rfind(|(name, _)| name == "id");
            ui::hand_page_link(about, id.map(|(_, id)| &**id))
        }
        Err(RequestError::Page(error)) => {
            let reason = nobody_paged(&format!("{error}"));
            return Some(site.refuse_form(head, Endpoint::HandPageForm, &reason));
        }
        Err(_) => return None,
    };
    Some(Response::redirect(303, location, false))
}

fn nobody_paged(why: &str) -> String {
    format!("Nobody was paged: {why}.")
}
