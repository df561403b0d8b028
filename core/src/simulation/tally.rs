//! A summary of the notifications of one run, which is much smaller than its history.

use alloc::{collections::BTreeMap, string::ToString as _, vec::Vec};

use campana_base::time::{Timestamp, zone::LocalZone};
use campana_config::Config;
use campana_labels::Labels;
use campana_model::decision_log::IntegrationId;
use campana_snapshot::{compared::Counts, noise::Clock};
use campana_storage::history::{
    EventKind, NotificationReason, NotificationRecord, RecordedHistory, ReplayInput,
};

use super::past::Slot;

/// When each integration first received each alert, and how many notifications it got.
#[derive(Debug)]
pub(super) struct Tally {
    /// The period that counts, in microseconds. After it, only repeats do not count.
    since: i64,
    until: i64,
    clock: Clock,
    /// The integrations with their notifications.
    pub(super) slots: Vec<(Slot, Counts)>,
    slot_indexes: BTreeMap<Slot, usize>,
    /// How many notifications each of `slots` got until the end of the period.
    in_period: Vec<u64>,
    /// The episodes of each alert, oldest first.
    alerts: BTreeMap<ByBytes, Vec<Episode>>,
}

/// An alert from its start to its resolution. Times are in microseconds.
#[derive(Debug)]
pub(super) struct Episode {
    pub(super) starts_at: i64,
    /// When the run first had the alert. The sender chooses `starts_at`.
    pub(super) seen_at: i64,
    pub(super) ended_at: Option<i64>,
    /// The indexes of the integrations that received it as firing, each with the first time.
    pub(super) received: Vec<(usize, i64)>,
    /// The same for its resolved notifications.
    pub(super) resolved: Vec<(usize, i64)>,
}

/// Labels in the order of their bytes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ByBytes(pub(super) Labels);

impl Ord for ByBytes {
    fn cmp(&self, other: &Self) -> core::cmp::Ordering {
        self.0.as_bytes().cmp(other.0.as_bytes())
    }
}

