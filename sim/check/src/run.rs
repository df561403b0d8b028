//! The observations of a played schedule, as plain data.

mod timeline;

use std::sync::Arc;

use crate::schedule::{Attempt, Contact, PageRequest, Recipient, Response, Role, Schedule};

/// A schedule and everything that the webhooks, the clients and the logs saw of it.
#[derive(Clone, Debug)]
pub struct Run<'a> {
    /// The schedule.
    pub schedule: &'a Schedule,
    /// The requests of groups and digests to all webhooks, in order.
    pub attempts: Vec<Attempt>,
    /// The requests with a summary of old pages or its resolution, in order.
    pub old_summaries: Vec<Attempt>,
    /// The result of each silence of the schedule.
    pub silences: Vec<Receipt>,
    /// The result of each acknowledgement of the schedule.
    pub acknowledgements: Vec<Receipt>,
    /// The result of each manual escalation of the schedule.
    pub escalations: Vec<EscalationReceipt>,
    /// The results of the requests about each page by hand.
    pub pages: Vec<PageReceipt>,
    /// The alerts of the requests that have a page or go to a recipient of pages, in order.
    pub page_attempts: Vec<PageAttempt>,
    /// The alerts of the requests to the team with contact lists, in order.
    pub contact_attempts: Vec<ContactAttempt>,
    /// The replies that the members have logged.
    pub replies: Vec<Reply>,
    /// The time and the webhook of each SMS that is the notice of an acknowledgement.
    pub notices: Vec<(f64, usize)>,
    /// The result of the rota's override.
    pub substitute: Receipt,
    /// The log events of level error, each with its time by the member's clock, and the member.
    pub errors: Vec<(f64, usize, LoggedError)>,
    /// The flushes that the members have logged.
    pub flushes: Vec<Flush>,
    /// A difference between the members that remained after the run.
    pub disagreement: Option<String>,
    /// The digest of the trace, which is the same whenever the schedule is played.
    pub digest: u64,
}

/// The responses to the requests for a silence, an acknowledgement or an override.
#[derive(Clone, Copy, Debug, Default)]
pub struct Receipt {
    /// Whether its creation was requested and not refused.
    pub may_exist: bool,
    /// Whether its creation got status 200.
    pub is_confirmed: bool,
    /// When its expiry was requested.
    pub expired_at: Option<f64>,
    /// Whether its expiry got status 200.
    pub is_expiry_confirmed: bool,
}

/// The response to a manual escalation.
#[derive(Clone, Debug, Default)]
pub struct EscalationReceipt {
    /// Whether it was requested and not refused.
    pub may_exist: bool,
    /// The steps that a response with status 200 lists: the index of an alert, if the schedule has
    /// it, and a receiver.
    pub steps: Vec<(Option<usize>, String)>,
}

/// The responses to the requests about a page by hand.
#[derive(Clone, Debug, Default)]
pub struct PageReceipt {
    /// Those to its creation and, as its expiry, to its resolution.
    pub page: Receipt,
    /// Those to its answer and to the take-back.
    pub answer: Receipt,
    /// The alerts that the response lists as copied.
    pub originals: Vec<usize>,
    /// The requests that were refused.
    pub refused: Vec<PageRequest>,
}

/// One alert in a request that has a page or goes to a recipient of pages.
#[derive(Clone, Debug)]
pub struct PageAttempt {
    /// When the request arrived or the connection was refused.
    pub at: f64,
    /// The sender.
    pub member: usize,
    /// The recipient; `None` for any other receiver.
    pub recipient: Option<Recipient>,
    /// The index of the alert's page, if it has one.
    pub page: Option<usize>,
    /// The alert that it is a copy of, if any.
    pub original: Option<usize>,
    /// Whether it is sent as firing.
    pub fires: bool,
    /// Whether the request may be about something else: a resolution or another page.
    pub is_listed: bool,
    /// The webhook's response.
    pub response: Response,
    /// Whether the sender still waited when the response arrived.
    pub is_answered: bool,
}

/// One alert in a request to the team with contact lists.
#[derive(Clone, Copy, Debug)]
pub struct ContactAttempt {
    /// When the request arrived or the connection was refused.
    pub at: f64,
    /// The sender.
    pub member: usize,
    /// The receiver.
    pub contact: Contact,
    /// The index of the alert.
    pub alert: usize,
    /// Whether it is sent as firing.
    pub fires: bool,
    /// The webhook's response.
    pub response: Response,
    /// Whether the sender still waited when the response arrived.
    pub is_answered: bool,
}

/// A flush of a group.
#[derive(Clone, Debug)]
pub struct Flush {
    /// Its time by the member's clock.
    pub at: f64,
    /// The member.
    pub member: usize,
    /// The group key.
    pub key: Arc<str>,
}

/// A reply that a member has read.
#[derive(Clone, Debug)]
pub struct Reply {
    /// Its time by the member's clock.
    pub at: f64,
    /// The member.
    pub member: usize,
    /// The receiver whose message it answers.
    pub role: Role,
    /// The ID of its acknowledgement; empty if it was ignored.
    pub id: Arc<str>,
    /// The alerts that it has acknowledged.
    pub alerts: Vec<usize>,
}

/// A log event of level error.
#[derive(Clone, Debug)]
pub enum LoggedError {
    /// A flush failed.
    Notification,
    /// A pending alert was abandoned.
    Abandoned,
    /// A write failed.
    Disk,
    /// Any other event.
    Other(String),
}
