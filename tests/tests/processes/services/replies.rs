//! Receipts, replies and the notices of acknowledgements, against mocks.

use std::{
    io::{self, BufRead as _, BufReader, Write as _},
    net::{TcpListener, TcpStream},
    path::Path,
    sync::{Arc, Mutex},
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    drivers::Launcher,
    host::Host,
    mock::{Received, Server, Tls},
    scenario::alert,
};
use serde_json::{Value, json};

use super::{
    config, health, is_every_integration,
    mocks::{form, respond},
    resolved, start, test_receiver, wait_until,
};

campana_tests::on_both! {
    an_sms_reply_acknowledges_once_after_a_crash,
    an_unanswered_call_fails_and_is_repeated,
    a_machine_misses_a_call_unless_detect_voicemail_is_off,
    a_slack_reaction_covers_only_the_firing_of_its_message,
    pushover_acknowledges_and_is_canceled,
    a_reply_to_a_summary_covers_its_groups,
    an_old_reply_does_not_cover_a_firing_that_began_during_a_downtime,
    the_keys_are_errors_on_receivers_that_cannot_use_them,
    a_failed_receipt_does_not_show_a_variable,
}

const ACCOUNT: &str = "/2010-04-01/Accounts/AC1";
const NUMBERS: [&str; 2] = ["+15555550101", "+15555550102"];
/// Longer than a round of polls.
const ROUND: Duration = Duration::from_secs(7);

/// A service whose responses depend on a value that the test sets.
struct Service(Server, Arc<Mutex<Value>>);

impl Service {
    fn start(tls: Tls, handle: fn(&Received, &Value) -> Value) -> Self {
        let state = Arc::<Mutex<Value>>::default();
        let shared = state.clone();
        let handler =
            move |it: &Received| respond(200, handle(it, &shared.lock().expect("valid requests")));
        Self(Server::start(tls, handler), state)
    }

    fn set(&self, state: Value) {
        *self.1.lock().expect("valid requests") = state;
    }

    fn requests(&self, prefix: &str) -> Vec<Received> {
        self.0.received().into_iter().filter(|it| it.line.starts_with(prefix)).collect()
    }

    #[track_caller]
    fn assert_idle(&self) {
        let before = self.0.received().len();
        thread::sleep(ROUND);
        assert_eq!(self.0.received().len(), before, "{:#?}", self.0.received());
    }

    fn twilio(&self, mode: &str) -> Value {
        json!([{
            "api_url": format!("http://127.0.0.1:{}", self.0.port), "account_sid": "AC1",
            "auth_token": "s3cret", "from": "+15555550100", "to": NUMBERS, "mode": mode,
            "send_resolved": false,
        }])
    }
}

pub(super) fn with_replies(key: &str, integrations: Value) -> String {
    config(
        json!({key: integrations, "acknowledge_by_reply": true, "notify_acknowledged": true}),
        "1h",
    )
}

fn call(host: &Host, method: &str, path: &str, body: &str) -> String {
    let response = host.program().request(method, &format!("/api/v2/{path}"), body.as_bytes());
    let response = response.expect("a response");
    assert_eq!(response.status, 200, "{}", response.text());
    response.text()
}

pub(super) fn acknowledgements(host: &Host) -> Vec<Value> {
    serde_json::from_str(&call(host, "GET", "acknowledgements", "")).expect("a list")
}

fn acknowledge(host: &Host, name: &str, author: &str) {
    let matchers = json!([{"name": "alertname", "value": name, "isRegex": false}]);
    let body = json!({"matchers": matchers, "createdBy": author});
    call(host, "POST", "acknowledgements", &body.to_string());
}

