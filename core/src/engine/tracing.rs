//! Tracing: creates spans for flushes, notifications, their HTTP requests and incoming client
//! requests, propagates the trace context, and exports batches of spans over OTLP (HTTP or gRPC).
//!
//! One batch is exported at a time, and retried if the collector is unreachable or overloaded.
//! Spans that cannot be exported are dropped, which is logged once.

mod environment;
mod span;
mod target;

use alloc::{
    boxed::Box,
    collections::{BTreeMap, VecDeque},
    format,
    string::String,
    sync::Arc,
    vec,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    event::Event,
    hash::hex,
    id::{DeliveryId, FlushId, Requester, SendId},
    protobuf::{Reader, Value},
    rng::Rng,
    time::{Deadline, Instant, Now, Reason, Timestamp},
};
use campana_client::{
    Environment, Exchange, HttpResponse, Secret, SendError, SendErrorKind,
    grpc::{Call, TEMPORARY_STATUSES},
    request::requested_wait,
};
use campana_config::{Config, raw::tracing::Tracing};
use campana_dispatch::delivery::{Deliveries, Finished, Ids, Plan};
use campana_integrations::Notification;

use self::{
    span::{Attribute, Kind, Parent, Span, encode, host},
    target::{Protocol, Target, target},
};
use super::{Output, Served, effects::Effects, observation::Observation};

/// Maximum spans queued for export; beyond that, the oldest are dropped. As in Alertmanager's
/// tracing library.
pub(crate) const SPANS_WAITING_MAX: usize = 2048;

/// Maximum spans per export; a full batch is sent immediately. As in Alertmanager's tracing
/// library.
pub(crate) const SPANS_PER_EXPORT_MAX: usize = 512;

/// How long spans are batched before they are exported. As in Alertmanager's tracing library.
pub(crate) const SPAN_WAIT: Duration = Duration::from_secs(5);

/// Maximum attempts to export a batch of spans while failures are temporary. The backoff
/// doubles from [`SPAN_WAIT`] and totals over a minute, as in Alertmanager's tracing library.
pub(crate) const SPAN_TRIES_MAX: u32 = 5;

/// How long a shutdown waits for pending spans to be exported. Alertmanager's value.
pub(crate) const SPAN_DRAIN: Duration = Duration::from_secs(5);

/// Creates and exports the spans of an engine.
#[derive(Debug)]
pub(super) struct Tracer {
    rng: Rng,
    /// Derived from the configuration; `None` disables tracing.
    target: Option<Target>,
    settings: Option<Tracing>,
    /// The open spans.
    flushes: BTreeMap<FlushId, Span>,
    notifications: BTreeMap<DeliveryId, Span>,
    requests: BTreeMap<SendId, Span>,
    waiting: VecDeque<Span>,
    dropped: u64,
    /// The resource attributes of this process.
    resource: BTreeMap<String, String>,
    environment: Arc<Environment>,
    /// The export in flight.
    export: Option<(SendId, Batch)>,
    /// A batch whose export has failed temporarily, and when it is retried.
    retry: Option<(Instant, Batch)>,
    /// When the queued spans are exported.
    due: Option<Instant>,
    /// Whether the last export failed. The failure has been logged.
    is_failing: bool,
}

/// Spans that are exported together.
#[derive(Debug)]
struct Batch {
    spans: Vec<Span>,
    /// The number of export attempts.
    tries: u32,
}

impl Tracer {
    pub(super) fn new(rng: Rng, environment: Environment) -> Self {
        Self {
            rng,
            target: None,
            settings: None,
            flushes: BTreeMap::new(),
            notifications: BTreeMap::new(),
            requests: BTreeMap::new(),
            waiting: VecDeque::new(),
            dropped: 0,
            resource: environment::resource(&environment),
            environment: Arc::new(environment),
            export: None,
            retry: None,
            due: None,
            is_failing: false,
        }
    }

