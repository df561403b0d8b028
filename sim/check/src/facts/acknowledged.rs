//! When an alert is acknowledged at a member: until the acknowledgement or the firing ends.

use super::{Bounds, Cluster, Facts, Firing, NEVER, PROCESSING, firing::Update, muted};
use crate::{
    rules,
    run::Receipt,
    schedule::{Outage, OutageKind, Span, Times},
};

/// Returns the facts of an alert by member.
pub(super) fn of(facts: &Facts<'_>, alert: usize, firing: &[Firing]) -> Vec<Bounds> {
    let mut all = vec![Bounds::default(); firing.len()];
    for (it, receipt) in facts.schedule.acknowledgements.iter().zip(&facts.run.acknowledgements) {
        let (at, own) = (it.span.from, &firing[it.member]);
        if !it.selector.matches(&facts.schedule.alerts[alert]) || !own.kept.may.contains(at) {
            continue;
        }
        let doubts = doubts(facts, alert, firing, at);
        let active = muted::active(&facts.cluster, it.member, it.span, receipt);
        let active = until_escalated(facts, alert, active);
        for (member, (sum, active)) in all.iter_mut().zip(active).enumerate() {
            if own.valid.must.contains(at) {
                sum.must =
                    sum.must.or(&active.must.and(&facts.cluster.alive[member]).minus(&doubts));
            }
            sum.may = sum.may.or(&active.may.minus(&ended(facts, firing, member, &active.must)));
        }
    }
    add_replies(facts, alert, firing, &mut all);
    all
}

/// Adds the acknowledgements that the members have logged for replies.
fn add_replies(facts: &Facts<'_>, alert: usize, firing: &[Firing], all: &mut [Bounds]) {
    let (cluster, replies) = (&facts.cluster, &facts.run.replies);
    for reply in replies.iter().filter(|it| it.alerts.contains(&alert)) {
        let read =
            Span::new(reply.at, reply.at).widened(cluster.skew + 0.01, cluster.skew + PROCESSING);
        // Of two members that read the same reply, either one's set of alerts may win.
        let is_confirmed = cluster.running[reply.member].covers(read)
            && replies.iter().all(|it| it.id != reply.id || it.alerts.contains(&alert));
        let receipt = Receipt { may_exist: true, is_confirmed, ..Receipt::default() };
        let span = Span::new(read.until, read.from + rules::ACKNOWLEDGEMENT_DURATION);
        // It is about the firing of its message.
        let shown = facts.answered(reply.role, alert, read.until);
        let since = shown.first().map_or(read.from, |it| facts.decided(it).from);
        let doubts = doubts(facts, alert, firing, since);
        let active = muted::active(cluster, reply.member, span, &receipt);
        let active = until_escalated(facts, alert, active);
        for (member, (sum, active)) in all.iter_mut().zip(active).enumerate() {
            sum.must = sum.must.or(&active.must.and(&cluster.alive[member]).minus(&doubts));
            let may = active.may.or(&Times::from_iter([read]));
            sum.may = sum.may.or(&may.minus(&ended(facts, firing, member, &active.must)));
        }
    }
}

/// Ends an acknowledgement with each confirmed escalation of an alert at a member that knew it.
fn until_escalated(facts: &Facts<'_>, alert: usize, mut active: Vec<Bounds>) -> Vec<Bounds> {
    for (it, receipt) in facts.schedule.escalations.iter().zip(&facts.run.escalations) {
        if active[it.member].must.contains(it.at)
            && receipt.steps.iter().any(|it| it.0 == Some(alert))
        {
            let spread = facts.cluster.spread(it.member, it.at);
            for (member, (active, known)) in active.iter_mut().zip(spread).enumerate() {
                let skew = if member == it.member { 0.0 } else { 2.0 * facts.cluster.skew };
                active.may = active.may.minus(&known.and(&Times::between(it.at + skew, NEVER)));
            }
        }
    }
    active
}

/// Returns when some member may have evidence that the firing `at` a time has ended.
fn doubts(facts: &Facts<'_>, alert: usize, firing: &[Firing], at: f64) -> Times {
    let (cluster, skew) = (&facts.cluster, 2.0 * facts.cluster.skew);
    let from = at - skew - 0.3;
    let mut resolutions = facts.run.attempts.iter().filter(|it| it.resolved.contains(&alert));
    let notified = resolutions.find(|it| it.at > from).map_or(NEVER, |it| facts.decided(it).from);
    let mut to_contacts = facts.run.contact_attempts.iter();
    let to_contact = to_contacts.find(|sent| sent.alert == alert && !sent.fires && sent.at > from);
    let notified =
        notified.min(to_contact.map_or(NEVER, |sent| facts.decided_for_contact(sent).from));
    let mut doubts = Vec::new();
    for (member, own) in firing.iter().enumerate() {
        let new_starts = cluster.new_starts(member, own).filter(|it| it.at > from);
        doubts.extend(new_starts.map(|it| Span::new(it.at, NEVER)));
        let expiries = cluster.late_starts(member, own).filter(|it| it.at > from);
        doubts.extend(expiries.map(|it| Span::new(it.at, NEVER)));
        for end in own.ends().and(&cluster.alive[member]).iter().filter(|it| it.until > from) {
            let ended_at =
                own.last_post(end.from).map_or(end.from, |it| it.times.until.min(end.from));
            // A post with an earlier start revokes an end that no receiver has got.
            let revokes = |it: &&Update| {
                it.at >= end.until - 0.001
                    && it.fires()
                    && it.has_start
                    && it.times.from + skew < ended_at.max(from)
            };
            let revoked = own.posts.iter().find(revokes).map_or(NEVER, |it| it.at);
            let revoked =
                if revoked + cluster.gossip_time(revoked) < notified { revoked } else { NEVER };
            for (known, alive) in cluster.spread(member, revoked).iter().zip(&cluster.alive) {
                doubts
                    .extend(Times::between(end.from - skew, NEVER).and(alive).minus(known).iter());
            }
        }
    }
    // A manual escalation ends the acknowledgements that its member knows.
    doubts.extend(
        facts.escalations(alert).filter(|it| *it > from).map(|it| Span::new(it - skew, NEVER)),
    );
    Times::from_iter(doubts)
}

