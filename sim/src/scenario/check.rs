//! Compares received notifications with the expected ones, and shows both on one timeline.

use std::fmt::Write as _;

use serde_json::Value;

use super::{Expected, alerts_of, time::duration_text};

/// A notification that reached a sink.
#[derive(Clone, Debug, PartialEq)]
pub struct Notification {
    /// Seconds on the scenario's timeline.
    pub at: f64,
    /// The sink that received it.
    pub sink: String,
    /// The webhook's JSON.
    pub body: Value,
    /// The response status; 0 if there was no response.
    pub status: u16,
    /// The receiver's integrations that got it, such as `slack[0]`, with their JSON.
    pub integrations: Vec<(String, Value)>,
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

    fn admits(self, expected: &Expected, notification: &Notification) -> bool {
        let window = expected.window;
        (window.from - self.early..=window.to + self.late).contains(&notification.at)
    }
}

/// An executed step, for the timeline.
#[derive(Clone, Debug)]
pub struct ExecutedStep {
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
pub fn check(
    done: &[ExecutedStep],
    expected: &[&Expected],
    allows_unexpected: bool,
    notifications: &[Notification],
    tolerance: Tolerance,
) -> Result<(), Vec<Line>> {
    let mut counts = vec![0; expected.len()];
    let mut taken_by: Vec<Option<usize>> = Vec::with_capacity(notifications.len());
    for notification in notifications {
        let fits = |(i, e): &(usize, &&Expected)| {
            counts[*i] < e.count_max && describes(e, notification, tolerance)
        };
        let mut candidates: Vec<_> = expected.iter().enumerate().filter(fits).collect();
        candidates.sort_by(|(_, a), (_, b)| {
            let more_specific = b.integrations.len().cmp(&a.integrations.len());
            a.window.to.total_cmp(&b.window.to).then(more_specific)
        });
        let mut taken: Vec<usize> = Vec::new();
        for (i, candidate) in candidates {
            if taken.iter().all(|other| candidate.complements(expected[*other])) {
                counts[i] += 1;
                taken.push(i);
            }
        }
        taken_by.push(taken.first().copied());
    }
    let missing = expected.iter().zip(&counts).any(|(e, count)| *count < e.count_min);
    let failed = done.iter().any(|done| done.failure.is_some());
    let is_fine = |(notification, taken): (&Notification, &Option<usize>)| {
        let exceeds = |e: &&Expected| e.is_capped && describes(e, notification, tolerance);
        taken.is_some() || allows_unexpected && !expected.iter().any(exceeds)
    };
    if !missing && !failed && notifications.iter().zip(&taken_by).all(is_fine) {
        return Ok(());
    }
    let mut lines = Vec::new();
    for done in done {
        let mark = done.failure.as_ref().map(|why| format!("FAILED: {why}"));
        lines.push(Line { at: done.at, order: 0, text: format!("do      {}", done.text), mark });
    }
    for (e, count) in expected.iter().zip(&counts) {
        let mark = match (*count < e.count_min, e.count_min) {
            (false, _) => None,
            (true, 1) => Some("MISSING".to_owned()),
            (true, count_min) => Some(format!("SENT {count} OF {count_min} TIMES")),
        };
        lines.push(Line { at: e.window.from, order: 1, text: e.text(), mark });
    }
    for (notification, taken) in notifications.iter().zip(&taken_by) {
        let why = || format!("UNEXPECTED: {}", why_not(notification, expected, &counts, tolerance));
        let mark = (!is_fine((notification, taken))).then(why);
        let alerts = alerts_of(&notification.body);
        let sink = &notification.sink;
        let reason = notification.body["notification_reason"].as_str().unwrap_or_default();
        let status = match notification.status {
            200 => String::new(),
            status => format!(", response status {status}"),
        };
        let text = format!("sent    {sink}: {alerts} ({reason}{status})");
        lines.push(Line { at: notification.at, order: 2, text, mark });
    }
    lines.sort_by(|a, b| (a.at, a.order).partial_cmp(&(b.at, b.order)).expect("times are numbers"));
    Err(lines)
}

/// Returns whether a notification has the receiver, time and content of an expectation.
fn describes(expected: &Expected, notification: &Notification, tolerance: Tolerance) -> bool {
    expected.sink == notification.sink
        && tolerance.admits(expected, notification)
        && expected.difference(notification).is_none()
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

impl Line {
    /// Creates a line of explanation, which is neither a step nor a notification.
    pub(super) fn note(at: f64, text: &str) -> Self {
        Self { at, order: 3, text: format!("note    {text}"), mark: None }
    }
}

/// Formats a timeline.
pub fn show(lines: &[Line]) -> String {
    let mut out = String::new();
    for Line { at, text, mark, .. } in lines {
        let mark = mark.as_ref().map(|mark| format!("   <-- {mark}")).unwrap_or_default();
        writeln!(out, "{:>12}  {text}{mark}", duration_text(*at))
            .expect("writing to a string cannot fail");
    }
    out
}

/// Explains why a notification does not match the expectation nearest in time.
fn why_not(
    notification: &Notification,
    expected: &[&Expected],
    counts: &[usize],
    tolerance: Tolerance,
) -> String {
    let distance = |e: &Expected| {
        (e.window.from - notification.at).max(notification.at - e.window.to).max(0.0)
    };
    let same_sink = expected.iter().zip(counts).filter(|(e, _)| e.sink == notification.sink);
    let nearest = same_sink.min_by(|(a, _), (b, _)| distance(a).total_cmp(&distance(b)));
    let Some((nearest, count)) = nearest else {
        return "no notification is expected for this receiver".into();
    };
    match nearest.difference(notification) {
        None if nearest.is_capped && *count >= nearest.count_max => {
            format!("more than {} sent {}", nearest.count_max, nearest.window)
        }
        _ if *count >= nearest.count_max => {
            format!("the notification expected {} was already sent", nearest.window)
        }
        Some(difference) => {
            format!("does not match the notification expected {}: {difference}", nearest.window)
        }
        None if tolerance.admits(nearest, notification) => "sent more often than expected".into(),
        None => format!("{} outside the expected time", duration_text(distance(nearest))),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::scenario::{Scenario, at, between, firing};

    fn notification(at: f64, names: &[&str]) -> Notification {
        let alert = |name: &&str| json!({"status": "firing", "labels": {"alertname": name}});
        let alerts: Vec<Value> = names.iter().map(alert).collect();
        Notification {
            at,
            sink: "default".into(),
            body: json!({"alerts": alerts}),
            status: 200,
            integrations: Vec::new(),
        }
    }

    fn verdict(scenario: &Scenario, notifications: &[Notification]) -> Result<(), String> {
        let expected: Vec<&Expected> = scenario.expected.iter().collect();
        check(&[], &expected, false, notifications, Tolerance { early: 0.0, late: 0.2 })
            .map_err(|lines| show(&lines))
    }

    #[test]
    fn everything_must_be_accounted_for() {
        let scenario = Scenario::new("s")
            .expect("default", at(1.0), firing(["A"]))
            .expect("default", between(2.0, 3.0), firing(["A", "B"]))
            .times(1, 2);
        let good = [
            notification(1.1, &["A"]),
            notification(2.0, &["B", "A"]),
            notification(2.5, &["A", "B"]),
        ];
        assert_eq!(verdict(&scenario, &good), Ok(()));
        assert_eq!(verdict(&scenario, &good[..2]), Ok(()));
        let text = verdict(&scenario, &good[..1]).expect_err("one is missing");
        assert!(text.contains("MISSING"), "{text}");
        let late = [notification(1.4, &["A"]), notification(2.0, &["B", "A"])];
        let text = verdict(&scenario, &late).expect_err("one is late");
        assert!(text.contains("UNEXPECTED: 400ms outside the expected time"), "{text}");
    }
}
