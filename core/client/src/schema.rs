//! Declarative settings: one field list defines a struct, its defaults, and how it is read from and
//! printed as YAML.
//!
//! A [`Field`] is decoded in place over its default, as Go's YAML library fills structs: null
//! clears a struct field. The macro `schema!` implements `Field` for such structs, so that they
//! nest. The macro `keys!` declares the keys of a section that has a reader of its own. Both
//! describe their keys as a [`Section`], from which the reference and the JSON Schemas are made.

mod any;
mod describe;
mod field;
mod keys;
mod span;
mod structure;
pub mod url;

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::{cell::RefCell, fmt};

pub use self::{
    any::{Any, NotFinite, retype},
    describe::{DeclaredKey, Fallback, Section},
    field::Field,
    span::{GoDuration, GoDurationString, PromDuration, read_duration},
    url::{Smarthost, Url},
};
#[doc(hidden)]
pub use self::{
    describe::{Describe, type_names},
    keys::{concat_names, keys},
    structure::schema,
};

use campana_labels::Mode;
use campana_yaml::{Cursor, Problem, ProblemKind};

/// The context for decoding a document.
pub struct Context<'a> {
    /// How label names and matchers are parsed.
    pub mode: Mode,
    /// The base directory of relative paths.
    pub directory: &'a str,
    warnings: RefCell<Vec<(Warning, Harm)>>,
}

/// What follows if a warning is ignored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Harm {
    /// The setting is suspicious.
    Unclear,
    /// Notifications can be missed. `check-config --strict` fails.
    MissesNotifications,
    /// One of campana's own settings is certain to lose notifications. `check-config` fails,
    /// although a server loads the file.
    FailsCheck,
}

impl<'a> Context<'a> {
    /// Creates a context without warnings.
    pub const fn new(mode: Mode, directory: &'a str) -> Self {
        Self { mode, directory, warnings: RefCell::new(Vec::new()) }
    }

    /// Returns the warnings that have at least some harm, in the order in which they were found.
    pub fn warnings(&self, least: Harm) -> Vec<Warning> {
        let all = self.warnings.borrow();
        all.iter().filter(|(_, harm)| *harm >= least).map(|(warning, _)| warning.clone()).collect()
    }

    /// Records a warning with its harm.
    pub fn record(&self, problem: Problem, harm: Harm) {
        self.warnings.borrow_mut().push((Warning(problem), harm));
    }

    /// Records a warning.
    pub fn warn(&self, at: &Cursor<'_>, text: impl Into<String>) {
        self.record(at.problem(text), Harm::Unclear);
    }

    /// Records a warning about a value that Alertmanager cannot use. A rollback check lists it.
    pub fn warn_incompatible(&self, at: &Cursor<'_>, text: impl Into<String>) {
        self.record(Problem { kind: ProblemKind::Incompatible, ..at.problem(text) }, Harm::Unclear);
    }

    /// Records a warning about a setting that causes missed notifications.
    pub fn warn_missed_notifications(&self, at: &Cursor<'_>, text: impl Into<String>) {
        self.record(at.problem(text), Harm::MissesNotifications);
    }

    /// Records a warning for which `check-config` fails.
    pub fn fail_check(&self, at: &Cursor<'_>, text: impl Into<String>) {
        self.record(at.problem(text), Harm::FailsCheck);
    }

    /// Resolves a path relative to the configuration's directory.
    pub fn join(&self, path: &str) -> String {
        join(self.directory, path)
    }
}

/// A suspicious but valid setting; displays as `LINE:COLUMN: path: text`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Warning(pub Problem);

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Joins a relative path to a directory and removes `.`, `..` and doubled slashes, without
/// accessing the file system. Absolute and empty paths are unchanged.
pub fn join(directory: &str, path: &str) -> String {
    if path.is_empty() || path.starts_with('/') || directory.is_empty() {
        return path.to_string();
    }
    let full = format!("{directory}/{path}");
    let rooted = full.starts_with('/');
    let mut parts: Vec<&str> = Vec::new();
    for part in full.split('/') {
        match part {
            "" | "." => {}
            ".." if parts.last().is_some_and(|last| *last != "..") => drop(parts.pop()),
            ".." if rooted => {}
            part => parts.push(part),
        }
    }
    match (rooted, parts.join("/")) {
        (true, path) => format!("/{path}"),
        (false, path) if path.is_empty() => String::from("."),
        (false, path) => path,
    }
}
