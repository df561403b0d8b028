//! The released names of renamed methods. New code does not use them.

use alloc::{string::String, sync::Arc, vec::Vec};

use crate::{
    api::{Query, QueryContext, Response, Site},
    config::Config,
    decision_log::IntegrationId,
    event::Event,
    group::{FlushInProgress, Group, Groups},
    health::HealthTracker,
    history::{NotificationFields, NotificationRecord, RecordedHistory, Text, Writer},
    id::{FlushId, GroupId},
    label::Labels,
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
