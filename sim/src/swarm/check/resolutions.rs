//! Checks resolutions: no firing alert is notified as resolved, and the final status is correct.

use std::{collections::BTreeMap, time::Duration};

use campana_core::time::Instant;

use crate::swarm::{
    analysis::seconds,
    deliveries::{Deliveries, SentStatus},
    findings::Findings,
    member::Member,
    runner::Runner,
    truth::{Disruption, EVALUATION, Span},
};
use crate::{notification::Notification, receivers::Behaviour};

/// How long a Prometheus server with the default resend delay takes to post an alert again.
const REPOST_MAX: Duration = Duration::from_secs(75);

pub(super) fn check(runner: &Runner, deliveries: &Deliveries<'_>, findings: &mut Findings) {
    check_false(runner, deliveries, findings);
    check_last(runner, deliveries, findings);
    check_begun(runner, deliveries, findings);
}

/// Checks that no firing alert is notified as resolved, unless the sender could not know better.
fn check_false(runner: &Runner, deliveries: &Deliveries<'_>, findings: &mut Findings) {
    for (alert_index, alert) in runner.truth.alerts.iter().enumerate() {
        let updates = deliveries.statuses(&alert.label());
        for sent in updates.iter().filter(|sent| !sent.fires) {
            let Some(fire) = alert.firing_at(sent.at) else { continue };
            let host = sent.from.0 as usize;
            let age = runner.age_max(deliveries, host, sent.at);
            let decided = Span { from: sent.at, until: sent.at }.widened(age, Duration::ZERO);
            let known = runner.members[host].firing(alert_index);
            // Rule 6: a restored alert yields to a peer that sent it as firing after the shutdown.
            // Without such a peer, one that expired before the shutdown stays resolved (rule 5).
            let stopped = restored_from(&runner.members[host], alert_index, sent.at);
            let newer = stopped.map(|at| Span { from: fire.from.max(at), until: decided.from });
            // A notification that was sent behind a partition is unknown until that has healed.
            let is_cut_off = |update: &SentStatus| {
                runner.truth.disruptions.iter().any(|(when, disruption)| {
                    matches!(disruption, Disruption::Cut(inside)
                        if inside.contains(&update.from) != inside.contains(&sent.from))
                        && when.holds(Span { from: update.at, until: decided.until })
                })
            };
            let is_remembered = |update: &&SentStatus| {
                update.fires && !is_cut_off(update) && !runner.is_forgotten(update, decided.until)
            };
            let mut remembered = updates.iter().filter(is_remembered);
            let yields = newer.is_some_and(|newer| remembered.any(|update| newer.has(update.at)));
            let is_known = known.iter().any(|span| span.holds(decided));
            if is_known || yields {
                findings.false_resolutions += 1;
                findings.problems.push(format!(
                    "FALSE END: {} told to {} by {:?} at {:.1}, who had to know that it fires",
                    alert.label(),
                    deliveries.integration.server,
                    sent.from,
                    seconds(runner, sent.at)
                ));
            } else {
                findings.uninformed_resolutions += 1;
            }
        }
    }
}

/// Returns when a member's previous run ended, if it has just started and the alert's senders had
/// no time yet to post it.
fn restored_from(member: &Member, alert: usize, at: Instant) -> Option<Instant> {
    let mut runs = member.runs.iter().rev().skip_while(|run| run.span.from > at);
    let (run, previous) = (runs.next()?, runs.next()?);
    let is_posted =
        member.first_post_since(alert, run.span.from).is_some_and(|received_at| received_at <= at);
    (!is_posted && at.since(run.span.from) < REPOST_MAX).then_some(previous.span.until)
}

