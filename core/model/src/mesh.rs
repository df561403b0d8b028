//! The records of the notification log and of the silences, as peers and Alertmanager's files
//! hold them.
//!
//! These types mirror the protobuf messages field by field; [`crate::nflog`] and [`crate::silence`]
//! interpret them. A list is a sequence of length-prefixed records. It is the data of a gossip part
//! and the whole content of the files `nflog` and `silences`.

use alloc::{borrow::Cow, vec::Vec};

use campana_base::{
    protobuf::{
        MESH_RECORD_BYTES_MAX, ProtobufError, Reader, Value, write_bytes, write_delimited,
        write_message, write_number, write_packed, write_set_bytes, write_set_double,
        write_set_number,
    },
    time::Timestamp,
};
use thiserror::Error;

/// Maximum matchers, annotations and similar items in one record: an empty one takes two bytes on
/// the wire and many times that in memory.
pub const MESH_ITEMS_MAX: usize = 50_000;

/// A point in time: seconds and nanoseconds since 1970, either of any value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Time {
    /// Whole seconds.
    pub secs: i64,
    /// Nanoseconds to add.
    pub nanos: i32,
}

/// Seconds from the epoch to Go's zero time, which means "not set".
const ZERO_SECS: i64 = -62_135_596_800;

impl From<Timestamp> for Time {
    fn from(at: Timestamp) -> Self {
        if at.is_zero() {
            return Self { secs: ZERO_SECS, nanos: 0 };
        }
        let (secs, nanos) = at.parts();
        Self { secs, nanos: i32::try_from(nanos).expect("less than a second") }
    }
}

/// Times out of the range of [`Timestamp`] are clamped to it.
impl From<Time> for Timestamp {
    fn from(Time { secs, nanos }: Time) -> Self {
        if (secs, nanos) == (ZERO_SECS, 0) {
            return Self::ZERO;
        }
        const SECOND: i32 = 1_000_000_000;
        let secs = secs.saturating_add(i64::from(nanos.div_euclid(SECOND)));
        Self::from_parts(secs, nanos.rem_euclid(SECOND).cast_unsigned())
    }
}

/// A record of the notification log (`MeshEntry`).
///
/// The fields `group_hash` and `resolved`, which nobody has written for years, are not kept.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NflogRecord<'a> {
    /// The group's key.
    pub group_key: &'a [u8],
    /// The receiver's name.
    pub receiver: &'a str,
    /// The integration's kind.
    pub integration: &'a str,
    /// The integration's position among those of its kind.
    pub index: u32,
    /// When the notification was sent.
    pub timestamp: Option<Time>,
    /// The hashes of the alerts that fired.
    pub firing: Cow<'a, [u64]>,
    /// The hashes of the alerts that were resolved.
    pub resolved: Cow<'a, [u64]>,
    /// The data that the integration stores.
    pub receiver_data: Vec<(&'a str, DataValue<'a>)>,
    /// When the record expires.
    pub expires_at: Option<Time>,
    /// Unknown fields of later versions, preserved verbatim.
    pub others: Vec<u8>,
}

/// A value that an integration stores.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum DataValue<'a> {
    /// A string.
    Str(&'a str),
    /// An integer.
    Int(i64),
    /// A floating-point number.
    Double(f64),
}

/// A silence (`MeshSilence`).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SilenceRecord<'a> {
    /// The silence's ID.
    pub id: &'a str,
    /// A copy of the first matcher set, for readers that support only one.
    pub matchers: Vec<MatcherRecord<'a>>,
    /// When it begins.
    pub starts_at: Option<Time>,
    /// When it ends.
    pub ends_at: Option<Time>,
    /// When it was last written.
    pub updated_at: Option<Time>,
    /// Comments in the form that very old versions wrote.
    pub comments: Vec<CommentRecord<'a>>,
    /// The author.
    pub created_by: &'a str,
    /// The comment.
    pub comment: &'a str,
    /// The annotations, as names and values.
    pub annotations: Vec<(&'a str, &'a str)>,
    /// The matcher sets.
    pub matcher_sets: Vec<Vec<MatcherRecord<'a>>>,
    /// When the record expires.
    pub expires_at: Option<Time>,
    /// Unknown fields of later versions, preserved verbatim.
    pub others: Vec<u8>,
}

