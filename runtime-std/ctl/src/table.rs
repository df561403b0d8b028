//! The table of commands and flags, which drives argument parsing, help, the manual page and
//! completions.

use campana_config::cli::{
    Command, Flag,
    Kind::{Choice, Duration, File, Integer, Switch, Text},
    Values,
};

/// The default date format, as a Go time layout.
const DATE_FORMAT: &str = "2006-01-02 15:04:05 MST";

const GLOBAL: &[Flag] = &[
    Flag::new("date.format", Text, DATE_FORMAT, "Date format, as a Go time layout."),
    Flag::new("verbose", Switch, "false", "Log requests and parsed arguments to standard error.")
        .short('v'),
    Flag::new("alertmanager.url", Text, "http://localhost:9093", "URL of the server."),
    Flag::new(
        "output",
        Choice(&["simple", "extended", "json"]),
        "simple",
        "Output format: simple, extended or json.",
    )
    .short('o'),
    Flag::new("timeout", Duration, "30s", "Timeout of the command."),
    Flag::new(
        "http.config.file",
        File,
        "",
        "HTTP client configuration file (TLS, authentication, proxy).",
    )
    .of("FILE"),
    Flag::new(
        "version-check",
        Switch,
        "true",
        "Warn if the server's version differs from this tool's.",
    ),
    Flag::new("enable-feature", Text, "", "Features to enable, separated by commas.").of("LIST"),
    Flag::new("help-long", Switch, "false", "Show the help of all commands.").hidden(),
    Flag::new("help-man", Switch, "false", "Print the manual page.").hidden(),
    Flag::new("completion-script-bash", Switch, "false", "Print the bash completion script.")
        .hidden(),
    Flag::new("completion-script-zsh", Switch, "false", "Print the zsh completion script.")
        .hidden(),
];

const fn values(name: &'static str, help: &'static str) -> Option<Values> {
    Some(Values { name, help, single: false, files: false })
}

const START: Flag =
    Flag::new("start", Text, "", "Start time, such as 2026-01-31T08:00:00+01:00.").of("TIME");
const END: Flag =
    Flag::new("end", Text, "", "End time, such as 2026-01-31T18:00:00+01:00.").of("TIME");
const SILENCE_END: Flag = Flag::new("end", Text, "", "End time; overrides --duration.").of("TIME");
const ANNOTATION: Flag =
    Flag::new("annotation", Text, "", "An annotation, NAME=VALUE. May be repeated.")
        .of("NAME=VALUE")
        .repeated();
const COMMENT: Flag =
    Flag::new("comment", Text, "", "Reason for the silence.").of("TEXT").short('c');

const ALERT: Command = Command {
    commands: &[
        Command {
            more: "Each value is a matcher: NAME=VALUE, NAME!=VALUE, NAME=~REGEX or NAME!~REGEX. \
                   All must match. A first value without an operator is the alert \
                   name.\n\nWithout a state flag, active alerts are shown.",
            examples: &[
                ("alert query", "all active alerts"),
                ("alert query DiskFull team=db", "alerts with this name and team"),
                ("alert query 'instance=~web.*' -s -i", "silenced and inhibited ones"),
                ("alert query -o json -r 'db-.*'", "the alerts of some receivers, as JSON"),
            ],
            flags: &[
                Flag::new("inhibited", Switch, "false", "Show inhibited alerts.").short('i'),
                Flag::new("silenced", Switch, "false", "Show silenced alerts.").short('s'),
                Flag::new("active", Switch, "false", "Show active alerts.").short('a'),
                Flag::new("unprocessed", Switch, "false", "Show alerts not yet routed.").short('u'),
                Flag::new("receiver", Text, "", "Show alerts of these receivers only.")
                    .of("REGEX")
                    .short('r'),
            ],
            values: values("matchers", "Matchers that select alerts."),
            ..Command::new("query", "List the current alerts.")
        },
        Command {
            more: "Each value is a label, NAME=VALUE. A first value without an operator is the \
                   alert name.",
            examples: &[
                ("alert add DiskFull instance=db1", "an alert that starts now"),
                (
                    "alert add alertname=Maintenance --annotation=summary='Be patient' \
                     --end=2026-01-31T18:00:00Z",
                    "with an annotation and an end time",
                ),
            ],
            flags: &[
                Flag::new("generator-url", Text, "", "URL of the alert's source.").of("URL"),
                START,
                END,
                ANNOTATION,
            ],
            values: values("labels", "The labels of the alert."),
            ..Command::new("add", "Post an alert.")
        },
        Command {
            more: "Each value is a matcher, as for `alert query`; all must match. It ends the \
                   acknowledgements of the matching alerts. Later steps keep their spacing. \
                   It is an error if none of them has a next step.\n\nWith --to, it instead pages \
                   that receiver with copies of the alerts, and leaves their acknowledgements and \
                   timers alone. The page escalates until the paged side acknowledges it.\n\nA \
                   page is selected only by a matcher for its label campana_page.",
            examples: &[
                ("alert escalate DiskFull -c 'I need help'", "page the next person now"),
                ("alert escalate DiskFull --to=network-duty", "page another team"),
            ],
            flags: &[
                Flag::new("author", Text, "", "Who escalates; defaults to the current user.")
                    .of("NAME")
                    .short('a'),
                Flag::new("comment", Text, "", "A note for the other people on call.")
                    .of("TEXT")
                    .short('c'),
                Flag::new("to", Text, "", "The receiver to page with copies of the alerts.")
                    .of("RECEIVER"),
            ],
            values: values("matchers", "Matchers that select the alerts to escalate."),
            ..Command::new(
                "escalate",
                "Send the next escalation step now, or page another receiver.",
            )
        },
    ],
    default: Some("query"),
    ..Command::new("alert", "Show, post or escalate alerts.")
};

