//! Alerts that are sent by SMS, with the receipts and replies that they get.

use serde::{Deserialize, Serialize};

use super::Span;

/// The route for alerts with the name `Phone`.
pub const PHONE_ROUTE: &str = "  - {receiver: sms, matchers: [alertname=Phone], group_by: [page], \
    group_wait: 1s, group_interval: 30s, repeat_interval: 4h}\n";

/// The receivers of [`PHONE_ROUTE`]. The text of an SMS tells the carrier how to treat it.
pub const PHONE_RECEIVERS: &str = "\
- {name: sms-fallback, webhook_configs: [{url: 'http://sms-fallback/'}]}
- name: sms
  acknowledge_by_reply: true
  notify_acknowledged: true
  on_failure: {receiver: sms-fallback, after: 40s}
  twilio_configs:
  - {api_url: 'http://carrier/', account_sid: AC1, auth_token: s3cret, from: '+15555550100',
     to: ['+15555550101'], send_resolved: false,
     message: '{{ .CommonLabels.page }} {{ .CommonLabels.fate }} {{ .ReplyCode }}'}
";

/// An alert that fires twice, and is posted to all members.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Page {
    /// Its firings.
    pub firings: [Span; 2],
    /// The final status of its messages.
    pub status: String,
    /// After how many seconds the person answers its first message. A stranger does so at once.
    pub reply_after: Option<u64>,
}

impl Page {
    /// The seconds between two posts. A post is valid for four times as long.
    pub const RESEND: f64 = 30.0;

    /// Returns the labels of the page with a number.
    pub fn labels(&self, number: usize) -> [(&'static str, String); 4] {
        let reply = self.reply_after.map_or_else(|| "never".into(), |it| it.to_string());
        let (name, fate) = (format!("p{number:06}"), format!("{} {reply}", self.status));
        [("alertname", "Phone".into()), ("fate", fate), ("instance", name.clone()), ("page", name)]
    }

    /// Returns the time of each post of a firing, with its `startsAt` and `endsAt`.
    pub(super) fn posts(firing: Span) -> impl Iterator<Item = (f64, Span)> {
        let times = (0..).map(move |it| firing.from + f64::from(it) * Self::RESEND);
        let times = times.take_while(move |at| *at < firing.until);
        let posts = times.map(move |at| (at, Span::new(firing.from, at + 4.0 * Self::RESEND)));
        posts.chain([(firing.until, firing)])
    }
}

/// What happened to one [`Page`]. Times are in order.
#[derive(Clone, Debug, Default)]
pub struct PageLog {
    /// The time and the sender of each SMS.
    pub messages: Vec<(f64, usize)>,
    /// The acknowledgements, each with its time by the member's clock, the member and the author.
    pub acknowledgements: Vec<(f64, usize, String)>,
    /// The notices of acknowledgements.
    pub notices: Vec<f64>,
    /// The notifications to the fallback receiver that have it as firing.
    pub fallbacks: Vec<f64>,
}
