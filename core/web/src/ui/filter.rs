//! Search filters: plain words, label matchers, and `@` filters on other properties of an alert.
//!
//! A page applies each filter or refuses it with an error. None is shown as active and ignored.

pub(super) mod terms;
mod unknown;

use alloc::{
    borrow::ToOwned as _,
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use thiserror::Error;

pub(super) use self::unknown::unknown_receiver;

use campana_base::{
    id::AlertId,
    time::{
        Timestamp,
        duration::{self, DurationError},
    },
};
use campana_labels::{
    Labels, Matcher, Mode, Op, contains_ignore_case, lookalike,
    parse::{self, ParseError},
    quote::quote,
};
use campana_model::alert::firing;
use campana_snapshot::{AlertSummary, FILTERS_MAX, View};
use campana_storage::history::{NotificationRecord, RecordedHistory};

use super::formatting::equals;

/// The parsed filters of a search.
#[derive(Clone, Debug, Default)]
pub(super) struct Filters {
    /// The label matchers.
    pub(super) matchers: Vec<Matcher>,
    /// The `@` filters, each with its display form.
    at_filters: Vec<(String, AtFilter)>,
    /// Lowercase words that must each occur in a label or annotation value.
    words: Vec<String>,
    /// The display form of each filter.
    pub(super) shown: Vec<String>,
    /// The invalid and the refused filters, each with its error.
    pub(super) errors: Vec<(String, String)>,
}

#[derive(Clone, Debug)]
enum AtFilter {
    /// `@age>1h` or `@age<1h`
    Age { older: bool, than: Duration },
    /// `@state=active`
    State { is: bool, state: String },
    /// `@receiver=team`, with a matcher for the name.
    Receiver(Matcher),
    /// `@person=eli`
    Person { is: bool, name: String },
    /// `@mine`, until the user is [known](Filters::identify).
    Mine,
    /// `@fingerprint=...`
    Fingerprint(Matcher),
}

/// Why a filter is invalid.
#[derive(Debug, Error)]
enum FilterError {
    /// The explanation from [`lookalike`].
    #[error("{0}")]
    Lookalike(String),
    #[error("{0}")]
    Matchers(ParseError),
    #[error("expected a comparison such as @age>1h or @age<30m")]
    MissingComparison,
    #[error("{0}")]
    Age(DurationError),
    #[error("expected a filter such as @state=active")]
    Empty,
    #[error("unknown state; valid states are {}", STATES.join(", "))]
    UnknownState,
    #[error(
        "unknown filter @{0}; valid filters are @age, @state, @person, @mine, @receiver and @fingerprint"
    )]
    UnknownName(String),
    #[error("expected a name, such as @person=ann")]
    PersonPattern,
    #[error("not signed in, or there are no access rules; use the button Mine, or @person=NAME")]
    Anonymous,
    #[error("an @ filter stands alone; separate filters with spaces")]
    Several,
    #[error("a search has at most {FILTERS_MAX} filters")]
    TooMany,
    #[error(
        "history has no current state or age; it supports \
         @person, @mine, @receiver and @fingerprint"
    )]
    NotInHistory,
    #[error("silences do not support @ filters; use label matchers")]
    NotForSilences,
}

impl Filters {
    /// Parses filter strings. Each holds one or more comma-separated filters, with optional braces.
    pub(super) fn parse(mode: Mode, texts: &[String]) -> Self {
        let mut filters = Self::default();
        texts.iter().take(FILTERS_MAX).for_each(|text| filters.add(mode, text));
        let excess = texts.get(FILTERS_MAX);
        filters.errors.extend(excess.map(|it| (it.clone(), FilterError::TooMany.to_string())));
        filters
    }

    /// As [`parse`](Self::parse), for silences, which have only label matchers.
    pub(super) fn for_silences(mode: Mode, texts: &[String]) -> Self {
        let mut filters = Self::parse(mode, texts);
        filters.refuse(|_| true, &FilterError::NotForSilences);
        filters
    }

    /// As [`search_among`](Self::search_among), for the current alerts.
    pub(super) fn search(&mut self, mode: Mode, view: &View, typed: &str) -> String {
        let alerts = || view.alerts.iter().map(|(_, it)| (&it.alert.labels, &it.alert.annotations));
        self.search_among(mode, view, typed, alerts)
    }