const DEMO: Command = Command {
    more: "Posts alerts, a silence and an acknowledgement that end after one hour, and plays \
           an incident. Running it again extends them. The alerts have the label source=campanactl-demo.\n\nIt refuses a \
           server that could notify anybody: the server must be campana with the built-in \
           configuration, no extensions file and no cluster peers.",
    examples: &[
        ("demo", "after starting campana without flags"),
        ("demo --stop", "before restarting it with real receivers"),
    ],
    flags: &[Flag::new("stop", Switch, "false", "End the demo now.")],
    ..Command::new("demo", "Post sample alerts to try the web UI.")
};

const SILENCE: Command = Command {
    commands: &[
        Command {
            more: "Each value is a matcher, as for `alert query`; all must match. A comment is \
                   required unless the tool's configuration file sets require-comment: false.",
            examples: &[
                ("silence add DiskFull -c 'new disk is coming'", "for an hour"),
                (
                    "silence add team=db 'env!=prod' -d 2h30m -c test",
                    "with two matchers and a duration",
                ),
                (
                    "silence add team=db -d 12h -c night --dry-run",
                    "preview the suppressed notifications",
                ),
                (
                    "silence add team=db -c move --start=2026-01-31T08:00:00Z \
                     --end=2026-01-31T18:00:00Z",
                    "for planned maintenance",
                ),
            ],
            flags: &[
                Flag::new(
                    "author",
                    Text,
                    "",
                    "Author of the silence; defaults to the current user.",
                )
                .of("NAME")
                .short('a'),
                Flag::new("require-comment", Switch, "true", "Require a comment.").hidden(),
                Flag::new("duration", Text, "1h", "Duration of the silence.").short('d'),
                START,
                SILENCE_END,
                COMMENT,
                ANNOTATION,
                Flag::new(
                    "dry-run",
                    Switch,
                    "false",
                    "Do not add the silence; show the notifications that it would suppress and \
                     those that would be sent when it expires.",
                ),
            ],
            values: values("matchers", "Matchers that select the alerts to silence."),
            ..Command::new("add", "Add a silence and print its ID.")
        },
        Command {
            examples: &[
                ("silence expire 8e0b2f7a-5d64-4c4b-8a2b-0a1b2c3d4e5f", "expire one silence"),
                ("silence expire $(campanactl silence query -q team=db)", "expire all that match"),
            ],
            values: values("ids", "IDs of the silences to expire."),
            ..Command::new("expire", "Expire silences.")
        },
        Command {
            more: "The input is a JSON array of silences, as `silence query -o json` prints it.",
            examples: &[
                ("silence query -o json > silences.json", "export silences"),
                ("silence import silences.json", "import them again"),
                ("silence import --force < silences.json", "import them as new silences"),
            ],
            flags: &[
                Flag::new("force", Switch, "false", "Ignore the IDs and add all silences as new.")
                    .short('f'),
                Flag::new("worker", Integer, "8", "Number of concurrent requests.").short('w'),
            ],
            values: Some(Values {
                name: "file",
                help: "File to import; defaults to standard input.",
                single: true,
                files: true,
            }),
            ..Command::new("import", "Add silences from JSON and print their IDs.")
        },
        Command {
            more: "Each value is a matcher; each must match one of the silence's own matchers. A \
                   first value without an operator is the alert name.",
            examples: &[
                ("silence query", "active and pending ones"),
                ("silence query --within 2h", "silences that expire within two hours"),
                (
                    "silence query --expired --within 24h -o extended",
                    "silences that expired in the last day",
                ),
            ],
            flags: &[
                Flag::new(
                    "expired",
                    Switch,
                    "false",
                    "Show expired silences instead of active and pending ones.",
                ),
                Flag::new("quiet", Switch, "false", "Print IDs only.").short('q'),
                Flag::new("created-by", Text, "", "Show only silences by this author.").of("NAME"),
                Flag::new("id", Text, "", "Show only the silence with this ID.").of("ID"),
                Flag::new(
                    "within",
                    Duration,
                    "",
                    "Show only silences that expire within this duration, or with \
                             --expired that expired within it.",
                )
                .of("DURATION"),
            ],
            values: values("matchers", "Matchers that select silences."),
            ..Command::new("query", "Show silences.")
        },
        Command {
            more: "A duration counts from the start of the silence. The server may give the \
                   updated silence a new ID.",
            examples: &[(
                "silence update -d 4h 8e0b2f7a-5d64-4c4b-8a2b-0a1b2c3d4e5f",
                "make it last four hours from its start",
            )],
            flags: &[
                Flag::new("quiet", Switch, "false", "Print IDs only.").short('q'),
                Flag::new("duration", Text, "", "Duration of the silence.")
                    .of("DURATION")
                    .short('d'),
                START,
                SILENCE_END,
                COMMENT,
            ],
            values: values("ids", "IDs of the silences to update."),
            ..Command::new("update", "Update silences.")
        },
    ],
    default: Some("query"),
    ..Command::new("silence", "List, add, update or expire silences.")
};

