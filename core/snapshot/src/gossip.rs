//! The metrics of a cluster, under Alertmanager's names.

use campana_gossip::{TlsStats, Traffic};

use crate::{
    ClusterView,
    metrics::{Counter, Gossip, Kind, Page},
};

impl ClusterView {
    /// Adds the cluster's metric families to a scrape.
    pub fn collect(&self, measured: &Gossip, page: &mut Page) {
        self.collect_members(page);
        self.collect_messages(page);
        self.collect_peers(measured, page);
        self.collect_streams(measured, page);
        if let Some(secured) = &self.stats.secured {
            collect_secured(secured, page);
        }
    }

    fn collect_members(&self, page: &mut Page) {
        for (name, help, value) in [
            (
                "alertmanager_cluster_members",
                "Number of live cluster members, including this instance.",
                self.peers.len(),
            ),
            (
                "alertmanager_cluster_failed_peers",
                "Number of peers that failed, left or were never reached, and are still being \
                 retried.",
                self.missing_peers.len(),
            ),
            (
                "alertmanager_cluster_health_score",
                "Gossip health score of this instance, from 0 (healthy) to 7 (worst).",
                self.health_score as usize,
            ),
            (
                "alertmanager_cluster_messages_queued",
                "Number of records queued for gossip.",
                self.queued,
            ),
            (
                "campana_cluster_states_missing",
                "Number of members whose silences and notification log are not fully synced to \
                 this instance.",
                self.states_missing,
            ),
            (
                "alertmanager_peer_position",
                "Position of this instance in the cluster's notification order, starting at 0.",
                self.position,
            ),
        ] {
            page.gauge(name, help, value as f64);
        }
        page.family(
            "alertmanager_cluster_peer_info",
            Kind::Gauge,
            "Constant 1, labelled with this instance's peer name.",
        )
        .number(&[("peer", &*self.name)], 1.0);
    }

    fn collect_messages(&self, page: &mut Page) {
        let stats = &self.stats;
        let mut pair = |name, help, full: Counter, update: Counter| {
            let family = page.family(name, Kind::Counter, help);
            family.count(&[("msg_type", "full_state")], full);
            family.count(&[("msg_type", "update")], update);
        };
        let (full, update): (Traffic, Traffic) =
            (stats.full_states_received, stats.updates_received);
        pair(
            "alertmanager_cluster_messages_received_total",
            "Messages received from peers.",
            full.messages,
            update.messages,
        );
        pair(
            "alertmanager_cluster_messages_received_size_total",
            "Bytes of the messages received from peers.",
            full.bytes,
            update.bytes,
        );
        let full = stats.full_states_sent;
        let update = stats.updates_sent;
        pair(
            "alertmanager_cluster_messages_sent_total",
            "Messages sent to peers.",
            full.messages,
            update.messages,
        );
        pair(
            "alertmanager_cluster_messages_sent_size_total",
            "Bytes of the messages sent to peers.",
            full.bytes,
            update.bytes,
        );
        page.counter(
            "alertmanager_cluster_messages_pruned_total",
            "Records dropped because the gossip queue was full.",
            stats.pruned,
        );
        page.counter(
            "campana_cluster_messages_refused_total",
            "Gossip packets, packet parts and streams rejected as invalid.",
            stats.refused,
        );
        page.counter(
            "campana_cluster_limited_total",
            "Members, relayed probes and streams rejected because a limit was reached.",
            stats.limited,
        );
    }

