//! A server that is started without care stays safe: its files, its ports and its data directory.

mod check;
mod gossip;
mod secret_files;
mod secrets;

use std::{
    fs::{self, Permissions},
    os::unix::fs::{PermissionsExt as _, symlink},
    path::Path,
    process::Command,
    time::{Duration, Instant, SystemTime},
};

use campana_config::default_text;
use campana_tests::{
    drivers::{Ctl, Launcher, Output, Program, ctl},
    http::{self, Response},
    sink::Sink,
};

use crate::operations::wait;

campana_tests::on_both! {
    the_default_file_is_loaded_and_reloaded,
    an_empty_extensions_file_is_refused_everywhere,
    a_deleted_token_file_revokes_only_its_token,
    a_token_file_that_stays_empty_revokes_its_token,
    the_samples_of_the_demo_reach_no_real_receiver,
    others_have_no_access_to_the_data_directory,
    authentication_keeps_the_gossip_port_closed,
    a_start_without_the_flag_of_the_access_rules_opens_nothing,
    a_reload_decides_whether_the_flag_can_be_lost,
}

const MAIN: &str = "{route: {receiver: r}, receivers: [{name: r}]}";
const EXTENSIONS_FLAG: &str = "--config.extensions-file=more.yml";
const WITHOUT_CLUSTER_FLAGS: &str = r#"for word; do
    shift; case $word in --cluster*) ;; *) set -- "$@" "$word" ;; esac
done; exec "$@""#;

fn write(directory: impl AsRef<Path>, name: &str, text: &str) {
    fs::write(directory.as_ref().join(name), text).expect("the directory is writable");
}

fn paging(url: &str) -> String {
    format!(
        "route: {{receiver: log, group_by: [alertname], group_wait: 0s, group_interval: 1s}}\n\
         receivers: [{{name: log, webhook_configs: [{{url: '{url}'}}]}}]"
    )
}

fn request(server: &Program, method: &str, path: &str) -> Response {
    server.request(method, path, b"").expect("a response")
}

fn get_with_token(server: &Program, path: &str, token: &str) -> Response {
    let head = format!(
        "GET {path} HTTP/1.1\r\nHost: h\r\nConnection: close\r\nAuthorization: Bearer {token}\r\n\r\n"
    );
    http::raw(server.address(), head.as_bytes()).expect("a response")
}

fn post_alert(server: &Program, name: &str) {
    let body = format!(r#"[{{"labels": {{"alertname": "{name}"}}}}]"#);
    let response = server.request("POST", "/api/v2/alerts", body.as_bytes());
    assert_eq!(response.expect("a response").status, 200);
}

fn the_default_file_is_loaded_and_reloaded(executable: &Path) {
    let (directory, sink) = (campana_tests::tempdir(), Sink::open().expect("a port"));
    let launcher = Launcher::new(executable, &directory);
    symlink("target.yml", directory.path().join("alertmanager.yml")).expect("a link");
    assert!(launcher.try_start().expect_err("the link dangles").contains("alertmanager.yml"));
    write(&directory, "target.yml", MAIN);
    let server = launcher.start();
    write(&directory, "target.yml", &paging(&sink.url()));
    assert_eq!(request(&server, "POST", "/-/reload").status, 200);
    post_alert(&server, "A");
    wait("the receiver of the file is notified", || sink.count() == 1);
}

fn an_empty_extensions_file_is_refused_everywhere(executable: &Path) {
    let directory = campana_tests::tempdir();
    let launcher = Launcher::new(executable, &directory).config(MAIN).flags([EXTENSIONS_FLAG]);
    write(&directory, "more.yml", "{people: , access: {anonymous: [admin]}}");
    let mut server = launcher.start();
    Ctl::new(&directory).server(&server.url()).run(&["config", "routes", "show"]).success();
    let error = "more.yml:1:1: the extensions file is empty";
    for text in ["", "# generated\n", "null", "---\n", "people:\nschedules: ~\n"] {
        write(&directory, "more.yml", text);
        for path in ["/-/reload", "/-/reload?dry_run=true"] {
            let response = request(&server, "POST", path);
            assert!(response.status != 200 && response.text().contains(error), "{text:?}");
        }
        let output = ctl(&directory, &["check-config", EXTENSIONS_FLAG, "config.yml"]);
        assert!(output.code == 1 && output.out.contains(error), "{output:?}");
    }
    assert!(request(&server, "GET", "/metrics").text().contains("access_rules_enabled 1"));
    assert_eq!(server.stop(), Ok(0));
    assert!(launcher.try_start().expect_err("it is empty").contains(error));
    write(&directory, "more.yml", "{} # on purpose");
    assert_eq!(request(&launcher.start(), "POST", "/-/reload").status, 200);
}

fn a_deleted_token_file_revokes_only_its_token(executable: &Path) {
    let directory = campana_tests::tempdir();
    let [ann, bob] = ["a", "b"].map(|letter| letter.repeat(32));
    write(&directory, "ann", &ann);
    write(&directory, "bob", &bob);
    let rules = "access: {grants: [{users: ['*'], may: [admin]}],
        tokens: [{user: ann, token_file: ann}, {user: bob, token_file: bob}]}";
    write(&directory, "more.yml", rules);
    let server =
        Launcher::new(executable, &directory).config(MAIN).flags([EXTENSIONS_FLAG]).start();
    let status = |token: &str| get_with_token(&server, "/api/v2/alerts", token).status;
    assert_eq!([status(&ann), status(&bob)], [200, 200]);
    write(&directory, "bob", "half");
    fs::remove_file(directory.path().join("ann")).expect("it exists");
    wait("the token is revoked", || status(&ann) == 401);
    assert_eq!(status(&bob), 200, "a half-written file keeps its token");
    server.wait_lines(&["token is revoked", "ann"]);
    write(&directory, "ann", &ann);
    wait("the token is back", || status(&ann) == 200);
}

