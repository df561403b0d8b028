//! Every filter is applied or refused, and an unknown name is reported.

use std::os::unix::fs::symlink;

use campana_tests::drivers::{Ctl, built_program};

use super::team::{Team, between, text_of};

const BOTH: &str = "DiskFull Slow";
const REFUSED: &str = "was not applied";

/// Checks which alerts a page has, and that it has the expected error or none.
#[track_caller]
fn assert_page(team: &Team, user: &str, path: &str, alerts: &str, error: &str) {
    let page = team.html(user, path);
    let shown = Vec::from_iter(BOTH.split(' ').filter(|it| text_of(&page).contains(it)));
    assert_eq!(shown.join(" "), alerts, "{path}");
    let errors = text_of(&between(&page, "role=\"alert\">", "</p>").concat());
    assert!(errors.contains(error) && errors.is_empty() == error.is_empty(), "{path}: {errors}");
}

#[test]
fn the_alert_list_and_history_apply_the_same_filters() {
    let team = Team::restricted();
    team.wait_for("/history", "Notifications2");
    let fingerprint = format!("q=@fingerprint={}", team.fingerprint("Slow"));
    let too_many = "filter=a!=b&".repeat(101);
    for page in ["/history?", "/history?view=firings&", "/?"] {
        for (query, alerts, error) in [
            ("q=person=ann", "DiskFull", ""),
            ("q=person+=+ann", "DiskFull", ""),
            ("q=%22team%22+!=+web+disk", "DiskFull", ""),
            ("q=person=Ann", "DiskFull", ""),
            ("q=person=bob", "", ""),
            ("q=person!=ann", "Slow", ""),
            ("person=ann", "DiskFull", ""),
            ("q=@mine", "DiskFull", ""),
            ("q=receiver=ann-push", "DiskFull", ""),
            ("q=receiver!=duty", "Slow", ""),
            ("q=@receiver=~c.*", "Slow", ""),
            ("receiver=duty", "DiskFull", ""),
            (&fingerprint, "Slow", ""),
            ("q=person=cem", "Slow", ""),
            ("q=%7Bstate=muted%7D", "Slow", ""),
            ("q=person=zed", "", "Unknown person “zed”"),
            ("q=@person=zed", "", "Unknown person “zed”"),
            ("q=receiver=zed", "", "Unknown receiver “zed”"),
            ("q=@receiver=zed", "", "Unknown receiver “zed”"),
            ("receiver=zed", "", "Unknown receiver “zed”"),
            ("q=state=zed", "", "Unknown state “zed”"),
            ("filter=person=ann", "", "write @person"),
            ("state=zed", BOTH, REFUSED),
            ("q=@person=bob,receiver=chat", BOTH, REFUSED),
            (&too_many, BOTH, REFUSED),
        ] {
            assert_page(&team, "ann", &format!("{page}{query}"), alerts, error);
        }
        assert_page(&team, "ann@example.org", &format!("{page}q=@mine"), "", "Unknown person");
    }
    let own = team.text("/history?q=person=ann");
    assert!(own.contains("Notifications1Alerts1") && own.contains("Pages per person"), "{own}");
    for query in ["q=state=silenced", "q=older+than+1h", "range=month", "from=soon"] {
        assert_page(&team, "ann", &format!("/history?{query}"), BOTH, REFUSED);
    }
}

#[test]
fn other_pages_refuse_the_filters_of_alerts() {
    let team = Team::start();
    team.ctl().run(&["silence", "add", "Slow", "--comment=work"]).success();
    for (path, alerts, error) in [
        ("/silences?filter=@mine", "Slow", REFUSED),
        ("/silences?receiver=chat", "Slow", REFUSED),
        ("/silences?state=zed", "Slow", REFUSED),
        ("/silences?q=person=ann", "", "do not apply to silences"),
        ("/silences?q=alertname=Slow", "Slow", ""),
        ("/silences?q=alertname+=+%22Slow%22", "Slow", ""),
        ("/silences?q=alertname+!=+Slow", "", "do not apply to silences"),
        ("/on-call?person=bob", "", REFUSED),
        ("/acknowledge?q=Slow", "", "only in the alert list"),
        ("/acknowledge?open=1&filter=@mine", "", "not signed in"),
    ] {
        assert_page(&team, "ann", path, alerts, error);
    }
    assert!(team.text("/acknowledge?receiver=zed").contains("No receiver is named “zed”"));
}

#[test]
fn campanactl_explains_a_filter_that_cannot_match() {
    let team = Team::start();
    team.wait_for("/history", "Notifications2");
    let (label, unknown) = ("is a label matcher here", "\"zed\" is unknown");
    let amtool = team.directory.path().join("amtool");
    symlink(built_program("campanactl"), &amtool).expect("the directory is ours");
    let amtool = Ctl::of(&amtool, team.directory.path()).server(&team.server.url());
    for (line, warning) in [
        ("alert query person=ann", label),
        ("alert query state=unacknowledged", label),
        ("alert query receiver!=duty", label),
        ("alert query -r ann-push", "no route has the receiver"),
        ("alert query -r zed", unknown),
        ("alert query -r broken", ""),
        ("alert query person=cem state=muted", ""),
        ("silence query state=active", label),
        ("silence query --created-by=zed", unknown),
        ("ack query person=ann", label),
        ("ack query --created-by=zed", unknown),
        ("history person=ann", label),
        ("history person=cem", ""),
        ("history --user=zed", unknown),
        ("history export --receiver=zed", unknown),
    ] {
        let words = Vec::from_iter(line.split(' '));
        let output = team.ctl().run(&words);
        let err = &output.err;
        assert!(err.contains(warning) && err.is_empty() == warning.is_empty(), "{line}: {err}");
        let out = output.success();
        if ["alert", "silence"].contains(&words[0]) {
            assert_eq!(amtool.run(&words).text(), out, "{line}");
        }
    }
}

#[test]
fn a_state_filter_finds_the_alerts_that_the_default_tab_hides() {
    let team = Team::start();
    team.ctl().run(&["silence", "add", "Slow", "--comment=work"]).success();
    for (query, alerts, tab) in [
        ("q=state=silenced", "Slow", "All"),
        ("q=state!=active", "Slow", "All"),
        ("state=suppressed", "Slow", "All"),
        ("q=state=unacknowledged", "DiskFull", "Firing"),
        ("q=state=silenced&state=firing", "", "Firing"),
    ] {
        let path = format!("/?{query}");
        assert_page(&team, "ann", &path, alerts, "");
        assert!(team.html("ann", &path).contains(&format!("\"page\">{tab} <b>")), "{query}");
    }
    assert!(team.html("ann", "/?q=state=silenced").contains("state=firing\">Firing"));
    for path in ["/?q=team=web", "/?q=state=active&state=muted", "/silences?q=work&state=expired"] {
        assert!(team.text(path).contains("on other tabs match."), "{path}");
    }
}
