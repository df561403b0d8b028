use alloc::{format, string::ToString as _, vec};

use campana_base::{
    id::FlushId,
    rng::{Seed, Stream},
    time::Timestamp,
};
use campana_client::{HttpConfig, Secret, SendErrorKind, schema::GoDuration, secret::TemplateUrl};
use campana_integrations::{
    Kind, NotificationAlert, WebhookConfig,
    fixture::{firing, integration, notification, resolved, webhook},
};
use campana_model::nflog::{Decision, SkipReason};

use super::{
    queue::{INTEGRATION_SENDS_MAX, SENDS_MAX},
    *,
};

const FIRST: Decision = Decision::Notify(nflog::Reason::FirstNotification);

const BASIS: Basis = Basis { wall: Timestamp::EPOCH, entry: None };

/// Deliveries on virtual time: executes their effects and records the results.
struct Bench {
    now: Instant,
    all: Deliveries,
    ids: Ids,
    decision: Decision,
    /// Until when decisions are postponed.
    postponed_to: Option<Instant>,
    /// Whether steps are run as soon as they are asked for.
    runs: bool,
    work: Vec<(WorkId, StepWork)>,
    sends: Vec<(SendId, Instant)>,
    reads: Vec<ReadId>,
    canceled: Vec<SendId>,
    attempts: Vec<Attempted>,
    ends: Vec<Finished>,
    prints: usize,
    /// Every effect with its time, to compare runs.
    trace: String,
}

const fn ms(ms: u64) -> Instant {
    Instant::from_nanos(ms * 1_000_000)
}

impl Bench {
    fn new(seed: u64) -> Self {
        let rng = Rng::new(Seed::from_number(seed), Stream::Delivery);
        Self {
            now: ms(1000),
            all: Deliveries::new(rng.clone(), rng, "Alertmanager/test".into(), "am".into()),
            ids: Ids::default(),
            decision: FIRST,
            postponed_to: None,
            runs: true,
            work: Vec::new(),
            sends: Vec::new(),
            reads: Vec::new(),
            canceled: Vec::new(),
            attempts: Vec::new(),
            ends: Vec::new(),
            prints: 0,
            trace: String::new(),
        }
    }

    fn open(&mut self, plan: Plan) -> DeliveryId {
        let id = self.all.open(self.now, plan);
        self.drain();
        id
    }

    fn drain(&mut self) {
        self.carry_out();
        while self.all.seat(self.now, &mut self.ids) {
            self.carry_out();
        }
    }

    fn carry_out(&mut self) {
        while let Some(progress) = self.all.poll_progress() {
            self.trace += &format!("{} {progress:?}\n", self.now.as_nanos());
            let Progress::Effect(effect) = progress else { continue };
            match effect {
                Effect::Attempted(attempted) => self.attempts.push(attempted),
                Effect::Cancel(send) => self.canceled.push(send),
                Effect::Decide(id) if self.postponed_to.is_some() => {
                    self.all.wait(id, self.postponed_to);
                }
                Effect::Decide(id) => {
                    self.all.decided(self.now, id, BASIS, self.decision, BTreeMap::new());
                }
                Effect::Finished(finished) => self.ends.push(*finished),
                Effect::Print(_) => self.prints += 1,
                Effect::Read(read, _) => self.reads.push(read),
                Effect::Mail(send, _, deadline) | Effect::Send(send, _, deadline) => {
                    self.sends.push((send, deadline))
                }
                Effect::Work(id, work) if self.runs => {
                    assert!(self.all.on_worked(self.now, &mut self.ids, id, work.run()));
                }
                Effect::Work(id, work) => self.work.push((id, *work)),
            }
        }
    }

    /// Runs the steps that were held back, and returns how many were still awaited.
    fn work(&mut self) -> usize {
        let mut known = 0;
        for (id, work) in core::mem::take(&mut self.work) {
            known += usize::from(self.all.on_worked(self.now, &mut self.ids, id, work.run()));
        }
        self.drain();
        known
    }

