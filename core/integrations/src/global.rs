//! The `global` section: defaults for the settings that integrations leave unset.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use campana_client::{
    HttpConfig, Secret,
    http::{OAuth2, TlsConfig},
    schema::{PromDuration, Smarthost, Url, schema},
    secret::SecretUrl,
};

schema! {
    /// Defaults for the integrations of all receivers. A key and its `_file` variant are inherited
    /// as a pair: an integration that sets either one inherits neither.
    pub struct Global as "global" {
        /// Time after its last update at which an alert without `endsAt` resolves. Prometheus
        /// always sends `endsAt`.
        pub resolve_timeout: PromDuration = PromDuration(Duration::from_secs(300)); always,
        /// HTTP client settings of integrations that have no `http_config`.
        pub http_config: Option<HttpConfig> = Some(HttpConfig::default()),
        /// Base URL of the Jira REST API, including the version.
        pub jira_api_url: Url,
        /// Sender address of emails.
        pub smtp_from: String,
        /// Host name sent in EHLO. `localhost` is replaced with the machine's host name if that is
        /// fully qualified.
        pub smtp_hello: String = "localhost".to_string(),
        /// SMTP server that relays emails.
        pub smtp_smarthost: Smarthost,
        /// SMTP user name. Without one, campana does not authenticate.
        pub smtp_auth_username: String,
        /// Password for the SMTP mechanisms PLAIN and LOGIN.
        pub smtp_auth_password: Secret,
        /// File that contains the value of `smtp_auth_password`. Set only one of the two.
        pub smtp_auth_password_file: String,
        /// Shared secret for the SMTP mechanism CRAM-MD5.
        pub smtp_auth_secret: Secret,
        /// File that contains the value of `smtp_auth_secret`. Set only one of the two.
        pub smtp_auth_secret_file: String,
        /// Authorization identity for the SMTP mechanism PLAIN.
        pub smtp_auth_identity: String,
        /// Source of access tokens for the SMTP mechanism XOAUTH2.
        pub smtp_auth_oauth2: Option<OAuth2> => campana_only(),
        /// Whether the SMTP connection must be upgraded with STARTTLS.
        pub smtp_require_tls: bool = true; always,
        /// TLS settings of SMTP connections.
        pub smtp_tls_config: Option<TlsConfig> = Some(TlsConfig::default()),
        /// Whether SMTP connections start with TLS instead of using STARTTLS.
        pub smtp_force_implicit_tls: Option<bool> => or_derived("`true` on port 465"),
        /// URL of a Slack incoming webhook.
        pub slack_api_url: SecretUrl,
        /// File that contains the value of `slack_api_url`. Set only one of the two.
        pub slack_api_url_file: String,
        /// Bot token of a Slack app. Use it instead of `slack_api_url`.
        pub slack_app_token: Secret,
        /// File that contains the value of `slack_app_token`. Set only one of the two.
        pub slack_app_token_file: String,
        /// Slack API method that is called with the bot token.
        pub slack_app_url: Url = Url::new("https://slack.com/api/chat.postMessage"),
        /// URL of the PagerDuty Events API v2.
        pub pagerduty_url: Url = Url::new("https://events.pagerduty.com/v2/enqueue"),
        /// Base URL of the Opsgenie API.
        pub opsgenie_api_url: Url = Url::new("https://api.opsgenie.com/"),
        /// Opsgenie API key.
        pub opsgenie_api_key: Secret,
        /// File that contains the value of `opsgenie_api_key`. Set only one of the two.
        pub opsgenie_api_key_file: String,
        /// Base URL of the WeChat Work API.
        pub wechat_api_url: Url = Url::new("https://qyapi.weixin.qq.com/cgi-bin/"),
        /// Secret of the WeChat Work application.
        pub wechat_api_secret: Secret,
        /// File that contains the value of `wechat_api_secret`. Set only one of the two.
        pub wechat_api_secret_file: String,
        /// WeChat Work corporation ID.
        pub wechat_api_corp_id: String,
        /// Base URL of the Splunk On-Call (VictorOps) REST endpoint.
        pub victorops_api_url: Url = Url::new(VICTOROPS),
        /// Splunk On-Call (VictorOps) API key.
        pub victorops_api_key: Secret,
        /// File that contains the value of `victorops_api_key`. Set only one of the two.
        pub victorops_api_key_file: String,
        /// Base URL of the Telegram Bot API.
        pub telegram_api_url: Url = Url::new("https://api.telegram.org"),
        /// Telegram bot token.
        pub telegram_bot_token: Secret,
        /// File that contains the value of `telegram_bot_token`. Set only one of the two.
        pub telegram_bot_token_file: String,
        /// URL of the Webex messages API.
        pub webex_api_url: Url = Url::new("https://webexapis.com/v1/messages"),
        /// Base URL of the Rocket.Chat server.
        pub rocketchat_api_url: Url = Url::new("https://open.rocket.chat/"),
        /// Rocket.Chat personal access token.
        pub rocketchat_token: Secret,
        /// File that contains the value of `rocketchat_token`. Set only one of the two.
        pub rocketchat_token_file: String,
        /// ID of the Rocket.Chat user who owns the token.
        pub rocketchat_token_id: Secret,
        /// File that contains the value of `rocketchat_token_id`. Set only one of the two.
        pub rocketchat_token_id_file: String,
        /// URL of a Mattermost incoming webhook.
        pub mattermost_webhook_url: SecretUrl,
        /// File that contains the value of `mattermost_webhook_url`. Set only one of the two.
        pub mattermost_webhook_url_file: String,
    }
}

