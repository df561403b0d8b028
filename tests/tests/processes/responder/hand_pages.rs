//! Who may create, answer and resolve a page by hand.

use campana_tests::cluster::SETTLE_TIMEOUT;
use serde_json::{Value, json};

use super::team::{EXTENSIONS, Team, selecting, text_of};

/// sam and sue are in support. cem is neither on call nor in the team of any alert.
const ACCESS: &str = "
access:
  proxy: {from: [127.0.0.1/32], user_header: User}
  anonymous: [health, post, read]
  grants:
  - {users: [sam, sue], may: [page]}
  - {users: [cem], may: [acknowledge], scope: {team: [mail]}}
";

fn start() -> Team {
    Team::start_with(&[EXTENSIONS, ACCESS].concat())
}

fn request(summary: &str) -> Value {
    json!({"receiver": "duty", "summary": summary, "createdBy": "forged"})
}

impl Team {
    /// Pages `duty` as sam, and returns the page's ID.
    fn page(&self, summary: &str) -> String {
        let (status, created) = self.send_as("sam", "POST", "pages", &request(summary));
        assert_eq!((status, &created["person"]), (200, &json!("ann")), "{created}");
        created["pageID"].as_str().expect("an ID").to_owned()
    }

    fn open_pages(&self) -> Value {
        self.send_as("sam", "GET", "pages", &Value::Null).1
    }
}

#[test]
fn the_permission_page_allows_creating_pages_and_resolving_ones_own() {
    let team = start();
    assert_eq!(team.send_as("cem", "POST", "pages", &request("Help")).0, 403);
    for path in ["/", "/on-call", "/page"] {
        let offers = |user| team.html(user, path).contains("=\"/page\"");
        assert_eq!([offers("sam"), offers("cem")], [true, false], "{path}");
    }
    let [first, second] = ["First", "Second"].map(|summary| team.page(summary));
    assert_eq!(team.open_pages()[0]["createdBy"], "sam");
    assert_eq!(
        team.send_as("sam", "POST", "acknowledgements", &selecting("campana_page", &first)).0,
        403
    );
    let offers = |user| team.html(user, &format!("/page?id={first}")).contains("name=\"resolve\"");
    assert_eq!(["sam", "sue", "cem"].map(offers), [true, false, true]);

    let resolve =
        |user, id: &str| team.send_as(user, "DELETE", &format!("pages/{id}"), &Value::Null).0;
    assert_eq!([resolve("sue", &first), resolve("nobody", &first)], [403, 403]);
    assert_eq!([resolve("sam", &first), resolve("cem", &second)], [200, 200]);
    assert_eq!(team.open_pages(), json!([]));
    assert!(team.server.wait_log("page.resolve", SETTLE_TIMEOUT));
    let log = team.server.log();
    for action in ["page.create", "page.resolve"] {
        let parts = [action, "user=sam", &first];
        assert!(log.iter().any(|line| parts.iter().all(|part| line.contains(part))), "{log:#?}");
    }
}

#[test]
fn a_user_of_any_scope_answers_a_page_by_its_label() {
    let team = start();
    let id = team.page("Help");
    let acknowledge =
        |name, value| team.send_as("cem", "POST", "acknowledgements", &selecting(name, value));
    assert_eq!(acknowledge("alertname", "Page").0, 403);
    let form = team.html("cem", &format!("/acknowledge?alert={}", team.fingerprint("Page")));
    assert!(form.contains(&format!("value=\"{{campana_page=&quot;{id}&quot;}}\"")), "{form}");
    assert!(text_of(&form).contains("Acknowledge 1 alert"), "{form}");

    let (status, created) = acknowledge("campana_page", &id);
    assert_eq!((status, &team.open_pages()[0]["status"]["state"]), (200, &json!("answered")));
    let own = format!("acknowledgements/{}", created["acknowledgementID"].as_str().expect("an ID"));
    assert_eq!(team.send_as("cem", "DELETE", &own, &Value::Null).0, 200);
    assert_eq!(team.open_pages()[0]["status"]["state"], "unanswered");
}

#[test]
fn a_posted_alert_neither_imitates_nor_ends_a_page() {
    let team = start();
    let id = team.page("Help");
    let alerts = || team.send_as("sam", "GET", "alerts?filter=alertname=Page", &Value::Null).1;
    let labels = alerts()[0]["labels"].take();
    team.post("alerts", &json!([{"labels": labels, "endsAt": "2020-01-01T00:00:00Z"}]));
    assert_eq!(alerts()[0]["labels"], labels);
    team.post("alerts", &json!([{"labels": labels}]));
    let posted = format!("alerts?filter=exported_campana_page={id}");
    let (_, posted) = team.send_as("sam", "GET", &posted, &Value::Null);
    assert_eq!(
        posted[0]["labels"],
        json!({"alertname": "Page", "severity": "critical", "exported_campana_page": id})
    );
    assert_eq!(team.open_pages().as_array().map(Vec::len), Some(1));
}
