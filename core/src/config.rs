//! The configuration file: raw as typed, then resolved.
//!
//! [`load`] reads Alertmanager's file format in two phases. The first ([`raw`]) reads each section
//! by itself, with the place of everything; the second looks names up across sections and builds
//! what the node runs on. A file that needs a part this version does not have is refused, never
//! half obeyed.

mod advice;
mod client;
mod declarations;
mod dump;
mod error;
pub mod glob;
mod invisible;
pub mod parts;
mod place;
pub mod raw;
mod resolve;
mod share;
mod templates;
mod tls;
mod web;

use alloc::{
    borrow::{Cow, ToOwned as _},
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

pub use self::{
    advice::{advise, real_repeat_interval},
    client::http_client,
    declarations::declarations,
    error::ConfigError,
    share::shareable,
    templates::{Needs, TemplateFile, is_undefined_template},
    tls::{ClientAuth, GossipTls, ServerTls, gossip_tls},
    web::{Rate, Web, web},
};
pub use crate::schema::Warning;
use crate::{
    hash::config_hash,
    inhibit,
    interval::Intervals,
    label::{Labels, Mode},
    limits::CONFIG_BYTES_MAX,
    notify::Integration,
    route,
    schema::Context,
    template,
    time::{Timestamp, zone::LocalZone},
    wire::text,
    yaml::{self, Abort, At, Log, Problem},
};

/// A configuration that the node can run on.
#[derive(Clone, Debug)]
pub struct Config {
    /// The effective configuration as YAML: defaults filled in, secrets shown as `<secret>`.
    pub original: Arc<str>,
    /// The number that `alertmanager_config_hash` shows, made of the text as loaded.
    pub hash: u64,
    /// How long an alert without an end stays active after its last post.
    pub resolve_timeout: Duration,
    /// The routing tree.
    pub tree: route::Tree,
    /// The receivers in the order of the file.
    pub receivers: Vec<Receiver>,
    /// The inhibition rules in the order of the file.
    pub inhibit_rules: Vec<inhibit::Rule>,
    /// All named time intervals.
    pub intervals: Intervals,
    /// The patterns of the files with templates, in the order of the file.
    pub template_globs: Vec<String>,
    /// The templates of all texts; `None` until [`Config::complete`] has taken in the files.
    pub templates: Option<template::Set>,
    /// How traces are exported, if they are.
    pub tracing: Option<raw::tracing::Tracing>,
    /// Where events are recorded, if the feature is on.
    pub event_recorder: Option<raw::recorder::EventRecorder>,
    /// What is suspicious but legal, to be logged.
    pub warnings: Vec<Warning>,
    /// What of the warnings and of the [advice](advise) means that somebody will not be told, or
    /// not as it is written.
    pub untold: Vec<Warning>,
    /// How many templates of receivers in use are certain to fail.
    pub broken_templates: usize,
    /// The document, for the places of what [`Config::complete`] finds.
    document: Option<Arc<yaml::Node>>,
    /// The zone of the host, for the templates that [`Config::complete`] reads.
    local: LocalZone,
}

impl Config {
    /// Makes `Local` stand for `local` in time intervals and templates. It is UTC otherwise.
    #[must_use]
    pub fn in_zone(mut self, local: &LocalZone) -> Self {
        self.intervals.localize(local);
        self.templates = self.templates.map(|set| set.in_zone(local));
        self.local = local.clone();
        self
    }

    /// Returns the time intervals that mute the groups of a route at a time: those outside of which
    /// it is not active, or those that say so.
    pub fn muted_by(&self, route: &route::Route, at: Timestamp) -> Vec<Arc<str>> {
        let active = &route.active_time_intervals;
        if !active.is_empty() && self.intervals.holding(active, at).is_empty() {
            return active.clone();
        }
        self.intervals.holding(&route.mute_time_intervals, at)
    }

    /// Returns the receiver of a name.
    pub fn receiver(&self, name: &str) -> Option<&Receiver> {
        self.receivers.iter().find(|receiver| *receiver.name == *name)
    }

    /// Returns [`untold`](Self::untold) as [`ConfigError`] prints what is wrong: a line for each,
    /// with the name of the file; empty if there is nothing.
    pub fn untold_text(&self, file: &str) -> String {
        let problems = self.untold.iter().map(|Warning(problem)| problem.clone()).collect();
        ConfigError { file: file.to_owned(), problems }.to_string()
    }
}

/// A receiver and its ways to notify.
#[derive(Clone, Debug, PartialEq)]
pub struct Receiver {
    /// Its name.
    pub name: Arc<str>,
    /// Its labels, always with `name`.
    pub labels: Labels,
    /// Whether the end of an alert that it was told of is told even while the alert is muted.
    pub resolve_muted: bool,
    /// Who is told what it cannot be told.
    pub on_failure: Option<OnFailure>,
    /// Its integrations in the order in which they are built.
    pub integrations: Vec<Arc<Integration>>,
    /// Whether a route refers to it, or a receiver that is used and fails.
    pub used: bool,
}

/// Who is told what a receiver cannot be told, and when.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OnFailure {
    /// The name of the other receiver.
    pub receiver: Arc<str>,
    /// How long the first one is tried before.
    pub after: Duration,
}

