//! The schedule of polls.
//!
//! The wall clock is divided into rounds, and the members of a cluster take turns. So a service
//! sees the rate of one server, and a member that is lost or cut off costs only its own rounds.

use alloc::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    id::DeliveryId,
    time::{Instant, Now},
};
use campana_client::Outcome;
use campana_integrations::{
    Integration,
    follow::{Findings, Poll, Query, Status},
};
use campana_model::{
    health::{Check, IntegrationKey},
    nflog::notified::CLOCK_SKEW_MAX,
};

use super::{
    backoff::Backoff,
    demands::{Demand, Demands, Priority},
    subject::{ROUND, SLOW_ROUNDS, Subject},
    tracking::Tracked,
};
use crate::{
    context::Context,
    delivery::{Deliveries, Ids, Polled, Role},
    notifier::facts::{
        messages::{known, notification_of},
        report::Report,
    },
    sender::hash_of,
    submission::side_plan,
};

/// Maximum polls in flight. The others wait for a later round.
const POLLS_MAX: usize = 64;

const POLL_TIMEOUT: Duration = Duration::from_secs(10);

/// The failures of a poll in a row after which its integration counts as failing. One refusal is
/// enough.
const FAILING_POLLS: u32 = 2;

/// The polls in flight, and the results that affect later ones.
#[derive(Debug)]
pub(crate) struct Polls {
    external_url: Arc<str>,
    next_round: Option<Round>,
    running: BTreeMap<DeliveryId, PollRequest>,
    cursors: BTreeMap<Subject, String>,
    /// The polls of this round to serial services that have not started.
    queue: VecDeque<PollRequest>,
    backoff: Backoff,
    /// The integrations that were reported as failing, with the subjects that fail.
    failing: BTreeMap<IntegrationKey, BTreeSet<Subject>>,
}

#[derive(Clone, Copy, Debug)]
struct Round {
    starts_at: Instant,
    /// Counted from the epoch, so that all members agree on it.
    number: u64,
}

/// A poll and its reason.
#[derive(Debug)]
pub(crate) struct PollRequest {
    pub(crate) subject: Subject,
    pub(crate) demand: Demand,
}

/// The polls that one account could make in a round.
#[derive(Default)]
struct Candidates<'a> {
    /// How many polls its rate allows.
    budget: usize,
    /// By [`Priority`], except `NotNow`.
    lists: [Vec<&'a Subject>; 3],
}

impl Polls {
    pub(crate) fn new(external_url: Arc<str>) -> Self {
        Self {
            external_url,
            next_round: None,
            running: BTreeMap::new(),
            cursors: BTreeMap::new(),
            queue: VecDeque::new(),
            backoff: Backoff::default(),
            failing: BTreeMap::new(),
        }
    }

    pub(crate) fn next_at(&self) -> Option<Instant> {
        self.next_round.map(|round| round.starts_at)
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.running.is_empty()
    }

    /// Schedules the next round, unless one is scheduled.
    pub(crate) fn schedule_round(&mut self, now: Now) {
        let wall = now.wall.as_nanos().unsigned_abs();
        let length = ROUND.as_nanos() as u64;
        // A timer that is early by the wall clock must not run the same round again.
        let number = (wall + length / 8) / length + 1;
        let starts_at = now.instant + Duration::from_nanos(number * length - wall);
        self.next_round.get_or_insert(Round { starts_at, number });
    }

    /// Takes the number of the round that is due.
    pub(crate) fn take_round(&mut self, now: Instant) -> Option<u64> {
        self.next_round.take_if(|round| round.starts_at <= now).map(|round| round.number)
    }

    /// Adds the polls of a message to a round. `is_in_progress` says that it is a call which
    /// somebody has answered.
    pub(crate) fn add_demands(
        &self,
        cx: &mut Context<'_>,
        demands: &mut Demands,
        tracked: &Tracked,
        is_in_progress: bool,
    ) {
        demands.add_message(cx, tracked, is_in_progress, &self.backoff);
    }

