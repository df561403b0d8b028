//! The timeline of an alert, from its records in history.

mod outages;

use alloc::{borrow::ToOwned as _, format, string::String, vec::Vec};
use core::ops::Range;

use campana_base::time::Timestamp;
use campana_config::access::Permission;
use campana_labels::Labels;
use campana_model::{
    alert::Entry,
    on_call::{Acknowledgement, Duty, ManualEscalation},
    silence::Silence,
};
use campana_storage::history::{
    AuditAccess, Event, EventKind, GapCause, HistoryFilter, MuteCause, MuteSource,
    NotificationReason, NotificationRecord, PageChange, RecordedHistory, Resolution, SilenceChange,
    SilenceEvent, TimelineEntry, TimelineEvent,
    on_call::{AnyEvent, ESCALATION_REASON, PageEvent},
};
use maud::{Html, html};

use self::outages::Outages;
use super::{
    context::Context,
    formatting::{excerpt, plural, severity_of, short},
    layout::icon,
    people,
};

/// Maximum characters of a comment.
const COMMENT_MAX: usize = 200;

/// One step of the timeline.
pub(super) struct Step {
    pub(super) at: Timestamp,
    pub(super) icon: &'static str,
    pub(super) class: &'static str,
    /// The bold part.
    pub(super) what: String,
    pub(super) more: String,
    /// The expandable error details.
    pub(super) detail: Option<String>,
}

impl Step {
    pub(super) fn new(at: Timestamp, icon: &'static str, what: String, more: String) -> Self {
        Self { at, icon, class: "", what, more, detail: None }
    }
}

/// The records of one alert.
pub(super) struct Records<'a> {
    pub(super) cx: Context<'a>,
    /// History, read for the alert's fingerprint.
    pub(super) history: &'a RecordedHistory,
    pub(super) labels: &'a Labels,
    /// The times at which the records were written.
    pub(super) period: Range<Timestamp>,
    /// Formats the times within the text of a step.
    pub(super) clock: &'a dyn Fn(Timestamp) -> String,
}

/// The steps of one alert from history.
#[derive(Default)]
pub(super) struct Steps {
    /// All but the `answers`, oldest first.
    pub(super) events: Vec<Step>,
    /// The creation and the expiry of acknowledgements, manual escalations and pages by hand. The
    /// page of a current alert takes those from memory, because history lags by some seconds.
    pub(super) answers: Vec<Step>,
}

/// A delivered notification.
#[derive(Clone, Copy)]
struct Delivery<'a> {
    at: Timestamp,
    sent: &'a NotificationRecord,
    duty: Option<&'a Duty>,
    /// Its attempts in all flushes.
    attempts: usize,
}

impl Steps {
    fn add_on_call(&mut self, event: AnyEvent) {
        match event {
            AnyEvent::Escalation(event) => self.answers.push(escalated(&event.escalation)),
            AnyEvent::Acknowledgement(event) => {
                let own = &event.acknowledgement;
                self.answers.push(match event.is_expiry {
                    true => ended(own.ends_at, &own.created_by, " was ended"),
                    false => acknowledged(own),
                });
            }
            AnyEvent::Coverage(event) if event.is_timeout() => {
                self.answers.push(ended(event.at, &event.created_by, " ran out"));
            }
            AnyEvent::Coverage(event) => {
                let (_, how) = event.reason();
                let step = ended(event.at, &event.created_by, &format!(" {how}"));
                self.events.push(Step { icon: "info", ..step });
            }
            AnyEvent::IgnoredReply(event) => {
                let (_, why) = event.reason();
                let what =
                    format!("A reply from {} acknowledged nothing", short(event.author(), 60));
                self.events.push(Step::new(event.at, "info", what, format!(": {why}")));
            }
            AnyEvent::Event(_) | AnyEvent::Page(_) | AnyEvent::Override(_) => {}
        }
    }
}

fn resolved(at: Timestamp, how: Resolution) -> Step {
    let more = if how == Resolution::Silent { ": its sender stopped refreshing it" } else { "" };
    Step::new(at, "ok", "Resolved".to_owned(), more.to_owned())
}

fn quoted(comment: &str) -> String {
    if comment.is_empty() {
        String::new()
    } else {
        format!(": “{}”", excerpt(comment, COMMENT_MAX))
    }
}

pub(super) fn fired(at: Timestamp, labels: &Labels) -> Step {
    let class = severity_of(labels);
    let class = if class == "other" { "" } else { class };
    let icon = if class.is_empty() { "other" } else { class };
    Step { class, ..Step::new(at, icon, "Started firing".to_owned(), String::new()) }
}

pub(super) fn acknowledged(it: &Acknowledgement) -> Step {
    let what = format!("Acknowledged by {}", short(&it.created_by, 60));
    Step::new(it.starts_at, "ok", what, quoted(&it.comment))
}

/// Returns the step for the end of an acknowledgement. `how` completes the sentence.
pub(super) fn ended(at: Timestamp, author: &str, how: &str) -> Step {
    Step::new(at, "ring", format!("The acknowledgement of {}", short(author, 60)), how.into())
}

