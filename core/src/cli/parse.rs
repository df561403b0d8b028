//! From arguments to options, in the dialect of Alertmanager's flag library (kingpin).

use alloc::{
    borrow::ToOwned as _,
    boxed::Box,
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use super::{
    Cluster, Features, Invocation, Options,
    command::{Flag, Kind},
    flags::{self, FLAGS},
    help, manual,
    scan::{Given, Scanned, scan},
    shell, url,
};
use crate::{
    client::egress::Egress,
    event::{Format, Level},
    label::Regex,
    limits::{MAINTENANCE_INTERVAL, PEER_TIMEOUT_MIN, RETENTION_OF_ZERO},
    persist::Sync,
    time::duration::parse_flag,
    wire::text::invisible,
};

/// The names of Alertmanager's binary, each with its default configuration file and data directory.
/// The second is Debian's.
const ALERTMANAGERS: [(&str, &str, &str); 2] = [
    ("alertmanager", "alertmanager.yml", "data/"),
    (
        "prometheus-alertmanager",
        "/etc/prometheus/alertmanager.yml",
        "/var/lib/prometheus/alertmanager/",
    ),
];

/// Returns the default paths if `program` is one of Alertmanager's names.
fn paths(program: &str) -> Option<(&'static str, &'static str)> {
    let program = program.strip_suffix(".exe").unwrap_or(program);
    let known = ALERTMANAGERS.iter().find(|(name, ..)| *name == program);
    known.map(|(_, config, data)| (*config, *data))
}

/// Returns whether the binary was invoked under one of Alertmanager's names.
pub(super) fn is_alertmanager(program: &str) -> bool {
    paths(program).is_some()
}

/// Returns the default value of a flag.
pub(super) fn default(program: &str, flag: &Flag) -> &'static str {
    match (flag.name, paths(program)) {
        ("config.file", Some((config, _))) => config,
        ("storage.path", Some((_, data))) => data,
        _ => flag.default,
    }
}

/// Parses a command line, whose first argument is the path of the program.
///
/// `read_file` returns the contents of a file, for `@file` arguments. The error is the complete
/// message for standard error, without a trailing newline; the caller exits with status 1.
pub fn parse(
    argv: &[String],
    read_file: &mut dyn FnMut(&str) -> Result<String, String>,
) -> Result<Invocation, String> {
    let path = argv.first().map_or("campana", String::as_str);
    let program = path.rsplit(['/', '\\']).next().unwrap_or(path);
    run(program, argv.get(1..).unwrap_or_default(), read_file)
        .map_err(invisible::annotate)
        .map_err(|message| format!("{program}: error: {message}, try --help"))
}

fn run(
    program: &str,
    argv: &[String],
    read_file: &mut dyn FnMut(&str) -> Result<String, String>,
) -> Result<Invocation, String> {
    // Hidden flags for packaging and shell completion.
    let texts = match argv.first().map_or("", |first| first) {
        "--help-long" => Some(help::help(program)),
        "--help-man" => Some(manual::server(program)),
        "--completion-script-bash" => shell::script("bash", program),
        "--completion-script-zsh" => shell::script("zsh", program),
        shell::ASK => Some(shell::server(&argv[1..])),
        _ => None,
    };
    if let Some(text) = texts {
        return Ok(Invocation::Print(text));
    }
    let mut line = Scanned::default();
    let scanned = scan(&flags::SERVER, argv, read_file, &mut line);
    // `--help` takes precedence over a later error; `--version` does not.
    if line.help {
        return Ok(Invocation::Print(help::help(program)));
    }
    scanned?;
    if line.version {
        return Ok(Invocation::Print(help::version(program)));
    }
    Ok(Invocation::Run(Box::new(options(program, &line.given)?)))
}

/// Reads the value of an integer flag. Like kingpin it accepts a float and drops the fraction:
/// Helm prints a million as `1e+06`.
pub fn parse_integer(text: &str) -> Option<i64> {
    let digits = text.replace('_', "");
    let float = || digits.parse::<f64>().ok().filter(|number| number.is_finite());
    digits.parse().ok().or_else(|| float().map(|number| number as i64))
}

/// Returns the options of a command line without flags.
pub(super) fn defaults(program: &str) -> Result<Options, String> {
    options(program, &Given::default())
}

/// Typed accessors for flag values.
struct Values<'a> {
    program: &'a str,
    given: &'a Given,
}

