//! OAuth 2 tokens, as a notification attempt fetches and caches them.

use alloc::{boxed::Box, format, sync::Arc, vec, vec::Vec};
use core::time::Duration;

use base64::{
    Engine as _,
    engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD},
};
use campana_base::time::{Timestamp, rfc3339::parse_api};
use campana_client::{
    Exchange, HttpConfig, HttpResponse, Outcome, Secret, SecretSource, SendError, SendErrorKind,
    SessionInput,
    http::{Auth, JWT_BEARER, OAuth2, ProxyConfig},
    schema::Any,
};
use serde_json::{Value as Json, json};

use crate::{
    Attempt, Job, Kind, Step,
    fixture::{firing, job, webhook},
};

fn config() -> OAuth2 {
    OAuth2 {
        client_id: "the id".into(),
        client_secret: Some(SecretSource::Inline(Secret::new("s&cret"))),
        token_url: "http://tokens/t".into(),
        scopes: vec!["a".into(), "b c".into()],
        endpoint_params: vec![("x".into(), "1&".into())],
        ..OAuth2::default()
    }
}

fn of(config: OAuth2) -> Job {
    let http = HttpConfig { auth: Auth::OAuth2(Box::new(config)), ..HttpConfig::default() };
    job(vec![firing("a")], Kind::Webhook(webhook().into()), http)
}

fn at(second: u32) -> Timestamp {
    parse_api("2024-03-01T00:00:00Z").expect("a time").at + Duration::from_secs(second.into())
}

/// Creates an attempt that starts at `second`, with the cache of an earlier attempt.
fn attempt(second: u32, earlier: Option<&Attempt>) -> Attempt {
    let memory = earlier.and_then(|it| it.kept().memory.clone()).unwrap_or_default();
    Attempt::new(at(second), 7, Arc::new(memory))
}

fn sent(step: Step) -> Exchange {
    let Step::Send(exchange) = step else { panic!("{step:?}") };
    exchange
}

fn body(exchange: &Exchange) -> &str {
    core::str::from_utf8(&exchange.body).expect("text")
}

fn header<'a>(exchange: &'a Exchange, name: &str) -> Option<&'a str> {
    exchange.headers.iter().find(|(it, _)| **it == *name).map(|(_, value)| value.expose())
}

fn response(status: u16, body: &str) -> SessionInput {
    let headers = [("content-type".into(), "application/json".into())].into();
    SessionInput::Sent(Ok(HttpResponse { status, headers, body: body.into() }))
}

const TOKEN: &str = r#"{"access_token":"t0ken","token_type":"bearer","expires_in":60}"#;

#[test]
fn a_token_is_fetched_first_and_reused() {
    let job = of(config());
    let mut first = attempt(0, None);
    let token_request = sent(first.step(&job, SessionInput::Start));
    assert_eq!((token_request.method, token_request.url.expose()), ("POST", "http://tokens/t"));
    // the+id:s%26cret
    let pair = STANDARD.encode("the+id:s%26cret");
    assert_eq!(header(&token_request, "Authorization"), Some(&*format!("Basic {pair}")));
    assert_eq!(header(&token_request, "Content-Type"), Some("application/x-www-form-urlencoded"));
    assert_eq!(header(&token_request, "User-Agent"), Some("Alertmanager/0.33.1"));
    assert_eq!(body(&token_request), "grant_type=client_credentials&scope=a+b+c&x=1%26");

    let delivery = sent(first.step(&job, response(200, TOKEN)));
    assert_eq!(header(&delivery, "Authorization"), Some("Bearer t0ken"));
    assert!(body(&delivery).contains("\"receiver\""));
    let Step::Done(Outcome::Delivered) = first.step(&job, response(200, "")) else { panic!() };

    // The token is reused until ten seconds before it expires.
    let mut second = attempt(49, Some(&first));
    let delivery = sent(second.step(&job, SessionInput::Start));
    assert_eq!(header(&delivery, "Authorization"), Some("Bearer t0ken"));
    let mut late = attempt(50, Some(&first));
    assert_eq!(sent(late.step(&job, SessionInput::Start)).url.expose(), "http://tokens/t");
    // Another secret needs another token.
    let mut other = config();
    other.client_secret = None;
    let token_request = sent(attempt(1, Some(&first)).step(&of(other), SessionInput::Start));
    assert_eq!(token_request.url.expose(), "http://tokens/t");
}

#[test]
fn the_auth_style_is_probed_once() {
    let job = of(config());
    let mut first = attempt(0, None);
    first.step(&job, SessionInput::Start);
    let again = sent(first.step(&job, response(401, "{}")));
    assert_eq!(header(&again, "Authorization"), None);
    assert_eq!(
        body(&again),
        "client_id=the+id&client_secret=s%26cret&grant_type=client_credentials&scope=a+b+c&x=1%26"
    );
    sent(first.step(&job, response(200, TOKEN)));
    first.step(&job, response(200, ""));
    let mut second = attempt(100, Some(&first));
    assert!(body(&sent(second.step(&job, SessionInput::Start))).contains("client_secret="));
    // A style that has worked is not probed again.
    let Step::Done(Outcome::Retry { error, .. }) = second.step(&job, response(500, "s&cret? no"))
    else {
        panic!()
    };
    assert_eq!(
        error,
        "Post \"<redacted>\": oauth2: cannot fetch token: 500\nResponse: <redacted>? no"
    );
}

