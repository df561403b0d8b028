//! Temporary SMTP errors: who is retried, and that they are not taken for an outage of the server.

use alloc::{boxed::Box, collections::BTreeMap, format, string::String, vec::Vec};

use campana_client::{
    FailureReason, HttpConfig, Outcome, SendErrorKind, SessionInput, schema::Smarthost,
    stream_protocol::IoRequest,
};
use campana_labels::nflog::Value;

use super::EmailConfig;
use crate::{
    Kind, Step,
    fixture::{attempt, firing, job},
    service::DEFERRED,
};

type Store = BTreeMap<String, Value>;

/// The result of one attempt to mail `a`, `b` and `c`.
#[derive(Debug)]
struct Run {
    outcome: Outcome,
    store: Option<Store>,
    warnings: Vec<String>,
    /// The recipients of the `RCPT` commands.
    recipients: String,
    content: Vec<u8>,
    is_outage: bool,
}

/// Runs an attempt against a server that accepts everything except as listed in `codes`. A key is
/// a command, a recipient's letter, or "content".
fn run(stored: &Store, codes: &[(&str, u16)]) -> Run {
    let config = EmailConfig {
        to: "a@x, b@x, c@x".into(),
        from: "am@x".into(),
        smarthost: Smarthost { host: "mail.example".into(), port: "25".into() },
        require_tls: Some(false),
        ..EmailConfig::default()
    };
    let mut job = job([firing("A")].into(), Kind::Email(Box::new(config)), HttpConfig::default());
    job.stored = stored.clone();
    let mut attempt = attempt();
    let Step::Mail(mut session) = attempt.step(&job, SessionInput::Start) else { panic!("a mail") };
    let (mut code, mut recipients) = (220, String::new());
    let result = loop {
        match session.next() {
            IoRequest::Done(result) => break result,
            IoRequest::Read(_) => session.feed(format!("{code} text\r\n").as_bytes()),
            IoRequest::Write(bytes) => {
                let line = String::from_utf8(bytes).expect("ASCII");
                let recipient = line.strip_prefix("RCPT TO:<").map(|rest| &rest[..1]);
                recipients.extend(recipient);
                let is_content = line.ends_with("\r\n.\r\n");
                let key = recipient.unwrap_or(if is_content { "content" } else { &line[..4] });
                let scripted = codes.iter().find(|(known, _)| *known == key);
                code = scripted.map_or(if key == "DATA" { 354 } else { 250 }, |(_, code)| *code);
            }
            want => panic!("{want:?}"),
        }
    };
    let is_outage = match &result {
        Ok(response) => matches!(response.status, 502..=504),
        Err(error) => error.kind == SendErrorKind::Connection,
    };
    let Step::Done(outcome) = attempt.step(&job, SessionInput::Sent(result)) else {
        panic!("the end")
    };
    assert_eq!(attempt.kept().memory, None);
    Run {
        outcome,
        store: attempt.kept().store.clone(),
        warnings: attempt.take_warnings().map_or_else(Vec::new, |warnings| warnings.texts),
        recipients,
        content: session.mail().content.clone(),
        is_outage,
    }
}

/// Returns a store with an unrelated entry, and with these deferred addresses if there are any.
fn store(deferred: &str) -> Store {
    let mut store = Store::from([("other".into(), Value::Int(1))]);
    store.extend((!deferred.is_empty()).then(|| (DEFERRED.into(), Value::Str(deferred.into()))));
    store
}

impl Run {
    fn is_retry(&self) -> bool {
        matches!(self.outcome, Outcome::Retry { cause: FailureReason::Other, .. })
    }
}

#[test]
fn deferred_recipients_alone_get_the_same_mail_later() {
    let first = run(&store(""), &[("b", 450), ("c", 451)]);
    assert!(first.is_retry() && first.warnings.is_empty(), "{first:?}");
    assert_eq!((&*first.recipients, first.store), ("abc", Some(store("b@x\nc@x"))));

    let again = run(&store("b@x\nc@x"), &[("b", 450), ("c", 451)]);
    assert!(again.is_retry(), "{again:?}");
    assert_eq!((&*again.recipients, again.store), ("bc", None));

    let fewer = run(&store("b@x\nc@x"), &[("c", 451)]);
    assert!(fewer.is_retry(), "{fewer:?}");
    assert_eq!(fewer.store, Some(store("c@x")));

    let last = run(&store("c@x"), &[]);
    assert_eq!((last.outcome, last.store), (Outcome::Delivered, Some(store(""))));
    assert_eq!((&*last.recipients, last.content), ("c", first.content));
}

#[test]
fn a_skipped_recipient_is_left_out() {
    let run =
        run(&Store::from([(campana_labels::nflog::SKIPPED.into(), Value::Str("b@x".into()))]), &[]);
    assert_eq!((&*run.recipients, run.outcome), ("ac", Outcome::Delivered));
}

#[test]
fn a_full_mailbox_is_deferred_after_the_second_transaction() {
    let run = run(&store(""), &[("b", 452)]);
    assert!(run.is_retry(), "{run:?}");
    assert_eq!((&*run.recipients, run.store), ("abcb", Some(store("b@x"))));
}

#[test]
fn a_refused_recipient_is_not_retried() {
    let first = run(&store(""), &[("b", 550), ("c", 450)]);
    assert_eq!(first.store, Some(store("c@x")));
    assert_eq!(first.warnings, ["the mail server rejected a recipient: b@x: 550 text"]);

    let one = run(&store("b@x\nc@x"), &[("b", 550), ("c", 450)]);
    assert!(one.is_retry(), "{one:?}");
    assert_eq!((one.store, one.warnings), (Some(store("c@x")), first.warnings));

    for refused in ["c", "DATA", "content"] {
        let last = run(&store("c@x"), &[(refused, 554)]);
        assert_eq!((last.outcome, last.store), (Outcome::Delivered, Some(store(""))), "{refused}");
        assert_eq!(last.warnings, ["the mail server rejected a recipient: c@x: 554 text"]);
    }
}

#[test]
fn a_deferred_message_stays_owed_to_the_accepted_recipients() {
    for command in ["MAIL", "DATA", "content"] {
        let run = run(&store("b@x\nc@x"), &[("b", 450), (command, 451)]);
        assert!(run.is_retry() && run.store.is_none(), "{command}: {run:?}");
    }
}

#[test]
fn a_reply_about_a_mailbox_or_a_message_is_not_an_outage() {
    for code in [450, 452, 503, 550] {
        let all = [("a", code), ("b", code), ("c", code)];
        for codes in [&all[..], &[("MAIL", code)], &[("DATA", code)], &[("content", code)]] {
            let run = run(&store(""), codes);
            assert!(!run.is_outage && run.store.is_none(), "{codes:?}: {run:?}");
            assert_eq!(run.is_retry(), code < 500, "{codes:?}: {run:?}");
            assert_ne!(run.outcome, Outcome::Delivered, "{codes:?}");
        }
    }
    let mixed = run(&store(""), &[("a", 550), ("b", 450), ("c", 550)]);
    assert!(mixed.is_retry() && !mixed.is_outage && mixed.store.is_none(), "{mixed:?}");
    // The server is shutting down.
    assert!(run(&store(""), &[("a", 421)]).is_outage);
}
