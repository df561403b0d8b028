//! Temporary credentials from the container endpoint or the EC2 instance metadata service.

use alloc::{
    format,
    string::{String, ToString as _},
};
use core::time::Duration;

use serde_json::Value as Json;

use super::{
    Progress,
    credentials::{Keys, lent_here},
};
use crate::{
    client::{Answer, Outcome, Request, Secret, outcome::retry},
    notify::service::{Talk, Turn},
};

/// The lifetime of the metadata session token, in seconds.
const TOKEN_LIFE: &str = "21600";
/// The request timeout. It is short because the endpoint is either local or absent.
const PATIENCE: Duration = Duration::from_secs(2);
/// The metadata path for the credentials of the instance's role.
const ROLES: &str = "latest/meta-data/iam/security-credentials/";

/// Returns the container's credentials, or the request for them.
pub(super) fn of_container(
    talk: &Talk<'_>,
    url: &str,
    token: &Secret,
    progress: &mut Progress<'_>,
) -> Result<Result<Keys, Turn>, Outcome> {
    let prefix = "AWS container credentials: ";
    let name = format!("container {url}");
    if let Some(keys) = progress.recall(talk, &name) {
        return Ok(Ok(keys));
    }
    let Some(answer) = progress.next() else {
        let mut request = ask("GET", url.to_string(), prefix);
        if !token.is_empty() {
            request = request.header("Authorization", token.expose());
        }
        return Ok(Err(request.into()));
    };
    take(talk, answer, name, prefix, progress)
}

/// Returns the instance's credentials, or the next of three requests: for a session token, for the
/// role's name, and for the credentials.
pub(super) fn of_machine(
    talk: &Talk<'_>,
    endpoint: &str,
    searched: &str,
    progress: &mut Progress<'_>,
) -> Result<Result<Keys, Turn>, Outcome> {
    let prefix = &*format!("{searched}, and none from the EC2 instance metadata service: ");
    let name = format!("machine {endpoint}");
    if let Some(keys) = progress.recall(talk, &name) {
        return Ok(Ok(keys));
    }
    let Some(answer) = progress.next() else {
        let request = ask("PUT", format!("{endpoint}/latest/api/token"), prefix)
            .header("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", TOKEN_LIFE);
        return Ok(Err(request.into()));
    };
    let token = text_of(talk, answer, prefix)?;
    let get = |path: &str| {
        let request = ask("GET", format!("{endpoint}/{ROLES}{path}"), prefix);
        Ok(Err(request.header("X-Aws-Ec2-Metadata-Token", token.as_str()).into()))
    };
    let Some(answer) = progress.next() else { return get("") };
    if answer.status == 404 {
        return Err(retry(format!("{prefix}the instance has no IAM role")));
    }
    let role = text_of(talk, answer, prefix)?;
    let role = role.lines().next().unwrap_or_default().trim();
    if role.is_empty() || role.contains(['/', '?', '#', ' ']) {
        return Err(retry(format!("{prefix}the instance has no IAM role")));
    }
    let Some(answer) = progress.next() else { return get(role) };
    take(talk, answer, name, prefix, progress)
}

fn ask(method: &'static str, url: String, prefix: &str) -> Request {
    let mut request = Request::new(method, url);
    request.content_type = "";
    request.prefix = prefix.to_string();
    request.timeout = Some(PATIENCE);
    request.reads_answer = true;
    request
}

fn text_of(talk: &Talk<'_>, answer: &Answer, prefix: &str) -> Result<String, Outcome> {
    match talk.judge_body(answer, &[429]) {
        Outcome::Delivered => Ok(String::from_utf8_lossy(&answer.body).trim().to_string()),
        outcome => Err(outcome.with_prefix(prefix)),
    }
}

/// Parses the credentials in a response, and caches them.
fn take(
    talk: &Talk<'_>,
    answer: &Answer,
    name: String,
    prefix: &str,
    progress: &mut Progress<'_>,
) -> Result<Result<Keys, Turn>, Outcome> {
    let text = text_of(talk, answer, prefix)?;
    let json = serde_json::from_str::<Json>(&text).unwrap_or_default();
    let Some((keys, until)) = lent_here(&json) else {
        return Err(retry(format!("{prefix}the response contains no access keys")));
    };
    progress.remember(name, &keys, until);
    Ok(Ok(keys))
}
