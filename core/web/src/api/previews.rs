//! The requests with which chats and browsers fetch a link that nobody has clicked.

use super::Head;

/// A header, and a part of its value in lower case that marks a link preview or a prefetch. Only
/// names that these programs give themselves belong here: a wrong entry refuses a job's reports.
const MARKS: [(&str, &str); 16] = [
    ("sec-purpose", "prefetch"),
    ("purpose", "prefetch"),
    ("x-moz", "prefetch"),
    ("x-purpose", "preview"),
    ("user-agent", "slackbot"),
    ("user-agent", "slack-imgproxy"),
    ("user-agent", "discordbot"),
    ("user-agent", "mattermost-bot"),
    ("user-agent", "rocket.chat/"),
    ("user-agent", "synapse (bot"),
    ("user-agent", "synapse/"),
    // Teams.
    ("user-agent", "skypeuripreview"),
    ("user-agent", "microsoftpreview"),
    ("user-agent", "telegrambot"),
    ("user-agent", "whatsapp/"),
    ("user-agent", "facebookexternalhit"),
];

/// Returns whether a request is a link preview or a prefetch.
pub(super) fn is_preview(head: &Head<'_>) -> bool {
    let is_marked = |(header, mark): &(&str, &str)| {
        head.header(header).is_some_and(|value| value.to_ascii_lowercase().contains(mark))
    };
    matches!(head.method, "GET" | "HEAD") && MARKS.iter().any(is_marked)
}
