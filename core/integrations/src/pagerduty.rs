//! PagerDuty: triggers and resolves an incident per group, over the events API 1 or 2.

pub mod config;

use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use serde_json::{Map, Value as Json};

pub use self::config::PagerdutyConfig;

use campana_client::{FailureReason, Outcome, Request, outcome::fail};

use crate::{
    constraint::{
        Constraint::{Chars, OneOfOr, Required, StartsWith},
        Rule,
    },
    destination::Identity,
    fallback_message::{FieldFormat, Markup},
    global::Global,
    json::{self, Object},
    render::Render,
    service::{AttemptContext, NextAction, Service},
};

/// The URL of Events API v1; `url` applies to v2 only.
const V1: &str = "https://events.pagerduty.com/generic/2010-04-15/create_event.json";
/// PagerDuty's limit for the summary. It also sizes a fallback message.
const SUMMARY_MAX: usize = 1024;
/// The maximum size of an event in bytes.
const EVENT_MAX: usize = 512_000;
/// The severity if the intended one is unknown: the most urgent, so that someone is paged.
const MOST_URGENT: &str = "critical";
const TOO_LARGE: &str = "Custom details have been removed because the original event exceeds the \
                         maximum size of 512KB";

impl PagerdutyConfig {
    /// Returns whether Events API v1 is used, which depends on the kind of key.
    fn is_v1(&self) -> bool {
        !self.service_key.is_empty() || !self.service_key_file.is_empty()
    }

    /// Returns the URL that events are posted to.
    pub(super) fn events_url(&self) -> &str {
        if self.is_v1() { V1 } else { &self.url.0 }
    }

    fn details(&self, render: &mut Render<'_>) -> Json {
        let mut details = Map::new();
        for (name, value) in &self.details {
            let form = FieldFormat::aside(Markup::Plain);
            let value = render.message_structure(&format!("details.{name}"), value, &form);
            details.insert(name.clone(), value);
        }
        Json::Object(details)
    }

    fn texts(&self, render: &mut Render<'_>, key: String) -> Texts {
        let form = FieldFormat::line(Markup::Plain, SUMMARY_MAX);
        let summary = render.message("description", &self.description, &form);
        let mut texts = Texts {
            key,
            summary,
            client: render.optional("client", &self.client, ""),
            client_url: render.optional("client_url", &self.client_url, ""),
            ..Texts::default()
        };
        if self.is_v1() {
            return texts;
        }
        // PagerDuty requires a source.
        let server = render.data.external_url;
        texts.source = render.optional("source", &self.source, server);
        let severity = if self.severity.is_empty() { "error" } else { &self.severity };
        texts.severity = render.optional("severity", severity, MOST_URGENT);
        texts.class = render.optional("class", &self.class, "");
        texts.component = render.optional("component", &self.component, "");
        texts.group = render.optional("group", &self.group, "");
        for image in &self.images {
            let src = render.optional("images.src", &image.src, "");
            let [alt, href] =
                [&image.alt, &image.href].map(|template| render.optional("images", template, ""));
            if !src.is_empty() {
                let mut object = Object::new();
                object.text("src", &src).text("alt", &alt).text("href", &href);
                texts.images.push(object.done());
            }
        }
        for link in &self.links {
            let [href, label] =
                [&link.href, &link.text].map(|template| render.optional("links", template, ""));
            if !href.is_empty() {
                texts.links.push(Object::new().text("href", &href).text("text", &label).done());
            }
        }
        texts
    }
}

/// The rendered fields of an event.
#[derive(Default)]
struct Texts {
    key: String,
    summary: String,
    client: String,
    client_url: String,
    source: String,
    severity: String,
    class: String,
    component: String,
    group: String,
    images: Vec<String>,
    links: Vec<String>,
}

impl Texts {
    /// Writes an Events API v1 event. `details` is already serialized.
    fn event_v1(&self, context: &AttemptContext<'_>, details: &str) -> String {
        let is_firing = context.is_firing();
        let mut event = Object::new();
        event.text("service_key", &self.key).text("incident_key", &context.key_hash());
        event.text("event_type", if is_firing { "trigger" } else { "resolve" });
        event.some_text("description", &self.summary);
        event.text("event_action", "").raw("payload", "null");
        if is_firing {
            event.some_text("client", &self.client).some_text("client_url", &self.client_url);
        }
        event.raw("details", details).done()
    }

