//! Renders the templates of a notification with its data, and collects the errors.
//!
//! A failing template must not block a notification if that can be avoided. The caller therefore
//! chooses the method by the field's role: [`Render::message`] for human-readable fields,
//! [`Render::optional`] for optional ones, and [`Render::text`] or [`Render::structure`] for
//! required fields that the service interprets, such as a URL, a key or a payload.
//!
//! During an attempt, the first two also repair values that the service would refuse.

mod answers;
#[cfg(test)]
mod answers_tests;
mod old_pages;
pub(super) mod samples;
mod shorten;
mod summary;

use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::cell::{Cell, OnceCell, RefCell};

use campana_base::time::Timestamp;
use campana_client::{
    FailureReason, Outcome,
    outcome::fail,
    schema::{Any, NotFinite, retype},
};
use campana_labels::{Labels, job_output::without_output};
use campana_template::{Env, ExecError, Kv, Set, Text, Time, Value};
use serde_json::Value as Json;

use self::samples::{Samples, Syntax};
use crate::{
    News, NotificationAlert,
    constraint::{self, Constraint, Repair, Rule},
    data::{Data, status},
    fallback_message::{self, FieldFormat, Markup},
};

/// The role of a field in a notification, which decides what happens if its template fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Human-readable: the fallback message replaces it.
    Told,
    /// Optional: it is omitted, or a harmless default replaces it.
    Beside,
    /// Required: the service interprets it and it cannot be guessed, so nothing is sent.
    Needed,
}

/// A field whose template failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TemplateFailure {
    /// The setting, as `title` or `fields[0].value`; empty when it is not known.
    pub field: String,
    /// Why it fails.
    pub error: String,
}

/// The diagnostics collected while an integration builds a request.
#[derive(Debug, Default)]
pub(super) struct Diagnostics {
    /// The templates that failed.
    pub(super) failed: RefCell<Vec<FailedTemplate>>,
    /// All rendered templates; collected only for a sample render.
    pub(super) rendered: Option<RefCell<Vec<RenderedTemplate>>>,
    /// The results of earlier sample renders, if this is one.
    pub(super) samples: Option<Samples>,
    /// Warnings for the operator.
    pub(super) warnings: RefCell<Vec<String>>,
    /// Those among the warnings that name recipients who do not get the notification.
    pub(super) unreached: RefCell<Vec<String>>,
    /// Whether only templates that can fail the notification are rendered, to save time.
    pub(super) skips_optional: bool,
    /// Whether a required field failed because it calls a template that is not defined.
    pub(super) lacks_template: Cell<bool>,
    /// The first destination that rendered empty; collected only with `skips_optional`.
    pub(super) empty_destination: OnceCell<&'static str>,
    /// The optional parts that the service has rejected in this attempt.
    pub(super) rejected: Vec<&'static str>,
    /// Whether the message had one of them.
    pub(super) has_dropped: Cell<bool>,
}

impl Diagnostics {
    /// Returns whether a part of the message has to be omitted, and records it if so.
    pub(super) fn drops(&self, part: &str) -> bool {
        let is_rejected = self.rejected.contains(&part);
        if is_rejected {
            self.has_dropped.set(true);
            self.add_warning(format!("the service rejected the message; sent it without {part}"));
        }
        is_rejected
    }

    /// Adds a warning for the operator, unless it is a duplicate.
    pub(super) fn add_warning(&self, text: String) {
        let mut warnings = self.warnings.borrow_mut();
        if !warnings.contains(&text) {
            warnings.push(text);
        }
    }

    /// Adds a warning about recipients who do not get the notification, although others do.
    pub(super) fn add_unreached(&self, text: String) {
        self.unreached.borrow_mut().push(text.clone());
        self.add_warning(text);
    }
}

/// A template that failed, with the role of its field.
#[derive(Clone, Debug)]
pub(super) struct FailedTemplate {
    pub(super) role: Role,
    /// The template; empty if it is one of several in a structure.
    pub(super) template: String,
    pub(super) broken: TemplateFailure,
}

/// A template that was rendered, with the role of its field.
#[derive(Clone, Debug)]
pub(super) struct RenderedTemplate {
    pub(super) role: Role,
    pub(super) template: String,
    pub(super) is_html: bool,
}

