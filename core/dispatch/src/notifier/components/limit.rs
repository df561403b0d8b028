//! Notification limits (`limit`): which notifications are sent alone, and which join a summary.
//!
//! A notification above the limit stays an open delivery of its group, so it is pending, muted,
//! journaled and deduplicated like any other. Only its attempt is shared.

use alloc::collections::{BTreeMap, VecDeque};

use campana_base::time::{Instant, Timestamp};
use campana_config::Limit;
use campana_model::{
    alert::firing::POST_SPREAD,
    nflog::{IntegrationSlot, Key, Reason},
};

use crate::{
    context::Context,
    delivery::Plan,
    notifier::facts::{
        audience::Audience,
        limit_marks::is_summarized,
        missed,
        open::{Admission, Open},
    },
};

/// The counts of all integrations with a limit.
#[derive(Debug, Default)]
pub(crate) struct Limits {
    /// The times of the counted notifications, ascending.
    windows: BTreeMap<IntegrationSlot, VecDeque<Instant>>,
}

/// What a limit does with a notification.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Treatment {
    /// It is sent alone, and does not count.
    Free,
    /// It is sent alone, and counts.
    Counted,
    Summarized,
}

impl Limits {
    /// Decides about a notification that is ready to be sent.
    pub(crate) fn treatment(
        &self,
        cx: &Context<'_>,
        limit: Limit,
        open: &Open,
        plan: &Plan,
        reason: Reason,
        audience: Option<&Audience>,
    ) -> Treatment {
        // A fallback digest is a summary already.
        if open.group.is_none() {
            return Treatment::Free;
        }
        let continues_earlier = is_resolution(reason)
            || audience.is_some_and(Audience::is_follow_up)
            || follows_failed_receipt(cx, plan);
        match open.admission {
            Admission::Alone => Treatment::Free,
            Admission::Summarized => Treatment::Summarized,
            // A resolution or a retry goes the way that the group's incident has gone.
            Admission::Undecided if continues_earlier => {
                let was_summarized = cx.log.get(&plan.log_key).is_some_and(is_summarized);
                if was_summarized { Treatment::Summarized } else { Treatment::Free }
            }
            Admission::Undecided if self.is_full(cx.state.now.instant, plan, limit) => {
                Treatment::Summarized
            }
            Admission::Undecided => Treatment::Counted,
        }
    }

    /// Returns whether [`Self::treatment`] is certain to summarize a notification. It then makes no
    /// request of its own, so it skips the throttle, where it would wait while its summary leaves.
    /// With deferred recipients it may be a follow-up, which can be free.
    pub(crate) fn will_be_summarized(
        &self,
        cx: &Context<'_>,
        open: &Open,
        plan: &Plan,
        reason: Reason,
    ) -> bool {
        let Some(limit) = cx.state.config.limit(&plan.log_key.receiver) else { return false };
        let would_count = open.admission == Admission::Undecided
            && open.group.is_some()
            && !is_resolution(reason);
        would_count
            && cx.log.deferred(&plan.log_key).is_empty()
            && self.is_full(cx.state.now.instant, plan, limit)
            && !follows_failed_receipt(cx, plan)
    }

    /// Returns whether a due repeat is postponed. Above the limit, a group repeats once per window.
    pub(crate) fn postpones_repeat(&self, cx: &Context<'_>, open: &Open, plan: &Plan) -> bool {
        let now = cx.state.now;
        let Some(limit) = cx.state.config.limit(&plan.log_key.receiver) else { return false };
        open.admission != Admission::Alone
            && open.group.is_some()
            && self.is_full(now.instant, plan, limit)
            && cx.log.get(&plan.log_key).is_some_and(|entry| entry.timestamp + limit.per > now.wall)
    }

    /// Counts a notification under a key that this member or a peer sent `at` a time.
    pub(crate) fn count(&mut self, at: Instant, key: &Key, limit: Limit) {
        let times = self.windows.entry(IntegrationSlot::of(key)).or_default();
        times.drain(..times.partition_point(|sent_at| at.since(*sent_at) >= limit.per));
        times.insert(times.partition_point(|sent_at| *sent_at <= at), at);
    }

    /// Removes the counts that no longer have an effect.
    pub(crate) fn sweep(&mut self, cx: &Context<'_>) {
        let now = cx.state.now.instant;
        self.windows.retain(|slot, times| {
            let limit = cx.state.config.limit(slot.receiver());
            limit.zip(times.back()).is_some_and(|(limit, last)| now.since(*last) < limit.per)
        });
    }

    /// Returns whether the window of a plan's integration has no room for another notification.
    fn is_full(&self, now: Instant, plan: &Plan, limit: Limit) -> bool {
        let counted = self.windows.get(&IntegrationSlot::of(&plan.log_key)).map_or(0, |times| {
            times.len() - times.partition_point(|sent_at| now.since(*sent_at) >= limit.per)
        });
        counted >= limit.notifications as usize
    }
}

/// Returns whether all new alerts of a notification were in the last message, which did not arrive.
fn follows_failed_receipt(cx: &Context<'_>, plan: &Plan) -> bool {
    let Some(entry) = cx.log.get(&plan.log_key) else { return false };
    let mut new = plan.hashes.firing.iter().filter(|hash| !entry.fires(**hash)).peekable();
    let is_last = |at: Timestamp| at + POST_SPREAD >= entry.timestamp;
    new.peek().is_some()
        && new.all(|hash| missed::failed_at(cx, &plan.log_key, *hash).is_some_and(is_last))
}

const fn is_resolution(reason: Reason) -> bool {
    matches!(reason, Reason::AllAlertsResolved | Reason::SomeAlertsResolved)
}
