//! Released methods that were renamed or are obsolete. New code does not use them.

use alloc::{string::String, sync::Arc, vec::Vec};

use crate::{
    api::{Query, QueryContext, Response, Site},
    cli::Flag,
    config::Config,
    decision_log::IntegrationId,
    delivery::Deliveries,
    event::Event,
    group::{FlushInProgress, Group, Groups},
    health::HealthTracker,
    history::{NotificationFields, NotificationRecord, RecordedHistory, Text, Writer},
    id::{DeliveryId, FlushId, GroupId},
    label::Labels,
    metrics::Metrics,
    nflog,
    persist::{AckCondition, Journal},
    simulation::{RecordingReceivers, past::Replay},
    time::{Instant, Now, Timestamp},
    view::{AlertFilter, AlertSummaries, View},
};

impl Query {
    #[deprecated(note = "renamed to `response`")]
    #[doc(hidden)]
    pub fn answer(
        &self,
        site: &Site,
        view: &Arc<View>,
        now: Timestamp,
        query_context: &QueryContext<'_>,
    ) -> Response {
        self.response(site, view, now, query_context)
    }
}

impl Config {
    #[deprecated(note = "renamed to `missed_notifications_text`")]
    #[doc(hidden)]
    pub fn untold_text(&self, file: &str) -> String {
        self.missed_notifications_text(file)
    }
}

impl Groups {
    #[deprecated(note = "renamed to `continue_with`")]
    #[doc(hidden)]
    pub fn go_on_with(&mut self, next: &mut Self, ended: &[GroupId]) {
        self.continue_with(next, ended)
    }

    #[deprecated(note = "renamed to `flush_in_progress`")]
    #[doc(hidden)]
    pub fn flight(&self, id: FlushId) -> Option<&FlushInProgress> {
        self.flush_in_progress(id)
    }

    #[deprecated(note = "renamed to `schedule_flush`")]
    #[doc(hidden)]
    pub fn look_after(&mut self, id: GroupId, at: Instant) {
        self.schedule_flush(id, at)
    }

    #[deprecated(note = "renamed to `begin_flush`")]
    #[doc(hidden)]
    pub fn take_off(&mut self, flush: FlushInProgress) -> FlushId {
        self.begin_flush(flush)
    }
}

impl HealthTracker {
    #[deprecated(note = "renamed to `pending`")]
    #[doc(hidden)]
    pub fn untold(&self, receiver: &str, since: Timestamp) -> Vec<Arc<str>> {
        self.pending(receiver, since)
    }

    #[deprecated(note = "renamed to `oldest_pending`")]
    #[doc(hidden)]
    pub fn oldest_untold(&self, receiver: &str) -> Option<Timestamp> {
        self.oldest_pending(receiver)
    }
}

impl RecordedHistory {
    #[deprecated(note = "renamed to `annotation_set`")]
    #[doc(hidden)]
    pub fn words(&self, words: Text) -> Labels {
        self.annotation_set(words)
    }

    #[deprecated(note = "renamed to `notified_alerts`")]
    #[doc(hidden)]
    pub fn told_alerts(&self, notification: &NotificationRecord) -> &[(u32, bool)] {
        self.notified_alerts(notification)
    }
}

impl Writer {
    #[deprecated(note = "renamed to `notified`")]
    #[doc(hidden)]
    pub fn told(
        &mut self,
        now: Timestamp,
        words: &NotificationFields<'_>,
        alerts: impl Iterator<Item = (u64, bool)>,
    ) {
        self.notified(now, words, alerts)
    }
}

impl Journal {
    #[deprecated(note = "renamed to `ack_condition`")]
    #[doc(hidden)]
    pub fn promise(&self, about_alerts: bool) -> AckCondition {
        self.ack_condition(about_alerts)
    }
}

impl RecordingReceivers {
    #[deprecated(note = "renamed to `on_event`")]
    #[doc(hidden)]
    pub fn hear(&mut self, now: Now, event: Event) {
        self.on_event(now, event)
    }
}

impl Replay {
    #[deprecated(note = "renamed to `advance`")]
    #[doc(hidden)]
    pub fn go_on(&mut self, stops: usize) -> Result<bool, String> {
        Ok(self.advance(stops)?)
    }
}

impl View {
    #[deprecated(note = "renamed to `log_entries`")]
    #[doc(hidden)]
    pub fn told<'a>(&'a self, group: &Group) -> Vec<(IntegrationId, Option<&'a nflog::Entry>)> {
        self.log_entries(group)
    }

    #[deprecated(note = "renamed to `summarize`")]
    #[doc(hidden)]
    pub fn glance<'a>(
        &'a self,
        filter: &AlertFilter,
        now: Timestamp,
        class: impl FnMut(&'a Labels) -> u8,
    ) -> AlertSummaries {
        self.summarize(filter, now, class)
    }
}

impl Deliveries {
    /// Returns `now`: a delivery stays open until its first attempt, so no wait is carried over.
    #[deprecated(note = "a delivery keeps its position in the queue until its first attempt")]
    pub fn take_unheard(&mut self, now: Instant, _key: &nflog::Key) -> Instant {
        now
    }

    /// Returns `false`: deliveries wait only if the caller postpones them.
    #[deprecated(note = "use `postpone` to hold a delivery back")]
    pub fn take_held(&mut self, _id: DeliveryId) -> bool {
        false
    }

    /// Returns `false`: a delivery never waits because another one failed.
    #[deprecated(note = "use `postpone` to hold a delivery back")]
    pub fn hold_back(&mut self, _now: Instant, _id: DeliveryId) -> bool {
        false
    }
}

impl Metrics {
    /// Records one alert that came through the API.
    #[deprecated(since = "0.2.0", note = "use `record_received_many`")]
    pub fn record_received(&mut self, firing: bool) {
        self.record_received_many(u64::from(firing), u64::from(!firing));
    }
}

impl Flag {
    /// Sets the reason why the feature of the flag is not implemented.
    #[deprecated(note = "it has no effect")]
    #[allow(deprecated)]
    pub const fn missing(self, why: &'static str) -> Self {
        Self { missing: Some(why), ..self }
    }
}
