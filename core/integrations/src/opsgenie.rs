//! OpsGenie: opens, updates and closes an alert per group.

use alloc::{
    borrow::ToOwned as _,
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_client::{
    HttpConfig, HttpResponse, Outcome, Request, Secret,
    outcome::retry,
    schema::{Context, Url, schema},
};
use campana_labels::nflog::Reason;
use campana_template::Set;
use campana_yaml::{Abort, Cursor};

use crate::{
    constraint::{
        Constraint::{Chars, List, OneOf, Required, TotalChars},
        Rule,
    },
    destination::Identity,
    fallback_message::{FALLBACK_BYTES_MAX, FieldFormat, Markup},
    global::Global,
    json::{self, Object},
    pair,
    render::Render,
    service::{AttemptContext, NO_RESPONSE, NextAction, Service},
};

/// Opsgenie's limit for the message. It also sizes a fallback message.
const MESSAGE_MAX: usize = 130;
/// The priority if the intended one is unknown: the most urgent, so that someone is paged.
const MOST_URGENT: &str = "P1";
/// The valid responder types.
const TYPES: [&str; 5] = ["team", "teams", "user", "escalation", "schedule"];
/// The query parameter that identifies an alert by its alias.
const BY_ALIAS: &[(&str, &str)] = &[("identifierType", "alias")];
/// The only server error that a retry cannot help with.
const NOT_IMPLEMENTED: u16 = 501;

schema! {
    /// Creates and closes one alert per group in Opsgenie or Jira Service Management. An API key is
    /// required here or in `global`.
    pub struct OpsgenieConfig as "opsgenie_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool = true; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// API key.
        pub api_key: Secret => templated().or_global("opsgenie_api_key"),
        /// File that contains the value of `api_key`. Set only one of the two.
        pub api_key_file: String => or_global("opsgenie_api_key_file"),
        /// Base URL of the API.
        pub api_url: Url => or_global("opsgenie_api_url"),
        /// Title of the alert.
        pub message: String = r#"{{ template "opsgenie.default.message" . }}"#.to_string()
            => templated(),
        /// Description of the alert.
        pub description: String = r#"{{ template "opsgenie.default.description" . }}"#.to_string()
            => templated(),
        /// Origin of the alert, usually a link back to campana.
        pub source: String = r#"{{ template "opsgenie.default.source" . }}"#.to_string()
            => templated(),
        /// Custom properties, in addition to the common labels of the group.
        pub details: BTreeMap<String, String> => templated(),
        /// The system that the alert is about.
        pub entity: String => templated(),
        /// Teams, users, escalations and schedules to notify.
        pub responders: Vec<Responder>,
        /// Custom actions offered with the alert, separated by commas.
        pub actions: String => templated(),
        /// Tags, separated by commas.
        pub tags: String => templated(),
        /// Note added to the alert.
        pub note: String => templated(),
        /// Priority, from `P1` to `P5`.
        pub priority: String => templated(),
        /// Whether later notifications update the message and description of an open alert.
        pub update_alerts: bool,
    }
}

schema! {
    /// A responder of an Opsgenie alert. One of `id`, `name` and `username` is required.
    pub struct Responder as "opsgenie_responder" check Self::check {
        /// ID of the responder.
        pub id: String => templated(),
        /// Name of the responder. With the type `teams`, several names separated by commas.
        pub name: String => templated(),
        /// User name, for the type `user`.
        pub username: String => templated(),
        /// Kind of responder: `team`, `teams`, `user`, `escalation` or `schedule`.
        pub kind: String as "type" => templated().required(),
    }
}

