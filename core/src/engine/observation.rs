//! Observations: the domain events that the engine reports to its [observers](super::observers).

use alloc::{collections::BTreeSet, string::String, sync::Arc};

use campana_base::{
    event::{Event, SilenceChange},
    id::{AlertId, DeliveryId, FlushId, SendId},
    time::{Now, Timestamp},
};
use campana_client::FailureReason;
use campana_config::{Config, settings::Settings};
use campana_dispatch::{
    delivery::{Attempted, Deliveries, Finished},
    notification_log::{Abandoned, NotificationLog},
    notifier::{AcceptedReply, Notifier, Undelivered, Wait},
    pipeline::Flush,
    state::Downtime,
};
use campana_gossip::Cluster;
use campana_integrations::{
    Notification,
    attempt::{AttemptWarnings, FallbackReport},
};
use campana_model::{
    alert::{
        PostedRef, Store,
        firing::{End, Update},
    },
    group::{FlushResult, Groups},
    health::{Checked, RefusedPage},
    inhibit::Inhibitor,
    nflog,
    on_call::{Acknowledgement, OnCallStore, store::Changed},
    silence::{Id, Silences},
};
use campana_storage::{
    history::{audit::AuditRecord, detail::Detail},
    persist::Append,
};

use super::storage::Storage;

/// The read-only state of the engine that observers can use.
pub(super) struct ObserverContext<'a> {
    pub(super) now: Now,
    pub(super) settings: &'a Settings,
    pub(super) config: &'a Arc<Config>,
    pub(super) alerts: &'a Store,
    pub(super) groups: &'a Groups,
    pub(super) silences: &'a Silences,
    pub(super) inhibitor: &'a Inhibitor,
    pub(super) deliveries: &'a Deliveries,
    pub(super) cluster: Option<&'a Cluster>,
    pub(super) log: &'a NotificationLog,
    pub(super) records: &'a OnCallStore,
    pub(super) notifier: &'a Notifier,
    pub(super) downtime: &'a Downtime,
    pub(super) storage: &'a Storage,
    pub(super) started_at: Timestamp,
}

/// A domain event.
pub(super) enum Observation<'a> {
    /// Alerts were posted. The errors describe the invalid ones.
    Posted {
        firing: u64,
        ended: u64,
        errors: &'a [String],
    },
    /// A new alert was posted.
    Created(AlertId),
    /// An alert was posted to its groups.
    Grouped(AlertId),
    /// An alert was rejected by the limit per alert name.
    Limited {
        alertname: &'a str,
        max: usize,
    },
    /// A group flushed with `alerts` members, of which `left` were not muted.
    Flushed {
        group_key: &'a Arc<str>,
        receiver: &'a Arc<str>,
        alerts: usize,
        left: usize,
    },
    /// The alerts of a group went through the muting stages.
    Muted {
        flush: &'a Flush<'a>,
    },
    /// A flush started its deliveries.
    FlushStarted {
        flush_id: FlushId,
        flush: &'a Flush<'a>,
        notification: &'a Notification,
    },
    /// The notification log was consulted for a delivery.
    LookedUp {
        is_known: bool,
    },
    /// The engine decided whether to notify an integration.
    Decided(DeliveryId, nflog::Decision),
    /// A due notification has to wait.
    Delayed(DeliveryId, Wait),
    /// A failed notification is no longer needed.
    Settled(&'a nflog::Key),
    /// Pending alerts were abandoned.
    Abandoned(&'a Abandoned),
    /// A receipt says that a message did not arrive.
    Undelivered(&'a Undelivered),
    /// The old pages that the integration of a key refuses, although it accepts other messages.
    Refused(&'a nflog::Key, &'a Arc<[RefusedPage]>),
    /// The receipts or polls of an integration fail, or work.
    Checked(&'a Checked),
    /// A notification is sent with fallback text, because templates failed.
    TemplatesFailed(&'a FallbackReport),
    /// A service returned warnings for the operator.
    ServiceWarned(&'a AttemptWarnings),
    /// An attempt has ended.
    Attempted(&'a Attempted),
    /// That attempt will be retried, and its error differs from the one before.
    NewError(&'a Attempted, FailureReason),
    /// A request was cancelled.
    Canceled(SendId),
    /// A delivery has ended or was skipped.
    Finished(&'a Finished),
    /// A flush has ended. It has an id if it had deliveries.
    FlushEnded(Option<FlushId>, &'a FlushResult),
    /// A silence changed.
    SilenceChanged(&'a Id, SilenceChange),
    /// A configuration was applied.
    Configured(&'a Config),
    /// A configuration was rejected.
    ReloadFailed(&'a str),
    /// An automatic reload is held back. The text has the file and the remedy.
    ReloadHeld(&'a str),
    /// A journal append was issued.
    Appended(&'a Append),
    /// The journal cannot be written.
    JournalFailed(&'a str),
    JournalRecovered,
    /// A checkpoint of this many bytes was encoded.
    CheckpointEncoded(usize),
    /// A checkpoint write succeeded or failed.
    CheckpointSaved(&'a Result<(), String>),
    /// The process has resumed after a pause.
    Extended {
        /// Whether the end of any alert changed.
        has_changed: bool,
    },
    /// An alert was posted as firing without an end, or after a post without one.
    PostedOpen {
        update: &'a Update,
        posted: &'a PostedRef<'a>,
    },
    /// A resolved alert returned to its groups.
    Rejoined(AlertId),
    /// An alert began a new firing during a downtime.
    Restarted(AlertId, End),
    /// A flush or an escalation step found these alerts resolved.
    Resolved(&'a [(AlertId, Timestamp)]),
    /// An on-call record changed. `key` and `entry` are its encoding as a log entry.
    RecordChanged {
        changed: &'a Changed,
        key: &'a nflog::Key,
        entry: &'a nflog::Entry,
    },
    /// An acknowledgement ran out.
    AcknowledgementEnded(&'a Acknowledgement),
    /// A peer's log entry replaced the one of this time.
    EntryMerged(&'a nflog::Key, Option<Timestamp>),
    /// A peer's silence was stored.
    SilenceMerged(&'a Id),
    /// A reload changed the integrations of these receivers.
    ReceiversChanged(&'a BTreeSet<Arc<str>>),
    /// A post changed more than the end and the annotations of an alert.
    Updated {
        update: &'a Update,
        posted: &'a PostedRef<'a>,
        has_revoked: bool,
    },
    /// A new configuration is active; the notifications have yet to follow it.
    Switched,
    /// An escalation step was sent.
    Escalated(&'a nflog::Key),
    /// A user made a request, or was refused.
    Audited(&'a AuditRecord),
    /// A reply has acknowledged alerts, or nothing.
    ReplyAccepted(&'a AcceptedReply),
    ReplyIgnored(&'a campana_storage::history::detail::IgnoredReply),
    /// Something happened in the cluster.
    Cluster(&'a Event),
    /// A circumstance that only a replay needs.
    Noted(&'a Detail),
    SilencesSwept,
    /// A garbage collection has ended.
    LogSwept {
        removed: usize,
    },
    /// The engine started.
    Started,
    /// The engine is stopping. This is the last event that the recorder writes.
    Stopping,
    /// A result arrived for an unknown or cancelled request.
    Ignored {
        what: &'a str,
        id: u64,
    },
}
