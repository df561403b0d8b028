//! Finds out whether an integration can render and address a notification, without sending it.

use alloc::{format, string::String};

use campana_client::{
    HttpResponse, Outcome, files::Files, redactor::Redactor, secret::MASK,
    secret_cache::SecretCache, url::Target,
};

use crate::{
    Job, Kind,
    render::{Diagnostics, Role},
    service::{AttemptContext, NextAction},
};

/// The reason why a notification cannot be rendered or addressed.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Unsendable {
    /// The error of the attempt.
    pub error: String,
    /// Whether it calls a template that is not defined, which a missing template file explains.
    pub lacks_template: bool,
}

/// Returns the error with which every attempt of a job fails before it reaches the service, or
/// for lack of a destination. Secrets that are masked or come from files count as valid.
#[doc(hidden)]
pub fn failure(job: &Job) -> Option<Unsendable> {
    let integration = &job.integration;
    let diagnostics = Diagnostics { skips_optional: true, ..Diagnostics::default() };
    // Jira searches first, and renders the issue when the search has found nothing.
    let no_issues = [HttpResponse { status: 200, body: b"{}".into(), ..HttpResponse::default() }];
    let is_jira = matches!(integration.kind, Kind::Jira(_));
    let turn = |answers: &[HttpResponse]| {
        integration.kind.turn(&AttemptContext {
            news: &crate::News::default(),
            job,
            now: job.notification.tick,
            nonce: 0,
            answers,
            token: None,
            memory: &SecretCache::default(),
            files: &Files::made_up(integration.kind.files(), &integration.http),
            redactor: &Redactor::default(),
            diagnostics: &diagnostics,
        })
    };
    let error = error_of(turn(&[])).or_else(|| is_jira.then(|| error_of(turn(&no_issues)))?);
    // The region and credentials of SNS may come from the server's environment.
    let needs_environment = matches!(integration.kind, Kind::Sns(_));
    let is_template = diagnostics.failed.borrow().iter().any(|it| it.role == Role::Needed);
    let lacks_template = diagnostics.lacks_template.get();
    let error = error.filter(|_| !needs_environment || is_template).or_else(|| {
        let field = diagnostics.empty_destination.get()?;
        Some(format!("{field} is empty after templating"))
    })?;
    Some(Unsendable { error, lacks_template })
}

fn error_of(turn: Result<NextAction, Outcome>) -> Option<String> {
    match turn {
        Err(Outcome::Fail { error, .. }) | Ok(NextAction::Done(Outcome::Fail { error, .. }, _)) => {
            Some(error)
        }
        Ok(NextAction::Send(request) | NextAction::SendKeeping(request, _))
            if !request.url.expose().contains(MASK) =>
        {
            Target::parse(request.url.expose()).err().map(String::from)
        }
        _ => None,
    }
}
