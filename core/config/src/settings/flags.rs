//! The flag table: the single source of flag names, defaults, setters and help texts.

use alloc::{
    string::{String, ToString as _},
    vec::Vec,
};
use core::time;

use campana_base::{
    event::{Format, Level},
    time::{duration::format_go_duration, zone::LocalZone},
};
use campana_client::{Environment, egress::Egress};
use campana_storage::persist::Sync;

use self::InHistory::{Recorded, Unrecorded};
use super::{
    parsers,
    parts::{Capability, Cluster, Features},
    value::{Value, ValueError},
};
use crate::cli::command::{
    Command, Flag,
    Kind::{self, Choice, Duration, Integer, Number, Switch, Text},
};

/// Whether a flag affects which notifications are sent, and when.
#[derive(Clone, Copy)]
pub(super) enum InHistory {
    /// It does. History records its value, which the function returns, and a replay runs with it.
    /// The value must have no spaces and no secrets.
    Recorded(fn(&Settings) -> String),
    /// It does not, or history records its effect instead: the state that was read from the disk,
    /// the accepted silences, failed requests, the wait for the cluster, and peers' notifications.
    Unrecorded,
}

/// Validates a flag's value, and stores it in the settings. It also runs for the default.
type Setter = fn(&mut Settings, Value<'_>) -> Result<(), ValueError>;

/// Makes the [`Setter`] that stores the result of a parser in a field of [`Settings`].
macro_rules! set {
    ($($field:ident).+, $parser:path) => {
        |settings, value| $parser(value).map(|parsed| settings.$($field).+ = parsed)
    };
}

/// A row of the table.
#[derive(Clone, Copy)]
pub(super) struct Row {
    pub(super) flag: Flag,
    pub(super) set: Setter,
    pub(super) in_history: InHistory,
}

impl Row {
    const fn of(self, placeholder: &'static str) -> Self {
        Self { flag: self.flag.of(placeholder), ..self }
    }

    const fn repeated(self) -> Self {
        Self { flag: self.flag.repeated(), ..self }
    }
}

const fn flag(
    name: &'static str,
    kind: Kind,
    default: &'static str,
    set: Setter,
    in_history: InHistory,
    help: &'static str,
) -> Row {
    Row { flag: Flag::new(name, kind, default, help), set, in_history }
}

/// An Alertmanager flag that is accepted without effect.
const fn ignored(name: &'static str, kind: Kind, default: &'static str) -> Row {
    let flag = Flag::new(name, kind, default, "Accepted, without effect.").hidden();
    Row { flag, set: |_, _| Ok(()), in_history: Unrecorded }
}

/// The address Alertmanager gossips on by default.
pub(super) const CLUSTER_ADDRESS: &str = "0.0.0.0:9094";

/// Defines [`TABLE`] and [`Settings`]. A row after `@name: Type =` gets a field and a getter.
macro_rules! table {
    ($( $(@$field:ident: $type:ty =)? $row:expr, )*) => {
        /// Every flag, in the order of the help.
        pub(super) const TABLE: &[Row] = &[$($row),*];

        /// Everything that is fixed when an engine starts: the values of the server's flags, and
        /// what the runtime knows about its host and itself.
        #[derive(Clone, Debug, PartialEq)]
        pub struct Settings {
            $($( #[doc(hidden)]
            pub $field: $type, )?)*
            /// The clustering options.
            pub cluster: Cluster,
            /// The file name under which the binary was invoked.
            #[doc(hidden)]
            pub program: String,
            /// The environment variables that affect requests.
            #[doc(hidden)]
            pub environment: Environment,
            /// The values for `${env:NAME}`; `None` if references become placeholders.
            #[doc(hidden)]
            pub variables: Option<Environment>,
            /// The time zone of the host.
            #[doc(hidden)]
            pub local_zone: LocalZone,
            /// The optional abilities that the runtime has declared.
            #[doc(hidden)]
            pub capabilities: Vec<Capability>,
            /// Whether the feature `muted-alerts-in-nflog` was requested.
            #[doc(hidden)]
            pub wants_muted_in_nflog: bool,
            /// Whether the command line has any `--cluster.*` flag.
            #[doc(hidden)]
            pub has_cluster_flags: bool,
            /// Whether the file of `--cluster.tls-config` admits only verified clients.
            #[doc(hidden)]
            pub verifies_gossip_clients: bool,
            /// Whether the data directory last ran with access rules, and
            /// `--config.extensions-file` is missing.
            #[doc(hidden)]
            pub lacks_access_rules: bool,
        }

        impl Settings {
            /// Returns empty values for the setters to overwrite.
            pub(super) fn blank(program: &str) -> Self {
                Self {
                    $($( $field: Default::default(), )?)*
                    cluster: Cluster::default(),
                    program: program.into(),
                    environment: Environment::default(),
                    variables: Some(Environment::default()),
                    local_zone: LocalZone::default(),
                    capabilities: Vec::new(),
                    wants_muted_in_nflog: false,
                    has_cluster_flags: false,
                    verifies_gossip_clients: false,
                    lacks_access_rules: false,
                }
            }

            $($(
                /// Returns the value of the flag with this name.
                pub const fn $field(&self) -> &$type {
                    &self.$field
                }
            )?)*
        }
    };
}

table! {
    @config_file: Option<String> = flag(
        "config.file",
        Text,
        "",
        set!(config_file, parsers::config_file),
        Unrecorded,
        "Configuration file. Default: alertmanager.yml, if the working directory has it. Without a \
         file, notifications are only logged.",
    )
    .of("FILE"),
    @extensions_file: Option<String> = flag(
        "config.extensions-file",
        Text,
        "",
        set!(extensions_file, Value::optional),
        Unrecorded,
        "File with campana's own settings, such as escalations. It is loaded and reloaded together \
         with the configuration file.",
    )
    .of("FILE"),
    @config_expand_env: bool = flag(
        "config.expand-env",
        Switch,
        "false",
        set!(config_expand_env, Value::switch),
        Unrecorded,
        "Expand references to environment variables in the secrets, addresses and recipients of \
         both configuration files.",
    ),
    @config_auto_reload: bool = flag(
        "config.auto-reload",
        Switch,
        "false",
        set!(config_auto_reload, Value::switch),
        Unrecorded,
        "Reload when the content of a configuration file or a template file changes.",
    ),
    @config_auto_reload_interval: time::Duration = flag(
        "config.auto-reload-interval",
        Duration,
        "30s",
        set!(config_auto_reload_interval, Value::interval),
        Unrecorded,
        "Interval at which --config.auto-reload reads the files.",
    ),
    @storage_path: String = flag(
        "storage.path",
        Text,
        "data/",
        set!(storage_path, Value::non_empty),
        Unrecorded,
        "Data directory. It is created if it does not exist.",
    ),
    @storage_sync: Sync = flag(
        "storage.sync",
        Choice(&["mixed", "always", "interval", "never"]),
        "mixed",
        set!(storage_sync, parsers::sync),
        Unrecorded,
        "When changes are flushed to disk with fsync. mixed: silences and sent notifications \
         before they are acknowledged, alerts every second. always: everything before it is \
         acknowledged. interval: everything every second. never: when the operating system \
         decides. Except with always, routine resends of alerts take up to a minute.",
    ),
    @storage_journal: bool = flag(
        "storage.journal",
        Switch,
        "true",
        set!(storage_journal, Value::switch),
        Unrecorded,
        "Write every change to a journal. Without it, a crash loses all changes since the last \
         checkpoint.",
    ),
    @storage_repair: bool = flag(
        "storage.repair",
        Switch,
        "false",
        set!(storage_repair, Value::switch),
        Unrecorded,
        "Move damaged data files aside, and start with the previous checkpoint or the readable \
         records.",
    ),
    @storage_export: Option<String> = flag(
        "storage.export",
        Text,
        "",
        set!(storage_export, Value::optional),
        Unrecorded,
        "Export silences and the notification log to this directory in Alertmanager's format, \
         then exit.",
    )
    .of("DIRECTORY"),
    @data_retention: time::Duration = flag(
        "data.retention",
        Duration,
        "120h",
        set!(data_retention, parsers::data_retention),
        Recorded(|it| format_go_duration(it.data_retention)),
        "How long to retain the notification log, expired silences and the on-call records of \
         resolved alerts. 0 means 24h, since less would repeat notifications.",
    ),
    @maintenance_interval: time::Duration = flag(
        "data.maintenance-interval",
        Duration,
        "15m",
        set!(maintenance_interval, parsers::maintenance_interval),
        Recorded(|it| format_go_duration(it.maintenance_interval)),
        "Interval of garbage collection and checkpoints. 0: the default.",
    ),
    @history_retention: time::Duration = flag(
        "history.retention",
        Duration,
        "45d",
        set!(history_retention, Value::non_negative_duration),
        Unrecorded,
        "How long to retain alert and notification history. 0: no history.",
    ),
    @history_size_max: u64 = flag(
        "history.size-max",
        Text,
        "200MB",
        set!(history_size_max, Value::size),
        Unrecorded,
        "Maximum disk space for history; the oldest files are deleted first. 0: no history.",
    )
    .of("SIZE"),
    @silences_max: u64 = flag(
        "silences.max-silences",
        Integer,
        "0",
        set!(silences_max, Value::limit),
        Unrecorded,
        "Maximum number of silences, including expired ones. 0: no limit.",
    ),
    @silence_size_max: u64 = flag(
        "silences.max-silence-size-bytes",
        Integer,
        "0",
        set!(silence_size_max, Value::limit),
        Unrecorded,
        "Maximum encoded size of one silence in bytes. 0: no limit.",
    ),
    @log_silences: bool = flag(
        "log.silences",
        Switch,
        "false",
        set!(log_silences, Value::switch),
        Unrecorded,
        "Log when silences are created, updated or expired.",
    ),
    @alerts_gc_interval: time::Duration = flag(
        "alerts.gc-interval",
        Duration,
        "30m",
        set!(alerts_gc_interval, Value::interval),
        Recorded(|it| format_go_duration(it.alerts_gc_interval)),
        "Interval at which resolved alerts are removed from memory.",
    ),
    @alerts_per_alertname_limit: u64 = flag(
        "alerts.per-alertname-limit",
        Integer,
        "0",
        set!(alerts_per_alertname_limit, Value::limit),
        Recorded(|it| it.alerts_per_alertname_limit.to_string()),
        "Maximum number of alerts with the same alertname. More are rejected. 0: no limit.",
    ),
    @dispatch_maintenance_interval: time::Duration = flag(
        "dispatch.maintenance-interval",
        Duration,
        "30s",
        set!(dispatch_maintenance_interval, Value::interval),
        Unrecorded,
        "Accepted, without effect: empty groups are removed at once.",
    ),
    @dispatch_start_delay: time::Duration = flag(
        "dispatch.start-delay",
        Duration,
        "0s",
        set!(dispatch_start_delay, Value::duration),
        Recorded(|it| format_go_duration(it.dispatch_start_delay)),
        "Minimum time from startup to the first notification. Set it to Prometheus' resend \
         delay.",
    ),
    @dispatch_flush_on_unmute: bool = flag(
        "dispatch.flush-on-unmute",
        Switch,
        "true",
        set!(dispatch_flush_on_unmute, Value::switch),
        Recorded(|it| it.dispatch_flush_on_unmute.to_string()),
        "Notify as soon as a silence expires. If off, its alerts wait for the group's next \
         flush, as in Alertmanager.",
    ),
    @dispatch_warm_up: time::Duration = flag(
        "dispatch.warm-up",
        Duration,
        "1m15s",
        set!(dispatch_warm_up, Value::duration),
        Recorded(|it| format_go_duration(it.dispatch_warm_up)),
        "How long after startup an older alert that an inhibit rule could mute waits for the \
         inhibiting alert, and a restored alert that was inhibited waits to be posted again.",
    ),
    @egress: Egress = flag(
        "notify.deny-egress",
        Text,
        "",
        set!(egress, parsers::denied_egress),
        Unrecorded,
        "Addresses that notifications must not be sent to, separated by commas: CIDR ranges \
         such as 10.0.0.0/8, addresses, or the words metadata, loopback, private. Any value \
         also denies metadata (link-local addresses and cloud metadata services). May be \
         repeated.",
    )
    .of("RANGES")
    .repeated(),
    flag(
        "notify.allow-egress",
        Text,
        "",
        set!(egress, parsers::allowed_egress),
        Unrecorded,
        "Exceptions to --notify.deny-egress, in the same format. May be repeated.",
    )
    .of("RANGES")
    .repeated(),
    @web_systemd_socket: bool = flag(
        "web.systemd-socket",
        Switch,
        "false",
        set!(web_systemd_socket, Value::switch),
        Unrecorded,
        "Use systemd socket activation instead of --web.listen-address.",
    ),
    @web_listen_addresses: Vec<String> = flag(
        "web.listen-address",
        Text,
        ":9093",
        parsers::set_listen_addresses,
        Unrecorded,
        "Address to listen on. May be repeated.",
    )
    .repeated(),
    @web_config_file: Option<String> = flag(
        "web.config.file",
        Text,
        "",
        set!(web_config_file, Value::optional),
        Unrecorded,
        "File with the TLS and authentication settings of the API and the web UI.",
    )
    .of("FILE"),
    @web_external_url: Option<String> = flag(
        "web.external-url",
        Text,
        "",
        set!(web_external_url, parsers::external_url),
        Unrecorded,
        "HTTP or HTTPS URL at which users reach this server, for links to it. Its path is the \
         default of --web.route-prefix.",
    )
    .of("URL"),
    @web_route_prefix: Option<String> = flag(
        "web.route-prefix",
        Text,
        "",
        set!(web_route_prefix, Value::optional),
        Unrecorded,
        "Prefix of all routes. Defaults to the path of --web.external-url.",
    )
    .of("PATH"),
    @web_cors_origin: Option<String> = flag(
        "web.cors.origin",
        Text,
        "",
        set!(web_cors_origin, parsers::cors_origin),
        Unrecorded,
        "Regular expression for the other origins that may use the API from a browser (CORS). \
         It must match the whole origin, such as https://(a|b)\\.example\\.org. Empty: none.",
    )
    .of("REGEX"),
    @web_get_concurrency: Option<u32> = flag(
        "web.get-concurrency",
        Integer,
        "0",
        set!(web_get_concurrency, parsers::get_concurrency),
        Unrecorded,
        "Maximum number of concurrent GET requests. 0: the number of cores, and at least 8.",
    ),
    @web_timeout: Option<time::Duration> = flag(
        "web.timeout",
        Duration,
        "0s",
        set!(web_timeout, parsers::web_timeout),
        Unrecorded,
        "Timeout of HTTP requests. 0: no limit.",
    ),
    ignored("web.ui-path", Text, ""),
    ignored("api.connect.unary-concurrency", Integer, "0"),
    ignored("api.connect.stream-concurrency", Integer, "0"),
    ignored("api.connect.unary-timeout", Duration, "0s"),
    ignored("api.connect.stream-idle-timeout", Duration, "0s"),
    ignored("api.connect.stream-lifetime", Duration, "0s"),
    ignored("api.connect.read-max-bytes", Integer, "0"),
    ignored("api.connect.send-max-bytes", Integer, "0"),
    ignored("api.connect.max-request-body-bytes", Integer, "0"),
    flag(
        "auto-gomemlimit",
        Switch,
        "false",
        parsers::set_memory_limit,
        Unrecorded,
        "Limit the memory of Go's runtime. Accepted, without effect.",
    ),
    @auto_gomemlimit_ratio: f64 = flag(
        "auto-gomemlimit.ratio",
        Number,
        "0.9",
        parsers::set_memory_ratio,
        Unrecorded,
        "Fraction of memory for --auto-gomemlimit. Validated, but without effect.",
    ),
    flag(
        "auto-gomemlimit.refresh-interval",
        Duration,
        "0s",
        |_, value| value.non_negative_duration().map(drop),
        Unrecorded,
        "Refresh interval of --auto-gomemlimit. Validated, but without effect.",
    ),
    flag(
        "cluster.listen-address",
        Text,
        CLUSTER_ADDRESS,
        set!(cluster.listen_address, Value::optional),
        Unrecorded,
        "Address to gossip on. Empty: no clustering. A server with web authentication, access \
         rules or only loopback web addresses gossips only if it has any --cluster.* flag.",
    ),
    flag(
        "cluster.advertise-address",
        Text,
        "",
        set!(cluster.advertise_address, Value::optional),
        Unrecorded,
        "Address to advertise to peers.",
    )
    .of("ADDRESS"),
    flag(
        "cluster.peer-name",
        Text,
        "",
        set!(cluster.peer_name, Value::optional),
        Unrecorded,
        "Unique name among the peers. Empty: a random one.",
    )
    .of("NAME"),
    flag(
        "cluster.peer",
        Text,
        "",
        set!(cluster.peers, parsers::peers),
        Unrecorded,
        "Peer to join at startup. May be repeated.",
    )
    .of("ADDRESS")
    .repeated(),
    flag(
        "cluster.peer-timeout",
        Duration,
        "15s",
        set!(cluster.peer_timeout, parsers::peer_timeout),
        Unrecorded,
        "Notification delay per position in the cluster. At least 200ms.",
    ),
    flag(
        "cluster.peers-resolve-timeout",
        Duration,
        "15s",
        set!(cluster.peers_resolve_timeout, Value::duration),
        Unrecorded,
        "Timeout for resolving the peers' DNS names.",
    ),
    flag(
        "cluster.gossip-interval",
        Duration,
        "200ms",
        set!(cluster.gossip_interval, Value::duration),
        Unrecorded,
        "Interval between gossip messages. 0: none.",
    ),
    flag(
        "cluster.pushpull-interval",
        Duration,
        "1m0s",
        set!(cluster.pushpull_interval, Value::duration),
        Unrecorded,
        "Interval between full state synchronizations. 0: only at startup.",
    ),
    flag(
        "cluster.tcp-timeout",
        Duration,
        "10s",
        set!(cluster.tcp_timeout, Value::timeout),
        Unrecorded,
        "Timeout of TCP connections to peers.",
    ),
    flag(
        "cluster.probe-timeout",
        Duration,
        "500ms",
        set!(cluster.probe_timeout, Value::timeout),
        Unrecorded,
        "Timeout of one probe of a peer.",
    ),
    flag(
        "cluster.probe-interval",
        Duration,
        "1s",
        set!(cluster.probe_interval, Value::duration),
        Unrecorded,
        "Interval between probes of peers. 0: none.",
    ),
    flag(
        "cluster.settle-timeout",
        Duration,
        "1m0s",
        set!(cluster.settle_timeout, Value::duration),
        Unrecorded,
        "Maximum wait for gossip to settle at startup. Extended, up to 10m in total, while the \
         state of peers is still arriving.",
    ),
    flag(
        "cluster.reconnect-interval",
        Duration,
        "10s",
        set!(cluster.reconnect_interval, Value::duration),
        Unrecorded,
        "Interval between attempts to reconnect to a lost peer. 0: none.",
    ),
    flag(
        "cluster.reconnect-timeout",
        Duration,
        "6h0m0s",
        set!(cluster.reconnect_timeout, Value::duration),
        Unrecorded,
        "How long to try to reconnect to a lost peer.",
    ),
    flag(
        "cluster.tls-config",
        Text,
        "",
        set!(cluster.tls_config, Value::optional),
        Unrecorded,
        "File with the TLS settings of gossip.",
    )
    .of("FILE"),
    @cluster_trusted_network: bool = flag(
        "cluster.trusted-network",
        Switch,
        "false",
        set!(cluster_trusted_network, Value::switch),
        Unrecorded,
        "State that only members can reach the gossip port. With access rules, a cluster needs \
         this or a --cluster.tls-config that verifies clients.",
    ),
    flag(
        "cluster.allow-insecure-public-advertise-address-discovery",
        Switch,
        "false",
        set!(cluster.allow_insecure_public_advertise_address_discovery, Value::switch),
        Unrecorded,
        "Advertise a public address if there is no private one.",
    ),
    flag(
        "cluster.label",
        Text,
        "",
        set!(cluster.label, Value::optional),
        Unrecorded,
        "Label that gossip packets and streams must carry.",
    )
    .of("LABEL"),
    @features: Features = flag(
        "enable-feature",
        Text,
        "",
        parsers::set_features,
        Recorded(|it| it.features.names().join(",")),
        "Features to enable, separated by commas. See below.",
    )
    .of("LIST"),
    @log_level: Level = flag(
        "log.level",
        Choice(&["debug", "info", "warn", "error"]),
        "info",
        set!(log_level, parsers::log_level),
        Unrecorded,
        "Minimum level to log. One of: debug, info, warn, error.",
    ),
    @log_format: Format = flag(
        "log.format",
        Choice(&["logfmt", "json"]),
        "logfmt",
        set!(log_format, parsers::log_format),
        Unrecorded,
        "Format of log lines. One of: logfmt, json.",
    ),
}

/// The flags that are not parsed in table order, each list with the flag that it precedes.
///
/// The order matters if a setter reads the field of another flag, and it decides which of several
/// invalid values is reported.
const PARSED_BEFORE: [(&str, &[&str]); 2] = [
    (
        "config.file",
        &[
            "auto-gomemlimit.refresh-interval",
            "web.systemd-socket",
            "web.listen-address",
            "web.external-url",
            "enable-feature",
        ],
    ),
    ("auto-gomemlimit", &["notify.deny-egress", "notify.allow-egress"]),
];

/// Returns all rows, in the order in which their setters run.
pub(super) fn in_parse_order() -> impl Iterator<Item = &'static Row> {
    let is_moved = |name| PARSED_BEFORE.iter().any(|(_, moved)| moved.contains(&name));
    TABLE.iter().filter(move |row| !is_moved(row.flag.name)).flat_map(|row| {
        let before = PARSED_BEFORE.iter().filter(|(next, _)| *next == row.flag.name);
        let moved = before.flat_map(|(_, moved)| *moved);
        moved.map(|name| find(name).expect("only flags of the table are moved")).chain([row])
    })
}

