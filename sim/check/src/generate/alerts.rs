//! The alerts of the random profiles, their senders, and the reactions of users.

use std::ops::Range;

use super::{FaultKind, random::Generator};
use crate::schedule::{
    Acknowledgement, Alert, Beat, Ending, Rota, Selector, Sender, Silence, Span, Times, Timestamps,
};

/// The groups that ordinary alerts fall into. A storm has groups of its own after them.
pub(super) const GROUPS: usize = Rota::GROUPS;

impl Generator<'_> {
    /// Adds the alerts, and returns the sets of those that are posted together.
    pub(super) fn alerts(&mut self) -> Vec<Range<usize>> {
        let (groups, count) = (2 + self.below(GROUPS - 1), 2 + self.below(7));
        for _ in 0..count {
            let (group, mut episodes) = (self.below(groups), self.episodes(5));
            // The alerts of an incident often fire together, and end one after the other.
            let sibling = self.schedule.alerts.iter().find(|it| it.group == group).cloned();
            if let Some(sibling) = sibling.filter(|_| self.rng.happens(0.5)) {
                let lag = self.between(0.0, 2.0 * self.schedule.settings.group_interval);
                episodes = Times::from_iter(sibling.episodes).widened(-1.0, lag).iter().collect();
            }
            let instance = self.schedule.alerts.iter().filter(|it| it.group == group).count();
            self.schedule.alerts.push(Alert::new(group, instance, episodes));
        }
        for target in 0..count {
            // A symptom often begins just after its cause, and ends just before it.
            if let Some(source) = self.schedule.source(target).filter(|_| self.rng.happens(0.5)) {
                let causes = Times::from_iter(self.schedule.alerts[source].episodes.clone());
                self.schedule.alerts[target].episodes = causes.widened(-2.0, -2.0).iter().collect();
            }
        }
        let mut rules: Vec<_> = (0..count).map(|it| it..it + 1).collect();
        // A storm with very short timers reveals nothing more, and takes a hundred times as long.
        let settings = self.schedule.settings;
        let is_hectic = settings.group_interval < 10.0
            || self.schedule.members > 1 && settings.peer_timeout < 3.0;
        if self.rng.happens(self.odds.storm) && !is_hectic {
            let (size, episodes) = (*self.rng.pick(&[20, 20, 70, 200]), self.episodes(1));
            let storm = (GROUPS..GROUPS + size).map(|it| Alert::new(it, 0, episodes.clone()));
            self.schedule.alerts.extend(storm);
            rules.push(count..count + size);
        }
        if self.rng.happens(self.odds.on_call / 2.0) {
            self.schedule.settings.heartbeat_timeout = Some(*self.rng.pick(&[150.0, 300.0]));
            // The episodes are the gaps between beats.
            let gaps = self.episodes(2);
            self.schedule.alerts.push(Alert::new(Alert::HEARTBEAT, 0, gaps));
        }
        rules
    }

    fn episodes(&mut self, count_max: usize) -> Vec<Span> {
        let interval = self.schedule.settings.group_interval;
        let maximums = [interval, 3.0 * interval, self.active / 3.0, self.active];
        let (mut episodes, mut from) = (Vec::new(), self.between(1.0, self.active / 2.0));
        while episodes.len() < count_max && from < self.active {
            let until = from + self.period(&maximums).length();
            episodes.push(Span::new(from, if until < self.active { until } else { f64::INFINITY }));
            from = until + self.period(&maximums[..3]).length();
        }
        episodes
    }

    /// Returns matchers for some alert, and a time at which that alert probably fires.
    pub(super) fn selection(&mut self) -> (Selector, f64) {
        let Alert { group, instance, mut episodes, .. } =
            self.rng.pick(&self.schedule.alerts).clone();
        episodes.extend(episodes.is_empty().then_some(Span::new(1.0, self.active)));
        let Span { from, until } = *self.rng.pick(&episodes);
        let at = self.between(from, until.min(from + 200.0));
        (*self.rng.pick(&[Selector::Group(group), Selector::Instance(instance)]), at)
    }

    pub(super) fn user_actions(&mut self) {
        for _ in 0..if self.rng.happens(self.odds.muting) { 1 + self.below(3) } else { 0 } {
            let ((selector, at), length) = (self.selection(), self.period(&[60.0, 900.0]).length());
            let from = (at - self.rng.pick(&[0.0, 200.0])).max(1.0);
            let mut it = Silence::new(self.member(), selector, Span::new(from, from + length));
            for edit in 0..self.below(3) {
                it.edits.push((self.between(from, it.span.until), edit + self.rng.pick(&[2, 40])));
            }
            it.expired_at = self.rng.happens(0.3).then(|| self.between(from, it.span.until));
            self.schedule.silences.push(it);
        }
        for _ in 0..if self.rng.happens(self.odds.on_call) { 1 + self.below(5) } else { 0 } {
            let ((selector, at), member) = (self.selection(), self.member());
            let span = Span::new(at, at + self.rng.pick(&[10.0, 200.0, 1500.0, 28_800.0]));
            self.schedule.acknowledgements.push(Acknowledgement { member, selector, span });
            let withdrawal = self.rng.happens(0.2).then(|| self.between(at, at + 300.0));
            self.schedule.withdrawals.extend(withdrawal);
        }
    }

    /// Adds the posts of all senders and the beats, except those that are lost on their way.
    pub(super) fn posts(&mut self, rules: Vec<Range<usize>>) {
        let servers: Vec<Sender> =
            (0..*self.rng.pick(&[1, 2, 2])).map(|_| self.prometheus()).collect();
        for alerts in rules {
            let is_script = self.rng.happens(self.odds.script);
            for sender in if is_script { vec![self.script()] } else { servers.clone() } {
                sender.post(&mut self.schedule, alerts.clone(), || 0.001 + 0.2 * self.rng.unit());
            }
        }
        self.beats();
        if self.faults.contains(&FaultKind::Posts) {
            let loss = *self.rng.pick(&[0.0, 0.05]);
            self.schedule.posts.retain(|it| it.at > self.active || !self.rng.happens(loss));
            for _ in 0..=self.below(2) {
                let (member, span) = (self.member(), self.period(&[600.0]));
                self.schedule.posts.retain(|it| it.member != member || !span.contains(it.at));
                self.schedule.beats.retain(|it| it.member != member || !span.contains(it.at));
            }
        }
    }

    fn prometheus(&mut self) -> Sender {
        let mut it = Sender::prometheus(0..self.schedule.members);
        it.lag = self.between(0.0, 15.0);
        if self.faults.contains(&FaultKind::Prometheus) {
            it.missed_scrapes = (0..self.below(3)).map(|_| self.period(&[15.0, 90.0])).collect();
            // It may share a machine with a member.
            let joint = self.schedule.outages.first().map(|it| it.span);
            let joint = joint.filter(|_| self.rng.happens(0.3));
            it.restarts = (0..self.below(2)).map(|_| self.period(&[60.0])).chain(joint).collect();
        }
        it
    }

    fn script(&mut self) -> Sender {
        let (one, rng) = (self.member(), &mut self.rng);
        Sender {
            members: if rng.happens(0.3) { one..one + 1 } else { 0..self.schedule.members },
            resend: *rng.pick(&[15.0, 60.0]),
            ending: *rng.pick(&[Ending::ResolvesOnce, Ending::Expires, Ending::PostsOnce]),
            timestamps: *rng.pick(&[Timestamps::Both, Timestamps::End, Timestamps::None]),
            ..Sender::default()
        }
    }

    fn beats(&mut self) {
        let Some(alert) = self.schedule.alerts.last().filter(|it| it.group == Alert::HEARTBEAT)
        else {
            return;
        };
        let gaps = Times::from_iter(alert.episodes.clone());
        let (is_alert, phase) = (self.rng.happens(0.5), self.between(1.0, 60.0));
        let times = (0..=self.schedule.end as u32 / 60).map(|it| phase + f64::from(it) * 60.0);
        for at in times.filter(|at| !gaps.contains(*at)) {
            let one = self.member();
            let members = if is_alert { 0..self.schedule.members } else { one..one + 1 };
            self.schedule.beats.extend(members.map(|member| Beat {
                at,
                member,
                is_alert,
                fails: false,
            }));
        }
    }
}
