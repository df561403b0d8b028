//! Alerts that outlast their ends: single posts, old ends, and lapses.

use campana_base::{
    id::{AlertId, GroupId},
    time::Now,
};
use campana_dispatch::{
    on_call::hold,
    state::lapses::{Lapse, LapseMessage},
};
use campana_model::alert::{Change, Watch, firing::Update};
use campana_storage::history::detail::{Detail, SinglePostHold};

use crate::engine::{Engine, observation::Observation, phase::Phase};

impl Engine {
    /// Runs a batch of the checks of single posts that are due, and all after a start or a pause.
    pub(in crate::engine) fn check_single_posts(&mut self, now: Now) {
        let resumed_at = self.state.downtime().resumed_at();
        let mut budget = self.scheduler.batch_size().timers();
        while let Some((at, id)) = self.state.single_posts().next()
            && at <= now.wall
            && (budget > 0 || at == resumed_at)
        {
            budget = budget.saturating_sub(1);
            self.check_single_post(now, id);
        }
    }

    /// Checks the held alerts of a group, so that an acknowledgement or a mute releases them.
    #[inline]
    pub(super) fn check_held_members(&mut self, now: Now, id: GroupId) {
        for member in self.state.held_members(id) {
            self.check_single_post(now, member);
        }
    }

    fn check_single_post(&mut self, now: Now, id: AlertId) {
        let post = self.state.single_posts().get(id).expect("the caller has found it");
        let is_regrouping = self.phase() == Phase::Regrouping;
        let next = hold::next_check(&mut self.parts(now).cx, id, &post, is_regrouping);
        let entry = self.state.alerts().get(id).expect("a single post goes with its alert");
        let before = SinglePostHold::of(entry, self.state.config().resolve_timeout);
        if self.state.set_check(now.wall, id, next, &mut self.effects.logger()) {
            self.storage.note_alert(now.instant, id, Change::Life);
            self.note_running(now);
        }
        self.report_hold(now, id, before);
    }

    /// Reports that a post has ended the hold of an alert, if it had one.
    pub(super) fn report_posted_hold(&mut self, now: Now, update: &Update) {
        let last = update.before;
        let has_moved_end = last.ends_at > last.at + self.state.config().resolve_timeout;
        let before = match last.watch {
            Watch::Lingering => SinglePostHold::Lingering,
            Watch::SinglePost if has_moved_end => SinglePostHold::Held,
            Watch::None | Watch::SinglePost | Watch::OldEnds | Watch::AwaitsRepeat => return,
        };
        self.report_hold(now, update.id, before);
    }

    /// Reports the hold of a firing alert if it has changed, because a replay cannot derive it.
    fn report_hold(&mut self, now: Now, id: AlertId, before: SinglePostHold) {
        let entry = self.state.alerts().get(id).expect("the caller has seen it");
        let hold = SinglePostHold::of(entry, self.state.config().resolve_timeout);
        if hold != before && !entry.alert.is_resolved(now.wall) {
            self.report(now, &Observation::Noted(&Detail::Hold(entry.nflog_hash, hold)));
        }
    }

    /// Handles a batch of the timers of resolved alerts that may still fire at a peer.
    pub(in crate::engine) fn follow_resolved(&mut self, now: Now) {
        let count = self.scheduler.batch_size().timers();
        for _ in 0..count {
            let Some(id) = self.state.pop_repeat_wait(now.instant) else { break };
            self.complete(now, id);
        }
        let lapses = self.state.take_lapse_renewals(now.wall, count);
        self.ask_peers(now, &lapses);
    }

    /// Asks the peers whether they keep alerts that expire here.
    pub(in crate::engine) fn ask_peers(&mut self, now: Now, lapses: &[Lapse]) {
        let Some(cluster) = self.replication.cluster() else { return };
        for query in LapseMessage::queries(now.wall, cluster.name(), lapses) {
            self.replication.broadcast_lapses(now.instant, &query);
        }
    }
}
