//! Reduces a file that has been read to the strings that its loaded events refer to.

use alloc::{vec, vec::Vec};
use core::mem::take;

use super::{EventKind, RecordedHistory, Tables, Text};

impl RecordedHistory {
    pub(super) fn compact(&mut self, file: usize) {
        let (texts, sets) = self.references(file);
        let (mut old, old_bytes) = (take(&mut self.tables[file]), take(&mut self.files[file]));
        old.alerts = Vec::new();
        let (details, deltas) = (take(&mut old.details), take(&mut old.deltas));
        let mut new = Tables { details, deltas, ..Tables::default() };
        new.deltas.retain_sets(&sets);
        let mut bytes = Vec::new();
        let mut keep = |part: &[u8]| {
            bytes.extend_from_slice(part);
            (bytes.len() - part.len(), bytes.len())
        };
        let ranges = texts.iter().map(|number| old.text(*number).unwrap_or_default());
        new.texts = ranges.map(|(from, to)| keep(&old_bytes[from..to])).collect();
        let mut renumbered = vec![0; old.pairs.len() + 1];
        for set in &sets {
            let from = new.set_pairs.len();
            for &number in old.set(*set) {
                let Some(pair) = old.pair(&old_bytes, number) else { continue };
                let number = &mut renumbered[number as usize];
                if *number == 0 {
                    new.pairs.push(pair.map(&mut keep));
                    *number = new.pairs.len() as u32;
                }
                new.set_pairs.push(*number);
            }
            new.sets.push((from, new.set_pairs.len()));
        }
        bytes.shrink_to_fit();
        (new.text_numbers, new.set_numbers) = (Some(texts), Some(sets));
        self.variable_bytes += bytes.len() + new.bytes();
        (self.tables[file], self.files[file]) = (new, bytes);
    }

    /// Returns the ascending numbers of the strings and of the sets that are in use.
    fn references(&self, file: usize) -> (Vec<u32>, Vec<u32>) {
        let tables = &self.tables[file];
        let [mut texts, mut sets] =
            [&tables.texts, &tables.sets].map(|it| vec![false; it.len() + 1]);
        let mark = |used: &mut [bool], all: &[Text]| {
            for text in all {
                if let Some(is_used) = used.get_mut(text.number as usize) {
                    *is_used = true;
                }
            }
        };
        for (_, url) in self.alerts.iter().rev().take_while(|(_, url)| url.file as usize == file) {
            mark(&mut texts, &[*url]);
        }
        for event in self.events_of(file) {
            match event.kind {
                EventKind::Fires { annotations, .. } => {
                    let delta = tables.deltas.sets.get(&annotations.number);
                    let base =
                        Text { number: delta.map_or(annotations.number, |it| it.0), ..annotations };
                    mark(&mut sets, &[annotations, base]);
                }
                EventKind::Notification(index) => {
                    let it = self.notification(index);
                    mark(
                        &mut texts,
                        &[it.receiver, it.integration, it.group_key, it.reason, it.error],
                    );
                }
                EventKind::Config(_, text) | EventKind::Member(text, _) => {
                    mark(&mut texts, &[text])
                }
                EventKind::Run(version, flags, _) => mark(&mut texts, &[version, flags]),
                EventKind::Ends { .. }
                | EventKind::Silence(..)
                | EventKind::Clock(_)
                | EventKind::Whole(_) => {}
            }
        }
        let numbers = |used: Vec<bool>| (0..).zip(used).filter(|it| it.1).map(|it| it.0).collect();
        (numbers(texts), numbers(sets))
    }
}
