//! The results of a benchmark run, and their files.

use std::{collections::BTreeMap, fs, path::Path};

use serde::{Deserialize, Serialize};

use crate::{Implementation, Origin, Scenario, chart, page, scenarios::Row};

const STORED: &str = "benchmarks.json";

/// All measured values, and where they come from.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Results {
    pub(crate) origin: Origin,
    /// The scenarios that were repeated on another commit or machine, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) other_origins: BTreeMap<String, Origin>,
    /// The value of each round, by row and server.
    rows: BTreeMap<String, BTreeMap<Implementation, Vec<f64>>>,
}

impl Results {
    /// Returns results without values.
    pub fn new(origin: Origin) -> Self {
        Self { origin, ..Self::default() }
    }

    /// Reads the results that are stored in a directory.
    ///
    /// # Errors
    /// If the file is missing or invalid.
    pub fn read(directory: &Path) -> Result<Self, String> {
        let path = directory.join(STORED);
        let text = fs::read_to_string(&path).map_err(|e| e.to_string());
        text.and_then(|text| serde_json::from_str(&text).map_err(|e| e.to_string()))
            .map_err(|why| format!("{}: {why}; restore it, or run all scenarios", path.display()))
    }

    /// Prepares to measure a scenario. Its values of another origin are removed, so that a table
    /// never compares servers from different runs.
    pub fn begin(&mut self, scenario: &Scenario, origin: &Origin) {
        let before = self.other_origins.remove(scenario.name);
        if before.as_ref().unwrap_or(&self.origin) != origin {
            scenario.rows().for_each(|row| _ = self.rows.remove(&key(row)));
        }
        if *origin != self.origin {
            self.other_origins.insert(scenario.name.into(), origin.clone());
        }
    }

    /// Writes the results, the page and the chart into a directory.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn write(&self, directory: &Path) -> Result<(), String> {
        let write = |name: &str, text: String| {
            fs::create_dir_all(directory)
                .and_then(|()| fs::write(directory.join(name), text))
                .map_err(|e| format!("cannot write {name} in {}: {e}", directory.display()))
        };
        write(STORED, serde_json::to_string_pretty(self).map_err(|e| e.to_string())? + "\n")?;
        write("BENCHMARKS.md", page::render(self))?;
        write("benchmarks.svg", chart::render(self))
    }

    /// Replaces a server's values in a row.
    pub(crate) fn set(&mut self, row: &Row, which: Implementation, rounds: Vec<f64>) {
        self.rows.entry(key(row)).or_default().insert(which, rounds);
    }

    pub(crate) fn median(&self, row: &Row, which: Implementation) -> Option<f64> {
        let mut rounds = self.rows.get(&key(row))?.get(&which)?.clone();
        rounds.sort_by(f64::total_cmp);
        rounds.get(rounds.len() / 2).copied()
    }

    /// Returns the medians of Alertmanager and campana.
    pub(crate) fn pair(&self, row: &Row) -> Option<(f64, f64)> {
        let median = |which| self.median(row, which);
        median(Implementation::Alertmanager).zip(median(Implementation::Campana))
    }
}

fn key(row: &Row) -> String {
    format!("{} [{}]", row.name, if row.unit.is_empty() { "count" } else { row.unit })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_never_mixes_commits_or_machines() {
        let [first, second, ..] = &crate::SCENARIOS;
        let rows = [first, second].map(|it| it.rows().next().unwrap());
        let commit = Origin { commit: "other".into(), ..Origin::default() };
        let machine = Origin { machine: "other".into(), ..Origin::default() };
        for (origin, kept) in [(Origin::default(), Some(1.5)), (commit, None), (machine, None)] {
            let mut results = Results::default();
            rows.iter().for_each(|row| results.set(row, Implementation::Campana, vec![1.5]));
            results.begin(first, &origin);
            assert_eq!(
                rows.map(|it| results.median(it, Implementation::Campana)),
                [kept, Some(1.5)]
            );
            assert_eq!(page::render(&results).contains("This table has"), kept.is_none());
        }
    }

    #[test]
    fn stored_results_are_read_back_or_refused() {
        let directory = tempfile::tempdir().unwrap();
        let mut results = Results::default();
        results.set(&Row::new("a", "s"), Implementation::Campana, vec![1.5]);
        results.write(directory.path()).unwrap();
        assert_eq!(Results::read(directory.path()), Ok(results));
        fs::write(directory.path().join(STORED), "<<<<<<<").unwrap();
        let error = Results::read(directory.path()).unwrap_err();
        assert!(error.contains("benchmarks.json: expected value at line 1"), "{error}");
    }

    #[test]
    fn the_page_and_the_chart_show_the_stored_results() {
        let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs");
        let results = Results::read(&docs).unwrap();
        let read = |name| fs::read_to_string(docs.join(name)).unwrap();
        assert_eq!(read("BENCHMARKS.md"), page::render(&results), "run sidebyside --page");
        assert_eq!(read("benchmarks.svg"), chart::render(&results), "run sidebyside --page");
    }

    #[test]
    fn the_readme_quotes_the_page() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let readme = fs::read_to_string(root.join("README.md")).unwrap();
        let section = readme.split("\n## ").find(|it| it.starts_with("Performance")).unwrap();
        let rows: Vec<&str> = section.lines().filter(|line| line.starts_with("| ")).collect();
        assert!(rows.len() > 3, "{rows:?}");
        let page = page::render(&Results::read(&root.join("docs")).unwrap());
        for row in rows {
            assert!(page.lines().any(|line| line.starts_with(row)), "not in the benchmarks: {row}");
        }
    }
}
