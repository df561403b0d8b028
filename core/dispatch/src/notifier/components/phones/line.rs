//! Calls under a limit: a phone gets one at a time. Those that would queue up join the summary, so
//! at most one call of an integration waits in front of that.
//!
//! [`Line::ask`] lets a call wait:
//!
//! 1. while its phone is busy, which is from an attempt until the receipt of that call is final.
//!    Receipts are shared, so the calls of peers count too;
//! 2. for a second, so that the other calls of its burst can join it;
//! 3. for a pause after the last call, and for the *lead*: the head start of the cluster members
//!    before this one;
//! 4. behind a call with a lower [`Rank`];
//! 5. for the next flush, if it is a retry that the deadline could cut off.
//!
//! Before it asks, a call gives way to a more severe one that a rate limit holds; see `phone_gate`.

use alloc::{collections::BTreeMap, string::String, sync::Arc};
use core::{cmp::Reverse, time::Duration};

use campana_base::{id::DeliveryId, time::Instant};
use campana_integrations::Integration;
use campana_labels::Severity;
use campana_model::{
    nflog::Key,
    on_call::message::{Message, MessageId, Receipt},
};

use crate::{
    context::Context,
    delivery::{Deliveries, Plan, state::FLUSH_TIME_MIN},
    notification_log::is_same_integration,
    notifier::facts::{
        messages::called_numbers,
        urgency::{Priority, Urgency},
    },
    sender::sender_of,
};

/// How long a call waits for the others of its burst, and how often it checks again.
pub(crate) const RECHECK: Duration = Duration::from_secs(1);

/// How long a call counts as running after it was placed, or a poll found it in progress.
const EVIDENCE_LIFE: Duration = Duration::from_secs(90);

/// How long a call keeps its phone busy at most: ringing, and the longest text twice.
pub(super) const CALL_TIME_MAX: Duration = Duration::from_secs(10 * 60);

/// The pause between two calls, besides the lead of the members before this one.
const PAUSE: Duration = Duration::from_secs(3);

/// After this many other calls, a delivery skips the pause and the lead.
const PASSED_MAX: u8 = 2;

/// The deliveries that are calling or wait to, and the evidence that their phones are busy.
#[derive(Debug, Default)]
pub(super) struct Line {
    turns: BTreeMap<DeliveryId, Turn>,
    /// When this member placed its recent calls. After a restart, they count as a peer's.
    placed: BTreeMap<MessageId, Instant>,
    /// When calls were last found in progress.
    in_progress: BTreeMap<MessageId, Instant>,
    /// When the receipt of the last call to each number arrived.
    ended: BTreeMap<String, Instant>,
}

/// A delivery that wants to place a call.
#[derive(Clone, Copy)]
pub(crate) struct Caller<'a> {
    pub(crate) id: DeliveryId,
    pub(crate) plan: &'a Plan,
    pub(crate) priority: Priority,
}

/// The answer to a [`Caller`].
#[derive(Clone, Copy, Default)]
pub(crate) struct Dial {
    /// When to ask again, if the caller may not call now.
    pub(crate) waits_until: Option<Instant>,
    /// Whether it has just found its phone free. The integration's unanswered pages are then
    /// submitted again, so that the call has them too.
    pub(crate) has_become_free: bool,
}

/// A delivery's wait for its phone.
#[derive(Debug)]
struct Turn {
    /// Identifies the integration across reloads.
    key: Key,
    integration: Arc<Integration>,
    priority: Priority,
    /// A delivery that has stopped asking waits for something else, and holds up no other.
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

/// The order of the turns at one phone. The lowest calls next.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    gives_way: bool,
    passed: Reverse<u8>,
    urgency: Urgency,
    id: DeliveryId,
}

impl Turn {
    fn is_waiting(&self, now: Instant) -> bool {
        !matches!(self.state, State::Granted(_) | State::Joined)
            && now < self.last_asked + 2 * RECHECK
    }

    fn calls_any(&self, numbers: &[String]) -> bool {
        called_numbers(&self.integration).iter().any(|number| numbers.contains(number))
    }

    const fn rank(&self, id: DeliveryId) -> Rank {
        let gives_way = self.priority.is_follow_up && self.passed < PASSED_MAX;
        Rank { gives_way, passed: Reverse(self.passed), urgency: self.priority.urgency, id }
    }

    /// Lets another call go first. Each call counts once, however often the turn finds it running.
    fn pass(&mut self) {
        if !matches!(self.state, State::New | State::Busy) {
            self.passed = self.passed.saturating_add(1);
        }
        self.state = State::Busy;
    }

