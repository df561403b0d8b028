//! The extensions file through the loader.

use alloc::{
    collections::BTreeSet,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_integrations::Kind;
use campana_model::nflog::Key;

use super::{SERVER_EXTENSIONS, join_extensions, keep_extensions};
use crate::{Config, ConfigError, load_config, settings::Settings, shareable};

const MAIN: &str = "\
route: {receiver: chat}
time_intervals: [{name: night, time_intervals: [{weekdays: [sunday]}]}]
receivers:
  - {name: lead, log_configs: [{}]}
  - name: chat
    webhook_configs: [{url: 'http://chat.example/'}]
";

const EXTENSIONS: &str = "\
acknowledgements: {duration: 2h}
receivers:
  - name: chat
    resolve_muted: true
    on_failure: {receiver: lead}
    log_configs: [{}]
  - name: phone
    webhook_configs:
      - url: http://phone.example/s3cret
        http_config: {authorization: {credentials: s3cret}, tls_config: {ca_file: ca.pem}}
escalations:
  - receiver: chat
    matchers: [severity=page]
    steps: [{after: 15m, receiver: phone}, {after: 45m, receiver: lead}]
heartbeats: [{name: job, timeout: 26h, labels: {severity: page}}]
maintenance_windows: [{name: w, matchers: [a=b], during: [night], comment: ask alice}]
";

fn load_text(text: &[u8]) -> Result<Config, ConfigError> {
    load_config(text, &Settings { config_file: Some("main.yml".into()), ..Settings::default() })
}

fn load(main: impl AsRef<[u8]>, extensions: impl AsRef<[u8]>) -> Result<Config, ConfigError> {
    load_text(&join_extensions(main.as_ref(), "etc/more.yml", extensions.as_ref()))
}

fn error(main: &str, extensions: &str) -> String {
    load(main, extensions).map(drop).expect_err(extensions).to_string()
}

#[test]
fn bad_input_is_refused_with_file_line_and_fix() {
    let steps = |steps: &str| format!("escalations:\n- receiver: chat\n  steps:\n{steps}");
    for (text, line, fix) in [
        (steps("  - {after: 1m, receiver: phon}"), 4, "\"phon\"; define it under receivers"),
        (steps("  - {after: 9m, receiver: lead}\n  - {after: 1m, receiver: chat}"), 5, "shortest"),
        (steps("  - {after: 1m, receiver: lead}\n  - {after: 1m, receiver: lead}"), 5, "remove it"),
        (steps("  - {after: 0s, receiver: lead}"), 4, "add a route"),
        (steps("  - {after: soon, receiver: lead}"), 4, "not a valid duration"),
        (steps("  - {receiver: lead}"), 4, "write {after: 15m, receiver: NAME}"),
        (steps(""), 2, "add steps:"),
        ("escalations:\n- steps: [{after: 1m, receiver: lead}]".into(), 2, "add receiver: NAME"),
        ("escalations:\n- {receiver: x, steps: [{after: 1m, receiver: lead}]}".into(), 2, "define"),
        ("\nacknowledgements: {duration: 0s}".into(), 2, "write for example 8h"),
        ("\nacknowledgements: {duration: 2d, max_duration: 1d}".into(), 2, "shorten it"),
        ("heartbeats:\n- {name: a, timeout: 0s}".into(), 2, "write for example 5m"),
        ("heartbeats:\n- {name: a, timeout: 1m}\n- {name: a, timeout: 2m}".into(), 3, "; "),
        (
            "maintenance_windows:\n- {name: a, matchers: [a=b], during: [day]}".into(),
            2,
            "define it",
        ),
        ("maintenance_windows:\n- {name: a, matchers: [a=b]}\n- {name: a}".into(), 3, "; "),
        ("\nescalation: []".into(), 2, "did you mean escalations?"),
        ("receivers:\n- name: x\n- name: x".into(), 3, "keep one of them"),
        ("receivers:\n- resolve_muted: true".into(), 2, "add name: NAME"),
        ("receivers:\n- name: chat\n  on_failure: {receiver: x}".into(), 3, "\"x\""),
        ("receivers:\n- name: x\n  slack_configs:\n  - {}".into(), 4, "api_url"),
        ("receivers:\n- name: lead\n  labels: {a: b}".into(), 3, "move labels there"),
        ("\nreceivers: a: b".into(), 2, "yaml"),
    ] {
        let error = error(MAIN, &text);
        let at = format!("etc/more.yml:{line}:");
        assert!(error.starts_with(&at) && error.contains(fix), "{text}\n{error}");
    }
    let error = error(&MAIN.replace("receiver: chat", "receiver: x"), EXTENSIONS);
    assert!(error.starts_with("main.yml:1:"), "{error}");
}

#[test]
fn a_second_document_is_refused_unless_it_is_empty() {
    let text = error(MAIN, "---\nheartbeats: []\n---\naccess: {}\n");
    assert!(text.starts_with("etc/more.yml:4:1: a second YAML document is not allowed"), "{text}");
    assert!(load(MAIN, "---\nheartbeats: []\n---\n# end\n").is_ok());
}

#[test]
fn a_step_that_notifies_nobody_is_reported() {
    let more = "receivers: [{name: sms}]\n\
                escalations: [{receiver: chat, steps: [{after: 1m, receiver: sms}]}]";
    let missed = load(MAIN, more).expect("valid").missed_notifications_text("main.yml");
    assert!(missed.contains("steps[0].receiver: receiver \"sms\" has no integrations"), "{missed}");
}

#[test]
fn a_key_cannot_be_set_in_both_files() {
    for (key, main, more) in [
        ("resolve_muted", "false", "true"),
        ("resolve_muted", "true", "false"),
        ("on_failure", "{receiver: lead}", "{receiver: lead, after: 1m}"),
        ("log_configs", "[{}]", "[{}]"),
        ("log_configs", "[]", "[{}]"),
    ] {
        let more = format!("receivers:\n- name: chat\n  {key}: {more}\n");
        assert_eq!(
            error(&format!("{MAIN}    {key}: {main}\n"), &more),
            format!(
                "etc/more.yml:3:3: receivers[0].{key}: {key} of receiver \"chat\" is also set in \
                 the main file; remove one"
            )
        );
        load(format!("{MAIN}    {key}:\n"), &more).expect("a key without a value is not set");
    }
}

#[test]
fn a_section_in_the_main_file_points_to_the_extensions_file() {
    let text = error(&format!("{MAIN}escalations: []\nacess: {{}}\n"), "{}");
    let lines: Vec<&str> = text.lines().collect();
    let expected = "main.yml:7:1: field escalations not found; move it to the extensions file \
                    (--config.extensions-file)";
    assert_eq!(lines[0], expected);
    assert!(lines[1].contains("field acess not found; valid keys"), "{text}");
}

#[test]
fn rules_that_refuse_all_alerts_are_among_the_warnings_that_a_reload_returns() {
    let warnings = |may: &str| {
        let config = load(MAIN, format!("access: {{grants: [{{users: [a], may: [{may}]}}]}}"));
        let text = config.expect("valid").missed_notifications_text("main.yml");
        text.lines().find(|it| it.contains("all alerts are refused")).map(String::from)
    };
    assert!(warnings("read").is_some_and(|it| it.starts_with("etc/more.yml:1:")));
    assert_eq!([warnings("post"), warnings("admin")], [None, None]);
}

#[test]
fn receivers_are_extended_and_added() {
    let config = load(MAIN, EXTENSIONS).expect("valid");
    let chat = config.receiver("chat").expect("it is in both files");
    let names: Vec<&str> = chat.integrations.iter().map(|it| it.name).collect();
    assert_eq!(names, ["webhook", "log"]);
    assert!(chat.resolve_muted && chat.on_failure.is_some());
    assert!(config.receiver("phone").is_some_and(|it| it.used && it.integrations.len() == 1));
    assert_eq!(config.needs().tls.len(), 1);
    assert!(config.warnings.is_empty(), "{:?}", config.warnings);
    assert_eq!(config.original, load_text(MAIN.as_bytes()).expect("valid").original);
}

#[test]
fn warnings_name_their_own_file_and_line() {
    let main = MAIN.replace("receiver: chat", "receiver: chat, routes: [{receiver: routed}]");
    let more = "\
receivers:
  - name: spare
  - name: routed
    slack_configs:
      - api_url: http://slack.example/
        channel: #alerts
        title: '{{ .Nope }}'
escalations:
  - {receiver: spare, steps: [{after: 1m, receiver: chat}]}
";
    let config = load(&main, more).expect("valid");
    let mut lines: Vec<String> =
        config.warnings.iter().map(|it| config.warning_text("main.yml", it)).collect();
    lines.sort();
    let expected = [
        "etc/more.yml:2:5: receivers[0]: receiver \"spare\" is not used",
        "etc/more.yml:3:5: receivers[1]: a route names receiver \"routed\"",
        "etc/more.yml:6:18: channel: #alerts is parsed as a YAML comment",
        "etc/more.yml:7:16: receivers[1].slack_configs[0].title: ",
        "etc/more.yml:9:16: escalations[0].receiver: no route notifies",
        "main.yml:4:5: receivers[0]: receiver \"lead\" is not used",
    ];
    assert_eq!(lines.len(), expected.len(), "{lines:#?}");
    assert!(lines.iter().zip(expected).all(|(it, start)| it.starts_with(start)), "{lines:#?}");
    let missed = config.missed_notifications_text("main.yml");
    assert_eq!(missed.lines().count(), 4, "{missed}");
    assert!(missed.lines().all(|line| lines.iter().any(|it| it == line)), "{missed}");
}

#[test]
fn the_printed_text_has_no_secret_and_loads_again() {
    let text = load(MAIN, EXTENSIONS).expect("valid").joined_original();
    assert!(!text.contains("s3cret") && text.contains("ca_file: etc/ca.pem"), "{text}");
    let again = load_text(text.as_bytes()).expect("valid");
    assert_eq!(again.joined_original(), text);
    assert_eq!(again.extensions().escalations[0].steps.len(), 2);
}

#[test]
fn the_status_text_names_each_routed_receiver_and_loads_with_or_without_the_extensions() {
    let more = "receivers:
- {name: 'duty: db', labels: {team: db}, webhook_configs: [{url: 'http://duty.example/'}]}
- {name: spare, log_configs: [{}]}";
    for (main, names) in [
        ("route: {receiver: 'duty: db'}", &["duty: db"][..]),
        (
            "{route: {receiver: a, routes: [{receiver: 'duty: db'}]}, receivers: [{name: a}]}",
            &["a", "duty: db"],
        ),
        ("{route: {receiver: a}, receivers: [{name: a}]}", &["a"]),
    ] {
        let config = load(main, more).expect(main);
        let text = config.status_text(None);
        let alone = load_text(text.as_bytes()).expect(&text);
        assert_eq!(Vec::from_iter(alone.receivers.iter().map(|receiver| &*receiver.name)), names);
        let printed = crate::main_of_status_text(&text);
        assert_eq!(printed, *config.original);
        let again = load(printed, &*config.extensions().original).expect(&text);
        assert_eq!(again.joined_original(), config.joined_original());
    }
}

#[test]
fn the_shareable_text_has_only_what_decides_about_notifications() {
    let text = load(MAIN, EXTENSIONS).expect("valid").joined_original();
    let shared = shareable(&format!("{text}access: {{grants: [{{users: [alice]}}]}}\n"));
    let shared = shared.expect("it is YAML");
    for private in ["credentials", "ca.pem", "alice", "access", "more.yml"] {
        assert!(!shared.contains(private), "{private}: {shared}");
    }
    let config = load_text(shared.as_bytes()).expect("valid");
    assert_eq!(config.extensions().escalations[0].steps.len(), 2);
    assert_eq!(config.extensions().heartbeats.as_slice().len(), 1);
    assert!(!config.extensions().maintenance_windows.is_empty());
    assert_eq!(config.extensions().acknowledgements.duration.as_secs(), 7200);
    assert!(config.receiver("chat").is_some_and(|it| it.integrations.len() == 2));
    assert!(config.receiver("phone").is_some_and(|it| it.integrations.len() == 1));
}

#[test]
fn each_file_has_its_own_encoding() {
    let encodings: [fn(&str) -> Vec<u8>; 5] = [
        |text| text.trim_end().into(),
        |text| format!("\u{feff}{text}").into(),
        |text| text.replace('\n', "\r\n").into(),
        |text| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
        |text| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_be_bytes).collect(),
    ];
    let expected = load(MAIN, EXTENSIONS).expect("valid").joined_original();
    for (main, more) in encodings.iter().flat_map(|main| encodings.map(|more| (main, more))) {
        assert_eq!(load(main(MAIN), more(EXTENSIONS)).expect("valid").joined_original(), expected);
        let error = load(main(MAIN), more("\n\nbogus: 1\n")).map(drop).expect_err("unknown key");
        assert!(error.to_string().starts_with("etc/more.yml:3:1: "), "{error}");
    }
    let error = load(MAIN, b"\n# \xe9").map(drop).expect_err("Latin-1").to_string();
    assert!(error.starts_with("etc/more.yml:2:3: yaml: invalid UTF-8"), "{error}");
}

