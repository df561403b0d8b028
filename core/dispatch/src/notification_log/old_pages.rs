//! Old pages: pages of resolved alerts that have left their groups and wait for a summary.
//!
//! Each has a stored record of its own, so that a change writes only that page. The pages of one
//! alert share its texts, in memory and on disk. They are local to this member.

mod record;
mod texts;

use alloc::{collections::BTreeMap, string::String, sync::Arc, vec::Vec};
use core::{cmp::Reverse, time::Duration};

use campana_base::{
    hash::xxh64_seeded,
    time::{Stamp, Timestamp},
};
use campana_integrations::NotificationAlert;
use campana_labels::{Labels, Severity};
use campana_model::nflog::{Entry, IntegrationSlot, Key, KeyKind};
use serde::{Deserialize, Serialize};

use self::texts::Texts;
use super::{Change, NotificationLog};

/// Maximum old pages of one integration, so that an outage of days has bounded memory. The least
/// important ones beyond it are abandoned. As many again can wait for a resolution or a receipt.
pub(crate) const OLD_PAGES_MAX: usize = 1000;

/// Maximum memory of all old pages together. Beyond it, the integration with the most abandons its
/// least important ones.
pub(crate) const OLD_PAGES_BYTES_MAX: usize = 32 << 20;

/// The memory of a page besides its strings: the page itself, and its nodes in the tables.
const PAGE_BYTES: usize = 400;

const _: () = assert!(size_of::<OldPage>() < PAGE_BYTES);

/// The page of a resolved alert that an integration has not got.
#[derive(Clone, Debug)]
pub(crate) struct OldPage {
    /// The key under which it was pending, which is that of a group or a digest.
    pub(crate) key: Key,
    /// The resolved alert.
    pub(crate) copy: NotificationAlert,
    pub(crate) group_labels: Labels,
    pub(crate) route_labels: Labels,
    /// Since when it has been pending.
    pub(crate) since: Timestamp,
    /// The mailboxes or phone numbers that lack it, ascending; none if all do.
    pub(crate) recipients: Vec<String>,
    pub(crate) origin: Origin,
    pub(crate) stage: Stage,
    /// The permanent error with which the service has refused it, although it accepts others.
    pub(crate) refusal: Option<Arc<str>>,
}

/// Why a page has left its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Origin {
    /// It was still undelivered at `old_at`.
    Outage {
        /// When the page became too old to stay in its group.
        old_at: Timestamp,
        /// Whether this member was down or lacked a peer's state, so that a peer may have delivered
        /// the page.
        was_peer_unreachable: bool,
    },
    /// The message of `sent_at` did not arrive. The next one is its last.
    FailedReceipt {
        /// The time of the message whose receipt reported the failure.
        sent_at: Timestamp,
    },
}

/// What an old page waits for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Stage {
    /// For a summary.
    Due,
    /// For the resolution of the summary with this group key and time, or else for its receipt.
    Sent {
        /// The group key of the summary.
        summary: String,
        /// When the summary's content was current, which identifies its message.
        at: Timestamp,
        /// Whether the summary's resolution has been sent.
        is_resolved: bool,
    },
    /// For a fallback receiver, because its last message did not arrive either.
    Exhausted,
}

/// The old pages of one integration, by their [IDs](OldPage::id).
type Pages = BTreeMap<u64, Arc<OldPage>>;

/// The old pages of all integrations. Clones are cheap (copy-on-write).
#[derive(Clone, Debug, Default)]
pub struct OldPages {
    /// No table is empty.
    by_integration: BTreeMap<IntegrationSlot, Arc<Pages>>,
    texts: Texts,
    /// The sum of [`OldPage::own_bytes`].
    own_bytes: usize,
}

/// The records that a start has read so far. A page and its text come in any order.
#[derive(Default)]
pub(super) struct StoredPages {
    /// Each with the ID of its text, unless its own record has that.
    pages: Vec<(OldPage, Option<u64>)>,
    texts: BTreeMap<u64, record::Text>,
}

/// Returns the ID of an alert's page in a group, which is the same on every member.
pub(crate) fn page_id(group_key: &str, hash: u64) -> u64 {
    xxh64_seeded(group_key.as_bytes(), hash)
}

impl OldPage {
    /// Returns the page of a stored record, without its texts, if the record is that of a page.
    pub(super) fn of_record(key: &Key, entry: &Entry) -> Option<Self> {
        record::id(key).and_then(|_| record::decode(key, entry)).map(|(page, _)| page)
    }

    /// Returns its ID. That of a sent page differs, so that a later firing does not replace it.
    pub(crate) fn id(&self) -> u64 {
        let id = page_id(&self.key.group_key, self.copy.hash);
        match &self.stage {
            Stage::Due | Stage::Exhausted => id,
            Stage::Sent { summary, .. } => xxh64_seeded(summary.as_bytes(), id),
        }
    }

