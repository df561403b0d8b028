//! Receivers that share a mail account share its login pause and its OAuth2 tokens.

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    sync::Mutex,
    thread,
    time::Duration,
};

use campana_tests::{
    drivers::{Launcher, Program},
    mock,
};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{PASSWORD, Server, WAIT_MAX, wait};

campana_tests::on_both! {
    a_wrong_password_is_tried_once_for_all_receivers: "needs aiosmtpd",
    a_rotated_refresh_token_survives_reloads_and_kills: "needs aiosmtpd",
    a_refused_access_token_is_replaced_at_once: "needs aiosmtpd",
    an_echoed_refresh_token_is_not_logged: "needs aiosmtpd",
    a_damaged_token_file_does_not_stop_mail: "needs aiosmtpd",
    a_token_file_of_another_format_is_logged_and_kept: "needs aiosmtpd",
}

const RECEIVERS: usize = 8;

fn refresh_token(request: &mock::Received) -> String {
    request.body.rsplit('=').next().unwrap_or_default().to_owned()
}

/// A token server that rotates the refresh token at every request and refuses old ones.
struct TokenServer(mock::Server);

impl TokenServer {
    /// Starts a server whose first `revoked` access tokens the mail server refuses.
    fn start(revoked: usize) -> Self {
        let current = Mutex::new(0);
        Self(mock::Server::start(mock::Tls::None, move |request| {
            let mut current = current.lock().expect("no panics");
            let token = refresh_token(request);
            let (status, body) = if token == format!("r3fresh-{current}") {
                *current += 1;
                let access = if *current > revoked { PASSWORD } else { "revoked" };
                let next = format!("r3fresh-{current}");
                (
                    "200 X",
                    json!({"access_token": access, "expires_in": 3600, "refresh_token": next}),
                )
            } else {
                let description = format!("bad token {token}");
                ("400 X", json!({"error": "invalid_grant", "error_description": description}))
            };
            mock::response(status, "Content-Type: application/json\r\n", &body.to_string())
        }))
    }

    /// Returns the refresh tokens that it received.
    fn received(&self) -> Vec<String> {
        self.0.received().iter().map(refresh_token).collect()
    }

    fn settings(&self, client_secret: &str) -> Value {
        json!({"smtp_auth_oauth2": {
            "client_id": "id",
            "client_secret": client_secret,
            "refresh_token": "r3fresh-0",
            "token_url": format!("http://{}/token", self.0.address()),
        }})
    }
}

/// A mail server, and the files of a program whose receivers all get every alert.
struct Site {
    server: Server,
    directory: TempDir,
}

impl Site {
    fn new(mechanism: &str, credentials: Value) -> Self {
        let server = Server::start(json!({"auth": mechanism}));
        let site = Self { server, directory: campana_tests::tempdir() };
        site.configure(credentials);
        site
    }

