//! The constraints of every integration. docs/FIELDS.md lists them with their sources.

use super::{
    Constraint::{
        Ascii, Bytes, Chars, Exactly, List, OneLine, OneOf, OneOfOr, OneWord, Range, Required,
        RequiredOr, RequiredUnless, StartsWith, TotalChars, Utf16, Valid,
    },
    Rule,
};

/// Returns the rules of an integration, by its name in metrics.
pub(in crate::notify) fn rules(integration: &str) -> &'static [Rule] {
    TABLE.iter().find(|(name, _)| *name == integration).map_or(&[], |(_, rules)| rules)
}

pub(super) const TABLE: &[(&str, &[Rule])] = &[
    ("discord", DISCORD),
    ("email", EMAIL),
    // Only the size of the whole body is limited.
    ("incidentio", &[]),
    ("jira", JIRA),
    ("log", &[]),
    ("mattermost", MATTERMOST),
    ("msteams", MSTEAMS),
    ("msteamsv2", MSTEAMSV2),
    ("opsgenie", OPSGENIE),
    ("pagerduty", PAGERDUTY),
    ("pushover", PUSHOVER),
    ("rocketchat", ROCKETCHAT),
    ("slack", SLACK),
    ("sns", SNS),
    ("telegram", TELEGRAM),
    ("victorops", VICTOROPS),
    ("webex", WEBEX),
    ("webhook", &[]),
    ("wechat", WECHAT),
];

const DISCORD: &[Rule] = &[
    ("title", &[Chars(256)]),
    ("content", &[Chars(2000)]),
    ("message", &[RequiredUnless(&["title", "content"]), Chars(4096)]),
    ("username", &[Valid("a name without discord or clyde", is_discord_name), Chars(80)]),
    (
        "avatar_url",
        &[StartsWith(&["http://", "https://"]), Valid("at most 2048 bytes", |it| it.len() <= 2048)],
    ),
];

const EMAIL: &[Rule] =
    &[("headers.Subject", &[OneLine]), ("html", &[RequiredUnless(&["headers.Subject", "text"])])];

const JIRA: &[Rule] = &[
    ("summary", &[OneLine, Required, Utf16(255)]),
    ("description", &[Utf16(32_767)]),
    ("labels", &[OneWord, Utf16(255)]),
];

const MATTERMOST: &[Rule] = &[
    ("text (with attachments)", &[Chars(16_383)]),
    ("pretext", &[Chars(100_000)]),
    ("fields", &[Chars(100_000)]),
    ("props.card", &[Chars(100_000)]),
    ("type", &[StartsWith(&["custom_", "slack_attachment"])]),
    ("priority", &[OneOfOr(&["urgent", "important", "standard", ""], "standard")]),
];

const MSTEAMS: &[Rule] = &[
    ("title", &[Chars(1024)]),
    ("summary", &[Chars(1024)]),
    ("text", &[RequiredUnless(&["summary"])]),
];

const MSTEAMSV2: &[Rule] = &[("title", &[Chars(1024)]), ("text", &[RequiredUnless(&["title"])])];

const OPSGENIE: &[Rule] = &[
    ("message", &[Required, Chars(130)]),
    ("description", &[Chars(15_000)]),
    ("source", &[Chars(100)]),
    ("entity", &[Chars(512)]),
    ("note", &[Chars(25_000)]),
    ("tags", &[List(20, 50)]),
    ("actions", &[List(10, 50)]),
    ("details", &[TotalChars(8000)]),
    ("priority", &[OneOf(&["P1", "P2", "P3", "P4", "P5", ""])]),
    ("responders.type", &[OneOf(&["team", "teams", "user", "escalation", "schedule"])]),
];

const PAGERDUTY: &[Rule] = &[
    ("description", &[Required, Chars(1024)]),
    ("source", &[Required]),
    ("severity", &[OneOfOr(&["critical", "error", "warning", "info"], "error")]),
    ("images.src", &[StartsWith(&["https://"])]),
];

const PUSHOVER: &[Rule] = &[
    ("title", &[Chars(250)]),
    ("message", &[RequiredOr("(no details)"), Chars(1024)]),
    ("url", &[Chars(512)]),
    ("url_title", &[Chars(100)]),
    ("priority", &[OneOf(&["-2", "-1", "0", "1", "2", ""])]),
    ("retry", &[Range(30, i64::MAX)]),
    ("expire", &[Range(1, 10_800)]),
];

const ROCKETCHAT_URLS: &[&str] = &["http://", "https://", "data:", "/file-upload/"];

const ROCKETCHAT: &[Rule] = &[
    ("message_text", &[Utf16(5000)]),
    ("title", &[Chars(1024)]),
    ("fields", &[RequiredOr("-")]),
    ("title_link", &[StartsWith(ROCKETCHAT_URLS)]),
    ("image_url", &[StartsWith(ROCKETCHAT_URLS)]),
    ("thumb_url", &[StartsWith(ROCKETCHAT_URLS)]),
    ("actions.url", &[StartsWith(ROCKETCHAT_URLS)]),
];

const SLACK_CONTENT: &[&str] =
    &["message_text", "title", "pretext", "fields", "actions", "image_url", "footer"];

const SLACK: &[Rule] = &[("title", &[Chars(1024)]), ("text", &[RequiredUnless(SLACK_CONTENT)])];

const SNS: &[Rule] = &[
    ("message", &[Required]),
    ("subject", &[OneLine, Ascii(99)]),
    ("attributes (name)", &[Valid("a valid SNS attribute name", is_sns_attribute)]),
];

const TELEGRAM: &[Rule] = &[("message", &[Required]), ("message (visible text)", &[Chars(4096)])];

const VICTOROPS: &[Rule] = &[
    // Correcting the case would turn `warning`, which pages as CRITICAL, into a type that may not.
    ("message_type", &[Exactly(&["INFO", "WARNING", "CRITICAL"])]),
    ("state_message", &[Chars(20_480)]),
];

const WEBEX: &[Rule] = &[("message", &[Required, Bytes(7439)])];

const WECHAT: &[Rule] = &[("message", &[Required, Bytes(2048)])];

fn is_discord_name(name: &str) -> bool {
    let name = name.trim().to_lowercase();
    !name.is_empty() && !name.contains("discord") && !name.contains("clyde")
}

fn is_sns_attribute(name: &str) -> bool {
    // The reserved attributes for SMS and mobile push begin with `AWS.`, and are valid.
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-');
    name.len() <= 256
        && name.split('.').all(|part| !part.is_empty() && part.chars().all(is_allowed))
}
