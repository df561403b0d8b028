//! Telegram: a bot sends a message to a chat.

mod links;
mod visible;

use alloc::{
    borrow::Cow,
    boxed::Box,
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use campana_base::time::Timestamp;
use campana_client::{
    FailureReason, HttpConfig, HttpResponse, Outcome, Request, Secret,
    outcome::retry,
    redactor::{ERROR_DETAIL_BYTES_MAX, shorten},
    request::RETRY_AFTER_MAX,
    schema::{Context, GoDuration, Url, schema},
};
use campana_yaml::{Abort, Cursor};
use serde_json::Value as Json;

use self::{
    links::LINK_BYTES_MAX,
    visible::{visible_html_text, visible_markdown_len},
};
use crate::{
    constraint::{
        Constraint::{Chars, Required},
        Rule,
    },
    destination::Identity,
    fallback_message::{FieldFormat, Markup},
    global::Global,
    json::Object,
    pair::at_most_one,
    service::{AttemptContext, NextAction, SavedState, Service},
};

/// The maximum number of characters in a message, as documented by Telegram.
const MESSAGE_CHARS_MAX: usize = 4096;
/// The maximum size of a message with its markup, which the Bot API server enforces.
const MESSAGE_BYTES_MAX: usize = 32_768;
/// Why a longer message in HTML is not sent: it cannot be cut without breaking its tags.
const TOO_LONG: &str = "longer than Telegram's limit of 4096 characters";
const TOO_LARGE: &str = "larger than Telegram's limit of 32768 bytes";

/// The first line of an escalation step, which also precedes the fallback for a long message.
const STEP: &str = r#"{{ template "__campana_step_text" . }}"#;

schema! {
    /// Sends a message through a Telegram bot. A bot token is required here or in `global`, and
    /// either `chat_id` or `chat_id_file`.
    pub struct TelegramConfig as "telegram_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool = true; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// Base URL of the Bot API.
        pub api_url: Url; always => or_global("telegram_api_url"),
        /// Bot token.
        pub bot_token: Secret => or_global("telegram_bot_token"),
        /// File that contains the value of `bot_token`. Set only one of the two.
        pub bot_token_file: String => or_global("telegram_bot_token_file"),
        /// ID of the chat. The IDs of groups and channels are negative.
        pub chat_id: i64,
        /// File that contains the value of `chat_id`. Set only one of the two.
        pub chat_id_file: String,
        /// ID of the forum topic in the chat. 0: none.
        pub message_thread_id: i64,
        /// Text of the message. It is an HTML template if `parse_mode` is `HTML`.
        pub message: String = r#"{{ template "telegram.default.message" . }}"#.to_string()
            => templated(),
        /// Whether the message is delivered without a sound.
        pub disable_notifications: bool,
        /// Markup of the message; an empty string means plain text.
        pub parse_mode: String = "HTML".to_string()
            => one_of(&["HTML", "Markdown", "MarkdownV2", ""]),
        /// Timeout of one attempt. With 0, an attempt may run until its flush ends.
        pub timeout: GoDuration => or("0s"),
    }
}