    /// Returns the state of a new or passed turn that finds its phone free. `lead` is the head
    /// start of the members before this one.
    fn on_free_phone(&self, now: Instant, last_ended: Option<Instant>, lead: Duration) -> State {
        debug_assert!(matches!(self.state, State::New | State::Busy), "it would wait twice");
        let pause = last_ended.map(|at| at + PAUSE + lead).filter(|until| *until > now + RECHECK);
        match (self.state, pause) {
            (State::New, None) => State::Gathering(now + RECHECK),
            _ if self.passed >= PASSED_MAX => State::Freed(now),
            // An earlier member has called once while this turn waited. That call had all alerts
            // which waited there, so that member lacks these, and its lead is of no use. This needs
            // the receipt of that call, or the phone might still be busy.
            (_, Some(_)) if self.passed > 0 && !lead.is_zero() => State::Freed(now),
            (State::New, Some(until)) => State::Freed(until),
            _ => State::Freed(now + PAUSE + lead),
        }
    }
}

impl Line {
    /// Returns whether a delivery may call now, and gives it a place in the line if not.
    pub(super) fn ask(
        &mut self,
        cx: &Context<'_>,
        deliveries: &Deliveries,
        caller: Caller<'_>,
        lead: Duration,
        is_stopping: bool,
    ) -> Dial {
        let now = cx.state.now.instant;
        let Caller { id, plan, .. } = caller;
        let numbers = called_numbers(&plan.integration);
        if numbers.is_empty() {
            return Dial::default();
        }
        let attempts = deliveries.attempts(id);
        // The deadline could cut a retry off while the phone rings, so the next flush makes it.
        if attempts > 0 && now + FLUSH_TIME_MIN > plan.deadline && !is_stopping {
            return Dial { waits_until: Some(plan.deadline), has_become_free: false };
        }

        self.sweep(now, deliveries);
        let mut turn = self.take_turn(cx, caller, attempts);
        let is_busy = self.has_running_call(cx, numbers)
            || self.rivals(numbers).any(|(rival, _)| deliveries.is_in_attempt(rival));
        let has_become_free = !is_busy && matches!(turn.state, State::New | State::Busy);
        if is_busy {
            turn.pass();
        } else if has_become_free {
            turn.state = turn.on_free_phone(now, self.last_ended(numbers), lead);
        }
        let may_call = match turn.state {
            State::Gathering(at) | State::Freed(at) => {
                is_stopping || (at <= now && self.is_next(now, id, &turn))
            }
            State::New | State::Busy | State::Joined => false,
            // It was let through before, and has only waited for its lease.
            State::Granted(_) => true,
        };
        if may_call {
            self.grant(now, &mut turn, attempts);
        }
        self.turns.insert(id, turn);
        Dial { waits_until: (!may_call).then_some(now + RECHECK), has_become_free }
    }

    /// Returns whether a call joins the summary, given the severity of a `summary` that waits.
    pub(super) fn joins_summary(
        &self,
        now: Instant,
        Caller { id, plan, priority }: Caller<'_>,
        summary: Option<Severity>,
    ) -> bool {
        let is_same_integration = |turn: &Turn| is_same_integration(&turn.key, &plan.log_key);
        // A page does not queue up behind a follow-up.
        let mut others = self
            .rivals(called_numbers(&plan.integration))
            .filter(|(other, turn)| *other != id && turn.is_waiting(now))
            .map(|(_, turn)| turn)
            .filter(|turn| priority.is_follow_up || !turn.priority.is_follow_up);
        match self.turns.get(&id) {
            // The first of a burst goes alone, unless that delays a more severe or a third call.
            Some(Turn { state: State::Gathering(_), priority: own, .. }) => {
                summary.is_some_and(|severity| {
                    severity < own.urgency.severity || !others.all(is_same_integration)
                })
            }
            _ => summary.is_some() || others.any(is_same_integration),
        }
    }

    pub(super) fn on_joined_summary(&mut self, id: DeliveryId) {
        if let Some(turn) = self.turns.get_mut(&id) {
            turn.state = State::Joined;
        }
    }

    pub(super) fn on_placed(&mut self, now: Instant, call: MessageId) {
        self.placed.insert(call, now);
    }

    pub(super) fn has_placed(&self, call: MessageId) -> bool {
        self.placed.contains_key(&call)
    }

