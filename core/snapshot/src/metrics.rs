//! Counters as plain fields, and the text format Prometheus reads.
//!
//! [`Metrics`] belongs to the node, and every view carries a copy. [`Traffic`] belongs to the
//! runtime's HTTP server, behind a lock. [`Process`] holds figures that only the runtime can read.
//! A scrape collects all three on one [`Page`].

mod collect;
mod gossip;
mod journal;
mod notifications;
mod process;
mod recorder;
#[cfg(test)]
mod tests;
mod text;
mod traffic;

use alloc::{collections::BTreeMap, string::String, sync::Arc};

pub use self::{
    gossip::Gossip,
    journal::Journal,
    notifications::{INTEGRATIONS, Notifications, Suppressed},
    process::Process,
    recorder::Recorder,
    text::{Family, Kind, Label, Page},
    traffic::{ConcurrencyLimitReached, RefusedPost, Traffic, handler_label, scrape},
};
pub use campana_base::metric::{Counter, FailureReason, Gauge, Histogram, SECONDS, Summary};

use campana_base::{metric::METRIC_LABEL_VALUES_MAX, time::Timestamp};
use campana_config::settings::MetricLabels;

/// The label value that aggregates all values beyond [`METRIC_LABEL_VALUES_MAX`].
const OVERFLOW: &str = "__overflow__";

/// Numbers of unresolved alerts in groups, by state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AlertStates {
    /// Neither silenced nor inhibited.
    pub active: u64,
    /// Silenced or inhibited.
    pub suppressed: u64,
    /// Not yet evaluated.
    pub unprocessed: u64,
}

/// Metrics of the silences.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Silences {
    /// Silences that have not started.
    pub pending: u64,
    /// Active silences.
    pub active: u64,
    /// Expired silences that are still retained.
    pub expired: u64,
    /// Silences in the state.
    pub state_size: u64,
    /// Silences whose matchers are compiled.
    pub matcher_index_size: u64,
    /// Entries of the index by version.
    pub version_index_size: u64,
    /// Entries that garbage collection failed to process.
    pub gc_errors: Counter,
    /// Silences whose matchers did not compile when they were indexed.
    pub compile_errors_index: Counter,
    /// Silences whose matchers did not compile when they were loaded.
    pub compile_errors_load: Counter,
    /// Silences that queries scanned.
    pub scanned: Counter,
    /// Silences that queries skipped because they knew them already.
    pub skipped: Counter,
    /// The metrics that silences have in common with the notification log.
    pub store: Store,
}

/// Metrics of a persistent store.
#[derive(Clone, Debug, PartialEq)]
pub struct Store {
    gc: Summary,
    snapshot: Summary,
    snapshot_bytes: u64,
    maintenance: Counter,
    maintenance_errors: Counter,
    queries: Counter,
    query_errors: Counter,
    query_seconds: Histogram<11>,
    propagated: Counter,
}

impl Default for Store {
    fn default() -> Self {
        Self {
            gc: Summary::default(),
            snapshot: Summary::default(),
            snapshot_bytes: 0,
            maintenance: Counter::default(),
            maintenance_errors: Counter::default(),
            queries: Counter::default(),
            query_errors: Counter::default(),
            query_seconds: Histogram::new(&SECONDS),
            propagated: Counter::default(),
        }
    }
}

impl Store {
    /// Records a query and whether it failed. For the notification log a miss is a failure.
    pub fn record_query(&mut self, seconds: f64, ok: bool) {
        self.queries.increase();
        self.query_seconds.observe(seconds);
        if !ok {
            self.query_errors.increase();
        }
    }

    /// Records successful queries with a duration of zero, since the deterministic core cannot
    /// measure one.
    pub fn record_queries(&mut self, count: u64) {
        self.queries.add(count);
        self.query_seconds.observe_zeros(count);
    }

    /// Records a garbage collection.
    pub fn record_gc(&mut self, seconds: f64) {
        self.gc.observe(seconds);
    }

    /// Records a snapshot that was written.
    pub fn record_snapshot(&mut self, seconds: f64, bytes: u64) {
        self.snapshot.observe(seconds);
        self.snapshot_bytes = bytes;
    }

    /// Records a round of maintenance (garbage collection and snapshot).
    pub fn record_maintenance(&mut self, ok: bool) {
        self.maintenance.increase();
        if !ok {
            self.maintenance_errors.increase();
        }
    }

