//! The invariant that simulations assert between turns: no pending page is left without a carrier.

use alloc::{collections::BTreeMap, vec::Vec};

use super::{context::Context, notifier::Notifier};
use crate::nflog::hashes::{has, sorted};

/// Asserts that the ledger is well-formed, and that each of its alerts is in a delivery, or in a
/// group or a digest that will flush to its integration.
pub(super) fn assert_pages_are_carried(cx: &Context<'_>, notifier: &Notifier) {
    let state = &cx.state;
    if cx.log.all_pending().next().is_none() {
        return;
    }
    let mut scheduled = BTreeMap::<_, Vec<_>>::new();
    for (id, group) in state.groups.iter().filter(|(id, _)| state.groups.has_timer(*id)) {
        scheduled.entry(&group.key).or_default().push(id);
    }
    for (key, pending) in cx.log.all_pending() {
        let ascends = |list: &[u64]| list.is_sorted_by(|earlier, later| earlier < later);
        assert!(ascends(&pending.alerts) && ascends(&pending.sent), "{key}: {pending:?}");
        let mut in_flush = Vec::new();
        if state.config.integration(key).is_some() {
            let groups = scheduled.get(&key.group_key).into_iter().flatten();
            let own = groups.filter(|group| cx.has_group(**group, key));
            let members = own.flat_map(|group| state.members(*group));
            let alerts = members.chain(notifier.alerts_in_digest(key));
            in_flush = sorted(alerts.map(|id| state.alert(*id).nflog_hash).collect());
        }
        let in_delivery = notifier.alerts_in_delivery(key);
        let is_carried = |hash: u64| has(&in_flush, hash) || has(in_delivery, hash);
        let lost = pending.alerts.iter().find(|hash| !is_carried(**hash));
        assert_eq!(
            lost, None,
            "nothing carries a pending page of {key} at {:?}",
            state.now.instant
        );
    }
}
