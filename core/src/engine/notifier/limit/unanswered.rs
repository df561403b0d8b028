//! Calls under a limit that nobody has answered: they are redialed once per flush, and the
//! integration's next call has their alerts.
//!
//! Every member sees the receipts and keeps the same redials, and later members wait for their
//! lead. Redials are not stored, because a start flushes every group. A redial only submits the
//! pending pages again, so whatever has ended those leaves it nothing to send.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use core::time::Duration;

use super::{
    calls::{CALL_TIME_MAX, EVIDENCE_LIFE, numbers},
    summary::SUMMARY_INTERVAL,
    summary_key,
};
use crate::{
    alert::firing::POST_SPREAD,
    cow::Sorted,
    delivery::Plan,
    digest_key::is_digest,
    engine::{
        context::Context,
        notification_log::is_same_integration,
        notifier::{
            Notifier, Report,
            follow::{
                fires_still, is_acknowledged,
                receipts::{maybe_flapping, repeated_pages},
                unanswered,
            },
        },
    },
    nflog::{
        Key, Pending,
        hashes::{sorted, union},
        notified::Deferred,
    },
    on_call::message::{Message, MessageId, Receipt},
    time::{Instant, Timestamp},
};

/// The time from the start of an unanswered call to its redial, which may be a summary.
const REDIAL_AFTER: Duration = SUMMARY_INTERVAL;

/// How often a redial whose alerts are all resolved checks whether one fires again.
const FLAP_RECHECK: Duration = Duration::from_secs(5);

/// The redials, by the summary key of the integration. One is *due* until its timer ends or another
/// call takes its place. It is then *spent*, and prevents a further one until a flush has a call to
/// place, somebody answers, or [`CALL_TIME_MAX`] has passed.
#[derive(Debug, Default)]
pub(in crate::engine::notifier) struct Redials(BTreeMap<Key, Redial>);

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
    pub(in crate::engine::notifier) fn next_at(&self) -> Option<Instant> {
        self.0.values().filter_map(|it| it.timer).min()
    }

    /// Allows a redial of the call that a flush or a step has made due.
    #[inline]
    pub(in crate::engine::notifier) fn allow(&mut self, cx: &Context<'_>, plan: &Plan) {
        let key = &plan.log_key;
        let is_new = |hash: &u64| cx.lost_messages(key, *hash).next().is_none();
        // The redial of a digest is a flush too, so only a new alert counts there.
        if !self.0.is_empty()
            && (!is_digest(&key.group_key) || plan.hashes.firing.iter().any(is_new))
        {
            self.0.retain(|own, it| it.timer.is_some() || !is_same_integration(own, key));
        }
    }

    pub(super) fn sweep(&mut self, now: Timestamp) {
        self.0.retain(|_, it| it.timer.is_some() || now.since(it.due_at) < CALL_TIME_MAX);
    }
}

impl Notifier {
    /// Takes the receipts of a call to all numbers. `key` is its key after any reloads. Without
    /// `call`, its record has ended, so no failed receipt matters.
    pub(in crate::engine::notifier) fn on_call_receipts(
        &mut self,
        cx: &Context<'_>,
        key: &Key,
        id: MessageId,
        call: Option<&Message>,
    ) {
        if call.is_some_and(Message::awaits_receipt) {
            return;
        }
        let (now, lead, redials) = (cx.state.now, self.lead(cx), &mut self.limits.redials);
        let has_pages = |id| {
            let call = cx.records.messages().get(id);
            call.is_some_and(|it| {
                unanswered(cx, id, it).chain(maybe_flapping(cx, id, it)).next().is_some()
            })
        };
        redials.sweep(now.wall);
        let earlier = redials.0.remove(&summary_key(key)).filter(|it| has_pages(it.call));
        let Some(call) = call.filter(|it| it.has_reached_nobody() && has_pages(id)) else { return };
        let due = |due_at: Timestamp| {
            let timer = now.instant + due_at.since(now.wall).min(REDIAL_AFTER) + lead;
            Redial { call: id, due_at, timer: Some(timer) }
        };
        let is_first_miss = |hash: u64| cx.lost_messages(&call.key, hash).all(|(it, _)| it == id);
        let redial = match earlier {
            None => due(call.as_of + REDIAL_AFTER),
            Some(it) if call.as_of + POST_SPREAD < it.due_at => due(it.due_at),
            // The earlier call's alerts are in the gap of a flap, so this one repeats nothing.
            Some(_) if call.alerts.iter().all(|(hash, _)| is_first_miss(*hash)) => {
                due(call.as_of + REDIAL_AFTER)
            }
            // This was the redial, or a later member's turn has taken its place.
            Some(it) => Redial { timer: None, ..it },
        };
        redials.0.insert(summary_key(key), redial);
    }

