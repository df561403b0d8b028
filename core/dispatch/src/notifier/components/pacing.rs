//! Keeps DingTalk robots within their quota. Other rate limits are handled when they are reached,
//! but DingTalk then blocks the robot for ten minutes.

use alloc::collections::VecDeque;
use core::time::Duration;

use campana_base::{id::DeliveryId, time::Instant};
use campana_integrations::Job;
use campana_model::nflog::Key;

use crate::{context::Context, delivery::Deliveries, notifier::facts::urgency::Urgency};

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

/// The use of the robots' quotas by this member and its peers.
#[derive(Debug, Default)]
pub(crate) struct Pacing {
    /// The recent messages to all robots, oldest first.
    recent: VecDeque<TimedMessage>,
}

#[derive(Debug)]
struct TimedMessage {
    /// When this member decided to send the message, or received the peer's log entry.
    at: Instant,
    message: Message,
}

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
    pub(crate) fn applies_to(key: &Key) -> bool {
        &*key.integration == "dingtalk"
    }

    /// Returns until when a delivery has to wait, if the quota is used up.
    pub(crate) fn hold(
        &self,
        cx: &Context<'_>,
        deliveries: &Deliveries,
        id: DeliveryId,
    ) -> Option<Instant> {
        let now = cx.state.now;
        let plan = deliveries.plan(id)?;
        let job = deliveries.job_for(plan);
        let severity = Urgency::of(plan, now.instant).severity;
        let position = cx.cluster.map_or(0, |cluster| cluster.position() as u32);
        // Old messages count longer against a less severe notification and at a later member, so
        // the others get the freed quota first.
        let window = WINDOW + SEVERITY_LEAD * severity as u32 + MEMBER_LEAD * position;
        let own_robot = job.rate_limit_scope(now.wall);
        let robot_of = |key: &Key| {
            // Peers also gossip old entries, for example to a member that joins. Those use no
            // quota.
            let notified_at = cx.log.get(key)?.notified_at()?;
            if now.wall >= notified_at + window {
                return None;
            }
            let integration = cx.state.config.integration(key)?;
            Some(Job { integration: integration.clone(), ..job.clone() }.rate_limit_scope(now.wall))
        };
        let in_window = self.recent.iter().rev().take_while(|sent| now.instant < sent.at + window);
        let mut counted = in_window.filter(|sent| match &sent.message {
            Message::Own { robot, delivery, attempt } => {
                // An attempt that is decided again has been counted, and must not wait for itself.
                let is_this_attempt = || *delivery == id && *attempt == deliveries.attempts(id);
                *robot == own_robot && !is_this_attempt()
            }
            Message::Peer(key) => robot_of(key) == Some(own_robot),
        });
        // The quota is used up until the oldest of the last `MESSAGES_MAX` leaves the window.
        counted.nth(MESSAGES_MAX - 1).map(|oldest| oldest.at + window)
    }

    /// Counts the next attempt of a delivery, once however often it is decided.
    pub(crate) fn on_send(&mut self, cx: &Context<'_>, deliveries: &Deliveries, id: DeliveryId) {
        let Some(plan) = deliveries.plan(id) else { return };
        let robot = deliveries.job_for(plan).rate_limit_scope(cx.state.now.wall);
        let message = Message::Own { robot, delivery: id, attempt: deliveries.attempts(id) };
        self.recent.retain(|sent| sent.message != message);
        self.push(cx.state.now.instant, message);
    }

    pub(crate) fn on_peer_entry(&mut self, now: Instant, key: &Key) {
        if Self::applies_to(key) {
            self.push(now, Message::Peer(key.clone()));
        }
    }

    fn push(&mut self, now: Instant, message: Message) {
        let expired = self.recent.partition_point(|sent| sent.at + 2 * WINDOW < now);
        let is_full = self.recent.len() == REMEMBERED_MAX;
        self.recent.drain(..expired.max(usize::from(is_full)));
        self.recent.push_back(TimedMessage { at: now, message });
    }
}
