//! Tests of the whole node, driven manually on virtual time.

use alloc::{boxed::Box, format, string::String, sync::Arc, vec, vec::Vec};
use core::time::Duration;

mod access;
mod components;
mod history;
mod journal;
mod light;
mod muting;
mod peers;
mod receiver_tests;
mod recorder;
mod regroup;
mod reload;
mod responders;
mod secrets;
mod tasks;
mod tracing;

use campana_base::{
    rng::Seed,
    time::{Instant, Stamp},
};
use campana_client::{Exchange, HttpResponse, SendError, SendErrorKind};
use campana_labels::{Labels, Matcher, Matchers, Op};
use campana_model::{alert::AlertBatch, silence::Draft};
use campana_storage::persist::{self, Saved};

use super::*;
use crate::simulation::run::{Run, World, successful_result};

const CONFIG: &str = "
route:
  receiver: hook
  group_by: [alertname]
  group_wait: 2s
  group_interval: 5s
  repeat_interval: 12s
receivers:
  - name: hook
    webhook_configs: [{url: 'http://127.0.0.1:1/'}]
inhibit_rules:
  - source_matchers: [sev=crit]
    target_matchers: [sev=warn]
    equal: [job]
";

/// The status of a receiver that never responds.
const HANGS: u16 = 1;

/// The mock runtime: its settings and the outputs of a run.
#[derive(Default)]
struct Seen {
    /// The time, in milliseconds, and body of each request.
    sent: Vec<(u64, String)>,
    exchanges: Vec<Exchange>,
    replies: Vec<RequestResult>,
    saved: Option<Vec<u8>>,
    journals: alloc::collections::BTreeMap<String, Vec<u8>>,
    disk_error: Option<String>,
    /// Whether appends never complete.
    disk_hangs: bool,
    /// The appends that were requested while the disk hung.
    hung: Vec<persist::Append>,
    /// If syncs take time: the appends that are written and wait for their sync.
    syncs: Option<Vec<AppendId>>,
    events: Vec<Event>,
    config: String,
    status: u16,
    stopped: bool,
    calls: Vec<campana_client::grpc::Call>,
    is_traced: bool,
    /// The bytes of all `Output::Record`s.
    recorded: Vec<u8>,
    /// The same bytes by file.
    records: alloc::collections::BTreeMap<String, Vec<u8>>,
    /// The number of jobs that were passed to a worker.
    works: usize,
    /// Whether history encoding jobs panic.
    packing_panics: bool,
}

impl World for Seen {
    fn carry_out(&mut self, now: Now, output: Output) -> Option<Input> {
        let now_ms = now.instant.as_nanos().div_ceil(1_000_000);
        match output {
            Output::Work(id, Work::PackHistory(_)) if self.packing_panics => {
                Some(Input::Worked(id, WorkResult::Panicked("broken".into())))
            }
            Output::Work(id, work) => {
                self.works += 1;
                Some(Input::Worked(id, work.run()))
            }
            Output::Send(id, exchange, _) => {
                let body = String::from_utf8_lossy(&exchange.body).into_owned();
                self.sent.push((now_ms, body));
                self.exchanges.push(*exchange);
                if self.status == HANGS {
                    return None;
                }
                let response = HttpResponse { status: self.status, ..HttpResponse::default() };
                let refused = || SendError {
                    kind: SendErrorKind::Connection,
                    message: "connection refused".into(),
                };
                Some(Input::Sent(id, if self.status == 0 { Err(refused()) } else { Ok(response) }))
            }
            Output::Mail(id, session, deadline) => {
                self.sent.push((now_ms, session.mail().to.join(",")));
                successful_result(Output::Mail(id, session, deadline))
            }
            Output::Grpc(id, call, _) => {
                self.calls.push(*call);
                Some(Input::Sent(id, Ok(HttpResponse { status: 200, ..HttpResponse::default() })))
            }
            Output::Trace(is_on) => {
                self.is_traced = is_on;
                None
            }
            Output::Read(id, _) => Some(Input::Read(id, Ok(self.config.clone().into_bytes()))),
            Output::Append(append) if self.disk_hangs => {
                self.hung.push(append);
                None
            }
            Output::Append(append) => {
                let result = match &self.disk_error {
                    Some(error) => Err(error.clone()),
                    None => {
                        let file = self.journals.entry(append.file).or_default();
                        file.truncate(append.offset as usize);
                        file.extend_from_slice(&append.bytes);
                        Ok(())
                    }
                };
                if let Some(syncs) = self.syncs.as_mut().filter(|_| append.sync) {
                    syncs.push(append.id);
                    return None;
                }
                Some(Input::Appended(append.id, result))
            }
            Output::Record(id, path, bytes) => {
                let path = String::from(path.as_deref().unwrap_or_default());
                self.records.entry(path).or_default().extend_from_slice(&bytes);
                self.recorded.extend_from_slice(&bytes);
                Some(Input::Recorded(id, self.disk_error.clone().map_or(Ok(()), Err)))
            }
            Output::Remove(name) => {
                self.journals.remove(&name);
                None
            }
            Output::Save(id, ..) if self.disk_error.is_some() => {
                Some(Input::Saved(id, Err("full".into())))
            }
            Output::Save(id, _, bytes) => {
                self.saved = Some(bytes);
                Some(Input::Saved(id, Ok(())))
            }
            Output::Response(_, reply) => {
                self.replies.push(reply);
                None
            }
            Output::Log(event) => {
                let is_expected = self.status != 200
                    || self.disk_error.is_some()
                    || self.disk_hangs
                    || self.packing_panics;
                let is_error = event.level() == event::Level::Error;
                assert!(!is_error || is_expected, "{event:?}");
                self.events.push(event);
                None
            }
            Output::Stopped => {
                self.stopped = true;
                None
            }
            Output::Datagram { .. } | Output::Resolve(..) | Output::Stream(..) => {
                panic!("a node without a cluster gossips")
            }
            Output::CheckSecrets(_) | Output::Export(_) | Output::SaveCheckpoint(..) => {
                panic!("this runtime has not declared that it has the files of a host")
            }
            output @ (Output::Glob(..) | Output::Cancel(_)) => successful_result(output),
        }
    }
}

