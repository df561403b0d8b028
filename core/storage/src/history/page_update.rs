//! A change of a page by hand, as history stores it.
//!
//! The page's own record has the labels and annotations of up to 100 alerts, and is written again
//! for each end. History has those alerts anyway, so it stores only their hashes.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};

use campana_base::time::Timestamp;
use campana_model::on_call::{
    HandPage,
    hand_page::{PageAlert, PageEndCause},
};
use serde::{Deserialize, Serialize};

/// Some alerts of a page by hand have begun or ended.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PageUpdate {
    /// The ID of the page.
    pub id: Arc<str>,
    /// The receiver that it was made for.
    pub receiver: Arc<str>,
    /// Its author.
    pub created_by: Arc<str>,
    /// When it was requested.
    pub created_at: Timestamp,
    /// Its summary, or the comment on its copies. Only [`PageChange::Created`] has it.
    pub text: Arc<str>,
    /// What has happened to the alerts.
    pub change: PageChange,
    /// The alerts that have changed.
    pub alerts: Vec<PageMember>,
    /// Whether the page has an open alert afterwards.
    pub is_open: bool,
}

/// One alert of a page, by hashes in the notification log.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct PageMember {
    /// The hash of the page's own alert.
    pub hash: u64,
    /// The hash of its original, if it is a copy.
    pub original: Option<u64>,
}

/// What has happened to some alerts of a page. Variants are only ever appended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum PageChange {
    /// Somebody has paged.
    Created,
    /// A peer has sent an open page from before this member's start. Only a replay needs that.
    Known,
    /// A request has resolved the page. Only the audit trail names its user.
    Resolved,
    /// Their acknowledgement has run out.
    AcknowledgementRanOut,
    /// Nobody has answered in time.
    Unanswered,
    /// A sender has resolved their originals.
    OriginalResolved,
    /// No sender has renewed their originals.
    OriginalExpired,
    /// Their originals had expired only on one member.
    Resumed,
    /// These copies, which have just begun, follow their originals. Only a replay needs that.
    Following,
}

impl PageUpdate {
    /// Returns the differences between two versions of a page. If there is no `old` one, whatever
    /// happened before `started_at` is no event.
    pub fn between(old: Option<&HandPage>, new: &HandPage, started_at: Timestamp) -> Vec<Self> {
        let mut by_change = BTreeMap::<PageChange, Vec<PageMember>>::new();
        for alert in &new.alerts {
            let before = old.and_then(|old| old.alert(alert.hash));
            let beginning = match before {
                Some(_) => None,
                None if new.created_at >= started_at => Some(PageChange::Created),
                None => alert.end().is_none().then_some(PageChange::Known),
            };
            let ending = match (before.and_then(PageAlert::end), alert.end()) {
                (None, Some(end)) if before.is_some() || end.at >= started_at => {
                    Some(PageChange::from(&end.cause))
                }
                (Some(_), None) => Some(PageChange::Resumed),
                _ => None,
            };
            let original = alert.original.map(|original| original.hash);
            let kind = beginning.filter(|_| alert.follows_original).map(|_| PageChange::Following);
            for change in [beginning, kind, ending].into_iter().flatten() {
                by_change
                    .entry(change)
                    .or_default()
                    .push(PageMember { hash: alert.hash, original });
            }
        }
        let updates = by_change.into_iter().map(|(change, alerts)| Self {
            id: new.id.clone(),
            receiver: new.receiver.clone(),
            created_by: new.created_by.clone(),
            created_at: new.created_at,
            text: if change == PageChange::Created { new.text.clone() } else { Arc::default() },
            change,
            alerts,
            is_open: change.is_beginning() || new.is_open(),
        });
        updates.collect()
    }
}

impl PageChange {
    /// Returns whether this is the first that a member learns of the alerts.
    pub const fn is_beginning(self) -> bool {
        matches!(self, Self::Created | Self::Known | Self::Following)
    }

    /// Returns the change as a keyword, and what happened to the page in words.
    pub const fn describe(self) -> (&'static str, &'static str) {
        match self {
            Self::Created | Self::Known | Self::Following => ("created", "created"),
            Self::Resolved => ("resolved", "ended: somebody resolved it"),
            Self::AcknowledgementRanOut => ("timeout", "ended: its acknowledgement ran out"),
            Self::Unanswered => ("unanswered", "ended: nobody answered within 24 hours"),
            Self::OriginalResolved => ("original-resolved", "ended: the original was resolved"),
            Self::OriginalExpired => {
                ("original-not-renewed", "ended: the original expired without being posted again")
            }
            Self::Resumed => ("resumed", "resumed: the original never stopped firing"),
        }
    }
}

impl From<&PageEndCause> for PageChange {
    fn from(cause: &PageEndCause) -> Self {
        match cause {
            PageEndCause::ResolvedBy(_) => Self::Resolved,
            PageEndCause::AcknowledgementRanOut => Self::AcknowledgementRanOut,
            PageEndCause::Unanswered => Self::Unanswered,
            PageEndCause::OriginalResolved => Self::OriginalResolved,
            PageEndCause::OriginalExpired => Self::OriginalExpired,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::detail::{Detail, Post, SinglePostHold};

    #[test]
    fn the_stored_samples_of_pages_and_single_posts_stay_readable() {
        let update = PageUpdate {
            id: "1-2".into(),
            receiver: "db".into(),
            created_by: "ann".into(),
            created_at: Timestamp::from_nanos(1),
            text: "help".into(),
            change: PageChange::Unanswered,
            alerts: [PageMember { hash: 7, original: Some(9) }].into(),
            is_open: true,
        };
        let following =
            Detail::Page(PageUpdate { change: PageChange::Following, ..update.clone() });
        let page = Detail::Page(update);
        let post = Post { hash: 7, times: (None, None), starts_at: Timestamp::from_nanos(1) };
        let samples: [(Detail, &[u8]); 4] = [
            (following, b"\x1a\x031-2\x02db\x03ann\x02\x04help\x08\x01\x07\x01\x09\x01"),
            (Detail::OpenPost(post, true), b"\x1c\x07\x00\x00\x02\x01"),
            (page, b"\x1a\x031-2\x02db\x03ann\x02\x04help\x04\x01\x07\x01\x09\x01"),
            (Detail::Hold(7, SinglePostHold::Lingering), b"\x1b\x07\x02"),
        ];
        for (detail, sample) in samples {
            assert_eq!(postcard::to_vec(&detail).expect("plain data"), sample);
            let read: Detail = postcard::from_bytes(sample).expect("it is readable");
            assert_eq!(alloc::format!("{read:?}"), alloc::format!("{detail:?}"));
        }
    }
}
