//! What a reload does to the notifier's state, and to pending pages. Old pages follow at their next
//! review. A call that still rings is not moved at all: `sender.rs` finds its integration when the
//! receipt is polled.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};

use campana_base::{id::DeliveryId, time::Instant};
use campana_config::Config;
use campana_integrations::Integration;
use campana_model::{
    group::KeepResolved,
    nflog::{Key, KeyKind, hashes::has},
};

use super::{
    Notifier,
    facts::{inheritance::HeldPage, missed::has_missed_page, reached::Firing},
};
use crate::{
    context::Context,
    delivery::Role,
    notification_log::{Cause, Inheritance, MovedPending},
};

impl Notifier {
    /// Applies a new configuration to the digests, polls and handoffs.
    pub fn configure(&mut self, now: Instant, config: &Config) {
        self.fallbacks.configure(now, config);
        self.polls.on_reload();
        self.check_handoffs(now, config);
    }

    /// Continues the open deliveries under a new configuration, with the keys and integrations that
    /// they have now. A receiver that was removed still gets its open deliveries. Poll afterwards.
    pub fn continue_deliveries(&mut self, cx: &mut Context<'_>) {
        self.open.retain_failed(|key| {
            cx.state.groups.has_key(&key.group_key) || key.kind() == KeyKind::Digest
        });
        for id in Vec::from_iter(self.deliveries.ids()) {
            let Some(plan) = self.deliveries.plan(id) else { continue };
            if cx.state.config.receiver(&plan.log_key.receiver).is_none() {
                continue;
            }
            match self.deliveries.role(id) {
                Some(Role::Group | Role::Digest) => {
                    self.rekey_delivery(cx, id);
                    self.restart_if_reconfigured(cx, id);
                }
                Some(Role::Summary { .. }) => self.end_obsolete_summary(cx, id),
                _ => {}
            }
        }
    }

    /// Moves what recipients lack to the keys that the alerts have now.
    pub fn move_pending(&self, cx: &mut Context<'_>) -> MovedPending {
        end_redundant_pages(cx);
        let config = cx.state.config;
        // Any edit can affect a group's key: the removal of a step changes no group or integration.
        let is_affected = |key: &Key| {
            key.kind() != KeyKind::Digest
                || !self.fallbacks.has_digest(key)
                || config.integration(key).is_none()
        };
        let sources = cx.log.sources(config, is_affected);
        if sources.is_empty() {
            return MovedPending::default();
        }
        let affected = cx.state.alerts.iter();
        let affected =
            affected.filter_map(|(id, entry)| Some((id, sources.get(&entry.nflog_hash)?)));
        let mut pages = Vec::new();
        for (id, keys) in Vec::from_iter(affected) {
            let entry = cx.state.alert(id);
            let is_resolved = entry.alert.is_resolved(cx.state.now.wall);
            let firing = &Firing::of_alert(cx, entry);
            let mut planned = Vec::new();
            for key in keys {
                // A recipient that lacks only the resolution must get that under the new key.
                let is_over = is_resolved && cx.log.backlog(key).has_page(firing.hash);
                let page = HeldPage { key, firing, is_over };
                let heirs = if key.kind() == KeyKind::Digest {
                    Some(Vec::new())
                } else {
                    page.heirs_by_configuration(cx)
                };
                let inheritance = page.bequeath(cx, heirs, &planned);
                // The page of a single recipient replaces no page that all of them lack.
                if let Inheritance::Moves(keys) = &inheritance
                    && has(cx.log.pending_alerts(key), firing.hash)
                {
                    planned.extend_from_slice(keys);
                }
                pages.push((id, key, inheritance));
            }
        }
        cx.log.relocate(&cx.state, &sources, pages)
    }

    /// Moves a delivery and its pending pages to the key that its group has now.
    fn rekey_delivery(&mut self, cx: &mut Context<'_>, id: DeliveryId) {
        let plan = self.deliveries.plan(id).expect("the caller has found the delivery");
        let old = plan.log_key.clone();
        let Some(group_id) = self.open[id].group else { return };
        let Some(group) = cx.state.groups.get(group_id) else { return };
        // The reload may have given the ID of a removed group to another one.
        let is_same_group =
            group.labels == plan.notification.group_labels && cx.can_notify(group, &old.receiver);
        let new = Key { group_key: group.key.clone(), ..old.clone() };
        if !is_same_group || self.open.is_open(&new) {
            return;
        }
        self.deliveries.rekey(id, new.group_key.clone());
        cx.log.apply(cx.state.now.wall, &old, Cause::Moved(&new));
        self.leases.forget(&old);
        self.open.transfer(&old, new, id);
    }

