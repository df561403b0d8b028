//! Acknowledgements, manual escalations, pages by hand and overrides in history, as the events
//! that their details stand for.

use alloc::{
    collections::BTreeMap,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use campana_base::{json::Json, time::Timestamp};
use campana_labels::Matchers;
use campana_model::{
    alert::firing::Cause,
    nflog,
    on_call::{
        Acknowledgement, ManualEscalation, Override,
        record::{self, Content},
    },
};

use super::{
    AlertIndex, Event, HistoryFilter, PageChange, PageUpdate, Record, RecordedHistory,
    detail::{CoverageChange, Detail, IgnoredReply},
    event_json, print,
    search::contains_words,
    time_json,
};

/// The kind of acknowledgement events in queries, in addition to [`KINDS`](super::KINDS).
pub const ACKNOWLEDGEMENT_KIND: &str = "acknowledgement";

/// The kind of [`CoverageEvent`]s in queries.
pub const COVERAGE_KIND: &str = "acknowledgement-change";

/// The kind of [`IgnoredReplyEvent`]s in queries.
pub const IGNORED_REPLY_KIND: &str = "ignored-reply";

/// The kind of [`EscalationEvent`]s in queries.
pub const ESCALATION_KIND: &str = "escalation";

/// The kind of the [`PageEvent`]s that create a page, in queries.
pub const PAGE_KIND: &str = "page";

/// The kind of the other [`PageEvent`]s in queries.
pub const PAGE_CHANGE_KIND: &str = "page-change";

/// The kind of [`OverrideEvent`]s in queries.
pub const OVERRIDE_KIND: &str = "override";

/// The recorded reason of a notification that delivers a step of an escalation.
pub const ESCALATION_REASON: &str = "escalation step";

/// An acknowledgement was created or expired, here or on a peer.
#[derive(Clone, Debug)]
pub struct AcknowledgementEvent {
    /// When this server learned of it.
    pub at: Timestamp,
    /// The acknowledgement after the event.
    pub acknowledgement: Acknowledgement,
    /// Whether somebody ended it early.
    pub is_expiry: bool,
    /// Its alerts that the query selects.
    pub alerts: Vec<AlertIndex>,
}

/// An acknowledgement ended for some of its alerts without anybody expiring it, or covers them
/// again.
#[derive(Clone, Debug)]
pub struct CoverageEvent {
    /// When this server learned of it.
    pub at: Timestamp,
    /// The ID of the acknowledgement.
    pub id: Arc<str>,
    /// Its author.
    pub created_by: Arc<str>,
    /// The alerts that the query selects.
    pub alerts: Vec<AlertIndex>,
    change: CoverageChange,
}

impl CoverageEvent {
    /// Returns whether the coverage ended because the acknowledgement's duration ran out.
    pub fn is_timeout(&self) -> bool {
        self.change == CoverageChange::TimedOut
    }

    /// Returns the reason as a keyword, and what happened to the acknowledgement in words.
    pub const fn reason(&self) -> (&'static str, &'static str) {
        match self.change {
            CoverageChange::Ended(Cause::Resolved) => ("resolved", "ended: the alert was resolved"),
            CoverageChange::Ended(Cause::Expired) => {
                ("not-renewed", "ended: the alert expired without being posted again")
            }
            CoverageChange::Ended(Cause::Restarted) => {
                ("new-firing", "ended: the alert has a new start after a downtime")
            }
            CoverageChange::Ended(Cause::Released) => {
                ("released", "ended: the alert was unacknowledged or escalated")
            }
            CoverageChange::TimedOut => ("timeout", "ended: its duration ran out"),
            CoverageChange::Resumed => ("resumed", "resumed: the alert never stopped firing"),
        }
    }

    fn write_json(&self, json: &mut Json, history: &RecordedHistory) {
        json.object(|json| {
            time_json(json, "at", self.at);
            json.text("kind", COVERAGE_KIND);
            json.text("id", &self.id);
            json.text("createdBy", &self.created_by);
            json.text("reason", self.reason().0);
            acknowledged_json(json, history, &self.alerts);
        });
    }
}

/// A reply has acknowledged nothing.
#[derive(Clone, Debug)]
pub struct IgnoredReplyEvent {
    /// When this server read it.
    pub at: Timestamp,
    /// The alerts that it may have been about and that the query selects.
    pub alerts: Vec<AlertIndex>,
    reply: IgnoredReply,
}

impl IgnoredReplyEvent {
    /// Returns who has sent it.
    pub fn author(&self) -> &str {
        &self.reply.author
    }

    /// Returns the reason as a keyword and in words.
    pub const fn reason(&self) -> (&'static str, &'static str) {
        self.reply.reason.describe()
    }

    fn write_json(&self, json: &mut Json, history: &RecordedHistory) {
        json.object(|json| {
            time_json(json, "at", self.at);
            json.text("kind", IGNORED_REPLY_KIND);
            json.text("createdBy", self.author());
            json.text("receiver", &self.reply.receiver);
            json.text("integration", &self.reply.integration);
            json.text("reason", self.reason().0);
            acknowledged_json(json, history, &self.alerts);
        });
    }
}

/// Somebody made the next step of some alerts due, here or on a peer.
#[derive(Clone, Debug)]
pub struct EscalationEvent {
    /// When this server learned of it.
    pub at: Timestamp,
    /// The request.
    pub escalation: Arc<ManualEscalation>,
    /// Its alerts that the query selects.
    pub alerts: Vec<AlertIndex>,
}

impl EscalationEvent {
    fn write_json(&self, json: &mut Json, history: &RecordedHistory) {
        let it = &self.escalation;
        json.object(|json| {
            time_json(json, "at", self.at);
            json.text("kind", ESCALATION_KIND);
            json.text("id", &it.id);
            it.receiver.iter().for_each(|receiver| json.text("receiver", receiver));
            json.text("createdBy", &it.created_by);
            json.text("comment", &it.comment);
            matchers_json(json, &it.matcher_sets);
            acknowledged_json(json, history, &self.alerts);
        });
    }
}

/// Somebody has paged a receiver, or some alerts of that page have ended, here or on a peer.
#[derive(Clone, Debug)]
pub struct PageEvent {
    /// When this server learned of it.
    pub at: Timestamp,
    /// The page and its change.
    pub update: PageUpdate,
    /// Its alerts that the query selects.
    pub alerts: Vec<AlertIndex>,
    /// The same for the originals of its copies.
    pub originals: Vec<AlertIndex>,
}

impl PageEvent {
    const fn kind(change: PageChange) -> &'static str {
        if change.is_beginning() { PAGE_KIND } else { PAGE_CHANGE_KIND }
    }

    fn write_json(&self, json: &mut Json, history: &RecordedHistory) {
        let update = &self.update;
        json.object(|json| {
            time_json(json, "at", self.at);
            json.text("kind", Self::kind(update.change));
            json.text("id", &update.id);
            json.text("receiver", &update.receiver);
            json.text("createdBy", &update.created_by);
            if update.change.is_beginning() {
                json.text("summary", &update.text);
            } else {
                let (reason, _) = update.change.describe();
                json.text("reason", reason);
                json.truth("open", update.is_open);
            }
            acknowledged_json(json, history, &self.alerts);
            firing_json(json, "originals", history, &self.originals);
        });
    }
}

