//! `POST /api/v2/acknowledgements` and `POST /api/v2/escalations`, which select alerts alike.

use alloc::{borrow::Cow, format, string::String, vec::Vec};

use campana_base::{
    hash::Fingerprint,
    time::{Stamp, duration::parse_prometheus, rfc3339::parse_rfc3339},
};
use campana_labels::{Mode, quote::quote};
use campana_model::{
    on_call::{AcknowledgementDraft, EscalationDraft},
    silence::MATCHERS_PER_SILENCE_MAX,
};

use super::{
    ParseError, Parser, Refusal, expect_end, malformed, required,
    silence::{RawMatcher, TEXT, check_matchers, compile, read_matchers},
    skip_field, text_or_keep, time,
};
use crate::api::json::{key_matches, lossy};

/// One of the two requests.
struct Kind {
    name: &'static str,
    /// Its type, in the words of Go's JSON decoder.
    go_type: &'static str,
    fields: &'static str,
    /// Whether it lasts for a period.
    has_period: bool,
    /// Whether it can name a receiver.
    has_receiver: bool,
}

const ACKNOWLEDGEMENT: Kind = Kind {
    name: "acknowledgement",
    go_type: "value of type models.PostableAcknowledgement",
    fields: "comment, createdBy, duration, endsAt, fingerprints, matchers, matcherSets, seenAt, \
             startsAt",
    has_period: true,
    has_receiver: false,
};

const ESCALATION: Kind = Kind {
    name: "escalation",
    go_type: "value of type models.PostableEscalation",
    fields: "comment, createdBy, fingerprints, matchers, matcherSets, receiver, seenAt",
    has_period: false,
    has_receiver: true,
};

/// The read-only fields of a listed acknowledgement, which may be posted again.
const LISTED_FIELDS: [&str; 3] = ["alerts", "id", "status"];

/// An acknowledgement as posted.
#[derive(Default)]
struct Raw<'a> {
    comment: Cow<'a, str>,
    created_by: Cow<'a, str>,
    duration: Cow<'a, str>,
    starts_at: Option<Stamp>,
    ends_at: Option<Stamp>,
    fingerprints: Option<Vec<Cow<'a, str>>>,
    seen_at: Option<Cow<'a, str>>,
    receiver: Option<Cow<'a, str>>,
    matchers: Option<Vec<RawMatcher<'a>>>,
    matcher_sets: Vec<Vec<RawMatcher<'a>>>,
}

/// Reads a posted acknowledgement. The node checks the author, the lengths and the duration.
pub(in crate::api) fn acknowledgement(
    body: &[u8],
    mode: Mode,
) -> Result<AcknowledgementDraft, Refusal> {
    draft(&ACKNOWLEDGEMENT, body, mode).map(|draft| draft.selection)
}

/// Reads a posted manual escalation.
pub(in crate::api) fn escalation(body: &[u8], mode: Mode) -> Result<EscalationDraft, Refusal> {
    draft(&ESCALATION, body, mode)
}

/// Reads the fields of both requests.
fn draft(kind: &Kind, body: &[u8], mode: Mode) -> Result<EscalationDraft, Refusal> {
    let refuse = |why: &str| Refusal::Refused(format!("invalid {}: {why}", kind.name));
    let text = lossy(body);
    let mut parser = Parser::new(&text);
    if parser.is_blank() {
        return Err(required(kind.name));
    }
    let raw = read(kind, &mut parser).map_err(|error| malformed(kind.name, &error))?;
    let mut posted = Vec::new();
    // A listed acknowledgement has both fields, and `matchers` is only its first set.
    if raw.matcher_sets.is_empty() {
        posted.push(check_matchers("matchers", raw.matchers.ok_or_else(|| required("matchers"))?)?);
    }
    for (index, set) in raw.matcher_sets.into_iter().enumerate() {
        posted.push(check_matchers(&format!("matcherSets.{index}"), set)?);
    }
    let sets = posted.iter().map(|set| compile(kind.name, set));
    let sets = sets.collect::<Result<Vec<_>, _>>()?;
    let mut names = sets.iter().flat_map(|set| set.as_slice()).map(|it| it.name());
    if let Some(name) = names.find(|name| !mode.allows_name(name)) {
        return Err(refuse(&format!("invalid label name {}", quote(name))));
    }
    let duration = (!raw.duration.is_empty()).then(|| parse_prometheus(&raw.duration));
    let duration = duration
        .transpose()
        .map_err(|error| refuse(&format!("{error}; use a duration such as 2h")))?;
    if duration.is_some() && raw.ends_at.is_some() {
        return Err(refuse("set only one of duration and endsAt"));
    }
    let mut draft =
        AcknowledgementDraft::new(sets, raw.created_by.into(), raw.comment.into(), duration);
    draft.starts_at = raw.starts_at.map(|it| it.at);
    draft.ends_at = raw.ends_at.map(|it| it.at);
    let fingerprints = raw.fingerprints.as_ref().map(|all| all.iter().map(|it| &**it));
    let selection =
        limit_to_seen(draft, fingerprints, raw.seen_at.as_deref()).map_err(|why| refuse(&why))?;
    Ok(EscalationDraft { selection, receiver: raw.receiver.map(Into::into) })
}

