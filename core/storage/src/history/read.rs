//! Reads history files into one list of events, and tables of the alerts, notifications and
//! silences that they refer to.

mod accessors;
mod compact;
mod deltas;
mod records;
mod window;

use alloc::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    vec::Vec,
};
use core::time::Duration;

use self::deltas::Deltas;
pub(super) use self::window::Window;
pub use self::{
    accessors::PerAlert,
    records::{
        AlertIndex, Event, EventKind, NotificationIndex, NotificationReason, NotificationRecord,
        Record, SilenceIndex, Text,
    },
};

use campana_base::{hash::xxh64, map::Map, time::Timestamp};
use campana_labels::{Labels, LabelsBuilder};
use campana_model::{digest_key::failed_receiver, nflog, on_call::Duty, silence::Silence};

use super::{
    audit_trail::is_audit_record,
    chain::Chain,
    coverage::{FileSpan, Gap, GapCause, gaps},
    detail::{Detail, Outcome, State},
    filter::AlertFilter,
    format::{Lifecycle, Reader, Resolution, began, is_torn, next_block, tag},
    number_of,
    query::HistoryFilter,
};
use crate::persist::{GroupMark, GroupState};

/// The tables of one file.
#[derive(Debug, Default)]
struct Tables {
    /// The byte ranges in the file of strings, and of the names and values of pairs.
    texts: Vec<(usize, usize)>,
    pairs: Vec<[(usize, usize); 2]>,
    sets: Vec<(usize, usize)>,
    set_pairs: Vec<u32>,
    deltas: Deltas,
    /// After compaction, the ascending numbers of the strings and of the sets that remain.
    text_numbers: Option<Vec<u32>>,
    set_numbers: Option<Vec<u32>>,
    alerts: Vec<FileAlert>,
    /// The details, each with the number of events of this file before it, and its time.
    details: Vec<(usize, Timestamp, Detail)>,
    /// The outcome of the next notification.
    outcome: Outcome,
    /// The duty of the next notification.
    duty: Option<Duty>,
}

/// An alert of the file that is being read.
#[derive(Clone, Copy, Debug)]
struct FileAlert {
    /// The numbers of its label set and generator URL.
    definition: (u32, u32),
    is_selected: bool,
    /// Its index in [`RecordedHistory::alerts`], once it is there.
    index: Option<AlertIndex>,
    /// Whether it fires at the current record, with which annotations, and since when.
    fires: bool,
    annotations: u32,
    starts_at: Timestamp,
}

impl Tables {
    fn text(&self, number: u32) -> Option<(usize, usize)> {
        self.texts.get(index_of(self.text_numbers.as_deref(), number)?).copied()
    }

    /// Returns the numbers of the pairs in a set.
    fn set(&self, number: u32) -> &[u32] {
        let set = index_of(self.set_numbers.as_deref(), number).and_then(|it| self.sets.get(it));
        set.map_or(&[], |(from, to)| &self.set_pairs[*from..*to])
    }

    fn pair<'a>(&self, bytes: &'a [u8], number: u32) -> Option<[&'a [u8]; 2]> {
        let &[(from, to), (value_from, value_to)] = self.pairs.get(index_of(None, number)?)?;
        Some([&bytes[from..to], &bytes[value_from..value_to]])
    }

    /// Returns an alert by its number, if the query selects it.
    fn alert(&mut self, number: u32) -> Option<&mut FileAlert> {
        self.alerts.get_mut(index_of(None, number)?).filter(|alert| alert.is_selected)
    }
}

/// Returns the index of a number in a table that has these `numbers`, or all from 1.
fn index_of(numbers: Option<&[u32]>, number: u32) -> Option<usize> {
    numbers.map_or((number as usize).checked_sub(1), |all| all.binary_search(&number).ok())
}

