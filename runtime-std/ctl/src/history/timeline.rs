//! The text form of `history show`: one line for each event, mute or gap.

use std::collections::BTreeSet;

use campana_base::text::export::for_terminal;
use campana_core::{
    label::Severity,
    time::{Stamp, Timestamp},
};
use campana_model::on_call::{Duty, ManualEscalation, Override};
use campana_storage::history::{
    AlertIndex, Event, EventKind, Gap, GapCause, HISTORY_WAIT, HistoryFilter, Lifecycle, MuteCause,
    MuteSource, NotificationRecord, PageUpdate, RecordedHistory, Resolution, SilenceChange,
    SilenceEvent, TimelineEvent,
    audit::{AuditRecord, Outcome},
    on_call::{AcknowledgementEvent, AnyEvent, PageEvent},
};

use super::Entry;
use crate::{model::ApiTime, session::now, tabs::row};

/// Returns the lines, whose columns end with tabs. `layout` is the format of times.
pub(super) fn write(
    history: &RecordedHistory,
    query: &HistoryFilter,
    entries: &[(Timestamp, Entry<'_, TimelineEvent<'_>>)],
    current_mutes: &[(AlertIndex, MuteSource)],
    gaps: &[Gap],
    layout: &str,
) -> String {
    let timeline = Timeline { history, query, layout };
    let mut gaps = gaps.iter().peekable();
    let mut out = String::new();
    for (at, entry) in entries {
        while let Some(gap) = gaps.next_if(|gap| gap.from < *at) {
            out += &timeline.gap(gap);
        }
        let (kind, text) = match entry {
            Entry::Event(event) => timeline.describe_entry(event),
            Entry::Audit(record) => describe_action(record, layout),
        };
        out += &timeline.line(*at, kind, &text);
    }
    out.extend(gaps.map(|gap| timeline.gap(gap)));
    for (alert, source) in current_mutes {
        let (verb, cause) = timeline.mute(source);
        let text = format!("{} is {verb} {cause}", timeline.alert(*alert));
        out += &timeline.line(now(), "now", &text);
    }
    if entries.is_empty() && current_mutes.is_empty() {
        out += "no matching event is recorded\n";
        if history.is_live() && query.until.is_none() {
            out += &format!("new events appear within {}s\n", HISTORY_WAIT.as_secs());
        }
        if query.receiver.is_some() {
            // The name may be misspelt.
            let names: BTreeSet<_> = history
                .notifications()
                .map(|(_, sent)| sent)
                .map(|it| history.text(it.receiver))
                .collect();
            let names = Vec::from_iter(names).join(", ");
            let names = if names.is_empty() { "none" } else { &names };
            out += &format!("receivers with notifications: {}\n", for_terminal(names));
        }
    }
    out
}

fn describe_action(record: &AuditRecord, layout: &str) -> (&'static str, String) {
    let AuditRecord { user, address, action, object, refusal, suppressed, facts, .. } = record;
    let sender = match (user.as_deref(), &**address) {
        (None, "") => "the server".to_owned(),
        (user, _) => format!("{} from {address}", user.unwrap_or("anonymous")),
    };
    let mut text = format!("{sender}: {action} {object}").trim_end().to_owned();
    text.extend(
        facts.ends_at.map(|at| format!(" until {}", ApiTime(Stamp::utc(at)).format(layout))),
    );
    text.extend(facts.author.iter().map(|author| format!(" for {author:?}")));
    let Some(reason) = refusal else { return ("action", text) };
    let (kind, earlier) = match facts.outcome {
        Some(Outcome::Failed) => ("FAILED", "failures"),
        _ => ("REFUSED", "refusals"),
    };
    match suppressed {
        0 => (kind, format!("{text}: {reason}")),
        count => (kind, format!("{text}: {reason} (earlier {earlier} not recorded: {count})")),
    }
}

struct Timeline<'a> {
    history: &'a RecordedHistory,
    query: &'a HistoryFilter,
    layout: &'a str,
}