type Rig = Run<Seen>;

impl Rig {
    fn new(config: &str) -> Self {
        Self::with(config, Saved::default(), 0)
    }

    fn with(config: &str, saved: Saved, now_ms: u64) -> Self {
        let settings = Settings { config_file: Some("c.yml".into()), ..Settings::default() };
        Self::with_options(settings, config, saved, now_ms)
    }

    fn with_options(settings: Settings, config: &str, saved: Saved, now_ms: u64) -> Self {
        Self::begin(
            at(now_ms),
            start(settings, config, saved),
            Seen { config: config.into(), status: 200, ..Seen::default() },
        )
    }

    /// Runs until virtual time `ms`, stopping at each deadline on the way.
    fn until(&mut self, ms: u64) {
        self.play_until(at(ms).instant);
    }

    fn now_ms(&self) -> u64 {
        self.now.instant.as_nanos() / 1_000_000
    }

    /// Lets the wall clock jump.
    fn jump(&mut self, ms: i64) {
        self.now.wall = Timestamp::from_nanos(self.now.wall.as_nanos() + ms * 1_000_000);
    }

    fn post(&mut self, labels: &[(&str, &str)], ends_ms: Option<u64>) {
        let mut batch = AlertBatch::new();
        let labels = Labels::from_pairs(labels.iter().copied());
        let end = ends_ms.map(|ms| Stamp::utc(at(ms).wall));
        batch.push_labels(&labels, &Labels::empty(), "", (None, end));
        self.input(Input::request(CallId(1), Request::PostAlerts(batch)));
    }

    fn sent_at(&self) -> Vec<u64> {
        self.world.sent.iter().map(|(ms, _)| *ms).collect()
    }
}

fn start(settings: Settings, config: &str, saved: Saved) -> Start {
    Start {
        files_max: usize::MAX,
        config: Arc::new(load_config(config.as_bytes(), &settings).expect("valid")),
        settings: Arc::new(settings),
        external_url: Arc::from("http://am"),
        hostname: Arc::from("am"),
        gossip: None,
        saved,
        abandoned: Vec::new(),
        seed: Seed::from_number(1),
    }
}

fn at(ms: u64) -> Now {
    Now {
        instant: Instant::from_nanos(ms * 1_000_000),
        wall: Timestamp::from_parts(1_700_000_000, 0) + Duration::from_millis(ms),
    }
}