impl Responder {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        if self.id.is_empty() && self.name.is_empty() && self.username.is_empty() {
            return Err(at.fail(
                "opsGenieConfig responder has to have at least one of id, username or name \
                 specified",
            ));
        }
        if self.kind.contains("{{") {
            return Set::check_syntax(&self.kind).map_err(|error| {
                at.fail(format!("opsGenieConfig responder type is not a valid template: {error}"))
            });
        }
        if TYPES.contains(&&*self.kind.to_lowercase()) {
            return Ok(());
        }
        let kind = &self.kind;
        Err(at.fail(format!(
            "opsGenieConfig responder type {kind:?} does not match valid options: write one of \
             team, teams, user, escalation, schedule"
        )))
    }

    /// Writes the responder, or each team of several.
    fn write(&self, render: &mut Render<'_>, out: &mut Vec<String>) {
        let [id, name, username, kind] =
            [&self.id, &self.name, &self.username, &self.kind].map(|text| render.text(text));
        if [&id, &name, &username].iter().all(|text| text.trim().is_empty()) {
            if !kind.is_empty() {
                render.warn("a responder must have an id, name or username; omitted");
            }
            return;
        }
        // Alertmanager accepts `TEAM` and sends it, which OpsGenie does not know.
        let kind = render.repair("responders.type", kind.to_lowercase(), "");
        if kind == "teams" {
            out.extend(
                split(&name)
                    .iter()
                    .map(|name| Object::new().text("name", name).text("type", "team").done()),
            );
        } else if !kind.is_empty() {
            let mut responder = Object::new();
            responder.some_text("id", &id).some_text("name", &name);
            out.push(responder.some_text("username", &username).some_text("type", &kind).done());
        }
    }
}

impl OpsgenieConfig {
    fn check(&mut self, at: &Cursor<'_>, context: &Context<'_>) -> Result<(), Abort> {
        // Elements that are null have not been checked yet.
        self.responders.iter_mut().try_for_each(|responder| responder.check(at, context))?;
        let inline = &self.api_key;
        let file = &self.api_key_file;
        pair::at_most_one(at, "api_key", !inline.is_empty(), !file.is_empty())
    }

    /// Returns the last path segment and the body of the next request. The number of requests
    /// depends on whether the alert is opened or closed.
    fn request(
        &self,
        context: &AttemptContext<'_>,
        render: &mut Render<'_>,
    ) -> (&'static str, String) {
        let mut body = Object::new();
        if !context.is_firing() {
            body.text("source", &render.optional("source", &self.source, ""));
            return ("close", body.done());
        }
        let form = FieldFormat::line(Markup::Plain, MESSAGE_MAX);
        let message = render.message("message", &self.message, &form);
        let form = FieldFormat::lines(Markup::Plain, FALLBACK_BYTES_MAX);
        let description = render.message("description", &self.description, &form);
        match context.answers.len() {
            1 => return ("message", body.some_text("message", &message).done()),
            2 => return ("description", body.some_text("description", &description).done()),
            _ => {}
        }
        let mut details = BTreeMap::new();
        for (name, value) in render.data.common_labels.iter() {
            details.insert(name.to_owned(), value.to_owned());
        }
        for (name, value) in &self.details {
            let form = FieldFormat::aside(Markup::Plain);
            details.insert(name.clone(), render.message("details", value, &form));
        }
        render.repair_map("details", &mut details);
        let mut properties = Object::new();
        for (name, text) in &details {
            properties.text(name, text);
        }
        let mut responders = Vec::new();
        self.responders.iter().for_each(|responder| responder.write(render, &mut responders));
        render.check_destination("responders", || {
            responders.is_empty() && !self.responders.is_empty()
        });
        body.text("alias", &context.key_hash()).text("message", &message);
        body.some_text("description", &description).raw("details", &properties.done());
        body.text("source", &render.optional("source", &self.source, ""));
        list(&mut body, "responders", responders);
        list(&mut body, "tags", texts(&render.optional("tags", &self.tags, "")));
        body.some_text("note", &render.message("note", &self.note, &form));
        body.some_text("priority", &render.optional("priority", &self.priority, MOST_URGENT));
        body.some_text("entity", &render.optional("entity", &self.entity, ""));
        list(&mut body, "actions", texts(&render.optional("actions", &self.actions, "")));
        ("", body.done())
    }
}

impl Service for OpsgenieConfig {
    const NAME: &'static str = "opsgenie";

    const PAGES_ONCE_PER_KEY: bool = true;

    const PLACEHOLDER: &'static str = "api_key: <secret>";

