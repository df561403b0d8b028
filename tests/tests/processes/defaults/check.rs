//! `check-config` fails for what it knows, while a server only warns. An offline receiver test
//! leaves refresh tokens alone.

use std::{fs, os::unix::fs::symlink, path::Path};

use campana_tests::{
    drivers::{Ctl, Launcher, Output, built_program, ctl},
    sink::Sink,
};

use super::{EXTENSIONS_FLAG, request, write};

campana_tests::on_both! {
    a_server_only_warns_of_settings_that_notify_nobody,
}

const MAIN: &str = "
route: {receiver: none, routes: [{matchers: [team=db], receiver: db}]}
receivers: [{name: none}, {name: db, webhook_configs: [{url: 'http://127.0.0.1:1/'}]}]
time_intervals: [{name: day, time_intervals: [{times: [{start_time: '09:00', end_time: '17:00'}]}]}]";

fn check(directory: impl AsRef<Path>, flags: &[&str]) -> Output {
    ctl(directory, &[&["check-config", "config.yml"], flags].concat())
}

fn schedule(zone: &str, channel: &str) -> String {
    format!(
        "people: [{{name: ann, via: {{push: {channel}}}}}]
schedules: [{{name: s, location: {zone}, fallback: db,
  rotations: [{{from: 2020-01-06T09:00, every: 1w, people: [ann], during: [day]}}]}}]
receivers: [{{name: none, on_call: {{schedule: s, via: push}}}}, {{name: bare}}]"
    )
}

fn twilio(from: &str, mode: &str) -> String {
    format!(
        "receivers: [{{name: none, twilio_configs: [{{api_url: 'http://127.0.0.1:1', account_sid: A,
          auth_token: t, from: '{from}', to: ['+15555550101'], mode: {mode}}}]}}]"
    )
}

fn a_server_only_warns_of_settings_that_notify_nobody(executable: &Path) {
    let directory = campana_tests::tempdir();
    write(&directory, "more.yml", "{}");
    let launcher = Launcher::new(executable, &directory).config(MAIN).flags([EXTENSIONS_FLAG]);
    let server = launcher.start();
    let escalation = |keys: &str| format!("escalations: [{{{keys}, repeat: 1h}}]");
    let template =
        "receivers: [{name: none, dingtalk_configs: [{webhook_url: 'http://127.0.0.1:1'}],
        ntfy_configs: [{api_url: 'http://127.0.0.1:1', topic: '{{ .Missing }}'}]}]";
    for (text, part) in [
        (
            &*escalation("receiver: db, steps: [{after: 1m, receiver: none}]"),
            "step notifies nobody",
        ),
        (&escalation("receiver: db, matchers: [team=web]"), "can match this escalation"),
        (&escalation("receiver: db, matchers: [a=b, a=c]"), "can match this escalation"),
        (
            &(escalation("receiver: x") + "\nreceivers: [{name: x}]"),
            "starts only for pages by hand",
        ),
        ("heartbeats: [{name: job}]", "heartbeat notifies nobody"),
        ("receivers: [{name: db, on_failure: {receiver: none}}]", "fallback notifies nobody"),
        (&schedule("UTC", "bare"), "so it notifies nobody"),
        (&schedule("Europe/London", "db"), "add `location: Europe/London`"),
        (&twilio("Alerts", "call"), "from is not a phone number"),
        (&twilio("55501", "call"), "from is not a phone number"),
        (&twilio("Twelve chars", "sms"), "from is not a valid sender"),
        (&twilio("+1 555 555 0101", "sms"), "from is also in to"),
        (&twilio("\u{200e}+15555550100", "sms"), "U+200E"),
        (template, "no notification can be sent"),
        ("access: {anonymous: [reload]}", "no client has the permission post"),
    ] {
        write(&directory, "more.yml", text);
        let Output { code, out, err } = check(&directory, &[EXTENSIONS_FLAG]);
        assert!(code == 1 && out.contains(part) && !out.contains("SUCCESS"), "{text}\n{out}{err}");
        let response = request(&server, "POST", "/-/reload");
        assert!(response.status == 200 && response.text().contains(part), "{}", response.text());
    }
}

#[test]
fn working_settings_pass() {
    let directory = campana_tests::tempdir();
    write(&directory, "config.yml", MAIN);
    let senders = ["(555) 555-0100", "A & B Ops", "${SENDER}"].map(|from| twilio(from, "sms"));
    let schedules = ["UTC", "Atlantic/Reykjavik"].map(|zone| schedule(zone, "db"));
    for text in senders.iter().chain(&schedules) {
        write(&directory, "more.yml", text);
        let output = check(&directory, &[EXTENSIONS_FLAG]);
        assert!(output.code == 0 && !output.err.contains("no location"), "{text}: {output:?}");
    }
}

