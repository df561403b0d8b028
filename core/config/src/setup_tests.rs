//! Tests of the rules that follow from declarations: references, lints and rollback checks.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_client::Secret;
use campana_integrations::Kind;
use campana_template::{Env, Value};

use crate::{
    Config, Rollback, TemplateFile, join_extensions, load_config, load_routing, settings::Settings,
};

/// Returns a main file whose receiver has `keys` on line 4.
fn with_receiver(keys: &str) -> String {
    format!("route: {{receiver: r}}\nreceivers:\n- name: r\n  {keys}\n")
}

/// Returns the settings of a server that has the variables `A` and `B`.
fn server(a: &str) -> Settings {
    let variables = [("A", a), ("B", "second")].map(|(name, it)| (name.into(), Secret::new(it)));
    let settings = Settings::from_flags(&["--config.expand-env", "--config.file=m"]);
    settings.expect("valid").with_variables(|| variables.into())
}

fn expand(keys: &str, a: &str) -> Result<Config, String> {
    load_config(with_receiver(keys).as_bytes(), &server(a)).map_err(|it| it.to_string())
}

#[test]
fn a_value_is_inserted_once_and_the_field_decides_its_type() {
    let telegram = |token: &str, chat: &str, a| {
        let keys = format!("telegram_configs: [{{bot_token: '{token}', chat_id: {chat}}}]");
        let config = expand(&(keys + " # ${env:UNSET}"), a).expect("valid");
        let Kind::Telegram(it) = &config.receivers[0].integrations[0].kind else { panic!() };
        (it.bot_token.expose().to_string(), it.chat_id)
    };
    for value in ["Pa$$w0rd", "a: b #c", "${env:B}", "0123", "null", "a\n'b\"", "{{ x"] {
        assert_eq!(telegram("${env:A}", "1", value).0, value);
    }
    assert_eq!(
        telegram("$${env:A} $x ${1} ${env:B}${env:A}", "1", "!").0,
        "${env:A} $x ${1} second!"
    );
    assert_eq!(telegram("t", "'${env:A}'", "-100123").1, -100_123);
    assert_eq!(telegram("t", "'${env:A}'", "0123").1, 123);

    let config =
        expand("pagerduty_configs: [{routing_key: '${env:A}'}]", "a{{{b}}").expect("valid");
    let Kind::Pagerduty(it) = &config.receivers[0].integrations[0].kind else { panic!() };
    let key = config.template_set().render(it.routing_key.expose(), &Value::Nil, &Env::default());
    assert_eq!(key.as_deref(), Ok("a{{{b}}"));
}

#[test]
fn errors_name_the_line_and_the_variable_but_not_the_value() {
    for (keys, a, part) in [
        ("webhook_configs: [{url: '${env:C}'}]", "x", "variable C is unset or empty"),
        ("webhook_configs: [{url: '${env:A}'}]", "", "variable A is unset or empty"),
        ("webhook_configs: [{url: '${env:A:-x}'}]", "x", "without a default"),
        ("webhook_configs: [{url: ${env:A}}]", "x", "put quotes around"),
        ("webhook_configs: [{url: '${env:A}'}]", "hunter://2", "${env:A} must give url an http"),
        ("telegram_configs: [{bot_token: t, chat_id: '${env:A}'}]", "hunter2", "a whole number"),
        ("email_configs: [{to: a@b, from: a@b, smarthost: '${env:A}'}]", "hunter2", "host:port"),
        ("webhook_configs: [{url: '${env:A}'}]", "http://hunter/\n", "line break"),
        ("labels: {a: '${env:A}'}", "x", "allowed only in secrets"),
        ("log_configs: [{send_resolved: '${env:A}'}]", "true", "allowed only in secrets"),
    ] {
        let error = expand(keys, a).expect_err(keys);
        assert!(error.starts_with("m:4:") && error.contains(part), "{error}");
        assert!(!error.contains("hunter"), "{error}");
    }
    let keys = "email_configs: [{to: '${env:A}', from: a@b, smarthost: 'a:1'}]";
    let text = expand(keys, "hunter 2").expect("valid").missed_notifications_text("m");
    assert!(text.contains("${env:A} must give to email") && !text.contains("hunter"), "{text}");
}

