//! The outputs of the notifier.

use alloc::{boxed::Box, string::String, sync::Arc, vec::Vec};

use campana_base::{
    hash::Fingerprint,
    id::{CallId, DeliveryId},
    time::{Instant, Timestamp},
};
use campana_integrations::NotificationAlert;
use campana_model::{
    health::Checked,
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
    NewError(Box<Attempted>, campana_client::Cause),
    Abandoned(Box<Abandoned>),
    Undelivered(Box<Undelivered>),
    Checked(Box<Checked>),
    /// A reply has asked for an acknowledgement.
    Audited(Box<AuditRecord>),
    ReplyAccepted(Box<AcceptedReply>),
    ReplyIgnored(Box<IgnoredReply>),
    /// A step of an escalation was delivered.
    Escalated(Key),
    /// Submit the unanswered pages of a key again.
    Redial(Key),
    /// Submit a step again at this time, for a group that has not flushed yet.
    RetryStep(Key, Instant),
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
    pub key: Key,
    /// The groups that have its alerts now. Those of a summary or after a reload are not in `key`.
    pub group_keys: Vec<Arc<str>>,
    pub alerts: Arc<[NotificationAlert]>,
    pub error: String,
    /// Whether a peer has read the receipt, and has counted the failure.
    pub is_from_peer: bool,
    /// The time of the message, if this receipt shows that it has reached nobody.
    pub lost_at: Option<Timestamp>,
}

/// A reply that has created an acknowledgement.
#[derive(Debug)]
pub struct AcceptedReply {
    pub receiver: Arc<str>,
    pub id: Arc<str>,
    pub alerts: Vec<Fingerprint>,
}
