//! Typed access to the tables of recorded history.

use alloc::{borrow::Cow, string::String, vec::Vec};
use core::ops::{Index, IndexMut};

use campana_base::time::Timestamp;
use campana_labels::Labels;
use campana_model::{nflog::Reason, silence::Silence};

use super::{
    AlertIndex, Begun, Event, EventKind, FileSpan, NotificationIndex, NotificationReason,
    NotificationRecord, RecordedHistory, SilenceIndex,
};
use crate::history::{NotificationFields, on_call::ESCALATION_REASON};

/// A value for each alert of one [`RecordedHistory`].
#[derive(Clone, Debug)]
pub struct PerAlert<T>(Vec<T>);

impl<T> PerAlert<T> {
    /// Returns the values of all alerts.
    pub fn values(&self) -> impl Iterator<Item = &T> {
        self.0.iter()
    }

    /// Returns the values of all alerts, to change them.
    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.0.iter_mut()
    }
}

impl<T> Index<AlertIndex> for PerAlert<T> {
    type Output = T;

    #[inline]
    fn index(&self, AlertIndex(index): AlertIndex) -> &T {
        &self.0[index as usize]
    }
}

impl<T> IndexMut<AlertIndex> for PerAlert<T> {
    #[inline]
    fn index_mut(&mut self, AlertIndex(index): AlertIndex) -> &mut T {
        &mut self.0[index as usize]
    }
}

impl RecordedHistory {
    /// Returns the events, in the order in which they were written.
    #[inline]
    pub fn events(&self) -> &[Event] {
        &self.events
    }

    /// Returns the alerts that the events refer to, each with its labels.
    pub fn alerts(&self) -> impl ExactSizeIterator<Item = (AlertIndex, &Labels)> + Clone {
        self.label_sets().enumerate().map(|(index, labels)| (AlertIndex(index as u32), labels))
    }

    /// Returns the labels of all [alerts](Self::alerts).
    pub fn label_sets(&self) -> impl ExactSizeIterator<Item = &Labels> + Clone {
        self.alerts.iter().map(|(labels, _)| labels)
    }

    /// Returns a table with a value for each alert.
    pub fn per_alert<T>(&self, value: impl FnMut(&Labels) -> T) -> PerAlert<T> {
        PerAlert(self.label_sets().map(value).collect())
    }

    /// Returns the labels of an alert.
    #[inline]
    pub fn labels(&self, AlertIndex(index): AlertIndex) -> &Labels {
        let (labels, _) = &self.alerts[index as usize];
        labels
    }

    /// Returns the generator URL of an alert.
    pub fn generator_url(&self, AlertIndex(index): AlertIndex) -> Cow<'_, str> {
        let (_, url) = self.alerts[index as usize];
        self.text(url)
    }

    /// Returns the notifications with their times, in the order in which they were written.
    pub fn notifications(&self) -> impl Iterator<Item = (Timestamp, &NotificationRecord)> {
        self.events.iter().filter_map(|event| match event.kind {
            EventKind::Notification(index) => Some((event.at, self.notification(index))),
            _ => None,
        })
    }

    /// Returns one notification.
    #[inline]
    pub fn notification(&self, NotificationIndex(index): NotificationIndex) -> &NotificationRecord {
        &self.notifications[index as usize]
    }

    /// Returns why a notification was sent.
    pub fn reason(&self, notification: &NotificationRecord) -> NotificationReason {
        match &*self.reason_text(notification) {
            ESCALATION_REASON => NotificationReason::EscalationStep,
            text if text == Reason::RepeatIntervalElapsed.as_str() => NotificationReason::Repeat,
            text if text == Reason::SomeAlertsResolved.as_str() => {
                NotificationReason::PartialRecovery
            }
            _ => NotificationReason::Other,
        }
    }

    /// Returns why a notification was sent, in the recorded words.
    pub fn reason_text(&self, notification: &NotificationRecord) -> Cow<'_, str> {
        self.text(notification.reason)
    }

    /// Returns why a notification was not delivered, unless it was.
    pub fn error(&self, notification: &NotificationRecord) -> Option<Cow<'_, str>> {
        (!notification.is_delivered()).then(|| self.text(notification.error))
    }

    /// Calls `write` with the fields that would record a notification again.
    pub fn with_fields(
        &self,
        notification: &NotificationRecord,
        write: impl FnOnce(NotificationFields<'_>),
    ) {
        write(NotificationFields {
            receiver: &self.text(notification.receiver),
            integration: &self.text(notification.integration),
            group_key: &self.text(notification.group_key),
            reason: &self.text(notification.reason),
            error: &self.text(notification.error),
            attempts: notification.attempts,
            took_us: notification.took_us,
        });
    }

    /// Returns every recorded version of each silence, oldest first.
    pub fn silences(
        &self,
    ) -> impl ExactSizeIterator<Item = (SilenceIndex, &Silence)> + DoubleEndedIterator + Clone {
        let all = self.silences.iter().enumerate();
        all.map(|(index, silence)| (SilenceIndex(index as u32), silence))
    }

    /// Returns one version of a silence.
    #[inline]
    pub fn silence(&self, SilenceIndex(index): SilenceIndex) -> &Silence {
        &self.silences[index as usize]
    }

    /// Returns the period of each file.
    pub fn spans(&self) -> &[FileSpan] {
        &self.spans
    }

    /// Returns the state with which a file begins.
    pub fn begun(&self, file: usize) -> &Begun {
        &self.begun[file]
    }

    /// Returns why parts of the files were not read, each with the name of its file.
    pub fn read_errors(&self) -> &[String] {
        &self.read_errors
    }

    /// Returns whether it was read under a memory limit, which then applies to reports too.
    pub const fn is_limited(&self) -> bool {
        self.is_limited
    }
}
