//! The released calls and replies, and the router that makes them.
//!
//! Neither enum can gain a variant. So a later [`Request`] travels as an empty post of alerts, and
//! gets the reply of a similar call.

#![allow(unreachable_patterns, reason = "a new request needs no change here")]

use alloc::{
    boxed::Box,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use crate::{
    access::Actor,
    alert::AlertBatch,
    api::{
        self, Denial, Head, Next, Query, Routed, Site,
        route::{Endpoint, Operation},
    },
    engine::{self, RequestError, RequestResult, Response},
    event::Event,
    history::audit::AuditRecord,
    id::CallId,
    label::Labels,
    on_call::AcknowledgementDraft,
    request::{IntegrationTestResult, ReceiverTest, ReceiverTestError, WhatIfRequest},
    silence,
    view::compared::WhatIfJob,
};

/// A requested state change, decoded and validated as far as possible without the node's state.
#[derive(Clone, Debug)]
pub enum Call {
    /// `POST /api/v2/receivers/test`
    Drill(Box<ReceiverTest>),
    /// `DELETE /api/v2/silence/{id}`
    ExpireSilence(silence::Id),
    /// `POST /api/v2/alerts`
    PostAlerts(AlertBatch),
    /// `POST /api/v2/silences`
    PutSilence(Box<silence::Draft>),
    /// `POST /api/v2/silences/import`: each silence or its decoding error, in request order.
    PutSilences(Vec<Result<silence::Draft, String>>),
    /// `POST /-/reload`
    Reload {
        /// Whether to only report the changes without applying them.
        dry_run: bool,
    },
    /// `/api/v2/what-if`
    WhatIf(WhatIfRequest),
}

/// A requested state change. Convert it into a [`Call`] to pass it to the node.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Request {
    /// Makes a call within the scopes of an actor, and audits it. The reply is that of the call, or
    /// `NotStored` with a refusal.
    #[doc(hidden)]
    As(Arc<Actor>, Box<Call>),
    /// Records a request that the HTTP layer has refused. There is no reply.
    #[doc(hidden)]
    Audit(Box<AuditRecord>),
    /// Acknowledges the matching alerts that fire now. The reply is `SilencePut` with the ID, or
    /// `AlertsPosted` with the error.
    Acknowledge(Box<AcknowledgementDraft>),
    /// Ends the acknowledgement with this ID. The reply is `SilenceExpired`.
    ExpireAcknowledgement(Arc<str>),
    /// A beat. The reply is `SilenceExpired`, with an error if the name is unknown, or
    /// `AlertsPosted` with another error.
    Beat {
        /// The name of the heartbeat.
        name: Arc<str>,
        /// The labels that select among the label sets of `expect`.
        labels: Labels,
    },
}

/// The node's reply to a [`Call`].
#[derive(Clone, Debug)]
pub enum Reply {
    /// The valid alerts were stored. Holds one error message per rejected alert, in request order.
    AlertsPosted(Vec<String>),
    /// The results of a receiver test, or the reason why it did not run.
    Drilled(Result<Vec<IntegrationTestResult>, ReceiverTestError>),
    /// The result of a reload dry run: the changes as JSON, or the error.
    Rehearsed(Result<String, String>),
    /// The change was applied but could not be written to disk. Holds the error message.
    NotStored(String),
    /// The result of a reload. After an error, the old configuration stays active.
    Reloaded(Result<(), String>),
    /// The new configuration is active, but has problems that would prevent notifications. Holds
    /// one warning per line.
    ReloadedWithWarnings(String),
    /// The silence was expired, or its ID is unknown.
    SilenceExpired(Result<(), silence::NotFound>),
    /// The ID of the created or updated silence, or the reason why it was rejected.
    SilencePut(Result<silence::Id, silence::SetError>),
    /// The ID or the error of each imported silence, in request order.
    SilencesPut(Vec<Result<silence::Id, String>>),
    /// The node is shutting down and accepts no more changes.
    Stopping,
    /// The status of a what-if job (`None` if its ID is unknown), or the reason why the request was
    /// rejected.
    WhatIf(Result<Option<WhatIfJob>, String>),
}

