//! Calls under a limit: a phone gets one at a time. Those that would queue up join the summary, so
//! at most one call of an integration waits in front of that.
//!
//! A phone is busy from an attempt until the receipt of its call is final. Receipts are shared, so
//! the calls of peers count too.

use alloc::{collections::BTreeMap, string::String, sync::Arc};
use core::{cmp::Reverse, time::Duration};

use crate::{
    delivery::{Deliveries, Plan, state::FLUSH_TIME_MIN},
    engine::{
        context::Context,
        notification_log::is_same_integration,
        notifier::{Notifier, follow::integration_of, throttle::Urgency},
    },
    id::DeliveryId,
    label::Severity,
    nflog::Key,
    notify::Integration,
    on_call::message::{MessageId, Receipt},
    time::Instant,
};

/// How long a call waits for the others of its burst, and how often it checks again.
const RECHECK: Duration = Duration::from_secs(1);

/// How long a call counts as running after it was placed, or a poll found it in progress.
pub(super) const EVIDENCE_LIFE: Duration = Duration::from_secs(90);

/// How long a call keeps its phone busy at most: ringing, and the longest text twice.
pub(super) const CALL_TIME_MAX: Duration = Duration::from_secs(10 * 60);

/// The pause between two calls, besides the lead of the members before this one.
const PAUSE: Duration = Duration::from_secs(3);

/// After this many other calls, a delivery skips the pause and the lead.
const PASSED_MAX: u8 = 2;

/// The deliveries that are calling or wait to.
#[derive(Debug, Default)]
pub(in crate::engine::notifier) struct Calls {
    turns: BTreeMap<DeliveryId, Turn>,
    /// When calls were last found in progress.
    pub(in crate::engine::notifier) answered: BTreeMap<MessageId, Instant>,
    /// When the receipt of the last call to each number arrived.
    pub(in crate::engine::notifier) ended: BTreeMap<String, Instant>,
}

/// A delivery's wait for its phone.
#[derive(Debug)]
struct Turn {
    /// Identifies the integration across reloads.
    key: Key,
    integration: Arc<Integration>,
    urgency: Urgency,
    /// One that has stopped asking waits for something else, and holds up no other.
    last_asked: Instant,
    /// How many calls have gone first. The most passed is next, so that none waits for ever.
    passed: u8,
    state: State,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    New,
    /// The phone has been free since the delivery came. It may call from this time on.
    Gathering(Instant),
    Busy,
    /// As `Gathering`, after another call.
    Freed(Instant),
    /// It was let through after this many attempts, and holds up others only during another.
    Granted(u32),
    /// It has joined the summary, which takes its place in the line.
    Joined,
}

impl Turn {
    fn is_waiting(&self, now: Instant) -> bool {
        !matches!(self.state, State::Granted(_) | State::Joined)
            && now < self.last_asked + 2 * RECHECK
    }

    fn pass(&mut self) {
        let was_free = !matches!(self.state, State::New | State::Busy);
        (self.passed, self.state) = (self.passed.saturating_add(was_free.into()), State::Busy);
    }
}

impl Calls {
    /// Returns whether a call joins the summary, given the severity of a `summary` that waits.
    pub(super) fn joins(
        &self,
        now: Instant,
        id: DeliveryId,
        plan: &Plan,
        summary: Option<Severity>,
    ) -> bool {
        let is_own = |it: &Turn| is_same_integration(&it.key, &plan.log_key);
        let others = self.turns.iter().filter(|it| *it.0 != id && it.1.is_waiting(now));
        let mut others = others.map(|it| it.1).filter(|it| shares(it, numbers(&plan.integration)));
        match self.turns.get(&id).map(|it| (it.state, it.urgency.severity)) {
            // The first of a burst goes alone, unless that delays a more severe or a third call.
            Some((State::Gathering(_), own)) => {
                summary.is_some_and(|it| it < own || !others.all(is_own))
            }
            _ => summary.is_some() || others.any(is_own),
        }
    }

    pub(super) fn leave(&mut self, id: DeliveryId) {
        self.turns.entry(id).and_modify(|it| it.state = State::Joined);
    }

    /// Removes the deliveries and the calls that have ended.
    pub(super) fn sweep(&mut self, now: Instant, deliveries: &Deliveries) {
        self.turns.retain(|id, _| deliveries.plan(*id).is_some());
        self.answered.retain(|_, at| now.since(*at) < EVIDENCE_LIFE);
        self.ended.retain(|_, at| now.since(*at) < CALL_TIME_MAX);
    }

