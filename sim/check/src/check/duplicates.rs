//! Duplicates: every notification has news for its webhook, or is a repeat that is due.

use super::{Allowance, Findings, deadline::Path, escalation, findings::first};
use crate::{
    facts::{Facts, PROCESSING},
    rules,
    schedule::{Attempt, Layout, Response, Span},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for (index, it) in facts.run.attempts.iter().enumerate().filter(|it| it.1.response.is_success())
    {
        let unchanged = it.alerts().map(|alert| {
            let before = facts.previous(it, alert)?;
            let path = Path::new(facts, it.webhook, alert, it.member);
            // The numbers of an integration share one time of their last notification.
            let decided = facts.decided(it);
            let mut shared = facts.other_numbers(it.webhook).filter_map(|other| {
                facts.deliveries(other, alert).rfind(|old| old.at < decided.from)
            });
            let is_due =
                it.fires(alert) && shared.any(|old| old.fires(alert) && is_repeat(&path, old, it));
            (!is_due && !is_news(&path, before, it)).then_some((path, before))
        });
        let holds = unchanged.collect::<Option<Vec<_>>>().is_none_or(|all| {
            let allowance = all.iter().find_map(|(path, before)| allowance(path, before, it));
            found.duplicates.extend(allowance.map(|it| (index, explain(it))));
            found.excuses(allowance)
        });
        let alert = it.alerts().next().expect("a notification has alerts");
        found.require(facts, "duplicates: a notification has news", (it, alert), holds);
    }
}

/// Returns the cause of a duplicate, for the timeline.
fn explain(allowance: Allowance) -> &'static str {
    match allowance {
        Allowance::Unreachable => {
            "cut off from its peer, a member notifies rather than risk a missed page"
        }
        Allowance::Reload => "a reload has changed the group or the integration",
        Allowance::Muted => "the alert was muted since the last notification",
        Allowance::PeerOverride => "a peer has dropped the alert from the notification log",
        Allowance::SeparateCounts => "the members count this escalation from different times",
        Allowance::EntryExpired => "the log entry of the last notification has expired",
        Allowance::Unconfirmed => "the result of an earlier request is unknown",
        Allowance::StateLost => "a crash has lost the log entry of the last notification",
        Allowance::Summary => "it overlaps with a peer's summary",
        Allowance::ConcurrentRetries => "two members retried when the receiver recovered",
        Allowance::SlowResponse => "the response to a peer took longer than the peer timeout",
        other => unreachable!("{other:?} allows no duplicate"),
    }
}

/// Returns whether an alert justifies an attempt, although the webhook has had it `before`.
fn is_news(path: &Path<'_>, before: &Attempt, attempt: &Attempt) -> bool {
    let Path { facts, alert, state, .. } = *path;
    let (decided, skew) = (facts.decided(attempt), 2.0 * facts.cluster.skew);
    let between = Span::new(facts.decided(before).from - skew, decided.until);
    if before.fires(alert) != attempt.fires(alert) {
        return true;
    }
    // A new destination gets the firing alerts, once (rule 1).
    if attempt.fires(alert) && attempt.is_redirected && !before.is_redirected {
        return true;
    }
    if !attempt.fires(alert) {
        // It closes the group, or the alert fired and ended between two flushes.
        return attempt.firing.is_empty() && !before.firing.is_empty()
            || state.firing.kept.may.overlaps(between)
            || state
                .firing
                .posts
                .iter()
                .any(|it| between.contains(it.at) && between.contains(it.times.from));
    }
    let has_refired = facts.states[alert].iter().enumerate().any(|(member, it)| {
        let fires_again = |end: Span| {
            state.notifiable.may.overlaps(Span::new(end.from, between.until))
                && state.firing.valid.may.next(end.until) > between.from
        };
        it.firing.ends().iter().filter(|end| end.from < between.until).any(fires_again)
            || facts
                .cluster
                .new_starts(member, &it.firing)
                .any(|it| between.widened(facts.tick(), 0.0).contains(it.at))
    });
    // The earlier sender may have known only a previous firing.
    let known =
        facts.states[alert][before.member].firing.last_post(between.from + skew + PROCESSING);
    let restarts =
        facts.cluster.new_starts(path.member, &state.firing).filter(|it| it.at < decided.until);
    let is_newer = restarts
        .map(|it| it.times.from)
        .chain(state.firing.started_at(decided.until))
        .reduce(f64::max)
        .zip(known)
        .is_some_and(|(started, known)| started + skew > known.at);
    has_refired
        || is_newer
        || is_repeat(path, before, attempt)
        || escalation::may_fall_due(path, between)
}

