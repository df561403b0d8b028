//! Compares received notifications with the expected ones, and shows both on one timeline.

use std::fmt::Write as _;

use serde_json::Value;

use super::{Expected, alerts_of, time::span_text};

/// A notification that reached a sink.
#[derive(Clone, Debug, PartialEq)]
pub struct Notice {
    /// Seconds on the scenario's timeline.
    pub at: f64,
    /// The sink that received it.
    pub sink: String,
    /// The webhook's JSON.
    pub body: Value,
    /// The response status; 0 if there was no response.
    pub status: u16,
}

/// How far outside its window a notification may arrive, in seconds.
#[derive(Clone, Copy, Debug)]
pub struct Tolerance {
    /// The tolerance before the window.
    pub early: f64,
    /// The tolerance after the window.
    pub late: f64,
}

impl Tolerance {
    /// Allows only for the rounding of decimal seconds.
    pub const NONE: Self = Self { early: 1e-6, late: 1e-6 };

    fn admits(self, expected: &Expected, notice: &Notice) -> bool {
        let window = expected.window;
        (window.from - self.early..=window.to + self.late).contains(&notice.at)
    }
}

/// An executed step, for the timeline.
#[derive(Clone, Debug)]
pub struct Done {
    /// Seconds on the scenario's timeline.
    pub at: f64,
    /// A description of the step.
    pub text: String,
    /// The error, if the step failed.
    pub failure: Option<String>,
}

/// Checks the executed steps and the received notifications against the expectations.
///
/// # Errors
/// The timeline, with each failure marked.
pub fn judge(
    done: &[Done],
    expected: &[&Expected],
    others_are_fine: bool,
    notices: &[Notice],
    tolerance: Tolerance,
) -> Result<(), Vec<Line>> {
    let mut counts = vec![0; expected.len()];
    let mut taken_by: Vec<Option<usize>> = Vec::with_capacity(notices.len());
    for notice in notices {
        let fits =
            |(i, e): &(usize, &&Expected)| counts[*i] < e.most && describes(e, notice, tolerance);
        let candidates = expected.iter().enumerate().filter(fits);
        let first = candidates.min_by(|(_, a), (_, b)| a.window.to.total_cmp(&b.window.to));
        let taken = first.map(|(i, _)| i);
        if let Some(i) = taken {
            counts[i] += 1;
        }
        taken_by.push(taken);
    }
    let missing = expected.iter().zip(&counts).any(|(e, count)| *count < e.least);
    let failed = done.iter().any(|done| done.failure.is_some());
    let is_fine = |(notice, taken): (&Notice, &Option<usize>)| {
        let exceeds = |e: &&Expected| e.is_capped && describes(e, notice, tolerance);
        taken.is_some() || others_are_fine && !expected.iter().any(exceeds)
    };
    if !missing && !failed && notices.iter().zip(&taken_by).all(is_fine) {
        return Ok(());
    }
    let mut lines = Vec::new();
    for done in done {
        let mark = done.failure.as_ref().map(|why| format!("FAILED: {why}"));
        lines.push(Line { at: done.at, order: 0, text: format!("do      {}", done.text), mark });
    }
    for (e, count) in expected.iter().zip(&counts) {
        let mark = match (*count < e.least, e.least) {
            (false, _) => None,
            (true, 1) => Some("MISSING".to_owned()),
            (true, least) => Some(format!("SENT {count} OF {least} TIMES")),
        };
        lines.push(Line { at: e.window.from, order: 1, text: e.text(), mark });
    }
    for (notice, taken) in notices.iter().zip(&taken_by) {
        let why = || format!("UNEXPECTED: {}", why_not(notice, expected, &counts, tolerance));
        let mark = (!is_fine((notice, taken))).then(why);
        let alerts = alerts_of(&notice.body);
        let sink = &notice.sink;
        let reason = notice.body["notification_reason"].as_str().unwrap_or_default();
        let status = match notice.status {
            200 => String::new(),
            status => format!(", response status {status}"),
        };
        let text = format!("sent    {sink}: {alerts} ({reason}{status})");
        lines.push(Line { at: notice.at, order: 2, text, mark });
    }
    lines.sort_by(|a, b| (a.at, a.order).partial_cmp(&(b.at, b.order)).expect("times are numbers"));
    Err(lines)
}

