//! The page that acknowledges or escalates alerts. Links in notifications lead to it, so opening it
//! changes nothing: it shows the alerts and a plain form for one of the two actions.

pub(super) mod escalate;
mod form;
mod outcome;
pub(super) mod receiver;
mod sent;

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use maud::{Html, html};

pub(super) use self::form::Purpose;
pub use self::outcome::Outcome;

use campana_base::id::AlertId;
use campana_config::{access::Permission, recipients::When};
use campana_labels::{Matcher, Matchers, Mode, parse};
use campana_model::{
    alert::{Entry, firing},
    on_call::acknowledgement::ACKNOWLEDGEMENT_TEXT_BYTES_MAX,
    page_label::{is_page, names_page},
};
use campana_template::{LinkStamp, ShortLink};

use super::{
    access,
    alert_parts::firing_link,
    context::{Context, RefusedForm},
    formatting::{ANNOTATION_TEXT_MAX, excerpt, linked, of_total, plural, short},
    hand_pages,
    layout::{self, Head, Tab},
    on_call,
    paging::PREVIEW_ALERTS_MAX,
    people,
    problems::headline,
    seen, subjects,
};

/// The path of the page, and of its forms.
pub const PATH: &str = "/acknowledge";

/// The maximum number of manual escalations that the page lists.
const ESCALATIONS_MAX: usize = 3;

/// The decoded query of the page.
type Query = [(String, String)];

/// The filters of the alert list that the page applies only to a row of that list.
const LIST_FILTERS: [&str; 3] = ["q", "person", "state"];

/// The reason why the matchers of a link or a form are refused.
#[derive(Debug, thiserror::Error)]
pub enum MatcherSetError {
    #[error("the matchers are longer than {ACKNOWLEDGEMENT_TEXT_BYTES_MAX} bytes")]
    TooLong,
    #[error("{text} is not a valid matcher: {why}")]
    Invalid { text: String, why: parse::ParseError },
}

/// Parses one matcher set per text. Generated links have the UTF-8 syntax, whatever the `mode`.
pub fn parse_matcher_sets<'a>(
    mode: Mode,
    texts: impl Iterator<Item = &'a str> + Clone,
) -> Result<Vec<Matchers>, MatcherSetError> {
    if texts.clone().map(str::len).sum::<usize>() > ACKNOWLEDGEMENT_TEXT_BYTES_MAX {
        return Err(MatcherSetError::TooLong);
    }
    let set = |text: &str| {
        let parsed = parse::matchers(Mode::Utf8, text).or_else(|_| parse::matchers(mode, text));
        let parsed = parsed.map_err(|why| MatcherSetError::Invalid { text: text.into(), why })?;
        Ok(Matchers::new(parsed.matchers))
    };
    texts.map(set).collect()
}

/// Renders the page for the alerts that `link`, `filter`, `receiver` and `alert` select.
pub(super) fn of_link(cx: Context<'_>, query: &Query) -> Html {
    let all = |name| query.iter().filter(move |(key, _)| key == name).map(|(_, it)| &**it);
    let link = all("link").next_back().map(ShortLink::parse);
    let stamp = all(LinkStamp::PARAMETER).next_back().map(LinkStamp::parse);
    if matches!(link, Some(None)) || matches!(stamp, Some(None)) {
        return damaged(cx, query, "it is incomplete");
    }
    if let Some(name) = LIST_FILTERS.into_iter().find(|it| last(query, it).is_some()) {
        return damaged(cx, query, &format!("the parameter {name} works only in the alert list"));
    }
    let filter: Vec<Matcher> = match parse_matcher_sets(cx.about.mode, all("filter")) {
        Ok(sets) => sets.iter().flat_map(Matchers::iter).cloned().collect(),
        Err(why) => return damaged(cx, query, &why.to_string()),
    };
    let alert = all("alert").next_back();
    let is_selected = |(_, entry): &(AlertId, &Entry)| {
        filter.iter().all(|it| it.matches(&entry.alert.labels))
            && alert.is_none_or(|it| it.as_bytes() == entry.fingerprint.digits())
    };
    let alerts = cx.view.alerts.iter().map(|(id, entry)| (AlertId(id), entry));
    let mut alerts: Vec<_> = alerts.filter(is_selected).collect();

    let mut note = None;
    if link.is_none() && alert.is_none() && !names_page(&Matchers::new(filter.clone())) {
        note = drop_pages(cx, &mut alerts);
    }
    if let Some(Some(link)) = &link {
        let later = retain_notified(cx, link, stamp.flatten(), &mut alerts);
        note = (later > 0).then(|| {
            html! {
                "This link does not cover " (plural(later, "similar alert"))
                " from a later firing, or not known to be in its message. "
                a href=(cx.link(PATH, &without(query, &[LinkStamp::PARAMETER]))) { "Show all" }
            }
        });
    } else if let Some(receiver) = all("receiver").next_back() {
        let mut is_reached = reaches(cx, |it| it == receiver);
        // A reload may have given the alerts to another receiver.
        if alerts.iter().any(&mut is_reached) {
            alerts.retain(is_reached);
        } else if !alerts.is_empty() {
            note = Some(html! {
                @if cx.view.config.receiver(receiver).is_none() {
                    "No receiver is named “" bdi { (short(receiver, 60)) } "”. "
                }
                "The alerts that match this link now go to another receiver."
            });
        }
    }
    page(cx, query, &filter, &alerts.iter().map(|it| it.0).collect::<Vec<_>>(), note)
}

