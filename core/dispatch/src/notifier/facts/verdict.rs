//! The result of the stages: a notification is sent now, later or never.

use campana_base::{id::DeliveryId, time::Instant};
use campana_model::nflog::{Reason, SkipReason};

/// The decision about a notification.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Send(Reason),
    /// Send it in the attempt that this summary is about to make.
    Join(Reason, DeliveryId),
    Wait(Delay),
    Skip(SkipReason),
}

/// The answer of a gate: the notification passes, or has to wait.
pub(crate) type Gate = Result<(), Delay>;

/// A wait and its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Delay {
    pub(crate) wait: Wait,
    /// When to decide again. Without a time, whatever ends the wait asks for the decision.
    pub(crate) until: Option<Instant>,
}

/// Why a due notification is not sent yet. Every wait has a time limit, but a service can keep
/// rate limiting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wait {
    /// The silences and the log of the peers have not arrived.
    ClusterSync,
    /// The members before this one get one peer timeout each.
    PeerPosition,
    /// A peer holds the send lease, or this member's lease has just expired.
    PeerLease,
    /// This member has claimed the lease, and peers get a moment to object.
    OwnLease,
    /// The senders may not have posted all alerts again yet.
    WarmUp,
    /// The service is rate limiting, or its known quota is used up.
    RateLimit,
    /// The circuit breaker paces retries.
    EndpointDown,
    /// The notification is part of the receiver's next summary, or is left to a peer's.
    Limit,
    /// The call waits for its turn at the phone; `components/phones/line.rs` has the reasons.
    Call,
}

impl Wait {
    /// Returns a delay for this reason that ends at a known time.
    pub(crate) const fn until(self, until: Instant) -> Delay {
        Delay { wait: self, until: Some(until) }
    }

    /// Returns a delay for this reason that an event ends.
    pub(crate) const fn until_woken(self) -> Delay {
        Delay { wait: self, until: None }
    }

    /// Returns the reason for logs, `/explain` and the web UI.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::ClusterSync => "the cluster state is not synchronized yet",
            Self::PeerPosition => "cluster members earlier in the notification order notify first",
            Self::PeerLease => "another cluster member may be sending it",
            Self::OwnLease => "checking that no other cluster member is sending it",
            Self::WarmUp => {
                "an alert of the group may be muted or missing, and the warm-up is not over"
            }
            Self::RateLimit => "the service's rate limit is reached",
            Self::EndpointDown => "the endpoint is down, so retries are paced",
            Self::Limit => {
                "calls are waiting or the receiver's limit was reached, so it is sent in a summary"
            }
            Self::Call => "the phone takes one call at a time",
        }
    }

    /// Returns whether the receiver is the cause.
    pub const fn is_receiver(self) -> bool {
        match self {
            Self::RateLimit | Self::EndpointDown | Self::Limit | Self::Call => true,
            Self::ClusterSync
            | Self::PeerPosition
            | Self::PeerLease
            | Self::OwnLease
            | Self::WarmUp => false,
        }
    }
}
