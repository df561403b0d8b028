//! Emails as a mail client shows them, so that two encodings of one message compare as equal.

use mail_parser::{HeaderName, MessageParser, MimeHeaders as _};

/// Returns the sorted headers of a message, and then each part after its media type, all decoded.
/// The values of `Date` and `Message-Id`, which vary, are omitted.
pub fn decode(content: &str) -> String {
    let parser = MessageParser::new().with_mime_headers().default_header_text();
    let message = parser.parse(content).expect("a message");
    let headers = message.headers().iter().map(|header| match &header.name {
        HeaderName::Date | HeaderName::MessageId => format!("{}\n", header.name),
        name => format!("{name}: {}\n", header.value.as_text().unwrap_or_default()),
    });
    let mut lines = Vec::from_iter(headers);
    lines.sort_unstable();
    for part in &message.parts {
        let media_type = part.content_type().expect("every part has a type");
        let (kind, subtype) = (media_type.ctype(), media_type.subtype().unwrap_or_default());
        let body = part.text_contents().unwrap_or_default().replace("\r\n", "\n");
        lines.push(format!("\n{kind}/{subtype}\n{body}"));
    }
    lines.concat()
}
