//! Temporary credentials from the container endpoint or the EC2 instance metadata service.

use alloc::{
    format,
    string::{String, ToString as _},
};
use core::time::Duration;

use campana_client::{HttpResponse, Outcome, Request, Secret, outcome::retry};
use serde_json::Value as Json;

use super::{
    credentials::{Keys, from_metadata},
    progress::Progress,
};
use crate::service::{AttemptContext, NextAction};

/// The lifetime of the metadata session token, in seconds.
const TOKEN_TTL: &str = "21600";
/// The request timeout. It is short because the endpoint is either local or absent.
const TIMEOUT: Duration = Duration::from_secs(2);
/// The metadata path for the credentials of the instance's role.
const ROLES: &str = "latest/meta-data/iam/security-credentials/";

/// Returns the container's credentials, or the request for them.
pub(super) fn of_container(
    context: &AttemptContext<'_>,
    url: &str,
    token: &Secret,
    progress: &mut Progress<'_>,
) -> Result<Result<Keys, NextAction>, Outcome> {
    let prefix = "AWS container credentials: ";
    let name = format!("container {url}");
    if let Some(keys) = progress.recall(context, &name) {
        return Ok(Ok(keys));
    }
    let Some(response) = progress.next() else {
        let mut request = new_request("GET", url.to_string(), prefix);
        if !token.is_empty() {
            request = request.header("Authorization", token.expose());
        }
        return Ok(Err(request.into()));
    };
    parse_and_cache(context, response, name, prefix, progress)
}

/// Returns the instance's credentials, or the next of three requests: for a session token, for the
/// role's name, and for the credentials.
pub(super) fn of_instance(
    context: &AttemptContext<'_>,
    endpoint: &str,
    searched: &str,
    progress: &mut Progress<'_>,
) -> Result<Result<Keys, NextAction>, Outcome> {
    let prefix = &*format!("{searched}, and none from the EC2 instance metadata service: ");
    let name = format!("machine {endpoint}");
    if let Some(keys) = progress.recall(context, &name) {
        return Ok(Ok(keys));
    }
    let Some(response) = progress.next() else {
        let request = new_request("PUT", format!("{endpoint}/latest/api/token"), prefix)
            .header("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", TOKEN_TTL);
        return Ok(Err(request.into()));
    };
    let token = text_of(context, response, prefix)?;
    let get = |path: &str| {
        let request = new_request("GET", format!("{endpoint}/{ROLES}{path}"), prefix);
        Ok(Err(request.header("X-Aws-Ec2-Metadata-Token", token.as_str()).into()))
    };
    let Some(response) = progress.next() else { return get("") };
    if response.status == 404 {
        return Err(retry(format!("{prefix}the instance has no IAM role")));
    }
    let role = text_of(context, response, prefix)?;
    let role = role.lines().next().unwrap_or_default().trim();
    if role.is_empty() || role.contains(['/', '?', '#', ' ']) {
        return Err(retry(format!("{prefix}the instance has no IAM role")));
    }
    let Some(response) = progress.next() else { return get(role) };
    parse_and_cache(context, response, name, prefix, progress)
}

fn new_request(method: &'static str, url: String, prefix: &str) -> Request {
    let mut request = Request::new(method, url);
    request.content_type = "";
    request.prefix = prefix.to_string();
    request.timeout = Some(TIMEOUT);
    request.reads_answer = true;
    request
}

fn text_of(
    context: &AttemptContext<'_>,
    response: &HttpResponse,
    prefix: &str,
) -> Result<String, Outcome> {
    match context.judge_body(response, &[]) {
        Outcome::Delivered => Ok(String::from_utf8_lossy(&response.body).trim().to_string()),
        outcome => Err(outcome.with_prefix(prefix)),
    }
}

/// Parses the credentials in a response, and caches them.
fn parse_and_cache(
    context: &AttemptContext<'_>,
    response: &HttpResponse,
    name: String,
    prefix: &str,
    progress: &mut Progress<'_>,
) -> Result<Result<Keys, NextAction>, Outcome> {
    let text = text_of(context, response, prefix)?;
    let json = serde_json::from_str::<Json>(&text).unwrap_or_default();
    let Some((keys, until)) = from_metadata(&json) else {
        return Err(retry(format!("{prefix}the response contains no access keys")));
    };
    progress.remember(name, &keys, until);
    Ok(Ok(keys))
}
