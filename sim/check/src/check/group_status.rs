//! Group status: a group is resolved only without firing alerts, it closes once they are all gone,
//! and `notification_reason` says whether a notification opens it.

use super::{
    Allowance, Findings,
    deadline::{Path, paths},
    duplicates::uncertainty,
    findings::first,
    resolution,
};
use crate::{
    facts::{Facts, NEVER},
    rules,
    schedule::{Attempt, Medium, Role, Span, Times},
};

pub(super) const FIRST: &str = "first notification";

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for it in facts.run.attempts.iter().filter(|it| it.response.is_success()) {
        let alert = it.alerts().next().expect("a notification has alerts");
        let fits = match (&*it.status, &*it.reason) {
            ("resolved", "all alerts resolved") => it.firing.is_empty(),
            ("firing", "some alerts resolved") => !it.firing.is_empty() && !it.resolved.is_empty(),
            ("firing", FIRST | "new alerts added" | "repeat interval elapsed") => {
                !it.firing.is_empty()
            }
            _ => false,
        };
        // The status and reason of a summary are not those of a group.
        if !it.is_summary {
            found.require(
                facts,
                "group status: status and reason fit the alerts",
                (it, alert),
                fits,
            );
        }
        if it.is_regrouped || facts.role(it.webhook).is_fallback() {
            continue;
        }
        let path = Path::new(facts, it.webhook, alert, it.member);
        if it.firing.is_empty() {
            resolved(&path, it, found)
        } else if !it.is_summary && facts.schedule.webhooks[it.webhook].medium != Medium::Sms {
            // The numbers of one integration share their reason.
            reason(&path, it, found)
        }
    }
    paths(facts, Role::is_routed).iter().for_each(|path| next_incident(path, found));
}

/// Checks a notification without firing alerts.
fn resolved(path: &Path<'_>, attempt: &Attempt, found: &mut Findings) {
    let Path { facts, webhook, alert, member, .. } = *path;
    let decided = facts.decided(attempt);
    let summary = if attempt.is_summary { rules::SUMMARY_INTERVAL } else { 0.0 };
    for other in facts.siblings(alert) {
        let path = Path::new(facts, webhook, other, member);
        let firing = path.state.firing.valid.must.minus(&path.state.muted.may).around(decided.from);
        let holds = firing.filter(|it| it.until > decided.until).is_none_or(|firing| {
            let flush = decided.widened(facts.flush_timeout() + facts.lateness() + summary, 0.0);
            let is_reloaded = facts.cluster.regrouping.overlaps(flush);
            let excuse = first([(Allowance::Reload, is_reloaded)]).or_else(|| {
                path.withdrawal(decided)
                    .filter(|it| ![Allowance::Acknowledged, Allowance::OffDuty].contains(it))
            });
            // A step's receiver has only the alerts that have reached the step, and a phone is not
            // due to get an acknowledged one.
            let is_suspended =
                facts.is_phone(webhook) && path.state.acknowledged.may.overlaps(decided);
            match facts.shown(webhook, other, attempt.at).filter(|it| it.at > firing.from) {
                _ if facts.role(webhook).is_routed() && !is_suspended => found.excuses(excuse),
                Some(shown) => found.excuses(excuse.or_else(|| uncertainty(facts, shown, attempt))),
                None => true,
            }
        });
        found.require(
            facts,
            "group status: a firing group is not resolved",
            (attempt, other),
            holds,
        );
    }
    // A process records a request before it sends it, and may exit in between.
    let began =
        facts.siblings(alert).map(|it| facts.anywhere(it, |it| &it.notifiable.may).next(0.0));
    let past = Span::new(began.fold(NEVER, f64::min), attempt.at);
    let holds =
        facts.attempts(webhook, alert).any(|it| it.at <= attempt.at && !it.firing.is_empty())
            || found.excuses(first([
                (Allowance::Reload, !facts.configured(webhook, member).must.covers(past)),
                (
                    Allowance::Unconfirmed,
                    facts.schedule.outages.iter().any(|it| past.contains(it.span.from)),
                ),
            ]));
    found.require(facts, "group status: no group begins as resolved", (attempt, alert), holds);
}

