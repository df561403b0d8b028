use alloc::{format, string::ToString as _, sync::Arc};
use core::time::Duration;

use campana_base::{
    id::{FlushId, SendId},
    rng::{Rng, Seed, Stream},
    time::Instant,
};
use campana_client::{
    HttpConfig, HttpResponse, Secret, SecretSource, SendError, SendErrorKind,
    http::{Auth, OAuth2},
    oauth2::ACCOUNT_WAIT_MAX,
    schema::Smarthost,
};
use campana_integrations::{
    Kind,
    email::{EmailConfig, REFUSED_LOGIN_PAUSE_MAX},
    fixture::{firing, integration, notification, webhook},
    service::Service as _,
};
use campana_model::nflog::{self, Decision, Reason};
use campana_template::Set;

use super::*;
use crate::delivery::{
    Basis, Deliveries, Hashes, Plan, Role,
    effect::{Effect, End, Ids, Progress},
};

/// A stored token file. Every later version must read it.
const FORMAT_1: &str = include_str!("../../../testdata/tokens/format-1.json");

/// Deliveries on virtual time, with the requests that are in flight.
struct Bench {
    now: Instant,
    all: Deliveries,
    ids: Ids,
    /// "mail", or the body of an HTTP request.
    requests: Vec<(SendId, String)>,
    delivered: usize,
}

impl Bench {
    fn new() -> Self {
        let rng = Rng::new(Seed::from_number(1), Stream::Delivery);
        let mut all = Deliveries::new(rng.clone(), rng, "test".into(), "am".into());
        all.configure(Set::with_defaults(), true);
        Self {
            now: Instant::from_nanos(0),
            all,
            ids: Ids::default(),
            requests: Vec::new(),
            delivered: 0,
        }
    }

    /// Opens one delivery for each letter, which is the name of its receiver.
    fn open(&mut self, receivers: &str, (kind, http): &(Kind, HttpConfig)) -> Vec<DeliveryId> {
        let ids = receivers.chars().map(|name| {
            let plan = Plan {
                flight: FlushId(1),
                notification: Arc::new(notification(&name.to_string(), [firing("A")].into())),
                integration: Arc::new(integration(kind.clone(), http.clone())),
                as_of: Timestamp::EPOCH,
                since: self.now,
                due: self.now,
                role: Role::Group,
                basis: Basis { wall: Timestamp::EPOCH, entry: None },
                deadline: self.now + Duration::from_secs(300),
                repeat_interval: Duration::from_secs(3600),
                log_key: nflog::Key {
                    group_key: "".into(),
                    receiver: name.to_string().into(),
                    integration: kind.name().into(),
                    index: 0,
                },
                hashes: Hashes::default(),
            };
            self.all.open(self.now, plan)
        });
        let ids = ids.collect();
        self.drain();
        ids
    }

    fn drain(&mut self) {
        loop {
            match self.all.poll_progress() {
                Some(Progress::Effect(Effect::Decide(id))) => {
                    let wall = Timestamp::EPOCH + self.now.since(Instant::from_nanos(0));
                    let decision = Decision::Notify(Reason::FirstNotification);
                    self.all.decided(
                        self.now,
                        id,
                        Basis { wall, entry: None },
                        decision,
                        BTreeMap::new(),
                    );
                }
                Some(Progress::Effect(Effect::Work(id, work))) => {
                    self.all.on_worked(self.now, &mut self.ids, id, work.run());
                }
                Some(Progress::Effect(Effect::Mail(id, ..))) => {
                    self.requests.push((id, "mail".into()))
                }
                Some(Progress::Effect(Effect::Send(id, exchange, _))) => {
                    self.requests.push((id, String::from_utf8_lossy(&exchange.body).into()));
                }
                Some(Progress::Effect(Effect::Cancel(id))) => {
                    self.requests.retain(|(known, _)| *known != id)
                }
                Some(Progress::Effect(Effect::Finished(it))) => {
                    self.delivered += usize::from(matches!(it.end, End::Delivered(_)));
                }
                Some(_) => {}
                None if self.all.seat(self.now, &mut self.ids) => {}
                None => return,
            }
        }
    }

    fn pass(&mut self, time: Duration) {
        let end = self.now + time;
        while let Some(deadline) = self.all.deadline().filter(|it| it.at <= end) {
            self.now = self.now.max(deadline.at);
            self.all.time_out_some(self.now, usize::MAX);
            self.drain();
        }
        self.now = end;
    }

