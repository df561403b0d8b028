//! Splits a YAML stream into its documents.

use alloc::{string::String, vec::Vec};

use campana_yaml::Problem;

/// Returns a problem with `message` at the first content after the first document, which is the
/// only one that is read.
pub(super) fn second_document(text: &str, message: &str) -> Option<Problem> {
    documents(text).iter().skip(1).find_map(|(start, document)| {
        let (line, column) = match campana_yaml::load(document) {
            Ok(root) => root.filter(|it| !it.is_null()).map(|it| (it.line, it.column))?,
            Err(problem) => (problem.line, problem.column),
        };
        let line = line.saturating_add(u32::try_from(*start).unwrap_or(u32::MAX));
        let text = alloc::format!("{message}; remove the line with --- above it");
        Some(Problem::new(line, column, String::new(), text))
    })
}

/// Returns the documents of a YAML stream, each padded with empty lines to keep its line numbers.
///
/// YAML forbids `---` and `...` at the start of a line inside a document, even in quotes.
pub fn split_documents(text: &str) -> Vec<String> {
    documents(text).into_iter().map(|(start, text)| "\n".repeat(start) + &text).collect()
}

/// Returns the documents, each with the number of lines before it.
fn documents(text: &str) -> Vec<(usize, String)> {
    let mut documents = Vec::new();
    let (mut current, mut has_begun) = ((0, String::new()), false);
    for (index, line) in text.trim_start_matches('\u{feff}').split_inclusive('\n').enumerate() {
        let is_marker = |marker: &str| {
            let rest = line.strip_prefix(marker);
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with([' ', '\t', '\r', '\n']))
        };
        if has_begun && (is_marker("---") || is_marker("...")) {
            documents.push(core::mem::replace(&mut current, (index, String::new())));
            has_begun = false;
        }
        let line = if is_marker("...") { &line[3..] } else { line };
        current.1 += line;
        let content = line.trim_start();
        has_begun |= !(content.is_empty() || content.starts_with('#') || line.starts_with('%'));
    }
    documents.push(current);
    documents
}
