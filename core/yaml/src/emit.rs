//! YAML output in the style of `gopkg.in/yaml.v2`, so that a printed configuration equals
//! Alertmanager's byte for byte.

use alloc::{
    borrow::ToOwned as _, boxed::Box, collections::BTreeMap, format, string::String, vec::Vec,
};
use core::{cmp::Ordering, fmt::Write as _, ops::Range};

use crate::scalar::{Resolved, is_base60, resolve};

/// The column after which a string with spaces is folded onto the next line.
const WIDTH: usize = 80;
/// The longest key that is written as `key: value`.
const KEY_MAX: usize = 128;

/// A value to write.
#[derive(Clone, Debug, PartialEq)]
pub enum Out {
    /// Written verbatim: a number, a boolean or `null`.
    Bare(String),
    /// A string, quoted if it would be read as another type.
    Text(String),
    /// A string that forces flow style on a list or map that follows it in the same list: a quirk
    /// of Alertmanager's YAML library.
    TextBeforeFlow(String),
    /// A block list, one element per line.
    List(Vec<Self>),
    /// A flow list: `[a, b]`.
    Flow(Vec<Self>),
    /// A block map, one entry per line, in the given order.
    Map(Vec<(Key, Self)>),
}

impl From<&crate::Node> for Out {
    /// Converts a parsed node back into a value to write.
    fn from(node: &crate::Node) -> Self {
        use crate::{Form, Value};
        match &node.value {
            Value::Map(entries) => {
                let key = |key: &crate::Node| Key::text(key.text().unwrap_or_default());
                Self::Map(entries.iter().map(|(name, value)| (key(name), value.into())).collect())
            }
            Value::List(items) => Self::List(items.iter().map(Self::from).collect()),
            Value::Scalar(scalar) if scalar.form == Form::Text => Self::text(&scalar.text),
            Value::Scalar(scalar) if scalar.text.is_empty() => Self::Bare("null".into()),
            Value::Scalar(scalar) => Self::Bare((*scalar.text).into()),
        }
    }
}

/// A key of a map to write.
#[derive(Clone, Debug, PartialEq)]
pub struct Key {
    text: Box<str>,
    /// Whether the key is written verbatim because it is not a string.
    is_bare: bool,
}

impl Key {
    /// Creates a string key.
    pub fn text(text: &str) -> Self {
        Self { text: Box::from(text), is_bare: false }
    }

    /// Returns the key's text.
    pub const fn as_str(&self) -> &str {
        &self.text
    }

    /// Creates a key that is a number, a boolean or `null`.
    pub fn bare(text: &str) -> Self {
        Self { text: Box::from(text), is_bare: true }
    }
}

impl From<&str> for Key {
    fn from(text: &str) -> Self {
        Self::text(text)
    }
}

impl Out {
    /// Creates a string.
    pub fn text(text: &str) -> Self {
        Self::Text(text.to_owned())
    }

    /// Creates a boolean.
    pub fn boolean(value: bool) -> Self {
        Self::Bare(format!("{value}"))
    }

    /// Creates a list of strings.
    pub fn texts<T: AsRef<str>>(texts: impl IntoIterator<Item = T>) -> Self {
        Self::List(texts.into_iter().map(|text| Self::text(text.as_ref())).collect())
    }

    /// Creates a map whose keys are sorted as the Go library sorts them.
    pub fn sorted<K: AsRef<str>>(entries: impl IntoIterator<Item = (K, Self)>) -> Self {
        let mut entries: Vec<(Key, Self)> =
            entries.into_iter().map(|(key, out)| (Key::text(key.as_ref()), out)).collect();
        entries.sort_by(|(a, _), (b, _)| key_order(&a.text, &b.text));
        Self::Map(entries)
    }

    /// Writes the value as a document.
    pub fn emit(&self) -> String {
        let mut writer =
            Writer { out: String::new(), column: 0, flow_next: false, templates: BTreeMap::new() };
        writer.document(self);
        writer.out
    }
}

/// A map under construction, for entries that may be left out.
#[derive(Debug, Default)]
pub struct Fields(Vec<(Key, Out)>);

impl Fields {
    /// Adds an entry.
    pub fn put(&mut self, key: &str, value: Out) -> &mut Self {
        self.0.push((Key::text(key), value));
        self
    }

    /// Adds a string unless it is empty or missing.
    pub fn text(&mut self, key: &str, text: Option<&str>) -> &mut Self {
        if let Some(text) = text.filter(|text| !text.is_empty()) {
            self.put(key, Out::text(text));
        }
        self
    }

    /// Adds a list of strings unless it is empty.
    pub fn texts<T: AsRef<str>>(&mut self, key: &str, texts: &[T]) -> &mut Self {
        if !texts.is_empty() {
            self.put(key, Out::texts(texts));
        }
        self
    }

