//! Finds who has got the firing of a resolved alert that still has an undelivered page, and enters
//! that into [`Reached`](crate::notification_log::Reached).
//!
//! A delivery leaves several *marks*, which are hashes. Each outlasts other edits:
//!
//! | Mark | Stands for | Outlasts |
//! |---|---|---|
//! | Settings | The integration's destination, account and tokens | Another receiver name |
//! | Place | One destination or recipient of a receiver | Another token or query |
//! | Group | The settings in one group of one receiver, for templated channels | A new position |
//! | Team | An `on_call` receiver, one of whose people has got the firing | A handoff |

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{
    hash::xxh64_seeded,
    id::{GroupId, RouteId},
    time::Timestamp,
};
use campana_config::{outline::IntegrationOutline, recipients::Path};
use campana_integrations::NotificationAlert;
use campana_labels::Labels;
use campana_model::{
    alert::{self, Alert, firing},
    nflog::{Key, Notified, hashes::has},
    route::Route,
};

use super::due;
use crate::{
    context::Context,
    dispatcher::resolved_members,
    notification_log::{OldPage, Stage, group_key_of, keys_of},
    pipeline::Flush,
    sender::hash_of,
};

/// One firing of an alert, which need not be in the store any more.
pub(crate) struct Firing<'a> {
    pub(crate) hash: u64,
    pub(crate) labels: Labels,
    /// Whoever has got the alert while it fired at this time or later has got the firing.
    pub(crate) start: Timestamp,
    /// Whether the sender has given a start. Otherwise `start` is just before the alert's end.
    has_start: bool,
    /// The latest time at which it can have begun. The store knows that also without a start.
    began: Timestamp,
    /// The routes that the alert has now.
    pub(crate) routes: Vec<&'a Route>,
}

impl<'a> Firing<'a> {
    /// Returns the last firing of a stored alert.
    pub(crate) fn of_alert(cx: &Context<'a>, entry: &alert::Entry) -> Self {
        Self {
            began: entry.start(),
            ..Self::new(cx, entry.nflog_hash, &entry.alert, &entry.routes)
        }
    }

    /// Returns the firing of an alert in a notification or an old page.
    pub(crate) fn of_copy(cx: &Context<'a>, copy: &NotificationAlert) -> Self {
        let mut routes = Vec::new();
        cx.state.config.tree.matches(&copy.alert.labels, &mut routes);
        Self::new(cx, copy.hash, &copy.alert, &routes)
    }

    fn new(cx: &Context<'a>, hash: u64, alert: &Alert, routes: &[RouteId]) -> Self {
        let has_start = firing::has_start(alert);
        let spread = if has_start { Duration::ZERO } else { firing::POST_SPREAD };
        Self {
            hash,
            labels: alert.labels.clone(),
            start: firing::earliest_start(alert).min(alert.starts_at.at - spread),
            has_start,
            began: firing::start(alert),
            routes: routes.iter().map(|id| cx.state.config.tree.route(*id)).collect(),
        }
    }

    pub(crate) fn group_key(&self, route: &Route) -> Arc<str> {
        group_key_of(route, &self.labels)
    }

    /// Returns the keys that the alert's groups have used or would use now, with their routes.
    pub(crate) fn keys(&self, cx: &Context<'a>) -> Vec<(&'a Route, Key)> {
        let config = cx.state.config;
        let mut all = Vec::new();
        for &route in &self.routes {
            let group_key = self.group_key(route);
            let mut keys = Vec::from_iter(cx.log.used_keys(config, route, group_key.clone()));
            // A person who has only an old page has neither an entry nor a pending page.
            let current = config.recipients([route]).list(cx.now());
            for person in current.filter(|found| found.path == Path::OnCall) {
                keys.extend(keys_of(config.receiver(person.name), group_key.clone()));
            }
            keys.sort_unstable();
            keys.dedup();
            all.extend(keys.into_iter().map(|key| (route, key)));
        }
        all
    }

