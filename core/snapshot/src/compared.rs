//! The differences in notifications between two replays of the same history. A higher layer
//! computes them.

use alloc::{collections::BTreeMap, format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{
    json::{Escape, Json},
    text::export::for_terminal,
    time::{Timestamp, duration::format_prometheus, rfc3339::utc_millis},
};
use campana_labels::Labels;

/// Maximum differences listed in a what-if result.
pub const WHAT_IF_ITEMS_MAX: usize = 1000;

/// The note for people about a comparison after a [trial](Comparison::is_trial).
pub const TRIAL_NOTE: &str =
    "the recorded configuration only logs, so \"before\" counts log entries";

/// The number of notifications that a receiver got.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Notifications between 07:00 and 22:00 in the server's time zone.
    pub day: u64,
    /// Notifications at all other hours.
    pub night: u64,
}

impl Counts {
    /// Returns the total.
    pub const fn all(self) -> u64 {
        self.day + self.night
    }
}

/// The way in which an alert's notifications differ between the two runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Difference {
    /// A receiver was notified, and none would be.
    Lost,
    /// No receiver was notified, and one would be.
    New,
    /// Different receivers would be notified.
    Elsewhere,
    /// The notification would be sent earlier by this duration.
    Earlier(Duration),
    /// The notification would be sent later by this duration.
    Later(Duration),
}

impl Difference {
    const fn word(&self) -> &'static str {
        match self {
            Self::Lost => "lost",
            Self::New => "new",
            Self::Elsewhere => "elsewhere",
            Self::Earlier(_) => "earlier",
            Self::Later(_) => "later",
        }
    }
}

/// An alert whose notifications differ between the two runs.
#[derive(Clone, Debug)]
pub struct Changed {
    /// The alert's labels.
    pub labels: Labels,
    /// When the alert started firing.
    pub starts_at: Timestamp,
    /// The kind of difference.
    pub difference: Difference,
    /// The receivers that were notified. One whose integrations differ between the runs is listed
    /// with each of them, as `pager webhook[0]`.
    pub before: Vec<String>,
    /// The receivers that would be notified.
    pub after: Vec<String>,
    /// A human-readable explanation.
    pub why: String,
}

impl Changed {
    /// Returns the receivers and integrations that received the alert and would not.
    pub fn losers(&self) -> impl Iterator<Item = &str> {
        self.before.iter().filter(|name| !self.after.contains(name)).map(|name| &**name)
    }

    fn gainers(&self) -> impl Iterator<Item = &str> {
        self.after.iter().filter(|name| !self.before.contains(name)).map(|name| &**name)
    }
}

/// Counts names, the most frequent first.
fn ranked<'a>(names: impl Iterator<Item = &'a str>) -> Vec<(&'a str, usize)> {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    names.for_each(|name| *counts.entry(name).or_default() += 1);
    let mut counts: Vec<_> = counts.into_iter().collect();
    counts.sort_by_key(|(_, count)| core::cmp::Reverse(*count));
    counts
}

/// Writes `pager VERB 3, chat 1`.
fn listed(counts: &[(&str, usize)], verb: &str) -> String {
    let part = |(index, (name, count)): (usize, &(&str, usize))| match index {
        0 => format!("{name} {verb} {count}"),
        _ => format!(", {name} {count}"),
    };
    counts.iter().enumerate().map(part).collect()
}

/// The differences between two runs.
#[derive(Clone, Debug, Default)]
pub struct Comparison {
    /// How many alerts fired.
    pub alerts: usize,
    /// The notification counts per receiver, before and after.
    pub receivers: BTreeMap<String, [Counts; 2]>,
    /// The alerts whose notifications differ. Those that would reach no receiver come first.
    pub changed: Vec<Changed>,
    /// Caveats about information that the history lacks.
    pub notes: Vec<String>,
    /// Whether the recorded configurations only log, so that no person can lose an alert.
    #[doc(hidden)]
    pub is_trial: bool,
}

