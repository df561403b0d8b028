//! The parts of the [`Settings`] that are not a single flag.

use alloc::{string::String, vec::Vec};
use core::time::Duration;

use serde::{Deserialize, Serialize};

pub use super::flags::Settings;

use campana_base::time::zone::LocalZone;
use campana_client::Environment;
use campana_labels::Mode;

/// Something that a runtime can do, and that the engine relies on only if it is declared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Capability {
    /// It applies the access rules to the requests of clients, or has no clients. Otherwise every
    /// request is refused while the configuration has rules.
    AccessControl,
    /// The runtime has the token files and the web configuration, so a reload reads and checks
    /// them.
    Credentials,
    /// It writes appends in the order of the requests, even while an earlier one syncs; it may
    /// report their results in any order. Posts of new alerts then do not wait for an fsync, and a
    /// notification waits up to 0.1 s until its intent is written.
    OrderedWrites,
    /// It takes the log events that name the receiver and the reason of a failed notification,
    /// instead of `NotifyAttemptFailed` and `NotifyFailed`.
    FailureDetails,
    /// It has the files of a host. It keeps the previous checkpoint as a spare, updates
    /// Alertmanager's files, and checks the secret files of receivers.
    HostFiles,
}

/// Which optional labels are on (features `*-in-metrics`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MetricLabels {
    /// `alertname` on the counter of limited alerts.
    pub alert_names: bool,
    /// `receiver_name` on the notification metrics.
    pub receiver_names: bool,
    /// `group_key` on the gauge of alerts.
    pub group_keys: bool,
}

/// The clustering options.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cluster {
    /// The address to gossip on. `None` means no clustering.
    pub listen_address: Option<String>,
    /// The address advertised to peers. `None` means that it is detected automatically.
    pub advertise_address: Option<String>,
    /// This instance's name among its peers. `None` means a random one.
    pub peer_name: Option<String>,
    /// The peers to join at startup, each as `host:port`.
    pub peers: Vec<String>,
    /// The notification delay per position in the cluster.
    pub peer_timeout: Duration,
    /// The timeout for resolving the peers' DNS names.
    pub peers_resolve_timeout: Duration,
    /// The interval between gossip messages.
    pub gossip_interval: Duration,
    /// The interval between full state synchronizations.
    pub pushpull_interval: Duration,
    /// The timeout of TCP connections to peers.
    pub tcp_timeout: Duration,
    /// The timeout of one probe.
    pub probe_timeout: Duration,
    /// The interval between probes.
    pub probe_interval: Duration,
    /// The maximum wait for gossip to settle at startup, extended while the state of peers is
    /// still arriving. Zero disables the wait.
    pub settle_timeout: Duration,
    /// The interval between attempts to reconnect to a lost peer.
    pub reconnect_interval: Duration,
    /// How long to try to reconnect to a lost peer.
    pub reconnect_timeout: Duration,
    /// The file with TLS settings of gossip.
    pub tls_config: Option<String>,
    /// Whether a public address may be advertised when no private one exists.
    pub allow_insecure_public_advertise_address_discovery: bool,
    /// The label that gossip packets and streams must carry, if any.
    pub label: Option<String>,
}

/// The features that `--enable-feature` enables.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Features {
    /// `alert-names-in-metrics`: the counter of limited alerts gets the label `alertname`.
    pub alert_names_in_metrics: bool,
    /// `receiver-name-in-metrics`: notification metrics get the label `receiver_name`.
    pub receiver_name_in_metrics: bool,
    /// `group-key-in-metrics`: the gauge of alerts gets the label `group_key`.
    pub group_key_in_metrics: bool,
    /// `classic-mode`: the classic matcher syntax and label-name rule everywhere.
    pub classic_mode: bool,
    /// `utf8-strict-mode`: the UTF-8 matcher syntax only.
    pub utf8_strict_mode: bool,
    /// `auto-gomemlimit`: accepted, without effect.
    pub auto_gomemlimit: bool,
    /// `event-recorder`: events are sent to the outputs in the `event_recorder` section.
    pub event_recorder: bool,
}