/// Checks the reason of a notification with firing alerts.
fn reason(path: &Path<'_>, attempt: &Attempt, found: &mut Findings) {
    let Path { facts, webhook, alert, .. } = *path;
    let mut earlier = facts.attempts(webhook, alert).filter(|it| it.at < attempt.at);
    let Some(last) = earlier.rfind(|it| it.response.is_success() && !it.is_regrouped) else {
        return;
    };
    // The last notification says nothing about the group at another destination.
    if last.is_redirected != attempt.is_redirected {
        return;
    }
    let since = Span::new(facts.decided(last).from, attempt.at);
    let continues = |alert: &usize| {
        facts.states[*alert].iter().enumerate().all(|(member, it)| {
            it.notifiable.must.covers(since)
                && !facts
                    .cluster
                    .new_starts(member, &it.firing)
                    .any(|it| since.widened(facts.tick(), 0.0).contains(it.at))
        })
    };
    // Without a notification, a log entry expires after two repeat intervals.
    let is_open = since.length() + 2.0 * facts.cluster.skew < 2.0 * facts.settings.repeat_interval
        && last.firing.iter().any(continues);
    let (name, holds) = if is_open {
        ("group status: an open group has no first notification", attempt.reason != FIRST)
    } else if last.firing.is_empty()
        || is_closed(path, facts.decided(attempt).from.max(last.at + 1e-6))
    {
        ("group status: a closed group has a first notification", attempt.reason == FIRST)
    } else {
        return;
    };
    // Without `send_resolved`, a peer that is cut off closes the group without a request.
    let closes_unseen = |peer: usize| {
        let before = since.widened(facts.tick() + facts.lateness(), 0.0);
        !facts.schedule.webhooks[webhook].send_resolved
            && !facts.cluster.is_connected(last.member, peer, since)
            && facts.siblings(alert).any(|it| facts.states[it][peer].firing.ends().overlaps(before))
    };
    let is_unseen = is_open && (0..facts.schedule.members).any(closes_unseen);
    let holds = holds
        || found.excuses(
            uncertainty(facts, last, attempt).or(first([(Allowance::Unreachable, is_unseen)])),
        );
    found.require(facts, name, (attempt, alert), holds);
}

/// Checks that an alert of a closed group is notified even if the webhook still shows it as firing.
fn next_incident(path: &Path<'_>, found: &mut Findings) {
    let Path { facts, webhook, alert, member, state } = *path;
    for span in
        state.notifiable.must.minus(&facts.cluster.reloading[member]).lasting(facts.tick()).iter()
    {
        if facts.shown(webhook, alert, span.from).is_some() && is_closed(path, span.from) {
            let due = Span::new(span.from, span.from + facts.tick());
            let met_at = facts.next_firing(webhook, alert, span.from);
            path.expect(found, "group status: the next incident is notified", due, met_at, |it| {
                path.withdrawal(it)
            });
        }
    }
}

/// Returns whether a member must know at a time that the group has closed since its last attempt:
/// all alerts were gone for so long that some member had to record the end of the last ones.
fn is_closed(path: &Path<'_>, at: f64) -> bool {
    let Path { facts, webhook, alert, member, .. } = *path;
    let last = facts.attempts(webhook, alert).rfind(|it| it.at < at);
    let Some(last) = last.filter(|it| facts.is_confirmed(it) && !it.firing.is_empty()) else {
        return false;
    };
    let since = Times::between(facts.finished(last), at);
    let gaps = facts.siblings(alert).fold(since, |gaps, it| gaps.and(&resolution::gone(facts, it)));
    let closes = |gap: Span, witness: usize| {
        let (path, due) = (Path::new(facts, webhook, alert, witness), gap.from + facts.tick());
        let waiting = Span::new(gap.from, path.deadline(due, NEVER).0);
        let has_ended = |other: usize| {
            let path = Path::new(facts, webhook, other, witness);
            !last.fires(other)
                || resolution::has_alert(&path, last, gap.from)
                    && resolution::waiver(&path, last, waiting).is_none()
        };
        waiting.until < gap.until
            && path.is_open()
            && facts.cluster.ready[witness].covers(waiting)
            && facts.siblings(alert).all(has_ended)
            && facts.cluster.spread(witness, waiting.until)[member].contains(at)
    };
    gaps.iter().any(|gap| (0..facts.schedule.members).any(|it| closes(gap, it)))
}
