//! The released form of the [`Settings`]. It cannot gain a field, so the extensions file and the
//! time zone are entries of its environment.

#![allow(missing_docs, reason = "the items that these adapt are documented")]

use alloc::{boxed::Box, collections::BTreeMap, string::String, vec::Vec};
use core::time::Duration;

use serde::{Deserialize, Serialize};

use crate::{
    api::Site,
    cli::{Cluster, ExternalUrl, Features, Parsed, ReadFile, Settings},
    client::{Secret, egress::Egress},
    event::{Event, Format, Level},
    metrics::Detail,
    persist::Sync,
    time::zone::LocalZone,
};

/// No environment variable has a `=` in its name.
const EXTENSIONS_FILE: &str = "--config.extensions-file=";

const ZONE: &str = "TZ";

/// Defines [`Options`] with these fields of the [`Settings`], and the conversions.
macro_rules! options {
    ($( $(#[$attribute:meta])* $field:ident: $type:ty, )*) => {
        #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
        pub struct Options {
            $( $(#[$attribute])* pub $field: $type, )*
        }

        impl Options {
            pub(super) fn of(settings: &Settings) -> Self {
                let mut options = Self { $( $field: settings.$field.clone(), )* };
                options.set_extensions_file(settings.extensions_file.clone());
                options.set_local_zone(&settings.local_zone);
                options
            }

            pub(super) fn settings(&self) -> Settings {
                Settings {
                    $( $field: self.$field.clone(), )*
                    extensions_file: self.extensions_file().map(String::from),
                    local_zone: self.local_zone(),
                    ..Settings::default()
                }
            }
        }
    };
}

options! {
    program: String,
    config_file: Option<String>,
    storage_path: String,
    storage_sync: Sync,
    storage_journal: bool,
    storage_repair: bool,
    storage_export: Option<String>,
    data_retention: Duration,
    maintenance_interval: Duration,
    history_retention: Duration,
    history_size_max: u64,
    silences_max: u64,
    silence_size_max: u64,
    log_silences: bool,
    alerts_gc_interval: Duration,
    alerts_per_alertname_limit: u64,
    dispatch_maintenance_interval: Duration,
    dispatch_start_delay: Duration,
    dispatch_warm_up: Duration,
    dispatch_flush_on_unmute: bool,
    web_systemd_socket: bool,
    web_listen_addresses: Vec<String>,
    web_config_file: Option<String>,
    web_external_url: Option<String>,
    web_route_prefix: Option<String>,
    #[serde(default)]
    web_cors_origin: Option<String>,
    web_get_concurrency: Option<u32>,
    web_timeout: Option<Duration>,
    egress: Egress,
    auto_gomemlimit_ratio: f64,
    cluster: Cluster,
    features: Features,
    log_level: Level,
    log_format: Format,
    #[serde(skip)]
    environment: BTreeMap<String, Secret>,
}

impl Default for Options {
    fn default() -> Self {
        Self::of(&Settings::default())
    }
}

impl Options {
    pub fn extensions_file(&self) -> Option<&str> {
        self.environment.get(EXTENSIONS_FILE).map(Secret::expose)
    }

    pub fn set_extensions_file(&mut self, path: Option<String>) {
        self.set(EXTENSIONS_FILE, path.as_deref());
    }

    pub fn local_zone(&self) -> LocalZone {
        self.environment.get(ZONE).and_then(|it| LocalZone::parse(it.expose())).unwrap_or_default()
    }

    pub fn set_local_zone(&mut self, zone: &LocalZone) {
        self.set(ZONE, zone.text());
    }

    pub fn get_concurrency(&self, cores: usize) -> u32 {
        self.settings().get_concurrency(cores)
    }

    pub const fn detail(&self) -> Detail {
        self.features.detail()
    }

    pub fn start_events(&self) -> Vec<Event> {
        self.settings().start_events()
    }

    fn set(&mut self, name: &str, value: Option<&str>) {
        match value {
            Some(value) => self.environment.insert(name.into(), Secret::new(value)),
            None => self.environment.remove(name),
        };
    }
}

#[derive(Clone, Debug, PartialEq)]
pub enum Invocation {
    Run(Box<Options>),
    Print(String),
}

/// Refuses `--config.extensions-file`: a server that does not read that file would run without its
/// access rules.
pub fn parse(
    argv: &[String],
    read_file: &mut dyn FnMut(&str) -> Result<String, String>,
) -> Result<Invocation, String> {
    match parse_with_extensions(argv, read_file)? {
        Invocation::Run(options) if options.extensions_file().is_some() => {
            Err("error: this server does not support --config.extensions-file; upgrade it".into())
        }
        invocation => Ok(invocation),
    }
}

pub fn parse_with_extensions(
    argv: &[String],
    read_file: ReadFile<'_>,
) -> Result<Invocation, String> {
    Ok(match Settings::parse(argv, read_file)? {
        Parsed::Run(settings) => Invocation::Run(Box::new(Options::of(&settings))),
        Parsed::Print(text) => Invocation::Print(text),
    })
}

pub fn resolve_external_url(
    options: &Options,
    hostname: &str,
    bound_port: u16,
) -> Result<ExternalUrl, String> {
    ExternalUrl::resolve(&options.settings(), hostname, bound_port)
}

impl Site {
    #[doc(hidden)]
    pub fn new(options: &Options, external: &ExternalUrl, cores: usize) -> Self {
        Self::with_settings(&options.settings(), external, cores)
    }
}
