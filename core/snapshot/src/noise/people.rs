//! The part of the noise report about people: their pages, and how soon they acknowledge.

use alloc::{
    collections::BTreeMap,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::time::{Timestamp, duration::format_prometheus};
use campana_config::Config;
use campana_storage::history::{
    AlertIndex, EventKind, HistoryFilter, NotificationReason, NotificationRecord, RecordedHistory,
    on_call::AcknowledgementEvent,
};

use super::{
    Clock, Report,
    hours::Hours,
    lost_notifications,
    owners::{Owner, Owners},
};
use crate::past_rosters::visit_rosters;

/// The counts of one person.
#[derive(Clone, Debug, Default)]
pub struct PersonRow {
    /// Notifications with a firing alert that were delivered to the person's own channels, without
    /// partial recoveries.
    pub(super) pages: usize,
    pub(super) at_night: usize,
    /// The time from the first page to each of the person's acknowledgements, ascending.
    pub(super) waits: Vec<Duration>,
}

/// For each alert, when each person was first paged since it began or was last acknowledged.
type Unanswered<'a> = BTreeMap<AlertIndex, BTreeMap<&'a Arc<str>, Timestamp>>;

/// Returns whether a notification was delivered, and for more than a partial recovery.
pub(super) fn is_page(history: &RecordedHistory, sent: &NotificationRecord) -> bool {
    sent.is_delivered() && history.reason(sent) != NotificationReason::PartialRecovery
}

impl PersonRow {
    /// The headings of [`cells`](Self::cells).
    pub const HEADINGS: [&str; 4] = ["Pages", "At night", "Acknowledged", "Time to acknowledge"];

    /// Returns the row's table cells. The time to acknowledge is the median, or `-` without one.
    pub fn cells(&self) -> [String; 4] {
        let median = self.median_seconds().map(|it| format_prometheus(Duration::from_secs(it)));
        let [pages, at_night, acknowledged] =
            [self.pages, self.at_night, self.waits.len()].map(|it| it.to_string());
        [pages, at_night, acknowledged, median.unwrap_or_else(|| "-".into())]
    }

    pub(super) fn median_seconds(&self) -> Option<u64> {
        let last = self.waits.len().checked_sub(1)?;
        Some(((self.waits[last / 2] + self.waits[last.div_ceil(2)]) / 2).as_secs())
    }
}

impl Report {
    /// Adds the people who were paged about an alert that `is_chosen`, by a notification that
    /// `is_counted`. They are those of the recorded configurations, or else of `config`.
    pub fn with_people(
        self,
        history: &RecordedHistory,
        config: Option<&Config>,
        is_chosen: &dyn Fn(AlertIndex) -> bool,
        is_counted: &dyn Fn(&NotificationRecord) -> bool,
    ) -> Self {
        let ((since, until), mut owners) = (self.period, Owners::default());
        visit_rosters(&[history], since..until, config, |part, recorded, _| {
            owners.add(part.start, recorded);
        });
        self.with_pages(history, owners, config, is_chosen, is_counted)
    }

    /// Adds all pages in `history`, and the hours on call in the histories that it was made of.
    pub(super) fn with_people_and_hours(
        self,
        history: &RecordedHistory,
        members: &[&RecordedHistory],
        config: Option<&Config>,
    ) -> Self {
        let (since, until) = self.period;
        let (mut owners, mut hours) = (Owners::default(), Hours::default());
        let mut has_schedules = config.is_some_and(|own| !own.extensions().schedules.is_empty());
        let unknown = visit_rosters(members, since..until, config, |part, recorded, overrides| {
            owners.add(part.start, recorded);
            has_schedules |= !recorded.extensions().schedules.is_empty();
            overrides.inspect(|overrides| hours.add(&part, recorded.roster(overrides)));
        });
        if has_schedules {
            hours.unknown = unknown.length();
        }
        Self { hours, ..self }.with_pages(history, owners, config, &|_| true, &|_| true)
    }

    fn with_pages(
        mut self,
        history: &RecordedHistory,
        mut owners: Owners,
        config: Option<&Config>,
        is_chosen: &dyn Fn(AlertIndex) -> bool,
        is_counted: &dyn Fn(&NotificationRecord) -> bool,
    ) -> Self {
        let (since, until) = self.period;
        // A server that loads only a part of a file lacks its configuration.
        if let Some(config) = config.filter(|_| owners.is_empty()) {
            owners = Owners::default();
            owners.add(since, config);
        }
        if owners.is_empty() {
            return self;
        }
        let filter = HistoryFilter { until: Some(until), ..HistoryFilter::default() };
        let answers = history.acknowledgement_events(&filter).into_iter();
        let mut answers = answers.filter(|it| !it.is_expiry).peekable();
        let (mut unanswered, lost) = (Unanswered::new(), lost_notifications(history));
        for event in history.events().iter().filter(|event| event.at <= until) {
            let at = event.at;
            while let Some(answer) = answers.next_if(|it| it.at < at) {
                self.count_answer(&answer, &mut unanswered);
            }
            if let EventKind::Ends { alert, .. } = event.kind {
                unanswered.remove(&alert);
            }
            let EventKind::Notification(index) = event.kind else { continue };
            let sent = history.notification(index);
            let owner = owners.get(&history.text(sent.receiver), at);
            let is_page = is_page(history, sent) && is_counted(sent) && !lost.contains(&index);
            let Some(Owner { name: person, location }) = owner.filter(|_| is_page) else {
                continue;
            };
            let alerts = history.notified_alerts(sent).iter();
            let mut firing =
                alerts.filter(|(alert, is_resolved)| !is_resolved && is_chosen(*alert)).peekable();
            if at >= since && firing.peek().is_some() {
                let row = self.people.entry(person.clone()).or_default();
                row.pages += 1;
                let own_clock = location.as_ref().map(|location| {
                    Clock::Offset((location.offset_seconds(at.parts().0) / 60) as i16)
                });
                row.at_night += usize::from(own_clock.as_ref().unwrap_or(&self.clock).is_night(at));
            }
            for (alert, _) in firing {
                unanswered.entry(*alert).or_default().entry(person).or_insert(at);
            }
        }
        answers.for_each(|it| self.count_answer(&it, &mut unanswered));
        self.people.values_mut().for_each(|it| it.waits.sort_unstable());
        self
    }

    fn count_answer(&mut self, event: &AcknowledgementEvent, unanswered: &mut Unanswered<'_>) {
        let answer = &event.acknowledgement;
        let pages = event.alerts.iter().filter_map(|it| unanswered.remove(it)).flatten();
        let own = pages.filter(|it| it.0.eq_ignore_ascii_case(&answer.created_by));
        if let Some((person, at)) = own.min_by_key(|it| it.1)
            && event.at >= self.period.0
        {
            self.people.entry(person.clone()).or_default().waits.push(answer.starts_at.since(at));
        }
    }
}