/// Drops the alerts of pages by hand, which a filter selects only by their label. If no other alert
/// fires, returns links to the pages.
fn drop_pages(cx: Context<'_>, alerts: &mut Vec<(AlertId, &Entry)>) -> Option<Html> {
    let dropped = alerts.extract_if(.., |(_, entry)| is_page(&entry.alert.labels));
    let pages = dropped.filter_map(|(_, entry)| hand_pages::of_alert(cx, entry));
    let open = hand_pages::newest_first(pages.filter(|page| page.is_open()));
    let newest = open.first()?;
    alerts.iter().all(|(_, entry)| entry.alert.is_resolved(cx.now)).then(|| {
        html! {
            "Only pages by hand match, and they are still open. "
            a href=(hand_pages::link_to(cx.about, Some(&newest.id))) { "Show the newest" }
        }
    })
}

/// Keeps the alerts of a link's notification. Returns how many more it would have without a stamp.
fn retain_notified(
    cx: Context<'_>,
    link: &ShortLink<'_>,
    stamp: Option<LinkStamp>,
    alerts: &mut Vec<(AlertId, &Entry)>,
) -> usize {
    alerts.retain(|(_, it)| link.lists(it.fingerprint.0) || link.matches(&it.alert.labels));
    let all = Vec::from_iter(alerts.iter().map(|it| it.1));
    let mut is_reached = reaches(cx, |name| link.has_receiver(name));
    let routed = alerts.iter().filter(|it| is_reached(it));
    let routed = BTreeSet::from_iter(routed.map(|it| it.1.nflog_hash));
    let [own, similar] =
        [stamp, None].map(|it| sent::find(cx.view, cx.now, (link, it), (&all, &routed)));
    let digest = all.iter().fold(0, |sum, it| sum ^ LinkStamp::part(it.fingerprint.0));
    let is_exact = stamp.is_some_and(|it| it.has_digest(digest));
    // The log forgets resolved alerts, which only give the time of the resolution.
    alerts.retain(|(_, it)| {
        own.contains(&it.nflog_hash)
            || it.alert.is_resolved(cx.now)
                && (is_exact || link.lists(it.fingerprint.0) || routed.contains(&it.nflog_hash))
    });
    if own.is_empty() && alerts.len() < link.count {
        // The missing alerts may still fire.
        alerts.clear();
    }
    similar.difference(&own).count()
}

pub(super) fn damaged(cx: Context<'_>, query: &Query, why: &str) -> Html {
    frame(cx, query, &html! { p.error #verdict role="alert" { "The link is damaged: " (why) "." } })
}

/// Returns a test of whether a receiver gets an alert: from a route, a step, a schedule or by
/// hand, or as the fallback of those.
fn reaches<'a>(
    cx: Context<'a>,
    is_recipient: impl Fn(&str) -> bool + 'a,
) -> impl FnMut(&(AlertId, &Entry)) -> bool + 'a {
    let config = &cx.view.config;
    let search = move |first: &Arc<str>| {
        config.recipients_behind(first, When::Ever).any(|found| is_recipient(found.name))
    };
    // A search visits all people, so each receiver gets only one.
    let mut known = BTreeMap::new();
    move |&(id, entry)| {
        let mut leads_there =
            |first: &Arc<str>| *known.entry(first.clone()).or_insert_with(|| search(first));
        cx.view.routes(id, entry).iter().map(|it| &config.tree.route(*it).receiver).any(|source| {
            let mut steps = cx.view.schedule(cx.now).configured(source, &entry.alert);
            leads_there(source) || steps.any(|step| leads_there(&step.receiver))
        })
    }
}

