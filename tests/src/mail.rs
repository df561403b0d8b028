//! Emails as a mail client shows them, so that two encodings of one message compare as equal.

use mail_parser::{HeaderForm, HeaderName, MessageParser};

/// Returns the sorted headers of a message, and then each part after its media type, all decoded.
/// The values of `Date` and `Message-Id`, which vary, are omitted.
pub fn decode(content: &str) -> String {
    let message = MessageParser::new().parse(content).expect("a message");
    let headers = message.headers().iter().map(|header| match header.name() {
        name @ (HeaderName::Date | HeaderName::MessageId) => format!("{name}\n"),
        // Its boundary varies, and the first part has the type.
        name @ HeaderName::ContentType => format!("{name}: \n"),
        name => {
            let text = header.parse_as(HeaderForm::Text);
            format!("{name}: {}\n", text.value().as_text().unwrap_or_default())
        }
    });
    let mut lines = Vec::from_iter(headers);
    lines.sort_unstable();
    for part in message.parts() {
        let media_type = part.content_type().expect("every part has a type");
        let (kind, subtype) = (media_type.ctype(), media_type.subtype().unwrap_or_default());
        let body = part.text().unwrap_or_default().replace("\r\n", "\n");
        lines.push(format!("\n{kind}/{subtype}\n{body}"));
    }
    lines.concat()
}
