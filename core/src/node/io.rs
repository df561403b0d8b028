//! Everything that can happen to a node, and everything it can ask for.

use alloc::{boxed::Box, string::String, sync::Arc, vec::Vec};
use core::{
    fmt,
    net::{IpAddr, SocketAddr},
};

use super::{
    exchange::{EncodedState, FullState, Records},
    history::{Packed, Packing},
    regroup::{Regroup, Regrouped},
    resume::Checkpoint,
    tracing::Served,
};
use crate::{
    api::{self, Reply},
    cli::Options,
    client::{Answer, Exchange, SendError, grpc::Call, smtp::Session},
    cluster::{self, Source, StreamCommand, StreamEvent},
    config::{Config, ConfigError, Needs, TemplateFile},
    delivery::{StepDone, StepWork},
    event::Event,
    id::{AppendId, CallId, ReadId, RecordId, ResolveId, SaveId, SendId, StreamId, WorkId},
    persist::Append,
    time::{Instant, Timestamp},
    view::{View, compared::Comparison},
};

/// What happened.
#[derive(Debug)]
pub enum Input {
    /// The bytes of an [`Output::Append`] are in the file, and on disk where that was asked for; or
    /// why they are not. Then nothing is known about them.
    Appended(AppendId, Result<(), String>),
    /// A request wants something changed. Answered by exactly one [`Output::Reply`].
    Call(CallId, api::Call),
    /// A packet of gossip.
    Datagram {
        /// The sender's address.
        from: SocketAddr,
        /// The whole packet.
        bytes: Vec<u8>,
    },
    /// The operator asks for a reload (SIGHUP). Answered in the log only.
    Hangup,
    /// The files of an [`Output::Glob`], or why they could not be read or TLS not be made.
    Globbed(ReadId, Result<Vec<TemplateFile>, String>),
    /// The file of an [`Output::Read`], or why it could not be read.
    Read(ReadId, Result<Vec<u8>, String>),
    /// The bytes of an [`Output::Record`] are in the file, or why they are not.
    Recorded(RecordId, Result<(), String>),
    /// The addresses of an [`Output::Resolve`], or why there are none.
    Resolved(ResolveId, Result<Vec<IpAddr>, String>),
    /// The file of an [`Output::Save`] is on disk under its name, or why it is not.
    Saved(SaveId, Result<(), String>),
    /// A request of a client was answered. Told only while [`Output::Trace`] asks for it.
    Served(Box<Served>),
    /// How the exchange of an [`Output::Send`], the call of an [`Output::Grpc`], or the session of
    /// an [`Output::Mail`] went.
    Sent(SendId, Result<Answer, SendError>),
    /// The operator asks for an end (SIGTERM). Answered by [`Output::Stopped`].
    Shutdown,
    /// News of a stream of gossip. The streams that peers open are numbered by
    /// [`StreamId::accepted`].
    Stream(StreamId, StreamEvent),
    /// The deadline passed.
    Timeout,
    /// The result of an [`Output::Work`].
    Worked(WorkId, Done),
}

