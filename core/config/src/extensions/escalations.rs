//! `escalations`: the receivers that are notified if nobody acknowledges an alert.

use alloc::{format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::time::duration::format_prometheus;
use campana_client::schema::{Context, keys, read_duration};
use campana_labels::Matchers;
use campana_model::on_call::{Escalation, EscalationStep, Per};
use campana_yaml::{Abort, Cursor, decode::SourceLocation};

use super::text::location;
use crate::raw::fields::add_matchers;

/// The name of a receiver, with its location.
pub(super) type Name = (String, SourceLocation);

/// The receivers that an escalation refers to.
#[derive(Debug)]
pub(super) struct Names {
    /// The one whose notifications escalate.
    pub(super) source: Name,
    /// Those that its steps notify.
    pub(super) steps: Vec<Name>,
    pub(super) is_optional: bool,
}

keys! {
    /// The steps that follow a notification. Acknowledged, muted and resolved alerts do not
    /// escalate.
    pub(super) EscalationKey as "escalation" {
        /// Receiver of a route. The steps count from the time when its first notification of an
        /// alert was due.
        Receiver = "receiver": "string" => required(),
        /// Matchers that select the alerts that escalate; all must match.
        Matchers = "matchers": ["matcher"] => or_derived("all alerts"),
        /// The steps, from the earliest to the latest. Required without `repeat`.
        Steps = "steps": [StepKey],
        /// Period with which the first notification and all steps recur. Must exceed the last
        /// `after`.
        Repeat = "repeat": "duration" => or_derived("never"),
        /// Whether each alert has its own escalation timer, or one timer runs for as long as the
        /// group has any unattended alert.
        Per = "per": "string" => or_derived("as alert, but a replacement takes over the timer").one_of(&["alert", "group"]),
        /// Whether the escalation, or one of its steps, is skipped with a warning while its
        /// receiver does not exist. Otherwise that is an error.
        Optional = "optional": "boolean" => or(false),
    }
}

/// Reads the section, and adds an element to `names` for each escalation.
pub(super) fn read(
    at: &Cursor<'_>,
    context: &Context<'_>,
    names: &mut Vec<Names>,
) -> Result<Vec<Escalation>, Abort> {
    let mut all = Vec::new();
    at.items(|_, at| {
        let (mut receiver, mut matchers, mut steps) = (None, Vec::new(), Vec::new());
        let (mut repeat, mut per, mut is_optional) = (None, Per::default(), false);
        let mut step_names = Vec::new();
        let before = at.complaints();
        at.section(|key: EscalationKey, at| {
            match key {
                EscalationKey::Receiver => receiver = read_name(&at),
                EscalationKey::Optional => is_optional = at.boolean().unwrap_or_default(),
                EscalationKey::Repeat => repeat = read_duration(&at)?,
                EscalationKey::Per => per = read_per(&at)?,
                EscalationKey::Matchers => add_matchers(&mut matchers, &at, context)?,
                EscalationKey::Steps => {
                    _ = at.items(|_, at| add_step(&at, &mut steps, &mut step_names))?
                }
            }
            Ok(())
        })?;
        match receiver {
            _ if at.complaints() > before => {}
            None => return Err(at.fail("missing receiver in escalation; add receiver: NAME")),
            Some(_) if steps.is_empty() && repeat.is_none() => {
                let text = "escalation has no steps; add steps: [{after: 15m, receiver: NAME}]";
                return Err(at.fail(text));
            }
            Some(source) => {
                let receiver = Arc::<str>::from(&*source.0);
                names.push(Names { source, steps: step_names, is_optional });
                if let Some(after) = repeat {
                    check_repeat(&at, after, &steps)?;
                    steps.push(EscalationStep { after, receiver: receiver.clone() });
                }
                let matchers = Matchers::sorted(matchers);
                all.push(Escalation { receiver, matchers, steps, repeat, per });
            }
        }
        Ok(())
    })?;
    Ok(all)
}

fn read_per(at: &Cursor<'_>) -> Result<Per, Abort> {
    match at.text() {
        None => Ok(Per::default()),
        Some("alert") => Ok(Per::Alert),
        Some("group") => Ok(Per::Group),
        Some(it) => Err(at.fail(format!("unknown per {it:?}; write alert or group"))),
    }
}

fn check_repeat(at: &Cursor<'_>, repeat: Duration, steps: &[EscalationStep]) -> Result<(), Abort> {
    let last = steps.last().map(|it| it.after).unwrap_or_default();
    if repeat > last {
        return Ok(());
    }
    Err(at.fail(format!(
        "repeat must be longer than {}; it counts from the first notification, so increase it \
         beyond the last after",
        format_prometheus(last)
    )))
}

fn read_name(at: &Cursor<'_>) -> Option<Name> {
    Some((at.text().filter(|name| !name.is_empty())?.into(), location(at)))
}

keys! {
    /// One step of an escalation.
    StepKey as "escalation_step" {
        /// Time from the first notification to this step. Cannot be 0.
        After = "after": "duration" => required(),
        /// Name of the receiver that is notified.
        Receiver = "receiver": "string" => required(),
    }
}

fn add_step(
    at: &Cursor<'_>,
    steps: &mut Vec<EscalationStep>,
    names: &mut Vec<Name>,
) -> Result<(), Abort> {
    let (mut after, mut receiver) = (None, None);
    let before = at.complaints();
    at.section(|key: StepKey, at| {
        match key {
            StepKey::After => after = read_duration(&at)?,
            StepKey::Receiver => receiver = read_name(&at),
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
    let step = EscalationStep { after, receiver: (*receiver.0).into() };
    if steps.contains(&step) {
        return Err(at.fail("this step is listed twice; remove it or change its after"));
    }
    steps.push(step);
    names.push(receiver);
    Ok(())
}
