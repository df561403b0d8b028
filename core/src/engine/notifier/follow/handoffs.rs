//! `handoff_via`: a notice with the open alerts to a person whose shift begins. The members take
//! turns by their positions, and a shared record stops the later ones.

use alloc::{collections::BTreeMap, format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use super::{
    hash_of, is_acknowledged,
    notices::{NOTICE_TIMEOUT, Subject, printable},
};
use crate::{
    alert::{Alert, Mark},
    config::Config,
    engine::{context::Context, notifier::Notifier, submission::side_plan},
    label::{Labels, Severity},
    notify::{Integration, Notification, NotificationAlert, notice},
    on_call::{OnCallSchedule, record::Id},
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
    /// The last handoff of each schedule that this process has handled.
    handled: BTreeMap<Arc<str>, Timestamp>,
}

impl Notifier {
    /// Looks for handoffs at the next timeout, since the configuration or an override has changed.
    pub(in crate::engine) fn check_handoffs(&mut self, now: Instant, config: &Config) {
        let schedules = &config.extensions().schedules;
        self.following.handoffs.handled.retain(|name, _| schedules.get(name).is_some());
        if schedules.iter().any(|it| it.handoff_via.is_some()) {
            self.following.handoffs.next_at = Some(now);
            self.following.wake_at(now);
        }
    }

    /// Opens the messages that are due, and sets the timer.
    pub(super) fn send_handoffs(&mut self, cx: &Context<'_>) {
        let now = cx.state.now;
        if self.following.handoffs.next_at.is_some_and(|at| at <= now.instant) {
            let all =
                cx.state.config.extensions().schedules.iter().filter(|it| it.handoff_via.is_some());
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

    /// Opens the message of a schedule's recent handoff, or returns until when that has to wait.
    fn send_handoff(&mut self, cx: &Context<'_>, schedule: &OnCallSchedule) -> Option<Instant> {
        let (now, roster, name) = (cx.state.now, cx.schedule().roster(), &schedule.name);
        let at = roster.last_handoff(schedule, now.wall - NOTICE_TIMEOUT..now.wall)?;
        let turn = self.position_due_at(cx, now.instant.before(now.wall.since(at)));
        let turn = turn.filter(|_| cx.is_synced).unwrap_or(now.instant + Duration::from_secs(1));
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
            let hash =
                hash_of(&[&person.name, own.name, &format!("{} {}", own.index, at.as_nanos())]);
            let record = Id::Notice(hash, name.clone());
            if let (Some(it), None) = (notice::handoff_settings(&own.kind), cx.records.get(&record))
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
        0 => "No open alerts".into(),
        1..=LISTED_MAX => format!("Open alerts: {names}"),
        count => format!("Open alerts: {names} and {} more", count - LISTED_MAX),
    }
}