/// Renders templates with a notification's data. After the first error in a required field, every
/// result is empty, and [`finish`](Self::finish) returns that error.
pub struct Render<'a> {
    /// The data.
    pub data: Data<'a>,
    /// The data as a template value. Built lazily, since many integrations render no template.
    value: OnceCell<Value>,
    set: &'a Set,
    news: Option<&'a News>,
    /// The time of the notification, for its links.
    tick: Option<Timestamp>,
    /// `set` with the news, if there is any. Built lazily too.
    set_with_news: OnceCell<Option<Set>>,
    env: Env<'a>,
    error: Option<String>,
    diagnostics: Option<&'a Diagnostics>,
    rules: &'static [Rule],
    /// The non-blank fields on which a constraint of another field depends.
    filled: Vec<&'static str>,
    /// Whether a fallback message in Markdown is escaped with character references.
    uses_references: bool,
}

impl<'a> Render<'a> {
    /// Prepares the data for templates.
    pub fn new(data: Data<'a>, set: &'a Set, now: Timestamp) -> Self {
        let env = Env { now, ..Env::default() };
        let (value, filled) = (OnceCell::new(), Vec::new());
        let (error, diagnostics) = (None, None);
        Self {
            data,
            value,
            set,
            news: None,
            tick: None,
            set_with_news: OnceCell::new(),
            env,
            error,
            diagnostics,
            rules: &[],
            filled,
            uses_references: false,
        }
    }

    /// Escapes fallback messages in Markdown as `markdownEscape` does, for services that do not
    /// know backslash escapes.
    #[must_use]
    pub(super) fn with_character_references(mut self) -> Self {
        self.uses_references = true;
        self
    }

    /// Gives templates the changes that the notification reports.
    #[must_use]
    pub(super) fn with_news(mut self, news: &'a News, tick: Timestamp) -> Self {
        self.data.past_period = news.past_period.as_deref();
        (self.news, self.tick) = (Some(news), Some(tick));
        self
    }

    /// Records failures and warnings in `diagnostics`.
    #[must_use]
    pub(super) fn with_diagnostics(mut self, diagnostics: &'a Diagnostics) -> Self {
        self.diagnostics = Some(diagnostics);
        self
    }

    /// Applies the constraints of an integration to the fields that are rendered from now on.
    #[must_use]
    pub(super) fn constrained(mut self, rules: &'static [Rule]) -> Self {
        self.rules = rules;
        self
    }

    /// Hides the output of jobs from the templates that are rendered from now on.
    pub(super) fn omit_job_output(&mut self) {
        self.data.omits_job_output = true;
        self.value.take();
    }

    /// Renders a human-readable field. If its template fails, returns the fallback message.
    pub fn message(&mut self, field: &str, template: &str, form: &FieldFormat) -> String {
        let text = self.render(Role::Told, field, template, form.is_html());
        let text = match text {
            Ok(text) if self.lacks_text_of_old_pages(template, form, &text) => {
                fallback(&self.ranked(), None, form, self.uses_references)
            }
            Ok(text) => self.fit_constraints(field, template, form, text),
            Err(error) => {
                fallback(&self.ranked(), Some((field, &error.brief())), form, self.uses_references)
            }
        };
        self.repair_message(field, text, form)
    }

    /// Applies the constraints of a field whose substitute is the fallback message.
    pub(super) fn repair_message(
        &mut self,
        field: &str,
        text: String,
        form: &FieldFormat,
    ) -> String {
        let uses_references = self.uses_references;
        self.apply(field, text, &|data| {
            // A template that was written for one group has not failed on a summary of old pages.
            let failure = data.past_period.is_none().then_some((field, "empty result"));
            let message = fallback(data, failure, form, uses_references);
            (message, "sent the fallback message".into())
        })
    }

    /// Applies the constraints of a field whose substitute is `default`.
    pub(super) fn repair(&mut self, field: &str, text: String, default: &str) -> String {
        if !text.is_empty() && self.diagnostics.is_some_and(|it| it.drops(field)) {
            return String::new();
        }
        self.apply(field, text, &|_| (default.into(), sent_instead(default)))
    }

