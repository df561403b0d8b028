//! Who inherits an undelivered page after a reload, a restart or a handoff. The rule is the same
//! for pending and old pages.
//!
//! The *heirs* are those whom the alert would reach now in place of the page's holder. While the
//! alert fires, all of them inherit, except the integrations of the same receiver that already know
//! it. Once it has resolved, any heir that has got the firing, or has a page of its own for it, is
//! left out: it would be woken a second time for something that is over.

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};

use campana_base::time::Timestamp;
use campana_model::{nflog::Key, route::Route};

use super::{
    due,
    reached::{Firing, destination, is_templated, note_delivery},
};
use crate::{
    context::Context,
    notification_log::{INTEGRATION_IS_GONE, Inheritance, is_same_integration, keys_of, routes_to},
};

const NOT_ROUTED: &str = "it is now routed to no integration";

/// A page that the recipients under a key lack.
pub(crate) struct HeldPage<'a, 'c> {
    pub(crate) key: &'a Key,
    pub(crate) firing: &'a Firing<'c>,
    /// Whether it would page for an alert that is over.
    pub(crate) is_over: bool,
}

/// A key that could take over a page.
pub(crate) struct Heir<'c> {
    key: Key,
    /// The route that leads to it; `None` for a fallback digest.
    route: Option<&'c Route>,
    /// The `on_call` receiver that selects its person.
    team: Option<Arc<str>>,
}

impl Heir<'_> {
    pub(crate) const fn in_digest(key: Key) -> Self {
        Self { key, route: None, team: None }
    }

    /// Returns whether a time interval can delay or end a page under this key.
    fn can_be_muted(&self) -> bool {
        self.route.is_some_and(Route::has_time_intervals)
    }
}

