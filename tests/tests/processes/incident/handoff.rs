//! An incident that outlasts a shift and a member, and is answered by SMS.

use std::{
    fs,
    sync::Mutex,
    thread,
    time::{Duration, Instant},
};

use campana_core::time::rfc3339::utc_millis;
use campana_host::clock;
use campana_tests::{
    cluster::{PEER_TIMEOUT, SETTLE_TIMEOUT, wait, wait_ready},
    drivers::built_program,
    mock::{Received, Server, Tls},
    sink::Sink,
};
use rustix::process::Signal;
use serde_json::{Value, json};

use super::{got, prometheus_for, start, start_browser, write_rules};
use crate::services::mocks::{form, respond};

const PEOPLE: [(&str, &str); 3] =
    [("ann", "+15555550101"), ("bob", "+15555550102"), ("cem", "+15555550103")];

/// The rest of the first shift when the alert starts.
const HANDOFF_AFTER: Duration = Duration::from_secs(15);

/// Returns an extensions file in which bob follows ann after some time.
fn extensions(handoff_after: Duration) -> String {
    let from = utc_millis(clock::wall() + handoff_after - Duration::from_secs(86_400));
    let people =
        PEOPLE.map(|(it, _)| json!({"name": it, "via": {"push": it, "sms": format!("{it}-sms")}}));
    let rotation = json!({"from": from[..19], "every": "1d", "people": ["ann", "bob", "cem"]});
    let file = json!({
        "people": people,
        "schedules": [
            {"name": "db", "location": "UTC", "fallback": "all", "rotations": [rotation]},
        ],
        "receivers": [
            {"name": "duty", "on_call": {"schedule": "db", "via": "push"}},
            {"name": "backup", "on_call": {"schedule": "db", "via": "sms", "next": true}},
        ],
        "escalations": [{"receiver": "duty", "steps": [{"after": "25s", "receiver": "backup"}]}],
    });
    file.to_string()
}

/// Starts a mock of Twilio at which the recipient of the first message replies by liking it.
fn carrier() -> Server {
    let inbox = Mutex::new(Vec::new());
    Server::start(Tls::None, move |request: &Received| {
        let mut inbox = inbox.lock().expect("valid requests");
        if request.line.starts_with("POST") && inbox.is_empty() {
            let sent = form(&request.body);
            let like = format!("Liked “{}”", sent["Body"]);
            inbox.push(json!({"direction": "inbound", "from": sent["To"], "body": like}));
        }
        respond(200, json!({"sid": "SM1", "status": "delivered", "messages": *inbox}))
    })
}

fn config(chat: &Sink, phones: [&Sink; 3], carrier: &Server) -> String {
    let hook = |sink: &Sink| json!([{"url": sink.url()}]);
    let mut receivers = vec![
        json!({"name": "nobody"}),
        json!({"name": "all", "webhook_configs": hook(chat)}),
        json!({"name": "duty", "webhook_configs": hook(chat), "notify_acknowledged": true}),
    ];
    for ((name, number), phone) in PEOPLE.into_iter().zip(phones) {
        receivers.push(json!({"name": name, "webhook_configs": hook(phone)}));
        receivers.push(json!({
            "name": format!("{name}-sms"), "acknowledge_by_reply": true,
            "twilio_configs": [{
                "api_url": format!("http://127.0.0.1:{}", carrier.port), "account_sid": "AC1",
                "auth_token": "s3cret", "from": "+15555550100", "to": [number],
                "send_resolved": true,
            }],
        }));
    }
    let route = json!({
        "receiver": "nobody", "group_by": ["alertname"], "group_wait": "1s", "group_interval": "2s",
        "routes": [{"receiver": "duty", "matchers": ["severity=page"]}],
    });
    json!({"route": route, "receivers": receivers}).to_string()
}

#[test]
#[ignore = "needs Prometheus, Chromium and Node.js"]
fn an_incident_outlasts_a_shift_and_a_member_until_the_backup_replies() {
    let directory = campana_tests::tempdir();
    let (directory, carrier) = (directory.path(), carrier());
    let [chat, ann, bob, cem] = [(); 4].map(|()| Sink::open().expect("a sink"));
    let config = config(&chat, [&ann, &bob, &cem], &carrier);
    let file = directory.join("extensions.yml");
    fs::write(&file, extensions(Duration::from_secs(3600))).expect("the directory is ours");
    let flag = format!("--config.extensions-file={}", file.display());
    let (smol, std) = (built_program("campana"), built_program("campana-std"));
    let mut a = start(&smol, "a", &config, &[], &[&flag]);
    let b = start(&std, "b", &config, &[&a], &[&flag]);
    let c = start(&smol, "c", &config, &[&a], &[&flag]);
    let prometheus = prometheus_for(directory, &[&a, &b, &c]);
    let mut browser = start_browser("handoff.mjs", &c);
    wait_ready(&[&a, &b, &c]);
    let rest = [&b, &c];
    let until = |what: &str, holds: &dyn Fn() -> bool| wait(what, &rest, SETTLE_TIMEOUT, holds);
    until("Prometheus posts", &|| b.json("/api/v2/alerts") != json!([]));

    // The file has whole seconds.
    let handoff = Instant::now() + HANDOFF_AFTER - Duration::from_secs(1);
    fs::write(&file, extensions(HANDOFF_AFTER)).expect("the directory is ours");
    write_rules(directory, true);
    [&a.program, &b.program, &c.program, &prometheus].iter().for_each(|it| it.signal(Signal::HUP));
    let (firing, resolved) = ("firing DatabaseDown", "resolved DatabaseDown");
    until("the person on call is paged", &|| got(&ann) == [firing]);
    until("the successor is paged", &|| got(&bob) == [firing]);
    assert!(bob.received()[0].at >= handoff, "bob was paged before his shift");
    // A member that dies before it has gossiped a delivery causes a duplicate.
    thread::sleep(PEER_TIMEOUT);
    a.program.kill();

    let texts = || -> Vec<_> {
        let posts = carrier.received().into_iter().filter(|it| it.line.starts_with("POST"));
        posts.map(|it| form(&it.body)).collect()
    };
    until("the backup is paged", &|| texts().len() == 1);
    until("the chat learns who took it", &|| chat.count() == 2);
    let notice: Value = serde_json::from_slice(&chat.received()[1].body).expect("JSON");
    assert_eq!(notice["commonAnnotations"]["acknowledged_by"], "cem");
    drop(browser.stdin.take());
    assert!(browser.wait().expect("node ends").success(), "the browser did not take the shift");
    until("the override is gossiped", &|| b.json("/api/v2/schedules")[0]["onCall"] == "cem");

    write_rules(directory, false);
    prometheus.signal(Signal::HUP);
    until("everybody gets the resolution", &|| {
        [ann.count(), bob.count(), texts().len(), chat.count()] == [2, 2, 2, 3]
    });
    thread::sleep(2 * PEER_TIMEOUT);
    assert_eq!([got(&ann), got(&bob)], [[firing, resolved]; 2]);
    assert_eq!(got(&chat), [firing, firing, resolved]);
    assert_eq!(got(&cem), [""; 0], "an acknowledged alert does not page at a handoff");
    let texts = texts();
    assert_eq!(texts.iter().map(|it| &*it["To"]).collect::<Vec<_>>(), [PEOPLE[2].1; 2]);
    assert!(texts[1]["Body"].to_lowercase().contains("resolved"), "{texts:?}");
}
