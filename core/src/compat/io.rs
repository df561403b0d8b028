//! The released, exhaustive inputs and outputs, and their conversions.

#![allow(missing_docs, reason = "the items that these adapt are documented")]

use alloc::{boxed::Box, string::String, sync::Arc, vec::Vec};
use core::net::{IpAddr, SocketAddr};

use super::{
    call::{self, Reply},
    options::Options,
};
use crate::{
    client::{Exchange, HttpResponse, SendError, grpc::Call, smtp::Session},
    cluster::{self, Source, StreamCommand, StreamEvent},
    config::{Config, ConfigError, RequiredFiles, TemplateFile},
    delivery::{StepDone, StepWork},
    engine::{
        self, Checkpoint, EncodedState, FullState, Garbage, Packed, Packing, Part, PartResult,
        Records, Regroup, Regrouped, Served,
    },
    event::Event,
    id::{AppendId, CallId, ReadId, RecordId, ResolveId, SaveId, SendId, StreamId, WorkId},
    persist::Append,
    time::{Instant, Timestamp},
    view::View,
};

#[derive(Debug)]
pub enum Input {
    Appended(AppendId, Result<(), String>),
    Call(CallId, call::Call),
    Datagram { from: SocketAddr, bytes: Vec<u8> },
    Hangup,
    Globbed(ReadId, Result<Vec<TemplateFile>, String>),
    Read(ReadId, Result<Vec<u8>, String>),
    Recorded(RecordId, Result<(), String>),
    Resolved(ResolveId, Result<Vec<IpAddr>, String>),
    Saved(SaveId, Result<(), String>),
    Served(Box<Served>),
    Sent(SendId, Result<HttpResponse, SendError>),
    Shutdown,
    Stream(StreamId, StreamEvent),
    Timeout,
    Worked(WorkId, WorkResult),
}

#[derive(Debug)]
pub enum Output {
    Append(Append),
    Cancel(SendId),
    Datagram { to: SocketAddr, bytes: Vec<u8> },
    Glob(ReadId, Box<RequiredFiles>),
    Grpc(SendId, Box<Call>, Instant),
    Log(Event),
    Mail(SendId, Box<Session>, Instant),
    Read(ReadId, Arc<str>),
    Record(RecordId, Option<Arc<str>>, Vec<u8>),
    Resolve(ResolveId, String),
    Reply(CallId, Reply),
    Remove(String),
    Save(SaveId, &'static str, Vec<u8>),
    Send(SendId, Box<Exchange>, Instant),
    Stream(StreamId, StreamCommand),
    Stopped,
    Trace(bool),
    Work(WorkId, Work),
}

#[derive(Debug)]
pub enum Work {
    DecodeRecords { key: String, data: Vec<u8>, source: Source },
    EncodeCheckpoint(Box<Checkpoint>),
    Free(Box<dyn Garbage>),
    EncodeState(Box<FullState>),
    CompleteConfig { config: Box<Config>, files: Vec<TemplateFile> },
    LoadConfig { text: Vec<u8>, options: Arc<Options> },
    PackHistory(Box<Packing>),
    Part(Box<dyn Part>),
    ReadStream(Box<cluster::Unread>),
    Regroup(Box<Regroup>),
    Rehearse(Box<ReloadDryRun>),
    Step(Box<StepWork>),
    WhatIf(Box<WhatIf>),
}

#[derive(Debug)]
pub struct WhatIf {
    pub files: Vec<(String, Vec<u8>)>,
    pub config: String,
    pub since: Timestamp,
    pub until: Timestamp,
    pub options: Arc<Options>,
}

#[derive(Debug)]
pub struct ReloadDryRun {
    pub view: Arc<View>,
    pub options: Arc<Options>,
    pub config: Box<Config>,
}

#[derive(Debug)]
pub enum WorkResult {
    Checkpoint(Vec<u8>),
    Config(Box<Result<Config, ConfigError>>),
    Freed,
    HistoryPacked(Box<Packed>),
    Panicked(String),
    Part(PartResult),
    Records(Box<Records>, Source),
    Regrouped(Box<Regrouped>),
    Rehearsed(String),
    State(EncodedState),
    Step(Box<StepDone>),
    StreamRead(Box<cluster::Read>),
}

impl Work {
    pub fn run(self) -> WorkResult {
        engine::Work::from(self).run().into()
    }