/// Returns whether an attempt is a due repeat of a notification `before` it.
fn is_repeat(path: &Path<'_>, before: &Attempt, attempt: &Attempt) -> bool {
    let (Path { facts, state, .. }, decided) = (*path, path.facts.decided(attempt));
    let since = facts.decided(before).from - 2.0 * facts.cluster.skew;
    decided.until - since >= facts.settings.repeat_interval
        && state.notifiable.may.minus(&state.acknowledged.must).overlaps(decided)
}

fn allowance(path: &Path<'_>, before: &Attempt, attempt: &Attempt) -> Option<Allowance> {
    let Path { facts, webhook, alert, .. } = *path;
    let between = Span::new(facts.decided(before).from, attempt.at);
    let is_restored = |it: &Attempt| {
        let posted =
            facts.states[alert][it.member].firing.last_post(it.at).map_or(it.at, |it| it.at);
        !facts.cluster.running[it.member].covers(Span::new(posted, it.at))
    };
    let carried_until = before.at + 2.0 * (facts.settings.repeat_interval + facts.flush_timeout());
    // A notification without the alert closes the group, overrides a restored alert, or drops one
    // that it has carried for long enough (rule 6).
    let closes = |it: &Attempt| {
        facts.schedule.members > 1
            && !it.fires(alert)
            && between.contains(facts.finished(it))
            && (is_restored(it)
                || it.firing.is_empty()
                || it.member != attempt.member && it.at > carried_until)
    };
    // Without `send_resolved`, a member closes a group without a request.
    let closes_silently = |peer: usize| {
        let finds_none = |flush: &Span| {
            let decided = flush.widened(0.0, facts.lateness() + facts.flush_timeout());
            // A step's receiver need not have the other alerts.
            let fires = |it: usize| {
                (it == alert || facts.role(webhook).is_routed())
                    && facts.states[it][peer].notifiable.must.covers(decided)
            };
            // Like a resolution, it can also be concurrent with the earlier notification.
            let is_concurrent = || {
                facts.states[alert][peer].firing.ends().overlaps(flush.widened(facts.tick(), 0.0))
                    && between.contains(
                        facts.cluster.spread(peer, flush.until)[before.member]
                            .next(flush.until)
                            .min(attempt.at - PROCESSING),
                    )
                    && decided.widened(0.0, rules::CLOCK_SKEW_MAX).overlaps(between)
            };
            (decided.overlaps(between) || is_concurrent()) && !facts.siblings(alert).any(fires)
        };
        // The flushes of a digest are not logged. It closes when one of its alerts has ended.
        let mut flushes = facts.flushes(webhook, alert, peer);
        if facts.role(webhook).is_fallback() {
            let ends =
                facts.states.iter().flat_map(|it| Vec::from_iter(it[peer].firing.ends().iter()));
            flushes = ends.map(|it| it.widened(0.0, rules::FALLBACK_INTERVAL)).collect();
        }
        !facts.schedule.webhooks[webhook].send_resolved && flushes.iter().any(finds_none)
    };
    // A new group on a member drops the alerts from before that member's start.
    let drops = |peer: usize| {
        let posted = facts.states[alert][before.member].firing.last_post(before.at);
        let fired = posted.filter(|_| is_restored(before)).map_or(before.at, |it| it.at);
        let starts = |other: usize| {
            let valid = &facts.states[other][peer].firing.valid.may;
            valid.iter().any(|it| between.contains(it.from))
        };
        // That includes the alert itself, if the member has run for its validity period without it.
        let (own, running) = (&facts.states[alert][peer].firing, &facts.cluster.running[peer]);
        let arrives_late = own.posts.iter().any(|it| {
            let validity = Span::new(it.at - (it.times.until - it.at), it.at - PROCESSING);
            between.contains(it.at)
                && it.fires()
                && !it.has_start
                && running.covers(validity)
                && !own.valid.must.overlaps(validity)
        });
        !running.covers(Span::new(fired, attempt.at))
            && (arrives_late || !own.valid.must.overlaps(between))
            && facts.siblings(alert).any(starts)
    };
    // A route that gets an earlier key back finds its old log entry.
    let moved = facts.cluster.with_config(attempt.member, |it| it.layout == Layout::Moved);
    let mut peers = (0..facts.schedule.members).filter(|it| *it != attempt.member);
    first([
        (
            Allowance::Reload,
            !attempt.fires(alert) && moved.may.minus(&moved.must).overlaps(between),
        ),
        // An alert that was left out is sent again.
        (Allowance::Muted, facts.anywhere(alert, |it| &it.muted.may).overlaps(between)),
        (
            Allowance::PeerOverride,
            attempt.fires(alert)
                && (facts.attempts(webhook, alert).any(closes)
                    || peers.any(|it| closes_silently(it) || drops(it))),
        ),
        (Allowance::Unreachable, refires_in_partition(path, between)),
        (Allowance::SeparateCounts, escalation::may_have_restarted(path, between)),
    ])
    .or_else(|| uncertainty(facts, before, attempt))
}

