//! The result of a submitted form, which the redirect passes to the page in its query.

use alloc::{string::String, vec::Vec};

use campana_base::{id::AlertId, time::Timestamp};
use campana_model::alert::Entry;
use maud::{Markup, html};

use super::{PATH, Query, last, without};
use crate::ui::{
    context::{About, Context, link},
    formatting::plural,
};

/// The query parameter with the outcome.
pub(super) const DONE: &str = "done";

/// The query parameter with the ID of the acknowledgement or the escalation that it is about.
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
    let is_covered = |entry: &Entry| match acknowledgement {
        Some(it) => it.alerts.binary_search(&entry.nflog_hash).is_ok(),
        None => cx.view.manual_escalations(entry, Timestamp::EPOCH).iter().any(|it| *it.id == *id),
    };
    cx.view.alerts.iter().filter(|it| is_covered(it.1)).map(|it| AlertId(it.0)).collect()
}

/// Says what the last action did. The rest of the page has the current state, which may differ.
pub(super) fn show(cx: Context<'_>, query: &Query) -> Markup {
    let failed = |text| html! { p.error #outcome role="alert" { (text) } };
    let text = match last(query, DONE).map(Outcome) {
        Some(it @ (Outcome::ACKNOWLEDGED | Outcome::ESCALATED)) => html! {
            // Behind a load balancer, this member may not have the record yet.
            @let count = alerts(cx, query).len();
            "You " (it.0) " " @if count == 0 { "the alerts" } @else { (plural(count, "alert")) } "."
            @let known = cx.view.acknowledgements();
            @let own = last(query, RECORD).and_then(|id| known.get(id));
            @if own.is_some_and(|own| !known.is_active(own, cx.now)) {
                " That acknowledgement has ended."
            }
        },
        Some(Outcome::UNACKNOWLEDGED) => html! { "You ended the acknowledgement." },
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
