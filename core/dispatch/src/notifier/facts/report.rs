//! The outputs of the notifier.

use alloc::{boxed::Box, string::String, sync::Arc, vec::Vec};

use campana_base::{
    hash::Fingerprint,
    id::{CallId, DeliveryId},
    time::{Instant, Timestamp},
};
use campana_integrations::NotificationAlert;
use campana_model::{
    health::{Checked, RefusedPage},
    nflog::{self, Key},
};
use campana_snapshot::request::IntegrationTestResult;
use campana_storage::history::{audit::AuditRecord, detail::IgnoredReply};

use super::{lease_message::LeaseMessage, verdict::Wait};
use crate::{
    delivery::{Attempted, Effect, Finished},
    notification_log::Abandoned,
};

/// An action for the engine to execute, or an event for it to report.
#[derive(Debug)]
pub enum Report {
    /// An effect of a delivery, except [`Effect::Decide`].
    Effect(Effect),
    /// The notification log was consulted, and had an entry or not.
    LookedUp(bool),
    /// A notification is due, or is not needed.
    Decided(DeliveryId, nflog::Decision),
    /// A due notification has to wait.
    Delayed(DeliveryId, Wait),
    /// Nothing is pending under a key any more, although nothing was delivered.
    Settled(Key),
    /// The old pages that the integration of a key refuses, although it accepts other messages.
    Refused(Key, Arc<[RefusedPage]>),
    /// An attempt that will be retried has failed with a different error than the previous one.
    NewError(Box<Attempted>, campana_client::FailureReason),
    /// Pending alerts were abandoned, and will never be delivered as firing.
    Abandoned(Box<Abandoned>),
    /// A receipt shows that the service could not deliver a message that it had accepted.
    Undelivered(Box<Undelivered>),
    /// A health check of an integration's polls or receipts has passed or failed.
    Checked(Box<Checked>),
    /// A reply has asked for an acknowledgement.
    Audited(Box<AuditRecord>),
    /// A reply has created an acknowledgement.
    ReplyAccepted(Box<AcceptedReply>),
    /// A reply has acknowledged nothing.
    ReplyIgnored(Box<IgnoredReply>),
    /// A step of an escalation was delivered.
    Escalated(Key),
    /// Submit the unanswered pages of a key again.
    Redial(Key),
    /// Submit a step again at this time, for a group that has not flushed yet.
    RetryStep(Key, Instant),
    /// One delivery of a receiver test has ended.
    TestFinished(Box<Finished>),
    /// Gossip a lease.
    GossipLease(Box<LeaseMessage>),
    /// Dial the missing peers now.
    Reconnect,
    /// The test of a receiver, for which a call waits, has ended.
    Tested(CallId, Arc<str>, Vec<IntegrationTestResult>),
}

/// A message that a service accepted and could not deliver.
#[derive(Debug)]
pub struct Undelivered {
    /// The group key under which the message was sent, and the integration that sent it.
    pub key: Key,
    /// The groups that have its alerts now. Those of a summary or after a reload are not in `key`.
    pub group_keys: Vec<Arc<str>>,
    /// Copies of those of the message's alerts that are still stored.
    pub alerts: Arc<[NotificationAlert]>,
    /// The error in the receipt.
    pub error: String,
    /// Whether a peer has read the receipt, and has counted the failure.
    pub is_from_peer: bool,
    /// The time of the message, if this receipt shows that all its copies have failed.
    pub lost_at: Option<Timestamp>,
}

/// A reply that has created an acknowledgement.
#[derive(Debug)]
pub struct AcceptedReply {
    /// The name of the receiver whose message was replied to.
    pub receiver: Arc<str>,
    /// The ID of the acknowledgement.
    pub id: Arc<str>,
    /// The acknowledged alerts.
    pub alerts: Vec<Fingerprint>,
}
