//! Acknowledgements, escalations, heartbeats and maintenance windows: their records, and the rules
//! that the node and its readers share.

pub(crate) mod acknowledgement;
mod acknowledgements;
pub(crate) mod escalation;
pub(crate) mod heartbeat;
mod maintenance;
pub(crate) mod message;
pub(crate) mod record;
pub(crate) mod settings;
pub(crate) mod store;
#[cfg(test)]
mod tests;

pub(crate) use self::store::{OnCallSnapshot, OnCallStore};
pub use self::{
    acknowledgement::{Acknowledgement, AcknowledgementDraft, AcknowledgementError},
    acknowledgements::Acknowledgements,
    escalation::DueStep,
    heartbeat::{BeatError, Heartbeat, HeartbeatStatus, Heartbeats},
    maintenance::{MaintenanceWindow, MaintenanceWindows, Occurrence},
    settings::{AcknowledgementSettings, Escalation, EscalationStep},
};
