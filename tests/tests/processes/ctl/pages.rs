//! The commands `page add`, `query` and `resolve`, and what other commands say of pages.

use std::{fs, path::Path, time::Duration};

use campana_tests::drivers::{Ctl, Launcher};
use serde_json::Value;

campana_tests::on_both! {
    a_page_is_added_listed_and_resolved,
    a_request_that_passes_over_a_page_says_how_to_name_it,
}

const CONFIG: &str = "
route: {receiver: chat, group_wait: 0s}
receivers:
- {name: chat, log_configs: [{}]}
- {name: ann-phone, log_configs: [{}]}
- name: owner
  email_configs: [{to: '{{ .CommonLabels.owner }}', from: a@h.example, smarthost: '127.0.0.1:1'}]
";
const EXTENSIONS: &str = "
people: [{name: ann, via: {phone: ann-phone}}]
schedules:
- {name: db, location: UTC, fallback: chat, rotations: [{from: 2020-01-06, every: 1w, people: [ann]}]}
receivers: [{name: db-duty, on_call: {schedule: db, via: phone}}]
escalations: [{receiver: chat, steps: [{after: 1h, receiver: ann-phone}]}]
";

fn launcher(executable: &Path, home: &Path) -> Launcher {
    fs::write(home.join("e.yml"), EXTENSIONS).expect("the directory is writable");
    let flags = ["--config.extensions-file=e.yml", "--dispatch.warm-up=0s"];
    Launcher::new(executable, home).config(CONFIG).flags(flags)
}

fn a_page_is_added_listed_and_resolved(executable: &Path) {
    let directory = campana_tests::tempdir();
    let server = launcher(executable, directory.path()).start();
    let client = Ctl::new(directory.path()).server(&server.url());
    let add = ["page", "add", "db-duty", "Checkout\x07", "fails", "--author=sam"];
    let added = client.run(&add);
    assert!(added.err.ends_with("Paged ann (db-duty).\n"), "{}", added.err);
    let id = added.success().trim_end().to_owned();
    assert!(server.wait_log("Paged by sam: Checkout fails.", Duration::from_secs(60)));
    let json = |words: &[&str]| -> Value {
        client.run(&[words, &["-o", "json"]].concat()).success().parse().expect("it is JSON")
    };
    assert_eq!(json(&add)["pageID"], *id);

    let listed = &json(&["page", "query"])[0];
    assert_eq!(
        (&listed["id"], &listed["summary"]),
        (&id.clone().into(), &"Checkout\x07 fails".into())
    );
    let table = client.run(&["page"]).success();
    for cell in [&*id, "db-duty", " ann ", " sam ", " unanswered ", "Checkout␣ fails"] {
        assert!(table.contains(cell), "{cell}: {table}");
    }
    let fingerprint = listed["alerts"][0].as_str().expect("the page has an alert");
    assert!(client.run(&["page", "query", "-o", "extended"]).success().contains(fingerprint));
    assert_eq!(client.run(&["page", "query", "-q"]).success(), format!("{id}\n"));

    for _ in 0..2 {
        client.run(&["page", "resolve", &id]).success();
    }
    assert_eq!(client.run(&["page", "query", "-q"]).success(), "");
    for (words, error) in [
        (&["add"][..], "no receiver specified"),
        (&["add", "db-duty"], "needs a summary"),
        (&["add", "db-dutty", "x"], "the nearest name is"),
        (&["add", "owner", "x"], "its destination would be empty"),
        (&["resolve"], "no page IDs specified"),
        (&["resolve", "nope"], "page nope does not exist"),
    ] {
        let failure = client.run(&[&["page"], words].concat()).failure();
        assert!(failure.contains(error), "{words:?}: {failure}");
    }
}

fn a_request_that_passes_over_a_page_says_how_to_name_it(executable: &Path) {
    let directory = campana_tests::tempdir();
    let server = launcher(executable, directory.path()).start();
    let client = Ctl::new(directory.path()).server(&server.url());
    client.run(&["alert", "add", "Down"]).success();
    let paged = client.run(&["alert", "escalate", "Down", "--to=db-duty", "--author=fay"]);
    let id = client.run(&["page", "query", "-q"]).success().trim_end().to_owned();
    assert!(paged.err.ends_with(&format!("The page has the ID {id}.\n")), "{}", paged.err);
    assert_eq!(paged.success(), "Escalated 1 alert to ann (db-duty).\n");

    let matcher = format!("campana_page=\"{id}\"");
    for (command, verb) in [(["ack", "add"], "acknowledge"), (["alert", "escalate"], "escalate")] {
        let output = client.run(&[&command[..], &["Down", "--author=fay", "-c", "x"]].concat());
        let warning = format!("page {id} is still open; to {verb} it, add the matcher '{matcher}'");
        assert!(output.code == 0 && output.err.contains(&warning), "{}", output.err);
    }
    let answer = client.run(&["ack", "add", &matcher, "--author=kim", "-c", "x"]);
    assert!(answer.code == 0 && !answer.err.contains("still open"), "{}", answer.err);
    assert!(client.run(&["page", "query"]).success().contains(" answered "));
}

#[test]
fn a_sample_alert_with_the_label_of_pages_is_routed_like_its_post() {
    let directory = campana_tests::tempdir();
    let config = CONFIG.replace("0s}", "0s, routes: [{matchers: [a=b], receiver: ann-phone}]}");
    fs::write(directory.path().join("c.yml"), config).expect("the directory is writable");
    let run = |command: &[&str]| {
        let words = [command, &["--config.file=c.yml", "a=b", "campana_page=x"]].concat();
        Ctl::new(directory.path()).run(&words).success()
    };
    assert_eq!(run(&["config", "routes", "test"]), "ann-phone\n");
    assert!(run(&["timeline", "--for=1m"]).contains("log[0] sends firing"));
}
