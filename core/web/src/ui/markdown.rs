//! Writes users' text as GitHub Flavored Markdown: URLs become links, and the rest stays text.

use alloc::{format, string::String, vec::Vec};

use super::formatting::is_link;

/// As [`escape`], but makes links of `http` and `https` URLs. They need delimiters, because a bare
/// URL would include the backslash that escapes the next character.
pub(super) fn with_links(text: &str) -> String {
    let (mut out, mut written, mut searched) = (String::new(), 0, 0);
    let lowercase = text.to_ascii_lowercase();
    for (start, _) in lowercase.match_indices("http") {
        let rest = &lowercase[start..];
        if start < searched || !rest.starts_with("http://") && !rest.starts_with("https://") {
            continue;
        }
        let url = leading_url(&text[start..]);
        searched = start + url.len();
        // A truncated URL would lead somewhere else.
        if is_link(url) && !url.ends_with('…') {
            out += &escape(&text[written..start]);
            out += &link(url);
            written = searched;
        }
    }
    out + &escape(&text[written..])
}

/// Keeps a text on one line, and from being read as markup, HTML or a bare URL.
pub(super) fn escape(text: &str) -> String {
    let (mut out, chars) = (String::new(), Vec::from_iter(text.chars()));
    let is_blank = |it: &char| it.is_whitespace() || it.is_control();
    let first = chars.iter().position(|it| !is_blank(it) && !it.is_ascii_digit());
    for (index, &c) in chars.iter().enumerate() {
        let (before, after) = (&chars[..index], &chars[index + 1..]);
        let is_word = |it: Option<&char>| it.is_some_and(|it| it.is_alphanumeric());
        let is_markup = match c {
            '\\' | '`' | '*' | '[' | ']' | '<' | '>' | '&' | '~' | '|' | '#' | '$' => true,
            // An underscore within a word is text, as in most label names.
            '_' => !is_word(before.last()) || !is_word(after.first()),
            // These begin a list or a rule, possibly after a number.
            '-' | '+' | '=' if Some(index) == first => before.iter().all(is_blank),
            '.' | ')' if Some(index) == first => {
                is_word(before.last()) && after.first().is_none_or(is_blank)
            }
            '.' => before.ends_with(&['w'; 3]),
            ':' => after.starts_with(&['/'; 2]),
            // It would make an image of a link that follows.
            '!' => after.is_empty(),
            _ => false,
        };
        out.extend(is_markup.then_some('\\'));
        out.push(if c.is_control() { ' ' } else { c });
    }
    out
}

/// Returns the URL at the start of a text, without the punctuation of the sentence around it.
fn leading_url(text: &str) -> &str {
    let mut depth = 0;
    let end = text.find(|c: char| {
        depth += isize::from("([".contains(c)) - isize::from(")]".contains(c));
        depth < 0 || c.is_whitespace() || c.is_control() || "<>`“”".contains(c)
    });
    text[..end.unwrap_or(text.len())].trim_end_matches(['.', ',', ':', ';', '!', '?', '\'', '"'])
}

fn link(url: &str) -> String {
    // Parsers disagree on whether `&copy;` between angle brackets is an entity.
    if url.contains('&') && url.contains(';') {
        let target = url.replace('\\', "\\\\").replace('&', "&amp;");
        return format!("[{}](<{target}>)", escape(url));
    }
    format!("<{url}>")
}
