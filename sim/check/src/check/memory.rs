//! Memory: an alert starts a notification only while it is valid and not muted, or pending. One
//! that is restored and past its `endsAt`, or that a peer knows to have ended, starts nothing.

use super::{
    Allowance, Findings, deadline::Path, duplicates::uncertainty, escalation::may_fall_due,
    muting::half_edit,
};
use crate::{
    facts::{Facts, NEVER},
    rules,
    schedule::{Alert, Attempt, Role, Span, Times},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for (it, path) in first_notifications(facts, |role| !role.has_duties()) {
        if facts.schedule.alerts[path.alert].group != Alert::HEARTBEAT {
            let holds = has_cause(&path, it, &current(&path), found);
            found.require(
                facts,
                "memory: only a current alert is notified",
                (it, path.alert),
                holds,
            );
        }
    }
}

/// Returns the attempts with an alert as firing that their webhook does not show as firing.
pub(super) fn first_notifications<'a>(
    facts: &'a Facts<'a>,
    has: fn(Role) -> bool,
) -> impl Iterator<Item = (&'a Attempt, Path<'a>)> {
    let accepted = facts.run.attempts.iter().filter(|it| it.response.is_success());
    accepted.filter(move |it| has(facts.role(it.webhook))).flat_map(move |it| {
        let new =
            it.firing.iter().filter(move |alert| facts.shown(it.webhook, **alert, it.at).is_none());
        new.map(move |alert| (it, Path::new(facts, it.webhook, *alert, it.member)))
    })
}

/// Returns when an alert may start a notification: it is notifiable, and the member need not know
/// of a resolution that a peer got after the member's last post and delivered (rule 6).
pub(super) fn current(path: &Path<'_>) -> Times {
    let Path { facts, webhook, alert, member, state } = *path;
    let webhook = if matches!(facts.role(webhook), Role::Step(_)) { 0 } else { webhook };
    let resolutions =
        facts.deliveries(webhook, alert).filter(|it| it.member != member && !it.fires(alert));
    let obsolete = resolutions.filter_map(|it| {
        let evidence = facts.states[alert][it.member].firing.last_post(facts.decided(it).from)?;
        let ended_at =
            Some(evidence).filter(|it| !it.fires())?.times.until - 2.0 * facts.cluster.skew;
        let posts = facts.states[alert].iter().flat_map(|it| &it.firing.posts);
        let renewed = posts
            .filter(|it| it.at >= ended_at && it.times.until + facts.cluster.skew > it.at)
            .fold(NEVER, |at, it| at.min(it.at));
        let until = renewed.min(facts.cluster.regrouping.next(ended_at));
        Some(facts.known(it, member).and(&Times::between(it.at, until)))
    });
    state.notifiable.may.minus(&obsolete.collect())
}

/// Returns whether the alert of an attempt is `due`, or was due and has stayed pending (rule 1).
pub(super) fn has_cause(
    path: &Path<'_>,
    attempt: &Attempt,
    due: &Times,
    found: &mut Findings,
) -> bool {
    let Path { facts, alert, member, state, .. } = *path;
    let decided = facts.decided(attempt);
    let pending = || {
        let last = due.last(decided.until)?;
        let since = Times::between(last.until, decided.from).and(&facts.cluster.ready[member]);
        if since
            .and(&state.muted.must)
            .iter()
            .filter(|it| facts.cluster.lost_at(member, it.from) > decided.from)
            .any(|it| it.length() > facts.tick() + facts.lateness())
        {
            return None;
        }
        // A step that is still pending takes a new firing to its fallback.
        let role = facts.role(path.webhook);
        let mut steps = role.replaces().into_iter().flat_map(|it| facts.schedule.webhooks_of(it));
        if role.is_fallback()
            && role.has_duties()
            && state
                .notifiable
                .may
                .overlaps(decided.widened(facts.lateness() + rules::FALLBACK_INTERVAL, 0.0))
            && steps
                .all(|it| facts.next_firing(it, alert, last.from) > decided.from - facts.lateness())
        {
            return Some(Allowance::Pending);
        }
        // It is no longer pending once it was delivered and then resolved.
        let resolution =
            facts.previous(attempt, alert).filter(|it| facts.decided(it).from > last.until);
        let delivery =
            facts.deliveries(path.webhook, alert).rfind(|it| it.fires(alert) && it.at < attempt.at);
        // A peer that was never posted this firing has delivered another one.
        let is_same = |it: &&Attempt| {
            let known = facts.states[alert][it.member].firing.valid.may.overlaps(last);
            // Without a start, a post that the peer has missed may be of a later firing.
            let [own, peers] =
                [member, it.member].map(|of| facts.states[alert][of].firing.last_post(last.until));
            let known = known
                && own.is_none_or(|own| {
                    let start = if own.has_start { own.times.from } else { own.at };
                    peers.is_some_and(|it| it.at > start - 1.0)
                });
            facts.decided(it).from > last.from
                && (it.member == member || known && facts.cluster.alive[it.member].overlaps(last))
        };
        match resolution.zip(delivery.filter(is_same)) {
            Some((_, delivery))
                if facts.attempts(path.webhook, alert).any(|it| {
                    it.firing.is_empty() && it.at > delivery.at && last.contains(it.at)
                }) =>
            {
                Some(Allowance::PeerOverride)
            }
            // A peer has resolved an older firing, while this member has kept a later one.
            Some((resolution, _))
                if state.firing.kept.may.contains(resolution.at)
                    && !facts.states[alert][resolution.member].firing.valid.may.overlaps(
                        Span::new(
                            state.firing.last_post(last.until).map_or(0.0, |it| it.at),
                            resolution.at,
                        ),
                    ) =>
            {
                Some(Allowance::PeerOverride)
            }
            // The same, because that peer has lost the later firing.
            Some((resolution, _))
                if resolution.member != member
                    && state.firing.kept.may.contains(resolution.at)
                    && facts.cluster.lost_at(resolution.member, last.from) < resolution.at =>
            {
                Some(Allowance::StateLost)
            }
            // A fallback also gets a later firing that was posted only as resolved (rule 7).
            Some((resolution, _))
                if role.is_fallback()
                    && state
                        .firing
                        .last_post(decided.until)
                        .is_some_and(|it| it.times.from > resolution.at) =>
            {
                Some(Allowance::Pending)
            }
            // A firing that begins while a limit holds the last resolution is pending again.
            Some((resolution, delivery))
                if resolution.is_summary
                    && resolution.member != member
                    && state
                        .firing
                        .valid
                        .may
                        .iter()
                        .any(|it| Span::new(delivery.at, resolution.at).contains(it.from)) =>
            {
                Some(Allowance::Pending)
            }
            // By a clock that is ahead, the member's last post is newer than the peer's resolution.
            Some((resolution, delivery))
                if facts.cluster.skew > 0.0
                    && resolution.member != member
                    && may_fall_due(path, Span::new(delivery.at, last.until)) =>
            {
                Some(Allowance::ClockError)
            }
            Some((_, delivery)) => uncertainty(facts, delivery, attempt),
            None => Some(Allowance::Pending),
        }
    };
    due.overlaps(decided) || found.excuses(half_edit(facts, attempt, alert).or_else(pending))
}
