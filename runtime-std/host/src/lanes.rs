//! The order in which the event loop takes its inputs.

use std::collections::VecDeque;

/// Maximum client inputs queued for the event loop; further clients wait for room. This is a few
/// milliseconds of work, and memory for as many decoded requests.
pub const MAILBOX_MAX: usize = 1024;

/// Two queues that are served alternately: one for inputs that clients wait for, such as their
/// requests and journal write completions, and one for everything else.
///
/// While thousands of groups are notified, hundreds of results arrive at once. A client waits
/// behind only one of them, and however busy clients are, every second slot goes to the other
/// queue.
#[derive(Debug)]
pub struct Lanes<T> {
    awaited: VecDeque<T>,
    others: VecDeque<T>,
    is_next_from_others: bool,
}

impl<T> Default for Lanes<T> {
    fn default() -> Self {
        Self { awaited: VecDeque::new(), others: VecDeque::new(), is_next_from_others: false }
    }
}

impl<T> Lanes<T> {
    /// Queues a message that a client waits for.
    pub fn push_awaited(&mut self, message: T) {
        self.awaited.push_back(message);
    }

    /// Queues any other message.
    pub fn push_other(&mut self, message: T) {
        self.others.push_back(message);
    }

    /// Takes the next message.
    pub fn pop(&mut self) -> Option<T> {
        let (first, second) = if self.is_next_from_others {
            (&mut self.others, &mut self.awaited)
        } else {
            (&mut self.awaited, &mut self.others)
        };
        self.is_next_from_others = !self.is_next_from_others;
        first.pop_front().or_else(|| second.pop_front())
    }

    /// Returns how many messages there are.
    pub fn len(&self) -> usize {
        self.awaited.len() + self.others.len()
    }

    /// Returns whether both queues are empty.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queues_alternate_and_keep_their_order() {
        let mut lanes = Lanes::default();
        ["r1", "r2", "r3", "r4"].into_iter().for_each(|result| lanes.push_other(result));
        ["c1", "c2"].into_iter().for_each(|call| lanes.push_awaited(call));
        let taken: Vec<&str> = std::iter::from_fn(|| lanes.pop()).collect();
        assert_eq!(taken, ["c1", "r1", "c2", "r2", "r3", "r4"]);
        assert!(lanes.is_empty());
    }
}
