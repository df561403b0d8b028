//! Follows the guide for several teams.

use std::fs;

use campana_tests::drivers::ctl;

use super::tutorial::{protection, write_files};
use crate::pki::Pki;

#[test]
fn the_files_are_valid_and_pass_their_tests() {
    let page = super::pages().into_iter().find(|page| page.name == "TEAMS.md");
    let (page, directory) = (page.expect("the page exists"), campana_tests::tempdir());
    write_files(&page, directory.path());
    write_files(&protection(), directory.path());
    let pki = Pki(directory.path());
    pki.authority("ca");
    pki.issue("ca", "server", &["127.0.0.1"]);
    let check = [
        "check-config",
        "--strict",
        "alertmanager.yml",
        "--config.extensions-file=teams.yml",
        "--web.config.file=web.yml",
    ];
    let checked = ctl(&directory, &check);
    assert!(checked.code == 0 && !checked.err.contains("Warning"), "{}", checked.text());
    ctl(&directory, &["test", "teams.test.yml"]).success();

    // The leaver may not be removed while their rotation still applies.
    let file = directory.path().join("teams.yml");
    let text = fs::read_to_string(&file).expect("the guide has it");
    fs::write(&file, text.replace("2026-04-06T09:00", "2199-04-01T09:00")).expect("it is writable");
    let checked = ctl(&directory, &check);
    assert!(checked.code == 1 && checked.out.contains("person \"hal\""), "{}", checked.text());
}
