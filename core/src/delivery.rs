//! Notifications on their way: one delivery per flush and integration.
//!
//! A delivery waits for its position in the cluster, asks whether it is still wanted, takes one of
//! its integration's places, and then attempts until it is delivered, refused for good, or out of
//! time. One that never got a place keeps its turn: the group's next flush goes on with it. This
//! part decides when; what an attempt does is up to [`crate::notify`], and whether the delivery is
//! wanted is up to the notification log.

mod backoff;
mod gate;
mod plan;
mod queue;
mod state;
#[cfg(test)]
mod tests;

use alloc::{
    boxed::Box,
    collections::{BTreeMap, VecDeque},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

pub use self::plan::{Basis, Errand, Hashes, Plan};
pub(crate) use self::state::IntentWrite;
use self::{
    gate::{Gates, News, Turn},
    queue::{Lane, Queues, lane_of},
    state::{Delivery, State, Word},
};
use crate::{
    client::{
        Answer, Cause, Environment, Exchange, Fed, Outcome, SendError, SendErrorKind,
        memory::Memory, smtp::Session,
    },
    id::{Asker, Counter, DeliveryId, ReadId, SendId, WorkId},
    label::Severity,
    limits::{FLUSH_TIME_MIN, GATE_PATIENCE, UNHEARD_MAX},
    map::Map,
    nflog,
    notify::{Attempt, Destination, Integration, Job, Notification, Step, service::Keep},
    rng::Rng,
    template,
    time::{Deadline, Instant, Reason, Timestamp, earliest},
    timer::Timers,
};

/// The counters that effects take their ids from; shared with the rest of the node.
#[derive(Clone, Debug, Default)]
pub struct Ids {
    /// Next [`ReadId`].
    pub read: Counter,
    /// Next [`SendId`].
    pub send: Counter,
    /// Next [`WorkId`].
    pub work: Counter,
}

/// What the deliveries want done.
#[derive(Debug)]
pub enum Effect {
    /// An attempt ended; for metrics.
    Attempted(Attempted),
    /// Give up an exchange.
    Cancel(SendId),
    /// Ask the notification log, and answer with [`Deliveries::decided`].
    Decide(DeliveryId),
    /// The delivery is over and forgotten.
    Finished(Box<Finished>),
    /// Hand in a mail, at the latest by the instant.
    Mail(SendId, Box<Session>, Instant),
    /// Print an event to the log: the whole of the `log` integration's delivery.
    Print(crate::event::Event),
    /// Read a file.
    Read(ReadId, Arc<str>),
    /// Deliver a request, at the latest by the instant.
    Send(SendId, Box<Exchange>, Instant),
    /// Run a step.
    Work(WorkId, Box<StepWork>),
}

/// A step to run off the owner's thread.
#[derive(Clone, Debug)]
pub struct StepWork {
    /// The attempt.
    pub attempt: Box<Attempt>,
    /// What it is about.
    pub job: Arc<Job>,
    /// What it is fed.
    pub fed: Fed,
}

impl StepWork {
    /// Tells whether the step takes some microseconds only.
    pub fn is_light(&self) -> bool {
        self.fed.is_light() && self.job.is_light()
    }

    /// Runs the step.
    pub fn run(mut self) -> StepDone {
        let step = self.attempt.step(&self.job, self.fed);
        StepDone { attempt: self.attempt, step }
    }
}

/// A step's result.
#[derive(Debug)]
pub struct StepDone {
    /// The attempt, ready for its next step.
    pub attempt: Box<Attempt>,
    /// What it asks for.
    pub step: Step,
}

/// One attempt that ended.
#[derive(Clone, Debug)]
pub struct Attempted {
    /// The integration it used.
    pub integration: Arc<Integration>,
    /// The receiver it was for.
    pub receiver: Arc<str>,
    /// The key of the group it spoke for.
    pub group_key: Arc<str>,
    /// When it began.
    pub began: Instant,
    /// How long it took.
    pub took: Duration,
    /// How long the integration has been waiting for the news.
    pub waited: Duration,
    /// The attempt's number, from 1.
    pub attempt: u32,
    /// What went wrong, if it will be tried again and this error is a new one.
    pub retried: Option<String>,
    /// What went wrong, if anything did.
    pub error: Option<Arc<str>>,
    /// How long the other side asked to be left alone.
    pub pause: Option<Duration>,
    /// Whether it failed.
    pub failed: bool,
}

/// How a delivery ended.
#[derive(Clone, Debug)]
pub struct Finished {
    /// Which one.
    pub id: DeliveryId,
    /// What it was given.
    pub plan: Plan,
    /// How it went.
    pub end: End,
    /// How many attempts were begun.
    pub attempts: u32,
    /// Whether a request was broken off without an answer: the other side may have taken it.
    pub is_unsure: bool,
    /// What the integration keeps for the group's next notification; `None` leaves what is there.
    pub store: Option<BTreeMap<String, nflog::Value>>,
    /// From the first attempt to the end.
    pub took: Duration,
}

impl Finished {
    /// Says why it was given up, if it was, in Alertmanager's words.
    pub fn failure(&self) -> Option<String> {
        let End::Failed { error, is_final, .. } = &self.end else { return None };
        let canceled = if *is_final { "canceled due to unrecoverable error" } else { "canceled" };
        Some(format!(
            "{}/{}[{}]: notify retry {canceled} after {} attempts: {error}",
            self.plan.notification.receiver,
            self.plan.integration.name,
            self.plan.integration.index,
            self.attempts
        ))
    }
}

/// The ways a delivery ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum End {
    /// Taken by the other side, or nothing to tell it.
    Delivered(nflog::Reason),
    /// Not delivered.
    Failed {
        /// The last error, or the deadline's.
        error: String,
        /// The class for metrics.
        cause: Cause,
        /// Whether trying again was pointless.
        is_final: bool,
    },
    /// Not wanted: the log says there is nothing new.
    Skipped(nflog::SkipReason),
}

