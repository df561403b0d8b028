//! Checks the references between people, schedules, receivers and time intervals.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::ToString as _,
    sync::Arc,
    vec::Vec,
};

use campana_client::schema::Warning;
use campana_integrations::notice;
use campana_model::on_call::{OnCallSchedule, OverrideError, Schedules};
use campana_yaml::{Problem, decode::SourceLocation};

use super::Sections;
use crate::{
    extensions::maintenance::check_intervals,
    raw::{
        self,
        receiver::{Located, Receiver},
    },
};

type Receivers<'a> = BTreeMap<&'a str, &'a Receiver>;

impl Sections {
    /// Adds the `on_call` keys of the receivers, checks all references, and returns the settings.
    pub(in crate::extensions) fn resolve(
        &mut self,
        main: &raw::File,
        problems: &mut Vec<Problem>,
    ) -> Schedules {
        let mut all = core::mem::take(&mut self.settings);
        let targets = BTreeMap::from_iter(
            (main.receivers.iter())
                .filter_map(|receiver| Some((&*receiver.name, receiver.on_call.as_ref()?))),
        );
        all.targets =
            targets.iter().map(|(&name, target)| (name.into(), target.value.clone())).collect();
        all.index_channels();
        // A colleague's list can name somebody's address, which stays theirs.
        let addresses = all.owners.keys().filter_map(|name| Some((name, all.addressee(name)?)));
        let addresses = addresses.map(|(name, person)| (name.clone(), Some(person.name.clone())));
        all.owners.extend(Vec::from_iter(addresses));
        for Located { value: target, spot: at } in targets.values() {
            problems.extend(use_channel(&mut all, &target.schedule, &target.via, at).err());
        }
        for (name, at) in &self.handoffs {
            let via = all.schedules[name].handoff_via.clone().unwrap_or_default();
            problems.extend(use_channel(&mut all, name, &via, at).err());
        }
        for schedule in all.iter() {
            let mut members = self.members[&schedule.name].iter();
            for (index, rotation) in schedule.rotations.iter().enumerate() {
                for (name, at) in members.by_ref().take(rotation.people.len()) {
                    // A rotation that ends may name people who have left. `Roster::unfilled_turns`
                    // reports them until it has ended.
                    if let Err(error) = all.check_person(schedule, name)
                        && schedule.end_of_rotation(index).is_none()
                    {
                        problems.push(at.problem("", error.to_string()));
                    }
                }
            }
        }
        all.index_absences();
        self.intervals.values().for_each(|names| check_intervals(names, main, problems));
        if all.is_empty() {
            return all;
        }
        let receivers = main.receivers_by_name();
        if !has_cycle(&all, &receivers) {
            return all;
        }
        for (name, target) in targets {
            problems.extend(cycle(&all, &receivers, name).map(|last| {
                let text = format!(
                    "receiver {name:?} leads back to itself through {last:?}; name another \
                     receiver in the fallback, via or on_failure that forms the cycle"
                );
                target.spot.problem("", text)
            }));
        }
        all
    }

    /// Returns the warnings about settings with which somebody is not notified.
    pub(in crate::extensions) fn missed(&self, all: &Schedules, main: &raw::File) -> Vec<Warning> {
        let mut found = Vec::new();
        if self.receivers.is_empty() {
            return found;
        }
        let receivers = main.receivers_by_name();
        let entries = |name: &str| receivers.get(name).map_or(&[][..], |it| &it.entries);
        for (name, at) in &self.receivers {
            if entries(name).is_empty() && all.target(name).is_none() {
                let text = format!(
                    "receiver {name:?} has no integrations, so it notifies nobody; add one"
                );
                found.push(Warning(at.problem("", text)));
            }
        }
        for (name, at) in &self.handoffs {
            let schedule = &all.schedules[name];
            let list = |name: &Arc<str>| all.person(name)?.via.get(schedule.handoff_via.as_ref()?);
            for list in schedule.members().into_iter().filter_map(list) {
                let mut integrations = list.iter().flat_map(|contact| entries(&contact.receiver));
                if integrations.all(|entry| notice::settings(&entry.kind).is_none()) {
                    let name = &list[0].receiver;
                    let text = format!(
                        "receiver {name:?} cannot send a handoff message; use a channel with a \
                         chat, email, SMS, push or webhook integration"
                    );
                    found.push(Warning(at.problem("", text)));
                }
            }
        }
        found
    }