/// Checks that every resolved alert that was notified as firing was also notified as resolved by
/// the end of the run. The [comparison](crate::compare) checks the final state of firing alerts.
fn check_last(runner: &Runner, deliveries: &Deliveries<'_>, findings: &mut Findings) {
    let settings = &runner.mix.settings;
    let hosts = 0..runner.members.len() as u32;
    let is_reached = hosts.into_iter().any(|host| deliveries.integration.is_reached_by(host));
    if !deliveries.integration.send_resolved || !is_reached {
        return;
    }
    let end = runner.fleet.world.now();
    for (alert_index, alert) in runner.truth.alerts.iter().enumerate() {
        let over = alert.over_at(end).filter(|_| alert.firing_at(end).is_none());
        let last = deliveries.statuses(&alert.label()).last().filter(|last| last.fires);
        let (Some(over), Some(last)) = (over, last) else { continue };
        if runner.is_forgotten(last, end) {
            continue;
        }
        // The resolution of a muted alert is sent only with `resolve_muted`.
        let since = Span { from: last.at.min(over.until), until: end };
        let around = since.widened(EVALUATION * 2 + runner.truth.skew, Duration::ZERO);
        let is_silenced = runner
            .truth
            .silences
            .iter()
            .any(|silence| silence.name == alert.name && silence.span.meets(around));
        let is_inhibited = runner.source(alert).is_some_and(|source| {
            let around = around.widened(runner.truth.skew, Duration::ZERO);
            let mut members = runner.members.iter();
            members.any(|member| member.firing(source).iter().any(|span| span.meets(around)))
        });
        if (is_silenced || is_inhibited) && !settings.resolve_muted {
            continue;
        }
        findings.comparison.wrong_final += 1;
        let posts = runner.members.iter().enumerate().map(|(host, member)| {
            let updates = member.updates.get(alert_index).into_iter().flatten();
            let updates = updates.map(|update| {
                format!("{:.1}..{:.1}", seconds(runner, update.at), seconds(runner, update.end))
            });
            format!("\n    posts to member {host}: {}", updates.collect::<Vec<_>>().join(" "))
        });
        let posts: String = posts.collect();
        findings.problems.push(format!(
            "LAST WORD: {} is over since {:.1}, and {} heard last by {:?} at {:.1} that it fires\
             {posts}",
            alert.label(),
            seconds(runner, over.until),
            deliveries.integration.server,
            last.from,
            seconds(runner, last.at)
        ));
    }
}

/// Checks that no group starts with a resolved notification, unless its firing notification may
/// have been interrupted.
fn check_begun(runner: &Runner, deliveries: &Deliveries<'_>, findings: &mut Findings) {
    let mut begun = BTreeMap::new();
    for notification in &deliveries.notifications {
        let is_first = begun.insert(&notification.group, ()).is_none();
        if !is_first || !notification.firing.is_empty() {
            continue;
        }
        // A sender that dies mid-request, or gets an error or no response, cannot know whether the
        // notification was delivered. The end of a flush can also interrupt a rejection.
        let earlier =
            deliveries.unconfirmed.iter().take_while(|earlier| earlier.at < notification.at);
        let mut earlier = earlier.filter(|earlier| earlier.group == notification.group);
        let is_unconfirmed = earlier.any(|earlier| !earlier.firing.is_empty());
        // A refused connection leaves no record at the receiver.
        let refuses = matches!(deliveries.integration.fault, Some((Behaviour::Refuses, _)));
        if !is_unconfirmed && !refuses && !may_be_cut_off(runner, deliveries, notification) {
            findings.problems.push(format!(
                "END BEFORE BEGINNING: {} told to {} at {:.1}",
                notification.group,
                deliveries.integration.server,
                seconds(runner, notification.at)
            ));
        }
    }
}

/// Returns whether a member went down or the receiver failed between the start of a notification's
/// resolved alerts and that notification.
fn may_be_cut_off(
    runner: &Runner,
    deliveries: &Deliveries<'_>,
    notification: &Notification,
) -> bool {
    let over = runner.truth.alerts.iter().filter(|it| notification.resolved.contains(&it.label()));
    let fires = over.filter_map(|alert| alert.over_at(notification.at));
    let Some(begun) = fires.map(|fire| fire.from).min() else { return false };
    let since = Span { from: begun, until: notification.at };
    let mut disruptions = runner.truth.disruptions.iter();
    disruptions.any(|(when, what)| match what {
        Disruption::Down(_) => since.has(when.from),
        Disruption::Receiver => deliveries.index == 0 && when.meets(since),
        _ => false,
    })
}
