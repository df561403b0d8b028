//! The text that remains of a message once Telegram has parsed its markup.

use alloc::string::String;

/// Returns the visible text of an HTML message, to which Telegram's limit applies. Tags are
/// removed, and an entity is one character.
pub(super) fn visible_html_text(html: &str) -> String {
    let mut seen = String::with_capacity(html.len());
    let mut rest = html;
    while let Some(c) = rest.chars().next() {
        if c == '<'
            && let Some(end) = rest.find('>')
        {
            rest = &rest[end + 1..];
            continue;
        }
        if c == '&'
            && let Some(end) = rest.find(';')
            && let Some(meant) = entity_char(&rest[1..end])
        {
            seen.push(meant);
            rest = &rest[end + 1..];
            continue;
        }
        seen.push(c);
        rest = &rest[c.len_utf8()..];
    }
    seen
}

/// Counts the visible characters of a message in either of Telegram's Markdown dialects, excluding
/// markup characters and link targets.
pub(super) fn visible_markdown_len(text: &str) -> usize {
    let mut count = 0;
    let mut chars = text.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '\\' => count += usize::from(chars.next().is_some()),
            ']' if chars.next_if_eq(&'(').is_some() => {
                while chars.next().is_some_and(|c| c != ')') {}
            }
            '*' | '_' | '`' | '[' | ']' | '~' | '|' => {}
            _ => count += 1,
        }
    }
    count
}

/// Decodes an entity of Telegram's HTML, which supports four named entities and all numeric ones.
fn entity_char(name: &str) -> Option<char> {
    match name {
        "lt" => Some('<'),
        "gt" => Some('>'),
        "amp" => Some('&'),
        "quot" => Some('"'),
        _ => {
            let number = name.strip_prefix('#')?;
            let code = match number.strip_prefix(['x', 'X']) {
                Some(hex) => u32::from_str_radix(hex, 16),
                None => number.parse::<u32>(),
            };
            char::from_u32(code.ok()?)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_visible_text_counts_toward_the_limit() {
        for (html, seen) in [
            ("", ""),
            ("plain ü", "plain ü"),
            (
                "<b>bold</b> and <a href=\"https://example.com/?a=1&amp;b=2\">a link</a>",
                "bold and a link",
            ),
            ("a &lt; b &amp;&amp; c &gt; d &#8212; &#x2014;", "a < b && c > d — —"),
            // Anything that is neither an entity nor a tag is text.
            ("R&D; a & b < c", "R&D; a & b < c"),
        ] {
            assert_eq!(visible_html_text(html), seen);
        }
        for (markdown, chars) in [
            ("plain ü", 7),
            (r"*bold* and [a link](https://example.com/?a=1)", 15),
            (r"1\.5 \> 1 ||hidden||", 14),
            ("not closed ](", 11),
        ] {
            assert_eq!(visible_markdown_len(markdown), chars, "{markdown}");
        }
    }
}
