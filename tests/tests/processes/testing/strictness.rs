//! `campanactl test` passes only what it has checked.

use std::fs;

use super::test;

const CONFIG: &str = "
route:
  receiver: pager
  group_by: [alertname]
  routes:
    - {matchers: [team=slow], group_wait: 3d}
    - {matchers: [team=weekend], active_time_intervals: [saturday]}
    - {matchers: [team=never], mute_time_intervals: [always]}
    - {matchers: [team=backed], receiver: backed}
inhibit_rules: [{source_matchers: [alertname=Down], target_matchers: [alertname=A]}]
time_intervals:
  - {name: saturday, time_intervals: [{weekdays: [saturday]}]}
  - {name: always, time_intervals: [{}]}
receivers:
  - {name: pager, log_configs: [{}]}
  - {name: backed, log_configs: [{}], on_failure: {receiver: pager, after: 20m}}
";

/// Runs a test file in a directory with `c.yml` and other files.
fn run(config: &str, file: &str, others: &[(&str, &str)], args: &[&str]) -> (i32, String) {
    let directory = campana_tests::tempdir();
    let file = format!("config: c.yml\n{file}\n");
    for (name, text) in [("c.yml", config), ("t.yml", &file)].iter().chain(others) {
        fs::write(directory.path().join(name), text).expect("a file");
    }
    test(directory.path(), &[&["t.yml"], args].concat())
}

/// Checks files, each with a part of its failure, or "" if it passes. Reports all that differ.
fn check(config: &str, cases: &[(impl AsRef<str>, &str)]) {
    let wrong = cases.iter().filter_map(|(file, failure)| {
        let (code, out) = run(config, file.as_ref(), &[], &[]);
        let is_right = code == i32::from(!failure.is_empty()) && out.contains(failure);
        (!is_right).then(|| format!("{}\nexpected {failure:?}:\n{out}\n", file.as_ref()))
    });
    let wrong: String = wrong.collect();
    assert!(wrong.is_empty(), "{wrong}");
}

#[test]
fn a_test_continues_until_only_repeats_can_follow() {
    let quiet = |events: &str| format!("tests: [{{events: [{events}], expect: []}}]");
    let paged = |events: &str, rest: &str| {
        let first = "{at: 30s, receiver: pager, firing: Down}";
        format!("tests: [{{events: [{events}], expect: [{first}{rest}]}}]")
    };
    let down = "{labels: {alertname: Down}, for: 9h}";
    check(
        CONFIG,
        &[
            (quiet("{post: A}"), "30s  sent    pager: firing A"),
            (quiet("{post: {alertname: A, team: slow}}"), "3d  sent"),
            (quiet("{post: {alertname: A, team: weekend}}"), "5d30s  sent"),
            (quiet("{silence: {matchers: alertname=A, for: 2d}}, {post: A}"), "2d  sent"),
            (quiet("{silence: {matchers: alertname=A, for: 2y}}, {post: A}"), "add `until:`"),
            (quiet("{fails: backed}, {post: {alertname: A, team: backed}}"), "sent    pager"),
            (quiet("{fails: pager}, {post: A}, {at: 1h, works: pager}"), "sent    pager"),
            (paged("{post: Down}, {at: 1m, resolve: Down}", ""), "sent    pager: resolved Down"),
            (
                paged(&format!("{{post: [A, {down}]}}"), ", {receiver: pager, resolved: Down}"),
                "sent    pager: firing A",
            ),
            (paged("{post: Down}, {at: 5h, post: Down}", ""), "repeat interval elapsed"),
            (paged("{post: [Down, A]}", ""), ""),
            (paged(&format!("{{post: {down}}}"), ", {receiver: pager, resolved: Down}"), ""),
            (quiet("{post: {alertname: A, team: never}}"), ""),
            (quiet("{fails: pager}, {post: A}"), ""),
            ("tests: [{events: [{post: A}], expect: [], until: 29s}]".to_owned(), ""),
        ],
    );
}

