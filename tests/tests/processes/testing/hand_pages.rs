//! Pages by hand in configuration tests.

use std::fs;

use super::test;

const FILES: &str = r#"
config:
  route: {receiver: chat, group_by: [alertname], repeat_interval: 2d, labels: {list: all}}
  receivers:
  - {name: chat, log_configs: [{send_resolved: false}]}
  - {name: db, log_configs: [{}]}
  - {name: web, log_configs: [{}]}
  - {name: lead, log_configs: [{}]}
  - name: owner
    email_configs: [&owner {to: '{{ .CommonLabels.owner }}', from: a@h.example, smarthost: 'h:25'}]
  - {name: owner-and-log, email_configs: [*owner], log_configs: [{}]}
  - name: list
    email_configs: [{to: '{{ .RouteLabels.list }}@h.example', from: a@h.example, smarthost: 'h:25'}]
  - name: slack
    slack_configs: [{api_url: 'http://h.example/', channel: &team '{{ .CommonLabels.team }}'}]
  - {name: room, matrix_configs: [{api_url: 'http://h.example/', access_token: t, room_id: *team}]}
extensions:
  people: [{name: ann, via: {mail: owner}}, {name: bob, via: {mail: web}}]
  schedules:
  - {name: s, location: UTC, fallback: lead,
     rotations: [{from: 2026-01-05, every: 1w, people: [ann, bob]}]}
  receivers: [{name: duty, on_call: {schedule: s, via: mail}}]
  escalations: [{receiver: db, matchers: [team=db], steps: [{after: 3h, receiver: lead}]}]
tests:"#;

fn run(tests: &str, flags: &[&str]) -> (i32, String) {
    let directory = campana_tests::tempdir();
    fs::write(directory.path().join("t.yml"), [FILES, tests].concat()).expect("it is writable");
    test(directory.path(), &[&["t.yml"], flags].concat())
}

#[test]
fn a_test_waits_for_the_steps_of_a_page_and_covers_them() {
    let tests = "
- events: [{page: {receiver: db, summary: Checkout fails, author: sam}}]
  expect:
  - {at: 0s, receiver: db, firing: Page, group: {alertname: Page, campana_page: db}}
";
    let (code, out) = run(tests, &[]);
    let unexpected = "3h  sent    lead: firing Page db critical";
    assert!(code == 1 && out.contains("do      page db") && out.contains(unexpected), "{out}");
    let (code, out) = run(&format!("{tests}  - {{receiver: lead, firing: Page}}"), &["--coverage"]);
    assert_eq!(code, 0, "{out}");
    assert!(out.contains("receiver web\n"), "{out}");
    assert!(!out.contains("receiver db\n") && !out.contains("escalations[0]"), "{out}");
}

#[test]
fn a_page_is_named_without_its_id() {
    let (code, out) = run(
        r#"
- name: any page
  events: [&db {page: {receiver: db, summary: x}}, {at: 1m, ack: 'campana_page=~".+"'}]
  expect: [&first {at: 0s, receiver: db, firing: Page}]
- name: by its name, until the acknowledgement runs out
  events: [*db, {at: 1m, ack: {matchers: alertname=Page, for: 11m}}]
  expect: [*first, {at: 12m, receiver: db, resolved: Page}]
- name: by its receiver
  events:
  - *db
  - page: {receiver: web, summary: x}
  - {at: 1m, ack: {matchers: campana_page=web, for: 1d}}
  - {at: 2m, resolve: {campana_page: web}}
  expect:
  - *first
  - {at: 0s, receiver: web, firing: {campana_page: web}}
  - {at: 2m, receiver: web, resolved: Page}
  - {at: 3h, receiver: lead, firing: {campana_page: db}}
- name: unacknowledged
  events: [*db, {at: 1m, ack: campana_page=db}, {at: 10m, expire: campana_page=db}]
  expect: [*first, {at: 3h10m, receiver: lead, firing: Page}]
- name: escalated and resolved
  events: [*db, {at: 1m, escalate: alertname=Page}, {at: 2m, resolve: Page}]
  expect:
  - *first
  - {at: 1m, receiver: lead, firing: Page}
  - {at: 2m, receiver: db, resolved: Page}
  - {at: 2m, receiver: lead, resolved: Page}
- name: nobody answers
  events: [{page: {receiver: web, summary: x}}]
  expect: [{receiver: web, firing: Page}, {at: 24h, receiver: web, resolved: Page}]
"#,
        &[],
    );
    assert_eq!(code, 0, "{out}");
}

