//! Cluster integration: broadcasts and merges records, and serves the full state on request.

use alloc::{
    boxed::Box,
    string::{String, ToString as _},
    vec::Vec,
};

use super::{
    Node, Output, Work,
    exchange::{FullState, NFLOG, Records, SILENCES, encode_entry, encode_silence},
    notifier,
    tasks::Task,
};
use crate::{
    cluster::{Cluster, Effect, Source},
    id::{StreamId, WorkId},
    limits::GOSSIP_INLINE_BYTES_MAX,
    nflog,
    silence::{self, Silence},
    time::{Instant, Now},
};

impl Node {
    /// Joins the cluster. No notification is sent until it has settled.
    pub(super) fn enter_cluster(&mut self, now: Now) {
        self.notifier.await_cluster();
        self.observers.metrics.set_cluster_enabled(true);
        for key in [NFLOG, SILENCES] {
            self.observers.metrics.gossip.add_state(key);
            self.with_cluster(now, |cluster, _| cluster.add_state(key));
        }
        self.with_cluster(now, |cluster, _| cluster.set_inline_max(GOSSIP_INLINE_BYTES_MAX));
        self.with_cluster(now, Cluster::join);
    }

    /// Returns whether there are peers, or will be.
    pub(super) fn has_peers(&self) -> bool {
        self.cluster.as_ref().is_some_and(Cluster::has_company)
    }

    /// Calls the cluster, if there is one, and executes its effects.
    pub(super) fn with_cluster(&mut self, now: Now, call: impl FnOnce(&mut Cluster, Instant)) {
        if let Some(cluster) = &mut self.cluster {
            call(cluster, now.instant);
            self.pump_cluster(now);
        }
    }

    /// Gossips a notification log entry.
    pub(super) fn gossip_log(&mut self, now: Now, key: &nflog::Key) {
        if self.cluster.is_none() {
            return;
        }
        let Some(bytes) = encode_entry(self.nflog(), key) else { return };
        if self.cluster.as_ref().is_some_and(|cluster| cluster.member_count() > 1) {
            self.observers.metrics.nflog.record_propagated();
        }
        let name = key.to_string();
        self.with_cluster(now, |cluster, at| cluster.broadcast(at, NFLOG, name.as_bytes(), bytes));
    }

    /// Gossips the current version of a silence.
    pub(super) fn gossip_silence(&mut self, now: Now, id: &silence::Id) {
        if self.cluster.is_none() {
            return;
        }
        let Some(bytes) = encode_silence(&self.silences, id) else { return };
        if self.cluster.as_ref().is_some_and(|cluster| cluster.member_count() > 1) {
            self.observers.metrics.silences.store.record_propagated();
        }
        let name = id.0.as_bytes();
        self.with_cluster(now, |cluster, at| cluster.broadcast(at, SILENCES, name, bytes));
    }

    /// Merges one batch of a peer's records and relays the new ones. Returns the remaining records.
    pub(super) fn merge_some(
        &mut self,
        now: Now,
        mut records: Records,
        source: Source,
        batch_size: usize,
    ) -> Option<Records> {
        for _ in 0..batch_size {
            if let Some((key, entry)) = records.nflog.pop_front() {
                self.merge_entry(now, key, entry, source);
            } else if let Some(silence) = records.silences.pop_front() {
                self.merge_silence(now, silence, source);
            } else {
                self.end_records(now, records);
                return None;
            }
        }
        Some(records)
    }

    fn merge_entry(&mut self, now: Now, key: nflog::Key, entry: nflog::Entry, source: Source) {
        if self.nflog.get(&key) == Some(&entry) {
            // A full exchange brings many known entries for each new one.
            return;
        }
        let replaced_at = self.nflog.get(&key).map(|it| it.timestamp);
        let copy = self.observers.history.is_some().then(|| entry.clone());
        let (has_won, overlooked) = self.nflog.merge(now.wall, &key, entry);
        if has_won {
            copy.into_iter().for_each(|copy| self.record_peer(now, &key, copy, replaced_at));
            self.notifier.on_peer_entry(now.instant, &key);
            self.relay_log(now, &key, source);
        }
        if let Some(earlier) = overlooked {
            self.nflog.reconcile(now.wall, &key, &earlier, notifier::flush_time_max(&self.config));
        }
        self.publish_log(now);
    }