#[test]
fn a_reload_reaches_all_members_and_the_test_waits_for_its_summary() {
    let hook = |name: &str| {
        format!(
            "{{route: {{receiver: {name}}}, receivers: [{{name: {name}, \
             webhook_configs: [{{url: 'http://127.0.0.1:1/{name}'}}]}}]}}"
        )
    };
    let reload = format!("{{at: 2h, reload: {{config: {}}}}}", hook("new"));
    check(
        &hook("old"),
        &[
            (
                format!(
                    "tests: [{{members: 3, events: [{reload}, {{at: 3h, post: A}}], until: 4h, \
                     expect: [{{receiver: new, firing: A}}]}}]"
                ),
                "",
            ),
            (
                format!(
                    "tests: [{{events: [{{fails: old}}, {{post: A}}, {{at: 4m, resolve: A}}, \
                     {reload}], expect: []}}]"
                ),
                "sent    new",
            ),
        ],
    );
}

#[test]
fn everything_in_a_file_is_checked_or_refused() {
    let expecting = |it: &str| format!("tests: [{{events: [{{post: A}}], expect: [{it}]}}]");
    let allowing = |it: &str| expecting(it).replace("expect:", "others: allowed, expect:");
    let alerts = "tests: [{alerts: [{labels: {alertname: A}, expected_receivers: [pager]}]";
    let day = "between: [0s, 24h], receiver: pager, firing: A";
    let second = |marker: &str, rest: &str| format!("routes: {{a=b: pager}}\n{marker}\n{rest}");
    check(
        CONFIG,
        &[
            (second("---", "config: c.yml\nroutes: {a=b: backed}"), "it is routed to pager"),
            (second("...", "config: c.yml\nroutes: {a=b: backed}"), "it is routed to pager"),
            (second("--- {config: c.yml, routes: {a=b: backed}}", ""), "it is routed to pager"),
            (second("---", "config: c.yml\nrotes: {}"), "t.yml:5:1: field rotes not found"),
            (second("---", "config: c.yml"), "t.yml:4:1: no tests found"),
            (second("---", "config: c.yml\nroutes: {a=c: pager}\n---\n# The end."), ""),
            (format!("{alerts}, expect: []}}]"), "UNEXPECTED"),
            (format!("{alerts}}}]"), ""),
            (allowing(&format!("{{{day}, times: [1, 2]}}")), "more than 2"),
            (allowing(&format!("{{{day}, times: 6}}")), ""),
            (allowing(&format!("{{{day}}}")), ""),
            (allowing(""), "checks nothing"),
            ("tests: [{expect: []}]".to_owned(), "checks nothing"),
            (allowing("{receiver: , firing: A}"), "receiver: the value is missing"),
            (allowing("{at: , receiver: backed, firing: A}"), "at: the value is missing"),
            (expecting("{receiver: pager, firing: {alertname: A, team: }}"), "value is missing"),
            (expecting("{receiver: pager, firing: [A, ~]}"), "value is missing"),
            (
                expecting("{receiver: pager, firing: {labels: {}, annotations: {a: b}}}"),
                "only labels identify an alert",
            ),
        ],
    );
    let (code, out) = run(CONFIG, "routes: {a=b: pager}", &[], &["--run=misspelt"]);
    assert!(code == 1 && out.contains("no test has \"misspelt\" in its name"), "{out}");
}

fn with_integration(integration: &str) -> String {
    format!("route: {{receiver: a}}\nreceivers: [{{name: a, {integration}}}]\n")
}

const NOTIFIED: &str = "tests: [{events: [{post: A}], expect: [{receiver: a, firing: A}]}]";

#[test]
fn a_receiver_that_cannot_render_or_address_its_message_is_not_notified() {
    let mail = "from: a@b.example, smarthost: 'h:25'";
    let jira = "api_url: 'http://h/', project: P";
    for (integration, failure) in [
        ("webhook_configs: [{url: 'http://h/{{ template \"gone\" . }}'}]", "gone"),
        ("webhook_configs: [{url: '{{ .CommonLabels.url }}'}]", "URL is empty"),
        ("webhook_configs: [{url: '{{ .CommonLabels.alertname }}'}]", "URL has no scheme"),
        (&format!("email_configs: [{{to: '{{{{ .CommonLabels.owner }}}}', {mail}}}]"), "'to'"),
        (&format!("jira_configs: [{{{jira}, issue_type: '{{{{ .Nope }}}}'}}]"), "Nope"),
        ("pagerduty_configs: [{routing_key: '{{ .CommonLabels.key }}'}]", "cannot be empty"),
        ("webhook_configs: [{url: 'http://h/'}, {url: '{{ .CommonLabels.url }}'}]", "URL is empty"),
        // The fallback message is sent, and secrets are assumed to be valid.
        ("slack_configs: [{api_url: 'http://h/', text: '{{ .Nope }}'}]", ""),
        ("webhook_configs: [{url: <secret>}]", ""),
        ("telegram_configs: [{bot_token_file: /none, chat_id_file: /none}]", ""),
        ("sns_configs: [{phone_number: '+1555'}]", ""),
    ] {
        check(&with_integration(integration), &[(NOTIFIED, failure)]);
    }
}

