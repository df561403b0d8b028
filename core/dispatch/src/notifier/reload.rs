//! What a reload does to the notifier's state. The pages that recipients lack are not part of that:
//! `notification_log/positions.rs` and `relocate.rs` move them. A call that still rings is not
//! moved at all: `sender.rs` finds its integration when the receipt is polled.

use alloc::{sync::Arc, vec::Vec};

use campana_base::{id::DeliveryId, time::Instant};
use campana_config::Config;
use campana_integrations::Integration;
use campana_model::{digest_key::is_digest, group::KeepResolved, nflog::Key};

use super::{Notifier, facts::missed::has_missed_page};
use crate::{context::Context, delivery::Role, notification_log::Cause};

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
            cx.state.groups.has_key(&key.group_key) || is_digest(&key.group_key)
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

    /// Moves a delivery and its pending pages to the key that its group has now.
    fn rekey_delivery(&mut self, cx: &mut Context<'_>, id: DeliveryId) {
        let plan = self.deliveries.plan(id).expect("the caller has found the delivery");
        let old = plan.log_key.clone();
        let Some(group_id) = self.open[id].group else { return };
        let Some(group) = cx.state.groups.get(group_id) else { return };
        // The reload may have given the ID of a removed group to another one.
        let is_same_group = group.labels == plan.notification.group_labels
            && cx.can_notify(group_id, group, &old.receiver);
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
