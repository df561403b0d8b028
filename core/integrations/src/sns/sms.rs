//! The size of an SMS. SNS accepts a longer one than AWS End User Messaging then delivers.

use alloc::string::String;

/// The maximum size in bytes that SNS accepts.
const BYTES_MAX: usize = 1600;
/// The maximum length in the GSM 03.38 alphabet.
const SEPTETS_MAX: usize = 1530;
/// The maximum length in UTF-16 code units, if any character is outside that alphabet.
pub(super) const UNITS_MAX: usize = 630;

/// Completes "the message must be".
pub(super) const LIMITS: &str = "at most 1530 GSM characters or 630 others, and 1600 bytes";

/// The characters of the GSM alphabet that are not printable ASCII.
const GSM_OTHERS: &str = "\n\r£¥èéùìòÇØøÅåΔΦΓΛΩΠΨΣΘΞÆæßÉ¤¡ÄÖÑÜ§¿äöñüà";

/// Returns whether a text can be delivered. If so, each of its prefixes can be too.
pub(super) fn fits(text: &str) -> bool {
    text.len() <= BYTES_MAX
        && match text.chars().map(septets).sum::<Option<usize>>() {
            Some(length) => length <= SEPTETS_MAX,
            None => text.encode_utf16().count() <= UNITS_MAX,
        }
}

/// Cuts a text to its longest prefix that can be delivered.
pub(super) fn truncate(text: &mut String) {
    let ends: [usize; BYTES_MAX] =
        core::array::from_fn(|index| text.floor_char_boundary(index + 1));
    let count = ends.partition_point(|end| fits(&text[..*end]));
    text.truncate(ends[..count].last().copied().unwrap_or_default());
}

/// Returns the length of a character in the GSM alphabet, if that has it.
fn septets(character: char) -> Option<usize> {
    match character {
        '^' | '{' | '}' | '\\' | '[' | '~' | ']' | '|' | '€' | '\x0c' => Some(2),
        '`' => None,
        ' '..='z' => Some(1),
        _ => GSM_OTHERS.contains(character).then_some(1),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_depends_on_the_alphabet() {
        for (start, filler, chars) in [
            ("", "a", 1530),
            ("é\n", "a", 1530),
            ("", "[", 765),
            ("", "é", 800),
            ("°", "a", 630),
            ("`", "a", 630),
            ("", "🔥", 315),
            ("", "警", 533),
        ] {
            let mut text = String::from(start) + &filler.repeat(2000);
            truncate(&mut text);
            assert_eq!(text.chars().count(), chars, "{start:?} {filler}");
            assert!(fits(&text) && !fits(&(text + filler)), "{start:?} {filler}");
        }
    }
}
