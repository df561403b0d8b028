//! Searches history for the events and firing episodes that a query selects.

use alloc::{collections::BTreeSet, string::String, vec::Vec};
use core::cell::LazyCell;

use campana_base::time::Timestamp;
use campana_labels::{Labels, Regex, contains_ignore_case};

use super::{
    format::{Lifecycle, Resolution},
    query::HistoryFilter,
    read::{
        AlertIndex, Event, EventKind, NotificationIndex, NotificationRecord, PerAlert,
        RecordedHistory, SilenceIndex, Text,
    },
};

/// The kinds of events, by their names in queries.
pub const KINDS: [&str; 8] =
    ["firing", "resolved", "notification", "silence", "configuration", "member", "start", "stop"];

/// One firing episode of an alert, from its start to its resolution.
#[derive(Clone, Debug)]
pub struct Episode {
    /// The alert.
    pub alert: AlertIndex,
    /// Its latest annotations.
    pub annotations: Text,
    /// When it started firing.
    pub starts_at: Timestamp,
    /// When it resolved; `None` while it fires.
    pub ended_at: Option<Timestamp>,
    /// The delivered notifications that included it.
    pub delivered: Vec<NotificationIndex>,
    /// The number of failed notifications that included it.
    pub failed: u32,
    /// The last versions of the silences that muted it for some time.
    pub silences: Vec<SilenceIndex>,
}

impl EventKind {
    /// Returns the name of the event's kind.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Fires { .. } => KINDS[0],
            Self::Ends { .. } => KINDS[1],
            Self::Notification(_) => KINDS[2],
            Self::Silence(..) => KINDS[3],
            Self::Config(..) => KINDS[4],
            Self::Member(..) => KINDS[5],
            Self::Run(_, _, Lifecycle::Starts | Lifecycle::GoesOn) => KINDS[6],
            Self::Run(_, _, Lifecycle::Stops) => KINDS[7],
            Self::Clock(_) | Self::Whole(_) => "",
        }
    }
}

/// Returns whether a string contains all `words`, which must be lowercase.
pub(super) fn contains_words(text: &str, words: &[String]) -> bool {
    words.iter().all(|word| contains_ignore_case(text.as_bytes(), word.as_bytes()))
}

/// Returns whether labels contain all `words`: in a name, in a value, or as `name=value`.
fn labels_contain_words(labels: &Labels, words: &[String]) -> bool {
    words.iter().all(|word| {
        let has = |text: &[u8]| contains_ignore_case(text, word.as_bytes());
        labels.iter_bytes().any(|(name, value)| {
            has(name) || has(value) || word.contains('=') && has(&[name, b"=", value].concat())
        })
    })
}

impl RecordedHistory {
    /// Returns, for each alert, whether the query selects it.
    pub(super) fn selected(&self, query: &HistoryFilter) -> PerAlert<bool> {
        let is_selected = |labels: &Labels| {
            query.matches(labels)
                && query.fingerprint.is_none_or(|it| labels.fingerprint().0 == it)
                && labels_contain_words(labels, &query.words)
        };
        self.per_alert(is_selected)
    }

    fn is_to(&self, notification: &NotificationRecord, pattern: &Regex) -> bool {
        self.receivers_of(notification).any(|it| pattern.is_match(it.as_bytes()))
    }

    fn is_for(
        &self,
        notification: &NotificationRecord,
        query: &HistoryFilter,
        selected: &PerAlert<bool>,
    ) -> bool {
        let receiver = || self.text(notification.receiver);
        query.receiver.as_ref().is_none_or(|it| self.is_to(notification, it))
            && (self.notified_alerts(notification).iter().any(|(alert, _)| selected[*alert])
                || query.matchers.is_empty()
                    && query.fingerprint.is_none()
                    && contains_words(&receiver(), &query.words))
    }

    /// Returns the events that match a query, oldest first. The limit keeps the newest.
    pub fn select(&self, query: &HistoryFilter) -> Vec<&Event> {
        let selected = self.selected(query);
        let (since, until) = query.span();
        let is_about_alerts = query.is_about_some() || query.receiver.is_some();
        let is_kind =
            |kind: &str| query.kinds.is_empty() || query.kinds.iter().any(|it| it == kind);
        let matching = LazyCell::new(|| self.silences_matching(&selected));
        let is_wanted = |event: &&Event| {
            (since..=until).contains(&event.at)
                && is_kind(event.kind.name())
                && match event.kind {
                    EventKind::Fires { is_known: true, .. }
                    | EventKind::Ends { how: Resolution::Again, .. }
                    | EventKind::Silence(_, true)
                    | EventKind::Clock(_)
                    | EventKind::Whole(_) => false,
                    EventKind::Fires { alert, .. } | EventKind::Ends { alert, .. } => {
                        query.receiver.is_none() && selected[alert]
                    }
                    EventKind::Notification(position) => {
                        self.is_for(self.notification(position), query, &selected)
                    }
                    EventKind::Silence(position, false) => {
                        let silence = self.silence(position);
                        !is_about_alerts && contains_words(&silence.comment, &query.words)
                            || !query.matchers.is_empty()
                                && query.receiver.is_none()
                                && matching.contains(&position)
                    }
                    EventKind::Config(..) | EventKind::Member(..) | EventKind::Run(..) => {
                        !event.is_restated && !is_about_alerts && query.words.is_empty()
                    }
                }
        };
        let newest = self.events.iter().rev().filter(is_wanted).skip(query.skip).take(query.limit);
        let mut found: Vec<&Event> = newest.collect();
        found.reverse();
        // A peer's notification is recorded when its log entry arrives, which is later.
        for index in 0..found.len() {
            let event = found[index];
            if let EventKind::Notification(sent) = event.kind
                && self.notification(sent).is_by_peer()
            {
                let later = found[..index].iter().rev().take_while(|it| it.at > event.at).count();
                found[index - later..=index].rotate_right(1);
            }
        }
        found
    }

