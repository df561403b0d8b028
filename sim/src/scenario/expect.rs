//! Expected notifications.

use std::{collections::BTreeMap, fmt};

use serde_json::{Value, json};

use super::{audience::Audience, check::Notification, subset, time::duration_text};

/// The time window of an expectation, in seconds, including both bounds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Window {
    /// Not before.
    pub from: f64,
    /// Not after.
    pub to: f64,
}

/// Returns a window of one instant: exact in the simulator, within the driver's tolerance
/// elsewhere.
pub fn at(seconds: f64) -> Window {
    Window { from: seconds, to: seconds }
}

/// Returns a window between two times, for notifications that jitter or a restart can shift.
pub fn between(from: f64, to: f64) -> Window {
    Window { from, to }
}

/// The upper bound of an open-ended window.
pub const ANY_TIME: f64 = 1e12;

impl fmt::Display for Window {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { from, to } = self;
        if from == to {
            write!(f, "at {}", duration_text(*from))
        } else if *to >= ANY_TIME {
            f.write_str("at any time")
        } else {
            write!(f, "from {} to {}", duration_text(*from), duration_text(*to))
        }
    }
}

/// An expected notification.
#[derive(Clone, Debug)]
pub struct Expected {
    /// The sink that must receive it.
    pub sink: String,
    /// The integrations that must receive it, each as `slack` or `slack[1]`; empty for any.
    pub integrations: Vec<String>,
    /// The time window.
    pub window: Window,
    /// The expected content.
    pub content: ExpectedContent,
    /// The minimum count in the window.
    pub count_min: usize,
    /// The maximum count in the window.
    pub count_max: usize,
    /// Whether `count_max` also holds if other notifications are allowed.
    pub is_capped: bool,
    /// The drivers that the expectation applies to.
    pub audience: Audience,
}

impl Expected {
    pub(super) fn new(sink: &str, window: Window, content: ExpectedContent) -> Self {
        Self {
            sink: sink.to_owned(),
            integrations: Vec::new(),
            window,
            content,
            count_min: 1,
            count_max: 1,
            is_capped: false,
            audience: Audience::All,
        }
    }

    /// Returns the expectation's line in the timeline.
    pub(super) fn text(&self) -> String {
        let integrations: String = self.integrations.iter().flat_map(|it| [" ", it]).collect();
        format!("expect  {}{integrations}: {} {}", self.sink, self.content, self.window)
    }

    /// Describes how a notification's content or integrations differ; `None` if they match.
    pub(super) fn difference(&self, notification: &Notification) -> Option<String> {
        if self.integrations.is_empty() {
            return self.content.difference(&notification.body);
        }
        self.integrations.iter().find_map(|name| {
            let named =
                notification.integrations.iter().filter(|(id, _)| names_integration(name, id));
            let closest = named.map(|(_, body)| self.content.difference(body)).min();
            closest.unwrap_or_else(|| Some(format!("not sent to {name}")))
        })
    }

    /// Returns whether both name integrations, and different ones. One notification can then
    /// satisfy both.
    pub(super) fn complements(&self, other: &Self) -> bool {
        let (own, others) = (&self.integrations, &other.integrations);
        let overlap = |a, b| names_integration(a, b) || names_integration(b, a);
        !own.is_empty()
            && !others.is_empty()
            && !own.iter().any(|a| others.iter().any(|b| overlap(a, b)))
    }
}

/// Returns whether `name` is an integration's ID, such as `slack[1]`, or its kind.
pub(super) fn names_integration(name: &str, id: &str) -> bool {
    id.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with('['))
}

/// How an expectation names an alert.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AlertSelector {
    /// By its [key](key_of).
    Key(String),
    /// By some of its labels.
    Labels(BTreeMap<String, String>),
}

impl AlertSelector {
    /// Returns whether this identifies an alert of a webhook body.
    pub(super) fn is(&self, alert: &Value) -> bool {
        match self {
            Self::Key(key) => *key == key_of(alert),
            Self::Labels(labels) => {
                labels.iter().all(|(name, value)| alert["labels"][name] == **value)
            }
        }
    }
}

impl fmt::Display for AlertSelector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Key(key) => f.write_str(key),
            Self::Labels(labels) => {
                f.write_str(&key(labels.iter().map(|(name, value)| (&**name, &**value))))
            }
        }
    }
}

/// The content of a notification. Lists are complete.
#[derive(Clone, Debug, Default)]
pub struct ExpectedContent {
    firing: Vec<AlertSelector>,
    resolved: Vec<AlertSelector>,
    group_labels: Option<BTreeMap<String, String>>,
    reason: Option<String>,
    receiver: Option<String>,
    body: Option<Value>,
}

/// Expects exactly these alerts to be notified as firing.
pub fn firing<const N: usize>(alerts: [&str; N]) -> ExpectedContent {
    ExpectedContent { firing: sorted(&alerts), ..ExpectedContent::default() }
}

/// Expects exactly these alerts to be notified as resolved.
pub fn resolved<const N: usize>(alerts: [&str; N]) -> ExpectedContent {
    firing([]).resolved(alerts)
}

impl ExpectedContent {
    /// Expects exactly these alerts.
    pub fn of(firing: Vec<AlertSelector>, resolved: Vec<AlertSelector>) -> Self {
        Self { firing, resolved, ..Self::default() }
    }

    /// Returns the alerts that it names.
    pub fn selectors(&self) -> impl Iterator<Item = &AlertSelector> {
        self.firing.iter().chain(&self.resolved)
    }

    /// Expects these resolved alerts as well.
    pub fn resolved<const N: usize>(mut self, alerts: [&str; N]) -> Self {
        self.resolved = sorted(&alerts);
        self
    }

