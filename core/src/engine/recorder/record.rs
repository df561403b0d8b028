//! The mapping from observations to recorded events.

use alloc::{format, vec::Vec};

use campana_base::{
    event::SilenceChange,
    id::{AlertId, FlushId, GroupId},
};
use campana_config::build::Build;
use campana_dispatch::{
    delivery::{End, Finished, Plan},
    pipeline::Flush,
};
use campana_integrations::{NotificationAlert, data};
use campana_model::{
    alert::{Entry, Mark},
    group::{FlushResult, Group},
    inhibit,
    nflog::{Reason, hashes::has},
    silence::{self, Id},
};
use campana_snapshot::metrics::Suppressed;

use super::{
    GroupName, Recorder,
    fragments::Muter,
    json::{self, Format, Json},
    line::{Kind, kind},
};
use crate::engine::observation::{Observation, ObserverContext};

const STARTUP: Kind = kind("alertmanager_startup_event", "alertmanagerStartupEvent");
const SHUTDOWN: Kind = kind("alertmanager_shutdown_event", "alertmanagerShutdownEvent");
const ALERT_CREATED: Kind = kind("alert_created", "alertCreated");
const ALERT_RESOLVED: Kind = kind("alert_resolved", "alertResolved");
const ALERT_GROUPED: Kind = kind("alert_grouped", "alertGrouped");
const NOTIFICATION: Kind = kind("notification", "notification");
const SILENCE_CREATED: Kind = kind("silence_created", "silenceCreated");
const SILENCE_UPDATED: Kind = kind("silence_updated", "silenceUpdated");
const SILENCE_MUTED: Kind = kind("silence_muted_alert", "silenceMutedAlert");
const INHIBITION_MUTED: Kind = kind("inhibition_muted_alert", "inhibitionMutedAlert");

impl Recorder {
    /// Records the startup event.
    fn write_start(&mut self, cx: &ObserverContext<'_>) {
        let build = Build::this();
        let go = build.language;
        let platform = build.platform();
        let user = build.user;
        let date = build.date;
        let tags = build.tags;
        let context =
            format!("(go={go}, platform={platform}, user={user}, date={date}, tags={tags})");
        self.record(cx, STARTUP, |json| {
            json.text("version", build.compatible);
            json.text("buildContext", &context);
        });
    }

    /// Records the event for an observation, if there is one.
    pub(in crate::engine) fn observe(
        &mut self,
        cx: &ObserverContext<'_>,
        observation: &Observation<'_>,
    ) {
        match observation {
            Observation::FlushStarted { flush_id, flush, .. } => {
                self.keep_muted(cx, *flush_id, flush)
            }
            Observation::FlushEnded(Some(flush_id), _) => drop(self.muted.remove(flush_id)),
            // A reload removes groups without ending their flushes.
            Observation::Configured(_) => {
                self.muted.retain(|id, _| cx.groups.flush_in_progress(*id).is_some())
            }
            // Two changes can have the same time.
            Observation::SilenceChanged(..) => self.fragments.clear(),
            // From now on, events do not wait for a batch to fill.
            Observation::Stopping => self.is_shutting_down = true,
            _ => {}
        }
        if !self.is_open() {
            return;
        }
        match observation {
            Observation::Started => self.write_start(cx),
            Observation::Stopping => self.record(cx, SHUTDOWN, |_| {}),
            Observation::Created(id) => self.write_created(cx, *id),
            Observation::Grouped(id) => self.write_grouped(cx, *id),
            Observation::Muted { flush, .. } => self.write_muted(cx, flush),
            Observation::Finished(finished) => {
                let Plan { integration, notification, .. } = &finished.plan;
                // Without `send_resolved`, a resolution counts as delivered without a request.
                if let End::Delivered(reason) = finished.end
                    && integration.sent_alerts(notification).next().is_some()
                {
                    self.write_notification(cx, finished, reason);
                }
            }
            Observation::FlushEnded(_, flush_result) => self.write_resolved(cx, flush_result),
            Observation::SilenceChanged(id, SilenceChange::Create) => {
                self.write_silence(cx, SILENCE_CREATED, id);
            }
            Observation::SilenceChanged(id, SilenceChange::Update) => {
                self.write_silence(cx, SILENCE_UPDATED, id);
            }
            _ => {}
        }
    }

    /// Records a new alert.
    fn write_created(&mut self, cx: &ObserverContext<'_>, id: AlertId) {
        let Some(entry) = cx.alerts.get(id).cloned() else { return };
        let resolved = entry.alert.is_resolved(cx.now.wall);
        self.record(cx, ALERT_CREATED, |json| {
            json.member("alert", |json| json.alert(&entry.alert, entry.fingerprint, resolved));
        });
    }

