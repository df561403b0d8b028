//! The settings with which an integration sends the notice of an acknowledgement or a handoff: one
//! text, at low priority and without mentions. The user's templates would repeat the alert.

use alloc::{format, string::String};

use crate::Kind;

/// The annotation that has the text of a notice.
pub const TEXT_ANNOTATION: &str = "acknowledgement";

/// The annotation that has the text of a handoff message.
pub const HANDOFF_ANNOTATION: &str = "summary";

/// Replaces the characters that begin a link, a tag or a mention in any chat dialect.
const DEFUSE: &str = "| reReplaceAll `[<\\[]` `(` \
    | reReplaceAll `[>\\]]` `)` | reReplaceAll `@` `@\u{2060}`";

/// An integration's settings for notices.
#[derive(Debug)]
pub struct NoticeSettings {
    /// The settings.
    pub kind: Kind,
    /// Whether the destination is a template, so that it may differ between groups.
    pub is_per_group: bool,
}

/// Copies settings with some fields set and others cleared. The first list selects the destination.
macro_rules! derive {
    ($from:expr, [$($to:expr),*], {$($key:ident: $value:expr),*} $(, $cleared:ident)*) => {{
        let mut settings = $from.as_ref().clone();
        $( settings.$key = $value.into(); )*
        $( settings.$cleared = Default::default(); )*
        let destination: &[&str] = &[$($to),*];
        let is_per_group = destination.iter().any(|it| it.contains("{{"));
        Some(NoticeSettings { kind: settings.into(), is_per_group })
    }};
}

/// Returns `None` for an integration that has no quiet message: it calls, or opens incidents.
pub fn settings(kind: &Kind) -> Option<NoticeSettings> {
    with_text(kind, "Acknowledged", TEXT_ANNOTATION)
}

/// As [`settings`], for a handoff message.
pub fn handoff_settings(kind: &Kind) -> Option<NoticeSettings> {
    with_text(kind, "On call", HANDOFF_ANNOTATION)
}

fn with_text(kind: &Kind, title: &str, annotation: &str) -> Option<NoticeSettings> {
    let plain = &*format!("{{{{ .CommonAnnotations.{annotation} }}}}");
    let inert = &*format!("{{{{ .CommonAnnotations.{annotation} {DEFUSE} }}}}");
    match kind {
        Kind::Discord(own) => derive!(own, [], {title: title, message: inert}, content, color),
        Kind::Email(own) => {
            let mut headers = own.headers.clone();
            headers.retain(|name, _| ["To", "Cc", "From", "Reply-To"].contains(&&**name));
            headers.insert(String::from("Subject"), format!("[{}] {plain}", title.to_uppercase()));
            derive!(own, [&own.to], {headers: headers, text: plain}, html)
        }
        Kind::Mattermost(own) => derive!(
            own, [&own.channel], {title: title, text: inert, fallback: inert},
            color, pretext, fields, footer, image_url, attachments, props, priority
        ),
        Kind::MsTeams(own) => derive!(own, [], {title: title, summary: title, text: inert}),
        Kind::MsTeamsV2(own) => derive!(own, [], {title: title, text: inert}),
        Kind::Pushover(own) => derive!(
            own, [own.user_key.expose(), &own.device],
            {title: title, message: plain, priority: "-1"}, sound, html
        ),
        Kind::Rocketchat(own) => derive!(
            own, [&own.channel], {title: title, text: inert},
            message_text, color, fields, image_url, actions
        ),
        Kind::Slack(own) => derive!(
            own, [&own.channel], {title: title, text: inert, fallback: inert},
            message_text, color, pretext, fields, footer, image_url, actions, link_names,
            update_message, post_updates_to_thread
        ),
        Kind::Sns(own) => derive!(
            own, [&own.topic_arn, &own.phone_number, &own.target_arn],
            {subject: title, message: plain}
        ),
        Kind::Telegram(own) => {
            derive!(own, [], {message: inert, disable_notifications: true}, parse_mode)
        }
        Kind::Webex(own) => derive!(own, [&own.room_id], {message: inert}),
        Kind::Wechat(own) => {
            derive!(own, [&own.to_user, &own.to_party, &own.to_tag], {message: inert})
        }
        Kind::Webhook(_) => Some(NoticeSettings { kind: kind.clone(), is_per_group: true }),
        Kind::Dingtalk(own) => derive!(
            own, [], {title: title, message: inert}, mention_mobiles, mention_user_ids, mention_all
        ),
        Kind::Feishu(own) => {
            derive!(own, [], {title: title, message: inert}, mention_user_ids, mention_all)
        }
        Kind::Matrix(own) => {
            derive!(own, [&own.room_id], {message: plain}, html, mention_user_ids, mention_all)
        }
        Kind::Ntfy(own) => derive!(
            own, [own.topic.expose()], {title: title, message: plain, priority: "2"},
            tags, acknowledge_url
        ),
        Kind::Twilio(own) => derive!(own, [], {message: plain}).filter(|_| own.mode == "sms"),
        Kind::Incidentio(_)
        | Kind::Jira(_)
        | Kind::Log(_)
        | Kind::Opsgenie(_)
        | Kind::Pagerduty(_)
        | Kind::Victorops(_) => None,
    }
}
