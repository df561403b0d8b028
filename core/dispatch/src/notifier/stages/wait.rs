//! The wait stage: each member of a cluster gives those before it time to notify first.

use core::time::Duration;

use campana_base::time::Instant;
use campana_model::alert::firing::POST_SPREAD;

use crate::{
    context::Context,
    delivery::Plan,
    notifier::facts::{
        open::Open,
        position::Position,
        verdict::{Gate, Wait},
    },
};

/// Holds a notification that has been pending `since` a time until this member's turn.
#[inline]
pub(crate) fn for_turn(position: Position, now: Instant, since: Instant) -> Gate {
    match position.turn(since) {
        Some(turn) if now < turn => Err(Wait::PeerPosition.until(turn)),
        _ => Ok(()),
    }
}

/// Returns when a first attempt stops waiting for the leases of a peer that has notified its group
/// without the pending alerts. If the group keeps changing, that peer takes one lease after the
/// other, and the alerts that only this member has would never be sent.
pub(crate) fn lease_wait_limit(
    cx: &Context<'_>,
    position: Position,
    peer_timeout: Duration,
    open: &Open,
    plan: &Plan,
) -> Option<Instant> {
    let now = cx.state.now;
    let pending = cx.log.pending(&plan.log_key)?;
    let notified_at = cx.log.get(&plan.log_key)?.notified_at()?;
    let is_first_attempt = open.failures == 0 && !pending.alerts.is_empty();
    let was_left_out = notified_at > pending.since + POST_SPREAD;
    if !is_first_attempt || !was_left_out {
        return None;
    }
    // Alerts that the warm-up has held here were probably held at that peer too, so they count from
    // the end of the warm-up.
    let alerts = plan.notification.alerts.iter();
    let releases = alerts.filter_map(|copy| cx.state.held_until(&copy.alert));
    let pending_since = now.instant.before(now.wall.since(pending.since));
    let since = releases.filter(|at| *at <= now.instant).fold(pending_since, Ord::max);
    Some(position.turn(since)? + peer_timeout)
}
