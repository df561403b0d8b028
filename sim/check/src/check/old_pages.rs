//! Old pages: a page that is still undelivered long after its alert has ended goes out in a
//! summary, once, and its resolution follows (rule 1).

use super::{Allowance, Findings, calls, deadline::Path, findings::first};
use crate::{
    facts::{Facts, NEVER},
    rules,
    schedule::{Attempt, Role, Span, Times},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for summary in facts.run.old_summaries.iter().filter(|sent| sent.response.is_success()) {
        for &alert in &summary.firing {
            let path = Path::new(facts, summary.webhook, alert, summary.member);
            let case = (summary, alert);
            let is_muted = path.state.muted.must.covers(facts.decided(summary));
            found.require(facts, "muting: no old page is muted", case, !is_muted);
            found.require(
                facts,
                "memory: only an old page is summarized",
                case,
                is_old(&path, summary),
            );
            found.require(
                facts,
                "duplicates: an old page is summarized once",
                case,
                is_new(&path, summary),
            );
            resolution(&path, summary, found);
        }
    }
}

/// Returns why a page that has become old at `old_at` may be missing from its group's
/// notifications: it was in a summary in time, or something ended it before that was due.
pub(super) fn waiver(path: &Path<'_>, pending_since: f64, old_at: f64) -> Option<Allowance> {
    let Path { facts, webhook, alert, member, .. } = *path;
    let waiting = Span::new(pending_since, deadline(path, old_at));
    let has_got = |webhook: usize, waiting: Span| {
        waiting.contains(facts.next_firing(webhook, alert, waiting.from))
            || waiting.contains(facts.next_old_summary(webhook, alert, waiting.from))
    };
    // The fallback may have got an earlier firing of an alert that has been pending all along.
    let earlier = facts.deliveries(webhook, alert).filter(|sent| sent.fires(alert));
    let delivered_at = earlier.map(|sent| sent.at).filter(|at| *at < pending_since);
    let undelivered_since = delivered_at.fold(0.0, f64::max);
    let mut fallbacks = (0..facts.schedule.webhooks.len()).filter(|other| {
        is_behind(facts.role(*other), facts.role(webhook))
            && has_got(*other, Span { from: undelivered_since, ..waiting })
    });
    let was_apart = |peer: usize| {
        let aging = Span::new(old_at, old_at + 2.0 * facts.tick() + facts.lateness());
        !facts.cluster.is_connected(member, peer, aging)
    };
    let mut all = facts.run.attempts.iter().chain(&facts.run.old_summaries);
    let has_peer_notified = all.any(|sent| {
        sent.webhook == webhook
            && sent.member != member
            && sent.response.is_success()
            && Span { from: old_at, ..waiting }.contains(sent.at)
            && was_apart(sent.member)
    });
    first([
        (Allowance::OldPage, has_got(webhook, waiting) || fallbacks.next().is_some()),
        (Allowance::PeerOverride, has_peer_notified),
    ])
    .or_else(|| path.withdrawal_in_group(waiting))
    .or_else(|| path.interruption(old_at, waiting))
}

/// Returns by when the summary of a page that has become old at `old_at` must have arrived.
fn deadline(path: &Path<'_>, old_at: f64) -> f64 {
    let Path { facts, webhook, .. } = *path;
    let calls = if facts.is_phone(webhook) { calls::wait_max(facts, webhook) } else { 0.0 };
    // A flush finds the page old, an attempt may hang, and a peer's summary may go first.
    let slack = 2.0 * (facts.tick() + facts.lateness() + rules::SUMMARY_INTERVAL)
        + rules::FALLBACK_TIMEOUT
        + calls;
    let periods = undisturbed(path).and(&Times::between(old_at, NEVER));
    // The wait doubles, so it is no longer than the summary has been failing. That of an earlier
    // page began no sooner than any page can be old.
    let due = |period: Span| {
        let wait = (period.from - rules::PENDING_GRACE).min(rules::OLD_SUMMARY_WAIT_MAX);
        Some(period.from + 1.002 * wait + slack).filter(|at| *at < period.until)
    };
    periods.iter().find_map(due).unwrap_or(NEVER)
}

