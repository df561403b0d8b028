//! The retry stage: what follows an attempt that has not reached everybody.
//!
//! [`crate::delivery`] repeats attempts with backoff until the deadline of the flush, and asks for
//! a new decision before each. After the deadline, the next flush continues with the [`Open`]
//! state.

use campana_base::time::Instant;
use campana_client::FailureReason;
use campana_model::alert::firing::started_after;

use super::dedup;
use crate::{
    context::Context,
    delivery::{FailureScope, Plan},
    notifier::facts::{
        audience::Audience,
        open::{Admission, Open},
    },
};

/// Notes a failed attempt that will be retried. `is_partial` says that some recipients got it.
pub(crate) fn on_failed_attempt(
    open: &mut Open,
    now: Instant,
    scope: FailureScope,
    is_partial: bool,
) {
    // A rate-limited attempt keeps its position among the first attempts.
    open.failed_at = (scope != FailureScope::RateLimit).then_some(now);
    open.count_failure();
    if is_partial && open.admission == Admission::Alone {
        // The follow-ups are free, but the limit applies to the group's next news.
        open.admission = Admission::Undecided;
    }
}

/// Notes that a delivery has failed after some `attempts`, so that the next flush makes a retry and
/// not a first attempt.
pub(crate) fn on_failed_delivery(
    open: &mut Open,
    now: Instant,
    attempts: u32,
    cause: FailureReason,
) {
    if attempts > 0 && cause != FailureReason::RateLimited {
        open.failed_at.get_or_insert(now);
    }
}

/// Returns whether a delivery to some of an integration's recipients has left something for the
/// others, or for a resolved alert, so that its group must flush at once.
pub(crate) fn leaves_work(
    cx: &Context<'_>,
    open: &Open,
    plan: &Plan,
    is_first_member: impl FnOnce() -> bool,
) -> bool {
    let Some(audience) = open.audience.as_deref() else { return false };
    let has_resolved = !plan.hashes.resolved.is_empty();
    let has_postponed_work = match audience {
        Audience::AllBut(_) => {
            // A firing that began after the flush needs another one to start its escalation.
            let mut alerts = plan.notification.alerts.iter();
            has_resolved || alerts.any(|copy| started_after(&copy.alert, plan.notification.tick))
        }
        Audience::FollowUp { revived, .. } => {
            // A later member would first wait for its turn, and then resend the firing alerts of a
            // failed message. So it leaves the resolution to the next tick.
            let would_resend = !plan.hashes.firing.is_empty() && !is_first_member();
            !revived.is_empty() || (has_resolved && !would_resend)
        }
    };
    // Each failure moves on to another set of recipients, so an earlier set may still be due.
    has_postponed_work || open.failures > 0 || dedup::is_anyone_behind(cx, plan)
}
