//! Observations: the domain events that the node reports to its [observers](super::observers).

use alloc::{string::String, sync::Arc};

use super::{
    notification_log::NotificationLog,
    notifier::{Abandoned, Notifier, Wait},
    pipeline::Flush,
    state::Downtime,
    storage::Storage,
};
use crate::{
    alert::Store,
    cli::Options,
    cluster::Cluster,
    config::Config,
    delivery::{Attempted, Deliveries, Finished},
    event::SilenceChange,
    group::{FlushResult, Groups},
    id::{AlertId, DeliveryId, FlushId, SendId},
    inhibit::Inhibitor,
    nflog,
    notify::{
        Notification,
        attempt::{AttemptWarnings, FallbackReport},
    },
    on_call::OnCallStore,
    persist::Append,
    silence::{Id, Silences},
    time::{Now, Timestamp},
};

/// The read-only state of the node that observers can use.
pub(super) struct ObserverContext<'a> {
    pub(super) now: Now,
    pub(super) options: &'a Options,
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
    /// The node decided whether to notify an integration.
    Decided(DeliveryId, nflog::Decision),
    /// A due notification has to wait.
    Delayed(DeliveryId, Wait),
    /// A failed notification is no longer needed.
    Settled(&'a nflog::Key),
    /// Owed alerts were abandoned.
    Abandoned(&'a Abandoned),
    /// A notification is sent with fallback text, because templates failed.
    TemplatesFailed(&'a FallbackReport),
    /// A service returned warnings for the operator.
    ServiceWarned(&'a AttemptWarnings),
    /// An attempt has ended.
    Attempted(&'a Attempted),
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
    /// A journal append was issued.
    Appended(&'a Append),
    /// The journal cannot be written.
    JournalFailed(&'a str),
    JournalRecovered,
    /// A checkpoint of this many bytes was encoded.
    CheckpointEncoded(usize),
    /// A checkpoint write succeeded or failed.
    CheckpointSaved(&'a Result<(), String>),
    /// The node started.
    Started,
    /// The node is stopping. This is the last event that the recorder writes.
    Stopping,
    /// A result arrived for an unknown or cancelled request.
    Ignored {
        what: &'a str,
        id: u64,
    },
}