    /// Adds the contents of the search box. Terms such as `team=db` and `older than 1h` are
    /// filters, unless they were pasted from one of the `alerts`, which are given by their labels
    /// and annotations. All other terms are search words. Returns those as typed.
    pub(super) fn search_among<'a, I: Iterator<Item = (&'a Labels, &'a Labels)>>(
        &mut self,
        mode: Mode,
        view: &View,
        typed: &str,
        alerts: impl Fn() -> I,
    ) -> String {
        let mut left: Vec<&str> = Vec::new();
        let terms = terms::split(typed);
        let words = terms.iter().filter(|it| !terms::is_filter(it)).map(|it| as_word(it)).collect();
        let plain = Self { words, ..Self::default() };
        // Each filter can cost a scan of all alerts, so their number is limited.
        let is_short = terms.len() - plain.words.len() <= FILTERS_MAX;
        let candidates = || {
            alerts().take_while(|_| is_short).filter(|(labels, texts)| plain.finds(labels, texts))
        };
        let occurs = |word: &str| {
            candidates().any(|(labels, texts)| holds(labels, word) || holds(texts, word))
        };
        let is_sentence = || !plain.words.is_empty() && occurs(&as_word(typed.trim()));
        // As a word, `instance=db1` would also find db10. So a filter stays one if it selects an
        // alert, or if it names a label and is not part of a pasted sentence.
        let is_meant = |filter: &str| {
            let Self { matchers, errors, .. } = Self::parse(mode, &[filter.into()]);
            let matches = |labels: &Labels| matchers.iter().all(|it| it.matches(labels));
            let names = |labels: &Labels| matchers.iter().any(|it| labels.get(it.name()).is_some());
            errors.is_empty() && candidates().any(|(labels, _)| matches(labels))
                || candidates().any(|(labels, _)| names(labels)) && !is_sentence()
        };
        let mut rest = &terms[..];
        while let Some((first, others)) = rest.split_first() {
            if let [word, "than", span, others @ ..] = rest
                && let Some(sign) = match *word {
                    "older" => Some('>'),
                    "younger" | "newer" => Some('<'),
                    _ => None,
                }
                && !(plain.words.len() > 3 && is_sentence())
            {
                self.add(mode, &format!("@age{sign}{span}"));
                rest = others;
                continue;
            }
            rest = others;
            let word = as_word(first);
            if terms::is_filter(first) {
                let filter = as_at_filter(view, first).or_else(|| as_api_filter(mode, first));
                let filter = filter.as_deref().unwrap_or(first);
                if is_meant(filter) || !occurs(&word) {
                    self.add(mode, filter);
                    continue;
                }
            }
            self.words.extend(Some(word).filter(|it| !it.is_empty()));
            left.push(first);
        }
        left.join(" ")
    }

    fn add(&mut self, mode: Mode, text: &str) {
        let text = text.trim();
        let mut is_new = |shown: String| {
            let is_new = !self.shown.contains(&shown);
            self.shown.extend(is_new.then_some(shown));
            is_new
        };
        let result = match text.strip_prefix('@') {
            Some(rest) => parse_at_filter(rest).map(|it| {
                self.at_filters.extend(is_new(text.into()).then(|| (text.into(), it)));
            }),
            None => read_matchers(mode, text).map(|all| {
                self.matchers.extend(all.into_iter().filter(|it| is_new(filter_text(it))));
            }),
        };
        self.errors.extend(result.err().map(|why| (text.into(), why.to_string())));
    }

    /// Turns some `@` filters into errors.
    fn refuse(&mut self, is_refused: impl Fn(&AtFilter) -> bool, why: &FilterError) {
        for (text, _) in self.at_filters.extract_if(.., |it| is_refused(&it.1)) {
            self.shown.retain(|it| *it != text);
            self.errors.push((text, why.to_string()));
        }
    }

    /// Makes `@mine` select the alerts of the signed-in user. Without one, it is an error.
    pub(super) fn identify(&mut self, user: Option<&str>) {
        let is_mine = |it: &AtFilter| matches!(it, AtFilter::Mine);
        let Some(name) = user else { return self.refuse(is_mine, &FilterError::Anonymous) };
        if let Some((_, mine)) = self.at_filters.iter_mut().find(|it| is_mine(&it.1)) {
            *mine = AtFilter::Person { is: true, name: name.into() };
        }
    }

    /// Refuses the `@` filters that history cannot apply.
    pub(super) fn limit_to_history(&mut self) {
        let is_applied =
            |it: &AtFilter| it.is_about_recipient() || matches!(it, AtFilter::Fingerprint(_));
        self.refuse(|it| !is_applied(it), &FilterError::NotInHistory);
    }

    /// Returns whether a filter selects only alerts that the default tab hides.
    pub(super) fn selects_suppressed(&self) -> bool {
        self.at_filters.iter().any(|(_, filter)| match filter {
            AtFilter::State { is: true, state } => {
                matches!(&**state, "suppressed" | "silenced" | "inhibited" | "muted")
            }
            AtFilter::State { is: false, state } => state == "active",
            _ => false,
        })
    }

    /// Returns whether a filter selects people or receivers.
    pub(super) fn has_recipient(&self) -> bool {
        self.at_filters.iter().any(|it| it.1.is_about_recipient())
    }

    /// Returns whether a past notification satisfies the filters on people and receivers.
    pub(super) fn admits_notification(
        &self,
        view: &View,
        history: &RecordedHistory,
        sent: &NotificationRecord,
    ) -> bool {
        self.at_filters.iter().all(|(_, filter)| match filter {
            AtFilter::Receiver(matcher) => matches_receivers(matcher, history.receivers_of(sent)),
            AtFilter::Person { is, name } => {
                let owner =
                    || view.config.extensions().schedules.owner(&history.text(sent.receiver));
                let person = history.duty(sent).and_then(|it| it.person.as_ref()).or_else(owner);
                person.is_some_and(|it| it.eq_ignore_ascii_case(name)) == *is
            }
            _ => true,
        })
    }

    /// Returns whether the labels of a past alert satisfy the filters on fingerprints.
    pub(super) fn admits_fingerprint(&self, labels: &Labels) -> bool {
        self.at_filters.iter().all(|(_, filter)| match filter {
            AtFilter::Fingerprint(matcher) => matcher.matches_value(&labels.fingerprint().digits()),
            _ => true,
        })
    }

    /// Returns whether every search word occurs in an alert's labels or annotations.
    pub(super) fn finds(&self, labels: &Labels, annotations: &Labels) -> bool {
        self.words.iter().all(|word| holds(labels, word) || holds(annotations, word))
    }

    /// Returns the number of `@` filters.
    pub(super) fn at_filters(&self) -> usize {
        self.at_filters.len()
    }

    /// Returns whether an alert satisfies the search words and the `@` filters. `muted` is whether
    /// time intervals mute it.
    pub(super) fn admits(
        &self,
        view: &View,
        id: AlertId,
        seen: AlertSummary,
        muted: bool,
        now: Timestamp,
    ) -> bool {
        if self.at_filters.is_empty() && self.words.is_empty() {
            return true;
        }
        let Some(entry) = view.alerts.get(id.0) else { return false };
        let alert = &entry.alert;
        let is_found = self.finds(&alert.labels, &alert.annotations);
        is_found
            && self.at_filters.iter().all(|(_, at_filter)| match at_filter {
                AtFilter::Age { older, than } => {
                    let age = now.since(firing::start(alert));
                    if *older { age > *than } else { age < *than }
                }
                AtFilter::State { is, state } => {
                    let holds = match &**state {
                        "active" => !seen.is_muted() && !muted,
                        "suppressed" => seen.is_muted() || muted,
                        "silenced" => seen.is_silenced,
                        "inhibited" => seen.is_inhibited,
                        "acknowledged" => view.acknowledgement(entry, now).is_some(),
                        "unacknowledged" => view.acknowledgement(entry, now).is_none(),
                        _ => muted,
                    };
                    holds == *is
                }
                AtFilter::Receiver(matcher) => {
                    let routes = view.routes(id, entry);
                    let routes = routes.iter().map(|route| view.config.tree.route(*route));
                    let receivers = routes.flat_map(|route| {
                        core::iter::once(&route.receiver).chain(view.escalated_to(route, entry))
                    });
                    matches_receivers(matcher, receivers)
                }
                AtFilter::Person { is, name } => view.belongs_to(name, id, entry, now) == *is,
                AtFilter::Mine => false,
                AtFilter::Fingerprint(matcher) => {
                    matcher.matches_value(entry.fingerprint.to_string().as_bytes())
                }
            })
    }
}

