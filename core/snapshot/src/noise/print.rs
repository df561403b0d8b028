//! A noise report as text, JSON and CSV.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    json::{Escape, Json},
    text::export::{csv_cell, for_terminal},
    time::{duration::format_prometheus, rfc3339::utc_millis},
};
use campana_model::silence::Silence;
use campana_storage::history::{gaps_json, time_json};

use super::{
    Clock, NIGHT, Report, Row,
    hours::{decimal, unknown_note},
    people::PersonRow,
};

impl Row {
    /// The JSON fields of [`counts`](Self::counts), which are also the CSV columns.
    const FIELDS: [&str; 6] =
        ["notifications", "atNight", "failed", "fired", "shortLived", "flapping"];

    /// The headings of [`counts`](Self::counts).
    pub const HEADINGS: [&str; 6] =
        ["Notifications", "At night", "Failed", "Fired", "Short-lived", "Flapping"];

    /// Returns the row's counts in the order of the report's columns.
    pub const fn counts(&self) -> [usize; 6] {
        [
            self.notifications,
            self.at_night,
            self.failed,
            self.fired,
            self.short_lived,
            self.flapping,
        ]
    }

    /// Returns the display name of the receiver.
    pub fn receiver_name(&self) -> &str {
        if self.receiver.is_empty() { "(none recorded)" } else { &self.receiver }
    }
}

impl Report {
    /// Returns the matchers and the author of a silence.
    pub fn describe_silence(silence: &Silence) -> String {
        let matchers = silence.matcher_sets.iter().flatten().map(|it| it.to_string());
        format!("{} by {}", matchers.collect::<Vec<_>>().join(" "), silence.created_by)
    }

    /// Formats a row's change from the previous period.
    pub fn change_text(&self, row: &Row) -> String {
        self.change(row).map_or_else(|| "unknown".into(), |change| format!("{change:+}"))
    }

    fn zone(&self) -> String {
        match &self.clock {
            Clock::Zone(zone) => zone.text().unwrap_or("UTC").into(),
            Clock::Offset(minutes) => format!("UTC{:+03}:{:02}", minutes / 60, minutes.abs() % 60),
        }
    }

