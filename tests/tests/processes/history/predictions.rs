//! Rows, headlines, buttons and the routing tester name those whom the engine then pages.

use serde_json::json;

use super::{json_of, recording::Recording};

pub(super) const DISK: [(&str, &str); 1] = [("alertname", "Disk")];

/// `db-duty` has office hours. Ann is on call until 07:00, and then cem.
pub(super) const MAIN: &str = "
route:
  receiver: db-duty
  group_by: [alertname]
  group_wait: 10s
  group_interval: 5m
  routes:
  - {matchers: [hours=office], receiver: chat, continue: true}
  - {matchers: [hours=office], receiver: db-duty, active_time_intervals: [office]}
  - {matchers: [teams=both], receiver: web-duty, continue: true}
  - {matchers: [teams=both], receiver: db-duty}
  - {matchers: [twice=yes], receiver: tickets, mute_time_intervals: [always], continue: true}
  - {matchers: [twice=yes], receiver: tickets}
time_intervals:
- {name: office, time_intervals: [{times: [{start_time: '09:00', end_time: '17:00'}]}]}
- {name: always, time_intervals: [{}]}
receivers:
- {name: db-duty}
- {name: web-duty, log_configs: [{}]}
- {name: chat, log_configs: [{}]}
- {name: tickets, log_configs: [{}]}";

pub(super) const EXTENSIONS: &str = "
people:
- {name: ann, via: {push: ann-push}}
- {name: cem, via: {push: cem-push}}
- {name: dee, via: {push: dee-push}}
- {name: lea, via: {push: lea-push}}
schedules:
- {name: db, location: UTC, fallback: chat, rotations: [{from: 2026-01-04T07:00, every: 1d, people: [ann, cem]}]}
- {name: web, location: UTC, fallback: chat, rotations: [{from: 2026-01-04, every: 1w, people: [dee]}]}
escalations:
- receiver: db-duty
  steps: [{after: 2h, receiver: db-backup}, {after: 3h, receiver: lea-push}]
receivers:
- {name: db-duty, on_call: {schedule: db, via: push}}
- {name: db-backup, on_call: {schedule: db, via: push, next: true}}
- {name: web-duty, on_call: {schedule: web, via: push}}
- {name: ann-push, log_configs: [{send_resolved: true}]}
- {name: cem-push, log_configs: [{send_resolved: true}]}
- {name: dee-push, log_configs: [{}]}
- {name: lea-push, log_configs: [{}]}";

#[track_caller]
pub(super) fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "{part:?} is not in:\n{text}");
}

#[track_caller]
pub(super) fn assert_lacks(text: &str, part: &str) {
    assert!(!text.contains(part), "{part:?} is in:\n{text}");
}

#[test]
fn no_step_is_promised_while_its_route_is_muted() {
    let labels = [("alertname", "Disk"), ("hours", "office")];
    let (mut recording, page) =
        (Recording::on_monday(MAIN, EXTENSIONS), Recording::page_of(&labels));
    recording.fire(&labels).at(600);
    assert_has(&recording.read("/"), "next: cem (on call) at 09:00");
    assert_has(&recording.read(&page), "Next: cem (on call) at 09:00.");

    // The count begins again at 09:00, and its steps come before the evening.
    recording.at(3 * 3600 + 60);
    assert_eq!(&*recording.received().last().expect("a page").receiver, "cem-push");
    assert_has(&recording.read("/"), "next: ann (backup) at 11:00");

    // At 16:00 the first step would be due after the office has closed.
    let late = [("alertname", "Late"), ("hours", "office")];
    recording.resolve(&labels).at(10 * 3600).fire(&late).at(10 * 3600 + 60);
    let page = Recording::page_of(&late);
    assert_lacks(&recording.read("/"), "next:");
    assert_lacks(&recording.read(&page), "18:00");
    let explained = json_of(recording.get(&format!("/api/v2{page}/explain"), "").as_bytes());
    assert_eq!(explained["escalation"], json!(null));
}

#[test]
fn no_step_is_promised_during_a_silence_that_is_still_to_begin() {
    let mut recording = Recording::on_monday(MAIN, EXTENSIONS);
    recording.fire(&DISK).at(60);
    assert_has(&recording.read("/"), "next: ann (backup) at 08:00");
    let silence = json!({
        "matchers": [{"name": "alertname", "value": "Disk", "isRegex": false}],
        "startsAt": "2026-01-05T07:30:00Z", "endsAt": "2026-01-05T12:00:00Z",
        "createdBy": "ann", "comment": "planned",
    });
    assert_lacks(&recording.post_json("/api/v2/silences", &silence).read("/"), "next:");
}

