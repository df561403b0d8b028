//! From what was written to what can be played again: see [`foresee`](crate::foresee).

use alloc::{string::String, vec::Vec};
use core::time::Duration;

use super::{
    read::Past,
    script::{Purpose, Script},
};
use crate::{
    alert::Alert,
    persist::Saved,
    silence::Silence,
    time::{Timestamp, zone::LocalZone},
};

/// Something that happened to a server, as it is played again.
#[derive(Clone, Debug)]
pub enum Step {
    /// An alert was posted: it fires, or has ended.
    Alert(Alert),
    /// A silence is as it is here.
    Silence(Silence),
    /// A configuration came into force.
    Config(String),
    /// The wall clock was set by so many microseconds.
    Clock(i64),
    /// The program ended.
    Stop,
    /// It began again.
    Start,
}

/// A step with its time.
#[derive(Clone, Debug)]
pub struct Timed {
    /// When, as if nobody had set the clock.
    pub at: Timestamp,
    /// How long before that a group's turn had come which was taken afterwards.
    pub late: Duration,
    /// What.
    pub step: Step,
}

/// A span in which an integration could not be told.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outage {
    /// The receiver.
    pub receiver: String,
    /// The integration, such as `webhook[0]`.
    pub integration: String,
    /// When it began.
    pub from: Timestamp,
    /// When it was over.
    pub until: Timestamp,
}

/// A delivery while which something happened, so that it matters how long it took: a group that has
/// nothing left to tell goes when the answer comes, and not before.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delivery {
    /// The receiver.
    pub receiver: String,
    /// The integration, such as `webhook[0]`.
    pub integration: String,
    /// The group's key.
    pub group_key: String,
    /// When it began.
    pub from: Timestamp,
    /// When the answer came.
    pub until: Timestamp,
}

/// What happened to a server, from a moment at which everything is known that it knew.
#[derive(Clone, Debug, Default)]
pub struct Course {
    /// When it begins.
    pub begins: Timestamp,
    /// When it ends.
    pub ends: Timestamp,
    /// How long it lasts.
    pub lasts: Duration,
    /// What the server knew then.
    pub saved: Saved,
    /// The configuration in force then, its secrets masked.
    pub config: String,
    /// What happened, in the order of time.
    pub steps: Vec<Timed>,
    /// Who could not be told, and when.
    pub outages: Vec<Outage>,
    /// The deliveries whose length matters.
    pub deliveries: Vec<Delivery>,
    /// The flags that affect notifications, if they differ from the defaults. A local time zone
    /// other than UTC comes first, as `TZ=Asia/Tokyo`.
    pub flags: String,
    /// Whether the program had just begun, and so held back what it was to tell.
    pub warms_up: bool,
    /// Whether other members told some of it.
    pub had_peers: bool,
}

impl Course {
    /// Returns the local time zone of the server when the course begins.
    pub fn local_zone(&self) -> LocalZone {
        local_zone(&self.flags)
    }
}

/// Returns the recorded time zone of a server, given its [flags](Course::flags).
pub(crate) fn local_zone(flags: &str) -> LocalZone {
    let text = flags.split_whitespace().find_map(|word| word.strip_prefix("TZ="));
    text.and_then(LocalZone::parse).unwrap_or_default()
}

/// Makes a course of a past. It begins at the last moment before `since` of which everything is
/// known, or the first one after it, and ends with `until`. `None` if there is no such moment.
pub fn course(past: &Past, since: Timestamp, until: Timestamp) -> Option<Course> {
    Script::new(past, (since, until), Purpose::Compare).map(Script::into_course)
}
