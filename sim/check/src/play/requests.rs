//! The API requests of a schedule. None waits for its response, so a slow disk delays no event.

use campana_sim_world::{Fleet, HostId, START, Submitted, World, fleet::has_taken_alerts};
use campana_web::api::Response;
use serde_json::{Value, json};

use super::pages::PageClient;
use crate::{
    run::{EscalationReceipt, Receipt},
    schedule::{Alert, Event, Post, Schedule, Selector, Span, Timestamps},
};

/// How long a member that keeps running may take to respond, in seconds.
const RESPONSE_TIMEOUT: f64 = 60.0;

/// The requests of a run and their results.
pub(super) struct Requests<'a> {
    schedule: &'a Schedule,
    pending: Vec<(f64, usize, Event<'a>, Submitted)>,
    /// The current ID of each silence, if it is known.
    silence_ids: Vec<Option<String>>,
    /// The accepted acknowledgements that were not withdrawn, each with its ID.
    acknowledged: Vec<(usize, String)>,
    pub(super) silences: Vec<Receipt>,
    pub(super) acknowledgements: Vec<Receipt>,
    pub(super) escalations: Vec<EscalationReceipt>,
    pub(super) pages: Vec<PageClient>,
    pub(super) substitute: Receipt,
}

impl<'a> Requests<'a> {
    pub(super) fn new(schedule: &'a Schedule) -> Self {
        Self {
            schedule,
            pending: Vec::new(),
            silence_ids: vec![None; schedule.silences.len()],
            acknowledged: Vec::new(),
            silences: vec![Receipt::default(); schedule.silences.len()],
            acknowledgements: vec![Receipt::default(); schedule.acknowledgements.len()],
            escalations: vec![EscalationReceipt::default(); schedule.escalations.len()],
            pages: vec![
                PageClient::default();
                schedule.paging.as_ref().map_or(0, |paging| paging.pages.len())
            ],
            substitute: Receipt::default(),
        }
    }

    /// Sends the requests of an event.
    pub(super) fn send(
        &mut self,
        fleet: &mut Fleet,
        at: f64,
        event: Event<'a>,
    ) -> Result<(), String> {
        let requests = if let Event::Reload(_) = event {
            let alive =
                (0..self.schedule.members).filter(|it| fleet.world.node(fleet.host(*it)).is_some());
            alive.map(|member| (member, "POST /-/reload".to_owned(), Value::Null)).collect()
        } else {
            Vec::from_iter(self.request(fleet, at, event))
        };
        for (member, line, body) in requests {
            let (method, target) = line.split_once(' ').expect("a method precedes the path");
            let body = if body.is_null() { String::new() } else { body.to_string() };
            let submitted =
                fleet.world.submit(HostId(member as u32), method, target, body.as_bytes())?;
            self.pending.push((at, member, event, submitted));
        }
        self.collect(&mut fleet.world)
    }

    /// Handles the responses that have arrived.
    pub(super) fn collect(&mut self, world: &mut World) -> Result<(), String> {
        for (at, member, event, mut submitted) in std::mem::take(&mut self.pending) {
            // A request can have the same time as either end of an outage.
            let waited = Span::new(at, world.age().as_secs_f64()).widened(1e-6, 1e-6);
            let is_interrupted =
                self.schedule.outages_of(member).any(|it| it.span.overlaps(waited));
            let error = match world.response(&mut submitted) {
                Some(response) if self.accept(at, event, &response) => continue,
                Some(it) => format!("{} {}", it.status, String::from_utf8_lossy(&it.body)),
                None if waited.length() > RESPONSE_TIMEOUT => "no response".to_owned(),
                None => {
                    self.pending.push((at, member, event, submitted));
                    continue;
                }
            };
            if !is_interrupted {
                return Err(format!("member {member} at {at:.3}: {error}, for {event:?}"));
            }
        }
        Ok(())
    }

    /// Returns the member, the method with the path, and the body of an event's request.
    fn request(
        &mut self,
        fleet: &Fleet,
        at: f64,
        event: Event<'_>,
    ) -> Option<(usize, String, Value)> {
        let schedule = self.schedule;
        let post = |member, path: &str, body| Some((member, format!("POST /api/v2/{path}"), body));
        let delete = |member, path| Some((member, format!("DELETE /api/v2/{path}"), Value::Null));
        let silence = |index: usize, values, id: Option<String>| {
            let it = &schedule.silences[index];
            let mut body = matching(it.selector, values);
            body["startsAt"] = fleet.stamp(START, at - 3600.0).into();
            body["endsAt"] = fleet.stamp(START, it.span.until).into();
            id.into_iter().for_each(|id| body["id"] = id.into());
            post(it.member, "silences", body)
        };
        let lasting =
            |span: Span| json!({"createdBy": "sim", "duration": format!("{:.0}s", span.length())});
        match event {
            Event::Post(it) => post(it.member, "alerts", alerts(fleet, schedule, it)),
            Event::Override(member, person, span) => {
                self.substitute.may_exist = true;
                let mut body = lasting(span);
                (body["schedule"], body["person"]) = ("db".into(), format!("p{person}").into());
                post(member, "overrides", body)
            }
            Event::Beat(it) if it.is_alert => {
                post(it.member, "alerts", json!([{"labels": {"alertname": "Watchdog"}}]))
            }
            Event::Beat(it) if it.fails => post(it.member, "heartbeats/job/fail", Value::Null),
            Event::Beat(it) => post(it.member, "heartbeats/job", Value::Null),
            Event::Silence(index, _) => {
                self.silences[index].may_exist = true;
                silence(index, 0, None)
            }
            Event::EditSilence(index, values) => {
                silence(index, values, Some(self.silence_ids[index].take()?))
            }
            Event::ExpireSilence(index) => {
                let id = self.silence_ids[index].take()?;
                self.silences[index].expired_at = Some(at);
                delete(schedule.silences[index].member, format!("silence/{id}"))
            }
            Event::Acknowledge(index, it) => {
                self.acknowledgements[index].may_exist = true;
                let mut body = matching(it.selector, 0);
                body["duration"] = format!("{:.0}s", it.span.length()).into();
                post(it.member, "acknowledgements", body)
            }
            Event::Escalate(index, it) => {
                self.escalations[index].may_exist = true;
                post(it.member, "escalations", matching(it.selector, 0))
            }
            Event::Page { index, page, request, member } => {
                let (line, body) = self.pages[index].request((index, page), request, at)?;
                Some((member, line, body))
            }
            Event::Withdraw => {
                let member = |index: usize| schedule.acknowledgements[index].member;
                let (index, id) =
                    self.acknowledged.pop_if(|it| schedule.is_running(member(it.0), at))?;
                self.acknowledgements[index].expired_at = Some(at);
                delete(member(index), format!("acknowledgements/{id}"))
            }
            _ => None,
        }
    }