pub(super) fn escalated(it: &ManualEscalation) -> Step {
    let to = it.receiver.as_ref().map(|name| format!(" to {}", short(name, 60)));
    let what = format!("Escalated{} by {}", to.unwrap_or_default(), short(&it.created_by, 60));
    Step::new(it.at, "ring", what, quoted(&it.comment))
}

/// Returns the step for a change of a page by hand, on the timeline of its own alert or, if
/// `is_original`, on that of the alert which it has copied.
fn page_changed(
    at: Timestamp,
    change: PageChange,
    [receiver, author, text]: [&str; 3],
    is_original: bool,
) -> Step {
    let (receiver, author) = (short(receiver, 60), short(author, 60));
    if !change.is_beginning() {
        let (_, how) = change.describe();
        let class = if change == PageChange::Unanswered { "critical" } else { "" };
        let step = Step::new(at, "info", format!("The page to {receiver}"), format!(" {how}"));
        return Step { class, ..step };
    }
    let what = if is_original {
        format!("Escalated to {receiver} by {author}")
    } else {
        format!("{author} paged {receiver}")
    };
    Step::new(at, "ring", what, quoted(text))
}

/// Returns the steps of the stored page that an alert belongs to, and of those that have copied it
/// from a time on, oldest first.
pub(super) fn stored_pages(cx: Context<'_>, entry: &Entry, since: Timestamp) -> Vec<Step> {
    let (hash, mut steps) = (entry.nflog_hash, Vec::new());
    for page in cx.view.hand_pages().iter() {
        let texts = [&*page.receiver, &*page.created_by, &*page.text];
        for alert in &page.alerts {
            let is_original = alert
                .original
                .is_some_and(|original| original.hash == hash && original.fired_at >= since);
            if is_original || alert.hash == hash {
                let step = |at, change| page_changed(at, change, texts, is_original);
                steps.push(step(page.created_at, PageChange::Created));
                steps.extend(alert.end().map(|end| step(end.at, PageChange::from(&end.cause))));
            }
        }
    }
    steps.sort_by_key(|step| step.at);
    steps
}

