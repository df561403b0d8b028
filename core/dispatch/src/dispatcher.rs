//! The dispatcher: selects the alerts of a group's flush, and schedules the flushes between its
//! ticks when a silence or a maintenance window ends, or the configuration changes.

mod peer_expiries;
pub mod retries;
mod window_ends;

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{
    event::Event,
    id::{AlertId, GroupId},
    time::{Deadline, Instant, Now, Reason, Timestamp, earliest_of},
};
use campana_config::{Config, Receiver};
use campana_integrations::{Notification, route_labels};
use campana_labels::Labels;
use campana_model::{
    alert::{self, Mark, firing::End},
    group::{FlushInProgress, Group},
    nflog::{
        KeyKind,
        hashes::{has, sorted},
    },
    route::Route,
    silence::{self, Silence},
};

use self::{peer_expiries::PeerExpiries, retries::Retries, window_ends::WindowEnds};
use crate::{
    notification_log::{Cause, NotificationLog},
    pipeline::Flush,
    state::{State, StateRef},
    submission::Submission,
};

/// Builds the notifications of flushes, and tracks the ends of mutes, which trigger flushes.
#[derive(Debug)]
pub struct Dispatcher {
    external_url: Arc<str>,
    flushes_on_unmute: bool,
    /// The unexpired silences, by end time. A changed silence is also listed under its earlier end
    /// times, which have no effect.
    silence_ends: BTreeSet<(Timestamp, silence::Id)>,
    window_ends: WindowEnds,
    peer_expiries: PeerExpiries,
    /// The notifications to retry between two flushes.
    pub retries: Retries,
}

/// Runs the alerts of a group through the muting stages, and stores nothing. A check between two
/// flushes must not forget a mute, whose end brings the next flush forward.
#[inline]
pub fn preview<'a>(
    state: &mut StateRef<'_>,
    log: &NotificationLog,
    config: &'a Config,
    id: GroupId,
    tick: Timestamp,
) -> Flush<'a> {
    let group = state.groups.get(id).expect("the caller flushes it");
    let route = config.tree.route(group.route);
    let key = group.key.clone();
    let alerts = group.members.to_vec();
    mute(state, log, &key, config.receiver(&route.receiver), route, tick, alerts)
}

/// As [`preview`], and stores the result in the alerts and the group.
pub fn select<'a>(
    state: &mut StateRef<'_>,
    log: &NotificationLog,
    config: &'a Config,
    id: GroupId,
    tick: Timestamp,
) -> Flush<'a> {
    let mut flush = preview(state, log, config, id, tick);
    store_mutes(state, id, &mut flush);
    flush
}

/// As [`preview`], for a retry between two flushes. Stores only the new mutes: the retry leaves
/// those alerts out, so the end of their mute must bring the next flush forward.
pub(super) fn select_for_retry(
    state: &mut StateRef<'_>,
    log: &NotificationLog,
    id: GroupId,
) -> Vec<AlertId> {
    let mut flush = preview(state, log, state.config, id, state.now.wall);
    flush.marks.retain(|(_, mark)| *mark == Mark::Suppressed);
    // An empty list would clear the group's stored time intervals.
    if flush.muted_by.as_ref().is_some_and(Vec::is_empty) {
        flush.muted_by = None;
    }
    store_mutes(state, id, &mut flush);
    flush.alerts
}

#[inline]
fn store_mutes(state: &mut StateRef<'_>, id: GroupId, flush: &mut Flush<'_>) {
    state.store_marks(flush);
    if let Some(end) = flush.grace_ends {
        state.groups.schedule_flush(id, state.now.instant + end.since(state.now.wall));
    }
    if let Some(names) = &flush.muted_by
        && state.groups.get(id).is_some_and(|group| *group.muted_by != **names)
    {
        state.groups.get_mut(id).expect("just seen").muted_by = Arc::from(names.as_slice());
    }
}

/// Runs alerts, ascending, through the muting stages, for a group key and its receiver. With
/// `resolve_muted`, a resolved alert that the receiver may consider firing passes them all.
pub(super) fn mute<'r>(
    state: &mut StateRef<'_>,
    log: &NotificationLog,
    group_key: &Arc<str>,
    receiver: Option<&Receiver>,
    route: &'r Route,
    tick: Timestamp,
    alerts: Vec<AlertId>,
) -> Flush<'r> {
    let mut closing = Vec::new();
    if let Some(receiver) = receiver.filter(|receiver| receiver.resolve_muted) {
        let keys = || receiver.log_keys(group_key.clone());
        let closes = |id: &AlertId| {
            let entry = state.alert(*id);
            // While it is pending it would be sent as firing, which muting must prevent.
            entry.alert.is_resolved(state.now.wall)
                && keys().any(|key| log.may_be_firing(&key, entry.nflog_hash))
                && !keys().any(|key| log.backlog(&key).has_page(entry.nflog_hash))
        };
        closing.extend(alerts.iter().copied().filter(closes));
    }
    state.mute(route, tick, alerts, closing)
}

