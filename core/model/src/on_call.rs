//! Acknowledgements, escalations, schedules, heartbeats and maintenance windows: their records, and
//! the rules that the node and its readers share.

pub mod absence;
pub mod acknowledgement;
mod acknowledgements;
mod calendar;
mod contacts;
mod duty;
pub mod escalation;
pub mod hand_page;
pub mod heartbeat;
pub mod job_result;
mod maintenance;
pub mod manual;
pub mod message;
pub mod overlap;
mod overrides;
mod reach;
pub mod record;
pub mod responder;
mod roster;
pub mod rotation;
mod schedule;
pub mod settings;
mod shift_changes;
mod shortened;
mod steps;
pub mod store;
pub mod submission;
#[cfg(test)]
mod tests;
pub mod timeline;
pub mod typed_time;
pub mod warnings;

pub use self::{
    acknowledgement::{Acknowledgement, AcknowledgementDraft, AcknowledgementError},
    acknowledgements::Acknowledgements,
    contacts::Selected,
    duty::Duty,
    escalation::DueStep,
    hand_page::{HandPage, PageDraft, PageError, Paged},
    heartbeat::{Heartbeat, HeartbeatStatus, Heartbeats, JobSchedule, Period},
    job_result::JobReport,
    maintenance::{MaintenanceWindow, MaintenanceWindows, Occurrence},
    manual::{Escalated, EscalatedStep, EscalationDraft, EscalationError, ManualEscalation},
    overrides::{Override, OverrideDraft, OverrideError, Overrides},
    reach::Reach,
    roster::{Roster, Shift},
    schedule::{Contact, OnCallSchedule, OnCallTarget, Person, Schedules},
    settings::{AcknowledgementSettings, Escalation, EscalationStep, Per},
    store::OnCallStore,
    typed_time::{parse_printed_time, parse_shift_time},
};
pub use self::{steps::StepTable, store::OnCallSnapshot};