/// All deliveries of a node.
#[derive(Debug)]
pub struct Deliveries {
    /// Boxed, since a tree moves what it holds.
    table: BTreeMap<DeliveryId, Box<Delivery>>,
    timers: Timers<DeliveryId>,
    by_work: Map<WorkId, DeliveryId>,
    by_read: Map<ReadId, DeliveryId>,
    by_send: Map<SendId, DeliveryId>,
    queues: Queues,
    gates: Gates,
    /// Where each integration's notifications go.
    destinations: BTreeMap<Lane, Destination>,
    /// The one that was asked for last.
    last_destination: Option<(Arc<Integration>, Destination)>,
    /// Since when news waits for a first attempt, where a flush ended before there was one.
    unheard: BTreeMap<nflog::Key, Instant>,
    effects: VecDeque<Effect>,
    next_id: Counter,
    rng: Rng,
    /// What attempts tell apart from all others.
    nonces: Rng,
    user_agent: Arc<str>,
    environment: Arc<Environment>,
    hostname: Arc<str>,
    templates: template::Set,
    /// What integrations remember between attempts.
    memories: BTreeMap<Lane, Arc<Memory>>,
}

impl Deliveries {
    /// Makes an empty table; `user_agent` goes out with every HTTP request, `hostname` in the ids
    /// of mails.
    pub fn new(rng: Rng, nonces: Rng, user_agent: Arc<str>, hostname: Arc<str>) -> Self {
        Self {
            table: BTreeMap::new(),
            timers: Timers::new(),
            by_work: Map::new(),
            by_read: Map::new(),
            by_send: Map::new(),
            queues: Queues::default(),
            gates: Gates::default(),
            destinations: BTreeMap::new(),
            last_destination: None,
            unheard: BTreeMap::new(),
            effects: VecDeque::new(),
            next_id: Counter::default(),
            rng,
            nonces,
            user_agent,
            environment: Arc::default(),
            hostname,
            templates: template::Set::new(),
            memories: BTreeMap::new(),
        }
    }

    /// Takes what the process's environment says.
    pub fn set_environment(&mut self, environment: Environment) {
        self.environment = Arc::new(environment);
    }

