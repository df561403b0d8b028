//! Only those who may read the audit trail see who has changed a silence.

use serde_json::json;

use super::{
    Test,
    access::{PROXY, parse, send, silence, start, user},
};

pub(super) fn a_timeline_names_who_expired_a_silence_only_to_admins(name: &'static str) {
    let test = Test::new(name);
    let grants =
        "grants: [{users: [ann, cem], may: [read, silence, post]}, {users: [root], may: [admin]}]";
    let program = start(&test, &[PROXY, grants], "", &[]);
    let call = |by, line: &str, body: &str| send(&program, line, &user(by), body);
    call("ann", "POST /api/v2/alerts", &json!([{"labels": {"team": "db"}}]).to_string());
    let id = parse(&call("ann", "POST /api/v2/silences", &silence("db").to_string()))["silenceID"]
        .take();
    let expiry = format!("DELETE /api/v2/silence/{}", id.as_str().expect("an ID"));
    assert_eq!(call("cem", &expiry, "").status, 200);

    let fingerprint = parse(&call("ann", "GET /api/v2/alerts", ""))[0]["fingerprint"].take();
    let line = format!("GET /alerts/{}", fingerprint.as_str().expect("a fingerprint"));
    let page = |by| call(by, &line, "").text();
    super::wait("history has the expiry", || page("ann").contains("The silence was expired"));
    assert!(
        page("root").contains("The silence was expired</bdi></b><bdi> by cem"),
        "{}",
        page("root")
    );
    assert!(!page("ann").contains("by cem"), "{}", page("ann"));
}
