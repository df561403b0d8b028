//! How scripted webhooks respond.

use serde::{Deserialize, Serialize};

use super::Span;

/// One integration of a receiver, or one number of it, and the server behind that.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Webhook {
    /// The receiver.
    pub role: Role,
    /// The service. Besides plain webhooks, a receiver has only one.
    pub medium: Medium,
    /// The URL, if the configuration is not generated.
    #[serde(skip)]
    pub url: Option<&'static str>,
    /// `send_resolved`.
    pub send_resolved: bool,
    /// The response time while no fault applies.
    pub response_time: f64,
    /// The faults. The first one that matches a request decides.
    pub faults: Vec<Fault>,
    /// The rate limit, which applies to requests that no fault matches.
    pub rate_limit: Option<RateLimit>,
    /// The periods in which an SMS or a call is accepted, and then gets a failed receipt.
    pub losses: Vec<Span>,
    /// How long such a receipt takes. By default a call rings out, and an SMS fails at once.
    pub fails_after: Option<f64>,
    /// How long an answered call lasts, if not [`CALL_LENGTH`](super::CALL_LENGTH).
    pub call_length: Option<f64>,
    /// How the person answers. With any, the receiver takes replies and sends notices.
    pub answers: Vec<Answer>,
}

/// A person's answer to a message.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Answer {
    /// The number of the message among those with a firing alert that have arrived, from 0.
    pub message: usize,
    /// The seconds after its arrival.
    pub after: f64,
    /// What the person does.
    pub form: Form,
}

/// A way to answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Form {
    /// The code of an SMS, Pushover's button, or a check mark on the message in its thread.
    Plain,
    /// A like of an SMS.
    Like,
    /// A thumbs-down on an SMS.
    Dislike,
    /// The code of an SMS, from somebody else's phone.
    Stranger,
    /// A check mark on the first message of the thread, which every notification edits.
    OnFirst,
}

impl Form {
    /// Returns whether the person means to acknowledge.
    pub const fn is_deliberate(self) -> bool {
        matches!(self, Self::Plain | Self::Like | Self::OnFirst)
    }
}

/// The service that a notification goes through.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Medium {
    /// A webhook, or a chat if the receiver has a limit.
    #[default]
    Webhook,
    /// A Pushover emergency message, which rings until it is canceled.
    Push,
    /// An SMS. The webhooks of the receiver are the numbers of one integration.
    Sms,
    /// A call under a limit, to a phone that takes one at a time.
    Call,
    /// A Slack bot, which edits the first message of a group and replies in its thread.
    Chat,
}

/// A receiver.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Role {
    /// The receiver of the route.
    #[default]
    Primary,
    /// The receiver of the route after a reload has sent its alerts elsewhere.
    Other,
    /// The receiver of an escalation step of the primary receiver.
    Step(usize),
    /// The fallback of the primary receiver.
    Fallback,
    /// The fallback of the first step's receiver.
    StepFallback,
    /// The fallback of [`Fallback`](Self::Fallback).
    LastResort,
    /// The channel of a person of the rota.
    Person(usize),
    /// The fallback of a person's channel.
    PersonFallback(usize),
    /// The fallback of the rota's `on_call` receiver for a level.
    LevelFallback(usize),
}

/// A period in which a webhook responds differently.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Fault {
    /// The period.
    pub span: Span,
    /// The only member that is affected, if not all are.
    pub member: Option<usize>,
    /// The groups that are affected, if not all are.
    pub groups: Option<std::ops::Range<usize>>,
    /// The response.
    pub response: Response,
}

/// A fixed-window rate limit. Requests above it get a 429.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct RateLimit {
    /// The period in which the limit applies.
    pub span: Span,
    /// The requests accepted per window.
    pub requests: u32,
    /// The length of a window.
    pub window: f64,
    /// The value of `Retry-After`, if the header is sent.
    pub retry_after: Option<u32>,
}

/// A webhook's reaction to a request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub enum Response {
    /// An HTTP response.
    Status {
        /// The status code.
        code: u16,
        /// The value of `Retry-After`, if the header is sent.
        retry_after: Option<u32>,
        /// The response time.
        after: f64,
    },
    /// The request is read and never answered.
    Hang,
    /// The connection is refused.
    #[default]
    Refused,
}

