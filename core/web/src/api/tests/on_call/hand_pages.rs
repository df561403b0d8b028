//! Pages by hand, in the API and in the web UI.

use super::*;

const PAGES: &str = "/api/v2/pages";
const ORIGINAL: &str = "/acknowledge?filter=alertname%3DSlow";

/// ann's channel is `phone`, so a page to `duty` or `phone` reaches her.
const PEOPLE: &str = "
people: [{name: ann, via: {push: phone}}]
schedules:
- {name: db, location: UTC, fallback: chat,
   rotations: [{from: '2020-01-06T09:00', every: 1w, people: [ann]}]}
receivers: [{name: duty, on_call: {schedule: db, via: push}}]
escalations: [{receiver: duty, steps: [{after: 15m, receiver: lead}]}]
";

impl Server {
    /// Posts a request that must succeed, and returns its response.
    fn create(&mut self, target: &str, body: &Value) -> Value {
        let response = self.post(target, body);
        assert_eq!(response.status, 200, "{}", text(&response));
        serde_json::from_slice(&response.body).expect("JSON")
    }

    /// Pages `duty` with a copy of `Slow`, and returns the link to the form of that page.
    fn page_for_slow(&mut self) -> String {
        let matchers = [equal("alertname", "Slow")];
        let body =
            json!({"matchers": matchers, "createdBy": "sam", "comment": "<b>", "receiver": "duty"});
        let created = self.create("/api/v2/escalations", &body);
        self.play_until(3);
        let id = created["escalationID"].as_str().expect("an ID");
        format!("/acknowledge?filter=campana_page%3D{id}")
    }

    /// Submits a form, and returns the text of the page to which that leads.
    fn follow(&mut self, target: &str, body: &str) -> String {
        let response = self.submit(target, OWN, body);
        assert_eq!(response.status, 303, "{}", text(&response));
        self.read(value(&response, "Location").expect("a redirect"))
    }

    fn page_state(&mut self) -> Value {
        self.json(PAGES)[0]["status"]["state"].take()
    }
}

fn request(summary: &str) -> Value {
    json!({"receiver": "duty", "summary": summary, "createdBy": "sam"})
}

#[test]
fn a_page_is_created_listed_and_resolved() {
    let mut server = Server::start_with(PEOPLE);
    let created = server.create(PAGES, &request("No checkout"));
    let id = created["pageID"].as_str().expect("an ID");
    assert_eq!(created, json!({"pageID": id, "receiver": "duty", "person": "ann"}));
    let alert = server.json("/api/v2/alerts?filter=alertname=Page")[0]["fingerprint"].take();
    let listed = json!({
        "id": id, "receiver": "duty", "person": "ann", "summary": "No checkout", "createdBy": "sam",
        "startsAt": "2027-01-15T08:02:00.000Z", "status": {"state": "unanswered"}, "alerts": [alert],
    });
    assert_eq!(server.json(PAGES), json!([listed]));
    server.play_until(3);
    server.create(PAGES, &request("Newer"));
    assert_eq!(server.json(PAGES)[1], listed);
    let mut delete =
        |id: &str| server.send(&head("DELETE", &format!("{PAGES}/{id}"), &[]), "").status;
    assert_eq!([delete(id), delete(id), delete("unknown")], [200, 200, 404]);
    assert_eq!(server.json(PAGES).as_array().map(Vec::len), Some(1));
}

#[test]
fn an_invalid_page_is_refused_with_the_reason() {
    let mut server = Server::start_with(PEOPLE);
    let with = |name: &str, value: Value| {
        let mut body = request("Help");
        body[name] = value;
        body.to_string()
    };
    for (body, status, reason) in [
        (String::new(), 422, "page in body is required"),
        (with("receiver", Value::Null), 422, "receiver in body is required"),
        (with("receiver", "dutty".into()), 400, "the nearest name is \\\"duty"),
        (with("summary", " ".into()), 400, "needs a summary"),
        (with("summary", 1.into()), 400, "of type string"),
        (with("summary", "é".repeat(1001).into()), 400, "1001 characters"),
        (with("createdBy", "".into()), 400, "needs an author"),
        (with("created_by", "sam".into()), 400, "valid fields: createdBy, receiver, summary"),
        (with("summary", "Help".into()) + "{}", 400, "text follows"),
    ] {
        let response = server.send(&head("POST", PAGES, &[JSON, ("Content-Length", "1")]), &body);
        assert!(response.status == status && text(&response).contains(reason), "{response:?}");
    }
    assert_eq!(server.json(PAGES), json!([]));
}