#[test]
fn the_end_of_an_acknowledgement_names_everybody_whom_it_pages() {
    let labels = [("alertname", "Disk"), ("teams", "both")];
    let (mut recording, page) =
        (Recording::on_monday(MAIN, EXTENSIONS), Recording::page_of(&labels));
    let body = json!({"matchers": [{"name": "alertname", "value": "Disk", "isRegex": false}], "createdBy": "ann", "duration": "30m"});
    recording.fire(&labels).at(60).post_json("/api/v2/acknowledgements", &body).at(120);
    let everybody = "ann (on call) and dee (on call)";
    for path in ["/", &page] {
        let text = recording.read(path);
        assert_has(&text, &format!("ext: {everybody} at 06:31"));
        assert_has(&text, &format!("Unacknowledge and page {everybody}"));
    }
    assert_has(&recording.read("/acknowledge"), &format!("Unacknowledge and page {everybody}"));

    // A first page also goes to the chat of the team.
    assert_has(&recording.read("/page"), "wakes web-duty and dee (on call)");

    let known = recording.received().len();
    let id = recording.view().acknowledgements().iter().next().expect("one").id.clone();
    recording.request(super::Request::ExpireAcknowledgement(id)).at(130);
    let mut paged =
        Vec::from_iter(recording.received()[known..].iter().map(|sent| &*sent.receiver));
    paged.sort_unstable();
    assert_eq!(paged, ["ann-push", "dee-push"]);
}

#[test]
fn the_routing_tester_follows_each_route() {
    let mut recording = Recording::on_monday(MAIN, EXTENSIONS);
    let twice = recording.read("/status?labels=twice%3Dyes");
    assert_has(&twice, "Routed to tickets. Nothing would mute it now.");
    recording.fire(&[("twice", "yes")]).at(60);
    assert_eq!(&*recording.received()[0].receiver, "tickets");

    let office = recording.read("/status?labels=hours%3Doffice");
    assert_has(&office, "db-duty is muted now outside office");
    assert_has(&office, "At 09:00cem (on call) through db-duty");
    let late = recording.at(10 * 3600).read("/status?labels=hours%3Doffice");
    assert_has(&late, "At oncecem (on call) through db-dutyAt 17:00");
    assert_lacks(&late, "After 2h");
}

#[test]
fn the_routing_tester_refuses_two_values_of_a_label() {
    let text = Recording::on_monday(MAIN, EXTENSIONS).read("/status?labels=team%3Ddb+team%3Dweb");
    assert_has(&text, "the label team has two values");
    assert_lacks(&text, "Routed to");
}

#[test]
fn the_entries_of_a_contact_list_are_predicted_and_recorded() {
    let list = "{push: [ann-push, {after: 2m, receiver: ann-sms}]}";
    let extensions =
        EXTENSIONS.replace("{push: ann-push}", list) + "\n- {name: ann-sms, log_configs: [{}]}";
    let (mut recording, page) =
        (Recording::on_monday(MAIN, &extensions), Recording::page_of(&DISK));
    let tester = recording.read("/status?labels=alertname%3DDisk");
    assert_has(
        &tester,
        "At onceann (on call) through db-dutyAfter 2mann (on call) via ann-smsAfter 2h",
    );
    assert_has(&tester, "pages ann (on call) via ann-push and ann-sms");
    for seconds in [5, 60] {
        recording.fire(&DISK).at(seconds);
        assert_has(&recording.read("/"), "next: ann (on call) via ann-sms at 06:02");
    }
    let text = recording.read(&page);
    assert_has(&text, "ann (on call), paged 06:00, no answer");
    assert_has(
        &text,
        "will be notified at 06:02 unless somebody acknowledgescontact list after 2m",
    );
    assert_has(&text, "06:02ann via ann-sms: ");

    let text = recording.at(200).read(&page);
    assert_has(&text, "ann (on call), paged 06:02, no answer · contact list after 2m");
    assert_has(&text, "06:02ann (on call) was notified via ann-sms");
}