const ACK: Command = Command {
    commands: &[
        Command {
            more: "Each value is a matcher, as for `alert query`; all must match. It is an error if \
                   no firing alert matches. A comment is required unless the tool's configuration \
                   file sets require-comment: false.\n\nA page by hand is acknowledged only by a \
                   matcher for its label campana_page, or by an author whom it has reached.",
            examples: &[
                ("ack add DiskFull -c 'replacing the disk'", "for the server's default duration"),
                ("ack add team=db -d 2h -c failover", "for two hours"),
            ],
            flags: &[
                Flag::new("author", Text, "", "Who acknowledges; defaults to the current user.")
                    .of("NAME")
                    .short('a'),
                Flag::new("require-comment", Switch, "true", "Require a comment.").hidden(),
                Flag::new("comment", Text, "", "A note for the other people on call.")
                    .of("TEXT")
                    .short('c'),
                Flag::new(
                    "duration",
                    Text,
                    "",
                    "How long it lasts; defaults to the server's setting.",
                )
                .of("DURATION")
                .short('d'),
            ],
            values: values("matchers", "Matchers that select the alerts to acknowledge."),
            ..Command::new("add", "Acknowledge firing alerts and print the ID.")
        },
        Command {
            more: "Repeats resume, and escalation counts from now.",
            examples: &[("ack expire $(campanactl ack query -q team=db)", "expire all that match")],
            values: values("ids", "IDs of the acknowledgements to expire."),
            ..Command::new("expire", "Expire acknowledgements.")
        },
        Command {
            more: "Each value is a matcher; each must be one of the acknowledgement's own matchers. \
                   A first value without an operator is the alert name.",
            examples: &[
                ("ack query", "the active ones"),
                ("ack query --expired -o extended", "those that have ended"),
            ],
            flags: &[
                Flag::new("expired", Switch, "false", "Show expired acknowledgements instead."),
                Flag::new("quiet", Switch, "false", "Print IDs only.").short('q'),
                Flag::new("created-by", Text, "", "Show only those by this author.").of("NAME"),
            ],
            values: values("matchers", "Matchers that select acknowledgements."),
            ..Command::new("query", "Show acknowledgements.")
        },
    ],
    default: Some("query"),
    ..Command::new("ack", "Acknowledge alerts, which stops their repeats and escalation.")
};

const PAGE: Command = Command {
    commands: &[
        Command {
            more: "The page escalates as the receiver's own alerts do, until it is acknowledged. \
                   Who is paged is printed to standard error. The same command within a minute \
                   gives the same page.",
            examples: &[("page add db-duty 'Checkout fails for all customers'", "wake that team")],
            flags: &[Flag::new("author", Text, "", "Who pages; defaults to the current user.")
                .of("NAME")
                .short('a')],
            values: values("words", "The receiver, and then a summary of up to 1,000 characters."),
            ..Command::new("add", "Page a receiver with a text and print the ID.")
        },
        Command {
            more: "The pages of `alert escalate --to` are among them, with the comment as their \
                   summary.",
            examples: &[("page query -o extended", "with the fingerprints of their alerts")],
            flags: &[Flag::new("quiet", Switch, "false", "Print IDs only.").short('q')],
            ..Command::new("query", "Show the open pages.")
        },
        Command {
            examples: &[("page resolve $(campanactl page query -q)", "resolve all open pages")],
            values: values("ids", "IDs of the pages to resolve."),
            ..Command::new("resolve", "Resolve pages.")
        },
    ],
    default: Some("query"),
    ..Command::new("page", "Page a receiver by hand, and show or resolve pages.")
};

const HEARTBEAT: Command = Command {
    commands: &[Command {
        more: "This is not a beat, so a job that is late stays missing.",
        examples: &[
            ("heartbeat clear backup instance=db1", "forget a host that is gone"),
            ("heartbeat clear backup", "clear the failures of all senders"),
        ],
        values: values("words", "The heartbeat, and then the labels of one sender as LABEL=VALUE."),
        ..Command::new("clear", "Clear the reported failures of a heartbeat.")
    }],
    ..Command::new("heartbeat", "Clear the reported failures of heartbeats.")
};