/// Returns when the member runs, and the webhook accepts a message about any group at once.
fn undisturbed(path: &Path<'_>) -> Times {
    let Path { facts, webhook, member, .. } = *path;
    let webhook = &facts.schedule.webhooks[webhook];
    let faults =
        webhook.faults.iter().filter(|fault| fault.member.is_none_or(|only| only == member));
    let limited = webhook.rate_limit.map(|limit| limit.span);
    let disturbed =
        faults.map(|fault| fault.span).chain(limited).chain(webhook.losses.iter().copied());
    facts.cluster.ready[member].minus(&disturbed.collect())
}

/// Returns whether a role is a fallback of another, directly or through further fallbacks.
pub(super) fn is_behind(fallback: Role, primary: Role) -> bool {
    let mut chain = std::iter::successors(fallback.replaces(), |role| role.replaces());
    chain.any(|role| role == primary)
        || matches!((fallback, primary), (Role::LevelFallback(_), Role::Person(_)))
}

/// Returns whether a firing of an alert had ended long before a summary, or a receipt had failed.
fn is_old(path: &Path<'_>, summary: &Attempt) -> bool {
    let Path { facts, alert, state, .. } = *path;
    let long_ago = summary.at - rules::PENDING_GRACE + 2.0 * facts.cluster.skew;
    let mut messages = facts.run.attempts.iter().filter(|sent| sent.at < summary.at);
    state.firing.posts.iter().any(|post| post.times.until.max(post.times.from) <= long_ago)
        || state.firing.valid.must.iter().any(|firing| firing.until <= long_ago)
        || messages.any(|sent| sent.fires(alert) && facts.has_failed_receipt(sent))
}

/// Returns whether a summary repeats none that its member must know, unless the alert has fired or
/// has been due again since that page became old.
fn is_new(path: &Path<'_>, summary: &Attempt) -> bool {
    let Path { facts, webhook, alert, member, .. } = *path;
    let decided = facts.decided(summary);
    let is_repeated = |earlier: &Attempt| {
        let life = rules::PENDING_GRACE + 2.0 * (facts.tick() + facts.lateness());
        let since = Span::new(earlier.at - life, summary.at);
        earlier.webhook == webhook
            && earlier.fires(alert)
            && earlier.at < decided.from
            && facts.known(earlier, member).covers(decided)
            && !facts.anywhere(alert, |state| &state.firing.kept.may).overlaps(since)
            && !facts.regrouping(webhook).overlaps(Span { from: 0.0, ..since })
    };
    !facts.run.old_summaries.iter().any(is_repeated)
}

/// Requires that a summary's resolution follows at once, if nothing is in its way.
fn resolution(path: &Path<'_>, summary: &Attempt, found: &mut Findings) {
    let Path { facts, webhook, alert, member, .. } = *path;
    let calls = if facts.is_phone(webhook) { calls::wait_max(facts, webhook) } else { 0.0 };
    let due = Span::new(summary.at, facts.finished(summary) + facts.lateness() + calls);
    let mut numbers = facts.other_numbers(webhook).chain([webhook]);
    let is_due = facts.schedule.webhooks[webhook].send_resolved
        && facts.is_confirmed(summary)
        && due.until < facts.schedule.end
        && !facts.cluster.reloading[member].overlaps(due)
        && numbers.all(|webhook| undisturbed(&Path { webhook, ..*path }).covers(due))
        && !path.may_wait_for_service(Span::new(due.from, due.from));
    if is_due {
        let mut own = facts.run.old_summaries.iter().filter(|sent| sent.webhook == webhook);
        let holds = own.any(|sent| sent.resolved.contains(&alert) && due.contains(sent.at));
        found.require(
            facts,
            "resolution: it follows a summary of old pages",
            (summary, alert),
            holds,
        );
    }
}

impl Facts<'_> {
    /// Returns when a webhook next accepts an alert as firing in a summary of old pages.
    pub(super) fn next_old_summary(&self, webhook: usize, alert: usize, from: f64) -> f64 {
        let mut own = self.run.old_summaries.iter().filter(|sent| sent.webhook == webhook);
        let next =
            own.find(|sent| sent.at >= from && sent.response.is_success() && sent.fires(alert));
        next.map_or(NEVER, |sent| sent.at)
    }
}