#[test]
fn an_alert_is_notified_after_group_wait_and_repeated_at_the_tick_after_repeat_interval() {
    let mut rig = Rig::new(CONFIG);
    rig.post(&[("alertname", "A")], None);
    rig.until(40_000);
    // Ticks at 2, 7, 12, 17 …; the first one more than 12 s after 2 is 17.
    assert_eq!(rig.sent_at(), [2000, 17_000, 32_000]);
    assert!(rig.world.sent[0].1.contains("\"notification_reason\":\"first notification\""));
    assert!(rig.world.sent[1].1.contains("\"notification_reason\":\"repeat interval elapsed\""));
}

#[test]
fn a_resolved_alert_is_notified_once_and_leaves_its_group() {
    let mut rig = Rig::new(CONFIG);
    rig.post(&[("alertname", "A")], None);
    rig.until(3000);
    rig.post(&[("alertname", "A")], Some(3000));
    rig.until(60_000);
    assert_eq!(rig.sent_at(), [2000, 7000]);
    assert!(rig.world.sent[1].1.contains("\"status\":\"resolved\""));
    assert!(rig.engine.state.groups().is_empty());
    assert_eq!(rig.engine.state.alerts().iter().map(|(_, entry)| entry.groups).sum::<u32>(), 0);
    rig.post(&[("alertname", "A")], None);
    rig.until(70_000);
    assert_eq!(rig.sent_at(), [2000, 7000, 62_000], "a refire makes a new group");
}

#[test]
fn an_alert_that_resolves_before_the_first_flush_is_never_notified() {
    let mut rig = Rig::new(CONFIG);
    rig.post(&[("alertname", "A")], None);
    rig.until(1000);
    rig.post(&[("alertname", "A")], Some(1000));
    rig.until(60_000);
    assert!(rig.sent_at().is_empty());
    assert!(rig.engine.state.groups().is_empty());
}

#[test]
fn silences_and_inhibition_mute() {
    let mut rig = Rig::new(CONFIG);
    rig.post(&[("alertname", "A"), ("sev", "warn"), ("job", "x")], None);
    rig.post(&[("alertname", "B"), ("sev", "crit"), ("job", "x")], None);
    rig.post(&[("alertname", "C")], None);
    let matcher = Matcher::new("alertname", Op::Equal, "C").expect("no regex");
    let draft = Draft {
        id: None,
        matcher_sets: vec![Matchers::new(vec![matcher])],
        starts_at: Timestamp::ZERO,
        ends_at: at(20_000).wall,
        created_by: "me".into(),
        comment: "c".into(),
        annotations: Default::default(),
    };
    rig.input(Input::request(CallId(2), Request::PutSilence(Box::new(draft))));
    assert!(matches!(rig.world.replies.last(), Some(Ok(Response::SilenceStored(_)))));
    rig.until(10_000);
    assert_eq!(rig.sent_at(), [2000]);
    assert!(rig.world.sent[0].1.contains("\"alertname\":\"B\""));
    rig.until(22_000);
    assert!(rig.world.sent.iter().any(|(ms, body)| *ms == 20_000 && body.contains("\"C\"")));
    assert!(!rig.world.sent.iter().any(|(_, body)| body.contains("\"A\"")));
}

#[test]
fn a_reload_of_the_same_file_changes_nothing() {
    let mut rig = Rig::new(CONFIG);
    rig.post(&[("alertname", "A")], None);
    rig.until(4000);
    let before = rig.engine.deadline();
    rig.input(Input::request(CallId(9), Request::Reload { dry_run: false }));
    assert!(matches!(rig.world.replies.last(), Some(Ok(Response::Reloaded(None)))));
    assert_eq!(rig.engine.deadline(), before);
    rig.until(20_000);
    assert_eq!(rig.sent_at(), [2000, 17_000]);
}

#[test]
fn a_broken_file_leaves_the_old_configuration() {
    let mut rig = Rig::new(CONFIG);
    rig.world.status = 500; // errors are expected
    rig.world.config = "route: {receiver: nobody}".into();
    rig.input(Input::request(CallId(9), Request::Reload { dry_run: false }));
    let Some(Err(RequestError::Reload(error))) = rig.world.replies.last() else {
        panic!("refused")
    };
    assert!(error.contains("nobody"), "{error}");
    assert_eq!(rig.engine.state.config().receivers[0].name.as_ref(), "hook");
}

