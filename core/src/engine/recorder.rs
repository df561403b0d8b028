//! The event recorder: exports events about alerts, silences and notifications as JSON.
//!
//! The recorder exists, and events are built, only if its feature flag is set. Events accumulate
//! while an input is handled and are then passed to each output in one write. Events that occur
//! during a write wait until it has finished.
//!
//! Unless stated otherwise, the limits are Alertmanager's.

mod fragments;
mod json;
mod line;
pub(crate) mod queue;
mod record;
mod sink;
pub(crate) mod webhook;

use alloc::{
    boxed::Box,
    collections::{BTreeMap, VecDeque},
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    event::Event,
    id::{Counter, FlushId, GroupId, ReadId, RecordId, SendId},
    rng::Rng,
    time::{self, Deadline, Instant, Now, earliest},
};
use campana_client::{HttpResponse, SendError, SessionInput};
use campana_config::{Config, settings::Settings};
use campana_gossip::Cluster;
use campana_integrations::NotificationAlert;
use campana_snapshot::metrics::Recorder as Counts;

use self::{
    fragments::Fragments,
    json::{Format, Json},
    line::{Kind, Line},
    queue::Queue,
    sink::{File, Write},
    webhook::{Context, State, Webhook},
};
use super::{Output, effects::Effects, observation::ObserverContext};

/// Maximum events passed to the outputs at once.
pub(crate) const EVENTS_PER_WRITE_MAX: usize = 1024;

/// Maximum bytes passed to the outputs at once, unless a single event has more.
const WRITE_BYTES_MAX: usize = 4 << 20;

/// How long pending events may drain at shutdown, or after a reload has removed their output.
pub(crate) const EVENT_DRAIN: Duration = Duration::from_secs(30);

/// The recorder of an engine.
#[derive(Debug)]
pub(super) struct Recorder {
    instance: Arc<str>,
    user_agent: String,
    format: Format,
    waiting: Queue,
    fragments: Fragments,
    files: Vec<File>,
    webhooks: Vec<Webhook>,
    leaving: Vec<LeavingWebhook>,
    record_ids: Counter,
    nonces: Rng,
    /// The UUID of each group in events.
    names: BTreeMap<GroupId, GroupName>,
    /// The muted alerts of each flush in progress.
    muted: BTreeMap<FlushId, Arc<[NotificationAlert]>>,
    is_shutting_down: bool,
    counts: Counts,
}

/// A webhook that a reload has removed, and that still has events.
#[derive(Debug)]
struct LeavingWebhook {
    /// When its remaining events are dropped.
    drain_until: Instant,
    webhook: Webhook,
}

/// The UUID that identifies a group in events.
#[derive(Debug)]
struct GroupName {
    /// The group's key, because group IDs are reused.
    key: Arc<str>,
    uuid: uuid::Uuid,
}

impl Recorder {
    pub(super) fn new(instance: Arc<str>, user_agent: String, rng: Rng) -> Self {
        Self {
            instance,
            user_agent,
            format: Format::V1,
            waiting: Queue::default(),
            fragments: Fragments::default(),
            files: Vec::new(),
            webhooks: Vec::new(),
            leaving: Vec::new(),
            record_ids: Counter::default(),
            nonces: rng,
            names: BTreeMap::new(),
            muted: BTreeMap::new(),
            is_shutting_down: false,
            counts: Counts::default(),
        }
    }

    /// Returns whether any output is configured.
    pub(super) fn is_open(&self) -> bool {
        !self.files.is_empty() || !self.webhooks.is_empty()
    }

    pub(super) fn is_idle(&self) -> bool {
        let mut webhooks =
            self.webhooks.iter().chain(self.leaving.iter().map(|leaving| &leaving.webhook));
        self.waiting.is_empty()
            && self.files.iter().all(|file| file.busy.is_none())
            && webhooks.all(Webhook::is_idle)
    }

    /// Returns the labels of the outputs.
    #[cfg(test)]
    pub(super) fn labels(&self) -> Vec<&str> {
        let webhooks = self.webhooks.iter().map(|webhook| &**webhook.label());
        self.files.iter().map(|file| &*file.label).chain(webhooks).collect()
    }

    /// Returns the counters for metrics.
    pub(super) fn counts(&self) -> Arc<Counts> {
        Arc::new(self.counts.clone())
    }

