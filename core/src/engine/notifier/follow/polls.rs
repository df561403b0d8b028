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

use super::{
    backoff::Backoff, hash_of, integration_of, is_repeating, known, replies, ringing, unanswered,
};
use crate::{
    client::Outcome,
    delivery::{Ids, Polled},
    engine::{
        context::Context,
        naming::integration_id,
        notifier::{Notifier, Report},
        submission::side_plan,
    },
    health::{Check, IntegrationKey},
    id::DeliveryId,
    nflog::notified::CLOCK_SKEW_MAX,
    notify::{
        Integration,
        follow::{Abilities, Findings, Poll, Query, Reference, Status},
    },
    on_call::message::{MessageId, Receipt, Replies},
    time::{Instant, Now},
};

/// The length of a round.
pub(super) const ROUND: Duration = Duration::from_secs(6);

/// Maximum polls in flight. The others wait for a later round.
const POLLS_MAX: usize = 64;

const POLL_TIMEOUT: Duration = Duration::from_secs(10);

/// A receipt that can be read and takes longer than this is polled only in one of [`SLOW_ROUNDS`]
/// rounds. That is a prime, so that every member gets such rounds.
const RECEIPT_SLOW_AFTER: Duration = Duration::from_secs(120);
const SLOW_ROUNDS: u64 = 11;

/// The requests that a serial service allows at a time. Polls make one of them at most.
const SERIAL_REQUESTS_MAX: usize = 2;

/// The failures of a poll in a row after which its integration counts as failing. One refusal is
/// enough.
const FAILING_POLLS: u32 = 2;

/// The polls in flight, and the results that affect later ones.
#[derive(Debug, Default)]
pub(super) struct Polls {
    /// The start and the number of the next round.
    next_round: Option<(Instant, u64)>,
    running: BTreeMap<DeliveryId, (Subject, Demand)>,
    cursors: BTreeMap<Subject, String>,
    /// The polls of this round to serial services that have not started.
    queue: VecDeque<(Subject, Demand)>,
    pub(super) backoff: Backoff,
    /// The integrations that were reported as failing, with the subjects that fail.
    failing: BTreeMap<IntegrationKey, BTreeSet<Subject>>,
}

/// One poll, which several messages may need.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Subject {
    pub(super) account: u64,
    pub(super) query: Query,
    origin: u64,
}

impl Subject {
    fn new(integration: &Integration, query: Query) -> Option<Self> {
        let follower = integration.kind.follower()?;
        let (account, origin) = (hash_of(&follower.account()), hash_of(&follower.origin()));
        Some(Self { account, query, origin })
    }

    /// Returns the account, and its sender, channel or room.
    pub(super) const fn destination(&self) -> (u64, u64) {
        (self.account, self.origin)
    }
}

/// The reason for a poll.
#[derive(Debug)]
struct Demand {
    integration: Arc<Integration>,
    slots: BTreeSet<IntegrationKey>,
    /// Newest first, with their states before the poll. A receiver test has none.
    messages: Vec<(MessageId, Replies)>,
    priority: Priority,
    /// Whether a user waits for it, so that it does not back off.
    is_for_test: bool,
}

