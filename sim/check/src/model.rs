//! A reference model of how Alertmanager 0.33 delivers webhook notifications.
//!
//! The model has group timers, gossip settling, muting, the peer wait, deduplication by the
//! notification log, and retries with backoff until the flush deadline. A restart loses all alerts.
//! Gossip is ideal: members notice an outage or a partition at once, and lose no message otherwise.
//! Silences are known to every member, and a maintenance window counts as one. The model has only
//! the primary receiver, and ignores the [`Layout`](crate::schedule::Layout) of a configuration.
//!
//! The model shares no constant and no logic with campana, so that the two can disagree.
//! `tests/scenarios/model.rs` compares it with the real Alertmanager.

mod flush;
mod state;

use std::collections::BTreeMap;

use self::state::{Entry, Group, Log, Member, Model, Task};
pub use self::state::{Origin, Prediction};
use crate::schedule::{Event, Outage, OutageKind, Partition, Post, Responder, Schedule, Span};

/// How long the round trips of a join take. A partition that begins meanwhile cuts it off.
const JOIN_TIME: f64 = 0.5;

/// Plays a schedule. `random` returns numbers in `0.0..=1.0` for the jitter of the retry backoff.
pub fn predict(schedule: &Schedule, random: &mut dyn FnMut() -> f64) -> Prediction {
    let mut model = Model {
        schedule,
        random,
        now: 0.0,
        tasks: BTreeMap::new(),
        last_id: 0,
        members: (0..schedule.members).map(|_| Member::default()).collect(),
        responders: schedule.webhooks.iter().cloned().map(Responder::new).collect(),
        prediction: Prediction::default(),
    };
    for member in 0..schedule.members {
        model.start(member);
        for Partition { span, .. } in &schedule.partitions {
            model.plan(span.until, member, Task::Exchange);
        }
    }
    for (at, event) in schedule.events() {
        model.run_until(at);
        match event {
            Event::Post(post) => model.post(post),
            Event::Down(outage) => model.down(outage),
            Event::Up(outage) if outage.kind == OutageKind::Pause => model.exchange(outage.member),
            Event::Up(outage) => model.start(outage.member),
            Event::Reload(_) => model.reload(),
            _ => {}
        }
    }
    model.run_until(schedule.end);
    model.prediction
}

