//! The inputs and outputs of an engine.

use alloc::{boxed::Box, string::String, sync::Arc, vec::Vec};
use core::{
    fmt,
    net::{IpAddr, SocketAddr},
};

use campana_base::{
    event::Event,
    id::{
        AppendId, CallId, ReadId, RecordId, Requester, ResolveId, SaveId, SendId, StreamId, WorkId,
        WorkOwner,
    },
    time::{Instant, Timestamp},
};
use campana_client::{Exchange, HttpResponse, SendError, grpc::Call, smtp::Session};
use campana_config::{
    Config, ConfigError, RequiredFiles, TemplateFile, access::Actor, settings::Settings,
};
use campana_dispatch::delivery::{StepDone, StepWork};
use campana_gossip::{Source, StreamCommand, StreamEvent};
use campana_snapshot::{
    View,
    compared::Comparison,
    request::{Request, RequestResult},
};
use campana_storage::{
    history::audit::AuditRecord,
    persist::{Append, News, Spare},
};

use super::{
    Served,
    checkpoint::Checkpoint,
    exchange::{EncodedState, FullState, Records},
    history::{Packed, Packing},
    reloader::{Regroup, Regrouped},
    secrets::{SecretCheck, SecretErrors},
    storage::Export,
};

/// An event that the runtime passes to the engine.
#[derive(Debug)]
#[non_exhaustive]
pub enum Input {
    /// The result of an [`Output::Append`]: the bytes are written, and synced if that was
    /// requested. After an error their state is unknown.
    Appended(AppendId, Result<(), String>),
    /// The runtime has refused a request under the access rules; the record joins the audit trail.
    Audit(Box<AuditRecord>),
    /// A request, with its sender if it is to be scoped and audited. Exactly one
    /// [`Output::Response`] follows.
    Request(CallId, Option<Arc<Actor>>, Request),
    /// A gossip packet.
    Datagram {
        /// The sender's address.
        from: SocketAddr,
        /// The whole packet.
        bytes: Vec<u8>,
    },
    /// The result of an [`Output::Export`]: the records that another process has written to the
    /// files. A file that has any is unchanged, and another export follows their merge.
    Exported(Box<News>),
    /// The configuration files have changed (`--config.auto-reload`). The result is only logged.
    FilesChanged,
    /// This configuration file keeps changing, so `--config.auto-reload` cannot load it.
    FileUnsettled(String),
    /// The operator requests a reload (SIGHUP). The result is only logged.
    Hangup,
    /// The files of an [`Output::Glob`], or the error from reading them or from setting up TLS.
    Globbed(ReadId, Result<Vec<TemplateFile>, String>),
    /// The content of the file of an [`Output::Read`], or the read error.
    Read(ReadId, Result<Vec<u8>, String>),
    /// The result of an [`Output::Record`].
    Recorded(RecordId, Result<(), String>),
    /// The addresses for an [`Output::Resolve`], or the lookup error.
    Resolved(ResolveId, Result<Vec<IpAddr>, String>),
    /// The result of an [`Output::Save`]. On success the file is durable under its final name.
    Saved(SaveId, Result<(), String>),
    /// The result of an [`Output::CheckSecrets`].
    SecretsChecked(Box<SecretErrors>),
    /// The server responded to a client request. Only sent while [`Output::Trace`] enables it.
    Served(Box<Served>),
    /// The result of an [`Output::Send`], an [`Output::Grpc`] or an [`Output::Mail`].
    Sent(SendId, Result<HttpResponse, SendError>),
    /// The operator requests a shutdown (SIGTERM). It ends with [`Output::Stopped`].
    Shutdown,
    /// An event on a gossip stream. Streams that peers open get their ids from
    /// [`StreamId::accepted`].
    Stream(StreamId, StreamEvent),
    /// The deadline passed.
    Timeout,
    /// The result of an [`Output::Work`].
    Worked(WorkId, WorkResult),
}

impl Input {
    /// Returns a request without an actor.
    #[inline]
    pub const fn request(id: CallId, request: Request) -> Self {
        Self::Request(id, None, request)
    }

    /// Returns whether the input starts or continues a delivery.
    #[inline]
    pub(super) fn is_for_deliveries(&self) -> bool {
        match self {
            Self::Request(_, _, request) => matches!(request, Request::TestReceiver(_)),
            Self::Worked(id, _) => id.owner() == WorkOwner::Deliveries,
            Self::Read(id, _) => id.requester() == Requester::Deliveries,
            Self::Sent(id, _) => id.requester() == Requester::Deliveries,
            _ => false,
        }
    }
}

