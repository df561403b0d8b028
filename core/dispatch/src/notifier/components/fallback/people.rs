//! Decides whether the failure of a person's channel is one of the `on_call` receiver that a digest
//! replaces, and whether its fallback is needed.

use alloc::{sync::Arc, vec::Vec};

use campana_base::time::Timestamp;
use campana_model::{
    alert::Alert,
    nflog::{Key, KeyKind},
};

use super::digest::Digest;
use crate::{
    context::Context,
    notifier::facts::{
        contact_lists::{has_reached_person, path_from},
        reached::Firing,
    },
};

impl Digest {
    /// Returns the `on_call` receiver that has the channel of a key in its own list `at` a time, if
    /// the digest covers the pages under that key.
    pub(super) fn list_of(&self, cx: &Context<'_>, key: &Key, at: Timestamp) -> Option<Arc<str>> {
        let config = cx.state.config;
        let roster = cx.schedule().roster();
        self.watched.get(&key.receiver)?;
        if !self.is_default {
            // The person may also be on call for other teams, or at another level. A page counts
            // only if its group can notify the replaced receiver, and that selects the person.
            let is_own = cx.can_notify_for(key, &self.failed);
            let path = is_own.then(|| roster.path_to(&self.failed, &key.receiver, at))?;
            return path.last().copied().cloned();
        }
        // Nobody has asked for this fallback, so it takes only what is certainly its own.
        let is_own = |path: Vec<&Arc<str>>| {
            path.last() == Some(&&self.failed)
                && !path.iter().any(|name| config.sets_on_failure(name))
        };
        let is_covered = if key.kind() == KeyKind::Digest {
            is_own(roster.path_to(self.feeders.get(&key.group_key)?, &key.receiver, at))
        } else {
            let mut routes = config.tree.routes_of(&key.group_key);
            routes.any(|route| is_own(path_from(cx, route, &key.receiver, at)))
        };
        let gives_way = |name: &Arc<str>| *name == self.receiver || config.sets_on_failure(name);
        (is_covered && !roster.selected(&self.failed, at).any(gives_way))
            .then(|| self.failed.clone())
    }

    /// Returns whether the fallback can do without a firing that the channel of a key lacks. That
    /// channel is in the list of `on_call`.
    pub(super) fn is_needless(
        &self,
        cx: &Context<'_>,
        (firing, alert): (&Firing<'_>, &Alert),
        on_call: &str,
        key: &Key,
    ) -> bool {
        has_reached_person(cx, (firing, alert), on_call, key)
            || (self.is_default && self.is_in_other_digest(cx, firing))
    }

    /// Returns whether the fallback has a firing, or is due to get it, for another receiver.
    /// One broken account cuts off the person on call and their backup alike.
    fn is_in_other_digest(&self, cx: &Context<'_>, firing: &Firing<'_>) -> bool {
        let current = self.current_receivers(cx);
        let is_other = |key: &&Key| {
            key.group_key != self.group_key && current.iter().any(|own| own.name == key.receiver)
        };
        cx.log.digest_keys().into_iter().filter(is_other).any(|key| {
            firing.has_page(cx, key)
                || cx.log.get(key).is_some_and(|entry| entry.fires(firing.hash))
                || firing.has_reached_group(cx, key)
        })
    }
}
