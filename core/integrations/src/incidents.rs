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

/// The receiver data key of [`Incidents::receiver`].
const RECEIVER: &str = "campana/incidents-receiver";

/// The name of the former group key in the data of a log entry.
const GROUP: &str = "campana/incidents-group";

/// Maximum open incidents of steps and rounds. The next one resolves the oldest, so that a single
/// attempt can resolve them all.
const NUMBERED_MAX: u64 = 10;

const _: () = assert!((NUMBERED_MAX as usize) < ATTEMPT_REQUESTS_MAX);

/// The incidents of a group at one integration. The default has none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Incidents {
    /// Whether the integration uses the group's own key, as Alertmanager does.
    has_group_key: bool,
    /// How many numbered incidents it has opened.
    opened: u64,
    /// How many of them, the oldest, it has resolved.
    resolved: u64,
    /// The receiver's name in the keys of the numbered incidents, if it has been renamed since.
    receiver: Option<String>,
    /// The group key under which the incidents were opened, if that was another one.
    group_key: Option<String>,
}

impl Incidents {
    /// The incident of ordinary notifications.
    pub const GROUP_KEY: Self =
        Self { has_group_key: true, opened: 0, resolved: 0, receiver: None, group_key: None };

    /// Returns these incidents and a new one.
    #[must_use]
    pub fn and_another(self) -> Self {
        // The next notification resolves one that is too many.
        let resolved = self.resolved.max(self.opened.saturating_sub(NUMBERED_MAX));
        Self { opened: self.opened.saturating_add(1), resolved, ..self }
    }

    /// Returns these incidents for the new name of a receiver that has opened them as `former`.
    #[must_use]
    pub fn opened_by(mut self, former: &str) -> Self {
        self.receiver.get_or_insert_with(|| former.into());
        self
    }

    /// Returns the incidents as those that were opened under a `former` group key.
    #[must_use]
    pub fn opened_under(mut self, former: &str) -> Self {
        self.group_key.get_or_insert_with(|| former.into());
        self
    }

    /// Returns whether a step or a round has an open incident of its own.
    pub const fn has_numbered(&self) -> bool {
        self.opened > self.resolved
    }

    /// Reads the incidents from receiver data, if it has valid ones.
    pub fn read(data: &BTreeMap<String, Value>) -> Option<Self> {
        let Value::Str(text) = data.get(INCIDENTS)? else { return None };
        let number =
            |index: usize| u64::from_str_radix(text.get(16 * index..)?.get(..16)?, 16).ok();
        let text_of = |name| {
            if let Some(Value::Str(text)) = data.get(name) { Some(text.clone()) } else { None }
        };
        let found = Self {
            has_group_key: number(0)? != 0,
            opened: number(1)?,
            resolved: number(2)?,
            receiver: text_of(RECEIVER),
            group_key: text_of(GROUP),
        };
        let numbered = found.opened.checked_sub(found.resolved)?;
        (numbered <= NUMBERED_MAX + 1 && (found.has_group_key || numbered > 0)).then_some(found)
    }

    /// Writes the incidents to receiver data.
    pub fn write(self, data: &mut BTreeMap<String, Value>) {
        let Self { has_group_key, opened, resolved, receiver, group_key } = self;
        let text = format!("{:016x}{opened:016x}{resolved:016x}", u64::from(has_group_key));
        data.insert(INCIDENTS.into(), Value::Str(text));
        for (name, former) in [(RECEIVER, receiver), (GROUP, group_key)] {
            match former {
                Some(former) => data.insert(name.into(), Value::Str(former)),
                None => data.remove(name),
            };
        }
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
        let job = event.job(context.job, &incidents);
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
    fn job(&self, job: &Job, incidents: &Incidents) -> Job {
        let mut notification = Notification::clone(&job.notification);
        let Notification { group_key, receiver, tick, .. } = &*job.notification;
        let group_key = incidents.group_key.as_deref().unwrap_or(group_key);
        let receiver = incidents.receiver.as_deref().unwrap_or(receiver);
        notification.group_key = match self.number {
            Some(number) => format!("{group_key}/escalation:{receiver}/{number}").into(),
            None => group_key.into(),
        };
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_of_a_renamed_receiver_is_read_and_written() {
        let sample = BTreeMap::from([
            ("campana/incidents".into(), Value::Str(format!("{:016x}{:016x}{:016x}", 1, 1, 0))),
            ("campana/incidents-receiver".into(), Value::Str("urgent".into())),
        ]);
        let incidents = Incidents::GROUP_KEY.and_another().opened_by("urgent");
        assert_eq!(Incidents::read(&sample).as_ref(), Some(&incidents));
        let mut written = BTreeMap::new();
        incidents.write(&mut written);
        assert_eq!(written, sample);
    }
}
