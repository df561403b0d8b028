//! The timers of all protocols.

use campana_base::id::StreamId;

use crate::member::MemberId;

/// The cluster's timers. Timers of the same instant fire in this order: see "Ties" in
/// [`crate`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Timer {
    /// A relay sends its nack.
    Nack(u32),
    /// A relay stops waiting.
    RelayEnd(u32),
    /// The direct probe timed out: probe indirectly.
    ProbeDirect,
    /// The probe is over.
    ProbeEnd,
    /// The probes of two addresses with one name are over.
    AddressCheck(MemberId),
    /// A suspected member has not refuted in time.
    Suspicion(MemberId),
    /// A stream timed out.
    Stream(StreamId),
    /// The next probe.
    Probe,
    /// The next gossip tick.
    Gossip,
    /// The next full exchange.
    PushPull,
    /// A failed record stream is retried.
    Bulk,
    /// The next chunk of a large state is requested or pushed.
    Chunk,
    /// The peers' names are resolved again.
    Refresh,
    /// Names without addresses are resolved again.
    ResolveAgain,
    /// The timeout for resolving names at startup.
    ResolveEnd,
    /// Failed peers are tried again.
    Reconnect,
    /// Peers that failed long ago are forgotten.
    Forget,
    /// The record queue is pruned.
    Prune,
    /// The next check of whether gossip has settled.
    SettlePoll,
    /// The settle timeout.
    SettleEnd,
    /// The timeout for broadcasting the leave message.
    LeaveEnd,
    /// The next check for the peers' state after a pause.
    CatchUp,
}
