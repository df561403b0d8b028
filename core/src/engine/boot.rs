//! Startup: creates an engine from settings, configuration and saved state.

use alloc::{
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::net::{IpAddr, SocketAddr};

use campana_base::{event::Event, rng::Seed};
use campana_config::{
    Config,
    settings::{self, Settings},
};
use campana_dispatch::notification_log::Abandoned;
use campana_storage::persist::Saved;

/// The inputs for creating an engine.
#[derive(Debug)]
#[non_exhaustive]
pub struct Start {
    /// The command-line flags.
    pub settings: Arc<Settings>,
    /// The external URL of this server, without a trailing slash.
    pub external_url: Arc<str>,
    /// The host name, for the `Message-ID` of emails.
    pub hostname: Arc<str>,
    /// The configuration.
    pub config: Arc<Config>,
    /// The cluster settings; `None` disables clustering.
    pub gossip: Option<campana_gossip::Settings>,
    /// The state that the last run stored.
    pub saved: Saved,
    /// The pages that a second migration has removed from that state, to be reported.
    #[doc(hidden)]
    pub abandoned: Vec<Abandoned>,
    /// The seed of all random number generators.
    pub seed: Seed,
    /// The process's limit on open files, which limits the requests in flight.
    pub files_max: usize,
}

impl Start {
    /// Prepares a start without stored state and without a cluster.
    pub fn new(settings: Arc<Settings>, config: Arc<Config>, seed: Seed) -> Self {
        Self {
            settings,
            external_url: Arc::default(),
            hostname: Arc::default(),
            config,
            gossip: None,
            saved: Saved::default(),
            abandoned: Vec::new(),
            seed,
            files_max: usize::MAX,
        }
    }

    /// Sets the external URL and the host name.
    #[must_use]
    pub fn with_address(self, external_url: Arc<str>, hostname: Arc<str>) -> Self {
        Self { external_url, hostname, ..self }
    }

    /// Sets the state that the last run stored.
    #[must_use]
    pub fn with_saved(self, saved: Saved) -> Self {
        Self { saved, ..self }
    }

    /// Sets the limit on open files.
    #[must_use]
    pub fn with_file_limit(self, files_max: usize) -> Self {
        Self { files_max, ..self }
    }

    /// Sets the cluster settings.
    #[must_use]
    pub fn with_gossip(self, gossip: Option<campana_gossip::Settings>) -> Self {
        Self { gossip, ..self }
    }
}

/// Returns the cluster settings for a node that advertises the address `advertise`.
///
/// # Errors
/// A peer without a port, or a label that is too long.
pub fn gossip_settings(
    settings: &Settings,
    advertise: SocketAddr,
) -> Result<campana_gossip::Settings, String> {
    let given = &settings.cluster;
    let gossip = campana_gossip::Settings {
        name: given.peer_name.clone().unwrap_or_default(),
        advertise,
        peers: given
            .peers
            .iter()
            .filter(|peer| !settings::has_invalid_port(peer))
            .cloned()
            .collect(),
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
    gossip.check()?;
    Ok(gossip)
}

/// Like [`gossip_settings`], but derives the advertise address from the flags. `bound` is the
/// address that the sockets are bound to, and `own` lists the host's addresses in order of
/// preference. The caller should log the event, if there is one.
///
/// # Errors
/// A message that names the invalid flag.
pub fn gossip_start(
    settings: &Settings,
    bound: SocketAddr,
    own: impl IntoIterator<Item = IpAddr>,
) -> Result<(campana_gossip::Settings, Option<Event>), String> {
    let given = &settings.cluster;
    let allow_public = given.allow_insecure_public_advertise_address_discovery;
    let found = campana_gossip::advertised(
        given.advertise_address.as_deref(),
        bound,
        campana_gossip::OwnAddresses::new(own).choose(allow_public),
        &given.peers,
    )
    .map_err(|err| alloc::format!("--cluster.advertise-address: {err}"))?;
    let gossip = gossip_settings(settings, found.address)?;
    let address = found.address.to_string();
    Ok((gossip, found.is_unroutable.then_some(Event::AdvertiseUnroutable { address })))
}
