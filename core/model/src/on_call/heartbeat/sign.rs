//! The last sign of a heartbeat's job, and the rules for merging those of members.

use campana_base::time::{Timestamp, earliest};

use crate::{
    nflog::notified::next,
    on_call::{
        job_result::Failure,
        record::{Content, ON_CALL_RETENTION, Record},
    },
};

/// The time from which a heartbeat's timeout counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Sign {
    /// When it was first configured, if it was never seen.
    Configured(Timestamp),
    /// Its last beat.
    Beat(Timestamp),
    /// Its job has reported a failure since the last beat.
    Failed {
        /// The last report.
        at: Timestamp,
        /// The start of the alert: the first report, or a timeout before that.
        since: Timestamp,
        /// The last beat.
        beat: Option<Timestamp>,
        /// When it was first configured, if there is no beat. Earlier releases did not record it.
        configured: Option<Timestamp>,
        /// What the last report said.
        failure: Failure,
    },
}

impl Sign {
    /// Returns the time of the configuration, the last beat or the last failure report.
    pub const fn at(&self) -> Timestamp {
        let (Self::Configured(at) | Self::Beat(at) | Self::Failed { at, .. }) = self;
        *at
    }

    /// Returns whether the job has reported a failure since its last beat.
    pub const fn is_failure(&self) -> bool {
        matches!(self, Self::Failed { .. })
    }

    /// Returns the time of the last beat; `None` if there never was one.
    pub const fn beat(&self) -> Option<Timestamp> {
        match self {
            Self::Configured(_) => None,
            Self::Beat(at) => Some(*at),
            Self::Failed { beat, .. } => *beat,
        }
    }

    /// Returns the time of the first configuration, if it is known and the job has sent no beat.
    const fn configured(&self) -> Option<Timestamp> {
        match self {
            Self::Configured(at) => Some(*at),
            Self::Beat(_) => None,
            Self::Failed { configured, .. } => *configured,
        }
    }

    /// Returns the sign after a `failure` that was reported `at` a time, and whose alert has the
    /// start `since`.
    pub const fn failed(&self, at: Timestamp, since: Timestamp, failure: Failure) -> Self {
        Self::Failed { at, since, beat: self.beat(), configured: self.configured(), failure }
    }

    /// Returns the sign that is left when a failure is cleared without a beat.
    pub const fn without_failure(&self) -> Self {
        match *self {
            Self::Beat(at) | Self::Failed { beat: Some(at), .. } => Self::Beat(at),
            Self::Configured(at)
            | Self::Failed { configured: Some(at), .. }
            | Self::Failed { since: at, .. } => Self::Configured(at),
        }
    }

    /// Moves a time that is in the future to `now`.
    pub fn at_most(&self, now: Timestamp) -> Self {
        match self.clone() {
            Self::Configured(at) => Self::Configured(at.min(now)),
            Self::Beat(at) => Self::Beat(at.min(now)),
            Self::Failed { at, since, failure, .. } => {
                self.failed(at.min(now), since.min(now), failure)
            }
        }
    }

    /// Returns the last beat of the two or, without a beat, the first configuration. A failure
    /// is ordered by whether the `other` record `has_won`, which clock skew does not affect.
    pub fn merge(&self, other: &Self, has_won: bool) -> Self {
        match (self, other) {
            // A beat at any member shows that the job runs.
            (Self::Beat(own), Self::Beat(theirs)) => Self::Beat(*own.max(theirs)),
            // A member that joins later must not delay the first timeout.
            (Self::Configured(own), Self::Configured(theirs)) => Self::Configured(*own.min(theirs)),
            // The time of the configuration matters only until the job reports.
            (Self::Configured(_), Self::Beat(at)) | (Self::Beat(at), Self::Configured(_)) => {
                Self::Beat(*at)
            }
            // The last report, or a later request to clear it, says whether the job has failed.
            (Self::Failed { .. }, _) | (_, Self::Failed { .. }) => {
                if has_won {
                    other.after(self)
                } else {
                    self.after(other)
                }
            }
        }
    }

    /// Completes a failure with an `earlier` sign that its member may not have known. The alert
    /// starts with the first failure that no beat has followed.
    fn after(&self, earlier: &Self) -> Self {
        let Self::Failed { at, since, beat, configured, failure } = self.clone() else {
            return self.beat().or(earlier.beat()).map_or_else(|| self.clone(), Self::Beat);
        };
        let beat = beat.max(earlier.beat());
        let earlier_since = if let Self::Failed { since, .. } = earlier { *since } else { since };
        let starts = [since, earlier_since].into_iter().filter(|start| Some(*start) > beat);
        let since = starts.fold(at, Ord::min);
        let configured = earliest(configured, earlier.configured());
        let configured = configured.filter(|first| beat.is_none() && *first <= since);
        Self::Failed { at, since, beat, configured, failure }
    }

    /// Returns the sign in a heartbeat's record; `None` for any other record.
    pub const fn of(record: &Record) -> Option<&Self> {
        if let Content::Heartbeat(sign) = &record.content { Some(sign) } else { None }
    }

    /// Returns the record. That of a beat replaces `old`, and any replaces a failure.
    pub fn to_record(&self, now: Timestamp, old: Option<&Record>) -> Record {
        let cleared = old.filter(|old| Self::of(old).is_some_and(Self::is_failure));
        let timestamp = match *self {
            Self::Configured(_) if let Some(old) = cleared => next(old.timestamp),
            Self::Beat(at) | Self::Failed { at, .. } => {
                old.map_or(at, |old| at.max(next(old.timestamp)))
            }
            // The later timestamp wins a merge, also on members that only pass records on. This
            // one is on the first day of 1970, so that it loses to every beat, and is the later
            // the earlier the heartbeat was configured.
            Self::Configured(at) => {
                let (seconds, _) = at.parts();
                Timestamp::from_micros((1 << 34) - seconds)
            }
        };
        Record::new(timestamp, now + ON_CALL_RETENTION, Content::Heartbeat(self.clone()))
    }
}
