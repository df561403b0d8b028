//! WeChat Work: fetches an access token, then sends a message.

use alloc::{
    boxed::Box,
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use campana_client::{
    HttpConfig, HttpResponse, Outcome, Request, Secret,
    outcome::{fail, retry},
    redactor::{ERROR_DETAIL_BYTES_MAX, shorten},
    schema::{Context, Url, schema},
};
use campana_yaml::{Abort, Cursor};
use serde_json::Value as Json;

use crate::{
    constraint::{
        Constraint::{Bytes, Required},
        Rule,
    },
    destination::Identity,
    fallback_message::{FieldFormat, Markup},
    global::Global,
    json::Object,
    pair,
    render::{Render, names_nobody},
    service::{AttemptContext, NextAction, SavedState, Service},
};

/// WeChat's limit for the message. It also sizes a fallback message.
const MESSAGE_MAX: usize = 2048;
/// How long a token is used; WeChat's own limit.
const TOKEN_TTL: Duration = Duration::from_secs(2 * 3600);
/// The cache key of the token.
const TOKEN: &str = "access_token";
/// WeChat's error code for a temporarily busy server.
const BUSY: i64 = -1;
/// WeChat's codes for too many calls: in total, per minute, and at once.
const RATE_LIMITED: [i64; 3] = [45009, 45011, 45033];
/// WeChat's error codes for an expired token and for an unknown one.
const EXPIRED: i64 = 42001;
const UNKNOWN: i64 = 40014;

schema! {
    /// Sends a message through a WeChat Work application. A secret and a corporation ID are
    /// required here or in `global`.
    pub struct WechatConfig as "wechat_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// Secret of the application.
        pub api_secret: Secret => templated().or_global("wechat_api_secret"),
        /// File that contains the value of `api_secret`. Set only one of the two.
        pub api_secret_file: String => or_global("wechat_api_secret_file"),
        /// Corporation ID.
        pub corp_id: String => templated().or_global("wechat_api_corp_id"),
        /// Text of the message.
        pub message: String = r#"{{ template "wechat.default.message" . }}"#.to_string()
            => templated(),
        /// Base URL of the API.
        pub api_url: Url => or_global("wechat_api_url"),
        /// IDs of the users to notify, separated by `|`.
        pub to_user: String = r#"{{ template "wechat.default.to_user" . }}"#.to_string()
            => templated(),
        /// IDs of the departments to notify, separated by `|`.
        pub to_party: String = r#"{{ template "wechat.default.to_party" . }}"#.to_string()
            => templated(),
        /// IDs of the tags to notify, separated by `|`.
        pub to_tag: String = r#"{{ template "wechat.default.to_tag" . }}"#.to_string()
            => templated(),
        /// ID of the application.
        pub agent_id: String = r#"{{ template "wechat.default.agent_id" . }}"#.to_string()
            => templated(),
        /// Format of the message.
        pub message_type: String = "text".to_string() => one_of(&["text", "markdown", ""]),
    }
}

