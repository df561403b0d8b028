//! The form that creates or edits a silence, and its preview of the affected alerts.

use alloc::{
    borrow::ToOwned as _,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_base::{id::AlertId, json::Json};
use campana_config::access::Permission;
use campana_labels::{Labels, Matcher, quote::quote};
use campana_model::{alert::Entry, page_label::is_page, silence::State};
use campana_snapshot::{FILTERS_MAX, selects};
use maud::{Html, html};

use super::{
    access,
    conditions::{self, OPERATORS},
    context::Context,
    cover::{cover, routing_labels},
    filter::{Filters, terms},
    formatting::{CHIP_LINK_MAX, CHIP_TEXT_MAX, plural, severity_of, short},
    layout::{self, Head, Tab, errors, severity_icon},
    problems::GroupingLabels,
    rendered::Rendered,
    seen,
    silence_fields::{Texts, times},
    silence_version, subjects,
};

/// The form shows a warning if a silence matches more alerts than this.
const MANY_ALERTS: usize = 50;

/// The maximum number of query parameters and matcher sets. More are an error, because a silence
/// without some of its matchers would mute other alerts.
const PARAMETERS_MAX: usize = 10 * FILTERS_MAX;

/// The initial contents of the silence form.
#[derive(Clone, Debug, Default)]
pub struct Prefill {
    /// The matcher sets as entered.
    sets: Vec<RawSet>,
    /// The fingerprint of the alert to silence.
    alert: Option<String>,
    /// Whether to match that alert and no other.
    is_exact: bool,
    /// Whether the matchers come from the form, and not from a link.
    is_submitted: bool,
    /// Whether the query exceeds [`PARAMETERS_MAX`].
    is_truncated: bool,
    texts: Texts,
    /// The matcher to remove, given as `SET.INDEX`.
    without: Option<(usize, usize)>,
    /// The name of an alert label to add as a matcher.
    with: Option<String>,
    /// The ID of the silence being edited.
    pub(super) edits: Option<String>,
}

/// One matcher set, as submitted by the form or given in a URL.
#[derive(Clone, Debug, Default)]
struct RawSet {
    /// Matchers as label name, operator in words and value.
    entries: Vec<[String; 3]>,
    /// Matchers in matcher syntax.
    filters: Vec<String>,
}

impl Prefill {
    /// Parses the query parameters in order. `set` starts a matcher set, followed by the `name`,
    /// `way` and `value` of each matcher. Without `set`, each `filter` is a separate set, as
    /// is each line of `filters`.
    pub(super) fn read(pairs: &[(String, String)]) -> Self {
        let mut prefill = Self::default();
        for (name, value) in pairs.iter().take(PARAMETERS_MAX) {
            let value = value.clone();
            match &**name {
                "set" => {
                    prefill.is_submitted = true;
                    prefill.sets.push(RawSet::default());
                }
                "name" | "way" | "value" => {
                    let Some(set) = prefill.sets.last_mut() else { continue };
                    match &**name {
                        "name" => set.entries.push([value, "is".to_owned(), String::new()]),
                        "way" => _ = set.entries.last_mut().map(|last| last[1] = value),
                        _ => _ = set.entries.last_mut().map(|last| last[2] = value),
                    }
                }
                "filter" if value.trim().is_empty() => {}
                "filter" if prefill.is_submitted => {
                    let last = prefill.sets.last_mut();
                    last.expect("a set has begun").filters.push(value);
                }
                "filter" => {
                    prefill.sets.push(RawSet { filters: Vec::from([value]), ..RawSet::default() });
                }
                "filters" => prefill.sets.extend(value.lines().map(|line| RawSet {
                    filters: Vec::from([line.to_owned()]),
                    ..RawSet::default()
                })),
                "alert" => prefill.alert = Some(value).filter(|value| !value.is_empty()),
                "exact" => prefill.is_exact = true,
                "creator" => prefill.texts.creator = value,
                "comment" => prefill.texts.comment = value,
                "annotations" => prefill.texts.annotations = value,
                "edits" => prefill.edits = Some(value).filter(|value| !value.is_empty()),
                "without" => {
                    let place = value.split_once('.');
                    prefill.without =
                        place.and_then(|(set, at)| Some((set.parse().ok()?, at.parse().ok()?)));
                }
                "with" => prefill.with = Some(value),
                "more" => prefill.sets.push(RawSet::default()),
                _ => {}
            }
        }
        prefill.is_truncated = pairs.len().max(prefill.sets.len()) > PARAMETERS_MAX;
        prefill.sets.truncate(PARAMETERS_MAX);
        prefill
    }

    /// Returns the prefill for editing the silence `id`.
    pub(super) fn edit(id: &str) -> Self {
        Self { edits: Some(id.into()), ..Self::default() }
    }
}

/// The parsed matcher sets of the form.
struct Sets {
    sets: Vec<Vec<Matcher>>,
    errors: Vec<(String, String)>,
    /// The invalid matchers of each set as text, which stays in its field.
    invalid: Vec<String>,
    /// The alert's labels that have no matcher.
    left_out: Labels,
}

impl Sets {
    fn new(cx: Context<'_>, prefill: &Prefill) -> Self {
        let entry = prefill.alert.as_ref().and_then(|wanted| cx.view.alert_by_print(wanted));
        let labels = entry.map(|(_, entry)| &entry.alert.labels);
        let mut errors = Vec::new();
        if prefill.is_truncated {
            errors.push(("…".to_owned(), "the form has too many matchers; use fewer".to_owned()));
        }
        let mut sets: Vec<Vec<Matcher>> = Vec::new();
        let mut invalid = Vec::new();
        for (place, typed) in prefill.sets.iter().enumerate() {
            let (mut set, mut rejected) = (Vec::new(), Vec::new());
            for (at, [name, operator, value]) in typed.entries.iter().enumerate() {
                match conditions::read(name, operator, value) {
                    _ if prefill.without == Some((place, at)) => {}
                    Ok(matcher) => set.push(matcher),
                    Err(why) => {
                        errors.push((format!("{name} {operator} {value}"), why.to_string()));
                        // Only a regular expression can be invalid.
                        let operator = if operator == "does not match" { "!~" } else { "=~" };
                        rejected.push(format!("{name}{operator}{}", quote(value)));
                    }
                }
            }
            let texts = typed.filters.iter();
            for text in texts.flat_map(|text| split_matchers(text, prefill.is_submitted)) {
                let read = Filters::for_silences(cx.about.mode, &[text.to_owned()]);
                if read.errors.is_empty() {
                    set.extend(read.matchers);
                } else {
                    errors.extend(read.errors);
                    rejected.push(text.to_owned());
                }
            }
            sets.push(set);
            invalid.push(rejected.join(" "));
        }
        for matcher in sets.iter().flatten() {
            if let Err(why) = matcher.check_enclosed() {
                errors.push((matcher.to_string(), why.to_string()));
            }
        }
        if let Some((id, entry)) = entry.filter(|_| sets.is_empty()) {
            sets.push(of_alert(cx, id, entry, prefill.is_exact));
        }
        if let (Some(name), Some(labels)) = (&prefill.with, labels)
            && let Some(value) = labels.get(name)
            && let Ok(matcher) = conditions::read(name, "is", value)
            && let Some(first) = sets.first_mut()
        {
            first.push(matcher);
        }
        let first = sets.first().map_or(&[][..], |set| &**set);
        let is_named = |name: &str| first.iter().any(|matcher| matcher.name() == name);
        let left_out =
            labels.map_or_else(Labels::empty, |labels| labels.filter(|name| !is_named(name)));
        if sets.is_empty() {
            sets.push(Vec::new());
        }
        Self { sets, errors, invalid, left_out }
    }

    fn affected<'a>(&self, cx: Context<'a>) -> Vec<&'a Entry> {
        cx.view.alerts_where(cx.now, |labels| {
            let mut sets = self.sets.iter().filter(|set| !set.is_empty());
            sets.any(|set| selects(set, labels)) && !is_page(labels)
        })
    }

    /// Returns the sets in the API's JSON format; `None` if a matcher is invalid.
    fn json(&self) -> Option<String> {
        let mut json = Json::default();
        let sets = self.sets.iter().filter(|set| !set.is_empty());
        json.list(sets, |json, set| conditions::write_set(json, set));
        self.errors.is_empty().then_some(json.text)
    }
}