/// Returns whether a notification has the receiver, time and content of an expectation.
fn describes(expected: &Expected, notice: &Notice, tolerance: Tolerance) -> bool {
    expected.sink == notice.sink
        && tolerance.admits(expected, notice)
        && expected.told.difference(&notice.body).is_none()
}

/// A line of the timeline.
#[derive(Clone, Debug, PartialEq)]
pub struct Line {
    /// Seconds on the scenario's timeline.
    pub at: f64,
    order: u8,
    /// A description of the step, expectation or notification.
    pub text: String,
    /// The failure, if any.
    pub mark: Option<String>,
}

/// Formats a timeline.
pub fn show(lines: &[Line]) -> String {
    let mut out = String::new();
    for Line { at, text, mark, .. } in lines {
        let mark = mark.as_ref().map(|mark| format!("   <-- {mark}")).unwrap_or_default();
        writeln!(out, "{:>12}  {text}{mark}", span_text(*at))
            .expect("writing to a string cannot fail");
    }
    out
}

/// Explains why a notification does not match the expectation nearest in time.
fn why_not(
    notice: &Notice,
    expected: &[&Expected],
    counts: &[usize],
    tolerance: Tolerance,
) -> String {
    let distance = |e: &Expected| (e.window.from - notice.at).max(notice.at - e.window.to).max(0.0);
    let same_sink = expected.iter().zip(counts).filter(|(e, _)| e.sink == notice.sink);
    let nearest = same_sink.min_by(|(a, _), (b, _)| distance(a).total_cmp(&distance(b)));
    let Some((nearest, count)) = nearest else {
        return "no notification is expected for this receiver".into();
    };
    match nearest.told.difference(&notice.body) {
        None if nearest.is_capped && *count >= nearest.most => {
            format!("more than {} sent {}", nearest.most, nearest.window)
        }
        _ if *count >= nearest.most => {
            format!("the notification expected {} was already sent", nearest.window)
        }
        Some(difference) => {
            format!("does not match the notification expected {}: {difference}", nearest.window)
        }
        None if tolerance.admits(nearest, notice) => "sent more often than expected".into(),
        None => format!("{} outside the expected time", span_text(distance(nearest))),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::scenario::{Scenario, at, between, firing};

    fn notice(at: f64, names: &[&str]) -> Notice {
        let alert = |name: &&str| json!({"status": "firing", "labels": {"alertname": name}});
        let alerts: Vec<Value> = names.iter().map(alert).collect();
        Notice { at, sink: "default".into(), body: json!({"alerts": alerts}), status: 200 }
    }

    fn verdict(scenario: &Scenario, notices: &[Notice]) -> Result<(), String> {
        let expected: Vec<&Expected> = scenario.expected.iter().collect();
        judge(&[], &expected, false, notices, Tolerance { early: 0.0, late: 0.2 })
            .map_err(|lines| show(&lines))
    }

    #[test]
    fn everything_must_be_accounted_for() {
        let scenario = Scenario::new("s")
            .expect("default", at(1.0), firing(["A"]))
            .expect("default", between(2.0, 3.0), firing(["A", "B"]))
            .times(1, 2);
        let good = [notice(1.1, &["A"]), notice(2.0, &["B", "A"]), notice(2.5, &["A", "B"])];
        assert_eq!(verdict(&scenario, &good), Ok(()));
        assert_eq!(verdict(&scenario, &good[..2]), Ok(()));
        let text = verdict(&scenario, &good[..1]).expect_err("one is missing");
        assert!(text.contains("MISSING"), "{text}");
        let late = [notice(1.4, &["A"]), notice(2.0, &["B", "A"])];
        let text = verdict(&scenario, &late).expect_err("one is late");
        assert!(text.contains("UNEXPECTED: 400ms outside the expected time"), "{text}");
    }
}
