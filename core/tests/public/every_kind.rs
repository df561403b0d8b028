//! Properties of every kind of integration: a failing template blocks a notification only if its
//! value cannot be guessed, every documented constraint is enforced, and no printed form shows a
//! secret.
#![allow(clippy::unwrap_used)]

use std::{sync::Arc, time::Duration};

use campana_client::{HttpResponse, Outcome, SessionInput};
use campana_config::{Config, LoadOptions, Origin, load};
use campana_core::{
    label::{Labels, Mode},
    time::{Stamp, Timestamp},
};
use campana_integrations::{
    Attempt, Integration, Job, News, NewsKind, Notification, NotificationAlert, Step,
    integration::LISTS,
};
use campana_model::{alert::Alert, nflog::Reason};

/// For each kind: its list, the minimal settings with `s3cret` in every secret, and one more
/// templated field to break, typically one whose default is not a template.
pub(crate) const KINDS: &[(&str, &str, &str)] = &[
    ("discord_configs", "webhook_url: 'http://h.example/s3cret'", "content"),
    (
        "email_configs",
        "to: a@b.example, from: c@d.example, smarthost: 'h:25', \
      auth_username: u, auth_password: s3cret, auth_secret: s3cret, require_tls: false",
        "text",
    ),
    ("incidentio_configs", "url: 'http://h.example/', alert_source_token: s3cret", ""),
    ("pagerduty_configs", "routing_key: s3cret", "class"),
    ("slack_configs", "api_url: 'http://h.example/s3cret'", "channel"),
    ("webhook_configs", "url: 'http://h.example/s3cret'", "payload"),
    ("opsgenie_configs", "api_key: s3cret", "note"),
    ("wechat_configs", "api_secret: s3cret, corp_id: c", "corp_id"),
    ("pushover_configs", "user_key: s3cret, token: s3cret", "device"),
    ("victorops_configs", "api_key: s3cret, routing_key: r", "routing_key"),
    (
        "sns_configs",
        "topic_arn: 'arn:aws:sns:us-east-2:123456789012:T', \
      sigv4: {region: us-east-2, access_key: AKIA, secret_key: s3cret}",
        "subject",
    ),
    ("telegram_configs", "bot_token: 's3cret:tok', chat_id: 1", "message"),
    ("webex_configs", "room_id: r, http_config: {authorization: {credentials: s3cret}}", "message"),
    ("msteams_configs", "webhook_url: 'http://h.example/s3cret'", "summary"),
    ("msteamsv2_configs", "webhook_url: 'http://h.example/s3cret'", "title"),
    (
        "jira_configs",
        "api_url: 'http://h.example/', project: P, issue_type: Bug, \
      http_config: {basic_auth: {username: u, password: s3cret}}",
        "project",
    ),
    ("rocketchat_configs", "token: s3cret, token_id: s3cret, channel: c", "emoji"),
    ("mattermost_configs", "webhook_url: 'http://h.example/s3cret'", "channel"),
    ("log_configs", "", ""),
    ("dingtalk_configs", "webhook_url: 'http://h.example/s3cret', secret: s3cret", ""),
    ("feishu_configs", "webhook_url: 'http://h.example/s3cret', secret: s3cret", ""),
    (
        "matrix_configs",
        "api_url: 'http://h.example/', access_token: s3cret, room_id: '!r'",
        "room_id",
    ),
    (
        "ntfy_configs",
        "api_url: 'http://h.example/', topic: s3cret, access_token: s3cret",
        "priority",
    ),
    (
        "twilio_configs",
        "api_url: 'http://h.example/', account_sid: AC1, auth_token: s3cret, from: f, to: ['+10']",
        "",
    ),
];

const BROKEN: &str = "'{{ .Nope }}'";

/// The required fields, which decide where a notification goes and who receives it.
const REQUIRED: &[(&str, &[&str])] = &[
    ("email_configs", &["to", "from"]),
    ("slack_configs", &["channel"]),
    ("webhook_configs", &["payload"]),
    ("wechat_configs", &["corp_id", "to_user", "to_party", "to_tag", "agent_id"]),
    ("pushover_configs", &["device"]),
    ("victorops_configs", &["routing_key"]),
    ("webex_configs", &["room_id"]),
    ("jira_configs", &["project", "issue_type"]),
    ("rocketchat_configs", &["channel"]),
    ("mattermost_configs", &["channel"]),
    ("matrix_configs", &["room_id"]),
];

