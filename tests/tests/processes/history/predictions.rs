//! Rows, headlines, buttons and the routing tester name those whom the engine then pages.

use campana_core::time::rfc3339::utc_millis;
use campana_storage::history::EventKind;
use serde_json::{Value, json};

use super::{Request, json_of, recording::Recording};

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

/// Returns the extensions, in which ann's list goes on to a receiver after two minutes.
fn with_contact_list(second: &str) -> String {
    let list = format!("{{push: [ann-push, {{after: 2m, receiver: {second}}}]}}");
    EXTENSIONS.replace("{push: ann-push}", &list) + "\n- {name: ann-sms, log_configs: [{}]}"
}

fn acknowledgement() -> Value {
    json!({
        "matchers": [{"name": "alertname", "value": "Disk", "isRegex": false}],
        "createdBy": "ann", "duration": "30m",
    })
}

pub(super) fn silence(author: &str, from: &str, until: &str) -> Value {
    json!({
        "matchers": [{"name": "alertname", "value": "Disk", "isRegex": false}],
        "startsAt": format!("2026-01-05T{from}:00Z"), "endsAt": format!("2026-01-05T{until}:00Z"),
        "createdBy": author, "comment": "upgrade",
    })
}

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
    recording.post_json("/api/v2/silences", &silence("ann", "07:30", "12:00"));
    assert_lacks(&recording.read("/"), "next:");
}

#[test]
fn a_step_that_a_pending_silence_delays_is_listed_with_its_later_time() {
    let mut recording = Recording::on_monday(MAIN, EXTENSIONS);
    recording.fire(&DISK).at(60).post_json("/api/v2/silences", &silence("ann", "06:30", "06:40"));
    let text = recording.read(&Recording::page_of(&DISK));
    assert_has(&text, "leawill be notified at 09:40 unless somebody acknowledges");
    let first = recording.at(4 * 3600).received().iter().find(|sent| &*sent.receiver == "lea-push");
    assert_eq!(utc_millis(first.expect("a page").at), "2026-01-05T09:40:00.000Z");
}

#[test]
fn a_coming_page_has_the_role_of_its_time() {
    let labels = [("alertname", "Disk"), ("hours", "office")];
    let mut recording = Recording::on_monday(MAIN, EXTENSIONS);
    // Until 07:00, cem is the backup.
    let text = recording.fire(&labels).at(600).read(&Recording::page_of(&labels));
    assert_has(&text, "cem (on call)will be notified at 09:00");
}

#[test]
fn the_routing_card_has_the_steps_of_the_explanation() {
    let labels = [("alertname", "Disk"), ("hours", "office")];
    let (mut recording, page) =
        (Recording::on_monday(MAIN, &with_contact_list("ann-sms")), Recording::page_of(&labels));
    // The office closes at 17:00, between the two steps.
    recording.at(8 * 3600 + 1800).fire(&labels).at(8 * 3600 + 1860);
    let text = recording.read(&page);
    let (_, card) = text.rsplit_once("Routing").expect("a card");
    let steps = "db-backupescalation step after 2h, at 16:30\
                 ann-smsescalation step after 2h, contact list after 2m, at 16:32Show in";
    assert_has(card, steps);
    let explained = json_of(recording.get(&format!("/api/v2{page}/explain"), "").as_bytes());
    let steps = explained["escalation"].as_array().expect("steps").iter();
    assert_eq!(Vec::from_iter(steps.map(|step| &step["receiver"])), ["db-backup", "ann-sms"]);
}

#[test]
fn the_end_of_an_acknowledgement_pages_nobody_during_group_wait() {
    let mut recording = Recording::on_monday(MAIN, EXTENSIONS);
    recording.fire(&DISK).at(1).post_json("/api/v2/acknowledgements", &acknowledgement()).at(2);
    for path in ["/", "/acknowledge"] {
        let text = recording.read(path);
        assert_has(&text, "Unacknowledge");
        assert_lacks(&text, "Unacknowledge and page");
    }
    let id = recording.view().acknowledgements().iter().next().expect("one").id.clone();
    assert!(recording.request(Request::ExpireAcknowledgement(id)).at(9).received().is_empty());
}

#[test]
fn an_acknowledgement_that_another_outlasts_pages_nobody_by_its_end() {
    let mut recording = Recording::on_monday(MAIN, EXTENSIONS);
    recording.fire(&DISK).at(60).post_json("/api/v2/acknowledgements", &acknowledgement());
    // Only this one covers the alert of dee's team.
    let both = json!({"matchers": [{"name": "alertname", "value": "Disk", "isRegex": false}], "createdBy": "cem"});
    recording.fire(&[("alertname", "Disk"), ("teams", "both")]).at(120);
    let page = recording.post_json("/api/v2/acknowledgements", &both).get("/acknowledge", "");
    let buttons = page.split("name=\"expire\"").skip(1);
    let pages = buttons.map(|rest| rest.split_once("</button>").expect("an end").0.contains("dee"));
    assert_eq!(Vec::from_iter(pages), [false, true]);
    assert_eq!(page.matches("Unacknowledge and page").count(), 1);
}

