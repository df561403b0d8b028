//! Searches history for the events and firing episodes that a query selects.

use alloc::{collections::BTreeSet, string::String, vec::Vec};
use core::cell::LazyCell;

use campana_base::time::Timestamp;
use campana_labels::{Labels, Regex, contains_ignore_case};

use super::{
    format::{Lifecycle, Resolution},
    query::HistoryFilter,
    read::{Event, EventKind, NotificationRecord, RecordedHistory, Text},
};

/// The kinds of events, by their names in queries.
pub const KINDS: [&str; 8] =
    ["firing", "resolved", "notification", "silence", "configuration", "member", "start", "stop"];

/// One firing episode of an alert, from its start to its resolution.
#[derive(Clone, Debug)]
pub struct Episode {
    /// The alert's index in [`RecordedHistory::alerts`].
    pub alert: u32,
    /// Its latest annotations.
    pub words: Text,
    /// When it started firing, in microseconds.
    pub starts_at: i64,
    /// When it resolved; `None` while it fires.
    pub ended_at: Option<i64>,
    /// The delivered notifications that included it, by their indexes in [`RecordedHistory::told`].
    pub told: Vec<u32>,
    /// The number of failed notifications that included it.
    pub failed: u32,
    /// The silences that muted it for some time, by their indexes in [`RecordedHistory::silences`].
    pub silences: Vec<u32>,
}