    /// Returns whether a recipient under a key has a page for this firing or a later one, which
    /// will be tried again.
    pub(crate) fn has_page(&self, cx: &Context<'_>, key: &Key) -> bool {
        let is_current =
            |old: &Arc<OldPage>| old.stage == Stage::Due && old.copy.alert.ends_at.at >= self.start;
        cx.log.backlog(key).has_page(self.hash)
            || cx.log.old_pages().unsent(key, self.hash).is_some_and(is_current)
    }

    /// Begins to watch the alert, with the deliveries that the log has so far.
    pub(crate) fn watch(&self, cx: &mut Context<'a>) {
        if cx.log.reached().was_searched(self.hash, self.start) {
            return;
        }
        cx.log.watch(self.hash, self.start);
        for (route, key) in &self.keys(cx) {
            note_delivery(cx, key, self.hash);
            if self.is_open_at(cx, route, key) {
                note(cx, key, self.hash, self.start);
            }
        }
        for key in Vec::from_iter(cx.log.digest_keys().into_iter().cloned()) {
            note_delivery(cx, &key, self.hash);
        }
    }

    /// Returns whether the recipients under a key have this firing as firing. Their entry can be
    /// older than the start: the alert has flapped between two flushes, or the start is unknown.
    fn is_open_at(&self, cx: &Context<'a>, route: &Route, key: &Key) -> bool {
        let Some(entry) = cx.log.own_entry(key) else { return false };
        let is_this_firing = match cx.log.delivered_at(key, self.hash) {
            Some(at) => {
                !self.may_follow_unsent_end(cx, route, key, at) && !self.follows_sent_end(cx, at)
            }
            None => entry.fired_before_mute(self.hash) >= Some(self.began),
        };
        is_this_firing
            && !self.has_page(cx, key)
            && cx.lost_messages(key, self.hash).next().is_none()
    }

    /// Returns whether any receiver has got a resolution between a delivery and this firing.
    fn follows_sent_end(&self, cx: &Context<'a>, delivered_at: Timestamp) -> bool {
        let between = delivered_at..self.began;
        let resolves = |entry: &Notified| {
            between.contains(&entry.timestamp) && has(&entry.resolved, self.hash)
        };
        !between.is_empty()
            && self.keys(cx).iter().any(|(_, key)| cx.log.get(key).is_some_and(resolves))
    }

    /// Returns whether an earlier firing may have ended since it was delivered under a key, where
    /// no resolution could be sent. The entry is then a leftover, and proves nothing.
    fn may_follow_unsent_end(
        &self,
        cx: &Context<'_>,
        route: &Route,
        key: &Key,
        delivered_at: Timestamp,
    ) -> bool {
        // A step's receiver need not see the departure, and a restart forgets it.
        let may_have_departed = || {
            route.receiver != key.receiver
                || cx.log.has_departed(key, self.hash)
                || (self.has_start && delivered_at <= cx.state.downtime.period().start)
        };
        let config = cx.state.config;
        let began_muted =
            delivered_at < self.began && !config.muted_by(route, self.began).is_empty();
        began_muted || (!config.sends_resolved(key) && may_have_departed())
    }

    /// Returns whether anybody has got the watched firing.
    pub(crate) fn has_reached_anybody(&self, cx: &Context<'_>) -> bool {
        cx.log.reached().since(self.hash, self.start).next().is_some()
    }

    /// Returns whether the destination of a key has got the watched firing, in any group.
    pub(crate) fn has_reached_destination(&self, cx: &Context<'_>, key: &Key) -> bool {
        // The same settings can mean `#log` in one group, and `#db` in another.
        if is_templated(cx, key) {
            return self.has_reached_group(cx, key);
        }
        // Two robots of one receiver can differ only in their tokens. One must not count for both.
        let is_sole = |place: &u64| {
            let receiver = cx.state.config.receiver(&key.receiver).into_iter();
            let all = receiver.flat_map(|receiver| &receiver.integrations);
            all.filter(|own| own.destination.places.contains(place)).count() == 1
        };
        let has_place = |place: &u64| is_sole(place) && self.has_mark(cx, place_mark(key, *place));
        destination(cx, key).is_some_and(|own| {
            self.has_mark(cx, own.fingerprint) || own.places.iter().all(has_place)
        })
    }

