//! The silence list and the silence detail page.

use alloc::{format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_config::access::Permission;
use campana_labels::{Matcher, Matchers};
use campana_model::{
    on_call::MaintenanceWindow,
    page_label::is_page,
    silence::{Silence, State, States},
};
use campana_snapshot::View;
use maud::{Html, html};

use super::{
    conditions,
    context::Context,
    filter::{Filters, of_parameters},
    form,
    formatting::{ANNOTATION_TEXT_MAX, CHIP_TEXT_MAX, excerpt, linked, plural, short},
    layout::{self, Head, Tab, errors, icon, keep},
    maintenance,
    paging::Part,
    silence_fields::annotation_lines,
    silence_version::{as_json, successors},
};

/// Maximum silences on one page.
pub(crate) const PAGE_SILENCES_MAX: usize = 50;

/// The query parameters of the silence list.
#[derive(Clone, Debug)]
pub struct Choice {
    filters: Vec<String>,
    search: String,
    state: State,
    /// The value of `state`, if it is invalid.
    unknown_state: Option<String>,
    /// The IDs of the silences that the script looks for on all pages.
    missing: String,
    page: usize,
}

impl Choice {
    /// Parses the query parameters.
    pub(super) fn read(last: &dyn Fn(&str) -> Option<String>, mut filters: Vec<String>) -> Self {
        let state = match last("state").as_deref() {
            Some("pending") => State::Pending,
            Some("expired") => State::Expired,
            _ => State::Active,
        };
        filters.extend(of_parameters(last, &["person", "receiver"]));
        Self {
            filters,
            search: last("q").or_else(|| last("search")).unwrap_or_default(),
            state,
            unknown_state: last("state").filter(|it| !it.is_empty() && it != state.as_str()),
            missing: last("missing").unwrap_or_default(),
            page: last("page").and_then(|page| page.parse().ok()).unwrap_or(1),
        }
    }

    /// Returns whether a text contains the search. Quotes are ignored, so that `team=db` finds the
    /// matcher `team="db"`.
    fn is_in(&self, text: &str) -> bool {
        let plain = |it: &str| it.to_lowercase().replace('"', "");
        plain(text).contains(&plain(&self.search))
    }

    /// Returns whether a matcher set contains the search, as text or as the `typed` matchers.
    fn is_in_set(&self, set: &Matchers, typed: &[Matcher]) -> bool {
        self.is_in(&set_text(set))
            || !typed.is_empty() && typed.iter().all(|it| set.as_slice().contains(it))
    }

    fn finds(&self, silence: &Silence, typed: &[Matcher]) -> bool {
        let has = |text: &str| self.is_in(text);
        self.search.is_empty()
            || has(&silence.created_by)
            || has(&silence.comment)
            || has(&silence.id.0)
            || silence.matcher_sets.iter().any(|set| self.is_in_set(set, typed))
    }

    fn finds_window(
        &self,
        window: &MaintenanceWindow,
        filters: &Filters,
        typed: &[Matcher],
    ) -> bool {
        let has_text = self.is_in(&window.name) || self.is_in(&window.comment);
        (has_text || self.is_in_set(&window.matchers, typed))
            && filters.matchers.iter().all(|it| window.matchers.as_slice().contains(it))
    }
}

/// Formats a matcher set for use in a link.
pub(super) fn set_text(set: &Matchers) -> String {
    let matchers: Vec<String> = set.iter().map(|matcher| format!("{matcher}")).collect();
    format!("{{{}}}", matchers.join(", "))
}

/// Returns the number of firing alerts that each silence matches.
fn hits(cx: Context<'_>, silences: &[&Arc<Silence>]) -> Vec<usize> {
    let (mut counts, mut found) = (alloc::vec![0; silences.len()], Vec::new());
    let lists = campana_model::silence::index_matchers(silences.iter().map(|it| &***it));
    for (_, entry) in cx.view.alerts.iter().filter(|(_, entry)| !entry.alert.is_resolved(cx.now)) {
        lists.find(&entry.alert.labels, &mut found);
        found.iter().for_each(|at| counts[*at] += 1);
    }
    counts
}

/// Renders the silence list.
pub(super) fn list(cx: Context<'_>, choice: &Choice) -> Html {
    let mut filters = Filters::for_silences(cx.about.mode, &choice.filters);
    filters.errors.extend(choice.unknown_state.iter().map(|it| {
        (format!("state={it}"), "the states of silences are active, pending and expired".into())
    }));
    let typed = Filters::parse(cx.about.mode, core::slice::from_ref(&choice.search)).matchers;
    let all = States { active: true, pending: true, expired: true };
    let mut found: Vec<Arc<Silence>> = cx
        .view
        .silences
        .list(cx.now, all, &filters.matchers)
        .into_iter()
        .filter(|silence| choice.finds(silence, &typed))
        .collect();
    found.sort_by(|a, b| a.ends_at.cmp(&b.ends_at).then_with(|| a.id.cmp(&b.id)));
    let of = |state: State| found.iter().filter(move |silence| silence.state(cx.now) == state);
    let mut shown: Vec<&Arc<Silence>> = of(choice.state).collect();
    if choice.state == State::Expired {
        shown.reverse();
    }
    let part = Part::new(choice.page, shown.len(), PAGE_SILENCES_MAX);
    let here = part.of(&shown);
    let listed =
        super::paging::still_listed(&choice.missing, shown.iter().map(|silence| &*silence.id.0));
    let hits = if choice.state == State::Expired { Vec::new() } else { hits(cx, here) };
    let to = |state: State| {
        let mut pairs: Vec<(&str, &str)> =
            filters.shown.iter().map(|text| ("filter", &**text)).collect();
        if !choice.search.is_empty() {
            pairs.push(("q", &choice.search));
        }
        if state != State::Active {
            pairs.push(("state", state.as_str()));
        }
        cx.link("/silences", &pairs)
    };
    let tomorrow = cx.now + Duration::from_secs(86_400);
    let soon = here.iter().take_while(|silence| silence.ends_at <= tomorrow).count();
    let soon = if choice.state == State::Active { soon } else { here.len() };
    let row = |at: usize| row(cx, here[at], hits.get(at).copied());
    let main = html! {
        h1.hide { "Silences" }
        (search(cx, choice, &filters))
        (errors(&filters.errors))
        @if found.is_empty() && choice.search.contains(['@', '=']) {
            p.error role="alert" {
                "This field finds text in comments, creators and matchers. Filters such as "
                code { "@mine" } " or " code { "person=NAME" } " do not apply to silences."
            }
        }
        nav.tabs #tabs aria-label="State" {
            @for (state, name) in [
                (State::Active, "Active"), (State::Pending, "Pending"), (State::Expired, "Expired"),
            ] {
                a href=(to(state)) aria-current=[(state == choice.state).then_some("page")] {
                    (name) " " b { (of(state).count()) }
                }
            }
        }
        @if here.is_empty() {
            div.empty #list { p { b {
                @if choice.search.is_empty() && filters.shown.is_empty() {
                    "No " (choice.state.as_str()) " silences."
                }
                @else if found.is_empty() { "No silences match the search." }
                @else { "Only silences on other tabs match." }
            } } }
        } @else {
            div.pickable #chosen {
                div.list #list tabindex="-1" data-listed=[listed] {
                    @if choice.state == State::Active && soon > 0 {
                        h2 { "Expiring within 24 hours " span.soft { (soon) } }
                    }
                    ul { @for at in 0..soon { (row(at)) } }
                    @if soon < here.len() {
                        h2 { "Expiring later " span.soft { (here.len() - soon) } }
                        ul { @for at in soon..here.len() { (row(at)) } }
                    }
                }
                @if choice.state != State::Expired && cx.may(Permission::Silence) {
                    div.bulk.only-script role="toolbar"
                        aria-label="Actions for the selected silences" {
                        span.n { "selected" }
                        button type="button" data-longer="chosen" { "Extend 1h" }
                        button.main type="button" data-end="chosen" { "Expire now" }
                    }
                }
            }
        }
        (part.nav(&to(choice.state)))
        (maintenance::section(cx, |window| choice.finds_window(window, &filters, &typed)))
    };
    let head = Head {
        count: Some(of(State::Active).count()),
        skip: ("#list", "Skip to the silences"),
        ..Head::new(Tab::Silences, "Silences")
    };
    layout::frame(cx, head, &main)
}