    /// Applies the constraints of a field that is a map. A truncated value keeps its answers.
    pub(super) fn repair_map(&self, field: &str, map: &mut BTreeMap<String, String>) {
        let with_answers = map.iter().filter(|(_, value)| self.answers_in(value).is_some());
        let originals =
            Vec::from_iter(with_answers.map(|(key, value)| (key.clone(), value.clone())));
        for constraint in self.constraints(field) {
            if constraint.repair_map(map) {
                self.warn(constraint.warning(field, "", "truncated"));
            }
        }
        for (key, original) in originals {
            let Some(value) = map.get_mut(&key) else { continue };
            let room = value.chars().count();
            if let Some(cut) =
                self.cut_with_answers(&original, &|text| text.chars().count() <= room)
            {
                *value = cut;
            }
        }
    }

    /// Logs a repair that concerns more than one field.
    pub(super) fn warn(&self, text: impl Into<String>) {
        if let Some(diagnostics) = self.diagnostics.filter(|_| self.error.is_none()) {
            diagnostics.add_warning(text.into());
        }
    }

    /// Renders a human-readable structure, like [`structure`](Self::structure). If a template in it
    /// fails, returns the fallback message.
    pub fn message_structure(&mut self, field: &str, any: &Any, form: &FieldFormat) -> Json {
        let json = self.render_structure(Role::Told, field, any);
        json.unwrap_or_else(|error| {
            Json::String(fallback_message::write(&self.ranked(), field, &error.brief(), form))
        })
    }

    /// Returns the fallback message for a human-readable field that cannot be sent for a reason
    /// other than a template error.
    pub fn replace(&mut self, field: &str, why: &str, form: &FieldFormat) -> String {
        self.fail(Role::Told, field, "", why.into());
        fallback_message::write(&self.ranked(), field, why, form)
    }

    /// Renders an optional field, such as a colour or an image. If its template fails, returns
    /// `instead`.
    pub fn optional(&mut self, field: &str, template: &str, instead: &str) -> String {
        let text = self.render(Role::Beside, field, template, false);
        let text = self.urgency_of_old_pages(field, template).map_or(text, Ok);
        self.repair(field, text.unwrap_or_else(|_| instead.into()), instead)
    }

    /// Renders a required field.
    pub fn text(&mut self, template: &str) -> String {
        self.render(Role::Needed, "", template, false).unwrap_or_default()
    }

    /// Renders a required field without which the notification reaches nobody. An empty result
    /// fails a dry run. A real attempt leaves the decision to the service.
    pub(super) fn destination(&mut self, field: &'static str, template: &str) -> String {
        let text = self.text(template);
        self.check_destination(field, || !template.is_empty() && names_nobody(&text));
        text
    }

    /// As [`destination`](Self::destination), for the channel of an incoming webhook. An empty one
    /// selects the webhook's own channel, but a lone `#` does not.
    pub(super) fn webhook_channel(&mut self, template: &str) -> String {
        let text = self.text(template);
        self.check_destination("channel", || !text.trim().is_empty() && names_nobody(&text));
        text
    }

    /// Fails a dry run if a destination is empty.
    pub(super) fn check_destination(&self, field: &'static str, is_empty: impl FnOnce() -> bool) {
        if let Some(diagnostics) = self.diagnostics.filter(|it| it.skips_optional && is_empty()) {
            diagnostics.empty_destination.get_or_init(|| field);
        }
    }

    /// Renders a required field as HTML.
    pub fn html(&mut self, template: &str) -> String {
        self.render(Role::Needed, "", template, true).unwrap_or_default()
    }

    /// Renders a required structure. Every string and key in it is a template, and a rendered
    /// string that parses as another YAML type is converted to that type.
    pub fn structure(&mut self, any: &Any) -> Json {
        self.render_structure(Role::Needed, "", any).unwrap_or_default()
    }

    /// Renders the values of a map as required fields. The keys are unchanged.
    pub fn texts(&mut self, map: &BTreeMap<String, String>) -> BTreeMap<String, String> {
        map.iter().map(|(key, value)| (key.clone(), self.text(value))).collect()
    }

