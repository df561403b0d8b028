//! Joins the failed attempts of an integration, up to its next delivery, into one timeline step.

use alloc::{borrow::Cow, collections::BTreeMap, format, vec::Vec};
use core::time::Duration;

use campana_base::time::Timestamp;
use campana_storage::history::{NotificationRecord, RecordedHistory};

use super::{Records, Step};
use crate::ui::formatting::plural;

/// The outages that have affected one alert.
#[derive(Default)]
pub(super) struct Outages<'a> {
    /// When the current firing was recorded. Earlier attempts were about other alerts.
    firing_since: Timestamp,
    /// Those without a delivery so far, by receiver and integration.
    open: BTreeMap<[Cow<'a, str>; 2], Outage<'a>>,
    closed: Vec<Outage<'a>>,
}

/// Consecutive failed attempts of one integration. History has a record for each flush.
struct Outage<'a> {
    from: Timestamp,
    until: Timestamp,
    attempts: usize,
    /// The last failed notification, or else the one that a retry has delivered.
    record: &'a NotificationRecord,
}

impl<'a> Outages<'a> {
    pub(super) fn begin_firing(&mut self, at: Timestamp) {
        self.closed.extend(core::mem::take(&mut self.open).into_values());
        self.firing_since = at;
    }

    /// Adds a notification that ended `at` a time. Returns its attempts, together with those that
    /// have failed since the last delivery.
    pub(super) fn add(
        &mut self,
        history: &'a RecordedHistory,
        at: Timestamp,
        record: &'a NotificationRecord,
    ) -> usize {
        let target = [record.receiver, record.integration].map(|text| history.text(text));
        let (attempts, has_failed) = (record.attempts as usize, !record.is_delivered());
        let earlier = self.open.remove(&target);
        let total = attempts + earlier.as_ref().map_or(0, |outage| outage.attempts);
        if !has_failed && attempts <= 1 {
            self.closed.extend(earlier);
            return total;
        }
        // Without an attempt, the duration is the age of a message whose receipt has failed.
        let took = if attempts > 0 { record.took() } else { Duration::ZERO };
        let from = (at - took).max(self.firing_since);
        let mut outage = earlier.unwrap_or(Outage { from, until: at, attempts: 0, record });
        if has_failed {
            self.open.insert(target, Outage { until: at, attempts: total, record, ..outage });
        } else {
            let last_attempt = Duration::from_micros(record.outcome.last_attempt_us);
            (outage.until, outage.attempts) = ((at - last_attempt).max(outage.from), total - 1);
            self.closed.push(outage);
        }
        total
    }

    pub(super) fn into_steps(self, records: &Records<'_>) -> Vec<Step> {
        let all = self.closed.into_iter().chain(self.open.into_values());
        all.map(|outage| outage.step(records)).collect()
    }
}

impl Outage<'_> {
    fn step(&self, records: &Records<'_>) -> Step {
        let Records { cx, history, clock, .. } = *records;
        let (name, mut more) = records.recipient(self.record, history.duty(self.record));
        let (from, until) = (clock(self.from), clock(self.until));
        if from != until {
            more += &format!(" from {from} until {until}");
        }
        more += &format!(": {}", history.text(self.record.integration));
        if self.attempts > 1 {
            more += &format!(", {}", plural(self.attempts, "attempt"));
        }
        let error = history.error(self.record);
        let detail = error.map(|error| cx.view.config.error_for(cx.actor, &error).into_owned());
        let step = Step::new(self.from, "bad", format!("Delivery to {name} failed"), more);
        Step { class: "critical", detail, ..step }
    }
}
