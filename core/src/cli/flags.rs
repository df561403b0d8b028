//! The flag table: the single source of flag names, defaults and help texts.

use alloc::string::{String, ToString as _};

use self::InHistory::{Recorded, Unrecorded};
use super::{
    Options,
    command::{
        Command, Flag,
        Kind::{self, Choice, Duration, Integer, Number, Switch, Text},
    },
};
use crate::time::duration::format_go_span;

/// Whether a flag affects which notifications are sent, and when.
#[derive(Clone, Copy)]
pub(super) enum InHistory {
    /// It does. History records its value, which the function returns, and a replay runs with it.
    /// The value must have no spaces and no secrets.
    Recorded(fn(&Options) -> String),
    /// It does not, or history records its effect instead: the state that was read from the disk,
    /// the accepted silences, failed requests, the wait for the cluster, and peers' notifications.
    Unrecorded,
}

/// A row of the table.
#[derive(Clone, Copy)]
pub(super) struct Row {
    pub(super) flag: Flag,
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
    in_history: InHistory,
    help: &'static str,
) -> Row {
    Row { flag: Flag::new(name, kind, default, help), in_history }
}

/// An Alertmanager flag that is accepted without effect.
const fn ignored(name: &'static str, kind: Kind, default: &'static str) -> Row {
    let flag = Flag::new(name, kind, default, "Accepted, without effect.").hidden();
    Row { flag, in_history: Unrecorded }
}

/// The address Alertmanager gossips on by default.
pub(super) const CLUSTER_ADDRESS: &str = "0.0.0.0:9094";

