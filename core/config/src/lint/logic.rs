//! Logical relations between matchers. Only certain results are reported; cases that cannot be
//! decided from individual values are skipped.

use alloc::{format, string::String, sync::Arc, vec, vec::Vec};

use campana_labels::{Matcher, Op};

/// Returns why no label set can satisfy all matchers, if that is certain.
pub(super) fn contradiction(matchers: &[&Matcher]) -> Option<String> {
    for (i, matcher) in matchers.iter().enumerate() {
        let same: Vec<&Matcher> =
            matchers.iter().copied().filter(|other| other.name() == matcher.name()).collect();
        if is_never(matcher) {
            return Some(format!("{matcher} matches no value"));
        }
        match values(matcher) {
            // The matcher accepts only a few values: check whether other matchers reject them all.
            Some(values) => {
                let holds =
                    |value: &Arc<str>| same.iter().all(|m| m.matches_value(value.as_bytes()));
                if values.iter().any(holds) {
                    continue;
                }
                let Some(first) = values.first() else {
                    return Some(format!("{matcher} matches no value"));
                };
                let other = same.iter().find(|other| !other.matches_value(first.as_bytes()))?;
                return Some(both(matcher, other));
            }
            // The matcher accepts only the empty value: check whether another requires a value.
            None if is_empty_only(matcher) => {
                let other = matchers[i..]
                    .iter()
                    .chain(&matchers[..i])
                    .find(|other| other.name() == matcher.name() && !other.matches_empty());
                if let Some(other) = other {
                    return Some(both(matcher, other));
                }
            }
            None => {}
        }
    }
    None
}

/// Returns whether every label set that satisfies all of `strong` also satisfies `weak`.
pub(super) fn implies(strong: &[&Matcher], weak: &Matcher) -> bool {
    if is_always(weak) {
        return true;
    }
    let mut same = strong.iter().filter(|matcher| matcher.name() == weak.name()).peekable();
    let wants_any = (weak.op() == Op::NotEqual && weak.value().is_empty())
        || (weak.op() == Op::Regex && bare(weak.value()) == ".+");
    same.any(|matcher| {
        matcher.op() == weak.op() && matcher.value() == weak.value()
            || wants_any && !matcher.matches_empty()
            || values(matcher)
                .is_some_and(|values| values.iter().all(|v| weak.matches_value(v.as_bytes())))
    })
}

/// Returns whether no value of the label `name` satisfies both lists of matchers.
pub(super) fn differ(a: &[&Matcher], b: &[&Matcher], name: &str) -> bool {
    let of = |list: &[&Matcher]| -> Vec<Matcher> {
        list.iter().filter(|m| m.name() == name).map(|m| (*m).clone()).collect()
    };
    let all: Vec<Matcher> = of(a).into_iter().chain(of(b)).collect();
    contradiction(&all.iter().collect::<Vec<_>>()).is_some()
}

/// Returns whether a matcher accepts every value, and a missing label too.
pub(super) fn is_always(matcher: &Matcher) -> bool {
    matcher.op() == Op::Regex && bare(matcher.value()) == ".*"
}

fn is_never(matcher: &Matcher) -> bool {
    matcher.op() == Op::NotRegex && bare(matcher.value()) == ".*"
}

fn is_empty_only(matcher: &Matcher) -> bool {
    matcher.op() == Op::NotRegex && bare(matcher.value()) == ".+"
}

/// Returns the values that satisfy a matcher, if there are only a few.
fn values(matcher: &Matcher) -> Option<Vec<Arc<str>>> {
    match matcher.op() {
        Op::Equal => Some(vec![Arc::from(matcher.value())]),
        Op::Regex => matcher.regex()?.literals().map(<[_]>::to_vec),
        Op::NotEqual | Op::NotRegex => None,
    }
}

/// Strips the anchors that `match_re` puts around an expression.
fn bare(expression: &str) -> &str {
    let inner = expression.strip_circumfix("^(?:", ")$");
    let expression = inner.unwrap_or(expression);
    expression.trim_prefix('^').trim_end_matches('$')
}

/// Formats the message for two matchers that exclude each other.
fn both(a: &Matcher, b: &Matcher) -> String {
    format!("{a} and {b} exclude each other")
}