#[test]
fn an_echoed_form_is_redacted() {
    let keys = "twilio_configs: [{account_sid: a, auth_token: t, from: f, to: '${env:A}'}]";
    let config = expand(keys, "+15555550100").expect("valid");
    assert_eq!(config.expanded.hide("To=%2B15555550100&From=f"), "To=<redacted>&From=f");
}

#[test]
fn the_printed_files_keep_the_references_and_load_without_variables() {
    for (keys, a, printed) in [
        ("email_configs: [{to: $A, from: a@b, smarthost: 'a:1'}]", "4711@b", "to: ${env:A}"),
        ("email_configs: [{to: a@b, from: a@b, smarthost: $A}]", "a:4711", "smarthost: ${env:A}"),
        ("telegram_configs: [{bot_token: t, chat_id: $A}]", "4711", "chat_id: ${env:A}"),
        ("opsgenie_configs: [{api_key: k, api_url: $A}]", "http://a/4711", "api_url: ${env:A}"),
        ("ntfy_configs: [{topic: t, api_url: 'http://u:4711@${env:A}'}]", "a", "x:xxxxx@${env:A}"),
        ("ntfy_configs: [{topic: '4711${env:A}'}]", "4711", "topic: <secret>"),
        ("matrix_configs: [{api_url: 'http://a', access_token: t, room_id: $A}]", "!4711", "id: $"),
        ("twilio_configs: [{account_sid: a, auth_token: t, from: $A, to: $A}]", "+4711", "- ${env"),
    ] {
        let keys = keys.replace("$A", "'${env:A}'");
        let more = format!("receivers: [{{name: s, {keys}}}]");
        let text = join_extensions(with_receiver(&keys).as_bytes(), "x", more.as_bytes());
        let shown = load_config(&text, &server(a)).expect(&keys).joined_original();
        assert!(shown.matches(printed).count() == 2 && !shown.contains("4711"), "{shown}");
        assert!(!shown.contains(".invalid"), "{shown}");
        let submitted = load_routing(shown.as_bytes(), &server(a)).expect("valid");
        assert!(!format!("{:?}", submitted.receivers).contains("4711"));
    }
}

/// Returns the warnings, with `!` before those that fail a strict check.
fn warnings(main: &str, more: &str) -> Vec<String> {
    let more = if more.is_empty() { "{}" } else { more };
    let text = join_extensions(main.as_bytes(), "x", more.as_bytes());
    let config = load_config(&text, &Settings::default()).expect("valid");
    let sign = |it| if config.untold.contains(it) { "!" } else { "" };
    config.warnings.iter().map(|it| sign(it).to_string() + &config.warning_text("m", it)).collect()
}

/// Checks a text with `<wrong|right>`: one warning that starts with `start`, and none if corrected.
#[track_caller]
fn assert_lint(lint: impl Fn(&str) -> Vec<String>, text: &str, start: &str, part: &str) {
    let [before, wrong, right, after] = text.split(['<', '|', '>']).collect::<Vec<_>>()[..] else {
        panic!("{text}")
    };
    let found = lint(&[before, wrong, after].concat());
    assert!(found.iter().any(|it| it.starts_with(start) && it.contains(part)), "{text}: {found:?}");
    assert_eq!(lint(&[before, right, after].concat()), [""; 0], "{text}");
}

