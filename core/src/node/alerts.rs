//! Ingestion: moves posted alerts into the store, the inhibitor and the groups.

use alloc::{string::ToString as _, vec::Vec};

use core::ops::Range;

use super::{Node, Output, notification_log::is_outside, observation::Observation, storage::Ack};
use crate::{
    alert::{self, AlertBatch, Change, Rejected, Upserted},
    api::Reply,
    event::Event,
    group::Placed,
    id::{AlertId, CallId, GroupId},
    time::{Now, Timestamp},
};

impl Node {
    /// Stores the valid alerts of a batch and replies with the errors of the others.
    pub(super) fn post_alerts(&mut self, now: Now, call: CallId, batch: &AlertBatch) {
        let mut errors = Vec::new();
        let resolve_timeout = self.config.resolve_timeout;
        let is_recorded = self.observers.recorder.as_ref().is_some_and(|it| it.is_open());
        let mut firing = 0;
        let mut waits = false;
        let mut known = core::mem::take(&mut self.scratch.known);
        self.alerts.find_all(batch, &mut known);
        let mut repeated = Vec::new();
        for (posted, &known) in batch.iter().zip(&known) {
            let ends_at = posted.ends_at.filter(|end| !end.at.is_zero());
            if ends_at.is_none_or(|end| end.at > now.wall) {
                firing += 1;
            }
            let times = alert::times(posted.starts_at, posted.ends_at, resolve_timeout, now.wall);
            let times = match (times, posted.invalid) {
                (Ok(times), None) => times,
                (Err(error), _) | (_, Some(error)) => {
                    errors.push(error.to_string());
                    continue;
                }
            };
            let fires = times.1.at > now.wall;
            let old = known.and_then(|id| self.alerts.get(id));
            let was_resolved = old.is_some_and(|it| it.alert.is_resolved(now.wall));
            // Whether a known alert fires again, or is posted for the first time since the start.
            let refires = fires && was_resolved;
            let is_first = fires && old.is_some_and(|it| it.restored.is_unconfirmed);
            // The start of an alert that was posted before in this run of the process.
            let renewed = old.filter(|it| it.alert.updated_at >= self.downtime.resumed_at);
            let renewed_start = renewed.map(|it| it.alert.starts_at.at);
            if was_resolved {
                self.record_expiry(now, known);
            }
            if fires && !repeated.is_empty() && (refires || known.is_none()) {
                core::mem::take(&mut repeated).into_iter().for_each(|id| self.rejoin(now, id));
            }
            self.downtime.track_expiry(now.wall, times.1.at);
            match self.alerts.upsert_found(known, &posted, times, now.wall) {
                Ok(Upserted::Known(id, change)) => {
                    self.storage.note_alert(now.instant, id, change);
                    waits |= self.storage.holds_up(id);
                    if change == Change::Life {
                        self.record_alert(now, id);
                    }
                    if fires && !refires && (renewed_start.is_none() || change == Change::Life) {
                        self.record_post(now, id, &posted, renewed_start);
                    }
                    match posted.starts_at {
                        Some(start) if refires => self.check_refired_episode(now, id, start.at),
                        Some(start) if is_first => self.check_restored_episode(now, id, start.at),
                        _ => {}
                    }
                    if self.regrouping.is_some() {
                        self.complete_later(id);
                    } else {
                        self.complete(now, id);
                        // Alertmanager creates a group for a repeated resolution and flushes it at
                        // once. That affects only a new alert later in the same post.
                        if !fires && self.alerts.get(id).is_some_and(|it| it.groups == 0) {
                            repeated.push(id);
                        }
                        if refires || is_first {
                            self.align_groups(now, id, times.0.at, refires);
                        }
                    }
                    if is_recorded {
                        self.report(now, &Observation::Grouped(id));
                    }
                }
                Ok(Upserted::New(id)) => {
                    self.storage.note_alert(now.instant, id, Change::Life);
                    waits = true;
                    if fires {
                        self.record_alert(now, id);
                    } else {
                        // The alert may be older than this process, and it makes its group wait.
                        self.record_repeated_resolution(now, id);
                    }
                    if is_recorded {
                        self.report(now, &Observation::Created(id));
                    }
                    self.admit(now, id);
                    if is_recorded {
                        self.report(now, &Observation::Grouped(id));
                    }
                }
                Err(Rejected::NameLimit { max }) => self.reject(now, &posted, max),
            }
        }
        self.scratch.known = known;
        let ended = batch.len() as u64 - firing;
        self.report(now, &Observation::Posted { firing, ended, errors: &errors });
        let reply = Reply::AlertsPosted(errors);
        if waits {
            self.acknowledge_when_durable(Ack::Reply(call, reply, "the alerts were accepted"));
        } else {
            self.outputs.push_back(Output::Reply(call, reply));
        }
    }

    /// Computes the routes of an alert.
    pub(super) fn find_routes(&mut self, id: AlertId) {
        let entry = self.alerts.get_mut(id).expect("the caller stored it");
        self.scratch.routes.clear();
        self.config.tree.matches(&entry.alert.labels, &mut self.scratch.routes);
        entry.routes = self.route_lists.share(&self.scratch.routes);
    }

