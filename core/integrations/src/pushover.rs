//! Pushover: sends a message to a user's devices.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use campana_base::hash::sha256_hex;
use campana_client::{
    HttpConfig, Outcome, Request, Secret,
    outcome::fail,
    schema::{Context, GoDurationString, Url, schema},
};
use campana_labels::nflog::Value;
use campana_yaml::{Abort, Cursor};

use crate::{
    Notification,
    constraint::{
        Constraint::{Chars, OneOf, Range, RequiredOr},
        Rule,
    },
    destination::Identity,
    fallback_message::{FieldFormat, Markup},
    pair,
    service::{AttemptContext, NextAction, SavedState, Service},
};

const API: &str = "https://api.pushover.net/1/messages.json";
/// The URL prefix for canceling emergency messages; the tag follows.
const CANCEL: &str = "https://api.pushover.net/1/receipts/cancel_by_tag/";
/// The emergency priority, at which a message repeats until it is acknowledged.
const EMERGENCY: &str = "2";
const DEFAULT_PRIORITY: &str = r#"{{ if eq .Status "firing" }}2{{ else }}0{{ end }}"#;
/// The notification log key with the tag of the emergency messages that may still be repeating.
const EMERGENCY_ACTIVE: &str = "rings";
/// Pushover's limits for the title and the message. They also size a fallback message.
const TITLE_MAX: usize = 250;
const MESSAGE_MAX: usize = 1024;
/// The wait that Pushover asks for after a server error.
const SERVER_ERROR_WAIT: Duration = Duration::from_secs(5);
const TAG_LENGTH: usize = 32;
const SECOND: i64 = 1_000_000_000;

schema! {
    /// Sends Pushover push notifications. A user key and a token are required.
    pub struct PushoverConfig as "pushover_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool = true; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// Key of the user or group to notify.
        pub user_key: Secret => templated(),
        /// File that contains the value of `user_key`. Set only one of the two.
        pub user_key_file: String,
        /// API token of the Pushover application.
        pub token: Secret => templated(),
        /// File that contains the value of `token`. Set only one of the two.
        pub token_file: String,
        /// Title of the notification.
        pub title: String = r#"{{ template "pushover.default.title" . }}"#.to_string()
            => templated(),
        /// Body of the notification.
        pub message: String = r#"{{ template "pushover.default.message" . }}"#.to_string()
            => templated(),
        /// Link shown below the message.
        pub url: String = r#"{{ template "pushover.default.url" . }}"#.to_string() => templated(),
        /// Text of that link.
        pub url_title: String => templated(),
        /// Device to notify.
        pub device: String => templated().or_derived("all devices"),
        /// Name of the notification sound.
        pub sound: String => templated(),
        /// Priority, from -2 (lowest) to 2 (emergency).
        pub priority: String = DEFAULT_PRIORITY.to_string() => templated(),
        /// Interval at which Pushover repeats an emergency notification until it is acknowledged.
        /// Whole seconds.
        pub retry: GoDurationString = GoDurationString(60 * SECOND),
        /// Time after which Pushover stops repeating an emergency notification. Whole seconds.
        pub expire: GoDurationString = GoDurationString(3600 * SECOND),
        /// Time after which the notification is deleted from devices. 0: never.
        pub ttl: GoDurationString => or("0s"),
        /// Whether the message is HTML. Excludes `monospace`.
        pub html: bool,
        /// Whether the message is shown in a monospace font. Excludes `html`.
        pub monospace: bool,
    }
}

impl PushoverConfig {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        let key = &self.user_key;
        let file = &self.user_key_file;
        pair::exactly_one(at, "user_key", !key.is_empty(), !file.is_empty())?;
        pair::exactly_one(at, "token", !self.token.is_empty(), !self.token_file.is_empty())?;
        if self.html && self.monospace {
            return Err(at.fail("at most one of monospace & html must be configured"));
        }
        Ok(())
    }
}

impl Service for PushoverConfig {
    const NAME: &'static str = "pushover";

    const PLACEHOLDER: &'static str = "user_key: <secret>, token: <secret>";

