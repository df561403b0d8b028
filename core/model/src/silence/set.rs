//! The write side: the rules by which silences are created, changed, expired and merged.

use alloc::{string::String, sync::Arc, vec::Vec};
use core::{ops::Range, time::Duration};

use campana_base::time::Timestamp;
use campana_labels::{Matcher, Matchers, quote::quote};
use thiserror::Error;
use uuid::Uuid;

use super::{
    Draft, Id, Silence, State, Table,
    clocks::{self, Edits},
    size::wire_size,
    tiers::Compaction,
    wire::OTHERS,
};

/// Limits on the silences that users create; they do not apply to silences from peers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Limits {
    /// The maximum number of silences, expired ones included; 0 means no limit.
    pub count_max: usize,
    /// The maximum encoded size of one silence, in bytes; 0 means no limit.
    pub bytes_max: usize,
}

/// The result of applying a draft.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Set {
    /// The silence that holds the draft's content now.
    pub id: Id,
    /// How the draft took effect.
    pub change: Change,
}

/// How a draft took effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// A silence was created.
    Created,
    /// The named silence was changed in place.
    Updated,
    /// A silence was created, and the named one was expired unless it had already ended.
    Replaced {
        /// The silence that was named.
        old: Id,
    },
}

/// Why a draft was rejected. The messages are Alertmanager's.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum SetError {
    /// The draft starts when it ends, or later.
    #[error("Failed to create silence: start time must be before end time")]
    StartNotBeforeEnd,
    /// The draft ended before now.
    #[error("Failed to create silence: end time can't be in the past")]
    EndInPast,
    /// The matchers are invalid.
    #[error("invalid silence: {0}")]
    Invalid(InvalidSilence),
    /// The limit on the number of silences is reached.
    #[error("exceeded maximum number of silences: {count} (limit: {limit})")]
    TooMany {
        /// The current number of silences.
        count: usize,
        /// The maximum number.
        limit: usize,
    },
    /// The silence is too large.
    #[error("silence exceeded maximum size: {size} bytes (limit: {limit} bytes)")]
    TooLarge {
        /// Its encoded size, in bytes.
        size: usize,
        /// The maximum size.
        limit: usize,
    },
    /// The draft names a silence that does not exist.
    #[error("silence not found")]
    NotFound,
}

/// Why the matchers of a draft are invalid.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum InvalidSilence {
    /// There is no matcher set, or one without matchers.
    #[error("at least one matcher required")]
    NoMatcher,
    /// A matcher has an invalid label name.
    #[error("invalid label matcher {index}: invalid label name {}", quote(.name))]
    Name {
        /// The matcher's position in its set, from 0.
        index: usize,
        /// The name.
        name: String,
    },
    /// Every matcher of a set would hold for an alert without labels.
    #[error("at least one matcher must not match the empty string")]
    MatchesEmpty,
}

/// The error for a silence ID that does not exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("silence not found")]
pub struct NotFound;

/// How many silences are reindexed with each change: more than a change adds to the backlog.
const COMPACTED_PER_CHANGE: usize = 8;

/// How many silences are reindexed with each call of a sweep.
const COMPACTED_PER_SWEEP: usize = 256;

/// The silences of one node.
#[derive(Debug)]
pub struct Silences {
    retention: Duration,
    limits: Limits,
    mode: campana_labels::Mode,
    table: Arc<Table>,
    /// The index compaction in progress.
    compaction: Option<Compaction>,
    edits: Edits,
}

impl Clone for Silences {
    fn clone(&self) -> Self {
        Self {
            table: Arc::new(Table::clone(&self.table).into_fork()),
            compaction: self.compaction.clone(),
            edits: self.edits.clone(),
            ..*self
        }
    }
}

impl Silences {
    /// Creates an empty store. Expired silences are kept for `retention`; `mode` determines which
    /// label names are valid in matchers.
    pub fn new(retention: Duration, limits: Limits, mode: campana_labels::Mode) -> Self {
        Self {
            retention,
            limits,
            mode,
            table: Arc::default(),
            compaction: None,
            edits: Edits::default(),
        }
    }