/// Returns when a member must know that the firing has ended: it saw the end while it had the
/// acknowledgement, and no sender has claimed an earlier start since.
fn ended(facts: &Facts<'_>, firing: &[Firing], member: usize, active: &Times) -> Times {
    let (cluster, own) = (&facts.cluster, &firing[member]);
    let ends = own.kept.may.iter().map(|it| it.until).filter(|at| {
        let is_earlier = |it: &Update| {
            it.at > at - 0.3 - cluster.skew && it.fires() && it.times.from < at + 2.0 * cluster.skew
        };
        let recorded = own.kept.may.next(*at).min(at + facts.tick());
        own.valid.must.contains(at - 2.0 * cluster.skew - 0.5)
            && !own.kept_by_peer.contains(*at)
            && active
                .and(&cluster.ready[member])
                .covers(Span::new(at - 2.0 * cluster.skew - 0.5, recorded))
            && !firing.iter().flat_map(|it| &it.posts).any(is_earlier)
    });
    ends.map(|at| {
        Span::new(at, cluster.lost_at(member, own.kept.may.next(at).min(at + facts.tick())))
    })
    .collect()
}

impl Cluster<'_> {
    /// Returns the posts of an alert that a member may not know, which start after it has run for
    /// their whole validity period. Unless all peers ran throughout, an earlier firing has expired.
    pub(crate) fn late_starts<'a>(
        &'a self,
        member: usize,
        firing: &'a Firing,
    ) -> impl Iterator<Item = &'a Update> {
        firing.posts.iter().filter(move |it| {
            let Some(run) = self.running[member].around(it.at) else { return false };
            let start = if it.has_start { it.times.from.min(it.at) } else { it.at };
            let since = Span::new(run.from, it.at);
            let has_stayed = |peer: usize| peer == member || self.is_connected(member, peer, since);
            it.fires()
                && !firing.kept.must.contains(it.at - 0.001)
                && start - (it.times.until - it.at) + 2.0 * self.skew >= run.from
                && !(0..self.schedule.members).all(has_stayed)
        })
    }

    /// Returns the posts that may begin a new firing by their `startsAt` alone: the first after an
    /// outage, if its start is later than the last known post and no peer was there throughout.
    pub(crate) fn new_starts<'a>(
        &'a self,
        member: usize,
        firing: &'a Firing,
    ) -> impl Iterator<Item = &'a Update> {
        // A forward step of the clock looks like a pause.
        let steps = self.schedule.clock_steps.iter().filter(move |it| it.1 == member && it.2 > 0.0);
        let steps = steps
            .map(move |it| Outage::new(member, Span::new(it.0, it.0 + it.2), OutageKind::Pause));
        self.schedule.outages_of(member).copied().chain(steps).filter_map(move |outage| {
            let Span { from, until } = outage.span;
            let post = firing.posts.iter().find(|it| it.at > from && it.fires())?;
            let stored =
                firing.last_post(from.min(self.durable_until(&outage) - rules::SYNC_INTERVAL));
            let joined = Span::new(until, until + self.gossip_time(until));
            let has_witness = (0..self.schedule.members).any(|peer| {
                peer != member
                    && self.running[peer].covers(outage.span)
                    && self.is_connected(member, peer, joined)
                    && self.running[member]
                        .and(&self.running[peer])
                        .covers(Span::new(until, self.ready[member].next(until)))
                    && joined.length() < self.schedule.settings.settle_timeout
            });
            let is_later = stored.is_none_or(|it| it.at < post.times.from + self.skew);
            (post.has_start && is_later && !has_witness).then_some(post)
        })
    }
}

impl Facts<'_> {
    /// Returns the times of the manual escalations that may have applied to an alert.
    pub(crate) fn escalations(&self, alert: usize) -> impl Iterator<Item = f64> {
        let all = self.schedule.escalations.iter().zip(&self.run.escalations);
        all.filter(move |(it, receipt)| {
            receipt.may_exist
                && it.selector.matches(&self.schedule.alerts[alert])
                && (receipt.steps.is_empty() || receipt.steps.iter().any(|it| it.0 == Some(alert)))
        })
        .map(|(request, _)| request.at)
    }

    /// Returns the periods from a restart of a single server to a post that must begin a new
    /// firing, because it and all later ones start after the stop. A post after the last step of a
    /// single post does so too.
    pub(crate) fn certain_new_starts(&self, alert: usize) -> impl Iterator<Item = Span> {
        let firing = &self.states[alert][0].firing;
        let reposts = firing.reposts.iter().filter(|_| self.schedule.members == 1);
        let restarts = self
            .schedule
            .outages
            .iter()
            .filter(|it| self.schedule.members == 1 && it.kind != OutageKind::Pause);
        restarts
            .filter_map(move |outage| {
                let at = firing.next_post(outage.span.until);
                let mut later = firing.posts.iter().filter(|it| it.at >= at);
                let is_new = later
                    .all(|it| it.has_start && it.times.from > outage.span.from + self.cluster.skew);
                (is_new && firing.kept.must.covers(Span::new(outage.span.from, at + 0.001)))
                    .then_some(Span::new(outage.span.until, at))
            })
            .chain(reposts.map(|at| Span::new(*at, *at)))
    }
}
