//! Email: submits a message to an SMTP server.
//!
//! The whole message is rendered before connecting, so that a failing template cannot leave a
//! partial message on the server.

pub(crate) mod address;
#[cfg(test)]
mod deferral_tests;
pub(crate) mod login;
mod mime;
#[cfg(test)]
mod tests;

pub use self::login::REFUSED_LOGIN_PAUSE_MAX;
use alloc::{
    boxed::Box,
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use sha2::{Digest as _, Sha256};

pub(super) use self::login::LoginState;

use campana_base::time::civil::Civil;
use campana_client::{
    HttpConfig, HttpResponse, Outcome, Secret,
    files::Files,
    header::{canonical, is_token},
    http::{Auth, OAuth2, TlsConfig},
    oauth2,
    outcome::{fail, retry},
    schema::{Context, Smarthost, schema},
    secret_cache::Account,
    smtp::{self, Login, Mail, Mechanism, Security, Session, Settings},
    url::ascii_name,
};
use campana_labels::nflog::Value;
use campana_yaml::{Abort, Cursor};

use crate::{
    constraint::{
        Constraint::{OneLine, RequiredUnless},
        Rule,
    },
    destination::Identity,
    fallback_message::{FALLBACK_BYTES_MAX, FieldFormat, Markup},
    global::Global,
    render::Render,
    service::{AttemptContext, DEFERRED, NextAction, SavedState, Service},
};

/// The default for both the EHLO name and the smarthost's host.
const HELLO: &str = "localhost";
/// The maximum size in bytes of a fallback subject. Mail clients show little more.
const SUBJECT_MAX: usize = 250;
/// The port that uses implicit TLS.
const IMPLICIT_TLS_PORT: &str = "465";

schema! {
    /// Sends email through an SMTP server. `from` and `smarthost` are required here or in `global`.
    pub struct EmailConfig as "email_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool; always,
        /// Recipient addresses, separated by commas.
        pub to: String => templated().required(),
        /// Sender address.
        pub from: String => templated().or_global("smtp_from"),
        /// Host name sent in EHLO.
        pub hello: String => or_global("smtp_hello"),
        /// SMTP server that relays the email.
        pub smarthost: Smarthost => or_global("smtp_smarthost"),
        /// SMTP user name.
        pub auth_username: String => or_global("smtp_auth_username"),
        /// Password for PLAIN and LOGIN, or a static access token for XOAUTH2.
        pub auth_password: Secret => or_global("smtp_auth_password"),
        /// File that contains the password. It takes precedence over `auth_password`.
        pub auth_password_file: String => or_global("smtp_auth_password_file"),
        /// Shared secret for CRAM-MD5.
        pub auth_secret: Secret => or_global("smtp_auth_secret"),
        /// File that contains the shared secret. It takes precedence over `auth_secret`.
        pub auth_secret_file: String => or_global("smtp_auth_secret_file"),
        /// Authorization identity for PLAIN.
        pub auth_identity: String => or_global("smtp_auth_identity"),
        /// Email headers, such as `Subject`, which defaults to the template
        /// `email.default.subject`. `Cc` and `Bcc` add recipients.
        pub headers: BTreeMap<String, String> => templated(),
        /// HTML body. An empty string omits it.
        pub html: String = r#"{{ template "email.default.html" . }}"#.to_string() => templated(),
        /// Plain text body.
        pub text: String => templated(),
        /// Whether the connection must be upgraded with STARTTLS.
        pub require_tls: Option<bool> => or_global("smtp_require_tls"),
        /// TLS settings of the SMTP connection.
        pub tls_config: Option<TlsConfig> => or_global("smtp_tls_config"),
        /// Whether the connection starts with TLS instead of using STARTTLS.
        pub force_implicit_tls: Option<bool> => or_global("smtp_force_implicit_tls"),
        /// Threading of the emails about one alert group.
        pub threading: Threading,
        /// SMTP authentication mechanism to use: `PLAIN`, `LOGIN`, `CRAM-MD5` or `XOAUTH2`. Without
        /// this key, XOAUTH2 is used only with `auth_oauth2`.
        pub auth_mechanism: String
            => or_derived("the first usable one that the server offers").campana_only(),
        /// Source of access tokens for XOAUTH2. Requires `auth_username` and excludes
        /// `auth_password`.
        pub auth_oauth2: Option<OAuth2> => or_global("smtp_auth_oauth2").campana_only(),
    }
}

