//! The acknowledgements and escalation steps of alerts, as the alert list and an alert's page show
//! them.

use alloc::{collections::BTreeSet, string::String, sync::Arc, vec::Vec};

use campana_base::id::AlertId;
use campana_config::access::Permission;
use campana_model::{alert::Entry, on_call::Acknowledgement};
use maud::{Html, html};

use super::{
    context::Context,
    formatting::{grouped, plural, short},
    people, seen,
};

/// The acknowledgements of some alerts.
pub(super) struct Acknowledged<'a> {
    /// The active acknowledgement that ends first, of those that end last for an alert.
    pub(super) first: Option<&'a Arc<Acknowledgement>>,
    ids: BTreeSet<&'a str>,
    /// The authors of the acknowledgements that end last for an alert.
    authors: BTreeSet<&'a str>,
    covered: Vec<AlertId>,
    total: usize,
}

impl<'a> Acknowledged<'a> {
    pub(super) fn of(cx: Context<'a>, alerts: &[AlertId]) -> Self {
        let (ids, authors) = Default::default();
        let mut found =
            Self { first: None, ids, authors, covered: Vec::new(), total: alerts.len() };
        let all = cx.view.acknowledgements();
        if all.is_empty() {
            return found;
        }
        for (id, entry) in alerts.iter().filter_map(|id| Some((*id, cx.view.alerts.get(id.0)?))) {
            let Some(own) = cx.view.acknowledgement(entry, cx.now) else { continue };
            found.covered.push(id);
            found.authors.insert(&own.created_by);
            found.first = found.first.filter(|it| it.ends_at <= own.ends_at).or(Some(own));
            found.ids.extend(all.all_active(entry.nflog_hash, cx.now).map(|it| &*it.id));
        }
        found
    }

    /// Renders the line of a row that says who has its alerts, and who is notified next.
    pub(super) fn line(&self, cx: Context<'_>, holder: Option<Html>, next: Option<Html>) -> Html {
        html! {
            @if self.first.is_some() || holder.is_some() || next.is_some() {
                span.call {
                    @if let Some(holder) = holder { span.holder { (holder) } }
                    @if let Some(it) = self.first {
                        span.by title=(short(&it.comment, 200)) {
                            @if self.covered.len() < self.total {
                                (grouped(self.covered.len())) " of " (grouped(self.total)) " "
                            }
                            "acknowledged by " bdi { (short(&it.created_by, 40)) }
                            @match self.authors.len() {
                                1 => { " until " (cx.time(it.ends_at)) },
                                count => { " and " (plural(count - 1, "other")) },
                            }
                        }
                    }
                    @if let Some(next) = next { span { "next: " (next) } }
                }
            }
        }
    }

    /// Renders the buttons. `link` leads to the acknowledge page of the alerts; the script reads
    /// their matchers from it.
    pub(super) fn buttons(
        &self,
        cx: Context<'_>,
        alerts: &[&Entry],
        link: &str,
        is_main: bool,
    ) -> Html {
        if !cx.may_act_on(Permission::Acknowledge, alerts) {
            return html! {};
        }
        // The API ends a whole acknowledgement, so only the form can end a part of one.
        let mut active = self.ids.iter().filter_map(|id| cx.view.acknowledgements().get(id));
        let needs_form = active.any(|one| parts_to_end(cx, one, alerts).is_some());
        html! {
            @if self.covered.len() < self.total {
                button.only-script.main[is_main] type="button" data-take { "Acknowledge" }
                a.btn.no-script.main[is_main] data-acknowledge=(seen::token(alerts))
                    data-at=(seen::time(alerts, cx.now)) href=(link) { "Acknowledge…" }
            } @else if !needs_form {
                a.btn.no-script href=(link) { "Unacknowledge…" }
            }
            @if needs_form {
                a.btn href=(link) data-leave=(acknowledgement_ids(cx, alerts)) { "Unacknowledge…" }
            } @else if !self.ids.is_empty() {
                button.only-script type="button" data-leave=(acknowledgement_ids(cx, alerts))
                    data-link=(link)
                    data-others[self.covers_others(cx, alerts)] {
                    (release_label(cx, &self.covered))
                }
            }
        }
    }

