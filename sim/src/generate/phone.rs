//! Draws the pages of a schedule, and the faults of their polls.

use crate::{
    SimRng,
    schedule::{Page, Schedule, Span},
};

pub(super) fn add(schedule: &mut Schedule, rng: &mut SimRng, duration: f64) {
    for _ in 0..=rng.below(5) {
        let mut at = (rng.unit() * duration).floor() + 0.25;
        let firings = [(); 2].map(|()| {
            let firing = Span::new(at, at + rng.pick(&[20.0, 200.0, 500.0]));
            at = firing.until + rng.pick(&[4.0, 50.0, 200.0]);
            firing
        });
        let status = *rng.pick(&["delivered", "delivered", "undelivered", "sent"]);
        let reply_after = Some(*rng.pick(&[2, 30, 100, 260])).filter(|_| rng.happens(0.8));
        let reply_after = reply_after.filter(|_| status != "undelivered");
        let page = Page { firings, status: status.into(), reply_after };
        schedule.pages.extend((at < schedule.end).then_some(page));
    }
    for _ in 0..rng.below(3) {
        let from = rng.unit() * duration;
        schedule.poll_faults.push(Span::new(from, from + rng.unit() * 120.0));
    }
}
