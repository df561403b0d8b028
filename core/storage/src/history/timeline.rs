//! The one list of events from which the web UI and campanactl make their timelines.

use alloc::{borrow::Cow, collections::BTreeMap, vec::Vec};

use campana_base::time::Timestamp;
use campana_model::on_call::Duty;

use super::{
    AlertIndex, Event, EventKind, HistoryFilter, Mute, MuteSource, NotificationRecord, PerAlert,
    RecordedHistory,
    on_call::AnyEvent,
    silence_changes::{SilenceEvent, SilenceVersions},
};

/// One line of a timeline.
#[derive(Clone, Debug)]
pub struct TimelineEntry<'a> {
    /// When it happened, or when this server learned of it.
    pub at: Timestamp,
    /// What happened.
    pub event: TimelineEvent<'a>,
}

/// What a line of a timeline says.
#[derive(Clone, Debug)]
pub enum TimelineEvent<'a> {
    /// A notification, with the duty in which its recipient has got the firing.
    Notification(&'a NotificationRecord, Option<Cow<'a, Duty>>),
    /// A silence was created, has changed or has ended.
    Silence(SilenceEvent<'a>),
    /// Something began to mute an alert.
    Mute(AlertIndex, MuteSource),
    /// Any other event.
    Other(AnyEvent),
}

/// Whether a timeline may take names from the audit trail, which only admins may read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AuditAccess {
    /// It names the users who have changed silences.
    Granted,
    /// It does not.
    Denied,
}

/// The duty in which each receiver has last got the firing of an alert.
type Roles<'a> = BTreeMap<(AlertIndex, Cow<'a, str>), &'a Duty>;

impl RecordedHistory {
    /// Returns the timeline of a query, oldest first. If the query is about some alerts, a silence
    /// appears only while it mutes one of them. Otherwise every version of a silence does.
    pub fn timeline(&self, query: &HistoryFilter, access: AuditAccess) -> Vec<TimelineEntry<'_>> {
        let versions = SilenceVersions::of(self, access);
        let silenced = self.silenced_firings(query, &versions);
        let mutes = self.select_mutes_with(query, &silenced).into_iter();
        let mut added = Vec::from_iter(mutes.map(|Mute { at, alert, source }| TimelineEntry {
            at,
            event: TimelineEvent::Mute(alert, source),
        }));
        if query.is_about_some() {
            let changes = versions.changes_during(&silenced).into_iter();
            added.extend(
                changes.map(|(at, change)| TimelineEntry {
                    at,
                    event: TimelineEvent::Silence(change),
                }),
            );
            added.sort_by_key(|entry| entry.at);
        }
        let (mut added, mut all) = (added.into_iter().peekable(), Vec::new());
        let (selected, mut roles) = (self.selected(query), Roles::new());
        for (_, sent) in self.notifications().filter(|(at, _)| *at < query.since) {
            self.role(sent, &selected, &mut roles);
        }
        for event in self.select_any(query) {
            let at = event.time();
            // The end of a silence causes a notification, and a post causes a mute.
            let is_earlier = |entry: &TimelineEntry<'_>| match entry.event {
                TimelineEvent::Silence(_) => entry.at <= at,
                _ => entry.at < at,
            };
            all.extend(core::iter::from_fn(|| added.next_if(is_earlier)));
            let event = match event {
                AnyEvent::Event(Event { kind: EventKind::Notification(index), .. }) => {
                    let sent = self.notification(index);
                    TimelineEvent::Notification(sent, self.role(sent, &selected, &mut roles))
                }
                AnyEvent::Event(Event { kind: EventKind::Silence(index, _), .. }) => {
                    if query.is_about_some() {
                        continue;
                    }
                    TimelineEvent::Silence(versions.event(index))
                }
                other => TimelineEvent::Other(other),
            };
            all.push(TimelineEntry { at, event });
        }
        all.extend(added);
        all
    }

    /// Returns the duty of the next notification. A record has that of its own time, but a
    /// resolution goes to whoever has got the firing, whose role may have changed since.
    fn role<'a>(
        &'a self,
        sent: &NotificationRecord,
        selected: &PerAlert<bool>,
        roles: &mut Roles<'a>,
    ) -> Option<Cow<'a, Duty>> {
        let recorded = self.duty(sent)?;
        let alerts = self.notified_alerts(sent).iter().filter(|(alert, _)| selected[*alert]);
        let (mut has_firing, mut first_resolved) = (false, None);
        for &(alert, is_resolved) in alerts {
            if is_resolved {
                first_resolved.get_or_insert(alert);
            } else {
                has_firing = true;
                roles.insert((alert, self.text(sent.receiver)), recorded);
            }
        }
        let Some(alert) = first_resolved.filter(|_| !has_firing) else {
            return Some(Cow::Borrowed(recorded));
        };
        Some(match roles.get(&(alert, self.text(sent.receiver))) {
            Some(earlier) => Cow::Borrowed(*earlier),
            None => Cow::Owned(Duty { person: recorded.person.clone(), ..Duty::default() }),
        })
    }
}
