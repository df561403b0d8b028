//! Tests of several emails on one connection.

use super::*;
use crate::client::smtp::reuse::SMTP_MAILS_PER_CONNECTION_MAX;

const OK: &str = "250 ok\r\n";
/// The replies to `MAIL`, two `RCPT`, `DATA` and the content.
const ACCEPTED: [&str; 5] = [OK, OK, OK, "354 go on\r\n", OK];

fn new_session() -> Session {
    Session::new(settings(Security::Implicit, Some(login(PASSWORD, ""))), mail())
}

/// Runs the first session of a connection, with these replies after the login.
fn first(replies: &[&str]) -> Session {
    first_with("8BITMIME", replies)
}

/// As [`first`], with a server that offers an extension.
fn first_with(extension: &str, replies: &[&str]) -> Session {
    let mut session = new_session();
    session.allow_reuse();
    let ehlo = format!("250-x\r\n250-{extension}\r\n250 AUTH PLAIN\r\n");
    let start = ["TLS", "220 x\r\n", &ehlo, "235 ok\r\n"];
    drop(advance(&mut session, &[&start[..], replies].concat()));
    session
}

#[test]
fn a_second_email_needs_no_handshake_or_login() {
    let mut second = new_session().following(first(&ACCEPTED));
    let (commands, result) = advance(&mut second, &ACCEPTED);
    assert_eq!(commands[0], "MAIL FROM:<a@b> BODY=8BITMIME");
    assert_eq!((commands.len(), result.expect("accepted").status), (5, 250));
    assert!(second.is_open() && !second.needs_new_connection());
    second.quit();
    assert_eq!(advance(&mut second, &["221 bye\r\n"]).0, ["QUIT"]);
}

#[test]
fn only_equal_settings_share_a_connection() {
    let open = first(&ACCEPTED);
    assert!(new_session().can_follow(&open));
    let changes: [fn(&mut Settings); 6] = [
        |it| it.host = "other.example".into(),
        |it| it.port = 26,
        |it| it.security = Security::None,
        |it| it.tls.insecure_skip_verify = true,
        |it| it.login = None,
        |it| it.login = Some(login("other", "")),
    ];
    for change in changes {
        let mut other = new_session();
        change(&mut other.settings);
        assert!(!other.can_follow(&open), "{:?}", other.settings);
    }
}

#[test]
fn a_connection_stays_open_only_after_a_clean_success() {
    assert!(!first(&[OK, OK, "550 no\r\n", "354 go on\r\n", OK]).is_open());
    assert!(!first(&[OK, OK, OK, "354 go on\r\n", "250 ok\r\n421 bye\r\n"]).is_open());
    assert!(!first(&[OK, OK, OK, "354 go on\r\n", "451 later\r\n"]).is_open());
}

#[test]
fn a_failure_on_a_reused_connection_needs_a_new_one() {
    for step in 0..ACCEPTED.len() {
        for failure in ["", "421 bye\r\n", "452 too many\r\n", "554 too many\r\n"] {
            let mut second = new_session().following(first(&ACCEPTED));
            let (_, result) = advance(&mut second, &[&ACCEPTED[..step], &[failure][..]].concat());
            // Without a reply to its content, the email may have been accepted.
            let is_uncertain = step == 4 && failure.is_empty();
            assert_eq!(second.needs_new_connection(), !is_uncertain, "{step} {failure}");
            assert!(result.is_err() && !second.is_open());
        }
    }
}

const ENVELOPE: &str = "MAIL FROM:<a@b>\r\nRCPT TO:<c@d>\r\nRCPT TO:<e@f>\r\nDATA";

fn pipelined() -> Session {
    new_session().following(first_with("PIPELINING", &ACCEPTED))
}

#[test]
fn a_reused_connection_pipelines_the_envelope() {
    let together = ACCEPTED[..4].concat();
    for script in [&ACCEPTED[..], &[&together, OK]] {
        let mut second = pipelined();
        let (commands, result) = advance(&mut second, script);
        assert_eq!(commands, [ENVELOPE, "Subject: x\r\n\r\n..dot\r\nend\r\n."]);
        assert_eq!(result.expect("accepted").status, 250);
        assert!(second.is_open() && !second.needs_new_connection());
    }
}

#[test]
fn nothing_follows_a_pipelined_envelope_that_is_refused_in_part() {
    for step in 0..3 {
        let mut replies = ACCEPTED;
        replies[step] = "550 no\r\n";
        let mut second = pipelined();
        assert_eq!(advance(&mut second, &[&replies[..4].concat()]).0, [ENVELOPE]);
        assert!(second.needs_new_connection() && !second.is_open());
    }
}

#[test]
fn a_surplus_reply_to_a_pipelined_envelope_is_not_taken_for_the_acceptance() {
    let mut second = pipelined();
    assert_eq!(advance(&mut second, &[&ACCEPTED.concat()]).0, [ENVELOPE]);
    assert!(second.needs_new_connection());
}

#[test]
fn the_emails_per_connection_are_limited() {
    let mut session = first(&ACCEPTED);
    for _ in 1..SMTP_MAILS_PER_CONNECTION_MAX {
        assert!(session.is_open());
        session = new_session().following(session);
        advance(&mut session, &ACCEPTED).1.expect("accepted");
    }
    assert!(!session.is_open());
}
