//! From what was written to what can be played again: see [`foresee`](crate::foresee).

use alloc::{collections::BTreeMap, string::String, vec::Vec};
use core::time::Duration;

use super::{
    format::{End, Life},
    read::{Past, Text, What},
};
use crate::{
    alert::Alert,
    persist::Saved,
    silence::Silence,
    time::{Stamp, Timestamp, zone::LocalZone},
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
        let text = self.flags.split_whitespace().find_map(|word| word.strip_prefix("TZ="));
        text.and_then(LocalZone::parse).unwrap_or_default()
    }
}

/// More than passes between the beginning of a delivery and its first attempt.
const MOMENT: Duration = Duration::from_millis(20);

/// How long an alert goes on that nobody ends: its real end is a step of its own.
const LONG: Duration = Duration::from_secs(10 * 366 * 86_400);

fn at(us: i64) -> Timestamp {
    Timestamp::from_nanos(us.saturating_mul(1000))
}

/// Makes a course of a past. It begins at the last moment before `since` of which everything is
/// known, or the first one after it, and ends with `until`. `None` if there is no such moment.
pub fn course(past: &Past, since: Timestamp, until: Timestamp) -> Option<Course> {
    let whole = |event: &&super::Event| matches!(event.what, What::Whole(_));
    let before = past.events.iter().rposition(|it| whole(&it) && it.at <= since.as_micros());
    let first = before.or_else(|| past.events.iter().position(|it| whole(&it)))?;
    let mut firing: BTreeMap<u32, Alert> = BTreeMap::new();
    let mut silences: BTreeMap<&str, &Silence> = BTreeMap::new();
    let mut config = Text::default();
    let alert = |alert: u32, words: Text, starts_at: i64| {
        let (labels, generator) = &past.alerts[alert as usize];
        Alert {
            labels: labels.clone(),
            annotations: past.words(words),
            generator_url: past.text(*generator).into(),
            starts_at: Stamp::utc(at(starts_at)),
            ends_at: Stamp::utc(at(starts_at) + LONG),
            updated_at: at(starts_at),
            timeout: false,
        }
    };
    let What::Whole(file) = past.events[first].what else { return None };
    let begun = past.begun[file as usize].clone();
    let (mut warms_up, mut flags) = (false, Text::default());
    for event in &past.events[begun.first..first] {
        match event.what {
            What::Fires { alert: id, words, starts_at, .. } => {
                firing.insert(id, alert(id, words, starts_at));
            }
            What::Ends { alert, .. } => {
                firing.remove(&alert);
            }
            What::Silence(place, _) => {
                let silence = &past.silences[place as usize];
                silences.insert(&silence.id.0, silence);
            }
            What::Config(_, text) => config = text,
            What::Run(_, text, life) => {
                (warms_up, flags) = (life == Life::Starts, text);
            }
            What::Told(_) | What::Member(..) | What::Clock(_) | What::Whole(_) => {}
        }
    }
    let start = at(past.events[first].at);
    let mut course = Course {
        begins: start,
        ends: until.min(past.events.last().map_or(until, |last| at(last.at))),
        saved: Saved {
            alerts: firing.values().cloned().collect(),
            silences: silences.into_values().cloned().collect(),
            nflog: begun.nflog,
            groups: begun.groups,
            ..Saved::default()
        },
        config: past.text(config).into_owned(),
        flags: past.text(flags).into_owned(),
        warms_up,
        ..Course::default()
    };
    // When alerts came and went.
    let is_change = |event: &&super::Event| {
        matches!(event.what, What::Fires { is_known: false, .. } | What::Ends { .. })
    };
    let mut changes: Vec<i64> = past.events.iter().filter(is_change).map(|it| it.at).collect();
    changes.sort_unstable();
    let mut failing: BTreeMap<(String, String), Timestamp> = BTreeMap::new();
    // How far the clock was set so far, and when last, as if nobody had.
    let (mut set, mut set_at) = (0, start);
    for event in &past.events[first + 1..] {
        let now = at(event.at);
        if now > until {
            continue;
        }
        let (when, step) = match event.what {
            What::Fires { is_known: true, .. } | What::Silence(_, true) | What::Whole(_) => {
                continue;
            }
            What::Fires { alert: id, words, starts_at, .. } => {
                let alert = alert(id, words, starts_at);
                firing.insert(id, alert.clone());
                (now, Step::Alert(alert))
            }
            What::Ends { alert: id, ended_at, how } => {
                let alert = match firing.remove(&id) {
                    Some(alert) => alert,
                    None if how == End::Again => alert(id, Text::default(), ended_at),
                    None => continue,
                };
                // Who falls silent has ended before anybody notices.
                let when = if how == End::Silent { at(ended_at).max(start) } else { now };
                let ends_at = Stamp::utc(at(ended_at));
                // Who only says when it ends begins then, and may still end it earlier.
                let starts_at = Stamp::utc(alert.starts_at.at.min(ends_at.at));
                (when, Step::Alert(Alert { starts_at, ends_at, ..alert }))
            }
            What::Silence(place, false) => {
                (now, Step::Silence(past.silences[place as usize].clone()))
            }
            What::Config(_, text) => {
                // Each file says it once more.
                let is_same = past.text(text) == past.text(config);
                config = text;
                if is_same {
                    continue;
                }
                (now, Step::Config(past.text(text).into_owned()))
            }
            What::Run(_, _, Life::Starts) => (now, Step::Start),
            What::Run(_, _, Life::Stops) => (now, Step::Stop),
            What::Run(_, _, Life::GoesOn) => continue,
            What::Clock(by) => {
                set += by;
                set_at = at(now.as_micros() - set);
                (now, Step::Clock(by))
            }
            What::Member(_, is_there) => {
                course.had_peers |= is_there;
                continue;
            }
            What::Told(place) => {
                let told = &past.told[place as usize];
                let slot = (
                    past.text(told.receiver).into_owned(),
                    past.text(told.integration).into_owned(),
                );
                // The first attempt was made a moment after its delivery began.
                let took = Duration::from_micros(told.took_us) + MOMENT;
                let is_plain = told.error.is_empty() && told.attempts == 1;
                let from = now - Duration::from_micros(told.took_us);
                let next = changes.partition_point(|at| *at < from.as_micros());
                if is_plain && changes.get(next).is_some_and(|at| *at < event.at) {
                    let (receiver, integration) = slot.clone();
                    let group_key = past.text(told.group_key).into_owned();
                    let until = now;
                    course.deliveries.push(Delivery {
                        receiver,
                        integration,
                        group_key,
                        from,
                        until,
                    });
                }
                if !told.error.is_empty() {
                    failing.entry(slot).or_insert(now - took);
                } else if let Some(from) =
                    failing.remove(&slot).or_else(|| (told.attempts > 1).then(|| now - took))
                {
                    let (receiver, integration) = slot;
                    course.outages.push(Outage { receiver, integration, from, until: now });
                }
                continue;
            }
        };
        let late = if when == now { Duration::from_micros(event.late) } else { Duration::ZERO };
        // What ended in the time that a clock passed over ended when it was set.
        let when = at(when.as_micros() - set).max(set_at);
        course.steps.push(Timed { at: when, late, step });
    }
    for ((receiver, integration), from) in failing {
        course.outages.push(Outage { receiver, integration, from, until });
    }
    course.lasts = at(course.ends.as_micros() - set).since(start);
    course.steps.sort_by_key(|timed| timed.at);
    Some(course)
}
