//! Parses the arguments of commands: matchers, labels, annotations and times.

use campana_core::{
    label::{Labels, Matcher, Op, parse, quote::quote, split_labels},
    time::{Stamp, Timestamp, duration, rfc3339::parse_rfc3339},
};
use campana_model::{on_call::parse_printed_time, page_label};

use crate::{
    model::{ApiTime, Pairs},
    session::{Failure, Session, now},
};

/// What a command does with its matchers.
#[derive(Clone, Copy)]
pub(crate) enum Purpose {
    /// A mistake shows as an empty result.
    Query,
    /// A mistake succeeds and mutes nothing, so a script gets the warning too.
    Mute,
}

/// Returns the arguments of a query or a silence as strings with one matcher each.
///
/// Only the first may be an alert name, or matchers in braces. A string that has an operator but is
/// not a valid matcher is rejected: it is a typo, not an unusual alert name.
pub(crate) fn matcher_texts(session: &Session, purpose: Purpose) -> Result<Vec<String>, Failure> {
    let Some((first, rest)) = session.values().split_first() else { return Ok(Vec::new()) };
    let mut texts = first_texts(session, first, purpose)?;
    texts.extend(rest.iter().cloned());
    Ok(texts)
}

/// As [`matcher_texts`], for matchers that the server parses; warnings are printed here.
pub(crate) fn filters(session: &Session) -> Result<Vec<String>, Failure> {
    let texts = matcher_texts(session, Purpose::Query)?;
    // Rejecting an invalid matcher is left to the server, which may use other rules.
    texts.iter().for_each(|text| drop(session.matcher(text)));
    Ok(texts)
}

fn first_texts(session: &Session, first: &str, purpose: Purpose) -> Result<Vec<String>, Failure> {
    session.check_lookalikes(first)?;
    let Err(error) = parse::matcher(session.mode, first) else {
        return Ok(vec![first.to_owned()]);
    };
    let name = format!("alertname={}", quote(first));
    let warning = format!("{} is interpreted as an alert name: {name}", quote(first));
    if session.is_amtool() {
        if first.contains(['=', '{', '}', '"', '~', '!', ',', ':']) {
            session.hint(warning);
        }
        return Ok(vec![name]);
    }
    if first.starts_with('{')
        && let Ok(parsed) = parse::matchers(session.mode, first)
        && !parsed.matchers.is_empty()
    {
        return Ok(parsed.matchers.iter().map(Matcher::to_string).collect());
    }
    if first.contains('=') || first.contains("!~") || first.starts_with('{') {
        return Err(format!(
            "cannot parse the matcher {}: {error}; for the alert of that name write {}",
            quote(first),
            shell(&name)
        ));
    }
    if first.contains(['{', '}', '"', '~', '!', ',', ':']) {
        match purpose {
            Purpose::Query => session.hint(warning),
            Purpose::Mute => session.warn(warning),
        }
    }
    Ok(vec![name])
}

/// Quotes a string for the shell.
fn shell(text: &str) -> String {
    format!("'{}'", text.replace('\'', "'\\''"))
}

/// Reads the labels of an alert; the first value may be its name.
pub(crate) fn labels(session: &Session) -> Result<Pairs, Failure> {
    let mut labels = Pairs::new();
    for (i, text) in session.values().iter().enumerate() {
        let matcher = match session.matcher(text) {
            Err(_) if i == 0 && (session.is_amtool() || !text.contains('=')) => {
                if text.contains('=') {
                    session.hint(format_args!("{} is interpreted as an alert name", quote(text)));
                }
                labels.insert("alertname".to_owned(), text.clone());
                continue;
            }
            matcher => matcher?,
        };
        if matcher.op() != Op::Equal {
            return Err("labels must be specified as key=value pairs".to_owned());
        }
        labels.insert(matcher.name().to_owned(), matcher.value().to_owned());
    }
    Ok(labels)
}

/// Reads the labels of a sample alert, all as pairs. Returns them as a server would store them.
pub(crate) fn sample(session: &Session) -> Result<Labels, Failure> {
    let mut labels = Pairs::new();
    let values = session.values().iter();
    // amtool treats each argument as one label.
    let texts = values.flat_map(|text| match session.is_amtool() {
        true => vec![text.as_str()],
        false => split_labels(text),
    });
    for text in texts {
        let matcher = session.matcher(text).map_err(|e| format!("Failed to parse labels: {e}"))?;
        if matcher.op() != Op::Equal {
            return Err("Labels must be specified as key=value pairs".to_owned());
        }
        labels.insert(matcher.name().to_owned(), matcher.value().to_owned());
    }
    Ok(page_label::exported(&Labels::from_pairs(labels)))
}

/// Reads `--annotation`.
pub(crate) fn annotations(session: &Session) -> Result<Pairs, Failure> {
    let mut all = Pairs::new();
    for text in session.list("annotation") {
        // amtool unquotes, unescapes and trims by the rules of matchers.
        if session.is_amtool()
            && let Ok((matcher, _)) = parse::matcher(session.mode, text)
            && matcher.op() == Op::Equal
        {
            all.insert(matcher.name().to_owned(), matcher.value().to_owned());
            continue;
        }
        // Otherwise a value may be anything.
        let (name, value) =
            text.split_once('=').filter(|(name, _)| !name.is_empty()).ok_or_else(|| {
                format!("annotations must be specified as key=value pairs: {}", quote(text))
            })?;
        let value = match value.strip_circumfix('"', '"') {
            Some(_) => {
                campana_core::label::quote::unquote(value).unwrap_or_else(|| value.to_owned())
            }
            None => value.to_owned(),
        };
        all.insert(name.trim().to_owned(), value);
    }
    Ok(all)
}

/// Reads a flag that is a time.
pub(crate) fn time(session: &Session, name: &str) -> Result<Option<ApiTime>, Failure> {
    let Some(text) = session.optional(name) else { return Ok(None) };
    let stamp = parse_printed_time(text).map_or_else(|| parse_rfc3339(text), Ok);
    stamp.map(|stamp| Some(ApiTime(stamp))).map_err(|e| format!("--{name}: {e}"))
}

/// Reads `--duration`, counted from `start`.
pub(crate) fn end_after(start: Timestamp, text: &str) -> Result<ApiTime, Failure> {
    let span = duration::parse_prometheus(text).map_err(|e| e.to_string())?;
    if span.is_zero() {
        return Err("silence duration must be greater than 0".to_owned());
    }
    Ok(ApiTime(Stamp::utc(start + span)))
}

/// Returns the current time as an API timestamp.
pub(crate) fn current_time() -> ApiTime {
    ApiTime(Stamp::utc(now()))
}
