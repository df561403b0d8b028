//! The commands `ack query`, `add` and `expire`.

use serde::{Deserialize, Serialize};

use crate::{
    address::segment,
    args,
    client::{Query, Response},
    filters, format,
    model::{Acknowledgement, SilenceMatcher, to_json},
    page,
    server::connect,
    session::{Failure, Session, print},
    silence,
};

/// The API path of acknowledgements.
pub(crate) const PATH: &str = "/acknowledgements";

/// An acknowledgement to post.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct NewAcknowledgement<'a> {
    pub(crate) matchers: Vec<SilenceMatcher>,
    pub(crate) comment: &'a str,
    pub(crate) created_by: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) duration: Option<&'a str>,
}

/// The response to posting an acknowledgement.
#[derive(Deserialize)]
struct Posted {
    #[serde(rename = "acknowledgementID")]
    id: String,
    #[serde(default, rename = "openPages")]
    open_pages: Vec<String>,
}

/// Shows acknowledgements.
pub(crate) fn query(session: &Session) -> Result<(), Failure> {
    let mut query = Query::default();
    let matchers = args::filters(session)?;
    matchers.iter().for_each(|matcher| query.push("filter", matcher));
    if session.switch("expired") {
        query.push("active", "false");
        query.push("expired", "true");
    }
    let response = connect(session)?.get(&format!("{PATH}{query}"))?;
    let mut all: Vec<Acknowledgement> = supported(response)?.json("GET /acknowledgements")?;
    filters::check_labels(session, &matchers, |_| !all.is_empty());
    filters::check_name(session, "created-by", all.iter().map(|it| &*it.created_by));
    all.retain(|it| session.optional("created-by").is_none_or(|name| name == it.created_by));
    if session.switch("quiet") {
        return print(&all.iter().map(|it| format!("{}\n", it.id)).collect::<String>());
    }
    format::acknowledgements(session, all)
}

/// Acknowledges the matching alerts that fire now.
pub(crate) fn add(session: &Session) -> Result<(), Failure> {
    let new = NewAcknowledgement {
        matchers: silence::matchers(session)?,
        comment: silence::comment(session)?,
        created_by: session.optional("author").map_or_else(silence::user, str::to_owned),
        duration: session.optional("duration"),
    };
    let response = connect(session)?.post(PATH, &to_json(&new))?;
    let posted: Posted = supported(response)?.json("POST /acknowledgements")?;
    page::warn_still_open(session, &posted.open_pages, "acknowledge");
    print(&format!("{}\n", posted.id))
}

/// Expires acknowledgements.
pub(crate) fn expire(session: &Session) -> Result<(), Failure> {
    if session.values().is_empty() {
        return Err("no acknowledgement IDs specified".to_owned());
    }
    let client = connect(session)?;
    for id in session.values() {
        let response = client.delete(&format!("{PATH}/{}", segment(id)))?;
        response.check("DELETE /acknowledgements/{id}").map_err(|error| match response.status {
            404 => format!("{error}: acknowledgement {id} does not exist; `ack query` lists them"),
            422 => format!("{error}: {id} is not a valid acknowledgement ID"),
            _ => error,
        })?;
    }
    Ok(())
}

/// Explains the response of a server that does not have the list of acknowledgements.
pub(crate) fn supported(response: Response) -> Result<Response, Failure> {
    if response.status != 404 {
        return Ok(response);
    }
    Err("the server has no acknowledgements (status 404): check --alertmanager.url; Alertmanager \
         does not support them"
        .to_owned())
}
