//! The checkers, which test the notifications against the ground truth.

mod muted;
mod repeats;
mod resolutions;
mod timeline;

use std::collections::BTreeMap;

use campana_core::event::{Event, Level};

pub(super) use self::timeline::timeline_lines;
use super::{
    deliveries::{Deliveries, SentStatus},
    findings::Findings,
    runner::Runner,
    settings::Integration,
    truth::Disruption,
};
use crate::{compare::Comparison, notification::Notification};

pub(super) fn check(runner: &Runner) -> Findings {
    let mut findings = Findings { problems: runner.problems.clone(), ..Findings::default() };
    let schedule = runner.schedule();
    let urls: Vec<String> = runner.mix.settings.integrations.iter().map(Integration::url).collect();
    let attempts = runner.fleet.world.receivers().attempts(&schedule, &urls);
    findings.comparison = Comparison::new(&schedule, &attempts, runner.plan.seed).check();
    findings.problems.append(&mut findings.comparison.problems);
    for (index, integration) in runner.mix.settings.integrations.iter().enumerate() {
        let received = runner.fleet.world.receivers().received(&integration.server);
        let (notifications, unconfirmed): (Vec<Notification>, Vec<Notification>) =
            received.iter().map(Notification::read).partition(|notification| notification.accepted);
        let mut statuses: BTreeMap<String, Vec<SentStatus>> = BTreeMap::new();
        for notification in &notifications {
            let at = notification.at;
            let from = notification.from;
            for (labels, fires) in [(&notification.firing, true), (&notification.resolved, false)] {
                for label in labels {
                    statuses.entry(label.clone()).or_default().push(SentStatus { at, from, fires });
                }
            }
        }
        let deliveries = Deliveries { integration, index, notifications, unconfirmed, statuses };
        findings.delivered += deliveries.notifications.len();
        resolutions::check(runner, &deliveries, &mut findings);
        repeats::check(runner, &deliveries, &mut findings);
        muted::check(runner, &deliveries, &mut findings);
    }
    check_log(runner, &mut findings);
    findings
}

/// Checks that no error is logged unless a fault explains it.
fn check_log(runner: &Runner, findings: &mut Findings) {
    let is_faulty = |it: &Integration| it.fault.is_some();
    let has_faulty = runner.mix.settings.integrations.iter().any(is_faulty);
    for id in runner.fleet.world.host_ids() {
        let log = runner.fleet.world.log(id);
        for (_, event) in log.iter().filter(|(_, event)| event.level() == Level::Error) {
            let is_explained = runner.truth.disruptions.iter().any(|(_, disruption)| match event {
                Event::NotifyFailed { .. } => match disruption {
                    Disruption::Receiver => true,
                    // A member without peers cancels its pending notifications when it is stopped.
                    Disruption::Down(host) => *host == id,
                    _ => false,
                },
                Event::MaintenanceFailed { .. } | Event::AppendFailed { .. } => {
                    matches!(disruption, Disruption::Disk)
                }
                _ => false,
            });
            let is_settings = has_faulty && matches!(event, Event::NotifyFailed { .. });
            // Rule 1: only an integration that a member cannot reach fails for 15 minutes.
            let is_given_up = matches!(event, Event::NotifyAbandoned { integration, .. } if {
                let mut all = runner.mix.settings.integrations.iter().enumerate();
                all.any(|(index, it)| **integration == format!("webhook[{index}]") && !it.is_reached_by(id.0))
            });
            if !is_explained && !is_settings && !is_given_up {
                findings.problems.push(format!("ERROR at {id:?}: {event:?}"));
            }
        }
    }
}