const SCHEDULE: Command = Command {
    commands: &[
        Command {
            more: "Times are in the schedule's time zone. Files have no overrides.",
            examples: &[("schedule show db --at=2027-02-01", "four weeks from that day")],
            flags: &[
                CONFIG_FILE,
                EXTENSIONS_FILE,
                Flag::new(
                    "at",
                    Text,
                    "",
                    "Show this time instead of now; the past comes from history.",
                )
                .of("TIME"),
            ],
            values: values("schedules", "Names of the schedules; all by default."),
            ..Command::new("show", "Show who is on call, and the shifts of four weeks.")
        },
        Command {
            more: "It starts now unless --start is given, and needs --duration or --end. A time \
                   without an offset, such as '2027-01-05 21:00', is in the schedule's time zone.",
            examples: &[("schedule override db bob --duration=1h", "bob takes the next hour")],
            flags: &[
                Flag::new("author", Text, "", "Who creates it; defaults to the current user.")
                    .of("NAME")
                    .short('a'),
                Flag::new("duration", Text, "", "How long it lasts.").of("DURATION").short('d'),
                START,
                END,
            ],
            values: values("names", "The schedule, and then the person."),
            ..Command::new("override", "Put a person on call for a period and print the ID.")
        },
        Command {
            examples: &[("schedule overrides db", "the active and pending ones")],
            flags: &[
                Flag::new("expired", Switch, "false", "Also show those that have ended."),
                Flag::new("quiet", Switch, "false", "Print IDs only.").short('q'),
            ],
            values: values("schedules", "Names of the schedules; all by default."),
            ..Command::new("overrides", "List overrides.")
        },
        Command {
            examples: &[("schedule end $(campanactl schedule overrides -q db)", "end all of db")],
            values: values("ids", "IDs of the overrides to end."),
            ..Command::new("end", "End overrides.")
        },
    ],
    default: Some("show"),
    ..Command::new("schedule", "Show on-call schedules, and override them.")
};

const CONFIG_FILE: Flag = Flag::new(
    "config.file",
    File,
    "",
    "Read this configuration file instead of querying the server.",
)
.of("FILE");

const EXTENSIONS_FILE: Flag = Flag::new(
    "config.extensions-file",
    File,
    "",
    "Extensions file to load together with the configuration.",
)
.of("FILE");

const EXPAND_ENV: Flag = Flag::new(
    "config.expand-env",
    Switch,
    "false",
    "Expand references to environment variables in the configuration files, as the server does.",
);

const CONFIG: Command = Command {
    commands: &[
        Command {
            examples: &[("config show -o extended", "with version information and the start time")],
            ..Command::new("show", "Show the server's active configuration.")
        },
        Command {
            more: "Uses the file of --config.file, or else the server's configuration.",
            flags: &[CONFIG_FILE, EXTENSIONS_FILE],
            commands: &[
                Command {
                    examples: &[
                        ("config routes show --config.file=alertmanager.yml", "as a tree"),
                        (
                            "config routes show --config.file=alertmanager.yml --format=dot | \
                             dot -Tsvg > routes.svg",
                            "as an SVG image",
                        ),
                    ],
                    flags: &[Flag::new(
                        "format",
                        Choice(&["tree", "mermaid", "dot"]),
                        "tree",
                        "Output format: tree, mermaid or dot.",
                    )],
                    ..Command::new("show", "Show the routing tree.")
                },
                Command {
                    more: "Prints the receivers in the order of the tree.",
                    examples: &[
                        (
                            "config routes test --config.file=alertmanager.yml team=db",
                            "the receivers of an alert",
                        ),
                        (
                            "config routes test --tree --verify.receivers=db-page,audit team=db",
                            "show the matching routes, and fail on other receivers",
                        ),
                    ],
                    flags: &[
                        Flag::new(
                            "verify.receivers",
                            Text,
                            "",
                            "Fail unless the alert is routed to exactly these receivers, \
                             separated by commas.",
                        )
                        .of("LIST"),
                        Flag::new("tree", Switch, "false", "Show the routes that match as well."),
                    ],
                    values: values("labels", "The labels of an alert, NAME=VALUE each."),
                    ..Command::new("test", "Show the receivers that an alert is routed to.")
                },
            ],
            default: Some("show"),
            ..Command::new("routes", "Show or test the routing tree.")
        },
        Command {
            more: "Editors use the schema (JSON Schema draft 7) to complete keys, show their \
                   descriptions and flag unknown keys and wrong types. Rules that involve several \
                   keys are checked only by check-config and test. No server is needed.",
            examples: &[
                ("config schema > campana.schema.json", "for configuration files"),
                (
                    "config schema extensions > campana-extensions.schema.json",
                    "for extensions files",
                ),
                ("config schema test > campana-test.schema.json", "for test files"),
            ],
            flags: &[Flag::new(
                "markdown",
                Switch,
                "false",
                "Print the configuration reference page.",
            )
            .hidden()],
            values: Some(Values {
                name: "kind",
                help: "The kind of file: config (the default), extensions or test.",
                single: true,
                files: false,
            }),
            ..Command::new("schema", "Print the JSON Schema of configuration or test files.")
        },
    ],
    default: Some("show"),
    ..Command::new("config", "Show the configuration or its schema, or test its routes.")
};

