//! The time zone `Local` is the host's: in time intervals, in templates, after a reload, and in a
//! replay on another host.

use std::{
    fs,
    path::Path,
    thread,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use campana_core::simulation::compare::REPLAY_TOLERANCE;
use campana_tests::{
    drivers::{Ctl, Launcher, Output, Program},
    sink::Sink,
};
use serde_json::{Value, json};

campana_tests::on_both! {
    intervals_templates_and_replays_use_the_zone_of_the_server,
    an_unknown_zone_is_logged,
}

fn start(executable: &Path, directory: &Path, zone: &str, config: &Value) -> Program {
    Launcher::new(executable, directory).config(&config.to_string()).env("TZ", zone).start()
}

fn in_zone(directory: &Path, zone: &str, args: &[&str]) -> String {
    Output::of(Ctl::new(directory).command(args).env("TZ", zone)).success()
}

fn intervals_templates_and_replays_use_the_zone_of_the_server(executable: &Path) {
    let directory = campana_tests::tempdir();
    let sink = Sink::open().expect("a port");
    // This hour and the next in Tokyo, which do not include the current time in UTC.
    let hour = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970").as_secs() / 3600;
    let times = [(hour + 9) % 24, (hour + 10) % 24].map(|hour| {
        json!({"start_time": format!("{hour:02}:00"), "end_time": format!("{:02}:00", hour + 1)})
    });
    let config = json!({
        "route": {
            "receiver": "a", "group_by": ["alertname"], "group_wait": "1s",
            "routes": [{"active_time_intervals": ["shift"]}],
        },
        "time_intervals": [
            {"name": "shift", "time_intervals": [{"location": "Local", "times": times}]},
        ],
        "receivers": [{"name": "a", "webhook_configs": [{
            "url": sink.url() + "/{{ (index .Alerts 0).StartsAt.Local.Format `MST` }}",
        }]}],
    });
    let mut server = start(executable, directory.path(), "Asia/Tokyo", &config);
    // A replay does not compare notifications this close to either end of the recording.
    thread::sleep(REPLAY_TOLERANCE);
    for (count, name) in [(1, "BeforeReload"), (2, "AfterReload")] {
        let alerts = json!([{"labels": {"alertname": name}}]).to_string();
        let response = server.request("POST", "/api/v2/alerts", alerts.as_bytes());
        assert_eq!(response.expect("a response").status, 200);
        let has_arrived = (0..400).any(|_| {
            thread::sleep(Duration::from_millis(50));
            sink.count() == count
        });
        assert!(has_arrived, "{name}: {:#?}", server.log());
        assert_eq!(server.request("POST", "/-/reload", b"").expect("a response").status, 200);
    }
    assert!(sink.received().iter().all(|request| request.line.contains("/JST")));
    thread::sleep(REPLAY_TOLERANCE);
    assert_eq!(server.stop(), Ok(0));
    let replayed = in_zone(directory.path(), "UTC", &["replay", "--history=data"]);
    assert!(replayed.starts_with("2 notifications in history, 2 identical"), "{replayed}");

    // Another host reads the history in the zone of the server.
    let mut wider = config;
    wider["route"]["routes"]
        .as_array_mut()
        .expect("a list")
        .insert(0, json!({"receiver": "b", "active_time_intervals": ["shift"], "continue": true}));
    let other = json!({"name": "b", "log_configs": [{}]});
    wider["receivers"].as_array_mut().expect("a list").push(other);
    fs::write(directory.path().join("new.yml"), wider.to_string()).expect("a file");
    let compared = in_zone(directory.path(), "UTC", &["what-if", "new.yml", "--history=data"]);
    assert!(compared.contains("notifies b after 1s") && !compared.contains("mutes"), "{compared}");
    let test = in_zone(directory.path(), "UTC", &["history", "test", "--history=data"]);
    assert!(test.contains("timezone: Asia/Tokyo") && test.contains("receiver: a"), "{test}");
    fs::write(directory.path().join("test.yml"), test).expect("a file");
    in_zone(directory.path(), "UTC", &["test", "test.yml"]);
}

#[test]
fn tests_use_the_zone_of_the_host_unless_they_name_one() {
    let directory = campana_tests::tempdir();
    // A test begins at 00:00 UTC, which is 09:00 in Tokyo.
    let times = json!([{"start_time": "10:00", "end_time": "11:00"}]);
    let config = json!({
        "route": {"receiver": "a", "routes": [{"active_time_intervals": ["shift"]}]},
        "time_intervals": [
            {"name": "shift", "time_intervals": [{"location": "Local", "times": times}]},
        ],
        "receivers": [{"name": "a", "log_configs": [{}]}],
    });
    let test = |hours: u32| {
        let between = [format!("{hours}h"), format!("{hours}h5m")];
        let expect = json!([{"between": between, "receiver": "a", "firing": "A"}]);
        json!({"events": [{"post": "A"}], "expect": expect})
    };
    let mut in_berlin = test(9);
    in_berlin["timezone"] = "Europe/Berlin".into();
    for file in [
        json!({"config": config, "tests": [test(1), in_berlin]}),
        json!({"config": config, "timezone": "UTC", "tests": [test(10), in_berlin]}),
    ] {
        fs::write(directory.path().join("test.yml"), file.to_string()).expect("a file");
        in_zone(directory.path(), "Asia/Tokyo", &["test", "test.yml"]);
    }
}

fn an_unknown_zone_is_logged(executable: &Path) {
    let directory = campana_tests::tempdir();
    let config = json!({"route": {"receiver": "a"}, "receivers": [{"name": "a"}]});
    let log = start(executable, directory.path(), "Europe/Atlantis", &config).log().concat();
    assert!(log.contains("Unknown local time zone") && log.contains("Europe/Atlantis"), "{log}");
}

#[test]
fn every_form_of_tz_is_read() {
    let directory = campana_tests::tempdir();
    let file = directory.path().join("localtime");
    fs::write(&file, "TZif2\0\nJST-9\n").expect("a file");
    let text = "--template.text={{ now.Format `-0700` }} {{ now.UTC.Local.Format `MST` }} \
                {{ now.UTC | tz `Local` | date `MST` }}";
    let render = ["template", "render", "--template.glob=*.tmpl", text];
    for zone in ["Asia/Tokyo", ":Asia/Tokyo", "JST-9", &format!(":{}", file.display())] {
        assert_eq!(in_zone(directory.path(), zone, &render), "+0900 JST JST", "{zone}");
    }
    assert_eq!(in_zone(directory.path(), "", &render), "+0000 UTC UTC");
}