fn an_sms_reply_acknowledges_once_after_a_crash(executable: &Path) {
    let twilio = Service::start(Tls::None, |request, inbox| {
        assert_eq!(request.header("authorization"), Some("Basic QUMxOnMzY3JldA=="));
        let Some(query) = request.line.strip_prefix(&format!("GET {ACCOUNT}/Messages.json?"))
        else {
            return json!({"sid": "SM1", "status": "delivered"});
        };
        let query = form(query);
        let page: u32 = query.get("Page").map_or(0, |it| it.parse().expect("a number"));
        assert!(page > 0 || query["To"] == "+15555550100" && query["DateSent>"].len() == 10);
        // The replies are beyond the pages of one poll, and a full page exceeds the size limit.
        match page {
            4 if query["PageSize"] == "50" => json!({"messages": ["x".repeat(70_000)]}),
            4 => json!({"messages": inbox, "next_page_uri": null}),
            _ => json!({"messages": [7, {}], "next_page_uri": format!("/other?Page={}", page + 1)}),
        }
    });
    let mut host = start(executable, &with_replies("twilio_configs", twilio.twilio("sms")));
    host.post(&[alert("DiskFull").label("instance", "db1")]);
    let texts =
        || Vec::from_iter(twilio.requests("POST").iter().map(|it| form(&it.body)["Body"].clone()));
    wait_until(&host, || texts().len() == 2);
    let code = texts()[0].split_once("Reply ").expect("a code").1[..4].to_owned();
    let sms = |from, body: &str| json!({"direction": "inbound", "from": from, "body": body});
    let mut old = sms(NUMBERS[0], &code);
    old["date_sent"] = json!("Thu, 24 Aug 2023 05:01:45 +0000");
    twilio.set(json!([old, sms("+15555550199", &code), sms(NUMBERS[0], &format!("1{code}"))]));
    wait_until(&host, || twilio.0.at("Page=4&PageSize=5").len() > 1);
    assert!(acknowledgements(&host).is_empty());

    host.kill();
    twilio.set(json!([sms(NUMBERS[1], &format!("<b>ok</b> {code}."))]));
    host.start_again().expect("it starts");
    wait_until(&host, || texts().len() == 4);
    assert_eq!(texts()[2..], ["+15555550102 acknowledged DiskFull db1."; 2]);
    let [created] = &acknowledgements(&host)[..] else { panic!("not one acknowledgement") };
    assert_eq!(
        [&created["createdBy"], &created["comment"]],
        [NUMBERS[1], "Reply to team/twilio[0]"]
    );
    host.program().wait_lines(&["acknowledgement.create", NUMBERS[1]]);
    let path = format!("acknowledgements/{}", created["id"].as_str().expect("an ID"));
    call(&host, "DELETE", &path, "");
    twilio.assert_idle();
}

fn an_unanswered_call_fails_and_is_repeated(executable: &Path) {
    let twilio = Service::start(Tls::None, |request, statuses| {
        match request.line.strip_prefix(&format!("GET {ACCOUNT}/Calls/CA")) {
            Some(id) => json!({"status": statuses[usize::from(id.starts_with('2'))]}),
            None => {
                let digit = &form(&request.body)["To"][11..];
                json!({"sid": format!("CA{digit}x{}", request.connection)})
            }
        }
    });
    let host = start(executable, &config(json!({"twilio_configs": twilio.twilio("call")}), "1h"));
    let calls =
        || Vec::from_iter(twilio.requests("POST").iter().map(|it| form(&it.body)["To"].clone()));
    let error = "+15555550102: the call ended with status no-answer";
    for (name, first, repeated) in [("One", "completed", &NUMBERS[1..]), ("Both", "busy", &NUMBERS)]
    {
        let before = calls().len() + 2;
        twilio.set(json!([first, "no-answer"]));
        host.post(&[alert(name)]);
        wait_until(&host, || calls().len() >= before + repeated.len());
        assert!(calls()[before..].iter().all(|it| repeated.contains(&&**it)), "{:?}", calls());
        assert!(is_every_integration(&host, "fails"));
        acknowledge(&host, name, "dev");
    }
    wait_until(&host, || call(&host, "GET", "history", "").contains(error));
    let output = test_receiver(&host);
    assert!(output.code == 1 && output.out.contains(error), "{output:?}");
    twilio.set(json!(["completed", "completed"]));
    host.post(&[alert("None")]);
    wait_until(&host, || is_every_integration(&host, "works"));
}