#[test]
fn typing_mistakes_in_the_main_file_are_found() {
    let lint = |it: &str| warnings(&with_receiver(it), "");
    for (text, start, part) in [
        ("pagerduty_configs: [{routing_key: '<${KEY}|a$b>'}]", "!m:4:", "looks like a variable"),
        ("pagerduty_configs: [{routing_key: '<${env:K}|k>'}]", "!m:4:", "--config.expand-env"),
        ("pagerduty_configs: [{routing_key: <$KEY|$2a>}]", "m:4:", "looks like a variable"),
        ("pagerduty_configs: [{routing_key: '<\"k\"|k>'}]", "m:4:", "inner quotes"),
        (
            "slack_configs: [{channel: a<}, {|, >text: b}]\nglobal: {slack_api_url: 'http://a'}",
            "m:4:",
            "stray dash",
        ),
        ("\ninhibit_rules: [{source_match: {a: b}<}, {|, >target_match: {a: c}}]", "!m:5:", "dash"),
        ("\ninhibit_rules: [{source_match: {a: b}, equal: [<'c, d'|c, d>]}]", "!m:5:", "one value"),
        ("\ninhibit_rules: [{source_matchers: [a=<'b'|b>], equal: [c]}]", "!m:5:", "write a=\"b\""),
        (
            "\ntime_intervals: [{name: n, time_intervals: [{years: [2030]<}, {|, >location: UTC}]}]",
            "!m:5:",
            "always active",
        ),
        (
            "\ntime_intervals: [{name: n, time_intervals: [{weekdays: [<'monday:friday'|saturday>]}, \
             {times: [{start_time: '09:00', end_time: '17:00'}]}]}]",
            "m:5:",
            "separate periods",
        ),
        ("\ninhibit_rules: [{source_matchers: ['a=b<|,> c=d'], equal: [c]}]", "!m:5:", "comma"),
        ("\ninhibit_rules: [{source_match: {a: <\"'b'\"|b>}, equal: [c]}]", "!m:5:", "quotes"),
        ("\n---\n<|# >templates: []", "!m:6:1", "second YAML document"),
    ] {
        assert_lint(lint, text, start, part);
    }
}

const ROUTED: &str = "
route: {receiver: none, routes: [{matchers: [team=db], receiver: db}]}
receivers: [{name: none}, {name: db, log_configs: [{}]}]";

#[test]
fn every_section_of_the_extensions_is_linted() {
    let steps = "steps: [{after: 1m, receiver: db}]";
    let lint = |it: &str| {
        warnings(ROUTED, &it.replace("STEPS", steps).replace("BEAT", "name: h, timeout: 1h"))
    };
    for (text, start, part) in [
        ("heartbeats: [{BEAT, labels: {team: <web|db>}}]", "!x:1:", "routed to receiver \"none\""),
        ("heartbeats: [{BEAT, expect: [{team: db}<, {team: web}|>]}]", "!x:1:", "team=\"web\""),
        ("heartbeats: [{BEAT, labels: {team: db}, matchers: [a=b<, a=c|>]}]", "!x:1:", "exclude"),
        ("escalations: [{receiver: db, STEPS, matchers: 'a=b<,a=c|>'}]", "!x:1:", "exclude"),
        ("escalations: [{receiver: db, STEPS, matchers: team=<web|db>}]", "!x:1:", "is routed to"),
        ("maintenance_windows: [{name: w, matchers: [a=b<, a!=b|>]}]", "!x:1:", "exclude"),
        ("receivers: [{name: db<, on_failure: {receiver: none}|>}]", "!x:1:", "this fallback"),
        ("access: {grants: [{users: '<*|a>@b', may: admin}]}", "x:1:", "not a pattern"),
        ("access: {grants: [{users: '<${A}|a>', may: admin}]}", "!x:1:", "a variable"),
        (
            "access: {tokens: [{user: <b|a>, token_file: f}], grants: [{users: a, may: post}]}",
            "!x:1:",
            "no grant names",
        ),
        ("access: {grants: [{users: <'a, b'|[a, b]>, may: admin}]}", "x:1:", "one value"),
    ] {
        assert_lint(lint, text, start, part);
    }
}

#[test]
fn only_own_settings_take_short_forms() {
    let window = |keys: &str| {
        let more = format!("maintenance_windows: [{{name: w, {keys}}}]");
        let text = join_extensions(ROUTED.as_bytes(), "x", more.as_bytes());
        let config = load_config(&text, &Settings::default()).expect("valid");
        config
            .extensions
            .maintenance_windows
            .iter()
            .map(|it| (it.matchers.clone(), it.until))
            .next()
    };
    assert_eq!(
        window("matchers: a=b, until: 2027-06-30"),
        window("matchers: [a=b], until: '2027-06-30T00:00:00Z'")
    );
    assert!(expand("\ninhibit_rules: [{equal: a}]", "").is_err());
}

