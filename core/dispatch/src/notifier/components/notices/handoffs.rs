//! `handoff_via`: a notice with the open alerts to a person whose shift begins. The members take
//! turns by their positions.
//!
//! A schedule cannot say who was on call under an earlier configuration, so each has a record of
//! its last handoff. A member writes it only when its own person changes. Members with different
//! files would otherwise hand over back and forth.

use alloc::{collections::BTreeMap, format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::time::{Instant, Stamp, Timestamp, earliest_of};
use campana_config::Config;
use campana_integrations::{Integration, Notification, NotificationAlert, notice};
use campana_labels::{Labels, Severity};
use campana_model::{
    alert::{self, Alert, Mark},
    on_call::{
        OnCallSchedule,
        record::{Content, Id, ON_CALL_RETENTION},
    },
    route::Route,
};
use campana_template::subject_of;

use super::running::{NOTICE_TIMEOUT, Notice, Subject, is_handoff_sent};
use crate::{
    context::Context,
    delivery::Role,
    notifier::facts::{
        messages::{is_acknowledged, printable},
        position::Position,
    },
    sender::hash_of,
    submission::side_plan,
};

/// The longest time between two checks, which limits the delay after a jump of the wall clock.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// How often a handoff checks whether the state of the peers has arrived.
const SYNC_RECHECK: Duration = Duration::from_secs(1);

/// Maximum alerts that a message names. The others are counted.
const LISTED_MAX: usize = 10;

/// The timer of handoff messages.
#[derive(Debug, Default)]
pub(crate) struct Handoffs {
    next_at: Option<Instant>,
    /// Who was on call in each schedule at the last check; an empty name in a gap.
    people: BTreeMap<Arc<str>, Arc<str>>,
    /// The last handoff of each schedule that this process has handled.
    handled: BTreeMap<Arc<str>, Timestamp>,
}

/// The result of checking one schedule.
enum Check {
    Nothing,
    /// The message of a recent handoff has to wait until then.
    Wait(Instant),
    Due(Handoff),
}

#[derive(Clone, Copy)]
struct Handoff {
    at: Timestamp,
    /// Whether the schedule gives that time, and not a reload or an override.
    is_scheduled: bool,
}

impl Handoffs {
    pub(crate) const fn next_at(&self) -> Option<Instant> {
        self.next_at
    }

    /// Notes that the configuration or an override has changed. Returns when to look for handoffs:
    /// now, if any schedule announces them.
    pub(crate) fn on_change(&mut self, now: Instant, config: &Config) -> Option<Instant> {
        let schedules = &config.extensions().schedules;
        let is_announced = |schedule: &OnCallSchedule| schedule.handoff_via.is_some();
        self.people.retain(|name, _| schedules.get(name).is_some_and(is_announced));
        self.handled.retain(|name, _| self.people.contains_key(name));
        if !schedules.iter().any(is_announced) {
            return None;
        }
        self.next_at = Some(now);
        self.next_at
    }

    /// Returns the messages that are due, and sets the timer.
    pub(crate) fn take_due(
        &mut self,
        cx: &mut Context<'_>,
        position: Position,
        external_url: &Arc<str>,
    ) -> Vec<Notice> {
        let now = cx.state.now;
        let mut due = Vec::new();
        if self.next_at.take_if(|at| *at <= now.instant).is_none() {
            return due;
        }
        let schedules = cx.state.config.extensions().schedules.iter();
        for schedule in schedules.filter(|schedule| schedule.handoff_via.is_some()) {
            let boundary = cx.schedule().roster().next_boundary(schedule, now.wall);
            let pause =
                boundary.map_or(CHECK_INTERVAL, |at| at.since(now.wall).min(CHECK_INTERVAL));
            let mut waits_until = None;
            match self.check(cx, schedule, position) {
                Check::Nothing => {}
                Check::Wait(until) => waits_until = Some(until),
                Check::Due(handoff) => {
                    due.extend(notices(cx, schedule, handoff, external_url).unwrap_or_default());
                }
            }
            self.next_at = earliest_of([self.next_at, waits_until, Some(now.instant + pause)]);
        }
        due
    }

    /// Finds a recent handoff of a schedule that this process has not handled.
    fn check(
        &mut self,
        cx: &mut Context<'_>,
        schedule: &OnCallSchedule,
        position: Position,
    ) -> Check {
        let now = cx.state.now;
        if !cx.is_synced {
            return Check::Wait(now.instant + SYNC_RECHECK);
        }
        let recent = now.wall - NOTICE_TIMEOUT..now.wall;
        let scheduled = cx.schedule().roster().last_handoff(schedule, recent.clone());
        let Some(at) = self.record(cx, schedule, scheduled).filter(|at| *at > recent.start) else {
            return Check::Nothing;
        };
        let since = now.instant.before(now.wall.since(at));
        let turn = position.turn(since).unwrap_or(now.instant + SYNC_RECHECK);
        if turn > now.instant {
            return Check::Wait(turn);
        }
        if self.handled.insert(schedule.name.clone(), at) == Some(at) {
            return Check::Nothing;
        }
        Check::Due(Handoff { at, is_scheduled: scheduled == Some(at) })
    }

    /// Brings the record of a schedule up to date, and returns when its person went on call.
    fn record(
        &mut self,
        cx: &mut Context<'_>,
        schedule: &OnCallSchedule,
        scheduled: Option<Timestamp>,
    ) -> Option<Timestamp> {
        let now = cx.state.now.wall;
        let id = Id::Handoff(schedule.name.clone());
        let person = cx.schedule().roster().on_call(schedule, now).cloned().unwrap_or_default();
        let before = self.people.insert(schedule.name.clone(), person.clone());
        let since = match cx.records.get(&id).map(|record| (&record.content, record.expires_at)) {
            // The record is right, and is renewed after half of its life.
            Some((Content::Handoff(recorded, since), expires_at)) if *recorded == person => {
                if expires_at > now + ON_CALL_RETENTION / 2 {
                    return Some(*since);
                }
                *since
            }
            // A peer with another file has written the record, and nothing has changed here.
            Some(_) if before.as_ref() == Some(&person) => return None,
            Some((Content::Handoff(_, since), _)) => {
                scheduled.filter(|at| at > since).unwrap_or(now)
            }
            // Without a record, only the schedule can show that a shift has just begun.
            _ => scheduled.unwrap_or(Timestamp::EPOCH),
        };
        cx.records.write(now, id, now + ON_CALL_RETENTION, Content::Handoff(person, since));
        Some(since)
    }
}

/// Returns the messages of a handoff that no member has sent; `None` if nobody is on call, or the
/// person lacks the channel.
fn notices(
    cx: &Context<'_>,
    schedule: &OnCallSchedule,
    Handoff { at, is_scheduled }: Handoff,
    external_url: &Arc<str>,
) -> Option<Vec<Notice>> {
    let now = cx.state.now;
    let roster = cx.schedule().roster();
    let person = roster.schedules.person(roster.on_call(schedule, now.wall)?)?;
    // Of a list, the first entry that can carry a quiet message gets it.
    let list = person.via.get(schedule.handoff_via.as_ref()?)?;
    let mut receivers =
        list.iter().filter_map(|contact| cx.state.config.receiver(&contact.receiver));
    let receiver = receivers.find(|receiver| {
        receiver.integrations.iter().any(|own| notice::handoff_settings(&own.kind).is_some())
    })?;
    let alert = alert(cx, &schedule.name, &person.name, at);
    let notification = Notification {
        receiver: receiver.name.clone(),
        group_key: format!("{{}}/handoff:{}", alert.alert.labels).into(),
        aggregation: None,
        group_labels: alert.alert.labels.clone(),
        route_labels: Labels::empty(),
        alerts: [alert].into(),
        external_url: external_url.clone(),
        tick: at,
        flush: 0,
    };
    // Members reload at different moments, so only a scheduled time is the same on all.
    let time = if is_scheduled { at.as_nanos() } else { 0 };
    let mut notices = Vec::new();
    for own in &receiver.integrations {
        let Some(settings) = notice::handoff_settings(&own.kind) else { continue };
        let hash = hash_of(&[&person.name, own.name, &format!("{} {time}", own.index)]);
        let record = Id::Notice(hash, schedule.name.clone());
        if is_handoff_sent(cx, &record, at) {
            continue;
        }
        let integration = Arc::new(Integration { kind: settings.kind, ..Integration::clone(own) });
        let plan = side_plan(now, Role::Handoff, notification.clone(), integration, NOTICE_TIMEOUT);
        let subject =
            Subject::Handoff { schedule: schedule.name.clone(), person: person.name.clone() };
        notices.push(Notice { plan, subject, record });
    }
    Some(notices)
}

/// Returns the alert that carries the message.
fn alert(cx: &Context<'_>, schedule: &str, person: &str, at: Timestamp) -> NotificationAlert {
    let labels = Labels::from_pairs([
        ("alertname", "OnCallHandoff"),
        ("person", person),
        ("schedule", schedule),
    ]);
    let text = format!("{person} is now on call for {schedule}. {}.", describe_open(cx, schedule));
    let fingerprint = labels.fingerprint();
    let hash = labels.nflog_hash();
    let alert = Alert {
        labels,
        annotations: Labels::from_pairs([(notice::HANDOFF_ANNOTATION, text)]),
        generator_url: Arc::default(),
        starts_at: Stamp::utc(at),
        ends_at: Stamp::ZERO,
        updated_at: at,
        timeout: false,
    };
    NotificationAlert { alert, fingerprint, hash, resolved: false }
}

/// Returns the firing, unsuppressed alerts that a route or a step sends to a schedule.
fn open_alerts<'a>(cx: &'a Context<'_>, schedule: &str) -> Vec<&'a alert::Entry> {
    let steps = cx.schedule();
    let tree = &cx.state.config.tree;
    let is_own = |receiver: &str| {
        steps.schedules.target(receiver).is_some_and(|target| *target.schedule == *schedule)
    };
    let may_reach =
        |route: &Route| steps.on_call_receivers(&route.receiver).any(|name| is_own(name));
    // By route ID, so that the steps of most alerts need not be looked at.
    let candidates: Vec<bool> = tree.all().iter().map(may_reach).collect();
    let reaches = |entry: &alert::Entry| {
        let routes = entry.routes.iter().filter(|route| candidates[route.0 as usize]);
        routes.map(|route| &tree.route(*route).receiver).any(|source| {
            is_own(source)
                || steps.configured(source, &entry.alert).any(|step| is_own(&step.receiver))
        })
    };
    let all = cx.state.alerts.iter().map(|(_, entry)| entry);
    all.filter(|entry| !entry.alert.is_resolved(steps.now) && entry.mark != Mark::Suppressed)
        .filter(|entry| reaches(entry))
        .collect()
}

/// Lists the open alerts of a schedule, the unacknowledged and severe ones first.
fn describe_open(cx: &Context<'_>, schedule: &str) -> String {
    let now = cx.state.now;
    let mut open = open_alerts(cx, schedule);
    open.sort_by_cached_key(|entry| {
        let alert = &entry.alert;
        (is_acknowledged(cx, entry.nflog_hash), Severity::of(&alert.labels), alert.starts_at.at)
    });
    let names = open.iter().take(LISTED_MAX).map(|entry| {
        let name = subject_of(&entry.alert.labels);
        match cx.records.acknowledgements().active(entry.nflog_hash, now.wall) {
            Some(active) => format!("{name} (acknowledged by {})", printable(&active.created_by)),
            None => name,
        }
    });
    let names = names.collect::<Vec<_>>().join(", ");
    match open.len() {
        0 if now.instant < cx.state.downtime.awaits_posts_until() => {
            "The server has just started, and does not know the open alerts yet".into()
        }
        0 => "No open alerts".into(),
        1..=LISTED_MAX => format!("Open alerts: {names}"),
        count => format!("Open alerts: {names} and {} more", count - LISTED_MAX),
    }
}
