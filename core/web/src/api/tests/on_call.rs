//! Acknowledgements and escalations, through HTTP requests to an engine on virtual time.

mod hand_pages;

use alloc::sync::Arc;

use campana_base::{
    id::CallId,
    rng::Seed,
    time::{Instant, Now, Timestamp},
};
use campana_config::join_extensions;
use campana_core::{
    engine::{Input, Output, Start, load_config},
    simulation::{
        RecordingReceivers,
        forecast::make_forecast,
        run::{Run, World},
        simulation_settings,
    },
};
use campana_snapshot::metrics::{Process, Traffic};
use serde_json::{Value, json};

use super::*;

/// 08:00 UTC.
const START: Timestamp = Timestamp::from_parts(1_800_000_000, 0);
const LIST: &str = "/api/v2/acknowledgements";

const CONFIG: &str = "
route: {receiver: chat, group_by: [alertname], group_wait: 1m, repeat_interval: 1h}
receivers:
- {name: chat, log_configs: [{}]}
- {name: phone, log_configs: [{}]}
- {name: lead, log_configs: [{}]}
";

const EXTENSIONS: &str = "
escalations:
- receiver: chat
  matchers: [severity=page]
  steps: [{after: 15m, receiver: phone}, {after: 45m, receiver: lead}]
";

#[derive(Default)]
struct Clients {
    receivers: RecordingReceivers,
    result: Option<request::RequestResult>,
}

impl World for Clients {
    fn carry_out(&mut self, now: Now, output: Output) -> Option<Input> {
        let Output::Response(_, result) = output else {
            return self.receivers.carry_out(now, output);
        };
        self.result = Some(result);
        None
    }
}

struct Server {
    site: Site,
    run: Run<Clients>,
}

impl Server {
    /// Starts a server on which `Disk` fires for the instances `a` and `b`, and `Slow` for `a`.
    /// Only `Disk` escalates. Two minutes have passed, and the chat is notified.
    fn start() -> Self {
        Self::start_with(EXTENSIONS)
    }

    fn start_with(extensions: &str) -> Self {
        let settings = Settings::default();
        let text = join_extensions(CONFIG.as_bytes(), "extensions.yml", extensions.as_bytes());
        let config = Arc::new(load_config(&text, &settings).expect("valid"));
        let start =
            Start::new(Arc::new(simulation_settings(&settings)), config, Seed::from_number(0));
        let now = Now { instant: Instant::from_nanos(0), wall: START };
        let mut server = Self { site: site(), run: Run::begin(now, start, Clients::default()) };
        for (name, instance) in [("Disk", "a"), ("Disk", "b"), ("Slow", "a")] {
            server.post_alert(name, instance, "2030-01-01T00:00:00Z");
        }
        server.play_until(2);
        server
    }

    fn post_alert(&mut self, name: &str, instance: &str, ends_at: &str) {
        let severity = if name == "Disk" { "page" } else { "ticket" };
        let labels = json!({"alertname": name, "instance": instance, "severity": severity});
        let alerts =
            json!([{"labels": labels, "startsAt": "2027-01-15T08:00:00Z", "endsAt": ends_at}]);
        assert_eq!(self.post("/api/v2/alerts", &alerts).status, 200);
    }

    fn play_until(&mut self, minute: u64) {
        self.run.play_until(Instant::from_nanos(0) + Duration::from_secs(minute * 60));
    }

    fn send(&mut self, head: &Head<'_>, body: &str) -> Response {
        if let Admit::Respond(response) = self.site.admit(head) {
            return response;
        }
        match self.site.route(head, body.as_bytes(), None).action {
            Next::Respond(response) => response,
            Next::Request(actor, request) => {
                self.run.input(Input::Request(CallId(1), actor, request));
                self.site.respond(head, self.run.world.result.take().expect("a result"))
            }
            Next::Query(query) => {
                let context = QueryContext {
                    traffic: &Traffic::new(1),
                    process: Process::default(),
                    packets_dropped: 0,
                    give_way: || {},
                    foresee: make_forecast,
                };
                query.response(&self.site, &self.run.engine.view(), self.run.now.wall, &context)
            }
        }
    }