    /// Takes a configuration's templates. What integrations remember is forgotten unless they are
    /// the same as before.
    pub fn configure(&mut self, templates: template::Set, same_integrations: bool) {
        self.templates = templates;
        self.destinations.clear();
        self.last_destination = None;
        if !same_integrations {
            self.memories.clear();
        }
    }

    /// Returns since when an integration waits to hear the news of a group: since `now`, or since
    /// an earlier flush that ended before the first attempt.
    pub fn take_unheard(&mut self, now: Instant, key: &nflog::Key) -> Instant {
        if self.unheard.is_empty() {
            return now;
        }
        self.unheard.remove(key).unwrap_or(now)
    }

    /// Begins a delivery. Poll afterwards.
    pub fn open(&mut self, now: Instant, plan: Plan) -> DeliveryId {
        let id = DeliveryId(self.next_id.next());
        let due = plan.due;
        let place = self.place_of(&plan);
        self.table.insert(id, Box::new(Delivery::new(plan, place)));
        if due <= now {
            self.effects.push_back(Effect::Decide(id));
        } else {
            self.arm(id, due);
        }
        id
    }

    /// Returns the delivery that a request belongs to.
    pub fn delivery_of(&self, id: SendId) -> Option<DeliveryId> {
        self.by_send.get(&id).copied()
    }

    /// Returns the delivery that a step belongs to.
    pub fn delivery_at_work(&self, id: WorkId) -> Option<DeliveryId> {
        self.by_work.get(&id).copied()
    }

    /// Notes the write that a delivery's next attempt waits for.
    pub(crate) fn set_intent_write(&mut self, id: DeliveryId, write: IntentWrite) {
        if let Some(delivery) = self.table.get_mut(&id) {
            delivery.intent_write = Some(write);
        }
    }

    /// Takes the write that a step waits for.
    pub(crate) fn take_intent_write(&mut self, step: WorkId) -> Option<IntentWrite> {
        self.table.get_mut(self.by_work.get(&step)?)?.intent_write.take()
    }

    /// Gives a delivery that waits for its decision other things to say, which are true as of a
    /// time.
    pub fn renew(
        &mut self,
        id: DeliveryId,
        notification: Arc<Notification>,
        hashes: Hashes,
        as_of: Timestamp,
    ) {
        if let Some(delivery) = self.table.get_mut(&id) {
            delivery.plan.notification = notification;
            delivery.plan.hashes = hashes;
            delivery.plan.as_of = as_of;
        }
    }

    /// Gives a delivery the key that its group has since a reload.
    pub fn rekey(&mut self, id: DeliveryId, group_key: Arc<str>) {
        if let Some(delivery) = self.table.get_mut(&id) {
            delivery.plan.log_key.group_key = group_key.clone();
            Arc::make_mut(&mut delivery.plan.notification).group_key = group_key;
        }
    }

    /// Puts the decision off: [`Effect::Decide`] comes again at `at`. Who waits for others loses no
    /// time of its own: the delivery may last as long after the wait as a flush lasts at least.
    pub fn postpone(&mut self, id: DeliveryId, at: Instant) {
        let Some(delivery) = self.table.get_mut(&id) else { return };
        if delivery.attempts == 0 {
            delivery.plan.deadline = delivery.plan.deadline.max(at + FLUSH_TIME_MIN);
        }
        self.timers.set(id, at.min(delivery.plan.deadline));
    }

    /// Lets a delivery that was put off decide now. Poll after the next timeout.
    pub fn wake(&mut self, now: Instant, id: DeliveryId) {
        if self.table.get(&id).is_some_and(|it| matches!(it.state, State::Waiting)) {
            self.timers.set(id, now);
        }
    }

    /// Tells, once, whether a delivery waited for its destination, so that what it says may be
    /// over.
    pub fn take_held(&mut self, id: DeliveryId) -> bool {
        self.table.get_mut(&id).is_some_and(|it| core::mem::take(&mut it.was_held))
    }

    /// Tells, once, that it is decided for the first time about a delivery.
    pub fn take_new(&mut self, id: DeliveryId) -> bool {
        self.table.get_mut(&id).is_some_and(|it| core::mem::take(&mut it.is_new))
    }