/// An override was created or ended, here or on a peer.
#[derive(Clone, Debug)]
pub struct OverrideEvent {
    /// When this server learned of it.
    pub at: Timestamp,
    /// The override after the event.
    pub record: Arc<Override>,
    /// Whether somebody ended it early.
    pub is_end: bool,
}

impl OverrideEvent {
    fn write_json(&self, json: &mut Json) {
        let it = &self.record;
        json.object(|json| {
            time_json(json, "at", self.at);
            json.text("kind", OVERRIDE_KIND);
            json.text("id", &it.id);
            json.truth("expired", self.is_end);
            json.text("schedule", &it.schedule);
            json.text("person", &it.person);
            json.text("createdBy", &it.created_by);
            time_json(json, "startsAt", it.starts_at);
            time_json(json, "endsAt", it.ends_at);
        });
    }
}

/// An event of any kind.
#[derive(Clone, Debug)]
pub enum AnyEvent {
    /// An event of one of the [`KINDS`](super::KINDS).
    Event(Event),
    /// An acknowledgement event.
    Acknowledgement(AcknowledgementEvent),
    /// The end of an acknowledgement for some alerts, or its return.
    Coverage(CoverageEvent),
    /// A reply that has acknowledged nothing.
    IgnoredReply(IgnoredReplyEvent),
    /// A manual escalation.
    Escalation(EscalationEvent),
    /// The creation or an end of a page by hand.
    Page(PageEvent),
    /// The creation or the end of an override.
    Override(OverrideEvent),
}

