//! `POST /api/v2/silences` and `POST /api/v2/silences/import`.

use alloc::{
    borrow::Cow,
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec,
    vec::Vec,
};

use campana_base::{abbreviate::abbreviate, time::Stamp};
use campana_labels::{Matcher, Matchers, Op, quote::quote};
use campana_model::silence::{Draft, MATCHERS_PER_SILENCE_MAX, SetError};

use super::{
    MIN_ITEMS, ParseError, Parser, REQUIRED, Refusal, alerts::LABELS_PER_ALERT_MAX, expect_end,
    malformed, required, skip_field, text_or_keep, time,
};
use crate::api::json::{Kind, key_matches, lossy};

/// Maximum body size of `POST /api/v2/silences` in bytes. A larger body gets status 413.
pub(crate) const SILENCE_BODY_MAX: usize = 1 << 20;

/// Maximum silences per bulk request. The event loop ingests them in one step, at a few
/// microseconds each. A larger request gets status 413.
pub(crate) const SILENCES_PER_POST_MAX: usize = 10_000;

pub(super) const TEXT: &str = "value of type string";

/// Reads a posted silence.
pub(in crate::api) fn silence(body: &[u8]) -> Result<Draft, Refusal> {
    read_one(body, draft)
}

/// Reads the silence of a forecast.
pub(in crate::api) fn forecast(body: &[u8]) -> Result<Draft, Refusal> {
    read_one(body, complete_draft)
}

fn read_one(
    body: &[u8],
    validate: fn(Raw<'_>) -> Result<Draft, Refusal>,
) -> Result<Draft, Refusal> {
    let text = lossy(body);
    let mut parser = Parser::new(&text);
    if parser.is_blank() {
        return Err(required("silence"));
    }
    let raw = read_silence(&mut parser).map_err(|error| malformed("silence", &error))?;
    validate(raw)
}

/// Reads a list of silences. An invalid silence yields an error at its index and does not affect
/// the others.
pub(in crate::api) fn silences(body: &[u8]) -> Result<Vec<Result<Draft, String>>, Refusal> {
    let text = lossy(body);
    let mut parser = Parser::new(&text);
    if parser.is_blank() {
        return Err(required("silences"));
    }
    let mut drafts = Vec::new();
    let mut too_many = false;
    let read = parser.array("value of type models.PostableSilences", |parser, index| {
        if index == SILENCES_PER_POST_MAX {
            too_many = true;
            return Err(ParseError(String::new()));
        }
        let begins = parser.at();
        let raw = read_silence(parser)
            .map_err(|error| ParseError(format!("silence {index} is invalid: {}", error.0)))?;
        drafts.push(if parser.at() - begins > SILENCE_BODY_MAX {
            Err(format!("silence too large: the limit is {SILENCE_BODY_MAX} bytes"))
        } else {
            complete_draft(raw).map_err(Refusal::into_text)
        });
        Ok(())
    });
    match read.and_then(|_| expect_end(&mut parser)) {
        Err(_) if too_many => Err(Refusal::TooMany(format!(
            "too many silences: the limit is {SILENCES_PER_POST_MAX} per request"
        ))),
        Err(error) => Err(malformed("silences", &error)),
        Ok(()) => Ok(drafts),
    }
}

/// As [`draft`], but rejects the further matcher sets that Alertmanager's endpoint ignores.
fn complete_draft(raw: Raw<'_>) -> Result<Draft, Refusal> {
    if raw.has_more_sets {
        let text = "invalid silence: matcherSets cannot be posted; send one silence per set";
        return Err(Refusal::Refused(text.into()));
    }
    draft(raw)
}

/// Validates a silence as far as possible without the existing silences.
fn draft(raw: Raw<'_>) -> Result<Draft, Refusal> {
    let posted = raw.check()?;
    if posted.starts_at.at >= posted.ends_at.at {
        // The event loop checks this too, but the error must take precedence over those below.
        return Err(Refusal::Refused(SetError::StartNotBeforeEnd.to_string()));
    }
    Ok(Draft {
        id: (!posted.id.is_empty()).then(|| Arc::from(&*posted.id)),
        matcher_sets: vec![compile("silence", &posted.matchers)?],
        starts_at: posted.starts_at.at,
        ends_at: posted.ends_at.at,
        created_by: Arc::from(&*posted.created_by),
        comment: Arc::from(&*posted.comment),
        annotations: posted.annotations,
    })
}

/// Compiles the matchers of a posted `object`.
pub(super) fn compile(object: &str, posted: &[PostedMatcher<'_>]) -> Result<Matchers, Refusal> {
    let matchers = posted.iter().enumerate().map(|(i, matcher)| {
        let op = match (matcher.is_regex, matcher.is_equal) {
            (false, true) => Op::Equal,
            (false, false) => Op::NotEqual,
            (true, true) => Op::Regex,
            (true, false) => Op::NotRegex,
        };
        let compiled = Matcher::new(&matcher.name, op, &matcher.value);
        compiled.and_then(|it| it.check_enclosed().map(|()| it)).map_err(|e| {
            let value = quote(&abbreviate(&matcher.value));
            Refusal::Refused(format!(
                "invalid {object}: invalid label matcher {i}: invalid regular expression {value}: {e}"
            ))
        })
    });
    matchers.collect::<Result<_, _>>().map(Matchers::new)
}

/// A silence as posted. `None` represents both a missing field and `null`.
#[derive(Default)]
struct Raw<'a> {
    id: Cow<'a, str>,
    annotations: BTreeMap<Arc<str>, Arc<str>>,
    comment: Option<Cow<'a, str>>,
    created_by: Option<Cow<'a, str>>,
    ends_at: Option<Stamp>,
    matchers: Option<Vec<RawMatcher<'a>>>,
    /// Whether it is a listed silence of which `matchers` is only the first set.
    has_more_sets: bool,
    starts_at: Option<Stamp>,
}

#[derive(Default)]
pub(super) struct RawMatcher<'a> {
    is_equal: Option<bool>,
    is_regex: Option<bool>,
    name: Option<Cow<'a, str>>,
    value: Option<Cow<'a, str>>,
}

