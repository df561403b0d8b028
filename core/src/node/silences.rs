//! Silences: created, changed and ended by calls.

use alloc::{
    string::{String, ToString as _},
    vec::Vec,
};

use super::{Node, disk::Promised, happened::Happened};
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
        self.promise(Promised::Reply(call, Reply::SilencePut(result), "the silence was applied"));
    }

    /// Takes the silences of a file. An id that is not known here is one of another server, whose
    /// silence is a new one here.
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
        self.promise(Promised::Reply(call, reply, "the silences were applied"));
    }

    fn set_silence(&mut self, now: Now, draft: Draft) -> Result<Id, SetError> {
        let ids = &mut self.silence_ids;
        let set = self.silences.set(now.wall, draft, || ids.next_uuid())?;
        let change = match &set.change {
            Change::Created => SilenceChange::Create,
            Change::Replaced { old } => {
                self.spread_silence(now, old, SilenceChange::Expire);
                SilenceChange::Create
            }
            Change::Updated => SilenceChange::Update,
        };
        self.spread_silence(now, &set.id, change);
        Ok(set.id)
    }

    pub(super) fn expire_silence(&mut self, now: Now, call: CallId, id: &Id) {
        let result = self.silences.expire(now.wall, &id.0);
        if result == Ok(true) {
            self.spread_silence(now, id, SilenceChange::Expire);
        }
        let result = result.map(|_| ());
        self.promise(Promised::Reply(
            call,
            Reply::SilenceExpired(result),
            "the silence was expired",
        ));
    }

    /// Records when a silence that was written expires.
    pub(super) fn watch_silence(&mut self, id: &Id) {
        self.silences.table().get(&id.0).inspect(|silence| self.dispatcher.watch_silence(silence));
    }

    /// Records when all silences expire, after a start.
    pub(super) fn watch_silences(&mut self, now: Now) {
        let table = self.silences.table();
        for silence in table.iter().filter(|silence| silence.ends_at > now.wall) {
            self.dispatcher.watch_silence(silence);
        }
    }

    /// Flushes the groups with alerts that silences muted which have expired. If very many expire
    /// at once, the deadline is "now" until all are done.
    pub(super) fn unmute(&mut self, now: Now) {
        let ended = self.dispatcher.take_expired(now.wall, &self.silences, self.chores.helping());
        if !ended.is_empty() {
            self.begin_chore(now, super::chores::Chore::Unmute { ended, next: 0 });
        }
    }

    /// Takes a silence as it is, from whoever made it.
    pub(crate) fn take_silence(&mut self, now: Now, silence: Silence) {
        let id = silence.id.clone();
        if self.silences.merge(now.wall, silence) {
            self.watch_silence(&id);
            self.remember_silence(now, &id);
        }
    }

    /// Tells the log of a silence that came from elsewhere and mutes nothing here.
    pub(super) fn tell_unheeded(&mut self, id: &Id) {
        let table = self.silences.table();
        if table.get(&id.0).is_some_and(|silence| silence.is_for_some_receivers()) {
            let err = "the silence applies only to specific receivers".into();
            self.log(Event::SilenceUnheeded { id: id.0.clone(), err });
        }
    }

    /// Sees to what follows from a silence that was changed here.
    fn spread_silence(&mut self, now: Now, id: &Id, change: SilenceChange) {
        self.watch_silence(id);
        self.disk.note_silence(now.instant, &self.silences, id);
        self.gossip_silence(now, id);
        self.remember_silence(now, id);
        self.report(now, &Happened::Silenced(id, change));
    }
}
