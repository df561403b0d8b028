//! The integrations: state machines that build the messages for each notification service.
//!
//! The transport protocols are in [`client`](crate::client).

pub mod attempt;
mod carrier;
mod chat_bot;
mod constraint;
pub mod data;
mod destination;
#[doc(hidden)]
pub mod dry_run;
pub mod fallback_message;
#[doc(hidden)]
pub mod fixture;
pub mod global;
pub mod integration;
pub mod job;
pub mod json;
pub mod pair;
pub mod render;
pub mod route_labels;
pub mod sample_render;
pub mod service;
mod signature;

// The integrations. The registry does not declare these modules, because rustfmt skips the files of
// modules that a macro declares.
mod dingtalk;
pub mod discord;
pub mod email;
mod feishu;
pub mod incidentio;
pub mod jira;
pub mod log;
mod matrix;
pub mod mattermost;
pub mod msteams;
pub mod msteamsv2;
mod ntfy;
pub mod opsgenie;
pub mod pagerduty;
pub mod pushover;
pub mod rocketchat;
pub mod slack;
pub mod sns;
pub mod telegram;
mod twilio;
pub mod victorops;
pub mod webex;
pub mod webhook;
pub mod wechat;

/// Passes the list of integrations to the macro `$define`.
///
/// A row has a name with the type of its settings, its key in a receiver, its position in the
/// delivery order, and `no_http` if it has no `http_config`. The order of the rows is
/// Alertmanager's for keys in a receiver, and for printing. The `released` rows are the variants of
/// [`Kind`], which cannot grow; a new row goes at the end.
macro_rules! registry {
    ($define:ident) => {
        $define! {
            released {
                /// Posts to a Discord channel.
                Discord(discord::DiscordConfig), "discord_configs", 10;
                /// Sends email through an SMTP server.
                Email(email::EmailConfig), "email_configs", 1, no_http;
                /// Posts to incident.io.
                Incidentio(incidentio::IncidentioConfig), "incidentio_configs", 15;
                /// Manages a PagerDuty incident.
                Pagerduty(pagerduty::PagerdutyConfig), "pagerduty_configs", 2;
                /// Posts to a Slack channel.
                Slack(slack::SlackConfig), "slack_configs", 5;
                /// Posts JSON to a URL.
                Webhook(webhook::WebhookConfig), "webhook_configs", 0;
                /// Creates and closes an OpsGenie alert.
                Opsgenie(opsgenie::OpsgenieConfig), "opsgenie_configs", 3;
                /// Sends a message on WeChat Work.
                Wechat(wechat::WechatConfig), "wechat_configs", 4;
                /// Sends a message over Pushover.
                Pushover(pushover::PushoverConfig), "pushover_configs", 7;
                /// Posts to VictorOps.
                Victorops(victorops::VictoropsConfig), "victorops_configs", 6;
                /// Publishes to Amazon SNS.
                Sns(sns::SnsConfig), "sns_configs", 8;
                /// Sends to a Telegram chat.
                Telegram(telegram::TelegramConfig), "telegram_configs", 9;
                /// Posts to a Webex room.
                Webex(webex::WebexConfig), "webex_configs", 11;
                /// Posts a card to Microsoft Teams.
                MsTeams(msteams::MsTeamsConfig), "msteams_configs", 12;
                /// Posts an adaptive card to Teams.
                MsTeamsV2(msteamsv2::MsTeamsV2Config), "msteamsv2_configs", 13;
                /// Creates and updates a Jira issue.
                Jira(jira::JiraConfig), "jira_configs", 14;
                /// Posts to a Rocket.Chat channel.
                Rocketchat(rocketchat::RocketchatConfig), "rocketchat_configs", 16;
                /// Posts to a Mattermost channel.
                Mattermost(mattermost::MattermostConfig), "mattermost_configs", 17;
                /// Writes to campana's own log.
                Log(log::LogConfig), "log_configs", 18, no_http;
            }
            Dingtalk(dingtalk::DingtalkConfig), "dingtalk_configs", 19;
            Feishu(feishu::FeishuConfig), "feishu_configs", 20;
            Matrix(matrix::MatrixConfig), "matrix_configs", 21;
            Ntfy(ntfy::NtfyConfig), "ntfy_configs", 22;
            Twilio(twilio::TwilioConfig), "twilio_configs", 23;
        }
    };
}
use registry;

pub use self::{
    attempt::{Attempt, Step},
    global::Global,
    integration::{Integration, Kind},
    job::{Job, Notification, NotificationAlert},
    webhook::WebhookConfig,
};

released_names!(notify);
