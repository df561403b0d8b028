//! The counts of the history page, for the alerts and the recipients that its filters select.

use alloc::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{hash::xxh64, map::Map, time::Timestamp};
use campana_integrations::integration::pagers;
use campana_labels::Labels;
use campana_snapshot::noise::Report;
use campana_storage::history::{
    Episode, EventKind, HistoryFilter, NotificationRecord, RecordedHistory,
    on_call::{AcknowledgementEvent, ESCALATION_REASON},
};

use crate::ui::{
    alert_parts::episode_link,
    context::Context,
    filter::Filters,
    formatting::{long, of_total, part_prefix, severity_of, short},
    people,
    problems::{GroupingLabels, SEVERITIES, rank_of, shared_labels},
    subjects,
};

/// A notification is late if it is delivered more than this long after it became due.
const LATE: Duration = Duration::from_secs(60);

/// The number of escalation steps and acknowledgements that the summary of a lane names.
const ON_CALL_EVENTS_MAX: usize = 3;

/// Maximum rows in the history timeline.
pub(crate) const HISTORY_LANES_MAX: usize = 100;

/// The rows of the timeline.
pub(super) struct Lanes<'a> {
    /// The first lanes, the most severe first, and the number of the others.
    pub(super) shown: Vec<Lane<'a>>,
    pub(super) hidden: usize,
    /// The receivers of all lanes, those with the most notifications first.
    pub(super) receivers: Vec<String>,
}

/// The alerts that are notified together, over time. Times are in microseconds.
pub(super) struct Lane<'a> {
    pub(super) labels: Labels,
    pub(super) rank: usize,
    /// When an alert fired, within the period.
    pub(super) fired: Vec<(i64, i64)>,
    /// When the first of them really started, which may be before the period.
    starts_at: i64,
    alerts: BTreeSet<u32>,
    /// How many of them fire at the end of the period.
    firing: usize,
    /// The link to the page of its first firing.
    first_link: String,
    /// Its alerts' subject, without the labels that all lanes share.
    subject: String,
    silenced_alerts: BTreeSet<u32>,
    /// From when until when one was silenced, and by whom.
    pub(super) silenced: BTreeMap<(i64, i64), String>,
    /// Its escalation steps and acknowledgement events: when, what, and for how many alerts.
    on_call: Vec<(i64, String, usize)>,
    /// The notifications: when, to which receiver, and whether they were delivered.
    pub(super) notifications: Vec<(i64, Cow<'a, str>, bool)>,
}

/// The totals of a period.
#[derive(Default)]
pub(super) struct Totals {
    /// Distinct alerts that fired.
    pub(super) alerts: usize,
    pub(super) notifications: usize,
    /// Whether `at_night` counts only firing notifications of integrations that page.
    pub(super) counts_pages: bool,
    pub(super) at_night: usize,
    pub(super) late: usize,
}

/// The part of history that a page shows.
pub(super) struct Selection<'a> {
    history: &'a RecordedHistory,
    filters: &'a Filters,
    period: (i64, i64),
    /// Whether each alert of `history` passes the filters.
    chosen: Vec<bool>,
    episodes: Vec<Episode>,
    /// The notifications of the period, delivered or not, with their times.
    notifications: Vec<(i64, &'a NotificationRecord)>,
    acknowledgements: Vec<AcknowledgementEvent>,
    is_filtered: bool,
}

