//! What muted the alerts in history: silences, inhibiting alerts, windows and time intervals.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    vec::Vec,
};

use campana_base::time::Timestamp;

use super::{
    AlertIndex, EventKind, HistoryFilter, Record, RecordedHistory, SilenceIndex,
    detail::{Detail, MuteCause},
    silence_changes::{SilenceVersions, SilencedFiring},
    timeline::AuditAccess,
};

/// An alert was muted.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mute {
    /// When the mute began, or when a flush found it.
    pub at: Timestamp,
    /// The alert.
    pub alert: AlertIndex,
    /// What muted it.
    pub source: MuteSource,
}

/// What muted an alert.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MuteSource {
    /// A silence, in the version of that time.
    Silence(SilenceIndex),
    /// Anything else.
    Other(MuteCause),
}

impl MuteCause {
    /// Returns the words that follow "muted" or "inhibited".
    pub fn describe(&self) -> String {
        match self {
            Self::Inhibition(_, subject) => format!("by {subject}"),
            Self::Window(name) => format!("by the maintenance window {name}"),
            Self::Intervals { names, is_outside: true, .. } => {
                format!("outside {}", names.join(" and "))
            }
            Self::Intervals { names, .. } => format!("by {}", names.join(" and ")),
        }
    }

    /// Returns the receiver that the mute is limited to, if any.
    pub fn receiver(&self) -> Option<&str> {
        match self {
            Self::Intervals { receiver, .. } => Some(receiver),
            Self::Inhibition(..) | Self::Window(_) => None,
        }
    }
}

impl MuteSource {
    /// Returns whether the mute matters to the receivers of a query. A query for a receiver's
    /// notifications alone does not ask about the mutes of all alerts.
    pub fn concerns(&self, query: &HistoryFilter) -> bool {
        let Some(pattern) = &query.receiver else { return true };
        let receiver = match self {
            Self::Other(cause) => cause.receiver(),
            Self::Silence(_) => None,
        };
        receiver.map_or(query.is_about_some(), |name| pattern.is_match(name.as_bytes()))
    }
}

impl RecordedHistory {
    /// Returns the mutes of the alerts of a query, oldest first. They include those from before its
    /// period that were not lifted. The files must have been read with [`read`](Self::read).
    #[doc(hidden)]
    pub fn select_mutes(&self, query: &HistoryFilter) -> Vec<Mute> {
        let versions = SilenceVersions::of(self, AuditAccess::Denied);
        self.select_mutes_with(query, &self.silenced_firings(query, &versions))
    }

    /// As [`select_mutes`](Self::select_mutes), given the firings that silences have muted.
    pub(super) fn select_mutes_with(
        &self,
        query: &HistoryFilter,
        silenced: &[SilencedFiring],
    ) -> Vec<Mute> {
        let period = query.since..=query.until.unwrap_or(Timestamp::MAX);
        let by_hash = self.selected_by_hash(query);
        let mut all = Vec::from_iter(silenced.iter().map(|firing| Mute {
            at: firing.period.start,
            alert: firing.alert,
            source: MuteSource::Silence(firing.version),
        }));
        let mut add = |at, cause: &MuteCause, hash: &u64| {
            let source = || MuteSource::Other(cause.clone());
            all.extend(by_hash.get(hash).map(|&alert| Mute { at, alert, source: source() }));
        };
        for (hash, causes) in self.lasting_mutes(query.since) {
            causes.into_iter().for_each(|(cause, at)| add(at, cause, &hash));
        }
        for (at, cause, hashes) in self.mutes().filter(|(at, ..)| period.contains(at)) {
            hashes.iter().for_each(|hash| add(at, cause, hash));
        }
        all.retain(|mute| mute.source.concerns(query));
        all.sort();
        all
    }

    /// Repeats at a time the earlier mutes that were not lifted, so that an excerpt which begins
    /// then has them.
    #[doc(hidden)]
    pub fn restate_mutes(&mut self, at: Timestamp) {
        let mut by_cause = BTreeMap::<MuteCause, Vec<u64>>::new();
        for (hash, causes) in self.lasting_mutes(at) {
            for cause in causes.into_keys() {
                by_cause.entry(cause.clone()).or_default().push(hash);
            }
        }
        self.insert_details(at, by_cause.into_iter().map(|(cause, all)| Detail::Muted(cause, all)));
    }

    /// Returns when flushes found alerts muted, with the hashes of those alerts. On a server, the
    /// files must have been read for a fingerprint, and the mutes are those of that alert.
    fn mutes(&self) -> impl Iterator<Item = (Timestamp, &MuteCause, &[u64])> {
        self.details().filter_map(|(at, detail)| match detail {
            Detail::Muted(cause, hashes) => Some((at, cause, &**hashes)),
            _ => None,
        })
    }

    /// Returns the last records of the mutes from before a time, by the hashes of alerts that still
    /// fire. The end of a mute is not recorded, but a delivered notification shows it.
    fn lasting_mutes(&self, time: Timestamp) -> BTreeMap<u64, BTreeMap<&MuteCause, Timestamp>> {
        let mut lasting = BTreeMap::<u64, BTreeMap<_, _>>::new();
        if time <= Timestamp::EPOCH {
            return lasting;
        }
        let hash_of = |alert: AlertIndex| self.labels(alert).nflog_hash();
        for (_, record) in (0..self.file_count()).flat_map(|file| self.records(file)) {
            match record {
                Record::Detail(at, Detail::Muted(cause, hashes)) if at < time => {
                    for hash in hashes {
                        lasting.entry(*hash).or_default().insert(cause, at);
                    }
                }
                Record::Event(event) if event.at < time && !lasting.is_empty() => {
                    match event.kind {
                        EventKind::Ends { alert, .. } => _ = lasting.remove(&hash_of(alert)),
                        EventKind::Notification(index)
                            if self.notification(index).is_delivered() =>
                        {
                            let sent = self.notification(index);
                            let receivers = Vec::from_iter(self.receivers_of(sent));
                            let is_other = |name: &str| receivers.iter().all(|own| own != name);
                            for (alert, _) in self.notified_alerts(sent) {
                                if let Some(causes) = lasting.get_mut(&hash_of(*alert)) {
                                    causes
                                        .retain(|cause, _| cause.receiver().is_some_and(is_other));
                                }
                            }
                        }
                        _ => {}
                    }
                }
                Record::Detail(..) | Record::Event(_) => {}
            }
        }
        // An alert that resolved during a gap has no record of that.
        let moment = HistoryFilter { since: time, until: Some(time), ..HistoryFilter::default() };
        let episodes = self.recorded_episodes(&moment);
        let firing =
            BTreeSet::from_iter(episodes.iter().map(|(episode, _)| hash_of(episode.alert)));
        lasting.retain(|hash, _| firing.contains(hash));
        lasting
    }
}
