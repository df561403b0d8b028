//! Templates as Alertmanager's users write them: Go's `text/template` and `html/template`, with
//! Alertmanager's functions and data.
//!
//! A [`Set`] holds named templates. A string is rendered against a set, and its own definitions
//! apply to that rendering only. The rules, messages and positions are Go's; in addition every run
//! has [`Limits`], because a template must not be able to stop the process.
//!
//! This crate is an internal part of `campana-core`, which has the stable API.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

mod alert_use;
mod arithmetic;
mod ast;
mod builtin;
mod call_error;
mod changes;
mod clock;
mod compare;
mod data;
mod defaults;
pub(crate) mod env;
mod error;
mod escaper;
pub(crate) mod exec;
mod float;
mod func;
mod funcs;
mod html;
mod humanize;
mod json;
mod layout;
mod lex;
mod links;
mod markdown;
mod memo;
mod method;
mod number;
mod page_note;
pub(crate) mod parse;
mod print;
mod quote;
pub(crate) mod set;
mod short_link;
pub(crate) mod static_check;
mod strings;
mod structure;
mod subject;
mod symbols;
#[cfg(test)]
mod tests;
mod truncate;
mod value;

#[doc(hidden)]
pub use self::alert_use::AlertUse;
#[doc(hidden)]
pub use self::symbols::{Symbol, symbols};
#[doc(hidden)]
pub use self::{
    changes::{Changes, Duty, PageRequest},
    links::unquote_meta,
    markdown::escape_markdown,
    short_link::{LinkStamp, ShortLink},
    subject::{is_object_label, object_label, subject_of, subjects_of},
};
pub use self::{
    clock::{Time, Zone},
    env::{Env, Limits, RouteLabel},
    error::{ExecError, ParseError},
    float::format_float,
    json::number as json_number,
    set::Set,
    structure::Retype,
    truncate::{truncate_bytes, truncate_chars},
    value::{Alert, Data, Depth, IntType, Kv, Pair, Safe, StringsType, Text, Value},
};
pub use campana_base::url::escape_query;
