//! Label sets, the matchers that select them, and the parsers of both.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

#[doc(hidden)]
pub mod alert;
mod find;
pub mod index;
pub mod job_output;
mod lookalike;
pub mod matcher;
#[doc(hidden)]
pub mod nflog;
pub mod parse;
pub mod quote;
pub mod regex;
pub mod set;
mod severity;
mod shared;
mod split;

#[doc(hidden)]
pub use self::shared::share;
pub use self::{
    find::contains_ignore_case,
    lookalike::lookalike,
    matcher::{Matcher, Matchers, Op},
    regex::Regex,
    set::{Labels, LabelsBuilder, PairsIter},
    severity::Severity,
    shared::deserialize_shared_str,
    split::split_labels,
};

/// How label names and matchers are parsed (`--enable-feature=classic-mode`, `utf8-strict-mode`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Mode {
    /// Names follow `[a-zA-Z_][a-zA-Z0-9_]*`; only the classic matcher parser runs.
    Classic,
    /// Names are any UTF-8; both parsers run, and the classic one wins a disagreement.
    #[default]
    Fallback,
    /// Names are any UTF-8; only the UTF-8 parser runs.
    Utf8,
}

impl Mode {
    /// Returns whether `name` is a valid label name in this mode.
    pub fn allows_name(self, name: &str) -> bool {
        match self {
            Self::Classic => is_classic_name(name),
            Self::Fallback | Self::Utf8 => !name.is_empty(),
        }
    }
}

/// Returns whether `name` follows `[a-zA-Z_][a-zA-Z0-9_]*`.
pub fn is_classic_name(name: &str) -> bool {
    let mut bytes = name.bytes();
    bytes.next().is_some_and(|b| b.is_ascii_alphabetic() || b == b'_')
        && bytes.all(|b| b.is_ascii_alphanumeric() || b == b'_')
}
