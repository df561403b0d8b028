//! The page `BENCHMARKS.md`.

use std::fmt::Write as _;

use super::{Figures, Implementation, Row, scenarios, summary::headlines};

/// Formats a value with three significant digits.
pub(super) fn short(value: f64) -> String {
    match value.abs() {
        large if large >= 99.95 => format!("{value:.0}"),
        middle if middle >= 9.995 => format!("{value:.1}"),
        small if small >= 0.9995 => format!("{value:.2}"),
        0.0 => "0".into(),
        _ => format!("{value:.3}"),
    }
}

const INTRODUCTION: &str = "\
# Benchmarks

campana compared with Alertmanager 0.33.1 (Debian 0.33.1-5), on the same workload and machine.

## Summary

Lower is better in every row. Rows come from different commits and machines; each scenario link
leads to the workload and the full results.

| Measurement | Alertmanager | campana | campana-std | Scenario |
|---|--:|--:|--:|---|
";

const METHOD: &str = "
![The summary as ratios](docs/benchmarks.svg)

## Method

This command measures all scenarios and generates this page. `CAMPANA_PEERS` is a directory that
contains `alertmanager`.

    cargo build --release && CAMPANA_PEERS=DIRECTORY target/release/sidebyside

In each round the servers run one after the other, with clients and receivers on the same machine,
over loopback. They use their default flags, except for `--log.level=warn`, clustering only where
stated, and `--dispatch.warm-up=0s` for campana. campana's journal and history are on. Its binaries
are glibc release builds. *campana, static* is the musl build that the packages contain, with
mimalloc and without `MIMALLOC_PURGE_DELAY`; `--static FILE` adds it.

Each value is the median of the rounds, with the range in parentheses. *Ratio* is the median of
Alertmanager's value divided by campana's in the same round. The machines are virtual and their
speed varies by up to 50%, so compare values within a row only.

";

/// Results of other tools. They are updated by hand.
const OTHER_MEASUREMENTS: &str = "
## Event loop stalls

Large operations run in steps, with requests and notifications in between. This is the event loop's
CPU time with 1,000,000 alerts in 250,000 groups, 50,000 silences and 1,000,000 notification log
entries, from one run on an Intel Xeon:

    cargo run --profile counts -p campana-counts --bin pauses 1000000

| Operation | Longest step | Total |
|---|--:|--:|
| Reload without changes | 0.2 ms | 0.2 ms |
| Reload with a different receiver | 0.8 ms | 3.5 s |
| Reload dry run | 1.7 ms | 0.1 s |
| Reload with new grouping | 2.0 ms | 10 s |
| A silence for all alerts starts; is deleted; expires | 0.3, 0.8, 1.7 ms | 2.5 to 6 s |
| Checkpoint | 1.7 ms | 8 s |
| 250,000 groups due at once | 0.8 ms | 9 s |
| Snapshot for a query, the web UI or `/metrics` | 2.1 ms | 3 ms |
| All alerts resolve and are garbage-collected | 6.8 ms | 33 s |
| A member joins or rejoins after an hour (both members) | 1.2 ms | 4 s |

A reload with new grouping pauses notifications for its total time, which is 0.1 s with 10,000
alerts. A silence import is one step, of up to 24 µs per silence. The longest garbage collection
steps are spent in glibc's allocator, and reach 14 ms on an AMD EPYC.

## History

A week of 5,000 alerts a day is 4 MB of history. The first command writes it, and a changed
configuration. The times are CPU times of an optimized build without LTO.

    cargo test --workspace --test processes -- --ignored a_week_of_history
    campanactl report --history=target/tmp/week --since=2026-01-05T00:00:00Z --until=2026-01-12T00:00:00Z
    campanactl what-if target/tmp/week.yml --history=target/tmp/week --since=2026-01-05T00:00:00Z

| Command | Time |
|---|--:|
| `report` | 0.3 s |
| `what-if` | 15 s |

## Real clusters