impl<'a> Selection<'a> {
    pub(super) fn new(
        cx: Context<'_>,
        history: &'a RecordedHistory,
        history_filter: &HistoryFilter,
        filters: &'a Filters,
    ) -> Self {
        let (since, until) = history_filter.span();
        let finds = |alert: usize, annotations: &Labels| {
            let (labels, _) = &history.alerts[alert];
            history_filter.matches(labels)
                && filters.finds(labels, annotations)
                && filters.admits_fingerprint(labels)
        };
        let mut chosen =
            Vec::from_iter((0..history.alerts.len()).map(|it| finds(it, &Labels::empty())));
        let mut episodes = history.problems(history_filter);
        episodes.retain(|it| finds(it.alert as usize, &history.annotation_set(it.words)));
        episodes.iter().for_each(|episode| chosen[episode.alert as usize] = true);
        let is_filtered = !history_filter.matchers.is_empty()
            || filters.has_recipient()
            || chosen.contains(&false);

        let is_its =
            |sent: &NotificationRecord| filters.admits_notification(cx.view, history, sent);
        let events = history.events.iter().filter(|event| (since..=until).contains(&event.at));
        let notifications = events.filter_map(|event| match event.what {
            EventKind::Told(index) => Some((event.at, &history.told[index as usize])),
            _ => None,
        });
        let has_chosen = |sent: &NotificationRecord| {
            let alerts = history.notified_alerts(sent);
            alerts.is_empty() && !is_filtered || alerts.iter().any(|it| chosen[it.0 as usize])
        };
        let notifications =
            Vec::from_iter(notifications.filter(|(_, it)| is_its(it) && has_chosen(it)));
        if filters.has_recipient() {
            let failed = notifications.iter().filter(|(_, sent)| !sent.error.is_empty());
            let failed = failed.flat_map(|(_, sent)| history.notified_alerts(sent)).map(|it| it.0);
            let failed: BTreeSet<u32> = failed.collect();
            episodes.retain_mut(|episode| {
                episode.told.retain(|index| is_its(&history.told[*index as usize]));
                !episode.told.is_empty() || episode.failed > 0 && failed.contains(&episode.alert)
            });
        }
        let acknowledgements = history.acknowledgement_events(history_filter);
        Self {
            history,
            filters,
            period: (since, until),
            chosen,
            episodes,
            notifications,
            acknowledgements,
            is_filtered,
        }
    }

    /// Returns the selected firings, latest first.
    pub(super) fn into_episodes(self) -> Vec<Episode> {
        self.episodes
    }

    /// Returns the position of each alert's lane, the most severe first, and the number of lanes.
    fn positions(
        &self,
        labels_of_lane: &mut dyn FnMut(u32) -> Labels,
    ) -> (Vec<Option<u32>>, usize) {
        let mut by_alert = alloc::vec![None; self.history.alerts.len()];
        // The rank, the first firing and the number of each lane.
        let (mut order, mut by_labels) = (Vec::new(), Map::new());
        for &Episode { alert, starts_at, .. } in &self.episodes {
            let number = *by_alert[alert as usize].get_or_insert_with(|| {
                *by_labels.get_or_insert_with(xxh64(labels_of_lane(alert).as_bytes()), || {
                    order.push((SEVERITIES.len() - 1, i64::MAX, order.len()));
                    order.len() as u32 - 1
                })
            });
            let (rank, first, _) = &mut order[number as usize];
            *rank = rank_of(severity_of(&self.history.alerts[alert as usize].0)).min(*rank);
            *first = starts_at.max(self.period.0).min(*first);
        }
        order.sort_unstable();
        let mut positions = alloc::vec![0; order.len()];
        (0..).zip(&order).for_each(|(position, (.., number))| positions[*number] = position);
        by_alert.iter_mut().flatten().for_each(|lane| *lane = positions[*lane as usize]);
        (by_alert, order.len())
    }

