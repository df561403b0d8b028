//! How acknowledgements and escalation steps affect one notification.

use alloc::vec::Vec;

use super::context::Context;
use crate::{decision_log::Note, delivery::Plan, id::GroupId, node::on_call, on_call::escalation};

/// The firing alerts of a notification that are treated specially. The hashes are ascending.
#[derive(Debug, Default)]
pub(super) struct OnCall {
    /// The alerts with a step that is due and not delivered. They are sent even if the receiver has
    /// had them before.
    pub(super) escalated: Vec<u64>,
    /// The alerts that cause no repeat: they are acknowledged, or wait for a step to this receiver.
    pub(super) quiet: Vec<u64>,
    /// Those among them that wait for a step. The receiver has them from an earlier step.
    pub(super) waiting: Vec<u64>,
    /// Whether one of those is not acknowledged.
    has_unacknowledged: bool,
}

impl OnCall {
    #[inline]
    pub(super) fn of(cx: &Context<'_>, group: Option<GroupId>, plan: &Plan) -> Self {
        if cx.log.has_on_call(cx.state.config) {
            Self::find(cx, group, plan)
        } else {
            Self::default()
        }
    }

    /// Returns why none of the firing alerts causes a repeat, if that is so.
    #[inline]
    pub(super) fn no_repeat(&self, plan: &Plan) -> Option<Note> {
        let firing = || plan.notification.alerts.iter().filter(|it| !it.resolved).count();
        let note = if self.has_unacknowledged { Note::StepNotDue } else { Note::Acknowledged };
        (!self.quiet.is_empty() && self.quiet.len() == firing()).then_some(note)
    }

    fn find(cx: &Context<'_>, group: Option<GroupId>, plan: &Plan) -> Self {
        let (now, config, key) = (cx.state.now.wall, cx.state.config, &plan.log_key);
        let group =
            group.filter(|id| cx.has_group(*id, key)).and_then(|id| cx.state.groups.get(id));
        let source = group.map(|it| &config.tree.route(it.route).receiver);
        let (schedule, entry) = (on_call::schedule(config, cx.log, now), cx.log.get(key));
        let mut found = Self::default();
        for copy in plan.notification.alerts.iter().filter(|it| !it.resolved) {
            let steps = source.map(|it| schedule.steps(it, copy.hash, &copy.alert));
            let due_at = schedule.last_due(&steps.unwrap_or_default(), &key.receiver);
            if due_at.is_some_and(|at| !escalation::is_delivered(entry, copy.hash, at)) {
                found.escalated.push(copy.hash);
            }
            let awaits_step = due_at.is_none() && source.is_some_and(|it| *it != key.receiver);
            let acknowledgement = schedule.acknowledgements.active(copy.hash, &copy.alert, now);
            if awaits_step || acknowledgement.is_some() {
                found.has_unacknowledged |= acknowledgement.is_none();
                found.quiet.push(copy.hash);
                found.waiting.extend(awaits_step.then_some(copy.hash));
            }
        }
        found.escalated.sort_unstable();
        found.quiet.sort_unstable();
        found.waiting.sort_unstable();
        found
    }
}
