//! Benchmark results, one row per measurement.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::Implementation;

/// The commit and machine of a measurement.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Origin {
    /// The commit that was measured.
    pub commit: String,
    /// A description of the machine.
    pub machine: String,
}

/// One measurement, with a value for each server and round.
#[derive(Clone, Debug)]
pub struct Row {
    /// The scenario.
    pub scenario: String,
    /// The name of the measurement.
    pub what: String,
    /// The unit of the values.
    pub unit: String,
    /// The values of each server, by round.
    pub values: BTreeMap<Implementation, Vec<f64>>,
    /// The commit and machine of the values.
    pub origin: Origin,
}

impl Row {
    /// Returns the median, minimum and maximum of a server's values.
    pub fn spread(&self, which: Implementation) -> Option<[f64; 3]> {
        spread(self.values.get(&which)?.clone())
    }

    /// Returns the median, minimum and maximum of the per-round ratios of Alertmanager's value to
    /// this server's.
    pub fn ratios(&self, which: Implementation) -> Option<[f64; 3]> {
        let own = self.values.get(&which)?;
        let other = self.values.get(&Implementation::Alertmanager)?;
        let pairs = own.iter().zip(other).filter(|(own, _)| **own > 0.0);
        spread(pairs.map(|(own, other)| other / own).collect())
    }
}

fn spread(mut values: Vec<f64>) -> Option<[f64; 3]> {
    values.sort_by(f64::total_cmp);
    Some([*values.get(values.len() / 2)?, *values.first()?, *values.last()?])
}

/// All rows, in the order in which they were first measured.
#[derive(Clone, Debug, Default)]
pub struct Figures {
    /// The rows.
    pub rows: Vec<Row>,
}

impl Figures {
    pub(super) fn note(
        &mut self,
        scenario: &str,
        what: &str,
        unit: &str,
        which: Implementation,
        value: f64,
    ) {
        let is_it = |row: &&mut Row| row.scenario == scenario && row.what == what;
        let row = match self.rows.iter_mut().find(is_it) {
            Some(row) => row,
            None => {
                let scenario = scenario.to_owned();
                let what = what.to_owned();
                let unit = unit.to_owned();
                let values = BTreeMap::new();
                let origin = Origin::default();
                self.rows.push(Row { scenario, what, unit, values, origin });
                self.rows.last_mut().expect("one was just added")
            }
        };
        row.values.entry(which).or_default().push(value);
    }

    /// Replaces the rows of one scenario. With `keep`, old rows that were not measured again, such
    /// as skipped sizes, are retained.
    pub fn replace(&mut self, scenario: &str, origin: &Origin, rows: Vec<Row>, keep: bool) {
        if !keep {
            let measured = |row: &Row| rows.iter().any(|new| new.what == row.what);
            self.rows.retain(|row| row.scenario != scenario || measured(row));
        }
        for mut row in rows {
            row.origin = origin.clone();
            let is_it = |old: &Row| old.scenario == scenario && old.what == row.what;
            match self.rows.iter().position(is_it) {
                Some(at) => self.rows[at] = row,
                None => {
                    let last = self.rows.iter().rposition(|old| old.scenario == scenario);
                    self.rows.insert(last.map_or(self.rows.len(), |at| at + 1), row);
                }
            }
        }
    }

    /// Appends rounds to the rows of one scenario that have the same origin, and replaces rows of
    /// another origin.
    pub fn extend(&mut self, scenario: &str, origin: &Origin, mut rows: Vec<Row>) {
        for row in &mut rows {
            let is_it = |old: &&Row| {
                old.scenario == scenario && old.what == row.what && old.origin == *origin
            };
            let Some(old) = self.rows.iter().find(is_it) else { continue };
            for (which, values) in &mut row.values {
                let before = old.values.get(which).into_iter().flatten().copied();
                *values = before.chain(std::mem::take(values)).collect();
            }
        }
        self.replace(scenario, origin, rows, true);
    }

