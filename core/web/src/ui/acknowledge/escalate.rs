//! The labels of the buttons that escalate alerts. A step that would page only the author is
//! skipped, so a label depends on the name that is entered.

use alloc::{collections::BTreeSet, format, string::String, sync::Arc, vec::Vec};

use campana_base::{id::AlertId, json::Json};
use campana_config::access::Permission;
use campana_model::alert::Entry;
use maud::{Html, html};

use super::Purpose;
use crate::ui::{context::Context, formatting::part_prefix, paging::PAGE_ALERTS_MAX, people};

/// The label of a button, and those for the authors who would get another.
pub(super) struct Label {
    pub(super) text: String,
    /// It is empty for a user who is signed in.
    by_author: Vec<(Arc<str>, String)>,
}

/// What a manual escalation of some alerts would do.
struct NextStep {
    /// How many of the alerts have one.
    alerts: usize,
    receivers: BTreeSet<Arc<str>>,
}

impl NextStep {
    fn of(cx: Context<'_>, alerts: &[(AlertId, &Entry)], author: Option<&str>) -> Option<Self> {
        let all = alerts.iter().map(|(id, entry)| cx.view.next_by_hand(*id, entry, author, cx.now));
        let all = Vec::from_iter(all.filter(|receivers| !receivers.is_empty()));
        (!all.is_empty())
            .then(|| Self { alerts: all.len(), receivers: all.into_iter().flatten().collect() })
    }
}

impl Label {
    pub(super) const fn plain(text: String) -> Self {
        Self { text, by_author: Vec::new() }
    }

    /// Returns the label of the form's button, if any of the alerts has a next step.
    pub(super) fn of_form(cx: Context<'_>, alerts: &[(AlertId, &Entry)]) -> Option<Self> {
        Self::of(cx, alerts, "Nobody but you is left to page", &|count, who| {
            format!("Escalate {}now to {who}", part_prefix(count, alerts.len()))
        })
    }

    /// `write` gets the number of alerts with a next step, and whom that pages.
    fn of(
        cx: Context<'_>,
        alerts: &[(AlertId, &Entry)],
        without_step: &str,
        write: &dyn Fn(usize, String) -> String,
    ) -> Option<Self> {
        let describe =
            |next: &NextStep| write(next.alerts, people::everybody(cx, &next.receivers, cx.now));
        let next = NextStep::of(cx, alerts, cx.user())?;
        let mut label = Self::plain(describe(&next));
        let receivers = next.receivers.iter().filter(|_| cx.user().is_none());
        let paged = receivers.filter_map(|name| cx.view.roster().paged_by(name, cx.now).person);
        for author in BTreeSet::from_iter(paged) {
            let own = NextStep::of(cx, alerts, Some(&author));
            let text = own.as_ref().map_or_else(|| without_step.into(), describe);
            label.by_author.extend((text != label.text).then_some((author, text)));
        }
        Some(label)
    }

    /// Renders the text. The script replaces it for the name that it knows.
    pub(super) fn show(&self) -> Html {
        let mut json = Json::default();
        let others = self.by_author.iter().map(|(name, text)| (name.to_ascii_lowercase(), text));
        json.list([(String::new(), &self.text)].into_iter().chain(others), |json, (name, text)| {
            json.list([&name, text], |json, part| json.string(part));
        });
        let texts = (!self.by_author.is_empty()).then_some(json.text);
        html! { bdi data-by-author=[texts] { (self.text) } }
    }

    /// Renders the other labels, for a browser without the script.
    pub(super) fn exceptions(&self) -> Html {
        html! { @for (author, text) in &self.by_author {
            p.no-script { span { "If you are " bdi { (author) } ": " bdi { (text) } } }
        } }
    }
}

/// Renders a link to the form that escalates some alerts, if they have a next step or somebody on
/// call could be paged. For one alert, it names whom the next step would page.
pub(in crate::ui) fn link(cx: Context<'_>, alerts: &[AlertId], page: &str) -> Html {
    const PLAIN: &str = "Escalate…";
    let entries = alerts.iter().filter_map(|id| Some((*id, cx.view.alerts.get(id.0)?)));
    let allowed = entries.filter(|(_, entry)| cx.may_act_on(Permission::Acknowledge, &[entry]));
    let allowed = allowed.take(PAGE_ALERTS_MAX);
    let has_choice = || {
        !cx.view.config.extensions().schedules.targets.is_empty()
            && allowed.clone().any(|(id, entry)| {
                !entry.alert.is_resolved(cx.now) && !cx.view.is_escalation_muted(id, entry, cx.now)
            })
    };
    let has_step = || allowed.clone().any(|alert| NextStep::of(cx, &[alert], cx.user()).is_some());
    let named = |_, who| format!("Escalate to {who}…");
    let only = (alerts.len() == 1).then(|| allowed.clone().next()).flatten();
    let label = only.and_then(|alert| Label::of(cx, &[alert], PLAIN, &named));
    let label = label.or_else(|| (has_choice() || has_step()).then(|| Label::plain(PLAIN.into())));
    html! { @if let Some(label) = label {
        a.btn.escalate href=(Purpose::Escalate.link(page)) { span { (label.show()) } }
    } }
}