/// The state with which a file begins.
#[derive(Clone, Debug, Default)]
pub struct Begun {
    /// The index of the file's first event in [`RecordedHistory::events`].
    pub first: usize,
    /// The entries of the notification log.
    pub nflog: Vec<(nflog::Key, nflog::Entry)>,
    /// When groups were to flush next.
    pub groups: Vec<(GroupMark, GroupState)>,
}

/// The recorded history of a period.
#[derive(Debug, Default)]
pub struct RecordedHistory {
    files: Vec<Vec<u8>>,
    tables: Vec<Tables>,
    /// The alerts that the events refer to: their labels and generator URLs.
    alerts: Vec<(Labels, Text)>,
    /// The events, in the order in which they were written.
    pub(super) events: Vec<Event>,
    /// The notifications.
    notifications: Vec<NotificationRecord>,
    /// Every recorded version of each silence.
    silences: Vec<Silence>,
    /// The state with which each file begins.
    pub(super) begun: Vec<Begun>,
    /// The read errors, each with the name of its file.
    pub(super) read_errors: Vec<String>,
    /// The period of each file.
    pub(super) spans: Vec<FileSpan>,
    /// The events that only change annotations: time, alert and annotations.
    updates: BTreeSet<(Timestamp, AlertIndex, u32)>,
    notified_alerts: Vec<(AlertIndex, bool)>,
    /// The distinct duties of notifications, and the index of each.
    duties: (Vec<Duty>, BTreeMap<Duty, u32>),
    by_labels: Map<u64, AlertIndex>,
    /// Whether the initial state of each file is kept; only a replay needs it.
    keeps_begun: bool,
    /// The time at which the current file restated the existing state, if it did.
    restated_at: Option<i64>,
    /// Whether it was read under a memory limit, which then applies to reports too.
    is_limited: bool,
    /// The part to load under that limit.
    window: Option<Window>,
    /// Whether the current record is outside the window, and only updates the file's tables.
    is_skipping: bool,
    /// The estimated size of labels, silences, details and earlier files.
    variable_bytes: usize,
    /// The number of events with which an alert begins to fire.
    pub(super) firings: usize,
    /// The estimated size of what a query or a what-if derives from the events.
    derived_bytes: usize,
    /// A buffer for the labels of an alert.
    scratch: Vec<u8>,
}

impl RecordedHistory {
    /// Reads files, given by their names, in the order of their numbers.
    pub fn read(files: Vec<(String, Vec<u8>)>) -> Self {
        Self { keeps_begun: true, ..Self::default() }.with(files, None)
    }

    fn with(mut self, files: Vec<(String, Vec<u8>)>, mut filter: Option<AlertFilter<'_>>) -> Self {
        for (name, bytes) in files {
            self.file(&name, bytes, &mut filter);
        }
        self
    }

