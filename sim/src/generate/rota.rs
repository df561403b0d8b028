//! Draws an on-call schedule, with handoffs while its alerts fire.

use super::{Bounds, FaultKind};
use crate::{
    SimRng,
    schedule::{Rota, Schedule, Span},
};

/// Adds a rota with some probability.
pub(super) fn add(mut schedule: Schedule, bounds: &Bounds, probability: f64) -> Schedule {
    let rng = &mut SimRng::new(schedule.seed, 4822);
    if !rng.happens(probability) {
        return schedule;
    }
    let time = |rng: &mut SimRng| (rng.unit() * bounds.duration.min(schedule.end) * 0.7).floor();
    let span = |rng: &mut SimRng, fraction: f64| {
        let from = time(rng) + fraction;
        Span::new(from, from + rng.pick(&[20.0, 100.0, 400.0, 900.0]))
    };
    let mut rotations: Vec<f64> = (0..=rng.below(3)).map(|_| time(rng)).collect();
    rotations.extend(rng.happens(0.8).then(|| time(rng) - 3600.0));
    rotations.sort_by(f64::total_cmp);
    let [member, person, unreachable] =
        [schedule.members as u64, 3, 3].map(|it| rng.below(it) as usize);
    let may_fail = bounds.faults.contains(&FaultKind::Receivers);
    schedule.rota = Some(Rota {
        rotations,
        repeat: *rng.pick(&[None, Some(100.0), Some(240.0)]),
        is_per_group: rng.happens(0.5),
        alerts: (0..=rng.below(4)).map(|_| span(rng, 0.25)).collect(),
        substitute: rng.happens(0.5).then(|| (member, person, span(rng, 0.5))),
        acknowledgement: rng.happens(0.3).then(|| (member, span(rng, 0.75))),
        unreachable: (may_fail && rng.happens(0.3)).then(|| (unreachable, span(rng, 0.1))),
    });
    schedule
}