    /// Applies the tracing settings of a configuration. Queued spans go to the new target. Returns
    /// whether tracing is enabled, if that has changed.
    pub(super) fn configure(&mut self, config: &Config) -> Option<bool> {
        let was_on = self.target.is_some();
        if self.settings != config.tracing {
            self.settings.clone_from(&config.tracing);
            let settings = config.tracing.as_ref();
            let settings =
                settings.map(|settings| environment::complete(settings, &self.environment));
            self.target = settings.as_ref().map(target);
            self.is_failing = false;
        }
        let is_on = self.target.is_some();
        (is_on != was_on).then_some(is_on)
    }

    /// Starts a span, if tracing is enabled.
    fn begin(&mut self, at: Timestamp, kind: Kind, name: &str, of: Option<Parent>) -> Option<Span> {
        let target = self.target.as_ref()?;
        let (trace, parent, is_sampled) = match of {
            Some(parent) => (parent.trace, Some(parent.id), parent.is_sampled),
            None => {
                let mut trace = [0; 16];
                let low = self.rng.next_u64();
                trace[..8].copy_from_slice(&self.rng.next_u64().to_be_bytes());
                trace[8..].copy_from_slice(&low.to_be_bytes());
                (trace, None, low >> 1 < target.bound)
            }
        };
        let id = self.rng.next_u64().to_be_bytes();
        let own = Parent { trace, id, is_sampled };
        let name = name.into();
        let began = at;
        let ended = at;
        Some(Span { own, parent, kind, name, began, ended, attributes: Vec::new(), error: None })
    }

    /// Ends a span.
    fn end(&mut self, now: Now, mut span: Span) {
        if !span.own.is_sampled {
            return;
        }
        span.ended = now.wall;
        if self.waiting.len() == SPANS_WAITING_MAX {
            self.waiting.pop_front();
            self.dropped += 1;
        }
        self.waiting.push_back(span);
        self.due.get_or_insert(now.instant + SPAN_WAIT);
    }

    /// Starts the span of a delivery's request, and adds the `traceparent` header.
    fn begin_request(
        &mut self,
        now: Now,
        id: SendId,
        exchange: &mut Exchange,
        delivery: DeliveryId,
        plan: &Plan,
    ) {
        if self.target.is_none() {
            return;
        }
        if !self.notifications.contains_key(&delivery) {
            let flush = self.flushes.get(&plan.flight).map(|span| span.own);
            let name = "notify.Integration.Notify";
            if let Some(mut span) = self.begin(now.wall, Kind::Internal, name, flush) {
                let integration = Attribute::text(plan.integration.name);
                span.attributes.push(("alerting.notify.integration.name", integration));
                let group_key = Attribute::text(&*plan.notification.group_key);
                span.attributes.push(("alerting.group.key", group_key));
                self.notifications.insert(delivery, span);
            }
        }
        let parent = self.notifications.get(&delivery).map(|span| span.own);
        let name = format!("HTTP {}", exchange.method);
        let Some(mut span) = self.begin(now.wall, Kind::Client, &name, parent) else { return };
        let flags = u8::from(span.own.is_sampled);
        let value = format!("00-{}-{}-{flags:02x}", hex(&span.own.trace), hex(&span.own.id));
        exchange.headers.push((Arc::from("Traceparent"), Secret::new(value)));
        let host = host(exchange.url.expose());
        span.attributes = vec![
            ("http.request.method", Attribute::text(exchange.method)),
            ("server.address", Attribute::text(host)),
        ];
        self.requests.insert(id, span);
    }

    /// Ends the span of a request. `result` is `None` if it was cancelled.
    pub(super) fn end_request(
        &mut self,
        now: Now,
        id: SendId,
        result: Option<&Result<HttpResponse, SendError>>,
    ) {
        let Some(mut span) = self.requests.remove(&id) else { return };
        match result {
            Some(Ok(response)) => span.set_status(response.status, 400),
            Some(Err(error)) => span.error = Some(error.message.clone()),
            None => span.error = Some("context canceled".into()),
        }
        self.end(now, span);
    }

