//! The page of one firing in history, and its text for a postmortem.

use alloc::{borrow::ToOwned as _, format, string::String, vec::Vec};
use core::time::Duration;

use campana_base::time::Timestamp;
use campana_labels::Labels;
use campana_storage::history::{
    Episode, HistoryFilter, RecordedHistory, StoredHistory, detail::HISTORY_WAIT,
};
use campana_template::subject_of;
use maud::{Html, html};

use super::{
    alert_parts::{self, episode_link, read_error_list, title_of},
    context::Context,
    formatting::{
        ANNOTATION_TEXT_MAX, exact, excerpt, external_link, is_link, long, severity_of, short,
    },
    layout::{self, Head, Tab, labelled_icon, severity_icon},
    markdown::{escape, with_links},
    rendered::Rendered,
    timeline::{self, Records, Step, Steps},
};

/// The maximum number of steps on the page. Beyond it, those in the middle are left out.
const STEPS_MAX: usize = 300;

/// How long before the time of a link a firing may have ended. A sender can backdate a resolution
/// to before the moment at which the link was made.
const BACKDATED_MAX: Duration = Duration::from_secs(300);

/// One firing with its records.
struct Firing<'a> {
    cx: Context<'a>,
    history: &'a RecordedHistory,
    episode: &'a Episode,
    labels: &'a Labels,
    annotations: Labels,
    /// When it was recorded, and when the next firing was.
    recorded: (Timestamp, Timestamp),
}

/// Renders the firing of an alert that was in progress `at` a time, or else its last one.
pub(super) fn page(
    cx: Context<'_>,
    stored: &StoredHistory,
    fingerprint: &str,
    at: Option<Timestamp>,
) -> Rendered {
    let wanted = u64::from_str_radix(fingerprint, 16).ok().filter(|_| !stored.files.is_empty());
    let query = HistoryFilter { fingerprint: wanted, ..HistoryFilter::default() };
    let mut history = wanted.map(|_| stored.read(&query)).unwrap_or_default();
    // The newer records have taken the memory budget.
    if let Some(at) = at.filter(|at| history.loaded_since().is_some_and(|since| *at < since)) {
        drop(history);
        history = stored.read(&HistoryFilter { until: Some(at + BACKDATED_MAX), ..query });
    }
    let all = history.episodes_of_one();
    let Some(index) = find(&all, at) else { return not_found(cx, &history, fingerprint, at) };
    let (episode, recorded_at) = &all[index];
    let firing = Firing {
        cx,
        history: &history,
        episode,
        labels: history.labels(episode.alert),
        annotations: history.annotation_set(episode.annotations),
        recorded: (*recorded_at, all.get(index + 1).map_or(Timestamp::MAX, |it| it.1)),
    };
    Rendered::html(200, firing.render(fingerprint))
}

fn find(all: &[(Episode, Timestamp)], at: Option<Timestamp>) -> Option<usize> {
    let Some(at) = at else { return all.len().checked_sub(1) };
    // A link has milliseconds.
    let has_begun = |it: &Episode| it.starts_at < at + Duration::from_millis(1);
    let lasts = |it: &Episode, until: Timestamp| {
        it.ended_at.is_none_or(|end| end.as_micros() >= until.as_micros())
    };
    (all.iter().position(|it| has_begun(&it.0) && lasts(&it.0, at)))
        .or_else(|| all.iter().rposition(|it| has_begun(&it.0) && lasts(&it.0, at - BACKDATED_MAX)))
}

fn not_found(
    cx: Context<'_>,
    history: &RecordedHistory,
    fingerprint: &str,
    at: Option<Timestamp>,
) -> Rendered {
    let is_known = history.alerts().len() > 0 || cx.view.alert_by_print(fingerprint).is_some();
    let main = html! {
        h1 { "Alert not found" }
        p {
            @match at {
                Some(at) => { "History has no firing of " code { (fingerprint) } " at " (cx.time(at)) "." },
                None if cx.has_history => {
                    "There is no alert " code { (fingerprint) } " now, and none in history."
                },
                None => { "There is no alert " code { (fingerprint) } " now." },
            }
            @if at.is_some_and(|at| cx.now < at + 2 * HISTORY_WAIT) {
                " New records appear within " (long(HISTORY_WAIT)) "."
            }
        }
        (read_error_list(history))
        @if is_known {
            p { a href=(cx.link(&format!("/alerts/{fingerprint}"), &[])) { "Show the alert" } }
        }
        p { a href=(cx.link("/", &[])) { "All alerts" } }
    };
    Rendered::html(404, layout::frame(cx, Head::new(Tab::Alerts, "Alert not found"), &main))
}

