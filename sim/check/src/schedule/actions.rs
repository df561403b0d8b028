//! The alerts of a schedule, and the requests of senders and users.

use campana_sim_world::script::HEARTBEAT_GROUP;
use serde::{Deserialize, Serialize};

use super::Span;

/// An alert with the labels `alertname=Group<group>` and `instance=i<instance>`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Alert {
    /// The alert's group.
    pub group: usize,
    /// The alert's number within its group.
    pub instance: usize,
    /// Further labels.
    #[serde(skip)]
    pub labels: Vec<(&'static str, &'static str)>,
    /// The periods in which the alert's condition holds, in order.
    pub episodes: Vec<Span>,
}

/// One `POST /api/v2/alerts`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Post {
    /// When the request arrives.
    pub at: f64,
    /// The member that gets the request.
    pub member: usize,
    /// Each alert with its `startsAt` and `endsAt`, or the server's defaults for them.
    pub alerts: Vec<(usize, Span)>,
    /// The timestamps that the request contains.
    pub timestamps: Timestamps,
}

/// The timestamps that a sender sets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Timestamps {
    /// `startsAt` and `endsAt`.
    #[default]
    Both,
    /// Only `endsAt`, which is then also the start.
    End,
    /// None: the alert starts now and ends after `resolve_timeout`.
    None,
}

/// The matchers of a silence, an acknowledgement or a maintenance window.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Selector {
    /// The alerts of a group.
    Group(usize),
    /// The alerts with an instance number.
    Instance(usize),
}

/// A silence, which is created when it starts.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Silence {
    /// The member that gets all requests for the silence.
    pub member: usize,
    /// The alerts that it mutes, before and after each edit.
    pub selector: Selector,
    /// `startsAt` and `endsAt`.
    pub span: Span,
    /// Edits of the matchers: the time, and how many values they list that match no alert.
    pub edits: Vec<(f64, usize)>,
    /// When it is expired early.
    pub expired_at: Option<f64>,
}

/// An acknowledgement.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Acknowledgement {
    /// The member that gets the request.
    pub member: usize,
    /// The alerts that it covers if they fire.
    pub selector: Selector,
    /// From the request until the expiry, in whole seconds.
    pub span: Span,
}

/// A manual escalation.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Escalation {
    /// When the request arrives.
    pub at: f64,
    /// The member that gets the request.
    pub member: usize,
    /// The alerts that it escalates if it can.
    pub selector: Selector,
}

/// A beat of the heartbeat `job`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Beat {
    /// When the request arrives.
    pub at: f64,
    /// The member that gets the request.
    pub member: usize,
    /// Whether it is a post of the alert `Watchdog` instead of a request of its own.
    pub is_alert: bool,
    /// Whether it reports a failure.
    #[serde(default)]
    pub fails: bool,
}

impl Alert {
    /// The group of `HeartbeatMissing`, which the members raise themselves.
    pub const HEARTBEAT: usize = HEARTBEAT_GROUP;

    /// Returns all of its labels.
    pub fn all_labels(&self) -> impl Iterator<Item = (&'static str, String)> {
        let own = [Selector::Group(self.group), Selector::Instance(self.instance)];
        let more = self.labels.iter().map(|(name, value)| (*name, (*value).to_owned()));
        own.into_iter().map(Selector::label).chain(more)
    }

    /// Creates an alert without further labels.
    pub const fn new(group: usize, instance: usize, episodes: Vec<Span>) -> Self {
        Self { group, instance, labels: Vec::new(), episodes }
    }

    /// Returns `<alertname>/<instance>`.
    pub fn label(&self) -> String {
        match self.group {
            Self::HEARTBEAT => "HeartbeatMissing/job".to_owned(),
            group => format!("Group{group}/i{}", self.instance),
        }
    }

    /// Returns whether the alert matches the target of the inhibit rule.
    pub const fn is_target(&self) -> bool {
        self.group == 1
    }
}

impl Selector {
    /// Returns whether an alert matches.
    pub const fn matches(self, alert: &Alert) -> bool {
        match self {
            Self::Group(group) => alert.group == group,
            Self::Instance(it) => alert.instance == it && alert.group != Alert::HEARTBEAT,
        }
    }

    /// Returns the name and the value of the label that must match.
    pub fn label(self) -> (&'static str, String) {
        match self {
            Self::Group(Alert::HEARTBEAT) => ("alertname", "HeartbeatMissing".to_owned()),
            Self::Group(group) => ("alertname", format!("Group{group}")),
            Self::Instance(instance) => ("instance", format!("i{instance}")),
        }
    }
}

impl Silence {
    /// Creates a silence that is never changed.
    pub const fn new(member: usize, selector: Selector, span: Span) -> Self {
        Self { member, selector, span, edits: Vec::new(), expired_at: None }
    }
}
