//! Schedules: no unattended alert goes without a page, and without faults nobody is paged outside
//! of their shift or is left without the resolution.

use super::{Findings, phone::is_calm};
use crate::{
    facts::{Facts, PROCESSING},
    schedule::{Page, Rota, RotaMessage, Span, Times},
};

/// `group_interval` of the rota's route.
const FLUSH: f64 = 30.0;

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    let Some(rota) = &facts.schedule.rota else { return };
    for alert in 0..rota.alerts.len() {
        (0..2).for_each(|role| pages(facts, rota, (alert, role), found));
        resolutions(facts, rota, alert, found);
    }
    facts.run.rota.iter().for_each(|it| on_duty(facts, rota, it, found));
}

/// Returns how long a working member needs to get an alert, flush it and have its turn.
fn page_time(facts: &Facts<'_>) -> f64 {
    Page::RESEND + FLUSH + facts.lateness() + 2.0 * facts.cluster.skew
}

/// Returns whether the members work during a period, and have all got an override before it.
fn is_faultless(facts: &Facts<'_>, rota: &Rota, span: Span) -> bool {
    is_calm(
        facts,
        Span { from: rota.substitute.map_or(span.from, |it| it.2.from.min(span.from)), ..span },
    )
}

/// Checks that the person on call (role 0) or the next one is paged in each shift and each round.
fn pages(facts: &Facts<'_>, rota: &Rota, (alert, role): (usize, usize), found: &mut Findings) {
    let (firing, skew) = (rota.alerts[alert], 2.0 * facts.cluster.skew);
    let excused = [rota.acknowledgement, rota.unreachable].into_iter().flatten();
    let unattended =
        Times::from_iter([firing]).minus(&excused.map(|it| it.1.widened(skew, skew)).collect());
    let needs = page_time(facts) + role as f64 * Rota::STEP;
    for shift in rota.shifts(facts.schedule.end) {
        let open = unattended.and(&Times::from_iter([shift.widened(0.0, -skew)]));
        for span in facts.cluster.ready.iter().flat_map(|it| Vec::from_iter(it.and(&open).iter())) {
            let knows = is_faultless(facts, rota, span);
            let receivers = [true, knows].map(|it| rota.on_duty(shift.from, it)[role]);
            let mut expect = |name, within: Span| {
                let is_page = |it: &RotaMessage| {
                    it.is_accepted
                        && within.contains(it.at)
                        && receivers.contains(&it.receiver)
                        && it.firing.contains(&alert)
                };
                if within.until < span.until {
                    found.case(name, within.until, facts.run.rota.iter().any(is_page), || {
                        format!("d{alert} to {receivers:?} in {within:?}: {rota:?}")
                    });
                }
            };
            let was_on = [true, knows]
                .iter()
                .any(|it| receivers.contains(&rota.on_duty(shift.from - 0.1, *it)[role]));
            let from = if was_on {
                firing.from
            } else {
                shift.from - skew - facts.schedule.latency - PROCESSING
            };
            expect("schedules: an unattended alert pages", Span::new(from, span.from + needs));
            let Some(period) = rota.repeat else { continue };
            for round in 0..(span.length() / period) as u32 {
                let from = span.from + f64::from(round) * period;
                expect("schedules: pages repeat", Span::new(from, from + period + needs));
            }
        }
    }
}

/// Checks that a message goes to somebody on duty, unless its only news are resolutions.
fn on_duty(facts: &Facts<'_>, rota: &Rota, message: &RotaMessage, found: &mut Findings) {
    let Facts { schedule, cluster, run, .. } = facts;
    let &RotaMessage { at, receiver, .. } = message;
    let earlier = run.rota.iter().filter(|it| it.receiver == receiver && it.at < at);
    let is_page = |alert: &&usize| {
        message.resolved.is_empty() || !earlier.clone().any(|it| it.firing.contains(alert))
    };
    let delay = cluster.gossip_time(at) + schedule.latency + schedule.disk_delay + PROCESSING;
    let decided = Span::new(at - delay, at).widened(2.0 * cluster.skew, 2.0 * cluster.skew);
    for alert in message.firing.iter().filter(is_page) {
        let since = Span::new(rota.alerts[*alert].from, at);
        if is_faultless(facts, rota, since)
            && !rota.unreachable.is_some_and(|it| it.1.overlaps(since))
        {
            let shifts = rota.shifts(schedule.end);
            let holds = shifts
                .iter()
                .any(|it| it.overlaps(decided) && rota.on_duty(it.from, true).contains(&receiver));
            found.case("schedules: no page outside of a shift", at, holds, || {
                format!("{message:?} {rota:?}")
            });
        }
    }
}

fn resolutions(facts: &Facts<'_>, rota: &Rota, alert: usize, found: &mut Findings) {
    let firing = rota.alerts[alert];
    for receiver in Rota::receivers() {
        let mut own = facts.run.rota.iter().filter(|it| it.receiver == receiver);
        let Some(page) = own.find(|it| it.firing.contains(&alert)) else { continue };
        // A short alert may be delivered after its end.
        let span = Span::new(firing.from, firing.until.max(page.at) + page_time(facts));
        if span.until <= facts.schedule.end
            && is_calm(facts, span)
            && !rota.unreachable.is_some_and(|it| it.1.overlaps(span))
        {
            let name = "schedules: everybody who was paged gets the resolution";
            let holds = own.any(|it| span.contains(it.at) && it.resolved.contains(&alert));
            found.case(name, span.until, holds, || format!("d{alert} to {receiver}: {rota:?}"));
        }
    }
}
