//! The definition of a firing: one uninterrupted period in which an alert fires.
//!
//! A firing ends on evidence: a posted resolution, an expiry while a server ran, or a peer's record
//! of either. A changed `startsAt` is no evidence, because the senders of a pair disagree about it
//! and a restart of a sender resets it. The exception is a time in which no server ran.
//!
//! Whatever lasts for one firing, such as an acknowledgement, knows when it began and keeps an
//! [`End`]. `Evidence::apply` is the only function that changes that.

use core::time::Duration;

use campana_base::{
    id::AlertId,
    time::{Stamp, Timestamp},
};
use campana_labels::Labels;
use serde::{Deserialize, Serialize};

use super::{Alert, Change, Entry, PostedRef, Watch};

/// How far apart the times can be at which members record the same post.
pub const POST_SPREAD: Duration = Duration::from_secs(2);

/// Posts within this time count as one: a sender retries, or posts to each member in turn.
pub const SAME_POST_WITHIN: Duration = Duration::from_secs(10);

/// How long a routine resend may stay unwritten, so that a quiet server syncs once a minute.
pub const RESEND_WRITE_DELAY: Duration = Duration::from_secs(60);

/// The longest validity period of a routine resend. A restart extends an alert by no more.
pub const RESENT_VALIDITY_MAX: Duration = Duration::from_secs(15 * 60);

/// By how much the validity period may grow from one routine resend to the next.
const RESEND_JITTER: Duration = Duration::from_secs(1);

/// The effect of a post on an alert's firing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transition {
    /// The alert was not known. It may be firing or resolved.
    New,
    /// It keeps firing.
    Renewed,
    /// It fires again after this end.
    Refired(End),
    /// It is resolved, and may have been before.
    Resolved(Option<End>),
}

/// The result of a post.
#[derive(Clone, Debug)]
pub struct Update {
    /// The stored alert.
    pub id: AlertId,
    /// The effect of the post on the alert's firing.
    pub transition: Transition,
    /// How much the post changed the alert.
    pub change: Change,
    /// The stored alert before the post.
    pub before: LastPost,
    /// The end that the alert has now.
    pub ends_at: Timestamp,
    /// Whether it is a routine resend of the last post.
    pub is_resend: bool,
    /// Whether the generator URL names another sender of the same rule. `change` ignores that.
    pub(crate) has_new_sender: bool,
    /// Whether the alert had expired only here, so that it continues its firing.
    pub was_kept_by_peer: bool,
    /// The annotations that the post replaced. For `change`, that counts like a later end.
    pub old_annotations: Option<Labels>,
}

/// A stored alert before a post. It has default values for a new one.
#[derive(Clone, Copy, Debug, Default)]
pub struct LastPost {
    /// When the alert was last posted.
    pub at: Timestamp,
    /// The start that the alert had.
    pub starts_at: Timestamp,
    /// The end that the alert had.
    pub ends_at: Timestamp,
    /// Whether the process has been stopped or paused since.
    pub is_restored: bool,
    /// Why the engine followed the alert's posts.
    pub watch: Watch,
}

/// The end of a firing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct End {
    /// When the alert stopped firing.
    pub at: Timestamp,
    /// The time of the newest evidence for or against it.
    pub seen_at: Timestamp,
    /// How certain the end is.
    pub status: Status,
    /// Why the firing ended.
    pub cause: Cause,
}

/// Why a firing ended. History stores it, so variants are only ever appended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Cause {
    /// A sender resolved the alert.
    Resolved,
    /// No sender renewed it.
    Expired,
    /// It started again after a time in which no server ran.
    Restarted,
    /// It goes on, but its team has ended one acknowledgement for it.
    Released,
}

/// How certain an end is. For the count of an escalation, only its first receiver matters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Status {
    /// No receiver has got the resolution.
    Unsent,
    /// A post has shown that the firing never ended.
    Revoked,
    /// A receiver has got the resolution, which makes the end final.
    Sent,
}