    /// Submits the pages of the redials that are due.
    pub(in crate::engine::notifier) fn redial(&mut self, cx: &Context<'_>) {
        let (now, is_first) = (cx.state.now.instant, self.lead(cx).is_zero());
        let is_in_gap = |id| {
            cx.records.messages().get(id).is_some_and(|it| {
                unanswered(cx, id, it).next().is_none()
                    && maybe_flapping(cx, id, it).next().is_some()
            })
        };
        let due = self.limits.redials.0.iter_mut().filter_map(|(key, it)| {
            it.timer.take_if(|at| *at <= now)?;
            // If all members waited for the end of a flap, they would dial at the same moment.
            it.timer = (is_first && is_in_gap(it.call)).then_some(now + FLAP_RECHECK);
            Some(key.clone())
        });
        Vec::from_iter(due).iter().for_each(|key| self.submit_unanswered(cx, key));
    }

    /// Makes a redial due again whose alerts have resolved while it waited for the phone.
    pub(in crate::engine::notifier) fn postpone_redial(&mut self, cx: &Context<'_>, key: &Key) {
        let is_wanted = self.lead(cx).is_zero() && !cx.log.owed(key).is_empty();
        if let Some(it) = self.limits.redials.0.get_mut(&summary_key(key)).filter(|_| is_wanted) {
            it.timer.get_or_insert(cx.state.now.instant + FLAP_RECHECK);
            self.await_redials();
        }
    }

    /// Returns whether a call must be a summary, to include the unanswered pages of other groups.
    pub(super) fn has_unanswered_groups(&self, cx: &Context<'_>, key: &Key) -> bool {
        self.unanswered_keys(cx, key).iter().any(|it| !is_digest(&it.group_key))
    }

    /// Submits an integration's unanswered pages again, for its next call.
    pub(super) fn submit_unanswered(&mut self, cx: &Context<'_>, key: &Key) {
        self.reports.extend(self.unanswered_keys(cx, key).into_iter().map(Report::Redial));
    }

    /// Returns the keys of an integration that have unanswered pages and no open delivery.
    fn unanswered_keys(&self, cx: &Context<'_>, integration: &Key) -> BTreeSet<Key> {
        let is_own = |key: &Key| is_same_integration(key, integration);
        let idle = cx.log.all_pending().filter(|(key, _)| is_own(key) && !self.open.contains(key));
        let is_unanswered = |hash: &u64| {
            cx.lost_messages(integration, *hash).any(|(id, call)| fires_still(cx, id, call, *hash))
        };
        let found = idle.filter(|(_, it)| it.owed.iter().any(is_unanswered));
        found.map(|(key, _)| key.clone()).collect()
    }

    /// Returns the pending pages, including those in a call that is ringing for a second time. The
    /// ledger takes an accepted call for delivered, which must not delay a fallback again.
    pub(in crate::engine::notifier) fn pending_or_redialed(
        &self,
        cx: &Context<'_>,
    ) -> Sorted<Key, Pending> {
        let (config, mut all) = (cx.state.config, cx.log.share_pending());
        let calls = cx.records.messages().iter().take_while(|_| !config.limits.is_empty());
        for (id, call) in calls {
            if !self.is_ringing(cx, id, call) || !config.queues_calls(&call.key) {
                continue;
            }
            let pages = repeated_pages(cx, call)
                .filter(|it| !is_acknowledged(cx, cx.state.alert(*it).nflog_hash));
            for (key, hashes) in self.current_keys(cx, pages, &call.key) {
                let owed = union(cx.log.owed(&key), &sorted(hashes));
                all.put(key, Pending::new(call.pending_since, owed), |_, _| true);
            }
        }
        all
    }

    /// Returns whether a number has missed a call that still rings at the others. It gets no
    /// follow-up yet: if it answered that, their receipts would still start the fallback.
    pub(in crate::engine::notifier) fn awaits_other_numbers(
        &self,
        cx: &Context<'_>,
        plan: &Plan,
        number: &Deferred,
    ) -> bool {
        let mut calls = number.pending.iter().flat_map(|it| cx.records.messages().naming(*it));
        !numbers(&plan.integration).is_empty()
            && calls.any(|(id, call)| {
                is_same_integration(&call.key, &plan.log_key)
                    && call.failed().any(|it| it.to == number.recipient)
                    && self.is_ringing(cx, id, call)
            })
    }

    /// Returns whether a call to all numbers can still be answered, and has not been.
    fn is_ringing(&self, cx: &Context<'_>, id: MessageId, call: &Message) -> bool {
        call.awaits_receipt()
            && !call.is_follow_up
            && call.copies.iter().all(|it| it.receipt != Receipt::Delivered)
            && !self.limits.calls.in_progress.contains_key(&id)
            && cx.state.now.wall.since(call.as_of) < EVIDENCE_LIFE
    }
}
