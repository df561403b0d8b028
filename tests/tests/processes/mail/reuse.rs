//! `campana` reuses SMTP connections in a burst, and no reused connection costs an email.

use campana_tests::{
    drivers::{Launcher, Program, built_program},
    mail_sink::{LaterMails, MailSink, Record},
};
use serde_json::{Value, json};

use super::wait;

/// More groups than one integration notifies at a time, so that some follow others.
const GROUPS: usize = 200;

/// Sends a burst. Checks that each email arrives once, and that no attempt fails.
fn burst(later: LaterMails, pipelines: bool) -> (MailSink, Program, tempfile::TempDir) {
    let sink = MailSink::open(later, pipelines).expect("a port");
    let directory = campana_tests::tempdir();
    let email = json!({
        "smarthost": sink.address().to_string(), "require_tls": false,
        "from": "am@b.test", "to": "a@b.test", "html": "",
    });
    let config = json!({
        "route": {"receiver": "mail", "group_by": ["alertname"], "group_wait": "0s"},
        "receivers": [{"name": "mail", "email_configs": [email]}],
    });
    let program = Launcher::new(&built_program("campana"), &directory)
        .config(&config.to_string())
        .flags(["--log.level=debug"])
        .start();
    let name = |n| format!("Group{n:03}");
    let alerts: Value = (0..GROUPS).map(|n| json!({"labels": {"alertname": name(n)}})).collect();
    let response = program.request("POST", "/api/v2/alerts", alerts.to_string().as_bytes());
    assert_eq!(response.expect("a response").status, 200);
    let logged = |text| program.log().iter().filter(|line| line.contains(text)).count();
    assert!(wait(|| logged("Notify success") == GROUPS), "{:#?}", program.log());
    assert_eq!(logged("Notify attempt failed"), 0, "{:#?}", program.log());
    let Record { mails, pipelined, .. } = sink.record();
    assert_eq!(pipelined, 0);
    for n in 0..GROUPS {
        assert_eq!(mails.iter().filter(|mail| mail.contains(&name(n))).count(), 1, "{n}");
    }
    (sink, program, directory)
}

#[test]
fn a_burst_shares_connections_and_closes_them() {
    for pipelines in [false, true] {
        let (sink, _program, _directory) = burst(LaterMails::Accepted, pipelines);
        let Record { connections, .. } = sink.record();
        assert!(connections < GROUPS, "{connections}");
        assert!(wait(|| sink.record().quits == connections));
    }
}

#[test]
fn an_email_that_fails_on_a_reused_connection_is_sent_on_a_new_one() {
    for later in [LaterMails::Disconnected, LaterMails::Refused, LaterMails::Ignored] {
        for pipelines in [false, true] {
            let (sink, _program, _directory) = burst(later, pipelines);
            assert!(sink.record().transactions > GROUPS, "no connection was reused: {later:?}");
        }
    }
}
