//! People, schedules and `on_call` receivers, as the configuration gives them.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};
use core::{ops::Range, time::Duration};

use campana_base::time::Timestamp;

use super::{OverrideError, absence::Absences, reach::Channel, rotation::Rotation};
use crate::interval::Location;

/// Somebody who can be on call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Person {
    /// The unique name, which is free text.
    pub name: Arc<str>,
    /// The contact lists by their names. An address is a list of one, unless `via` has its name.
    pub via: BTreeMap<Arc<str>, Arc<[Contact]>>,
    /// The time zone that defines their nights in reports.
    pub location: Option<Location>,
    /// When they are away, in seconds since 1970 on the clock of each schedule.
    pub away: Vec<Range<i64>>,
}

/// One entry of a contact list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contact {
    /// The time from when the alert became due for the person.
    pub after: Duration,
    /// The receiver to notify.
    pub receiver: Arc<str>,
}

/// The rotations of a team. A [`Roster`](super::Roster) says who is on call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OnCallSchedule {
    /// The unique name, which needs no escaping in a URL.
    pub name: Arc<str>,
    /// The time zone of its handoffs.
    pub location: Location,
    /// The receiver that is notified while nobody is on call, or the person cannot be reached.
    pub fallback: Arc<str>,
    /// That receiver as the contact list of a gap.
    pub fallback_list: [Contact; 1],
    /// The channel on which a person gets a message when their shift begins.
    pub handoff_via: Option<Arc<str>>,
    /// The rotations in the configured order. Of those that are active, the last one wins.
    pub rotations: Vec<Rotation>,
    /// The channels that a person needs to be on call.
    pub channels: BTreeSet<Arc<str>>,
    /// The absences of the schedule's members.
    pub absences: Absences,
}

/// The `on_call` key of a receiver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OnCallTarget {
    /// The name of the schedule.
    pub schedule: Arc<str>,
    /// The name of the channel.
    pub via: Arc<str>,
    /// Whether it selects the next person instead of the one on call.
    pub next: bool,
}

/// The people, schedules and `on_call` receivers of a configuration.
#[derive(Clone, Debug, Default)]
pub struct Schedules {
    /// The people, by name.
    pub people: BTreeMap<Arc<str>, Person>,
    /// The on-call schedules, by name.
    pub schedules: BTreeMap<Arc<str>, OnCallSchedule>,
    /// The `on_call` key of each receiver that has one, by the receiver's name.
    pub targets: BTreeMap<Arc<str>, OnCallTarget>,
    /// The person of each receiver that is a channel; `None` if several people share it.
    pub owners: BTreeMap<Arc<str>, Option<Arc<str>>>,
    /// The receivers that the people have for each channel, by the channel's name.
    pub channels: BTreeMap<Arc<str>, Channel>,
    /// The largest `after` of any contact list.
    pub longest_list: Duration,
}

impl Person {
    /// Returns the receivers of all contact lists, possibly with repetitions.
    pub fn receivers(&self) -> impl Iterator<Item = &Arc<str>> {
        self.via.values().flat_map(|list| list.iter().map(|contact| &contact.receiver))
    }
}

impl OnCallSchedule {
    /// Returns the names of the people in its rotations.
    pub fn members(&self) -> BTreeSet<&Arc<str>> {
        self.rotations.iter().flat_map(|rotation| &rotation.people).collect()
    }

    /// Returns when a rotation has ended for good: by its `until`, or because a later one replaces
    /// it.
    pub fn end_of_rotation(&self, index: usize) -> Option<Timestamp> {
        let (own, later) = (&self.rotations[index], &self.rotations[index + 1..]);
        let successors = later.iter().filter(|other| other.replaces(own));
        successors.map(|successor| successor.handoff(0)).chain(own.until).min()
    }
}

impl Schedules {
    /// Returns whether there are no schedules.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.schedules.is_empty()
    }

    /// Returns whether any contact list has an entry that waits.
    #[inline]
    pub const fn has_delays(&self) -> bool {
        !self.longest_list.is_zero()
    }

    /// Returns the schedules, sorted by name.
    pub fn iter(&self) -> impl Iterator<Item = &OnCallSchedule> {
        self.schedules.values()
    }

    /// Returns the schedule with this name.
    pub fn get(&self, name: &str) -> Option<&OnCallSchedule> {
        self.schedules.get(name)
    }

    /// Returns the people, sorted by name.
    pub fn people(&self) -> impl Iterator<Item = &Person> {
        self.people.values()
    }

    /// Removes people as if the configuration lacked them. The rotations then skip them.
    pub fn remove_people(&mut self, names: &BTreeSet<Arc<str>>) {
        self.people.retain(|name, _| !names.contains(name));
        self.owners.retain(|_, owner| owner.as_ref().is_none_or(|name| !names.contains(name)));
        self.channels.clear();
        self.index_channels();
        self.index_absences();
    }

    /// Collects the absences of all schedules, once their channels are known.
    pub fn index_absences(&mut self) {
        let all = Vec::from_iter(self.iter().map(|schedule| Absences::of(schedule, self)));
        for (schedule, absences) in self.schedules.values_mut().zip(all) {
            schedule.absences = absences;
        }
    }

    /// Returns the person with this name.
    pub fn person(&self, name: &str) -> Option<&Person> {
        self.people.get(name)
    }

    /// Returns the name of the only person who has a receiver as a channel.
    #[inline]
    pub fn owner(&self, receiver: &str) -> Option<&Arc<str>> {
        self.owners.get(receiver)?.as_ref()
    }

    /// Returns the person whose address a receiver is, by its name `PERSON/CHANNEL`.
    pub fn addressee(&self, receiver: &str) -> Option<&Person> {
        let (person, _) = receiver.rsplit_once('/')?;
        self.person(person).filter(|person| person.receivers().any(|own| **own == *receiver))
    }

    /// Returns whether a receiver is the address of a person.
    pub fn is_address(&self, receiver: &str) -> bool {
        self.addressee(receiver).is_some()
    }

    /// Returns the `on_call` key of a receiver.
    #[inline]
    pub fn target(&self, receiver: &str) -> Option<&OnCallTarget> {
        if self.targets.is_empty() { None } else { self.targets.get(receiver) }
    }

    /// Returns the schedule that the `on_call` key of a receiver names.
    pub fn schedule_of(&self, receiver: &str) -> Option<&OnCallSchedule> {
        self.get(&self.target(receiver)?.schedule)
    }

    /// Checks that a person can take a shift of a schedule.
    ///
    /// # Errors
    /// The person is unknown, or lacks a channel that the schedule uses.
    pub fn check_person(&self, schedule: &OnCallSchedule, name: &str) -> Result<(), OverrideError> {
        let person = self.person(name).ok_or_else(|| OverrideError::UnknownPerson(name.into()))?;
        match schedule.channels.iter().find(|channel| !person.via.contains_key(*channel)) {
            Some(channel) => Err(OverrideError::NoChannel(name.into(), channel.clone())),
            None => Ok(()),
        }
    }

    /// Returns the receivers that the `on_call` key of a receiver can select. An override may name
    /// anybody, so they include the channels of people outside of the rotations.
    pub fn candidates(&self, receiver: &str) -> impl Iterator<Item = &Arc<str>> {
        self.target(receiver).into_iter().flat_map(|target| {
            let lists = self.people().filter_map(|person| person.via.get(&target.via));
            let channels = lists.flat_map(|list| list.iter().map(|contact| &contact.receiver));
            channels.chain(self.get(&target.schedule).map(|schedule| &schedule.fallback))
        })
    }
}
