//! Connections and TLS under the conditions of real networks, in both programs.

mod certificates;
mod connections;
mod incoming;
mod rotation;

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    thread,
    time::{Duration, Instant},
};

use campana_tests::drivers::{Launcher, Output, Program, python};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::pki::Pki;

/// The timeout for steps that should be quick.
const TIMEOUT: Duration = Duration::from_secs(30);

const OPENSSL_CA: &str = "[ca]\ndefault_ca=c\n[c]\ndatabase=index\nnew_certs_dir=.\n\
                          rand_serial=yes\nunique_subject=no\npolicy=p\n[p]\ncommonName=supplied\n";

/// A temporary directory with certificates, in which programs run.
struct Site(TempDir);

/// The properties of a certificate.
#[derive(Clone, Copy)]
struct Spec<'a> {
    /// The issuer's file name; `None` is self-signed.
    issuer: Option<&'a str>,
    /// The common name; `None` is the file name.
    subject: Option<&'a str>,
    curve: &'a str,
    digest: &'a str,
    names: &'a str,
    /// Further extensions, one per line.
    extensions: &'a str,
    is_expired: bool,
}

const SELF_SIGNED: Spec<'_> = Spec {
    issuer: None,
    subject: None,
    curve: "P-256",
    digest: "sha256",
    names: "IP:127.0.0.1",
    extensions: "",
    is_expired: false,
};
const CA: Spec<'_> = Spec { extensions: "basicConstraints=critical,CA:TRUE", ..SELF_SIGNED };
const LEAF: Spec<'_> = Spec { issuer: Some("ca"), ..SELF_SIGNED };

impl Site {
    /// Makes one with the CA `ca`.
    fn new() -> Self {
        let site = Self(campana_tests::tempdir());
        site.write("ca.cnf", OPENSSL_CA);
        site.write("index", "");
        site.pki().authority("ca");
        site
    }

    fn pki(&self) -> Pki<'_> {
        Pki(self.0.path())
    }

    /// Issues an ordinary certificate for 127.0.0.1 from the CA `ca`.
    fn leaf(&self, name: &str) {
        self.pki().issue("ca", name, &["127.0.0.1"]);
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    /// Replaces a file atomically.
    fn write(&self, name: &str, text: &str) {
        fs::write(self.path("new"), text).expect("the directory is ours");
        fs::rename(self.path("new"), self.path(name)).expect("the directory is ours");
    }

    fn openssl(&self, arguments: &str) {
        let mut command = Command::new("openssl");
        command.current_dir(self.0.path()).args(arguments.split_whitespace());
        Output::of(&mut command).success();
    }

    /// Writes `NAME.pem` and `NAME.key` with `openssl`, which has forms that `rcgen` lacks.
    fn issue(&self, name: &str, spec: Spec<'_>) {
        let Spec { curve, digest, names, extensions, .. } = spec;
        let subject = spec.subject.unwrap_or(name);
        self.write("ext", &format!("subjectAltName={names}\n{extensions}\n"));
        self.openssl(&format!(
            "req -newkey ec -pkeyopt ec_paramgen_curve:{curve} -nodes -keyout {name}.key \
             -subj /CN={subject} -out csr"
        ));
        let signer = match spec.issuer {
            Some(issuer) => format!("-cert {issuer}.pem -keyfile {issuer}.key"),
            None => format!("-selfsign -keyfile {name}.key"),
        };
        let end = if spec.is_expired { 2021 } else { 2126 };
        self.openssl(&format!(
            "ca -batch -notext -config ca.cnf {signer} -md {digest} -in csr -extfile ext \
             -startdate 20200101000000Z -enddate {end}0101000000Z -out {name}.pem"
        ));
    }

    /// Starts HTTPS servers on OpenSSL, described as in `server.py`.
    fn serve(&self, servers: &[Value]) -> Servers<'_> {
        let mut command = python("ssl", "processes/network/server.py");
        command.current_dir(self.0.path()).arg(json!(servers).to_string());
        let process = Program::spawn(command, "listening").expect("the servers start");
        let ports = serde_json::from_str(&self.read("ports")).expect("JSON");
        Servers { site: self, ports, _process: process }
    }

    /// Writes a configuration with one receiver, and returns the launcher of a server.
    fn launcher(&self, executable: &Path, mut receiver: Value) -> Launcher {
        receiver["name"] = "team".into();
        let route = json!({"receiver": "team", "group_by": ["alertname"], "group_wait": "0s"});
        let config = json!({"route": route, "receivers": [receiver]});
        Launcher::new(executable, &self.0).config(&config.to_string())
    }
}

/// Running HTTPS servers.
struct Servers<'a> {
    site: &'a Site,
    ports: Vec<u16>,
    _process: Program,
}

impl Servers<'_> {
    fn webhook(&self, index: usize, tls: &Value) -> Value {
        let url = format!("https://127.0.0.1:{}/", self.ports[index]);
        json!({"url": url, "http_config": {"tls_config": tls}})
    }

    /// Returns the notifications that a server got, as `alert` or `alert from client`.
    fn received(&self, index: usize) -> Vec<String> {
        self.site.read(&format!("received.{index}")).lines().map(str::to_owned).collect()
    }

    /// Returns the first error that a program logged about a server.
    fn error(&self, index: usize, program: &Program) -> Option<String> {
        let endpoint = format!("127.0.0.1:{}: ", self.ports[index]);
        program.log().into_iter().find(|line| line.contains(&endpoint))
    }
}

fn post(program: &Program, names: &[&str]) {
    let alerts: Value = names.iter().map(|name| json!({"labels": {"alertname": name}})).collect();
    let response = program.request("POST", "/api/v2/alerts", alerts.to_string().as_bytes());
    assert_eq!(response.expect("it responds").status, 200);
}

#[track_caller]
fn wait(what: &str, program: &Program, mut holds: impl FnMut() -> bool) {
    let end = Instant::now() + TIMEOUT;
    while !holds() {
        assert!(Instant::now() < end, "{what}: not in time\n{}", program.log().join("\n"));
        thread::sleep(Duration::from_millis(50));
    }
}

#[track_caller]
fn wait_log(program: &Program, text: &str) {
    assert!(program.wait_log(text, TIMEOUT), "no {text:?}:\n{}", program.log().join("\n"));
}