#[test]
fn template_files_are_read_and_a_missing_one_fails_the_test() {
    let config = |pattern: &str| {
        let webhook = "webhook_configs: [{url: 'http://h/{{ template \"path\" . }}'}]";
        format!("{}templates: ['{pattern}']\n", with_integration(webhook))
    };
    let files = [("a.tmpl", "{{ define \"path\" }}x{{ end }}")];
    let (code, out) = run(&config("*.tmpl"), NOTIFIED, &files, &[]);
    assert_eq!(code, 0, "{out}");
    let elsewhere = config("/nowhere/*.tmpl");
    let (code, out) = run(&elsewhere, &format!("templates: [a.tmpl]\n{NOTIFIED}"), &files, &[]);
    assert_eq!(code, 0, "{out}");
    let quiet = "tests: [{events: [{post: A}], expect: []}]";
    check(&elsewhere, &[(quiet, "no file matches /nowhere/*.tmpl"), (NOTIFIED, "cannot check")]);
}

#[test]
fn an_empty_destination_fails_unless_the_service_has_a_default() {
    let labelled = NOTIFIED.replace("post: A", "post: {alertname: A, to: db}");
    for (kind, settings, failure) in [
        ("jira", "api_url: 'http://h/', project: '$', issue_type: B", "project is empty"),
        ("jira", "api_url: 'http://h/', project: P, issue_type: '$'", "issue_type is empty"),
        ("matrix", "api_url: 'http://h/', access_token: t, room_id: '!$'", "room_id is empty"),
        ("mattermost", "webhook_url: 'http://h/', channel: '@$'", "channel is empty"),
        ("mattermost", "webhook_url: 'http://h/', channel: '$'", ""),
        ("ntfy", "topic: '$'", "topic is empty"),
        ("opsgenie", "api_key: '$'", "api_key is empty"),
        ("opsgenie", "api_key: k, responders: [{type: team, name: '$'}]", "responders is empty"),
        ("pagerduty", "service_key: '$ '", "key is empty"),
        ("pushover", "token: t, user_key: '$ '", "user_key is empty"),
        ("pushover", "token: t, user_key: u, device: '$'", ""),
        ("rocketchat", "token: t, token_id: i, channel: '#$'", "channel is empty"),
        ("slack", "app_token: t, channel: '$'", "channel is empty"),
        ("slack", "api_url: 'http://h/', channel: '#$'", "channel is empty"),
        ("slack", "api_url: 'http://h/', channel: '$'", ""),
        ("sns", "phone_number: '$'", "phone_number is empty"),
        ("sns", "topic_arn: 'arn:aws:sns:us-east-2:1:$'", "phone_number is empty"),
        ("victorops", "api_key: k, routing_key: '$'", "routing_key is empty"),
        ("webex", "room_id: '$', http_config: {authorization: {credentials: t}}", "id is empty"),
        ("wechat", "api_secret: s, corp_id: c, to_user: '$'", "to_tag is empty"),
        ("wechat", "api_secret: s, corp_id: c, agent_id: '$'", "agent_id is empty"),
        ("wechat", "api_secret: s, corp_id: c, to_user: '$', to_tag: t", ""),
    ] {
        let settings = settings.replace('$', "{{ .CommonLabels.to }}");
        let config = with_integration(&format!("{kind}_configs: [{{{settings}}}]"));
        check(&config, &[(NOTIFIED, failure), (&labelled, "")]);
    }
}

