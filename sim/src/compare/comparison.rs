//! The two sides of a comparison, and their description in a violation.

use std::fmt::Write as _;

use super::knowledge::Knowledge;
use crate::{
    model::{self, Prediction},
    rng::SimRng,
    rules,
    schedule::{Attempt, Schedule},
};

/// The maximum number of attempts that the description of a violation lists for each side.
const LISTED_MAX: usize = 40;

/// A schedule with the attempts of campana and of the model.
#[derive(Debug)]
pub struct Comparison<'a> {
    pub(crate) schedule: &'a Schedule,
    /// campana's attempts, in order.
    pub(crate) actual: &'a [Attempt],
    pub(crate) knowledge: Knowledge<'a>,
    pub(super) prediction: Prediction,
}

impl<'a> Comparison<'a> {
    /// Plays the model. `actual` has campana's attempts in order; `seed` drives the model's
    /// backoff.
    pub fn new(schedule: &'a Schedule, actual: &'a [Attempt], seed: u64) -> Self {
        let mut random = SimRng::new(seed, 11);
        let prediction = model::predict(schedule, &mut || random.unit());
        Self { schedule, actual, knowledge: Knowledge::new(schedule), prediction }
    }

    /// Returns how much later than the model campana may always be.
    pub(crate) fn lateness_max(&self) -> f64 {
        let peer_timeouts = self.schedule.members as f64 * self.schedule.settings.peer_timeout;
        rules::LATENESS_MAX.as_secs_f64() + peer_timeouts
    }

    /// Describes a violation with everything that concerns an alert at a webhook.
    pub(crate) fn describe(&self, headline: &str, alert: usize, webhook: usize) -> String {
        let schedule = self.schedule;
        let (it, hook) = (&schedule.alerts[alert], &schedule.webhooks[webhook]);
        let mut text = format!("{headline} ({} at webhook {webhook})", it.label());
        let mut line = |line: String| {
            write!(text, "\n    {line}").expect("writing to a string cannot fail");
        };
        line(format!("{} members, {:?}", schedule.members, schedule.settings));
        line(format!("episodes {:?}, the run ends at {:.1}", it.episodes, schedule.end));
        for member in 0..schedule.members {
            let firing = self.knowledge.firing(member, alert);
            let muted = self.knowledge.muted(member, alert);
            line(format!("member {member}: firing {firing:?}, possibly muted {muted:?}"));
        }
        line(format!("{hook:?}"));
        schedule.outages.iter().for_each(|outage| line(format!("{outage:?}")));
        line(format!(
            "partitions {:?}, reloads {:?}, clock skew {:.1}",
            schedule.partitions, schedule.reloads, schedule.clock_skew
        ));
        let expected: Vec<&Attempt> = self.prediction.attempts.iter().map(|(it, _)| it).collect();
        for (name, attempts) in [("model", expected), ("campana", self.actual.iter().collect())] {
            let concerned = |of: &&Attempt| of.group == it.group && of.webhook == webhook;
            let attempts: Vec<&Attempt> = attempts.into_iter().filter(concerned).collect();
            let is_same = |a: &&Attempt, b: &&Attempt| {
                (a.member, &a.firing, &a.resolved, a.response)
                    == (b.member, &b.firing, &b.resolved, b.response)
            };
            for run in attempts.chunk_by(is_same).take(LISTED_MAX) {
                line(format!("{name:7} {}", describe_attempts(schedule, run)));
            }
        }
        text
    }
}

/// Returns whether the last accepted notification with an alert had it firing, and that attempt.
pub(crate) fn last_status<'a>(
    attempts: impl DoubleEndedIterator<Item = &'a Attempt>,
    alert: usize,
    until: f64,
) -> Option<(bool, &'a Attempt)> {
    attempts.rev().filter(|it| it.at <= until && it.response.is_success()).find_map(|it| {
        let is_firing = it.firing.contains(&alert);
        (is_firing || it.resolved.contains(&alert)).then_some((is_firing, it))
    })
}

/// Describes one or more equal attempts in a line.
pub(crate) fn describe_attempts(schedule: &Schedule, run: &[&Attempt]) -> String {
    let Attempt { at, member, webhook, firing, resolved, response, .. } = run[0];
    let labels = |alerts: &[usize]| {
        alerts.iter().map(|it| schedule.alerts[*it].label()).collect::<Vec<_>>().join(" ")
    };
    let repeats = match run {
        [_, .., last] => format!(", {} times until {:.3}", run.len(), last.at),
        _ => String::new(),
    };
    format!(
        "{at:9.3} member {member} to webhook {webhook}: firing [{}] resolved [{}] \
         {response:?}{repeats}",
        labels(firing),
        labels(resolved)
    )
}
