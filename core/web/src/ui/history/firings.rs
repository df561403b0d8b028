//! The single firings of a period: those of a lane, or of the message with an acknowledge link.

use alloc::{string::String, vec::Vec};

use campana_storage::history::{Episode, HistoryFilter, StoredHistory};
use campana_template::{LinkStamp, ShortLink};
use maud::html;

use super::{filter_problems, gaps, lanes::Selection};
use crate::ui::{
    alert_parts::{episode_link, period, read_error_list},
    context::Context,
    filter::Filters,
    firing,
    formatting::{plural, severity_of},
    layout::{self, Head, Tab, severity_icon},
    paging::{PAGE_ALERTS_MAX, Part},
    rendered::Rendered,
    subjects,
};

/// The query parameters of the list.
#[derive(Clone, Debug)]
pub(super) struct Choice {
    /// The token and the stamp of an acknowledge link.
    link: Option<(String, Option<String>)>,
    page: usize,
}

impl Choice {
    /// The query parameter that selects the list.
    pub(super) const PARAMETER: (&str, &str) = ("view", "firings");

    pub(super) fn read(last: &dyn Fn(&str) -> Option<String>) -> Option<Self> {
        last(Self::PARAMETER.0).filter(|it| it == Self::PARAMETER.1)?;
        let page = last("page").and_then(|it| it.parse().ok()).unwrap_or(1);
        Some(Self { link: last("link").map(|it| (it, last(LinkStamp::PARAMETER))), page })
    }
}

/// Renders the list. For a link with one firing, it renders that firing. `own` has the other query
/// parameters of the page.
pub(super) fn page(
    cx: Context<'_>,
    choice: &Choice,
    stored: &StoredHistory,
    (query, filters): (&HistoryFilter, &Filters),
    own: &[(&str, &str)],
) -> Rendered {
    let (history, until) = (stored.read(query), query.until.unwrap_or(cx.now));
    let labels = |it: &Episode| history.labels(it.alert);
    let mut all = Selection::new(cx, &history, query, filters).into_episodes();
    let mut pairs = [own, &[Choice::PARAMETER]].concat();
    if let Some((token, stamp)) = &choice.link {
        pairs.push(("link", token));
        pairs.extend(stamp.as_deref().map(|it| (LinkStamp::PARAMETER, it)));
        let link = ShortLink::parse(token);
        let is_its = |it| {
            link.as_ref().is_some_and(|link| {
                link.lists(labels(it).fingerprint().0) || link.matches(labels(it))
            })
        };
        all = all.iter().filter(|it| is_its(it)).cloned().collect();
        if let [one] = &all[..] {
            let alert = alloc::format!("{}", labels(one).fingerprint());
            let at = one.ended_at.unwrap_or(until);
            drop(history);
            return firing::page(cx, stored, &alert, Some(at));
        }
    }
    let part = Part::new(choice.page, all.len(), PAGE_ALERTS_MAX);
    let shown = part.of(&all);
    let subjects = subjects::of_rows(&Vec::from_iter(shown.iter().map(labels)));
    let title = plural(all.len(), "firing");
    let main = html! {
        p.soft { a href=(cx.link("/history", &[])) { "History" } }
        div.lead { h1 { (title) } p.soft { (cx.period(query.since, until)) } }
        (filter_problems(cx, filters, &history))
        (read_error_list(&history))
        (gaps::describe(cx, &history, &history.gaps(query.since, until)))
        @if all.is_empty() { p.empty { "History has no record of these alerts in this period." } } @else {
            section.card aria-label="Firings" { ul.hitlist {
                @for (it, subject) in shown.iter().zip(subjects) { li {
                    (severity_icon(severity_of(labels(it))))
                    span {
                        a href=(episode_link(cx, &history, it, until)) {
                            b { bdi { (subjects::name_of(labels(it))) } } " " bdi { (subject) }
                        }
                        small { (period(cx, it, until)) " · " (plural(it.delivered.len(), "notification")) }
                    }
                } }
            } }
            (part.nav(&cx.link("/history", &pairs)))
        }
    };
    Rendered::html(200, layout::frame(cx, Head::new(Tab::History, &title), &main))
}