const TEMPLATE: Command = Command {
    commands: &[Command {
        examples: &[
            (
                "template render --template.glob='templates/*.tmpl' \
                 --template.text='{{ template \"slack.title\" . }}'",
                "with two sample alerts",
            ),
            (
                "template render --template.glob='*.tmpl' --template.text='{{ len .Alerts }}' \
                 --template.data=data.json",
                "with your own data",
            ),
        ],
        flags: &[
            Flag::new(
                "template.glob",
                Text,
                "",
                "Glob pattern of template files. May be repeated.",
            )
            .of("PATTERN")
            .repeated()
            .required(),
            Flag::new("template.text", Text, "", "The template to render.").of("TEXT").required(),
            Flag::new(
                "template.type",
                Choice(&["text", "html"]),
                "text",
                "Escaping mode: text or html.",
            ),
            Flag::new(
                "template.data",
                File,
                "",
                "JSON file with template data, in the webhook payload format.",
            )
            .of("FILE"),
        ],
        ..Command::new("render", "Render a template, using the definitions in template files.")
    }],
    ..Command::new("template", "Test notification templates.")
};

const TIMELINE: Command = Command {
    more: "Simulates the server with this configuration in virtual time. An alert with these \
           labels fires at time zero, is posted again periodically as by Prometheus, and \
           resolves after --resolve-after. Each flush of its groups is shown with the \
           notifications sent, or the reason why none is sent.",
    examples: &[
        ("timeline --config.file=alertmanager.yml severity=page", "an alert that keeps firing"),
        (
            "timeline --config.file=alertmanager.yml severity=page --resolve-after=7m",
            "an alert that resolves",
        ),
        (
            "timeline --config.file=alertmanager.yml team=db --from=2026-01-31T17:50:00+01:00",
            "at a time of day, for routes with time intervals",
        ),
    ],
    flags: &[
        CONFIG_FILE,
        EXTENSIONS_FILE,
        Flag::new(
            "for",
            Duration,
            "",
            "Duration to simulate; defaults to just past the second repeat.",
        )
        .of("DURATION"),
        Flag::new(
            "resolve-after",
            Duration,
            "",
            "Time until the alert resolves; defaults to never.",
        )
        .of("DURATION"),
        Flag::new("resend", Duration, "1m", "Interval at which the alert is posted again."),
        Flag::new("from", Text, "", "Time at which the alert fires; defaults to now.").of("TIME"),
    ],
    values: values("labels", "The labels of the alert, NAME=VALUE each."),
    ..Command::new("timeline", "Show when an alert's notifications would be sent.")
};

const HISTORY_FILE: Flag = Flag::new(
    "history",
    File,
    "",
    "Read this data directory or bundle instead of querying the server.",
)
.of("PATH");
const SINCE: Flag = Flag::new(
    "since",
    Text,
    "24h",
    "Start of the period: a duration ago, a date or an RFC 3339 timestamp.",
)
.of("TIME");
const UNTIL: Flag = Flag::new(
    "until",
    Text,
    "",
    "End of the period: a duration ago, a date or an RFC 3339 timestamp.",
)
.of("TIME");
const RECEIVER_FILTER: Flag =
    Flag::new("receiver", Text, "", "Show only notifications to these receivers.")
        .of("REGEX")
        .short('r');

const CLUSTER_ADDRESS: Flag = Flag::new(
    "cluster.listen-address",
    Text,
    "0.0.0.0:9094",
    "The server's value of this flag, to check that gossip does not bypass access rules.",
)
.of("ADDRESS");
const CLUSTER_TLS: Flag = Flag::new(
    "cluster.tls-config",
    Text,
    "",
    "The server's value of this flag, for the same check. The file is checked too.",
)
.of("FILE");
const CLUSTER_TRUSTED: Flag = Flag::new(
    "cluster.trusted-network",
    Switch,
    "false",
    "The server's value of this flag, for the same check.",
);
const USER_FILTER: Flag =
    Flag::new("user", Text, "", "Show only the audit trail of this user.").of("NAME");

const HISTORY: Command = Command {
    commands: &[
        Command {
            more: "Prints a timeline of alerts, notifications, silences, configuration reloads \
                   and cluster membership. Matchers restrict it to the matching alerts.",
            examples: &[
                ("history --since=12h", "last night"),
                ("history show DiskFull instance=db1 --since=7d", "one alert's week"),
                (
                    "history show --receiver=team-db --since=24h -o json",
                    "the notifications to one receiver, as JSON",
                ),
            ],
            flags: &[SINCE, UNTIL, RECEIVER_FILTER, USER_FILTER, HISTORY_FILE],
            values: values("matchers", "Matchers that select alerts."),
            ..Command::new("show", "Show the history of alerts and notifications.")
        },
        Command {
            examples: &[("history export --since=7d > week.jsonl", "a week for other tools")],
            flags: &[SINCE, UNTIL, RECEIVER_FILTER, USER_FILTER, HISTORY_FILE],
            values: values("matchers", "Matchers that select alerts."),
            ..Command::new("export", "Export the history as JSON Lines.")
        },
        Command {
            more: "Labels that affect no decision are omitted. The test expects the \
                   notifications of the configuration that was active at the time. With \
                   --config.file, it refers to that file and expects its notifications instead.",
            examples: &[
                ("history test DiskFull --since=2h > incident.yml", "the last two hours as a test"),
                (
                    "history test team=db --since=2h --anonymise > incident.yml",
                    "anonymised, for sharing",
                ),
            ],
            flags: &[
                SINCE,
                UNTIL,
                HISTORY_FILE,
                Flag::new("config.file", File, "", "Configuration file that the test refers to.")
                    .of("FILE"),
                Flag::new(
                    "config.extensions-file",
                    File,
                    "",
                    "Extensions file that the test refers to.",
                )
                .of("FILE"),
                Flag::new(
                    "anonymise",
                    Switch,
                    "false",
                    "Replace label values in alerts and silences with placeholders.",
                ),
            ],
            values: values("matchers", "Matchers that select alerts."),
            ..Command::new("test", "Convert an incident into a configuration test.")
        },
    ],
    default: Some("show"),
    ..Command::new("history", "Show the history of alerts and notifications.")
};