    /// Lets a delivery that is wanted wait where its destination is left alone. Tells whether it
    /// does: [`Effect::Decide`] comes again. Poll afterwards.
    pub fn hold_back(&mut self, now: Instant, id: DeliveryId) -> bool {
        let Some(delivery) = self.table.get(&id) else { return false };
        let is_free = delivery.has_passed || delivery.plan.errand == Errand::Test;
        let is_held = !is_free && self.gates.closed(delivery.place).is_some();
        if is_held {
            self.hold(now, id);
        }
        is_held
    }

    /// Returns how many attempts a delivery has made.
    pub fn attempts(&self, id: DeliveryId) -> u32 {
        self.table.get(&id).map_or(0, |delivery| delivery.attempts)
    }

    /// Takes the log's answer to [`Effect::Decide`]. `basis` is what it rests on. Poll afterwards.
    pub fn decided(
        &mut self,
        now: Instant,
        id: DeliveryId,
        basis: Basis,
        decision: nflog::Decision,
        stored: BTreeMap<String, nflog::Value>,
    ) {
        let Some(delivery) = self.table.get_mut(&id) else { return };
        if !matches!(delivery.state, State::Waiting) {
            return;
        }
        match decision {
            nflog::Decision::Skip(reason) => self.finish(now, id, End::Skipped(reason)),
            nflog::Decision::Notify(reason) => {
                delivery.plan.basis = basis;
                delivery.decided = now;
                let plan = &delivery.plan;
                if plan.integration.told(&plan.notification).next().is_none() {
                    return self.finish(now, id, End::Delivered(reason));
                }
                delivery.word = Some(Word { reason, stored });
                let deadline = delivery.plan.deadline;
                if now >= deadline {
                    return self.run_out(now, id);
                }
                self.arm(id, deadline);
                self.enqueue(now, id);
            }
        }
    }

    /// Takes the result of a step. Poll afterwards.
    ///
    /// Returns whether the id was known; a late one is ignored.
    pub fn on_worked(&mut self, now: Instant, ids: &mut Ids, work: WorkId, done: StepDone) -> bool {
        let Some(id) = self.by_work.remove(&work) else { return false };
        let Some(delivery) = self.table.get_mut(&id) else { return false };
        match done.step {
            Step::Mail(_) | Step::Read(_) | Step::Send(_) if now >= delivery.plan.deadline => {
                self.run_out(now, id);
            }
            Step::Done(outcome) => {
                let Keep { store, memory } = done.attempt.kept().clone();
                delivery.store = store.or(delivery.store.take());
                if let Some(memory) = memory {
                    self.memories.insert(lane_of(&delivery.plan), Arc::new(memory));
                }
                self.on_outcome(now, id, outcome);
            }
            Step::Mail(session) => {
                let send = SendId::of(Asker::Deliveries, ids.send.next());
                let deadline = delivery.patience(now);
                delivery.state = State::Sending(done.attempt, send);
                self.by_send.insert(send, id);
                self.effects.push_back(Effect::Mail(send, session, deadline));
            }
            Step::Print(event) => {
                self.effects.push_back(Effect::Print(event));
                self.on_outcome(now, id, Outcome::Delivered);
            }
            Step::Read(path) => {
                let read = ReadId::of(Asker::Deliveries, ids.read.next());
                delivery.state = State::Reading(done.attempt, read);
                self.by_read.insert(read, id);
                self.effects.push_back(Effect::Read(read, path));
            }
            Step::Send(exchange) => {
                let send = SendId::of(Asker::Deliveries, ids.send.next());
                let deadline = match exchange.timeout {
                    Some(timeout) => (now + timeout).min(delivery.plan.deadline),
                    None => delivery.patience(now),
                };
                delivery.state = State::Sending(done.attempt, send);
                self.by_send.insert(send, id);
                self.effects.push_back(Effect::Send(send, Box::new(exchange), deadline));
            }
        }
        true
    }

