//! Server startup, up to the event loop: the command line, the files and the sockets.

use std::{
    env, fs,
    io::{self, Write as _},
    net::TcpListener,
    path::Path,
    process::ExitCode,
    sync::Arc,
    thread,
};

use campana_base::{event::Event, rng::Seed};
use campana_config::{
    Config,
    settings::{self, ExternalUrl, Parsed, Settings},
};
use campana_core::{
    engine::{Capability, Engine, Input, Start},
    time::zone::LocalZone,
};

use crate::{
    access::AccessControl,
    auto_reload::Watcher,
    clock::{self, Clock},
    event_loop::Resources,
    files,
    gossip::{self, Sockets},
    listen,
    loading::{self, Texts},
    log::Log,
    process, service_manager, socket_activation,
    storage::{self, Lock, Writer},
    validate,
    web::WebConfig,
    zone,
};

/// The file that Alertmanager loads without `--config.file`.
const DEFAULT_CONFIG: &str = "alertmanager.yml";

/// Other conventional paths, which a user may expect to be loaded automatically.
const CONFIG_PATHS: [&str; 4] = [
    "campana.yml",
    "/etc/campana/campana.yml",
    "/etc/prometheus/alertmanager.yml",
    "/etc/alertmanager/alertmanager.yml",
];

/// Everything that a runtime needs to start serving.
pub struct Started {
    /// The clocks.
    pub clock: Clock,
    /// The log.
    pub log: Log,
    /// The number of CPU cores.
    pub cores: usize,
    /// The limit on open files.
    pub files_max: usize,
    /// The command-line settings.
    pub settings: Arc<Settings>,
    /// The external URL of this instance.
    pub external_url: ExternalUrl,
    /// The HTTP listeners, each with its address.
    pub listeners: Vec<(TcpListener, String)>,
    /// The web configuration (authentication and TLS); `None` without `--web.config.file`.
    pub web: Option<WebConfig>,
    /// The access rules, which the event loop keeps current.
    pub access: Arc<AccessControl>,
    /// The gossip sockets, if clustering is enabled.
    pub sockets: Option<Sockets>,
    /// The arguments for creating the node.
    pub start: Start,
    /// Follows the configuration files, once it is spawned.
    pub watcher: Watcher,
    /// The lock on the data directory, held until it is dropped.
    pub lock: Lock,
}

/// Runs the command line. For a server it calls `serve`, which returns after shutdown. `has_http2`
/// is whether the runtime supports HTTP/2.
pub fn main(has_http2: bool, serve: impl FnOnce(Started) -> Result<(), Event>) -> ExitCode {
    let clock = Clock::start();
    let files_max = process::raise_file_limit();
    let argv: Vec<String> =
        env::args_os().map(|argument| argument.to_string_lossy().into_owned()).collect();
    match Settings::parse(&argv, &mut files::read_text) {
        Ok(Parsed::Print(text)) => {
            // Ignore a closed standard output.
            io::stdout().write_all(text.as_bytes()).ok();
            ExitCode::SUCCESS
        }
        Ok(Parsed::Run(settings)) => {
            let (settings, log) = on_this_host(*settings);
            let result = match storage::export(&log, &settings) {
                Ok(false) => start(clock, log, files_max, settings, has_http2)
                    .and_then(|started| crate::log::in_background(|| serve(started))),
                done => done.map(drop),
            };
            match result {
                Ok(()) => ExitCode::SUCCESS,
                Err(event) => {
                    log.write(&event);
                    ExitCode::FAILURE
                }
            }
        }
        Err(text) => {
            writeln!(io::stderr(), "{text}").ok();
            ExitCode::FAILURE
        }
    }
}

/// An engine with the state of its last run, for a runtime without listeners or a cluster.
#[non_exhaustive]
pub struct Restored {
    /// The engine, for [`EventLoop::new`](crate::event_loop::EventLoop::new).
    pub engine: Engine,
    /// Its clock, log and journal.
    pub resources: Resources,
    /// Keeps other processes out of the data directory until it is dropped.
    pub lock: Lock,
}