/// The highest known field numbers of a log entry and of a silence.
const NFLOG_FIELDS: u32 = 8;
const SILENCE_FIELDS: u32 = 11;

/// The silence field that restricts it to receivers whose labels match.
const RECEIVER_MATCHERS: u32 = 12;

/// Returns whether the unknown fields of a silence restrict it to some receivers.
pub fn is_for_some_receivers(others: &[u8]) -> bool {
    let mut reader = Reader::new(others, 0);
    while let Ok(Some((number, _))) = reader.field() {
        if number == RECEIVER_MATCHERS {
            return true;
        }
    }
    false
}

/// Decodes the hexadecimal string in which unknown fields are stored; empty if it is invalid.
pub fn from_hex(text: &str) -> Vec<u8> {
    let pairs = text.as_bytes().chunks(2);
    let byte = |pair: &[u8]| match pair {
        [_, _] => u8::from_str_radix(core::str::from_utf8(pair).ok()?, 16).ok(),
        _ => None,
    };
    pairs.map(byte).collect::<Option<Vec<u8>>>().unwrap_or_default()
}

/// Returns `others` if it consists only of valid fields numbered above `known`, else nothing.
fn checked(others: &[u8], known: u32) -> &[u8] {
    let mut reader = Reader::new(others, 0);
    loop {
        match reader.field() {
            Ok(Some((number, _))) if number > known => {}
            Ok(None) => return others,
            _ => return &[],
        }
    }
}

/// A matcher of a silence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MatcherRecord<'a> {
    /// The operator.
    pub kind: MatcherKind,
    /// The label's name.
    pub name: &'a str,
    /// The value or the expression.
    pub pattern: &'a str,
}

/// A matcher's operator. The numbers are those on the wire.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MatcherKind {
    /// `=`
    Equal = 0,
    /// `=~`
    Regexp = 1,
    /// `!=`
    NotEqual = 2,
    /// `!~`
    NotRegexp = 3,
}

/// A comment in the old form.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CommentRecord<'a> {
    /// The author.
    pub author: &'a str,
    /// The comment.
    pub comment: &'a str,
}

/// A decoding error in a list of records, with its location.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("record {index} at offset {at}: {problem}")]
pub struct MeshError {
    /// The record's position in the list, from 0.
    pub index: usize,
    /// The offset of its length.
    pub at: usize,
    /// The error.
    pub problem: Problem,
}

/// A decoding error in one record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum Problem {
    /// The record is not valid protobuf. Offsets are relative to the list.
    #[error(transparent)]
    Protobuf(#[from] ProtobufError),
    /// The record exceeds the size limit.
    #[error("{0} bytes, above the limit of {MESH_RECORD_BYTES_MAX}")]
    TooLarge(usize),
    /// The record has too many matchers, annotations or comments.
    #[error("more than {MESH_ITEMS_MAX} elements")]
    TooMany,
    /// The entry, its receiver, or the silence is missing. The text is Alertmanager's.
    #[error("invalid state")]
    Incomplete,
    /// There is no such kind of matcher.
    #[error("unknown matcher type {0}")]
    Matcher(u64),
}

/// Reads the records of the notification log one by one; an error is the last item.
pub fn nflog_records(bytes: &[u8]) -> impl Iterator<Item = Result<NflogRecord<'_>, MeshError>> {
    records(bytes, NflogRecord::read)
}

/// Reads silences one by one; an error is the last item.
pub fn silence_records(bytes: &[u8]) -> impl Iterator<Item = Result<SilenceRecord<'_>, MeshError>> {
    records(bytes, SilenceRecord::read)
}

