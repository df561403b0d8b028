//! Classifies violations by their effect on the people who are notified.

use super::Violation;

/// The effect of a violation, from the worst to the mildest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Harm {
    /// The run was aborted: by a panic, a failed assertion or the loss of confirmed data.
    Aborted,
    /// A page was still missing five minutes after it was due; see `lost_page`.
    LostPage,
    /// A page was missing at the deadline of an exact invariant. It may never have arrived.
    LatePage,
    /// A page was sent too early or without a cause, or kept ringing.
    NeedlessPage,
    /// A resolution was false, late or missing.
    Resolution,
    /// A notification was sent again, or exceeded a limit.
    Duplicate,
    /// Anything else, such as a wrong `notification_reason`.
    Other,
}

/// The harm of the checks whose names begin with a text. The first match applies.
const BY_NAME: [(&str, Harm); 40] = [
    ("operation: the run completes", Harm::Aborted),
    ("lost page:", Harm::LostPage),
    ("calls: a due alert", Harm::LatePage),
    ("calls: due again", Harm::LatePage),
    ("comparison:", Harm::LatePage),
    ("contact lists: a due", Harm::LatePage),
    ("delivery:", Harm::LatePage),
    ("escalation: a due step", Harm::LatePage),
    ("fallback: an overdue", Harm::LatePage),
    ("flush:", Harm::LatePage),
    ("group status: the next incident", Harm::LatePage),
    ("heartbeats: a gap", Harm::LatePage),
    ("manual: it goes", Harm::LatePage),
    ("pages: a due page", Harm::LatePage),
    ("receipts: a lost page", Harm::LatePage),
    ("replacement:", Harm::LatePage),
    ("schedules:", Harm::LatePage),
    ("answers: an answer acknowledges", Harm::NeedlessPage),
    ("calls: none", Harm::NeedlessPage),
    ("contact lists: only", Harm::NeedlessPage),
    ("escalation:", Harm::NeedlessPage),
    ("fallback:", Harm::NeedlessPage),
    ("false page:", Harm::NeedlessPage),
    ("group wait:", Harm::NeedlessPage),
    ("heartbeats:", Harm::NeedlessPage),
    ("manual:", Harm::NeedlessPage),
    ("memory:", Harm::NeedlessPage),
    ("muting:", Harm::NeedlessPage),
    ("pages:", Harm::NeedlessPage),
    ("withdrawal: an acknowledged", Harm::NeedlessPage),
    ("withdrawal: an ended", Harm::NeedlessPage),
    ("group status: a firing group", Harm::Resolution),
    ("group status: no group begins", Harm::Resolution),
    ("contact lists: a sent entry", Harm::Resolution),
    ("resolution:", Harm::Resolution),
    ("answers: one notice", Harm::Duplicate),
    ("calls: they do not overlap", Harm::Duplicate),
    ("duplicates:", Harm::Duplicate),
    ("limit:", Harm::Duplicate),
    ("receipts:", Harm::Duplicate),
];

impl Harm {
    /// All kinds, from the worst to the mildest.
    pub const ALL: [Self; 7] = [
        Self::Aborted,
        Self::LostPage,
        Self::LatePage,
        Self::NeedlessPage,
        Self::Resolution,
        Self::Duplicate,
        Self::Other,
    ];

    /// Returns the name in reports and in the list of known failures.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Aborted => "aborted",
            Self::LostPage => "lost-page",
            Self::LatePage => "late-page",
            Self::NeedlessPage => "needless-page",
            Self::Resolution => "resolution",
            Self::Duplicate => "duplicate",
            Self::Other => "other",
        }
    }

    /// Returns whether the cause must be fixed, and cannot be listed as a known failure.
    pub const fn is_fatal(self) -> bool {
        matches!(self, Self::Aborted | Self::LostPage)
    }

    /// Returns whether a page was reported as missing.
    pub const fn is_missing_page(self) -> bool {
        matches!(self, Self::LostPage | Self::LatePage)
    }
}

impl Violation {
    /// Returns the effect on the people who are notified.
    pub fn harm(&self) -> Harm {
        BY_NAME.iter().find(|it| self.name.starts_with(it.0)).map_or(Harm::Other, |it| it.1)
    }
}
