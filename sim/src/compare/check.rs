//! Checks campana's deliveries against the deadlines, and the final status at each webhook.

use super::{
    comparison::{Comparison, last_status},
    deadline::Case,
    report::{Allowance, Release, Report},
};
use crate::{
    model::Origin,
    rules,
    schedule::{Attempt, Schedule, Span},
};

impl Comparison<'_> {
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
}
