//! A hanging integration delays no other integration.

use std::{collections::BTreeSet, fs, path::Path, process::Command, thread, time::Duration};

use campana_tests::{
    host::Host,
    scenario::{AlertSpec, Behaviour, alert},
};

use super::Case;

pub(crate) fn all() -> Vec<Case> {
    super::cases![
        a_hanging_webhook_does_not_delay_its_sibling,
        hanging_receivers_do_not_delay_other_receivers,
        a_hanging_secret_file_does_not_delay_other_receivers,
    ]
}

/// More groups than may be in flight at once, per integration or in total.
const GROUPS: usize = 300;
/// The time that a debug build on a loaded machine needs to notify all groups. A hanging request
/// lasts for five minutes, the flush timeout.
const TIMEOUT: Duration = Duration::from_secs(25);

/// The default timers, except for `group_wait`.
const ONE_RECEIVER: &str = "
route: {receiver: team, group_by: [alertname], group_wait: 1s}
receivers:
- name: team
  webhook_configs: [{url: '{{sink:hangs}}'}, {url: '{{sink:works}}'}]
";

const SEVERAL_RECEIVERS: &str = "
route:
  receiver: team
  group_by: [alertname]
  group_wait: 1s
  routes:
  - {receiver: first, matchers: [to=first]}
  - {receiver: second, matchers: [to=second]}
  - {receiver: third, matchers: [to=third]}
receivers:
- {name: team, webhook_configs: [{url: '{{sink:works}}'}]}
- {name: first, webhook_configs: [{url: '{{sink:first}}'}]}
- {name: second, webhook_configs: [{url: '{{sink:second}}'}]}
- {name: third, webhook_configs: [{url: '{{sink:third}}'}]}
";

const SECRETS: &str = "
route:
  receiver: team
  group_by: [alertname]
  group_wait: 1s
  group_interval: 1s
  routes:
  - {receiver: first, matchers: [to=first]}
  - {receiver: second, matchers: [to=second]}
  - {receiver: third, matchers: [to=third]}
receivers:
- name: team
  webhook_configs: [{url: '{{sink:works}}', http_config: {bearer_token_file: '{{file}}'}}]
- name: first
  webhook_configs: [{url: '{{sink:first}}', http_config: {bearer_token_file: '{{pipe}}'}}]
- name: second
  webhook_configs: [{url: '{{sink:second}}', http_config: {bearer_token_file: '{{pipe}}'}}]
- name: third
  webhook_configs: [{url: '{{sink:third}}', http_config: {bearer_token_file: '{{pipe}}'}}]
";

fn a_hanging_webhook_does_not_delay_its_sibling(executable: &Path) {
    let mut host = start(executable, ONE_RECEIVER);
    host.behave("hangs", Behaviour::Hangs).expect("it is open");
    host.post(&alerts("team"));
    assert_all_notified_once(&host);
}

fn hanging_receivers_do_not_delay_other_receivers(executable: &Path) {
    let mut host = start(executable, SEVERAL_RECEIVERS);
    let hanging = ["first", "second", "third"];
    for name in hanging {
        host.behave(name, Behaviour::Hangs).expect("it is open");
        host.post(&alerts(name));
    }
    // By then the hanging receivers hold every slot that they can get.
    thread::sleep(Duration::from_secs(3));
    host.post(&alerts("team"));
    assert_all_notified_once(&host);
    for name in hanging {
        assert!(!host.notifications(name).is_empty(), "{name} was never tried:\n{}", host.shown());
    }
}

/// Reading the secret files blocks forever, as on an unreachable file server, and every flush reads
/// them again.
fn a_hanging_secret_file_does_not_delay_other_receivers(executable: &Path) {
    let directory = campana_tests::tempdir();
    let [pipe, file] = ["pipe", "file"].map(|name| directory.path().join(name));
    // Nothing ever writes to the pipe.
    let made = Command::new("mkfifo").arg(&pipe).status().expect("every system has it");
    assert!(made.success());
    fs::write(&file, "secret").expect("it is ours");
    let config = SECRETS
        .replace("{{pipe}}", &pipe.display().to_string())
        .replace("{{file}}", &file.display().to_string());
    let host = start(executable, &config);
    for name in ["first", "second", "third"] {
        host.post(&alerts(name));
    }
    // Wait for several flushes, each of which times out after ten seconds.
    thread::sleep(Duration::from_secs(32));
    host.post(&alerts("team"));
    assert_all_notified_once(&host);
}

fn start(executable: &Path, config: &str) -> Host {
    Host::start(executable, config, &super::alone(executable, "0s")).expect("it runs")
}

/// Returns alerts that form one group each.
fn alerts(to: &str) -> Vec<AlertSpec> {
    (0..GROUPS).map(|n| alert(&format!("{to}{n:03}")).label("to", to)).collect()
}

/// Asserts that the working receiver gets every group exactly once.
#[track_caller]
fn assert_all_notified_once(host: &Host) {
    let expected: BTreeSet<String> =
        (0..GROUPS).map(|n| format!("firing team{n:03} team")).collect();
    let waited = host.started().elapsed();
    while host.notifications("works").len() < GROUPS && host.started().elapsed() < waited + TIMEOUT
    {
        thread::sleep(Duration::from_millis(100));
    }
    let notified = host.notifications("works");
    assert_eq!(notified.len(), GROUPS, "of {GROUPS} groups in {TIMEOUT:?}");
    assert_eq!(BTreeSet::from_iter(notified), expected);
}
