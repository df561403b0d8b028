//! The alert list, with one row per problem (a set of related alerts).

use alloc::{
    borrow::ToOwned,
    collections::BTreeSet,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_base::{abbreviate::abbreviate, id::AlertId, time::Timestamp};
use campana_config::access::Permission;
use campana_integrations::data::quote_meta;
use campana_labels::{Labels, Regex};
use campana_model::alert::{Entry, firing};
use campana_snapshot::{AlertFilter, Scratch};
use campana_template::subjects_of;
use maud::{Html, html};

use super::{
    acknowledge,
    context::{Context, filters},
    filter::{Filters, of_parameters, unknown_receiver},
    formatting::{
        ANNOTATION_TEXT_MAX, CHIP_LINK_MAX, CHIP_TEXT_MAX, all_equal, external_link, is_link,
        part_prefix, plural, severity_of, short,
    },
    hand_pages,
    label_links::LabelLinks,
    layout::{self, Head, Tab, errors, icon, keep, labelled_icon, severity_icon},
    maintenance,
    notified::{self, ReceiverStatus},
    on_call::{Acknowledged, next_page},
    overview,
    paging::{PAGE_ALERTS_MAX, Part, still_listed},
    people,
    problems::{
        Gathered, ListQuery, Order, Problem, Rows, SEVERITIES, States, TABS, gather, headline,
    },
    row_silence::{RowSilence, Search},
    subjects, warnings,
};

/// Maximum alert groups on one page of the web UI.
pub(crate) const PAGE_GROUPS_MAX: usize = 30;

/// Maximum bytes of a page of the list together with its style sheet and script. Rows are always
/// shown, and their alerts as long as there is room.
const PAGE_BYTES_MAX: usize = 150_000;

/// The part of [`PAGE_BYTES_MAX`] that stays free for the layout around the rows.
const LAYOUT_BYTES: usize = 8_400;

/// Maximum alerts of a collapsed group on a page with several groups.
pub(crate) const PAGE_GROUP_ALERTS_MAX: usize = 10;

/// The query parameters of the alert list.
#[derive(Clone, Debug)]
pub struct Choice {
    filters: Vec<String>,
    /// The text in the search box.
    typed: String,
    /// The filter that is being edited.
    edit: String,
    receiver: String,
    states: States,
    /// Whether the tab *Firing* was chosen, and is not just the default.
    is_firing_chosen: bool,
    rows: Rows,
    order: Order,
    /// The ID of the problem to show on its own, with all its alerts.
    open: String,
    /// Whether all rows are expanded.
    all_open: bool,
    /// The IDs of the problems that the script looks for on all pages.
    missing: String,
    page: usize,
}

/// The row groupings, each with its parameter value and its label.
const ROWS: [(&str, &str); 5] = [
    ("problem", "Problem (alerts notified together)"),
    ("name", "Alert name"),
    ("group", "Notification group"),
    ("alert", "Alert"),
    ("labels", "Custom labels"),
];

const ORDERS: [(Order, &str, &str); 3] = [
    (Order::Worst, "", "Highest severity, then newest"),
    (Order::Newest, "newest", "Newest first"),
    (Order::Largest, "largest", "Most alerts first"),
];

impl Choice {
    /// Parses the query parameters, including the spellings of existing links.
    pub(super) fn read(last: &dyn Fn(&str) -> Option<String>, mut filters: Vec<String>) -> Self {
        let flag = |name: &str, default: bool| {
            last(name).map_or(default, |value| !value.eq_ignore_ascii_case("false"))
        };
        let names = last("group").unwrap_or_default();
        let names = names.split(',').map(str::trim).filter(|name| !name.is_empty());
        let names: Vec<String> = names.map(ToOwned::to_owned).collect();
        let is_custom = last("customGrouping").is_some_and(|custom| custom != "false");
        let rows = match last("rows").as_deref() {
            _ if is_custom && !names.is_empty() => Rows::Labels(names),
            Some("name") => Rows::Names,
            Some("group") => Rows::Groups,
            Some("alert") => Rows::Alerts,
            Some("labels") => Rows::Labels(names),
            None if is_custom && last("group").is_none() => Rows::Names,
            None if is_custom => Rows::Labels(names),
            _ => Rows::Problems,
        };
        let flags = [
            flag("active", true),
            flag("silenced", false),
            flag("inhibited", false),
            flag("muted", false),
        ];
        let state = last("state");
        let tab = TABS.iter().find(|(_, word, _)| Some(*word) == state.as_deref());
        let other = state.as_ref().filter(|it| tab.is_none() && *it != "firing");
        filters.extend(other.map(|it| format!("@state={it}")));
        filters.extend(of_parameters(last, &["person"]));
        let states = match (tab, flags) {
            (Some((states, ..)), _) => *states,
            (None, [true, false, false, false]) => States::Firing,
            (None, [true, true, true, true]) => States::All,
            (None, [false, true, false, false]) => States::Silenced,
            (None, [false, false, true, false]) => States::Inhibited,
            (None, [false, false, false, true]) => States::Muted,
            (None, flags) => States::Some(flags),
        };
        let sort = last("sort").unwrap_or_default();
        let order =
            ORDERS.iter().find(|(_, word, _)| *word == sort).map_or(Order::Worst, |it| it.0);
        Self {
            filters,
            typed: last("q").unwrap_or_default(),
            edit: last("edit").unwrap_or_default(),
            receiver: last("receiver").unwrap_or_default(),
            states,
            is_firing_chosen: state.as_deref() == Some("firing"),
            rows,
            order,
            open: last("open").filter(|open| open != "all").unwrap_or_default(),
            all_open: last("open").is_some_and(|open| open == "all"),
            missing: last("missing").unwrap_or_default(),
            page: last("page").and_then(|page| page.parse().ok()).unwrap_or(1),
        }
    }

    /// Returns the tab to show. The default gives way to a filter for the alerts that it hides.
    fn tab(&self, filters: &Filters) -> States {
        let is_default = self.states == States::Firing && !self.is_firing_chosen;
        if is_default && filters.selects_suppressed() { States::All } else { self.states }
    }

    /// Returns the query parameters of the *View* menu.
    fn view_pairs(&self) -> Vec<(&'static str, String)> {
        let mut pairs = Vec::new();
        if !self.receiver.is_empty() {
            pairs.push(("receiver", self.receiver.clone()));
        }
        match &self.rows {
            Rows::Problems => {}
            Rows::Names => pairs.push(("rows", "name".to_owned())),
            Rows::Groups => pairs.push(("rows", "group".to_owned())),
            Rows::Alerts => pairs.push(("rows", "alert".to_owned())),
            Rows::Labels(names) => {
                pairs.push(("rows", "labels".to_owned()));
                pairs.push(("group", names.join(",")));
            }
        }
        let order = ORDERS.iter().find(|(order, ..)| *order == self.order);
        if let Some((_, word, _)) = order.filter(|(_, word, _)| !word.is_empty()) {
            pairs.push(("sort", (*word).to_owned()));
        }
        pairs
    }

    fn state_pairs(&self) -> Vec<(&'static str, String)> {
        match self.states {
            States::Firing => Vec::new(),
            States::Some([active, silenced, inhibited, muted]) => {
                let flags = [active, silenced, inhibited, muted].into_iter();
                let names = ["active", "silenced", "inhibited", "muted"].into_iter();
                names.zip(flags.map(|flag| flag.to_string())).collect()
            }
            states => {
                let word = TABS.iter().find(|(it, ..)| *it == states).map_or("", |it| it.1);
                Vec::from([("state", word.to_owned())])
            }
        }
    }
}

/// The data for rendering the alert list.
struct ListData<'a> {
    cx: Context<'a>,
    choice: &'a Choice,
    filters: Filters,
    /// The search words as typed.
    words: String,
}

