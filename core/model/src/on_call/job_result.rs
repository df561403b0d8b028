//! The one judge of what a request to a heartbeat reports in its path, query and body.

pub(super) mod output;
mod query;
mod statement;
mod texts;

use alloc::{format, string::String, sync::Arc, vec::Vec};

use campana_base::url;

pub use self::{
    query::{ListedValues, Query, decode_pair},
    statement::{Claim, Statement, Statements, is_exit_field, is_quotable, is_result_field},
    texts::ResultTexts,
};

use campana_labels::Labels;

/// Maximum bytes of a body in which `success_text` and `failure_text` are searched.
pub const REPORT_BODY_MAX: usize = 16 << 20;

/// A request to a heartbeat. Only the heartbeat's settings can say what it reports.
#[derive(Clone, Debug)]
pub struct JobReport {
    /// The name of the heartbeat.
    pub name: Arc<str>,
    /// The last segment of the path, if it follows the name.
    pub path: Option<Statement>,
    /// The query as it was sent, because an encoded slash is not a separator.
    pub query: String,
    /// `None` for a beat that is not an HTTP request, as in a configuration test. Such a beat
    /// needs no `success_text`.
    pub body: Option<Body>,
}

/// The body of a report, and its fields.
#[derive(Clone, Debug, Default)]
pub struct Body {
    /// The body, or what is left of it.
    pub bytes: Arc<[u8]>,
    /// Whether no part is missing.
    pub is_whole: bool,
    /// The strongest statements among the body's fields.
    pub statements: Statements,
    /// Whether it is a JSON object or list with content.
    pub is_json: bool,
    /// The alert group or monitor that the sender's format names.
    pub sender: Labels,
}

/// What a request means for a heartbeat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The request counts as a beat.
    Beat,
    /// The request reports that the job has failed.
    Failure(Failure),
    /// The request is neither a beat nor a failure, such as the start of a job.
    Nothing,
}

/// What a report that has raised an alert says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// Why it has raised the alert.
    pub reason: FailureReason,
    /// The end of its body; empty without `include_output`.
    pub output: Arc<str>,
}

/// Why a report has raised an alert. It never has the output of the job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FailureReason {
    /// The exit status or word; empty in the records of versions that did not keep it.
    Reported(Arc<str>),
    /// What was ambiguous, and how to write it.
    Unreadable(Arc<str>),
}

impl From<FailureReason> for Failure {
    fn from(reason: FailureReason) -> Self {
        Self { reason, output: Arc::default() }
    }
}

impl JobReport {
    /// Returns the report of a beat that is not an HTTP request. Its labels are its fields.
    pub fn of_labels(name: Arc<str>, labels: &Labels) -> Self {
        let encode =
            |(name, value)| format!("{}={}", url::escape_query(name), url::escape_query(value));
        let query = Vec::from_iter(labels.iter().map(encode)).join("&");
        Self { name, path: None, query, body: None }
    }

    /// Sets the result in the path.
    pub fn with_path(self, segment: &str) -> Self {
        Self { path: Some(Statement::of_segment(segment)), ..self }
    }

    /// Splits the query. A sender that puts its result into the path appends none.
    pub(crate) fn read_query(&self, listed: &ListedValues) -> Query {
        Query::read(&self.query, listed, self.path.is_none())
    }

    /// Judges the request for a heartbeat with these `texts`.
    pub(crate) fn outcome(&self, query: &Query, texts: &ResultTexts, is_switch: bool) -> Outcome {
        self.judge(query, texts, is_switch).unwrap_or_else(|reason| {
            Outcome::Failure(FailureReason::Unreadable(reason.into()).into())
        })
    }

    /// Returns the outcome, or why the report is unreadable.
    fn judge(
        &self,
        query: &Query,
        texts: &ResultTexts,
        is_switch: bool,
    ) -> Result<Outcome, String> {
        let body = match &self.body {
            Some(Body { is_whole: false, .. }) if !texts.is_empty() => {
                return Err(format!(
                    "the body is incomplete or above {} MiB, so it cannot be searched for \
                     success_text and failure_text; send less output, and only after the job",
                    REPORT_BODY_MAX >> 20
                ));
            }
            body => body.as_ref(),
        };
        let found = texts.find(&self.query, body.map(|body| &*body.bytes));
        let mut fields = query.statements.clone();
        if let Some(body) = body {
            fields.extend(&body.statements);
        }
        let stated = self.path.as_ref().or(fields.deciding());
        let claim = stated.map(|statement| statement.claim);
        let failure =
            |result: &str| Ok(Outcome::Failure(FailureReason::Reported(result.into()).into()));
        let is_beat = match (stated, found.failure) {
            (Some(Statement { claim: Claim::Failure, text }), _) => return failure(text),
            (_, Some(text)) if claim != Some(Claim::Start) => {
                return failure(&format!("the text {text}"));
            }
            (Some(Statement { claim: Claim::Firing, text }), _) if is_switch => {
                return failure(text);
            }
            _ => match claim {
                // With regular beats, a firing webhook is that of a watchdog rule.
                Some(Claim::Success | Claim::Firing) => true,
                Some(Claim::Resolved) => is_switch || found.has_success,
                Some(Claim::Log | Claim::Start | Claim::Failure) => false,
                Some(Claim::Notice | Claim::Unknown) | None => {
                    self.check_unstated(query, &fields, texts)?;
                    claim != Some(Claim::Notice) || found.has_success
                }
            },
        };
        // If a program changes its format, the timeout has to show that.
        let lacks_success_text = !texts.success.is_empty() && body.is_some() && !found.has_success;
        Ok(if is_beat && !lacks_success_text { Outcome::Beat } else { Outcome::Nothing })
    }

    /// Checks that a request which states no result cannot be a failure in an unknown form.
    fn check_unstated(
        &self,
        query: &Query,
        fields: &Statements,
        texts: &ResultTexts,
    ) -> Result<(), String> {
        let url = format!("/api/v2/heartbeats/{}", self.name);
        if let Some(Statement { text, .. }) = &self.path {
            return Err(format!(
                "{text} in the path is not a known result; write an exit status, success, fail, \
                 start or log, as in {url}/0"
            ));
        }
        if let Some((label, status)) = &query.ambiguous {
            return Err(format!(
                "the /{status} at the end of {label} can be a result or a part of the value; put \
                 a result into the path, as in {url}/{status}, or write the slash as %2F"
            ));
        }
        let fix = format!(
            "put the exit status into the path, as in {url}/0, or set success_text and failure_text"
        );
        match fields.deciding() {
            // The texts cannot replace a field that has silenced all others.
            Some(Statement { claim: Claim::Unknown, text })
                if texts.is_empty() || fields.has_service_result() =>
            {
                Err(format!("{text} is not a known result; write success or fail, {fix}"))
            }
            None if texts.is_empty() && self.body.as_ref().is_some_and(|body| body.is_json) => {
                Err(format!(
                    "the JSON body has no result at its top level; add \"status\": \"success\" or \
                     \"fail\", {fix}"
                ))
            }
            _ => Ok(()),
        }
    }
}
