//! The noise report: how often each receiver was notified about each alert name, and which silences
//! and routes matched nothing.

mod clock;
mod hours;
mod members;
mod owners;
pub mod people;
mod print;
mod shifts;
#[cfg(test)]
mod tests;

use alloc::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

pub use self::{
    clock::{Clock, NIGHT},
    shifts::ShiftReport,
};

use campana_base::time::Timestamp;
use campana_config::Config;
use campana_model::{
    on_call::hand_page::PAGE_ALERT_NAME,
    page_label::{is_page, page_id},
    silence::Silence,
};
use campana_storage::history::{
    AlertIndex, Episode, Event, EventKind, Gap, HistoryFilter, NotificationIndex,
    NotificationRecord, RecordedHistory, TICK,
};

/// An alert that resolves sooner is short-lived.
const SHORT_LIVED: Duration = Duration::from_secs(300);

/// An alert that starts firing this many times within this duration is flapping.
const FLAPPING: (usize, Duration) = (3, Duration::from_secs(3600));

/// Estimated memory for the rows of alert names in a report on a server. Further names count only
/// for their receivers, and a note says so.
const ROWS_BYTES_MAX: usize = 8 << 20;

/// The noise report of a period: notification counts per receiver and alert name, and the silences
/// and routes that matched no alert.
#[derive(Clone, Debug)]
pub struct Report {
    /// The start and the end of the reported period.
    pub period: (Timestamp, Timestamp),
    clock: Clock,
    gaps: Vec<Gap>,
    /// How much history covers of the period, and of the equally long one before it.
    covered: [Duration; 2],
    has_peers: bool,
    /// Whether it has the histories of several members.
    is_merged: bool,
    unread: Vec<String>,
    /// The totals of each receiver, the most notifications first.
    pub receivers: Vec<Row>,
    /// The rows of each receiver and alert name, in the same order.
    pub rows: Vec<Row>,
    /// The pages and acknowledgements of each person, by name.
    pub people: BTreeMap<Arc<str>, people::PersonRow>,
    hours: hours::Hours,
    /// The silences that were active in the period and matched no alert, ordered by start.
    pub unused_silences: Vec<Silence>,
    /// The key and receiver of each route; `None` if the configuration is unknown.
    pub unused_routes: Option<Vec<(String, String)>>,
}

/// The counts of a receiver, for one alert name or for all.
#[derive(Clone, Debug, Default)]
pub struct Row {
    /// Empty for alerts without a recorded delivery.
    pub receiver: String,
    /// The alert name; `None` in the totals of a receiver.
    pub alertname: Option<String>,
    /// Delivered notifications. One with several alert names counts for each of them.
    pub notifications: usize,
    pub(crate) at_night: usize,
    pub(crate) failed: usize,
    /// How many times alerts began to fire, and how many of those times were short.
    pub(crate) fired: usize,
    pub(crate) short_lived: usize,
    /// How many distinct alerts were flapping.
    pub(crate) flapping: usize,
    /// Delivered notifications in the period before.
    pub(crate) previous: usize,
}

/// Returns the earliest time for which the report of a period needs history.
pub fn needed_since(since: Timestamp, until: Timestamp) -> Timestamp {
    since - until.since(since)
}

/// The rows by receiver and alert name.
struct Rows<'a> {
    all: BTreeMap<(String, Option<&'a str>), Row>,
    /// The memory for further rows; `None` once one did not fit.
    bytes_left: Option<usize>,
}

impl<'a> Rows<'a> {
    /// Applies `count` to the receiver's total and to its row for each alert name.
    fn add(
        &mut self,
        receiver: &str,
        names: impl Iterator<Item = &'a str>,
        count: impl Fn(&mut Row),
    ) {
        for name in names.map(Some).chain([None]) {
            let entry = self.all.entry((receiver.into(), name));
            if let (Entry::Vacant(_), Some(name)) = (&entry, name) {
                let bytes = 512 + 2 * (receiver.len() + name.len());
                self.bytes_left = self.bytes_left.and_then(|left| left.checked_sub(bytes));
                if self.bytes_left.is_none() {
                    continue;
                }
            }
            count(entry.or_default());
        }
    }
}

/// Returns the name under which an alert counts. A person has sent the copies in a page by hand, so
/// they are not the noise of their originals' rule.
fn alertname(history: &RecordedHistory, alert: AlertIndex) -> &str {
    let labels = history.labels(alert);
    if is_page(labels) { PAGE_ALERT_NAME } else { labels.get("alertname").unwrap_or_default() }
}

impl Report {
    /// Builds the report of a period. `history` must begin at [`needed_since`]. The routes come
    /// from `config`.
    pub fn new(
        history: &RecordedHistory,
        period: (Timestamp, Timestamp),
        clock: &Clock,
        config: Option<&Config>,
    ) -> Self {
        let report = Self::of_alerts(history, period, clock, config);
        report.with_people_and_hours(history, &[history], config)
    }