#[test]
fn a_copy_has_its_own_steps_and_resolves_with_its_original() {
    let start = "
- events:
  - post: A
  - {at: 5m, escalate: {matchers: alertname=A, receiver: db}}";
    let expect = "
  expect:
  - {at: 30s, receiver: chat, firing: A}
  - {at: 5m, receiver: db, firing: {alertname: A, campana_page: db}}";
    for (event, last) in [
        ("ack: alertname=A", "at: 3h5m, receiver: lead, firing: A"),
        ("resolve: A", "at: 10m30s, receiver: db, resolved: A"),
        ("resolve: {campana_page: db}", "at: 6m, receiver: db, resolved: A"),
    ] {
        let tests = format!("{start}\n  - {{at: 6m, {event}}}{expect}");
        let (code, out) = run(&tests, &[]);
        assert!(code == 1 && out.contains("UNEXPECTED"), "{event}: {out}");
        let (code, out) = run(&format!("{tests}\n  - {{{last}}}"), &[]);
        assert_eq!(code, 0, "{event}: {out}");
    }
    let (_, out) = run(&format!("{start}{expect}\n  - {{at: 3h, receiver: lead, firing: A}}"), &[]);
    assert!(out.contains("MISSING: its escalation step is due 5m later"), "{out}");
}

#[test]
fn a_page_without_a_destination_is_refused() {
    let is_refused = |events: &str| {
        let tests = format!("\n- {{events: [{events}], expect: [], until: 1s}}");
        let (_, out) = run(&tests, &[]);
        let is_refused = out.contains("its destination would be empty");
        assert_ne!(is_refused, out.contains("0s  sent    "), "{events}: {out}");
        is_refused
    };
    let page = |receiver: &str| format!("{{page: {{receiver: {receiver}, summary: x}}}}");
    for receiver in ["owner", "room", "duty"] {
        assert!(is_refused(&page(receiver)), "{receiver}");
    }
    for receiver in ["owner-and-log", "list", "slack"] {
        assert!(!is_refused(&page(receiver)), "{receiver}");
    }
    let bob = "{override: {schedule: s, person: bob, for: 1h}}";
    assert!(!is_refused(&format!("{bob}, {}", page("duty"))));
    let copy = "{escalate: {matchers: alertname=A, receiver: owner}}";
    assert!(is_refused(&format!("{{post: A}}, {copy}")));
    assert!(!is_refused(&format!("{{post: {{alertname: A, owner: o@h.example}}}}, {copy}")));
}

#[test]
fn a_mistake_about_a_page_is_an_error() {
    for (events, firing, error) in [
        ("{page: {receiver: db}}", "Page", "a page needs `receiver:` and `summary:`"),
        ("{page: {receiver: dv, summary: x}}", "Page", "unknown receiver \"dv\""),
        ("{post: A}", "Page", "no alert posted in this test matches Page"),
        ("{post: A}, {resolve: Page}", "A", "no alert posted earlier matches Page"),
        ("{page: {receiver: db, summary: x}}", "{campana_page: web}", "matches web"),
        ("{page: {receiver: db, summary: x}}, {ack: severity=critical}", "Page", "still open"),
        ("{page: {receiver: db, summary: x}}, {at: 2d, resolve: Page}", "Page", "no such page"),
    ] {
        let tests =
            format!("\n- {{events: [{events}], expect: {{receiver: db, firing: {firing}}}}}");
        let (code, out) = run(&tests, &[]);
        assert!(code == 1 && out.contains(error), "{events}: {out}");
    }
}
