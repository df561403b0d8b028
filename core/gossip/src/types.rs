//! The cluster's settings, inputs, effects and counters.

use alloc::{collections::BTreeMap, format, string::String, sync::Arc, vec::Vec};
use core::{
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use campana_base::{
    event::Event,
    id::{ResolveId, StreamId},
    metric::Counter,
};
use serde::{Deserialize, Serialize};

/// The cluster settings. The defaults in parentheses are those of Alertmanager's flags.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// This node's name among its peers; empty for a fresh ULID.
    pub name: String,
    /// The address advertised to peers, for packets and streams. See
    /// [`advertised`](crate::advertised) for how it is chosen.
    pub advertise: SocketAddr,
    /// The configured peers as `host:port`; may be empty.
    pub peers: Vec<String>,
    /// Time between two gossip ticks (200 ms); zero for none.
    pub gossip_interval: Duration,
    /// Time between two full exchanges with a random member (60 s); zero for none.
    pub push_pull_interval: Duration,
    /// The total timeout of one stream (10 s).
    pub tcp_timeout: Duration,
    /// How long a direct probe waits for its ack before probing indirectly (500 ms).
    pub probe_timeout: Duration,
    /// Time between two probes, and the unit of suspicions (1 s); zero for no probes.
    pub probe_interval: Duration,
    /// The longest wait for the cluster to settle (60 s); zero does not wait.
    pub settle_timeout: Duration,
    /// Time between two attempts to reach failed peers (10 s); zero for none.
    pub reconnect_interval: Duration,
    /// How long failed peers are tried (6 h).
    pub reconnect_timeout: Duration,
    /// The timeout for resolving the peers' names at startup (15 s).
    pub resolve_timeout: Duration,
    /// The label that packets and streams carry; empty for none.
    pub label: String,
    /// Whether TLS is used, for packets too. The runtime does the TLS; here it only changes the
    /// framing and routing of packets.
    pub tls: bool,
    /// Whether the failure detector is Lifeguard (as Alertmanager's always is) or plain SWIM: no
    /// health score, no nacks, no buddy system, and a fixed suspicion timeout. A node runs with
    /// Lifeguard; simulations compare the two.
    pub lifeguard: bool,
}

impl Settings {
    /// Returns Alertmanager's default settings.
    pub fn new(name: impl Into<String>, advertise: SocketAddr) -> Self {
        Self {
            name: name.into(),
            advertise,
            peers: Vec::new(),
            gossip_interval: Duration::from_millis(200),
            push_pull_interval: Duration::from_secs(60),
            tcp_timeout: Duration::from_secs(10),
            probe_timeout: Duration::from_millis(500),
            probe_interval: Duration::from_secs(1),
            settle_timeout: Duration::from_secs(60),
            reconnect_interval: Duration::from_secs(10),
            reconnect_timeout: Duration::from_secs(6 * 3600),
            resolve_timeout: Duration::from_secs(15),
            label: String::new(),
            tls: false,
            lifeguard: true,
        }
    }

    /// Validates the user's settings. Call it before [`Cluster::new`](crate::Cluster::new).
    ///
    /// # Errors
    /// A peer has no port, the label is longer than 255 bytes, or the TCP or probe timeout is zero.
    pub fn check(&self) -> Result<(), String> {
        for peer in &self.peers {
            split_host_port(peer).map_err(|err| format!("--cluster.peer: {err}"))?;
        }
        if self.label.len() > 255 {
            return Err(format!(
                "--cluster.label is {} bytes long; the maximum is 255",
                self.label.len()
            ));
        }
        for (name, duration) in
            [("TCP timeout", self.tcp_timeout), ("probe timeout", self.probe_timeout)]
        {
            if duration.is_zero() {
                return Err(format!("cluster {name} must be greater than zero"));
            }
        }
        Ok(())
    }
}

