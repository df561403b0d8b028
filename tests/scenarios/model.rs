//! The simulator's reference model predicts what the real Alertmanager delivers.
//!
//! Random schedules are played concurrently against Alertmanager processes on loopback. A schedule
//! is used only if its prediction stays the same when every event moves by up to a second and the
//! retry backoff takes any value, so that the load of the machine cannot change the result.

use std::{
    collections::BTreeMap,
    fs,
    net::SocketAddr,
    path::Path,
    sync::{Arc, Mutex},
    thread,
    time::{Duration, Instant, SystemTime},
};

use campana_core::time::{Stamp, Timestamp, rfc3339::write_millis};
use campana_sim::{
    model,
    schedule::{
        Alert, Attempt, Config, Ending, Event, Fault, Outage, OutageKind, Responder, Response,
        Schedule, Selector, Sender, Settings, Silence, Span, Webhook,
    },
};
use campana_sim_world::SimRng;
use campana_tests::{
    cluster::free_address,
    drivers::{Launcher, Program},
    mock::{self, DISCONNECT, Received, Server, Tls},
};
use libtest_mimic::Failed;
use rustix::process::Signal;
use serde_json::{Value, json};

/// The length of a schedule in seconds.
const END: f64 = 70.0;
/// How far events are moved to test that a prediction is stable, in seconds.
const SHIFT: f64 = 1.0;
/// How many shifted copies of a schedule must have the same prediction.
const COPIES: u32 = 300;
const SCHEDULES_PER_FEATURE: u64 = 2;

/// A change to a schedule, in a random period.
type Feature = fn(&mut Schedule, Span);

/// The name of each feature, the number of members, and the change.
const FEATURES: [(&str, usize, Feature); 18] = [
    ("repeat interval", 1, |it, _| it.settings.repeat_interval = 12.0),
    ("no send_resolved", 1, |it, _| it.webhooks[0].send_resolved = false),
    ("start delay", 1, |it, span| it.settings.start_delay = span.from),
    ("silence", 1, |it, span| it.silences.push(Silence::new(0, Selector::Group(0), span))),
    ("inhibition", 1, |it, _| it.config.inhibits = true),
    ("503", 1, |it, span| fail(it, span, Response::status(503))),
    ("dropped connection", 1, |it, span| fail(it, span, Response::Refused)),
    ("hang", 1, |it, span| fail(it, span, Response::Hang)),
    ("429", 1, |it, span| {
        fail(it, span, Response::Status { code: 429, retry_after: Some(1), after: 0.0 });
    }),
    ("slow response", 1, |it, _| it.webhooks[0].response_time = 8.0),
    ("reload", 1, |it, span| it.reloads.push((span.from, Config::default()))),
    ("restart", 1, |it, span| it.outages.push(Outage::new(0, span, OutageKind::Stop))),
    ("kill", 1, |it, span| it.outages.push(Outage::new(0, span, OutageKind::Kill))),
    ("new disk", 1, |it, span| it.outages.push(Outage::new(0, span, OutageKind::NewDisk))),
    ("pause", 1, |it, span| it.outages.push(Outage::new(0, span, OutageKind::Pause))),
    ("first member cannot deliver", 2, |it, _| {
        let fault = Fault::new(Span::ALWAYS, Response::status(500));
        it.webhooks[0].faults.push(Fault { member: Some(0), ..fault });
    }),
    ("first member leaves", 2, |it, span| {
        it.outages.push(Outage::new(0, Span::new(span.from, f64::INFINITY), OutageKind::Stop));
    }),
    ("gossip settles", 2, |it, _| it.settings.settle_timeout = 60.0),
];

fn fail(schedule: &mut Schedule, span: Span, response: Response) {
    schedule.webhooks[0].faults.push(Fault::new(span, response));
}

/// The sender, the firing and resolved alerts, and the success of a request.
type Content = (usize, Vec<usize>, Vec<usize>, bool);
/// The requests of each group, with the period in which each arrives.
type Requests = BTreeMap<usize, Vec<(Content, Span)>>;

pub(crate) fn predicts_alertmanager(executable: &Path) -> Result<(), Failed> {
    let cases = FEATURES.iter().zip(0..).flat_map(|(&(name, members, feature), number)| {
        (0..SCHEDULES_PER_FEATURE).map(move |variant| {
            let mut random = SimRng::new(number, variant);
            let case = (0..5000).find_map(|_| stable_case(&mut random, members, feature));
            (name, case.unwrap_or_else(|| panic!("no stable schedule for {name}")))
        })
    });
    let cases: Vec<_> = cases.collect();
    let problems: Vec<String> = thread::scope(|scope| {
        let players = cases.iter().map(|(name, (schedule, expected))| {
            // Starting all processes at once would delay some by seconds.
            thread::sleep(Duration::from_millis(200));
            scope.spawn(move || {
                let actual = requests(&play(executable, schedule));
                (!agrees(expected, &actual)).then(|| {
                    let schedule = Schedule { posts: Vec::new(), ..schedule.clone() };
                    format!("{name}: {schedule:?}\n  model  {expected:?}\n  actual {actual:?}")
                })
            })
        });
        let players: Vec<_> = players.collect();
        players.into_iter().filter_map(|it| it.join().expect("a schedule can be played")).collect()
    });
    match problems.len() {
        0 => Ok(()),
        count => Err(format!("{count} differ:\n{}", problems.join("\n")).into()),
    }
}

