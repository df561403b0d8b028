//! Queries: the reads of the node's state that GET requests ask for.

use alloc::{boxed::Box, string::String, sync::Arc, vec::Vec};

use campana_base::time::Timestamp;
use campana_config::access::Actor;
use campana_labels::Matcher;
use campana_model::silence::{Draft, States};
use campana_snapshot::{AlertFilter, View, noise::Clock};
use campana_storage::{history::StoredHistory, persist::LazyFile};

use super::{acknowledgements, history::HistoryQuery, schedules::ScheduleQuery, site::Site};
use crate::ui::{Asset, Page, RefusedForm};

/// A read of the node's state, evaluated on a view.
#[derive(Clone, Debug)]
pub struct Query {
    pub(super) kind: QueryKind,
    pub(super) handler: &'static str,
    /// The foreign origin that may read the response, if any.
    pub(super) allowed: Option<String>,
    /// The history files that the query needs.
    pub(super) history: Option<Vec<LazyFile>>,
    /// The sender, if access rules were applied to the request.
    pub(super) actor: Option<Arc<Actor>>,
    /// The form that a page shows again.
    pub(super) refused_form: Option<Box<RefusedForm>>,
}

impl Query {
    /// Returns the history directory and the earliest time that the query needs, or `None` if it
    /// needs no history. Pass the files to [`with_history`](Self::with_history).
    pub fn wants_history<'a>(
        &self,
        site: &'a Site,
        now: Timestamp,
    ) -> Option<(&'a str, Timestamp)> {
        match &self.kind {
            QueryKind::History(query) => Some((&site.storage, query.since(now))),
            QueryKind::Schedules(query) if !site.storage.is_empty() => {
                Some((&site.storage, query.since(now)?))
            }
            QueryKind::Page(page, zone, _) if !site.storage.is_empty() => {
                Some((&site.storage, page.wants_history(now, zone)?))
            }
            _ => None,
        }
    }

    /// Returns whether the response depends on the runtime's HTTP metrics.
    pub const fn wants_traffic(&self) -> bool {
        matches!(self.kind, QueryKind::Metrics(_) | QueryKind::Page(..))
    }

    /// Attaches history files, as names and contents in the order of their numbers.
    #[must_use]
    pub fn with_history(self, files: Vec<(String, Vec<u8>)>) -> Self {
        self.with_lazy_history(files.into_iter().map(LazyFile::in_memory).collect())
    }

    /// As [`with_history`](Self::with_history), with files that are read on demand.
    #[must_use]
    pub fn with_lazy_history(mut self, files: Vec<LazyFile>) -> Self {
        self.history = Some(files);
        self
    }

    /// Returns the history files, marked as current if the server is recording.
    pub(super) fn history_files(&self, view: &View, now: Timestamp) -> StoredHistory {
        let is_what_if_running = view.what_if.as_ref().is_some_and(|job| job.answer.is_none());
        let mut files =
            StoredHistory::new(self.history.clone().unwrap_or_default(), is_what_if_running);
        if view.is_recording {
            files.mark_live(now);
        }
        files
    }
}

/// The resource that a query reads.
#[derive(Clone, Debug)]
pub(super) enum QueryKind {
    Acknowledgement(String),
    Acknowledgements(acknowledgements::Filter),
    Alerts(AlertFilter),
    Groups(AlertFilter),
    /// The metric families to return; all of them if the list is empty.
    Metrics(Vec<String>),
    Ready {
        /// Whether the response has a body.
        has_body: bool,
    },
    HandPages,
    Health,
    Heartbeats,
    MaintenanceWindows,
    History(Box<HistoryQuery>),
    Receivers(Vec<Matcher>),
    Schedules(ScheduleQuery),
    Silence(String),
    Silences(States, Vec<Matcher>),
    Status,
    WhoAmI,
    /// A web UI page, the user's time zone, and the link prefix.
    Page(Box<Page>, Clock, String),
    /// A static asset. It is served as a query because query responses are compressed.
    Asset(Asset),
    Explain(String),
    /// The notifications that a silence would suppress.
    Forecast(Box<Draft>),
}
