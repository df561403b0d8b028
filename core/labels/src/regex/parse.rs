//! The RE2 grammar as Go's `regexp` parses it (with the `Perl` flags).

use alloc::{boxed::Box, string::String, vec, vec::Vec};

use regex_syntax::hir::{
    Capture, Class, ClassUnicode, ClassUnicodeRange, Dot, Hir, HirKind, Look, Repetition,
};

use super::{
    class,
    error::{RegexError, RegexErrorKind as Kind},
    escape,
    state::{Budget, Flags},
};

/// Maximum bytes of a regular expression, except for lists of names. Parsing this much takes tens
/// of milliseconds. Longer expressions are rejected.
pub(crate) const REGEX_BYTES_MAX: usize = 256 << 10;

/// Maximum nesting depth of a regular expression, as in Go. Deeper ones are rejected.
pub(crate) const REGEX_DEPTH_MAX: u32 = 1000;

/// Maximum repeat count in a regular expression, alone or as the product of nested ones, as in Go.
pub(crate) const REGEX_REPEAT_MAX: u32 = 1000;

/// A parsed expression.
pub(super) struct Parsed {
    pub hir: Hir,
    /// Levels of nesting.
    pub height: u32,
    /// The names of the groups, the whole match first.
    pub groups: Vec<Option<Box<str>>>,
}

/// Parses `whole`. Groups are kept in the result only if `groups`; matching needs none.
pub(super) fn parse(whole: &str, groups: bool) -> Result<Parsed, RegexError> {
    if whole.len() > REGEX_BYTES_MAX {
        return Err(RegexError::too_large(whole, &(REGEX_BYTES_MAX, "bytes")));
    }
    let mut parser = Parser {
        whole,
        rest: whole,
        flags: Flags::default(),
        frames: vec![Frame::default()],
        groups: vec![None],
        keep_groups: groups,
        budget: Budget::new(whole),
    };
    let mut last_repeat = None;
    while let Some(c) = parser.rest.chars().next() {
        last_repeat = parser.step(c, last_repeat)?;
    }
    let node = parser.close_frame()?;
    if !parser.frames.is_empty() {
        return Err(RegexError::new(Kind::MissingParen, whole));
    }
    Ok(Parsed { hir: node.hir, height: node.height, groups: parser.groups })
}

/// A part of the expression.
struct Node {
    hir: Hir,
    /// Nesting levels as Go counts them: one for a literal or class, and one more for each
    /// enclosing group, repetition, sequence or alternation.
    height: u32,
    /// The largest product of nested repeat counts within this node.
    copies: u32,
    kind: NodeKind,
}

/// Determines whether a node merges with its parent.
#[derive(Clone, Copy, PartialEq, Eq)]
enum NodeKind {
    Sequence,
    Alternation,
    Other,
}

impl Node {
    const fn leaf(hir: Hir) -> Self {
        Self { hir, height: 1, copies: 1, kind: NodeKind::Other }
    }
}

/// The parser state for one open `(`; the outermost frame is the whole expression.
#[derive(Default)]
struct Frame {
    /// The flags to restore when the group closes.
    flags: Flags,
    /// The capture group number; 0 for a non-capturing group.
    group: u32,
    /// Alternatives before the last `|`.
    done: Vec<Node>,
    /// The current alternative, except for the characters in `text`.
    items: Vec<Node>,
    /// Literal characters at the end of the current alternative.
    text: String,
}

impl Frame {
    fn push(&mut self, node: Node) {
        self.flush();
        self.items.push(node);
    }

    fn flush(&mut self) {
        if !self.text.is_empty() {
            self.items.push(Node::leaf(Hir::literal(self.text.as_bytes())));
            self.text.clear();
        }
    }

    /// Removes and returns the operand of a repetition.
    fn pop(&mut self) -> Option<Node> {
        if let Some(c) = self.text.pop() {
            self.flush();
            return Some(Node::leaf(Hir::literal(c.encode_utf8(&mut [0; 4]).as_bytes())));
        }
        self.items.pop()
    }

    /// Ends the alternative being read.
    fn end_alternative(&mut self) {
        self.flush();
        let items = core::mem::take(&mut self.items);
        self.done.push(join(items, NodeKind::Sequence, Hir::concat));
    }
}

