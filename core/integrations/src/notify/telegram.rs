//! Telegram: a bot sends a message to a chat.

use alloc::{
    boxed::Box,
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use serde_json::Value as Json;

use super::{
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
use crate::{
    client::{
        Cause, HttpConfig, HttpResponse, Outcome, Request, Secret,
        outcome::retry,
        redactor::{ERROR_DETAIL_BYTES_MAX, shorten},
        request::RETRY_AFTER_MAX,
    },
    schema::{Context, GoDuration, Url, schema},
    time::Timestamp,
    yaml::{Abort, Cursor},
};

/// The maximum number of characters in a message, as documented by Telegram.
const MESSAGE_CHARS_MAX: usize = 4096;
/// Why a longer message in HTML is not sent: it cannot be cut without breaking its tags.
const TOO_LONG: &str = "longer than Telegram's limit of 4096 characters";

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
        let mut render = context.render(0);
        let form = FieldFormat::lines(self.markup(), MESSAGE_CHARS_MAX);
        let mut message = render.message("message", &self.message, &form);
        render.finish()?;
        if self.is_only_markup(&message) {
            message = render.repair_message("message", String::new(), &form);
        }
        let fits = |text: &str| {
            let length = match (&*self.parse_mode, is_plain) {
                _ if text.len() <= MESSAGE_CHARS_MAX => return true,
                ("HTML", _) => visible_html_text(text).chars().count(),
                ("Markdown" | "MarkdownV2", false) => visible_markdown_len(text),
                _ => text.chars().count(),
            };
            length <= MESSAGE_CHARS_MAX
        };
        let message = render.shorten("message", &self.message, &form, message, &fits);
        let visible = match (&*self.parse_mode, is_plain) {
            ("HTML", true) => visible_html_text(&message),
            ("HTML", false) if visible_html_text(&message).chars().count() > MESSAGE_CHARS_MAX => {
                let step = render.optional("step", STEP, "");
                let form =
                    FieldFormat { bytes_max: form.bytes_max.saturating_sub(step.len()), ..form };
                return Ok(step + &render.replace("message", TOO_LONG, &form));
            }
            ("HTML", false) => return Ok(message),
            ("Markdown" | "MarkdownV2", false)
                if visible_markdown_len(&message) <= MESSAGE_CHARS_MAX =>
            {
                return Ok(message);
            }
            _ => message,
        };
        Ok(render.repair("message (visible text)", visible, ""))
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
        if !super::pair::or_global((&mut self.bot_token, &mut self.bot_token_file), token) {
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
        request.reads_answer = true;
        request.timeout = self.timeout.limit();
        request.user_agent = Some("Go-http-client/1.1");
        Ok(match memory {
            Some(memory) => NextAction::SendKeeping(Box::new(request), memory),
            None => request.into(),
        })
    }
}

/// An error after which Telegram accepts the message if it is sent differently.
enum RecoverableError {
    /// The group was upgraded, and now has this chat ID.
    Moved(String),
    /// Telegram cannot parse the markup, for this reason.
    Markup(String),
}

impl RecoverableError {
    fn read(response: &HttpResponse) -> Option<Self> {
        let json = serde_json::from_slice::<Json>(&response.body).ok()?;
        if let Some(id) = json["parameters"]["migrate_to_chat_id"].as_i64() {
            return Some(Self::Moved(id.to_string()));
        }
        let why = json["description"].as_str()?;
        why.contains("can't parse entities").then(|| Self::Markup(why.to_string()))
    }
}

/// Returns the visible text of an HTML message, to which Telegram's limit applies. Tags are
/// removed, and an entity is one character.
fn visible_html_text(html: &str) -> String {
    let mut seen = String::with_capacity(html.len());
    let mut rest = html;
    while let Some(c) = rest.chars().next() {
        if c == '<'
            && let Some(end) = rest.find('>')
        {
            rest = &rest[end + 1..];
            continue;
        }
        let entity = rest.find(';').filter(|_| c == '&');
        if let Some(end) = entity
            && let Some(meant) = entity_char(&rest[1..end])
        {
            seen.push(meant);
            rest = &rest[end + 1..];
            continue;
        }
        seen.push(c);
        rest = &rest[c.len_utf8()..];
    }
    seen
}

/// Counts the visible characters of a message in either of Telegram's Markdown dialects, excluding
/// markup characters and link targets.
fn visible_markdown_len(text: &str) -> usize {
    let mut count = 0;
    let mut chars = text.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '\\' => count += usize::from(chars.next().is_some()),
            ']' if chars.next_if_eq(&'(').is_some() => {
                while chars.next().is_some_and(|c| c != ')') {}
            }
            '*' | '_' | '`' | '[' | ']' | '~' | '|' => {}
            _ => count += 1,
        }
    }
    count
}

/// Decodes an entity of Telegram's HTML, which supports four named entities and all numeric ones.
fn entity_char(name: &str) -> Option<char> {
    match name {
        "lt" => Some('<'),
        "gt" => Some('>'),
        "amp" => Some('&'),
        "quot" => Some('"'),
        _ => {
            let number = name.strip_prefix('#')?;
            let code = match number.strip_prefix(['x', 'X']) {
                Some(hex) => u32::from_str_radix(hex, 16),
                None => number.parse::<u32>(),
            };
            char::from_u32(code.ok()?)
        }
    }
}

/// Classifies a response by its body, not its status. Every error is retried, as in Alertmanager.
fn classify(context: &AttemptContext<'_>, response: &HttpResponse) -> Outcome {
    if response.is_see_other_without("ok") {
        return Outcome::Delivered;
    }
    let Ok(json) = serde_json::from_slice::<Json>(&response.body) else {
        let cause = Cause::of_status(response.status);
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
    let description = description.strip_prefix("Bad Request: ").unwrap_or(description);
    let description = shorten(context.hide(description), ERROR_DETAIL_BYTES_MAX);
    let retry_after = json["parameters"]["retry_after"].as_u64().map(Duration::from_secs);
    Outcome::Retry {
        error: format!("telegram: {description} ({code})"),
        cause: if retry_after.is_some() { Cause::RateLimited } else { Cause::of_status(code) },
        retry_after: retry_after
            .map(|wait| wait.min(RETRY_AFTER_MAX))
            .or_else(|| context.retry_after(response)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_visible_text_counts_toward_the_limit() {
        for (html, seen) in [
            ("", ""),
            ("plain ü", "plain ü"),
            (
                "<b>bold</b> and <a href=\"https://example.com/?a=1&amp;b=2\">a link</a>",
                "bold and a link",
            ),
            ("a &lt; b &amp;&amp; c &gt; d &#8212; &#x2014;", "a < b && c > d — —"),
            // Anything that is neither an entity nor a tag is text.
            ("R&D; a & b < c", "R&D; a & b < c"),
        ] {
            assert_eq!(visible_html_text(html), seen);
        }
        for (markdown, chars) in [
            ("plain ü", 7),
            (r"*bold* and [a link](https://example.com/?a=1)", 15),
            (r"1\.5 \> 1 ||hidden||", 14),
            ("not closed ](", 11),
        ] {
            assert_eq!(visible_markdown_len(markdown), chars, "{markdown}");
        }
    }
}
