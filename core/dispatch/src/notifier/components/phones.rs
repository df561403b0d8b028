//! Phones: who may call now, which calls are repeated, and which numbers have missed one.
//!
//! | Part | Decides |
//! |---|---|
//! | [`line`] | When a call waits: a phone under a limit takes one at a time |
//! | [`redials`] | When an unanswered call is repeated before the next flush |
//! | [`missed_pages`] | Which numbers wait for the next flush while another number is retried |
//!
//! All of this is timing, and none of it is stored. A failed receipt makes the page itself pending
//! in the notification log, which a restart restores and a reload moves.

mod line;
mod missed_pages;
mod redials;

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use core::time::Duration;

pub(crate) use self::line::{Caller, Dial, RECHECK};

use campana_base::{
    cow_slab::Sorted,
    id::DeliveryId,
    time::{Instant, Now},
};
use campana_integrations::Integration;
use campana_labels::Severity;
use campana_model::{
    nflog::{
        IntegrationSlot, Key, KeyKind, Pending,
        hashes::{sorted, union},
        notified::Deferred,
    },
    on_call::message::MessageId,
};

use self::{line::Line, missed_pages::MissedPages, redials::Redials};
use crate::{
    context::Context,
    delivery::{Deliveries, Plan},
    notification_log::{Backlog, is_same_integration},
    notifier::facts::{
        audience::Audience,
        messages::{called_numbers, current_keys, is_acknowledged, is_still_firing},
        missed::{ReceiptChange, repeated_pages},
    },
    sender::{current_key, has_number, is_sent_by},
};

/// The state of calls, redials and missed messages.
#[derive(Debug, Default)]
pub(crate) struct Phones {
    line: Line,
    redials: Redials,
    /// The failed receipts of open deliveries since their last flush.
    missed: BTreeMap<DeliveryId, MissedPages>,
}

// Calls.
impl Phones {
    /// Returns whether a delivery may call now, and gives it a place in the line if not.
    pub(crate) fn ask(
        &mut self,
        cx: &Context<'_>,
        deliveries: &Deliveries,
        caller: Caller<'_>,
        lead: Duration,
        is_stopping: bool,
    ) -> Dial {
        self.line.ask(cx, deliveries, caller, lead, is_stopping)
    }

    /// Returns whether a call joins the summary, given the severity of a `summary` that waits.
    pub(crate) fn joins_summary(
        &self,
        now: Instant,
        caller: Caller<'_>,
        summary: Option<Severity>,
    ) -> bool {
        self.line.joins_summary(now, caller, summary)
    }

    /// Leaves a delivery's place in the line to the summary that it has joined.
    pub(crate) fn on_joined_summary(&mut self, id: DeliveryId) {
        self.line.on_joined_summary(id);
    }

    /// Notes that this member has placed a call.
    pub(crate) fn on_placed(&mut self, now: Instant, call: MessageId) {
        self.line.on_placed(now, call);
    }

    /// Notes that a poll has found a call answered and still running.
    pub(crate) fn on_in_progress(&mut self, now: Instant, call: MessageId) {
        self.line.on_in_progress(now, call);
    }

    pub(crate) fn is_in_progress(&self, call: MessageId) -> bool {
        self.line.is_in_progress(call)
    }

    /// Returns whether this process has placed a call, and not a peer or an earlier run.
    pub(crate) fn has_placed(&self, call: MessageId) -> bool {
        self.line.has_placed(call)
    }

    /// Takes new receipts of a message, whose integration has `key` after any reloads. Returns when
    /// the next redial is due, if that may have changed.
    pub(crate) fn on_receipts(
        &mut self,
        cx: &Context<'_>,
        integration: &Integration,
        key: &Key,
        change: ReceiptChange<'_>,
        lead: Duration,
    ) -> Option<Instant> {
        self.line.on_ended(cx.state.now.instant, called_numbers(integration));
        // A call that somebody else has answered must not end this integration's redial.
        let is_answered_elsewhere = !has_number(integration, change.old)
            && change.new.is_none_or(|call| !call.has_reached_nobody());
        let is_aside = change.old.is_follow_up || key.kind() == KeyKind::OldPages;
        if !cx.state.config.queues_calls(key) || is_aside || is_answered_elsewhere {
            return None;
        }
        self.redials.on_receipts(cx, key, change.id, change.new, lead);
        self.redials.next_at()
    }

    /// Removes the calls and redials that have ended.
    pub(crate) fn sweep(&mut self, now: Now, deliveries: &Deliveries) {
        self.line.sweep(now.instant, deliveries);
        self.redials.sweep(now.wall);
    }
}