impl Dispatcher {
    /// Creates a dispatcher that tracks no mutes and has no retries yet.
    pub fn new(external_url: Arc<str>, flushes_on_unmute: bool) -> Self {
        Self {
            external_url,
            flushes_on_unmute,
            silence_ends: BTreeSet::new(),
            window_ends: WindowEnds::default(),
            peer_expiries: PeerExpiries::default(),
            retries: Retries::default(),
        }
    }

    /// Returns the record of a flush, with the alerts that leave the group if it succeeds. Alerts
    /// that resolved while muted become unconfirmed, because the receiver is not notified of that.
    pub fn flush_record(
        state: &mut StateRef<'_>,
        log: &mut NotificationLog,
        id: GroupId,
        flush: &Flush<'_>,
    ) -> FlushInProgress {
        let now = state.now.wall;
        let mut resolved = resolved_members(state, id, now);
        if flush.alerts.is_empty() {
            // A time interval can mute even the `closing` alerts. They stay in the group, and their
            // resolutions are sent after the interval.
            resolved.retain(|(id, _)| flush.closing.binary_search(id).is_err());
        }
        let muted =
            resolved.iter().map(|(id, _)| *id).filter(|id| flush.alerts.binary_search(id).is_err());
        let muted: Vec<AlertId> = muted.collect();
        let receiver = state.config.receiver(&flush.route.receiver);
        let integrations = receiver.map_or(&[][..], |receiver| &receiver.integrations);
        let mut held = false;
        if !muted.is_empty() {
            let group_key = state.groups.get(id).expect("the group is flushing").key.clone();
            let keys = integrations
                .iter()
                .map(|integration| integration.log_key(&group_key, &flush.route.receiver));
            let keys: Vec<_> = keys.collect();
            let hashes = sorted(muted.iter().map(|id| state.alert(*id).nflog_hash).collect());
            let is_pending = |hash: &u64| keys.iter().any(|key| log.backlog(key).has_page(*hash));
            // With `resolve_muted`, a muted alert cannot be sent as resolved while it is pending.
            // So its pages are withdrawn and it stays in the group: the next flush can then resolve
            // it at the integrations that got it.
            held = receiver.is_some_and(|receiver| receiver.resolve_muted)
                && hashes.iter().any(is_pending);
            if held {
                for key in &keys {
                    log.apply(now, key, Cause::Withdrawn(&hashes));
                }
                state.groups.schedule_flush(id, state.now.instant + Duration::from_secs(1));
            } else {
                for key in &keys {
                    for &id in &muted {
                        let entry = state.alerts.get_mut(id).expect("members are stored");
                        // If the alert is posted as resolved again, it rejoins its groups, because
                        // it may be unmuted by then.
                        entry.rejoins_when_posted |= log.may_be_firing(key, entry.nflog_hash);
                    }
                    log.reopen(now, key, &hashes);
                }
            }
        }
        FlushInProgress {
            group: id,
            pending: integrations.len() as u32,
            errors: Vec::new(),
            alerts: flush.alerts.len(),
            resolved,
            held,
        }
    }

    /// Returns the notification of an escalation step, with some of the alerts of a group.
    pub fn step_notification(
        &self,
        state: &StateRef<'_>,
        id: GroupId,
        flush: &Flush<'_>,
        receiver: &Receiver,
        alerts: &[AlertId],
    ) -> Submission {
        let group = state.groups.get(id).expect("the group is flushing");
        let notification = Notification {
            receiver: receiver.name.clone(),
            route_labels: group.route_labels.clone(),
            ..self.of_group(state, group, flush, alerts)
        };
        Submission::of_group(id, flush.route, notification)
    }

    #[inline(always)]
    fn of_group(
        &self,
        state: &StateRef<'_>,
        group: &Group,
        flush: &Flush<'_>,
        alerts: &[AlertId],
    ) -> Notification {
        Notification {
            receiver: flush.route.receiver.clone(),
            group_key: group.key.clone(),
            aggregation: Some(flush.route.aggregation),
            group_labels: group.labels.clone(),
            route_labels: Labels::empty(),
            alerts: state.copy(alerts),
            external_url: self.external_url.clone(),
            tick: flush.tick,
            flush: group.flushes,
        }
    }

