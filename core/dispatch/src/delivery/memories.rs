//! The state that integrations cache between attempts. A restart loses it.

use alloc::{collections::BTreeMap, sync::Arc};

use campana_base::time::Timestamp;
use campana_client::secret_cache::SecretCache;
use campana_integrations::Kind;

use super::{
    Plan,
    queue::{IntegrationKey, integration_key},
};

/// The owner of a cache: an integration, and the group's key if each group has its own cache.
type Owner = (IntegrationKey, Option<Arc<str>>);

/// The caches of all integrations. An attempt replaces the one that it began with.
#[derive(Debug, Default)]
pub(super) struct Memories {
    caches: BTreeMap<Owner, Arc<SecretCache>>,
    /// How many caches the last sweep has left.
    swept_len: usize,
}

impl Memories {
    /// Returns the cache for an attempt.
    pub(super) fn recall(&self, plan: &Plan) -> Arc<SecretCache> {
        self.caches.get(&owner(plan)).cloned().unwrap_or_default()
    }

    /// Stores the cache that an attempt has left.
    pub(super) fn store(&mut self, now: Timestamp, plan: &Plan, cache: SecretCache) {
        self.caches.insert(owner(plan), Arc::new(cache.without_shared()));
        // One sweep per doubling keeps the cost of an attempt independent of the other groups.
        if self.caches.len() > 2 * self.swept_len {
            self.caches.retain(|_, cache| !cache.is_expired(now));
            self.swept_len = self.caches.len();
        }
    }
}

fn owner(plan: &Plan) -> Owner {
    // Jira caches each group's issue. In one cache, concurrent attempts would overwrite each other.
    let is_per_group = matches!(plan.integration.kind, Kind::Jira(_));
    (integration_key(plan), is_per_group.then(|| plan.notification.group_key.clone()))
}
