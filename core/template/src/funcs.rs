//! Alertmanager's own template functions.

use alloc::{collections::BTreeMap, string::String, vec::Vec};

use base64::{Engine as _, engine::general_purpose::URL_SAFE};
use campana_base::{
    time::duration::parse_go,
    url::{self, InvalidEscape},
};
use campana_labels::Regex;
use once_cell::race::OnceBox;

use crate::{
    call_error::CallError,
    clock::{Time, Zone},
    env::TEMPLATE_OUTPUT_MAX,
    exec::Exec,
    json, layout, print,
    quote::lossy,
    value::{IntType, Safe, StringsType, Text, Val, Value},
};

pub(super) type Result = core::result::Result<Val, CallError>;

pub(super) fn text(args: &[Val], at: usize) -> Text {
    args.get(at).and_then(|arg| arg.value.as_text()).cloned().unwrap_or_default()
}

pub(super) fn done(value: impl Into<Text>) -> Result {
    Ok(Value::Str(value.into()).into())
}

/// Applies only one-to-one case mappings, as Go does; `ß` is unchanged.
fn map_case<I: Iterator<Item = char> + ExactSizeIterator>(
    text: &str,
    map: impl Fn(char) -> I,
) -> String {
    text.chars()
        .map(|c| match (map(c).len(), map(c).next()) {
            (1, Some(mapped)) => mapped,
            (_, Some(mapped)) if c == 'İ' => mapped,
            _ => c,
        })
        .collect()
}

pub(super) fn to_upper(_: &mut Exec<'_>, args: &[Val]) -> Result {
    let text = text(args, 0);
    if text.is_ascii() {
        return done(text.to_ascii_uppercase());
    }
    let text: String = text.chars().map(|c| with_iota(c).unwrap_or(c)).collect();
    done(map_case(&text, char::to_uppercase))
}

/// Returns the single-character capital of a Greek letter with iota subscript; a capital maps to
/// itself.
fn with_iota(c: char) -> Option<char> {
    Some(match c {
        '\u{1f80}'..='\u{1faf}' => char::from_u32(u32::from(c) | 8)?,
        'ᾳ' | 'ᾼ' => 'ᾼ',
        'ῃ' | 'ῌ' => 'ῌ',
        'ῳ' | 'ῼ' => 'ῼ',
        _ => return None,
    })
}

pub(super) fn to_lower(_: &mut Exec<'_>, args: &[Val]) -> Result {
    done(map_case(&text(args, 0), char::to_lowercase))
}

pub(super) fn trim_space(_: &mut Exec<'_>, args: &[Val]) -> Result {
    done(text(args, 0).trim())
}

pub(super) fn title(_: &mut Exec<'_>, args: &[Val]) -> Result {
    let text = text(args, 0);
    let mut out = String::with_capacity(text.len());
    let mut in_word = false;
    let mut chars = text.chars().peekable();
    let mut before = ' ';
    while let Some(c) = chars.next() {
        let next = chars.peek().copied().unwrap_or(' ');
        if is_word_alone(c) {
            out.push(c);
            in_word = false;
        } else if c.is_alphabetic() && !(c.is_lowercase() || c.is_uppercase() || is_digraph(c)) {
            // Skip caseless letters: the first cased letter of the word is capitalized.
            out.push(c);
        } else if c.is_alphabetic() {
            if in_word && c == 'Σ' && !next.is_alphabetic() {
                out.push('ς');
            } else if in_word {
                out.extend(c.to_lowercase());
            } else {
                push_title(&mut out, c);
            }
            in_word = true;
        } else {
            out.push(c);
            in_word = in_word && stays_in_word(before, c, next);
        }
        before = c;
    }
    done(out)
}

/// Returns whether a character is a digraph whose title case capitalizes only the first letter.
const fn is_digraph(c: char) -> bool {
    matches!(c, 'ǅ' | 'ǈ' | 'ǋ' | 'ǲ' | '\u{1f80}'..='\u{1fff}')
}

/// Returns whether a letter is a word of its own, as Chinese and Japanese ones are.
const fn is_word_alone(c: char) -> bool {
    matches!(c, '\u{3040}'..='\u{30ff}' | '\u{31f0}'..='\u{31ff}' | '\u{3400}'..='\u{9fff}'
        | '\u{f900}'..='\u{faff}' | '\u{ff66}'..='\u{ff9d}' | '\u{20000}'..='\u{323af}')
}