    /// Replaces the stored silences with those of a table.
    pub fn set_table(&mut self, table: Arc<Table>) {
        self.table = Arc::new(Arc::unwrap_or_clone(table).into_fork());
        self.compaction = None;
    }

    /// Returns a snapshot of the read side. While it is held, writes copy the parts they change.
    pub fn table(&self) -> Arc<Table> {
        self.table.clone()
    }

    /// Returns when a silence may be garbage collected: `retention` after its end.
    pub fn expires_at(&self, silence: &Silence) -> Timestamp {
        silence.ends_at + self.retention
    }

    /// Creates a silence or changes the one the draft names.
    ///
    /// A named silence is updated in place if the draft has the same matcher sets and changes its
    /// times in an allowed way; otherwise it is expired and replaced by a new one. A rejected draft
    /// changes nothing.
    ///
    /// # Errors
    /// The times, matchers or ID are invalid, or a limit is exceeded; see [`SetError`].
    pub fn set(
        &mut self,
        now: Timestamp,
        mut draft: Draft,
        new_id: impl FnOnce() -> Uuid,
    ) -> Result<Set, SetError> {
        draft.check(now, self.mode)?;
        let old = match draft.id.as_deref().filter(|id| !id.is_empty()) {
            None => None,
            Some(id) => Some(self.table.get(id).cloned().ok_or(SetError::NotFound)?),
        };
        // A client that updates a silence may not know about fields from later versions.
        let others = old.as_ref().and_then(|old| old.annotations.get_key_value(OTHERS));
        if let Some((name, value)) = others {
            draft.annotations.entry(name.clone()).or_insert_with(|| value.clone());
        }
        let starts_at = if draft.starts_at.is_zero() { now } else { draft.starts_at };
        if let Some(old) = &old
            && may_update(old, &draft, starts_at, now)
        {
            let silence = from_draft(old.id.clone(), draft, starts_at, updated_after(old, now));
            self.check_size(&silence)?;
            let id = silence.id.clone();
            self.put(now, silence);
            return Ok(Set { id, change: Change::Updated });
        }
        let count = self.table.len();
        let limit = self.limits.count_max;
        if limit > 0 && count >= limit {
            return Err(SetError::TooMany { count, limit });
        }
        let id = Id::from(&*new_id().hyphenated().encode_lower(&mut Uuid::encode_buffer()));
        let silence = from_draft(id.clone(), draft, starts_at.max(now), now);
        self.check_size(&silence)?;
        let change = match old {
            None => Change::Created,
            Some(old) => {
                self.end(now, &old);
                Change::Replaced { old: old.id.clone() }
            }
        };
        self.put(now, silence);
        Ok(Set { id, change })
    }

    /// Expires a silence now. Returns false if it had already expired.
    ///
    /// # Errors
    /// There is no such silence.
    pub fn expire(&mut self, now: Timestamp, id: &str) -> Result<bool, NotFound> {
        let silence = self.table.get(id).cloned().ok_or(NotFound)?;
        Ok(self.end(now, &silence))
    }

    /// Marks a silence that has ended by itself as expired by somebody, for the peers whose clocks
    /// have not reached its end. Returns whether that has changed it.
    pub fn confirm_end(&mut self, now: Timestamp, id: &str) -> bool {
        let ended =
            self.table.get(id).filter(|own| own.updated_at < own.ends_at && own.ends_at <= now);
        let Some(mut silence) = ended.map(|own| Silence::clone(own)) else { return false };
        silence.updated_at = now;
        self.put(now, silence);
        true
    }

    /// As [`merge`](Self::merge), but an expiry or an edit at a faster clock applies at once.
    pub fn merge_from_peer(&mut self, now: Timestamp, silence: Silence) -> bool {
        match self.edits.version_to_store(now, self.table.get(&silence.id.0), silence) {
            Some(silence) => self.merge(now, silence),
            None => false,
        }
    }