/// Renders the page for a row of the alert list. An action can take a row out of its filtered list,
/// so without one the page shows the alerts of the last action.
pub(super) fn of_row(cx: Context<'_>, query: &Query, row: Option<&[AlertId]>) -> Html {
    let ids = row.map_or_else(|| outcome::alerts(cx, query), <[_]>::to_vec);
    let note = html! { "This problem is resolved or no longer matches the search." };
    page(cx, query, &[], &ids, ids.is_empty().then_some(note))
}

/// Renders the page for some alerts, all of which satisfy `filter`.
fn page(
    cx: Context<'_>,
    query: &Query,
    filter: &[Matcher],
    ids: &[AlertId],
    note: Option<Html>,
) -> Html {
    let purpose = Purpose::of(query);
    let entries = ids.iter().filter_map(|id| cx.view.alerts.get(id.0));
    let (resolved, mut firing): (Vec<&Entry>, Vec<&Entry>) =
        entries.partition(|it| it.alert.is_resolved(cx.now));
    if firing.is_empty() {
        let main = html! {
            p #verdict role="status" {
                b { "Nothing to " (purpose.verb()) ". " }
                @if let Some(note) = note {
                    (note)
                } @else if let Some(at) = resolved.iter().map(|it| it.alert.ends_at.at).max() {
                    (if resolved.len() == 1 { "The alert" } else { "The alerts" })
                    " resolved at " (cx.time(at)) "."
                } @else {
                    "This server cannot find the alerts of this link, so their state is unknown. \
                    Check the list of all alerts."
                }
            }
            @if cx.has_history {
                p { a.btn.main href=(history_link(cx, query, &resolved)) { "See what happened" } }
            }
        };
        return frame(cx, query, &main);
    }
    // The script names the alerts of the row or page whose button was clicked.
    if let Some((token, at)) = last(query, "seen").zip(last(query, "seenAt")) {
        seen::retain(&mut firing, token, at);
        if firing.is_empty() {
            return frame(
                cx,
                query,
                &html! { p #verdict data-changed { "The alerts have changed." } },
            );
        }
    }
    let action = cx.link(PATH, &without(query, &[]));
    let mut allowed = firing.clone();
    allowed.retain(|it| cx.is_open_to_user(Permission::Acknowledge, it));
    let outside = firing.len() - allowed.len();
    let chosen = receiver::chosen(query);
    let already_paged = chosen.filter(|receiver| receiver::is_paged(cx, receiver, &allowed));
    let button = match chosen {
        _ if already_paged.is_some() => None,
        Some(receiver) if cx.may(Permission::Acknowledge) => {
            receiver::button(cx, receiver, &allowed)
        }
        _ => purpose.button(cx, ids, &allowed),
    };
    let mut open_pages = hand_pages::with_copies_of(cx, firing.iter().copied());
    let own_pages = firing.iter().filter_map(|entry| hand_pages::of_alert(cx, entry));
    let own_pages = hand_pages::newest_first(own_pages);
    open_pages.retain(|page| own_pages.iter().all(|own| own.id != page.id));
    let released = released_by_all(cx, &firing);
    let main = html! {
        @if let Some(note) = note { p role="status" { (note) } }
        (access::limits(cx, Permission::Acknowledge))
        @if outside > 0 {
            // The script shows the verdict if the page has no form.
            p id=[button.is_none().then_some("verdict")] {
                (plural(outside, "alert")) (if outside == 1 { " is" } else { " are" })
                " outside your scope, and cannot be " (purpose.verb()) "d by you."
            }
        }
        // The form comes first, so that its button is on a phone's first screen.
        div.split data-acknowledgements=(on_call::acknowledgement_ids(cx, &firing))
            data-pages=[on_call::paged_on_release(cx, &released)]
            data-still-open=[hand_pages::still_open(cx, &open_pages)] {
            div {
                @if let Some(button) = &button {
                    (form::form(cx, (purpose, button), filter, &allowed, &action, chosen))
                } @else if let Some(receiver) = already_paged {
                    p { span {
                        bdi { (short(receiver, 60)) }
                        " already has an unanswered page for these alerts."
                    } }
                } @else if purpose == Purpose::Escalate && !allowed.is_empty() {
                    p { "These alerts have no next step that you can escalate to." }
                }
                (hand_pages::cards(cx, &own_pages))
                (hand_pages::cards(cx, &open_pages))
                (manual_escalations(cx, &firing))
                (acknowledgements(cx, &firing, &released, query))
                @if purpose == Purpose::Acknowledge {
                    p.line {
                        (escalate::link(cx, ids, &action))
                        @if let [page] = *own_pages { (hand_pages::resolve_link(cx, page)) }
                    }
                } @else if cx.may_act_on(Permission::Acknowledge, &allowed) {
                    (receiver::choice(cx, query, button.is_some()))
                }
            }
            div { (list(cx, &firing, ids)) }
        }
    };
    frame(cx, query, &main)
}