/// Returns whether a word continues across a non-letter character.
fn stays_in_word(before: char, c: char, next: char) -> bool {
    match c {
        // Digits, connectors and marks are parts of words.
        '²' | '³' | '¹' | '¼'..='¾' | '\u{2070}'..='\u{2089}' | '\u{2460}'..='\u{249b}' => {
            false
        }
        _ if c.is_numeric() => true,
        '_'
        | '\u{203f}'
        | '\u{2040}'
        | '\u{2054}'
        | '\u{300}'..='\u{36f}'
        | '\u{483}'..='\u{489}'
        | '\u{591}'..='\u{5bd}'
        | '\u{64b}'..='\u{65f}'
        | '\u{1dc0}'..='\u{1dff}'
        | '\u{20d0}'..='\u{20f0}'
        | '\u{fe00}'..='\u{fe0f}'
        | '\u{fe20}'..='\u{fe2f}' => true,
        // So are format control characters.
        '\u{ad}'
        | '\u{61c}'
        | '\u{200c}'..='\u{200f}'
        | '\u{202a}'..='\u{202e}'
        | '\u{2060}'..='\u{2064}'
        | '\u{feff}' => true,
        '.' | '\'' | '\u{2018}' | '\u{2019}' | '\u{2024}' | ':' | '\u{b7}' | '\u{387}'
        | '\u{2027}' => next.is_alphanumeric(),
        ',' | ';' => before.is_numeric() && next.is_numeric(),
        _ => false,
    }
}

fn push_title(out: &mut String, c: char) {
    match c {
        'Ǆ'..='ǆ' => out.push('ǅ'),
        'Ǉ'..='ǉ' => out.push('ǈ'),
        'Ǌ'..='ǌ' => out.push('ǋ'),
        'Ǳ'..='ǳ' => out.push('ǲ'),
        // Georgian has capitals, but no title case.
        '\u{10d0}'..='\u{10ff}' => out.push(c),
        'ŉ' => out.push_str("ʼN"),
        c if with_iota(c).is_some() => out.extend(with_iota(c)),
        // The iota stays a subscript.
        '\u{1fb0}'..='\u{1fff}' if c.to_uppercase().last() == Some('Ι') => {
            let capitals = c.to_uppercase().count();
            out.extend(c.to_uppercase().take(capitals - 1));
            out.push('\u{345}');
        }
        c => {
            let mut upper = c.to_uppercase();
            out.extend(upper.next());
            out.extend(upper.flat_map(char::to_lowercase));
        }
    }
}

/// Joins strings, unless the result would be too large.
pub(super) fn join_texts(
    items: &[Text],
    separator: &str,
) -> core::result::Result<String, CallError> {
    let size: usize = items.iter().map(|item| item.len() + separator.len()).sum();
    if size > TEMPLATE_OUTPUT_MAX + separator.len() {
        return Err(CallError::TooLarge);
    }
    let mut out = String::with_capacity(size);
    for (i, item) in items.iter().enumerate() {
        if i > 0 {
            out.push_str(separator);
        }
        out.push_str(item);
    }
    Ok(out)
}

pub(super) fn join(exec: &mut Exec<'_>, args: &[Val]) -> Result {
    let separator = text(args, 0);
    let items = match &args[1].value {
        Value::Nil => return done(""),
        Value::Strings(items, _) => return done(join_texts(items, &separator)?),
        list @ (Value::List(..) | Value::Bytes(_) | Value::Pairs(_) | Value::Alerts(..)) => {
            let count = list.len().unwrap_or_default();
            exec.charge(count)?;
            (0..count).filter_map(|at| list.item(at))
        }
        other => {
            return Err(CallError::JoinType(other.type_name()));
        }
    };
    let shown = items.map(|item| print::sprint(&[item.value], exec.env.limits.output).into());
    done(join_texts(&shown.collect::<Vec<Text>>(), &separator)?)
}

pub(super) fn is_match(exec: &mut Exec<'_>, args: &[Val]) -> Result {
    let subject = text(args, 1);
    exec.charge(10 + subject.len() / 64)?;
    let regex = exec.set.regex(&text(args, 0))?;
    Ok(Value::Bool(regex.is_match(subject.as_bytes())).into())
}