impl Values<'_> {
    fn flag(name: &str) -> &'static Flag {
        flags::find(name).expect("every field reads a flag of the table")
    }

    fn text(&self, name: &'static str) -> &str {
        match self.given.get(name).and_then(|values| values.last()) {
            Some(value) => value,
            None => default(self.program, Self::flag(name)),
        }
    }

    fn optional(&self, name: &'static str) -> Option<String> {
        Some(self.text(name)).filter(|text| !text.is_empty()).map(str::to_owned)
    }

    fn list(&self, name: &'static str) -> Vec<String> {
        let default = Self::flag(name).default;
        self.given.get(name).cloned().unwrap_or_else(|| {
            Some(default).filter(|text| !text.is_empty()).map(str::to_owned).into_iter().collect()
        })
    }

    fn switch(&self, name: &'static str) -> bool {
        self.text(name) == "true"
    }

    /// Reads a duration; a negative one is zero.
    fn duration(&self, name: &'static str) -> Result<Duration, String> {
        let text = self.text(name);
        let nanos = parse_flag(text).map_err(|err| invalid(name, text, &err.to_string()))?;
        Ok(Duration::from_nanos(u64::try_from(nanos).unwrap_or(0)))
    }

    /// Reads a duration that may be zero but not negative.
    fn non_negative_duration(&self, name: &'static str) -> Result<Duration, String> {
        let text = self.text(name);
        let is_negative = parse_flag(text).is_ok_and(|nanos| nanos < 0);
        if is_negative {
            Err(format!("--{name} must not be negative."))
        } else {
            self.duration(name)
        }
    }

    /// Reads a duration that must be longer than zero.
    fn interval(&self, name: &'static str) -> Result<Duration, String> {
        let duration = self.duration(name)?;
        if duration.is_zero() {
            Err(format!("--{name} must be greater than 0"))
        } else {
            Ok(duration)
        }
    }

    /// Reads a timeout. Zero or less would fail every operation, so it means the default.
    fn timeout(&self, name: &'static str) -> Result<Duration, String> {
        match self.duration(name)? {
            Duration::ZERO => Values { given: &Given::default(), ..*self }.duration(name),
            timeout => Ok(timeout),
        }
    }

    fn integer(&self, name: &'static str) -> Result<i64, String> {
        let text = self.text(name);
        parse_integer(text).ok_or_else(|| invalid(name, text, "not a whole number"))
    }

    /// Reads a limit; zero or less means no limit.
    fn limit(&self, name: &'static str) -> Result<u64, String> {
        self.integer(name).map(|n| u64::try_from(n).unwrap_or(0))
    }

    /// Reads a number of bytes, such as `200MB`.
    fn size(&self, name: &'static str) -> Result<u64, String> {
        const UNITS: [(&str, u64); 8] = [
            ("KiB", 1 << 10),
            ("MiB", 1 << 20),
            ("GiB", 1 << 30),
            ("KB", 1000),
            ("MB", 1_000_000),
            ("GB", 1_000_000_000),
            ("TB", 1_000_000_000_000),
            ("B", 1),
        ];
        let text = self.text(name).trim();
        let split = UNITS.iter().find_map(|(unit, factor)| {
            let place = text.len().checked_sub(unit.len())?;
            let (number, found) = text.split_at_checked(place)?;
            found.eq_ignore_ascii_case(unit).then_some((number.trim(), *factor))
        });
        let (number, factor) = split.unwrap_or((text, 1));
        let number: Option<u64> = number.parse().ok();
        number.and_then(|number| number.checked_mul(factor)).ok_or_else(|| {
            invalid(name, text, "not a valid size; use a number with a unit, such as 200MB")
        })
    }

    fn choice(&self, name: &'static str) -> Result<&'static str, String> {
        let text = self.text(name);
        let Kind::Choice(words) = Self::flag(name).kind else {
            unreachable!("only flags with a choice are read as one")
        };
        words
            .iter()
            .copied()
            .find(|word| word.eq_ignore_ascii_case(text))
            .ok_or_else(|| invalid(name, text, &format!("must be one of {}", words.join(", "))))
    }
}

fn invalid(name: &str, text: &str, why: &str) -> String {
    format!("invalid value {text:?} for flag '--{name}': {why}")
}

/// Rejects values that request features which this version does not implement.
fn refuse_missing(given: &Given) -> Result<(), String> {
    for flag in FLAGS {
        let (Some(why), Some(values)) = (flag.missing, given.get(flag.name)) else { continue };
        let harmless = |value: &String| match flag.kind {
            Kind::Duration => parse_flag(value).ok() == parse_flag(flag.default).ok(),
            _ => value == flag.default,
        };
        if !values.iter().all(harmless) {
            return Err(format!("--{} is not available in this version: {why}", flag.name));
        }
    }
    Ok(())
}