    pub fn is_light(&self) -> bool {
        match self {
            Self::Step(work) => work.is_light(),
            Self::PackHistory(job) => job.is_light(),
            _ => false,
        }
    }
}

/// Matches on a value. The variants before the `;` become those of `Self` with the same name.
macro_rules! convert {
    ($value:ident, $from:ident:
     $( $name:ident $(($($item:ident),*))? $({$($field:ident),*})? ),*; $($others:tt)*) => {
        match $value {
            $( $from::$name $(($($item),*))? $({$($field),*})? =>
                Self::$name $(($($item),*))? $({$($field),*})?, )*
            $($others)*
        }
    };
}

impl From<Input> for engine::Input {
    fn from(value: Input) -> Self {
        convert! { value, Input:
            Appended(a, b), Datagram { from, bytes }, Hangup, Globbed(a, b), Read(a, b),
            Recorded(a, b), Resolved(a, b), Saved(a, b), Served(a), Sent(a, b), Shutdown,
            Stream(a, b), Timeout;
            Input::Call(id, call) => call.into_input(id, None),
            Input::Worked(id, result) => Self::Worked(id, result.into()),
        }
    }
}

impl From<engine::Output> for Output {
    fn from(value: engine::Output) -> Self {
        use engine::Output as New;
        convert! { value, New:
            Append(a), Cancel(a), Datagram { to, bytes }, Glob(a, b), Grpc(a, b, c), Log(a),
            Mail(a, b, c), Read(a, b), Record(a, b, c), Resolve(a, b), Remove(a), Save(a, b, c),
            Send(a, b, c), Stream(a, b), Stopped, Trace(a);
            New::Response(id, result) => Self::Reply(id, Reply::of(result)),
            New::Work(id, work) => Self::Work(id, work.into()),
        }
    }
}

impl From<Work> for engine::Work {
    fn from(value: Work) -> Self {
        convert! { value, Work:
            DecodeRecords { key, data, source }, EncodeCheckpoint(a), Free(a), EncodeState(a),
            CompleteConfig { config, files }, PackHistory(a), Part(a), ReadStream(a), Regroup(a),
            Step(a);
            Work::LoadConfig { text, options } => {
                Self::LoadConfig { text, settings: options.settings().into() }
            }
            Work::Rehearse(job) => Self::DryRun(Box::new((*job).into())),
            Work::WhatIf(job) => Self::WhatIf(Box::new((*job).into())),
        }
    }
}

impl From<engine::Work> for Work {
    fn from(value: engine::Work) -> Self {
        use engine::Work as New;
        convert! { value, New:
            DecodeRecords { key, data, source }, EncodeCheckpoint(a), Free(a), EncodeState(a),
            CompleteConfig { config, files }, PackHistory(a), Part(a), ReadStream(a), Regroup(a),
            Step(a);
            New::LoadConfig { text, settings } => {
                Self::LoadConfig { text, options: Options::of(&settings).into() }
            }
            New::DryRun(job) => {
                let (options, config) = (Options::of(&job.settings).into(), job.config);
                Self::Rehearse(Box::new(ReloadDryRun { view: job.view, options, config }))
            }
            New::WhatIf(job) => {
                let engine::WhatIf { files, config, since, until, settings } = *job;
                let options = Options::of(&settings).into();
                Self::WhatIf(Box::new(WhatIf { files, config, since, until, options }))
            }
        }
    }
}

impl From<WorkResult> for engine::WorkResult {
    fn from(value: WorkResult) -> Self {
        convert! { value, WorkResult:
            Checkpoint(a), Config(a), Freed, HistoryPacked(a), Panicked(a), Part(a), Records(a, b),
            Regrouped(a), State(a), Step(a), StreamRead(a);
            WorkResult::Rehearsed(report) => Self::DryRun(report),
        }
    }
}

impl From<engine::WorkResult> for WorkResult {
    fn from(value: engine::WorkResult) -> Self {
        use engine::WorkResult as New;
        convert! { value, New:
            Checkpoint(a), Config(a), Freed, HistoryPacked(a), Panicked(a), Part(a), Records(a, b),
            Regrouped(a), State(a), Step(a), StreamRead(a);
            New::DryRun(report) => Self::Rehearsed(report),
        }
    }
}

impl From<ReloadDryRun> for engine::ReloadDryRun {
    fn from(ReloadDryRun { view, options, config }: ReloadDryRun) -> Self {
        Self { view, settings: options.settings().into(), config }
    }
}

impl From<WhatIf> for engine::WhatIf {
    fn from(WhatIf { files, config, since, until, options }: WhatIf) -> Self {
        Self { files, config, since, until, settings: options.settings().into() }
    }
}