    /// Returns the lanes. Only those that are shown are built: there can be one for each alert.
    pub(super) fn lanes(&self, cx: Context<'_>) -> Lanes<'a> {
        let history = self.history;
        let (mut grouping, mut packed, mut routes) =
            (GroupingLabels::default(), Vec::new(), Vec::new());
        let mut labels_of_lane = |alert: u32| {
            let (labels, _) = &history.alerts[alert as usize];
            routes.clear();
            cx.view.config.tree.matches(labels, &mut routes);
            grouping.pack(cx.view, &routes.as_slice().into(), labels, &mut packed);
            Labels::from_packed(&packed)
        };
        let (positions, count) = self.positions(&mut labels_of_lane);
        let position = |alert: u32| positions[alert as usize].map(|it| it as usize);
        let mut lanes = BTreeMap::new();
        for episode in &self.episodes {
            if let Some(index) = position(episode.alert).filter(|it| *it < HISTORY_LANES_MAX) {
                let lane = lanes.entry(index).or_insert_with(|| {
                    let link =
                        episode_link(cx, history, episode, Timestamp::from_micros(self.period.1));
                    Lane::new(labels_of_lane(episode.alert), link)
                });
                lane.add(history, episode, self.period);
            }
        }
        let mut lanes = Vec::from_iter(lanes.into_values());
        let common = Vec::from_iter(lanes.iter().map(|lane| {
            let all = lane.alerts.iter().map(|it| &history.alerts[*it as usize].0);
            let example = all.clone().next().unwrap_or(&lane.labels);
            subjects::common(&shared_labels(all), example, &lane.labels)
        }));
        let subjects = subjects::of_rows(&Vec::from_iter(&common));
        lanes.iter_mut().zip(subjects).for_each(|(lane, subject)| lane.subject = subject);
        let count_in = |index: usize, alerts: &mut dyn Iterator<Item = u32>| {
            alerts.filter(|it| position(*it) == Some(index)).count()
        };
        let mut receivers: BTreeMap<_, usize> = BTreeMap::new();
        for (at, sent) in &self.notifications {
            let (alerts, receiver) = (history.notified_alerts(sent), history.text(sent.receiver));
            for index in BTreeSet::from_iter(alerts.iter().filter_map(|it| position(it.0))) {
                *receivers.entry(receiver.clone()).or_default() += 1;
                let Some(lane) = lanes.get_mut(index) else { continue };
                if history.text(sent.reason) == ESCALATION_REASON {
                    let text =
                        format!("escalated to {}", people::name(&receiver, history.duty(sent)));
                    lane.on_call.push((
                        *at,
                        text,
                        count_in(index, &mut alerts.iter().map(|it| it.0)),
                    ));
                }
                lane.notifications.push((*at, receiver.clone(), sent.error.is_empty()));
            }
        }
        for event in &self.acknowledgements {
            let author = short(&event.acknowledgement.created_by, 40);
            let text = match event.is_expiry {
                true => format!("acknowledgement of {author} ended"),
                false => format!("acknowledged by {author}"),
            };
            let indexes = BTreeSet::from_iter(event.alerts.iter().filter_map(|it| position(*it)));
            for index in indexes.range(..HISTORY_LANES_MAX) {
                let count = count_in(*index, &mut event.alerts.iter().copied());
                lanes[*index].on_call.push((event.at.as_micros(), text.clone(), count));
            }
        }
        for lane in &mut lanes {
            lane.on_call.sort();
            lane.on_call.dedup_by(|later, earlier| later.1 == earlier.1);
            lane.notifications.sort_unstable();
            lane.fired.sort_unstable();
        }
        let mut receivers = Vec::from_iter(receivers);
        receivers.sort_by_key(|(_, count)| core::cmp::Reverse(*count));
        let receivers = receivers.into_iter().map(|(name, _)| name.into_owned()).collect();
        Lanes { hidden: count - lanes.len(), shown: lanes, receivers }
    }

    pub(super) fn totals(&self, cx: Context<'_>) -> Totals {
        let receivers = cx.view.config.receivers.iter().filter(|receiver| receiver.used);
        let mut integrations = receivers.flat_map(|receiver| &receiver.integrations);
        let mut totals = Totals {
            alerts: self.episodes.iter().map(|it| it.alert).collect::<BTreeSet<u32>>().len(),
            counts_pages: integrations.any(|it| pagers().any(|kind| kind == it.name)),
            ..Totals::default()
        };
        for (at, sent) in self.notifications.iter().filter(|(_, sent)| sent.error.is_empty()) {
            totals.notifications += 1;
            totals.late += usize::from(sent.delay() > LATE);
            let integration = self.history.text(sent.integration);
            let is_page = pagers().any(|kind| integration.starts_with(kind))
                && self.history.notified_alerts(sent).iter().any(|(_, is_resolved)| !is_resolved);
            let is_night = cx.zone.is_night(Timestamp::from_micros(*at));
            totals.at_night += usize::from(is_night && (is_page || !totals.counts_pages));
        }
        totals
    }

    /// Returns the noise report. Unused silences and routes are known only without filters.
    pub(super) fn report(&self, cx: Context<'_>) -> Report {
        let period = (Timestamp::from_micros(self.period.0), Timestamp::from_micros(self.period.1));
        let is_chosen = |alert: u32| self.chosen[alert as usize];
        let is_counted = |sent: &NotificationRecord| {
            self.filters.admits_notification(cx.view, self.history, sent)
        };
        let mut report = Report::of_episodes(
            self.history,
            period,
            cx.zone,
            &self.episodes,
            &is_chosen,
            &is_counted,
        )
        .with_people(self.history, Some(&cx.view.config), &is_chosen, &is_counted);
        // A firing whose delivery to the recipient failed may have reached somebody else.
        report.rows.retain(|it| !self.filters.has_recipient() || !it.receiver.is_empty());
        if self.is_filtered {
            return report;
        }
        report.with_unused(self.history, &self.episodes, Some(&cx.view.config))
    }
}

impl Lane<'_> {
    const fn new(labels: Labels, first_link: String) -> Self {
        Self {
            labels,
            rank: SEVERITIES.len() - 1,
            fired: Vec::new(),
            starts_at: i64::MAX,
            alerts: BTreeSet::new(),
            firing: 0,
            first_link,
            subject: String::new(),
            silenced_alerts: BTreeSet::new(),
            silenced: BTreeMap::new(),
            on_call: Vec::new(),
            notifications: Vec::new(),
        }
    }

