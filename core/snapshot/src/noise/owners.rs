//! Whose channel each receiver was at each time, so that a report keeps people who have left.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};

use campana_base::time::Timestamp;
use campana_config::Config;
use campana_model::interval::Location;

/// The only person who has a receiver as a channel.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Owner {
    pub(super) name: Arc<str>,
    pub(super) location: Option<Location>,
}

type ByReceiver = BTreeMap<Arc<str>, Owner>;

/// The owners of the receivers, from each time on.
#[derive(Debug, Default)]
pub(super) struct Owners(Vec<(Timestamp, Arc<ByReceiver>)>);

impl Owners {
    /// Adds the people of a configuration that applies from a time.
    pub(super) fn add(&mut self, from: Timestamp, config: &Config) {
        let schedules = &config.extensions().schedules;
        let mut owners = BTreeMap::new();
        for person in schedules.people() {
            for receiver in
                person.receivers().filter(|own| schedules.owner(own) == Some(&person.name))
            {
                let owner = Owner { name: person.name.clone(), location: person.location.clone() };
                owners.insert(receiver.clone(), owner);
            }
        }
        let index = self.0.partition_point(|(at, _)| *at <= from);
        // People change far less often than files begin, so neighbours share their table.
        let mut neighbours = self.0.iter().skip(index.saturating_sub(1)).take(2);
        let same = neighbours.find(|(_, known)| **known == owners).map(|(_, known)| known.clone());
        self.0.insert(index, (from, same.unwrap_or_else(|| Arc::new(owners))));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.iter().all(|(_, owners)| owners.is_empty())
    }

    /// Returns the owner of a receiver at a time. Before the first known time, that one applies.
    pub(super) fn get(&self, receiver: &str, at: Timestamp) -> Option<&Owner> {
        let index = self.0.partition_point(|(from, _)| *from <= at).saturating_sub(1);
        let (_, owners) = self.0.get(index)?;
        owners.get(receiver)
    }
}
