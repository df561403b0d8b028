//! The escalations of each receiver, and the other receivers that its groups can notify.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::map::Map;
use campana_labels::{Labels, index::Lists};

use super::{Escalation, Reach, Schedules};
use crate::page_label;

/// The steps of a receiver with escalations or an `on_call` key.
#[derive(Clone, Debug)]
pub struct Steps {
    source: Arc<str>,
    /// In the order of the file.
    pub(crate) escalations: Vec<Escalation>,
    matchers: Lists,
    /// The other receivers that the steps name.
    pub named: Vec<Arc<str>>,
    /// The receivers with an `on_call` key among the source and the named ones.
    pub on_call: Vec<Arc<str>>,
    /// The receivers that those keys can select.
    pub reach: Reach,
}

impl Steps {
    fn new(source: &Arc<str>, escalations: Vec<Escalation>, schedules: &Schedules) -> Self {
        let mut named = Vec::new();
        for step in escalations.iter().flat_map(|escalation| &escalation.steps) {
            if step.receiver != *source && !named.contains(&step.receiver) {
                named.push(step.receiver.clone());
            }
        }
        let all = [source].into_iter().chain(&named);
        let on_call = Vec::from_iter(all.filter(|name| schedules.target(name).is_some()).cloned());
        Self {
            source: source.clone(),
            matchers: escalations
                .iter()
                .map(|escalation| &escalation.matchers)
                .enumerate()
                .collect(),
            reach: schedules.reach(on_call.iter().map(|name| &**name)),
            escalations,
            named,
            on_call,
        }
    }

    /// Returns the escalations that match a label set, in the order of the file. A page that
    /// matches none takes the first, because its author cannot know their matchers.
    #[inline]
    pub(crate) fn matching<'a>(
        &'a self,
        labels: &'a Labels,
    ) -> impl Iterator<Item = &'a Escalation> {
        // Most receivers have one escalation, for which the index would only add an allocation.
        let (only, indexed) = match &self.escalations[..] {
            [only] => {
                (Some(only).filter(|escalation| escalation.matchers.matches(labels)), Vec::new())
            }
            _ => (None, self.matchers.matching(labels)),
        };
        let (only, indexed) = match page_label::page_id(labels) {
            Some(id) if !page_label::has_steps(id) => (None, Vec::new()),
            Some(_) if indexed.is_empty() => (self.escalations.first(), indexed),
            _ => (only, indexed),
        };
        only.into_iter().chain(indexed.into_iter().map(|at| &self.escalations[at]))
    }

    /// Returns a receiver if an `on_call` key can select it, and no step names it.
    pub fn selectable(&self, name: &str) -> Option<&Arc<str>> {
        self.reach.get(name).filter(|found| **found != self.source && !self.named.contains(found))
    }
}

/// The `Steps` of all receivers that have any.
#[derive(Clone, Debug, Default)]
pub struct StepTable {
    by_source: Arc<Map<Arc<str>, Steps>>,
    /// The largest `after` of any step, with that of the longest contact list.
    pub longest: Duration,
    /// The receivers that have integrations of their own beside an `on_call` key.
    pub(crate) team_channels: Arc<BTreeSet<Arc<str>>>,
}

impl StepTable {
    /// Builds the steps of each receiver that has an escalation or an `on_call` key.
    ///
    /// `team_channels` are the receivers that have both an `on_call` key and their own
    /// integrations.
    pub fn new(
        all: &[Escalation],
        schedules: &Schedules,
        team_channels: BTreeSet<Arc<str>>,
    ) -> Self {
        let mut own: BTreeMap<_, _> =
            schedules.targets.keys().map(|name| (name, Vec::new())).collect();
        all.iter().for_each(|escalation| {
            own.entry(&escalation.receiver).or_default().push(escalation.clone())
        });
        let mut by_source = Map::new();
        for (source, escalations) in own {
            by_source.insert(source.clone(), Steps::new(source, escalations, schedules));
        }
        let longest =
            all.iter().flat_map(|escalation| &escalation.steps).map(|step| step.after).max();
        Self {
            by_source: Arc::new(by_source),
            longest: longest.unwrap_or_default() + schedules.longest_list,
            team_channels: Arc::new(team_channels),
        }
    }

    /// Returns whether no receiver has an escalation or an `on_call` key.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.by_source.is_empty()
    }

    /// Returns the steps of the receiver `source`, if it has an escalation or an `on_call` key.
    #[inline]
    pub fn get(&self, source: &str) -> Option<&Steps> {
        if self.is_empty() { None } else { self.by_source.get(source) }
    }

    /// Returns the escalations of a receiver.
    #[inline]
    pub fn escalations(&self, source: &str) -> &[Escalation] {
        self.get(source).map_or(&[], |steps| &steps.escalations)
    }

    /// Returns the escalations that follow a notification to `source` of an alert.
    #[inline]
    pub fn matching<'a>(
        &'a self,
        source: &str,
        labels: &'a Labels,
    ) -> impl Iterator<Item = &'a Escalation> + use<'a> {
        self.get(source).into_iter().flat_map(|steps| steps.matching(labels))
    }

    /// Returns whether an alert has escalations under two receivers that differ only in the first
    /// notification and its repetitions.
    pub fn are_alike(&self, one: &str, other: &str, labels: &Labels) -> bool {
        let outline = |source| {
            let escalations = self.matching(source, labels).map(|escalation| {
                let steps = escalation.steps.iter().map(|step| {
                    (step.after, Some(&step.receiver).filter(|name| ***name != *source))
                });
                (Vec::from_iter(steps), escalation.repeat, escalation.per)
            });
            BTreeSet::from_iter(escalations)
        };
        let own = outline(one);
        !own.is_empty() && own == outline(other)
    }

    /// Returns the other receivers that the steps of a receiver name.
    #[inline]
    pub fn named(&self, source: &str) -> &[Arc<str>] {
        self.get(source).map_or(&[], |steps| &steps.named)
    }

    /// Returns whether the groups of `source` can notify a receiver, which may be the same.
    pub fn can_notify(&self, source: &str, receiver: &str) -> bool {
        let reaches = |steps: &Steps| {
            steps.named.iter().any(|name| **name == *receiver) || steps.reach.contains(receiver)
        };
        source == receiver || self.get(source).is_some_and(reaches)
    }
}
