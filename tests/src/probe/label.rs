//! Matchers and the hashes of label sets.

use campana_base::hash::fnv1a;
use campana_core::label::{
    Labels, Matcher, Matchers,
    parse::{self, Warning},
};
use serde_json::{Value as Json, json};

use super::{Failure, Fields, ProbeRequest, ProbeResult, data, fields};

/// `matchers`: parses matchers, prints them, and tests them against label sets.
pub(super) fn matchers(request: &ProbeRequest) -> ProbeResult {
    let mode = request.mode()?;
    let bytes = request.bytes("input")?;
    let Ok(input) = std::str::from_utf8(&bytes) else {
        return Err(Failure::new("the matchers are not UTF-8"));
    };
    let (list, warning) = if request.flag("single") {
        let (matcher, warning) = parse::matcher(mode, input).map_err(Failure::new)?;
        (vec![matcher], warning)
    } else {
        let parsed = parse::matchers(mode, input).map_err(Failure::new)?;
        (parsed.matchers, parsed.warning)
    };
    let shown: Vec<Json> = list.iter().map(show).collect();
    let list = Matchers::new(list);
    let mut response = fields([("matchers", shown.into()), ("string", format!("{list}").into())]);
    if let Some(warning) = warning {
        response.insert("warnings".into(), json!([show_warning(&warning)]));
    }
    if let Some(labels) = request.get("labels") {
        response.insert("matches".into(), list.matches(&data::labels(labels)?).into());
    }
    if let Some(sets) = request.get("label_sets") {
        let sets = data::label_sets(sets)?;
        let matches: Vec<bool> = sets.iter().map(|labels| list.matches(labels)).collect();
        response.insert("matches_sets".into(), matches.into());
    }
    Ok(response)
}

fn show(matcher: &Matcher) -> Json {
    json!({
        "name": matcher.name(),
        "op": matcher.op().as_str(),
        "value": matcher.value(),
        "string": matcher.to_string(),
    })
}

fn show_warning(warning: &Warning) -> Json {
    let msg = warning.to_string();
    match warning {
        Warning::Suggestion { input, error, suggestion } => json!({
            "input": input, "err": error.to_string(), "suggestion": suggestion, "msg": msg,
            "origin": "oracle",
        }),
        Warning::Disagreement { input } => json!({"input": input, "msg": msg, "origin": "oracle"}),
    }
}

/// `fingerprint`: the hashes of label sets.
pub(super) fn fingerprint(request: &ProbeRequest) -> ProbeResult {
    let mut response = Fields::new();
    if let Some(labels) = request.get("labels") {
        response = hashes(&data::labels(labels)?);
    }
    if let Some(sets) = request.get("label_sets") {
        let sets = data::label_sets(sets)?;
        let results: Vec<Json> = sets.iter().map(|set| hashes(set).into()).collect();
        response.insert("results".into(), results.into());
    }
    Ok(response)
}

fn hashes(labels: &Labels) -> Fields {
    fields([
        ("fingerprint", labels.fingerprint().to_string().into()),
        ("nflog_hash", labels.nflog_hash().to_string().into()),
        ("string", labels.to_string().into()),
        ("fast", format!("{:016x}", fast(labels)).into()),
    ])
}

/// Alertmanager's fast fingerprint. It is in the recordings, but has no externally visible use.
fn fast(labels: &Labels) -> u64 {
    let hash = |(name, value): (&[u8], &[u8])| fnv1a(&[name, &[0xFF], value].concat());
    let hashes = labels.iter_bytes().map(hash);
    hashes.reduce(|a, b| a ^ b).unwrap_or_else(|| fnv1a(b""))
}
