//! When silences muted alerts, and how their versions differ.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use core::ops::Range;

use campana_base::time::Timestamp;
use campana_model::silence::Silence;

use super::{
    AlertIndex, EventKind, HistoryFilter, RecordedHistory, SilenceIndex, timeline::AuditAccess,
};

/// Something has happened to a silence.
#[derive(Clone, Copy, Debug)]
pub struct SilenceEvent<'a> {
    /// The silence afterwards. Its author is not necessarily the user who has changed it.
    pub silence: &'a Silence,
    /// What has happened.
    pub change: SilenceChange,
    /// The user who has changed it, if the audit trail has them and may be read.
    pub user: Option<&'a str>,
}

/// What has happened to a silence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SilenceChange {
    /// History has no earlier version.
    Created,
    /// It has got a later end.
    Extended,
    /// It has got an earlier end, which is still to come.
    Shortened,
    /// It has changed, and kept its end.
    Edited,
    /// Somebody has ended it early.
    Expired,
    /// It has reached its end.
    RanOut,
}

/// One silence has muted one firing.
pub(super) struct SilencedFiring {
    pub(super) alert: AlertIndex,
    /// The version that applied when it began to.
    pub(super) version: SilenceIndex,
    /// From then until the end of the firing, of the query's period or of history.
    pub(super) period: Range<Timestamp>,
}

/// The versions of all silences.
#[derive(Debug)]
pub struct SilenceVersions<'a> {
    history: &'a RecordedHistory,
    /// Those of each silence by its ID, oldest first. Each file repeats the current one, which is
    /// listed once.
    by_id: BTreeMap<&'a str, Vec<SilenceIndex>>,
    /// Who has made each version, by the audit trail.
    users: BTreeMap<SilenceIndex, &'a str>,
}

impl SilenceChange {
    /// Returns the change as a verb in the past tense.
    pub const fn verb(self) -> &'static str {
        match self {
            Self::Created => "created",
            Self::Extended => "extended",
            Self::Shortened => "shortened",
            Self::Edited => "changed",
            Self::Expired => "expired",
            Self::RanOut => "ran out",
        }
    }
}

impl<'a> SilenceVersions<'a> {
    /// Collects them. With `access`, it also finds who has made each.
    pub fn of(history: &'a RecordedHistory, access: AuditAccess) -> Self {
        let mut by_id = BTreeMap::<_, Vec<SilenceIndex>>::new();
        for (index, silence) in history.silences() {
            let known = by_id.entry(&*silence.id.0).or_default();
            let is_new =
                |last: &SilenceIndex| history.silence(*last).updated_at != silence.updated_at;
            known.extend(known.last().is_none_or(is_new).then_some(index));
        }
        let users = if access == AuditAccess::Granted { users(history) } else { BTreeMap::new() };
        Self { history, by_id, users }
    }

    /// Returns how a version differs from the one before it.
    pub(super) fn event(&self, index: SilenceIndex) -> SilenceEvent<'a> {
        let silence = self.history.silence(index);
        let previous = self.versions(index).iter().rfind(|other| **other < index);
        let change = match previous.map(|other| self.history.silence(*other).ends_at) {
            _ if silence.ends_at <= silence.updated_at => SilenceChange::Expired,
            None => SilenceChange::Created,
            Some(ends_at) if ends_at < silence.ends_at => SilenceChange::Extended,
            Some(ends_at) if ends_at > silence.ends_at => SilenceChange::Shortened,
            Some(_) => SilenceChange::Edited,
        };
        SilenceEvent { silence, change, user: self.users.get(&index).copied() }
    }

    /// Returns the changes and the ends of silences while they muted some firings, each once.
    pub(super) fn changes_during(
        &self,
        silenced: &[SilencedFiring],
    ) -> Vec<(Timestamp, SilenceEvent<'a>)> {
        let (mut changed, mut ended) = (BTreeSet::new(), BTreeSet::new());
        for SilencedFiring { version, period, .. } in silenced {
            let all = self.versions(*version);
            let later = all.iter().copied().filter(|other| other > version);
            changed.extend(
                later.filter(|other| self.history.silence(*other).updated_at <= period.end),
            );
            let last = *all.last().expect("a silence has a version");
            let Silence { ends_at, updated_at, .. } = self.history.silence(last);
            ended.extend((updated_at < ends_at && period.contains(ends_at)).then_some(last));
        }
        let changes = changed.into_iter().map(|index| self.event(index));
        let ends = ended.into_iter().map(|index| {
            let silence = self.history.silence(index);
            (silence.ends_at, SilenceEvent { silence, change: SilenceChange::RanOut, user: None })
        });
        let all = changes.map(|event| (event.silence.updated_at, event)).chain(ends);
        // As precise as the events that follow at the same instant.
        all.map(|(at, event)| (Timestamp::from_micros(at.as_micros()), event)).collect()
    }

    fn versions(&self, index: SilenceIndex) -> &[SilenceIndex] {
        &self.by_id[&*self.history.silence(index).id.0]
    }

    /// Returns the version of a silence that applied at a time, or else its first.
    pub fn at(&self, index: SilenceIndex, at: Timestamp) -> SilenceIndex {
        let all = self.versions(index);
        *all.iter().rfind(|other| self.history.silence(**other).updated_at <= at).unwrap_or(&all[0])
    }
}

/// Returns who has made each version. A request writes its version and its audit record at the same
/// instant, and a version from a peer has no record.
fn users(history: &RecordedHistory) -> BTreeMap<SilenceIndex, &str> {
    let trail = history.audit_trail(&HistoryFilter::default()).into_iter();
    let by_change = BTreeMap::from_iter(trail.filter_map(|(at, record)| {
        Some(((at, record.changed_silence()?), record.user.as_deref()?))
    }));
    let events = history.events().iter().take_while(|_| !by_change.is_empty());
    let made = events.filter_map(|event| match event.kind {
        EventKind::Silence(index, false) => {
            Some((index, *by_change.get(&(event.at, &*history.silence(index).id.0))?))
        }
        _ => None,
    });
    made.collect()
}

impl RecordedHistory {
    /// Returns the firings that a silence has muted within the period of a query.
    pub(super) fn silenced_firings(
        &self,
        query: &HistoryFilter,
        versions: &SilenceVersions<'_>,
    ) -> Vec<SilencedFiring> {
        let until = query.until.unwrap_or(Timestamp::MAX).min(self.recorded_until());
        let mut all = Vec::new();
        for (episode, recorded_at) in self.recorded_episodes(query) {
            let ended_at = episode.ended_at.unwrap_or(Timestamp::MAX);
            for last in episode.silences {
                let silence = self.silence(last);
                let at = silence.starts_at.max(recorded_at);
                if at <= until && at.max(query.since) < silence.ends_at.min(ended_at) {
                    let (version, period) = (versions.at(last, at), at..until.min(ended_at));
                    all.push(SilencedFiring { alert: episode.alert, version, period });
                }
            }
        }
        all
    }
}
