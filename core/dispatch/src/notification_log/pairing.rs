//! Finds which integration of an old configuration each one of a new configuration continues.

use alloc::{collections::BTreeMap, vec::Vec};

use campana_config::outline::{IntegrationOutline, Outline};
use campana_model::nflog::{Key, hashes::has};
use campana_storage::history::detail::Redirected;

/// The part of a log key that names an integration.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Position<'a> {
    pub(super) receiver: &'a str,
    pub(super) kind: &'a str,
    pub(super) index: u32,
}

/// An integration that another one, or none, preceded at its position.
pub(super) struct Arrival<'a> {
    /// The same integration in the old configuration; `None` if it was added.
    pub(super) old: Option<&'a IntegrationOutline>,
    pub(super) new: &'a IntegrationOutline,
}

/// The differences between the integrations of the receivers that two configurations share.
#[derive(Default)]
pub(super) struct Changes<'a> {
    /// The new index of each integration that has moved.
    moved: BTreeMap<Position<'a>, u32>,
    /// The positions that have another integration now.
    pub(super) taken: BTreeMap<Position<'a>, Arrival<'a>>,
    /// The old and the new form of each integration that has another destination at its position.
    pub(super) redirected: BTreeMap<Position<'a>, (&'a IntegrationOutline, &'a IntegrationOutline)>,
    /// For each removed integration, those of other kinds that its receiver has gained.
    replaced: BTreeMap<Position<'a>, Vec<&'a IntegrationOutline>>,
}

/// A reason to take an old and a new integration of one kind for the same.
type Relation = fn(&IntegrationOutline, &IntegrationOutline) -> bool;

const SAME_POSITION: Relation = |old, new| old.index == new.index;
const SAME_SETTINGS: Relation = |old, new| old.fingerprint == new.fingerprint;
const SAME_DESTINATION: Relation = |old, new| old.places == new.places;
const SHARED_RECIPIENT: Relation = |old, new| old.places.iter().any(|own| has(&new.places, *own));
const ANY: Relation = |_, _| true;

/// The strongest reason comes first. Among equals, an integration keeps its position.
const RELATIONS: [Relation; 4] = [SAME_SETTINGS, SAME_DESTINATION, SHARED_RECIPIENT, ANY];

impl<'a> Position<'a> {
    pub(super) fn of(key: &'a Key) -> Self {
        Self { receiver: &key.receiver, kind: &key.integration, index: key.index }
    }
}

impl<'a> Changes<'a> {
    pub(super) fn between(old: &'a Outline, new: &'a Outline) -> Self {
        let mut changes = Self::default();
        for (name, after) in &new.receivers {
            let before = old.receivers.get(name).map(|receiver| &receiver.integrations);
            if let Some(before) = before.filter(|before| **before != after.integrations) {
                changes.add(name, before, &after.integrations);
            }
        }
        changes
    }

    /// Returns the key that the integration of a key has moved to.
    pub(super) fn moved_key(&self, key: &Key) -> Option<Key> {
        Some(Key { index: *self.moved.get(&Position::of(key))?, ..key.clone() })
    }

    /// Returns the keys of the integrations that replace the one of a key.
    pub(super) fn replacing_keys(&self, key: &Key) -> Vec<Key> {
        let successors = self.replaced.get(&Position::of(key)).into_iter().flatten();
        let key_of = |new: &&IntegrationOutline| Key {
            integration: (*new.kind).into(),
            index: new.index,
            ..key.clone()
        };
        successors.map(key_of).collect()
    }

    /// Returns the redirected integrations that have kept no recipient.
    pub(super) fn wholly_redirected(&self) -> Vec<Redirected> {
        let all = self.redirected.iter().filter(|(_, (old, new))| !SHARED_RECIPIENT(old, new));
        let describe = |&Position { receiver, kind, index }: &Position<'_>| Redirected {
            receiver: receiver.into(),
            kind: kind.into(),
            index,
        };
        all.map(|(position, _)| describe(position)).collect()
    }

    fn add(
        &mut self,
        receiver: &'a str,
        old: &'a [IntegrationOutline],
        new: &'a [IntegrationOutline],
    ) {
        let position = |integration: &'a IntegrationOutline| Position {
            receiver,
            kind: &integration.kind,
            index: integration.index,
        };
        let mut removed = Vec::from_iter(old);
        let mut added = Vec::from_iter(new);
        // Each pass pairs up old and new integrations, and leaves the rest to a weaker relation.
        for passes in RELATIONS.map(|relation| [[relation, SAME_POSITION], [relation, ANY]]) {
            for relations in passes {
                added.retain(|&new| {
                    let matches = |old: &&IntegrationOutline| {
                        old.kind == new.kind && relations.iter().all(|holds| holds(old, new))
                    };
                    let Some(found) = removed.iter().position(matches) else { return true };
                    let old = removed.remove(found);
                    if old.index != new.index {
                        self.moved.insert(position(old), new.index);
                        self.taken.insert(position(new), Arrival { old: Some(old), new });
                    } else if old.places != new.places {
                        self.redirected.insert(position(new), (old, new));
                    }
                    false
                });
            }
        }
        self.taken.extend(added.iter().map(|&new| (position(new), Arrival { old: None, new })));
        self.replaced.extend(removed.into_iter().map(|old| (position(old), added.clone())));
    }
}
