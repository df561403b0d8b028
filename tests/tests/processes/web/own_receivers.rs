//! People test their own receivers.

use campana_tests::mock;

use super::{
    Test,
    access::{PROXY, parse, send, start, status, user},
};

const NUMBER: &str = "+15555550101";

pub(super) fn a_person_tests_only_their_own_receivers(name: &'static str) {
    let test = Test::new(name);
    let service = mock::Server::start(mock::Tls::None, |_| {
        mock::response("403 Forbidden", "", &format!("bad number {NUMBER}"))
    });
    let rest = format!(
        "grants: [{{users: [ann, bob, eve], may: [read, acknowledge]}}, {{users: [cem], may: [read]}},
    {{users: [root], may: [admin]}}]
receivers:
- name: ann-push
  on_failure: {{receiver: ann-spare}}
  webhook_configs: [{{url: 'http://{}'}}]
- {{name: ann-sms, log_configs: [{{}}]}}
- {{name: ann-spare, log_configs: [{{}}]}}
- {{name: ann-step, log_configs: [{{}}]}}
- {{name: ann-fallback, log_configs: [{{}}]}}
- {{name: shared, log_configs: [{{}}]}}
- {{name: bob-push, log_configs: [{{}}]}}
- {{name: cem-push, log_configs: [{{}}]}}
escalations: [{{receiver: team, steps: [{{after: 5m, receiver: ann-step}}]}}]
people:
- name: ann
  via: {{push: ann-push, sms: ann-sms, a: ann-spare, b: ann-step, c: ann-fallback, d: shared, e: team}}
- {{name: bob, via: {{push: bob-push, d: shared}}}}
- {{name: cem, via: {{push: cem-push}}}}
schedules:
- {{name: db, location: UTC, fallback: ann-fallback, rotations: [{{from: 2020-01-06, every: 1w, people: [ann]}}]}}",
        service.address()
    );
    let program = start(&test, &[PROXY, &rest], "", &[]);
    let line = |receiver: &str| format!("POST /api/v2/receivers/test?receiver={receiver}");
    let tested = |by: &str, receiver: &str| send(&program, &line(receiver), &user(by), "");

    let named = ["ann-spare", "ann-step", "ann-fallback", "team"];
    for receiver in [&named[..], &["shared", "bob-push", "unknown"]].concat() {
        let refused = tested("ann", receiver);
        assert_eq!(refused.status, 403, "{receiver}");
        assert!(
            refused.text().contains(r#"alone: \"ann-push\", \"ann-sms\"""#),
            "{}",
            refused.text()
        );
    }
    assert_eq!(status(&program, &line("ann-sms&label=to=bob"), &user("ann")), 403);
    assert_eq!([tested("cem", "cem-push").status, tested("eve", "ann-sms").status], [403, 403]);

    let error = |by| parse(&tested(by, "ann-push"))[0]["firing"]["error"].to_string();
    let masked = error("ann");
    assert!(masked.contains("bad number") && !masked.contains(NUMBER), "{masked}");
    let again = tested("ann", "ann-push");
    assert!(again.status == 429 && again.text().contains("once a minute"), "{}", again.text());
    assert!(error("root").contains(NUMBER), "an admin has no limit, and sees everything");
    assert_eq!(parse(&tested("ann", "ann-sms"))[0]["firing"]["delivered"], true);

    let buttons = |by| {
        let page = send(&program, "GET /on-call", &user(by), "").text();
        let names = page.split("data-test=\"").skip(1).filter_map(|rest| rest.split('"').next());
        Vec::from_iter(names).join(" ")
    };
    assert_eq!(["ann", "bob", "cem", "eve"].map(buttons), ["ann-push ann-sms", "bob-push", "", ""]);
}