#[test]
fn only_braces_are_a_file_without_settings() {
    let (plain, config) = (load_text(MAIN.as_bytes()), load(MAIN, "{}").expect("valid"));
    assert_eq!(config.receivers, plain.expect("valid").receivers);
    let again = load_text(config.joined_original().as_bytes()).expect("it loads");
    assert!(again.extensions().file.is_some());
    for text in ["", "\n", "# later\n", "---\n", "~", "escalations:\nreceivers:\n"] {
        assert!(error(MAIN, text).contains("more.yml:1:1: the extensions file is empty"), "{text}");
        // An earlier release has reported it.
        let joined = join_extensions(MAIN.as_bytes(), SERVER_EXTENSIONS, text.as_bytes());
        load_text(&joined).expect(text);
    }
}

#[test]
fn only_a_text_without_extensions_keeps_the_active_ones() {
    let active = load(MAIN, EXTENSIONS).expect("valid").joined_original();
    let kept = keep_extensions(MAIN.as_bytes(), &active).expect("it has none");
    let kept = load_text(&kept).expect("valid");
    assert_eq!(kept.extensions().file.as_deref(), Some(SERVER_EXTENSIONS));
    assert_eq!(kept.extensions().escalations.len(), 1);
    assert_eq!(keep_extensions(&join_extensions(MAIN.as_bytes(), "x", b""), &active), None);
    assert_eq!(keep_extensions(MAIN.as_bytes(), MAIN), None);
    assert!(error(&active, "").contains("the extensions are given twice"));
}

