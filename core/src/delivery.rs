//! Deliveries: the attempts to get one notification to one integration.
//!
//! A delivery asks its owner for a decision, takes one of its integration's concurrency slots and
//! makes attempts, with backoff, until it is delivered, refused permanently or out of time. It asks
//! again before each retry and after a long wait for a slot. Whether and when to send is up to the
//! owner; the content of an attempt is up to [`crate::notify`].

mod accounts;
mod backoff;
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
use self::{
    accounts::Accounts,
    queue::{Lane, Queues, lane_of},
    state::{Decided, Delivery, State},
};
pub(crate) use self::{
    accounts::TokenFileError,
    backoff::{RATE_LIMIT_WAIT_MAX, RETRY_WAIT_MAX},
    state::IntentWrite,
};
use crate::{
    client::{
        Answer, Cause, Environment, Exchange, Fed, Outcome, SendError, SendErrorKind,
        memory::Memory, smtp::Session,
    },
    id::{Asker, Counter, DeliveryId, ReadId, SendId, WorkId},
    map::Map,
    nflog,
    notify::{
        Attempt, Integration, Job, Notification, Step,
        service::{DEFERRED, Keep},
    },
    rng::Rng,
    template,
    time::{Deadline, Instant, Reason, Timestamp, earliest},
    timer::Timers,
};

/// A decision that is this old when a slot becomes free is asked for again.
const DECISION_AGE_MAX: Duration = Duration::from_secs(1);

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

/// An [`Effect`], or a report that only the node needs.
#[derive(Debug)]
pub(crate) enum Progress {
    Effect(Effect),
    /// An attempt failed and will be retried.
    Retrying(DeliveryId, Box<Failure>),
}

/// What a failed attempt says about the service.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) scope: FailureScope,
    /// The wait that the service asked for, within its limit.
    pub(crate) retry_after: Option<Duration>,
    /// If some mail recipients got the notification: its reason and the data for the log entry.
    pub(crate) partial: Option<(nflog::Reason, BTreeMap<String, nflog::Value>)>,
}