fn records<'a, T>(
    bytes: &'a [u8],
    read: impl Fn(Reader<'a>) -> Result<T, Problem>,
) -> impl Iterator<Item = Result<T, MeshError>> {
    let mut list = Reader::new(bytes, 0);
    let mut index = 0;
    let mut failed = false;
    core::iter::from_fn(move || {
        if failed || list.is_empty() {
            return None;
        }
        let at = list.offset();
        let record = delimited(&mut list).and_then(&read);
        failed = record.is_err();
        let record = record.map_err(|problem| MeshError { index, at, problem });
        index += 1;
        Some(record)
    })
}

fn delimited<'a>(list: &mut Reader<'a>) -> Result<Reader<'a>, Problem> {
    let len = usize::try_from(list.clone().varint()?).unwrap_or(usize::MAX);
    if len > MESH_RECORD_BYTES_MAX {
        return Err(Problem::TooLarge(len));
    }
    Ok(list.delimited()?)
}

impl<'a> NflogRecord<'a> {
    /// Appends the record with its length.
    pub fn encode(&self, out: &mut Vec<u8>) {
        write_delimited(out, |out| {
            write_message(out, 1, |out| self.write_entry(out));
            write_time(out, 2, self.expires_at);
        });
    }

    fn write_entry(&self, out: &mut Vec<u8>) {
        write_bytes(out, 1, self.group_key);
        write_message(out, 2, |out| {
            write_bytes(out, 1, self.receiver.as_bytes());
            write_bytes(out, 2, self.integration.as_bytes());
            write_number(out, 3, u64::from(self.index));
        });
        write_time(out, 5, self.timestamp);
        write_packed(out, 6, &self.firing);
        write_packed(out, 7, &self.resolved);
        for (name, value) in &self.receiver_data {
            write_message(out, 8, |out| {
                write_set_bytes(out, 1, name.as_bytes());
                write_message(out, 2, |out| match value {
                    DataValue::Str(text) => write_set_bytes(out, 1, text.as_bytes()),
                    DataValue::Int(number) => write_set_number(out, 2, number.cast_unsigned()),
                    DataValue::Double(number) => write_set_double(out, 3, *number),
                });
            });
        }
        out.extend_from_slice(checked(&self.others, NFLOG_FIELDS));
    }

    fn read(mut reader: Reader<'a>) -> Result<Self, Problem> {
        let mut record = Self::default();
        let mut has_entry = false;
        let mut has_receiver = false;
        while let Some(field) = reader.field()? {
            match field {
                (1, Value::Bytes(entry)) => {
                    has_entry = true;
                    has_receiver |= record.read_entry(entry)?;
                }
                (2, Value::Bytes(time)) => record.expires_at = Some(read_time(time)?),
                _ => {}
            }
        }
        if has_entry && has_receiver { Ok(record) } else { Err(Problem::Incomplete) }
    }

    /// Reads the inner message; returns whether it had a receiver.
    fn read_entry(&mut self, mut reader: Reader<'a>) -> Result<bool, Problem> {
        let mut has_receiver = false;
        let mut firing = Vec::new();
        let mut resolved = Vec::new();
        let mut rest = reader.as_bytes();
        while let Some(field) = reader.field()? {
            let raw = &rest[..rest.len() - reader.as_bytes().len()];
            rest = reader.as_bytes();
            match field {
                (1, Value::Bytes(key)) => self.group_key = key.as_bytes(),
                (2, Value::Bytes(receiver)) => {
                    has_receiver = true;
                    self.read_receiver(receiver)?;
                }
                (5, Value::Bytes(time)) => self.timestamp = Some(read_time(time)?),
                (6, value) => read_numbers(value, &mut firing)?,
                (7, value) => read_numbers(value, &mut resolved)?,
                (8, Value::Bytes(pair)) => {
                    if let Some(pair) = read_data(pair)? {
                        push(&mut self.receiver_data, pair)?;
                    }
                }
                (number, _) if number > NFLOG_FIELDS => self.others.extend_from_slice(raw),
                _ => {}
            }
        }
        self.firing = Cow::Owned(firing);
        self.resolved = Cow::Owned(resolved);
        Ok(has_receiver)
    }