    fn add(&mut self, history: &RecordedHistory, episode: &Episode, (since, until): (i64, i64)) {
        let end = episode.ended_at.unwrap_or(until).min(until);
        self.rank = self.rank.min(rank_of(severity_of(&history.alerts[episode.alert as usize].0)));
        self.fired.push((episode.starts_at.max(since), end));
        self.starts_at = self.starts_at.min(episode.starts_at);
        self.alerts.insert(episode.alert);
        self.firing += usize::from(episode.ended_at.is_none());
        for silence in episode.silences.iter().map(|index| &history.silences[*index as usize]) {
            let from = silence.starts_at.as_micros().max(since);
            let to = silence.ends_at.as_micros().min(until);
            if from < to {
                self.silenced_alerts.insert(episode.alert);
                self.silenced.entry((from, to)).or_insert_with(|| short(&silence.created_by, 40));
            }
        }
    }

    pub(super) fn name(&self) -> String {
        format!("{} {}", subjects::name_of(&self.labels), self.subject).trim_end().into()
    }

    /// Returns the link to the page of its firing, if it has only one.
    pub(super) fn only_link(&self) -> Option<&str> {
        (self.fired.len() == 1).then_some(&self.first_link)
    }

    /// Summarizes the alerts of a period that ends at `until`, with their silences and their latest
    /// escalation steps and acknowledgements.
    pub(super) fn summary(&self, cx: Context<'_>, until: Timestamp) -> String {
        let clock = |us: i64| cx.clock(Timestamp::from_micros(us));
        let mut parts = Vec::from([self.firings(cx, until)]);
        if let Some(((from, _), who)) = self.silenced.first_key_value() {
            let others =
                if self.silenced.values().any(|other| other != who) { " and others" } else { "" };
            let part = part_prefix(self.silenced_alerts.len(), self.alerts.len());
            parts.push(format!("{part}silenced by {who}{others} from {}", clock(*from)));
        }
        let latest = &self.on_call[self.on_call.len().saturating_sub(ON_CALL_EVENTS_MAX)..];
        let events =
            latest.iter().map(|(at, text, count)| match of_total(*count, self.alerts.len()) {
                Some(part) => format!("{text} at {} ({part})", clock(*at)),
                None => format!("{text} at {}", clock(*at)),
            });
        parts.extend(events);
        parts.join("; ")
    }

    /// Summarizes how many alerts fired, how often and when.
    fn firings(&self, cx: Context<'_>, until: Timestamp) -> String {
        let at = |us: i64| cx.clock(Timestamp::from_micros(us));
        let (alerts, times) = (self.alerts.len(), self.fired.len());
        let count = match alerts {
            1 if times == 1 => String::new(),
            1 => format!("fired {times} times, "),
            _ if alerts == times => format!("{alerts} alerts, "),
            _ => format!("{alerts} alerts fired {times} times in total, "),
        };
        if self.firing > 0 {
            let part = part_prefix(self.firing, alerts);
            let when =
                if until < cx.now { format!(" at {}", cx.clock(until)) } else { String::new() };
            return format!("{count}since {}, {part}still firing{when}", at(self.starts_at));
        }
        if times == alerts {
            let end = self.fired.iter().map(|(_, to)| *to).max().unwrap_or_default();
            let [from, until] = [self.starts_at, end].map(Timestamp::from_micros);
            return count + &cx.period_text(from, until);
        }
        let mut lengths: Vec<u64> =
            self.fired.iter().map(|(from, to)| to.abs_diff(*from)).collect();
        lengths.sort_unstable();
        format!("{count}typically for {}", long(Duration::from_micros(lengths[times / 2])))
    }
}
