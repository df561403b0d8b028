//! The notifications of other cluster members, as far as their log entries prove them.
//!
//! An entry is also written without a notification: to renew it, to mark alerts as unconfirmed, to
//! copy it to another group key, and when alerts resolve under `send_resolved: false`. It also
//! carries firing alerts over from earlier notifications.

use alloc::{format, vec::Vec};

use campana_base::{hash::xxh64, time::Timestamp};
use campana_config::Config;
use campana_model::{
    nflog::{Key, Notified, group_key, notified::SAME_WITHIN},
    on_call::Duty,
};
use campana_storage::history::{NotificationFields, Writer, detail::Detail};

/// A log entry that is newer than the last known notification of its key.
#[derive(Debug)]
pub(super) struct PeerEntry {
    key: Key,
    pub(super) entry: Notified,
    pub(super) duty: Option<Duty>,
    sends_resolved: bool,
}

/// Returns a hash that is the same for an entry and its copies under other routes.
pub(super) fn identity(key: &Key, entry: &Notified) -> u64 {
    let labels = group_key::labels(&key.group_key).unwrap_or(&key.group_key);
    let texts = [&*key.receiver, &*key.integration, labels].map(|text| xxh64(text.as_bytes()));
    let others = [u64::from(key.index), entry.timestamp.as_micros().cast_unsigned()];
    let alerts = entry.firing.iter().chain(&*entry.resolved).copied();
    let numbers = texts.into_iter().chain(others).chain(alerts);
    xxh64(&numbers.flat_map(u64::to_le_bytes).collect::<Vec<u8>>())
}

impl PeerEntry {
    /// Returns `None` for an entry that is not from after `known_until`, or only a revision of the
    /// entry of that time.
    pub(super) fn new(
        config: &Config,
        key: &Key,
        entry: &Notified,
        known_until: Timestamp,
    ) -> Option<Self> {
        if entry.timestamp < known_until + SAME_WITHIN {
            return None;
        }
        Some(Self {
            key: key.clone(),
            entry: entry.clone(),
            duty: None,
            sends_resolved: config.sends_resolved(key),
        })
    }

    /// Records the notification at the time of its entry, unless no alert is proven to be in it.
    pub(super) fn write(&self, writer: &mut Writer, now: Timestamp) {
        let key = &self.key;
        let entry = &self.entry;

        let firing = entry.firing.iter().filter(|hash| entry.kept(**hash).is_none());
        let resolved: &[u64] = if self.sends_resolved { &entry.resolved } else { &[] };
        let mut alerts = firing
            .map(|hash| (*hash, false))
            .chain(resolved.iter().map(|hash| (*hash, true)))
            .peekable();
        if alerts.peek().is_none() || !writer.is_new_notification(identity(key, entry)) {
            return;
        }
        let fields = NotificationFields {
            receiver: &key.receiver,
            integration: &format!("{}[{}]", key.integration, key.index),
            group_key: &key.group_key,
            reason: "",
            error: "",
            attempts: 0,
            took_us: 0,
        };
        // The peer's clock may be ahead.
        let at = entry.timestamp.min(now);
        if let Some(duty) = &self.duty {
            writer.detail(at, &Detail::Duty(duty.clone()));
        }
        writer.notified(at, &fields, alerts);
    }
}