#[test]
fn a_check_that_lacks_a_deciding_file_only_warns() {
    let directory = campana_tests::tempdir();
    let verdict = |flags: &[&str], part: &str| {
        let output = check(&directory, flags);
        assert!(output.text().contains(part), "{output:?}");
        output.code
    };
    write(
        &directory,
        "config.yml",
        &MAIN.replace("db, web", "db, on_failure: {receiver: none}, web"),
    );
    write(&directory, "more.yml", "{}");
    assert_eq!([&[][..], &[EXTENSIONS_FLAG]].map(|it| verdict(it, "notifies nobody")), [0, 1]);

    write(&directory, "config.yml", MAIN);
    let generated = "{heartbeats: [{name: job}], receivers: [{name: a/b/c, optional: true}]}";
    write(&directory, "more.yml", generated);
    assert_eq!(verdict(&[EXTENSIONS_FLAG], "notifies nobody"), 0);

    write(&directory, "more.yml", "access: {grants: [{users: [p], may: [post]}]}");
    let flags = [EXTENSIONS_FLAG, "--web.config.file=web.yml"];
    assert_eq!(verdict(&flags[..1], "can authenticate"), 0);
    assert_eq!(verdict(&flags, "web.yml"), 0);
    write(&directory, "web.yml", "");
    assert_eq!(verdict(&flags, "can authenticate"), 1);
}

#[test]
fn an_invalid_file_fails_and_an_absent_one_does_not() {
    let directory = campana_tests::tempdir();
    let amtool = directory.path().join("amtool");
    symlink(built_program("campanactl"), &amtool).expect("a link");
    let tls = "http_config: {tls_config: {ca_file: ca.pem, cert_file: none, key_file: none}}, url";
    write(&directory, "config.yml", &MAIN.replace("url", tls));
    let rules = "access: {anonymous: [admin], tokens: [{user: a, token_file: token}]}";
    write(&directory, "more.yml", rules);
    write(&directory, "web.yml", "tls_server_config: {cert_file: web.pem, key_file: web.pem}");
    let args = ["check-config", "config.yml", EXTENSIONS_FLAG, "--web.config.file=web.yml"];
    assert!(ctl(&directory, &args).success().contains("SUCCESS"));
    for (name, of_amtool) in [("ca.pem", 0), ("token", 1), ("web.pem", 1)] {
        write(&directory, name, "invalid");
        let output = ctl(&directory, &args);
        assert!(output.code == 1 && output.out.contains(name), "{output:?}");
        assert_eq!(Ctl::of(&amtool, &directory).run(&args).code, of_amtool, "{name}");
        fs::remove_file(directory.path().join(name)).expect("it exists");
    }
}

#[test]
fn retired_teams_urls_are_named_in_both_integrations() {
    let directory = campana_tests::tempdir();
    for list in ["msteams_configs", "msteamsv2_configs"] {
        for (host, is_retired, strict) in [
            ("a.webhook.office.com", true, 1),
            ("prod-1.westus.logic.azure.com:443", true, 0),
            ("a.api.powerplatform.com", false, 0),
        ] {
            let receiver = format!("{{name: r, {list}: [{{webhook_url: 'https://{host}/a'}}]}}");
            let text = format!("{{route: {{receiver: r}}, receivers: [{receiver}]}}");
            write(&directory, "config.yml", &text);
            let output = check(&directory, &[]);
            assert_eq!(
                (output.code, output.err.contains("has retired")),
                (0, is_retired),
                "{text}"
            );
            assert_eq!(check(&directory, &["--strict"]).code, strict, "{text}");
        }
    }
}

#[test]
fn an_offline_test_skips_a_receiver_with_a_refresh_token() {
    let directory = campana_tests::tempdir();
    let [tokens, plain] = [(); 2].map(|()| Sink::open().expect("a port"));
    let oauth2 =
        format!("oauth2: {{client_id: c, refresh_token: r, token_url: '{}'}}", tokens.url());
    let text = format!(
        "route: {{receiver: plain}}
receivers:
- {{name: plain, webhook_configs: [{{url: '{0}', send_resolved: false}}]}}
- {{name: hook, webhook_configs: [{{url: '{0}', http_config: {{{oauth2}}}}}]}}
- {{name: mail, email_configs: [{{to: a@b, from: a@b, smarthost: '127.0.0.1:1', auth_username: a,
    auth_{oauth2}}}]}}",
        plain.url()
    );
    write(&directory, "config.yml", &text);
    let output = ctl(&directory, &["receiver", "test", "--all", "--config.file=config.yml"]);
    assert_eq!(output.out.matches("cannot test this receiver").count(), 2, "{output:?}");
    assert!(output.failure().contains("2 receivers could not be tested"));
    assert_eq!([tokens.count(), plain.count()], [0, 1]);
}