impl EventKind {
    /// Returns the name of the event's kind.
    pub const fn kind(&self) -> &'static str {
        match self {
            Self::Fires { .. } => KINDS[0],
            Self::Ends { .. } => KINDS[1],
            Self::Told(_) => KINDS[2],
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
    pub(super) fn selected(&self, query: &HistoryFilter) -> Vec<bool> {
        let is_selected = |(labels, _): &(Labels, Text)| {
            query.matches(labels)
                && query.fingerprint.is_none_or(|it| labels.fingerprint().0 == it)
                && labels_contain_words(labels, &query.words)
        };
        self.alerts.iter().map(is_selected).collect()
    }

    fn is_to(&self, notification: &NotificationRecord, pattern: &Regex) -> bool {
        self.receivers_of(notification).any(|it| pattern.is_match(it.as_bytes()))
    }

    fn is_for(
        &self,
        notification: &NotificationRecord,
        query: &HistoryFilter,
        selected: &[bool],
    ) -> bool {
        let receiver = || self.text(notification.receiver);
        query.receiver.as_ref().is_none_or(|it| self.is_to(notification, it))
            && (self
                .notified_alerts(notification)
                .iter()
                .any(|(alert, _)| selected[*alert as usize])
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
                && is_kind(event.what.kind())
                && match event.what {
                    EventKind::Fires { is_known: true, .. }
                    | EventKind::Ends { how: Resolution::Again, .. }
                    | EventKind::Silence(_, true)
                    | EventKind::Clock(_)
                    | EventKind::Whole(_) => false,
                    EventKind::Fires { alert, .. } | EventKind::Ends { alert, .. } => {
                        query.receiver.is_none() && selected[alert as usize]
                    }
                    EventKind::Told(position) => {
                        self.is_for(&self.told[position as usize], query, &selected)
                    }
                    EventKind::Silence(position, false) => {
                        let silence = &self.silences[position as usize];
                        !is_about_alerts && contains_words(&silence.comment, &query.words)
                            || !query.matchers.is_empty()
                                && query.receiver.is_none()
                                && matching[position as usize]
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
            if matches!(event.what, EventKind::Told(it) if self.told[it as usize].is_by_peer()) {
                let later = found[..index].iter().rev().take_while(|it| it.at > event.at).count();
                found[index - later..=index].rotate_right(1);
            }
        }
        found
    }

    /// Returns the firing episodes in the period of a query, latest first.
    pub fn problems(&self, query: &HistoryFilter) -> Vec<Episode> {
        let selected = self.selected(query);
        let (since, until) = query.span();
        let mut all = self.episodes(&selected, until, |_| {});
        all.retain(|episode| {
            let receivers =
                || episode.told.iter().map(|notification| &self.told[*notification as usize]);
            episode.ended_at.is_none_or(|ended| ended >= since)
                && query
                    .receiver
                    .as_ref()
                    .is_none_or(|it| receivers().any(|notification| self.is_to(notification, it)))
        });
        // In an order that does not depend on which files were read.
        let labels = |episode: &Episode| self.alerts[episode.alert as usize].0.as_bytes();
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
        let all = self.episodes(&self.selected(query), until, |event| times.push(event.time()));
        let is_in_period = |episode: &Episode| episode.ended_at.is_none_or(|end| end >= since);
        let (mut all, times): (Vec<_>, Vec<_>) =
            all.into_iter().zip(times).filter(|(episode, _)| is_in_period(episode)).unzip();
        self.add_silences(&mut all);
        all.into_iter().zip(times).collect()
    }

    /// Returns the firing episodes of the selected alerts up to `until`, and reports the event with
    /// which each `begins`.
    fn episodes(
        &self,
        selected: &[bool],
        until: i64,
        mut begins: impl FnMut(&Event),
    ) -> Vec<Episode> {
        let mut all: Vec<Episode> = Vec::with_capacity(self.firings);
        // The index of the latest episode of each alert.
        let mut latest: Vec<Option<usize>> = alloc::vec![None; self.alerts.len()];
        let mut restated: BTreeSet<(u32, u32)> = BTreeSet::new();
        // The alerts that resolved in the gap before the current file, which began at that time.
        let (mut vanished, mut file_began) = (BTreeSet::new(), 0);
        let last_before = |file: u32| {
            let span = self.spans.get((file as usize).checked_sub(1)?)?;
            Some(span.last.as_micros())
        };
        for event in self.events.iter().filter(|event| event.at <= until) {
            match event.what {
                EventKind::Fires { alert, words, starts_at, is_known }
                    if selected[alert as usize] =>
                {
                    if is_known {
                        restated.insert((words.file(), alert));
                    }
                    let open = latest[alert as usize].filter(|it| all[*it].ended_at.is_none());
                    if let Some(open) = open.map(|it| &mut all[it]) {
                        let last = last_before(words.file()).unwrap_or(i64::MAX);
                        if !(is_known && last < starts_at && starts_at <= event.at) {
                            open.words = words;
                            continue;
                        }
                        // It resolved and fired again in the gap.
                        open.ended_at = Some(last);
                    }
                    begins(event);
                    latest[alert as usize] = Some(all.len());
                    all.push(Episode {
                        alert,
                        words,
                        // An alert that is posted with only an end starts then.
                        starts_at: starts_at.min(event.at),
                        ended_at: None,
                        told: Vec::new(),
                        failed: 0,
                        silences: Vec::new(),
                    });
                }
                EventKind::Ends { alert, ended_at, .. } => {
                    let Some(episode) = latest[alert as usize].map(|it| &mut all[it]) else {
                        continue;
                    };
                    if episode.ended_at.is_none()
                        || event.at == file_began && vanished.remove(&alert)
                    {
                        episode.ended_at = Some(ended_at.max(episode.starts_at));
                    }
                }
                EventKind::Told(position) => {
                    let notification = &self.told[position as usize];
                    for (alert, _) in self.notified_alerts(notification) {
                        let Some(index) = latest[*alert as usize] else { continue };
                        if notification.error.is_empty() {
                            all[index].told.push(position);
                        } else {
                            all[index].failed += 1;
                        }
                    }
                }
                // An alert that this file does not begin with fired until the last record at least.
                EventKind::Whole(file) => {
                    (vanished, file_began) = (BTreeSet::new(), event.at);
                    for index in latest.iter().flatten() {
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
