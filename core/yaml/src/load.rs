//! Parses the first YAML document into a tree, with aliases and merge keys resolved.

use alloc::{
    borrow::Cow,
    boxed::Box,
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    vec::Vec,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use granit_parser::{Event, Parser, ScalarStyle, ScanError, Span, StrInput, Tag};

use crate::{
    decode::Problem,
    node::{Form, Node, Scalar, Value},
    scalar::resolve,
    scan,
};

/// Maximum nesting depth of lists and maps in a configuration, with aliases expanded. A route takes
/// two levels, and realistic routing trees are less than ten routes deep.
pub const CONFIG_DEPTH_MAX: usize = 256;

/// Maximum YAML nodes in a configuration as written. More than the largest real files have.
pub const CONFIG_NODES_MAX: usize = 2_000_000;

/// Maximum YAML nodes that aliases and merge keys may add to a configuration. Stops exponential
/// expansion ("billion laughs").
pub const CONFIG_ALIAS_NODES_MAX: usize = 250_000;

/// Parses the first document of the input; `None` if there is none.
///
/// # Errors
/// The input is invalid YAML, an alias is undefined, a merge key has no map, or a limit is
/// exceeded.
pub fn load(text: &str) -> Result<Option<Node>, Problem> {
    let text = scan::prepare(text)?;
    let mut builder = Builder {
        text: &text,
        parser: Parser::new_from_str(&text),
        anchors: BTreeMap::new(),
        open: BTreeSet::new(),
        unterminated_len: (!text.ends_with('\n')).then_some(text.len()),
        nodes: 0,
        alias_nodes: 0,
        anchored_nodes: 0,
    };
    loop {
        let (event, span) = builder.next()?;
        match event {
            Event::StreamStart { .. } | Event::DocumentStart { .. } => {}
            Event::StreamEnd { .. } | Event::DocumentEnd { .. } => return Ok(None),
            event => {
                let (node, _) = builder.node(event, span, 0)?;
                // The end of the document may have an error too; later documents are ignored.
                builder.next()?;
                return Ok(Some(node));
            }
        }
    }
}

/// A finished node and the number of levels below it.
type Built = (Node, usize);

struct Builder<'a> {
    text: &'a str,
    parser: Parser<'a, StrInput<'a>>,
    /// Finished anchored nodes, with their height and size.
    anchors: BTreeMap<usize, (Node, usize, usize)>,
    /// Anchored nodes under construction: an alias to one of them would be a cycle.
    open: BTreeSet<usize>,
    /// The input length, if the last line has no line break.
    unterminated_len: Option<usize>,
    nodes: usize,
    alias_nodes: usize,
    /// The total size of anchored nodes, which are stored twice.
    anchored_nodes: usize,
}

impl<'a> Builder<'a> {
    fn next(&mut self) -> Result<(Event<'a>, Span), Problem> {
        match self.parser.next_event() {
            Some(Ok(pair)) => Ok(pair),
            Some(Err(error)) => Err(scan_problem(&error, self.text)),
            None => Ok((Event::stream_end(), Span::default())),
        }
    }

    fn node(&mut self, event: Event<'a>, span: Span, depth: usize) -> Result<Built, Problem> {
        self.nodes += 1;
        if self.nodes > CONFIG_NODES_MAX {
            return Err(problem(span, "the document has too many values"));
        }
        if depth > CONFIG_DEPTH_MAX {
            return Err(problem(span, "exceeded max depth: values are nested too deeply"));
        }
        let size = self.nodes + self.alias_nodes;
        let (anchor, (node, height)) = match event {
            Event::Alias { anchor_id, .. } => return self.alias(anchor_id, span, depth),
            Event::Scalar { value: text, style, anchor_id: anchor, tag, .. } => {
                // A block scalar at the end of the input gets no final line break that the input
                // lacks.
                let is_block =
                    matches!(style, ScalarStyle::Literal { .. } | ScalarStyle::Folded { .. });
                let is_last = self.unterminated_len.is_some()
                    && span.end.byte_offset() == self.unterminated_len;
                let text = match text.strip_suffix('\n') {
                    Some(rest) if is_block && is_last => Cow::Owned(rest.into()),
                    _ => text,
                };
                (anchor, (scalar(text, style, tag.as_deref(), span)?, 0))
            }
            Event::SequenceStart { anchor_id: anchor, .. } => {
                self.open.insert(anchor);
                (anchor, self.list(span, depth)?)
            }
            Event::MappingStart { anchor_id: anchor, .. } => {
                self.open.insert(anchor);
                (anchor, self.map(span, depth)?)
            }
            _ => return Err(problem(span, "did not find expected node content")),
        };
        if anchor != 0 {
            self.open.remove(&anchor);
            let size = self.nodes + self.alias_nodes - size + 1;
            self.anchored_nodes += size;
            if self.anchored_nodes > CONFIG_NODES_MAX {
                return Err(problem(span, "the document has too many nested anchors"));
            }
            self.anchors.insert(anchor, (node.clone(), height, size));
        }
        Ok((node, height))
    }

