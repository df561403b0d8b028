//! Decoding of typed values from a YAML tree.
//!
//! Unknown keys, duplicate keys and type errors are collected over the whole document and reported
//! together. A validation error ([`Cursor::fail`]) stops decoding immediately and is reported
//! alone, as in Alertmanager.

use alloc::{
    boxed::Box,
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::{cell::RefCell, fmt, ops::ControlFlow};

use crate::{
    node::{Node, Value},
    scalar::Resolved,
};

/// An error or warning with its location.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The line, from 1.
    pub line: u32,
    /// The column, from 1.
    pub column: u32,
    /// The path of the field, such as `receivers[0].webhook_configs[1].url`; may be empty.
    pub path: String,
    /// The message: the cause and how to fix it.
    pub text: String,
    /// The kind, for code that would otherwise have to read the message.
    pub kind: ProblemKind,
}

/// The kinds of [`Problem`] that callers treat differently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ProblemKind {
    /// The text is not valid YAML.
    Syntax,
    /// A map with fixed keys has another key, at the problem's line and column.
    UnknownKey,
    /// campana accepts the value, and Alertmanager cannot use it.
    Incompatible,
    /// The problem is in another file. The message begins with that file, line and column.
    InOtherFile,
    /// Any other problem.
    Other,
}

impl Problem {
    /// Creates a problem of the kind [`Other`](ProblemKind::Other).
    pub const fn new(line: u32, column: u32, path: String, text: String) -> Self {
        Self { line, column, path, text, kind: ProblemKind::Other }
    }

    /// Creates a syntax error.
    pub fn syntax(line: u32, column: u32, cause: impl fmt::Display) -> Self {
        let text = format!("yaml: {cause}");
        Self { line, column, path: String::new(), text, kind: ProblemKind::Syntax }
    }
}

/// `LINE:COLUMN: path: text`
impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: ", self.line, self.column)?;
        if !self.path.is_empty() {
            write!(f, "{}: ", self.path)?;
        }
        f.write_str(&self.text)
    }
}

/// An enum of the keys of a map with fixed keys.
pub trait SectionKey: Sized {
    /// The names of all keys, in the order in which an error lists them.
    const NAMES: &[&str];

    /// Returns the key with this name.
    fn parse(name: &str) -> Option<Self>;
}

/// A validation error, which stops decoding and is reported alone.
#[derive(Debug)]
pub struct Abort(pub Box<Problem>);

/// The errors collected so far.
pub type Log = RefCell<Vec<Problem>>;

/// A cursor in the document: a node, its path, and the log that collects errors.
#[derive(Clone)]
pub struct Cursor<'a> {
    /// The value.
    pub node: &'a Node,
    path: Arc<str>,
    field: &'a str,
    /// The key, for values in a map.
    key: Option<&'a Node>,
    log: &'a Log,
}

/// An owned source location that outlives decoding, for checks across sections.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SourceLocation {
    /// The line, from 1.
    pub line: u32,
    /// The column, from 1.
    pub column: u32,
    /// The path of the enclosing map.
    pub path: Arc<str>,
}

impl SourceLocation {
    /// Creates an error for a field of the map at this location; an empty name means the map
    /// itself.
    pub fn problem(&self, field: &str, text: impl Into<String>) -> Problem {
        let path = join(&self.path, field);
        Problem::new(self.line, self.column, path, text.into())
    }
}

fn join(path: &str, field: &str) -> String {
    match (path, field) {
        ("", field) => field.to_string(),
        (path, "") => path.to_string(),
        (path, field) => format!("{path}.{field}"),
    }
}

impl<'a> Cursor<'a> {
    /// Starts at the root of a document.
    pub fn root(node: &'a Node, log: &'a Log) -> Self {
        Self { node, path: Arc::from(""), field: "", key: None, log }
    }

    /// Returns the path of the value.
    pub fn path(&self) -> String {
        join(&self.path, self.field)
    }