    fn post(&mut self, target: &str, body: &Value) -> Response {
        self.send(&head("POST", target, &[JSON, ("Content-Length", "1")]), &body.to_string())
    }

    fn get(&mut self, target: &str) -> String {
        text(&self.send(&head("GET", target, &[]), "")).to_owned()
    }

    fn json(&mut self, target: &str) -> Value {
        serde_json::from_str(&self.get(target)).expect("JSON")
    }

    /// Acknowledges the alerts with a label for two hours, and returns the acknowledgement's path.
    fn acknowledge(&mut self, name: &str, value: &str) -> String {
        let body = json!({
            "matchers": [equal(name, value)], "createdBy": "<ann>", "comment": "<why>", "duration": "2h",
        });
        let response: Value = serde_json::from_slice(&self.post(LIST, &body).body).expect("JSON");
        format!("{LIST}/{}", response["acknowledgementID"].as_str().expect("an ID"))
    }

    fn fingerprint(&mut self, name: &str, instance: &str) -> String {
        let found = self
            .json(&format!("/api/v2/alerts?filter=alertname={name}&filter=instance={instance}"));
        found[0]["fingerprint"].as_str().expect("the alert exists").to_owned()
    }
}

fn equal(name: &str, value: &str) -> Value {
    json!({"isEqual": true, "isRegex": false, "name": name, "value": value})
}

#[test]
fn an_acknowledgement_is_created_listed_and_expired() {
    let mut server = Server::start();
    let compatible = ["/api/v2/alerts", "/api/v2/alerts/groups", "/api/v2/silences"];
    let before = compatible.map(|path| server.get(path));
    let path = server.acknowledge("alertname", "Slow");
    let expected = json!({
        "id": path.rsplit('/').next(),
        "status": {"state": "active"},
        "alerts": [server.fingerprint("Slow", "a")],
        "comment": "<why>",
        "createdBy": "<ann>",
        "matchers": [equal("alertname", "Slow")],
        "startsAt": "2027-01-15T08:02:00.000Z",
        "endsAt": "2027-01-15T10:02:00.000Z",
    });
    assert_eq!(server.json(&path), expected);
    assert_eq!(server.json(LIST), json!([expected]));
    assert_eq!(server.json(&format!("{LIST}?filter=alertname=Slow")), json!([expected]));
    for query in ["filter=alertname=Disk", "active=false&expired=true"] {
        assert_eq!(server.json(&format!("{LIST}?{query}")), json!([]), "{query}");
    }
    assert_eq!(compatible.map(|path| server.get(path)), before);

    assert_eq!(server.send(&head("DELETE", &path, &[]), "").status, 200);
    assert_eq!(server.json(LIST), json!([]));
    let expired = &server.json(&format!("{LIST}?expired=true"))[0];
    assert_eq!((&expired["status"]["state"], &expired["alerts"]), (&json!("expired"), &json!([])));
    for method in ["GET", "DELETE"] {
        for (id, status) in [("00000000-0000-4000-8000-000000000000", 404), ("x", 422)] {
            assert_eq!(server.send(&head(method, &format!("{LIST}/{id}"), &[]), "").status, status);
        }
    }
}

#[test]
fn matcher_sets_select_the_alerts_of_any_set() {
    let mut server = Server::start();
    let sets = json!([[equal("alertname", "Slow")], [equal("instance", "b")]]);
    assert_eq!(server.post(LIST, &json!({"matcherSets": sets, "createdBy": "ann"})).status, 200);
    let mut alerts = [server.fingerprint("Slow", "a"), server.fingerprint("Disk", "b")];
    alerts.sort();
    let listed = &server.json(LIST)[0];
    assert_eq!((&listed["matcherSets"], &listed["alerts"]), (&sets, &json!(alerts)));
    assert_eq!(listed["endsAt"], "2027-01-15T16:02:00.000Z");
}

