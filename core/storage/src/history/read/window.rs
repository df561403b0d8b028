//! Loads a part of history, one file at a time, and gives up when it exceeds a memory limit.

use alloc::{
    string::{String, ToString as _},
    vec::Vec,
};
use core::ops::Range;

use campana_base::time::Timestamp;

use super::{
    AlertFilter, Event, EventKind, FileAlert, HistoryFilter, NotificationRecord, RecordedHistory,
    Tables, Text,
};
use crate::persist::LazyFile;

/// The records to load. Positions are byte offsets in the concatenated files.
#[derive(Clone, Debug, Default)]
pub(in crate::history) struct Window {
    range: Range<usize>,
    /// The period of the query. Later records are skipped.
    since: Timestamp,
    until: Timestamp,
    bytes_max: usize,
    /// The position of the current file.
    base: usize,
    /// The position after the start of the last record that was read, of those up to `until`.
    pub(in crate::history) reached: usize,
    has_begun: bool,
    is_exceeded: bool,
}

impl Window {
    pub(in crate::history) fn new(
        range: Range<usize>,
        (since, until): (Timestamp, Timestamp),
        bytes_max: usize,
    ) -> Self {
        Self { has_begun: range.start == 0, range, since, until, bytes_max, ..Self::default() }
    }
}

impl RecordedHistory {
    /// As [`read`](Self::read), unless that takes more than about `bytes_max` of memory.
    pub fn read_within(files: Vec<(String, Vec<u8>)>, bytes_max: usize) -> Option<Self> {
        let history = Self { keeps_begun: true, ..Self::default() };
        let files = files.into_iter().map(LazyFile::in_memory).collect();
        let mut window = Window::new(0..usize::MAX, (Timestamp::ZERO, Timestamp::MAX), bytes_max);
        history.load(files, &HistoryFilter::default(), &mut window)
    }

    /// Loads the records of a window that a query needs. Returns `None` if they do not fit.
    pub(in crate::history) fn load(
        mut self,
        files: Vec<LazyFile>,
        query: &HistoryFilter,
        window: &mut Window,
    ) -> Option<Self> {
        self.is_limited = true;
        // Untouched capacity takes no memory, whereas a growing list leaves holes in the heap.
        let count = files.iter().map(|file| file.size / 4).sum::<usize>();
        self.events.try_reserve(count.min(window.bytes_max / size_of::<Event>())).ok();
        self.notifications
            .try_reserve(count.min(window.bytes_max / size_of::<NotificationRecord>()))
            .ok();
        for file in files {
            if window.base + file.size >= window.range.start {
                if self.memory(file.size) > window.bytes_max {
                    return None;
                }
                let index = self.files.len();
                self.window = Some(window.clone());
                match file.read_all() {
                    Ok(bytes) => self.file(&file.name, bytes, &mut AlertFilter::new(query)),
                    Err(error) => self.read_errors.push(error.to_string()),
                }
                *window = self.window.take().expect("just set");
                if window.is_exceeded {
                    return None;
                }
                if index < self.files.len() {
                    self.compact(index);
                }
            }
            window.base += file.size;
        }
        if let Some(first) = self.spans.first_mut().filter(|_| !window.has_begun) {
            first.loaded_since = Some(Timestamp::MAX);
        }
        Some(self)
    }

    /// Returns the time before which records were left out for lack of memory, if any were.
    pub fn loaded_since(&self) -> Option<Timestamp> {
        self.spans.first()?.loaded_since
    }

