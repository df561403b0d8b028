//! The tools of a responder: manual escalations, filters, rows, exports and `campanactl`.

mod access;
mod filters;
mod hand_pages;
mod markdown;
mod pages;
mod team;

use std::{fs, path::Path, time::Duration};

use campana_tests::drivers::{Ctl, Launcher, Program, built_program};

campana_tests::on_both! {
    a_manual_escalation_ends_the_acknowledgement_and_survives_a_kill,
    a_terminal_gets_subjects_and_no_control_characters_of_users,
}

const CONFIG: &str = "
route: {receiver: chat, group_wait: 0s}
receivers: [{name: chat, log_configs: [{}]}, {name: phone, log_configs: [{}]}]
";

fn a_manual_escalation_ends_the_acknowledgement_and_survives_a_kill(executable: &Path) {
    let directory = campana_tests::tempdir();
    let home = directory.path();
    let extensions = "
receivers: [{name: lead, log_configs: [{}]}]
escalations: [{receiver: chat, steps: [{after: 1h, receiver: phone}, {after: 2h, receiver: lead}]}]
";
    fs::write(home.join("e.yml"), extensions).expect("the directory is writable");
    let flags = ["--config.extensions-file=e.yml", "--dispatch.warm-up=0s"];
    let launcher = Launcher::new(executable, home).config(CONFIG).flags(flags);
    let run = |server: &Program, words: &[&str]| Ctl::new(home).server(&server.url()).run(words);
    let escalate = ["alert", "escalate", "DiskFull", "--author=ann", "--comment=help"];

    let mut server = launcher.start();
    assert!(run(&server, &escalate).failure().contains("no firing alert matches"));
    run(&server, &["alert", "add", "DiskFull"]).success();
    run(&server, &["ack", "add", "DiskFull", "--author=ann", "--comment=mine"]).success();
    let table = run(&server, &["alert", "query"]).success();
    assert!(table.contains("Acknowledged") && table.contains(" ann until "), "{table}");
    assert_eq!(run(&server, &escalate).success(), "Escalated 1 alert to phone.\n");
    assert!(server.wait_log("Escalation step delivered", Duration::from_secs(60)));
    server.kill();

    let server = launcher.start();
    assert!(!run(&server, &["alert", "query"]).success().contains("Acknowledged"));
    assert_eq!(run(&server, &escalate).success(), "Escalated 1 alert to lead.\n");
    assert!(run(&server, &escalate).failure().contains("have no next step"));
}

fn a_terminal_gets_subjects_and_no_control_characters_of_users(executable: &Path) {
    let directory = campana_tests::tempdir();
    let home = directory.path();
    let server = Launcher::new(executable, home).config(CONFIG).start();
    let (client, text) = (Ctl::new(home).server(&server.url()), "\x1b]0;title\x07");
    let (summary, comment) = (format!("--annotation=summary={text}"), format!("--comment={text}"));
    for pod in ["pod=web-1", "pod=web-2"] {
        client.run(&["alert", "add", "Crash", pod, "cluster=eu", &summary]).success();
    }
    client.run(&["ack", "add", "Crash", &format!("--author={text}"), &comment]).success();
    client.run(&["silence", "add", "Other", &comment]).success();
    let (program, url) = (built_program("campanactl"), server.url());
    let (program, url) = (program.display().to_string(), format!("--alertmanager.url={url}"));
    for setting in ["NO_COLOR=1", "TERM=dumb", "TERM=xterm"] {
        let run = |words: &[&str]| {
            let all = [&[setting, &program, &url], words].concat();
            Ctl::of(Path::new("env"), home).run_on_terminal(&all)
        };
        for list in ["alert", "silence", "ack"] {
            for format in ["simple", "extended"] {
                let out = run(&[list, "query", "-o", format]);
                assert!(out.contains("]0;title") && !out.contains('\x07'), "{setting}: {out:?}");
                assert!(!out.contains("\x1b]"), "{setting}: {out:?}");
            }
        }
        let out = run(&["alert", "query"]);
        assert!(out.contains("web-1") && out.contains("web-2") && !out.contains("eu"), "{out}");
    }
}
