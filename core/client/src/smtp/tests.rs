use alloc::{
    borrow::ToOwned as _,
    format,
    string::{String, ToString as _},
    vec,
    vec::Vec,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use proptest::prelude::*;

use super::{reply::SMTP_REPLY_BYTES_MAX, *};
use crate::Secret;

const PASSWORD: &str = "s3cret-word";
const SECRET: &str = "sh4red-secret";

fn settings(security: Security, login: Option<Login>) -> Settings {
    Settings {
        host: "mail.example".into(),
        port: 25,
        hello: "am.example".into(),
        tls: TlsConfig::default(),
        security,
        login,
    }
}

fn login(password: &str, secret: &str) -> Login {
    Login {
        username: "user".into(),
        password: Secret::new(password),
        secret: Secret::new(secret),
        ..Login::default()
    }
}

fn mail() -> Mail {
    Mail {
        from: "a@b".into(),
        to: vec!["c@d".into(), "e@f".into()],
        content: b"Subject: x\r\n\r\n.dot\r\nend\r\n".to_vec(),
    }
}

/// Runs a session against scripted replies, in which `TLS` marks a handshake. Returns the client's
/// commands and the result. When the script ends, the server closes the connection.
fn run_session(
    mut session: Session,
    script: &[&str],
) -> (Vec<String>, Result<HttpResponse, SendError>) {
    let mut script = script.iter();
    let mut commands = Vec::new();
    loop {
        match session.next() {
            IoRequest::Done(result) => return (commands, result),
            IoRequest::Read(within) => {
                assert!(within > Duration::ZERO);
                let line = script.next().copied().unwrap_or_default();
                assert_ne!(line, "TLS", "after {commands:?}");
                session.feed(line.as_bytes());
            }
            IoRequest::Pack(_) => panic!("emails are not compressed"),
            IoRequest::StartTls => {
                commands.push("TLS".to_string());
                assert_eq!(script.next(), Some(&"TLS"), "after {commands:?}");
            }
            IoRequest::Write(bytes) => {
                commands.push(String::from_utf8(bytes).expect("text").trim_end().to_owned());
            }
        }
    }
}

fn plain(script: &[&str]) -> (Vec<String>, Result<HttpResponse, SendError>) {
    run_session(Session::new(settings(Security::None, None), mail()), script)
}

/// Runs a session over TLS that authenticates. Returns the commands after EHLO, and the result.
fn log_in(
    login: Login,
    offers: &str,
    script: &[&str],
) -> (Vec<String>, Result<HttpResponse, SendError>) {
    let ehlo = format!("250-x\r\n250 AUTH {offers}\r\n");
    let mut all = vec!["TLS", "220 x\r\n", &ehlo];
    all.extend(script);
    let (mut commands, result) =
        run_session(Session::new(settings(Security::Implicit, Some(login)), mail()), &all);
    assert_eq!(commands[..2], ["TLS", "EHLO am.example"]);
    commands.drain(..2);
    (commands, result)
}

#[track_caller]
fn text(result: Result<HttpResponse, SendError>) -> String {
    let error = match result {
        Ok(HttpResponse { status: LOGIN_REFUSED, body, .. }) => {
            let message = String::from_utf8(body).expect("UTF-8");
            assert!(message.contains(" auth: "), "only a login has that status: {message}");
            SendError { kind: SendErrorKind::Invalid, message }
        }
        other => other.expect_err("a failure"),
    };
    // A 5xx reply must not be retried.
    let is_final = error.message.split(": ").nth(1).is_some_and(|code| {
        code.starts_with('5') && code.bytes().take(3).all(|b| b.is_ascii_digit())
    });
    let kind = if is_final { SendErrorKind::Invalid } else { SendErrorKind::Connection };
    assert_eq!(error.kind, kind, "{}", error.message);
    for secret in [PASSWORD, SECRET] {
        assert!(!error.message.contains(secret), "{}", error.message);
        assert!(!error.message.contains(&STANDARD.encode(secret)), "{}", error.message);
    }
    error.message
}

#[test]
fn a_mail_is_submitted() {
    let (commands, result) = plain(&[
        "220 mail.example ESMTP\r\n",
        "250-mail.example\r\n250-SIZE 1000\r\n250-8bitmime\r\n250 SMTPUTF8\r\n",
        "250 2.1.0 Ok\r\n",
        "250 2.1.5 Ok\r\n",
        "251 will forward\r\n",
        "354 End data with <CR><LF>.<CR><LF>\r\n",
        "250 2.0.0 Ok: queued as 1\r\n",
        "221 Bye\r\n",
    ]);
    assert_eq!(
        commands,
        [
            "EHLO am.example",
            "MAIL FROM:<a@b> BODY=8BITMIME SMTPUTF8",
            "RCPT TO:<c@d>",
            "RCPT TO:<e@f>",
            "DATA",
            "Subject: x\r\n\r\n..dot\r\nend\r\n.",
            "QUIT",
        ]
    );
    let response = result.expect("it was accepted");
    assert_eq!((response.status, &*response.body), (250, &b"2.0.0 Ok: queued as 1"[..]));
}

#[test]
fn replies_may_arrive_in_any_chunks() {
    let replies = [
        "220-a\n220 b\r\n",
        "250 x\r\n",
        "250 x\r\n",
        "250 x\n",
        "250\r\n",
        "354 x\r\n",
        "250 x\r\n",
    ];
    let chunks: Vec<&str> =
        replies.iter().flat_map(|reply| (0..reply.len()).map(|at| &reply[at..=at])).collect();
    let (commands, result) = plain(&chunks);
    assert!(result.is_ok(), "{result:?}");
    assert_eq!(commands.len(), 7, "{commands:?}");
}

#[test]
fn ehlo_falls_back_to_helo() {
    let (commands, result) = plain(&["220 x\r\n", "502 what?\r\n", "250 x\r\n", "550 no\r\n"]);
    assert_eq!(commands, ["EHLO am.example", "HELO am.example", "MAIL FROM:<a@b>", "QUIT"]);
    assert_eq!(text(result), "send MAIL command: 550 no");
    let (commands, result) = plain(&["220 x\r\n", "421 later\r\n"]);
    assert_eq!(commands, ["EHLO am.example"], "no command follows a 421");
    assert_eq!(text(result), "send EHLO command: 421 later");
}

#[test]
fn every_refusal_is_reported() {
    let start = ["220 x\r\n", "250 x\r\n"];
    let after = |script: &[&'static str]| text(plain(&[&start[..], script].concat()).1);
    assert_eq!(text(plain(&["554 no\r\n"]).1), "create SMTP client: 554 no");
    assert_eq!(
        text(plain(&["220 x\r\n", "500 a\r\n", "500-b\r\n500 c\r\n"]).1),
        "send EHLO command: 500 b; c"
    );
    let who = "550 5.1.1 who?\r\n";
    assert_eq!(after(&["250 x\r\n", who, who]), "send RCPT command: 550 5.1.1 who?");
    let (_, result) = plain(&["220 x\r\n", "250 x\r\n", "250 x\r\n", who, "450 later\r\n"]);
    let deferred = |result: Result<HttpResponse, SendError>| {
        let response = result.expect("the server works");
        (response.status, String::from_utf8(response.body).expect("text"))
    };
    let expected = "send RCPT command: 550 5.1.1 who?; 450 later";
    assert_eq!(deferred(result), (450, expected.into()), "one recipient is only deferred");
    let two = ["250 x\r\n", "250 x\r\n", "250 x\r\n"];
    let (_, result) = plain(&[&start[..], &two, &["451 no\r\n"]].concat());
    assert_eq!(deferred(result), (451, "send DATA command: 451 no".into()));
    let data = [&two[..], &["354 x\r\n"]].concat();
    assert_eq!(after(&[&data[..], &["554 spam\r\n"]].concat()), "delivery failure: 554 spam");
    assert_eq!(
        after(&data),
        "delivery failure: EOF: the server closed the connection",
        "the delivery is unconfirmed"
    );
    let long = format!("554 {}\r\n", "x".repeat(5000));
    assert!(text(plain(&[&long]).1).len() < 2000);
}

#[test]
fn a_refused_recipient_does_not_block_the_others() {
    let hello = ["220 x\r\n", "250 x\r\n"];
    let rest = ["354 x\r\n", "250 x\r\n", "221 x\r\n"];
    let script = [&hello[..], &["250 x\r\n", "550 who?\r\n", "250 x\r\n"], &rest].concat();
    let (commands, result) = plain(&script);
    let response = result.expect("one has the mail");
    assert_eq!(response.headers, [(REFUSED.to_string(), "c@d: 550 who?".to_string())]);
    assert_eq!(commands[2..5], ["RCPT TO:<c@d>", "RCPT TO:<e@f>", "DATA"]);
    // A recipient over the server's limit gets the email in a second transaction.
    let (once, again) = (["250 x\r\n", "250 x\r\n", "452 too many\r\n"], ["250 x\r\n"; 2]);
    let script = [&hello[..], &once, &rest[..2], &again, &rest].concat();
    let (commands, result) = plain(&script);
    assert_eq!(result.expect("both have it").headers, []);
    assert_eq!(commands[6..9], ["MAIL FROM:<a@b>", "RCPT TO:<e@f>", "DATA"]);
    let old = ["250 x\r\n", "250 x\r\n", "552 too many\r\n"];
    assert_eq!(plain(&[&hello[..], &old, &rest[..2], &again, &rest].concat()).0, commands);
    // A failure of the second transaction does not undo the first.
    let script = [&hello[..], &once, &rest[..2], &["451 no\r\n"]].concat();
    let response = plain(&script).1.expect("the first has it");
    assert_eq!(response.headers, [(TRY_LATER.to_string(), "e@f\n452 too many".to_string())]);
}

#[test]
fn an_accepted_mail_stays_accepted() {
    let taken = ["220 x\r\n", "250 x\r\n", "250 x\r\n", "250 x\r\n", "250 x\r\n", "354 x\r\n"];
    for rest in [&["250 x\r\n"][..], &["250 x\r\n", "garbage\r\n"], &["250 x\r\n421 bye\r\n"]] {
        let (commands, result) = plain(&[&taken[..], rest].concat());
        assert!(result.is_ok(), "{rest:?}: {result:?}");
        assert_eq!(commands.last().map(String::as_str), Some("QUIT"));
    }
    let mut session = Session::new(settings(Security::None, None), mail());
    for line in taken.iter().chain(&["250 x\r\n"]) {
        while !matches!(session.next(), IoRequest::Read(_)) {}
        session.feed(line.as_bytes());
    }
    assert!(matches!(session.next(), IoRequest::Write(bytes) if bytes == b"QUIT\r\n"));
    assert!(matches!(session.next(), IoRequest::Read(within) if within == SMTP_QUIT_WAIT));
    let late = SendError { kind: SendErrorKind::Timeout, message: "late".into() };
    session.broken(&late);
    assert!(session.result().is_ok());
    assert!(matches!(session.next(), IoRequest::Done(Ok(_))));
}

#[test]
fn tls_starts_as_configured() {
    let offers = "250-x\r\n250 STARTTLS\r\n";
    let session = |security| Session::new(settings(security, None), mail());
    let (commands, _) = run_session(
        session(Security::Required),
        &["220 x\r\n", offers, "220 go\r\n", "TLS", "250-x\r\n250 8BITMIME\r\n", "550 no\r\n"],
    );
    let expected = ["EHLO am.example", "STARTTLS", "TLS", "EHLO am.example"];
    assert_eq!(commands[..4], expected);
    assert_eq!(commands[4..], ["MAIL FROM:<a@b> BODY=8BITMIME", "QUIT"]);
    let (commands, _) =
        run_session(session(Security::Implicit), &["TLS", "220 x\r\n", offers, "550 no\r\n"]);
    assert_eq!(commands, ["TLS", "EHLO am.example", "MAIL FROM:<a@b>", "QUIT"]);
    let (commands, _) = run_session(session(Security::None), &["220 x\r\n", offers, "550 no\r\n"]);
    assert_eq!(commands, ["EHLO am.example", "MAIL FROM:<a@b>", "QUIT"]);
    let (commands, result) = run_session(session(Security::Required), &["220 x\r\n", "250 x\r\n"]);
    assert_eq!(commands, ["EHLO am.example", "QUIT"]);
    assert_eq!(
        text(result),
        "'require_tls' is true (default) but \"mail.example:25\" does not advertise the STARTTLS \
         extension"
    );
    assert_eq!(session(Security::None).tls().server_name.as_deref(), Some("mail.example"));
}

#[test]
fn plaintext_injected_before_tls_is_discarded() {
    let start = ["220 x\r\n", "250-x\r\n250 STARTTLS\r\n"];
    for injected in ["250-injected\r\n250 8BITMIME\r\n", "250-injected\r\n250-8BITMIME\r\n25"] {
        let session = Session::new(settings(Security::Required, None), mail());
        let go = format!("220 go\r\n{injected}");
        let script = [&start[..], &[&go, "TLS", "250 x\r\n", "550 no\r\n"]].concat();
        let (commands, result) = run_session(session, &script);
        assert_eq!(commands[3..], ["EHLO am.example", "MAIL FROM:<a@b>", "QUIT"]);
        assert_eq!(text(result), "send MAIL command: 550 no");
    }
}

#[test]
fn a_reply_ahead_of_its_command_ends_the_session() {
    let ahead = "the server replies ahead of the commands, so it cannot confirm a delivery";
    let (_, result) = plain(&["220 x\r\n", "250 x\r\n250 y\r\n250 z\r\n"]);
    assert_eq!(text(result), format!("send EHLO command: {ahead}: 250 y"));
    let ok = "250 x\r\n";
    let (commands, result) = plain(&["220 x\r\n", ok, ok, ok, ok, "354 go\r\n250 ok\r\n"]);
    assert_eq!(commands.last().map(String::as_str), Some("DATA"));
    assert_eq!(text(result), format!("send DATA command: {ahead}: 250 ok"));
}

#[test]
fn a_refusal_is_reported_whatever_follows_it() {
    for refusal in ["535 no\r\n421 bye\r\n", "535 no"] {
        let (_, result) = log_in(login(PASSWORD, ""), "PLAIN", &[refusal]);
        assert_eq!(text(result), "PLAIN auth: 535 no");
    }
}

#[test]
fn only_the_code_of_the_first_line_ends_a_reply() {
    let greeting = "554-a\r\n\r\nplain\r\n220 b\r\n554 c\r\n";
    let expected = "create SMTP client: 554 a; ; plain; 220 b; c";
    for split in 1..greeting.len() {
        let (first, second) = greeting.split_at(split);
        assert_eq!(text(plain(&[first, second]).1), expected, "{split}");
    }
    let ok = "250 x\r\n";
    let (_, result) = plain(&["220 x\r\n", ok, ok, ok, ok, "354 x\r\n", "550-x\r\n250 ok"]);
    assert_eq!(text(result), "delivery failure: EOF: the server closed the connection");
}

#[test]
fn a_refusal_with_another_code_ends_a_reply_if_nothing_follows() {
    for (greeting, expected) in [
        ("450-greylisted\r\n451 later\r\n", "451 greylisted; later"),
        ("220-hi\r\n421 busy\r\n", "421 hi; busy"),
        ("554-a\r\n451 pasted\r\n554 b\r\n", "554 a; 451 pasted; b"),
    ] {
        assert_eq!(text(plain(&[greeting]).1), format!("create SMTP client: {expected}"));
    }
}

#[test]
fn a_malformed_reply_ends_the_session() {
    let long = format!("220-{}\r\n", "x".repeat(1000)).repeat(SMTP_REPLY_BYTES_MAX / 1000 + 1);
    for (greeting, part) in [
        ("hello\r\n", "does not begin with a code"),
        ("2x0 x\r\n", "does not begin with a code"),
        ("22\r\n", "does not begin with a code"),
        ("020 x\r\n", "does not begin with a code"),
        ("220x\r\n", "does not begin with a code"),
        (&long, "too long"),
    ] {
        let (commands, result) = plain(&[greeting]);
        assert_eq!(commands, [""; 0]);
        let text = text(result);
        assert!(text.starts_with("create SMTP client: malformed reply: "), "{text}");
        assert!(text.contains(part), "{text}");
    }
}

#[test]
fn every_mechanism_logs_in() {
    let end = ["235 in\r\n", "550 no\r\n"];
    let (commands, _) = log_in(login(PASSWORD, ""), "PLAIN", &end);
    let blob = STANDARD.encode(format!("\0user\0{PASSWORD}"));
    assert_eq!(commands[..2], [format!("AUTH PLAIN {blob}"), "MAIL FROM:<a@b>".into()]);

    let challenges = ["334 VXNlcm5hbWU6\r\n", "334 UGFzc3dvcmQ6\r\n"];
    let (commands, _) = log_in(login(PASSWORD, ""), "LOGIN", &[&challenges[..], &end].concat());
    let expected = ["AUTH LOGIN", "dXNlcg==", &STANDARD.encode(PASSWORD), "MAIL FROM:<a@b>"];
    assert_eq!(commands[..4], expected);

    let challenges = ["334 VXNlciBOYW1lAA==\r\n", "334 UGFzc3dvcmQA\r\n"];
    let (commands, _) = log_in(login(PASSWORD, ""), "LOGIN", &[&challenges[..], &end].concat());
    assert_eq!(commands[..4], expected);

    // The example of RFC 2195.
    let known = Login { username: "tim".into(), ..login("", "tanstaaftanstaaf") };
    let challenge = STANDARD.encode("<1896.697170952@postoffice.reston.mci.net>");
    let script = [&*format!("334 {challenge}\r\n"), "235 in\r\n", "550 no\r\n"];
    let (commands, _) = log_in(known, "CRAM-MD5", &script);
    let response = STANDARD.encode("tim b913a602c7eda7a495b4e6e7334d3890");
    assert_eq!(commands[..3], ["AUTH CRAM-MD5", &*response, "MAIL FROM:<a@b>"]);

    let token = Login { only: Some(Mechanism::Xoauth2), ..login(PASSWORD, "") };
    let (commands, _) = log_in(token.clone(), "PLAIN XOAUTH2", &end);
    let blob = STANDARD.encode(format!("user=user\x01auth=Bearer {PASSWORD}\x01\x01"));
    assert_eq!(commands[..2], [format!("AUTH XOAUTH2 {blob}"), "MAIL FROM:<a@b>".into()]);
    let script = ["334 eyJzdGF0dXMiOiI0MDAifQ==\r\n", "535 5.7.8 bad token\r\n"];
    let (commands, result) = log_in(token, "XOAUTH2", &script);
    assert_eq!(commands[1..], ["", "QUIT"]);
    assert_eq!(text(result), "XOAUTH2 auth: 535 5.7.8 bad token");
}

#[test]
fn long_keys_are_hashed_first() {
    // The sixth example of RFC 2202.
    let code =
        auth::hmac_md5(&[0xaa; 80], b"Test Using Larger Than Block-Size Key - Hash Key First");
    let hex: String = code.iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(hex, "6b1ab7fe4bd7bf8f0b62e6ce61b9d0cd");
}

#[test]
fn the_first_usable_mechanism_of_the_server_is_chosen() {
    let first = |login, offers| log_in(login, offers, &["235 in\r\n"]).0[0].clone();
    assert!(
        first(login(PASSWORD, SECRET), "XOAUTH2 login PLAIN CRAM-MD5").starts_with("AUTH LOGIN")
    );
    assert!(first(login(PASSWORD, SECRET), "CRAM-MD5 PLAIN").starts_with("AUTH CRAM-MD5"));
    assert!(first(login(PASSWORD, ""), "CRAM-MD5 PLAIN").starts_with("AUTH PLAIN"));
    let only = |only| Login { only: Some(only), ..login(PASSWORD, SECRET) };
    assert!(first(only(Mechanism::CramMd5), "PLAIN CRAM-MD5").starts_with("AUTH CRAM-MD5"));
    let error = |login, offers| text(log_in(login, offers, &[]).1);
    assert_eq!(
        error(login("", ""), "CRAM-MD5 GSSAPI LOGIN"),
        "find auth mechanism: missing secret for CRAM-MD5 auth mechanism; unknown auth mechanism: \
         GSSAPI; missing password for LOGIN auth mechanism"
    );
    assert_eq!(
        error(only(Mechanism::Xoauth2), "PLAIN LOGIN"),
        "find auth mechanism: auth_mechanism is XOAUTH2, but the server offers only: PLAIN LOGIN"
    );
    assert_eq!(
        error(login(PASSWORD, ""), ""),
        "find auth mechanism: the server offers no auth mechanism"
    );
}

#[test]
fn login_is_skipped_without_credentials_or_auth_support() {
    let offers = "250-x\r\n250 AUTH PLAIN\r\n";
    let (commands, _) = plain(&["220 x\r\n", offers, "550 no\r\n"]);
    assert_eq!(commands[1], "MAIL FROM:<a@b>");
    let session = Session::new(settings(Security::None, Some(login(PASSWORD, ""))), mail());
    let (commands, _) = run_session(session, &["220 x\r\n", "250 x\r\n", "550 no\r\n"]);
    assert_eq!(commands[1], "MAIL FROM:<a@b>");
}

#[test]
fn plain_auth_requires_tls_or_localhost() {
    let script = ["220 x\r\n", "250-x\r\n250 AUTH PLAIN LOGIN\r\n", "235 in\r\n"];
    let open = |host: &str| {
        let settings =
            Settings { host: host.into(), ..settings(Security::None, Some(login(PASSWORD, ""))) };
        run_session(Session::new(settings, mail()), &script)
    };
    let (commands, result) = open("mail.example");
    assert_eq!(commands, ["EHLO am.example", "QUIT"]);
    assert_eq!(text(result), "PLAIN auth: unencrypted connection");
    assert!(open("127.0.0.1").0[1].starts_with("AUTH PLAIN "));
}

#[test]
fn unexpected_challenges_and_auth_failures_end_the_session() {
    for (offers, script, expected) in [
        ("LOGIN", &["334 SGVsbG8=\r\n"][..], "LOGIN auth: unexpected server challenge"),
        ("LOGIN", &["334 ?\r\n"], "LOGIN auth: the server challenge is not valid base64"),
        ("PLAIN", &["334 \r\n"], "PLAIN auth: unexpected server challenge"),
        (
            "CRAM-MD5",
            &["334 eA==\r\n", "334 eA==\r\n"],
            "CRAM-MD5 auth: unexpected server challenge",
        ),
        ("PLAIN", &["535 5.7.8 no\r\n"], "PLAIN auth: 535 5.7.8 no"),
        ("PLAIN", &[], "PLAIN auth: EOF: the server closed the connection"),
    ] {
        let (_, result) = log_in(login(PASSWORD, SECRET), offers, script);
        assert_eq!(text(result), expected);
    }
}

#[test]
fn a_message_that_is_too_large_has_a_status_of_its_own() {
    let script = ["220 x\r\n", "250 x\r\n", "250 x\r\n", "250 x\r\n", "354 x\r\n", "552 big\r\n"];
    let mail = Mail { to: ["c@d".into()].into(), ..mail() };
    let (_, result) = run_session(Session::new(settings(Security::None, None), mail), &script);
    let response = result.expect("the server has replied");
    assert_eq!((response.status, &*response.body), (TOO_LARGE, &b"delivery failure: 552 big"[..]));
}

#[test]
fn echoed_credentials_are_redacted() {
    let blob = STANDARD.encode(format!("\0user\0{PASSWORD}"));
    let script = format!("535 {PASSWORD} {} {blob}\r\n", STANDARD.encode(PASSWORD));
    let (_, result) = log_in(login(PASSWORD, SECRET), "PLAIN", &[&script]);
    assert_eq!(text(result), "PLAIN auth: 535 <redacted> <redacted> <redacted>");
}

#[test]
fn non_ascii_addresses_need_smtputf8() {
    let session = || {
        let mail = Mail { from: "jörg@b".into(), ..mail() };
        Session::new(settings(Security::None, None), mail)
    };
    let (commands, result) = run_session(session(), &["220 x\r\n", "250 x\r\n"]);
    assert_eq!(commands, ["EHLO am.example", "QUIT"]);
    let error = result.expect_err("it cannot be sent");
    assert!(error.message.contains("needs the extension SMTPUTF8"), "{error}");
    assert_eq!(error.kind, SendErrorKind::Invalid, "the server is not down");
    let (commands, _) =
        run_session(session(), &["220 x\r\n", "250-x\r\n250 SMTPUTF8\r\n", "550 no\r\n"]);
    assert_eq!(commands[1], "MAIL FROM:<jörg@b> SMTPUTF8");
}

#[test]
fn a_recipient_that_needs_smtputf8_does_not_cost_the_others_their_mail() {
    let mail = Mail { to: ["jörg@d", "e@f"].map(String::from).into(), ..mail() };
    let session = Session::new(settings(Security::None, None), mail);
    let [ok, go] = ["250 x\r\n", "354 x\r\n"];
    let (commands, result) = run_session(session, &["220 x\r\n", ok, ok, ok, go, ok, "221 x\r\n"]);
    assert_eq!(commands[1..4], ["MAIL FROM:<a@b>", "RCPT TO:<e@f>", "DATA"]);
    let why = "jörg@d: the address needs SMTPUTF8, which the server does not advertise";
    assert_eq!(result.expect("accepted").headers, [(REFUSED.to_string(), why.to_string())]);
}

#[test]
fn io_errors_name_the_failed_operation() {
    let error =
        |message: &str| SendError { kind: SendErrorKind::Connection, message: message.into() };
    let mut session = Session::new(settings(Security::None, None), mail());
    session.broken(&error("connect: connection refused"));
    assert!(matches!(session.next(), IoRequest::Done(Err(_))));
    assert_eq!(
        text(session.result()),
        "establish connection to server: connect: connection refused"
    );
    let mut session = Session::new(settings(Security::Implicit, None), mail());
    assert!(matches!(session.next(), IoRequest::StartTls));
    session.broken(&error("tls: no"));
    assert_eq!(text(session.result()), "establish TLS connection to server: tls: no");
}

#[test]
fn debug_output_contains_no_credentials() {
    let mut session =
        Session::new(settings(Security::Implicit, Some(login(PASSWORD, SECRET))), mail());
    let mut script = ["220 x\r\n", "250-x\r\n250 AUTH PLAIN\r\n"].iter();
    loop {
        let want = session.next();
        for shown in [format!("{want:?}"), format!("{session:?}")] {
            assert!(!shown.contains(PASSWORD) && !shown.contains("AUTH"), "{shown}");
        }
        if let IoRequest::Read(_) = want {
            match script.next() {
                Some(line) => session.feed(line.as_bytes()),
                None => break,
            }
        }
    }
}

#[test]
fn mails_end_with_one_dot() {
    assert_eq!(dot_stuffed(b""), b"\r\n.\r\n");
    assert_eq!(dot_stuffed(b"a"), b"a\r\n.\r\n");
    assert_eq!(dot_stuffed(b".\r\n..\r\na.\r\n"), b"..\r\n...\r\na.\r\n.\r\n");
}

/// Generates server output: mostly valid replies, mixed with garbage.
fn script() -> impl Strategy<Value = Vec<Vec<u8>>> {
    let word = prop_oneof![
        Just("220"),
        Just("250"),
        Just("250-"),
        Just("235"),
        Just("334"),
        Just("354"),
        Just("421"),
        Just("550"),
        Just(" "),
        Just("\r\n"),
        Just("\r\n"),
        Just("STARTTLS"),
        Just("AUTH PLAIN LOGIN"),
        Just("AUTH CRAM-MD5"),
        Just("VXNlcm5hbWU6"),
        Just("UGFzc3dvcmQ6"),
        Just("x"),
        Just(PASSWORD),
        Just(SECRET),
    ];
    let line = prop_oneof![
        6 => prop::collection::vec(word, 1..6).prop_map(|words| words.concat().into_bytes()),
        6 => prop_oneof![
            Just("220 x\r\n"), Just("250 x\r\n"), Just("250-x\r\n250-STARTTLS\r\n250 AUTH PLAIN\r\n"),
            Just("250-x\r\n250 AUTH CRAM-MD5 LOGIN\r\n"), Just("235 in\r\n"), Just("354 x\r\n"),
            Just("334 VXNlcm5hbWU6\r\n"), Just("334 UGFzc3dvcmQ6\r\n"),
        ].prop_map(|line| line.as_bytes().to_vec()),
        1 => any::<Vec<u8>>(),
    ];
    prop::collection::vec(line, 0..20)
}

proptest! {
    #[test]
    fn arbitrary_replies_cause_no_panic_or_leak(
        script in script(),
        security in prop_oneof![
            Just(Security::None), Just(Security::Required), Just(Security::Implicit)
        ],
        is_local in any::<bool>(),
    ) {
        let mut settings = settings(security, Some(login(PASSWORD, SECRET)));
        if is_local {
            settings.host = "localhost".into();
        }
        let mut session = Session::new(settings, mail());
        let mut script = script.into_iter();
        let mut accepted = false;
        let mut is_content_sent = false;
        let is_accepted =
            |result: &Result<HttpResponse, _>| matches!(result, Ok(it) if it.status == 250);
        for _ in 0..1000 {
            match session.next() {
                IoRequest::Done(result) => {
                    prop_assert_eq!(is_accepted(&result), accepted);
                    let text = match result {
                        Ok(_) if accepted => String::new(),
                        Ok(response) => String::from_utf8_lossy(&response.body).into_owned(),
                        Err(error) => error.message,
                    };
                    let coded = STANDARD.encode(PASSWORD);
                    for secret in [PASSWORD, SECRET, &coded] {
                        prop_assert!(!text.contains(secret), "{}", text);
                    }
                    return Ok(());
                }
                IoRequest::Read(_) => {
                    session.feed(&script.next().unwrap_or_default());
                    // A reply without a line break is complete when the connection closes.
                    accepted |= is_content_sent && is_accepted(&session.result());
                }
                IoRequest::Pack(_) => panic!("emails are not compressed"),
                IoRequest::StartTls => {}
                // The session succeeds if and only if the server accepted the email for a
                // recipient.
                IoRequest::Write(bytes) => {
                    is_content_sent = bytes.ends_with(b"\r\n.\r\n");
                    accepted |= is_accepted(&session.result());
                }
            }
        }
        prop_assert!(false, "it does not end");
    }
}
