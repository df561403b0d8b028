//! Decides whether the failure of a person's channel is one of an `on_call` receiver that a digest
//! replaces, and from when its fallback is needed.
//!
//! The fallback of a schedule is the last resort. Nobody has asked for it, so it waits for the
//! escalation, and takes only what is certainly its own and may still need somebody.

use alloc::{sync::Arc, vec::Vec};

use campana_base::{cow_slab::Sorted, time::Timestamp};
use campana_labels::Severity;
use campana_model::{
    alert::{Alert, firing::is_posted_resolved},
    digest_key::failed_receiver,
    nflog::{Key, KeyKind, Pending, hashes::has},
    on_call::escalation::RoundStep,
    page_label::is_page,
    route::Route,
};

use super::digest::{Digest, Unreached};
use crate::{
    context::Context,
    notification_log::keys_of,
    notifier::facts::{
        contact_lists::{has_got, list_keys},
        reached::Firing,
    },
    on_call::hand_pages::copies::has_resolved_original,
};

/// A contact list in which a channel lacks some pages.
pub(super) struct List {
    /// The receiver that has the channel in its own list.
    pub(super) on_call: Arc<str>,
    /// The key under which the pages are pending.
    pub(super) key: Key,
    /// A time at which `on_call` has selected the channel.
    selected_at: Timestamp,
    /// For the fallback of a schedule, the list's place among the steps of its group.
    place: Option<Place>,
}

struct Place {
    /// The receiver of the group's route.
    source: Arc<str>,
    /// That receiver or one of its steps, which leads to the list.
    step: Arc<str>,
}

impl List {
    pub(super) fn unreached(&self, cx: &Context<'_>) -> Unreached {
        let channel = self.key.receiver.clone();
        let selected = cx.schedule().roster().selection(&self.on_call, self.selected_at);
        let person = selected.and_then(|list| list.person).map_or(&channel, |person| &person.name);
        Unreached { person: person.clone(), channel }
    }