pub(crate) fn read(text: &str) -> Config {
    let origin = Origin { file: "f.yml", directory: "" };
    let rules = LoadOptions { mode: Mode::Fallback, retention: Duration::from_secs(120 * 3600) };
    load(text.as_bytes(), &origin, &rules).unwrap_or_else(|error| panic!("{error}\n{text}"))
}

pub(crate) fn config(list: &str, settings: &str) -> String {
    format!("route: {{receiver: x}}\nreceivers:\n- name: x\n  {list}: [{{{settings}}}]\n")
}

pub(crate) fn job(config: &Config, integration: &Arc<Integration>) -> Job {
    let labels = Labels::from_pairs([("alertname", "Down"), ("severity", "critical")]);
    let now = Timestamp::from_parts(1_709_251_200, 0);
    let entry = NotificationAlert {
        fingerprint: labels.fingerprint(),
        hash: labels.nflog_hash(),
        resolved: false,
        alert: Alert {
            labels,
            annotations: Labels::from_pairs([("summary", "It is down.")]),
            generator_url: "http://h.example/graph".into(),
            starts_at: Stamp::utc(now),
            ends_at: Stamp::ZERO,
            updated_at: now,
            timeout: false,
        },
    };
    Job {
        notification: Arc::new(Notification {
            receiver: "x".into(),
            group_key: "{}:{}".into(),
            aggregation: None,
            group_labels: Labels::empty(),
            route_labels: Labels::empty(),
            alerts: vec![entry].into(),
            external_url: "http://am.example:9093".into(),
            tick: now,
            flush: 1,
        }),
        integration: integration.clone(),
        reason: Reason::FirstNotification,
        user_agent: "x".into(),
        environment: Arc::default(),
        hostname: "h.example".into(),
        templates: config.templates.clone().unwrap(),
        stored: Default::default(),
    }
}

/// The record of one attempt.
#[derive(Default)]
struct Transcript {
    /// Everything that was sent.
    sent: String,
    end: Option<Outcome>,
    /// The fields that were replaced by fallback values.
    replaced: Vec<String>,
    /// The warnings for the operator.
    warnings: Vec<String>,
    /// All printed forms.
    seen: String,
}

/// Runs one attempt against a server that responds with 400 and echoes the request.
fn run_attempt(job: &Job) -> Transcript {
    run_with_news(job, News::default())
}

fn run_with_news(job: &Job, news: News) -> Transcript {
    let mut attempt = Attempt::new(job.notification.tick, 7, Arc::default());
    attempt.set_news(news);
    let mut transcript = Transcript { seen: format!("{job:?}"), ..Transcript::default() };
    let mut fed = SessionInput::Start;
    loop {
        let step = attempt.step(job, fed);
        transcript.seen += &format!("{step:?}{attempt:?}");
        let replaced = attempt.take_replaced().into_iter().flat_map(|replaced| replaced.texts);
        transcript.replaced.extend(replaced.map(|text| text.field));
        transcript.warnings.extend(attempt.take_warnings().into_iter().flat_map(|it| it.texts));
        fed = match step {
            Step::Read(_) => SessionInput::File(Ok("s3cret".into())),
            Step::Done(outcome) => {
                transcript.end = Some(outcome);
                return transcript;
            }
            Step::Send(exchange) => {
                let mut body = exchange.url.expose().as_bytes().to_vec();
                body.extend(b" ");
                body.extend(&*exchange.body);
                transcript.sent += &String::from_utf8_lossy(&body);
                SessionInput::Sent(Ok(HttpResponse { status: 400, headers: Vec::new(), body }))
            }
            Step::Mail(session) => {
                transcript.sent += &String::from_utf8_lossy(&session.mail().content);
                return transcript;
            }
            Step::Print(_) => return transcript,
        };
    }
}

