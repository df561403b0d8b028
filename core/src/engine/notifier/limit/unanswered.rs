//! Unanswered calls under a limit: the number is redialed once, and its next call has their alerts.
//!
//! Every member sees the receipts and keeps the same redials, and later members wait for their
//! lead. Redials are not stored, because a start flushes every group. A redial only submits the
//! pending pages again, so whatever has ended those leaves it nothing to send.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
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
    digest_key::is_digest,
    engine::{
        context::Context,
        notification_log::{Cause, is_same_integration},
        notifier::{
            Notifier, Report,
            follow::{
                is_acknowledged,
                receipts::{failed_at, undelivered_pages},
                unanswered,
            },
        },
    },
    nflog::{
        Key, Pending,
        hashes::{sorted, union},
    },
    on_call::message::{Message, MessageCopy, MessageId, Receipt},
    time::{Instant, Timestamp},
};

/// The time from the start of an unanswered call to its redial, which may be a summary.
const REDIAL_AFTER: Duration = SUMMARY_INTERVAL;

/// The redials, by the summary key of the integration and by number. One ends with an answered
/// call or with its own receipt, and after [`CALL_TIME_MAX`] in any case.
#[derive(Debug, Default)]
pub(in crate::engine::notifier) struct Redials(BTreeMap<(Key, String), Redial>);

#[derive(Clone, Copy, Debug)]
struct Redial {
    /// The unanswered call that it repeats.
    call: MessageId,
    /// The first call from this time on is the redial, whoever places it and for whatever reason.
    due_at: Timestamp,
    /// When this member submits the pages again; `None` once it has.
    timer: Option<Instant>,
}

impl Redials {
    pub(in crate::engine::notifier) fn next_at(&self) -> Option<Instant> {
        self.0.values().filter_map(|it| it.timer).min()
    }

    pub(super) fn sweep(&mut self, now: Timestamp) {
        self.0.retain(|_, it| it.timer.is_some() || now.since(it.due_at) < CALL_TIME_MAX);
    }
}

impl Notifier {
    /// Takes the final receipt of one number of a call. `key` is the call's key after any reloads.
    pub(in crate::engine::notifier) fn on_call_ended(
        &mut self,
        cx: &Context<'_>,
        key: &Key,
        (id, call): (MessageId, &Message),
        copy: &MessageCopy,
    ) {
        let (now, lead, redials) = (cx.state.now, self.lead(cx), &mut self.limits.redials);
        let has_pages = |id| {
            cx.records.messages().get(id).is_some_and(|it| unanswered(cx, id, it).next().is_some())
        };
        redials.sweep(now.wall);
        let number = (summary_key(key), copy.to.clone());
        let earlier = redials.0.remove(&number).filter(|it| has_pages(it.call));
        let due_at = match earlier {
            _ if !matches!(copy.receipt, Receipt::Failed(_)) || !has_pages(id) => return,
            // This was the redial, so the number waits for the next flush.
            Some(it) if it.due_at <= call.as_of + POST_SPREAD => return,
            Some(it) => it.due_at,
            None => call.as_of + REDIAL_AFTER,
        };
        let timer = now.instant + due_at.since(now.wall).min(REDIAL_AFTER) + lead;
        redials.0.insert(number, Redial { call: id, due_at, timer: Some(timer) });
    }

    /// Submits the pages of the redials that are due.
    pub(in crate::engine::notifier) fn redial(&mut self, cx: &Context<'_>) {
        let all = self.limits.redials.0.iter_mut();
        let due = all.filter_map(|((key, _), it)| {
            it.timer.take_if(|at| *at <= cx.state.now.instant).map(|_| key.clone())
        });
        for integration in BTreeSet::from_iter(due) {
            let keys = self.unanswered_keys(cx, &integration);
            self.reports.extend(keys.into_iter().map(Report::Retry));
        }
    }

    /// Returns whether a call must be a summary, to include the unanswered pages of other groups.
    pub(super) fn has_unanswered_groups(&self, cx: &Context<'_>, key: &Key) -> bool {
        self.unanswered_keys(cx, key).iter().any(|it| !is_digest(&it.group_key))
    }

    /// Submits an integration's unanswered pages again, for the call that it is about to place.
    pub(super) fn include_unanswered(&mut self, cx: &mut Context<'_>, key: &Key, is_to_all: bool) {
        let now = cx.state.now.wall;
        for key in self.unanswered_keys(cx, key) {
            // All numbers get the same text, so those that have answered hear the alerts again.
            if is_to_all && !is_digest(&key.group_key) && !cx.log.deferred(&key).is_empty() {
                let missed = sorted(undelivered_pages(cx, &key).collect());
                cx.log.apply(now, &key, Cause::Undelivered(&missed, now));
            }
            self.reports.push_back(Report::Retry(key));
        }
    }

    /// Returns the keys of an integration that have unanswered pages and no open delivery.
    fn unanswered_keys(&self, cx: &Context<'_>, integration: &Key) -> BTreeSet<Key> {
        let has_several =
            cx.state.config.integration(integration).is_some_and(|it| numbers(it).len() > 1);
        let deferred = has_several.then(|| cx.log.deferred_keys()).into_iter().flatten();
        let all = cx.log.all_pending().map(|it| it.0).chain(deferred);
        let idle = all.filter(|it| is_same_integration(it, integration) && !self.open.contains(it));
        idle.filter(|it| undelivered_pages(cx, it).next().is_some()).cloned().collect()
    }

    /// Returns the pending pages, including those in a call that is ringing for a second time. The
    /// ledger takes an accepted call for delivered, which must not delay a fallback again.
    pub(in crate::engine::notifier) fn pending_or_redialed(
        &self,
        cx: &Context<'_>,
    ) -> Sorted<Key, Pending> {
        let (config, mut all) = (cx.state.config, cx.log.share_pending());
        let calls = cx.records.messages().iter().take_while(|_| !config.limits.is_empty());
        let ringing = calls.filter(|(id, it)| {
            it.awaits_receipt()
                && !it.is_follow_up
                && it.copies.iter().all(|it| it.receipt != Receipt::Delivered)
                && !self.limits.calls.in_progress.contains_key(id)
                && cx.state.now.wall.since(it.as_of) < EVIDENCE_LIFE
                && config.queues_calls(&it.key)
        });
        for (id, call) in ringing {
            for (key, mut hashes) in self.current_keys(cx, id, call, &call.key) {
                hashes.retain(|it| {
                    !is_acknowledged(cx, *it)
                        && failed_at(cx, &key, *it) >= Some(call.pending_since)
                });
                if !hashes.is_empty() {
                    let owed = union(cx.log.owed(&key), &sorted(hashes));
                    all.put(key, Pending::new(call.pending_since, owed), |_, _| true);
                }
            }
        }
        all
    }
}
