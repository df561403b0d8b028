//! Why a receiver is notified: whose channel it is, and how that person came to be on call.

use alloc::sync::Arc;
use core::ops::Range;

use campana_base::time::Timestamp;
use serde::{Deserialize, Serialize};

use super::Roster;

/// The person or the duty behind a notification. History stores it, so its fields must not change.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Duty {
    /// The person; `None` for the fallback receiver of a schedule.
    pub person: Option<Arc<str>>,
    /// The `on_call` receiver that selected the notified one; `None` if it was named directly, or
    /// its shift is over.
    pub selected_by: Option<Arc<str>>,
    /// Whether that selects the next person of the rotation.
    pub is_backup: bool,
    /// The author of the override that put the person on call.
    pub override_by: Option<Arc<str>>,
    /// When the person took over, if an alert was firing by then.
    pub since: Option<Timestamp>,
}

impl Duty {
    /// Returns the role of a selected receiver in words.
    pub const fn role(&self) -> Option<&'static str> {
        match (&self.selected_by, &self.person, self.is_backup) {
            (None, ..) => None,
            (_, None, _) => Some("fallback"),
            (_, _, true) => Some("backup"),
            (_, _, false) => Some("on call"),
        }
    }
}

impl<'a> Roster<'a> {
    /// Returns whom a receiver pages at a time: the person that its `on_call` key selects, or the
    /// owner of its channel. The result is empty if it is neither.
    pub fn paged_by(self, receiver: &Arc<str>, at: Timestamp) -> Duty {
        let mut duty = Duty::default();
        // A schedule's fallback may have an `on_call` key itself.
        for name in [receiver].into_iter().chain(self.selected(receiver, at)) {
            let Some(target) = self.schedules.target(name) else {
                duty.person = self.schedules.owner(name).cloned();
                break;
            };
            let Some(schedule) = self.schedules.get(&target.schedule) else { break };
            (duty.selected_by, duty.is_backup) = (Some(receiver.clone()), target.next);
            let person =
                if target.next { self.next(schedule, at) } else { self.on_call(schedule, at) };
            if person.is_some() {
                let replacement = self.active_override(schedule, at).filter(|_| !target.next);
                duty.override_by = replacement.map(|replacement| replacement.created_by.clone());
                duty.person = person.cloned();
                break;
            }
        }
        duty
    }

    /// As [`paged_by`](Self::paged_by), for one `channel` that the receiver selects. A contact list
    /// can have the address of a colleague, or an entry that selects one.
    pub fn paged_via(self, receiver: &'a Arc<str>, channel: &str, at: Timestamp) -> Duty {
        let duty = self.paged_by(receiver, at);
        let owner = self.schedules.owner(channel);
        if owner.is_none() || owner == duty.person.as_ref() {
            return duty;
        }
        let inner = self.path_to(receiver, channel, at).pop().map(|own| self.paged_by(own, at));
        let inner = inner.filter(|inner| inner.person.as_ref() == owner);
        inner.unwrap_or_else(|| Duty { person: owner.cloned(), ..Duty::default() })
    }

    /// Returns why `channel` is notified at the end of a firing period, by the first of some
    /// `on_call` receivers that selects it. Returns `None` if it is nobody's and none does.
    pub fn duty_of(
        self,
        channel: &str,
        mut on_call: impl Iterator<Item = &'a Arc<str>>,
        firing: Range<Timestamp>,
    ) -> Option<Duty> {
        let at = firing.end;
        match on_call.find(|receiver| self.selects(receiver, channel, at)) {
            Some(receiver) => Some(Duty {
                since: self.selected_since(receiver, channel, firing),
                ..self.paged_via(receiver, channel, at)
            }),
            None => {
                let owner = self.schedules.owner(channel)?;
                Some(Duty { person: Some(owner.clone()), ..Duty::default() })
            }
        }
    }
}
