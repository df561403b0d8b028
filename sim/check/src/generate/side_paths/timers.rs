//! Alerts whose escalation timers outlast a post: replacements and single posts.

use super::Drawing;
use crate::schedule::{Alert, Ending, Rota, Sender, Span, Timestamps};

impl Drawing<'_> {
    /// Gives the escalations an explicit `per: alert`.
    pub(super) fn per_alert(&mut self) {
        self.schedule.settings.is_per_alert = true;
    }

    /// Adds alerts that follow each other in a group, with gaps and overlaps around one flush.
    pub(super) fn replacements(&mut self) {
        let interval = self.schedule.settings.group_interval;
        let (group, mut from) = (self.below(Rota::GROUPS), 1.0 + self.time());
        for _ in 0..2 + self.below(3) {
            let until = from + 2.0 * interval + 200.0 * self.rng.unit();
            let sender = Sender::prometheus(0..self.schedule.members);
            self.add_alert(group, vec![Span::new(from, until)], &sender);
            from = until + interval * (3.0 * self.rng.unit() - 1.5);
        }
    }

    /// Adds a job that posts each of its failures once, without an end.
    pub(super) fn single_posts(&mut self) {
        let (group, from) = (self.below(Rota::GROUPS), 1.0 + 0.5 * self.time());
        let again = from + self.rng.pick(&[200.0, 310.0, 310.0, 700.0]) + 60.0 * self.rng.unit();
        let sender = Sender {
            members: 0..self.schedule.members,
            ending: Ending::PostsOnce,
            timestamps: Timestamps::None,
            ..Sender::default()
        };
        self.add_alert(group, [from, again].map(|at| Span::new(at, at + 1.0)).into(), &sender);
    }

    fn add_alert(&mut self, group: usize, mut episodes: Vec<Span>, sender: &Sender) {
        episodes.retain(|episode| episode.until < self.schedule.end);
        let index = self.schedule.alerts.len();
        self.schedule.alerts.push(Alert::new(group, index, episodes));
        sender.post(self.schedule, index..index + 1, || 0.001 + 0.1 * self.rng.unit());
    }
}