#[test]
fn an_invalid_acknowledgement_is_refused_with_the_reason() {
    let mut server = Server::start();
    let regex = json!([{"name": "a", "value": "(", "isRegex": true}]);
    for (field, value, status, reason) in [
        ("matchers", Value::Null, 422, "matchers in body is required"),
        ("matchers", json!([]), 422, "matchers in body should have at least 1 items"),
        ("matchers", json!([equal("alertname", "Other")]), 400, "no firing alert matches"),
        ("matchers", json!([equal("", "")]), 400, "invalid label name"),
        ("matchers", regex, 400, "invalid regular expression"),
        ("matcherSets", json!([[]]), 422, "matcherSets.0 in body should have at least 1 items"),
        ("matcherSets", json!(alloc::vec![[equal("a", "b")]; 1001]), 400, "the limit is 1000"),
        ("fingerprints", json!([]), 400, "no firing alert matches"),
        ("fingerprints", json!(["abc"]), 400, "is not a valid fingerprint"),
        ("seenAt", json!("2027-01-15T07:59:59Z"), 400, "no firing alert matches"),
        ("seenAt", json!("soon"), 400, "is not an RFC 3339 timestamp"),
        ("createdBy", json!(" "), 400, "needs an author"),
        ("createdBy", json!("a".repeat(257)), 400, "the limit is 256"),
        ("duration", json!("soon"), 400, "use a duration such as 2h"),
        ("duration", json!(2), 400, "cannot unmarshal number"),
        ("duration", json!("5d"), 400, "at most 4d"),
        ("endsAt", json!("2027-01-20T08:00:00Z"), 400, "at most 4d"),
        ("endsAt", json!("2027-01-15T08:02:00Z"), 400, "endsAt must be in the future"),
        ("startsAt", json!("2027-01-15T08:04:00Z"), 400, "startsAt is in the future"),
        ("ends_at", json!("1h"), 400, "is unknown; valid fields: comment,"),
        ("matchers", json!([{"isEquals": false}]), 400, "is unknown; valid fields: isEqual,"),
    ] {
        let mut body = json!({"matchers": [equal("alertname", "Disk")], "createdBy": "ann"});
        body[field] = value;
        let response = server.post(LIST, &body);
        assert!(
            response.status == status && text(&response).contains(reason),
            "{reason}: {}",
            text(&response)
        );
    }
    assert_eq!(server.json(&format!("{LIST}?expired=true")), json!([]));
}

#[test]
fn an_acknowledgement_ends_at_the_requested_time() {
    let mut server = Server::start();
    let mut body = json!({
        "matchers": [equal("alertname", "Disk")], "createdBy": "ann",
        "startsAt": "2027-01-15T08:02:30Z", "endsAt": "2027-01-15T09:17:00+01:00",
    });
    assert_eq!(server.post(LIST, &body).status, 200);
    let listed = server.json(LIST)[0].take();
    assert_eq!(listed["endsAt"], "2027-01-15T08:17:00.000Z");
    assert_eq!(server.post(LIST, &listed).status, 200);
    body["duration"] = json!("1h");
    assert!(text(&server.post(LIST, &body)).contains("only one of duration and endsAt"));
    server.play_until(18);
    assert_eq!(server.json(LIST), json!([]));
}

/// Returns each forecast notification as its time of day, receiver and reason.
fn brief(list: &Value) -> Vec<String> {
    let text = |item: &Value, name: &str| item[name].as_str().expect("a string").to_owned();
    let line =
        |it| format!("{} {} {}", &text(it, "at")[11..16], text(it, "receiver"), text(it, "reason"));
    list.as_array().expect("a list").iter().map(line).collect()
}

impl Server {
    fn explain(&mut self) -> Value {
        let fingerprint = self.fingerprint("Disk", "a");
        self.json(&format!("/api/v2/alerts/{fingerprint}/explain"))
    }

    /// Returns the details of the latest skipped notification to a receiver.
    fn skipped(&mut self, receiver: &str) -> Value {
        let explained = self.explain();
        let mut decisions = explained["decisions"].as_array().expect("a list").iter();
        let found = decisions.find(|it| it["receiver"] == receiver && it["what"] == "skipped");
        found.expect("there is one")["detail"].clone()
    }

    /// Returns the text of a page, without its markup.
    fn read(&mut self, target: &str) -> String {
        self.get(target).split('<').filter_map(|it| Some(it.split_once('>')?.1)).collect()
    }

