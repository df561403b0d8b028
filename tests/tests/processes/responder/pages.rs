//! The details of rows, pages and tables that could mislead a responder.

use serde_json::json;

use super::team::{Team, between, text_of};

#[test]
fn a_page_has_only_the_actions_that_the_user_may_take() {
    let team = Team::restricted();
    for (user, name, may) in
        [("ann", "DiskFull", true), ("ann", "Slow", false), ("bob", "DiskFull", false)]
    {
        let row = team.html(user, &format!("/?q={name}"));
        let page = team.html(user, &format!("/alerts/{}", team.fingerprint(name)));
        for action in ["data-take", "data-hush", "Silence…", "Escalate to"] {
            let has =
                [between(&row, "class=\"inner\"", "</ul>")[0], &page].map(|it| it.contains(action));
            assert_eq!(has, [may; 2], "{user}, {name}: {action}");
        }
    }
    assert!(!team.html("bob", "/").contains("New silence"));
    assert!(!team.text("/acknowledge").contains("Your scope requires"));
}

#[test]
fn a_row_of_jobs_is_not_named_after_their_exporter() {
    let (team, exporter) = (Team::start(), "kube-state-metrics");
    let job = |name| {
        json!({"labels": {
            "alertname": "KubeJobFailed", "job_name": name,
            "job": exporter, "container": exporter, "pod": format!("{exporter}-0"),
        }})
    };
    team.post("alerts", &json!(["backup", "mail"].map(job)));
    let page = team.html("ann", "/");
    // Only the list of a row's labels names the exporter.
    let labels = between(&page, "<li class=\"labels\">", "</li>");
    let rest = text_of(&labels.iter().fold(page.clone(), |rest, list| rest.replace(list, "")));
    assert!(rest.contains("backup") && !rest.contains(exporter), "{rest}");
}

#[test]
fn a_notified_fallback_is_in_the_row_and_among_the_notifications() {
    let team = Team::start();
    team.post("alerts", &json!([{"labels": {"alertname": "Queue", "team": "mail"}}]));
    team.wait_for(&format!("/alerts/{}", team.fingerprint("Queue")), "as fallback of broken");
    assert!(team.html("ann", "/?q=Queue").contains("href=\"#sent\"></use></svg><bdi>chat<"));
}

#[test]
fn an_escalation_ends_an_acknowledgement_and_every_view_says_so() {
    let team = Team::start();
    team.ctl().run(&["ack", "add", "DiskFull", "--author=ann", "--comment=mine"]).success();
    team.ctl().run(&["alert", "escalate", "DiskFull", "--author=ann"]).success();
    let page = team.text(&format!("/alerts/{}", team.fingerprint("DiskFull")));
    assert!(page.contains("The acknowledgement of ann was ended by an escalation"), "{page}");
    team.wait_for("/history", "escalated to bob");
    let history = team.html("ann", "/history?q=DiskFull");
    assert!(history.contains("acknowledgement of ann ended") && history.contains(">no history<"));
    assert!(!team.ctl().run(&["history", "DiskFull"]).success().contains("expired"));
}

#[test]
fn a_terminal_shows_who_was_paged() {
    let team = Team::start();
    let table = team.ctl().run_on_terminal(&["alert", "query", "DiskFull"]);
    assert!(table.contains("Paged") && table.contains(" ann "), "{table}");
}

#[test]
fn a_form_of_an_earlier_version_escalates_once_and_says_so() {
    let team = Team::start();
    let page = team.html("ann", "/acknowledge");
    let seen_at = between(&page, "name=\"seenAt\" value=\"", "\"")[0];
    let form = format!("matchers=team%3Ddb&seenAt={seen_at}&author=ann&duration=8h&escalate=now");
    for outcome in ["You escalated 1 alert to ", "already escalated after the form loaded"] {
        let response =
            team.server.request("POST", "/acknowledge", form.as_bytes()).expect("a response");
        let page = team.text(response.header("location").expect("a redirect"));
        assert!(page.contains(outcome), "{page}");
    }
}

#[test]
fn the_person_on_call_is_next_after_an_acknowledgement() {
    let team = Team::start();
    team.ctl().run(&["ack", "add", "DiskFull", "--author=ann", "--comment=mine"]).success();
    let row = team.text("/?q=DiskFull");
    let end = between(&row, "by ann until ", "next: ")[0];
    assert!(row.contains(&format!("next: ann (on call) at {end}")), "{row}");
}

#[test]
fn steps_are_listed_in_order_of_time() {
    let team = Team::with_earlier_step();
    let page = team.html("ann", &format!("/alerts/{}", team.fingerprint("DiskFull")));
    let notified = between(between(&page, "class=\"know\"", "</ul>")[0], "</svg><bdi>", "<");
    let names = Vec::from_iter(notified.iter().filter_map(|it| it.split(' ').next()));
    assert_eq!(names, ["ann", "chat", "bob"]);
    let routing = between(&page, "id=\"route\"", "</dl>")[0];
    assert_eq!(between(routing, "<dt><bdi>", "<"), ["duty", "chat", "bob-push"]);
}

#[test]
fn no_colon_announces_a_missing_comment() {
    let team = Team::start();
    let run = |line: &str| team.ctl().run(&Vec::from_iter(line.split(' '))).success();
    run("ack add DiskFull --author=eli --no-require-comment");
    run("alert escalate DiskFull --author=eli");
    run("silence add Other --author=eli --no-require-comment");
    run("silence add Another --author=eli --comment=work");
    team.wait_for("/api/v2/history", "Another");
    for (command, count) in [("history", 4), ("report", 2)] {
        let out = run(command);
        assert!(out.matches("by eli").count() >= count && out.contains(": work"), "{out}");
        assert!(!out.lines().any(|it| it.contains("eli") && it.trim_end().ends_with(':')), "{out}");
    }
}
