//! Variations of the configuration: several integrations per receiver, reloads that reorder them or
//! drop an optional step, and a switch.

use super::Drawing;
use crate::schedule::{Alert, Beat, Config, Medium, Role, Span, Webhook};

/// How long before and after a reordering no member is down or cut off.
const CALM_AROUND_REORDERING: (f64, f64) = (150.0, 20.0);

impl Drawing<'_> {
    /// Gives people and fallbacks a second integration, which may fail with the first.
    pub(super) fn more_integrations(&mut self) {
        for first in self.schedule.webhooks.clone() {
            let media: &[Medium] = match (first.role, first.medium) {
                // The checker would take the notice of an answer for a notification.
                _ if !first.answers.is_empty() => continue,
                (_, Medium::Sms | Medium::Chat) => continue,
                (Role::Person(_), _) => &[Medium::Webhook],
                (role, _) if !role.is_fallback() => continue,
                _ if !self.fits_in_a_call() => &[Medium::Webhook],
                _ => &[Medium::Webhook, Medium::Webhook, Medium::Call],
            };
            let mut second = Webhook::new(first.role, self.rng.happens(0.7));
            second.medium = *self.rng.pick(media);
            if self.rng.happens(0.6) {
                second.faults = first.faults;
            }
            self.schedule.webhooks.extend(self.rng.happens(0.7).then_some(second));
        }
    }

    /// Reverses the integrations of all receivers. Rule 1 asks to reload all members together for
    /// that, because a restart cannot notice the move.
    pub(super) fn reordering(&mut self) {
        let ((before, after), delay) = (CALM_AROUND_REORDERING, 90.0 * self.rng.unit());
        let at = self.period(&[1.0]).from + delay;
        let it = &*self.schedule;
        let mut trouble = (it.outages.iter().map(|it| it.span))
            .chain(it.partitions.iter().map(|it| it.span))
            .chain(it.full_disks.iter().map(|it| it.1))
            .chain(
                (it.members > 1)
                    .then_some(Span::new(-before, it.link.lossy_until))
                    .filter(|it| it.until > 0.0),
            );
        if at > it.settings.settle_timeout
            && !trouble.any(|it| it.overlaps(Span::new(at - before, at + after)))
        {
            self.reload(Span::new(at, f64::INFINITY), |it| it.is_reversed = true);
        }
    }

    /// Takes the receiver of the second step out of the main file for a while.
    pub(super) fn missing_step(&mut self) {
        if self.schedule.webhooks_of(Role::Step(1)).next().is_some() {
            let span = self.period(&[60.0, 400.0, 900.0]);
            self.reload(span, |it| it.lacks_step = true);
        }
    }

    /// Makes the heartbeat a switch, whose job reports failures instead of staying silent.
    pub(super) fn switch(&mut self) {
        let Some(alert) = self.schedule.alerts.iter().find(|it| it.group == Alert::HEARTBEAT)
        else {
            return;
        };
        let failing = alert.episodes.clone();
        let (phase, end) = (1.0 + 59.0 * self.rng.unit(), self.schedule.end);
        let times = (0..).map(|it| phase + 60.0 * f64::from(it)).take_while(|at| *at < end);
        let beats = times.map(|at| Beat {
            at,
            member: self.below(self.schedule.members),
            is_alert: false,
            fails: failing.iter().any(|it| it.contains(at)),
        });
        self.schedule.beats = beats.collect();
        // The grace after a maintenance window is that of a long timeout.
        let settings = &mut self.schedule.settings;
        (settings.is_switch, settings.heartbeat_timeout) = (true, Some(end.max(300.0)));
    }

    /// Applies an edit to the configurations of a period, with a reload at each of its ends.
    fn reload(&mut self, span: Span, edit: fn(&mut Config)) {
        let end = self.schedule.end;
        for at in [span.from, span.until].into_iter().filter(|at| *at < end) {
            let index = self.schedule.reloads.partition_point(|it| it.0 <= at);
            self.schedule.reloads.insert(index, (at, self.schedule.config_at(at).clone()));
        }
        let within = self.schedule.reloads.iter_mut().filter(|it| span.contains(it.0));
        within.for_each(|it| edit(&mut it.1));
    }
}