impl Comparison {
    /// Returns the total number of notifications, before and after.
    pub fn totals(&self) -> [u64; 2] {
        [0, 1].map(|side| self.receivers.values().map(|counts| counts[side].all()).sum())
    }

    /// Returns how many alerts would reach nobody.
    pub fn lost(&self) -> usize {
        self.changed.iter().filter(|it| it.difference == Difference::Lost).count()
    }

    /// Returns how many alerts each receiver or integration would lose, the largest loss first.
    pub fn losses(&self) -> Vec<(&str, usize)> {
        ranked(self.changed.iter().flat_map(Changed::losers))
    }

    /// Returns one sentence that names the worst change.
    pub fn summary(&self) -> String {
        let alerts = match self.alerts {
            0 => return "No alert is recorded in this period, so NOTHING WAS COMPARED.".into(),
            1 => "1 alert".into(),
            count => format!("{count} alerts"),
        };
        let losses = listed(&self.losses(), "WOULD LOSE");
        match (losses.is_empty(), self.lost()) {
            (false, 0) => format!("{alerts}: {losses}."),
            (false, lost) => format!("{alerts}: {losses}, and {lost} OF THEM WOULD REACH NOBODY."),
            (true, _) => format!("{alerts}: no receiver would lose any, {}.", self.lesser_change()),
        }
    }

    /// Returns the first sentence for people: the summary or, after a trial, what would be sent.
    #[doc(hidden)]
    pub fn headline(&self) -> String {
        if !self.is_trial || self.alerts == 0 {
            return self.summary();
        }
        let counted = |count: u64, noun: &str| match count {
            1 => format!("1 {noun}"),
            count => format!("{count} {noun}s"),
        };
        let all = self.receivers.iter().map(|(name, [_, after])| (name, after.all()));
        let mut notified = Vec::from_iter(all.filter(|(_, count)| *count > 0));
        notified.sort_by_key(|(_, count)| core::cmp::Reverse(*count));
        let shares = Vec::from_iter(notified.iter().map(|(name, count)| format!("{name} {count}")));
        let sent = match self.totals() {
            [_, 0] => "no notification".into(),
            [_, total] => format!("{} ({})", counted(total, "notification"), shares.join(", ")),
        };
        let alerts = counted(self.alerts as u64, "alert");
        let lost = match self.lost() {
            0 => String::new(),
            lost => format!(", and {lost} OF THEM WOULD REACH NOBODY"),
        };
        format!("The new configuration would send {sent} for {alerts}{lost}.")
    }

    /// Describes the worst change other than a loss.
    fn lesser_change(&self) -> String {
        let shifted = |word: &str| {
            let shifts = self.changed.iter().filter_map(|it| match it.difference {
                Difference::Earlier(by) | Difference::Later(by) if it.difference.word() == word => {
                    Some(by.as_secs())
                }
                _ => None,
            });
            let longest = format_prometheus(Duration::from_secs(shifts.clone().max()?));
            let count = shifts.count();
            Some(format!("but notifications for {count} would be sent up to {longest} {word}"))
        };
        let counted = |word: &str, sides: [usize; 2]| {
            let all = self.receivers.iter().map(|(name, counts)| (name, counts.map(Counts::all)));
            let excess = |counts: &[u64; 2]| counts[sides[0]].saturating_sub(counts[sides[1]]);
            let changed = all.filter(|(_, counts)| excess(counts) > 0);
            let (name, [before, after]) = changed.max_by_key(|(_, counts)| excess(counts))?;
            Some(format!("but {name} would get {word} notifications, {after} instead of {before}"))
        };
        let gains = ranked(self.changed.iter().flat_map(Changed::gainers));
        shifted("later")
            .or_else(|| counted("fewer", [0, 1]))
            .or_else(|| {
                (!gains.is_empty()).then(|| format!("and {}", listed(&gains, "would gain")))
            })
            .or_else(|| counted("more", [1, 0]))
            .or_else(|| shifted("earlier"))
            .unwrap_or_else(|| "and no notification would be added or rescheduled".into())
    }