    /// Lets time pass, stopping at each deadline on the way.
    fn pass_to(&mut self, to: Instant) {
        while let Some(deadline) = self.all.deadline().filter(|deadline| deadline.at <= to) {
            assert_eq!(deadline.reason, Reason::Delivery);
            self.now = self.now.max(deadline.at);
            self.all.time_out_some(self.now, usize::MAX);
            self.drain();
            let later = self.all.deadline().is_none_or(|deadline| deadline.at > self.now);
            assert!(later, "no timer is left due");
        }
        self.now = to;
    }

    /// Lets time pass until the next exchange is asked for.
    fn next_send(&mut self) -> SendId {
        while self.sends.is_empty() {
            let deadline = self.all.deadline().expect("something is still to come");
            self.pass_to(deadline.at);
        }
        self.sends.remove(0).0
    }

    fn respond(&mut self, send: SendId, result: Result<HttpResponse, SendError>) -> bool {
        let known = self.all.on_sent(&mut self.ids, send, result);
        self.drain();
        known
    }

    fn end(&self) -> &End {
        assert_eq!(self.ends.len(), 1, "{:?}", self.ends);
        assert!(self.all.is_empty() && self.all.deadline().is_none());
        &self.ends[0].end
    }
}

fn plan_of(alerts: Vec<NotificationAlert>, kind: Kind) -> Plan {
    Plan {
        flight: FlushId(1),
        notification: Arc::new(notification("x", alerts)),
        integration: Arc::new(integration(kind, HttpConfig::default())),
        as_of: Timestamp::EPOCH,
        since: ms(0),
        due: ms(0),
        role: Role::Group,
        basis: BASIS,
        deadline: ms(301_000),
        repeat_interval: Duration::from_secs(3600),
        log_key: nflog::Key {
            group_key: "".into(),
            receiver: "x".into(),
            integration: "webhook".into(),
            index: 0,
        },
        hashes: Hashes::default(),
    }
}

pub(crate) fn plan() -> Plan {
    plan_of(vec![firing("a")], Kind::Webhook(webhook().into()))
}

fn status(status: u16) -> Result<HttpResponse, SendError> {
    Ok(HttpResponse { status, ..HttpResponse::default() })
}

fn delivered() -> End {
    End::Delivered(nflog::Reason::FirstNotification)
}

fn failed(error: &str, cause: FailureReason, is_final: bool) -> End {
    End::Failed { error: error.to_string(), cause, is_final }
}

#[test]
fn a_delivery_is_made() {
    let mut bench = Bench::new(1);
    let id = bench.open(plan());
    assert_eq!(bench.all.plan(id).map(|plan| plan.flight), Some(FlushId(1)));
    // The attempt has all of the time of its flush.
    assert_eq!((bench.all.len(), bench.sends[0].1), (1, ms(301_000)));
    let send = bench.next_send();
    bench.now = ms(1300);
    assert!(bench.respond(send, status(200)));
    assert_eq!(*bench.end(), delivered());
    assert_eq!((bench.ends[0].id, bench.ends[0].attempts), (id, 1));
    assert_eq!(bench.ends[0].took, Duration::from_millis(300));
    let attempt = &bench.attempts[0];
    assert_eq!((attempt.failed, attempt.attempt), (false, 1));
    assert_eq!(attempt.took, Duration::from_millis(300));
    assert!(bench.canceled.is_empty());
    assert!(!bench.respond(send, status(200)), "a second response is ignored");
}

#[test]
fn the_decision_waits_until_the_delivery_is_due() {
    let mut bench = Bench::new(1);
    let id = bench.open(Plan { due: ms(16_000), ..plan() });
    bench.pass_to(ms(15_999));
    assert!(bench.sends.is_empty());
    bench.decision = Decision::Skip(SkipReason::RepeatNotDue { due_at: Timestamp::EPOCH });
    bench.pass_to(ms(16_000));
    assert!(matches!(bench.end(), End::Skipped(SkipReason::RepeatNotDue { .. })));
    assert_eq!((bench.ends[0].attempts, bench.ends[0].took), (0, Duration::ZERO));
    assert!(bench.attempts.is_empty());
    // A late or repeated decision changes nothing.
    bench.all.decided(bench.now, id, BASIS, FIRST, BTreeMap::new());
    bench.drain();
    assert_eq!(bench.ends.len(), 1);
}

