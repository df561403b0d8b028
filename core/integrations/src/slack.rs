//! Slack: posts an attachment to a channel, and may update it later.

pub mod config;

use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use serde_json::Value as Json;

pub use self::config::SlackConfig;

use campana_client::{
    FailureReason, HttpConfig, HttpResponse, Outcome, Request, Secret, SecretSource,
    http::Auth,
    redactor::{ERROR_DETAIL_BYTES_MAX, shorten},
    secret::SecretUrl,
};
use campana_labels::nflog::Value;

use self::config::{POST_MESSAGE, SlackAction, SlackField};
use crate::{
    constraint::{
        Constraint::{Chars, RequiredUnless},
        Rule,
    },
    destination::Identity,
    fallback_message::{self, FALLBACK_BYTES_MAX, FieldFormat, Markup},
    global::Global,
    json::{self, Object},
    render::Render,
    service::{AttemptContext, NextAction, SavedState, Service},
};

/// The endpoint that updates a message.
const UPDATE: &str = "https://slack.com/api/chat.update";
/// The limit for the title. It also sizes a fallback message.
const TITLE_MAX: usize = 1024;
/// The notification log keys for the ID and the channel of the message that later notifications
/// update or reply to.
const STORED: [&str; 2] = ["threadTs", "channelId"];

/// A message that was posted earlier.
#[derive(Clone, Debug)]
struct PostedMessage {
    ts: String,
    channel: String,
}

impl PostedMessage {
    fn store(&self) -> BTreeMap<String, Value> {
        let values = [&self.ts, &self.channel].map(|text| Value::Str(text.clone()));
        STORED.map(String::from).into_iter().zip(values).collect()
    }
}

/// One Slack API call of a notification.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    /// A new message.
    Post,
    /// An update of the group's message, which notifies nobody.
    Edit,
    /// A reply in the thread of the group's message.
    Reply,
}