    /// Starts as many polls of a round as the limits allow.
    pub(crate) fn start_round(
        &mut self,
        cx: &mut Context<'_>,
        deliveries: &mut Deliveries,
        ids: &mut Ids,
        demands: Demands,
    ) {
        let now = cx.state.now.instant;
        let Demands { round, by_subject: mut demands, .. } = demands;
        self.cursors.retain(|subject, _| demands.contains_key(subject));
        self.backoff.retain(now, &demands);
        // The serial polls that the last round did not get to go first.
        let left_over = BTreeSet::from_iter(self.queue.drain(..).map(|request| request.subject));
        let mut selected = self.select(now, &demands, round);
        selected.sort_by_key(|subject| !left_over.contains(subject));
        for (subject, demand) in selected.iter().filter_map(|subject| demands.remove_entry(subject))
        {
            let request = PollRequest { subject, demand };
            if request.demand.abilities().is_serial {
                self.queue.push_back(request);
            } else {
                self.start(cx, deliveries, ids, request);
            }
        }
        self.start_serial(cx, deliveries, ids);
    }

    /// Starts the next poll of the queue, unless that would be one request too many.
    pub(crate) fn start_serial(
        &mut self,
        cx: &mut Context<'_>,
        deliveries: &mut Deliveries,
        ids: &mut Ids,
    ) {
        let now = cx.state.now.instant;
        self.queue.retain(|request| {
            self.backoff.allows(now, &request.subject, request.demand.is_for_test)
        });
        let Some(next) = self.queue.front() else { return };
        let service = next.demand.integration.name;
        let is_polling = self.running.values().any(|poll| poll.demand.integration.name == service);
        if !is_polling
            && deliveries.has_spare_place()
            && let Some(request) = self.queue.pop_front()
        {
            self.backoff.on_serial_start(now, &request.subject);
            self.start(cx, deliveries, ids, request);
        }
    }

    /// Takes a poll that has ended; `None` if it was canceled.
    pub(crate) fn take(&mut self, id: DeliveryId) -> Option<PollRequest> {
        self.running.remove(&id)
    }

    /// Records the result of a poll, and returns the integrations that fail because of it.
    pub(crate) fn on_result(
        &mut self,
        now: Instant,
        PollRequest { subject, demand }: PollRequest,
        Polled { findings, outcome }: Polled,
    ) -> Vec<Report> {
        let error = describe_failure(&subject.query, &outcome);
        if let Some(cursor) = findings.cursor {
            self.cursors.insert(subject.clone(), cursor);
        }
        self.backoff.record(now, &subject, &outcome);
        let is_refused = matches!(outcome, Outcome::Fail { .. });
        let has_failed_again = self.backoff.failures(&subject) >= FAILING_POLLS
            || (error.is_some() && self.backoff.is_persistently_limited(&subject));
        // A deleted message is no fault, and a receiver test shows its own errors.
        let affects_health = findings.status != Status::Gone && !demand.messages.is_empty();
        let mut reports = Vec::new();
        if affects_health && (is_refused || has_failed_again) {
            for user in demand.users {
                self.failing.entry(user.clone()).or_default().insert(subject.clone());
                let error = error.as_deref().map(Arc::from);
                reports.push(Report::Checked((user, Check::Polls, error).into()));
            }
        }
        reports
    }

    /// Takes the integrations of which no poll fails any more.
    pub(crate) fn take_recoveries(&mut self) -> impl Iterator<Item = Report> {
        let recovered = self.failing.extract_if(.., |_, subjects| {
            subjects.retain(|subject| self.backoff.failures(subject) > 0);
            subjects.is_empty()
        });
        recovered.map(|(user, _)| Report::Checked((user, Check::Polls, None).into()))
    }

    /// Notes that the account of an integration has accepted a message, so it may work again.
    pub(crate) fn on_accepted(&mut self, now: Instant, integration: &Integration) {
        if let Some(follower) = integration.kind.follower() {
            self.backoff.on_accepted(now, hash_of(&follower.account()));
        }
    }

    /// Lets every refused poll be tried again, since a reload may have brought a working token.
    pub(crate) fn on_reload(&mut self) {
        self.backoff.forget_refusals();
    }

