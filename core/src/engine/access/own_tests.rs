//! The limits of a receiver test whose actor is not an admin.

use alloc::vec::Vec;

use campana_config::{
    Config,
    access::{Actor, Permission, ScopeError},
};
use campana_labels::quote::quote;
use campana_snapshot::request::{IntegrationTestResult, ReceiverTest};

/// Checks that an actor is an admin, or sends the standard test alert to a receiver of their own.
/// Such a test is then rate-limited.
pub(super) fn admit(
    actor: &Actor,
    test: &mut ReceiverTest,
    config: &Config,
) -> Result<(), ScopeError> {
    if actor.may(Permission::Admin) {
        return Ok(());
    }
    if !actor.may(Permission::Acknowledge) {
        return Err(ScopeError::NoPermission(actor.lacks(Permission::Admin)));
    }
    let own = Vec::from_iter(actor.user().into_iter().flat_map(|user| config.own_receivers(user)));
    if own.iter().all(|name| ***name != *test.receiver) {
        return Err(ScopeError::OthersReceiver(own.into_iter().map(|name| quote(name)).collect()));
    }
    test.is_rate_limited = true;
    // A template can take the recipient from a label.
    test.labels.is_empty().ok_or(ScopeError::TestLabels)
}

/// Masks what a reader may not see in the responses and the errors of a test.
pub(super) fn mask(results: &mut [IntegrationTestResult], config: &Config) {
    for IntegrationTestResult { firing, resolved, .. } in results {
        for notification in resolved.iter_mut().chain([firing]) {
            for text in notification.answer.iter_mut().chain(&mut notification.error) {
                *text = config.public_error(text);
            }
        }
    }
}