    fn in_flight(&self) -> Vec<&str> {
        self.requests.iter().map(|(_, text)| &**text).collect()
    }

    /// Responds to the oldest request.
    fn respond(&mut self, result: Result<HttpResponse, SendError>) {
        let (id, _) = self.requests.remove(0);
        assert!(self.all.on_sent(&mut self.ids, id, result));
        self.drain();
    }

    fn accept(&mut self) {
        self.respond(Ok(HttpResponse { status: 250, ..HttpResponse::default() }));
    }

    fn refuse_login(&mut self) {
        let body = "PLAIN auth: 535 5.7.8 no".into();
        self.respond(Ok(HttpResponse {
            status: campana_client::smtp::LOGIN_REFUSED,
            headers: Vec::new(),
            body,
        }));
    }

    /// Issues an access token, and rotates the refresh token to `r{number}`.
    fn issue_token(&mut self, number: u32) {
        let body = format!(
            r#"{{"access_token":"a{number}","expires_in":3600,"refresh_token":"r{number}"}}"#
        );
        self.respond(Ok(HttpResponse { status: 200, headers: Vec::new(), body: body.into() }));
    }
}

fn mail(password: &str, auth_oauth2: Option<OAuth2>) -> (Kind, HttpConfig) {
    let config = EmailConfig {
        to: "a@x".into(),
        from: "am@x".into(),
        smarthost: Smarthost { host: "mail.example".into(), port: "25".into() },
        auth_username: "user".into(),
        auth_password: Secret::new(password),
        auth_oauth2,
        html: String::new(),
        ..EmailConfig::default()
    };
    let mut http = HttpConfig::default();
    config.adjust_http(&mut http);
    (Kind::Email(config.into()), http)
}

fn oauth2(client_secret: &str, refresh_token: &str) -> OAuth2 {
    let inline = |text: &str| Some(SecretSource::Inline(Secret::new(text)));
    OAuth2 {
        client_id: "id".into(),
        client_secret: inline(client_secret),
        refresh_token: inline(refresh_token),
        token_url: "http://login.example/token".into(),
        ..OAuth2::default()
    }
}

fn refresh(token: &str) -> String {
    format!("grant_type=refresh_token&refresh_token={token}")
}

#[test]
fn a_wrong_password_is_tried_once_a_minute_for_all_receivers() {
    let mut bench = Bench::new();
    bench.open("abcde", &mail("wrong", None));
    for _ in 0..2 {
        assert_eq!(bench.in_flight(), ["mail"]);
        bench.refuse_login();
        bench.all.configure(Set::with_defaults(), false);
        bench.pass(REFUSED_LOGIN_PAUSE_MAX - Duration::from_secs(1));
        assert_eq!(bench.in_flight(), [""; 0], "the pause outlasts a reload");
        for _ in 0..20 {
            if bench.requests.is_empty() {
                bench.pass(Duration::from_secs(1));
            }
        }
    }
    bench.accept();
    bench.pass(Duration::from_secs(20));
    assert_eq!((bench.delivered, bench.in_flight()), (1, ["mail"; 4].into()));
}

#[test]
fn another_password_is_not_paused() {
    let mut bench = Bench::new();
    bench.open("a", &mail("wrong", None));
    bench.refuse_login();
    bench.open("b", &mail("right", None));
    bench.accept();
    bench.pass(Duration::from_secs(30));
    assert_eq!((bench.delivered, bench.in_flight()), (1, Vec::new()));
}

#[test]
fn a_hanging_session_delays_others_only_briefly() {
    let mut bench = Bench::new();
    bench.open("abc", &mail("right", None));
    bench.pass(ACCOUNT_WAIT_MAX);
    assert_eq!(bench.in_flight(), ["mail"; 3]);
}

#[test]
fn a_cancelled_or_failed_request_hands_the_account_on() {
    let mut bench = Bench::new();
    let ids = bench.open("abcd", &mail("", Some(oauth2("s", "r0"))));
    bench.all.cancel(bench.now, ids[1]);
    bench.all.cancel(bench.now, ids[0]);
    bench.drain();
    assert_eq!(bench.in_flight(), [refresh("r0")]);
    bench.respond(Err(SendError { kind: SendErrorKind::Connection, message: "EOF".into() }));
    assert_eq!(bench.in_flight(), [refresh("r0")]);
}