    /// Resolves a string reference.
    pub fn text(&self, text: Text) -> Cow<'_, str> {
        let tables = self.tables.get(text.file as usize);
        if let Some(chain) = tables.and_then(|tables| tables.deltas.texts.get(&text.number)) {
            return Cow::Owned(chain.text());
        }
        match tables.and_then(|tables| tables.text(text.number)) {
            Some((from, to)) => String::from_utf8_lossy(&self.files[text.file as usize][from..to]),
            None => Cow::Borrowed(""),
        }
    }

    /// Returns the text of a configuration in a form that shares memory with its other versions.
    pub(super) fn chain(&self, text: Text) -> Chain {
        let tables = self.tables.get(text.file as usize);
        let chain = tables.and_then(|tables| tables.deltas.texts.get(&text.number));
        chain.cloned().unwrap_or_else(|| Chain::new(self.text(text).as_bytes()))
    }

    /// Returns the annotations of an alert.
    pub fn annotation_set(&self, annotations: Text) -> Labels {
        let (file, number) = (annotations.file as usize, annotations.number);
        if let Some(set) =
            self.tables.get(file).and_then(|it| it.delta_set(&self.files[file], number))
        {
            return set;
        }
        let mut builder = LabelsBuilder::new();
        self.each_pair(file, number, |name, value| {
            builder.push(&String::from_utf8_lossy(name), &String::from_utf8_lossy(value));
        });
        builder.finish()
    }

    /// Returns the alerts of a notification, each with whether it was resolved.
    pub fn notified_alerts(&self, notification: &NotificationRecord) -> &[(AlertIndex, bool)] {
        &self.notified_alerts[notification.alerts.0 as usize..notification.alerts.1 as usize]
    }

    /// Returns the person or the duty behind a notification, if one is recorded.
    pub fn duty(&self, notification: &NotificationRecord) -> Option<&Duty> {
        self.duties.0.get(notification.duty? as usize)
    }

    /// Returns the receiver that had failed, if a notification went to its fallback receiver.
    pub fn failed_receiver(&self, notification: &NotificationRecord) -> Option<String> {
        failed_receiver(&self.text(notification.group_key)).map(String::from)
    }

    /// Returns the receiver of a notification, and the `on_call` receiver that selected it.
    pub fn receivers_of(
        &self,
        notification: &NotificationRecord,
    ) -> impl Iterator<Item = Cow<'_, str>> {
        let selecting = self.duty(notification).and_then(|it| it.selected_by.as_deref());
        [self.text(notification.receiver)].into_iter().chain(selecting.map(Cow::Borrowed))
    }

    fn index_duty(&mut self, duty: Duty) -> u32 {
        let (all, indexes) = &mut self.duties;
        *indexes.entry(duty).or_insert_with_key(|duty| {
            self.variable_bytes += window::decoded_bytes(size_of::<Duty>());
            all.push(duty.clone());
            all.len() as u32 - 1
        })
    }

    /// Returns whether an event only changes the annotations of an alert that is firing already.
    pub fn is_update(&self, event: &Event) -> bool {
        matches!(event.kind, EventKind::Fires { alert, annotations, .. }
            if self.updates.contains(&(event.at, alert, annotations.number)))
    }

    /// Returns the number of files that were read.
    pub(crate) const fn file_count(&self) -> usize {
        self.begun.len()
    }

    fn events_of(&self, file: usize) -> &[Event] {
        let end = self.begun.get(file + 1).map_or(self.events.len(), |next| next.first);
        &self.events[self.begun[file].first..end]
    }

    /// Returns the records of a file in their order, each with the number of events before it.
    pub fn records(&self, file: usize) -> impl Iterator<Item = (usize, Record<'_>)> {
        let mut events = self.events_of(file).iter().enumerate().peekable();
        let mut details = self.tables[file].details.iter().peekable();
        core::iter::from_fn(move || {
            let next = events.peek().map_or(usize::MAX, |(index, _)| *index);
            match details.next_if(|(index, ..)| *index <= next) {
                Some((index, at, detail)) => Some((*index, Record::Detail(*at, detail))),
                None => events.next().map(|(index, event)| (index, Record::Event(event))),
            }
        })
    }

    /// Adds details at a time, to the file that began before it.
    pub(super) fn insert_details(&mut self, at: Timestamp, added: impl Iterator<Item = Detail>) {
        let Some(file) = self.spans.iter().rposition(|span| span.began < at) else { return };
        let events = self.events_of(file).iter().take_while(|event| event.at < at).count();
        let details = &mut self.tables[file].details;
        let index = details.partition_point(|(before, time, _)| (*before, *time) <= (events, at));
        details.splice(index..index, added.map(|detail| (events, at, detail)));
    }

    /// Returns the events that describe the initial state of a file, and the rest of that state.
    pub(crate) fn opening(&self, file: usize) -> (&[Event], Option<&State>) {
        let events = self.events_of(file);
        let mut details = self.tables[file].details.iter();
        if let Some((count, _, Detail::State(state))) =
            details.find(|it| matches!(it.2, Detail::State(_)))
        {
            return (&events[..*count], Some(state));
        }
        let is_opening = |event: &&Event| {
            event.at == self.spans[file].began
                && match event.kind {
                    EventKind::Run(_, _, life) => life != Lifecycle::Stops,
                    EventKind::Fires { is_known, .. } | EventKind::Silence(_, is_known) => is_known,
                    EventKind::Config(..) | EventKind::Member(..) | EventKind::Whole(_) => true,
                    EventKind::Ends { .. } | EventKind::Notification(_) | EventKind::Clock(_) => {
                        false
                    }
                }
        };
        (&events[..events.iter().take_while(is_opening).count()], None)
    }

    fn each_pair(&self, file: usize, set: u32, mut take: impl FnMut(&[u8], &[u8])) {
        let Some(tables) = self.tables.get(file) else { return };
        let bytes = &self.files[file];
        for [name, value] in tables.set(set).iter().filter_map(|it| tables.pair(bytes, *it)) {
            take(name, value);
        }
    }

    /// Returns the index of an alert of the current file, and adds it at its first use. Returns
    /// `None` if the alert is not selected, or the current record is skipped.
    fn load_alert(&mut self, bytes: &[u8], number: u32) -> Option<AlertIndex> {
        let file = self.tables.len() - 1;
        let tables = &mut self.tables[file];
        let alert = *tables.alert(number).filter(|_| !self.is_skipping)?;
        if alert.index.is_some() {
            return alert.index;
        }
        let (labels, generator) = alert.definition;
        self.scratch.clear();
        for text in tables.set(labels).iter().filter_map(|it| tables.pair(bytes, *it)).flatten() {
            self.scratch.extend_from_slice(text);
            self.scratch.push(0xFF);
        }
        let index = *self.by_labels.get_or_insert_with(xxh64(&self.scratch), || {
            let generator = Text { file: file as u32, number: generator };
            self.variable_bytes += self.scratch.len();
            self.alerts.push((Labels::from_packed(&self.scratch), generator));
            AlertIndex(self.alerts.len() as u32 - 1)
        });
        tables.alert(number)?.index = Some(index);
        Some(index)
    }

    fn file(&mut self, name: &str, bytes: Vec<u8>, filter: &mut Option<AlertFilter<'_>>) {
        let began = match began(&bytes) {
            Ok(began) => Timestamp::from_micros(began),
            Err(error) => return self.read_errors.push(format!("{name}: {error}")),
        };
        let known_problems = self.read_errors.len();
        self.spans.push(FileSpan::new(name.rsplit('/').next().and_then(number_of), began));
        if let Some(filter) = filter {
            filter.begin_file();
        }
        let file = self.files.len();
        self.files.push(bytes);
        self.tables.push(Tables::default());
        self.begun.push(Begun { first: self.events.len(), ..Begun::default() });
        let bytes = core::mem::take(&mut self.files[file]);
        let mut rest = &bytes[super::HEADER..];
        let mut time = 0;
        let mut late = 0;
        while let Some(records) = next_block(&mut rest) {
            let mut reader = Reader::new(records);
            while !reader.is_done() {
                if !self.advance(&bytes, bytes.len() - rest.len() - reader.remaining(), time) {
                    return;
                }
                self.record(&bytes, &mut reader, (&mut time, &mut late), filter);
            }
            if reader.is_broken() {
                self.read_errors.push(format!(
                    "{name}: a record cannot be read; the rest of the file is skipped"
                ));
                break;
            }
        }
        if !is_torn(rest) && self.read_errors.len() == known_problems {
            let offset = bytes.len() - rest.len();
            self.read_errors.push(format!(
                "{name}: the file is damaged at offset {offset}; the rest of it is skipped"
            ));
        }
        self.files[file] = bytes;
        self.spans[file].is_damaged = self.read_errors.len() > known_problems;
    }

    fn detail(&mut self, at: Timestamp, mut detail: Detail, mut size: usize, is_about_one: bool) {
        let file = self.tables.len() - 1;
        let (span, tables) = (&mut self.spans[file], &mut self.tables[file]);
        match detail {
            Detail::Alive => return,
            Detail::AfterGap => return span.is_after_gap = true,
            Detail::Outcome(outcome) => return tables.outcome = outcome,
            Detail::Duty(duty) => return tables.duty = Some(duty),
            Detail::Audit(ref record)
                if !self.keeps_begun && record.changed_silence().is_none() =>
            {
                return;
            }
            // On a server, only the pages of an alert need these, and their lists can be long.
            Detail::Muted(_, ref mut hashes) if self.is_limited || !self.keeps_begun => {
                let own = self.alerts.first().filter(|_| is_about_one).map(|it| it.0.nflog_hash());
                let Some(own) = own.filter(|it| hashes.contains(it)) else { return };
                size = size.saturating_sub(size_of_val(&**hashes));
                *hashes = Vec::from([own]);
            }
            Detail::Live(until) => return (span.is_live, span.last) = (true, span.last.max(until)),
            Detail::Paused(us) => span.pauses.push((at - Duration::from_micros(us), at)),
            _ => {}
        }
        if !self.is_skipping {
            self.variable_bytes += window::decoded_bytes(size);
            tables.details.push((self.events.len() - self.begun[file].first, at, detail));
        }
    }

    fn record(
        &mut self,
        bytes: &[u8],
        reader: &mut Reader<'_>,
        (time, late): (&mut i64, &mut u64),
        filter: &mut Option<AlertFilter<'_>>,
    ) {
        let file = self.tables.len() - 1;
        let tables = &mut self.tables[file];
        // Returns the byte range of a slice of the file.
        let range_of = |part: &[u8]| {
            if part.is_empty() {
                return (0, 0);
            }
            let range = bytes.subslice_range(part).expect("the reader borrows from the file");
            (range.start, range.end)
        };
        let text = |number: u32| Text { file: file as u32, number };
        let (at, span) = (Timestamp::from_micros, &mut self.spans[file]);
        let kind = match reader.byte() {
            tag::TIME => {
                *time = time.saturating_add(reader.signed());
                // A peer's notification has its own, earlier time.
                span.last = span.last.max(at(*time));
                return;
            }
            tag::LATE => {
                *late = reader.number();
                return;
            }
            tag::PAIR => {
                // The writer had valid UTF-8 here.
                let mut next = || str::from_utf8(reader.bytes()).unwrap_or_default().as_bytes();
                let (name, value) = (next(), next());
                if let Some(filter) = filter {
                    filter.pair(name, value);
                }
                tables.pairs.push([range_of(name), range_of(value)]);
                return;
            }
            tag::SET => {
                let from = tables.set_pairs.len();
                for _ in 0..reader.number() {
                    tables.set_pairs.push(reader.index());
                    if reader.is_done() {
                        break;
                    }
                }
                tables.sets.push((from, tables.set_pairs.len()));
                return;
            }
            tag::TEXT => {
                tables.texts.push(range_of(reader.bytes()));
                return;
            }
            tag::ALERT => {
                let definition = (reader.index(), reader.index());
                let is_selected = filter.as_mut().is_none_or(|filter| {
                    filter.selects(tables.set(definition.0), |pair| tables.pair(bytes, pair))
                });
                tables.alerts.push(FileAlert {
                    definition,
                    is_selected,
                    index: None,
                    fires: false,
                    annotations: 0,
                    starts_at: Timestamp::EPOCH,
                });
                let number = tables.alerts.len() as u32;
                self.load_alert(bytes, number);
                return;
            }
            tag::FIRES => {
                let (number, annotations) = (reader.index(), reader.index());
                let (age, is_known) = (reader.signed(), reader.byte() != 0);
                let Some(known) = tables.alert(number) else { return };
                let is_update = known.fires;
                (known.fires, known.annotations, known.starts_at) =
                    (true, annotations, at(*time - age));
                let Some(alert) = self.load_alert(bytes, number) else { return };
                self.firings += usize::from(!is_update);
                if is_update {
                    self.updates.insert((at(*time), alert, annotations));
                }
                EventKind::Fires {
                    alert,
                    annotations: text(annotations),
                    starts_at: at(*time - age),
                    is_known,
                }
            }
            tag::ENDS => {
                let (number, age, how) = (reader.index(), reader.signed(), reader.byte());
                let Some(known) = tables.alert(number) else { return };
                known.fires = false;
                let Some(alert) = self.load_alert(bytes, number) else { return };
                EventKind::Ends { alert, ended_at: at(*time - age), how: Resolution::of(how) }
            }
            tag::NOTIFICATION => {
                let [receiver, integration, group_key, reason, error] =
                    core::array::from_fn(|_| text(reader.index()));
                let (attempts, took_us) = (reader.index(), reader.number());
                let (outcome, duty) = (core::mem::take(&mut tables.outcome), tables.duty.take());
                let from = self.notified_alerts.len() as u32;
                for _ in 0..reader.number() {
                    let alert = reader.number();
                    let number = u32::try_from(alert >> 1).unwrap_or(0);
                    let found = self.load_alert(bytes, number);
                    self.notified_alerts.extend(found.map(|found| (found, alert & 1 != 0)));
                    if reader.is_done() {
                        break;
                    }
                }
                let alerts = (from, self.notified_alerts.len() as u32);
                if self.is_skipping || filter.is_some() && alerts.0 == alerts.1 {
                    return;
                }
                let duty = duty.map(|it| self.index_duty(it));
                self.notifications.push(NotificationRecord {
                    receiver,
                    integration,
                    group_key,
                    reason,
                    error,
                    attempts,
                    took_us,
                    alerts,
                    outcome,
                    duty,
                });
                EventKind::Notification(NotificationIndex(self.notifications.len() as u32 - 1))
            }
            tag::SILENCE => {
                let (is_known, silence) = (reader.byte() != 0, reader.bytes());
                self.variable_bytes += window::decoded_bytes(silence.len());
                let Ok(silence) = postcard::from_bytes(silence) else { return };
                self.silences.push(silence);
                EventKind::Silence(
                    SilenceIndex(self.silences.len() as u32 - 1),
                    is_known || self.is_skipping,
                )
            }
            tag::CONFIG => EventKind::Config(reader.fixed(), text(reader.index())),
            tag::MEMBER => EventKind::Member(text(reader.index()), reader.byte() != 0),
            tag::RUN => {
                let [version, flags] = core::array::from_fn(|_| text(reader.index()));
                let life = Lifecycle::of(reader.byte());
                // The events with the same time only restate the existing state.
                self.restated_at = (life == Lifecycle::GoesOn).then_some(*time);
                match life {
                    Lifecycle::Stops => span.has_stopped = true,
                    life => span.life = life,
                }
                EventKind::Run(version, flags, life)
            }
            tag::GROUP => {
                let mark = GroupMark(reader.fixed());
                let next_flush = at(*time + reader.signed());
                let flushes = reader.number();
                if self.keeps_begun {
                    self.begun[file].groups.push((mark, GroupState { next_flush, flushes }));
                }
                return;
            }
            tag::LOG if !self.keeps_begun => {
                (0..4).for_each(|_| _ = reader.index());
                (0..2).for_each(|_| _ = reader.signed());
                for _ in 0..2 {
                    for _ in 0..reader.number() {
                        reader.index();
                        if reader.is_done() {
                            break;
                        }
                    }
                }
                return;
            }
            tag::LOG => {
                let [group_key, receiver, integration] = core::array::from_fn(|_| {
                    let number = (reader.index() as usize).checked_sub(1);
                    let range = number.and_then(|number| tables.texts.get(number)).copied();
                    let (from, to) = range.unwrap_or_default();
                    String::from_utf8_lossy(&bytes[from..to]).into()
                });
                let index = reader.index();
                let timestamp = at(*time - reader.signed());
                let expires_at = at(*time + reader.signed());
                let [firing, resolved] = core::array::from_fn(|_| {
                    let mut hashes = Vec::new();
                    for _ in 0..reader.number() {
                        let alert = self.load_alert(bytes, reader.index());
                        hashes.extend(alert.map(|alert| self.labels(alert).nflog_hash()));
                        if reader.is_done() {
                            break;
                        }
                    }
                    hashes
                });
                let key = nflog::Key { group_key, receiver, integration, index };
                let data = Default::default();
                let entry = nflog::Entry::new(timestamp, expires_at, firing, resolved, data);
                self.variable_bytes += window::decoded_bytes(key.group_key.len());
                self.begun[file].nflog.push((key, entry));
                return;
            }
            tag::CLOCK => {
                span.last = at(*time);
                EventKind::Clock(reader.signed())
            }
            tag::WHOLE => EventKind::Whole(file as u32),
            tag @ (tag::TEXT_DELTA | tag::SET_DELTA) => {
                let mut body = Reader::new(reader.bytes());
                let (base, delta) = (body.index(), body.bytes());
                let added = match tag {
                    tag::TEXT_DELTA => tables.add_text_delta(bytes, base, delta),
                    _ => tables.add_set_delta(bytes, base, delta),
                };
                if added.is_none() || body.is_broken() {
                    reader.bytes_of_unknown();
                }
                return;
            }
            tag @ tag::OTHERS.. => {
                let bytes = reader.bytes();
                let is_about_one = filter.as_ref().is_some_and(AlertFilter::is_about_one);
                // The timeline of an alert says who has changed its silences.
                let is_needed = self.keeps_begun || is_about_one && is_audit_record(bytes);
                let is_wanted = tag == tag::DETAIL || tag == tag::REPLAY_DETAIL && is_needed;
                // A later version may have details that this one does not know.
                if is_wanted && let Ok(detail) = postcard::from_bytes(bytes) {
                    self.detail(at(*time), detail, bytes.len(), is_about_one);
                }
                return;
            }
            _ => {
                // The length of an unknown record from a later version is not known.
                reader.bytes_of_unknown();
                return;
            }
        };
        // A silence from outside the window may be active within it.
        if self.is_skipping && !matches!(kind, EventKind::Silence(..)) {
            return;
        }
        let is_restated = self.restated_at == Some(*time);
        self.push(
            bytes,
            Event { at: at(*time), late_us: core::mem::take(late), is_restated, kind },
        );
    }
}

