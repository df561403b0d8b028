//! Compares campana's deliveries with those of the [reference model](crate::model).
//!
//! Every firing episode that the model delivers, campana must deliver too, at most 10 s plus one
//! peer timeout per member later. Each further [`Allowance`] is counted when it is needed. At the
//! end of a run, a webhook must not show an alert as resolved that still fires.

mod deadline;
mod knowledge;
mod report;

use std::fmt::Write as _;

use self::deadline::Case;
pub(crate) use self::knowledge::Knowledge;
pub use self::report::{Allowance, Release, Report};
use crate::{
    model::{self, Origin, Prediction},
    rng::Chance,
    rules,
    schedule::{Attempt, Schedule, Span},
};

/// The most attempts that the description of a violation lists for each side.
const LISTED_MAX: usize = 40;

/// A schedule with the attempts of campana and of the model.
#[derive(Debug)]
pub struct Comparison<'a> {
    pub(crate) schedule: &'a Schedule,
    /// campana's attempts, in order.
    pub(crate) actual: &'a [Attempt],
    pub(crate) knowledge: Knowledge<'a>,
    prediction: Prediction,
}

impl<'a> Comparison<'a> {
    /// Plays the model. `actual` has campana's attempts in order; `seed` drives the model's
    /// backoff.
    pub fn new(schedule: &'a Schedule, actual: &'a [Attempt], seed: u64) -> Self {
        let mut random = Chance::new(seed, 11);
        let prediction = model::predict(schedule, &mut || random.unit());
        Self { schedule, actual, knowledge: Knowledge::new(schedule), prediction }
    }

    /// Checks every episode at every webhook.
    pub fn check(&self) -> Report {
        let mut report = Report::default();
        for (index, alert) in self.schedule.alerts.iter().enumerate() {
            let of_group = |attempt: &Attempt| attempt.group == alert.group;
            let actual: Vec<&Attempt> = self.actual.iter().filter(|it| of_group(it)).collect();
            let expected: Vec<&(Attempt, Origin)> =
                self.prediction.attempts.iter().filter(|(it, _)| of_group(it)).collect();
            for webhook in 0..self.schedule.webhooks.len() {
                let actual: Vec<&Attempt> =
                    actual.iter().copied().filter(|it| it.webhook == webhook).collect();
                for (number, episode) in alert.episodes.iter().enumerate() {
                    let next = alert.episodes.get(number + 1).map_or(f64::INFINITY, |it| it.from);
                    let period = Span::new(episode.from, next);
                    let first = expected.iter().find(|(it, origin)| {
                        it.webhook == webhook
                            && it.response.is_success()
                            && it.firing.contains(&index)
                            && self.knowledge.is_posted(it.member, index, period, origin.flushed_at)
                    });
                    if let Some((expected, origin)) = first {
                        let origin = *origin;
                        let case = Case { alert: index, period, expected, origin, actual: &actual };
                        self.check_episode(&case, &mut report);
                    }
                }
                self.check_still_firing(index, webhook, &actual, &mut report);
            }
        }
        report
    }

    fn check_episode(&self, case: &Case<'_>, report: &mut Report) {
        report.episodes += 1;
        let delivered = case.actual.iter().find(|it| {
            it.at >= case.period.from && it.response.is_success() && it.firing.contains(&case.alert)
        });
        let delivered_at = delivered.map_or(f64::INFINITY, |it| it.at);
        if delivered_at <= case.expected.at + self.lateness_max() {
            report.on_time += 1;
            return;
        }
        if self.is_merged(case) {
            report.released[Release::Merged as usize] += 1;
            return;
        }
        let deadline = match self.deadline(case, delivered_at, &Allowance::ALL) {
            Ok(deadline) => deadline,
            Err(None) => return report.needed[Allowance::Phase as usize] += 1,
            Err(Some(release)) => return report.released[release as usize] += 1,
        };
        if delivered_at <= deadline {
            for allowance in self.fewest_allowances(case, delivered_at) {
                report.needed[allowance as usize] += 1;
            }
        } else if deadline > self.schedule.end {
            report.released[Release::RunEnded as usize] += 1;
        } else {
            let what = if delivered.is_some() {
                report.late += 1;
                format!("LATE: delivered at {delivered_at:.3}")
            } else {
                report.missed += 1;
                "MISSED: never delivered".to_owned()
            };
            let headline = format!(
                "{what}; the model delivered at {:.3}, the deadline was {deadline:.3}",
                case.expected.at
            );
            report.problems.push(self.describe(&headline, case.alert, case.expected.webhook));
        }
    }

    /// Returns a smallest set of allowances that makes a delivery timely.
    fn fewest_allowances(&self, case: &Case<'_>, delivered_at: f64) -> Vec<Allowance> {
        let subsets = (1..1u32 << Allowance::ALL.len()).map(|bits| {
            let all = Allowance::ALL.into_iter();
            all.filter(|it| bits & (1 << *it as u32) != 0).collect::<Vec<_>>()
        });
        let suffices = |allowed: &Vec<Allowance>| {
            self.deadline(case, delivered_at, allowed).is_ok_and(|it| delivered_at <= it)
        };
        subsets.filter(suffices).min_by_key(Vec::len).unwrap_or_default()
    }

    /// Returns how much later than the model campana may always be.
    pub(crate) fn lateness_max(&self) -> f64 {
        let peer_timeouts = self.schedule.members as f64 * self.schedule.settings.peer_timeout;
        rules::LATENESS_MAX.as_secs_f64() + peer_timeouts
    }

    /// Checks that a webhook shows an alert as firing that a member has long known to fire (rule
    /// 6).
    fn check_still_firing(
        &self,
        alert: usize,
        webhook: usize,
        actual: &[&Attempt],
        report: &mut Report,
    ) {
        let Schedule { settings, end, .. } = *self.schedule;
        let last = last_status(actual.iter().copied(), alert, end);
        if last.is_some_and(|(is_firing, _)| is_firing) {
            return;
        }
        let takes = settings.group_wait.max(settings.group_interval) + self.lateness_max();
        let since = end - takes - rules::RETRY_INTERVAL_MAX.as_secs_f64();
        let group = self.schedule.alerts[alert].group;
        let knows = |member: usize| {
            let spans = self.knowledge.notifiable(member, alert);
            // A restored alert that was not posted again yields to a peer's newer log entry.
            let returned = self.schedule.outages_of(member).last().map(|it| it.span.until);
            let is_restored = returned.is_some_and(|at| {
                !self.knowledge.is_posted(member, alert, Span::new(at, f64::INFINITY), since)
            });
            let may_yield = is_restored && self.schedule.members > 1;
            !may_yield
                && !self.schedule.webhooks[webhook].is_unreachable(member, group)
                && spans.iter().any(|span| span.from <= since && span.until > end)
        };
        if last.is_none_or(|(_, attempt)| attempt.at <= end - takes)
            && (0..self.schedule.members).any(knows)
        {
            report.wrong_final += 1;
            let headline = "FINAL STATE: the alert fires, and the webhook does not show it";
            report.problems.push(self.describe(headline, alert, webhook));
        }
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
