//! Checks of a delivery schedule that need no model: resolutions, duplicates, muting and the
//! fallback receiver.

use std::collections::BTreeMap;

use super::test_case::TestCase;
use crate::{
    compare::{Comparison, Report, describe_attempts, last_status},
    rules,
    schedule::{Attempt, OutageKind, Schedule, Span},
};

/// How long a request may be in flight, or a silence on its way to a peer.
const IN_FLIGHT: f64 = 1.0;

pub(super) fn check(
    test_case: &TestCase,
    run: &Comparison<'_>,
    fallback: &[Attempt],
    report: &mut Report,
) {
    for attempt in run.actual.iter().chain(fallback) {
        check_content(run, attempt, report);
    }
    check_duplicates(run, report);
    if let (Some(after), Some(first)) = (test_case.fallback_after, fallback.first()) {
        check_fallback_start(run, after, first, report);
    }
    for alert in 0..run.schedule.alerts.len() {
        for webhook in 0..run.schedule.webhooks.len() {
            let attempts = run.actual.iter().filter(|it| it.webhook == webhook);
            if run.schedule.webhooks[webhook].send_resolved
                && let Some((true, last)) = last_status(attempts, alert, run.schedule.end)
            {
                check_resolved(run, alert, last, report);
            }
        }
        if let Some(after) = test_case.fallback_after {
            check_fallback(run, alert, after, fallback, report);
        }
    }
}

fn complain(
    run: &Comparison<'_>,
    what: &str,
    alert: usize,
    attempt: &Attempt,
    report: &mut Report,
) {
    let headline = format!("{what}: {}", describe_attempts(run.schedule, &[attempt]).trim_start());
    // For the fallback receiver, the history of the first webhook is shown.
    let webhook = attempt.webhook % run.schedule.webhooks.len();
    report.problems.push(run.describe(&headline, alert, webhook));
}

/// No request has an alert as resolved that fires at its sender (rule 5), or a muted one as firing.
fn check_content(run: &Comparison<'_>, attempt: &Attempt, report: &mut Report) {
    let schedule = run.schedule;
    let covers = |span: &Span| span.from < attempt.at - IN_FLIGHT && attempt.at < span.until;
    for &alert in &attempt.resolved {
        let is_known = run.knowledge.firing(attempt.member, alert).iter().any(covers);
        let is_kept = run.knowledge.kept(attempt.member, alert).iter().any(covers);
        if is_known || is_kept && schedule.alerts[alert].episodes.iter().any(covers) {
            complain(run, "FALSE RESOLUTION", alert, attempt, report);
        }
    }
    for &alert in &attempt.firing {
        let it = &schedule.alerts[alert];
        let is_silenced = schedule.silences.iter().any(|(group, span)| {
            // An outage can lose a silence, or keep it from reaching a peer.
            let may_lose = schedule.outages.iter().any(|outage| {
                let is_early = outage.span.from < span.from + IN_FLIGHT;
                outage.span.until > span.from && (is_early || outage.kind == OutageKind::NewDisk)
            });
            *group == it.group && covers(span) && !may_lose
        });
        let is_inhibited = it
            .source
            .is_some_and(|source| run.knowledge.firing(attempt.member, source).iter().any(covers));
        if is_silenced || is_inhibited {
            complain(run, "MUTED", alert, attempt, report);
        }
    }
}

/// Healthy members deliver a notification once, however long their queue is (rule 6).
fn check_duplicates(run: &Comparison<'_>, report: &mut Report) {
    let schedule = run.schedule;
    let settings = schedule.settings;
    let mut last: BTreeMap<(usize, usize), &Attempt> = BTreeMap::new();
    for attempt in run.actual.iter().filter(|_| schedule.outages.is_empty()) {
        let webhook = &schedule.webhooks[attempt.webhook];
        let is_slow = schedule.members > 1 && webhook.response_time + 0.5 > settings.peer_timeout;
        if !webhook.faults.is_empty() || webhook.rate_limit.is_some() || is_slow {
            continue;
        }
        let Some(before) = last.insert((attempt.group, attempt.webhook), attempt) else { continue };
        let between = Span::new(before.at - IN_FLIGHT, attempt.at);
        let has_changed = |alert: &usize| {
            let mut muted = (0..schedule.members).flat_map(|it| run.knowledge.muted(it, *alert));
            schedule.alerts[*alert].episodes.iter().any(|it| between.contains(it.from))
                || muted.any(|span| span.overlaps(between))
        };
        let mut alerts = attempt.firing.iter().chain(&attempt.resolved);
        if (&before.firing, &before.resolved) == (&attempt.firing, &attempt.resolved)
            && between.length() + run.lateness_max() < settings.repeat_interval
            && let Some(alert) = alerts.clone().next()
            && !alerts.any(has_changed)
        {
            complain(run, "DUPLICATE", *alert, attempt, report);
        }
    }
}