    /// Returns the comparison as JSON, with at most `max` changed alerts.
    pub fn json(&self, max: usize) -> String {
        let mut json = Json::new(Escape::Separators);
        json.object(|json| {
            json.number("alerts", self.alerts);
            json.number("lost", self.lost());
            json.text("summary", &self.summary());
            json.key("losses");
            json.list(self.losses(), |json, (name, alerts)| {
                json.object(|json| {
                    json.text("name", name);
                    json.number("alerts", alerts);
                });
            });
            json.key("receivers");
            json.list(&self.receivers, |json, (name, [before, after])| {
                json.object(|json| {
                    json.text("name", name);
                    for (key, counts) in [("before", before), ("after", after)] {
                        json.key(key);
                        json.object(|json| {
                            json.number("day", counts.day);
                            json.number("night", counts.night);
                        });
                    }
                });
            });
            json.number("changedCount", self.changed.len());
            json.key("changed");
            json.list(self.changed.iter().take(max), |json, it| {
                json.object(|json| {
                    json.text("difference", it.difference.word());
                    if let Difference::Earlier(span) | Difference::Later(span) = it.difference {
                        json.number("seconds", span.as_secs());
                    }
                    json.map("labels", it.labels.iter());
                    json.text("startsAt", &utc_millis(it.starts_at));
                    json.texts("before", it.before.iter().map(|name| &**name));
                    json.texts("after", it.after.iter().map(|name| &**name));
                    json.text("why", &it.why);
                });
            });
            let notes = self.notes.iter().map(|note| &**note);
            json.texts("notes", notes.filter(|note| *note != TRIAL_NOTE));
        });
        json.text
    }

    /// Returns the comparison as human-readable text, with at most `max` changed alerts.
    pub fn text(&self, max: usize) -> String {
        let mut out = self.headline() + "\n";
        for note in &self.notes {
            out += &format!("Note: {}\n", for_terminal(note));
        }
        out += "\nnotifications\tbefore\tafter\tat night\t\n";
        let line = |name: &str, [before, after]: [Counts; 2]| {
            let night = format!("{} -> {}", before.night, after.night);
            format!("{name}\t{}\t{}\t{night}\t\n", before.all(), after.all())
        };
        let mut all = [Counts::default(); 2];
        for (name, counts) in &self.receivers {
            out += &line(name, *counts);
            for (sum, counts) in all.iter_mut().zip(counts) {
                (sum.day, sum.night) = (sum.day + counts.day, sum.night + counts.night);
            }
        }
        out += &line("all", all);
        if !self.changed.is_empty() {
            out += "\n";
        }
        for it in self.changed.iter().take(max) {
            let what = match &it.difference {
                Difference::Lost => format!("LOST (otherwise sent to {})", it.before.join(", ")),
                Difference::New => format!("new for {}", it.after.join(", ")),
                Difference::Elsewhere => {
                    format!("{} instead of {}", it.after.join(", "), it.before.join(", "))
                }
                Difference::Earlier(span) => {
                    format!("{} earlier", format_prometheus(Duration::from_secs(span.as_secs())))
                }
                Difference::Later(span) => {
                    format!("{} later", format_prometheus(Duration::from_secs(span.as_secs())))
                }
            };
            let alert = format!("{}  {}", utc_millis(it.starts_at), it.labels);
            let cause = format!("{what}: {}", it.why);
            out += &format!("{}\n    {}\n", for_terminal(&alert), for_terminal(&cause));
        }
        if self.changed.len() > max {
            out += &format!("... and {} more\n", self.changed.len() - max);
        }
        out
    }
}

/// The status of a what-if job, which replays history with another configuration.
#[derive(Clone, Debug)]
pub struct WhatIfJob {
    /// The job ID.
    pub number: u64,
    /// The period that it replays, which ends when it was started.
    pub period: core::ops::Range<Timestamp>,
    /// The progress, from 0 to 1.
    pub progress: f64,
    /// The comparison or the error; `None` while the job is running.
    pub answer: Option<Result<Arc<Comparison>, String>>,
}
