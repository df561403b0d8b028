//! The result of a submitted form, which the redirect passes to the page in its query.

use alloc::string::String;

use maud::{Markup, html};

use super::PATH;
use crate::ui::context::{About, link};

/// What a form has done to an override.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OverrideOutcome {
    Created,
    Ended,
    /// The override had ended before the form arrived.
    AlreadyEnded,
}

impl OverrideOutcome {
    /// Parses the query parameter `done`.
    pub(super) fn read(done: &str) -> Option<Self> {
        let all = [Self::Created, Self::Ended, Self::AlreadyEnded];
        all.into_iter().find(|outcome| outcome.as_str() == done)
    }

    /// Returns the link to the page that reports this for one schedule, or for all.
    pub(crate) fn link(self, about: About<'_>, schedule: Option<&str>) -> String {
        let schedule = schedule.map(|name| ("schedule", name));
        link(about, PATH, &[schedule.as_slice(), &[("done", self.as_str())]].concat())
    }

    pub(super) fn show(self) -> Markup {
        html! { p.card #outcome role="status" { b { @match self {
            Self::Created | Self::Ended => { "You " (self.as_str()) " an override." },
            Self::AlreadyEnded => "The override had already ended, so nothing was changed.",
        } } } }
    }

    const fn as_str(self) -> &'static str {
        match self {
            Self::Created => "created",
            Self::Ended => "ended",
            Self::AlreadyEnded => "already-ended",
        }
    }
}
