//! MIME encoding of emails: headers, and a text and an HTML part as alternatives.

use alloc::{borrow::Cow, string::String, vec::Vec};

use campana_base::time::Timestamp;
use mail_builder::{
    MessageBuilder,
    headers::{
        HeaderType, address::Address, content_type::ContentType, date::Date, raw::Raw, text::Text,
    },
    mime::MimePart,
};

use super::address::{Mailbox, mailboxes, valid_mailboxes};

/// The limit on a word in a header, with the whitespace around it. A line has at most 998 bytes,
/// needs room for the header name, and is folded only between words. At the limit, whitespace
/// shrinks to one space, and a word that is still too long is encoded.
const WORD_MAX: usize = 920;

/// Writes a mail: these headers in this order, `Date`, and the parts that are not empty.
pub(super) fn message(
    headers: &[(String, String)],
    date: Timestamp,
    boundary: &str,
    text: &str,
    html: &str,
) -> Vec<u8> {
    assert!(
        headers.iter().any(|(name, _)| name == "Message-Id"),
        "without an ID, mail-builder derives one from the clock"
    );
    let mut builder = MessageBuilder::new();
    for (name, value) in headers {
        builder = builder.header(name, header_value(name, value));
    }
    // In Base64, mail-builder would keep the line breaks as they are. HTML accepts any.
    let text = text.replace("\r\n", "\n").replace('\r', "\n").replace('\n', "\r\n");
    let parts = [("text/plain", &*text), ("text/html", html)].into_iter();
    let parts = parts.filter(|(_, body)| !body.is_empty());
    let parts = Vec::from_iter(parts.map(|(media_type, body)| MimePart::new(media_type, body)));
    let alternative = ContentType::new("multipart/alternative").attribute("boundary", boundary);
    let (seconds, _) = date.parts();
    let mut out = Vec::new();
    builder.date(Date::new(seconds)).body(MimePart::new(alternative, parts)).serialize(&mut out);
    out
}

/// Selects the encoding of a header's value.
///
/// Printable ASCII is only folded. As `Text`, a word of over 77 bytes would be encoded, which makes
/// a message ID or a URL invalid. An address must not be encoded either, so only its name is.
fn header_value<'a>(name: &str, value: &'a str) -> HeaderType<'a> {
    let is_plain = value.bytes().all(|byte| matches!(byte, b' '..=b'~' | b'\t'))
        && value.split(' ').all(|word| word.len() < WORD_MAX);
    if has_addresses(name) && !(is_plain && mailboxes(value).is_ok()) {
        let (valid, _) = valid_mailboxes(value);
        if !valid.is_empty() {
            return Address::new_list(valid.into_iter().map(address).collect()).into();
        }
    }
    let word = value.split_ascii_whitespace().map(str::len).max().unwrap_or(0);
    let gap = value.split(|c: char| !c.is_ascii_whitespace()).map(str::len).max().unwrap_or(0);
    let value = if word + 2 * gap < WORD_MAX {
        Cow::Borrowed(value)
    } else {
        Vec::from_iter(value.split_ascii_whitespace()).join(" ").into()
    };
    if is_plain { Raw::new(value).into() } else { Text::new(value).into() }
}

/// Returns whether a header's value is a list of addresses.
fn has_addresses(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let name = name.trim_prefix("resent-");
    matches!(name, "from" | "to" | "cc" | "bcc" | "sender" | "reply-to")
}

fn address<'a>(Mailbox { name, address }: Mailbox) -> Address<'a> {
    Address::new_address(Some(name).filter(|name| !name.is_empty()), address)
}

#[cfg(test)]
pub(super) mod tests {
    use alloc::{format, string::ToString as _};

    use mail_parser::{HeaderForm, MessageParser};
    use proptest::prelude::*;

    use super::*;

    /// Returns the decoded headers of a mail as lines, and the type and decoded text of each part.
    pub(in super::super) fn decode(mail: &[u8]) -> (Vec<String>, Vec<(String, String)>) {
        let message = MessageParser::new().parse(mail).expect("a message");
        let headers = message.headers().iter().map(|header| {
            let text = header.parse_as(HeaderForm::Text);
            format!("{}: {}", header.name(), text.value().as_text().unwrap_or_default())
        });
        let bodies = message.parts().map(|part| {
            let media_type = part.content_type().expect("every part has a type");
            let subtype = media_type.subtype().unwrap_or_default();
            let text = part.text().unwrap_or_default();
            (format!("{}/{subtype}", media_type.ctype()), text.to_string())
        });
        (headers.collect(), bodies.collect())
    }

    fn mail(name: &str, value: &str, text: &str, html: &str) -> String {
        let headers = [(name, value), ("Message-Id", "<id>")];
        let headers = headers.map(|(name, value)| (name.to_string(), value.to_string()));
        let mail = message(&headers, Timestamp::from_parts(1_709_251_201, 5), "B", text, html);
        String::from_utf8(mail).expect("UTF-8")
    }