/// The result of handling a request.
#[derive(Clone, Debug)]
pub struct Handled {
    /// The action for the runtime to perform.
    pub action: Action,
    /// The events to log.
    pub events: Vec<Event>,
}

/// The action that the runtime must perform for a request.
#[derive(Clone, Debug)]
pub enum Action {
    /// Send this response.
    Respond(api::Response),
    /// Pass this call to the node, and send [`Site::reply`] for its reply.
    Call(Call),
    /// Send [`Query::answer`], or stream the response with [`Query::begin`].
    Query(Query),
}

/// The start of the message of a refused call.
const FORBIDDEN: &str = "forbidden: ";

const UNSUPPORTED: &str = "this server does not support the request; upgrade it";

impl From<Request> for Call {
    fn from(request: Request) -> Self {
        Self::PostAlerts(AlertBatch::attached(Arc::new(request)))
    }
}

impl Call {
    /// Returns `None` for a request that is newer than the released types.
    fn of(request: engine::Request) -> Option<Self> {
        use engine::Request as New;
        Some(match request {
            New::Acknowledge(it) => Request::Acknowledge(it).into(),
            New::Beat { name, labels } => Request::Beat { name, labels }.into(),
            New::ReportJob(it) if it.is_plain_beat() => {
                Request::Beat { name: it.name, labels: it.labels }.into()
            }
            New::ExpireAcknowledgement(it) => Request::ExpireAcknowledgement(it).into(),
            New::ExpireSilence(it) => Self::ExpireSilence(it),
            New::PostAlerts(it) => Self::PostAlerts(it),
            New::PutSilence(it) => Self::PutSilence(it),
            New::PutSilences(it) => Self::PutSilences(it),
            New::Reload { dry_run } => Self::Reload { dry_run },
            New::TestReceiver(it) => Self::Drill(it),
            New::WhatIf(it) => Self::WhatIf(it),
            _ => return None,
        })
    }

    pub(super) fn into_input(self, id: CallId, actor: Option<Arc<Actor>>) -> engine::Input {
        use engine::Request as New;
        let request = match self {
            Self::Drill(it) => New::TestReceiver(it),
            Self::ExpireSilence(it) => New::ExpireSilence(it),
            Self::PostAlerts(batch) => {
                match batch.attachment().and_then(|it| it.downcast_ref()).cloned() {
                    None => New::PostAlerts(batch),
                    Some(Request::As(actor, call)) => return call.into_input(id, Some(actor)),
                    Some(Request::Audit(record)) => return engine::Input::Audit(record),
                    Some(Request::Acknowledge(it)) => New::Acknowledge(it),
                    Some(Request::ExpireAcknowledgement(it)) => New::ExpireAcknowledgement(it),
                    Some(Request::Beat { name, labels }) => New::Beat { name, labels },
                }
            }
            Self::PutSilence(it) => New::PutSilence(it),
            Self::PutSilences(it) => New::PutSilences(it),
            Self::Reload { dry_run } => New::Reload { dry_run },
            Self::WhatIf(it) => New::WhatIf(it),
        };
        engine::Input::Request(id, actor, request)
    }
}

impl Reply {
    pub(super) fn of(result: RequestResult) -> Self {
        use {RequestError as E, Response as R};
        match result {
            Ok(R::Acknowledged(id)) => Self::SilencePut(Ok(silence::Id(id))),
            Ok(R::AcknowledgementExpired | R::BeatAccepted | R::SilenceExpired) => {
                Self::SilenceExpired(Ok(()))
            }
            Ok(R::AlertsPosted(it)) => Self::AlertsPosted(it),
            Ok(R::DryRun(it)) => Self::Rehearsed(Ok(it)),
            Ok(R::ReceiverTested(it)) => Self::Drilled(Ok(it)),
            Ok(R::Reloaded(it)) => it.map_or(Self::Reloaded(Ok(())), Self::ReloadedWithWarnings),
            Ok(R::SilenceStored(it)) => Self::SilencePut(Ok(it)),
            Ok(R::SilencesImported(it)) => Self::SilencesPut(it),
            Ok(R::WhatIf(it)) => Self::WhatIf(Ok(it)),
            Err(E::DryRun(it)) => Self::Rehearsed(Err(it)),
            Err(E::Forbidden(it)) => Self::NotStored(format!("{FORBIDDEN}{it}")),
            Err(it @ (E::Invalid(_) | E::NothingToAcknowledge)) => {
                Self::AlertsPosted([it.to_string()].into())
            }
            Err(it @ (E::NotDurable(_) | E::Unchecked)) => Self::NotStored(it.to_string()),
            Err(E::NotFound | E::UnknownHeartbeat) => Self::SilenceExpired(Err(silence::NotFound)),
            Err(E::ReceiverTest(it)) => Self::Drilled(Err(it)),
            Err(E::Reload(it)) => Self::Reloaded(Err(it)),
            Err(E::Silence(it)) => Self::SilencePut(Err(it)),
            Err(E::Stopping) => Self::Stopping,
            Err(E::WhatIf(it)) => Self::WhatIf(Err(it)),
            Err(it) => Self::NotStored(it.to_string()),
            Ok(_) => unreachable!("no call becomes a newer request"),
        }
    }
}

