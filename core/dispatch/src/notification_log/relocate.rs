//! Moves all that recipients lack to the keys that its alerts have after a reload or a restart.
//!
//! That is the whole [`Backlog`](super::Backlog): the pages of an integration, and what its single
//! mailboxes and phone numbers lack. A missed call is among them once its receipt has failed.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};

use campana_base::{id::AlertId, time::Timestamp};
use campana_config::Config;
use campana_integrations::Integration;
use campana_model::{
    alert,
    digest_key::is_digest,
    nflog::{
        Key, Notified,
        hashes::{has, sorted, union},
        notified::SAME_WITHIN,
    },
    on_call::Overrides,
    route::Route,
};

use super::{
    Abandoned, Cause, Change, NotificationLog, REVISION_LIFE_MIN,
    inherit::{group_key, is_same_integration, keys_of},
};
use crate::{sender::may_have_recipient, state::StateRef};

const NOT_ROUTED: &str = "it is now routed to no integration";
const INTEGRATION_IS_GONE: &str = "its integration was removed";
const RECIPIENT_IS_GONE: &str = "the recipient that lacks it is no longer notified";

/// The result of moving pending alerts to their current keys.
#[derive(Default)]
pub struct MovedPending {
    /// The alerts that their groups have to carry.
    pub still_pending: Vec<AlertId>,
    /// The alerts that no integration can get any more.
    pub abandoned: Vec<Abandoned>,
}

/// Where the page of an alert goes.
enum Destination {
    /// To these keys, which may be just the one that it has.
    Keys(Vec<Key>),
    /// It ends, because the receiver that would take over has had the alert.
    Delivered,
    /// No integration can get it.
    Nowhere,
}

/// The changes to the log, which are collected first because each depends on the old state.
#[derive(Default)]
struct Moves {
    /// The common pages that each key keeps or gains.
    pages: BTreeMap<Key, Vec<u64>>,
    /// Since when they have been pending. A new key must not restart the wait for `on_failure`.
    pending_since: BTreeMap<Key, Timestamp>,
    /// The alerts that single recipients lack, by their old and their new key.
    deferred: BTreeMap<(Key, Key), Vec<u64>>,
    /// The alerts that single recipients no longer lack under an old key.
    left: BTreeMap<Key, Vec<u64>>,
    /// By their old key and the reason.
    abandoned: BTreeMap<(Key, &'static str), Vec<AlertId>>,
    carried: Vec<AlertId>,
}

impl NotificationLog {
    /// Moves what recipients lack to the keys that the alerts have now: those of the same
    /// integration or, if they are routed elsewhere, of their new receivers. Unless they
    /// `may_have_moved`, only the alerts of removed integrations are checked.
    pub fn move_pending(
        &mut self,
        state: &StateRef<'_>,
        overrides: &Overrides,
        may_have_moved: bool,
        has_digest: impl Fn(&Key) -> bool,
    ) -> MovedPending {
        let exists = |key: &Key| {
            state.config.integration(key).is_some()
                && (!is_digest(&key.group_key) || has_digest(key))
        };
        let is_affected =
            |key: &Key| (may_have_moved && !is_digest(&key.group_key)) || !exists(key);
        let sources = self.sources(state.config, is_affected);
        if sources.is_empty() {
            return MovedPending::default();
        }

        let mut moves = Moves::default();
        for (id, entry) in state.alerts.iter() {
            for old in sources.get(&entry.nflog_hash).into_iter().flatten() {
                let destination = self.destination(state, overrides, entry, old, exists(old));
                self.plan_move(&mut moves, state, id, old, exists(old), destination);
            }
        }
        self.move_common(state.now.wall, &sources, &mut moves);
        self.move_deferred(state.now.wall, &moves);

        let abandoned = (moves.abandoned.into_iter()).map(|((key, reason), ids)| Abandoned {
            alerts: state.copy(&ids),
            key,
            reason,
        });
        MovedPending { still_pending: moves.carried, abandoned: abandoned.collect() }
    }

    /// Returns, for each alert, the keys that are affected and whose recipients lack it.
    fn sources(
        &self,
        config: &Config,
        is_affected: impl Fn(&Key) -> bool,
    ) -> BTreeMap<u64, BTreeSet<Key>> {
        let pending = self.all_pending().map(|(key, _)| key);
        let mut sources = BTreeMap::<u64, BTreeSet<Key>>::new();
        for key in pending.chain(self.deferred_keys()).filter(|key| is_affected(key)) {
            let mut backlog = self.backlog(key);
            if may_have_changed_position(config, key) {
                backlog.deferred = &[];
            }
            for hash in backlog.alerts() {
                sources.entry(hash).or_default().insert(key.clone());
            }
        }
        sources
    }

