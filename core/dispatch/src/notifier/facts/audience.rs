//! The recipients of one attempt, if an integration has several mailboxes or phone numbers.

use alloc::{collections::BTreeMap, string::String, vec::Vec};

use campana_labels::nflog::{DEFERRED, SKIPPED};
use campana_model::nflog::Value;

use crate::{context::Context, delivery::Plan, sender::may_have_recipient};

/// The data that an integration gets from the last log entry, and returns for the next one.
pub(crate) type IntegrationData = BTreeMap<String, Value>;

/// The recipients of one attempt.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Audience {
    /// The integration as a whole, without these recipients.
    AllBut(Vec<String>),
    /// Only recipients that lack what the others have got.
    FollowUp {
        recipients: Vec<String>,
        /// The resolved alerts that they get as firing, ascending.
        revived: Vec<u64>,
    },
}

impl Audience {
    pub(crate) const fn is_follow_up(&self) -> bool {
        matches!(self, Self::FollowUp { .. })
    }

    /// Passes the recipients to the integration.
    pub(crate) fn write(&self, data: &mut IntegrationData) {
        let (key, recipients) = match self {
            Self::AllBut(skipped) => (SKIPPED, skipped),
            Self::FollowUp { recipients, .. } => (DEFERRED, recipients),
        };
        data.insert(key.into(), Value::Str(recipients.join("\n")));
    }
}

/// Takes the recipients that an attempt has not reached out of the integration's data.
pub(crate) fn take_failed(data: &mut IntegrationData) -> Vec<String> {
    data.remove(SKIPPED);
    match data.remove(DEFERRED) {
        Some(Value::Str(lines)) => lines.lines().map(String::from).collect(),
        _ => Vec::new(),
    }
}

/// Returns whether a deferred recipient of a plan's log entry is not one of its integration.
///
/// Members reload at different times. Until all have, a peer may have another integration at this
/// position, and its recipient must not count as notified because it is missing here.
pub(crate) fn is_left_to_peers(cx: &Context<'_>, plan: &Plan, recipient: &str) -> bool {
    cx.has_peers() && !may_have_recipient(&plan.integration, recipient)
}
