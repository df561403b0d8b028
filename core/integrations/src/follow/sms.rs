//! Finds the reply codes in the text of an SMS, and whether the person has typed them.

use alloc::{borrow::Cow, string::String, vec::Vec};

use regex_syntax::hir::{Class, HirKind};

use super::ReplyForm;

/// The double quotation marks of the languages that phones use. Single ones are apostrophes too.
const QUOTATION_MARKS: &[char] = &['"', '“', '”', '„', '«', '»', '「', '」', '『', '』'];

/// The words before the quotation in a like from an iPhone or an Android phone, without spaces.
const LIKES: [&str; 4] = ["liked", "👍to", "reacted👍to", "reactedwith👍to"];

/// The most words that a typed reply has if it repeats the message's "Reply CODE".
const REPEATED_WORDS_MAX: usize = 4;

pub(super) fn read(text: &str) -> (ReplyForm, Vec<u32>) {
    let text = &*with_ascii_digits(text);
    let (before, quoted, after) = split_quotation(text);
    let own_lines = before.lines().chain(after.lines()).filter(|it| !it.starts_with('>'));
    let typed = Vec::from_iter(own_lines.flat_map(codes));
    if !typed.is_empty() && !is_copy(before) && !is_copy(after) {
        return (ReplyForm::Direct, typed);
    }
    let quoted_codes = Vec::from_iter(codes(quoted));
    if quoted.trim().bytes().all(|it| it.is_ascii_digit()) && !quoted_codes.is_empty() {
        return (ReplyForm::Direct, quoted_codes);
    }
    // Phones add narrow spaces, skin tones and variation selectors.
    let words = before.chars().filter(|it| !is_decoration(*it));
    if LIKES.contains(&&*String::from_iter(words).to_lowercase()) && !quoted.is_empty() {
        let offered = Vec::from_iter(offered_codes(quoted));
        return (ReplyForm::Like, if offered.is_empty() { quoted_codes } else { offered });
    }
    let all = Vec::from_iter(codes(text));
    (if all.is_empty() { ReplyForm::Direct } else { ReplyForm::Quotation }, all)
}

/// Replaces the decimal digits of other scripts, which many keyboards type by default.
fn with_ascii_digits(text: &str) -> Cow<'_, str> {
    if !text.contains(|c: char| !c.is_ascii() && c.is_numeric()) {
        return text.into();
    }
    let digits = regex_syntax::parse(r"\d").expect("the expression is valid");
    let HirKind::Class(Class::Unicode(digits)) = digits.kind() else {
        unreachable!("the expression is a class of Unicode characters");
    };
    // Unicode puts the digits of each script in a row, from zero to nine.
    let to_ascii = |c: char| {
        let row = digits.iter().find(|row| (row.start()..=row.end()).contains(&c))?;
        char::from_digit((u32::from(c) - u32::from(row.start())) % 10, 10)
    };
    text.chars().map(|c| to_ascii(c).unwrap_or(c)).collect()
}

/// Splits a text at its first and last quotation marks. A quotation that was cut off has no last.
fn split_quotation(text: &str) -> (&str, &str, &str) {
    let Some((before, rest)) = text.split_once(QUOTATION_MARKS) else { return (text, "", "") };
    match rest.rsplit_once(QUOTATION_MARKS) {
        // A mark in the message itself looks like the last one if the quotation was cut off.
        Some(_) if rest.matches(QUOTATION_MARKS).count() % 2 == 0 => (before, rest, ""),
        Some((quoted, after)) => (before, quoted, after),
        None => (before, rest, ""),
    }
}

/// Returns whether a text repeats the message without quotation marks, as a forwarded one does.
fn is_copy(text: &str) -> bool {
    text.contains("://") && text.contains("/a/")
        || offered_codes(text).next().is_some()
            && text.split_whitespace().count() > REPEATED_WORDS_MAX
}

fn is_decoration(c: char) -> bool {
    c.is_whitespace() || matches!(c, '\u{200b}'..='\u{200f}' | '\u{fe0f}' | '🏻'..='🏿')
}

fn codes(text: &str) -> impl Iterator<Item = u32> {
    text.split(|c: char| !c.is_ascii_digit()).filter_map(code)
}

/// Returns the codes that follow the word "Reply".
fn offered_codes(text: &str) -> impl Iterator<Item = u32> {
    let pairs = text.split_whitespace().zip(text.split_whitespace().skip(1));
    pairs.filter(|it| it.0.eq_ignore_ascii_case("reply")).flat_map(|it| codes(it.1))
}

fn code(digits: &str) -> Option<u32> {
    digits.parse().ok().filter(|_| matches!(digits.len(), 4 | 6) && !digits.starts_with('0'))
}

#[cfg(test)]
mod tests {
    use super::{ReplyForm::*, *};

    const PAGE: &str = "Down db:5432.\nReply 4821 or https://am/a/k3J9xQ2m";

    #[test]
    fn only_typed_codes_and_likes_are_replies() {
        for (text, form, codes) in [
            ("4821", Direct, &[4821][..]),
            ("Reply 4821", Direct, &[4821]),
            ("ack4821, I’m on it and I’ll need 10 minutes", Direct, &[4821]),
            ("“4821”", Direct, &[4821]),
            ("4821 “PAGE”", Direct, &[4821]),
            ("> Down db:5432.\n4821", Direct, &[4821]),
            ("٤٨٢١ ۴۸۲۲ ४८२३ ４８２４ 𝟺𝟾𝟸𝟻", Direct, &[4821, 4822, 4823, 4824, 4825]),
            ("「４８２１」", Direct, &[4821]),
            ("④⑧②① ⁴⁸²¹", Direct, &[]),
            ("on it", Direct, &[]),
            ("04821 14821", Direct, &[]),
            ("Liked “PAGE”", Like, &[4821]),
            ("\u{200a}\u{200b}👍🏽\u{200b} to “\u{200a}PAGE\u{200a}”\u{200a}", Like, &[4821]),
            ("Reacted 👍 to \"db:5432 code 4821\"", Like, &[5432, 4821]),
            ("Disliked “PAGE”", Quotation, &[5432, 4821]),
            ("Loved “PAGE”", Quotation, &[5432, 4821]),
            ("Removed a like from “PAGE”", Quotation, &[5432, 4821]),
            ("Removed 👍 from “PAGE”", Quotation, &[5432, 4821]),
            ("👎 to “PAGE”", Quotation, &[5432, 4821]),
            ("„PAGE“ gefällt mir nicht", Quotation, &[5432, 4821]),
            ("Questioned “job \"db\" is down, code 4821…", Quotation, &[4821]),
            ("Fwd: PAGE", Quotation, &[5432, 4821]),
            ("Down is firing. Reply 4821 to acknowledge.", Quotation, &[4821]),
            ("> code 4821", Quotation, &[4821]),
        ] {
            assert_eq!(read(&text.replace("PAGE", PAGE)), (form, codes.to_vec()), "{text}");
        }
    }
}