    const CONSTRAINTS: &'static [Rule] = &[
        ("message", &[Required, Chars(MESSAGE_MAX)]),
        ("description", &[Chars(15_000)]),
        ("source", &[Chars(100)]),
        ("entity", &[Chars(512)]),
        ("note", &[Chars(25_000)]),
        ("tags", &[List(20, 50)]),
        ("actions", &[List(10, 50)]),
        ("details", &[TotalChars(8000)]),
        ("priority", &[OneOf(&["P1", "P2", "P3", "P4", "P5", ""])]),
        ("responders.type", &[OneOf(&["team", "teams", "user", "escalation", "schedule"])]),
    ];
    const PAGES: bool = true;
    const SEES_TRANSPORT_ERRORS: bool = true;

    fn inherit(&mut self, global: &Global) -> Result<(), String> {
        self.api_url.or_global(&global.opsgenie_api_url, "OpsGenie")?;
        self.api_url = self.api_url.with_slash();
        // In Alertmanager, a key in `global` overrides a file configured here.
        let global = (&global.opsgenie_api_key, &global.opsgenie_api_key_file);
        if !pair::or_global((&mut self.api_key, &mut self.api_key_file), global) {
            return Err("no global OpsGenie API Key set either inline or in a file; add api_key \
                            or api_key_file here, or opsgenie_api_key to global"
                .into());
        }
        Ok(())
    }

    fn files(&self) -> Vec<(&'static str, &str)> {
        [("api_key_file", &*self.api_key_file)].into()
    }

    fn identify_address(&self, id: &mut Identity<'_>) {
        id.literal(&[&self.api_url.0]);
    }

    fn identify_target(&self, id: &mut Identity<'_>) {
        id.rendered(&[self.api_key.expose()]);
        id.literal(&[&self.api_key_file]);
    }

    fn identify_destination(&self, id: &mut Identity<'_>) {
        id.host_and_path(&self.api_url.0);
        for responder in &self.responders {
            id.literal(&[&responder.id, &responder.name, &responder.username]);
        }
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        match context.answers {
            [] => {}
            [response] => require_success(context, response)?,
            [.., update] => check_update(context, update)?,
        }
        let requests = if self.update_alerts && context.is_firing() { 3 } else { 1 };
        if context.answers.len() >= requests {
            return Ok(Outcome::Delivered.into());
        }
        let mut render = context.render();
        let (part, body) = self.request(context, &mut render);
        let key = render
            .destination("api_key", context.inline_or_file(&self.api_key, &self.api_key_file));
        render.finish()?;
        let url = match part {
            "" => self.api_url.extended("v2/alerts", &[]),
            part => {
                let tail = format!("v2/alerts/{}/{part}", context.key_hash());
                self.api_url.extended(&tail, BY_ALIAS)
            }
        };
        let mut request = Request::post_json(url, body);
        if matches!(part, "message" | "description") {
            request.method = "PUT";
        }
        Ok(request.header("Authorization", format!("GenieKey {}", key.trim())).into())
    }
}

/// Returns the attempt's outcome as an error unless the response is a success.
fn require_success(context: &AttemptContext<'_>, response: &HttpResponse) -> Result<(), Outcome> {
    if response.status == NO_RESPONSE {
        return Err(retry(String::from_utf8_lossy(&response.body)));
    }
    match context.judge_body(response, &[]) {
        Outcome::Delivered => Ok(()),
        outcome => Err(outcome),
    }
}

/// Checks the response to an update of the message or description. The alert exists by then, so a
/// refusal is only a warning: Jira Service Management documents no such updates.
fn check_update(context: &AttemptContext<'_>, response: &HttpResponse) -> Result<(), Outcome> {
    // A new alert already has the text. An open one gets it only through the update.
    let has_news = context.job.reason != Reason::FirstNotification;
    let is_supported = response.status != NOT_IMPLEMENTED;
    match require_success(context, response) {
        Err(outcome @ Outcome::Retry { .. }) if has_news && is_supported => return Err(outcome),
        Err(Outcome::Retry { error, .. } | Outcome::Fail { error, .. }) => context.warn(format!(
            "the alert was sent, but updating its text failed: {error}; remove update_alerts if \
             the service does not support it"
        )),
        Ok(()) | Err(Outcome::Delivered) => {}
    }
    Ok(())
}

/// Splits at commas and drops empty items. As in Alertmanager, only the whole string is trimmed,
/// not each item.
fn split(text: &str) -> Vec<&str> {
    text.trim().split(',').filter(|piece| !piece.is_empty()).collect()
}

fn texts(text: &str) -> Vec<String> {
    split(text).into_iter().map(json::text).collect()
}

fn list(body: &mut Object, key: &str, items: Vec<String>) {
    if !items.is_empty() {
        body.raw(key, &json::list(items));
    }
}
