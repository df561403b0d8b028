//! Amazon SNS: publishes to a topic, an endpoint or a phone number.
//!
//! An attempt may make several requests: fetch temporary credentials if there are no static ones,
//! assume a role, and publish. Temporary credentials are cached until they expire.

mod credentials;
mod metadata;
mod profile;
mod progress;
mod sign;
mod sigv4;
mod sms;
mod xml;

use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

pub use self::sigv4::Sigv4;

use campana_base::{
    hash::hex,
    url::{escape_query, split_userinfo},
};
use campana_client::{
    Environment, FailureReason, HttpConfig, HttpResponse, Outcome, Request,
    http::Auth,
    outcome::{fail, retry},
    schema::{Context, schema, url},
};
use campana_yaml::{Abort, Cursor};

use self::{
    credentials::{AwsEnvironment, Keys, Session, Source},
    progress::Progress,
    sign::{Canonical, Scope, authorize},
};
use crate::{
    constraint::{
        Constraint::{OneLine, Required, Utf16, Valid},
        Rule,
    },
    destination::Identity,
    fallback_message::{FALLBACK_BYTES_MAX, FieldFormat, Markup},
    render::{Render, names_nobody},
    service::{AttemptContext, NextAction, SavedState, Service},
};

/// The maximum size in bytes of a message, as documented by SNS.
const MESSAGE_BYTES_MAX: usize = 262_144;
/// The limit of SNS for the subject. It also sizes a fallback message.
const SUBJECT_MAX: usize = 99;
const SEVERAL_TARGETS: &str = "SNS accepts one destination; only the first non-empty one of \
                               topic_arn, target_arn and phone_number is notified";
const DEFAULT_MESSAGE: &str = r#"{{ template "sns.default.message" . }}"#;
/// The type of all attributes.
const STRING: &str = "String";

schema! {
    /// Publishes to Amazon SNS. Exactly one of `topic_arn`, `phone_number` and `target_arn` is
    /// required.
    pub struct SnsConfig as "sns_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool = true; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// URL of the SNS API.
        pub api_url: String => templated().or_derived("the endpoint of the region"),
        /// Region and credentials for signing requests.
        pub sigv4: Sigv4; always,
        /// ARN of the topic to publish to.
        pub topic_arn: String => templated(),
        /// Phone number in E.164 format that gets an SMS.
        pub phone_number: String => templated(),
        /// ARN of a mobile platform endpoint.
        pub target_arn: String => templated(),
        /// Subject line for email subscriptions.
        pub subject: String = r#"{{ template "sns.default.subject" . }}"#.to_string()
            => templated(),
        /// Message body.
        pub message: String = DEFAULT_MESSAGE.to_string()
            => templated(),
        /// SNS message attributes. Their names are templates too.
        pub attributes: BTreeMap<String, String> => templated(),
        /// Whether to ignore all of `http_config` except its TLS and proxy settings.
        pub use_aws_http_client: bool,
    }
}

/// The rendered `Publish` request.
struct Message {
    api_url: String,
    form: BTreeMap<String, String>,
}

/// The STS endpoint that issues temporary credentials.
struct StsEndpoint<'t> {
    region: &'t str,
    /// The URL of STS.
    sts: String,
}

/// An STS request for temporary credentials.
struct StsRequest<'t> {
    /// The cache key of the credentials.
    name: String,
    form: BTreeMap<String, String>,
    /// The credentials that sign the request; `None` if a web identity token authenticates it.
    keys: Option<&'t Keys>,
}

impl SnsConfig {
    fn check(&mut self, at: &Cursor<'_>, context: &Context<'_>) -> Result<(), Abort> {
        let targets = [&self.target_arn, &self.topic_arn, &self.phone_number];
        match targets.iter().filter(|text| !text.is_empty()).count() {
            1 => {}
            // Alertmanager refuses two, but loads three.
            3 => context.warn(at, SEVERAL_TARGETS),
            _ => {
                return Err(at.fail(
                    "must provide either a Target ARN, Topic ARN, or Phone Number for SNS config; \
                     give exactly one of them",
                ));
            }
        }
        Ok(())
    }