    /// Returns caveats about the counts, other than the gaps in history.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = self.unread.clone();
        if !self.is_comparable() {
            let [now, before] =
                self.covered.map(|it| format_prometheus(Duration::from_secs(it.as_secs())));
            notes.push(format!(
                "the change is unknown: history covers {now} of this period and {before} of the one \
                 before"
            ));
        }
        if self.has_peers {
            let whose = if self.is_merged { "some cluster members" } else { "one cluster member" };
            notes.push(format!(
                "this is the history of {whose}; it includes notifications sent by peers only if \
                 the notification log records them"
            ));
        }
        notes.extend(unknown_note(self.hours.unknown));
        if self.unused_routes.is_none() {
            notes.push("unused routes are listed only without filters".into());
        }
        notes
    }

    /// Returns the report as lines whose columns end with tabs. Each list has at most `limit` rows.
    pub fn text(&self, limit: usize) -> String {
        let (since, until) = (utc_millis(self.period.0), utc_millis(self.period.1));
        let mut out = format!(
            "From {since} to {until}. Night is {}:00 to {:02}:00 in {}.\n",
            NIGHT.0,
            NIGHT.1,
            self.zone()
        );
        for note in self.gaps.iter().map(|gap| gap.describe()).chain(self.notes()) {
            out += &format!("Note: {}\n", for_terminal(&note));
        }
        let line = |row: &Row| {
            let names = [row.receiver_name()].into_iter().chain(row.alertname.as_deref());
            let cells = names.map(|name| for_terminal(name).into_owned());
            let cells: Vec<String> = cells.chain(row.counts().map(|it| it.to_string())).collect();
            format!("{}\t{}", cells.join("\t"), self.change_text(row))
        };
        let headings = format!("{}\tChange", Row::HEADINGS.join("\t"));
        let mut list = |heading: &str, lines: Vec<String>| {
            if !lines.is_empty() {
                out += &format!("\n{heading}\n");
                lines.iter().take(limit).for_each(|line| out += &format!("{line}\n"));
            }
            if lines.len() > limit {
                out += &format!("and {} more; -o extended lists all\n", lines.len() - limit);
            }
        };
        list(&format!("Receiver\t{headings}"), self.receivers.iter().map(line).collect());
        list(&format!("Receiver\tAlert name\t{headings}"), self.rows.iter().map(line).collect());
        let people = self
            .people
            .iter()
            .map(|(name, row)| format!("{}\t{}", for_terminal(name), row.cells().join("\t")));
        list(&format!("Person\t{}", PersonRow::HEADINGS.join("\t")), people.collect());
        let hours = self.hours.rows().map(|(schedule, person, total)| {
            format!("{}\t{}\t{}", for_terminal(schedule), for_terminal(person), decimal(total))
        });
        list("Schedule\tPerson\tHours on call", hours.collect());
        let silence = |it: &Silence| {
            let colon = if it.comment.is_empty() { "" } else { ": " };
            let text = format!("{}{colon}{}", Self::describe_silence(it), it.comment);
            format!("{}\t{}", for_terminal(&it.id.0), for_terminal(&text))
        };
        list("Silences that matched no alert", self.unused_silences.iter().map(silence).collect());
        let route = |(key, receiver): &(String, String)| {
            format!("{}\t{}", for_terminal(key), for_terminal(receiver))
        };
        list(
            "Routes that matched no alert",
            self.unused_routes.iter().flatten().map(route).collect(),
        );
        if self.receivers.is_empty() {
            out += "\nNo new alert and no notification is recorded in this period.\n";
        }
        out
    }

    /// Returns the report as a JSON object.
    pub fn json(&self) -> String {
        let row = |json: &mut Json, row: &Row| {
            json.object(|json| {
                json.text("receiver", &row.receiver);
                row.alertname.iter().for_each(|name| json.text("alertname", name));
                Row::FIELDS.iter().zip(row.counts()).for_each(|(name, it)| json.number(name, it));
                self.change(row).into_iter().for_each(|change| json.number("change", change));
            });
        };
        let mut json = Json::new(Escape::Separators);
        json.object(|json| {
            time_json(json, "since", self.period.0);
            time_json(json, "until", self.period.1);
            json.text("timezone", &self.zone());
            gaps_json(json, &self.gaps);
            json.texts("notes", self.notes().iter().map(|note| &**note));
            json.key("receivers");
            json.list(&self.receivers, row);
            json.key("alerts");
            json.list(&self.rows, row);
            json.key("people");
            json.list(&self.people, |json, (name, row)| {
                json.object(|json| {
                    json.text("person", name);
                    json.number("pages", row.pages);
                    json.number("atNight", row.at_night);
                    json.number("acknowledged", row.waits.len());
                    row.median_seconds().inspect(|it| json.number("secondsToAcknowledge", it));
                });
            });
            json.key("onCall");
            json.list(self.hours.rows(), |json, (schedule, person, total)| {
                json.object(|json| {
                    json.text("schedule", schedule);
                    json.text("person", person);
                    json.number("hours", decimal(total));
                    json.number("seconds", total.as_secs());
                });
            });
            json.key("unusedSilences");
            json.list(&self.unused_silences, |json, silence| {
                json.object(|json| {
                    json.text("id", &silence.id.0);
                    json.key("matchers");
                    let matchers = silence.matcher_sets.iter().flatten();
                    json.list(matchers, |json, matcher| json.string(&matcher.to_string()));
                    json.text("createdBy", &silence.created_by);
                    json.text("comment", &silence.comment);
                });
            });
            if let Some(routes) = &self.unused_routes {
                json.key("unusedRoutes");
                json.list(routes, |json, (key, receiver)| {
                    json.object(|json| {
                        json.text("key", key);
                        json.text("receiver", receiver);
                    });
                });
            }
        });
        json.text
    }

    /// Returns the report as one CSV table. The first column holds the kind of row.
    pub fn csv(&self) -> String {
        let first = ["receiver", "alertname"];
        let last =
            ["change", "detail", "acknowledged", "secondsToAcknowledge", "schedule", "hours"];
        let columns = [&first[..], &Row::FIELDS, &last].concat();
        let mut out = format!("kind,{}\r\n", columns.join(","));
        let mut write = |kind: &str, cells: &[(&str, String)]| {
            debug_assert!(
                cells.iter().all(|(name, _)| columns.contains(name)),
                "cells have columns"
            );
            let cell = |column: &&str| {
                cells.iter().find(|(name, _)| name == column).map_or("", |(_, cell)| cell.as_str())
            };
            out += &format!("{kind},{}\r\n", Vec::from_iter(columns.iter().map(cell)).join(","));
        };
        let text = |column: &'static str, text: &str| (column, csv_cell(text));
        for row in self.receivers.iter().chain(&self.rows) {
            let counts = Row::FIELDS.into_iter().zip(row.counts().map(|count| count.to_string()));
            let mut cells = Vec::from_iter(counts.chain([text("receiver", &row.receiver)]));
            cells.extend(self.change(row).map(|change| ("change", change.to_string())));
            cells.extend(row.alertname.as_deref().map(|name| text("alertname", name)));
            write(if row.alertname.is_some() { "alert" } else { "receiver" }, &cells);
        }
        for (name, row) in &self.people {
            let median = row.median_seconds().map(|seconds| seconds.to_string());
            let cells = [
                text("receiver", name),
                ("notifications", row.pages.to_string()),
                ("atNight", row.at_night.to_string()),
                ("acknowledged", row.waits.len().to_string()),
                ("secondsToAcknowledge", median.unwrap_or_default()),
            ];
            write("person", &cells);
        }
        for (schedule, person, total) in self.hours.rows() {
            let hours = ("hours", decimal(total));
            write("on-call", &[text("receiver", person), text("schedule", schedule), hours]);
        }
        for silence in &self.unused_silences {
            let detail = format!("silence {}: {}", silence.id.0, Self::describe_silence(silence));
            write("unused-silence", &[text("detail", &detail)]);
        }
        for (key, receiver) in self.unused_routes.iter().flatten() {
            write("unused-route", &[text("receiver", receiver), text("detail", key)]);
        }
        self.gaps.iter().for_each(|gap| write("gap", &[text("detail", &gap.describe())]));
        self.notes().iter().for_each(|note| write("note", &[text("detail", note)]));
        out
    }
}
