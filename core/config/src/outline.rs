//! The facts about a configuration that show what a later one changes for the notification log.

use alloc::{borrow::Cow, collections::BTreeMap, sync::Arc, vec::Vec};

use campana_base::hash::xxh64_seeded;
use campana_integrations::Integration;
use campana_model::{
    nflog::{Key, hashes::sorted},
    route::{GroupBy, Route, Tree},
};

/// The receivers of a configuration, by name. It has names and hashes, and no secret.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Outline {
    /// The outline of each receiver, by the receiver's name.
    pub receivers: BTreeMap<Arc<str>, ReceiverOutline>,
}

/// One receiver of an [`Outline`].
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ReceiverOutline {
    /// A hash of the `group_by` of each of its routes, ascending.
    pub groupings: Vec<u64>,
    /// Sorted.
    pub integrations: Vec<IntegrationOutline>,
}

/// One integration, with the hashes of its [`Destination`](campana_integrations::Destination).
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct IntegrationOutline {
    /// The name of the integration's kind, such as `webhook`.
    pub kind: Cow<'static, str>,
    /// The zero-based index among the receiver's integrations of the same kind.
    pub index: u32,
    /// The hash that distinguishes integrations with the same `places`.
    pub fingerprint: u64,
    /// A hash of each recipient, or else one of the whole destination. Ascending.
    pub places: Arc<[u64]>,
}

impl Outline {
    pub(super) fn new<'a>(
        tree: &Tree,
        receivers: impl Iterator<Item = (&'a Arc<str>, &'a Vec<Arc<Integration>>)>,
    ) -> Self {
        let integration_outline = |integration: &Arc<Integration>| IntegrationOutline {
            kind: integration.name.into(),
            index: integration.index,
            fingerprint: integration.destination.fingerprint,
            places: integration.destination.places.clone(),
        };
        let mut receivers = BTreeMap::from_iter(receivers.map(|(name, integrations)| {
            let integrations = sorted(integrations.iter().map(integration_outline).collect());
            (name.clone(), ReceiverOutline { groupings: Vec::new(), integrations })
        }));
        for route in tree.iter() {
            let groupings = &mut receivers.entry(route.receiver.clone()).or_default().groupings;
            let grouping = hash_of(&route.group_by);
            if let Err(index) = groupings.binary_search(&grouping) {
                groupings.insert(index, grouping);
            }
        }
        Self { receivers }
    }

    /// Returns whether it has a route with the receiver and the `group_by` of this one.
    pub fn has_grouping(&self, route: &Route) -> bool {
        let receiver = self.receivers.get(&route.receiver);
        receiver.is_some_and(|receiver| receiver.groupings.contains(&hash_of(&route.group_by)))
    }

    /// Returns the integrations of a receiver, if it has one of that name.
    pub fn integrations(&self, receiver: &str) -> &[IntegrationOutline] {
        self.receivers.get(receiver).map_or(&[], |receiver| &receiver.integrations)
    }

    /// Returns the integration of a log key.
    pub fn integration(&self, key: &Key) -> Option<&IntegrationOutline> {
        let mut all = self.integrations(&key.receiver).iter();
        all.find(|integration| {
            *integration.kind == *key.integration && integration.index == key.index
        })
    }
}

fn hash_of(group_by: &GroupBy) -> u64 {
    match group_by {
        GroupBy::All => 1,
        GroupBy::Names(names) => {
            names.iter().fold(0, |hash, name| xxh64_seeded(name.as_bytes(), hash))
        }
    }
}