impl AnyEvent {
    /// Returns when it happened.
    pub const fn time(&self) -> Timestamp {
        match self {
            Self::Event(event) => event.at,
            Self::Acknowledgement(event) => event.at,
            Self::Coverage(event) => event.at,
            Self::IgnoredReply(event) => event.at,
            Self::Escalation(event) => event.at,
            Self::Page(event) => event.at,
            Self::Override(event) => event.at,
        }
    }

    /// Writes the event as an object.
    pub fn write_json(&self, json: &mut Json, history: &RecordedHistory) {
        let event = match self {
            Self::Event(event) => return event_json(json, history, event),
            Self::Acknowledgement(event) => event,
            Self::Coverage(event) => return event.write_json(json, history),
            Self::IgnoredReply(event) => return event.write_json(json, history),
            Self::Escalation(event) => return event.write_json(json, history),
            Self::Page(event) => return event.write_json(json, history),
            Self::Override(event) => return event.write_json(json),
        };
        let it = &event.acknowledgement;
        json.object(|json| {
            time_json(json, "at", event.at);
            json.text("kind", ACKNOWLEDGEMENT_KIND);
            json.text("id", &it.id);
            json.truth("expired", event.is_expiry);
            json.text("createdBy", &it.created_by);
            json.text("comment", &it.comment);
            matchers_json(json, &it.matcher_sets);
            time_json(json, "startsAt", it.starts_at);
            time_json(json, "endsAt", it.ends_at);
            acknowledged_json(json, history, &event.alerts);
        });
    }
}

fn matchers_json(json: &mut Json, sets: &[Matchers]) {
    json.key("matchers");
    json.list(sets.iter().flatten(), |json, it| json.string(&it.to_string()));
}

pub(super) fn decode(key: &nflog::Key, entry: &nflog::Entry) -> Option<Content> {
    Some(record::Record::decode(&record::Id::decode(key)?, entry).content)
}

fn acknowledged_json(json: &mut Json, history: &RecordedHistory, alerts: &[AlertIndex]) {
    firing_json(json, "alerts", history, alerts);
}

fn firing_json(json: &mut Json, key: &str, history: &RecordedHistory, alerts: &[AlertIndex]) {
    json.key(key);
    json.list(alerts, |json, it| {
        json.object(|json| {
            print::alert(json, history, *it);
            // Their state when they were acknowledged, escalated or copied.
            json.text("status", "firing");
        })
    });
}

impl RecordedHistory {
    /// Returns the detail records of all files with their times, in recorded order.
    pub fn details(&self) -> impl Iterator<Item = (Timestamp, &Detail)> {
        let records = (0..self.file_count()).flat_map(|file| self.records(file));
        records.filter_map(|(_, record)| match record {
            Record::Detail(at, detail) => Some((at, detail)),
            Record::Event(_) => None,
        })
    }

    /// Returns the acknowledgement events of a query, oldest first and without its limit.
    pub fn acknowledgement_events(&self, query: &HistoryFilter) -> Vec<AcknowledgementEvent> {
        let events =
            self.details_of(query, ACKNOWLEDGEMENT_KIND).filter_map(|(at, detail)| match detail {
                Detail::Acknowledgement(key, entry) => {
                    let acknowledgement = Acknowledgement::from_entry(key, entry)?;
                    let is_expiry = entry.timestamp > acknowledgement.starts_at;
                    Some(AcknowledgementEvent {
                        at,
                        acknowledgement,
                        is_expiry,
                        alerts: Vec::new(),
                    })
                }
                _ => None,
            });
        let mut events: Vec<_> = events.collect();
        if events.is_empty() {
            return events;
        }
        let by_hash = self.selected_by_hash(query);
        events.retain_mut(|AcknowledgementEvent { acknowledgement: it, alerts, .. }| {
            alerts.extend(it.alerts.iter().filter_map(|hash| by_hash.get(hash)));
            let has_words = |text: &Arc<str>| contains_words(text, &query.words);
            !alerts.is_empty()
                || !query.is_about_some() && (has_words(&it.comment) || has_words(&it.created_by))
        });
        events
    }

