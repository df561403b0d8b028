//! Silences: their storage and lifecycle, and which of them mute an alert.
//!
//! [`Silences`] owns the state and its rules (create, update, expire, merge, garbage collect).
//! [`Table`] is the read side, which readers share. The cost of a lookup depends on the number of
//! silences that match the alert, not on their total.

mod clocks;
mod ended;
mod set;
mod size;
mod table;
mod tiers;
pub mod wire;

#[cfg(test)]
mod tests;

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};
use core::{borrow::Borrow, cmp::Ordering, fmt};

use serde::{Deserialize, Serialize};

pub use self::{
    ended::Ended,
    set::{Change, InvalidSilence, Limits, NotFound, Set, SetError, Silences, is_too_broad},
    table::{Counts, Scratch, States, Table},
};

use campana_base::time::Timestamp;
use campana_labels::{Labels, Matchers, deserialize_shared_str, index::Lists};

/// Maximum matchers of one posted silence; a silence with more is rejected.
pub const MATCHERS_PER_SILENCE_MAX: usize = 1000;

/// A silence's ID: a UUID if it was created here, or any string if it came from a peer or a file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Id(pub Arc<str>);

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl From<&str> for Id {
    fn from(text: &str) -> Self {
        Self(Arc::from(text))
    }
}

/// Allows lookups by string without creating an `Id`.
impl Borrow<str> for Id {
    fn borrow(&self) -> &str {
        &self.0
    }
}

/// One silence: it mutes the alerts that match one of its matcher sets while it is active.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Silence {
    /// Its ID.
    pub id: Id,
    /// The matcher sets: an alert must satisfy every matcher of at least one set.
    pub matcher_sets: Vec<Matchers>,
    /// When it begins to mute.
    pub starts_at: Timestamp,
    /// When it ends; at this instant it mutes no longer.
    pub ends_at: Timestamp,
    /// When it was last written; of two versions, the later one wins.
    pub updated_at: Timestamp,
    /// Its author.
    #[serde(deserialize_with = "deserialize_shared_str")]
    pub created_by: Arc<str>,
    /// The reason for the silence.
    #[serde(deserialize_with = "deserialize_shared_str")]
    pub comment: Arc<str>,
    /// Arbitrary key-value pairs that other tools store with it.
    pub annotations: BTreeMap<Arc<str>, Arc<str>>,
}

/// The state of a silence at a given time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum State {
    /// It mutes matching alerts.
    Active,
    /// It has not started yet.
    Pending,
    /// It has ended.
    Expired,
}

impl State {
    /// Returns the name of the state in the API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::Pending => "pending",
            Self::Expired => "expired",
        }
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl Silence {
    /// Returns the state of the silence at `now`.
    pub fn state(&self, now: Timestamp) -> State {
        if now < self.starts_at {
            State::Pending
        } else if now < self.ends_at {
            State::Active
        } else {
            State::Expired
        }
    }

    /// Returns whether the silence mutes a label set while active, that is, whether the labels
    /// satisfy one of the matcher sets.
    ///
    /// A set without matchers, which can come only from a peer or a file, matches nothing: a
    /// damaged silence must not mute everything. Nor may a silence for some receivers mute all of
    /// them.
    pub fn matches(&self, labels: &Labels) -> bool {
        self.matcher_sets.iter().any(|set| !set.is_empty() && set.matches(labels))
            && !self.is_for_some_receivers()
            && !crate::page_label::is_page(labels)
    }

    /// Orders two versions of one silence: the later update is greater. Versions with the same
    /// update time are ordered by content, so that all peers keep the same one.
    pub fn cmp_version(&self, other: &Self) -> Ordering {
        self.updated_at.cmp(&other.updated_at).then_with(|| {
            if self == other {
                return Ordering::Equal;
            }
            let bytes = |silence| postcard::to_vec(silence).expect("plain data encodes");
            bytes(self).cmp(&bytes(other))
        })
    }
}

/// Indexes silences by their positions, with the results of [`Silence::matches`].
pub fn index_matchers<'a>(silences: impl Iterator<Item = &'a Silence>) -> Lists {
    let muting = silences.enumerate().filter(|(_, it)| !it.is_for_some_receivers());
    let sets = muting.flat_map(|(at, it)| it.matcher_sets.iter().map(move |set| (at, set)));
    sets.filter(|(_, set)| !set.is_empty()).collect()
}

/// A silence as it was posted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Draft {
    /// The ID of the silence to update; `None` creates a new one.
    pub id: Option<Arc<str>>,
    /// The matcher sets.
    pub matcher_sets: Vec<Matchers>,
    /// The requested start; [`Timestamp::ZERO`] means now.
    pub starts_at: Timestamp,
    /// The requested end.
    pub ends_at: Timestamp,
    /// The author.
    pub created_by: Arc<str>,
    /// The reason for the silence.
    pub comment: Arc<str>,
    /// Arbitrary key-value pairs; they replace the stored ones.
    pub annotations: BTreeMap<Arc<str>, Arc<str>>,
}