    /// Takes the news that a step has no result, since it panicked. Poll afterwards.
    ///
    /// The same step would end the same way, so the delivery fails for good. Returns whether the id
    /// was known.
    pub fn on_work_lost(&mut self, now: Instant, work: WorkId) -> bool {
        let Some(id) = self.by_work.remove(&work) else { return false };
        if !self.table.contains_key(&id) {
            return false;
        }
        let error = String::from("internal error: a step of the notification panicked");
        self.on_outcome(now, id, Outcome::Fail { error, cause: Cause::Other });
        true
    }

    /// Takes a file's content. Poll afterwards.
    ///
    /// Returns whether the id was known.
    pub fn on_read(
        &mut self,
        ids: &mut Ids,
        read: ReadId,
        content: Result<Vec<u8>, String>,
    ) -> bool {
        let Some(id) = self.by_read.remove(&read) else { return false };
        let Some(delivery) = self.table.get_mut(&id) else { return false };
        let State::Reading(attempt, _) = core::mem::replace(&mut delivery.state, State::Queued)
        else {
            unreachable!("a read is registered while its delivery is reading");
        };
        self.step(ids, id, attempt, Fed::File(content));
        true
    }

    /// Takes the result of an exchange. Poll afterwards.
    ///
    /// Returns whether the id was known; one that was canceled is not.
    pub fn on_sent(
        &mut self,
        ids: &mut Ids,
        send: SendId,
        result: Result<Answer, SendError>,
    ) -> bool {
        let Some(id) = self.by_send.remove(&send) else { return false };
        let Some(delivery) = self.table.get_mut(&id) else { return false };
        let has_no_answer = |error: &SendError| {
            matches!(error.kind, SendErrorKind::Timeout | SendErrorKind::Canceled)
        };
        delivery.is_unsure |= result.as_ref().is_err_and(has_no_answer);
        let State::Sending(attempt, _) = core::mem::replace(&mut delivery.state, State::Queued)
        else {
            unreachable!("an exchange is registered while its delivery is sending");
        };
        self.step(ids, id, attempt, Fed::Sent(result));
        true
    }

    /// Handles what is due. Poll afterwards.
    pub fn on_timeout(&mut self, now: Instant) {
        self.time_out_some(now, usize::MAX);
    }

    /// As [`on_timeout`](Self::on_timeout), for so many deliveries. Tells whether more are due.
    pub(crate) fn time_out_some(&mut self, now: Instant, count: usize) -> bool {
        for _ in 0..count {
            let Some((_, id)) = self.timers.pop_due(now) else { break };
            let Some(delivery) = self.table.get_mut(&id) else { continue };
            let deadline = delivery.plan.deadline;
            match &delivery.state {
                // Who has tried already gets no more time than the flush has.
                State::Waiting if delivery.attempts == 0 || now < deadline => {
                    self.effects.push_back(Effect::Decide(id))
                }
                // The step may be reading an answer that says "delivered"; it ends soon, and to
                // forget its word would send the notification twice.
                State::Working if now >= deadline => {}
                _ if now >= deadline => self.run_out(now, id),
                // Ask again before each attempt: a peer may have delivered it meanwhile.
                State::Backoff => {
                    delivery.state = State::Waiting;
                    self.effects.push_back(Effect::Decide(id));
                }
                State::Waiting
                | State::Held(..)
                | State::Queued
                | State::Working
                | State::Reading(..)
                | State::Sending(..) => {
                    self.arm(id, deadline);
                }
            }
        }
        if self.timers.next_at().is_some_and(|at| at <= now) {
            return true;
        }
        while let Some(place) = self.gates.pop_due(now) {
            self.let_in(now, place);
        }
        false
    }

    /// Ends every delivery without a result, such as at a shutdown. Poll afterwards.
    pub fn cancel_all(&mut self, now: Instant) {
        // Nobody inherits a place.
        self.queues = Queues::default();
        self.gates = Gates::default();
        let open: Vec<DeliveryId> = self.table.keys().copied().collect();
        for id in open {
            let end = self.table[&id].canceled();
            self.finish(now, id, end);
        }
    }