#[test]
fn a_rollback_lists_each_obstacle_once() {
    let main = "route: {receiver: x, labels: {a: b}}
receivers:
- name: r
  on_failure: {receiver: x}
  slack_configs:
  - api_url: ${env:A}
    text: '{{ .AcknowledgeURL }} {{ .CommonLabels.SilenceURL | toUpper }} markdownEscape'
    title: '{{ template \"campana.title\" . }}'";
    let text = join_extensions(main.as_bytes(), "x", b"receivers: [{name: x}]");
    let config = load_routing(&text, &Settings::default()).expect("valid");
    let source =
        b"{{ define \"unused\" }}\n{{ if (markdownEscape $.SilenceURL) }}{{ end }}{{ end }}";
    let files = [TemplateFile { path: "t".into(), text: source.into() }];
    let found = Rollback::of(&config, "m", &text, &files, 33);
    let expected = [
        ("m:1:", "only in the extensions file"),
        ("m:1:", "Alertmanager 0.34 or later; remove it (checked for --rollback-version=0.33)"),
        ("m:4:", "the key on_failure"),
        ("m:6:", "${env:A}"),
        ("m:7:", ".AcknowledgeURL"),
        ("m:8:", "campana.title"),
        ("t:2:", "function markdownEscape"),
        ("t:2:", ".SilenceURL"),
    ];
    assert_eq!(found.obstacles.len(), expected.len(), "{found:#?}");
    for (text, (start, part)) in found.obstacles.iter().zip(expected) {
        assert!(text.starts_with(start) && text.contains(part), "{text}");
    }
    assert_eq!(found.losses, ["x:1: receivers: stops working after a rollback"]);
    assert_eq!(Rollback::of(&config, "m", &text, &files, 34).obstacles.len(), expected.len() - 1);
}

#[test]
fn a_rollback_to_an_older_version_finds_what_it_lacks() {
    let text = br#"
route: {receiver: a, group_by: [a.b, c], routes: [{matchers: ['"a.b"=c']}]}
receivers:
- name: a
  webhook_configs: [{url_file: /u, timeout: 1s}, {url: 'http://a/{{ .Status }}'}]
  slack_configs: [{api_url: 'http://a/', color: '{{ template "slack.default.color" . | toJson }}'}]
"#;
    let config = load_routing(text, &Settings::default()).expect("valid");
    let counts = (25..=32).map(|it| Rollback::of(&config, "m", text, &[], it).obstacles.len());
    assert_eq!(Vec::from_iter(counts), [7, 6, 4, 3, 3, 2, 1, 0]);
}

#[test]
fn a_rollback_finds_what_alertmanager_has_not_released() {
    let text = br#"route: {receiver: a}
time_intervals: [{name: t, time_intervals: [{months: ['november:february', '1:3']}]}]
receivers:
- name: a
  discord_configs:
  - {webhook_url: 'http://a/', color: blue}
  - {webhook_url: 'http://a/', title: '{{ template "discord.default.color" . }}'}
  webhook_configs:
  - url: 'http://a/{{ .Status | toUpper | urlquery }}'
  - {url: 'http://a/', payload: {a: '{{ .GroupKey | toUpper }}'}}
  - url: 'http://a/{{ .Aggregation }}{{ .CommonLabels.GroupKey }}'
  opsgenie_configs:
  - {api_key: k, responders: [{name: '{{ toLower "N" }}', type: '{{ toLower "TEAM" }}'}]}
"#;
    let config = load_routing(text, &Settings::default()).expect("valid");
    assert_eq!(config.original.matches(" color: ").count(), 1, "{}", config.original);
    let found = Rollback::of(&config, "m", text, &[], 35).obstacles;
    let expected = [
        ("m:2:", "a range that continues after December"),
        ("m:6:", "the key color"),
        ("m:7:", "the template \"discord.default.color\""),
        ("m:9:", "the template function toUpper in this key"),
        ("m:10:", "the template field .GroupKey"),
        ("m:11:", "the template field .Aggregation"),
        ("m:13:", "the template function toLower in this key"),
    ];
    assert_eq!(found.len(), expected.len(), "{found:#?}");
    for (start, feature) in expected {
        let end = format!("Alertmanager 0.35 and earlier refuse {feature}; remove it");
        let is_listed = found.iter().any(|line| line.starts_with(start) && line.ends_with(&end));
        assert!(is_listed, "{feature}: {found:#?}");
    }
}

