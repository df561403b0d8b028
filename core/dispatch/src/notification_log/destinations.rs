//! Entries that were written for another destination than the one that their key has now.
//!
//! An entry's [`Reach`] names the destinations that have got its firing alerts. Members write it
//! with each notification. A single server adds it only when a destination changes, and its next
//! notification removes it. An entry without one is taken for the current destination's.
//!
//! A destination that this member has never had counts as its own: members may well reach the same
//! people through relays of their own.

use alloc::vec::Vec;

use campana_base::time::Timestamp;
use campana_model::nflog::{
    Key, Notified,
    hashes::{has, sorted},
    notified::Reach,
};
use campana_storage::history::detail::Redirected;

use super::{Cause, NotificationLog, RELOAD_SPREAD_MAX, REVISION_LIFE_MIN};
use crate::delivery::Plan;

/// Maximum places that an entry takes over from its predecessor. Beyond that it takes none, and a
/// destination that returns gets the firing alerts again.
const INHERITED_PLACES_MAX: usize = 256;

impl NotificationLog {
    /// Makes the alerts of a plan due for the recipients that its integration has gained since the
    /// entry was written, if it has kept others.
    #[cold]
    pub(crate) fn include_new_recipients(&mut self, now: Timestamp, plan: &Plan) {
        let (key, destination) = (&plan.log_key, &plan.integration.destination);
        let Some(entry) = self.get(key) else { return };
        let Some(reach) = entry.reach().filter(|reach| reach.has_any(&destination.places)) else {
            return;
        };
        let recipients = destination.places.iter().zip(&*destination.recipients);
        let new = Vec::from_iter(recipients.filter(|(place, _)| !has(&reach.places, **place)));
        let alerts =
            Vec::from_iter(plan.hashes.firing.iter().copied().filter(|hash| entry.fires(*hash)));
        if new.is_empty() || alerts.is_empty() {
            return;
        }
        let places = sorted([&reach.places[..], &destination.places].concat());
        self.set_reach(now, key, Reach { writer: reach.writer, places });
        for (_, recipient) in new {
            self.apply(now, key, Cause::Missed(&alerts, recipient));
        }
    }

    /// In a replay, marks the open entries of these integrations as sent to a former destination.
    /// History masks destinations, so the replay cannot compare them itself.
    pub fn replay_redirection(&mut self, now: Timestamp, all: &[Redirected]) {
        let is_redirected = |key: &Key| {
            all.iter().any(|Redirected { receiver, kind, index }| {
                (receiver, kind, *index) == (&key.receiver, &key.integration, key.index)
            })
        };
        let open = self.entries.all().filter(|(_, entry)| entry.open().next().is_some());
        for key in
            Vec::from_iter(open.map(|(key, _)| key).filter(|key| is_redirected(key)).cloned())
        {
            self.set_reach(now, &key, Reach::masked());
        }
    }

    pub(super) fn set_reach(&mut self, now: Timestamp, key: &Key, reach: Reach) {
        let mut entry = self.get(key).expect("the caller has found the entry").clone();
        entry.notes_mut().reach = Some(reach);
        let expires_at = entry.expires_at.max(now + REVISION_LIFE_MIN);
        self.renew(now, key, entry, expires_at);
    }

    /// Returns the firing and pending alerts about which the entry of a key proves nothing, because
    /// it is another destination's. Ascending.
    #[cold]
    pub(crate) fn sent_elsewhere(&self, key: &Key) -> Vec<u64> {
        let Some(entry) = self.get(key) else { return Vec::new() };
        let Some(places) = self.unreached_places(key, entry) else { return Vec::new() };
        // A peer that has the integrations in another order logs this one under another index. It
        // notifies them together, so a much older entry is a leftover.
        let is_own = |other: &&Notified| {
            other.reach().is_some_and(|reach| reach.has_any(places))
                && other.timestamp + RELOAD_SPREAD_MAX >= entry.timestamp
        };
        let siblings = self
            .entries
            .keys_of(&key.group_key)
            .filter(|other| other.receiver == key.receiver && other.integration == key.integration);
        let own = Vec::from_iter(siblings.filter_map(|other| self.get(other)).filter(is_own));
        let alerts = entry.firing.iter().chain(self.pending_alerts(key)).copied();
        sorted(alerts.filter(|hash| !own.iter().any(|other| other.fires(*hash))).collect())
    }

    /// Returns the places of a key's integration, if an entry is known to be for none of them.
    pub(super) fn unreached_places(&self, key: &Key, entry: &Notified) -> Option<&[u64]> {
        let reach = entry.reach()?;
        let known = self.known_config.as_ref()?;
        let places = &known.outline.integration(key)?.places;
        let is_known = |place: &u64| *place == Reach::FORMER || known.knows(&key.receiver, *place);
        (!reach.has_any(places) && reach.places.iter().any(is_known)).then_some(places)
    }
}

/// Returns the reach of an entry with some `firing` alerts that `writer` has sent to `places`.
///
/// The destinations of the entry that it `replaces` stay unless an alert is new to them. Otherwise
/// members with different destinations would take turns at sending the same alerts.
pub(super) fn reach_after(
    replaces: Option<&Notified>,
    firing: &[u64],
    writer: u64,
    places: &[u64],
) -> Reach {
    let has_all = |old: &&Notified| firing.iter().all(|hash| old.is_open(*hash));
    let inherited = replaces.filter(has_all).and_then(Notified::reach).map(|old| &old.places[..]);
    let inherited = inherited.filter(|old| old.len() <= INHERITED_PLACES_MAX).unwrap_or_default();
    Reach { writer, places: sorted([inherited, places].concat()) }
}
