//! An event in the shape of a log line.

use alloc::{string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use super::kinds::{Level, Part, Signal, SilenceChange};
use crate::time::Timestamp;

/// A log line before it is written.
#[derive(Clone, Debug, PartialEq)]
pub struct Record<'a> {
    /// The time of the event.
    pub wall: Timestamp,
    /// The severity.
    pub level: Level,
    /// The source: the file and name of the event.
    pub source: &'static str,
    /// The message.
    pub msg: &'static str,
    /// The other fields, in output order.
    pub fields: Vec<(&'static str, Value<'a>)>,
}

/// The value of a field.
#[derive(Clone, Debug, PartialEq)]
pub enum Value<'a> {
    /// A string.
    Text(&'a str),
    /// An unsigned integer.
    Count(u64),
    /// A boolean.
    Flag(bool),
    /// A duration, formatted as in Go.
    Span(Duration),
    /// A point in time, shown with whole seconds.
    Time(Timestamp),
    /// A list of strings.
    List(&'a [Arc<str>]),
    /// Not shown, because the message or the component already contains it.
    Hidden,
}

/// A type that can be a field of an event.
pub(super) trait Field {
    fn value(&self) -> Value<'_>;
}

macro_rules! fields {
    ($($ty:ty: $this:ident => $value:expr;)*) => {$(
        impl Field for $ty {
            fn value(&self) -> Value<'_> {
                let $this = self;
                $value
            }
        }
    )*};
}

fields! {
    String: text => Value::Text(text);
    Arc<str>: text => Value::Text(text);
    u64: n => Value::Count(*n);
    u32: n => Value::Count(u64::from(*n));
    u16: n => Value::Count(u64::from(*n));
    bool: b => Value::Flag(*b);
    Duration: span => Value::Span(*span);
    Timestamp: at => Value::Time(*at);
    Vec<Arc<str>>: list => Value::List(list);
    Part: _part => Value::Hidden;
    Signal: _signal => Value::Hidden;
    SilenceChange: _change => Value::Hidden;
}

impl<'a> Record<'a> {
    pub(super) fn push(&mut self, key: &'static str, value: Value<'a>) {
        if value != Value::Hidden {
            self.fields.push((key, value));
        }
    }
}