fn a_machine_misses_a_call_unless_detect_voicemail_is_off(executable: &Path) {
    // The last digit of a number selects its result. The first four are machines, the last has
    // ended before the detection, and the response about the one before it lacks the field.
    const RESULTS: [Option<&str>; 8] = [
        Some("machine"),
        Some("machine_start"),
        Some("machine_end_beep"),
        Some("fax"),
        Some("human"),
        Some("unknown"),
        Some(""),
        None,
    ];
    let twilio = Service::start(Tls::None, |request, has_ended| {
        let Some(id) = request.line.strip_prefix(&format!("GET {ACCOUNT}/Calls/CA")) else {
            return json!({"sid": format!("CA{}", &form(&request.body)["To"][11..])});
        };
        let result = RESULTS[id[..1].parse::<usize>().expect("a digit")];
        match has_ended {
            Value::Null => json!({"status": "in-progress", "answered_by": null}),
            _ if result == Some("") => json!({"status": "completed"}),
            _ => json!({"status": "completed", "answered_by": result}),
        }
    });
    let numbers = Vec::from_iter((0..RESULTS.len()).map(|it| format!("+1555555011{it}")));
    let mut settings = twilio.twilio("call");
    (settings[0]["to"], settings[0]["message"]) = (json!(numbers), json!("Hi"));
    for (detects, parameter) in [(true, "&MachineDetection=Enable"), (false, "")] {
        if !detects {
            settings[0]["detect_voicemail"] = json!(false);
        }
        let host = start(executable, &config(json!({"twilio_configs": settings}), "1h"));
        let output = thread::scope(|scope| {
            let test = scope.spawn(|| test_receiver(&host));
            // The first polls find the detection still running.
            wait_until(&host, || twilio.requests("GET").len() >= numbers.len());
            twilio.set(json!(true));
            test.join().expect("no panic")
        });
        let is_reported = |it: &&String| {
            output.out.contains(&format!("{it}: the call was answered by voicemail"))
        };
        let reported = Vec::from_iter(numbers.iter().filter(is_reported).cloned());
        assert_eq!(reported, numbers[..if detects { 4 } else { 0 }], "{output:?}");
        let cut =
            |to: &&String| output.out.contains(&format!("{to}: the call ended before its speech"));
        let cut = Vec::from_iter(numbers.iter().filter(cut).cloned());
        assert_eq!(cut, numbers[if detects { 7 } else { 8 }..], "{output:?}");
        assert_eq!(output.code, i32::from(detects));
        assert_eq!(
            twilio.requests("POST").last().expect("a call").body,
            format!(
                "To=%2B15555550117&From=%2B15555550100&Twiml=%3CResponse%3E%3CSay+loop%3D%222%22\
                 %3EHi%3C%2FSay%3E%3C%2FResponse%3E{parameter}"
            )
        );
    }
}

fn a_slack_reaction_covers_only_the_firing_of_its_message(executable: &Path) {
    let slack = Service::start(Tls::None, |request, marked| {
        assert_eq!(request.header("authorization"), Some("Bearer s3cret"));
        let Some(query) = request.line.strip_prefix("GET /api/reactions.get?channel=C1&") else {
            return json!({"ok": true, "channel": "C1", "ts": request.connection.to_string()});
        };
        let name = if *marked == form(query)["timestamp"] { "white_check_mark" } else { "eyes" };
        match marked {
            Value::Null => json!({"ok": false, "error": "missing_scope"}),
            _ => {
                let reaction = json!({"name": name, "users": ["<!here>"]});
                json!({"ok": true, "message": {"reactions": [reaction]}})
            }
        }
    });
    let url = format!("http://127.0.0.1:{}/api/chat.postMessage", slack.0.port);
    let settings =
        json!([{"app_url": url, "app_token": "s3cret", "channel": "ops", "send_resolved": true}]);
    let host = start(executable, &with_replies("slack_configs", settings));
    let posts = || slack.requests("POST /api/chat.postMessage");
    let firing = [alert("DiskFull").starts(-60.0)];
    host.post(&firing);
    wait_until(&host, || health(&host)[0].to_string().contains("the scope reactions:read"));
    host.post(&resolved(firing.to_vec()));
    wait_until(&host, || posts().len() == 2 && is_every_integration(&host, "works"));
    slack.set(json!(posts()[0].connection.to_string()));
    let polls = slack.requests("GET").len();
    host.post(&firing);
    wait_until(&host, || slack.requests("GET").len() > polls + 1);
    assert!(acknowledgements(&host).is_empty());

    slack.set(json!(posts()[2].connection.to_string()));
    wait_until(&host, || posts().len() == 4);
    let notice: Value = posts()[3].body.parse().expect("JSON");
    assert_eq!(notice["attachments"][0]["text"], "Slack user (!here) acknowledged DiskFull.");
    slack.assert_idle();
}

/// Starts a proxy whose tunnels all lead to one local port, since Pushover's URL is fixed.
fn proxy_to(port: u16) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("an address"));
    thread::spawn(move || -> io::Result<()> {
        for mut client in listener.incoming().map_while(Result::ok).take(100) {
            BufReader::new(&client).lines().map_while(Result::ok).find(String::is_empty);
            client.write_all(b"HTTP/1.1 200 OK\r\n\r\n")?;
            let server = TcpStream::connect(("127.0.0.1", port))?;
            for (mut from, mut to) in [(client.try_clone()?, server.try_clone()?), (server, client)]
            {
                thread::spawn(move || io::copy(&mut from, &mut to));
            }
        }
        Ok(())
    });
    url
}