    /// Builds the report without people.
    fn of_alerts(
        history: &RecordedHistory,
        period: (Timestamp, Timestamp),
        clock: &Clock,
        config: Option<&Config>,
    ) -> Self {
        let (since, until) = period;
        let history_filter = HistoryFilter {
            since,
            until: Some(until),
            limit: usize::MAX,
            ..HistoryFilter::default()
        };
        let episodes = history.episodes(&history_filter);
        Self::of_episodes(history, period, clock, &episodes, &|_| true, &|_| true)
            .with_unused(history, &episodes, config)
    }

    /// Adds the silences and routes that match no episode. `episodes` must be unfiltered.
    pub fn with_unused(
        self,
        history: &RecordedHistory,
        episodes: &[Episode],
        config: Option<&Config>,
    ) -> Self {
        Self {
            unused_silences: unused_silences(history, episodes, self.period),
            unused_routes: config.map(|config| unused_routes(history, episodes, config)),
            ..self
        }
    }

    /// Counts the given episodes, and the notifications that contain an alert for which `is_chosen`
    /// holds.
    pub fn of_episodes(
        history: &RecordedHistory,
        (since, until): (Timestamp, Timestamp),
        clock: &Clock,
        episodes: &[Episode],
        is_chosen: &dyn Fn(AlertIndex) -> bool,
        is_counted: &dyn Fn(&NotificationRecord) -> bool,
    ) -> Self {
        let before = needed_since(since, until);
        let bytes_left = Some(if history.is_limited() { ROWS_BYTES_MAX } else { usize::MAX });
        let mut rows = Rows { all: BTreeMap::new(), bytes_left };
        let (mut has_peers, lost) = (false, lost_notifications(history));
        for event in history.events().iter().filter(|event| (before..=until).contains(&event.at)) {
            let EventKind::Notification(index) = event.kind else { continue };
            let notification = history.notification(index);
            let alerts = history.notified_alerts(notification);
            let chosen = alerts.iter().filter(|(alert, _)| is_chosen(*alert));
            let names: BTreeSet<&str> =
                chosen.map(|(alert, _)| alertname(history, *alert)).collect();
            let (is_current, is_delivered) = (event.at >= since, notification.is_delivered());
            let is_other = names.is_empty() && !alerts.is_empty() || !is_counted(notification);
            if is_other || !is_current && !is_delivered || lost.contains(&index) {
                continue;
            }
            has_peers |= notification.is_by_peer();
            let is_night = is_current && is_delivered && clock.is_night(event.at);
            rows.add(&history.text(notification.receiver), names.into_iter(), |row| {
                match (is_current, is_delivered) {
                    (true, true) => row.notifications += 1,
                    (true, false) => row.failed += 1,
                    (false, _) => row.previous += 1,
                }
                row.at_night += usize::from(is_night);
            });
        }
        // The first file begins with alerts whose starts and notifications may be unknown.
        let first = history.events().first().map_or(Timestamp::ZERO, |event| event.at);
        let counted_since = history.loaded_since().map_or(since, |at| at.min(until).max(since));
        let is_new = |it: &&Episode| {
            it.starts_at.as_micros() >= counted_since.as_micros() && it.starts_at != first
        };
        count_episodes(&mut rows, history, episodes.iter().filter(is_new));
        let named = |((receiver, name), row): ((String, Option<&str>), Row)| Row {
            receiver,
            alertname: name.map(String::from),
            ..row
        };
        let mut unread = history.read_errors().to_vec();
        if rows.bytes_left.is_none() {
            let note = "the result is incomplete: there are too many alert names, so some count \
                        only for their receivers; campanactl report has all of them";
            unread.push(note.into());
        }
        let mut rows: Vec<Row> = rows.all.into_iter().map(named).collect();
        rows.sort_by_key(|row| core::cmp::Reverse((row.notifications, row.fired)));
        let (rows, receivers) = rows.into_iter().partition(|row| row.alertname.is_some());
        let gaps = history.gaps(since, until);
        let covered_before = Gap::covered(&history.gaps(before, since), before, since);
        Self {
            period: (since, until),
            clock: clock.clone(),
            covered: [Gap::covered(&gaps, since, until), covered_before],
            gaps,
            has_peers,
            is_merged: false,
            unread,
            receivers,
            rows,
            people: BTreeMap::new(),
            hours: hours::Hours::default(),
            unused_silences: Vec::new(),
            unused_routes: None,
        }
    }

    /// Returns whether history has any record of the period.
    pub fn is_covered(&self) -> bool {
        !self.covered[0].is_zero()
    }

    /// Returns the change of a row's notifications from the period before, if history covers at
    /// least nine tenths of both.
    pub(crate) fn change(&self, row: &Row) -> Option<isize> {
        self.is_comparable().then(|| row.notifications.cast_signed() - row.previous.cast_signed())
    }

