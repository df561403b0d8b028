//! History queries.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};

use super::{
    format::{End, Life},
    read::{Event, Past, Text, Told, What},
};
use crate::{
    label::{Labels, Matcher, Regex, holds_word},
    time::Timestamp,
};

/// The kinds of events, by their names in queries.
pub const KINDS: [&str; 8] =
    ["firing", "resolved", "notification", "silence", "configuration", "member", "start", "stop"];

/// A history query.
#[derive(Clone, Debug, Default)]
pub struct Asked {
    /// The start of the period.
    pub since: Timestamp,
    /// The end of the period; `None` means now.
    pub until: Option<Timestamp>,
    /// The matchers that alerts must satisfy. A notification needs one such alert.
    pub matchers: Vec<Matcher>,
    /// The pattern that the notified receiver must match.
    pub receiver: Option<Regex>,
    /// Words that must occur in labels, annotations, names or comments, ignoring case.
    pub words: Vec<String>,
    /// The kinds of events to return; empty means all.
    pub kinds: Vec<String>,
    /// Alerts with this fingerprint only.
    pub fingerprint: Option<u64>,
    /// The number of results to skip, starting from the newest.
    pub skip: usize,
    /// The maximum number of results.
    pub limit: usize,
}

impl Asked {
    /// Returns whether the query restricts alerts by matchers or by fingerprint.
    pub const fn is_about_some(&self) -> bool {
        !self.matchers.is_empty() || self.fingerprint.is_some()
    }

    /// Returns whether labels satisfy all matchers.
    pub fn matches(&self, labels: &Labels) -> bool {
        self.matchers.iter().all(|matcher| matcher.matches(labels))
    }

    /// Returns the start and end of the period, in microseconds.
    pub fn span(&self) -> (i64, i64) {
        (self.since.as_micros(), self.until.map_or(i64::MAX, Timestamp::as_micros))
    }
}

/// One firing episode of an alert, from its start to its resolution.
#[derive(Clone, Debug)]
pub struct Problem {
    /// The alert's index in [`Past::alerts`].
    pub alert: u32,
    /// Its latest annotations.
    pub words: Text,
    /// When it started firing, in microseconds.
    pub starts_at: i64,
    /// When it resolved; `None` while it fires.
    pub ended_at: Option<i64>,
    /// The delivered notifications that included it, by their indexes in [`Past::told`].
    pub told: Vec<u32>,
    /// The number of failed notifications that included it.
    pub failed: u32,
    /// The silences that muted it for some time, by their indexes in [`Past::silences`].
    pub silences: Vec<u32>,
}

impl What {
    /// Returns the name of the event's kind.
    pub const fn kind(&self) -> &'static str {
        match self {
            Self::Fires { .. } => KINDS[0],
            Self::Ends { .. } => KINDS[1],
            Self::Told(_) => KINDS[2],
            Self::Silence(..) => KINDS[3],
            Self::Config(..) => KINDS[4],
            Self::Member(..) => KINDS[5],
            Self::Run(_, _, Life::Starts | Life::GoesOn) => KINDS[6],
            Self::Run(_, _, Life::Stops) => KINDS[7],
            Self::Clock(_) | Self::Whole(_) => "",
        }
    }
}

/// Returns whether a string contains all `words`, which must be lowercase.
fn holds(text: &str, words: &[String]) -> bool {
    words.iter().all(|word| holds_word(text.as_bytes(), word.as_bytes()))
}

/// Returns whether labels contain all `words`: in a name, in a value, or as `name=value`.
fn have(labels: &Labels, words: &[String]) -> bool {
    words.iter().all(|word| {
        let has = |text: &[u8]| holds_word(text, word.as_bytes());
        labels.iter_bytes().any(|(name, value)| {
            has(name) || has(value) || word.contains('=') && has(&[name, b"=", value].concat())
        })
    })
}

impl Past {
    /// Returns, for each alert, whether the query selects it.
    fn chosen(&self, asked: &Asked) -> Vec<bool> {
        let is_chosen = |(labels, _): &(Labels, Text)| {
            asked.matches(labels)
                && asked.fingerprint.is_none_or(|it| labels.fingerprint().0 == it)
                && have(labels, &asked.words)
        };
        self.alerts.iter().map(is_chosen).collect()
    }

    fn is_for(&self, told: &Told, asked: &Asked, chosen: &[bool]) -> bool {
        let receiver = || self.text(told.receiver);
        asked.receiver.as_ref().is_none_or(|it| it.is_match(receiver().as_bytes()))
            && (self.told_alerts(told).iter().any(|(alert, _)| chosen[*alert as usize])
                || asked.matchers.is_empty()
                    && asked.fingerprint.is_none()
                    && holds(&receiver(), &asked.words))
    }

