//! `people` and `schedules`: who can be on call, and when.

mod absence;
mod contacts;
mod resolve;
mod rotation;
mod shared_addresses;
#[cfg(test)]
mod tests;
mod unused;

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

pub(super) use self::resolve::misplaced_limits;

use campana_client::schema::keys;
use campana_model::{
    interval::{Location, parse_location},
    on_call::{Contact, OnCallSchedule, Person, Schedules, absence::Absences},
};
use campana_yaml::{Abort, Cursor, decode::SourceLocation};

use self::contacts::ContactList;
use super::{channels::Address, maintenance::IntervalNames, name, text::location};

/// Maximum number of schedules. A page computes the shifts of each. A configuration with more is
/// rejected.
const SCHEDULES_MAX: usize = 1_000;

/// Maximum bytes of a person's name, which overrides and acknowledgements store. A configuration
/// with a longer one is rejected.
const PERSON_NAME_BYTES_MAX: usize = 128;

/// Both sections as written, with the locations of their references.
#[derive(Debug, Default)]
pub(super) struct Sections {
    settings: Schedules,
    pub(super) receivers: Vec<(String, SourceLocation)>,
    /// The time intervals in the rotations of each schedule.
    intervals: BTreeMap<Arc<str>, IntervalNames>,
    /// The people in the rotations of each schedule, in the order of the file.
    members: BTreeMap<Arc<str>, Vec<(String, SourceLocation)>>,
    /// The locations of the rotations of each schedule.
    rotations: BTreeMap<Arc<str>, Vec<SourceLocation>>,
    /// The `handoff_via` of each schedule that has one.
    handoffs: BTreeMap<Arc<str>, SourceLocation>,
}

keys! {
    /// Somebody who can be on call.
    pub(super) PersonKey as "person" {
        /// Unique name. Replies from the person's channels are recorded under it.
        Name = "name": "string" => required(),
        /// The person's address for each of some `channels`. Each pair is a receiver named
        /// `PERSON/CHANNEL`.
        Addresses = "addresses": {Address},
        /// The person's contact lists, by names of your choice, such as `urgent`. Required without
        /// `addresses`.
        Via = "via": {ContactList} => or_derived("one list for each address"),
        /// Periods in which the following person of each rotation takes their turns.
        Away = "away": [absence::AbsenceKey],
        /// IANA time zone that defines the person's nights in reports. Cannot be `Local`.
        Location = "location": "string" => or_derived("that of the report"),
    }
}

keys! {
    /// Who is on call: the person of the newest override, or else of the last active rotation.
    pub(super) ScheduleKey as "schedule" {
        /// Unique name.
        Name = "name": "string" => required(),
        /// IANA time zone of the rotations, such as `Europe/Berlin`. Cannot be `Local`.
        Location = "location": "string" => required(),
        /// Name of the receiver that is notified while nobody is on call, or if the person on call
        /// cannot be reached.
        Fallback = "fallback": "string" => required(),
        /// The rotations. A later one takes precedence, so list those with `during` last.
        Rotations = "rotations": [rotation::RotationKey] => required(),
        /// Address or contact list at which a person gets the open alerts when their shift begins.
        HandoffVia = "handoff_via": "string" => or_derived("no message"),
    }
}

impl Sections {
    /// Returns the people and schedules as they are written.
    pub(super) const fn settings(&self) -> &Schedules {
        &self.settings
    }

    pub(super) fn read_person(&mut self, at: &Cursor<'_>) -> Result<(), Abort> {
        let (mut name, mut via) = (Arc::<str>::default(), BTreeMap::new());
        let (mut away, mut location, before) = (Vec::new(), None, at.complaints());
        at.section(|key: PersonKey, at| {
            match key {
                PersonKey::Name => name = at.text().unwrap_or_default().into(),
                PersonKey::Away => away = absence::read(&at)?,
                PersonKey::Location => location = Some(read_zone(&at)?),
                // The rewrite has turned the addresses in the last such list into `via`.
                PersonKey::Addresses => return Err(at.fail("people is set twice; keep one list")),
                PersonKey::Via => {
                    at.entries(|channel, at| {
                        via.insert(Arc::from(channel), contacts::read(&at, &mut self.receivers)?);
                        Ok(())
                    })?;
                }
            }
            Ok(())
        })?;
        if at.complaints() > before {
            return Ok(());
        }
        if name.trim().is_empty() || via.is_empty() {
            let text = "a person needs name, and addresses or via; write {name: NAME, addresses: \
                        {CHANNEL: ADDRESS}}";
            return Err(at.fail(text));
        }
        if name.len() > PERSON_NAME_BYTES_MAX || name.contains(char::is_control) {
            return Err(at.fail(format!(
                "invalid person name {name:?}; use up to {PERSON_NAME_BYTES_MAX} bytes without \
                 control characters"
            )));
        }
        let person = Person { name: name.clone(), via, location, away };
        for receiver in person.receivers() {
            let owner = self.settings.owners.entry(receiver.clone());
            owner.or_insert_with(|| Some(name.clone())).take_if(|owner| *owner != name);
        }
        match self.settings.people.insert(name.clone(), person) {
            Some(_) => Err(at.fail(format!("person {name:?} is not unique; rename one of them"))),
            None => Ok(()),
        }
    }