impl WechatConfig {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        let kind = match &*self.message_type {
            "" => "text",
            kind @ ("text" | "markdown") => kind,
            kind => {
                return Err(at.fail(format!(
                    "weChat message type {kind:?} does not match valid options; write text or \
                     markdown"
                )));
            }
        };
        self.message_type = kind.to_string();
        let inline = &self.api_secret;
        let file = &self.api_secret_file;
        pair::at_most_one(at, "api_secret", !inline.is_empty(), !file.is_empty())
    }

    /// Builds the token request.
    fn request_token(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        let mut render = context.render();
        // Send no request if the message cannot be rendered.
        let _ = self.message(&mut render);
        let secret = render.destination(
            "api_secret",
            context.inline_or_file(&self.api_secret, &self.api_secret_file),
        );
        let corp_id = render.destination("corp_id", &self.corp_id);
        render.finish()?;
        let query = [("corpid", &*corp_id), ("corpsecret", &*secret)];
        let mut request = Request::new("GET", self.api_url.extended("gettoken", &query));
        request.reads_answer = true;
        request.content_type = "";
        Ok(request.secret(&*secret).into())
    }

    /// Extracts the token from a response.
    fn token(
        &self,
        context: &AttemptContext<'_>,
        response: &HttpResponse,
    ) -> Result<Secret, Outcome> {
        if response.status == 429 {
            return Err(context.judge(response, &[], ""));
        }
        let json = serde_json::from_slice::<Json>(&response.body).map_err(|_| {
            let status = response.status;
            let error = format!("the gettoken response is not valid JSON (status code {status})");
            // A 5xx comes from a gateway while the service is down.
            if (500..600).contains(&status) { retry(error) } else { fail(error) }
        })?;
        match json["errcode"].as_i64() {
            Some(BUSY) => return Err(retry("WeChat is busy")),
            Some(code) if RATE_LIMITED.contains(&code) => {
                return Err(rate_limit_outcome(context, response, code));
            }
            _ => {}
        }
        match json[TOKEN].as_str() {
            Some(token) if !token.is_empty() => Ok(Secret::new(token)),
            _ => {
                let corp_id = context.render().text(&self.corp_id);
                let mut text = format!("invalid APISecret for CorpID: {corp_id}");
                if let Some(message) = json["errmsg"].as_str().filter(|text| !text.is_empty()) {
                    text +=
                        &format!(": {}", shorten(context.hide(message), ERROR_DETAIL_BYTES_MAX));
                }
                Err(fail(text))
            }
        }
    }

    fn message(&self, render: &mut Render<'_>) -> String {
        let form = FieldFormat::lines(Markup::Plain, MESSAGE_MAX);
        let content = render.message("message", &self.message, &form);
        let of = |kind: &str| {
            let content = if self.message_type == kind { &*content } else { "" };
            Object::new().text("content", content).done()
        };
        let mut body = Object::new();
        body.raw("text", &of("text"));
        let templates = [&self.to_user, &self.to_party, &self.to_tag, &self.agent_id];
        let texts = templates.map(|template| render.text(template));
        for (key, text) in ["touser", "toparty", "totag", "agentid"].into_iter().zip(&texts) {
            body.some_text(key, text);
        }
        let is_set = |it: &&String| !it.is_empty() && !it.contains("\"wechat.default.");
        for (field, range) in [("each of to_user, to_party and to_tag", 0..3), ("agent_id", 3..4)] {
            render.check_destination(field, || {
                templates[range.clone()].iter().any(is_set)
                    && texts[range].iter().all(|it| names_nobody(it))
            });
        }
        body.text("safe", "0").text("msgtype", &self.message_type);
        body.raw("markdown", &of("markdown")).done()
    }

    fn send(
        &self,
        context: &AttemptContext<'_>,
        token: &Secret,
        is_new: bool,
    ) -> Result<NextAction, Outcome> {
        let mut render = context.render();
        let body = self.message(&mut render);
        render.finish()?;
        let url = self.api_url.extended("message/send", &[(TOKEN, token.expose())]);
        let mut request = Request::post_json(url, body).secret(token.expose());
        request.reads_answer = true;
        if !is_new {
            return Ok(request.into());
        }
        let memory = context.memory.with(TOKEN, token.clone(), context.now + TOKEN_TTL);
        Ok(NextAction::SendKeeping(Box::new(request), memory))
    }

    /// Classifies the response to the message, and caches or discards the token.
    fn end(
        context: &AttemptContext<'_>,
        token: &Secret,
        is_new: bool,
        response: &HttpResponse,
    ) -> NextAction {
        let known = || {
            let until = context.now + TOKEN_TTL;
            is_new.then(|| context.memory.with(TOKEN, token.clone(), until))
        };
        let status = response.status;
        let (outcome, memory) = if status != 200 {
            // Only 200 confirms a message; other 2xx codes do not.
            let outcome = match context.judge(response, &[status], "") {
                Outcome::Delivered => retry(format!("unexpected status code {status}")),
                outcome => outcome,
            };
            (outcome, known())
        } else if response.is_see_other_without("errcode") {
            (Outcome::Delivered, known())
        } else {
            match serde_json::from_slice::<Json>(&response.body) {
                Err(_) => (retry("the WeChat response is not valid JSON"), known()),
                Ok(json) => {
                    let code = json["errcode"].as_i64().unwrap_or_default();
                    let text = json["errmsg"].as_str().unwrap_or_default();
                    let text = shorten(context.hide(text), ERROR_DETAIL_BYTES_MAX);
                    match code {
                        0 => {
                            warn_of_invalid_recipients(context, &json);
                            (Outcome::Delivered, known())
                        }
                        BUSY => (retry("WeChat is busy"), known()),
                        _ if RATE_LIMITED.contains(&code) => {
                            (rate_limit_outcome(context, response, code), known())
                        }
                        EXPIRED => (retry(text), Some(context.memory.without(TOKEN))),
                        UNKNOWN if !is_new => (retry(text), Some(context.memory.without(TOKEN))),
                        _ if text.is_empty() => (fail(format!("WeChat error {code}")), known()),
                        _ => (fail(text), known()),
                    }
                }
            }
        };
        NextAction::Done(outcome, SavedState { memory, ..SavedState::default() })
    }
}

/// Logs the recipients that did not get a message which others got.
fn warn_of_invalid_recipients(context: &AttemptContext<'_>, json: &Json) {
    for key in ["invaliduser", "invalidparty", "invalidtag", "unlicenseduser"] {
        if let Some(names) = json[key].as_str().filter(|names| !names.is_empty()) {
            let names = shorten(context.hide(names), ERROR_DETAIL_BYTES_MAX);
            context
                .warn_unreached(format!("WeChat did not notify some recipients: {key}: {names}"));
        }
    }
}