/// Why an address is not `host:port`.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum AddressError<'a> {
    #[error("address {0}: missing port in address")]
    MissingPort(&'a str),
    #[error("address {0}: missing ']'")]
    MissingBracket(&'a str),
    #[error("address {0}: too many colons in address")]
    TooManyColons(&'a str),
    #[error("address {text}: invalid port {port:?}")]
    InvalidPort { text: &'a str, port: &'a str },
}

/// Splits `host:port`; an IPv6 host is in brackets.
pub(super) fn split_host_port(text: &str) -> Result<(&str, u16), AddressError<'_>> {
    let (host, port) = text.rsplit_once(':').ok_or(AddressError::MissingPort(text))?;
    let host = match host.strip_prefix('[') {
        Some(rest) => rest.strip_suffix(']').ok_or(AddressError::MissingBracket(text))?,
        None if host.contains(':') => {
            return Err(AddressError::TooManyColons(text));
        }
        None => host,
    };
    let port = port.parse().map_err(|_| AddressError::InvalidPort { text, port })?;
    Ok((host, port))
}

/// A member as others see it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Peer {
    /// Its name.
    pub name: Arc<str>,
    /// Its listen address.
    pub address: SocketAddr,
}

/// How records were received.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// In a packet: it reached only some members and must be relayed.
    Packet,
    /// On a stream: the sender delivers it to every member itself.
    Stream,
    /// In a full exchange: everything one member knows.
    FullState,
}

/// Whether notifications may be sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// The number of members may still change.
    Settling,
    /// Gossip has settled, or the settle timeout has passed.
    Ready,
}

impl Status {
    /// Returns the status as the API shows it.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Settling => "settling",
            Self::Ready => "ready",
        }
    }
}

/// An event on a stream. Inbound streams have IDs made by [`StreamId::accepted`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StreamEvent {
    /// A peer opened the stream.
    Accepted {
        /// The remote address.
        from: SocketAddr,
    },
    /// An outbound stream is established.
    Connected,
    /// Bytes were received.
    Data(Vec<u8>),
    /// The peer closed its side after sending all its data.
    Closed,
    /// The stream could not be opened, or broke, with this error.
    Failed(String),
}

/// An operation on a stream.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StreamCommand {
    /// Open the stream; respond with [`StreamEvent::Connected`] or [`StreamEvent::Failed`].
    Open {
        /// The peer.
        to: SocketAddr,
    },
    /// Write bytes, in order. With TLS each write is flushed as one or more TLS records and never
    /// shares one with another write: Alertmanager loses data that follows a frame in its record.
    Write(Vec<u8>),
    /// Close the stream once everything is written. No further event is needed.
    Close,
}

/// An action that the cluster's caller must carry out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Send a packet.
    Datagram {
        /// The peer.
        to: SocketAddr,
        /// The whole packet.
        bytes: Vec<u8>,
    },
    /// Perform an operation on a stream.
    Stream(StreamId, StreamCommand),
    /// Resolve a host name; respond with [`Cluster::on_resolved`](crate::Cluster).
    Resolve(ResolveId, String),
    /// Merge records into the state of this key. Ignore unknown keys.
    Merge {
        /// The key of the state.
        key: String,
        /// Concatenated records, in that state's encoding.
        data: Vec<u8>,
        /// How the records were received; pass it back with each new record to
        /// [`Cluster::relay`](crate::Cluster::relay).
        source: Source,
    },
    /// Collect the full state of every key; respond with
    /// [`Cluster::provide_state`](crate::Cluster::provide_state).
    WantState(StreamId),
    /// A member has joined.
    Joined(Peer),
    /// A member has failed or left.
    Left(Peer),
    /// A member announced new metadata.
    Updated(Peer),
    /// Notifications may be sent from now on.
    Settled,
    /// Leaving is complete: the announcement was sent (`true`), or timed out.
    Departed(bool),
    /// A probe was acked; for metrics.
    Pinged {
        /// The member.
        peer: Arc<str>,
        /// The round-trip time.
        rtt: Duration,
    },
    /// A stream of records reached a member; for metrics.
    Delivered {
        /// The key of the records' state.
        key: &'static str,
        /// How long it took.
        took: Duration,
    },
    /// Log an event.
    Log(Event),
}

