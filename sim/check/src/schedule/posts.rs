//! The sender model: turns the episodes of alerts into posts.

use std::ops::Range;

use super::{Post, Schedule, Span, Times, Timestamps};

/// The default `resolve_timeout`.
const RESOLVE_TIMEOUT: f64 = 300.0;
/// How long Prometheus keeps posting a resolved alert.
const RESOLVED_RETENTION: f64 = 900.0;

/// A source of alerts: a Prometheus server or a script. A pair is two senders of the same alerts.
#[derive(Clone, Debug, Default)]
pub struct Sender {
    /// The members that it posts to.
    pub members: Range<usize>,
    /// The time between two posts. An `endsAt` is four times as far ahead.
    pub resend: f64,
    /// How an episode ends.
    pub ending: Ending,
    /// The timestamps of a firing alert.
    pub timestamps: Timestamps,
    /// How late it sees each change.
    pub lag: f64,
    /// Missed scrapes: it resolves its alerts, and fires them again with a new `startsAt`.
    pub missed_scrapes: Times,
    /// Restarts: it forgets its alerts, and fires them again with a new `startsAt`.
    pub restarts: Times,
}

/// How a sender ends an episode.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Ending {
    /// The sender posts the resolution for 15 minutes, as Prometheus does.
    #[default]
    Resolves,
    /// The sender posts the resolution once.
    ResolvesOnce,
    /// The sender stops posting, and the last post expires.
    Expires,
    /// The sender posts the episode only once, with its end as `endsAt`.
    PostsOnce,
}

impl Sender {
    /// Creates a Prometheus server with the default resend delay.
    pub fn prometheus(members: Range<usize>) -> Self {
        Self { members, resend: 60.0, ..Self::default() }
    }

    /// Adds the posts for some alerts, which all have the same episodes. `delay` returns the
    /// network delay of each post; the posts to one member keep their order.
    pub fn post(
        &self,
        schedule: &mut Schedule,
        alerts: Range<usize>,
        mut delay: impl FnMut() -> f64,
    ) {
        let episodes = schedule.alerts[alerts.start].episodes.iter();
        let seen: Times = episodes.map(|it| it.widened(-self.lag, self.lag)).collect();
        let seen = seen.minus(&self.missed_scrapes).minus(&self.restarts);
        let interruptions = seen.or(&self.restarts);
        for member in self.members.clone() {
            let mut at = 0.0;
            for episode in seen.iter() {
                let next = interruptions.next(episode.until).min(schedule.end);
                for (sent_at, ends_at) in self.posts(episode, next, schedule.end) {
                    at = (sent_at + delay()).max(at);
                    let (timestamps, from, until) = match self.timestamps {
                        Timestamps::Both => (Timestamps::Both, episode.from, ends_at),
                        Timestamps::None if ends_at > sent_at => {
                            (Timestamps::None, at, at + RESOLVE_TIMEOUT)
                        }
                        _ => (Timestamps::End, ends_at, ends_at),
                    };
                    let times = Span::new(from, until).in_millis();
                    let alerts = alerts.clone().map(|alert| (alert, times)).collect();
                    schedule.posts.push(Post { at, member, alerts, timestamps });
                }
            }
        }
        schedule.posts.sort_by(|a, b| a.at.total_cmp(&b.at));
    }

    /// Returns the time and the `endsAt` of each post of an episode that is forgotten at `next`.
    fn posts(&self, episode: Span, next: f64, end: f64) -> Vec<(f64, f64)> {
        let retention = match self.ending {
            Ending::PostsOnce => return vec![(episode.from, episode.until.min(end + 3600.0))],
            Ending::Resolves => RESOLVED_RETENTION,
            Ending::ResolvesOnce => self.resend / 2.0,
            Ending::Expires => 0.0,
        };
        let rounds = |from: f64, until: f64| {
            let times = (0..).map(move |round| from + f64::from(round) * self.resend);
            times.take_while(move |at| *at < until.min(next))
        };
        let firing = rounds(episode.from, episode.until).map(|at| (at, at + 4.0 * self.resend));
        let resolved = rounds(episode.until, episode.until + retention);
        firing.chain(resolved.map(|at| (at, episode.until))).collect()
    }
}
