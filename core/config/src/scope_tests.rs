//! Which notifications share an endpoint and a rate limit, and which responses are a rate limit.

use alloc::{format, string::String, sync::Arc, vec::Vec};
use core::{assert_matches, time::Duration};

use campana_base::time::Timestamp;
use campana_client::{FailureReason, HttpResponse, Outcome, SessionInput};
use campana_integrations::{
    Job, Step,
    fixture::{attempt, firing, job, notification},
    integration::LISTS,
};
use campana_labels::{Labels, Mode};

use crate::{LoadOptions, Origin};

/// For each integration: its settings, with `$A` in the address, `$S` in a setting that selects the
/// rate limit's scope and `$X` in one that does not.
const SETTINGS: &[(&str, &str)] = &[
    ("dingtalk", "webhook_url: 'http://$A/', title: '$X'"),
    ("discord", "webhook_url: 'http://$A/', title: '$X'"),
    ("email", "smarthost: '$A:25', from: a@b.c, auth_username: '$S', to: '$X@b.c'"),
    ("feishu", "webhook_url: 'http://$A/', title: '$X'"),
    ("incidentio", "url: 'http://$A/', alert_source_token: '$S', metadata: {a: '$X'}"),
    (
        "jira",
        "api_url: 'http://$A/', project: '$X', issue_type: Bug, \
         http_config: {basic_auth: {username: '$S', password: p}}",
    ),
    ("matrix", "api_url: 'http://$A/', access_token: '$S', room_id: '!$X'"),
    ("mattermost", "webhook_url: 'http://$A/', channel: '$X'"),
    ("msteams", "webhook_url: 'http://$A/', title: '$X'"),
    ("msteamsv2", "webhook_url: 'http://$A/', title: '$X'"),
    ("ntfy", "api_url: 'http://$A/', access_token: '$S', topic: '$X'"),
    ("opsgenie", "api_url: 'http://$A/', api_key: '$S', message: '$X'"),
    ("pagerduty", "url: 'http://$A/', routing_key: '$S', description: '$X'"),
    ("pagerduty", "service_key: '$S', description: '$X'"),
    ("pushover", "token: '$S', user_key: '$X'"),
    ("rocketchat", "api_url: 'http://$A/', token_id: '$S', token: t, channel: '$X'"),
    ("slack", "api_url: 'http://$A/', channel: '$S', title: '$X'"),
    ("slack", "app_token: '$S', channel: c, title: '$X'"),
    (
        "sns",
        "api_url: 'http://$A/', topic_arn: '$S', subject: '$X', \
         sigv4: {region: r, access_key: a, secret_key: s}",
    ),
    ("telegram", "api_url: 'http://$A/', bot_token: '$S', chat_id: 1, message: '$X'"),
    ("telegram", "bot_token: t, chat_id: $S, message_thread_id: $X"),
    ("twilio", "api_url: 'http://$A/', account_sid: '$S', auth_token: t, from: f, to: ['+$X']"),
    ("victorops", "api_url: 'http://$A/', api_key: k, routing_key: '$S', state_message: '$X'"),
    (
        "webex",
        "api_url: 'http://$A/', room_id: '$X', http_config: {authorization: {credentials: '$S'}}",
    ),
    ("webhook", "url: 'http://$A/', max_alerts: $X, http_config: {bearer_token: '$S'}"),
    ("webhook", "url: 'http://$A/', http_config: {http_headers: {X-Key: {secrets: ['$S']}}}"),
    ("wechat", "api_url: 'http://$A/', corp_id: c, api_secret: '$S', to_user: '$X'"),
];

/// Creates a job for the group of a team. `group` distinguishes groups of one team.
fn job_of(name: &str, settings: &str, team: &str, group: &str) -> Job {
    let text = format!(
        "route: {{receiver: x}}\nreceivers:\n- name: x\n  {name}_configs: [{{{settings}}}]"
    );
    let rules = LoadOptions { mode: Mode::Fallback, retention: Duration::from_secs(3600) };
    let origin = Origin { file: "f.yml", directory: "/" };
    let config = crate::load(text.as_bytes(), &origin, &rules).expect(&text);
    let integration = config.receivers[0].integrations[0].clone();
    let mut notification = notification("x", [firing("A")].into());
    notification.group_key = format!("{team}/{group}").into();
    notification.group_labels = Labels::from_pairs([("team", team)]);
    let base = job(Vec::new(), integration.kind.clone(), (*integration.http).clone());
    Job { notification: Arc::new(notification), ..base }
}

