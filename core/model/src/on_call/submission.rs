//! What a form of the web UI adds to its request, so that the change is made once, and only to the
//! state that the form showed.
//!
//! Nothing is stored for this. The ID of a submission becomes the ID of its record, so every member
//! that gets the same submission writes the same record.

use alloc::{collections::BTreeSet, sync::Arc};
use core::ops::Range;

use campana_base::{hash::Fingerprint, time::Timestamp};

/// A submitted form that acknowledges or escalates alerts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlertsSubmission {
    /// The ID of the submission, which becomes the ID of its record.
    pub id: Arc<str>,
    /// The IDs of the acknowledgements that the page showed.
    pub acknowledgements: BTreeSet<Arc<str>>,
}

/// A submitted form that takes a shift.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShiftSubmission {
    /// The ID of the submission, which becomes the ID of its override.
    pub id: Arc<str>,
    /// The period that the form showed. The user may have requested another.
    pub shift: Range<Timestamp>,
    /// The digest of the overrides in that period when the form loaded.
    pub digest: Fingerprint,
    /// When the form loaded, or the creation of the newest override if that was later.
    pub seen_at: Timestamp,
}
