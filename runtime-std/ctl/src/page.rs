//! The commands `page add`, `query` and `resolve`.

use campana_base::text::export::for_terminal;
use campana_core::label::quote::quote;
use campana_model::page_label::PAGE_LABEL;
use serde::{Deserialize, Serialize};

use crate::{
    address::segment,
    client::Response,
    format,
    model::{Page, to_json},
    server::connect,
    session::{Failure, OutputFormat, Session, print, report},
    silence,
};

/// The API path of pages by hand.
const PATH: &str = "/pages";

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct NewPage<'a> {
    receiver: &'a str,
    summary: &'a str,
    created_by: String,
}

/// The response to posting a page.
#[derive(Deserialize)]
struct Paged {
    #[serde(rename = "pageID")]
    id: String,
    receiver: String,
    person: Option<String>,
}

/// Pages a receiver with a text. Only the ID goes to standard output, so that a script can keep it.
pub(crate) fn add(session: &Session) -> Result<(), Failure> {
    let [receiver, words @ ..] = session.values() else {
        return Err("no receiver specified; write `page add RECEIVER SUMMARY`".to_owned());
    };
    let summary = words.join(" ");
    let created_by = session.optional("author").map_or_else(silence::user, str::to_owned);
    let new = NewPage { receiver, summary: &summary, created_by };
    let response = supported(connect(session)?.post(PATH, &to_json(&new))?)?;
    let paged: Paged = response.json("POST /pages")?;
    if session.output_format() == OutputFormat::Json {
        return print(&format!("{}\n", response.body.trim_end()));
    }
    report(format_args!("Paged {}.", recipient(&paged.receiver, paged.person.as_deref())));
    print(&format!("{}\n", paged.id))
}

/// Shows the open pages.
pub(crate) fn query(session: &Session) -> Result<(), Failure> {
    let pages: Vec<Page> = supported(connect(session)?.get(PATH)?)?.json("GET /pages")?;
    if session.switch("quiet") {
        return print(&pages.iter().map(|page| format!("{}\n", page.id)).collect::<String>());
    }
    format::pages(session, pages)
}

/// Resolves pages.
pub(crate) fn resolve(session: &Session) -> Result<(), Failure> {
    if session.values().is_empty() {
        return Err("no page IDs specified".to_owned());
    }
    let client = connect(session)?;
    for id in session.values() {
        let response = client.delete(&format!("{PATH}/{}", segment(id)))?;
        response.check("DELETE /pages/{id}").map_err(|error| match response.status {
            404 => format!("{error}: page {id} does not exist; `page query` lists the open ones"),
            _ => error,
        })?;
    }
    Ok(())
}

/// Names a receiver, after the person whom it pages.
pub(crate) fn recipient(receiver: &str, person: Option<&str>) -> String {
    let name = person.map_or_else(|| receiver.to_owned(), |name| format!("{name} ({receiver})"));
    for_terminal(&name).into_owned()
}

/// Warns of the pages that a request has not selected, because its matchers do not name them.
pub(crate) fn warn_still_open(session: &Session, ids: &[String], verb: &str) {
    for id in ids {
        session.warn(format_args!(
            "page {id} is still open; to {verb} it, add the matcher '{PAGE_LABEL}={}'",
            quote(id)
        ));
    }
}

/// Explains the response of a server that does not have pages.
fn supported(response: Response) -> Result<Response, Failure> {
    (response.status != 404).then_some(response).ok_or_else(|| {
        "the server has no pages by hand (status 404): check --alertmanager.url; Alertmanager does \
         not support them"
            .to_owned()
    })
}