    /// Returns the line and column to report. A list or map uses its key's, since it may begin far
    /// below.
    fn location(&self) -> (u32, u32) {
        let node = match (&self.node.value, self.key) {
            (Value::List(_) | Value::Map(_), Some(key)) => key,
            _ => self.node,
        };
        (node.line, node.column)
    }

    /// Returns the location of the value, with its own path.
    pub fn source_location(&self) -> SourceLocation {
        let (line, column) = self.location();
        SourceLocation { line, column, path: Arc::from(self.path()) }
    }

    /// Creates an error for this value.
    pub fn problem(&self, text: impl Into<String>) -> Problem {
        let (line, column) = self.location();
        Problem::new(line, column, self.path(), text.into())
    }

    /// Creates a validation error for this value, which stops decoding.
    pub fn fail(&self, text: impl Into<String>) -> Abort {
        Abort(Box::new(self.problem(text)))
    }

    /// Collects an error for this value, and lets decoding continue.
    pub fn note(&self, text: impl Into<String>) {
        self.log.borrow_mut().push(self.problem(text));
    }

    /// Returns the number of errors collected so far.
    pub fn complaints(&self) -> usize {
        self.log.borrow().len()
    }

    fn mistyped(&self, wanted: &str, hint: &str) {
        let found = match &self.node.value {
            Value::Map(_) => String::from("!!map"),
            Value::List(_) => String::from("!!seq"),
            Value::Scalar(scalar) if self.may_be_secret(&scalar.text, wanted) => {
                scalar.resolve().tag().to_string()
            }
            Value::Scalar(scalar) => {
                let text = &scalar.text;
                let shown = match text.char_indices().nth(10) {
                    Some(_) => {
                        let end = text.char_indices().nth(7).map_or(text.len(), |(at, _)| at);
                        format!("{}...", &text[..end])
                    }
                    None => text.to_string(),
                };
                format!("{} `{shown}`", scalar.resolve().tag())
            }
        };
        self.note(format!("cannot unmarshal {found} into {wanted}; {hint}"));
    }

    /// Returns whether a scalar in place of a map or a list may be a secret: one of a client's
    /// credentials or headers, or a key that is joined with its value.
    fn may_be_secret(&self, text: &str, wanted: &str) -> bool {
        let path = self.path();
        let has_secrets = ["http_config", "headers", "oauth2", "sigv4", "users"];
        matches!(wanted, "a map" | "a list")
            && (has_secrets.iter().any(|key| path.contains(key))
                || wanted == "a map" && text.contains([':', '=', ' ']))
    }

    fn value(&self, key: &'a Node, node: &'a Node, path: &Arc<str>) -> Self {
        let field = key.text().unwrap_or_default();
        Self { node, path: path.clone(), field, key: Some(key), log: self.log }
    }

    /// Visits the entries of a map with fixed keys, including null values. Null counts as an empty
    /// map. Any other non-map value, unknown keys and duplicate keys are collected as errors.
    ///
    /// # Errors
    /// The first error that `visit` returns.
    pub fn fields(
        &self,
        keys: &[&str],
        mut visit: impl FnMut(&str, Self) -> Result<(), Abort>,
    ) -> Result<(), Abort> {
        if self.node.is_null() {
            return Ok(());
        }
        let Value::Map(entries) = &self.node.value else {
            self.mistyped("a map", "write `key: value` lines, indented");
            return Ok(());
        };
        let path: Arc<str> = Arc::from(self.path());
        let mut seen: BTreeMap<&str, u32> = BTreeMap::new();
        for (i, (key, value)) in entries.iter().enumerate() {
            let name = key.text().unwrap_or_default();
            let of_key =
                Self { node: key, path: path.clone(), field: "", key: None, log: self.log };
            let is_merged = is_replaced(key, &entries[i + 1..]);
            if key.is_overridden(&entries[i + 1..]) {
                continue;
            }
            if !keys.contains(&name) {
                let text = unknown_key(name, keys, value.is_null() && !path.is_empty());
                let problem = Problem { kind: ProblemKind::UnknownKey, ..of_key.problem(text) };
                self.log.borrow_mut().push(problem);
                continue;
            }
            if is_merged {
                // An overridden entry does not count as a duplicate.
            } else if let Some(first) = seen.insert(name, key.line) {
                of_key.note(format!(
                    "field {name} already set; it is on line {first} as well, keep one of them"
                ));
                continue;
            }
            visit(name, self.value(key, value, &path))?;
        }
        Ok(())
    }

