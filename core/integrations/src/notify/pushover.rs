//! Pushover: sends a message to a user's devices.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use super::{
    constraint::{
        Constraint::{Chars, OneOf, Range, RequiredOr},
        Rule,
    },
    destination::Identity,
    fallback_message::{FieldFormat, Markup},
    pair,
    service::{AttemptContext, NextAction, SavedState, Service},
};
use crate::{
    client::{HttpConfig, Outcome, Request, Secret, outcome::fail},
    nflog::Value,
    schema::{Context, GoDurationString, Url, schema},
    yaml::{Abort, Cursor},
};

const API: &str = "https://api.pushover.net/1/messages.json";
/// The URL prefix for canceling emergency messages; the tag follows.
const CANCEL: &str = "https://api.pushover.net/1/receipts/cancel_by_tag/";
/// The emergency priority, at which a message repeats until it is acknowledged.
const EMERGENCY: &str = "2";
/// The notification log key that records that an emergency message may still be repeating.
const EMERGENCY_ACTIVE: &str = "rings";
/// Pushover's limits for the title and the message. They also size a fallback message.
const TITLE_MAX: usize = 250;
const MESSAGE_MAX: usize = 1024;
const SECOND: i64 = 1_000_000_000;

schema! {
    /// The settings in `pushover_configs`.
    pub struct PushoverConfig check Self::check {
        /// Whether to notify about resolved alerts.
        pub send_resolved: bool = true; always,
        /// The HTTP client settings.
        pub http_config: Option<HttpConfig>,
        /// The user's key; a template.
        pub user_key: Secret,
        /// The file with that key.
        pub user_key_file: String,
        /// The application's token; a template.
        pub token: Secret,
        /// The file with that token.
        pub token_file: String,
        /// The title; a template.
        pub title: String = r#"{{ template "pushover.default.title" . }}"#.to_string(),
        /// The message; a template.
        pub message: String = r#"{{ template "pushover.default.message" . }}"#.to_string(),
        /// The link shown with the message; a template.
        pub url: String = r#"{{ template "pushover.default.url" . }}"#.to_string(),
        /// The link's title; a template.
        pub url_title: String,
        /// The device; empty means all of the user's. A template.
        pub device: String,
        /// The sound; a template.
        pub sound: String,
        /// The priority, from -2 to 2; a template.
        pub priority: String =
            r#"{{ if eq .Status "firing" }}2{{ else }}0{{ end }}"#.to_string(),
        /// The interval at which an emergency message repeats until acknowledged; whole seconds.
        pub retry: GoDurationString = GoDurationString(60 * SECOND),
        /// How long an emergency message keeps repeating; whole seconds.
        pub expire: GoDurationString = GoDurationString(3600 * SECOND),
        /// How long the message is kept; 0 means forever.
        pub ttl: GoDurationString,
        /// Whether the message is HTML.
        pub html: bool,
        /// Whether the message is shown in a monospace font.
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

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        let mut render = context.render(0);
        // The same values as the default template.
        let urgency = if context.is_firing() { EMERGENCY } else { "0" };
        let priority = render.optional("priority", &self.priority, urgency);
        let is_emergency = priority == EMERGENCY;
        // Cancel the emergency once it resolves. If that fails, still send the resolved message.
        let should_cancel = context.stored(EMERGENCY_ACTIVE).is_some() && !context.is_firing();
        if let Some(response) = context.answers.get(usize::from(should_cancel)) {
            let outcome = context.judge_json(response, "status", &0.into());
            let marker = is_emergency.then(|| (EMERGENCY_ACTIVE.to_string(), Value::Int(1)));
            let has_changed = outcome == Outcome::Delivered && (is_emergency || should_cancel);
            let store = has_changed.then(|| marker.into_iter().collect());
            return Ok(NextAction::Done(outcome, SavedState { store, ..SavedState::default() }));
        }
        let tag = &context.key_hash()[..32];
        let form = FieldFormat::line(Markup::Plain, TITLE_MAX);
        let title = render.message("title", &self.title, &form);
        let markup = if self.html { Markup::Html } else { Markup::Plain };
        let form = FieldFormat::lines(markup, MESSAGE_MAX);
        let message = render.message("message", &self.message, &form);
        let url = render.optional("url", &self.url, "");
        let url_title = render.optional("url_title", &self.url_title, "");
        let sound = render.optional("sound", &self.sound, "");
        let [device, user, token] = [
            &*self.device,
            context.inline_or_file(&self.user_key, &self.user_key_file),
            context.inline_or_file(&self.token, &self.token_file),
        ]
        .map(|template| render.text(template));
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
