//! The responses and the cached credentials that the steps of an SNS attempt share.

use alloc::{
    string::{String, ToString as _},
    vec::Vec,
};

use campana_base::time::Timestamp;
use campana_client::{HttpResponse, secret_cache::SecretCache};

use super::credentials::Keys;
use crate::service::AttemptContext;

/// The progress of an attempt through its requests.
pub(super) struct Progress<'t> {
    pub(super) responses: &'t [HttpResponse],
    pub(super) memory: SecretCache,
    /// The cache keys of the temporary credentials in use.
    pub(super) cache_keys: Vec<String>,
}

impl<'t> Progress<'t> {
    /// Returns the next response, if it has arrived.
    pub(super) fn next(&mut self) -> Option<&'t HttpResponse> {
        let (response, responses) = self.responses.split_first()?;
        self.responses = responses;
        Some(response)
    }

    /// Returns cached temporary credentials that are still valid.
    pub(super) fn recall(&mut self, context: &AttemptContext<'_>, name: &str) -> Option<Keys> {
        let keys = Keys::of_secret(self.memory.recall(name, context.now)?)?;
        self.cache_keys.push(name.to_string());
        Some(keys)
    }

    pub(super) fn remember(&mut self, name: String, keys: &Keys, until: Timestamp) {
        self.memory = self.memory.with(&name, keys.to_secret(), until);
        self.cache_keys.push(name);
    }
}
