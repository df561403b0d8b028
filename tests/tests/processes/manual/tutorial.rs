//! Follows the on-call tutorial: its configuration test, its protected server and its drill.

use std::{fs, path::Path, process::Command};

use campana_tests::drivers::{Launcher, Output, built_program, ctl};

use super::Page;
use crate::pki::Pki;

/// The server's address in the tutorial.
const ADDRESS: &str = "alerts.example.org:9093";

/// The bcrypt hash of the password `secret`.
const HASH: &str = "$2y$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW";

fn tutorial() -> Page {
    let page = super::pages().into_iter().find(|it| it.name == "ON-CALL-TUTORIAL.md");
    page.expect("the page exists")
}

/// Returns the section to which the tutorial sends its reader for passwords.
pub(super) fn protection() -> Page {
    let page = super::pages().into_iter().find(|it| it.name == "PRODUCTION.md");
    let page = page.expect("the page exists");
    let section = page.text.split("\n## ").find(|it| it.starts_with("Protect the server\n"));
    Page { text: section.expect("the section exists").to_owned(), ..page }
}

/// Writes each YAML block to the file that its first line names, or appends it if that line ends in
/// `, continued`.
pub(super) fn write_files(page: &Page, home: &Path) {
    fs::create_dir_all(home.join(".config/amtool")).expect("the directory is writable");
    for block in page.blocks(&["yaml"]) {
        let name = block.lines().next().and_then(|it| it.strip_prefix("# ")).expect("a file name");
        let mut text = block.replace("HASH", HASH).replace("PASSWORD", "secret");
        let continued = name.strip_suffix(", continued");
        let path = home.join(continued.unwrap_or(name).trim_start_matches("~/"));
        if continued.is_some() {
            text.insert_str(0, &fs::read_to_string(&path).expect("an earlier block has begun it"));
        }
        fs::write(path, text).expect("the directory is writable");
    }
}

#[test]
fn the_rotation_passes_its_test() {
    let directory = campana_tests::tempdir();
    write_files(&tutorial(), directory.path());
    ctl(&directory, &["test", "team.test.yml"]).success();
}

#[test]
fn the_server_needs_a_password_and_the_commands_of_the_drill_have_one() {
    let directory = campana_tests::tempdir();
    let home = directory.path();
    let chat = campana_tests::sink::Sink::open().expect("a port");
    let mut page = tutorial();
    page.text = page.text.replace("http://localhost:8080/chat", &chat.url());
    write_files(&page, home);
    write_files(&protection(), home);
    let pki = Pki(home);
    pki.authority("ca");
    pki.issue("ca", "server", &["127.0.0.1"]);

    let start = page.blocks(&["text"]).into_iter().find(|it| it.starts_with("campana "));
    let words = start.expect("the tutorial starts a server").split_whitespace();
    let flags: Vec<&str> = words.filter(|it| it.starts_with("--")).collect();
    let opens_gossip = flags.iter().any(|flag| flag.starts_with("--cluster."));
    assert!(!opens_gossip, "gossip needs no password: {flags:?}");
    let server = Launcher::new(&built_program("campana"), home).flags(flags).start();
    for line in ["GET /", "GET /api/v2/alerts", "POST /api/v2/silences", "POST /acknowledge"] {
        let response = pki.client(None).ask(server.address(), line, "Content-Length: 0\r\n");
        assert_eq!(response.expect("a response").status, 401, "{line}");
    }

    let settings = home.join(".config/amtool/config.yml");
    let text = fs::read_to_string(&settings).expect("the tutorial configures campanactl");
    assert!(text.contains(ADDRESS), "{text}");
    let text = text.replace(ADDRESS, &server.address().to_string());
    fs::write(settings, text).expect("the directory is writable");

    // A command stands in for the answer on the phone.
    let answer = "campanactl ack add DrillAnswered --author=ann -c on-it; campanactl ack query";
    let script = page.blocks(&["bash"]).concat().replace("campanactl ack query", answer);
    let client = built_program("campanactl");
    let path = format!("{}:/usr/bin:/bin", client.parent().expect("a directory").display());
    let mut shell = Command::new("bash");
    shell.arg("-ec").arg(script).current_dir(home).env_clear();
    shell.env("HOME", home).env("PATH", path).env("USER", "ann");
    let printed = Output::of(shell.env("SSL_CERT_FILE", pki.path("ca.pem"))).success();
    assert!(printed.contains("On call: ann") && printed.contains("on-it"), "{printed}");
}