    fn configure(&self, mut global: Value) {
        global["smtp_smarthost"] = self.server.program.address().to_string().into();
        global["smtp_from"] = "am@b.test".into();
        global["smtp_require_tls"] = false.into();
        global["smtp_auth_username"] = "user".into();
        let names = || (0..RECEIVERS).map(|number| format!("team{number}"));
        let routes: Value =
            names().map(|name| json!({"receiver": name, "continue": true})).collect();
        let receiver = |name| json!({"name": name, "email_configs": [{"to": format!("{name}@b.test"), "html": ""}]});
        let config = json!({
            "global": global,
            "route": {"receiver": "team0", "group_by": ["alertname"], "group_wait": "0s", "routes": routes},
            "receivers": names().map(receiver).collect::<Value>(),
        });
        fs::write(self.path("config.yml"), config.to_string()).expect("the directory is ours");
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn start(&self, executable: &Path) -> Program {
        Launcher::new(executable, &self.directory).flags(["--log.level=debug"]).start()
    }

    /// Waits until every receiver has a mail about an alert.
    #[track_caller]
    fn expect_mails(&self, program: &Program, name: &str) {
        let has_mail = |number| {
            self.server.mails().iter().any(|mail| {
                mail["to"] == json!([format!("team{number}@b.test")])
                    && mail["content"].as_str().is_some_and(|it| it.contains(name))
            })
        };
        let arrived = wait(|| (0..RECEIVERS).all(has_mail));
        let log = program.log().join("\n");
        assert!(arrived && !log.contains("r3fresh") && !log.contains(PASSWORD), "{log}");
    }
}

fn post(program: &Program, path: &str, body: &str) {
    assert_eq!(program.request("POST", path, body.as_bytes()).expect("a response").status, 200);
}

fn fire(program: &Program, name: &str) {
    post(program, "/api/v2/alerts", &json!([{"labels": {"alertname": name}}]).to_string());
}

fn a_wrong_password_is_tried_once_for_all_receivers(executable: &Path) {
    let site = Site::new("PLAIN", json!({"smtp_auth_password": "wrong"}));
    let program = site.start(executable);
    fire(&program, "First");
    assert!(program.wait_log("refused the login of user", WAIT_MAX), "{:#?}", program.log());
    site.server.program.wait_lines(&["login attempt"]);
    thread::sleep(Duration::from_secs(2));
    let logins = site.server.program.log().iter().filter(|it| *it == "login attempt").count();
    assert_eq!(logins, 1);
    site.configure(json!({"smtp_auth_password": PASSWORD}));
    post(&program, "/-/reload", "");
    site.expect_mails(&program, "First");
}

fn a_rotated_refresh_token_survives_reloads_and_kills(executable: &Path) {
    let tokens = TokenServer::start(0);
    let site = Site::new("XOAUTH2", tokens.settings("one"));
    let mut program = site.start(executable);
    fire(&program, "First");
    site.expect_mails(&program, "First");
    // Another client secret needs another access token.
    site.configure(tokens.settings("two"));
    post(&program, "/-/reload", "");
    fire(&program, "Second");
    site.expect_mails(&program, "Second");
    let file = site.path("data/campana.tokens");
    assert!(wait(|| fs::read_to_string(&file).is_ok_and(|it| it.contains("r3fresh-2"))));
    assert_eq!(fs::metadata(&file).expect("it exists").permissions().mode() & 0o777, 0o600);
    program.kill();
    let mut program = site.start(executable);
    fire(&program, "Third");
    site.expect_mails(&program, "Third");
    assert_eq!(tokens.received(), ["r3fresh-0", "r3fresh-1", "r3fresh-2"]);
    assert_eq!(program.stop(), Ok(0));
    for entry in fs::read_dir(site.path("data")).expect("it exists").map_while(Result::ok) {
        let content = fs::read(entry.path()).unwrap_or_default();
        let has_token = String::from_utf8_lossy(&content).contains("r3fresh-3");
        assert_eq!(has_token, entry.path() == file, "{entry:?}");
    }
}

fn an_echoed_refresh_token_is_not_logged(executable: &Path) {
    let mut settings = TokenServer::start(0).settings("one");
    settings["smtp_auth_oauth2"]["refresh_token"] = "1//r3fresh-old".into();
    let site = Site::new("XOAUTH2", settings);
    let program = site.start(executable);
    fire(&program, "First");
    assert!(program.wait_log("bad token", WAIT_MAX));
    let log = program.log().join("\n");
    assert!(log.contains("bad token <redacted>") && !log.contains("r3fresh"), "{log}");
}

fn a_refused_access_token_is_replaced_at_once(executable: &Path) {
    let tokens = TokenServer::start(1);
    let site = Site::new("XOAUTH2", tokens.settings("one"));
    let program = site.start(executable);
    fire(&program, "First");
    site.expect_mails(&program, "First");
    assert_eq!(tokens.received(), ["r3fresh-0", "r3fresh-1"]);
    assert!(!program.log().join("\n").contains("Notify attempt failed"), "{:#?}", program.log());
}

fn a_damaged_token_file_does_not_stop_mail(executable: &Path) {
    let tokens = TokenServer::start(0);
    let site = Site::new("XOAUTH2", tokens.settings("one"));
    fs::create_dir(site.path("data")).expect("the directory is ours");
    fs::write(site.path("data/campana.tokens"), r#"["r3fresh-9"#).expect("the directory is ours");
    let program = site.start(executable);
    assert!(program.wait_log("Reading rotated OAuth2 refresh tokens failed", WAIT_MAX));
    fire(&program, "First");
    site.expect_mails(&program, "First");
}

fn a_token_file_of_another_format_is_logged_and_kept(executable: &Path) {
    let tokens = TokenServer::start(0);
    let site = Site::new("XOAUTH2", tokens.settings("one"));
    let file = site.path("data/campana.tokens");
    let newer = r#"{"format":2,"accounts":["r3fresh-9"]}"#;
    fs::create_dir(site.path("data")).expect("the directory is ours");
    fs::write(&file, newer).expect("the directory is ours");
    let mut program = site.start(executable);
    assert!(program.wait_log("the file has format 2", WAIT_MAX), "{:#?}", program.log());
    fire(&program, "First");
    site.expect_mails(&program, "First");
    assert!(program.wait_log("Saving a rotated OAuth2 refresh token failed", WAIT_MAX));
    assert_eq!(program.stop(), Ok(0));
    assert_eq!(fs::read_to_string(&file).expect("it exists"), newer);
    assert!(!program.log().concat().contains("r3fresh"));
}
