//! The `log` integration: a notification as one line of the log.

use alloc::{collections::BTreeSet, format, string::ToString as _, sync::Arc, vec::Vec};

use campana_base::event::Event;
use campana_client::{Outcome, redactor::shorten, schema::schema};

use crate::{
    Job, News,
    data::Data,
    destination::Identity,
    service::{AttemptContext, NextAction, Service},
};

/// Maximum alerts in one line of the `log` integration; the line gives the number of omitted ones.
pub const LOG_ALERTS_MAX: usize = 10;

/// Maximum bytes of one alert's labels in a line of the `log` integration; the rest is replaced by
/// an ellipsis.
pub const LOG_LABELS_BYTES_MAX: usize = 512;

schema! {
    /// Writes each notification to campana's log. Useful for trying out a configuration.
    pub struct LogConfig as "log_config" {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool = true; always => campana_only(),
    }
}

impl Service for LogConfig {
    const NAME: &'static str = "log";
    const HAS_METRICS: bool = false;

    fn identify_destination(&self, _id: &mut Identity<'_>) {}

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        Ok(NextAction::Print(print(context.job, context.news)))
    }
}

/// Builds the log event: the receiver, the numbers of firing and resolved alerts, and the labels of
/// the first alerts, in the order in which a webhook would list them. The authors and texts of
/// pages by hand follow them.
fn print(job: &Job, news: &News) -> Event {
    let data = Data::new(job);
    let resolved = data.alerts.iter().filter(|entry| entry.resolved).count();
    let mut alerts: Vec<Arc<str>> = data
        .alerts
        .iter()
        .take(LOG_ALERTS_MAX)
        .map(|entry| shorten(entry.alert.labels.to_string(), LOG_LABELS_BYTES_MAX).into())
        .collect();
    if data.alerts.len() > LOG_ALERTS_MAX {
        alerts.push(format!("and {} more", data.alerts.len() - LOG_ALERTS_MAX).into());
    }
    let listed = data.alerts.iter().take(LOG_ALERTS_MAX);
    let pages = BTreeSet::from_iter(listed.filter_map(|entry| news.page_of(entry)));
    alerts.extend(pages.into_iter().map(|page| page.sentence().into()));
    Event::Notification {
        receiver: job.notification.receiver.clone(),
        status: data.status().into(),
        group_key: job.notification.group_key.clone(),
        reason: data.reason.as_str().into(),
        firing: (data.alerts.len() - resolved) as u64,
        resolved: resolved as u64,
        alerts,
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use campana_client::HttpConfig;

    use super::*;
    use crate::{
        Kind,
        fixture::{firing, job, resolved},
    };

    fn notification(alerts: Vec<crate::NotificationAlert>) -> (u64, u64, Vec<Arc<str>>, Arc<str>) {
        let job = job(alerts, Kind::Log(Default::default()), HttpConfig::default());
        match print(&job, &News::default()) {
            Event::Notification { receiver, status, reason, firing, resolved, alerts, .. } => {
                assert_eq!((&*receiver, &*reason), ("x", "first notification"));
                (firing, resolved, alerts, status)
            }
            other => panic!("not printed: {other:?}"),
        }
    }

    #[test]
    fn the_line_counts_and_shows_the_alerts() {
        let (fire, ended, alerts, status) = notification(vec![firing("b"), resolved("a")]);
        assert_eq!((fire, ended, &*status), (1, 1, "firing"));
        let shown: Vec<&str> = alerts.iter().map(|alert| &**alert).collect();
        assert_eq!(shown, [r#"{alertname="a"}"#, r#"{alertname="b"}"#]);
        assert_eq!(&*notification(vec![resolved("a")]).3, "resolved");
    }

    #[test]
    fn the_line_is_bounded() {
        let many = (0..LOG_ALERTS_MAX + 5).map(|i| firing(&format!("{i:03}{}", "é".repeat(999))));
        let (fire, _, alerts, _) = notification(many.collect());
        assert_eq!(fire, LOG_ALERTS_MAX as u64 + 5);
        assert_eq!(alerts.len(), LOG_ALERTS_MAX + 1);
        assert_eq!(&*alerts[LOG_ALERTS_MAX], "and 5 more");
        assert!(alerts.iter().all(|alert| alert.len() <= LOG_LABELS_BYTES_MAX));
    }
}
