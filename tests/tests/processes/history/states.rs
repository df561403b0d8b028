//! Pages show a state as it is.

use serde_json::json;

use super::{
    DOWN, json_of,
    predictions::{DISK, EXTENSIONS, MAIN, assert_has, assert_lacks},
    recording::Recording,
};

#[test]
fn a_failing_receiver_that_is_only_paged_by_hand_is_shown_as_failing() {
    let main = format!("{MAIN}\n- {{name: experts, webhook_configs: [{{url: '{DOWN}'}}]}}");
    let mut recording = Recording::on_monday(&main, EXTENSIONS);
    let page = json!({"receiver": "experts", "summary": "help", "createdBy": "ann"});
    recording.post_json("/api/v2/pages", &page).at(600);
    let alerts = json_of(recording.get("/api/v2/alerts", "").as_bytes());
    let text =
        recording.read(&format!("/alerts/{}", alerts[0]["fingerprint"].as_str().expect("one")));
    assert_has(&text, "expertsnot notified, failing for ");
    assert_lacks(&text, "being notified");
}

#[test]
fn a_partial_delivery_says_which_integration_has_the_alert() {
    let hooks = format!("webhook_configs: [{{url: 'http://h/'}}, {{url: '{DOWN}'}}]");
    let extensions = EXTENSIONS
        .replace("ann-push, log_configs: [{send_resolved: true}]", &format!("ann-push, {hooks}"));
    let mut recording = Recording::on_monday(MAIN, &extensions);
    let text = recording.fire(&DISK).at(600).read(&Recording::page_of(&DISK));
    assert_has(&text, "notified at 06:00 by webhook[0], but webhook[1] is failing for 9m: ");
    assert_has(&text, "ann (on call), paged 06:00, but one of the integrations is failing");
    assert_lacks(&text, "not notified");
    let row = recording.read("/");
    assert_has(&row, "ann partly");
    assert_lacks(&row, "not reached");
}

#[test]
fn the_overview_begins_with_the_label_that_tells_alerts_apart() {
    let mut recording = Recording::on_monday(MAIN, EXTENSIONS);
    for number in 0..400 {
        let (pod, common) = (number.to_string(), if number < 390 { "usual" } else { "other" });
        let cluster = if number < 300 { "eu2" } else { &pod };
        let labels = [("k8s_cluster", cluster), ("pod", &pod), ("alertname", "Down")];
        recording.fire(&[labels, ["env", "job", "prometheus"].map(|name| (name, common))].concat());
    }
    let text = recording.at(60).read("/");
    let first = text.split("Top labels").nth(1).expect("an overview");
    assert!(first.starts_with("k8s_cluster"), "{first:.200}");
}

#[test]
fn an_alert_without_a_start_has_one_age() {
    let mut recording = Recording::on_monday(MAIN, EXTENSIONS);
    recording.fire(&DISK).at(12 * 60);
    assert_has(&recording.get("/", ""), r#"<span class="age soft">12m</span>"#);
    assert_has(&recording.get("/acknowledge", ""), "<small>12m");
    assert_has(&recording.get("/?q=older+than+10m", ""), "data-alert=");
}

#[test]
fn only_the_output_of_a_job_is_shown_without_links() {
    let mut recording = Recording::on_monday(MAIN, EXTENSIONS);
    for (name, is_link) in [("Disk", true), ("HeartbeatMissing", false)] {
        let annotations = json!({"output": "See https://wiki.example/a"});
        let alert = json!([{"labels": {"alertname": name}, "annotations": annotations}]);
        let path = Recording::page_of(&[("alertname", name)]);
        let page = recording.post_json("/api/v2/alerts", &alert).get(&path, "");
        assert_eq!(page.contains("href=\"https://wiki.example/a\""), is_link, "{name}");
        assert_eq!(page.contains("<pre class=\"output\">"), !is_link, "{name}");
    }
}

#[test]
fn charts_show_the_last_minutes() {
    let mut recording = Recording::on_monday(MAIN, EXTENSIONS);
    let week = recording.fire(&DISK).at(240).get(&(Recording::page_of(&DISK) + "?days=7"), "");
    assert_has(&week, r#"x="99.20%" width="0.80%""#);
    let chart = recording.read("/history?from=2026-01-05T06:00&to=2026-01-05T06:04");
    assert_has(&chart, "06:0106:0206:03");
}

#[test]
fn one_of_takes_commas() {
    let mut recording = Recording::on_monday(MAIN, EXTENSIONS);
    for host in ["web-1", "web-2", "web-3"] {
        recording.fire(&[("host", host)]);
    }
    // A stray comma must not select the alerts without the label.
    recording.fire(&[("team", "db")]);
    for value in ["web-1%2C+web-2", "web-1%7Cweb-2", "web-1%2C+web-2%2C"] {
        let preview = recording
            .get(&format!("/silences/preview?set=0&name=host&way=one+of&value={value}"), "");
        assert_has(&preview, r#"data-count="2""#);
    }
}

#[test]
fn absences_are_listed_as_such_even_if_they_move_no_shift() {
    // It is cem's turn on that day.
    let away = "{name: ann, away: [{from: 2026-01-07T09:00, until: 2026-01-07T18:00}],";
    let mut recording = Recording::on_monday(MAIN, &EXTENSIONS.replace("{name: ann,", away));
    let text = recording.read("/on-call?schedule=db");
    let (before, after) = text.split_once("Absencesann").expect("a heading");
    assert!(!before.contains("Take this shift") && after.contains("Take this shift"), "{text}");
    let listed = json_of(recording.get("/api/v2/schedules", "").as_bytes());
    let absence = json!({
        "person": "ann", "startsAt": "2026-01-07T09:00:00.000Z", "endsAt": "2026-01-07T18:00:00.000Z",
    });
    assert_eq!(listed[0]["absences"], json!([absence]));
    let calendar = |query| format!("/api/v2/schedules/db/calendar.ics{query}");
    let event = "DTSTART:20260107T090000Z\r\nDTEND:20260107T180000Z\r\nSUMMARY:ann is away";
    assert_has(&recording.get(&calendar(""), ""), event);
    assert_lacks(&recording.get(&calendar("?person=cem"), ""), event);
}

#[test]
fn a_gap_is_announced_on_its_own_schedule_in_the_viewers_time() {
    let ending = EXTENSIONS.replace("every: 1w,", "until: 2026-01-06T12:00, every: 1w,");
    let mut recording = Recording::on_monday(MAIN, &ending);
    let page = recording.get("/on-call?schedule=web", "campana-zone=Asia/Tokyo");
    assert_has(&page, "has a gap from Tue 21:00, ");
    assert_lacks(&recording.read("/on-call?schedule=db"), "has a gap");
}

#[test]
fn a_colleagues_later_override_is_not_reported_as_ones_own() {
    let mut recording = Recording::on_monday(MAIN, EXTENSIONS);
    let mut take = |person: &str| {
        let body =
            json!({"schedule": "db", "person": person, "createdBy": person, "duration": "1h"});
        let view = recording.post_json("/api/v2/overrides", &body).view();
        let own = view.overrides().iter().find(|own| *own.person == *person).expect("it exists");
        format!("/on-call?schedule=db&done=created&id={}", own.id)
    };
    let [first, second] = ["dee", "lea"].map(&mut take);
    assert_lacks(&recording.read(&first), "Warning: the override of");
    assert_has(
        &recording.read(&second),
        "Warning: the override of lea covers the override of dee.",
    );
}
