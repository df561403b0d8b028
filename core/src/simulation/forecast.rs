//! Forecasts for an alert and for a silence that is being written: the groups concerned continue on
//! virtual time in a fork of the node, with receivers that accept everything.

use alloc::{boxed::Box, collections::BTreeSet, string::ToString as _, sync::Arc, vec::Vec};
use core::{cmp::Reverse, time::Duration};

use campana_base::{
    cow_slab::Slab,
    event::Event,
    id::{AlertId, CallId, GroupId},
    time::{Now, Stamp, Timestamp, earliest},
};
use campana_config::settings::Settings;
use campana_model::{
    alert::{Alert, AlertBatch, Entry},
    decision_log::IntegrationId,
    group::Group,
    nflog::KeyKind,
    page_label::is_page,
    silence::{self, Draft},
};
use campana_snapshot::{
    Scratch, View,
    forecast::{FORECAST_HORIZON, FORECAST_ITEMS_MAX, Forecast, ForecastSubject, STEP_REASON},
    request::Request,
};

use super::{
    ForecastNotification, RecordingReceivers,
    run::{Run, World},
    simulation_settings, with_logging_integrations,
};
use crate::engine::{Engine, Input, Output};

/// The maximum number of timer events that a forecast simulates per group. The forecast then ends
/// early, and says until when it is valid.
#[doc(hidden)]
pub const FORECAST_STOPS: usize = 2000;

/// The maximum number of alerts in the groups of a forecast. Beyond it, nothing is predicted.
#[doc(hidden)]
pub const FORECAST_ALERTS_MAX: usize = 20_000;

/// A time that no forecast reaches.
const FOREVER: Duration = Duration::from_secs(10 * 366 * 86_400);

/// The maximum work of one run, in alerts flushed.
const WORK_MAX: u64 = 640_000;

/// The work of a flush itself, in the same unit.
const FLUSH_WORK: u64 = 16;

/// The alerts that a forecast is about, and their groups.
struct Subject<'a> {
    view: &'a View,
    /// Their hashes in the notification log.
    hashes: BTreeSet<u64>,
    groups: Vec<&'a Group>,
}

/// The result of one run.
struct Outcome {
    /// The notifications that have an alert of the subject.
    sent: Vec<ForecastNotification>,
    /// The time up to which that list is complete.
    until: Timestamp,
}

/// Receivers that accept everything, and the work done so far.
#[derive(Default)]
struct Metered {
    receivers: RecordingReceivers,
    work: u64,
    /// The escalation steps that were delivered: time, receiver and group key.
    steps: BTreeSet<(Timestamp, Arc<str>, Arc<str>)>,
}

impl Metered {
    /// Returns the notifications since the last call. A step is named as the reason of its own.
    fn take_sent(&mut self) -> Vec<ForecastNotification> {
        let (mut sent, steps) =
            (core::mem::take(&mut self.receivers.told), core::mem::take(&mut self.steps));
        // A fallback's digest spans groups that the fork lacks, whose alerts would look resolved.
        sent.retain(|notification| KeyKind::of(&notification.group_key) != KeyKind::Digest);
        for it in sent.iter_mut().filter(|it| it.firing > 0 && !steps.is_empty()) {
            if steps.contains(&(it.at, it.receiver.clone(), it.group_key.clone())) {
                it.reason = STEP_REASON.into();
            }
        }
        sent
    }
}

impl World for Metered {
    fn carry_out(&mut self, now: Now, output: Output) -> Option<Input> {
        if let Output::Log(Event::GroupFlushing { alerts, .. }) = &output {
            self.work += FLUSH_WORK + alerts;
        }
        if let Output::Log(Event::Escalated { group_key, receiver }) = &output {
            self.steps.insert((now.wall, receiver.clone(), group_key.clone()));
        }
        self.receivers.carry_out(now, output)
    }
}

