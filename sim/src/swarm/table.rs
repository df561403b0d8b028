//! The summary table of many runs.

use std::{collections::BTreeMap, fmt::Write as _, time::Duration};

use super::{Cause, Outcome};
use crate::{compare::Report, delivery};

/// The sum of many runs.
#[derive(Clone, Debug, Default)]
pub struct Table {
    /// Seeds.
    pub runs: usize,
    /// The first violation of each run that has one, by seed and kind of run.
    pub failed: BTreeMap<(u64, &'static str), String>,
    /// The number of runs that were repeated with an identical trace.
    pub same_twice: usize,
    delivered: usize,
    /// The comparisons of the swarm runs and of the delivery schedules.
    comparisons: [Report; 2],
    false_resolutions: usize,
    uninformed_resolutions: usize,
    duplicates: BTreeMap<Cause, usize>,
    flaps: BTreeMap<Cause, usize>,
    virtual_time: Duration,
    agreed_after: Vec<Duration>,
    bytes_per_second: Vec<f64>,
}

impl Table {
    /// Adds the swarm run of a seed.
    pub fn add(&mut self, outcome: &Outcome) {
        let findings = &outcome.findings;
        self.delivered += findings.delivered;
        self.comparisons[0].add(&findings.comparison);
        self.false_resolutions += findings.false_resolutions;
        self.uninformed_resolutions += findings.uninformed_resolutions;
        for (sum, counts) in
            [(&mut self.duplicates, &findings.duplicates), (&mut self.flaps, &findings.flaps)]
        {
            for (cause, count) in counts {
                *sum.entry(*cause).or_default() += count;
            }
        }
        self.virtual_time += outcome.virtual_time;
        self.agreed_after.extend(outcome.agreed_after);
        self.bytes_per_second.push(outcome.bytes_per_second);
        if let Some(problem) = findings.problems.first() {
            self.failed.insert((outcome.plan.seed, "swarm"), problem.clone());
        }
    }

    /// Adds the delivery schedule of a seed.
    pub fn add_delivery(&mut self, seed: u64, outcome: &delivery::Outcome) {
        self.comparisons[1].add(&outcome.report);
        self.virtual_time += outcome.virtual_time;
        if let Some(problem) = outcome.report.problems.first() {
            self.failed.insert((seed, "delivery"), problem.clone());
        }
    }

    /// Writes the table as Markdown. `real` is how long the runs took.
    pub fn write(&self, real: Duration) -> String {
        let mut text = String::new();
        let mut row = |name: &str, value: String| {
            writeln!(text, "| {name} | {value} |").expect("writing to a string cannot fail");
        };
        row("measure", "value".to_owned());
        row("---", "---:".to_owned());
        row("seeds", self.runs.to_string());
        row("runs played twice, with the same trace", self.same_twice.to_string());
        row("runs with a violation", self.failed.len().to_string());
        row("virtual hours", format!("{:.0}", self.virtual_time.as_secs_f64() / 3600.0));
        row("times faster than real time", {
            format!("{:.0}", self.virtual_time.as_secs_f64() / real.as_secs_f64().max(1e-9))
        });
        row("notifications in swarm runs", self.delivered.to_string());
        row("false resolutions", self.false_resolutions.to_string());
        let kinds = [("duplicates", &self.duplicates), ("flaps", &self.flaps)];
        for (name, counts) in kinds {
            row(name, counts.values().sum::<usize>().to_string());
            for cause in Cause::ALL {
                let count = counts.get(&cause).copied().unwrap_or_default();
                row(&format!("{name}: {}", cause.as_str()), count.to_string());
            }
        }
        row("resolved by a member that got no posts", self.uninformed_resolutions.to_string());
        let mut agreed = self.agreed_after.clone();
        agreed.sort();
        for (name, part) in [("p50", 50), ("p99", 99), ("maximum", 100)] {
            let place = (agreed.len() * part / 100).min(agreed.len().saturating_sub(1));
            let after = agreed.get(place).map_or(0.0, Duration::as_secs_f64);
            row(&format!("agreement after healing, {name}"), format!("{after:.0} s"));
        }
        let bytes = self.bytes_per_second.iter().sum::<f64>();
        let mean = bytes / self.bytes_per_second.len().max(1) as f64;
        row("gossip bytes per host and second", format!("{mean:.0}"));
        text += "\n| comparison with the model | swarm runs | delivery schedules |\n";
        text += "| --- | ---: | ---: |\n";
        let [swarm, delivery] = self.comparisons.each_ref().map(Report::rows);
        for ((name, swarm), (_, delivery)) in swarm.into_iter().zip(delivery) {
            text += &format!("| {name} | {swarm} | {delivery} |\n");
        }
        text
    }
}