    /// Starts the silences that arrived before the other half of their edit, which was just merged
    /// and has this update time. Returns their IDs.
    pub fn start_successors(&mut self, now: Timestamp, updated_at: Timestamp) -> Vec<Id> {
        let mut successors = self.edits.take_successors(updated_at);
        successors.retain(|id| {
            // Somebody may have expired or postponed it since.
            let waiting = self.table.get(&id.0).filter(|stored| {
                now < stored.starts_at && stored.state(stored.updated_at) == State::Active
            });
            let Some(original) = waiting.map(|stored| Silence::clone(stored)) else { return false };
            self.put(now, clocks::started(now, original));
            true
        });
        successors
    }

    /// Removes a silence at once, given a version of it that has `ended`.
    pub fn remove(&mut self, now: Timestamp, ended: Silence) {
        let id = ended.id.clone();
        self.put(now, ended);
        let slot = self.table.slot_of(&id).expect("just stored");
        Arc::make_mut(&mut self.table).remove_if(slot..slot + 1, |_| true);
    }

    /// Stores a peer's version of a silence if it is within the retention and wins over the stored
    /// one. The limits do not apply.
    ///
    /// Returns whether anything changed, that is, whether the version should be gossiped further.
    /// Merging is commutative, associative and idempotent.
    pub fn merge(&mut self, now: Timestamp, silence: Silence) -> bool {
        let wins = self.expires_at(&silence) >= now && self.wins(&silence);
        if wins {
            self.put(now, silence);
        }
        wins
    }

    /// Loads saved silences, except those past their retention.
    pub fn restore(&mut self, saved: impl IntoIterator<Item = Silence>, now: Timestamp) {
        let mut fresh = alloc::collections::BTreeMap::<Id, Silence>::new();
        for silence in saved {
            let known = fresh.get(&silence.id);
            if self.expires_at(&silence) > now
                && known.is_none_or(|known| silence.cmp_version(known).is_gt())
                && self.wins(&silence)
            {
                fresh.insert(silence.id.clone(), silence);
            }
        }
        Arc::make_mut(&mut self.table).put(now, fresh.into_values().map(Arc::new));
    }

    /// Removes the silences in these slots of the table that are past their retention, and returns
    /// their number.
    pub fn sweep_some(&mut self, now: Timestamp, slots: Range<u32>) -> usize {
        let retention = self.retention;
        let gone = |silence: &Silence| silence.ends_at + retention <= now;
        let has_gone = slots.clone().any(|slot| self.table.at(slot).is_some_and(gone));
        let is_last = slots.end >= self.slots();
        let mut removed = 0;
        self.edits.sweep(now);
        slots.clone().for_each(|slot| self.unindex_if_ended(now, slot));
        // The wall clock was set back, so that silences have begun to mute again.
        if is_last && self.table.is_before_horizon(now) {
            Arc::make_mut(&mut self.table).move_horizon_back(now);
        }
        if has_gone {
            removed = Arc::make_mut(&mut self.table).remove_if(slots, gone);
        }
        if is_last && self.compaction.is_none() && self.table.is_mostly_stale() {
            self.compaction = Some(Arc::make_mut(&mut self.table).start_full_compaction());
        }
        self.compact(COMPACTED_PER_SWEEP);
        removed
    }

    /// Takes a silence that has reached its end out of the index.
    pub fn on_ended(&mut self, now: Timestamp, id: &Id) {
        if let Some(slot) = self.table.slot_of(id) {
            self.unindex_if_ended(now, slot);
            self.compact(COMPACTED_PER_CHANGE);
        }
    }

    fn unindex_if_ended(&mut self, now: Timestamp, slot: u32) {
        if self.table.is_obsolete(slot, now) {
            Arc::make_mut(&mut self.table).unindex(slot);
        }
    }

    /// Returns one past the highest slot of the table.
    pub fn slots(&self) -> u32 {
        self.table.end()
    }

    fn wins(&self, silence: &Silence) -> bool {
        self.table.get(&silence.id.0).is_none_or(|old| silence.cmp_version(old).is_gt())
    }

