//! Acknowledgements, escalations, schedules, heartbeats and maintenance windows: their records, and
//! the rules that the node and its readers share.

pub(crate) mod absence;
pub(crate) mod acknowledgement;
mod acknowledgements;
mod calendar;
mod duty;
pub(crate) mod escalation;
pub(crate) mod heartbeat;
pub(crate) mod job_result;
mod maintenance;
pub(crate) mod manual;
pub(crate) mod message;
pub(crate) mod overlap;
mod overrides;
mod reach;
pub(crate) mod record;
pub(crate) mod responder;
mod roster;
pub(crate) mod rotation;
mod schedule;
pub(crate) mod settings;
mod shift_changes;
mod shortened;
mod steps;
pub(crate) mod store;
pub(crate) mod submission;
#[cfg(test)]
mod tests;
pub(crate) mod timeline;
pub(crate) mod typed_time;

pub use self::{
    acknowledgement::{Acknowledgement, AcknowledgementDraft, AcknowledgementError},
    acknowledgements::Acknowledgements,
    duty::Duty,
    escalation::DueStep,
    heartbeat::{Heartbeat, HeartbeatStatus, Heartbeats, JobSchedule, Period},
    job_result::JobReport,
    maintenance::{MaintenanceWindow, MaintenanceWindows, Occurrence},
    manual::{Escalated, EscalatedStep, EscalationDraft, EscalationError, ManualEscalation},
    overrides::{Override, OverrideDraft, OverrideError, Overrides},
    roster::{Roster, Shift},
    schedule::{OnCallSchedule, OnCallTarget, Person, Schedules},
    settings::{AcknowledgementSettings, Escalation, EscalationStep},
    store::OnCallStore,
    typed_time::{parse_printed_time, parse_shift_time},
};
pub(crate) use self::{
    reach::Reach, responder::Responders, steps::StepTable, store::OnCallSnapshot,
};