const OWN_INTEGRATIONS: &str = "    \
    ntfy_configs: [{topic: first}, {topic: second}]
    log_configs: [{}]
    dingtalk_configs: [{webhook_url: 'http://ding.example/'}]
";

#[test]
fn an_extended_receiver_has_the_order_of_a_receiver_in_one_file() {
    let extensions = format!("receivers:\n  - name: chat\n{OWN_INTEGRATIONS}");
    let extended = load(MAIN, extensions).expect("it is valid");
    let chat = extended.receiver("chat").expect("it is defined");
    let order = Vec::from_iter(chat.integrations.iter().map(|own| (own.name, own.index)));
    assert_eq!(order, [("webhook", 0), ("log", 0), ("dingtalk", 0), ("ntfy", 0), ("ntfy", 1)]);

    let single = load_text(format!("{MAIN}{OWN_INTEGRATIONS}").as_bytes()).expect("it is valid");
    assert_eq!(single.receiver("chat"), Some(chat));
}

/// 0.6.0 puts DingTalk and ntfy first. The log entries that it stores and gossips must still belong
/// to the same destinations.
#[test]
fn the_stored_state_of_an_extended_receiver_does_not_depend_on_the_order_of_kinds() {
    let extensions = format!("receivers:\n  - name: chat\n{OWN_INTEGRATIONS}");
    let config = load(MAIN, extensions).expect("it is valid");
    let chat = config.receiver("chat").expect("it is defined");
    let describe = |key: Key| match &config.integration(&key).expect("it is its key").kind {
        Kind::Ntfy(ntfy) => format!("{key} {}", ntfy.topic.expose()),
        _ => key.to_string(),
    };
    let keys = BTreeSet::from_iter(chat.log_keys("g".into()).map(describe));
    let of_0_6_0 = [
        "g:chat/dingtalk/0",
        "g:chat/ntfy/0 first",
        "g:chat/ntfy/1 second",
        "g:chat/webhook/0",
        "g:chat/log/0",
    ];
    assert_eq!(keys, of_0_6_0.map(String::from).into());

    // A different outline would move entries at the start.
    let single = load_text(format!("{MAIN}{OWN_INTEGRATIONS}").as_bytes()).expect("it is valid");
    assert_eq!(config.outline, single.outline);
    assert!(config.outline.integrations("chat").is_sorted());
}
