//! The results of a benchmark run, and their files.

use std::{collections::BTreeMap, fs, path::Path};

use serde::{Deserialize, Serialize};

use crate::{Implementation, Origin, chart, page, scenarios::Row};

const STORED: &str = "benchmarks.json";

/// All values that were measured on one commit and machine.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Results {
    pub(crate) origin: Origin,
    /// The value of each round, by row and server.
    rows: BTreeMap<String, BTreeMap<Implementation, Vec<f64>>>,
}

impl Results {
    /// Returns results without values.
    pub fn new(origin: Origin) -> Self {
        Self { origin, rows: BTreeMap::new() }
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

    /// Reads stored results in order to repeat some of their scenarios.
    ///
    /// # Errors
    /// As [`Self::read`], or if they have another origin.
    pub fn resume(directory: &Path, origin: &Origin) -> Result<Self, String> {
        let stored = Self::read(directory)?;
        if stored.origin != *origin {
            return Err(format!(
                "cannot add to results of another build or machine; run all scenarios\n\
                 stored: {:?}\nnow:    {origin:?}",
                stored.origin
            ));
        }
        Ok(stored)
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
    fn a_run_resumes_only_on_its_commit_and_machine() {
        let directory = tempfile::tempdir().unwrap();
        let mut results = Results::default();
        results.set(&Row::new("a", "s"), Implementation::Campana, vec![1.5]);
        results.write(directory.path()).unwrap();
        let resume = |origin| Results::resume(directory.path(), &origin);
        assert_eq!(resume(Origin::default()), Ok(results));
        assert!(resume(Origin { commit: "other".into(), ..Origin::default() }).is_err());
        assert!(resume(Origin { machine: "other".into(), ..Origin::default() }).is_err());
        fs::write(directory.path().join(STORED), "<<<<<<<").unwrap();
        let error = resume(Origin::default()).unwrap_err();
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
