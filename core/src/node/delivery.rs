//! Deliveries: what they ask for, and what becomes of their results.

use alloc::{collections::BTreeMap, vec::Vec};
use core::time::Duration;

use super::{Node, Output, belief::Belief, happened::Happened};
use crate::{
    alert::Alert,
    delivery::{Basis, Effect, End, Finished, Plan},
    id::{AlertId, DeliveryId},
    limits::CLOCK_SKEW_MAX,
    nflog::{
        self,
        belief::{self, ToldAt},
    },
    notify,
    time::{Now, Timestamp},
};

impl Node {
    /// Carries out what the deliveries want, until they want nothing more.
    pub(super) fn pump(&mut self, now: Now) {
        if self.regrouping.is_some() {
            return;
        }
        loop {
            while let Some(effect) = self.deliveries.poll() {
                self.carry_out(now, effect);
            }
            if !self.deliveries.seat(now.instant, &mut self.ids) {
                return;
            }
        }
    }

    fn carry_out(&mut self, now: Now, effect: Effect) {
        match effect {
            Effect::Attempted(attempted) => self.report(now, &Happened::Attempted(&attempted)),
            Effect::Cancel(id) => {
                self.report(now, &Happened::Canceled(id));
                self.outputs.push_back(Output::Cancel(id));
            }
            Effect::Decide(id) if self.drills.has(id) => self.decide_drill(now, id),
            Effect::Decide(id) => self.decide(now, id),
            Effect::Finished(finished) if self.drills.has(finished.id) => {
                self.end_test(now, &finished);
            }
            Effect::Finished(finished) => self.on_finished(now, *finished),
            Effect::Mail(id, session, deadline) => {
                self.outputs.push_back(Output::Mail(id, session, deadline));
            }
            Effect::Print(event) => self.log(event),
            Effect::Read(id, path) => self.outputs.push_back(Output::Read(id, path)),
            Effect::Send(id, exchange, deadline) => {
                self.send_traced(now, id, exchange, deadline);
            }
            Effect::Work(id, work) => self.run_step(now, id, work),
        }
    }

    /// Asks the log, at the moment of sending, whether a delivery is still wanted.
    fn decide(&mut self, now: Now, id: DeliveryId) {
        let is_first = self.deliveries.attempts(id) == 0;
        // What was to be said before its destination was away may be over.
        let was_held = self.deliveries.take_held(id);
        if was_held {
            self.renew(now, id);
        }
        if self.stand_ins.is_wanted() {
            self.renew_digest(now, id);
        }
        if self.cluster.is_some() {
            // Where the peers told what this flush found, what has changed since is for the next
            // flush to tell, and its first sender may be telling it right now.
            if is_first && self.is_news(id) {
                self.renew(now, id);
            }
            if self.leave_to_peer(now, id) {
                return;
            }
            self.leave_out_stale(now, id);
        }
        let plan = self.deliveries.plan(id);
        let has_group = plan.is_some_and(|plan| self.groups.flight(plan.flight).is_some());
        if !is_first || !has_group {
            self.leave_out_past(now, id, !has_group);
        }
        let Some(plan) = self.deliveries.plan(id) else { return };
        let entry = self.nflog.get(&plan.log_key);
        let is_known = entry.is_some();
        let decision = decision(plan, entry);
        let mut stored = match decision {
            nflog::Decision::Notify(reason) => nflog::dedup::kept_data(entry, reason),
            nflog::Decision::Skip(_) => BTreeMap::new(),
        };
        belief::set_unsure(&mut stored, &[]);
        belief::set_kept(&mut stored, &[]);
        let basis = Basis { wall: now.wall, entry: entry.map(|entry| entry.timestamp) };
        let is_wanted = matches!(decision, nflog::Decision::Notify(_));
        self.report(now, &Happened::LookedUp { is_known });
        // Who cannot reach the receiver takes no turn from those who can.
        if is_wanted && self.deliveries.hold_back(now.instant, id) {
            self.tell_decision(now, id, decision);
            return;
        }
        if is_wanted && self.begin_turn(now, id) {
            return;
        }
        self.tell_decision(now, id, decision);
        if is_wanted && (is_first || was_held) {
            self.begin_intent(now, id);
        }
        self.deliveries.decided(now.instant, id, basis, decision, stored);
    }

    /// Says what was decided about a delivery, the first time.
    fn tell_decision(&mut self, now: Now, id: DeliveryId, decision: nflog::Decision) {
        if self.deliveries.take_new(id) {
            self.report(now, &Happened::Decided(id, decision));
            if matches!(decision, nflog::Decision::Notify(_)) {
                self.watch_stand_ins(now);
            }
        }
    }