impl ListData<'_> {
    /// Returns a link to this page with its current parameters and `more`.
    fn link(&self, more: &[(&str, &str)]) -> String {
        self.link_to("/", more)
    }

    fn link_to(&self, path: &str, more: &[(&str, &str)]) -> String {
        let own = [self.choice.view_pairs(), self.choice.state_pairs()].concat();
        self.cx.link(path, &self.pairs(&own, None, more))
    }

    fn link_of(
        &self,
        own: &[(&str, String)],
        without: Option<usize>,
        more: &[(&str, &str)],
    ) -> String {
        self.cx.link("/", &self.pairs(own, without, more))
    }

    /// Returns the links that narrow this page, with `more` parameters.
    fn label_links(&self, more: &[(&str, &str)]) -> LabelLinks<'_> {
        LabelLinks { list: self.link(more), filters: &self.filters, mode: self.cx.about.mode }
    }

    /// Renders the overview of some alerts, unless one page can list them all.
    fn overview(&self, part: Part, alerts: &[AlertId], more: &[(&str, &str)]) -> Html {
        html! { @if part.pages > 1 || alerts.len() > PAGE_ALERTS_MAX {
            (overview::show(&self.cx.entries(alerts), &self.label_links(more)))
        } }
    }

    fn silences(&self, problems: &[Problem<'_>]) -> Vec<RowSilence> {
        let has_receiver = !self.choice.receiver.is_empty();
        let search = Search { filters: &self.filters, rows: &self.choice.rows, has_receiver };
        search.silences(self.cx, problems)
    }

    fn pairs<'a>(
        &'a self,
        own: &'a [(&str, String)],
        without: Option<usize>,
        more: &[(&'a str, &'a str)],
    ) -> Vec<(&'a str, &'a str)> {
        let mut pairs: Vec<(&str, &str)> =
            own.iter().map(|(name, value)| (*name, &**value)).collect();
        let shown = self.filters.shown.iter().enumerate().filter(|(at, _)| Some(*at) != without);
        pairs.extend(shown.map(|(_, text)| ("filter", &**text)));
        if !self.words.is_empty() && !more.iter().any(|(name, _)| *name == "q") {
            pairs.push(("q", &self.words));
        }
        pairs.extend(more);
        pairs
    }
}

