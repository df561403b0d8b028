//! Silence matchers in the plain-language form that users read and edit.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_base::json::Json;
use campana_integrations::data::quote_meta;
use campana_labels::{Matcher, Op, regex::RegexError};
use campana_model::silence::Silence;
use maud::{Html, html};

use super::{
    context::Context,
    formatting::{CHIP_LINK_MAX, CHIP_TEXT_MAX, short},
};

/// The matcher operators in words, as URLs and the form name them.
pub(super) const OPERATORS: [&str; 6] =
    ["is", "is not", "starts with", "one of", "matches", "does not match"];

/// Converts a matcher to an operator in words and a value.
pub(super) fn to_words(matcher: &Matcher) -> (&'static str, String) {
    let value = matcher.value();
    match matcher.op() {
        Op::Equal => ("is", value.to_string()),
        Op::NotEqual => ("is not", value.to_string()),
        Op::NotRegex => ("does not match", value.to_string()),
        Op::Regex => {
            if let Some(start) =
                value.strip_suffix(".*").and_then(literal).filter(|it| !it.is_empty())
            {
                return ("starts with", start);
            }
            let parts: Option<Vec<String>> = value.split('|').map(literal).collect();
            // `read` splits the values of "one of" at commas too, and trims them.
            let is_plain = |part: &String| part.trim() == part && !part.contains(',');
            match parts.filter(|parts| parts.len() > 1 && parts.iter().all(is_plain)) {
                Some(parts) => ("one of", parts.join("|")),
                None => ("matches", value.to_string()),
            }
        }
    }
}

/// Builds a matcher from a label name, an operator in words and a value.
///
/// # Errors
/// Fails if the regular expression is invalid.
pub(super) fn read(name: &str, operator: &str, value: &str) -> Result<Matcher, RegexError> {
    let (op, value) = match operator {
        "is not" => (Op::NotEqual, value.to_string()),
        "starts with" => (Op::Regex, quote_meta(value) + ".*"),
        "one of" => {
            // An empty value selects all alerts without the label, so a stray comma adds none.
            let parts = value.split('|').flat_map(|list| {
                let has_commas = list.contains(',');
                list.split(',').map(str::trim).filter(move |part| !(has_commas && part.is_empty()))
            });
            let parts: Vec<String> = parts.map(quote_meta).collect();
            (Op::Regex, parts.join("|"))
        }
        "matches" => (Op::Regex, value.to_string()),
        "does not match" => (Op::NotRegex, value.to_string()),
        _ => (Op::Equal, value.to_string()),
    };
    Matcher::new(name, op, &value)
}

/// Returns the string that a pattern matches, if the pattern is a literal.
fn literal(pattern: &str) -> Option<String> {
    let mut text = String::new();
    let mut chars = pattern.chars();
    while let Some(c) = chars.next() {
        text.push(if c == '\\' { chars.next()? } else { c });
    }
    (quote_meta(&text) == pattern).then_some(text)
}

/// Describes all matchers of a silence in one line.
pub(super) fn in_words(silence: &Silence) -> String {
    let sets = silence.matcher_sets.iter().map(|set| {
        let all = set.iter().map(|matcher| {
            let (operator, value) = to_words(matcher);
            if operator == "is" {
                format!("{} {value}", matcher.name())
            } else {
                format!("{} {operator} {value}", matcher.name())
            }
        });
        all.collect::<Vec<String>>().join(", ")
    });
    sets.collect::<Vec<String>>().join(" or ")
}

/// Shows the matchers of a silence, each as a link to the silences that share it.
pub(super) fn chips(cx: Context<'_>, silence: &Silence) -> Html {
    html! {
        @for (i, set) in silence.matcher_sets.iter().enumerate() {
            @if i > 0 { p.soft { "or" } }
            div.line {
                @for matcher in set.iter() {
                    @let text = format!("{matcher}");
                    @if text.len() > CHIP_LINK_MAX { span.chip { (chip_content(matcher)) } } @else {
                        a.chip href=(cx.link("/silences", &[("filter", &text)])) {
                            (chip_content(matcher))
                        }
                    }
                }
            }
        }
    }
}

/// Shows a matcher in words.
pub(super) fn chip_content(matcher: &Matcher) -> Html {
    let (operator, value) = to_words(matcher);
    let value = if operator == "one of" { value.replace('|', " or ") } else { value };
    html! {
        i {
            bdi { (short(matcher.name(), 60)) }
            @if operator != "is" && operator != "one of" { " " (operator) }
        }
        " "
        bdi { @if value.is_empty() { "empty" } @else { (short(&value, CHIP_TEXT_MAX)) } }
    }
}

/// Writes a matcher set in the API's JSON format.
pub(crate) fn write_set(json: &mut Json, set: &[Matcher]) {
    json.list(set, |json, matcher| {
        json.object(|json| {
            json.text("name", matcher.name());
            json.text("value", matcher.value());
            json.truth("isRegex", matcher.op().is_regex());
            json.truth("isEqual", matcher.op().is_positive());
        });
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn matchers_round_trip_through_words() {
        for (op, value, operator, shown) in [
            (Op::Equal, "a\r\nb", "is", "a\r\nb"),
            (Op::NotEqual, "", "is not", ""),
            (Op::Regex, "pg-eu-.*", "starts with", "pg-eu-"),
            (Op::Regex, "a\\.b|c", "one of", "a.b|c"),
            (Op::Regex, "a.*|b", "matches", "a.*|b"),
            (Op::Regex, "a |b", "matches", "a |b"),
            (Op::Regex, ".*", "matches", ".*"),
            (Op::NotRegex, "x|y", "does not match", "x|y"),
        ] {
            let matcher = Matcher::new("l", op, value).expect("it is valid");
            assert_eq!(to_words(&matcher), (operator, shown.to_string()));
            assert_eq!(read("l", operator, shown), Ok(matcher));
        }
        assert!(read("l", "matches", "(").is_err());
    }
}