    /// Moves to the record at an offset of the current file. Returns whether memory is left for it.
    pub(super) fn advance(&mut self, bytes: &[u8], offset: usize, time: i64) -> bool {
        let Some(window) = &self.window else { return true };
        let (position, bytes_max) = (window.base + offset, window.bytes_max);
        let is_in_range = window.range.start <= position && position < window.range.end;
        let file_bytes = bytes.len() + self.tables.last().map_or(0, Tables::bytes);
        let fits = |history: &Self| history.memory(file_bytes) <= bytes_max;
        if is_in_range && !window.has_begun {
            // Without the window, the restated firings count as part of the period.
            let window = self.window.take();
            self.is_skipping = false;
            self.restate_firing(bytes, fits);
            self.window = window.map(|window| Window { has_begun: true, ..window });
        }
        // The time is 0 until a file's first record sets it.
        let began = || self.spans.last().map_or(Timestamp::EPOCH, |file| file.began);
        let time = if time == 0 { began() } else { Timestamp::from_micros(time) };
        let has_room = fits(self);
        // This runs for every record, so the window stays in place.
        let Some(window) = &mut self.window else { return true };
        let is_in_time = time <= window.until;
        if is_in_time {
            window.reached = position + 1;
        }
        window.is_exceeded = !has_room;
        self.is_skipping = !(is_in_time && is_in_range);
        has_room
    }

    /// Adds an event of the current file, and the memory of what will be derived from it.
    pub(super) fn push(&mut self, bytes: &[u8], event: Event) {
        self.events.push(event);
        let is_in_period = usize::from(self.window.as_ref().is_none_or(|it| event.at >= it.since));
        self.derived_bytes += match event.kind {
            // A step of the script with its own strings, and an episode in each tally.
            EventKind::Fires { alert, annotations, .. } if self.keeps_begun => {
                let annotations =
                    self.tables[annotations.file as usize].set_bytes(bytes, annotations.number);
                let (_, url) = self.alerts[alert.0 as usize];
                let (from, to) =
                    self.tables[url.file as usize].text(url.number).unwrap_or_default();
                416 + annotations + to - from
            }
            EventKind::Ends { .. } if self.keeps_begun => 160,
            _ if self.keeps_begun => 0,
            // An episode or a reference from it and, within the period, its part of a lane.
            EventKind::Fires { .. } => 128 + 64 * is_in_period,
            EventKind::Notification(index) => {
                let alerts = self.notified_alerts(self.notification(index)).len();
                8 * alerts + (48 + 24 * alerts) * is_in_period
            }
            _ => 0,
        };
    }

    /// Begins in the middle of a file as a new file would: with the alerts that fire.
    fn restate_firing(&mut self, bytes: &[u8], fits: impl Fn(&Self) -> bool) {
        let file = self.tables.len() - 1;
        let at = self.spans[file].last;
        self.spans[0].loaded_since = Some(at);
        for index in 0..self.tables[file].alerts.len() {
            let FileAlert { fires, annotations, starts_at, .. } = self.tables[file].alerts[index];
            if fires
                && fits(self)
                && let Some(alert) = self.load_alert(bytes, index as u32 + 1)
            {
                let annotations = Text { file: file as u32, number: annotations };
                let kind = EventKind::Fires { alert, annotations, starts_at, is_known: true };
                self.push(bytes, Event { at, late_us: 0, is_restated: true, kind });
                self.firings += 1;
            }
        }
    }

    /// Estimates the peak memory: the loaded records, and either the file that is being read or the
    /// episodes, lanes and counts that a query derives afterwards.
    fn memory(&self, file_bytes: usize) -> usize {
        let (alerts, notified) = (self.alerts.len(), self.notified_alerts.len());
        let lists = size_of_val(&*self.events) + size_of_val(&*self.notifications) + 8 * notified;
        let loaded = self.variable_bytes + lists + 80 * alerts + 32 * self.updates.len();
        let derived = self.derived_bytes + alerts * if self.keeps_begun { 1024 } else { 64 };
        loaded + file_bytes.max(derived)
    }
}

impl Tables {
    /// Estimates their memory. The filter has half as much again for each pair.
    pub(super) fn bytes(&self) -> usize {
        let sets = size_of_val(&*self.sets) + size_of_val(&*self.set_pairs);
        let strings = size_of_val(&*self.texts) + size_of_val(&*self.pairs) * 3 / 2;
        sets + strings + size_of_val(&*self.alerts) + self.deltas.bytes
    }
}

/// Estimates the memory of a silence, detail or log entry that takes `size` bytes in a file.
pub(super) const fn decoded_bytes(size: usize) -> usize {
    256 + 4 * size
}
