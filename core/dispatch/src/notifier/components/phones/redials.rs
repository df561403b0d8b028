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
    digest_key::is_digest,
    nflog::Key,
    on_call::message::{Message, MessageId},
};

use super::line::CALL_TIME_MAX;
use crate::{
    context::Context,
    delivery::Plan,
    notification_log::is_same_integration,
    notifier::facts::{
        limit_marks::{SUMMARY_INTERVAL, summary_key},
        messages::{hashes_of, unanswered},
        missed::maybe_flapping,
    },
};

/// The time from the start of an unanswered call to its redial, which may be a summary.
const REDIAL_AFTER: Duration = SUMMARY_INTERVAL;

/// How often a redial whose alerts are all resolved checks whether one fires again.
const FLAP_RECHECK: Duration = Duration::from_secs(5);

/// The redials. One is *due* until its timer ends or another call takes its place. It is then
/// *spent*, and prevents a further one until a flush has a call to place, somebody answers, or
/// [`CALL_TIME_MAX`] has passed.
#[derive(Debug, Default)]
pub(super) struct Redials {
    /// By the summary key of the integration.
    by_integration: BTreeMap<Key, Redial>,
}

#[derive(Clone, Copy, Debug)]
struct Redial {
    /// The unanswered call that it repeats.
    call: MessageId,
    /// The first call from this time on is the redial, whoever places it and for whatever reason.
    due_at: Timestamp,
    /// When this member submits the pages again; `None` once the redial is spent.
    timer: Option<Instant>,
}

impl Redials {
    pub(super) fn next_at(&self) -> Option<Instant> {
        self.by_integration.values().filter_map(|redial| redial.timer).min()
    }

    /// Removes the spent redial of a plan's integration, so that its call can have one too.
    #[inline]
    pub(super) fn allow(&mut self, cx: &Context<'_>, plan: &Plan) {
        if self.by_integration.is_empty() {
            return;
        }
        let key = &plan.log_key;
        let is_new = |hash: &u64| cx.lost_messages(key, *hash).next().is_none();
        // The redial of a digest is a flush too, so only a new alert counts there.
        if !is_digest(&key.group_key) || plan.hashes.firing.iter().any(is_new) {
            self.by_integration
                .retain(|other, redial| redial.timer.is_some() || !is_same_integration(other, key));
        }
    }

    /// Takes the receipts of a call to all numbers, and sets or ends the redial of its integration.
    /// Without `call`, its record has ended.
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
        let key = summary_key(key);
        self.sweep(now.wall);
        let earlier = self.by_integration.remove(&key).filter(|redial| has_pages(cx, redial.call));
        let Some(call) = call.filter(|call| call.has_reached_nobody() && has_pages(cx, id)) else {
            return;
        };
        let due = |due_at: Timestamp| {
            let timer = now.instant + due_at.since(now.wall).min(REDIAL_AFTER) + lead;
            Redial { call: id, due_at, timer: Some(timer) }
        };
        let is_first_miss = |hash| cx.lost_messages(&key, hash).all(|(lost, _)| lost == id);
        let redial = match earlier {
            None => due(call.as_of + REDIAL_AFTER),
            // The call was placed before the earlier redial was due, which keeps its time.
            Some(earlier) if call.as_of + POST_SPREAD < earlier.due_at => due(earlier.due_at),
            // The earlier call's alerts are in the gap of a flap, so this one repeats nothing.
            Some(_) if hashes_of(call).all(is_first_miss) => due(call.as_of + REDIAL_AFTER),
            // This was the redial, or a later member's turn has taken its place.
            Some(earlier) => Redial { timer: None, ..earlier },
        };
        self.by_integration.insert(key, redial);
    }

    /// Spends the redials that are due, and returns the keys of their integrations. One whose
    /// alerts are in the gap of a flap stays due.
    pub(super) fn take_due(&mut self, cx: &Context<'_>, lead: Duration) -> Vec<Key> {
        let now = cx.state.now.instant;
        let mut due = Vec::new();
        for (key, redial) in &mut self.by_integration {
            if redial.timer.is_some_and(|at| at <= now) {
                // If all members waited for the end of a flap, they would dial at the same moment.
                let waits = lead.is_zero() && is_in_flap_gap(cx, redial.call);
                redial.timer = waits.then_some(now + FLAP_RECHECK);
                due.push(key.clone());
            }
        }
        due
    }

    /// Makes a spent redial due again if pages are still pending under a key. Only the first member
    /// does that. Returns whether the integration has a due redial for them.
    pub(super) fn postpone(&mut self, cx: &Context<'_>, key: &Key, lead: Duration) -> bool {
        if !lead.is_zero() || cx.log.pending_alerts(key).is_empty() {
            return false;
        }
        let Some(redial) = self.by_integration.get_mut(&summary_key(key)) else { return false };
        redial.timer.get_or_insert(cx.state.now.instant + FLAP_RECHECK);
        true
    }

    pub(super) fn sweep(&mut self, now: Timestamp) {
        self.by_integration
            .retain(|_, redial| redial.timer.is_some() || now.since(redial.due_at) < CALL_TIME_MAX);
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
