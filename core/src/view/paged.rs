//! Whether a person has been paged for an alert, which lets them answer outside their scopes.

use alloc::{sync::Arc, vec::Vec};

use super::View;
use crate::{
    alert::{Entry, firing},
    config::Config,
    cow::Sorted,
    digest_key::digest_key,
    nflog::{Key, Log, Pending, hashes::has},
};

/// The notifications that were sent, or are being sent.
#[derive(Clone, Copy)]
pub(crate) struct Pages<'a> {
    pub(crate) config: &'a Config,
    pub(crate) log: &'a Log,
    pub(crate) pending: &'a Sorted<Key, Pending>,
}

impl Pages<'_> {
    /// Returns whether a channel of the person with this name has got the current firing of an
    /// alert, from a group or as a fallback. A missed call or a page in flight counts too.
    pub(crate) fn have_reached(self, person: &str, entry: &Entry) -> bool {
        let config = self.config;
        let Some(person) = config.extensions().schedules.person(person) else { return false };
        let hash = entry.nflog_hash;
        let has_alert = |key: Key| {
            let is_logged = self.log.notified(&key).is_some_and(|logged| {
                // A mute, a failed receipt and a new firing all make an alert unconfirmed.
                let is_current = |at| firing::started_by(entry, at);
                logged.fires(hash)
                    || logged.is_unconfirmed(hash)
                        && logged.last_fired(hash).is_some_and(is_current)
            });
            is_logged || self.pending.get(&key).is_some_and(|pending| has(&pending.alerts, hash))
        };
        let mut routes = Vec::new();
        config.tree.matches(&entry.alert.labels, &mut routes);
        let groups = routes.iter().map(|id| config.tree.route(*id));
        let groups = groups.map(|route| route.group_key(&route.group_labels(&entry.alert.labels)));
        let replaced = config.receivers.iter().filter(|receiver| receiver.on_failure.is_some());
        let digests = replaced.map(|receiver| digest_key(&receiver.name));
        let channels = person.via.values().filter_map(|name| config.receiver(name));
        groups.chain(digests).any(|group_key| {
            let group_key: Arc<str> = group_key.into();
            channels.clone().flat_map(|channel| channel.log_keys(group_key.clone())).any(has_alert)
        })
    }
}

impl View {
    pub(crate) fn pages(&self) -> Pages<'_> {
        Pages { config: &self.config, log: &self.nflog, pending: &self.trail.outlook.pending }
    }
}