fn last<'a>(query: &'a Query, name: &str) -> Option<&'a str> {
    query.iter().rfind(|it| it.0 == name).map(|it| &*it.1)
}

/// Returns a query without some parameters, and without the outcome of the last action.
fn without<'a>(query: &'a Query, names: &[&str]) -> Vec<(&'a str, &'a str)> {
    let pairs = query.iter().map(|(name, value)| (&**name, &**value));
    let outcomes = [outcome::DONE, RefusedForm::PARAMETER];
    pairs.filter(|(name, _)| !outcomes.contains(name) && !names.contains(name)).collect()
}

fn frame(cx: Context<'_>, query: &Query, main: &Html) -> Html {
    let title = Purpose::of(query).title();
    let main = html! {
        h1 { (title) }
        (outcome::show(cx, query))
        (main)
        p { a href=(cx.link("/", &[])) { "All alerts" } }
    };
    layout::frame(cx, Head::new(Tab::Alerts, title), &main)
}

/// Shows the active acknowledgements of alerts, with a button for each that the user may expire.
/// `released` are the alerts that the end of them all would release.
fn acknowledgements(
    cx: Context<'_>,
    firing: &[&Entry],
    released: &[AlertId],
    query: &Query,
) -> Html {
    let known = cx.view.acknowledgements();
    let all = firing.iter().flat_map(|it| known.all_active(it.nflog_hash, cx.now));
    let all: BTreeMap<_, _> = all.map(|it| ((it.starts_at, &it.id), it)).collect();
    let shown = firing.iter().map(|it| it.nflog_hash).collect();
    let released = by_only_acknowledgement(cx, released);
    html! {
        @for it in all.values().take(PREVIEW_ALERTS_MAX) {
            form.card method="post" action=(cx.link(PATH, &outcome::about(query, &it.id)))
                aria-label="Unacknowledge" {
                p { (on_call::sentence(cx, it)) }
                @if !it.comment.is_empty() {
                    p.text { bdi { (linked(&excerpt(&it.comment, ANNOTATION_TEXT_MAX))) } }
                }
                @let parts = on_call::parts_to_end(cx, it, firing);
                @let is_ended = |hash: u64| {
                    parts.as_ref().is_none_or(|own| own.contains(&on_call::part_of(cx, hash)))
                };
                @let own = released.get(&*it.id).into_iter().flatten();
                @let released =
                    Vec::from_iter(own.filter_map(|&(id, hash)| is_ended(hash).then_some(id)));
                @for part in parts.iter().flatten() {
                    input type="hidden" name="part" value=(part.unwrap_or_default());
                }
                @if parts.is_some() {
                    p {
                        "It also covers a page by hand or its original, which is not shown here \
                        and stays acknowledged."
                    }
                }
                @if cx.may_change(Permission::Acknowledge, &it.matcher_sets)
                    || cx.may(Permission::Acknowledge) && it.matcher_sets.iter().all(names_page) {
                    @let others =
                        on_call::other_alerts(it, &shown).filter(|hash| is_ended(*hash)).count();
                    @if others > 0 {
                        p { "Unacknowledge also ends it for " (plural(others, "other alert")) "." }
                    }
                    (release_button(cx, &it.id, &released))
                } @else if firing.iter().any(|alert| cx.may_unacknowledge(it, alert)) {
                    p { "Unacknowledge ends it for the alerts within your scope." }
                    (release_button(cx, &it.id, &released))
                }
            }
        }
        (layout::and_more(all.len().saturating_sub(PREVIEW_ALERTS_MAX), "acknowledgement"))
    }
}

fn release_button(cx: Context<'_>, id: &str, released: &[AlertId]) -> Html {
    html! { p { button type="submit" name="expire" value=(id) {
        (on_call::release_label(cx, released))
    } } }
}