    /// Returns the firing episodes in the period of a query, latest first.
    pub fn episodes(&self, query: &HistoryFilter) -> Vec<Episode> {
        let selected = self.selected(query);
        let (since, until) = query.span();
        let mut all = self.all_episodes(&selected, until, |_| {});
        all.retain(|episode| {
            let receivers =
                || episode.delivered.iter().map(|notification| self.notification(*notification));
            episode.ended_at.is_none_or(|ended| ended >= since)
                && query
                    .receiver
                    .as_ref()
                    .is_none_or(|it| receivers().any(|notification| self.is_to(notification, it)))
        });
        // In an order that does not depend on which files were read.
        let labels = |episode: &Episode| self.labels(episode.alert).as_bytes();
        all.shrink_to_fit();
        all.sort_by(|a, b| b.starts_at.cmp(&a.starts_at).then_with(|| labels(a).cmp(labels(b))));
        let mut selected: Vec<Episode> =
            all.into_iter().skip(query.skip).take(query.limit).collect();
        selected.shrink_to_fit();
        self.add_silences(&mut selected);
        selected
    }

    /// Returns all episodes of files that were read for one alert, oldest first. Each comes with
    /// the time at which it was recorded, from which on the records are about it.
    pub fn episodes_of_one(&self) -> Vec<(Episode, Timestamp)> {
        self.recorded_episodes(&HistoryFilter::default())
    }

    /// As [`episodes_of_one`](Self::episodes_of_one), for the alerts and the period of a query.
    pub(super) fn recorded_episodes(&self, query: &HistoryFilter) -> Vec<(Episode, Timestamp)> {
        let ((since, until), mut times) = (query.span(), Vec::new());
        let all = self.all_episodes(&self.selected(query), until, |event| times.push(event.at));
        let is_in_period = |episode: &Episode| episode.ended_at.is_none_or(|end| end >= since);
        let (mut all, times): (Vec<_>, Vec<_>) =
            all.into_iter().zip(times).filter(|(episode, _)| is_in_period(episode)).unzip();
        self.add_silences(&mut all);
        all.into_iter().zip(times).collect()
    }

    /// Returns the firing episodes of the selected alerts up to `until`, and reports the event with
    /// which each `begins`.
    fn all_episodes(
        &self,
        selected: &PerAlert<bool>,
        until: Timestamp,
        mut begins: impl FnMut(&Event),
    ) -> Vec<Episode> {
        let mut all: Vec<Episode> = Vec::with_capacity(self.firings);
        // The index of the latest episode of each alert.
        let mut latest = self.per_alert(|_| None::<usize>);
        let mut restated: BTreeSet<(u32, AlertIndex)> = BTreeSet::new();
        // The alerts that resolved in the gap before the current file, which began at that time.
        let (mut vanished, mut file_began) = (BTreeSet::new(), Timestamp::EPOCH);
        let last_before = |file: u32| {
            let span = self.spans.get((file as usize).checked_sub(1)?)?;
            Some(Timestamp::from_micros(span.last.as_micros()))
        };
        for event in self.events.iter().filter(|event| event.at <= until) {
            match event.kind {
                EventKind::Fires { alert, annotations, starts_at, is_known } if selected[alert] => {
                    if is_known {
                        restated.insert((annotations.file(), alert));
                    }
                    let open = latest[alert].filter(|it| all[*it].ended_at.is_none());
                    if let Some(open) = open.map(|it| &mut all[it]) {
                        let last = last_before(annotations.file()).unwrap_or(Timestamp::MAX);
                        if !(is_known && last < starts_at && starts_at <= event.at) {
                            open.annotations = annotations;
                            continue;
                        }
                        // It resolved and fired again in the gap.
                        open.ended_at = Some(last);
                    }
                    begins(event);
                    latest[alert] = Some(all.len());
                    all.push(Episode {
                        alert,
                        annotations,
                        // An alert that is posted with only an end starts then.
                        starts_at: starts_at.min(event.at),
                        ended_at: None,
                        delivered: Vec::new(),
                        failed: 0,
                        silences: Vec::new(),
                    });
                }
                EventKind::Ends { alert, ended_at, .. } => {
                    let Some(episode) = latest[alert].map(|it| &mut all[it]) else {
                        continue;
                    };
                    if episode.ended_at.is_none()
                        || event.at == file_began && vanished.remove(&alert)
                    {
                        episode.ended_at = Some(ended_at.max(episode.starts_at));
                    }
                }
                EventKind::Notification(position) => {
                    let notification = self.notification(position);
                    for (alert, _) in self.notified_alerts(notification) {
                        let Some(index) = latest[*alert] else { continue };
                        if notification.is_delivered() {
                            all[index].delivered.push(position);
                        } else {
                            all[index].failed += 1;
                        }
                    }
                }
                // An alert that this file does not begin with fired until the last record at least.
                EventKind::Whole(file) => {
                    (vanished, file_began) = (BTreeSet::new(), event.at);
                    for index in latest.values().flatten() {
                        let episode = &mut all[*index];
                        if episode.ended_at.is_none() && !restated.contains(&(file, episode.alert))
                        {
                            episode.ended_at = Some(last_before(file).unwrap_or(event.at));
                            vanished.insert(episode.alert);
                        }
                    }
                    restated.clear();
                }
                _ => {}
            }
        }
        all
    }
}
