//! The result of a submitted form, which the redirect passes to the page in its query.

use alloc::{collections::BTreeSet, string::String, vec::Vec};

use campana_base::{id::AlertId, time::Timestamp};
use campana_model::alert::Entry;
use maud::{Html, html};

use super::{PATH, Query, last, receiver, without};
use crate::ui::{
    context::{About, Context, link},
    formatting::{plural, short},
    hand_pages, people,
};

/// The query parameter with the outcome.
pub(super) const DONE: &str = "done";

/// The query parameter with the ID of the acknowledgement, escalation or page that it is about.
const RECORD: &str = "record";

/// The result of a submitted form, as the value of its query parameter.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Outcome<'a>(&'a str);

impl Outcome<'_> {
    pub(crate) const ACKNOWLEDGED: Self = Self("acknowledged");
    pub(crate) const ESCALATED: Self = Self("escalated");
    pub(crate) const UNACKNOWLEDGED: Self = Self("unacknowledged");
    /// The acknowledgement had ended before the form arrived.
    pub(crate) const ALREADY_ENDED: Self = Self("already-ended");
    /// The alerts had resolved.
    pub(crate) const LATE: Self = Self("late");
    /// The alerts had been escalated since the form loaded.
    pub(crate) const OUTDATED: Self = Self("outdated");
    /// The acknowledgement to end is unknown.
    pub(crate) const NOT_FOUND: Self = Self("not-found");

    /// Returns the link back to the page of a form, which may have created a `record`.
    pub(crate) fn link(self, site: About<'_>, query: &Query, record: Option<&str>) -> String {
        let mut pairs = record.map_or_else(|| without(query, &[]), |id| about(query, id));
        pairs.push((DONE, self.0));
        link(site, PATH, &pairs)
    }
}

/// Returns the query of the page for an action on a record.
pub(super) fn about<'a>(query: &'a Query, id: &'a str) -> Vec<(&'a str, &'a str)> {
    [&without(query, &[RECORD])[..], &[(RECORD, id)]].concat()
}

/// Returns the alerts of the record that a query names.
pub(super) fn alerts(cx: Context<'_>, query: &Query) -> Vec<AlertId> {
    let Some(id) = last(query, RECORD) else { return Vec::new() };
    let acknowledgement = cx.view.acknowledgements().get(id);
    let copies = cx.view.hand_pages().get(id).into_iter().flat_map(|page| &page.alerts);
    let originals = BTreeSet::from_iter(copies.filter_map(|copy| Some(copy.original?.hash)));
    let is_covered = |entry: &Entry| match acknowledgement {
        Some(it) => it.alerts.binary_search(&entry.nflog_hash).is_ok(),
        None if !originals.is_empty() => originals.contains(&entry.nflog_hash),
        None => cx.view.manual_escalations(entry, Timestamp::EPOCH).iter().any(|it| *it.id == *id),
    };
    cx.view.alerts.iter().filter(|it| is_covered(it.1)).map(|it| AlertId(it.0)).collect()
}

/// Names whom the manual escalation with this ID has paged about its alerts.
fn escalated_to(cx: Context<'_>, id: &str, alerts: &[AlertId]) -> Option<String> {
    let (mut receivers, mut time) = (BTreeSet::new(), None);
    for (alert, entry) in alerts.iter().filter_map(|id| Some((*id, cx.view.alerts.get(id.0)?))) {
        let (at, paged) = cx.view.paged_by_hand(id, (alert, entry))?;
        receivers.extend(paged);
        time = Some(at);
    }
    Some(people::everybody(cx, &receivers, time?)).filter(|names| !names.is_empty())
}

/// Says what the last action did. The rest of the page has the current state, which may differ.
pub(super) fn show(cx: Context<'_>, query: &Query) -> Html {
    let failed = |text| html! { p.error #outcome role="alert" { (text) } };
    let still_open = |ids: &[AlertId]| {
        let pages = hand_pages::with_copies_of(cx, cx.entries(ids));
        html! { @if let Some(text) = hand_pages::still_open(cx, &pages) { " " bdi { (text) } } }
    };
    let text = match last(query, DONE).map(Outcome) {
        Some(Outcome::ESCALATED) if let Some(receiver) = receiver::chosen(query) => html! {
            @let page = last(query, RECORD).and_then(|id| cx.view.hand_pages().get(id));
            @let who = page.map(|page| people::everybody(cx, [&page.receiver], page.created_at));
            "You paged " bdi { (who.unwrap_or_else(|| short(receiver, 60))) } ". The page \
            escalates until that team answers, and the alerts keep their acknowledgement."
        },
        Some(it @ (Outcome::ACKNOWLEDGED | Outcome::ESCALATED)) => html! {
            // Behind a load balancer, this member may not have the record yet.
            @let ids = alerts(cx, query);
            @let count = ids.len();
            "You " (it.0) " " @if count == 0 { "the alerts" } @else { (plural(count, "alert")) }
            @if let Some(who) = last(query, RECORD).and_then(|id| escalated_to(cx, id, &ids)) {
                " to " bdi { (who) }
            }
            "."
            @let known = cx.view.acknowledgements();
            @let own = last(query, RECORD).and_then(|id| known.get(id));
            @if own.is_some_and(|own| !known.is_active(own, cx.now)) {
                " That acknowledgement has ended."
            }
            (still_open(&ids))
        },
        Some(Outcome::UNACKNOWLEDGED) => {
            html! { "You ended the acknowledgement." (still_open(&alerts(cx, query))) }
        }
        Some(Outcome::ALREADY_ENDED) => {
            html! { "The acknowledgement had already ended, so nothing was changed." }
        }
        Some(Outcome::LATE) => {
            return failed(
                "Nothing was acknowledged or escalated: the alerts of the form had resolved.",
            );
        }
        Some(Outcome::OUTDATED) => {
            return failed(
                "The alerts were already escalated after the form loaded, so no \
                 further step was sent.",
            );
        }
        Some(Outcome::NOT_FOUND) => {
            return failed("Nothing was unacknowledged: this server has no such acknowledgement.");
        }
        _ => return html! {},
    };
    html! { p.card #outcome role="status" { b { (text) } } }
}