schema! {
    /// Adds `References` and `In-Reply-To` headers, so that mail clients show the emails about one
    /// group as a thread.
    pub struct Threading as "email_threading" {
        /// Whether the headers are added.
        pub enabled: bool,
        /// `daily` starts a new thread each day; `none` keeps one thread. Required if threading is
        /// enabled.
        pub thread_by_date: String,
    }
}

impl EmailConfig {
    /// Returns the state of the login, or `None` if the integration does not log in. All files
    /// must have been read.
    pub(super) fn login_state(&self, files: &Files) -> Option<LoginState> {
        if self.auth_username.is_empty() {
            return None;
        }
        let (host, port) = (self.smarthost.host.to_ascii_lowercase(), &self.smarthost.port);
        let port = port_number(port)?.to_string();
        let account = Account::new(&["smtp", &host, &port, &self.auth_username]);
        let client = self.auth_oauth2.as_ref().map(|it| oauth2::Client::new(it, files));
        let credentials = match &client {
            Some(client) => client.fingerprint(),
            None => format!(
                "{}\n{}\n{}\n{}",
                files.find(&self.auth_password_file).unwrap_or(self.auth_password.expose()),
                files.find(&self.auth_secret_file).unwrap_or(self.auth_secret.expose()),
                self.auth_identity,
                self.auth_mechanism
            ),
        };
        Some(LoginState::new(account, client.map(|it| it.account()), &credentials))
    }

    fn check(&mut self, at: &Cursor<'_>, context: &Context<'_>) -> Result<(), Abort> {
        if self.to.is_empty() {
            return Err(at.fail("missing to address in email config"));
        }
        for (key, text) in [("to", &self.to), ("from", &self.from)] {
            // A template can be checked only when the email is sent.
            if text.is_empty() || text.contains("{{") {
                continue;
            }
            let Err(why) = address::parse_list(text) else { continue };
            match address::valid_mailboxes(text) {
                (valid, _) if valid.is_empty() || key == "from" => {
                    let text = format!("cannot send email: parse '{key}' addresses: {why}");
                    context.warn_missed_notifications(at, text);
                }
                (_, Some(why)) => {
                    context.warn_missed_notifications(
                        at,
                        format!("an invalid 'to' address is skipped: {why}"),
                    );
                }
                (_, None) => {
                    let text =
                        "Alertmanager cannot parse these 'to' addresses; separate them by commas";
                    context.warn_incompatible(at, text);
                }
            }
        }
        let mut headers = BTreeMap::new();
        for (name, value) in core::mem::take(&mut self.headers) {
            let name = canonical(&name);
            if !is_token(&name) {
                context.warn(at, invalid_header(&name));
            }
            if headers.insert(name.clone(), value).is_some() {
                return Err(at.fail(format!("duplicate header {name:?} in email config")));
            }
        }
        self.headers = headers;
        if self.threading.enabled {
            if !matches!(&*self.threading.thread_by_date, "none" | "daily") {
                let text = "threading.thread_by_date must be either 'none' or 'daily'";
                return Err(at.fail(text));
            }
            for name in ["References", "In-Reply-To"] {
                if self.headers.contains_key(name) {
                    return Err(at.fail(format!(
                        "conflicting configuration: threading.enabled conflicts with custom \
                         {name} header"
                    )));
                }
            }
        }
        if !self.auth_mechanism.is_empty() && Mechanism::parse(&self.auth_mechanism).is_none() {
            let text = "auth_mechanism must be one of PLAIN, LOGIN, CRAM-MD5 and XOAUTH2";
            return Err(at.fail(text));
        }
        if self.auth_oauth2.is_some() && self.has_password() {
            return Err(at.fail("at most one of auth_password and auth_oauth2 must be configured"));
        }
        Ok(())
    }

