//! The input of a replay, derived from recorded history.

use alloc::{string::String, vec::Vec};
use core::time::Duration;

use campana_base::time::{Timestamp, zone::LocalZone};
use campana_model::{alert::Alert, silence::Silence};

use crate::persist::Saved;

/// A recorded event, as it is replayed.
#[derive(Clone, Debug)]
pub enum Step {
    /// An alert was posted, firing or resolved.
    Alert(Alert),
    /// A silence was created or changed; this is its new version.
    Silence(Silence),
    /// A configuration was applied.
    Config(String),
    /// The wall clock jumped by this many microseconds.
    Clock(i64),
    /// The process stopped.
    Stop,
    /// The process started again.
    Start,
}

/// A step with its time.
#[derive(Clone, Debug)]
pub struct TimedStep {
    /// The time of the step, as if the wall clock had never jumped.
    pub at: Timestamp,
    /// How long a flush that ran after this step had already been due at that time.
    pub late: Duration,
    /// The step.
    pub step: Step,
}

/// A period in which deliveries to an integration failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outage {
    /// The receiver.
    pub receiver: String,
    /// The integration, such as `webhook[0]`.
    pub integration: String,
    /// When the outage began.
    pub from: Timestamp,
    /// When the outage ended.
    pub until: Timestamp,
}

/// A delivery whose duration matters because something happened meanwhile: a group with nothing
/// left to send is removed when the response arrives, and not before.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delivery {
    /// The receiver.
    pub receiver: String,
    /// The integration, such as `webhook[0]`.
    pub integration: String,
    /// The group's key.
    pub group_key: String,
    /// When the request was sent.
    pub from: Timestamp,
    /// When the response arrived.
    pub until: Timestamp,
}

/// The input of a replay: a complete recorded state of a server, and the events that followed.
#[derive(Clone, Debug, Default)]
pub struct ReplayInput {
    /// The start of the period.
    pub begins: Timestamp,
    /// The end of the period.
    pub ends: Timestamp,
    /// The length of the period.
    pub lasts: Duration,
    /// The server's state at the start.
    pub saved: Saved,
    /// The configuration that was active at the start, with secrets masked.
    pub config: String,
    /// The events, in chronological order.
    pub steps: Vec<TimedStep>,
    /// The periods in which integrations were failing.
    pub outages: Vec<Outage>,
    /// The deliveries whose duration matters.
    pub deliveries: Vec<Delivery>,
    /// The flags that affect notifications, if they differ from the defaults. A local time zone
    /// other than UTC comes first, as `TZ=Asia/Tokyo`.
    pub flags: String,
    /// Whether the process had just started, and so held back notifications during its warm-up.
    pub warms_up: bool,
    /// Whether other cluster members sent some of the notifications.
    pub had_peers: bool,
}

impl ReplayInput {
    /// Returns the server's local time zone at the start of the period.
    pub fn local_zone(&self) -> LocalZone {
        local_zone(&self.flags)
    }
}

/// In the [flags](ReplayInput::flags) of a version in which `resolve_muted` was off unless set.
pub const KEEPS_MUTED_RESOLUTIONS: &str = "resolve_muted=false";

/// Adds to the recorded flags the defaults of their `version` that differ from today's.
pub(super) fn with_defaults_of(version: &str, flags: &str) -> String {
    let minor = version.strip_prefix("0.").and_then(|rest| rest.split('.').next()?.parse().ok());
    if minor.is_some_and(|minor: u32| minor < 7) {
        [flags, KEEPS_MUTED_RESOLUTIONS].join(" ").trim_start().into()
    } else {
        flags.into()
    }
}

/// Returns the recorded time zone of a server, given its [flags](ReplayInput::flags).
pub fn local_zone(flags: &str) -> LocalZone {
    let text = flags.split_whitespace().find_map(|word| word.strip_prefix("TZ="));
    text.and_then(LocalZone::parse).unwrap_or_default()
}
