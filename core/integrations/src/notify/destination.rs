//! Where notifications go: the endpoint and the rate limit scope of each integration.

use alloc::{format, string::ToString as _, vec::Vec};

use super::{Job, Kind, data::Data, render::Render};
use crate::{
    client::{
        HttpConfig, Secret, SecretSource,
        http::{Auth, TextSource},
    },
    hash::xxh64_seeded,
    time::Timestamp,
};

impl Job {
    /// Identifies the endpoint that a circuit breaker may treat as one: the URL or mail server, and
    /// the settings that decide whether a connection to it succeeds. Renders templates.
    #[doc(hidden)]
    pub fn endpoint(&self, now: Timestamp) -> u64 {
        let mut id = Identity::new(self, now);
        id.address();
        id.connection(&self.integration.http);
        match &self.integration.kind {
            Kind::Email(it) => {
                let tls = (&it.tls_config, it.require_tls, it.force_implicit_tls);
                id.literal(&[&format!("{tls:?}"), &it.hello, &it.auth_username]);
            }
            // Credentials may come from another server, which can be down on its own.
            Kind::Sns(it) => {
                id.literal(&[&it.sigv4.access_key, &it.sigv4.profile, &it.sigv4.role_arn]);
            }
            _ => {}
        }
        id.finish()
    }

    /// Identifies the scope to which the service applies a rate limit; docs/RECEIVERS.md has the
    /// table. Renders templates.
    #[doc(hidden)]
    pub fn rate_limit_scope(&self, now: Timestamp) -> u64 {
        let mut id = Identity::new(self, now);
        id.address();
        id.credentials(&self.integration.http);
        id.target();
        id.finish()
    }
}

/// A hash of settings as rendered for one notification. No secret can be read from it.
///
/// A setting that comes from a file is represented by the file's path, since files are read only
/// during an attempt.
struct Identity<'a> {
    job: &'a Job,
    render: Render<'a>,
    hash: u64,
}

impl<'a> Identity<'a> {
    fn new(job: &'a Job, now: Timestamp) -> Self {
        // A template sees the same alerts as in the attempt.
        let max_alerts = match &job.integration.kind {
            Kind::Webhook(it) => it.max_alerts,
            _ => 0,
        };
        let render = Render::new(Data::new(job, max_alerts), &job.templates, now);
        Self { job, render, hash: xxh64_seeded(job.integration.name.as_bytes(), 0) }
    }

    /// Adds the URL or mail server.
    fn address(&mut self) {
        match &self.job.integration.kind {
            Kind::Discord(it) => self.literal(&[it.webhook_url.0.expose(), &it.webhook_url_file]),
            Kind::Email(it) => self.literal(&[&it.smarthost.host, &it.smarthost.port]),
            Kind::Incidentio(it) => {
                self.literal(&[it.url.as_ref().map_or("", |url| &url.0), &it.url_file]);
            }
            Kind::Jira(it) => self.literal(&[&it.api_url.0]),
            Kind::Log(_) | Kind::Pushover(_) => {}
            Kind::Mattermost(it) => {
                self.literal(&[it.webhook_url.0.expose(), &it.webhook_url_file]);
            }
            Kind::MsTeams(it) => self.literal(&[it.webhook_url.0.expose(), &it.webhook_url_file]),
            Kind::MsTeamsV2(it) => self.literal(&[it.webhook_url.0.expose(), &it.webhook_url_file]),
            Kind::Opsgenie(it) => self.literal(&[&it.api_url.0]),
            Kind::Pagerduty(it) => self.literal(&[it.events_url()]),
            Kind::Rocketchat(it) => self.literal(&[&it.api_url.0]),
            Kind::Slack(it) => self.literal(&[it.api_url.0.expose(), &it.api_url_file]),
            Kind::Sns(it) => {
                self.rendered(&[&it.api_url]);
                self.literal(&[&it.sigv4.region]);
            }
            Kind::Telegram(it) => self.literal(&[&it.api_url.0]),
            Kind::Victorops(it) => self.literal(&[&it.api_url.0]),
            Kind::Webex(it) => self.literal(&[&it.api_url.0]),
            Kind::Webhook(it) => {
                self.rendered(&[it.url.0.expose()]);
                self.literal(&[&it.url_file]);
            }
            Kind::Wechat(it) => self.literal(&[&it.api_url.0]),
        }
    }

