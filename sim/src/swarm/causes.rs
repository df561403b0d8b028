//! Finds the cause of a redundant notification.

use std::{collections::BTreeSet, time::Duration};

use super::{
    deliveries::Deliveries,
    mix::Mix,
    runner::Runner,
    truth::{Disruption, Span},
};
use crate::{host::HostId, notification::Notification, receivers::Behaviour, rules};

/// The cause of a duplicate, or of a flap: a resolved alert that was notified as firing again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// The first sender was killed or stopped before its peers could learn of its notification.
    SenderDied,
    /// The second sender had just started and had not synced the log yet.
    JustStarted,
    /// The hosts were partitioned, or had not reconnected yet.
    Partition,
    /// A member received no posts from the Prometheus servers.
    NoPosts,
    /// Packets were lost or late.
    Network,
    /// The clocks differed.
    Clocks,
    /// The receiver failed or responded too late.
    Receiver,
    /// The receiver's response, plus the gossip about it, takes longer than the peer timeout.
    Slower,
    /// A notification in between was interrupted, and may have been delivered.
    CutOff,
    /// The second sender received the alert just when the first one notified it.
    ReceivedLate,
    /// The alert was muted while others of its group were notified, so its status was unknown.
    Muted,
    /// Nothing explains it.
    Unexplained,
}

impl Cause {
    /// All causes.
    pub const ALL: [Self; 12] = [
        Self::SenderDied,
        Self::JustStarted,
        Self::Partition,
        Self::NoPosts,
        Self::Network,
        Self::Clocks,
        Self::Receiver,
        Self::Slower,
        Self::CutOff,
        Self::ReceivedLate,
        Self::Muted,
        Self::Unexplained,
    ];

    /// Returns a description of the cause.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::SenderDied => "the sender died before its peers knew",
            Self::JustStarted => "the second sender had just started",
            Self::Partition => "partition, or not found again yet",
            Self::NoPosts => "a member got no posts",
            Self::Network => "packets lost or late",
            Self::Clocks => "clocks differ",
            Self::Receiver => "the receiver failed or was late",
            Self::Slower => "answer or gossip slower than the peer timeout",
            Self::CutOff => "one in between was cut off",
            Self::ReceivedLate => "the second sender had just heard of it",
            Self::Muted => "muted in between",
            Self::Unexplained => "unexplained",
        }
    }
}

/// The time for a log entry to reach the peers on a good network, in addition to gossip intervals.
const GOSSIP_DELAY: Duration = Duration::from_secs(3);

impl Runner {
    /// Returns whether the first sender let an alert expire that the second one had a later, still
    /// valid post of. Rule 6 then requires the second notification.
    fn has_missed_post(&self, first: &Notification, second: &Notification) -> bool {
        let member = |notification: &Notification| &self.members[notification.from.0 as usize];
        self.truth.alerts.iter().enumerate().any(|(index, alert)| {
            let last_post = |notification: &Notification| {
                member(notification)
                    .updates
                    .get(index)?
                    .iter()
                    .rfind(|update| update.at <= first.at)
                    .copied()
            };
            let is_later = last_post(first).zip(last_post(second)).is_some_and(|(one, other)| {
                one.fires && other.fires && one.end <= first.at && second.at < other.end
            });
            is_later
                && first.resolved.contains(&alert.label())
                && second.firing.contains(&alert.label())
        })
    }

