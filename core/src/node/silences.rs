//! The calls that create, update and expire silences.

use alloc::{
    string::{String, ToString as _},
    vec::Vec,
};

use super::{Node, observation::Observation, storage::Ack};
use crate::{
    api::Reply,
    event::{Event, SilenceChange},
    id::CallId,
    silence::{Change, Draft, Id, SetError, Silence},
    time::Now,
};

impl Node {
    pub(super) fn put_silence(&mut self, now: Now, call: CallId, draft: Draft) {
        let result = self.set_silence(now, draft);
        self.acknowledge_when_durable(Ack::Reply(
            call,
            Reply::SilencePut(result),
            "the silence was applied",
        ));
    }

    /// Imports silences. An unknown id belongs to another server, so its silence is created with a
    /// new id.
    pub(super) fn put_silences(
        &mut self,
        now: Now,
        call: CallId,
        drafts: Vec<Result<Draft, String>>,
    ) {
        let results = drafts.into_iter().map(|draft| {
            let mut draft = draft?;
            draft.id = draft.id.filter(|id| self.silences.table().get(id).is_some());
            self.set_silence(now, draft).map_err(|error| error.to_string())
        });
        let reply = Reply::SilencesPut(results.collect());
        self.acknowledge_when_durable(Ack::Reply(call, reply, "the silences were applied"));
    }

    fn set_silence(&mut self, now: Now, draft: Draft) -> Result<Id, SetError> {
        let ids = &mut self.silence_ids;
        let set = self.silences.set(now.wall, draft, || ids.next_uuid())?;
        let change = match &set.change {
            Change::Created => SilenceChange::Create,
            Change::Replaced { old } => {
                self.publish_silence(now, old, SilenceChange::Expire);
                SilenceChange::Create
            }
            Change::Updated => SilenceChange::Update,
        };
        self.publish_silence(now, &set.id, change);
        Ok(set.id)
    }

    pub(super) fn expire_silence(&mut self, now: Now, call: CallId, id: &Id) {
        let result = self.silences.expire(now.wall, &id.0);
        if result == Ok(true) {
            self.publish_silence(now, id, SilenceChange::Expire);
        }
        let result = result.map(|_| ());
        self.acknowledge_when_durable(Ack::Reply(
            call,
            Reply::SilenceExpired(result),
            "the silence was expired",
        ));
    }

    /// Records when a silence that was written expires.
    pub(super) fn track_silence(&mut self, id: &Id) {
        self.silences.table().get(&id.0).inspect(|silence| self.dispatcher.track_silence(silence));
    }

    /// Records when all silences expire, after a start.
    pub(super) fn track_silences(&mut self, now: Now) {
        let table = self.silences.table();
        for silence in table.iter().filter(|silence| silence.ends_at > now.wall) {
            self.dispatcher.track_silence(silence);
        }
    }

    /// Flushes the groups with alerts that were muted by silences that have now expired. If very
    /// many expire at once, the deadline is "now" until all are done.
    pub(super) fn unmute(&mut self, now: Now) {
        let ended = self.dispatcher.take_expired(now.wall, &self.silences, self.tasks.batch_size());
        if !ended.is_empty() {
            self.begin_task(now, super::tasks::Task::Unmute { ended, next: 0 });
        }
    }

    /// Merges a complete silence as it is, without journaling or gossiping it.
    pub(crate) fn take_silence(&mut self, now: Now, silence: Silence) {
        let id = silence.id.clone();
        if self.silences.merge(now.wall, silence) {
            self.track_silence(&id);
            self.record_silence(now, &id);
        }
    }

    /// Logs a restored or gossiped silence that mutes nothing here, because it applies only to
    /// specific receivers.
    pub(super) fn warn_if_ignored(&mut self, id: &Id) {
        let table = self.silences.table();
        if table.get(&id.0).is_some_and(|silence| silence.is_for_some_receivers()) {
            let err = "the silence applies only to specific receivers".into();
            self.log(Event::SilenceUnheeded { id: id.0.clone(), err });
        }
    }

    /// Journals, gossips and reports a silence that was changed on this node.
    fn publish_silence(&mut self, now: Now, id: &Id, change: SilenceChange) {
        self.track_silence(id);
        self.storage.note_silence(now.instant, &self.silences, id);
        self.gossip_silence(now, id);
        self.record_silence(now, id);
        self.report(now, &Observation::SilenceChanged(id, change));
    }
}
