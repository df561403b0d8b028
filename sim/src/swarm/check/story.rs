//! The notifications and the ground truth, as lines for the timeline.

use campana_core::time::Instant;

use super::super::{runner::Runner, truth::NEVER};
use crate::notice::Notice;

pub(in super::super) fn story(runner: &Runner) -> Vec<(Instant, String)> {
    let mut story = Vec::new();
    let receivers = runner.fleet.world.receivers();
    for integration in &runner.mix.settings.integrations {
        let server = &integration.server;
        for received in receivers.received(server) {
            let notice = Notice::read(received);
            let taken = if notice.accepted { "told" } else { "said in vain to" };
            story.push((
                notice.at,
                format!(
                    "  {:?} {taken} {server}: {}: firing {:?}, resolved {:?} ({})",
                    notice.from, notice.group, notice.firing, notice.resolved, notice.reason
                ),
            ));
        }
    }
    for alert in &runner.truth.alerts {
        for fire in &alert.fires {
            story.push((fire.from, format!("      {} fires", alert.label())));
            if fire.until < NEVER {
                story.push((fire.until, format!("      {} is over", alert.label())));
            }
        }
    }
    story
}