    fn read_receiver(&mut self, mut reader: Reader<'a>) -> Result<(), Problem> {
        while let Some(field) = reader.field()? {
            match field {
                (1, Value::Bytes(name)) => self.receiver = name.as_text()?,
                (2, Value::Bytes(kind)) => self.integration = kind.as_text()?,
                (3, Value::Number(index)) => self.index = index as u32,
                _ => {}
            }
        }
        Ok(())
    }
}

/// Reads one pair of the receiver data; `None` when it has no value of a kind that we know.
fn read_data<'a>(mut reader: Reader<'a>) -> Result<Option<(&'a str, DataValue<'a>)>, Problem> {
    let mut name = "";
    let mut data = None;
    while let Some(field) = reader.field()? {
        match field {
            (1, Value::Bytes(text)) => name = text.as_text()?,
            (2, Value::Bytes(mut value)) => {
                while let Some(field) = value.field()? {
                    data = match field {
                        (1, Value::Bytes(text)) => Some(DataValue::Str(text.as_text()?)),
                        (2, Value::Number(number)) => Some(DataValue::Int(number.cast_signed())),
                        (3, Value::Fixed64(bits)) => Some(DataValue::Double(f64::from_bits(bits))),
                        _ => data,
                    };
                }
            }
            _ => {}
        }
    }
    Ok(data.map(|data| (name, data)))
}

/// Reads a list of numbers, packed or one at a time.
fn read_numbers(value: Value<'_>, numbers: &mut Vec<u64>) -> Result<(), Problem> {
    match value {
        Value::Number(number) => numbers.push(number),
        Value::Bytes(mut packed) => {
            while !packed.is_empty() {
                numbers.push(packed.varint()?);
            }
        }
        Value::Fixed32(_) | Value::Fixed64(_) => {}
    }
    Ok(())
}

impl<'a> SilenceRecord<'a> {
    /// Appends the record with its length.
    pub fn encode(&self, out: &mut Vec<u8>) {
        write_delimited(out, |out| {
            write_message(out, 1, |out| self.write_silence(out));
            write_time(out, 2, self.expires_at);
        });
    }

    fn write_silence(&self, out: &mut Vec<u8>) {
        write_bytes(out, 1, self.id.as_bytes());
        write_matchers(out, 2, &self.matchers);
        write_time(out, 3, self.starts_at);
        write_time(out, 4, self.ends_at);
        write_time(out, 5, self.updated_at);
        for comment in &self.comments {
            write_message(out, 7, |out| {
                write_bytes(out, 1, comment.author.as_bytes());
                write_bytes(out, 2, comment.comment.as_bytes());
            });
        }
        write_bytes(out, 8, self.created_by.as_bytes());
        write_bytes(out, 9, self.comment.as_bytes());
        for (name, value) in &self.annotations {
            write_message(out, 10, |out| {
                write_set_bytes(out, 1, name.as_bytes());
                write_set_bytes(out, 2, value.as_bytes());
            });
        }
        for set in &self.matcher_sets {
            write_message(out, 11, |out| write_matchers(out, 1, set));
        }
        out.extend_from_slice(checked(&self.others, SILENCE_FIELDS));
    }

    fn read(mut reader: Reader<'a>) -> Result<Self, Problem> {
        let mut record = Self::default();
        let mut has_silence = false;
        while let Some(field) = reader.field()? {
            match field {
                (1, Value::Bytes(silence)) => {
                    has_silence = true;
                    record.read_silence(silence)?;
                }
                (2, Value::Bytes(time)) => record.expires_at = Some(read_time(time)?),
                _ => {}
            }
        }
        if has_silence { Ok(record) } else { Err(Problem::Incomplete) }
    }

