//! The parts of the notification log that integrations see. The log is in `campana-model`.

use alloc::{string::String, sync::Arc};
use core::{cmp::Ordering, fmt};

use serde::{Deserialize, Serialize};

use crate::deserialize_shared_str;

/// The receiver data key of the recipients that still need a notification which others have
/// received: their mail addresses or phone numbers, one per line. An attempt that finds it sends
/// only to them.
#[doc(hidden)]
pub const DEFERRED: &str = "campana/deferred";

/// Like [`DEFERRED`], for the recipients that an attempt leaves out. It is never stored.
#[doc(hidden)]
pub const SKIPPED: &str = "campana/skipped";

/// Identifies an entry: one integration of one receiver, for one aggregation group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Key {
    /// The group's key, as `{}/{team="a"}:{alertname="B"}`.
    #[serde(deserialize_with = "deserialize_shared_str")]
    pub group_key: Arc<str>,
    /// The receiver's name.
    #[serde(deserialize_with = "deserialize_shared_str")]
    pub receiver: Arc<str>,
    /// The integration's kind, as `webhook`.
    #[serde(deserialize_with = "deserialize_shared_str")]
    pub integration: Arc<str>,
    /// The position among the receiver's integrations of that kind.
    pub index: u32,
}

/// The group key of the summaries of notifications above a limit.
#[doc(hidden)]
pub const SUMMARY_KEY: &str = "{}/limit:{}";

/// The group key under which an integration logs its summaries of old pages.
#[doc(hidden)]
pub const OLD_PAGES_KEY: &str = "{}/old_pages:{}";

/// The prefix of the group keys of digests.
#[doc(hidden)]
pub const DIGEST_PREFIX: &str = "{}/on_failure:";

/// What a [`Key`] belongs to. All but a group have group keys that no route can have.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyKind {
    /// A group of a route.
    Group,
    /// The alerts that a fallback receiver gets in place of another receiver.
    Digest,
    /// An integration's summaries of the notifications above its limit.
    Summary,
    /// An integration's summaries of old pages.
    OldPages,
    /// No notification, but other state that is stored or gossiped in the form of a log entry.
    Record,
}

impl KeyKind {
    /// Returns the kind of the keys that have a group key.
    #[inline]
    pub fn of(group_key: &str) -> Self {
        match group_key {
            SUMMARY_KEY => Self::Summary,
            OLD_PAGES_KEY => Self::OldPages,
            _ if group_key.starts_with(DIGEST_PREFIX) => Self::Digest,
            _ if group_key.starts_with("campana/") => Self::Record,
            _ => Self::Group,
        }
    }
}

impl Key {
    /// Returns what the key belongs to.
    #[doc(hidden)]
    #[inline]
    pub fn kind(&self) -> KeyKind {
        KeyKind::of(&self.group_key)
    }
}

/// `<group key>:<receiver>/<integration>/<index>`, the form peers and files use.
impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}/{}/{}", self.group_key, self.receiver, self.integration, self.index)
    }
}

/// A value that an integration stores for its next notification, such as a message ID.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Value {
    /// A string.
    Str(String),
    /// An integer.
    Int(i64),
    /// A floating-point number.
    Double(f64),
}

/// Ordered by kind, then value; floats by their total order, so that every entry equals itself.
impl Ord for Value {
    fn cmp(&self, other: &Self) -> Ordering {
        match (self, other) {
            (Self::Str(a), Self::Str(b)) => a.cmp(b),
            (Self::Int(a), Self::Int(b)) => a.cmp(b),
            (Self::Double(a), Self::Double(b)) => a.total_cmp(b),
            (Self::Str(_), _) | (Self::Int(_), Self::Double(_)) => Ordering::Less,
            (Self::Double(_), _) | (Self::Int(_), Self::Str(_)) => Ordering::Greater,
        }
    }
}

impl PartialOrd for Value {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Value {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Value {}

/// Why a notification is sent. Templates and the webhook's body show the text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Reason {
    /// The integration was never notified of the group, or its last notification had no firing
    /// alerts.
    FirstNotification,
    /// An alert fires that did not fire in the last notification.
    NewAlertsAdded,
    /// Nothing fires any more.
    AllAlertsResolved,
    /// Some alerts were resolved while others are still firing.
    SomeAlertsResolved,
    /// Nothing changed, but `repeat_interval` has passed.
    RepeatIntervalElapsed,
    /// No reason: nothing is to be sent.
    None,
    /// Not decided by the log, as for a test notification.
    Unknown,
}

impl Reason {
    /// Returns Alertmanager's text for the reason.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::FirstNotification => "first notification",
            Self::NewAlertsAdded => "new alerts added",
            Self::AllAlertsResolved => "all alerts resolved",
            Self::SomeAlertsResolved => "some alerts resolved",
            Self::RepeatIntervalElapsed => "repeat interval elapsed",
            Self::None => "none",
            Self::Unknown => "unknown",
        }
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
