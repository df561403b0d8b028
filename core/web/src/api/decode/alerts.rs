//! `POST /api/v2/alerts`.

use alloc::{borrow::Cow, boxed::Box, format, string::String};

use campana_base::time::Stamp;
use campana_labels::{LabelsBuilder, Mode, quote::quote};
use campana_model::alert::AlertBatch;

use super::{ParseError, Parser, REQUIRED, Refusal, malformed, required, stamp, text_or_keep};
use crate::api::{
    json::{key_matches, lossy},
    uri::is_request_uri,
};

/// Maximum alerts per request. The event loop ingests them in one step, at about a microsecond
/// each. A larger request gets status 413.
pub(crate) const ALERTS_PER_POST_MAX: usize = 50_000;

/// Maximum labels, and maximum annotations, of one posted alert or silence. Label lookup is linear
/// in their number; an alert with more is rejected.
pub(crate) const LABELS_PER_ALERT_MAX: usize = 1000;

/// Go's names for a label set and for one of its values, as they appear in error messages.
const LABELS: [&str; 2] = [
    "struct field Alert.labels of type models.LabelSet",
    "struct field Alert.labels of type string",
];
const ANNOTATIONS: [&str; 2] = [
    "struct field .annotations of type models.LabelSet",
    "struct field .annotations of type string",
];

/// Reads the posted alerts into one batch.
///
/// Label and annotation errors are stored in the batch, because the event loop checks the
/// timestamps first. The builders are reused, so an alert needs no allocation beyond the growth of
/// the batch.
pub(in crate::api) fn alerts(body: &[u8], mode: Mode) -> Result<AlertBatch, Refusal> {
    let text = lossy(body);
    let mut parser = Parser::new(&text);
    if parser.is_blank() {
        return Err(required("alerts"));
    }
    let mut batch = AlertBatch::for_body(text.len());
    let mut labels = Pairs::default();
    let mut annotations = Pairs::default();
    let mut previous = Previous::default();
    let mut invalid = None;
    let mut too_many = false;
    let read = parser.array("value of type models.PostableAlerts", |parser, index| {
        if index == ALERTS_PER_POST_MAX {
            too_many = true;
            return Err(ParseError(String::new()));
        }
        let alert = read_alert(parser, index, mode, &mut labels, &mut annotations, &mut previous)?;
        if invalid.is_none() {
            invalid = check(&alert, index, labels.is_present, &previous.generator_url).err();
        }
        let problem = labels.settle_labels(mode);
        let minor = annotations.settle();
        batch.push(
            &mut labels.builder,
            &mut annotations.builder,
            &alert.generator_url,
            (alert.starts_at, alert.ends_at),
            problem.or(minor),
        );
        previous.generator_url = alert.generator_url;
        Ok(())
    });
    match (read, invalid) {
        (Err(_), _) if too_many => Err(Refusal::TooMany(format!(
            "too many alerts: the limit is {ALERTS_PER_POST_MAX} per request"
        ))),
        (Err(error), _) => Err(malformed("alerts", &error)),
        (Ok(_), Some(refusal)) => Err(refusal),
        (Ok(_), None) => {
            batch.complete();
            Ok(batch)
        }
    }
}

/// One alert, without its labels and annotations.
#[derive(Default)]
struct Posted<'a> {
    generator_url: Cow<'a, str>,
    starts_at: Option<Stamp>,
    ends_at: Option<Stamp>,
}

/// A cache of the previous alert's values, which the next alert often repeats.
#[derive(Default)]
struct Previous<'a> {
    starts_at: Option<(&'a str, Stamp)>,
    ends_at: Option<(&'a str, Stamp)>,
    /// Empty or already validated, unless the request is rejected anyway.
    generator_url: Cow<'a, str>,
}

/// The fields of an alert.
#[derive(Clone, Copy)]
enum Field {
    Labels,
    Annotations,
    StartsAt,
    EndsAt,
    GeneratorUrl,
}

/// Returns the field for a JSON key. Tries an exact match first, since nearly every key is one.
#[inline]
fn field(key: &str) -> Option<Field> {
    const FIELDS: [(&str, Field); 5] = [
        ("labels", Field::Labels),
        ("annotations", Field::Annotations),
        ("startsAt", Field::StartsAt),
        ("endsAt", Field::EndsAt),
        ("generatorURL", Field::GeneratorUrl),
    ];
    let exact = FIELDS.iter().find(|(name, _)| *name == key);
    exact
        .or_else(|| FIELDS.iter().find(|(name, _)| key_matches(key, name)))
        .map(|&(_, field)| field)
}

fn read_alert<'a>(
    parser: &mut Parser<'a>,
    index: usize,
    mode: Mode,
    labels: &mut Pairs,
    annotations: &mut Pairs,
    previous: &mut Previous<'a>,
) -> Result<Posted<'a>, ParseError> {
    let mut alert = Posted::default();
    labels.is_present = false;
    let is_object = parser.object("value of type models.PostableAlert", |parser, key| {
        match field(&key) {
            Some(Field::Labels) => labels.read(parser, &LABELS, mode, false)?,
            Some(Field::Annotations) => annotations.read(parser, &ANNOTATIONS, mode, true)?,
            Some(Field::StartsAt) => {
                alert.starts_at = cached_time(parser, &mut previous.starts_at)?.or(alert.starts_at);
            }
            Some(Field::EndsAt) => {
                alert.ends_at = cached_time(parser, &mut previous.ends_at)?.or(alert.ends_at);
            }
            Some(Field::GeneratorUrl) => {
                text_or_keep(parser, "value of type string", &mut alert.generator_url)?;
            }
            None => parser.skip()?,
        }
        Ok(())
    })?;
    if is_object { Ok(alert) } else { Err(ParseError(format!("alert {index} is null"))) }
}