fn pushover_acknowledges_and_is_canceled(executable: &Path) {
    let pushover = Service::start(Tls::Server, |request, _| {
        let receipt = if request.line.contains("InApp") { "app" } else { "web" };
        let is_pressed = request.line == "GET /1/receipts/app.json?token=s3cret";
        json!({
            "status": 1, "receipt": receipt, "acknowledged": u8::from(is_pressed),
            "acknowledged_by": "user-key", "acknowledged_by_device": "pixel",
        })
    });
    let tls = json!({"insecure_skip_verify": true});
    let http = json!({"proxy_url": proxy_to(pushover.0.port), "tls_config": tls});
    let settings = json!([{"user_key": "user-key", "token": "s3cret", "http_config": http}]);
    let host = start(executable, &with_replies("pushover_configs", settings));
    host.post(&[alert("InApp"), alert("OnWeb")]);
    let messages = || pushover.requests("POST /1/messages.json");
    wait_until(&host, || messages().len() == 3);
    let notice = form(&messages()[2].line);
    assert_eq!(
        [&notice["message"], &notice["priority"]],
        ["Pushover device pixel acknowledged InApp.", "-1"]
    );
    acknowledge(&host, "OnWeb", "dev");
    let cancels = || pushover.requests("POST /1/receipts/");
    wait_until(&host, || cancels().len() == 1 && messages().len() == 4);
    assert_eq!(cancels()[0].line, "POST /1/receipts/web/cancel.json?token=s3cret");
    pushover.assert_idle();
}

fn plain_inbox() -> Service {
    Service::start(Tls::None, |_, text| {
        let reply = json!({"direction": "inbound", "from": NUMBERS[0], "body": text});
        json!({"sid": "SM1", "status": "delivered", "messages": [reply]})
    })
}

fn like(message: &Received) -> Value {
    format!("Liked “{}”", form(&message.body)["Body"]).into()
}

fn a_reply_to_a_summary_covers_its_groups(executable: &Path) {
    let twilio = plain_inbox();
    let limit = json!({"notifications": 1, "per": "1h"});
    let settings = twilio.twilio("sms");
    let receiver =
        json!({"twilio_configs": settings, "acknowledge_by_reply": true, "limit": limit});
    let host = start(executable, &config(receiver, "1h"));
    host.post(&[alert("First")]);
    wait_until(&host, || twilio.requests("POST").len() == 2);
    host.post(&["A", "B"].map(|it| alert(it).label("zone", "east")));
    wait_until(&host, || twilio.requests("POST").len() == 4);
    twilio.set(like(&twilio.requests("POST")[3]));
    wait_until(&host, || acknowledgements(&host).len() == 1);
    assert_eq!(acknowledgements(&host)[0]["matchers"][0]["name"], "zone");
}

fn an_old_reply_does_not_cover_a_firing_that_began_during_a_downtime(executable: &Path) {
    let twilio = plain_inbox();
    let mut host = start(executable, &with_replies("twilio_configs", twilio.twilio("sms")));
    host.post(&[alert("DiskFull").starts(-60.0)]);
    wait_until(&host, || !twilio.requests("GET").is_empty());
    host.stop().expect("it stops");
    let stopped = Instant::now();
    twilio.set(like(&twilio.requests("POST")[0]));
    host.start_again().expect("it starts");
    wait_until(&host, || twilio.requests("POST").len() == 4);
    host.post(&[alert("DiskFull").starts(-stopped.elapsed().as_secs_f64())]);
    wait_until(&host, || twilio.requests("POST").len() == 6);
    let text = &form(&twilio.requests("POST")[5].body)["Body"];
    assert!(text.contains("Reply "), "an acknowledged alert has no code: {text}");
}

fn the_keys_are_errors_on_receivers_that_cannot_use_them(executable: &Path) {
    let config = with_replies("twilio_configs", plain_inbox().twilio("call"));
    let Err(error) = Host::start(executable, &config, &[]) else { panic!("it has started") };
    assert!(error.contains("acknowledge_by_reply: this receiver cannot get replies"), "{error}");
    assert!(error.contains("notify_acknowledged: this receiver cannot send a quiet"), "{error}");
}

fn a_failed_receipt_does_not_show_a_variable(executable: &Path) {
    let twilio = Service::start(Tls::None, |_, _| json!({"sid": "SM1", "status": "undelivered"}));
    let config = config(json!({"twilio_configs": twilio.twilio("sms")}), "1h");
    let config = config.replace(NUMBERS[0], "${env:PHONE}");
    let directory = campana_tests::tempdir();
    let launcher = Launcher::new(executable, &directory).config(&config);
    let server = launcher.flags(["--config.expand-env"]).env("PHONE", NUMBERS[0]).start();
    let response = server.request("POST", "/api/v2/receivers/test?receiver=team", b"");
    let text = response.expect("a response").text();
    assert!(text.contains("the SMS ended") && !text.contains(NUMBERS[0]), "{text}");
}
