//! Variations of the configuration: several integrations per receiver, reloads and restarts that
//! reorder or redirect them or drop an optional step, and a switch.

use super::Drawing;
use crate::schedule::{
    Alert, Beat, Config, Layout, Medium, Outage, OutageKind, Role, Span, Webhook,
};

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

    /// Reverses the integrations of all receivers.
    pub(super) fn reordering(&mut self) {
        let at = self.time_of_change();
        if self.is_calm_around(at) {
            self.reload(Span::new(at, f64::INFINITY), |config| config.is_reversed = true);
        }
    }

    /// Gives the webhooks of the primary receiver other destinations, unless they are reordered:
    /// after both changes, nothing in the file shows which webhook is which.
    pub(super) fn new_destination(&mut self) {
        let at = self.time_of_change();
        if !self.ever(|config| config.is_reversed) {
            self.reload(Span::new(at, f64::INFINITY), |config| config.is_redirected = true);
        }
    }

    /// Changes the configuration while one member is down, or while all are.
    pub(super) fn changed_restart(&mut self) {
        let at = self.time_of_change();
        let span = Span::new(at - 8.0, at + self.rng.pick(&[1.0, 20.0, 100.0]));
        if span.from < 1.0 || span.until > 0.8 * self.schedule.end || !self.is_calm_around(at) {
            return;
        }
        let kind = *self.rng.pick(&[OutageKind::Stop, OutageKind::Kill]);
        let only = self.rng.happens(0.5).then(|| self.below(self.schedule.members));
        for member in
            (0..self.schedule.members).filter(|member| only.is_none_or(|one| one == *member))
        {
            self.schedule.add_outage(Outage::new(member, span, kind));
        }
        let edits: [fn(&mut Config); 3] = [
            |config| config.is_reversed = true,
            |config| config.is_redirected = true,
            |config| {
                let is_renamed = config.layout == Layout::Renamed;
                config.layout = if is_renamed { Layout::Plain } else { Layout::Renamed };
            },
        ];
        let is_possible = [
            !self.ever(|config| config.is_redirected),
            !self.ever(|config| config.is_reversed),
            true,
        ];
        let edits = edits.into_iter().zip(is_possible).filter(|(_, is_possible)| *is_possible);
        let (edit, _) = *self.rng.pick(&Vec::from_iter(edits));
        self.reload(Span::new(at, f64::INFINITY), edit);
    }

    fn ever(&self, has: fn(&Config) -> bool) -> bool {
        self.schedule.reloads.iter().any(|(_, config)| has(config))
    }

    fn time_of_change(&mut self) -> f64 {
        let delay = 90.0 * self.rng.unit();
        self.period(&[1.0]).from + delay
    }

    /// Returns whether the members have the same log at a time, and soon learn of its changes.
    fn is_calm_around(&self, at: f64) -> bool {
        let (before, after) = CALM_AROUND_REORDERING;
        let schedule = &*self.schedule;
        let lossy = (schedule.members > 1).then_some(Span::new(-before, schedule.link.lossy_until));
        let mut trouble = (schedule.outages.iter().map(|outage| outage.span))
            .chain(schedule.partitions.iter().map(|partition| partition.span))
            .chain(schedule.full_disks.iter().map(|(_, span)| *span))
            .chain(lossy.filter(|span| span.until > 0.0));
        at > schedule.settings.settle_timeout
            && !trouble.any(|span| span.overlaps(Span::new(at - before, at + after)))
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
