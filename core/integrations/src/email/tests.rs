use alloc::{
    format,
    string::{String, ToString as _},
    vec,
    vec::Vec,
};
use core::assert_matches;

use campana_base::time::Timestamp;
use campana_client::{
    FailureReason, HttpConfig, HttpResponse, SendError, SendErrorKind, SessionInput,
    stream_protocol::IoRequest,
};
use campana_labels::Labels;
use serde_json::Value;

use super::{mime::tests::decode, *};
use crate::{
    Attempt, Job, Kind, NotificationAlert, Step,
    fixture::{attempt, firing, job, make_alert, resolved},
};

const RECORDED: &str = include_str!("recorded.jsonl");

fn config() -> EmailConfig {
    let mut config = EmailConfig {
        to: "a@b".into(),
        from: "c@d".into(),
        smarthost: Smarthost { host: "mail.example".into(), port: "25".into() },
        ..EmailConfig::default()
    };
    config.inherit(&Global::default()).expect("all is there");
    config.require_tls = Some(false);
    config
}

fn of(config: EmailConfig, alerts: Vec<NotificationAlert>) -> Job {
    let mut job = job(alerts, Kind::Email(Box::new(config)), HttpConfig::default());
    let Some(integration) = alloc::sync::Arc::get_mut(&mut job.integration) else { return job };
    integration.send_resolved = integration.kind.send_resolved();
    job
}

#[track_caller]
fn session(step: Step) -> Session {
    match step {
        Step::Mail(session) => *session,
        step => panic!("{step:?}"),
    }
}

#[track_caller]
fn error(job: &Job) -> String {
    match attempt().step(job, SessionInput::Start) {
        Step::Done(Outcome::Fail { error, cause: FailureReason::Other }) => error,
        step => panic!("{step:?}"),
    }
}

#[track_caller]
fn content(job: &Job) -> String {
    let session = session(attempt().step(job, SessionInput::Start));
    String::from_utf8(session.mail().content.clone()).expect("ASCII")
}

/// Returns the headers as they are sent but unfolded, and the decoded parts.
#[track_caller]
fn mail(job: &Job) -> (Vec<String>, Vec<String>) {
    let content = content(job);
    let (head, _) = content.split_once("\r\n\r\n").expect("an empty line");
    let (_, parts) = decode(content.as_bytes());
    let bodies = parts.into_iter().skip(1).map(|(_, body)| body);
    (head.replace("\r\n ", " ").lines().map(String::from).collect(), bodies.collect())
}

/// Decodes an email, masks the values that differ between emails, and sorts the headers.
/// `Content-Type` differs in its boundary, and the first part has its type.
fn normalized(content: &[u8]) -> (Vec<String>, Vec<(String, String)>) {
    let (mut headers, parts) = decode(content);
    for header in &mut headers {
        if let Some((name @ ("Date" | "Message-ID" | "Content-Type"), _)) = header.split_once(": ")
        {
            *header = name.into();
        }
    }
    headers.sort_unstable();
    (headers, parts)
}

fn recorded_job(case: &Value) -> Job {
    let request = &case["request"];
    let labels = |value: &Value| {
        let pairs = value.as_object().into_iter().flatten();
        Labels::from_pairs(pairs.map(|(k, v)| (k.as_str(), v.as_str().expect("a text"))))
    };
    let alerts = request["alerts"].as_array().expect("alerts").iter().rev().map(|alert| {
        let text = |key: &str| alert[key].as_str().unwrap_or_default();
        let starts = text("startsAt");
        let ends = text("endsAt");
        let annotations = labels(&alert["annotations"]);
        make_alert(labels(&alert["labels"]), annotations, starts, ends, text("generatorURL"))
    });
    let config = EmailConfig {
        headers: [("X-A".to_string(), "1".to_string())].into(),
        text: "hi {{ .Status }}".into(),
        // The recording does not filter alerts by status.
        send_resolved: true,
        ..config()
    };
    let mut job = of(config, alerts.collect());
    let notification = alloc::sync::Arc::get_mut(&mut job.notification).expect("only ours");
    notification.group_labels = labels(&request["group_labels"]);
    job
}