    /// Returns the body with which a browser submits the form of an acknowledge page.
    fn form(&mut self, target: &str) -> String {
        let mut body = String::from("author=ann&duration=1h");
        for field in self.get(target).split("type=\"hidden\" name=\"").skip(1) {
            let parts: Vec<&str> = field.splitn(4, '"').collect();
            body += &format!("&{}={}", parts[0], parts[2].replace("&quot;", "%22"));
        }
        body
    }

    fn submit(&mut self, target: &str, origin: &'static str, body: &str) -> Response {
        self.send(&head("POST", target, &[("Origin", origin), ("Content-Length", "1")]), body)
    }
}

const OWN: &str = "http://localhost:9093";

#[test]
fn explanations_and_forecasts_follow_steps_and_acknowledgements() {
    let mut server = Server::start();
    let first = [
        "08:16 phone escalation step",
        "08:46 lead escalation step",
        "09:06 chat repeat interval elapsed",
    ];
    assert_eq!(brief(&server.explain()["forecast"]["ifNothingChanges"])[..3], first);
    let silence = json!({
        "matchers": [equal("alertname", "Disk")], "createdBy": "ann", "comment": "",
        "startsAt": "2027-01-15T08:02:00Z", "endsAt": "2027-01-15T08:30:00Z",
    });
    let forecast = server.post("/api/v2/silences/forecast", &silence);
    let forecast: Value = serde_json::from_slice(&forecast.body).expect("JSON");
    assert_eq!(brief(&forecast["heldBack"]), first[..1]);

    server.play_until(22);
    let explained = server.explain();
    let steps = json!([
        {"receiver": "phone", "dueAt": "2027-01-15T08:16:00.000Z", "state": "delivered"},
        {"receiver": "lead", "dueAt": "2027-01-15T08:46:00.000Z", "state": "scheduled"},
    ]);
    assert_eq!(explained["escalation"], steps);
    assert_eq!(explained["groups"][0]["nextNotification"], "2027-01-15T08:46:00.000Z");
    let decided = explained["groups"][0]["told"].as_array().expect("a list").iter();
    assert!(decided.map(|it| it["receiver"].as_str()).eq([None, Some("phone")]), "{explained}");
    assert_eq!(server.skipped("chat"), "nothing changed and repeat_interval has not elapsed");

    server.acknowledge("alertname", "Disk");
    server.play_until(90);
    let explained = server.explain();
    assert_eq!(explained["acknowledgement"]["createdBy"], "<ann>");
    let after = ["10:26 chat repeat interval elapsed", "10:37 phone escalation step"];
    assert_eq!(brief(&explained["forecast"]["ifNothingChanges"])[..2], after);
    for receiver in ["chat", "phone"] {
        assert_eq!(server.skipped(receiver), "all firing alerts are acknowledged");
    }
    server.play_until(150);
    assert_eq!(server.explain()["acknowledgement"], Value::Null);
    assert_eq!(server.skipped("phone"), "the escalation step to this receiver is not due yet");
}

#[test]
fn pages_show_who_acknowledged_and_who_is_notified_next() {
    let mut server = Server::start();
    let alert = format!("/alerts/{}", server.fingerprint("Disk", "a"));
    let searches = ["/?receiver=phone", "/?receiver=phone&rows=group", "/?q=@receiver=phone"];
    let shows = |server: &mut Server, target: &str, parts: &[&str]| {
        let page = server.read(target);
        parts.iter().for_each(|part| assert!(page.contains(part), "{target}: {part}: {page}"));
    };
    shows(&mut server, "/", &["next: phone at 08:16"]);
    shows(&mut server, &alert, &["phonewill be notified at 08:16 unless", "lead: escalation step"]);
    searches.iter().for_each(|it| shows(&mut server, it, &["Firing 0"]));

    server.play_until(20);
    shows(
        &mut server,
        "/",
        &["phone, notified 08:16, no answer", "next: lead at 08:46", "phonechat"],
    );
    shows(&mut server, &alert, &["phonenotified at 08:16"]);
    searches.iter().for_each(|it| shows(&mut server, it, &["Firing 1"]));

    server.acknowledge("instance", "a");
    shows(&mut server, "/", &["1 of 2 acknowledged by &lt;ann&gt; until 10:20next: lead at 08:46"]);
    let status =
        "Acknowledged by &lt;ann&gt; at 08:20, until 10:20. “&lt;why&gt;” Next: phone at 10:35.";
    shows(&mut server, &alert, &[status, "08:20Acknowledged by &lt;ann&gt;: “&lt;why&gt;”"]);

    // The count of a new alert starts at the group's next flush.
    server.post_alert("Disk", "c", "2030-01-01T00:00:00Z");
    shows(&mut server, "/", &["1 of 3 acknowledged", "next: phone at 08:36"]);
    server.play_until(141);
    shows(
        &mut server,
        &alert,
        &["Not acknowledged.", "10:20The acknowledgement of &lt;ann&gt; ended"],
    );
}

