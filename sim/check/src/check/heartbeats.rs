//! Heartbeats: `HeartbeatMissing` is notified after a gap between beats, and only then. All other
//! invariants treat it like any alert.

use super::{Findings, deadline::paths, delivery, memory};
use crate::{
    facts::Facts,
    schedule::{Alert, Role},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    let is_own = |alert: usize| facts.schedule.alerts[alert].group == Alert::HEARTBEAT;
    for path in paths(facts, Role::is_routed).iter().filter(|it| is_own(it.alert)) {
        delivery::firing(path, "heartbeats: a gap is reported", found);
    }
    for (it, path) in memory::first_notifications(facts, |_| true).filter(|it| is_own(it.1.alert)) {
        let holds = memory::has_cause(&path, it, &path.state.notifiable.may, found);
        found.require(facts, "heartbeats: only a gap is reported", (it, path.alert), holds);
    }
}