#[test]
fn a_revoked_access_token_is_replaced_once_for_all_receivers() {
    let mut bench = Bench::new();
    let account = mail("", Some(oauth2("s", "r0")));
    bench.open("a", &account);
    bench.issue_token(1);
    bench.accept();
    bench.open("bcd", &account);
    assert_eq!(bench.in_flight(), ["mail"; 3]);
    bench.refuse_login();
    bench.refuse_login();
    assert_eq!(bench.in_flight(), ["mail", &refresh("r1")]);
    bench.requests.swap(0, 1);
    bench.issue_token(2);
    // A late refusal of the old token does not discard the new one.
    bench.refuse_login();
    assert_eq!(bench.in_flight(), ["mail"; 3]);
    (0..3).for_each(|_| bench.accept());
    assert_eq!(bench.delivered, 4);
}

#[test]
fn waiting_sessions_do_not_use_a_token_that_was_refused_meanwhile() {
    let mut bench = Bench::new();
    bench.open("abc", &mail("", Some(oauth2("s", "r0"))));
    bench.issue_token(1);
    assert_eq!(bench.in_flight(), ["mail"]);
    bench.refuse_login();
    assert_eq!(bench.in_flight(), [refresh("r1")]);
    bench.issue_token(2);
    bench.accept();
    assert_eq!(bench.in_flight(), ["mail"; 2]);
}

#[test]
fn a_refused_replacement_token_pauses_the_account() {
    let mut bench = Bench::new();
    bench.open("a", &mail("", Some(oauth2("s", "r0"))));
    for number in 1..=2 {
        bench.issue_token(number);
        bench.refuse_login();
    }
    bench.pass(REFUSED_LOGIN_PAUSE_MAX - Duration::from_secs(1));
    assert_eq!(bench.in_flight(), [""; 0]);
    bench.pass(Duration::from_secs(20));
    assert_eq!(bench.in_flight(), [refresh("r2")]);
}

#[test]
fn http_integrations_share_tokens_too() {
    let mut bench = Bench::new();
    let http = HttpConfig { auth: Auth::OAuth2(oauth2("s", "r0").into()), ..HttpConfig::default() };
    bench.open("abc", &(Kind::Webhook(webhook().into()), http));
    assert_eq!(bench.in_flight(), [refresh("r0")]);
    bench.issue_token(1);
    assert_eq!(bench.in_flight().iter().filter(|it| it.starts_with("{\"receiver")).count(), 3);
}

#[test]
fn a_stored_refresh_token_is_used_until_another_one_is_configured() {
    let mut bench = Bench::new();
    bench.open("a", &mail("", Some(oauth2("s", "r0"))));
    bench.issue_token(1);
    let stored = bench.all.accounts.take_unsaved().expect("it was rotated");
    assert_eq!(bench.all.accounts.take_unsaved(), None);
    assert_eq!(core::str::from_utf8(&stored), Ok(FORMAT_1.trim_end()));
    for (secret, configured, sent) in [("s", "r0", "r1"), ("new", "r0", "r1"), ("s", "q0", "q0")] {
        let mut bench = Bench::new();
        bench.all.accounts.restore(FORMAT_1.as_bytes()).expect("valid");
        bench.open("b", &mail("", Some(oauth2(secret, configured))));
        assert_eq!(bench.in_flight(), [refresh(sent)]);
    }
}

#[test]
fn the_error_for_a_damaged_file_does_not_quote_it() {
    let error = Accounts::default().restore(br#"["s3cret"]"#).expect_err("invalid");
    assert_eq!(error.to_string(), "invalid at line 1, column 9");
}

#[test]
fn a_truncated_file_or_an_unknown_format_restores_nothing() {
    let mut accounts = Accounts::default();
    for end in 0..FORMAT_1.trim_end().len() {
        let result = accounts.restore(&FORMAT_1.as_bytes()[..end]);
        assert!(matches!(result, Err(TokenFileError::Damaged { .. })), "{end}: {result:?}");
    }
    let same_fields = FORMAT_1.replace(r#""format":1"#, r#""format":2"#);
    for newer in [&*same_fields, r#"{"tokens":"other","format":2}"#] {
        assert_eq!(accounts.restore(newer.as_bytes()), Err(TokenFileError::UnknownFormat(2)));
    }
    assert_eq!(accounts.memory.shared().count(), 0);
}