impl Firing<'_> {
    const fn start(&self) -> Timestamp {
        self.episode.starts_at
    }

    fn end(&self) -> Option<Timestamp> {
        self.episode.ended_at
    }

    /// Returns the steps, oldest first.
    fn steps(&self, clock: &dyn Fn(Timestamp) -> String) -> Vec<Step> {
        let Self { cx, history, labels, recorded: (from, until), .. } = *self;
        let records = Records { cx, history, labels, period: from..until, clock };
        let (start, end) = (self.start(), self.end().unwrap_or(cx.now));
        // The sort is stable. At equal times, a request stands before the notification it causes.
        let Steps { answers: mut steps, events } = records.steps();
        steps.retain(|step| step.at <= end);
        let is_relevant =
            |step: &Step| step.at <= end || step.icon != "hush" && step.icon != "ring";
        steps.extend(events.into_iter().filter(is_relevant));
        steps.extend(records.gaps(start, end));
        steps.sort_by_key(|it| it.at);
        if let Some(count @ 1..) = steps.len().checked_sub(STEPS_MAX) {
            let (first, more) = (STEPS_MAX / 2, " further events are left out".to_owned());
            let note = Step::new(steps[first].at, "info", format!("{count}"), more);
            steps.splice(first..first + count, [note]);
        }
        steps
    }

    /// Explains a firing that has reached nobody, unless its timeline does.
    fn why_not_notified(&self, steps: &[Step]) -> Option<&'static str> {
        let has_reason = self.episode.failed > 0 || steps.iter().any(|it| it.icon == "hush");
        let mut routes = Vec::new();
        self.cx.view.config.tree.matches(self.labels, &mut routes);
        let routes =
            Vec::from_iter(routes.into_iter().map(|it| self.cx.view.config.tree.route(it)));
        let lasted = self.end().unwrap_or(self.cx.now).since(self.recorded.0);
        self.episode.delivered.is_empty().then(|| match () {
            () if has_reason => "No notification was delivered; the timeline has the reasons.",
            () if routes.iter().all(|it| self.cx.view.config.discards(&it.receiver)) => {
                "No notification is recorded. In the current configuration, its receivers have no \
                 integrations."
            }
            () if routes.iter().all(|it| lasted < it.group_wait.max(it.group_interval)) => {
                "No notification is recorded. It fired for less than the group_wait or the \
                 group_interval of its routes."
            }
            () => "No notification is recorded.",
        })
    }

    fn render(&self, fingerprint: &str) -> Html {
        let Self { cx, history, labels, annotations, .. } = self;
        let (cx, start) = (*cx, self.start());
        let (title, steps) = (title_of(labels, annotations), self.steps(&|at| cx.clock(at)));
        let link = episode_link(cx, history, self.episode, cx.now);
        let graph = history.generator_url(self.episode.alert);
        let is_current =
            cx.view.alert_by_print(fingerprint).is_some_and(|it| !it.1.alert.is_resolved(cx.now));
        let main = html! {
            (alert_parts::crumbs(cx, labels))
            div.lead #firing {
                h1 { bdi { (short(&title, ANNOTATION_TEXT_MAX)) } }
                p.verdict { @match self.end() {
                    Some(end) => { (labelled_icon("ok", "resolved")) span {
                        "Resolved at " (cx.time(end)) " after " (long(end.since(start)))
                        ". It started at " (cx.time(start)) "."
                    } },
                    None => { (severity_icon(severity_of(labels))) span {
                        "Started at " (cx.time(start)) ". History has no resolution yet."
                    } },
                } }
            }
            (read_error_list(history))
            div.acts {
                @if is_current {
                    a.btn.main href=(cx.link(&format!("/alerts/{fingerprint}"), &[])) {
                        "Open the firing alert"
                    }
                }
                button.only-script type="button" data-copy="markdown" { "Copy" }
                a.btn #permalink href=(link) { "Permanent link" }
                @if is_link(&graph) { (external_link(&graph, &html! { "Graph" }, "btn")) }
            }
            div.split {
                div {
                    section.card aria-labelledby="what" {
                        h2 #what { "Timeline" }
                        @if let Some(text) = self.why_not_notified(&steps) { p { (text) } }
                        (timeline::show(cx, &steps))
                    }
                    details.card {
                        summary { "As Markdown" }
                        pre.config #markdown tabindex="0" role="region" aria-label="Markdown" {
                            (self.markdown(&title))
                        }
                    }
                }
                div {
                    (alert_parts::labels(cx, labels))
                    (alert_parts::annotations(labels, annotations))
                    (alert_parts::last_days(cx, fingerprint, labels, Some(history), Some(7)))
                }
            }
        };
        layout::frame(cx, Head::new(Tab::History, &short(&title, 80)), &main)
    }

    /// Returns the firing as Markdown, with times in UTC.
    fn markdown(&self, title: &str) -> String {
        let (start, steps) = (self.start(), self.steps(&exact));
        let (subject, title) = (escape(&subject_of(self.labels)), with_links(&excerpt(title, 200)));
        // Indented text would be a code block.
        let title = title.trim_start();
        let mut text = format!("## {subject}\n\n{title}\n\n- Started: {}\n", exact(start));
        text += &match self.end() {
            Some(end) => format!("- Resolved: {}, after {}\n", exact(end), long(end.since(start))),
            None => "- Not resolved\n".to_owned(),
        };
        text.extend(self.why_not_notified(&steps).map(|it| format!("- {}\n", escape(it))));
        text += "\n### Timeline\n\n";
        for Step { at, what, more, detail, .. } in &steps {
            let detail = detail.as_ref().map(|it| format!(" ({})", excerpt(it, 200)));
            let more = with_links(&format!("{more}{}", detail.unwrap_or_default()));
            text += &format!("- {}: **{}**{more}\n", exact(*at), escape(what).trim());
        }
        for (heading, set) in [("Labels", self.labels), ("Annotations", &self.annotations)] {
            text.extend((!set.is_empty()).then(|| format!("\n### {heading}\n\n")));
            for (name, value) in set.iter() {
                let value = with_links(&excerpt(value, ANNOTATION_TEXT_MAX));
                text += &format!("- {}: {value}\n", escape(name).trim_start());
            }
        }
        text
    }
}