Measured with release builds on a two-core machine under other load (8 to 10 runnable processes).
`CAMPANA_PEERS` is the directory of Alertmanager 0.33.1, and `CAMPANA_BIN` that of campana's
binaries:

    CAMPANA_STORM=5000 cargo test -p campana-tests --test cluster -- \\
        --include-ignored --nocapture --test-threads=1

5,000 groups fire at once on three members, while ten silences are created:

| Members | Duplicates | Lost | All notified after | Silences replicated after |
|---|--:|--:|--:|--:|
| 3 `campana` | 0 | 0 | 1.8 s | 0.13 s |
| 3 `campana-std` | 0 | 0 | 2.4 s | 0.15 s |
| `campana` and 2 Alertmanagers | 0 | 0 | 2.0 s | 0.24 s |
| 3 Alertmanagers | 9,433 | 0 | 5.9 s | 56.7 s |

The first member is killed with `SIGKILL` after 750 notifications. The receiver handles 64 requests
at a time and takes 150 ms for each; there are three runs. Only notifications in flight are
duplicated: all were first sent less than 190 ms before the kill, which leaves 40 ms from the
receiver's response until the peers have the log entry.

| Members | Lost | Duplicates | Earliest original, before the kill | All notified after the kill |
|---|--:|--:|--:|--:|
| 3 `campana` | 0 | 111 to 127 | 0.19 s | 4.4 to 5.1 s |
| 3 `campana-std` | 0 | 110 to 125 | 0.17 s | 4.4 to 5.0 s |

The members are replaced one at a time while alerts arrive. Duplicates occurred within half a
second, while the first member in the order was settling. A cluster of only Alertmanagers sends up
to 5 duplicates, depending on the run.

| Replaced | By | Alerts | Duplicates | Lost |
|---|---|--:|--:|--:|
| 3 Alertmanagers | Alertmanager | 240 | 1 | 0 |
| 3 Alertmanagers | `campana` | 245 | 5 | 0 |
| 3 Alertmanagers | `campana-std` | 245 | 5 | 0 |
| 3 `campana-std` | `campana` | 250 | 0 | 0 |

During a network partition of two members from one, or one from one (`--test processes heals`), both
sides notify. With a reconnect interval of 1 s, the state converges 0.1 to 0.9 s after the partition
heals, and no notification is repeated.

## Small build

The static x86-64 `campana-std` with the `small` profile is 10.7 MiB, and has 7.8 MiB of resident
memory when idle:

    .ci/size x86_64-unknown-linux-musl

## Web UI

The time to serve the alert list, as the median of 15 requests over loopback on two idle cores. Each
alert has 8 labels and 2 annotations, in groups of 20, with 50 silences and one inhibit rule.

    CAMPANA_BIN=$PWD/target/release cargo test -p campana-tests --test processes first_page -- --ignored --nocapture

| Alerts | campana | campana-std | Size with CSS and JavaScript | Gzipped |
|--:|--:|--:|--:|--:|
| 100 | 0.9 ms | 1.1 ms | 105 kB | 36 kB |
| 10,000 | 18 ms | 23 ms | 135 kB | 37 kB |
| 50,000 | 79 ms | 92 ms | 135 kB | 37 kB |
";

/// Returns the page: the summary, the method, and the rows of every scenario.
pub fn write_page(figures: &Figures) -> String {
    let mut text = String::from(INTRODUCTION);
    for (label, row) in headlines(figures) {
        write_headline(&mut text, label, row);
    }
    text += METHOD;
    let mut machines = Vec::new();
    for row in &figures.rows {
        let machine = &row.origin.machine;
        if !machines.contains(&machine) {
            machines.push(machine);
            writeln!(text, "- Machine {}: {machine}", machines.len())
                .expect("writing to a string cannot fail");
        }
    }
    for rows in figures.rows.chunk_by(|a, b| a.scenario == b.scenario) {
        let scenario = &rows[0].scenario;
        let about = scenarios::find(scenario).map_or("", |scenario| scenario.about);
        let has_static =
            rows.iter().any(|row| row.values.contains_key(&Implementation::CampanaStatic));
        let (static_titles, static_rule) =
            if has_static { (" campana, static | Ratio |", "--:|--:|") } else { ("", "") };
        write!(
            text,
            "\n## {scenario}\n\n{about}\n\n\
             | Measurement | Unit | Rounds | Alertmanager | campana | Ratio | campana-std \
             | Ratio |{static_titles} Commit | Machine |\n\
             |---|---|--:|--:|--:|--:|--:|--:|{static_rule}---|--:|\n"
        )
        .expect("writing to a string cannot fail");
        for row in rows {
            let place = machines.iter().position(|machine| **machine == row.origin.machine);
            write_row(&mut text, row, has_static, place.expect("all were listed") + 1);
        }
    }
    text + OTHER_MEASUREMENTS
}