impl SlackConfig {
    /// Returns the steps of a notification. `is_known` is whether the group already has a message.
    const fn steps(&self, is_known: bool) -> &'static [Step] {
        match (is_known, self.update_message, self.post_updates_to_thread) {
            (false, _, _) | (true, false, false) => &[Step::Post],
            (true, true, false) => &[Step::Edit],
            (true, false, true) => &[Step::Reply],
            (true, true, true) => &[Step::Edit, Step::Reply],
        }
    }

    /// Returns whether later notifications of a group update or reply to its message.
    const fn reuses_message(&self) -> bool {
        self.update_message || self.post_updates_to_thread
    }

    /// Returns the group's message, if later notifications update or reply to it.
    fn posted(&self, context: &AttemptContext<'_>) -> Option<PostedMessage> {
        let stored = |key| match context.stored(key) {
            Some(Value::Str(text)) if !text.is_empty() => Some(text.clone()),
            _ => None,
        };
        let [ts, channel] = STORED.map(stored);
        // An edit or a thread reply would hide an escalation step.
        if self.reuses_message() && !context.news.is_step() {
            Some(PostedMessage { ts: ts?, channel: channel? })
        } else {
            None
        }
    }

    fn attachment(&self, render: &mut Render<'_>) -> String {
        let form = FieldFormat::line(Markup::Slack, TITLE_MAX);
        let title = render.message("title", &self.title, &form);
        let lines = FieldFormat::lines(Markup::Slack, FALLBACK_BYTES_MAX);
        let pretext = render.message("pretext", &self.pretext, &lines);
        let fields = json::list(self.fields.iter().map(|field| self.field(field, render)));
        let actions = json::list(self.actions.iter().map(|action| self::action(action, render)));
        let image_url = render.optional("image_url", &self.image_url, "");
        let footer = render.message("footer", &self.footer, &FieldFormat::aside(Markup::Slack));
        let mut out = Object::new();
        out.some_text("title", &title);
        out.some_text("title_link", &render.optional("title_link", &self.title_link, ""));
        out.some_text("pretext", &pretext);
        out.text("text", &render.message("text", &self.text, &lines));
        out.text("fallback", &render.message("fallback", &self.fallback, &form));
        out.text("callback_id", &render.optional("callback_id", &self.callback_id, ""));
        if !self.fields.is_empty() {
            out.raw("fields", &fields);
        }
        if !self.actions.is_empty() {
            out.raw("actions", &actions);
        }
        out.some_text("image_url", &image_url);
        out.some_text("thumb_url", &render.optional("thumb_url", &self.thumb_url, ""));
        out.text("footer", &footer);
        out.some_text("color", &render.optional("color", &self.color, ""));
        let marked = match &*self.mrkdwn_in {
            [] => json::list(["fallback", "pretext", "text"].map(json::text)),
            names => json::list(names.iter().map(|name| json::text(name))),
        };
        out.raw("mrkdwn_in", &marked).done()
    }

    fn field(&self, field: &SlackField, render: &mut Render<'_>) -> String {
        let form = FieldFormat::aside(Markup::Slack);
        let mut out = Object::new();
        out.some_text("title", &render.message("fields", &field.title, &form));
        out.some_text("value", &render.message("fields", &field.value, &form));
        out.boolean("short", field.short.unwrap_or(self.short_fields)).done()
    }

    /// Writes a request. After Slack has refused the content with the error `refusal`, it has the
    /// fallback message and no attachment.
    fn body(
        &self,
        render: &mut Render<'_>,
        channel: &str,
        step: Step,
        ts: &str,
        refusal: Option<&str>,
    ) -> String {
        let mut body = Object::new();
        body.some_text("channel", channel);
        match step {
            Step::Post => {}
            Step::Edit => drop(body.text("ts", ts)),
            Step::Reply => drop(body.text("thread_ts", ts)),
        }
        body.some_text("username", &render.optional("username", &self.username, ""));
        body.some_text("icon_emoji", &render.optional("icon_emoji", &self.icon_emoji, ""));
        body.some_text("icon_url", &render.optional("icon_url", &self.icon_url, ""));
        if self.link_names {
            body.boolean("link_names", true);
        }
        let form = FieldFormat::lines(Markup::Slack, FALLBACK_BYTES_MAX);
        if let Some(error) = refusal {
            render
                .warn(format!("Slack refused the content with {error}; sent the fallback message"));
            let mut text = fallback_message::write(&render.ranked(), "the message", error, &form);
            let refused = self.body(render, channel, step, ts, None);
            if let Some(link) = render.answers_in(&refused).and_then(|answers| answers.link) {
                text += &format!("\n<{link}|Acknowledge>");
            }
            return body.text("text", &text).raw("attachments", "[]").done();
        }
        body.some_text("text", &render.message("message_text", &self.message_text, &form));
        let attachment = self.attachment(render);
        body.raw("attachments", &json::list([attachment])).done()
    }

    /// Classifies a response, and returns the message that it identifies. Slack may respond with
    /// 200 and report an error in the body.
    fn classify(
        &self,
        context: &AttemptContext<'_>,
        response: &HttpResponse,
    ) -> (Outcome, Option<PostedMessage>) {
        let outcome = context.judge_body(response, &[]);
        if outcome != Outcome::Delivered || response.is_see_other_without("ok") {
            return (outcome, None);
        }
        let body = String::from_utf8_lossy(&response.body);
        let shown = |text: &str| shorten(context.hide(text), ERROR_DETAIL_BYTES_MAX);
        let cause = FailureReason::ClientError;
        let is_json = response
            .header("content-type")
            .is_some_and(|kind| kind.starts_with("application/json"));
        let json = parse(&body);
        if body.trim().eq_ignore_ascii_case("ok") {
            return (Outcome::Delivered, None);
        }
        if !is_json && !json.as_ref().is_some_and(is_success) {
            let error = format!("received an error response from Slack: {}", shown(&body));
            if RATE_LIMITED.contains(&body.trim()) {
                return (context.rate_limited(response, error), None);
            }
            return (Outcome::Fail { error, cause }, None);
        }
        let Some(json) = json else {
            let error = format!("could not unmarshal JSON response {:?}", shown(&body));
            return (Outcome::Retry { error, cause, retry_after: None }, None);
        };
        let text = |key: &str| json[key].as_str().unwrap_or_default().to_string();
        if !is_success(&json) {
            let why = text("error");
            let error = format!("error response from Slack: {}", shown(&why));
            if RATE_LIMITED.contains(&&*why) {
                return (context.rate_limited(response, error), None);
            }
            if TRANSIENT.contains(&&*why) {
                let cause = FailureReason::ServerError;
                return (Outcome::Retry { error, cause, retry_after: None }, None);
            }
            return (Outcome::Fail { error, cause }, None);
        }
        let posted = PostedMessage { ts: text("ts"), channel: text("channel") };
        let is_whole = !posted.ts.is_empty() && !posted.channel.is_empty();
        (Outcome::Delivered, is_whole.then_some(posted))
    }

    /// Inherits the global app token if applicable, and authenticates with the token if one is set.
    fn inherit_token(
        &mut self,
        global: &Global,
        http: &mut HttpConfig,
    ) -> Result<(), AuthorizationConflict> {
        let has_own_credentials = self.has_token()
            || !self.api_url.0.is_empty()
            // Alertmanager ignores the file, and posts as the global app.
            || !self.api_url_file.is_empty()
            || self.http_config.as_ref().is_some_and(is_authorized);
        if !has_own_credentials {
            self.app_token = global.slack_app_token.clone();
            self.app_token_file.clone_from(&global.slack_app_token_file);
        }
        if !self.has_token() {
            return Ok(());
        }
        let credentials = if self.app_token_file.is_empty() {
            SecretSource::Inline(self.app_token.clone())
        } else {
            SecretSource::File(self.app_token_file.as_str().into())
        };
        let auth = Auth::Scheme { kind: "Bearer".into(), credentials: Some(credentials) };
        // A printed configuration shows the token in both places.
        if is_authorized(http) && (http.auth != auth || !self.is_printed()) {
            return Err(AuthorizationConflict);
        }
        http.auth = auth;
        self.api_url = SecretUrl(Secret::new(self.app_url.0.as_str()));
        Ok(())
    }
}

