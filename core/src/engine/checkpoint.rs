//! The copy of the state that a worker encodes as a checkpoint.

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{
    cow_slab::{Snapshot, Sorted},
    time::Now,
};
use campana_config::Config;
use campana_dispatch::{
    notification_log::{KnownConfig, OldPages, Reached},
    state::{Downtime, group_timer},
};
use campana_model::{
    group::Group,
    nflog::{Intent, Key, Pending, codec},
    on_call::OnCallSnapshot,
};
use campana_storage::persist::{Image, OwnEnd};

/// A snapshot of the state for a checkpoint. It shares memory with the running engine. The
/// groups' next flush times are computed during encoding.
#[derive(Debug)]
pub struct Checkpoint {
    /// The state other than group timers and pending notifications.
    pub(super) image: Image,
    pub(super) pending: Sorted<Key, Pending>,
    pub(super) old_pages: OldPages,
    pub(super) reached: Reached,
    pub(super) retention: Duration,
    pub(super) known_config: Option<Arc<KnownConfig>>,
    pub(super) records: OnCallSnapshot,
    pub(super) groups: Snapshot<Group>,
    pub(super) config: Arc<Config>,
    pub(super) now: Now,
}

impl Checkpoint {
    /// Encodes the file.
    pub fn encode(self) -> Vec<u8> {
        let Self {
            image,
            pending,
            old_pages,
            reached,
            retention,
            known_config,
            records,
            groups,
            config,
            now,
        } = self;
        let mut states = Vec::with_capacity(image.groups.len() + groups.len());
        states.extend(&image.groups);
        states.extend(Downtime::own_ends(&image.alerts).map(OwnEnd::encode));
        states.extend(
            groups
                .iter()
                .map(|(_, group)| group_timer::state(now, group, &config.tree).into_pair()),
        );
        let pending = pending.iter().map(|(key, pending)| {
            (key.clone(), codec::encode_stored(image.nflog.notified(key), Some(pending), retention))
        });
        let known_config = known_config.as_deref().map(KnownConfig::encode);
        let mut encoded: Vec<_> = records.encode().chain(pending).chain(known_config).collect();
        encoded.sort_unstable_by(|(a, _), (b, _)| a.cmp(b));
        // On-call records and pending notifications have the format of log entries, but
        // are not in `image.nflog`. So they go into `Image::intents`, whose entries are written in
        // addition to the log's and replace those with the same key. `Intent::Doubted` is only the
        // wrapper for an encoded entry here: it marks no alert as unconfirmed.
        let intents = encoded.into_iter().map(|(key, entry)| (key, Intent::Doubted(entry.into())));
        let image = Image { groups: states, intents: Sorted::from_ascending(intents), ..image };
        let keys = Vec::from_iter(old_pages.record_keys().chain(reached.record_keys()));
        image.encode_with(&keys, &|key| {
            let record = old_pages.record(key, retention).or_else(|| reached.record(key));
            record.expect("one of the two has listed the key")
        })
    }
}