    fn put(&mut self, now: Timestamp, silence: Silence) {
        Arc::make_mut(&mut self.table).put(now, [Arc::new(silence)]);
        self.compact(COMPACTED_PER_CHANGE);
    }

    /// Advances the index compaction by `count` slots, starting one if needed.
    fn compact(&mut self, count: usize) {
        let Some(mut compaction) = self.compaction.take().or_else(|| self.table.start_compaction())
        else {
            return;
        };
        if compaction.is_installed() {
            if compaction.free_some(count) {
                return;
            }
        } else if self.table.advance(&mut compaction, count) {
            Arc::make_mut(&mut self.table).finish_compaction(&mut compaction);
        }
        self.compaction = Some(compaction);
    }

    fn end(&mut self, now: Timestamp, silence: &Silence) -> bool {
        let state = silence.state(now);
        if state == State::Expired {
            return false;
        }
        let mut ended = silence.clone();
        if state == State::Pending {
            ended.starts_at = now;
        }
        ended.ends_at = now;
        ended.updated_at = updated_after(silence, now);
        self.put(now, ended);
        true
    }

    fn check_size(&self, silence: &Silence) -> Result<(), SetError> {
        let limit = self.limits.bytes_max;
        if limit == 0 {
            return Ok(());
        }
        let size = wire_size(silence, self.expires_at(silence));
        if size > limit { Err(SetError::TooLarge { size, limit }) } else { Ok(()) }
    }
}

/// Returns whether a draft may update a silence in place: it must have the same matchers and must
/// not rewrite the period that was already muted.
fn may_update(old: &Silence, draft: &Draft, starts_at: Timestamp, now: Timestamp) -> bool {
    old.matcher_sets == draft.matcher_sets
        && match old.state(now) {
            State::Active => starts_at.parts().0 == old.starts_at.parts().0 && draft.ends_at >= now,
            State::Pending => starts_at >= now,
            State::Expired => false,
        }
}

/// Returns the update time for a change made now. It is later than the old version even if a peer
/// with a faster clock wrote that one; otherwise the change would lose the merge against it, or
/// against the original of a [provisional](clocks) version, which is a few nanoseconds later.
fn updated_after(old: &Silence, now: Timestamp) -> Timestamp {
    if now > old.updated_at { now } else { old.updated_at + Duration::from_micros(1) }
}

fn from_draft(id: Id, draft: Draft, starts_at: Timestamp, updated_at: Timestamp) -> Silence {
    Silence {
        id,
        matcher_sets: draft.matcher_sets,
        starts_at,
        ends_at: draft.ends_at,
        updated_at,
        created_by: draft.created_by,
        comment: draft.comment,
        annotations: draft.annotations,
    }
}

impl Draft {
    /// Checks the times and the matchers.
    #[doc(hidden)]
    pub fn check(&self, now: Timestamp, mode: campana_labels::Mode) -> Result<(), SetError> {
        if self.starts_at >= self.ends_at {
            return Err(SetError::StartNotBeforeEnd);
        }
        if self.ends_at < now {
            return Err(SetError::EndInPast);
        }
        check_sets(&self.matcher_sets, mode).map_err(SetError::Invalid)
    }
}

fn check_sets(sets: &[Matchers], mode: campana_labels::Mode) -> Result<(), InvalidSilence> {
    if sets.is_empty() || sets.iter().any(Matchers::is_empty) {
        return Err(InvalidSilence::NoMatcher);
    }
    for set in sets {
        for (index, matcher) in set.iter().enumerate() {
            if !mode.allows_name(matcher.name()) {
                return Err(InvalidSilence::Name { index, name: matcher.name().into() });
            }
        }
        if is_too_broad(set) {
            return Err(InvalidSilence::MatchesEmpty);
        }
    }
    Ok(())
}

/// Returns whether all matchers of a set match the empty value. A negative matcher never counts as
/// matching it, as in Alertmanager.
pub fn is_too_broad(set: &Matchers) -> bool {
    set.iter().all(|m: &Matcher| m.op().is_positive() && m.matches_value(b""))
}
