//! Overrides of schedules: their fields, their validation and their index.

use alloc::{collections::BTreeMap, sync::Arc};
use core::{ops::Range, time::Duration};

use campana_base::{
    hash::{Fingerprint, xxh64},
    time::Timestamp,
};
use thiserror::Error;

use super::{Schedules, rotation::days_later, submission::ShiftSubmission};
use crate::nflog::notified::next;

const DAY: Duration = Duration::from_secs(86_400);

/// Maximum overrides that have not ended. Every member stores and gossips them; more are rejected.
const OVERRIDES_MAX: usize = 1_000;

/// Maximum stored overrides, including ended ones. More are rejected.
const STORED_OVERRIDES_MAX: usize = 10_000;

/// Maximum days from the creation of an override to its end. A later end is rejected.
const OVERRIDE_DAYS_MAX: u64 = 400;

/// Maximum length of an override's author. A longer one is rejected.
const OVERRIDE_AUTHOR_BYTES_MAX: usize = 256;

/// A period in which a person is on call regardless of the rotations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Override {
    /// Its ID, a UUID.
    pub id: Arc<str>,
    /// The name of the schedule.
    pub schedule: Arc<str>,
    /// The name of the person.
    pub person: Arc<str>,
    /// Its first instant.
    pub starts_at: Timestamp,
    /// When it ends or was ended. One that was ended before its start has no duration.
    pub ends_at: Timestamp,
    /// Its author.
    pub created_by: Arc<str>,
    /// When it was created. Among overlapping ones the newest wins, and then the greatest ID.
    pub created_at: Timestamp,
}

/// An override as it was requested. It needs either `ends_at` or `duration`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OverrideDraft {
    /// The name of the schedule.
    pub schedule: Arc<str>,
    /// The name of the person.
    pub person: Arc<str>,
    /// The author.
    pub created_by: Arc<str>,
    /// The start. Without one, or with one in the past, the override starts now.
    pub starts_at: Option<Timestamp>,
    /// The end.
    pub ends_at: Option<Timestamp>,
    /// The time from the requested start to the end.
    pub duration: Option<Duration>,
    /// How many days of `duration` were written as days, weeks or years. They follow the clock of
    /// the schedule, as its handoffs do.
    pub days: u32,
    /// The form that has sent it, if one has.
    pub submission: Option<ShiftSubmission>,
}

/// Why an override is rejected or ignored.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum OverrideError {
    /// No schedule has this name.
    #[error("unknown schedule {0:?}; define it under schedules, or check the spelling")]
    UnknownSchedule(Arc<str>),
    /// No person has this name.
    #[error("unknown person {0:?}; define them under people, or check the spelling")]
    UnknownPerson(Arc<str>),
    /// This person lacks this channel.
    #[error(
        "person {0:?} has no channel {1:?}, which the schedule uses; add it to their addresses or via"
    )]
    NoChannel(Arc<str>, Arc<str>),
    /// The author is missing or too long.
    #[error("an override needs an author of at most {OVERRIDE_AUTHOR_BYTES_MAX} bytes")]
    Author,
    /// It has neither an end nor a duration, or both.
    #[error("an override needs an end; give either an end time or a duration")]
    NoEnd,
    /// Its end is not after its start, or has passed.
    #[error("the end of an override must be after its start and in the future")]
    EarlyEnd,
    /// Its end is too far ahead.
    #[error("an override must end within {OVERRIDE_DAYS_MAX} days; add a rotation instead")]
    LateEnd,
    /// The maximum number of overrides exists.
    #[error(
        "too many overrides: the limit is {OVERRIDES_MAX}, or {STORED_OVERRIDES_MAX} with the \
         ended ones that are still stored; end some, or add a rotation instead"
    )]
    TooMany,
}

/// The overrides of one schedule, by ID.
type ById = BTreeMap<Arc<str>, Arc<Override>>;

/// All known overrides, including ended ones. Clones are cheap (copy-on-write).
#[derive(Clone, Debug, Default)]
pub struct Overrides(Option<Arc<BTreeMap<Arc<str>, ById>>>);

impl Override {
    /// Returns whether a time is in its period.
    pub fn is_active(&self, at: Timestamp) -> bool {
        (self.starts_at..self.ends_at).contains(&at)
    }

    /// Returns whether it shares an instant with a period.
    pub fn overlaps(&self, period: &Range<Timestamp>) -> bool {
        self.starts_at.max(period.start) < self.ends_at.min(period.end)
    }

