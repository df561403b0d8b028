//! Withdrawal: an acknowledgement and the end of a shift end a page in every carrier. They, a mute
//! and the resolution also stop a message that rings, and nothing else does.

use super::{Findings, phone::is_calm};
use crate::{
    facts::{Facts, NEVER},
    rules,
    schedule::{Attempt, Medium, Role, Span, Times},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for it in facts.run.attempts.iter().filter(|it| facts.role(it.webhook).has_duties()) {
        let Some(&alert) = it.firing.first() else { continue };
        if !it.is_good_news() {
            let decided = facts.decided(it);
            let holds = !it.firing.iter().all(|alert| ended(facts, it, *alert).covers(decided));
            found.require(facts, "withdrawal: an ended page is not sent", (it, alert), holds);
        }
        if let Some(until) = it.rings_until
            && facts.schedule.webhooks[it.webhook].medium == Medium::Push
        {
            rings(facts, (it, alert), until, found);
        }
    }
}

/// Returns when an alert fires, but is certainly acknowledged or somebody else's.
fn ended(facts: &Facts<'_>, attempt: &Attempt, alert: usize) -> Times {
    let state = &facts.states[alert][attempt.member];
    let off_duty = facts.on_duty(facts.role(attempt.webhook), attempt.member).may.complement();
    state.acknowledged.must.or(&off_duty).and(&state.firing.valid.must)
}

/// Checks a message that rang `until` a time.
fn rings(facts: &Facts<'_>, (it, first): (&Attempt, usize), until: f64, found: &mut Findings) {
    let members = 0..facts.schedule.members;
    let role = facts.role(it.webhook);
    // An alert that has had none of these since the message keeps it ringing.
    let since = Span::new(facts.decided(it).from - facts.lateness(), until);
    let is_wanted = |alert: &usize| {
        members.clone().all(|member| {
            let state = &facts.states[*alert][member];
            let duties = facts.duties(role, member);
            state.notifiable.must.minus(&state.acknowledged.may).covers(since)
                && duties
                    .iter()
                    .all(|it| !it.shifts.may.overlaps(since) || it.shifts.must.covers(since))
        })
    };
    let holds = until == NEVER || !it.firing.iter().any(is_wanted);
    found.require(facts, "withdrawal: a page rings until it ends", (it, first), holds);

    // A short alert that is delivered after its end rings, since there is no other page.
    let fired = |alert: &usize| {
        facts.states[*alert][it.member].firing.valid.must.covers(Span::new(since.from, it.at + 1.0))
    };
    let takes = facts.tick() + facts.lateness() + rules::POLL_ROUND * (members.len() + 1) as f64;
    let over = it.firing.iter().fold(Times::between(it.at, NEVER), |over, alert| {
        members.clone().fold(over, |over, member| over.and(&stopped(facts, it, *alert, member)))
    });
    let deadline = over.lasting(takes).next(0.0) + takes;
    if it.firing.iter().all(fired)
        && facts.is_confirmed(it)
        && deadline < facts.schedule.end
        && is_calm(facts, Span::new(since.from, deadline))
    {
        found.require(
            facts,
            "withdrawal: an ended page stops ringing",
            (it, first),
            until <= deadline,
        );
    }
}

/// Returns when a member must know that an alert is no reason for a message to ring.
fn stopped(facts: &Facts<'_>, message: &Attempt, alert: usize, member: usize) -> Times {
    let state = &facts.states[alert][member];
    let off_duty = facts.on_duty(facts.role(message.webhook), member).may.complement();
    let successors = (0..facts.schedule.webhooks.len()).flat_map(|webhook| {
        let is_person = matches!(facts.role(webhook), Role::Person(_));
        let later = facts.deliveries(webhook, alert).filter(move |it| {
            is_person
                && it.fires(alert)
                && it.at > message.at + facts.lateness() + 2.0 * facts.cluster.skew
        });
        later.map(move |it| {
            facts.known(it, member).and(&facts.on_duty(facts.role(webhook), member).must)
        })
    });
    (state.firing.kept.may.complement())
        .or(&state.acknowledged.must)
        .or(&state.muted.must)
        .or(&off_duty.and(&successors.collect()))
}