    /// Returns the warnings about time intervals that are read as UTC, in schedules that are not.
    pub(in crate::extensions) fn zoneless_intervals(
        &self,
        all: &Schedules,
        main: &raw::File,
    ) -> Vec<Warning> {
        let defined = main.mute_time_intervals.iter().chain(&main.time_intervals);
        let zoneless: BTreeSet<&str> = defined
            .filter(|interval| interval.specs.iter().any(|spec| spec.location.is_none()))
            .map(|interval| &*interval.name)
            .collect();
        let mut found = Vec::new();
        for schedule in all.iter().filter(|schedule| !is_on_utc(schedule)) {
            for (name, at) in &self.intervals[&schedule.name] {
                if zoneless.contains(&**name) {
                    let text = format!(
                        "time interval {name:?} has no location, so it means UTC and not the \
                         schedule's time zone; add `location: {}` to each of its periods, or \
                         `location: UTC` if that is intended",
                        schedule.location.name()
                    );
                    found.push(Warning(at.problem("", text)));
                }
            }
        }
        found
    }
}

/// Returns the warnings about a `limit` of a receiver that only selects people.
pub(in crate::extensions) fn misplaced_limits(main: &raw::File) -> Vec<Warning> {
    let mut found = Vec::new();
    for receiver in main.receivers.iter().filter(|receiver| receiver.entries.is_empty()) {
        if let (Some(_), Some(limit)) = (&receiver.on_call, &receiver.limit) {
            let text = "limit applies only to a receiver's own integrations; move it to the \
                        receivers of the people";
            found.push(Warning(limit.spot.problem("", text)));
        }
    }
    found
}

/// Returns whether a schedule's clock shows UTC in each month of the first year of its rotations.
fn is_on_utc(schedule: &OnCallSchedule) -> bool {
    const MONTH_SECONDS: i64 = 30 * 86_400;
    schedule.rotations.iter().all(|rotation| {
        let mut times = (0..12).map(|month| rotation.from + month * MONTH_SECONDS);
        times.all(|time| schedule.location.offset_seconds(time) == 0)
    })
}

/// Records that the people of a schedule need a channel.
fn use_channel(
    all: &mut Schedules,
    schedule: &Arc<str>,
    via: &Arc<str>,
    at: &SourceLocation,
) -> Result<(), Problem> {
    let unknown = || at.problem("", OverrideError::UnknownSchedule(schedule.clone()).to_string());
    let schedule = all.schedules.get_mut(schedule).ok_or_else(unknown)?;
    if !all.channels.contains_key(via) {
        let text = format!(
            "unknown channel {via:?}; add it to each person's addresses or via, or check the \
             spelling"
        );
        return Err(at.problem("", text));
    }
    schedule.channels.insert(via.clone());
    Ok(())
}

/// A stop on the way of a notification. With the channels in between, the number of edges grows
/// with `on_call` keys plus people, and not with their product.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stop<'a> {
    Receiver(&'a str),
    Channel(&'a str),
}

/// Returns whether any receiver leads back to itself.
fn has_cycle(all: &Schedules, receivers: &Receivers<'_>) -> bool {
    let mut edges: BTreeMap<Stop<'_>, Vec<Stop<'_>>> = BTreeMap::new();
    for (name, receiver) in receivers {
        let on_failure = receiver.on_failure.as_ref().map(|it| Stop::Receiver(&it.receiver));
        let fallback = all.schedule_of(name).map(|it| Stop::Receiver(&it.fallback));
        let channel = all.target(name).map(|it| Stop::Channel(&it.via));
        edges.insert(
            Stop::Receiver(name),
            [on_failure, fallback, channel].into_iter().flatten().collect(),
        );
    }
    for (name, channel) in &all.channels {
        edges.insert(
            Stop::Channel(name),
            channel.receivers.iter().map(|it| Stop::Receiver(it)).collect(),
        );
    }
    // Removes stops that nothing leads to, until only cycles and their successors remain.
    let mut incoming: BTreeMap<Stop<'_>, usize> = BTreeMap::new();
    edges.values().flatten().for_each(|to| *incoming.entry(*to).or_default() += 1);
    let mut free = Vec::from_iter(edges.keys().copied().filter(|it| !incoming.contains_key(it)));
    while let Some(stop) = free.pop() {
        for to in edges.remove(&stop).unwrap_or_default() {
            let count = incoming.entry(to).and_modify(|it| *it -= 1).or_default();
            free.extend((*count == 0).then_some(to));
        }
    }
    !edges.is_empty()
}

/// Returns the last receiver on a path from `start` back to it.
fn cycle<'a>(all: &'a Schedules, receivers: &Receivers<'a>, start: &'a str) -> Option<&'a str> {
    let (mut seen, mut pending) = (BTreeSet::new(), Vec::from([start]));
    while let Some(name) = pending.pop() {
        let fallback = receivers.get(name).and_then(|it| Some(&*it.on_failure.as_ref()?.receiver));
        for next in all.candidates(name).map(|it| &**it).chain(fallback) {
            if next == start {
                return Some(name);
            }
            pending.extend(seen.insert(next).then_some(next));
        }
    }
    None
}