/// Returns the endpoint and the rate limit's scope.
fn ids(job: &Job) -> (u64, u64) {
    (job.endpoint(Timestamp::EPOCH), job.rate_limit_scope(Timestamp::EPOCH))
}

/// Fills in the placeholders; `changed` gets another value than the others.
fn filled(settings: &str, changed: &str) -> String {
    ["$A", "$S", "$X"].iter().fold(settings.into(), |text: String, name| {
        text.replace(name, if *name == changed { "22" } else { "11" })
    })
}

#[test]
fn each_integration_has_the_documented_scope() {
    for list in LISTS.iter().filter(|list| **list != "log_configs") {
        assert!(SETTINGS.iter().any(|(name, _)| format!("{name}_configs") == *list), "{list}");
    }
    for (name, settings) in SETTINGS {
        let of = |changed, group| ids(&job_of(name, &filled(settings, changed), "db", group));
        let base = of("", "g");
        assert_eq!(of("$X", "h"), base, "{name}: {settings}");
        if settings.contains("$A") {
            let other = of("$A", "g");
            assert!(other.0 != base.0 && other.1 != base.1, "{name}: {settings}");
        }
        if settings.contains("$S") {
            let other = of("$S", "g");
            assert_ne!(other.1, base.1, "{name}: {settings}");
            // An SMTP login is part of establishing the connection.
            assert_eq!(other.0 == base.0, *name != "email", "{name}: {settings}");
        }
    }
}

#[test]
fn templates_are_rendered() {
    let keys = "sigv4: {region: r, access_key: a, secret_key: s}";
    for (name, settings, is_address) in [
        ("webhook", "url: 'http://h/$T'", true),
        ("sns", &format!("api_url: 'http://$T/', topic_arn: t, {keys}"), true),
        ("sns", &format!("topic_arn: '$T', {keys}"), false),
        ("sns", &format!("phone_number: '$T', {keys}"), false),
        ("slack", "app_token: t, channel: '#$T'", false),
        ("pagerduty", "routing_key: '$T'", false),
        ("pagerduty", "service_key: '$T'", false),
        ("opsgenie", "api_key: '$T'", false),
        ("pushover", "token: '$T', user_key: u", false),
        ("victorops", "api_key: k, routing_key: '$T'", false),
        ("wechat", "corp_id: c, api_secret: '$T'", false),
    ] {
        let of = |text, team, group| ids(&job_of(name, &settings.replace("$T", text), team, group));
        let template = "{{ .GroupLabels.team }}";
        let db = of(template, "db", "g");
        assert_eq!(of(template, "db", "h"), db, "{settings}");
        assert_eq!(of("db", "web", "g"), db, "{settings}");
        let web = of(template, "web", "g");
        assert_eq!((web.0 != db.0, web.1 != db.1), (is_address, true), "{settings}");
        let broken = r#"{{ template "missing" . }}"#;
        assert_eq!(of(broken, "db", "g"), of(broken, "db", "g"), "{settings}");
        assert_ne!(of(broken, "db", "g").1, of(broken, "db", "h").1, "{settings}");
    }
}

#[test]
fn a_slack_channel_is_the_same_without_its_hash_sign() {
    let of =
        |channel| ids(&job_of("slack", &format!("app_token: t, channel: '{channel}'"), "", ""));
    assert_eq!(of("#db"), of("db"));
}

#[test]
fn different_connection_settings_give_a_different_endpoint() {
    let of =
        |http| ids(&job_of("webhook", &format!("url: 'http://h/', http_config: {http}"), "", ""));
    let direct = of("{}");
    for http in ["{proxy_url: 'http://p/'}", "{tls_config: {server_name: n}}"] {
        assert_ne!(of(http).0, direct.0, "{http}");
        assert_eq!(of(http).1, direct.1, "{http}");
    }
    let oauth2 = "{oauth2: {client_id: i, client_secret: s, token_url: 'http://t/'}}";
    assert_ne!(of(oauth2).0, direct.0);
}