impl TelegramConfig {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        let token = !self.bot_token.is_empty();
        let chat = self.chat_id != 0;
        at_most_one(at, "bot_token", token, !self.bot_token_file.is_empty())?;
        if !chat && self.chat_id_file.is_empty() {
            return Err(at.fail("missing chat_id or chat_id_file on telegram_config"));
        }
        at_most_one(at, "chat_id", chat, !self.chat_id_file.is_empty())?;
        match &*self.parse_mode {
            "" | "Markdown" | "MarkdownV2" | "HTML" => Ok(()),
            _ => Err(at.fail(
                "unknown parse_mode on telegram_config, must be Markdown, MarkdownV2, HTML or \
                 empty string",
            )),
        }
    }

    fn markup(&self) -> Markup {
        match &*self.parse_mode {
            "HTML" => Markup::Html,
            "Markdown" => Markup::TelegramMarkdown,
            "MarkdownV2" => Markup::TelegramMarkdownV2,
            _ => Markup::Plain,
        }
    }

    /// Renders the message. With `is_plain`, it is prepared for sending without a parse mode.
    fn text(&self, context: &AttemptContext<'_>, is_plain: bool) -> Result<String, Outcome> {
        let mut render = context.render();
        let form = FieldFormat::lines(self.markup(), MESSAGE_CHARS_MAX);
        let mut message = render.message("message", &self.message, &form);
        render.finish()?;
        if self.is_only_markup(&message) {
            message = render.repair_message("message", String::new(), &form);
        }
        let kept = render.acknowledge_prefix();
        let fits =
            |text: &str| self.excess(&links::limit(text, form.markup, &kept), is_plain).is_none();
        let mut message = render.shorten("message", &self.message, &form, message, &fits);
        if is_plain && form.is_html() {
            let text = visible_html_text(&message);
            // The targets of links are not visible, so the acknowledge link is appended.
            let form = FieldFormat { markup: Markup::Plain, ..form };
            let fits = |text: &str| text.chars().count() <= MESSAGE_CHARS_MAX;
            let answers = render.answers_in(&message);
            let kept = answers.and_then(|answers| answers.after_cut(&text, "", &form, &fits));
            return Ok(render.repair("message (visible text)", kept.unwrap_or(text), ""));
        }
        if let Cow::Owned(limited) = links::limit(&message, form.markup, &kept) {
            render.warn(format!(
                "link targets must be at most {LINK_BYTES_MAX} bytes in total; sent the longest \
                 links as text"
            ));
            message = limited;
        }
        Ok(match self.excess(&message, is_plain) {
            None => message,
            Some(why) if form.is_html() => {
                let step = render.optional("step", STEP, "");
                let form =
                    FieldFormat { bytes_max: form.bytes_max.saturating_sub(step.len()), ..form };
                step + &render.replace("message", why, &form)
            }
            Some(_) => render.repair("message (visible text)", message, ""),
        })
    }

    /// Returns the limit on its length that a rendered message exceeds, if any.
    fn excess(&self, message: &str, is_plain: bool) -> Option<&'static str> {
        if message.len() <= MESSAGE_CHARS_MAX {
            return None;
        }
        let chars = match (&*self.parse_mode, is_plain) {
            ("HTML", _) => visible_html_text(message).chars().count(),
            ("Markdown" | "MarkdownV2", false) => visible_markdown_len(message),
            _ => message.chars().count(),
        };
        if chars > MESSAGE_CHARS_MAX {
            return Some(TOO_LONG);
        }
        (!is_plain && message.len() > MESSAGE_BYTES_MAX).then_some(TOO_LARGE)
    }

    /// Returns whether a message is empty once Telegram has parsed it, such as `<b></b>`.
    fn is_only_markup(&self, message: &str) -> bool {
        match &*self.parse_mode {
            "" => false,
            "HTML" => visible_html_text(message).trim().is_empty(),
            _ => visible_markdown_len(&message.replace(char::is_whitespace, "")) == 0,
        }
    }

    /// Returns the chat ID as a string.
    fn chat(&self, context: &AttemptContext<'_>) -> Result<String, Outcome> {
        if self.chat_id != 0 {
            return Ok(self.chat_id.to_string());
        }
        let text = context.file(&self.chat_id_file);
        let id: Result<i64, _> = text.parse();
        let path = &self.chat_id_file;
        id.map(|id| id.to_string()).map_err(|error| {
            retry(format!("chat_id_file {path} does not contain a valid chat ID: {error}"))
        })
    }
}

impl Service for TelegramConfig {
    const NAME: &'static str = "telegram";

    const PLACEHOLDER: &'static str = "bot_token: <secret>, chat_id: 1";

    const CONSTRAINTS: &'static [Rule] =
        &[("message", &[Required]), ("message (visible text)", &[Chars(MESSAGE_CHARS_MAX)])];

    fn inherit(&mut self, global: &Global) -> Result<(), String> {
        self.api_url.or_global(&global.telegram_api_url, "Telegram")?;
        let token = (&global.telegram_bot_token, &global.telegram_bot_token_file);
        if !crate::pair::or_global((&mut self.bot_token, &mut self.bot_token_file), token) {
            return Err("missing bot_token or bot_token_file on telegram_config".to_string());
        }
        Ok(())
    }

    fn files(&self) -> Vec<(&'static str, &str)> {
        [("bot_token_file", &*self.bot_token_file), ("chat_id_file", &*self.chat_id_file)].into()
    }

    fn identify_address(&self, id: &mut Identity<'_>) {
        id.literal(&[&self.api_url.0]);
    }

    fn identify_target(&self, id: &mut Identity<'_>) {
        id.literal(&[self.bot_token.expose(), &self.bot_token_file]);
        id.literal(&[&self.chat_id.to_string(), &self.chat_id_file]);
    }