    /// Finds the keys that take over an alert's page from the key `old`, which still `exists` or
    /// not.
    fn destination(
        &self,
        state: &StateRef<'_>,
        overrides: &Overrides,
        entry: &alert::Entry,
        old: &Key,
        exists: bool,
    ) -> Destination {
        let config = state.config;
        let routes = entry.routes.iter().map(|route| config.tree.route(*route));
        let schedules = &config.extensions().schedules;
        let responder_route =
            (self.responders.can_notify(schedules, [entry.nflog_hash], &old.receiver))
                .then(|| config.responder_route(&entry.alert.labels, state.now.wall).id);
        let can_notify = |route: &Route| {
            config.can_notify(route, &old.receiver) || responder_route == Some(route.id)
        };
        let keeps_receiver = || {
            config.receiver(&old.receiver).is_some_and(|receiver| !receiver.integrations.is_empty())
                && routes.clone().any(can_notify)
        };
        // The receiver may have had the whole firing, by another route or integration.
        let has_got = |key: &Key| {
            let last = self.get(key).filter(|last| last.timestamp >= entry.alert.starts_at.at);
            last.is_some_and(|last| {
                has(&last.resolved, entry.nflog_hash) || entry.alert.is_resolved(last.timestamp)
            })
        };
        if is_digest(&old.group_key) {
            return Destination::Nowhere;
        }
        // The other integrations of the receiver have their own pages, unless they came later.
        if !exists && keeps_receiver() {
            let is_pending = |key: &Key| has(self.pending_alerts(key), entry.nflog_hash);
            let lacks_page = |key: &Key| {
                let is_delivered = self.get(key).is_some_and(|last| last.fires(entry.nflog_hash));
                !is_delivered && !has_got(key) && !is_pending(key)
            };
            let own = routes.clone().filter(|route| can_notify(route));
            let keys = own
                .flat_map(|route| keys_of(config.receiver(&old.receiver), group_key(route, entry)));
            let keys = Vec::from_iter(keys.filter(|key| is_pending(old) && lacks_page(key)));
            return if keys.is_empty() { Destination::Nowhere } else { Destination::Keys(keys) };
        }
        let keys = self.keys_like(state, entry, old);
        if keys.contains(old) {
            return Destination::Keys([old.clone()].into());
        }
        if !keys.is_empty() {
            return Destination::Keys(keys);
        }

        // Its own route has another receiver now, or has lost a step. The other routes take over
        // only if that leaves nobody to notify.
        let own = routes.clone().filter(|route| group_key(route, entry) == old.group_key);
        let mut keys = first_keys(state, overrides, entry, own);
        if keys.is_empty() {
            keys = first_keys(state, overrides, entry, routes);
        }
        if keys.is_empty() {
            return Destination::Nowhere;
        }
        if !keys.iter().all(has_got) {
            keys.retain(|key| !has_got(key));
        } else if keys.iter().any(|key| key.group_key == old.group_key) {
            // A step was removed, and the first receiver has had its own page.
            return Destination::Delivered;
        }
        Destination::Keys(keys)
    }

    /// Notes what follows from the destination of an alert that recipients under `old` lack.
    fn plan_move(
        &self,
        moves: &mut Moves,
        state: &StateRef<'_>,
        id: AlertId,
        old: &Key,
        exists: bool,
        destination: Destination,
    ) {
        let hash = state.alert(id).nflog_hash;
        let backlog = self.backlog(old);
        let is_common = has(backlog.common, hash);
        let stays = matches!(&destination, Destination::Keys(keys) if keys.contains(old));
        let is_deferred_moving = !stays
            && backlog.is_anyone_behind(hash)
            && !may_have_changed_position(state.config, old);
        if is_deferred_moving {
            moves.left.entry(old.clone()).or_default().push(hash);
        }
        let keys = match destination {
            Destination::Keys(keys) if is_common || is_deferred_moving => keys,
            Destination::Nowhere if backlog.has_page(hash) => {
                let reason = if exists { NOT_ROUTED } else { INTEGRATION_IS_GONE };
                return moves.abandoned.entry((old.clone(), reason)).or_default().push(id);
            }
            Destination::Keys(_) | Destination::Delivered | Destination::Nowhere => return,
        };
        let since = self.pending(old).map_or(state.now.wall, |pending| pending.since);
        let mut is_carried = false;
        for key in keys {
            let is_same = is_same_integration(&key, old);
            if is_common {
                moves.pages.entry(key.clone()).or_default().push(hash);
                is_carried = true;
            }
            if is_common && key.receiver == old.receiver {
                let earliest = moves.pending_since.entry(key.clone()).or_insert(since);
                *earliest = since.min(*earliest);
            }
            // The others have got the alert, so it follows only the recipient that lacks it: to a
            // renamed receiver, but not to other people.
            let has_recipient = |integration: &Arc<Integration>| {
                let mut behind = backlog.deferred.iter().filter(|deferred| deferred.lacks(hash));
                behind.any(|deferred| may_have_recipient(integration, &deferred.recipient))
            };
            let takes_over = is_same || state.config.integration(&key).is_some_and(has_recipient);
            if is_deferred_moving && takes_over {
                moves.deferred.entry((old.clone(), key)).or_default().push(hash);
                is_carried = true;
            }
        }
        if is_carried {
            moves.carried.push(id);
        } else if backlog.has_page(hash) && state.alert(id).alert.is_resolved(state.now.wall) {
            moves.abandoned.entry((old.clone(), RECIPIENT_IS_GONE)).or_default().push(id);
        }
    }