/// Generates a schedule, and returns it with its prediction if that is stable and depends on the
/// feature.
fn stable_case(
    random: &mut SimRng,
    members: usize,
    feature: Feature,
) -> Option<(Schedule, Requests)> {
    let mut plain = Schedule {
        settings: Settings {
            group_wait: *random.pick(&[3.0, 5.0]),
            group_interval: *random.pick(&[6.0, 9.0, 14.0]),
            repeat_interval: 3600.0,
            peer_timeout: 4.0,
            settle_timeout: if members > 1 { 1.0 } else { 0.0 },
            gossip_interval: 0.3,
            ..Settings::default()
        },
        members,
        webhooks: vec![Webhook { send_resolved: true, ..Webhook::default() }],
        latency: 0.002,
        end: END,
        ..Schedule::default()
    };
    for (group, instance) in [(0, 0), (0, 1), (1, 0)] {
        let from = 4.0 + random.below(30) as f64;
        let until = from + *random.pick(&[2.0, 8.0, 13.0, 21.0, f64::INFINITY]);
        let again = Span::new(until + 22.0, f64::INFINITY);
        let episodes =
            [Span::new(from, until), again].into_iter().filter(|it| it.from < END - 15.0);
        plain.alerts.push(Alert::new(group, instance, episodes.collect()));
    }
    let mut schedule = plain.clone();
    let from = 8.0 + random.below(25) as f64;
    feature(&mut schedule, Span::new(from, from + 4.0 + random.below(12) as f64));
    for alert in 0..plain.alerts.len() {
        let ending = *random.pick(&[Ending::Resolves, Ending::Expires, Ending::PostsOnce]);
        for schedule in [&mut plain, &mut schedule] {
            let sender = Sender { members: 0..members, resend: 4.0, ending, ..Sender::default() };
            sender.post(schedule, alert..alert + 1, || 0.0);
        }
    }
    let outages = schedule.outages.clone();
    schedule.posts.retain(|post| {
        let around =
            |it: &Outage| Span::new(it.span.from - 2.0 * SHIFT, it.span.until + 2.0 * SHIFT);
        !outages.iter().any(|it| it.member == post.member && around(it).contains(post.at))
    });
    if reloads_a_group_of_mixed_age(&schedule) {
        return None;
    }
    let mut expected = predict(&schedule, &mut || 0.5);
    for copy in 0..COPIES {
        let shifted = shift(&schedule, random);
        // Some copies have the shortest backoff throughout, and some the longest.
        let jitter = [Some(0.0), Some(1.0), None, None][copy as usize % 4];
        let other = predict(&shifted, &mut || jitter.unwrap_or_else(|| random.unit()));
        if contents(&other) != contents(&expected) {
            return None;
        }
        for ((_, span), (_, other)) in expected.values_mut().flatten().zip(other.values().flatten())
        {
            *span = Span::new(span.from.min(other.from), span.until.max(other.until));
        }
    }
    (!agrees(&expected, &predict(&plain, &mut || 0.5))).then_some((schedule, expected))
}

/// Alertmanager rebuilds its groups from the alerts in random order, and the age of the first alert
/// decides whether a group waits for `group_wait`. No model can predict a group with both ages.
fn reloads_a_group_of_mixed_age(schedule: &Schedule) -> bool {
    let groups = |from: f64, until: f64| {
        let begins = move |episode: &Span| Span::new(from, until).contains(episode.from);
        schedule.alerts.iter().filter(move |it| it.episodes.iter().any(begins)).map(|it| it.group)
    };
    schedule.reloads.iter().any(|(at, _)| {
        let old = at - schedule.settings.group_wait;
        groups(old - SHIFT, at + SHIFT).any(|young| groups(0.0, old + SHIFT).any(|it| it == young))
    })
}

