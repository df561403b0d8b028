//! Incoming TLS, with curl as the client: client certificates, curves and cipher suites.

use std::{path::Path, process::Command};

use campana_tests::{drivers::Program, mock::pem};
use serde_json::{Value, json};

use super::{CA, LEAF, SELF_SIGNED, Site, Spec, wait, wait_log};

campana_tests::on_both! {
    every_form_of_client_certificate_is_accepted_and_still_verified: "needs openssl",
    cipher_and_curve_lists_are_never_widened,
    a_broken_file_does_not_keep_a_withdrawn_ca_in_use,
}

const VERSIONS: [&str; 2] = ["--tls-max 1.2", "--tlsv1.3"];

/// Starts a program with the certificate `server` and further `tls_server_config` settings.
fn start(site: &Site, executable: &Path, mut tls: Value) -> Result<Program, String> {
    tls["cert_file"] = "server.pem".into();
    tls["key_file"] = "server.key".into();
    site.write("web.yml", &json!({"tls_server_config": tls}).to_string());
    let flags = ["--web.config.file=web.yml", "--log.level=debug"];
    site.launcher(executable, json!({})).flags(flags).try_start()
}

fn is_admitted(site: &Site, program: &Program, options: &str) -> bool {
    let mut command = Command::new("curl");
    command.current_dir(site.path("")).args(["-s", "-m", "20", "--noproxy", "*"]);
    command.args(["--cacert", "ca.pem"]).args(options.split_whitespace());
    command.arg(format!("https://{}/-/healthy", program.address()));
    command.output().expect("curl is installed").stdout == b"OK"
}

fn every_form_of_client_certificate_is_accepted_and_still_verified(executable: &Path) {
    let site = Site::new();
    site.issue("server", Spec { curve: "P-521", ..LEAF });
    site.issue("fake", Spec { subject: Some("ca"), ..CA });
    let v1 = |name: &str| std::fs::read_to_string(pem(&format!("v1/{name}"))).expect("a fixture");
    let mut trusted = site.read("ca.pem") + &v1("ca.pem");
    // The file name, whether it is admitted, and whether it is with `client_allowed_sans`.
    let mut cases = Vec::new();
    for name in ["good", "chain", "expired", "forged", "subordinate"] {
        site.write(&format!("{name}.pem"), &v1(&format!("{name}.pem")));
        site.write(&format!("{name}.key"), &v1("client.key"));
        cases.push((name.to_owned(), matches!(name, "good" | "chain"), false));
    }
    let p521 = Spec { curve: "P-521", digest: "sha512", ..LEAF };
    let forms = [p521, Spec { issuer: Some("ca"), ..CA }, CA, SELF_SIGNED];
    for (index, good) in forms.into_iter().enumerate() {
        let good_name = format!("good{index}");
        let for_servers = format!("{}\nextendedKeyUsage=serverAuth", good.extensions);
        let fake =
            Spec { issuer: good.issuer.and(Some("fake")), subject: Some(&good_name), ..good };
        for (variant, spec) in [
            ("good", good),
            ("misnamed", Spec { names: "DNS:other.test", ..good }),
            ("expired", Spec { is_expired: true, ..good }),
            ("server", Spec { extensions: &for_servers, ..good }),
            ("untrusted", fake),
        ] {
            let name = format!("{variant}{index}");
            site.issue(&name, spec);
            if good.issuer.is_none() && variant != "untrusted" {
                trusted += &site.read(&format!("{name}.pem"));
            }
            cases.push((name, matches!(variant, "good" | "misnamed"), variant == "good"));
        }
    }
    site.issue("old", Spec { is_expired: true, ..CA });
    site.issue("by-old", Spec { issuer: Some("old"), ..LEAF });
    cases.push(("by-old".to_owned(), false, false));
    site.write("clients.pem", &(trusted + &site.read("old.pem")));
    for names in [vec![], vec!["127.0.0.1"]] {
        let tls = json!({
            "client_ca_file": "clients.pem", "client_auth_type": "RequireAndVerifyClientCert",
            "client_allowed_sans": names,
        });
        let program = start(&site, executable, tls).expect("it runs");
        for (name, is_valid, has_name) in &cases {
            for version in VERSIONS {
                let options = format!("--cert {name}.pem --key {name}.key {version}");
                let expected = if names.is_empty() { *is_valid } else { *has_name };
                let log = || program.log().join("\n");
                assert_eq!(is_admitted(&site, &program, &options), expected, "{options} {}", log());
            }
        }
    }
}

fn a_broken_file_does_not_keep_a_withdrawn_ca_in_use(executable: &Path) {
    for broken in ["server.key", "web.yml"] {
        let site = Site::new();
        site.leaf("server");
        site.leaf("first");
        site.pki().authority("second");
        site.write("clients.pem", &site.read("ca.pem"));
        let tls = json!({"client_ca_file": "clients.pem", "client_auth_type": "RequireAndVerifyClientCert"});
        let program = start(&site, executable, tls).expect("it runs");
        let admits =
            |name| is_admitted(&site, &program, &format!("--cert {name}.pem --key {name}.key"));
        assert!(admits("first") && !admits("second"));
        site.write(broken, "nonsense");
        site.write("clients.pem", &site.read("second.pem"));
        wait(broken, &program, || admits("second"));
        assert!(!admits("first"));
    }
}

fn cipher_and_curve_lists_are_never_widened(executable: &Path) {
    let site = Site::new();
    site.leaf("server");
    let admitted = |tls: Value, clients: [&str; 2]| {
        let program = start(&site, executable, tls).expect("it runs");
        clients.map(|options| is_admitted(&site, &program, options))
    };
    let curves = ["--curves P-521", "--curves X25519:P-256"];
    assert_eq!(admitted(json!({"curve_preferences": ["CurveP521"]}), curves), [true, false]);
    let hybrid = json!({"curve_preferences": ["X25519MLKEM768"]});
    assert_eq!(admitted(hybrid, curves), [false, false]);
    let only_tls13 = json!({"cipher_suites": ["TLS_AES_128_GCM_SHA256"]});
    assert_eq!(admitted(only_tls13, VERSIONS), [false, true]);

    let cbc = "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA";
    let gcm = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384";
    let error = start(&site, executable, json!({"cipher_suites": [cbc]})).expect_err("refused");
    assert!(error.contains(&format!("no supported cipher suite in [{cbc}]")), "{error}");
    let tls = json!({"cipher_suites": [cbc, gcm], "min_version": "TLS10"});
    let program = start(&site, executable, tls).expect("it runs");
    wait_log(&program, &format!("not support CBC suites and RSA key exchange; using: {gcm}"));
    wait_log(&program, "not support TLS 1.0 and 1.1; clients must offer TLS 1.2");
    let with = |suite: &str| {
        is_admitted(&site, &program, &format!("--tls-max 1.2 --ciphers ECDHE-ECDSA-{suite}"))
    };
    assert_eq!(["AES256-GCM-SHA384", "AES128-GCM-SHA256"].map(with), [true, false]);
    assert!(!with("AES128-SHA"));
    wait_log(&program, "not CBC cipher suites");
}
