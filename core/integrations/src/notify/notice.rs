//! The settings with which an integration sends the notice of an acknowledgement: one line of
//! text, at low priority and without mentions. The user's templates would repeat the alert.

use alloc::{format, string::String};

use super::{
    Kind, carrier, dingtalk::DingtalkConfig, feishu::FeishuConfig, integration::Registered as _,
    matrix::MatrixConfig, ntfy::NtfyConfig, twilio::TwilioConfig,
};

/// The annotation that has the text of a notice.
pub const TEXT_ANNOTATION: &str = "acknowledgement";

const TITLE: &str = "Acknowledged";
const PLAIN: &str = "{{ .CommonAnnotations.acknowledgement }}";
/// Replaces the characters that begin a link, a tag or a mention in any chat dialect.
const INERT: &str = "{{ .CommonAnnotations.acknowledgement | reReplaceAll `[<\\[]` `(` \
    | reReplaceAll `[>\\]]` `)` | reReplaceAll `@` `@\u{2060}` }}";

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
    match kind {
        Kind::Discord(it) => derive!(it, [], {title: TITLE, message: INERT}, content),
        Kind::Email(it) => {
            let mut headers = it.headers.clone();
            headers.retain(|name, _| ["To", "Cc", "From", "Reply-To"].contains(&&**name));
            headers.insert(String::from("Subject"), format!("[ACKNOWLEDGED] {PLAIN}"));
            derive!(it, [&it.to], {headers: headers, text: PLAIN}, html)
        }
        Kind::Mattermost(it) => derive!(
            it, [&it.channel], {title: TITLE, text: INERT, fallback: INERT},
            color, pretext, fields, footer, image_url, attachments, props, priority
        ),
        Kind::MsTeams(it) => derive!(it, [], {title: TITLE, summary: TITLE, text: INERT}),
        Kind::MsTeamsV2(it) => derive!(it, [], {title: TITLE, text: INERT}),
        Kind::Pushover(it) => derive!(
            it, [it.user_key.expose(), &it.device], {title: TITLE, message: PLAIN, priority: "-1"},
            sound, html
        ),
        Kind::Rocketchat(it) => derive!(
            it, [&it.channel], {title: TITLE, text: INERT},
            message_text, color, fields, image_url, actions
        ),
        Kind::Slack(it) => derive!(
            it, [&it.channel], {title: TITLE, text: INERT, fallback: INERT},
            message_text, color, pretext, fields, footer, image_url, actions, link_names,
            update_message, post_updates_to_thread
        ),
        Kind::Sns(it) => derive!(
            it, [&it.topic_arn, &it.phone_number, &it.target_arn], {subject: TITLE, message: PLAIN}
        ),
        Kind::Telegram(it) => {
            derive!(it, [], {message: INERT, disable_notifications: true}, parse_mode)
        }
        Kind::Webex(it) => derive!(it, [&it.room_id], {message: INERT}),
        Kind::Wechat(it) => derive!(it, [&it.to_user, &it.to_party, &it.to_tag], {message: INERT}),
        Kind::Webhook(webhook) => {
            if let Some(it) = carrier::settings::<DingtalkConfig>(webhook) {
                derive!(
                    it, [], {title: TITLE, message: INERT},
                    mention_mobiles, mention_user_ids, mention_all
                )
            } else if let Some(it) = carrier::settings::<FeishuConfig>(webhook) {
                derive!(it, [], {title: TITLE, message: INERT}, mention_user_ids, mention_all)
            } else if let Some(it) = carrier::settings::<MatrixConfig>(webhook) {
                derive!(it, [&it.room_id], {message: PLAIN}, html, mention_user_ids, mention_all)
            } else if let Some(it) = carrier::settings::<NtfyConfig>(webhook) {
                derive!(
                    it, [it.topic.expose()], {title: TITLE, message: PLAIN, priority: "2"},
                    tags, acknowledge_url
                )
            } else if let Some(it) = carrier::settings::<TwilioConfig>(webhook) {
                derive!(it, [], {message: PLAIN}).filter(|_| it.mode == "sms")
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