    /// As [`fields`](Self::fields), with the keys as an enum.
    ///
    /// # Errors
    /// The first error that `visit` returns.
    pub fn section<K: SectionKey>(
        &self,
        mut visit: impl FnMut(K, Self) -> Result<(), Abort>,
    ) -> Result<(), Abort> {
        self.fields(K::NAMES, |name, at| {
            visit(K::parse(name).expect("only the listed names are visited"), at)
        })
    }

    /// Visits the entries of a map with arbitrary keys; duplicate keys are collected as errors.
    ///
    /// # Errors
    /// The first error that `visit` returns.
    pub fn entries(
        &self,
        mut visit: impl FnMut(&'a str, Self) -> Result<(), Abort>,
    ) -> Result<(), Abort> {
        if self.node.is_null() {
            return Ok(());
        }
        let Value::Map(entries) = &self.node.value else {
            self.mistyped("a map", "write `key: value` lines, indented");
            return Ok(());
        };
        let path: Arc<str> = Arc::from(self.path());
        let mut seen: BTreeMap<&str, u32> = BTreeMap::new();
        for (key, value) in entries {
            let name = key.text().unwrap_or_default();
            if let Some(first) = seen.insert(name, key.line) {
                let of_key =
                    Self { node: key, path: path.clone(), field: "", key: None, log: self.log };
                of_key.note(format!(
                    "key {name:?} already set in map; it is on line {first} as well, keep one"
                ));
                continue;
            }
            visit(name, self.value(key, value, &path))?;
        }
        Ok(())
    }

    /// Visits the elements of a list, and returns whether the value is a list. Null is skipped; any
    /// other non-list value is collected as a type error.
    ///
    /// # Errors
    /// The first error that `visit` returns.
    pub fn items(
        &self,
        mut visit: impl FnMut(usize, Self) -> Result<(), Abort>,
    ) -> Result<bool, Abort> {
        if self.node.is_null() {
            return Ok(false);
        }
        let Value::List(items) = &self.node.value else {
            self.mistyped("a list", "write `- ` before each element, or `[a, b]`");
            return Ok(false);
        };
        let path = self.path();
        for (index, node) in items.iter().enumerate() {
            let path = Arc::from(format!("{path}[{index}]"));
            visit(index, Self { node, path, field: "", key: None, log: self.log })?;
        }
        Ok(true)
    }

    /// Reads any scalar as a string, as written. Returns `None` if it is unset and after a
    /// collected type error; an unquoted `Null` is the empty string.
    pub fn text(&self) -> Option<&'a str> {
        if self.node.is_null() {
            return (!self.node.is_unset()).then_some("");
        }
        let text = self.node.text();
        if text.is_none() {
            self.mistyped("string", "write a single value here");
        }
        text
    }

    /// Reads a list of strings, null elements as empty; `None` for null and after a type error.
    pub fn texts(&self) -> Option<Vec<Self>> {
        let mut list = Vec::new();
        let done = self.items(|_, item| {
            if item.node.is_null() || item.text().is_some() {
                list.push(item);
            }
            Ok(())
        });
        matches!(done, Ok(true)).then_some(list)
    }

    /// Reads a boolean; `None` for null and after a collected type error.
    pub fn boolean(&self) -> Option<bool> {
        match self.resolved() {
            ControlFlow::Continue(Resolved::Bool(value)) => Some(value),
            ControlFlow::Continue(Resolved::Null) => None,
            _ => {
                self.mistyped("bool", "write true or false, without quotes");
                None
            }
        }
    }