    /// Returns its rank among overlapping overrides, of which the greatest wins.
    pub fn precedence(&self) -> (Timestamp, &str) {
        (self.created_at, &self.id)
    }

    /// Returns the override as ended now, unless it has ended already.
    pub fn ended(&self, now: Timestamp) -> Option<Self> {
        let starts_at = self.starts_at.min(now);
        (now < self.ends_at).then(|| Self { starts_at, ends_at: now, ..self.clone() })
    }
}

impl OverrideDraft {
    /// Creates a draft without times.
    pub fn new(schedule: Arc<str>, person: Arc<str>, created_by: Arc<str>) -> Self {
        Self { schedule, person, created_by, ..Self::default() }
    }

    /// Validates the draft and returns its override, which starts no earlier than `now`.
    pub fn accept(
        &self,
        now: Timestamp,
        schedules: &Schedules,
        known: &Overrides,
        id: Arc<str>,
    ) -> Result<Override, OverrideError> {
        let Self { schedule, person, created_by, .. } = self.clone();
        let unknown = || OverrideError::UnknownSchedule(schedule.clone());
        let settings = schedules.get(&schedule).ok_or_else(unknown)?;
        schedules.check_person(settings, &person)?;
        if created_by.trim().is_empty() || created_by.len() > OVERRIDE_AUTHOR_BYTES_MAX {
            return Err(OverrideError::Author);
        }
        let requested = self.starts_at.unwrap_or(now);
        let after_duration = self.duration.map(|duration| match self.days {
            0 => requested + duration,
            days => {
                days_later(&settings.location, requested, days)
                    + duration.saturating_sub(days * DAY)
            }
        });
        let ends_at = self.ends_at.xor(after_duration).ok_or(OverrideError::NoEnd)?;
        let starts_at = requested.max(now);
        if ends_at <= starts_at {
            return Err(OverrideError::EarlyEnd);
        }
        if ends_at > now + Duration::from_secs(OVERRIDE_DAYS_MAX * 86_400) {
            return Err(OverrideError::LateEnd);
        }
        if known.iter().filter(|stored| now < stored.ends_at).count() >= OVERRIDES_MAX
            || known.iter().count() >= STORED_OVERRIDES_MAX
        {
            return Err(OverrideError::TooMany);
        }
        // It wins over those that its author could see, even if a faster clock created them.
        let created_at =
            known.of(&schedule).map(|stored| next(stored.created_at)).fold(now, Ord::max);
        Ok(Override { id, schedule, person, starts_at, ends_at, created_by, created_at })
    }
}

impl Overrides {
    /// Returns all overrides, sorted by schedule and ID.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Override>> {
        self.0.iter().flat_map(|all| all.values()).flat_map(BTreeMap::values)
    }

    /// Returns the overrides of a schedule, sorted by ID.
    pub fn of<'a>(&'a self, schedule: &str) -> impl Iterator<Item = &'a Arc<Override>> + use<'a> {
        self.0.as_ref().and_then(|all| all.get(schedule)).into_iter().flat_map(BTreeMap::values)
    }

    /// Returns the override with this ID.
    pub fn get(&self, id: &str) -> Option<&Arc<Override>> {
        self.0.as_ref()?.values().find_map(|own| own.get(id))
    }

    /// Returns a digest that changes if an override within a period is created or ended.
    pub fn digest(&self, schedule: &str, period: &Range<Timestamp>) -> Fingerprint {
        let part = |one: &Arc<Override>| {
            let (end_seconds, _) = one.ends_at.parts();
            xxh64(&[one.id.as_bytes(), &end_seconds.to_le_bytes()].concat())
        };
        let within = self.of(schedule).filter(|one| one.overlaps(period));
        Fingerprint(within.map(part).fold(0, |digest, part| digest ^ part))
    }

    /// Adds an override, or replaces the one with the same schedule and ID.
    pub fn insert(&mut self, new: Arc<Override>) {
        let all = Arc::make_mut(self.0.get_or_insert_default());
        all.entry(new.schedule.clone()).or_default().insert(new.id.clone(), new);
    }

    pub(super) fn remove(&mut self, id: &str) {
        Arc::make_mut(self.0.get_or_insert_default()).retain(|_, own| {
            own.remove(id);
            !own.is_empty()
        });
    }
}