#[test]
fn the_form_acknowledges_only_the_alerts_that_its_page_shows() {
    let mut server = Server::start();
    // `Slow` matches the filter, but does not escalate to the phone.
    let link = "/acknowledge?filter=instance%3D%22a%22&receiver=phone";
    let page = server.read(link);
    assert!(page.contains("1 firing alertDisk") && page.contains("Next: phone at 08:16"), "{page}");
    let form = server.form(link);
    assert_eq!(server.submit(link, "https://other.example", &form).status, 403);
    for bad in ["author=+", "duration=soon", "matchers=%7Ba", "fingerprints=x", "seenAt=x"] {
        let response = server.submit(link, OWN, &format!("{form}&{bad}"));
        assert!(response.status == 400 && text(&response).starts_with("Nothing was"), "{bad}");
    }
    assert_eq!(server.json(LIST), json!([]));

    let response = server.submit(link, OWN, &form);
    let made = server.json(LIST)[0].clone();
    let back = format!("{link}&record={}&done=acknowledged", made["id"].as_str().expect("an ID"));
    assert_eq!((response.status, value(&response, "Location")), (303, Some(&*back)));
    assert_eq!(made["alerts"], json!([server.fingerprint("Disk", "a")]));
    assert!(server.read(link).contains("Acknowledged by ann at 08:02, until 09:02."));
    let expire = format!("expire={}", made["id"].as_str().expect("an ID"));
    assert_eq!(server.submit(link, OWN, &expire).status, 303);

    server.post_alert("Disk", "a", "2027-01-15T08:01:30Z");
    let response = server.submit(link, OWN, &form);
    let page = server.read(value(&response, "Location").expect("a redirect"));
    assert!(page.contains("Nothing to acknowledge. The alert resolved at 08:01."), "{page}");
    assert_eq!(server.json(LIST), json!([]));
    let moved = server.read("/acknowledge?filter=instance%3Db&receiver=removed");
    assert!(moved.contains("another receiver") && moved.contains("Acknowledge 1 alert"), "{moved}");
    let damaged = server.get("/acknowledge?filter=%7Ba");
    assert!(damaged.contains("The link is damaged") && !damaged.contains("<form"), "{damaged}");
}

#[test]
fn a_form_covers_the_same_firings_on_another_member() {
    let link = "/acknowledge?filter=alertname%3D%22Disk%22";
    let form = Server::start().form(link);
    let mut other = Server::start();
    other.post_alert("Disk", "c", "2030-01-01T00:00:00Z");
    other.post_alert("Disk", "b", "2027-01-15T08:01:30Z");
    other.play_until(3);
    let labels = json!({"alertname": "Disk", "instance": "b", "severity": "page"});
    other.post("/api/v2/alerts", &json!([{"labels": labels}]));
    assert_eq!(other.submit(link, OWN, &form).status, 303);
    assert_eq!(other.json(LIST)[0]["alerts"], json!([other.fingerprint("Disk", "a")]));
}

#[test]
fn the_page_counts_the_other_alerts_of_an_acknowledgement() {
    let mut server = Server::start();
    server.acknowledge("alertname", "Disk");
    assert!(server.read("/acknowledge?filter=instance%3Db").contains("for 1 other alert"));
    assert!(!server.read("/acknowledge").contains("other alert"));
}

#[test]
fn the_page_lists_every_acknowledgement_of_an_alert() {
    let mut server = Server::start();
    let link = "/acknowledge?filter=alertname%3D%22Slow%22";
    (0..2).for_each(|_| drop(server.acknowledge("alertname", "Slow")));
    assert_eq!(server.get(link).matches("name=\"expire\"").count(), 2);
}

