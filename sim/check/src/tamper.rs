//! Measures the checker: falsifies what the receivers saw in a run, and counts how often that
//! violates an invariant.

use std::collections::BTreeMap;

use campana_sim_world::SimRng;

use crate::{
    check::{Allowance, Findings, Violation, check},
    facts::{Facts, NEVER},
    run::Run,
    schedule::{Attempt, Response, Span, Times},
};

/// A way to falsify a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tampering {
    /// All deliveries of one firing to one recipient are removed.
    LostPage,
    /// An alert that the recipient has is sent again while it is acknowledged.
    AfterAcknowledgement,
    /// An alert is sent while it is muted.
    AfterMute,
    /// A firing alert is sent to a person who is no longer on call.
    AfterShift,
}

/// The checker's reaction to a tampering.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reaction {
    /// The invariant with this name reported the first violation. A removed page must be reported
    /// as missing.
    Noticed(&'static str),
    /// This allowance excused it.
    Excused(Allowance),
    /// No invariant required or forbade the notification.
    Overlooked,
}

/// One falsified copy of a run.
#[derive(Clone, Debug)]
pub struct Trial {
    /// The kind of change.
    pub tampering: Tampering,
    /// The result.
    pub reaction: Reaction,
    /// The notification that was removed first, or added.
    pub text: String,
}

impl Tampering {
    const ALL: [Self; 4] =
        [Self::LostPage, Self::AfterAcknowledgement, Self::AfterMute, Self::AfterShift];
}

/// Tries each tampering that a run allows once, at a random place. `honest` are its findings.
pub fn trials(run: &Run<'_>, honest: &Findings) -> Vec<Trial> {
    let (facts, mut rng) =
        (Facts::new(run, run.schedule.clock_error_max()), SimRng::new(run.schedule.seed, 12));
    let mut trials = Vec::new();
    for tampering in Tampering::ALL {
        // Each pair of an alert and a recipient is as likely, so that a storm counts as one alert.
        let mut places = BTreeMap::<_, Vec<_>>::new();
        for it in run.attempts.iter().filter(|it| it.response.is_success()) {
            for &alert in &it.firing {
                let times = chances(&facts, tampering, it, alert);
                let group = run.schedule.alerts[alert].group.min(5);
                let place = (it.webhook, group, run.schedule.alerts[alert].instance);
                for span in times.iter() {
                    places.entry(place).or_default().push((it, alert, span));
                }
            }
        }
        let places = Vec::from_iter(places.into_values());
        if places.is_empty() {
            continue;
        }
        let place = rng.pick(&places);
        let &(attempt, alert, span) = rng.pick(place);
        let mut falsified = run.clone();
        let text = if tampering == Tampering::LostPage {
            remove(&mut falsified, attempt.webhook, alert, span);
            format!(
                "{} at {:.3}: {}",
                run.schedule.alerts[alert].label(),
                attempt.at,
                run.describe(attempt)
            )
        } else {
            let added = add(&mut falsified, attempt, alert, span.from + rng.unit() * span.length());
            format!("at {:.3}: {}", added.at, run.describe(&added))
        };
        let reaction = reaction(tampering, honest, &check(&falsified));
        trials.push(Trial { tampering, reaction, text });
    }
    trials
}

/// Returns the periods in which a delivery of an alert can be tampered with.
fn chances(facts: &Facts<'_>, tampering: Tampering, attempt: &Attempt, alert: usize) -> Times {
    let (state, role) = (&facts.states[alert][attempt.member], facts.role(attempt.webhook));
    let ended = match tampering {
        // A firing that the recipient still shows from an earlier one needs no page.
        Tampering::LostPage if facts.shown(attempt.webhook, alert, attempt.at).is_some() => {
            return Times::default();
        }
        Tampering::LostPage => {
            let firings = facts.anywhere(alert, |it| &it.firing.kept.may);
            let next = firings.iter().find(|it| it.from > attempt.at).map_or(NEVER, |it| it.from);
            return Times::between(attempt.at, next);
        }
        Tampering::AfterAcknowledgement => state.acknowledged.must.clone(),
        Tampering::AfterMute => state.muted.must.clone(),
        Tampering::AfterShift if role.has_duties() => {
            facts.on_duty(role, attempt.member).may.complement()
        }
        Tampering::AfterShift => Times::default(),
    };
    let resolved =
        facts.deliveries(attempt.webhook, alert).find(|it| it.at > attempt.at && !it.fires(alert));
    let until = resolved.map_or(facts.schedule.end, |it| it.at);
    // A request that was decided before the change is legitimate.
    (ended.and(&state.firing.valid.must).and(&facts.cluster.running[attempt.member]))
        .widened(-1.0, 0.0)
        .and(&Times::between(facts.finished(attempt), until))
}

/// Removes an alert from the notifications that a webhook accepted during a period.
fn remove(run: &mut Run<'_>, webhook: usize, alert: usize, during: Span) {
    run.attempts.retain_mut(|it| {
        if it.webhook == webhook && it.response.is_success() && during.contains(it.at) {
            it.firing.retain(|it| *it != alert);
            it.resolved.retain(|it| *it != alert);
            // The rest must not give the removal away.
            if it.firing.is_empty() {
                (it.status, it.reason) = ("resolved".into(), "all alerts resolved".into());
            } else if it.resolved.is_empty() && it.only_resolves() {
                it.reason = "new alerts added".into();
            }
        }
        it.alerts().next().is_some()
    });
}

/// Adds a notification of one alert by the sender of an earlier one.
fn add(run: &mut Run<'_>, earlier: &Attempt, alert: usize, at: f64) -> Attempt {
    let added = Attempt {
        at,
        group: run.schedule.alerts[alert].group,
        firing: vec![alert],
        resolved: Vec::new(),
        response: Response::status(200),
        reason: "new alerts added".into(),
        is_answered: true,
        is_summary: false,
        rings_until: None,
        answers: Vec::new(),
        ..earlier.clone()
    };
    run.attempts.insert(run.attempts.partition_point(|it| it.at < at), added.clone());
    added
}

fn reaction(tampering: Tampering, honest: &Findings, falsified: &Findings) -> Reaction {
    // A removal can make the rest of a notification a duplicate, which a real loss would not.
    let counts = |it: &&Violation| tampering != Tampering::LostPage || it.harm().is_missing_page();
    if let Some(violation) = falsified.violations.iter().find(counts) {
        return Reaction::Noticed(violation.name.split(':').next().unwrap_or_default());
    }
    // Waits that a deadline merely includes come first in the order, and the cause last.
    let grown = falsified.allowed.iter().filter(|(it, count)| honest.allowed.get(it) < Some(count));
    grown.map(|it| *it.0).next_back().map_or(Reaction::Overlooked, Reaction::Excused)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_removed_page_is_noticed_only_if_it_is_reported_as_missing() {
        let react = |tampering, names: &[&'static str]| {
            let violations = names.iter().map(|name| Violation { name, at: 0.0, text: "".into() });
            let falsified = Findings { violations: violations.collect(), ..Findings::default() };
            reaction(tampering, &Findings::default(), &falsified)
        };
        let both = ["duplicates: a notification has news", "delivery: a firing alert is delivered"];
        assert_eq!(react(Tampering::LostPage, &both[..1]), Reaction::Overlooked);
        assert_eq!(react(Tampering::LostPage, &both), Reaction::Noticed("delivery"));
        assert_eq!(react(Tampering::AfterMute, &both), Reaction::Noticed("duplicates"));
    }
}
