//! The page `BENCHMARKS.md`.

use std::fmt::Write as _;

use super::{Figures, Row, Which, scenarios};

/// Writes a figure with three digits that count.
pub(super) fn short(value: f64) -> String {
    match value.abs() {
        large if large >= 99.95 => format!("{value:.0}"),
        middle if middle >= 9.995 => format!("{value:.1}"),
        small if small >= 0.9995 => format!("{value:.2}"),
        0.0 => "0".into(),
        _ => format!("{value:.3}"),
    }
}

/// Writes the page: what was measured where, every row, and what limits what falls short.
pub fn write_page(figures: &Figures, limits: &str) -> String {
    let mut text = String::from(
        "# Benchmarks\n\n\
         campana beside Alertmanager: the same work, by turns, on the same machine, over loopback.\n\
         Written by the runner, which anybody can repeat:\n\n\
         \x20   CAMPANA_PEERS=FOLDER cargo run --release -p campana-sidebyside\n\n\
         Each value is the median of the rounds, with the least and the greatest in brackets. \
         *Times less* is\nthe median of the ratios within a round. ✓ reaches the goal, ✗ does \
         not; the [last section](#what-limits-what)\nsays why. *At* is the commit that was \
         measured.\n\n\
         ![times less than Alertmanager](docs/benchmarks.svg)\n\n",
    );
    let mut machines = Vec::new();
    for row in &figures.rows {
        let machine = &row.origin.machine;
        if !machines.contains(&machine) {
            machines.push(machine);
            writeln!(text, "- machine {}: {machine}", machines.len())
                .expect("a string takes everything");
        }
    }
    text += "- beside: Alertmanager 0.33.1 (Debian sid 0.33.1-5)\n";
    let mut scenario = "";
    for row in &figures.rows {
        if row.scenario != scenario {
            scenario = &row.scenario;
            let about = scenarios::find(scenario).map_or("", |scenario| scenario.about);
            write!(
                text,
                "\n## {scenario}\n\n{about}\n\n\
                 | what | unit | rounds | Alertmanager | campana | times less | campana-std \
                 | times less | goal | at | machine |\n\
                 |---|---|--:|--:|--:|--:|--:|--:|---|---|--:|\n"
            )
            .expect("a string takes everything");
        }
        let place = machines.iter().position(|machine| **machine == row.origin.machine);
        write_row(&mut text, row, place.expect("all were listed") + 1);
    }
    text += "\n![what one more costs](docs/growth.svg)\n";
    text + "\n## What limits what\n\n" + limits.trim() + "\n"
}

fn write_row(text: &mut String, row: &Row, machine: usize) {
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
    let ratio = |which| {
        let mark = match row.is_reached(which) {
            Some(true) => " ✓",
            Some(false) => " ✗",
            None => "",
        };
        let ratio = row.ratios(which).map_or_else(|| "–".into(), |[median, ..]| short(median));
        ratio + mark
    };
    writeln!(
        text,
        "| {} | {} | {} | {} | {} | {} | {} | {} | {} | {} | {machine} |",
        row.what,
        row.unit,
        row.values.values().map(Vec::len).max().unwrap_or_default(),
        value(Which::Alertmanager),
        value(Which::Campana),
        ratio(Which::Campana),
        value(Which::CampanaStd),
        ratio(Which::CampanaStd),
        row.goal,
        row.origin.commit
    )
    .expect("a string takes everything");
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Goal, Origin};

    #[test]
    fn each_row_names_the_machine_that_it_was_measured_on() {
        let mut figures = Figures::default();
        for (what, machine) in [("x", "slow"), ("y", "fast"), ("z", "slow")] {
            let mut new = Figures::default();
            new.note("a", what, "µs", Goal::None, Which::Campana, 1.0);
            let origin = Origin { commit: format!("at-{what}"), machine: machine.into() };
            figures.replace("a", &origin, new.rows, true);
        }
        let page = write_page(&figures, "");
        assert!(page.contains("\n- machine 1: slow\n- machine 2: fast\n- beside"), "{page}");
        for end in ["| at-x | 1 |\n", "| at-y | 2 |\n", "| at-z | 1 |\n"] {
            assert!(page.contains(end), "{page}");
        }
    }
}