/// Returns whether a member sees an alert fire again during a partition, and so no longer trusts
/// its last notification (rule 6).
fn refires_in_partition(path: &Path<'_>, period: Span) -> bool {
    let Path { facts, alert, .. } = *path;
    let mut later = facts.states[alert].iter().flat_map(|it| it.firing.kept.may.iter().skip(1));
    later.any(|it| {
        period.contains(it.from)
            && facts.schedule.partitions.iter().any(|cut| cut.span.contains(it.from))
    })
}

/// Returns why the sender of an attempt may not know the state in which an earlier notification
/// and the requests since then have left the webhook.
pub(super) fn uncertainty(
    facts: &Facts<'_>,
    before: &Attempt,
    attempt: &Attempt,
) -> Option<Allowance> {
    let (cluster, decided) = (&facts.cluster, facts.decided(attempt));
    let between = Span::new(facts.decided(before).from, decided.until);
    if before.is_regrouped != attempt.is_regrouped
        || facts.regrouping(attempt.webhook).overlaps(between.widened(facts.lateness(), 0.0))
        || is_contested(facts, before, attempt)
    {
        return Some(Allowance::Reload);
    }
    // An expired entry is not passed on to a returning member or to a new group key, and a member
    // without its group removes it.
    let has_group = before.member == attempt.member
        || attempt
            .alerts()
            .any(|it| facts.states[it][attempt.member].firing.kept.may.contains(before.at));
    let is_steady = |it: usize| cluster.running[it].minus(&cluster.reloading[it]).covers(between);
    if between.length() > 2.0 * (facts.settings.repeat_interval - cluster.skew)
        && !facts.role(attempt.webhook).is_fallback()
        && !(has_group && (0..facts.schedule.members).all(is_steady))
        && (facts.schedule.members > 1 || cluster.reloading[0].overlaps(between))
    {
        return Some(Allowance::EntryExpired);
    }
    if has_late_receipt(facts, before, attempt) {
        return Some(Allowance::Unconfirmed);
    }
    let earlier = facts.attempts(attempt.webhook, attempt.alerts().next()?);
    // A retry waits only so long for the leases of members whose attempts fail too.
    // A rate limit holds the other groups as well.
    let failure = facts.run.attempts.iter().rfind(|it| {
        it.at < before.at
            && it.webhook == before.webhook
            && !facts.is_confirmed(it)
            && (it.group == before.group
                || facts.role(it.webhook).is_fallback()
                || matches!(it.response, Response::Status { code: 429, .. }))
    });
    let is_retry = failure.is_some_and(|it| {
        before.at
            < facts.finished(it) + rules::RETRY_INTERVAL_MAX.max(facts.tick()) + facts.lateness()
    });
    earlier.rev().filter(|it| std::ptr::from_ref(*it) < attempt).find_map(|it| {
        let finished = facts.finished(it);
        let known = cluster.spread(
            it.member,
            if facts.is_confirmed(it) {
                finished
            } else {
                cluster.running[it.member].next(finished)
            },
        );
        // A request that the sender of `before` knew of has no effect after it.
        let is_concurrent = std::ptr::from_ref(it) < before;
        if is_concurrent
            && (it.member == before.member || known[before.member].contains(between.from))
        {
            return None;
        }
        let flight = Span::new(facts.decided(it).from, finished + cluster.gossip_time(it.at));
        let is_known = known[attempt.member]
            .contains(decided.from.max(if it.member == attempt.member { finished } else { 0.0 }));
        // Between connected members, the send lease covers a request in flight.
        let other = if is_concurrent && is_known { before.member } else { attempt.member };
        let is_leased = it.at >= cluster.losses_settled_at()
            && cluster.probes_succeed()
            && cluster.is_connected(
                it.member,
                other,
                Span { until: flight.until.max(decided.until), ..flight },
            );
        let is_same = (&it.firing, &it.resolved) == (&before.firing, &before.resolved);

        first([
            (
                Allowance::Unconfirmed,
                !facts.is_confirmed(it) && (it.response.is_success() || !is_same),
            ),
            // Nobody knows which of two overlapping requests the receiver handled last.
            (Allowance::Unconfirmed, is_concurrent && !is_same && finished > before.at),
            (Allowance::Reload, cluster.reloading[it.member].overlaps(flight)),
            (Allowance::StateLost, !is_known && cluster.lost_at(it.member, finished) < attempt.at),
            (Allowance::Unreachable, (!is_known || is_concurrent) && !is_leased),
            // A lease ends while its notification waits for a summary (rule 11).
            (
                Allowance::Summary,
                (!is_known || is_concurrent)
                    && (it.is_summary
                        || [attempt, before].iter().any(|it| it.member == other && it.is_summary)),
            ),
            (Allowance::ConcurrentRetries, (!is_known || is_concurrent) && is_retry),
            (
                Allowance::SlowResponse,
                (!is_known || is_concurrent) && flight.length() > facts.settings.peer_timeout,
            ),
        ])
    })
}