impl Records<'_> {
    /// Returns the steps, oldest first.
    pub(super) fn steps(&self) -> Steps {
        let history = self.history;
        let fingerprint = Some(self.labels.fingerprint().0);
        let query = HistoryFilter { fingerprint, limit: usize::MAX, ..HistoryFilter::default() };
        let access =
            if self.cx.may(Permission::Admin) { AuditAccess::Granted } else { AuditAccess::Denied };
        let firings = history.episodes_of_one();
        let started_at = |at: Timestamp| {
            let begun = &firings[..firings.partition_point(|(_, recorded_at)| *recorded_at <= at)];
            begun.last().map_or(Timestamp::EPOCH, |(firing, _)| firing.starts_at)
        };
        let own = firings.iter().filter(|(_, recorded_at)| self.period.contains(recorded_at));
        let mut all = Steps::default();
        all.events.extend(own.map(|(firing, _)| fired(firing.starts_at, self.labels)));
        let mut outages = Outages::default();
        outages.begin_firing(self.period.start);
        for TimelineEntry { at, event } in history.timeline(&query, access) {
            match event {
                TimelineEvent::Other(AnyEvent::Page(page)) => all.answers.extend(self.page(&page)),
                TimelineEvent::Other(AnyEvent::Event(Event {
                    kind: EventKind::Ends { ended_at, how, .. },
                    ..
                })) => {
                    // A firing can end at the instant at which the next one is recorded.
                    let is_own = self.period.start < at && at <= self.period.end;
                    all.events.extend(is_own.then(|| resolved(ended_at, how)));
                }
                _ if !self.period.contains(&at) => {}
                TimelineEvent::Other(AnyEvent::Event(event)) => {
                    if matches!(event.kind, EventKind::Fires { .. }) && !history.is_update(&event) {
                        outages.begin_firing(at);
                    }
                }
                TimelineEvent::Other(event) => all.add_on_call(event),
                TimelineEvent::Notification(sent, duty) => {
                    let attempts = outages.add(history, at, sent);
                    let delivery = Delivery { at, sent, duty: duty.as_deref(), attempts };
                    all.events.extend(
                        sent.is_delivered().then(|| self.delivery(delivery, started_at(at))),
                    );
                }
                TimelineEvent::Silence(event) => all.events.push(self.silence_changed(at, event)),
                TimelineEvent::Mute(_, MuteSource::Other(cause)) => {
                    all.events.push(muted(at, &cause))
                }
                TimelineEvent::Mute(_, MuteSource::Silence(version)) => {
                    // The files that were read may begin after both.
                    let silence = history.silence(version);
                    all.events.push(self.silenced(silence.starts_at.max(started_at(at)), silence));
                }
            }
        }
        all.events.extend(outages.into_steps(self));
        all.events.sort_by_key(|step| step.at);
        all
    }

    /// Returns a step for each part of a period without history.
    pub(super) fn gaps(&self, from: Timestamp, until: Timestamp) -> Vec<Step> {
        let gaps = self.history.gaps(from, until).into_iter();
        // The page of a current alert reads only the last files, although earlier ones exist.
        let kept_since = self.cx.view.disk.history.map_or(Timestamp::MAX, |kept| kept.since);
        let gaps = gaps.filter(|gap| gap.cause != GapCause::Deleted || gap.from < kept_since);
        let steps = gaps.map(|mut gap| {
            if gap.cause == GapCause::Deleted {
                gap.until = gap.until.min(kept_since);
            }
            let more = format!(" until {}: {}", (self.clock)(gap.until), gap.cause.describe());
            Step::new(gap.from, "info", "No history".to_owned(), more)
        });
        steps.collect()
    }

    fn silenced(&self, at: Timestamp, silence: &Silence) -> Step {
        let more = format!(" until {}{}", (self.clock)(silence.ends_at), quoted(&silence.comment));
        Step::new(at, "hush", format!("Silenced by {}", short(&silence.created_by, 60)), more)
    }

    /// Returns the step for a change of a silence. Its comment tells it from other silences.
    fn silence_changed(&self, at: Timestamp, event: SilenceEvent<'_>) -> Step {
        let SilenceEvent { silence, change, user } = event;
        let is_end = matches!(change, SilenceChange::Expired | SilenceChange::RanOut);
        let was = if change == SilenceChange::RanOut { "" } else { "was " };
        let mut more = String::new();
        more.extend((!is_end).then(|| format!(" until {}", (self.clock)(silence.ends_at))));
        more.extend(user.map(|user| format!(" by {}", short(user, 60))));
        let what = format!("The silence {was}{}", change.verb());
        Step::new(at, if is_end { "ring" } else { "hush" }, what, more + &quoted(&silence.comment))
    }

    fn page(&self, event: &PageEvent) -> Option<Step> {
        let PageEvent { at, update, alerts, originals } = event;
        let is_original = self.period.contains(at) && !originals.is_empty();
        let texts = [&*update.receiver, &*update.created_by, &*update.text];
        // A peer's page is recorded before its alert, and so before the period.
        (is_original || !alerts.is_empty())
            .then(|| page_changed(*at, update.change, texts, is_original))
    }

    /// Returns the name of a notification's recipient and, for a person, the words for the channel.
    fn recipient(&self, sent: &NotificationRecord, duty: Option<&Duty>) -> (String, String) {
        let receiver = self.history.text(sent.receiver);
        let is_person = duty.is_some_and(|duty| duty.person.is_some());
        let via = if is_person { format!(" via {}", short(&receiver, 60)) } else { String::new() };
        (people::name(&receiver, duty), via)
    }

    fn delivery(&self, delivery: Delivery<'_>, started_at: Timestamp) -> Step {
        let Delivery { at, sent, duty, attempts } = delivery;
        let (history, (name, via)) = (self.history, self.recipient(sent, duty));
        // History was read for this alert alone.
        let has_ended = history.notified_alerts(sent).iter().all(|(_, is_resolved)| *is_resolved);
        let reason = history.reason(sent);
        let mut more = match (has_ended, reason) {
            (true, _) => " of the resolution".to_owned(),
            (_, NotificationReason::Repeat) => " again (repeat_interval)".to_owned(),
            _ => String::new(),
        } + &via;
        if sent.is_by_peer() {
            more += " by a peer";
        } else if attempts > 1 {
            more += &format!(" after {}", plural(attempts, "attempt"));
        }
        let takeover = duty.and_then(|duty| people::takeover(duty, started_at, self.clock));
        let step =
            (reason == NotificationReason::EscalationStep).then(|| ESCALATION_REASON.to_owned());
        let failed = history.failed_receiver(sent);
        let fallback = failed.map(|name| format!("fallback for {}", short(&name, 60)));
        let reasons = [fallback, step, takeover].into_iter().flatten();
        let reasons = Vec::from_iter(reasons.filter(|_| !has_ended));
        if !reasons.is_empty() {
            more += &format!(": {}", reasons.join(", "));
        }
        Step::new(at, "ok", format!("{name} was notified"), more)
    }
}

fn muted(at: Timestamp, cause: &MuteCause) -> Step {
    let (what, link) = match cause {
        MuteCause::Inhibition(..) => ("Inhibited".to_owned(), ""),
        MuteCause::Window(_) => ("Muted".to_owned(), ""),
        MuteCause::Intervals { receiver, .. } => {
            (format!("{} was not notified", short(receiver, 60)), ": muted")
        }
    };
    let more = format!("{link} {}", cause.describe());
    Step::new(at, "hush", what, more)
}

/// Renders steps in their order.
pub(super) fn show(cx: Context<'_>, steps: &[Step]) -> Html {
    html! {
        ol.steps {
            @for step in steps {
                li class=[(!step.class.is_empty()).then_some(step.class)] {
                    (cx.time(step.at)) (icon(step.icon))
                    div {
                        @if !step.what.is_empty() { b { bdi { (step.what) } } }
                        bdi { (step.more) }
                        @if let Some(detail) = &step.detail {
                            details { summary { "Error details" } code { (short(detail, 1000)) } }
                        }
                    }
                }
            }
        }
    }
}
