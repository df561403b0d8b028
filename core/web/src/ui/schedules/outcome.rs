//! The result of a submitted form, which the redirect passes to the page in its query.

use alloc::string::String;

use maud::{Html, html};

use super::PATH;
use crate::ui::context::{About, link};

/// What a form has done to an override.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum OverrideOutcome {
    /// Holds the ID of the new override.
    Created(String),
    Ended,
    /// The override had ended before the form arrived.
    AlreadyEnded,
}

impl OverrideOutcome {
    /// Parses the query parameters `done` and `id`.
    pub(super) fn read(done: &str, id: Option<String>) -> Option<Self> {
        let all = [Self::Created(id.unwrap_or_default()), Self::Ended, Self::AlreadyEnded];
        all.into_iter().find(|outcome| outcome.as_str() == done)
    }

    /// Returns the link to the page that reports this for one schedule, or for all.
    pub(crate) fn link(&self, about: About<'_>, schedule: Option<&str>) -> String {
        let schedule = schedule.map(|name| ("schedule", name));
        let id = if let Self::Created(id) = self { Some(("id", &**id)) } else { None };
        let query = [schedule.as_slice(), &[("done", self.as_str())], id.as_slice()];
        link(about, PATH, &query.concat())
    }

    pub(super) fn show(&self) -> Html {
        html! { p.card #outcome role="status" { b { @match self {
            Self::Created(_) | Self::Ended => { "You " (self.as_str()) " an override." },
            Self::AlreadyEnded => "The override had already ended, so nothing was changed.",
        } } } }
    }

    const fn as_str(&self) -> &'static str {
        match self {
            Self::Created(_) => "created",
            Self::Ended => "ended",
            Self::AlreadyEnded => "already-ended",
        }
    }
}
