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
use campana_model::nflog::{
    Key, Notified,
    hashes::{has, sorted, union},
    notified::SAME_WITHIN,
};

use super::{
    Abandoned, Cause, Change, NotificationLog, REVISION_LIFE_MIN, inherit::is_same_integration,
};
use crate::{sender::may_have_recipient, state::StateRef};

/// Why a page that only one mailbox or phone number lacks is abandoned.
pub(crate) const RECIPIENT_IS_GONE: &str = "the recipient that lacks it is no longer notified";

/// Why a page is abandoned whose integration no other one replaces.
pub(crate) const INTEGRATION_IS_GONE: &str = "its integration was removed";

/// The result of moving pending alerts to their current keys.
#[derive(Default)]
pub struct MovedPending {
    /// The alerts that their groups have to carry.
    pub still_pending: Vec<AlertId>,
    /// The alerts that no integration can get any more.
    pub abandoned: Vec<Abandoned>,
}

/// What becomes of an undelivered page after a reload, a restart or a handoff.
/// `notifier/facts/inheritance.rs` decides that.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Inheritance {
    /// It keeps its key.
    Stays,
    /// It goes to these keys, which are at least one.
    Moves(Vec<Key>),
    /// It ends, because all who would take it over have got it, or have a page of their own.
    Delivered,
    /// No integration can get it, for this reason.
    Abandoned(&'static str),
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
    /// Moves what recipients lack to the keys that the alerts have now. `pages` has the inheritance
    /// of every stored alert among the [`sources`](Self::sources), under each of its keys.
    pub(crate) fn relocate(
        &mut self,
        state: &StateRef<'_>,
        sources: &BTreeMap<u64, BTreeSet<Key>>,
        pages: Vec<(AlertId, &Key, Inheritance)>,
    ) -> MovedPending {
        let mut moves = Moves::default();
        for (id, old, inheritance) in pages {
            self.plan_move(&mut moves, state, id, old, inheritance);
        }
        self.move_common(state.now.wall, sources, &mut moves);
        self.move_deferred(state.now.wall, &moves);

        let abandoned = (moves.abandoned.into_iter()).map(|((key, reason), ids)| Abandoned {
            alerts: state.copy(&ids),
            key,
            reason,
        });
        MovedPending { still_pending: moves.carried, abandoned: abandoned.collect() }
    }

    /// Returns, for each alert, the keys that are affected and whose recipients lack it.
    pub(crate) fn sources(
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

    /// Notes what follows from the inheritance of an alert that recipients under `old` lack.
    fn plan_move(
        &self,
        moves: &mut Moves,
        state: &StateRef<'_>,
        id: AlertId,
        old: &Key,
        inheritance: Inheritance,
    ) {
        let hash = state.alert(id).nflog_hash;
        let backlog = self.backlog(old);
        let is_common = has(backlog.common, hash);
        let stays = inheritance == Inheritance::Stays;
        let is_deferred_moving = !stays
            && backlog.is_anyone_behind(hash)
            && !may_have_changed_position(state.config, old);
        if is_deferred_moving {
            moves.left.entry(old.clone()).or_default().push(hash);
        }
        let keys = match inheritance {
            Inheritance::Stays if is_common => Vec::from([old.clone()]),
            Inheritance::Moves(keys) if is_common || is_deferred_moving => keys,
            Inheritance::Abandoned(reason) if backlog.has_page(hash) => {
                return moves.abandoned.entry((old.clone(), reason)).or_default().push(id);
            }
            Inheritance::Stays
            | Inheritance::Moves(_)
            | Inheritance::Delivered
            | Inheritance::Abandoned(_) => return,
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
            let config = state.config;
            let is_removed =
                config.receiver(&old.receiver).is_some() && config.integration(old).is_none();
            let reason = if is_removed { INTEGRATION_IS_GONE } else { RECIPIENT_IS_GONE };
            moves.abandoned.entry((old.clone(), reason)).or_default().push(id);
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