/// Loads the configuration, recovers the data directory and starts the journal. `on_appended` must
/// queue its argument for the event loop.
///
/// # Errors
/// A log line with the file or flag that prevents the start.
pub fn restore(
    settings: Settings,
    on_appended: impl Fn(Input) + Send + Sync + 'static,
) -> Result<Restored, String> {
    if !settings.cluster().peers.is_empty() {
        return Err("--cluster.peer: this runtime cannot join a cluster; remove the flag".into());
    }
    if *settings.config_auto_reload() {
        return Err("--config.auto-reload: this runtime watches no files; remove the flag".into());
    }
    let (settings, log) = on_this_host(settings);
    let (settings, clock) = (Arc::new(settings), Clock::start());
    let describe = |event: Event| {
        let mut line = String::new();
        event.write_line(clock::wall(), log.format, &mut line);
        line.trim_end().to_owned()
    };
    let (config, _) = read_config(&log, &settings).map_err(describe)?;
    let opened = storage::open(&settings, &config).map_err(describe)?;
    // Without a listener, there is no default address to link to.
    let url = settings.web_external_url().as_ref().map(|_| external_url(&settings, &[]));
    let url = url.transpose().map_err(describe)?.map(|it| it.text).unwrap_or_default();
    let seed = Seed(clock::seed().map_err(|e| format!("read /dev/urandom: {e}"))?);
    let access = Arc::new(AccessControl::new(config.access_rules().cloned(), clock, log));
    let start = Start::new(settings.clone(), config, seed)
        .with_address(url.into(), process::hostname().into());
    let (start, lock) = opened.commit(&log, start).map_err(describe)?;
    let mut engine = Engine::new(clock.now(), start);
    storage::restore_tokens(&mut engine, &settings);
    let journal = Writer::start(settings.storage_path(), on_appended)
        .map_err(|e| format!("start the journal's thread: {e}"))?;
    Ok(Restored { engine, resources: Resources { clock, log, journal, access }, lock })
}

/// Adds the environment, the time zone and this crate's capabilities to the flags.
fn on_this_host(settings: Settings) -> (Settings, Log) {
    let log = Log { level: *settings.log_level(), format: *settings.log_format() };
    let zone = zone::local().unwrap_or_else(|err| {
        log.write(&Event::TimeZoneUnknown { err });
        LocalZone::default()
    });
    let settings = settings
        .with_environment(process::environment())
        .with_variables(process::variables)
        .with_local_zone(zone)
        .with(Capability::AccessControl)
        .with(Capability::Credentials)
        .with(Capability::FailureDetails)
        .with(Capability::HostFiles)
        .with(Capability::OrderedWrites);
    (settings, log)
}

/// Reads all files and opens all sockets. The error is the event that prevents startup.
fn start(
    clock: Clock,
    log: Log,
    files_max: usize,
    settings: Settings,
    has_http2: bool,
) -> Result<Started, Event> {
    settings.start_events().iter().for_each(|event| log.write(event));
    let settings = validate::with_gossip_tls(with_default_config(settings))
        .map_err(|err| Event::ListenFailed { address: "--cluster.tls-config".into(), err })?;
    let mut settings = Arc::new(settings);
    if storage::lacks_access_rules(&settings) {
        log.write(&Event::AccessRulesMissing {});
        Arc::make_mut(&mut settings).lacks_access_rules = true;
    }
    let (config, watcher) = read_config(&log, &settings)?;
    let opened = storage::open(&settings, &config)?;
    let web = settings.web_config_file().as_ref().map(|file| {
        let failed = |err| Event::ListenFailed { address: "--web.config.file".into(), err };
        WebConfig::open(file, has_http2, clock, log).map_err(failed)
    });
    let mut web = web.transpose()?;
    let listeners = bind(&settings)?;
    let is_protected = config.access_rules().is_some()
        || settings.lacks_access_rules
        || web.as_ref().is_some_and(WebConfig::authenticates);
    let is_local = listeners.iter().all(|(listener, _)| is_on_loopback(listener));
    if (is_protected || is_local) && settings.is_clustered_by_default() {
        log.write(&if is_protected {
            Event::GossipClosed {}
        } else {
            Event::GossipClosedOnLoopback {}
        });
        settings = Arc::new(Arc::unwrap_or_clone(settings).without_cluster());
    }
    if let Some(err) = config.gossip_bypass(&settings) {
        let address = settings.cluster().listen_address.clone().unwrap_or_default();
        return Err(Event::ListenFailed { address, err });
    }
    if is_protected && settings.is_gossip_unprotected() {
        log.write(&Event::GossipUnprotected {});
    }
    let (sockets, gossip) = gossip::open(&log, &settings)?.unzip();
    let external_url = external_url(&settings, &listeners)?;
    let seed = Seed(clock::seed().map_err(|e| startup_failed("/dev/urandom", &e))?);
    let access = Arc::new(AccessControl::new(config.access_rules().cloned(), clock, log));
    web.iter_mut().for_each(|it| it.has_rules = access.has_rules.clone());
    let start = Start::new(settings.clone(), config, seed)
        .with_address(external_url.text.as_str().into(), process::hostname().into())
        .with_file_limit(files_max)
        .with_gossip(gossip);
    let (start, lock) = opened.commit(&log, start)?;
    let cores = thread::available_parallelism().map_or(1, usize::from);
    Ok(Started {
        clock,
        log,
        cores,
        files_max,
        settings,
        external_url,
        listeners,
        web,
        access,
        sockets,
        start,
        watcher,
        lock,
    })
}

