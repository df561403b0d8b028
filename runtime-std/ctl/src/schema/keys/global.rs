//! The top level of the configuration file, and `global`.

use crate::schema::model::{Section, file, key, typed};

/// The top-level section of the configuration file.
pub(crate) const CONFIG_FILE: &str = "configuration";

#[rustfmt::skip]
pub(super) fn sections() -> Vec<Section> {
    vec![
        Section::new(CONFIG_FILE, "The top level of the configuration file.", vec![
            typed("global", "global", "Defaults for all receivers."),
            typed("route", "route", "The root of the routing tree. Every alert enters here.").required(),
            typed("receivers", "list of receiver", "The named destinations that routes refer to."),
            typed("inhibit_rules", "list of inhibit_rule", "Rules that mute alerts while other alerts fire."),
            typed("time_intervals", "list of time_interval", "Named schedules that routes refer to."),
            typed("mute_time_intervals", "list of time_interval", "Deprecated name of `time_intervals`."),
            typed("templates", "list of path", "Template files to load. Glob patterns such as `templates/*.tmpl` are allowed."),
            typed("tracing", "tracing", "Export of OpenTelemetry traces."),
            typed("event_recorder", "event_recorder", "Export of alert, silence and notification events."),
        ]),
        Section::declared("global", "Global", "Defaults for the integrations of all receivers. A key and its `_file` variant are inherited as a pair: an integration that sets either one inherits neither.", vec![
            key("resolve_timeout", "Time after its last update at which an alert without `endsAt` resolves. Prometheus always sends `endsAt`."),
            key("http_config", "HTTP client settings of integrations that have no `http_config`."),
            key("jira_api_url", "Base URL of the Jira REST API, including the version."),
            key("smtp_from", "Sender address of emails."),
            key("smtp_hello", "Host name sent in EHLO. `localhost` is replaced with the machine's host name if that is fully qualified."),
            key("smtp_smarthost", "SMTP server that relays emails."),
            key("smtp_auth_username", "SMTP user name. Without one, campana does not authenticate."),
            key("smtp_auth_password", "Password for the SMTP mechanisms PLAIN and LOGIN."),
            file("smtp_auth_password"),
            key("smtp_auth_secret", "Shared secret for the SMTP mechanism CRAM-MD5."),
            file("smtp_auth_secret"),
            key("smtp_auth_identity", "Authorization identity for the SMTP mechanism PLAIN."),
            key("smtp_auth_oauth2", "Source of access tokens for the SMTP mechanism XOAUTH2.").campana_only(),
            key("smtp_require_tls", "Whether the SMTP connection must be upgraded with STARTTLS."),
            key("smtp_tls_config", "TLS settings of SMTP connections."),
            key("smtp_force_implicit_tls", "Whether SMTP connections start with TLS instead of using STARTTLS.").or_derived("`true` on port 465"),
            key("slack_api_url", "URL of a Slack incoming webhook."),
            file("slack_api_url"),
            key("slack_app_token", "Bot token of a Slack app. Use it instead of `slack_api_url`."),
            file("slack_app_token"),
            key("slack_app_url", "Slack API method that is called with the bot token."),
            key("pagerduty_url", "URL of the PagerDuty Events API v2."),
            key("opsgenie_api_url", "Base URL of the Opsgenie API."),
            key("opsgenie_api_key", "Opsgenie API key."),
            file("opsgenie_api_key"),
            key("wechat_api_url", "Base URL of the WeChat Work API."),
            key("wechat_api_secret", "Secret of the WeChat Work application."),
            file("wechat_api_secret"),
            key("wechat_api_corp_id", "WeChat Work corporation ID."),
            key("victorops_api_url", "Base URL of the Splunk On-Call (VictorOps) REST endpoint."),
            key("victorops_api_key", "Splunk On-Call (VictorOps) API key."),
            file("victorops_api_key"),
            key("telegram_api_url", "Base URL of the Telegram Bot API."),
            key("telegram_bot_token", "Telegram bot token."),
            file("telegram_bot_token"),
            key("webex_api_url", "URL of the Webex messages API."),
            key("rocketchat_api_url", "Base URL of the Rocket.Chat server."),
            key("rocketchat_token", "Rocket.Chat personal access token."),
            file("rocketchat_token"),
            key("rocketchat_token_id", "ID of the Rocket.Chat user who owns the token."),
            file("rocketchat_token_id"),
            key("mattermost_webhook_url", "URL of a Mattermost incoming webhook."),
            file("mattermost_webhook_url"),
        ]),
    ]
}