const TEST: Command = Command {
    more: "A test file lists events and the expected notifications; `config schema test` prints \
           its schema. Tests run in virtual time, and nothing is sent. The exit status is 1 if a \
           test fails.",
    examples: &[
        ("test alerts.test.yml", "the tests of a file"),
        (
            "test alerts.test.yml --config.file=new.yml",
            "the same tests against another configuration",
        ),
        ("test *.test.yml --report=junit > report.xml", "for continuous integration"),
        ("test alerts.test.yml --watch", "rerun whenever a file changes"),
    ],
    flags: &[
        Flag::new(
            "config.file",
            File,
            "",
            "Test this configuration instead of those that the tests name.",
        )
        .of("FILE"),
        Flag::new(
            "config.extensions-file",
            File,
            "",
            "Test this extensions file instead of those that the tests name.",
        )
        .of("FILE"),
        Flag::new("run", Text, "", "Run only tests whose names contain this string.").of("TEXT"),
        Flag::new(
            "report",
            Choice(&["text", "junit", "tap"]),
            "text",
            "Report format: text, junit or tap.",
        ),
        Flag::new(
            "coverage",
            Switch,
            "false",
            "List the parts of the configuration that no test reached.",
        ),
        Flag::new("coverage-min", Text, "", "Fail if coverage is below this percentage.")
            .of("PERCENT"),
        Flag::new("watch", Switch, "false", "Rerun the tests whenever a file changes."),
    ],
    values: Some(Values { name: "file", help: "Test files.", single: false, files: true }),
    ..Command::new("test", "Run unit tests of a configuration's routing and notifications.")
};

const WHAT_IF: Command = Command {
    more: "Replays the recorded alerts and silences in virtual time, with the configuration that \
           was active and with the new one. Nothing is sent. The output starts with the most \
           serious change, followed by the period that the history covers, the notifications of \
           each receiver, and each difference with its cause.\n\n--fail-if also fails if it \
           cannot check: if the history has no alert, or covers less than half of \
           --since.",
    examples: &[
        ("what-if new.yml --since=7d", "the last week under another configuration"),
        ("what-if new.yml --since=7d --fail-if='dropped,more>20%'", "as a check before a change"),
    ],
    flags: &[
        Flag::new(
            "since",
            Text,
            "7d",
            "Start of the period: a duration ago, a date or an RFC 3339 timestamp.",
        )
        .of("TIME"),
        HISTORY_FILE,
        Flag::new(
            "config.extensions-file",
            File,
            "",
            "The new extensions file; by default, the recorded extensions are kept.",
        )
        .of("FILE"),
        Flag::new(
            "fail-if",
            Text,
            "",
            "Fail if a receiver or integration would lose an alert (dropped), if an alert would \
             reach no receiver (lost), or if notifications would increase by more than a \
             percentage (more>20%).",
        )
        .of("LIST"),
        Flag::new(
            "allow-partial-history",
            Switch,
            "false",
            "Let --fail-if pass if history is damaged, covers less than half of --since, or lacks \
             the beats of a heartbeat.",
        ),
    ],
    values: Some(Values {
        name: "file",
        help: "The new configuration.",
        single: true,
        files: true,
    }),
    ..Command::new(
        "what-if",
        "Show how another configuration would have changed past notifications.",
    )
};

const REPORT: Command = Command {
    more: "For each receiver and alert name: delivered notifications, those at night (22:00 to \
           07:00), failed ones, how often alerts fired, short-lived alerts (under 5m), flapping \
           alerts (3 times in 1h), and the change in notifications from the period before. Then each \
           person's pages and hours on call, and the silences and routes that matched no alert.\
           \n\nWith several members, each event counts once, and one fills the gaps of another. \
           That needs the permission admin.",
    examples: &[
        ("report", "the last week"),
        ("report --since=7d --timezone=Asia/Tokyo --csv > noise.csv", "for a spreadsheet"),
        ("report --shifts --since=2027-01-01 --until=2027-02-01 --csv", "January, for payroll"),
        ("report --since=30d http://campana-1:9093 http://campana-2:9093", "a whole cluster"),
    ],
    flags: &[
        Flag::new(
            "since",
            Text,
            "7d",
            "Start of the period: a duration ago, a date or an RFC 3339 timestamp.",
        )
        .of("TIME"),
        UNTIL,
        HISTORY_FILE,
        Flag::new(
            "timezone",
            Text,
            "",
            "Time zone of nights, dates and shifts; defaults to this host's.",
        )
        .of("NAME"),
        Flag::new(
            "shifts",
            Switch,
            "false",
            "List each shift, with its hours and firings, instead.",
        ),
        Flag::new("csv", Switch, "false", "Print CSV instead of the format of --output."),
        Flag::new("bom", Switch, "false", "Begin the CSV with a byte order mark, for Excel."),
    ],
    values: values("members", "URLs, data directories or bundles of the members of a cluster."),
    ..Command::new("report", "Report noisy alerts, hours on call, and unused silences and routes.")
};

