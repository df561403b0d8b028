//! When an alert fires at a member, according to the posts that the member got.

use super::{Bounds, Cluster, INSTANT, NEVER, PROCESSING};
use crate::{
    rules,
    schedule::{OutageKind, Span, Times, Timestamps},
};

/// One post of one alert.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Update {
    pub(crate) at: f64,
    /// `startsAt` and `endsAt`.
    pub(crate) times: Span,
    /// Whether the sender gave the start.
    pub(crate) has_start: bool,
    /// Whether the sender gave the end.
    pub(crate) has_end: bool,
}

/// The posts of an alert to a member, and their effect.
#[derive(Clone, Debug, Default)]
pub(crate) struct Firing {
    pub(crate) posts: Vec<Update>,
    /// When the alert is neither resolved nor past its own `endsAt`.
    pub(crate) valid: Bounds,
    /// When it is valid, extended after downtime (rule 5), or in the hour after the last step of a
    /// single post.
    pub(crate) kept: Bounds,
    /// When it has expired, but a peer may have answered that it has a later post (rule 6).
    pub(crate) kept_by_peer: Times,
    /// When it may be kept as a single post.
    pub(crate) held: Times,
    /// The times of the posts that certainly come in the hour after the last step of a single post.
    pub(crate) reposts: Vec<f64>,
}

impl Update {
    pub(crate) fn fires(&self) -> bool {
        self.times.until > self.at
    }
}

impl Firing {
    /// Returns the last post up to a time.
    pub(crate) fn last_post(&self, at: f64) -> Option<&Update> {
        self.posts.iter().rfind(|it| it.at <= at)
    }

    /// Returns the time of the first post from a time on.
    pub(crate) fn next_post(&self, at: f64) -> f64 {
        self.posts.iter().find(|it| it.at >= at).map_or(NEVER, |it| it.at)
    }

    /// Returns the start that the member has for its last firing up to a time.
    pub(crate) fn started_at(&self, at: f64) -> Option<f64> {
        let first = self.last_post(self.valid.must.last(at)?.from)?;
        Some(if first.has_start { first.times.from } else { first.at - PROCESSING })
    }

    /// Returns whether a firing may start within a period. Two senders can leave no certain gap.
    pub(crate) fn may_start_in(&self, period: Span) -> bool {
        let refires = |it: &[Update]| !it[0].fires() && it[1].fires() && period.contains(it[1].at);
        self.valid.may.iter().any(|it| period.contains(it.from))
            || self.posts.windows(2).any(refires)
    }

    /// Returns the periods in which the member may have seen the end of a firing.
    pub(crate) fn ends(&self) -> Times {
        let gaps = self.kept.must.complement();
        let ends = self.kept.may.widened(0.0, 0.001).and(&gaps);
        let resolutions = self.posts.iter().filter(|it| !it.fires());
        ends.iter().chain(resolutions.map(|it| Span::new(it.at, it.at + 0.001))).collect()
    }
}

/// Returns the facts by alert and member.
pub(super) fn of_all(cluster: &Cluster<'_>) -> Vec<Vec<Firing>> {
    let schedule = cluster.schedule;
    let mut all = vec![vec![Firing::default(); schedule.members]; schedule.alerts.len()];
    for post in schedule.posts.iter().filter(|it| schedule.is_running(it.member, it.at)) {
        let has_start = post.timestamps == Timestamps::Both;
        let has_end = post.timestamps != Timestamps::None;
        for &(alert, times) in &post.alerts {
            all[alert][post.member].posts.push(Update { at: post.at, times, has_start, has_end });
        }
    }
    for (member, it) in all.iter_mut().flat_map(|it| it.iter_mut().enumerate()) {
        let effects: Vec<_> =
            (0..it.posts.len()).map(|at| effect(cluster, member, it.posts.split_at(at))).collect();
        let times = |part: usize| {
            it.posts.iter().zip(&effects).map(|(it, ends)| Span::new(it.at, ends[part])).collect()
        };
        it.valid = Bounds { must: times(0), may: times(1) };
        it.kept = Bounds { must: times(2), may: times(3) };
    }
    for firings in &mut all {
        for member in 0..firings.len() {
            firings[member].kept_by_peer = kept_by_peer(cluster, firings, member);
        }
    }
    all
}

/// Returns the periods from an expiry at a member to its next post, as long as the later posts of a
/// peer may have followed each other without a gap.
fn kept_by_peer(cluster: &Cluster<'_>, firings: &[Firing], member: usize) -> Times {
    let (own, skew) = (&firings[member], 2.0 * cluster.skew);
    let mut periods = Vec::new();
    for (index, post) in own.posts.iter().enumerate().filter(|(_, post)| post.fires()) {
        let next = own.posts.get(index + 1).map_or(NEVER, |next| next.at);
        let expiry = post.times.until - skew;
        if next < expiry {
            continue;
        }
        for (_, peer) in firings.iter().enumerate().filter(|(peer, _)| *peer != member) {
            let later = peer.posts.iter().filter(|later| later.at > post.at + 1.0 && later.fires());
            let extended = own.kept.may.around(post.at).map_or(expiry, |kept| kept.until.min(next));
            let until = later.fold(None, |until: Option<f64>, later| {
                let continues = later.at < until.unwrap_or(extended) + skew + rules::ANSWER_WAIT;
                if continues { Some(later.times.until.max(until.unwrap_or(0.0))) } else { until }
            });
            let until = until.map(|until| next.min(until + skew + rules::ANSWER_WAIT));
            periods.extend(until.map(|until| Span::new(expiry - INSTANT, until)));
        }
    }
    Times::from_iter(periods)
}