/// Moves every event of a schedule by up to [`SHIFT`]. The posts of one alert keep their order.
fn shift(schedule: &Schedule, random: &mut SimRng) -> Schedule {
    let mut schedule = schedule.clone();
    let mut delta = || SHIFT * (2.0 * random.unit() - 1.0);
    let mut last = BTreeMap::new();
    for post in &mut schedule.posts {
        let last = last.entry((post.member, post.alerts[0].0)).or_insert(0.0);
        post.at = (post.at + delta()).max(*last);
        *last = post.at;
        // A resolution is never posted before its `endsAt`.
        let ends_at = &mut post.alerts[0].1.until;
        *ends_at =
            if *ends_at <= post.at + SHIFT { ends_at.min(post.at) } else { *ends_at + delta() };
    }
    schedule.posts.sort_by(|a, b| a.at.total_cmp(&b.at));
    let spans = (schedule.outages.iter_mut().map(|it| &mut it.span))
        .chain(schedule.silences.iter_mut().map(|it| &mut it.span))
        .chain(schedule.webhooks[0].faults.iter_mut().map(|it| &mut it.span));
    for span in spans {
        *span = Span::new(span.from + delta(), span.until + delta());
    }
    schedule.reloads.iter_mut().for_each(|(at, _)| *at += delta());
    // The processes start shortly before the schedule does.
    for wait in [&mut schedule.settings.start_delay, &mut schedule.settings.gossip_interval] {
        *wait *= 1.0 + delta() / 15.0;
    }
    schedule.end += delta();
    schedule
}

fn predict(schedule: &Schedule, jitter: &mut dyn FnMut() -> f64) -> Requests {
    let attempts = model::predict(schedule, jitter).attempts;
    requests(&attempts.into_iter().map(|(attempt, _)| attempt).collect::<Vec<_>>())
}

/// Groups attempts, without the failures that are retried: their number is random.
fn requests(attempts: &[Attempt]) -> Requests {
    let mut requests = Requests::new();
    for Attempt { at, member, group, firing, resolved, response, .. } in attempts.iter().cloned() {
        if !matches!(response, Response::Refused | Response::Status { code: 500.., .. }) {
            let content = (member, firing, resolved, response.is_success());
            requests.entry(group).or_default().push((content, Span::new(at, at)));
        }
    }
    requests
}

fn contents(requests: &Requests) -> Vec<&Content> {
    requests.values().flatten().map(|(content, _)| content).collect()
}

/// Returns whether the same requests arrived, each in its predicted period or just after it.
fn agrees(expected: &Requests, actual: &Requests) -> bool {
    let mut pairs = expected.values().flatten().zip(actual.values().flatten());
    contents(expected) == contents(actual)
        && pairs
            .all(|((_, span), (_, at))| Span::new(span.from, span.until + SHIFT).contains(at.from))
}

/// The webhook of one schedule. The path of a request is the sender's index.
struct Hook {
    schedule: Schedule,
    responder: Responder,
    began: Instant,
    attempts: Vec<Attempt>,
}

/// Starts a webhook, which lives until the test process ends.
fn listen(schedule: &Schedule) -> (SocketAddr, Arc<Mutex<Hook>>) {
    let hook = Arc::new(Mutex::new(Hook {
        schedule: schedule.clone(),
        responder: Responder::new(schedule.webhooks[0].clone()),
        began: Instant::now(),
        attempts: Vec::new(),
    }));
    let shared = hook.clone();
    let respond = move |request: &Received| respond(request, &shared).unwrap_or(DISCONNECT.into());
    (Server::start(Tls::None, respond).address(), hook)
}

/// Returns the response to a request, or none if the connection is to be closed.
fn respond(request: &Received, hook: &Mutex<Hook>) -> Option<String> {
    let member = request.line.strip_prefix("POST /")?.parse().ok()?;
    let body: Value = request.body.parse().ok()?;
    let mut state = hook.lock().ok()?;
    let [firing, resolved] = ["firing", "resolved"].map(|status| {
        let is_sent = |index: &usize| {
            let mut sent = body["alerts"].as_array().into_iter().flatten();
            let labels = labels(&state.schedule.alerts[*index]);
            sent.any(|it| it["labels"] == labels && it["status"] == status)
        };
        (0..state.schedule.alerts.len()).filter(is_sent).collect::<Vec<_>>()
    });
    let group = state.schedule.alerts[*firing.iter().chain(&resolved).next()?].group;
    let at = state.began.elapsed().as_secs_f64();
    let response = state.responder.respond(at, member, group);
    state.attempts.push(Attempt {
        at,
        member,
        group,
        firing,
        resolved,
        response,
        ..Attempt::default()
    });
    drop(state);
    match response {
        Response::Refused => None,
        Response::Hang => {
            thread::sleep(Duration::from_secs_f64(END));
            None
        }
        Response::Status { code, retry_after, after } => {
            thread::sleep(Duration::from_secs_f64(after));
            let header = retry_after.map(|it| format!("Retry-After: {it}\r\n")).unwrap_or_default();
            Some(mock::response(&format!("{code} -"), &header, ""))
        }
    }
}

