//! Finds out whether an integration's secret files let an attempt make its first request.

use alloc::{format, string::String, sync::Arc, vec::Vec};

use campana_base::text;
use campana_client::{Outcome, files::Files};
use campana_template::Set;

use crate::{
    Integration, Job,
    attempt::{Attempt, SessionInput, Step},
    sample_render,
};

/// The content of a file, or the error from reading it.
pub type Content = Result<Vec<u8>, String>;

/// What stands for the content of an empty file, to see whether that makes the difference.
const PLACEHOLDER: &[u8] = b"http://localhost/";

/// Returns the secret files that each attempt of an integration reads.
pub fn files(integration: &Integration) -> Files {
    Files::new(integration.kind.files(), &integration.http)
}

/// Returns why every attempt of an integration would fail without a request, if a missing or empty
/// file is the cause. `read` returns `None` for a file that only an attempt may read.
pub fn failure(
    receiver: &Arc<str>,
    integration: &Arc<Integration>,
    templates: &Set,
    read: &mut dyn FnMut(&str) -> Option<Content>,
) -> Option<String> {
    let (mut files, mut empty) = (files(integration), Vec::new());
    while let Some(path) = files.missing() {
        let content = read(&path).unwrap_or_else(|| Ok(PLACEHOLDER.into()));
        empty.extend(is_empty(&content).then_some(path));
        if let Err(outcome) = files.put(content) {
            return error_of(outcome);
        }
    }
    let first_empty = empty.first()?;
    // Some secrets are optional, and for others only the service can tell.
    let job = sample_render::job(receiver, integration, templates, [false, false]);
    let as_they_are = first_error(&job, |path| files.find(path).unwrap_or_default().into())?;
    let if_filled = first_error(&job, |path| match files.find(path) {
        Some("") => PLACEHOLDER.into(),
        content => content.unwrap_or_default().into(),
    });
    (if_filled.as_ref() != Some(&as_they_are))
        .then(|| format!("{first_empty} is empty: {as_they_are}"))
}

fn is_empty(content: &Content) -> bool {
    content.as_ref().is_ok_and(|bytes| text::decode(bytes).is_ok_and(|text| text.trim().is_empty()))
}

/// Runs an attempt up to its first request, which is not sent. Returns its error if it ends before.
fn first_error(job: &Job, content: impl Fn(&str) -> Vec<u8>) -> Option<String> {
    let mut attempt = Attempt::new(job.notification.tick, 0, Arc::default());
    let mut input = SessionInput::Start;
    // An attempt reads each of its files once.
    loop {
        match attempt.step(job, input) {
            Step::Read(path) => input = SessionInput::File(Ok(content(&path))),
            Step::Done(outcome) => return error_of(outcome),
            Step::Print(_) | Step::Mail(_) | Step::Send(_) => return None,
        }
    }
}

fn error_of(outcome: Outcome) -> Option<String> {
    match outcome {
        Outcome::Retry { error, .. } | Outcome::Fail { error, .. } => Some(error),
        _ => None,
    }
}
