//! Where notifications go: the endpoint and the rate limit scope of each integration.

mod configured;

use alloc::{borrow::Cow, collections::BTreeMap, format, string::String, sync::Arc, vec::Vec};

pub use self::configured::Destination;

use campana_base::{
    hash::xxh64_seeded,
    time::Timestamp,
    url::{authority, split_authority, split_userinfo},
};
use campana_client::{
    HttpConfig, Secret, SecretSource,
    http::{Auth, TextSource},
};
use campana_labels::nflog::Reason;
use campana_template::Set;
use campana_yaml::Out;

use crate::{
    Integration, Job, Kind, News, Notification,
    data::{AlertLimit, Data},
    render::Render,
};

/// The settings that select recipients within a rate limit scope, and may be templates.
const RECIPIENT_KEYS: &str = "agent_id channel device issue_type phone_number project room_id \
    target_arn to to_party to_tag to_user topic topic_arn";

impl Job {
    /// Returns a job that is never sent, with just enough to render its destination.
    #[doc(hidden)]
    pub fn for_addressing(
        integration: &Arc<Integration>,
        notification: &Arc<Notification>,
        templates: &Set,
    ) -> Self {
        Self {
            notification: notification.clone(),
            integration: integration.clone(),
            reason: Reason::Unknown,
            user_agent: Arc::default(),
            environment: Arc::default(),
            hostname: Arc::default(),
            templates: templates.clone(),
            stored: BTreeMap::new(),
        }
    }

    /// Identifies the endpoint that a circuit breaker may treat as one: the URL or mail server, and
    /// the settings that decide whether a connection to it succeeds. Renders templates.
    pub fn endpoint(&self, now: Timestamp) -> u64 {
        let mut id = Identity::new(self, now);
        self.integration.kind.address(&mut id);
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

    /// Identifies the scope to which the service applies a rate limit;
    /// docs/reference/integrations.md has the table. Renders templates.
    pub fn rate_limit_scope(&self, now: Timestamp) -> u64 {
        let mut id = Identity::new(self, now);
        self.integration.kind.address(&mut id);
        id.credentials(&self.integration.http);
        self.integration.kind.target(&mut id);
        id.finish()
    }

    /// Returns a hash of the recipients, as rendered for this notification.
    pub fn destination(&self, now: Timestamp) -> u64 {
        let (mut id, kind) = (Identity::new(self, now), &self.integration.kind);
        kind.address(&mut id);
        kind.target(&mut id);
        if let Kind::Pushover(it) = kind {
            id.rendered(&[it.user_key.expose()]);
        }
        if let Kind::Opsgenie(opsgenie) = kind {
            for responder in &opsgenie.responders {
                id.rendered(&[
                    &responder.id,
                    &responder.name,
                    &responder.username,
                    &responder.kind,
                ]);
            }
        }
        if let Out::Map(settings) = kind.print() {
            for (key, value) in &settings {
                if let Out::Text(template) = value
                    && RECIPIENT_KEYS.split(' ').any(|it| it == key.as_str())
                {
                    id.rendered(&[template]);
                }
            }
        }
        id.finish()
    }
}

/// Identifies the host and port that a notification goes to. Renders templates.
///
/// Files are read only during an attempt, so all URLs from files count as one host per kind.
pub fn host_of(
    integration: &Arc<Integration>,
    notification: &Arc<Notification>,
    templates: &Set,
    now: Timestamp,
) -> u64 {
    let job = Job::for_addressing(integration, notification, templates);
    // The address of a mail server is only a host and a port.
    let is_email = matches!(integration.kind, Kind::Email(_));
    let extent = if is_email { Extent::Whole } else { Extent::OnlyHosts };
    let mut id = Identity { extent, ..Identity::new(&job, now) };
    integration.kind.address(&mut id);
    id.hash
}

/// A hash of settings as rendered for one notification. No secret can be read from it.
///
/// A setting that comes from a file is represented by the file's path, since files are read only
/// during an attempt.
pub struct Identity<'a> {
    /// `None` if templates count as they are written.
    render: Option<Render<'a>>,
    hash: u64,
    extent: Extent,
    /// Whether a setting so far has a template action.
    has_template: bool,
}

/// How much of a setting an [`Identity`] covers.
#[derive(Clone, Copy)]
enum Extent {
    Whole,
    /// All but the password of a URL, which could be guessed from a stored hash.
    WithoutPasswords,
    /// Only the host and port of a URL.
    OnlyHosts,
}

impl<'a> Identity<'a> {
    fn new(job: &'a Job, now: Timestamp) -> Self {
        // A template sees the same alerts as in the attempt.
        let limit = match &job.integration.kind {
            Kind::Webhook(webhook) => AlertLimit::of_setting(webhook.max_alerts),
            _ => AlertLimit::All,
        };
        let render = Render::new(Data::limited(job, limit, &News::default()), &job.templates, now);
        Self {
            render: Some(render),
            extent: Extent::Whole,
            ..Self::as_written(job.integration.name)
        }
    }

    fn as_written(kind: &str) -> Self {
        Self {
            render: None,
            hash: xxh64_seeded(kind.as_bytes(), 0),
            extent: Extent::WithoutPasswords,
            has_template: false,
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

    /// Adds settings as they are written.
    pub(super) fn literal(&mut self, parts: &[&str]) {
        for &part in parts {
            let part = match self.extent {
                Extent::Whole => Cow::from(part),
                Extent::WithoutPasswords => without_password(part).map_or(part.into(), Cow::from),
                Extent::OnlyHosts if part.contains("://") => authority(part).into(),
                Extent::OnlyHosts => "".into(),
            };
            // The length keeps "ab" and "c" apart from "a" and "bc".
            self.hash = xxh64_seeded(part.as_bytes(), self.hash ^ part.len() as u64);
        }
    }

    /// Renders a template without adding it.
    pub(super) fn text(&mut self, template: &str) -> String {
        self.has_template |= template.contains("{{");
        self.render.as_mut().map_or_else(|| template.into(), |render| render.text(template))
    }

    /// Adds settings that are templates, as rendered.
    pub(super) fn rendered(&mut self, templates: &[&str]) {
        for template in templates {
            let text = self.text(template);
            self.literal(&[&text]);
        }
    }

    /// Returns the hash. If a template failed the target is unknown, so the group shares nothing.
    fn finish(mut self) -> u64 {
        if let Some(render) = self.render.take().filter(|render| render.error().is_some()) {
            self.literal(&[render.data.group_key]);
        }
        self.hash
    }
}

/// Returns a URL without its password, if it has one.
fn without_password(url: &str) -> Option<String> {
    let (scheme, rest) = url.split_once("://")?;
    let (authority, path) = split_authority(rest);
    let (userinfo, host) = split_userinfo(authority);
    let (user, _) = userinfo?.split_once(':')?;
    Some(format!("{scheme}://{user}@{host}{path}"))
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