    /// Tells whether the log lacks what a delivery would say.
    fn is_news(&self, id: DeliveryId) -> bool {
        let Some(plan) = self.deliveries.plan(id) else { return false };
        matches!(decision(plan, self.nflog.get(&plan.log_key)), nflog::Decision::Notify(_))
    }

    fn give_up_to_peer(&mut self, now: Now, id: DeliveryId) {
        let Some(plan) = self.deliveries.plan(id) else { return };
        self.groups.hold(plan.flight);
        let decision = nflog::Decision::Skip(nflog::SkipReason::ClaimedByPeer);
        let stored = BTreeMap::new();
        let basis = plan.basis;
        self.deliveries.decided(now.instant, id, basis, decision, stored);
    }

    /// Leaves to the peers, who stay, what waits for this node's turn after theirs.
    pub(super) fn leave_waiting_to_peers(&mut self, now: Now) {
        if self.cluster.as_ref().is_some_and(|cluster| cluster.member_count() > 1) {
            for id in self.deliveries.waiting() {
                self.give_up_to_peer(now, id);
            }
            self.pump(now);
        }
    }

    /// Leaves out what a peer told as resolved, as of a time after this node last heard that it
    /// fires: the news of its end is on its way here. What fires again is posted again, and is then
    /// newer than the log. What is stamped far in the future says nothing about the order of things
    /// here. The same holds for an end that was said before a peer told of the next fire. An end
    /// that nobody said is left to peers who told since that the alert fires, as long as they stay:
    /// they hear of it, and this node does not.
    fn leave_out_stale(&mut self, now: Now, id: DeliveryId) {
        if !self.has_company() {
            return;
        }
        let Some(plan) = self.deliveries.plan(id) else { return };
        let Some(entry) = self.nflog.get(&plan.log_key) else { return };
        if entry.timestamp > now.wall + CLOCK_SKEW_MAX {
            return;
        }
        let told_at = ToldAt::of(entry);
        let know_better = |at: Timestamp| {
            let since = now.instant.before(now.wall.since(at));
            self.cluster.as_ref().is_some_and(|cluster| cluster.have_stayed(since))
        };
        let is_said = |alert: &Alert| alert.ends_at.at <= alert.updated_at;
        let is_stale = |told: &&notify::Told| {
            let fires = entry.firing.binary_search(&told.hash).is_ok();
            let is_over = entry.resolved.binary_search(&told.hash).is_ok();
            let alert = &told.alert;
            if told.resolved {
                // Of two members that were apart one may have told that it fires after this end.
                let at = if fires { Some(told_at.get(told.hash)) } else { told_at.kept(told.hash) };
                let Some(at) = at else { return false };
                let is_said = is_said(alert);
                let is_past = if is_said { alert.updated_at < at } else { alert.ends_at.at < at };
                is_past && (is_said || know_better(at))
            } else {
                is_over && !fires && alert.updated_at < entry.timestamp
            }
        };
        let stale: Vec<&notify::Told> = plan.notification.alerts.iter().filter(is_stale).collect();
        if stale.is_empty() {
            return;
        }
        let mut hashes: Vec<u64> = stale.iter().map(|told| told.hash).collect();
        hashes.sort_unstable();
        let ends = stale.iter().filter(|told| told.resolved);
        let waits = ends.clone().any(|told| !is_said(&told.alert));
        let flight = plan.flight;
        for alert in ends.filter_map(|told| self.find_told(told)).collect::<Vec<AlertId>>() {
            // Posted again as ended, it is over after all.
            self.alerts.get_mut(alert).expect("just found").is_unheard = true;
        }
        if waits {
            self.groups.hold(flight);
        }
        self.leave_out(id, &hashes);
    }

    /// Leaves out the ends of alerts that fire again since a first attempt was made. Where a reload
    /// took the group away (`is_replaced`), what fires is for the groups of now to tell.
    fn leave_out_past(&mut self, now: Now, id: DeliveryId, is_replaced: bool) {
        let Some(plan) = self.deliveries.plan(id) else { return };
        let is_past = |told: &&notify::Told| {
            if !told.resolved && !is_replaced {
                return false;
            }
            let entry = self.find_told(told).and_then(|id| self.alerts.get(id));
            entry.is_some_and(|entry| !told.resolved || !entry.alert.is_resolved(now.wall))
        };
        let past = plan.notification.alerts.iter().filter(is_past).map(|told| told.hash);
        let mut past: Vec<u64> = past.collect();
        if !past.is_empty() {
            past.sort_unstable();
            self.leave_out(id, &past);
        }
    }

    /// Finds the alert of now of which a notification speaks.
    fn find_told(&self, told: &notify::Told) -> Option<AlertId> {
        self.alerts.find(told.fingerprint, told.alert.labels.as_bytes())
    }