/// Where a configuration comes from.
#[derive(Clone, Copy, Debug)]
pub struct Origin<'a> {
    /// What messages call the file.
    pub file: &'a str,
    /// The folder that relative paths start from; empty leaves them as they are.
    pub directory: &'a str,
}

/// What the flags say about reading a configuration.
#[derive(Clone, Copy, Debug)]
pub struct Rules {
    /// How names and matchers are read.
    pub mode: Mode,
    /// How long alerts and notifications are remembered.
    pub retention: Duration,
}

/// Reads a configuration. One that [needs](Config::needs) something from the disk is ready only
/// when [`Config::complete`] has been called.
///
/// # Errors
/// The text is too long, not UTF-8, not YAML, or breaks a rule; see [`ConfigError`].
pub fn load(text: &[u8], origin: &Origin<'_>, rules: &Rules) -> Result<Config, ConfigError> {
    let config = read(text, origin, rules)
        .map_err(|problems| ConfigError { file: origin.file.to_owned(), problems })?;
    if config.needs().is_empty() { config.complete(&[]) } else { Ok(config) }
}

/// Makes the error of a configuration that is sound, and cannot be used.
pub fn refuse(origin: &Origin<'_>, text: &str) -> ConfigError {
    ConfigError { file: origin.file.to_owned(), problems: Vec::from([whole(text.to_owned())]) }
}

/// What messages call the configuration of a server that was given no file.
pub const EMBEDDED: &str = "(embedded default configuration)";

/// Returns the configuration used without a file: alerts are grouped by name and printed to the
/// log.
pub const fn default_text() -> &'static str {
    "\
# Groups alerts by name and writes notifications to the log.
route:
  receiver: log
  group_by: [alertname]
  group_wait: 5s
receivers:
  - name: log
    log_configs:
      - send_resolved: true
"
}

fn read(bytes: &[u8], origin: &Origin<'_>, rules: &Rules) -> Result<Config, Vec<Problem>> {
    let mut config = invisible::read(bytes, |text| parse(text, origin, rules))?;
    config.hash = config_hash(bytes);
    Ok(config)
}

fn parse(text: &str, origin: &Origin<'_>, rules: &Rules) -> Result<Config, Vec<Problem>> {
    let root = yaml::load(text).map_err(|problem| Vec::from([problem]))?;
    let root = root.filter(|root| !root.is_null()).ok_or_else(|| {
        let advice = "add at least `route: {receiver: NAME}` and that receiver";
        Vec::from([whole(alloc::format!("no route provided in config; {advice}"))])
    })?;
    let log = Log::default();
    let context = Context::new(rules.mode, origin.directory);
    let at = At::root(&root, &log);
    let mut file = raw::read(&at, &context).map_err(|Abort(problem)| Vec::from([*problem]))?;
    let problems = log.into_inner();
    if !problems.is_empty() {
        return Err(problems);
    }
    let mut config = resolve::resolve(&mut file, rules, context.warnings.into_inner())?;
    config.untold = context.untold.into_inner();
    config.untold.extend(advice::untold(&config, &root));
    config.document = Some(Arc::new(root));
    Ok(config)
}

fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, Problem> {
    if bytes.len() > CONFIG_BYTES_MAX {
        return Err(whole(alloc::format!(
            "the configuration is too large: {} bytes; the limit is {CONFIG_BYTES_MAX}",
            bytes.len()
        )));
    }
    text::decode(bytes).map_err(|valid| {
        let before = &bytes[..valid];
        let line = 1 + memchr::memchr_iter(b'\n', before).count();
        let column = 1 + before.iter().rev().take_while(|b| **b != b'\n').count();
        Problem {
            line: u32::try_from(line).unwrap_or(u32::MAX),
            column: u32::try_from(column).unwrap_or(u32::MAX),
            path: String::new(),
            text: "yaml: invalid UTF-8; save the file in UTF-8".to_owned(),
        }
    })
}

/// A problem of the file as a whole.
fn whole(text: String) -> Problem {
    Problem { line: 1, column: 1, path: String::new(), text }
}

#[cfg(test)]
mod tests;
