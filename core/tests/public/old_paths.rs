//! Programs that were written when `client` was a part of `notify` still work.

#![allow(deprecated, unused_qualifications, reason = "old paths are what is tested")]

use campana_core::notify::{
    Answer, Cause, Environment, Exchange, Fed, HttpConfig, Outcome, Secret, SecretSource,
    SendError, SendErrorKind, attempt, dialogue, egress, exchange, grpc, http, job, memory, oauth2,
    proxy, request, secret, service, smtp, way,
};

fn way_of(exchange: &exchange::Exchange) -> Result<way::Way, exchange::SendError> {
    exchange.way()
}

#[test]
fn moved_items_keep_their_old_paths() {
    let environment: job::Environment = Environment::new();
    let proxies = proxy::Proxies::new(&http::ProxyConfig::default(), &environment);
    let exchange = Exchange {
        method: "POST",
        url: secret::Secret::new("http://h:1/x"),
        headers: Vec::new(),
        body: b"body"[..].into(),
        timeout: None,
        http: HttpConfig::default().into(),
        proxies: proxies.expect("there are none").into(),
        reads_answer: false,
        signing: None::<Box<oauth2::Signing>>,
        gzip: false,
    };
    let way = way_of(&exchange).expect("a URL");
    assert_eq!(way.dial(), ("h", 1));
    assert!(egress::Egress::default().check_target(&way).is_ok());

    let error =
        SendError { kind: SendErrorKind::Timeout, message: request::shorten("é".repeat(9), 8) };
    let fed: attempt::Fed = Fed::Sent(Err(error));
    assert!(format!("{fed:?}").contains("éé…"));
    let outcome: job::Outcome = service::fail("no");
    assert_eq!(outcome, Outcome::Fail { error: "no".into(), cause: Cause::Other });
    assert_eq!(request::title("POST"), "Post");

    let source = SecretSource::Inline(Secret::new("s"));
    assert_eq!(format!("{source:?}"), format!("Inline({})", secret::MASK));
    assert!(
        memory::Memory::default().recall("token", campana_core::time::Timestamp::EPOCH).is_none()
    );
    assert_eq!(Answer::default().header("x"), None);
    let _: fn(smtp::Settings, smtp::Mail) -> smtp::Session = smtp::Session::new;
    let _: Option<(grpc::Settings, dialogue::Want)> = None;
}
