//! The requests that the webhooks of a schedule get.

use super::{Form, Response};

/// An attempt to deliver a notification, as the webhook sees it.
#[derive(Clone, Debug, Default)]
pub struct Attempt {
    /// When the request arrived or the connection was refused.
    pub at: f64,
    /// The sender.
    pub member: usize,
    /// The webhook.
    pub webhook: usize,
    /// The group of the first alert.
    pub group: usize,
    /// The alerts sent as firing, sorted.
    pub firing: Vec<usize>,
    /// The alerts sent as resolved, sorted.
    pub resolved: Vec<usize>,
    /// The webhook's response.
    pub response: Response,
    /// `notification_reason`. The model leaves this and the next fields empty.
    pub reason: String,
    /// Whether the sender still waited when the response arrived.
    pub is_answered: bool,
    /// The `status` of the group.
    pub status: String,
    /// Whether the group's labels include the instance.
    pub is_regrouped: bool,
    /// Whether it went to the webhook's second destination.
    pub is_redirected: bool,
    /// Whether this is one group's part of a summary.
    pub is_summary: bool,
    /// Whether that is a summary of old pages, or its resolution.
    pub is_old: bool,
    /// Until when the message rang or the call lasted, if it did.
    pub rings_until: Option<f64>,
    /// Whether it was accepted, and then got a failed receipt.
    pub is_lost: bool,
    /// A number for the chat message that it posted or edited.
    pub thread: Option<usize>,
    /// The person's answers, with their times, in order.
    pub answers: Vec<(f64, Form)>,
}

impl Attempt {
    /// Returns all alerts.
    pub fn alerts(&self) -> impl Iterator<Item = usize> {
        self.firing.iter().chain(&self.resolved).copied()
    }

    /// Returns whether its only news are resolutions.
    pub fn only_resolves(&self) -> bool {
        self.reason.ends_with("resolved")
    }

    /// Returns whether an alert is sent as firing.
    pub fn fires(&self, alert: usize) -> bool {
        self.firing.binary_search(&alert).is_ok()
    }
}
