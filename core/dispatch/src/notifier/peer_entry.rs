//! What a peer's log entry does to this member's log, deliveries and on-call records.

use campana_model::nflog::{Key, Notified};

use super::{Notifier, facts::entry_merge::EntryMerge};
use crate::{context::Context, notification_log::Merged, on_call::evidence};

impl Notifier {
    /// Merges a peer's entry. Returns `None` if it is known, as most of a full exchange are.
    pub fn merge_entry(
        &mut self,
        cx: &mut Context<'_>,
        key: &Key,
        entry: Notified,
    ) -> Option<EntryMerge> {
        let now = cx.state.now;
        let old = cx.log.get(key);
        if old == Some(&entry) {
            return None;
        }
        let replaced_at = old.map(|old| old.timestamp);
        let is_limited = cx.state.config.limit(&key.receiver).is_some();
        // All members were down, and an Alertmanager among them has come back without its alerts.
        // Its next entry omits those that were not posted again, and they would get no resolution.
        // Only campana's entries have a lineage.
        let resumed_at = cx.state.downtime.resumed_at();
        let spans_downtime = |old_at| old_at < resumed_at && resumed_at < entry.timestamp;
        let may_omit =
            entry.lineage().is_none() && cx.is_mixed() && replaced_at.is_some_and(spans_downtime);
        let old = if is_limited || may_omit { old.cloned() } else { None };

        let Merged { has_won, overlooked } = cx.log.merge(now.wall, key, entry);
        if has_won {
            self.on_peer_entry(now.instant, key, cx.log);
            self.on_peer_delivery(cx, key);
            if is_limited {
                self.count_peer_entry(cx, key, old.as_ref());
            }
            if !cx.records.is_empty() {
                let entry = cx.log.get(key).expect("it has won");
                evidence::on_peer_entry(cx.records, now.wall, cx.state.config, key, entry);
            }
        }
        let forgotten = old.filter(|_| has_won && may_omit);
        Some(EntryMerge { has_won, replaced_at, forgotten, overlooked })
    }
}