    /// Returns the first error in a required field, if any.
    pub fn error(&self) -> Option<&str> {
        self.error.as_deref()
    }

    /// Ends the rendering.
    ///
    /// # Errors
    /// A permanent failure of the attempt, if the template of a required field failed.
    pub fn finish(&self) -> Result<(), Outcome> {
        match &self.error {
            Some(error) => Err(fail(format!("failed to template: {error}"))
                .with_cause(FailureReason::TemplateError)),
            None => Ok(()),
        }
    }

    fn constraints(&self, field: &str) -> &'static [Constraint] {
        self.rules.iter().find(|(name, _)| *name == field).map_or(&[], |(_, it)| it)
    }

    /// Applies a field's constraints. `substitute` returns a value and a description of the repair.
    fn apply(
        &mut self,
        field: &str,
        mut text: String,
        substitute: &dyn Fn(&Data<'_>) -> (String, String),
    ) -> String {
        for constraint in self.constraints(field) {
            let (repaired, how) = match constraint.check(&text, &self.filled) {
                None => continue,
                Some(Repair::Value(value, how)) => (value, how.into()),
                Some(Repair::Choice(value)) => (value.clone(), sent_instead(&value)),
                Some(Repair::Substitute) => substitute(&self.ranked()),
            };
            self.warn(constraint.warning(field, &text, &how));
            text = repaired;
        }
        if !text.trim().is_empty() {
            self.filled.extend(constraint::dependency(self.rules, field));
        }
        text
    }

    fn set(&self) -> &Set {
        let own = self
            .set_with_news
            .get_or_init(|| self.news.map(|_| self.set.with_changes(self.changes(&self.data))));
        own.as_ref().unwrap_or(self.set)
    }

    fn changes(&self, data: &Data<'_>) -> campana_template::Changes {
        let news = self.news.filter(|it| **it != News::default());
        let mut changes = news.map(|it| it.for_templates(data)).unwrap_or_default();
        changes.tick = self.tick;
        changes
    }

    fn value(&self) -> &Value {
        self.value.get_or_init(|| Value::Data(Arc::new(template_data(&self.data))))
    }

    /// Renders a field. After an error in a required field, nothing more is rendered.
    fn render(
        &mut self,
        role: Role,
        field: &str,
        template: &str,
        is_html: bool,
    ) -> Result<String, ExecError> {
        self.record_rendered(role, template, is_html);
        if template.is_empty() || self.error.is_some() {
            return Ok(String::new());
        }
        if role != Role::Needed
            && self.diagnostics.is_some_and(|diagnostics| diagnostics.skips_optional)
        {
            return Ok("-".into());
        }
        if !is_html && !template.contains("{{") {
            return Ok(template.into());
        }
        let render = || match is_html {
            true => self.set().render_html(template, self.value(), &self.env),
            false => self.set().render(template, self.value(), &self.env),
        };
        let text = match self.samples() {
            None => render(),
            Some(samples) => self.sample_text(samples, role, (template, is_html), render),
        };
        text.inspect_err(|error| {
            if error.is_limit() {
                // Several runaway templates together must not use up the notification's time.
                self.env.limits.steps /= 10;
            }
            self.fail_template(role, field, template, error);
        })
    }

    fn render_structure(
        &mut self,
        role: Role,
        field: &str,
        any: &Any,
    ) -> Result<Json, StructureError> {
        let json = any.to_json().map_err(StructureError::NotJson);
        if let Ok(json) = &json {
            self.record_structure(role, json);
        }
        if self.error.is_some() {
            return Ok(Json::Null);
        }
        let json = json.and_then(|json| {
            let render = || render_json(&json, self.set(), self.value(), &self.env);
            match self.samples() {
                None => render(),
                Some(it) => {
                    self.sample(it, (Syntax::Structure, &json.to_string()), || json.clone(), render)
                }
            }
        });
        json.inspect_err(|error| match error {
            StructureError::Template(error) => self.fail_template(role, field, "", error),
            StructureError::NotJson(error) => self.fail(role, field, "", error.to_string()),
        })
    }

    fn fail_template(&mut self, role: Role, field: &str, template: &str, error: &ExecError) {
        if let Some(diagnostics) = self.diagnostics.filter(|_| role == Role::Needed) {
            diagnostics.lacks_template.set(error.is_undefined_template());
        }
        self.fail(role, field, template, error.to_string());
    }

    fn fail(&mut self, role: Role, field: &str, template: &str, error: String) {
        if let Some(diagnostics) = self.diagnostics {
            let broken = TemplateFailure { field: field.into(), error: error.clone() };
            let failed = FailedTemplate { role, template: template.into(), broken };
            diagnostics.failed.borrow_mut().push(failed);
        }
        if role == Role::Needed {
            self.error = Some(error);
        }
    }

    fn record_rendered(&self, role: Role, template: &str, is_html: bool) {
        if let Some(rendered) =
            self.diagnostics.and_then(|diagnostics| diagnostics.rendered.as_ref())
            && template.contains("{{")
        {
            rendered.borrow_mut().push(RenderedTemplate {
                role,
                template: template.into(),
                is_html,
            });
        }
    }

    fn record_structure(&self, role: Role, json: &Json) {
        if self.diagnostics.is_none_or(|diagnostics| diagnostics.rendered.is_none()) {
            return;
        }
        match json {
            Json::String(text) => self.record_rendered(role, text, false),
            Json::Array(items) => items.iter().for_each(|item| self.record_structure(role, item)),
            Json::Object(entries) => {
                for (key, item) in entries {
                    self.record_rendered(role, key, false);
                    self.record_structure(role, item);
                }
            }
            _ => {}
        }
    }
}

