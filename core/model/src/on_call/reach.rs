//! The receivers that `on_call` keys can select.
//!
//! An override may name anybody, so a key can select its channel of every person. A list for each
//! key would grow with schedules times people. All keys of one channel share a set instead.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};

use super::{Contact, Schedules};

/// The receivers that the people have for one channel.
#[derive(Clone, Debug, Default)]
pub struct Channel {
    pub receivers: Arc<BTreeSet<Arc<str>>>,
    /// Those that have an `on_call` key themselves.
    on_call: Vec<Arc<str>>,
}

/// The receivers that some receivers can notify through one or more `on_call` keys.
#[derive(Clone, Debug, Default)]
pub struct Reach {
    channels: BTreeMap<Arc<str>, Arc<BTreeSet<Arc<str>>>>,
    /// The fallbacks of the schedules.
    fallbacks: BTreeSet<Arc<str>>,
    /// Those of the receivers that have an `on_call` key themselves.
    pub on_call: BTreeSet<Arc<str>>,
}

impl Reach {
    /// Returns whether there is no such receiver. Every schedule has a fallback.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.fallbacks.is_empty()
    }

    /// Returns the shared name of a receiver, if it can be notified as a fallback or a channel.
    pub fn get(&self, name: &str) -> Option<&Arc<str>> {
        self.fallbacks
            .get(name)
            .or_else(|| self.channels.values().find_map(|receivers| receivers.get(name)))
    }

    /// Returns whether a receiver can be notified as a fallback or a channel.
    pub fn contains(&self, name: &str) -> bool {
        self.get(name).is_some()
    }

    /// Returns the receivers, possibly with repetitions. Its cost grows with the number of people.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<str>> {
        self.fallbacks.iter().chain(self.channels.values().flat_map(|receivers| receivers.iter()))
    }
}

impl Schedules {
    /// Collects the receivers of each channel, once all people and `on_call` keys are known.
    pub fn index_channels(&mut self) {
        for (name, list) in self.people.values().flat_map(|person| &person.via) {
            let channel = self.channels.entry(name.clone()).or_default();
            for Contact { after, receiver } in list.iter() {
                self.longest_list = self.longest_list.max(*after);
                if Arc::make_mut(&mut channel.receivers).insert(receiver.clone())
                    && self.targets.contains_key(receiver)
                {
                    channel.on_call.push(receiver.clone());
                }
            }
        }
    }

    /// Returns the receivers that some receivers can notify through one or more `on_call` keys.
    pub fn reach<'a>(&'a self, from: impl IntoIterator<Item = &'a str>) -> Reach {
        let mut found = Reach::default();
        let mut pending = Vec::from_iter(from.into_iter().filter_map(|name| self.target(name)));
        while let Some(target) = pending.pop() {
            if let Some(channel) = self.channels.get(&target.via)
                && found.channels.insert(target.via.clone(), channel.receivers.clone()).is_none()
            {
                found.on_call.extend(channel.on_call.iter().cloned());
                pending.extend(channel.on_call.iter().filter_map(|name| self.target(name)));
            }
            if let Some(schedule) = self.get(&target.schedule)
                && found.fallbacks.insert(schedule.fallback.clone())
                && let Some(next) = self.target(&schedule.fallback)
            {
                found.on_call.insert(schedule.fallback.clone());
                pending.push(next);
            }
        }
        found
    }

    /// Returns whether a notification to one receiver can go to `other`, which may be the same.
    pub fn leads_to(&self, receiver: &str, other: &str) -> bool {
        receiver == other || self.reach([receiver]).contains(other)
    }
}
