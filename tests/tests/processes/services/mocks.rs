//! Mocks of DingTalk, Feishu, Matrix, ntfy and Twilio on one loopback port.
//!
//! Each checks credentials, signatures, the shape of the request and the service's size limits, and
//! refuses as the service does.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
    time::UNIX_EPOCH,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use campana_tests::mock::{self, DISCONNECT, Received, Server, Tls};
use hmac::{Hmac, KeyInit as _, Mac as _};
use roxmltree::{Document, Node};
use serde_json::{Value, json};
use sha2::Sha256;

const SECRET: &str = "s3cret";
const INVALID_NUMBER: &str = "+15555550101";
const BUSY_NUMBER: &str = "+15555550102";
const DROPPED_NUMBER: &str = "+15555550103";

pub(super) struct Mocks {
    server: Server,
    state: Arc<Mutex<State>>,
}

impl Mocks {
    pub(super) fn start() -> Self {
        let state = Arc::<Mutex<State>>::default();
        let shared = state.clone();
        let server = Server::start(Tls::None, move |request| {
            let mut state = shared.lock().expect("the earlier requests were valid");
            match request.line.split(['/', '?']).nth(1) {
                Some("dingtalk") => state.dingtalk(request),
                Some("feishu") => state.feishu(request),
                Some("matrix") => state.matrix(request),
                Some("ntfy") => state.ntfy(request),
                Some("twilio") => state.twilio(request),
                _ => panic!("unexpected request: {request:?}"),
            }
        });
        Self { server, state }
    }

    pub(super) fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.server.port)
    }

    /// Returns the accepted messages by destination. Panics if an assertion of a mock has failed.
    pub(super) fn accepted(&self) -> BTreeMap<String, Vec<String>> {
        self.state.lock().expect("all requests were valid").accepted.clone()
    }
}

#[derive(Default)]
struct State {
    accepted: BTreeMap<String, Vec<String>>,
    /// The requests whose first attempt has failed.
    attempted: BTreeSet<String>,
}

impl State {
    fn dingtalk(&mut self, request: &Received) -> String {
        let query = form(request.line.strip_prefix("POST /dingtalk?").expect("a query"));
        let millis = &query["timestamp"];
        assert!(query["access_token"] == "t" && is_recent(millis, 1000));
        if query["sign"] != sign(SECRET, &format!("{millis}\n{SECRET}")) {
            return respond(200, json!({"errcode": 310000, "errmsg": "sign not match"}));
        }
        let message = parse(request, 20_000);
        assert_keys(&message, &["at", "markdown", "msgUuid", "msgtype"]);
        assert!(message["msgtype"] == "markdown" && message["at"]["isAtAll"] == false);
        assert_ne!(text(&message["markdown"]["title"]), "");
        self.accept("dingtalk", &[text(&message["markdown"]["text"])]);
        respond(200, json!({"errcode": 0, "errmsg": "ok"}))
    }

    fn feishu(&mut self, request: &Received) -> String {
        let message = parse(request, 20_000);
        let seconds = text(&message["timestamp"]);
        assert!(is_recent(seconds, 1));
        if message["sign"] != sign(&format!("{seconds}\n{SECRET}"), "") {
            return respond(200, json!({"code": 19021, "msg": "sign match fail"}));
        }
        assert_keys(&message, &["card", "msg_type", "sign", "timestamp"]);
        let (title, elements) = (&message["card"]["header"]["title"], &message["card"]["elements"]);
        let tags = [&message["msg_type"], &title["tag"], &elements[0]["tag"]];
        assert_eq!(tags, ["interactive", "plain_text", "markdown"]);
        let content = text(&elements[0]["content"]);
        assert!(elements.get(1).is_none() && !content.contains("<at"));
        self.accept("feishu", &[text(&title["content"]), content]);
        respond(200, json!({"code": 0, "msg": "success"}))
    }

    /// Stores a message under its transaction ID, and loses the first response for each.
    fn matrix(&mut self, request: &Received) -> String {
        if request.header("authorization") != Some(&format!("Bearer {SECRET}")) {
            return respond(401, json!({"errcode": "M_UNKNOWN_TOKEN", "error": "Invalid token"}));
        }
        let (line, transaction) = request.line.rsplit_once('/').expect("a path");
        let line = line.replace("%21", "!").replace("%3A", ":");
        assert_eq!(line, "PUT /matrix/_matrix/client/v3/rooms/!r:h/send/m.room.message");
        let message = parse(request, 64_999);
        assert!(message["msgtype"] == "m.text" && message["m.mentions"] == json!({}));
        assert!(!request.body.contains("@room"));
        let html = format!("<p>{}</p>", text(&message["formatted_body"]));
        let html = Document::parse(&html).expect("XML");
        assert!(tags(&html).iter().all(|tag| ["p", "strong", "ul", "li", "a"].contains(tag)));
        if self.attempted.insert(transaction.into()) {
            self.accept("matrix", &[text(&message["body"])]);
            return respond(504, json!({}));
        }
        respond(200, json!({"event_id": format!("${transaction}")}))
    }

