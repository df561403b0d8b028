//! The audit trail: who changed something, and who was refused.

use alloc::{string::String, sync::Arc};

use serde::{Deserialize, Serialize};

use super::time_json;
use crate::{event::Event, time::Timestamp, wire::json::Json};

/// Maximum bytes of the object and of the reason in an audit record. The rest is truncated.
const AUDIT_TEXT_BYTES_MAX: usize = 400;

/// One action of a user. It is stored as a detail of format 1, so its fields never change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AuditRecord {
    /// The user; `None` for an anonymous client.
    pub user: Option<String>,
    /// The remote address of the connection; empty if it is unknown.
    pub address: String,
    /// The action, such as `silence.create`.
    pub action: String,
    /// The object of the action, such as a silence's ID and matchers.
    pub object: String,
    /// The reason, if the action was refused.
    pub refusal: Option<String>,
    /// The number of earlier refusals that the rate limit kept from being recorded.
    pub suppressed: u64,
}

impl AuditRecord {
    pub(crate) fn new(
        user: Option<&str>,
        address: String,
        action: &str,
        object: &str,
        refusal: Option<&str>,
    ) -> Self {
        let cut = |text: &str| text[..text.floor_char_boundary(AUDIT_TEXT_BYTES_MAX)].into();
        let (user, action) = (user.map(String::from), action.into());
        Self {
            user,
            address,
            action,
            object: cut(object),
            refusal: refusal.map(cut),
            suppressed: 0,
        }
    }

    /// Returns the log event of the record.
    pub(crate) fn event(&self) -> Event {
        let user = self.user.as_deref().unwrap_or_default();
        let [user, address, action, object] =
            [user, &self.address, &self.action, &self.object].map(Arc::from);
        let suppressed = self.suppressed;
        match self.refusal.as_deref().map(Arc::from) {
            None => Event::UserAction { user, address, action, object },
            Some(err) => Event::AccessDenied { user, address, action, object, err, suppressed },
        }
    }

    /// Writes the record as an object, in the shape of a history event.
    pub fn write_json(&self, json: &mut Json, at: Timestamp) {
        json.object(|json| {
            time_json(json, "at", at);
            json.text("kind", "audit");
            self.user.iter().for_each(|user| json.text("user", user));
            json.text("address", &self.address);
            json.text("action", &self.action);
            json.text("object", &self.object);
            if let Some(refusal) = &self.refusal {
                json.text("refusal", refusal);
                json.number("suppressed", self.suppressed);
            }
        });
    }
}