    /// Returns the parameter that names the destination, and its value.
    fn target(&self, render: &mut Render<'_>) -> (&'static str, String) {
        let targets = [
            ("TopicArn", &self.topic_arn),
            ("TargetArn", &self.target_arn),
            ("PhoneNumber", &self.phone_number),
        ];
        let configured = targets.into_iter().filter(|(_, template)| !template.is_empty());
        let mut targets: Vec<_> = configured.map(|(key, it)| (key, render.text(it))).collect();
        targets.sort_by_key(|(_, value)| value.is_empty());
        if targets.get(1).is_some_and(|(_, value)| !value.is_empty()) {
            render.warn(SEVERAL_TARGETS);
        }
        render.check_destination("topic_arn, target_arn or phone_number", || {
            // The last part of an ARN is the name.
            targets.first().and_then(|(_, it)| it.rsplit(':').next()).is_some_and(names_nobody)
        });
        targets.into_iter().next().unwrap_or(("TopicArn", String::new()))
    }

    /// Renders the attributes, without those for which SNS would refuse the message.
    fn attributes(&self, render: &mut Render<'_>) -> BTreeMap<String, String> {
        let mut attributes = BTreeMap::new();
        let mut room = MESSAGE_BYTES_MAX - FALLBACK_BYTES_MAX;
        for (key, value) in &self.attributes {
            let (name, value) = (render.text(key), render.text(value));
            let size = attribute_size((&name, &value));
            if name.is_empty() || value.is_empty() {
                render.warn(format!("attribute {key:?} must have a name and a value; omitted"));
            } else if size > room {
                render.warn(format!("attribute {key:?} leaves no room for the message; omitted"));
            } else if !render.repair("attributes (name)", name.clone(), "").is_empty() {
                room -= size;
                attributes.insert(name, value);
            }
        }
        attributes
    }

    fn message(&self, context: &AttemptContext<'_>, render: &mut Render<'_>) -> Message {
        let mut form = form("Publish", "2010-03-31");
        let mut put = |key: &str, text: String| drop(form.insert(key.to_string(), text));
        let (key, target) = self.target(render);
        let is_sms = key == "PhoneNumber";
        // That template lists all annotations, and an SMS is neither private nor long.
        if is_sms && self.message == DEFAULT_MESSAGE {
            render.omit_job_output();
        }
        let fallback_max = if is_sms { sms::UNITS_MAX } else { MESSAGE_BYTES_MAX };
        let lines = FieldFormat::lines(Markup::Plain, fallback_max);
        let mut text = render.message("message", &self.message, &lines);
        let mut attributes = self.attributes(render);
        if key == "TopicArn" && target.ends_with(".fifo") {
            // SNS accepts the same id within five minutes, but does not deliver it.
            put("MessageDeduplicationId", hex(&context.digest()));
            put("MessageGroupId", context.key_hash());
        }
        put(key, target);
        let line = FieldFormat::line(Markup::Plain, SUBJECT_MAX);
        let subject = render.message("subject", &self.subject, &line);
        if !subject.trim().is_empty() {
            put("Subject", subject.trim().replace('\t', " "));
        }
        // Attributes count toward the message limit, but not toward the SMS limit.
        let room = MESSAGE_BYTES_MAX.saturating_sub(attributes.iter().map(attribute_size).sum());
        let fits = |text: &str, room: usize| text.len() <= room && (!is_sms || sms::fits(text));
        if !fits(&text, room) {
            let (name, value) = ("truncated".to_string(), "true".to_string());
            let room = room.saturating_sub(attribute_size((&name, &value)));
            let limit = if is_sms { sms::LIMITS.into() } else { format!("at most {room} bytes") };
            render.warn(format!("message must be {limit}; truncated"));
            text = render.shorten("message", &self.message, &lines, text, &|text| fits(text, room));
            text.truncate(text.floor_char_boundary(room));
            if is_sms {
                sms::truncate(&mut text);
            }
            attributes.insert(name, value);
        }
        if is_sms {
            text = render.introduce_summary(&self.message, &lines, text, &sms::fits);
        }
        put("Message", text);
        for (number, (name, value)) in attributes.into_iter().enumerate() {
            let entry = format!("MessageAttributes.entry.{}", number + 1);
            put(&format!("{entry}.Name"), name);
            put(&format!("{entry}.Value.DataType"), STRING.to_string());
            put(&format!("{entry}.Value.StringValue"), value);
        }
        Message { api_url: render.text(&self.api_url), form }
    }
}