const BUNDLE: Command = Command {
    more: "A bundle contains everything needed to reproduce the server's decisions: the history, \
           the state at its start, and the configuration without the settings of its \
           integrations.",
    examples: &[("bundle incident.campana --since=1h", "the last hour, for a bug report")],
    flags: &[
        Flag::new(
            "since",
            Text,
            "1h",
            "Start of the period: a duration ago, a date or an RFC 3339 timestamp.",
        )
        .of("TIME"),
        HISTORY_FILE,
    ],
    values: Some(Values { name: "file", help: "Output file.", single: true, files: true }),
    ..Command::new("bundle", "Write a period of history to a single file.")
};

const REPLAY: Command = Command {
    more: "Replays the recorded events in virtual time with the configurations that were active, \
           and compares the result with the recorded notifications. The exit status is 1 if they \
           differ, or if there is no notification to compare.",
    examples: &[(
        "replay --history=incident.campana",
        "check that this version sends the same notifications",
    )],
    flags: &[SINCE, UNTIL, HISTORY_FILE],
    ..Command::new("replay", "Replay the history and compare the notifications.")
};

const RECEIVER: Command = Command {
    commands: &[
        Command {
            more: "Shows the state of each integration, the number and age of its pending \
                   notifications, and its deliveries in the last 24 hours.",
            examples: &[
                ("receiver show", "all receivers in use"),
                ("receiver show team-db -o json", "one receiver, as JSON"),
            ],
            values: values("receiver", "Names of the receivers to show."),
            ..Command::new("show", "Show the health of receivers.")
        },
        Command {
            more: "Each integration of the receiver sends a firing and then a resolved \
                   notification for a test alert, in the same way as real notifications. The \
                   alert has the labels alertname=CampanaTest and test=true, and any that you \
                   pass. The responses are shown; the exit status is 1 if a delivery \
                   fails.\n\nThe first value is the receiver's name, unless --all is given.",
            examples: &[
                ("receiver test team-db", "test one receiver"),
                ("receiver test team-db severity=critical", "with a label that its templates use"),
                ("receiver test --all", "every receiver of the server"),
                (
                    "receiver test --all --config.file=alertmanager.yml",
                    "every receiver of a file, from this host and without a server",
                ),
            ],
            flags: &[
                Flag::new("all", Switch, "false", "Test all receivers; --timeout applies to each."),
                CONFIG_FILE,
                EXTENSIONS_FILE,
                EXPAND_ENV,
            ],
            values: values("receiver", "The receiver, then labels of the alert, NAME=VALUE each."),
            ..Command::new("test", "Send test notifications and show the responses.")
        },
    ],
    default: Some("show"),
    ..Command::new("receiver", "Show and test receivers.")
};