pub(super) fn replace_all(exec: &mut Exec<'_>, args: &[Val]) -> Result {
    let replacement = text(args, 1);
    let subject = text(args, 2);
    exec.charge(10 + subject.len() / 64)?;
    let regex = exec.set.regex(&text(args, 0))?;
    let names: Vec<Option<&str>> = regex.group_names().collect();
    let mut out = String::new();
    let mut end = 0;
    for groups in regex.find_captures(&subject) {
        let Some(Some(whole)) = groups.first().cloned() else { continue };
        out.push_str(&subject[end..whole.start]);
        end = whole.end;
        expand(&mut out, &replacement, |name| {
            let at = match name.parse::<usize>() {
                // Go takes a number with a leading zero, or with more than nine digits, for a name.
                Ok(at) if name == "0" || !name.starts_with('0') && name.len() <= 9 => at,
                // Among groups with the same name, the first one that matched is used.
                _ => names.iter().enumerate().position(|(i, known)| {
                    *known == Some(name) && groups.get(i).is_some_and(Option::is_some)
                })?,
            };
            subject.get(groups.get(at)?.clone()?)
        });
        if out.len() > TEMPLATE_OUTPUT_MAX {
            return Err(CallError::TooLarge);
        }
    }
    out.push_str(&subject[end..]);
    done(out)
}

/// Returns whether a character continues a reference. Unlike `char::is_alphanumeric`, Go excludes
/// marks, and numbers such as `²`.
fn is_in_name(c: char) -> bool {
    static CLASS: OnceBox<Regex> = OnceBox::new();
    let compile = || Regex::anchored(r"[\p{L}\p{Nd}]").expect("a valid class").into();
    match c {
        '_' => true,
        _ if c.is_ascii() => c.is_ascii_alphanumeric(),
        _ => CLASS.get_or_init(compile).is_match(c.encode_utf8(&mut [0; 4]).as_bytes()),
    }
}

/// Appends a replacement, substituting groups for `$1`, `${1}` and `$name`.
fn expand<'a>(out: &mut String, template: &str, group: impl Fn(&str) -> Option<&'a str>) {
    let mut rest = template;
    while let Some((before, after)) = rest.split_once('$') {
        out.push_str(before);
        if let Some(after) = after.strip_prefix('$') {
            out.push('$');
            rest = after;
            continue;
        }
        let word = |text: &str| text.find(|c: char| !is_in_name(c)).unwrap_or(text.len());
        let (name, tail) = match after.strip_prefix('{') {
            Some(inner) => {
                let len = word(inner);
                (&inner[..len], inner[len..].strip_prefix('}'))
            }
            None => {
                let len = word(after);
                (&after[..len], Some(&after[len..]))
            }
        };
        match tail {
            Some(tail) if !name.is_empty() => {
                out.push_str(group(name).unwrap_or(""));
                rest = tail;
            }
            _ => {
                out.push('$');
                rest = after;
            }
        }
    }
    out.push_str(rest);
}

pub(super) fn safe_html(_: &mut Exec<'_>, args: &[Val]) -> Result {
    Ok(Value::Safe(Safe::Html, text(args, 0)).into())
}

pub(super) fn safe_url(_: &mut Exec<'_>, args: &[Val]) -> Result {
    Ok(Value::Safe(Safe::Url, text(args, 0)).into())
}

/// Escapes a string so that Slack shows it verbatim. A campana extension.
pub(super) fn slack_escape(_: &mut Exec<'_>, args: &[Val]) -> Result {
    let escaped = text(args, 0).replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    done(escaped)
}

pub(super) fn markdown_escape(_: &mut Exec<'_>, args: &[Val]) -> Result {
    done(crate::markdown::escape_markdown(&text(args, 0)))
}

pub(super) fn url_unescape(_: &mut Exec<'_>, args: &[Val]) -> Result {
    let text = text(args, 0);
    let bytes = url::unescape(&text, true).map_err(|InvalidEscape { at, .. }| {
        CallError::UrlEscape(lossy(&text.as_bytes()[at..text.len().min(at + 3)]))
    })?;
    done(lossy(&bytes))
}

pub(super) fn string_slice(exec: &mut Exec<'_>, args: &[Val]) -> Result {
    exec.charge(args.len())?;
    let items = (0..args.len()).map(|i| text(args, i)).collect();
    Ok(Value::Strings(items, StringsType::Plain).into())
}

pub(super) fn route_labels(exec: &mut Exec<'_>, args: &[Val]) -> Result {
    let name = text(args, 0);
    match exec.env.route_label {
        Some(resolve) => done(resolve(&name).map_err(CallError::RouteLabel)?),
        None => done(exec.route_labels.value_of(&name).cloned().unwrap_or_default()),
    }
}