/// Returns the credentials of a source, or the next request needed to obtain them.
fn keys(
    context: &AttemptContext<'_>,
    sts_endpoint: &StsEndpoint<'_>,
    source: &Source,
    progress: &mut Progress<'_>,
) -> Result<Result<Keys, NextAction>, Outcome> {
    let session = |name: &str| match name {
        "" => format!("campana-{}", context.now.as_nanos()),
        name => name.to_string(),
    };
    match source {
        Source::Keys(keys) => Ok(Ok(keys.clone())),
        Source::WebIdentity { role, session: name, token } => {
            let mut form = form("AssumeRoleWithWebIdentity", STS_VERSION);
            form.insert("RoleArn".to_string(), role.clone());
            form.insert("RoleSessionName".to_string(), session(name));
            form.insert("WebIdentityToken".to_string(), token.expose().to_string());
            let name = format!("web identity {role}");
            assume_role(context, sts_endpoint, StsRequest { name, form, keys: None }, progress)
        }
        Source::Role { role, external_id, session: Session { name, tags }, source } => {
            let keys = match keys(context, sts_endpoint, source, progress)? {
                Ok(keys) => keys,
                Err(turn) => return Ok(Err(turn)),
            };
            let mut form = form("AssumeRole", STS_VERSION);
            form.insert("DurationSeconds".to_string(), "900".to_string());
            form.insert("RoleArn".to_string(), role.clone());
            form.insert("RoleSessionName".to_string(), session(name));
            if !external_id.is_empty() {
                form.insert("ExternalId".to_string(), external_id.clone());
            }
            for (number, (key, value)) in (1..).zip(tags) {
                form.insert(format!("Tags.member.{number}.Key"), key.clone());
                form.insert(format!("Tags.member.{number}.Value"), value.clone());
            }
            // Policies can depend on the session, so other settings get other credentials.
            let name = format!("role {role} {external_id} {} {name} {tags:?}", sts_endpoint.region);
            assume_role(
                context,
                sts_endpoint,
                StsRequest { name, form, keys: Some(&keys) },
                progress,
            )
        }
        Source::Container { url, token } => metadata::of_container(context, url, token, progress),
        Source::Instance { endpoint, searched } => {
            metadata::of_instance(context, endpoint, searched, progress)
        }
    }
}

/// Returns temporary credentials from STS, or the request for them.
fn assume_role(
    context: &AttemptContext<'_>,
    sts_endpoint: &StsEndpoint<'_>,
    sts_request: StsRequest<'_>,
    progress: &mut Progress<'_>,
) -> Result<Result<Keys, NextAction>, Outcome> {
    if let Some(keys) = progress.recall(context, &sts_request.name) {
        return Ok(Ok(keys));
    }
    let Some(response) = progress.next() else {
        let request = request(
            context,
            &sts_endpoint.sts,
            &sts_request.form,
            sts_request.keys,
            sts_endpoint.region,
            ("sts", 1),
        )?;
        return Ok(Err(Request { prefix: "AWS STS: ".to_string(), ..request }.into()));
    };
    let outcome = classify(context, response);
    if outcome != Outcome::Delivered {
        return Err(outcome.with_prefix("AWS STS: "));
    }
    let Some((keys, until)) = credentials::from_sts(&String::from_utf8_lossy(&response.body))
    else {
        return Err(retry("AWS STS: the response contains no credentials"));
    };
    progress.remember(sts_request.name, &keys, until);
    Ok(Ok(keys))
}

