//! Pagination of long lists.

use alloc::{collections::BTreeSet, format, string::String, vec::Vec};

use maud::{Html, html};

/// Maximum alerts of one group on one page, about 400 bytes each. The rest is paginated with the
/// same page size.
pub(crate) const PAGE_ALERTS_MAX: usize = 40;

/// Maximum alerts that the forms for silences and acknowledgements list as affected.
pub(crate) const PREVIEW_ALERTS_MAX: usize = 20;

/// One page of a list.
#[derive(Clone, Copy, Debug)]
pub(super) struct Part {
    /// The page number, starting at 1.
    pub(super) page: usize,
    /// The number of pages.
    pub(super) pages: usize,
    size: usize,
    len: usize,
}

impl Part {
    /// Selects a page of a list of `len` items. The page number is clamped to the valid range.
    pub(super) fn new(page: usize, len: usize, size: usize) -> Self {
        let pages = len.div_ceil(size).max(1);
        Self { page: page.clamp(1, pages), pages, size, len }
    }

    /// Returns the index of the page's first item.
    pub(super) fn start(self) -> usize {
        ((self.page - 1) * self.size).min(self.len)
    }

    /// Returns the index after the page's last item.
    pub(super) fn end(self) -> usize {
        (self.start() + self.size).min(self.len)
    }

    /// Returns the items of the page.
    pub(super) fn of<T>(self, items: &[T]) -> &[T] {
        items.get(self.start()..self.end()).unwrap_or_default()
    }

    /// Renders the links to the previous and next page of the list at `base`.
    pub(super) fn nav(self, base: &str) -> Html {
        let sign = if base.contains('?') { '&' } else { '?' };
        let to = |page: usize| format!("{base}{sign}page={page}");
        html! {
            @if self.pages > 1 {
                nav.paging aria-label="Pagination" {
                    @if self.page > 1 { a.btn rel="prev" href=(to(self.page - 1)) { "Previous" } }
                    span { "Page " (self.page) " of " (self.pages) }
                    @if self.page < self.pages {
                        a.btn rel="next" href=(to(self.page + 1)) { "Next" }
                    }
                }
            }
        }
    }
}

/// Returns those of the comma-separated keys in `asked` that are among the keys of `all` rows. The
/// script asks for the rows that have left its page, to tell a moved one from a removed one.
pub(super) fn still_listed<Key: AsRef<str>>(
    asked: &str,
    all: impl Iterator<Item = Key>,
) -> Option<String> {
    if asked.is_empty() {
        return None;
    }
    let asked = BTreeSet::from_iter(asked.split(','));
    let found = all.filter_map(|key| asked.get(key.as_ref()).copied());
    Some(Vec::from_iter(found).join(","))
}
