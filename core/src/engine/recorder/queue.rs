//! A queue of events, and the limits on its size.

use alloc::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use super::line::Line;

/// Maximum events in a queue, unless they take less than 64 MiB. Further ones are dropped and
/// counted. One post or flush produces all its events before any output can take one.
pub(crate) const EVENTS_WAITING_MAX: usize = 16_384;

/// This holds about 80,000 ordinary events.
const BURST_BYTES_MAX: usize = 64 << 20;

/// The memory at which a queue is full, however few its events are. The notifications of a large
/// group have tens of megabytes each.
const QUEUE_BYTES_MAX: usize = 128 << 20;

/// Events that wait for an output, oldest first.
#[derive(Debug, Default)]
pub(super) struct Queue {
    lines: VecDeque<Arc<Line>>,
    /// The length of the events as they are written.
    length: usize,
    /// The memory that they take, in which a fragment counts once.
    memory: usize,
    /// The number of events that use each fragment.
    fragments: BTreeMap<u64, usize>,
}

impl Queue {
    pub(super) fn len(&self) -> usize {
        self.lines.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    /// Returns the length of all events as they are written.
    pub(super) const fn length(&self) -> usize {
        self.length
    }

    pub(super) fn is_full(&self) -> bool {
        let bytes_max =
            if self.lines.len() < EVENTS_WAITING_MAX { QUEUE_BYTES_MAX } else { BURST_BYTES_MAX };
        self.memory >= bytes_max
    }

    pub(super) fn push(&mut self, line: Arc<Line>) {
        self.length += line.len();
        self.memory += line.text.len();
        if let Some((_, fragment)) = &line.insert {
            let users = self.fragments.entry(fragment.id).or_default();
            if *users == 0 {
                self.memory += fragment.text.len();
            }
            *users += 1;
        }
        self.lines.push_back(line);
    }

    /// Takes the oldest event if it `fits`.
    pub(super) fn pop_if(&mut self, fits: impl FnOnce(&Line) -> bool) -> Option<Arc<Line>> {
        let line = self.lines.pop_front_if(|line| fits(line))?;
        self.length -= line.len();
        self.memory -= line.text.len();
        if let Some((_, fragment)) = &line.insert {
            let users = self.fragments.get_mut(&fragment.id).expect("`push` has counted this line");
            *users -= 1;
            if *users == 0 {
                self.fragments.remove(&fragment.id);
                self.memory -= fragment.text.len();
            }
        }
        Some(line)
    }
}

#[cfg(test)]
mod tests {
    use alloc::string::String;

    use super::*;
    use crate::engine::recorder::line::{Fragment, kind};

    const MEBIBYTE: usize = 1 << 20;

    /// Returns how many events a queue takes, up to 1,000, if each has the fragment with its ID.
    fn capacity(fragment_id: impl Fn(u64) -> u64) -> usize {
        let text: Arc<str> = "a".repeat(MEBIBYTE).into();
        let mut queue = Queue::default();
        for number in 0..1000 {
            if !queue.is_full() {
                let fragment = Fragment { id: fragment_id(number), text: text.clone() };
                let insert = Some((1, Arc::new(fragment)));
                queue.push(Arc::new(Line {
                    kind: kind("a", "a"),
                    text: String::from("{}"),
                    insert,
                }));
            }
        }
        let count = queue.len();
        assert_eq!(queue.length(), count * (MEBIBYTE + 2));
        while queue.pop_if(|_| true).is_some() {}
        assert_eq!((queue.length, queue.memory, queue.fragments.len()), (0, 0, 0));
        count
    }

    #[test]
    fn few_large_events_fill_a_queue_unless_they_share_their_text() {
        assert_eq!(capacity(|number| number), QUEUE_BYTES_MAX / MEBIBYTE);
        assert_eq!(capacity(|number| number % 2), 1000);
    }
}