/// An action that the engine asks the runtime to perform. A runtime gets a variant that is newer
/// than itself only if it declares a [capability](campana_config::settings::Capability).
#[derive(Debug)]
#[non_exhaustive]
pub enum Output {
    /// Write bytes at an offset of a journal file. Sync the file if requested, and the directory if
    /// the file is new. At most one append is in flight, unless
    /// [writes may overtake syncs](campana_config::settings::Capability::OrderedWrites).
    Append(Append),
    /// Cancel an HTTP request or an email; its [`Input::Sent`] will be ignored.
    Cancel(SendId),
    /// Run [`SecretCheck::run`] on a thread that may block. Needs `Capability::HostFiles`.
    CheckSecrets(Box<SecretCheck>),
    /// Send a gossip packet. It may be dropped if the socket buffer is full.
    Datagram {
        /// The peer's address.
        to: SocketAddr,
        /// The whole packet.
        bytes: Vec<u8>,
    },
    /// Update Alertmanager's files, if the data directory has one of them. At most one export is
    /// in flight. Needs `Capability::HostFiles`.
    Export(Box<Export>),
    /// Check the resources that a configuration needs, and read all files that its template
    /// patterns match.
    Glob(ReadId, Box<RequiredFiles>),
    /// Make a gRPC call, in the same way as [`Output::Mail`].
    Grpc(SendId, Box<Call>, Instant),
    /// Write an event to the log.
    Log(Event),
    /// Send an email: run the [`StreamProtocol`](campana_client::stream_protocol::StreamProtocol),
    /// with the instant as its deadline. [`Input::Sent`] returns the result.
    Mail(SendId, Box<Session>, Instant),
    /// Read a whole file.
    Read(ReadId, Arc<str>),
    /// Append bytes to a file, which may be outside the data directory and is created if necessary,
    /// or without a path to standard output. The file is opened by name each time, because it may
    /// have been rotated.
    Record(RecordId, Option<Arc<str>>, Vec<u8>),
    /// Resolve a host name, or parse it if it is an IP address.
    Resolve(ResolveId, String),
    /// Respond to a request.
    Response(CallId, RequestResult),
    /// Remove a file from the data directory. There is no result: a file that remains is removed at
    /// the next start.
    Remove(String),
    /// Replace a file in the data directory atomically: write a temporary file, sync it, rename it,
    /// and sync the directory.
    Save(SaveId, &'static str, Vec<u8>),
    /// As [`Output::Save`] of the checkpoint. Before the rename, give the old file the spare's name
    /// too, and create the spare's first journal file unless it exists. Needs
    /// `Capability::HostFiles`.
    SaveCheckpoint(SaveId, Box<Spare>, Vec<u8>),
    /// Send an HTTP request as [`Exchange`] describes, with the instant as its deadline.
    Send(SendId, Box<Exchange>, Instant),
    /// Open, write to or close a gossip stream. Commands of one stream keep their order.
    Stream(StreamId, StreamCommand),
    /// The final output: nothing is pending, and the process may exit.
    Stopped,
    /// Start or stop reporting each served client request with [`Input::Served`].
    Trace(bool),
    /// Run [`Work::run`] on any thread and feed its result back.
    Work(WorkId, Work),
}

/// A pure computation that may be too slow for the event loop.
#[derive(Debug)]
#[non_exhaustive]
pub enum Work {
    /// Decode records that a peer sent.
    DecodeRecords {
        /// The key of their state.
        key: String,
        /// The encoded records.
        data: Vec<u8>,
        /// How the records were received.
        source: Source,
    },
    /// Encode a checkpoint.
    EncodeCheckpoint(Box<Checkpoint>),
    /// Drop a large value that is no longer needed.
    Free(Box<dyn Garbage>),
    /// Encode the state that a peer asked for.
    EncodeState(Box<FullState>),
    /// Add the template files to a configuration.
    CompleteConfig {
        /// The configuration without templates.
        config: Box<Config>,
        /// The template files.
        files: Vec<TemplateFile>,
    },
    /// Parse and resolve a configuration file.
    LoadConfig {
        /// The file's content.
        text: Vec<u8>,
        /// The flags, which determine the parsing modes and paths.
        settings: Arc<Settings>,
    },
    /// Encode history notes into blocks.
    PackHistory(Box<Packing>),
    /// Run the next part of a long job.
    Part(Box<dyn Part>),
    /// Decode a large message from a peer.
    ReadStream(Box<campana_gossip::Unread>),
    /// Regroup a large number of alerts for a reload.
    Regroup(Box<Regroup>),
    /// Compute the report of a reload dry run.
    DryRun(Box<ReloadDryRun>),
    /// Run one step of a delivery attempt.
    Step(Box<StepWork>),
    /// Start a what-if job, which replays history with another configuration.
    WhatIf(Box<WhatIf>),
}

/// A large value that is passed to a worker only to be dropped there.
pub trait Garbage: fmt::Debug + Send {}

impl<T: fmt::Debug + Send> Garbage for T {}

/// A long job that runs in parts, so that it does not block other work.
pub trait Part: fmt::Debug + Send {
    /// Runs the next part.
    fn go_on(self: Box<Self>) -> PartResult;
}

/// The progress of a long job after one part.
#[derive(Debug)]
pub enum PartResult {
    /// The job has finished, with this result or error.
    Ended(Result<Comparison, String>),
    /// The job continues: the completed fraction, from 0 to 1, and the remaining work.
    GoesOn(f64, Box<dyn Part>),
}

/// The input of a what-if job, which replays history with another configuration.
#[derive(Debug)]
#[non_exhaustive]
pub struct WhatIf {
    /// The names and contents of the history files.
    pub files: Vec<(String, Vec<u8>)>,
    /// The text of the other configuration.
    pub config: String,
    /// The start of the period.
    pub since: Timestamp,
    /// The end of the period.
    pub until: Timestamp,
    /// The flags of the server.
    pub settings: Arc<Settings>,
}

/// The input of a reload dry run.
#[derive(Debug)]
#[non_exhaustive]
pub struct ReloadDryRun {
    /// The current state of the engine.
    pub view: Arc<View>,
    /// The flags of the engine.
    pub settings: Arc<Settings>,
    /// The new configuration.
    pub config: Box<Config>,
}

/// The result of a [`Work`].
#[derive(Debug)]
#[non_exhaustive]
pub enum WorkResult {
    /// The checkpoint's bytes.
    Checkpoint(Vec<u8>),
    /// The configuration, or its errors.
    Config(Box<Result<Config, ConfigError>>),
    /// The value of a [`Work::Free`] was dropped.
    Freed,
    /// The encoded history data to write.
    HistoryPacked(Box<Packed>),
    /// The job panicked; the message gives the location.
    Panicked(String),
    /// The progress of a long job.
    Part(PartResult),
    /// The peer's records.
    Records(Box<Records>, Source),
    /// The groups and the inhibition index for a new configuration.
    Regrouped(Box<Regrouped>),
    /// The report of a reload dry run, as JSON.
    DryRun(String),
    /// The state for a peer.
    State(EncodedState),
    /// The result of a step of a delivery attempt.
    Step(Box<StepDone>),
    /// The decoded content of a large message from a peer.
    StreamRead(Box<campana_gossip::Read>),
}

impl Work {
    /// Returns the component that waits for the result.
    pub(super) const fn owner(&self) -> WorkOwner {
        match self {
            Self::Step(_) => WorkOwner::Deliveries,
            Self::DecodeRecords { .. } | Self::EncodeState(_) | Self::ReadStream(_) => {
                WorkOwner::Cluster
            }
            Self::EncodeCheckpoint(_) => WorkOwner::Storage,
            Self::CompleteConfig { .. } | Self::LoadConfig { .. } => WorkOwner::Reload,
            Self::Regroup(_) => WorkOwner::Regrouping,
            Self::DryRun(_) => WorkOwner::DryRun,
            Self::PackHistory(_) | Self::Part(_) | Self::WhatIf(_) => WorkOwner::Observers,
            Self::Free(_) => WorkOwner::Nobody,
        }
    }

    /// Returns whether the job takes only microseconds, so that running it on the event loop is
    /// cheaper than passing it to another thread.
    pub fn is_light(&self) -> bool {
        match self {
            Self::Step(work) => work.is_light(),
            Self::PackHistory(job) => job.is_light(),
            _ => false,
        }
    }
}
