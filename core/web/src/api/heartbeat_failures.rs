//! The request that clears the failures of a heartbeat, and its form on the status page.

use alloc::{collections::BTreeMap, format, string::String};

use campana_base::json::Json;
use campana_labels::{Labels, quote::quote};
use campana_model::on_call::job_result::decode_pair;
use campana_snapshot::request::{Request, RequestResult};

use super::{Head, Response, Site, form::Fields};

/// Returns the request for a heartbeat, with the sender that a query names. A part of the query
/// that is not understood must not be ignored, because without a sender all failures are cleared.
pub(super) fn request(name: &str, query: &str) -> Result<Request, String> {
    let mut sender = BTreeMap::new();
    for pair in query.split('&').filter(|pair| !pair.is_empty()) {
        let (label, value) = decode_pair(pair);
        if label.is_empty() || value.is_empty() || sender.insert(label, value).is_some() {
            return Err(format!(
                "{} in query does not name a sender; give each of its labels once and with a \
                 value, as in instance=db1, or no query to clear all failures",
                quote(pair)
            ));
        }
    }
    Ok(Request::ClearFailures { name: name.into(), sender: Labels::from_pairs(sender) })
}

/// Parses a submitted form. Its field `sender` is a query.
pub(super) fn read_form(fields: &Fields) -> Result<Request, String> {
    let last = |name: &str| fields.iter().rfind(|(key, _)| key == name).map(|(_, text)| &**text);
    let (name, sender) = last("heartbeat")
        .zip(last("sender"))
        .ok_or("No failure was cleared: the form is incomplete.")?;
    request(name, sender)
}

/// Responds to a submitted form by returning to the heartbeats. Returns `None` for an error.
pub(super) fn respond_to_form(
    site: &Site,
    head: &Head<'_>,
    result: &RequestResult,
) -> Option<Response> {
    let location = format!("{}/status#heartbeats", site.mount.link_prefix(head));
    result.is_ok().then(|| Response::redirect(303, location, false))
}

/// Returns the response of the API.
pub(super) fn cleared(count: usize) -> Response {
    let mut json = Json::default();
    json.object(|json| json.number("cleared", count));
    Response::json(200, json.text)
}