    fn on_finished(&mut self, now: Now, finished: Finished) {
        if let End::Delivered(reason) = finished.end {
            self.on_delivered(now, &finished, reason);
            if finished.attempts > 0 {
                self.log_stand_in(&finished.plan);
            }
            self.recall_told(now, &finished.plan);
        }
        self.end_intent(now, &finished);
        if matches!(finished.end, End::Failed { .. }) {
            self.keep_belief(now, &finished.plan);
        }
        self.report(now, &Happened::Finished(&finished));
        self.remember_told(now, &finished);
        self.end_turn(now, &finished);
        let flight = finished.plan.flight;
        let error = finished.failure();
        if let Some(landed) = self.groups.delivered(now.instant, flight, error, &self.alerts) {
            self.on_landed(now, Some(flight), &landed);
        }
    }

    /// Brings alerts back into their groups whose beginning was told after their end, since a
    /// reload took away the group that would have told both.
    fn recall_told(&mut self, now: Now, plan: &Plan) {
        let flight = self.groups.flight(plan.flight);
        if flight.is_some_and(|flight| self.groups.get(flight.group).is_some()) {
            return;
        }
        for told in plan.notification.alerts.iter().filter(|told| !told.resolved) {
            let Some(id) = self.find_told(told) else { continue };
            if self.alerts.get(id).is_some_and(|entry| entry.alert.is_resolved(now.wall)) {
                self.place(now, id);
            }
        }
    }

    /// Writes down what was said, so that it is not said again.
    fn on_delivered(&mut self, now: Now, finished: &Finished, reason: nflog::Reason) {
        let plan = &finished.plan;
        let key = plan.log_key.clone();
        let entry = self.nflog.get(&key);
        // What a peer logged since the decision is newer than what was decided. What was decided
        // with an entry in view comes after it, however far ahead the clock was that stamped it.
        // Else it could not be replaced until that time.
        let known = entry.map(|entry| entry.timestamp);
        let is_seen = known == plan.basis.entry;
        let is_late =
            !is_seen && self.cluster.is_some() && known.is_some_and(|it| it > plan.basis.wall);
        let kept = || nflog::dedup::kept_data(entry, reason);
        let mut data = finished.store.clone().unwrap_or_else(kept);
        let Belief { firing, unsure, mut kept } = self.believed(plan, entry);
        // Twice the repeat interval: long enough to know at the next repeat what was said.
        let expiry = plan.repeat_interval.checked_mul(2).unwrap_or(Duration::MAX);
        let after = known.map_or(Timestamp::ZERO, |known| known + Duration::from_nanos(1));
        let at = plan.as_of.max(after);
        if at > plan.as_of && self.has_company() {
            // What it says is older than the record has to be: an end that was heard in between is
            // still to be told.
            kept.extend(plan.hashes.firing.iter().map(|hash| (*hash, plan.as_of)));
        }
        belief::set_unsure(&mut data, &unsure);
        belief::set_kept(&mut data, &kept);
        belief::remove_lineage(&mut data);
        nflog::wire::remove_others(&mut data);
        if self.has_company() {
            let known = match plan.basis.entry {
                Some(_) if is_seen => entry.map_or_else(Vec::new, belief::known_from),
                Some(basis) => belief::all_before(basis),
                None => Vec::new(),
            };
            belief::set_lineage(&mut data, at, &known);
        }
        let resolved = plan.hashes.resolved.clone();
        let theirs = entry.filter(|_| !is_seen).cloned();
        let ours = theirs.as_ref().map(|theirs| nflog::Entry {
            firing: firing.clone(),
            resolved: resolved.clone(),
            ..theirs.clone()
        });
        if !is_late && self.nflog.record(at, key.clone(), firing, resolved, data, expiry) {
            self.disk.note_log(now.instant, &self.nflog, &key);
            self.gossip_log(now, &key);
        }
        if let Some(earlier) = if is_late { ours } else { theirs } {
            self.reconcile(now, &key, &earlier);
        }
    }
}

/// Compares what a delivery would say with what was said last.
fn decision(plan: &Plan, entry: Option<&nflog::Entry>) -> nflog::Decision {
    // Everything may have been muted, or told, since the flush. Then nothing is said, and nothing
    // may be logged as said.
    if plan.notification.alerts.is_empty() {
        return nflog::Decision::Skip(nflog::SkipReason::NothingFiring);
    }
    belief::decide_by_belief(
        entry,
        &plan.hashes.firing,
        &plan.hashes.resolved,
        plan.integration.send_resolved,
        plan.notification.tick,
        plan.repeat_interval,
    )
}