/// A broken body must be retried only if success cannot be known without it.
#[test]
fn only_services_that_confirm_in_the_body_wait_for_it() {
    let waits = |(list, settings, _): &&(&str, &str, &str)| {
        let config = read(&config(list, settings));
        let job = job(&config, &config.receivers[0].integrations[0]);
        let mut attempt = Attempt::new(job.notification.tick, 7, Arc::default());
        let mut step = attempt.step(&job, SessionInput::Start);
        if *list == "wechat_configs" {
            let body = br#"{"access_token":"t"}"#.into();
            let token = HttpResponse { status: 200, headers: Vec::new(), body };
            step = attempt.step(&job, SessionInput::Sent(Ok(token)));
        }
        matches!(step, Step::Send(exchange) if exchange.reads_answer)
    };
    let waiting: Vec<_> =
        KINDS.iter().filter(waits).map(|(list, ..)| list.trim_end_matches("_configs")).collect();
    assert_eq!(
        waiting.join(" "),
        "slack wechat sns telegram jira rocketchat dingtalk feishu matrix ntfy twilio"
    );
}

/// Checks what happens to a notification if the template of a field fails.
fn try_broken(list: &str, field: &str, text: &str) {
    let config = read(text);
    let required = REQUIRED.iter().find(|(known, _)| *known == list).map_or(&[][..], |(_, it)| it);
    for integration in &config.receivers[0].integrations {
        let Transcript { sent, end, replaced, .. } = run_attempt(&job(&config, integration));
        if required.contains(&field) {
            assert!(sent.is_empty(), "something was sent: {text}");
            let is_final = matches!(&end, Some(Outcome::Fail { error, .. })
                if error.starts_with("failed to template: "));
            assert!(is_final, "{end:?} {text}");
            assert_eq!(replaced, Vec::<String>::new());
        } else {
            // All other integrations send the message in their first request.
            let is_first = ["jira_configs", "wechat_configs"].contains(&list);
            assert!(is_first || sent.contains("Down"), "{list} {field}: {end:?} {sent}");
            assert!(!sent.is_empty() && replaced.len() == 1, "{replaced:?} {end:?} {text}");
            assert!(replaced[0].ends_with(field), "{replaced:?} {text}");
        }
    }
}

/// For each field whose default is a template, returns the field and the printed configuration with
/// that template broken.
fn broken_defaults(original: &str) -> Vec<(String, String)> {
    // Any string works as a secret, but some secrets must be URLs.
    let original = original.replace("topic: <secret>", "topic: s3cret");
    let original = original.replace("<secret>", "http://h.example/s3cret");
    let lines: Vec<&str> = original.lines().collect();
    let is_template = |line: &&str| line.split_once(": ").is_some_and(|(_, v)| v.contains("{{"));
    let templates = lines.iter().enumerate().filter(|(_, line)| is_template(line));
    templates
        .map(|(index, line)| {
            let (key, _) = line.split_once(": ").unwrap();
            let broken = format!("{key}: {BROKEN}");
            let mut lines = lines.clone();
            lines[index] = &broken;
            // A Jira template may be nested one level deeper.
            let is_inner = key.trim() == "template";
            let key = if is_inner { lines[index - 1].trim_end_matches(':') } else { key };
            (key.trim_matches([' ', '-']).to_owned(), lines.join("\n"))
        })
        .collect()
}

#[test]
fn every_kind_has_its_row() {
    for list in LISTS {
        assert!(KINDS.iter().any(|(known, ..)| known == list), "{list} is not tried");
    }
}

#[test]
fn a_broken_template_blocks_a_notification_only_in_required_fields() {
    let mut checked = 0;
    for (list, settings, field) in KINDS.iter().filter(|(list, ..)| LISTS.contains(list)) {
        for (field, text) in broken_defaults(&read(&config(list, settings)).original) {
            try_broken(list, &field, &text);
            checked += 1;
        }
        if !field.is_empty() {
            // If the row already sets the field, remove that setting.
            let others = settings.split(", ").filter(|part| !part.starts_with(*field));
            let others = others.collect::<Vec<_>>().join(", ");
            let settings = format!("{others}, {field}: {BROKEN}");
            try_broken(list, field, &config(list, settings.trim_start_matches(", ")));
            checked += 1;
        }
    }
    assert!(checked > 60, "only {checked}");
}

