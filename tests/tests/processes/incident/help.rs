//! A call for help that passes from the person on call to the backup, and on to the lead.

use std::{fs, io::Write as _, thread};

use campana_core::time::rfc3339::utc_millis;
use campana_host::clock;
use campana_tests::{
    cluster::{Member, PEER_TIMEOUT, SETTLE_TIMEOUT, wait, wait_ready},
    drivers::built_program,
    sink::Sink,
};
use rustix::process::Signal;
use serde_json::json;

use super::{got, prometheus_for, start, start_browser, wait_for_browser, write_rules};

/// No step falls due by itself while the test runs.
const EXTENSIONS: &str = "
people: [{name: ann, via: {push: ann}}, {name: bob, via: {push: bob}}]
schedules:
- {name: db, location: UTC, fallback: lead,
   rotations: [{from: 'FROM', every: 1w, people: [ann, bob]}]}
receivers:
- {name: duty, on_call: {schedule: db, via: push}}
- {name: backup, on_call: {schedule: db, via: push, next: true}}
escalations:
- {receiver: duty, steps: [{after: 15m, receiver: backup}, {after: 45m, receiver: lead}]}
";

#[test]
#[ignore = "needs Prometheus, Chromium and Node.js"]
fn a_call_for_help_reaches_the_backup_and_then_the_lead_once() {
    let directory = campana_tests::tempdir();
    let directory = directory.path();
    let [ann, bob, lead] = [(); 3].map(|()| Sink::open().expect("a sink"));
    let phone = |name, sink: &Sink| json!({"name": name, "webhook_configs": [{"url": sink.url()}]});
    let config = json!({
        "route": {
            "receiver": "nobody", "group_by": ["alertname"],
            "group_wait": "1s", "group_interval": "2s",
            "routes": [{"receiver": "duty", "matchers": ["severity=page"]}],
        },
        "receivers": [
            {"name": "nobody"}, {"name": "duty"},
            phone("ann", &ann), phone("bob", &bob), phone("lead", &lead),
        ],
    });
    let (config, file) = (config.to_string(), directory.join("extensions.yml"));
    fs::write(&file, EXTENSIONS.replace("FROM", &utc_millis(clock::wall())[..16]))
        .expect("the directory is ours");
    let flag = format!("--config.extensions-file={}", file.display());
    let (smol, std) = (built_program("campana"), built_program("campana-std"));
    let a = start(&smol, "a", &config, &[], &[&flag]);
    let b = start(&std, "b", &config, &[&a], &[&flag]);
    let c = start(&smol, "c", &config, &[&a], &[&flag]);
    let all = [&a, &b, &c];
    let prometheus = prometheus_for(directory, &all);
    let mut browser = start_browser("help.mjs", &c);
    let mut input = browser.stdin.take().expect("piped");
    let mut act = |action: &str, at: &Member| {
        writeln!(input, "{action} {}", at.program.url()).expect("the browser runs");
        wait_for_browser(&mut browser);
    };
    let until = |what: &str, holds: &dyn Fn() -> bool| wait(what, &all, SETTLE_TIMEOUT, holds);
    wait_ready(&all);
    until("Prometheus posts", &|| b.json("/api/v2/alerts") != json!([]));

    write_rules(directory, true);
    prometheus.signal(Signal::HUP);
    until("the person on call is paged", &|| ann.count() > 0);
    act("ann escalate", &c);
    until("the backup is paged", &|| bob.count() > 0);
    act("bob acknowledge", &b);
    until("the acknowledgement is gossiped", &|| {
        all.iter().all(|it| it.json("/api/v2/acknowledgements")[0]["createdBy"] == "bob")
    });
    act("bob escalate", &a);
    drop(input);
    assert!(browser.wait().expect("node ends").success(), "the browser failed");
    until("somebody is paged", &|| bob.count() + lead.count() > 1);
    // The last member would send a duplicate after two peer timeouts.
    thread::sleep(3 * PEER_TIMEOUT);
    let logs = all.map(|it| it.program.log().join("\n"));
    eprintln!("{}", logs.join("\n\n"));
    assert_eq!([&ann, &bob, &lead].map(got), [["firing DatabaseDown"]; 3]);
}