/// Returns until when the post after the `earlier` ones must be valid, may be valid, must be kept
/// and may be kept.
fn effect(
    cluster: &Cluster<'_>,
    member: usize,
    (earlier, posts): (&[Update], &[Update]),
) -> [f64; 4] {
    let (post, later, skew) = (posts[0], &posts[1..], cluster.skew);
    let (earliest, latest) = (post.times.until - skew, post.times.until + skew);
    if latest <= post.at {
        return [post.at; 4];
    }
    let outages = || cluster.schedule.outages_of(member).filter(|it| it.span.from >= post.at);
    let lag = |at| skew.min(0.002 - cluster.schedule.clock_offset(member, at));
    // A clock that is behind takes a resolution for a renewal, and a lost write undoes it.
    let is_effective = |it: &&Update| {
        let mut undone = outages().filter(|outage| outage.span.from >= it.at);
        it.times.until + lag(it.at) <= it.at
            && it.times.until >= post.times.from.min(post.at - 0.3)
            && !undone.any(|outage| {
                (post.at - rules::RUNNING_PRECISION..it.at).contains(&cluster.durable_until(outage))
            })
    };
    let erased = outages().find(|it| cluster.durable_until(it) == -NEVER);
    let erased = erased.map_or(NEVER, |it| it.span.until);
    let may_until =
        later.iter().find(is_effective).map_or(erased, |it| erased.min(it.at + INSTANT));
    // A renewal is written in a batch.
    let lost = outages().find(|it| cluster.durable_until(it) < post.at + rules::SYNC_INTERVAL);
    let must_until =
        lost.map_or(NEVER, |it| it.span.from).min(later.first().map_or(NEVER, |it| it.at));

    let validity = post.times.until - post.at;
    let extension =
        if validity > rules::RENEWABLE_MAX { -NEVER } else { validity.min(rules::EXTENSION_MAX) };
    // A pause is noticed only if the alert expires during it.
    let first = outages().next().filter(|it| it.span.from < earliest - PROCESSING);
    let first = first.filter(|it| {
        it.kind != OutageKind::Pause
            || it.span.until > latest && it.span.length() > 3.0 * rules::RUNNING_PRECISION
    });
    let stored = stored_end(cluster, member, earlier, post) - skew;
    let must_keep =
        first.map_or(stored, |it| stored.max(it.span.until + extension - 2.0 * skew - 1.0));
    let mut breaks: Vec<Span> = outages()
        .map(|it| Span { from: it.span.from.min(cluster.durable_until(it)), ..it.span })
        .filter(|it| it.from > -NEVER)
        .collect();
    let steps = cluster.schedule.clock_steps.iter().filter(|it| it.1 == member && it.0 >= post.at);
    breaks.extend(steps.map(|it| Span::new(it.0, it.0 + it.2.abs())));
    breaks.sort_by(|a, b| a.from.total_cmp(&b.from));
    let may_keep = breaks.iter().fold(latest, |until, it| {
        let is_extended = it.from < until + rules::RUNNING_PRECISION;
        if is_extended { until.max(it.until + extension + 2.0 * skew) } else { until }
    });
    // A restored alert has its own end in whole seconds.
    let rounding = if breaks.iter().any(|it| it.from < earliest) { 1.0 } else { 0.0 };
    [
        (stored - rounding).min(must_until),
        latest.min(may_until),
        must_keep.min(must_until),
        may_keep.min(may_until),
    ]
}

/// Returns the earliest end that an alert can have after a post: a crash can lose the resends of
/// the last minute, but not so many that the stored alert has expired.
fn stored_end(cluster: &Cluster<'_>, member: usize, earlier: &[Update], post: Update) -> f64 {
    let mut stops = cluster.schedule.outages_of(member).filter(|it| it.kind != OutageKind::Pause);
    let Some(stop) = stops.find(|it| it.span.from >= post.at) else { return post.times.until };
    let (durable_until, mut stored) = (cluster.durable_until(stop), post);
    for &before in earlier.iter().rev() {
        let is_lost = (durable_until - rules::RESEND_WRITE_DELAY * 1.002 < stored.at)
            && durable_until <= stop.span.from;
        if !is_lost || before.times.until <= stop.span.from {
            break;
        }
        stored = before;
    }
    stored.times.until.min(post.times.until)
}