impl Demand {
    fn abilities(&self) -> Abilities {
        self.integration.kind.follower().map(|it| it.abilities()).unwrap_or_default()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Priority {
    /// Inboxes and receiver tests, of which there are few.
    First,
    Recent,
    Older,
    NotNow,
}

#[derive(Default)]
struct Demands(BTreeMap<Subject, Demand>);

impl Demands {
    fn add(
        &mut self,
        (receiver, integration): (&Arc<str>, &Arc<Integration>),
        (query, priority): (Query, Priority),
        message: Option<(MessageId, Replies)>,
    ) {
        let Some(subject) = Subject::new(integration, query) else { return };
        let demand = self.0.entry(subject).or_insert_with(|| Demand {
            is_for_test: message.is_none(),
            integration: integration.clone(),
            slots: BTreeSet::new(),
            messages: Vec::new(),
            priority,
        });
        let (receiver, integration) = (receiver.clone(), integration_id(integration));
        demand.slots.insert(IntegrationKey { receiver, integration });
        demand.messages.extend(message);
    }
}

impl Notifier {
    pub(super) fn schedule_round(&mut self, now: Now) {
        let (wall, length) = (now.wall.as_nanos().unsigned_abs(), ROUND.as_nanos() as u64);
        // A timer that is early by the wall clock must not run the same round again.
        let number = (wall + length / 8) / length + 1;
        let start = now.instant + Duration::from_nanos(number * length - wall);
        let (at, _) = *self.following.polls.next_round.get_or_insert((start, number));
        self.following.wake_at(at);
    }

    /// Runs the next round if it is due.
    pub(super) fn run_round(&mut self, cx: &mut Context<'_>, ids: &mut Ids) {
        let (now, polls) = (cx.state.now, &mut self.following.polls);
        let Some((at, round)) = polls.next_round else { return };
        if now.instant < at {
            return self.following.wake_at(at);
        }
        polls.next_round = None;
        self.tests.expire_polls(Some(now.instant)).into_iter().for_each(|it| self.report_test(it));
        let Demands(mut demands) = self.demands(cx, round);
        let is_needed = !demands.is_empty();
        self.following.codes.retain(|_, (_, until)| now.instant < *until);
        self.following.postponed.retain(|it, _| cx.records.messages().get(*it).is_some());
        let polls = &mut self.following.polls;
        polls.cursors.retain(|it, _| demands.contains_key(it));
        polls.backoff.retain(now.instant, &demands);
        let left_over = BTreeSet::from_iter(polls.queue.drain(..).map(|it| it.0));
        let mut selected = polls.select(now.instant, &demands, round);
        selected.sort_by_key(|it| !left_over.contains(it));
        for (subject, demand) in selected.iter().filter_map(|it| demands.remove_entry(it)) {
            match demand.abilities().is_serial {
                true => self.following.polls.queue.push_back((subject, demand)),
                false => self.start_poll(cx, ids, subject, demand),
            }
        }
        self.start_serial_poll(cx, ids);
        self.report_recoveries();
        let is_idle = self.following.polls.running.is_empty() && self.following.codes.is_empty();
        if !is_idle || is_needed || !cx.records.messages().is_empty() {
            self.schedule_round(now);
        }
    }

    fn demands(&mut self, cx: &mut Context<'_>, round: u64) -> Demands {
        let (now, config, mut demands) = (cx.state.now.wall, cx.state.config, Demands::default());
        for (plan, query) in self.tests.awaited_polls() {
            let query = (query.clone(), Priority::First);
            demands.add((&plan.log_key.receiver, &plan.integration), query, None);
        }
        // A peer may know that a reply was used, or that its firing has ended.
        if !cx.is_synced {
            return demands;
        }
        let has_turn = cx
            .cluster
            .is_none_or(|it| round % it.member_count().max(1) as u64 == it.position() as u64);
        for (id, message, is_newest) in self.review(cx) {
            let Some(integration) = integration_of(config, &message) else { continue };
            let (receiver, state) = (&message.key.receiver, replies::review(cx, id, &message));
            let mut add = |query, priority| {
                let query = (query, if has_turn { priority } else { Priority::NotNow });
                demands.add((receiver, integration), query, Some((id, state)));
            };
            let awaits_reply = state <= Replies::Awaited
                && config.takes_replies(receiver)
                && unanswered(cx, id, &message).next().is_some();
            let cancels = is_repeating(config, &message, now)
                && !ringing::is_canceled_with_group(cx, &message)
                && ringing::stop_if_ended(cx, id, &message);
            let has_inbox = integration.kind.follower().is_some_and(|it| it.abilities().inbox);
            if awaits_reply && has_inbox {
                add(Query::Inbox, Priority::First);
            }
            for copy in &message.copies {
                let reference = || Reference { id: copy.id.clone(), to: copy.to.clone() };
                if copy.receipt == Receipt::Awaited {
                    let own = Subject::new(integration, Query::Receipt(reference()));
                    let is_slow = now.since(message.as_of) > RECEIPT_SLOW_AFTER
                        && !self.limits.calls.in_progress.contains_key(&id)
                        && own.is_some_and(|it| self.following.polls.backoff.failures(&it) == 0);
                    let priority = match is_slow {
                        false => Priority::Recent,
                        true if round % SLOW_ROUNDS == id.0 % SLOW_ROUNDS => Priority::Older,
                        true => Priority::NotNow,
                    };
                    add(Query::Receipt(reference()), priority);
                }
                if cancels {
                    add(Query::Cancel(reference()), Priority::Recent);
                } else if awaits_reply && !has_inbox {
                    let priority = if is_newest { Priority::Recent } else { Priority::Older };
                    add(Query::Replies(reference()), priority);
                }
            }
        }
        demands
    }

    /// Starts the next poll of the queue, unless that would be one request too many.
    fn start_serial_poll(&mut self, cx: &mut Context<'_>, ids: &mut Ids) {
        let (now, polls) = (cx.state.now.instant, &mut self.following.polls);
        polls
            .queue
            .retain(|(subject, demand)| polls.backoff.allows(now, subject, demand.is_for_test));
        let Some(service) = polls.queue.front().map(|it| it.1.integration.name) else { return };
        let is_request = |id: &DeliveryId| {
            self.deliveries.is_in_attempt(*id)
                && self.deliveries.plan(*id).is_some_and(|it| it.integration.name == service)
        };
        if polls.running.values().all(|it| it.1.integration.name != service)
            && self.deliveries.ids().filter(is_request).count() < SERIAL_REQUESTS_MAX
            && let Some((subject, demand)) = polls.queue.pop_front()
        {
            polls.backoff.on_serial_start(now, &subject);
            self.start_poll(cx, ids, subject, demand);
        }
    }

    fn start_poll(
        &mut self,
        cx: &mut Context<'_>,
        ids: &mut Ids,
        subject: Subject,
        demand: Demand,
    ) {
        let (now, Some(slot)) = (cx.state.now, demand.slots.first()) else { return };
        let oldest = demand.messages.last().and_then(|it| cx.records.messages().get(it.0));
        let (key, since, alerts) = match oldest {
            Some(it) => (it.key.clone(), it.as_of, known(cx, it).take(1).collect()),
            None => (demand.integration.log_key(&"".into(), &slot.receiver), now.wall, Vec::new()),
        };
        let notification = self.notification_of(cx, &key, &alerts);
        let plan = side_plan(now, notification, demand.integration.clone(), POLL_TIMEOUT);
        let poll = Poll {
            query: subject.query.clone(),
            since: since - CLOCK_SKEW_MAX,
            cursor: self.following.polls.cursors.remove(&subject),
            findings: Findings::default(),
        };
        let id = self.deliveries.open_poll(ids, plan, poll);
        self.following.polls.running.insert(id, (subject, demand));
    }

    /// Applies the result of a poll.
    #[cold]
    pub(in crate::engine::notifier) fn on_polled(
        &mut self,
        cx: &mut Context<'_>,
        ids: &mut Ids,
        id: DeliveryId,
        Polled { findings, outcome }: Polled,
    ) {
        let Some((subject, demand)) = self.following.polls.running.remove(&id) else { return };
        let error = describe_failure(&subject.query, &outcome);
        let is_refused = matches!(outcome, Outcome::Fail { .. });
        let is_own = |it: &Integration, query: &Query| {
            Subject::new(it, query.clone()).is_some_and(|it| it == subject)
        };
        let calls = self.tests.on_polled(is_own, &findings.status, error.as_deref(), is_refused);
        calls.into_iter().for_each(|it| self.report_test(it));
        self.apply_findings(cx, (&subject, &demand), &findings, error.is_none());

        let polls = &mut self.following.polls;
        polls.cursors.extend(findings.cursor.map(|it| (subject.clone(), it)));
        polls.backoff.record(cx.state.now.instant, &subject, &outcome);
        let has_failed_again = polls.backoff.failures(&subject) >= FAILING_POLLS
            || error.is_some() && polls.backoff.is_persistently_limited(&subject);
        let is_failing = (is_refused || has_failed_again)
            && findings.status != Status::Gone
            && !demand.messages.is_empty();
        for slot in demand.slots.into_iter().filter(|_| is_failing) {
            polls.failing.entry(slot.clone()).or_default().insert(subject.clone());
            let error = error.as_deref().map(Arc::from);
            self.reports.push_back(Report::Checked((slot, Check::Polls, error).into()));
        }
        self.report_recoveries();
        self.start_serial_poll(cx, ids);
    }

    fn apply_findings(
        &mut self,
        cx: &mut Context<'_>,
        (subject, demand): (&Subject, &Demand),
        findings: &Findings,
        is_complete: bool,
    ) {
        if subject.query == Query::Inbox && !demand.messages.is_empty() {
            return self.on_inbox(cx, subject.origin, &findings.replies);
        }
        for &(id, before) in &demand.messages {
            match (&subject.query, &findings.status) {
                // Under a limit, the next call waits for the end of this one.
                (Query::Receipt(_), Status::Answered) if !cx.state.config.limits.is_empty() => {
                    self.limits.calls.in_progress.insert(id, cx.state.now.instant);
                }
                (Query::Receipt(it), Status::Answered | Status::Delivered) => {
                    self.set_receipt(cx, id, Some(it), &Receipt::Delivered);
                }
                (Query::Receipt(it), Status::Failed(error)) => {
                    self.set_receipt(cx, id, Some(it), &Receipt::Failed(error.clone()));
                }
                (Query::Receipt(_), _) => {}
                (_, Status::Gone) => replies::advance(cx, id, Replies::Closed),
                (Query::Replies(_), _) => {
                    self.on_reactions(cx, (id, before), &findings.replies, is_complete);
                }
                (Query::Cancel(_) | Query::Inbox, _) => {}
            }
        }
    }

    fn report_recoveries(&mut self) {
        let Polls { failing, backoff, .. } = &mut self.following.polls;
        let recovered = failing.extract_if(.., |_, subjects| {
            subjects.retain(|it| backoff.failures(it) > 0);
            subjects.is_empty()
        });
        self.reports.extend(recovered.map(|it| Report::Checked((it.0, Check::Polls, None).into())));
    }

    /// Cancels the polls at a shutdown, which must not wait for them.
    pub(in crate::engine) fn stop_following(&mut self, now: Instant) {
        for id in core::mem::take(&mut self.following.polls.running).into_keys() {
            self.deliveries.cancel(now, id);
        }
        self.following.polls.queue.clear();
        self.tests.expire_polls(None).into_iter().for_each(|it| self.report_test(it));
        self.stop_notices();
    }
}

impl Polls {
    /// Selects the polls of a round within the limits of their accounts.
    fn select(
        &self,
        now: Instant,
        demands: &BTreeMap<Subject, Demand>,
        round: u64,
    ) -> Vec<Subject> {
        let running: BTreeSet<&Subject> = self.running.values().map(|it| &it.0).collect();
        let mut accounts = BTreeMap::<u64, (usize, [Vec<&Subject>; 3])>::new();
        for (subject, demand) in demands {
            if demand.priority != Priority::NotNow
                && !running.contains(subject)
                && self.backoff.allows(now, subject, demand.is_for_test)
            {
                let (budget, lists) = accounts.entry(subject.account).or_default();
                *budget = demand.abilities().polls_per_minute * ROUND.as_secs() as usize / 60;
                lists[demand.priority as usize].push(subject);
            }
        }
        let mut selected = Vec::new();
        for (mut budget, lists) in accounts.into_values() {
            for (index, list) in lists.iter().enumerate() {
                // Each lower priority keeps one poll.
                let reserved = lists[index + 1..].iter().filter(|it| !it.is_empty()).count();
                let count = list.len().min(budget.saturating_sub(reserved));
                selected.extend(rotate(list, count, round));
                budget -= count;
            }
        }
        let mut probed = BTreeSet::new();
        selected.retain(|it| !self.backoff.is_refused(it) || probed.insert(it.destination()));
        rotate(&selected, POLLS_MAX.saturating_sub(running.len()), round).cloned().collect()
    }
}

fn describe_failure(query: &Query, outcome: &Outcome) -> Option<String> {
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