    /// Returns why `second` was sent although `first` had been delivered.
    pub(super) fn explain(
        &self,
        deliveries: &Deliveries<'_>,
        first: &Notification,
        second: &Notification,
    ) -> Cause {
        let Mix { settings, link, resend, .. } = &self.mix;
        let between = Span { from: first.at, until: second.at };
        let round_trip = deliveries.integration.response_time + self.mix.to_receiver * 2;
        let passes = GOSSIP_DELAY + settings.gossip_interval * 5;
        let meets = |wanted: &dyn Fn(&Disruption) -> bool, span: Span| {
            self.truth.disruptions.iter().any(|(when, what)| wanted(what) && when.meets(span))
        };
        let propagation = Span { from: first.at, until: first.at + round_trip + passes };
        if meets(&|what| matches!(what, Disruption::Down(id) if *id == first.from), propagation) {
            return Cause::SenderDied;
        }
        // A restarted member gets the log with its first push/pull, which may fail once.
        let fresh = between.widened(settings.detection_time, Duration::ZERO);
        if meets(&|what| matches!(what, Disruption::Down(id) if *id == second.from), fresh) {
            return Cause::JustStarted;
        }
        // Other members may have sent in between, or just before.
        let around = between.widened(round_trip + passes, Duration::ZERO);
        let spoke = |notification: &&Notification| {
            notification.group == first.group && around.has(notification.at)
        };
        let senders: BTreeSet<HostId> = deliveries
            .notifications
            .iter()
            .filter(spoke)
            .map(|notification| notification.from)
            .collect();
        // Notifications for the group from long before a partition also matter once it heals.
        let sent = deliveries.notifications.iter().chain(&deliveries.unconfirmed);
        let sent = sent.filter(|notification| {
            notification.group == first.group && notification.at <= second.at
        });
        let notifiers: BTreeSet<HostId> = sent.map(|notification| notification.from).collect();
        let is_between = |what: &Disruption| match what {
            Disruption::Cut(inside) => {
                let with_second = inside.contains(&second.from);
                notifiers.iter().any(|notifier| inside.contains(notifier) != with_second)
            }
            _ => false,
        };
        if meets(&is_between, fresh) {
            return Cause::Partition;
        }
        // An alert that a member no longer receives expires after four resend intervals. The member
        // may be unable to send that, but its peers learn its state from the log.
        let is_post_loss = |what: &Disruption| matches!(what, Disruption::NoPosts);
        let forgets = *resend * 5 + settings.timing.group_interval;
        if meets(&is_post_loss, between.widened(forgets, Duration::ZERO))
            || self.has_missed_post(first, second)
        {
            return Cause::NoPosts;
        }
        let flush =
            settings.timing.flush_max(&self.placement(second.from.0 as usize, deliveries, between));
        if deliveries.index == 0
            && meets(
                &|what| matches!(what, Disruption::Receiver),
                between.widened(flush, round_trip),
            )
        {
            return Cause::Receiver;
        }
        // A member that cannot reach the receiver uses up the peer wait of those after it. They may
        // then send at the same time, because each has waited for all members before it.
        let cannot_reach = |unconfirmed: &Notification| {
            let is_third = ![first.from, second.from].contains(&unconfirmed.from);
            let before = between.widened(settings.timing.peer_timeout, Duration::ZERO);
            is_third && unconfirmed.group == first.group && before.has(unconfirmed.at)
        };
        if first.from != second.from && deliveries.unconfirmed.iter().any(cannot_reach) {
            return Cause::Receiver;
        }
        // The next member sends when its peer wait ends, even if a log entry is in transit.
        let slowest = round_trip + link.delay + link.jitter + settings.gossip_interval * 5;
        if senders.len() > 1 && slowest >= settings.timing.peer_timeout {
            return Cause::Slower;
        }
        let began = between.widened(flush, Duration::ZERO);
        let is_cut_off = |unconfirmed: &Notification| {
            let is_same =
                unconfirmed.firing == first.firing && unconfirmed.resolved == first.resolved;
            unconfirmed.group == first.group && !is_same && began.from <= unconfirmed.at
        };
        // Rule 4: a request that hangs runs until the end of its flush, which can come while the
        // next member's request is in flight. Nobody knows then which of the two counts.
        let hangs = settings.timing.group_interval.max(rules::FLUSH_TIMEOUT_MIN);
        let in_flight =
            Span { from: first.at, until: first.at + round_trip }.widened(passes, passes);
        let is_concurrent = |unconfirmed: &Notification| {
            let fault = &deliveries.integration.fault;
            matches!(fault, Some((Behaviour::Hangs, Some(member))) if *member == unconfirmed.from.0)
                && unconfirmed.group == first.group
                && in_flight.has(unconfirmed.at + hangs)
        };
        let mut earlier =
            deliveries.unconfirmed.iter().take_while(|unconfirmed| unconfirmed.at < second.at);
        if earlier.any(|unconfirmed| is_cut_off(unconfirmed) || is_concurrent(unconfirmed)) {
            return Cause::CutOff;
        }
        let just_received = Span { from: first.at, until: first.at }.widened(passes, passes);
        let has_just_received = self.truth.alerts.iter().enumerate().any(|(alert_index, alert)| {
            let fire =
                alert.firing_at(second.at).filter(|_| second.firing.contains(&alert.label()));
            let member = &self.members[second.from.0 as usize];
            let received_at = fire.and_then(|fire| member.first_post_since(alert_index, fire.from));
            received_at.is_some_and(|received_at| just_received.has(received_at))
        });
        if first.from != second.from && has_just_received {
            return Cause::ReceivedLate;
        }
        let again = self.truth.alerts.iter().filter(|it| second.firing.contains(&it.label()));
        if again.flat_map(|alert| self.mutings(alert)).any(|muted| muted.meets(between)) {
            return Cause::Muted;
        }
        if !self.truth.skew.is_zero() {
            return Cause::Clocks;
        }
        if senders.len() > 1 && (link.loss > 0.02 || link.breaks > 0.02) {
            return Cause::Network;
        }
        Cause::Unexplained
    }
}
