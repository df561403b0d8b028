//! The contact list of a person, and the receivers that an `on_call` key selects through it.

use alloc::{format, sync::Arc, vec::Vec};
use core::{
    iter::{from_fn, successors},
    ops::Range,
    time::Duration,
};

use campana_base::time::Timestamp;

use super::{Contact, Person, Roster, roster::DUTY_LOOKBACK};

/// The contact list that an `on_call` key selects at one time.
#[derive(Clone, Copy, Debug)]
pub struct Selected<'a> {
    /// Whose list it is; `None` for the fallback of the schedule.
    pub person: Option<&'a Person>,
    /// The name of the list.
    pub via: &'a Arc<str>,
    /// The entries, in the order of their times; never empty.
    pub contacts: &'a [Contact],
}

impl Selected<'_> {
    /// Returns the name under which all members know a person's list.
    pub fn name(&self) -> Option<Arc<str>> {
        Some(format!("{}/{}", self.person?.name, self.via).into())
    }

    /// Returns whether another selection is of the same person and `via` name.
    pub fn is_same(&self, other: &Self) -> bool {
        let person = |selected: &Self| selected.person.map(|person| &person.name);
        self.via == other.via && person(self) == person(other)
    }

    /// Returns the time from the start of the list to its first entry.
    pub fn first_delay(&self) -> Duration {
        self.contacts.first().expect("a contact list has an entry").after
    }

    /// Returns the time from the start of the list to its last entry.
    pub fn last_delay(&self) -> Duration {
        self.contacts.last().expect("a contact list has an entry").after
    }
}

impl<'a> Roster<'a> {
    /// Returns the list that a receiver selects, if it has an `on_call` key.
    pub fn selection(self, receiver: &str, at: Timestamp) -> Option<Selected<'a>> {
        let target = self.schedules.target(receiver)?;
        let schedule = self.schedules.get(&target.schedule)?;
        let name = if target.next { self.next(schedule, at) } else { self.on_call(schedule, at) };
        let own = name.and_then(|name| {
            let person = self.schedules.person(name)?;
            Some((Some(person), &**person.via.get(&target.via)?))
        });
        let (person, contacts) = own.unwrap_or((None, &schedule.fallback_list));
        Some(Selected { person, via: &target.via, contacts })
    }

    /// Returns the receivers that the `on_call` key of a receiver selects, each with its delay.
    /// One that has such a key itself is followed by those that it selects.
    pub fn contacts(
        self,
        receiver: &str,
        at: Timestamp,
    ) -> impl Iterator<Item = (Duration, &'a Arc<str>)> + use<'a> {
        let list = move |name: &str| self.selection(name, at).map_or(&[][..], |own| own.contacts);
        let (mut start, mut rest) = (Duration::ZERO, list(receiver));
        // The outer lists that have entries left. The configuration has no cycles.
        let mut interrupted = Vec::new();
        from_fn(move || {
            if rest.is_empty() {
                (start, rest) = interrupted.pop()?;
            }
            let contact = rest.split_off_first()?;
            let delay = start + contact.after;
            let inner = list(&contact.receiver);
            if !inner.is_empty() {
                interrupted.extend((!rest.is_empty()).then_some((start, rest)));
                (start, rest) = (delay, inner);
            }
            Some((delay, &contact.receiver))
        })
    }

    /// Returns the receivers of all [contacts](Self::contacts), whenever they are due.
    pub fn selected(
        self,
        receiver: &str,
        at: Timestamp,
    ) -> impl Iterator<Item = &'a Arc<str>> + use<'a> {
        self.contacts(receiver, at).map(|(_, name)| name)
    }

    /// Returns the [contacts](Self::contacts) that are notified first.
    pub fn selected_first(
        self,
        receiver: &str,
        at: Timestamp,
    ) -> impl Iterator<Item = &'a Arc<str>> + use<'a> {
        // An `on_call` entry has its own delay, and the person whom it selects may have another.
        let mut first = None;
        self.contacts(receiver, at).filter_map(move |(delay, name)| {
            let is_first = first.is_none_or(|first| delay <= first);
            if self.schedules.target(name).is_none() {
                first.get_or_insert(delay);
            }
            is_first.then_some(name)
        })
    }

    /// Returns the first [contact](Self::contacts) that selects nobody else.
    pub fn first_channel(self, receiver: &str, at: Timestamp) -> Option<&'a Arc<str>> {
        self.selected(receiver, at).find(|name| self.schedules.target(name).is_none())
    }

    /// Returns whether `channel` is among those that a receiver has [selected](Self::selected).
    #[inline]
    pub fn selects(self, receiver: &str, channel: &str, at: Timestamp) -> bool {
        self.selected(receiver, at).any(|selected| **selected == *channel)
    }

    /// As [`selects`](Self::selects), for an entry without a delay.
    #[inline]
    pub(super) fn selects_at_once(self, receiver: &str, channel: &str, at: Timestamp) -> bool {
        self.contacts(receiver, at).any(|(delay, name)| delay.is_zero() && **name == *channel)
    }

    /// Returns the receivers whose `on_call` keys lead from one receiver to a channel. The last one
    /// has the channel in its own list. The result is empty if the channel is not selected.
    pub fn path_to(
        self,
        receiver: &'a Arc<str>,
        channel: &str,
        at: Timestamp,
    ) -> Vec<&'a Arc<str>> {
        let inner = |outer: &&'a Arc<str>| {
            let mut names = self.selection(outer, at)?.contacts.iter().map(|own| &own.receiver);
            let is_last = names.clone().any(|name| **name == *channel);
            names.find(|name| !is_last && self.selects(name, channel, at))
        };
        successors(self.selects(receiver, channel, at).then_some(receiver), inner).collect()
    }

    /// Returns when a receiver last began to select the person whom it selects at the end of a
    /// period, if that was within the period or at its end.
    pub fn person_since(self, receiver: &str, period: Range<Timestamp>) -> Option<Timestamp> {
        let schedule = self.schedules.schedule_of(receiver)?;
        let start = period.start.max(period.end - DUTY_LOOKBACK);
        self.next_boundary(schedule, start).filter(|at| *at <= period.end)?;
        let last = self.selection(receiver, period.end)?;
        let last_other = successors(Some(start), |at| self.next_boundary(schedule, *at))
            .take_while(|at| *at < period.end)
            .filter(|at| self.selection(receiver, *at).is_none_or(|own| !own.is_same(&last)))
            .last()?;
        self.next_boundary(schedule, last_other)
    }
}