impl PartialOrd for ByBytes {
    fn partial_cmp(&self, other: &Self) -> Option<core::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Tally {
    pub(super) fn new(since: Timestamp, until: Timestamp, zone: LocalZone) -> Self {
        Self {
            clock: Clock::Zone(zone),
            since: since.as_micros(),
            until: until.as_micros(),
            slots: Vec::new(),
            slot_indexes: BTreeMap::new(),
            in_period: Vec::new(),
            alerts: BTreeMap::new(),
        }
    }

    /// Adds the alerts that were delivered before the replay's start, if `config` routes them to
    /// the same integration. A replay does not send them until they repeat.
    pub(super) fn add_earlier(&mut self, replay_input: &ReplayInput, config: &Config) {
        let alerts = replay_input.saved.alerts.iter();
        let alerts: BTreeMap<u64, _> = alerts.map(|it| (it.labels.nflog_hash(), it)).collect();
        let mut routes = Vec::new();
        for (key, entry) in &replay_input.saved.nflog {
            let Some(found) = config.integration(key) else { continue };
            let who = IntegrationId { name: found.name, index: found.index };
            let slot = self.slot((key.receiver.to_string(), who.to_string()));
            for alert in entry.firing.iter().filter_map(|hash| alerts.get(hash)) {
                routes.clear();
                config.tree.matches(&alert.labels, &mut routes);
                if routes.iter().any(|id| {
                    config
                        .extensions()
                        .schedules
                        .leads_to(&config.tree.route(*id).receiver, &key.receiver)
                }) {
                    let at = replay_input.begins.as_micros();
                    let episode = self.fires(&alert.labels, alert.starts_at.at.as_micros(), at);
                    episode.receive(slot, at, false);
                }
            }
        }
    }

    /// Adds the next part of the run's history.
    pub(super) fn add(&mut self, history: &RecordedHistory) {
        for event in history.events() {
            match event.kind {
                EventKind::Fires { alert, starts_at, .. } => {
                    self.fires(
                        history.labels(alert),
                        starts_at.as_micros(),
                        event.at.as_micros(),
                    )
                    .ended_at = None;
                }
                EventKind::Ends { alert, ended_at, .. } => {
                    if let Some(episode) = self.latest(history.labels(alert)) {
                        episode.ended_at.get_or_insert(ended_at.as_micros());
                    }
                }
                EventKind::Notification(index) => {
                    self.add_notification(history, history.notification(index), event.at)
                }
                _ => {}
            }
        }
    }

    /// Adds only the notifications of a history.
    pub(super) fn add_notifications(&mut self, history: &RecordedHistory) {
        for (at, notification) in history.notifications() {
            self.add_notification(history, notification, at);
        }
    }

    /// Returns the integrations that got another number of notifications in the period than in
    /// `other`, each with both numbers.
    pub(super) fn differences<'a>(&'a self, other: &'a Self) -> BTreeMap<&'a Slot, [u64; 2]> {
        let mut counts: BTreeMap<&Slot, [u64; 2]> = BTreeMap::new();
        for (side, tally) in [self, other].into_iter().enumerate() {
            for ((slot, _), count) in tally.slots.iter().zip(&tally.in_period) {
                counts.entry(slot).or_default()[side] = *count;
            }
        }
        counts.retain(|_, [own, other]| own != other);
        counts
    }

    /// Gives an episode another start, so that it is compared with that episode of the other run.
    pub(super) fn move_start(&mut self, labels: &Labels, from: Timestamp, to: Timestamp) {
        let episodes = self.alerts.get_mut(&ByBytes(labels.clone())).into_iter().flatten();
        episodes
            .filter(|it| it.starts_at == from.as_micros())
            .for_each(|it| it.starts_at = to.as_micros());
    }

    /// Returns the episodes that fired in the period.
    pub(super) fn episodes(&self) -> impl Iterator<Item = (&ByBytes, &Episode)> {
        let all =
            self.alerts.iter().flat_map(|(labels, all)| all.iter().map(move |it| (labels, it)));
        all.filter(|(_, it)| it.ended_at.is_none_or(|at| at >= self.since))
    }

    fn add_notification(
        &mut self,
        history: &RecordedHistory,
        notification: &NotificationRecord,
        time: Timestamp,
    ) {
        let at = time.as_micros();
        let is_repeat = history.reason(notification) == NotificationReason::Repeat;
        if !notification.is_delivered() || at > self.until && is_repeat {
            return;
        }
        let slot = self.slot((
            history.text(notification.receiver).into(),
            history.text(notification.integration).into(),
        ));
        if at >= self.since {
            self.in_period[slot] += u64::from(at <= self.until);
            let counts = &mut self.slots[slot].1;
            if self.clock.is_night(time) {
                counts.night += 1;
            } else {
                counts.day += 1;
            }
        }
        // An alert that was due is delivered as firing even after it has resolved.
        for (alert, is_resolved) in history.notified_alerts(notification) {
            if let Some(episode) = self.latest(history.labels(*alert)) {
                episode.receive(slot, at, *is_resolved);
            }
        }
    }

    fn slot(&mut self, slot: Slot) -> usize {
        *self.slot_indexes.entry(slot).or_insert_with_key(|slot| {
            self.slots.push((slot.clone(), Counts::default()));
            self.in_period.push(0);
            self.slots.len() - 1
        })
    }

    fn fires(&mut self, labels: &Labels, starts_at: i64, seen_at: i64) -> &mut Episode {
        let episodes = self.alerts.entry(ByBytes(labels.clone())).or_default();
        if episodes.last().is_none_or(|last| last.starts_at < starts_at) {
            if let Some(last) = episodes.last_mut() {
                last.ended_at.get_or_insert(starts_at);
            }
            episodes.push(Episode {
                starts_at,
                seen_at,
                ended_at: None,
                received: Vec::new(),
                resolved: Vec::new(),
            });
        }
        episodes.last_mut().expect("there was one, or one was added")
    }

    fn latest(&mut self, labels: &Labels) -> Option<&mut Episode> {
        self.alerts.get_mut(&ByBytes(labels.clone()))?.last_mut()
    }
}

impl Episode {
    fn receive(&mut self, slot: usize, at: i64, is_resolved: bool) {
        let times = if is_resolved { &mut self.resolved } else { &mut self.received };
        if times.iter().all(|(known, _)| *known != slot) {
            times.push((slot, at));
        }
    }
}