    /// Returns the events that match a query, oldest first. The limit keeps the newest.
    pub fn select(&self, asked: &Asked) -> Vec<&Event> {
        let chosen = self.chosen(asked);
        let (since, until) = asked.span();
        let is_about_alerts = asked.is_about_some() || asked.receiver.is_some();
        let is_kind =
            |kind: &str| asked.kinds.is_empty() || asked.kinds.iter().any(|it| it == kind);
        let is_wanted = |event: &&Event| {
            (since..=until).contains(&event.at)
                && is_kind(event.what.kind())
                && match event.what {
                    What::Fires { is_known: true, .. }
                    | What::Ends { how: End::Again, .. }
                    | What::Silence(_, true)
                    | What::Clock(_)
                    | What::Whole(_) => false,
                    What::Fires { alert, .. } | What::Ends { alert, .. } => {
                        asked.receiver.is_none() && chosen[alert as usize]
                    }
                    What::Told(place) => self.is_for(&self.told[place as usize], asked, &chosen),
                    What::Silence(place, false) => {
                        let silence = &self.silences[place as usize];
                        !is_about_alerts && holds(&silence.comment, &asked.words)
                            || !asked.matchers.is_empty()
                                && asked.receiver.is_none()
                                && self
                                    .alerts
                                    .iter()
                                    .zip(&chosen)
                                    .any(|((labels, _), chosen)| *chosen && silence.matches(labels))
                    }
                    What::Config(..) | What::Member(..) | What::Run(..) => {
                        !event.is_restated && !is_about_alerts && asked.words.is_empty()
                    }
                }
        };
        let newest = self.events.iter().rev().filter(is_wanted).skip(asked.skip).take(asked.limit);
        let mut found: Vec<&Event> = newest.collect();
        found.reverse();
        // A peer's notification is recorded when its log entry arrives, which is later.
        for index in 0..found.len() {
            let event = found[index];
            if matches!(event.what, What::Told(it) if self.told[it as usize].is_by_peer()) {
                let later = found[..index].iter().rev().take_while(|it| it.at > event.at).count();
                found[index - later..=index].rotate_right(1);
            }
        }
        found
    }

    /// Returns the firing episodes in the period of a query, latest first.
    pub fn problems(&self, asked: &Asked) -> Vec<Problem> {
        let chosen = self.chosen(asked);
        let (since, until) = asked.span();
        let mut all = self.episodes(&chosen, until);
        all.retain(|problem| {
            let receivers = || problem.told.iter().map(|told| &self.told[*told as usize]);
            problem.ended_at.is_none_or(|ended| ended >= since)
                && asked.receiver.as_ref().is_none_or(|it| {
                    receivers().any(|told| it.is_match(self.text(told.receiver).as_bytes()))
                })
        });
        // In an order that does not depend on which files were read.
        let labels = |problem: &Problem| self.alerts[problem.alert as usize].0.as_bytes();
        all.sort_by(|a, b| b.starts_at.cmp(&a.starts_at).then_with(|| labels(a).cmp(labels(b))));
        let mut chosen: Vec<Problem> = all.into_iter().skip(asked.skip).take(asked.limit).collect();
        self.add_silences(&mut chosen);
        chosen
    }

    /// Returns the firing episodes of the selected alerts, up to `until`.
    fn episodes(&self, chosen: &[bool], until: i64) -> Vec<Problem> {
        let mut all: Vec<Problem> = Vec::new();
        // The index of the latest episode of each alert.
        let mut latest: Vec<Option<usize>> = alloc::vec![None; self.alerts.len()];
        let mut restated: BTreeSet<u32> = BTreeSet::new();
        // The alerts that resolved in the gap before the current file, which began at that time.
        let (mut vanished, mut file_began) = (BTreeSet::new(), 0);
        let last_before = |file: u32| {
            let span = self.spans.get((file as usize).checked_sub(1)?)?;
            Some(span.last.as_micros())
        };
        for event in self.events.iter().filter(|event| event.at <= until) {
            match event.what {
                What::Fires { alert, words, starts_at, is_known } if chosen[alert as usize] => {
                    if is_known {
                        restated.insert(alert);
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
                    latest[alert as usize] = Some(all.len());
                    all.push(Problem {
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
                What::Ends { alert, ended_at, .. } => {
                    let Some(problem) = latest[alert as usize].map(|it| &mut all[it]) else {
                        continue;
                    };
                    if problem.ended_at.is_none()
                        || event.at == file_began && vanished.remove(&alert)
                    {
                        problem.ended_at = Some(ended_at.max(problem.starts_at));
                    }
                }
                What::Told(place) => {
                    let told = &self.told[place as usize];
                    for (alert, _) in self.told_alerts(told) {
                        let Some(index) = latest[*alert as usize] else { continue };
                        if told.error.is_empty() {
                            all[index].told.push(place);
                        } else {
                            all[index].failed += 1;
                        }
                    }
                }
                // An alert that this file does not begin with fired until the last record at least.
                What::Whole(file) => {
                    (vanished, file_began) = (BTreeSet::new(), event.at);
                    for index in latest.iter().flatten() {
                        let problem = &mut all[*index];
                        if problem.ended_at.is_none() && !restated.contains(&problem.alert) {
                            problem.ended_at = Some(last_before(file).unwrap_or(event.at));
                            vanished.insert(problem.alert);
                        }
                    }
                    restated.clear();
                }
                _ => {}
            }
        }
        all
    }

    /// Adds the silences that muted each episode.
    fn add_silences(&self, problems: &mut [Problem]) {
        // Only the last version of each silence counts.
        let mut last: BTreeMap<&str, u32> = BTreeMap::new();
        for (place, silence) in self.silences.iter().enumerate() {
            last.insert(&silence.id.0, place as u32);
        }
        for problem in problems {
            let (labels, _) = &self.alerts[problem.alert as usize];
            let until = problem.ended_at.unwrap_or(i64::MAX);
            let muted = last.values().copied().filter(|place| {
                let silence = &self.silences[*place as usize];
                silence.starts_at < silence.ends_at
                    && silence.starts_at.as_micros() < until
                    && silence.ends_at.as_micros() > problem.starts_at
                    && silence.matches(labels)
            });
            problem.silences = muted.collect();
        }
    }
}
