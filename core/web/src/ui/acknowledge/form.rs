//! The form that acknowledges alerts, and the form that escalates them.

use alloc::{
    collections::BTreeSet,
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    id::AlertId,
    json::Json,
    time::duration::{format_prometheus, parse_prometheus},
};
use campana_config::access::Permission;
use campana_labels::{Labels, Matcher, Matchers, Op};
use campana_model::{
    alert::Entry,
    on_call::acknowledgement::ACKNOWLEDGEMENT_TEXT_BYTES_MAX,
    page_label::{PAGE_LABEL, is_page, page_id},
};
use maud::{Html, html};

use super::{Query, escalate::Label, last};
use crate::ui::{
    conditions::write_set,
    context::Context,
    cover::cover,
    formatting::{long, plural, short},
    on_call::acknowledgement_ids,
    problems::worst,
    seen, subjects,
    submission::{author_field, id_field},
};

/// The durations that the form offers besides the configured one, in hours.
const HOURS: [u64; 4] = [1, 4, 24, 72];

/// The action of the page. The two are opposites, and Enter in a field presses a form's first
/// button, so they never share a form.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::ui) enum Purpose {
    Acknowledge,
    Escalate,
}

impl Purpose {
    /// The query parameter that has the [verb](Self::verb).
    pub(in crate::ui) const PARAMETER: &str = "action";

    pub(super) fn of(query: &Query) -> Self {
        let escalates = last(query, Self::PARAMETER) == Some(Self::Escalate.verb());
        if escalates { Self::Escalate } else { Self::Acknowledge }
    }

    /// Returns the link to the form, given a link to the page.
    pub(in crate::ui) fn link(self, page: &str) -> String {
        let (sign, verb) = (if page.contains('?') { '&' } else { '?' }, self.verb());
        format!("{page}{sign}{}={verb}#{verb}", Self::PARAMETER)
    }

    pub(super) const fn verb(self) -> &'static str {
        match self {
            Self::Acknowledge => "acknowledge",
            Self::Escalate => "escalate",
        }
    }

    pub(super) const fn title(self) -> &'static str {
        match self {
            Self::Acknowledge => "Acknowledge alerts",
            Self::Escalate => "Escalate alerts",
        }
    }

    /// Returns the button's label; `None` if it would change none of the `allowed` alerts.
    pub(super) fn button(
        self,
        cx: Context<'_>,
        ids: &[AlertId],
        allowed: &[&Entry],
    ) -> Option<Label> {
        match self {
            _ if !cx.may(Permission::Acknowledge) => None,
            Self::Acknowledge => {
                let is_open =
                    allowed.iter().any(|it| cx.view.acknowledgement(it, cx.now).is_none());
                let text = format!("Acknowledge {}", plural(allowed.len(), "alert"));
                is_open.then(|| Label::plain(text))
            }
            Self::Escalate => {
                let hashes = BTreeSet::from_iter(allowed.iter().map(|entry| entry.nflog_hash));
                let entries = ids.iter().filter_map(|id| Some((*id, cx.view.alerts.get(id.0)?)));
                let entries = entries.filter(|(_, entry)| hashes.contains(&entry.nflog_hash));
                Label::of_form(cx, &Vec::from_iter(entries))
            }
        }
    }
}