    /// Returns the notification of a flush. `failed` gets the route labels that did not render.
    pub fn notification(
        &self,
        state: &mut StateRef<'_>,
        id: GroupId,
        flush: &Flush<'_>,
        failed: &mut Vec<Event>,
    ) -> Submission {
        let group = state.groups.get(id).expect("the group is flushing");
        let route = flush.route;
        let mut notification = self.of_group(state, group, flush, &flush.alerts);
        let templates = state.config.template_set();
        // Muted alerts count too, so that a silence does not move a group to another channel.
        let lacks_alerts = flush.alerts.len() < group.members.len()
            && route.labels.values().any(|value| route_labels::is_template(value));
        let whole = lacks_alerts.then(|| self.of_group(state, group, flush, &group.members));
        let render = |notification| {
            route_labels::render(&route.labels, notification, &templates, state.now.wall)
        };
        let (mut labels, mut errors) = render(whole.as_ref().unwrap_or(&notification));
        // Muted alerts must not push a label over its limits, because it may name the destination.
        // So a label that failed gets the value that it has with the unmuted alerts alone.
        if lacks_alerts && !errors.is_empty() {
            let (unmuted_labels, _) = render(&notification);
            labels = route_labels::fill(&labels, &errors, &unmuted_labels);
            errors.retain(|(name, _)| labels.get(name).is_none());
        }
        for (label, err) in errors {
            failed.push(Event::RouteLabelFailed { group_key: group.key.clone(), label, err });
        }
        if group.route_labels != labels {
            state.groups.get_mut(id).expect("just seen").route_labels = labels.clone();
        }
        notification.route_labels = labels;
        Submission::of_group(id, route, notification)
    }

    /// Records when a silence expires.
    pub fn track_silence(&mut self, silence: &Silence) {
        self.silence_ends.insert((silence.ends_at, silence.id.clone()));
    }

    /// As [`track_silence`](Self::track_silence), for a silence from a peer.
    pub fn track_peer_silence(&mut self, now: Instant, silence: &Silence) {
        self.track_silence(silence);
        self.peer_expiries.on_merged(now, silence);
    }

    /// Takes the silences that have just `ended`, and returns those whose end takes effect now.
    #[inline]
    pub fn settle_ends(&mut self, now: Instant, mut ended: Vec<Arc<Silence>>) -> Vec<Arc<Silence>> {
        if !ended.is_empty() || self.peer_expiries.next_at().is_some() {
            self.peer_expiries.delay(now, &mut ended);
        }
        ended
    }

    /// Returns the base URL for the links in notifications.
    pub const fn external_url(&self) -> &Arc<str> {
        &self.external_url
    }

    /// Returns whether an expired silence triggers a flush (`--dispatch.flush-on-unmute`).
    pub const fn flushes_on_unmute(&self) -> bool {
        self.flushes_on_unmute
    }

    /// Returns when the next silence expires, or a maintenance window starts or ends.
    pub fn deadline(&self, now: Now) -> Option<Deadline> {
        let delayed = earliest_of([self.peer_expiries.next_at(), self.retries.next_at()]);
        let delayed = delayed.map(|at| Deadline { at, reason: Reason::Group });
        earliest_of([delayed, self.window_ends.deadline(now), self.silence_deadline(now)])
    }

    /// Returns when the next silence expires.
    pub fn silence_deadline(&self, now: Now) -> Option<Deadline> {
        let (end, _) = self.silence_ends.first()?;
        Some(Deadline { at: now.instant + end.since(now.wall), reason: Reason::Group })
    }

    /// Takes the silences that have expired, among the next `count`, and one silence for each
    /// maintenance window that has ended.
    pub fn take_expired(
        &mut self,
        now: Timestamp,
        state: &State,
        count: usize,
    ) -> Vec<Arc<Silence>> {
        let mut expired = Vec::new();
        for _ in 0..count {
            if self.silence_ends.first().is_none_or(|(end, _)| *end > now) {
                break;
            }
            let (end, id) = self.silence_ends.pop_first().expect("just seen");
            if let Some(silence) = state.silences().table().get(&id.0)
                && silence.ends_at == end
            {
                expired.push(silence.clone());
            }
        }
        self.window_ends.take_ended(now, state.config(), &mut expired);
        expired
    }