/// Counters for messages of one kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// The number of messages.
    pub messages: Counter,
    /// Their total size in bytes.
    pub bytes: Counter,
}

impl Traffic {
    pub(super) fn add(&mut self, bytes: usize) {
        self.messages.increase();
        self.bytes.add(bytes as u64);
    }
}

/// Counters for the record streams of one state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Oversized {
    /// Streams started.
    pub sent: Counter,
    /// Streams that failed.
    pub failed: Counter,
    /// Records dropped because the queue was full.
    pub dropped: Counter,
}

/// Counters of the TLS transport.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TlsStats {
    /// Bytes of packets sent, without their frames.
    pub packet_bytes_sent: Counter,
    /// Bytes of packets received.
    pub packet_bytes_received: Counter,
    /// Streams opened.
    pub streams_sent: Counter,
    /// Streams that peers opened.
    pub streams_received: Counter,
    /// Inbound connections that broke, or carried an invalid frame.
    pub read_errors: Counter,
    /// Connections for packets that could not be opened or broke.
    pub packet_errors: Counter,
    /// Streams that could not be opened or broke.
    pub stream_errors: Counter,
}

/// The cluster's counters, for metrics.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stats {
    /// Full states received.
    pub full_states_received: Traffic,
    /// Full states sent.
    pub full_states_sent: Traffic,
    /// Updates received.
    pub updates_received: Traffic,
    /// Updates sent, counted per packet or stream.
    pub updates_sent: Traffic,
    /// Messages pruned because the queue was too long.
    pub pruned: Counter,
    /// Alive messages, by the member they are about.
    pub alive_messages: BTreeMap<Arc<str>, Counter>,
    /// Alive messages that gave a known name another address.
    pub name_conflicts: Counter,
    /// Suspicions of members, both local and gossiped.
    pub suspected: Counter,
    /// Members that joined, this one included.
    pub joined: Counter,
    /// Members that failed or left.
    pub left: Counter,
    /// Members that changed their metadata.
    pub updated: Counter,
    /// Failed peers that could be reached again.
    pub reconnections: Counter,
    /// Failed peers that could not be reached.
    pub reconnections_failed: Counter,
    /// Peers found by resolving their names again, and reached.
    pub refresh_joins: Counter,
    /// Peers found by resolving their names again, and not reached.
    pub refresh_joins_failed: Counter,
    /// Streams of records, by the key of their state.
    pub oversized: BTreeMap<&'static str, Oversized>,
    /// Counters of the TLS transport, if it is enabled.
    pub secured: Option<TlsStats>,
    /// Packets, parts of packets, streams and messages with records that were refused.
    pub refused: Counter,
    /// Members, relays and streams rejected because of a limit.
    pub limited: Counter,
}

/// Returns whether other hosts cannot reach this host at an address.
pub(super) fn is_unroutable(ip: IpAddr) -> bool {
    ip.is_unspecified() || ip.is_loopback()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn peers_need_a_port() {
        assert_eq!(split_host_port("a:9094"), Ok(("a", 9094)));
        assert_eq!(split_host_port("[::1]:1"), Ok(("::1", 1)));
        for bad in ["a", "::1", "::1:9094", "[::1", "a:", "a:b", "a:65536", "[::1]"] {
            assert!(split_host_port(bad).is_err(), "{bad}");
        }
        let mut settings = Settings::new("a", SocketAddr::from(([127, 0, 0, 1], 1)));
        assert_eq!(settings.check(), Ok(()));
        settings.probe_interval = Duration::ZERO;
        assert_eq!(settings.check(), Ok(()));
        settings.probe_timeout = Duration::ZERO;
        assert!(settings.check().is_err());
    }
}