    fn is_comparable(&self) -> bool {
        let needed = self.period.1.since(self.period.0) / 10 * 9;
        self.covered.iter().all(|covered| *covered >= needed)
    }
}

/// Returns the indexes of the accepted notifications that a receipt has shown to reach nobody. The
/// record of such a receipt has no attempt, and its duration goes back to the message.
fn lost_notifications(history: &RecordedHistory) -> BTreeSet<NotificationIndex> {
    let mut lost = BTreeSet::new();
    let notification = |event: &Event| match event.kind {
        EventKind::Notification(index) => Some((index, history.notification(index))),
        _ => None,
    };
    let target = |it: &NotificationRecord| {
        [it.receiver, it.integration, it.group_key].map(|text| history.text(text))
    };
    for (position, event) in history.events().iter().enumerate() {
        let Some((_, receipt)) = notification(event) else { continue };
        if receipt.attempts == 0 && !receipt.is_delivered() && !receipt.took().is_zero() {
            let sent_at = event.at - receipt.took() - TICK;
            let earlier = &history.events()[..position];
            let since = &earlier[earlier.partition_point(|it| it.at < sent_at)..];
            let message = since.iter().filter_map(notification).find(|(index, it)| {
                it.is_delivered() && !lost.contains(index) && target(it) == target(receipt)
            });
            lost.extend(message.map(|(index, _)| index));
        }
    }
    lost
}

fn count_episodes<'a>(
    rows: &mut Rows<'a>,
    history: &'a RecordedHistory,
    episodes: impl Iterator<Item = &'a Episode>,
) {
    let mut starts: BTreeMap<_, Vec<(AlertIndex, Timestamp)>> = BTreeMap::new();
    let mut counted_pages = BTreeSet::new();
    for episode in episodes {
        let labels = history.labels(episode.alert);
        let page = page_id(labels);
        let notified = episode
            .delivered
            .iter()
            .map(|index| history.text(history.notification(*index).receiver));
        let mut receivers: BTreeSet<_> = notified.collect();
        if receivers.is_empty() {
            receivers.insert("".into());
        }
        let lasted = episode.ended_at.map(|end| end.since(episode.starts_at));
        let is_short = page.is_none() && lasted.is_some_and(|lasted| lasted < SHORT_LIVED);
        // A page fires once, however many copies it has.
        receivers
            .retain(|receiver| page.is_none_or(|id| counted_pages.insert((id, receiver.clone()))));
        for receiver in receivers {
            rows.add(&receiver, [alertname(history, episode.alert)].into_iter(), |row| {
                row.fired += 1;
                row.short_lived += usize::from(is_short);
            });
            starts.entry(receiver).or_default().push((episode.alert, episode.starts_at));
        }
    }
    for (receiver, mut starts) in starts {
        starts.sort_unstable();
        let (count, within) = FLAPPING;
        let is_close = |all: &[(AlertIndex, Timestamp)]| {
            let ((_, first), (_, last)) = (all[0], all[count - 1]);
            last.since(first) <= within
        };
        let by_alert = starts.chunk_by(|a, b| a.0 == b.0);
        for (alert, _) in by_alert.filter(|it| it.windows(count).any(is_close)).map(|it| it[0]) {
            rows.add(&receiver, [alertname(history, alert)].into_iter(), |row| row.flapping += 1);
        }
    }
}

/// Returns the silences that were active in the period and matched no alert meanwhile.
fn unused_silences(
    history: &RecordedHistory,
    episodes: &[Episode],
    (since, until): (Timestamp, Timestamp),
) -> Vec<Silence> {
    // The last version of each silence counts.
    let mut all: BTreeMap<&str, &Silence> =
        history.silences().map(|(_, silence)| (&*silence.id.0, silence)).collect();
    for index in episodes.iter().flat_map(|episode| &episode.silences) {
        all.remove(&*history.silence(*index).id.0);
    }
    let was_active = |it: &&Silence| it.starts_at.max(since) < it.ends_at.min(until);
    let mut unused: Vec<Silence> = all.into_values().filter(was_active).cloned().collect();
    unused.sort_by_key(|silence| silence.starts_at);
    unused
}

/// Returns the routes that none of the alerts reaches.
fn unused_routes(
    history: &RecordedHistory,
    episodes: &[Episode],
    config: &Config,
) -> Vec<(String, String)> {
    let (tree, mut reached) = (&config.tree, BTreeSet::new());
    let mut found = Vec::new();
    for alert in episodes.iter().map(|episode| episode.alert).collect::<BTreeSet<AlertIndex>>() {
        tree.matches(history.labels(alert), &mut found);
        for id in found.drain(..) {
            let path = core::iter::successors(Some(id), |id| tree.route(*id).parent);
            reached.extend(path.map(|id| id.0));
        }
    }
    let unused = tree.iter().filter(|it| it.parent.is_some() && !reached.contains(&it.id.0));
    unused.map(|route| (String::from(&*route.key), String::from(&*route.receiver))).collect()
}
