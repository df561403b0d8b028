//! What was measured, row by row.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::Which;

/// Where figures come from.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Origin {
    /// The commit that was measured.
    pub commit: String,
    /// The machine, in words.
    pub machine: String,
}

/// One thing that was measured on every server, round by round.
#[derive(Clone, Debug)]
pub struct Row {
    /// The scenario.
    pub scenario: String,
    /// What, in words.
    pub what: String,
    /// The unit of the values.
    pub unit: String,
    /// The values of each server, by round.
    pub values: BTreeMap<Which, Vec<f64>>,
    /// Where they come from.
    pub origin: Origin,
}

impl Row {
    /// Returns the median, the least and the greatest value of a server.
    pub fn spread(&self, which: Which) -> Option<[f64; 3]> {
        spread(self.values.get(&which)?.clone())
    }

    /// Returns the median, the least and the greatest of the ratios to Alertmanager by round: how
    /// many times less campana needs.
    pub fn ratios(&self, which: Which) -> Option<[f64; 3]> {
        let own = self.values.get(&which)?;
        let other = self.values.get(&Which::Alertmanager)?;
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
        which: Which,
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

    /// Puts the rows of one scenario in the place of older ones. What was not measured this time
    /// stays if `keep` says so: sizes that were left out.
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

    /// Adds rounds to the rows of one scenario that have the same origin; others give way.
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
                values.insert(Which::find(name)?, list.collect::<Option<Vec<f64>>>()?);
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
    fn ratios_are_taken_within_rounds_and_survive_being_written() {
        let mut figures = Figures::default();
        for (ours, theirs) in [(1.0, 30.0), (2.0, 40.0), (1.0, 20.0)] {
            figures.note("a", "b", "µs", Which::Alertmanager, theirs);
            figures.note("a", "b", "µs", Which::Campana, ours);
        }
        figures.rows[0].origin = origin("c1", "m");
        let row = &figures.rows[0];
        assert_eq!(row.ratios(Which::Campana), Some([20.0, 20.0, 30.0]));
        assert_eq!(row.ratios(Which::CampanaStd), None);
        let again = Figures::from_json(&figures.to_json()).expect("it was just written");
        assert_eq!(again.rows[0].values, row.values);
        assert_eq!(again.rows[0].origin, row.origin);
    }

    #[test]
    fn sizes_that_were_left_out_keep_their_figures() {
        let measured = |whats: &[&str]| {
            let mut figures = Figures::default();
            for what in whats {
                figures.note("a", what, "µs", Which::Campana, 1.0);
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
        assert_eq!(figures.rows[0].values[&Which::Campana], [1.0, 1.0]);
        figures.extend("a", &origin("c4", "m"), measured(&["10"]));
        assert_eq!(figures.rows[0].values[&Which::Campana], [1.0]);
        assert_eq!(at(&figures), ["10 c4"]);
        figures.extend("a", &origin("c4", "another"), measured(&["10"]));
        assert_eq!(figures.rows[0].values[&Which::Campana], [1.0]);
    }
}