    /// Begins a delivery anew with its integration as it is now, or ends it where there is none any
    /// more. Poll afterwards.
    pub fn change(&mut self, now: Instant, id: DeliveryId, integration: Option<Arc<Integration>>) {
        let Some(integration) = integration else {
            return self.finish(now, id, End::Skipped(nflog::SkipReason::Reconfigured));
        };
        let Some(delivery) = self.withdraw(now, id) else { return };
        let is_unsure = delivery.is_unsure;
        let id = self.open(now, Plan { integration, since: now, due: now, ..delivery.plan });
        // What it said until now may have been heard.
        self.table.get_mut(&id).expect("just opened").is_unsure = is_unsure;
    }

    /// Begins the attempts for which there is a place, those first that wait longest. Call it once
    /// [`poll`](Self::poll) returned `None`, so that all who wait are there; tells whether there is
    /// more to poll.
    pub fn seat(&mut self, now: Instant, ids: &mut Ids) -> bool {
        loop {
            // Who has to wait at its destination gives the place to the next one.
            let seated = self.queues.seat();
            if seated.is_empty() {
                return !self.effects.is_empty();
            }
            for id in seated {
                self.start_attempt(now, ids, id);
            }
        }
    }

    /// Takes the next effect; call until it returns `None` after each of the methods above, then
    /// [`seat`](Self::seat).
    #[must_use = "effects must be carried out"]
    pub fn poll(&mut self) -> Option<Effect> {
        self.effects.pop_front()
    }

    /// Returns when [`on_timeout`](Self::on_timeout) wants to be called.
    pub fn deadline(&self) -> Option<Deadline> {
        let at = earliest(self.timers.next_at(), self.gates.next_at())?;
        Some(Deadline { at, reason: Reason::Delivery })
    }

    /// Returns what a delivery was given.
    pub fn plan(&self, id: DeliveryId) -> Option<&Plan> {
        self.table.get(&id).map(|delivery| &delivery.plan)
    }

    /// Returns the deliveries that wait for their turn among the peers.
    pub fn waiting(&self) -> Vec<DeliveryId> {
        let is_waiting = |delivery: &Delivery| matches!(delivery.state, State::Waiting);
        self.table.iter().filter(|(_, it)| is_waiting(it)).map(|(id, _)| *id).collect()
    }

    /// Returns all deliveries, those of one flush side by side unless a reload added to them.
    pub fn ids(&self) -> impl Iterator<Item = DeliveryId> {
        self.table.keys().copied()
    }

    /// Returns the number of open deliveries.
    pub fn len(&self) -> usize {
        self.table.len()
    }

    /// Tells whether nothing is on its way.
    pub fn is_empty(&self) -> bool {
        self.table.is_empty()
    }

    fn arm(&mut self, id: DeliveryId, at: Instant) {
        self.timers.set(id, at);
    }

    /// Returns the number of the destination that a plan is for.
    fn place_of(&mut self, plan: &Plan) -> u64 {
        let known = self.last_destination.as_ref();
        let destination = match known.filter(|(it, _)| Arc::ptr_eq(it, &plan.integration)) {
            Some((_, destination)) => *destination,
            None => {
                let new = || plan.integration.destination();
                let found = *self.destinations.entry(lane_of(plan)).or_insert_with(new);
                self.last_destination = Some((plan.integration.clone(), found));
                found
            }
        };
        destination.for_group(&plan.notification.group_key)
    }

    /// Lets a delivery wait for its destination.
    fn hold(&mut self, now: Instant, id: DeliveryId) {
        self.leave_queue(id);
        let delivery = self.table.get_mut(&id).expect("the caller saw it");
        let alerts = delivery.plan.notification.alerts.iter().filter(|told| !told.resolved);
        let severity = alerts.map(|told| Severity::of(&told.alert.labels)).min();
        let severity = severity.unwrap_or(Severity::Info);
        let since = if delivery.attempts == 0 { delivery.plan.since } else { now };
        let turn = Turn { tries: delivery.attempts, severity, since, id };
        delivery.state = State::Held(turn, now);
        let (place, deadline) = (delivery.place, delivery.plan.deadline);
        self.gates.line_up(place, turn);
        self.arm(id, deadline);
        self.let_in(now, place);
    }