/// A posted silence that has every required field.
struct Posted<'a> {
    id: Cow<'a, str>,
    annotations: BTreeMap<Arc<str>, Arc<str>>,
    comment: Cow<'a, str>,
    created_by: Cow<'a, str>,
    ends_at: Stamp,
    matchers: Vec<PostedMatcher<'a>>,
    starts_at: Stamp,
}

pub(super) struct PostedMatcher<'a> {
    is_equal: bool,
    is_regex: bool,
    name: Cow<'a, str>,
    value: Cow<'a, str>,
}

fn read_silence<'a>(parser: &mut Parser<'a>) -> Result<Raw<'a>, ParseError> {
    let mut raw = Raw::default();
    parser.object("value of type models.PostableSilence", |parser, key| {
        if key_matches(&key, "id") {
            text_or_keep(parser, "struct field .id of type string", &mut raw.id)
        } else if key_matches(&key, "annotations") {
            read_annotations(parser, &mut raw.annotations)
        } else if key_matches(&key, "comment") {
            parser.text(TEXT).map(|text| raw.comment = text)
        } else if key_matches(&key, "createdBy") {
            parser.text(TEXT).map(|text| raw.created_by = text)
        } else if key_matches(&key, "endsAt") {
            time(parser).map(|time| raw.ends_at = time)
        } else if key_matches(&key, "startsAt") {
            time(parser).map(|time| raw.starts_at = time)
        } else if key_matches(&key, "matchers") {
            read_matchers(parser, false).map(|matchers| raw.matchers = matchers)
        } else if key == "matcherSets" && parser.kind()? == Kind::Array {
            let sets = parser.array("value of type []models.Matchers", |parser, index| {
                raw.has_more_sets = index > 0;
                parser.skip()
            });
            sets.map(drop)
        } else {
            parser.skip()
        }
    })?;
    Ok(raw)
}

