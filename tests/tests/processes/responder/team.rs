//! A server with people and access rules, and a reader of its pages.

use std::fs;

use campana_tests::{
    cluster::{SETTLE_TIMEOUT, wait},
    drivers::{Ctl, Launcher, Program, built_program},
    http,
};
use serde_json::{Value, json};
use tempfile::TempDir;

const CONFIG: &str = "
route:
  receiver: duty
  group_by: [alertname]
  group_wait: 0s
  routes:
  - {receiver: chat, matchers: [team=web]}
  - {receiver: broken, matchers: [team=mail]}
receivers:
- {name: duty}
- {name: chat, log_configs: [{}]}
- name: broken
  webhook_configs: [{url_file: missing}]
  on_failure: {receiver: chat, after: 1s}
";

pub(super) const EXTENSIONS: &str = "
people: [{name: ann, via: {push: ann-push}}, {name: bob, via: {push: bob-push}}]
schedules:
- {name: db, location: UTC, fallback: chat,
   rotations: [{from: '2020-01-06T09:00', every: 1w, people: [ann]}]}
receivers:
- {name: duty, on_call: {schedule: db, via: push}}
- {name: ann-push, log_configs: [{}]}
- {name: bob-push, log_configs: [{}]}
escalations: [{receiver: duty, steps: [{after: 1h, receiver: bob-push}]}]
";

const ACCESS: &str = "
access:
  proxy: {from: [127.0.0.1/32], user_header: User}
  anonymous: [health, post, read]
  grants: [{users: [ann], may: [silence, acknowledge], scope: {team: [db]}}]
";

pub(super) struct Team {
    pub(super) server: Program,
    pub(super) directory: TempDir,
}

impl Team {
    /// Starts a server on which `DiskFull` has paged ann, and `Slow` has gone to the chat.
    pub(super) fn start() -> Self {
        Self::start_with(EXTENSIONS)
    }

    /// As [`start`](Self::start). Only ann may act, on the alerts of her team.
    pub(super) fn restricted() -> Self {
        Self::start_with(&[EXTENSIONS, ACCESS].concat())
    }

    /// As [`start`](Self::start), with a second escalation whose step is earlier.
    pub(super) fn with_earlier_step() -> Self {
        let step =
            "}]}, {receiver: duty, matchers: [team=db], steps: [{after: 5m, receiver: chat}]}]";
        Self::start_with(&EXTENSIONS.replace("}]}]", step))
    }

    pub(super) fn start_with(extensions: &str) -> Self {
        let directory = campana_tests::tempdir();
        fs::write(directory.path().join("e.yml"), extensions).expect("it is ours");
        let flags = ["--config.extensions-file=e.yml", "--dispatch.warm-up=0s"];
        let launcher = Launcher::new(&built_program("campana"), directory.path());
        let team = Self { server: launcher.config(CONFIG).flags(flags).start(), directory };
        team.post(
            "alerts",
            &json!([
                {"labels": {"alertname": "DiskFull", "team": "db"}},
                {"labels": {"alertname": "Slow", "team": "web", "person": "cem", "state": "muted"}},
            ]),
        );
        team.wait_for("/", "no answer");
        team
    }

    pub(super) fn ctl(&self) -> Ctl {
        Ctl::new(self.directory.path()).server(&self.server.url())
    }

    pub(super) fn post(&self, resource: &str, body: &Value) {
        let response = self.server.request(
            "POST",
            &format!("/api/v2/{resource}"),
            body.to_string().as_bytes(),
        );
        assert_eq!(response.expect("a response").status, 200);
    }

    pub(super) fn send_as(
        &self,
        user: &str,
        method: &str,
        resource: &str,
        body: &Value,
    ) -> (u16, Value) {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let request = format!(
            "{method} /api/v2/{resource} HTTP/1.1\r\nHost: localhost\r\nUser: {user}\r\n\
             Content-Type: application/json\r\nContent-Length: {}\r\n\
             Connection: close\r\n\r\n{body}",
            body.len()
        );
        let response = http::raw(self.server.address(), request.as_bytes()).expect("a response");
        (response.status, serde_json::from_str(&response.text()).unwrap_or_default())
    }

    pub(super) fn html(&self, user: &str, path: &str) -> String {
        let request = format!(
            "GET {path} HTTP/1.1\r\nHost: localhost\r\nUser: {user}\r\nConnection: close\r\n\r\n"
        );
        http::raw(self.server.address(), request.as_bytes()).expect("a response").text()
    }

    /// Returns the text of a page, as ann sees it.
    pub(super) fn text(&self, path: &str) -> String {
        text_of(&self.html("ann", path))
    }

    pub(super) fn wait_for(&self, path: &str, text: &str) {
        wait(&format!("{path} says {text:?}"), &[], SETTLE_TIMEOUT, || {
            self.text(path).contains(text)
        });
    }

    pub(super) fn fingerprint(&self, name: &str) -> String {
        let alerts = self.html("ann", &format!("/api/v2/alerts?filter=alertname={name}"));
        between(&alerts, "\"fingerprint\":\"", "\"")[0].to_owned()
    }
}

/// Returns a request for the alerts with a label.
pub(super) fn selecting(name: &str, value: &str) -> Value {
    json!({"createdBy": "x", "matchers": [{"name": name, "value": value, "isRegex": false}]})
}

/// Returns every part of a text that is between two others.
pub(super) fn between<'a>(text: &'a str, start: &str, end: &str) -> Vec<&'a str> {
    text.split(start).skip(1).filter_map(|it| Some(it.split_once(end)?.0)).collect()
}

/// Returns HTML without its tags and entities.
pub(super) fn text_of(html: &str) -> String {
    let text = String::from_iter(html.split('<').filter_map(|it| it.rsplit('>').next()));
    let entities = [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&amp;", "&")];
    entities.iter().fold(text, |text, (entity, plain)| text.replace(entity, plain))
}