    /// Lets those go on that may pass.
    fn let_in(&mut self, now: Instant, place: u64) {
        for id in self.gates.let_in(now, place, &mut self.rng) {
            let delivery = self.table.get_mut(&id).expect("who waits is in the table");
            let State::Held(_, since) = delivery.state else {
                unreachable!("who waits at a gate is held");
            };
            delivery.has_passed = true;
            let is_fresh = now.since(since) <= GATE_PATIENCE * 2
                && delivery.attempts == 0
                && delivery.word.is_some();
            if !is_fresh {
                delivery.was_held = true;
                delivery.state = State::Waiting;
            }
            if is_fresh {
                self.enqueue(now, id);
            } else {
                self.effects.push_back(Effect::Decide(id));
            }
        }
    }

    /// Takes back that a delivery has passed, and what it found out.
    fn leave_gate(&mut self, now: Instant, id: DeliveryId, news: News) {
        let Some(delivery) = self.table.get_mut(&id) else { return };
        if core::mem::take(&mut delivery.has_passed) {
            let place = delivery.place;
            self.gates.leave(now, place, news, &mut self.rng);
            self.let_in(now, place);
        }
    }

    /// Lines up for one of the integration's places. Who had an attempt already lines up anew.
    fn enqueue(&mut self, now: Instant, id: DeliveryId) {
        let delivery = self.table.get_mut(&id).expect("the caller saw it");
        delivery.state = State::Queued;
        let since = if delivery.attempts == 0 { delivery.plan.since } else { now };
        delivery.lined_up = Some(since);
        self.queues.line_up(lane_of(&delivery.plan), since, id);
    }

    fn start_attempt(&mut self, now: Instant, ids: &mut Ids, id: DeliveryId) {
        let delivery = self.table.get_mut(&id).expect("queued deliveries are in the table");
        if now >= delivery.plan.deadline {
            // It waited too long for its place. Its timer is due and ends it.
            return;
        }
        if !delivery.has_passed {
            if delivery.plan.errand == Errand::Test {
                self.gates.force(delivery.place);
            } else if !self.gates.enter(now, delivery.place) {
                return self.hold(now, id);
            }
            delivery.has_passed = true;
        }
        if delivery.attempts == 0 {
            // Whoever waited has time for an attempt all the same.
            let deadline = delivery.plan.deadline.max(now + FLUSH_TIME_MIN);
            delivery.plan.deadline = deadline;
            self.timers.set(id, deadline);
        }
        if let Some(Word { reason, stored }) = delivery.word.take() {
            delivery.job = Some(Arc::new(Job {
                notification: delivery.plan.notification.clone(),
                integration: delivery.plan.integration.clone(),
                reason,
                user_agent: self.user_agent.clone(),
                environment: self.environment.clone(),
                hostname: self.hostname.clone(),
                templates: self.templates.clone(),
                stored,
            }));
        }
        delivery.begin_attempt(now);
        let wall = delivery.plan.basis.wall + now.since(delivery.decided);
        let memory = self.memories.get(&lane_of(&delivery.plan)).cloned().unwrap_or_default();
        let attempt = Box::new(Attempt::new(wall, self.nonces.next_u64(), memory));
        self.step(ids, id, attempt, Fed::Start);
    }

    fn step(&mut self, ids: &mut Ids, id: DeliveryId, attempt: Box<Attempt>, fed: Fed) {
        let delivery = self.table.get_mut(&id).expect("the caller saw it");
        delivery.state = State::Working;
        let work = WorkId(ids.work.next());
        self.by_work.insert(work, id);
        let job = delivery.job().clone();
        self.effects.push_back(Effect::Work(work, Box::new(StepWork { attempt, job, fed })));
    }