/// The version of the STS API.
const STS_VERSION: &str = "2011-06-15";

fn is_sns_attribute(name: &str) -> bool {
    // The reserved attributes for SMS and mobile push begin with `AWS.`, and are valid.
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-');
    name.len() <= 256
        && name.split('.').all(|part| !part.is_empty() && part.chars().all(is_allowed))
}

impl Service for SnsConfig {
    const NAME: &'static str = "sns";

    const PLACEHOLDER: &'static str = "api_url: 'http://x.invalid/', phone_number: '+1', \
         sigv4: {region: x, access_key: x, secret_key: <secret>}";

    const CONSTRAINTS: &'static [Rule] = &[
        ("message", &[Required]),
        ("subject", &[OneLine, Utf16(SUBJECT_MAX)]),
        ("attributes (name)", &[Valid("a valid SNS attribute name", is_sns_attribute)]),
    ];

    fn adjust_http(&self, http: &mut HttpConfig) {
        if self.use_aws_http_client {
            http.auth = Auth::None;
            http.headers = Vec::new();
        }
    }

    fn optional_files(&self, environment: &Environment) -> Vec<String> {
        credentials::files(&self.sigv4, environment)
    }

    fn identify_address(&self, id: &mut Identity<'_>) {
        id.rendered(&[&self.api_url]);
        id.literal(&[&self.sigv4.region]);
    }

    fn identify_target(&self, id: &mut Identity<'_>) {
        id.literal(&[&self.sigv4.access_key, &self.sigv4.profile, &self.sigv4.role_arn]);
        id.rendered(&[&self.topic_arn, &self.target_arn, &self.phone_number]);
    }

    fn identify_destination(&self, id: &mut Identity<'_>) {
        id.host_and_path(&self.api_url);
        id.literal(&[&self.topic_arn, &self.target_arn, &self.phone_number]);
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        let mut render = context.render();
        let message = self.message(context, &mut render);
        render.finish()?;
        let file = |path: &str| context.optional_file(path);
        let aws = AwsEnvironment { environment: &context.job.environment, file: &file };
        let region = aws.region(&self.sigv4).map_err(fail)?;
        let mut progress = Progress {
            responses: context.answers,
            memory: context.memory.clone(),
            cache_keys: Vec::new(),
        };
        let host = if self.sigv4.use_fips_sts_endpoint { "sts-fips" } else { "sts" };
        let sts = aws.endpoint("AWS_ENDPOINT_URL_STS", host, &region);
        let source = aws.source(&self.sigv4).map_err(retry)?;
        let sts_endpoint = StsEndpoint { region: &region, sts };
        let keys = match keys(context, &sts_endpoint, &source, &mut progress)? {
            Ok(keys) => keys,
            Err(turn) => return Ok(turn),
        };
        let attempts = progress.responses.len();
        let last = progress.responses.last();
        let should_retry = attempts < TRIES_MAX
            && last.is_none_or(|response| is_retried_in_attempt(context, response));
        let Some(response) = last.filter(|_| !should_retry) else {
            let url = match message.api_url {
                url if url.is_empty() => aws.endpoint("AWS_ENDPOINT_URL_SNS", "sns", &region),
                url => url,
            };
            let request =
                request(context, &url, &message.form, Some(&keys), &region, ("sns", attempts + 1))?;
            return Ok(request.into());
        };
        let mut outcome = classify_publish(context, response);
        let body = String::from_utf8_lossy(&response.body);
        let code = xml::element(&body, "Code").unwrap_or_default();
        if !progress.cache_keys.is_empty() && STALE.contains(&&*code) {
            for name in &progress.cache_keys {
                progress.memory = progress.memory.without(name);
            }
            if let Outcome::Fail { error, cause } = outcome {
                outcome = Outcome::Retry { error, cause, retry_after: None };
            }
        }
        let changed = progress.memory != *context.memory;
        let keep = SavedState { store: None, memory: changed.then_some(progress.memory) };
        Ok(NextAction::Done(outcome, keep))
    }
}