fn search(cx: Context<'_>, choice: &Choice, filters: &Filters) -> Html {
    let state = [("state", choice.state.as_str())];
    let state = if choice.state == State::Active { &[][..] } else { &state[..] };
    let without = |at: usize| {
        let rest = filters.shown.iter().enumerate().filter(|(i, _)| *i != at);
        let mut pairs: Vec<(&str, &str)> = rest.map(|(_, text)| ("filter", &**text)).collect();
        pairs.push(("q", &choice.search));
        pairs.extend(state);
        cx.link("/silences", &pairs)
    };
    let kept: Vec<(&str, &str)> = filters.shown.iter().map(|text| ("filter", &**text)).collect();
    html! {
        form.find #search role="search" method="get" action=(cx.link("/silences", &[])) {
            (keep(&kept)) (keep(state))
            div.box {
                (icon("find"))
                @for (at, text) in filters.shown.iter().enumerate() {
                    @let shown = short(text, CHIP_TEXT_MAX);
                    span.chip {
                        bdi { (shown) }
                        a.remove href=(without(at)) aria-label=(format!("Remove {shown}")) { "×" }
                    }
                }
                input #filter type="search" name="q" value=(choice.search)
                    aria-label="Search silences"
                    autocomplete="off" placeholder="Search comments, creators, matchers";
                kbd { "/" }
            }
        }
    }
}