/// The rows that the parameters of the list select.
struct Selection<'a> {
    filters: Filters,
    /// The search words that are not filters.
    words: String,
    receiver: Result<Option<Regex>, String>,
    gathered: Gathered<'a>,
}

fn select<'a>(cx: Context<'a>, choice: &Choice) -> Selection<'a> {
    let mut filters = filters(cx.about, &choice.filters);
    let words = filters.search(cx.about.mode, cx.view, &choice.typed);
    filters.identify(cx.user());
    let receiver = match &*choice.receiver {
        "" => Ok(None),
        text => Regex::anchored(text).map(Some).map_err(|why| why.to_string()),
    };
    let filter = AlertFilter {
        matchers: filters.matchers.clone(),
        receiver: receiver.clone().unwrap_or_default(),
        ..AlertFilter::default()
    };
    let states = choice.tab(&filters);
    let (rows, order) = (&choice.rows, choice.order);
    let gathered =
        gather(cx, &ListQuery { filter: &filter, filters: &filters, states, rows, order });
    Selection { filters, words, receiver, gathered }
}

/// Renders the acknowledge page. With `open`, it is for that row of the list, and otherwise for the
/// alerts of a link.
pub(super) fn acknowledge_page(cx: Context<'_>, list: &Choice, query: &[(String, String)]) -> Html {
    let query = &acknowledge::receiver::with_choice(cx, query);
    if list.open.is_empty() {
        return acknowledge::of_link(cx, query);
    }
    let Selection { filters, gathered, .. } = select(cx, list);
    // Without one of its filters, the row could have alerts that the user has not seen.
    if let Some((text, why)) = filters.errors.first() {
        return acknowledge::damaged(cx, query, &format!("{text}: {why}"));
    }
    let row = gathered.problems.iter().find(|problem| problem.id(cx.view) == list.open);
    acknowledge::of_row(cx, query, row.map(|problem| &*problem.alerts))
}

/// Renders the list.
pub(super) fn page(cx: Context<'_>, choice: &Choice) -> Html {
    let Selection { filters, words, receiver, mut gathered } = select(cx, choice);
    let labels = cx.view.alerts.iter().map(|(_, entry)| &entry.alert.labels);
    let mut unknown = filters.unknown_names(cx.view, labels);
    if let Ok(Some(regex)) = &receiver
        && !cx.view.config.receivers.iter().any(|known| regex.is_match(known.name.as_bytes()))
    {
        unknown.push(unknown_receiver(&choice.receiver));
    }
    let data = ListData { cx, choice, filters, words };
    let main = html! {
        h1.hide { "Alerts" }
        (warnings::show(cx))
        (search(&data))
        (errors(&data.filters.errors))
        (layout::filter_warnings(&unknown))
        @if let Err(why) = receiver {
            p.error role="alert" {
                code { (abbreviate(&choice.receiver)) } " is not a valid receiver regex: " (why)
            }
        }
        (tabs(&data, &gathered))
        div.line { (shortcuts(&data)) (hand_pages::create_link(cx)) }
        (list(&data, &mut gathered))
    };
    let head = Head {
        count: Some(gathered.tabs[0]),
        skip: ("#list", "Skip to the alerts"),
        ..Head::new(Tab::Alerts, "Alerts")
    };
    layout::frame(cx, head, &main)
}

fn search(data: &ListData<'_>) -> Html {
    let ListData { cx, choice, filters, words, .. } = data;
    let own = [choice.view_pairs(), choice.state_pairs()].concat();
    let kept = choice.state_pairs();
    let kept: Vec<(&str, &str)> = kept
        .iter()
        .map(|(name, value)| (*name, &**value))
        .chain(filters.shown.iter().map(|text| ("filter", &**text)))
        .collect();
    let typed = match filters.errors.first() {
        Some((text, _)) => text,
        None if choice.edit.is_empty() => words,
        None => &choice.edit,
    };
    html! {
        form.find #search role="search" method="get" action=(cx.link("/", &[])) {
            (keep(&kept))
            div.box {
                (icon("find"))
                @for (at, text) in filters.shown.iter().enumerate() {
                    @let shown = short(text, CHIP_TEXT_MAX);
                    span.chip {
                        a.edit href=(data.link_of(&own, Some(at), &[("edit", text)]))
                            title="Edit this matcher" { bdi { (shown) } }
                        a.remove href=(data.link_of(&own, Some(at), &[]))
                            aria-label=(format!("Remove {shown}")) { "×" }
                    }
                }
                @if let States::Some(flags) = choice.states {
                    @let names = ["active", "silenced", "inhibited", "muted"];
                    @let names: Vec<&str> =
                        names.into_iter().zip(flags).filter(|it| it.1).map(|it| it.0).collect();
                    span.chip {
                        i { "state" } (names.join(", ")) " "
                        a.remove href=(data.link_of(&choice.view_pairs(), None, &[]))
                            aria-label="Remove the state filter" { "×" }
                    }
                }
                input #filter type="search" name="q" value=(typed) aria-label="Search alerts"
                    autocomplete="off" spellcheck="false" data-complete="search"
                    placeholder="Search names, labels, annotations";
                kbd { "/" }
            }
            (view_menu(data))
        }
    }
}