impl Features {
    /// Returns which optional labels the metrics have.
    pub const fn detail(&self) -> MetricLabels {
        MetricLabels {
            alert_names: self.alert_names_in_metrics,
            receiver_names: self.receiver_name_in_metrics,
            group_keys: self.group_key_in_metrics,
        }
    }

    /// Returns the names of the enabled features, in the order of the documentation.
    pub fn names(&self) -> Vec<&'static str> {
        [
            (self.alert_names_in_metrics, "alert-names-in-metrics"),
            (self.receiver_name_in_metrics, "receiver-name-in-metrics"),
            (self.group_key_in_metrics, "group-key-in-metrics"),
            (self.classic_mode, "classic-mode"),
            (self.utf8_strict_mode, "utf8-strict-mode"),
            (self.auto_gomemlimit, "auto-gomemlimit"),
            (self.event_recorder, "event-recorder"),
        ]
        .into_iter()
        .filter_map(|(on, name)| on.then_some(name))
        .collect()
    }
}

impl Settings {
    /// Declares a capability of the runtime.
    #[must_use]
    pub fn with(mut self, capability: Capability) -> Self {
        self.capabilities.push(capability);
        self
    }

    /// Sets the path of the configuration file, to which the paths in it are relative.
    #[must_use]
    pub fn with_config_file(self, path: &str) -> Self {
        Self { config_file: Some(path.into()), ..self }
    }

    /// Sets the values of the variables in [`ENVIRONMENT`](super::ENVIRONMENT).
    #[must_use]
    pub fn with_environment(self, environment: Environment) -> Self {
        Self { environment, ..self }
    }

    /// Sets the variables that `--config.expand-env` may use. `read` is called only with that flag.
    #[must_use]
    pub fn with_variables(self, read: impl FnOnce() -> Environment) -> Self {
        let variables = if self.config_expand_env { read() } else { Environment::new() };
        Self { variables: Some(variables), ..self }
    }

    /// Makes `${env:NAME}` load as a placeholder, for an engine that sends nothing.
    #[must_use]
    pub fn without_variables(self) -> Self {
        Self { variables: None, ..self }
    }

    /// Sets the time zone that `Local` stands for. The default is UTC.
    #[must_use]
    pub fn with_local_zone(self, local_zone: LocalZone) -> Self {
        Self { local_zone, ..self }
    }

    /// Returns whether clustering is on only because that is the default: no `--cluster.*` flag
    /// was given.
    pub const fn is_clustered_by_default(&self) -> bool {
        !self.has_cluster_flags && self.cluster.listen_address.is_some()
    }

    /// Declares whether the runtime admits only peers with a verified certificate.
    #[must_use]
    pub fn with_verified_gossip(self, verifies_gossip_clients: bool) -> Self {
        Self { verifies_gossip_clients, ..self }
    }

    /// Returns whether any host may gossip with the server, and nobody has stated that the network
    /// prevents that.
    pub const fn is_gossip_unprotected(&self) -> bool {
        self.cluster.listen_address.is_some()
            && !self.verifies_gossip_clients
            && !self.cluster_trusted_network
    }

    /// Turns clustering off.
    #[must_use]
    pub fn without_cluster(mut self) -> Self {
        self.cluster.listen_address = None;
        self
    }

    /// Returns the parsing mode for label names and matchers that the features select.
    #[doc(hidden)]
    pub const fn label_mode(&self) -> Mode {
        if self.features.classic_mode {
            Mode::Classic
        } else if self.features.utf8_strict_mode {
            Mode::Utf8
        } else {
            Mode::Fallback
        }
    }

    /// Returns the values of the `--cluster.*` flags.
    pub const fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// Returns the maximum number of concurrent GET requests on a host with `cores` cores.
    pub fn get_concurrency(&self, cores: usize) -> u32 {
        self.web_get_concurrency.unwrap_or_else(|| u32::try_from(cores).unwrap_or(u32::MAX).max(8))
    }
}