fn options(program: &str, given: &Given) -> Result<Options, String> {
    refuse_missing(given)?;
    let v = Values { program, given };
    v.non_negative_duration("auto-gomemlimit.refresh-interval")?;
    let web_listen_addresses = v.list("web.listen-address");
    if !v.switch("web.systemd-socket") {
        web_listen_addresses.iter().try_for_each(|address| listen_address(address))?;
    }
    let web_external_url = v.optional("web.external-url");
    web_external_url.as_deref().map(url::check).transpose()?;
    let features = features(v.text("enable-feature"))?;
    let auto_gomemlimit = features.auto_gomemlimit || v.switch("auto-gomemlimit");
    Ok(Options {
        program: program.to_owned(),
        config_file: config_file(&v)?,
        storage_path: v.optional("storage.path").ok_or("--storage.path must not be empty")?,
        storage_sync: match v.choice("storage.sync")? {
            "always" => Sync::Always,
            "interval" => Sync::Interval,
            "never" => Sync::Never,
            _ => Sync::Mixed,
        },
        storage_journal: v.switch("storage.journal"),
        storage_repair: v.switch("storage.repair"),
        storage_export: v.optional("storage.export"),
        data_retention: match v.duration("data.retention")? {
            // Without a notification log, every flush would notify again.
            Duration::ZERO => RETENTION_OF_ZERO,
            retention => retention,
        },
        maintenance_interval: match v.non_negative_duration("data.maintenance-interval")? {
            // With zero, Alertmanager saves its state only at shutdown.
            Duration::ZERO => MAINTENANCE_INTERVAL,
            interval => interval,
        },
        history_retention: v.non_negative_duration("history.retention")?,
        history_size_max: v.size("history.size-max")?,
        silences_max: v.limit("silences.max-silences")?,
        silence_size_max: v.limit("silences.max-silence-size-bytes")?,
        log_silences: v.switch("log.silences"),
        alerts_gc_interval: v.interval("alerts.gc-interval")?,
        alerts_per_alertname_limit: v.limit("alerts.per-alertname-limit")?,
        dispatch_maintenance_interval: v.interval("dispatch.maintenance-interval")?,
        dispatch_start_delay: v.duration("dispatch.start-delay")?,
        dispatch_warm_up: v.duration("dispatch.warm-up")?,
        dispatch_flush_on_unmute: v.switch("dispatch.flush-on-unmute"),
        web_systemd_socket: v.switch("web.systemd-socket"),
        web_listen_addresses,
        web_config_file: v.optional("web.config.file"),
        web_external_url,
        web_route_prefix: v.optional("web.route-prefix"),
        web_cors_origin: cors_origin(&v)?,
        web_get_concurrency: match v.integer("web.get-concurrency")? {
            ..1 => None,
            n => Some(u32::try_from(n).unwrap_or(u32::MAX)),
        },
        web_timeout: Some(v.duration("web.timeout")?).filter(|duration| !duration.is_zero()),
        egress: egress(&v)?,
        auto_gomemlimit_ratio: ratio(&v, auto_gomemlimit)?,
        cluster: cluster(&v)?,
        features: Features { auto_gomemlimit, ..features },
        log_level: level(v.choice("log.level")?),
        log_format: if v.choice("log.format")? == "json" { Format::Json } else { Format::Logfmt },
        environment: BTreeMap::new(),
    })
}

fn config_file(v: &Values<'_>) -> Result<Option<String>, String> {
    let file = v.optional("config.file");
    if file.is_none() && v.given.contains_key("config.file") {
        return Err("--config.file must not be empty".to_owned());
    }
    Ok(file)
}

fn cors_origin(v: &Values<'_>) -> Result<Option<String>, String> {
    let name = "web.cors.origin";
    let Some(expression) = v.optional(name) else { return Ok(None) };
    Regex::anchored(&expression).map_err(|err| invalid(name, &expression, &err.to_string()))?;
    Ok(Some(expression))
}

fn level(word: &str) -> Level {
    match word {
        "debug" => Level::Debug,
        "warn" => Level::Warn,
        "error" => Level::Error,
        _ => Level::Info,
    }
}