/// The top-level command.
pub(crate) const PROGRAM: Command = Command {
    more: "Defaults for flags can be set in a configuration file, one `NAME: VALUE` per line, \
           for example `alertmanager.url: http://alerts.example:9093` or `require-comment: \
           false`. It is read from $HOME/.config/amtool/config.yml, \
           $HOME/.config/prometheus/amtool.yml, /etc/amtool/config.yml and \
           /etc/prometheus/amtool.yml; the first file that sets a flag wins, and the command \
           line overrides all files.\n\nAn argument @FILE is replaced with the lines of that \
           file.",
    examples: &[
        ("alert", "the active alerts"),
        ("silence add DiskFull -c 'new disk is coming' -d 2h", "a silence"),
        ("check-config alertmanager.yml", "errors and lint warnings"),
    ],
    flags: GLOBAL,
    commands: &[
        Command {
            values: values("command", "The command to show help for."),
            ..Command::new("help", "Show the help of a command.")
        },
        ALERT,
        SILENCE,
        ACK,
        PAGE,
        HEARTBEAT,
        SCHEDULE,
        Command {
            more: "Errors are reported with line and column, and the exit status is 1 if there \
                   are any. Lint warnings about valid but suspicious settings go to standard \
                   error.",
            flags: &[
                Flag::new(
                    "strict",
                    Switch,
                    "false",
                    "Also fail on warnings that mean lost or altered notifications, such as a \
                 template that always fails, and on files without which the server does not start.",
                ),
                Flag::new(
                    "alertmanager",
                    Switch,
                    "false",
                    "Also fail on everything that prevents a rollback to Alertmanager, and list it.",
                ),
                Flag::new(
                    "rollback-version",
                    Choice(&[
                        "0.25", "0.26", "0.27", "0.28", "0.29", "0.30", "0.31", "0.32", "0.33",
                        "0.34", "0.35",
                    ]),
                    "0.33",
                    "Alertmanager version for --alertmanager.",
                ),
                Flag::new("web.config.file", File, "", "The server's web configuration file.")
                    .of("FILE"),
                EXPAND_ENV,
                CLUSTER_ADDRESS,
                CLUSTER_TLS,
                CLUSTER_TRUSTED,
                EXTENSIONS_FILE,
            ],
            examples: &[
                ("check-config alertmanager.yml", "one file"),
                ("check-config --strict alertmanager.yml", "before a change is rolled out"),
                ("check-config --alertmanager alertmanager.yml", "before a rollback"),
                ("check-config < alertmanager.yml", "or standard input"),
            ],
            values: Some(Values {
                name: "files",
                help: "Configuration files; defaults to standard input.",
                single: false,
                files: true,
            }),
            ..Command::new("check-config", "Check configuration files.")
        },
        Command {
            commands: &[Command {
                examples: &[("cluster show -o extended", "the members with their addresses")],
                ..Command::new("show", "Show the cluster's state and members.")
            }],
            default: Some("show"),
            ..Command::new("cluster", "Show the cluster.")
        },
        CONFIG,
        RECEIVER,
        HISTORY,
        TEST,
        WHAT_IF,
        BUNDLE,
        REPLAY,
        REPORT,
        TEMPLATE,
        TIMELINE,
        DEMO,
        Command {
            examples: &[("whoami", "the user, groups, permissions and scopes")],
            ..Command::new("whoami", "Show your identity and permissions on the server.")
        },
        Command {
            examples: &[("reload", "fails if a file is invalid, and the old configuration stays")],
            ..Command::new("reload", "Make the server reload its configuration files.")
        },
        Command {
            examples: &[("ping", "needs only the permission health")],
            ..Command::new("ping", "Check that the server responds at /-/healthy.")
        },
        Command {
            examples: &[
                ("completion bash > ~/.local/share/bash-completion/completions/campanactl", "bash"),
                ("completion zsh > ~/.zfunc/_campanactl", "zsh"),
                ("completion fish > ~/.config/fish/completions/campanactl.fish", "fish"),
            ],
            values: Some(Values {
                name: "shell",
                help: "bash, zsh or fish.",
                single: true,
                files: false,
            }),
            ..Command::new("completion", "Print a shell's completion script.")
        },
        Command {
            examples: &[("manual | man -l -", "read it")],
            ..Command::new("manual", "Print the manual page.")
        },
    ],
    ..Command::new(
        "campanactl",
        "Query and manage a running alert manager, and check configurations.",
    )
};

#[cfg(test)]
mod tests {
    use campana_config::cli::{Scanned, scan};
    use proptest::prelude::*;

    use super::*;
    use crate::help::each;

    fn read(words: &[String]) -> Result<Scanned, String> {
        let mut line = Scanned::default();
        scan(&PROGRAM, words, &mut |path| Err(format!("no file {path}")), &mut line)?;
        Ok(line)
    }

    /// Splits an example as a shell does, up to the first pipe, redirection or expansion.
    fn split(line: &str) -> Vec<String> {
        let mut words = Vec::new();
        let mut word = String::new();
        let mut quoted = false;
        for c in line.chars() {
            match c {
                '\'' => quoted = !quoted,
                ' ' if !quoted => words.push(std::mem::take(&mut word)),
                '|' | '>' | '<' | '$' if !quoted => return words,
                c => word.push(c),
            }
        }
        words.push(word);
        words.retain(|word| !word.is_empty());
        words
    }

    #[test]
    fn examples_parse_as_their_own_command() {
        each(&PROGRAM, &mut Vec::new(), &mut |path, command| {
            for (line, _) in command.examples {
                let line = read(&split(line)).unwrap_or_else(|e| panic!("{line}: {e}"));
                assert_eq!(
                    line.commands.first().map(|command| command.name),
                    path.first().copied()
                );
            }
        });
        for (line, _) in PROGRAM.examples {
            read(&split(line)).unwrap_or_else(|e| panic!("{line}: {e}"));
        }
    }

    #[test]
    fn flag_names_are_unique_along_every_command_path() {
        fn check(command: &Command, names: &[&str], letters: &[char]) {
            let mut names = names.to_vec();
            let mut letters = letters.to_vec();
            for flag in command.flags {
                assert!(!names.contains(&flag.name), "--{} of {}", flag.name, command.name);
                assert!(flag.short.is_none_or(|c| !letters.contains(&c)), "{}", flag.name);
                names.push(flag.name);
                letters.extend(flag.short);
            }
            if let Some(default) = command.default {
                assert!(command.command(default).is_some(), "{default}");
            }
            command.commands.iter().for_each(|below| check(below, &names, &letters));
        }
        check(&PROGRAM, &["help", "version"], &['h']);
    }

    proptest! {
        #[test]
        fn arbitrary_arguments_do_not_panic(
            words in proptest::collection::vec(
                "\\PC{0,6}|-{0,2}[a-z.=-]{0,8}|alert|silence|query|add|config|routes|-[a-z]{1,3}|@x",
                0..6,
            ),
        ) {
            read(&words).ok();
        }
    }
}
