//! What a form of the web UI adds to its request, so that the change is made once, and only to the
//! state that the form showed.
//!
//! Nothing is stored for this. The ID of a submission becomes the ID of its record, so every member
//! that gets the same submission writes the same record.

use alloc::{collections::BTreeSet, sync::Arc};
use core::ops::Range;

use crate::{hash::Fingerprint, time::Timestamp};

/// A submitted form that acknowledges or escalates alerts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct AlertsSubmission {
    pub(crate) id: Arc<str>,
    /// The IDs of the acknowledgements that the page showed.
    pub(crate) acknowledgements: BTreeSet<Arc<str>>,
}

/// A submitted form that takes a shift.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ShiftSubmission {
    pub(crate) id: Arc<str>,
    /// The period that the form showed. The user may have requested another.
    pub(crate) shift: Range<Timestamp>,
    /// The digest of the overrides in that period when the form loaded.
    pub(crate) digest: Fingerprint,
    /// When the form loaded, or the creation of the newest override if that was later.
    pub(crate) seen_at: Timestamp,
}
