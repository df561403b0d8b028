//! The configuration files, flags and access rules.
//!
//! [`load()`] reads Alertmanager's file format in two phases. The first ([`raw`]) parses each
//! section separately and records source locations; the second resolves names across sections and
//! builds the configuration that the node runs on. A file that needs a feature which this version
//! lacks is rejected, never partly applied.
//!
//! This crate is an internal part of `campana-core`, which has the stable API.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod access;
pub mod build;
pub mod cli;
mod client;
mod connection;
mod credentials;
mod declarations;
mod documents;
mod dump;
pub(crate) mod error;
mod excerpt;
mod expand;
mod extensions;
pub mod glob;
pub mod hold;
mod invisible;
pub(crate) mod lint;
mod load;
mod location;
pub mod outline;
mod own_receivers;
pub mod raw;
mod reader_view;
pub mod recipients;
pub mod recorded;
mod replies;
pub(crate) mod resolve;
mod rollback;
mod route_mutes;
#[cfg(test)]
mod scope_tests;
mod secret_files;
pub mod settings;
#[cfg(test)]
mod setup_tests;
mod share;
pub(crate) mod source;
mod status_text;
mod templates;
mod tls;
mod walk;
pub(crate) mod web;
mod with_settings;

use alloc::{
    borrow::ToOwned as _,
    collections::{BTreeMap, BTreeSet},
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use once_cell::race::OnceBox;

pub use self::{
    client::http_client,
    declarations::sections,
    error::{CONFIG_PROBLEMS_MAX, ConfigError},
    expand::Expansion,
    extensions::{
        Extensions, SERVER_EXTENSIONS, join_extensions, keep_extensions, split_extensions,
    },
    lint::{lint_warnings, real_repeat_interval},
    load::{Warnings, load, load_with, refuse},
    raw::limit::Limit,
    reader_view::is_reader,
    share::{Selector, ShareError, rewrite_selectors, shareable},
    source::CONFIG_BYTES_MAX,
    templates::{RequiredFiles, TemplateFile},
    tls::{ClientAuth, GossipTls, ServerTls, gossip_tls},
    web::{Rate, Web, web},
    with_settings::{load_config, load_routing, load_without_files},
};
#[doc(hidden)]
pub use self::{
    documents::split_documents, hold::has_settings, invisible::explain as explain_invisible,
    rollback::Rollback, status_text::main_of_status_text,
};
pub use campana_client::schema::Warning;

use campana_base::{
    map::Map,
    time::{Timestamp, zone::LocalZone},
};
use campana_client::redactor::Redactor;
use campana_integrations::Integration;
use campana_labels::{Labels, Mode};
use campana_model::{
    digest_key::{PERSON_ON_CALL, digest_key, schedules_digest_key},
    inhibit,
    interval::Intervals,
    nflog,
    on_call::{MaintenanceWindow, OnCallStore, Overrides, Roster, escalation::Schedule},
    route,
};

/// A configuration that the node can run on.
#[derive(Clone, Debug)]
pub struct Config {
    /// The effective configuration as YAML: defaults filled in, secrets shown as `<secret>`.
    pub original: Arc<str>,
    /// The value of `alertmanager_config_hash`, computed from the file as loaded.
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
    /// The glob patterns of the template files, in the order of the file.
    pub template_globs: Vec<String>,
    /// The template definitions; `None` until [`Config::complete`] has parsed the template files.
    pub templates: Option<campana_template::Set>,
    /// The trace export settings, if tracing is configured.
    pub tracing: Option<raw::tracing::Tracing>,
    /// Where events are recorded, if the feature is on.
    pub event_recorder: Option<raw::recorder::EventRecorder>,
    /// Warnings about valid but suspicious settings, to be logged.
    pub warnings: Vec<Warning>,
    /// The warnings and [lint warnings](lint_warnings) which mean that a notification will not be
    /// sent, or not as configured.
    pub untold: Vec<Warning>,
    /// The subset of those for which `check-config` fails: campana's own settings that are certain
    /// to notify nobody. A server only logs them, so that an upgrade cannot keep it from starting.
    pub failures: Vec<Warning>,
    /// How many templates of receivers in use are certain to fail.
    pub broken_templates: usize,
    /// The YAML document, for the source locations of warnings from [`Config::complete`].
    document: Option<Arc<campana_yaml::Node>>,
    /// The host's time zone, for the templates that [`Config::complete`] parses.
    #[doc(hidden)]
    pub local: LocalZone,
    replies: replies::ReplySettings,
    extensions: Extensions,
    /// See [`lint_warnings`].
    lints: Vec<Warning>,
    path_locations: Arc<secret_files::PathLocations>,
    /// It is computed when it is first needed.
    reader_view: Arc<OnceBox<reader_view::ReaderView>>,
    /// The values that were taken from the environment.
    #[doc(hidden)]
    pub expanded: Redactor,
    /// The index of each receiver.
    receiver_indexes: Map<Arc<str>, usize>,
    /// The receivers as the files have them, for the comparison with other configurations.
    #[doc(hidden)]
    pub outline: Arc<outline::Outline>,
    /// The `limit` of the receivers that have one.
    #[doc(hidden)]
    pub limits: BTreeMap<String, Limit>,
    /// Whether each template file has any template.
    template_files: BTreeMap<String, bool>,
    /// The integrations that a simulation has replaced, by receiver.
    #[doc(hidden)]
    pub replaced: BTreeMap<Arc<str>, Vec<Arc<Integration>>>,
}

impl Config {
    /// Returns the settings of the extensions file.
    pub const fn extensions(&self) -> &Extensions {
        &self.extensions
    }

    /// Returns the rules of the extensions file's `access` section.
    #[doc(hidden)]
    pub const fn access_rules(&self) -> Option<&Arc<access::Rules>> {
        self.extensions.access.as_ref()
    }

    /// Returns [`original`](Self::original), [joined](join_extensions) with the extensions file if
    /// there is one. It can be loaded again.
    pub fn joined_original(&self) -> Arc<str> {
        let Some(name) = &self.extensions.file else { return self.original.clone() };
        // The paths in the text are already resolved against the directory.
        let name = name.rsplit('/').next().unwrap_or_default();
        let (main, extensions) = (self.original.as_bytes(), self.extensions.original.as_bytes());
        String::from_utf8_lossy(&join_extensions(main, name, extensions)).into()
    }

    /// Returns the function that says when steps are due.
    #[inline]
    #[doc(hidden)]
    pub fn step_schedule<'a>(&'a self, records: &'a OnCallStore, now: Timestamp) -> Schedule<'a> {
        let Extensions { steps: escalations, schedules, .. } = &self.extensions;
        Schedule { escalations, schedules, intervals: &self.intervals, records, now }
    }

    /// Returns the function that says who is on call, given these overrides.
    pub const fn roster<'a>(&'a self, overrides: &'a Overrides) -> Roster<'a> {
        Roster { schedules: &self.extensions.schedules, intervals: &self.intervals, overrides }
    }

    /// Returns the maintenance windows that mute a label set at a time, in the order of the file.
    pub fn muting_windows<'a>(
        &'a self,
        labels: &Labels,
        at: Timestamp,
    ) -> impl Iterator<Item = &'a Arc<MaintenanceWindow>> + use<'a> {
        let matching = self.extensions.maintenance_windows.matching(labels);
        matching.filter(move |it| it.is_active(&self.intervals, at))
    }

    /// Returns whether a maintenance window mutes a label set at a time.
    #[inline]
    #[doc(hidden)]
    pub fn is_in_maintenance(&self, labels: &Labels, at: Timestamp) -> bool {
        !self.extensions.maintenance_windows.is_empty()
            && self.muting_windows(labels, at).next().is_some()
    }

    /// Removes the heartbeats whose names `keep` rejects, for a simulation that lacks their beats.
    #[doc(hidden)]
    pub fn retain_heartbeats(&mut self, keep: impl Fn(&str) -> bool) {
        self.extensions.heartbeats = self.extensions.heartbeats.retained(keep);
    }

    /// Returns whether the files are all that a server would have. Without an extensions file, or
    /// with skipped optional entries, a server may have more integrations and routes.
    const fn has_all_files(&self) -> bool {
        self.extensions.file.is_some() && self.extensions.skipped.is_empty()
    }

    /// Makes the warnings about the extensions file name it.
    fn relocate_warnings(&mut self) {
        for list in [&mut self.warnings, &mut self.untold, &mut self.lints, &mut self.failures] {
            // The receivers of a channel all have its warnings.
            let mut seen = BTreeSet::new();
            list.retain_mut(|Warning(problem)| {
                let is_relocated = source::is_in_extensions_file(problem);
                self.extensions.relocate(problem);
                !is_relocated || seen.insert(problem.text.clone())
            });
        }
    }

    /// Formats a warning as `FILE:LINE:COLUMN: ...`. `file` is the name of the main file.
    pub fn warning_text(&self, file: &str, Warning(problem): &Warning) -> String {
        error::locate(file, problem)
    }

    /// Sets the time zone that `Local` refers to in time intervals and templates. The default is
    /// UTC.
    #[must_use]
    pub fn in_zone(mut self, local: &LocalZone) -> Self {
        self.intervals.localize(local);
        self.templates = self.templates.map(|set| set.in_zone(local));
        self.local = local.clone();
        self
    }

    /// Returns the receiver with this name.
    pub fn receiver(&self, name: &str) -> Option<&Receiver> {
        let indexed = self.receiver_indexes.get(name).map(|at| self.receivers.get(*at));
        match indexed {
            Some(Some(found)) if *found.name == *name => Some(found),
            None if self.receiver_indexes.len() == self.receivers.len() => None,
            // The list is public, so a program may have changed it.
            _ => self.receivers.iter().find(|receiver| *receiver.name == *name),
        }
    }

    /// Returns whether a receiver has neither integrations nor an `on_call` key.
    pub fn discards(&self, receiver: &str) -> bool {
        self.receiver(receiver).is_none_or(|it| it.integrations.is_empty())
            && self.extensions.schedules.target(receiver).is_none()
    }

    /// Returns whether the files give a receiver an `on_failure`.
    #[doc(hidden)]
    pub fn sets_on_failure(&self, receiver: &str) -> bool {
        let on_failure = self.receiver(receiver).and_then(|own| own.on_failure.as_ref());
        on_failure.is_some_and(|on_failure| !on_failure.is_default)
    }

    /// Returns the notification rate limit of a receiver, if it has one.
    #[inline]
    #[doc(hidden)]
    pub fn limit(&self, receiver: &str) -> Option<Limit> {
        self.limits.get(receiver).copied()
    }

    /// Returns whether the notifications of a log key are calls that take turns.
    #[doc(hidden)]
    pub fn queues_calls(&self, key: &nflog::Key) -> bool {
        let follower =
            self.limit(&key.receiver).and_then(|_| self.integration(key)?.kind.follower());
        follower.is_some_and(|it| !it.called_numbers().is_empty())
    }

    /// Returns whether a receiver has on-call settings but no alerts, as after it was renamed in
    /// only one file.
    #[doc(hidden)]
    pub fn is_detached(&self, receiver: &Receiver) -> bool {
        !receiver.used && self.extensions.escalates(&receiver.name)
    }

    /// Returns a receiver's integrations as the files have them. Those of a simulation do not show
    /// whether a reload has edited or moved one.
    #[doc(hidden)]
    pub fn as_written<'a>(&'a self, receiver: &'a Receiver) -> &'a [Arc<Integration>] {
        self.replaced.get(&receiver.name).unwrap_or(&receiver.integrations)
    }

    /// Returns the integration of a log key.
    #[doc(hidden)]
    pub fn integration(&self, key: &nflog::Key) -> Option<&Arc<Integration>> {
        let mut all = self.receiver(&key.receiver)?.integrations.iter();
        all.find(|it| *it.name == *key.integration && it.index == key.index)
    }

    /// Returns whether the integration of a log key exists and has `send_resolved`.
    #[doc(hidden)]
    pub fn sends_resolved(&self, key: &nflog::Key) -> bool {
        self.integration(key).is_some_and(|it| it.send_resolved)
    }

    /// Formats [`untold`](Self::untold) like a [`ConfigError`]: one line per warning, with the file
    /// name. The result is empty if there is no such warning.
    pub fn missed_notifications_text(&self, file: &str) -> String {
        let problems = self.untold.iter().map(|Warning(problem)| problem.clone()).collect();
        ConfigError { file: file.to_owned(), problems }.to_string()
    }
}

