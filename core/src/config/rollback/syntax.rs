//! Finds the YAML that campana reads, and that Alertmanager's older parser refuses.

use alloc::vec::Vec;

use crate::yaml::{self, Form, Node, Value};

/// The characters that end a line only in YAML 1.1.
const OLD_BREAKS: [char; 3] = ['\u{85}', '\u{2028}', '\u{2029}'];

/// A line number, and what Alertmanager refuses there.
type Finding = (u32, &'static str);

/// Checks the decoded `text` of the document `root`.
pub(super) fn refused(text: &str, root: &Node) -> Vec<Finding> {
    let (lines, mut found) = (Vec::from_iter(text.lines()), Vec::new());
    if text.starts_with('\u{feff}') {
        found.push((1, "a second byte order mark; remove it"));
    }
    if text.contains(OLD_BREAKS) && yaml::load(&text.replace(OLD_BREAKS, "\n")).is_err() {
        let broken = (1..).zip(&lines).filter(|(_, line)| line.contains(OLD_BREAKS));
        found.extend(broken.map(|(at, _)| (at, "U+0085, U+2028 or U+2029 here; remove it")));
    }
    find_question_marks(&lines, root, &mut found);
    found
}

fn find_question_marks(lines: &[&str], parent: &Node, found: &mut Vec<Finding>) {
    let opening = || lines.get(parent.line as usize - 1)?.chars().nth(parent.column as usize - 1);
    let items = if let Value::List(items) = &parent.value { &items[..] } else { &[] };
    // A merged entry is checked where it is written.
    let entries = parent.entries().iter().filter(|(key, _)| !key.is_merged);
    for child in entries.flat_map(|(key, value)| [key, value]).chain(items) {
        // So is an alias, which has the earlier position of its anchor.
        if (child.line, child.column) < (parent.line, parent.column) {
            continue;
        }
        match &child.value {
            Value::Scalar(it) if it.form == Form::Plain && it.text.contains('?') => {
                if matches!(opening(), Some('[' | '{')) {
                    found.push((child.line, "an unquoted ? in braces or brackets; add quotes"));
                }
            }
            _ => find_question_marks(lines, child, found),
        }
    }
}
