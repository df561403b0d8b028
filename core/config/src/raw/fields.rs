//! Readers for the maps, matchers and label names that several sections have.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_client::schema::Context;
use campana_labels::{Matcher, is_classic_name, lookalike, parse};
use campana_yaml::{Abort, Cursor};

/// Reads a map of strings; null values become empty strings.
pub(crate) fn text_map(at: &Cursor<'_>) -> Result<Vec<(String, String)>, Abort> {
    let mut map = Vec::new();
    at.entries(|key, value| {
        if value.node.is_null() || value.text().is_some() {
            let text = value.text().unwrap_or_default();
            map.push((key.to_string(), text.to_string()));
        }
        Ok(())
    })?;
    map.sort();
    Ok(map)
}

/// Reads `match`: names in the classic form, values compared for equality.
pub(crate) fn equal_map(at: &Cursor<'_>) -> Result<Vec<(String, String)>, Abort> {
    let map = text_map(at)?;
    match map.iter().find(|(name, _)| !is_classic_name(name)) {
        Some((name, _)) => Err(bad_classic_name(at, name)),
        None => Ok(map),
    }
}

/// Reads `match_re`: names in the classic form, values that compile.
pub(crate) fn regex_map(at: &Cursor<'_>) -> Result<Vec<(String, String)>, Abort> {
    let mut map = Vec::new();
    at.entries(|name, value| {
        if value.node.is_null() {
            return Err(value.fail(format!(
                "invalid regexp value for {name:?}; write an expression, or remove the entry"
            )));
        }
        let Some(text) = value.text() else { return Ok(()) };
        // The final matcher has anchors in its text, which count towards the limits.
        let check = |text: &str| Matcher::new(name, campana_labels::Op::Regex, text);
        if let Err(error) = check(text).and_then(|_| check(&format!("^(?:{text})$"))) {
            return Err(value.fail(error.to_string()));
        }
        map.push((name.to_string(), text.to_string()));
        Ok(())
    })?;
    if let Some((name, _)) = map.iter().find(|(name, _)| !is_classic_name(name)) {
        return Err(bad_classic_name(at, name));
    }
    map.sort();
    Ok(map)
}

fn bad_classic_name(at: &Cursor<'_>, name: &str) -> Abort {
    at.fail(format!(
        "invalid label name {name:?}; only letters, digits and _ are allowed here; use matchers \
         for other names"
    ))
}

/// Adds pairs to those from a YAML merge key, and reports duplicates.
pub(crate) fn add_pairs(
    all: &mut Vec<(String, String)>,
    pairs: Vec<(String, String)>,
    at: &Cursor<'_>,
) {
    for (name, value) in pairs {
        if all.iter().any(|(known, _)| *known == name) {
            at.note(format!("key {name:?} already set in a merged map"));
        }
        all.push((name, value));
    }
    all.sort();
}

/// Reads a list whose elements each hold one or more matchers, and sorts the result.
pub(crate) fn add_matchers(
    all: &mut Vec<Matcher>,
    at: &Cursor<'_>,
    context: &Context<'_>,
) -> Result<(), Abort> {
    at.items(|_, item| {
        let Some(text) = (if item.node.is_null() { Some("") } else { item.text() }) else {
            return Ok(());
        };
        let parsed = parse::matchers(context.mode, text)
            .map_err(|error| item.fail(format!("{error}; write for example severity=\"page\"")))?;
        if let Some(odd) = lookalike(text) {
            context.warn_missed_notifications(&item, odd);
        } else if let Some(warning) = parsed.warning {
            context.warn(&item, warning_text(&warning));
        }
        all.extend(parsed.matchers);
        Ok(())
    })?;
    all.sort();
    Ok(())
}

fn warning_text(warning: &parse::Warning) -> String {
    match warning {
        parse::Warning::Suggestion { input, error, suggestion } => {
            let error = error.to_string();
            format!("{warning} input={input:?} err={error:?} suggestion={suggestion:?}")
        }
        parse::Warning::Disagreement { input } => format!("{warning} input={input:?}"),
    }
}

/// Reads a list of label names that the mode allows.
pub(crate) fn label_names(
    at: &Cursor<'_>,
    context: &Context<'_>,
    list: &str,
) -> Result<Vec<String>, Abort> {
    let mut names = Vec::new();
    for item in at.texts().unwrap_or_default() {
        let name = item.text().unwrap_or_default();
        if !context.mode.allows_name(name) {
            return Err(item.fail(format!("invalid label name {name:?} in {list} list")));
        }
        names.push(name.to_string());
    }
    Ok(names)
}