/// Returns the position of each receiver by its name.
fn index_receivers(receivers: &[Receiver]) -> Map<Arc<str>, usize> {
    let mut indexes = Map::new();
    receivers.iter().zip(0..).for_each(|(it, at)| _ = indexes.insert(it.name.clone(), at));
    indexes
}

/// A receiver and its integrations.
#[derive(Clone, Debug, PartialEq)]
pub struct Receiver {
    /// Its name.
    pub name: Arc<str>,
    /// Its labels, always with `name`.
    pub labels: Labels,
    /// Whether a delivered alert gets its resolved notification even while the alert is muted.
    pub resolve_muted: bool,
    /// Whether the files set `resolve_muted`.
    pub sets_resolve_muted: bool,
    /// The fallback receiver for alerts that this receiver cannot deliver. With an `on_call` key,
    /// the default is the fallback of its schedule.
    pub on_failure: Option<OnFailure>,
    /// Its integrations in the order in which they are built.
    pub integrations: Vec<Arc<Integration>>,
    /// Whether a route or one of its escalations refers to it, or it is the fallback of a receiver
    /// in use.
    pub used: bool,
}

impl Receiver {
    /// Returns the notification log keys of all its integrations for a group.
    pub fn log_keys(&self, group_key: Arc<str>) -> impl Iterator<Item = nflog::Key> {
        self.integrations.iter().map(move |it| it.log_key(&group_key, &self.name))
    }