/// Combines several nodes into one. A child of the same kind does not add a nesting level.
fn join(mut nodes: Vec<Node>, kind: NodeKind, make: fn(Vec<Hir>) -> Hir) -> Node {
    match nodes.len() {
        0 => Node::leaf(Hir::empty()),
        1 => nodes.remove(0),
        _ => {
            let height = |n: &Node| n.height + u32::from(n.kind != kind);
            let height = nodes.iter().map(height).max().unwrap_or(1);
            let copies = nodes.iter().map(|n| n.copies).max().unwrap_or(1);
            let hir = make(nodes.into_iter().map(|n| n.hir).collect());
            Node { hir, height, copies, kind }
        }
    }
}

/// Returns an alternation that tries every way to match a branch before the next branch.
///
/// If all branches are sequences, [`Hir::alternation`] factors out their common start: `.*a|.*b`
/// becomes `.*[ab]`, which prefers a later `b` to an `a`. A branch that always fails prevents that.
fn ordered_alternation(mut branches: Vec<Hir>) -> Hir {
    if branches.iter().all(|it| matches!(it.kind(), HirKind::Concat(_))) {
        branches.push(Hir::fail());
    }
    Hir::alternation(branches)
}

/// Returns an alternation, as one class if possible: `(.|\n)*` then costs as little as `.*`.
/// [`Hir::alternation`] merges only classes with classes, and characters with characters.
fn merged_alternation(branches: Vec<Hir>) -> Hir {
    let ranges = branches.iter().map(|branch| match branch.kind() {
        HirKind::Class(Class::Unicode(it)) => Some(it.ranges().to_vec()),
        HirKind::Literal(it) => {
            let c: char = core::str::from_utf8(&it.0).ok()?.parse().ok()?;
            Some(vec![ClassUnicodeRange::new(c, c)])
        }
        _ => None,
    });
    match ranges.collect::<Option<Vec<_>>>() {
        Some(ranges) => Hir::class(Class::Unicode(ClassUnicode::new(ranges.concat()))),
        None => Hir::alternation(branches),
    }
}

struct Parser<'a> {
    whole: &'a str,
    rest: &'a str,
    flags: Flags,
    frames: Vec<Frame>,
    groups: Vec<Option<Box<str>>>,
    keep_groups: bool,
    budget: Budget<'a>,
}