/// Both an app token and `http_config.authorization` are set.
#[derive(Debug, thiserror::Error)]
#[error("http authorization can't be set when using Slack App tokens")]
struct AuthorizationConflict;

fn is_authorized(http: &HttpConfig) -> bool {
    matches!(http.auth, Auth::Scheme { .. })
}

/// The fields that make a message non-empty without `text`.
const CONTENT_FIELDS: &[&str] =
    &["message_text", "title", "pretext", "fields", "actions", "image_url", "footer"];

impl Service for SlackConfig {
    const NAME: &'static str = "slack";

    const PLACEHOLDER: &'static str = "api_url: <secret>";

    const CONSTRAINTS: &'static [Rule] =
        &[("title", &[Chars(TITLE_MAX)]), ("text", &[RequiredUnless(CONTENT_FIELDS)])];

    fn inherit(&mut self, global: &Global) -> Result<(), String> {
        if self.app_url.0.is_empty() {
            self.app_url = global.slack_app_url.clone();
        }
        let mut http = match &self.http_config {
            Some(http) => http.clone(),
            None => global.http()?,
        };
        self.inherit_token(global, &mut http).map_err(|error| error.to_string())?;
        self.http_config = Some(http);
        if self.api_url.0.is_empty() && self.api_url_file.is_empty() {
            self.api_url = global.slack_api_url.clone();
            self.api_url_file.clone_from(&global.slack_api_url_file);
            if self.api_url.0.is_empty() && self.api_url_file.is_empty() {
                return Err("no Slack API URL nor App token set either inline or in a file; add \
                            api_url or app_token here, or slack_api_url to global"
                    .into());
            }
        }
        let url = &self.api_url.0;
        let is_known = self.api_url_file.is_empty() && !url.is_masked();
        match self.bot_url_error() {
            Some(error) if is_known && url.expose() != POST_MESSAGE => Err(error),
            _ => Ok(()),
        }
    }

    fn files(&self) -> Vec<(&'static str, &str)> {
        [("api_url_file", &*self.api_url_file)].into()
    }

    fn identify_address(&self, id: &mut Identity<'_>) {
        id.literal(&[self.api_url.0.expose(), &self.api_url_file]);
    }

    fn identify_target(&self, id: &mut Identity<'_>) {
        // Slack accepts a channel's name with and without the `#`.
        let channel = id.text(&self.channel);
        id.literal(&[channel.trim_start_matches('#')]);
    }

    fn has_size_code(&self, response: &HttpResponse) -> bool {
        matches!(
            content_error(response),
            Some("attachment_payload_limit_exceeded" | "msg_too_long")
        )
    }

    fn is_final(&self, response: &HttpResponse) -> bool {
        response.status == 200 && response.body == b"ok" && !self.reuses_message()
    }