impl AtFilter {
    const fn is_about_recipient(&self) -> bool {
        matches!(self, Self::Person { .. } | Self::Receiver(_))
    }
}

/// Formats a matcher as a filter. Text that would be taken for an `@` filter or for a typing
/// mistake is quoted and escaped.
pub(super) fn filter_text(matcher: &Matcher) -> String {
    let text = matcher.to_string();
    if !text.starts_with('@') && lookalike(&text).is_none() {
        return text;
    }
    format!("{}{}{}", quote(matcher.name()), matcher.op().as_str(), quote(matcher.value()))
}

/// Converts query parameters such as `person=eli` to `@` filters.
pub(super) fn of_parameters(last: &dyn Fn(&str) -> Option<String>, names: &[&str]) -> Vec<String> {
    let filter = |name: &&str| {
        last(name).filter(|it| !it.is_empty()).map(|it| format!("@{}", equals(name, &it)))
    };
    names.iter().filter_map(filter).collect()
}

/// Returns whether a matcher names one of some receivers or, if it is negative, excludes none.
fn matches_receivers(matcher: &Matcher, receivers: impl Iterator<Item = impl AsRef<str>>) -> bool {
    let mut results = receivers.map(|it| matcher.matches_value(it.as_ref().as_bytes()));
    if matcher.op().is_positive() { results.any(|it| it) } else { results.all(|it| it) }
}