    /// Records a response, and returns whether the request or a fault can explain it.
    fn accept(&mut self, at: f64, event: Event<'_>, response: &Response) -> bool {
        let (schedule, text) = (self.schedule, String::from_utf8_lossy(&response.body));
        let id = |key: &str| Some(serde_json::from_str::<Value>(&text).ok()?[key].as_str()?.into());
        let selects_nothing = ["no firing alert matches", "only pages by hand match"]
            .iter()
            .any(|refusal| text.contains(refusal));
        match (event, response.status) {
            (Event::Page { index, page, request, .. }, 200 | 400 | 404) => {
                return self.pages[index].accept(schedule, page, request, response);
            }
            (Event::Silence(index, _) | Event::EditSilence(index, _), 200) => {
                self.silences[index].is_confirmed = true;
                self.silence_ids[index] = id("silenceID");
            }
            (Event::ExpireSilence(index), 200) => self.silences[index].is_expiry_confirmed = true,
            (Event::Acknowledge(index, _), 200) => {
                self.acknowledgements[index].is_confirmed = true;
                self.acknowledged.extend(id("acknowledgementID").map(|id| (index, id)));
            }
            (Event::Acknowledge(index, _), _) if selects_nothing => {
                self.acknowledgements[index].may_exist = false;
            }
            (Event::Escalate(index, _), 200) => {
                let body: Value = serde_json::from_str(&text).unwrap_or_default();
                let alert = |step: &Value| {
                    let all = &self.schedule.alerts;
                    let posted =
                        step["fingerprint"].as_str().and_then(|own| super::alert_of(schedule, own));
                    // The server chooses the labels of the one alert that it raises itself.
                    posted.or_else(|| all.iter().position(|it| it.group == Alert::HEARTBEAT))
                };
                let receiver = |step: &Value| step["receiver"].as_str().unwrap_or_default().into();
                let steps = body["steps"].as_array().into_iter().flatten();
                let steps = steps.map(|it| (alert(it), receiver(it)));
                self.escalations[index].steps = steps.collect();
                return !self.escalations[index].steps.is_empty();
            }
            (Event::Escalate(index, _), 400)
                if selects_nothing || text.contains("no next step") =>
            {
                self.escalations[index].may_exist = false;
            }
            (Event::Withdraw, 200) => {
                let own = self.acknowledgements.iter_mut().filter(|it| it.expired_at == Some(at));
                own.for_each(|it| it.is_expiry_confirmed = true);
            }
            (Event::Override(..), 200) => self.substitute.is_confirmed = true,
            (_, 200) => {}
            (Event::Post(_), _) if !has_taken_alerts(response) => {
                return false;
            }
            (_, 503) => return schedule.disk_delay > 0.5 || !schedule.full_disks.is_empty(),
            // By the member's clock, the silence has already ended.
            (Event::Silence(index, _) | Event::EditSilence(index, _), 400) => {
                let it = &schedule.silences[index];
                return it.span.until < at + schedule.clock_offset(it.member, at) + 0.002;
            }
            // The ID was on a disk that has been replaced.
            (_, 404) => return schedule.outages.iter().any(|it| it.span.from < at),
            _ => return false,
        }
        true
    }
}

/// Returns the fields that silences and acknowledgements share. The matcher also lists `values`
/// values that no alert has.
fn matching(selector: Selector, values: usize) -> Value {
    let (name, mut value) = selector.label();
    value.extend((0..values).map(|it| format!("|db-{it}.example.org")));
    json!({
        "matchers": [{"name": name, "value": value, "isRegex": values > 0}],
        "createdBy": "sim",
        "comment": "see https://wiki.example/s3cret",
    })
}

fn alerts(fleet: &Fleet, schedule: &Schedule, post: &Post) -> Value {
    // Half a millisecond keeps rounding errors from changing the timestamp.
    let stamp = |at: f64| fleet.stamp(START, at + 0.0005).into();
    let alerts = post.alerts.iter().map(|(alert, times)| {
        let alert = &schedule.alerts[*alert];
        let labels: Value = alert.all_labels().collect();
        let mut body = json!({"labels": labels});
        if post.timestamps == Timestamps::Both {
            body["startsAt"] = stamp(times.from);
        }
        if post.timestamps != Timestamps::None {
            body["endsAt"] = stamp(times.until);
        }
        body
    });
    alerts.collect()
}