fn egress(v: &Values<'_>) -> Result<Egress, String> {
    let deny = "notify.deny-egress";
    let allow = "notify.allow-egress";
    let denied = v.list(deny);
    let allowed = v.list(allow);
    Egress::parse(&denied, &[]).map_err(|err| invalid(deny, &denied.join(","), &err))?;
    Egress::parse(&denied, &allowed).map_err(|err| invalid(allow, &allowed.join(","), &err))
}

/// Reads the ratio. As in Alertmanager, its range is checked only if the memory limit is enabled.
fn ratio(v: &Values<'_>, is_enabled: bool) -> Result<f64, String> {
    let name = "auto-gomemlimit.ratio";
    let text = v.text(name);
    let ratio = text.parse().ok().filter(|ratio: &f64| ratio.is_finite());
    let ratio = ratio.ok_or_else(|| invalid(name, text, "not a number"))?;
    if !is_enabled || (ratio > 0.0 && ratio <= 1.0) {
        Ok(ratio)
    } else {
        Err(format!("--{name} must be greater than 0 and less than or equal to 1"))
    }
}

fn cluster(v: &Values<'_>) -> Result<Cluster, String> {
    Ok(Cluster {
        listen_address: v.optional("cluster.listen-address"),
        advertise_address: v.optional("cluster.advertise-address"),
        peer_name: v.optional("cluster.peer-name"),
        peers: v.list("cluster.peer").iter().map(|peer| peer.trim().to_owned()).collect(),
        peer_timeout: v.duration("cluster.peer-timeout")?.max(PEER_TIMEOUT_MIN),
        peers_resolve_timeout: v.duration("cluster.peers-resolve-timeout")?,
        gossip_interval: v.duration("cluster.gossip-interval")?,
        pushpull_interval: v.duration("cluster.pushpull-interval")?,
        tcp_timeout: v.timeout("cluster.tcp-timeout")?,
        probe_timeout: v.timeout("cluster.probe-timeout")?,
        probe_interval: v.duration("cluster.probe-interval")?,
        settle_timeout: v.duration("cluster.settle-timeout")?,
        reconnect_interval: v.duration("cluster.reconnect-interval")?,
        reconnect_timeout: v.duration("cluster.reconnect-timeout")?,
        tls_config: v.optional("cluster.tls-config"),
        allow_insecure_public_advertise_address_discovery: v
            .switch("cluster.allow-insecure-public-advertise-address-discovery"),
        label: v.optional("cluster.label"),
    })
}

/// Reads the list of features, split at commas without trimming.
fn features(text: &str) -> Result<Features, String> {
    let mut features = Features::default();
    if text.is_empty() {
        return Ok(features);
    }
    for name in text.split(',') {
        match name {
            "alert-names-in-metrics" => features.alert_names_in_metrics = true,
            "receiver-name-in-metrics" => features.receiver_name_in_metrics = true,
            "group-key-in-metrics" => features.group_key_in_metrics = true,
            "classic-mode" => features.classic_mode = true,
            "utf8-strict-mode" => features.utf8_strict_mode = true,
            "auto-gomemlimit" => features.auto_gomemlimit = true,
            "event-recorder" => features.event_recorder = true,
            "muted-alerts-in-nflog" => {}
            name => return Err(format!("unknown option '{name}' for --enable-feature")),
        }
    }
    if features.classic_mode && features.utf8_strict_mode {
        return Err("cannot have both classic and UTF-8 modes enabled".to_owned());
    }
    Ok(features)
}

/// Validates a listen address: `host:port`, with IPv6 hosts in brackets.
fn listen_address(address: &str) -> Result<(), String> {
    let name = "web.listen-address";
    if address.starts_with("vsock://") {
        return Err(format!(
            "--{name}={address} is not available in this version: vsock listeners are not \
             supported"
        ));
    }
    if address.is_empty() {
        return Ok(());
    }
    let Some((host, port)) = address.rsplit_once(':') else {
        return Err(invalid(name, address, "missing port in address"));
    };
    // The runtime resolves service names, and picks a free port if the port is empty.
    let is_service = port.starts_with(|c: char| c.is_ascii_alphabetic());
    if !port.is_empty() && !is_service && port.parse::<u16>().is_err() {
        return Err(invalid(name, address, "the port must be a number from 0 to 65535"));
    }
    let bracketed = host.starts_with('[') && host.ends_with(']');
    if host.contains(':') && !bracketed {
        return Err(invalid(name, address, "too many colons; write an IPv6 host in brackets"));
    }
    Ok(())
}