/// The maximum number of tries for a request in one attempt, as in Alertmanager's client.
const TRIES_MAX: usize = 3;

/// Returns whether a response is retried within the attempt. A rate limit is not: it pauses the
/// topic.
fn is_retried_in_attempt(context: &AttemptContext<'_>, response: &HttpResponse) -> bool {
    let outcome = classify_publish(context, response);
    matches!(outcome, Outcome::Retry { cause, .. } if cause != FailureReason::RateLimited)
}

/// Classifies a response to `Publish`. A page from an intermediary, such as a proxy, is not a
/// success, whatever its status.
fn classify_publish(context: &AttemptContext<'_>, response: &HttpResponse) -> Outcome {
    let outcome = classify(context, response);
    let body = String::from_utf8_lossy(&response.body);
    let is_foreign = body.contains('<') && !body.contains("<PublishResult");
    if outcome == Outcome::Delivered && is_foreign && !response.is_see_other() {
        let status = response.status;
        return retry(format!("the SNS response (status {status}) has no PublishResult"));
    }
    outcome
}

/// The error codes for temporary credentials that are no longer valid.
const STALE: [&str; 3] = ["ExpiredToken", "ExpiredTokenException", "InvalidClientTokenId"];
/// The error codes for a rate limit, which the status does not indicate.
const THROTTLED: [&str; 7] = [
    "KMSThrottling",
    "Throttling",
    "ThrottlingException",
    "Throttled",
    "ThrottledException",
    "RequestLimitExceeded",
    "TooManyRequestsException",
];

/// Classifies a response from AWS.
fn classify(context: &AttemptContext<'_>, response: &HttpResponse) -> Outcome {
    let body = String::from_utf8_lossy(&response.body);
    let message = xml::element(&body, "Message");
    let outcome = context.judge(response, &[], message.as_deref().unwrap_or(&body));
    let code = xml::element(&body, "Code").unwrap_or_default();
    match outcome {
        Outcome::Fail { error, .. } | Outcome::Retry { error, .. }
            if THROTTLED.contains(&&*code) =>
        {
            context.rate_limited(response, error)
        }
        outcome => outcome,
    }
}

fn form(action: &str, version: &str) -> BTreeMap<String, String> {
    [("Action", action), ("Version", version)]
        .map(|(key, value)| (key.to_string(), value.to_string()))
        .into()
}

/// Returns how much an attribute adds to the size of a message.
fn attribute_size((name, value): (&String, &String)) -> usize {
    name.len() + STRING.len() + value.len()
}