/// A webhook does not end with an alert as firing that has resolved. `last` showed it as firing.
fn check_resolved(run: &Comparison<'_>, alert: usize, last: &Attempt, report: &mut Report) {
    let schedule = run.schedule;
    let Some(episode) = schedule.alerts[alert].episodes.last() else { return };
    let since = Span::new(last.at.min(episode.until) - IN_FLIGHT, schedule.end);
    // The resolution of a muted alert is not sent.
    let mut muted = (0..schedule.members).flat_map(|member| run.knowledge.muted(member, alert));
    if episode.until.is_finite()
        && !muted.any(|span| span.overlaps(since))
        && !is_lost(run, alert, last)
    {
        report.wrong_final += 1;
        let what = "FINAL STATE: the alert has resolved, and the last notification was";
        complain(run, what, alert, last, report);
    }
}

/// Returns whether new disks can have erased the alert or the record of a notification. The alert
/// needs one member that keeps it and can reach the webhook; the record needs its sender.
fn is_lost(run: &Comparison<'_>, alert: usize, sent: &Attempt) -> bool {
    let Schedule { webhooks, members, .. } = run.schedule;
    let is_replaced = |member: usize, since: f64| {
        let mut outages = run.schedule.outages_of(member);
        outages.any(|it| it.kind == OutageKind::NewDisk && it.span.from > since)
    };
    let keeps = |member: usize| {
        let reaches =
            webhooks.get(sent.webhook).is_none_or(|it| !it.is_unreachable(member, sent.group));
        let firing = run.knowledge.firing(member, alert);
        reaches && firing.last().is_some_and(|span| !is_replaced(member, span.from))
    };
    is_replaced(sent.member, sent.at - IN_FLIGHT) || !(0..*members).any(keeps)
}

/// Rule 7: the first fallback notification needs an episode that no webhook accepted for `after`.
/// Further alerts may then join without waiting as long.
fn check_fallback_start(run: &Comparison<'_>, after: f64, first: &Attempt, report: &mut Report) {
    let is_overdue = |alert: usize| {
        run.schedule.alerts[alert].episodes.iter().any(|episode| {
            let waiting = Span::new(episode.from, episode.from + after);
            let is_acknowledged = |it: &Attempt| {
                let answered = it.at + run.duration(it);
                it.response.is_success()
                    && it.firing.contains(&alert)
                    && waiting.contains(it.at)
                    && waiting.contains(answered)
                    && !run.schedule.outages.iter().any(|outage| outage.span.from < first.at)
            };
            waiting.until <= first.at && !run.actual.iter().any(is_acknowledged)
        })
    };
    // An alert that was delivered can be owed again, after a resolved notification of its group.
    let has_failed_everywhere = |alert: &usize| {
        (0..run.schedule.webhooks.len()).all(|webhook| {
            let mut early = run.actual.iter().take_while(|it| it.at + after < first.at + IN_FLIGHT);
            early.any(|it| {
                it.webhook == webhook && !it.response.is_success() && it.firing.contains(alert)
            })
        })
    };
    if let Some(&alert) = first.firing.first()
        && !first.firing.iter().any(has_failed_everywhere)
        && !(0..run.schedule.alerts.len()).any(is_overdue)
    {
        complain(run, "FALLBACK TOO EARLY", alert, first, report);
    }
}

/// Rule 7: the fallback receiver gets an alert that no webhook accepts for `after`, and later its
/// resolution.
fn check_fallback(
    run: &Comparison<'_>,
    alert: usize,
    after: f64,
    fallback: &[Attempt],
    report: &mut Report,
) {
    let schedule = run.schedule;
    let has_alert = |it: &&Attempt| it.firing.contains(&alert);
    let episodes = &schedule.alerts[alert].episodes;
    if let Some((true, last)) = last_status(fallback.iter(), alert, schedule.end) {
        check_resolved(run, alert, last, report);
    }
    // The timer starts when the alert is due at every webhook.
    let first_at = |webhook| run.actual.iter().filter(has_alert).find(|it| it.webhook == webhook);
    let firsts: Option<Vec<&Attempt>> = (0..schedule.webhooks.len()).map(first_at).collect();
    let latest = firsts.into_iter().flatten().max_by(|a, b| a.at.total_cmp(&b.at));
    let Some(failed) = latest else { return };
    let due = failed.at + run.duration(failed) + after;
    let deadline = due + rules::FALLBACK_INTERVAL.as_secs_f64() + run.lateness_max();
    let waiting = Span::new(episodes[0].from, deadline);
    let mut attempts = run.actual.iter().chain(fallback).filter(has_alert);
    let mut muted = (0..schedule.members).flat_map(|member| run.knowledge.muted(member, alert));
    if deadline < schedule.end
        && !attempts.any(|it| it.at <= deadline && it.response.is_success())
        && !muted.any(|span| span.overlaps(waiting))
        && !schedule.outages.iter().any(|outage| outage.span.overlaps(waiting))
    {
        let what = format!("FALLBACK MISSING: nothing by {deadline:.3} after");
        complain(run, &what, alert, failed, report);
    }
}
