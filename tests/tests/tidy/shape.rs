//! The shape of lines, and how the checks of this directory read code.

use super::{
    report,
    source::{sources, strip},
};

/// Columns of a line. rustfmt sees to it, except where a text or a comment is longer.
const COLUMNS_MAX: usize = 100;

#[test]
fn lines_fit_side_by_side() {
    let mut problems = Vec::new();
    for source in sources() {
        for (number, (line, code)) in source.text.lines().zip(source.code.lines()).enumerate() {
            // What a text holds may be data that cannot be broken, and so may a link.
            let code = line.bytes().zip(code.bytes()).filter(|(a, b)| a == b).count();
            let is_comment = line.trim_start().starts_with("//");
            let is_data = code <= COLUMNS_MAX && (!is_comment || line.contains("://"));
            if line.chars().count() > COLUMNS_MAX && !is_data {
                problems.push(format!("{}:{}", source.path, number + 1));
            }
        }
    }
    report(&format!("a line has at most {COLUMNS_MAX} columns"), &problems);
}

#[test]
fn strings_comments_and_characters_are_no_code() {
    let text = "fn a<'x>(c: char) -> &'x str {\n let _ = ('{', '\\'', b'}', '\u{e9}', \"}\\\"\");\n\
                let _ = r#\"}\"}\"#; // }\n /* } /* } */ */ br\"\\\"; match r#type { _ => \"\" }\n}\n";
    let code = strip(text);
    assert_eq!(code.len(), text.len());
    assert_eq!(code.matches("{").count(), code.matches("}").count(), "{code}");
    assert!(!code.contains("\u{e9}"), "{code}");
    assert!(code.contains("match r#type"), "{code}");
}
