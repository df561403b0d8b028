//! Outgoing TLS: which certificates are accepted, which are refused, and what the errors say.

use std::{fs, path::Path};

use campana_tests::{drivers::tool, mock::pem};
use serde_json::{Value, json};

use super::{CA, LEAF, SELF_SIGNED, Site, Spec, post, wait, wait_log};
use crate::mail;

campana_tests::on_both! {
    every_form_is_accepted_and_still_verified: "needs python3 and openssl",
    a_version_1_client_certificate_is_presented: "needs python3 and openssl",
    mail_accepts_the_same_certificates: "needs aiosmtpd and openssl",
    the_variables_replace_one_half_of_the_trust_store_each: "needs python3 and user namespaces",
    old_versions_and_suites_are_named_as_the_cause: "needs python3",
    server_names_are_matched_as_in_go: "needs python3",
    chains_that_only_go_accepts_are_refused_with_the_cause: "needs python3 and openssl",
    unusable_files_are_named_with_the_mistake: "needs openssl",
}

/// Where the client's trust in a server comes from.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Trust {
    IssuerInCaFile,
    ItselfInCaFile,
    ItselfInStore,
}

/// Certificates that Go accepts.
const FORMS: [(Trust, Spec<'_>); 11] = [
    (Trust::IssuerInCaFile, LEAF),
    (Trust::IssuerInCaFile, Spec { issuer: Some("ca521"), curve: "P-521", ..LEAF }),
    (Trust::IssuerInCaFile, Spec { issuer: Some("ca384"), digest: "sha512", ..LEAF }),
    (Trust::IssuerInCaFile, Spec { digest: "sha512", ..LEAF }),
    (Trust::IssuerInCaFile, Spec { issuer: Some("ca"), ..CA }),
    (Trust::IssuerInCaFile, Spec { extensions: "extendedKeyUsage=anyExtendedKeyUsage", ..LEAF }),
    (Trust::IssuerInCaFile, Spec { extensions: "certificatePolicies=critical,1.2.3.4", ..LEAF }),
    (Trust::ItselfInCaFile, LEAF),
    (Trust::ItselfInCaFile, CA),
    (Trust::ItselfInStore, CA),
    (Trust::ItselfInStore, SELF_SIGNED),
];

fn every_form_is_accepted_and_still_verified(executable: &Path) {
    check_forms(executable, true);
}

#[test]
#[ignore = "needs Alertmanager, python3 and openssl"]
fn alertmanager_accepts_and_refuses_the_same() {
    check_forms(&tool("alertmanager"), false);
}

fn check_forms(executable: &Path, checks_messages: bool) {
    let site = Site::new();
    for (name, curve) in [("ca", "P-256"), ("ca384", "P-384"), ("ca521", "P-521")] {
        site.issue(name, Spec { curve, ..CA });
        site.issue(&format!("fake-{name}"), Spec { curve, subject: Some(name), ..CA });
    }
    // The server, the client's `tls_config`, and a part of the expected error.
    let mut cases: Vec<(Value, Value, Option<&str>)> = Vec::new();
    let mut store = String::new();
    for (index, (trust, good)) in FORMS.into_iter().enumerate() {
        let good_name = format!("good{index}");
        let fake = good.issuer.map(|issuer| format!("fake-{issuer}"));
        let for_clients = format!("{}\nextendedKeyUsage=clientAuth", good.extensions);
        let untrusted = Spec { issuer: fake.as_deref(), subject: Some(&good_name), ..good };
        for (variant, spec, error) in [
            ("good", good, None),
            ("misnamed", Spec { names: "DNS:other.test", ..good }, Some("not valid for name")),
            ("expired", Spec { is_expired: true, ..good }, Some("certificate expired")),
            ("client", Spec { extensions: &for_clients, ..good }, Some("InvalidPurpose")),
            ("untrusted", untrusted, Some("invalid peer certificate")),
        ] {
            let name = format!("{variant}{index}");
            site.issue(&name, spec);
            let trusted = if variant == "untrusted" { &good_name } else { &name };
            let tls = match (trust, good.issuer) {
                (Trust::IssuerInCaFile, Some(issuer)) => {
                    json!({"ca_file": format!("{issuer}.pem")})
                }
                (Trust::ItselfInStore, _) => {
                    store += &site.read(&format!("{trusted}.pem"));
                    json!({})
                }
                _ => json!({"ca_file": format!("{trusted}.pem")}),
            };
            for version in ["TLSv1_2", "TLSv1_3"] {
                cases.push((json!({"cert": name, "version": version}), tls.clone(), error));
            }
        }
    }
    // Trusting a server's own certificate does not make it a CA.
    site.issue("subordinate", Spec { issuer: Some("good0"), ..LEAF });
    let tls = json!({"ca_file": "good0.pem"});
    cases.push((json!({"cert": "subordinate"}), tls, Some("not signed by a trusted CA")));
    cases.extend(issuer_cases(&site));
    site.write("store.pem", &store);

    let servers = site.serve(&cases.iter().map(|case| case.0.clone()).collect::<Vec<_>>());
    let hooks: Value = cases.iter().enumerate().map(|(i, it)| servers.webhook(i, &it.1)).collect();
    let program = site
        .launcher(executable, json!({"webhook_configs": hooks}))
        .env("SSL_CERT_FILE", site.path("store.pem"))
        .start();
    post(&program, &["A"]);
    for (index, (server, tls, error)) in cases.iter().enumerate() {
        let case = format!("{server} with {tls}");
        let Some(error) = error else {
            wait(&case, &program, || servers.received(index) == ["A"]);
            continue;
        };
        let integration = format!("webhook[{index}]");
        let failure = || program.log().into_iter().find(|line| line.contains(&integration));
        wait(&case, &program, || failure().is_some() || !servers.received(index).is_empty());
        assert_eq!(servers.received(index), [""; 0], "{case}");
        if checks_messages {
            let line = servers.error(index, &program);
            assert!(line.as_ref().is_some_and(|it| it.contains(error)), "{case}: {:?}", failure());
        }
    }
}

/// Returns cases in which only an issuer, or the file of the trusted ones, has a defect.
fn issuer_cases(site: &Site) -> Vec<(Value, Value, Option<&'static str>)> {
    let no_signing = "basicConstraints=critical,CA:TRUE\nkeyUsage=digitalSignature";
    let signing = "basicConstraints=critical,CA:TRUE,pathlen:1\nkeyUsage=keyCertSign";
    let for_clients = "basicConstraints=critical,CA:TRUE\nextendedKeyUsage=clientAuth";
    let with = |extensions| Spec { extensions, ..CA };
    let chains = [
        (with(signing), with(signing), None),
        (Spec { is_expired: true, ..CA }, CA, Some("certificate expired")),
        (with(no_signing), CA, Some("keyCertSign")),
        (CA, with(no_signing), Some("keyCertSign")),
        (with("basicConstraints=critical,CA:TRUE,pathlen:0"), CA, Some("pathlen")),
        (with(for_clients), CA, Some("InvalidPurpose")),
    ];
    let mut cases = Vec::new();
    for (index, (root_spec, middle_spec, error)) in chains.into_iter().enumerate() {
        let [root, middle, leaf] = ["root", "middle", "leaf"].map(|it| format!("{it}{index}"));
        site.issue(&root, root_spec);
        site.issue(&middle, Spec { issuer: Some(&root), ..middle_spec });
        site.issue(&leaf, Spec { issuer: Some(&middle), ..LEAF });
        let chain = [&leaf, &middle].map(|name| site.read(&format!("{name}.pem"))).concat();
        site.write(&format!("{leaf}.pem"), &chain);
        cases.push((json!({"cert": leaf}), json!({"ca_file": format!("{root}.pem")}), error));
    }
    let ca = site.read("ca.pem");
    site.write("damaged.pem", &format!("{}\n{ca}", &site.read("root0.pem")[..200]));
    // A CA that was renewed with the same key, after its expired certificate.
    site.openssl("x509 -in root1.pem -signkey root1.key -days 9 -out again.pem");
    site.write("renewed.pem", &(site.read("root1.pem") + &site.read("again.pem")));
    for (cert, file) in [("good0", "damaged.pem"), ("leaf1", "renewed.pem")] {
        cases.push((json!({"cert": cert}), json!({"ca_file": file}), None));
    }
    cases
}

fn a_version_1_client_certificate_is_presented(executable: &Path) {
    let site = Site::new();
    site.leaf("server");
    site.issue("p521", Spec { curve: "P-521", ..LEAF });
    let servers = site.serve(&[
        json!({"cert": "server", "client_ca": pem("v1/ca.pem")}),
        json!({"cert": "server", "client_ca": "ca.pem"}),
    ]);
    let tls = |cert, key| json!({"ca_file": "ca.pem", "cert_file": cert, "key_file": key});
    let hooks = [
        servers.webhook(0, &tls(pem("v1/good.pem"), pem("v1/client.key"))),
        servers.webhook(1, &tls(site.path("p521.pem"), site.path("p521.key"))),
    ];
    let program = site.launcher(executable, json!({"webhook_configs": hooks})).start();
    post(&program, &["A"]);
    wait("version 1", &program, || servers.received(0) == ["A from v1-client"]);
    wait("P-521", &program, || servers.received(1) == ["A from p521"]);
}

fn mail_accepts_the_same_certificates(executable: &Path) {
    let site = Site::new();
    site.issue("relay", Spec { curve: "P-521", digest: "sha512", ..LEAF });
    let (cert, key) = (site.path("relay.pem"), site.path("relay.key"));
    let relay = mail::Server::start(json!({"tls": "starttls", "cert": cert, "key": key}));
    let smarthost = relay.program.address();
    let email = |to: &str, name: &str| {
        let tls = json!({"ca_file": "relay.pem", "server_name": name});
        json!({"smarthost": smarthost, "from": "am@b.test", "to": to, "tls_config": tls})
    };
    let emails = [email("good@b.test", "[127.0.0.1]"), email("bad@b.test", "other.test")];
    let program = site.launcher(executable, json!({"email_configs": emails})).start();
    post(&program, &["A"]);
    assert_eq!(relay.mail(&program)["to"], json!(["good@b.test"]));
    wait_log(
        &program,
        &format!("{smarthost}: tls: invalid peer certificate: certificate not valid"),
    );
}

fn the_variables_replace_one_half_of_the_trust_store_each(executable: &Path) {
    let site = Site::new();
    let names = ["bundle", "directory", "file", "first", "second"];
    for directory in ["system", "a", "b"] {
        fs::create_dir(site.path(directory)).expect("the directory is ours");
    }
    let places = ["system/ca-certificates.crt", "system/x.pem", "file.crt", "a/x.crt", "b/any"];
    for (name, place) in names.into_iter().zip(places) {
        site.pki().authority(name);
        site.write(place, &site.read(&format!("{name}.pem")));
    }
    site.write("a/README", "not a certificate");
    let servers = site.serve(&names.map(|name| json!({"cert": name})));
    let hooks: Vec<_> = (0..names.len()).map(|index| servers.webhook(index, &json!({}))).collect();
    for (alert, file, directories, trusted) in [
        ("Neither", "", "", [true, true, false, false, false]),
        ("File", "file.crt", "", [true, true, true, false, false]),
        ("Directories", "", "a:missing:b", [true, false, false, true, true]),
        ("Both", "file.crt", "b", [false, false, true, false, true]),
    ] {
        let program = site
            .launcher(executable, json!({"webhook_configs": hooks}))
            .in_namespace("mount --bind system /etc/ssl/certs")
            .env("SSL_CERT_FILE", file)
            .env("SSL_CERT_DIR", directories)
            .flags([format!("--storage.path={alert}")])
            .start();
        post(&program, &[alert]);
        for (index, is_trusted) in trusted.into_iter().enumerate() {
            let has_arrived = || servers.received(index).iter().any(|it| it == alert);
            wait(alert, &program, || has_arrived() || servers.error(index, &program).is_some());
            assert_eq!(has_arrived(), is_trusted, "{alert}: {}", names[index]);
        }
    }
}

fn old_versions_and_suites_are_named_as_the_cause(executable: &Path) {
    let site = Site::new();
    site.leaf("server");
    let servers = site.serve(&[
        json!({"cert": "server", "version": "TLSv1"}),
        json!({"cert": "server", "version": "TLSv1_2", "ciphers": "ECDHE-ECDSA-AES128-SHA"}),
        json!({"cert": "server"}),
    ]);
    let hooks = [
        servers.webhook(0, &json!({"ca_file": "ca.pem", "min_version": "TLS10"})),
        servers.webhook(1, &json!({"ca_file": "ca.pem"})),
        servers.webhook(2, &json!({"ca_file": "ca.pem", "max_version": "TLS11"})),
    ];
    let program = site.launcher(executable, json!({"webhook_configs": hooks})).start();
    wait_log(&program, "min_version: campana does not support TLS 1.0 and 1.1; the server must");
    wait_log(&program, "max_version: campana does not support TLS 1.0 and 1.1, so every");
    post(&program, &["A"]);
    let causes = ["no common TLS version", "not CBC cipher suites", "with max_version TLS11"];
    for (index, cause) in causes.into_iter().enumerate() {
        wait(cause, &program, || servers.error(index, &program).is_some_and(|e| e.contains(cause)));
    }
}

/// A `server_name`, the only name of a certificate, and whether they match.
const NAMES: [(&str, &str, bool); 17] = [
    ("hook.a.test:443", "HOOK.a.test:443", true),
    ("hook.a.test:443", "hook.a.test", false),
    ("hook.a.test:443", "*.a.test", false),
    ("hook.a.test ", "hook.a.test", false),
    ("My Hook", "my hook", true),
    ("My Hook", "100::", false),
    ("*.a.test", "*.a.test", true),
    ("*.a.test", "hook.a.test", false),
    ("*.a.test", "campana-wildcard.a.test", false),
    ("*.test", "*.test", true),
    ("hook.a.test.", "*.a.test", true),
    ("hook.a.test.", "hook.a.test.", true),
    ("hook.a.test", "hook.a.test.", false),
    ("[::1]", "::1", true),
    ("[::1]", "127.0.0.1", false),
    ("::ffff:127.0.0.1", "127.0.0.1", true),
    ("127.0.0.1:443", "127.0.0.1", false),
];

fn server_names_are_matched_as_in_go(executable: &Path) {
    let site = Site::new();
    site.pki().authority("stranger");
    let mut cases = Vec::new();
    for (index, (name, listed, is_match)) in NAMES.into_iter().enumerate() {
        let cert = format!("named{index}");
        site.pki().issue("ca", &cert, &[listed]);
        let trusting = |ca: &str| json!({"ca_file": ca, "server_name": name});
        if is_match {
            cases.push((cert.clone(), trusting("ca.pem"), None));
            cases.push((cert, trusting("stranger.pem"), Some("not signed by a trusted CA")));
        } else {
            cases.push((cert.clone(), trusting("ca.pem"), Some("not valid for name")));
            cases.push((cert, json!({"insecure_skip_verify": true, "server_name": name}), None));
        }
    }
    check_outcomes(executable, &site, &cases);
}

/// Also checks the remedies that the manual gives.
fn chains_that_only_go_accepts_are_refused_with_the_cause(executable: &Path) {
    let site = Site::new();
    let trusting = |name: &str| json!({"ca_file": format!("{name}.pem")});
    let append = |leaf: &str, issuer: &str| {
        let chain = [leaf, issuer].map(|name| site.read(&format!("{name}.pem"))).concat();
        site.write(&format!("{leaf}.pem"), &chain);
    };
    let mut cases = Vec::new();
    let directory = "nameConstraints=permitted;dirName:place\n[place]\nCN=hook";
    for (index, (extension, cause)) in [
        ("certificatePolicies=critical,1.2.3", "certificatePolicies"),
        ("inhibitAnyPolicy=critical,0", "inhibitAnyPolicy"),
        ("policyConstraints=critical,inhibitPolicyMapping:0", "policyConstraints"),
        (directory, "name constraints"),
        ("nameConstraints=critical,permitted;email:a.test", "name constraints"),
        ("nameConstraints=critical,permitted;URI:a.test", "name constraints"),
    ]
    .into_iter()
    .enumerate()
    {
        let (middle, leaf) = (format!("middle{index}"), format!("leaf{index}"));
        let extensions = format!("{}\n{extension}", CA.extensions);
        site.issue(&middle, Spec { extensions: &extensions, ..LEAF });
        let names = "IP:127.0.0.1,email:ops@a.test,URI:spiffe://a.test/hook";
        site.issue(&leaf, Spec { issuer: Some(&middle), names, ..LEAF });
        append(&leaf, &middle);
        let remedy = if extension.starts_with("nameConstraints") { &leaf } else { &middle };
        cases.push((leaf.clone(), trusting(remedy), None));
        cases.push((leaf, trusting("ca"), Some(cause)));
    }
    let mut issuer = "ca".to_owned();
    for level in 1..=8 {
        let name = format!("level{level}");
        site.issue(&name, Spec { issuer: Some(&issuer), ..CA });
        append(&name, &issuer);
        issuer = name;
    }
    cases.push(("level7".into(), trusting("ca"), None));
    cases.push(("level8".into(), trusting("ca"), Some("at most 6 intermediate CAs")));
    cases.push(("level8".into(), trusting("level1"), None));
    site.pki().issue("ca", "wildcard", &["*.svc"]);
    let tls = json!({"ca_file": "ca.pem", "server_name": "hook.svc"});
    cases.push(("wildcard".into(), tls, Some("set server_name to '*.svc'")));
    site.openssl(
        "req -x509 -newkey rsa:1024 -nodes -keyout short.key -out short.pem -subj /CN=short \
         -addext subjectAltName=IP:127.0.0.1",
    );
    site.issue("below-short", Spec { issuer: Some("short"), ..LEAF });
    for cert in ["short", "below-short"] {
        cases.push((cert.into(), trusting("short"), Some("RSA key below 2048 bits")));
    }
    check_outcomes(executable, &site, &cases);
}

/// Notifies one server per case: its certificate, the `tls_config`, and a part of the error.
fn check_outcomes(executable: &Path, site: &Site, cases: &[(String, Value, Option<&str>)]) {
    let servers: Vec<_> = cases.iter().map(|(cert, ..)| json!({"cert": cert})).collect();
    let servers = site.serve(&servers);
    let hooks: Value =
        cases.iter().enumerate().map(|(index, (_, tls, _))| servers.webhook(index, tls)).collect();
    let program = site.launcher(executable, json!({"webhook_configs": hooks})).start();
    post(&program, &["A"]);
    for (index, (cert, tls, expected)) in cases.iter().enumerate() {
        let case = format!("{cert} with {tls}");
        let has_arrived = || !servers.received(index).is_empty();
        wait(&case, &program, || has_arrived() || servers.error(index, &program).is_some());
        let error = servers.error(index, &program).unwrap_or_default();
        assert_eq!(has_arrived(), expected.is_none(), "{case}: {error}");
        assert!(error.contains(expected.unwrap_or_default()), "{case}: {error}");
    }
}

fn unusable_files_are_named_with_the_mistake(executable: &Path) {
    let site = Site::new();
    site.issue("me", LEAF);
    site.openssl("pkey -in me.key -aes128 -passout pass:word -out pkcs8.key");
    site.openssl("ec -in me.key -aes128 -passout pass:word -out legacy.key");
    site.openssl("x509 -in me.pem -outform der -out me.der");
    site.openssl("genrsa -out short.key 1024");
    let key = site.read("me.key");
    site.write("line.key", &key.replace('\n', " "));
    site.write("half.pem", &site.read("me.pem")[..200]);
    site.write("empty", "\n");
    for (cert, key_file, expected) in [
        (
            "me.key",
            "me.pem",
            "me.key contains a private key and no certificate; are certificate \
            and",
        ),
        ("me.pem", "me.pem", "me.pem contains a certificate and no private key"),
        ("me.pem", "pkcs8.key", "pkcs8.key is encrypted"),
        ("me.pem", "legacy.key", "legacy.key is encrypted"),
        ("me.pem", "line.key", "line.key is not valid PEM"),
        ("me.pem", "short.key", "short.key contains a corrupt or unsupported key"),
        ("me.pem", "ca.key", "ca.key does not match the first certificate in"),
        ("me.der", "me.key", "me.der is not PEM"),
        ("half.pem", "me.key", "half.pem is not valid PEM"),
        ("csr", "me.key", "csr contains a certificate signing request"),
        ("empty", "me.key", "empty is empty"),
    ] {
        let pair = json!({"cert_file": cert, "key_file": key_file});
        let hook = json!({"url": "https://127.0.0.1:1/", "http_config": {"tls_config": pair}});
        let as_client = site.launcher(executable, json!({"webhook_configs": [hook]})).try_start();
        site.write("web.yml", &json!({"tls_server_config": pair}).to_string());
        let as_server = site.launcher(executable, json!({})).flags(["--web.config.file=web.yml"]);
        for result in [as_client, as_server.try_start()] {
            let error = result.expect_err(expected);
            assert!(error.contains(expected), "{expected}: {error}");
            assert!(key.lines().all(|line| !error.contains(line)), "{error}");
        }
    }
}