/// Reads a timestamp like [`time`](super::time), but skips parsing if it repeats the previous one.
fn cached_time<'a>(
    parser: &mut Parser<'a>,
    last: &mut Option<(&'a str, Stamp)>,
) -> Result<Option<Stamp>, ParseError> {
    let Some(text) = parser.text("value of type string")? else { return Ok(None) };
    if let Some((known, at)) = *last
        && known == text
    {
        return Ok(Some(at));
    }
    let at = stamp(&text)?;
    if let Cow::Borrowed(text) = text {
        *last = Some((text, at));
    }
    Ok(Some(at))
}

/// Validates an alert against the schema, in the order of the field names.
fn check(
    alert: &Posted<'_>,
    index: usize,
    has_labels: bool,
    known_url: &str,
) -> Result<(), Refusal> {
    let url = &*alert.generator_url;
    if !url.is_empty() && url != known_url && !is_request_uri(url) {
        let message = format!("{index}.generatorURL in body must be of type uri");
        return Err(Refusal::InvalidUrl { message, quoted_url: quote(url) });
    }
    if has_labels {
        return Ok(());
    }
    Err(Refusal::Invalid(REQUIRED, format!("{index}.labels in body is required")))
}

/// Labels or annotations of the alert that is being read.
#[derive(Default)]
struct Pairs {
    builder: LabelsBuilder,
    is_present: bool,
    count: usize,
    /// The first invalid name among the pairs that are kept.
    bad_name: Option<String>,
    has_empty_value: bool,
}

impl Pairs {
    /// Reads an object of strings. A repeated key adds to the earlier object, and `null` clears it.
    fn read(
        &mut self,
        parser: &mut Parser<'_>,
        targets: &[&str; 2],
        mode: Mode,
        keep_empty: bool,
    ) -> Result<(), ParseError> {
        let is_present = parser.texts(targets[0], targets[1], |name, value| {
            self.count += 1;
            if self.count > LABELS_PER_ALERT_MAX {
                return;
            }
            if value.is_empty() && !keep_empty {
                self.has_empty_value = true;
            } else if !mode.allows_name(name) && self.bad_name.is_none() {
                self.bad_name = Some(name.into());
            }
            self.builder.push(name, value);
        });
        self.is_present = is_present?;
        if !self.is_present {
            self.reset();
        }
        Ok(())
    }

    fn reset(&mut self) {
        if !self.builder.is_empty() {
            self.builder.finish();
        }
        self.settle();
    }

    /// Drops labels with an empty value and returns the validation error of the rest, if any.
    fn settle_labels(&mut self, mode: Mode) -> Option<Box<str>> {
        if self.has_empty_value {
            // The last value of a repeated name is known only now.
            self.bad_name = None;
            for (name, value) in self.builder.finish().iter().filter(|(_, v)| !v.is_empty()) {
                if !mode.allows_name(name) && self.bad_name.is_none() {
                    self.bad_name = Some(name.into());
                }
                self.builder.push(name, value);
            }
        }
        if self.builder.is_empty() {
            self.settle();
            return Some("at least one label pair required".into());
        }
        self.problem("invalid label set")
    }

    /// Returns the validation error, if any, and resets all but the builder for the next alert.
    fn settle(&mut self) -> Option<Box<str>> {
        self.problem("invalid annotations")
    }

    fn problem(&mut self, what: &str) -> Option<Box<str>> {
        let count = core::mem::take(&mut self.count);
        self.has_empty_value = false;
        let bad_name = self.bad_name.take();
        if count > LABELS_PER_ALERT_MAX {
            return Some(format!("{what}: more than {LABELS_PER_ALERT_MAX} pairs").into());
        }
        bad_name.map(|name| format!("{what}: invalid name {}", quote(&name)).into())
    }
}
