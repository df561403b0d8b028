//! `handoff_via`: a notice with the open alerts to a person whose shift begins. The members take
//! turns by their positions, and a shared record stops the later ones.
//!
//! A schedule cannot say who was on call under an earlier configuration, so each has a record of
//! its last handoff. A member writes it only when its own person changes. Members with different
//! files would otherwise hand over back and forth.

use alloc::{collections::BTreeMap, format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use super::{
    hash_of, is_acknowledged,
    notices::{NOTICE_TIMEOUT, Subject, printable},
};
use crate::{
    alert::{Alert, Mark, firing::POST_SPREAD},
    config::Config,
    engine::{context::Context, notifier::Notifier, submission::side_plan},
    label::{Labels, Severity},
    notify::{Integration, Notification, NotificationAlert, notice},
    on_call::{
        OnCallSchedule,
        record::{Content, Id, ON_CALL_RETENTION},
    },
    route::Route,
    template::subject_of,
    time::{Instant, Stamp, Timestamp, earliest_of},
};

/// The longest time between two checks, which limits the delay after a jump of the wall clock.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// Maximum alerts that a message names. The others are counted.
const LISTED_MAX: usize = 10;

/// The timer of handoff messages.
#[derive(Debug, Default)]
pub(super) struct Handoffs {
    next_at: Option<Instant>,
    /// Who was on call in each schedule at the last check; an empty name in a gap.
    people: BTreeMap<Arc<str>, Arc<str>>,
    /// The last handoff of each schedule that this process has handled.
    handled: BTreeMap<Arc<str>, Timestamp>,
}

impl Notifier {
    /// Looks for handoffs at the next timeout, since the configuration or an override has changed.
    pub(super) fn check_handoffs(&mut self, now: Instant, config: &Config) {
        let schedules = &config.extensions().schedules;
        let Handoffs { people, handled, .. } = &mut self.following.handoffs;
        people.retain(|name, _| schedules.get(name).is_some_and(|it| it.handoff_via.is_some()));
        handled.retain(|name, _| people.contains_key(name));
        if schedules.iter().any(|it| it.handoff_via.is_some()) {
            self.following.handoffs.next_at = Some(now);
            self.following.wake_at(now);
        }
    }

    /// Opens the messages that are due, and sets the timer.
    pub(super) fn send_handoffs(&mut self, cx: &mut Context<'_>) {
        let (now, config) = (cx.state.now, cx.state.config);
        if self.following.handoffs.next_at.is_some_and(|at| at <= now.instant) {
            let all = config.extensions().schedules.iter().filter(|it| it.handoff_via.is_some());
            self.following.handoffs.next_at = earliest_of(all.flat_map(|it| {
                let next = cx.schedule().roster().next_boundary(it, now.wall);
                let wait = next.map_or(CHECK_INTERVAL, |at| at.since(now.wall).min(CHECK_INTERVAL));
                [self.send_handoff(cx, it), Some(now.instant + wait)]
            }));
        }
        if let Some(at) = self.following.handoffs.next_at {
            self.following.wake_at(at);
        }
    }

    /// Brings the record of a schedule up to date, and returns when its person went on call.
    fn record_handoff(
        &mut self,
        cx: &mut Context<'_>,
        schedule: &OnCallSchedule,
        scheduled: Option<Timestamp>,
    ) -> Option<Timestamp> {
        let (now, id) = (cx.state.now.wall, Id::Handoff(schedule.name.clone()));
        let person = cx.schedule().roster().on_call(schedule, now).cloned().unwrap_or_default();
        let before = self.following.handoffs.people.insert(schedule.name.clone(), person.clone());
        let since = match cx.records.get(&id).map(|it| (&it.content, it.expires_at)) {
            Some((Content::Handoff(recorded, since), expires_at)) if *recorded == person => {
                if expires_at > now + ON_CALL_RETENTION / 2 {
                    return Some(*since);
                }
                *since
            }
            Some(_) if before.as_ref() == Some(&person) => return None,
            Some((Content::Handoff(_, since), _)) => {
                scheduled.filter(|it| it > since).unwrap_or(now)
            }
            _ => scheduled.unwrap_or(Timestamp::EPOCH),
        };
        cx.records.write(now, id, now + ON_CALL_RETENTION, Content::Handoff(person, since));
        Some(since)
    }

    /// Opens the message of a schedule's recent handoff, or returns until when that has to wait.
    fn send_handoff(&mut self, cx: &mut Context<'_>, schedule: &OnCallSchedule) -> Option<Instant> {
        let (now, name) = (cx.state.now, &schedule.name);
        let soon = now.instant + Duration::from_secs(1);
        if !cx.is_synced {
            return Some(soon);
        }
        let recent = now.wall - NOTICE_TIMEOUT..now.wall;
        let scheduled = cx.schedule().roster().last_handoff(schedule, recent.clone());
        let at = self.record_handoff(cx, schedule, scheduled).filter(|it| *it > recent.start)?;
        let (cx, since) = (&*cx, now.instant.before(now.wall.since(at)));
        let (roster, turn) =
            (cx.schedule().roster(), self.position_due_at(cx, since).unwrap_or(soon));
        if turn > now.instant {
            return Some(turn);
        }
        if self.following.handoffs.handled.insert(name.clone(), at) == Some(at) {
            return None;
        }
        let person = roster.schedules.person(roster.on_call(schedule, now.wall)?)?;
        let receiver = cx.state.config.receiver(person.via.get(schedule.handoff_via.as_ref()?)?)?;
        let alert = alert(cx, name, &person.name, at);
        let notification = Notification {
            receiver: receiver.name.clone(),
            group_key: format!("{{}}/handoff:{}", alert.alert.labels).into(),
            group_labels: alert.alert.labels.clone(),
            route_labels: Labels::empty(),
            alerts: [alert].into(),
            external_url: self.external_url.clone(),
            tick: at,
            flush: 0,
        };
        for own in &receiver.integrations {
            // Members reload at different moments, so only a scheduled time is the same on all.
            let time = scheduled.filter(|it| *it == at).map_or(0, Timestamp::as_nanos);
            let hash = hash_of(&[&person.name, own.name, &format!("{} {time}", own.index)]);
            let record = Id::Notice(hash, name.clone());
            if let Some(it) =
                notice::handoff_settings(&own.kind).filter(|_| !is_sent(cx, &record, at))
            {
                let integration =
                    Arc::new(Integration { kind: it.kind, ..Integration::clone(own) });
                let plan = side_plan(now, notification.clone(), integration, NOTICE_TIMEOUT);
                let subject =
                    Subject::Handoff { schedule: name.clone(), person: person.name.clone() };
                self.open_notice(plan, subject, record);
            }
        }
        None
    }
}

/// Returns whether a member has sent the message of a handoff `at` a time.
pub(super) fn is_sent(cx: &Context<'_>, record: &Id, at: Timestamp) -> bool {
    cx.records.get(record).is_some_and(|it| it.timestamp + POST_SPREAD >= at)
}

/// Returns the alert that carries the message.
fn alert(cx: &Context<'_>, schedule: &str, person: &str, at: Timestamp) -> NotificationAlert {
    let labels = Labels::from_pairs([
        ("alertname", "OnCallHandoff"),
        ("person", person),
        ("schedule", schedule),
    ]);
    let text = format!("{person} is now on call for {schedule}. {}.", open_alerts(cx, schedule));
    let (fingerprint, hash) = (labels.fingerprint(), labels.nflog_hash());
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

/// Lists the firing, unsuppressed alerts that their routes or escalations send to a schedule.
fn open_alerts(cx: &Context<'_>, schedule: &str) -> String {
    let (steps, tree) = (cx.schedule(), &cx.state.config.tree);
    let is_own = |receiver: &str| {
        steps.schedules.target(receiver).is_some_and(|it| *it.schedule == *schedule)
    };
    let may_reach = |it: &Route| steps.on_call_receivers(&it.receiver).iter().any(|it| is_own(it));
    let routes: Vec<bool> = tree.iter().map(may_reach).collect();
    let open = cx.state.alerts.iter().map(|it| it.1).filter(|entry| {
        let own = entry.routes.iter().filter(|it| routes[it.0 as usize]);
        let mut sources = own.map(|it| &tree.route(*it).receiver);
        !entry.alert.is_resolved(steps.now)
            && entry.mark != Mark::Suppressed
            && sources.any(|it| {
                is_own(it) || steps.configured(it, &entry.alert).any(|it| is_own(&it.receiver))
            })
    });
    let mut open: Vec<_> = open.collect();
    open.sort_by_cached_key(|it| {
        (is_acknowledged(cx, it.nflog_hash), Severity::of(&it.alert.labels), it.alert.starts_at.at)
    });
    let names = open.iter().take(LISTED_MAX).map(|it| {
        let name = subject_of(&it.alert.labels);
        match cx.records.acknowledgements().active(it.nflog_hash, &it.alert, steps.now) {
            Some(it) => format!("{name} (acknowledged by {})", printable(&it.created_by)),
            None => name,
        }
    });
    let names = names.collect::<Vec<_>>().join(", ");
    match open.len() {
        0 if cx.state.now.instant < cx.state.downtime.awaits_posts_until() => {
            "The server has just started, and does not know the open alerts yet".into()
        }
        0 => "No open alerts".into(),
        1..=LISTED_MAX => format!("Open alerts: {names}"),
        count => format!("Open alerts: {names} and {} more", count - LISTED_MAX),
    }
}