#[test]
fn emails_match_those_of_alertmanager() {
    let mut count = 0;
    for line in RECORDED.lines() {
        let case: Value = serde_json::from_str(line).expect("JSON");
        let session = session(attempt().step(&recorded_job(&case), SessionInput::Start));
        let expected = case["response"]["body"].as_str().expect("a mail");
        assert_eq!(
            normalized(&session.mail().content),
            normalized(expected.as_bytes()),
            "case {count}"
        );
        assert_eq!(
            (&*session.mail().from, &session.mail().to[..]),
            ("c@d", &["a@b".to_string()][..])
        );
        count += 1;
    }
    assert_eq!(count, 3);
}

#[test]
fn headers_can_be_replaced_and_added() {
    let config = EmailConfig {
        to: "Jürgen <x@y>, z@y".into(),
        headers: [
            ("Subject", "{{ .Status }}\r\nBcc: evil@x"),
            ("From", "Alert <c@d>"),
            ("Message-Id", "<mine>"),
            ("X-Z", ""),
        ]
        .map(|(k, v)| (k.to_string(), v.to_string()))
        .into(),
        html: String::new(),
        ..config()
    };
    let (head, body) = mail(&of(config, [firing("A")].into()));
    assert_eq!(
        head[..6],
        [
            "From: Alert <c@d>",
            "Message-Id: <mine>",
            "Subject: firing Bcc: evil@x",
            "To: =?utf-8?Q?J=C3=BCrgen?= <x@y>, <z@y>",
            "X-Z: ",
            "Date: Fri, 1 Mar 2024 00:00:01 +0000",
        ]
    );
    assert_eq!(head[6], "MIME-Version: 1.0");
    assert!(head[7].starts_with("Content-Type: multipart/alternative; boundary="));
    assert_eq!((head.len(), body.len()), (8, 0), "{head:?} {body:?}");
}

#[test]
fn a_long_header_without_spaces_is_folded() {
    let headers = [("X-Link".to_string(), "x".repeat(2000))].into();
    let mail = content(&of(EmailConfig { headers, ..config() }, [firing("A")].into()));
    assert!(mail.lines().all(|line| line.len() <= 998), "{mail}");
    let (headers, _) = decode(mail.as_bytes());
    assert!(headers.contains(&format!("X-Link: {}", "x".repeat(2000))), "{headers:#?}");
}

#[test]
fn all_attempts_share_the_id_of_a_mail() {
    let job = of(config(), [firing("A")].into());
    let (head, _) = mail(&job);
    let id = head.iter().find(|line| line.starts_with("Message-Id")).expect("an id");
    assert!(id.starts_with("Message-Id: <1709251200000000000."), "{id}");
    assert!(id.ends_with("@am.example>"), "{id}");
    let mut later =
        Attempt::new(Timestamp::from_parts(1_709_260_000, 0), 8, alloc::sync::Arc::default());
    let content = session(later.step(&job, SessionInput::Start)).mail().content.clone();
    let text = String::from_utf8(content).expect("ASCII");
    assert!(text.contains(id.as_str()), "{text}");
    let mut other = job;
    alloc::sync::Arc::get_mut(&mut other.notification).expect("only ours").flush = 2;
    assert!(!mail(&other).0.contains(id));
}

#[test]
fn a_refused_login_is_not_repeated_at_once() {
    let login = |password: &str| EmailConfig {
        auth_username: "u".into(),
        auth_password: Secret::new(password),
        ..config()
    };
    let refused = || {
        let body = "PLAIN auth: 535 5.7.8 no".into();
        SessionInput::Sent(Ok(HttpResponse {
            status: smtp::LOGIN_REFUSED,
            headers: Vec::new(),
            body,
        }))
    };
    let job = of(login("s3cret"), [firing("A")].into());
    let at = |secs: i64| Timestamp::from_parts(1_709_260_000 + secs, 0);
    let mut memory = alloc::sync::Arc::default();
    let mut attempt_at = |secs, job: &Job| {
        let mut attempt = Attempt::new(at(secs), 8, alloc::sync::Arc::clone(&memory));
        let is_tried = match attempt.step(job, SessionInput::Start) {
            Step::Mail(_) => true,
            Step::Done(Outcome::Retry { error, cause: FailureReason::Other, .. }) => {
                assert!(error.starts_with("PLAIN auth: 535 5.7.8 no; "), "{error}");
                assert!(error.contains("refused the login of u"), "{error}");
                false
            }
            step => panic!("{step:?}"),
        };
        if is_tried {
            let step = attempt.step(job, refused());
            assert_matches!(step, Step::Done(Outcome::Retry { .. }));
            memory = attempt.kept().memory.clone().map(alloc::sync::Arc::new).expect("learned");
        }
        is_tried
    };
    // The pause does not grow.
    let attempted = [0, 59, 60, 119, 120, 179, 180].map(|secs| attempt_at(secs, &job));
    assert_eq!(attempted, [true, false, true, false, true, false, true]);
    let other = of(login("another"), [firing("A")].into());
    assert!(attempt_at(181, &other), "another password is tried at once");
}