    /// As [`acknowledgement_events`](Self::acknowledgement_events), for their ends.
    pub fn coverage_events(&self, query: &HistoryFilter) -> Vec<CoverageEvent> {
        let mut by_hash = None;
        let events = self.details_of(query, COVERAGE_KIND).filter_map(|(at, detail)| {
            let Detail::Coverage(it) = detail else { return None };
            let by_hash = by_hash.get_or_insert_with(|| self.selected_by_hash(query));
            let alerts: Vec<AlertIndex> =
                it.alerts.iter().filter_map(|it| by_hash.get(it).copied()).collect();
            let (id, created_by, change) = (it.id.clone(), it.created_by.clone(), it.change);
            let is_selected = !alerts.is_empty()
                || !query.is_about_some() && contains_words(&created_by, &query.words);
            is_selected.then_some(CoverageEvent { at, id, created_by, alerts, change })
        });
        events.collect()
    }

    /// As [`acknowledgement_events`](Self::acknowledgement_events), for the ignored replies.
    pub fn ignored_replies(&self, query: &HistoryFilter) -> Vec<IgnoredReplyEvent> {
        let mut by_hash = None;
        let events = self.details_of(query, IGNORED_REPLY_KIND).filter_map(|(at, detail)| {
            let Detail::IgnoredReply(it) = detail else { return None };
            let by_hash = by_hash.get_or_insert_with(|| self.selected_by_hash(query));
            let alerts = Vec::from_iter(it.alerts.iter().filter_map(|it| by_hash.get(it).copied()));
            let is_selected = !alerts.is_empty()
                || !query.is_about_some() && contains_words(&it.author, &query.words);
            is_selected.then(|| IgnoredReplyEvent { at, alerts, reply: it.clone() })
        });
        events.collect()
    }

    /// As [`acknowledgement_events`](Self::acknowledgement_events), for the manual escalations.
    pub fn escalation_events(&self, query: &HistoryFilter) -> Vec<EscalationEvent> {
        let mut by_hash = None;
        let events = self.details_of(query, ESCALATION_KIND).filter_map(|(at, detail)| {
            let Detail::ManualEscalation(key, entry) = detail else { return None };
            let Content::ManualEscalation(it) = decode(key, entry)? else { return None };
            let by_hash = by_hash.get_or_insert_with(|| self.selected_by_hash(query));
            let alerts =
                Vec::from_iter(it.moves.iter().filter_map(|it| by_hash.get(&it.0).copied()));
            let has_words = |text: &Arc<str>| contains_words(text, &query.words);
            let is_selected = !alerts.is_empty()
                || !query.is_about_some() && (has_words(&it.comment) || has_words(&it.created_by));
            is_selected.then_some(EscalationEvent { at, escalation: it, alerts })
        });
        events.collect()
    }

    /// As [`acknowledgement_events`](Self::acknowledgement_events), for the pages by hand. A query
    /// selects one by its alerts or their originals, and by the receiver that it was made for.
    pub fn page_events(&self, query: &HistoryFilter) -> Vec<PageEvent> {
        let period = query.since..=query.until.unwrap_or(Timestamp::MAX);
        let (mut by_hash, mut last_changes) = (None, BTreeMap::new());
        let events = self.details().filter_map(|(at, detail)| {
            let Detail::Page(update) = detail else { return None };
            let (mut update, change) = (update.clone(), update.change);
            if matches!(change, PageChange::Known | PageChange::Following) {
                return None;
            }
            // Two writes of a record in one turn are both compared with its last version.
            update.alerts.retain(|alert| last_changes.insert(alert.hash, change) != Some(change));
            let is_kind = |kind: &String| kind == PageEvent::kind(change);
            let is_wanted = !update.alerts.is_empty()
                && period.contains(&at)
                && (query.kinds.is_empty() || query.kinds.iter().any(is_kind))
                && query
                    .receiver
                    .as_ref()
                    .is_none_or(|own| own.is_match(update.receiver.as_bytes()));
            if !is_wanted {
                return None;
            }
            let by_hash = by_hash.get_or_insert_with(|| self.selected_by_hash(query));
            let index = |hash: u64| by_hash.get(&hash).copied();
            let alerts = Vec::from_iter(update.alerts.iter().filter_map(|own| index(own.hash)));
            let originals =
                Vec::from_iter(update.alerts.iter().filter_map(|own| index(own.original?)));
            let texts = [&update.text, &update.created_by, &update.receiver];
            let is_selected = !alerts.is_empty()
                || !originals.is_empty()
                || !query.is_about_some()
                    && texts.iter().any(|text| contains_words(text, &query.words));
            is_selected.then_some(PageEvent { at, update, alerts, originals })
        });
        events.collect()
    }