fn write_headline(text: &mut String, label: &str, row: &Row) {
    let values = Implementation::ALL.map(|which| {
        let median = row.spread(which).map(|[median, ..]| short(median));
        median.map_or_else(|| "–".into(), |median| format!("{median} {}", row.unit))
    });
    let scenario = &row.scenario;
    writeln!(text, "| {label} | {} | [{scenario}](#{scenario}) |", values.join(" | "))
        .expect("writing to a string cannot fail");
}

fn write_row(text: &mut String, row: &Row, has_static: bool, machine: usize) {
    let value = |which| {
        row.spread(which).map_or_else(
            || "–".into(),
            |[median, least, most]| {
                if least == most {
                    short(median)
                } else {
                    format!("{} ({}–{})", short(median), short(least), short(most))
                }
            },
        )
    };
    let ratio = |which| row.ratios(which).map_or_else(|| "–".into(), |[median, ..]| short(median));
    let servers = [Implementation::Campana, Implementation::CampanaStd].into_iter();
    let servers = servers.chain(has_static.then_some(Implementation::CampanaStatic));
    let cells: Vec<String> = servers.flat_map(|which| [value(which), ratio(which)]).collect();
    writeln!(
        text,
        "| {} | {} | {} | {} | {} | {} | {machine} |",
        row.what,
        row.unit,
        row.values.values().map(Vec::len).max().unwrap_or_default(),
        value(Implementation::Alertmanager),
        cells.join(" | "),
        row.origin.commit
    )
    .expect("writing to a string cannot fail");
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Origin;

    #[test]
    fn only_scenarios_that_measured_the_static_build_have_its_columns() {
        let mut figures = Figures::default();
        figures.note("a", "x", "µs", Implementation::Alertmanager, 8.0);
        figures.note("a", "x", "µs", Implementation::CampanaStatic, 2.0);
        figures.note("b", "y", "µs", Implementation::Alertmanager, 8.0);
        let stored = Figures::from_json(&figures.to_json()).expect("it was just written");
        let page = write_page(&stored);
        assert_eq!(page.matches("| Ratio | campana, static | Ratio | Commit |").count(), 1);
        assert!(page.contains("| x | µs | 1 | 8.00 | – | – | – | – | 2.00 | 4.00 |  | 1 |\n"));
        assert!(page.contains("| y | µs | 1 | 8.00 | – | – | – | – |  | 1 |\n"));
    }

    #[test]
    fn each_row_names_the_machine_that_it_was_measured_on() {
        let mut figures = Figures::default();
        for (what, machine) in [("x", "slow"), ("y", "fast"), ("z", "slow")] {
            let mut new = Figures::default();
            new.note("a", what, "µs", Implementation::Campana, 1.0);
            let origin = Origin { commit: format!("at-{what}"), machine: machine.into() };
            figures.replace("a", &origin, new.rows, true);
        }
        let page = write_page(&figures);
        assert!(page.contains("\n- Machine 1: slow\n- Machine 2: fast\n\n"), "{page}");
        for end in ["| at-x | 1 |\n", "| at-y | 2 |\n", "| at-z | 1 |\n"] {
            assert!(page.contains(end), "{page}");
        }
    }
}