/// Returns whether a rendered destination has only the prefixes and separators of names.
pub(super) fn names_nobody(text: &str) -> bool {
    let name = text.trim_matches(|c: char| c.is_whitespace() || "#@!+,|".contains(c));
    matches!(name, "" | "<no value>")
}

fn fallback(
    data: &Data<'_>,
    failure: Option<(&str, &str)>,
    form: &FieldFormat,
    uses_references: bool,
) -> String {
    if !uses_references || form.markup != Markup::Markdown {
        return fallback_message::compose(data, failure, form);
    }
    let plain = FieldFormat { markup: Markup::Plain, ..*form };
    let text = fallback_message::compose(data, failure, &plain);
    // Each line starts with campana's own text, whose list markers have to stay.
    let escape = |line: &str| match line.strip_prefix("- ") {
        Some(item) => format!("- {}", campana_template::escape_markdown(item)),
        None => campana_template::escape_markdown(line),
    };
    text.lines().map(escape).collect::<Vec<_>>().join("\n")
}

fn sent_instead(value: &str) -> String {
    if value.is_empty() { "omitted".into() } else { format!("sent {value:?}") }
}

/// Renders every string in a structure and parses the result as YAML, since that is how users write
/// numbers and lists.
///
/// # Errors
/// A template failed, or a result is not valid YAML.
pub fn structure(json: &Json, set: &Set, data: &Value, env: &Env<'_>) -> Result<Json, String> {
    render_json(json, set, data, env).map_err(|error| error.to_string())
}

/// The reason why a structure cannot be rendered.
#[derive(Debug, thiserror::Error)]
enum StructureError {
    #[error(transparent)]
    Template(ExecError),
    /// A YAML value has no JSON form.
    #[error(transparent)]
    NotJson(NotFinite),
}

impl StructureError {
    fn brief(&self) -> String {
        match self {
            Self::Template(error) => error.brief(),
            Self::NotJson(error) => error.brief(),
        }
    }
}

/// As [`structure`], with a typed error.
fn render_json(
    json: &Json,
    set: &Set,
    data: &Value,
    env: &Env<'_>,
) -> Result<Json, StructureError> {
    let error = RefCell::new(None);
    let retype = |text: &str| {
        retype(text).unwrap_or_else(|why| {
            error.borrow_mut().get_or_insert(why);
            None
        })
    };
    let rendered = set.render_structure(json, data, env, &retype);
    match (rendered, error.take()) {
        (Ok(_), Some(why)) => Err(StructureError::NotJson(why)),
        (rendered, _) => rendered.map_err(StructureError::Template),
    }
}