fn labels(alert: &Alert) -> Value {
    json!({"alertname": format!("Group{}", alert.group), "instance": format!("i{}", alert.instance)})
}

/// Plays a schedule against Alertmanager, and returns the attempts that the webhook saw.
fn play(executable: &Path, schedule: &Schedule) -> Vec<Attempt> {
    let directory = campana_tests::tempdir();
    let (address, hook) = listen(schedule);
    let gossip: Vec<SocketAddr> = (0..schedule.members).map(|_| free_address()).collect();
    let data = |member: usize| directory.path().join(format!("data{member}"));
    let spawn = |member: usize| {
        let config = directory.path().join(format!("{member}.yml"));
        let text = schedule.main_file(&schedule.config, |_| format!("http://{address}/{member}"));
        // Alertmanager behaves like that, and lacks the key.
        let text = text.replace("  resolve_muted: false\n", "");
        fs::write(&config, text).expect("a writable directory");
        Launcher::new(executable, &directory)
            .path("--config.file", &config)
            .path("--storage.path", &data(member))
            .flags(flags(schedule.settings, member, &gossip))
            .start()
    };
    let mut programs: Vec<Program> = thread::scope(|scope| {
        let starts: Vec<_> =
            (0..schedule.members).map(|it| scope.spawn(move || spawn(it))).collect();
        starts.into_iter().map(|start| start.join().expect("Alertmanager starts")).collect()
    });
    let began = Instant::now();
    let epoch = SystemTime::UNIX_EPOCH.elapsed().expect("the clock is after 1970").as_nanos();
    hook.lock().expect("no panic").began = began;
    let stamp = |at: f64| {
        let mut text = String::new();
        write_millis(
            &mut text,
            Stamp::utc(Timestamp::from_nanos(epoch as i64 + (at * 1e9) as i64)),
        );
        text
    };
    let wait = |at: f64| thread::sleep(Duration::from_secs_f64(at).saturating_sub(began.elapsed()));
    for (at, event) in schedule.events() {
        wait(at);
        match event {
            Event::Post(it) => {
                let alerts = it.alerts.iter().map(|(alert, Span { from, until })| {
                    let labels = labels(&schedule.alerts[*alert]);
                    json!({"labels": labels, "startsAt": stamp(*from), "endsAt": stamp(*until)})
                });
                post(&programs[it.member], "/api/v2/alerts", &alerts.collect());
            }
            Event::Silence(_, it) => {
                let silence = json!({
                    "matchers": [{"name": "alertname", "value": it.selector.label().1, "isRegex": false}],
                    "startsAt": stamp(at), "endsAt": stamp(it.span.until), "createdBy": "test", "comment": "-",
                });
                post(&programs[0], "/api/v2/silences", &silence);
            }
            Event::Reload(_) => programs.iter().for_each(|it| it.signal(Signal::HUP)),
            Event::Down(outage) => programs[outage.member].signal(match outage.kind {
                OutageKind::Stop | OutageKind::Replace => Signal::TERM,
                OutageKind::Kill | OutageKind::PowerCut | OutageKind::NewDisk => Signal::KILL,
                OutageKind::Pause => Signal::STOP,
            }),
            Event::Up(outage) if outage.kind == OutageKind::Pause => {
                programs[outage.member].signal(Signal::CONT);
            }
            Event::Up(outage) => {
                programs[outage.member].wait().expect("Alertmanager has exited");
                if outage.kind == OutageKind::NewDisk {
                    fs::remove_dir_all(data(outage.member)).expect("a data directory");
                }
                programs[outage.member] = spawn(outage.member);
            }
            // These schedules have no other events that concern a process.
            _ => {}
        }
    }
    wait(schedule.end);
    let attempts = &mut hook.lock().expect("no panic").attempts;
    std::mem::take(attempts)
}

fn flags(settings: Settings, member: usize, gossip: &[SocketAddr]) -> Vec<String> {
    let mut flags = vec![format!("--dispatch.start-delay={}s", settings.start_delay)];
    if gossip.len() == 1 {
        return flags;
    }
    flags.extend([
        format!("--cluster.listen-address={}", gossip[member]),
        format!("--cluster.peer-name=n{member}"),
        format!("--cluster.peer={}", gossip[1 - member]),
        format!("--cluster.peer-timeout={}s", settings.peer_timeout),
        format!("--cluster.settle-timeout={}s", settings.settle_timeout),
        format!("--cluster.gossip-interval={}s", settings.gossip_interval),
        "--cluster.reconnect-interval=500ms".to_owned(),
    ]);
    flags
}

fn post(program: &Program, path: &str, body: &Value) {
    let response = program.request("POST", path, body.to_string().as_bytes());
    let response = response.expect("Alertmanager responds");
    assert_eq!(response.status, 200, "POST {path}: {}", response.text());
}