#[test]
fn an_expectation_can_name_integrations() {
    let config = with_integration(
        "log_configs: [{}, {send_resolved: false}], pagerduty_configs: [{routing_key: k}]",
    );
    let expecting = |status: &str, names: &[&str]| {
        let all = names.iter().map(|it| format!("{{receiver: a, integration: {it}, {status}}}"));
        let events = "[{post: [A, B]}, {at: 1m, resolve: A}, {post: C}]";
        let all = all.collect::<Vec<_>>().join(", ");
        format!("tests: [{{events: {events}, others: allowed, expect: [{all}]}}]")
    };
    let (first, second) = ("firing: [A, B]", "firing: [B, C], resolved: A");
    check(
        &config,
        &[
            (expecting(first, &["[pagerduty, 'log[1]']"]), ""),
            (expecting(first, &["pagerduty", "log"]), ""),
            (expecting(first, &["log", "'log[0]'"]), "MISSING"),
            (expecting(first, &["pager"]), "has: log[0], log[1], pagerduty[0]"),
            (expecting(first, &["[]"]), "name an integration"),
            (expecting(second, &["log"]), ""),
            (expecting(second, &["[pagerduty, 'log[1]']"]), "MISSING"),
            (expecting("firing: [B, C]", &["'log[1]'"]), ""),
        ],
    );
}

#[test]
fn labels_and_matchers_are_not_misread() {
    let event =
        |it: &str| format!("tests: [{{events: [{{post: A}}, {{{it}}}], expect: [], until: 1s}}]");
    let route = |it: &str| format!("routes:\n  {it}");
    check(
        CONFIG,
        &[
            (route("team=backed a=b: backed"), ""),
            (route("team=backed a=b: pager"), "it is routed to backed"),
            (route("team=\"backed a='b'\": pager"), ""),
            (route("team='backed': pager"), "part of the value"),
            (route("team=“backed”: pager"), "U+201C"),
            (route("team=backed, team=b: pager"), "given twice"),
            (event("silence: a=b c!~d"), "separate matchers with commas"),
            (event("ack: alertname=A c=d"), "separate matchers with commas"),
            (event("silence: 'a=b, c!~d'"), ""),
            (event("post: team=db"), "would be an alert name"),
            (event("post: {alertname: B, for: 5m}"), "`for:` would be a label"),
            (event("post: {labels: {for: 5m}}"), ""),
            (event("lose: 4294967297"), "no such member"),
        ],
    );
}

#[test]
fn a_receiver_name_may_have_metacharacters() {
    let config = "route: {receiver: a.b}\nreceivers: [{name: a.b, log_configs: [{}]}]";
    check(config, &[(NOTIFIED.replace("receiver: a", "receiver: a.b"), "")]);
}

#[test]
fn a_limit_in_the_extensions_file_applies() {
    let file = "extensions: {receivers: [{name: pager, limit: {notifications: 1, per: 15m}}]}
tests:
- events: [{post: {alertname: A}}, {at: 5s, post: {alertname: B}}, {at: 5s, post: {alertname: C}}]
  expect: [{at: 30s, receiver: pager, firing: A}, {at: 36s, receiver: pager, firing: [B, C]}]";
    check(CONFIG, &[(file, "")]);
}

#[test]
fn a_test_asserts_the_person_and_plays_overrides() {
    let config = "route: {receiver: duty}
receivers: [{name: duty}, {name: a, log_configs: [{}]}, {name: b, log_configs: [{}]}]";
    let extensions = "extensions:
  people: [{name: ann, via: {push: a}}, {name: bob, via: {push: b}}]
  schedules: [{name: db, location: Europe/Berlin, fallback: a,
               rotations: [{from: 2027-01-04 09:00, every: 1w, people: [ann, bob]}]}]
  receivers: [{name: duty, on_call: {schedule: db, via: push}}]
  escalations: [{receiver: duty, repeat: 1h}]";
    let file = |events: &str, person: &str| {
        format!(
            "{extensions}\ntests: [{{begins: 2027-01-11T08:00:00Z, events: [{events}{{post: A}}], \
             expect: [{{at: 30s, person: {person}, firing: A}}]}}]"
        )
    };
    let swap = "{override: {schedule: db, person: ann, for: 1h}}, ";
    check(
        config,
        &[
            (file("", "bob"), ""),
            (file("", "ann"), "duty (on call: b)"),
            (file(swap, "ann, via: push"), ""),
            (file(&format!("{swap}{{expire: ann}}, "), "bob"), ""),
            (file("", "eve"), "unknown person"),
            (file("", "bob, via: fax"), "set `via:`"),
            (file(&swap.replace(", for: 1h", ""), "ann"), "either `for:` or `until:`"),
        ],
    );
}