#[test]
fn the_form_says_whom_it_wakes_and_pages_once() {
    let mut server = Server::start_with(PEOPLE);
    let choices = server.read("/page");
    assert!(choices.contains("dutywakes ann (on call), then lead after 15m"), "{choices}");
    assert!(choices.contains("chatnotifies by log"), "{choices}");
    let form = server.form("/page") + "&summary=%3Cb%3EHelp";
    let refused = server.submit("/page", OWN, &form);
    assert_eq!(text(&refused), "Nobody was paged: choose a receiver.\n");

    let form = form + "&receiver=duty";
    let alert = server.follow("/page", &form);
    assert!(alert.contains("&lt;b&gt;Help") && alert.contains("from ann to duty"), "{alert}");
    assert!(alert.contains("Resolve…") && alert.contains("no route, silence"), "{alert}");
    assert!(!alert.contains("Silence 1h") && !alert.contains("Silence…"), "{alert}");
    server.play_until(10);
    server.follow("/page", &form);
    assert_eq!(server.json(PAGES).as_array().map(Vec::len), Some(1));

    let id = server.json(PAGES)[0]["id"].as_str().expect("an ID").to_owned();
    let ended = server.follow(&format!("/page?id={id}"), &format!("resolve={id}"));
    assert!(ended.contains("Resolved at 08:10 by hand."), "{ended}");
    server.follow("/page", &form);
    assert_eq!(server.json(PAGES), json!([]));
}

#[test]
fn the_form_of_an_original_leaves_its_page_open() {
    let mut server = Server::start_with(PEOPLE);
    let own = server.page_for_slow();
    // The form's author is ann, whom the page has reached.
    let form = server.form(ORIGINAL);
    let outcome = server.follow(ORIGINAL, &form);
    assert!(outcome.contains("1 alert. The page to duty is still open."), "{outcome}");
    assert_eq!(server.page_state(), "unanswered");

    let form = server.form(&own);
    assert!(form.contains("matchers={campana_page=%22"), "{form}");
    server.follow(&own, &form);
    assert_eq!(server.page_state(), "answered");
    let copy = server.json(PAGES)[0]["alerts"][0].take();
    let alert = server.read(&format!("/alerts/{}", copy.as_str().expect("a fingerprint")));
    assert!(alert.contains("It is answered, and pages again if its alert outlasts"), "{alert}");
    assert!(alert.contains("Next: ann (on call) at 09:03"), "{alert}");
    assert!(!alert.contains("of its end"), "{alert}");
}

#[test]
fn a_page_and_its_original_are_unacknowledged_separately() {
    for ends_page in [false, true] {
        let mut server = Server::start_with(PEOPLE);
        let own = server.page_for_slow();
        let body = json!({"matchers": [equal("alertname", "Slow")], "createdBy": "ann"});
        let id = server.create(LIST, &body)["acknowledgementID"].take();
        assert_eq!(server.page_state(), "answered");
        assert!(!server.get("/?open=all").contains("<span>Unacknowledge"));
        let link = if ends_page { &own } else { ORIGINAL };
        let form = format!("{}&expire={}", server.form(link), id.as_str().expect("an ID"));
        server.follow(link, &form);
        assert_eq!(server.page_state() == "unanswered", ends_page);
        assert_eq!(server.read(ORIGINAL).contains("Acknowledged by ann"), ends_page);
    }
}

#[test]
fn a_request_that_passes_a_page_over_names_it() {
    let mut server = Server::start_with(PEOPLE);
    server.page_for_slow();
    let body = json!({"matchers": [equal("alertname", "Slow")], "createdBy": "sam"});
    assert_eq!(server.create(LIST, &body)["openPages"], json!([server.json(PAGES)[0]["id"]]));
}

#[test]
fn a_page_has_its_own_row_and_no_part_in_a_silence() {
    let mut server = Server::start_with(PEOPLE);
    server.page_for_slow();
    for rows in ["problem", "name", "labels&group=instance"] {
        let list = format!("/?filter=alertname%3DSlow&rows={rows}");
        let (html, text) = (server.get(&list), server.read(&list));
        assert_eq!(html.matches("<li class=\"row\"").count(), 2, "{rows}");
        assert!(text.contains("Page from sam to duty: “&lt;b&gt;”"), "{text}");
        assert!(text.contains("unanswered page from sam to duty"), "{text}");
        assert_eq!(html.matches("/silences/new?filter").count(), 1, "{rows}");
        assert_eq!(text.matches("Resolve…").count(), 1, "{rows}");
    }
    let preview = server.read("/silences/new?filter=alertname%3DSlow");
    assert!(preview.contains("Silences 1 alert now"), "{preview}");
}

#[test]
fn the_form_that_escalates_to_a_receiver_keeps_the_acknowledgement() {
    let mut server = Server::start_with(PEOPLE);
    server.acknowledge("alertname", "Slow");
    let link = format!("{ORIGINAL}&action=escalate&to=duty");
    assert!(server.read(&link).contains("Page ann (on call) now"));
    let form = server.form(&link);
    let outcome = server.follow(&link, &form);
    for part in [
        "You paged ann (on call).",
        "Page from ann to duty at 08:02, unanswered",
        "Acknowledged by",
    ] {
        assert!(outcome.contains(part), "{part}: {outcome}");
    }
}

#[test]
fn a_filter_that_matches_only_pages_leads_to_them() {
    let mut server = Server::start_with(PEOPLE);
    server.create(PAGES, &request("Help"));
    let page = server.read("/acknowledge?filter=alertname%3DPage");
    assert!(page.contains("Only pages by hand match, and they are still open."), "{page}");
}

#[test]
fn a_paged_receiver_is_not_reported_as_unused() {
    let mut server = Server::start_with(PEOPLE);
    let warning = "No route uses receiver duty";
    assert!(server.read("/").contains(warning));
    server.create(PAGES, &request("Help"));
    assert!(!server.read("/").contains(warning));
}
