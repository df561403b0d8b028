//! On-call state as entries of the notification log.
//!
//! Such an entry lists no alerts, and no group has its key. So it is journaled, gossiped and
//! removed like any other, and Alertmanager and released versions pass it on without acting on it.

use alloc::{collections::BTreeMap, format, string::String, sync::Arc};
use core::time::Duration;

use crate::{
    alert::Alert,
    nflog::{Entry, Key, Log, Value},
    time::Timestamp,
};

/// How long the record of an acknowledgement outlives it, and that of an escalation its last write.
/// A member that is down for longer starts its escalations again.
pub(crate) const ON_CALL_RETENTION: Duration = Duration::from_secs(5 * 24 * 3600);

/// The start of the reserved group keys. It sorts before `{`, with which those of groups start.
const PREFIX: &str = "campana/";

/// The receiver data key of the format number. A record in another format is ignored.
const FORMAT_KEY: &str = "format";
const FORMAT: i64 = 1;

/// Returns whether a key is that of a record.
#[inline]
pub(crate) fn is_reserved(key: &Key) -> bool {
    key.group_key.starts_with(PREFIX)
}

/// Returns the records of a log, without visiting its other entries.
pub(crate) fn all(log: &Log) -> impl Iterator<Item = (&Key, &Entry)> {
    log.iter().take_while(|(key, _)| *key.group_key < *"{").filter(|(key, _)| is_reserved(key))
}

/// Returns the key of a record. `kind` starts with the reserved prefix.
pub(crate) fn key(kind: &str, name: Arc<str>, alert: Option<u64>) -> Key {
    debug_assert!(kind.starts_with(PREFIX), "the key of a record is reserved");
    let integration = alert.map_or_else(|| "-".into(), |hash| format!("{hash:016x}").into());
    Key { group_key: kind.into(), receiver: name, integration, index: 0 }
}

/// Returns the hash of the alert in a [`key`].
pub(crate) fn alert_of(key: &Key) -> Option<u64> {
    u64::from_str_radix(&key.integration, 16).ok()
}

/// Returns the start of an alert's current firing, which shows whether a record is about an earlier
/// one. A start in the future shows nothing: an alert that is posted without a start gets its end
/// as the start, which moves with every renewal.
pub(crate) fn known_start(alert: &Alert) -> Option<Timestamp> {
    Some(alert.starts_at.at).filter(|at| *at <= alert.updated_at)
}

/// The fields of a record.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Fields<'a>(pub(crate) &'a BTreeMap<String, Value>);

impl<'a> Fields<'a> {
    /// Returns the fields of an entry in the known format.
    pub(crate) fn of(entry: &'a Entry) -> Option<Self> {
        let is_known = entry.receiver_data.get(FORMAT_KEY) == Some(&Value::Int(FORMAT));
        is_known.then_some(Self(&entry.receiver_data))
    }

    pub(crate) fn text(self, name: &str) -> Option<&'a str> {
        if let Value::Str(text) = self.0.get(name)? { Some(text) } else { None }
    }

    pub(crate) fn time(self, name: &str) -> Option<Timestamp> {
        if let Value::Int(at) = self.0.get(name)? { Some(Timestamp::from_nanos(*at)) } else { None }
    }
}

/// Returns a time as the value of a field.
pub(crate) const fn time(at: Timestamp) -> Value {
    Value::Int(at.as_nanos())
}

/// Creates a record that replaces the one written at `replaces`, even if a faster clock wrote that.
pub(crate) fn entry<'a>(
    now: Timestamp,
    replaces: Option<Timestamp>,
    expires_at: Timestamp,
    fields: impl IntoIterator<Item = (&'a str, Value)>,
) -> Entry {
    let timestamp = replaces.map_or(now, |at| now.max(at + Duration::from_nanos(1)));
    let fields = fields.into_iter().chain([(FORMAT_KEY, Value::Int(FORMAT))]);
    let receiver_data = fields.map(|(name, value)| (name.into(), value)).collect();
    Entry { receiver_data, ..Entry::of_nothing(timestamp, expires_at) }
}
