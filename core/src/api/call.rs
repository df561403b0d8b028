//! Calls from the HTTP layer that change the node's state, and the node's replies.

use alloc::{boxed::Box, string::String, vec::Vec};

use super::{
    receiver_test::{Drill, Drilled, NoDrill},
    what_if::WhatIfAsk,
};
use crate::{alert::AlertBatch, silence, view::compared::Question};

/// A requested state change, decoded and validated as far as possible without the node's state.
#[derive(Clone, Debug)]
pub enum Call {
    /// `POST /api/v2/receivers/test`
    Drill(Box<Drill>),
    /// `DELETE /api/v2/silence/{id}`
    ExpireSilence(silence::Id),
    /// `POST /api/v2/alerts`
    PostAlerts(AlertBatch),
    /// `POST /api/v2/silences`
    PutSilence(Box<silence::Draft>),
    /// `POST /api/v2/silences/import`: each silence or its decoding error, in request order.
    PutSilences(Vec<Result<silence::Draft, String>>),
    /// `POST /-/reload`
    Reload {
        /// Whether to only report the changes without applying them.
        dry_run: bool,
    },
    /// `/api/v2/what-if`
    WhatIf(WhatIfAsk),
}

/// The node's reply to a [`Call`].
#[derive(Clone, Debug)]
pub enum Reply {
    /// The valid alerts were stored. Holds one error message per rejected alert, in request order.
    AlertsPosted(Vec<String>),
    /// The results of a receiver test, or the reason why it did not run.
    Drilled(Result<Vec<Drilled>, NoDrill>),
    /// The result of a reload dry run: the changes as JSON, or the error.
    Rehearsed(Result<String, String>),
    /// The change was applied but could not be written to disk. Holds the error message.
    NotStored(String),
    /// The result of a reload. After an error, the old configuration stays active.
    Reloaded(Result<(), String>),
    /// The new configuration is active, but has problems that would prevent notifications. Holds
    /// one warning per line.
    ReloadedWithWarnings(String),
    /// The silence was expired, or its ID is unknown.
    SilenceExpired(Result<(), silence::NotFound>),
    /// The ID of the created or updated silence, or the reason why it was rejected.
    SilencePut(Result<silence::Id, silence::SetError>),
    /// The ID or the error of each imported silence, in request order.
    SilencesPut(Vec<Result<silence::Id, String>>),
    /// The node is shutting down and accepts no more changes.
    Stopping,
    /// The status of a what-if job (`None` if its ID is unknown), or the reason why the request was
    /// rejected.
    WhatIf(Result<Option<Question>, String>),
}