    pub(crate) fn integration(&self) -> IntegrationSlot {
        IntegrationSlot::of(&self.key)
    }

    pub(crate) const fn is_sent(&self) -> bool {
        matches!(self.stage, Stage::Sent { .. })
    }

    /// Returns when it is abandoned.
    pub(crate) fn kept_until(&self, retention: Duration) -> Timestamp {
        self.copy.alert.ends_at.at + retention
    }

    /// Returns when it left its group.
    pub(crate) const fn became_old_at(&self) -> Timestamp {
        match self.origin {
            Origin::Outage { old_at, .. } => old_at,
            Origin::FailedReceipt { sent_at } => sent_at,
        }
    }

    /// Returns the same page for another key. A refusal concerns only the service that has made it.
    pub(crate) fn under(&self, key: Key) -> Self {
        Self { key, refusal: None, ..self.clone() }
    }

    /// Returns its memory, as if it shared its alert with no other page.
    pub(crate) fn bytes(&self) -> usize {
        self.own_bytes() + texts::bytes(&self.copy.alert)
    }

    fn own_bytes(&self) -> usize {
        let labels = self.group_labels.as_bytes().len() + self.route_labels.as_bytes().len();
        let recipients: usize = self.recipients.iter().map(String::len).sum();
        let refusal = self.refusal.as_ref().map_or(0, |error| error.len());
        PAGE_BYTES + self.key.group_key.len() + labels + recipients + refusal
    }

    /// Returns its alert as a page has it.
    pub(crate) fn as_firing(&self) -> NotificationAlert {
        let mut copy = NotificationAlert { resolved: false, ..self.copy.clone() };
        copy.alert.ends_at = Stamp::ZERO;
        copy
    }

    /// Returns a value by which the most severe and then the newest page comes first.
    pub(crate) fn rank(&self) -> impl Ord + use<> {
        let alert = &self.copy.alert;
        (Severity::of(&alert.labels), Reverse((alert.ends_at.at, alert.starts_at.at)))
    }
}

impl OldPages {
    /// Returns the integrations that have any.
    pub(crate) fn integrations(&self) -> impl Iterator<Item = &IntegrationSlot> {
        self.by_integration.keys()
    }

    /// Returns the pages of one integration.
    pub(crate) fn of(
        &self,
        integration: &IntegrationSlot,
    ) -> impl Iterator<Item = &Arc<OldPage>> + use<'_> {
        self.by_integration.get(integration).into_iter().flat_map(|pages| pages.values())
    }

    /// Returns the page of an alert that has not been sent under a key.
    pub(crate) fn unsent(&self, key: &Key, hash: u64) -> Option<&Arc<OldPage>> {
        self.by_integration.get(&IntegrationSlot::of(key))?.get(&page_id(&key.group_key, hash))
    }

    /// Returns the pages of all integrations.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Arc<OldPage>> {
        self.by_integration.values().flat_map(|pages| pages.values())
    }

    /// Returns the labels of the alerts that wait for a summary or its resolution.
    pub fn alerts(&self) -> impl Iterator<Item = &Labels> {
        self.iter().map(|page| &page.copy.alert.labels)
    }

    /// Returns the memory of all pages and their alerts.
    pub(crate) const fn bytes(&self) -> usize {
        self.own_bytes + self.texts.bytes()
    }

    /// Returns the keys of all records, for a checkpoint.
    pub fn record_keys(&self) -> impl Iterator<Item = Key> {
        self.iter().map(|page| record::key(page)).chain(self.texts.ids().map(record::text_key))
    }

    /// Returns the record to store under a key, if that is the key of a page or of a text.
    #[inline]
    pub fn record(&self, key: &Key, retention: Duration) -> Option<Entry> {
        if let Some(id) = record::text_id(key) {
            return Some(self.texts.get(id).map_or_else(record::removal, record::encode_text));
        }
        let id = record::id(key)?;
        let page =
            self.by_integration.get(&IntegrationSlot::of(key)).and_then(|pages| pages.get(&id));
        Some(page.map_or_else(record::removal, |page| record::encode(page, retention)))
    }

    /// Adds a page. Returns the texts that have thereby come or gone.
    fn insert(&mut self, mut page: OldPage) -> [Option<u64>; 2] {
        let added = self.texts.share(&mut page.copy.alert);
        self.own_bytes += page.own_bytes();
        let pages = self.by_integration.entry(IntegrationSlot::of(&page.key)).or_default();
        let replaced = Arc::make_mut(pages).insert(page.id(), Arc::new(page));
        [added, replaced.and_then(|replaced| self.release(&replaced))]
    }

    /// Accounts for a page that has left its table. Returns its text if no other page has that.
    fn release(&mut self, page: &OldPage) -> Option<u64> {
        self.own_bytes -= page.own_bytes();
        self.texts.release(&page.copy.alert)
    }
}

