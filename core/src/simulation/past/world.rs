//! The environment of a replayed node: receivers that respond as recorded, and a disk that keeps
//! only history.

use alloc::{
    boxed::Box,
    collections::{BTreeMap, BTreeSet},
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    json::write_string,
    time::{Instant, Now, Timestamp},
};
use campana_client::{Exchange, HttpResponse, Secret, secret::TemplateUrl};
use campana_config::Config;
use campana_integrations::{Kind, WebhookConfig};
use campana_model::decision_log::IntegrationId;
use campana_storage::history::script::Script;

use crate::{
    engine::{Input, Output, Work, WorkResult},
    simulation::{
        leavers::Leavers,
        logging_kind, replace_integrations,
        run::{World, successful_result},
        unsendable::{self, Unsendable},
    },
};

/// A receiver and one of its integrations, such as `webhook[0]`.
pub(in crate::simulation) type Slot = (String, String);

/// An upper bound on the time between a turn and the start of the requests that it sends.
const SEND_LEAD: Duration = Duration::from_millis(5);

/// The address of the integrations whose responses matter, without their indexes.
const HOST: &str = "http://then.invalid/";

/// The simulated receivers and disk of a replay.
#[derive(Debug, Default)]
pub(super) struct ReplayWorld {
    /// The history files, by the number of their process and their paths.
    pub(super) files: BTreeMap<String, Vec<u8>>,
    process: u64,
    /// The integrations whose responses matter, ascending.
    slots: Vec<Slot>,
    /// The periods in which the response is not an immediate success, by the index of the
    /// integration and the group key as a JSON string. The empty key applies to all groups.
    periods: BTreeMap<(usize, Vec<u8>), Vec<Period>>,
    /// The delayed responses, by due time and request order.
    pub(super) responses: BTreeMap<(Instant, u64), Input>,
    pub(super) requests: u64,
    /// How many bytes of history were written.
    pub(super) written: u64,
    /// How many alerts the notifications contained, counted for each step of an attempt.
    pub(super) alerts_rendered: usize,
    /// The configuration whose real integrations must be able to send each notification.
    pub(super) real: Option<Arc<Config>>,
    /// Whether template files of `real` are missing.
    pub(super) lacks_templates: bool,
    pub(super) findings: Findings,
    /// The people to remove from each configuration.
    pub(super) leavers: Option<Arc<Leavers>>,
}

/// Requests in this period fail immediately with `status`, or succeed when the period ends.
#[derive(Clone, Copy, Debug)]
struct Period {
    from: Timestamp,
    until: Timestamp,
    status: u16,
}

/// The first error of each integration that could not render or address a notification.
#[derive(Debug, Default)]
pub(in crate::simulation) struct Findings {
    /// The notification failed.
    pub(in crate::simulation) unsendable: BTreeMap<Slot, String>,
    /// It counts as sent, since a missing template file may explain the error.
    pub(in crate::simulation) unchecked: BTreeMap<Slot, String>,
}

impl ReplayWorld {
    pub(super) fn new(script: &Script) -> Self {
        let failures = script.failures.iter().map(|it| {
            // Unlike 503, a 500 does not make the circuit breaker pace other groups.
            let status = match (it.is_final, &it.group_key) {
                (true, _) => 400,
                (false, Some(_)) => 500,
                (false, None) => 503,
            };
            let period = Period { from: it.from, until: it.until, status };
            ((it.receiver.clone(), it.integration.clone()), it.group_key.as_ref(), period)
        });
        let deliveries = script.replay_input.deliveries.iter().map(|it| {
            let period = Period { from: it.from - SEND_LEAD, until: it.until, status: 200 };
            ((it.receiver.clone(), it.integration.clone()), Some(&it.group_key), period)
        });
        let all = failures.chain(deliveries);
        let slots = Vec::from_iter(all.clone().map(|(slot, ..)| slot).collect::<BTreeSet<Slot>>());
        let mut periods: BTreeMap<_, Vec<Period>> = BTreeMap::new();
        for (slot, group_key, period) in all {
            let mut key = String::new();
            group_key.inspect(|group_key| write_string(&mut key, group_key));
            let index = slots.binary_search(&slot).expect("just collected");
            periods.entry((index, key.into_bytes())).or_default().push(period);
        }
        for periods in periods.values_mut() {
            periods.sort_by_key(|it| it.until);
            // Lookups use the first period that has not ended, so extend it over any overlap.
            for index in (1..periods.len()).rev() {
                let (next, period) = (periods[index], &mut periods[index - 1]);
                if next.status == period.status && next.status != 200 {
                    period.from = period.from.min(next.from);
                }
            }
        }
        Self { slots, periods, ..Self::default() }
    }

