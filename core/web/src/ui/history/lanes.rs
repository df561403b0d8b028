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
    AlertIndex, AuditAccess, Episode, HistoryFilter, NotificationReason, NotificationRecord,
    PageChange, PerAlert, RecordedHistory, SilenceVersions,
    on_call::{AcknowledgementEvent, PageEvent},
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

/// The alerts that are notified together, over time.
pub(super) struct Lane<'a> {
    pub(super) labels: Labels,
    pub(super) rank: usize,
    /// When an alert fired, within the period.
    pub(super) fired: Vec<(Timestamp, Timestamp)>,
    /// When the first of them really started, which may be before the period.
    starts_at: Timestamp,
    alerts: BTreeSet<AlertIndex>,
    /// How many of them fire at the end of the period.
    firing: usize,
    /// The link to the page of its first firing.
    first_link: String,
    /// Its alerts' subject, without the labels that all lanes share.
    subject: String,
    silenced_alerts: BTreeSet<AlertIndex>,
    /// From when until when one was silenced, and by whom.
    pub(super) silenced: BTreeMap<(Timestamp, Timestamp), String>,
    on_call: Vec<OnCallEvent>,
    pub(super) notifications: Vec<LaneNotification<'a>>,
}

/// An escalation step, a page by hand, or the start or end of an acknowledgement.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct OnCallEvent {
    at: Timestamp,
    text: String,
    /// The number of the lane's alerts that it concerns.
    alerts: usize,
}

/// A notification with alerts of a lane.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LaneNotification<'a> {
    pub(super) at: Timestamp,
    pub(super) receiver: Cow<'a, str>,
    pub(super) is_delivered: bool,
}