    /// Returns the map.
    pub fn done(self) -> Out {
        Out::Map(self.0)
    }
}

/// Compares map keys as the Go library does: letters after everything else, digit runs by numeric
/// value, and the rest by code point.
fn key_order(a: &str, b: &str) -> Ordering {
    let (a, b): (Vec<char>, Vec<char>) = (a.chars().collect(), b.chars().collect());
    let number = |text: &[char], from: usize, start: u64| {
        let digits = text[from..].iter().take_while(|c| c.is_ascii_digit());
        digits.fold((start, from), |(n, end), c| {
            (n.wrapping_mul(10).wrapping_add(u64::from(*c as u32 - '0' as u32)), end + 1)
        })
    };
    for i in 0..a.len().min(b.len()) {
        if a[i] == b[i] {
            continue;
        }
        match (a[i].is_alphabetic(), b[i].is_alphabetic()) {
            (true, true) => return a[i].cmp(&b[i]),
            (true, false) => return Ordering::Greater,
            (false, true) => return Ordering::Less,
            (false, false) => {}
        }
        let mut start = 0;
        if a[i] == '0' || b[i] == '0' {
            // A zero inside a number is an ordinary digit, not a leading zero.
            let digits = a[..i].iter().rev().take_while(|c| c.is_ascii_digit());
            start = u64::from(digits.into_iter().any(|c| *c != '0'));
        }
        let ((an, ai), (bn, bi)) = (number(&a, i, start), number(&b, i, start));
        return an.cmp(&bn).then(ai.cmp(&bi)).then(a[i].cmp(&b[i]));
    }
    a.len().cmp(&b.len())
}

#[derive(Clone, Copy, PartialEq)]
enum Style {
    Plain,
    Single,
    Double,
    Literal,
}

/// The scalar styles that can represent a string.
struct AllowedStyles {
    plain_in_flow: bool,
    plain_in_block: bool,
    single: bool,
    literal: bool,
}

struct Writer<'a> {
    out: String,
    column: usize,
    /// Whether the next list or map uses flow style.
    flow_next: bool,
    /// Where each template was written, by its first column and its indentation, with its last
    /// column. Every receiver repeats the default templates.
    templates: BTreeMap<(usize, usize, &'a str), (Range<usize>, usize)>,
}

impl<'a> Writer<'a> {
    fn document(&mut self, value: &'a Out) {
        match value {
            Out::Map(entries) if !entries.is_empty() => self.map(entries, 0, false),
            Out::List(items) if !items.is_empty() => self.list(items, 0, false),
            _ => self.leaf(value, 0, false),
        }
        if !self.out.ends_with('\n') {
            self.put("\n");
        }
    }

    fn put(&mut self, text: &str) {
        for byte in text.bytes() {
            let is_first_of_char = byte & 0xC0 != 0x80;
            self.column =
                if byte == b'\n' { 0 } else { self.column + usize::from(is_first_of_char) };
        }
        self.out.push_str(text);
    }

    fn line(&mut self, indent: usize) {
        if self.column > 0 {
            self.put("\n");
        }
        self.out.extend(core::iter::repeat_n(' ', indent));
        self.column += indent;
    }

    /// Writes entries; with `inline`, the first one continues the current line.
    fn map(&mut self, entries: &'a [(Key, Out)], indent: usize, inline: bool) {
        for (i, (key, value)) in entries.iter().enumerate() {
            if i > 0 || !inline {
                self.line(indent);
            }
            let Key { text: key, is_bare } = key;
            if *is_bare {
                self.put(key);
                self.put(":");
            } else if key.len() <= KEY_MAX && !key.contains('\n') {
                self.scalar(key, indent, false, true);
                self.put(":");
            } else {
                self.put("? ");
                self.scalar(key, indent, false, false);
                self.line(indent);
                self.put(":");
            }
            self.flow_next = false;
            match value {
                Out::Map(entries) if !entries.is_empty() => self.map(entries, indent + 2, false),
                // A list in a map is not indented relative to its key.
                Out::List(items) if !items.is_empty() => self.list(items, indent, false),
                value => {
                    self.put(" ");
                    self.leaf(value, indent, false);
                }
            }
        }
    }

    fn list(&mut self, items: &'a [Out], indent: usize, inline: bool) {
        for (i, item) in items.iter().enumerate() {
            if i > 0 || !inline {
                self.line(indent);
            }
            self.put("- ");
            match item {
                item if self.flow_next => self.leaf(item, indent, false),
                Out::Map(entries) if !entries.is_empty() => self.map(entries, indent + 2, true),
                Out::List(items) if !items.is_empty() => self.list(items, indent + 2, true),
                item => self.leaf(item, indent, false),
            }
        }
    }