const VICTOROPS: &str = "https://alert.victorops.com/integrations/generic/20131114/alert/";

impl Global {
    /// Returns the HTTP client settings for integrations without their own `http_config`.
    ///
    /// # Errors
    /// The section is null.
    pub fn http(&self) -> Result<HttpConfig, String> {
        self.http_config
            .clone()
            .ok_or_else(|| "global.http_config is null; add settings or remove the key".into())
    }

    /// Returns the conflicting settings as field and error message, in Alertmanager's order.
    pub fn conflicts(&self) -> Vec<(&'static str, String)> {
        let slack_url = !self.slack_api_url.0.is_empty() || !self.slack_api_url_file.is_empty();
        let slack_token = !self.slack_app_token.is_empty() || !self.slack_app_token_file.is_empty();
        let one_of = |key: &'static str, inline: &Secret, file: &str| {
            let text = format!("at most one of {key} & {key}_file must be configured");
            (!inline.is_empty() && !file.is_empty()).then_some((key, text))
        };
        let url = &self.slack_api_url.0;
        // A printed configuration masks the URL.
        let is_app_url = url.expose() == self.slack_app_url.0 || url.is_masked();
        let slack_both = slack_url && slack_token && !is_app_url;
        let slack = slack_both.then(|| {
            let text = "at most one of slack_app_token/slack_app_token_file & \
                        slack_api_url/slack_api_url_file must be configured";
            ("slack_app_token", text.to_string())
        });
        [
            one_of("slack_app_token", &self.slack_app_token, &self.slack_app_token_file),
            one_of("slack_api_url", &self.slack_api_url.0, &self.slack_api_url_file),
            slack,
            one_of("opsgenie_api_key", &self.opsgenie_api_key, &self.opsgenie_api_key_file),
            one_of("victorops_api_key", &self.victorops_api_key, &self.victorops_api_key_file),
            one_of("telegram_bot_token", &self.telegram_bot_token, &self.telegram_bot_token_file),
            one_of("smtp_auth_password", &self.smtp_auth_password, &self.smtp_auth_password_file),
            one_of("rocketchat_token", &self.rocketchat_token, &self.rocketchat_token_file),
            one_of(
                "rocketchat_token_id",
                &self.rocketchat_token_id,
                &self.rocketchat_token_id_file,
            ),
            one_of("smtp_auth_secret", &self.smtp_auth_secret, &self.smtp_auth_secret_file),
            one_of("wechat_api_secret", &self.wechat_api_secret, &self.wechat_api_secret_file),
            one_of(
                "mattermost_webhook_url",
                &self.mattermost_webhook_url.0,
                &self.mattermost_webhook_url_file,
            ),
        ]
        .into_iter()
        .flatten()
        .collect()
    }
}
