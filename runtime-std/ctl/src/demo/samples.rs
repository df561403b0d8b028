//! The sample alerts of the demo.

use std::time::Duration;

use campana_core::time::Timestamp;

use super::{LIFETIME, MARKER, time};
use crate::{alert::NewAlert, model::Pairs};

/// The name of the alert that the demo silences.
pub(super) const SILENCED: &str = "BackupMissing";

/// The name of the alert that the demo acknowledges.
pub(super) const ACKNOWLEDGED: &str = "HighErrorRate";

/// The name of the alert that the demo resolves.
pub(super) const INCIDENT: &str = "DatabaseDown";

/// Returns the alerts that keep firing, as they are at `now`.
pub(super) fn alerts(now: Timestamp) -> Vec<NewAlert> {
    of_rules(RULES, now)
}

/// Returns the alert of the incident, as it fires at `now`.
pub(super) fn incident(now: Timestamp) -> NewAlert {
    let rule = Rule {
        name: INCIDENT,
        severity: "critical",
        cluster: "eu-west",
        team: "db",
        description: "The primary has refused connections for 2 minutes.",
        firing: &[("orders-1", 25, "The orders database is down")],
    };
    of_rules(&[rule], now).remove(0)
}

fn of_rules(rules: &[Rule], now: Timestamp) -> Vec<NewAlert> {
    let mut alerts = Vec::new();
    for rule in rules {
        let runbook = format!("https://runbooks.example.org/{}", rule.name);
        alerts.extend(rule.firing.iter().map(|&(instance, minutes, summary)| NewAlert {
            labels: pairs(&[
                ("alertname", rule.name),
                ("severity", rule.severity),
                ("cluster", rule.cluster),
                ("team", rule.team),
                ("instance", instance),
                MARKER,
            ]),
            annotations: pairs(&[
                ("summary", summary),
                ("description", rule.description),
                ("runbook_url", &runbook),
            ]),
            starts_at: Some(time(now - Duration::from_secs(60 * minutes))),
            ends_at: Some(time(now + LIFETIME)),
            generator_url: String::new(),
        }));
    }
    alerts
}

fn pairs(list: &[(&str, &str)]) -> Pairs {
    list.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// An alerting rule and its alerts.
struct Rule {
    name: &'static str,
    severity: &'static str,
    cluster: &'static str,
    team: &'static str,
    description: &'static str,
    /// The instance, the age in minutes and the summary of each alert.
    firing: &'static [(&'static str, u64, &'static str)],
}

const RULES: &[Rule] = &[
    Rule {
        name: "NodeDown",
        severity: "critical",
        cluster: "us-east",
        team: "infra",
        description: "Prometheus cannot scrape the node exporter. Check power and network.",
        firing: &[("node-12", 5, "node-12 is unreachable")],
    },
    Rule {
        name: ACKNOWLEDGED,
        severity: "critical",
        cluster: "eu-west",
        team: "web",
        description: "More than 1% of requests have returned status 5xx for 5 minutes.",
        firing: &[("shop-7", 9, "4.2% of checkout requests are failing")],
    },
    Rule {
        name: "DiskWillFill",
        severity: "critical",
        cluster: "eu-west",
        team: "db",
        description: "The volume is 94% full and grows by 1.9 GiB per hour.",
        firing: &[("db-1", 42, "/var/lib/postgres on db-1 will be full in 3 hours")],
    },
    Rule {
        name: "ReplicationLag",
        severity: "warning",
        cluster: "eu-west",
        team: "db",
        description: "Reads from the replica return stale data.",
        firing: &[("db-2", 12, "Replica db-2 is 48 s behind db-1")],
    },
    Rule {
        name: "PodCrashLooping",
        severity: "warning",
        cluster: "us-east",
        team: "web",
        description: "The container exceeds its memory limit shortly after it starts.",
        firing: &[
            ("search-0", 21, "search-0 restarted 5 times in 15 minutes"),
            ("search-1", 22, "search-1 restarted 6 times in 15 minutes"),
            ("search-2", 23, "search-2 restarted 7 times in 15 minutes"),
        ],
    },
    Rule {
        name: SILENCED,
        severity: "warning",
        cluster: "eu-west",
        team: "infra",
        description: "The nightly backup job has not reported success.",
        firing: &[("backup-1", 125, "The last successful backup is 26 hours old")],
    },
    Rule {
        name: "CertificateExpiresSoon",
        severity: "info",
        cluster: "us-east",
        team: "infra",
        description: "Automatic renewal has failed. Check the DNS challenge.",
        firing: &[("mail-1", 310, "The certificate of mail.example.org expires in 13 days")],
    },
];