impl<'a> Parser<'a> {
    /// Parses the element that starts with `c`. If it is a repetition, returns the input from its
    /// start, which the next call receives as `last_repeat`.
    fn step(
        &mut self,
        c: char,
        last_repeat: Option<&'a str>,
    ) -> Result<Option<&'a str>, RegexError> {
        let after = &self.rest[c.len_utf8()..];
        match c {
            '(' if after.starts_with('?') => self.perl_group()?,
            '(' => self.open_group(after, None),
            '|' => {
                self.rest = after;
                self.frame().end_alternative();
            }
            ')' => self.close_group(after)?,
            '^' if self.flags.multi => self.look(Look::StartLF, after),
            '^' => self.look(Look::Start, after),
            '$' if self.flags.multi => self.look(Look::EndLF, after),
            '$' => self.look(Look::End, after),
            '.' => {
                let dot = if self.flags.dot_all { Dot::AnyChar } else { Dot::AnyCharExceptLF };
                self.hir(Hir::dot(dot), after);
            }
            '[' => {
                let (hir, after) = class::class(self.rest, self.flags, &mut self.budget)?;
                self.hir(hir, after);
            }
            '*' => return self.repeat(0, None, after, last_repeat, false),
            '+' => return self.repeat(1, None, after, last_repeat, false),
            '?' => return self.repeat(0, Some(1), after, last_repeat, false),
            '{' => {
                if let Some(counts) = counts(self.rest) {
                    return self.repeat_counts(counts, last_repeat);
                }
                self.char('{', after)?;
            }
            '\\' => self.escape()?,
            c => self.char(c, after)?,
        }
        Ok(None)
    }

    fn frame(&mut self) -> &mut Frame {
        self.frames.last_mut().expect("the outermost frame is closed only at the end")
    }

    fn hir(&mut self, hir: Hir, after: &'a str) {
        self.rest = after;
        self.frame().push(Node::leaf(hir));
    }

    fn look(&mut self, look: Look, after: &'a str) {
        self.hir(Hir::look(look), after);
    }

    /// Parses a literal character.
    fn char(&mut self, c: char, after: &'a str) -> Result<(), RegexError> {
        self.rest = after;
        if self.flags.fold
            && let Some(class) = class::folded(c)
        {
            self.budget.charge(class.ranges().len())?;
            self.frame().push(Node::leaf(Hir::class(Class::Unicode(class))));
        } else {
            self.frame().text.push(c);
        }
        Ok(())
    }

    fn escape(&mut self) -> Result<(), RegexError> {
        let s = self.rest;
        let two = |parser: &mut Self, look| {
            parser.look(look, &s[2..]);
            Ok(())
        };
        match s.as_bytes().get(1) {
            Some(b'A') => return two(self, Look::Start),
            Some(b'z') => return two(self, Look::End),
            Some(b'b') => return two(self, Look::WordAscii),
            Some(b'B') => return two(self, Look::WordAsciiNegate),
            Some(b'C') => return Err(RegexError::new(Kind::Escape, &s[..2])),
            Some(b'Q') => {
                let (text, after) = s[2..].split_once("\\E").unwrap_or((&s[2..], ""));
                for c in text.chars() {
                    self.char(c, after)?;
                }
                self.rest = after;
                return Ok(());
            }
            _ => {}
        }
        if let Some((class, after)) = class::escaped(s, self.flags, &mut self.budget)? {
            self.hir(Hir::class(Class::Unicode(class)), after);
            return Ok(());
        }
        let (code, after) = escape::escape(s)?;
        match char::from_u32(code) {
            Some(c) => self.char(c, after)?,
            // A surrogate never occurs in UTF-8.
            None => self.hir(Hir::fail(), after),
        }
        Ok(())
    }

    /// Opens a capture group with an optional name.
    fn open_group(&mut self, after: &'a str, name: Option<&str>) {
        let group = u32::try_from(self.groups.len()).expect("fewer groups than bytes");
        self.groups.push(name.map(Box::from));
        self.frames.push(Frame { flags: self.flags, group, ..Frame::default() });
        self.rest = after;
    }

    fn close_group(&mut self, after: &'a str) -> Result<(), RegexError> {
        if self.frames.len() < 2 {
            return Err(RegexError::new(Kind::UnexpectedParen, self.whole));
        }
        let flags = self.frame().flags;
        let group = self.frame().group;
        let mut node = self.close_frame()?;
        if group != 0 {
            node.height += 1;
            node.kind = NodeKind::Other;
            self.check_height(&node)?;
            if self.keep_groups {
                let capture = Capture { index: group, name: None, sub: Box::new(node.hir) };
                node.hir = Hir::capture(capture);
            }
        }
        self.flags = flags;
        self.rest = after;
        self.frame().push(node);
        Ok(())
    }

    /// Closes the innermost frame and returns its contents.
    fn close_frame(&mut self) -> Result<Node, RegexError> {
        self.frame().end_alternative();
        let done = self.frames.pop().map(|frame| frame.done).unwrap_or_default();
        // Priority does not affect whether a value matches.
        let make = if self.keep_groups { ordered_alternation } else { merged_alternation };
        let node = join(done, NodeKind::Alternation, make);
        self.check_height(&node)?;
        Ok(node)
    }

    fn check_height(&self, node: &Node) -> Result<(), RegexError> {
        if node.height > REGEX_DEPTH_MAX {
            return Err(RegexError::new(Kind::NestingDepth, self.whole));
        }
        Ok(())
    }

    /// Parses a construct that starts with `(?`: a named group, flags for the rest of the current
    /// group, or a non-capturing group with flags.
    fn perl_group(&mut self) -> Result<(), RegexError> {
        let s = self.rest;
        let name_at = match s.as_bytes() {
            [_, _, b'P', b'<', _, ..] => Some(4),
            [_, _, b'<', _, ..] => Some(3),
            _ => None,
        };
        if let Some(start) = name_at {
            let Some(end) = s.find('>') else {
                return Err(RegexError::new(Kind::NamedCapture, s));
            };
            let name = &s[start..end];
            if name.is_empty() || !name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_') {
                return Err(RegexError::new(Kind::NamedCapture, &s[..=end]));
            }
            self.open_group(&s[end + 1..], Some(name));
            return Ok(());
        }
        let mut flags = self.flags;
        let mut on = true;
        // Only `-` must be followed by a flag.
        let mut complete = true;
        let mut chars = s[2..].chars();
        while let Some(c) = chars.next() {
            match c {
                'i' => flags.fold = on,
                'm' => flags.multi = on,
                's' => flags.dot_all = on,
                'U' => flags.lazy = on,
                '-' if on => on = false,
                ':' | ')' if complete => {
                    if c == ':' {
                        self.frames.push(Frame { flags: self.flags, ..Frame::default() });
                    }
                    self.flags = flags;
                    self.rest = chars.as_str();
                    return Ok(());
                }
                _ => break,
            }
            complete = c != '-';
        }
        let read = s.len() - chars.as_str().len();
        Err(RegexError::new(Kind::PerlSyntax, &s[..read]))
    }

    fn repeat_counts(
        &mut self,
        (min, max, after): (Count, Max, &'a str),
        last_repeat: Option<&'a str>,
    ) -> Result<Option<&'a str>, RegexError> {
        let text = &self.rest[..self.rest.len() - after.len()];
        let bad = || RegexError::new(Kind::RepeatCount, text);
        let min = min.filter(|n| *n <= REGEX_REPEAT_MAX).ok_or_else(bad)?;
        let max = match max {
            Max::Same => Some(min),
            Max::None => None,
            Max::At(count) => {
                Some(count.filter(|n| *n <= REGEX_REPEAT_MAX && min <= *n).ok_or_else(bad)?)
            }
        };
        self.repeat(min, max, after, last_repeat, true)
    }

    /// Repeats the last element. `counted` distinguishes `{1,}` from `+`.
    fn repeat(
        &mut self,
        min: u32,
        max: Option<u32>,
        after: &'a str,
        last_repeat: Option<&'a str>,
        counted: bool,
    ) -> Result<Option<&'a str>, RegexError> {
        let before = self.rest;
        let (after, lazy) = match after.strip_prefix('?') {
            Some(after) => (after, !self.flags.lazy),
            None => (after, self.flags.lazy),
        };
        if let Some(last) = last_repeat {
            let text = &last[..last.len() - after.len()];
            return Err(RegexError::new(Kind::NestedRepeat, text));
        }
        let text = &before[..before.len() - after.len()];
        let Some(Node { hir, height, copies, .. }) = self.frame().pop() else {
            return Err(RegexError::new(Kind::MissingRepeatArgument, text));
        };
        let copies = match max {
            _ if !counted => copies,
            // Repeat counts inside a `{0}` are ignored.
            Some(0) => 1,
            Some(max) => copies.saturating_mul(max),
            None => copies.saturating_mul(min.max(1)),
        };
        let hir = Hir::repetition(Repetition { min, max, greedy: !lazy, sub: Box::new(hir) });
        let node = Node { hir, height: height + 1, copies, kind: NodeKind::Other };
        self.check_height(&node)?;
        if copies > REGEX_REPEAT_MAX && (min >= 2 || max.is_some_and(|max| max >= 2)) {
            return Err(RegexError::new(Kind::RepeatCount, text));
        }
        self.rest = after;
        self.frame().push(node);
        Ok(Some(before))
    }
}

/// A repeat count; `None` if it is far over the limit.
type Count = Option<u32>;

/// The upper bound of a repetition in braces.
enum Max {
    Same,
    None,
    At(Count),
}

/// Parses `{n}`, `{n,}` or `{n,m}`. Returns `None` for anything else, in which case the brace is a
/// literal.
fn counts(s: &str) -> Option<(Count, Max, &str)> {
    let (min, s) = count(s.strip_prefix('{')?)?;
    if let Some(after) = s.strip_prefix('}') {
        return Some((min, Max::Same, after));
    }
    let s = s.strip_prefix(',')?;
    if let Some(after) = s.strip_prefix('}') {
        return Some((min, Max::None, after));
    }
    let (max, s) = count(s)?;
    Some((min, Max::At(max), s.strip_prefix('}')?))
}

/// Reads a number without leading zeros.
fn count(s: &str) -> Option<(Count, &str)> {
    let digits = s.bytes().take_while(u8::is_ascii_digit).count();
    let (number, rest) = s.split_at(digits);
    if digits == 0 || (digits > 1 && number.starts_with('0')) {
        return None;
    }
    Some((number.parse().ok(), rest))
}
