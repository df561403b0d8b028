//! What an operator sees of a member that is missing: the log, the status page, campanactl and the
//! example rule.

use std::{
    fs, net::TcpListener, os::unix::fs::symlink, path::Path, process::Command, time::Duration,
};

use campana_tests::{
    cluster::{GOSSIP_TIMEOUT, Member, free_address, wait, wait_ready},
    drivers::{built_program, ctl, tool},
};
use serde_json::json;

campana_tests::on_both! {
    a_lost_member_is_named,
    another_address_of_a_member_is_not_missing,
}

fn text(member: &Member, path: &str) -> String {
    member.program.request("GET", path, b"").expect("it responds").text()
}

fn a_lost_member_is_named(executable: &Path) {
    let absent = free_address();
    let mut lost = Member::start(executable, "site b, <rack 1>", &[], &[]);
    let stays = Member::start(executable, "a", &[&lost], &[&format!("--cluster.peer={absent}")]);
    wait_ready(&[&lost, &stays]);
    lost.program.kill();
    let lines = stays.program.wait_lines(&["Lost a cluster member"]);
    assert!(matches!(&lines[..], [line] if line.contains("level=WARN")), "{lines:?}");
    assert!(lines[0].ends_with(&format!("address={}", lost.gossip)), "{lines:?}");
    assert!(text(&stays, "/status").contains("site b, &lt;rack 1&gt;"));

    let directory = campana_tests::tempdir();
    let url = format!("--alertmanager.url={}", stays.program.url());
    let arguments = ["cluster", "show", "-o", "extended", &url];
    let shown = ctl(directory.path(), &arguments).text();
    let (members, missing) = shown.split_once("\nMissing ").expect("a table of missing peers");
    let row = |address: String| missing.lines().find(|line| line.starts_with(&address));
    assert!(row(lost.gossip.to_string()).is_some_and(|row| row.ends_with("  site b, <rack 1>")));
    assert!(row(absent.to_string()).is_some_and(|row| row.ends_with("  (never reached)")));

    let amtool = directory.path().join("amtool");
    symlink(built_program("campanactl"), &amtool).expect("the directory is writable");
    let output = Command::new(amtool).args(arguments).output().expect("it runs");
    assert_eq!(String::from_utf8_lossy(&output.stdout), members);
}

fn another_address_of_a_member_is_not_missing(executable: &Path) {
    // As behind NAT, it responds at another address than the one that it advertises.
    let advertised = format!("--cluster.advertise-address={}", free_address());
    let peer = Member::start(executable, "b", &[], &[&advertised]);
    let member = Member::start(executable, "a", &[&peer], &[]);
    member.program.wait_lines(&["peer joined", "peer=b"]);
    assert!(!text(&member, "/status").contains(&peer.gossip.to_string()));
}

/// A firewall that drops packets lets every connection time out. So does a port that never accepts.
#[test]
#[ignore = "needs promtool"]
fn the_example_rule_fires_for_a_peer_that_has_never_responded() {
    const FAILED_JOINS: &str = "alertmanager_cluster_refresh_join_failed_total";
    const REFRESH_INTERVAL: Duration = Duration::from_secs(15);
    let silent = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let peer = format!("--cluster.peer={}", silent.local_addr().expect("it is bound"));
    // As with the defaults, a reconnect is always in flight when the peers are refreshed.
    let flags = [&peer, "--cluster.tcp-timeout=2s", "--cluster.reconnect-interval=10ms"];
    let member = Member::start(&built_program("campana"), "a", &[], &flags);
    let value = |name: &str| -> u64 {
        let page = text(&member, "/metrics");
        let value = page.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        value.and_then(|value| value.parse().ok()).expect("the metric is there")
    };
    let timeout = 2 * REFRESH_INTERVAL + GOSSIP_TIMEOUT;
    wait("two failed refreshes", &[&member], timeout, || value(FAILED_JOINS) >= 2);

    // The counter goes on at least as fast as it has risen, and the gauges stay.
    let series = |name: &str, values: String| json!({"series": name, "values": values});
    let gauges = [
        "alertmanager_cluster_members",
        "alertmanager_cluster_failed_peers",
        "campana_cluster_states_missing",
    ];
    let mut input = Vec::from(gauges.map(|name| series(name, format!("{}x20", value(name)))));
    input.push(series(FAILED_JOINS, format!("0+{}x20", value(FAILED_JOINS))));
    let rules = concat!(env!("CARGO_MANIFEST_DIR"), "/../runtime-smol/packaging/examples");
    let test = json!({
        "rule_files": [format!("{rules}/campana.rules.yml")],
        "tests": [{
            "interval": format!("{}s", timeout.as_secs()),
            "input_series": input,
            "promql_expr_test": [{
                "expr": r#"count(ALERTS{alertname="CampanaMemberMissing", alertstate="firing"})"#,
                "eval_time": "13m",
                "exp_samples": [{"labels": "{}", "value": 1}],
            }],
        }],
    });
    let directory = campana_tests::tempdir();
    let file = directory.path().join("test.yml");
    fs::write(&file, test.to_string()).expect("the directory is writable");
    let output = Command::new(tool("promtool")).args(["test", "rules"]).arg(file).output();
    let output = output.expect("it runs");
    assert!(output.status.success(), "{output:?}");
}