    /// Returns whether the destination of a key has got the watched firing in the group of that
    /// key.
    pub(crate) fn has_reached_group(&self, cx: &Context<'_>, key: &Key) -> bool {
        destination(cx, key).is_some_and(|own| self.has_mark(cx, group_mark(key, own)))
    }

    /// Returns whether an `on_call` receiver has delivered the watched firing to one of its people.
    pub(crate) fn has_reached_team(&self, cx: &Context<'_>, on_call: &str) -> bool {
        self.has_mark(cx, team_mark(on_call))
    }

    fn has_mark(&self, cx: &Context<'_>, mark: u64) -> bool {
        cx.log.reached().since(self.hash, self.start).any(|known| known == mark)
    }
}

/// Watches the resolved alerts of a flushing group that have an undelivered page. The flush is
/// about to send or to mute their resolutions, with which the log forgets them.
#[inline]
pub fn watch_resolved(cx: &mut Context<'_>, id: GroupId) {
    if cx.log.all_pending().next().is_none() && !cx.log.may_have_deferred() {
        return;
    }
    let resolved = resolved_members(&cx.state, id, cx.state.now.wall);
    if resolved.is_empty() {
        return;
    }
    let config = cx.state.config;
    let group = cx.state.groups.get(id).expect("the group is flushing");
    let own = cx.log.used_keys(config, config.tree.route(group.route), group.key.clone());
    let behind = Vec::from_iter(own.filter(|key| !cx.log.backlog(key).is_empty()));
    for (alert, _) in resolved {
        let entry = cx.state.alert(alert);
        let has_page = |key: &Key| cx.log.backlog(key).has_page(entry.nflog_hash);
        let has_page_elsewhere =
            || entry.routes.len() > 1 && cx.log.alert_keys(config, entry).any(|key| has_page(&key));
        if behind.iter().any(has_page) || has_page_elsewhere() {
            Firing::of_alert(cx, entry).watch(cx);
        }
    }
}

/// Records the ends of the alerts that a flush has muted in the entries of their group. Those still
/// have them as firing, and would pass for evidence of their next firings.
#[inline]
pub fn note_muted_ends(cx: &mut Context<'_>, id: GroupId, flush: &Flush<'_>) {
    if flush.muted.is_empty() {
        return;
    }
    let now = cx.state.now.wall;
    let mut ended = resolved_members(&cx.state, id, now);
    ended.retain(|(alert, _)| flush.alerts.binary_search(alert).is_err());
    if ended.is_empty() {
        return;
    }
    let group_key = cx.state.groups.get(id).expect("the group is flushing").key.clone();
    for key in cx.log.used_keys(cx.state.config, flush.route, group_key) {
        let delivered = ended.iter().filter_map(|(alert, _)| {
            let entry = cx.state.alert(*alert);
            let at = cx.log.delivered_at(&key, entry.nflog_hash)?;
            let has_got = Firing::of_alert(cx, entry).is_open_at(cx, flush.route, &key);
            let lasted_until = if has_got { at.max(firing::known_until(&entry.alert)) } else { at };
            Some((entry.nflog_hash, lasted_until))
        });
        let delivered = Vec::from_iter(delivered);
        if !delivered.is_empty() {
            cx.log.note_muted(now, &key, &delivered);
        }
    }
}

/// Notes the watched alerts that a new entry, which may be a peer's, shows as delivered.
#[cold]
pub fn note_deliveries(cx: &mut Context<'_>, key: &Key) {
    let Some(entry) = cx.log.get(key) else { return };
    let notes = entry.notes();
    let resolved = notes.resolutions.iter().map(|resolution| resolution.hash);
    let earlier = notes.inherited.iter().chain(&notes.muted).map(|(hash, _)| *hash);
    let named = entry.firing.iter().copied().chain(resolved).chain(earlier);
    for hash in Vec::from_iter(named.filter(|hash| cx.log.reached().is_watched(*hash))) {
        note_delivery(cx, key, hash);
    }
}

