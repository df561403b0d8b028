//! Whether a person has been paged for an alert, which lets them answer outside their scopes.

use alloc::vec::Vec;

use campana_base::{cow_slab::Sorted, time::Timestamp};
use campana_config::Config;
use campana_model::{
    alert::{Entry, firing},
    digest_key,
    nflog::{Key, KeyKind, Log, Pending, hashes::has, log},
    on_call::AcknowledgementDraft,
};

use crate::View;

/// The notifications that were sent, or are being sent.
#[derive(Clone, Copy)]
pub struct Pages<'a> {
    /// The active configuration.
    pub config: &'a Config,
    /// The notification log, which has the notifications that were sent.
    pub log: &'a Log,
    /// The notifications that each integration has yet to receive.
    pub pending: &'a Sorted<Key, Pending>,
}

impl Pages<'_> {
    /// Returns whether an acknowledgement would cover an alert. That of a page by hand needs
    /// matchers that name it, or an author whom it has reached.
    pub fn is_answered_by(
        self,
        draft: &AcknowledgementDraft,
        entry: &Entry,
        now: Timestamp,
    ) -> bool {
        draft.fits(entry, now)
            && (draft.selects(entry, now) || self.have_reached(&draft.created_by, entry))
    }

    /// Returns whether a channel of the person with this name has got the current firing of an
    /// alert, from a group or as a fallback. A missed call or a page in flight counts too.
    pub fn have_reached(self, person: &str, entry: &Entry) -> bool {
        let config = self.config;
        let Some(person) = config.extensions().schedules.person(person) else { return false };
        let hash = entry.nflog_hash;
        let is_logged = |key: &Key| {
            self.log.notified(key).is_some_and(|logged| {
                // A mute, a failed receipt and a new firing all make an alert unconfirmed.
                let is_current = |at| firing::started_by(entry, at);
                logged.fires(hash)
                    || logged.is_unconfirmed(hash)
                        && logged.last_fired(hash).is_some_and(is_current)
            })
        };
        let is_pending =
            |key: &Key| self.pending.get(key).is_some_and(|own| has(&own.alerts, hash));
        let has_alert = |key: &Key| {
            person.receivers().any(|channel| *channel == key.receiver)
                && (is_logged(key) || is_pending(key))
        };
        let mut routes = Vec::new();
        config.tree.matches(&entry.alert.labels, &mut routes);
        let in_group = routes.iter().map(|id| config.tree.route(*id)).any(|route| {
            let group_key = route.group_key(&route.group_labels(&entry.alert.labels)).into();
            let pending = log::keys_of(self.pending, &group_key);
            self.log.keys_of(&group_key).chain(pending).any(has_alert)
        });
        let first_digest = digest_key::first_key();
        let is_digest = |key: &&Key| key.kind() == KeyKind::Digest;
        let pending = self.pending.iter_from(&first_digest).map(|(key, _)| key);
        let logged = self.log.keys_from(&first_digest).take_while(is_digest);
        in_group || logged.chain(pending.take_while(is_digest)).any(has_alert)
    }
}

impl View {
    /// Returns the notifications that were sent, or are being sent.
    pub fn pages(&self) -> Pages<'_> {
        Pages { config: &self.config, log: &self.nflog, pending: &self.pending }
    }
}