fn time(args: &[Val], at: usize) -> Time {
    match args.get(at).map(|arg| &arg.value) {
        Some(Value::Time(time)) => time.clone(),
        _ => Time::default(),
    }
}

pub(super) fn date(_: &mut Exec<'_>, args: &[Val]) -> Result {
    done(time(args, 1).format(&text(args, 0)))
}

pub(super) fn tz(exec: &mut Exec<'_>, args: &[Val]) -> Result {
    let zone = match &*text(args, 0) {
        "Local" => Zone::local(exec.local),
        "localtime" if exec.local.rules().is_some() => Zone::local(exec.local),
        name => Zone::find(name)?,
    };
    Ok(Value::Time(time(args, 1).in_zone(zone)).into())
}

pub(super) fn now(exec: &mut Exec<'_>, _: &[Val]) -> Result {
    let zone = if exec.local.rules().is_some() { Zone::local(exec.local) } else { Zone::Utc };
    Ok(Value::Time(Time::from(exec.env.now).in_zone(zone)).into())
}

pub(super) fn since(exec: &mut Exec<'_>, args: &[Val]) -> Result {
    let now = Time::from(exec.env.now);
    Ok(Value::Int(now.minus(&time(args, 0)), IntType::Duration).into())
}

/// Shifts a time by a Go duration. Accepts both argument orders, so that it also works in a
/// pipeline.
pub(super) fn add_duration(_: &mut Exec<'_>, args: &[Val]) -> Result {
    let ((Value::Time(time), span) | (span, Value::Time(time))) = (&args[0].value, &args[1].value)
    else {
        return Err(CallError::AddDurationWithoutTime);
    };
    let nanos = match span {
        Value::Int(nanos, IntType::Duration) => *nanos,
        Value::Str(text) => parse_go(text)?,
        other => {
            return Err(CallError::AddDurationType(other.type_name()));
        }
    };
    Ok(Value::Int(time.plus(nanos).unix_millis(), IntType::Int64).into())
}

pub(super) fn to_date(_: &mut Exec<'_>, args: &[Val]) -> Result {
    Ok(Value::Time(layout::parse(&text(args, 0), &text(args, 1)).unwrap_or_default()).into())
}

pub(super) fn must_to_date(_: &mut Exec<'_>, args: &[Val]) -> Result {
    Ok(Value::Time(layout::parse(&text(args, 0), &text(args, 1))?).into())
}

pub(super) fn to_json(exec: &mut Exec<'_>, args: &[Val]) -> Result {
    done(json::to_json(&args[0].value, exec.env.limits.output)?)
}

pub(super) fn base64_encode(_: &mut Exec<'_>, args: &[Val]) -> Result {
    done(URL_SAFE.encode(text(args, 0).as_bytes()))
}

pub(super) fn base64_decode(_: &mut Exec<'_>, args: &[Val]) -> Result {
    let text = text(args, 0);
    // Line breaks are allowed anywhere.
    let packed: String = text.chars().filter(|c| !matches!(c, '\r' | '\n')).collect();
    match URL_SAFE.decode(packed.as_bytes()) {
        Ok(bytes) => done(lossy(&bytes)),
        Err(_) => {
            let valid = |b: &u8| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_');
            let at = text.bytes().position(|b| !valid(&b)).unwrap_or(text.len() / 4 * 4);
            Err(CallError::Base64(at))
        }
    }
}

pub(super) fn list(exec: &mut Exec<'_>, args: &[Val]) -> Result {
    exec.charge(args.len())?;
    Ok(Value::list(args.iter().map(|arg| arg.value.clone()).collect()).into())
}

pub(super) fn append(exec: &mut Exec<'_>, args: &[Val]) -> Result {
    let Value::List(items, _) = &args[0].value else { return Ok(Val::default()) };
    exec.charge(items.len() / 16 + args.len())?;
    let more = args[1..].iter().map(|arg| arg.value.clone());
    Ok(Value::list(items.iter().cloned().chain(more).collect()).into())
}

pub(super) fn dict(exec: &mut Exec<'_>, args: &[Val]) -> Result {
    exec.charge(args.len())?;
    if !args.len().is_multiple_of(2) {
        return Err(CallError::DictArgumentCount);
    }
    let mut map = BTreeMap::new();
    for pair in args.chunks(2) {
        let Value::Str(key) = &pair[0].value else {
            return Err(CallError::DictKeyType);
        };
        map.insert(key.clone(), pair[1].value.clone());
    }
    Ok(Value::map(map).into())
}
