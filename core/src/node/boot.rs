//! Startup: creates a node from options, configuration and saved state.

use alloc::{
    boxed::Box,
    collections::VecDeque,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::net::{IpAddr, SocketAddr};

use super::{
    Node, Scratch,
    dispatcher::Dispatcher,
    downtime::{Downtime, RUNNING_MARK},
    history::History,
    notification_log::NotificationLog,
    notifier::{Abandoned, Notifier},
    observation::Observation,
    observers::Observers,
    reload,
    storage::Storage,
};
use crate::{
    alert::{RouteLists, Store},
    cli::{self, Options},
    cluster::{self, Cluster},
    config::{self, Config, ConfigError},
    delivery::{Deliveries, Ids},
    event::{Event, Part},
    group::Groups,
    id::AlertId,
    inhibit::Inhibitor,
    label::Mode,
    metrics::{self, Metrics},
    nflog::Log,
    persist::Saved,
    rng::{Rng, Seed, Stream},
    silence::{self, Silences},
    time::Now,
};

/// The inputs for creating a node.
#[derive(Debug)]
pub struct Start {
    /// The command-line flags.
    pub options: Arc<Options>,
    /// The external URL of this server, without a trailing slash.
    pub external_url: Arc<str>,
    /// The host name, for the `Message-ID` of emails.
    pub hostname: Arc<str>,
    /// The configuration.
    pub config: Arc<Config>,
    /// The cluster settings; `None` disables clustering.
    pub gossip: Option<cluster::Settings>,
    /// The state that the last run stored.
    pub saved: Saved,
    /// The seed of all random number generators.
    pub seed: Seed,
}

/// Parses and resolves a configuration file according to `options`. The result's warnings include
/// the lint warnings.
///
/// # Errors
/// All errors in the file.
pub fn load_config(text: &[u8], options: &Options) -> Result<Config, ConfigError> {
    let file = options.config_file.as_deref();
    let origin = config::Origin {
        file: file.unwrap_or(config::EMBEDDED),
        directory: file
            .and_then(|file| file.rsplit_once('/'))
            .map_or("", |(directory, _)| directory),
    };
    let rules = config::Rules { mode: label_mode(options), retention: options.data_retention };
    let mut config = config::load(text, &origin, &rules)?.in_zone(&options.local_zone());
    config.warnings.extend(config::advise(&config, text));
    if !options.features.event_recorder {
        config.event_recorder = None;
    } else if config.event_recorder.iter().any(|it| !it.kafka_outputs.is_empty()) {
        let text = "event_recorder: kafka_outputs are not available in this version; use \
            webhook_outputs with an endpoint that forwards events to Kafka";
        return Err(config::refuse(&origin, text));
    }
    Ok(config)
}

/// Returns the cluster settings for a node that advertises the address `advertise`.
///
/// # Errors
/// A peer without a port, or a label that is too long.
pub fn gossip_settings(
    options: &Options,
    advertise: SocketAddr,
) -> Result<cluster::Settings, String> {
    let given = &options.cluster;
    let settings = cluster::Settings {
        name: given.peer_name.clone().unwrap_or_default(),
        advertise,
        peers: given.peers.iter().filter(|peer| !cli::has_invalid_port(peer)).cloned().collect(),
        gossip_interval: given.gossip_interval,
        push_pull_interval: given.pushpull_interval,
        tcp_timeout: given.tcp_timeout,
        probe_timeout: given.probe_timeout,
        probe_interval: given.probe_interval,
        settle_timeout: given.settle_timeout,
        reconnect_interval: given.reconnect_interval,
        reconnect_timeout: given.reconnect_timeout,
        resolve_timeout: given.peers_resolve_timeout,
        label: given.label.clone().unwrap_or_default(),
        tls: given.tls_config.is_some(),
        lifeguard: true,
    };
    settings.check()?;
    Ok(settings)
}

/// Like [`gossip_settings`], but derives the advertise address from the flags. `bound` is the
/// address that the sockets are bound to, and `own` lists the host's addresses in order of
/// preference. The caller should log the event, if there is one.
///
/// # Errors
/// A message that names the invalid flag.
pub fn gossip_start(
    options: &Options,
    bound: SocketAddr,
    own: impl IntoIterator<Item = IpAddr>,
) -> Result<(cluster::Settings, Option<Event>), String> {
    let given = &options.cluster;
    let (private, public) = cluster::own_addresses(own);
    let found = cluster::advertised(
        given.advertise_address.as_deref(),
        bound,
        private,
        public,
        given.allow_insecure_public_advertise_address_discovery,
        &given.peers,
    )
    .map_err(|err| alloc::format!("--cluster.advertise-address: {err}"))?;
    let settings = gossip_settings(options, found.address)?;
    let address = found.address.to_string();
    Ok((settings, found.is_unroutable.then_some(Event::AdvertiseUnroutable { address })))
}

/// Returns the parsing mode for label names and matchers that the options select.
pub(super) fn label_mode(options: &Options) -> Mode {
    if options.features.classic_mode {
        Mode::Classic
    } else if options.features.utf8_strict_mode {
        Mode::Utf8
    } else {
        Mode::Fallback
    }
}

impl Node {
    /// Creates a node. Drain [`poll`](Self::poll) before the first input.
    pub fn new(now: Now, start: Start) -> Self {
        let Start { options, external_url, hostname, config, gossip, saved, seed } = start;
        let limits = silence::Limits {
            count_max: usize::try_from(options.silences_max).unwrap_or(usize::MAX),
            bytes_max: usize::try_from(options.silence_size_max).unwrap_or(usize::MAX),
        };
        let name_limit = usize::try_from(options.alerts_per_alertname_limit).unwrap_or(usize::MAX);
        let user_agent = format!("Alertmanager/{}", metrics::Build::this().compatible);
        let rng = |stream| Rng::new(seed, stream);
        let backoff = rng(Stream::Delivery);
        let nonces = rng(Stream::Nonce);
        let recorder = options.features.event_recorder;
        let recorder = super::recorder::start(recorder, &hostname, &user_agent, rng(Stream::Event));
        let mut deliveries = Deliveries::new(backoff, nonces, Arc::from(user_agent), hostname);
        deliveries.set_environment(options.environment.clone());
        deliveries.configure(config.template_set(), true);
        let mut node = Self {
            alerts: Store::new(name_limit),
            route_lists: RouteLists::default(),
            groups: Groups::new(now.instant + options.dispatch_start_delay),
            dispatcher: Dispatcher::new(external_url.clone(), options.dispatch_flush_on_unmute),
            downtime: Downtime::new(now.wall, options.dispatch_warm_up),
            silences: Silences::new(options.data_retention, limits, label_mode(&options)),
            inhibitor: Inhibitor::new(config.inhibit_rules.clone()),
            nflog: NotificationLog::new(Log::new(options.data_retention), options.data_retention),
            cluster: gossip.map(|it| Cluster::new(now, it, Rng::new(seed, Stream::Cluster))),
            notifier: Notifier::new(now, &options, deliveries, external_url.clone()),
            observers: Observers {
                metrics: Metrics::new(options.detail()),
                decisions: Default::default(),
                health: Default::default(),
                tracer: super::tracing::Tracer::new(
                    rng(Stream::Trace),
                    options.environment.clone(),
                ),
                recorder,
                history: History::new(now.instant, &options, &saved).map(Box::new),
            },
            receiver_tests: Default::default(),
            what_ifs: Default::default(),
            storage: Storage::new(now.instant, &options, &saved),
            tokens: Default::default(),
            reloads: reload::Reloads::default(),
            regrouping: None,
            tasks: Default::default(),
            shutdown: Default::default(),
            ids: Ids::default(),
            silence_ids: Rng::new(seed, Stream::Silence),
            outputs: VecDeque::new(),
            scratch: Scratch::default(),
            started_at: now.wall,
            now,
            has_backlog: false,
            external_url,
            config,
            options,
        };
        node.observers.metrics.set_alert_limit(node.options.alerts_per_alertname_limit);
        let config = node.config.clone();
        node.report(now, &Observation::Configured(&config));
        node.notifier.configure_fallbacks(now.instant, &config);
        node.configure_tracing();
        node.configure_recorder(now);
        node.report(now, &Observation::Started);
        let abandoned = node.restore(now, saved);
        if node.cluster.is_some() {
            node.enter_cluster(now);
        }
        node.dispatch_events(now);
        node.write_history(now, false);
        // History records nothing until its first file is started.
        abandoned.iter().for_each(|it| node.abandon(now, it));
        node
    }

    /// Restores the saved state, and returns the owed alerts whose integration no longer exists.
    fn restore(&mut self, now: Now, saved: Saved) -> Vec<Abandoned> {
        self.observers.health.restore(saved.health);
        let counts = [
            (Part::Silences, saved.silences.len()),
            (Part::Nflog, saved.nflog.len()),
            (Part::Alerts, saved.alerts.len()),
        ];
        // Alertmanager's files contain no alerts, so in that case a missing alert proves nothing.
        let has_alerts = !saved.alerts.is_empty() || !saved.groups.is_empty();
        self.silences.restore(saved.silences, now.wall);
        self.track_silences(now);
        let ignored: Vec<silence::Id> = self
            .silences
            .table()
            .iter()
            .filter(|silence| silence.is_for_some_receivers())
            .map(|silence| silence.id.clone())
            .collect();
        ignored.iter().for_each(|id| self.warn_if_ignored(id));
        self.nflog.restore(saved.nflog, self.has_peers());
        let logged_at =
            self.nflog().iter().map(|(_, entry)| entry.timestamp).max().unwrap_or_default();
        let posted_at = saved.alerts.iter().map(|alert| alert.updated_at).max().unwrap_or_default();
        let restored = self.alerts.restore(saved.alerts, now.wall);
        // Earlier releases did not record when they stopped running.
        let running = saved.groups.iter().find(|(mark, _)| *mark == RUNNING_MARK).map(|(_, it)| it);
        running.inspect(|mark| Downtime::restore(&mut self.alerts, mark));
        let stopped_at = running.map_or(logged_at, |it| it.next_flush).max(posted_at).min(now.wall);
        // After a clean shutdown, those releases leave a checkpoint and no journal.
        if running.is_some() || saved.is_replayed {
            self.downtime.note_last_run(stopped_at, &saved.groups);
        }
        self.resume_alerts(now, stopped_at, stopped_at.max(logged_at));
        // The inhibitor must have every source alert before the first group can flush.
        for &id in &restored {
            let labels = &self.alerts.get(id).expect("just restored").alert.labels;
            self.inhibitor.on_alert(id, labels);
        }
        for &id in &restored {
            self.find_routes(id);
        }
        // The groups are journaled later, once their next flush times are known.
        let is_over = |id: &AlertId| {
            self.alerts.get(*id).is_some_and(|entry| entry.alert.is_resolved(now.wall))
        };
        let (ended, firing): (Vec<AlertId>, Vec<AlertId>) = restored.into_iter().partition(is_over);
        for id in firing {
            self.place_with(now, id, |_, _, _| {});
        }
        // Alerts that are unknown here may be known to peers.
        self.adopt_entries(now, &ended, has_alerts && self.options.cluster.peers.is_empty());
        let abandoned = self.move_owed(now, true);
        self.resume_groups(now, saved.groups);
        for (part, entries) in counts.into_iter().filter(|(_, entries)| *entries > 0) {
            let duration = core::time::Duration::ZERO;
            self.log(Event::Restored { part, entries: entries as u64, duration });
        }
        abandoned
    }
}