/// Selects the default file if it exists. A dangling link counts, so that it fails the start.
fn with_default_config(settings: Settings) -> Settings {
    if settings.config_file().is_none() && fs::symlink_metadata(DEFAULT_CONFIG).is_ok() {
        return settings.with_config_file(DEFAULT_CONFIG);
    }
    settings
}

fn read_config(log: &Log, settings: &Arc<Settings>) -> Result<(Arc<Config>, Watcher), Event> {
    if let Some(file) = settings.config_file().clone() {
        log.write(&Event::ConfigurationLoading { file });
    }
    let texts =
        Texts::read(settings).map_err(|(file, err)| Event::ConfigurationFailed { file, err })?;
    let file = settings.config_file().clone().unwrap_or_default();
    let (config, templates) = (texts.parse(settings))
        .and_then(|it| loading::complete(it, settings, |event| log.write(event)))
        .map_err(|err| Event::ConfigurationFailed { file, err })?;
    let watcher = Watcher::new(settings.clone(), &texts, config.template_globs.clone(), &templates);
    Ok((Arc::new(config), watcher))
}

fn bind(settings: &Settings) -> Result<Vec<(TcpListener, String)>, Event> {
    let named = |address: &str, listener: io::Result<TcpListener>| {
        let listener = listener.map_err(|e| startup_failed(address, &e))?;
        let bound = listener.local_addr().map_err(|e| startup_failed(address, &e))?;
        Ok((listener, bound.to_string()))
    };
    if *settings.web_systemd_socket() {
        let address = "--web.systemd-socket";
        let failed = |err| Event::ListenFailed { address: address.into(), err };
        let inherited = socket_activation::listeners().map_err(failed)?.into_iter();
        return inherited.map(|listener| named(address, Ok(listener))).collect();
    }
    let addresses = settings.web_listen_addresses().iter();
    addresses.map(|address| named(address, listen::bind(address))).collect()
}

fn is_on_loopback(listener: &TcpListener) -> bool {
    listener.local_addr().is_ok_and(|address| address.ip().to_canonical().is_loopback())
}

fn external_url(
    settings: &Settings,
    listeners: &[(TcpListener, String)],
) -> Result<ExternalUrl, Event> {
    let first = listeners.first().and_then(|(listener, _)| listener.local_addr().ok());
    let port = first.map_or(0, |address| address.port());
    ExternalUrl::resolve(settings, &process::hostname(), port)
        .map_err(|err| Event::ListenFailed { address: "--web.external-url".into(), err })
}

/// Calls `open` to serve on each listener, and logs the listening addresses.
///
/// # Errors
/// The first error of `open`.
pub fn serve_at(
    listeners: Vec<(TcpListener, String)>,
    web: Option<&WebConfig>,
    settings: &Settings,
    external_url: &ExternalUrl,
    log: Log,
    mut open: impl FnMut(TcpListener, &str) -> Result<(), Event>,
) -> Result<(), Event> {
    let first = listeners.first().map_or_else(String::new, |(_, address)| address.clone());
    for (listener, address) in listeners {
        open(listener, &address)?;
        log.write(&Event::Listening { address: address.clone() });
        log.write(&WebConfig::listening(web, address));
    }
    service_manager::notify(&log, service_manager::READY);
    if settings.config_file().is_none() {
        log.welcome(&settings::welcome(&first, external_url));
        if let Some(path) = CONFIG_PATHS.iter().find(|path| Path::new(path).is_file()) {
            log.welcome(&settings::unused_config_message(path));
        }
    }
    Ok(())
}

/// Returns the event to log if a resource that startup needs is unavailable.
pub fn startup_failed(what: &str, e: &io::Error) -> Event {
    Event::ListenFailed { address: what.into(), err: e.to_string() }
}
