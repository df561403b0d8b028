//! The destination of an integration as it is written, by which configurations are compared.

use alloc::{string::String, sync::Arc, vec::Vec};

use campana_base::url::{authority, split_authority};
use campana_client::{HttpConfig, http::Auth};
use sha2::{Digest as _, Sha256};

use super::Identity;
use crate::Kind;

/// Who gets the notifications of an integration. Its hashes are stored and gossiped, so no secret
/// can be read from them, and none covers a password, which could be guessed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Destination {
    /// A hash of each of the [`recipients`](Self::recipients), or else one of the whole
    /// destination. Ascending.
    pub places: Arc<[u64]>,
    /// The mailboxes or phone numbers that can be notified one by one, in the order of `places`.
    pub recipients: Arc<[String]>,
    /// Distinguishes integrations with the same places, by their queries, tokens and accounts.
    pub fingerprint: u64,
    /// Whether a template selects a part of it, so that it can differ between groups and receivers.
    pub is_templated: bool,
}

impl Destination {
    /// Returns the destination of an integration with these settings.
    pub fn of(kind: &Kind, http: &HttpConfig) -> Self {
        let mut id = Identity::as_written(kind.name());
        kind.destination(&mut id);
        let place_of = |recipient: String| {
            let mut own = Identity { render: None, ..id };
            own.literal(&[&recipient.to_ascii_lowercase()]);
            (own.digest(), recipient)
        };
        let mut listed = Vec::from_iter(kind.recipients().into_iter().map(place_of));
        listed.sort_unstable();
        listed.dedup_by_key(|(place, _)| *place);
        let (mut places, recipients): (Vec<u64>, Vec<String>) = listed.into_iter().unzip();
        if places.is_empty() {
            places.push(id.digest());
        }

        recipients.iter().for_each(|recipient| id.literal(&[recipient]));
        kind.address(&mut id);
        kind.target(&mut id);
        let mut http = http.clone();
        if let Auth::Basic { password, .. } = &mut http.auth {
            *password = None;
        }
        id.credentials(&http);
        let is_call = kind.follower().is_some_and(|phone| !phone.called_numbers().is_empty());
        id.hash ^= u64::from(is_call) << 1 | u64::from(kind.send_resolved());
        Self {
            places: places.into(),
            recipients: recipients.into(),
            fingerprint: id.digest(),
            is_templated: id.has_template,
        }
    }
}

impl Identity<'_> {
    /// Adds the host, the port and the path of a URL.
    pub(crate) fn host_and_path(&mut self, url: &str) {
        let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
        let (_, path_and_query) = split_authority(rest);
        let path = path_and_query.split(['?', '#']).next().unwrap_or_default();
        self.literal(&[&authority(url).to_ascii_lowercase(), path]);
    }

    /// Returns a hash that cannot be inverted, as XXH64 can for a short input.
    fn digest(&self) -> u64 {
        let digest = Sha256::digest(self.hash.to_le_bytes());
        u64::from_le_bytes(*digest.first_chunk().expect("SHA-256 has 32 bytes"))
    }
}