#[test]
fn a_page_is_not_offered_again_because_it_lacks_a_silenced_alert() {
    let mut recording = Recording::on_monday(MAIN, EXTENSIONS);
    for host in ["a", "b"] {
        recording.fire(&[("alertname", "Disk"), ("host", host)]);
    }
    let form = "/acknowledge?action=escalate&filter=alertname%3DDisk&to=web-duty";
    let button = "Page web-duty and dee (on call) now";
    assert_has(&recording.silence("host=b", "ann", "known").at(60).read(form), button);
    let mut request = acknowledgement();
    request.as_object_mut().expect("an object").remove("duration");
    request["receiver"] = json!("web-duty");
    let text = recording.post_json("/api/v2/escalations", &request).at(70).read(form);
    assert_has(&text, "web-duty already has an unanswered page");
    assert_lacks(&text, button);
}

#[test]
fn the_end_of_an_acknowledgement_names_everybody_whom_it_pages() {
    let labels = [("alertname", "Disk"), ("teams", "both")];
    let (mut recording, page) =
        (Recording::on_monday(MAIN, EXTENSIONS), Recording::page_of(&labels));
    recording
        .fire(&labels)
        .at(60)
        .post_json("/api/v2/acknowledgements", &acknowledgement())
        .at(120);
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
    recording.request(Request::ExpireAcknowledgement(id)).at(130);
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
    let (mut recording, page) =
        (Recording::on_monday(MAIN, &with_contact_list("ann-sms")), Recording::page_of(&DISK));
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

#[test]
fn the_form_that_pages_a_team_follows_its_contact_list() {
    let mut recording = Recording::on_monday(MAIN, &with_contact_list("ann-sms"));
    let text = recording.read("/page");
    assert_has(&text, "db-dutywakes ann (on call), then ann (on call) via ann-sms after 2m");
    let page = json!({"receiver": "db-duty", "summary": "help", "createdBy": "lea"});
    let received = recording.post_json("/api/v2/pages", &page).at(600).received().iter();
    let got = received.map(|sent| format!("{} {}", &utc_millis(sent.at)[11..16], sent.receiver));
    assert_eq!(Vec::from_iter(got), ["06:00 ann-push", "06:02 ann-sms"]);
}

#[test]
fn a_colleague_whom_an_entry_of_a_contact_list_selects_is_named() {
    let extensions = with_contact_list("second")
        .replace("{push: dee-push}", "{push: dee-push, help: dee-push}")
        + "\n- {name: second, on_call: {schedule: web, via: help}}";
    let (mut recording, page) =
        (Recording::on_monday(MAIN, &extensions), Recording::page_of(&DISK));
    let text = recording.fire(&DISK).at(60).read(&page);
    assert_has(&text, "Next: dee (on call) via dee-push at 06:02.");
    assert_eq!(text.matches("will be notified at 06:02").count(), 1, "{text}");
    let text = recording.at(200).read(&page);
    assert_has(&text, "dee (on call), paged 06:02, no answer");
    assert_has(&text, "06:02dee (on call) was notified via dee-push");
}

#[test]
fn history_has_the_colleague_whom_an_entry_has_paged_and_a_page_names_their_successor() {
    let extensions = with_contact_list("second")
        .replace("{push: dee-push}", "{push: dee-push, help: dee-push}")
        .replace("{push: lea-push}", "{push: lea-push, help: lea-push}")
        + "\n- {name: second, on_call: {schedule: web, via: help}}";
    let mut recording = Recording::on_monday(MAIN, &extensions);
    let taken = json!({"schedule": "web", "person": "lea", "createdBy": "lea",
        "startsAt": "2026-01-05T06:01:30Z", "endsAt": "2026-01-05T07:00:00Z"});
    recording.fire(&DISK).at(60).post_json("/api/v2/overrides", &taken);
    assert_has(
        &recording.read(&Recording::page_of(&DISK)),
        "lea (on call)will be notified at 06:02",
    );
    recording.at(200);
    let history = recording.history();
    let mut sent = history.events().iter().filter_map(|event| match event.kind {
        EventKind::Notification(id) => history.duty(history.notification(id))?.person.clone(),
        _ => None,
    });
    assert_eq!([sent.next(), sent.next()], ["ann", "lea"].map(|name| Some(name.into())));
}

#[test]
fn a_colleagues_address_in_a_contact_list_is_shown_as_theirs() {
    let extensions = with_contact_list("bob/sms").replace(
        "people:\n",
        "channels: [{name: sms, log_configs: [{}]}]\npeople:\n- {name: bob, addresses: {sms: b}}\n",
    );
    let (mut recording, page) =
        (Recording::on_monday(MAIN, &extensions), Recording::page_of(&DISK));
    let text = recording.fire(&DISK).at(60).read(&page);
    assert_has(&text, "Next: bob via bob/sms at 06:02.");
    assert_has(&text, "bobwill be notified at 06:02");
    let text = recording.at(200).read(&page);
    assert_has(&text, "bob, paged 06:02, no answer");
    assert_has(&text, "bobnotified at 06:02");
    assert_has(&text, "06:02bob was notified via bob/sms");
    assert_has(&recording.get("/", ""), "<bdi>bob</bdi>");

    // Both are woken if the colleague is first in the list, and the person with them.
    let at_once =
        extensions.replace("[ann-push, {after: 2m, receiver: bob/sms}]", "[bob/sms, ann-push]");
    let text = Recording::on_monday(MAIN, &at_once).read("/page");
    assert_has(&text, "db-dutywakes ann (on call) and bob");
}
