//! `receivers[]`: whom to notify, and how.

use alloc::{
    borrow::ToOwned as _,
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use campana_client::schema::{Context, keys, read_duration};
use campana_integrations::{Kind, integration::ListKey, notice};
use campana_model::on_call::OnCallTarget;
use campana_yaml::{Abort, Cursor, Problem, decode::SourceLocation};

use super::{
    fields::text_map,
    limit::{Limit, LimitKey},
    on_call::{self, OnCallKey},
};

/// How long a receiver is retried before its fallback is notified, unless `on_failure` sets it.
pub(crate) const FALLBACK_AFTER: Duration = Duration::from_secs(300);

/// A receiver as written.
#[derive(Debug, Default)]
pub struct Receiver {
    /// The location in the file.
    pub spot: SourceLocation,
    /// `name`.
    pub name: String,
    /// `labels` with the name added, sorted.
    pub labels: Vec<(String, String)>,
    /// `resolve_muted`, a campana extension.
    pub resolve_muted: Option<bool>,
    /// `on_failure`, a campana extension.
    pub on_failure: Option<OnFailure>,
    /// `limit`, a campana extension.
    pub(crate) limit: Option<Located<Limit>>,
    /// `on_call`, a campana extension.
    pub(crate) on_call: Option<Located<OnCallTarget>>,
    /// The location of `acknowledge_by_reply`, if it is true.
    pub(crate) acknowledge_by_reply: Option<SourceLocation>,
    /// The location of `notify_acknowledged`, if it is true.
    pub(crate) notify_acknowledged: Option<SourceLocation>,
    /// `optional`, which concerns only this element of `receivers`.
    pub(crate) is_optional: bool,
    /// The entries of all `*_configs`, in the order in which they are built.
    pub entries: Vec<Entry>,
}

/// A value with its location in the file.
#[derive(Debug)]
pub(crate) struct Located<T> {
    pub(crate) value: T,
    pub(crate) spot: SourceLocation,
}

/// The fallback for alerts that a receiver cannot deliver.
#[derive(Debug, Default)]
pub struct OnFailure {
    /// The location in the file.
    pub spot: SourceLocation,
    /// `receiver`.
    pub receiver: String,
    /// `after`: how long the original receiver is tried first.
    pub after: Option<Duration>,
}

/// One element of a `*_configs` list.
#[derive(Debug)]
pub struct Entry {
    /// The location in the file.
    pub spot: SourceLocation,
    /// The integration and its settings.
    pub kind: Kind,
}

impl Receiver {
    /// Adds the keys and the integrations that the extensions file has for this receiver.
    pub(crate) fn extend(&mut self, addition: Self) {
        self.resolve_muted = self.resolve_muted.or(addition.resolve_muted);
        self.on_failure = self.on_failure.take().or(addition.on_failure);
        self.limit = self.limit.take().or(addition.limit);
        self.on_call = self.on_call.take().or(addition.on_call);
        self.acknowledge_by_reply =
            self.acknowledge_by_reply.take().or(addition.acknowledge_by_reply);
        self.notify_acknowledged = self.notify_acknowledged.take().or(addition.notify_acknowledged);
        self.entries.extend(addition.entries);
        self.sort_entries();
    }

    /// Returns the locations of the receiver and of its parts.
    pub(crate) fn locations(&mut self) -> impl Iterator<Item = &mut SourceLocation> {
        let entries = self.entries.iter_mut().map(|entry| &mut entry.spot);
        entries
            .chain(self.on_failure.as_mut().map(|on_failure| &mut on_failure.spot))
            .chain(self.limit.as_mut().map(|limit| &mut limit.spot))
            .chain(self.on_call.as_mut().map(|on_call| &mut on_call.spot))
            .chain(&mut self.acknowledge_by_reply)
            .chain(&mut self.notify_acknowledged)
            .chain([&mut self.spot])
    }

    /// Checks campana's own keys against the integrations of both files.
    pub(crate) fn check(&self, problems: &mut Vec<Problem>) {
        problems.extend(self.limit.as_ref().and_then(|limit| Limit::conflict(self, &limit.spot)));
        let kinds = || self.entries.iter().map(|entry| &entry.kind);
        if let Some(at) = &self.acknowledge_by_reply
            && !kinds().filter_map(Kind::follower).any(|follower| follower.abilities().replies)
        {
            let text = "this receiver cannot get replies; remove acknowledge_by_reply, or add \
                Twilio SMS from a phone number, Pushover with priority 2, Slack with a bot token, \
                or Matrix";
            problems.push(at.problem("", text));
        }
        if let Some(at) = &self.notify_acknowledged
            && kinds().all(|kind| notice::settings(kind).is_none())
        {
            let text = "this receiver cannot send a quiet message; remove notify_acknowledged, or \
                add a chat, email, SMS, push or webhook integration";
            problems.push(at.problem("", text));
        }
    }

    /// The sort must be stable: the index of an entry among those of its kind is in its log keys.
    fn sort_entries(&mut self) {
        self.entries.sort_by_key(|entry| entry.kind.position());
    }
}

keys! {
    /// A named destination. Each of its integrations gets every notification. A receiver without
    /// integrations discards its alerts.
    pub(crate) ReceiverKey as "receiver" {
        /// Unique name that routes refer to.
        Name = "name": "string" => required(),
        /// Labels by which API clients can filter receivers. The label `name` is added
        /// automatically.
        Labels = "labels": {"string"},
        ..Integrations(ListKey),
        /// The schedule whose person on call is notified, besides the receiver's own integrations.
        OnCall = "on_call": OnCallKey => campana_only(),
        /// Fallback receiver for alerts that this receiver cannot deliver.
        OnFailure = "on_failure": OnFailureKey => campana_only(),
        /// Whether a delivered alert gets its resolved notification even if it is silenced,
        /// inhibited or muted by then.
        ResolveMuted = "resolve_muted": "boolean" => or(true).campana_only(),
        /// Limit on firing notifications, above which they are summarized. Not available with
        /// webhooks, PagerDuty, Opsgenie, Jira, VictorOps and incident.io.
        Limit = "limit": LimitKey => campana_only(),
        /// Whether an SMS with the code, Pushover's Acknowledge, or a check mark reaction in Slack
        /// or Matrix acknowledges the alerts of a message.
        AcknowledgeByReply = "acknowledge_by_reply": "boolean" => or(false).campana_only(),
        /// Whether the receiver gets a quiet message that names who has acknowledged its alerts.
        NotifyAcknowledged = "notify_acknowledged": "boolean" => or(false).campana_only(),
        /// Only in the extensions file: whether this entry is skipped with a warning while the main
        /// file lacks the receiver.
        Optional = "optional": "boolean" => or(false).campana_only(),
    }
}

/// Reads one receiver. Null gives a receiver without a name, as in Alertmanager.
///
/// # Errors
/// A value is invalid; parsing stops at the first one.
pub fn read(at: &Cursor<'_>, context: &Context<'_>) -> Result<Receiver, Abort> {
    let mut receiver = Receiver { spot: at.source_location(), ..Receiver::default() };
    if at.node.is_null() {
        context.warn(at, "this receiver is null, so it has no name and cannot be used");
        return Ok(receiver);
    }
    let before = at.complaints();
    at.section(|key: ReceiverKey, at| {
        match key {
            ReceiverKey::Name => receiver.name = at.text().unwrap_or_default().to_owned(),
            ReceiverKey::Labels => receiver.labels = text_map(&at)?,
            ReceiverKey::OnCall | ReceiverKey::OnFailure | ReceiverKey::Limit
                if at.node.is_null() => {}
            ReceiverKey::OnCall => {
                let value = on_call::read(&at)?;
                receiver.on_call = Some(Located { value, spot: at.source_location() });
            }
            ReceiverKey::Limit => {
                let value = Limit::read(&at)?;
                receiver.limit = Some(Located { value, spot: at.source_location() });
            }
            ReceiverKey::OnFailure => receiver.on_failure = Some(read_on_failure(&at)?),
            ReceiverKey::AcknowledgeByReply => {
                receiver.acknowledge_by_reply = location_if_true(&at)
            }
            ReceiverKey::NotifyAcknowledged => receiver.notify_acknowledged = location_if_true(&at),
            ReceiverKey::Optional => receiver.is_optional = at.boolean().unwrap_or_default(),
            ReceiverKey::ResolveMuted => receiver.resolve_muted = at.boolean(),
            ReceiverKey::Integrations(list) => {
                at.items(|_, item| read_entry(list, &item, context, &mut receiver.entries))?;
            }
        }
        Ok(())
    })?;
    receiver.sort_entries();
    if receiver.name.is_empty() {
        if at.complaints() > before {
            return Ok(receiver);
        }
        return Err(at.fail("missing name in receiver; add name: NAME"));
    }
    label_with_name(at, &mut receiver)?;
    Ok(receiver)
}

keys! {
    /// Sends alerts to a fallback receiver if no integration of their own receiver has delivered
    /// them in time.
    OnFailureKey as "on_failure" {
        /// Name of the fallback receiver. Fallback receivers must not form a cycle.
        Receiver = "receiver": "string" => required().campana_only(),
        /// How long an alert may stay undelivered before the fallback receiver gets it.
        After = "after": "duration" => or_duration(FALLBACK_AFTER).campana_only(),
    }
}

fn read_on_failure(at: &Cursor<'_>) -> Result<OnFailure, Abort> {
    let mut on_failure = OnFailure { spot: at.source_location(), ..OnFailure::default() };
    let before = at.complaints();
    at.section(|key: OnFailureKey, at| {
        match key {
            OnFailureKey::Receiver => {
                on_failure.receiver = at.text().unwrap_or_default().to_owned()
            }
            OnFailureKey::After => on_failure.after = read_duration(&at)?,
        }
        Ok(())
    })?;
    if on_failure.receiver.is_empty() && at.complaints() == before {
        return Err(at.fail("missing fallback receiver in on_failure; add receiver: NAME"));
    }
    Ok(on_failure)
}

fn location_if_true(at: &Cursor<'_>) -> Option<SourceLocation> {
    at.boolean().unwrap_or_default().then(|| at.source_location())
}

fn read_entry(
    list: ListKey,
    at: &Cursor<'_>,
    context: &Context<'_>,
    entries: &mut Vec<Entry>,
) -> Result<(), Abort> {
    if at.node.is_null() {
        let name = list.as_str().trim_end_matches("_configs");
        return Err(
            at.fail(format!("missing {name} config; give it settings or remove the element"))
        );
    }
    let before = at.complaints();
    match Kind::read(list, at, context) {
        Ok(kind) => entries.push(Entry { spot: at.source_location(), kind }),
        // Validation may have failed only because a value had the wrong type, which is logged.
        Err(_) if at.complaints() > before => {}
        Err(abort) => return Err(abort),
    }
    Ok(())
}

fn label_with_name(at: &Cursor<'_>, receiver: &mut Receiver) -> Result<(), Abort> {
    let name = &receiver.name;
    match receiver.labels.iter().find(|(label, _)| label == "name") {
        Some((_, value)) if value != name => Err(at.fail(format!(
            "receiver label \"name\" must match receiver name {name:?}, got {value:?}"
        ))),
        Some(_) => Ok(()),
        None => {
            receiver.labels.push(("name".to_string(), name.clone()));
            receiver.labels.sort();
            Ok(())
        }
    }
}
