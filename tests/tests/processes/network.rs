//! Connections and TLS under the conditions of real networks, in both programs.
#![allow(clippy::print_stderr, reason = "a skipped test says so")]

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

use campana_tests::drivers::Program;
use serde_json::{Value, json};
use tempfile::TempDir;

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
        let site = Self(tempfile::tempdir().expect("a directory"));
        site.write("ca.cnf", OPENSSL_CA);
        site.write("index", "");
        site.issue("ca", CA);
        site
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
        let output = command.output().expect("openssl is installed");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }

    /// Writes `NAME.pem` and `NAME.key`.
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
        let mut command = Command::new("python3");
        let script =
            Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/processes/network/server.py");
        command.current_dir(self.0.path()).arg(script).arg(json!(servers).to_string());
        let process = Program::spawn(command, "listening").expect("the servers start");
        let ports = serde_json::from_str(&self.read("ports")).expect("JSON");
        Servers { site: self, ports, _process: process }
    }

    /// Returns a command that runs a program in a mount namespace of its own, with a file or
    /// directory of this site at `target`; `None` if namespaces are not permitted.
    fn with_mount(&self, source: &str, target: &str, executable: &Path) -> Option<Command> {
        let may_mount = Command::new("unshare").args(["-m", "true"]).output();
        if !may_mount.is_ok_and(|output| output.status.success()) {
            eprintln!("skipped: no file system can be mounted here");
            return None;
        }
        let mut command = Command::new("unshare");
        let script = r#"mount --bind "$1" "$2" && shift 2 && exec "$@""#;
        command.current_dir(self.0.path()).args(["-m", "sh", "-c", script, "sh", source, target]);
        command.arg(executable);
        Some(command)
    }

    /// Writes a configuration with one receiver, and starts a command with the usual arguments.
    fn spawn(&self, mut command: Command, mut receiver: Value) -> Result<Program, String> {
        receiver["name"] = "team".into();
        let route = json!({"receiver": "team", "group_by": ["alertname"], "group_wait": "0s"});
        self.write("config.yml", &json!({"route": route, "receivers": [receiver]}).to_string());
        command.current_dir(self.0.path()).args([
            "--config.file=config.yml",
            "--web.listen-address=127.0.0.1:0",
            "--cluster.listen-address=",
        ]);
        Program::spawn(command, "msg=\"Listening on\"")
    }

    fn start(&self, executable: &Path, receiver: Value) -> Program {
        self.spawn(Command::new(executable), receiver).expect("it runs")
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
