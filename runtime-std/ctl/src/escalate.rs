//! The command `alert escalate`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{
    ack::NewAcknowledgement,
    model::to_json,
    page,
    server::connect,
    session::{Failure, OutputFormat, Session, print, report},
    silence,
};

/// The API path of manual escalations.
pub(crate) const PATH: &str = "/escalations";

#[derive(Serialize)]
struct NewEscalation<'a> {
    #[serde(flatten)]
    selection: NewAcknowledgement<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    receiver: Option<&'a str>,
}

#[derive(Deserialize)]
struct Escalated {
    /// With a receiver, the ID of the page.
    #[serde(rename = "escalationID")]
    id: String,
    steps: Vec<Step>,
    #[serde(default, rename = "openPages")]
    open_pages: Vec<String>,
}

#[derive(Deserialize, PartialEq, Eq, PartialOrd, Ord)]
struct Step {
    receiver: String,
    person: Option<String>,
}

/// Pages a receiver with copies of the matching alerts, or makes their next step due, and prints
/// who is notified.
pub(crate) fn escalate(session: &Session) -> Result<(), Failure> {
    let selection = NewAcknowledgement {
        matchers: silence::matchers(session)?,
        comment: session.text("comment"),
        created_by: session.optional("author").map_or_else(silence::user, str::to_owned),
        duration: None,
    };
    let new = NewEscalation { selection, receiver: session.optional("to") };
    let response = connect(session)?.post(PATH, &to_json(&new))?;
    if response.status == 404 {
        return Err(
            "the server cannot escalate on request (status 404): check --alertmanager.url; \
                    Alertmanager does not support it"
                .to_owned(),
        );
    }
    let escalated: Escalated = response.json("POST /escalations")?;
    page::warn_still_open(session, &escalated.open_pages, "escalate");
    if session.output_format() == OutputFormat::Json {
        return print(&format!("{}\n", response.body.trim_end()));
    }
    let mut counts = BTreeMap::<Step, usize>::new();
    escalated.steps.into_iter().for_each(|it| *counts.entry(it).or_default() += 1);
    let lines = counts.into_iter().map(|(Step { receiver, person }, count)| {
        let alerts = if count == 1 { "alert" } else { "alerts" };
        format!(
            "Escalated {count} {alerts} to {}.\n",
            page::recipient(&receiver, person.as_deref())
        )
    });
    print(&lines.collect::<String>())?;
    if new.receiver.is_some() {
        report(format_args!("The page has the ID {}.", escalated.id));
    }
    Ok(())
}