#[test]
fn a_second_decision_is_ignored() {
    let mut bench = Bench::new(1);
    let id = bench.open(plan());
    bench.all.decided(bench.now, id, BASIS, FIRST, BTreeMap::new());
    bench.drain();
    assert_eq!((bench.sends.len(), bench.ends.len()), (1, 0));
}

#[test]
fn an_empty_notification_counts_as_delivered() {
    let mut bench = Bench::new(1);
    let mut plan = plan_of(vec![resolved("a")], Kind::Webhook(webhook().into()));
    Arc::get_mut(&mut plan.integration).expect("not shared").send_resolved = false;
    bench.open(plan);
    assert_eq!(*bench.end(), delivered());
    assert!(bench.attempts.is_empty() && bench.sends.is_empty());
}

#[test]
fn the_log_integration_prints() {
    let mut bench = Bench::new(1);
    bench.open(plan_of(vec![firing("a")], Kind::Log(Default::default())));
    assert_eq!(*bench.end(), delivered());
    assert_eq!((bench.prints, bench.attempts.len()), (1, 1));
}

#[test]
fn failures_are_retried_with_exponential_backoff() {
    let mut bench = Bench::new(1);
    bench.open(plan());
    let mut before = bench.now;
    for attempt in 1..=6_i32 {
        let send = bench.next_send();
        let wait = bench.now.since(before).as_secs_f64();
        if attempt > 1 {
            let middle = 0.5 * 1.5_f64.powi(attempt - 2);
            assert!((middle * 0.5..middle * 1.5).contains(&wait), "{attempt}: {wait}");
        }
        // The wait counts from the attempt's start.
        before = bench.now;
        bench.pass_to(bench.now + Duration::from_millis(100));
        let code = if attempt == 3 { 502 } else { 500 };
        bench.respond(send, status(if attempt == 6 { 200 } else { code }));
    }
    assert_eq!(*bench.end(), delivered());
    assert_eq!(bench.ends[0].attempts, 6);
    // An error is reported only if it differs from the previous one.
    let reported: Vec<_> = bench.attempts.iter().map(|a| a.retried.is_some()).collect();
    assert_eq!(reported, [true, false, true, true, false, false]);
    let numbers: Vec<_> = bench.attempts.iter().map(|a| (a.attempt, a.failed)).collect();
    assert_eq!(numbers[4..], [(5, true), (6, false)]);
}

#[test]
fn an_attempt_that_outlasts_its_pause_is_retried_at_once() {
    let mut bench = Bench::new(1);
    bench.open(plan());
    let send = bench.next_send();
    bench.pass_to(ms(31_000));
    bench.respond(send, status(500));
    bench.next_send();
    assert_eq!(bench.now, ms(31_000));
}

#[test]
fn a_final_error_ends_the_delivery() {
    let mut bench = Bench::new(1);
    bench.open(plan());
    let send = bench.next_send();
    bench.respond(send, status(404));
    assert_eq!(
        *bench.end(),
        failed("unexpected status code 404", FailureReason::ClientError, true)
    );
    assert_eq!(bench.attempts[0].retried, None);
    assert!(bench.attempts[0].failed);
}

#[test]
fn retry_after_is_waited_for() {
    let mut bench = Bench::new(1);
    bench.open(plan());
    let send = bench.next_send();
    let headers = vec![("retry-after".to_string(), "20".to_string())];
    bench.respond(send, Ok(HttpResponse { status: 429, headers, ..HttpResponse::default() }));
    let send = bench.next_send();
    assert_eq!(bench.now, ms(21_000));
    // A rate limit is probed after a minute at the latest, an outage after nine seconds.
    let mut send = send;
    for (code, next) in [(429, 81_000), (503, 90_000)] {
        let headers = vec![("retry-after".to_string(), "500".to_string())];
        bench.respond(send, Ok(HttpResponse { status: code, headers, ..HttpResponse::default() }));
        send = bench.next_send();
        assert_eq!(bench.now, ms(next), "{code}");
    }
}

#[test]
fn the_deadline_aborts_a_request() {
    let mut bench = Bench::new(1);
    bench.open(plan());
    let send = bench.next_send();
    bench.pass_to(ms(301_000));
    let cause = FailureReason::ContextDeadlineExceeded;
    assert_eq!(*bench.end(), failed("context deadline exceeded", cause, false));
    assert_eq!(bench.canceled, [send]);
    assert!(bench.attempts[0].failed, "the attempt counts as failed");
    assert_eq!(bench.attempts[0].took, Duration::from_secs(300));
    assert!(!bench.respond(send, status(200)), "late responses are ignored");
}

