//! The invariant that simulations assert between turns: no pending page is left without a carrier.

use alloc::{collections::BTreeMap, vec::Vec};

use super::{context::Context, notifier::Notifier};
use crate::nflog::hashes::{has, sorted};

/// Asserts that the ledger is well-formed, and that each of its alerts is in a delivery, or in a
/// group or a digest that will flush to its integration.
pub(super) fn assert_pages_are_carried(cx: &Context<'_>, notifier: &Notifier) {
    let (state, mut groups) = (&cx.state, BTreeMap::<_, Vec<_>>::new());
    if cx.log.all_pending().next().is_none() {
        return;
    }
    for (id, group) in state.groups.iter().filter(|it| state.groups.has_timer(it.0)) {
        groups.entry(&group.key).or_default().push(id);
    }
    for (key, pending) in cx.log.all_pending() {
        let ascends = |list: &[u64]| list.is_sorted_by(|a, b| a < b);
        assert!(ascends(&pending.owed) && ascends(&pending.sent), "{key}: {pending:?}");
        let own = groups.get(&key.group_key).into_iter().flatten();
        let members = own.filter(|it| cx.has_group(**it, key)).flat_map(|it| state.members(*it));
        let (in_delivery, in_digest) = notifier.carried(key);
        let is_configured = state.config.integration(key).is_some();
        let flushed = members.chain(in_digest).filter(|_| is_configured);
        let flushed = sorted(flushed.map(|it| state.alert(*it).nflog_hash).collect());
        let lost = pending.owed.iter().find(|it| !has(&flushed, **it) && !has(in_delivery, **it));
        assert_eq!(
            lost, None,
            "nothing carries a pending page of {key} at {:?}",
            state.now.instant
        );
    }
}