#[test]
fn failures_are_retried_until_the_deadline_and_again_at_the_next_tick() {
    let mut rig = Rig::new(CONFIG);
    rig.world.status = 503;
    rig.post(&[("alertname", "A")], None);
    rig.until(11_900);
    let attempts = rig.sent_at().len();
    assert!((4..14).contains(&attempts), "{attempts}");
    rig.until(12_000);
    rig.world.status = 200;
    rig.until(20_000);
    let body = &rig.world.sent.last().expect("sent").1;
    assert!(body.contains("\"first notification\""), "nothing was logged before");
    let sent = rig.sent_at().len();
    rig.until(23_000);
    assert_eq!(rig.sent_at().len(), sent, "a delivered notification is not resent");
}

#[test]
fn a_restart_from_the_checkpoint_repeats_nothing() {
    let mut rig = Rig::new(CONFIG);
    rig.post(&[("alertname", "A")], None);
    rig.until(4000);
    rig.input(Input::Shutdown);
    assert!(rig.world.stopped);
    let saved = persist::decode(&rig.world.saved.expect("saved")).expect("decodes");
    assert_eq!((saved.alerts.len(), saved.nflog.len()), (1, 2), "an entry and the configuration");
    let mut rig = Rig::with(CONFIG, saved, 5000);
    rig.until(13_900);
    assert!(rig.sent_at().is_empty());
    rig.until(40_000);
    assert!(!rig.sent_at().is_empty());
}

#[test]
fn a_shutdown_waits_for_requests_in_flight_and_no_longer_than_its_grace() {
    let mut rig = Rig::new(CONFIG);
    rig.post(&[("alertname", "A")], None);
    rig.world.status = HANGS;
    rig.until(2000);
    rig.input(Input::Shutdown);
    rig.input(Input::request(CallId(7), Request::Reload { dry_run: false }));
    assert!(matches!(rig.world.replies.last(), Some(Err(RequestError::Stopping))));
    rig.until(6900);
    assert!(!rig.world.stopped, "the request may still succeed");
    rig.until(7100);
    assert!(rig.world.stopped);
    assert!(rig.world.saved.is_some());
    assert_eq!(rig.engine.deadline(), None, "nothing wakes a node that has stopped");
}

#[test]
fn a_wall_clock_that_jumps_moves_no_tick() {
    for jump_ms in [-86_400_000, -3000, 3000, 100_000] {
        let mut rig = Rig::new(CONFIG);
        rig.post(&[("alertname", "A")], None);
        rig.until(4000);
        rig.jump(jump_ms);
        // A refresh, as Prometheus would send it by its own, correct clock.
        rig.post(&[("alertname", "A")], None);
        rig.until(6900);
        assert_eq!(rig.sent_at(), [2000], "after a jump by {jump_ms} ms");
        rig.post(&[("alertname", "B")], None);
        rig.until(9500);
        assert_eq!(rig.sent_at().last(), Some(&8900), "a new group waits group_wait: {jump_ms} ms");
    }
}

#[test]
fn a_resolution_is_sent_after_the_clock_jumps_back() {
    let mut rig = Rig::new(CONFIG);
    rig.post(&[("alertname", "A")], None);
    rig.until(4000);
    rig.jump(-3000);
    let end = rig.now.wall;
    let mut batch = AlertBatch::new();
    let labels = Labels::from_pairs([("alertname", "A")]);
    batch.push_labels(&labels, &Labels::empty(), "", (None, Some(Stamp::utc(end))));
    rig.input(Input::request(CallId(1), Request::PostAlerts(batch)));
    rig.until(8000);
    assert_eq!(rig.sent_at(), [2000, 7000]);
    assert!(rig.world.sent[1].1.contains("\"status\":\"resolved\""));
}

#[test]
fn groups_take_turns_probing_a_receiver_that_is_down() {
    let mut rig = Rig::new(CONFIG);
    rig.post(&[("alertname", "C")], None);
    rig.until(3000);
    rig.world.status = 0;
    rig.post(&[("alertname", "A")], None);
    rig.post(&[("alertname", "B")], None);
    rig.until(40_000);
    let sent = |name: &str| {
        rig.world
            .sent
            .iter()
            .filter(|(_, body)| body.contains(name))
            .map(|(ms, _)| *ms)
            .collect::<Vec<u64>>()
    };
    let (a, b) = (sent("\"alertname\":\"A\""), sent("\"alertname\":\"B\""));
    assert!(a.len().abs_diff(b.len()) <= 1 && a.len() > 4, "{a:?} {b:?}");
}