/// Returns the forecast for an alert or a silence.
pub fn make_forecast(view: &Arc<View>, now: Timestamp, ahead: ForecastSubject<'_>) -> Forecast {
    // The view shows the node's last turn, and nothing has happened since.
    let idle = now.since(view.at.wall);
    let at = Now { instant: view.at.instant + idle, wall: view.at.wall + idle };
    let view = &View { at, ..(**view).clone() };
    match ahead {
        ForecastSubject::Alert(id) => alert(view, id),
        ForecastSubject::Silence(draft) => silence(view, draft),
    }
}

fn alert(view: &View, id: AlertId) -> Forecast {
    let Some(entry) = view.alerts.get(id.0) else { return Forecast::default() };
    let (subject, now) = (Subject::new(view, &BTreeSet::from([id])), view.at.wall);
    let end = now + FORECAST_HORIZON;
    let stays = subject.run(None, end, FORECAST_ITEMS_MAX);
    let resolve = resolution(&entry.alert, now.min(entry.alert.ends_at.at));
    let ends = subject.run(Some(resolve), end, FORECAST_ITEMS_MAX);
    let until = stays.until.min(ends.until);
    Forecast { alerts: 1, until, first: stays.before(until), second: ends.before(until) }
}

/// Returns the post that resolves an alert `at` a time.
fn resolution(alert: &Alert, at: Timestamp) -> Request {
    // An alert that was posted with an end only also starts at that time.
    let starts_at = Stamp::utc(at.min(alert.starts_at.at));
    Request::PostAlerts(AlertBatch::of(alert, (Some(starts_at), Some(Stamp::utc(at)))))
}

fn silence(view: &View, draft: &Draft) -> Forecast {
    let matches = |alert: &Alert| {
        draft.matcher_sets.iter().any(|set| set.matches(&alert.labels)) && !is_page(&alert.labels)
    };
    // A resolved alert may have a notification to come, too.
    let matched: Vec<_> = view.alerts.iter().filter(|(_, entry)| matches(&entry.alert)).collect();
    let alerts = matched.iter().filter(|(_, entry)| !entry.alert.is_resolved(view.at.wall)).count();
    let subject = Subject::new(view, &matched.iter().map(|(id, _)| AlertId(*id)).collect());
    let intervals = subject.groups.iter().map(|it| view.config.tree.route(it.route).group_interval);
    let end = draft.ends_at + intervals.max().unwrap_or_default() + Duration::from_secs(1);
    let without = subject.run(None, draft.ends_at, usize::MAX);
    let id = draft.id.clone().filter(|id| view.silences.get(id).is_some());
    let put = Request::PutSilence(Box::new(Draft { id, ..draft.clone() }));
    let with = subject.run(Some(put), end, usize::MAX);
    let is_complete = without.until == draft.ends_at && with.until == end;
    // Readers recognize a complete forecast by an `until` after the end of the silence.
    let until = if is_complete { end } else { without.until.min(with.until) };
    let identity = |it: &ForecastNotification| {
        let to = (it.receiver.clone(), it.integration.clone(), it.group_key.clone());
        (it.at, to, it.firing, it.resolved)
    };
    let (unchanged, second): (Vec<ForecastNotification>, Vec<ForecastNotification>) =
        with.before(until).into_iter().partition(|it| it.at < draft.ends_at);
    let unchanged: BTreeSet<_> = unchanged.iter().map(identity).collect();
    let mut first = without.before(until.min(draft.ends_at));
    first.retain(|it| !unchanged.contains(&identity(it)));
    Forecast { alerts, until, first, second }
}

/// Returns the groups that have any of some alerts.
fn groups_of<'a>(view: &'a View, ids: &BTreeSet<AlertId>) -> impl Iterator<Item = &'a Group> {
    let has_one = |group: &&Group| match ids.first().filter(|_| ids.len() == 1) {
        Some(id) => group.members.binary_search(id).is_ok(),
        None => group.members.iter().any(|id| ids.contains(id)),
    };
    view.groups.iter().map(|(_, group)| group).filter(has_one)
}