    /// Returns whether a call to one of some numbers may be in progress.
    fn is_ringing(&self, cx: &Context<'_>, own: &[String]) -> bool {
        cx.records.messages().iter().any(|(id, call)| {
            let age = cx.state.now.wall.since(call.as_of);
            age < if self.answered.contains_key(&id) { CALL_TIME_MAX } else { EVIDENCE_LIFE }
                && call
                    .copies
                    .iter()
                    .any(|it| it.receipt == Receipt::Awaited && own.contains(&it.to))
                && integration_of(cx.state.config, call).is_some_and(|it| !numbers(it).is_empty())
        })
    }
}

impl Notifier {
    /// Returns when a call is to be decided again, if its phone is not free for it.
    pub(super) fn await_phone(
        &mut self,
        cx: &mut Context<'_>,
        id: DeliveryId,
        urgency: Urgency,
    ) -> Option<Instant> {
        let (now, plan) = (cx.state.now.instant, self.deliveries.plan(id)?);
        let own = Some(numbers(&plan.integration)).filter(|it| !it.is_empty())?;
        let attempts = self.deliveries.attempts(id);
        // The deadline could cut a retry off while the phone rings, so the next flush makes it.
        if attempts > 0 && now + FLUSH_TIME_MIN > plan.deadline && !self.is_stopping {
            return Some(plan.deadline);
        }
        let (lead, calls) = (self.lead(cx), &mut self.limits.calls);
        calls.sweep(now, &self.deliveries);
        let has_joined = |_: &_, it: &mut Turn| {
            it.state == State::Joined && is_same_integration(&it.key, &plan.log_key)
        };
        let inherited = calls.turns.extract_if(.., has_joined).map(|it| it.1.passed).max();
        let new = || (passed_before_start(cx, &plan.log_key), State::New);
        let (passed, state) = calls.turns.remove(&id).map_or_else(new, |it| match it.state {
            State::Granted(before) if before < attempts => (0, State::Freed(now)),
            state => (it.passed, state),
        });
        let passed = passed.max(inherited.unwrap_or(0));
        let (key, integration) = (plan.log_key.clone(), plan.integration.clone());
        let mut turn = Turn { key, integration, urgency, last_asked: now, passed, state };
        let mut others = calls.turns.iter().filter(|it| shares(it.1, own));
        let mut gathers_for = None;
        if calls.is_ringing(cx, own)
            || others.clone().any(|it| self.deliveries.is_in_attempt(*it.0))
        {
            turn.pass();
        } else if matches!(state, State::New | State::Busy) {
            let ended = own.iter().filter_map(|it| calls.ended.get(it)).max();
            let pause = ended.map(|at| *at + PAUSE + lead).filter(|until| *until > now + RECHECK);
            turn.state = match (state, pause) {
                (State::New, None) => State::Gathering(now + RECHECK),
                _ if passed >= PASSED_MAX => State::Freed(now),
                // A call has all alerts that wait at its member, so the earlier members lack this
                // one's. Without a receipt, it might only waste its turn on the busy tone.
                (_, Some(_)) if passed > 0 && !lead.is_zero() => State::Freed(now),
                (State::New, Some(until)) => State::Freed(until),
                _ => State::Freed(now + PAUSE + lead),
            };
            gathers_for = Some(plan.log_key.clone());
        }
        let rank = |id: DeliveryId, it: &Turn| (Reverse(it.passed), it.urgency, id);
        let is_next = others.all(|it| !it.1.is_waiting(now) || rank(id, &turn) < rank(*it.0, it.1));
        let may_call = match turn.state {
            State::Gathering(at) | State::Freed(at) => at <= now && is_next || self.is_stopping,
            State::New | State::Busy | State::Joined => false,
            // It has only waited for its lease.
            State::Granted(_) => true,
        };
        if may_call && state != State::Granted(attempts) {
            let waiting = calls.turns.values_mut().filter(|it| it.is_waiting(now));
            waiting.filter(|it| shares(it, own)).for_each(Turn::pass);
            turn.state = State::Granted(attempts);
        }
        calls.turns.insert(id, turn);
        if let Some(key) = gathers_for {
            self.include_unanswered(cx, &key, self.limits.is_summary_to_all(id));
        }
        (!may_call).then_some(now + RECHECK)
    }
}

/// Estimates how many calls had gone before an integration's restored pages, by their age.
/// Each [`EVIDENCE_LIFE`] for which a page has been pending counts as one call.
fn passed_before_start(cx: &Context<'_>, key: &Key) -> u8 {
    let own = cx.log.all_pending().filter(|it| is_same_integration(it.0, key));
    let age = own.map(|it| cx.state.downtime.started_at().since(it.1.since)).max();
    (age.unwrap_or_default().as_secs() / EVIDENCE_LIFE.as_secs()).min(PASSED_MAX.into()) as u8
}

pub(super) fn numbers(integration: &Integration) -> &[String] {
    integration.kind.follower().map_or(&[], |it| it.called_numbers())
}

fn shares(turn: &Turn, own: &[String]) -> bool {
    numbers(&turn.integration).iter().any(|it| own.contains(it))
}