/// A fact about an alert's firing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Evidence {
    /// The alert was found resolved.
    Ended(End),
    /// It was posted as firing after this end, with this start if the sender gave one.
    Refired(End, Option<Timestamp>),
    /// It has resolved and fired again with this start, and no flush has seen that. Only the record
    /// of a message takes this, since nobody gets a new one.
    Flapped(Timestamp),
    /// It was posted as firing since this time.
    FiresSince(Timestamp),
    /// A receiver has got a notification from this time, in which the alert is resolved.
    ResolutionSent(Timestamp),
    /// Somebody has escalated the current firing by hand, so no earlier one may come back.
    Escalated,
}

impl Update {
    /// Returns the change, including one of the sender.
    pub const fn exact_change(&self) -> Change {
        if self.has_new_sender { Change::Life } else { self.change }
    }
}

impl Transition {
    /// Classifies a post of a known alert, after which the alert `fires` or not.
    #[inline]
    pub(super) fn of(old: &Alert, fires: bool, now: Timestamp) -> Self {
        match (End::of(old, now), fires) {
            (None, true) => Self::Renewed,
            (Some(end), true) => Self::Refired(end),
            (end, false) => Self::Resolved(end),
        }
    }
}

impl LastPost {
    #[inline]
    pub(super) const fn of(entry: &Entry) -> Self {
        let (at, starts_at) = (entry.alert.updated_at, entry.alert.starts_at.at);
        Self {
            at,
            starts_at,
            ends_at: entry.alert.ends_at.at,
            is_restored: entry.restored.is_unconfirmed,
            watch: entry.watch,
        }
    }

    /// Returns whether a renewal with these times is one that a restart can do without: the alert
    /// would be extended by as much, and the start would not look like a new one.
    #[inline]
    pub(super) fn is_resent(self, start: Option<Stamp>, end: Timestamp, now: Timestamp) -> bool {
        !self.is_restored
            && end <= now + RESENT_VALIDITY_MAX
            && end.as_nanos().saturating_sub(self.ends_at.as_nanos())
                <= (now + RESEND_JITTER).as_nanos().saturating_sub(self.at.as_nanos())
            && start
                .is_none_or(|it| it.at == self.starts_at || it.at + RESEND_WRITE_DELAY < self.at)
    }

    /// Returns the end that a post with this start shows, provided that no server ran at some time
    /// after this post.
    #[inline]
    pub fn end_during_downtime(self, start: Timestamp, now: Timestamp) -> Option<End> {
        // A sender's clock may be ahead, so that an unchanged start is later than the post.
        (self.is_restored && start > self.at.max(self.starts_at))
            .then(|| End::new(self.at, start.min(now), Cause::Restarted))
    }
}

impl End {
    /// Returns an end with the status [`Status::Unsent`].
    pub const fn new(at: Timestamp, seen_at: Timestamp, cause: Cause) -> Self {
        Self { at, seen_at, status: Status::Unsent, cause }
    }

    /// Returns the end of an alert that is resolved.
    #[inline]
    pub fn of(alert: &Alert, now: Timestamp) -> Option<Self> {
        alert.is_resolved(now).then(|| {
            let cause = if is_posted_resolved(alert) { Cause::Resolved } else { Cause::Expired };
            Self::new(alert.ends_at.at, alert.ends_at.at.max(alert.updated_at), cause)
        })
    }

    /// Returns the end of any earlier firing of an alert that was unknown here. It has expired if
    /// this server has been running for a whole validity period before the start.
    pub fn before(alert: &Alert, running_since: Timestamp) -> Option<Self> {
        let at = start(alert) - alert.ends_at.at.since(alert.updated_at);
        (at >= running_since).then_some(Self::new(at, at, Cause::Expired))
    }

    /// Returns whether the firing is over.
    pub fn holds(self) -> bool {
        self.status != Status::Revoked
    }

    /// Orders two members' records of the same end: the greater one wins.
    pub fn rank(self) -> impl Ord {
        (self.status == Status::Sent, self.seen_at, self.status, self)
    }
}

