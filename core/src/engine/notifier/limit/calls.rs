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
        notifier::{Notifier, follow::integration_of, recipients::Audience, throttle::Urgency},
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
    /// When this member placed its recent calls. After a restart, they count as a peer's.
    pub(in crate::engine::notifier) placed: BTreeMap<MessageId, Instant>,
    /// When calls were last found in progress.
    pub(in crate::engine::notifier) in_progress: BTreeMap<MessageId, Instant>,
    /// When the receipt of the last call to each number arrived.
    pub(in crate::engine::notifier) ended: BTreeMap<String, Instant>,
}

/// The importance of a call.
#[derive(Clone, Copy, Debug)]
pub(super) struct Priority {
    urgency: Urgency,
    /// Whether it only goes to numbers that lack what others have heard. It gives way to pages.
    is_follow_up: bool,
}

impl Priority {
    pub(super) const fn new(urgency: Urgency, audience: Option<&Audience>) -> Self {
        Self { urgency, is_follow_up: matches!(audience, Some(Audience::Only(..))) }
    }
}

/// A delivery's wait for its phone.
#[derive(Debug)]
struct Turn {
    /// Identifies the integration across reloads.
    key: Key,
    integration: Arc<Integration>,
    priority: Priority,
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

    /// Lets another call go first. Each call counts once, however often the turn finds it running.
    fn pass(&mut self) {
        let was_free = !matches!(self.state, State::New | State::Busy);
        (self.passed, self.state) = (self.passed.saturating_add(was_free.into()), State::Busy);
    }

    /// Returns the state of a new or passed turn that finds its phone free. `lead` is the head
    /// start of the members before this one.
    fn on_free_phone(&self, now: Instant, last_ended: Option<Instant>, lead: Duration) -> State {
        debug_assert!(matches!(self.state, State::New | State::Busy), "it would wait twice");
        let pause = last_ended.map(|at| at + PAUSE + lead).filter(|until| *until > now + RECHECK);
        match (self.state, pause) {
            (State::New, None) => State::Gathering(now + RECHECK),
            _ if self.passed >= PASSED_MAX => State::Freed(now),
            // A call has all alerts that wait at its member, so the earlier members lack this
            // one's. Without a receipt, it might only waste its turn on the busy tone.
            (_, Some(_)) if self.passed > 0 && !lead.is_zero() => State::Freed(now),
            (State::New, Some(until)) => State::Freed(until),
            _ => State::Freed(now + PAUSE + lead),
        }
    }
}

impl Calls {
    /// Returns whether a call joins the summary, given the severity of a `summary` that waits.
    pub(super) fn joins(
        &self,
        now: Instant,
        id: DeliveryId,
        plan: &Plan,
        priority: Priority,
        summary: Option<Severity>,
    ) -> bool {
        let is_own = |it: &Turn| is_same_integration(&it.key, &plan.log_key);
        let others = self.rivals(numbers(&plan.integration)).filter(|(other, _)| *other != id);
        let others = others.map(|(_, it)| it).filter(|it| it.is_waiting(now));
        let mut others = others.filter(|it| priority.is_follow_up || !it.priority.is_follow_up);
        match self.turns.get(&id).map(|it| (it.state, it.priority.urgency.severity)) {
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
        self.in_progress.retain(|_, at| now.since(*at) < EVIDENCE_LIFE);
        self.placed.retain(|_, at| now.since(*at) < CALL_TIME_MAX);
        self.ended.retain(|_, at| now.since(*at) < CALL_TIME_MAX);
    }

    /// Takes a delivery's turn out of the line, or creates it. It inherits the place of the calls
    /// that have joined its integration's summary.
    fn take_turn(
        &mut self,
        cx: &Context<'_>,
        id: DeliveryId,
        plan: &Plan,
        priority: Priority,
        attempts: u32,
    ) -> Turn {
        let (now, key) = (cx.state.now.instant, &plan.log_key);
        let has_joined =
            |_: &_, it: &mut Turn| it.state == State::Joined && is_same_integration(&it.key, key);
        let inherited = self.turns.extract_if(.., has_joined).map(|(_, it)| it.passed).max();
        let (passed, state) = match self.turns.remove(&id) {
            None => (passed_before_start(cx, key), State::New),
            // Its request has failed, so the retry goes to the end of the line.
            Some(Turn { state: State::Granted(before), .. }) if before < attempts => {
                (0, State::Freed(now))
            }
            Some(turn) => (turn.passed, turn.state),
        };
        Turn {
            key: key.clone(),
            integration: plan.integration.clone(),
            priority,
            last_asked: now,
            passed: passed.max(inherited.unwrap_or(0)),
            state,
        }
    }

    /// Returns the turns in the line that call one of some numbers.
    fn rivals(&self, own: &[String]) -> impl Iterator<Item = (DeliveryId, &Turn)> {
        self.turns.iter().filter(|(_, it)| shares(it, own)).map(|(id, it)| (*id, it))
    }

    /// Returns whether a turn that is out of the line ranks before all that wait for its phone.
    fn is_next(&self, now: Instant, id: DeliveryId, turn: &Turn) -> bool {
        let rank = |id: DeliveryId, it: &Turn| {
            let gives_way = it.priority.is_follow_up && it.passed < PASSED_MAX;
            (gives_way, Reverse(it.passed), it.priority.urgency, id)
        };
        self.rivals(numbers(&turn.integration))
            .all(|(other, it)| !it.is_waiting(now) || rank(id, turn) < rank(other, it))
    }

    /// Gives the phone to a turn that is out of the line. It passes the others once per attempt.
    fn grant(&mut self, now: Instant, turn: &mut Turn, attempts: u32) {
        if turn.state != State::Granted(attempts) {
            let waiting = self.turns.values_mut().filter(|it| it.is_waiting(now));
            waiting.filter(|it| shares(it, numbers(&turn.integration))).for_each(Turn::pass);
            turn.state = State::Granted(attempts);
        }
    }

    fn last_ended(&self, own: &[String]) -> Option<Instant> {
        own.iter().filter_map(|it| self.ended.get(it)).max().copied()
    }

    /// Returns whether a call to one of some numbers may be in progress.
    fn is_ringing(&self, cx: &Context<'_>, own: &[String]) -> bool {
        cx.records.messages().iter().any(|(id, call)| {
            let age = cx.state.now.wall.since(call.as_of);
            age < if self.in_progress.contains_key(&id) { CALL_TIME_MAX } else { EVIDENCE_LIFE }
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
        cx: &Context<'_>,
        id: DeliveryId,
        priority: Priority,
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
        let mut turn = calls.take_turn(cx, id, plan, priority, attempts);
        let is_busy = calls.is_ringing(cx, own)
            || calls.rivals(own).any(|(id, _)| self.deliveries.is_in_attempt(id));
        let has_become_free = !is_busy && matches!(turn.state, State::New | State::Busy);
        if is_busy {
            turn.pass();
        } else if has_become_free {
            turn.state = turn.on_free_phone(now, calls.last_ended(own), lead);
        }
        let may_call = match turn.state {
            State::Gathering(at) | State::Freed(at) => {
                at <= now && calls.is_next(now, id, &turn) || self.is_stopping
            }
            State::New | State::Busy | State::Joined => false,
            // It has only waited for its lease.
            State::Granted(_) => true,
        };
        if may_call {
            calls.grant(now, &mut turn, attempts);
        }
        calls.turns.insert(id, turn);
        if has_become_free {
            let key = plan.log_key.clone();
            self.submit_unanswered(cx, &key);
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
