//! Keeps the links of a message within Telegram's limit. The surplus ones become ordinary text, so
//! that no alert has to be omitted for them.

use alloc::{borrow::Cow, string::String, vec::Vec};
use core::ops::Range;

use super::visible::visible_html_text;
use crate::fallback_message::Markup;

/// The maximum size of all link targets of a message. Telegram does not document the exact value.
pub(super) const LINK_BYTES_MAX: usize = 9500;

/// A link in a message.
struct Link {
    /// The markup before and after the link's text.
    markup: [Range<usize>; 2],
    target_bytes: usize,
}

/// Removes the markup of the longest links until the others fit; among equals, of the last ones.
/// Links whose targets have the prefix `kept` are removed last. The result is borrowed if all fit.
pub(super) fn limit<'a>(message: &'a str, markup: Markup, kept: &str) -> Cow<'a, str> {
    let mut links = match markup {
        _ if message.len() <= LINK_BYTES_MAX => Vec::new(),
        Markup::Html => html_links(message),
        Markup::TelegramMarkdown | Markup::TelegramMarkdownV2 => markdown_links(message),
        _ => Vec::new(),
    };
    links.sort_by_cached_key(|link| {
        let is_kept = link.markup.iter().any(|range| message[range.clone()].contains(kept));
        (!is_kept, link.target_bytes)
    });
    let mut total = 0;
    let mut removed = Vec::new();
    for link in links {
        total += link.target_bytes;
        if total > LINK_BYTES_MAX {
            removed.extend(link.markup);
        }
    }
    if removed.is_empty() {
        return message.into();
    }
    removed.sort_by_key(|range| range.start);
    let mut limited = String::new();
    let mut done = 0;
    for range in removed {
        limited += &message[done..range.start];
        done = range.end;
    }
    (limited + &message[done..]).into()
}

/// Finds each `<a href="target">text</a>`.
fn html_links(html: &str) -> Vec<Link> {
    let mut links = Vec::new();
    let mut open = None;
    let mut done = 0;
    while let Some(start) = html[done..].find('<').map(|offset| done + offset)
        && let Some((tag, _)) = html[start + 1..].split_once('>')
    {
        done = start + tag.len() + "<>".len();
        let (name, attributes) = tag.split_once(char::is_whitespace).unwrap_or((tag, ""));
        if name.eq_ignore_ascii_case("a") {
            open = Some((start..done, attributes));
        } else if name.eq_ignore_ascii_case("/a")
            && let Some((start_tag, attributes)) = open.take()
        {
            // `href` is the only attribute of a link. Any others count as part of its value.
            let (_, value) = attributes.split_once('=').unwrap_or_default();
            let target = visible_html_text(value.trim().trim_matches(['"', '\'']));
            links.push(Link { markup: [start_tag, start..done], target_bytes: target.len() });
        }
    }
    links
}

/// Finds each `[text](target)` outside code, in either Markdown dialect.
fn markdown_links(text: &str) -> Vec<Link> {
    let mut links = Vec::new();
    let mut text_start = None;
    let mut text_end = None;
    let mut is_code = false;
    let mut bytes = text.bytes().enumerate().peekable();
    while let Some((at, byte)) = bytes.next() {
        match (byte, text_start, text_end) {
            (b'\\', _, _) => drop(bytes.next()),
            (b')', Some(start), Some(end)) => {
                let target_bytes = at - end - "](".len();
                links.push(Link { markup: [start..start + 1, end..at + 1], target_bytes });
                text_start = None;
                text_end = None;
            }
            (_, _, Some(_)) => {}
            (b'`', _, _) => is_code = !is_code,
            _ if is_code => {}
            (b'[', _, _) => text_start = Some(at),
            (b']', Some(_), _) if bytes.next_if(|(_, next)| *next == b'(').is_some() => {
                text_end = Some(at);
            }
            _ => {}
        }
    }
    links
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_longest_and_then_the_last_links_become_text() {
        // Two targets written as `URL` leave room for four more bytes.
        let url = "u".repeat(LINK_BYTES_MAX / 2 - 2);
        for (markup, message, expected) in [
            (
                Markup::Html,
                r#"<a href="URL">ä</a> <a href="URL">b</a> <a href="&amp;123">c</a>"#,
                r#"<a href="URL">ä</a> <a href="URL">b</a> <a href="&amp;123">c</a>"#,
            ),
            (
                Markup::Html,
                "<a href='URL'>ä</a> <A\nHREF = URL><b>b</b></A > <a href='12345'>c</a>",
                "<a href='URL'>ä</a> <b>b</b> <a href='12345'>c</a>",
            ),
            (Markup::Html, r#"<a href="URLURLURL">a</a>!"#, "a!"),
            (
                Markup::TelegramMarkdown,
                "[1] [ä](URL) [b](URL) [c](URL) [d](1234)",
                "[1] [ä](URL) [b](URL) c [d](1234)",
            ),
            (Markup::TelegramMarkdownV2, r"[*a\]*](URL\)URL`URL)\.", r"*a\]*\."),
            (Markup::TelegramMarkdownV2, "```\n[a](URLURLURL)```", "```\n[a](URLURLURL)```"),
            (Markup::TelegramMarkdown, "[a](URL) [b](URL) [c](/a/URL)", "[a](URL) b [c](/a/URL)"),
            (Markup::Plain, "[a](URLURLURL)", "[a](URLURLURL)"),
        ] {
            let message = message.replace("URL", &url);
            assert_eq!(limit(&message, markup, "/a/").replace(&url, "URL"), expected);
        }
    }

    proptest! {
        #[test]
        fn malformed_markup_is_only_ever_shortened(
            message in r"(<a href=|</a>|\]\(|[<>\[\]()`\\'äU]){0,30}",
        ) {
            let message = message.replace('U', &"u".repeat(LINK_BYTES_MAX));
            for markup in [Markup::Html, Markup::TelegramMarkdownV2] {
                prop_assert!(limit(&message, markup, "/a/").len() <= message.len());
            }
        }
    }
}