/// Returns whether failing polls or an outage may have kept the receipt of a lost message back
/// until after a later one. It makes its alerts pending all the same (rule 1).
fn has_late_receipt(facts: &Facts<'_>, before: &Attempt, attempt: &Attempt) -> bool {
    let is_lost = |it: &&Attempt| it.is_lost && it.at < before.at;
    let earlier = attempt.firing.iter().flat_map(|it| facts.deliveries(attempt.webhook, *it));
    // The follow-up to one number can overtake the receipt of the only copy that was accepted.
    let others = facts
        .other_numbers(attempt.webhook)
        .flat_map(|other| attempt.firing.iter().flat_map(move |it| facts.deliveries(other, *it)));
    let is_overtaken = others.filter(is_lost).any(|lost| before.at < lost.at + rules::REPLY_TIME);
    is_overtaken && super::limit::is_follow_up(facts, before)
        || earlier.filter(is_lost).any(|lost| {
            let read_by = lost.rings_until.unwrap_or(lost.at) + rules::REPLY_TIME;
            // The wait after refused polls doubles, so it is about as long as they have lasted.
            let outages = facts.schedule.outages_of(lost.member).map(|it| &it.span);
            let mut faults = facts.schedule.poll_faults.iter().chain(outages);
            faults.any(|it| it.from < read_by && before.at < it.until + it.length())
        })
}

/// Returns whether an attempt is a member's first delivery since a reload moved its integration, of
/// an alert from before that. A peer's entry of the next minutes does not end such a page (rule 1).
fn is_contested(facts: &Facts<'_>, before: &Attempt, attempt: &Attempt) -> bool {
    let Attempt { webhook, member, .. } = *attempt;
    let reversed = facts.cluster.with_config(member, |it| it.is_reversed);
    let Some(reload) = reversed.may.minus(&reversed.must).last(attempt.at) else { return false };
    let was_pending = |alert: &usize| {
        let is_own =
            |it: &Attempt| it.member == member && (reload.until..attempt.at).contains(&it.at);
        facts.states[*alert][member].notifiable.may.next(0.0) < reload.until
            && !facts.deliveries(webhook, *alert).any(is_own)
    };
    let contested = reload.widened(facts.cluster.gossip_time(before.at), rules::RELOAD_SPREAD_MAX);
    facts.schedule.webhooks_of(facts.role(webhook)).count() > 1
        && before.member != member
        && contested.overlaps(Span::new(before.at, facts.finished(before)))
        && attempt.firing.iter().any(was_pending)
}
