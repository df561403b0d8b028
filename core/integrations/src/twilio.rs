//! Twilio: sends an SMS to each of some phone numbers, or calls them and reads a text aloud.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use campana_client::{
    HttpConfig, HttpResponse, Outcome, Request, Secret,
    outcome::retry,
    schema::{Context, Url, schema},
};
use campana_labels::nflog::Value;
use campana_template::escape_query;
use campana_yaml::{Abort, Cursor};

use crate::{
    chat_bot::{self, Verdict},
    constraint::{Constraint::Required, Rule},
    destination::Identity,
    fallback_message::{FieldFormat, Markup},
    pair::exactly_one,
    service::{AttemptContext, DEFERRED, NO_RESPONSE, NextAction, SavedState, Service},
};

/// Maximum phone numbers of one Twilio integration; more are an error when the configuration is
/// loaded. Each takes one of the `ATTEMPT_REQUESTS_MAX` requests.
const PHONE_NUMBERS_MAX: usize = 10;

/// The timeout of the request for one phone number, after which the next number is tried. It is
/// short enough to try all numbers within the default `group_interval`.
const PHONE_REQUEST_TIMEOUT: Duration = Duration::from_secs(20);

/// Twilio's limit for the body of an SMS. It counts a Chinese character once and an emoji twice.
const SMS_UNITS_MAX: usize = 1600;
/// Twilio's limit for the TwiML of a call.
const TWIML_UNITS_MAX: usize = 4000;

/// The warning about an SMS that cannot be answered.
pub(super) const LACKS_CODE: &str =
    "message lacks the reply code, so no reply can acknowledge it; add {{ .ReplyCode }}";

schema! {
    /// Sends an SMS or makes a phone call through Twilio. Either `auth_token` or `auth_token_file`
    /// is required.
    pub struct TwilioConfig as "twilio_config" check Self::check {
        /// Whether resolved notifications are sent. With `mode: call`, the default is `false`.
        pub send_resolved: bool = true; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// Base URL of the API.
        pub api_url: Url = Url::new("https://api.twilio.com/"),
        /// SID of the account.
        pub account_sid: String => required(),
        /// SID of an API key, which then authenticates instead of the account.
        pub api_key_sid: String,
        /// Auth token of the account, or the secret of the API key.
        pub auth_token: Secret,
        /// File that contains the value of `auth_token`. Set only one of the two.
        pub auth_token_file: String,
        /// Phone number of the sender, or a sender ID for SMS.
        pub from: String => required(),
        /// Up to 10 phone numbers in the E.164 format. They are not templates, so that alerts
        /// cannot choose them.
        pub to: Vec<String> => required(),
        /// Whether to send an SMS or to call.
        pub mode: String = "sms".to_string() => one_of(&["sms", "call"]),
        /// Plain text that is sent, or read aloud twice.
        pub message: String
            => templated().or_derived("the template `campana.sms` or `campana.speech`"),
        /// Twilio's name of the voice for a call.
        pub voice: String => or_derived("the setting of the account"),
        /// Language of a call, such as `de-DE`.
        pub language: String => or_derived("the setting of the account"),
        /// Whether a call that a machine answers counts as missed. Twilio charges for the
        /// detection, which delays the speech. Turn it off for a hotline, whose greeting counts as
        /// voicemail.
        pub detect_voicemail: Option<bool> => or_derived("`true` for calls"),
    }
}