/// Splits a text at the spaces between its matchers. The classic syntax would read
/// `instance=web1 job=node` as one matcher, as it does a link's `summary=disk full, job=node`.
fn split_matchers(text: &str, is_typed: bool) -> Vec<&str> {
    let terms = terms::split(text);
    let matchers = terms.iter().filter(|term| term.contains(['=', '~'])).count();
    if matchers > 1 && (is_typed || matchers == terms.len()) { terms } else { Vec::from([text]) }
}

/// Returns the matchers for one alert alone, or with the alerts that are notified together with it.
fn of_alert(cx: Context<'_>, id: AlertId, entry: &Entry, is_exact: bool) -> Vec<Matcher> {
    let labels = &entry.alert.labels;
    let mut packed = Vec::new();
    GroupingLabels::default().pack(cx.view, &cx.view.routes(id, entry), labels, &mut packed);
    let grouping = Labels::from_packed(&packed);
    let mut names = cx.scope_labels(Permission::Silence);
    names.extend(routing_labels(cx.view).chain(grouping.iter().map(|(name, _)| name)));
    let own = labels.iter().filter(|(name, _)| is_exact || names.contains(name));
    let set: Vec<_> = own.flat_map(|(name, value)| conditions::read(name, "is", value)).collect();
    if !is_exact {
        return set;
    }
    // Alerts with additional labels match too.
    let others =
        cx.view.alerts_where(cx.now, |it| it != labels && selects(&set, it) && !is_page(it));
    let others = others.iter().map(|it| &it.alert.labels).collect();
    let exact = cover(&set, &[], Vec::from([labels]), others).and_then(|mut sets| sets.pop());
    exact.map_or(set, |it| it.as_slice().to_vec())
}