    fn leaf(&mut self, value: &'a Out, indent: usize, flow: bool) {
        match value {
            Out::Bare(text) => self.put(text),
            Out::Text(text) => self.scalar(text, indent, flow, false),
            Out::TextBeforeFlow(text) => {
                self.scalar(text, indent, flow, false);
                self.flow_next = true;
            }
            Out::List(items) | Out::Flow(items) => {
                self.flow_next = false;
                self.put("[");
                for (i, item) in items.iter().enumerate() {
                    self.next_in_flow(i > 0, indent + 2);
                    self.leaf(item, indent + 2, true);
                }
                self.put("]");
            }
            Out::Map(entries) => {
                self.flow_next = false;
                self.put("{");
                for (i, (key, value)) in entries.iter().enumerate() {
                    self.next_in_flow(i > 0, indent + 2);
                    self.scalar(&key.text, indent + 2, true, true);
                    self.put(": ");
                    self.flow_next = false;
                    self.leaf(value, indent + 2, true);
                }
                self.put("}");
            }
        }
    }

    /// Writes the separator before a flow element, and wraps the line if it is full.
    fn next_in_flow(&mut self, needs_separator: bool, indent: usize) {
        if needs_separator {
            self.put(",");
        }
        if self.column > WIDTH {
            self.line(indent);
        } else if needs_separator {
            self.put(" ");
        }
    }

    fn scalar(&mut self, text: &'a str, indent: usize, flow: bool, key: bool) {
        let is_word = text.starts_with(|it: char| it.is_ascii_alphabetic())
            && text.bytes().all(|it| it.is_ascii_alphanumeric() || b"_-./@".contains(&it));
        if is_word && resolve(text) == Resolved::Text {
            return self.put(text);
        }
        if flow || key || !text.contains('{') {
            return self.styled(text, indent, flow, key);
        }
        let (place, start) = ((self.column, indent, text), self.out.len());
        if let Some((written, column)) = self.templates.get(&place) {
            self.out.extend_from_within(written.clone());
            self.column = *column;
        } else {
            self.styled(text, indent, flow, key);
            self.templates.insert(place, (start..self.out.len(), self.column));
        }
    }

    /// Writes a string in the style that the Go library chooses for it.
    fn styled(&mut self, text: &str, indent: usize, flow: bool, key: bool) {
        let allowed = allowed_styles(text);
        let mut style = if text.contains('\n') {
            Style::Literal
        } else if resolve(text) == Resolved::Text && !is_base60(text) && (text != "<<" || !key) {
            Style::Plain
        } else {
            Style::Double
        };
        let plain = if flow { allowed.plain_in_flow } else { allowed.plain_in_block };
        if style == Style::Plain && (!plain || (text.is_empty() && (flow || key))) {
            style = if allowed.single { Style::Single } else { Style::Double };
        }
        if style == Style::Literal && (!allowed.literal || flow || key) {
            style = Style::Double;
        }
        match style {
            Style::Plain => self.folded(text, indent + 2, key, |c, out| out.push(c)),
            Style::Single => {
                self.put("'");
                self.folded(text, indent + 2, key, |c, out| {
                    out.push(c);
                    if c == '\'' {
                        out.push(c);
                    }
                });
                self.put("'");
            }
            Style::Double => self.double(text, indent + 2, key),
            Style::Literal => self.literal(text, indent + 2),
        }
    }

    /// Writes a string without line feeds, folding a long one at single spaces.
    fn folded(&mut self, text: &str, indent: usize, key: bool, write: fn(char, &mut String)) {
        let chars: Vec<char> = text.chars().collect();
        let (mut after_blank, mut escaped) = (false, String::new());
        for (i, &c) in chars.iter().enumerate() {
            let inner = i > 0 && i + 1 < chars.len();
            let single = c == ' ' && !after_blank && inner && chars[i + 1] != ' ';
            after_blank = c == ' ';
            if single && !key && self.column > WIDTH {
                self.line(indent);
                continue;
            }
            escaped.clear();
            write(c, &mut escaped);
            self.put(&escaped);
            // Unicode line and paragraph separators are also followed by indentation.
            let is_break = |c: char| matches!(c, '\u{2028}' | '\u{2029}');
            if is_break(c) {
                self.column = 0;
                if chars.get(i + 1).is_some_and(|&next| !is_break(next)) {
                    self.line(indent);
                }
            }
        }
    }