/// Renders the form, with the matcher sets that select exactly the alerts in `firing`. The script
/// reads them from `data-covers`.
pub(super) fn form(
    cx: Context<'_>,
    (purpose, button): (Purpose, &Label),
    filter: &[Matcher],
    firing: &[&Entry],
    action: &str,
    receiver: Option<&str>,
) -> Html {
    let Some(sets) = matcher_sets(cx, filter, firing) else {
        return html! {
            p.error #verdict role="alert" {
                "One request cannot select exactly these alerts, because it would need too many \
                matchers. Select fewer at a time, or use campanactl with your own matchers."
            }
        };
    };
    let mut json = Json::default();
    json.list(&sets, |json, set| write_set(json, set.as_slice()));
    html! {
        form.card id=(purpose.verb()) method="post" action=(action) aria-label=(purpose.title())
            data-covers=(json.text) {
            (summary(cx, firing))
            (id_field(cx))
            input type="hidden" name="acknowledgements" value=(acknowledgement_ids(cx, firing));
            @for set in &sets { input type="hidden" name="matchers" value=(set.to_string()); }
            input type="hidden" name="fingerprints" value=(seen::fingerprints(firing));
            input type="hidden" name="seenAt" value=(seen::time(firing, cx.now));
            (author_field(cx))
            div.field {
                label for="comment" { "Comment (optional)" }
                input.in #comment name="comment" value=[cx.filled("comment")]
                    maxlength=(ACKNOWLEDGEMENT_TEXT_BYTES_MAX);
            }
            @if purpose == Purpose::Acknowledge {
                (duration_field(cx))
                div.acts { button.main type="submit" { (button.text) } }
                p.soft {
                    "Stops repeats and escalation. New alerts and resolutions are still sent."
                    @if firing.iter().any(|entry| cx.view.hand_pages().is_timed(entry.nflog_hash)) {
                        " A page by hand resolves when its acknowledgement runs out."
                    }
                }
            } @else {
                input type="hidden" name="escalate" value="now";
                div.acts { button.main.escalate type="submit" { (button.show()) } }
                (button.exceptions())
                @if let Some(receiver) = receiver {
                    input type="hidden" name="receiver" value=(receiver);
                    p.soft {
                        "Sends a page of its own, which escalates until that team answers. The \
                        alerts keep their acknowledgement and their escalation."
                    }
                } @else {
                    p.soft { "Ends any acknowledgement, and sends the next step without its wait." }
                }
            }
        }
    }
}

/// Returns a matcher set that names each page by hand among the `firing` alerts, and sets that
/// match exactly the other alerts. The form's fingerprints keep out the copies that these match.
fn matcher_sets(cx: Context<'_>, filter: &[Matcher], firing: &[&Entry]) -> Option<Vec<Matchers>> {
    let all = firing.iter().map(|entry| &entry.alert.labels);
    let (paged, ordinary): (Vec<&Labels>, Vec<_>) = all.partition(|labels| is_page(labels));
    let mut sets = Vec::new();
    if !ordinary.is_empty() {
        let shown = BTreeSet::from_iter(firing.iter().map(|entry| entry.nflog_hash));
        let others = cx.view.alerts.iter().map(|(_, entry)| entry).filter(|entry| {
            !entry.alert.is_resolved(cx.now)
                && !shown.contains(&entry.nflog_hash)
                && cx.view.hand_pages().of_alert(entry.nflog_hash).is_none()
        });
        let others = others.map(|entry| &entry.alert.labels).collect();
        sets = cover(filter, &cx.scope_labels(Permission::Acknowledge), ordinary, others)?;
    }
    for id in BTreeSet::from_iter(paged.into_iter().filter_map(page_id)) {
        sets.push(Matchers::new(Vec::from([Matcher::new(PAGE_LABEL, Op::Equal, id).ok()?])));
    }
    Some(sets)
}

/// Names the alerts in one line, since their list follows the form.
fn summary(cx: Context<'_>, firing: &[&Entry]) -> Html {
    let is_acknowledged = |entry: &&&Entry| cx.view.acknowledgement(entry, cx.now).is_some();
    let acknowledged = firing.iter().filter(is_acknowledged).count();
    html! { @for first in worst(firing, 1) {
        p { span {
            b { bdi { (subjects::name_of(&first.alert.labels)) } }
            " " bdi { (short(&subjects::subject(&first.alert.labels), 60)) }
            @if firing.len() > 1 { " and " (plural(firing.len() - 1, "more alert")) }
            @if acknowledged > 0 { " · " (acknowledged) " acknowledged" }
        } }
    } }
}

fn duration_field(cx: Context<'_>) -> Html {
    let settings = &cx.view.config.extensions().acknowledgements;
    let hours = HOURS.into_iter().map(|it| Duration::from_secs(it * 3600));
    let durations: BTreeSet<_> =
        hours.filter(|it| *it <= settings.max_duration).chain([settings.duration]).collect();
    let filled = cx.filled("duration").and_then(|text| parse_prometheus(text).ok());
    let chosen = filled.filter(|filled| durations.contains(filled)).unwrap_or(settings.duration);
    html! {
        div.field {
            label for="duration" { "For" }
            select.in #duration name="duration" {
                @for it in durations {
                    option value=(format_prometheus(it)) selected[it == chosen] {
                        (long(it))
                    }
                }
            }
        }
    }
}