/// Applies the fields `fingerprints` and `seenAt` of a request or a form to a draft.
pub(in crate::api) fn limit_to_seen<'a>(
    mut draft: AcknowledgementDraft,
    fingerprints: Option<impl Iterator<Item = &'a str>>,
    seen_at: Option<&str>,
) -> Result<AcknowledgementDraft, String> {
    let fingerprint = |text: &str| match u64::from_str_radix(text, 16) {
        Ok(number) if text.len() == 16 && !text.starts_with('+') => Ok(Fingerprint(number)),
        _ => Err(format!("{} is not a valid fingerprint; use 16 hex digits", quote(text))),
    };
    let time = |text| match parse_rfc3339(text) {
        Ok(stamp) => Ok(stamp.at),
        Err(_) => Err(format!("seenAt {} is not an RFC 3339 timestamp", quote(text))),
    };
    draft.fingerprints = fingerprints.map(|all| all.map(fingerprint).collect()).transpose()?;
    draft.seen_at = seen_at.map(time).transpose()?;
    Ok(draft)
}

fn read<'a>(kind: &Kind, parser: &mut Parser<'a>) -> Result<Raw<'a>, ParseError> {
    let mut raw = Raw::default();
    parser.object(kind.go_type, |parser, key| {
        if key_matches(&key, "comment") {
            text_or_keep(parser, TEXT, &mut raw.comment)
        } else if key_matches(&key, "createdBy") {
            text_or_keep(parser, TEXT, &mut raw.created_by)
        } else if kind.has_period && key_matches(&key, "duration") {
            text_or_keep(parser, TEXT, &mut raw.duration)
        } else if key_matches(&key, "fingerprints") {
            let mut all = Vec::new();
            let is_array = parser.array("value of type []string", |parser, _| {
                parser.text(TEXT).map(|text| all.push(text.unwrap_or_default()))
            })?;
            raw.fingerprints = is_array.then_some(all);
            Ok(())
        } else if key_matches(&key, "seenAt") {
            parser.text(TEXT).map(|text| raw.seen_at = text)
        } else if kind.has_receiver && key_matches(&key, "receiver") {
            parser.text(TEXT).map(|text| raw.receiver = text)
        } else if key_matches(&key, "matchers") {
            read_matchers(parser, true).map(|matchers| raw.matchers = matchers)
        } else if key_matches(&key, "matcherSets") {
            read_sets(parser).map(|sets| raw.matcher_sets = sets)
        } else if kind.has_period && key_matches(&key, "startsAt") {
            time(parser).map(|time| raw.starts_at = time)
        } else if kind.has_period && key_matches(&key, "endsAt") {
            time(parser).map(|time| raw.ends_at = time)
        } else if kind.has_period && LISTED_FIELDS.contains(&&*key) {
            parser.skip()
        } else {
            skip_field(parser, &key, kind.fields)
        }
    })?;
    expect_end(parser)?;
    Ok(raw)
}

fn read_sets<'a>(parser: &mut Parser<'a>) -> Result<Vec<Vec<RawMatcher<'a>>>, ParseError> {
    let (mut sets, mut total) = (Vec::new(), 0);
    parser.array("value of type []models.Matchers", |parser, _| {
        let set = read_matchers(parser, true)?.unwrap_or_default();
        total += set.len().max(1);
        sets.push(set);
        if total > MATCHERS_PER_SILENCE_MAX {
            let text = format!("too many matchers: the limit is {MATCHERS_PER_SILENCE_MAX}");
            return Err(ParseError(text));
        }
        Ok(())
    })?;
    Ok(sets)
}