    fn double(&mut self, text: &str, indent: usize, key: bool) {
        self.put("\"");
        let chars: Vec<char> = text.chars().collect();
        // If a string begins with a byte order mark, Alertmanager escapes every character of it.
        if chars.first() == Some(&'\u{feff}') {
            let mut escaped = String::new();
            chars.iter().for_each(|&c| escape_always(c, &mut escaped));
            self.put(&escaped);
            return self.put("\"");
        }
        let mut after_blank = false;
        for (i, &c) in chars.iter().enumerate() {
            let blank = c == ' ';
            let inner = i > 0 && i + 1 < chars.len();
            if blank && !key && !after_blank && inner && self.column > WIDTH {
                self.line(indent);
                if chars[i + 1] == ' ' {
                    self.put("\\");
                }
            } else {
                let mut escaped = String::new();
                escape(c, &mut escaped);
                self.put(&escaped);
            }
            after_blank = blank;
        }
        self.put("\"");
    }

    fn literal(&mut self, text: &str, indent: usize) {
        self.put("|");
        if text.starts_with([' ', '\n']) {
            self.put("2");
        }
        match text.strip_suffix('\n') {
            None => self.put("-"),
            Some(rest) if rest.is_empty() || rest.ends_with('\n') => self.put("+"),
            Some(_) => {}
        }
        self.put("\n");
        for line in text.split_inclusive('\n') {
            if line != "\n" {
                self.line(indent);
            }
            self.put(line);
        }
    }
}

/// Determines which styles can represent a string without changing it.
fn allowed_styles(text: &str) -> AllowedStyles {
    if text.is_empty() {
        return AllowedStyles {
            plain_in_flow: false,
            plain_in_block: true,
            single: true,
            literal: false,
        };
    }
    let chars: Vec<char> = text.chars().collect();
    let marker = text.starts_with("---") || text.starts_with("...");
    let mut flow_marks = marker;
    let mut block_marks = marker;
    let mut special = false;
    let mut break_blank = false;
    let mut blank_break = false;
    let blank = |c: char| matches!(c, ' ' | '\t');
    let is_break = |c: char| matches!(c, '\n' | '\r' | '\u{85}' | '\u{2028}' | '\u{2029}');
    for (i, &c) in chars.iter().enumerate() {
        let before = i.checked_sub(1).map(|i| chars[i]);
        let ends = chars.get(i + 1).is_none_or(|&c| blank(c) || is_break(c));
        let starts = before.is_none_or(|c| blank(c) || is_break(c));
        let (flow, block) = match c {
            ',' | '[' | ']' | '{' | '}' => (true, i == 0),
            '&' | '*' | '!' | '|' | '>' | '\'' | '"' | '%' | '@' | '`' => (i == 0, i == 0),
            '#' => (starts, starts),
            '?' => (true, i == 0 && ends),
            ':' => (true, ends),
            '-' => (i == 0 && ends, i == 0 && ends),
            _ => (false, false),
        };
        flow_marks |= flow;
        block_marks |= block;
        special |= !is_printable(c);
        break_blank |= c == ' ' && before.is_some_and(is_break);
        blank_break |= is_break(c) && before == Some(' ');
    }
    let first = chars[0];
    let last = chars[chars.len() - 1];
    let edges = [first, last].iter().any(|&c| c == ' ' || is_break(c));
    let breaks = chars.iter().any(|&c| is_break(c));
    let never = blank_break || special;
    AllowedStyles {
        plain_in_flow: !(edges || break_blank || never || breaks || flow_marks),
        plain_in_block: !(edges || break_blank || never || breaks || block_marks),
        single: !(break_blank || never),
        literal: !(last == ' ' || never),
    }
}

/// Returns whether the Go library writes a character unescaped, which excludes those above U+FFFF.
fn is_printable(c: char) -> bool {
    matches!(c, '\n' | ' '..='~' | '\u{a0}'..='\u{d7ff}' | '\u{e000}'..='\u{fffd}')
        && c != '\u{feff}'
}

fn escape(c: char, out: &mut String) {
    let short = match c {
        '"' | '\\' => c,
        '\0' => '0',
        '\x07' => 'a',
        '\x08' => 'b',
        '\t' => 't',
        '\n' => 'n',
        '\x0b' => 'v',
        '\x0c' => 'f',
        '\r' => 'r',
        '\x1b' => 'e',
        '\u{85}' => 'N',
        '\u{2028}' => 'L',
        '\u{2029}' => 'P',
        c if is_printable(c) => return out.push(c),
        c => return escape_by_number(c, out),
    };
    out.push('\\');
    out.push(short);
}

/// Escapes a character even if it is printable.
fn escape_always(c: char, out: &mut String) {
    if is_printable(c) && !matches!(c, '"' | '\\' | '\n' | '\u{2028}' | '\u{2029}') {
        escape_by_number(c, out);
    } else {
        escape(c, out);
    }
}

fn escape_by_number(c: char, out: &mut String) {
    let code = c as u32;
    let written = match code {
        0..=0xff => write!(out, "\\x{code:02X}"),
        0x100..=0xffff => write!(out, "\\u{code:04X}"),
        _ => write!(out, "\\U{code:08X}"),
    };
    written.expect("a String takes every write");
}