#[test]
fn a_rollback_finds_add_duration_with_the_time_first() {
    let main = b"{route: {receiver: a}, receivers: [{name: a}]}";
    let config = load_routing(main, &Settings::default()).expect("valid");
    for (text, count) in [
        (r#"{{ addDuration .StartsAt "1h" }}"#, 1),
        (r#"{{ "1h" | addDuration . }}"#, 1),
        ("{{ .EndsAt | addDuration (.EndsAt.Sub .StartsAt) }}", 1),
        ("{{ $t := now }}{{ addDuration $t . }}", 1),
        ("{{ addDuration (index .Alerts 0).EndsAt .CommonLabels.window }}", 1),
        (r#"{{ addDuration . (printf "%dh" 1) }}"#, 1),
        (r#"{{ addDuration (printf "%dh" 1) . }}"#, 0),
        (r#"{{ addDuration "1h" .StartsAt }}"#, 0),
        ("{{ .StartsAt | addDuration .Labels.StartsAt }}", 0),
    ] {
        let files = [TemplateFile { path: "t".into(), text: text.into() }];
        assert_eq!(Rollback::of(&config, "m", main, &files, 35).obstacles.len(), count, "{text}");
    }
}

#[test]
fn a_rollback_finds_the_yaml_that_an_older_parser_refuses() {
    let text = b"route: {receiver: a}
receivers:
- name: a
  webhook_configs:
  - &block
    url: &url http://a/?b&c=d
  - &flow {url: http://a/?b}
  - {url: 'http://a/?b'}
  - {url: *url}
  - &a.b {<<: *block}";
    let config = load_routing(text, &Settings::default()).expect("valid");
    assert_eq!(
        Rollback::of(&config, "m", text, &[], 35).obstacles,
        [
            "m:7: Alertmanager refuses an unquoted ? in braces or brackets; add quotes",
            "m:10: Alertmanager refuses this anchor; use only A-Z, a-z, 0-9, - and _ in its name"
        ]
    );
    let text = b"{route: {receiver: a ? b}, receivers: [{name: 'a ? b'}]}";
    let config = load_routing(text, &Settings::default()).expect("valid");
    assert_eq!(Rollback::of(&config, "m", text, &[], 35).obstacles.len(), 1);
}

/// The verdicts are those of amtool 0.33.1.
#[test]
fn a_rollback_finds_the_colons_that_an_older_parser_refuses() {
    for (receiver, count) in [
        ("{name: :b}", 1),
        ("{name:\n  :b}", 1),
        ("{name: # c\n  :b}", 1),
        ("{name: &x :b}", 1),
        ("{'name'::b}", 1),
        ("{name\n  : b}", 1),
        ("{'name'\n  :b}", 1),
        ("{'name':'b, :c'}", 0),
        ("{'name' :b}", 0),
        ("{name: b::c :d\n  :e}", 0),
        ("name: :b", 0),
        ("? name\n  : b", 0),
        ("name: |\n    : b\n    [:c", 0),
    ] {
        let text = format!("route: {{receiver: a}}\nreceivers:\n- name: a\n- {receiver}");
        let config = load_routing(text.as_bytes(), &Settings::default()).expect("valid");
        let found = Rollback::of(&config, "m", text.as_bytes(), &[], 35);
        assert_eq!(found.obstacles.len(), count, "{receiver}");
    }
}