    /// Records that an alert was posted to each of its groups.
    fn write_grouped(&mut self, cx: &ObserverContext<'_>, id: AlertId) {
        let Some(entry) = cx.alerts.get(id).cloned() else { return };
        let config = cx.config;
        for &route in &*entry.routes {
            let route = config.tree.route(route);
            let labels = route.group_labels(&entry.alert.labels);
            let key = route.group_key(&labels);
            let write = |json: &mut Json| json.group(&key, &labels, &route.receiver);
            self.write_group_event(cx, ALERT_GROUPED, &entry, write);
        }
    }

    /// Records an event about an alert in a group.
    fn write_group_event(
        &mut self,
        cx: &ObserverContext<'_>,
        kind: Kind,
        entry: &Entry,
        group: impl FnOnce(&mut Json),
    ) {
        let resolved = entry.alert.is_resolved(cx.now.wall);
        self.record(cx, kind, |json| {
            json.member("alert", |json| {
                json.identity(entry.nflog_hash, entry.fingerprint);
                json.member("details", |json| {
                    json.alert(&entry.alert, entry.fingerprint, resolved);
                });
            });
            json.member("groupInfo", group);
        });
    }

    /// Records that alerts left a group after their resolution was sent.
    fn write_resolved(&mut self, cx: &ObserverContext<'_>, flush_result: &FlushResult) {
        let group: Option<Group> = flush_result.gone.clone();
        let Some(group) = group.or_else(|| cx.groups.get(flush_result.flight.group).cloned())
        else {
            return;
        };
        let receiver = cx.config.tree.route(group.route).receiver.clone();
        for &id in &flush_result.left {
            let Some(entry) = cx.alerts.get(id).cloned() else { continue };
            let write = |json: &mut Json| json.group(&group.key, &group.labels, &receiver);
            self.write_group_event(cx, ALERT_RESOLVED, &entry, write);
        }
        if flush_result.gone.is_some() {
            self.names.remove(&flush_result.flight.group);
        }
    }

    /// Records a silence that was created or updated.
    fn write_silence(&mut self, cx: &ObserverContext<'_>, kind: Kind, id: &Id) {
        let table = cx.silences.table();
        let Some(silence) = table.get(&id.0) else { return };
        self.record(cx, kind, |json| json.silence(silence));
    }

    /// Records each inhibition and each silence that muted an alert of a flush.
    fn write_muted(&mut self, cx: &ObserverContext<'_>, flush: &Flush<'_>) {
        let index = cx.inhibitor.index();
        let silences = cx.silences.table();
        let alerts = cx.alerts.snapshot();
        let is_live = |id: AlertId| {
            alerts.get(id.0).is_some_and(|source| !source.alert.is_resolved(cx.now.wall))
        };
        let mut scratch = inhibit::Scratch::default();
        let mut ids = Vec::new();
        let mut query = index.query(is_live, &mut scratch);
        for &(id, _) in flush.marks.iter().filter(|(_, mark)| *mark == Mark::Suppressed) {
            let Some(entry) = alerts.get(id.0) else { continue };
            let labels = &entry.alert.labels;
            let fingerprint = entry.fingerprint;
            if let Some(by) = query.inhibited_by(labels) {
                let source = alerts.get(by.source.0).map_or(0, |entry| entry.fingerprint.0);
                if self.drops(INHIBITION_MUTED) {
                    continue;
                }
                let rule = by.rule as usize;
                let encode = || Json::fragment(self.format, |json| json.rule(&index.rules()[rule]));
                let fragment = self.fragments.of(Muter::Rule(rule), encode);
                self.record(cx, INHIBITION_MUTED, |json| {
                    json.insert(fragment);
                    json.muted(labels, fingerprint);
                    json.texts("inhibitingFingerprints", [&*format!("{source}")]);
                });
                continue;
            }
            silences.alert_silenced_by(
                entry,
                cx.now.wall,
                &mut silence::Scratch::default(),
                &mut ids,
            );
            for silence in ids.iter().filter_map(|id| silences.get(&id.0)) {
                if self.drops(SILENCE_MUTED) {
                    continue;
                }
                let muter =
                    Muter::Silence { id: silence.id.0.clone(), updated_at: silence.updated_at };
                let encode = || Json::fragment(self.format, |json| json.silence(silence));
                let fragment = self.fragments.of(muter, encode);
                self.record(cx, SILENCE_MUTED, |json| {
                    json.insert(fragment);
                    json.muted(labels, fingerprint);
                });
            }
        }
    }