fn view_menu(data: &ListData<'_>) -> Html {
    let ListData { cx, choice, .. } = data;
    let names =
        if let Rows::Labels(names) = &choice.rows { names.join(", ") } else { String::new() };
    let rows = match choice.rows {
        Rows::Problems => "problem",
        Rows::Names => "name",
        Rows::Groups => "group",
        Rows::Alerts => "alert",
        Rows::Labels(_) => "labels",
    };
    html! {
        details.menu {
            summary.btn { "View" }
            div.pop {
                div.field {
                    label for="receiver" { "Receiver" }
                    input.in #receiver name="receiver" value=(choice.receiver) autocomplete="off"
                        spellcheck="false" list="receivers" placeholder="Name or regex";
                    datalist #receivers {
                        @for receiver in &cx.view.config.receivers {
                            option value=(quote_meta(&receiver.name)) {}
                        }
                    }
                }
                div.field {
                    label for="rows" { "One row per" }
                    select.in #rows name="rows" {
                        @for (value, text) in ROWS {
                            option value=(value) selected[value == rows] { (text) }
                        }
                    }
                }
                div.field {
                    label for="group" { "Custom labels" }
                    // Names in a field that was empty are a choice, whatever "One row per" says.
                    @if names.is_empty() { (keep(&[("customGrouping", "true")])) }
                    input.in #group name="group" value=(names) autocomplete="off" spellcheck="false"
                        data-complete="names" placeholder="cluster, team";
                }
                div.field {
                    label for="sort" { "Sort by" }
                    select.in #sort name="sort" {
                        @for (order, value, text) in ORDERS {
                            option value=(value) selected[order == choice.order] { (text) }
                        }
                    }
                }
                div.line {
                    button.main type="submit" { "Apply" }
                    button type="submit" name="open" value="all" { "Expand all rows" }
                }
            }
        }
    }
}

fn tabs(data: &ListData<'_>, gathered: &Gathered<'_>) -> Html {
    let total = gathered.problems.len();
    let what = match data.choice.rows {
        Rows::Groups => "group",
        Rows::Alerts => "alert",
        _ => "problem",
    };
    html! {
        nav.tabs #tabs aria-label="State" {
            @for ((states, word, name), count) in TABS.iter().zip(gathered.tabs) {
                @let pairs = data.choice.view_pairs();
                @let word = match *word {
                    "" => data.filters.selects_suppressed().then_some("firing"),
                    word => Some(word),
                };
                a href=(data.link_of(&pairs, None, word.map(|it| ("state", it)).as_slice()))
                    aria-current=[(*states == data.choice.tab(&data.filters)).then_some("page")] {
                    (name) " " b { (count) }
                }
            }
            span.end.soft.wideonly {
                (plural(total, what))
                @if what != "alert" { ", " (plural(gathered.alerts.len(), "alert")) }
            }
        }
    }
}

/// Renders the links that add or remove the filters of a responder.
fn shortcuts(data: &ListData<'_>) -> Html {
    let ListData { cx, choice, filters, .. } = data;
    let own = [choice.view_pairs(), choice.state_pairs()].concat();
    let toggle = |filter: &str, label: &str| {
        let at = filters.shown.iter().position(|it| it == filter);
        let more = at.is_none().then_some(("filter", filter));
        html! {
            a.btn href=(data.link_of(&own, at, more.as_slice())) aria-current=[at.map(|_| "true")] {
                (label)
            }
        }
    };
    html! { @if !cx.view.alerts.is_empty() {
        nav.pickone #shortcuts aria-label="Responder filters" {
            (toggle("@state=unacknowledged", "Unacknowledged"))
            @if cx.user().is_some() { (toggle("@mine", "Mine")) } @else {
                button.btn.only-script type="button" data-mine { "Mine" }
            }
        }
    } }
}

