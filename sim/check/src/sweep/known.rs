//! The list of known failures, with which the sweeps of fixed seeds compare their results.

use std::{collections::BTreeMap, fs};

use campana_sim::check::Harm;

use super::{checked_profiles, command};

/// The seeds of each profile that `.ci/nightly` plays. A later one would never be checked again.
const FIXED_SEEDS: u64 = 2000;

/// The list may have one line for this many runs of the fixed seeds.
const RUNS_PER_LINE: usize = 200;

/// The worst harm of each listed run, by the command that shows the run.
#[derive(Debug, Default)]
pub(crate) struct KnownFailures(BTreeMap<String, Harm>);

impl KnownFailures {
    pub(crate) fn read(path: &str) -> Result<Self, String> {
        let text = fs::read_to_string(path).map_err(|it| format!("cannot read {path}: {it}"))?;
        Self::parse(&text).map_err(|error| format!("{path}: {error}"))
    }

    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let mut all = BTreeMap::new();
        let lines = (1..).zip(text.trim_start_matches('\u{feff}').lines().map(str::trim));
        for (number, line) in lines.filter(|it| !it.1.is_empty() && !it.1.starts_with('#')) {
            let (run, harm) = parse_line(line).map_err(|it| format!("line {number}: {it}"))?;
            if all.insert(run, harm).is_some() {
                return Err(format!("line {number}: this seed is already listed"));
            }
        }
        let lines_max = checked_profiles().count() * FIXED_SEEDS as usize / RUNS_PER_LINE;
        if all.len() > lines_max {
            return Err(format!(
                "{} failures are listed, and the maximum is {lines_max} (1 in {RUNS_PER_LINE} \
                 runs); fix the most harmful ones",
                all.len()
            ));
        }
        Ok(Self(all))
    }

    /// Returns how the worst harm of a run differs from the list, if it does.
    pub(super) fn difference(&self, run: &str, found: Option<Harm>) -> Option<String> {
        let text = match (self.0.get(run).copied(), found) {
            (listed, _) if listed == found => return None,
            (_, None) => "it is listed but passes; remove its line".to_owned(),
            (_, Some(it)) if it.is_fatal() => format!("{}, which must be fixed", it.name()),
            (None, Some(it)) => format!("{}, which is not a known failure", it.name()),
            (Some(listed), Some(it)) => format!("{}, but listed as {}", it.name(), listed.name()),
        };
        Some(format!("{run}: {text}"))
    }
}

fn parse_line(line: &str) -> Result<(String, Harm), String> {
    let [profile, seed, harm, _, ..] = Vec::from_iter(line.split_whitespace())[..] else {
        return Err("expected a profile, a seed, a harm, and what a person experiences".into());
    };
    crate::find("profile", &Vec::from_iter(checked_profiles()), profile)?;
    let number = seed.parse().ok().filter(|it| (1..=FIXED_SEEDS).contains(it));
    let seed = number.ok_or(format!("{seed:?} is not a seed from 1 to {FIXED_SEEDS}"))?;
    let harm = crate::find("harm", &Harm::ALL.map(|it| (it.name(), it)), harm)?;
    if harm.is_fatal() {
        return Err(format!("{} cannot be listed; fix its cause", harm.name()));
    }
    Ok((command(profile, seed), harm))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_checked_in_list_is_valid() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/known-failures.txt");
        assert_eq!(KnownFailures::read(path).err(), None);
    }

    #[test]
    fn an_invalid_list_is_refused_with_the_line_and_the_reason() {
        let lines =
            |count| String::from_iter((1..=count).map(|it| format!("swarm {it} other x\n")));
        assert_eq!(KnownFailures::parse(&lines(70)).map(|it| it.0.len()), Ok(70));
        for (text, expected) in [
            (&*lines(71), "71 failures are listed, and the maximum is 70"),
            ("# A comment\n\nmixed 1 lost-page x", "line 3: lost-page cannot be listed"),
            ("mixed 1 aborted x", "line 1: aborted cannot be listed"),
            ("mixed 1 duplicate", "line 1: expected a profile, a seed, a harm, and what"),
            ("mixed 1 twice x", "line 1: unknown harm \"twice\""),
            ("workload 1 other x", "line 1: unknown profile \"workload\""),
            ("mixed 2001 other x", "line 1: \"2001\" is not a seed from 1 to 2000"),
            ("mixed 1 other x\nmixed 1 duplicate y", "line 2: this seed is already listed"),
        ] {
            let error = KnownFailures::parse(text).expect_err(expected);
            assert!(error.starts_with(expected), "{error}");
        }
    }
}
