//! Arguments and files that amtool accepts.

use std::fs;

use campana_tests::drivers::{Program, built_program};
use serde_json::{Value, json};

use super::Workdir;

fn serve(workdir: &Workdir) -> (Program, String) {
    let server = workdir.serve(&built_program("campana"), "small.yml");
    let flag = format!("--alertmanager.url={}", server.url());
    (server, flag)
}

/// Runs a command that must succeed, and returns its output.
fn run(workdir: &Workdir, args: &[&str], input: &str) -> String {
    let result = workdir.run(&workdir.ours, args, input);
    assert_eq!(result.code, 0, "{args:?}: {result:?}");
    result.out
}

#[test]
fn amtool_takes_a_first_argument_that_is_not_a_matcher_as_the_alert_name() {
    let workdir = Workdir::new();
    let (_server, url) = serve(&workdir);
    for name in ["{alertname=x}", "{a=b,c=d}", "=x", "a=\"b"] {
        let annotation = r#"--annotation="a b" = "c\nd""#;
        run(
            &workdir,
            &[&url, "alert", "add", name, annotation, "--end=2200-01-02 03:04:05 +0100"],
            "",
        );
        let found = run(&workdir, &[&url, "alert", "query", "-o", "json", name], "");
        let found: Vec<Value> = serde_json::from_str(&found).expect("JSON");
        let [alert] = &found[..] else { panic!("{name}: {found:?}") };
        assert_eq!(alert["labels"], json!({"alertname": name}));
        assert_eq!(alert["annotations"], json!({"a b": "c\nd"}));
        assert_eq!(alert["endsAt"], "2200-01-02T03:04:05.000+01:00");
    }
}

#[test]
fn imported_silences_may_have_nulls_and_any_case() {
    let workdir = Workdir::new();
    let (_server, url) = serve(&workdir);
    let export = json!([{
        "id": null, "status": null, "annotations": {"Ticket": null},
        "Matchers": [{"name": "a", "value": "b", "isRegex": false, "isEqual": null}],
        "StartsAt": "2020-01-01T00:00:00Z", "endsAt": "2200-01-01T00:00:00Z",
        "createdBy": "me", "comment": "why",
    }]);
    run(&workdir, &[&url, "silence", "import"], &format!("{export}\nnull\n{export}\n"));
    let found = run(&workdir, &[&url, "silence", "query", "-o", "json"], "");
    let found: Vec<Value> = serde_json::from_str(&found).expect("JSON");
    assert_eq!(found.len(), 2);
    let matcher = json!({"name": "a", "value": "b", "isRegex": false, "isEqual": true});
    assert_eq!(found[0]["matchers"], json!([matcher]));
    assert_eq!(found[0]["annotations"], json!({"Ticket": ""}));
}

#[test]
fn template_data_may_have_nulls_and_any_case() {
    let workdir = Workdir::new();
    let data = r#"{"Receiver":"r","status":null,"alerts":[null,{"Labels":{"A":null,"b":"c"}}]}"#;
    fs::write(workdir.directory.path().join("nulls.json"), data).expect("a file");
    let text = "--template.text={{ .Receiver }} {{ (index .Alerts 1).Labels.Names }}";
    let render = ["template", "render", "--template.glob=a.tmpl", text];
    assert_eq!(
        run(&workdir, &[&render[..], &["--template.data=nulls.json"]].concat(), ""),
        "r [A b]"
    );
    let result = workdir.ours(&[&render[..], &["--template.data=baddata.json"]].concat());
    assert!(
        result.err.contains("baddata.json: ") && result.err.contains("line 1 column"),
        "{result:?}"
    );
}