    fn identify_destination(&self, id: &mut Identity<'_>) {
        id.host_and_path(self.api_url.0.expose());
        id.literal(&[&self.api_url_file, self.channel.trim_start_matches('#')]);
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        // Most attempts end with their first response, which needs no template data.
        if let [response] = context.answers
            && !self.reuses_message()
            && content_error(response).is_none()
            && self.classify(context, response).0 == Outcome::Delivered
        {
            return Ok(Outcome::Delivered.into());
        }
        let mut render = context.render();
        // The first request whose content was refused is repeated, so its response does not count.
        let mut responses: Vec<&HttpResponse> = context.answers.iter().collect();
        let refused = responses.iter().position(|response| content_error(response).is_some());
        let refusal = refused.and_then(|index| content_error(responses.remove(index)));
        let mut known = self.posted(context);
        let mut steps = self.steps(known.is_some());
        let mut keep = SavedState::default();
        let mut failure = None;
        for response in responses {
            let Some((&step, later_steps)) = steps.split_first() else { break };
            match self.classify(context, response) {
                (Outcome::Delivered, posted) => {
                    if step != Step::Reply && self.reuses_message() {
                        keep.store = posted.as_ref().map(PostedMessage::store);
                    }
                    steps = later_steps;
                }
                // Slack has many errors for a message that is deleted, too old, locked or archived.
                // Alertmanager fails here, and so does every later notification of the group.
                (Outcome::Fail { error, .. }, _) if step != Step::Post => {
                    context.warn(format!(
                        "cannot edit or reply to the group's message: {error}; sent a new message"
                    ));
                    known = None;
                    steps = self.steps(false);
                }
                (outcome, _) => {
                    failure = Some(outcome);
                    break;
                }
            }
        }
        let channel = match &known {
            Some(known) => known.channel.clone(),
            None if is_authorized(&context.job.integration.http) => {
                render.destination("channel", &self.channel)
            }
            None => render.webhook_channel(&self.channel),
        };
        if let Some(outcome) = failure {
            let outcome = outcome.with_prefix(&format!("channel {channel:?}: "));
            return Ok(NextAction::Done(outcome, keep));
        }
        let Some(&step) = steps.first() else {
            return Ok(NextAction::Done(Outcome::Delivered, keep));
        };
        let ts = known.as_ref().map_or("", |message| &message.ts);
        let body = self.body(&mut render, &channel, step, ts, refusal);
        render.finish()?;
        let url = match step {
            Step::Edit => UPDATE,
            Step::Post | Step::Reply => context.inline_or_file(&self.api_url.0, &self.api_url_file),
        };
        let mut request = Request::post_json(url, body);
        request.reads_answer = true;
        request.timeout = self.timeout.limit();
        Ok(request.into())
    }
}

/// Parses a response. Slack echoes the message, so the body may have been truncated at the response
/// size limit. The relevant fields precede the message, and failing here would post it repeatedly.
pub(super) fn parse(body: &str) -> Option<Json> {
    let read = |text: &str| serde_json::from_str::<Json>(text).ok();
    let json = read(body).or_else(|| {
        let (head, _) = body.split_once(r#","message":{"#)?;
        read(&format!("{head}}}"))
    });
    json.filter(Json::is_object)
}

/// Returns whether a JSON response reports success: as Slack does, or as compatible servers such as
/// Rocket.Chat and Zulip do.
fn is_success(json: &Json) -> bool {
    let flag = json["ok"].as_bool().or_else(|| json["success"].as_bool());
    flag.unwrap_or_else(|| json["result"] == "success" || json["status"] == "ok")
}

/// Slack's error codes for content that it does not accept.
const BAD_CONTENT: [&str; 4] =
    ["invalid_attachments", "attachment_payload_limit_exceeded", "msg_too_long", "no_text"];

/// Returns the error code if Slack refused the content. A webhook has the code as its whole body.
fn content_error(response: &HttpResponse) -> Option<&'static str> {
    let body = String::from_utf8_lossy(&response.body);
    let json = parse(&body).unwrap_or_default();
    let error = json["error"].as_str().unwrap_or(body.trim());
    BAD_CONTENT.into_iter().find(|code| *code == error)
}

/// Slack's error codes for a rate limit.
pub(super) const RATE_LIMITED: [&str; 2] = ["ratelimited", "rate_limited"];

/// Slack's error codes for a transient server failure.
pub(super) const TRANSIENT: [&str; 4] =
    ["internal_error", "fatal_error", "service_unavailable", "request_timeout"];

fn action(action: &SlackAction, render: &mut Render<'_>) -> String {
    let mut text = |template: &str| render.optional("actions", template, "");
    let mut out = Object::new();
    out.some_text("type", &text(&action.kind));
    out.some_text("text", &text(&action.text));
    out.some_text("url", &text(&action.url));
    out.some_text("style", &text(&action.style));
    out.some_text("name", &text(&action.name));
    out.some_text("value", &text(&action.value));
    if let Some(confirm) = &action.confirm {
        let mut inner = Object::new();
        inner.some_text("text", &text(&confirm.text));
        inner.some_text("title", &text(&confirm.title));
        inner.some_text("ok_text", &text(&confirm.ok_text));
        inner.some_text("dismiss_text", &text(&confirm.dismiss_text));
        out.raw("confirm", &inner.done());
    }
    out.done()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn truncated_responses_are_parsed_up_to_the_message() {
        let cut = r#"{"ok":true,"channel":"C1","ts":"17.5","message":{"text":"a long o"#;
        let json = parse(cut).expect("the relevant fields are present");
        assert_eq!((&json["ok"], &json["ts"]), (&Json::Bool(true), &Json::from("17.5")));
        assert_eq!(parse(r#"{"ok":true,"chan"#), None);
        assert_eq!(parse("[]"), None);
    }
}
