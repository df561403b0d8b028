//! Notifications that a simulated integration accepts and the real one could not send.

use alloc::{boxed::Box, string::String};

pub use campana_integrations::dry_run::Unsendable;

use campana_client::{SessionInput, outcome::fail};
use campana_config::Config;
use campana_dispatch::delivery::{StepDone, StepWork};
use campana_integrations::{Job, Step, dry_run};

use crate::engine::WorkResult;

/// Returns why the integration of `real` could not render or address the notification that `work`
/// begins. `real` is the configuration before its integrations were
/// [replaced](super::replace_integrations).
pub fn error(real: &Config, work: &StepWork) -> Option<Unsendable> {
    if !matches!(work.fed, SessionInput::Start) {
        return None;
    }
    let simulated = &work.job.integration;
    let mut integrations = real.receiver(&work.job.notification.receiver)?.integrations.iter();
    let integration =
        integrations.find(|it| it.name == simulated.name && it.index == simulated.index)?.clone();
    dry_run::failure(&Job { integration, ..(*work.job).clone() })
}

/// Ends an attempt with a permanent failure instead of running its step.
pub fn fail_attempt(work: StepWork, error: String) -> WorkResult {
    WorkResult::Step(Box::new(StepDone { attempt: work.attempt, step: Step::Done(fail(error)) }))
}
