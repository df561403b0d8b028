//! Deliveries: the attempts to get one notification to one integration.
//!
//! A delivery asks the caller for a decision, takes one of its integration's concurrency slots and
//! makes attempts, with backoff, until it is delivered, refused permanently or out of time. It asks
//! again before each retry and after a long wait for a slot. Whether and when to send is up to the
//! caller; the content of an attempt is up to [`campana_integrations`].

mod accounts;
mod backoff;
mod effect;
mod memories;
mod places;
mod plan;
mod polls;
pub(crate) mod queue;
mod shared;
pub(crate) mod state;
#[cfg(test)]
pub(crate) mod tests;

use alloc::{
    boxed::Box,
    collections::{BTreeMap, VecDeque},
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use self::{
    accounts::Accounts,
    memories::Memories,
    places::Places,
    queue::{Queues, integration_key},
    state::{Decided, Delivery, State},
};
pub use self::{
    accounts::TokenFileError,
    effect::{Attempted, Effect, End, Finished, HealthEffect, Ids, StepDone, StepWork},
    plan::{Hashes, Plan, Role},
    queue::INTEGRATION_SENDS_MAX,
    state::IntentWrite,
};
pub(crate) use self::{
    backoff::{RATE_LIMIT_WAIT_MAX, RETRY_WAIT_MAX},
    effect::{Failure, FailureScope, Objection, Polled, Progress, SentMessage},
    plan::Basis,
};

use campana_base::{
    id::{Counter, DeliveryId, ReadId, Requester, SendId, WorkId, WorkOwner},
    map::Map,
    rng::Rng,
    time::{Deadline, Instant, Reason, Timestamp, earliest},
    timer::Timers,
};
use campana_client::{
    Environment, FailureReason, HttpResponse, Outcome, SendError, SendErrorKind, SessionInput,
    outcome::retry, redactor::Redactor,
};
use campana_integrations::{
    Attempt, Integration, Job, News, Notification, Step, host_of,
    service::{DEFERRED, SavedState},
};
use campana_model::nflog;

/// A decision that is this old when a slot becomes free is asked for again. An alert may have
/// changed meanwhile, and must not be reported as resolved while it fires.
const DECISION_AGE_MAX: Duration = Duration::from_millis(100);

/// All deliveries of a node.
#[derive(Debug)]
pub struct Deliveries {
    /// Boxed, because a B-tree moves its values.
    table: BTreeMap<DeliveryId, Box<Delivery>>,
    timers: Timers<DeliveryId>,
    by_work: Map<WorkId, DeliveryId>,
    by_read: Map<ReadId, DeliveryId>,
    by_send: Map<SendId, DeliveryId>,
    queues: Queues,
    places: Places,
    /// Deliveries that kept their slot through a second decision and can start.
    ready: Vec<DeliveryId>,
    /// Decisions from an earlier generation are asked for again before an attempt.
    generation: u64,
    effects: VecDeque<Progress>,
    next_id: Counter,
    rng: Rng,
    /// Generates a unique nonce for each attempt.
    nonces: Rng,
    user_agent: Arc<str>,
    environment: Arc<Environment>,
    /// The values that any configuration since the start has taken from the environment.
    expanded: Redactor,
    hostname: Arc<str>,
    templates: campana_template::Set,
    memories: Memories,
    accounts: Accounts,
}

impl Deliveries {
    /// Creates an empty table. `user_agent` is sent with every HTTP request, and `hostname` is used
    /// in the `Message-ID` of emails.
    pub fn new(rng: Rng, nonces: Rng, user_agent: Arc<str>, hostname: Arc<str>) -> Self {
        Self {
            table: BTreeMap::new(),
            timers: Timers::new(),
            by_work: Map::new(),
            by_read: Map::new(),
            by_send: Map::new(),
            queues: Queues::default(),
            places: Places::default(),
            ready: Vec::new(),
            generation: 0,
            effects: VecDeque::new(),
            next_id: Counter::default(),
            rng,
            nonces,
            user_agent,
            environment: Arc::default(),
            expanded: Redactor::default(),
            hostname,
            templates: campana_template::Set::new(),
            memories: Memories::default(),
            accounts: Accounts::default(),
        }
    }

    /// Sets the environment variables that integrations read.
    pub fn set_environment(&mut self, environment: Environment) {
        self.environment = Arc::new(environment);
    }

    /// Sets the process's limit on open files, which limits the attempts in flight.
    pub fn set_file_limit(&mut self, files_max: usize) {
        self.queues.set_file_limit(files_max);
    }

    /// Keeps values from the environment out of the errors and warnings of later attempts.
    pub fn redact(&mut self, values: &Redactor) {
        self.expanded.add_all(values);
    }

    /// Sets the templates of a configuration. The cached state of integrations is cleared unless
    /// they are unchanged. The tokens and login results of accounts are always kept.
    pub fn configure(&mut self, templates: campana_template::Set, same_integrations: bool) {
        self.templates = templates;
        if !same_integrations {
            self.memories = Memories::default();
        }
    }

    /// Begins a delivery. Poll afterwards.
    pub(crate) fn open(&mut self, now: Instant, plan: Plan) -> DeliveryId {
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
    pub(crate) fn delivery_at_work(&self, id: WorkId) -> Option<DeliveryId> {
        self.by_work.get(&id).copied()
    }

    /// Records the write that a delivery's next attempt waits for.
    pub fn set_intent_write(&mut self, id: DeliveryId, write: IntentWrite) {
        if let Some(delivery) = self.table.get_mut(&id) {
            delivery.intent_write = Some(write);
        }
    }

    /// Sets the changes that a delivery's next attempt reports. Call it with each decision to send.
    pub(crate) fn set_news(&mut self, id: DeliveryId, news: News) {
        if let Some(delivery) = self.table.get_mut(&id) {
            delivery.news = (news != News::default()).then(|| Box::new(news));
        }
    }

    /// Takes the write that a step waits for.
    pub fn take_intent_write(&mut self, step: WorkId) -> Option<IntentWrite> {
        self.table.get_mut(self.by_work.get(&step)?)?.intent_write.take()
    }

    /// Replaces the content of a delivery that waits for its decision. The new content is current
    /// at `as_of`.
    pub(crate) fn renew(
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

    /// Gives a delivery its group's new key after a reload.
    pub(crate) fn rekey(&mut self, id: DeliveryId, group_key: Arc<str>) {
        if let Some(delivery) = self.table.get_mut(&id) {
            delivery.plan.log_key.group_key = group_key.clone();
            Arc::make_mut(&mut delivery.plan.notification).group_key = group_key;
        }
    }

    /// Postpones the decision: [`Effect::Decide`] comes again at `at`, or without one after
    /// [`decide_now`](Self::decide_now). A delivery that has made an attempt ends at its deadline
    /// if that is earlier.
    pub(crate) fn wait(&mut self, id: DeliveryId, at: Option<Instant>) {
        self.leave_queue(id);
        let Some(delivery) = self.table.get(&id) else { return };
        match earliest(at, delivery.deadline()) {
            Some(at) => self.timers.set(id, at),
            None => drop(self.timers.clear(id)),
        }
    }

    /// Lets a postponed delivery decide now. Poll after the next timeout.
    pub(crate) fn wake(&mut self, now: Instant, id: DeliveryId) {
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

    /// Returns whether a delivery has been decided, and its attempt has not ended.
    pub(crate) fn is_in_attempt(&self, id: DeliveryId) -> bool {
        self.table.get(&id).is_some_and(|it| !matches!(it.state, State::Waiting | State::Backoff))
    }

    /// Returns whether a delivery waits for its retry after a failed attempt.
    pub(crate) fn is_in_backoff(&self, id: DeliveryId) -> bool {
        self.table.get(&id).is_some_and(|it| matches!(it.state, State::Backoff))
    }

    /// Returns whether a delivery waits for a slot.
    pub(crate) fn is_queued(&self, id: DeliveryId) -> bool {
        self.table.get(&id).is_some_and(|it| matches!(it.state, State::Queued))
    }

    /// Returns whether a delivery that waits for a decision holds a slot.
    pub(crate) fn has_slot(&self, id: DeliveryId) -> bool {
        self.table.get(&id).is_some_and(|it| it.slot.is_some())
    }

    /// Returns `true` the first time it is called for a delivery.
    pub(crate) fn take_new(&mut self, id: DeliveryId) -> bool {
        self.table.get_mut(&id).is_some_and(|it| core::mem::take(&mut it.is_new))
    }

    /// Returns how many attempts a delivery has made.
    pub(crate) fn attempts(&self, id: DeliveryId) -> u32 {
        self.table.get(&id).map_or(0, |delivery| delivery.attempts)
    }

    /// Handles the response to [`Effect::Decide`]. `basis` is the state that the decision is based
    /// on. Poll afterwards.
    pub(crate) fn decided(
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
                if plan.integration.sent_alerts(&plan.notification).next().is_none() {
                    return self.finish(now, id, End::Delivered(reason));
                }
                delivery.decision = Some(Decided { reason, stored });
                delivery.generation = self.generation;
                delivery.state = State::Queued;
                match delivery.deadline() {
                    Some(deadline) if now >= deadline => return self.expire(now, id),
                    Some(deadline) => self.timers.set(id, deadline),
                    None => drop(self.timers.clear(id)),
                }
                if delivery.slot.is_some() {
                    return self.ready.push(id);
                }
                // Retries take turns; first attempts are served by age.
                let since = if delivery.is_retry { now } else { delivery.plan.since };
                delivery.slot = Some(since);
                if Places::apply_to(&delivery.plan) {
                    return self.places.enqueue(id, &delivery.plan, delivery.is_retry, since);
                }
                self.queues.enqueue(
                    (integration_key(&delivery.plan), delivery.is_retry),
                    since,
                    id,
                );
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
        if done.attempt.follows() {
            self.follow(id, &mut done.attempt);
        }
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
                self.expire(now, id);
            }
            Step::Done(outcome) => {
                let SavedState { store, memory } = done.attempt.kept().clone();
                delivery.store = store.or(delivery.store.take());
                if let Some(memory) = memory {
                    self.memories.store(done.attempt.now(), &delivery.plan, memory);
                }
                self.on_outcome(now, id, outcome);
            }
            Step::Mail(session) => {
                let send = SendId::of(Requester::Deliveries, ids.send.next());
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
                let read = ReadId::of(Requester::Deliveries, ids.read.next());
                delivery.state = State::Reading(done.attempt, read);
                self.by_read.insert(read, id);
                self.emit(Effect::Read(read, path));
            }
            Step::Send(exchange) => {
                let send = SendId::of(Requester::Deliveries, ids.send.next());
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

    /// Handles a step that panicked. Poll afterwards.
    ///
    /// A retry would panic again, so the delivery fails permanently. Returns whether the id was
    /// known.
    pub fn on_work_lost(&mut self, now: Instant, work: WorkId) -> bool {
        let Some(id) = self.by_work.remove(&work) else { return false };
        self.accounts.release(id);
        if !self.table.contains_key(&id) {
            return false;
        }
        let error = String::from("internal error: a step of the notification panicked");
        self.on_outcome(now, id, Outcome::Fail { error, cause: FailureReason::Other });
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
        self.step(ids, id, attempt, SessionInput::File(content));
        true
    }

    /// Takes the result of an exchange. Poll afterwards.
    ///
    /// Returns whether the id was known; one that was canceled is not.
    pub fn on_sent(
        &mut self,
        ids: &mut Ids,
        send: SendId,
        result: Result<HttpResponse, SendError>,
    ) -> bool {
        let Some(id) = self.by_send.remove(&send) else { return false };
        let Some(delivery) = self.table.get_mut(&id) else { return false };
        let has_no_response = |error: &SendError| {
            matches!(error.kind, SendErrorKind::Timeout | SendErrorKind::Canceled)
        };
        delivery.is_unconfirmed |= result.as_ref().is_err_and(has_no_response);
        if delivery.plan.role == Role::OldSummary {
            let kind = &delivery.plan.integration.kind;
            delivery.objection = match &result {
                Ok(response) if response.status == 401 => Some(Objection::Credentials),
                Ok(response) if kind.is_too_large(response) => Some(Objection::Size),
                Ok(_) | Err(_) => None,
            };
        }
        delivery.is_unreachable = match &result {
            Ok(response) => matches!(response.status, 502..=504),
            Err(error) => error.kind == SendErrorKind::Connection,
        };
        let State::Sending(attempt, _) = core::mem::replace(&mut delivery.state, State::Queued)
        else {
            unreachable!("an exchange is registered while its delivery is sending");
        };
        self.step(ids, id, attempt, SessionInput::Sent(result));
        true
    }

    /// Handles the due timers of at most `count` deliveries, and returns whether more are due. Poll
    /// afterwards.
    pub(crate) fn time_out_some(&mut self, now: Instant, count: usize) -> bool {
        self.places.on_timeout(now);
        for _ in 0..count {
            let Some((_, id)) = self.timers.pop_due(now) else { break };
            let Some(delivery) = self.table.get_mut(&id) else { continue };
            let is_late = delivery.deadline().is_some_and(|deadline| now >= deadline);
            match &delivery.state {
                // The step may be reading a successful response. It ends soon, and to discard its
                // result would send the notification twice.
                State::Working if is_late => {}
                _ if is_late => self.expire(now, id),
                State::Waiting | State::Backoff => self.decide_now(id),
                State::Parked(_) => self.accounts.wake(id),
                State::Attached => {}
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
        // No queued delivery may take over a freed slot.
        (self.queues, self.places) = Default::default();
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

    /// Restarts a delivery with its reconfigured integration, or ends it if the integration was
    /// removed. Returns the new id if the delivery continues. Poll afterwards.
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
        let deadline = now + delivery.time_limit;
        let plan = Plan { integration, due: now, deadline, ..delivery.plan };
        let id = self.open(now, plan);
        // The canceled request may have been received.
        self.table.get_mut(&id).expect("just opened").is_unconfirmed = delivery.is_unconfirmed;
        Some(id)
    }

    /// Starts the attempts for which a slot is free, oldest first. Call it once
    /// `poll_progress` returned `None`, so that all waiting deliveries are queued. Returns whether
    /// there is more to poll.
    pub(crate) fn seat(&mut self, now: Instant, ids: &mut Ids) -> bool {
        self.unpark(now, ids);
        for id in self.places.assign(now) {
            let delivery = &self.table[&id];
            let since = delivery.slot.expect("a delivery that waits for a place is queued");
            self.queues.enqueue((integration_key(&delivery.plan), delivery.is_retry), since, id);
        }
        let assigned = self.queues.assign_slots(&|id| {
            let plan = &self.table[&id].plan;
            host_of(&plan.integration, &plan.notification, &self.templates, plan.basis.wall)
        });
        for id in core::mem::take(&mut self.ready).into_iter().chain(assigned) {
            self.start_attempt(now, ids, id);
        }
        !self.effects.is_empty()
    }

    /// Takes the next effect or report; call until it returns `None` after each of the methods
    /// above, then [`seat`](Self::seat).
    #[must_use = "effects must be carried out"]
    pub(crate) fn poll_progress(&mut self) -> Option<Progress> {
        self.effects.pop_front()
    }

    /// Returns when `time_out_some` must be called next.
    pub(crate) fn deadline(&self) -> Option<Deadline> {
        let at = earliest(self.timers.next_at(), self.places.next_at())?;
        Some(Deadline { at, reason: Reason::Delivery })
    }

    /// Returns a delivery's plan.
    pub fn plan(&self, id: DeliveryId) -> Option<&Plan> {
        self.table.get(&id).map(|delivery| &delivery.plan)
    }

    /// Returns the role of a delivery that has not ended.
    pub(crate) fn role(&self, id: DeliveryId) -> Option<Role> {
        self.table.get(&id).map(|delivery| delivery.plan.role)
    }

    /// Returns the deliveries that wait for a decision.
    pub(crate) fn waiting(&self) -> Vec<DeliveryId> {
        let is_waiting = |delivery: &Delivery| matches!(delivery.state, State::Waiting);
        self.table.iter().filter(|(_, it)| is_waiting(it)).map(|(id, _)| *id).collect()
    }

    /// Returns the ids of all deliveries. Those of one flush are adjacent unless a reload added
    /// some.
    pub(crate) fn ids(&self) -> impl Iterator<Item = DeliveryId> {
        self.table.keys().copied()
    }

    /// Returns the number of open deliveries.
    pub fn len(&self) -> usize {
        self.table.len()
    }

    /// Returns whether no delivery is open.
    pub fn is_empty(&self) -> bool {
        self.table.is_empty()
    }

    /// Returns the job that an attempt of a delivery would run, to find its destination.
    pub fn job_for(&self, plan: &Plan) -> Job {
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
            delivery.plan.deadline = now + delivery.time_limit;
            self.timers.set(id, delivery.plan.deadline);
        }
        let decision = delivery.decision.take().expect("queued deliveries are decided");
        let job = Arc::new(self.job(&self.table[&id].plan, decision));
        let delivery = self.table.get_mut(&id).expect("seen above");
        delivery.job = Some(job);
        delivery.begin_attempt(now);
        let wall = delivery.plan.basis.wall + now.since(delivery.decided);
        let news = delivery.news.take();
        let poll = delivery.poll.clone();
        let memory = self.memory_for(id);
        let mut attempt = Box::new(Attempt::new(wall, self.nonces.next_u64(), memory));
        if let Some(news) = news {
            attempt.set_news(*news);
        }
        if let Some(poll) = poll {
            attempt.set_poll(poll);
        }
        if !self.expanded.is_empty() {
            attempt.redact(&self.expanded);
        }
        self.step(ids, id, attempt, SessionInput::Start);
    }

    fn step(&mut self, ids: &mut Ids, id: DeliveryId, attempt: Box<Attempt>, fed: SessionInput) {
        let delivery = self.table.get_mut(&id).expect("the caller saw it");
        delivery.state = State::Working;
        let work = WorkId::of(WorkOwner::Deliveries, ids.work.next());
        self.by_work.insert(work, id);
        let job = delivery.job().clone();
        self.emit(Effect::Work(work, Box::new(StepWork { attempt, job, fed })));
    }

    fn on_outcome(&mut self, now: Instant, id: DeliveryId, outcome: Outcome) {
        let delivery = self.table.get_mut(&id).expect("the caller saw it");
        if delivery.poll.is_some() {
            return self.end_poll(now, id, outcome);
        }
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
                    FailureReason::RateLimited => (FailureScope::RateLimit, RATE_LIMIT_WAIT_MAX),
                    _ if delivery.is_unreachable => (FailureScope::Endpoint, RETRY_WAIT_MAX),
                    _ => (FailureScope::Notification, RETRY_WAIT_MAX),
                };
                let retry_after = retry_after.filter(|it| !it.is_zero()).map(|it| it.min(wait_max));
                attempted.error = Some(Arc::from(&*error));
                attempted.pause = retry_after;
                // After the deadline, an error is attributed to the deadline.
                if now < delivery.plan.deadline {
                    attempted.retried = delivery.keep_error(error, cause);
                }
                let partial = delivery.store.take_if(|store| store.contains_key(DEFERRED));
                let partial = partial.map(|store| (delivery.job().reason, store));
                let is_down = scope == FailureScope::Endpoint;
                let backoff_max = if is_down { backoff::ENDPOINT_WAIT_MAX } else { RETRY_WAIT_MAX };
                let wait = backoff::wait(delivery.attempts, backoff_max, &mut self.rng);
                let at = (attempted.began + wait).max(now + retry_after.unwrap_or_default());
                delivery.state = State::Backoff;
                let new_error = attempted.retried.is_some().then(|| Box::new(attempted.clone()));
                self.emit(Effect::Attempted(attempted));
                self.effects.extend(new_error.map(|it| Progress::NewError(it, cause)));
                self.wait(id, Some(at));
                self.set_retry(id, true);
                let failure = Failure { scope, retry_after, partial };
                self.effects.push_back(Progress::Retrying(id, Box::new(failure)));
            }
        }
    }

    /// Ends a delivery whose deadline has passed.
    fn expire(&mut self, now: Instant, id: DeliveryId) {
        let end = self.table[&id].timed_out();
        self.finish(now, id, end);
    }

    fn finish(&mut self, now: Instant, id: DeliveryId, end: End) {
        let Some(delivery) = self.withdraw(now, id) else { return };
        if let Some(poll) = delivery.poll {
            return self.report_poll(id, *poll, retry("no response in time"));
        }
        self.emit(Effect::Finished(Box::new(delivery.finished(id, end, now))));
    }

    /// Removes a delivery and aborts its current operation.
    fn withdraw(&mut self, now: Instant, id: DeliveryId) -> Option<Box<Delivery>> {
        self.timers.clear(id);
        self.leave_queue(id);
        let mut delivery = self.table.remove(&id)?;
        if let Some(attempted) = delivery.end_attempt(now) {
            // An aborted attempt counts as a failure.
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
                delivery.is_unconfirmed = true;
            }
            State::Attached => delivery.is_unconfirmed = true,
            State::Reading(_, read) => {
                self.by_read.remove(read);
            }
            State::Waiting | State::Parked(_) | State::Queued | State::Working | State::Backoff => {
            }
        }
        Some(delivery)
    }

    /// Releases the delivery's slot and place, or its position in the queue.
    fn leave_queue(&mut self, id: DeliveryId) {
        self.places.leave(id);
        if let Some(delivery) = self.table.get_mut(&id)
            && let Some(since) = delivery.slot.take()
        {
            self.queues.leave(&(integration_key(&delivery.plan), delivery.is_retry), since, id);
        }
    }
}