fn list(data: &ListData<'_>, gathered: &mut Gathered<'_>) -> Html {
    let ListData { cx, choice, .. } = data;
    if !choice.open.is_empty() {
        let open = gathered.problems.iter_mut().find(|it| it.id(cx.view) == choice.open);
        return html! {
            p { a href=(data.link(&[])) { "All problems" } }
            @match open {
                Some(problem) => (single_problem(data, problem)),
                None => p.empty {
                    "This problem is resolved or no longer matches the search."
                },
            }
        };
    }
    let part = Part::new(choice.page, gathered.problems.len(), PAGE_GROUPS_MAX);
    gathered.sort(choice.order, part.end());
    let (first, end) = (part.start(), part.end());
    let listed = still_listed(&choice.missing, gathered.problems.iter().map(|row| row.id(cx.view)));
    let is_single = gathered.problems.len() == 1;
    let problems = &mut gathered.problems[first..end];
    if problems.is_empty() {
        return empty_state(data, gathered.tabs);
    }
    let overview = data.overview(part, &gathered.alerts, &[]);
    let rows = rows_of(data, problems, is_single || choice.all_open, size(&overview));
    let by_rank = choice.order == Order::Worst;
    html! {
        (overview)
        form.pickable #chosen method="get" action=(cx.link("/silences/new", &[])) {
            (layout::no_default_button())
            div.list #list tabindex="-1" data-listed=[listed] {
                @if by_rank {
                    @for (rank, class) in SEVERITIES.iter().enumerate() {
                        @if rows.iter().any(|row| row.0 == rank) {
                            @let name = match *class {
                                "critical" => "Critical",
                                "warning" => "Warning",
                                "info" => "Info",
                                _ => "No severity",
                            };
                            h2 { (name) " " span.soft { (gathered.ranks[rank]) } }
                            ul data-key=(class) {
                                @for row in rows.iter().filter(|row| row.0 == rank) { (row.1) }
                            }
                        }
                    }
                } @else {
                    ul { @for row in &rows { (row.1) } }
                }
            }
            (bulk(data.cx))
        }
        (part.nav(&data.link(&[])))
    }
}

/// Renders the bulk actions for the selected problems.
fn bulk(cx: Context<'_>) -> Html {
    html! {
        div.bulk role="toolbar" aria-label="Actions for the selected problems" {
            span.n { "selected" }
            @if cx.may(Permission::Acknowledge) {
                button.only-script type="button" data-take="chosen" { "Acknowledge" }
            }
            @if cx.may(Permission::Silence) {
                button.main.only-script type="button" data-hush="chosen" { "Silence 1h" }
                button type="submit" { "Silence…" }
            }
            button.only-script.wideonly type="button" data-copy="chosen" { "Copy" }
        }
    }
}

/// Returns the bytes of some HTML, whose type gives access to its text only by value.
fn size(html: &Html) -> usize {
    html.clone().into_string().len()
}

/// Renders the rows of one page, each with as many alerts as fit into the page's size limit.
fn rows_of(
    data: &ListData<'_>,
    problems: &mut [Problem<'_>],
    is_open: bool,
    overview_bytes: usize,
) -> Vec<(usize, Html)> {
    let alerts: Vec<&[AlertId]> = problems.iter().map(|it| &*it.alerts).collect();
    let to = notified::receiver_statuses(data.cx, &alerts);
    let shared: Vec<Labels> = problems.iter().map(|it| it.shared(data.cx.view)).collect();
    let subjects = row_subjects(data.cx, problems, &shared);
    let heads: Vec<Html> = (problems.iter().zip(&to).zip(shared.iter().zip(&subjects)))
        .map(|((problem, to), (shared, subject))| summary(data, problem, to, shared, subject))
        .collect();
    let silences = data.silences(problems);
    let controls: Vec<Controls> = (problems.iter().zip(&shared).zip(&silences))
        .map(|((problem, shared), silence)| controls(data, problem, shared, silence))
        .collect();
    // A row also has its enclosing tags, and may link to all its alerts.
    let frame_bytes = data.link(&[]).len() + 230;
    let taken: usize = (heads.iter().zip(&controls))
        .map(|(head, own)| size(head) + size(&own.checkbox) + size(&own.buttons) + frame_bytes)
        .sum();
    let assets = ["style.css", "app.js"].into_iter().filter_map(super::asset);
    let asset_bytes: usize = assets.map(|asset| asset.body.len()).sum();
    let mut bytes_left =
        PAGE_BYTES_MAX.saturating_sub(asset_bytes + LAYOUT_BYTES + overview_bytes + taken);
    let links = data.label_links(&[]);
    let mut alerts_left = 2 * PAGE_ALERTS_MAX;
    let mut rows = Vec::new();
    for (((problem, head), shared), controls) in
        problems.iter_mut().zip(heads).zip(&shared).zip(&controls)
    {
        let most = if is_open { PAGE_ALERTS_MAX } else { PAGE_GROUP_ALERTS_MAX };
        let room = problem.alerts.len().min(most).min(alerts_left);
        problem.sort_excerpt(data.cx.view, room);
        let labels = links.of_row(&data.cx.entries(&problem.alerts[..room]));
        let mut shown = Vec::new();
        for line in lines(data, problem, &problem.alerts[..room], shared) {
            // The labels are shown, or loaded later, together with the first alert.
            let bytes = size(&line) + if shown.is_empty() { size(&labels) } else { 0 };
            if bytes > bytes_left {
                // The remaining alerts are behind a link, so that the list has no gaps.
                alerts_left = shown.len();
                break;
            }
            bytes_left -= bytes;
            shown.push(line);
        }
        alerts_left -= shown.len();
        let rest = problem.alerts.len() - shown.len();
        let more = html! {
            @if !shown.is_empty() { (labels) }
            @if rest > 0 {
                li.do { a data-more href=(data.link(&[("open", &problem.id(data.cx.view))])) {
                    "Show all " (plural(problem.alerts.len(), "alert"))
                } }
            }
        };
        rows.push((
            problem.rank,
            row(
                data,
                problem,
                &head,
                controls,
                &html! { @for it in &shown { (it) } (more) },
                is_open,
            ),
        ));
    }
    rows
}

/// Shows one problem with all its alerts, paginated.
fn single_problem(data: &ListData<'_>, problem: &mut Problem<'_>) -> Html {
    let part = Part::new(data.choice.page, problem.alerts.len(), PAGE_ALERTS_MAX);
    problem.sort(data.cx.view, part.end());
    let to = notified::receiver_statuses(data.cx, &[&problem.alerts]);
    let shared = problem.shared(data.cx.view);
    let subjects =
        row_subjects(data.cx, core::slice::from_ref(problem), core::slice::from_ref(&shared));
    let head = summary(data, problem, &to[0], &shared, &subjects[0]);
    let listed = part.of(&problem.alerts);
    let lines = html! {
        @for line in lines(data, problem, listed, &shared) { (line) }
        (data.label_links(&[]).of_row(&data.cx.entries(listed)))
    };
    let id = problem.id(data.cx.view);
    let silences = data.silences(core::slice::from_ref(problem));
    let controls = controls(data, problem, &shared, &silences[0]);
    html! {
        (data.overview(part, &problem.alerts, &[("open", &id)]))
        form.pickable #chosen method="get" action=(data.cx.link("/silences/new", &[])) {
            (layout::no_default_button())
            div.list #list tabindex="-1" {
                ul { (row(data, problem, &head, &controls, &lines, true)) }
            }
            (bulk(data.cx))
        }
        (part.nav(&data.link(&[("open", &id)])))
    }
}

