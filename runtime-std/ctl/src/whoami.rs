//! The command `whoami`.

use serde::Deserialize;

use crate::{
    client::Client,
    session::{Failure, OutputFormat, Session, print},
    tabs::{align, row},
};

/// The response of `GET /api/v2/whoami`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Identity {
    access_control: bool,
    user: Option<String>,
    source: Option<String>,
    groups: Vec<String>,
    #[serde(default)]
    unmatched_groups: Vec<String>,
    permissions: Vec<Permission>,
}

#[derive(Deserialize)]
struct Permission {
    name: String,
    scopes: Vec<String>,
    #[serde(default)]
    schedules: Vec<String>,
}

/// Returns whether the server says that the client is not an admin.
pub(crate) fn is_restricted(client: &Client) -> bool {
    let identity = client.get("/whoami").and_then(|it| it.json::<Identity>("GET /whoami"));
    identity.is_ok_and(|it| it.permissions.iter().all(|it| it.name != "admin"))
}

/// Prints the identity that the server sees, and its permissions.
pub(crate) fn whoami(session: &Session) -> Result<(), Failure> {
    let response = Client::new(session)?.get("/whoami")?;
    let identity: Identity = response.json("GET /whoami")?;
    if session.output_format() == OutputFormat::Json {
        return print(&response.body);
    }
    let line = |name: &str, text: &str| row(&[name, text]);
    let user = match (identity.user, identity.source) {
        (Some(user), Some(source)) => format!("{user} (by {source})"),
        _ if identity.access_control => "anonymous".to_owned(),
        _ => "none; the server has no access rules".to_owned(),
    };
    let mut out = line("User:", &user);
    for (title, groups) in
        [("Groups:", identity.groups), ("Groups without a grant:", identity.unmatched_groups)]
    {
        if !groups.is_empty() {
            let separator = if groups.iter().any(|it| it.contains(',')) { "; " } else { ", " };
            out += &line(title, &groups.join(separator));
        }
    }
    let names: Vec<&str> = identity.permissions.iter().map(|it| &*it.name).collect();
    out += &line("Permissions:", &if names.is_empty() { "none".into() } else { names.join(", ") });
    for Permission { name, scopes, schedules } in &identity.permissions {
        if !scopes.is_empty() {
            out += &line(&format!("Scope of {name}:"), &scopes.join(", or "));
        }
        if !schedules.is_empty() {
            out += &line(&format!("Schedules of {name}:"), &schedules.join(", "));
        }
    }
    print(&align(&out))
}
