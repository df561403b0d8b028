//! Web security on real sockets, in both servers: TLS, basic auth, limits, socket activation and
//! egress restrictions.

mod access;
mod egress;
mod error_pages;
mod eviction;
mod half_close;
mod http2;
mod identities;
mod limits;
mod long;
mod origins;
mod own_receivers;
mod peers;
mod silence_changes;
mod targets;
mod users;

use std::{
    fs,
    io::{Read as _, Write as _},
    net::TcpListener,
    os::fd::OwnedFd,
    path::Path,
    process::{Command, Stdio},
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
    thread,
    time::{Duration, Instant},
};

use campana_tests::drivers::{Launcher, Output, Program, built_program, tool};
use rustls::version::{TLS12, TLS13};
use tempfile::TempDir;

use crate::pki::{self, Pki};

/// Generates each test for both servers.
macro_rules! on_both {
    ($($place:ident :: $name:ident $(: $needs:literal)?),* $(,)?) => {
        mod campana {
            $(#[test] $(#[ignore = $needs])? fn $name() { super::$place::$name("campana"); })*
        }
        mod campana_std {
            $(#[test] $(#[ignore = $needs])? fn $name() { super::$place::$name("campana-std"); })*
        }
    };
}

on_both! {
    access::every_route_needs_its_permission,
    silence_changes::a_timeline_names_who_expired_a_silence_only_to_admins,
    own_receivers::a_person_tests_only_their_own_receivers,
    access::overrides_are_audited_under_the_name_of_the_user,
    access::only_the_proxy_names_users,
    error_pages::a_browser_gets_errors_as_pages,
    access::rules_come_and_go_with_reloads,
    access::only_verified_certificates_name_users,
    access::other_origins_cannot_write_as_a_user,
    access::clients_work_with_a_password,
    access::amtool_works_with_a_password: "needs amtool",
    access::names_stay_text_and_rules_stay_private,
    identities::tokens_rotate_and_bad_ones_change_nothing,
    identities::lockouts_and_removed_rules_are_reported,
    identities::only_whole_names_match,
    identities::a_reader_signs_in_and_gets_silences_within_the_scope,
    identities::only_admins_see_phone_numbers,
    identities::the_trail_has_outcomes_authors_and_rule_changes,
    tls::certificates_are_reloaded,
    tls::client_auth_types_are_enforced,
    tls::versions_suites_and_curves_are_configurable,
    tls::http2_is_offered_if_the_runtime_supports_it,
    tls::a_bad_file_is_explained,
    tls::activated_sockets_are_used,
    users::basic_auth_checks_passwords,
    users::a_password_after_a_challenge_is_no_refusal,
    users::many_wrong_passwords_lock_nobody_out,
    users::users_are_reloaded,
    users::headers_are_set,
    users::the_rate_is_limited,
    limits::plain_http_to_a_tls_port_is_rejected,
    limits::slow_handshakes_time_out,
    limits::limits_hold_under_tls,
    limits::debug_endpoints_do_not_exist,
    eviction::the_longest_idle_connection_is_evicted,
    origins::cross_origin_requests_change_nothing,
    origins::an_allowed_origin_uses_the_api,
    origins::an_allowed_origin_uses_a_token_but_no_identity_header,
    targets::targets_need_no_escapes,
    targets::targets_need_no_escapes_over_tls,
    half_close::half_closed_requests_are_served,
    half_close::departed_clients_free_their_connections,
    long::long_responses_arrive_complete,
    long::a_stalled_reader_blocks_no_other_client,
    egress::denied_addresses_are_not_contacted,
    egress::redirects_proxies_and_mail_are_guarded,
    peers::campanactl_authenticates,
    peers::amtool_and_prometheus_authenticate: "needs amtool and Prometheus",
}

/// The timeout for a change to take effect.
const TIMEOUT: Duration = Duration::from_secs(20);

const CONFIG: &str = "
route: {receiver: team, group_wait: 1h}
receivers: [{name: team}]
";

/// A directory to run a server in, with a CA certificate `ca` and a server certificate `server`.
struct Test {
    directory: TempDir,
    name: &'static str,
}

impl Test {
    fn new(name: &'static str) -> Self {
        let directory = campana_tests::tempdir();
        fs::write(directory.path().join("config.yml"), CONFIG).expect("the directory is writable");
        let test = Self { directory, name };
        test.pki().authority("ca");
        test.pki().issue("ca", "server", &["127.0.0.1", "localhost"]);
        test
    }

    fn pki(&self) -> Pki<'_> {
        Pki(self.directory.path())
    }

    fn write(&self, name: &str, text: &str) {
        let new = self.directory.path().join("new");
        let path = self.directory.path().join(name);
        fs::write(&new, text).expect("the directory is writable");
        fs::rename(new, path).expect("the directory is writable");
    }

    /// Starts the server with a web configuration.
    fn start(&self, web: &str) -> Program {
        self.write("web.yml", web);
        self.run(&[&self.web_flag()]).expect("it runs")
    }

    fn web_flag(&self) -> String {
        format!("--web.config.file={}", self.directory.path().join("web.yml").display())
    }

    fn run(&self, flags: &[&str]) -> Result<Program, String> {
        self.launcher().flags(flags).try_start()
    }

    fn launcher(&self) -> Launcher {
        static COUNT: AtomicUsize = AtomicUsize::new(0);
        // Each server gets its own data directory, because several may run at once.
        let data = self.directory.path().join(format!("data{}", COUNT.fetch_add(1, Relaxed)));
        let find = if self.name == "alertmanager" { tool } else { built_program };
        Launcher::new(&find(self.name), &self.directory).path("--storage.path", &data)
    }
}

/// Waits until a condition holds, and panics on timeout.
#[track_caller]
fn wait(what: &str, mut holds: impl FnMut() -> bool) {
    let end = Instant::now() + TIMEOUT;
    while !holds() {
        assert!(Instant::now() < end, "{what}: not in time");
        thread::sleep(Duration::from_millis(100));
    }
}

const TLS: &str = "tls_server_config: {cert_file: server.pem, key_file: server.key}\n";

mod tls {
    use super::*;

    pub(super) fn certificates_are_reloaded(name: &'static str) {
        let test = Test::new(name);
        let program = test.start(TLS);
        let pki = test.pki();
        let to = program.address();
        let has_http2 = name == "campana";
        assert!(program.wait_log(&format!("TLS is enabled.\" http2={has_http2}"), TIMEOUT));
        let client = pki.client(None);
        let shown = || {
            let connection = client.connect(to).expect("the handshake succeeds");
            let chain = connection.conn.peer_certificates().expect("there is one");
            chain[0].clone().into_owned()
        };
        let first = pki.certificate("server");
        assert_eq!(shown(), first);
        let mut kept = client.connect(to).expect("the handshake succeeds");
        let mut ask = move || {
            let get = "GET /-/healthy HTTP/1.1\r\nHost: x\r\n\r\n";
            kept.write_all(get.as_bytes()).expect("it is open");
            let mut response = Vec::new();
            while !response.ends_with(b"\r\n\r\nOK") {
                let mut byte = [0];
                kept.read_exact(&mut byte).expect("a response");
                response.push(byte[0]);
            }
        };
        ask();

        pki.issue("ca", "server", &["127.0.0.1"]);
        let second = pki.certificate("server");
        wait("the second certificate is shown", || shown() == second);
        assert!(program.wait_log("Reloaded the web configuration", TIMEOUT));
        ask();

        fs::write(pki.path("server.pem"), "nonsense").expect("the directory is writable");
        wait("the broken file is seen", || {
            assert_eq!(shown(), second, "what works stays");
            program.wait_log("server.pem is not PEM", Duration::from_millis(10))
        });
        test.write("web.yml", "basic_auth_users: {}\n");
        wait("the attempt to disable TLS is logged", || {
            assert_eq!(client.status(to), Ok(200));
            program.wait_log("TLS cannot be switched on or off", Duration::from_millis(10))
        });
        assert!(program.wait_log("keeping the previous one", TIMEOUT));
        test.write("web.yml", TLS);
        pki.issue("ca", "server", &["127.0.0.1"]);
        let third = pki.certificate("server");
        wait("the third certificate is shown", || shown() == third);
        ask();
    }

    pub(super) fn client_auth_types_are_enforced(name: &'static str) {
        let test = Test::new(name);
        let pki = test.pki();
        pki.issue("ca", "good", &["good.example", "spiffe://x/good"]);
        pki.issue("ca", "other", &["other.example", "*.good.example"]);
        pki.authority("strangers");
        pki.issue("strangers", "stranger", &["good.example"]);
        let ca = "client_ca_file: ca.pem";
        let sans = "client_allowed_sans: [me@good.example, 'spiffe://x/good']";
        // The expected admission without a certificate, and with `good`, `other` and `stranger`.
        let cases = [
            ("NoClientCert", String::new(), [true, true, true, true]),
            ("RequestClientCert", String::new(), [true, true, true, true]),
            ("RequireAnyClientCert", String::new(), [false, true, true, true]),
            ("VerifyClientCertIfGiven", ca.into(), [true, true, true, false]),
            ("RequireAndVerifyClientCert", ca.into(), [false, true, true, false]),
            ("RequireAndVerifyClientCert", format!("{ca}, {sans}"), [false, true, false, false]),
            ("VerifyClientCertIfGiven", format!("{ca}, {sans}"), [true, true, false, false]),
        ];
        for (kind, more, expected) in cases {
            let program = test.start(&format!(
                "tls_server_config: {{cert_file: server.pem, key_file: server.key, \
                 client_auth_type: {kind}, {more}}}\n"
            ));
            let shown = [None, Some("good"), Some("other"), Some("stranger")];
            for (shown, expected) in shown.into_iter().zip(expected) {
                for version in [&TLS12, &TLS13] {
                    let client = pki.client_of(shown, &[version], &[]);
                    let status = client.status(program.address());
                    let text = format!("{kind} {more} {shown:?} {version:?}: {status:?}");
                    assert_eq!(status == Ok(200), expected, "{text}\n{:#?}", program.log());
                }
            }
        }
        // The client CA file can change at run time too.
        let verify = format!("{TLS}  ").replace(
            '}',
            &format!(", {ca}, client_auth_type: {}}}", { "RequireAndVerifyClientCert" }),
        );
        let program = test.start(&verify);
        let good = pki.client(Some("good"));
        let stranger = pki.client(Some("stranger"));
        assert_eq!(good.status(program.address()), Ok(200));
        test.write("web.yml", &verify.replace("ca.pem", "strangers.pem"));
        wait("others are trusted", || stranger.status(program.address()) == Ok(200));
        assert!(good.status(program.address()).is_err());
    }

    pub(super) fn versions_suites_and_curves_are_configurable(name: &'static str) {
        let test = Test::new(name);
        let pki = test.pki();
        let with = |more: &str| test.start(&TLS.replace('}', &format!(", {more}}}")));
        let agree = |program: &Program, version| {
            let client = pki.client_of(None, &[version], &[]);
            let connection = client.connect(program.address()).ok()?;
            let suite = connection.conn.negotiated_cipher_suite()?;
            let group = connection.conn.negotiated_key_exchange_group()?;
            Some(format!("{:?} {:?}", suite.suite(), group.name()))
        };
        let program = with("min_version: TLS13");
        assert!(agree(&program, &TLS12).is_none() && agree(&program, &TLS13).is_some());
        let program = with("max_version: TLS12, min_version: TLS10");
        assert!(agree(&program, &TLS12).is_some() && agree(&program, &TLS13).is_none());
        let suite = "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256";
        let program = with(&format!("cipher_suites: [{suite}], curve_preferences: [CurveP384]"));
        assert_eq!(agree(&program, &TLS12), Some(format!("{suite} secp384r1")));
        let thirteen = agree(&program, &TLS13).expect("not chosen by this");
        assert!(thirteen.ends_with("secp384r1"), "{thirteen}");
        let hybrid = agree(&with("curve_preferences: [X25519MLKEM768]"), &TLS13);
        assert!(hybrid.as_ref().is_some_and(|it| it.ends_with("X25519MLKEM768")), "{hybrid:?}");
    }

    pub(super) fn http2_is_offered_if_the_runtime_supports_it(name: &'static str) {
        let test = Test::new(name);
        test.write("web.yml", TLS);
        // Raise the default of eight, because more concurrent requests follow below.
        let program = test.run(&[&test.web_flag(), "--web.get-concurrency=100"]).expect("it runs");
        let chosen = |program: &Program, offered: &[&str]| {
            let client = test.pki().client_of(None, &[&TLS13], offered);
            let connection = client.connect(program.address()).map_err(|e| e.to_string())?;
            let chosen = connection.conn.alpn_protocol().unwrap_or_default();
            Ok::<_, String>(String::from_utf8_lossy(chosen).into_owned())
        };
        assert_eq!(chosen(&program, &["h2", "http/1.1"]), Ok("http/1.1".to_owned()));
        assert_eq!(chosen(&program, &["http/1.1"]), Ok("http/1.1".to_owned()));
        assert_eq!(chosen(&program, &[]), Ok(String::new()));

        let curl = |arguments: &[&str]| {
            let mut command = Command::new("curl");
            command.args(["-sS", "--max-time", "20", "--cacert"]).arg(test.pki().path("ca.pem"));
            command.args(["-w", " %{http_version} %{http_code}\n", "--http2"]).args(arguments);
            Output::of(&mut command).out
        };
        let url = |path: &str| format!("https://{}{path}", program.address());
        let response = curl(&[&url("/-/healthy")]);
        assert_eq!(response, "OK 1.1 200\n");
        // Requests with bodies, one that is too large, and many concurrent ones.
        let json = ["-H", "Content-Type: application/json", "-d"];
        let alerts = r#"[{"labels": {"alertname": "Two"}}]"#;
        let to = url("/api/v2/alerts");
        let post = [&json[..], &[alerts, &to]].concat();
        assert_eq!(curl(&post), " 1.1 200\n");
        let large = test.pki().path("large");
        fs::write(&large, vec![b'['; 40 << 20]).expect("the directory is writable");
        let large = format!("@{}", large.display());
        let post = [&json[..2], &["--data-binary", &large, &to]].concat();
        let response = curl(&post);
        assert!(response.ends_with("413\n") || response.ends_with(" 000\n"), "{response}");
        let many = vec![to.clone(); 40];
        // With HTTP/1.1 each needs a handshake, and on a busy machine 40 of those time out.
        let many: Vec<&str> = ["-Z", "--parallel-max", "4"]
            .into_iter()
            .chain(many.iter().map(String::as_str))
            .collect();
        let response = curl(&many);
        assert_eq!(response.matches("\"alertname\":\"Two\"").count(), 40, "{response}");
        assert_eq!(response.matches(" 200\n").count(), 40, "{response}");
        if name == "campana" {
            smol::block_on(http2::check_requests(&test, program.address()));
        }
        // This comes last, because the first server would reload the changed file.
        let one = test.start(&format!("{TLS}http_server_config: {{http2: false}}\n"));
        assert_eq!(chosen(&one, &["h2", "http/1.1"]), Ok("http/1.1".to_owned()));
        assert!(chosen(&one, &["h2"]).is_err());
    }

    pub(super) fn a_bad_file_is_explained(name: &'static str) {
        let test = Test::new(name);
        for (web, part) in [
            ("tls_server_config: {cert_file: server.pem}", "missing one of key or key_file"),
            (&*TLS.replace("server.key", "gone.key"), "gone.key"),
            (&*TLS.replace("server.key", "ca.key"), "unable to use the server certificate"),
            (&*TLS.replace('}', ", max_version: TLS11}"), "no usable TLS version"),
            (&*TLS.replace('}', ", cipher_suites: [TLS_RSA_WITH_RC4_128_SHA]}"), "not supported"),
            (&*TLS.replace('}', ", curve_preferences: [CurveP999]}"), "CurveP999"),
            ("basic_auth_users: {me: secret}", "not a bcrypt hash"),
            ("nonsense: 1", "field nonsense not found"),
        ] {
            test.write("web.yml", web);
            let error = test.run(&[&test.web_flag()]).expect_err(web);
            assert!(error.contains(part) && error.contains("exit status: 1"), "{web}: {error}");
            assert!(!error.contains("secret"), "{error}");
        }
        let error = test.run(&["--web.config.file=nowhere.yml"]).expect_err("there is no file");
        assert!(error.contains("nowhere.yml"), "{error}");
        let error = test.run(&["--web.systemd-socket"]).expect_err("there are no sockets");
        assert!(error.contains("no socket activation file descriptors found"), "{error}");
    }

    pub(super) fn activated_sockets_are_used(name: &'static str) {
        let test = Test::new(name);
        test.write("web.yml", TLS);
        // The shell's process id carries over to the server through `exec`.
        let script = "exec 3<&0 </dev/null; LISTEN_PID=$$ LISTEN_FDS=1 exec \"$@\"";
        let flags = ["--web.systemd-socket", "--web.listen-address=127.0.0.1:1", &test.web_flag()];
        let launcher = test.launcher().script(script).flags(flags);
        let start = |standard_input: Stdio| launcher.try_start_with(standard_input);
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let at = listener.local_addr().expect("bound");
        // Like a service manager, keep the socket and pass it to the next process too.
        for _ in 0..2 {
            let handed = listener.try_clone().expect("a file");
            let mut program = start(OwnedFd::from(handed).into()).expect("it runs");
            assert_eq!(program.address(), at);
            assert_eq!(test.pki().client(None).status(at), Ok(200));
            assert_eq!(program.stop(), Ok(0));
        }
        let file = fs::File::open(test.pki().path("config.yml")).expect("it was written");
        let error = start(file.into()).expect_err("a file is no socket");
        assert!(error.contains("is not a listening TCP socket"), "{error}");
    }
}

/// Reads a file that the test wrote.
fn read(path: &Path) -> String {
    fs::read_to_string(path).expect("it was written")
}