/// A webhook with the state of its rate limit.
#[derive(Clone, Debug)]
pub struct Responder {
    webhook: Webhook,
    window_end: f64,
    accepted: u32,
}

impl Role {
    /// Returns the receiver with integrations whose fallback this is.
    pub const fn replaces(self) -> Option<Self> {
        match self {
            Self::Fallback => Some(Self::Primary),
            Self::StepFallback => Some(Self::Step(0)),
            Self::LastResort => Some(Self::Fallback),
            Self::PersonFallback(person) => Some(Self::Person(person)),
            _ => None,
        }
    }

    /// Returns whether this receiver gets digests.
    pub const fn is_fallback(self) -> bool {
        self.replaces().is_some() || matches!(self, Self::LevelFallback(_))
    }

    /// Returns whether this receiver gets its alerts by the rota's routes.
    pub const fn is_in_rota(self) -> bool {
        matches!(self, Self::Person(_) | Self::PersonFallback(_) | Self::LevelFallback(_))
    }

    /// Returns whether a count pages this receiver, or the one that it replaces.
    pub const fn has_duties(self) -> bool {
        self.is_in_rota() || matches!(self, Self::Step(_) | Self::StepFallback)
    }

    /// Returns whether a count pages this receiver itself.
    pub const fn is_step(self) -> bool {
        matches!(self, Self::Step(_) | Self::Person(_))
    }

    /// Returns whether this is the receiver of a route.
    pub const fn is_routed(self) -> bool {
        matches!(self, Self::Primary | Self::Other)
    }
}

impl Webhook {
    /// Creates a webhook that accepts every request at once.
    pub fn new(role: Role, send_resolved: bool) -> Self {
        Self { role, send_resolved, ..Self::default() }
    }

    /// Returns the fault that applies to a request.
    pub fn fault(&self, at: f64, member: usize, group: usize) -> Option<&Fault> {
        self.faults.iter().find(|it| it.span.contains(at) && it.affects(member, group))
    }

    /// Returns whether a member's notifications for a group fail during the whole run.
    pub fn is_unreachable(&self, member: usize, group: usize) -> bool {
        self.fault(f64::MAX, member, group).is_some_and(|fault| !fault.response.is_success())
    }
}

impl Fault {
    /// Creates a fault that affects all members and groups.
    pub const fn new(span: Span, response: Response) -> Self {
        Self { span, member: None, groups: None, response }
    }

    /// Returns whether the fault applies to a member's notifications for a group.
    pub fn affects(&self, member: usize, group: usize) -> bool {
        self.member.is_none_or(|only| only == member)
            && self.groups.as_ref().is_none_or(|groups| groups.contains(&group))
    }
}

impl Response {
    /// Creates an immediate response without `Retry-After`.
    pub const fn status(code: u16) -> Self {
        Self::Status { code, retry_after: None, after: 0.0 }
    }

    /// Returns whether the webhook accepted the notification.
    pub const fn is_success(self) -> bool {
        matches!(self, Self::Status { code: 200..=299, .. })
    }
}

impl Responder {
    /// Creates a responder that has seen no request.
    pub const fn new(webhook: Webhook) -> Self {
        Self { webhook, window_end: f64::NEG_INFINITY, accepted: 0 }
    }

    /// Returns the response to a request, and counts the request against the rate limit.
    pub fn respond(&mut self, at: f64, member: usize, group: usize) -> Response {
        if let Some(fault) = self.webhook.fault(at, member, group) {
            return fault.response;
        }
        if let Some(limit) = self.webhook.rate_limit.filter(|limit| limit.span.contains(at)) {
            if at >= self.window_end {
                (self.window_end, self.accepted) = (at + limit.window, 0);
            }
            if self.accepted == limit.requests {
                return Response::Status { code: 429, retry_after: limit.retry_after, after: 0.0 };
            }
            self.accepted += 1;
        }
        Response::Status { code: 200, retry_after: None, after: self.webhook.response_time }
    }
}