    /// Reads a non-negative integer; `None` for null and after a collected type error.
    pub fn unsigned(&self) -> Option<u64> {
        let value = match self.resolved() {
            ControlFlow::Continue(Resolved::Null) => return None,
            ControlFlow::Continue(Resolved::Int(value)) => u64::try_from(value).ok(),
            ControlFlow::Continue(Resolved::Float(value)) => {
                // As Alertmanager reads them: 1e3 is 1000, 2.5 is 2.
                (value > -1.0 && value < 18_446_744_073_709_551_616.0).then_some(value as u64)
            }
            _ => None,
        };
        if value.is_none() {
            self.mistyped("uint64", "write a non-negative integer, without quotes");
        }
        value
    }

    /// Returns the resolved value of a scalar, or `Break` for a list or map.
    pub fn resolved(&self) -> ControlFlow<(), Resolved> {
        match &self.node.value {
            Value::Scalar(scalar) => ControlFlow::Continue(scalar.resolve()),
            _ => ControlFlow::Break(()),
        }
    }

    /// Collects a type error for this value.
    pub fn wrong_type(&self, wanted: &str, hint: &str) {
        self.mistyped(wanted, hint);
    }
}

impl Node {
    /// Returns whether this key of a map with fixed keys has no effect, given the entries after it.
    pub fn is_overridden(&self, later: &[(Self, Self)]) -> bool {
        let name = self.text().unwrap_or_default();
        // Merged matchers accumulate instead of being replaced.
        is_replaced(self, later)
            && !["match", "match_re", "matchers"].iter().any(|end| name.ends_with(end))
    }
}

/// Returns whether a later entry overrides `key` because one of the two was merged in. This applies
/// only to maps with fixed keys; in other maps every duplicate key is an error.
fn is_replaced(key: &Node, later: &[(Node, Node)]) -> bool {
    later.iter().any(|(next, _)| (key.is_merged || next.is_merged) && key.text() == next.text())
}

/// Describes an unknown key without quoting what may be a secret. In `{token:abc}` the value is a
/// part of the key, and in `{token: a,bc}` its end is a key of its own, which `lacks_value`.
fn unknown_key(name: &str, keys: &[&str], lacks_value: bool) -> String {
    let word_end = name.find(|c: char| c.is_ascii() && !c.is_alphanumeric() && !"_-".contains(c));
    let (word, rest) = name.split_at(word_end.unwrap_or(name.len()));
    match (closest(word, keys), rest.is_empty()) {
        (Some(key), false) => {
            format!("field {word}... not found; write `{key}: ` before the value")
        }
        (Some(_), true) => format!("field {name} not found; {}", hint(name, keys)),
        (None, true) if !lacks_value => format!("field {name} not found; {}", hint(name, keys)),
        (None, _) => format!(
            "field not found; its name is not shown, because it may be a part of a value that \
             needs quotes; valid keys: {}",
            keys.join(", ")
        ),
    }
}

/// Returns a hint for an unknown key: the closest valid key, or the list of all.
fn hint(name: &str, keys: &[&str]) -> String {
    match closest(name, keys) {
        Some(key) => format!("did you mean {key}?"),
        None => format!("valid keys: {}", keys.join(", ")),
    }
}

/// Returns the word of which `name` is a likely typo. `teams` is not one of `tags`.
pub fn closest<'a>(name: &str, words: &[&'a str]) -> Option<&'a str> {
    let (steps, word) = words.iter().map(|it| (distance(name, it), *it)).min()?;
    (steps <= 2 && steps * 3 <= name.chars().count()).then_some(word)
}

/// Returns the Levenshtein distance between two words, capped at 9.
pub fn distance(a: &str, b: &str) -> usize {
    if a.len().abs_diff(b.len()) > 8 {
        return 9;
    }
    let b: Vec<char> = b.chars().collect();
    let mut row: Vec<usize> = (0..=b.len()).collect();
    for (i, x) in a.chars().enumerate() {
        let mut corner = row[0];
        row[0] = i + 1;
        for (j, y) in b.iter().enumerate() {
            let swap = corner + usize::from(x != *y);
            corner = row[j + 1];
            row[j + 1] = swap.min(row[j] + 1).min(row[j + 1] + 1);
        }
    }
    row[b.len()].min(9)
}