    /// Returns when the round in which a page became due `at` a time has had its last entry, or
    /// `None` if a later step has been delivered or has taken the channel over.
    fn round_end(
        &self,
        cx: &Context<'_>,
        pending: &Sorted<Key, Pending>,
        (firing, alert): (&Firing<'_>, &Alert),
        at: Timestamp,
    ) -> Option<Timestamp> {
        let Some(place) = &self.place else { return Some(Timestamp::EPOCH) };
        let (schedule, group_key) = (cx.schedule(), &self.key.group_key);
        let round_at = |at| schedule.round(&place.source, (firing.hash, alert), at);
        let end_of = |round: &[RoundStep<'_>]| {
            round.iter().map(|step| step.ends_at).fold(Timestamp::EPOCH, Ord::max)
        };
        let round = round_at(at);
        let due = round.iter().filter(|step| step.due_at <= schedule.now);
        let selecting = due.clone().filter(|step| {
            schedule.roster().selects(step.receiver, &self.key.receiver, self.selected_at)
        });
        let Some(own) = selecting.max_by_key(|step| step.after) else {
            return Some(end_of(&round));
        };
        if *own.receiver != place.step {
            return None;
        }
        // A step from before the handoff to this person has not answered for them.
        let follows = |key: &Key| {
            let entry = cx.log.get(key).filter(|entry| entry.fires(firing.hash));
            entry.is_none_or(|entry| Some(entry.sent_at(firing.hash)) >= own.handoff_at)
        };
        let mut failed_at = at;
        for step in due.filter(|step| step.after > own.after) {
            // The team channel of an `on_call` receiver does not count.
            let is_plain = schedule.schedules.target(step.receiver).is_none();
            let plain = cx.state.config.receiver(step.receiver).filter(|_| is_plain);
            let keys = keys_of(plain, group_key.clone());
            for key in keys.chain(list_keys(cx, step.receiver, group_key)) {
                match pending.get(&key).filter(|own| has(&own.alerts, firing.hash)) {
                    // It has the same time as a person, and may have worked in an earlier round.
                    Some(failing) => failed_at = failed_at.max(failing.since),
                    None if has_got(cx, (firing, alert), &key) && follows(&key) => return None,
                    None => {}
                }
            }
        }
        Some(end_of(&round_at(failed_at)).max(failed_at))
    }
}

impl Digest {
    /// Returns the lists that have the channel of a key `at` a time, and that the digest covers.
    pub(super) fn lists_of(&self, cx: &Context<'_>, key: &Key, at: Timestamp) -> Vec<List> {
        let (config, schedule) = (cx.state.config, cx.schedule());
        let roster = schedule.roster();
        if !self.watched.contains(&key.receiver) {
            return Vec::new();
        }
        let list = |on_call: &Arc<str>, place| List {
            on_call: on_call.clone(),
            key: key.clone(),
            selected_at: at,
            place,
        };
        if !self.is_default {
            // The person may also be on call for other teams, or at another level. A page counts
            // only if its group can notify the replaced receiver, and that selects the person.
            let on_call = roster.path_to(&self.failed, &key.receiver, at).pop();
            let on_call = on_call.filter(|_| cx.can_notify_for(key, &self.failed));
            return Vec::from_iter(on_call.map(|on_call| list(on_call, None)));
        }
        let gives_way = |name: &Arc<str>| *name == self.receiver || config.sets_on_failure(name);
        let own_list = |first: &Arc<str>, place| {
            let path = roster.path_to(first, &key.receiver, at);
            let last = *path.last()?;
            let is_own = self.replaces(last)
                && !path.iter().any(|name| config.sets_on_failure(name))
                && !roster.selected(last, at).any(gives_way);
            is_own.then(|| list(last, place))
        };
        if key.kind() == KeyKind::Digest {
            let feeder = self.feeders.get(&key.group_key);
            return Vec::from_iter(feeder.and_then(|first| own_list(first, None)));
        }
        // Routes for day and night can share the key, and only one of them has its steps now.
        let mut routes = Vec::from_iter(config.tree.routes_of(&key.group_key));
        let is_active = |route: &&Route| config.muted_by(route, cx.state.now.wall).is_empty();
        if routes.iter().any(is_active) {
            routes.retain(is_active);
        }
        let sources = routes.into_iter().map(|route| &route.receiver);
        let places = sources.flat_map(|source| {
            let steps = schedule.on_call_receivers(source);
            steps.map(|step| (step, Place { source: source.clone(), step: step.clone() }))
        });
        places.filter_map(|(step, place)| own_list(step, Some(place))).collect()
    }

    /// Returns the earliest time from which the fallback's `after` counts for a firing that a list
    /// has lacked since it became due `at` a time. `None` means that the fallback is not needed.
    pub(super) fn needed_from(
        &self,
        cx: &Context<'_>,
        pending: &Sorted<Key, Pending>,
        (firing, alert): (&Firing<'_>, &Alert),
        (list, at): (&List, Timestamp),
    ) -> Option<Timestamp> {
        let has_firing = |key: &Key| has_got(cx, (firing, alert), key);
        let mut entries = list_keys(cx, &list.on_call, &list.key.group_key);
        // An `on_failure` may have the same receiver.
        let is_in_other_digest = || {
            let current = self.current_receivers(cx);
            let mut others = cx.log.digest_keys().into_iter().filter(|key| {
                failed_receiver(&key.group_key)
                    .is_some_and(|name| cx.state.config.sets_on_failure(name))
                    && current.iter().any(|own| own.name == key.receiver)
            });
            others.any(|key| firing.has_page(cx, key) || has_firing(key))
        };
        let is_needless = self.declines(cx, firing.hash, alert)
            || entries.any(|key| key != list.key && has_firing(&key))
            || (self.is_default && is_in_other_digest());
        if is_needless { None } else { list.round_end(cx, pending, (firing, alert), at) }
    }

    /// Returns whether this is the fallback of a schedule, and an alert is not worth waking it.
    pub(super) fn declines(&self, cx: &Context<'_>, hash: u64, alert: &Alert) -> bool {
        self.is_default
            && ((alert.is_resolved(cx.state.now.wall) && is_posted_resolved(alert))
                || (Severity::of(&alert.labels) == Severity::Info && !is_page(&alert.labels))
                || has_resolved_original(cx, hash))
    }
}