    pub(super) fn on_in_progress(&mut self, now: Instant, call: MessageId) {
        self.in_progress.insert(call, now);
    }

    pub(super) fn is_in_progress(&self, call: MessageId) -> bool {
        self.in_progress.contains_key(&call)
    }

    pub(super) fn on_ended(&mut self, now: Instant, numbers: &[String]) {
        self.ended.extend(numbers.iter().map(|number| (number.clone(), now)));
    }

    /// Returns whether a call to all numbers can still be answered, and has not been.
    pub(super) fn is_ringing(&self, cx: &Context<'_>, id: MessageId, call: &Message) -> bool {
        let is_answered = self.is_in_progress(id)
            || call.copies.iter().any(|copy| copy.receipt == Receipt::Delivered);
        let is_recent = cx.state.now.wall.since(call.as_of) < EVIDENCE_LIFE;
        call.awaits_receipt() && !call.is_follow_up && !is_answered && is_recent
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
    fn take_turn(&mut self, cx: &Context<'_>, caller: Caller<'_>, attempts: u32) -> Turn {
        let now = cx.state.now.instant;
        let key = &caller.plan.log_key;
        let joined = self.turns.extract_if(.., |_, turn| {
            turn.state == State::Joined && is_same_integration(&turn.key, key)
        });
        let inherited = joined.map(|(_, turn)| turn.passed).max().unwrap_or(0);
        let (passed, state) = match self.turns.remove(&caller.id) {
            None => (passed_before_start(cx, key), State::New),
            // Its request has failed, so the retry goes to the end of the line.
            Some(Turn { state: State::Granted(before), .. }) if before < attempts => {
                (0, State::Freed(now))
            }
            Some(turn) => (turn.passed, turn.state),
        };
        Turn {
            key: key.clone(),
            integration: caller.plan.integration.clone(),
            priority: caller.priority,
            last_asked: now,
            passed: passed.max(inherited),
            state,
        }
    }

    /// Returns the turns in the line that call one of some numbers.
    fn rivals(&self, numbers: &[String]) -> impl Iterator<Item = (DeliveryId, &Turn)> {
        self.turns.iter().filter(|(_, turn)| turn.calls_any(numbers)).map(|(id, turn)| (*id, turn))
    }

    /// Returns whether a turn that is out of the line ranks before all that wait for its phone.
    fn is_next(&self, now: Instant, id: DeliveryId, turn: &Turn) -> bool {
        self.rivals(called_numbers(&turn.integration))
            .all(|(other, rival)| !rival.is_waiting(now) || turn.rank(id) < rival.rank(other))
    }

    /// Gives the phone to a turn that is out of the line. It passes the others once per attempt.
    fn grant(&mut self, now: Instant, turn: &mut Turn, attempts: u32) {
        if turn.state == State::Granted(attempts) {
            return;
        }
        for rival in self.turns.values_mut() {
            if rival.is_waiting(now) && rival.calls_any(called_numbers(&turn.integration)) {
                rival.pass();
            }
        }
        turn.state = State::Granted(attempts);
    }

    fn last_ended(&self, numbers: &[String]) -> Option<Instant> {
        numbers.iter().filter_map(|number| self.ended.get(number)).max().copied()
    }

    /// Returns whether a call to one of some numbers may be ringing or in progress.
    fn has_running_call(&self, cx: &Context<'_>, numbers: &[String]) -> bool {
        cx.records.messages().iter().any(|(id, message)| {
            let life = if self.is_in_progress(id) { CALL_TIME_MAX } else { EVIDENCE_LIFE };
            let mut copies = message.copies.iter();
            let is_call = || {
                let sender = sender_of(cx.state.config, message);
                sender.is_some_and(|sender| !called_numbers(sender).is_empty())
            };
            cx.state.now.wall.since(message.as_of) < life
                && copies.any(|copy| copy.receipt == Receipt::Awaited && numbers.contains(&copy.to))
                && is_call()
        })
    }
}

/// Estimates how many calls had gone before an integration's restored pages, by their age.
/// Each [`EVIDENCE_LIFE`] for which a page has been pending counts as one call.
fn passed_before_start(cx: &Context<'_>, key: &Key) -> u8 {
    let own = cx.log.all_pending().filter(|(other, _)| is_same_integration(other, key));
    let age = own.map(|(_, pending)| cx.state.downtime.started_at().since(pending.since)).max();
    (age.unwrap_or_default().as_secs() / EVIDENCE_LIFE.as_secs()).min(PASSED_MAX.into()) as u8
}
