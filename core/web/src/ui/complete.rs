//! Autocompletion and validation for input fields.

use alloc::{
    borrow::ToOwned as _,
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::cmp::Reverse;

use campana_base::json::Json;
use campana_integrations::data::quote_meta;
use campana_labels::{Mode, Regex, contains_ignore_case};
use campana_snapshot::View;

use super::{
    filter::{Filters, terms},
    formatting::CHIP_LINK_MAX,
};

/// Maximum completions offered while a user types a filter.
pub(crate) const COMPLETIONS_MAX: usize = 20;

/// The suggested `@` filters. Those that end in `=` need a value.
const AT_FILTERS: [&str; 8] = [
    "@age>1h",
    "@age<15m",
    "@state=active",
    "@state=silenced",
    "@state=inhibited",
    "@state=muted",
    "@receiver=",
    "@fingerprint=",
];

/// Returns `{"error": text or null, "words": [..]}`, where `words` are completions of the whole
/// input, the most frequent first. `of` is the kind of input: `search`, `filter`, `matchers`,
/// `labels`, label `names` or `receiver`.
pub(super) fn complete(mode: Mode, view: &View, of: &str, text: &str) -> String {
    let (head, last) = split(text);
    let words = match of {
        "search" => search(view, text),
        "receiver" => receivers(view, text),
        "names" => names(view, last.trim_start()).map_words(|name| format!("{head}{name}")),
        _ => matchers(view, head, last.trim_start(), of == "filter"),
    };
    let error = match of {
        "receiver" => Regex::anchored(text).err().map(|why| why.to_string()),
        "names" => None,
        "search" => {
            let mut filters = Filters::default();
            filters.search(mode, view, text);
            filters.errors.into_iter().next().map(|(_, why)| why)
        }
        _ => {
            let filters = Filters::parse(mode, &[text.to_owned()]);
            let misplaced = of != "filter" && text.trim_start().starts_with('@');
            let misplaced = misplaced.then(|| "@ filters work only in the alert list".to_owned());
            filters.errors.into_iter().next().map(|(_, why)| why).or(misplaced)
        }
    };
    let words = words.iter().filter(|word| word.len() <= CHIP_LINK_MAX).take(COMPLETIONS_MAX);
    let mut json = Json::default();
    json.object(|json| {
        json.key("error");
        match error {
            Some(error) => json.string(&error),
            None => json.raw("null"),
        }
        json.texts("words", words.map(|word| &**word));
    });
    json.text.push('\n');
    json.text
}

/// Strings with their frequencies.
struct Counted<'a>(BTreeMap<&'a str, u32>);

impl Counted<'_> {
    fn map_words(self, word: impl Fn(&str) -> String) -> Vec<String> {
        let mut found: Vec<(&str, u32)> = self.0.into_iter().collect();
        found.sort_by_key(|(_, count)| Reverse(*count));
        found.into_iter().take(2 * COMPLETIONS_MAX).map(|(text, _)| word(text)).collect()
    }
}

fn names<'a>(view: &'a View, beginning: &str) -> Counted<'a> {
    let mut counts = BTreeMap::new();
    for (_, entry) in view.alerts.iter() {
        for (name, _) in entry.alert.labels.iter().filter(|(name, _)| begins(name, beginning)) {
            *counts.entry(name).or_default() += 1;
        }
    }
    Counted(counts)
}

fn values<'a>(view: &'a View, name: &str, beginning: &str) -> Counted<'a> {
    let mut counts = BTreeMap::new();
    for (_, entry) in view.alerts.iter() {
        let value = entry.alert.labels.get(name).filter(|value| begins(value, beginning));
        if let Some(value) = value {
            *counts.entry(value).or_default() += 1;
        }
    }
    Counted(counts)
}

fn receivers(view: &View, text: &str) -> Vec<String> {
    let wanted = text.to_lowercase();
    let names = view.config.receivers.iter().map(|receiver| &receiver.name);
    let fitting = names.filter(|name| name.to_lowercase().contains(&wanted));
    fitting.map(|name| quote_meta(name)).collect()
}

