//! The fallback receivers of pages that have left their group or digest, or must change hands.

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};

use campana_base::time::Timestamp;
use campana_labels::Labels;
use campana_model::{digest_key::digest_labels, nflog::Key};

use super::{Fallbacks, digest::Digest};
use crate::{
    context::Context,
    notification_log::{OldPage, Origin, Stage},
    notifier::facts::{inheritance::Heir, reached::Firing},
};

impl Fallbacks {
    /// Returns the keys of the fallback receivers behind a key, and of those behind them.
    pub(crate) fn keys_behind(&self, cx: &Context<'_>, key: &Key) -> BTreeSet<Key> {
        let mut found = BTreeSet::new();
        let mut unvisited = self.replacing(cx, key);
        while let Some((digest, _)) = unvisited.pop() {
            let current = digest.current_receivers(cx);
            let all = [&current[..], &digest.other_receivers(cx, &current)].concat();
            for fallback in digest.keys(&all) {
                // Two schedules can select the same person, so a key can lead back to itself.
                if found.insert(fallback.clone()) {
                    unvisited.extend(self.replacing(cx, &fallback));
                }
            }
        }
        found
    }

    /// Returns the copies of an old page for the fallback receivers of its receiver, and when the
    /// first is due. `None` means that it has no fallback.
    pub(crate) fn copies(
        &self,
        cx: &Context<'_>,
        page: &OldPage,
    ) -> Option<(Timestamp, Vec<OldPage>)> {
        let is_needed = |(digest, on_call): &(&Digest, Option<Arc<str>>)| {
            on_call.as_ref().is_none_or(|on_call| {
                let firing = &Firing::of_copy(cx, &page.copy);
                !digest.is_needless(cx, (firing, &page.copy.alert), on_call, &page.key)
            })
        };
        let digests = self.replacing(cx, &page.key).into_iter().filter(is_needed);
        let digests = Vec::from_iter(digests.map(|(digest, _)| digest));
        let after = digests.iter().map(|digest| digest.after).min()?;
        // The failed receipts were another receiver's, so the fallback gets its own attempts.
        let origin = match page.origin {
            Origin::Outage { .. } => page.origin,
            Origin::FailedReceipt { .. } => {
                Origin::Outage { old_at: cx.state.now.wall, was_peer_unreachable: false }
            }
        };
        let page = OldPage { origin, stage: Stage::Due, since: page.since + after, ..page.clone() };
        let copies = digests.into_iter().flat_map(|digest| {
            let copy = labelled(cx, digest, &page);
            let keys = digest.keys(&digest.current_receivers(cx));
            keys.into_iter().map(move |key| copy.under(key))
        });
        Some((page.since, copies.collect()))
    }

    /// Returns a page with the labels of its digest, if its key is that of one.
    pub(crate) fn in_digest(&self, cx: &Context<'_>, page: &OldPage) -> Option<OldPage> {
        Some(labelled(cx, self.find(&page.key)?, page))
    }

    /// Returns the keys that take over the pages under the key of a digest, if a handoff or a
    /// reload has ended that one. The list is empty if the digest is gone.
    pub(crate) fn heirs(&self, cx: &Context<'_>, key: &Key) -> Option<Vec<Heir<'static>>> {
        let Some(digest) = self.find(key) else { return Some(Vec::new()) };
        let mut keys = digest.keys(&digest.current_receivers(cx));
        let mut later = digest.later_receivers(cx).into_iter();
        let is_later = later.any(|(_, receiver)| receiver.name == key.receiver);
        if keys.contains(key) || (is_later && cx.state.config.integration(key).is_some()) {
            return None;
        }
        if self.is_off_duty(cx, key) {
            // The fallback's own integrations have their own pages.
            keys.retain(|other| other.receiver != digest.receiver);
        }
        Some(keys.into_iter().map(Heir::in_digest).collect())
    }

    /// Returns the digests that replace the receiver of a key: its own, and those of the `on_call`
    /// receivers that select it for that group. Those come with the one that has it in its list.
    fn replacing<'a>(&'a self, cx: &Context<'_>, key: &Key) -> Vec<(&'a Digest, Option<Arc<str>>)> {
        let own = self.index_of(&key.receiver).map(|index| &self.digests[index]);
        let own = own.filter(|own| own.watched.is_empty()).map(|own| (own, None));
        let watching = self.watchers(cx.state.config, key).into_iter();
        let watching = watching.map(|index| &self.digests[index]);
        let selecting = (watching.filter(|digest| digest.group_key != key.group_key))
            .filter_map(|digest| Some((digest, Some(digest.list_of(cx, key, cx.state.now.wall)?))));
        own.into_iter().chain(selecting).collect()
    }
}

fn labelled(cx: &Context<'_>, digest: &Digest, page: &OldPage) -> OldPage {
    OldPage {
        copy: digest.marker(cx)(page.copy.clone()),
        group_labels: digest_labels(&digest.failed),
        route_labels: Labels::empty(),
        ..page.clone()
    }
}