impl<'c> HeldPage<'_, 'c> {
    /// Returns the heirs of a group's page; `None` if the configuration still has its key.
    pub(crate) fn heirs_by_configuration(&self, cx: &Context<'c>) -> Option<Vec<Heir<'c>>> {
        let Self { key, firing, .. } = *self;
        let config = cx.state.config;
        let routes = firing.routes.iter().copied();
        let own = routes_to(config, routes.clone(), key);
        let receiver = config.receiver(&key.receiver).filter(|own| !own.integrations.is_empty());
        if own.is_empty() || receiver.is_none() {
            // Its route has another receiver now, or has lost a step. The other routes take over
            // only if that leaves nobody to notify.
            let same = routes.clone().filter(|route| firing.group_key(route) == key.group_key);
            let heirs = self.first_notified(cx, same);
            return Some(if heirs.is_empty() { self.first_notified(cx, routes) } else { heirs });
        }
        let heir = |route, key| Heir { key, route: Some(route), team: None };
        if config.integration(key).is_none() {
            let siblings =
                |route| keys_of(receiver, firing.group_key(route)).map(move |key| heir(route, key));
            return Some(own.into_iter().flat_map(siblings).collect());
        }
        let regrouped =
            |route| heir(route, Key { group_key: firing.group_key(route), ..key.clone() });
        let heirs = Vec::from_iter(own.into_iter().map(regrouped));
        heirs.iter().all(|heir| heir.key != *key).then_some(heirs)
    }

    /// Returns the people who have taken over from the person of a page that has been pending
    /// `since` a time in a group of a route; `None` if nobody has. The caller knows that the shift
    /// has ended.
    pub(crate) fn heirs_by_handoff(
        &self,
        cx: &Context<'c>,
        route: &'c Route,
        since: Timestamp,
    ) -> Option<Vec<Heir<'c>>> {
        let config = cx.state.config;
        let Key { receiver: channel, group_key, .. } = self.key;
        let mut teams = due::selecting(cx, route, channel, since);
        let schedule = cx.schedule();
        if teams.is_empty() {
            // A reload has changed who was on call then.
            let schedules = &config.extensions().schedules;
            let can_select = |on_call: &&Arc<str>| schedules.reach([&***on_call]).contains(channel);
            teams.extend(schedule.on_call_receivers(&route.receiver).find(can_select).cloned());
        }
        let mut heirs = Vec::new();
        for team in teams {
            let people = schedule.roster().selected_first(&team, cx.state.now.wall);
            let keys = people.flat_map(|name| keys_of(config.receiver(name), group_key.clone()));
            heirs.extend(keys.map(|key| Heir {
                key,
                route: Some(route),
                team: Some(team.clone()),
            }));
        }
        (!heirs.is_empty()).then_some(heirs)
    }

    /// As [`heirs_by_handoff`](Self::heirs_by_handoff), if no route of its group notifies the
    /// page's receiver now.
    pub(crate) fn heirs_if_off_duty(
        &self,
        cx: &Context<'c>,
        since: Timestamp,
    ) -> Option<Vec<Heir<'c>>> {
        let Self { key, firing, .. } = *self;
        if firing.routes.iter().all(|route| route.receiver == key.receiver) {
            return None;
        }
        let mut own = firing.routes.iter().filter(|route| firing.group_key(route) == key.group_key);
        let routes = own.clone().map(|route| &**route);
        let recipients = cx.state.config.recipients(routes);
        if recipients.notifies(&key.receiver, cx.now()) {
            return None;
        }
        own.find_map(|route| self.heirs_by_handoff(cx, route, since))
    }

    /// Decides which of the `heirs` get the page. `planned` are the keys that are about to inherit
    /// other pages of the same firing.
    pub(crate) fn bequeath(
        &self,
        cx: &mut Context<'c>,
        heirs: Option<Vec<Heir<'c>>>,
        planned: &[Key],
    ) -> Inheritance {
        let Some(mut heirs) = heirs.filter(|all| all.iter().all(|heir| heir.key != *self.key))
        else {
            return Inheritance::Stays;
        };
        let exists = cx.state.config.integration(self.key).is_some();
        if !self.is_over && !exists {
            // The other integrations of the receiver have their own pages, unless they came later.
            // If none is left, the page counts as abandoned: its recipient was removed without it.
            let hash = self.firing.hash;
            let has_own = |key: &Key| {
                self.firing.has_page(cx, key) || cx.log.get(key).is_some_and(|own| own.fires(hash))
            };
            heirs.retain(|heir| heir.key.receiver != self.key.receiver || !has_own(&heir.key));
        }
        if heirs.is_empty() {
            return Inheritance::Abandoned(if exists { NOT_ROUTED } else { INTEGRATION_IS_GONE });
        }
        if self.is_over {
            heirs = self.lacking(cx, heirs, planned);
            // An heir's entry may still have an earlier firing, and would take the page for that.
            for heir in heirs.iter().filter(|heir| !is_same_integration(&heir.key, self.key)) {
                cx.log.reopen(cx.state.now.wall, &heir.key, &[self.firing.hash]);
            }
        }
        let keys = Vec::from_iter(BTreeSet::from_iter(heirs.into_iter().map(|heir| heir.key)));
        if keys.is_empty() { Inheritance::Delivered } else { Inheritance::Moves(keys) }
    }

    /// Returns whether a page that is over can end because an edit has given its key a destination
    /// that has got the firing.
    pub(crate) fn is_redundant_after_edit(&self, cx: &mut Context<'c>) -> bool {
        self.is_over && {
            self.firing.watch(cx);
            self.firing.has_reached_destination(cx, self.key)
        }
    }

    /// Returns whether a page that is over can end while a time interval mutes it: somebody has got
    /// the firing, or has a page for it that no time interval mutes.
    pub(crate) fn is_redundant_outside_hours(&self, cx: &mut Context<'c>) -> bool {
        self.firing.watch(cx);
        let is_unmuted = |holder: &Heir<'_>| {
            holder
                .route
                .is_some_and(|route| cx.state.config.muted_by(route, cx.state.now.wall).is_empty())
        };
        self.firing.has_reached_anybody(cx) || self.other_holders(cx, &[]).iter().any(is_unmuted)
    }

    /// Returns whether nobody has got the watched firing, and another key has a pending page for it
    /// that a time interval can still end. An old page that yielded to that one could be lost.
    pub(crate) fn awaits_pending_page(&self, cx: &Context<'c>) -> bool {
        let can_end = |holder: &Heir<'_>| {
            holder.can_be_muted() && cx.log.backlog(&holder.key).has_page(self.firing.hash)
        };
        !self.firing.has_reached_anybody(cx) && self.other_holders(cx, &[]).iter().any(can_end)
    }

    /// Returns the heirs that neither have got the firing nor will get it by another page, and one
    /// for each destination.
    fn lacking(
        &self,
        cx: &mut Context<'c>,
        mut heirs: Vec<Heir<'c>>,
        planned: &[Key],
    ) -> Vec<Heir<'c>> {
        self.firing.watch(cx);
        // An edit can have brought back a key that no route had when the watch began.
        for heir in &heirs {
            note_delivery(cx, &heir.key, self.firing.hash);
        }
        let mut holders = self.other_holders(cx, planned);
        let other_count = holders.len();
        // Of two heirs with one destination the first wins, so those that cannot be muted lead.
        heirs.sort_by_key(Heir::can_be_muted);
        for heir in heirs {
            // An integration on two routes gets an alert twice. So a page that only changes its
            // group ends if its new group has got the firing; other groups do not count.
            let is_regrouped = is_same_integration(&heir.key, self.key);
            let has_got = if is_regrouped {
                self.firing.has_reached_group(cx, &heir.key)
            } else {
                self.firing.has_reached_destination(cx, &heir.key)
                    || heir.team.as_ref().is_some_and(|team| self.firing.has_reached_team(cx, team))
            };
            // A page at a night pager must not replace one that the same pager would get by day.
            let replaces_it = |holder: &Heir<'_>| {
                let fingerprint = |key| destination(cx, key).map(|own| own.fingerprint);
                let is_same = !is_regrouped
                    && !is_templated(cx, &heir.key)
                    && fingerprint(&holder.key) == fingerprint(&heir.key);
                holder.key == heir.key || (is_same && !holder.can_be_muted())
            };
            let has_page = self.firing.has_page(cx, &heir.key) || holders.iter().any(replaces_it);
            if !has_got && !has_page {
                holders.push(heir);
            }
        }
        holders.split_off(other_count)
    }

    /// Returns the other keys that have a page for the firing or are `planned` to get one, and that
    /// the alert's routes notify now. A page that is about to move itself does not count: two pages
    /// whose receivers are swapped would otherwise both end.
    fn other_holders(&self, cx: &Context<'c>, planned: &[Key]) -> Vec<Heir<'c>> {
        let holds = |(route, key): &(&Route, Key)| {
            let recipients = cx.state.config.recipients([*route]);
            key != self.key
                && (planned.contains(key) || self.firing.has_page(cx, key))
                && recipients.notifies(&key.receiver, cx.now())
        };
        let holders = self.firing.keys(cx).into_iter().filter(holds);
        holders.map(|(route, key)| Heir { key, route: Some(route), team: None }).collect()
    }

    /// Returns the receivers and people whom some routes notify first. The receivers of escalation
    /// steps wait for their steps.
    fn first_notified(
        &self,
        cx: &Context<'c>,
        routes: impl Iterator<Item = &'c Route>,
    ) -> Vec<Heir<'c>> {
        let config = cx.state.config;
        let mut heirs = Vec::new();
        for route in routes {
            let people = cx.schedule().roster().selected_first(&route.receiver, cx.state.now.wall);
            let people = people.map(|channel| (channel, Some(&route.receiver)));
            for (name, team) in people.chain([(&route.receiver, None)]) {
                let keys = keys_of(config.receiver(name), self.firing.group_key(route));
                heirs.extend(keys.map(|key| Heir { key, route: Some(route), team: team.cloned() }));
            }
        }
        heirs
    }
}