/// Every flag, in the order of the help.
pub(super) const TABLE: &[Row] = &[
    flag("config.file", Text, "", Unrecorded, "Configuration file.").of("FILE"),
    flag(
        "storage.path",
        Text,
        "data/",
        Unrecorded,
        "Data directory. It is created if it does not exist.",
    ),
    flag(
        "storage.sync",
        Choice(&["mixed", "always", "interval", "never"]),
        "mixed",
        Unrecorded,
        "When changes are flushed to disk with fsync. mixed: silences and sent notifications \
         before they are acknowledged, alerts every second. always: everything before it is \
         acknowledged. interval: everything every second. never: when the operating system \
         decides.",
    ),
    flag(
        "storage.journal",
        Switch,
        "true",
        Unrecorded,
        "Write every change to a journal. Without it, a crash loses all changes since the last \
         checkpoint.",
    ),
    flag(
        "storage.repair",
        Switch,
        "false",
        Unrecorded,
        "Move damaged data files aside and start with the data that is readable.",
    ),
    flag(
        "storage.export",
        Text,
        "",
        Unrecorded,
        "Export silences and the notification log to this directory in Alertmanager's format, \
         then exit.",
    )
    .of("DIRECTORY"),
    flag(
        "data.retention",
        Duration,
        "120h",
        Recorded(|it| format_go_span(it.data_retention)),
        "How long to retain the notification log and expired silences. 0 means 24h, since less \
         would repeat notifications.",
    ),
    flag(
        "data.maintenance-interval",
        Duration,
        "15m",
        Recorded(|it| format_go_span(it.maintenance_interval)),
        "Interval of garbage collection and checkpoints. 0: the default.",
    ),
    flag(
        "history.retention",
        Duration,
        "14d",
        Unrecorded,
        "How long to retain alert and notification history. 0: no history.",
    ),
    flag(
        "history.size-max",
        Text,
        "200MB",
        Unrecorded,
        "Maximum disk space for history; the oldest files are deleted first. 0: no history.",
    )
    .of("SIZE"),
    flag(
        "silences.max-silences",
        Integer,
        "0",
        Unrecorded,
        "Maximum number of silences, including expired ones. 0: no limit.",
    ),
    flag(
        "silences.max-silence-size-bytes",
        Integer,
        "0",
        Unrecorded,
        "Maximum encoded size of one silence in bytes. 0: no limit.",
    ),
    flag(
        "log.silences",
        Switch,
        "false",
        Unrecorded,
        "Log when silences are created, updated or expired.",
    ),
    flag(
        "alerts.gc-interval",
        Duration,
        "30m",
        Recorded(|it| format_go_span(it.alerts_gc_interval)),
        "Interval at which resolved alerts are removed from memory.",
    ),
    flag(
        "alerts.per-alertname-limit",
        Integer,
        "0",
        Recorded(|it| it.alerts_per_alertname_limit.to_string()),
        "Maximum number of alerts with the same alertname. More are rejected. 0: no limit.",
    ),
    flag(
        "dispatch.maintenance-interval",
        Duration,
        "30s",
        Unrecorded,
        "Accepted, without effect: empty groups are removed at once.",
    ),
    flag(
        "dispatch.start-delay",
        Duration,
        "0s",
        Recorded(|it| format_go_span(it.dispatch_start_delay)),
        "Minimum time from startup to the first notification. Set it to Prometheus' resend \
         delay.",
    ),
    flag(
        "dispatch.flush-on-unmute",
        Switch,
        "true",
        Recorded(|it| it.dispatch_flush_on_unmute.to_string()),
        "Notify as soon as a silence expires. If off, its alerts wait for the group's next \
         flush, as in Alertmanager.",
    ),
    flag(
        "dispatch.warm-up",
        Duration,
        "15s",
        Recorded(|it| format_go_span(it.dispatch_warm_up)),
        "How long after startup an older alert that an inhibit rule could mute waits for the \
         inhibiting alert.",
    ),
    flag(
        "notify.deny-egress",
        Text,
        "",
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
        Unrecorded,
        "Exceptions to --notify.deny-egress, in the same format. May be repeated.",
    )
    .of("RANGES")
    .repeated(),
    flag(
        "web.systemd-socket",
        Switch,
        "false",
        Unrecorded,
        "Use systemd socket activation instead of --web.listen-address.",
    ),
    flag("web.listen-address", Text, ":9093", Unrecorded, "Address to listen on. May be repeated.")
        .repeated(),
    flag(
        "web.config.file",
        Text,
        "",
        Unrecorded,
        "File with the TLS and authentication settings of the API and the web UI.",
    )
    .of("FILE"),
    flag(
        "web.external-url",
        Text,
        "",
        Unrecorded,
        "HTTP or HTTPS URL at which users reach this server, for links to it. Its path is the \
         default of --web.route-prefix.",
    )
    .of("URL"),
    flag(
        "web.route-prefix",
        Text,
        "",
        Unrecorded,
        "Prefix of all routes. Defaults to the path of --web.external-url.",
    )
    .of("PATH"),
    flag(
        "web.cors.origin",
        Text,
        "",
        Unrecorded,
        "Regular expression for the other origins that may use the API from a browser (CORS). \
         It must match the whole origin, such as https://(a|b)\\.example\\.org. Empty: none.",
    )
    .of("REGEX"),
    flag(
        "web.get-concurrency",
        Integer,
        "0",
        Unrecorded,
        "Maximum number of concurrent GET requests. 0: the number of cores, and at least 8.",
    ),
    flag("web.timeout", Duration, "0s", Unrecorded, "Timeout of HTTP requests. 0: no limit."),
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
        Unrecorded,
        "Limit the memory of Go's runtime. Accepted, without effect.",
    ),
    flag(
        "auto-gomemlimit.ratio",
        Number,
        "0.9",
        Unrecorded,
        "Fraction of memory for --auto-gomemlimit. Validated, but without effect.",
    ),
    flag(
        "auto-gomemlimit.refresh-interval",
        Duration,
        "0s",
        Unrecorded,
        "Refresh interval of --auto-gomemlimit. Validated, but without effect.",
    ),
    flag(
        "cluster.listen-address",
        Text,
        CLUSTER_ADDRESS,
        Unrecorded,
        "Address to gossip on. Empty: no clustering.",
    ),
    flag("cluster.advertise-address", Text, "", Unrecorded, "Address to advertise to peers.")
        .of("ADDRESS"),
    flag(
        "cluster.peer-name",
        Text,
        "",
        Unrecorded,
        "Unique name among the peers. Empty: a random one.",
    )
    .of("NAME"),
    flag("cluster.peer", Text, "", Unrecorded, "Peer to join at startup. May be repeated.")
        .of("ADDRESS")
        .repeated(),
    flag(
        "cluster.peer-timeout",
        Duration,
        "15s",
        Unrecorded,
        "Notification delay per position in the cluster. At least 200ms.",
    ),
    flag(
        "cluster.peers-resolve-timeout",
        Duration,
        "15s",
        Unrecorded,
        "Timeout for resolving the peers' DNS names.",
    ),
    flag(
        "cluster.gossip-interval",
        Duration,
        "200ms",
        Unrecorded,
        "Interval between gossip messages. 0: none.",
    ),
    flag(
        "cluster.pushpull-interval",
        Duration,
        "1m0s",
        Unrecorded,
        "Interval between full state synchronizations. 0: only at startup.",
    ),
    flag(
        "cluster.tcp-timeout",
        Duration,
        "10s",
        Unrecorded,
        "Timeout of TCP connections to peers.",
    ),
    flag("cluster.probe-timeout", Duration, "500ms", Unrecorded, "Timeout of one probe of a peer."),
    flag(
        "cluster.probe-interval",
        Duration,
        "1s",
        Unrecorded,
        "Interval between probes of peers. 0: none.",
    ),
    flag(
        "cluster.settle-timeout",
        Duration,
        "1m0s",
        Unrecorded,
        "Maximum wait for gossip to settle at startup. Extended, up to 10m in total, while the \
         state of peers is still arriving.",
    ),
    flag(
        "cluster.reconnect-interval",
        Duration,
        "10s",
        Unrecorded,
        "Interval between attempts to reconnect to a lost peer. 0: none.",
    ),
    flag(
        "cluster.reconnect-timeout",
        Duration,
        "6h0m0s",
        Unrecorded,
        "How long to try to reconnect to a lost peer.",
    ),
    flag("cluster.tls-config", Text, "", Unrecorded, "File with the TLS settings of gossip.")
        .of("FILE"),
    flag(
        "cluster.allow-insecure-public-advertise-address-discovery",
        Switch,
        "false",
        Unrecorded,
        "Advertise a public address if there is no private one.",
    ),
    flag(
        "cluster.label",
        Text,
        "",
        Unrecorded,
        "Label that gossip packets and streams must carry.",
    )
    .of("LABEL"),
    flag(
        "enable-feature",
        Text,
        "",
        Recorded(|it| it.features.names().join(",")),
        "Features to enable, separated by commas. See below.",
    )
    .of("LIST"),
    flag(
        "log.level",
        Choice(&["debug", "info", "warn", "error"]),
        "info",
        Unrecorded,
        "Minimum level to log. One of: debug, info, warn, error.",
    ),
    flag(
        "log.format",
        Choice(&["logfmt", "json"]),
        "logfmt",
        Unrecorded,
        "Format of log lines. One of: logfmt, json.",
    ),
];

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
    ("muted-alerts-in-nflog", "accepted, without effect"),
];

/// Finds a flag by its long name.
pub(super) fn find(name: &str) -> Option<&'static Flag> {
    FLAGS.iter().find(|flag| flag.name == name)
}