/// Renders the form page.
pub(super) fn page(cx: Context<'_>, prefill: &Prefill) -> Rendered {
    let edited = prefill.edits.as_ref().map(|id| cx.view.silences.get(id));
    if let Some(None) = edited {
        let main = html! {
            h1 { "Silence not found" }
            p { "This silence no longer exists. " a href=(cx.link("/silences/new", &[])) {
                "Create a new silence" } }
        };
        let head = Head::new(Tab::Silences, "Silence not found");
        return Rendered::html(404, layout::frame(cx, head, &main));
    }
    let (mut sets, mut texts) = (Sets::new(cx, prefill), prefill.texts.clone());
    let original = edited.flatten().map(|silence| &**silence);
    // An expired silence cannot be changed, so it only fills the form for a new one.
    let edited = original.filter(|silence| silence.state(cx.now) != State::Expired);
    if let Some(silence) = original {
        if prefill.sets.is_empty() {
            sets.sets = silence.matcher_sets.iter().map(|set| set.as_slice().to_vec()).collect();
            texts = Texts::of(silence);
        }
    } else if !prefill.is_submitted && prefill.alert.is_none() && sets.errors.is_empty() {
        sets.sets = sets.sets.into_iter().flat_map(|set| cx.narrow_to_scope(set)).collect();
    }
    let back =
        prefill.edits.as_ref().map_or_else(|| "/".to_owned(), |id| format!("/silences/{id}"));
    let title = if prefill.edits.is_some() { "Edit silence" } else { "New silence" };
    let main = html! {
        h1 { (title) }
        @if prefill.alert.is_some() && sets.sets.iter().all(Vec::is_empty) {
            p.error role="alert" { "The alert no longer exists, so its labels are unknown." }
        }
        @if let Some(expired) = original.filter(|_| edited.is_none()) {
            p.error #expired role="alert" {
                "This silence has expired or was replaced, so saving creates a new one."
            }
            (silence_version::successors(cx, expired))
        }
        (access::limits(cx, Permission::Silence))
        // A browser would restore only some fields, and tell nobody. The script restores all.
        form.split #silence method="get" action=(cx.link("/silences/new", &[]))
            autocomplete="off" data-id=[edited.map(|silence| &silence.id)]
            data-version=[edited.map(silence_version::as_json)] {
            div {
                // The default button, which Enter activates. It only updates the preview.
                button.hide type="submit" tabindex="-1" aria-hidden="true" name="show" value="" {
                    "Show"
                }
                @if let Some(alert) = &prefill.alert {
                    input type="hidden" name="alert" value=(alert);
                }
                @if let Some(id) = &prefill.edits { input type="hidden" name="edits" value=(id); }
                section.card #must { (matcher_fields(&sets)) }
                (times(cx, edited))
                (texts.fields(cx.user()))
            }
            div.stick {
                p #problem.error role="alert" hidden {}
                div.line.only-script {
                    button.main #send type="button" { "Silence" }
                    a.btn href=(cx.link(&back, &[])) { "Cancel" }
                }
                div.no-script { (cli_fallback(&sets)) }
                // The style sheet moves the errors, the count and the warnings above the button.
                div #hits { (affected(cx, &sets)) }
            }
        }
    };
    Rendered::html(200, layout::frame(cx, Head::new(Tab::Form, title), &main))
}