fn a_token_file_that_stays_empty_revokes_its_token(executable: &Path) {
    let directory = campana_tests::tempdir();
    let [ann, bob] = ["a", "b"].map(|letter| letter.repeat(32));
    write(&directory, "ann", &ann);
    write(&directory, "bob", &bob);
    let rules = "access: {grants: [{users: ['*'], may: [admin]}],
        tokens: [{user: ann, token_file: ann}, {user: bob, token_file: bob}]}";
    write(&directory, "more.yml", rules);
    let server =
        Launcher::new(executable, &directory).config(MAIN).flags([EXTENSIONS_FLAG]).start();
    let status = |token: &str| get_with_token(&server, "/api/v2/alerts", token).status;
    // No request has come since this file became empty.
    let file = fs::File::create(directory.path().join("ann")).expect("writable");
    file.set_modified(SystemTime::now() - Duration::from_secs(60)).expect("it is ours");
    let emptied_at = Instant::now();
    write(&directory, "bob", "\n");
    wait("the first token is revoked", || status(&ann) == 401);
    let is_logged =
        |text| server.log().iter().any(|line| line.contains(text) && line.contains("ann must"));
    assert!(!is_logged("keeping its previous token"), "the first check revokes it");
    wait("the second token is revoked", || status(&bob) == 401);
    assert!(emptied_at.elapsed() >= Duration::from_secs(19), "the file may be being written");
    server.wait_lines(&["is empty, so its token is revoked", "bob"]);
    write(&directory, "bob", &bob);
    wait("the token is back", || status(&bob) == 200);
}

fn the_samples_of_the_demo_reach_no_real_receiver(executable: &Path) {
    let (directory, sink) = (campana_tests::tempdir(), Sink::open().expect("a port"));
    let launcher = Launcher::new(executable, &directory).flags(["--dispatch.warm-up=0s"]);
    let mut server = launcher.start();
    Ctl::new(&directory).server(&server.url()).run(&["demo"]).success();
    post_alert(&server, "Real");
    server.kill();
    let mut server = launcher.start();
    assert!(request(&server, "GET", "/api/v2/alerts").text().contains("campanactl-demo"));
    assert_eq!(server.stop(), Ok(0));

    let mut server = launcher.clone().config(&paging(&sink.url())).start();
    let alerts = request(&server, "GET", "/api/v2/alerts").text();
    assert!(alerts.contains("Real") && !alerts.contains("campanactl-demo"), "{alerts}");
    wait("the real alert is notified", || sink.count() > 0);
    assert_eq!(server.stop(), Ok(0));
    let is_sample = |body: &[u8]| String::from_utf8_lossy(body).contains("campanactl-demo");
    assert!(!sink.received().iter().any(|request| is_sample(&request.body)));

    // A copy of the built-in configuration could get a receiver, and be reloaded.
    let server = launcher.config(default_text()).start();
    let error = Ctl::new(&directory).server(&server.url()).run(&["demo"]).failure();
    assert!(error.contains("has a configuration file"), "{error}");
}

fn others_have_no_access_to_the_data_directory(executable: &Path) {
    let directory = campana_tests::tempdir();
    let data = directory.path().join("data");
    let launcher = Launcher::new(executable, &directory).script("umask 0 && exec \"$@\"");
    let mode = |path: &Path| fs::metadata(path).expect("it exists").permissions().mode() & 0o777;
    let set_mode =
        |path: &Path, mode| fs::set_permissions(path, Permissions::from_mode(mode)).expect("own");
    let files = || {
        let entries = fs::read_dir(&data).expect("a directory");
        Vec::from_iter(entries.map(|entry| entry.expect("readable").path()))
    };
    let mut server = launcher.start();
    post_alert(&server, "A");
    let has = |part: &str| files().iter().any(|path| path.to_string_lossy().contains(part));
    wait("there is a journal and history", || has("campana.journal") && has("campana.history"));
    assert!(files().iter().all(|path| mode(path) == 0o660), "{:?}", files());
    assert_eq!(server.stop(), Ok(0));
    assert_eq!([mode(&data), mode(&data.join("campana.checkpoint"))], [0o770, 0o660]);

    // As an earlier release leaves them, in a directory of its own and in a shared one.
    for (has_foreign_file, expected) in [(false, 0o750), (true, 0o755)] {
        let own = files();
        own.iter().for_each(|path| set_mode(path, 0o664));
        set_mode(&data, 0o755);
        if has_foreign_file {
            write(&data, "notes", "");
            set_mode(&data.join("notes"), 0o644);
        }
        assert_eq!(launcher.start().stop(), Ok(0));
        assert!(own.iter().filter(|path| path.exists()).all(|path| mode(path) == 0o660));
        assert_eq!(mode(&data), expected);
    }
    assert_eq!(mode(&data.join("notes")), 0o644);
}

