//! Whom an alert can reach, and by which path.
//!
//! A route notifies its own receiver and those of its escalation steps. Each of them can select
//! people by an `on_call` key, and have a fallback receiver by `on_failure`. Those can do the same.

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};
use core::iter;

use campana_base::time::Timestamp;
use campana_model::{
    on_call::{OnCallStore, PageError, Roster},
    route::Route,
};
use campana_yaml::decode::distance;

use crate::{Config, Receiver};

/// The time that a question about recipients is about.
#[derive(Clone, Copy, Debug)]
pub enum When<'a> {
    /// One moment, at which each `on_call` key selects one person.
    At(Roster<'a>, Timestamp),
    /// Any moment. An override can name anybody, so an `on_call` key can select every person.
    Ever,
}

/// The last link by which an alert reaches a receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Path {
    /// It is the route's own receiver.
    Own,
    /// An escalation step names it.
    Step,
    /// The `on_call` key of another recipient selects it.
    OnCall,
    /// It gets the alert only if another recipient fails, itself or through its `on_call` key.
    Fallback,
}

/// A receiver that an alert can reach.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Recipient<'a> {
    /// The receiver's name.
    pub name: &'a Arc<str>,
    /// How the alert gets there.
    pub path: Path,
    /// The route's receiver or the step at which that path begins.
    pub origin: &'a Arc<str>,
}

/// The recipients of an alert on some of its routes.
#[derive(Clone, Debug)]
pub struct Recipients<'a, Routes> {
    config: &'a Config,
    routes: Routes,
}

impl Config {
    /// Returns the recipients of an alert on some routes.
    #[doc(hidden)]
    #[inline]
    pub fn recipients<'a, Routes: IntoIterator<Item = &'a Route>>(
        &'a self,
        routes: Routes,
    ) -> Recipients<'a, Routes::IntoIter> {
        Recipients { config: self, routes: routes.into_iter() }
    }

    /// Checks that a receiver can be paged by hand.
    #[doc(hidden)]
    pub fn check_pageable(&self, name: &Arc<str>) -> Result<(), PageError> {
        if self.receiver(name).is_none() {
            let names = self.receivers.iter().map(|receiver| &receiver.name);
            let pageable = names.filter(|other| !self.discards(other));
            let nearest = pageable.min_by_key(|other| distance(name, other)).cloned();
            return Err(PageError::UnknownReceiver { name: name.clone(), nearest });
        }
        (!self.discards(name)).ok_or(PageError::EmptyReceiver(name.clone()))
    }

    /// Returns the receivers that a route or a stored page by hand can notify, in the order of the
    /// file.
    #[doc(hidden)]
    pub fn receivers_in_use(&self, records: &OnCallStore) -> impl Iterator<Item = &Receiver> {
        let pages = records.hand_pages().iter().map(|page| self.tree.page_route(&page.id).id);
        let routes = BTreeSet::from_iter(pages);
        let recipients = self.recipients(routes.iter().map(|id| self.tree.route(*id)));
        let paged =
            BTreeSet::from_iter(recipients.list(When::Ever).map(|found| found.name.clone()));
        self.receivers
            .iter()
            .filter(move |receiver| receiver.used || paged.contains(&receiver.name))
    }

    /// Returns a receiver, as [`Path::Own`], and all that its pages can go on to. Escalation steps
    /// belong to a route, and are not among them.
    #[doc(hidden)]
    pub fn recipients_behind<'a>(
        &'a self,
        receiver: &'a Arc<str>,
        when: When<'a>,
    ) -> impl Iterator<Item = Recipient<'a>> {
        let first = Recipient::first(receiver, Path::Own);
        iter::once(first).chain(onward(self, first, when))
    }
}

impl<'a> Recipient<'a> {
    const fn first(name: &'a Arc<str>, path: Path) -> Self {
        Self { name, path, origin: name }
    }
}

