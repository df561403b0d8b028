//! `acknowledge_by_reply` and `notify_acknowledged` of receivers.

use alloc::{collections::BTreeSet, string::String};

use crate::{Config, raw::receiver::Receiver};

/// The names of the receivers that set each key.
#[derive(Clone, Debug, Default)]
pub(super) struct ReplySettings {
    replies: BTreeSet<String>,
    notices: BTreeSet<String>,
}

impl ReplySettings {
    pub(super) fn of(receivers: &[Receiver]) -> Self {
        let mut all = Self::default();
        for receiver in receivers {
            if receiver.acknowledge_by_reply.is_some() {
                all.replies.insert(receiver.name.clone());
            }
            if receiver.notify_acknowledged.is_some() {
                all.notices.insert(receiver.name.clone());
            }
        }
        all
    }
}

impl Config {
    /// Returns whether a receiver has `acknowledge_by_reply`.
    #[inline]
    #[doc(hidden)]
    pub fn takes_replies(&self, receiver: &str) -> bool {
        self.replies.replies.contains(receiver)
    }

    /// Returns whether a receiver has `notify_acknowledged`.
    #[doc(hidden)]
    pub fn wants_notices(&self, receiver: &str) -> bool {
        self.replies.notices.contains(receiver)
    }

    /// Returns whether any receiver has `notify_acknowledged`.
    #[doc(hidden)]
    pub fn has_notices(&self) -> bool {
        !self.replies.notices.is_empty()
    }

    /// Turns both keys and handoff messages off, for a simulation that would count a notice as a
    /// notification.
    #[doc(hidden)]
    pub fn disable_replies(&mut self) {
        self.replies = ReplySettings::default();
        self.extensions.schedules.schedules.values_mut().for_each(|it| it.handoff_via = None);
    }
}