    fn merge_silence(&mut self, now: Now, silence: Silence, source: Source) {
        let id = silence.id.clone();
        if self.silences.merge(now.wall, silence) {
            self.track_silence(&id);
            self.storage.note_silence(now.instant, &self.silences, &id);
            self.relay_silence(now, &id, source);
            self.record_silence(now, &id);
            self.warn_if_ignored(&id);
        }
    }

    /// Handles the leases and the decoding error, which follow the individually merged records.
    fn end_records(&mut self, now: Now, records: Records) {
        for lease in records.leases {
            self.notifier.on_peer_lease(now.instant, lease, &self.nflog);
        }
        if let Some(err) = records.error {
            self.with_cluster(now, |cluster, _| cluster.refuse_records(err));
        }
    }

    fn pump_cluster(&mut self, now: Now) {
        while let Some(effect) = self.cluster.as_mut().and_then(Cluster::poll) {
            match effect {
                Effect::Datagram { to, bytes } => {
                    self.outputs.push_back(Output::Datagram { to, bytes });
                }
                Effect::Stream(id, command) => {
                    self.outputs.push_back(Output::Stream(id, command));
                }
                Effect::Resolve(id, host) => self.outputs.push_back(Output::Resolve(id, host)),
                Effect::Merge { key, data, source } => self.merge(now, key, data, source),
                Effect::WantState(stream) => self.encode_state(now, stream),
                Effect::Joined(_) | Effect::Updated(_) => {}
                Effect::Left(_) => self.notifier.reconsider(now.instant),
                // Alerts that peers notified in the meantime may already have resolved here.
                Effect::Settled => {
                    self.begin_task(now, Task::Recall { next: 0, settles: true });
                }
                Effect::Departed(_) => self.on_departed(),
                Effect::Pinged { peer, rtt } => {
                    self.observers.metrics.gossip.record_ping(&peer, rtt.as_secs_f64());
                }
                Effect::Delivered { key, took } => {
                    self.observers.metrics.gossip.record_delivered(key, took.as_secs_f64());
                }
                Effect::Log(event) => {
                    self.record_member(now, &event);
                    self.log(event);
                }
            }
        }
        if let Some(cluster) = &mut self.cluster
            && let Some((id, unread)) = cluster.next_unread(&mut self.ids.work)
        {
            self.outputs.push_back(Output::Work(id, Work::ReadStream(Box::new(unread))));
        }
    }

    /// Decodes a small message inline and a large one on a worker.
    fn merge(&mut self, now: Now, key: String, data: Vec<u8>, source: Source) {
        if data.len() <= GOSSIP_INLINE_BYTES_MAX {
            let records = Records::decode(&key, &data);
            self.merge_some(now, records, source, usize::MAX);
            return;
        }
        let id = WorkId(self.ids.work.next());
        if source == Source::FullState
            && let Some(cluster) = &mut self.cluster
        {
            cluster.begin_merge(id);
        }
        self.outputs.push_back(Output::Work(id, Work::DecodeRecords { key, data, source }));
    }

    fn encode_state(&mut self, now: Now, stream: StreamId) {
        let wanted = self.cluster.as_ref().and_then(|cluster| cluster.wanted(stream));
        let Some(wanted) = wanted else { return };
        let id = WorkId(self.ids.work.next());
        let state = FullState {
            wanted,
            now: now.wall,
            retention: self.options.data_retention,
            silences: self.silences.table(),
            nflog: self.nflog().clone(),
        };
        self.outputs.push_back(Output::Work(id, Work::EncodeState(Box::new(state))));
    }

    fn relay_log(&mut self, now: Now, key: &nflog::Key, source: Source) {
        let name = key.to_string();
        if source == Source::Stream {
            return self.supersede(now, NFLOG, name.as_bytes());
        }
        let Some(bytes) = encode_entry(self.nflog(), key) else { return };
        self.with_cluster(now, |cluster, at| {
            cluster.relay(at, NFLOG, name.as_bytes(), bytes, source);
        });
    }

    fn relay_silence(&mut self, now: Now, id: &silence::Id, source: Source) {
        let name = id.0.as_bytes();
        if source == Source::Stream {
            return self.supersede(now, SILENCES, name);
        }
        let Some(bytes) = encode_silence(&self.silences, id) else { return };
        self.with_cluster(now, |cluster, at| cluster.relay(at, SILENCES, name, bytes, source));
    }

    /// Supersedes the queued gossip of a record that arrived on a stream. Every member gets such a
    /// record without this node relaying it.
    fn supersede(&mut self, now: Now, key: &'static str, record: &[u8]) {
        self.with_cluster(now, |cluster, at| cluster.supersede(at, key, record));
    }
}