/// Builds a form POST, signed if there are credentials.
fn request(
    context: &AttemptContext<'_>,
    url: &str,
    form: &BTreeMap<String, String>,
    keys: Option<&Keys>,
    region: &str,
    (service, attempt): (&str, usize),
) -> Result<Request, Outcome> {
    let url = url::parse(url).map_err(|error| fail(format!("invalid {service} URL: {error}")))?;
    let (scheme, rest) = url.split_once("://").unwrap_or_default();
    let rest = rest.split(['?', '#']).next().unwrap_or_default();
    let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let host = split_userinfo(authority).1.to_ascii_lowercase();
    // Clients omit the default port from the `Host` header, which is signed.
    let usual = if scheme == "https" { ":443" } else { ":80" };
    let host = host.trim_suffix(usual);
    let path = if path.is_empty() { "/" } else { path };
    let body = encode(form).into_bytes();
    let attempt = format!("attempt={attempt}; max={TRIES_MAX}");
    let length = body.len().to_string();
    let mut request = Request::new("POST", format!("{scheme}://{host}{path}"))
        .header("Amz-Sdk-Request", attempt.as_str());
    request.content_type = "application/x-www-form-urlencoded";
    request.reads_answer = true;
    if let Some(keys) = keys {
        let stamp = sign::stamp(context.now);
        let mut headers = Vec::from([
            ("amz-sdk-request", &*attempt),
            ("content-length", &*length),
            ("content-type", request.content_type),
            ("host", host),
            ("x-amz-date", &*stamp),
        ]);
        if !keys.token.is_empty() {
            headers.push(("x-amz-security-token", keys.token.expose()));
        }
        let canonical =
            Canonical { method: "POST", path, query: "", headers: &headers, body: &body };
        let scope = Scope { stamp: &stamp, region, service };
        request = request
            .header("Authorization", authorize(keys, &scope, &canonical))
            .header("X-Amz-Date", stamp.as_str());
        if !keys.token.is_empty() {
            request = request.header("X-Amz-Security-Token", keys.token.expose());
        }
    }
    request.body = body.into();
    Ok(request)
}

/// Writes a form, sorted by key, as Go does.
fn encode(form: &BTreeMap<String, String>) -> String {
    let mut out = String::new();
    for (key, value) in form {
        if !out.is_empty() {
            out.push('&');
        }
        out += &escape_query(key);
        out.push('=');
        out += &escape_query(value);
    }
    out
}

#[cfg(test)]
mod tests {
    use campana_client::{Secret, SessionInput};

    use super::*;
    use crate::{
        Kind, Step,
        fixture::{attempt, firing, job},
    };

    fn sigv4() -> Sigv4 {
        Sigv4 {
            region: "eu-a-1".into(),
            access_key: "AK".into(),
            secret_key: Secret::new("SK"),
            ..Sigv4::default()
        }
    }

    #[test]
    fn an_sms_outside_the_gsm_alphabet_keeps_the_alerts_that_fit() {
        let config = SnsConfig {
            phone_number: "+10".into(),
            message: ["{{ range .Alerts }}°", &"x".repeat(249), "{{ end }}"].concat(),
            sigv4: sigv4(),
            ..SnsConfig::default()
        };
        let alerts = ["A", "B", "C", "D"].map(firing).into();
        let job = job(alerts, Kind::Sns(config.into()), HttpConfig::default());
        let Step::Send(exchange) = attempt().step(&job, SessionInput::Start) else {
            panic!("it is sent")
        };
        let body = core::str::from_utf8(&exchange.body).expect("a form");
        let expected = ["°", &"x".repeat(249)].concat().repeat(2) + "\n\n... and 2 more";
        assert!(body.contains(&format!("&Message={}&", escape_query(&expected))), "{body}");
    }

    #[test]
    fn attributes_count_toward_the_size_limit() {
        let config = SnsConfig {
            topic_arn: "t".into(),
            subject: String::new(),
            message: "x".repeat(MESSAGE_BYTES_MAX - 1000),
            attributes: [("note".to_string(), "y".repeat(2000))].into(),
            sigv4: sigv4(),
            ..SnsConfig::default()
        };
        let job = job([firing("A")].into(), Kind::Sns(config.into()), HttpConfig::default());
        let Step::Send(exchange) = attempt().step(&job, SessionInput::Start) else {
            panic!("it is sent")
        };
        let body = core::str::from_utf8(&exchange.body).expect("a form");
        let sent = body.bytes().filter(|byte| *byte == b'x').count();
        let attributes = "note".len() + 2000 + "truncated".len() + "true".len() + 2 * STRING.len();
        assert_eq!(sent + attributes, MESSAGE_BYTES_MAX);
        assert!(body.contains("Name=truncated"), "the truncation is marked");
    }
}