/// Returns the title of a silence: the first line of its comment, or else its matchers.
fn title(silence: &Silence) -> String {
    let comment = silence.comment.lines().map(str::trim).find(|line| !line.is_empty());
    comment
        .map_or_else(|| short(&conditions::in_words(silence), 200), |comment| short(comment, 200))
}

fn row(cx: Context<'_>, silence: &Silence, hits: Option<usize>) -> Html {
    let id = &silence.id;
    let state = silence.state(cx.now);
    let title = title(silence);
    let at = if state == State::Pending { silence.starts_at } else { silence.ends_at };
    html! {
        li.row.sil data-key=(id) data-silence=(as_json(silence)) {
            @if state == State::Expired { span {} } @else {
                input type="checkbox" name="id" value=(id) autocomplete="off"
                    aria-label=(format!("Select the silence “{title}”"));
            }
            div.silrow {
                div.what {
                    p {
                        a.name href=(cx.link(&format!("/silences/{id}"), &[])) { bdi { (title) } }
                        " "
                        small { bdi { (short(&silence.created_by, 60)) } }
                    }
                    (conditions::chips(cx, silence))
                }
                span.hits {
                    @match hits {
                        None => {},
                        Some(0) => span.soft { "no alerts now" },
                        Some(count) => { (plural(count, "alert")) " now" },
                    }
                }
                span.age {
                    b {
                        @if state == State::Expired { (cx.age(at)) " ago" } @else { (cx.wait(at)) }
                    }
                    (cx.brief_time(at))
                }
                span.line { @if may_edit(cx, silence) { (quick_actions(cx, silence, state)) } }
            }
        }
    }
}

fn may_edit(cx: Context<'_>, silence: &Silence) -> bool {
    cx.may(Permission::Silence) && cx.may_change(Permission::Silence, &silence.matcher_sets)
}

fn quick_actions(cx: Context<'_>, silence: &Silence, state: State) -> Html {
    html! {
        @if state == State::Expired {
            a.btn.bare href=(recreate_link(cx, silence)) { "Recreate" }
        } @else {
            button.bare.only-script type="button" data-longer { "+1h" }
            button.bare.only-script type="button" data-end { "Expire" }
        }
    }
}