    /// Writes everything as JSON.
    pub fn to_json(&self) -> Value {
        let rows = self.rows.iter().map(|row| {
            let values: BTreeMap<&str, &Vec<f64>> =
                row.values.iter().map(|(which, values)| (which.name(), values)).collect();
            json!({
                "scenario": row.scenario, "what": row.what, "unit": row.unit,
                "values": values, "commit": row.origin.commit, "machine": row.origin.machine,
            })
        });
        json!({"rows": rows.collect::<Value>()})
    }

    /// Reads what [`Self::to_json`] wrote; `None` for anything else.
    pub fn from_json(value: &Value) -> Option<Self> {
        let text = |value: &Value| value.as_str().map(str::to_owned);
        let row = |row: &Value| {
            let mut values = BTreeMap::new();
            for (name, list) in row["values"].as_object()? {
                let list = list.as_array()?.iter().map(Value::as_f64);
                values.insert(Implementation::find(name)?, list.collect::<Option<Vec<f64>>>()?);
            }
            Some(Row {
                scenario: text(&row["scenario"])?,
                what: text(&row["what"])?,
                unit: text(&row["unit"])?,
                values,
                origin: Origin { commit: text(&row["commit"])?, machine: text(&row["machine"])? },
            })
        };
        let rows = value["rows"].as_array()?.iter().map(row).collect::<Option<Vec<Row>>>()?;
        Some(Self { rows })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn origin(commit: &str, machine: &str) -> Origin {
        Origin { commit: commit.into(), machine: machine.into() }
    }

    #[test]
    fn ratios_are_per_round_and_results_round_trip() {
        let mut figures = Figures::default();
        for (ours, theirs) in [(1.0, 30.0), (2.0, 40.0), (1.0, 20.0)] {
            figures.note("a", "b", "µs", Implementation::Alertmanager, theirs);
            figures.note("a", "b", "µs", Implementation::Campana, ours);
        }
        figures.rows[0].origin = origin("c1", "m");
        let row = &figures.rows[0];
        assert_eq!(row.ratios(Implementation::Campana), Some([20.0, 20.0, 30.0]));
        assert_eq!(row.ratios(Implementation::CampanaStd), None);
        let again = Figures::from_json(&figures.to_json()).expect("it was just written");
        assert_eq!(again.rows[0].values, row.values);
        assert_eq!(again.rows[0].origin, row.origin);
    }

    #[test]
    fn skipped_sizes_keep_their_results() {
        let measured = |whats: &[&str]| {
            let mut figures = Figures::default();
            for what in whats {
                figures.note("a", what, "µs", Implementation::Campana, 1.0);
            }
            figures.rows
        };
        let mut figures = Figures::default();
        let at = |figures: &Figures| {
            let rows = figures.rows.iter().map(|row| format!("{} {}", row.what, row.origin.commit));
            rows.collect::<Vec<String>>()
        };
        figures.replace("a", &origin("c1", "m"), measured(&["10", "100"]), false);
        figures.replace("a", &origin("c2", "m"), measured(&["10", "20"]), true);
        assert_eq!(at(&figures), ["10 c2", "100 c1", "20 c2"]);
        figures.replace("a", &origin("c3", "m"), measured(&["10"]), false);
        assert_eq!(at(&figures), ["10 c3"]);
        figures.extend("a", &origin("c3", "m"), measured(&["10"]));
        assert_eq!(figures.rows[0].values[&Implementation::Campana], [1.0, 1.0]);
        figures.extend("a", &origin("c4", "m"), measured(&["10"]));
        assert_eq!(figures.rows[0].values[&Implementation::Campana], [1.0]);
        assert_eq!(at(&figures), ["10 c4"]);
        figures.extend("a", &origin("c4", "another"), measured(&["10"]));
        assert_eq!(figures.rows[0].values[&Implementation::Campana], [1.0]);
    }
}