#[test]
fn the_last_real_error_is_what_a_deadline_reports() {
    let mut bench = Bench::new(1);
    bench.open(plan());
    let send = bench.next_send();
    bench.respond(send, status(500));
    let send = bench.next_send();
    // The client's own timeout arrives just before the deadline's timer.
    bench.now = ms(301_000);
    let error = SendError { kind: SendErrorKind::Timeout, message: "timeout".to_string() };
    bench.respond(send, Err(error));
    bench.pass_to(ms(301_000));
    assert_eq!(
        *bench.end(),
        failed("unexpected status code 500", FailureReason::ServerError, false)
    );
    assert_eq!(bench.attempts[1].retried, None);
}

#[test]
fn a_response_that_is_being_classified_outlives_the_deadline() {
    let mut bench = Bench::new(1);
    bench.open(plan());
    let send = bench.next_send();
    bench.now = ms(300_999);
    bench.runs = false;
    bench.respond(send, status(200));
    bench.pass_to(ms(301_001));
    assert_eq!(bench.ends.len(), 0);
    assert_eq!(bench.work(), 1);
    assert_eq!(*bench.end(), delivered());
}

#[test]
fn a_step_that_ends_after_the_deadline_sends_nothing() {
    let mut bench = Bench::new(1);
    bench.runs = false;
    bench.open(plan());
    bench.pass_to(ms(301_001));
    assert_eq!((bench.work(), bench.sends.len()), (1, 0));
    let cause = FailureReason::ContextDeadlineExceeded;
    assert_eq!(*bench.end(), failed("context deadline exceeded", cause, false));
}

#[test]
fn a_late_first_attempt_has_the_whole_flush_time() {
    let mut bench = Bench::new(1);
    bench.open(Plan { due: ms(2000), ..plan() });
    // The process was stopped for longer than the delivery had.
    bench.now = ms(400_000);
    bench.all.time_out_some(bench.now, usize::MAX);
    bench.drain();
    assert_eq!((bench.ends.len(), bench.sends[0].1), (0, ms(699_000)));
}

#[test]
fn an_attempt_has_the_integrations_own_timeout() {
    // The attempt begins after a second; the flush ends after the time given.
    for (timeout, flush, want) in [(5, 301_000, 6000), (20, 12_000, 12_000), (20, 3000, 11_000)] {
        let config = WebhookConfig { timeout: GoDuration(timeout * 1_000_000_000), ..webhook() };
        let plan = plan_of(vec![firing("a")], Kind::Webhook(config.into()));
        let mut bench = Bench::new(1);
        bench.open(Plan { deadline: ms(flush), ..plan });
        assert_eq!(bench.sends[0].1, ms(want), "{timeout} s, {flush} ms");
    }
}

#[test]
fn files_are_read_for_every_attempt() {
    let config = WebhookConfig { url_file: "url".into(), ..WebhookConfig::default() };
    let mut bench = Bench::new(1);
    bench.open(plan_of(vec![firing("a")], Kind::Webhook(config.into())));
    let read = bench.reads[0];
    assert!(bench.all.on_read(&mut bench.ids, read, Ok("http://h/".into())));
    bench.drain();
    assert!(!bench.all.on_read(&mut bench.ids, read, Ok("http://h/".into())));
    let send = bench.next_send();
    bench.respond(send, status(500));
    bench.pass_to(ms(5000));
    assert_eq!((bench.reads.len(), bench.sends.len()), (2, 0));
    bench.pass_to(ms(400_000));
    assert!(!bench.all.on_read(&mut bench.ids, bench.reads[1], Ok("http://h/".into())));
    assert_eq!(bench.ends.len(), 1);
}

#[test]
fn a_step_that_panicked_fails_the_delivery() {
    let mut bench = Bench::new(1);
    bench.runs = false;
    bench.open(plan());
    let (work, step) = bench.work.pop().expect("a step");
    assert!(bench.all.on_work_lost(bench.now, work));
    bench.drain();
    assert!(matches!(bench.end(), End::Failed { is_final: true, .. }));
    assert!(!bench.all.on_work_lost(bench.now, work));
    assert!(!bench.all.on_worked(bench.now, &mut bench.ids, work, step.run()));
}