/// Which notifications a failure may concern.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FailureScope {
    /// All within the service's rate limit scope.
    RateLimit,
    /// All to the endpoint: there was no connection, or status 502, 503 or 504.
    Endpoint,
    /// This one only.
    Notification,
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
    /// Deliveries that kept their slot through a second decision and can start.
    ready: Vec<DeliveryId>,
    /// Decisions from an earlier generation are asked for again before an attempt.
    generation: u64,
    effects: VecDeque<Progress>,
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
    accounts: Accounts,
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
            ready: Vec::new(),
            generation: 0,
            effects: VecDeque::new(),
            next_id: Counter::default(),
            rng,
            nonces,
            user_agent,
            environment: Arc::default(),
            hostname,
            templates: template::Set::new(),
            memories: BTreeMap::new(),
            accounts: Accounts::default(),
        }
    }

    /// Takes what the process's environment says.
    pub fn set_environment(&mut self, environment: Environment) {
        self.environment = Arc::new(environment);
    }

    /// Takes a configuration's templates. What integrations remember is forgotten unless they are
    /// the same as before. The tokens and login results of accounts are always kept.
    pub fn configure(&mut self, templates: template::Set, same_integrations: bool) {
        self.templates = templates;
        if !same_integrations {
            self.memories.clear();
        }
    }

    /// Returns `now`: a delivery stays open until its first attempt, so no wait is carried over.
    #[deprecated(note = "a delivery keeps its position in the queue until its first attempt")]
    pub fn take_unheard(&mut self, now: Instant, _key: &nflog::Key) -> Instant {
        now
    }

    /// Begins a delivery. Poll afterwards.
    pub fn open(&mut self, now: Instant, plan: Plan) -> DeliveryId {
        let id = DeliveryId(self.next_id.next());
        let due = plan.due;
        self.table.insert(id, Box::new(Delivery::new(now, plan)));
        if due <= now {
            self.emit(Effect::Decide(id));
        } else {
            self.timers.set(id, due);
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

    /// Postpones the decision: [`Effect::Decide`] comes again at `at`. A delivery that has made an
    /// attempt ends at its deadline if that is earlier.
    pub fn postpone(&mut self, id: DeliveryId, at: Instant) {
        self.wait(id, Some(at));
    }

    /// As [`postpone`](Self::postpone); without `at`, until [`decide_now`](Self::decide_now).
    pub(crate) fn wait(&mut self, id: DeliveryId, at: Option<Instant>) {
        self.leave_queue(id);
        let Some(delivery) = self.table.get(&id) else { return };
        match earliest(at, delivery.deadline()) {
            Some(at) => self.timers.set(id, at),
            None => drop(self.timers.clear(id)),
        }
    }

    /// Lets a postponed delivery decide now. Poll after the next timeout.
    pub fn wake(&mut self, now: Instant, id: DeliveryId) {
        if self.table.get(&id).is_some_and(|it| matches!(it.state, State::Waiting)) {
            self.timers.set(id, now);
        }
    }

    /// Ends a postponement or a backoff: [`Effect::Decide`] follows. Poll afterwards.
    pub(crate) fn decide_now(&mut self, id: DeliveryId) {
        let Some(delivery) = self.table.get_mut(&id) else { return };
        if matches!(delivery.state, State::Waiting | State::Backoff) {
            delivery.state = State::Waiting;
            self.timers.clear(id);
            self.emit(Effect::Decide(id));
        }
    }

    /// Makes every queued delivery ask for another decision before its attempt.
    pub(crate) fn invalidate_decisions(&mut self) {
        self.generation += 1;
    }

    /// Sets whether the next attempt is a retry, which uses the slots for retries.
    pub(crate) fn set_retry(&mut self, id: DeliveryId, is_retry: bool) {
        if let Some(delivery) = self.table.get_mut(&id).filter(|it| it.slot.is_none()) {
            delivery.is_retry = is_retry;
        }
    }

    /// Returns whether a delivery waits for a decision.
    pub(crate) fn is_undecided(&self, id: DeliveryId) -> bool {
        self.table.get(&id).is_some_and(|it| matches!(it.state, State::Waiting))
    }

    /// Returns whether a delivery waits for a slot.
    pub(crate) fn is_queued(&self, id: DeliveryId) -> bool {
        self.table.get(&id).is_some_and(|it| matches!(it.state, State::Queued))
    }

    /// Returns whether a delivery that waits for a decision holds a slot.
    pub(crate) fn has_slot(&self, id: DeliveryId) -> bool {
        self.table.get(&id).is_some_and(|it| it.slot.is_some())
    }

    /// Returns `false`: deliveries wait only where their owner postpones them.
    #[deprecated(note = "use `postpone` to hold a delivery back")]
    pub fn take_held(&mut self, _id: DeliveryId) -> bool {
        false
    }

    /// Returns `true` the first time it is called for a delivery.
    pub fn take_new(&mut self, id: DeliveryId) -> bool {
        self.table.get_mut(&id).is_some_and(|it| core::mem::take(&mut it.is_new))
    }

    /// Returns `false`: a delivery never waits because another one failed.
    #[deprecated(note = "use `postpone` to hold a delivery back")]
    pub fn hold_back(&mut self, _now: Instant, _id: DeliveryId) -> bool {
        false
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
                delivery.decision = Some(Decided { reason, stored });
                delivery.generation = self.generation;
                delivery.state = State::Queued;
                match delivery.deadline() {
                    Some(deadline) if now >= deadline => return self.run_out(now, id),
                    Some(deadline) => self.timers.set(id, deadline),
                    None => drop(self.timers.clear(id)),
                }
                if delivery.slot.is_some() {
                    return self.ready.push(id);
                }
                // Retries take turns; first attempts are served by age.
                let since = if delivery.is_retry { now } else { delivery.plan.since };
                delivery.slot = Some(since);
                self.queues.line_up((lane_of(&delivery.plan), delivery.is_retry), since, id);
            }
        }
    }

    /// Takes the result of a step. Poll afterwards.
    ///
    /// Returns whether the id was known; a late one is ignored.
    pub fn on_worked(
        &mut self,
        now: Instant,
        ids: &mut Ids,
        work: WorkId,
        mut done: StepDone,
    ) -> bool {
        let Some(id) = self.by_work.remove(&work) else { return false };
        // A rotated refresh token is needed even if its delivery has ended.
        self.accounts.merge(&mut done.attempt);
        let is_known = self.table.contains_key(&id);
        self.carry_out(now, ids, id, done);
        is_known
    }

    fn carry_out(&mut self, now: Instant, ids: &mut Ids, id: DeliveryId, done: StepDone) {
        if !self.table.contains_key(&id) {
            return self.accounts.release(id);
        }
        let Some(done) = self.serialize(now, ids, id, done) else { return };
        let delivery = self.table.get_mut(&id).expect("seen above");
        match done.step {
            Step::Mail(_) | Step::Read(_) | Step::Send(_) if now >= delivery.plan.deadline => {
                self.accounts.release(id);
                self.run_out(now, id);
            }
            Step::Done(outcome) => {
                let Keep { store, memory } = done.attempt.kept().clone();
                delivery.store = store.or(delivery.store.take());
                if let Some(memory) = memory {
                    self.memories
                        .insert(lane_of(&delivery.plan), Arc::new(memory.without_shared()));
                }
                self.on_outcome(now, id, outcome);
            }
            Step::Mail(session) => {
                let send = SendId::of(Asker::Deliveries, ids.send.next());
                let deadline = delivery.plan.deadline;
                delivery.state = State::Sending(done.attempt, send);
                self.by_send.insert(send, id);
                self.emit(Effect::Mail(send, session, deadline));
            }
            Step::Print(event) => {
                self.emit(Effect::Print(event));
                self.on_outcome(now, id, Outcome::Delivered);
            }
            Step::Read(path) => {
                let read = ReadId::of(Asker::Deliveries, ids.read.next());
                delivery.state = State::Reading(done.attempt, read);
                self.by_read.insert(read, id);
                self.emit(Effect::Read(read, path));
            }
            Step::Send(exchange) => {
                let send = SendId::of(Asker::Deliveries, ids.send.next());
                let deadline = match exchange.timeout {
                    Some(timeout) => (now + timeout).min(delivery.plan.deadline),
                    None => delivery.plan.deadline,
                };
                delivery.state = State::Sending(done.attempt, send);
                self.by_send.insert(send, id);
                self.emit(Effect::Send(send, Box::new(exchange), deadline));
            }
        }
    }

    /// Takes the news that a step has no result, since it panicked. Poll afterwards.
    ///
    /// The same step would end the same way, so the delivery fails for good. Returns whether the id
    /// was known.
    pub fn on_work_lost(&mut self, now: Instant, work: WorkId) -> bool {
        let Some(id) = self.by_work.remove(&work) else { return false };
        self.accounts.release(id);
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
        delivery.is_unreachable = match &result {
            Ok(response) => matches!(response.status, 502..=504),
            Err(error) => error.kind == SendErrorKind::Connection,
        };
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
            let is_late = delivery.deadline().is_some_and(|deadline| now >= deadline);
            match &delivery.state {
                // The step may be reading a successful response. It ends soon, and to discard its
                // result would send the notification twice.
                State::Working if is_late => {}
                _ if is_late => self.run_out(now, id),
                State::Waiting | State::Backoff => self.decide_now(id),
                State::Parked(_) => self.accounts.wake(id),
                State::Queued | State::Working | State::Reading(..) | State::Sending(..) => {
                    if let Some(deadline) = delivery.deadline() {
                        self.timers.set(id, deadline);
                    }
                }
            }
        }
        self.timers.next_at().is_some_and(|at| at <= now)
    }

    /// Ends every delivery without a result, such as at a shutdown. Poll afterwards.
    pub fn cancel_all(&mut self, now: Instant) {
        // Nobody inherits a place.
        self.queues = Queues::default();
        let open: Vec<DeliveryId> = self.table.keys().copied().collect();
        for id in open {
            self.cancel(now, id);
        }
    }

    /// Ends one delivery without a result. Poll afterwards.
    pub(crate) fn cancel(&mut self, now: Instant, id: DeliveryId) {
        if let Some(end) = self.table.get(&id).map(|delivery| delivery.canceled()) {
            self.finish(now, id, end);
        }
    }

    /// Begins a delivery anew with its integration as it is now, or ends it where there is none any
    /// more. Poll afterwards.
    pub fn change(&mut self, now: Instant, id: DeliveryId, integration: Option<Arc<Integration>>) {
        self.restart(now, id, integration);
    }

    /// As [`change`](Self::change); returns the new id if the delivery continues.
    pub(crate) fn restart(
        &mut self,
        now: Instant,
        id: DeliveryId,
        integration: Option<Arc<Integration>>,
    ) -> Option<DeliveryId> {
        let Some(integration) = integration else {
            self.finish(now, id, End::Skipped(nflog::SkipReason::Reconfigured));
            return None;
        };
        let delivery = self.withdraw(now, id)?;
        let deadline = now + delivery.lasts;
        let id = self.open(now, Plan { integration, due: now, deadline, ..delivery.plan });
        // The canceled request may have been received.
        self.table.get_mut(&id).expect("just opened").is_unsure = delivery.is_unsure;
        Some(id)
    }

    /// Starts the attempts for which a slot is free, oldest first. Call it once
    /// [`poll`](Self::poll) returned `None`, so that all waiting deliveries are queued. Returns
    /// whether there is more to poll.
    pub fn seat(&mut self, now: Instant, ids: &mut Ids) -> bool {
        self.unpark(now, ids);
        for id in core::mem::take(&mut self.ready).into_iter().chain(self.queues.seat()) {
            self.start_attempt(now, ids, id);
        }
        !self.effects.is_empty()
    }

    /// Takes the next effect; call until it returns `None` after each of the methods above, then
    /// [`seat`](Self::seat).
    #[must_use = "effects must be carried out"]
    pub fn poll(&mut self) -> Option<Effect> {
        loop {
            if let Progress::Effect(effect) = self.effects.pop_front()? {
                return Some(effect);
            }
        }
    }

    /// As [`poll`](Self::poll), with the reports for the node.
    pub(crate) fn poll_progress(&mut self) -> Option<Progress> {
        self.effects.pop_front()
    }

    /// Returns when [`on_timeout`](Self::on_timeout) wants to be called.
    pub fn deadline(&self) -> Option<Deadline> {
        let at = self.timers.next_at()?;
        Some(Deadline { at, reason: Reason::Delivery })
    }

    /// Returns what a delivery was given.
    pub fn plan(&self, id: DeliveryId) -> Option<&Plan> {
        self.table.get(&id).map(|delivery| &delivery.plan)
    }

    /// Returns the deliveries that wait for a decision.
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

    /// Returns the job that an attempt of a delivery would run, to find its destination.
    pub(crate) fn job_for(&self, plan: &Plan) -> Job {
        self.job(plan, Decided { reason: nflog::Reason::Unknown, stored: BTreeMap::new() })
    }

    fn job(&self, plan: &Plan, Decided { reason, stored }: Decided) -> Job {
        Job {
            notification: plan.notification.clone(),
            integration: plan.integration.clone(),
            reason,
            user_agent: self.user_agent.clone(),
            environment: self.environment.clone(),
            hostname: self.hostname.clone(),
            templates: self.templates.clone(),
            stored,
        }
    }

    fn emit(&mut self, effect: Effect) {
        self.effects.push_back(Progress::Effect(effect));
    }

    fn start_attempt(&mut self, now: Instant, ids: &mut Ids, id: DeliveryId) {
        let Some(delivery) = self.table.get_mut(&id) else { return };
        if delivery.deadline().is_some_and(|deadline| now >= deadline) {
            // Its timer is due and ends it.
            return;
        }
        if delivery.generation != self.generation || now.since(delivery.decided) >= DECISION_AGE_MAX
        {
            delivery.state = State::Waiting;
            return self.emit(Effect::Decide(id));
        }
        if delivery.attempts == 0 {
            // The time spent waiting does not count against the first attempt.
            delivery.plan.deadline = now + delivery.lasts;
            self.timers.set(id, delivery.plan.deadline);
        }
        let decision = delivery.decision.take().expect("queued deliveries are decided");
        let job = Arc::new(self.job(&self.table[&id].plan, decision));
        let delivery = self.table.get_mut(&id).expect("seen above");
        delivery.job = Some(job);
        delivery.begin_attempt(now);
        let wall = delivery.plan.basis.wall + now.since(delivery.decided);
        let memory = self.memory_for(id);
        let attempt = Box::new(Attempt::new(wall, self.nonces.next_u64(), memory));
        self.step(ids, id, attempt, Fed::Start);
    }

    fn step(&mut self, ids: &mut Ids, id: DeliveryId, attempt: Box<Attempt>, fed: Fed) {
        let delivery = self.table.get_mut(&id).expect("the caller saw it");
        delivery.state = State::Working;
        let work = WorkId(ids.work.next());
        self.by_work.insert(work, id);
        let job = delivery.job().clone();
        self.emit(Effect::Work(work, Box::new(StepWork { attempt, job, fed })));
    }

    fn on_outcome(&mut self, now: Instant, id: DeliveryId, outcome: Outcome) {
        let delivery = self.table.get_mut(&id).expect("the caller saw it");
        let mut attempted = delivery.end_attempt(now).expect("only an attempt has an outcome");
        match outcome {
            Outcome::Delivered => {
                attempted.failed = false;
                self.emit(Effect::Attempted(attempted));
                let end = End::Delivered(self.table[&id].job().reason);
                self.finish(now, id, end);
            }
            Outcome::Fail { error, cause } => {
                attempted.error = Some(Arc::from(&*error));
                self.emit(Effect::Attempted(attempted));
                self.finish(now, id, End::Failed { error, cause, is_final: true });
            }
            Outcome::Retry { error, cause, retry_after } => {
                let (scope, wait_max) = match cause {
                    Cause::RateLimited => (FailureScope::RateLimit, RATE_LIMIT_WAIT_MAX),
                    _ if delivery.is_unreachable => (FailureScope::Endpoint, RETRY_WAIT_MAX),
                    _ => (FailureScope::Notification, RETRY_WAIT_MAX),
                };
                let retry_after = retry_after.filter(|it| !it.is_zero()).map(|it| it.min(wait_max));
                attempted.error = Some(Arc::from(&*error));
                attempted.pause = retry_after;
                // An error from after the deadline is the deadline's.
                if now < delivery.plan.deadline {
                    attempted.retried = delivery.keep_error(error, cause);
                }
                let partial = delivery.store.take_if(|store| store.contains_key(DEFERRED));
                let partial = partial.map(|store| (delivery.job().reason, store));
                let is_down = scope == FailureScope::Endpoint;
                let backoff_max = if is_down { backoff::ENDPOINT_WAIT_MAX } else { RETRY_WAIT_MAX };
                let wait = backoff::wait(delivery.attempts, backoff_max, &mut self.rng);
                let at = now + wait.max(retry_after.unwrap_or_default());
                delivery.state = State::Backoff;
                self.emit(Effect::Attempted(attempted));
                self.wait(id, Some(at));
                self.set_retry(id, true);
                let failure = Failure { scope, retry_after, partial };
                self.effects.push_back(Progress::Retrying(id, Box::new(failure)));
            }
        }
    }

    /// Ends a delivery whose deadline has passed.
    fn run_out(&mut self, now: Instant, id: DeliveryId) {
        let end = self.table[&id].out_of_time();
        self.finish(now, id, end);
    }

    fn finish(&mut self, now: Instant, id: DeliveryId, end: End) {
        let Some(delivery) = self.withdraw(now, id) else { return };
        self.emit(Effect::Finished(Box::new(delivery.finished(id, end, now))));
    }

    /// Takes a delivery out, and breaks off what it is at.
    fn withdraw(&mut self, now: Instant, id: DeliveryId) -> Option<Box<Delivery>> {
        self.timers.clear(id);
        self.leave_queue(id);
        let mut delivery = self.table.remove(&id)?;
        if let Some(attempted) = delivery.end_attempt(now) {
            // It was broken off, which counts as a failure.
            self.emit(Effect::Attempted(attempted));
        }
        // A step that is running may still bring a token, and releases the account when it ends.
        if !matches!(delivery.state, State::Working) {
            self.accounts.release(id);
        }
        match &delivery.state {
            State::Sending(_, send) => {
                self.by_send.remove(send);
                self.emit(Effect::Cancel(*send));
                delivery.is_unsure = true;
            }
            State::Reading(_, read) => {
                self.by_read.remove(read);
            }
            State::Waiting | State::Parked(_) | State::Queued | State::Working | State::Backoff => {
            }
        }
        Some(delivery)
    }

    /// Releases the delivery's slot, or its position in the queue.
    fn leave_queue(&mut self, id: DeliveryId) {
        if let Some(delivery) = self.table.get_mut(&id)
            && let Some(since) = delivery.slot.take()
        {
            self.queues.leave(&(lane_of(&delivery.plan), delivery.is_retry), since, id);
        }
    }
}
