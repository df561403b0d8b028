//! Posts whose end was already old on arrival. They resolve an alert, or show a fast clock.
//!
//! Prometheus posts a firing alert with an end four minutes ahead. To a clock that is further ahead
//! than that, each post looks like a resolution. The difference is that the end of a resolution
//! stays the same, while that of a firing alert advances. Replicas resend different ends of one
//! resolution, so only an end beyond all earlier ones counts, and only if a sender renews its own
//! or the ends are too far apart for replicas.

use alloc::{collections::BTreeMap, vec::Vec};
use core::time::Duration;

use campana_base::{
    hash::xxh64,
    id::AlertId,
    time::{Instant, Now, Timestamp},
    timer::Timers,
};
use campana_model::alert::{Alert, Entry, Watch, firing};

use super::downtime::RENEWABLE_EXPIRY_MAX;

/// An end that is older than this on arrival is not the sender's present.
pub(super) const OLD_END_AGE: Duration = Duration::from_secs(10);

/// How far apart the ends can be with which replicas resolve one alert: a scrape and an evaluation
/// interval of two minutes each.
const REPLICA_SPREAD_MAX: Duration = Duration::from_mins(4);

/// How many advancing ends show a firing alert. The resolutions of a pair of senders make two.
const ADVANCING_ENDS_MIN: u8 = 3;

/// How long a cluster member waits for an end to repeat. Prometheus posts three times in this time.
const REPEAT_WAIT_MAX: Duration = Duration::from_secs(180);

/// The same post within this time comes from the other sender of a pair, and is no repetition.
const COPY_WITHIN: Duration = Duration::from_secs(1);

/// Maximum starts that are followed for one alert. Beyond that, the oldest is forgotten.
const SERIES_MAX: usize = 4;

/// The alerts whose last posts had old ends.
#[derive(Debug, Default)]
pub(super) struct OldEnds {
    by_alert: BTreeMap<AlertId, Posts>,
    /// When each alert stops waiting for an end to repeat.
    waits: Timers<AlertId>,
}

/// A post with a start and an old end.
#[derive(Clone, Copy, Debug)]
pub(super) struct OldPost {
    start: Timestamp,
    end: Timestamp,
    /// The hash of its generator URL.
    sender: u64,
    arrived_at: Timestamp,
}

/// The meaning of an [`OldPost`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Meaning {
    /// The alert fires until this time by the local clock, unless it is posted again.
    Firing(Timestamp),
    Resolved,
    /// The alert counts as resolved, but its peers may know better.
    Undecided,
}

/// The recent posts of one alert.
#[derive(Debug, Default)]
struct Posts {
    series: Vec<Series>,
    /// Whether the alert has had no other posts, in a cluster.
    may_fire_at_peers: bool,
    /// Whether the alert was last taken for firing.
    is_revived: bool,
}

/// The posts under one start. The senders of a pair can each have their own.
#[derive(Debug)]
struct Series {
    last: OldPost,
    /// The latest end that the alert has had, as far as this series knows.
    latest_end: Timestamp,
    /// The end of its first post.
    first_end: Timestamp,
    /// How many posts in a row each had a later end than all before them.
    length: u8,
    /// The senders of those posts, each as one bit that its hash selects.
    senders: u64,
    /// Whether one of them has made two of those posts.
    has_renewal: bool,
    /// By how much the last of them advanced the end.
    advance: Duration,
}

/// How a post continues its series.
#[derive(Clone, Copy)]
enum Progress {
    Began,
    /// The end has advanced, but not often enough.
    Advanced,
    /// The end keeps advancing, by this much in the last two posts.
    KeepsAdvancing(Duration),
    Copied,
    Stopped,
}

impl OldPost {
    pub(super) fn new(now: Timestamp, start: Timestamp, end: Timestamp, url: &str) -> Self {
        Self { start, end, sender: xxh64(url.as_bytes()), arrived_at: now }
    }

    const fn sender_bit(self) -> u64 {
        1 << (self.sender % 64)
    }

    /// Returns the last post of a stored alert, if its end was old.
    fn stored(alert: &Alert) -> Option<Self> {
        let Alert { starts_at, ends_at, updated_at, generator_url, .. } = alert;
        (ends_at.at + OLD_END_AGE < *updated_at)
            .then(|| Self::new(*updated_at, starts_at.at, ends_at.at, generator_url))
    }
}

impl Series {
    fn new(first: OldPost, latest_end: Timestamp) -> Self {
        Self {
            last: first,
            latest_end: latest_end.max(first.end),
            first_end: first.end,
            length: 1,
            senders: first.sender_bit(),
            has_renewal: false,
            advance: Duration::ZERO,
        }
    }

