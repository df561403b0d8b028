//! `receivers[].limit`: how many notifications are sent before the rest is summarized.

use alloc::{format, string::ToString as _};
use core::time::Duration;

use campana_base::time::duration::format_prometheus;
use campana_client::schema::{keys, read_duration};
use campana_integrations::Kind;
use campana_yaml::{Abort, Cursor, Out, Problem, decode::SourceLocation, emit::Fields};

use super::receiver::Receiver;

/// The maximum of `notifications`, because the time of each one is stored. More is an error.
const NOTIFICATIONS_MAX: u64 = 100_000;

/// The integrations whose services open and close one incident per group.
const TRACK_GROUPS: [&str; 6] = [
    "incidentio_configs",
    "jira_configs",
    "opsgenie_configs",
    "pagerduty_configs",
    "victorops_configs",
    "webhook_configs",
];

/// The maximum number of firing notifications per integration in a sliding window.
#[derive(Clone, Copy, Debug, Default)]
pub struct Limit {
    /// The maximum number of notifications in one window.
    pub notifications: u64,
    /// The length of the window.
    pub per: Duration,
}

keys! {
    /// Limits the firing notifications of each integration. The excess is sent in summaries.
    pub(super) LimitKey as "limit" {
        /// Number of notifications that are sent individually, from 1 to 100000.
        Notifications = "notifications": "unsigned" => required().campana_only(),
        /// Length of the sliding window. Cannot be 0.
        Per = "per": "duration" => required().campana_only(),
    }
}

impl Limit {
    pub(super) fn read(at: &Cursor<'_>) -> Result<Self, Abort> {
        let (mut limit, before) = (Self::default(), at.complaints());
        at.section(|key: LimitKey, at| {
            match key {
                LimitKey::Notifications => limit.notifications = at.unsigned().unwrap_or_default(),
                LimitKey::Per => limit.per = read_duration(&at)?.unwrap_or_default(),
            }
            Ok(())
        })?;
        let is_valid =
            (1..=NOTIFICATIONS_MAX).contains(&limit.notifications) && !limit.per.is_zero();
        if is_valid || at.complaints() > before {
            return Ok(limit);
        }
        Err(at.fail(format!(
            "limit needs notifications from 1 to {NOTIFICATIONS_MAX} and per above 0; write, for \
             example, limit: {{notifications: 5, per: 15m}}"
        )))
    }

    /// Returns whether an integration can send summaries.
    pub(crate) fn supports(kind: &Kind) -> bool {
        !TRACK_GROUPS.contains(&kind.list())
    }

    /// Returns the error for a receiver that cannot have a limit.
    pub(super) fn conflict(receiver: &Receiver, at: &SourceLocation) -> Option<Problem> {
        let list = receiver.entries.iter().find(|it| !Self::supports(&it.kind))?.kind.list();
        let text = format!(
            "limit cannot be used with {list}, because the service tracks incidents by group; \
             remove limit, or move {list} to another receiver"
        );
        Some(at.problem("", text))
    }

    pub(crate) fn print(self) -> Out {
        let mut fields = Fields::default();
        fields.put("notifications", Out::Bare(self.notifications.to_string()));
        fields.put("per", Out::text(&format_prometheus(self.per)));
        fields.done()
    }
}