/// Returns the setting that gives `value` to a field of docs/reference/fields.md.
fn setting(field: &str, value: &str) -> String {
    match field {
        "actions" | "fields" if value.is_empty() => format!("{field}: []"),
        "actions.url" => format!("actions: [{{text: t, url: {value}}}]"),
        "attributes (name)" => format!("attributes: {{? {value} : v}}"),
        "details" => format!("details: {{k: {value}}}"),
        "fields" => format!("fields: [{{title: t, value: {value}}}]"),
        "headers.Subject" => format!("headers: {{Subject: {value}}}"),
        "images.src" => format!("images: [{{src: {value}}}]"),
        "labels" => format!("labels: [{value}]"),
        "message (visible text)" => format!("parse_mode: '', message: {value}"),
        "props.card" => format!("props: {{card: {value}}}"),
        "responders.type" => format!("responders: [{{id: i, type: {value}}}]"),
        "text (with attachments)" => format!("attachments: [{{text: t}}], text: {value}"),
        "retry" => "retry: 10s".into(),
        "expire" => "expire: 24h".into(),
        field => format!("{field}: {value}"),
    }
}

#[test]
fn every_documented_constraint_is_enforced_with_a_warning() {
    let manual = include_str!("../../../docs/reference/fields.md").replace('`', "");
    let section = manual.split("\n## ").find(|it| it.starts_with("Constraints")).unwrap();
    let rows: Vec<&str> = section.lines().filter(|line| line.starts_with("| ")).skip(1).collect();
    assert!(rows.len() > 60, "only {}", rows.len());
    let long = "x".repeat(100_001);
    for row in rows {
        let cells: Vec<&str> = row.split('|').map(str::trim).collect();
        let (list, field, constraint) = (format!("{}_configs", cells[1]), cells[2], cells[3]);
        let value = match constraint {
            it if it.starts_with("non-empty") => "' '".into(),
            it if it.starts_with("at most") => format!("'https://{long}'"),
            "one line" => r#""a\nb\n""#.into(),
            _ => "'{{ .Status }} discord'".to_owned(),
        };
        let value = match (&*list, field) {
            ("mattermost_configs", "priority") => format!("{{priority: {value}}}"),
            _ => value,
        };
        let mut settings = KINDS.iter().find(|(known, ..)| *known == list).unwrap().1.to_owned();
        settings += &format!(", {}", setting(field, &value));
        let others = constraint.strip_prefix("non-empty unless there is ");
        for other in others.into_iter().flat_map(|others| others.split(" or ")) {
            let empty = if matches!(other, "actions" | "fields") { "" } else { "''" };
            settings += &format!(", {}", setting(other, empty));
        }
        let config = read(&config(&list, &settings));
        let transcript = run_attempt(&job(&config, &config.receivers[0].integrations[0]));
        let warning = format!("{field} must be {constraint}");
        let is_logged = transcript.warnings.iter().any(|logged| logged.starts_with(&warning));
        assert!(is_logged, "{row}: {:?}", transcript.warnings);
        assert!(!transcript.sent.is_empty() && !transcript.sent.contains(&long), "{row}");
    }
}

#[test]
fn default_templates_need_no_repair() {
    for (list, settings, _) in KINDS {
        let config = read(&config(list, settings));
        let transcript = run_attempt(&job(&config, &config.receivers[0].integrations[0]));
        assert_eq!(transcript.warnings, Vec::<String>::new(), "{list}");
    }
}

#[test]
fn printed_forms_show_no_secret() {
    for (list, settings, _) in KINDS.iter().filter(|(list, ..)| LISTS.contains(list)) {
        let config = read(&config(list, settings));
        assert!(!config.original.contains("s3cret"), "{}", config.original);
        let integration = &config.receivers[0].integrations[0];
        let Transcript { end, seen, .. } = run_attempt(&job(&config, integration));
        assert!(!seen.contains("s3cret"), "{list}: {end:?} {seen}");
        assert!(!format!("{integration:?}").contains("s3cret"), "{list}");
    }
}