    pub(super) fn deadline(&self) -> Option<Deadline> {
        let webhooks = self.webhooks.iter().map(Webhook::deadline);
        let leaving = self
            .leaving
            .iter()
            .map(|leaving| earliest(Some(leaving.drain_until), leaving.webhook.deadline()));
        let at = webhooks.chain(leaving).fold(None, earliest)?;
        Some(Deadline { at, reason: time::Reason::Event })
    }

    /// Returns whether the next event has no room, and then counts it as dropped.
    fn drops(&mut self, kind: Kind) -> bool {
        let is_full = self.waiting.is_full();
        if is_full {
            self.counts.record_dropped(kind.label);
        }
        is_full
    }

    /// Encodes an event and queues it for the outputs.
    fn record(&mut self, cx: &ObserverContext<'_>, kind: Kind, write: impl FnOnce(&mut Json)) {
        if self.drops(kind) {
            return;
        }
        let mut json = Json::new(self.format);
        json.object(|json| {
            json.time("@timestamp", cx.now.wall);
            json.text("instance", &self.instance);
            json.member("data", |json| json.member(kind.key, write));
            // The member's position in the cluster, from 0.
            match (cx.cluster.map_or(0, Cluster::position), self.format) {
                (0, _) => {}
                (position, Format::V1) => json.small_number("clusterPosition", position),
                (position, Format::V2) => json.number("clusterPosition", position as u64),
            }
        });
        self.waiting.push(Arc::new(json.into_line(kind)));
    }

    /// Takes the events of the next write.
    fn next_write(&mut self) -> Vec<Arc<Line>> {
        let mut lines = Vec::new();
        let mut bytes = 0;
        while lines.len() < EVENTS_PER_WRITE_MAX
            && let Some(line) =
                self.waiting.pop_if(|line| bytes == 0 || bytes + line.len() <= WRITE_BYTES_MAX)
        {
            bytes += line.len();
            lines.push(line);
        }
        lines
    }

    /// Passes the queued events to the outputs, unless a file write is still in flight.
    fn dispatch(&mut self, now: Instant, outputs: &mut VecDeque<Output>) {
        while !self.waiting.is_empty() && self.files.iter().all(|file| file.busy.is_none()) {
            let lines = self.next_write();
            let counts = &mut self.counts;
            for webhook in &mut self.webhooks {
                for line in &lines {
                    if webhook.push(now, line) {
                        let bytes = Ok(line.len());
                        counts.record_event(line.kind.label, webhook.label(), bytes);
                    } else {
                        counts.record_output_drops(webhook.label(), 1);
                    }
                }
            }
            for file in &mut self.files {
                let id = RecordId(self.record_ids.next());
                outputs.push_back(file.write(id, lines.clone()));
            }
        }
        self.counts.set_waiting(self.waiting.len() as u64);
    }

    /// Opens the outputs of the active configuration, and closes all others.
    pub(super) fn configure(
        &mut self,
        now: Now,
        config: &Config,
        settings: &Settings,
        fx: &mut Effects,
    ) {
        // The format and the indexes of the rules may change.
        self.fragments.clear();
        let config = config.event_recorder.clone().unwrap_or_default();
        self.format = if config.is_named() { Format::V2 } else { Format::V1 };
        let files = config.file_outputs.iter().map(|output| (&*output.name, Some(&*output.path)));
        let mut old = core::mem::take(&mut self.files);
        let stdout = config.stdout_outputs.iter().map(|output| (&*output.name, None));
        for (name, path) in files.chain(stdout) {
            let known = old.iter().position(|file| file.matches_config(name, path));
            let file = known.map(|index| old.swap_remove(index)).unwrap_or_else(|| {
                let mut file = File::new(name, path);
                let id = RecordId(self.record_ids.next());
                fx.push(file.write(id, Vec::new()));
                file
            });
            self.files.push(file);
        }
        let mut old = core::mem::take(&mut self.webhooks);
        for output in &config.webhook_outputs {
            let known = old.iter().position(|webhook| webhook.matches_config(output));
            let webhook = known
                .map(|index| old.swap_remove(index))
                .unwrap_or_else(|| Webhook::new(output, &self.user_agent, &settings.environment));
            self.counts.record_output_drops(webhook.label(), 0);
            self.webhooks.push(webhook);
        }
        let drain_until = now.instant + EVENT_DRAIN;
        self.leaving.extend(old.into_iter().map(|webhook| LeavingWebhook { drain_until, webhook }));
        self.counts.retain_outputs(|label| {
            self.files.iter().any(|file| file.label == *label)
                || self.webhooks.iter().any(|webhook| webhook.label() == label)
        });
    }

