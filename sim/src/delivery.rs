//! Small random schedules with the faults that concern delivery.
//!
//! They have what the [swarm](crate::swarm) lacks: short alerts, alerts that are posted once or to
//! one member, webhooks that refuse some groups, rate limits, `Retry-After`, storms, fallback
//! receivers, reloads, new disks and pauses. Clocks, disks and the network between members work.

mod check;
mod generate;
mod play;
mod sender;
mod test_case;

use std::time::Duration;

pub use self::sender::{Ending, Sender};
use crate::compare::{Comparison, Report, describe_attempts};

/// The result of one schedule.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The comparison with the model, and the violations of all checks.
    pub report: Report,
    /// The digest of the trace.
    pub digest: u64,
    /// The schedule and campana's attempts, if they were asked for.
    pub timeline: Vec<String>,
    /// The simulated time.
    pub virtual_time: Duration,
}

/// How much an [`Outcome`] records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Detail {
    /// No timeline.
    None,
    /// The schedule and the attempts.
    Timeline,
    /// Also every packet, log line and file.
    Trace,
}

/// Generates the schedule of a seed, plays it against campana and the model, and checks the result.
/// Faults act for `duration` at most.
///
/// # Errors
/// A member does not start or rejects a request.
pub fn run(seed: u64, duration: Duration, detail: Detail) -> Result<Outcome, String> {
    let test_case = generate::generate(seed, duration.as_secs_f64());
    let played = play::play(&test_case, seed, detail == Detail::Trace)?;
    let comparison = Comparison::new(&test_case.schedule, &played.attempts, seed);
    let mut report = comparison.check();
    check::check(&test_case, &comparison, &played.fallback, &mut report);
    let mut lines: Vec<(f64, String)> = Vec::new();
    if detail != Detail::None {
        let schedule = &test_case.schedule;
        lines.extend(schedule.events().iter().map(|(at, it)| (*at, format!("{at:9.3} {it:?}"))));
        let attempts = played.attempts.iter().chain(&played.fallback);
        lines.extend(attempts.map(|it| (it.at, describe_attempts(schedule, &[it]))));
        for (at, line) in played.world.trace().lines() {
            let at = played.world.age_at(*at).as_secs_f64();
            lines.push((at, format!("{at:9.3}   {line}")));
        }
        lines.sort_by(|a, b| a.0.total_cmp(&b.0));
    }
    Ok(Outcome {
        report,
        digest: played.world.trace().digest(),
        timeline: lines.into_iter().map(|(_, line)| line).collect(),
        virtual_time: played.world.age(),
    })
}