/// What to do.
#[derive(Debug)]
pub enum Output {
    /// Write bytes at a place of a journal file, sync the file where that is asked for, and the
    /// directory where the file is new. At most one is under way, unless
    /// [writes may overtake syncs](super::Node::let_writes_overtake_syncs).
    Append(Append),
    /// Give up an exchange or a mail; its [`Input::Sent`] will be ignored.
    Cancel(SendId),
    /// Send a packet of gossip. May be dropped when the socket is full.
    Datagram {
        /// The peer's address.
        to: SocketAddr,
        /// The whole packet.
        bytes: Vec<u8>,
    },
    /// See whether everything is there that a configuration needs, and read all files that its
    /// patterns match.
    Glob(ReadId, Box<Needs>),
    /// Make a call: as [`Output::Mail`].
    Grpc(SendId, Box<Call>, Instant),
    /// Write an event to the log.
    Log(Event),
    /// Hand in a mail: hold the [`Dialogue`](crate::client::dialogue::Dialogue), and give up at the
    /// instant. Answered by [`Input::Sent`] with its result.
    Mail(SendId, Box<Session>, Instant),
    /// Read a whole file.
    Read(ReadId, Arc<str>),
    /// Append bytes to a file outside of the data directory, which is made if it is not there; or
    /// to the standard output. The file is looked up by its name each time: it may have been moved
    /// away.
    Record(RecordId, Option<Arc<str>>, Vec<u8>),
    /// Look up the addresses of a host, or parse them where it is an address.
    Resolve(ResolveId, String),
    /// Answer a call.
    Reply(CallId, Reply),
    /// Remove a file of the data directory. Not answered: one that stays is removed at the next
    /// start.
    Remove(String),
    /// Replace a file of the data directory: write beside it, sync, rename, sync the directory.
    Save(SaveId, &'static str, Vec<u8>),
    /// Deliver a request, and give up at the instant.
    Send(SendId, Box<Exchange>, Instant),
    /// Open, write to or close a stream of gossip. Commands of one stream keep their order.
    Stream(StreamId, StreamCommand),
    /// The last output ever: nothing is pending, and the process may end.
    Stopped,
    /// From now on, tell of each request of a client that was answered, or do not any more.
    Trace(bool),
    /// Run [`Work::run`] on any thread and feed its result back.
    Work(WorkId, Work),
}

/// A pure computation that takes too long for the owner of the node.
#[derive(Debug)]
pub enum Work {
    /// Decode records that a peer sent.
    DecodeRecords {
        /// The key of their state.
        key: String,
        /// The records.
        data: Vec<u8>,
        /// How they came.
        source: Source,
    },
    /// Encode a checkpoint.
    EncodeCheckpoint(Box<Checkpoint>),
    /// Free something large that nobody needs any more.
    Free(Box<dyn Garbage>),
    /// Encode the state that a peer asked for.
    EncodeState(Box<FullState>),
    /// Take the files with templates into a configuration.
    CompleteConfig {
        /// The configuration without them.
        config: Box<Config>,
        /// The files.
        files: Vec<TemplateFile>,
    },
    /// Parse and resolve a configuration file.
    LoadConfig {
        /// The file's content.
        text: Vec<u8>,
        /// Modes and paths.
        options: Arc<Options>,
    },
    /// Make blocks of what was noted for history.
    PackHistory(Box<Packing>),
    /// Go on with what is done in parts.
    Part(Box<dyn Part>),
    /// Read a large message of a peer.
    ReadStream(Box<cluster::Unread>),
    /// Find out which groups a reload makes of very many alerts.
    Regroup(Box<Regroup>),
    /// Say what a reload would change.
    Rehearse(Box<Rehearsal>),
    /// One step of an attempt.
    Step(Box<StepWork>),
    /// Begin to say what another configuration would have made of the past.
    WhatIf(Box<WhatIf>),
}

/// Something large that is only good to be freed.
pub trait Garbage: fmt::Debug + Send {}

impl<T: fmt::Debug + Send> Garbage for T {}

/// Long work, done in parts so that it keeps nothing else waiting.
pub trait Part: fmt::Debug + Send {
    /// Does the next part.
    fn go_on(self: Box<Self>) -> Parted;
}

/// How far long work has come.
#[derive(Debug)]
pub enum Parted {
    /// Its answer, or why there is none.
    Ended(Result<Comparison, String>),
    /// What is left, and how much is done, from 0 to 1.
    GoesOn(f64, Box<dyn Part>),
}

/// What is needed to say what another configuration would have made of the past.
#[derive(Debug)]
pub struct WhatIf {
    /// The files of history.
    pub files: Vec<(String, Vec<u8>)>,
    /// The other configuration.
    pub config: String,
    /// Since when.
    pub since: Timestamp,
    /// Until when.
    pub until: Timestamp,
    /// The flags of the server.
    pub options: Arc<Options>,
}

/// What is needed to say what a reload would change.
#[derive(Debug)]
pub struct Rehearsal {
    /// The node as it is.
    pub view: Arc<View>,
    /// Its flags.
    pub options: Arc<Options>,
    /// The new configuration.
    pub config: Box<Config>,
}

/// The result of a [`Work`].
#[derive(Debug)]
pub enum Done {
    /// The checkpoint's bytes.
    Checkpoint(Vec<u8>),
    /// The configuration, or what is wrong with it.
    Config(Box<Result<Config, ConfigError>>),
    /// What was large is free.
    Freed,
    /// What is to be written of history.
    HistoryPacked(Box<Packed>),
    /// The job panicked; the text says where.
    Panicked(String),
    /// How far long work has come.
    Part(Parted),
    /// The peer's records.
    Records(Box<Records>, Source),
    /// What a reload makes of everything.
    Regrouped(Box<Regrouped>),
    /// What a reload would change, as JSON.
    Rehearsed(String),
    /// The state for a peer.
    State(EncodedState),
    /// What the step asks for.
    Step(Box<StepDone>),
    /// What a large message of a peer says.
    StreamRead(Box<cluster::Read>),
}

impl Work {
    /// Tells whether the work takes some microseconds only, so that its owner had better do it
    /// itself than hand it to another thread.
    pub fn is_light(&self) -> bool {
        match self {
            Self::Step(work) => work.is_light(),
            Self::PackHistory(job) => job.is_light(),
            _ => false,
        }
    }
}