/// Returns when the alert with this hash resolves by itself, if it belongs to a page by hand.
fn page_end(view: &View, hash: u64) -> Option<Timestamp> {
    let page = view.hand_pages().of_alert(hash)?;
    let (at, _) = view.records.timed_end(page, page.alert(hash)?, view.at.wall)?;
    Some(at)
}

impl Outcome {
    fn before(mut self, until: Timestamp) -> Vec<ForecastNotification> {
        self.sent.retain(|it| it.at < until);
        self.sent
    }
}

impl<'a> Subject<'a> {
    fn new(view: &'a View, ids: &BTreeSet<AlertId>) -> Self {
        // The expiry of a silence flushes the groups of the alerts that any flush found muted, so
        // the other groups of those alerts matter too.
        let mut scratch = silence::Scratch::default();
        let is_shared_and_silenced = |id: &AlertId| {
            view.alerts.get(id.0).is_some_and(|it| {
                let (labels, windows) =
                    (&it.alert.labels, &view.config.extensions().maintenance_windows);
                it.groups > 1
                    && (view.silences.matching(it, view.at.wall, &mut scratch).next().is_some()
                        || windows.matching(labels).next().is_some())
            })
        };
        let members = groups_of(view, ids).flat_map(|group| group.members.iter().copied());
        let shared = members.take(FORECAST_ALERTS_MAX).filter(is_shared_and_silenced);
        let related = shared.chain(ids.iter().copied()).collect();
        Self {
            view,
            hashes: ids.iter().filter_map(|id| Some(view.alerts.get(id.0)?.nflog_hash)).collect(),
            groups: groups_of(view, &related).collect(),
        }
    }

    /// Makes an API call, then simulates the groups until `end`, or until `count` notifications or
    /// the work limit are reached.
    fn run(&self, call: Option<Request>, end: Timestamp, count: usize) -> Outcome {
        let (start, mut sent) = (self.view.at, Vec::new());
        if self.groups.is_empty() {
            return Outcome { sent, until: end };
        }
        if self.groups.iter().map(|it| it.members.len()).sum::<usize>() > FORECAST_ALERTS_MAX {
            return Outcome { sent, until: start.wall };
        }
        let mut run = Run::of(start, self.fork(), Metered::default());
        let mut page_ends = self.page_ends();
        if let Some(call) = call {
            // If the subject belongs to a page, the call resolves it.
            page_ends.retain(|(_, entry)| !self.hashes.contains(&entry.nflog_hash));
            run.input(Input::request(CallId(1), call));
        }
        for (id, group) in (0..).zip(&self.groups).filter(|(_, it)| it.flight.is_some()) {
            let interval = self.view.config.tree.route(group.route).group_interval;
            let tick = self.view.wall_at(group.next_flush) - interval;
            run.engine.resume_flush(start, GroupId(id), tick);
        }
        run.settle();
        let mut stops = FORECAST_STOPS * self.groups.len();
        loop {
            let new = run.world.take_sent();
            let mut later = BTreeSet::new();
            let own = new.iter().rev().filter(|it| {
                let is_last = later.insert((&it.receiver, &it.integration, &it.group_key));
                self.is_in(&run.engine, it, is_last)
            });
            sent.extend(own.collect::<Vec<_>>().into_iter().rev().cloned());
            let page_end = page_ends.last().map(|(at, _)| start.instant + at.since(start.wall));
            let Some(next) = earliest(run.next(), page_end) else { break };
            let at = start.wall + next.since(start.instant);
            if at >= end {
                break;
            }
            if stops == 0 || run.world.work > WORK_MAX || sent.len() >= count {
                return Outcome { sent, until: at };
            }
            stops -= 1;
            run.play_until(next);
            while let Some((_, entry)) = page_ends.pop_if(|(ends_at, _)| *ends_at <= at) {
                run.input(Input::request(CallId(1), resolution(&entry.alert, at)));
            }
        }
        Outcome { sent, until: end }
    }

