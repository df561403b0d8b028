//! Adds a receiver that people page by hand.

use campana_sim_world::SimRng;

use crate::schedule::{Escalation, Role, Rota, Schedule, Selector, Webhook};

/// Adds the responder to half of the schedules, with requests during the firings of some alerts.
pub(super) fn add(mut schedule: Schedule) -> Schedule {
    let mut rng = SimRng::new(schedule.seed, 4820);
    let alerts = schedule.alerts.iter().filter(|alert| alert.group < Rota::GROUPS);
    let firings = alerts.flat_map(|alert| alert.episodes.iter().map(|span| (alert.group, *span)));
    let firings = Vec::from_iter(firings);
    if firings.is_empty() || rng.happens(0.5) {
        return schedule;
    }
    let mut webhook = Webhook::new(Role::Responder, rng.happens(0.7));
    // It fails whenever the route's receiver does, or never.
    if rng.happens(0.3) {
        webhook.faults.clone_from(&schedule.webhooks[0].faults);
    }
    schedule.webhooks.push(webhook);
    for _ in 0..=rng.below(4) {
        let (group, firing) = *rng.pick(&firings);
        let at = firing.from + firing.length().min(600.0) * rng.unit();
        let member = rng.below(schedule.members as u64) as usize;
        let selector = Selector::Group(group);
        schedule.escalations.push(Escalation { at, member, selector, names_receiver: true });
    }
    schedule
}
