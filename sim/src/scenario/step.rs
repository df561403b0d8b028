//! The steps of a scenario.

use std::{collections::BTreeMap, time::Duration};

use campana_core::{label::Op, time::Timestamp};
use serde_json::{Value, json};

use super::{
    alert::AlertSpec,
    audience::Audience,
    time::{rfc3339_text, shifted},
};

/// A step with its time.
#[derive(Clone, Debug)]
pub struct Timed {
    /// Seconds since the server was ready.
    pub at: f64,
    /// The step.
    pub step: Step,
    /// The drivers that the step applies to.
    pub audience: Audience,
}

/// One action of a scenario.
#[derive(Clone, Debug)]
pub enum Step {
    /// The matching alerts that fire are acknowledged.
    Acknowledge {
        /// The acknowledgement's name in the scenario; the server assigns its id.
        name: String,
        /// The matchers.
        matchers: Vec<Matcher>,
        /// Its duration; `None` selects the configured one.
        seconds: Option<f64>,
    },
    /// Somebody escalates by hand.
    Escalate {
        /// They select the alerts.
        matchers: Vec<Matcher>,
        /// The receiver to page with copies of the alerts, instead of the next step.
        receiver: Option<String>,
        /// The person who escalates, if that matters.
        author: Option<String>,
    },
    /// Somebody pages a receiver with a text.
    Page {
        /// The receiver.
        receiver: String,
        /// The text.
        summary: String,
        /// The person who pages, if that matters.
        author: Option<String>,
    },
    /// The open pages by hand that have an alert with these labels are resolved.
    ResolvePages(BTreeMap<String, String>),
    /// A person takes over a schedule.
    Override {
        /// The override's name in the scenario; the server assigns its id.
        name: String,
        /// The body of the request.
        body: Value,
    },
    /// The override with this name ends.
    EndOverride(String),
    /// A heartbeat, given by its name and the labels that select among `expect`, gets a beat.
    Beat(String, Vec<(String, String)>),
    /// The acknowledgement with this name is expired.
    ExpireAcknowledgement(String),
    /// A sink changes its behaviour.
    SetBehaviour(String, Behaviour),
    /// The silence with this name is expired.
    ExpireSilence(String),
    /// A cluster member is killed. Members are numbered from 1.
    KillMember(u32),
    /// A sample of `/metrics` must have a value.
    Metric {
        /// Name and labels as the exposition shows them.
        sample: String,
        /// The value.
        value: f64,
    },
    /// Alerts are posted.
    Post(Vec<AlertSpec>),
    /// The configuration file changes and is loaded again.
    Reload {
        /// The new file.
        text: String,
        /// Whether it is valid.
        succeeds: bool,
    },
    /// Any request.
    Request {
        /// The method.
        method: String,
        /// Path and query, encoded.
        path: String,
        /// The body; sent as JSON when it is not empty.
        body: String,
        /// The expected response status.
        status: u16,
        /// The JSON that the response must contain.
        json: Value,
    },
    /// The server stops and starts again.
    Restart {
        /// Whether the shutdown is graceful.
        clean: bool,
    },
    /// A killed member starts again.
    StartMember(u32),
    /// A posted alert must be routed to these receivers, in any order.
    Routed {
        /// Its labels.
        labels: Vec<(String, String)>,
        /// The receivers; `None` if they do not matter.
        receivers: Option<Vec<String>>,
        /// Whether another alert inhibits it.
        is_inhibited: bool,
    },
    /// A silence is created or updated.
    Silence(SilenceSpec),
}

/// How a sink responds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Behaviour {
    /// Immediately, with a status and an empty body.
    Responds(u16),
    /// With 200, after a delay.
    RespondsAfter(Duration),
    /// With a status and a `Retry-After` header of so many seconds.
    RetryAfter(u16, u32),
    /// Accepts requests and never responds.
    Hangs,
    /// Refuses connections.
    Refuses,
}

/// A silence to create or update.
#[derive(Clone, Debug)]
pub struct SilenceSpec {
    /// The silence's name in the scenario; the server assigns its id.
    pub name: String,
    matchers: Vec<Matcher>,
    starts: f64,
    ends: f64,
}

/// A matcher of a silence.
#[derive(Clone, Debug)]
pub struct Matcher {
    name: String,
    value: String,
    is_regex: bool,
    is_equal: bool,
}

/// Makes an `=` matcher.
pub fn eq(name: &str, value: &str) -> Matcher {
    Matcher { name: name.into(), value: value.into(), is_regex: false, is_equal: true }
}

impl Matcher {
    /// Makes the value a regular expression.
    pub fn regex(mut self) -> Self {
        self.is_regex = true;
        self
    }

    /// Returns the matcher as the API takes it.
    pub(super) fn json(&self) -> Value {
        let Self { name, value, is_regex, is_equal } = self;
        json!({"name": name, "value": value, "isRegex": is_regex, "isEqual": is_equal})
    }

    /// Returns the value, if this is an `=` matcher of the label `name`.
    pub(super) fn required_value(&self, name: &str) -> Option<&str> {
        (self.name == name && self.is_equal && !self.is_regex).then_some(&*self.value)
    }

    /// Negates the matcher.
    pub fn negated(mut self) -> Self {
        self.is_equal = false;
        self
    }
}

/// Creates a silence that starts now and ends in an hour.
pub fn silence<const N: usize>(name: &str, matchers: [Matcher; N]) -> SilenceSpec {
    SilenceSpec { name: name.to_owned(), matchers: matchers.to_vec(), starts: 0.0, ends: 3600.0 }
}

impl From<&campana_core::label::Matcher> for Matcher {
    fn from(matcher: &campana_core::label::Matcher) -> Self {
        let op = matcher.op();
        Self {
            name: matcher.name().to_owned(),
            value: matcher.value().to_owned(),
            is_regex: matches!(op, Op::Regex | Op::NotRegex),
            is_equal: matches!(op, Op::Equal | Op::Regex),
        }
    }
}

impl SilenceSpec {
    /// Creates a silence from a list of matchers.
    pub fn of(name: &str, matchers: Vec<Matcher>) -> Self {
        Self { matchers, ..silence(name, []) }
    }

    /// Sets the start, in seconds from now.
    pub fn starts(mut self, seconds: f64) -> Self {
        self.starts = seconds;
        self
    }

    /// Sets the end, in seconds from now.
    pub fn ends(mut self, seconds: f64) -> Self {
        self.ends = seconds;
        self
    }

    /// Returns the POST body, for a wall clock of `now`; with `id`, an update.
    pub fn json(&self, now: Timestamp, id: Option<&str>) -> Value {
        let matchers: Vec<Value> = self.matchers.iter().map(Matcher::json).collect();
        let mut silence = json!({
            "matchers": matchers,
            "startsAt": rfc3339_text(shifted(now, self.starts)),
            "endsAt": rfc3339_text(shifted(now, self.ends)),
            "createdBy": "scenario",
            "comment": self.name,
        });
        if let Some(id) = id {
            silence["id"] = id.into();
        }
        silence
    }
}
