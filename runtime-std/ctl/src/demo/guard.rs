//! Refuses a server on which the demo could notify anybody.

use campana_config::{build::Build, built_in, settings::Settings};
use campana_core::engine::load_config;

use crate::{
    client::Client,
    model::Status,
    session::{Failure, Session},
};

/// Succeeds only for a single campana with the built-in configuration. Changes nothing.
pub(super) fn check(session: &Session, client: &Client) -> Result<(), Failure> {
    let reason = match objection(client) {
        Ok(None) => return Ok(()),
        Ok(Some(reason)) => format!("{reason}, so sample alerts could notify somebody"),
        Err(error) => format!("the server could not be checked: {error}"),
    };
    let (program, url, (name, value)) = (&session.program, client.url(), super::MARKER);
    let fix = if session.switch("stop") {
        format!(
            "Sample alerts end by themselves. To silence them until then:

  {program} silence add {name}={value} -d 2h -c demo --alertmanager.url={url}"
        )
    } else {
        format!(
            "Start a server without a configuration file, and run the demo there:

  campana --storage.path=demo-data --web.listen-address=127.0.0.1:9193 --cluster.listen-address=
  {program} demo --alertmanager.url=http://127.0.0.1:9193"
        )
    };
    Err(format!("refusing to use {url} for the demo: {reason}.\nNothing was changed. {fix}"))
}

fn objection(client: &Client) -> Result<Option<&'static str>, Failure> {
    let status: Status = client.get("/status")?.json("GET /status")?;
    if status.version_info.branch != Build::this().tags {
        return Ok(Some("the server is not campana"));
    }
    // Comparing the whole text covers every output, including those of newer versions.
    let built_in = load_config(&built_in(false), &Settings::from_flags(&[])?)
        .map_err(|error| error.to_string())?;
    let extensions = status.config.extensions.as_deref();
    let metrics = client.get("/metrics")?;
    metrics.check("GET /metrics")?;
    Ok(if extensions.is_some_and(|it| *it != *built_in.extensions().original) {
        Some("the server has an extensions file")
    } else if *status.config.original != *built_in.original {
        Some("the server's configuration is not the built-in default")
    } else if gauge(&metrics.body, "alertmanager_config_hash") != Some(built_in.hash as f64) {
        // Somebody could add a receiver to the file, and reload.
        Some("the server has a configuration file")
    } else if has_peers(&status, &metrics.body) {
        Some("the server has cluster peers")
    } else {
        None
    })
}

fn has_peers(status: &Status, metrics: &str) -> bool {
    // The status lists only the live members, including the server itself.
    let has_failed = gauge(metrics, "alertmanager_cluster_failed_peers") != Some(0.0);
    status.cluster.status != "disabled" && (status.cluster.peers.len() > 1 || has_failed)
}

fn gauge(metrics: &str, name: &str) -> Option<f64> {
    metrics.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok())
}