    /// Stores the muted alerts of a flush, for the events of its notifications.
    /// The inhibited ones come first, and then the silenced ones.
    fn keep_muted(&mut self, cx: &ObserverContext<'_>, id: FlushId, flush: &Flush<'_>) {
        let muted = flush.marks.iter().filter(|(_, mark)| *mark == Mark::Suppressed);
        let copy = |entry: &Entry| {
            NotificationAlert::new(
                entry.alert.clone(),
                entry.fingerprint,
                entry.nflog_hash,
                cx.now.wall,
            )
        };
        let mut muted = Vec::from_iter(muted.filter_map(|(id, _)| cx.alerts.get(*id)).map(copy));
        let inhibition = flush.muted.iter().find(|(by, _)| *by == Suppressed::Inhibition);
        let count = inhibition.map_or(0, |(_, count)| muted.len().min(*count));
        let (inhibited, silenced) = muted.split_at_mut(count);
        for part in [inhibited, silenced] {
            part.sort_by(|a, b| data::cmp_alerts(&a.alert.labels, &b.alert.labels));
        }
        self.muted.insert(id, muted.into());
    }

    /// Records a notification that was delivered.
    fn write_notification(
        &mut self,
        cx: &ObserverContext<'_>,
        finished: &Finished,
        reason: Reason,
    ) {
        let plan = &finished.plan;
        let Some(id) = group_of(cx, plan) else { return };
        let Some(group) = cx.groups.get(id).cloned() else { return };
        let name = match self.names.get(&id) {
            Some(known) if known.key == group.key => known.uuid,
            _ => self.nonces.next_uuid(),
        };
        self.names.insert(id, GroupName { key: group.key.clone(), uuid: name });
        let muted =
            group.flight.and_then(|flush| self.muted.get(&flush)).cloned().unwrap_or_default();
        let config = cx.config;
        let matchers = &config.tree.route(group.route).matchers;
        let notification = &plan.notification;
        let integration = &plan.integration;
        let mut unmuted = Vec::from_iter(&*notification.alerts);
        unmuted.sort_by(|a, b| data::cmp_alerts(&a.alert.labels, &b.alert.labels));
        let unmuted = unmuted.iter().copied();
        // A mute can end before a retry.
        let muted = muted.iter().filter(|alert| {
            !has(&plan.hashes.firing, alert.hash) && !has(&plan.hashes.resolved, alert.hash)
        });
        let detailed: Vec<&NotificationAlert> = match self.format {
            Format::V1 => unmuted
                .clone()
                .filter(|alert| integration.send_resolved || !alert.resolved)
                .collect(),
            Format::V2 => unmuted.clone().chain(muted.clone()).collect(),
        };
        self.record(cx, NOTIFICATION, |json| {
            json.list("alerts", detailed, |json, copy| {
                json.identity(copy.hash, copy.fingerprint);
                json.member("details", |json| {
                    json.alert(&copy.alert, copy.fingerprint, copy.resolved)
                });
            });
            json.identities("firingAlerts", unmuted.clone().filter(|alert| !alert.resolved));
            json.identities("resolvedAlerts", unmuted.filter(|alert| alert.resolved));
            json.identities("mutedAlerts", muted);
            json.member("groupInfo", |json| {
                let key = &notification.group_key;
                let labels = &notification.group_labels;
                json.group(key, labels, &notification.receiver);
                json.matchers("matchers", matchers.iter());
                json.text("groupUuid", &format!("{name}"));
            });
            json.duration("repeatInterval", plan.repeat_interval);
            json.text("reason", json::reason(reason));
            json.number("flushId", notification.flush);
            json.member("integration", |json| {
                json.text("name", integration.name);
                json.number("index", u64::from(integration.index));
            });
        });
    }
}

/// Returns the group of a notification. A step, a retry, or a flush while an earlier one still
/// waits for another integration, has no flush in progress. A fallback digest has no group.
fn group_of(cx: &ObserverContext<'_>, plan: &Plan) -> Option<GroupId> {
    if let Some(flush) = cx.groups.flush_in_progress(plan.flight) {
        return Some(flush.group);
    }
    let first = plan.notification.alerts.first()?;
    let entry = cx.alerts.get(cx.alerts.find_hashed(first.fingerprint, first.hash)?)?;
    let routes = entry.routes.iter().map(|route| cx.config.tree.route(*route));
    routes
        .filter_map(|route| cx.groups.look_up(route, &entry.alert.labels))
        .find(|id| cx.groups.get(*id).is_some_and(|group| group.key == plan.notification.group_key))
}
