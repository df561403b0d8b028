//! The settings with which an integration sends the notice of an acknowledgement or a handoff: one
//! text, at low priority and without mentions. The user's templates would repeat the alert.

use alloc::{format, string::String};

use super::{
    Kind, carrier, dingtalk::DingtalkConfig, feishu::FeishuConfig, integration::Registered as _,
    matrix::MatrixConfig, ntfy::NtfyConfig, twilio::TwilioConfig,
};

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
        let mut settings = $from.clone();
        $( settings.$key = $value.into(); )*
        $( settings.$cleared = Default::default(); )*
        let destination: &[&str] = &[$($to),*];
        let is_per_group = destination.iter().any(|it| it.contains("{{"));
        Some(NoticeSettings { kind: settings.into_kind(), is_per_group })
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
        Kind::Discord(it) => derive!(it, [], {title: title, message: inert}, content),
        Kind::Email(it) => {
            let mut headers = it.headers.clone();
            headers.retain(|name, _| ["To", "Cc", "From", "Reply-To"].contains(&&**name));
            headers.insert(String::from("Subject"), format!("[{}] {plain}", title.to_uppercase()));
            derive!(it, [&it.to], {headers: headers, text: plain}, html)
        }
        Kind::Mattermost(it) => derive!(
            it, [&it.channel], {title: title, text: inert, fallback: inert},
            color, pretext, fields, footer, image_url, attachments, props, priority
        ),
        Kind::MsTeams(it) => derive!(it, [], {title: title, summary: title, text: inert}),
        Kind::MsTeamsV2(it) => derive!(it, [], {title: title, text: inert}),
        Kind::Pushover(it) => derive!(
            it, [it.user_key.expose(), &it.device], {title: title, message: plain, priority: "-1"},
            sound, html
        ),
        Kind::Rocketchat(it) => derive!(
            it, [&it.channel], {title: title, text: inert},
            message_text, color, fields, image_url, actions
        ),
        Kind::Slack(it) => derive!(
            it, [&it.channel], {title: title, text: inert, fallback: inert},
            message_text, color, pretext, fields, footer, image_url, actions, link_names,
            update_message, post_updates_to_thread
        ),
        Kind::Sns(it) => derive!(
            it, [&it.topic_arn, &it.phone_number, &it.target_arn], {subject: title, message: plain}
        ),
        Kind::Telegram(it) => {
            derive!(it, [], {message: inert, disable_notifications: true}, parse_mode)
        }
        Kind::Webex(it) => derive!(it, [&it.room_id], {message: inert}),
        Kind::Wechat(it) => derive!(it, [&it.to_user, &it.to_party, &it.to_tag], {message: inert}),
        Kind::Webhook(webhook) => {
            if let Some(it) = carrier::settings::<DingtalkConfig>(webhook) {
                derive!(
                    it, [], {title: title, message: inert},
                    mention_mobiles, mention_user_ids, mention_all
                )
            } else if let Some(it) = carrier::settings::<FeishuConfig>(webhook) {
                derive!(it, [], {title: title, message: inert}, mention_user_ids, mention_all)
            } else if let Some(it) = carrier::settings::<MatrixConfig>(webhook) {
                derive!(it, [&it.room_id], {message: plain}, html, mention_user_ids, mention_all)
            } else if let Some(it) = carrier::settings::<NtfyConfig>(webhook) {
                derive!(
                    it, [it.topic.expose()], {title: title, message: plain, priority: "2"},
                    tags, acknowledge_url
                )
            } else if let Some(it) = carrier::settings::<TwilioConfig>(webhook) {
                derive!(it, [], {message: plain}).filter(|_| it.mode == "sms")
            } else {
                let settings = NoticeSettings { kind: kind.clone(), is_per_group: true };
                carrier::position(webhook).is_none().then_some(settings)
            }
        }
        Kind::Incidentio(_)
        | Kind::Jira(_)
        | Kind::Log(_)
        | Kind::Opsgenie(_)
        | Kind::Pagerduty(_)
        | Kind::Victorops(_) => None,
    }
}