#[test]
fn threads_are_by_group_and_day() {
    let thread = |by: &str| {
        let threading = Threading { enabled: true, thread_by_date: by.into() };
        mail(&of(EmailConfig { threading, ..config() }, [firing("A")].into())).0
    };
    // The beginning of the hash of the key `{}:{}`.
    let daily = thread("daily");
    let hash = "cc9772a1ec901d26";
    assert_eq!(daily[4], format!("References: <alert-{hash}-2024-03-01@alertmanager>"));
    assert_eq!(daily[5], format!("In-Reply-To: <alert-{hash}-2024-03-01@alertmanager>"));
    assert_eq!(thread("none")[4], format!("References: <alert-{hash}-@alertmanager>"));
}

#[test]
fn nothing_is_sent_with_invalid_addresses() {
    let broken = "{{ template \"none\" . }}".to_string();
    let with = |change: &dyn Fn(&mut EmailConfig)| {
        let mut config = config();
        change(&mut config);
        error(&of(config, [firing("A")].into()))
    };
    for error in [
        with(&|config| config.to.clone_from(&broken)),
        with(&|config| config.from.clone_from(&broken)),
    ] {
        assert!(error.starts_with("failed to template: "), "{error}");
    }
    assert_eq!(
        with(&|config| config.to = "a".into()),
        "parse 'to' addresses: missing '@' or angle-addr"
    );
    assert_eq!(
        with(&|config| config.from = "{{/**/}}".into()),
        "parse 'from' addresses: no address"
    );
    assert_eq!(
        with(&|config| config.from = "a@b, c@d".into()),
        "must be exactly one 'from' address (got: 2)"
    );
    assert_eq!(
        with(&|config| config.smarthost.port = "post".into()),
        "unknown port in smarthost mail.example:post"
    );
}

#[test]
fn the_fallback_message_replaces_failed_templates() {
    let broken = "{{ template \"none\" . }}".to_string();
    let config = EmailConfig {
        headers: [("Subject", &broken), ("X-Team", &broken)]
            .map(|(name, text)| (name.to_string(), text.clone()))
            .into(),
        text: broken.clone(),
        html: broken,
        ..config()
    };
    let annotations = Labels::from_pairs([("summary", "CPU > 90 % on <b>")]);
    let labels = Labels::from_pairs([("alertname", "Busy")]);
    let alert = make_alert(labels, annotations, "2024-01-01", "", "");
    let (head, body) = mail(&of(config, [alert].into()));
    let link = "http://am.example:9093/#/alerts?receiver=x";
    let subject = format!(
        "Subject: [FIRING:1] Busy: CPU > 90 % on <b> {link} (the template of headers.Subject \
         failed: template \"none\" not defined)"
    );
    assert!(head.contains(&subject), "{head:#?}");
    assert!(head.contains(&"X-Team: ".to_string()), "{head:#?}");
    let text = format!(
        "[FIRING:1] Busy\r\n\r\n- firing: Busy: CPU > 90 % on <b>\r\n\r\n{link}\r\n\r\n\
         (the template of text failed: template \"none\" not defined)"
    );
    let html = format!(
        "[FIRING:1] Busy<br>\r\n<br>\r\n- firing: Busy: CPU &gt; 90 % on &lt;b&gt;<br>\r\n<br>\
         \r\n{link}<br>\r\n<br>\r\n(the template of html failed: no such template \"none\")"
    );
    assert_eq!(body, [text, html]);
}