/// Responds to the first request of an attempt, which has to end it. Returns the wait if the
/// outcome is a rate limit.
fn rate_limit(name: &str, status: u16, header: bool, body: &str) -> Option<Option<Duration>> {
    let (_, settings) = SETTINGS.iter().find(|(known, _)| *known == name).expect("listed");
    let job = job_of(name, &filled(settings, ""), "db", "g");
    let mut headers = Vec::from_iter(header.then(|| ("retry-after".into(), "7".into())));
    if body.starts_with('{') {
        headers.push(("content-type".into(), "application/json".into()));
    }
    let response = HttpResponse { status, headers, body: body.into() };
    let mut attempt = attempt();
    assert!(matches!(attempt.step(&job, SessionInput::Start), Step::Send(_)), "{name}");
    match attempt.step(&job, SessionInput::Sent(Ok(response))) {
        Step::Done(Outcome::Retry { cause: FailureReason::RateLimited, retry_after, .. }) => {
            assert_eq!(attempt.kept().memory, None, "{name}");
            Some(retry_after)
        }
        Step::Done(Outcome::Fail { cause: FailureReason::RateLimited, .. }) => {
            panic!("{name} gives up")
        }
        _ => None,
    }
}

#[test]
fn status_429_is_a_rate_limit_everywhere_and_other_statuses_are_not() {
    for (name, _) in SETTINGS.iter().filter(|(name, _)| *name != "email") {
        for body in ["", "{}", "<html>slow down</html>"] {
            let wait = Duration::from_secs(7);
            assert_eq!(rate_limit(name, 429, true, body), Some(Some(wait)), "{name} {body}");
            assert_eq!(rate_limit(name, 429, false, body), Some(None), "{name} {body}");
            for status in [200, 400, 401, 403, 404, 500, 503] {
                assert_eq!(rate_limit(name, status, true, body), None, "{name} {status} {body}");
            }
        }
    }
}

#[test]
fn rate_limits_in_the_body_are_recognized() {
    let telegram = r#"{"ok":false,"error_code":429,"parameters":{"retry_after":3}}"#;
    for (name, status, body, millis) in [
        ("telegram", 429, telegram, Some(3000)),
        ("telegram", 200, telegram, Some(3000)),
        ("discord", 429, r#"{"retry_after":1.5,"global":false}"#, Some(1500)),
        ("discord", 429, r#"{"retry_after":-1}"#, None),
        ("slack", 200, r#"{"ok":false,"error":"ratelimited"}"#, None),
        ("slack", 200, r#"{"ok":false,"error":"rate_limited"}"#, None),
        ("slack", 200, "rate_limited", None),
        ("msteams", 200, "Microsoft Teams endpoint returned HTTP error 429 with ContextId", None),
        ("rocketchat", 400, r#"{"success":false,"errorType":"error-too-many-requests"}"#, None),
        ("sns", 400, "<Error><Code>Throttling</Code></Error>", None),
        ("sns", 400, "<Error><Code>KMSThrottling</Code></Error>", None),
        ("sns", 503, "<Error><Code>RequestLimitExceeded</Code></Error>", None),
        ("wechat", 200, r#"{"errcode":45009,"errmsg":"api freq out of limit"}"#, None),
        ("wechat", 200, r#"{"errcode":45033}"#, None),
        ("dingtalk", 200, r#"{"errcode":130101,"errmsg":"send too fast"}"#, None),
        ("dingtalk", 200, r#"{"errcode":410100}"#, None),
        ("feishu", 200, r#"{"code":11232}"#, None),
        ("feishu", 400, r#"{"code":9499,"msg":"too many request"}"#, None),
        ("matrix", 429, r#"{"errcode":"M_LIMIT_EXCEEDED","retry_after_ms":2500}"#, Some(2500)),
    ] {
        let wait = millis.map(Duration::from_millis);
        assert_eq!(rate_limit(name, status, false, body), Some(wait), "{name} {body}");
    }
}

#[test]
fn wechat_limits_messages_as_well_as_tokens() {
    let job = job_of("wechat", "corp_id: c, api_secret: s", "", "");
    let ok = |body: &str| {
        SessionInput::Sent(Ok(HttpResponse { status: 200, body: body.into(), headers: [].into() }))
    };
    let mut attempt = attempt();
    attempt.step(&job, SessionInput::Start);
    attempt.step(&job, ok(r#"{"access_token":"t"}"#));
    let step = attempt.step(&job, ok(r#"{"errcode":45009}"#));
    assert_matches!(step, Step::Done(Outcome::Retry { cause: FailureReason::RateLimited, .. }));
}