/// Returns a link to the silence form, prefilled from `silence`.
fn recreate_link(cx: Context<'_>, silence: &Silence) -> String {
    let sets: Vec<String> = silence.matcher_sets.iter().map(set_text).collect();
    let annotations = annotation_lines(silence);
    let mut pairs: Vec<(&str, &str)> = sets.iter().map(|text| ("filter", &**text)).collect();
    pairs.push(("comment", &silence.comment));
    if !annotations.is_empty() {
        pairs.push(("annotations", &annotations));
    }
    cx.link("/silences/new", &pairs)
}

/// Renders the detail page of a silence.
pub(super) fn one(cx: Context<'_>, id: &str) -> Html {
    let Some(silence) = cx.view.silences.get(id) else {
        let main = html! {
            h1 { "Silence not found" }
            p { "There is no silence " code { (id) } ". Expired silences are deleted after the \
                retention period (--data.retention)." }
            p { a href=(cx.link("/silences", &[])) { "All silences" } }
        };
        return layout::frame(cx, Head::new(Tab::Silences, "Silence not found"), &main);
    };
    let state = silence.state(cx.now);
    let title = title(silence);
    let affected =
        cx.view.alerts_where(cx.now, |labels| silence.matches(labels) && !is_page(labels));
    let main = html! {
        p.soft {
            a #back href=(cx.link("/silences", &[])) { "Silences" }
            " / " bdi { (short(&title, 80)) }
        }
        div.lead {
            h1 { bdi { (title) } }
            p.verdict { (icon("hush")) span {
                @match state {
                    State::Active => {
                        b { "Active" }
                        ", expires " (cx.wait(silence.ends_at)) ", at " (cx.time(silence.ends_at))
                    },
                    State::Pending => {
                        b { "Pending" }
                        ", starts " (cx.wait(silence.starts_at)) ", at "
                        (cx.time(silence.starts_at))
                    },
                    State::Expired => {
                        b { "Expired" }
                        " " (cx.age(silence.ends_at)) " ago, at " (cx.time(silence.ends_at))
                    },
                }
                "."
                @if !silence.created_by.trim().is_empty() {
                    " Created by " bdi { (short(&silence.created_by, 80)) } "."
                }
            } }
            @if state == State::Expired { (successors(cx, silence)) }
            @if !silence.comment.is_empty() { p.text { bdi { (linked(&silence.comment)) } } }
        }
        @if may_edit(cx, silence) { div.acts data-silence=(as_json(silence)) {
            @if state == State::Expired {
                a.btn.main href=(recreate_link(cx, silence)) { "Recreate" }
            } @else {
                a.btn.main href=(cx.link(&format!("/silences/{id}/edit"), &[])) { "Edit" }
                button.only-script type="button" data-longer { "+1h" }
                button.only-script type="button" data-end { "Expire" }
                a.btn href=(recreate_link(cx, silence)) { "Duplicate" }
            }
        } }
        div.split {
            div {
                section.card aria-labelledby="must" {
                    h2 #must { "Matchers" }
                    (conditions::chips(cx, silence))
                }
                section.card aria-labelledby="when" {
                    h2 #when { "Details" }
                    dl.facts {
                        dt { "Start" } dd { (cx.time(silence.starts_at)) }
                        dt { "End" } dd { (cx.time(silence.ends_at)) }
                        dt { "Updated" } dd { (cx.time(silence.updated_at)) }
                        dt { "ID" } dd { code { (id) } }
                        @for (name, value) in &silence.annotations {
                            dt { bdi { (name) } }
                            dd { bdi { (linked(&excerpt(value, ANNOTATION_TEXT_MAX))) } }
                        }
                    }
                }
            }
            div { (form::hits(cx, &affected, state)) }
        }
    };
    layout::frame(cx, Head::new(Tab::Silences, &short(&title, 80)), &main)
}

/// Returns whether a silence exists.
pub(super) fn exists(view: &View, id: &str) -> bool {
    view.silences.get(id).is_some()
}