    /// Returns the export of the next batch, if one is due.
    fn next(&mut self, now: Now, ids: &mut Ids) -> Option<Output> {
        let is_due = self.due.is_some_and(|due| due <= now.instant);
        let is_full = self.waiting.len() >= SPANS_PER_EXPORT_MAX;
        let is_time = match &self.retry {
            Some((at, _)) => *at <= now.instant,
            None => is_due || is_full,
        };
        if self.export.is_some() || !is_time {
            return None;
        }
        let Some(target) = &self.target else {
            self.waiting.clear();
            self.retry = None;
            self.due = None;
            return None;
        };
        let mut batch = match self.retry.take() {
            Some((_, batch)) => batch,
            None => {
                let count = self.waiting.len().min(SPANS_PER_EXPORT_MAX);
                let spans = self.waiting.drain(..count).collect();
                self.due = (!self.waiting.is_empty()).then(|| now.instant + SPAN_WAIT);
                Batch { spans, tries: 0 }
            }
        };
        batch.tries += 1;
        let id = SendId::of(Requester::Tracer, ids.send.next());
        let body = encode(&batch.spans, &self.resource);
        let deadline = now.instant + target.timeout;
        self.export = Some((id, batch));
        Some(match &target.protocol {
            Protocol::Http(exchange) => {
                let exchange = Exchange { body: body.into(), ..exchange.clone() };
                Output::Send(id, Box::new(exchange), deadline)
            }
            Protocol::Grpc(settings) => {
                Output::Grpc(id, Box::new(Call::new(settings.clone(), body)), deadline)
            }
        })
    }

    /// Ends the spans of the flushes whose groups a reload has removed.
    pub(super) fn end_flushes(&mut self, now: Now, is_over: impl Fn(FlushId) -> bool) {
        let spans: Vec<_> = self.flushes.extract_if(.., |id, _| is_over(*id)).collect();
        for (_, span) in spans {
            self.end(now, span);
        }
    }

    /// Starts or ends the spans for an observation.
    pub(super) fn observe(&mut self, now: Now, observation: &Observation<'_>) {
        match observation {
            Observation::FlushStarted { flush_id, notification, .. } => {
                self.begin_flush(now, *flush_id, notification);
            }
            Observation::Canceled(id) => self.end_request(now, *id, None),
            Observation::Finished(finished) => self.end_notification(now, finished),
            Observation::FlushEnded(Some(flush_id), _) => {
                if let Some(span) = self.flushes.remove(flush_id) {
                    self.end(now, span);
                }
            }
            _ => {}
        }
    }

    /// Starts the span of a flush that has deliveries.
    fn begin_flush(&mut self, now: Now, id: FlushId, notification: &Notification) {
        let name = "dispatch.AggregationGroup.flush";
        let Some(mut span) = self.begin(now.wall, Kind::Internal, name, None) else { return };
        let alerts = notification.alerts.len() as u64;
        span.attributes = vec![
            ("alerting.group.key", Attribute::text(&*notification.group_key)),
            ("alerting.alerts.count", Attribute::Int(alerts)),
        ];
        self.flushes.insert(id, span);
    }

    fn end_notification(&mut self, now: Now, finished: &Finished) {
        let Some(mut span) = self.notifications.remove(&finished.id) else { return };
        let attempts = u64::from(finished.attempts);
        span.attributes.push(("alerting.notify.attempts", Attribute::Int(attempts)));
        span.error = finished.failure();
        self.end(now, span);
    }

    /// Records the span of a served client request.
    pub(super) fn serve(&mut self, now: Now, served: &Served) {
        if self.target.is_none() {
            return;
        }
        let name = format!("{} {}", served.method, served.route);
        let began = now.wall - served.took;
        let parent = served.parent.as_deref().and_then(Parent::parse);
        let Some(mut span) = self.begin(began, Kind::Server, &name, parent) else { return };
        span.attributes = vec![
            ("http.request.method", Attribute::text(&*served.method)),
            ("http.route", Attribute::text(&*served.route)),
        ];
        span.set_status(served.status, 500);
        self.end(now, span);
    }

