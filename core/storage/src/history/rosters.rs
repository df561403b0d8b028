//! What history has about who was on call: the configuration and the overrides of each time.

use alloc::vec::Vec;
use core::ops::Range;

use campana_base::time::Timestamp;
use campana_model::on_call::{Overrides, record::Content};

use super::{EventKind, Lifecycle, Record, RecordedHistory, Text, detail::Detail, on_call::decode};

/// A part of a file with one configuration. It may have [gaps](RecordedHistory::gaps).
#[derive(Debug)]
pub struct RecordedRoster {
    pub period: Range<Timestamp>,
    pub config: Text,
    pub flags: Text,
    /// `None` if the file does not say with which overrides it begins.
    pub overrides: Option<Overrides>,
}

impl RecordedHistory {
    /// Returns the periods of the recorded configurations, in the order of the records.
    pub fn rosters(&self) -> Vec<RecordedRoster> {
        let mut all = Vec::new();
        for file in 0..self.file_count() {
            let end = self.spans.get(file + 1).map_or(Timestamp::MAX, |next| next.began);
            let (overrides, first, mut flags) =
                (self.overrides_in(file), all.len(), Text::default());
            for (_, record) in self.records(file) {
                let Record::Event(event) = record else { continue };
                match event.kind {
                    EventKind::Run(_, text, Lifecycle::Starts | Lifecycle::GoesOn) => flags = text,
                    EventKind::Config(_, config) => {
                        if let [.., RecordedRoster { period, .. }] = &mut all[first..] {
                            period.end = event.at;
                        }
                        let (period, overrides) = (event.at..end, overrides.clone());
                        all.push(RecordedRoster { period, config, flags, overrides });
                    }
                    _ => {}
                }
            }
        }
        all
    }

    /// Returns the last version of each override of a file. That version is right for all earlier
    /// times too, because an override neither starts nor is ended in the past.
    fn overrides_in(&self, file: usize) -> Option<Overrides> {
        let (mut initial, mut changes) = (None, Vec::new());
        for (_, record) in self.records(file) {
            match record {
                Record::Detail(_, Detail::Overrides(records)) => initial = Some(records),
                Record::Detail(_, Detail::State(state)) => initial = initial.or(Some(&state.nflog)),
                Record::Detail(_, Detail::Override(key, entry)) => changes.push((key, entry)),
                _ => {}
            }
        }
        let mut overrides = Overrides::default();
        for (key, entry) in initial?.iter().map(|(key, entry)| (key, entry)).chain(changes) {
            if let Some(Content::Override(version)) = decode(key, entry) {
                overrides.insert(version);
            }
        }
        Some(overrides)
    }
}
