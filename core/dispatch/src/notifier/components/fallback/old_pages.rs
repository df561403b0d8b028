//! The fallback receivers of pages that have left their group or digest, or must change hands.

use alloc::{collections::BTreeSet, vec::Vec};

use campana_base::time::Timestamp;
use campana_labels::Labels;
use campana_model::{digest_key::digest_labels, nflog::Key};

use super::{
    Fallbacks,
    digest::{Digest, Unreached},
    people::List,
};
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
        let firing = (&Firing::of_copy(cx, &page.copy), &page.copy.alert);
        let pending = cx.log.share_pending();
        let mut needed = Vec::new();
        for (digest, lists) in self.replacing(cx, &page.key) {
            let from =
                |list| Some((digest.needed_from(cx, &pending, firing, (list, page.since))?, list));
            let (starts, lacking): (Vec<_>, Vec<_>) = lists.iter().filter_map(from).unzip();
            if lists.is_empty() || !lacking.is_empty() {
                let start = starts.into_iter().min().unwrap_or_default().max(page.since);
                let people = Vec::from_iter(lacking.iter().map(|list| list.unreached(cx)));
                needed.push((digest, start + digest.after, people));
            }
        }
        let since = needed.iter().map(|(_, due_at, _)| *due_at).min()?;
        // The failed receipts were another receiver's, so the fallback gets its own attempts.
        let origin = match page.origin {
            Origin::Outage { .. } => page.origin,
            Origin::FailedReceipt { .. } => {
                Origin::Outage { old_at: cx.state.now.wall, was_peer_unreachable: false }
            }
        };
        let page = OldPage { origin, stage: Stage::Due, since, ..page.clone() };
        let copies = needed.into_iter().flat_map(|(digest, _, people)| {
            let copy = labelled(cx, digest, &page, &people);
            let keys = digest.keys(&digest.current_receivers(cx));
            keys.into_iter().map(move |key| copy.under(key))
        });
        Some((page.since, copies.collect()))
    }

    /// Returns a page with the labels of its digest, if its key is that of one.
    pub(crate) fn in_digest(&self, cx: &Context<'_>, page: &OldPage) -> Option<OldPage> {
        Some(labelled(cx, self.find(&page.key)?, page, &[]))
    }

    /// Returns whether a page is for the fallback of a schedule, and is not worth waking it.
    pub(crate) fn declines(&self, cx: &Context<'_>, page: &OldPage) -> bool {
        let digest = self.find(&page.key);
        digest.is_some_and(|digest| digest.declines(cx, page.copy.hash, &page.copy.alert))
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
    /// receivers that select it for that group. Those come with the lists that have it.
    fn replacing<'a>(&'a self, cx: &Context<'_>, key: &Key) -> Vec<(&'a Digest, Vec<List>)> {
        let own = self.index_of(&key.receiver).map(|index| &self.digests[index]);
        let own = own.filter(|own| own.watched.is_empty()).map(|own| (own, Vec::new()));
        let watching = self.watchers(cx.state.config, key).into_iter();
        let watching = watching.map(|index| &self.digests[index]);
        let selecting = (watching.filter(|digest| digest.group_key != key.group_key))
            .map(|digest| (digest, digest.lists_of(cx, key, cx.state.now.wall)))
            .filter(|(_, lists)| !lists.is_empty());
        own.into_iter().chain(selecting).collect()
    }
}

fn labelled(cx: &Context<'_>, digest: &Digest, page: &OldPage, people: &[Unreached]) -> OldPage {
    OldPage {
        copy: digest.marker(cx)(page.copy.clone(), people),
        group_labels: digest_labels(&digest.failed),
        route_labels: Labels::empty(),
        ..page.clone()
    }
}
