//! The request for a page, its result, and the reasons to refuse it.

use alloc::{format, sync::Arc};

use thiserror::Error;

use super::HAND_PAGES_MAX;
use crate::on_call::acknowledgement::ACKNOWLEDGEMENT_AUTHOR_BYTES_MAX;

/// The maximum length of a page's summary. A longer one is rejected.
pub const PAGE_TEXT_CHARS_MAX: usize = 1000;

/// The maximum number of unanswered pages of one receiver. More are rejected.
pub const UNANSWERED_PAGES_MAX: usize = 20;

/// A page with a text, as it was requested.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PageDraft {
    /// The receiver to page.
    pub receiver: Arc<str>,
    /// What the receiver is told.
    pub summary: Arc<str>,
    /// The author.
    pub created_by: Arc<str>,
    /// The ID of the form that has sent it, if one has. A form makes one page, however often it is
    /// sent.
    #[doc(hidden)]
    pub form_id: Option<Arc<str>>,
}

/// The result of a request for a page.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Paged {
    /// The ID of the page.
    pub id: Arc<str>,
    /// Its receiver.
    pub receiver: Arc<str>,
    /// The person whom that receiver pages, if it pages one.
    pub person: Option<Arc<str>>,
}

/// Why a page is rejected.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum PageError {
    /// It has no author.
    #[error("a page needs an author")]
    NoAuthor,
    /// The name of its author has this many bytes, which is more than the limit.
    #[error("the author is too long: {0} bytes; the limit is {ACKNOWLEDGEMENT_AUTHOR_BYTES_MAX}")]
    AuthorTooLong(usize),
    /// Its summary is empty.
    #[error("a page needs a summary that says what is wrong")]
    NoText,
    /// Its summary has this many characters, which is more than the limit.
    #[error("the summary is too long: {0} characters; the limit is {PAGE_TEXT_CHARS_MAX}")]
    TextTooLong(usize),
    /// The configuration has no receiver of this name.
    #[error(
        "no receiver is named {name:?}; {}",
        nearest.as_ref().map_or("name one of the configuration's receivers".into(), |nearest| {
            format!("the nearest name is {nearest:?}")
        })
    )]
    UnknownReceiver {
        /// The requested name.
        name: Arc<str>,
        /// The most similar name of a receiver that can be paged, if there is any.
        nearest: Option<Arc<str>>,
    },
    /// The receiver has neither an integration nor an `on_call` key.
    #[error("receiver {0:?} notifies nobody; name one with an integration or on_call")]
    EmptyReceiver(Arc<str>),
    /// No integration of the receiver, or of its person on call, can address the page.
    #[error(
        "receiver {0:?} cannot deliver this page: with the page's labels, its destination would be \
         empty or invalid; page another receiver"
    )]
    NoDestination(Arc<str>),
    /// The receiver has the maximum number of unanswered pages.
    #[error(
        "receiver {0:?} has {UNANSWERED_PAGES_MAX} unanswered pages, which is the limit; resolve \
         some, or page another receiver"
    )]
    TooManyUnanswered(Arc<str>),
    /// The maximum number of pages is stored.
    #[error(
        "{HAND_PAGES_MAX} pages are stored, which is the limit; each expires five days after its \
         end"
    )]
    TooMany,
}

impl PageDraft {
    /// Creates a draft.
    pub const fn new(receiver: Arc<str>, summary: Arc<str>, created_by: Arc<str>) -> Self {
        Self { receiver, summary, created_by, form_id: None }
    }

    /// Checks that the draft has an author and a summary, and that neither is too long.
    #[doc(hidden)]
    pub fn check_texts(&self) -> Result<(), PageError> {
        let length = self.summary.chars().count();
        if self.created_by.trim().is_empty() {
            Err(PageError::NoAuthor)
        } else if self.created_by.len() > ACKNOWLEDGEMENT_AUTHOR_BYTES_MAX {
            Err(PageError::AuthorTooLong(self.created_by.len()))
        } else if self.summary.trim().is_empty() {
            Err(PageError::NoText)
        } else if length > PAGE_TEXT_CHARS_MAX {
            Err(PageError::TextTooLong(length))
        } else {
            Ok(())
        }
    }
}

impl Paged {
    #[doc(hidden)]
    pub const fn new(id: Arc<str>, receiver: Arc<str>, person: Option<Arc<str>>) -> Self {
        Self { id, receiver, person }
    }
}
