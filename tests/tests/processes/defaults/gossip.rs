//! Gossip does not bypass access rules, unless the operator says that the network is protected.

use super::*;
use crate::pki::Pki;

campana_tests::on_both! {
    access_rules_need_a_protected_gossip_port,
    a_reload_does_not_add_rules_that_gossip_bypasses,
    passwords_with_an_open_gossip_port_only_warn,
    web_addresses_on_loopback_keep_the_gossip_port_closed,
}

const RULES: &str = "access: {anonymous: [admin]}";
const OPEN: &str = "--cluster.listen-address=127.0.0.1:0";
const TRUSTED: &str = "--cluster.trusted-network";

fn names_both_ways(error: &str) -> bool {
    error.contains("--cluster.tls-config") && error.contains(TRUSTED)
}

/// Writes a file for `--cluster.tls-config`, and returns that flag.
fn tls(directory: &Path, client_auth: &str) -> String {
    let files = "cert_file: ca.pem, key_file: ca.key";
    let text = format!(
        "tls_server_config: {{{files}, client_ca_file: ca.pem, client_auth_type: {client_auth}}}\n\
         tls_client_config: {{{files}, ca_file: ca.pem}}"
    );
    write(directory, client_auth, &text);
    format!("--cluster.tls-config={client_auth}")
}

fn access_rules_need_a_protected_gossip_port(executable: &Path) {
    let directory = campana_tests::tempdir();
    write(&directory, "more.yml", RULES);
    Pki(directory.path()).authority("ca");
    let [any, optional, verified] =
        ["RequireAnyClientCert", "VerifyClientCertIfGiven", "RequireAndVerifyClientCert"]
            .map(|client_auth| tls(directory.path(), client_auth));
    let launcher = Launcher::new(executable, &directory).config(MAIN).flags([EXTENSIONS_FLAG]);
    let check = |flags: &[&str]| {
        ctl(&directory, &[&["check-config", "config.yml", EXTENSIONS_FLAG], flags].concat())
    };
    for (flags, is_safe) in [
        (&[OPEN][..], false),
        (&[OPEN, &any], false),
        (&[OPEN, &optional], false),
        (&[OPEN, &verified], true),
        (&[OPEN, TRUSTED], true),
        (&["--cluster.listen-address="], true),
        (&["--cluster.listen-address=", &any], true),
    ] {
        let checked = check(flags);
        assert_eq!((checked.code == 0, names_both_ways(&checked.text())), (is_safe, !is_safe));
        match launcher.clone().flags(flags).try_start() {
            Ok(server) => {
                assert!(is_safe, "{flags:?}");
                assert_eq!(request(&server, "POST", "/-/reload").status, 200);
                assert!(!server.log().join("\n").contains("gossip port"), "{flags:?}");
            }
            Err(error) => assert!(!is_safe && names_both_ways(&error), "{flags:?}: {error}"),
        }
    }
    assert!(!check(&[]).text().contains("gossip"), "without flags, the port stays closed");
    assert_eq!([check(&[]).code, check(&[&optional]).code], [0, 1]);
}

fn a_reload_does_not_add_rules_that_gossip_bypasses(executable: &Path) {
    let directory = campana_tests::tempdir();
    write(&directory, "more.yml", "people: []");
    let launcher = Launcher::new(executable, &directory).config(MAIN).flags([EXTENSIONS_FLAG]);
    let server = launcher.gossip().start();
    write(&directory, "more.yml", RULES);
    for path in ["/-/reload?dry_run=true", "/-/reload"] {
        let response = request(&server, "POST", path);
        assert!(response.status == 500 && names_both_ways(&response.text()), "{}", response.text());
        assert!(!response.text().contains("restart"), "a restart with these flags fails");
    }
    assert!(request(&server, "GET", "/metrics").text().contains("campana_access_rules_enabled 0"));
}

fn passwords_with_an_open_gossip_port_only_warn(executable: &Path) {
    let directory = campana_tests::tempdir();
    let hash = "$2y$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW";
    write(&directory, "web.yml", &format!("basic_auth_users: {{ann: {hash}}}"));
    let launcher = Launcher::new(executable, &directory).config(MAIN).gossip();
    let launcher = launcher.flags(["--web.config.file=web.yml"]);
    for (flags, warnings) in [(&[][..], 1), (&[TRUSTED], 0)] {
        let log = launcher.clone().flags(flags).start().log();
        let is_warning = |line: &&String| line.contains("level=WARN") && names_both_ways(line);
        assert_eq!(log.iter().filter(is_warning).count(), warnings, "{log:#?}");
    }
}

fn web_addresses_on_loopback_keep_the_gossip_port_closed(executable: &Path) {
    let directory = campana_tests::tempdir();
    let addresses = ["--web.listen-address=127.0.0.1:0", "--web.listen-address=127.0.0.2:0"];
    let launcher = Launcher::new(executable, &directory).config(MAIN).flags(addresses);
    let is_off = |server: &Program| {
        let status = Ctl::new(&directory).server(&server.url()).run(&["cluster", "show"]);
        status.success().contains("disabled")
    };
    let mut server = launcher.clone().script(WITHOUT_CLUSTER_FLAGS).start();
    assert!(is_off(&server));
    server.wait_lines(&["only on loopback", "--cluster.listen-address=0.0.0.0:9094"]);
    assert_eq!(server.stop(), Ok(0));
    let member = launcher.gossip().start();
    assert!(!is_off(&member));
    assert!(!member.log().concat().contains("gossip port"), "there is no password to bypass");
}