fn row(
    data: &ListData<'_>,
    problem: &Problem<'_>,
    head: &Html,
    controls: &Controls,
    lines: &Html,
    is_open: bool,
) -> Html {
    html! {
        li.row data-key=(problem.id(data.cx.view)) data-alerts=(problem.version(data.cx.view)) {
            (controls.checkbox)
            details open[is_open] { (head) ul.inner { (lines) li.do { (controls.buttons) } } }
        }
    }
}

/// The elements that act on the alerts of a row.
struct Controls {
    checkbox: Html,
    buttons: Html,
}

fn controls(
    data: &ListData<'_>,
    problem: &Problem<'_>,
    shared: &Labels,
    silence: &RowSilence,
) -> Controls {
    let cx = data.cx;
    let id = problem.id(cx.view);
    let condition = all_equal(&problem.labels);
    let worst = cx.view.alerts.get(problem.worst.0);
    let runbook =
        worst.and_then(|it| it.alert.annotations.get("runbook_url")).filter(|it| is_link(it));
    let acknowledge = data.link_to(acknowledge::PATH, &[("open", &id)]);
    let prefill = silence.prefill.as_ref().map(|(name, text)| (*name, &**text));
    let alerts = cx.entries(&problem.alerts);
    // With autocompletion, the browser restores the selection by position, although rows move.
    let checkbox = html! {
        input type="checkbox" name=[prefill.map(|it| it.0)] value=[prefill.map(|it| it.1)]
            autocomplete="off" data-labels=[&silence.json] data-seen=(silence.seen)
            data-only=[silence.only.map(|it| it.to_string())]
            aria-label=(format!("Select {}", name(data, problem, shared)));
    };
    let buttons = html! {
        @if let Some(runbook) = runbook { (external_link(runbook, &html! { "Runbook" }, "btn")) }
        (Acknowledged::of(cx, &problem.alerts).buttons(cx, &alerts, &acknowledge, false))
        (acknowledge::escalate::link(cx, &problem.alerts, &acknowledge))
        @if let Some(page) = worst.and_then(|entry| hand_pages::of_alert(cx, entry)) {
            (hand_pages::resolve_link(cx, page))
        }
        // If the matchers are too long for a URL, the alert is silenced from its own page.
        @if let Some(pair) = prefill.filter(|_| cx.may_act_on(Permission::Silence, &alerts)) {
            a.btn href=(cx.link("/silences/new", &[pair])) { "Silence…" }
        }
        @if cx.has_history && condition.len() <= CHIP_LINK_MAX {
            a.btn.wideonly href=(cx.link("/history", &[("filter", &condition)])) { "History" }
        }
    };
    Controls { checkbox, buttons }
}

fn name(data: &ListData<'_>, problem: &Problem<'_>, shared: &Labels) -> String {
    let named = shared.get("alertname").or_else(|| problem.labels.get("alertname"));
    match named.filter(|_| !matches!(data.choice.rows, Rows::Labels(_))) {
        Some(name) => short(name, CHIP_TEXT_MAX),
        None if problem.labels.is_empty() => "All alerts".to_owned(),
        None => {
            let pairs: Vec<String> =
                problem.labels.iter().map(|(name, value)| format!("{name} {value}")).collect();
            short(&pairs.join(", "), CHIP_TEXT_MAX)
        }
    }
}

