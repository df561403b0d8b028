//! The benchmark page.

use crate::{Implementation, Origin, Results, SCENARIOS, Scenario, scenarios::Row};

const METHOD: &str = "
## Method

This command measures everything and generates this page in under half an hour. It needs `strace`,
an idle machine, and Alertmanager from `.ci/setup`.

    cargo build --profile dist --workspace && target/dist/sidebyside

To measure statically linked binaries, set `CAMPANA_BIN` to the `bin` directory of an
[archive](INSTALL.md).

Unless stated otherwise, the servers take turns, and a value is the median of three rounds;
[benchmarks.json](benchmarks.json) has every round and the commits. Small differences are noise.
Memory is the resident set size. Alerts have ten labels and two 100-byte annotations.

Flags are the defaults, except for `--log.level=warn`, clustering only where stated, and campana's
`--dispatch.warm-up=0s`. campana's journal and history are on. Clients and receivers share the
servers' cores and use loopback.
";

pub(crate) fn render(results: &Results) -> String {
    let mut text = format!(
        "# Benchmarks\n\n{} Lower is better in every row.\n\n\
         ![Selected results of campana relative to Alertmanager](benchmarks.svg)\n",
        describe(&results.origin)
    );
    let rows = || SCENARIOS.iter().flat_map(Scenario::rows);
    if rows().any(|row| Implementation::ALL.iter().any(|&it| results.median(row, it).is_none())) {
        text += "\n**This run is incomplete.** A dash marks a value that was not measured.\n";
    }
    let cheaper: String = rows().filter_map(|row| cheaper_row(results, row)).collect();
    if !cheaper.is_empty() {
        text += "\n## Where Alertmanager is cheaper\n\n\
                 These are all the rows in which Alertmanager wins. The sections below explain \
                 their workloads.\n\n| Measurement | Alertmanager | campana |\n|---|--:|--:|\n";
        text += &cheaper;
    }
    let mut previous = None;
    for scenario in &SCENARIOS {
        let origin = results.other_origins.get(scenario.name);
        let is_repeated = std::mem::replace(&mut previous, origin) == origin;
        let origin = origin.map_or_else(String::new, |it| match is_repeated {
            true => "The versions and the machine are those of the previous table.\n\n".into(),
            false => format!("This table has {}\n{}\n", describe(it), runner_note(it)),
        });
        text += &format!(
            "\n## {}\n\n{}\n\n{origin}| Measurement | Alertmanager | campana | campana-std |\n\
             |---|--:|--:|--:|\n",
            scenario.title, scenario.about
        );
        for row in scenario.rows() {
            let cell =
                |which| results.median(row, which).map_or("–".into(), |it| amount(row, it));
            text += &format!("| {} | {} |\n", row.name, Implementation::ALL.map(cell).join(" | "));
        }
    }
    text += METHOD;
    text + runner_note(&results.origin)
}

const fn runner_note(origin: &Origin) -> &'static str {
    if origin.is_runner_optimized {
        return "";
    }
    "The clients and receivers were built without optimization, which adds to elapsed times.\n"
}

fn describe(Origin { version, is_static, alertmanager, machine, .. }: &Origin) -> String {
    let linking = if *is_static { "statically" } else { "dynamically" };
    format!(
        "campana {version} ({linking} linked) and Alertmanager {alertmanager}, with the same \
         workloads on one machine:\n{machine}."
    )
}

fn cheaper_row(results: &Results, row: &Row) -> Option<String> {
    let (theirs, ours) = results.pair(row).filter(|(theirs, ours)| theirs < ours)?;
    let [theirs, ours] = [theirs, ours].map(|value| amount(row, value));
    (theirs != ours).then(|| format!("| {} | {theirs} | {ours} |\n", row.name))
}

/// Formats a value with its unit and about three significant digits.
pub(crate) fn amount(row: &Row, value: f64) -> String {
    if row.unit.is_empty() {
        return format!("{value:.0}");
    }
    let decimals = [99.95, 9.995, 0.9995].iter().filter(|&&limit| value < limit).count();
    format!("{value:.decimals$} {}", row.unit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_medians_decide_where_alertmanager_is_cheaper() {
        let row = SCENARIOS[0].rows().next().unwrap();
        let mut results = Results::default();
        results.set(row, Implementation::Alertmanager, vec![200.0, 1.0, 2.5]);
        results.set(row, Implementation::Campana, vec![12.34]);
        let page = render(&results);
        assert!(page.contains(&format!("| {} | 2.50 s | 12.3 s |\n", row.name)), "{page}");
        assert!(page.contains(&format!("| {} | 2.50 s | 12.3 s | – |\n", row.name)), "{page}");
        assert!(page.contains("incomplete"));
        results.set(row, Implementation::Campana, vec![2.0]);
        assert!(!render(&results).contains("cheaper"));
    }
}