    /// Flushes the groups of an alert whose mute has ended, if a flush has left it out.
    pub fn flush_unmuted(&self, state: &mut StateRef<'_>, id: AlertId) {
        let entry = state.alerts.get(id).expect("the caller has seen it");
        if self.flushes_on_unmute && entry.mark == Mark::Suppressed {
            for route in entry.routes.iter().map(|route| state.config.tree.route(*route)) {
                state.groups.hasten(state.now.instant, route, &entry.alert.labels);
            }
        }
    }

    /// Flushes a group after a reload if its receiver is among the `changed` ones or something was
    /// muted at its last flush. Returns whether its next tick moved, for a shorter interval.
    pub fn reconfigure(
        state: &mut StateRef<'_>,
        id: GroupId,
        changed: &BTreeSet<Arc<str>>,
    ) -> bool {
        let Some(group) = state.groups.get(id) else { return false };
        let route = state.config.tree.route(group.route);
        let is_muted = |id: &AlertId| state.alert(*id).mark == Mark::Suppressed;
        if changed.contains(&route.receiver)
            || !group.muted_by.is_empty()
            || group.members.iter().any(is_muted)
        {
            state.groups.schedule_flush(id, state.now.instant);
        }
        state.groups.put_forward(state.now.instant, id, route)
    }

    /// Tracks the ends of all silences and maintenance windows.
    pub fn start(&mut self, now: Timestamp, state: &State) {
        self.window_ends.recheck(now, state.config());
        let table = state.silences().table();
        for silence in table.iter().filter(|silence| silence.ends_at > now) {
            self.track_silence(silence);
        }
    }

    /// Stops tracking the ends of the silences that `is_wanted` rejects.
    pub fn retain_silences(&mut self, is_wanted: impl Fn(&str) -> bool) {
        self.silence_ends.retain(|(_, id)| is_wanted(&id.0));
    }

    /// Removes the ends of silences that were changed or removed, which can be years ahead.
    pub fn sweep(&mut self, state: &State) {
        let table = state.silences().table();
        // The scan is worthwhile only if many of the ends are obsolete.
        if self.silence_ends.len() > 2 * table.len() {
            self.silence_ends.retain(|(end, id)| {
                table.get(&id.0).is_some_and(|silence| silence.ends_at == *end)
            });
        }
        self.peer_expiries.sweep(|id| table.get(&id.0).is_some());
        self.retries.sweep(|key| {
            state.config().integration(key).is_some()
                && (state.groups().has_key(&key.group_key) || key.kind() == KeyKind::Digest)
        });
    }

    /// Applies a reload.
    pub fn configure(&mut self, now: Timestamp, config: &Config) {
        self.window_ends.recheck(now, config);
    }
}

/// Closes the entries from before this process for a new group, if their alerts have expired: every
/// member that knew those alerts may have lost them. That takes a whole validity period since the
/// start. A peer that does still have such an alert sends it once more.
pub fn close_forgotten(state: &StateRef<'_>, log: &mut NotificationLog, id: GroupId) {
    let Some(group) = state.groups.get(id).filter(|group| group.flushes == 1) else { return };
    let now = state.now.wall;
    let since = state.downtime.resumed_at();
    let route = state.config.tree.route(group.route);
    let is_new = |entry: &alert::Entry| {
        let alert = &entry.alert;
        // Without a start from the sender, the group's creation shows when the posts began.
        !alert.is_resolved(now)
            && End::before(alert, since).is_some()
            && since + alert.ends_at.at.since(alert.updated_at) + route.group_wait <= now
    };
    let members = group.members.iter().map(|id| state.alert(*id));
    if !members.clone().all(is_new) {
        return;
    }
    // The validity period of any other alert is unknown.
    let has_waited = since + state.config.resolve_timeout <= now;
    let own = sorted(members.map(|entry| entry.nflog_hash).collect());
    for key in log.used_keys(state.config, route, group.key.clone()) {
        let Some(entry) = log.get(&key) else { continue };
        let old = entry.firing.iter().copied().filter(|hash| entry.last_fired(*hash) < Some(since));
        let expired: Vec<u64> = old.filter(|hash| has_waited || has(&own, *hash)).collect();
        log.mark_unconfirmed(now, &key, &expired);
    }
}

/// Returns the alerts of a group that are resolved `at` a time, with their last post times.
#[inline]
pub fn resolved_members(
    state: &StateRef<'_>,
    id: GroupId,
    at: Timestamp,
) -> Vec<(AlertId, Timestamp)> {
    let members = state.members(id).iter().map(|&id| (id, &state.alert(id).alert));
    let resolved = members.filter(|(_, alert)| alert.is_resolved(at));
    resolved.map(|(id, alert)| (id, alert.updated_at)).collect()
}
