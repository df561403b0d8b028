//! The observations of a played schedule, as plain data, and their timeline.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use crate::schedule::{Attempt, Event, Response, Role, Schedule};

/// A schedule and everything that the webhooks, the clients and the logs saw of it.
#[derive(Clone, Debug)]
pub struct Run<'a> {
    /// The schedule.
    pub schedule: &'a Schedule,
    /// The requests to all webhooks, in order.
    pub attempts: Vec<Attempt>,
    /// The result of each silence of the schedule.
    pub silences: Vec<Receipt>,
    /// The result of each acknowledgement of the schedule.
    pub acknowledgements: Vec<Receipt>,
    /// The result of each manual escalation of the schedule.
    pub escalations: Vec<EscalationReceipt>,
    /// The replies that the members have logged.
    pub replies: Vec<Reply>,
    /// The time and the webhook of each SMS that is the notice of an acknowledgement.
    pub notices: Vec<(f64, usize)>,
    /// The result of the rota's override.
    pub substitute: Receipt,
    /// The log events of level error, each with its time by the member's clock, and the member.
    pub errors: Vec<(f64, usize, LoggedError)>,
    /// The flushes that the members have logged.
    pub flushes: Vec<Flush>,
    /// A difference between the members that remained after the run.
    pub disagreement: Option<String>,
    /// The digest of the trace, which is the same whenever the schedule is played.
    pub digest: u64,
}

/// The responses to the requests for a silence, an acknowledgement or an override.
#[derive(Clone, Copy, Debug, Default)]
pub struct Receipt {
    /// Whether its creation was requested and not refused.
    pub may_exist: bool,
    /// Whether its creation got status 200.
    pub is_confirmed: bool,
    /// When its expiry was requested.
    pub expired_at: Option<f64>,
    /// Whether its expiry got status 200.
    pub is_expiry_confirmed: bool,
}

/// The response to a manual escalation.
#[derive(Clone, Debug, Default)]
pub struct EscalationReceipt {
    /// Whether it was requested and not refused.
    pub may_exist: bool,
    /// The steps that a response with status 200 lists: the index of an alert, if the schedule has
    /// it, and a receiver.
    pub steps: Vec<(Option<usize>, String)>,
}

/// A flush of a group.
#[derive(Clone, Debug)]
pub struct Flush {
    /// Its time by the member's clock.
    pub at: f64,
    /// The member.
    pub member: usize,
    /// The group key.
    pub key: Arc<str>,
}

/// A reply that a member has read.
#[derive(Clone, Debug)]
pub struct Reply {
    /// Its time by the member's clock.
    pub at: f64,
    /// The member.
    pub member: usize,
    /// The receiver whose message it answers.
    pub role: Role,
    /// The ID of its acknowledgement; empty if it was ignored.
    pub id: Arc<str>,
    /// The alerts that it has acknowledged.
    pub alerts: Vec<usize>,
}

/// A log event of level error.
#[derive(Clone, Debug)]
pub enum LoggedError {
    /// A flush failed.
    Notification,
    /// A pending alert was abandoned.
    Abandoned,
    /// A write failed.
    Disk,
    /// Any other event.
    Other(String),
}

impl Run<'_> {
    /// Returns the events and the attempts with their times. It leaves out renewals of alerts and
    /// retries, and has one line for a post that goes to several members.
    pub fn timeline(&self) -> Vec<(f64, String)> {
        let schedule = self.schedule;
        let mut lines: Vec<(f64, String)> = Vec::new();
        // By member and alert: the status, the end of its validity, and the starts seen with it.
        let mut posted: BTreeMap<(usize, usize), (bool, f64, BTreeSet<u64>)> = BTreeMap::new();
        for (at, event) in schedule.events() {
            let text = match event {
                Event::Post(post) => {
                    let (alert, times) = post.alerts[0];
                    let (fires, last) =
                        (times.until > at, posted.entry((post.member, alert)).or_default());
                    if fires != last.0 || fires && last.1 < at {
                        last.2.clear();
                    }
                    (last.0, last.1) = (fires, times.until);
                    let has_start = post.timestamps == Default::default();
                    if !last.2.insert(if has_start { times.from.to_bits() } else { 0 }) {
                        continue;
                    }
                    let (sign, label) =
                        (if fires { '+' } else { '-' }, schedule.alerts[alert].label());
                    let text = format!("post {sign}{label} {times:?} ({:?}) to", post.timestamps);
                    match lines.last_mut().filter(|it| it.1.starts_with(&text) && at < it.0 + 0.5) {
                        Some((_, line)) => *line += &format!(" m{}", post.member),
                        None => lines.push((at, format!("{text} m{}", post.member))),
                    }
                    continue;
                }
                Event::Down(it) => format!("m{} down: {:?}", it.member, it.kind),
                Event::Up(it) => {
                    posted.retain(|(member, _), _| *member != it.member);
                    format!("m{} up", it.member)
                }
                Event::Network => {
                    let active = schedule.partitions.iter().filter(|it| it.span.contains(at));
                    format!("partitions: {:?}", Vec::from_iter(active))
                }
                Event::Beat(it) => format!("beat to m{}", it.member),
                other => format!("{other:?}"),
            };
            lines.push((at, text));
        }
        for Reply { at, member, role, alerts, .. } in &self.replies {
            let labels = Vec::from_iter(alerts.iter().map(|it| schedule.alerts[*it].label()));
            lines.push((*at, format!("m{member} reads a reply to {role:?} for {labels:?}")));
        }
        let mut last = BTreeMap::new();
        for it in &self.attempts {
            let text = self.describe(it);
            let before = last.insert((it.member, it.webhook, it.group), text.clone());
            if it.response.is_success() || before.as_ref() != Some(&text) {
                lines.push((it.at, format!("  {text}")));
            }
        }
        lines
    }

    /// Describes an attempt, with `+` for a firing alert and `-` for a resolved one.
    pub fn describe(&self, attempt: &Attempt) -> String {
        let Attempt { member, webhook, firing, resolved, reason, .. } = attempt;
        let role = self.schedule.webhooks[*webhook].role;
        let mut text = format!("m{member} to webhook {webhook} ({role:?}):");
        for (sign, alerts) in [('+', firing), ('-', resolved)] {
            text.extend(
                alerts.iter().map(|it| format!(" {sign}{}", self.schedule.alerts[*it].label())),
            );
        }
        text.extend(attempt.is_summary.then_some(" in a summary"));
        text.extend(attempt.rings_until.map(|at| format!(", rings until {at:.3}")));
        text.extend(attempt.is_lost.then_some(", lost"));
        text.extend(
            attempt.answers.iter().map(|(at, it)| format!(", answered at {at:.3} ({it:?})")),
        );
        match attempt.response {
            Response::Status { code, after, .. } => {
                format!("{text} ({reason}) {code} in {after:.1} s")
            }
            other => format!("{text} ({reason}) {other:?}"),
        }
    }
}