    /// Returns the settings that name recipients.
    fn address_lists(&self) -> impl Iterator<Item = &String> {
        let copies = ["Cc", "Bcc"].into_iter().filter_map(|name| self.headers.get(name));
        [&self.to].into_iter().chain(copies)
    }

    fn has_password(&self) -> bool {
        !self.auth_password.is_empty() || !self.auth_password_file.is_empty()
    }

    fn security(&self) -> Security {
        let by_port = self.smarthost.port == IMPLICIT_TLS_PORT;
        match (self.force_implicit_tls.unwrap_or(by_port), self.require_tls) {
            (true, _) => Security::Implicit,
            (false, Some(false)) => Security::None,
            (false, _) => Security::Required,
        }
    }

    fn settings(&self, context: &AttemptContext<'_>) -> Result<Settings, Outcome> {
        let port = port_number(&self.smarthost.port)
            .ok_or_else(|| fail(format!("unknown port in smarthost {}", self.smarthost)))?;
        let file_or_inline = |file: &str, inline: &Secret| {
            if file.is_empty() { inline.clone() } else { Secret::new(context.file(file)) }
        };
        let mut login = (!self.auth_username.is_empty()).then(|| Login {
            username: self.auth_username.clone(),
            identity: self.auth_identity.clone(),
            password: file_or_inline(&self.auth_password_file, &self.auth_password),
            secret: file_or_inline(&self.auth_secret_file, &self.auth_secret),
            only: Mechanism::parse(&self.auth_mechanism),
        });
        if let (Some(login), Some(token)) = (&mut login, context.token) {
            let token = token.expose().rsplit(' ').next().unwrap_or_default();
            login.password = Secret::new(token);
            login.only = Some(Mechanism::Xoauth2);
        }
        // Some relays reject clients that identify as localhost.
        let hostname = &*context.job.hostname;
        let hello = match &*self.hello {
            "" | HELLO if is_fqdn(hostname) => hostname,
            "" => HELLO,
            hello => hello,
        };
        let host = if self.smarthost.host.is_empty() { HELLO } else { &self.smarthost.host };
        Ok(Settings {
            host: ascii_name(host).unwrap_or(host.into()).into_owned(),
            port,
            hello: ascii_name(hello).unwrap_or(hello.into()).into_owned(),
            tls: self.tls_config.clone().unwrap_or_default(),
            security: self.security(),
            login,
        })
    }

    fn mail(&self, context: &AttemptContext<'_>) -> Result<Mail, Outcome> {
        let mut render = context.render();
        let from = render.text(&self.from);
        let mut lists = Vec::from([("to", render.text(&self.to))]);
        let headers = self.headers(context, &mut render, &mut lists);
        let form = FieldFormat::lines(Markup::Plain, FALLBACK_BYTES_MAX);
        let text = render.message("text", &self.text, &form);
        let form = FieldFormat::lines(Markup::HtmlPage, FALLBACK_BYTES_MAX);
        let html = render.message("html", &self.html, &form);
        render.finish()?;
        let from = address::parse_list(&from)
            .map_err(|error| fail(format!("parse 'from' addresses: {error}")))?;
        let [from] = <[String; 1]>::try_from(from).map_err(|from| {
            fail(format!("must be exactly one 'from' address (got: {})", from.len()))
        })?;
        let to = recipients(context, &lists)?;
        let content = mime::message(&headers, context.now, &boundary(context), &text, &html);
        Ok(Mail { from, to, content })
    }