    /// Returns the value of a header as it is sent, unfolded.
    fn sent(name: &str, value: &str) -> String {
        let mail = mail(name, value, "", "").replace("\r\n ", " ");
        mail.lines().next().expect("a header")[name.len() + 2..].into()
    }

    #[test]
    fn values_are_encoded_where_they_must_be() {
        let link = format!("<https://example.com/{}>", "x".repeat(200));
        for plain in ["[FIRING:1]  (a = b)?", &link] {
            assert_eq!(sent("X-A", plain), plain);
        }
        for value in ["Sübject firing \n x", "Jürgen <x@y>", "a=b?c_d ü", &"ä".repeat(120)] {
            let mail = mail("Subject", value, "", "");
            assert!(mail.is_ascii(), "{mail}");
            assert_eq!(decode(mail.as_bytes()).0[0], format!("Subject: {value}"));
        }
    }

    #[test]
    fn only_the_names_of_addresses_are_encoded() {
        let addresses = |list| sent("To", list);
        assert_eq!(addresses("Ops  <a@b>,c@d"), "Ops  <a@b>,c@d");
        assert_eq!(
            addresses("Jürgen Gross <x@y>, \"Ops, Night\" <a@b>, Team <t@b>, c@d"),
            "=?utf-8?Q?J=C3=BCrgen_Gross?= <x@y>, \"Ops, Night\" <a@b>, \"Team\" <t@b>, <c@d>"
        );
        assert_eq!(addresses("\"Doe, Jörgen\" <j@b>"), "=?utf-8?B?RG9lLCBKw7ZyZ2Vu?= <j@b>");
        assert_eq!(addresses("a@bücher.example"), "<a@xn--bcher-kva.example>");
        // A non-ASCII address is unchanged: the email is sent only to servers with SMTPUTF8.
        assert_eq!(addresses("Bär <bär@b>"), "=?utf-8?B?QsOkcg==?= <bär@b>");
        assert_eq!(addresses("not ä list"), "=?utf-8?Q?not_=C3=A4_list?=");
    }

    #[test]
    fn long_headers_are_folded() {
        let to: Vec<String> = (0..60).map(|n| format!("person-{n:02}@example.com")).collect();
        for list in [to.join(","), to.join(", ")] {
            let mail = mail("To", &list, "", "");
            assert!(mail.lines().all(|line| line.len() <= 78), "{mail}");
            assert_eq!(sent("To", &list).replace(['<', '>'], ""), to.join(", "));
        }
    }

    #[test]
    fn a_mail_without_parts_is_one_boundary() {
        let expected = "A: b\r\nMessage-Id: <id>\r\nDate: Fri, 1 Mar 2024 00:00:01 +0000\r\n\
                        MIME-Version: 1.0\r\nContent-Type: multipart/alternative; boundary=\"B\"\
                        \r\n\r\n--B--\r\n";
        assert_eq!(mail("A", "b", "", ""), expected);
    }

    #[test]
    fn text_precedes_html_and_has_canonical_line_breaks() {
        let (_, parts) = decode(mail("A", "b", "да\nнет\rда\r\nнет", "<p>").as_bytes());
        let expected = [
            ("multipart/alternative", ""),
            ("text/plain", "да\r\nнет\r\nда\r\nнет"),
            ("text/html", "<p>"),
        ];
        assert_eq!(parts, expected.map(|(kind, text)| (kind.to_string(), text.to_string())));
    }

    proptest! {
        #[test]
        fn a_body_has_short_lines_and_can_be_read(text in "x[a-c=ü \t\n\u{0}]{0,300}") {
            let mail = mail("A", "b", &text, "");
            prop_assert!(mail.is_ascii() && !mail.contains('\0'));
            prop_assert!(mail.split("\r\n").all(|line| line.len() <= 78 && !line.contains('\n')));
            prop_assert_eq!(&decode(mail.as_bytes()).1[1].1, &text.replace('\n', "\r\n"));
        }

        #[test]
        fn no_value_adds_a_header_or_a_long_line(
            name in "To|Subject|X-A",
            value in "(\r\n|[\r\n\t\0 ,\"ü]|Bcc: e@x,|,a@b,|x{900,930}| {30,60}| {1000}){0,8}",
        ) {
            let mail = mail(&name, &value, "", "");
            let (head, _) = mail.split_once("\r\nMessage-Id: <id>").expect("the next header");
            for (index, line) in head.split("\r\n").enumerate() {
                prop_assert!(line.len() <= 998 && !line.contains(['\r', '\n', '\0']), "{line:?}");
                prop_assert!(index == 0 || line.starts_with([' ', '\t']), "{line:?}");
            }
        }
    }
}