    /// Writes an Events API v2 event. `details` is already serialized.
    fn event_v2(&self, context: &AttemptContext<'_>, details: &str) -> String {
        let mut payload = Object::new();
        payload.text("summary", &self.summary).text("source", &self.source);
        payload.text("severity", &self.severity).some_text("class", &self.class);
        payload.some_text("component", &self.component).some_text("group", &self.group);
        payload.raw("custom_details", details);
        let mut event = Object::new();
        event.text("routing_key", &self.key).text("dedup_key", &context.key_hash());
        event.text("event_action", if context.is_firing() { "trigger" } else { "resolve" });
        event.raw("payload", &payload.done());
        event.some_text("client", &self.client).some_text("client_url", &self.client_url);
        for (name, list) in [("images", &self.images), ("links", &self.links)] {
            if !list.is_empty() {
                event.raw(name, &json::list(list));
            }
        }
        event.done()
    }
}

impl Service for PagerdutyConfig {
    const NAME: &'static str = "pagerduty";

    const PAGES_ONCE_PER_KEY: bool = true;

    const PLACEHOLDER: &'static str = "routing_key: <secret>";

    const CONSTRAINTS: &'static [Rule] = &[
        ("description", &[Required, Chars(SUMMARY_MAX)]),
        ("source", &[Required]),
        ("severity", &[OneOfOr(&["critical", "error", "warning", "info"], "error")]),
        ("images.src", &[StartsWith(&["https://"])]),
    ];
    const PAGES: bool = true;

    fn inherit(&mut self, global: &Global) -> Result<(), String> {
        self.url.or_global(&global.pagerduty_url, "PagerDuty")
    }

    fn files(&self) -> Vec<(&'static str, &str)> {
        [
            ("service_key_file", &*self.service_key_file),
            ("routing_key_file", &*self.routing_key_file),
        ]
        .into()
    }

    fn identify_address(&self, id: &mut Identity<'_>) {
        id.literal(&[self.events_url()]);
    }

    fn identify_target(&self, id: &mut Identity<'_>) {
        id.rendered(&[self.routing_key.expose(), self.service_key.expose()]);
        id.literal(&[&self.routing_key_file, &self.service_key_file]);
    }

    fn identify_destination(&self, id: &mut Identity<'_>) {
        id.host_and_path(self.events_url());
        self.identify_target(id);
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        let is_v1 = self.is_v1();
        if let [response, ..] = context.answers {
            let detail =
                if response.status == 400 { detail(&response.body) } else { String::new() };
            let outcome = context.judge(response, if is_v1 { &[403] } else { &[] }, &detail);
            return Ok(match outcome {
                // API v1 reports a rate limit with 403 instead of 429.
                Outcome::Retry { error, retry_after, .. } if is_v1 && response.status == 403 => {
                    Outcome::Retry { error, cause: FailureReason::RateLimited, retry_after }.into()
                }
                outcome => outcome.into(),
            });
        }
        let mut render = context.render();
        let (what, inline, file) = if is_v1 {
            ("service", &self.service_key, &self.service_key_file)
        } else {
            ("routing", &self.routing_key, &self.routing_key_file)
        };
        let key = render.destination("the integration key", context.inline_or_file(inline, file));
        let mut details = String::new();
        json::write_value(&mut details, &self.details(&mut render));
        let texts = self.texts(&mut render, key);
        render.finish()?;
        if texts.key.is_empty() {
            return Err(
                fail(format!("{what} key cannot be empty")).with_cause(FailureReason::ConfigError)
            );
        }
        let write = if is_v1 { Texts::event_v1 } else { Texts::event_v2 };
        let mut event = write(&texts, context, &details);
        // The trailing line feed counts toward the limit.
        if event.len() >= EVENT_MAX {
            render.warn(format!("the event must be under {EVENT_MAX} bytes; omitted the details"));
            let link = render.answers_in(&details).and_then(|answers| answers.link);
            let mut rest = Object::new();
            rest.text("error", TOO_LARGE).some_text("acknowledge", link.unwrap_or_default());
            event = write(&texts, context, &rest.done());
        }
        let mut request = Request::post_json(self.events_url(), event).secret(texts.key);
        request.timeout = self.timeout.limit();
        request.prefix =
            format!("failed to post message to PagerDuty{}: ", if is_v1 { " v1" } else { "" });
        Ok(request.into())
    }
}

/// Extracts the error from a PagerDuty response: `message: e1,e2`. A body in any other format is
/// returned unchanged.
fn detail(body: &[u8]) -> String {
    let json = serde_json::from_slice::<BTreeMap<String, Json>>(body).unwrap_or_default();
    let text = |value: &Json| value.as_str().unwrap_or_default().to_string();
    let message = json.get("message").map(text).unwrap_or_default();
    let errors = json.get("errors").and_then(Json::as_array).into_iter().flatten().map(text);
    let parts = [message, errors.collect::<Vec<_>>().join(",")];
    let text = parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(": ");
    if text.is_empty() { String::from_utf8_lossy(body).into_owned() } else { text }
}
