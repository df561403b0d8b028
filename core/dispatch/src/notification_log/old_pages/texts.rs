//! The labels, annotations and generator URLs of old pages. Each is kept once, however many
//! integrations lack its alert.

use campana_base::{cow_slab::Sorted, hash::xxh64_seeded};
use campana_model::alert::Alert;

/// The memory of a text besides its strings.
const TEXT_BYTES: usize = 200;

/// The texts that pages have, by their [IDs](id). Clones are cheap (copy-on-write).
#[derive(Clone, Debug, Default)]
pub(super) struct Texts {
    by_id: Sorted<u64, Shared>,
    bytes: usize,
}

#[derive(Clone, Debug)]
struct Shared {
    /// An alert with the text. Its times mean nothing.
    alert: Alert,
    pages: usize,
}

impl Texts {
    pub(super) const fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = u64> {
        self.by_id.iter().map(|(id, _)| *id)
    }

    /// Returns an alert with the text that has an ID.
    pub(super) fn get(&self, id: u64) -> Option<&Alert> {
        self.by_id.get(&id).map(|shared| &shared.alert)
    }

    /// Lets the alert of a new page use the known copy of its text. Returns the ID of a new text.
    pub(super) fn share(&mut self, alert: &mut Alert) -> Option<u64> {
        let id = id(alert);
        let known = self.by_id.get(&id);
        let others = known.map_or(0, |known| known.pages);
        match known {
            Some(Shared { alert: known, .. }) => {
                alert.labels = known.labels.clone();
                alert.annotations = known.annotations.clone();
                alert.generator_url = known.generator_url.clone();
            }
            None => self.bytes += bytes(alert),
        }
        self.by_id.put(id, Shared { alert: alert.clone(), pages: others + 1 }, |_, _| true);
        (others == 0).then_some(id)
    }

    /// Takes the alert of a page that has ended. Returns the ID of a text that ends with it.
    pub(super) fn release(&mut self, alert: &Alert) -> Option<u64> {
        let id = id(alert);
        let shared = self.by_id.remove(&id).expect("every page has shared its text");
        if shared.pages > 1 {
            self.by_id.put(id, Shared { pages: shared.pages - 1, ..shared }, |_, _| true);
            return None;
        }
        self.bytes -= bytes(alert);
        Some(id)
    }
}

/// Returns the ID of an alert's text.
pub(super) fn id(alert: &Alert) -> u64 {
    parts(alert).into_iter().fold(0, |id, part| xxh64_seeded(part, id))
}

/// Returns the memory of an alert's text.
pub(super) fn bytes(alert: &Alert) -> usize {
    TEXT_BYTES + parts(alert).into_iter().map(<[u8]>::len).sum::<usize>()
}

fn parts(alert: &Alert) -> [&[u8]; 3] {
    [alert.labels.as_bytes(), alert.annotations.as_bytes(), alert.generator_url.as_bytes()]
}