fn rate_limit_outcome(context: &AttemptContext<'_>, response: &HttpResponse, code: i64) -> Outcome {
    context.rate_limited(response, format!("WeChat's rate limit is exceeded (error {code})"))
}

impl Service for WechatConfig {
    const NAME: &'static str = "wechat";

    const PLACEHOLDER: &'static str = "api_secret: <secret>, corp_id: x";

    const CONSTRAINTS: &'static [Rule] = &[("message", &[Required, Bytes(MESSAGE_MAX)])];

    fn inherit(&mut self, global: &Global) -> Result<(), String> {
        self.api_url.or_global(&global.wechat_api_url, "Wechat")?;
        self.api_url = self.api_url.with_slash();
        let secret = (&global.wechat_api_secret, &global.wechat_api_secret_file);
        if !pair::or_global((&mut self.api_secret, &mut self.api_secret_file), secret) {
            return Err("no global Wechat Api Secret set either inline or in a file; add \
                        api_secret here, or wechat_api_secret to global"
                .into());
        }
        if self.corp_id.is_empty() {
            self.corp_id.clone_from(&global.wechat_api_corp_id);
        }
        if self.corp_id.is_empty() {
            return Err("no global Wechat CorpID set; add corp_id here, or wechat_api_corp_id to \
                        global"
                .into());
        }
        Ok(())
    }

    fn files(&self) -> Vec<(&'static str, &str)> {
        [("api_secret_file", &*self.api_secret_file)].into()
    }

    fn identify_address(&self, id: &mut Identity<'_>) {
        id.literal(&[&self.api_url.0]);
    }

    fn identify_target(&self, id: &mut Identity<'_>) {
        id.rendered(&[&self.corp_id, self.api_secret.expose()]);
        id.literal(&[&self.api_secret_file]);
    }

    fn identify_destination(&self, id: &mut Identity<'_>) {
        id.host_and_path(&self.api_url.0);
        id.literal(&[&self.corp_id, &self.to_user, &self.to_party, &self.to_tag]);
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        let (token, is_new, responses) =
            match (context.memory.recall(TOKEN, context.now), context.answers) {
                (Some(token), responses) => (token.clone(), false, responses),
                (None, []) => return self.request_token(context),
                (None, [first, responses @ ..]) => (self.token(context, first)?, true, responses),
            };
        match responses {
            [] => self.send(context, &token, is_new),
            [response, ..] => Ok(Self::end(context, &token, is_new, response)),
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;
    use core::assert_matches;

    use campana_base::time::rfc3339::parse_api;
    use campana_client::{SendError, SendErrorKind, SessionInput};

    use super::*;
    use crate::{
        Attempt, Job, Kind, Step,
        fixture::{attempt, firing, job},
    };

    fn ok(body: &str) -> SessionInput {
        let body = body.as_bytes().to_vec();
        SessionInput::Sent(Ok(HttpResponse { status: 200, headers: Vec::new(), body }))
    }

    /// Returns an attempt that has its token and waits for the response to its message.
    fn sending() -> (Job, Attempt) {
        let config = WechatConfig {
            api_secret: Secret::new("s"),
            corp_id: "c".into(),
            api_url: Url::new("http://w/"),
            ..WechatConfig::default()
        };
        let kind = Kind::Wechat(config.into());
        let job = job(vec![firing("A")], kind, HttpConfig::default());
        let mut attempt = attempt();
        assert!(matches!(attempt.step(&job, SessionInput::Start), Step::Send(_)));
        let Step::Send(exchange) = attempt.step(&job, ok(r#"{"access_token":"tok"}"#)) else {
            panic!("the message follows the token")
        };
        assert!(exchange.url.expose().ends_with("access_token=tok"));
        (job, attempt)
    }

    #[test]
    fn rejected_recipients_are_reported_although_the_message_was_sent() {
        let (job, mut attempt) = sending();
        let step = attempt.step(&job, ok(r#"{"errcode":0,"invaliduser":"bob","invalidtag":""}"#));
        assert_matches!(step, Step::Done(Outcome::Delivered));
        let expected = "WeChat did not notify some recipients: invaliduser: bob";
        assert_eq!(attempt.unreached(), [expected]);
    }

    #[test]
    fn a_token_outlives_a_broken_connection() {
        let (job, mut attempt) = sending();
        let broken = SendError { kind: SendErrorKind::Connection, message: "EOF".into() };
        let step = attempt.step(&job, SessionInput::Sent(Err(broken)));
        assert_matches!(step, Step::Done(Outcome::Retry { .. }));
        let now = parse_api("2024-03-01T00:00:02Z").expect("a time").at;
        let kept = attempt.kept().memory.as_ref().and_then(|memory| memory.recall(TOKEN, now));
        assert_eq!(kept.map(Secret::expose), Some("tok"));
    }
}
