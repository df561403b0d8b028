//! The polls that messages and receiver tests need in one round.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_integrations::{
    Integration,
    follow::{Abilities, Query, Reference},
};
use campana_model::{
    health::IntegrationKey,
    on_call::message::{MessageId, Receipt, Replies},
};

use super::{
    backoff::Backoff,
    replies, ringing,
    subject::{SLOW_ROUNDS, Subject},
    tracking::Tracked,
};
use crate::{
    context::Context,
    delivery::Plan,
    naming::integration_id,
    notifier::facts::messages::{is_repeating, unanswered},
    sender::{has_origin, sender_of},
};

/// A receipt that can be read and takes longer than this is slow; see [`SLOW_ROUNDS`].
const RECEIPT_SLOW_AFTER: Duration = Duration::from_secs(120);

/// The polls that are needed in one round.
pub(crate) struct Demands {
    pub(super) round: u64,
    /// Whether this member polls for messages in this round.
    has_turn: bool,
    pub(super) by_subject: BTreeMap<Subject, Demand>,
}

/// The reason for a poll.
#[derive(Debug)]
pub(crate) struct Demand {
    pub(super) integration: Arc<Integration>,
    /// The integrations that fail if the poll does.
    pub(super) users: BTreeSet<IntegrationKey>,
    /// Newest first. A receiver test has none.
    pub(crate) messages: Vec<PolledMessage>,
    pub(super) priority: Priority,
    /// Whether a user waits for it, so that it does not back off.
    pub(super) is_for_test: bool,
}

/// A message for which a poll is made.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PolledMessage {
    pub(crate) id: MessageId,
    /// The state of its replies before the poll.
    pub(crate) replies: Replies,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Priority {
    /// Inboxes and receiver tests, of which there are few.
    First,
    Recent,
    Older,
    NotNow,
}

impl Demand {
    pub(super) fn abilities(&self) -> Abilities {
        self.integration.kind.follower().map(|follower| follower.abilities()).unwrap_or_default()
    }
}

impl Demands {
    pub(crate) fn new(cx: &Context<'_>, round: u64) -> Self {
        let has_turn = cx.cluster.is_none_or(|cluster| {
            round % cluster.member_count().max(1) as u64 == cluster.position() as u64
        });
        Self { round, has_turn, by_subject: BTreeMap::new() }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_subject.is_empty()
    }

    /// Adds a poll for which a receiver test waits.
    pub(crate) fn add_test(&mut self, plan: &Plan, query: Query) {
        self.add(&plan.log_key.receiver, &plan.integration, query, Priority::First, None);
    }

    /// Adds the polls of a message. `is_in_progress` says that it is a call which somebody has
    /// answered.
    pub(super) fn add_message(
        &mut self,
        cx: &mut Context<'_>,
        tracked: &Tracked,
        is_in_progress: bool,
        backoff: &Backoff,
    ) {
        let now = cx.state.now.wall;
        let config = cx.state.config;
        let &Tracked { id, ref message, is_newest } = tracked;
        let Some(integration) = sender_of(config, message) else { return };
        let receiver = &message.key.receiver;
        let replies = replies::close_if_answered(cx, id, message);
        let reads_replies = config.takes_replies(receiver) && has_origin(integration, message);
        let awaits_reply = reads_replies
            && replies <= Replies::Awaited
            && unanswered(cx, id, message).next().is_some();
        let must_cancel = is_repeating(config, message, now)
            && !ringing::is_canceled_with_group(cx, message)
            && ringing::stop_if_ended(cx, id, message);
        let has_inbox =
            integration.kind.follower().is_some_and(|follower| follower.abilities().inbox);
        let is_slow = now.since(message.as_of) > RECEIPT_SLOW_AFTER && !is_in_progress;
        let is_slow_round = self.round % SLOW_ROUNDS == id.0 % SLOW_ROUNDS;

        let mut add = |query, priority| {
            let priority = if self.has_turn { priority } else { Priority::NotNow };
            self.add(receiver, integration, query, priority, Some(PolledMessage { id, replies }));
        };
        if awaits_reply && has_inbox {
            add(Query::Inbox, Priority::First);
        }
        for copy in &message.copies {
            let reference = || Reference { id: copy.id.clone(), to: copy.to.clone() };
            if copy.receipt == Receipt::Awaited {
                let subject = Subject::new(integration, Query::Receipt(reference()));
                let is_readable = subject.is_some_and(|subject| backoff.failures(&subject) == 0);
                let priority = if !(is_slow && is_readable) {
                    Priority::Recent
                } else if is_slow_round {
                    Priority::Older
                } else {
                    Priority::NotNow
                };
                add(Query::Receipt(reference()), priority);
            }
            if must_cancel {
                add(Query::Cancel(reference()), Priority::Recent);
            } else if awaits_reply && !has_inbox {
                let priority = if is_newest { Priority::Recent } else { Priority::Older };
                add(Query::Replies(reference()), priority);
            }
        }
    }

    /// Adds a reason for a poll. The first one determines its priority.
    fn add(
        &mut self,
        receiver: &Arc<str>,
        integration: &Arc<Integration>,
        query: Query,
        priority: Priority,
        message: Option<PolledMessage>,
    ) {
        let Some(subject) = Subject::new(integration, query) else { return };
        let demand = self.by_subject.entry(subject).or_insert_with(|| Demand {
            is_for_test: message.is_none(),
            integration: integration.clone(),
            users: BTreeSet::new(),
            messages: Vec::new(),
            priority,
        });
        let integration = integration_id(integration);
        demand.users.insert(IntegrationKey { receiver: receiver.clone(), integration });
        demand.messages.extend(message);
    }
}