    /// As [`acknowledgement_events`](Self::acknowledgement_events), for the overrides. They are
    /// about no alert, so a query for some has none.
    pub(crate) fn override_events(&self, query: &HistoryFilter) -> Vec<OverrideEvent> {
        let events = self.details_of(query, OVERRIDE_KIND).filter_map(|(at, detail)| {
            let Detail::Override(key, entry) = detail else { return None };
            let Content::Override(it) = decode(key, entry)? else { return None };
            let texts = [&it.schedule, &it.person, &it.created_by];
            let is_selected = !query.is_about_some()
                && texts.iter().any(|text| contains_words(text, &query.words));
            let is_end = entry.timestamp > it.created_at;
            is_selected.then_some(OverrideEvent { at, record: it, is_end })
        });
        events.collect()
    }

    /// Returns the details in the period of a query, if it asks for events of this kind.
    fn details_of(
        &self,
        query: &HistoryFilter,
        kind: &str,
    ) -> impl Iterator<Item = (Timestamp, &Detail)> {
        let is_wanted = query.receiver.is_none()
            && (query.kinds.is_empty() || query.kinds.iter().any(|it| it == kind));
        let period = query.since..=query.until.unwrap_or(Timestamp::MAX);
        self.details().take_while(move |_| is_wanted).filter(move |(at, _)| period.contains(at))
    }

    pub(super) fn selected_by_hash(&self, query: &HistoryFilter) -> BTreeMap<u64, AlertIndex> {
        let selected = self.selected(query);
        let alerts = self.alerts().filter(|(alert, _)| selected[*alert]);
        alerts.map(|(alert, labels)| (labels.nflog_hash(), alert)).collect()
    }

    /// As [`select`](Self::select), with the on-call events.
    pub fn select_any(&self, query: &HistoryFilter) -> Vec<AnyEvent> {
        let limit = query.skip.saturating_add(query.limit);
        let mut others = Vec::from_iter(self.page_events(query).into_iter().map(AnyEvent::Page));
        others
            .extend(self.acknowledgement_events(query).into_iter().map(AnyEvent::Acknowledgement));
        others.extend(self.coverage_events(query).into_iter().map(AnyEvent::Coverage));
        others.extend(self.ignored_replies(query).into_iter().map(AnyEvent::IgnoredReply));
        others.extend(self.escalation_events(query).into_iter().map(AnyEvent::Escalation));
        others.extend(self.override_events(query).into_iter().map(AnyEvent::Override));
        others.sort_by_key(AnyEvent::time);
        let mut others = others.into_iter().peekable();
        let mut all = Vec::new();
        for event in self.select(&HistoryFilter { skip: 0, limit, ..query.clone() }) {
            // A page raises and resolves its alerts at the same instant.
            let is_earlier = |other: &AnyEvent| match other {
                AnyEvent::Page(page) => page.at <= event.at,
                _ => other.time() < event.at,
            };
            let earlier = core::iter::from_fn(|| others.next_if(is_earlier));
            all.extend(earlier);
            all.push(AnyEvent::Event(*event));
        }
        all.extend(others);
        all.truncate(all.len().saturating_sub(query.skip));
        all.split_off(all.len().saturating_sub(query.limit))
    }

    /// Returns the last version of each acknowledgement, including those that are older than the
    /// files. The files must have been read with [`read`](Self::read).
    pub fn acknowledgements(&self) -> Vec<Acknowledgement> {
        let all = self.last_records().filter_map(|it| match it {
            Content::Acknowledgement(it) => Some(Arc::unwrap_or_clone(it)),
            _ => None,
        });
        all.collect()
    }

    /// As [`acknowledgements`](Self::acknowledgements), for overrides.
    pub fn overrides(&self) -> Vec<Arc<Override>> {
        let all = self.last_records();
        all.filter_map(|it| if let Content::Override(it) = it { Some(it) } else { None }).collect()
    }

    fn last_records(&self) -> impl Iterator<Item = Content> {
        let mut all = BTreeMap::new();
        let mut add = |key, entry| all.extend(record::Id::decode(key).map(|id| (id, entry)));
        for (_, detail) in self.details() {
            match detail {
                Detail::Acknowledgement(key, entry) | Detail::Override(key, entry) => {
                    add(key, entry)
                }
                Detail::State(state) => state.nflog.iter().for_each(|(key, entry)| add(key, entry)),
                _ => {}
            }
        }
        all.into_iter().map(|(id, entry)| record::Record::decode(&id, entry).content)
    }
}
