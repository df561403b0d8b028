//! The events: each declared once, with its fields, level, component and message.

use alloc::{string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use serde::{Deserialize, Serialize};

use super::{
    kinds::{
        Level::{self, Debug, Error, Info, Warn},
        Part, Signal, SilenceChange,
    },
    record::{Field as _, Record, Value},
};
use crate::time::Timestamp;

macro_rules! key {
    ($field:ident) => {
        stringify!($field)
    };
    ($field:ident $key:literal) => {
        $key
    };
}

/// Declares the events. One entry reads
/// `Name { field: Type, field as "shownKey": Type } => level, component, message;`
/// where the last three are expressions over the fields (as references), and the component may be
/// empty. Fields are shown in their order. `Name as "Old"` keeps the `source` of an earlier event.
macro_rules! events {
    ($(
        $(#[$attribute:meta])+
        $name:ident $(as $source:literal)? { $($field:ident $(as $key:literal)?: $ty:ty),* $(,)? }
            => $level:expr, $component:expr, $msg:expr;
    )*) => {
        /// A log event. Never holds a secret.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[non_exhaustive]
        pub enum Event {$(
            $(#[$attribute])+
            $name {$(
                #[doc = concat!("Shown as `", key!($field $($key)?), "`.")]
                $field: $ty,
            )*},
        )*}

        impl Event {
            /// Returns the event's severity.
            #[allow(unused_variables, reason = "few levels depend on the fields")]
            pub fn level(&self) -> Level {
                match self {$(
                    Self::$name { $($field),* } => $level,
                )*}
            }

            /// Returns the event as a log line.
            pub fn record(&self, wall: Timestamp) -> Record<'_> {
                match self {$(
                    Self::$name { $($field),* } => {
                        let (level, component, msg): (_, &'static str, _) =
                            ($level, $component, $msg);
                        let source = concat!("event.rs:", key!($name $($source)?));
                        let mut record = Record { wall, level, source, msg, fields: Vec::new() };
                        if !component.is_empty() {
                            record.push("component", Value::Text(component));
                        }
                        $(record.push(key!($field $($key)?), $field.value());)*
                        record
                    }
                )*}
            }
        }
    };
}

events! {
    // Process

    /// The process starts.
    Starting { version: String, branch: String, revision: String }
        => Info, "", "Starting campana";
    /// The build context of the binary.
    BuildContext {
        language as "go": String, platform: String, user: String, date: String, tags: String,
    } => Info, "", "Build context";
    /// A feature was switched on by flag.
    FeatureEnabled { feature: String } => Warn, "", "Feature enabled";
    /// A setting is accepted for compatibility and does nothing.
    SettingIgnored { setting: String, reason: String } => Warn, "", "Setting has no effect";
    /// A listener is open.
    Listening { address: String } => Info, "", "Listening on";
    /// A listener speaks plain HTTP.
    TlsDisabled { http2: bool, address: String } => Info, "", "TLS is disabled.";
    /// A listener speaks TLS.
    TlsEnabled { http2: bool, address: String } => Info, "", "TLS is enabled.";
    /// The web configuration file was reloaded and is active.
    WebConfigLoaded { file: String } => Info, "web", "Reloaded the web configuration";
    /// The web configuration file, or a file it refers to, is unusable; the previous one stays
    /// active.
    WebConfigFailed { file: String, err: String }
        => Error, "web", "Unable to use the web configuration, keeping the previous one";
    /// A TLS handshake with a client failed.
    HandshakeFailed { err: String } => Debug, "web", "TLS handshake failed";
    /// A listen address cannot be used as given, so another one is used.
    ListenAddressReplaced { given: String, used: String, reason: String }
        => Warn, "cluster", "Not using --cluster.listen-address as given";
    /// The time zone of the host is not known, so `Local` is UTC.
    TimeZoneUnknown { err: String } => Warn, "", "Unknown local time zone, using UTC";
    /// A listener could not be opened.
    ListenFailed { address: String, err: String } => Error, "", "Listen error";
    /// A signal shuts down the process.
    SignalReceived { signal: Signal } => Info, "", signal.message();
    /// systemd, or another service manager, could not be notified of readiness or shutdown.
    ServiceManagerUntold { err: String }
        => Warn, "", "Notifying the service manager failed";
    /// Everything is saved and closed.
    Stopped { duration: Duration } => Info, "", "Stopped";
    /// The grace period ended before all work did.
    ShutdownCut { sends: u64, requests: u64 }
        => Warn, "", "Shutdown grace period expired; abandoning in-flight work";
    /// A worker task panicked; its request got an error response.
    WorkPanicked { err: String } => Error, "", "Internal error: a worker task panicked";

    // Configuration

    /// A configuration is about to be read.
    ConfigurationLoading { file: String }
        => Info, "configuration", "Loading configuration file";
    /// A configuration was applied.
    ConfigurationLoaded { file: String }
        => Info, "configuration", "Completed loading of configuration file";
    /// A configuration was rejected; the previous one stays active.
    ConfigurationFailed { file: String, err: String }
        => Error, "configuration", "Loading configuration file failed";
    /// No file was named, so the embedded configuration is used.
    ConfigurationEmbedded {}
        => Info, "configuration",
        "No configuration file given; notifications are written to the log";
    /// A reload was requested.
    ReloadRequested { by: String } => Info, "configuration", "Reload requested";
    /// A receiver is not used by any route.
    ReceiverSkipped { receiver: Arc<str> }
        => Info, "configuration", "skipping creation of receiver not referenced by any route";
    /// A matcher is invalid, or has a different meaning, in the other matcher syntax.
    MatcherWarning { input: String, origin: String, warning: String }
        => Warn, "", "Matcher parsed with a warning";
    /// The configuration is valid but has a warning.
    ConfigurationWarning { warning: String } => Warn, "configuration", "Configuration warning";

    // State

    /// State was read from disk.
    Restored { part: Part, entries: u64, duration: Duration }
        => Info, part.as_str(), "Restored state";
    /// State could not be read from disk.
    RestoreFailed { part: Part, err: String } => Error, part.as_str(), "Restoring state failed";
    /// The end of a file was torn, as after a power loss, and was cut off.
    TailDropped { part: Part, file: String, offset: u64, bytes: u64 }
        => Warn, part.as_str(), "Dropped an incomplete record at the end of a file";
    /// A corrupt file was kept under another name, and any readable records were recovered.
    FileSetAside { file: String, kept_as as "keptAs": String, err: String }
        => Warn, "journal", "Renamed a corrupt file";
    /// A repair has replaced the checkpoint with its spare.
    SpareRestored { file: String }
        => Warn, "journal", "Restored the state from the previous checkpoint and the journal since";
    /// As `SpareRestored`, but the journal was off or had failed.
    SpareIncomplete { file: String, until: Timestamp } => Warn, "journal", "Restored the state \
        from the previous checkpoint; later changes bypassed the journal and may be lost";
    /// A repair has found no usable spare.
    CheckpointLost {} => Warn, "journal", "The checkpoint is lost, and there is no usable previous \
        one; only the changes in the journal are restored";
    /// Alertmanager's state was imported, or its changes since campana last ran.
    Imported { part: Part, file: String, entries: u64 }
        => Info, part.as_str(), "Imported Alertmanager state";
    /// Stored alerts were forgotten at a start after a rollback.
    ImportEndedAlerts { count: u64 } => Warn, "nflog", "Dropped stored alerts that have ended \
        under Alertmanager, or may have; post them again if they still fire";
    /// One of Alertmanager's files is damaged or unreadable, and campana has a state of its own.
    ImportIncomplete { part: Part, err: String }
        => Warn, part.as_str(), "Reading Alertmanager's file failed; its changes may be missing";
    /// Alertmanager's files were not updated. The next checkpoint tries again.
    AlertmanagerFilesStale { err: String }
        => Error, "storage", "Updating Alertmanager's files failed; a rollback would lose changes";
    /// State was written in Alertmanager's format.
    Exported { part: Part, file: String, entries: u64 }
        => Info, part.as_str(), "Exported state for Alertmanager";
    /// An export leaves out an undelivered page.
    ExportDropsPage { receiver: String, integration: String, alert: String } => Warn, "nflog",
        "Alertmanager will not send this undelivered page; notify its recipient yourself";
    /// Garbage collection begins.
    MaintenanceRunning { part: Part } => Debug, part.as_str(), "Running maintenance";
    /// Garbage collection and checkpoint are done.
    MaintenanceDone { part: Part, removed: u64, bytes as "size": u64, duration: Duration }
        => Debug, part.as_str(), "Maintenance done";
    /// Garbage collection or checkpoint failed.
    MaintenanceFailed { part: Part, err: String }
        => Error, part.as_str(), "Running maintenance failed";
    /// The file of rotated refresh tokens is unreadable or invalid.
    RefreshTokensNotRead { file: String, err: String }
        => Warn, "storage", "Reading rotated OAuth2 refresh tokens failed; using the configured ones";
    /// The file of rotated refresh tokens could not be written. The next checkpoint retries it.
    RefreshTokensNotSaved { err: String }
        => Error, "storage", "Saving a rotated OAuth2 refresh token failed; a restart would lose it";
    /// History could not be written; logged once until a write succeeds.
    HistoryNotWritten { err: String }
        => Warn, "history", "History write failed; some events were not recorded";
    /// History files were removed to keep room for the next checkpoint.
    HistoryDeleted { bytes: u64, free: u64 }
        => Warn, "history", "Deleted the oldest history because the disk is nearly full";
    /// The checkpoint was replaced without leaving a spare.
    SpareNotKept { err: String }
        => Warn, "storage", "Keeping the previous checkpoint failed; it needs a file system with hard links";
    /// The spare was removed to keep room for the next checkpoint.
    SpareDeleted { file: String }
        => Warn, "storage", "Deleted the previous checkpoint because the disk is nearly full or failing";
    /// The end of a journal file was cut off to make room for the checkpoint that replaces it.
    JournalTruncated { file: String, bytes: u64 }
        => Warn, "storage", "The journal has filled the disk; truncating it to write a checkpoint";
    /// A change could not be written to disk.
    AppendFailed { part: Part, err: String }
        => Error, part.as_str(), "Journal write failed; requests that need durability return 503";
    /// Journal writes succeed again, and the changes that failed before are on disk too.
    AppendRecovered { part: Part }
        => Info, part.as_str(), "Journal writes recovered; all changes are on disk";

    // Alerts

    /// An alert was refused because too many share its name.
    AlertLimited { alertname: Arc<str>, err: String }
        => Warn, "provider", "error on set alert";
    /// Alerts of one post have begun to fire, although their ends have passed.
    AlertsFireAfterEnd { count: u64 } => Warn, "provider", "Alerts count as firing, because their \
        endsAt has passed but advances with each post; check this server's clock, or have the \
        sender keep the endsAt of a resolution fixed";
    /// An alert that was posted once outlasts `resolve_timeout`.
    SinglePostHeld { alert: String } => Info, "provider", "Alert was posted once and without \
        endsAt, so it keeps firing until its last escalation step is due";
    /// Posted alerts were refused.
    AlertsInvalid { count: u64, err: String } => Debug, "api", "Failed to validate alerts";

    // Groups

    /// A group was created.
    GroupCreated { group_key as "aggrGroup": Arc<str> }
        => Debug, "dispatcher", "Created aggregation group";
    /// A group's timer fired.
    GroupFlushing { group_key as "aggrGroup": Arc<str>, alerts: u64 }
        => Debug, "dispatcher", "flushing";
    /// A group has no alerts left.
    GroupRemoved { group_key as "aggrGroup": Arc<str> }
        => Debug, "dispatcher", "Removed aggregation group";
    /// A label of a route could not be rendered and is left out.
    RouteLabelFailed { group_key as "aggrGroup": Arc<str>, label: Arc<str>, err: String }
        => Warn, "dispatcher", "Rendering a route label failed";

    // Notifications

    /// A receiver accepted a notification.
    NotifySuccess {
        receiver: Arc<str>, integration: Arc<str>, group_key as "aggrGroup": Arc<str>,
        alerts: u64, attempts: u32, duration: Duration,
    } => if *attempts > 1 { Info } else { Debug }, "dispatcher", "Notify success";
    /// An attempt failed and will be repeated.
    NotifyAttemptFailed {
        receiver: Arc<str>, integration: Arc<str>, group_key as "aggrGroup": Arc<str>,
        attempts: u32, err: String,
    } => Warn, "dispatcher", "Notify attempt failed, will retry later";
    /// Templates failed, and the notification is sent with fallback content.
    TemplatesFailed {
        receiver: Arc<str>, integration: Arc<str>, group_key as "aggrGroup": Arc<str>,
        err: Vec<Arc<str>>,
    } => Warn, "dispatcher",
        "Template rendering failed; sending the notification with fallback content";
    /// A service does not apply a setting as written, or does not notify every recipient.
    NotifyRemark {
        receiver: Arc<str>, integration: Arc<str>, group_key as "aggrGroup": Arc<str>,
        remarks: Vec<Arc<str>>,
    } => Warn, "dispatcher", "Notifying, but a setting needs attention";
    /// An integration cannot be notified; logged once until it recovers.
    ReceiverFails { receiver: Arc<str>, integration: Arc<str>, err: String }
        => Warn, "dispatcher", "Receiver is failing; its notifications are pending";
    /// A failing integration has recovered.
    ReceiverWorks { receiver: Arc<str>, integration: Arc<str>, duration: Duration }
        => Info, "dispatcher", "Receiver recovered";
    /// The fallback receiver is notified of alerts that could not be delivered to a receiver.
    ReceiverReplaced { receiver: Arc<str>, instead: Arc<str>, alerts: u64 }
        => Warn, "dispatcher", "Receiver is failing; notifying its fallback receiver (on_failure)";
    /// A step of an escalation was delivered.
    Escalated { group_key as "aggrGroup": Arc<str>, receiver: Arc<str> }
        => Info, "dispatcher", "Escalation step delivered";
    /// A group could not notify; it tries again at its next flush.
    NotifyFailed { group_key as "aggrGroup": Arc<str>, num_alerts: u64, err: String }
        => Error, "dispatcher", "Notify for alerts failed";
    /// A due notification waits. `reason` is also shown by `/explain` and the web UI.
    NotifyDelayed {
        receiver: Arc<str>, integration: Arc<str>, group_key as "aggrGroup": Arc<str>,
        reason: Arc<str>,
    } => Debug, "dispatcher", "Notification delayed";
    /// Alerts that were due will never be delivered to an integration as firing.
    NotifyAbandoned {
        receiver: Arc<str>, integration: Arc<str>, group_key as "aggrGroup": Arc<str>,
        alerts: Vec<Arc<str>>, num_alerts: u64, reason: Arc<str>,
    } => Error, "dispatcher", "Notification abandoned";
    /// A reply has created the acknowledgement `id`, for the alerts with these fingerprints.
    ReplyAccepted { receiver: Arc<str>, id: Arc<str>, alerts: Vec<Arc<str>> }
        => Debug, "dispatcher", "Reply accepted";
    /// A reply from a recipient has acknowledged nothing.
    ReplyIgnored { receiver: Arc<str>, integration: Arc<str>, author: Arc<str>, reason: Arc<str> }
        => Warn, "dispatcher", "Reply acknowledged nothing";
    /// Spans could not be exported; logged once until an export succeeds.
    TracesNotExported { err: String, dropped: u64 }
        => Warn, "tracing", "Traces could not be exported";
    /// Events could not be written; logged once until a write succeeds.
    EventsNotWritten { output: Arc<str>, events: u64, err: String }
        => Error, "eventrecorder", "Failed to write events";
    /// A post of the event recorder failed.
    EventPostFailed { output: Arc<str>, attempt: u64, err: String }
        => Warn, "eventrecorder", "Event recorder webhook POST failed";
    /// A post of the event recorder failed for the last time.
    EventPostGivenUp { output: Arc<str>, retries: u64 }
        => Error, "eventrecorder", "Event recorder webhook POST failed after retries, dropping event";
    /// A notification of the integration `log`.
    Notification {
        receiver: Arc<str>, status: Arc<str>, group_key as "aggrGroup": Arc<str>,
        reason: Arc<str>, firing: u64, resolved: u64, alerts: Vec<Arc<str>>,
    } => Info, "dispatcher", "notification";
    /// A secret or body file of a receiver could not be read.
    FileReadFailed { path: String, err: String } => Warn, "dispatcher", "Reading a file failed";

    // Silences and inhibition

    /// A silence changed, and `--log.silences` is on.
    SilenceChanged {
        change: SilenceChange, id as "Id": Arc<str>, created_by as "CreatedBy": Arc<str>,
        comment as "Comment": Arc<str>, starts_at as "StartsAt": Timestamp,
        ends_at as "EndsAt": Timestamp, matchers as "Matchers": Arc<str>,
    } => Info, "silences", change.message();
    /// A silence uses a feature that this version does not support.
    SilenceUnheeded { id: Arc<str>, err: String }
        => Warn, "silences", "Silence is not supported by this version and mutes no alerts";

    // Cluster

    /// A member has joined.
    PeerJoined { peer: Arc<str>, address: String } => Debug, "cluster", "peer joined";
    /// A member has failed or left.
    PeerLeft { peer: Arc<str>, address: String } => Debug, "cluster", "peer left";
    /// Two live members use the same name; the one at `address` is kept.
    PeerNameConflict { peer: Arc<str>, address: String, other: String }
        => Warn, "cluster", "Two peers use the same name: both addresses respond to probes, and \
            the other one is ignored. Give each member its own --cluster.peer-name";
    /// A member responds at a new address, and no longer at its previous one.
    PeerMoved { peer: Arc<str>, address: String, previous: String }
        => Info, "cluster", "Peer moved to a new address";
    /// Peers know this member's name at another address; notifications wait.
    RejoinWaiting { address: String, previous: String }
        => Info, "cluster", "Waiting for peers to accept this member's new address";
    /// The settle timeout passed while peers knew this member's name at another address.
    RejoinTimedOut { peers: String }
        => Warn, "cluster", "Peers still know this member's name at another address, so their new \
            silences may arrive late; no longer waiting. Check that --cluster.peer-name is unique";
    /// No configured peer could be reached at startup; they are retried.
    JoinFailed { err: String } => Warn, "cluster", "unable to join gossip mesh";
    /// A peer's name could not be resolved; it is tried again.
    PeerUnresolved { peer: String, err: String }
        => Warn, "cluster", "Resolving a peer's name failed";
    /// An exchange with a peer failed; it is tried again.
    PeerUnreachable { address: String, err: String }
        => Debug, "cluster", "State exchange with a peer failed";
    /// A peer that failed long ago is no longer tried.
    PeerForgotten { address: String } => Debug, "cluster", "failed peer has timed out";
    /// A peer responds by TCP only.
    PeerWithoutUdp { peer: Arc<str>, address: String }
        => Warn, "cluster", "Peer is reachable by TCP but not by UDP";
    /// Peers on other hosts cannot reach the address that this instance advertises.
    AdvertiseUnroutable { address: String }
        => Warn, "cluster", "This instance advertises itself on an unroutable address";
    /// The data directory last ran with access rules, and the flag of their file is missing.
    AccessRulesMissing {} => Error, "web", "This data directory last ran with access rules, so \
        only posts of alerts, health checks and metrics are served. Restore \
        --config.extensions-file, or remove the rules on purpose by naming a file with {}";
    /// The file that says whether the data directory runs with access rules was not updated.
    AccessMarkerFailed { err: String } => Error, "web", "Recording whether there are access \
        rules failed, so a start without --config.extensions-file would misjudge that; repair \
        the disk and restart";
    /// The gossip port stays closed, because it would bypass the authentication of the web port.
    GossipClosed {} => Info, "cluster", "Clustering is off, because the server requires \
        authentication and has no --cluster.* flag. If it is a member of a cluster, set \
        --cluster.listen-address=0.0.0.0:9094";
    /// The gossip port stays closed, because other hosts cannot reach the web port either.
    GossipClosedOnLoopback {} => Info, "cluster", "Clustering is off, because the server listens \
        only on loopback and has no --cluster.* flag. If it is a member of a cluster, set \
        --cluster.listen-address=0.0.0.0:9094";
    /// The web port requires authentication, and the gossip port does not.
    GossipUnprotected {} => Warn, "cluster", "Any host that reaches the gossip port can read and \
        create silences without authentication; verify clients with --cluster.tls-config, or set \
        --cluster.trusted-network if the network is protected";
    /// Notifications wait for gossip to settle.
    SettleWaiting { interval: Duration } => Info, "cluster", "Waiting for gossip to settle...";
    /// Gossip has settled.
    GossipSettled { polls: u64, elapsed: Duration }
        => Info, "cluster", "gossip settled; proceeding";
    /// The settle timeout passed before gossip settled.
    GossipNotSettled { polls: u64, elapsed: Duration }
        => Warn, "cluster", "gossip not settled but continuing anyway";
    /// A peer's record was rejected; the others in its message were merged.
    GossipRecordRefused { err: String } => Warn, "cluster", "Rejected a gossip record";
    /// A message from the network is not valid gossip of this cluster.
    GossipRefused { address: String, err: String } => Warn, "cluster", "Rejected a gossip message";
    /// A record could not be sent to a peer; it is sent again.
    GossipUndelivered { peer: Arc<str>, key: String, err: String }
        => Debug, "cluster", "Sending records to a peer failed";
    /// Records were dropped because the queue is full; full exchanges deliver them later.
    GossipDropped { key: String, count: u64 }
        => Warn, "cluster", "Gossip queue is full; dropped records";
    /// A member has more state than one exchange carries; notifications wait for it.
    StateFollows { peer: String }
        => Info, "cluster",
        "Waiting for cluster state sync (silences and notification log) from a peer";
    /// A member's state could not be received; it is requested again.
    StateNotTaken { peer: String, err: String }
        => Warn, "cluster", "Cluster state sync from a peer failed; will retry";
    /// The wait for the peers' state timed out.
    StateMissing { members: u64, elapsed: Duration }
        => Error, "cluster", "Cluster state sync incomplete; sending notifications anyway";
    /// A record is larger than any member accepts, and is not replicated.
    RecordTooLarge { key: String, record: String, bytes: u64, limit: u64 }
        => Warn, "cluster", "Record exceeds the gossip size limit and is not replicated";
    /// The leave message could not be broadcast in time.
    LeaveTimedOut {}
        => Warn, "cluster", "unable to leave gossip mesh: timeout waiting for leave broadcast";

    // Requests and inputs

    /// A client uses the removed first version of the API.
    ApiV1Used { method: String, path: String }
        => Warn, "api", "API v1 has been removed, use API v2 instead";
    /// A request was rejected as invalid.
    RequestRefused { method: String, path: String, code: u16, err: String }
        => Debug, "api", "Request refused";
    /// A post of alerts got a 4xx response. `suppressed` such posts since the previous line were
    /// not logged.
    AlertsRefused { code: u16, err: String, user_agent: String, suppressed: u64 }
        => Warn, "api", "Refused posted alerts";
    /// A connection was rejected because too many are open.
    ConnectionsLimited { limit: u64 } => Warn, "api", "Too many connections, refusing new ones";
    /// A queue or table is full and something was dropped.
    LimitReached { what: String, limit: u64 } => Warn, "", "Limit reached";
    /// An I/O result arrived for a request that is cancelled or unknown.
    InputIgnored { what: String, id: u64 }
        => Debug, "", "Discarded an I/O result for a cancelled or unknown request";

    // TLS

    /// A certificate, key or CA file changed, and its new content cannot be used.
    TlsReloadFailed { err: String }
        => Error, "tls", "Unable to use a changed TLS file, keeping its previous content";

    // Access control

    /// The access rules refused a request. `suppressed` counts earlier ones that were not logged.
    AccessDenied {
        user: Arc<str>, address: Arc<str>, action: Arc<str>, object: Arc<str>, err: Arc<str>,
        suppressed: u64,
    } => Warn, "audit", "Access denied";
    /// The access rules can be bypassed, or refuse all alerts.
    AccessRulesUnsafe { reason: String } => Warn, "access", "The access rules need attention";
    /// A user changed something. `author` is the unverified name in the request, if it differs.
    UserActionSucceeded {
        user: Arc<str>, address: Arc<str>, action: Arc<str>, object: Arc<str>, ends_at: Arc<str>,
        author: Arc<str>,
    } => Info, "audit", "User action";
    /// An allowed action failed. `suppressed` counts earlier failures that were not logged.
    UserActionFailed {
        user: Arc<str>, address: Arc<str>, action: Arc<str>, object: Arc<str>, author: Arc<str>,
        err: Arc<str>, suppressed: u64,
    } => Warn, "audit", "User action failed";
    /// The content of a token file changed.
    TokenRotated {} => Info, "access", "Loaded a changed token file";
    /// A token file was deleted.
    TokenRevoked { file: String } => Warn, "access", "A token file is gone, so its token is revoked";
    /// A token file has stayed empty.
    TokenEmptied { file: String } => Warn, "access", "A token file is empty, so its token is revoked";
    /// A token file changed, and its new content cannot be used.
    TokenReloadFailed { err: String }
        => Error, "access", "Unable to use a changed token file, keeping its previous token";

    // For runtimes with `Capability::FailureDetails`

    /// Replaces `NotifyAttemptFailed`.
    AttemptFailed as "NotifyAttemptFailed" {
        receiver: Arc<str>, integration: Arc<str>, group_key as "aggrGroup": Arc<str>,
        attempts: u32, err: String, reason: Arc<str>,
    } => Warn, "dispatcher", "Notify attempt failed, will retry later";
    /// One integration has given up until the next flush.
    IntegrationFailed {
        receiver: Arc<str>, integration: Arc<str>, group_key as "aggrGroup": Arc<str>,
        reason: Arc<str>, err: String,
    } => Error, "dispatcher", "Notify failed";
    /// Replaces `NotifyFailed`.
    GroupFailed as "NotifyFailed" {
        group_key as "aggrGroup": Arc<str>, num_alerts: u64, err: String, receiver: Arc<str>,
    } => Error, "dispatcher", "Notify for alerts failed";

    // The health of a cluster

    /// A member has stopped responding.
    MemberFailed { peer: Arc<str>, address: String }
        => Warn, "cluster", "Lost a cluster member; if it still runs, both sides notify";
    /// A member has announced that it leaves.
    MemberLeft { peer: Arc<str>, address: String } => Info, "cluster", "A cluster member has left";
    /// A member that had failed or left is back, or another one has its address.
    MemberReturned { peer: Arc<str>, address: String }
        => Info, "cluster", "A cluster member is back";
    /// The only private address of the host is that of a container engine.
    AdvertiseOnBridge { address: String }
        => Warn, "cluster", "This instance advertises the address of a container bridge. If its \
            peers are on other hosts, set --cluster.advertise-address";
    /// With TLS, a probe got its response only on a new connection.
    PeerRespondsLate { peer: Arc<str>, address: String }
        => Warn, "cluster", "Peer responds late; the network may be slow or lose packets";
    /// The clock of a peer differs from this host's by more than 30 s.
    PeerClockDiffers { peer: Arc<str>, offset: String }
        => Warn, "cluster", "The clock of a peer differs from this host's; synchronize both";
    /// The clock of a peer no longer differs.
    PeerClockAgrees { peer: Arc<str> } => Info, "cluster", "The clock of a peer is right again";
}