    fn on_outcome(&mut self, now: Instant, id: DeliveryId, outcome: Outcome) {
        let delivery = self.table.get_mut(&id).expect("the caller saw it");
        let mut attempted = delivery.end_attempt(now).expect("only an attempt has an outcome");
        match outcome {
            Outcome::Delivered => {
                attempted.failed = false;
                self.leave_gate(now, id, News::Answers);
                self.effects.push_back(Effect::Attempted(attempted));
                let end = End::Delivered(self.table[&id].job().reason);
                self.finish(now, id, end);
            }
            Outcome::Fail { error, cause } => {
                let is_answer = matches!(cause, Cause::ClientError | Cause::AuthError);
                self.leave_gate(now, id, if is_answer { News::Answers } else { News::None });
                attempted.error = Some(Arc::from(&*error));
                self.effects.push_back(Effect::Attempted(attempted));
                self.finish(now, id, End::Failed { error, cause, is_final: true });
            }
            Outcome::Retry { error, cause, retry_after } => {
                let text: Arc<str> = Arc::from(&*error);
                attempted.error = Some(text.clone());
                attempted.pause = retry_after;
                // An error from after the deadline is the deadline's.
                if now < delivery.plan.deadline {
                    attempted.retried = delivery.keep_error(error, cause);
                }
                let at = now + backoff::wait(delivery.attempts, &mut self.rng);
                let at = at.min(delivery.plan.deadline);
                let place = delivery.place;
                delivery.state = State::Backoff;
                self.effects.push_back(Effect::Attempted(attempted));
                self.leave_queue(id);
                self.leave_gate(now, id, News::Fails { error: text, cause, retry_after });
                let is_test = self.table[&id].plan.errand == Errand::Test;
                if !is_test && self.gates.closed(place).is_some() {
                    self.hold(now, id);
                } else {
                    self.arm(id, at);
                }
            }
        }
    }

    /// Ends a delivery whose time is over.
    fn run_out(&mut self, now: Instant, id: DeliveryId) {
        let delivery = self.table.get(&id).expect("the caller saw it");
        let end = delivery.out_of_time(self.gates.closed(delivery.place));
        if let (State::Sending(..), End::Failed { error, cause, .. }) = (&delivery.state, &end) {
            let error = Arc::from(&**error);
            let news = News::Fails { error, cause: *cause, retry_after: None };
            self.leave_gate(now, id, news);
        }
        self.finish(now, id, end);
    }

    fn finish(&mut self, now: Instant, id: DeliveryId, end: End) {
        let delivery = self.withdraw(now, id).expect("the caller saw it");
        self.keep_turn(&delivery, &end);
        self.effects.push_back(Effect::Finished(Box::new(delivery.finished(id, end, now))));
    }

    /// Takes a delivery out, and breaks off what it is at.
    fn withdraw(&mut self, now: Instant, id: DeliveryId) -> Option<Box<Delivery>> {
        self.timers.clear(id);
        self.leave_queue(id);
        let state = &self.table.get(&id)?.state;
        let is_untried = matches!(state, State::Waiting | State::Queued);
        self.leave_gate(now, id, if is_untried { News::Unasked } else { News::None });
        let mut delivery = self.table.remove(&id)?;
        if let Some(attempted) = delivery.end_attempt(now) {
            // It was broken off, which counts as a failure.
            self.effects.push_back(Effect::Attempted(attempted));
        }
        match &delivery.state {
            State::Sending(_, send) => {
                self.by_send.remove(send);
                self.effects.push_back(Effect::Cancel(*send));
                delivery.is_unsure = true;
            }
            State::Reading(_, read) => {
                self.by_read.remove(read);
            }
            State::Held(turn, _) => self.gates.give_up(now, delivery.place, turn),
            State::Waiting | State::Queued | State::Working | State::Backoff => {}
        }
        Some(delivery)
    }

    /// Gives up the delivery's place, or its turn for one.
    fn leave_queue(&mut self, id: DeliveryId) {
        if let Some(delivery) = self.table.get_mut(&id)
            && let Some(since) = delivery.lined_up.take()
        {
            self.queues.leave(&lane_of(&delivery.plan), since, id);
        }
    }

    /// Remembers since when news waits that nobody tried to tell.
    fn keep_turn(&mut self, delivery: &Delivery, end: &End) {
        let is_untried = delivery.attempts == 0
            && matches!(end, End::Failed { .. } | End::Skipped(nflog::SkipReason::ClaimedByPeer));
        if !is_untried {
            return;
        }
        if self.unheard.len() >= UNHEARD_MAX {
            self.unheard.clear();
        }
        self.unheard.insert(delivery.plan.log_key.clone(), delivery.plan.since);
    }
}