impl StoredPages {
    /// Takes a stored record if it is that of an old page or of a text, and returns whether it is.
    #[inline]
    pub(super) fn take(&mut self, key: &Key, entry: &Entry) -> bool {
        if let Some(id) = record::text_id(key) {
            self.texts.extend(record::decode_text(entry).map(|text| (id, text)));
        } else if record::id(key).is_some() {
            self.pages.extend(record::decode(key, entry));
        } else {
            return false;
        }
        true
    }
}

impl NotificationLog {
    /// Returns the pages of resolved alerts that have left their groups, for all integrations.
    pub const fn old_pages(&self) -> &OldPages {
        &self.old_pages
    }

    /// Continues with the old pages of the last run.
    pub(super) fn restore_old_pages(&mut self, StoredPages { pages, texts }: StoredPages) {
        for (mut page, text_id) in pages {
            let text = text_id.and_then(|id| texts.get(&id));
            if let Some(text) = text {
                page.copy.alert.annotations = text.annotations.clone();
                page.copy.alert.generator_url = text.generator_url.clone();
            }
            let changed = self.old_pages.insert(page);
            // The next record of the page will refer to its text, so the disk must have that.
            if text.is_none() {
                self.note_texts(changed);
            }
        }
    }

    fn note_texts(&mut self, ids: impl IntoIterator<Item = Option<u64>>) {
        let keys = ids.into_iter().flatten().map(record::text_key);
        self.changes.extend(keys.map(|key| (key, Change::Local)));
    }

    /// Adds an old page. The firings of an alert that flaps become one page, of the last firing.
    pub(crate) fn add_old_page(&mut self, mut page: OldPage) {
        debug_assert!(page.copy.resolved, "a summary would call a firing alert over");
        debug_assert!(
            matches!(page.key.kind(), KeyKind::Group | KeyKind::Digest),
            "only a group or a digest says who inherits a page"
        );
        if let Some(known) = self.old_pages.unsent(&page.key, page.copy.hash)
            && known.stage == Stage::Due
            && !page.is_sent()
        {
            if page.stage == Stage::Exhausted {
                return;
            }
            page.since = page.since.min(known.since);
            if known.copy.alert.ends_at.at > page.copy.alert.ends_at.at {
                page.copy = known.copy.clone();
            }
            if known.recipients.is_empty() {
                page.recipients.clear();
            } else if !page.recipients.is_empty() {
                page.recipients.extend_from_slice(&known.recipients);
                page.recipients.sort_unstable();
                page.recipients.dedup();
            }
        }
        let key = record::key(&page);
        let [added, removed] = self.old_pages.insert(page);
        self.note_texts([added]);
        self.changes.push_back((key, Change::Local));
        self.note_texts([removed]);
    }

    /// Removes an old page, unless another one has replaced it.
    pub(crate) fn remove_old_page(&mut self, page: &Arc<OldPage>) {
        let integration = IntegrationSlot::of(&page.key);
        let Some(pages) = self.old_pages.by_integration.get_mut(&integration) else { return };
        if pages.get(&page.id()).is_some_and(|stored| Arc::ptr_eq(stored, page)) {
            Arc::make_mut(pages).remove(&page.id());
            if pages.is_empty() {
                self.old_pages.by_integration.remove(&integration);
            }
            self.changes.push_back((record::key(page), Change::Local));
            let removed = self.old_pages.release(page);
            self.note_texts([removed]);
        }
    }

    /// Sets or clears the refusal of an old page, unless another page has replaced it.
    pub(crate) fn set_refusal(&mut self, page: &Arc<OldPage>, refusal: Option<Arc<str>>) {
        let pages = self.old_pages.by_integration.get(&IntegrationSlot::of(&page.key));
        let stored = pages.and_then(|pages| pages.get(&page.id()));
        if page.refusal != refusal && stored.is_some_and(|stored| Arc::ptr_eq(stored, page)) {
            self.add_old_page(OldPage { refusal, ..(**page).clone() });
        }
    }

    /// Gives old pages the keys of their integrations in another configuration, or of those that
    /// replace them. A page without `destinations` stays.
    pub(super) fn move_old_pages(&mut self, destinations: impl Fn(&Key) -> Vec<Key>) {
        let all = self.old_pages.iter();
        let mut moves = Vec::from_iter(all.map(|page| (page.clone(), destinations(&page.key))));
        moves.retain(|(_, keys)| !keys.is_empty());
        // All are removed first, because one move's source can be another's destination.
        for (page, _) in &moves {
            self.remove_old_page(page);
        }
        for (page, keys) in moves {
            for key in keys {
                self.add_old_page(page.under(key));
            }
        }
    }
}