/// Returns the alerts that are released if the user ends all acknowledgements of the `shown` ones,
/// which the script does together.
fn released_by_all(cx: Context<'_>, shown: &[&Entry]) -> Vec<AlertId> {
    let active = |entry: &Entry| cx.view.acknowledgements().all_active(entry.nflog_hash, cx.now);
    let ended =
        BTreeSet::from_iter(shown.iter().flat_map(|entry| active(entry)).map(|own| &own.id));
    if ended.is_empty() || cx.view.config.extensions().schedules.is_empty() {
        return Vec::new();
    }
    let is_released = |entry: &Entry| {
        let mut own = active(entry).peekable();
        own.peek().is_some()
            && own.all(|own| ended.contains(&own.id))
            && cx.is_open_to_user(Permission::Acknowledge, entry)
    };
    let released = cx.view.alerts.iter().filter(|(_, entry)| is_released(entry));
    released.map(|(id, _)| AlertId(id)).collect()
}

/// Returns those of some alerts that have only one acknowledgement, with their hashes, by its ID.
fn by_only_acknowledgement<'a>(
    cx: Context<'a>,
    alerts: &[AlertId],
) -> BTreeMap<&'a str, Vec<(AlertId, u64)>> {
    let mut found = BTreeMap::<_, Vec<_>>::new();
    for (id, entry) in alerts.iter().filter_map(|id| Some((*id, cx.view.alerts.get(id.0)?))) {
        let mut active = cx.view.acknowledgements().all_active(entry.nflog_hash, cx.now);
        if let (Some(only), None) = (active.next(), active.next()) {
            found.entry(&*only.id).or_default().push((id, entry.nflog_hash));
        }
    }
    found
}

/// Returns the link to the past firings that the page's query is about.
fn history_link(cx: Context<'_>, query: &Query, resolved: &[&Entry]) -> String {
    let alert = last(query, "alert").filter(|it| u64::from_str_radix(it, 16).is_ok());
    if let [one] = resolved {
        return firing_link(cx, one.fingerprint, one.alert.ends_at.at);
    } else if let Some(fingerprint) = alert {
        return cx.link(&format!("/alerts/{fingerprint}"), &[]);
    }
    let kept = query.iter().filter(|it| ["link", LinkStamp::PARAMETER, "filter"].contains(&&*it.0));
    let pairs = kept.map(|(name, it)| (&**name, &**it));
    cx.link("/history", &Vec::from_iter(pairs.chain([("range", "week"), ("view", "firings")])))
}

/// Says who has escalated the firings of some alerts, and why.
fn manual_escalations(cx: Context<'_>, firing: &[&Entry]) -> Html {
    let mut all = BTreeMap::<_, (_, usize)>::new();
    for entry in firing {
        for it in cx.view.manual_escalations(entry, firing::start(&entry.alert)) {
            all.entry((it.at, &it.id)).or_insert((it, 0)).1 += 1;
        }
    }
    html! { @for (it, count) in all.values().rev().take(ESCALATIONS_MAX) {
        p.card role="status" { span {
            "Escalated "
            @if let Some(receiver) = &it.receiver { "to " bdi { (short(receiver, 60)) } " " }
            "by " bdi { (short(&it.created_by, 60)) } " at " (cx.time(it.at))
            @if let Some(part) = of_total(*count, firing.len()) { " for " (part) " alerts" }
            @if it.comment.is_empty() { "." } @else {
                ": “" bdi { (linked(&excerpt(&it.comment, ANNOTATION_TEXT_MAX))) } "”"
            }
        } }
    } }
}

fn list(cx: Context<'_>, firing: &[&Entry], ids: &[AlertId]) -> Html {
    let more = |entry: &Entry| {
        html! {
            @if cx.view.acknowledgement(entry, cx.now).is_some() { " · acknowledged" }
            @if let Some((_, text)) = headline(&entry.alert.annotations) {
                " · " bdi { (short(text, 200)) }
            }
        }
    };
    let fires =
        |id: &AlertId| cx.view.alerts.get(id.0).is_some_and(|it| !it.alert.is_resolved(cx.now));
    let ids = Vec::from_iter(ids.iter().copied().filter(fires));
    let holder = people::find_holder(cx, &ids);
    html! {
        section.card aria-labelledby="covered" {
            h2 #covered { (plural(firing.len(), "firing alert")) }
            (subjects::list(cx, firing, more))
            @if let Some(holder) = holder { p.holder { (holder) } }
            @if let Some(next) = on_call::next_page(cx, &ids) { p { "Next: " (next) "." } }
        }
    }
}
