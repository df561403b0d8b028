//! Whoever is paged can answer, and a grant's `override` can be limited to schedules.

use serde_json::{Value, json};

use super::team::{EXTENSIONS, Team, selecting};

/// Nobody's scope has the alerts of the team `web`.
const ACCESS: &str = "
access:
  proxy: {from: [127.0.0.1/32], user_header: User}
  anonymous: [health, post, read]
  grants:
  - {users: [ann, cem], may: [acknowledge, silence, override], scope: {team: [db]}, schedules: [db]}
  - {users: [wes], may: [acknowledge, override]}
";

fn start() -> Team {
    let second = "schedules:\n- {name: web, location: UTC, fallback: chat, \
                  rotations: [{from: 2020-01-06, every: 1w, people: [bob]}]}";
    let step = "escalations: [{receiver: chat, steps: [{after: 1h, receiver: duty}]}, ";
    let extensions = EXTENSIONS.replace("schedules:", second).replace("escalations: [", step);
    Team::start_with(&(extensions + ACCESS))
}

fn paging(receiver: &str) -> Value {
    let mut body = selecting("alertname", "Slow");
    body["receiver"] = receiver.into();
    body
}

#[test]
fn a_paged_person_may_answer_that_alert_and_no_other() {
    let team = start();
    let (slow, form) = (selecting("alertname", "Slow"), "/acknowledge?filter=alertname%3DSlow");
    assert_eq!(team.send_as("ann", "POST", "acknowledgements", &slow).0, 403);
    assert_eq!(team.send_as("ann", "POST", "escalations", &paging("duty")).0, 403);
    assert!(team.text(form).contains("outside your scope"));

    // The step of the chat pages ann with the alert itself.
    assert_eq!(team.send_as("wes", "POST", "escalations", &slow).0, 200);
    team.wait_for(form, "Acknowledge 1 alert");
    team.post("alerts", &json!([{"labels": {"alertname": "Other", "team": "web"}}]));
    let (status, why) = team.send_as("ann", "POST", "acknowledgements", &selecting("team", "web"));
    assert!(status == 403 && why.to_string().contains("Other"), "{status} {why}");
    assert_eq!(team.send_as("cem", "POST", "acknowledgements", &slow).0, 403);
    let (status, created) = team.send_as("ann", "POST", "acknowledgements", &slow);
    assert_eq!(status, 200, "{created}");
    let own = format!("acknowledgements/{}", created["acknowledgementID"].as_str().expect("an ID"));
    assert_eq!(team.send_as("cem", "DELETE", &own, &Value::Null).0, 403);
    assert_eq!(team.send_as("ann", "DELETE", &own, &Value::Null).0, 200);

    // Being paged gives bob no permission that he lacks altogether.
    assert_eq!(team.send_as("ann", "POST", "escalations", &paging("bob-push")).0, 200);
    team.wait_for("/?filter=alertname%3DSlow", "to bob-push");
    assert_eq!(team.send_as("bob", "POST", "acknowledgements", &slow).0, 403);
    let is_audited =
        |line: &String| line.contains("escalation.create") && line.contains("bob-push");
    assert!(team.server.wait_log("bob-push", campana_tests::cluster::SETTLE_TIMEOUT));
    assert!(team.server.log().iter().any(is_audited), "{:#?}", team.server.log());
}

#[test]
fn a_grant_with_schedules_overrides_only_those() {
    let team = start();
    let take = |user, schedule| {
        let body =
            json!({"schedule": schedule, "person": "bob", "duration": "1h", "createdBy": "x"});
        team.send_as(user, "POST", "overrides", &body)
    };
    assert_eq!([take("ann", "db").0, take("ann", "web").0], [200, 403]);
    let (_, created) = take("wes", "web");
    let foreign = format!("overrides/{}", created["overrideID"].as_str().expect("an ID"));
    assert_eq!(team.send_as("ann", "DELETE", &foreign, &Value::Null).0, 403);
    assert_eq!(team.send_as("wes", "DELETE", &foreign, &Value::Null).0, 200);
    assert!(team.html("ann", "/api/v2/whoami").contains(r#""schedules":["db"]"#));
    assert!(team.text("/on-call?schedule=db").contains("Take this shift"));
    assert!(!team.text("/on-call?schedule=web").contains("Take this shift"));
}

#[test]
fn a_grant_that_is_wider_than_it_looks_fails_the_check_but_loads() {
    for (limit, problem) in
        [("", "a scope does not limit override"), (", schedules: [bd]", "no schedule is named")]
    {
        let access = ACCESS.replace(", schedules: [db]", limit);
        let team = Team::start_with(&[EXTENSIONS, &access].concat());
        let words = ["check-config", "config.yml", "--config.extensions-file=e.yml"];
        let output = team.ctl().run(&words);
        let printed = output.out + &output.err;
        assert!(output.code == 1 && printed.contains(problem), "{printed}");
    }
}