#[test]
fn an_integration_has_a_limited_number_of_slots() {
    let mut bench = Bench::new(1);
    for _ in 0..INTEGRATION_SENDS_MAX + 2 {
        bench.open(plan());
    }
    assert_eq!(bench.sends.len(), INTEGRATION_SENDS_MAX);
    let mut other = plan();
    other.notification = Arc::new(notification("y", vec![firing("a")]));
    bench.open(other);
    assert_eq!(bench.sends.len(), INTEGRATION_SENDS_MAX + 1, "receivers do not share slots");

    // A delivery holds no slot during its backoff or after its end; the queue is served in order.
    let first = bench.sends[0].0;
    let second = bench.sends[1].0;
    bench.respond(first, status(500));
    assert_eq!(bench.sends.len(), INTEGRATION_SENDS_MAX + 2);
    bench.respond(second, status(200));
    assert_eq!(bench.sends.len(), INTEGRATION_SENDS_MAX + 3);
    bench.pass_to(ms(5000));
    assert_eq!(bench.sends.len(), INTEGRATION_SENDS_MAX + 4, "retries have slots of their own");
}

#[test]
fn queued_deliveries_get_the_slots_freed_at_the_deadline_in_order() {
    let mut bench = Bench::new(1);
    let ids: Vec<DeliveryId> = (0..3 * INTEGRATION_SENDS_MAX).map(|_| bench.open(plan())).collect();
    for (round, ids) in ids.chunks(INTEGRATION_SENDS_MAX).enumerate() {
        let deadline = ms(301_000 + 300_000 * round as u64);
        let sends = core::mem::take(&mut bench.sends);
        let started: Vec<_> =
            sends.iter().map(|(send, at)| (bench.all.delivery_of(*send), *at)).collect();
        assert_eq!(started, ids.iter().map(|id| (Some(*id), deadline)).collect::<Vec<_>>());
        bench.pass_to(deadline);
    }
    assert_eq!((bench.ends.len(), bench.canceled.len()), (ids.len(), ids.len()));
    assert!(bench.all.is_empty());
}

#[test]
fn a_shutdown_cancels_everything() {
    let mut bench = Bench::new(1);
    let count = INTEGRATION_SENDS_MAX + 3;
    for _ in 0..count {
        bench.open(plan());
    }
    bench.open(Plan { due: ms(50_000), ..plan() });
    bench.pass_to(ms(3000));
    let send = bench.sends[0].0;
    bench.respond(send, status(500));
    let sends = bench.sends.len();
    bench.all.cancel_all(bench.now);
    bench.drain();
    assert_eq!(bench.sends.len(), sends, "nothing starts any more");
    assert_eq!(bench.ends.len(), count + 1);
    assert_eq!(
        bench.ends[0].end,
        failed("unexpected status code 500", FailureReason::ServerError, false)
    );
    assert_eq!(
        bench.ends[1].end,
        failed("context canceled", FailureReason::ContextCanceled, false)
    );
    assert_eq!(bench.canceled.len(), INTEGRATION_SENDS_MAX);
    assert!(bench.all.is_empty() && bench.all.deadline().is_none());
    assert!(!bench.respond(send, status(200)));
}

/// Runs a mix of deliveries against a receiver that fails in a pattern.
fn run(seed: u64) -> String {
    let mut bench = Bench::new(seed);
    for i in 0..100_u64 {
        bench.open(Plan { due: ms(1000 + i % 7 * 300), ..plan() });
    }
    let mut turn = 0_u16;
    while !bench.all.is_empty() {
        let send = bench.next_send();
        turn += 1;
        bench.now = bench.now + Duration::from_millis(u64::from(turn % 5));
        bench.respond(send, status([200, 500, 503, 404][usize::from(turn) % 4]));
    }
    assert_eq!(bench.ends.len(), 100);
    bench.trace
}

#[test]
fn the_same_seed_gives_the_same_run() {
    assert_eq!(run(7), run(7));
    assert_ne!(run(7), run(8));
}

