//! Emails in the format of the recordings: the envelope and the message.

use campana_client::smtp::Session;
use serde_json::{Value as Json, json};

use super::lossy;

/// Returns the email that an SMTP session would submit.
pub(super) fn show(session: &Session) -> Json {
    let mail = session.mail();
    let to: Vec<String> = mail.to.iter().map(|to| format!("TO:<{to}>")).collect();
    json!({
        "method": "SMTP",
        "hello": session.hello(),
        "mail_from": format!("FROM:<{}>", mail.from),
        "rcpt_to": to,
        "body": lossy(&mail.content),
    })
}