/// The flags of [`TABLE`].
pub(super) const FLAGS: &[Flag] = &{
    let mut flags = [TABLE[0].flag; TABLE.len()];
    let mut index = 0;
    while index < flags.len() {
        flags[index] = TABLE[index].flag;
        index += 1;
    }
    flags
};

/// Returns every flag of the server, including the hidden ones, in the order of `--help`.
pub const fn server_flags() -> &'static [Flag] {
    FLAGS
}

/// The server's command line.
pub(super) const SERVER: Command =
    Command { flags: FLAGS, ..Command::new("campana", "An alert manager.") };

/// The names and descriptions of the features of `--enable-feature`.
pub const FEATURES: &[(&str, &str)] = &[
    ("alert-names-in-metrics", "adds alertname to alertmanager_alerts_limited_total"),
    ("receiver-name-in-metrics", "adds receiver_name to the notification metrics"),
    ("group-key-in-metrics", "adds group_key to alertmanager_alerts"),
    ("classic-mode", "classic matcher syntax and label names"),
    ("utf8-strict-mode", "UTF-8 matcher syntax only"),
    ("auto-gomemlimit", "accepted, without effect"),
    ("event-recorder", "records events to the outputs of event_recorder"),
    ("muted-alerts-in-nflog", "accepted with a warning, without effect"),
];

/// Finds the row of a flag by its long name.
pub(super) fn find(name: &str) -> Option<&'static Row> {
    TABLE.iter().find(|row| row.flag.name == name)
}