/// Notes a delivery of a watched alert that the entry of a key shows. A resolution alone proves
/// nothing, because an alert that is too short for a group is only reported as resolved.
pub(crate) fn note_delivery(cx: &mut Context<'_>, key: &Key, hash: u64) {
    if let Some(at) = delivered_at(cx, key, hash) {
        note(cx, key, hash, at);
    }
}

/// Notes that all recipients under a key have got a watched alert that fired `at` a time.
pub(crate) fn note(cx: &mut Context<'_>, key: &Key, hash: u64, at: Timestamp) {
    // The person's shift can have ended between the message and that time.
    let sent_at =
        cx.log.get(key).filter(|entry| entry.fires(hash)).map(|entry| entry.sent_at(hash));
    let marks = marks(cx, key, sent_at.map_or(at, |sent_at| sent_at.min(at)));
    cx.log.note_reached(hash, &marks, at);
}

/// Takes back the delivery of an alert whose message from the time `sent_at` has not arrived.
pub(crate) fn retract(cx: &mut Context<'_>, key: &Key, hash: u64, sent_at: Timestamp) {
    let marks = marks(cx, key, sent_at);
    cx.log.retract_reached(hash, &marks);
}

/// Returns the integration of a key. During a reload, the keys of the log can still refer to the
/// last configuration, so this does not ask the active one.
pub(crate) fn destination<'a>(cx: &'a Context<'_>, key: &Key) -> Option<&'a IntegrationOutline> {
    cx.log.known_config()?.outline.integration(key)
}

/// Returns whether a template selects the destination of a key.
pub(crate) fn is_templated(cx: &Context<'_>, key: &Key) -> bool {
    cx.state.config.integration(key).is_some_and(|own| own.destination.is_templated)
}

/// Returns when an alert was last known to fire, if the entry of a key shows that every recipient
/// has got it.
fn delivered_at(cx: &Context<'_>, key: &Key, hash: u64) -> Option<Timestamp> {
    let entry = cx.log.own_entry(key).filter(|entry| !entry.defers(hash))?;
    let is_lacked =
        cx.log.old_pages().unsent(key, hash).is_some_and(|old| !old.recipients.is_empty());
    let firing_at = cx.log.delivered_at(key, hash).or(entry.fired_before_mute(hash));
    // The log records a lost message as delivered, and its resolution too, so only a later send
    // counts. Members stamp one send up to `POST_SPREAD` apart.
    if let Some(lost_at) = cx.lost_messages(key, hash).map(|(_, message)| message.as_of).max() {
        let is_later = entry.fires(hash) && entry.sent_at(hash) > lost_at + firing::POST_SPREAD;
        return firing_at.filter(|_| is_later && !is_lacked);
    }
    let resolution = entry.resolution(hash).filter(|resolution| resolution.was_delivered);
    firing_at.max(resolution.map(|resolution| resolution.at)).filter(|_| !is_lacked)
}

/// Returns the marks of a delivery under a key `at` a time.
fn marks(cx: &Context<'_>, key: &Key, at: Timestamp) -> Vec<u64> {
    let Some(own) = destination(cx, key) else { return Vec::new() };
    let mut marks = Vec::from([own.fingerprint, group_mark(key, own)]);
    marks.extend(own.places.iter().map(|place| place_mark(key, *place)));
    for route in cx.state.config.tree.routes_of(&key.group_key) {
        let teams = due::selecting(cx, route, &key.receiver, at);
        marks.extend(teams.iter().map(|on_call| team_mark(on_call)));
    }
    marks
}

fn place_mark(key: &Key, place: u64) -> u64 {
    xxh64_seeded(key.receiver.as_bytes(), place)
}

fn group_mark(key: &Key, integration: &IntegrationOutline) -> u64 {
    xxh64_seeded(key.group_key.as_bytes(), place_mark(key, integration.fingerprint))
}

fn team_mark(on_call: &str) -> u64 {
    hash_of(&["on_call", on_call])
}