    /// Replaces the common pages of the `sources`, and adds to those of their destinations.
    fn move_common(
        &mut self,
        now: Timestamp,
        sources: &BTreeMap<u64, BTreeSet<Key>>,
        moves: &mut Moves,
    ) {
        // A source that loses all of its pages is cleared.
        for key in sources.values().flatten() {
            moves.pages.entry(key.clone()).or_default();
        }
        for (key, pages) in &moves.pages {
            let is_source = |hash: &u64| sources.get(hash).is_some_and(|keys| keys.contains(key));
            let own = self.pending_alerts(key).iter().copied().filter(|hash| !is_source(hash));
            let since = moves.pending_since.get(key).copied().unwrap_or(now);
            self.apply(since, key, Cause::Decided(union(&Vec::from_iter(own), pages)));
        }
    }

    /// Gives the new keys what single recipients lack, and then removes that from the old ones.
    /// Otherwise a reload back would send it again.
    fn move_deferred(&mut self, now: Timestamp, moves: &Moves) {
        for ((from, to), alerts) in &moves.deferred {
            let source = self.get(from).expect("deferred recipients are in an entry").clone();
            let mut alerts = sorted(alerts.clone());
            match self.get(to) {
                // The new group has been notified of these since, so the source is a stale copy.
                // It can also have resolved an alert that was too short for it, and paged nobody.
                Some(newer) if newer.timestamp > source.timestamp + SAME_WITHIN => {
                    alerts.retain(|hash| !newer.fires(*hash) && !newer.resolves_delivered(*hash));
                }
                Some(_) => {}
                // With the old time, it gives way to an entry that a peer has written since.
                None => {
                    let expires_at = source.expires_at.max(now + REVISION_LIFE_MIN);
                    self.put(
                        now,
                        to,
                        Notified::empty(source.timestamp, expires_at),
                        Change::Shared,
                    );
                }
            }
            for deferred in &source.notes().deferred {
                let mut moved = deferred.clone();
                if moved.retain(|hash| has(&alerts, hash)) {
                    self.apply(now, to, Cause::Missed(&moved.pending, &moved.recipient));
                    self.apply(now, to, Cause::Outdated(&moved.outdated, &moved.recipient));
                }
            }
        }
        for (key, alerts) in &moves.left {
            let alerts = sorted(alerts.clone());
            let mut remaining = self.deferred(key).to_vec();
            remaining.retain_mut(|deferred| deferred.retain(|hash| !has(&alerts, hash)));
            self.apply(now, key, Cause::Deferred(remaining));
        }
    }
}

/// Returns whether the integration of a key is gone, while its receiver has another of that kind.
/// It may have moved up in the list. Its deferred recipients then go with its entry, which the
/// first member of a cluster copies to the new position when it reloads.
fn may_have_changed_position(config: &Config, key: &Key) -> bool {
    let integrations = config.receiver(&key.receiver).map_or(&[][..], |own| &own.integrations);
    config.integration(key).is_none()
        && integrations.iter().any(|integration| *integration.name == *key.integration)
}

/// Returns the keys of the receivers and people whom some routes of an alert notify first. The
/// receivers of escalation steps wait for their steps.
fn first_keys<'a>(
    state: &StateRef<'a>,
    overrides: &Overrides,
    entry: &alert::Entry,
    routes: impl Iterator<Item = &'a Route> + Clone,
) -> Vec<Key> {
    let config = state.config;
    let roster = config.roster(overrides);
    let mut keys = Vec::new();
    let first = routes.clone().flat_map(|route| {
        roster.selected(&route.receiver, state.now.wall).chain([&route.receiver])
    });
    for name in BTreeSet::from_iter(first) {
        for route in routes.clone().filter(|route| config.can_notify(route, name)) {
            keys.extend(keys_of(config.receiver(name), group_key(route, entry)));
        }
    }
    keys
}
