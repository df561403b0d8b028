//! Withdrawal: an acknowledgement and the end of a shift end a page in every carrier. They, a mute
//! and the resolution also stop a message that rings, and nothing else does.

use super::{Findings, deadline::Path};
use crate::{
    facts::{Facts, NEVER},
    rules,
    schedule::{Attempt, Medium, Role, Span, Times},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for it in facts.run.attempts.iter().filter(|it| it.resolved.is_empty() && !it.is_summary) {
        let path = |alert| Path::new(facts, it.webhook, alert, it.member);
        let is_acknowledged = |alert: &usize| {
            facts.states[*alert][it.member].acknowledged.must.covers(facts.decided(it))
        };
        if it.firing.iter().all(is_acknowledged) {
            let holds = it.firing.iter().any(|alert| may_be_lacking(&path(*alert), it));
            let name = "withdrawal: an acknowledged alert is not sent again";
            found.require(facts, name, (it, it.firing[0]), holds);
        }
    }
    for it in facts.run.attempts.iter().filter(|it| facts.role(it.webhook).has_duties()) {
        let Some(&alert) = it.firing.first() else { continue };
        // A summary has no reason of its own.
        if !it.only_resolves() && (!it.is_summary || it.resolved.is_empty()) {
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

/// Returns whether the sender of an attempt may think that the webhook lacks an alert. Whatever
/// makes it think so, it acts on that by the next flush.
fn may_be_lacking(path: &Path<'_>, attempt: &Attempt) -> bool {
    let Path { facts, webhook, alert, member, .. } = *path;
    let (cluster, past) = (&facts.cluster, Times::between(0.0, attempt.at));
    let earlier = facts.attempts(webhook, alert).filter(|it| std::ptr::from_ref(*it) < attempt);
    let Some(last) = earlier.clone().next_back().filter(|it| it.fires(alert)) else { return true };
    let others = earlier.filter(|it| !std::ptr::eq(*it, last));
    let mut events = vec![cluster.ready[member].complement()];
    // Requests that overlap leave the state of the receiver unknown.
    events.push(
        others
            .map(|it| {
                Span::new(
                    it.at,
                    facts.known(it, last.member).next(0.0).max(facts.finished(it)).min(last.at),
                )
            })
            .collect(),
    );
    for (peer, state) in facts.states[alert].iter().enumerate() {
        // Members that reach each other again exchange their entries.
        let heard = cluster.spread(peer, last.at).swap_remove(member);
        let heard = heard.iter().filter(|it| it.from > last.at + cluster.gossip_time(last.at));
        let posts = cluster.new_starts(peer, &state.firing).map(|it| Span::new(it.at, it.at + 0.1));
        let changes = [&state.notifiable.must, &state.muted.may, &state.muted.must]
            .into_iter()
            .flat_map(Times::iter)
            .flat_map(|it| [it.from, it.until]);
        let ends = facts
            .siblings(alert)
            .flat_map(|it| Vec::from_iter(facts.states[it][peer].firing.ends().iter()));
        events.extend([
            posts.chain(changes.map(|at| Span::new(at, at + 0.1))).chain(ends).collect(),
            heard.map(|it| Span::new(it.from, it.from + 0.1)).collect(),
            cluster.reloading[peer].clone(),
            state.warming.may.clone(),
            // A peer that lacks the alert closes its group at the end of the warm-up (rule 9).
            facts
                .schedule
                .outages_of(peer)
                .map(|it| it.span.widened(0.0, facts.settings.warm_up))
                .filter(|it| !state.firing.valid.must.contains(it.until))
                .collect(),
        ]);
    }
    events.push(facts.states[alert][member].firing.valid.must.complement());
    let latest = Times::from_iter(events).and(&past).iter().last().map_or(0.0, |it| it.until);
    let known = facts.known(last, member);
    let turn = if facts.schedule.members > 1 { facts.tick() + facts.lateness() } else { 0.0 };
    if latest + turn < facts.decided(last).from && known.covers(facts.decided(attempt)) {
        return false;
    }
    let unknown = known.complement().and(&past).iter().last().map_or(0.0, |it| it.until);
    let latest = latest.max(unknown).max(facts.finished(last));
    let tick = facts.settings.group_interval.max(rules::FALLBACK_INTERVAL);
    let tick = if facts.role(webhook).is_fallback() {
        tick + facts.settings.fallback_after
    } else {
        facts.tick()
    };
    path.deadline(latest + tick + 2.0 * cluster.skew, attempt.at).0 >= attempt.at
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
    // A summary is one message for several groups.
    let is_part = |other: &&Attempt| {
        std::ptr::eq(*other, it)
            || other.is_summary
                && (other.at, other.member, other.webhook) == (it.at, it.member, it.webhook)
    };
    let firing =
        Vec::from_iter(facts.run.attempts.iter().filter(is_part).flat_map(|it| it.firing.clone()));
    // An alert that has had none of these since the message keeps it ringing.
    let since = Span::new(facts.decided(it).from - facts.lateness(), until);
    let is_wanted = |alert: &usize| {
        members.clone().all(|member| {
            let state = &facts.states[*alert][member];
            let duties = facts.duties(role, member);
            state.notifiable.must.minus(&state.acknowledged.may).covers(since)
                && !facts.cluster.new_starts(member, &state.firing).any(|it| since.contains(it.at))
                && duties.iter().any(|it| it.shifts.must.covers(since))
                && duties
                    .iter()
                    .all(|it| !it.shifts.may.overlaps(since) || it.shifts.must.covers(since))
        })
    };
    let is_replaced = |alert: &usize| {
        let later = facts.deliveries(it.webhook, *alert).filter(|other| other.fires(*alert));
        // Members order messages by their own clocks.
        let since = Span::new(it.at - 2.0 * facts.cluster.skew, until);
        later.filter(|other| since.contains(other.at) && !is_part(other)).count()
            >= rules::RINGING_MAX
    };
    let holds = until == NEVER || !firing.iter().any(|it| is_wanted(it) && !is_replaced(it));
    found.require(facts, "withdrawal: a page rings until it ends", (it, first), holds);

    // A short alert that is delivered after its end rings, since there is no other page.
    let fired = |alert: &usize| {
        facts.states[*alert][it.member].firing.valid.must.covers(Span::new(since.from, it.at + 1.0))
    };
    let takes = facts.tick() + facts.lateness() + rules::POLL_ROUND * (members.len() + 1) as f64;
    let over = firing.iter().fold(Times::between(it.at, NEVER), |over, alert| {
        members.clone().fold(over, |over, member| over.and(&stopped(facts, it, *alert, member)))
    });
    let deadline = over.lasting(takes).next(0.0) + takes;
    if firing.iter().all(fired)
        && facts.is_confirmed(it)
        && deadline < facts.schedule.end
        && facts.is_calm(Span::new(since.from, deadline))
    {
        found.require(
            facts,
            "withdrawal: an ended page stops ringing",
            (it, first),
            it.answers.iter().fold(until, |until, pressed| until.min(pressed.0)) <= deadline,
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