    fn add(&mut self, post: OldPost) -> Progress {
        let last = self.last;
        if post.end > self.latest_end {
            let advance = post.end.since(last.end);
            let both = self.advance + advance;
            *self = Self {
                last: post,
                latest_end: post.end,
                first_end: self.first_end,
                length: self.length.saturating_add(1),
                senders: self.senders | post.sender_bit(),
                has_renewal: self.has_renewal || self.senders & post.sender_bit() != 0,
                advance,
            };
            // A sender can put a time or a value into its URL, and then never looks the same.
            let is_one_sender =
                self.has_renewal || post.end.since(self.first_end) > REPLICA_SPREAD_MAX;
            let is_firing = self.length >= ADVANCING_ENDS_MIN && is_one_sender;
            return if is_firing { Progress::KeepsAdvancing(both) } else { Progress::Advanced };
        }
        if post.end > last.end {
            // The next replica resends its resolution.
            *self = Self::new(post, self.latest_end);
            return Progress::Advanced;
        }
        let is_from_twin =
            post.sender != last.sender || post.arrived_at.since(last.arrived_at) < COPY_WITHIN;
        if post.end == last.end && is_from_twin {
            return Progress::Copied;
        }
        *self = Self::new(post, self.latest_end);
        Progress::Stopped
    }
}

impl Posts {
    /// Adds a post of an alert that senders have resolved with ends up to `resolved_at`.
    fn add(&mut self, post: OldPost, resolved_at: Timestamp) -> Progress {
        if let Some(series) = self.series.iter_mut().find(|series| series.last.start == post.start)
        {
            return series.add(post);
        }
        if self.series.len() == SERIES_MAX {
            self.series.remove(0);
        }
        self.series.reserve_exact(1);
        self.series.push(Series::new(post, resolved_at));
        Progress::Began
    }
}

impl OldEnds {
    /// Takes the first post of an alert at a cluster member. It is [`Meaning::Undecided`].
    pub(super) fn on_new(&mut self, now: Instant, id: AlertId, post: OldPost) {
        let series = Vec::from([Series::new(post, post.end)]);
        self.by_alert.insert(id, Posts { series, may_fire_at_peers: true, is_revived: false });
        self.waits.set(id, now + REPEAT_WAIT_MAX);
    }

    /// Takes a post of a stored alert.
    pub(super) fn on_post(
        &mut self,
        now: Now,
        (id, entry): (AlertId, &Entry),
        post: OldPost,
        resolve_timeout: Duration,
    ) -> Meaning {
        // The stored alert stands for the first post, so that a plain resolution needs no state.
        let posts = self.by_alert.entry(id).or_insert_with(|| Posts {
            series: Vec::from_iter(
                OldPost::stored(&entry.alert).map(|first| Series::new(first, first.end)),
            ),
            ..Posts::default()
        });
        let fires = posts.is_revived && !entry.alert.is_resolved(now.wall);
        let is_resolved = firing::is_posted_resolved(&entry.alert);
        let resolved_at = if is_resolved { entry.alert.ends_at.at } else { Timestamp::ZERO };
        let meaning = match posts.add(post, resolved_at) {
            Progress::KeepsAdvancing(two_intervals) => {
                // Prometheus makes a post valid for four intervals.
                let validity = two_intervals.saturating_mul(2).min(RENEWABLE_EXPIRY_MAX);
                Meaning::Firing(now.wall + validity.max(resolve_timeout))
            }
            Progress::Stopped => Meaning::Resolved,
            // The first posts of a second or a restarted sender do not end the firing.
            Progress::Began | Progress::Advanced | Progress::Copied if fires => {
                Meaning::Firing(entry.alert.ends_at.at)
            }
            _ if entry.watch == Watch::AwaitsRepeat => Meaning::Undecided,
            Progress::Began if posts.may_fire_at_peers => {
                self.waits.set(id, now.instant + REPEAT_WAIT_MAX);
                Meaning::Undecided
            }
            Progress::Began | Progress::Advanced | Progress::Copied => Meaning::Resolved,
        };
        posts.is_revived = matches!(meaning, Meaning::Firing(_));
        if meaning != Meaning::Undecided {
            self.waits.clear(id);
        }
        meaning
    }

    /// Forgets an alert that is gone, or was posted with a current end.
    pub(super) fn remove(&mut self, id: AlertId) {
        self.by_alert.remove(&id);
        self.waits.clear(id);
    }

    pub(super) fn next_at(&self) -> Option<Instant> {
        self.waits.next_at()
    }

    /// Takes the next alert that has waited long enough for an end to repeat.
    pub(super) fn pop_due(&mut self, now: Instant) -> Option<AlertId> {
        self.waits.pop_due(now).map(|(_, id)| id)
    }
}
