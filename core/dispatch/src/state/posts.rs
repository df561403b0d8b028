//! Stores posted alerts, and follows those whose posts can mean something else than their times.

use campana_base::{
    id::AlertId,
    time::{Deadline, Instant, Now, Reason, Stamp, Timestamp, earliest},
};
use campana_model::alert::{
    AlertTimes, PostedRef, Rejected, Watch,
    firing::{self, Cause, End, Transition, Update},
};

use super::{
    NewStart, State,
    old_ends::{Meaning, OLD_END_AGE, OldPost},
    single_posts::Stage,
};

impl State {
    /// Stores a posted alert, or merges it with the `known` one.
    #[inline]
    pub fn upsert(
        &mut self,
        now: Now,
        known: Option<AlertId>,
        posted: &PostedRef<'_>,
        times: AlertTimes,
        has_peers: bool,
    ) -> Result<Update, Rejected> {
        if times.ends_at.at < now.wall && self.has_old_end(now.wall, known, posted, times) {
            return self.upsert_old(now, known, posted, times, has_peers);
        }
        let update = self.store(now.wall, known, posted, times)?;
        let may_be_single = times.end_is_timeout && update.transition != Transition::Renewed;
        if may_be_single || update.before.watch != Watch::None {
            self.watch_current(now.wall, &update, times);
        }
        Ok(update)
    }

    /// Returns the next timer of a single post, an old end or a lapse.
    #[inline]
    pub fn post_deadline(&self, now: Now) -> Option<Deadline> {
        let by_wall =
            earliest(self.single_posts.next().map(|(at, _)| at), self.next_lapse_renewal());
        let at =
            earliest(by_wall.map(|at| now.instant + at.since(now.wall)), self.old_ends.next_at())?;
        Some(Deadline { at, reason: Reason::Group })
    }

    /// Takes the next alert whose resolution has waited long enough. It has to join its groups.
    pub fn pop_repeat_wait(&mut self, now: Instant) -> Option<AlertId> {
        let id = self.old_ends.pop_due(now)?;
        self.set_watch(id, Watch::OldEnds);
        Some(id)
    }

    #[inline(always)]
    fn store(
        &mut self,
        now: Timestamp,
        known: Option<AlertId>,
        posted: &PostedRef<'_>,
        times: AlertTimes,
    ) -> Result<Update, Rejected> {
        self.downtime.track_expiry(now, times.ends_at.at);
        let mut update = self.alerts.post(known, posted, times, now)?;
        self.downtime.count_expiry(now, &update);
        match (update.transition, firing::posted_start(posted)) {
            (Transition::Renewed, Some(start)) => {
                self.downtime.on_renewed(now, &update, posted.fingerprint, start);
            }
            (Transition::Resolved(_), _) => {
                let hash = self.alerts.get(update.id).expect("it was just posted").nflog_hash;
                self.downtime.on_resolved(now, hash, update.before);
            }
            // The firing has gone on at a peer, so it keeps its start.
            (Transition::Refired(_), _)
                if self.lapses.is_kept(now, update.id, update.before.at) =>
            {
                update.was_kept_by_peer = true;
                let alert = &mut self.alerts.get_mut(update.id).expect("it was just posted").alert;
                alert.starts_at.at = alert.starts_at.at.min(update.before.starts_at);
            }
            _ => {}
        }
        Ok(update)
    }

    /// Returns whether a post has a start and an old end, and is no plain repetition. A replay has
    /// the recorded meaning of such posts.
    fn has_old_end(
        &self,
        now: Timestamp,
        known: Option<AlertId>,
        posted: &PostedRef<'_>,
        times: AlertTimes,
    ) -> bool {
        let is_repetition = || {
            known.and_then(|id| self.alerts.get(id)).is_some_and(|entry| {
                entry.watch == Watch::None && entry.alert.ends_at.at == times.ends_at.at
            })
        };
        times.ends_at.at + OLD_END_AGE < now
            && firing::posted_start(posted).is_some()
            && !self.downtime.is_replay()
            && !is_repetition()
    }

    #[inline(never)]
    fn upsert_old(
        &mut self,
        now: Now,
        known: Option<AlertId>,
        posted: &PostedRef<'_>,
        mut times: AlertTimes,
        has_peers: bool,
    ) -> Result<Update, Rejected> {
        let post =
            OldPost::new(now.wall, times.starts_at.at, times.ends_at.at, posted.generator_url);
        let Some(id) = known.or_else(|| self.alerts.find(posted.fingerprint, posted.labels)) else {
            let update = self.store(now.wall, None, posted, times)?;
            if has_peers {
                self.old_ends.on_new(now.instant, update.id, post);
                self.set_watch(update.id, Watch::AwaitsRepeat);
            }
            return Ok(update);
        };
        let entry = self.alerts.get(id).expect("just found");
        let meaning = self.old_ends.on_post(now, (id, entry), post, self.config.resolve_timeout);
        let watch = match meaning {
            Meaning::Firing(until) => {
                times.ends_at = Stamp::utc(until);
                Watch::OldEnds
            }
            Meaning::Resolved => Watch::OldEnds,
            Meaning::Undecided => Watch::AwaitsRepeat,
        };
        self.single_posts.remove(id);
        self.set_watch(id, watch);
        self.store(now.wall, Some(id), posted, times)
    }

    /// Follows a post whose end is not old.
    #[inline(never)]
    fn watch_current(&mut self, now: Timestamp, update: &Update, times: AlertTimes) {
        let id = update.id;
        let has_lapsed = now > update.before.at + self.config.resolve_timeout;
        let is_reposted = update.before.watch == Watch::Lingering
            && update.transition == Transition::Renewed
            && has_lapsed;
        // The history of a replay has the new start.
        if is_reposted && !self.downtime.is_replay() {
            let fingerprint = self.alerts.get(id).expect("it was just posted").fingerprint;
            let end = End::new(update.before.at, now, Cause::Restarted);
            let new = NewStart { fingerprint, starts_at: Stamp::utc(now), end };
            self.single_posts.new_starts.insert(id, new);
        }
        let is_single = match update.transition {
            _ if !times.end_is_timeout || !self.config.extensions().has_later_steps() => false,
            Transition::New | Transition::Refired(_) if !update.was_kept_by_peer => {
                self.single_posts.add(now, id, now, Stage::New);
                true
            }
            Transition::Renewed => self.single_posts.on_post(now, id, has_lapsed),
            Transition::New | Transition::Refired(_) | Transition::Resolved(_) => false,
        };
        match update.before.watch {
            Watch::SinglePost | Watch::Lingering if !is_single => _ = self.single_posts.remove(id),
            Watch::OldEnds | Watch::AwaitsRepeat => self.old_ends.remove(id),
            Watch::None | Watch::SinglePost | Watch::Lingering => {}
        }
        self.set_watch(id, if is_single { Watch::SinglePost } else { Watch::None });
    }

    fn set_watch(&mut self, id: AlertId, watch: Watch) {
        let entry = self.alerts.get_mut(id).expect("the caller has seen it");
        // While it waited for its end to repeat, it joined no group. So no receiver has got its
        // resolution, and a plain repetition of that would be ignored.
        entry.rejoins_when_posted |=
            entry.watch == Watch::AwaitsRepeat && watch != Watch::AwaitsRepeat;
        entry.watch = watch;
    }
}