impl Handled {
    fn of(Routed { action, events }: Routed) -> Self {
        let action = match action {
            Next::Respond(it) => Action::Respond(it),
            Next::Query(it) => Action::Query(it),
            Next::Request(actor, it) => match (actor, Call::of(it)) {
                (None, Some(call)) => Action::Call(call),
                (Some(actor), Some(call)) => Action::Call(Request::As(actor, call.into()).into()),
                (_, None) => Action::Respond(api::Response::message(501, UNSUPPORTED)),
            },
        };
        Self { action, events }
    }
}

#[doc(hidden)]
impl Site {
    pub fn handle(&self, head: &Head<'_>, body: &[u8]) -> Handled {
        Handled::of(self.route(head, body, None))
    }

    pub fn handle_as(&self, head: &Head<'_>, body: &[u8], actor: &Arc<Actor>) -> Handled {
        Handled::of(self.route(head, body, Some(actor)))
    }

    /// Converts a reply into an HTTP response. The route tells what the reply stands for.
    pub fn reply(&self, head: &Head<'_>, reply: Reply) -> api::Response {
        use {RequestError as E, Response as R};
        let is =
            |operation| self.target(head).is_ok_and(|it| it.endpoint == Endpoint::V2(operation));
        let result = match reply {
            Reply::AlertsPosted(it) if it.is_empty() => Ok(R::AlertsPosted(it)),
            Reply::AlertsPosted(it) if it == [E::NothingToAcknowledge.to_string()] => {
                Err(E::NothingToAcknowledge)
            }
            Reply::AlertsPosted(it) => Err(E::Invalid(it.join("\n"))),
            Reply::Drilled(it) => it.map(R::ReceiverTested).map_err(E::ReceiverTest),
            Reply::Rehearsed(it) => it.map(R::DryRun).map_err(E::DryRun),
            Reply::NotStored(it) => match it.strip_prefix(FORBIDDEN) {
                Some(reason) => Err(E::Forbidden(reason.into())),
                None => Err(E::NotDurable(it)),
            },
            Reply::Reloaded(it) => it.map(|()| R::Reloaded(None)).map_err(E::Reload),
            Reply::ReloadedWithWarnings(it) => Ok(R::Reloaded(Some(it))),
            Reply::SilenceExpired(Ok(())) => Ok(R::SilenceExpired),
            Reply::SilenceExpired(Err(_)) if is(Operation::Beat) => Err(E::UnknownHeartbeat),
            Reply::SilenceExpired(Err(_)) => Err(E::NotFound),
            Reply::SilencePut(Ok(id)) if is(Operation::PostAcknowledgement) => {
                Ok(R::Acknowledged(id.0))
            }
            Reply::SilencePut(it) => it.map(R::SilenceStored).map_err(E::Silence),
            Reply::SilencesPut(it) => Ok(R::SilencesImported(it)),
            Reply::Stopping => Err(E::Stopping),
            Reply::WhatIf(it) => it.map(R::WhatIf).map_err(E::WhatIf),
        };
        self.respond(head, result)
    }
}

impl Denial {
    /// Returns the call that makes the node store and log a record. The node does not reply to it.
    pub fn audit_call(record: AuditRecord) -> Call {
        Call::from(Request::Audit(Box::new(record)))
    }
}
