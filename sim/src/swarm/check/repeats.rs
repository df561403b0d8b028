//! Checks that there are no duplicates and no flaps, unless a fault explains them.

use std::{collections::BTreeMap, time::Duration};

use campana_core::time::Instant;

use crate::notification::Notification;
use crate::swarm::{
    analysis::seconds, causes::Cause, deliveries::Deliveries, findings::Findings, runner::Runner,
    truth::Alert,
};

pub(super) fn check(runner: &Runner, deliveries: &Deliveries<'_>, findings: &mut Findings) {
    check_repeats(runner, deliveries, findings);
    check_flaps(runner, deliveries, findings);
}

fn check_repeats(runner: &Runner, deliveries: &Deliveries<'_>, findings: &mut Findings) {
    let repeat = runner.mix.settings.repeat_interval;
    let tolerance = runner.truth.skew * 2 + Duration::from_secs(5);
    let mut last: BTreeMap<&str, &Notification> = BTreeMap::new();
    for notification in &deliveries.notifications {
        let Some(before) = last.insert(&notification.group, notification) else { continue };
        let is_subset = |part: &[String], whole: &[String]| part.iter().all(|a| whole.contains(a));
        let is_new = !is_subset(&notification.firing, &before.firing)
            || !is_subset(&notification.resolved, &before.resolved)
            || notification.firing.is_empty() && !before.firing.is_empty()
            || notification.at.since(before.at) + tolerance > repeat
            || has_fired_again(runner, before, notification);
        if is_new {
            continue;
        }
        let cause = runner.explain(deliveries, before, notification);
        *findings.duplicates.entry(cause).or_default() += 1;
        if cause == Cause::Unexplained {
            findings.problems.push(format!(
                "DUPLICATE: {} to {} by {:?} at {:.3}, told by {:?} at {:.3}",
                notification.group,
                deliveries.integration.server,
                notification.from,
                seconds(runner, notification.at),
                before.from,
                seconds(runner, before.at)
            ));
        }
    }
}

/// Returns whether a notification has an episode of an alert that the sender of the one before had
/// not received yet. It is news although the labels are the same.
fn has_fired_again(runner: &Runner, before: &Notification, notification: &Notification) -> bool {
    let sender = &runner.members[before.from.0 as usize];
    runner.truth.alerts.iter().enumerate().any(|(index, alert)| {
        let fire = alert.fires.iter().rfind(|fire| fire.from <= notification.at);
        let fire = fire.filter(|_| notification.firing.contains(&alert.label()));
        fire.is_some_and(|fire| {
            sender.first_post_since(index, fire.from).is_none_or(|at| at > before.at)
        })
    })
}

/// Checks that a resolved alert is notified as firing again only after a new episode.
fn check_flaps(runner: &Runner, deliveries: &Deliveries<'_>, findings: &mut Findings) {
    for alert in &runner.truth.alerts {
        let label = alert.label();
        let mut over: Option<&Notification> = None;
        for notification in &deliveries.notifications {
            if notification.resolved.contains(&label) {
                over = Some(notification);
            } else if notification.firing.contains(&label)
                && let Some(before) = over.take()
                && !fired_between(alert, before.at, notification.at)
            {
                let cause = runner.explain(deliveries, before, notification);
                *findings.flaps.entry(cause).or_default() += 1;
                if cause == Cause::Unexplained {
                    findings.problems.push(format!(
                        "FLAP: {label} to {} by {:?} at {:.3}, over by {:?} at {:.3}",
                        deliveries.integration.server,
                        notification.from,
                        seconds(runner, notification.at),
                        before.from,
                        seconds(runner, before.at)
                    ));
                }
            }
        }
    }
}

/// Returns whether an alert had a new episode between its resolved and its firing notification.
fn fired_between(alert: &Alert, over: Instant, again: Instant) -> bool {
    let ended = alert.over_at(over).map(|span| span.until);
    alert.fires.iter().any(|fire| fire.from <= again && ended.is_none_or(|ended| fire.from > ended))
}
