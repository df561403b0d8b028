//! Why something was told that need not have been.

use std::{collections::BTreeSet, time::Duration};

use super::{
    check::Told,
    mix::Mix,
    run::Runner,
    truth::{Span, Trouble},
};
use crate::{host::HostId, notice::Notice, receivers::Behaviour, rules};

/// What explains a duplicate, or an answer that came back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// The first sender died, or was stopped, before its peers could know what it had told.
    SenderDied,
    /// The second sender had just started and did not know yet.
    JustStarted,
    /// The hosts could not hear each other, or had not found each other again.
    Partition,
    /// A member heard nothing from the Prometheus servers.
    Deaf,
    /// Packets were lost or late.
    Network,
    /// The clocks differed.
    Clocks,
    /// The receiver did not answer, or too late.
    Receiver,
    /// The receiver's answer, or the word of it, takes longer than the peer timeout.
    Slower,
    /// A notification in between was cut off, and may have been heard.
    CutOff,
    /// The second sender heard of the alert just when the first one told it.
    HeardLate,
    /// It was muted in between while others of its group were told: whether it still fires was
    /// open.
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

    /// Returns the cause in words.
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

/// How long it takes to tell the peers, on a good network, besides gossip intervals.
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

    /// Says why `second` was told though `first` had been.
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
        // It learns what was told by the first full exchange, which may fail once.
        let fresh = between.widened(settings.notices, Duration::ZERO);
        if meets(&|what| matches!(what, Trouble::Down(id) if *id == second.from), fresh) {
            return Cause::JustStarted;
        }
        // Others may have spoken in between, or just before.
        let around = between.widened(answers + passes, Duration::ZERO);
        let spoke = |notice: &&Notice| notice.group == first.group && around.has(notice.at);
        let senders: BTreeSet<HostId> =
            told.notices.iter().filter(spoke).map(|notice| notice.from).collect();
        // What a member told of the group long before it was cut off counts, too, once it is heard
        // again.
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
        // What a member does not hear of any more ends after four times the resend interval. It may
        // have no way to say so, but its peers learn from the log what it believes.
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
        // Who has no way to the receiver uses up the time of those after it, whose turns may come
        // together then: each tries when it has waited for all before it.
        let has_no_way = |unsure: &Notice| {
            let is_third = ![first.from, second.from].contains(&unsure.from);
            let before = between.widened(settings.timing.peer_timeout, Duration::ZERO);
            is_third && unsure.group == first.group && before.has(unsure.at)
        };
        if first.from != second.from && told.unsure.iter().any(has_no_way) {
            return Cause::Receiver;
        }
        // The next in line begins when its time has come, whatever is on its way.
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
