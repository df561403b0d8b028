//! Explains why an alert was or was not notified: its groups, its muting status, the last
//! notifications and the recent decisions.

use alloc::{
    format,
    string::{String, ToString},
    sync::Arc,
    vec::Vec,
};

use campana_base::{id::RouteId, time::Timestamp};
use campana_model::{
    alert::{Entry, firing},
    decision_log::{IntegrationId, Record},
    group::Group,
    nflog,
    on_call::ManualEscalation,
    silence::Silence,
};

use crate::{Muting, Scratch, View, forecast::Forecast, prediction::first_tick};

/// Maximum decisions shown for one alert.
pub const EXPLAINED_RECORDS_MAX: usize = 200;

/// The data that explains an alert's notifications.
#[derive(Debug)]
pub struct Explanation<'a> {
    /// The alert.
    pub entry: &'a Entry,
    /// The alert's muting status.
    pub muting: Muting,
    /// Its groups, each with the [intervals](View::intervals_muting) that mute it now.
    pub groups: Vec<(&'a Group, Vec<String>)>,
    /// The recent decisions about its groups, newest first, without the notifications that have
    /// left the alert out because it is muted.
    pub records: Vec<&'a Record>,
}

impl View {
    /// Returns the explanation for the alert with a fingerprint, if that alert exists.
    pub fn why(&self, now: Timestamp, fingerprint: &str) -> Option<Explanation<'_>> {
        let (id, entry) = self.alert_by_print(fingerprint)?;
        let muting = self.muting(entry, now, &mut Scratch::default());
        let groups: Vec<(&Group, Vec<String>)> = self
            .groups
            .iter()
            .filter(|(_, group)| group.members.binary_search(&id).is_ok())
            .map(|(_, group)| (group, self.intervals_muting(group.route, now)))
            .collect();
        let muted_since = self.muted_since(&muting).filter(|_| !entry.alert.is_resolved(now));
        let concerns_alert = |record: &&Record| {
            let is_left_out = muted_since.is_some_and(|since| record.at >= since);
            groups.iter().any(|(group, _)| group.key == record.group_key)
                && !(is_left_out && record.what.integration().is_some())
        };
        let records = self.decisions.latest().filter(concerns_alert).take(EXPLAINED_RECORDS_MAX);
        let records = records.collect();
        Some(Explanation { entry, muting, groups, records })
    }

    /// Returns the earliest start among the causes of a mute, if there is any. A maintenance window
    /// counts as having always been active.
    fn muted_since(&self, muting: &Muting) -> Option<Timestamp> {
        let silences = muting.silenced_by.iter().map(|id| self.silences.get(&id.0));
        let starts = silences.map(|found| found.map_or(Timestamp::EPOCH, |own| own.starts_at));
        let source = muting.inhibited_by.and_then(|id| self.alerts.get(id.0));
        starts.chain(source.map(|source| firing::start(&source.alert))).min()
    }

    /// Returns the silence that ends last among those that mute an alert.
    pub fn last_silence(&self, muting: &Muting) -> Option<&Arc<Silence>> {
        let silences = muting.silenced_by.iter().filter_map(|id| self.silences.get(&id.0));
        silences.max_by_key(|silence| silence.ends_at)
    }

    /// Returns the manual escalation behind the last notification of a receiver about an alert that
    /// fires `since` a time: one that made a step to it due, in the count of that notification.
    pub fn manual_escalation_to(
        &self,
        why: &Explanation<'_>,
        receiver: &Arc<str>,
        since: Timestamp,
    ) -> Option<&ManualEscalation> {
        let Entry { alert, nflog_hash: hash, .. } = why.entry;
        why.groups.iter().find_map(|(group, _)| {
            let entries = self.receiver_log(&group.key, receiver).into_iter();
            let entries = entries.filter_map(|(_, entry)| entry.filter(|entry| entry.fires(*hash)));
            let sent_at = entries.map(|entry| entry.sent_at(*hash)).max()?;
            let (schedule, roster) = (self.schedule(sent_at), self.roster());
            let source = &self.config.tree.route(group.route).receiver;
            let steps = schedule.configured(source, alert).filter(|step| {
                let mut selected = roster.selected(&step.receiver, sent_at);
                step.receiver == *receiver || selected.any(|channel| channel == receiver)
            });
            let positions = Vec::from_iter(steps.map(|step| step.after));
            let ends = self.acknowledgements().naming(*hash).map(|own| own.ends_at);
            let count_began = ends.filter(|end| *end <= sent_at).fold(since, Timestamp::max);
            let requests = schedule.records.manual_escalations().since(*hash, count_began);
            let own = requests
                .filter(|(moved, request)| request.at <= sent_at && positions.contains(&moved.to));
            own.map(|(_, request)| &**request).max_by_key(|request| request.at)
        })
    }

    /// Returns the names of the time intervals that mute a route at `now`. Active intervals that do
    /// not currently apply are prefixed with `not`.
    pub fn intervals_muting(&self, route: RouteId, now: Timestamp) -> Vec<String> {
        let route = self.config.tree.route(route);
        let intervals = &self.config.intervals;
        let active = &route.active_time_intervals;
        let mut names: Vec<String> = Vec::new();
        if !active.is_empty() && intervals.holding(active, now).is_empty() {
            names.extend(active.iter().map(|name| format!("not {name}")));
        }
        let holding = intervals.holding(&route.mute_time_intervals, now);
        names.extend(holding.iter().map(ToString::to_string));
        names
    }

    /// Returns the notification log entry of each integration of a group's receiver.
    pub fn log_entries<'a>(
        &'a self,
        group: &Group,
    ) -> Vec<(IntegrationId, Option<&'a nflog::Entry>)> {
        let keys = self.log_keys(&group.key, &self.config.tree.route(group.route).receiver);
        keys.map(|(integration, key)| (integration, self.nflog.get(&key))).collect()
    }

    /// Returns the log entry of each integration of a receiver, which may be that of a step.
    pub fn receiver_log(
        &self,
        group_key: &Arc<str>,
        name: &Arc<str>,
    ) -> Vec<(IntegrationId, Option<&nflog::Notified>)> {
        self.log_keys(group_key, name).map(|(id, key)| (id, self.nflog.notified(&key))).collect()
    }

    fn log_keys(
        &self,
        group_key: &Arc<str>,
        name: &Arc<str>,
    ) -> impl Iterator<Item = (IntegrationId, nflog::Key)> {
        let receiver = self.config.receiver(name);
        let integrations = receiver.map_or(&[][..], |receiver| &receiver.integrations);
        integrations.iter().map(|integration| {
            let who = IntegrationId { name: integration.name, index: integration.index };
            (who, integration.log_key(group_key, name))
        })
    }

    /// Returns when a group next notifies a receiver of the alert, if nothing changes. Beyond the
    /// forecast, falls back to the group's next repeat unless something can mute or stop it.
    pub fn next_notification(
        &self,
        why: &Explanation<'_>,
        (group, receiver): (&Group, &str),
        forecast: Option<&Forecast>,
    ) -> Option<Timestamp> {
        let route = self.config.tree.route(group.route);
        let mut predicted = forecast.iter().flat_map(|it| &it.first);
        let first = predicted.find(|it| it.group_key == group.key && *it.receiver == *receiver);
        let is_certain = *receiver == *route.receiver
            && !why.muting.is_muted()
            && !why.entry.alert.is_resolved(self.at.wall)
            && route.mute_time_intervals.is_empty()
            && route.active_time_intervals.is_empty();
        let is_beyond = |at: &Timestamp| forecast.is_none_or(|it| *at >= it.until);
        let may_repeat = |at: &Timestamp| {
            let mut members = group.members.iter().filter_map(|id| self.alerts.get(id.0));
            members.any(|member| {
                self.may_page_again(member, self.at.wall)
                    && !self.hand_pages().is_timed(member.nflog_hash)
                    && self.acknowledgements().active(member.nflog_hash, *at).is_none()
            })
        };
        let repeat =
            || self.next_due(group).filter(|at| is_certain && is_beyond(at) && may_repeat(at));
        first.map(|it| it.at).or_else(repeat)
    }

    /// Returns when an unchanged group is notified again: at its first flush after
    /// `repeat_interval` has elapsed for an integration, or at its next flush if it has had none
    /// yet. Returns `None` if it was flushed without a notification.
    ///
    /// This ignores muting, acknowledgements and undelivered notifications, which a forecast
    /// includes.
    pub fn next_due(&self, group: &Group) -> Option<Timestamp> {
        let next = self.wall_at(group.next_flush);
        let route = self.config.tree.route(group.route);
        let times = self.log_entries(group).into_iter().filter_map(|(_, entry)| entry);
        let Some(first) = times.map(|entry| entry.timestamp).min() else {
            return (group.flushes == 0).then_some(next);
        };
        Some(first_tick(next, route.group_interval, first + route.repeat_interval))
    }
}

/// Describes the last notified state of an alert, given its hash in the notification log.
pub(super) fn describe_notified(entry: Option<&nflog::Notified>, hash: u64) -> &'static str {
    match entry {
        None => "nothing yet",
        Some(entry) if entry.firing.binary_search(&hash).is_ok() => "that it fires",
        Some(entry) if entry.resolved.binary_search(&hash).is_ok() => "that it has ended",
        Some(entry) if entry.is_unconfirmed(hash) => "unconfirmed",
        Some(_) => "nothing of this alert",
    }
}