    /// Records a message that was relayed to peers.
    pub fn record_propagated(&mut self) {
        self.propagated.increase();
    }
}

/// The node's metrics.
#[derive(Clone, Debug, PartialEq)]
pub struct Metrics {
    detail: MetricLabels,
    received_firing: Counter,
    received_resolved: Counter,
    invalid: Counter,
    alerts: Option<BTreeMap<Arc<str>, AlertStates>>,
    alert_limit: u64,
    limited: Arc<BTreeMap<Arc<str>, Counter>>,
    escalation_steps: Arc<BTreeMap<Arc<str>, Counter>>,
    subscriber_writes: Counter,
    receivers: u64,
    integrations: u64,
    inhibition_rules: u64,
    config_hash: u64,
    broken_templates: u64,
    skipped_entries: u64,
    reload_ok: bool,
    /// Why an automatic reload is held back.
    reload_hold: Option<Arc<str>>,
    reload_ok_at: Option<Timestamp>,
    groups: u64,
    processing: Summary,
    group_limit_reached: Counter,
    group_retries: Counter,
    group_given_up: Counter,
    ignored_inputs: Counter,
    cluster_enabled: bool,
    /// Notifications by integration.
    pub notifications: Notifications,
    /// The silences.
    pub silences: Silences,
    /// The notification log.
    pub nflog: Store,
    /// The journal.
    pub journal: Journal,
    /// Gossip.
    pub gossip: Gossip,
    /// The event recorder, if it is on.
    pub recorder: Option<Arc<Recorder>>,
}

impl Default for Metrics {
    fn default() -> Self {
        Self::new(MetricLabels::default())
    }
}

impl Metrics {
    /// Creates metrics at zero, with no configuration loaded yet.
    pub fn new(detail: MetricLabels) -> Self {
        Self {
            detail,
            received_firing: Counter::default(),
            received_resolved: Counter::default(),
            invalid: Counter::default(),
            alerts: None,
            alert_limit: 0,
            limited: Arc::default(),
            escalation_steps: Arc::default(),
            subscriber_writes: Counter::default(),
            receivers: 0,
            integrations: 0,
            inhibition_rules: 0,
            config_hash: 0,
            broken_templates: 0,
            skipped_entries: 0,
            reload_ok: false,
            reload_hold: None,
            reload_ok_at: None,
            groups: 0,
            processing: Summary::default(),
            group_limit_reached: Counter::default(),
            group_retries: Counter::default(),
            group_given_up: Counter::default(),
            ignored_inputs: Counter::default(),
            cluster_enabled: false,
            notifications: Notifications::new(detail.receiver_names),
            silences: Silences::default(),
            nflog: Store::default(),
            journal: Journal::default(),
            gossip: Gossip::default(),
            recorder: None,
        }
    }

    /// Returns which optional labels are on.
    pub const fn detail(&self) -> MetricLabels {
        self.detail
    }

    /// Records a batch of alerts that came through the API.
    pub fn record_received_many(&mut self, firing: u64, resolved: u64) {
        self.received_firing.add(firing);
        self.received_resolved.add(resolved);
    }

    /// Records alerts that were refused because they are not valid.
    pub fn record_invalid(&mut self, count: u64) {
        self.invalid.add(count);
    }

    /// Records an alert that was refused because too many share its name.
    pub fn record_limited(&mut self, alertname: &str) {
        let name = if self.detail.alert_names { alertname } else { "" };
        let limited = Arc::make_mut(&mut self.limited);
        if let Some(counter) = limited.get_mut(name) {
            return counter.increase();
        }
        let full = limited.len() >= METRIC_LABEL_VALUES_MAX;
        limited.entry(Arc::from(if full { OVERFLOW } else { name })).or_default().increase();
    }

    /// Records `count` escalation steps that an integration of a receiver accepted. A count of zero
    /// only creates the series.
    pub fn record_escalation_steps(&mut self, receiver: &Arc<str>, count: u64) {
        let all = Arc::make_mut(&mut self.escalation_steps);
        let is_full = all.len() >= METRIC_LABEL_VALUES_MAX && !all.contains_key(receiver);
        all.entry(if is_full { OVERFLOW.into() } else { receiver.clone() }).or_default().add(count);
    }

