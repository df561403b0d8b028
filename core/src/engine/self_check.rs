//! The invariant that simulations assert between turns: no page is left without a carrier.

use alloc::{collections::BTreeMap, vec::Vec};

use campana_base::id::GroupId;
use campana_dispatch::{
    context::Context,
    notifier::Notifier,
    sender::{has_number, has_origin, sender_of},
};
use campana_model::{
    nflog::{
        Key,
        hashes::{has, sorted},
    },
    on_call::message::Message,
};

/// Asserts that every page which a recipient lacks, or may turn out to lack, will be tried again.
pub(super) fn assert_pages_are_carried(cx: &Context<'_>, notifier: &Notifier) {
    assert_backlog_is_carried(cx, notifier);
    for (_, message) in cx.records.messages().iter() {
        assert_receipt_is_polled(cx, notifier, message);
    }
}

/// Asserts that the ledger is well-formed, and that each page is in a delivery, or in a group or a
/// digest that will flush to its integration.
fn assert_backlog_is_carried(cx: &Context<'_>, notifier: &Notifier) {
    let now = cx.state.now.instant;
    let mut carriers = None;
    for (key, pending) in cx.log.all_pending() {
        let ascends = |list: &[u64]| list.is_sorted_by(|earlier, later| earlier < later);
        assert!(ascends(&pending.alerts) && ascends(&pending.sent), "{key}: {pending:?}");
        let carried = carriers.get_or_insert_with(|| Carriers::new(cx, notifier)).of(key);
        let lost = pending.alerts.iter().find(|hash| !has(&carried, **hash));
        assert_eq!(lost, None, "nothing carries a pending page of {key} at {now:?}");
    }
    // The pages of single recipients are in shared entries. In a cluster, their carrier can be a
    // peer that has other alerts or another configuration.
    if cx.has_peers() {
        return;
    }
    // An entry stays behind when its integration moves, and the copy has the pages.
    for key in cx.log.deferred_keys().filter(|key| cx.state.config.integration(key).is_some()) {
        let carried = carriers.get_or_insert_with(|| Carriers::new(cx, notifier)).of(key);
        let is_stored = |hash| cx.state.alerts.iter().any(|(_, entry)| entry.nflog_hash == hash);
        let lost =
            cx.log.backlog(key).pages().find(|hash| !has(&carried, *hash) && is_stored(*hash));
        assert_eq!(lost, None, "nothing carries the page of a recipient of {key} at {now:?}");
    }
}

/// Asserts that the receipt of a call or an SMS is polled, and that its failure would reach the
/// integration that has its number. The ledger takes the message for delivered until then.
fn assert_receipt_is_polled(cx: &Context<'_>, notifier: &Notifier, message: &Message) {
    let Some(receiver) = cx.state.config.receiver(&message.key.receiver) else { return };
    let with_number = receiver.integrations.iter().filter(|own| has_number(own, message));
    if !message.awaits_receipt() || with_number.clone().next().is_none() {
        return;
    }
    let is_unedited = with_number.clone().any(|own| has_origin(own, message));
    let is_found = sender_of(cx.state.config, message)
        .is_some_and(|sender| !is_unedited || has_number(sender, message));
    assert!(
        is_found && notifier.has_round_of_polls(),
        "nothing carries a message of {} that may be missed, at {:?}",
        message.key,
        cx.state.now.instant
    );
}

/// The deliveries, groups and digests that will notify.
struct Carriers<'a> {
    cx: &'a Context<'a>,
    notifier: &'a Notifier,
    /// The groups that have a flush scheduled, by their keys.
    groups: BTreeMap<&'a str, Vec<GroupId>>,
}

impl<'a> Carriers<'a> {
    fn new(cx: &'a Context<'a>, notifier: &'a Notifier) -> Self {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for (id, group) in cx.state.groups.iter().filter(|(id, _)| cx.state.groups.has_timer(*id)) {
            groups.entry(&*group.key).or_default().push(id);
        }
        Self { cx, notifier, groups }
    }

    /// Returns the alerts that will be sent or decided again under a key, ascending.
    fn of(&self, key: &Key) -> Vec<u64> {
        let state = &self.cx.state;
        let mut carried = self.notifier.alerts_in_delivery(key).to_vec();
        if state.config.integration(key).is_some() {
            let groups = self.groups.get(&*key.group_key).into_iter().flatten();
            let own = groups.filter(|group| self.cx.has_group(**group, key));
            let members = own.flat_map(|group| state.members(*group));
            let alerts = members.chain(self.notifier.alerts_in_digest(key));
            carried.extend(alerts.map(|id| state.alert(*id).nflog_hash));
        }
        sorted(carried)
    }
}
