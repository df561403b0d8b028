//! The errors of template functions and methods, with the messages of Go and Alertmanager.

use alloc::{boxed::Box, string::String};

use campana_base::time::duration::DurationError;
use campana_labels::regex::RegexError;

use crate::{
    clock::ZoneError,
    error::ExecError,
    json::JsonError,
    layout::{TimeParseError, YearError},
    number::FloatError,
    print::shown,
    quote::quote,
    value::Value,
};

/// The name of a Go type.
type TypeName = &'static str;

/// Why a function or method failed. The message is appended to `error calling name:`.
#[derive(Debug, thiserror::Error)]
pub(super) enum CallError {
    // Go's built-in functions.
    #[error("call of nil")]
    CallOfNil,
    #[error("non-function {} of type {}", shown(.0), .0.type_name())]
    NotAFunction(Box<Value>),
    #[error("len of nil pointer")]
    LenOfNilPointer,
    #[error("reflect: call of reflect.Value.Type on zero Value")]
    LenOfZeroValue,
    #[error("len of type {0}")]
    LenOfType(TypeName),
    #[error("index of untyped nil")]
    IndexOfUntypedNil,
    #[error("index of nil pointer")]
    IndexOfNilPointer,
    #[error("can't index item of type {0}")]
    IndexOfType(TypeName),
    #[error("index out of range: {0}")]
    IndexOutOfRange(i64),
    #[error("reflect: string index out of range")]
    IndexAtStringEnd,
    #[error("reflect: slice index out of range")]
    IndexAtSliceEnd,
    #[error("cannot index slice/array with nil")]
    NilIndex,
    #[error("cannot index slice/array with type {0}")]
    IndexType(TypeName),
    #[error("value is nil; should be of type string")]
    NilKey,
    #[error("value has type {0}; should be string")]
    KeyType(TypeName),
    #[error("slice of untyped nil")]
    SliceOfUntypedNil,
    #[error("can't slice item of type {0}")]
    SliceOfType(TypeName),
    #[error("too many slice indexes: {0}")]
    TooManySliceIndexes(usize),
    #[error("cannot 3-index slice a string")]
    ThreeIndexString,
    #[error("invalid slice index: {0} > {1}")]
    SliceIndexOrder(usize, usize),

    // Comparisons.
    #[error("missing argument for comparison")]
    MissingOperand,
    #[error("invalid type for comparison")]
    Unordered,
    #[error("incompatible types for comparison: {0} and {1}")]
    IncompatibleTypes(TypeName, TypeName),
    #[error("non-comparable type {}: {}", shown(.0), .0.type_name())]
    NonComparable(Box<Value>),
    #[error(
        "non-comparable types {}: {}, {}: {}", shown(.0), .0.type_name(), .1.type_name(), shown(.1)
    )]
    NonComparablePair(Box<Value>, Box<Value>),

    // Alertmanager's functions.
    #[error("join expects a slice or array, got {0}")]
    JoinType(TypeName),
    #[error("invalid URL escape {}", quote(.0))]
    UrlEscape(String),
    #[error("addDuration expects a time and a duration such as -30m")]
    AddDurationWithoutTime,
    #[error("addDuration expects a duration such as -30m, got {0}")]
    AddDurationType(TypeName),
    #[error("illegal base64 data at input byte {0}")]
    Base64(usize),
    #[error("dict requires an even number of arguments")]
    DictArgumentCount,
    #[error("dict keys must be strings")]
    DictKeyType,
    #[error("can't convert {0} to float")]
    NotAFloat(TypeName),
    /// The error of the caller's [`RouteLabel`](crate::RouteLabel) resolver.
    #[error("{0}")]
    RouteLabel(String),
    #[error(transparent)]
    Duration(#[from] DurationError),
    #[error(transparent)]
    Float(#[from] FloatError),
    #[error(transparent)]
    Json(#[from] JsonError),
    #[error(transparent)]
    Regex(#[from] RegexError),

    // campana's functions.
    #[error("division by zero")]
    DivisionByZero,
    #[error("expected a list, got {0}")]
    NotAList(TypeName),
    #[error("the timestamp is out of range; it must be in seconds since 1970")]
    TimestampRange,

    // Times.
    #[error("time: missing Location in call to Time.In")]
    MissingLocation,
    #[error(transparent)]
    TimeParse(#[from] Box<TimeParseError>),
    #[error(transparent)]
    Year(#[from] YearError),
    #[error(transparent)]
    Zone(#[from] ZoneError),

    // Limits.
    #[error("result too large")]
    TooLarge,
    #[error(transparent)]
    Limit(#[from] ExecError),
}
