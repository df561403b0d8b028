//! The audit trail: who changed something, and who was refused.

use alloc::{
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use campana_base::{
    event::Event,
    json::Json,
    time::{Timestamp, rfc3339::utc_millis},
};
use campana_labels::Matchers;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::time_json;

/// The action of a record about a new acknowledgement.
pub const ACKNOWLEDGE: &str = "acknowledgement.create";

/// Maximum bytes of the object and of the reason in an audit record. The rest is truncated.
const AUDIT_TEXT_BYTES_MAX: usize = 400;

/// The number that precedes the stored [`Facts`]. Those of another format are ignored.
const FACTS_FORMAT: u8 = 1;

/// One action of a user. It is stored as a detail of format 1, so fields are only appended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditRecord {
    /// The user; `None` for an anonymous client.
    pub user: Option<String>,
    /// The remote address of the connection; empty if it is unknown.
    pub address: String,
    /// The action, such as `silence.create`.
    pub action: String,
    /// The object of the action, such as a silence's ID and matchers.
    pub object: String,
    /// The reason, if the action was refused or has failed.
    pub refusal: Option<String>,
    /// The number of earlier refusals that the rate limit kept from being recorded.
    pub suppressed: u64,
    /// The fields that earlier versions ignore and did not write.
    #[serde(serialize_with = "write_facts", deserialize_with = "read_facts")]
    pub facts: Facts,
}

/// The outcome and the details of an action.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Facts {
    /// How the action ended; `None` in a record of an earlier version.
    pub outcome: Option<Outcome>,
    /// The end of the silence or acknowledgement.
    pub ends_at: Option<Timestamp>,
    /// The author that the request named, unless that is the user. It is not verified.
    pub author: Option<String>,
}

/// How an action ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The action took effect.
    Succeeded,
    /// The action was allowed, and ended with an error.
    Failed,
    /// The access rules did not allow the action.
    Refused,
}

impl Outcome {
    const fn as_str(self) -> &'static str {
        match self {
            Self::Succeeded => "succeeded",
            Self::Failed => "failed",
            Self::Refused => "refused",
        }
    }
}

impl AuditRecord {
    /// Returns the record of a successful action.
    pub fn new(user: Option<&str>, address: String, action: &str, object: &str) -> Self {
        let (user, action) = (user.map(String::from), action.into());
        let facts = Facts { outcome: Some(Outcome::Succeeded), ..Facts::default() };
        Self { user, address, action, object: cut(object), refusal: None, suppressed: 0, facts }
    }

    /// Marks the action as refused or failed.
    pub fn ended(mut self, outcome: Outcome, reason: &str) -> Self {
        (self.facts.outcome, self.refusal) = (Some(outcome), Some(cut(reason)));
        self
    }

    /// Records the author that the request names, unless that is empty or the user's own name.
    pub fn set_author(&mut self, author: &str) {
        let is_other = !author.is_empty() && self.user.as_deref() != Some(author);
        self.facts.author = is_other.then(|| cut(author));
    }

    /// Returns the ID of the silence that the action has updated or expired, if it has.
    pub(super) fn changed_silence(&self) -> Option<&str> {
        let is_change = ["silence.update", "silence.expire"].contains(&&*self.action);
        self.object.split(' ').next().filter(|_| is_change && self.refusal.is_none())
    }

    /// Returns the log event of the record.
    pub fn event(&self) -> Event {
        let Facts { outcome, ends_at, author } = &self.facts;
        let [address, action, object] = [&*self.address, &self.action, &self.object].map(Arc::from);
        let [user, err, author, ends_at] =
            [&self.user, &self.refusal, author, &ends_at.map(utc_millis)]
                .map(|it| Arc::from(it.as_deref().unwrap_or_default()));
        let suppressed = self.suppressed;
        match (outcome, &self.refusal) {
            (_, None) => {
                Event::UserActionSucceeded { user, address, action, object, ends_at, author }
            }
            (Some(Outcome::Failed), _) => {
                Event::UserActionFailed { user, address, action, object, author, err, suppressed }
            }
            _ => Event::AccessDenied { user, address, action, object, err, suppressed },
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
            let Facts { outcome, ends_at, author } = &self.facts;
            outcome.iter().for_each(|it| json.text("outcome", it.as_str()));
            ends_at.iter().for_each(|at| time_json(json, "endsAt", *at));
            author.iter().for_each(|it| json.text("author", it));
            if let Some(refusal) = &self.refusal {
                let key = if *outcome == Some(Outcome::Failed) { "error" } else { "refusal" };
                json.text(key, refusal);
                json.number("suppressed", self.suppressed);
            }
        });
    }
}

fn cut(text: &str) -> String {
    text[..text.floor_char_boundary(AUDIT_TEXT_BYTES_MAX)].into()
}

fn write_facts<S: Serializer>(facts: &Facts, serializer: S) -> Result<S::Ok, S::Error> {
    (FACTS_FORMAT, facts).serialize(serializer)
}

fn read_facts<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Facts, D::Error> {
    Ok(match Deserialize::deserialize(deserializer) {
        Ok((FACTS_FORMAT, facts)) => facts,
        _ => Facts::default(),
    })
}

/// Returns the object of an audit record: the ID, if there is one, and the matcher sets.
pub fn describe(id: &str, sets: &[Matchers]) -> String {
    let sets: Vec<String> = sets.iter().map(|set| set.to_string()).collect();
    format!("{id} {}", sets.join(" or ")).trim_start().into()
}
