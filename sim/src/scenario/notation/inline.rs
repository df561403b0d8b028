//! Locates the errors of an inline configuration in the test file that contains it.

use campana_yaml::{Cursor, Node, Problem, Value};

/// Precedes the line number that the error for a repeated key names.
const EARLIER_LINE: &str = "; it is on line ";
/// Is part of a hint that names a line and a column.
const INVISIBLE_HINT: &str = " has the invisible character ";

/// A line and a column, both from 1.
type Position = (u32, u32);

/// A configuration that is written in the test file, as a string or as a map.
#[derive(Debug)]
pub(super) struct Inline {
    node: Node,
    /// The path of its field, such as `tests[0].config`.
    field: String,
}

impl Inline {
    pub(super) fn new(value: &Cursor<'_>) -> Self {
        Self { node: value.node.clone(), field: value.path() }
    }

    /// Turns problems of `loaded`, the text of this configuration, into problems of `test_file`.
    pub(super) fn relocate(&self, problems: &mut [Problem], loaded: &str, test_file: &str) {
        let origins = match self.node.value {
            Value::Map(_) => Origins::of_map(&self.node, loaded),
            _ => Origins::of_string(&self.node, loaded, test_file),
        };
        for problem in problems {
            let is_about_key = ["field ", "key "].iter().any(|word| problem.text.starts_with(word));
            let is_about_item = problem.path.ends_with(']') && !is_about_key;
            let found = origins.find((problem.line, problem.column), is_about_item);
            (problem.line, problem.column) = found.unwrap_or((self.node.line, self.node.column));
            problem.path = match problem.path.as_str() {
                "" => self.field.clone(),
                path => format!("{}.{path}", self.field),
            };
            problem.text = origins.renumber(without_invisible_hint(&problem.text));
        }
    }
}

/// Removes the hint on an invisible character. The test file gets its own, with its positions.
fn without_invisible_hint(text: &str) -> &str {
    let before = text.rsplit_once(INVISIBLE_HINT).and_then(|(text, _)| text.rsplit_once("; line "));
    before.map_or(text, |(text, _)| text)
}

/// Where a character or a node of the loaded text is written in the test file.
struct Origin {
    loaded: Position,
    written: Position,
}

/// Origins in the order of the loaded text.
struct Origins(Vec<Origin>);

impl Origins {
    /// Pairs the nodes of a map with those of the text that was generated from it.
    fn of_map(written: &Node, loaded: &str) -> Self {
        let mut origins = Self(Vec::new());
        if let Ok(Some(loaded)) = campana_yaml::load(loaded) {
            origins.add_nodes(&loaded, written);
        }
        origins
    }

    fn add_nodes(&mut self, loaded: &Node, written: &Node) {
        // An error in a list is located at its key.
        if let (Value::List(loaded), Value::List(written)) = (&loaded.value, &written.value) {
            loaded.iter().zip(written).for_each(|(item, origin)| self.add_nodes(item, origin));
            return;
        }
        let position = |node: &Node| (node.line, node.column);
        self.0.push(Origin { loaded: position(loaded), written: position(written) });
        for ((key, value), (written_key, written_value)) in
            loaded.entries().iter().zip(written.entries())
        {
            self.add_nodes(key, written_key);
            self.add_nodes(value, written_value);
        }
    }

    /// Pairs the characters of a string with those of the test file. Indentation and folding change
    /// only white space. In a quoted string, what follows the first escape sequence is not paired.
    fn of_string(node: &Node, loaded: &str, test_file: &str) -> Self {
        let start = (node.line, node.column);
        let mut written = visible(test_file).skip_while(|(at, _)| *at < start).peekable();
        written.next_if(|(_, c)| matches!(c, '"' | '\'') && !loaded.trim_start().starts_with(*c));
        let pairs = visible(loaded).zip(written).take_while(|((_, a), (_, b))| a == b);
        Self(pairs.map(|((loaded, _), (written, _))| Origin { loaded, written }).collect())
    }

    /// Returns the origin of a position: that of the next part on its line, or else of the previous
    /// part. A map begins where its first key does; `is_about_item` selects the map.
    fn find(&self, position: Position, is_about_item: bool) -> Option<Position> {
        let (line, _) = position;
        let (before, rest) =
            self.0.split_at(self.0.partition_point(|origin| origin.loaded < position));
        let next = rest.first().filter(|Origin { loaded: (next_line, _), .. }| *next_line == line);
        let Some(next) = next else { return before.last().map(|origin| origin.written) };
        let mut same = rest.iter().take_while(|origin| origin.loaded == next.loaded);
        if is_about_item { same.next() } else { same.last() }.map(|origin| origin.written)
    }

    /// Replaces the line number that a message names.
    fn renumber(&self, text: &str) -> String {
        let renumbered = text.rsplit_once(EARLIER_LINE).and_then(|(before, rest)| {
            let (number, after) = rest.split_once(' ')?;
            let (line, _) = self.find((number.parse().ok()?, 1), false)?;
            Some(format!("{before}{EARLIER_LINE}{line} {after}"))
        });
        renumbered.unwrap_or_else(|| text.to_owned())
    }
}

/// Returns the characters of a text other than white space, with their positions.
fn visible(text: &str) -> impl Iterator<Item = (Position, char)> {
    let all = (1..).zip(text.lines()).flat_map(|(line, text)| {
        (1..).zip(text.chars()).map(move |(column, c)| ((line, column), c))
    });
    all.filter(|(_, c)| !c.is_ascii_whitespace())
}
