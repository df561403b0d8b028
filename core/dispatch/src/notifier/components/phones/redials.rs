//! Calls under a limit that nobody has answered: they are redialed once per flush, and the
//! integration's next call has their alerts.
//!
//! Every member sees the receipts and keeps the same redials, and later members wait for their
//! lead. Redials are not stored, because a start flushes every group. A redial only submits the
//! pending pages again, so whatever has ended those leaves it nothing to send.

use alloc::{collections::BTreeMap, vec::Vec};
use core::time::Duration;

use campana_base::time::{Instant, Timestamp};
use campana_model::{
    alert::firing::POST_SPREAD,
    nflog::{IntegrationSlot, Key, KeyKind},
    on_call::message::{Message, MessageId},
};

use super::line::CALL_TIME_MAX;
use crate::{
    context::Context,
    delivery::Plan,
    notifier::facts::{
        limit_marks::SUMMARY_INTERVAL,
        messages::{hashes_of, unanswered},
        missed::maybe_flapping,
    },
};

/// The time from the start of an unanswered call to its redial, which may be a summary.
const REDIAL_AFTER: Duration = SUMMARY_INTERVAL;

/// How often a redial whose alerts are all resolved checks whether one fires again.
const FLAP_RECHECK: Duration = Duration::from_secs(5);

/// The redials: at most one for each integration.
#[derive(Debug, Default)]
pub(super) struct Redials {
    by_integration: BTreeMap<IntegrationSlot, Redial>,
}

#[derive(Clone, Copy, Debug)]
struct Redial {
    /// The unanswered call that it repeats.
    call: MessageId,
    /// The first call from this time on is the redial, whoever places it and for whatever reason.
    due_at: Timestamp,
    stage: Stage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// This member submits the pages again at a time.
    Due(Instant),
    /// Its timer has ended, or another call has taken its place. So that a phone does not ring
    /// every minute, it prevents a further redial until a flush has a call to place, somebody
    /// answers, or [`CALL_TIME_MAX`] has passed.
    Spent,
}

impl Redial {
    const fn timer(&self) -> Option<Instant> {
        match self.stage {
            Stage::Due(at) => Some(at),
            Stage::Spent => None,
        }
    }
}

impl Redials {
    pub(super) fn next_at(&self) -> Option<Instant> {
        self.by_integration.values().filter_map(Redial::timer).min()
    }

    /// Removes the spent redial of a plan's integration, so that its call can have one too.
    #[inline]
    pub(super) fn allow(&mut self, cx: &Context<'_>, plan: &Plan) {
        if self.by_integration.is_empty() {
            return;
        }
        let key = &plan.log_key;
        let is_new = |hash: &u64| cx.lost_messages(key, *hash).next().is_none();
        // The redial of a digest is a flush too, and would allow itself again without end. So only
        // a new alert counts there.
        if key.kind() != KeyKind::Digest || plan.hashes.firing.iter().any(is_new) {
            let own = IntegrationSlot::of(key);
            self.by_integration.retain(|slot, redial| *slot != own || redial.stage != Stage::Spent);
        }
    }

    /// Takes the receipts of a call to all numbers, and sets or ends the redial of its integration.
    /// Without `call`, its record has ended. This member waits for the `lead` of those before it.
    pub(super) fn on_receipts(
        &mut self,
        cx: &Context<'_>,
        key: &Key,
        id: MessageId,
        call: Option<&Message>,
        lead: Duration,
    ) {
        if call.is_some_and(Message::awaits_receipt) {
            return;
        }
        let now = cx.state.now;
        let slot = IntegrationSlot::of(key);
        self.sweep(now.wall);
        let earlier = self.by_integration.remove(&slot).filter(|redial| has_pages(cx, redial.call));
        let Some(call) = call.filter(|call| call.has_reached_nobody() && has_pages(cx, id)) else {
            return;
        };
        let due = |due_at: Timestamp| {
            let timer = now.instant + due_at.since(now.wall).min(REDIAL_AFTER) + lead;
            Redial { call: id, due_at, stage: Stage::Due(timer) }
        };
        let is_first_miss = |hash| cx.lost_messages(key, hash).all(|(lost, _)| lost == id);
        let redial = match earlier {
            None => due(call.as_of + REDIAL_AFTER),
            // The call was placed before the earlier redial was due, which keeps its time.
            Some(earlier) if call.as_of + POST_SPREAD < earlier.due_at => due(earlier.due_at),
            // The earlier call's alerts are in the gap of a flap, so this one repeats nothing.
            Some(_) if hashes_of(call).all(is_first_miss) => due(call.as_of + REDIAL_AFTER),
            // This was the redial, or a later member's turn has taken its place.
            Some(earlier) => Redial { stage: Stage::Spent, ..earlier },
        };
        self.by_integration.insert(slot, redial);
    }

    /// Spends the redials that are due, and returns their integrations.
    pub(super) fn take_due(
        &mut self,
        cx: &Context<'_>,
        is_first_member: bool,
    ) -> Vec<IntegrationSlot> {
        let now = cx.state.now.instant;
        let mut due = Vec::new();
        for (slot, redial) in &mut self.by_integration {
            if redial.timer().is_some_and(|at| at <= now) {
                // The alerts of the missed call are resolved for a moment, and a redial would find
                // nothing to send. It stays due, or their next firing would wait for the next
                // flush. If all members waited like that, they would dial at the same moment.
                let waits = is_first_member && is_in_flap_gap(cx, redial.call);
                redial.stage = if waits { Stage::Due(now + FLAP_RECHECK) } else { Stage::Spent };
                due.push(slot.clone());
            }
        }
        due
    }

    /// Makes a spent redial due again if pages are still pending under a key. Returns whether the
    /// integration has a due redial for them.
    pub(super) fn postpone(&mut self, cx: &Context<'_>, key: &Key) -> bool {
        if cx.log.pending_alerts(key).is_empty() {
            return false;
        }
        let Some(redial) = self.by_integration.get_mut(&IntegrationSlot::of(key)) else {
            return false;
        };
        if redial.stage == Stage::Spent {
            redial.stage = Stage::Due(cx.state.now.instant + FLAP_RECHECK);
        }
        true
    }

    pub(super) fn sweep(&mut self, now: Timestamp) {
        self.by_integration.retain(|_, redial| {
            redial.stage != Stage::Spent || now.since(redial.due_at) < CALL_TIME_MAX
        });
    }
}

/// Returns whether an alert of a call is unanswered, or may fire again without a new page.
fn has_pages(cx: &Context<'_>, id: MessageId) -> bool {
    cx.records.messages().get(id).is_some_and(|call| {
        unanswered(cx, id, call).chain(maybe_flapping(cx, id, call)).next().is_some()
    })
}

/// Returns whether no alert of a call is unanswered now, but one may fire again without a new page.
fn is_in_flap_gap(cx: &Context<'_>, id: MessageId) -> bool {
    cx.records.messages().get(id).is_some_and(|call| {
        unanswered(cx, id, call).next().is_none() && maybe_flapping(cx, id, call).next().is_some()
    })
}