#[test]
fn a_revoked_token_is_replaced_once() {
    let job = of(config());
    let mut first = attempt(0, None);
    first.step(&job, SessionInput::Start);
    first.step(&job, response(200, TOKEN));
    first.step(&job, response(200, ""));

    let mut second = attempt(1, Some(&first));
    second.step(&job, SessionInput::Start);
    let token_request = sent(second.step(&job, response(401, "no")));
    assert_eq!(token_request.url.expose(), "http://tokens/t");
    let delivery = sent(second.step(&job, response(200, &TOKEN.replace("t0ken", "n3wtok"))));
    assert_eq!(header(&delivery, "Authorization"), Some("Bearer n3wtok"));
    // Rejection of a fresh token is a permanent failure, and the token is discarded.
    let Step::Done(Outcome::Fail { error, .. }) = second.step(&job, response(401, "no n3wtok"))
    else {
        panic!()
    };
    assert_eq!(error, "unexpected status code 401: no <redacted>");
    let mut third = attempt(2, Some(&second));
    assert_eq!(sent(third.step(&job, SessionInput::Start)).url.expose(), "http://tokens/t");
}

#[test]
fn token_errors_give_the_reason_without_secrets() {
    let job = of(OAuth2 { client_secret: None, ..config() });
    for (status, text, want) in [
        (400, r#"{"error":"invalid_client","error_description":"no"}"#, r#""invalid_client" "no""#),
        (200, r#"{"error":"x","access_token":"t"}"#, "\"x\""),
        (200, "{}", "server response missing access_token"),
        (200, "<html>", "cannot parse json: the response is not a JSON object"),
        (503, "", "cannot fetch token: 503\nResponse: "),
        (200, r#"{"access_token":"a\nb"}"#, "the access_token contains control characters"),
    ] {
        let mut attempt = attempt(0, None);
        attempt.step(&job, SessionInput::Start);
        sent(attempt.step(&job, response(status, text)));
        let Step::Done(Outcome::Retry { error, .. }) = attempt.step(&job, response(status, text))
        else {
            panic!("{text}")
        };
        assert_eq!(error, format!("Post \"<redacted>\": oauth2: {want}"));
    }
    let mut attempt = attempt(0, None);
    attempt.step(&job, SessionInput::Start);
    let error = SendError { kind: SendErrorKind::Connection, message: "connect: refused".into() };
    let Step::Done(Outcome::Retry { error, .. }) =
        attempt.step(&job, SessionInput::Sent(Err(error)))
    else {
        panic!()
    };
    assert_eq!(error, "Post \"<redacted>\": connect: refused");
}

#[test]
fn invalid_settings_fail_immediately() {
    for config in [
        OAuth2 { token_url: "s3cret".into(), ..config() },
        OAuth2 { endpoint_params: vec![("scope".into(), "s3cret".into())], ..config() },
        OAuth2 {
            proxy: ProxyConfig { url: Some(Secret::new("ftp://s3cret")), ..Default::default() },
            ..config()
        },
    ] {
        let Step::Done(Outcome::Fail { error, .. }) =
            attempt(0, None).step(&of(config), SessionInput::Start)
        else {
            panic!()
        };
        assert!(error.starts_with("Post \"<redacted>\": ") && !error.contains("s3cret"), "{error}");
    }
    let mut other = config();
    other.endpoint_params = vec![("grant_type".into(), "password".into())];
    let token_request = sent(attempt(0, None).step(&of(other), SessionInput::Start));
    assert!(body(&token_request).starts_with("grant_type=password&"));
}

#[test]
fn assertions_are_signed_by_the_runtime() {
    let map = |entries: &[(&str, Any)]| {
        Any::Map(entries.iter().map(|(name, value)| (Any::text(name), value.clone())).collect())
    };
    let config = OAuth2 {
        grant_type: JWT_BEARER.into(),
        key_id: "kid".into(),
        key: Some(SecretSource::Inline(Secret::new("PEM"))),
        claims: map(&[("own", Any::Int(1)), ("sub", Any::text("me"))]),
        ..config()
    };
    let job = of(config);
    let token_request = sent(attempt(0, None).step(&job, SessionInput::Start));
    assert!(!format!("{token_request:?}").contains("PEM"));
    assert_eq!(header(&token_request, "Authorization"), None);
    let signed = token_request
        .signed(|signing| {
            assert_eq!((&*signing.algorithm, signing.key.expose()), ("RS256", "PEM"));
            Ok(b"\xff\xfe".to_vec())
        })
        .expect("signed");
    let text = body(&signed);
    let rest = text.strip_prefix("assertion=").expect("first");
    let (assertion, rest) = rest.split_once('&').expect("more");
    assert!(rest.starts_with("grant_type=urn%3Aietf%3Aparams%3Aoauth%3Agrant-type%3Ajwt-bearer&"));
    assert!(rest.ends_with("&scope=a+b+c&x=1%26"), "{rest}");
    let parts: Vec<&str> = assertion.split('.').collect();
    let json = |part: &str| -> Json {
        let bytes = URL_SAFE_NO_PAD.decode(part).expect("base64");
        serde_json::from_slice(&bytes).expect("JSON")
    };
    assert_eq!(json(parts[0]), json!({"alg": "RS256", "kid": "kid", "typ": "JWT"}));
    let mut claims = json(parts[1]);
    let id = claims.as_object_mut().and_then(|it| it.remove("jti")).expect("an id");
    assert_eq!(id.as_str().map(str::len), Some(36));
    assert_eq!(
        claims,
        json!({
            "iss": "the id", "sub": "me", "aud": "http://tokens/t", "scope": "a b c", "own": 1,
            "iat": 1_709_251_200, "exp": 1_709_251_800,
        })
    );
    assert_eq!(parts[2], "__4");

    let token_request = sent(attempt(0, None).step(&job, SessionInput::Start));
    let error = token_request.signed(|_| Err("no key".into())).expect_err("unsigned");
    assert_eq!(error.message, "oauth2: cannot sign the assertion: no key");
}
