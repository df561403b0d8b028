//! The log events of failed notifications. A runtime that does not declare
//! [`Capability::FailureDetails`] gets events without the receiver and the reason.

use alloc::{
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use campana_base::event::Event;
use campana_client::FailureReason;
use campana_config::settings::Capability;
use campana_dispatch::{
    delivery::{Attempted, End, Finished},
    naming::{integration_id_of, integration_name},
    notifier::Undelivered,
    submission::NO_FLUSH,
};
use campana_model::{
    group::{FlushInProgress, Group},
    nflog::Key,
};

use crate::engine::observation::ObserverContext;

/// Returns the warning about an attempt that will be retried.
pub(super) fn retry_warning(
    cx: &ObserverContext<'_>,
    attempt: &Attempted,
    cause: FailureReason,
) -> Option<Event> {
    let receiver = attempt.receiver.clone();
    let integration = integration_name(&attempt.integration);
    let group_key = attempt.group_key.clone();
    let attempts = attempt.attempt;
    let err = attempt.retried.clone()?;
    if !takes_details(cx) {
        return Some(Event::NotifyAttemptFailed {
            receiver,
            integration,
            group_key,
            attempts,
            err,
        });
    }
    let reason = cause.as_str().into();
    Some(Event::AttemptFailed { receiver, integration, group_key, attempts, err, reason })
}

/// Logs a delivery that has failed. If it is part of a flush, the group's error follows at its end.
pub(super) fn log_delivery(
    cx: &ObserverContext<'_>,
    finished: &Finished,
    mut log: impl FnMut(Event),
) {
    let End::Failed { cause, error, .. } = &finished.end else { return };
    let Some(err) = finished.failure() else { return };
    let key = &finished.plan.log_key;
    let alerts = finished.plan.notification.alerts.len();
    if let Some(event) = of_integration(cx, key, *cause, error) {
        log(event);
    }
    if finished.plan.flight == NO_FLUSH {
        log(of_group(cx, &finished.plan.notification.group_key, &key.receiver, alerts, err));
    }
}

/// Logs a failed receipt.
pub(super) fn log_receipt(
    cx: &ObserverContext<'_>,
    undelivered: &Undelivered,
    mut log: impl FnMut(Event),
) {
    let Undelivered { key, error, alerts, .. } = undelivered;
    if let Some(event) = of_integration(cx, key, FailureReason::Other, error) {
        log(event);
    }
    let err = format!("{}/{}: {error}", key.receiver, integration_id_of(key));
    log(of_group(cx, &key.group_key, &key.receiver, alerts.len(), err));
}

/// Returns the error of a flush, under the receiver that has failed first. That may be a step's.
pub(super) fn of_flush(cx: &ObserverContext<'_>, group: &Group, flush: &FlushInProgress) -> Event {
    let first = flush.errors.first().expect("only a flush with an error has failed");
    let messages = Vec::from_iter(flush.errors.iter().map(|error| &*error.message));
    of_group(cx, &group.key, &first.receiver, flush.alerts, messages.join("\n"))
}

fn of_group(
    cx: &ObserverContext<'_>,
    group_key: &Arc<str>,
    receiver: &Arc<str>,
    alerts: usize,
    err: String,
) -> Event {
    let group_key = group_key.clone();
    let num_alerts = alerts as u64;
    if takes_details(cx) {
        Event::GroupFailed { group_key, num_alerts, err, receiver: receiver.clone() }
    } else {
        Event::NotifyFailed { group_key, num_alerts, err }
    }
}

fn of_integration(
    cx: &ObserverContext<'_>,
    key: &Key,
    cause: FailureReason,
    error: &str,
) -> Option<Event> {
    takes_details(cx).then(|| Event::IntegrationFailed {
        receiver: key.receiver.clone(),
        integration: integration_id_of(key).to_string().into(),
        group_key: key.group_key.clone(),
        reason: cause.as_str().into(),
        err: error.into(),
    })
}

fn takes_details(cx: &ObserverContext<'_>) -> bool {
    cx.settings.capabilities.contains(&Capability::FailureDetails)
}
