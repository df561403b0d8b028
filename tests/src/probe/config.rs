//! Probe operations for configurations and time intervals.

use std::time::Duration;

use campana_config::{Config, LoadOptions, Origin, RequiredFiles, Rollback};
use campana_host::{files, trust};
use campana_model::interval::Spec;
use serde_json::{Map, Value as Json, json};

use super::{Failure, ProbeRequest, ProbeResult, fields, time};

/// Loads the configuration in the request's `yaml` field.
pub(super) fn load(request: &ProbeRequest) -> Result<Config, Failure> {
    load_text(request, &request.bytes("yaml")?)
}

/// Loads a minimal configuration that ends with `keys`, and the request's `yaml` as their value.
pub(super) fn load_below(request: &ProbeRequest, keys: &str) -> Result<Config, Failure> {
    let mut text = format!("route: {{receiver: r}}\nreceivers: [{{name: r}}]\n{keys}\n");
    for line in request.text("yaml")?.lines().filter(|line| *line != "---") {
        text += &format!("    {line}\n");
    }
    load_text(request, text.as_bytes())
}

fn load_text(request: &ProbeRequest, text: &[u8]) -> Result<Config, Failure> {
    let rules = LoadOptions { mode: request.mode()?, retention: Duration::from_secs(120 * 3600) };
    let origin = Origin { file: "config.yml", directory: "" };
    campana_config::load(text, &origin, &rules).map_err(|error| Failure::at("load", error))
}

/// `config`: reads a configuration and prints it again.
pub(super) fn config(request: &ProbeRequest) -> ProbeResult {
    let mut config = load(request)?;
    let names: Vec<&str> = config.receivers.iter().map(|receiver| &*receiver.name).collect();
    let mut response = fields([("yaml", (&*config.original).into()), ("receivers", names.into())]);
    if request.flag("build") {
        let fail = |error: String| Failure::at("templates", error);
        let found = files::glob(&config.template_globs).map_err(fail)?;
        config = config.complete(&found).map_err(|error| fail(error.to_string()))?;
        let needs = RequiredFiles { globs: Vec::new(), ..config.needs() };
        trust::check_and_read_files(&needs, |_| {}).map_err(|error| Failure::at("build", error))?;
        let mut built = Map::new();
        for receiver in &config.receivers {
            let names = receiver.integrations.iter().map(|i| format!("{}[{}]", i.name, i.index));
            built.insert(receiver.name.to_string(), names.collect::<Vec<_>>().into());
        }
        response.insert("integrations".into(), built.into());
    }
    if let Some(minor) = request.get("rollback").and_then(|it| it.as_u64()?.try_into().ok()) {
        let found = Rollback::of(&config, "", &request.bytes("yaml")?, &[], minor);
        response.insert("obstacles".into(), found.obstacles.into());
    }
    if !config.warnings.is_empty() {
        let warnings: Vec<String> = config.warnings.iter().map(ToString::to_string).collect();
        response.insert("warnings".into(), warnings.into());
    }
    Ok(response)
}

/// `timeinterval`: parses time intervals and tests which of them contain the given times.
pub(super) fn intervals(request: &ProbeRequest) -> ProbeResult {
    // Alertmanager's probe has only one stage here, and does not name it.
    let config = load_below(request, "time_intervals:\n- name: i\n  time_intervals:")
        .map_err(|failure| Failure::new(failure.error))?;
    let specs = &config.intervals.get("i").expect("it is defined above").specs;
    let (_, printed) = config.original.split_once("\n  time_intervals:").expect("it is printed");
    let printed = printed.trim_start().replace("\n  ", "\n");
    let mut contains = Vec::new();
    let mut which = Vec::new();
    for text in request.texts("times")? {
        let at = time(&text)?.at;
        let holding: Vec<usize> =
            (0..).zip(specs).filter(|(_, spec)| spec.contains(at)).map(|(i, _)| i).collect();
        contains.push(!holding.is_empty());
        which.push(holding);
    }
    Ok(fields([
        ("contains", contains.into()),
        ("which", json!(which)),
        ("yaml", printed.into()),
        ("json", specs.iter().map(spec).collect::<Vec<_>>().into()),
    ]))
}

fn spec(spec: &Spec) -> Json {
    let mut map = Map::new();
    let mut put = |key: &str, texts: Option<Vec<Json>>| {
        if let Some(texts) = texts.filter(|texts| !texts.is_empty()) {
            map.insert(key.into(), texts.into());
        }
    };
    fn texts<T: ToString>(list: &Option<Vec<T>>) -> Option<Vec<Json>> {
        list.as_ref().map(|list| list.iter().map(|range| range.to_string().into()).collect())
    }
    let times = spec.times.as_ref().map(|times| {
        let show = |range: &campana_model::interval::TimeRange| {
            json!({"start_time": range.start_text(), "end_time": range.end_text()})
        };
        times.iter().map(show).collect()
    });
    put("times", times);
    put("weekdays", texts(&spec.weekdays));
    put("days_of_month", texts(&spec.days_of_month));
    put("months", texts(&spec.months));
    put("years", texts(&spec.years));
    if let Some(zone) = &spec.location {
        map.insert("location".into(), zone.name().into());
    }
    map.into()
}