impl<'a, Routes: Iterator<Item = &'a Route>> Recipients<'a, Routes> {
    /// Lists the recipients: first those at which paths begin, and then the others. A receiver is
    /// listed once for each of its paths.
    pub fn list(self, when: When<'a>) -> impl Iterator<Item = Recipient<'a>>
    where
        Routes: Clone,
    {
        let Self { config, routes } = self;
        let of_route = move |route: &'a Route| {
            let steps = config.extensions().steps.named(&route.receiver).iter();
            let steps = steps.map(|name| Recipient::first(name, Path::Step));
            iter::once(Recipient::first(&route.receiver, Path::Own)).chain(steps)
        };
        let firsts = routes.flat_map(of_route);
        firsts.clone().chain(firsts.flat_map(move |first| onward(config, first, when)))
    }

    /// Returns whether a receiver is notified at a time, other than as a fallback.
    #[inline]
    pub fn notifies(self, receiver: &str, when: When<'a>) -> bool
    where
        Routes: Clone,
    {
        self.list(when).any(|found| found.path != Path::Fallback && **found.name == *receiver)
    }

    /// As [`notifies`](Self::notifies) for [`When::Ever`], at a cost that does not grow with the
    /// number of people.
    #[inline]
    pub fn can_notify(mut self, receiver: &str) -> bool {
        let extensions = self.config.extensions();
        self.routes.any(|route| extensions.steps.can_notify(&route.receiver, receiver))
    }
}

/// Returns the recipients that the pages of a `first` one can go on to.
fn onward<'a>(
    config: &'a Config,
    first: Recipient<'a>,
    when: When<'a>,
) -> impl Iterator<Item = Recipient<'a>> {
    // The configuration has no cycles, but all people can share one fallback receiver.
    let mut found = BTreeSet::new();
    let mut unvisited = Vec::new();
    let following = move |last: &Recipient<'a>| {
        let mut add = |name, path| {
            let next = Recipient { name, path, ..first };
            unvisited.extend(found.insert(next).then_some(next));
        };
        let on_failure = config.receiver(last.name).and_then(|own| own.on_failure.as_ref());
        if let Some(on_failure) = on_failure {
            add(&on_failure.receiver, Path::Fallback);
        }
        let path = if last.path == Path::Fallback { Path::Fallback } else { Path::OnCall };
        match when {
            When::At(roster, at) => {
                let contacts = roster.selection(last.name, at).map_or(&[][..], |own| own.contacts);
                contacts.iter().for_each(|contact| add(&contact.receiver, path));
            }
            When::Ever => {
                let candidates = config.extensions().schedules.candidates(last.name);
                candidates.for_each(|name| add(name, path));
            }
        }
        unvisited.pop()
    };
    iter::successors(Some(first), following).skip(1)
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use campana_model::on_call::Overrides;

    use super::*;
    use crate::{
        join_extensions, load,
        tests::{ORIGIN, RULES},
    };

    const MAIN: &str = "
route: {receiver: duty}
receivers:
- {name: duty}
- {name: lead, on_failure: {receiver: backup}, log_configs: [{}]}
- {name: backup}
- {name: ann, log_configs: [{}]}
- {name: bob, log_configs: [{}]}
- {name: all, log_configs: [{}]}
- {name: expert, log_configs: [{}]}
";
    const EXTENSIONS: &str = "
people: [{name: ann, via: {push: ann}}, {name: bob, via: {push: bob}}]
schedules:
- {name: db, location: UTC, fallback: all,
   rotations: [{from: '1970-01-01T00:00', every: 1d, people: [ann, bob]}]}
escalations: [{receiver: duty, steps: [{after: 10m, receiver: lead}]}]
receivers:
- {name: duty, on_call: {schedule: db, via: push}}
- {name: backup, on_call: {schedule: db, via: push, next: true}}
";

    #[test]
    fn each_recipient_is_listed_with_its_path() {
        let text = join_extensions(MAIN.as_bytes(), "more.yml", EXTENSIONS.as_bytes());
        let config = load(&text, &ORIGIN, &RULES).expect("it loads");
        let overrides = Overrides::default();
        let recipients = config.recipients([config.tree.root()]);
        let now = When::At(config.roster(&overrides), Timestamp::EPOCH);
        let describe = |Recipient { name, path, origin }| format!("{name} {path:?} {origin}");
        assert_eq!(
            Vec::from_iter(recipients.clone().list(now).map(describe)),
            [
                "duty Own duty",
                "lead Step lead",
                "ann OnCall duty",
                "all Fallback duty",
                "backup Fallback lead",
                "bob Fallback lead",
                "all Fallback lead",
            ]
        );
        for (name, is_notified, can_be) in [
            ("ann", true, true),
            ("expert", false, false),
            ("bob", false, true),
            ("all", false, true),
            ("backup", false, false),
        ] {
            assert_eq!(recipients.clone().notifies(name, now), is_notified, "{name}");
            assert_eq!(recipients.clone().notifies(name, When::Ever), can_be, "{name}");
            assert_eq!(recipients.clone().can_notify(name), can_be, "{name}");
        }
    }
}