    /// Adds an alert to each of its groups that does not contain it yet.
    pub(super) fn place(&mut self, now: Now, id: AlertId) {
        self.place_with(now, id, Self::note_group);
    }

    /// Like [`place`](Self::place), and calls `made` for each group that is created.
    pub(super) fn place_with(
        &mut self,
        now: Now,
        id: AlertId,
        made: impl Fn(&mut Self, Now, GroupId),
    ) {
        let entry = self.alerts.get(id).expect("the caller stored it");
        let routes = entry.routes.clone();
        let labels = entry.alert.labels.clone();
        let (starts_at, fires) = (entry.alert.starts_at.at, !entry.alert.is_resolved(now.wall));
        for &route in &*routes {
            let route = self.config.tree.route(route);
            match self.groups.place(now, route, id, &labels, starts_at) {
                Placed::Stayed(_) => continue,
                Placed::Joined(group) if fires => {
                    self.groups.align(now, group, route, starts_at, true)
                }
                Placed::Joined(_) => {}
                Placed::Made(group) => {
                    let group_key = self.groups.get(group).expect("just made").key.clone();
                    self.log(Event::GroupCreated { group_key });
                    made(self, now, group);
                }
            }
            self.alerts.get_mut(id).expect("seen above").groups += 1;
        }
    }

    /// Makes the restored groups of a posted alert flush no later than Alertmanager's would.
    fn align_groups(&mut self, now: Now, id: AlertId, starts_at: Timestamp, is_new: bool) {
        let entry = self.alerts.get(id).expect("just found");
        for route in entry.routes.iter().map(|&route| self.config.tree.route(route)) {
            if let Some(group) = self.groups.find(route, &entry.alert.labels) {
                self.groups.align(now, group, route, starts_at, is_new);
            }
        }
    }

    /// Brings the resolved alerts at these indexes back into their groups if a receiver may
    /// consider them firing.
    pub(super) fn recall(&mut self, now: Now, indexes: Range<u32>) {
        for id in indexes.map(AlertId) {
            let Some(entry) = self.alerts.get(id) else { continue };
            if is_outside(now.wall, entry) && self.nflog.is_open_anywhere(&self.config, entry) {
                self.place(now, id);
            }
        }
    }

    fn admit(&mut self, now: Now, id: AlertId) {
        let labels = &self.alerts.get(id).expect("just stored").alert.labels;
        self.inhibitor.on_alert(id, labels);
        self.find_routes(id);
        if !self.place_later(id) {
            self.place(now, id);
        }
    }

    /// Returns a known alert to the groups that it left when it resolved, if it fires again or a
    /// receiver has not been notified of its resolution. In the steady state this is one
    /// comparison.
    pub(super) fn complete(&mut self, now: Now, id: AlertId) {
        let entry = self.alerts.get(id).expect("just found");
        if (entry.groups as usize) < entry.routes.len() {
            let is_news = entry.is_unheard
                || !entry.alert.is_resolved(now.wall)
                || self.nflog.is_open_anywhere(&self.config, entry);
            if is_news {
                self.rejoin(now, id);
            }
        }
    }

    pub(super) fn rejoin(&mut self, now: Now, id: AlertId) {
        self.alerts.get_mut(id).expect("it was just posted").is_unheard = false;
        self.record_repeated_resolution(now, id);
        self.place(now, id);
    }

    /// Forces a notification for a new episode of a restored alert that the log lists as firing, if
    /// the last run may have sent its resolution without recording it. Peers would have that
    /// record.
    fn check_restored_episode(&mut self, now: Now, id: AlertId, starts_at: Timestamp) {
        let is_alone = self.cluster.as_ref().is_none_or(|cluster| cluster.member_count() <= 1);
        if is_alone && self.downtime.may_have_lost_resolution(starts_at) {
            let entry = self.alerts.get(id).expect("it was just posted");
            self.nflog.mark_earlier_episode_unconfirmed(
                now.wall,
                &self.config,
                entry,
                starts_at,
                |_| true,
            );
            self.publish_log(now);
        }
    }

    /// Forces a notification for an alert that fires again while the log lists it as firing, if an
    /// unreachable peer may have sent its resolution.
    fn check_refired_episode(&mut self, now: Now, id: AlertId, starts_at: Timestamp) {
        let Some(cluster) = self.cluster.as_ref().filter(|it| it.has_company()) else { return };
        let has_gap = |since| !cluster.have_stayed(now.instant.before(now.wall.since(since)));
        let entry = self.alerts.get(id).expect("it was just posted");
        self.nflog.mark_earlier_episode_unconfirmed(
            now.wall,
            &self.config,
            entry,
            starts_at,
            has_gap,
        );
        self.publish_log(now);
    }

    fn reject(&mut self, now: Now, posted: &alert::PostedRef<'_>, max: usize) {
        let labels = crate::label::Labels::from_packed(posted.labels);
        let alertname = labels.get("alertname").unwrap_or_default();
        self.report(now, &Observation::Limited { alertname, max });
    }
}