    pub(super) fn read_schedules(&mut self, at: &Cursor<'_>) -> Result<(), Abort> {
        let mut names = BTreeSet::new();
        at.items(|_, at| self.read_schedule(&at, &mut names)).map(drop)
    }

    fn read_schedule(
        &mut self,
        at: &Cursor<'_>,
        names: &mut BTreeSet<Arc<str>>,
    ) -> Result<(), Abort> {
        let (mut name, mut zone, mut fallback, mut handoff) = (None, None, None, None);
        let (mut rotations, mut locations, mut members) = (Vec::new(), Vec::new(), Vec::new());
        let (before, mut intervals) = (at.complaints(), IntervalNames::new());
        at.section(|key: ScheduleKey, at| {
            match key {
                ScheduleKey::Name => name = name::read(&at, "schedule", names)?,
                ScheduleKey::Location => zone = Some(read_zone(&at)?),
                ScheduleKey::Fallback => fallback = Some(self.read_receiver(&at)),
                ScheduleKey::HandoffVia => {
                    handoff = at.text().map(|it| (Arc::from(it), location(&at)))
                }
                ScheduleKey::Rotations => {
                    at.items(|_, at| {
                        rotations.extend(rotation::read(&at, &mut members, &mut intervals)?);
                        locations.push(location(&at));
                        Ok(())
                    })?;
                }
            }
            Ok(())
        })?;
        if at.complaints() > before {
            return Ok(());
        }
        let missing =
            |key, value: &str| at.fail(format!("missing {key} in schedule; add {key}: {value}"));
        let name = name.ok_or_else(|| missing("name", "NAME"))?;
        let zone = zone.ok_or_else(|| missing("location", "ZONE, such as Europe/Berlin or UTC"))?;
        let fallback: Arc<str> = fallback.ok_or_else(|| missing("fallback", "RECEIVER"))?;
        if rotations.is_empty() {
            return Err(missing("rotations", &format!("[{}]", rotation::EXAMPLE)));
        }
        if names.len() > SCHEDULES_MAX {
            let text = format!("too many schedules: the limit is {SCHEDULES_MAX}; remove some");
            return Err(at.fail(text));
        }
        let (handoff_via, handoff_at) = handoff.unzip();
        self.handoffs.extend(handoff_at.map(|it| (name.clone(), it)));
        self.members.insert(name.clone(), members);
        self.intervals.insert(name.clone(), intervals);
        self.rotations.insert(name.clone(), locations);
        let schedule = OnCallSchedule {
            name: name.clone(),
            rotations: rotations.into_iter().map(|it| it.in_zone(&zone)).collect(),
            location: zone,
            fallback_list: [Contact { after: Duration::ZERO, receiver: fallback.clone() }],
            fallback,
            handoff_via,
            channels: BTreeSet::new(),
            absences: Absences::default(),
        };
        self.settings.schedules.insert(name, schedule);
        Ok(())
    }

    fn read_receiver(&mut self, at: &Cursor<'_>) -> Arc<str> {
        let name = at.text().unwrap_or_default();
        self.receivers.push((name.into(), location(at)));
        name.into()
    }
}

pub(super) fn read_zone(at: &Cursor<'_>) -> Result<Location, Abort> {
    let fix = "write an IANA name such as Europe/Berlin or UTC";
    match at.text().unwrap_or_default() {
        "" => Err(at.fail(format!("location is empty; {fix}"))),
        name @ ("Local" | "localtime") => {
            Err(at.fail(format!("the time zone {name:?} can differ between hosts; {fix}")))
        }
        name => {
            parse_location(name).map_err(|_| at.fail(format!("unknown time zone {name:?}; {fix}")))
        }
    }
}