// Redials.
impl Phones {
    pub(crate) fn next_redial_at(&self) -> Option<Instant> {
        self.redials.next_at()
    }

    /// Allows a redial of the call that a flush or a step has made due.
    #[inline]
    pub(crate) fn allow_redial(&mut self, cx: &Context<'_>, plan: &Plan) {
        self.redials.allow(cx, plan);
    }

    /// Returns the integrations whose redial is due.
    pub(crate) fn take_due_redials(
        &mut self,
        cx: &Context<'_>,
        is_first_member: bool,
    ) -> Vec<IntegrationSlot> {
        self.redials.take_due(cx, is_first_member)
    }

    /// Makes a redial due again whose alerts have resolved while it waited for the phone. Returns
    /// when the next redial is due, if that may have changed.
    pub(crate) fn postpone_redial(&mut self, cx: &Context<'_>, key: &Key) -> Option<Instant> {
        if self.redials.postpone(cx, key) { self.redials.next_at() } else { None }
    }

    /// Returns the pending pages, including those in a call that is ringing for a second time. The
    /// ledger takes an accepted call for delivered, which must not delay a fallback again.
    pub(crate) fn pending_or_redialed(
        &self,
        cx: &Context<'_>,
        is_digest: impl Fn(&Key) -> bool,
    ) -> Sorted<Key, Pending> {
        let config = cx.state.config;
        let mut all = cx.log.share_pending();
        if config.limits.is_empty() {
            return all;
        }
        for (id, call) in cx.records.messages().iter() {
            if !self.line.is_ringing(cx, id, call) || !config.queues_calls(&call.key) {
                continue;
            }
            let pages = repeated_pages(cx, call)
                .filter(|alert| !is_acknowledged(cx, cx.state.alert(*alert).nflog_hash));
            let key = current_key(config, call);
            for (key, hashes) in current_keys(cx, pages, &key, is_digest(&key)) {
                let alerts = union(cx.log.pending_alerts(&key), &sorted(hashes));
                all.put(key, Pending::new(call.pending_since, alerts), |_, _| true);
            }
        }
        all
    }
}

// Missed messages.
impl Phones {
    /// Notes that a number has missed some alerts while a delivery is open for other numbers.
    /// `before` is the backlog of the delivery's key without the failed receipt.
    pub(crate) fn on_missed(
        &mut self,
        id: DeliveryId,
        number: &str,
        alerts: &[u64],
        before: Backlog<'_>,
    ) {
        self.missed.entry(id).or_default().add(number, alerts, before);
    }

    /// Lets the numbers that have missed a message be tried again, after a flush or a delivery.
    #[inline]
    pub(crate) fn forget_missed(&mut self, id: DeliveryId) {
        if !self.missed.is_empty() {
            self.missed.remove(&id);
        }
    }

    /// Takes the numbers that wait for the next flush out of the attempts that are `due`.
    pub(crate) fn without_missed(
        &self,
        id: DeliveryId,
        due: Vec<Audience>,
        backlog: Backlog<'_>,
    ) -> Vec<Audience> {
        match self.missed.get(&id) {
            Some(missed) => missed.postpone(due, backlog),
            None => due,
        }
    }

    /// Returns whether a number has missed a call that still rings at the others. It gets no
    /// follow-up yet: if it answered that, their receipts would still start the fallback.
    pub(crate) fn awaits_other_numbers(
        &self,
        cx: &Context<'_>,
        plan: &Plan,
        number: &Deferred,
    ) -> bool {
        let mut calls = number.pending.iter().flat_map(|hash| cx.records.messages().naming(*hash));
        !called_numbers(&plan.integration).is_empty()
            && calls.any(|(id, call)| {
                is_sent_by(cx.state.config, call, &plan.log_key)
                    && call.failed().any(|failed| failed.to == number.recipient)
                    && self.line.is_ringing(cx, id, call)
            })
    }
}

/// Returns the keys of an integration that have unanswered pages, and no delivery that `is_open`.
pub(crate) fn unanswered_keys(
    cx: &Context<'_>,
    integration: &Key,
    is_open: impl Fn(&Key) -> bool,
) -> BTreeSet<Key> {
    let is_unanswered = |hash: &u64| {
        let mut calls = cx.lost_messages(integration, *hash);
        calls.any(|(id, call)| is_still_firing(cx, id, call, *hash))
    };
    cx.log
        .all_pending()
        .filter(|(key, _)| is_same_integration(key, integration) && !is_open(key))
        .filter(|(_, pending)| pending.alerts.iter().any(is_unanswered))
        .map(|(key, _)| key.clone())
        .collect()
}