    fn read_silence(&mut self, mut reader: Reader<'a>) -> Result<(), Problem> {
        let mut in_sets = 0;
        let mut rest = reader.as_bytes();
        while let Some(field) = reader.field()? {
            let raw = &rest[..rest.len() - reader.as_bytes().len()];
            rest = reader.as_bytes();
            match field {
                (1, Value::Bytes(id)) => self.id = id.as_text()?,
                (2, Value::Bytes(matcher)) => push(&mut self.matchers, read_matcher(matcher)?)?,
                (3, Value::Bytes(time)) => self.starts_at = Some(read_time(time)?),
                (4, Value::Bytes(time)) => self.ends_at = Some(read_time(time)?),
                (5, Value::Bytes(time)) => self.updated_at = Some(read_time(time)?),
                (7, Value::Bytes(comment)) => push(&mut self.comments, read_comment(comment)?)?,
                (8, Value::Bytes(text)) => self.created_by = text.as_text()?,
                (9, Value::Bytes(text)) => self.comment = text.as_text()?,
                (10, Value::Bytes(pair)) => push(&mut self.annotations, read_texts(pair)?)?,
                (11, Value::Bytes(mut set)) => {
                    let mut matchers = Vec::new();
                    while let Some(field) = set.field()? {
                        if let (1, Value::Bytes(matcher)) = field {
                            push(&mut matchers, read_matcher(matcher)?)?;
                        }
                    }
                    in_sets += matchers.len();
                    push(&mut self.matcher_sets, matchers)?;
                }
                (number, _) if number > SILENCE_FIELDS => self.others.extend_from_slice(raw),
                _ => {}
            }
            if in_sets > MESH_ITEMS_MAX {
                return Err(Problem::TooMany);
            }
        }
        Ok(())
    }
}

fn write_matchers(out: &mut Vec<u8>, field: u32, matchers: &[MatcherRecord<'_>]) {
    for MatcherRecord { kind, name, pattern } in matchers {
        write_message(out, field, |out| {
            write_number(out, 1, *kind as u64);
            write_bytes(out, 2, name.as_bytes());
            write_bytes(out, 3, pattern.as_bytes());
        });
    }
}

fn read_matcher<'a>(mut reader: Reader<'a>) -> Result<MatcherRecord<'a>, Problem> {
    let mut matcher = MatcherRecord { kind: MatcherKind::Equal, name: "", pattern: "" };
    while let Some(field) = reader.field()? {
        match field {
            (1, Value::Number(number)) => {
                matcher.kind = match number {
                    0 => MatcherKind::Equal,
                    1 => MatcherKind::Regexp,
                    2 => MatcherKind::NotEqual,
                    3 => MatcherKind::NotRegexp,
                    other => return Err(Problem::Matcher(other)),
                };
            }
            (2, Value::Bytes(text)) => matcher.name = text.as_text()?,
            (3, Value::Bytes(text)) => matcher.pattern = text.as_text()?,
            _ => {}
        }
    }
    Ok(matcher)
}

fn read_comment<'a>(reader: Reader<'a>) -> Result<CommentRecord<'a>, Problem> {
    let (author, comment) = read_texts(reader)?;
    Ok(CommentRecord { author, comment })
}

/// Reads the strings in fields 1 and 2.
fn read_texts<'a>(mut reader: Reader<'a>) -> Result<(&'a str, &'a str), Problem> {
    let mut texts = ("", "");
    while let Some(field) = reader.field()? {
        match field {
            (1, Value::Bytes(text)) => texts.0 = text.as_text()?,
            (2, Value::Bytes(text)) => texts.1 = text.as_text()?,
            _ => {}
        }
    }
    Ok(texts)
}

fn write_time(out: &mut Vec<u8>, field: u32, time: Option<Time>) {
    if let Some(Time { secs, nanos }) = time {
        write_message(out, field, |out| {
            write_number(out, 1, secs.cast_unsigned());
            write_number(out, 2, i64::from(nanos).cast_unsigned());
        });
    }
}

fn read_time(mut reader: Reader<'_>) -> Result<Time, Problem> {
    let mut time = Time::default();
    while let Some(field) = reader.field()? {
        match field {
            (1, Value::Number(secs)) => time.secs = secs.cast_signed(),
            (2, Value::Number(nanos)) => time.nanos = nanos as i32,
            _ => {}
        }
    }
    Ok(time)
}

fn push<T>(items: &mut Vec<T>, item: T) -> Result<(), Problem> {
    if items.len() == MESH_ITEMS_MAX {
        return Err(Problem::TooMany);
    }
    items.push(item);
    Ok(())
}

#[cfg(test)]
mod tests;