impl TwilioConfig {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        let default = match &*self.mode {
            "sms" => r#"{{ template "campana.sms" . }}"#,
            "call" => r#"{{ template "campana.speech" . }}"#,
            mode => return Err(at.fail(format!("unknown mode {mode:?}; use sms or call"))),
        };
        if self.mode == "call" {
            self.send_resolved &= at.node.get("send_resolved").is_some_and(|own| !own.is_null());
        } else if self.detect_voicemail == Some(true) {
            return Err(
                at.fail("detect_voicemail applies only to calls; set mode: call, or remove it")
            );
        }
        if self.message.is_empty() {
            self.message = default.into();
        }
        for (value, error) in [
            (&self.api_url.0, "api_url is null; set it, or remove the key to use api.twilio.com"),
            (&self.account_sid, "missing account_sid; set it to the SID of the Twilio account"),
            (&self.from, "missing from; set it to a phone number of the Twilio account"),
        ] {
            if value.is_empty() {
                return Err(at.fail(error));
            }
        }
        exactly_one(
            at,
            "auth_token",
            !self.auth_token.is_empty(),
            !self.auth_token_file.is_empty(),
        )?;
        if !(1..=PHONE_NUMBERS_MAX).contains(&self.to.len()) {
            return Err(at.fail(format!(
                "to must list 1 to {PHONE_NUMBERS_MAX} phone numbers; for more, add another entry \
                 to twilio_configs"
            )));
        }
        for (index, number) in self.to.iter().enumerate() {
            let digits = number.strip_prefix('+').unwrap_or_default();
            if !(2..=15).contains(&digits.len()) || !digits.bytes().all(|it| it.is_ascii_digit()) {
                return Err(at.fail(format!(
                    "{number:?} in to is not a valid phone number; use the E.164 format, such as \
                     '+15555550100'"
                )));
            }
            if self.to[..index].contains(number) {
                return Err(at.fail(format!("{number} is listed twice in to; remove one")));
            }
        }
        Ok(())
    }

    fn request(&self, context: &AttemptContext<'_>, number: &str) -> Result<Request, Outcome> {
        let mut render = context.render();
        let form = FieldFormat::lines(Markup::Plain, SMS_UNITS_MAX);
        let is_call = self.mode == "call";
        let (resource, key, units_max) = if is_call {
            ("Calls", "Twiml", TWIML_UNITS_MAX)
        } else {
            ("Messages", "Body", SMS_UNITS_MAX)
        };
        let content = |text: &str| if is_call { self.twiml(text) } else { text.trim_end().into() };
        let fits = |text: &str| content(text).encode_utf16().count() <= units_max;
        let message = render.message_within("message", &self.message, &form, &fits);
        let message = render.introduce_summary(&self.message, &form, message, &fits);
        render.finish()?;
        // A partial recovery asks for no reply.
        let code = context.news.reply_code.as_ref().filter(|_| context.needs_attention());
        if code.is_some_and(|it| !message.contains(&**it)) {
            render.warn(LACKS_CODE);
        }

        let [to, from, content] = [number, &self.from, &content(&message)].map(escape_query);
        // `DetectMessageEnd` would time out in a long greeting, and report an unknown result.
        let detection = if self.detects_voicemail() { "&MachineDetection=Enable" } else { "" };
        let request = Request {
            content_type: "application/x-www-form-urlencoded",
            body: format!("To={to}&From={from}&{key}={content}{detection}").as_bytes().into(),
            reads_answer: true,
            timeout: Some(PHONE_REQUEST_TIMEOUT),
            ..Request::new("POST", self.url(resource))
        };
        Ok(self.authorize(context, request))
    }

    pub(super) fn detects_voicemail(&self) -> bool {
        self.detect_voicemail.unwrap_or(self.mode == "call")
    }

    /// Returns the URL of a resource of the account.
    pub(super) fn url(&self, resource: &str) -> String {
        let path =
            format!("/2010-04-01/Accounts/{}/{resource}.json", escape_query(&self.account_sid));
        Url::new(self.api_url.0.trim_end_matches('/')).extended(&path, &[])
    }

    pub(super) fn authorize(&self, context: &AttemptContext<'_>, request: Request) -> Request {
        let token = context.inline_or_file(&self.auth_token, &self.auth_token_file);
        let user = if self.api_key_sid.is_empty() { &self.account_sid } else { &self.api_key_sid };
        let credentials = STANDARD.encode(format!("{user}:{token}"));
        request.header("Authorization", format!("Basic {credentials}")).secret(token)
    }

    /// Returns the numbers of an attempt, in the order of its requests.
    pub(super) fn numbers(&self, context: &AttemptContext<'_>) -> Vec<&str> {
        let (deferred, skipped) = (context.deferred(), context.skipped());
        let numbers = self.to.iter().map(String::as_str).filter(|it| !skipped.contains(it));
        numbers.filter(|it| deferred.is_empty() || deferred.contains(it)).collect()
    }

    /// Returns the instructions of a call that says `text` twice.
    fn twiml(&self, text: &str) -> String {
        let mut attributes = String::new();
        for (name, value) in [("voice", &self.voice), ("language", &self.language)] {
            if !value.is_empty() {
                attributes += &format!(r#" {name}="{}""#, escape_xml(value));
            }
        }
        format!(r#"<Response><Say loop="2"{attributes}>{}</Say></Response>"#, escape_xml(text))
    }
}

impl Service for TwilioConfig {
    const NAME: &'static str = "twilio";
    const NOTIFIES_EVERY_FIRING: bool = true;

    const PAGES: bool = true;

    const PLACEHOLDER: &'static str =
        "account_sid: x, auth_token: <secret>, from: x, to: ['+15555550100']";

    const CONSTRAINTS: &'static [Rule] = &[("message", &[Required])];

    const SEES_TRANSPORT_ERRORS: bool = true;

    fn files(&self) -> Vec<(&'static str, &str)> {
        [("auth_token_file", &*self.auth_token_file)].into()
    }

    fn identify_address(&self, id: &mut Identity<'_>) {
        id.literal(&[&self.api_url.0]);
    }

    fn identify_target(&self, id: &mut Identity<'_>) {
        id.literal(&[&self.account_sid]);
    }

    fn identify_destination(&self, id: &mut Identity<'_>) {
        id.host_and_path(&self.api_url.0);
    }

    fn recipients(&self) -> Vec<String> {
        self.to.clone()
    }

    /// The codes for an SMS and for TwiML that are too long.
    fn has_size_code(&self, response: &HttpResponse) -> bool {
        let json = serde_json::from_slice::<serde_json::Value>(&response.body).unwrap_or_default();
        matches!(json["code"].as_u64(), Some(21_617 | 32_018))
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        let (deferred, numbers) = (context.deferred(), self.numbers(context));
        match numbers.get(context.answers.len()) {
            Some(number) => Ok(self.request(context, number)?.into()),
            None => Ok(conclude(context, &numbers, !deferred.is_empty() || numbers.is_empty())),
        }
    }
}

/// Ends an attempt in which each of `numbers` was tried, and stores those that are to be retried.
/// `is_follow_up` says that the other numbers were notified in an earlier attempt.
fn conclude(context: &AttemptContext<'_>, numbers: &[&str], is_follow_up: bool) -> NextAction {
    let (mut deferred, mut temporary, mut permanent) = (Vec::new(), None, Vec::new());
    for (number, response) in numbers.iter().zip(context.answers) {
        match judge(context, response).with_prefix(&format!("{number}: ")) {
            Outcome::Delivered => {}
            outcome @ Outcome::Retry { .. } => {
                deferred.push(*number);
                temporary.get_or_insert(outcome);
            }
            Outcome::Fail { error, cause } => permanent.push((error, cause)),
        }
    }
    if deferred.len() + permanent.len() == numbers.len() {
        // Nobody was notified, so there is no progress to store.
        if let Some(outcome) = temporary {
            return outcome.into();
        }
        if !is_follow_up {
            let (error, cause) = permanent.swap_remove(0);
            return Outcome::Fail { error, cause }.into();
        }
    }
    for (error, _) in permanent {
        context.warn_unreached(format!("Twilio rejected the request for {error}"));
    }
    let mut store = context.job.stored.clone();
    store.remove(DEFERRED);
    if !deferred.is_empty() {
        store.insert(DEFERRED.into(), Value::Str(deferred.join("\n")));
    }
    let store = (store != context.job.stored).then_some(store);
    NextAction::Done(temporary.unwrap_or(Outcome::Delivered), SavedState { store, memory: None })
}

fn judge(context: &AttemptContext<'_>, response: &HttpResponse) -> Outcome {
    match response.status {
        NO_RESPONSE => retry(String::from_utf8_lossy(&response.body)),
        _ => chat_bot::judge(context, response, |body| {
            let is_accepted = body["sid"].is_string() || body["status"] == "queued";
            if is_accepted { Verdict::Accepted } else { Verdict::Unconfirmed }
        }),
    }
}

/// Escapes text for XML, and replaces the characters that XML does not allow.
fn escape_xml(text: &str) -> String {
    let text = text.replace(|c: char| c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}'), " ");
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