    /// Restarts a delivery whose integration has changed, or ends it if that was removed.
    fn restart_if_reconfigured(&mut self, cx: &mut Context<'_>, id: DeliveryId) {
        let plan = self.deliveries.plan(id).expect("the caller has found the delivery");
        let integration = cx.state.config.integration(&plan.log_key);
        if integration == Some(&plan.integration) {
            return;
        }
        // If the integration has moved, the next flush sends it the resolutions.
        cx.state.groups.keep_resolved(plan.flight, KeepResolved::IntegrationChanged);
        self.restart_delivery(cx, id, integration.cloned());
    }

    /// Cuts off the attempt of a group or a digest, and decides again. Without an `integration`,
    /// the delivery ends.
    pub(super) fn restart_delivery(
        &mut self,
        cx: &mut Context<'_>,
        id: DeliveryId,
        integration: Option<Arc<Integration>>,
    ) {
        let now = cx.state.now;
        let plan = self.deliveries.plan(id).expect("the caller has found the delivery");
        let key = plan.log_key.clone();
        if self.deliveries.is_in_attempt(id) {
            // The request is cut off, and may undo what a peer has sent since it began.
            let pending = cx.log.pending_alerts(&key).into();
            cx.log.apply(now.wall, &key, Cause::Attempted(pending, id, plan));
        }
        self.leases.forget(&key);
        self.open[id].audience = None;
        self.phones.forget_missed(id);
        self.throttles.remove(now.instant, id);
        if let Some(new_id) = self.deliveries.restart(now.instant, id, integration) {
            self.open[id].failed_at = None;
            self.open.transfer(&key, key.clone(), new_id);
        }
    }

    /// Ends a summary whose integration has changed, or whose limit was removed before its first
    /// attempt. Its members continue under the new configuration.
    fn end_obsolete_summary(&mut self, cx: &Context<'_>, id: DeliveryId) {
        let config = cx.state.config;
        let plan = self.deliveries.plan(id).expect("the caller has found the delivery");
        let has_lost_limit =
            config.limit(&plan.log_key.receiver).is_none() && self.deliveries.attempts(id) == 0;
        if has_lost_limit || config.integration(&plan.log_key) != Some(&plan.integration) {
            self.deliveries.restart(cx.state.now.instant, id, None);
        }
    }

    /// Ends every backoff, and returns the keys that wait for their next flush after an error. A
    /// missed call or message counts only if its integration differs from that of the `old`
    /// configuration. Poll afterwards.
    pub fn retry_failed(&mut self, cx: &Context<'_>, old: &Config) -> Vec<Key> {
        self.retry_old_pages(cx);
        for id in Vec::from_iter(self.deliveries.ids()) {
            let carries_pages = self.deliveries.role(id).is_some_and(Role::carries_pages);
            if carries_pages && self.deliveries.is_in_backoff(id) {
                self.deliveries.decide_now(id);
            }
        }
        let mut keys = Vec::from_iter(self.open.failed_keys().cloned());
        // `deferred_keys` scans the whole log. Without a tracked message, no receipt can have
        // failed.
        if !cx.records.messages().is_empty() {
            let behind = cx.log.all_pending().map(|(key, _)| key).chain(cx.log.deferred_keys());
            let missed = behind.filter(|key| {
                !self.open.is_open(key)
                    && has_missed_page(cx, key)
                    && old.integration(key) != cx.state.config.integration(key)
            });
            keys.extend(missed.cloned());
        }
        keys
    }
}

/// Ends the pages of resolved alerts whose key has a new destination that has got their firing, as
/// when a removed integration leaves its position to the next one.
fn end_redundant_pages(cx: &mut Context<'_>) {
    let now = cx.state.now.wall;
    let (pending, old) = cx.log.take_redirected_pages();
    for page in old {
        let firing = &Firing::of_copy(cx, &page.copy);
        if (HeldPage { key: &page.key, firing, is_over: true }).is_redundant_after_edit(cx) {
            cx.log.remove_old_page(&page);
        } else {
            cx.log.set_refusal(&page, None);
        }
    }
    if pending.is_empty() {
        return;
    }
    let resolved = cx.state.alerts.iter().filter(|(_, entry)| entry.alert.is_resolved(now));
    let resolved = BTreeMap::from_iter(resolved.map(|(id, entry)| (entry.nflog_hash, id)));
    let mut ended = BTreeMap::<Key, Vec<u64>>::new();
    for (key, hash) in pending {
        let Some(id) = resolved.get(&hash) else { continue };
        let firing = &Firing::of_alert(cx, cx.state.alert(*id));
        if (HeldPage { key: &key, firing, is_over: true }).is_redundant_after_edit(cx) {
            ended.entry(key).or_default().push(hash);
        }
    }
    for (key, hashes) in ended {
        cx.log.apply(now, &key, Cause::Withdrawn(&hashes));
    }
}
