//! The notifications and the ground truth, as lines for the timeline.

use campana_core::time::Instant;

use super::super::{runner::Runner, truth::NEVER};
use crate::notification::Notification;

pub(in super::super) fn timeline_lines(runner: &Runner) -> Vec<(Instant, String)> {
    let mut lines = Vec::new();
    let receivers = runner.fleet.world.receivers();
    for integration in &runner.mix.settings.integrations {
        let server = &integration.server;
        for received in receivers.received(server) {
            let notification = Notification::read(received);
            let verb = if notification.accepted { "notified" } else { "failed to notify" };
            lines.push((
                notification.at,
                format!(
                    "  {:?} {verb} {server}: {}: firing {:?}, resolved {:?} ({})",
                    notification.from,
                    notification.group,
                    notification.firing,
                    notification.resolved,
                    notification.reason
                ),
            ));
        }
    }
    for alert in &runner.truth.alerts {
        for fire in &alert.fires {
            lines.push((fire.from, format!("      {} fires", alert.label())));
            if fire.until < NEVER {
                lines.push((fire.until, format!("      {} is over", alert.label())));
            }
        }
    }
    lines
}