    /// Returns the group key of the digest that its fallback receiver gets, if it has one, and the
    /// name by which that digest calls it.
    #[doc(hidden)]
    pub fn digest(&self) -> Option<(Arc<str>, &str)> {
        Some(match self.on_failure.as_ref()? {
            OnFailure { is_default: true, receiver, .. } => {
                (schedules_digest_key(receiver).into(), PERSON_ON_CALL)
            }
            OnFailure { is_default: false, .. } => (digest_key(&self.name).into(), &self.name),
        })
    }
}

/// The fallback for alerts that a receiver cannot deliver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OnFailure {
    /// The name of the fallback receiver.
    pub receiver: Arc<str>,
    /// How long the original receiver is tried before the fallback is notified.
    pub after: Duration,
    /// Whether it is the fallback of a schedule, which gives way to any `on_failure`.
    pub is_default: bool,
}

/// Where a configuration comes from.
#[derive(Clone, Copy, Debug)]
pub struct Origin<'a> {
    /// The name of the file in messages.
    pub file: &'a str,
    /// The base directory of relative paths; if empty, they are left unchanged.
    pub directory: &'a str,
}

/// The flags that affect how a configuration is loaded.
#[derive(Clone, Copy, Debug)]
pub struct LoadOptions {
    /// How label names and matchers are parsed.
    pub mode: Mode,
    /// How long alerts and notification log entries are retained.
    pub retention: Duration,
}

/// The label of the sample alerts of `campanactl demo`. Only a server with the
/// [built-in](built_in) configuration takes them, and only such a server restores them.
pub const DEMO_LABEL: (&str, &str) = ("source", "campanactl-demo");

/// The name of the configuration in messages when the server was given no file.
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

/// Returns what a server loads without `--config.file`. Unless it has an extensions file, it gets
/// a schedule and an escalation for the alerts of `campanactl demo`, which also only log.
pub fn built_in(has_extensions_file: bool) -> Vec<u8> {
    let (main, demo) = (default_text().as_bytes(), include_bytes!("demo.yml"));
    if has_extensions_file { main.into() } else { join_extensions(main, "(built-in)", demo) }
}

#[cfg(test)]
mod tests;