impl RecordedHistory {
    /// Returns the parts of a period of which there is no record, oldest first.
    pub fn gaps(&self, since: Timestamp, until: Timestamp) -> Vec<Gap> {
        gaps(&self.spans, since, until)
    }

    /// Returns when the first file began.
    pub fn begins_at(&self) -> Option<Timestamp> {
        self.spans.first().map(|file| file.began)
    }

    /// Returns the last instant of which the files have a record.
    pub(super) fn recorded_until(&self) -> Timestamp {
        // A record has whole microseconds.
        self.spans.last().map_or(Timestamp::MAX, |file| file.last + Duration::from_nanos(999))
    }

    /// Returns whether the files are from a server that was still recording.
    pub fn is_live(&self) -> bool {
        self.spans.last().is_some_and(|file| file.is_live)
    }

    /// Lets history end at its last record, for files that were downloaded from a server earlier.
    pub fn end_at_last_record(&mut self) {
        self.spans.iter_mut().for_each(|file| file.is_live = false);
    }

    /// Returns where the records before a file end and why, unless it continues them.
    pub fn break_before(&self, file: usize) -> Option<(Timestamp, GapCause)> {
        let before = self.spans.get(file.checked_sub(1)?)?;
        Some((before.last, before.break_to(self.spans.get(file)?)?))
    }
}
