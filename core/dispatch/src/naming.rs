//! How records, log events and responses identify an integration.

use alloc::{string::ToString as _, sync::Arc};

use campana_integrations::{Integration, integration::METRIC_NAMES};
use campana_model::{decision_log::IntegrationId, nflog};

/// Returns an integration's kind and index, which identify it within its receiver.
pub const fn integration_id(integration: &Integration) -> IntegrationId {
    IntegrationId { name: integration.name, index: integration.index }
}

/// Returns an integration's name and index, such as `webhook[0]`.
pub fn integration_name(integration: &Integration) -> Arc<str> {
    integration_id(integration).to_string().into()
}

/// Returns the integration of a notification log key. Only `log` is not among the metric names.
pub fn integration_id_of(key: &nflog::Key) -> IntegrationId {
    let name = METRIC_NAMES.into_iter().find(|name| **name == *key.integration);
    IntegrationId { name: name.unwrap_or("log"), index: key.index }
}