    const CONSTRAINTS: &'static [Rule] = &[
        ("title", &[Chars(TITLE_MAX)]),
        ("message", &[RequiredOr("(no details)"), Chars(MESSAGE_MAX)]),
        ("url", &[Chars(512)]),
        ("url_title", &[Chars(100)]),
        ("priority", &[OneOf(&["-2", "-1", "0", "1", "2", ""])]),
        ("retry", &[Range(30, i64::MAX)]),
        ("expire", &[Range(1, 10_800)]),
    ];
    const PAGES: bool = true;

    fn files(&self) -> Vec<(&'static str, &str)> {
        [("user_key_file", &*self.user_key_file), ("token_file", &*self.token_file)].into()
    }

    fn identify_target(&self, id: &mut Identity<'_>) {
        id.rendered(&[self.token.expose()]);
        id.literal(&[&self.token_file]);
    }

    fn identify_destination(&self, id: &mut Identity<'_>) {
        id.literal(&[self.user_key.expose(), &self.user_key_file, &self.device]);
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        let mut render = context.render();
        // The same values as the default template.
        let urgency = if context.is_firing() { EMERGENCY } else { "0" };
        // A partial recovery must not wake a person, whose shift may have ended.
        let is_quiet = context.only_resolves_for_person() && self.priority == DEFAULT_PRIORITY;
        let priority = if is_quiet { "0" } else { &self.priority };
        let priority = render.optional("priority", priority, urgency);
        let is_emergency = priority == EMERGENCY;
        let tag = &tag(context)[..];
        // Cancel the emergency once it resolves. If that fails, still send the resolved message.
        let should_cancel = context.stored(EMERGENCY_ACTIVE).is_some() && !context.is_firing();
        if let Some(response) = context.answers.get(usize::from(should_cancel)) {
            let mut outcome = context.judge_json(response, "status", &0.into());
            if let (500.., Outcome::Retry { retry_after, .. }) = (response.status, &mut outcome) {
                *retry_after = Some(retry_after.unwrap_or_default().max(SERVER_ERROR_WAIT));
            }
            let marker = is_emergency.then(|| (EMERGENCY_ACTIVE.into(), Value::Str(tag.into())));
            let has_changed = outcome == Outcome::Delivered && (is_emergency || should_cancel);
            let store = has_changed.then(|| marker.into_iter().collect());
            return Ok(NextAction::Done(outcome, SavedState { store, ..SavedState::default() }));
        }
        let form = FieldFormat::line(Markup::Plain, TITLE_MAX);
        let title = render.message("title", &self.title, &form);
        let markup = if self.html { Markup::Html } else { Markup::Plain };
        let form = FieldFormat::lines(markup, MESSAGE_MAX);
        let message = render.message("message", &self.message, &form);
        let url = render.optional("url", &self.url, "");
        let url_title = render.optional("url_title", &self.url_title, "");
        let sound = render.optional("sound", &self.sound, "");
        let device = render.text(&self.device);
        let user = render
            .destination("user_key", context.inline_or_file(&self.user_key, &self.user_key_file));
        let token =
            render.destination("token", context.inline_or_file(&self.token, &self.token_file));
        render.finish()?;
        for (key, value) in [("user_key", &user), ("token", &token)] {
            if value.is_empty() {
                return Err(fail(format!("the Pushover {key} is empty")));
            }
        }
        if should_cancel && context.answers.is_empty() {
            let url = Url::new(&format!("{CANCEL}{tag}.json"));
            let mut request = Request::new("POST", url.extended("", &[("token", &*token)]));
            request.content_type = "text/plain";
            return Ok(request.secret(&*token).into());
        }
        let [mut retry, mut expire, ttl] =
            [self.retry, self.expire, self.ttl].map(|span| format!("{}", span.0 / SECOND));
        if is_emergency {
            retry = render.repair("retry", retry, "");
            expire = render.repair("expire", expire, "");
        }
        // Sorted by key.
        let mut query = Vec::from([("device", &*device), ("expire", &*expire)]);
        query.extend(self.html.then_some(("html", "1")));
        query.push(("message", message.trim()));
        query.extend(self.monospace.then_some(("monospace", "1")));
        query.extend([("priority", &*priority), ("retry", &*retry), ("sound", &*sound)]);
        query.extend(is_emergency.then_some(("tags", tag)));
        query.extend([("title", &*title), ("token", &*token)]);
        query.extend((self.ttl.0 >= SECOND).then_some(("ttl", &*ttl)));
        query.extend([("url", &*url), ("url_title", &*url_title), ("user", &*user)]);
        let mut request = Request::new("POST", Url::new(API).extended("", &query));
        request.content_type = "text/plain";
        Ok(request.secret(&*user).secret(&*token).into())
    }
}

/// Returns the tag by which the emergency messages of a group are canceled. A tag is valid for all
/// users of an application, so each receiver has its own.
fn tag(context: &AttemptContext<'_>) -> String {
    let Notification { receiver, group_key, .. } = &*context.job.notification;
    match context.stored(EMERGENCY_ACTIVE) {
        Some(Value::Str(tag)) if tag.len() == TAG_LENGTH => tag.clone(),
        // Earlier versions store a number, and have one tag for all receivers.
        Some(_) => context.key_hash()[..TAG_LENGTH].into(),
        None => sha256_hex(&format!("{receiver}\n{group_key}"))[..TAG_LENGTH].into(),
    }
}