    /// Removes the series of the receivers that no longer exist.
    pub fn retain_receivers(&mut self, exists: impl Fn(&str) -> bool) {
        if !self.escalation_steps.is_empty() {
            Arc::make_mut(&mut self.escalation_steps).retain(|name, _| exists(name));
        }
    }

    /// Records alerts handed to the inhibitor and to the dispatcher.
    pub fn record_subscriber_writes(&mut self, count: u64) {
        self.subscriber_writes.add(count);
    }

    /// Sets the maximum number of alerts per alertname. 0 means no limit.
    pub fn set_alert_limit(&mut self, limit: u64) {
        self.alert_limit = limit;
    }

    /// Sets the numbers of alerts in groups, each alert counted once.
    pub fn set_alerts(&mut self, states: AlertStates) {
        self.alerts = Some(BTreeMap::from([(Arc::from(""), states)]));
    }

    /// Sets the numbers of alerts by group key. Groups of the same key are added up.
    pub fn set_group_alerts(&mut self, groups: impl IntoIterator<Item = (Arc<str>, AlertStates)>) {
        let mut alerts: BTreeMap<Arc<str>, AlertStates> = BTreeMap::new();
        for (key, states) in groups {
            let full = alerts.len() >= METRIC_LABEL_VALUES_MAX && !alerts.contains_key(&key);
            let sum = alerts.entry(if full { Arc::from(OVERFLOW) } else { key }).or_default();
            sum.active += states.active;
            sum.suppressed += states.suppressed;
            sum.unprocessed += states.unprocessed;
        }
        self.alerts = Some(alerts);
    }

    /// Records an applied configuration: its hash (see [`campana_base::hash::config_hash`]), the
    /// time, and its numbers of receivers that routes use, of their integrations, and of inhibition
    /// rules.
    pub fn record_reload(
        &mut self,
        hash: u64,
        at: Timestamp,
        receivers: u64,
        integrations: u64,
        inhibition_rules: u64,
    ) {
        self.config_hash = hash;
        (self.reload_ok, self.reload_hold) = (true, None);
        self.reload_ok_at = Some(at);
        self.receivers = receivers;
        self.integrations = integrations;
        self.inhibition_rules = inhibition_rules;
    }

    /// Sets how many templates of the active configuration are certain to fail.
    pub fn set_broken_templates(&mut self, count: u64) {
        self.broken_templates = count;
    }

    /// Sets how many optional entries of the extensions file are skipped.
    pub(crate) const fn set_skipped_entries(&mut self, count: u64) {
        self.skipped_entries = count;
    }

    /// Returns when the active configuration was loaded.
    pub const fn reloaded_at(&self) -> Option<Timestamp> {
        self.reload_ok_at
    }

    /// Returns whether the last attempt to load the configuration failed.
    pub const fn has_failed_to_reload(&self) -> bool {
        !self.reload_ok && self.reload_ok_at.is_some()
    }

    /// Records a configuration that was refused.
    pub fn record_reload_failed(&mut self) {
        (self.reload_ok, self.reload_hold) = (false, None);
    }

    /// Records that an automatic reload is held back, which counts as a failure.
    pub fn record_reload_held(&mut self, reason: &str) {
        (self.reload_ok, self.reload_hold) = (false, Some(reason.into()));
    }

    /// Returns why an automatic reload is held back, if one is.
    pub fn reload_hold(&self) -> Option<&str> {
        self.reload_hold.as_deref()
    }

    /// Sets the number of groups.
    pub fn set_groups(&mut self, groups: u64) {
        self.groups = groups;
    }

    /// Records alerts that were routed to their groups, with a duration of zero.
    pub fn record_processed_many(&mut self, count: u64) {
        self.processing.count += count;
    }

    /// Records an I/O result for a cancelled or unknown request.
    pub fn record_ignored_input(&mut self) {
        self.ignored_inputs.increase();
    }

    /// Sets whether this instance gossips with others.
    pub fn set_cluster_enabled(&mut self, on: bool) {
        self.cluster_enabled = on;
    }

    /// Appends these metrics in the text format. To include others, collect them on a [`Page`].
    pub fn write_text(&self, out: &mut String) {
        let mut page = Page::new();
        self.collect(&mut page);
        page.write_text(&[], out);
    }
}