fn matchers(view: &View, head: &str, last: &str, allows_at: bool) -> Vec<String> {
    if last.starts_with('@') {
        let fitting = AT_FILTERS.iter().filter(|at_filter| allows_at && begins(at_filter, last));
        return fitting.map(|at_filter| format!("{head}{at_filter}")).collect();
    }
    let last = last.trim_prefix('{');
    let Some(at) = last.find(['=', '!']) else {
        return names(view, last.trim_end()).map_words(|name| format!("{head}{name}="));
    };
    let (name, rest) = last.split_at(at);
    let length =
        ["=~", "!~", "!=", "="].iter().find(|op| rest.starts_with(**op)).map(|op| op.len());
    let Some(length) = length else {
        return ["!=", "!~"].iter().map(|op| format!("{head}{name}{op}")).collect();
    };
    let (op, value) = rest.split_at(length);
    let value = value.trim_start().trim_matches('"');
    let name = name.trim();
    values(view, name, value).map_words(|value| format!("{head}{name}{op}{value:?}"))
}

/// Completes the last term of a search to a label name, or to a label whose value contains it.
fn search(view: &View, text: &str) -> Vec<String> {
    let term = terms::split(text).pop().filter(|it| text.ends_with(it)).unwrap_or_default();
    let (head, last) = text.split_at(text.len() - split(term).1.len());
    if last.starts_with('@') || last.contains(['=', '!']) {
        return matchers(view, head, last, true);
    }
    let wanted = last.to_lowercase();
    if wanted.is_empty() {
        return names(view, "").map_words(|name| format!("{head}{name}="));
    }
    let mut counts: BTreeMap<(&str, &str), u32> = BTreeMap::new();
    for (_, entry) in view.alerts.iter() {
        for (name, value) in entry.alert.labels.iter_bytes() {
            if contains_ignore_case(value, wanted.as_bytes())
                && let (Ok(name), Ok(value)) = (str::from_utf8(name), str::from_utf8(value))
            {
                *counts.entry((name, value)).or_default() += 1;
            }
        }
        // With this many candidates, the first ones are as good as any.
        if counts.len() > 100 * COMPLETIONS_MAX {
            break;
        }
    }
    let mut found: Vec<((&str, &str), u32)> = counts.into_iter().collect();
    found.sort_by_key(|(_, count)| Reverse(*count));
    let pairs = found.into_iter().take(COMPLETIONS_MAX / 2);
    let pairs = pairs.map(|((name, value), _)| format!("{head}{name}={value:?}"));
    let names = names(view, last).map_words(|name| format!("{head}{name}="));
    names.into_iter().take(COMPLETIONS_MAX / 2).chain(pairs).collect()
}

/// Splits the input after its last unquoted comma.
fn split(text: &str) -> (&str, &str) {
    let mut at = 0;
    let mut quoted = false;
    let mut escaped = false;
    for (i, c) in text.char_indices() {
        match c {
            '"' if !escaped => quoted = !quoted,
            ',' if !quoted => at = i + 1,
            _ => {}
        }
        escaped = c == '\\' && !escaped;
    }
    let blanks = text[at..].len() - text[at..].trim_start().len();
    text.split_at(at + blanks)
}

fn begins(text: &str, beginning: &str) -> bool {
    text.get(..beginning.len()).is_some_and(|start| start.eq_ignore_ascii_case(beginning))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn input_is_split_after_the_last_comma() {
        for (text, head, last) in [
            ("", "", ""),
            ("sev", "", "sev"),
            ("a=\"x,y\"", "", "a=\"x,y\""),
            ("a=\"b\", se", "a=\"b\", ", "se"),
            ("a=\"\\\",\", b", "a=\"\\\",\", ", "b"),
            ("a,", "a,", ""),
        ] {
            assert_eq!(split(text), (head, last), "{text}");
        }
        assert!(begins("Größe", "grö") && !begins("Größe", "GRÖ") && begins("a", ""));
    }
}
