//! Mail relays with one quirk each: in plain text, behind both kinds of TLS, and with a login.

mod relay;

use std::{
    path::Path,
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    drivers::{Launcher, Program},
    mock,
};
use serde_json::{Value, json};

use self::relay::{Access, Quirk, Relay};

campana_tests::on_both! {
    each_email_arrives_once_or_fails_with_its_cause,
}

/// The relays that must get each email once, at the first attempt.
const DELIVERED: &[Quirk] = &[
    Quirk::OneMailPerConnection,
    Quirk::OneCommandPerRead,
    Quirk::DeliversLastMailAtQuit,
    Quirk::NeverClearsItsBuffer,
    Quirk::Replies("greeting", "220-relay\r\nAuthorized use only\r\n\r\n220 ready\r\n"),
    Quirk::Replies("greeting", "220-relay\r\n220\r\n220 ready\r\n"),
    Quirk::Replies("greeting", "220 relay\r\n220 ready\r\n"),
    Quirk::Replies("EHLO", "250-relay\n220-SIZE\nSTARTTLS\n250 AUTH PLAIN\n"),
    Quirk::Replies("STARTTLS", "220 go on\r\n250 ok\r\n"),
    Quirk::Replies("MAIL", "250\r\n"),
    Quirk::Replies("DATA", "354 go on\r\n\r\n354 end with a dot\r\n"),
    Quirk::Replies("dot", "250-queued\r\n id 17\r\n250 ok\r\n"),
    Quirk::Replies("dot", "250 ok\r\n250 queued\r\n"),
    Quirk::Replies("dot", "250 ok"),
    Quirk::Replies("QUIT", "500 what\r\n"),
];

/// The relays without EHLO, which therefore offer neither STARTTLS nor a login.
const DELIVERED_AFTER_HELO: &[Quirk] =
    &[Quirk::Replies("EHLO", "502 what\r\n"), Quirk::Replies("EHLO", "what?\r\n")];

/// The alerts that every relay is notified of, one after the other.
const ALERTS: [&str; 3] = ["First", "Second", "Third"];

const WAIT_MAX: Duration = Duration::from_secs(40);

/// A receiver and its relay.
struct Row {
    name: String,
    relay: Relay,
    to: &'static str,
    /// The parts of an error that has to be logged; empty if the emails have to arrive.
    error: &'static [&'static str],
}

impl Row {
    fn receiver(&self) -> Value {
        let access = self.relay.access;
        let mut email = json!({
            "smarthost": self.relay.address.to_string(), "from": "am@b.test", "to": self.to,
            "headers": {"Subject": "{{ .GroupLabels.alertname }}"}, "html": "",
            "require_tls": access == Access::StartTls,
            "force_implicit_tls": access == Access::ImplicitTls,
            "tls_config": {"ca_file": mock::pem("ca.pem"), "server_name": "localhost"},
        });
        if access == Access::Login {
            email["auth_username"] = "user".into();
            email["auth_password"] = "s3cret-word".into();
        }
        json!({"name": self.name, "email_configs": [email]})
    }

    /// Counts the log lines about this receiver that contain all `parts`.
    fn count(&self, log: &[String], parts: &[&str]) -> usize {
        let has_parts = |line: &str| parts.iter().all(|part| line.contains(part));
        log.iter().filter(|line| line.contains(&self.name) && has_parts(line)).count()
    }

    fn is_settled(&self, log: &[String], alerts: usize) -> bool {
        if self.error.is_empty() {
            self.count(log, &["Notify success"]) >= alerts
        } else {
            self.count(log, self.error) > 0
        }
    }
}

fn rows() -> Vec<Row> {
    let mut rows = Vec::new();
    let mut add = |access, quirk, to, error| {
        let name = format!("relay{:03}", rows.len());
        rows.push(Row { name, relay: Relay::start(access, quirk), to, error });
    };
    let team = "team@b.test";
    for access in [Access::Plain, Access::StartTls, Access::ImplicitTls, Access::Login] {
        for quirk in DELIVERED {
            add(access, *quirk, team, &[][..]);
        }
    }
    for access in [Access::Plain, Access::ImplicitTls] {
        for quirk in DELIVERED_AFTER_HELO {
            add(access, *quirk, team, &[]);
        }
    }
    let answers_ahead = Quirk::Replies("DATA", "354 go on\r\n250 ok\r\n");
    add(Access::Plain, answers_ahead, team, &["send DATA command: the server replies ahead"]);
    let lacks_utf8 = Quirk::Replies("EHLO", "250-relay\r\n250 8BITMIME\r\n");
    add(Access::Plain, lacks_utf8, "jürgen@b.test", &["needs the extension SMTPUTF8"]);
    let refuses_login = Quirk::Replies("AUTH", "535 5.7.0 submission is off\r\n421 bye\r\n");
    let paused = &["535 5.7.0 submission is off", "refused the login of user"];
    add(Access::Login, refuses_login, team, paused);
    rows
}

/// Waits until each row has reported this many deliveries, or its error.
fn wait_until_settled(program: &Program, rows: &[Row], alerts: usize) {
    let end = Instant::now() + WAIT_MAX;
    loop {
        let log = program.log();
        let unsettled = rows.iter().filter(|row| !row.is_settled(&log, alerts));
        let unsettled: Vec<_> =
            unsettled.map(|row| (&row.name, row.relay.access, row.relay.quirk)).collect();
        if unsettled.is_empty() {
            return;
        }
        assert!(Instant::now() < end, "{unsettled:?}\n{}", log.join("\n"));
        thread::sleep(Duration::from_millis(20));
    }
}

fn each_email_arrives_once_or_fails_with_its_cause(executable: &Path) {
    let rows = rows();
    let route = |row: &Row| json!({"receiver": row.name, "continue": true});
    let config = json!({
        "route": {
            "receiver": rows[0].name, "group_by": ["alertname"], "group_wait": "0s",
            "routes": rows.iter().map(route).collect::<Value>(),
        },
        "receivers": rows.iter().map(Row::receiver).collect::<Value>(),
    });
    let directory = campana_tests::tempdir();
    let launcher = Launcher::new(executable, &directory).config(&config.to_string());
    let program = launcher.flags(["--log.level=debug"]).start();
    for (earlier, name) in ALERTS.iter().enumerate() {
        let alerts = json!([{"labels": {"alertname": name}}]).to_string();
        let response = program.request("POST", "/api/v2/alerts", alerts.as_bytes());
        assert_eq!(response.expect("a response").status, 200);
        wait_until_settled(&program, &rows, earlier + 1);
    }
    let log = program.log();
    for row in &rows {
        let Relay { access, quirk, .. } = &row.relay;
        if row.error.is_empty() {
            assert_eq!(row.relay.subjects(), ALERTS, "{access:?} {quirk:?}");
            assert_eq!(row.count(&log, &["failed"]), 0, "{access:?} {quirk:?}\n{log:#?}");
        } else {
            assert_eq!(row.relay.subjects(), [""; 0], "{access:?} {quirk:?}");
            assert_eq!(row.count(&log, &["Notify success"]), 0, "{access:?} {quirk:?}");
        }
    }
}
