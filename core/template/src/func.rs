//! The functions templates may call: their parameters and where they are implemented.

use crate::{
    arithmetic, builtin,
    call_error::CallError,
    compare,
    exec::Exec,
    funcs, humanize, strings,
    value::{IntType, StringsType, Val, Value},
};

/// A function's implementation. Its error is appended to `error calling name:`.
pub(super) type Call = fn(&mut Exec<'_>, &[Val]) -> Result<Val, CallError>;

/// A function's signature and body.
pub(super) struct Function {
    pub(super) name: &'static str,
    pub(super) params: &'static [Param],
    /// The type of the variadic parameters, if any.
    pub(super) rest: Option<Param>,
    pub(super) call: Call,
}

/// The type of a parameter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Param {
    /// `interface {}`
    Any,
    /// `reflect.Value`: any value, including a missing one
    Reflect,
    Str,
    Strings,
    Bytes,
    List,
    Time,
    Zone,
    Int(IntType),
}

impl Param {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Any => "interface {}",
            Self::Reflect => "reflect.Value",
            Self::Str => "string",
            Self::Strings => "[]string",
            Self::Bytes => "[]uint8",
            Self::List => "[]interface {}",
            Self::Time => "time.Time",
            Self::Zone => "*time.Location",
            Self::Int(IntType::Int) => "int",
            Self::Int(IntType::Int64) => "int64",
            Self::Int(IntType::Duration) => "time.Duration",
            Self::Int(_) => "uint8",
        }
    }

    /// Returns the nil of the type, if it has one.
    pub(super) fn nil(self) -> Option<Value> {
        match self {
            Self::Any | Self::Reflect => Some(Value::Nil),
            Self::Strings => Some(Value::Strings([].into(), StringsType::Plain)),
            Self::Bytes => Some(Value::Bytes([].into())),
            Self::List => Some(Value::list([].into())),
            // Methods that take a zone report a nil one themselves.
            Self::Zone => Some(Value::Nil),
            _ => None,
        }
    }

    /// Returns whether a value can be assigned to the type.
    pub(super) fn accepts(self, value: &Value) -> bool {
        match (self, value) {
            (Self::Any | Self::Reflect, _)
            | (Self::Str, Value::Str(_))
            | (Self::Strings, Value::Strings(..))
            | (Self::Bytes, Value::Bytes(_))
            | (Self::List, Value::List(..))
            | (Self::Time, Value::Time(_))
            | (Self::Zone, Value::Zone(_)) => true,
            (Self::Int(want), Value::Int(_, have)) => want == *have,
            _ => false,
        }
    }
}

const S: Param = Param::Str;
const A: Param = Param::Any;
const R: Param = Param::Reflect;

const fn fixed(name: &'static str, params: &'static [Param], call: Call) -> Function {
    Function { name, params, rest: None, call }
}

const fn open(name: &'static str, params: &'static [Param], rest: Param, call: Call) -> Function {
    Function { name, params, rest: Some(rest), call }
}

/// All functions, by name.
static FUNCTIONS: [Function; 61] = [
    open("add", &[A, A], A, arithmetic::add),
    fixed("addDuration", &[A, A], funcs::add_duration),
    open("and", &[R], R, builtin::short_circuit_stub),
    open("append", &[Param::List], A, funcs::append),
    fixed("base64decode", &[S], funcs::base64_decode),
    fixed("base64encode", &[S], funcs::base64_encode),
    open("call", &[R], R, builtin::call),
    fixed("contains", &[S, S], strings::contains),
    fixed("date", &[S, Param::Time], funcs::date),
    fixed("default", &[A, A], strings::default),
    open("dict", &[], A, funcs::dict),
    fixed("div", &[A, A], arithmetic::div),
    open("eq", &[R], R, compare::eq),
    fixed("ge", &[R, R], compare::ge),
    fixed("gt", &[R, R], compare::gt),
    fixed("hasPrefix", &[S, S], strings::has_prefix),
    open("html", &[], A, builtin::html),
    fixed("humanize", &[A], humanize::decimal),
    fixed("humanize1024", &[A], humanize::binary),
    fixed("humanizeDuration", &[A], humanize::duration),
    fixed("humanizePercentage", &[A], humanize::percentage),
    fixed("humanizeTimestamp", &[A], humanize::timestamp),
    open("index", &[R], R, builtin::index),
    fixed("join", &[S, R], funcs::join),
    open("js", &[], A, builtin::js),
    fixed("le", &[R, R], compare::le),
    fixed("len", &[R], builtin::len),
    open("list", &[], A, funcs::list),
    fixed("lt", &[R, R], compare::lt),
    fixed("markdownEscape", &[S], funcs::markdown_escape),
    fixed("match", &[S, S], funcs::is_match),
    fixed("mustToDate", &[S, S], funcs::must_to_date),
    fixed("ne", &[R, R], compare::ne),
    fixed("not", &[R], builtin::not),
    fixed("now", &[], funcs::now),
    open("or", &[R], R, builtin::short_circuit_stub),
    open("print", &[], A, builtin::print),
    open("printf", &[S], A, builtin::printf),
    open("println", &[], A, builtin::println),
    fixed("reReplaceAll", &[S, S, S], funcs::replace_all),
    fixed("routeLabels", &[S], funcs::route_labels),
    fixed("safeHtml", &[S], funcs::safe_html),
    fixed("safeUrl", &[S], funcs::safe_url),
    fixed("since", &[Param::Time], funcs::since),
    fixed("slackEscape", &[S], funcs::slack_escape),
    open("slice", &[R], R, builtin::slice),
    fixed("sortAlpha", &[A], strings::sort_alpha),
    fixed("split", &[S, S], strings::split),
    open("stringSlice", &[], S, funcs::string_slice),
    fixed("sub", &[A, A], arithmetic::sub),
    fixed("title", &[S], funcs::title),
    fixed("toDate", &[S, S], funcs::to_date),
    fixed("toJson", &[A], funcs::to_json),
    fixed("toLower", &[S], funcs::to_lower),
    fixed("toUpper", &[S], funcs::to_upper),
    fixed("trimSpace", &[S], funcs::trim_space),
    fixed("trunc", &[Param::Int(IntType::Int), S], strings::trunc),
    fixed("tz", &[S, Param::Time], funcs::tz),
    fixed("uniq", &[A], strings::uniq),
    fixed("urlUnescape", &[S], funcs::url_unescape),
    open("urlquery", &[], A, builtin::url_query),
];

/// Finds a function.
pub(super) fn lookup(name: &str) -> Option<&'static Function> {
    // The first byte or two decide, for which a call of `memcmp` would cost more.
    let found = FUNCTIONS.binary_search_by(|function| function.name.bytes().cmp(name.bytes()));
    found.ok().map(|i| &FUNCTIONS[i])
}

#[cfg(test)]
mod tests {
    use super::FUNCTIONS;

    #[test]
    fn the_table_is_sorted() {
        assert!(FUNCTIONS.is_sorted_by(|a, b| a.name < b.name));
    }
}
