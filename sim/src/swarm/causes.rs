//! Finds the cause of a redundant notification.

use std::{collections::BTreeSet, time::Duration};

use super::{
    check::Told,
    mix::Mix,
    run::Runner,
    truth::{Span, Trouble},
};
use crate::{host::HostId, notice::Notice, receivers::Behaviour, rules};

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
    Deaf,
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
    HeardLate,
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
        Self::Deaf,
        Self::Network,
        Self::Clocks,
        Self::Receiver,
        Self::Slower,
        Self::CutOff,
        Self::HeardLate,
        Self::Muted,
        Self::Unexplained,
    ];

    /// Returns a description of the cause.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::SenderDied => "the sender died before its peers knew",
            Self::JustStarted => "the second sender had just started",
            Self::Partition => "partition, or not found again yet",
            Self::Deaf => "a member got no posts",
            Self::Network => "packets lost or late",
            Self::Clocks => "clocks differ",
            Self::Receiver => "the receiver failed or was late",
            Self::Slower => "answer or gossip slower than the peer timeout",
            Self::CutOff => "one in between was cut off",
            Self::HeardLate => "the second sender had just heard of it",
            Self::Muted => "muted in between",
            Self::Unexplained => "unexplained",
        }
    }
}

/// The time for a log entry to reach the peers on a good network, in addition to gossip intervals.
const TELLS: Duration = Duration::from_secs(3);

impl Runner {
    /// Returns whether the first sender let an alert expire that the second one had a later, still
    /// valid post of. Rule 6 then requires the second notification.
    fn has_missed_post(&self, first: &Notice, second: &Notice) -> bool {
        let member = |notice: &Notice| &self.members[notice.from.0 as usize];
        self.truth.alerts.iter().enumerate().any(|(index, alert)| {
            let last_post = |notice: &Notice| {
                member(notice).words.get(index)?.iter().rfind(|word| word.at <= first.at).copied()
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
    pub(super) fn explain(&self, told: &Told<'_>, first: &Notice, second: &Notice) -> Cause {
        let Mix { settings, link, resend, .. } = &self.mix;
        let between = Span { from: first.at, until: second.at };
        let answers = told.integration.answer + self.mix.to_receiver * 2;
        let passes = TELLS + settings.gossip_interval * 5;
        let meets = |wanted: &dyn Fn(&Trouble) -> bool, span: Span| {
            self.truth.troubles.iter().any(|(when, what)| wanted(what) && when.meets(span))
        };
        let heard = Span { from: first.at, until: first.at + answers + passes };
        if meets(&|what| matches!(what, Trouble::Down(id) if *id == first.from), heard) {
            return Cause::SenderDied;
        }
        // A restarted member gets the log with its first push/pull, which may fail once.
        let fresh = between.widened(settings.notices, Duration::ZERO);
        if meets(&|what| matches!(what, Trouble::Down(id) if *id == second.from), fresh) {
            return Cause::JustStarted;
        }
        // Other members may have sent in between, or just before.
        let around = between.widened(answers + passes, Duration::ZERO);
        let spoke = |notice: &&Notice| notice.group == first.group && around.has(notice.at);
        let senders: BTreeSet<HostId> =
            told.notices.iter().filter(spoke).map(|notice| notice.from).collect();
        // Notifications for the group from long before a partition also matter once it heals.
        let said = told.notices.iter().chain(&told.unsure);
        let said = said.filter(|notice| notice.group == first.group && notice.at <= second.at);
        let tellers: BTreeSet<HostId> = said.map(|notice| notice.from).collect();
        let is_between = |what: &Trouble| match what {
            Trouble::Cut(inside) => {
                let with_second = inside.contains(&second.from);
                tellers.iter().any(|teller| inside.contains(teller) != with_second)
            }
            _ => false,
        };
        if meets(&is_between, fresh) {
            return Cause::Partition;
        }
        // An alert that a member no longer receives expires after four resend intervals. The member
        // may be unable to send that, but its peers learn its state from the log.
        let is_deaf = |what: &Trouble| matches!(what, Trouble::Deaf);
        let forgets = *resend * 5 + settings.timing.group_interval;
        if meets(&is_deaf, between.widened(forgets, Duration::ZERO))
            || self.has_missed_post(first, second)
        {
            return Cause::Deaf;
        }
        let flush = settings.timing.flush_max(&self.stand(second.from.0 as usize, told, between));
        if told.index == 0
            && meets(&|what| matches!(what, Trouble::Receiver), between.widened(flush, answers))
        {
            return Cause::Receiver;
        }
        // A member that cannot reach the receiver uses up the peer wait of those after it. They may
        // then send at the same time, because each has waited for all members before it.
        let has_no_way = |unsure: &Notice| {
            let is_third = ![first.from, second.from].contains(&unsure.from);
            let before = between.widened(settings.timing.peer_timeout, Duration::ZERO);
            is_third && unsure.group == first.group && before.has(unsure.at)
        };
        if first.from != second.from && told.unsure.iter().any(has_no_way) {
            return Cause::Receiver;
        }
        // The next member sends when its peer wait ends, even if a log entry is in transit.
        let slowest = answers + link.delay + link.jitter + settings.gossip_interval * 5;
        if senders.len() > 1 && slowest >= settings.timing.peer_timeout {
            return Cause::Slower;
        }
        let began = between.widened(flush, Duration::ZERO);
        let is_cut_off = |unsure: &Notice| {
            let is_same = unsure.firing == first.firing && unsure.resolved == first.resolved;
            unsure.group == first.group && !is_same && began.from <= unsure.at
        };
        // Rule 4: a request that hangs runs until the end of its flush, which can come while the
        // next member's request is in flight. Nobody knows then which of the two counts.
        let hangs = settings.timing.group_interval.max(rules::FLUSH_TIMEOUT_MIN);
        let in_flight = Span { from: first.at, until: first.at + answers }.widened(passes, passes);
        let is_concurrent = |unsure: &Notice| {
            let fault = &told.integration.fault;
            matches!(fault, Some((Behaviour::Hangs, Some(member))) if *member == unsure.from.0)
                && unsure.group == first.group
                && in_flight.has(unsure.at + hangs)
        };
        let mut earlier = told.unsure.iter().take_while(|unsure| unsure.at < second.at);
        if earlier.any(|unsure| is_cut_off(unsure) || is_concurrent(unsure)) {
            return Cause::CutOff;
        }
        let just_heard = Span { from: first.at, until: first.at }.widened(passes, passes);
        let has_just_heard = self.truth.alerts.iter().enumerate().any(|(place, alert)| {
            let fire =
                alert.firing_at(second.at).filter(|_| second.firing.contains(&alert.label()));
            let member = &self.members[second.from.0 as usize];
            let heard = fire.and_then(|fire| member.heard_from(place, fire.from));
            heard.is_some_and(|heard| just_heard.has(heard))
        });
        if first.from != second.from && has_just_heard {
            return Cause::HeardLate;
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
