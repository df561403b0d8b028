//! Answers: nobody acknowledges an alert that they were not shown, or a later firing of it. An
//! answer counts once and in time, and one that acknowledges nothing is logged.

use std::collections::BTreeSet;

use super::{Findings, findings::describe};
use crate::{
    facts::{Facts, PROCESSING},
    rules,
    run::Reply,
    schedule::{Attempt, Form, Medium, Span, Times},
};

/// The messages to one person up to which each is polled in every round, by the limits of a chat.
const POLLED_MESSAGES_MAX: usize = 2;

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for reply in &facts.run.replies {
        for &alert in &reply.alerts {
            let shown = facts.answered(reply.role, alert, reply.at + facts.cluster.skew);
            let text = || format!("{reply:?}{}", describe(facts, alert, reply.member));
            found.case("answers: only an alert that was shown", reply.at, !shown.is_empty(), text);
            let is_current = shown.iter().any(|it| !was_found_resolved(facts, it, alert, reply));
            found.case("answers: no later firing", reply.at, is_current || shown.is_empty(), text);
        }
        if !reply.alerts.is_empty() {
            once(facts, reply, found);
        }
    }
    for it in facts.run.attempts.iter().filter(|it| facts.is_confirmed(it)) {
        let first = it.answers.iter().find(|it| it.1 != Form::Stranger);
        first.into_iter().for_each(|answer| in_time(facts, it, *answer, found));
    }
}

/// Returns whether the reader of a reply has certainly found an alert resolved since its message.
fn was_found_resolved(facts: &Facts<'_>, message: &Attempt, alert: usize, reply: &Reply) -> bool {
    let (skew, own) = (facts.cluster.skew, &facts.states[alert][reply.member].firing);
    let Some(firing) = own.kept.may.around(message.at) else { return false };
    let is_revoked = facts.states[alert].iter().flat_map(|it| &it.firing.posts).any(|it| {
        it.at > firing.until - 0.3 - skew && it.fires() && it.times.from < firing.until + 2.0 * skew
    });
    let known = facts.known(message, reply.member).and(&facts.cluster.ready[reply.member]);
    let finds = |flush: &Span| {
        flush.from > firing.until && flush.until < reply.at - skew && !own.kept.may.overlaps(*flush)
    };
    !is_revoked
        && firing.until > message.at + 2.0 * skew
        && known.covers(Span::new(firing.until - 2.0 * skew - 0.5, reply.at + skew))
        && own.valid.must.contains(firing.until - 2.0 * skew - 0.5)
        && facts.flushes(message.webhook, alert, reply.member).iter().any(finds)
}

/// Checks that a person has no more acknowledgements than answers, and gets one notice of each.
fn once(facts: &Facts<'_>, reply: &Reply, found: &mut Findings) {
    let own = facts.run.attempts.iter().filter(|it| facts.role(it.webhook) == reply.role);
    // The parts of a summary share their answers.
    let answers = own.flat_map(|it| {
        let deliberate = it.answers.iter().filter(|it| it.1.is_deliberate());
        deliberate.map(|(at, _)| (it.webhook, (!it.is_summary).then_some(it.group), at.to_bits()))
    });
    let accepted = facts.run.replies.iter().filter(|it| !it.alerts.is_empty());
    let ids = accepted.clone().filter(|it| it.role == reply.role).map(|it| &it.id);
    let (text, medium) = (|| format!("{reply:?}"), facts.schedule.medium(reply.role));
    // Members that cannot reach each other may each take a mark for another version of a message.
    if facts.schedule.members == 1 || medium == Medium::Push {
        let holds = BTreeSet::from_iter(ids).len() <= BTreeSet::from_iter(answers).len();
        found.case("answers: an answer counts once", reply.at, holds, text);
    }

    let after =
        Span::new(reply.at - 1.0, reply.at + facts.lateness() + facts.settings.peer_timeout);
    let near = after.widened(after.length(), 0.0);
    let is_alone = accepted.filter(|it| near.contains(it.at)).count() == 1
        && !facts.schedule.acknowledgements.iter().any(|it| near.contains(it.span.from));
    let fires =
        |alert: &usize| facts.states[*alert].iter().all(|it| it.firing.valid.must.covers(near));
    // After a failed receipt or a mute, an alert counts as undelivered.
    let is_delivered = |alert: &usize| {
        let mut numbers = facts.schedule.webhooks_of(reply.role);
        numbers.any(|it| {
            facts.shown(it, *alert, reply.at).is_some_and(|it| {
                !it.is_lost
                    && !facts
                        .anywhere(*alert, |it| &it.muted.may)
                        .overlaps(Span::new(it.at, reply.at))
            })
        })
    };
    // The next member sends its own notice after one peer timeout.
    let requests = facts
        .schedule
        .webhooks_of(reply.role)
        .map(|it| facts.schedule.webhooks[it].response_time + 2.0 * facts.schedule.latency);
    let is_quick = facts.schedule.members == 1
        || requests.sum::<f64>() + facts.cluster.gossip_time(reply.at)
            < facts.settings.peer_timeout;
    if medium == Medium::Sms
        && is_alone
        && is_quick
        && facts.cluster.skew == 0.0
        && facts.is_calm(near)
        && after.until < facts.schedule.end
        && reply.alerts.iter().all(fires)
        && reply.alerts.iter().any(is_delivered)
    {
        for webhook in facts.schedule.webhooks_of(reply.role) {
            let notices =
                facts.run.notices.iter().filter(|it| it.1 == webhook && after.contains(it.0));
            found.case("answers: one notice", reply.at, notices.count() == 1, text);
        }
    }
}