#[test]
fn the_session_result_decides_the_outcome() {
    let job = of(config(), [firing("A"), resolved("B")].into());
    let mut attempt = attempt();
    let begun = attempt.clone();
    session(attempt.step(&job, SessionInput::Start));
    let response = HttpResponse { status: 250, ..HttpResponse::default() };
    let step = attempt.step(&job, SessionInput::Sent(Ok(response)));
    assert_matches!(step, Step::Done(Outcome::Delivered));
    for kind in [SendErrorKind::Connection, SendErrorKind::Timeout] {
        let mut attempt = begun.clone();
        session(attempt.step(&job, SessionInput::Start));
        let error = SendError { kind, message: "send RCPT command: 550 no".into() };
        let step = attempt.step(&job, SessionInput::Sent(Err(error)));
        let Step::Done(Outcome::Retry { error, cause: FailureReason::Other, .. }) = step else {
            panic!("{step:?}")
        };
        assert_eq!(error, "send RCPT command: 550 no");
    }
}

/// Returns the client's first command after EHLO, if the server offers these mechanisms.
fn login_line(config: EmailConfig, files: &[&str], offers: &str) -> String {
    let job = of(config, [firing("A")].into());
    let mut attempt = attempt();
    let mut step = attempt.step(&job, SessionInput::Start);
    for content in files {
        assert_matches!(step, Step::Read(_));
        step = attempt.step(&job, SessionInput::File(Ok(content.as_bytes().to_vec())));
    }
    let mut session = session(step);
    let mut replies = vec![format!("250-x\r\n250 AUTH {offers}\r\n"), "220 x\r\n".into()];
    loop {
        match session.next() {
            IoRequest::Write(bytes) if replies.is_empty() => {
                return String::from_utf8(bytes).expect("text").trim_end().to_string();
            }
            IoRequest::Write(_) => {}
            IoRequest::Read(_) => session.feed(replies.pop().unwrap_or_default().as_bytes()),
            want => panic!("{want:?}"),
        }
    }
}

#[test]
fn credentials_come_from_settings_or_files() {
    let account = || EmailConfig {
        smarthost: Smarthost { host: String::new(), port: "submission".into() },
        auth_username: "user".into(),
        auth_password: Secret::new("password"),
        ..config()
    };
    assert_eq!(login_line(account(), &[], "PLAIN"), "AUTH PLAIN AHVzZXIAcGFzc3dvcmQ=");
    let from_file = EmailConfig { auth_password_file: "/p".into(), ..account() };
    assert_eq!(login_line(from_file, &["other\n"], "PLAIN"), "AUTH PLAIN AHVzZXIAb3RoZXI=");
    let token = EmailConfig { auth_mechanism: "XOAUTH2".into(), ..account() };
    let line = login_line(token, &[], "PLAIN XOAUTH2");
    assert_eq!(line, "AUTH XOAUTH2 dXNlcj11c2VyAWF1dGg9QmVhcmVyIHBhc3N3b3JkAQE=");
    let unused = EmailConfig { auth_password_file: "/p".into(), ..config() };
    assert_eq!(unused.files(), []);
    assert_eq!(login_line(unused, &[], "PLAIN"), "MAIL FROM:<c@d>");
}

#[test]
fn unset_settings_are_inherited_from_global() {
    let global = Global {
        smtp_from: "g@h".into(),
        smtp_hello: "am".into(),
        smtp_smarthost: Smarthost { host: "g".into(), port: "465".into() },
        smtp_auth_username: "u".into(),
        smtp_auth_password: Secret::new("p"),
        smtp_auth_secret_file: "/s".into(),
        smtp_auth_identity: "i".into(),
        smtp_require_tls: false,
        ..Global::default()
    };
    let mut config = EmailConfig { to: "a@b".into(), ..EmailConfig::default() };
    config.inherit(&global).expect("all is there");
    assert_eq!((&*config.from, &*config.hello), ("g@h", "am"));
    assert_eq!((&*config.auth_username, config.auth_password.expose()), ("u", "p"));
    assert_eq!((&*config.auth_secret_file, &*config.auth_identity), ("/s", "i"));
    assert_eq!(config.security(), Security::Implicit);
    config.force_implicit_tls = Some(false);
    assert_eq!(config.security(), Security::None);
    config.require_tls = Some(true);
    assert_eq!(config.security(), Security::Required);
    let mut own = EmailConfig { auth_password_file: "/p".into(), ..EmailConfig::default() };
    own.inherit(&global).expect("all is there");
    assert!(own.auth_password.is_empty());
    let missing = |global: &Global| EmailConfig::default().inherit(global).expect_err("missing");
    assert_eq!(missing(&Global::default()), "no global SMTP smarthost set");
    let half = Global { smtp_from: String::new(), ..global };
    assert_eq!(missing(&half), "no global SMTP from set");
}
