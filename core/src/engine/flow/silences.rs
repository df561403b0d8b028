//! Silences: their changes, and the flushes when they end.

use alloc::{
    boxed::Box,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use campana_base::{
    event::{Event, SilenceChange},
    id::AlertId,
    time::Now,
};
use campana_model::{
    alert, silence,
    silence::{Draft, Id, SetError, Silence},
};
use campana_snapshot::request::{RequestError, Response};

use crate::engine::{Engine, Handled, observation::Observation, scheduler::Task};

impl Engine {
    pub(in crate::engine) fn put_silence(&mut self, now: Now, draft: Draft) -> Handled {
        let result = self.set_silence(now, draft).map_err(RequestError::Silence);
        Handled::Journaled(result.map(Response::SilenceStored), "the silence was applied")
    }

    /// Imports silences. An unknown id belongs to another server, so its silence is created with a
    /// new id.
    pub(in crate::engine) fn put_silences(
        &mut self,
        now: Now,
        drafts: Vec<Result<Draft, String>>,
    ) -> Handled {
        let results = drafts.into_iter().map(|draft| {
            let mut draft = draft?;
            draft.id = draft.id.filter(|id| self.state.silences().table().get(id).is_some());
            self.set_silence(now, draft).map_err(|error| error.to_string())
        });
        Handled::Journaled(
            Ok(Response::SilencesImported(results.collect())),
            "the silences were applied",
        )
    }

    fn set_silence(&mut self, now: Now, draft: Draft) -> Result<Id, SetError> {
        let named = draft.id.as_deref().and_then(|id| self.stored_silence(id));
        let set = self.state.set_silence(now.wall, draft)?;
        self.note_shortening(named.as_deref(), true);
        let change = match &set.change {
            silence::Change::Created => SilenceChange::Create,
            silence::Change::Replaced { old } => {
                if self.replication.has_peers() {
                    self.state.confirm_silence_end(now.wall, old);
                }
                self.publish_silence(now, old, SilenceChange::Expire);
                SilenceChange::Create
            }
            silence::Change::Updated => SilenceChange::Update,
        };
        self.publish_silence(now, &set.id, change);
        Ok(set.id)
    }

    pub(in crate::engine) fn expire_silence(&mut self, now: Now, id: &Id) -> Handled {
        let named = self.stored_silence(&id.0);
        let result = self.state.expire_silence(now.wall, id);
        self.note_shortening(named.as_deref(), true);
        if result == Ok(true) {
            self.publish_silence(now, id, SilenceChange::Expire);
        } else if self.replication.has_peers() && self.state.confirm_silence_end(now.wall, id) {
            self.storage.note_silence(now.instant, self.state.silences(), id);
            self.broadcast_silence(now, id);
        }
        let result = result.map(|_| Response::SilenceExpired).or(Err(RequestError::NotFound));
        Handled::Journaled(result, "the silence was expired")
    }

    pub(super) fn stored_silence(&self, id: &str) -> Option<Arc<Silence>> {
        self.state.silences().table().get(id).cloned()
    }

    /// Keeps the ID of a silence if a peer's disk could bring its `old` version back.
    pub(super) fn note_shortening(&mut self, old: Option<&Silence>, is_shared: bool) {
        if let Some(old) = old.filter(|_| self.replication.is_enabled())
            && let Some(new) = self.stored_silence(&old.id.0)
        {
            self.records.note_silence((old, &new), self.settings.data_retention, is_shared);
        }
    }

    /// Removes the restored silences that were shortened while this member was down.
    pub(in crate::engine) fn remove_shortened_silences(&mut self, now: Now) {
        if self.records.shortened_silences() > 0 {
            for silence in self.state.silences().table().iter() {
                self.remove_if_shortened(now, silence);
            }
        }
    }

    /// Removes a silence whose later version the peers have deleted already, and so cannot send.
    pub(super) fn remove_if_shortened(&mut self, now: Now, silence: &Silence) {
        let Some(later) = self.records.shortening_after(silence) else { return };
        let ended = Silence { ends_at: later.ends_at, ..silence.clone() };
        if self.state.silences().expires_at(&ended) < now.wall {
            self.state.remove_silence(now.wall, ended.clone());
            let ended = Box::new(silence::Ended::new(Vec::from([Arc::new(ended)])));
            self.begin_task(now, Task::Unmute { ended, next: 0 });
        }
    }

    /// Journals, gossips and reports a silence that was changed on this member.
    fn publish_silence(&mut self, now: Now, id: &Id, change: SilenceChange) {
        self.track_silence(id);
        self.storage.note_silence(now.instant, self.state.silences(), id);
        self.broadcast_silence(now, id);
        self.report(now, &Observation::SilenceChanged(id, change));
        self.auditor.on_silence_changed(&self.state, &id.0, change);
    }

    fn broadcast_silence(&mut self, now: Now, id: &Id) {
        let metrics = self.observers.metrics_mut();
        self.replication.broadcast_silence(now.instant, self.state.silences(), id, metrics);
    }

    /// Records when a silence that was written expires.
    pub(in crate::engine) fn track_silence(&mut self, id: &Id) {
        if let Some(silence) = self.state.silences().table().get(&id.0) {
            self.dispatcher.track_silence(silence);
        }
    }

    /// Flushes the groups with alerts that were muted by silences or maintenance windows that have
    /// now ended. If very many expire at once, the deadline is "now" until all are done.
    pub(in crate::engine) fn unmute(&mut self, now: Now) {
        let count = self.scheduler.batch_size().items();
        let ended = self.dispatcher.take_expired(now.wall, &self.state, count);
        if !ended.is_empty() {
            // If the process is killed, the next start must know that it outlived these silences.
            // Otherwise their alerts would count as muted at the time of the stop.
            self.note_running(now);
            for silence in &ended {
                self.state.on_silence_ended(now.wall, &silence.id);
            }
        }
        let ended = self.dispatcher.settle_ends(now.instant, ended);
        let has_effect =
            || self.dispatcher.flushes_on_unmute() || self.state.config().extensions().has_steps();
        if !ended.is_empty() && has_effect() {
            self.begin_task(
                now,
                Task::Unmute { ended: Box::new(silence::Ended::new(ended)), next: 0 },
            );
        }
    }

    /// Restarts the escalations and flushes the groups of the next alerts that `ended` muted,
    /// within a budget of comparisons. Returns the first index that was not checked.
    pub(in crate::engine) fn unmute_some(
        &mut self,
        now: Now,
        ended: &mut silence::Ended,
        next: u32,
    ) -> u32 {
        let batch = self.scheduler.batch_size();
        let state = &mut self.state.lend(now);
        let indexes = batch.next(next, state.alerts.end());
        let mut budget = batch.comparisons();
        let has_steps = state.config.extensions().has_steps();
        for id in indexes.clone().map(AlertId) {
            if budget == 0 {
                return id.0;
            }
            // An alert is marked as suppressed only if a flush ran while it was muted. Every mute
            // restarts the count of an escalation, so with steps the unmarked alerts matter too.
            let is_affected = |entry: &&alert::Entry| {
                entry.groups > 0
                    && (has_steps || entry.mark == alert::Mark::Suppressed)
                    && !state.config.tree.are_for_pages(&entry.routes)
            };
            let Some(entry) = state.alerts.get(id).filter(is_affected) else { continue };
            let (matching, comparisons) = ended.matching(&entry.alert.labels);
            budget = budget.saturating_sub(comparisons + matching.len());
            if matching.len() > 0 {
                self.on_call.on_unmuted(state, &mut self.records, id, matching);
                self.dispatcher.flush_unmuted(state, id);
            }
        }
        indexes.end
    }

    /// Logs a restored or gossiped silence that mutes nothing here, because it applies only to
    /// specific receivers.
    pub(in crate::engine) fn warn_ignored(&mut self, id: &Id) {
        let err = "the silence applies only to specific receivers".into();
        self.effects.log(Event::SilenceUnheeded { id: id.0.clone(), err });
    }
}
