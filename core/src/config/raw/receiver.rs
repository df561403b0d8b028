//! `receivers[]`: whom to notify, and how.

use alloc::{
    borrow::ToOwned as _,
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use super::{
    fields::text_map,
    limit::{Limit, LimitKeys},
    on_call::{self, OnCallKeys},
    receiver_options::ReceiverOptions,
};
use crate::{
    config::resolve::FALLBACK_AFTER,
    notify::{Kind, integration::IntegrationKeys},
    schema::{Context, keys, read_duration},
    yaml::{Abort, Cursor, decode::SourceLocation},
};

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
    /// The entries of all `*_configs`, in the order in which they are built.
    pub entries: Vec<Entry>,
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

keys! {
    /// A named destination. Each of its integrations gets every notification. A receiver without
    /// integrations discards its alerts.
    pub(crate) ReceiverKeys as "receiver" {
        /// Unique name that routes refer to.
        "name": "string" => required(),
        /// Labels by which API clients can filter receivers. The label `name` is added
        /// automatically.
        "labels": {"string"},
        ..IntegrationKeys,
        /// The schedule whose person on call is notified, besides the receiver's own integrations.
        "on_call": OnCallKeys => campana_only(),
        /// Fallback receiver for alerts that this receiver cannot deliver.
        "on_failure": OnFailureKeys => campana_only(),
        /// Whether a delivered alert gets its resolved notification even if it is silenced,
        /// inhibited or muted by then.
        "resolve_muted": "boolean" => or(true).campana_only(),
        /// Limit on firing notifications, above which they are summarized. Not available with
        /// webhooks, PagerDuty, Opsgenie, Jira, VictorOps and incident.io.
        "limit": LimitKeys => campana_only(),
        /// Whether an SMS with the code, Pushover's Acknowledge, or a check mark reaction in Slack
        /// or Matrix acknowledges the alerts of a message.
        "acknowledge_by_reply": "boolean" => or(false).campana_only(),
        /// Whether the receiver gets a quiet message that names who has acknowledged its alerts.
        "notify_acknowledged": "boolean" => or(false).campana_only(),
        /// Only in the extensions file: whether this entry is skipped with a warning while the main
        /// file lacks the receiver.
        "optional": "boolean" => or(false).campana_only(),
    }
}

/// Reads one receiver. Null gives a receiver without a name, as in Alertmanager.
///
/// # Errors
/// A value is invalid; parsing stops at the first one.
pub fn read(at: &Cursor<'_>, context: &Context<'_>) -> Result<Receiver, Abort> {
    read_with_options(at, context).map(|it| it.0)
}

pub(in crate::config) fn read_with_options(
    at: &Cursor<'_>,
    context: &Context<'_>,
) -> Result<(Receiver, ReceiverOptions), Abort> {
    let mut options = ReceiverOptions::default();
    let mut receiver = Receiver { spot: at.source_location(), ..Receiver::default() };
    if at.node.is_null() {
        context.warn(at, "this receiver is null, so it has no name and cannot be used");
        return Ok((receiver, options));
    }
    let before = at.complaints();
    at.fields(ReceiverKeys::NAMES, |key, at| {
        match key {
            "name" => receiver.name = at.text().unwrap_or_default().to_owned(),
            "labels" => receiver.labels = text_map(&at)?,
            "on_call" | "on_failure" | "limit" if at.node.is_null() => {}
            "on_call" => options.on_call = Some((on_call::read(&at)?, at.source_location())),
            "limit" => options.limit = Some((Limit::read(&at)?, at.source_location())),
            "on_failure" => receiver.on_failure = Some(read_on_failure(&at)?),
            "acknowledge_by_reply" => {
                options.replies = at.boolean().filter(|it| *it).map(|_| at.source_location())
            }
            "notify_acknowledged" => {
                options.notices = at.boolean().filter(|it| *it).map(|_| at.source_location())
            }
            "optional" => options.is_optional = at.boolean().unwrap_or_default(),
            "resolve_muted" => receiver.resolve_muted = at.boolean(),
            list => {
                at.items(|_, item| read_entry(list, &item, context, &mut receiver.entries))?;
            }
        }
        Ok(())
    })?;
    receiver.entries.sort_by_key(|entry| entry.kind.position());
    if receiver.name.is_empty() {
        if at.complaints() > before {
            return Ok((receiver, options));
        }
        return Err(at.fail("missing name in receiver; add name: NAME"));
    }
    label_with_name(at, &mut receiver)?;
    Ok((receiver, options))
}

keys! {
    /// Sends alerts to a fallback receiver if no integration of their own receiver has delivered
    /// them in time.
    OnFailureKeys as "on_failure" {
        /// Name of the fallback receiver. Fallback receivers must not form a cycle.
        "receiver": "string" => required().campana_only(),
        /// How long an alert may stay undelivered before the fallback receiver gets it.
        "after": "duration" => or_duration(FALLBACK_AFTER).campana_only(),
    }
}

fn read_on_failure(at: &Cursor<'_>) -> Result<OnFailure, Abort> {
    let mut on_failure = OnFailure { spot: at.source_location(), ..OnFailure::default() };
    let before = at.complaints();
    at.fields(OnFailureKeys::NAMES, |key, at| {
        if key == "receiver" {
            on_failure.receiver = at.text().unwrap_or_default().to_owned();
        } else {
            on_failure.after = read_duration(&at)?;
        }
        Ok(())
    })?;
    if on_failure.receiver.is_empty() && at.complaints() == before {
        return Err(at.fail("missing fallback receiver in on_failure; add receiver: NAME"));
    }
    Ok(on_failure)
}

fn read_entry(
    list: &str,
    at: &Cursor<'_>,
    context: &Context<'_>,
    entries: &mut Vec<Entry>,
) -> Result<(), Abort> {
    if at.node.is_null() {
        let name = list.trim_end_matches("_configs");
        return Err(
            at.fail(format!("missing {name} config; give it settings or remove the element"))
        );
    }
    let before = at.complaints();
    match Kind::read(list, at, context) {
        Some(Ok(kind)) => entries.push(Entry { spot: at.source_location(), kind }),
        // Validation may have failed only because a value had the wrong type, which is logged.
        Some(Err(_)) if at.complaints() > before => {}
        Some(Err(abort)) => return Err(abort),
        None => {}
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