impl Evidence {
    /// Returns the new end of the firing that was in progress at `began`, if this evidence changes
    /// the `known` one.
    pub(crate) fn apply(self, known: Option<End>, began: Timestamp, now: Timestamp) -> Option<End> {
        match (self, known) {
            (_, Some(End { status: Status::Sent, .. })) => None,
            (Self::Ended(end), _) => {
                let is_news = known.is_none_or(|it| !it.holds() && it.seen_at <= end.seen_at);
                // A resolution with an earlier time is backdated, or about an earlier firing. In
                // the second case the next post revokes it.
                (is_news && began <= end.seen_at).then(|| End { at: end.at.max(began), ..end })
            }
            (Self::Refired(end, start), _) => {
                let new = Self::Ended(end).apply(known, began, now);
                let new = new.map(|it| End { seen_at: now, ..it });
                match start.and_then(|at| Self::FiresSince(at).apply(new.or(known), began, now)) {
                    // The end was never recorded, so there is nothing to revoke.
                    Some(_) if new.is_some() => None,
                    revoked => revoked.or(new),
                }
            }
            // With the oldest `seen_at`, it loses a merge with the end that a peer's flush found.
            (Self::Flapped(start), _) => known.is_none_or(|it| !it.holds()).then(|| End {
                status: Status::Revoked,
                ..End::new(start.max(now), known.map_or(began, |it| it.seen_at), Cause::Resolved)
            }),
            (Self::FiresSince(start), Some(end)) => (end.holds() && start < end.at.max(began))
                .then(|| End { status: Status::Revoked, seen_at: now.max(end.seen_at), ..end }),
            (Self::ResolutionSent(at), Some(end)) => {
                (began < end.at && end.at <= at).then_some(End { status: Status::Sent, ..end })
            }
            (Self::Escalated, Some(end)) => {
                end.holds().then_some(End { status: Status::Sent, ..end })
            }
            (Self::FiresSince(_) | Self::ResolutionSent(_) | Self::Escalated, None) => None,
        }
    }
}

/// Returns the start that the sender of a post gave.
#[inline]
pub fn posted_start(posted: &PostedRef<'_>) -> Option<Stamp> {
    posted.starts_at.filter(|it| !it.at.is_zero())
}

/// Returns whether an alert's start says anything. One that is posted with only an end gets that as
/// its start too.
pub fn has_start(alert: &Alert) -> bool {
    alert.starts_at.at != alert.ends_at.at
}

/// Returns the latest time at which an alert's firing can have started. An alert that is posted
/// with only an end gets that as its start, which lies in the future.
pub fn start(alert: &Alert) -> Timestamp {
    alert.starts_at.at.min(alert.updated_at)
}

/// As [`start`], for the earliest time. If that is the time of a post, other members got the same
/// post a little earlier or later.
pub fn earliest_start(alert: &Alert) -> Timestamp {
    if alert.starts_at.at < alert.updated_at {
        alert.starts_at.at
    } else {
        alert.updated_at - POST_SPREAD
    }
}

/// Returns whether an alert's current firing started at or before `at`, or at an unknown time.
pub fn started_by(entry: &Entry, at: Timestamp) -> bool {
    !started_after(&entry.alert, at)
}

/// Returns whether an alert's current firing is known to have started after `at`.
pub fn started_after(alert: &Alert, at: Timestamp) -> bool {
    at < alert.starts_at.at && alert.starts_at.at <= alert.updated_at
}

/// Returns the time of the newest fact about a resolved alert. One that merely expired is known
/// only up to its last post.
pub fn known_until(alert: &Alert) -> Timestamp {
    alert.ends_at.at.min(alert.updated_at)
}

/// Returns whether a resolved alert was posted as resolved, and did not merely expire.
pub fn is_posted_resolved(alert: &Alert) -> bool {
    alert.ends_at.at <= alert.updated_at
}
