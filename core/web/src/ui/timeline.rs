//! The timeline of an alert, from its records in history.

mod outages;

use alloc::{borrow::ToOwned as _, format, string::String, vec::Vec};
use core::ops::Range;

use campana_base::time::Timestamp;
use campana_labels::Labels;
use campana_model::{
    alert::Entry,
    on_call::{Acknowledgement, ManualEscalation},
    silence::Silence,
};
use campana_storage::history::{
    AlertIndex, EventKind, GapCause, HistoryFilter, MuteCause, NotificationReason,
    NotificationRecord, PageChange, RecordedHistory, Resolution, on_call::ESCALATION_REASON,
};
use maud::{Markup, html};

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
    /// Returns the steps, oldest first, without the creation and the expiry of acknowledgements,
    /// manual escalations and pages by hand. The page of a current alert has those from memory.
    pub(super) fn steps(&self) -> Vec<Step> {
        let (history, all) = (self.history, HistoryFilter::default());
        let mut steps = self.events();
        for it in history.coverage_events(&all).into_iter().filter(|it| !it.is_timeout()) {
            let what = format!("The acknowledgement of {}", short(&it.created_by, 60));
            let step = Step::new(it.at, "info", what, format!(" {}", it.reason().1));
            steps.extend(self.is_its(it.at, &it.alerts).then_some(step));
        }
        for it in history.ignored_replies(&all).iter().filter(|it| self.is_its(it.at, &it.alerts)) {
            let what = format!("A reply from {} acknowledged nothing", short(it.author(), 60));
            steps.push(Step::new(it.at, "info", what, format!(": {}", it.reason().1)));
        }
        let mutes = history.mutes().filter(|(at, ..)| self.period.contains(at));
        steps.extend(mutes.map(|(at, cause, _)| muted(at, cause)));
        steps.sort_by_key(|it| it.at);
        steps
    }

    /// Returns the steps that [`steps`](Self::steps) leaves out.
    pub(super) fn answers(&self) -> Vec<Step> {
        let (history, all, mut steps) = (self.history, HistoryFilter::default(), Vec::new());
        let events = history.escalation_events(&all);
        let own = events.iter().filter(|it| self.is_its(it.at, &it.alerts));
        steps.extend(own.map(|it| escalated(&it.escalation)));
        for event in history.page_events(&all) {
            let (update, is_original) = (&event.update, self.is_its(event.at, &event.originals));
            // A peer's page is recorded before its alert, and so before the period.
            if is_original || event.alerts.iter().any(|alert| self.is_it(*alert)) {
                let texts = [&*update.receiver, &*update.created_by, &*update.text];
                steps.push(page_changed(event.at, update.change, texts, is_original));
            }
        }
        for it in history.acknowledgement_events(&all) {
            let own = &it.acknowledgement;
            steps.extend(self.is_its(it.at, &it.alerts).then(|| match it.is_expiry {
                true => ended(own.ends_at, &own.created_by, " was ended"),
                false => acknowledged(own),
            }));
        }
        let timeouts = history.coverage_events(&all).into_iter().filter(|it| it.is_timeout());
        let own = timeouts.filter(|it| self.is_its(it.at, &it.alerts));
        steps.extend(own.map(|it| ended(it.at, &it.created_by, " ran out")));
        steps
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

    pub(super) fn silenced(&self, at: Timestamp, silence: &Silence) -> Step {
        if silence.ends_at <= at {
            return Step::new(at, "ring", "A silence expired".to_owned(), String::new());
        }
        let more = format!(" until {}{}", (self.clock)(silence.ends_at), quoted(&silence.comment));
        Step::new(at, "hush", format!("Silenced by {}", short(&silence.created_by, 60)), more)
    }

    fn is_it(&self, alert: AlertIndex) -> bool {
        self.history.labels(alert) == self.labels
    }

    fn is_its(&self, at: Timestamp, alerts: &[AlertIndex]) -> bool {
        self.period.contains(&at) && alerts.iter().any(|it| self.is_it(*it))
    }

    fn events(&self) -> Vec<Step> {
        let history = self.history;
        let (mut steps, mut started_at) = (Vec::<Step>::new(), Timestamp::EPOCH);
        let mut outages = Outages::default();
        for event in history.events() {
            let now = event.at;
            if let EventKind::Fires { starts_at, .. } = event.kind {
                started_at = starts_at.min(now);
            }
            // A firing can end at the instant at which the next one is recorded.
            let is_end = matches!(event.kind, EventKind::Ends { .. });
            let Range { start, end } = self.period;
            if now < start || now > end || now == if is_end { start } else { end } {
                continue;
            }
            match event.kind {
                EventKind::Fires { alert, is_known, .. }
                    if self.is_it(alert)
                        && !history.is_update(event)
                        && (!is_known || now == start) =>
                {
                    steps.push(fired(started_at, self.labels));
                    outages.begin_firing(now);
                }
                EventKind::Ends { alert, ended_at, how }
                    if self.is_it(alert) && how != Resolution::Again =>
                {
                    let more = match how {
                        Resolution::Silent => ": its sender stopped refreshing it".to_owned(),
                        _ => String::new(),
                    };
                    steps.push(Step::new(ended_at, "ok", "Resolved".to_owned(), more));
                }
                EventKind::Notification(index) => {
                    let sent = history.notification(index);
                    let mut alerts = history.notified_alerts(sent).iter();
                    let Some(&(_, has_ended)) = alerts.find(|(alert, _)| self.is_it(*alert)) else {
                        continue;
                    };
                    let attempts = outages.add(history, now, sent);
                    if sent.is_delivered() {
                        steps.push(self.delivery(now, (sent, attempts), has_ended, started_at));
                    }
                }
                EventKind::Silence(index, false) => {
                    let silence = history.silence(index);
                    if silence.matches(self.labels) {
                        steps.push(self.silenced(now, silence));
                    }
                }
                _ => {}
            }
        }
        steps.extend(outages.into_steps(self));
        steps
    }

    /// Returns the name of a notification's recipient and, for a person, the words for the channel.
    fn recipient(&self, sent: &NotificationRecord) -> (String, String) {
        let (receiver, duty) = (self.history.text(sent.receiver), self.history.duty(sent));
        let is_person = duty.is_some_and(|duty| duty.person.is_some());
        let via = if is_person { format!(" via {}", short(&receiver, 60)) } else { String::new() };
        (people::name(&receiver, duty), via)
    }

    /// Returns the step for a delivered notification. Its `attempts` are those of all flushes.
    fn delivery(
        &self,
        at: Timestamp,
        (sent, attempts): (&NotificationRecord, usize),
        has_ended: bool,
        started_at: Timestamp,
    ) -> Step {
        let (history, (name, via)) = (self.history, self.recipient(sent));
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
        let duty = history.duty(sent);
        let takeover = duty.and_then(|it| people::takeover(it, started_at, self.clock));
        let step =
            (reason == NotificationReason::EscalationStep).then(|| ESCALATION_REASON.to_owned());
        let failed = history.failed_receiver(sent);
        let fallback = failed.map(|it| format!("fallback for {}", short(&it, 60)));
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
pub(super) fn show(cx: Context<'_>, steps: &[Step]) -> Markup {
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
