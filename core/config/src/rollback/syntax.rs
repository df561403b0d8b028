//! Finds the YAML that campana reads, and that Alertmanager's older parser refuses.
//!
//! Whether a character matters depends on its context, which only a parser knows. So each check
//! substitutes text that is an error in exactly that context, and parses the file again.

use alloc::{string::String, vec::Vec};

/// The characters that end a line only in YAML 1.1.
const OLD_BREAKS: [char; 3] = ['\u{85}', '\u{2028}', '\u{2029}'];

/// Returns the first line of each kind of refused syntax in a valid file, with a description.
pub(super) fn refused(text: &str) -> Vec<(u32, &'static str)> {
    let is_in_name = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
    // At the start of a line or an entry, `? ` introduces a key.
    let question_marks = replace(text, '?', "x[", |before, after| {
        before.ends_with(|c: char| !c.is_whitespace() && !"[{,".contains(c))
            || before.trim_end_matches(' ').ends_with(char::is_alphanumeric)
            || !after.starts_with(char::is_whitespace)
    });
    let anchors = replace(text, '&', "@", |_, after| {
        let rest = after.trim_start_matches(is_in_name);
        rest.starts_with(|c: char| !c.is_whitespace() && !",]}".contains(c))
    });
    let first_colons = replace(text, ':', "x[", |before, after| {
        !after.starts_with(char::is_whitespace) && ends_token(before)
    });
    let late_colons = replace(text, ':', ": x[", |before, after| {
        after.starts_with(char::is_whitespace) && starts_line(before)
    });
    let variants = [
        (question_marks, "an unquoted ? in braces or brackets; add quotes"),
        (first_colons, "a : before a text in braces or brackets; add quotes, or join the lines"),
        (late_colons, "a : below its key in braces or brackets; join the lines"),
        (anchors, "this anchor; use only A-Z, a-z, 0-9, - and _ in its name"),
        (text.replace(OLD_BREAKS, "\n"), "U+0085, U+2028 or U+2029 before this line; remove it"),
    ];
    let changed = variants.into_iter().filter(|(variant, _)| variant != text);
    let errors = changed.filter_map(|(it, what)| Some((campana_yaml::load(&it).err()?.line, what)));
    let mark = text.starts_with('\u{feff}').then_some((1, "a second byte order mark; remove it"));
    errors.chain(mark).collect()
}

/// Returns whether only indentation follows the last line break of a text.
fn starts_line(before: &str) -> bool {
    before.trim_end_matches([' ', '\t']).ends_with(['\n', '\r'])
}

/// Returns whether a colon after a text neither continues a plain scalar in braces or brackets nor
/// follows a key on its line.
fn ends_token(before: &str) -> bool {
    if starts_line(before) {
        let last = before.trim_end().rsplit(['\n', '\r']).next().unwrap_or_default().trim_start();
        // A comment ends a scalar too.
        if last.starts_with('#') || last.contains(" #") || last.ends_with(['"', '\'']) {
            return true;
        }
    }
    let word = before.trim_end();
    if word.len() == before.len() {
        return ["[", "{", ",", "\":", "':"].iter().any(|it| word.ends_with(it));
    }
    let last = word.rsplit(|c: char| c.is_whitespace() || "[{,".contains(c)).next();
    last.is_none_or(|it| it.is_empty() || it.ends_with(':') || it.starts_with(['!', '&']))
}

/// Replaces an ASCII character wherever the texts before and after it satisfy a condition.
fn replace(text: &str, old: char, new: &str, applies: impl Fn(&str, &str) -> bool) -> String {
    let part = |(at, c): (usize, char)| match c == old && applies(&text[..at], &text[at + 1..]) {
        true => new,
        false => &text[at..at + c.len_utf8()],
    };
    text.char_indices().map(part).collect()
}
