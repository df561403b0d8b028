//! `escalations`: the receivers that are notified if nobody acknowledges an alert.

use alloc::{collections::BTreeMap, format, string::String, sync::Arc, vec::Vec};

use super::text::location;
use crate::{
    config::raw::fields::add_matchers,
    label::Matchers,
    on_call::{Escalation, EscalationStep},
    schema::{Context, keys, read_duration},
    time::duration::format_prometheus,
    yaml::{Abort, Cursor, decode::SourceLocation},
};

/// The name of a receiver, with its location.
type Name = (String, SourceLocation);

/// The receivers that the section refers to.
#[derive(Debug, Default)]
pub(super) struct Names {
    /// Those whose notifications escalate.
    pub(super) sources: Vec<Name>,
    /// Those that steps notify.
    pub(super) steps: Vec<Name>,
}

keys! {
    /// The steps that follow a notification. Acknowledged, muted and resolved alerts do not
    /// escalate.
    pub(super) EscalationKeys as "escalation" {
        /// Receiver of a route. The steps count from the time when its first notification of an
        /// alert was due.
        "receiver": "string" => required(),
        /// Matchers that select the alerts that escalate; all must match.
        "matchers": ["matcher"] => or_derived("all alerts"),
        /// The steps, from the earliest to the latest.
        "steps": [StepKeys] => required(),
    }
}

/// Reads the section, and adds the receivers that it refers to to `names`.
pub(super) fn read(
    at: &Cursor<'_>,
    context: &Context<'_>,
    names: &mut Names,
) -> Result<Vec<Escalation>, Abort> {
    let mut all = Vec::new();
    at.items(|_, at| {
        let (mut receiver, mut matchers, mut steps) = (None, Vec::new(), Vec::new());
        let before = at.complaints();
        at.fields(EscalationKeys::NAMES, |key, at| {
            match key {
                "receiver" => receiver = read_name(&at, &mut names.sources),
                "matchers" => add_matchers(&mut matchers, &at, context)?,
                _ => _ = at.items(|_, at| add_step(&at, &mut steps, &mut names.steps))?,
            }
            Ok(())
        })?;
        match receiver {
            _ if at.complaints() > before => {}
            None => return Err(at.fail("missing receiver in escalation; add receiver: NAME")),
            Some(_) if steps.is_empty() => {
                let text = "escalation has no steps; add steps: [{after: 15m, receiver: NAME}]";
                return Err(at.fail(text));
            }
            Some(receiver) => {
                all.push(Escalation { receiver, matchers: Matchers::sorted(matchers), steps });
            }
        }
        Ok(())
    })?;
    Ok(all)
}

fn read_name(at: &Cursor<'_>, names: &mut Vec<Name>) -> Option<Arc<str>> {
    let name = at.text().filter(|name| !name.is_empty())?;
    names.push((name.into(), location(at)));
    Some(name.into())
}

keys! {
    /// One step of an escalation.
    StepKeys as "escalation_step" {
        /// Time from the first notification to this step. Cannot be 0.
        "after": "duration" => required(),
        /// Name of the receiver that is notified.
        "receiver": "string" => required(),
    }
}

fn add_step(
    at: &Cursor<'_>,
    steps: &mut Vec<EscalationStep>,
    names: &mut Vec<Name>,
) -> Result<(), Abort> {
    let (mut after, mut receiver) = (None, None);
    let before = at.complaints();
    at.fields(StepKeys::NAMES, |key, at| {
        match key {
            "after" => after = read_duration(&at)?,
            _ => receiver = read_name(&at, names),
        }
        Ok(())
    })?;
    if at.complaints() > before {
        return Ok(());
    }
    let (Some(after), Some(receiver)) = (after, receiver) else {
        let text = "a step needs after and receiver; write {after: 15m, receiver: NAME}";
        return Err(at.fail(text));
    };
    if after.is_zero() {
        let text = "after must not be zero; to notify two receivers at once, add a route";
        return Err(at.fail(text));
    }
    if let Some(last) = steps.last().filter(|last| last.after > after) {
        let (after, last) = (format_prometheus(after), format_prometheus(last.after));
        return Err(at.fail(format!(
            "steps are out of order: {after} follows {last}; each after counts from the first \
             notification, so list the steps from the shortest to the longest"
        )));
    }
    let step = EscalationStep { after, receiver };
    if steps.contains(&step) {
        return Err(at.fail("this step is listed twice; remove it or change its after"));
    }
    steps.push(step);
    Ok(())
}

/// Returns, for each receiver with escalations, the other receivers of their steps.
pub(super) fn step_receivers(all: &[Escalation]) -> BTreeMap<Arc<str>, Vec<Arc<str>>> {
    let mut by_source: BTreeMap<Arc<str>, Vec<Arc<str>>> = BTreeMap::new();
    for escalation in all {
        let receivers = by_source.entry(escalation.receiver.clone()).or_default();
        for step in &escalation.steps {
            if step.receiver != escalation.receiver && !receivers.contains(&step.receiver) {
                receivers.push(step.receiver.clone());
            }
        }
    }
    by_source
}
