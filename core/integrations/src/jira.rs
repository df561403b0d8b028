//! Jira: keeps one issue for each group of alerts.
//!
//! An attempt makes up to four requests: search for the issue, create or update it, list its
//! transitions, and apply one. The responses so far determine the next request. If Jira refuses
//! optional fields, the second request is repeated without them.

mod field;
mod issue;
mod search_lag;

use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use serde_json::Value as Json;

pub use self::field::JiraText;

use campana_client::{
    FailureReason, HttpConfig, HttpResponse, Outcome, Request,
    outcome::fail,
    redactor::{ERROR_DETAIL_BYTES_MAX, shorten},
    schema::{Any, Context, PromDuration, Url, schema},
    url,
};
use campana_labels::quote::quote;
use campana_yaml::{Abort, Cursor};

use self::issue::Issue;
use crate::{
    constraint::{
        Constraint::{OneLine, OneWord, Required, Utf16},
        Rule,
    },
    destination::Identity,
    fallback_message::{FieldFormat, Markup},
    global::Global,
    json::{self, Object},
    render::Render,
    service::{AttemptContext, NextAction, Service},
};

schema! {
    /// Creates, updates, resolves and reopens one Jira issue per alert group. Credentials go in
    /// `http_config`. `api_url` is required here or in `global`.
    pub struct JiraConfig as "jira_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool = true; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// Base URL of the REST API, such as `https://example.atlassian.net/rest/api/2/`.
        pub api_url: Url => or_global("jira_api_url"),
        /// Jira edition; `auto` detects it from the host name.
        pub api_type: String = "auto".to_string() => one_of(&["auto", "cloud", "datacenter"]),
        /// Key of the project.
        pub project: String => templated().required(),
        /// Issue summary.
        pub summary: JiraText = JiraText::new(r#"{{ template "jira.default.summary" . }}"#)
            => templated(),
        /// Issue description.
        pub description: JiraText =
            JiraText::new(r#"{{ template "jira.default.description" . }}"#) => templated(),
        /// Labels added to the issue.
        pub labels: Vec<String> => templated(),
        /// Name of the issue priority.
        pub priority: String = r#"{{ template "jira.default.priority" . }}"#.to_string()
            => templated(),
        /// Name of the issue type, such as `Bug`.
        pub issue_type: String => templated().required(),
        /// Workflow transition that reopens a resolved issue when its group fires again.
        pub reopen_transition: String,
        /// Workflow transition that resolves the issue when its group resolves.
        pub resolve_transition: String,
        /// Issues with this resolution are never updated or reopened.
        pub wont_fix_resolution: String,
        /// How long after its resolution an issue is reopened instead of creating a new one.
        /// Requires `reopen_transition`.
        pub reopen_duration: PromDuration,
        /// Further issue fields, such as `customfield_10001`. They override the keys above.
        pub fields: BTreeMap<String, Any> => templated(),
    }
}

impl JiraConfig {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        if self.project.is_empty() {
            return Err(at.fail("missing project in jira_config"));
        }
        if self.issue_type.is_empty() {
            return Err(at.fail("missing issue_type in jira_config"));
        }
        match &*self.api_type {
            "auto" | "cloud" | "datacenter" => Ok(()),
            _ => Err(at.fail("unknown api_type on jira_config, must be auto, cloud or datacenter")),
        }
    }

    /// Returns whether this is Jira Cloud, which searches by another endpoint.
    fn is_cloud(&self) -> bool {
        let host = url::host(&self.api_url.0).to_ascii_lowercase();
        match &*self.api_type {
            // Some scoped tokens work only at `api.atlassian.com`.
            "auto" => host.ends_with("atlassian.net") || host == "api.atlassian.com",
            kind => kind == "cloud",
        }
    }

    /// Returns the API URL with `path` appended.
    fn url(&self, path: &str) -> String {
        let (own, query) = match self.api_url.0.split_once('?') {
            Some((own, query)) => (own, format!("?{query}")),
            None => (&*self.api_url.0, String::new()),
        };
        format!("{}/{path}{query}", own.trim_end_matches('/'))
    }

    fn request(&self, method: &'static str, url: String, body: Option<String>) -> Request {
        let mut request = match body {
            Some(body) => Request { method, ..Request::post_json(url, body) },
            None => Request::new(method, url),
        };
        request.user_agent = Some("Go-http-client/1.1");
        // Errors name the issue, whose key is in the path.
        request.has_public_path = true;
        // After a transport error the outcome is unknown, and a retry could create duplicates.
        request.retries_transport = false;
        request.header("Accept-Language", "en")
    }

    /// The first request: searches for the group's issue.
    fn search(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        let mut render = context.render();
        // Render the issue now to find template errors before anything is sent.
        let _ = self.issue(context, &mut render, true, &[]);
        let project = render.destination("project", &self.project);
        render.finish()?;
        let mut jql = String::new();
        if !self.wont_fix_resolution.is_empty() {
            let resolution = quote(&self.wont_fix_resolution);
            jql += &format!("(resolution is EMPTY or resolution != {resolution}) and ");
        }
        let minutes = self.reopen_duration.0.as_secs() / 60;
        if context.is_firing() && !self.reopen_transition.is_empty() && minutes > 0 {
            jql += "(resolutiondate is EMPTY OR resolutiondate >= -";
            jql += &format!("{minutes}m) and ");
        } else {
            jql += "statusCategory != Done and ";
        }
        let project = quote(&project);
        let label = quote(&label(context));
        jql += &format!("project={project} and labels={label} ");
        jql += "order by status ASC,resolutiondate DESC";
        let mut body = Object::new();
        body.raw("fields", r#"["status"]"#).text("jql", &jql).number("maxResults", 2);
        if let Some(id) = search_lag::recent_issue(context).filter(|_| self.is_cloud()) {
            body.raw("reconcileIssues", &json::list([id.to_string()]));
        }
        let url = if self.is_cloud() {
            self.url("search/jql").replacen("/rest/api/2/", "/rest/api/3/", 1)
        } else {
            self.url("search")
        };
        let mut request = self.request("POST", url, Some(body.done()));
        request.prefix = SEARCH_PREFIX.to_string();
        request.reads_answer = true;
        Ok(request.into())
    }

    /// The second request: creates or updates the issue.
    fn write(
        &self,
        context: &AttemptContext<'_>,
        found: Option<&Issue>,
        refused: &[String],
    ) -> Result<NextAction, Outcome> {
        let mut render = context.render();
        let body = self.issue(context, &mut render, found.is_none(), refused);
        render.finish()?;
        let (method, path) = write_target(found);
        let mut request = self.request(method, self.url(&path), Some(body));
        request.prefix = write_prefix(found);
        Ok(request.into())
    }

    /// Returns the optional fields that a response refuses, and logs Jira's reasons. Which fields
    /// and values a project accepts depends on the site, so they cannot be checked in advance.
    fn refused_fields(&self, context: &AttemptContext<'_>, response: &HttpResponse) -> Vec<String> {
        let json = serde_json::from_slice::<Json>(&response.body).unwrap_or_default();
        let errors = json["errors"].as_object().filter(|_| response.status == 400);
        let is_optional = |key: &str| match key {
            // Without its security level, the issue would be visible to more people.
            "project" | "issuetype" | "security" => false,
            "priority" | "description" => true,
            "labels" if !self.labels.is_empty() => true,
            key => self.fields.contains_key(key),
        };
        if !errors.is_some_and(|errors| errors.keys().all(|key| is_optional(key))) {
            return Vec::new();
        }
        let refused = errors.into_iter().flatten().map(|(key, why)| {
            let why =
                shorten(context.hide(why.as_str().unwrap_or_default()), ERROR_DETAIL_BYTES_MAX);
            context.warn(format!("Jira refused the field {key}: {why}; omitted"));
            key.clone()
        });
        refused.collect()
    }

    /// Renders the issue as JSON, without the configured values of the `refused` fields.
    fn issue(
        &self,
        context: &AttemptContext<'_>,
        render: &mut Render<'_>,
        is_new: bool,
        refused: &[String],
    ) -> String {
        let is_wanted = |key: &str| !refused.iter().any(|it| it == key);
        let name = |name: &str| Object::new().text("name", name).done();
        let mut fields: BTreeMap<&str, String> = BTreeMap::new();
        let project = render.text(&self.project);
        fields.insert("project", Object::new().text("key", &project).done());
        fields.insert("issuetype", name(&render.destination("issue_type", &self.issue_type)));
        if is_new || self.summary.is_updated() {
            let form = FieldFormat::line(Markup::Plain, SUMMARY_MAX);
            let summary = render.message("summary", &self.summary.template, &form);
            fields.insert("summary", json::text(&summary));
        }
        let labels = self.labels.iter().map(|label| render.optional("labels", label, NO_LABEL));
        let mut labels: Vec<String> =
            labels.filter(|label| !label.is_empty() && is_wanted("labels")).collect();
        labels.push(label(context));
        labels.sort();
        fields.insert("labels", json::list(labels.iter().map(|label| json::text(label))));
        let priority = render.optional("priority", &self.priority, "");
        if !priority.is_empty() && is_wanted("priority") {
            fields.insert("priority", name(&priority));
        }
        let form = FieldFormat::lines(Markup::Plain, DESCRIPTION_MAX);
        let description = render.message("description", &self.description.template, &form);
        let is_written = is_wanted("description") && (is_new || self.description.is_updated());
        if !description.is_empty() && is_written {
            let json = if self.needs_documents() {
                issue::compact(&description).unwrap_or_else(|| issue::document(&description))
            } else {
                json::text(&description)
            };
            fields.insert("description", json);
        }
        for (key, value) in self.fields.iter().filter(|(key, _)| is_wanted(key)) {
            let mut out = String::new();
            json::write_value(&mut out, &render.structure(value));
            fields.insert(key, out);
        }
        let mut object = Object::new();
        for (key, value) in &fields {
            object.raw(key, value);
        }
        Object::new().raw("fields", &object.done()).done()
    }

    /// Makes an escalation step visible, since an update that changes nothing notifies nobody.
    fn comment_on_step(&self, context: &AttemptContext<'_>, issue: &Issue) -> Request {
        let format = if self.needs_documents() { "text" } else { "jira" };
        let cause =
            format!(r#"{{{{ template "__campana_cause" dict "data" . "format" "{format}" }}}}"#);
        let text = context.render().text(&(cause + " Acknowledge: {{ .AcknowledgeURL }}"));
        let text = if self.needs_documents() { issue::document(&text) } else { json::text(&text) };
        let body = Object::new().raw("body", &text).done();
        self.request("POST", self.url(&format!("{}/comment", issue.path())), Some(body))
    }

    /// Returns whether the API has version 3, which rejects plain text.
    fn needs_documents(&self) -> bool {
        self.api_url.0.split('?').next().unwrap_or_default().trim_end_matches('/').ends_with("/3")
    }

    /// The last two requests: reopens or resolves the issue to match the alerts.
    fn apply_transition(
        &self,
        context: &AttemptContext<'_>,
        issue: &Issue,
        responses: &[HttpResponse],
    ) -> Result<NextAction, Outcome> {
        let transition = match (context.is_firing(), issue.is_done) {
            (true, true) => &*self.reopen_transition,
            (false, false) => &*self.resolve_transition,
            _ => "",
        };
        if transition.is_empty() {
            return Ok(self.delivered(context, issue.id));
        }
        let url = self.url(&format!("{}/transitions", issue.path()));
        let Some(known) = responses.first() else {
            return Ok(Request { reads_answer: true, ..self.request("GET", url, None) }.into());
        };
        require_success(context, known, "")?;
        if let Some(made) = responses.get(1) {
            require_success(context, made, "")?;
            return Ok(self.delivered(context, issue.id));
        }
        let known: Json = serde_json::from_slice(&known.body)
            .map_err(|error| fail(format!("failed to read the issue's transitions: {error}")))?;
        let known = known["transitions"].as_array().into_iter().flatten();
        let id = known
            .into_iter()
            .find(|one| one["name"].as_str() == Some(transition))
            .and_then(|one| one["id"].as_str());
        let Some(id) = id else {
            let key = context.hide(&issue.key);
            return Err(fail(format!("can't find transition {transition} for issue {key}")));
        };
        let body = Object::new().raw("transition", &Object::new().text("id", id).done()).done();
        Ok(self.request("POST", url, Some(body)).into())
    }

    /// Ends an attempt that has written the issue with this ID.
    fn delivered(&self, context: &AttemptContext<'_>, id: Option<i64>) -> NextAction {
        match id.filter(|_| self.is_cloud()) {
            Some(id) => NextAction::Done(Outcome::Delivered, search_lag::remember(context, id)),
            None => Outcome::Delivered.into(),
        }
    }
}

/// Jira's limits for the summary and the description. They also size a fallback message.
const SUMMARY_MAX: usize = 255;
const DESCRIPTION_MAX: usize = 32_767;
/// The label that replaces one whose template failed.
const NO_LABEL: &str = "template-failed";
/// The prefix of errors from the search request.
const SEARCH_PREFIX: &str = "failed to look up existing issues: HTTP request to JIRA API: ";
/// The values of `X-Seraph-LoginReason` for wrong credentials, a locked account, and an account
/// without access.
const FAILED_LOGINS: [&str; 3] =
    ["AUTHENTICATED_FAILED", "AUTHENTICATION_DENIED", "AUTHORISATION_FAILED"];

impl Service for JiraConfig {
    const NAME: &'static str = "jira";

    const PLACEHOLDER: &'static str = "api_url: 'http://x.invalid/', project: x, issue_type: x";

    const CONSTRAINTS: &'static [Rule] = &[
        ("summary", &[OneLine, Required, Utf16(SUMMARY_MAX)]),
        ("description", &[Utf16(DESCRIPTION_MAX)]),
        ("labels", &[OneWord, Utf16(255)]),
    ];
    const PAGES: bool = true;

    fn inherit(&mut self, global: &Global) -> Result<(), String> {
        self.api_url.or_global(&global.jira_api_url, "Jira Cloud")
    }

    fn identify_address(&self, id: &mut Identity<'_>) {
        id.literal(&[&self.api_url.0]);
    }

    fn identify_destination(&self, id: &mut Identity<'_>) {
        id.host_and_path(&self.api_url.0);
        id.literal(&[&self.project]);
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        let Some((search_response, responses)) = context.answers.split_first() else {
            return self.search(context);
        };
        require_success(context, search_response, SEARCH_PREFIX)?;
        let found = Issue::read(&search_response.body)
            .map_err(|error| fail(format!("failed to look up existing issues: {error}")))?;
        if found.is_none() {
            require_login(search_response)?;
            if !context.is_firing() {
                return Ok(Outcome::Delivered.into());
            }
        }
        let refused =
            responses.first().map(|it| self.refused_fields(context, it)).unwrap_or_default();
        let responses = &responses[usize::from(!refused.is_empty())..];
        let Some((write_response, responses)) = responses.split_first() else {
            return self.write(context, found.as_ref(), &refused);
        };
        require_success(context, write_response, &write_prefix(found.as_ref()))?;
        match found {
            None => Ok(self.delivered(context, issue::created_id(&write_response.body))),
            Some(issue) if context.news.is_step() => {
                let Some((comment, responses)) = responses.split_first() else {
                    return Ok(self.comment_on_step(context, &issue).into());
                };
                // The account may lack the permission to comment.
                match require_success(context, comment, "failed to comment on the escalation: ") {
                    Err(Outcome::Fail { error, .. }) => context.warn(error),
                    result => result?,
                }
                self.apply_transition(context, &issue, responses)
            }
            Some(issue) => self.apply_transition(context, &issue, responses),
        }
    }
}

/// Returns the method and path of the second request.
fn write_target(found: Option<&Issue>) -> (&'static str, String) {
    found.map_or(("POST", "issue".to_string()), |issue| ("PUT", issue.path()))
}

fn write_prefix(found: Option<&Issue>) -> String {
    let (method, path) = write_target(found);
    format!("failed to {method} request to {path:?}: ")
}

/// Returns the attempt's outcome as an error unless the response is a success.
fn require_success(
    context: &AttemptContext<'_>,
    response: &HttpResponse,
    prefix: &str,
) -> Result<(), Outcome> {
    match context.judge_body(response, &[]) {
        Outcome::Delivered => Ok(()),
        outcome => Err(outcome.with_prefix(prefix)),
    }
}

/// Fails like status 401 if Jira rejected the credentials of a search. It then searches as an
/// anonymous user, and responds with 200 and no issues.
fn require_login(search_response: &HttpResponse) -> Result<(), Outcome> {
    let headers = search_response.headers.iter();
    let mut reasons = headers
        .filter(|(name, _)| name == "x-seraph-loginreason")
        .flat_map(|(_, value)| value.split(',').map(str::trim));
    let Some(reason) = reasons.find(|reason| FAILED_LOGINS.contains(reason)) else { return Ok(()) };
    let error = format!(
        "{SEARCH_PREFIX}the login failed (X-Seraph-LoginReason: {reason}); check the credentials \
         in http_config, and whether the token has expired"
    );
    Err(Outcome::Fail { error, cause: FailureReason::of_status(401) })
}

/// Returns the label by which the group's issue is found again.
fn label(context: &AttemptContext<'_>) -> String {
    format!("ALERT{{{}}}", context.key_hash())
}