    /// Replaces the integrations of a configuration with ones that this world responds to, and
    /// removes the people who have left.
    pub(super) fn adapt(&self, mut config: Config) -> Config {
        self.leavers.iter().for_each(|leavers| leavers.remove_from(&mut config));
        replace_integrations(config, |receiver, integration| {
            let who =
                IntegrationId { name: integration.name, index: integration.index }.to_string();
            let Ok(index) = self.slots.binary_search(&(receiver.into(), who)) else {
                return logging_kind(integration);
            };
            Kind::Webhook(Box::new(WebhookConfig {
                send_resolved: integration.send_resolved,
                url: TemplateUrl(Secret::new(format!("{HOST}{index}"))),
                // The alerts in the request body are never read.
                max_alerts: 1,
                ..WebhookConfig::default()
            }))
        })
    }

    /// Discards the pending responses of a process that has exited.
    pub(super) fn end_process(&mut self) {
        self.process += 1;
        self.responses.clear();
    }

    /// Returns the status of the response to a notification, and its time.
    fn respond(&self, now: Timestamp, exchange: &Exchange) -> (u16, Timestamp) {
        let index = exchange.url.expose().strip_prefix(HOST).and_then(|it| it.parse().ok());
        let find = |key: &[u8]| {
            let periods = self.periods.get(&(index?, key.to_vec()))?;
            periods.get(periods.partition_point(|it| it.until <= now)).filter(|it| it.from <= now)
        };
        match find(b"").or_else(|| find(group_key(&exchange.body)?)) {
            Some(Period { status: 200, until, .. }) => (200, *until),
            Some(period) => (period.status, now),
            None => (200, now),
        }
    }
}

/// Returns the group key of a webhook body, still encoded as a JSON string.
fn group_key(body: &[u8]) -> Option<&[u8]> {
    const FIELD: &[u8] = b"\"groupKey\":";
    // Labels, which may have that name too, come before it.
    let rest = &body[memchr::memmem::rfind(body, FIELD)? + FIELD.len()..];
    let mut end = 1;
    while *rest.get(end)? != b'"' {
        end += 1 + usize::from(rest[end] == b'\\');
    }
    Some(&rest[..=end])
}

impl World for ReplayWorld {
    fn carry_out(&mut self, now: Now, output: Output) -> Option<Input> {
        match output {
            Output::Record(id, path, bytes) => {
                let name = format!("{:08}/{}", self.process, path.as_deref().unwrap_or_default());
                self.written += bytes.len() as u64;
                self.files.entry(name).or_default().extend_from_slice(&bytes);
                Some(Input::Recorded(id, Ok(())))
            }
            Output::Send(id, exchange, _) => {
                let (status, at) = self.respond(now.wall, &exchange);
                let response =
                    Input::Sent(id, Ok(HttpResponse { status, ..HttpResponse::default() }));
                if at <= now.wall {
                    return Some(response);
                }
                self.requests += 1;
                self.responses.insert((now.instant + at.since(now.wall), self.requests), response);
                None
            }
            Output::Work(id, work) => Some(Input::Worked(id, self.work(work))),
            Output::Log(_) => None,
            output => successful_result(output),
        }
    }

    fn work(&mut self, work: Work) -> WorkResult {
        let step = match work {
            Work::Step(step) => step,
            // The checkpoint of a replay is never read.
            Work::EncodeCheckpoint(_) => return WorkResult::Checkpoint(Vec::new()),
            work => return work.run(),
        };
        self.alerts_rendered += step.job.notification.alerts.len();
        let unsendable = self.real.as_ref().and_then(|real| unsendable::error(real, &step));
        if let Some(Unsendable { error, lacks_template, .. }) = unsendable {
            let who = IntegrationId {
                name: step.job.integration.name,
                index: step.job.integration.index,
            };
            let slot = (step.job.notification.receiver.to_string(), who.to_string());
            if !(self.lacks_templates && lacks_template) {
                self.findings.unsendable.entry(slot).or_insert_with(|| error.clone());
                return unsendable::fail_attempt(*step, error);
            }
            self.findings.unchecked.entry(slot).or_insert(error);
        }
        Work::Step(step).run()
    }

    fn next(&self) -> Option<Instant> {
        self.responses.first_key_value().map(|((at, _), _)| *at)
    }

    fn answer(&mut self, now: Instant) -> Option<Input> {
        let first = self.responses.first_entry().filter(|first| first.key().0 <= now)?;
        Some(first.remove())
    }
}