/// Renders the fragments that are updated whenever the matchers change.
pub(super) fn preview(cx: Context<'_>, prefill: &Prefill) -> Html {
    let sets = Sets::new(cx, prefill);
    html! { section #must { (matcher_fields(&sets)) } div #hits { (affected(cx, &sets)) } }
}

/// Shows the `campanactl` commands that create the silence, for browsers without JavaScript.
fn cli_fallback(sets: &Sets) -> Html {
    let quoted = |matcher: &Matcher| format!("'{}'", matcher.to_string().replace('\'', "'\\''"));
    html! {
        button type="submit" name="show" value="" { "Preview affected alerts" }
        p { "Creating a silence here requires JavaScript. Or run:" }
        @for set in sets.sets.iter().filter(|set| !set.is_empty()) {
            @let all: Vec<String> = set.iter().map(quoted).collect();
            p {
                code {
                    "campanactl silence add " (short(&all.join(" "), 2000))
                    " --duration=2h --comment='…'"
                }
            }
        }
    }
}

fn matcher_fields(sets: &Sets) -> Html {
    html! {
        @for (place, set) in sets.sets.iter().enumerate() {
            fieldset.field {
                legend { @if place == 0 { "Silence alerts where" } @else { "Or where" } }
                input type="hidden" name="set" value=(place);
                @if !set.is_empty() {
                    ul.line {
                        @for (at, matcher) in set.iter().enumerate() {
                            (condition(matcher, &format!("{place}.{at}")))
                        }
                    }
                }
                @if place == 0 && !sets.left_out.is_empty() {
                    p.soft { "These labels may have any value. Click one to add it as a matcher:" }
                    div.line {
                        @for (name, value) in sets.left_out.iter() {
                            button.chip.off type="submit" name="with" value=(name) {
                                "+ " bdi { (short(name, 60)) }
                                " " bdi { (short(value, CHIP_TEXT_MAX)) }
                            }
                        }
                    }
                }
                @let hint = if set.is_empty() { "alertname=\"Down\", instance=~\"web.*\"" } else {
                    "Add a matcher, such as namespace=\"prod\""
                };
                input.in.mono name="filter" aria-label="Add a matcher" autocomplete="off"
                    spellcheck="false" value=[sets.invalid.get(place)]
                    data-complete="matchers" placeholder=(hint);
            }
        }
        p {
            button.bare type="submit" name="more" value="" { "Add another matcher set" } " "
            small { "Each set creates a separate silence." }
        }
    }
}

fn condition(matcher: &Matcher, place: &str) -> Html {
    let (operator, value) = conditions::to_words(matcher);
    let name = matcher.name();
    html! {
        li.chip {
            i { bdi { (short(name, 60)) } }
            input type="hidden" name="name" value=(name);
            select name="way" aria-label=(format!("Operator for {name}")) {
                @for each in OPERATORS { option selected[each == operator] { (each) } }
            }
            // A single-line input would drop control characters.
            @if value.chars().any(char::is_control) {
                input type="hidden" name="value" value=(value);
                b { bdi { (short(&value.escape_debug().to_string(), CHIP_TEXT_MAX)) } }
            } @else {
                input.value name="value" value=(value) aria-label=(format!("Value of {name}"))
                    autocomplete="off" spellcheck="false"
                    title=[(operator == "one of").then_some("Separate values with commas or |")];
            }
            button.bare.remove type="submit" name="without" value=(place)
                aria-label=(format!("Remove {name}")) {
                "×"
            }
        }
    }
}

fn affected(cx: Context<'_>, sets: &Sets) -> Html {
    let affected = sets.affected(cx);
    let is_empty = sets.sets.iter().all(Vec::is_empty);
    let first = sets.sets.iter().find(|set| !set.is_empty());
    let history_link = first.filter(|_| cx.has_history).map(|set| {
        let filters: Vec<String> = set.iter().map(|matcher| matcher.to_string()).collect();
        let mut pairs = Vec::from([("since", "7d"), ("limit", "1000")]);
        pairs.extend(filters.iter().map(|filter| ("filter", &**filter)));
        cx.link("/api/v2/history/problems", &pairs)
    });
    let history_link = history_link.filter(|link| link.len() <= 4 * CHIP_LINK_MAX);
    html! {
        (errors(&sets.errors))
        div data-sets=[sets.json()] data-count=(affected.len()) data-past=[history_link]
            data-seen=(seen::token(&affected)) {
            @if is_empty {
                section.card {
                    h2 { "No matchers yet" }
                    p.soft { "Add a matcher to select the alerts to silence." }
                }
            } @else {
                section.card aria-live="polite" aria-labelledby="hit" {
                    (impact(cx, &affected, State::Active))
                }
                p.soft #before hidden {}
                @if !affected.is_empty() {
                    section.card aria-label="Matching alerts" {
                        (subjects::list(cx, &affected, |_| html! {}))
                    }
                }
            }
        }
    }
}

/// Shows the alerts that a silence mutes.
pub(super) fn hits(cx: Context<'_>, affected: &[&Entry], state: State) -> Html {
    html! {
        section.card aria-labelledby="hit" {
            (impact(cx, affected, state))
            (subjects::list(cx, affected, |_| html! {}))
        }
    }
}

/// Shows the number of alerts that a silence mutes, and the warnings about them.
fn impact(cx: Context<'_>, affected: &[&Entry], state: State) -> Html {
    let is_now = state != State::Expired;
    let unacked = affected.iter().filter(|entry| {
        severity_of(&entry.alert.labels) == "critical"
            && cx.view.acknowledgement(entry, cx.now).is_none()
    });
    let unacked = unacked.count();
    let count = affected.len();
    html! {
        h2 #hit {
            // In the form, the script changes the verb with the start.
            @match state {
                State::Active => "Silences ",
                State::Pending => "Starts later, and matches ",
                State::Expired => "Would silence ",
            }
            @if count == 0 { "no alerts now" } @else { (plural(count, "alert")) " now" }
        }
        @if count == 0 && is_now {
            p.soft { "It also applies to matching alerts that fire later." }
        }
        @if is_now && count > MANY_ALERTS {
            p.warnline {
                (severity_icon("warning"))
                span { "This silence matches many alerts. Check that this is intended." }
            }
        }
        @if is_now && unacked > 0 {
            p.warnline { (severity_icon("warning")) span {
                @if unacked == 1 { "1 alert is critical and not acknowledged." }
                @else { (unacked) " alerts are critical and not acknowledged." }
            } }
        }
    }
}