#[test]
fn each_kind_has_its_name_and_compares_its_secrets() {
    let of =
        |list, settings: &str| read(&config(list, settings)).receivers[0].integrations[0].clone();
    for (list, settings, _) in KINDS {
        let (integration, name) = (of(list, settings), list.trim_end_matches("_configs"));
        let kind = &integration.kind;
        assert_eq!((kind.list(), kind.name(), integration.name), (*list, name, name));
        assert!(format!("{kind:?}").to_lowercase().starts_with(name), "{kind:?}");
        assert_eq!(of(list, settings).kind, *kind);
        // A reload has to notice the change of any one secret.
        for (at, _) in settings.match_indices("s3cret") {
            let changed = format!("{}x{}", &settings[..at], &settings[at..]);
            assert_ne!(of(list, &changed).kind, *kind, "{changed}");
        }
    }
}

#[test]
fn a_summary_on_a_phone_names_its_most_severe_alert() {
    let twilio = "account_sid: AC1, auth_token: t, from: f, to: ['+10']";
    let sns = "phone_number: '+10', subject: s, sigv4: {region: r, access_key: a, secret_key: s}";
    let call = format!("{twilio}, mode: call");
    for (list, settings) in
        [("twilio_configs", twilio), ("twilio_configs", &call), ("sns_configs", sns)]
    {
        for (message, is_introduced) in [
            ("{{ .GroupLabels.alertname }}. {{ .CommonAnnotations.summary }}", true),
            ("Downtime", true),
            ("{{ (index .Alerts 0).Labels.alertname }}", true),
            ("{{ range 999 }}padding {{ end }}Down", true),
            ("{{ range .Alerts }}{{ .Labels.alertname }} {{ end }}", false),
            ("{{ if .IsSummary }}storm{{ end }}", false),
        ] {
            let config = read(&config(list, &format!("{settings}, message: 'Mine {message}'")));
            let mut job = job(&config, &config.receivers[0].integrations[0]);
            let severe = job.notification.alerts[0].clone();
            let mut mild = severe.clone();
            mild.alert.labels = Labels::from_pairs([("alertname", "Busy"), ("severity", "info")]);
            mild.fingerprint = mild.alert.labels.fingerprint();
            Arc::make_mut(&mut job.notification).alerts = vec![mild, severe].into();
            let mut news = News::default();
            news.kind = NewsKind::StormSummary;
            let sent = run_with_news(&job, news).sent.replace("%20", "+");
            let (before, _) = sent.split_once("Mine").unwrap();
            assert_eq!(before.contains("CRITICAL+Down"), is_introduced, "{message}: {sent}");
            assert!(sent.len() < if settings == call { 4300 } else { 2000 }, "{sent}");
            assert!(!run_attempt(&job).sent.contains("Summary"), "{message}");
        }
    }
}

#[test]
fn a_limit_warns_of_templates_that_name_no_alert_of_a_summary() {
    let warns = |text: &str| read(text).warnings.iter().any(|it| it.0.text.contains(".IsSummary"));
    let limited = |text: &str| format!("{text}  limit: {{notifications: 5, per: 15m}}\n");
    for (list, settings, _) in KINDS {
        let fields = match list.trim_end_matches("_configs") {
            "incidentio" | "jira" | "log" | "opsgenie" | "pagerduty" | "victorops" | "webhook" => {
                continue;
            }
            "dingtalk" | "discord" | "feishu" | "ntfy" | "pushover" => "title: @, message: @",
            "email" => "html: @, headers: {Subject: @}",
            "matrix" => "message: @, html: @",
            "msteams" => "title: @, text: @, summary: @",
            "sns" => "subject: @, message: @",
            "telegram" | "twilio" | "webex" | "wechat" => "message: @",
            _ => "title: @, text: @",
        };
        let with = |text: &str| config(list, &format!("{settings}, {}", fields.replace('@', text)));
        let blank = with("'Alert {{ .GroupLabels.alertname }}'");
        assert_eq!(warns(&limited(&blank)), *list != "twilio_configs", "{list}");
        for text in [
            blank,
            limited(&config(list, settings)),
            limited(&with("'{{ if .IsSummary }}Storm{{ end }}'")),
            limited(&with("'{{ range .Alerts }}{{ .Annotations.summary }} {{ end }}'")),
        ] {
            assert!(!warns(&text), "{text}");
        }
    }
}