    /// Passes the events that were recorded during an input to the outputs.
    pub(super) fn dispatch_events(&mut self, now: Now, fx: &mut Effects) {
        self.dispatch(now.instant, fx.outputs());
        let is_shutting_down = self.is_shutting_down;
        self.with_webhooks(now, fx, |webhook, cx| webhook.work(cx, is_shutting_down));

        for leaving in &mut self.leaving {
            if leaving.drain_until <= now.instant {
                leaving.webhook.give_up(fx.outputs());
            }
        }
        self.leaving.retain(|leaving| !leaving.webhook.is_idle());
    }

    fn with_webhooks(
        &mut self,
        now: Now,
        fx: &mut Effects,
        mut act: impl FnMut(&mut Webhook, &mut Context<'_>),
    ) {
        let mut events = Vec::new();
        let (ids, outputs) = fx.ids_and_outputs();
        let mut cx = Context { now, ids, nonces: &mut self.nonces, outputs, events: &mut events };
        let leaving = self.leaving.iter_mut().map(|leaving| &mut leaving.webhook);
        for webhook in self.webhooks.iter_mut().chain(leaving) {
            act(webhook, &mut cx);
        }
        for event in events {
            fx.log(event);
        }
    }

    /// Handles the result of a write.
    pub(super) fn on_recorded(
        &mut self,
        id: RecordId,
        result: Result<(), String>,
        fx: &mut Effects,
    ) {
        let is_target = |file: &&mut File| file.busy.as_ref().is_some_and(|write| write.id == id);
        // A reload may have removed the output.
        let Some(file) = self.files.iter_mut().find(is_target) else { return };
        let Some(Write { lines, .. }) = file.busy.take() else { return };
        let counts = &mut self.counts;
        for line in &lines {
            let result = result.as_ref().map(|()| line.len() + 1).map_err(|_| ());
            counts.record_event(line.kind.label, &file.label, result);
        }
        let was_failing = core::mem::replace(&mut file.is_failing, result.is_err());
        if let Err(err) = result
            && !was_failing
        {
            let output = file.label.clone();
            let events = lines.len() as u64;
            fx.log(Event::EventsNotWritten { output, events, err });
        }
    }

    /// Handles the result of an HTTP request. Returns whether a webhook waited for it.
    pub(super) fn on_sent(
        &mut self,
        now: Now,
        id: SendId,
        result: &Result<HttpResponse, SendError>,
        fx: &mut Effects,
    ) -> bool {
        self.feed_webhook(now, fx, State::Sending(id), || SessionInput::Sent(result.clone()))
    }

    /// Handles the content of a file. Returns whether a webhook request waited for it.
    pub(super) fn on_read(
        &mut self,
        now: Now,
        id: ReadId,
        content: &Result<Vec<u8>, String>,
        fx: &mut Effects,
    ) -> bool {
        self.feed_webhook(now, fx, State::Reading(id), || SessionInput::File(content.clone()))
    }

    fn feed_webhook(
        &mut self,
        now: Now,
        fx: &mut Effects,
        state: State,
        fed: impl Fn() -> SessionInput,
    ) -> bool {
        let mut is_found = false;
        self.with_webhooks(now, fx, |webhook, cx| {
            if webhook.awaits(state) {
                is_found = true;
                webhook.feed(state, fed(), cx);
            }
        });
        is_found
    }

    /// Drops the remaining events when the shutdown's drain timeout has passed.
    pub(super) fn drop_events(mut self, fx: &mut Effects) {
        for webhook in &mut self.webhooks {
            webhook.give_up(fx.outputs());
        }
    }
}

/// Creates the recorder if the feature flag enables it.
pub(super) fn start(
    is_on: bool,
    instance: &Arc<str>,
    user_agent: &str,
    rng: Rng,
) -> Option<Box<Recorder>> {
    is_on.then(|| Box::new(Recorder::new(instance.clone(), user_agent.into(), rng)))
}