    /// Cancels the polls at a shutdown, which must not wait for them.
    pub(crate) fn stop(&mut self, now: Instant, deliveries: &mut Deliveries) {
        for id in core::mem::take(&mut self.running).into_keys() {
            deliveries.cancel(now, id);
        }
        self.queue.clear();
    }

    fn start(
        &mut self,
        cx: &mut Context<'_>,
        deliveries: &mut Deliveries,
        ids: &mut Ids,
        request: PollRequest,
    ) {
        let now = cx.state.now;
        let PollRequest { subject, demand } = &request;
        let Some(user) = demand.users.first() else { return };
        let oldest = demand.messages.last().and_then(|oldest| cx.records.messages().get(oldest.id));
        let since = oldest.map_or(now.wall, |message| message.as_of);
        // The templates of the integration's settings get one alert of the message, if there is
        // one.
        let alerts = oldest.map_or_else(Vec::new, |message| known(cx, message).take(1).collect());
        let key = match oldest {
            Some(message) => message.key.clone(),
            None => demand.integration.log_key(&"".into(), &user.receiver),
        };
        let notification = notification_of(cx, &key, &alerts, &self.external_url);
        let plan =
            side_plan(now, Role::Poll, notification, demand.integration.clone(), POLL_TIMEOUT);
        let poll = Poll {
            query: subject.query.clone(),
            since: since - CLOCK_SKEW_MAX,
            cursor: self.cursors.remove(subject),
            findings: Findings::default(),
        };
        self.running.insert(deliveries.open_poll(ids, plan, poll), request);
    }

    /// Selects the polls of a round within the limits of their accounts.
    fn select(
        &self,
        now: Instant,
        demands: &BTreeMap<Subject, Demand>,
        round: u64,
    ) -> Vec<Subject> {
        let running = BTreeSet::from_iter(self.running.values().map(|request| &request.subject));
        let mut accounts = BTreeMap::<u64, Candidates<'_>>::new();
        for (subject, demand) in demands {
            if demand.priority != Priority::NotNow
                && !running.contains(subject)
                && self.backoff.allows(now, subject, demand.is_for_test)
            {
                let candidates = accounts.entry(subject.account).or_default();
                candidates.budget =
                    demand.abilities().polls_per_minute * ROUND.as_secs() as usize / 60;
                candidates.lists[demand.priority as usize].push(subject);
            }
        }
        let mut selected = Vec::new();
        for Candidates { mut budget, lists } in accounts.into_values() {
            for (index, list) in lists.iter().enumerate() {
                // Each lower priority keeps one poll.
                let reserved = lists[index + 1..].iter().filter(|lower| !lower.is_empty()).count();
                let count = list.len().min(budget.saturating_sub(reserved));
                selected.extend(rotate(list, count, round));
                budget -= count;
            }
        }
        // A destination that refuses every poll gets one per round.
        let mut probed = BTreeSet::new();
        selected.retain(|subject| {
            !self.backoff.is_refused(subject) || probed.insert(subject.destination())
        });
        rotate(&selected, POLLS_MAX.saturating_sub(running.len()), round).cloned().collect()
    }
}

/// Returns the error of a poll, if it has failed.
pub(crate) fn describe_failure(query: &Query, outcome: &Outcome) -> Option<String> {
    let (Outcome::Retry { error, .. } | Outcome::Fail { error, .. }) = outcome else { return None };
    let operation = match query {
        Query::Cancel(_) => "cancel the retries of a message",
        Query::Receipt(_) => "poll for a receipt",
        Query::Inbox | Query::Replies(_) => "poll for replies",
    };
    Some(format!("cannot {operation}: {error}"))
}

/// Returns up to `count` items, after those of the round before. The start drifts, so that no item
/// always falls to the same member.
fn rotate<T: Copy>(items: &[T], count: usize, round: u64) -> impl Iterator<Item = T> {
    let start = (round * count as u64).saturating_sub(round / SLOW_ROUNDS);
    let start = start.checked_rem(items.len() as u64).unwrap_or(0) as usize;
    items[start..].iter().chain(&items[..start]).take(count).copied()
}
