//! The incidents that one group has open at an incident system.
//!
//! Such a service pages once per key. So an escalation step that would only update an open incident
//! gets a key of its own, and the group's resolution goes to every key.

use alloc::{collections::BTreeMap, format, string::String, sync::Arc, vec::Vec};

use campana_base::time::Stamp;
use campana_client::Outcome;
use campana_labels::nflog::Value;

use crate::{
    Job, Notification, NotificationAlert,
    attempt::ATTEMPT_REQUESTS_MAX,
    service::{AttemptContext, NextAction, SavedState},
};

/// The receiver data key of [`Incidents`]: three numbers of 16 hexadecimal digits.
const INCIDENTS: &str = "campana/incidents";

/// Maximum open incidents of steps and rounds. The next one resolves the oldest, so that a single
/// attempt can resolve them all.
const NUMBERED_MAX: u64 = 10;

const _: () = assert!((NUMBERED_MAX as usize) < ATTEMPT_REQUESTS_MAX);

/// The incidents of a group at one integration. The default has none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Incidents {
    /// Whether the integration uses the group's own key, as Alertmanager does.
    has_group_key: bool,
    /// How many numbered incidents it has opened.
    opened: u64,
    /// How many of them, the oldest, it has resolved.
    resolved: u64,
}

impl Incidents {
    /// The incident of ordinary notifications.
    pub const GROUP_KEY: Self = Self { has_group_key: true, opened: 0, resolved: 0 };

    /// Returns these incidents and a new one.
    #[must_use]
    pub const fn and_another(self) -> Self {
        Self { opened: self.opened.saturating_add(1), ..self }
    }

    /// Reads the incidents from receiver data, if it has valid ones.
    pub fn read(data: &BTreeMap<String, Value>) -> Option<Self> {
        let Value::Str(text) = data.get(INCIDENTS)? else { return None };
        let number =
            |index: usize| u64::from_str_radix(text.get(16 * index..)?.get(..16)?, 16).ok();
        let found =
            Self { has_group_key: number(0)? != 0, opened: number(1)?, resolved: number(2)? };
        let numbered = found.opened.checked_sub(found.resolved)?;
        (numbered <= NUMBERED_MAX + 1 && (found.has_group_key || numbered > 0)).then_some(found)
    }

    /// Writes the incidents to receiver data.
    pub fn write(self, data: &mut BTreeMap<String, Value>) {
        let Self { has_group_key, opened, resolved } = self;
        let text = format!("{:016x}{opened:016x}{resolved:016x}", u64::from(has_group_key));
        data.insert(INCIDENTS.into(), Value::Str(text));
    }
}

/// One notification to one incident.
struct Event {
    /// `None` stands for the group's own key.
    number: Option<u64>,
    /// Whether it resolves the incident although alerts fire.
    is_retirement: bool,
}

/// Returns the next action of an attempt at an incident system, whose `service` notifies one key.
pub(super) fn turn(
    context: &AttemptContext<'_>,
    service: impl Fn(&AttemptContext<'_>) -> Result<NextAction, Outcome>,
) -> Result<NextAction, Outcome> {
    let Some(mut incidents) = Incidents::read(&context.job.stored) else { return service(context) };
    let numbered = (incidents.resolved..incidents.opened).map(|index| Some(index + 1));
    let open = incidents.has_group_key.then_some(None).into_iter().chain(numbered);
    let mut events = Vec::from_iter(open.map(|number| Event { number, is_retirement: false }));
    if context.is_firing() {
        // Updates go to the newest incident.
        events.drain(..events.len() - 1);
        if incidents.opened - incidents.resolved > NUMBERED_MAX {
            incidents.resolved += 1;
            events.push(Event { number: Some(incidents.resolved), is_retirement: true });
        }
    }

    let mut unread = context.answers;
    for event in &events {
        let job = event.job(context.job);
        // The event's own responses are the fewest that end it.
        let mut count = unread.len().min(1);
        let outcome = loop {
            let own = AttemptContext { job: &job, answers: &unread[..count], ..*context };
            match service(&own) {
                Ok(NextAction::Done(outcome, _)) | Err(outcome) => break outcome,
                request if count == unread.len() => return request,
                _ => count += 1,
            }
        };
        unread = &unread[count..];
        match outcome {
            Outcome::Delivered => {}
            // The page has been delivered.
            Outcome::Fail { error, .. } if event.is_retirement => {
                context.warn(format!("resolving the incident of an earlier round failed: {error}"));
            }
            failure => return Ok(failure.into()),
        }
    }
    let mut store = context.job.stored.clone();
    incidents.write(&mut store);
    Ok(NextAction::Done(Outcome::Delivered, SavedState { store: Some(store), memory: None }))
}

impl Event {
    /// Returns the job with the group key from which the service derives this incident's key.
    fn job(&self, job: &Job) -> Job {
        let Some(number) = self.number else { return job.clone() };
        let mut notification = Notification::clone(&job.notification);
        let Notification { group_key, receiver, tick, .. } = &*job.notification;
        notification.group_key = format!("{group_key}/escalation:{receiver}/{number}").into();
        let mut integration = job.integration.clone();
        if self.is_retirement {
            let resolve = |mut copy: NotificationAlert| {
                copy.resolved = true;
                copy.alert.ends_at = Stamp::utc(*tick);
                copy
            };
            notification.alerts = job.sent_alerts().cloned().map(resolve).collect();
            Arc::make_mut(&mut integration).send_resolved = true;
        }
        Job { notification: Arc::new(notification), integration, ..job.clone() }
    }
}