fn read_annotations(
    parser: &mut Parser<'_>,
    annotations: &mut BTreeMap<Arc<str>, Arc<str>>,
) -> Result<(), ParseError> {
    let is_object = parser.object(
        "struct field Silence.annotations of type models.LabelSet",
        |parser, name| {
            let value = parser.text("struct field Silence.annotations of type string")?;
            annotations.insert(Arc::from(&*name), Arc::from(&*value.unwrap_or_default()));
            if annotations.len() > LABELS_PER_ALERT_MAX {
                return Err(ParseError(format!(
                    "too many annotations: the limit is {LABELS_PER_ALERT_MAX}"
                )));
            }
            Ok(())
        },
    )?;
    if !is_object {
        annotations.clear();
    }
    Ok(())
}

/// Reads a list of matchers. With `is_strict`, a misspelled field is an error.
pub(super) fn read_matchers<'a>(
    parser: &mut Parser<'a>,
    is_strict: bool,
) -> Result<Option<Vec<RawMatcher<'a>>>, ParseError> {
    let mut matchers = Vec::new();
    let is_array = parser.array(
        "struct field Silence.matchers of type models.Matchers",
        |parser, index| {
            if index == MATCHERS_PER_SILENCE_MAX {
                return Err(ParseError(format!(
                    "too many matchers: the limit is {MATCHERS_PER_SILENCE_MAX}"
                )));
            }
            let mut matcher = RawMatcher::default();
            let is_object = parser.object("value of type models.Matcher", |parser, key| {
                if key_matches(&key, "isEqual") {
                    parser
                        .bool("struct field Matcher.isEqual of type bool")
                        .map(|flag| matcher.is_equal = flag)
                } else if key_matches(&key, "isRegex") {
                    parser
                        .bool("struct field Matcher.isRegex of type bool")
                        .map(|flag| matcher.is_regex = flag)
                } else if key_matches(&key, "name") {
                    parser.text(TEXT).map(|text| matcher.name = text)
                } else if key_matches(&key, "value") {
                    parser.text(TEXT).map(|text| matcher.value = text)
                } else if is_strict {
                    skip_field(parser, &key, "isEqual, isRegex, name, value")
                } else {
                    parser.skip()
                }
            })?;
            if !is_object {
                return Err(ParseError(format!("matcher {index} is null")));
            }
            matchers.push(matcher);
            Ok(())
        },
    )?;
    Ok(is_array.then_some(matchers))
}

impl<'a> Raw<'a> {
    /// Validates the silence against the schema, in the order of the field names.
    fn check(self) -> Result<Posted<'a>, Refusal> {
        let comment = self.comment.ok_or_else(|| required("comment"))?;
        let created_by = self.created_by.ok_or_else(|| required("createdBy"))?;
        let ends_at = self.ends_at.ok_or_else(|| required("endsAt"))?;
        let matchers = self.matchers.ok_or_else(|| required("matchers"))?;
        let matchers = check_matchers("matchers", matchers)?;
        let starts_at = self.starts_at.ok_or_else(|| required("startsAt"))?;
        let id = self.id;
        let annotations = self.annotations;
        Ok(Posted { id, annotations, comment, created_by, ends_at, matchers, starts_at })
    }
}

/// Validates the matchers of the field `list` against the schema.
pub(super) fn check_matchers<'a>(
    list: &str,
    raw: Vec<RawMatcher<'a>>,
) -> Result<Vec<PostedMatcher<'a>>, Refusal> {
    if raw.is_empty() {
        let text = format!("{list} in body should have at least 1 items");
        return Err(Refusal::Invalid(MIN_ITEMS, text));
    }
    let mut matchers = Vec::with_capacity(raw.len());
    for (i, matcher) in raw.into_iter().enumerate() {
        let missing = |field: &str| {
            Refusal::Invalid(REQUIRED, format!("{list}.{i}.{field} in body is required"))
        };
        matchers.push(PostedMatcher {
            is_equal: matcher.is_equal.unwrap_or(true),
            is_regex: matcher.is_regex.ok_or_else(|| missing("isRegex"))?,
            name: matcher.name.ok_or_else(|| missing("name"))?,
            value: matcher.value.ok_or_else(|| missing("value"))?,
        });
    }
    Ok(matchers)
}