#[test]
fn a_form_that_reaches_two_members_creates_the_same_record() {
    let link = "/acknowledge?filter=alertname%3D%22Disk%22";
    let form = Server::start().form(link);
    let [mut first, mut second] = [Server::start(), Server::start()];
    // The members no longer draw the same IDs.
    second.acknowledge("alertname", "Slow");
    let results = [&mut first, &mut second].map(|member| member.submit(link, OWN, &form));
    assert_eq!((results[0].status, &results[0]), (303, &results[1]));
}

#[test]
fn an_escalation_form_shows_a_new_acknowledgement_first_and_counts_once() {
    let mut server = Server::start();
    let link = "/acknowledge?filter=alertname%3D%22Disk%22&action=escalate";
    let outdated = server.form(link);
    server.acknowledge("alertname", "Disk");
    assert!(text(&server.submit(link, OWN, &outdated)).contains("<ann> has acknowledged"));
    let form = server.form(link);
    server.play_until(3);
    let first = server.submit(link, OWN, &form);
    assert!(value(&first, "Location").is_some_and(|page| page.ends_with("done=escalated")));
    assert_eq!(server.submit(link, OWN, &form), first);
    assert!(server.read(link).contains("Escalate now to lead"));
}

#[test]
fn another_origin_cannot_change_anything_without_a_preflight() {
    let mut server = Server::start();
    for target in
        ["/api/v2/receivers/test?receiver=chat", "/api/v2/heartbeats/a", "/-/reload", "/page"]
    {
        let headers = [("Origin", "https://other.example")];
        let Admit::Respond(response) = server.site.admit(&head("POST", target, &headers)) else {
            panic!("{target} is admitted");
        };
        assert_eq!(response.status, 403, "{target}");
    }
    assert_eq!(server.submit(LIST, "https://other.example", "{}").status, 415);
}

#[test]
fn metrics_count_acknowledgements_and_steps() {
    let mut server = Server::start();
    let names = [
        "acknowledgements_active",
        "acknowledged_alerts",
        "escalation_pending_alerts",
        "escalation_exhausted_alerts",
        "escalation_steps_delivered_total{receiver_name=\"lead\"}",
    ];
    let read = |server: &mut Server| {
        let page = server.get("/metrics");
        let find = |name| page.lines().find_map(|it| it.strip_prefix(&format!("campana_{name} ")));
        names.map(|name| find(name).expect(name)).join(" ")
    };
    assert_eq!(read(&mut server), "0 0 2 0 0");
    server.play_until(50);
    assert_eq!(read(&mut server), "0 0 0 2 1");
    server.acknowledge("instance", "a");
    assert_eq!(read(&mut server), "1 2 0 1 1");
}

#[test]
fn an_integration_has_a_delay_histogram_from_its_first_delivery() {
    let mut server = Server::start();
    let receivers = |server: &mut Server, name: &str| {
        let page = server.get("/metrics");
        let series = page.lines().filter(|it| it.starts_with(name));
        Vec::from_iter(series.filter_map(|it| Some(String::from(it.rsplit('"').nth(1)?))))
    };
    let histogram = "campana_notification_delay_seconds_count";
    assert_eq!(receivers(&mut server, histogram), ["chat"]);
    assert_eq!(receivers(&mut server, "campana_receiver_failing"), ["chat", "lead", "phone"]);
    server.play_until(20);
    assert_eq!(receivers(&mut server, histogram), ["chat", "phone"]);
}

#[test]
fn a_single_post_is_promised_no_round_after_its_last_step() {
    let mut server = Server::start_with(&format!("{EXTENSIONS}  repeat: 1h\n"));
    let labels = json!({"alertname": "Once", "instance": "a", "severity": "page"});
    server.post("/api/v2/alerts", &json!([{"labels": labels}]));
    let alert = format!("/alerts/{}", server.fingerprint("Once", "a"));
    server.play_until(30);
    assert!(server.read(&alert).contains("Next: lead at 08:48"));
    server.play_until(55);
    let page = server.read(&alert);
    assert!(page.contains("firing for"), "{page}");
    for promise in ["Next:", "will be notified", "if nothing changes"] {
        assert!(!page.contains(promise), "{promise}: {page}");
    }
}
