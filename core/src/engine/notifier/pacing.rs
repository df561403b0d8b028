//! Keeps DingTalk robots within their quota. Other rate limits are handled when they are reached,
//! but DingTalk then blocks the robot for ten minutes.

use alloc::collections::VecDeque;
use core::time::Duration;

use super::throttle::Urgency;
use crate::{
    delivery::Deliveries, engine::context::Context, id::DeliveryId, nflog::Key, notify::Job,
    time::Instant,
};

/// The messages that a robot accepts in a minute. Further ones wait.
const MESSAGES_MAX: usize = 20;
/// A minute, with a margin for the time that a request takes to arrive.
const WINDOW: Duration = Duration::from_secs(63);
/// The head start of each severity over the next, once the quota allows more messages.
const SEVERITY_LEAD: Duration = Duration::from_millis(250);
/// The head start of each member over the next, in which its log entries arrive.
const MEMBER_LEAD: Duration = Duration::from_secs(5);
/// The maximum number of remembered messages, enough for 50 busy robots. The oldest is forgotten.
const REMEMBERED_MAX: usize = 1000;

/// The recent messages to robots, oldest first.
#[derive(Debug, Default)]
pub(super) struct Pacing(VecDeque<(Instant, Message)>);

#[derive(Debug, PartialEq)]
enum Message {
    Own {
        robot: u64,
        delivery: DeliveryId,
        attempt: u32,
    },
    /// A log entry that a peer wrote.
    Peer(Key),
}

impl Pacing {
    /// Returns whether the integration of a key has a quota.
    #[inline]
    pub(super) fn applies_to(key: &Key) -> bool {
        &*key.integration == "dingtalk"
    }

    /// Returns until when a delivery has to wait, if the quota is used up.
    pub(super) fn hold(
        &self,
        cx: &Context<'_>,
        deliveries: &Deliveries,
        id: DeliveryId,
    ) -> Option<Instant> {
        let (now, job) = (cx.state.now, deliveries.job_for(deliveries.plan(id)?));
        let severity = Urgency::of(deliveries.plan(id)?, now.instant).severity;
        let position = cx.cluster.map_or(0, |it| it.position() as u32);
        let window = WINDOW + SEVERITY_LEAD * severity as u32 + MEMBER_LEAD * position;
        let own = job.rate_limit_scope(now.wall);
        let robot_of = |key: &Key| {
            // Peers also send old entries, for example to a member that joins.
            cx.log.get(key)?.notified_at().filter(|at| now.wall < *at + window)?;
            let integration = cx.state.config.integration(key)?;
            Some(Job { integration: integration.clone(), ..job.clone() }.rate_limit_scope(now.wall))
        };
        let recent = self.0.iter().rev().take_while(|it| now.instant < it.0 + window);
        let mut counted = recent.filter(|it| match &it.1 {
            Message::Own { robot, delivery, attempt } => {
                *robot == own && (*delivery, *attempt) != (id, deliveries.attempts(id))
            }
            Message::Peer(key) => robot_of(key) == Some(own),
        });
        counted.nth(MESSAGES_MAX - 1).map(|it| it.0 + window)
    }

    /// Counts the next attempt of a delivery, once however often it is decided.
    pub(super) fn on_send(&mut self, cx: &Context<'_>, deliveries: &Deliveries, id: DeliveryId) {
        let Some(plan) = deliveries.plan(id) else { return };
        let robot = deliveries.job_for(plan).rate_limit_scope(cx.state.now.wall);
        let message = Message::Own { robot, delivery: id, attempt: deliveries.attempts(id) };
        self.0.retain(|it| it.1 != message);
        self.push(cx.state.now.instant, message);
    }

    pub(super) fn on_peer_entry(&mut self, now: Instant, key: &Key) {
        if Self::applies_to(key) {
            self.push(now, Message::Peer(key.clone()));
        }
    }

    fn push(&mut self, now: Instant, message: Message) {
        let expired = self.0.partition_point(|it| it.0 + 2 * WINDOW < now);
        self.0.drain(..expired.max(usize::from(self.0.len() == REMEMBERED_MAX)));
        self.0.push_back((now, message));
    }
}
