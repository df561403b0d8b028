//! The benchmark scenarios.

mod gossip;
mod growth;
mod ingest;
mod inhibition;
mod notify;
mod outage;
mod pauses;
mod query;
mod restart;
mod silences;
mod steady;
mod templates;

use super::Bench;

/// A scenario.
#[derive(Clone, Copy, Debug)]
pub struct Scenario {
    /// The name on the command line.
    pub name: &'static str,
    /// The description of the method, for `BENCHMARKS.md`.
    pub about: &'static str,
    /// Runs the scenario on every server in turn.
    pub play: fn(&mut Bench) -> Result<(), String>,
}

const ALL: [Scenario; 18] = [
    Scenario {
        name: "idle",
        about: "A server with one route and no alerts, two seconds after startup. Most of \
                campana's idle memory is pages of the binary and the C library.",
        play: ingest::idle,
    },
    Scenario {
        name: "ingest",
        about: "Distinct alerts with 10 labels and two 100-byte annotations, in 1,000 groups, \
                posted in batches of 64 over 4 persistent connections. campana's figures include \
                writing each alert to the journal and to history.",
        play: ingest::ingest,
    },
    Scenario {
        name: "refresh",
        about: "The same alerts posted three more times, with and without 4 readers that each \
                request `/api/v2/alerts/groups` once a second.",
        play: ingest::refresh,
    },
    Scenario {
        name: "memory",
        about: "Resident memory per active alert, above that of the idle server. The strings of \
                an alert take about 460 bytes.",
        play: ingest::memory,
    },
    Scenario {
        name: "query",
        about: "API requests for all alerts, for one alert name and for groups. Under load, \
                another client posts existing alerts as fast as possible over one connection. \
                The times include the client reading the response on the same cores.",
        play: query::query,
    },
    Scenario {
        name: "silences",
        about: "Silences with two matchers, one of them a regular expression, that match no \
                alert. Then new alerts are posted and listed once: 10,000, 2,000 and 400 for the \
                three sizes, because Alertmanager compares each alert with every silence. \
                campana calls fsync before it acknowledges a silence.",
        play: silences::silences,
    },
    Scenario {
        name: "import",
        about: "50,000 silences. campana gets them in batches of 1,000, as from `campanactl`. \
                Alertmanager gets them individually over 8 connections, as from `amtool`.",
        play: silences::import,
    },
    Scenario {
        name: "inhibition",
        about: "100 inhibit rules, 10,000 source alerts and 10,000 inhibited alerts, in 1,000 \
                groups each, until all source groups are notified.",
        play: inhibition::inhibition,
    },
    Scenario {
        name: "notify",
        about: "One alert in each of many groups, until all webhooks have arrived. The alerts \
                are older than `group_wait`, so all groups are due at once.",
        play: notify::notify,
    },
    Scenario {
        name: "templates",
        about: "1,500 groups of 5 alerts with 10 labels are due at once. Slack gets a template \
                that ranges over the alerts and their labels, over TLS and HTTP/1.1. Email has \
                the default HTML template, and uses SMTP without TLS or a login. The CPU time \
                covers the flush and the delivery, but not receiving the alerts. Only `campana` \
                reuses SMTP connections and pipelines commands. By `perf record`, building the \
                message takes 37% (Slack) and 46% (email) of its time, and the kernel 23% and 30%.",
        play: templates::templates,
    },
    Scenario {
        name: "latency",
        about: "The time from posting an alert until its webhook arrives, one alert at a time, \
                with `group_wait: 0s`.",
        play: notify::latency,
    },
    Scenario {
        name: "resolve",
        about: "The alerts of 10,000 groups resolve, with `group_interval: 5s`. The total time \
                is mostly the wait for the next flush.",
        play: notify::resolve,
    },
    Scenario {
        name: "outage",
        about: "The webhook of 50 groups returns 503 for one minute, and then 200.",
        play: outage::outage,
    },
    Scenario {
        name: "restart",
        about: "A restart with 10,000 silences and the notification log of 100,000 groups. Only \
                campana also restores the alerts; for Alertmanager, 1% of them are posted again \
                to check for duplicates. Then 100 more silences and 100 more notifications are \
                followed by `kill -9` a second later. That is the worst case for Alertmanager, \
                which saves every 15 minutes and at shutdown, and in a cluster would get the \
                data back from its peers. By `perf record`, the kernel takes 30 to 40% of \
                campana's startup, mostly for page faults, and no function of campana over 6%.",
        play: restart::restart,
    },
    Scenario {
        name: "gossip",
        about: "Three members: the time to replicate a silence, the cost of 1,000 silence \
                changes per second, and 5,000 groups that fire at once. The runner waits up to \
                30 s for a silence, so 30000 ms means that it had not arrived. Under this load \
                Alertmanager sends fewer bytes because it leaves most changes to its next full \
                state exchange.",
        play: gossip::gossip,
    },
    Scenario {
        name: "steady",
        about: "All servers run at the same time, in one round of 30 minutes after two of warm-up, \
                with default timers. Two senders post each rule once a minute. The small \
                installation has 200 alerts of 20 rules; its figures are scaled to a day, and \
                `strace` counts the writes and syncs of a second instance. Under churn, three \
                members have 2,000 alerts of 100 rules; each gets a new pod name after ten \
                minutes, and is posted as resolved for 15 more. With on-call, every alert has an \
                escalation step after 15 minutes; Alertmanager has none. Gossip is the size of \
                the messages before compression. The machine was busy, which raises CPU times \
                and delayed the posts to Alertmanager.",
        play: steady::steady,
    },
    Scenario {
        name: "growth",
        about: "The CPU time per additional item, measured by adding 1,000 to 5,000 items to a \
                server of the given size. Alertmanager is not measured above 100,000 groups or \
                silences, which would take minutes per round.\n\n![Marginal CPU time by \
                size](docs/growth.svg)",
        play: growth::growth,
    },
    Scenario {
        name: "pauses",
        about: "The maximum latency of posting one existing alert, once per millisecond, while \
                the server does a large operation. The server has the given number of alerts in \
                groups of four, as many notification log entries, and one silence per 20 alerts. \
                It also gets 50 new alerts per second. The baseline server only parses JSON and \
                responds; it gets the same requests at the same time, and shows the delay that \
                the busy machine causes. Alertmanager is not measured at a million alerts, where \
                its silence matching would take hours.",
        play: pauses::pauses,
    },
];

/// The scenarios that also measure the static build, if the plan has one.
pub(super) const WITH_STATIC: [&str; 4] = ["ingest", "memory", "notify", "templates"];

/// Returns a scenario by its name.
pub fn find(name: &str) -> Option<Scenario> {
    ALL.into_iter().find(|scenario| scenario.name == name)
}

/// Returns the names of all scenarios, in the order of the page.
pub fn names() -> impl Iterator<Item = &'static str> {
    ALL.iter().map(|scenario| scenario.name)
}

/// A configuration with one webhook, one route and its timing.
fn config(url: &str, wait: &str, interval: &str) -> String {
    format!(
        "route: {{receiver: team, group_by: [alertname], group_wait: {wait}, \
         group_interval: {interval}, repeat_interval: 40w}}\n\
         receivers: [{{name: team, webhook_configs: [{{url: '{url}'}}]}}]\n"
    )
}

/// A configuration that sends no notification during a scenario.
fn quiet() -> String {
    config("http://127.0.0.1:9/", "10h", "10h")
}

/// The number of bytes in a mebibyte.
const MIB: f64 = 1024.0 * 1024.0;