fn is_person(view: &View, name: &str) -> bool {
    view.config.extensions().schedules.people().any(|it| it.name.eq_ignore_ascii_case(name))
}

/// Quotes the value of a matcher that is valid only outside of a list, such as `code=~5.{1,2}x`.
fn as_api_filter(mode: Mode, text: &str) -> Option<String> {
    if !matches!(read_matchers(mode, text), Err(FilterError::Matchers(_))) {
        return None;
    }
    Some(parse::matcher(mode, text).ok()?.0.to_string())
}

/// Converts `state=silenced`, `person=eli` or `receiver=team` to an `@` filter if the value is
/// known. Otherwise it is a label matcher.
fn as_at_filter(view: &View, text: &str) -> Option<String> {
    let (name, value) = terms::operands(text)?;
    let value = value.trim_start().trim_end_matches(',').trim_matches('"');
    let is_known = match name {
        "state" => STATES.contains(&value),
        "person" => is_person(view, value),
        "receiver" => view.config.receivers.iter().any(|receiver| *receiver.name == *value),
        _ => false,
    };
    is_known.then(|| format!("@{text}"))
}

/// Returns the text that a term finds as a search word.
fn as_word(term: &str) -> String {
    term.trim_end_matches(',').trim_matches('"').to_lowercase()
}

/// Returns whether a label or annotation value contains `word`, which must be lowercase.
fn holds(texts: &Labels, word: &str) -> bool {
    texts.iter_bytes().any(|(_, value)| contains_ignore_case(value, word.as_bytes()))
}

/// The valid values of `@state`.
const STATES: [&str; 7] =
    ["active", "suppressed", "silenced", "inhibited", "muted", "acknowledged", "unacknowledged"];

/// Parses matchers leniently, because existing links may omit braces or have trailing commas.
fn read_matchers(mode: Mode, text: &str) -> Result<Vec<Matcher>, FilterError> {
    let inner = text.strip_circumfix('{', '}').unwrap_or(text);
    let inner = inner.trim().trim_end_matches(',').trim();
    if inner.is_empty() {
        return Ok(Vec::new());
    }
    if let Some(odd) = lookalike(inner) {
        return Err(FilterError::Lookalike(odd));
    }
    let parsed = parse::matchers(mode, &format!("{{{inner}}}")).map_err(FilterError::Matchers)?;
    Ok(parsed.matchers)
}

fn parse_at_filter(text: &str) -> Result<AtFilter, FilterError> {
    if let Some(rest) = text.strip_prefix("age") {
        let rest = rest.trim();
        let (older, span) = match (rest.strip_prefix('>'), rest.strip_prefix('<')) {
            (Some(span), _) => (true, span),
            (_, Some(span)) => (false, span),
            _ => return Err(FilterError::MissingComparison),
        };
        let than = duration::parse_prometheus(span.trim()).map_err(FilterError::Age)?;
        return Ok(AtFilter::Age { older, than });
    }
    if text == "mine" {
        return Ok(AtFilter::Mine);
    }
    // The names after `@` are valid label names, so the matcher parser can read them.
    let mut matchers = read_matchers(Mode::Classic, text)?;
    let matcher = matchers.pop().ok_or(FilterError::Empty)?;
    if !matchers.is_empty() {
        return Err(FilterError::Several);
    }
    match matcher.name() {
        "receiver" => Ok(AtFilter::Receiver(matcher)),
        "person" if matches!(matcher.op(), Op::Equal | Op::NotEqual) => Ok(AtFilter::Person {
            is: matcher.op().is_positive(),
            name: matcher.value().to_owned(),
        }),
        "person" => Err(FilterError::PersonPattern),
        "fingerprint" => Ok(AtFilter::Fingerprint(matcher)),
        "state" if STATES.contains(&matcher.value()) => Ok(AtFilter::State {
            is: matcher.op().is_positive(),
            state: matcher.value().to_owned(),
        }),
        "state" => Err(FilterError::UnknownState),
        name => Err(FilterError::UnknownName(name.to_owned())),
    }
}
