//! Search filters: plain words, label matchers, and `@` filters on other properties of an alert.

use alloc::{
    borrow::ToOwned as _,
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use thiserror::Error;

use crate::{
    id::AlertId,
    label::{
        Labels, Matcher, Mode, Op, contains_ignore_case, lookalike,
        parse::{self, ParseError},
    },
    time::{
        Timestamp,
        duration::{self, DurationError},
    },
    view::{AlertSummary, FILTERS_MAX, View},
};

/// The parsed filters of a search.
#[derive(Clone, Debug, Default)]
pub(super) struct Filters {
    /// The label matchers.
    pub(super) matchers: Vec<Matcher>,
    /// The `@` filters.
    at_filters: Vec<AtFilter>,
    /// Lowercase words that must each occur in a label or annotation value.
    words: Vec<String>,
    /// The display form of each filter.
    pub(super) shown: Vec<String>,
    /// The invalid filters, each with its error.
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
    #[error("you are not signed in; use the button Mine, or @person=NAME")]
    Anonymous,
}

impl Filters {
    /// Parses filter strings. Each holds one or more comma-separated filters, with optional braces.
    pub(super) fn parse(mode: Mode, texts: &[String]) -> Self {
        let mut filters = Self::default();
        for text in texts.iter().take(FILTERS_MAX) {
            let text = text.trim();
            if let Some(at_filter) = text.strip_prefix('@') {
                match parse_at_filter(at_filter) {
                    Ok(_) if filters.shown.iter().any(|shown| shown == text) => {}
                    Ok(at_filter) => {
                        filters.at_filters.push(at_filter);
                        filters.shown.push(text.to_owned());
                    }
                    Err(why) => filters.errors.push((text.to_owned(), why.to_string())),
                }
                continue;
            }
            match read_matchers(mode, text) {
                Ok(matchers) => {
                    for matcher in matchers {
                        let text = format!("{matcher}");
                        if !filters.shown.contains(&text) {
                            filters.shown.push(text);
                            filters.matchers.push(matcher);
                        }
                    }
                }
                Err(why) => filters.errors.push((text.to_owned(), why.to_string())),
            }
        }
        filters
    }

    /// Adds the contents of the search box. Terms such as `team=db` and `older than 1h` are
    /// filters, and all others are search words. Returns the search words as typed.
    pub(super) fn search(&mut self, mode: Mode, view: &View, typed: &str) -> String {
        let mut left: Vec<&str> = Vec::new();
        let tokens = tokens(typed);
        let mut rest = &tokens[..];
        while let Some((first, others)) = rest.split_first() {
            if let [word, "than", span, others @ ..] = rest
                && let Some(sign) = match *word {
                    "older" => Some('>'),
                    "younger" | "newer" => Some('<'),
                    _ => None,
                }
            {
                self.add(mode, &format!("@age{sign}{span}"));
                rest = others;
                continue;
            }
            rest = others;
            let is_condition = first.starts_with(['@', '{'])
                || first.find(['=', '!']).is_some_and(|at| {
                    at > 0
                        && !first[..at].contains(['"', '\''])
                        && ["=", "!=", "!~"].iter().any(|op| first[at..].starts_with(op))
                });
            if is_condition {
                self.add(mode, &as_at_filter(view, first).unwrap_or_else(|| (*first).to_owned()));
            } else {
                let plain = first.trim_end_matches(',');
                self.words.extend(
                    Some(plain.trim_matches('"').to_lowercase()).filter(|it| !it.is_empty()),
                );
                left.push(first);
            }
        }
        left.join(" ")
    }

    fn add(&mut self, mode: Mode, text: &str) {
        let one = Self::parse(mode, core::slice::from_ref(&text.to_owned()));
        for (shown, matcher) in one.shown.iter().zip(one.matchers) {
            if !self.shown.contains(shown) {
                self.shown.push(shown.clone());
                self.matchers.push(matcher);
            }
        }
        if !one.at_filters.is_empty() && !self.shown.contains(&one.shown[0]) {
            self.shown.extend(one.shown);
            self.at_filters.extend(one.at_filters);
        }
        self.errors.extend(one.errors);
    }

    /// Makes `@mine` select the alerts of the signed-in user. Without one, it is an error.
    pub(super) fn identify(&mut self, user: Option<&str>) {
        let Some(at) = self.at_filters.iter().position(|it| matches!(it, AtFilter::Mine)) else {
            return;
        };
        if let Some(name) = user {
            self.at_filters[at] = AtFilter::Person { is: true, name: name.into() };
        } else {
            self.at_filters.remove(at);
            self.shown.retain(|it| it != "@mine");
            self.errors.push(("@mine".into(), FilterError::Anonymous.to_string()));
        }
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
            && self.at_filters.iter().all(|at_filter| match at_filter {
                AtFilter::Age { older, than } => {
                    let age = now.since(entry.alert.starts_at.at);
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
                    let mut receivers = routes.flat_map(|route| {
                        core::iter::once(&route.receiver).chain(view.escalated_to(route, entry))
                    });
                    receivers.any(|receiver| matcher.matches_value(receiver.as_bytes()))
                }
                AtFilter::Person { is, name } => view.belongs_to(name, id, entry, now) == *is,
                AtFilter::Mine => false,
                AtFilter::Fingerprint(matcher) => {
                    matcher.matches_value(entry.fingerprint.to_string().as_bytes())
                }
            })
    }
}

/// Splits the input at whitespace outside quotes and braces.
fn tokens(typed: &str) -> Vec<&str> {
    let (mut all, mut from) = (Vec::new(), None);
    let (mut is_quoted, mut is_escaped, mut depth) = (false, false, 0usize);
    for (at, c) in typed.char_indices() {
        if c.is_whitespace() && !is_quoted && depth == 0 {
            all.extend(from.take().map(|from| &typed[from..at]));
            continue;
        }
        from.get_or_insert(at);
        match c {
            '"' if !is_escaped => is_quoted = !is_quoted,
            '{' if !is_quoted => depth += 1,
            '}' if !is_quoted => depth = depth.saturating_sub(1),
            _ => {}
        }
        is_escaped = c == '\\' && !is_escaped;
    }
    all.extend(from.map(|from| &typed[from..]));
    all
}

/// Converts `state=silenced`, `person=eli` or `receiver=team` to an `@` filter if the value is
/// known. Otherwise it is a label matcher.
fn as_at_filter(view: &View, text: &str) -> Option<String> {
    let at = text.find(['=', '!'])?;
    let (name, rest) = text.split_at(at);
    let value = rest.trim_start_matches(['=', '!', '~']).trim_end_matches(',').trim_matches('"');
    let is_known = match name {
        "state" => STATES.contains(&value),
        "person" => view.config.extensions().schedules.person(value).is_some(),
        "receiver" => view.config.receivers.iter().any(|receiver| *receiver.name == *value),
        _ => false,
    };
    is_known.then(|| format!("@{text}"))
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
    let inner = text.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')).unwrap_or(text);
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
    let Some(matcher) = read_matchers(Mode::Classic, text)?.pop() else {
        return Err(FilterError::Empty);
    };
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
