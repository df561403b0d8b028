//! Calls under a limit: a phone gets one at a time, the most severe first.
//!
//! A phone is busy from an attempt until the receipt of its call is final. Receipts are shared, so
//! the calls of peers count too.

use alloc::{collections::BTreeMap, string::String, sync::Arc};
use core::time::Duration;

use crate::{
    delivery::{Deliveries, Plan},
    engine::{
        context::Context,
        notifier::{follow::integration_of, throttle::Urgency},
    },
    id::DeliveryId,
    notify::Integration,
    on_call::message::Receipt,
    time::Instant,
};

/// How long a call waits for more severe ones of the same burst, and how often it checks again.
const RECHECK: Duration = Duration::from_secs(1);

/// How long a call keeps its phone busy at most: a minute of ringing, and its text.
const CALL_TIME_MAX: Duration = Duration::from_secs(90);

/// How long a notification waits for other calls at most.
const WAIT_MAX: Duration = Duration::from_secs(5 * 60);

/// The deliveries that are calling, or wait to.
#[derive(Debug, Default)]
pub(super) struct Calls(BTreeMap<DeliveryId, Call>);

#[derive(Debug)]
struct Call {
    integration: Arc<Integration>,
    urgency: Urgency,
    /// Whether it will count towards the limit.
    is_counted: bool,
    turn: Turn,
}

/// A delivery's wait for its phone.
#[derive(Clone, Copy, Debug)]
struct Turn {
    first_asked: Instant,
    /// One that has stopped asking waits for something else, and holds up no other.
    last_asked: Instant,
    /// When it last found the phone in a call. An attempt that fails is none.
    blocked_at: Option<Instant>,
    /// The number of its attempts when it was let through. From then on it holds up no other. If it
    /// asks again without a further attempt, it has waited for its lease, and the turn continues.
    granted: Option<u32>,
}

impl Turn {
    const fn new(now: Instant) -> Self {
        Self { first_asked: now, last_asked: now, blocked_at: None, granted: None }
    }
}

fn numbers(integration: &Integration) -> &[String] {
    integration.kind.follower().map_or(&[], |it| it.called_numbers())
}

impl Call {
    fn is_waiting(&self, now: Instant) -> bool {
        self.turn.granted.is_none() && now < self.turn.last_asked + 2 * RECHECK
    }
}

impl Calls {
    /// Returns how many other deliveries wait for a place within the limit of a plan's integration.
    pub(super) fn reserved(&self, now: Instant, id: DeliveryId, plan: &Plan) -> usize {
        let others = self.0.iter().filter(|it| *it.0 != id).map(|it| it.1);
        others
            .filter(|it| {
                it.is_counted
                    && it.is_waiting(now)
                    && Arc::ptr_eq(&it.integration, &plan.integration)
            })
            .count()
    }

    /// Returns when a delivery is to ask again, if it must not call now. Once a phone is free, the
    /// members before this one get a `lead`.
    pub(super) fn hold(
        &mut self,
        cx: &Context<'_>,
        deliveries: &Deliveries,
        (id, urgency, is_counted): (DeliveryId, Urgency, bool),
        lead: Duration,
    ) -> Option<Instant> {
        let (now, integration) = (cx.state.now.instant, &deliveries.plan(id)?.integration);
        let own = Some(numbers(integration)).filter(|it| !it.is_empty())?;
        self.sweep(deliveries);
        let old = self.0.remove(&id);
        let rings = is_ringing(cx, own);
        let (mut is_busy, mut is_next) = (rings, true);
        for (other, call) in &self.0 {
            if numbers(&call.integration).iter().any(|it| own.contains(it)) {
                is_busy |= deliveries.is_in_attempt(*other);
                is_next &= !call.is_waiting(now) || (urgency, id) < (call.urgency, *other);
            }
        }
        let (old, attempts) = (old.map(|it| it.turn), deliveries.attempts(id));
        let is_retry = old.is_some_and(|it| it.granted.is_some());
        let old = old.filter(|it| it.granted.is_none_or(|it| it == attempts));
        let Turn { first_asked, blocked_at, .. } = old.unwrap_or(Turn::new(now));
        let blocked_at = rings.then_some(now).or(blocked_at);
        let is_free = !is_busy && blocked_at.is_none_or(|at| now >= at + lead);
        let waited = now.since(first_asked);
        let waits = waited < RECHECK && !is_retry || waited < WAIT_MAX && !(is_free && is_next);
        let turn = Turn {
            first_asked,
            last_asked: now,
            blocked_at,
            granted: (!waits).then_some(attempts),
        };
        self.0.insert(id, Call { integration: integration.clone(), urgency, is_counted, turn });
        waits.then_some(now + RECHECK)
    }

    /// Gives a summary that is about to ask its place among the calls that wait.
    pub(super) fn announce(&mut self, now: Instant, id: DeliveryId, plan: &Plan, urgency: Urgency) {
        if !numbers(&plan.integration).is_empty() {
            let turn = Turn::new(now);
            let integration = plan.integration.clone();
            self.0
                .entry(id)
                .or_insert(Call { integration, urgency, is_counted: false, turn })
                .urgency = urgency;
        }
    }

    /// Removes the deliveries that have ended.
    pub(super) fn sweep(&mut self, deliveries: &Deliveries) {
        self.0.retain(|id, _| deliveries.plan(*id).is_some());
    }
}

/// Returns whether a call to one of some numbers may be in progress.
fn is_ringing(cx: &Context<'_>, own: &[String]) -> bool {
    cx.records.messages().iter().any(|(_, message)| {
        cx.state.now.wall.since(message.as_of) < CALL_TIME_MAX
            && message
                .copies
                .iter()
                .any(|it| it.receipt == Receipt::Awaited && own.contains(&it.to))
            && integration_of(cx.state.config, message).is_some_and(|it| !numbers(it).is_empty())
    })
}