    fn identify_destination(&self, id: &mut Identity<'_>) {
        id.host_and_path(&self.api_url.0);
        let (chat, thread) = (self.chat_id.to_string(), self.message_thread_id.to_string());
        id.literal(&[&chat, &self.chat_id_file, &thread]);
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        let written = self.chat(context)?;
        let name = format!("moved {written}");
        let known = context.memory.recall(&name, context.now).map(|id| id.expose().to_string());
        let mut chat = known.unwrap_or(written);
        let mut is_plain = false;
        let mut memory = None;
        // The errors so far determine how the message is sent.
        for response in context.answers {
            match RecoverableError::read(response) {
                Some(RecoverableError::Moved(to)) if to != chat => {
                    context.warn(format!(
                        "the chat {chat} was migrated to {to}, where messages are now sent; set \
                         chat_id: {to}"
                    ));
                    let until = Timestamp::MAX;
                    memory = Some(context.memory.with(&name, Secret::new(to.as_str()), until));
                    chat = to;
                }
                Some(RecoverableError::Markup(why)) if !is_plain && !self.parse_mode.is_empty() => {
                    context.warn(format!(
                        "Telegram rejected the message as invalid {}, so it is sent without \
                         markup: {}",
                        self.parse_mode,
                        context.hide(&why)
                    ));
                    is_plain = true;
                }
                _ => {
                    return Ok(NextAction::Done(
                        classify(context, response),
                        SavedState { memory, ..SavedState::default() },
                    ));
                }
            }
        }
        let text = self.text(context, is_plain)?;
        let mut body = Object::new();
        body.text("chat_id", &chat);
        if self.disable_notifications {
            body.text("disable_notification", "true");
        }
        body.text("disable_web_page_preview", "true");
        if self.message_thread_id != 0 && !context.diagnostics.drops("message_thread_id") {
            body.text("message_thread_id", &self.message_thread_id.to_string());
        }
        if !is_plain {
            body.some_text("parse_mode", &self.parse_mode);
        }
        body.text("text", &text);
        let token = context.inline_or_file(&self.bot_token, &self.bot_token_file);
        let api = self.api_url.0.trim_end_matches('/');
        let mut request = Request::post_json(format!("{api}/bot{token}/sendMessage"), body.done());
        request.secrets.push(Secret::new(token));
        request.reads_answer = true;
        request.timeout = self.timeout.limit();
        request.user_agent = Some("Go-http-client/1.1");
        Ok(match memory {
            Some(memory) => NextAction::SendKeeping(Box::new(request), memory),
            None => request.into(),
        })
    }
}

/// The errors that a message without markup avoids. Sizes are among them because the limit on links
/// is approximate, and only Telegram's parser knows exactly which characters are visible.
const MARKUP_ERRORS: [&str; 4] =
    ["can't parse entities", "ENTITIES_TOO_LONG", "message is too long", "text is too long"];

/// An error after which Telegram accepts the message if it is sent differently.
enum RecoverableError {
    /// The group was upgraded, and now has this chat ID.
    Moved(String),
    /// Telegram cannot parse the markup, or the message is too large with it, for this reason.
    Markup(String),
}

impl RecoverableError {
    fn read(response: &HttpResponse) -> Option<Self> {
        let json = serde_json::from_slice::<Json>(&response.body).ok()?;
        if let Some(id) = json["parameters"]["migrate_to_chat_id"].as_i64() {
            return Some(Self::Moved(id.to_string()));
        }
        let why = json["description"].as_str()?;
        let blames_markup = MARKUP_ERRORS.iter().any(|error| why.contains(error));
        blames_markup.then(|| Self::Markup(why.to_string()))
    }
}

/// Classifies a response by its body, not its status. Every error is retried, as in Alertmanager.
fn classify(context: &AttemptContext<'_>, response: &HttpResponse) -> Outcome {
    if response.is_see_other_without("ok") {
        return Outcome::Delivered;
    }
    let Ok(json) = serde_json::from_slice::<Json>(&response.body) else {
        let cause = FailureReason::of_status(response.status);
        let body = String::from_utf8_lossy(&response.body);
        let body = shorten(context.hide(&body), ERROR_DETAIL_BYTES_MAX);
        let error = format!(
            "telegram: the response (status {}) is not valid JSON: {body}",
            response.status
        );
        return Outcome::Retry { error, cause, retry_after: context.retry_after(response) };
    };
    if json["ok"] == true {
        return Outcome::Delivered;
    }
    let code = json["error_code"].as_u64().and_then(|code| u16::try_from(code).ok());
    let code = code.unwrap_or(response.status);
    let description = json["description"].as_str().unwrap_or("no reason given");
    let description = description.trim_prefix("Bad Request: ");
    let description = shorten(context.hide(description), ERROR_DETAIL_BYTES_MAX);
    let retry_after = json["parameters"]["retry_after"].as_u64().map(Duration::from_secs);
    Outcome::Retry {
        error: format!("telegram: {description} ({code})"),
        cause: if retry_after.is_some() {
            FailureReason::RateLimited
        } else {
            FailureReason::of_status(code)
        },
        retry_after: retry_after
            .map(|wait| wait.min(RETRY_AFTER_MAX))
            .or_else(|| context.retry_after(response)),
    }
}