#[test]
fn a_delivery_postponed_after_an_attempt_ends_at_its_deadline() {
    let mut bench = Bench::new(1);
    bench.open(plan());
    let send = bench.next_send();
    bench.respond(send, status(503));
    bench.postponed_to = Some(ms(400_000));
    bench.pass_to(ms(301_000));
    assert!(matches!(bench.end(), End::Failed { is_final: false, .. }), "{:?}", bench.end());
}

#[test]
fn integrations_that_hang_leave_room_for_others() {
    let mut bench = Bench::new(1);
    let plan_for = |receiver: usize| {
        let content = notification(&format!("r{receiver}"), vec![firing("a")]);
        let url = TemplateUrl(Secret::new(format!("http://r{receiver}/")));
        let kind = Kind::Webhook(WebhookConfig { url, ..webhook() }.into());
        Plan { notification: Arc::new(content), ..plan_of(Vec::new(), kind) }
    };
    for receiver in 0..10 {
        for _ in 0..INTEGRATION_SENDS_MAX {
            bench.open(plan_for(receiver));
        }
    }
    bench.pass_to(ms(5000));
    assert!(bench.sends.len() <= SENDS_MAX + 10, "{}", bench.sends.len());
    for receiver in 10..50 {
        let before = bench.sends.len();
        bench.open(plan_for(receiver));
        assert_eq!(bench.sends.len(), before + 1, "each integration has a slot");
    }
}

/// Returns the plan of a receiver with a webhook at this URL.
fn webhook_plan(receiver: &str, url: &str) -> Plan {
    let url = TemplateUrl(Secret::new(url));
    let kind = Kind::Webhook(WebhookConfig { url, ..webhook() }.into());
    let content = notification(receiver, vec![firing("a")]);
    Plan { notification: Arc::new(content), ..plan_of(Vec::new(), kind) }
}

#[test]
fn the_limit_on_open_files_leaves_other_hosts_a_slot() {
    let mut bench = Bench::new(1);
    bench.all.set_file_limit(30);
    // The older a delivery is, the later its receiver's name comes.
    let ids = Vec::from_iter((0..40).rev().map(|team| {
        bench.open(webhook_plan(&format!("t{team:02}"), &format!("http://gateway/{team}")))
    }));
    assert_eq!(bench.sends.len(), 10 + 1, "the ordinary slots, and the gateway's in the reserve");
    bench.respond(bench.sends[0].0, status(200));
    assert_eq!(bench.all.delivery_of(bench.sends[11].0), Some(ids[11]));
    for other in 0..20 {
        let before = bench.sends.len();
        bench.open(webhook_plan(&format!("o{other}"), &format!("http://gateway:{other}1/")));
        assert_eq!(bench.sends.len() - before, usize::from(other < 9), "the reserve has ten slots");
    }
    while let Some((send, _)) = bench.sends.pop() {
        bench.respond(send, status(200));
    }
    assert_eq!(bench.ends.len(), 60);
}

#[test]
fn concurrent_attempts_keep_each_others_jira_issues() {
    use campana_client::schema::Url;
    use campana_integrations::jira::JiraConfig;

    let api_url = Url::new("https://example.atlassian.net/rest/api/2");
    let kind = Kind::Jira(JiraConfig { api_url, project: "P".into(), ..Default::default() }.into());
    let plan_for = |group: usize| {
        let mut plan = plan_of(vec![firing("a")], kind.clone());
        Arc::make_mut(&mut plan.notification).group_key = format!("g{group}").into();
        plan
    };
    let mut bench = Bench::new(1);
    for group in 0..5 {
        bench.open(plan_for(group));
    }
    for is_search in [true, false] {
        for (group, (send, _)) in core::mem::take(&mut bench.sends).into_iter().enumerate() {
            let body = match is_search {
                true => r#"{"issues":[]}"#.into(),
                false => format!(r#"{{"id":"{group}","key":"P-{group}"}}"#),
            };
            bench.respond(
                send,
                Ok(HttpResponse { status: 200, headers: vec![], body: body.into() }),
            );
        }
    }
    for group in 0..5 {
        let cache = bench.all.memories.recall(&plan_for(group));
        let issue = cache.recall("issue", Timestamp::EPOCH).map(Secret::expose);
        assert_eq!(issue, Some(&*group.to_string()));
    }
}
