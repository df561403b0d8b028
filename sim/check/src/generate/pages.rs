//! Adds pages by hand, the reactions to them, and the faults of their receivers.

use campana_sim_world::SimRng;

use crate::schedule::{Fault, Page, Paging, Recipient, Response, Rota, Schedule, Span, Webhook};

/// Adds pages to half of the schedules. It draws from a stream of its own.
pub(super) fn add(mut schedule: Schedule) -> Schedule {
    let mut rng = SimRng::new(schedule.seed, 4820);
    if rng.happens(0.5) {
        return schedule;
    }
    let pages = Vec::from_iter((0..2 + rng.below(5)).map(|_| page(&schedule, &mut rng)));
    let handoff = rng.happens(0.4).then(|| (rng.pick(&pages).at + 200.0 * rng.unit()).ceil());
    let third = if handoff.is_some() { Recipient::Successor } else { Recipient::Fallback };
    let after = *rng.pick(&[45.0, 120.0]);
    let webhooks = [Recipient::First, Recipient::Step, third]
        .map(|recipient| (recipient, webhook(&pages, &mut rng)));
    schedule.paging = Some(Paging { webhooks: webhooks.into(), after, handoff, pages });
    schedule
}

fn page(schedule: &Schedule, rng: &mut SimRng) -> Page {
    let member = |rng: &mut SimRng| rng.below(schedule.members as u64) as usize;
    let alerts = schedule.alerts.iter().filter(|alert| alert.group < Rota::GROUPS);
    let firings = alerts.flat_map(|alert| alert.episodes.iter().map(|span| (alert.group, *span)));
    let firings = Vec::from_iter(firings);
    let (at, copies) = if !firings.is_empty() && rng.happens(0.5) {
        let (group, firing) = *rng.pick(&firings);
        (firing.from + firing.length().min(600.0) * rng.unit(), Some(group))
    } else {
        (time_after(schedule, rng, 1.0, 0.6 * schedule.end), None)
    };
    let mut page = Page { at, member: member(rng), copies, ..Page::default() };
    if rng.happens(0.55) {
        let from = time_after(schedule, rng, at + 1.0, 240.0);
        let span = Span::new(from, from + rng.pick(&[30.0, 200.0, 200.0, 28_800.0]));
        page.answer = Some((member(rng), span));
        let longest = span.length().min(300.0) - 1.0;
        page.taken_back_at =
            rng.happens(0.3).then(|| time_after(schedule, rng, from + 0.5, longest));
    }
    if rng.happens(0.35) {
        page.resolution = Some((member(rng), time_after(schedule, rng, at + 1.0, 500.0)));
    }
    page
}

/// Returns a time up to `longest` after `from`. Half of the time, that is near the start or the end
/// of a fault or near a reload, if there is any.
fn time_after(schedule: &Schedule, rng: &mut SimRng, from: f64, longest: f64) -> f64 {
    let faults = (schedule.outages.iter().map(|outage| outage.span))
        .chain(schedule.partitions.iter().map(|partition| partition.span));
    let edges = faults.flat_map(|span| [span.from, span.until]);
    let edges = edges.chain(schedule.reloads.iter().map(|(at, _)| *at));
    let inside = Span::new(from + 20.0, from + longest - 20.0);
    let edges = Vec::from_iter(edges.filter(|at| inside.contains(*at)));
    if edges.is_empty() || rng.happens(0.5) {
        return from + longest * rng.unit();
    }
    rng.pick(&edges) + rng.pick(&[-20.0, -2.0, -0.1, 2.0, 20.0]) * rng.unit()
}

/// Returns a webhook that may fail around a page.
fn webhook(pages: &[Page], rng: &mut SimRng) -> Webhook {
    let mut webhook = Webhook { send_resolved: rng.happens(0.85), ..Webhook::default() };
    if rng.happens(0.35) {
        let from = rng.pick(pages).at - 10.0 + rng.pick(&[0.0, 0.0, 100.0]) * rng.unit();
        let span = Span::new(from, from + rng.pick(&[30.0, 150.0, 400.0]));
        let response = *rng.pick(&[Response::Refused, Response::status(500), Response::Hang]);
        webhook.faults.push(Fault::new(span, response));
    }
    webhook
}