/// Returns the subject of each row. `shared` has the labels that the alerts of each row share.
fn row_subjects(cx: Context<'_>, problems: &[Problem<'_>], shared: &[Labels]) -> Vec<String> {
    let common = problems.iter().zip(shared).map(|(problem, shared)| {
        let lead = cx.view.alerts.get(problem.lead.0).map_or(shared, |it| &it.alert.labels);
        subjects::common(shared, lead, &problem.labels)
    });
    subjects::of_rows(&Vec::from_iter(&Vec::from_iter(common)))
}

fn summary(
    data: &ListData<'_>,
    problem: &Problem<'_>,
    to: &[ReceiverStatus],
    shared: &Labels,
    subject: &str,
) -> Html {
    let cx = data.cx;
    let text_of = |id: &AlertId| Some(headline(&cx.view.alerts.get(id.0)?.alert.annotations)?.1);
    let text = text_of(&problem.lead);
    let count = problem.alerts.len();
    let group = problem.group.map(|group| cx.view.config.tree.route(group.route));
    let holder = people::holder(cx, [problem.worst].iter().chain(&problem.alerts).copied(), to);
    let next = next_page(cx, &problem.alerts);
    let entries = problem.alerts.iter().filter_map(|id| cx.view.alerts.get(id.0));
    let open_pages = hand_pages::with_copies_of(cx, entries);
    html! {
        summary {
            (severity_icon(SEVERITIES[problem.rank]))
            span.what {
                span.title {
                    span.name { bdi { (name(data, problem, shared)) } }
                    @if !subject.is_empty() { " " bdi.subject { (subject) } }
                    @if count > 1 { span.tag { (count) " " span.word { "alerts" } } }
                    @if let Some(route) = group { span.tag { "for " bdi { (route.receiver) } } }
                }
                @if let Some(first) = text {
                    span.sum {
                        @if problem.alerts.iter().any(|id| text_of(id) != text) {
                            span.soft { "Such as: " }
                        }
                        bdi { (short(first.trim(), 200)) }
                    }
                }
                (hand_pages::row_line(cx, cx.view.alerts.get(problem.lead.0), &open_pages))
                (Acknowledged::of(cx, &problem.alerts).line(cx, holder, next))
            }
            span.tos {
                @if problem.suppressed != (0, 0) { (suppression(cx, problem)) }
                @if problem.suppressed.0 + problem.suppressed.1 < count { (notified::show(cx, to)) }
            }
            (age(cx, problem.since))
        }
    }
}

/// Shows how many alerts of a row are suppressed. It names a cause only if they all have it.
fn suppression(cx: Context<'_>, problem: &Problem<'_>) -> Html {
    let ((silenced, inhibited), total) = (problem.suppressed, problem.alerts.len());
    let (entries, mut scratch) = (cx.entries(&problem.alerts), Scratch::default());
    let examined = entries.iter().take(PAGE_ALERTS_MAX);
    let mutings = Vec::from_iter(examined.map(|it| cx.view.muting(it, cx.now, &mut scratch)));
    let covers = |matches: &dyn Fn(&Labels) -> bool| {
        entries.iter().filter(|it| matches(&it.alert.labels)).count() >= silenced
    };
    // The row is silenced until the first of its alerts has no silence left.
    let silences = mutings.iter().filter_map(|muting| cx.view.last_silence(muting));
    let silence = silences.min_by_key(|silence| silence.ends_at);
    let window = mutings.iter().find_map(|it| maintenance::muting(cx, it));
    let sources = mutings.iter().filter_map(|it| cx.view.alerts.get(it.inhibited_by?.0));
    let sources = BTreeSet::from_iter(sources.map(|it| subjects::name_of(&it.alert.labels)));
    let source = sources.first().filter(|_| sources.len() == 1 && total <= PAGE_ALERTS_MAX);
    let part = |count| part_prefix(count, total);
    html! {
        @if let Some(silence) = silence.filter(|it| covers(&|labels| it.matches(labels))) {
            span.to title=(short(&silence.comment, 200)) {
                (labelled_icon("hush", "silenced"))
                (part(silenced)) "by " bdi { (short(&silence.created_by, 40)) }
            }
            span.to { "until " (cx.time(silence.ends_at)) }
        } @else if let Some(window) = window.filter(|it| {
            silenced == total && covers(&|labels| it.matchers.matches(labels))
        }) {
            (maintenance::brief(cx, window))
        } @else if silenced > 0 {
            span.to { (icon("hush")) (part(silenced)) "silenced" }
        }
        @if inhibited > 0 {
            span.to { (part(inhibited)) "inhibited" @if source.is_some() { " by" } }
            @if let Some(name) = source { span.to { bdi { (name) } } }
        }
    }
}