/// Checks the first answer to a message, if nothing else has happened to that.
fn in_time(facts: &Facts<'_>, message: &Attempt, (at, form): (f64, Form), found: &mut Findings) {
    let (role, skew) = (facts.role(message.webhook), facts.cluster.skew);
    let medium = facts.schedule.medium(role);
    let own = facts.run.attempts.iter().filter(|it| it.webhook == message.webhook);
    let parts = own.clone().filter(|it| (it.at, it.member) == (message.at, message.member));
    let sent = Span::new(facts.decided(message).from, message.at);
    let mut alerts = parts.flat_map(|it| &it.firing).flat_map(|it| &facts.states[*it]);
    let is_known = alerts.all(|it| it.firing.valid.must.covers(sent));
    let takes = rules::REPLY_TIME
        + if is_known {
            0.0
        } else {
            rules::MISSING_ALERTS_WAIT + rules::POLL_ROUND * facts.schedule.members as f64
        }
        + 2.0 * skew;
    let span = Span::new(sent.from, at + takes);
    let before = own.filter(|it| it.at < span.until && it.response.is_success());
    let later = before.clone().filter(|it| it.at > message.at);
    let is_polled = match medium {
        Medium::Sms => later.count() < rules::RINGING_MAX,
        _ if form == Form::OnFirst => later.count() == 0 && before.count() == 1,
        _ => before.count() <= POLLED_MESSAGES_MAX,
    };
    let mut replies = facts.run.replies.iter().filter(|it| it.role == role);
    if !is_polled
        || skew > 1.0
        || span.until > facts.schedule.end
        || !facts.is_calm(span)
        || message.rings_until.is_some_and(|it| it < span.until)
        || replies.clone().any(|it| Span::new(message.at - skew, at + skew).contains(it.at))
    {
        return;
    }
    let read = Span::new(at - skew, span.until);
    let is_logged = replies.any(|it| read.contains(it.at));
    for &alert in &message.firing {
        // It may flap between the flushes of all its routes.
        let is_open = facts.states[alert].iter().enumerate().all(|(member, it)| {
            let flushes = [0, message.webhook].map(|it| facts.inspections(it, alert, member));
            let flushes = Times::from_iter(flushes.concat());
            let mut needed = Vec::from_iter(flushes.and(&Times::from_iter([span])).iter());
            needed.extend([sent.widened(PROCESSING, 1.0), read]);
            needed.into_iter().all(|span| it.firing.valid.must.covers(span))
                && !it.acknowledged.may.overlaps(Span::new(span.from, at + skew))
        });
        let is_acknowledged =
            facts.states[alert].iter().any(|it| it.acknowledged.may.overlaps(read));
        if is_open && form.is_deliberate() {
            found.require(
                facts,
                "answers: an answer acknowledges in time",
                (message, alert),
                is_acknowledged,
            );
        } else if is_open && !is_acknowledged {
            found.require(
                facts,
                "answers: an ignored answer is logged",
                (message, alert),
                is_logged,
            );
        }
    }
}