    /// Returns whether one of the acknowledgements was also given for an alert not in `alerts`.
    fn covers_others(&self, cx: Context<'_>, alerts: &[&Entry]) -> bool {
        let shown = alerts.iter().map(|it| it.nflog_hash).collect();
        let mut all = self.ids.iter().filter_map(|id| cx.view.acknowledgements().get(id));
        all.any(|it| other_alerts(it, &shown).next().is_some())
    }
}

/// Returns the IDs of all active acknowledgements of some alerts, separated by spaces.
pub(super) fn acknowledgement_ids(cx: Context<'_>, alerts: &[&Entry]) -> String {
    let known = cx.view.acknowledgements();
    let active = alerts.iter().flat_map(|entry| known.all_active(entry.nflog_hash, cx.now));
    Vec::from_iter(BTreeSet::from_iter(active.map(|one| &*one.id))).join(" ")
}

/// Returns the hashes of an acknowledgement's alerts that are not `shown`.
pub(super) fn other_alerts(
    it: &Acknowledgement,
    shown: &BTreeSet<u64>,
) -> impl Iterator<Item = u64> {
    it.alerts.iter().copied().filter(|hash| !shown.contains(hash))
}

/// Returns the part of an acknowledgement that an alert is in: the ID of its page by hand, if any.
pub(super) fn part_of(cx: Context<'_>, hash: u64) -> Option<&str> {
    cx.view.hand_pages().of_alert(hash).map(|page| &*page.id)
}

/// Returns the [parts](part_of) of the `shown` alerts, if an acknowledgement also has others. So a
/// page and its original are unacknowledged separately.
pub(super) fn parts_to_end<'a>(
    cx: Context<'a>,
    acknowledgement: &Acknowledgement,
    shown: &[&Entry],
) -> Option<BTreeSet<Option<&'a str>>> {
    if cx.view.hand_pages().is_empty() {
        return None;
    }
    let covered = BTreeSet::from_iter(acknowledgement.alerts.iter().map(|hash| part_of(cx, *hash)));
    let own = (covered.len() > 1).then(|| shown.iter().map(|entry| part_of(cx, entry.nflog_hash)));
    Some(BTreeSet::from_iter(own?)).filter(|own| !covered.is_subset(own))
}

/// Says who acknowledged, and until when.
pub(super) fn sentence(cx: Context<'_>, it: &Acknowledgement) -> Html {
    html! {
        "Acknowledged by " bdi { (short(&it.created_by, 60)) } " at " (cx.time(it.starts_at))
        ", until " (cx.time(it.ends_at)) "."
    }
}

/// Names whom some alerts page next, and when.
pub(super) fn next_page(cx: Context<'_>, alerts: &[AlertId]) -> Option<Html> {
    let steps = cx.prediction.next_steps(alerts);
    let at = steps.first()?.due_at;
    let who = people::of_steps(cx, &steps);
    Some(html! { bdi { (who) } " at " (cx.time(at)) })
}

/// Names whom some alerts page at once if they lose their acknowledgements.
pub(super) fn paged_on_release(cx: Context<'_>, alerts: &[AlertId]) -> Option<String> {
    let receivers = cx.prediction.paged_on_release(alerts);
    (!receivers.is_empty()).then(|| people::on_call(cx, receivers, cx.now))
}

/// Renders the label of a button that ends the acknowledgements of some alerts.
pub(super) fn release_label(cx: Context<'_>, alerts: &[AlertId]) -> Html {
    html! { span {
        "Unacknowledge"
        @if let Some(who) = paged_on_release(cx, alerts) { " and page " bdi { (who) } }
    } }
}