    fn ntfy(&mut self, request: &Received) -> String {
        if request.header("authorization") != Some(&format!("Bearer {SECRET}")) {
            return respond(401, json!({"code": 40101, "error": "unauthorized"}));
        }
        let message = parse(request, 8191);
        assert!(message["topic"] == "alerts" && text(&message["message"]).len() < 4096);
        assert!(matches!(message["priority"].as_u64(), Some(1..=5)));
        self.accept("ntfy", &[text(&message["title"]), text(&message["message"])]);
        respond(200, json!({"event": "message"}))
    }

    fn twilio(&mut self, request: &Received) -> String {
        let credentials = STANDARD.encode(format!("AC1:{SECRET}"));
        if request.header("authorization") != Some(&format!("Basic {credentials}")) {
            return respond(401, json!({"code": 20003, "message": "Authenticate"}));
        }
        assert_eq!(request.header("content-type"), Some("application/x-www-form-urlencoded"));
        let form = form(&request.body);
        let detection = form.get("MachineDetection").map(String::as_str);
        assert_eq!(detection, form.contains_key("Twiml").then_some("Enable"));
        assert_eq!(form.len(), 3 + usize::from(detection.is_some()));
        assert_eq!(form["From"], "+15555550100");
        let (resource, mut text, units_max) = match form.get("Body") {
            Some(body) => ("Messages", body.clone(), 1600),
            None => ("Calls", form["Twiml"].clone(), 4000),
        };
        assert_eq!(request.line, format!("POST /twilio/2010-04-01/Accounts/AC1/{resource}.json"));
        assert!(text.encode_utf16().count() <= units_max);
        if let Some(twiml) = form.get("Twiml") {
            let twiml = Document::parse(twiml).expect("XML");
            assert_eq!(tags(&twiml), ["Response", "Say"]);
            text = twiml.descendants().filter(Node::is_text).filter_map(|it| it.text()).collect();
        }
        match &*form["To"] {
            INVALID_NUMBER => respond(400, json!({"code": 21211, "message": "invalid number"})),
            BUSY_NUMBER if self.attempted.insert(request.body.clone()) => respond(503, json!({})),
            DROPPED_NUMBER if self.attempted.insert(request.body.clone()) => DISCONNECT.into(),
            number => {
                self.accept(&format!("{resource} {number}"), &[&text]);
                respond(201, json!({"status": "queued"}))
            }
        }
    }

    fn accept(&mut self, destination: &str, lines: &[&str]) {
        self.accepted.entry(destination.into()).or_default().push(lines.join("\n"));
    }
}

pub(crate) fn respond(status: u16, body: Value) -> String {
    mock::response(&format!("{status} -"), "", &body.to_string())
}

fn parse(request: &Received, bytes_max: usize) -> Value {
    assert!(request.body.len() <= bytes_max, "{} has {} bytes", request.line, request.body.len());
    request.body.parse().expect("JSON")
}

fn text(value: &Value) -> &str {
    value.as_str().expect("a string")
}

fn assert_keys(message: &Value, sorted: &[&str]) {
    assert!(message.as_object().expect("an object").keys().eq(sorted), "{message}");
}

pub(crate) fn form(text: &str) -> BTreeMap<String, String> {
    form_urlencoded::parse(text.as_bytes()).into_owned().collect()
}

fn tags<'a>(document: &'a Document<'_>) -> Vec<&'a str> {
    document.descendants().filter(Node::is_element).map(|it| it.tag_name().name()).collect()
}

fn sign(key: &str, text: &str) -> String {
    let mac = Hmac::<Sha256>::new_from_slice(key.as_bytes()).expect("any key length is valid");
    STANDARD.encode(mac.chain_update(text).finalize().into_bytes())
}

/// Returns whether a Unix time is less than an hour from now.
fn is_recent(time: &str, units_per_second: u64) -> bool {
    let now = UNIX_EPOCH.elapsed().expect("the clock is after 1970").as_secs();
    now.abs_diff(time.parse::<u64>().expect("a number") / units_per_second) < 3600
}