/// Returns the data as templates see it.
pub fn template_data(data: &Data<'_>) -> campana_template::Data {
    let statuses = [false, true].map(|resolved| Text::from(status(resolved)));
    let none = campana_template::Alert::default();
    let reduce = |labels: &Labels, annotations: &Labels| {
        data.omits_job_output.then(|| without_output(labels, annotations)).flatten()
    };
    let mut alerts: Vec<Arc<campana_template::Alert>> = Vec::with_capacity(data.alerts.len());
    for NotificationAlert { alert, fingerprint, resolved, .. } in &data.alerts {
        let previous = alerts.last().map_or(&none, Arc::as_ref);
        let reduced = reduce(&alert.labels, &alert.annotations);
        alerts.push(Arc::new(campana_template::Alert {
            status: statuses[usize::from(*resolved)].clone(),
            labels: Kv::of_labels(&alert.labels, &previous.labels),
            annotations: Kv::of_labels(
                reduced.as_ref().unwrap_or(&alert.annotations),
                &previous.annotations,
            ),
            starts_at: Time::from(alert.starts_at),
            ends_at: Time::from(alert.ends_at),
            generator_url: alert.generator_url.clone(),
            fingerprint: str::from_utf8(&fingerprint.digits()).expect("digits are ASCII").into(),
        }));
    }
    let last = alerts.last().map_or(&none, Arc::as_ref);
    let reduced = reduce(&data.common_labels, &data.common_annotations);
    campana_template::Data {
        receiver: data.receiver.as_str().into(),
        status: statuses[usize::from(!data.firing)].clone(),
        notification_reason: data.reason.as_str().into(),
        group_labels: Kv::of_labels(data.group_labels, &last.labels),
        common_labels: Kv::of_labels(&data.common_labels, &last.labels),
        common_annotations: Kv::of_labels(
            reduced.as_ref().unwrap_or(&data.common_annotations),
            &last.annotations,
        ),
        route_labels: Kv::of_labels(data.route_labels, &Kv::default()),
        external_url: data.external_url.into(),
        group_key: data.group_key.into(),
        aggregation: data.aggregation.map_or_else(Text::default, |id| format!("{id:016x}").into()),
        alerts: Some(alerts.into()),
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use campana_client::HttpConfig;

    use super::*;
    use crate::{
        Kind,
        fixture::{firing, job},
        webhook::WebhookConfig,
    };

    #[test]
    fn runaway_templates_leave_time_for_the_others() {
        let kind = Kind::Webhook(WebhookConfig::default().into());
        let job = job(vec![firing("Down")], kind, HttpConfig::default());
        let mut render = Render::new(Data::new(&job), &job.templates, Timestamp::EPOCH);
        render.env.limits.steps = 5000;
        let form = FieldFormat::line(Markup::Plain, 500);
        let mut title = |template: &str| render.message("title", template, &form);
        let long = "{{ range 9999 }}x{{ end }}";
        assert!(title("{{ .Nope }}").contains("can't evaluate field Nope"));
        assert!(title(long).contains("exceeded 5000 steps"));
        assert!(title(long).contains("exceeded 500 steps"));
        assert!(title(long).contains("exceeded 50 steps"));
        assert_eq!(title("{{ .Status }}"), "firing");
    }

    #[test]
    fn the_key_and_the_aggregation_of_the_group_are_fields_but_not_in_json() {
        let kind = Kind::Webhook(WebhookConfig::default().into());
        let mut job = job(vec![firing("Down")], kind, HttpConfig::default());
        Arc::make_mut(&mut job.notification).aggregation = Some(0xabc);
        let mut render = Render::new(Data::new(&job), &job.templates, Timestamp::EPOCH);
        let template = "{{ .GroupKey }} {{ .Aggregation }}";
        assert_eq!(render.text(template), "{}:{} 0000000000000abc");
        assert_eq!(job.templates.static_errors(template, false, render.value()), []);
        let json = render.text("{{ toJson . }}");
        assert!(json.ends_with(r#""externalURL":"http://am.example:9093"}"#), "{json}");
        assert!(!json.contains("groupKey") && !json.contains("aggregation"), "{json}");
    }
}