    /// Expects exactly these group labels.
    pub fn group_labels<const N: usize>(self, labels: [(&str, &str); N]) -> Self {
        self.group(labels.iter().map(|(n, v)| ((*n).to_owned(), (*v).to_owned())).collect())
    }

    /// Like [`group_labels`](Self::group_labels), with a map.
    pub fn group(mut self, labels: BTreeMap<String, String>) -> Self {
        self.group_labels = Some(labels);
        self
    }

    /// Expects this `notification_reason`.
    pub fn reason(mut self, reason: &str) -> Self {
        self.reason = Some(reason.to_owned());
        self
    }

    /// Expects this receiver.
    pub fn receiver(mut self, receiver: &str) -> Self {
        self.receiver = Some(receiver.to_owned());
        self
    }

    /// Expects the body to contain this JSON.
    pub fn body(mut self, json: Value) -> Self {
        self.body = Some(json);
        self
    }

    /// Describes how a webhook body differs from the expectation; `None` if it matches.
    pub fn difference(&self, body: &Value) -> Option<String> {
        let has_alerts = are_all(&self.firing, &with_status(body, "firing"))
            && are_all(&self.resolved, &with_status(body, "resolved"));
        if !has_alerts {
            return Some("different alerts".into());
        }
        if let Some(labels) = &self.group_labels
            && body["groupLabels"] != json!(labels)
        {
            return Some(format!("group labels {}", body["groupLabels"]));
        }
        let texts = [("notification_reason", &self.reason), ("receiver", &self.receiver)];
        for (field, wanted) in texts {
            if wanted.as_ref().is_some_and(|wanted| body[field] != **wanted) {
                return Some(format!("{field} {}", body[field]));
            }
        }
        self.body.as_ref().and_then(|json| subset::difference(json, body))
    }
}

impl fmt::Display for ExpectedContent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_alerts(f, &self.firing, &self.resolved)?;
        if let Some(labels) = &self.group_labels {
            write!(f, " group {labels:?}")?;
        }
        for text in [&self.receiver, &self.reason].into_iter().flatten() {
            write!(f, " {text:?}")?;
        }
        self.body.as_ref().map_or(Ok(()), |body| write!(f, " {body}"))
    }
}

/// Returns the firing and resolved alerts of a webhook body as the timeline shows them.
pub fn alerts_of(body: &Value) -> String {
    struct Shown(Vec<AlertSelector>, Vec<AlertSelector>);
    impl fmt::Display for Shown {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            write_alerts(f, &self.0, &self.1)
        }
    }
    let keys = |status: &str| {
        let alerts = with_status(body, status);
        let mut keys: Vec<AlertSelector> =
            alerts.iter().map(|it| AlertSelector::Key(key_of(it))).collect();
        keys.sort();
        keys
    };
    Shown(keys("firing"), keys("resolved")).to_string()
}

/// Names an alert of a webhook body: its `alertname` and the values of its other labels, in the
/// order of their names.
pub fn key_of(alert: &Value) -> String {
    let labels = alert["labels"].as_object().into_iter().flatten();
    key(labels.map(|(name, value)| (&**name, value.as_str().unwrap_or("?"))))
}

pub(super) fn key<'a>(labels: impl Iterator<Item = (&'a str, &'a str)>) -> String {
    let mut labels: Vec<_> = labels.collect();
    labels.sort_by_key(|(name, _)| (*name != "alertname", *name));
    labels.iter().map(|(_, value)| *value).collect::<Vec<_>>().join(" ")
}

fn with_status<'a>(body: &'a Value, status: &str) -> Vec<&'a Value> {
    let alerts = body["alerts"].as_array().into_iter().flatten();
    alerts.filter(|alert| alert["status"] == status).collect()
}

/// Returns whether the names and the alerts can be matched one to one.
fn are_all(selectors: &[AlertSelector], alerts: &[&Value]) -> bool {
    /// Assigns an alert to a name, reassigning other names if necessary (an augmenting path).
    fn assign(
        at: usize,
        selectors: &[AlertSelector],
        alerts: &[&Value],
        taken: &mut [Option<usize>],
        seen: &mut [bool],
    ) -> bool {
        for i in 0..alerts.len() {
            if seen[i] || !selectors[at].is(alerts[i]) {
                continue;
            }
            seen[i] = true;
            let is_free =
                taken[i].is_none_or(|other| assign(other, selectors, alerts, taken, seen));
            if is_free {
                taken[i] = Some(at);
                return true;
            }
        }
        false
    }
    let mut taken = vec![None; alerts.len()];
    selectors.len() == alerts.len()
        && (0..selectors.len())
            .all(|at| assign(at, selectors, alerts, &mut taken, &mut vec![false; alerts.len()]))
}

fn sorted(alerts: &[&str]) -> Vec<AlertSelector> {
    let mut keys: Vec<AlertSelector> =
        alerts.iter().map(|key| AlertSelector::Key((*key).to_owned())).collect();
    keys.sort();
    keys
}

fn write_alerts(
    f: &mut fmt::Formatter<'_>,
    firing: &[AlertSelector],
    resolved: &[AlertSelector],
) -> fmt::Result {
    let list = |alerts: &[AlertSelector]| -> String {
        alerts.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
    };
    match (firing.is_empty(), resolved.is_empty()) {
        (true, true) => f.write_str("no alerts"),
        (false, true) => write!(f, "firing {}", list(firing)),
        (true, false) => write!(f, "resolved {}", list(resolved)),
        (false, false) => write!(f, "firing {}; resolved {}", list(firing), list(resolved)),
    }
}
