//! The undelivered pages that Alertmanager will not send after a rollback.
//!
//! Alertmanager takes over neither pages nor alerts. It notifies only an alert that its sender
//! posts again as firing, to the receivers of routes whose log entries lack it.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::ToString as _,
    vec::Vec,
};

use campana_base::{event::Event, time::Timestamp};
use campana_labels::Labels;
use campana_model::{
    alert::Alert,
    nflog::{Key, KeyKind, codec},
    on_call::{heartbeat::ALERT_NAME, record::Id},
    page_label::is_page,
};
use campana_storage::persist::Saved;

use super::{KnownConfig, OldPage};
use crate::naming::integration_id_of;

/// Returns a warning for each page of a stored state that Alertmanager will not send.
pub fn unexported_pages(mut saved: Saved, now: Timestamp) -> Vec<Event> {
    let config = KnownConfig::extract(&mut saved.nflog);
    let is_routed = |key: &Key| {
        let receiver = config.as_ref().and_then(|known| known.outline.receivers.get(&key.receiver));
        key.kind() == KeyKind::Group && receiver.is_none_or(|known| !known.groupings.is_empty())
    };
    let mut counting = BTreeMap::<u64, BTreeSet<_>>::new();
    for (key, _) in &saved.nflog {
        if let Some(Id::Count(hash, source)) = Id::decode(key) {
            counting.entry(hash).or_default().insert(source);
        }
    }
    // A receiver with routes for other alerts can have this one from another receiver's steps.
    let may_be_step = |key: &Key, alert: &Alert| {
        let sources = counting.get(&alert.labels.nflog_hash());
        sources.is_some_and(|sources| !sources.contains(&key.receiver))
    };
    let is_posted_again = |alert: &Alert| {
        let is_own = is_page(&alert.labels) || alert.labels.get("alertname") == Some(ALERT_NAME);
        !is_own && !alert.timeout && !alert.is_resolved(now)
    };
    let alerts =
        BTreeMap::from_iter(saved.alerts.iter().map(|alert| (alert.labels.nflog_hash(), alert)));
    let mut pages = BTreeSet::new();
    for (key, record) in saved.nflog {
        let mut add = |labels: &Labels| {
            let integration = integration_id_of(&key).to_string();
            pages.insert((key.receiver.to_string(), integration, labels.to_string()));
        };
        if let Some(page) = OldPage::of_record(&key, &record).filter(|page| !page.is_sent()) {
            add(&page.copy.alert.labels);
        }
        let (entry, pending) = codec::decode_stored(record, false);
        let pending = pending.iter().flat_map(|pending| &*pending.alerts);
        let pending = pending.filter_map(|hash| alerts.get(hash));
        let dropped = pending.filter(|alert| {
            !is_routed(&key) || may_be_step(&key, alert) || !is_posted_again(alert)
        });
        // The entry lists the alerts that only some recipients lack as delivered.
        let deferred = entry.iter().flat_map(|entry| &entry.notes().deferred);
        let deferred = deferred.flat_map(|recipient| &recipient.pending);
        let deferred = deferred.filter_map(|hash| alerts.get(hash));
        dropped.chain(deferred).for_each(|alert| add(&alert.labels));
    }
    let warning =
        |(receiver, integration, alert)| Event::ExportDropsPage { receiver, integration, alert };
    pages.into_iter().map(warning).collect()
}