    /// Adds the account, chat, channel or key that has a rate limit of its own at the address.
    fn target(&mut self) {
        match &self.job.integration.kind {
            Kind::Discord(_)
            | Kind::Jira(_)
            | Kind::Log(_)
            | Kind::Mattermost(_)
            | Kind::MsTeams(_)
            | Kind::MsTeamsV2(_)
            | Kind::Webex(_)
            | Kind::Webhook(_) => {}
            Kind::Email(it) => self.literal(&[&it.auth_username]),
            Kind::Incidentio(it) => {
                self.literal(&[it.alert_source_token.expose(), &it.alert_source_token_file]);
            }
            Kind::Opsgenie(it) => {
                self.rendered(&[it.api_key.expose()]);
                self.literal(&[&it.api_key_file]);
            }
            Kind::Pagerduty(it) => {
                self.rendered(&[it.routing_key.expose(), it.service_key.expose()]);
                self.literal(&[&it.routing_key_file, &it.service_key_file]);
            }
            Kind::Pushover(it) => {
                self.rendered(&[it.token.expose()]);
                self.literal(&[&it.token_file]);
            }
            Kind::Rocketchat(it) => self.literal(&[it.token_id.expose(), &it.token_id_file]),
            Kind::Slack(it) => {
                // Slack accepts a channel's name with and without the `#`.
                let channel = self.render.text(&it.channel);
                self.literal(&[channel.trim_start_matches('#')]);
            }
            Kind::Sns(it) => {
                self.literal(&[&it.sigv4.access_key, &it.sigv4.profile, &it.sigv4.role_arn]);
                self.rendered(&[&it.topic_arn, &it.target_arn, &it.phone_number]);
            }
            Kind::Telegram(it) => {
                self.literal(&[it.bot_token.expose(), &it.bot_token_file]);
                self.literal(&[&it.chat_id.to_string(), &it.chat_id_file]);
            }
            Kind::Victorops(it) => {
                self.literal(&[it.api_key.expose(), &it.api_key_file]);
                self.rendered(&[&it.routing_key]);
            }
            Kind::Wechat(it) => {
                self.rendered(&[&it.corp_id, it.api_secret.expose()]);
                self.literal(&[&it.api_secret_file]);
            }
        }
    }

    /// Adds the proxy, the TLS settings and the token server.
    fn connection(&mut self, http: &HttpConfig) {
        let proxy = &http.proxy;
        self.literal(&[proxy.url.as_ref().map_or("", Secret::expose), &proxy.no_proxy]);
        self.literal(&[&format!("{:?}", (proxy.from_environment, &http.tls))]);
        if let Auth::OAuth2(it) = &http.auth {
            self.literal(&[&it.token_url]);
        }
    }

    /// Adds the credentials of `http_config`. Custom headers count, since they often carry an API
    /// key or a tenant.
    fn credentials(&mut self, http: &HttpConfig) {
        self.literal(&account(&http.auth));
        for (name, header) in &http.headers {
            self.literal(&[name]);
            let plain = header.values.iter().chain(&header.files).map(|value| &**value);
            let values: Vec<_> = plain.chain(header.secrets.iter().map(Secret::expose)).collect();
            self.literal(&values);
        }
    }

    fn literal(&mut self, parts: &[&str]) {
        for part in parts {
            // The length keeps "ab" and "c" apart from "a" and "bc".
            self.hash = xxh64_seeded(part.as_bytes(), self.hash ^ part.len() as u64);
        }
    }

    fn rendered(&mut self, templates: &[&str]) {
        for template in templates {
            let text = self.render.text(template);
            self.literal(&[&text]);
        }
    }

    /// Returns the hash. If a template failed the target is unknown, so the group shares nothing.
    fn finish(mut self) -> u64 {
        if self.render.error().is_some() {
            self.literal(&[&self.job.notification.group_key]);
        }
        self.hash
    }
}

fn secret(source: &Option<SecretSource>) -> &str {
    match source {
        Some(SecretSource::Inline(secret)) => secret.expose(),
        Some(SecretSource::File(path)) => path,
        None => "",
    }
}

/// Returns the parts of the `Authorization` settings that identify the account.
fn account(auth: &Auth) -> Vec<&str> {
    match auth {
        Auth::None => Vec::new(),
        Auth::Basic { username, password } => {
            let username = match username {
                Some(TextSource::Inline(text) | TextSource::File(text)) => text,
                None => "",
            };
            Vec::from([username, secret(password)])
        }
        Auth::Scheme { kind, credentials } => Vec::from([&**kind, secret(credentials)]),
        Auth::OAuth2(it) => Vec::from([&*it.token_url, &it.client_id]),
    }
}
