//! Certificate, key and CA files that change while a program runs.

use std::{fs, path::Path, thread, time::Duration};

use campana_tests::{
    cluster::{self, Member},
    drivers::Program,
};
use serde_json::json;

use super::{LEAF, Site, Spec, TIMEOUT, post, wait, wait_log};

campana_tests::on_both! {
    a_receiver_reloads_its_tls_files_and_survives_broken_ones: "needs python3 and openssl",
    the_trust_store_is_reloaded: "needs python3",
    gossip_reloads_its_tls_files_and_survives_broken_ones,
}

/// Time for two checks of files that are checked once a second.
const TWO_CHECKS: Duration = Duration::from_millis(2500);

/// Waits for a log line about an unusable change of a file, and counts such lines.
#[track_caller]
fn complaints(program: &Program, mistake: &str) -> usize {
    program.wait_lines(&["changed TLS file", mistake]).len()
}

fn a_receiver_reloads_its_tls_files_and_survives_broken_ones(executable: &Path) {
    let site = Site::new();
    site.leaf("server");
    site.pki().authority("other");
    site.issue("me", Spec { subject: Some("first"), ..LEAF });
    site.write("trusted.pem", &site.read("ca.pem"));
    let server = json!({"cert": "server", "client_ca": "ca.pem"});
    let servers = site.serve(&[server.clone(), server]);
    let mut tls = json!({"ca_file": "trusted.pem", "cert_file": "me.pem", "key_file": "me.key"});
    let first = servers.webhook(0, &tls);
    tls["min_version"] = "TLS13".into();
    let hooks = [first, servers.webhook(1, &tls)];
    let program = site.launcher(executable, json!({"webhook_configs": hooks})).start();
    let deliver = |alert: &str, client: &str| {
        post(&program, &[alert]);
        let line = format!("{alert} from {client}");
        wait(&line, &program, || (0..2).all(|index| servers.received(index).contains(&line)));
    };

    // Broken before their first use.
    site.write("me.pem", "nonsense");
    fs::remove_file(site.path("trusted.pem")).expect("the directory is ours");
    deliver("A", "first");
    deliver("B", "first");
    assert_eq!(complaints(&program, "me.pem is not PEM"), 1);
    assert_eq!(complaints(&program, "trusted.pem: No such file"), 1);
    let reload = program.request("POST", "/-/reload", b"").expect("it responds");
    assert_eq!(reload.status, 500, "a reload does not accept broken files");

    site.issue("me", Spec { subject: Some("second"), ..LEAF });
    deliver("C", "second");

    // A broken key does not keep a withdrawn CA in use.
    site.write("me.key", "nonsense");
    site.write("trusted.pem", &site.read("other.pem"));
    post(&program, &["D"]);
    wait_log(&program, "not signed by a trusted CA");
    assert_eq!(servers.received(0), ["A from first", "B from first", "C from second"]);
}

fn the_trust_store_is_reloaded(executable: &Path) {
    let site = Site::new();
    site.leaf("server");
    site.pki().authority("other");
    site.write("store.pem", &site.read("other.pem"));
    let servers = site.serve(&[json!({"cert": "server"})]);
    let receiver = json!({"webhook_configs": [servers.webhook(0, &json!({}))]});
    let program = site.launcher(executable, receiver).env("SSL_CERT_FILE", "store.pem").start();
    post(&program, &["A"]);
    wait_log(&program, "not signed by a trusted CA");
    site.write("store.pem", &site.read("ca.pem"));
    wait("the new CA is trusted", &program, || servers.received(0) == ["A"]);

    site.write("store.pem", "nonsense");
    for alert in ["B", "C"] {
        thread::sleep(TWO_CHECKS);
        post(&program, &[alert]);
        wait(alert, &program, || servers.received(0).iter().any(|it| it == alert));
    }
    assert_eq!(complaints(&program, "store.pem is not PEM"), 1);

    site.write("store.pem", &site.read("other.pem"));
    thread::sleep(TWO_CHECKS);
    let seen = program.log().len();
    post(&program, &["D"]);
    wait("the old CA is refused", &program, || program.log()[seen..].concat().contains("trusted"));
    assert_eq!(servers.received(0), ["A", "B", "C"]);
}

fn gossip_reloads_its_tls_files_and_survives_broken_ones(executable: &Path) {
    let site = Site::new();
    let flag = |name: &str| {
        let (cert, key) = (format!("{name}.pem"), format!("{name}.key"));
        let settings = json!({
            "tls_server_config": {
                "cert_file": cert, "key_file": key, "client_ca_file": "ca.pem",
                "client_auth_type": "RequireAndVerifyClientCert",
            },
            "tls_client_config": {
                "cert_file": cert, "key_file": key, "ca_file": "ca.pem",
                "server_name": "[127.0.0.1]",
            },
        });
        site.leaf(name);
        site.write(&format!("{name}.yml"), &settings.to_string());
        format!("--cluster.tls-config={}", site.path(&format!("{name}.yml")).display())
    };
    let a = Member::start(executable, "a", &[], &[&flag("a")]);
    // Later members trust only the new CA, and are signed by it.
    site.pki().authority("ca");
    site.leaf("a");
    thread::sleep(TWO_CHECKS);
    site.write("a.pem", "nonsense");
    wait_log(&a.program, "a.pem is not PEM");
    let b = Member::start(executable, "b", &[&a], &[&flag("b")]);
    cluster::wait_ready(&[&a, &b]);
    for (from, to) in [(&a, &b), (&b, &a)] {
        let id = from.silence("A");
        cluster::wait("the silence spreads", &[&a, &b], TIMEOUT, || to.state_of(&id) == "active");
    }
    assert_eq!(complaints(&a.program, "a.pem is not PEM"), 1);
}