impl Timeline<'_> {
    fn time(&self, at: Timestamp) -> String {
        ApiTime(Stamp::utc(at)).format(self.layout)
    }

    fn line(&self, at: Timestamp, kind: &str, text: &str) -> String {
        row(&[&self.time(at), kind, text])
    }

    fn gap(&self, gap: &Gap) -> String {
        let (until, cause) = match (gap.cause, self.history.begins_at()) {
            (GapCause::BeforeFirst, Some(at)) => (at, "history begins then"),
            _ => (gap.until, gap.cause.describe()),
        };
        self.line(gap.from, "GAP", &format!("no history until {}: {cause}", self.time(until)))
    }

    /// Returns the verb for a mute, and the words that name its cause.
    fn mute(&self, source: &MuteSource) -> (&'static str, String) {
        match source {
            MuteSource::Silence(index) => {
                let silence = self.history.silence(*index);
                let byline = byline(&silence.created_by, &silence.comment);
                let until = self.time(silence.ends_at);
                ("silenced", format!("until {until} {byline} (silence {})", silence.id))
            }
            MuteSource::Other(cause @ MuteCause::Inhibition(..)) => ("inhibited", cause.describe()),
            MuteSource::Other(cause) => {
                let receiver = cause.receiver().map(|name| format!(", for the receiver {name}"));
                ("muted", cause.describe() + &receiver.unwrap_or_default())
            }
        }
    }

    /// Returns the name of an alert and its other labels.
    fn alert(&self, index: AlertIndex) -> String {
        let labels = self.history.labels(index);
        let others = labels.iter().filter(|(name, _)| *name != "alertname");
        let name = labels.get("alertname").unwrap_or("(no name)").to_owned();
        others.fold(name, |text, (name, value)| format!("{text} {name}={value}"))
    }

    fn describe_entry(&self, event: &TimelineEvent<'_>) -> (&'static str, String) {
        match event {
            TimelineEvent::Notification(sent, duty) => self.notification(sent, duty.as_deref()),
            TimelineEvent::Silence(event) => ("silence", self.silence(event)),
            TimelineEvent::Mute(alert, source) => {
                let (verb, cause) = self.mute(source);
                (verb, format!("{} {cause}", self.alert(*alert)))
            }
            TimelineEvent::Other(event) => self.describe_any(event),
        }
    }

    fn describe_any(&self, event: &AnyEvent) -> (&'static str, String) {
        match event {
            AnyEvent::Event(event) => self.describe(event),
            AnyEvent::Acknowledgement(event) => ("ack", self.acknowledgement(event)),
            AnyEvent::Coverage(event) => {
                let alerts: Vec<_> = event.alerts.iter().map(|it| self.alert(*it)).collect();
                (
                    "ack",
                    format!(
                        "{} ({}, acknowledged by {})",
                        event.reason().1,
                        alerts.join("; "),
                        event.created_by
                    ),
                )
            }
            AnyEvent::IgnoredReply(event) => {
                let mut text = format!("ignored, from {}: {}", event.author(), event.reason().1);
                text.extend(event.alerts.iter().map(|it| format!("; {}", self.alert(*it))));
                ("reply", text)
            }
            AnyEvent::Escalation(event) => {
                let alerts = Vec::from_iter(event.alerts.iter().map(|it| self.alert(*it)));
                let ManualEscalation { created_by, comment, receiver, .. } = &*event.escalation;
                let to = receiver.as_ref().map(|name| format!(" to {name}")).unwrap_or_default();
                ("escalated", format!("{}{to} {}", alerts.join("; "), byline(created_by, comment)))
            }
            AnyEvent::Page(event) => ("page", self.page(event)),
            AnyEvent::Override(event) => {
                let Override { person, schedule, starts_at, ends_at, created_by, .. } =
                    &*event.record;
                let (from, until) = (self.time(*starts_at), self.time(*ends_at));
                let text = match event.is_end {
                    true => format!("ended: {person} for {schedule}, created by {created_by}"),
                    false => format!(
                        "created: {person} for {schedule} from {from} until {until} by {created_by}"
                    ),
                };
                ("override", text)
            }
        }
    }

    fn page(&self, event: &PageEvent) -> String {
        let PageUpdate { id, receiver, created_by, text, change, .. } = &event.update;
        let originals = Vec::from_iter(event.originals.iter().map(|alert| self.alert(*alert)));
        let subject = if originals.is_empty() {
            String::new()
        } else {
            format!(" for {}", originals.join("; "))
        };
        let ((_, how), byline) = (change.describe(), byline(created_by, text));
        if change.is_beginning() {
            format!("{how}: to {receiver}{subject} {byline} (page {id})")
        } else {
            format!("{how} (page {id} to {receiver}{subject}, created {byline})")
        }
    }

    fn acknowledgement(&self, event: &AcknowledgementEvent) -> String {
        let it = &event.acknowledgement;
        let matchers = it.matcher_sets.iter().flatten().map(ToString::to_string);
        let matchers = matchers.collect::<Vec<_>>().join(" ");
        let byline = byline(&it.created_by, &it.comment);
        if event.is_expiry {
            return format!("ended: {matchers}, created {byline}");
        }
        format!("created: {matchers} until {} {byline}", self.time(it.ends_at))
    }

    fn describe(&self, event: &Event) -> (&'static str, String) {
        let history = self.history;
        match event.kind {
            EventKind::Fires { alert, .. } if history.is_update(event) => {
                ("updated", format!("{} (annotations changed)", self.alert(alert)))
            }
            EventKind::Fires { alert, .. } => ("FIRING", self.alert(alert)),
            EventKind::Ends { alert, how: Resolution::Silent, ended_at } => {
                let at = self.time(ended_at);
                ("resolved", format!("{} (expired at {at})", self.alert(alert)))
            }
            EventKind::Ends { alert, .. } => ("resolved", self.alert(alert)),
            EventKind::Config(hash, _) => ("configuration", format!("{hash:016x}")),
            EventKind::Member(name, true) => ("joined", history.text(name).into_owned()),
            EventKind::Member(name, false) => ("left", history.text(name).into_owned()),
            EventKind::Run(version, _, Lifecycle::Starts | Lifecycle::GoesOn) => {
                ("start", history.text(version).into_owned())
            }
            EventKind::Run(version, _, Lifecycle::Stops) => {
                ("stop", history.text(version).into_owned())
            }
            EventKind::Notification(_)
            | EventKind::Silence(..)
            | EventKind::Clock(_)
            | EventKind::Whole(_) => {
                unreachable!("a timeline has these in another form, or not at all")
            }
        }
    }

    /// Describes a notification by one alert that the query selects, the most severe firing one.
    fn notification(
        &self,
        notification: &NotificationRecord,
        duty: Option<&Duty>,
    ) -> (&'static str, String) {
        let (history, alerts) = (self.history, self.history.notified_alerts(notification));
        let is_selected =
            |(alert, _): &&(AlertIndex, bool)| self.query.matches(history.labels(*alert));
        let mut text = format!(
            "{} {}: ",
            history.text(notification.receiver),
            history.text(notification.integration)
        );
        let rank = |(alert, is_resolved): &&(AlertIndex, bool)| {
            (*is_resolved, Severity::of(history.labels(*alert)))
        };
        text += &match alerts.iter().filter(is_selected).min_by_key(rank) {
            Some((alert, false)) => format!("firing {}", self.alert(*alert)),
            Some((alert, true)) => format!("resolved {}", self.alert(*alert)),
            None => format!("group {}", history.text(notification.group_key)),
        };
        match alerts.len() {
            0 | 1 => {}
            2 => text += ", with 1 other alert",
            count => text += &format!(", with {} other alerts", count - 1),
        }
        if let Some(duty) = duty {
            text.extend(duty.person.iter().map(|it| format!(", for {it}")));
            text.extend(duty.selected_by.iter().map(|it| format!(", selected by {it}")));
            text.extend(duty.override_by.iter().map(|it| format!(", override by {it}")));
        }
        let failed = history.failed_receiver(notification);
        text.extend(failed.map(|it| format!(", fallback for {it}")));
        if let Some(error) = history.error(notification) {
            ("FAILED", format!("{text}: {error}"))
        } else if notification.is_by_peer() {
            ("delivered", format!("{text} (by a peer)"))
        } else {
            ("delivered", format!("{text} ({})", history.reason_text(notification)))
        }
    }

    /// Describes a change. Only a new silence is certainly the work of its author.
    fn silence(&self, &SilenceEvent { silence, change, user }: &SilenceEvent<'_>) -> String {
        let matchers = silence.matcher_sets.iter().flatten().map(ToString::to_string);
        let mut text = format!("{}: {}", change.verb(), Vec::from_iter(matchers).join(" "));
        if !matches!(change, SilenceChange::Expired | SilenceChange::RanOut) {
            if silence.starts_at > silence.updated_at {
                text += &format!(" from {}", self.time(silence.starts_at));
            }
            text += &format!(" until {}", self.time(silence.ends_at));
        }
        if change == SilenceChange::Created {
            text += &format!(" {}", byline(&silence.created_by, &silence.comment));
        }
        text.extend(user.map(|user| format!(" by {user}")));
        if change == SilenceChange::Edited && !silence.comment.is_empty() {
            text += &format!(": {}", silence.comment);
        }
        text + &format!(" (silence {})", silence.id)
    }
}

/// Names an author, with the comment if there is one.
fn byline(author: &str, comment: &str) -> String {
    if comment.is_empty() { format!("by {author}") } else { format!("by {author}: {comment}") }
}
