//! The `OTEL_*` environment variables, which apply to settings that the configuration omits.

use alloc::{
    collections::BTreeMap,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use campana_client::{Environment, Secret, schema};
use campana_config::raw::tracing::{Tracing, TracingHeader};

/// Looks up an exporter variable. The one for traces takes precedence over the general one.
fn export<'a>(environment: &'a Environment, name: &str) -> Option<&'a str> {
    let names = [["OTEL_EXPORTER_OTLP_TRACES_", name], ["OTEL_EXPORTER_OTLP_", name]];
    let found = names.iter().find_map(|name| environment.get(&*name.concat()));
    found.map(Secret::expose).filter(|value| !value.is_empty())
}

/// Reads `name=value,name=value`, where values are percent-encoded.
fn pairs(text: &str) -> impl Iterator<Item = (String, String)> {
    text.split(',')
        .filter_map(|pair| pair.split_once('='))
        .map(|(name, value)| (name.trim().to_string(), campana_client::url::decode(value.trim())))
}

/// Returns the settings, completed from the environment.
pub(super) fn complete(settings: &Tracing, environment: &Environment) -> Tracing {
    let mut settings = settings.clone();
    if settings.compression.is_empty() && export(environment, "COMPRESSION") == Some("gzip") {
        settings.compression = "gzip".into();
    }
    if settings.timeout.0.is_zero()
        && let Some(millis) = export(environment, "TIMEOUT").and_then(|text| text.parse().ok())
    {
        settings.timeout = schema::PromDuration(Duration::from_millis(millis));
    }
    if settings.headers.is_none()
        && let Some(headers) = export(environment, "HEADERS")
    {
        let header = |(name, value): (String, String)| {
            let secrets = Vec::from([Secret::new(value)]);
            (name, TracingHeader { secrets, ..TracingHeader::default() })
        };
        settings.headers = Some(pairs(headers).map(header).collect());
    }
    settings
}

/// Returns the resource attributes: the service name and those from the environment.
pub(super) fn resource(environment: &Environment) -> BTreeMap<String, String> {
    let set = |name: &str| environment.get(name).map(Secret::expose);
    let mut all: BTreeMap<String, String> =
        set("OTEL_RESOURCE_ATTRIBUTES").into_iter().flat_map(pairs).collect();
    let name = set("OTEL_SERVICE_NAME").filter(|name| !name.is_empty());
    all.insert("service.name".into(), name.unwrap_or("alertmanager").into());
    all
}