impl Model<'_> {
    fn run_until(&mut self, until: f64) {
        while let Some(first) = self.tasks.first_entry() {
            if f64::from_bits(first.key().0) > until {
                break;
            }
            let ((at, _), (member, task)) = first.remove_entry();
            self.now = f64::from_bits(at);
            let paused_until = self.members[member].paused_until;
            match task {
                task if self.now < paused_until => self.plan(paused_until, member, task),
                Task::Tick(group, id) => self.tick(member, group, id),
                Task::Flush(group, id, step) => self.continue_flush(member, group, id, step),
                Task::Settle { started_at, peers, stable_polls } => {
                    self.poll_settle(member, started_at, peers, stable_polls);
                }
                Task::Gossip(key, entry) => merge(&mut self.members[member].log, key, &entry),
                Task::Exchange => self.exchange(member),
            }
        }
        self.now = until;
    }

    fn start(&mut self, member: usize) {
        let Member { snapshot, clock_offset, .. } = std::mem::take(&mut self.members[member]);
        let started_at = self.now;
        let log = snapshot.clone();
        self.members[member] =
            Member { started_at, clock_offset, log, snapshot, ..Member::default() };
        self.exchange(member);
        // Settling begins after the join, which waits for a peer that is cut off.
        let is_cut = |Partition { inside, span, .. }: &&Partition| {
            span.overlaps(Span::new(started_at, started_at + JOIN_TIME))
                && inside.len() < self.schedule.members
        };
        let cuts = self.schedule.partitions.iter().filter(is_cut);
        let healed_at = cuts.fold(started_at, |at, it| at.max(it.span.until));
        self.members[member].joined_at =
            healed_at.min(started_at + self.schedule.settings.tcp_timeout);
        self.plan_settle(member, usize::MAX, 0);
    }

    fn down(&mut self, outage: &Outage) {
        let member = &mut self.members[outage.member];
        match outage.kind {
            OutageKind::Pause => return member.paused_until = outage.span.until,
            OutageKind::Stop => member.snapshot = member.log.clone(),
            OutageKind::NewDisk | OutageKind::Replace => member.snapshot.clear(),
            OutageKind::Kill | OutageKind::PowerCut => {}
        }
        member.groups.clear();
    }

    /// Cancels all flushes and builds the groups again from the stored alerts.
    fn reload(&mut self) {
        for member in 0..self.members.len() {
            if self.schedule.is_running(member, self.now) {
                self.members[member].groups.clear();
                for (alert, times) in self.members[member].alerts.clone() {
                    self.dispatch(member, alert, times);
                }
            }
        }
    }

    fn post(&mut self, post: &Post) {
        let offset = self.schedule.clock_offset(post.member, self.now);
        let wall = self.now + offset;
        self.members[post.member].clock_offset = offset;
        for &(alert, mut new) in &post.alerts {
            let stored = &mut self.members[post.member].alerts;
            let is_inside = |old: &Span, at: f64| old.from < at && at < old.until;
            let overlaps = |old: &&Span| is_inside(old, new.from) || is_inside(old, new.until);
            if let Some(old) = stored.get(&alert).filter(overlaps) {
                // Only a resolved alert shortens a firing one.
                let shortens = new.until <= wall && old.until > wall;
                let until = if shortens { new.until } else { new.until.max(old.until) };
                new = Span::new(new.from.min(old.from), until);
            }
            stored.insert(alert, new);
            self.dispatch(post.member, alert, new);
        }
    }

    /// Puts an alert into its group. A new group waits for `group_wait`, unless the alert is older.
    fn dispatch(&mut self, member: usize, alert: usize, times: Span) {
        let settings = self.schedule.settings;
        let group = self.schedule.alerts[alert].group;
        let is_resolved = times.until <= self.now + self.members[member].clock_offset;
        if !self.members[member].groups.contains_key(&group) {
            let id = self.next_id();
            let state = &mut self.members[member];
            let new =
                Group { id, began_resolved: is_resolved, alerts: BTreeMap::new(), flush: None };
            state.groups.insert(group, new);
            let is_old = times.from + settings.group_wait < self.now + state.clock_offset;
            let started_at = state.started_at;
            let wait = self.timer(member, self.now, if is_old { 0.0 } else { settings.group_wait });
            let delay = self.timer(member, started_at, settings.start_delay);
            self.plan(wait.max(delay), member, Task::Tick(group, id));
        }
        if let Some(current) = self.members[member].groups.get_mut(&group) {
            current.alerts.insert(alert, (times.until, self.now));
            if current.began_resolved && !is_resolved {
                self.prediction.phase_shifts.entry(group).or_insert(self.now);
            }
        }
    }

    fn exchange(&mut self, member: usize) {
        if !self.schedule.is_running(member, self.now) {
            return;
        }
        for peer in self.peers(member).collect::<Vec<_>>() {
            for (from, to) in [(peer, member), (member, peer)] {
                for (key, entry) in self.members[from].log.clone() {
                    merge(&mut self.members[to].log, key, &entry);
                }
            }
        }
    }

    fn plan_settle(&mut self, member: usize, peers: usize, stable_polls: u32) {
        let settings = self.schedule.settings;
        let Member { started_at, joined_at, .. } = self.members[member];
        let poll_at = self.now.max(joined_at) + 10.0 * settings.gossip_interval;
        let at = poll_at.min(joined_at + settings.settle_timeout);
        self.plan(at, member, Task::Settle { started_at, peers, stable_polls });
    }

    /// Gossip has settled one poll after the number of peers was unchanged in three polls.
    fn poll_settle(&mut self, member: usize, started_at: f64, before: usize, stable_polls: u32) {
        if self.members[member].started_at != started_at {
            return;
        }
        let timeout_at = self.members[member].joined_at + self.schedule.settings.settle_timeout;
        if stable_polls < 3 && self.now < timeout_at {
            let peers = self.peers(member).count();
            self.plan_settle(member, peers, if peers == before { stable_polls + 1 } else { 0 });
            return;
        }
        self.members[member].is_settled = true;
        for group in self.members[member].groups.keys().copied().collect::<Vec<_>>() {
            self.mute_and_fan_out(member, group);
        }
    }
}

/// Keeps the newer of two log entries.
fn merge(log: &mut Log, key: (usize, usize), entry: &Entry) {
    if log.get(&key).is_none_or(|known| known.at < entry.at) {
        log.insert(key, entry.clone());
    }
}
