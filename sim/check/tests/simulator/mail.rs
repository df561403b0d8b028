//! Email on virtual time: sent once, retried after a rejection, and timed out if the server hangs.

use std::time::Duration;

use campana_sim_world::{Behaviour, HostSpec, World};

const CONFIG: &str = "
route: {receiver: mail, group_wait: 1s, group_interval: 30s}
receivers:
- name: mail
  email_configs: [{to: a@b, from: c@d, smarthost: 'post:587', text: '{{ .Status }}'}]
";
const POST: &str = "post:587";

/// Returns a world with one firing alert and a mail server with the given behaviour.
fn world(behaviour: Option<Behaviour>) -> World {
    let mut world = World::new(1);
    let host = world.add_host(HostSpec::new(CONFIG)).expect("valid");
    world.start(host).expect("it starts");
    if let Some(behaviour) = behaviour {
        world.receivers_mut().set_behaviour(POST, behaviour);
    }
    let alert = br#"[{"labels": {"alertname": "Down"}}]"#;
    world.request(host, "POST", "/api/v2/alerts", alert).expect("posted");
    world
}

#[test]
fn a_mail_is_sent_once() {
    let mut world = world(None);
    world.run_for(Duration::from_secs(100));
    let [mail] = world.receivers().received(POST) else { panic!("one mail") };
    let text = String::from_utf8_lossy(&mail.body);
    assert!(text.contains("Message-Id: <"), "{text}");
    assert!(text.contains("\r\n\r\nfiring\r\n--"), "{text}");
    assert_eq!(world.errors(), [] as [&str; 0]);
}

#[test]
fn a_rejected_mail_is_retried() {
    let mut world = world(Some(Behaviour::responds(451)));
    world.run_for(Duration::from_secs(5));
    let refused = world.receivers().received(POST).len();
    assert!(refused > 1, "{refused}");
    world.receivers_mut().set_behaviour(POST, Behaviour::responds(200));
    world.run_for(Duration::from_secs(100));
    let codes: Vec<u16> = world.receivers().received(POST).iter().map(|mail| mail.status).collect();
    assert_eq!(codes.iter().filter(|code| **code == 250).count(), 1, "{codes:?}");
    assert_eq!(codes.last(), Some(&250));
}

#[test]
fn a_retry_keeps_its_message_id_unless_its_alerts_change() {
    let mut world = world(Some(Behaviour::responds(451)));
    world.run_for(Duration::from_secs(5));
    let ids = |world: &World| {
        let mails = world.receivers().received(POST).iter();
        let texts = mails.map(|mail| String::from_utf8_lossy(&mail.body).into_owned());
        let ids = texts
            .filter_map(|it| it.lines().find(|it| it.starts_with("Message-Id")).map(String::from));
        ids.collect::<std::collections::BTreeSet<_>>().len()
    };
    assert_eq!(ids(&world), 1);
    let host = world.host_ids().next().expect("one host");
    let alert = br#"[{"labels": {"alertname": "Other"}}]"#;
    world.request(host, "POST", "/api/v2/alerts", alert).expect("posted");
    world.run_for(Duration::from_secs(20));
    assert_eq!(ids(&world), 2);
}

#[test]
fn a_hanging_server_times_out() {
    let mut world = world(Some(Behaviour::Hangs));
    world.run_for(Duration::from_secs(100));
    assert!(!world.errors().is_empty());
    world.receivers_mut().set_behaviour(POST, Behaviour::Refuses);
    world.run_for(Duration::from_secs(100));
    assert!(world.receivers().received(POST).iter().all(|mail| mail.status == 0));
}