    /// Makes the queued spans due now, because no more will follow.
    fn hasten(&mut self, now: Now) {
        if self.due.is_some() {
            self.due = Some(now.instant);
        }
    }

    /// Drops the queued spans, and returns the export in flight.
    pub(super) fn give_up(&mut self) -> Option<SendId> {
        self.waiting.clear();
        self.due = None;
        self.retry = None;
        self.export.take().map(|(id, _)| id)
    }

    /// Returns whether tracing is enabled, or was when a flush in progress started.
    pub(super) fn is_on(&self) -> bool {
        self.target.is_some() || !self.flushes.is_empty()
    }

    /// Returns whether there is anything to export.
    pub(super) const fn has_spans(&self) -> bool {
        self.due.is_some() || self.retry.is_some()
    }

    pub(super) fn is_idle(&self) -> bool {
        self.waiting.is_empty() && self.export.is_none() && self.retry.is_none()
    }

    pub(super) fn deadline(&self) -> Option<Deadline> {
        if self.export.is_some() {
            return None;
        }
        let retry = self.retry.as_ref().map(|(at, _)| *at);
        retry.or(self.due).map(|at| Deadline { at, reason: Reason::Trace })
    }

    /// Adds the context of its span to a request to a receiver.
    pub(super) fn trace_request(
        &mut self,
        now: Now,
        id: SendId,
        exchange: &mut Exchange,
        deliveries: &Deliveries,
    ) {
        if self.target.is_some()
            && let Some(delivery) = deliveries.delivery_of(id)
            && let Some(plan) = deliveries.plan(delivery)
        {
            self.begin_request(now, id, exchange, delivery, plan);
        }
    }

    /// Handles the result of a span export. Returns whether it was the export in flight.
    pub(super) fn on_exported(
        &mut self,
        now: Now,
        id: SendId,
        result: &Result<HttpResponse, SendError>,
        is_shutting_down: bool,
        fx: &mut Effects,
    ) -> bool {
        let Some((_, batch)) = self.export.take_if(|(export, _)| *export == id) else {
            return false;
        };
        let (is_temporary, retry_after) = match result {
            Ok(response) => {
                (TEMPORARY_STATUSES.contains(&response.status), requested_wait(now.wall, response))
            }
            Err(error) => (error.kind != SendErrorKind::Invalid, None),
        };
        if is_temporary && batch.tries < SPAN_TRIES_MAX && !is_shutting_down {
            let backoff = SPAN_WAIT * (1 << (batch.tries - 1));
            self.retry = Some((now.instant + backoff.max(retry_after.unwrap_or_default()), batch));
        }
        let error = match result {
            Ok(response) if (200..300).contains(&response.status) => rejected(&response.body),
            Ok(response) => Some(format!("unexpected status code {}", response.status)),
            Err(error) => Some(error.message.clone()),
        };
        let was_failing = core::mem::replace(&mut self.is_failing, error.is_some());
        if let Some(err) = error
            && !was_failing
        {
            let dropped = self.dropped;
            fx.log(Event::TracesNotExported { err, dropped });
        }
        true
    }

    /// Exports the queued spans if they are due.
    pub(super) fn export_due(&mut self, now: Now, is_draining: bool, fx: &mut Effects) {
        if is_draining {
            self.hasten(now);
        }
        if let Some(export) = self.next(now, fx.ids()) {
            fx.push(export);
        }
    }
}

/// Returns the error message for a collector's partial success response, if it has one.
fn rejected(response: &[u8]) -> Option<String> {
    let mut reader = Reader::new(response, 0);
    let Ok(Some((1, Value::Bytes(mut partial)))) = reader.field() else { return None };
    let mut count = 0;
    let mut reason = "";
    while let Ok(Some(field)) = partial.field() {
        match field {
            (1, Value::Number(number)) => count = number,
            (2, Value::Bytes(text)) => reason = text.as_text().unwrap_or_default(),
            _ => {}
        }
    }
    (count > 0 || !reason.is_empty()).then(|| {
        let spans = if count == 1 { "span" } else { "spans" };
        format!("the collector rejected {count} {spans}: {reason}")
    })
}