fn authentication_keeps_the_gossip_port_closed(executable: &Path) {
    let directory = campana_tests::tempdir();
    write(&directory, "more.yml", "access: {anonymous: [admin]}");
    let hash = "$2y$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW";
    write(&directory, "web.yml", &format!("basic_auth_users: {{ann: {hash}}}"));
    for flag in ["--web.config.file=web.yml", EXTENSIONS_FLAG] {
        let launcher = Launcher::new(executable, &directory).config(MAIN).flags([flag]);
        let status = |server: &Program| {
            let url = server.url().replace("://", "://ann:secret@");
            Ctl::new(&directory).server(&url).run(&["cluster", "show"]).success()
        };
        let mut server = launcher.clone().script(WITHOUT_CLUSTER_FLAGS).start();
        assert!(status(&server).contains("disabled"), "{flag}");
        server.wait_lines(&["requires authentication", "--cluster.listen-address=0.0.0.0:9094"]);
        assert_eq!(server.stop(), Ok(0));
        let member = launcher.gossip().flags(["--cluster.trusted-network"]);
        assert!(!status(&member.start()).contains("disabled"), "{flag}");
    }
}

fn a_start_without_the_flag_of_the_access_rules_opens_nothing(executable: &Path) {
    let (directory, sink) = (campana_tests::tempdir(), Sink::open().expect("a port"));
    let lost = Launcher::new(executable, &directory).config(&paging(&sink.url()));
    let lost = lost.flags(["--dispatch.warm-up=0s"]);
    let complete = lost.clone().flags([EXTENSIONS_FLAG]);
    write(&directory, "more.yml", "access: {anonymous: [health]}");
    complete.start().kill();
    assert_eq!(fs::read(directory.path().join("data/campana.access")).expect("it exists"), b"");

    let mut server = lost.clone().script(WITHOUT_CLUSTER_FLAGS).start();
    server.wait_lines(&["level=ERROR", "Restore --config.extensions-file"]);
    server.wait_lines(&["Clustering is off", "requires authentication"]);
    post_alert(&server, "A");
    wait("the alert is notified", || sink.count() == 1);
    for path in ["/-/healthy", "/-/ready", "/metrics"] {
        assert_eq!(request(&server, "GET", path).status, 200, "{path}");
    }
    assert_eq!(request(&server, "POST", "//api/v2/alerts").status, 307);
    for (method, path) in [
        ("GET", "/"),
        ("GET", "/api/v2/alerts"),
        ("GET", "/api/v2/history/files"),
        ("POST", "/api/v2/silences"),
        ("POST", "/api/v2/heartbeats/job"),
        ("POST", "/-/reload"),
        ("GET", "/nowhere"),
    ] {
        let response = request(&server, method, path);
        let text = response.text();
        assert_eq!(response.status, 403, "{method} {path}");
        assert!(text.contains("restore --config.extensions-file") && text.contains("with {}"));
    }
    assert_eq!(server.stop(), Ok(0));

    // The refusals outlast a restart, and a member gossips without --cluster.trusted-network.
    let mut member = lost.clone().gossip().start();
    assert_eq!(request(&member, "GET", "/api/v2/silences").status, 403);
    assert!(request(&member, "GET", "/metrics").text().contains("alertmanager_cluster_members 1"));
    assert_eq!(member.stop(), Ok(0));
    let export = ["--storage.path=data", "--storage.export=exported"];
    Output::of(Command::new(executable).current_dir(&directory).args(export)).success();

    write(&directory, "more.yml", "{}");
    for launcher in [complete, lost] {
        let mut server = launcher.start();
        assert_eq!(request(&server, "GET", "/api/v2/silences").status, 200);
        assert_eq!(server.stop(), Ok(0));
    }
}

fn a_reload_decides_whether_the_flag_can_be_lost(executable: &Path) {
    const RULES: &str = "access: {anonymous: [admin]}";
    for (before, after, expected) in [("{}", RULES, 403), (RULES, "{}", 200)] {
        let directory = campana_tests::tempdir();
        let lost = Launcher::new(executable, &directory).config(MAIN);
        write(&directory, "more.yml", before);
        let mut server = lost.clone().flags([EXTENSIONS_FLAG]).start();
        write(&directory, "more.yml", after);
        assert_eq!(request(&server, "POST", "/-/reload").status, 200);
        let marker = directory.path().join("data/campana.access");
        wait("the change is on disk", || marker.exists() == (after == RULES));
        server.kill();
        assert_eq!(request(&lost.start(), "GET", "/api/v2/silences").status, expected);
    }
}
