//! Probe operations for templates, templated structures, durations and truncation.

use campana_client::schema::Any;
use campana_core::time::duration;
use campana_integrations::{json::write_value, render::structure};
use campana_template::{Env, Set, Value, truncate_bytes, truncate_chars};
use serde_json::Value as Json;

use super::{Failure, ProbeRequest, ProbeResult, data, fields};

/// `template`: renders a template with data.
pub(super) fn template(request: &ProbeRequest) -> ProbeResult {
    let set = set(request)?;
    let (value, data) = value(request)?;
    let env = Env { now: request.now()?, ..Env::default() };
    let text = request.text("text")?;
    let output = if request.flag("html") {
        set.render_html(&text, &value, &env)
    } else {
        set.render(&text, &value, &env)
    };
    match (output, data) {
        (Ok(output), None) => Ok(fields([("output", output.into())])),
        (Ok(output), Some(data)) => Ok(fields([("output", output.into()), ("data", data)])),
        (Err(error), data) => {
            let failure = Failure::new(error).with("output", "");
            Err(match data {
                None => failure,
                Some(data) => failure.with("data", data),
            })
        }
    }
}

/// `deepcopy`: renders every string in a structure.
pub(super) fn deepcopy(request: &ProbeRequest) -> ProbeResult {
    let set = set(request)?;
    let (value, _) = value(request)?;
    let env = Env { now: request.now()?, ..Env::default() };
    let json = if request.has("yaml") {
        let text = request.text("yaml")?;
        let node =
            campana_yaml::load(&text).map_err(|problem| Failure::at("load", problem.text))?;
        node.map_or(Ok(Json::Null), |node| Any::of(&node).to_json()).map_err(Failure::new)?
    } else {
        request.0.get("value").cloned().unwrap_or_default()
    };
    match structure(&json, &set, &value, &env) {
        Ok(value) => {
            // Format numbers as in notification requests: 1000, not 1000.0.
            let mut text = String::new();
            write_value(&mut text, &value);
            Ok(fields([("value", serde_json::from_str(&text).map_err(Failure::new)?)]))
        }
        Err(error) => Err(Failure::new(error).with("value", "")),
    }
}

/// Returns the named templates: the defaults, unless `no_defaults` is set, and the request's own.
pub(super) fn set(request: &ProbeRequest) -> Result<Set, Failure> {
    let mut set = if request.flag("no_defaults") { Set::new() } else { Set::with_defaults() };
    for text in request.texts("templates")? {
        set.parse("", &text).map_err(|error| Failure::at("templates", error))?;
    }
    Ok(set)
}

/// Returns the template data and, if it was built from alerts, its JSON form.
fn value(request: &ProbeRequest) -> Result<(Value, Option<Json>), Failure> {
    if let Some(raw) = request.get("raw") {
        return Ok((Value::from_json(raw), None));
    }
    if let Some(data) = request.get("data") {
        let data = campana_template::Data::from_json(&data.to_string()).map_err(Failure::new)?;
        return Ok((Value::Data(data.into()), None));
    }
    if request.get("alerts").is_none() {
        return Ok((Value::Nil, None));
    }
    let value = Value::Data(data::template_data(request)?.into());
    let shown = Set::new().render("{{ toJson . }}", &value, &Env::default());
    let shown = shown.map_err(Failure::new)?;
    let shown: Json = serde_json::from_str(&shown).map_err(Failure::new)?;
    Ok((value, Some(shown)))
}

/// `duration`: parses a duration and prints it again.
pub(super) fn duration(request: &ProbeRequest) -> ProbeResult {
    let input = request.text("input")?;
    let result = if request.text("unit")? == "go" {
        duration::parse_go(&input).map(|ns| (ns, duration::format_go(ns)))
    } else {
        duration::parse_prometheus(&input).map(|span| {
            let ns = i64::try_from(span.as_nanos()).unwrap_or(i64::MAX);
            (ns, duration::format_prometheus(span))
        })
    };
    match result {
        Ok((ns, text)) => Ok(fields([("ns", ns.into()), ("string", text.into())])),
        Err(error) => Err(Failure::new(error).with("ns", 0).with("string", "0s")),
    }
}

/// `truncate`: truncates a string.
pub(super) fn truncate(request: &ProbeRequest) -> ProbeResult {
    let input = request.text("input")?;
    let max = request.get("n").and_then(Json::as_i64).unwrap_or(0);
    let max = usize::try_from(max).unwrap_or(0);
    let (output, truncated) = match &*request.text("unit")? {
        "bytes" => truncate_bytes(&input, max),
        "" | "runes" => truncate_chars(&input, max),
        unit => return Err(Failure::new(format!("there is no unit {unit:?}"))),
    };
    Ok(fields([("output", output.as_ref().into()), ("truncated", truncated.into())]))
}
