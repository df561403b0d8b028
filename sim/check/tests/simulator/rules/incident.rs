//! One incident from the first notification to a missing heartbeat, in a cluster of three
//! (docs/ON-CALL.md). The process test `incident` plays it with real servers.

use campana_config::join_extensions;

use super::{Test, config};

const EXTENSIONS: &str = "
receivers:
- {name: phone, webhook_configs: [{url: 'http://phone/'}]}
- {name: lead, webhook_configs: [{url: 'http://lead/'}]}
escalations:
- receiver: team
  matchers: [alertname=A]
  steps: [{after: 15m, receiver: phone}, {after: 45m, receiver: lead}]
heartbeats:
- {name: prometheus, matchers: [alertname=Watchdog], timeout: 5m, labels: {instance: p}}
";

const MINUTE: f64 = 60.0;

#[test]
fn an_incident_escalates_once_stops_at_the_acknowledgement_and_resolves() {
    let route = "group_interval: 1m, routes: [{matchers: [alertname=Watchdog], receiver: nobody}]";
    let main = config(route, "- name: nobody\n");
    let joined = join_extensions(main.as_bytes(), "extensions.yml", EXTENSIONS.as_bytes());
    let mut test = Test::new(3, &String::from_utf8(joined).expect("UTF-8"), &[]);
    // Prometheus posts to every running member once a minute, and stops after 70 minutes.
    for minute in 0..=70 {
        let now = f64::from(minute) * MINUTE;
        test.until(now);
        match minute {
            5 => test.kill(0),
            20 => _ = test.acknowledge(2, "8h"),
            _ => {}
        }
        for member in usize::from(minute >= 5)..3 {
            test.post(member, "Watchdog/p", 0.0, now + 4.0 * MINUTE);
            let ends = if minute < 60 { now + 4.0 * MINUTE } else { 60.0 * MINUTE };
            test.post(member, "A/a", 0.0, ends);
        }
    }
    test.until(120.0 * MINUTE);
    test.assert_delivered("pager", &[(1, "+A/a"), (3601, "-A/a"), (4501, "+HeartbeatMissing/p")]);
    test.assert_delivered("phone", &[(901, "+A/a"), (3601, "-A/a")]);
    test.assert_delivered("lead", &[]);
}
