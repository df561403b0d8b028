//! The rows that open the benchmark page.

use super::{Figures, Row};

/// Label, scenario and row name of each headline measurement. Results that favour Alertmanager
/// belong here too.
const HEADLINES: [(&str, &str, &str); 17] = [
    ("Memory, idle", "idle", "memory"),
    ("Memory, 100,000 alerts", "ingest", "100000 new: memory"),
    ("Memory, 1,000,000 alerts", "ingest", "1000000 new: memory"),
    ("CPU time per new alert", "ingest", "100000 new: CPU per alert"),
    ("CPU time per repeated alert", "refresh", "100000 existing: CPU per alert"),
    ("CPU time per notification", "notify", "10000: CPU per notification"),
    ("CPU time per Slack message", "templates", "Slack over TLS: CPU per notification"),
    ("CPU time per HTML email", "templates", "HTML email: CPU per notification"),
    ("Latency from alert to webhook, p99", "latency", "p99"),
    ("Notifying 10,000 groups at once", "notify", "10000: time until all notified"),
    ("Listing 10,000 alerts, p50", "query", "10000, all: latency p50"),
    ("Importing 50,000 silences", "import", "total time"),
    ("Startup, empty", "idle", "startup time"),
    ("Startup after a crash, 100,000 groups", "restart", "startup time after `kill -9`"),
    ("Silences lost if created just before a crash", "restart", "silences lost after `kill -9`"),
    ("Silence replication to 3 members, p99", "gossip", "silence replication, idle: p99"),
    ("Gossip traffic at 1,000 changes/s", "gossip", "1,000 changes/s: gossip traffic"),
];

/// Returns the headline rows that have been measured, with their labels.
pub(super) fn headlines(figures: &Figures) -> Vec<(&'static str, &Row)> {
    let find = |(label, scenario, name): (&'static str, &str, &str)| {
        let row = figures.rows.iter().find(|row| row.scenario == scenario && row.what == name)?;
        Some((label, row))
    };
    HEADLINES.into_iter().filter_map(find).collect()
}

#[cfg(test)]
mod tests {
    use std::{fs, path::Path};

    use super::*;
    use crate::write_page;

    fn read(path: &str) -> String {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        fs::read_to_string(root.join(path)).expect("the file is in the repository")
    }

    fn stored() -> Figures {
        let json = serde_json::from_str(&read("docs/benchmarks.json")).expect("valid JSON");
        Figures::from_json(&json).expect("valid rows")
    }

    #[test]
    fn every_headline_is_measured() {
        let labels: Vec<&str> = headlines(&stored()).iter().map(|(label, _)| *label).collect();
        assert_eq!(labels, HEADLINES.map(|(label, ..)| label));
    }

    #[test]
    fn the_page_is_up_to_date() {
        assert!(read("BENCHMARKS.md") == write_page(&stored()), "run `sidebyside --page`");
    }

    #[test]
    fn the_readme_quotes_the_summary() {
        let readme = read("README.md");
        let section = readme.split("\n## ").find(|it| it.starts_with("Performance"));
        let rows: Vec<&str> =
            section.expect("it exists").lines().filter(|line| line.starts_with("| ")).collect();
        assert!(rows.len() > 3, "{rows:?}");
        let page = write_page(&stored());
        for row in rows {
            assert!(page.lines().any(|line| line.starts_with(row)), "not in the summary: {row}");
        }
    }
}