    fn alias(&mut self, id: usize, span: Span, depth: usize) -> Result<Built, Problem> {
        let Some((node, height, size)) = self.anchors.get(&id) else {
            let text = if self.open.contains(&id) { "contains itself" } else { "is not defined" };
            return Err(problem(span, &format!("the anchor of this alias {text}")));
        };
        self.alias_nodes += size;
        if self.alias_nodes > CONFIG_ALIAS_NODES_MAX {
            return Err(problem(span, "document contains excessive aliasing"));
        }
        if depth + height > CONFIG_DEPTH_MAX {
            return Err(problem(span, "exceeded max depth: values are nested too deeply"));
        }
        Ok((node.clone(), *height))
    }

    fn list(&mut self, start: Span, depth: usize) -> Result<Built, Problem> {
        let mut items = Vec::new();
        let mut height = 0;
        loop {
            let (event, span) = self.next()?;
            if matches!(event, Event::SequenceEnd { .. }) {
                return Ok((node(Value::List(items), start), height + 1));
            }
            let (item, below) = self.node(event, span, depth + 1)?;
            height = height.max(below);
            items.push(item);
        }
    }

    fn map(&mut self, start: Span, depth: usize) -> Result<Built, Problem> {
        let mut entries = Vec::new();
        let mut height = 0;
        loop {
            let (event, span) = self.next()?;
            if matches!(event, Event::MappingEnd { .. }) {
                break;
            }
            let is_tagged = matches!(&event, Event::Scalar { value, tag: Some(tag), .. }
                if &**value == "<<" && tag.suffix() == "merge");
            let (key, _) = self.node(event, span, depth + 1)?;
            let Value::Scalar(name) = &key.value else {
                return Err(problem(span, "a map key must be a single value"));
            };
            let is_merge = is_tagged || (&*name.text == "<<" && name.form == Form::Plain);
            let (event, span) = self.next()?;
            let (mut value, below) = self.node(event, span, depth + 1)?;
            height = height.max(below);
            if value.is_null() && value.text() == Some("") {
                // A missing value has no meaningful location; use that of its key.
                (value.line, value.column) = (key.line, key.column);
            }
            if is_merge {
                merge(&mut entries, value, start)?;
            } else {
                entries.push((key, value));
            }
        }
        Ok((node(Value::Map(entries), start), height + 1))
    }
}

/// Inserts the entries of a `<<` key. Later entries win, so a list of maps is added in reverse.
fn merge(entries: &mut Vec<(Node, Node)>, merged: Node, start: Span) -> Result<(), Problem> {
    let mut add = |value: Value| {
        let Value::Map(pairs) = value else {
            let text = "map merge requires map or sequence of maps as the value";
            return Err(problem(start, text));
        };
        let marked = |(key, value)| (Node { is_merged: true, ..key }, value);
        entries.extend(pairs.into_iter().map(marked));
        Ok(())
    };
    match merged.value {
        Value::List(maps) => maps.into_iter().rev().try_for_each(|map| add(map.value)),
        value => add(value),
    }
}

fn scalar(
    text: Cow<'_, str>,
    style: ScalarStyle,
    tag: Option<&Tag>,
    span: Span,
) -> Result<Node, Problem> {
    if tag.is_some_and(|tag| tag.suffix() == "binary") {
        let coded: String = text.chars().filter(|c| !matches!(c, '\r' | '\n')).collect();
        let bytes = STANDARD
            .decode(coded)
            .map_err(|_| problem(span, "!!binary value contains invalid base64 data"))?;
        let text = String::from_utf8_lossy(&bytes).as_ref().into();
        return Ok(node(Value::Scalar(Scalar { text, form: Form::Text }), span));
    }
    let form = match (tag.and_then(Tag::core_suffix), tag, style) {
        (Some("null" | "bool" | "int" | "float"), _, _) => Form::Tagged,
        (None, None, ScalarStyle::Plain { .. }) => Form::Plain,
        _ => Form::Text,
    };
    // The parser reports a missing value as `~`.
    let text = if style.is_omitted() { "" } else { &*text };
    if let Some(tag @ ("bool" | "int" | "float")) = tag.and_then(Tag::core_suffix) {
        let found = resolve(text).tag();
        if found.strip_prefix("!!") != Some(tag) && (found, tag) != ("!!int", "float") {
            let text = format!("cannot decode {found} `{text}` as a !!{tag}");
            return Err(problem(span, &text));
        }
    }
    Ok(node(Value::Scalar(Scalar { text: Box::from(text), form }), span))
}

fn node(value: Value, span: Span) -> Node {
    let (line, column) = location(span.start.line(), span.start.col());
    Node { value, line, column, is_merged: false }
}

fn location(line: usize, column_from_zero: usize) -> (u32, u32) {
    (u32::try_from(line).unwrap_or(u32::MAX), u32::try_from(column_from_zero + 1).unwrap_or(1))
}

fn problem(span: Span, text: &str) -> Problem {
    let (line, column) = location(span.start.line(), span.start.col());
    Problem::syntax(line, column, text)
}

fn scan_problem(error: &ScanError, text: &str) -> Problem {
    let (line, column) = location(error.marker().line(), error.marker().col());
    let rest = error.marker().byte_offset().and_then(|offset| text.get(offset..));
    // These begin a cron expression, but YAML reads an alias or a reserved character.
    match rest.and_then(|rest| rest.chars().next()) {
        Some(first @ ('*' | '@')) => {
            let advice = format!("a text that begins with {first} needs quotes around it");
            Problem::syntax(line, column, format_args!("{}; {advice}", error.kind()))
        }
        _ => Problem::syntax(line, column, error.kind()),
    }
}
