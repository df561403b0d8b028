//! The events of the cluster, and the peers' records.

use alloc::boxed::Box;

use campana_base::time::{Instant, Now};
use campana_gossip::{Cluster, Source};
use campana_model::{
    nflog,
    nflog::Notified,
    on_call::{record, record::Record},
    silence::Silence,
};

use crate::engine::{
    Engine, Records, Work, exchange::FullState, observation::Observation, parts::Parts,
    phase::Scope, replication::Notice, scheduler::Task,
};

impl Engine {
    /// Calls the cluster, if there is one.
    pub(in crate::engine) fn with_cluster(
        &mut self,
        now: Now,
        call: impl FnOnce(&mut Cluster, Instant),
    ) {
        if let Some(cluster) = self.replication.cluster_mut() {
            call(cluster, now.instant);
        }
    }

    /// Passes an event of the cluster to the components that it concerns.
    pub(super) fn on_notice(&mut self, now: Now, notice: Notice) {
        match notice {
            Notice::Records(records, source) => {
                _ = self.merge_some(now, records, source, usize::MAX)
            }
            Notice::StateWanted(wanted) => {
                self.effects.work(Work::EncodeState(Box::new(FullState {
                    wanted,
                    now: now.wall,
                    retention: self.settings.data_retention,
                    silences: self.state.silences().table(),
                    nflog: self.nflog().clone(),
                    records: self.records.snapshot(),
                })));
            }
            Notice::MemberLeft => {
                self.state.doubt_lapses(now.wall);
                self.notifier.reconsider(now.instant);
            }
            // Alerts that peers notified in the meantime may already have resolved here.
            Notice::Settled => {
                self.begin_task(now, Task::RejoinResolved { next: 0, ends_cluster_wait: true })
            }
            Notice::Departed => self.on_departed(),
            Notice::Log(event) => self.report(now, &Observation::Cluster(&event)),
        }
    }

    /// Merges one batch of a peer's records and relays the new ones. Returns the remaining records.
    pub(in crate::engine) fn merge_some(
        &mut self,
        now: Now,
        mut records: Records,
        source: Source,
        batch_size: usize,
    ) -> Option<Records> {
        for _ in 0..batch_size {
            let is_new = if let Some((key, entry)) = records.nflog.pop_front() {
                self.merge_entry(now, key, entry, source)
            } else if let Some(silence) = records.silences.pop_front() {
                self.merge_silence(now, silence, source)
            } else {
                self.end_records(now, records);
                return None;
            };
            // A log entry can change on-call records. Apply that before the peer's next record.
            if is_new || self.has_changes() {
                self.drain(now, Scope::Changes);
            }
        }
        Some(records)
    }

    /// Returns whether the entry was stored.
    pub(super) fn merge_entry(
        &mut self,
        now: Now,
        key: nflog::Key,
        entry: nflog::Entry,
        source: Source,
    ) -> bool {
        if let Some(id) = record::Id::decode(&key) {
            return self.merge_record(now, &id, &key, &entry, source);
        }
        let Parts { mut cx, notifier, .. } = self.parts(now);
        let Some(merge) = notifier.merge_entry(&mut cx, &key, Notified::decode(entry)) else {
            return false;
        };
        let has_won = merge.has_won;
        if has_won {
            self.report(now, &Observation::EntryMerged(&key, merge.replaced_at));
            let entry = self.nflog.get(&key).expect("it has won");
            self.replication.relay_entry(now.instant, &key, source, || entry.encode());
        }
        merge.correct(now.wall, &mut self.nflog, self.state.config(), &key);
        has_won
    }

    /// Merges a peer's record of on-call state.
    fn merge_record(
        &mut self,
        now: Now,
        id: &record::Id,
        key: &nflog::Key,
        entry: &nflog::Entry,
        source: Source,
    ) -> bool {
        let record = Record::decode(id, entry);
        // The sender of a stream reaches every member, so the same record need not be sent again.
        let is_known = self.records.get(id) == Some(&record);
        if is_known && source != Source::Stream {
            return false;
        }
        if !is_known && source == Source::FullState {
            self.check_false_alarm(now, id, &record);
        }
        let is_stored =
            is_known || self.on_call.merge(&self.state.lend(now), &mut self.records, id, record);
        self.record_beat_gaps(now);
        if is_stored {
            self.replication.relay_entry(now.instant, key, source, || entry.clone());
        }
        if let record::Id::ShortenedSilence(id) = id
            && let Some(silence) = self.stored_silence(id)
        {
            self.remove_if_shortened(now, &silence);
        }
        is_stored
    }

    fn merge_silence(&mut self, now: Now, silence: Silence, source: Source) -> bool {
        if self.records.shortening_after(&silence).is_some() {
            return false;
        }
        let (id, updated_at) = (silence.id.clone(), silence.updated_at);
        let is_ignored = silence.is_for_some_receivers();
        let has_ended = |engine: &Self| {
            let silences = engine.state.silences().table();
            silences.get(&id.0).is_some_and(|stored| stored.ends_at <= now.wall)
        };
        let had_ended = has_ended(self);
        let old = self.stored_silence(&id.0);
        let is_new = self.state.merge_peer_silence(now.wall, silence);
        if is_new {
            // The writer may be Alertmanager or an earlier version, which record nothing.
            self.note_shortening(old.as_deref(), false);
            for successor in self.state.start_successors(now.wall, updated_at) {
                self.report(now, &Observation::SilenceMerged(&successor));
            }
            if let Some(silence) = self.state.silences().table().get(&id.0) {
                self.dispatcher.track_peer_silence(now.instant, silence);
            }
            self.storage.note_silence(now.instant, self.state.silences(), &id);
            self.replication.relay_silence(now.instant, self.state.silences(), &id, source);
            // A peer that only confirms an end has not expired the silence again.
            if !(had_ended && has_ended(self)) {
                self.report(now, &Observation::SilenceMerged(&id));
            }
            if is_ignored {
                self.warn_ignored(&id);
            }
        }
        is_new
    }

    /// Handles the messages and the decoding error, which follow the individually merged records.
    fn end_records(&mut self, now: Now, records: Records) {
        for lease in records.leases {
            self.notifier.on_peer_lease(now, lease, &self.nflog);
        }
        for message in records.lapses {
            let Some(cluster) = self.replication.cluster() else { break };
            if let Some(answer) = self.state.on_lapse_message(now.wall, cluster.name(), message) {
                self.replication.broadcast_lapses(now.instant, &answer);
            }
        }
        if let Some(err) = records.error {
            self.with_cluster(now, |cluster, _| cluster.refuse_records(err));
        }
    }
}