    /// Returns the unencoded headers that precede `Date`. Adds the values of `Cc` and `Bcc` to
    /// `lists`.
    fn headers(
        &self,
        context: &AttemptContext<'_>,
        render: &mut Render<'_>,
        lists: &mut Vec<(&'static str, String)>,
    ) -> Vec<(String, String)> {
        let defaults = [
            ("From", &*self.from),
            ("Subject", r#"{{ template "email.default.subject" . }}"#),
            ("To", &*self.to),
        ];
        let mut templates: BTreeMap<&str, &str> = defaults.into();
        templates.extend(self.headers.iter().map(|(name, value)| (&**name, &**value)));
        let mut headers = Vec::with_capacity(templates.len() + 3);
        for (name, template) in templates {
            if !is_token(name) {
                render.warn(invalid_header(name));
                continue;
            }
            let value = match name {
                "From" | "To" => render.text(template),
                "Subject" => {
                    let form = FieldFormat::line(Markup::Plain, SUBJECT_MAX);
                    render.message("headers.Subject", template, &form)
                }
                name => render.optional(&format!("headers.{name}"), template, ""),
            };
            match name {
                "Cc" => lists.push(("Cc", value.clone())),
                // The other recipients must not see it.
                "Bcc" => {
                    lists.push(("Bcc", value));
                    continue;
                }
                _ => {}
            }
            headers.push((name.to_string(), value));
        }
        if !self.headers.contains_key("Message-Id") {
            headers.push(("Message-Id".to_string(), message_id(context)));
        }
        // An escalation step must not end up in a muted thread.
        if self.threading.enabled && !context.news.is_step() {
            let root = self.thread_root(context);
            headers.push(("References".to_string(), root.clone()));
            headers.push(("In-Reply-To".to_string(), root));
        }
        headers
    }

    /// Returns the message ID of a nonexistent email, to which all emails of a thread reply.
    fn thread_root(&self, context: &AttemptContext<'_>) -> String {
        let hash = context.key_hash();
        let day = match &*self.threading.thread_by_date {
            "none" => String::new(),
            _ => {
                let Civil { year, month, day, .. } = Civil::at(context.now, 0);
                format!("{year:04}-{month:02}-{day:02}")
            }
        };
        format!("<alert-{}-{day}@alertmanager>", &hash[..16])
    }
}

fn invalid_header(name: &str) -> String {
    format!("{name:?} is not a valid header name; omitted")
}

/// Returns the valid addresses of some named lists, each address once.
fn recipients(
    context: &AttemptContext<'_>,
    lists: &[(&str, String)],
) -> Result<Vec<String>, Outcome> {
    let mut recipients: Vec<String> = Vec::new();
    let mut errors = Vec::new();
    for (field, list) in lists {
        let (valid, error) = address::valid_mailboxes(list);
        errors.extend(error.map(|why| format!("parse '{field}' addresses: {why}")));
        for mailbox in valid {
            if !recipients.iter().any(|known| known.eq_ignore_ascii_case(&mailbox.address)) {
                recipients.push(mailbox.address);
            }
        }
    }
    if recipients.is_empty() {
        return Err(fail(errors.first().map_or("parse 'to' addresses: no address", |it| it)));
    }
    for error in errors {
        context.warn_unreached(format!("{error}; sent to the valid addresses"));
    }
    Ok(recipients)
}

/// Ends an attempt with the result of its session, and stores who still needs the mail.
fn conclude(context: &AttemptContext<'_>, response: &HttpResponse) -> NextAction {
    match response.status {
        smtp::TOO_LARGE => return fail(String::from_utf8_lossy(&response.body)).into(),
        // Refused logins are paused, which makes a retry safe.
        smtp::LOGIN_REFUSED => return retry(String::from_utf8_lossy(&response.body)).into(),
        _ => {}
    }
    let values = |header: &'static str| {
        response.headers.iter().filter(move |(name, _)| name == header).map(|(_, value)| &**value)
    };
    let deferred: Vec<_> = values(smtp::TRY_LATER).filter_map(|it| it.split_once('\n')).collect();
    let earlier = context.deferred();
    let is_temporary = response.status / 100 == 4;
    let has_shrunk = (1..earlier.len()).contains(&deferred.len());
    if is_temporary && !has_shrunk {
        return retry(String::from_utf8_lossy(&response.body)).into();
    }
    for refused in values(smtp::REFUSED) {
        context.warn_unreached(format!("the mail server rejected a recipient: {refused}"));
    }
    let mut store = context.job.stored.clone();
    let Some((address, reply)) = deferred.first() else {
        let store = store.remove(DEFERRED).map(|_| store);
        return NextAction::Done(Outcome::Delivered, SavedState { store, memory: None });
    };
    let others = match deferred.len() - 1 {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    let outcome =
        retry(format!("the mail server deferred the recipient {address}{others}: {reply}"));
    let addresses: Vec<&str> = deferred.iter().map(|(address, _)| *address).collect();
    store.insert(DEFERRED.into(), Value::Str(addresses.join("\n")));
    NextAction::Done(outcome, SavedState { store: Some(store), memory: None })
}

/// Returns whether a host name is fully qualified.
fn is_fqdn(hostname: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-');
    hostname.trim_matches('.').contains('.')
        && hostname.chars().all(is_plain)
        && !hostname.starts_with("localhost")
        && !hostname.ends_with(".localdomain")
}

/// Parses a port number or the name of a mail service.
fn port_number(text: &str) -> Option<u16> {
    Some(match text {
        "smtp" => 25,
        "smtps" | "submissions" => 465,
        "submission" => 587,
        digits => digits.parse().ok()?,
    })
}

/// Returns a unique `Message-Id` that all attempts to send the same email share.
fn message_id(context: &AttemptContext<'_>) -> String {
    let digest = context.digest();
    let number = digest.iter().take(8).fold(0, |number: u64, byte| number << 8 | u64::from(*byte));
    let tick = context.job.notification.tick.as_nanos();
    format!("<{tick}.{number}@{}>", context.job.hostname)
}

/// Returns the MIME boundary, derived from a nonce so that alert content cannot predict it.
fn boundary(context: &AttemptContext<'_>) -> String {
    let digest = Sha256::new()
        .chain_update(context.nonce.to_le_bytes())
        .chain_update(context.now.as_nanos().to_le_bytes())
        .finalize();
    campana_base::hash::hex(&digest[..30])
}

impl Service for EmailConfig {
    const NAME: &'static str = "email";

    const PLACEHOLDER: &'static str =
        "to: a@x.invalid, from: a@x.invalid, smarthost: 'x.invalid:25'";

    const CONSTRAINTS: &'static [Rule] = &[
        ("headers.Subject", &[OneLine]),
        ("html", &[RequiredUnless(&["headers.Subject", "text"])]),
    ];

    fn inherit(&mut self, global: &Global) -> Result<(), String> {
        if self.smarthost == Smarthost::default() {
            self.smarthost = global.smtp_smarthost.clone();
            if self.smarthost == Smarthost::default() {
                return Err("no global SMTP smarthost set".to_string());
            }
        }
        let or_global = |own: &mut String, global: &str| {
            if own.is_empty() {
                *own = global.to_string();
            }
        };
        or_global(&mut self.from, &global.smtp_from);
        if self.from.is_empty() {
            return Err("no global SMTP from set".to_string());
        }
        or_global(&mut self.hello, &global.smtp_hello);
        if self.hello.contains(['\r', '\n', '\0']) {
            return Err("hello must be one line".to_string());
        }
        or_global(&mut self.auth_username, &global.smtp_auth_username);
        if self.auth_oauth2.is_none() && !self.has_password() {
            self.auth_oauth2.clone_from(&global.smtp_auth_oauth2);
        }
        if self.auth_oauth2.is_none() {
            let own = (&mut self.auth_password, &mut self.auth_password_file);
            let password = (&global.smtp_auth_password, &global.smtp_auth_password_file);
            crate::pair::or_global(own, password);
        } else if self.auth_username.is_empty() {
            return Err("auth_oauth2 needs an auth_username (the mailbox to send from)".to_string());
        } else if !matches!(&*self.auth_mechanism, "" | "XOAUTH2") {
            return Err("auth_oauth2 works with the auth_mechanism XOAUTH2 only".to_string());
        }
        let secret = (&global.smtp_auth_secret, &global.smtp_auth_secret_file);
        crate::pair::or_global((&mut self.auth_secret, &mut self.auth_secret_file), secret);
        or_global(&mut self.auth_identity, &global.smtp_auth_identity);
        self.require_tls.get_or_insert(global.smtp_require_tls);
        if self.tls_config.is_none() {
            self.tls_config.clone_from(&global.smtp_tls_config);
        }
        if self.force_implicit_tls.is_none() {
            self.force_implicit_tls = global.smtp_force_implicit_tls;
        }
        Ok(())
    }

    fn files(&self) -> Vec<(&'static str, &str)> {
        if self.auth_username.is_empty() {
            return Vec::new();
        }
        [
            ("auth_password_file", &*self.auth_password_file),
            ("auth_secret_file", &*self.auth_secret_file),
        ]
        .into()
    }

    fn identify_address(&self, id: &mut Identity<'_>) {
        id.literal(&[&self.smarthost.host, &self.smarthost.port]);
    }

    fn identify_target(&self, id: &mut Identity<'_>) {
        id.literal(&[&self.auth_username]);
    }

    fn has_size_code(&self, response: &HttpResponse) -> bool {
        response.status == smtp::TOO_LARGE
    }

    fn is_final(&self, _response: &HttpResponse) -> bool {
        true
    }

    fn identify_destination(&self, id: &mut Identity<'_>) {
        if self.recipients().is_empty() {
            self.address_lists().for_each(|list| id.literal(&[list]));
        }
    }

    fn recipients(&self) -> Vec<String> {
        if self.address_lists().any(|list| list.contains("{{")) {
            return Vec::new();
        }
        let mailboxes = self.address_lists().flat_map(|list| {
            let (valid, _) = address::valid_mailboxes(list);
            valid
        });
        mailboxes.map(|mailbox| mailbox.address).collect()
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        if let [response, ..] = context.answers {
            return Ok(conclude(context, response));
        }
        let mut mail = self.mail(context)?;
        let login = self.login_state(context.files);
        if let Some(pause) = login.and_then(|login| login.pause(context.memory, context.now)) {
            let wait = pause.until.since(context.now).as_secs() + 1;
            return Err(retry(format!(
                "{}; the mail server refused the login of {}; retrying in {wait} s, or as soon as \
                 the credentials change",
                pause.refusal, self.auth_username
            )));
        }
        if self.auth_oauth2.is_some() && context.token.is_none() {
            return Ok(NextAction::Token);
        }
        let settings = self.settings(context)?;
        let owed = context.deferred();
        if owed.is_empty() {
            let skipped = context.skipped();
            mail.to.retain(|it| !skipped.contains(&it.as_str()));
            if mail.to.is_empty() {
                return Ok(Outcome::Delivered.into());
            }
            return Ok(NextAction::Mail(Box::new(Session::new(settings, mail))));
        }
        mail.to = owed.into_iter().map(String::from).collect();
        Ok(NextAction::Mail(Box::new(Session::follow_up(settings, mail))))
    }

    fn adjust_http(&self, http: &mut HttpConfig) {
        if let Some(oauth2) = &self.auth_oauth2 {
            http.auth = Auth::OAuth2(Box::new(oauth2.clone()));
        }
    }
}