    /// Returns the firing alerts of pages by hand with their ends, the latest first. A fork does
    /// not resolve them by itself.
    fn page_ends(&self) -> Vec<(Timestamp, &'a Entry)> {
        let view = self.view;
        let members = self.groups.iter().flat_map(|group| group.members.iter());
        let entries = members.filter_map(|id| view.alerts.get(id.0));
        let firing = entries.filter(|entry| !entry.alert.is_resolved(view.at.wall));
        let mut ends = Vec::from_iter(
            firing.filter_map(|entry| Some((page_end(view, entry.nflog_hash)?, entry))),
        );
        ends.sort_by_key(|(at, _)| Reverse(*at));
        ends
    }

    /// Returns a node with the groups of the subject only. Their alerts, and those that inhibit
    /// them, keep firing as if their senders renewed them.
    fn fork(&self) -> Engine {
        let (view, now) = (self.view, self.view.at.wall);
        let mut alerts = Slab::from(&view.alerts);
        let mut renew = |id: AlertId| {
            // A restored alert past its own end has no sender any more.
            let entry = alerts.get_mut(id.0).filter(|it| !it.alert.is_resolved(now));
            if let Some(entry) = entry.filter(|it| !it.is_stale(now)) {
                (entry.alert.ends_at, entry.restored) =
                    (Stamp::utc(now + FOREVER), Default::default());
            }
        };
        let (mut first, mut second) = (Scratch::default(), Scratch::default());
        let is_other = |id: AlertId| {
            view.alerts.get(id.0).is_some_and(|it| !self.hashes.contains(&it.nflog_hash))
        };
        // The subject may resolve, so a source besides it is needed too.
        let mut any_source = view.sources(now, |_| true, &mut first);
        let mut other_source = view.sources(now, is_other, &mut second);
        let mut groups = Slab::new();
        for &group in &self.groups {
            for (&id, entry) in
                group.members.iter().filter_map(|id| Some((id, view.alerts.get(id.0)?)))
            {
                let labels = &entry.alert.labels;
                [Some(id), any_source(labels), other_source(labels)]
                    .into_iter()
                    .flatten()
                    .for_each(&mut renew);
            }
            let mut group = group.clone();
            group.flight = None;
            groups.insert(group);
        }
        let part = View { alerts: alerts.snapshot(), groups: groups.snapshot(), ..view.clone() };
        let settings = Settings {
            alerts_gc_interval: FOREVER,
            dispatch_flush_on_unmute: view.flushes_on_unmute,
            ..simulation_settings(&Settings::default())
        };
        let members = self.groups.iter().flat_map(|it| it.members.iter());
        let routes = members.filter_map(|id| Some(view.routes(*id, view.alerts.get(id.0)?)));
        let mut ids = BTreeSet::from_iter(self.groups.iter().map(|it| it.route));
        routes.for_each(|it| ids.extend(it.iter()));
        let routes = ids.into_iter().map(|id| view.config.tree.route(id));
        let config = view.config.excerpt(routes);
        let config = with_logging_integrations(config);
        let mut node = Engine::fork(&part, Arc::new(settings), Arc::new(config));
        node.adopt_pending(view);
        node.ignore_other_silences(&part);
        node
    }

    /// Returns whether a notification that the node has just sent has an alert of the subject.
    /// Unless it `is_last` under its key, the log shows the resolution that followed it.
    fn is_in(&self, node: &Engine, sent: &ForecastNotification, is_last: bool) -> bool {
        let receiver = self.view.config.receiver(&sent.receiver);
        let mut integrations = receiver.iter().flat_map(|it| &it.integrations);
        let entry = integrations
            .find(|it| {
                *IntegrationId { name: it.name, index: it.index }.to_string() == *sent.integration
            })
            .and_then(|it| node.nflog().notified(&it.log_key(&sent.group_key, &sent.receiver)));
        let has = |list: &[u64]| list.iter().any(|hash| self.hashes.contains(hash));
        entry.is_some_and(|it| {
            has(&it.firing)
                || has(&it.resolved) && (sent.resolved > 0 || it.firing.is_empty() || !is_last)
        })
    }
}