    fn collect_peers(&self, measured: &Gossip, page: &mut Page) {
        let stats = &self.stats;
        for (name, help, counter) in [
            (
                "alertmanager_cluster_peer_name_conflicts_total",
                "Messages that announced a different address for a known peer name.",
                stats.name_conflicts,
            ),
            (
                "alertmanager_cluster_peers_joined_total",
                "Members that joined, including this instance.",
                stats.joined,
            ),
            ("alertmanager_cluster_peers_left_total", "Members that failed or left.", stats.left),
            (
                "alertmanager_cluster_peers_update_total",
                "Members that changed their metadata.",
                stats.updated,
            ),
            (
                "alertmanager_cluster_reconnections_total",
                "Successful reconnections to failed peers.",
                stats.reconnections,
            ),
            (
                "alertmanager_cluster_reconnections_failed_total",
                "Failed attempts to reconnect to a failed peer.",
                stats.reconnections_failed,
            ),
            (
                "alertmanager_cluster_refresh_join_total",
                "Peers joined after a DNS refresh.",
                stats.refresh_joins,
            ),
            (
                "alertmanager_cluster_refresh_join_failed_total",
                "Peers that could not be joined after a DNS refresh.",
                stats.refresh_joins_failed,
            ),
        ] {
            page.counter(name, help, counter);
        }
        let family = page.family(
            "alertmanager_cluster_alive_messages_total",
            Kind::Counter,
            "Alive messages received, by the member they refer to.",
        );
        for (peer, &counter) in &stats.alive_messages {
            family.count(&[("peer", &**peer)], counter);
        }
        let family = page.family(
            "alertmanager_cluster_pings_seconds",
            Kind::Histogram,
            "Round-trip time of probes, in seconds.",
        );
        for (peer, histogram) in measured.pings() {
            family.histogram(&[("peer", &**peer)], histogram);
        }
        let family = page.family(
            "campana_cluster_clock_offset_seconds",
            Kind::Gauge,
            "How far the clock of a campana peer is ahead of this instance's.",
        );
        for (peer, offset) in measured.clock_offsets() {
            family.number(&[("peer", &**peer)], offset.seconds);
        }
    }

    fn collect_streams(&self, measured: &Gossip, page: &mut Page) {
        for (name, help, read) in [
            (
                "alertmanager_oversized_gossip_message_sent_total",
                "Record streams sent to members.",
                (|o| o.sent) as fn(&campana_gossip::Oversized) -> Counter,
            ),
            (
                "alertmanager_oversized_gossip_message_failure_total",
                "Record streams that failed.",
                |o| o.failed,
            ),
            (
                "alertmanager_oversized_gossip_message_dropped_total",
                "Records dropped because the stream queue was full.",
                |o| o.dropped,
            ),
        ] {
            let family = page.family(name, Kind::Counter, help);
            for (key, oversized) in &self.stats.oversized {
                family.count(&[("key", key)], read(oversized));
            }
        }
        let family = page.family(
            "alertmanager_oversize_gossip_message_duration_seconds",
            Kind::Histogram,
            "Time to send a record stream, in seconds.",
        );
        for (key, histogram) in measured.delivered() {
            family.histogram(&[("key", key)], histogram);
        }
    }
}

/// Adds the metrics of the TLS gossip transport to a scrape.
fn collect_secured(secured: &TlsStats, page: &mut Page) {
    for (name, help, counter) in [
        (
            "alertmanager_tls_transport_packet_bytes_sent_total",
            "Bytes of packets sent over TLS.",
            secured.packet_bytes_sent,
        ),
        (
            "alertmanager_tls_transport_packet_bytes_received_total",
            "Bytes of packets received over TLS.",
            secured.packet_bytes_received,
        ),
        (
            "alertmanager_tls_transport_stream_connections_sent_total",
            "Streams opened over TLS.",
            secured.streams_sent,
        ),
        (
            "alertmanager_tls_transport_stream_connections_received_total",
            "Streams that peers opened over TLS.",
            secured.streams_received,
        ),
        (
            "alertmanager_tls_transport_read_errors_total",
            "Incoming TLS gossip connections that failed or carried an invalid frame.",
            secured.read_errors,
        ),
    ] {
        page.counter(name, help, counter);
    }
    let family = page.family(
        "alertmanager_tls_transport_write_errors_total",
        Kind::Counter,
        "Outgoing TLS gossip connections that could not be opened or failed.",
    );
    family.count(&[("connection_type", "packet")], secured.packet_errors);
    family.count(&[("connection_type", "stream")], secured.stream_errors);
}