fn age(cx: Context<'_>, since: Timestamp) -> Html {
    html! { span.age { b { (cx.age(since)) } (cx.brief_time(since)) } }
}

/// Shows some alerts of a problem, without the labels that they all have.
fn lines(
    data: &ListData<'_>,
    problem: &Problem<'_>,
    ids: &[AlertId],
    shared: &Labels,
) -> Vec<Html> {
    let (entries, is_alone) = (data.cx.entries(ids), problem.alerts.len() == 1);
    let labels = Vec::from_iter(entries.iter().map(|it| &it.alert.labels));
    let omitted =
        |name: &str| shared.get(name).is_some() && (!is_alone || subjects::is_omitted(name));
    let subjects = subjects_of(&labels, &omitted);
    let is_mixed = severity_of(shared) != SEVERITIES[problem.rank];
    let lines = entries.iter().zip(subjects);
    lines.map(|(entry, subject)| line(data.cx, entry, subject, is_mixed)).collect()
}

/// Shows one alert, with its severity if its row `is_mixed`.
fn line(cx: Context<'_>, entry: &Entry, subject: String, is_mixed: bool) -> Html {
    let alert = &entry.alert;
    let subject = if subject.is_empty() { subjects::name_of(&alert.labels) } else { subject };
    let print = entry.fingerprint.to_string();
    let text = headline(&alert.annotations);
    let severity = Some(severity_of(&alert.labels)).filter(|class| is_mixed && *class != "other");
    html! {
        li data-alert=(print) {
            a href=(cx.link(&format!("/alerts/{print}"), &[])) {
                bdi { (subject) }
            }
            span {
                @if let Some(class) = severity { b class=(class) { (class) } " " }
                @if let Some((_, text)) = text { bdi { (short(text, ANNOTATION_TEXT_MAX)) } }
            }
            @if cx.may_act_on(Permission::Silence, &[entry]) {
                button.bare.only-script type="button" data-hush=(print) { "Silence 1h" }
            } @else { span.only-script {} }
            span.age.soft { (cx.age(firing::start(alert))) }
        }
    }
}

/// Renders the empty state, with links to the tabs that have alerts.
fn empty_state(data: &ListData<'_>, tabs: [usize; 5]) -> Html {
    let ListData { cx, choice, filters, words, .. } = data;
    let is_searched = !filters.shown.is_empty() || !words.is_empty() || !choice.receiver.is_empty();
    let is_new = cx.view.alerts.is_empty() && !is_searched;
    let others = TABS.iter().zip(tabs).skip(1).take(3).filter(|(_, count)| *count > 0);
    let pairs = choice.view_pairs();
    html! {
        div.empty #list {
            @if is_new {
                p { b { "No alerts received yet." } }
                p {
                    "To send alerts from Prometheus, add these lines to "
                    code { "prometheus.yml" } ":"
                }
                pre { code {
                    "alerting:\n  alertmanagers:\n  - static_configs:\n    - targets: ['"
                    span data-host {
                    "this-host:9093" } "']"
                    @if !cx.about.prefix.is_empty() { "\n    path_prefix: " (cx.about.prefix) }
                } }
            } @else if is_searched {
                p { b { @match (choice.tab(filters), words.is_empty()) {
                    (States::Firing, false) => {
                        "No firing alert matches “" (short(words, 80)) "”."
                    },
                    _ if tabs.iter().any(|it| *it > 0) => "Only alerts on other tabs match.",
                    _ => "No alerts match the search.",
                } } }
            } @else {
                p { b { @match choice.states {
                    States::Firing => "No alerts are firing.",
                    States::Silenced => "No alerts are silenced.",
                    States::Inhibited => "No alerts are inhibited.",
                    States::Muted => "No alerts are muted by a time interval.",
                    _ => "There are no alerts.",
                } } }
                @if let Some(ended) = last_end(*cx).filter(|_| choice.states == States::Firing) {
                    p { "The last alert resolved at " (cx.time(ended)) "." }
                }
            }
            @for ((_, word, name), count) in others {
                @if choice.states != States::All {
                    p { (plural(count, "problem")) @if count == 1 { " is " } @else { " are " }
                        (name.to_lowercase()) ". "
                        a href=(data.link_of(&pairs, None, &[("state", word)])) { "Show" } }
                }
            }
            @if is_searched { p { a href=(cx.link("/", &[])) { "Show all firing alerts" } } }
        }
    }
}

/// Returns when the most recently resolved alert in memory ended.
fn last_end(cx: Context<'_>) -> Option<Timestamp> {
    let alerts = cx.view.alerts.iter().map(|(_, entry)| &entry.alert);
    alerts.filter(|alert| alert.is_resolved(cx.now)).map(|alert| alert.ends_at.at).max()
}

/// Returns a link to the alerts of one receiver.
pub(super) fn of_receiver(cx: Context<'_>, name: &str) -> String {
    cx.link("/", &[("receiver", &quote_meta(name))])
}
