//! Comparison: each firing that the [reference model](crate::model) of Alertmanager delivers,
//! campana delivers too, at most 10 s plus one peer timeout per member later.

use std::collections::BTreeMap;

use campana_sim_world::SimRng;

use super::{Allowance, Findings, deadline::Path, delivery::expect_shown};
use crate::{
    facts::Facts,
    model::{self, Origin, Prediction},
    schedule::{Attempt, OutageKind, Response, Span},
};

const NAME: &str = "comparison: no later than Alertmanager";

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    let mut random = SimRng::new(facts.schedule.seed, 11);
    let prediction = model::predict(facts.schedule, &mut || random.unit());
    let mut compared = BTreeMap::new();
    for (expected, origin) in prediction.attempts.iter().filter(|it| it.0.response.is_success()) {
        for &alert in &expected.firing {
            let path = Path::new(facts, expected.webhook, alert, expected.member);
            let Some(firing) =
                facts.anywhere(alert, |it| &it.firing.valid.may).last(origin.flushed_at)
            else {
                continue;
            };
            if path.is_open() && compared.insert((path.webhook, alert), firing) != Some(firing) {
                let can_differ =
                    !is_restored(&path, *origin) && phase_can_differ(&path, &prediction, expected);
                compare(
                    &path,
                    firing.from,
                    Span::new(origin.flushed_at, expected.at),
                    can_differ,
                    found,
                );
            }
        }
    }
}

/// Compares a firing that `began` at a time with the model's flush and delivery.
fn compare(path: &Path<'_>, began: f64, model: Span, phase_can_differ: bool, found: &mut Findings) {
    let Path { facts, webhook, alert, state, .. } = *path;
    let is_on_time = facts.shown(webhook, alert, model.from).is_some()
        || facts.next_firing(webhook, alert, began) <= model.until + facts.lateness();
    let phase = if phase_can_differ { facts.tick() } else { 0.0 };
    let flush = Span::new(model.from - 0.01, model.from + phase + 0.01);
    let is_found = state
        .notifiable
        .must
        .minus(&facts.cluster.reloading[path.member])
        .covers(Span { from: model.from, ..flush });
    if !is_on_time && (phase_can_differ || !is_found) {
        found.allow(if state.muted.may.overlaps(flush) {
            Allowance::Muted
        } else {
            Allowance::TimerPhase
        });
    }
    if is_on_time || !is_found {
        found.case(NAME, model.until, true, String::new);
    } else {
        expect_shown(path, NAME, model.widened(0.0, phase), found);
    }
}

/// Returns whether the model delivered a stored alert with its first flush after a start. Rule 5
/// then grants no other phase.
fn is_restored(path: &Path<'_>, origin: Origin) -> bool {
    let mut outages = path.facts.schedule.outages_of(path.member);
    let last =
        outages.rfind(|it| it.kind != OutageKind::Pause && it.span.until <= origin.flushed_at);
    origin.is_first
        && last.is_some_and(|it| {
            let since = Span::new(it.span.from - path.facts.settings.group_wait, origin.flushed_at);
            path.state.firing.valid.must.covers(since) && !path.state.muted.may.overlaps(since)
        })
}

fn phase_can_differ(path: &Path<'_>, prediction: &Prediction, expected: &Attempt) -> bool {
    let (facts, past) = (path.facts, Span::new(0.0, expected.at));
    // A rate limit prolongs the flushes of all groups, also without an attempt of theirs.
    let overran = |it: &Attempt| {
        let is_long = facts.finished(it) - facts.decided(it).from > facts.settings.group_interval;
        // A step is a flush of its own.
        let is_step = !facts.role(it.webhook).is_routed();
        it.group == expected.group
            && (is_long || is_step || it.is_summary || !it.response.is_success())
            || matches!(it.response, Response::Status { code: 429, .. })
    };
    facts.schedule.members > 1 || facts.cluster.skew > 0.0
        || !facts.cluster.running[0].minus(&facts.cluster.reloading[0]).covers(past)
        // The end of a mute flushes the group and restarts its timer.
        || facts.siblings(path.alert).any(|it| facts.states[it][0].muted.may.overlaps(past))
        || prediction.phase_shifts.get(&expected.group).is_some_and(|it| *it < expected.at)
        || facts.run.attempts.iter().take_while(|it| it.at < expected.at).any(overran)
}