/// The place of a lane among the others: the most severe first, and then the earliest.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct LaneOrder {
    severity_rank: usize,
    first_fired_at: Timestamp,
    /// The lanes are numbered in the order in which they are found.
    number: usize,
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
    since: Timestamp,
    until: Timestamp,
    /// Whether each alert of `history` passes the filters.
    chosen: PerAlert<bool>,
    episodes: Vec<Episode>,
    /// The notifications of the period, delivered or not, with their times.
    notifications: Vec<(Timestamp, &'a NotificationRecord)>,
    acknowledgements: Vec<AcknowledgementEvent>,
    pages: Vec<PageEvent>,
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
        let is_found = |labels: &Labels, annotations: &Labels| {
            history_filter.matches(labels)
                && filters.finds(labels, annotations)
                && filters.admits_fingerprint(labels)
        };
        // An alert is chosen by its labels, or by the annotations of one of its firings.
        let mut chosen = history.per_alert(|labels| is_found(labels, &Labels::empty()));
        let mut episodes = history.episodes(history_filter);
        episodes.retain(|&Episode { alert, annotations, .. }| {
            is_found(history.labels(alert), &history.annotation_set(annotations))
        });
        episodes.iter().for_each(|episode| chosen[episode.alert] = true);
        let is_filtered = !history_filter.matchers.is_empty()
            || filters.has_recipient()
            || chosen.values().any(|is_chosen| !is_chosen);

        let is_to_recipient =
            |sent: &NotificationRecord| filters.admits_notification(cx.view, history, sent);
        let notifications = history.notifications().filter(|(at, _)| (since..=until).contains(at));
        // A notification without alerts passes no filter about alerts.
        let has_chosen = |sent: &NotificationRecord| {
            let mut alerts = alerts_of(history, sent).peekable();
            (alerts.peek().is_none() && !is_filtered) || alerts.any(|alert| chosen[alert])
        };
        let notifications = Vec::from_iter(
            notifications.filter(|(_, sent)| is_to_recipient(sent) && has_chosen(sent)),
        );
        if filters.has_recipient() {
            // A firing stays if it was sent to the recipient, even if every attempt has failed.
            let failed = notifications.iter().filter(|(_, sent)| !sent.is_delivered());
            let failed = BTreeSet::from_iter(failed.flat_map(|(_, sent)| alerts_of(history, sent)));
            episodes.retain_mut(|Episode { alert, delivered, failed: failures, .. }| {
                delivered.retain(|index| is_to_recipient(history.notification(*index)));
                !delivered.is_empty() || (*failures > 0 && failed.contains(alert))
            });
        }
        let acknowledgements = history.acknowledgement_events(history_filter);
        Self {
            history,
            filters,
            since,
            until,
            chosen,
            episodes,
            notifications,
            acknowledgements,
            pages: history.page_events(history_filter),
            is_filtered,
        }
    }

    /// Returns the selected firings, latest first.
    pub(super) fn into_episodes(self) -> Vec<Episode> {
        self.episodes
    }

    /// Returns the row of each alert's lane, by the alert's index, and the number of lanes.
    fn rows(
        &self,
        labels_of_lane: &mut dyn FnMut(AlertIndex) -> Labels,
    ) -> (PerAlert<Option<u32>>, usize) {
        // First each alert gets the number of its lane. Once all are sorted, that becomes its row.
        let mut by_alert = self.history.per_alert(|_| None);
        let (mut order, mut by_labels) = (Vec::new(), Map::new());
        for &Episode { alert, starts_at, .. } in &self.episodes {
            let number = *by_alert[alert].get_or_insert_with(|| {
                *by_labels.get_or_insert_with(xxh64(labels_of_lane(alert).as_bytes()), || {
                    let (severity_rank, number) = (SEVERITIES.len() - 1, order.len());
                    order.push(LaneOrder { severity_rank, first_fired_at: Timestamp::MAX, number });
                    number as u32
                })
            });
            let lane = &mut order[number as usize];
            let rank = rank_of(severity_of(self.history.labels(alert)));
            lane.severity_rank = lane.severity_rank.min(rank);
            lane.first_fired_at = lane.first_fired_at.min(starts_at.max(self.since));
        }
        order.sort_unstable();
        let mut row_by_number = alloc::vec![0; order.len()];
        (0..).zip(&order).for_each(|(row, lane)| row_by_number[lane.number] = row);
        by_alert.values_mut().flatten().for_each(|lane| *lane = row_by_number[*lane as usize]);
        (by_alert, order.len())
    }

    /// Returns the lanes. Only those that are shown are built: there can be one for each alert.
    pub(super) fn lanes(&self, cx: Context<'_>) -> Lanes<'a> {
        let history = self.history;
        let (mut grouping, mut packed, mut routes) =
            (GroupingLabels::default(), Vec::new(), Vec::new());
        let mut labels_of_lane = |alert: AlertIndex| {
            let labels = history.labels(alert);
            routes.clear();
            cx.view.config.tree.matches(labels, &mut routes);
            grouping.pack(cx.view, &routes.as_slice().into(), labels, &mut packed);
            Labels::from_packed(&packed)
        };
        let (rows, count) = self.rows(&mut labels_of_lane);
        let row_of = |alert: AlertIndex| rows[alert].map(|row| row as usize);
        let mut lanes = BTreeMap::new();
        let versions = SilenceVersions::of(history, AuditAccess::Denied);
        for episode in &self.episodes {
            if let Some(row) = row_of(episode.alert).filter(|row| *row < HISTORY_LANES_MAX) {
                let lane = lanes.entry(row).or_insert_with(|| {
                    let link = episode_link(cx, history, episode, self.until);
                    Lane::new(labels_of_lane(episode.alert), link)
                });
                lane.add(history, episode, &versions, (self.since, self.until));
            }
        }
        let mut lanes = Vec::from_iter(lanes.into_values());
        let common = Vec::from_iter(lanes.iter().map(|lane| {
            let all = lane.alerts.iter().map(|alert| history.labels(*alert));
            let example = all.clone().next().unwrap_or(&lane.labels);
            subjects::common(&shared_labels(all), example, &lane.labels)
        }));
        let subjects = subjects::of_rows(&Vec::from_iter(&common));
        lanes.iter_mut().zip(subjects).for_each(|(lane, subject)| lane.subject = subject);
        let count_in = |row: usize, alerts: &mut dyn Iterator<Item = AlertIndex>| {
            alerts.filter(|alert| row_of(*alert) == Some(row)).count()
        };
        let mut receivers: BTreeMap<_, usize> = BTreeMap::new();
        for &(at, sent) in &self.notifications {
            let receiver = history.text(sent.receiver);
            for row in BTreeSet::from_iter(alerts_of(history, sent).filter_map(row_of)) {
                *receivers.entry(receiver.clone()).or_default() += 1;
                let Some(lane) = lanes.get_mut(row) else { continue };
                if history.reason(sent) == NotificationReason::EscalationStep {
                    let text =
                        format!("escalated to {}", people::name(&receiver, history.duty(sent)));
                    let alerts = count_in(row, &mut alerts_of(history, sent));
                    lane.on_call.push(OnCallEvent { at, text, alerts });
                }
                let (receiver, is_delivered) = (receiver.clone(), sent.is_delivered());
                lane.notifications.push(LaneNotification { at, receiver, is_delivered });
            }
        }
        let mut add = |at: Timestamp, text: &str, all: &[AlertIndex]| {
            let rows = BTreeSet::from_iter(all.iter().copied().filter_map(row_of));
            for &row in rows.range(..HISTORY_LANES_MAX) {
                let alerts = count_in(row, &mut all.iter().copied());
                lanes[row].on_call.push(OnCallEvent { at, text: text.into(), alerts });
            }
        };
        for PageEvent { at, update, alerts, originals } in &self.pages {
            let (receiver, author) = (short(&update.receiver, 40), short(&update.created_by, 40));
            match update.change {
                PageChange::Created => {
                    add(*at, &format!("{author} paged {receiver}"), alerts);
                    add(*at, &format!("escalated to {receiver} by {author}"), originals);
                }
                PageChange::Unanswered => {
                    let text = format!("nobody answered the page to {receiver}, which ended");
                    add(*at, &text, &[&alerts[..], originals].concat());
                }
                _ => {}
            }
        }
        for event in &self.acknowledgements {
            let author = short(&event.acknowledgement.created_by, 40);
            let text = match event.is_expiry {
                true => format!("acknowledgement of {author} ended"),
                false => format!("acknowledged by {author}"),
            };
            add(event.at, &text, &event.alerts);
        }
        for lane in &mut lanes {
            lane.on_call.sort();
            // Each round of an escalation has the same text, which the summary needs only once.
            lane.on_call.dedup_by(|later, earlier| later.text == earlier.text);
            lane.notifications.sort_unstable();
            lane.fired.sort_unstable();
        }
        let mut receivers = Vec::from_iter(receivers);
        receivers.sort_by_key(|(_, count)| core::cmp::Reverse(*count));
        let receivers = receivers.into_iter().map(|(name, _)| name.into_owned()).collect();
        Lanes { hidden: count - lanes.len(), shown: lanes, receivers }
    }

    pub(super) fn totals(&self, cx: Context<'_>) -> Totals {
        let receivers = cx.view.receivers_in_use();
        let mut integrations = receivers.flat_map(|receiver| &receiver.integrations);
        let mut totals = Totals {
            alerts: BTreeSet::from_iter(self.episodes.iter().map(|episode| episode.alert)).len(),
            counts_pages: integrations.any(|own| pagers().any(|kind| kind == own.name)),
            ..Totals::default()
        };
        for (at, sent) in self.notifications.iter().filter(|(_, sent)| sent.is_delivered()) {
            totals.notifications += 1;
            totals.late += usize::from(sent.delay() > LATE);
            let integration = self.history.text(sent.integration);
            let is_page = pagers().any(|kind| integration.starts_with(kind))
                && self.history.notified_alerts(sent).iter().any(|(_, is_resolved)| !is_resolved);
            let is_night = cx.zone.is_night(*at);
            totals.at_night += usize::from(is_night && (is_page || !totals.counts_pages));
        }
        totals
    }

    /// Returns the noise report. Unused silences and routes are known only without filters.
    pub(super) fn report(&self, cx: Context<'_>) -> Report {
        let period = (self.since, self.until);
        let is_chosen = |alert: AlertIndex| self.chosen[alert];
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
        report.rows.retain(|row| !self.filters.has_recipient() || !row.receiver.is_empty());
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
            starts_at: Timestamp::MAX,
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

    fn add(
        &mut self,
        history: &RecordedHistory,
        episode: &Episode,
        versions: &SilenceVersions<'_>,
        (since, until): (Timestamp, Timestamp),
    ) {
        let end = episode.ended_at.unwrap_or(until).min(until);
        self.rank = self.rank.min(rank_of(severity_of(history.labels(episode.alert))));
        self.fired.push((episode.starts_at.max(since), end));
        self.starts_at = self.starts_at.min(episode.starts_at);
        self.alerts.insert(episode.alert);
        self.firing += usize::from(episode.ended_at.is_none());
        for &index in &episode.silences {
            let silence = history.silence(index);
            let from = silence.starts_at.max(since);
            let to = silence.ends_at.min(until);
            if from < to {
                self.silenced_alerts.insert(episode.alert);
                // An edit can replace the author.
                let first = versions.at(index, silence.starts_at.max(episode.starts_at));
                let author = || short(&history.silence(first).created_by, 40);
                self.silenced.entry((from, to)).or_insert_with(author);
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
        let mut parts = Vec::from([self.firings(cx, until)]);
        if let Some(((from, _), author)) = self.silenced.first_key_value() {
            let others = if self.silenced.values().any(|other| other != author) {
                " and others"
            } else {
                ""
            };
            let part = part_prefix(self.silenced_alerts.len(), self.alerts.len());
            parts.push(format!("{part}silenced by {author}{others} from {}", cx.clock(*from)));
        }
        let latest = &self.on_call[self.on_call.len().saturating_sub(ON_CALL_EVENTS_MAX)..];
        let events = latest.iter().map(|OnCallEvent { at, text, alerts }| {
            match of_total(*alerts, self.alerts.len()) {
                Some(part) => format!("{text} at {} ({part})", cx.clock(*at)),
                None => format!("{text} at {}", cx.clock(*at)),
            }
        });
        parts.extend(events);
        parts.join("; ")
    }

    /// Summarizes how many alerts fired, how often and when.
    fn firings(&self, cx: Context<'_>, until: Timestamp) -> String {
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
            return format!("{count}since {}, {part}still firing{when}", cx.clock(self.starts_at));
        }
        if times == alerts {
            let end = self.fired.iter().map(|(_, to)| *to).max().unwrap_or_default();
            return count + &cx.period_text(self.starts_at, end);
        }
        let mut lengths: Vec<Duration> =
            self.fired.iter().map(|(from, to)| to.since(*from).max(from.since(*to))).collect();
        lengths.sort_unstable();
        format!("{count}typically for {}", long(lengths[times / 2]))
    }
}

fn alerts_of<'a>(
    history: &'a RecordedHistory,
    sent: &'a NotificationRecord,
) -> impl Iterator<Item = AlertIndex> + 'a {
    history.notified_alerts(sent).iter().map(|(alert, _)| *alert)
}
